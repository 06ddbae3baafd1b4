//! The faults that the product still has, by rule, each with a seed that shows it. A test fails if that seed passes, so remove
//! an entry together with its fix.

use super::oracles::Fault;
use super::oracles::Rule::*;

pub(crate) const KNOWN: &[(Fault, u64)] = &[
    // The edit is reverted, or a second series appears, and nobody is told.
    (Fault(WritesReadBack, "a policy's meeting in a synced calendar"), 18),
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
