//! Completes the card of a conflict about times. Each choice gets its result in a form that a client can convert to its own zone.
//!
//! A choice is `shown` if calendars have its result for now. A recurrence ID names the occurrence in question, and an empty one
//! stands for the event itself.

use fasti_base::error::Object;
use fasti_calendar::Zone;
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::overrides;
use fasti_events::policy_terms::Policy;
use fasti_events::schedule::Schedule;
use fasti_events::status::Status;
use fasti_events::time_fields::{
    self, DUE, DURATION, FIRST_DAY, LAST_DAY, OF_OCCURRENCE, OPEN_END, START,
};
use fasti_model::{CardChoice, CardDays, CardTime, ConflictView};
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::{ADD, DROP, schedules, splits};
use fasti_state::rules::history::signature;
use jiff::Timestamp;
use serde_json::Value;

use super::author;
use crate::views::conflicts::of_schedules::{recurrence, summary};

/// Adds the time that results from one field's value, if the field is part of one.
pub(super) fn field(fields: impl Fn() -> Flat, path: &str, value: &Value, choice: &mut CardChoice) {
    // The event's fields with this value.
    let after = || {
        let leaf = if value.is_null() { None } else { Leaf::of(value) };
        event::edited(fields(), &FieldEdits::from([(path.to_owned(), leaf)]))
    };

    let name = overrides::field_of(path).unwrap_or(path);
    if [FIRST_DAY, LAST_DAY].contains(&path) {
        choice.days = days(&event::unflatten(&after()));
    } else if OF_OCCURRENCE.contains(&name) {
        let id = overrides::recurrence_id(path).unwrap_or_default();
        let mut schedule = occurrence(&after(), id, id);
        if name == DUE {
            schedule.retain(|name, _| name != START && name != DURATION);
        }
        choice.time = time(&schedule, Vec::new());
    }
}

/// Whole schedules of an event, or of the occurrence with this ID.
pub(super) fn schedules(scope: Scope<'_>, uid: &str, id: &str, choices: &mut [CardChoice]) {
    let state = scope.state;
    let current = state.calendars.shared_fields(state.log.graph(), uid);
    let all = schedules::choices(state, uid, id);
    for whole in &all {
        let Some(choice) = choices.iter_mut().find(|choice| choice.keep == whole.name) else {
            continue;
        };
        choice.name = schedules::day_name(whole, &all);
        choice.by = whole.writer.map(|at| signature(state.log, at));
        choice.shown = match id {
            "" => changes_nothing(&current, &whole.edits),
            _ => occurrence(&current, id, id) == whole.schedule,
        };

        choice.text = summary(&whole.schedule);
        choice.days = days(&whole.schedule);
        // An all-day policy without notes needs no more than its days.
        let is_only_days =
            |time: &CardTime| choice.days.is_some() && time.all_day && time.note.is_empty();
        choice.time =
            time(&whole.schedule, recurrence(&whole.schedule)).filter(|time| !is_only_days(time));
    }
}

/// A series that was split while another office edited or split it.
pub(super) fn splits(scope: Scope<'_>, uid: &str, choices: &mut [CardChoice]) {
    let state = scope.state;
    let current = overrides::without_orphans(state.calendars.shared_fields(state.log.graph(), uid));
    for outcome in splits::choices(state, uid) {
        let Some(choice) = choices.iter_mut().find(|choice| choice.keep == outcome.time.name)
        else {
            continue;
        };
        let Some(at) = outcome.time.writer else { continue };
        choice.by = Some(signature(state.log, at));
        choice.shown = outcome.removed.is_empty() && changes_nothing(&current, &outcome.time.edits);

        // If the series stays split, the card shows the time of its first continuation.
        let (schedule, form) = match outcome.kept.first() {
            Some((part, _)) => {
                (state.event(part).map(|copy| copy.event.into_object()), "after a split")
            }
            None => (Some(outcome.time.schedule), "as one series"),
        };
        choice.time = schedule.and_then(|schedule| {
            let mut notes = recurrence(&schedule);
            notes.push(form.into());
            if !outcome.removed.is_empty() {
                notes.push("without the other continuation".into());
            }
            time(&schedule, notes)
        });
    }
}

/// A changed occurrence that its series no longer has.
pub(super) fn orphan(scope: Scope<'_>, view: &ConflictView, id: &str, choices: &mut [CardChoice]) {
    let fields = scope.state.calendars.shared_fields(scope.state.log.graph(), &view.uid);
    for choice in choices {
        let (start, note) = match choice.keep.as_str().unwrap_or_default() {
            DROP => {
                choice.by = author(view.values.last());
                choice.shown = true;
                continue;
            }
            ADD => (id, "in addition to the series"),
            nearest => (nearest, "in place of the series' nearest occurrence"),
        };
        choice.time = time(&occurrence(&fields, id, start), vec![note.into()]);
        choice.by = author(view.values.first());
    }
}

/// The time of a canceled event or occurrence, if a concurrent edit of these fields changed it.
pub(super) fn reinstated(fields: &Flat, path: &str, edited: &Object) -> Option<CardTime> {
    let id = path.split_once('/').map_or("", |(_, id)| id);
    let mut changes = edited.clone();
    changes.retain(|name, _| OF_OCCURRENCE.contains(&name.as_str()));
    if changes.is_empty() {
        return None;
    }

    let mut schedule = occurrence(fields, id, id);
    schedule.extend(changes);
    time(&schedule, vec!["not canceled".into()])
}

/// A booking that did not follow its event. The first choice makes it follow.
pub(super) fn moved(scope: Scope<'_>, view: &ConflictView, choices: &mut [CardChoice]) {
    let Some(follow) = choices.first_mut() else { return };
    let event =
        event::unflatten(&scope.state.calendars.shared_fields(scope.state.log.graph(), &view.uid));
    follow.by = author(view.values.first());
    if !Status::has_cancellation(&event) {
        follow.time =
            time(&event, [recurrence(&event), vec![format!("in {}", view.resource)]].concat());
    }
}

/// The times to which a displaced booking can move. It is the conflict's last value.
pub(super) fn free_times(view: &ConflictView, choices: &mut [CardChoice]) {
    let parse = |time: &Value| time.as_str()?.parse::<Timestamp>().ok();
    let length = view.values.last().and_then(|side| {
        Some(parse(&side.value["end"])?.duration_since(parse(&side.value["start"])?))
    });
    let local = |time: Timestamp| Zone::utc().to_local(time).to_string();
    for choice in choices {
        choice.time = parse(&choice.keep).map(|start| CardTime {
            start: local(start),
            end: length.and_then(|length| start.checked_add(length).ok()).map(local),
            zone: Some("UTC".into()),
            all_day: false,
            note: String::new(),
            _non_exhaustive: (),
        });
    }
}

/// The time of the override with this ID, if it applied to the occurrence at `start`. Both are empty for the event itself.
fn occurrence(fields: &Flat, id: &str, start: &str) -> Object {
    let mut schedule = Object::new();
    for name in OF_OCCURRENCE {
        let own = fields.get(&time_fields::path(id, name)).map(Leaf::to_json);
        let inherited = match name {
            START if !start.is_empty() => Some(start.into()),
            START | DUE => None,
            _ => fields.get(name).map(Leaf::to_json),
        };
        if let Some(value) = own.or(inherited) {
            schedule.insert(name.to_owned(), value);
        }
    }
    schedule
}

fn changes_nothing(fields: &Flat, edits: &FieldEdits) -> bool {
    edits
        .iter()
        .all(|(path, leaf)| fields.get(path) == leaf.as_ref() || OPEN_END.contains(&path.as_str()))
}

/// An event's start and end for a card. `None` if it has no time.
fn time(event: &Object, mut notes: Vec<String>) -> Option<CardTime> {
    let schedule = Schedule::of(event);
    let (start, end) = schedule.local_span()?;

    // A client cannot convert a custom zone, so a note names it.
    let named = if schedule.is_all_day() { None } else { schedule.time_zone() };
    let zone = named.filter(|name| Zone::iana(name).is_some());
    if let (Some(custom), None) = (named, zone) {
        notes.insert(0, format!("{custom} time"));
    }
    Some(CardTime {
        start: start.to_string(),
        end: (end != start).then(|| end.to_string()),
        zone: zone.map(str::to_owned),
        all_day: schedule.is_all_day(),
        note: notes.join(", "),
        _non_exhaustive: (),
    })
}

/// A policy's first and last day. `None` for any other event.
pub(super) fn days(event: &Object) -> Option<CardDays> {
    let policy = Policy::of(event)?;
    Some(CardDays {
        first: policy.start()?.to_string(),
        last: policy.end().map(|day| day.to_string()),
        _non_exhaustive: (),
    })
}
