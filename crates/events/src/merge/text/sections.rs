//! Checks that a reworded unit stays under the heading that its author saw.

use std::collections::{BTreeMap, BTreeSet};

use super::units::{Id, Rank, Unit, Wording};

/// The headings under which the sides reword units. A title or a lead-in counts as a heading.
pub(super) struct Sections {
    base: Vec<Wording>,
    of_authors: BTreeMap<Id, Vec<Heading>>,
}

/// A renamed heading keeps its ID, and a moved one its wording.
type Heading = (Id, Wording);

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
        let (ids, wordings): (BTreeSet<_>, BTreeSet<_>) =
            variant.iter().filter_map(heading).unzip();
        reworded(&self.base, variant).into_iter().all(|(unit, found)| {
            let seen = self.of_authors.get(&unit).into_iter().flatten();
            seen.filter(|(id, wording)| ids.contains(id) || wordings.contains(wording))
                .all(|(id, wording)| *id == found.0 || *wording == found.1)
        })
    }
}

/// Each reworded unit that has a heading among its ancestors, with the nearest one.
fn reworded(base: &[Wording], units: &[Unit<'_>]) -> Vec<(Id, Heading)> {
    let (mut found, mut headings) = (Vec::new(), Vec::new());
    for unit in units {
        let depth = unit.depth();
        while headings.pop_if(|(other, _)| *other >= depth).is_some() {}
        if matches!(unit.id, Id::Base(index) if base[index] != unit.wording) {
            found.extend(headings.last().map(|(_, heading)| (unit.id, *heading)));
        }
        headings.extend(heading(unit).map(|heading| (depth, heading)));
    }
    found
}

fn heading(unit: &Unit<'_>) -> Option<Heading> {
    (unit.depth().rank < Rank::Prose).then_some((unit.id, unit.wording))
}
