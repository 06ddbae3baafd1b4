//! The faults that the product still has, by rule, each with a seed that shows it. A test fails if that seed passes, so remove
//! an entry together with its fix.

use super::oracles::{Fault, offices};

/// Frequent faults, which any seed may show.
pub(crate) const KNOWN: &[(Fault, u64)] = &[];

/// Rare faults. Only these seeds are excused, so that their oracles stay strict for all others.
pub(crate) const RARE: &[(Fault, &[u64])] = &[
    // An office is removed before its systems confirm a policy. A schedule of past days then has "2 of 2" confirmed, not "2 of 3".
    (offices::REPORT, &[5_397_201_473_977, 5_397_201_473_989]),
];

pub(crate) fn is_known(fault: Fault, seed: u64) -> bool {
    is_frequent(fault) || rare().any(|rare| rare == (fault, seed))
}

pub(crate) fn is_frequent(fault: Fault) -> bool {
    KNOWN.iter().any(|(known, _)| *known == fault)
}

pub(crate) fn rare() -> impl Iterator<Item = (Fault, u64)> {
    RARE.iter().flat_map(|(fault, seeds)| seeds.iter().map(|seed| (*fault, *seed)))
}
