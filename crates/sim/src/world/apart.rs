//! Links that can never be: offices behind NAT or firewalls, which hear each other only through others. The links that
//! can be always connect all offices that want to be in touch.

use std::collections::BTreeSet;

use crate::world::World;

/// Who can't be linked.
#[derive(Default)]
pub(crate) struct Apart {
    /// The lower office first.
    pairs: BTreeSet<(usize, usize)>,
    /// Those behind NAT, whom nobody can dial.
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

    /// An office goes on under another key, on the same machine.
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
    /// Whether a link between two offices can never be.
    pub(crate) fn is_apart(&self, a: usize, b: usize) -> bool {
        self.apart.has(a, b)
    }

    /// Whether an office accepts connections.
    pub(crate) fn is_listening(&self, at: usize) -> bool {
        !self.scenario.network.hub || at == 0
    }

    /// Draws with whom of those before it an office can't be linked.
    pub(crate) fn set_apart(&mut self, at: usize) {
        let (pairs, hidden) = (self.scenario.faults.apart, self.scenario.faults.hidden);
        // The founder let all others in, so that they could dial it.
        if !self.is_listening(at) || at > 0 && self.rng.chance(hidden) {
            self.apart.hidden.insert(at);
        }
        for other in 0..at {
            let both_hidden = [at, other].iter().all(|it| self.apart.hidden.contains(it));
            if both_hidden || self.rng.chance(pairs) {
                self.apart.put(at, other);
            }
        }
    }

    /// Makes links possible where honest offices would else be cut off for ever: at the start, and when those that connected
    /// them were removed. `wanted` says who would be linked if they could.
    pub(crate) fn keep_connected(&mut self, wanted: impl Fn(&Self, usize, usize) -> bool) {
        while !self.apart.is_empty() {
            let honest = (0..self.offices.len()).filter(|at| self.is_honest(*at));
            let honest: BTreeSet<usize> = honest.filter(|at| !self.offices[*at].retired).collect();
            let parts = components(honest, |a, b| wanted(self, a, b) && !self.is_apart(a, b));
            let missing = parts.iter().enumerate().find_map(|(at, part)| {
                let others = || parts[at + 1..].iter().flatten();
                part.iter().find_map(|a| Some((*a, *others().find(|b| wanted(self, *a, **b))?)))
            });
            let Some((a, b)) = missing else { return };
            self.apart.remove(a, b);
        }
    }
}

/// Groups of those that are connected, directly or not.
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
