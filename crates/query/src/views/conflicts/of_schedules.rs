//! Describes conflicts about an event's schedule. The caller adds their IDs.
//!
//! Each view has the `values` that clash, with their entries, and the `choices` that a user has.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event::{self, Flat};
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::policy_terms::Policy;
use fasti_events::schedule::Schedule;
use fasti_events::status::Status;
use fasti_events::time_fields::{EXCLUDED, RULES};
use fasti_model::{ConflictKind, ConflictValue, ConflictView};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::rules::conflicts::{TAKES_PLACE, labels, schedules, splits};
use serde_json::{Value, json};

use super::of_events::base;
use crate::views::choices::{choice, conflict_value};

/// The limit on the rules, exceptions or fields that a sentence lists.
const LISTED_MAX: usize = 4;

/// Concurrent edits that merged to a time which neither office wrote. `id` is an occurrence's, or empty for the event itself.
pub(super) fn time(state: State<'_>, uid: &str, id: &str) -> ConflictView {
    let mut values = Vec::new();
    let mut choices = Vec::new();
    let mut is_policy = false;
    for time in schedules::choices(state, uid, id) {
        is_policy |= Policy::of(&time.schedule).is_some();
        let summary = summary(&time.schedule);
        let source = match time.writer {
            Some(at) => format!("as set by {}", author(state.log, at)),
            None => "combining both".into(),
        };
        choices.push(choice(time.name, format!("it is {summary}, {source}")));
        values.extend(time.writer.map(|at| side(state.log, at, &time.schedule, &summary)));
    }

    let problem = if is_policy {
        "the policy has conflicting dates: choose the ones for both calendars and reports".into()
    } else if id.is_empty() {
        "concurrent edits gave it a schedule that no office wrote".into()
    } else {
        format!("concurrent edits gave the occurrence at {id} a time that no office wrote")
    };
    ConflictView { values, choices, ..base(uid, ConflictKind::Time, problem) }
}

/// A series that was split while another office edited or split it.
pub(super) fn split(state: State<'_>, uid: &str) -> ConflictView {
    let mut values = Vec::new();
    let mut choices = Vec::new();
    for outcome in splits::choices(state, uid) {
        // The choice that combines both sides has no writer.
        let Some(at) = outcome.time.writer else {
            let names = outcome.missed.iter().map(|path| labels::of_field(uid, path));
            let fields = listed(BTreeSet::from_iter(names).into_iter());
            let effect =
                format!("it stays split, and the edits of {fields} also apply after the split");
            choices.push(choice(outcome.time.name, effect));
            continue;
        };

        let following = outcome.kept.first().and_then(|(uid, _)| state.event(uid));
        let following = following.map(|copy| copy.event.into_object());
        let summary = match &following {
            Some(following) => format!("split, and continues {}", summary(following)),
            None if outcome.kept.is_empty() => {
                format!("one series, {}", summary(&outcome.time.schedule))
            }
            None => "split".into(),
        };
        values.push(side(
            state.log,
            at,
            following.as_ref().unwrap_or(&outcome.time.schedule),
            &summary,
        ));
        let mut effect = format!("it is {summary}, as set by {}", author(state.log, at));
        if !outcome.removed.is_empty() {
            effect += "; the other office's continuation is deleted";
        }
        choices.push(choice(outcome.time.name, effect));
    }

    let problem = "the series was split while another office edited or split it".into();
    ConflictView { values, choices, ..base(uid, ConflictKind::Time, problem) }
}

/// An occurrence that one office canceled while another edited it.
pub(super) fn dropped(state: State<'_>, uid: &str, id: &str) -> Option<ConflictView> {
    let ([dropper, editor], fields) = schedules::dropped(state, uid, id)?;
    let prefix = overrides::prefix(id).len();
    let patch: Flat =
        fields.into_iter().map(|(path, leaf)| (path[prefix..].into(), leaf)).collect();
    let problem = format!("the occurrence at {id} was canceled while another office edited it");
    Some(ConflictView {
        path: format!("{OVERRIDES}/{id}"),
        values: vec![
            conflict_value(state.log, dropper, json!({ EXCLUDED: true }), "cancelled"),
            conflict_value(
                state.log,
                editor,
                event::unflatten(&patch).into(),
                "edited concurrently",
            ),
        ],
        choices: vec![
            choice(Status::CANCELED, "this occurrence stays canceled"),
            choice(TAKES_PLACE, "this occurrence takes place, as edited"),
        ],
        ..base(uid, ConflictKind::Cancelled, problem)
    })
}

fn side(log: &Replica, at: Index, schedule: &Object, summary: &str) -> ConflictValue {
    let (start, end) = match Schedule::of(schedule).local_span() {
        Some((start, end)) => (start.to_string(), end.to_string()),
        None => Default::default(),
    };
    let value = json!({ "start": start, "end": end, "summary": summary });
    conflict_value(log, at, value, "set this time")
}

/// A schedule in words.
pub(crate) fn summary(event: &Object) -> String {
    let schedule = Schedule::of(event);
    let mut parts = Vec::new();
    let days = Policy::of(event).and_then(|policy| Some((policy.start()?, policy.end())));
    parts.extend(days.map(|(first, last)| match last {
        Some(last) => format!("in effect from {first} through {last}"),
        None => format!("in effect from {first}"),
    }));

    // An all-day policy needs no more than its days.
    if days.is_none() || !schedule.is_all_day() || schedule.has_rules() {
        parts.push(match schedule.local_span() {
            Some((start, end)) => format!("from {start} to {end}"),
            None => "without a time".into(),
        });
        parts.extend(schedule.time_zone().map(|zone| format!("{zone} time")));
        parts.extend(schedule.is_all_day().then(|| "all day".into()));
    }
    parts.extend(recurrence(event));
    parts.join(", ")
}

/// A schedule's rules and exceptions in words.
pub(crate) fn recurrence(event: &Object) -> Vec<String> {
    let rules = event.get(RULES).and_then(Value::as_array).into_iter().flatten();
    let mut parts = Vec::from_iter(rules.take(LISTED_MAX).map(rule_summary));

    let overrides = event.get(OVERRIDES).and_then(Value::as_object).into_iter().flatten();
    let exceptions = listed(overrides.filter_map(|(id, patch)| exception(id, patch)));
    if !exceptions.is_empty() {
        parts.push(exceptions);
    }
    parts
}

/// An occurrence's override in words, if it excludes or moves that occurrence.
fn exception(id: &str, patch: &Value) -> Option<String> {
    if patch[EXCLUDED] == true {
        return Some(format!("except {id}"));
    }
    let start = patch["start"].as_str()?;
    Some(format!("{id} moved to {start}"))
}

pub(crate) fn rule_summary(rule: &Value) -> String {
    let mut text = rule["frequency"].as_str().unwrap_or("recurring").to_owned();
    if let Some(interval) = rule["interval"].as_u64().filter(|interval| *interval > 1) {
        text += &format!(" (interval {interval})");
    }
    let days = rule["byDay"].as_array().into_iter().flatten().take(7);
    let days: Vec<String> =
        days.filter_map(|day| Some(day["day"].as_str()?.to_uppercase())).collect();
    if !days.is_empty() {
        text += &format!(" on {}", days.join("/"));
    }
    text.extend(rule["count"].as_u64().map(|count| format!(" {count} times")));
    text.extend(rule["until"].as_str().map(|until| format!(" until {until}")));
    text
}

fn listed(mut items: impl Iterator<Item = String>) -> String {
    let first = items.by_ref().take(LISTED_MAX).collect::<Vec<_>>().join(", ");
    match items.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

fn author(log: &Replica, at: Index) -> String {
    log.name_of(&log.graph().author(at))
}
