//! Completes the terms that a publication gives only in part, from the values that they change.
//!
//! A meeting and a stay are each stored as one value. But a publication with a meeting's new time keeps its room, and one that adds
//! Austin to a stay keeps Boston's. Doing that here, and not in a client, leaves no time for another write in between.

use std::borrow::Cow;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_policy::fields::{AMENDMENTS, FROM, MEETING, REVIEW, STAY_ADDITION, SUSPENDED};
use fasti_policy::meeting::Meeting;
use fasti_policy::{PolicyEvent, amendments, current_meeting, dating, parse_day};
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::rules::record::PolicyRecord;
use jiff::civil::Date;
use serde_json::{Value, json};

use super::target::EditTarget;
use super::terms;

/// Returns the publication with its whole meeting and stay.
pub(super) fn complete<'a>(
    state: State<'_>,
    target: &EditTarget<'_>,
    publication: &'a PolicyEvent,
) -> Result<Cow<'a, PolicyEvent>, CommandError> {
    let given = &publication.terms;
    let meeting = given.get(MEETING.member).and_then(|list| list[0].as_object());
    let added_offices = given.get(SUSPENDED.member).and_then(|list| list[0].get(STAY_ADDITION));
    if meeting.is_none() && added_offices.is_none() {
        return Ok(Cow::Borrowed(publication));
    }

    let today = state.calendars.today();
    let from = given.get(FROM.member).filter(|from| !from.is_null());
    let from = from.map(|from| dating::day(FROM.name, from)).transpose()?;
    let policy = version_to_change(state, target, publication);

    let mut whole = publication.clone();
    if let Some(members) = meeting {
        let stored = current_meeting(&policy, from, today).unwrap_or_default();
        whole.terms.insert(MEETING.member.into(), json!([merged_meeting(stored, members)]));
    }
    if let Some(offices) = added_offices {
        add_to_stay(state.log, &policy, from.unwrap_or(today), offices, &mut whole.terms)?;
    }
    Ok(Cow::Owned(whole))
}

/// The policy without the amendments that the publication removes. Empty for a new one.
fn version_to_change(
    state: State<'_>,
    target: &EditTarget<'_>,
    publication: &PolicyEvent,
) -> Object {
    let Some(working) = target.current() else { return Object::new() };

    // A change that applies at once must not put another user's pending room or stay in force.
    let record = PolicyRecord::now(state, target.uid());
    let is_proposal = publication.terms.get(REVIEW.member).is_some_and(|review| !review.is_null());
    let version = match record.version_to_restore() {
        Some(adopted) if !is_proposal && record.applies_edits_at_once() => adopted,
        _ => working.event.object(),
    };

    let listed = publication.terms.get(AMENDMENTS.member).and_then(Value::as_object);
    let removed = listed.into_iter().flatten().filter(|(_, fields)| fields.is_null());
    amendments::without(version, removed.filter_map(|(day, _)| parse_day(day)))
}

/// The stored meeting with the given members. Null removes one.
fn merged_meeting(mut meeting: Object, given: &Object) -> Object {
    // Release 0.1 stored any member.
    meeting.retain(|name, _| Meeting::MEMBERS.contains(&name.as_str()));
    meeting.extend(given.clone());
    meeting.retain(|_, value| !value.is_null());
    meeting
}

/// Gives a publication's `terms` the stay of a day with more offices.
///
/// They also join the later lists, until the stay ends or covers all offices. If Boston is suspended from June, and Austin is then
/// suspended from March, June's list would otherwise lift Austin's stay.
fn add_to_stay(
    log: &Replica,
    policy: &Object,
    day: Date,
    names: &Value,
    terms: &mut Object,
) -> Result<(), CommandError> {
    let Value::Array(mut added) = terms::stay(log, SUSPENDED.name, names)?.to_json() else {
        return Err(invalid(SUSPENDED.name, "expected office names to add, such as [\"Denver\"]"));
    };

    let begun = amendments::values(policy, &SUSPENDED).filter(|(from, _)| *from <= day);
    let current = match begun.last() {
        Some((_, Value::Bool(true))) => {
            terms.insert(SUSPENDED.member.into(), json!(true));
            return Ok(());
        }
        Some((_, Value::Array(offices))) => offices.as_slice(),
        _ => &[],
    };
    added.retain(|new| current.iter().all(|old| old["office"] != new["office"]));
    terms.insert(SUSPENDED.member.into(), json!([current, added.as_slice()].concat()));
    if added.is_empty() {
        return Ok(());
    }

    let later = amendments::values(policy, &SUSPENDED).filter(|(from, _)| *from > day);
    for (from, stay) in later {
        let Value::Array(offices) = stay else { break };
        let listed = terms.entry(AMENDMENTS.member).or_insert_with(|| json!({}));
        let Some(listed) = listed.as_object_mut() else { break };
        let fields = listed.entry(from.to_string()).or_insert_with(|| json!({}));
        let Some(fields) = fields.as_object_mut() else { break };
        let all = [offices.as_slice(), added.as_slice()].concat();
        fields.entry(SUSPENDED.name).or_insert(json!(all));
    }
    Ok(())
}
