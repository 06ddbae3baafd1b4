//! Pairs of offices that can never connect directly, because of NAT or firewalls. They communicate through others.
//! [`World::keep_connected`] ensures that the possible links still connect all honest offices.

use std::collections::BTreeSet;

use crate::world::World;

/// The impossible links.
#[derive(Default)]
pub(crate) struct Apart {
    /// The lower office first.
    pairs: BTreeSet<(usize, usize)>,
    /// The offices behind NAT, which accept no connections.
    hidden: BTreeSet<usize>,
}

impl Apart {
    fn put(&mut self, a: usize, b: usize) {
        self.pairs.insert((a.min(b), a.max(b)));
    }

    fn has(&self, a: usize, b: usize) -> bool {
        self.pairs.contains(&(a.min(b), a.max(b)))
    }

    pub(crate) fn remove(&mut self, a: usize, b: usize) {
        self.pairs.remove(&(a.min(b), a.max(b)));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    /// Gives an office's new key the restrictions of its old one, because it stays on the same machine.
    pub(crate) fn moved(&mut self, old: usize, new: usize) {
        let others = self.pairs.iter().filter(|(a, b)| *a == old || *b == old);
        let others: Vec<usize> = others.map(|(a, b)| if *a == old { *b } else { *a }).collect();
        self.pairs.retain(|(a, b)| *a != new && *b != new);
        for other in others {
            self.put(new, other);
        }
    }
}

impl World {
    /// Whether two offices can never connect directly.
    pub(crate) fn is_apart(&self, a: usize, b: usize) -> bool {
        self.apart.has(a, b)
    }

    /// Whether an office accepts connections.
    pub(crate) fn is_listening(&self, at: usize) -> bool {
        !self.scenario.network.hub || at == 0
    }

    /// Decides at random which of the earlier offices this one can never connect to.
    pub(crate) fn set_apart(&mut self, at: usize) {
        let pair_chance = self.scenario.faults.apart;
        let hidden_chance = self.scenario.faults.hidden;
        // The founder is never hidden: all others dialed it to join.
        let is_hidden = match at {
            _ if !self.is_listening(at) => true,
            0 => false,
            _ => self.rng.chance(hidden_chance),
        };
        if is_hidden {
            self.apart.hidden.insert(at);
        }
        for other in 0..at {
            let both_hidden = self.apart.hidden.contains(&at) && self.apart.hidden.contains(&other);
            if both_hidden || self.rng.chance(pair_chance) {
                self.apart.put(at, other);
            }
        }
    }

    /// Allows further links until no honest office is cut off permanently. That is needed at the start, and after the
    /// removal of an office that connected others. `wanted` says which offices would connect if they could.
    pub(crate) fn keep_connected(&mut self, wanted: impl Fn(&Self, usize, usize) -> bool) {
        while !self.apart.is_empty() {
            let honest = (0..self.offices.len()).filter(|at| self.is_honest(*at));
            let honest: BTreeSet<usize> = honest.filter(|at| !self.offices[*at].retired).collect();
            let parts = components(honest, |a, b| wanted(self, a, b) && !self.is_apart(a, b));
            // Find a wanted link between two components.
            let missing = parts.iter().enumerate().find_map(|(at, part)| {
                let others = || parts[at + 1..].iter().flatten();
                part.iter().find_map(|a| Some((*a, *others().find(|b| wanted(self, *a, **b))?)))
            });
            let Some((a, b)) = missing else { return };
            self.apart.remove(a, b);
        }
    }
}

/// The connected components of a graph.
pub(crate) fn components(
    mut rest: BTreeSet<usize>,
    connected: impl Fn(usize, usize) -> bool,
) -> Vec<Vec<usize>> {
    let mut components = Vec::new();
    while let Some(first) = rest.pop_first() {
        let mut component = vec![first];
        let mut next = 0;
        while let Some(at) = component.get(next).copied() {
            next += 1;
            component.extend(rest.extract_if(.., |other| connected(at, *other)));
        }
        components.push(component);
    }
    components
}
