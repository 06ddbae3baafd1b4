//! The faults that the product still has, by rule, each with a seed that shows it. A test fails if that seed passes, so remove
//! an entry together with its fix.

use super::oracles::Fault;
use super::oracles::Rule::*;

/// Frequent faults, which any seed may show.
pub(crate) const KNOWN: &[(Fault, u64)] = &[
    // The edit is reverted, or a second series appears, and nobody is told.
    (Fault(WritesReadBack, "a policy's meeting in a synced calendar"), 18),
    // It fails with 404 if a held item is a meeting or a marker that the policy no longer has.
    (Fault(WritesReadBack, "rejecting held changes"), 1461),
    // Items that the backup lacks count as deleted.
    (Fault(SurprisesAreReported, "a restored calendar server cancels an event"), 12),
    // The note about a pending change stays as it was at the last delivery.
    (Fault(HistoryDoesNotMatter, "the notes in a webhook's events"), 19),
    // A CalDAV copy is canceled with its text, and an erasure of history skips copies that were already canceled or deleted.
    (Fault(HiddenTextStaysHidden, "erased text in a system's canceled copy"), 4),
    (Fault(HiddenTextStaysHidden, "erased text in a calendar's sync state"), 22),
    // Saving an event that came from a synced calendar writes an edit without visible fields.
    (Fault(TrafficStops, "an app's unchanged save"), 81),
];

/// Rare faults. Only these seeds are excused, so that their oracles stay strict for all others.
pub(crate) const RARE: &[(Fault, &[u64])] = &[
    // An office loses a revoked policy's past if the working copy's audience omits it.
    (Fault(OutputsAgree, "the Automerge document"), &[1081, 1378]),
    (Fault(OutputsAgree, "a policy's meetings"), &[1086]),
    // A restored calendar server keeps a policy that no longer applies to its office.
    (Fault(OutputsAgree, "a synced calendar"), &[1173]),
    // A restored node reads a label in its synced calendar as an edit of the title.
    (Fault(OutputsAgree, "a policy's label"), &[1409]),
    (Fault(OutputsAgree, "a policy's title in calendars"), &[1409]),
    // An import does not say that its change to a revoked policy awaits approval.
    (Fault(WritesReadBack, "an import"), &[1137]),
];

pub(crate) fn is_known(fault: Fault, seed: u64) -> bool {
    KNOWN.iter().any(|(known, _)| *known == fault) || rare().any(|rare| rare == (fault, seed))
}

pub(crate) fn rare() -> impl Iterator<Item = (Fault, u64)> {
    RARE.iter().flat_map(|(fault, seeds)| seeds.iter().map(|seed| (*fault, *seed)))
}
