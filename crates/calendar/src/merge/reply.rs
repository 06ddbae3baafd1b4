//! Applies an attendee's reply, which changes only that attendee's participation status (RFC 5546, section 3.2.3).
//!
//! A reply concerns the whole event, single occurrences, or both. A status for one occurrence is stored in its override.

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
    let mut event = stored.clone();
    let mut notes = Vec::new();
    let is_whole =
        reply.get("recurrenceId").is_none_or(|id| stored.get("recurrenceId") == Some(id));
    if is_whole {
        for (participant, status) in changes(stored, reply, &mut notes) {
            event["participants"][&participant][STATUS] = status;
        }
    }
    if !is_whole || reply.contains_key(OVERRIDES) {
        apply_to_occurrences(stored, reply, &mut event, &mut notes);
    }
    Merged { event: Some(event), notes }
}

/// Applies the parts of a reply that concern single occurrences, as overrides of `event`.
fn apply_to_occurrences(
    stored: &Object,
    reply: &Object,
    event: &mut Object,
    notes: &mut Vec<Note>,
) {
    let Some(replies) = as_overrides(stored, reply) else { return };
    let Ok(replies) = Series::new(Arc::new(replies)) else { return };
    let Ok(series) = Series::new(Arc::new(event.clone())) else { return };

    let overrides = replies.event().get(OVERRIDES).and_then(Value::as_object);
    for id in overrides.into_iter().flat_map(Object::keys) {
        match local_date_time(id) {
            Some(start) if has_occurrence(&series, id) => {
                let invitation = series.instance(start);
                for (participant, status) in changes(&invitation, &replies.instance(start), notes) {
                    set_in_override(event, id, &participant, status);
                }
            }
            _ => notes.push(Note::Unknown("REPLY".into())),
        }
    }
}

/// The IDs of the participants whose status the reply changes, with the new status.
fn changes(invitation: &Object, reply: &Object, notes: &mut Vec<Note>) -> Vec<(String, Value)> {
    if sequence(reply) < sequence(invitation) {
        notes.push(Note::Outdated { found: sequence(reply), stored: sequence(invitation) });
        return Vec::new();
    }
    let mut changes = Vec::new();
    for attendee in participants(reply) {
        let Some(status) = attendee.status else { continue };
        let invited = participants(invitation)
            .find(|invited| invited.address.eq_ignore_ascii_case(attendee.address));
        match invited {
            Some(invited) if invited.status == Some(status) => {}
            Some(invited) => changes.push((invited.id.to_owned(), status.clone())),
            None => notes.push(Note::NotInvited(attendee.address.to_owned())),
        }
    }
    changes
}

struct Participant<'a> {
    id: &'a str,
    /// Without `mailto:`.
    address: &'a str,
    status: Option<&'a Value>,
}

/// The participants that have an address.
fn participants(event: &Object) -> impl Iterator<Item = Participant<'_>> {
    let all = event.get("participants").and_then(Value::as_object).into_iter().flatten();
    all.filter_map(|(id, participant)| {
        let uri =
            participant["sendTo"]["imip"].as_str().or_else(|| participant["email"].as_str())?;
        let address = match uri.split_at_checked("mailto:".len()) {
            Some((scheme, address)) if scheme.eq_ignore_ascii_case("mailto:") => address,
            _ => uri,
        };
        Some(Participant { id, address, status: participant.get(STATUS) })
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
