//! Describes conflicts within one event. The caller adds their IDs and titles.
//!
//! Each view has the `values` that clash, with their entries, and the `choices` that a user has. A choice's `keep` is what the
//! request to resolve it sends.

use std::collections::BTreeMap;

use fasti_base::actor::Actor;
use fasti_base::error::Object;
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_calendar::Kind;
use fasti_events::event::{self, Flat};
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::overwrite;
use fasti_events::place::{REMOVED, says_when};
use fasti_events::status::Status;
use fasti_model::{ChoiceView, ConflictKind, ConflictView};
use fasti_policy::text;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::nested::Reason;
use fasti_state::rules::conflicts::{self, ADD, DROP, guests, moved, nested, sides};
use fasti_state::rules::history;
use serde_json::Value;

use crate::views::choices::{choice, conflict_value};
use crate::views::{as_colleague, event as presented};

/// Concurrent values of one field. The first one shows until the conflict is resolved.
pub(super) fn field(state: State<'_>, uid: &str, path: &str) -> ConflictView {
    let scope = Scope::now(state);
    let writes = sides::of(scope, uid, path);
    let problem = field_problem(scope, uid, path, &writes);

    let mut values = Vec::new();
    let mut choices = Vec::<ChoiceView>::new();
    for (at, leaf) in writes {
        let value = leaf.map_or(Value::Null, |leaf| leaf.to_json());
        if choices.iter().all(|choice| choice.keep != value) {
            choices.push(choice(value.clone(), format!("keep {value} at every office")));
        }
        let label = if values.is_empty() { "shown until resolved" } else { "concurrent value" };
        values.push(conflict_value(state.log, at, value, label));
    }
    ConflictView {
        path: path.to_owned(),
        values,
        choices,
        ..base(uid, ConflictKind::Field, problem)
    }
}

fn field_problem(scope: Scope<'_>, uid: &str, path: &str, writes: &[sides::Side]) -> String {
    if let Some(found) = nested::listed(scope, uid, path) {
        return whole_problem(found.reason(), path, writes);
    }

    let has_replaced_value = writes
        .iter()
        .any(|(old, _)| writes.iter().any(|(new, _)| new != old && scope.precedes(*old, *new)));
    let edits = writes.iter().filter_map(|(at, _)| edit_of(scope.state.log.graph(), *at));
    let has_mark = edits.flat_map(|edit| edit.fields).any(|(other, _)| overwrite::is_mark(&other));
    if has_replaced_value && has_mark {
        format!("{path} was changed in a copy that lacked another change to it")
    } else {
        format!("{path} was edited concurrently at different offices")
    }
}

fn whole_problem(reason: Reason, path: &str, writes: &[sides::Side]) -> String {
    match reason {
        Reason::Removal => format!("{path} was removed while another office changed it"),
        Reason::Privacy => {
            format!("{path} was changed at another office while the event was made private")
        }
        Reason::ValueAndObject => {
            let shown = writes.first().and_then(|(_, leaf)| leaf.as_ref());
            let is_group = shown.is_some_and(|leaf| leaf.to_json().is_object());
            let form = if is_group { "group" } else { "single value" };
            format!(
                "{path} was set both to a single value and to a group of fields; the {form} shows until this is resolved"
            )
        }
    }
}

/// A participant whom one office removed while another changed them.
pub(super) fn guest(state: State<'_>, uid: &str, path: &str) -> Option<ConflictView> {
    let guest = guests::find(state, uid, path)?;
    let event = Value::Object(event::unflatten(&guest.fields));
    let edited = event.pointer(&format!("/{path}"))?.clone();
    let name = [&edited["name"], &edited["email"], &edited["sendTo"]["imip"]];
    let name = name.into_iter().find_map(Value::as_str).unwrap_or("a participant").to_owned();
    let problem =
        format!("{name} was removed while another office recorded a response or a change");
    Some(ConflictView {
        path: path.to_owned(),
        values: vec![
            conflict_value(state.log, guest.remover, Value::Null, "removed"),
            conflict_value(state.log, guest.editor, edited.clone(), "edited concurrently"),
        ],
        choices: vec![
            choice(Value::Null, format!("{name} stays removed")),
            choice(edited, format!("{name} remains a participant, as edited")),
        ],
        ..base(uid, ConflictKind::Field, problem)
    })
}

/// An event that one office canceled while another edited it.
pub(super) fn canceled(state: State<'_>, uid: &str) -> ConflictView {
    let cancellations = conflicts::cancellations(state, uid);
    let mut concurrent = history::edits(state, uid);
    concurrent.retain(|at| state.log.is_concurrent(*at, &cancellations));

    let mut fields = fields_by_entry(state, uid);
    let mut values = Vec::new();
    for (entries, label) in [(cancellations, "cancelled"), (concurrent, "edited concurrently")] {
        let value = |at| {
            let mut written = fields.remove(&at).unwrap_or_default();
            // A policy's text is also copied into its payload.
            if written.get(text::FIELD) == written.get(text::COPY_PATH) {
                written.shift_remove(text::COPY_PATH);
            }
            conflict_value(state.log, at, Value::Object(written), label)
        };
        let mut side: Vec<_> = entries.into_iter().map(value).collect();
        side.sort_by_key(|value| (value.time, value.entry));
        values.extend(side);
    }

    let kind = state.event(uid).map_or(Kind::Event, |copy| copy.event.kind());
    let choices = vec![
        choice(Status::CANCELED, "it stays canceled at every office"),
        choice(
            Status::reinstated(kind),
            "it is restored as edited at every office; released resources must be booked again",
        ),
    ];
    let problem = "it was canceled and edited concurrently".into();
    ConflictView { values, choices, ..base(uid, ConflictKind::Cancelled, problem) }
}

/// A changed occurrence that its series no longer has.
pub(super) fn orphan(state: State<'_>, actor: &Actor, uid: &str, id: &str) -> ConflictView {
    let prefix = overrides::prefix(id);
    let mut fields = conflicts::orphan_fields(state, uid, id);
    if as_colleague(state, actor, uid).is_some() {
        let shared = state.calendars.shared_fields(state.log.graph(), uid);
        fields.retain(|path, leaf| shared.get(path) == Some(&*leaf));
    }
    let fields = fields.into_iter();
    let fields: Flat = fields.map(|(path, leaf)| (path[prefix.len()..].to_owned(), leaf)).collect();
    let mut patch = event::unflatten(&fields);
    patch.insert("recurrenceId".into(), id.into());

    let mover =
        history::last_writer(state, uid, |path| says_when(path) && !path.starts_with(OVERRIDES));
    // Private details have no entry, so the move stands in for it.
    let editor =
        history::last_writer(state, uid, |path| overrides::recurrence_id(path) == Some(id))
            .or(mover);
    let event = presented(state, &Actor::NODE, uid).map(|view| view.event).unwrap_or_default();
    let start = event.get("start").cloned().unwrap_or_default();
    let values = [
        editor.map(|at| {
            conflict_value(state.log, at, Value::Object(patch), "changed this occurrence")
        }),
        mover.map(|at| conflict_value(state.log, at, start, "changed the schedule of the series")),
    ];

    let nearest = fasti_calendar::nearest(&event, id).map(|start| {
        choice(start.to_string(), format!("apply the change to the occurrence at {start}"))
    });
    let others = [
        choice(DROP, "keep the series as it is, and discard the changed occurrence"),
        choice(ADD, "keep the changed occurrence in addition to the series"),
    ];
    let problem =
        format!("the occurrence at {id} has changes, but the series no longer includes it");
    ConflictView {
        values: values.into_iter().flatten().collect(),
        choices: nearest.into_iter().chain(others).collect(),
        ..base(uid, ConflictKind::Occurrence, problem)
    }
}

/// An office's booking that did not follow its event, because another office moved or canceled that.
pub(super) fn moved(
    state: State<'_>,
    uid: &str,
    resource: &ResourceId,
    office: &OfficeId,
) -> Option<ConflictView> {
    let log = state.log;
    let register = state.calendars.bookings().register(resource)?;
    let at = moved::by_third_party(state, register, uid, office)?;
    let room = &register.description().name;
    let booker = log.current_name(office);

    let (path, value) = moved::moved_field(state, uid);
    let (action, effect) = if Status::FIELDS.contains(&path) {
        ("canceled", format!("{room} is released"))
    } else {
        ("moved", format!("{room} is booked for the event's current time"))
    };

    let deciders = format!("{booker} or the owner of {room}");
    let mover = log.name_of(&log.graph().author(at));
    let problem =
        format!("{mover} {action} the event, but {booker}'s booking of {room} did not change");
    Some(ConflictView {
        resource: room.clone(),
        values: vec![conflict_value(log, at, value, action)],
        choices: vec![
            choice("follow", format!("{effect} ({deciders})")),
            choice("cancel", format!("{room} is released; the event stays as it is ({deciders})")),
        ],
        ..base(uid, ConflictKind::Moved, problem)
    })
}

/// A view without values or choices.
pub(super) fn base(uid: &str, kind: ConflictKind, problem: String) -> ConflictView {
    ConflictView {
        id: String::new(),
        kind,
        problem,
        uid: uid.to_owned(),
        title: String::new(),
        path: String::new(),
        resource: String::new(),
        values: Vec::new(),
        choices: Vec::new(),
    }
}

/// The winning values that users care about, by the entry that wrote each.
fn fields_by_entry(state: State<'_>, uid: &str) -> BTreeMap<Index, Object> {
    let mut by_entry: BTreeMap<Index, Object> = BTreeMap::new();
    for (path, written) in
        state.calendars.documents().fields(state.log.graph(), uid).unwrap_or_default()
    {
        if !event::is_kept(&path)
            && path != REMOVED
            && let Some(at) = state.log.graph().index_by_prefix(&written.by)
        {
            by_entry.entry(at).or_default().insert(path, written.leaf.to_json());
        }
    }
    by_entry
}
