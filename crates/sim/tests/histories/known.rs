//! The faults that the product still has, by rule, each with a seed that shows it. A test fails if that passes, so remove
//! an entry together with its fix.

use super::oracles::Fault;

/// Frequent faults, which any seed may show.
pub(crate) const KNOWN: &[(Fault, u64)] = &[];

/// Rare faults. Only these seeds are excused, so that their oracles stay strict for all others.
pub(crate) const RARE: &[(Fault, &[u64])] = &[];

pub(crate) fn is_known(fault: Fault, seed: u64) -> bool {
    is_frequent(fault) || rare().any(|rare| rare == (fault, seed))
}

pub(crate) fn is_frequent(fault: Fault) -> bool {
    KNOWN.iter().any(|(known, _)| *known == fault)
}

pub(crate) fn rare() -> impl Iterator<Item = (Fault, u64)> {
    RARE.iter().flat_map(|(fault, seeds)| seeds.iter().map(|seed| (*fault, *seed)))
}
