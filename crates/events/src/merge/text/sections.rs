//! Checks that a merge leaves a reworded block under the heading that its author saw. A unit keeps its ID across versions, and
//! its wording is compared without whitespace.
//!
//! For example, one side changes "Limit: $50." under "Meals" to $60, while another inserts the heading "Hotels" just above that
//! line. Combined, the new limit would apply to hotels, which its author never meant.

use std::collections::{BTreeMap, BTreeSet};

use super::units::{Depth, Id, Rank, Unit, Wording};

/// The headings under which the sides reword units. A title or a lead-in counts as a heading.
pub(super) struct Sections {
    /// The wording of each of the base's units.
    base: Vec<Wording>,
    /// For each reworded unit, its heading in each side that rewords it.
    of_authors: BTreeMap<Id, Vec<Heading>>,
}

/// A renamed heading keeps its ID, and a moved one its wording.
#[derive(Clone, Copy)]
struct Heading {
    id: Id,
    wording: Wording,
}

impl Sections {
    pub(super) fn new(base: &[Unit<'_>], sides: &[Vec<Unit<'_>>]) -> Self {
        let base = Vec::from_iter(base.iter().map(|unit| unit.wording));
        let mut of_authors: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (id, heading) in sides.iter().flat_map(|side| reworded(&base, side)) {
            of_authors.entry(id).or_default().push(heading);
        }
        Self { base, of_authors }
    }

    /// False if a reworded unit is under another heading, although its author's still exists.
    pub(super) fn allows(&self, variant: &[Unit<'_>]) -> bool {
        let headings = variant.iter().filter_map(heading);
        let (ids, wordings): (BTreeSet<_>, BTreeSet<_>) =
            headings.map(|heading| (heading.id, heading.wording)).unzip();

        for (unit, merged) in reworded(&self.base, variant) {
            for seen in self.of_authors.get(&unit).into_iter().flatten() {
                let still_exists = ids.contains(&seen.id) || wordings.contains(&seen.wording);
                let is_same = seen.id == merged.id || seen.wording == merged.wording;
                if still_exists && !is_same {
                    return false;
                }
            }
        }
        true
    }
}

/// Each reworded unit that has a heading among its ancestors, with the nearest one.
fn reworded(base: &[Wording], units: &[Unit<'_>]) -> Vec<(Id, Heading)> {
    let mut found = Vec::new();
    // The headings above the current unit, outermost first.
    let mut headings: Vec<(Depth, Heading)> = Vec::new();
    for unit in units {
        let depth = unit.depth();
        while headings.pop_if(|(other, _)| *other >= depth).is_some() {}

        let is_reworded = matches!(unit.id, Id::Base(index) if base[index] != unit.wording);
        if is_reworded && let Some((_, nearest)) = headings.last() {
            found.push((unit.id, *nearest));
        }
        if let Some(heading) = heading(unit) {
            headings.push((depth, heading));
        }
    }
    found
}

fn heading(unit: &Unit<'_>) -> Option<Heading> {
    let is_heading = unit.depth().rank < Rank::Prose;
    is_heading.then_some(Heading { id: unit.id, wording: unit.wording })
}
