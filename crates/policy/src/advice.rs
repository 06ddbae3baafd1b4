//! Warnings about an edit of a policy that may do less than its author expects.
//!
//! [`Dated::of`] divides a publication by date. Its `amendments` has the fields for each day, or `None` to remove that day's
//! amendment, and its `stay` is a stay that names no day. A publication that it refuses gets no warnings here.
//!
//! A later amendment that sets the same field overrides a change, unless that is [carried](super::carry::forward) into it.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{FieldEdits, Leaf};
use jiff::civil::Date;
use serde_json::Value;

use super::amendments::{self, ORIGINAL, locate};
use super::carry::forward;
use super::dating::Dated;
use super::display::label;
use super::fields::{DUE, Kind, MEETING, MOVES, SUSPENDED, Term};
use super::timeline::Timeline;
use super::{PolicyEvent, PolicyKind, STATUS, mistakes, parts};

/// Warns that a write-back's `fasti:status` has no effect. A cancellation already says what any status could ask for.
pub fn on_status(kind: PolicyKind, status: Option<&Value>) -> Option<Warning> {
    let status = status.filter(|status| !status.is_null())?;
    if kind == PolicyKind::Cancel {
        return None;
    }
    let remedy = mistakes::status_remedy(status.as_str().unwrap_or_default());
    let text = format!("{STATUS:?}: ignored, because only Fasti sets it; {remedy}");
    Some(Warning::new(WarningKind::NotApplied, text))
}

/// Warns if the amendment from a day begins after the policy's last day.
fn after_last_day(timeline: &Timeline, from: Date) -> Option<Warning> {
    timeline.last.filter(|last| *last < from).map(|last| {
        Warning::new(WarningKind::NoEffect, format!(
            "the amendment from {from} binds no office, because the policy ends on {last}; unless you remove it, the ended policy shows its values from that day on, also in systems"
        ))
    })
}

/// Warns if a later amendment sets a field too. `is_new` says whether the same write sets it there.
fn overridden(
    all: &BTreeMap<Date, &Object>,
    period: Date,
    path: &str,
    is_new: &dyn Fn(&Date) -> bool,
) -> Option<Warning> {
    let mut later = all.range(period..).filter(|(day, _)| **day > period && !is_new(day));
    let (day, _) = later.find(|(_, fields)| amendments::sets(fields, path))?;
    Some(overridden_from(*day, path))
}

/// The warning that the amendment from a day lacks a change to the field at `path`.
pub fn overridden_from(day: Date, path: &str) -> Warning {
    let label = label(path.split('/').next().unwrap_or(path));
    let text =
        format!("the amendment from {day} overrides this change to {label:?} from that day on");
    Warning::new(WarningKind::OtherTerms, text)
}

/// The warnings about field edits. `before` and `after` are the working copy.
pub fn on_edit(before: &Object, after: &Object, edits: &FieldEdits) -> BTreeSet<Warning> {
    let all = amendments::all(after);
    let timeline = Timeline::of(after);
    let mut warnings = BTreeSet::new();

    let existing = amendments::all(before);
    for (stored_path, leaf) in edits {
        let Some((period, path)) = locate(stored_path) else { continue };
        let name = path.split('/').next().unwrap_or(path);
        let is_removal = period != ORIGINAL && !all.contains_key(&period);
        let is_internal = Term::named(name).is_some_and(|term| term.kind == Kind::Internal);
        // An earlier end of a stay takes the place of the former one.
        let is_former_end = name == SUSPENDED.name && leaf.is_none();
        if is_removal || is_former_end || is_internal || name == DUE.name {
            continue;
        }

        let is_carried =
            forward::is_carried(path, &leaf.as_ref().map_or(Value::Null, Leaf::to_json));
        let is_new = |day: &Date| edits.contains_key(&amendments::path_in(*day, path));
        if !is_carried {
            warnings.extend(overridden(&all, period, path, &is_new));
        }
        if !existing.contains_key(&period) {
            warnings.extend(after_last_day(&timeline, period));
        }
    }

    let previous = Timeline::of(before);
    if previous.last != timeline.last {
        warnings.extend(all.keys().find_map(|day| after_last_day(&timeline, *day)));
        warnings.extend(on_earlier_end(previous.last, timeline.last, before, after));
    }

    let is_about_meetings = |path: &String| {
        Term::at(path).is_some_and(|term| [MEETING.name, MOVES.name].contains(&term.name))
    };
    if edits.keys().any(is_about_meetings) {
        warnings.extend(on_moved_meetings(before, after, &timeline));
    }
    warnings
}

/// Names the moves of meetings that do not exist, and the new moves to a day on which the policy is not in force.
fn on_moved_meetings(before: &Object, after: &Object, timeline: &Timeline) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for day in parts::stray_moves(after) {
        warnings.push(Warning::new(
            WarningKind::NoEffect,
            format!("there is no meeting on {day}, so moving it has no effect"),
        ));
    }

    let old_moves = parts::moves(before);
    let has_meeting = parts::meeting_days(after);
    for (day, start) in parts::moves(after) {
        let is_new = old_moves.get(&day) != Some(&start);
        if is_new && timeline.excludes_all_offices(start.date()) && has_meeting(day) {
            warnings.push(Warning::new(
                WarningKind::NoEffect,
                format!(
                    "the policy is not in force on {}, so the meeting of {day} does not take place",
                    start.date()
                ),
            ));
        }
    }
    warnings
}

/// The warnings about the parts of a publication that have no effect. `before` is the working copy.
pub fn on_publication(publication: &PolicyEvent, before: &Object) -> Vec<Warning> {
    let Ok(dated) = Dated::of(publication, Some(before)) else { return Vec::new() };
    let warning = |(day, fields): (Date, Option<Object>)| match fields {
        Some(fields) if fields.is_empty() => Some(Warning::new(
            WarningKind::NoEffect,
            format!(
                "nothing was amended from {day}: the first day, last day and deadlines are never dated, and a repeated due date is ignored"
            ),
        )),
        _ => None,
    };
    dated.amendments.into_iter().filter_map(warning).collect()
}

/// Names the deadlines that the last day passes in moving from `old` to `new`.
fn on_earlier_end(
    old: Option<Date>,
    new: Option<Date>,
    before: &Object,
    after: &Object,
) -> Vec<Warning> {
    let Some(new) = new else { return Vec::new() };
    let existing = parts::deadlines(before);
    let mut deadlines = parts::deadlines(after);
    deadlines.retain(|deadline @ (_, day)| {
        let was_within_term = old.is_none_or(|old| *day <= old);
        existing.contains(deadline) && was_within_term && *day > new
    });
    let warning = |(name, day)| {
        Warning::new(
            WarningKind::OtherTerms,
            format!(
                "the deadline {name:?} on {day} still applies, although the policy ends on {new}; remove it if it should end too"
            ),
        )
    };
    deadlines.into_iter().map(warning).collect()
}
