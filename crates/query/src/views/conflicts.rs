//! The list of open conflicts, each with its values, their authors, and the choices.
//!
//! A page is built in short batches, so that writes can run in between. The first batches each scan a slice of all conflicts, and
//! keep those with the lowest IDs. The last ones describe them.
//!
//! A [`Conflict`] only names its topic, such as an event and a field. [`view`] passes each kind to the module that words it. A
//! conflict's ID is a hash of its event's UID and of a path, or else of a [`ConflictHint`], which names a conflict that has no
//! single field.

mod of_events;
mod of_policies;
pub(super) mod of_schedules;

use std::sync::Arc;

use fasti_base::ids::LogId;
use fasti_model::lists::{Batch, ListConflicts, Page};
use fasti_model::{
    Conflict, ConflictCounts, ConflictCursor, ConflictKind, ConflictView, ConflictsQuery, Position,
    SelectedConflict, conflict_id,
};
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::calendars::conflicts::ConflictHint;
use fasti_state::rules::permissions::check_decision;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{conflicts, meetings};
use serde_json::json;

use super::choices::{choice, conflict_value};
use super::{ITEMS_PER_STEP, bookings, title};
use crate::viewer::Context;

/// The limit on the values of one conflict. Only a Byzantine member can cause more.
const VALUES_MAX: usize = 16;

/// The cost of one slice, in the units of [`conflicts::slice`].
const SLICE_BUDGET: usize = 400;

/// The same for a count that reads no events, because no user's privacy applies. Monitoring requests those.
const PLAIN_COUNT_BUDGET: usize = 10 * SLICE_BUDGET;

/// One step of a page: scans a slice or, after the last slice, describes a few conflicts.
pub fn list(cx: Context<'_>, mut list: ListConflicts) -> Batch<ListConflicts, ConflictView> {
    let mut items = Vec::new();
    if let Some(from) = list.from.take() {
        select_from_slice(cx, &mut list, from);
        if list.from.is_none() {
            list.selected = Page::cut(list.selected.items, list.limit, |last| last.id.clone());
        }
    } else {
        let selected = &mut list.selected.items;
        let batch = selected.drain(selected.len().saturating_sub(ITEMS_PER_STEP)..);
        items.extend(batch.filter_map(|found| describe(cx, &found.conflict)));
    }

    if list.from.is_some() || !list.selected.items.is_empty() {
        return Batch::Partial(items, list);
    }
    Batch::Last(Page { items, next: list.selected.next })
}

/// Merges one slice into the list's selection, which keeps the lowest IDs, and moves the list on to the next slice.
fn select_from_slice(cx: Context<'_>, list: &mut ListConflicts, from: Position) {
    let (found, next) = slice(cx, list.uid.as_deref(), from, SLICE_BUDGET);

    let selected = &mut list.selected.items;
    // One conflict beyond the page is kept, to show that another page follows.
    let before = selected.get(list.limit).map(|last| last.id.as_str());
    let found = matching(cx, &list.query, before, found);

    selected.extend(found.into_iter().map(Arc::new));
    selected.sort_by(|a, b| a.id.cmp(&b.id));
    selected.truncate(list.limit.saturating_add(1));
    list.from = next;
}

/// A slice of the open conflicts, and the position of the next. Those of one event are a single slice.
fn slice(
    cx: Context<'_>,
    uid: Option<&str>,
    from: Position,
    budget: usize,
) -> (Vec<Conflict>, Option<Position>) {
    match uid {
        Some(uid) => (conflicts::about(cx.state, uid, cx.now), None),
        None => conflicts::slice(cx.state, from, budget, cx.now),
    }
}

/// Counts the conflicts in one slice.
pub fn count(cx: Context<'_>, uid: Option<&str>, from: ConflictCursor) -> ConflictCounts {
    let budget = if meetings::is_limited(cx.actor) { SLICE_BUDGET } else { PLAIN_COUNT_BUDGET };
    let (mut open, next) = slice(cx, uid, from.0, budget);
    open.retain(|conflict| is_visible(cx, conflict));
    let to_decide = open.iter().filter(|conflict| can_decide(cx, conflict)).count() as u64;
    ConflictCounts { open: open.len() as u64, to_decide, next: next.map(ConflictCursor) }
}

/// The conflicts that match a query and whose IDs sort before `before`, in no particular order.
fn matching(
    cx: Context<'_>,
    query: &ConflictsQuery,
    before: Option<&str>,
    found: Vec<Conflict>,
) -> Vec<SelectedConflict> {
    (found.into_iter())
        .map(|conflict| SelectedConflict { id: indexed_id(cx.state, &conflict), conflict })
        .filter(|found| found.id > query.after && before.is_none_or(|id| *found.id < *id))
        .filter(|found| query.to_decide.is_none_or(|may| may == can_decide(cx, &found.conflict)))
        .filter(|found| is_visible(cx, &found.conflict))
        .collect()
}

/// `None` if the conflict was resolved or hidden since it was selected.
pub(crate) fn describe(cx: Context<'_>, conflict: &Conflict) -> Option<ConflictView> {
    let is_open = conflicts::is_open(cx.state, conflict, cx.now);
    if is_open && is_visible(cx, conflict) { view(cx, conflict) } else { None }
}

/// Conflicts within other users' private events are hidden.
pub(super) fn is_visible(cx: Context<'_>, conflict: &Conflict) -> bool {
    let Context { state, actor, .. } = cx;
    conflict.event().is_none_or(|uid| meetings::check_visible(state, actor, uid).is_ok())
}

/// A conflict's ID, which is the same at every office.
pub fn id(state: State<'_>, conflict: &Conflict) -> String {
    let of_hint = |uid: &str, hint: ConflictHint| conflict_id(uid, &hint.to_string());
    match conflict {
        // An amendment that lacks a concurrent change has its own ID. Its choices are words, which
        // an ordinary field conflict would take as the value.
        Conflict::Field { uid, path }
            if conflicts::outdated::is_listed(state.calendars, uid, path) =>
        {
            of_hint(uid, ConflictHint::Outdated(path.clone()))
        }
        Conflict::Field { uid, path } => conflict_id(uid, path),
        Conflict::Time { uid, id } => of_hint(uid, ConflictHint::Time(id.clone())),
        Conflict::Dropped { uid, id } => of_hint(uid, ConflictHint::Dropped(id.clone())),
        Conflict::Split { uid } => of_hint(uid, ConflictHint::Split),
        Conflict::Guest { uid, path } => of_hint(uid, ConflictHint::Guest(path.clone())),
        Conflict::Canceled { uid } => of_hint(uid, ConflictHint::Canceled),
        Conflict::Orphan { uid, id } => of_hint(uid, ConflictHint::Orphan(id.clone())),
        Conflict::Moved { uid, resource, office } => {
            of_hint(uid, ConflictHint::Moved { resource: *resource, office: *office })
        }
        // Each version is a new conflict, so a decision applies only to what the user saw.
        Conflict::Policy { uid } => {
            let record = PolicyRecord::now(state, uid).existing();
            policy_id(uid, record.as_ref().map_or("", |record| &record.view().version))
        }
        Conflict::Booking { resource, key } => {
            let register = state.calendars.bookings().register(resource);
            register.map(|register| bookings::id(register, *key)).unwrap_or_default()
        }
        Conflict::Fork { log, seq } => {
            conflict_id(&format!("{}/{}", log.author, log.incarnation.0), &seq.to_string())
        }
    }
}

/// Like [`id`], but as of the last step, which avoids reading every policy.
fn indexed_id(state: State<'_>, conflict: &Conflict) -> String {
    if let Conflict::Policy { uid } = conflict
        && let Some(contest) = state.calendars.conflicts().policies().get(uid)
    {
        return policy_id(uid, &contest.version);
    }
    id(state, conflict)
}

fn policy_id(uid: &str, version: &str) -> String {
    conflict_id(uid, &format!("/approval/{version}"))
}

/// Describes a conflict, without checking that it is open or that the actor may see it.
pub fn view(cx: Context<'_>, conflict: &Conflict) -> Option<ConflictView> {
    let Context { state, actor, .. } = cx;
    let mut view = match conflict {
        Conflict::Field { uid, path } => of_policies::removal(state, uid, path)
            .or_else(|| of_policies::outdated_amendment(state, uid, path))
            .unwrap_or_else(|| of_events::field(state, uid, path)),
        Conflict::Time { uid, id } => of_schedules::time(state, uid, id),
        Conflict::Dropped { uid, id } => of_schedules::dropped(state, uid, id)?,
        Conflict::Split { uid } => of_schedules::split(state, uid),
        Conflict::Guest { uid, path } => of_events::guest(state, uid, path)?,
        Conflict::Canceled { uid } => of_events::canceled(state, uid),
        Conflict::Orphan { uid, id } => of_events::orphan(state, actor, uid, id),
        Conflict::Moved { uid, resource, office } => {
            of_events::moved(state, uid, resource, office)?
        }
        Conflict::Policy { uid } => of_policies::contested(state, uid)?,
        Conflict::Booking { resource, key } => {
            bookings::displaced(cx, state.calendars.bookings().register(resource)?, *key)
        }
        Conflict::Fork { log: forked, seq } => fork(state.log, forked, *seq),
    };

    if view.id.is_empty() {
        view.id = id(state, conflict);
    }
    if let Some(uid) = conflict.event() {
        view.title = title(state, actor, uid);
    }
    if let Conflict::Dropped { id, .. } = conflict {
        view.title = format!("{} ({})", view.title, id.get(..10).unwrap_or(id));
    }
    view.values.truncate(VALUES_MAX);
    if view.kind == ConflictKind::Field {
        view.choices.truncate(VALUES_MAX);
    }
    if !actor.is_node() {
        for choice in &mut view.choices {
            choice.may = state.log.may_write()
                && check_decision(state, actor, conflict, &choice.keep).is_ok();
        }
    }
    Some(view)
}

/// Whether the conflict awaits this actor's decision.
///
/// Tests the choice that needs the fewest permissions among those that the actor is expected to make.
fn can_decide(cx: Context<'_>, conflict: &Conflict) -> bool {
    let Context { state, actor, .. } = cx;
    let contests = state.calendars.conflicts().policies();
    let is_disputed = |uid: &str| contests.get(uid).is_some_and(|contest| contest.is_disputed);
    let choice = match conflict {
        Conflict::Policy { uid } if !is_disputed(uid) => "restore",
        // A resource's owner may cancel another office's claim, but is not asked to.
        Conflict::Policy { .. } | Conflict::Booking { .. } => "",
        _ => "cancel",
    };
    state.log.may_write() && check_decision(state, actor, conflict, &json!(choice)).is_ok()
}

/// An office that signed different entries with the same sequence number.
fn fork(log: &Replica, forked: &LogId, seq: u64) -> ConflictView {
    let name = log.name_of(&forked.author);
    let mut histories = log.graph().histories_at(forked, seq);
    histories.sort_by_key(|at| log.graph().node(*at).hash);
    let value = json!({ "incarnation": format!("{:016x}", forked.incarnation.0), "seq": seq });
    let start = |at| conflict_value(log, at, value.clone(), "starts one of the histories");
    ConflictView {
        id: String::new(),
        kind: ConflictKind::Fork,
        problem: format!(
            "{name} signed several histories: its data directory was copied or restored, or its key was stolen"
        ),
        uid: String::new(),
        values: histories.into_iter().map(start).collect(),
        choices: vec![
            choice(
                "both",
                format!("{name} remains a member, and all its entries are kept (admins only)"),
            ),
            choice(
                "remove",
                format!("{name} is permanently removed from the network (admins only)"),
            ),
        ],
        title: name,
        path: String::new(),
        resource: String::new(),
    }
}
