//! The faults that the product still has, by rule, each with a seed that shows it. A test fails if that seed passes, so remove
//! an entry together with its fix.

use super::oracles::{Fault, evidence, holders, merges};

/// Frequent faults, which any seed may show.
pub(crate) const KNOWN: &[(Fault, u64)] = &[];

/// Rare faults. Only these seeds are excused, so that their oracles stay strict for all others.
pub(crate) const RARE: &[(Fault, &[u64])] = &[
    // One office adds an amendment and rejects it, while another adds one for the same day. The merge keeps the whole amendment, so
    // the rejected sentence is pending again, in a listed conflict.
    (merges::DAMAGED, &[700_087]),
    (merges::UNMERGED, &[700_087]),
    // An event is rescheduled in an office's calendar server, and that office's node is restored. Its list keeps the old time, unnamed.
    (holders::MAIL, &[1_000_222]),
    // In the same history, a schedule lacks the confirmation of that office, whose webhooks have the terms.
    (evidence::UNDERCOUNT, &[1_000_222]),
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
