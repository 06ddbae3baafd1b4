//! Skips single meetings of a policy, and keeps the rest of the series.
//!
//! The skipped days are listed in the meeting's `except`. An amendment can replace the meeting, so each period can have
//! a list of its own.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, Object, invalid};
use jiff::civil::{Date, DateTime};
use serde_json::{Value, json};

use super::amendments::{self, ORIGINAL};
use super::fields::{AMENDMENTS, MEETING};
use super::parts;
use super::timeline::Timeline;

/// The payload fields that skip the meetings on some days. Each day is added to the period that has its meeting.
/// `from` is the publication's `fasti:from`.
///
/// # Errors
/// A day has no meeting, or this publication cannot change its period.
pub fn skip_meetings(
    policy: &Object,
    days: &[Date],
    from: Option<Date>,
    today: Date,
) -> Result<Object, CommandError> {
    let refuse = |problem: String| invalid(&format!("{}/except", MEETING.name), problem);
    let timeline = Timeline::of(policy);
    let periods = BTreeMap::from_iter(amendments::values(policy, &MEETING));
    let period_of = |day: Date| periods.range(..=day).next_back().map(|(start, _)| *start);
    let moves = parts::moves(policy);
    let has_meeting = parts::meeting_days(policy);

    let mut skipped: BTreeMap<Date, BTreeSet<String>> = BTreeMap::new();
    for day in days {
        let regular = regular_days(*day, &moves, &has_meeting, timeline.last);
        if regular.is_empty() {
            return Err(refuse(format!("there is no meeting on {day}")));
        }
        for regular in regular {
            if let Some(from) = from.filter(|from| regular < *from) {
                return Err(refuse(format!("the meeting of {regular} precedes {from}")));
            }
            let period = period_of(regular).unwrap_or(ORIGINAL);
            skipped.entry(period).or_default().insert(regular.to_string());
        }
    }

    // The payload's own meeting changes the current period. Other periods are changed as amendments.
    let current = period_of(from.unwrap_or(today).max(timeline.first));
    let mut payload = Object::new();
    let mut amended = Object::new();
    for (period, mut days) in skipped {
        let mut meeting = periods.get(&period).map(|list| list[0].clone()).unwrap_or_default();
        let earlier = meeting["except"].as_array().into_iter().flatten().filter_map(Value::as_str);
        days.extend(earlier.map(str::to_owned));
        meeting["except"] = json!(days);
        if Some(period) == current {
            payload.insert(MEETING.name.into(), meeting);
        } else if period == ORIGINAL {
            return Err(refuse(
                "an amendment has replaced that meeting, so it cannot change".into(),
            ));
        } else {
            amended.insert(period.to_string(), json!({ MEETING.name: meeting }));
        }
    }
    if !amended.is_empty() {
        payload.insert(AMENDMENTS.name.into(), amended.into());
    }
    Ok(payload)
}

/// The meeting that a publication's own `fasti:meeting` replaces. `from` is its `fasti:from`.
pub fn current_meeting(policy: &Object, from: Option<Date>, today: Date) -> Option<Object> {
    let day = from.unwrap_or(today).max(Timeline::of(policy).first);
    let (_, list) =
        amendments::values(policy, &MEETING).filter(|(start, _)| *start <= day).last()?;
    list[0].as_object().cloned()
}

/// The regular days of the meetings that a user means by a day. A moved meeting is skipped by its regular day, but users
/// know it by its new one.
fn regular_days(
    day: Date,
    moves: &BTreeMap<Date, DateTime>,
    has_meeting: &dyn Fn(Date) -> bool,
    last_day: Option<Date>,
) -> Vec<Date> {
    let arrivals =
        moves.iter().filter(|(regular, start)| start.date() == day && has_meeting(**regular));
    let mut regular = Vec::from_iter(arrivals.map(|(regular, _)| *regular));

    let is_regular = has_meeting(day) && last_day.is_none_or(|last| day <= last);
    let is_replaced = !regular.is_empty() && moves.contains_key(&day);
    if is_regular && !is_replaced {
        regular.push(day);
    }
    regular
}
