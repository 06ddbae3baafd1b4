//! The faults that the product still has, by rule, each with a seed that shows it. A test fails if that seed passes, so remove
//! an entry together with its fix.

use super::oracles::{Fault, merges};

/// Frequent faults, which any seed may show.
pub(crate) const KNOWN: &[(Fault, u64)] = &[];

/// Rare faults. Only these seeds are excused, so that their oracles stay strict for all others.
pub(crate) const RARE: &[(Fault, &[u64])] = &[
    // One user replaces the whole text, while another appends a sentence to a paragraph. The old and the new paragraph share 1,400
    // words of padding, so the merge takes one for an edit of the other. It appends the sentence there, without a conflict. The
    // result is pending, and level 5's merge is frozen.
    (merges::DAMAGED, &[2_000_402]),
    // One user replaces the whole text, while another inserts an item. Both texts have a table with the same header, so the new row
    // lands under the old heading. The conflict is listed, and the result is pending.
    (merges::DAMAGED, &[2_000_956]),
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
