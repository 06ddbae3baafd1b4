//! Tells a reader which policies are stored, how large they are, and which entries they have.
//!
//! The answers come from the shared [`PolicyIndex`] where it is current, and otherwise from the reader's snapshot. Both give the
//! same result.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use fasti_model::policy_index::{Extent, PolicyIndex, Scan, ScannedPolicy, WrittenRows};
use fasti_state::rules::policies;
use fasti_state::{CalendarState, State};

/// It bounds the index at about 6 MB.
const INDEXED_POLICIES_MAX: usize = 50_000;

/// A scan reads this many rows at a time, so that their pages are still cached when it reads their sizes.
const SCAN_STEP: usize = 64;

#[derive(Clone, Copy)]
pub(crate) struct StoredPolicies<'a> {
    calendars: &'a CalendarState,
    index: Option<CurrentIndex<'a>>,
}

#[derive(Clone, Copy)]
struct CurrentIndex<'a> {
    scanned: &'a BTreeMap<String, ScannedPolicy>,
    written: &'a WrittenRows,
}

impl<'a> StoredPolicies<'a> {
    /// Reads everything from the snapshot.
    pub(crate) fn on_disk(calendars: &'a CalendarState) -> Self {
        Self { calendars, index: None }
    }

    /// Uses the index if it describes the snapshot's log.
    pub(crate) fn indexed(state: State<'a>, index: &'a PolicyIndex) -> Self {
        let length = state.log.graph().len();
        // A longer log has writes that the plan does not list. A scan of a longer log has rows that this snapshot lacks.
        let scan = index.scan.get().filter(|scan| index.length == length && scan.length <= length);
        let scanned = scan.and_then(|scan| scan.policies.as_ref());

        let index = scanned.map(|scanned| CurrentIndex { scanned, written: &index.written });
        Self { calendars: state.calendars, index }
    }

    /// Like [`policies::stored_after`].
    pub(super) fn after(&self, from: &str, limit: usize) -> Vec<String> {
        let Some(CurrentIndex { scanned, written }) = self.index else {
            return policies::stored_after(self.calendars, from, limit);
        };

        let later = (Bound::Excluded(from), Bound::Unbounded);
        let scanned_uids = scanned.range::<str, _>(later).map(|(uid, _)| uid);
        let unchanged = scanned_uids.filter(|uid| !written.policies.contains(*uid));
        let mut uids = BTreeSet::from_iter(unchanged.take(limit));

        for uid in written.policies.range::<str, _>(later) {
            let is_beyond_limit =
                uids.len() == limit && uids.last().is_some_and(|last| uid > *last);
            if is_beyond_limit {
                break;
            }
            if self.row_bytes(uid) > 0 {
                uids.insert(uid);
            }
            if uids.len() > limit {
                uids.pop_last();
            }
        }
        uids.into_iter().cloned().collect()
    }

    /// The size of a stored event, or 0 if there is none.
    pub(super) fn row_bytes(&self, uid: &str) -> usize {
        if let Some(CurrentIndex { scanned, written }) = self.index
            && !written.policies.contains(uid)
            && let Some(policy) = scanned.get(uid)
        {
            return policy.row_bytes;
        }
        self.calendars.projection().row_bytes(uid)
    }

    /// `None` for an event without entries.
    pub(crate) fn extent(&self, uid: &str) -> Option<Extent> {
        if let Some(CurrentIndex { scanned, written }) = self.index
            && let Some(policy) = scanned.get(uid)
            && !written.subjects.contains(&policy.subject)
        {
            return policy.extent;
        }
        self.calendars.documents().extent(uid)
    }
}

/// Reads all stored policies for the index.
pub(crate) fn scan(state: State<'_>) -> Scan {
    let calendars = state.calendars;
    let length = state.log.graph().len();
    let mut found = BTreeMap::new();

    while found.len() <= INDEXED_POLICIES_MAX {
        let last = found.keys().next_back().map_or("", String::as_str);
        let uids = policies::stored_after(calendars, last, SCAN_STEP);
        if uids.is_empty() {
            return Scan { length, policies: Some(found) };
        }

        for uid in uids {
            let policy = ScannedPolicy {
                row_bytes: calendars.projection().row_bytes(&uid),
                subject: calendars.documents().about(&uid),
                extent: calendars.documents().extent(&uid),
            };
            found.insert(uid, policy);
        }
    }
    Scan { length, policies: None }
}
