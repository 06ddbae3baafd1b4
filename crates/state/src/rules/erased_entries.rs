//! Tells whether an erasure destroyed a policy, in a way on which all offices agree.
//!
//! The network's Automerge document of policies must get a new ID when a policy is erased, but keep it when ordinary events expire.
//! An office that joins later has only digests of the erased entries, so it cannot tell the two apart.
//!
//! Receipts tell them apart, because they name only entries about policies. So if no receipt names an erased policy's entries, an
//! office that knew the policy signs one.

use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::Index;

use crate::State;

/// The entries about one event that an erasure voids: all but those written after it. Validation may not have marked them yet.
pub fn voided(state: State<'_>, erasure: Index, subject: &About) -> Vec<Index> {
    let mut entries = state.calendars.documents().past(subject);
    entries.retain(|at| !state.log.graph().is_ancestor(erasure, &[*at]));
    entries
}

/// Whether an accepted receipt names one of these entries.
pub fn has_receipt(state: State<'_>, entries: &[Index]) -> bool {
    let receipts = entries.iter().flat_map(|at| {
        [Claim::Stored, Claim::Confirmed].map(|claim| state.calendars.receipts().naming(*at, claim))
    });
    receipts.flatten().any(|receipt| state.log.is_accepted(receipt))
}

/// An entry that a new receipt must name, because an erasure voids this policy's entries and no receipt names any.
pub fn unnamed(state: State<'_>, policy: &About) -> Option<Index> {
    if state.log.erasures().all().is_empty() {
        return None;
    }

    let erasures = state.calendars.documents().erased_by(policy).into_iter();
    erasures.filter(|erasure| state.log.is_accepted(*erasure)).find_map(|erasure| {
        let entries = voided(state, erasure, policy);
        if has_receipt(state, &entries) { None } else { entries.first().copied() }
    })
}
