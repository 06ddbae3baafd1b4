//! Merges an imported event into the stored one, and applies scheduling messages (RFC 5546).
//!
//! An import records a hash of each part that the file had. The next import compares three versions: a part
//! that changed on one side takes that side's value, and a part that changed on both takes the later one.
//!
//! A *part* is a member of the event, a single override or participant, or the whole schedule. The recorded hashes are
//! the *baseline*. "Ours" is the stored event, and "theirs" is the file's.

mod baseline;
mod occurrences;
mod parts;
mod reply;

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde_json::{Value, json};

use self::baseline::Baseline;
use self::parts::{OVERRIDES, Parts, SCHEDULE};
use crate::ical::{self, KEPT};
use crate::object::{Kind, Object};
use crate::occurrences::lost::lost;
use crate::three_way::{self, Outcome};

/// A UID that is shorter and has no domain is probably a row number.
const UNIQUE_UID_BYTES_MIN: usize = 16;

const PRIVACY: &str = "privacy";

/// An event from a file.
#[derive(Clone, Debug, PartialEq)]
pub struct Incoming {
    /// The event, or some of its occurrences. A `privacy` of null states that it is not private.
    pub event: Object,
    /// The METHOD of the enclosing calendar, in uppercase. `None` is treated as PUBLISH.
    pub method: Option<String>,
    /// When the file's author last changed the event.
    pub modified: Option<Timestamp>,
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
            let mut added = incoming.clone();
            added.event.insert("recurrenceId".into(), json!(incoming.event.get("start")));
            occurrences::apply(stored, &added, overwrite)
        }
        (Some(stored), "PUBLISH" | "REQUEST" | "CANCEL") => {
            let ids = (stored.get("recurrenceId"), incoming.event.get("recurrenceId"));
            match ids {
                (own, Some(id)) if own != Some(id) => {
                    occurrences::apply(stored, incoming, overwrite)
                }
                _ if method == "CANCEL" => cancel(stored, &incoming.event, overwrite),
                (Some(_), None) => complete(stored, &incoming.event),
                _ => update(stored, incoming, overwrite),
            }
        }
        _ => Note::Unsupported(method.into()).into(),
    };
    if let Some(event) = &mut merged.event {
        event.retain(|name, value| name != PRIVACY || !value.is_null());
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
    let baseline = Baseline::of(stored);
    let parts = Parts::of(event);
    let is_new = |part: &str| !baseline.has(part, parts.get(part));
    let has_new_title = differs("title") && is_new("title");
    let has_new_start = differs("start") && is_new(SCHEDULE);
    let uid = event.get("uid").and_then(Value::as_str).unwrap_or_default();
    match (is_unique(uid), is_other_calendar) {
        (false, true) => has_new_title || has_new_start,
        (true, false) => false,
        _ => has_new_title && has_new_start && sequence(event) == sequence(stored),
    }
}

/// Whether an imported item refers to the stored event, regardless of its calendar. That is so if both have the same
/// `replyTo`, either is a single occurrence, the item's METHOD is one other than PUBLISH or REQUEST, or the stored
/// event is a policy.
pub fn is_addressed_to(stored: &Object, incoming: &Incoming) -> bool {
    let event = &incoming.event;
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

fn is_later(stored: &Object, incoming: &Incoming) -> bool {
    incoming.modified.is_some() && incoming.modified >= ical::modified(stored)
}

fn create(event: &Object) -> Merged {
    let mut event = event.clone();
    let mut baseline = Baseline::default();
    let parts = Parts::of(&event);
    parts.names().for_each(|name| baseline.record(name, parts.get(name)));
    baseline.store(&mut event);
    Merged { event: Some(event), notes: Vec::new() }
}

/// The series arrives after some of its occurrences, which stay if they are later versions.
fn complete(occurrence: &Object, series: &Object) -> Merged {
    let mut event = create(series).event.unwrap_or_default();
    for (name, value) in
        occurrence.iter().filter(|(name, _)| name.starts_with("fasti:") || *name == PRIVACY)
    {
        event.entry(name).or_insert_with(|| value.clone());
    }
    let update = Incoming { event: occurrence.clone(), method: None, modified: None };
    Merged {
        event: occurrences::apply(&event, &update, false).event.or(Some(event)),
        notes: Vec::new(),
    }
}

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

/// Merges a whole event, part by part.
fn update(stored: &Object, incoming: &Incoming, overwrite: bool) -> Merged {
    let ours = Parts::of(stored);
    let theirs = Parts::of(&incoming.event);
    let baseline = Baseline::of(stored);
    let was_imported = baseline.is_known();
    let found = sequence(&incoming.event);
    let current = sequence(stored);

    if found < current && !overwrite {
        // Calendar apps raise the sequence too, so a file that repeats its last one is not outdated.
        let repeats_sequence = was_imported && baseline.has("sequence", theirs.get("sequence"));
        if !repeats_sequence {
            return Note::Outdated { found, stored: current }.into();
        }
    }

    let mut update = Update {
        stored,
        file: &incoming.event,
        baseline,
        was_imported,
        file_wins_all: overwrite || is_export_of(stored, incoming),
        file_wins_conflicts: found > current || is_later(stored, incoming),
        taken: BTreeSet::new(),
        kept: Vec::new(),
        replaced: Vec::new(),
    };
    // The schedule comes first, because overrides depend on it.
    let mut names: BTreeSet<&str> = ours.names().chain(theirs.names()).collect();
    names.remove(SCHEDULE);
    for name in std::iter::once(SCHEDULE).chain(names) {
        update.decide(name, ours.get(name), theirs.get(name));
    }

    let event = update.apply();
    let mut notes = Vec::new();
    notes.extend(labels(&update.kept).map(Note::Kept));
    notes.extend(labels(&update.replaced).map(Note::Replaced));
    Merged { event, notes }
}

/// The decisions about one event's parts.
struct Update<'a> {
    stored: &'a Object,
    file: &'a Object,
    baseline: Baseline,
    /// Whether the event had a baseline before this import.
    was_imported: bool,
    file_wins_all: bool,
    file_wins_conflicts: bool,
    /// The parts that take the file's value.
    taken: BTreeSet<&'a str>,
    /// The parts that keep a stored value which differs from the file's.
    kept: Vec<&'a str>,
    /// The parts whose stored edits are lost.
    replaced: Vec<&'a str>,
}

impl<'a> Update<'a> {
    fn decide(&mut self, name: &'a str, our: Option<&Value>, their: Option<&Value>) {
        let outcome = three_way::merge(our, their, |value| self.baseline.has(name, value));
        if outcome == Outcome::Same {
            self.baseline.record(name, their);
            return;
        }
        if their.is_none() && self.survives_omission(name) {
            return;
        }

        let is_override = Parts::occurrence(name).is_some();
        let is_moved_here =
            self.kept.contains(&SCHEDULE) && self.stored.get("start") != self.file.get("start");
        let last_message = self.baseline.message(name).filter(|message| message.wrote(our));
        let take = match last_message {
            _ if self.file_wins_all => true,
            _ if is_override && is_moved_here => false,
            // A scheduling message wrote this override, so the sequences decide.
            Some(message) => {
                let own = their.and_then(|patch| patch["sequence"].as_u64());
                let own = own.unwrap_or_else(|| sequence(self.file));
                if own == message.sequence { their.is_some() } else { own > message.sequence }
            }
            None if !self.was_imported => self.file_wins_conflicts,
            None if outcome == Outcome::Conflict && self.file_wins_conflicts => {
                self.replaced.push(name);
                true
            }
            None => outcome == Outcome::Applied,
        };

        if take {
            self.taken.insert(name);
            self.baseline.record(name, their);
        } else {
            self.kept.push(name);
        }
    }

    /// Whether a part that the file lacks stays without a note.
    fn survives_omission(&self, name: &str) -> bool {
        let is_timed = |part: &&str| *part == SCHEDULE || Parts::occurrence(part).is_some();
        match name {
            // Only an explicit null removes the privacy.
            PRIVACY => !self.file.contains_key(PRIVACY),
            // Times that were edited here may still need their zone's definition.
            "timeZones" => self.kept.iter().any(is_timed),
            // Other programs do not know Fasti's own members.
            _ => Parts::is_own(name),
        }
    }

    /// The stored event with the taken parts, or `None` if there are none.
    fn apply(&mut self) -> Option<Object> {
        if self.taken.is_empty() {
            return None;
        }
        let mut merged = self.stored.clone();
        self.taken.iter().for_each(|name| parts::copy(name, self.file, &mut merged));

        // An edit of an occurrence that the new schedule lacks would add a second occurrence.
        let orphans = if self.taken.contains(SCHEDULE) { lost(&merged) } else { Vec::new() };
        let is_orphan = |name: &str| {
            Parts::occurrence(name).is_some_and(|id| orphans.iter().any(|lost| lost == id))
        };
        for name in self.kept.extract_if(.., |name| is_orphan(name)) {
            parts::copy(name, self.file, &mut merged);
            self.replaced.push(name);
        }

        parts::adopt_lines(self.file, &self.kept, &mut merged);
        self.baseline.store(&mut merged);
        Some(merged)
    }
}

/// The parts' names for a note, without preserved lines. `None` if that leaves none.
fn labels(parts: &[&str]) -> Option<Vec<String>> {
    let shown = parts.iter().copied().filter(|name| !name.starts_with(KEPT));
    let mut labels: Vec<String> = shown.map(Parts::label).collect();
    labels.dedup();
    (!labels.is_empty()).then_some(labels)
}
