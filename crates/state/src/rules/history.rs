//! An event's edits and erasures, and its earlier states.
//!
//! Only accepted edits make up the event. An erasure rejects an event's earlier entries. Their content is *destroyed* later, and
//! only their authors and times remain.
//!
//! Merging edits gives a [`Written`] for each field's path: the winning value (`leaf`), and the start of its edit's hash (`by`).

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor;
use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::EntryHash;
use fasti_events::document::Written;
use fasti_events::event::{self, Flat};
use fasti_events::overrides::without_orphans;
use fasti_events::policy_terms::Policy;
use fasti_events::responses;
use fasti_events::status::Status;
use fasti_model::{AsOf, SignatureView};
use fasti_policy::{self as policy, amendments, marks};
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::replica::Replica;
use fasti_replication::replica::erasures::is_erased;
use fasti_replication::statement::{EDIT, EventEdit, Statement};

use crate::calendars::documents::edit_of;
use crate::{CalendarState, State};

/// The author and time of an entry.
pub fn signature(log: &Replica, at: Index) -> SignatureView {
    let node = log.graph().node(at);
    let office = log.graph().author(at);
    SignatureView {
        office,
        name: log.name_of(&office),
        person: log.person_of(at),
        time: node.time,
        entry: node.hash,
        not_before: None,
        impossible: false,
    }
}

/// The edits and approvals about an event, with any verdict, in order of arrival.
pub fn entries(calendars: &CalendarState, uid: &str) -> Vec<Index> {
    calendars.documents().past(&calendars.documents().about(uid))
}

/// The accepted edits, in order of arrival.
pub fn edits(state: State<'_>, uid: &str) -> Vec<Index> {
    state
        .calendars
        .documents()
        .listing(state.log.graph(), uid)
        .by_kind(state.log.graph())
        .edits
        .clone()
}

/// The accepted edits that no other edit descends from, sorted.
pub fn heads(state: State<'_>, uid: &str) -> Vec<EntryHash> {
    let latest = state.calendars.documents().latest(state.log.graph(), uid).into_iter();
    let mut hashes: Vec<_> = latest.map(|at| state.log.graph().node(at).hash).collect();
    hashes.sort();
    hashes
}

/// The entry with the winning value among the fields that `selects` accepts.
pub fn last_writer(state: State<'_>, uid: &str, selects: impl Fn(&str) -> bool) -> Option<Index> {
    let fields = state.calendars.documents().fields(state.log.graph(), uid)?.into_iter();
    let values = fields.filter(|(path, _)| selects(path)).map(|(_, value)| value);
    let winner = values.max_by_key(|value| (value.counter, value.by))?;
    state.log.graph().index_by_prefix(&winner.by)
}

/// The last entry that wrote a field. All zeros for an event that is not in the log.
pub fn last_entry(state: State<'_>, uid: &str) -> EntryHash {
    let last = last_writer(state, uid, |_| true);
    last.map_or(EntryHash([0; 32]), |at| state.log.graph().node(at).hash)
}

/// The values that some of the accepted edits merge to. `None` if `includes` selects none.
pub fn values_at(
    state: State<'_>,
    uid: &str,
    includes: impl Fn(Index) -> bool,
) -> Option<BTreeMap<String, Written>> {
    state
        .calendars
        .documents()
        .fields_of(state.log.graph(), uid, |at| includes(at) && state.log.is_accepted(at))
}

/// Like [`values_at`], as the fields that users saw.
pub fn fields_at(state: State<'_>, uid: &str, includes: impl Fn(Index) -> bool) -> Option<Flat> {
    values_at(state, uid, includes).map(visible)
}

/// An event's fields at a point in its history, and the accepted edits that they merge from.
pub fn fields_as_of(
    state: State<'_>,
    uid: &str,
    as_of: &AsOf,
) -> Result<(Flat, Vec<Index>), CommandError> {
    let graph = state.log.graph();
    let mut known = edits(state, uid);
    match as_of {
        AsOf::Now => return Err(invalid("as_of", "expected a timestamp or entry hashes")),
        AsOf::Time(until) => known.retain(|at| graph.node(*at).time <= *until),
        AsOf::Entries(hashes) => {
            let find = |hash| {
                let unknown = || invalid("as_of", format!("entry {hash} not found on this node"));
                graph.index(hash).ok_or_else(unknown)
            };
            let heads = hashes.iter().map(find).collect::<Result<Vec<Index>, _>>()?;
            known.retain(|at| graph.is_ancestor(*at, &heads));
        }
    }

    known.sort_unstable();
    let fields = fields_at(state, uid, |at| known.binary_search(&at).is_ok());
    if let Some(fields) = fields.filter(event::is_created) {
        return Ok((fields, known));
    }

    let problem = match was_erased(state, uid) {
        true => "did not exist at that time, or that version was erased",
        false => "did not exist at that time",
    };
    Err(invalid("as_of", format!("event {uid:?} {problem}")))
}

/// The fields that users see of merged values.
pub fn visible(values: BTreeMap<String, Written>) -> Flat {
    let fields = values.into_iter().map(|(path, value)| (path, value.leaf)).collect();
    without_orphans(responses::settle(marks::visible(fields)))
}

/// Whether an entry is accepted, or was until an erasure.
pub(super) fn survives(log: &Replica, at: Index) -> bool {
    matches!(log.graph().node(at).verdict, Verdict::Accepted | Verdict::Rejected(Rejection::Erased))
}

/// An edit that is accepted, or erased but not yet destroyed.
pub(super) fn surviving_edit(log: &Replica, at: Index) -> Option<EventEdit> {
    match log.statement(at)? {
        Statement::Edit(edit) if survives(log, at) => Some(edit),
        _ => None,
    }
}

/// The paths of a policy that are in conflict among some of its edits.
pub fn contested_at(
    state: State<'_>,
    uid: &str,
    includes: impl Fn(Index) -> bool,
) -> BTreeSet<String> {
    let log = state.log;
    let counts = |at| includes(at) && log.is_accepted(at);
    let (values, mut paths) =
        state.calendars.documents().merge_of(log.graph(), uid, counts).unwrap_or_default();

    // A cancellation conflicts with a concurrent edit of any other field.
    if let Some(cancellation) = cancellation_in(log, &values) {
        let is_rival = |at: Index| {
            log.is_concurrent(at, &[cancellation]) && includes(at) && leaves_status(log, at)
        };
        if edits(state, uid).into_iter().any(is_rival) {
            paths.insert("status".into());
        }
    }

    // A *mark* is a stored field that hides a removed term or amendment. A conflict in a hidden field does not count, unless
    // the field can be cleared. A conflict about removing a whole amendment does.
    let stored: Flat = values.into_iter().map(|(path, value)| (path, value.leaf)).collect();
    let contested_amendments = marks::contested(&stored);
    let fields = marks::visible(stored);
    paths.retain(|path| {
        fields.contains_key(path)
            || marks::is_clearable(path)
            || is_cleared(state, uid, path, &includes)
    });
    paths.extend(
        contested_amendments.into_iter().map(|day| amendments::path_in(day, marks::REMOVED)),
    );
    paths
}

/// Whether a clear of level 6 hides concurrent values of a field, other than one of a removed amendment.
pub(crate) fn is_cleared(
    state: State<'_>,
    uid: &str,
    path: &str,
    includes: &dyn Fn(Index) -> bool,
) -> bool {
    let edits = state.calendars.documents().edits(state.log.graph(), uid);
    let cleared = edits.only(includes).cleared();
    cleared.contains(path) && !is_in_removed_amendment(state, uid, path, includes)
}

/// Whether a field belongs to an amendment that was removed, and that no concurrent edit has kept.
pub(crate) fn is_in_removed_amendment(
    state: State<'_>,
    uid: &str,
    path: &str,
    includes: &dyn Fn(Index) -> bool,
) -> bool {
    let Some((day, _)) = amendments::locate(path).filter(|(day, _)| *day != amendments::ORIGINAL)
    else {
        return false;
    };
    let stored = values_at(state, uid, includes).unwrap_or_default();
    !stored.contains_key(&amendments::path_in(day, marks::EDITED))
}

/// The edit that canceled the event, if these merged values have it canceled.
fn cancellation_in(log: &Replica, values: &BTreeMap<String, Written>) -> Option<Index> {
    let status = values.get("status")?;
    if status.leaf.as_str() != Some(Status::CANCELED) {
        return None;
    }
    log.graph().index_by_prefix(&status.by)
}

/// Whether an entry is an edit that does not write the status.
fn leaves_status(log: &Replica, at: Index) -> bool {
    edit_of(log.graph(), at)
        .is_some_and(|edit| edit.fields.iter().all(|(path, _)| path != "status"))
}

/// Whether the UID, or one of these edits, makes an event a policy.
pub(crate) fn declares_policy(log: &Replica, uid: &str, edits: &[Index]) -> bool {
    let mut fields =
        edits.iter().filter_map(|at| surviving_edit(log, *at)).flat_map(|edit| edit.fields);
    policy::id_of(uid).is_some() || fields.any(|(path, _)| path == Policy::ID_PATH)
}

/// The accepted erasures of an event, even if it was written again since.
pub fn erasures(state: State<'_>, uid: &str) -> Vec<Index> {
    let mut erasures =
        state.calendars.documents().erased_by(&state.calendars.documents().about(uid));
    erasures.retain(|at| state.log.is_accepted(*at));
    erasures
}

/// Whether any erasure covers the event or its history.
pub fn was_erased(state: State<'_>, uid: &str) -> bool {
    !erasures(state, uid).is_empty()
}

/// The edit that created an event, even if it was erased: every office keeps its author and time.
pub fn first_edit(state: State<'_>, uid: &str) -> Option<Index> {
    let graph = state.log.graph();
    if !was_erased(state, uid) {
        return graph.index_by_prefix(&state.calendars.documents().created(graph, uid)?);
    }
    let all = entries(state.calendars, uid).into_iter().filter(|at| graph.node(*at).kind == EDIT);
    all.min_by_key(|at| (graph.node(*at).counter, graph.node(*at).hash))
}

/// The edit with which an event's history starts again, for a client that last saw edits which have since been erased.
///
/// `None` if its `seen` edits were not erased, or if no edit remains.
pub fn restart_after(state: State<'_>, uid: &str, seen: &[EntryHash]) -> Option<EntryHash> {
    let graph = state.log.graph();
    let subject = state.calendars.documents().about(uid);
    let are_erased = |entries: &[Index]| is_erased(graph, state.calendars, &subject, entries);
    let seen = Vec::from_iter(seen.iter().filter_map(|hash| graph.index(hash)));
    if !are_erased(&seen) {
        return None;
    }
    let first = edits(state, uid).into_iter().find(|at| !are_erased(&[*at]))?;
    Some(graph.node(first).hash)
}

/// The number of events that an entry erases.
pub fn count_erased(log: &Replica, at: Index) -> u64 {
    match log.statement(at) {
        Some(Statement::Erase(erase)) => erase.events.len() as u64,
        _ => 0,
    }
}

/// Whether retention, rather than a user, removed the event.
pub fn has_expired(state: State<'_>, uid: &str) -> bool {
    if state.calendars.cleanup().is_expired(&state.calendars.documents().about(uid)) {
        // A formerly public event leaves a canceled placeholder.
        return state.event(uid).is_none_or(|copy| copy.event.is_canceled());
    }

    let author = erasures(state, uid).pop().and_then(|at| state.log.person_of(at));
    author.as_deref() == Some(actor::RETENTION) && state.event(uid).is_none()
}

/// Whether the event was erased or has expired, and nothing of it remains.
pub fn is_destroyed(state: State<'_>, uid: &str) -> bool {
    let was_removed = was_erased(state, uid) || has_expired(state, uid);
    was_removed && state.event(uid).is_none()
}

/// Whether the event [is destroyed](is_destroyed) because a user erased it.
pub fn is_erased_by_user(state: State<'_>, uid: &str) -> bool {
    was_erased(state, uid) && !has_expired(state, uid) && state.event(uid).is_none()
}

/// Whether an edit published a policy's terms again, and so changed nothing but the type of publication.
pub fn only_sets_type(log: &Replica, at: Index) -> bool {
    edit_of(log.graph(), at)
        .is_some_and(|edit| edit.fields.iter().all(|(path, _)| path == Policy::KIND_PATH))
}
