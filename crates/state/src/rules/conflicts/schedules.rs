//! The choices in a conflict about a schedule. Each one is a whole schedule.
//!
//! A schedule is an event's start, duration, zone, recurrence and exceptions, and a policy's first and last day. If Boston moves a
//! meeting while Denver extends it, a user chooses Boston's schedule, Denver's, or the combination of both. An edit's side is here
//! the whole event without the edits that are concurrent with it. An `id` is an occurrence's recurrence ID, or [`WHOLE_SERIES`].
//!
//! A policy has its days twice: as terms, and as calendar fields. Where those disagree, an [`Authority`] says which of them to keep.

use fasti_base::error::Object;
use fasti_calendar::Rule;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::policy_terms::Policy;
use fasti_events::schedule::Schedule;
use fasti_events::time_fields::{
    self, ALL_DAY, DUE, DURATION, EXCLUDED, FIRST_DAY, LAST_DAY, OF_OCCURRENCE, RULES, START,
    TIME_ZONE,
};
use fasti_events::{overrides, privacy};
use fasti_policy::days::{self, Authority};
use fasti_replication::log::graph::Index;
use jiff::civil::Date;
use sha2::{Digest as _, Sha256};

use super::{WHOLE_SERIES, private_details, writes};
use crate::State;
use crate::calendars::documents::times::{Clash, MissedExclusion, ScheduleWrites};

/// One choice: a whole schedule, or the whole time of one occurrence.
pub struct WholeTime {
    /// An ISO 8601 interval, with a suffix if another choice has the same one.
    pub name: String,
    /// The edit whose side it is. `None` if no office wrote it, as for the combination of all edits. Those come last.
    pub writer: Option<Index>,
    /// The schedule's fields, as those of an event.
    pub schedule: Object,
    /// The edits that write it over all concurrent values.
    pub edits: FieldEdits,
}

/// The choices for an occurrence's time, or for the event's schedule if the ID is empty. Moves come first.
pub fn choices(state: State<'_>, uid: &str, id: &str) -> Vec<WholeTime> {
    let latest = state.calendars.documents().schedule(state.log.graph(), uid);
    let conflict = ScheduleConflict {
        state,
        uid,
        clash: latest.clash(id),
        current: state.calendars.shared_fields(state.log.graph(), uid),
        combined: latest.combined(),
        latest,
    };
    if id == WHOLE_SERIES { conflict.series_choices() } else { conflict.occurrence_choices(id) }
}

/// The name that people use for a choice of whole days: `2027-10-01`, or `2027-10-01..2027-12-31`. It is unique among `all`.
pub fn day_name(choice: &WholeTime, all: &[WholeTime]) -> Option<String> {
    let own = Days::of(&choice.schedule)?;
    let others = all.iter().filter(|other| other.name != choice.name);
    let others = Vec::from_iter(others.filter_map(|other| Days::of(&other.schedule)));

    // The name is as short as the other choices allow.
    let shares_first_day = others.iter().any(|other| other.first == own.first);
    let name = match own.last {
        Some(last) if last == own.first && !shares_first_day => last.to_string(),
        Some(last) => format!("{}..{last}", own.first),
        None if shares_first_day => format!("{}..", own.first),
        None => own.first.to_string(),
    };
    Some(if others.contains(&own) { format!("{name}/{}", digest(&choice.schedule)) } else { name })
}

/// The conflict about an occurrence that was dropped and edited concurrently, or `None` if there is none.
///
/// Returns the dropping edit and the other edit, in that order, and the override's fields on the other edit's side.
pub fn dropped(state: State<'_>, uid: &str, id: &str) -> Option<([Index; 2], Flat)> {
    let [dropper, editor] =
        state.calendars.documents().schedule(state.log.graph(), uid).dropped(id)?;
    let mut fields = writes::side(state, uid, editor);
    let prefix = overrides::prefix(id);
    fields.retain(|path, _| path.starts_with(&prefix) && path[prefix.len()..] != *EXCLUDED);

    let is_private = state.calendars.documents().hidden_details(state.log.graph(), uid).is_some();
    if is_private && !private_details::is_decided_here(state, uid) {
        fields.retain(|path, _| privacy::is_shared(path));
    }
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

/// The inputs for the choices of one conflict.
struct ScheduleConflict<'a> {
    state: State<'a>,
    uid: &'a str,
    /// The latest writes of each field of the schedule.
    latest: ScheduleWrites<'a>,
    /// The edits that conflict.
    clash: Clash,
    /// The fields that the event shows. Its schedule can be the newest edit's, which hides the concurrent ones.
    current: Flat,
    /// The fields with all edits applied, including the hidden ones.
    combined: Flat,
}

/// An event's fields with one of the schedules on offer.
struct Version {
    /// See [`WholeTime::writer`].
    writer: Option<Index>,
    fields: Flat,
}

impl ScheduleConflict<'_> {
    /// Each side's time for one occurrence and, if the edits can all apply, their combination.
    fn occurrence_choices(&self, id: &str) -> Vec<WholeTime> {
        let writers = Vec::from_iter(self.clash.writers.iter().copied());

        let mut choices = Vec::new();
        for head in self.heads(id, writers) {
            let side = writes::side(self.state, self.uid, head);
            choices.push(of_occurrence(&self.current, id, Some(head), &side));
        }
        if !self.clash.is_exclusive {
            choices.push(of_occurrence(&self.current, id, None, &self.combined));
        }
        named(choices)
    }

    /// Each side's schedule, then the combination of all edits, and then the schedule that shows.
    fn series_choices(&self) -> Vec<WholeTime> {
        let heads = self.heads(WHOLE_SERIES, self.series_writers());
        let mut versions =
            if heads.len() > 1 { self.side_versions(&heads) } else { self.authority_versions() };

        if let Some(fields) = combine(self.uid, &self.combined, &self.clash) {
            versions.push(Version { writer: None, fields });
        }

        // From feature level 3, users can always keep the schedule that shows.
        let rules = self.state.calendars.documents().rules(self.state.log.graph());
        if heads.iter().any(|head| rules.is_level_3(*head))
            && let Some(fields) = days::repair(self.uid, &self.current, Authority::Terms)
        {
            versions.push(Version { writer: None, fields });
        }

        let choice = |version: &Version| of_series(&self.current, version.writer, &version.fields);
        named(versions.iter().map(choice))
    }

    /// The edits that take part in the conflict about the whole schedule.
    fn series_writers(&self) -> Vec<Index> {
        let mut writers = Vec::from_iter(self.clash.writers.iter().copied());
        if days::disagree(self.uid, &event::unflatten(&self.current)) {
            writers.extend(self.latest.writers_of(WHOLE_SERIES, &[FIRST_DAY, LAST_DAY]));
        }

        // The newest side also hides concurrent edits that conflict with nothing, so those must be offered too.
        let hidden = event::replace(&self.combined, &self.current);
        let hidden_paths = Vec::from_iter(hidden.keys().map(String::as_str));
        writers.extend(self.latest.writers_of(WHOLE_SERIES, &hidden_paths));
        writers
    }

    /// The edits whose sides are offered: the `writers` that no other one descends from. Those that moved the start come first.
    fn heads(&self, id: &str, writers: Vec<Index>) -> Vec<Index> {
        let mut heads =
            self.state.calendars.documents().rules(self.state.log.graph()).heads(writers);
        let movers = self.latest.writers_of(id, &[START]);
        heads.sort_by_key(|head| !movers.contains(head));
        heads
    }

    /// The schedule of each side. A side on which a policy's two forms of days disagree gives two different ones.
    fn side_versions(&self, heads: &[Index]) -> Vec<Version> {
        let is_schedule =
            |path: &str| time_fields::is_of_series(path) || time_fields::is_exception(path);

        let mut versions = Vec::new();
        for &head in heads {
            let side = writes::side(self.state, self.uid, head);
            let side = with_fields(&self.current, &side, is_schedule);
            for authority in [Authority::Calendar, Authority::Terms] {
                let Some(fields) = days::repair(self.uid, &side, authority) else { continue };
                versions.push(Version { writer: Some(head), fields });
            }
        }
        versions
    }

    /// If no edits compete, the choice is between a policy's calendar fields and its terms.
    fn authority_versions(&self) -> Vec<Version> {
        let rules = self.state.calendars.documents().rules(self.state.log.graph());

        let mut versions = Vec::new();
        for (authority, names) in [
            (Authority::Calendar, &[START, DURATION, RULES][..]),
            (Authority::Terms, &[FIRST_DAY, LAST_DAY]),
        ] {
            let writer = rules.heads(self.latest.writers_of(WHOLE_SERIES, names)).first().copied();
            let Some(fields) = days::repair(self.uid, &self.current, authority) else { continue };
            versions.push(Version { writer, fields });
        }
        versions
    }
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

/// The choice of the time that one occurrence has in `fields`. It always writes the start, and removes the overrides that it lacks.
fn of_occurrence(current: &Flat, id: &str, writer: Option<Index>, fields: &Flat) -> WholeTime {
    let mut time = Flat::new();
    let mut edits = FieldEdits::new();
    for name in OF_OCCURRENCE {
        let path = time_fields::path(id, name);
        let overridden = fields.get(&path).cloned();
        let inherited = match name {
            // A recurrence ID is the occurrence's regular start.
            START => Some(Leaf::Text(id.to_owned())),
            DURATION | TIME_ZONE | ALL_DAY => fields.get(name).cloned(),
            _ => None,
        };
        if let Some(leaf) = overridden.clone().or(inherited) {
            time.insert(name.to_owned(), leaf);
        }

        let written = if name == START { time.get(name).cloned() } else { overridden };
        if written.is_some() || current.contains_key(&path) {
            edits.insert(path, written);
        }
    }

    let schedule = event::unflatten(&time);
    WholeTime { name: interval(&schedule), writer, schedule, edits }
}

/// All edits together, with exclusions following a move of the series. `None` if they exclude each other, or give no valid schedule.
fn combine(uid: &str, combined: &Flat, clash: &Clash) -> Option<Flat> {
    if clash.is_exclusive {
        return None;
    }
    let mut edits = FieldEdits::new();
    for MissedExclusion { old_id, new_id, value } in &clash.exclusions {
        edits.entry(time_fields::path(old_id, EXCLUDED)).or_insert(None);
        edits.insert(time_fields::path(new_id, EXCLUDED), value.clone());
    }

    let edited = event::edited(combined.clone(), &edits);
    let fields = days::repair(uid, &edited, Authority::Both)?;
    starts_on_rule(&fields).unwrap_or(true).then_some(fields)
}

/// A start outside its rule would add one stray occurrence. `None` without a rule.
fn starts_on_rule(fields: &Flat) -> Option<bool> {
    let start = fields.get(START)?.as_str()?.parse().ok()?;
    let rule = Rule::from_json(fields.get(RULES)?.to_json().get(0)?, "").ok()?;
    Some(rule.exclusions(start).next() == Some(start))
}

/// Removes repeated schedules, and makes the names unique.
fn named(all: impl IntoIterator<Item = WholeTime>) -> Vec<WholeTime> {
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

/// Six hex digits that tell schedules with the same name apart.
fn digest(schedule: &Object) -> String {
    hex::encode(&Sha256::digest(event::canonical(&schedule.clone().into()))[..3])
}

/// For example, `2027-10-01T09:00:00/PT1H`.
fn interval(schedule: &Object) -> String {
    let text = |name: &str| schedule.get(name)?.as_str();
    format!("{}/{}", text(START).or(text(DUE)).unwrap_or(".."), text(DURATION).unwrap_or("PT0S"))
}
