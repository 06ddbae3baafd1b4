//! Finds the offices with a system that holds unapproved values of an adopted policy.
//!
//! A system that subscribes to the working copy gets edits before they are approved, and its office's receipt names them. So the
//! last edit that an office has confirmed shows what such a system holds.

use std::collections::BTreeMap;

use fasti_events::event;
use fasti_policy::effects::differs;
use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::graph::Index;
use fasti_state::rules::record::PolicyRecord;
use jiff::civil::Date;

use crate::offices::Offices;

/// The number of a policy's last edits whose receipts are read.
const EDITS_MAX: usize = 16;

#[derive(Default)]
pub(crate) struct Unapproved {
    /// The offices' names, sorted.
    pub(crate) names: Vec<String>,
    /// The edits whose receipts were read.
    pub(crate) edits: Vec<Index>,
}

/// The state at the end of `day`.
pub(crate) fn find(record: &PolicyRecord<'_>, offices: &Offices<'_>, day: Date) -> Unapproved {
    let scope = record.scope;
    let graph = scope.state.log.graph();
    let Some(adopted) = record.adopted() else { return Unapproved::default() };
    let Some(view) = record.reviewed() else { return Unapproved::default() };

    // Systems get a revocation in place of the working copy.
    if record.lifecycle.is_withdrawn() && record.timeline().is_canceled(day) {
        return Unapproved::default();
    }

    // An approval of only some changes follows all edits, and leaves the working copy unapproved.
    let mut edits = scope.edits(&record.uid);
    let last = edits.last().copied();
    let is_adopted = adopted.has_edit();
    let is_pending = |edit: Index| view.changed && Some(edit) == last;
    edits.retain(|edit| !is_adopted(*edit) || is_pending(*edit));
    edits.drain(..edits.len().saturating_sub(EDITS_MAX));

    let is_known = |receipt: &Index| {
        let is_in_time = day >= record.today || scope.day_of(*receipt) <= day;
        (scope.includes)(*receipt) && is_in_time
    };
    let mut confirmations = Vec::new();
    for &edit in &edits {
        let receipts = scope.state.calendars.receipts().naming(edit, Claim::Confirmed).into_iter();
        confirmations.extend(receipts.filter(is_known).map(|at| (edit, graph.author(at))));
    }

    // An edit that reverts a rejected change leaves nothing unapproved.
    let leaves_changes = |edit: Index| {
        if Some(edit) == last {
            return record.is_edited();
        }
        let fields = scope.fields(&record.uid, |at| graph.is_ancestor(at, &[edit]));
        differs(adopted.content(), &event::unflatten(&fields.unwrap_or_default()))
    };

    let mut results = BTreeMap::new();
    let mut names = Vec::new();
    for office in offices.counted() {
        let last_confirmed = confirmations.iter().rfind(|(_, key)| office.has_key(key));
        let Some(&(edit, _)) = last_confirmed else { continue };
        if *results.entry(edit).or_insert_with(|| leaves_changes(edit)) {
            names.push(scope.state.log.name_of(&office.newest_key));
        }
    }
    Unapproved { names, edits }
}
