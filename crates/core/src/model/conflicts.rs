//! What needs a person, and what can be done about it.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::ids::{EntryHash, OfficeId};

/// What needs a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConflictKind {
    /// A field was edited two ways.
    Field,
    /// An event was moved, and made longer or shorter by somebody who did not know that.
    Time,
    /// An event was cancelled, and edited by somebody who did not know that.
    Cancelled,
    /// An occurrence was changed that the event has no more, as somebody moved its series who did not know that.
    Occurrence,
    /// A booking is displaced.
    Booking,
    /// An event was moved by somebody who can't move what is booked for it.
    Moved,
    /// A policy was edited since it was approved.
    Approval,
    /// Approvers who did not know of each other decided differently about a policy.
    Dispute,
    /// An office signed two histories.
    Fork,
}

/// Which conflicts to list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConflictsQuery {
    /// Only those that whoever asks may decide, or only those that are for others.
    pub to_decide: Option<bool>,
    /// Only those whose id sorts after this one: the greatest of those that were answered before.
    pub after: String,
}

/// Something that stays on the list, at all offices, until somebody decides it at one of them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ConflictView {
    /// Names it on every node, for as long as it is open.
    pub id: String,
    /// What kind of thing it is.
    pub kind: ConflictKind,
    /// What is the matter, in a sentence.
    pub problem: String,
    /// The event; empty for a fork.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub uid: String,
    /// The event's title, for people; of a fork the office's name.
    pub title: String,
    /// The field, if it is about one, as a JSON Pointer without the leading slash (`locations/1/name`).
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub path: String,
    /// The name of the room, person or vehicle, if it is about a booking.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub resource: String,
    /// What was said. The first is what shows, or holds, everywhere until someone decides.
    pub values: Vec<ConflictValue>,
    /// What can be decided.
    pub choices: Vec<ChoiceView>,
}

/// One side of a conflict.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ConflictValue {
    /// What was written: the field's value; of several fields, an object with the value of each. Null where there
    /// would be none.
    pub value: Value,
    /// What it is, in a few words.
    pub what: String,
    /// Who wrote it.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// Who of its people, if the office says so.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub person: Option<String>,
    /// When, by the author's clock (milliseconds since 1970).
    pub time: i64,
    /// In which entry.
    pub entry: EntryHash,
}

/// A way to decide.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ChoiceView {
    /// What to answer; see [`crate::Command::Resolve`].
    pub keep: Value,
    /// What that does, in a sentence.
    pub does: String,
    /// Whether the person who asks may decide so; true if no person does.
    pub may: bool,
}

/// A conflict's name: equal on every node.
pub(crate) fn conflict_id(subject: &str, what: &str) -> String {
    let hash = Sha256::new().chain_update(subject).chain_update([0]).chain_update(what).finalize();
    hex::encode(&hash[..6])
}
