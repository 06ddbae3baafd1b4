//! An event's history, its authors, and undo.

use fasti_base::ids::{EntryHash, OfficeId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

requests! {
    /// Who edited an event, and when.
    History {
        /// The event's UID.
        uid: String,
        /// The maximum number of edits. The latest ones are returned.
        limit: usize,
    } for Anyone, query = true;
    /// Undo a local user's changes with new edits; for that user and operators.
    Undo {
        /// The user's name. Empty for changes made with the node's token or by the office's systems.
        person: String,
        /// The start of the period, by this office's clock (Unix milliseconds).
        since: i64,
        /// The inclusive end of the period.
        until: i64,
        /// The last UID of the previous page. Only events with a greater UID are affected.
        after: String,
        /// Whether to return the result without writing it.
        preview: bool,
    } for Office;
    /// Like `Undo`, and describe the effect on each policy.
    UndoWithEffects {
        /// The changes to undo.
        undo: Undo,
    } for Office;
    /// The other offices at which a user edited or decided in a period. Only they can undo that.
    OtherEditingOffices {
        /// The author's name, as for `Undo`.
        person: String,
        /// The start of the period (Unix milliseconds).
        since: i64,
        /// The inclusive end of the period.
        until: i64,
    } for Anyone, query = true;
}

/// The point in history that a report covers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AsOf {
    /// Every entry that the node holds.
    Now,
    /// Entries written up to this time, by their authors' clocks (Unix milliseconds).
    Time(i64),
    /// These entries and their ancestors.
    Entries(Vec<EntryHash>),
}

/// An item of the change feed: a newly stored entry, or an entry's later effect on events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Appended {
    /// The sequence number, which starts at 1 and is local to this node.
    pub number: u64,
    /// The entry's hash.
    pub hash: EntryHash,
    /// Its author.
    pub author: OfficeId,
    /// When, by the author's clock (milliseconds since 1970).
    pub time: i64,
    /// The user who requested the entry at its office. Empty if there was none.
    pub person: String,
    /// The UIDs of the events whose content or status changed.
    pub uids: Vec<String>,
}

/// The author of a log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Signature")]
pub struct SignatureView {
    /// The office's public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The user, if the office recorded one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub person: Option<String>,
    /// The time by the office's clock (Unix milliseconds).
    pub time: i64,
    /// The entry's hash.
    pub entry: EntryHash,
    /// Reports only: the earliest possible time, judging by other offices' ancestor entries (Unix milliseconds).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "i64")]
    pub not_before: Option<i64>,
    /// Reports only: true if other offices' entries contradict `time`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub impossible: bool,
}

/// A log entry and the fields that it wrote.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Edit")]
pub struct WrittenView {
    /// Who wrote it, when, and in which entry.
    #[serde(flatten)]
    pub by: SignatureView,
    /// The fields that it set, as JSON Pointers without the leading slash. Removed fields are not listed.
    pub fields: Vec<String>,
    /// The policy decision, if the entry is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Decision")]
    pub decision: Option<Decision>,
}

/// A decision about a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Decision {
    /// Approval was requested.
    Proposed,
    /// The version at that time was approved.
    Approved,
    /// The proposal or approval was withdrawn.
    Withdrawn,
    /// Another policy superseded it.
    Replaced,
    /// The proposal or pending change was rejected.
    Rejected,
}

/// The result of an undo for one event, with its effect on a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Undone")]
pub struct UndoOutcome {
    /// The changes to the event.
    #[serde(flatten)]
    pub event: UndoneView,
    /// The effect on the policy's proposals and approvals, in words.
    #[serde(default)]
    pub effect: Option<String>,
}

/// The result of an undo for one event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Undone")]
pub struct UndoneView {
    /// The event's UID.
    pub uid: String,
    /// The title before the undo.
    pub title: String,
    /// The reverted fields, as JSON Pointers without the leading slash.
    pub fields: Vec<String>,
    /// Whether the user created the event, in which case it is canceled.
    pub made: bool,
    /// Whether the user's proposal or approval is withdrawn.
    pub withdrawn: bool,
    /// Fields that are kept because other users edited them later.
    pub kept: Vec<KeptFieldView>,
    /// The error, if the undo failed for this event.
    pub problem: Option<String>,
}

/// A field and its last author.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "KeptField")]
pub struct KeptFieldView {
    /// A JSON Pointer without the leading slash.
    pub field: String,
    /// Who wrote it, and when.
    #[serde(flatten)]
    pub by: SignatureView,
}
