//! Applies an attendee's reply, which changes only that attendee's participation status.

use std::sync::Arc;

use serde_json::{Value, json};

use super::occurrences::{as_overrides, has_occurrence};
use super::parts::{OVERRIDES, set_entry};
use super::{Merged, Note, sequence};
use crate::object::Object;
use crate::occurrences::Series;
use crate::recurrence::local_date_time;

const STATUS: &str = "participationStatus";

pub(super) fn apply(stored: &Object, reply: &Object) -> Merged {
    let (mut event, mut notes) = (stored.clone(), Vec::new());
    let is_whole =
        reply.get("recurrenceId").is_none_or(|id| stored.get("recurrenceId") == Some(id));
    if is_whole {
        for (participant, status) in changes(stored, reply, &mut notes) {
            event["participants"][&participant][STATUS] = status;
        }
    }
    let series = |event: Object| Series::new(Arc::new(event)).ok();
    let has_occurrences = !is_whole || reply.contains_key(OVERRIDES);
    let replies = has_occurrences.then(|| as_overrides(stored, reply)).flatten().and_then(series);
    if let Some((replies, series)) =
        replies.and_then(|replies| Some((replies, series(event.clone())?)))
    {
        let overrides = replies.event().get(OVERRIDES).and_then(Value::as_object);
        for id in overrides.into_iter().flat_map(Object::keys) {
            let Some(start) = local_date_time(id).filter(|_| has_occurrence(&series, id)) else {
                notes.push(Note::Unknown("REPLY".into()));
                continue;
            };
            for (participant, status) in
                changes(&series.instance(start), &replies.instance(start), &mut notes)
            {
                set_in_override(&mut event, id, &participant, status);
            }
        }
    }
    Merged { event: Some(event), notes }
}

/// The IDs of the participants whose status the reply changes, with the new status.
fn changes(invitation: &Object, reply: &Object, notes: &mut Vec<Note>) -> Vec<(String, Value)> {
    if sequence(reply) < sequence(invitation) {
        notes.push(Note::Outdated { found: sequence(reply), stored: sequence(invitation) });
        return Vec::new();
    }
    let mut changes = Vec::new();
    for (_, address, attendee) in participants(reply) {
        let Some(status) = attendee.get(STATUS) else { continue };
        match participants(invitation).find(|(_, invited, _)| invited.eq_ignore_ascii_case(address))
        {
            Some((_, _, invited)) if invited.get(STATUS) == Some(status) => {}
            Some((id, ..)) => changes.push((id.clone(), status.clone())),
            None => notes.push(Note::NotInvited(address.to_owned())),
        }
    }
    changes
}

fn participants(event: &Object) -> impl Iterator<Item = (&String, &str, &Value)> {
    let all = event.get("participants").and_then(Value::as_object).into_iter().flatten();
    all.filter_map(|(id, participant)| {
        let address =
            participant["sendTo"]["imip"].as_str().or_else(|| participant["email"].as_str())?;
        let scheme = address.get(..7).filter(|scheme| scheme.eq_ignore_ascii_case("mailto:"));
        Some((id, &address[scheme.map_or(0, str::len)..], participant))
    })
}

/// A patch may replace the participant or all participants, and its keys must not overlap.
fn set_in_override(event: &mut Object, id: &str, participant: &str, status: Value) {
    let mut patch =
        event.get(OVERRIDES).and_then(|all| all.get(id)).cloned().unwrap_or_else(|| json!({}));
    let path = format!("participants/{}", participant.replace('~', "~0").replace('/', "~1"));
    if patch["participants"][participant].is_object() {
        patch["participants"][participant][STATUS] = status;
    } else if patch[&path].is_object() {
        patch[&path][STATUS] = status;
    } else if patch.is_object() {
        patch[format!("{path}/{STATUS}")] = status;
    }
    set_entry(event, OVERRIDES, id, Some(patch));
}
