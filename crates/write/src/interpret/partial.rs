//! Completes the terms that a publication gives only in part, from the values that they change.
//!
//! A meeting, a stay and the list of documents are each stored as one value. But a publication with a meeting's new time keeps its
//! room, and one that adds Austin to a stay keeps Boston's. A client could not do that: another write may come in between, and the
//! working copy that it reads has other users' pending values.

use std::borrow::Cow;
use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_policy::fields::{ADD, AMENDMENTS, DOCUMENTS, FROM, MEETING, REMOVE, SUSPENDED, Term};
use fasti_policy::meeting::Meeting;
use fasti_policy::timeline::Timeline;
use fasti_policy::{
    PolicyEvent, amendments, current_meeting, dating, documents, parse_day, skip_meetings,
};
use fasti_replication::replica::Replica;
use fasti_state::State;
use jiff::civil::Date;
use serde_json::{Value, json};

use super::target::EditTarget;
use super::{corrections, terms};

/// The terms that a publication can give in part.
pub(super) const TERMS: [&Term; 3] = [&MEETING, &SUSPENDED, &DOCUMENTS];

/// The member of a meeting that lists its skipped days.
const EXCEPT: &str = "except";

/// The parts that a publication gives.
pub(super) struct Parts<'a> {
    /// Some members of the meeting.
    meeting: Option<&'a Object>,
    /// The offices that join the stay.
    offices: Option<&'a Value>,
    /// The documents to add and to remove.
    documents: Option<&'a Value>,
}

/// The version that a publication changes, and its days.
struct Base {
    policy: Object,
    /// The day in `fasti:from`.
    from: Option<Date>,
    today: Date,
}

impl<'a> Parts<'a> {
    /// `None` if all of the publication's terms are whole.
    pub(super) fn of(publication: &'a PolicyEvent) -> Option<Self> {
        let given = |term: &Term| publication.terms.get(term.member)?.get(0);
        let is_change = |value: &&Value| value.get(ADD).is_some() || value.get(REMOVE).is_some();

        let meeting = given(&MEETING).and_then(Value::as_object);
        let offices = given(&SUSPENDED).and_then(|stay| stay.get(ADD));
        let documents = given(&DOCUMENTS).filter(is_change);
        let has_part = meeting.is_some() || offices.is_some() || documents.is_some();
        has_part.then_some(Self { meeting, offices, documents })
    }
}

/// Returns the publication with its whole meeting, stay and list of documents.
pub(super) fn complete<'a>(
    state: State<'_>,
    target: &EditTarget<'_>,
    publication: &'a PolicyEvent,
) -> Result<Cow<'a, PolicyEvent>, CommandError> {
    let Some(parts) = Parts::of(publication) else { return Ok(Cow::Borrowed(publication)) };

    let today = state.calendars.today();
    let from = publication.terms.get(FROM.member).filter(|from| !from.is_null());
    let from = from.map(|from| dating::day(FROM.name, from)).transpose()?;
    let base = Base { policy: version_to_change(state, target, publication), from, today };

    let mut whole = publication.clone();
    if let Some(members) = parts.meeting {
        change_meeting(&base, members, &mut whole.terms)?;
    }
    if let Some(offices) = parts.offices {
        add_to_stay(state.log, &base.policy, from.unwrap_or(today), offices, &mut whole.terms)?;
    }
    if let Some(change) = parts.documents {
        let day = from.unwrap_or(today).max(Timeline::of(&base.policy).first);
        let lists = amendments::values(&base.policy, &DOCUMENTS).filter(|(start, _)| *start <= day);
        let stored = lists.last().map_or(&Value::Null, |(_, list)| list);
        whole.terms.insert(DOCUMENTS.member.into(), documents::changed(stored, change)?);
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

    let is_proposal = dating::asks_for_review(publication);
    let version =
        corrections::version_to_change(state, target.uid(), working.event.object(), is_proposal);

    let listed = publication.terms.get(AMENDMENTS.member).and_then(Value::as_object);
    let removed = listed.into_iter().flatten().filter(|(_, fields)| fields.is_null());
    amendments::without(&version, removed.filter_map(|(day, _)| parse_day(day)))
}

/// Gives a publication's `terms` the stored meeting with the `given` members. Null removes one.
fn change_meeting(base: &Base, given: &Object, terms: &mut Object) -> Result<(), CommandError> {
    let mut meeting = current_meeting(&base.policy, base.from, base.today).unwrap_or_default();
    // Release 0.1 stored any member.
    meeting.retain(|name, _| Meeting::MEMBERS.contains(&name.as_str()));

    let mut given = given.clone();
    if let Some(days) = take_added_days(&mut given)? {
        if given.contains_key("rule") {
            // The days belong to the new rule, so the stored one cannot check them.
            given.insert(EXCEPT.into(), with_days(&meeting, &days));
        } else {
            skip(base, &days, &mut given, terms)?;
        }
        if given.is_empty() {
            // All of the days are in other periods.
            terms.shift_remove(MEETING.member);
            return Ok(());
        }
    }

    meeting.extend(given);
    meeting.retain(|_, value| !value.is_null());
    terms.insert(MEETING.member.into(), json!([meeting]));
    Ok(())
}

/// Takes `"except": {"add": [...]}` out of a meeting's members. `None` if they have no such object.
fn take_added_days(members: &mut Object) -> Result<Option<Vec<Date>>, CommandError> {
    let Some(Value::Object(change)) = members.get(EXCEPT) else { return Ok(None) };
    let path = format!("{}/{EXCEPT}", MEETING.name);
    let (Some(Value::Array(days)), 1) = (change.get(ADD), change.len()) else {
        return Err(invalid(&path, "expected days to add, such as {\"add\": [\"2027-05-31\"]}"));
    };

    let days = days.iter().map(|day| dating::day(&path, day)).collect::<Result<_, _>>()?;
    members.shift_remove(EXCEPT);
    Ok(Some(days))
}

/// A meeting's skipped days, and some more.
fn with_days(meeting: &Object, days: &[Date]) -> Value {
    let earlier = meeting.get(EXCEPT).and_then(Value::as_array).into_iter().flatten();
    let mut all: BTreeSet<String> = days.iter().map(Date::to_string).collect();
    all.extend(earlier.filter_map(Value::as_str).map(str::to_owned));
    json!(all)
}

/// Skips each day in the period that has its meeting: in the publication's own `members`, or in an amendment among its `terms`.
fn skip(
    base: &Base,
    days: &[Date],
    members: &mut Object,
    terms: &mut Object,
) -> Result<(), CommandError> {
    let mut fields = skip_meetings(&base.policy, days, base.from, base.today)?;
    if let Some(mut own) = fields.shift_remove(MEETING.name) {
        members.insert(EXCEPT.into(), own[EXCEPT].take());
    }

    let Some(amended) = fields.shift_remove(AMENDMENTS.name) else { return Ok(()) };
    if terms.insert(AMENDMENTS.member.into(), amended).is_some_and(|listed| !listed.is_null()) {
        let problem = "this also changes an amendment; skip another period's meeting in a publication of its own";
        return Err(invalid(&format!("{}/{EXCEPT}", MEETING.name), problem));
    }
    Ok(())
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
