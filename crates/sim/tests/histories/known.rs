//! The faults that the product still has, by rule, each with a seed that shows it. A test fails if that seed passes, so remove
//! an entry together with its fix.

use super::oracles::{Fault, Rule, read_back};

/// Frequent faults, which any seed may show.
pub(crate) const KNOWN: &[(Fault, u64)] = &[];

/// Rare faults. Only these seeds are excused, so that their oracles stay strict for all others.
pub(crate) const RARE: &[(Fault, &[u64])] = &[
    // A policy that is deleted in a synced calendar just after an update comes back without a hold or a note.
    (read_back::fault("a policy in a synced calendar"), &[1487, 1774, 1885, 10_158]),
    // A publication that moves the first day earlier corrects the period of the old first day, not that of the new one.
    (read_back::fault("an outcome"), &[10_318]),
    // An import that moves the first day later does not change the title that shows before that day.
    (read_back::fault("an import"), &[2640]),
    // After a restore, the canceled copy of an amendment's former marker keeps text that is erased later.
    (Fault(Rule::HiddenTextStaysHidden, "erased text in a calendar's sync state"), &[1200]),
    (Fault(Rule::HiddenTextStaysHidden, "erased text in a system's canceled copy"), &[1200]),
];

pub(crate) fn is_known(fault: Fault, seed: u64) -> bool {
    KNOWN.iter().any(|(known, _)| *known == fault) || rare().any(|rare| rare == (fault, seed))
}

pub(crate) fn rare() -> impl Iterator<Item = (Fault, u64)> {
    RARE.iter().flat_map(|(fault, seeds)| seeds.iter().map(|seed| (*fault, *seed)))
}
