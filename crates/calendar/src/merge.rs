//! Merges an imported event into the stored one, and applies scheduling messages (RFC 5546).
//!
//! An import records a hash of each part of the file's event. Each JSON member is a part, as are each override, each
//! participant, and the time fields as a whole. The next import compares three versions: a part that changed on one
//! side takes that side's value, and a part that changed on both takes the later one.
//!
//! The recorded hashes form the baseline. "Ours" is the stored event, and "theirs" is the file's.

mod baseline;
mod occurrences;
mod parts;
mod reply;
mod update;

use std::sync::Arc;

use jiff::Timestamp;
use serde_json::{Value, json};

use self::baseline::Baseline;
use self::parts::{OVERRIDES, Parts, SCHEDULE};
use self::update::update;
use crate::ical;
use crate::object::{Kind, Object};

/// A UID that is shorter and has no domain is probably a row number.
const UNIQUE_UID_BYTES_MIN: usize = 16;

const PRIVACY: &str = "privacy";

/// An event from a file.
#[derive(Clone, Debug, PartialEq)]
pub struct Incoming {
    /// The event, or some of its occurrences. A `privacy` of null states that it is not private.
    pub event: Arc<Object>,
    /// The METHOD of the enclosing calendar, in uppercase. `None` is treated as PUBLISH.
    pub method: Option<String>,
    /// When the file's author last changed the event.
    pub modified: Option<Timestamp>,
}

impl Incoming {
    /// The event, which is copied first if it is shared.
    pub fn event_mut(&mut self) -> &mut Object {
        Arc::make_mut(&mut self.event)
    }
}

/// The result of [`merge`].
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Merged {
    /// The event to store, or `None` if nothing changes.
    pub event: Option<Object>,
    /// The file's changes that were not applied, and the later edits that were replaced.
    pub notes: Vec<Note>,
}

/// A merge decision to report to the user.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Note {
    /// The file has an earlier version of the event or occurrence, which was skipped.
    #[error("skipped: the file has SEQUENCE {found}, and the calendar already has {stored}")]
    Outdated {
        /// The file's sequence.
        found: u64,
        /// The stored sequence.
        stored: u64,
    },
    /// The named parts keep their stored edits, and therefore differ from the file.
    #[error("kept later edits of {}", list(.0))]
    Kept(Vec<String>),
    /// A later change in the file replaced the stored edits of the named parts.
    #[error("the file is newer and replaces edits of {}", list(.0))]
    Replaced(Vec<String>),
    /// A message with this METHOD refers to an event or occurrence that does not exist.
    #[error(
        "skipped: this {0} message is about an event or occurrence that is not in the calendar"
    )]
    Unknown(String),
    /// A reply comes from an address that is not among the attendees.
    #[error("skipped the reply from {0}, who is not an attendee")]
    NotInvited(String),
    /// Messages with this METHOD are not imported.
    #[error("skipped: {0} messages are not imported")]
    Unsupported(String),
}

/// Merges an event from a file into `stored`, the existing event with the same UID, if any.
///
/// With `overwrite`, the file wins over later edits and higher sequences, but an outdated REPLY is still skipped. A
/// file without `privacy` never changes the stored event's privacy.
pub fn merge(stored: Option<&Object>, incoming: &Incoming, overwrite: bool) -> Merged {
    let method = incoming.method.as_deref().unwrap_or("PUBLISH");
    let mut merged = match (stored, method) {
        (None, "PUBLISH" | "REQUEST" | "ADD") => create(&incoming.event),
        (None, "CANCEL" | "REPLY") => Note::Unknown(method.into()).into(),
        (Some(stored), "REPLY") => reply::apply(stored, &incoming.event),
        (Some(stored), "ADD") => {
            // An ADD message names its new occurrence by its start (RFC 5546, section 3.2.4).
            let mut added = incoming.clone();
            added.event_mut().insert("recurrenceId".into(), json!(incoming.event.get("start")));
            occurrences::apply(stored, &added, overwrite)
        }
        (Some(stored), "PUBLISH" | "REQUEST" | "CANCEL") => {
            let ids = (stored.get("recurrenceId"), incoming.event.get("recurrenceId"));
            match ids {
                // The file has single occurrences, and the stored event is their series or another occurrence.
                (own, Some(id)) if own != Some(id) => {
                    occurrences::apply(stored, incoming, overwrite)
                }
                _ if method == "CANCEL" => cancel(stored, &incoming.event, overwrite),
                (Some(_), None) => add_series(stored, &incoming.event),
                _ => update(stored, incoming, overwrite),
            }
        }
        _ => Note::Unsupported(method.into()).into(),
    };

    // A null `privacy` is only an instruction to the merge, and is not stored.
    if let Some(event) = &mut merged.event
        && event.get(PRIVACY).is_some_and(Value::is_null)
    {
        event.shift_remove(PRIVACY);
    }
    merged.event = merged.event.filter(|event| Some(event) != stored);
    merged
}

/// Whether an imported event appears to be a different event that only shares the stored event's UID.
///
/// `is_other_calendar` is true if the import's target is not the stored event's calendar.
pub fn is_unrelated(stored: &Object, incoming: &Incoming, is_other_calendar: bool) -> bool {
    let event = &incoming.event;
    let differs = |name: &str| stored.get(name) != event.get(name);
    if is_addressed_to(stored, incoming) || is_export_of(stored, incoming) {
        return false;
    }

    // A value that the last import also had is not new: it differs only because it was edited here.
    let is_new = |part: &str| !Baseline::of(stored).has(part, Parts::of(event).get(part));
    let has_new_title = differs("title") && is_new("title");
    let has_new_start = differs("start") && is_new(SCHEDULE);
    let uid = event.get("uid").and_then(Value::as_str).unwrap_or_default();
    match (is_unique(uid), is_other_calendar) {
        // Two feeds that number their rows both have an event "1".
        (false, true) => has_new_title || has_new_start,
        (true, false) => false,
        // The signs are mixed, so it takes a new title and a new start without a new sequence.
        _ => has_new_title && has_new_start && sequence(event) == sequence(stored),
    }
}

/// Whether an imported item refers to the stored event, regardless of its calendar. That is so if both have the same
/// `replyTo`, either is a single occurrence, the item's METHOD is one other than PUBLISH or REQUEST, or the stored
/// event is a policy.
pub fn is_addressed_to(stored: &Object, incoming: &Incoming) -> bool {
    let event = &*incoming.event;
    let is_same_meeting =
        stored.contains_key("replyTo") && stored.get("replyTo") == event.get("replyTo");
    let is_series_part = [stored, event].iter().any(|side| side.contains_key("recurrenceId"));
    let is_message =
        incoming.method.as_deref().is_some_and(|method| !matches!(method, "PUBLISH" | "REQUEST"));
    is_same_meeting || is_series_part || is_message || is_policy(stored)
}

/// Whether a file's `locations` or `description` is the stored one, or that of the last import.
#[doc(hidden)]
pub fn repeats(stored: &Object, file: &Object, member: &str) -> bool {
    let baseline = Baseline::of(stored);
    let value = file.get(member);
    let is_last_imported = baseline.is_known() && baseline.has(member, value);
    stored.get(member) == value || is_last_imported
}

/// Whether a UID looks globally unique: it has at least 16 bytes, or a domain after an `@`. Other UIDs are probably row
/// numbers.
pub fn is_unique(uid: &str) -> bool {
    uid.len() >= UNIQUE_UID_BYTES_MIN
        || uid.split_once('@').is_some_and(|(_, host)| host.contains('.'))
}

impl From<Note> for Merged {
    fn from(note: Note) -> Self {
        Self { event: None, notes: vec![note] }
    }
}

fn list(parts: &[String]) -> String {
    const LISTED_MAX: usize = 8;
    let more = parts.len().saturating_sub(LISTED_MAX);
    let listed = parts[..parts.len() - more].join(", ");
    if more > 0 { format!("{listed} and {more} more") } else { listed }
}

fn sequence(event: &Object) -> u64 {
    event.get("sequence").and_then(Value::as_u64).unwrap_or(0)
}

fn is_policy(event: &Object) -> bool {
    event.contains_key("fasti:policy")
}

/// Whether the file was exported from the stored version, so that every difference is its author's edit.
pub fn is_export_of(stored: &Object, incoming: &Incoming) -> bool {
    let updated = stored.get("updated").and_then(Value::as_str).and_then(|text| text.parse().ok());
    updated.is_some() && updated == incoming.modified
}

/// Whether the file's version is at least as recent as the stored one.
fn is_later(stored: &Object, incoming: &Incoming) -> bool {
    incoming.modified.is_some() && incoming.modified >= ical::modified(stored)
}

/// The file's event, with a baseline for the next import.
fn create(event: &Object) -> Merged {
    let mut baseline = Baseline::default();
    let parts = Parts::of(event);
    parts.iter().for_each(|(name, value)| baseline.record(name, Some(value)));

    let mut event = event.clone();
    baseline.store(&mut event);
    Merged { event: Some(event), notes: Vec::new() }
}

/// The series arrives after some of its occurrences, which stay if they are later versions.
fn add_series(occurrence: &Object, series: &Object) -> Merged {
    let mut event = create(series).event.unwrap_or_default();
    for (name, value) in
        occurrence.iter().filter(|(name, _)| name.starts_with("fasti:") || *name == PRIVACY)
    {
        event.entry(name).or_insert_with(|| value.clone());
    }
    let update = Incoming { event: Arc::new(occurrence.clone()), method: None, modified: None };
    Merged {
        event: occurrences::apply(&event, &update, false).event.or(Some(event)),
        notes: Vec::new(),
    }
}

/// Cancels a whole event (RFC 5546, section 3.2.5). Its overrides lose their own status, so that they follow.
fn cancel(stored: &Object, message: &Object, overwrite: bool) -> Merged {
    if sequence(message) < sequence(stored) && !overwrite {
        return Note::Outdated { found: sequence(message), stored: sequence(stored) }.into();
    }
    let mut event = stored.clone();
    let status = if Kind::of(stored) == Kind::Task { "progress" } else { "status" };
    event.insert(status.into(), json!("cancelled"));
    if sequence(message) > sequence(stored) {
        event.insert("sequence".into(), json!(sequence(message)));
    }
    let overrides = event.get_mut(OVERRIDES).and_then(Value::as_object_mut);
    for patch in overrides.into_iter().flat_map(Object::values_mut).filter_map(Value::as_object_mut)
    {
        patch.shift_remove(status);
    }
    Merged { event: Some(event), notes: Vec::new() }
}
