//! The choices in a conflict about a schedule. Each one is a whole schedule.
//!
//! A schedule is an event's start, duration, zone, recurrence and exceptions, and a policy's first and last day. If Boston moves
//! a meeting while Denver extends it, a user chooses Boston's schedule, Denver's, or the combination of both. An edit's *side* is the
//! event without the edits that are concurrent with it. An `id` is an occurrence's recurrence ID, or empty for the whole series.
//!
//! A policy has its days twice: as terms, and as calendar fields. Where those disagree, an [`Authority`] says which of them to keep.

use fasti_base::error::Object;
use fasti_calendar::Rule;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::overrides;
use fasti_events::policy_terms::Policy;
use fasti_events::schedule::Schedule;
use fasti_events::time_fields::{
    self, ALL_DAY, DUE, DURATION, EXCLUDED, FIRST_DAY, LAST_DAY, OF_OCCURRENCE, RULES, START,
    TIME_ZONE,
};
use fasti_policy::days::{self, Authority};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use jiff::civil::Date;
use sha2::{Digest as _, Sha256};

use super::writes;
use crate::state::CalendarState;
use crate::state::calendars::documents::times::{Clash, MissedExclusion};

/// One choice.
pub(crate) struct WholeTime {
    /// An ISO 8601 interval, with a suffix if another choice has the same one.
    pub(crate) name: String,
    /// The edit that meant it. `None` for the combination of all edits, which comes last.
    pub(crate) writer: Option<Index>,
    /// The schedule's fields, as those of an event.
    pub(crate) schedule: Object,
    /// The edits that write it over all concurrent values.
    pub(crate) edits: FieldEdits,
}

/// The choices for an occurrence's time, or for the event's schedule if the ID is empty. Moves come first.
pub(crate) fn choices(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    id: &str,
) -> Vec<WholeTime> {
    let latest = calendars.documents().schedule(log.graph(), uid);
    let clash = latest.clash(id);
    let current = calendars.shared_fields(log.graph(), uid);

    // Find the edits whose sides are offered.
    let mut writers = Vec::from_iter(clash.writers.iter().copied());
    if id.is_empty() && days::disagree(uid, &event::unflatten(&current)) {
        writers.extend(latest.writers_of(id, &[FIRST_DAY, LAST_DAY]));
    }
    // The newest side also hides concurrent edits that conflict with nothing, so those must be offered too.
    let combined = latest.combined();
    if id.is_empty() {
        let hidden = event::replace(&combined, &current);
        let paths = hidden.keys().map(String::as_str);
        writers.extend(latest.writers_of(id, &paths.collect::<Vec<_>>()));
    }

    let rules = calendars.documents().rules(log.graph());
    let mut heads = rules.heads(writers);
    let movers = latest.writers_of(id, &[START]);
    heads.sort_by_key(|head| !movers.contains(head));
    let sides = heads.iter().map(|head| (Some(*head), writes::side(log, calendars, uid, *head)));

    // Each version has the edit that meant it, if there is one.
    let mut versions: Vec<(Option<Index>, Flat)> = Vec::new();
    if !id.is_empty() {
        versions.extend(sides);
        if !clash.is_exclusive {
            versions.push((None, combined));
        }
        return named(versions.iter().map(|(by, side)| of_occurrence(&current, id, *by, side)));
    }

    if heads.len() > 1 {
        let is_schedule =
            |path: &str| time_fields::is_of_series(path) || time_fields::is_exception(path);
        for (head, side) in sides {
            let side = with_fields(&current, &side, is_schedule);
            for authority in [Authority::Calendar, Authority::Terms] {
                versions.extend(days::repair(uid, &side, authority).map(|side| (head, side)));
            }
        }
    } else {
        // No edits compete, so the choice is between a policy's calendar fields and its terms.
        for (authority, names) in [
            (Authority::Calendar, &[START, DURATION, RULES][..]),
            (Authority::Terms, &[FIRST_DAY, LAST_DAY]),
        ] {
            let writer = rules.heads(latest.writers_of(id, names)).first().copied();
            versions.extend(days::repair(uid, &current, authority).map(|fields| (writer, fields)));
        }
    }

    versions.extend(combine(uid, &combined, &clash).map(|fields| (None, fields)));
    if heads.iter().any(|head| rules.is_level_3(*head)) {
        // Users can always keep the schedule that shows.
        versions.extend(days::repair(uid, &current, Authority::Terms).map(|fields| (None, fields)));
    }
    named(versions.iter().map(|(writer, fields)| of_series(&current, *writer, fields)))
}

/// The name that people use for a choice of whole days: `2027-10-01`, or `2027-10-01..2027-12-31`. It is unique among `all`.
pub(crate) fn day_name(choice: &WholeTime, all: &[WholeTime]) -> Option<String> {
    let own = Days::of(&choice.schedule)?;
    let others = all.iter().filter(|other| other.name != choice.name);
    let others = Vec::from_iter(others.filter_map(|other| Days::of(&other.schedule)));

    let shares_first_day = others.iter().any(|other| other.first == own.first);
    let name = match own.last {
        Some(last) if last == own.first && !shares_first_day => last.to_string(),
        Some(last) => format!("{}..{last}", own.first),
        None if shares_first_day => format!("{}..", own.first),
        None => own.first.to_string(),
    };
    Some(if others.contains(&own) { format!("{name}/{}", digest(&choice.schedule)) } else { name })
}

/// The days of a policy or of an all-day event.
#[derive(PartialEq)]
struct Days {
    first: Date,
    last: Option<Date>,
}

impl Days {
    fn of(event: &Object) -> Option<Self> {
        if let Some(policy) = Policy::of(event) {
            return Some(Self { first: policy.start()?, last: policy.end() });
        }
        let schedule = Schedule::of(event);
        let (start, end) = schedule.local_span()?;
        let last = end.date().yesterday().ok()?.max(start.date());
        schedule.is_all_day().then_some(Self { first: start.date(), last: Some(last) })
    }
}

/// The conflict about an occurrence that was dropped and edited concurrently, or `None` if there is none.
///
/// Returns the dropping edit and the other edit, in that order, and the override's fields on the other edit's side.
pub(crate) fn dropped(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    id: &str,
) -> Option<([Index; 2], Flat)> {
    let [dropper, editor] = calendars.documents().schedule(log.graph(), uid).dropped(id)?;
    let mut fields = writes::side(log, calendars, uid, editor);
    let prefix = overrides::prefix(id);
    fields.retain(|path, _| path.starts_with(&prefix) && path[prefix.len()..] != *EXCLUDED);
    Some(([dropper, editor], fields))
}

/// The current fields, with the selected ones taken from another version.
pub(super) fn with_fields(current: &Flat, other: &Flat, selects: impl Fn(&str) -> bool) -> Flat {
    let kept = current.iter().filter(|(path, _)| !selects(path));
    let taken = other.iter().filter(|(path, _)| selects(path));
    kept.chain(taken).map(|(path, leaf)| (path.clone(), leaf.clone())).collect()
}

/// The choice of these fields. It writes the whole schedule, including values that already win.
pub(super) fn of_series(current: &Flat, writer: Option<Index>, fields: &Flat) -> WholeTime {
    let mut edits = event::replace(current, fields);
    let of_series = fields.iter().filter(|(path, _)| time_fields::is_of_series(path));
    edits.extend(of_series.clone().map(|(path, leaf)| (path.clone(), Some(leaf.clone()))));
    let exceptions = fields.iter().filter(|(path, _)| time_fields::is_exception(path));
    let schedule = event::unflatten(of_series.chain(exceptions));
    WholeTime { name: interval(&schedule), writer, schedule, edits }
}

/// The choice of the time that one occurrence has in `fields`. It always writes the start, and removes the overrides that it lacks.
fn of_occurrence(current: &Flat, id: &str, writer: Option<Index>, fields: &Flat) -> WholeTime {
    let mut time = Flat::new();
    let mut edits = FieldEdits::new();
    for name in OF_OCCURRENCE {
        let path = time_fields::path(id, name);
        let inherited = match name {
            START => Some(Leaf::Text(id.to_owned())),
            DURATION | TIME_ZONE | ALL_DAY => fields.get(name).cloned(),
            _ => None,
        };
        let own = fields.get(&path).cloned();
        time.extend(own.clone().or(inherited).map(|leaf| (name.to_owned(), leaf)));
        let leaf = if name == START { time.get(name).cloned() } else { own };
        if leaf.is_some() || current.contains_key(&path) {
            edits.insert(path, leaf);
        }
    }
    let schedule = event::unflatten(&time);
    WholeTime { name: interval(&schedule), writer, schedule, edits }
}

/// All edits together, with exclusions following a move of the series. `None` if they exclude each other, or give no valid schedule.
fn combine(uid: &str, current: &Flat, clash: &Clash) -> Option<Flat> {
    if clash.is_exclusive {
        return None;
    }
    let mut edits = FieldEdits::new();
    for MissedExclusion { old_id, new_id, value } in &clash.exclusions {
        edits.entry(time_fields::path(old_id, EXCLUDED)).or_insert(None);
        edits.insert(time_fields::path(new_id, EXCLUDED), value.clone());
    }

    let fields = days::repair(uid, &event::edited(current.clone(), &edits), Authority::Both)?;
    starts_on_rule(&fields).unwrap_or(true).then_some(fields)
}

/// A start outside its rule would add one stray occurrence. `None` without a rule.
fn starts_on_rule(fields: &Flat) -> Option<bool> {
    let start = fields.get(START)?.as_str()?.parse().ok()?;
    let rule = Rule::from_json(fields.get(RULES)?.to_json().get(0)?, "").ok()?;
    Some(rule.exclusions(start).next() == Some(start))
}

/// Removes repeated schedules, and makes the names unique.
fn named(all: impl Iterator<Item = WholeTime>) -> Vec<WholeTime> {
    let mut choices: Vec<WholeTime> = Vec::new();
    for choice in all {
        if choices.iter().all(|other| other.schedule != choice.schedule) {
            choices.push(choice);
        }
    }
    let intervals: Vec<String> = choices.iter().map(|choice| choice.name.clone()).collect();
    for choice in &mut choices {
        if intervals.iter().filter(|name| **name == choice.name).count() > 1 {
            choice.name = format!("{}/{}", choice.name, digest(&choice.schedule));
        }
    }
    choices
}

fn digest(schedule: &Object) -> String {
    hex::encode(&Sha256::digest(event::canonical(&schedule.clone().into()))[..3])
}

/// For example, `2027-10-01T09:00:00/PT1H`.
fn interval(schedule: &Object) -> String {
    let text = |name: &str| schedule.get(name)?.as_str();
    format!("{}/{}", text(START).or(text(DUE)).unwrap_or(".."), text(DURATION).unwrap_or("PT0S"))
}
