//! Requests that read and edit events, and their responses.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{Condition, Object};
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_events::participant::Response;
use fasti_events::room_label;
use fasti_policy::readable;
use schemars::JsonSchema;
use serde::ser::Error as _;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::value::RawValue;

use crate::AsOf;

requests! {
    /// Create or replace an event; only differences are written.
    Put {
        /// The event's UID. If `event` has a `uid`, it must match.
        uid: String,
        /// The whole event.
        event: Object,
        /// The precondition.
        condition: Condition,
    } for Office;
    /// Change an event with a JSON Merge Patch (RFC 7396).
    Patch {
        /// The event's UID.
        uid: String,
        /// The fields to set. Null removes a field.
        patch: Object,
        /// The precondition.
        condition: Condition,
    } for Office;
    /// Restore an earlier version of an event or of some fields; only differences are written.
    Restore {
        /// The event's UID.
        uid: String,
        /// The point in history to restore. Times refer to the authors' clocks.
        as_of: AsOf,
        /// The subtrees to restore, as JSON Pointers without the leading slash. Empty for the whole event.
        fields: Vec<String>,
        /// The precondition.
        condition: Condition,
    } for Office;
    /// Set an event's status to cancelled.
    Cancel {
        /// The event's UID.
        uid: String,
        /// The precondition.
        condition: Condition,
    } for Office;
    /// Cancel an event and remove it from its calendar.
    Discard {
        /// The event's UID.
        uid: String,
        /// The precondition.
        condition: Condition,
    } for Office;
    /// Record an attendee's response to a meeting or to one occurrence.
    Respond {
        /// The meeting.
        uid: String,
        /// The attendee's address. A user may give only their own, which is the default.
        attendee: Option<String>,
        /// The occurrence. The default is the whole series.
        recurrence_id: Option<jiff::civil::DateTime>,
        /// The response.
        response: Response,
        /// The precondition. With the effective version's ETag, the response is for that version's time.
        condition: Condition,
    } for Office;
    /// Change an occurrence and all that follow it, by splitting the series in two.
    Split {
        /// The series.
        uid: String,
        /// The first occurrence of the new series.
        recurrence_id: jiff::civil::DateTime,
        /// The UID of the new series.
        new_uid: String,
        /// A JSON Merge Patch for the new series.
        patch: Object,
        /// The precondition on the series.
        condition: Condition,
        /// Whether to return the result without writing it.
        dry_run: bool,
    } for Office;
    /// Change or delete an event or some of its occurrences, together with its room.
    EditEvent {
        /// The event, or the part of a split series that has the occurrence.
        uid: String,
        /// The chosen occurrence. `None` changes this one event as a whole, whatever the scope.
        recurrence_id: Option<jiff::civil::DateTime>,
        /// The occurrences that change with it.
        scope: EditScope,
        /// A JSON Merge Patch of the chosen occurrence. `None` deletes.
        patch: Option<Object>,
        /// The name or ID of a resource to book.
        book: Option<String>,
        /// The name or ID of a resource to release.
        release: Option<String>,
        /// The UID of the event that the occurrences become, if they must leave their series.
        new_uid: String,
        /// The precondition on the event.
        condition: Condition,
        /// A precondition on the series' other parts, by UID. If given, it must have each part in the scope.
        parts: Option<BTreeMap<String, SeenPart>>,
    } for Office;
    /// Bring back a canceled event, and the parts of its series that the same request canceled, with their rooms.
    Undelete {
        /// The event, or any of those parts.
        uid: String,
        /// The precondition on the event.
        condition: Condition,
    } for Office;
    /// Take back a recent `EditEvent` or `Undelete` of the same user.
    UndoEdit {
        /// The value of `undo` in its response.
        id: String,
    } for Office;
    /// Set a calendar's name, color and other properties.
    EditCalendar {
        /// Its id.
        calendar: String,
        /// A JSON Merge Patch of a Group (RFC 8984, 5.3). `None` deletes the calendar.
        patch: Option<Object>,
    } for Office;
    /// One event.
    Event {
        /// The event's UID.
        uid: String,
    } for Anyone, query = true;
    /// A page of events, by uid.
    Events(EventsQuery) for Anyone, query = true;
    /// The occurrences of all events in a range.
    Agenda(AgendaQuery) for Anyone, query = true;
    /// Choose who sees the details of private events at this office.
    SetPrivateVisibility {
        /// The new setting.
        visibility: PrivateVisibility,
    } for Anyone;
}

/// A part of a split series, as a request's author saw it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeenPart {
    /// Its ETag, without quotes.
    pub etag: String,
    /// The IDs of its booked resources. The request replaces no other.
    #[serde(default)]
    pub resources: BTreeSet<ResourceId>,
}

/// The occurrences that an edit covers, in all parts of a split series.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum EditScope {
    /// Only the chosen one.
    #[default]
    One,
    /// The chosen one and all later ones.
    Following,
    /// All.
    All,
}

/// Where an edit has left the chosen occurrence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EditedEvent {
    /// The UID of the event that has it.
    pub uid: String,
    /// Its recurrence ID. Null if that event does not recur.
    pub recurrence_id: Option<String>,
    /// Whether the change awaits approval.
    pub pending: bool,
    /// The ID with which the edit can be undone. Null for a policy's meeting, and after an undo.
    pub undo: Option<String>,
}

impl EditEvent {
    /// Whether it may write more than one event, or an event and a booking.
    pub(crate) fn has_several_writes(&self) -> bool {
        let covers_parts = self.recurrence_id.is_some() && self.scope != EditScope::One;
        covers_parts || self.book.is_some() || self.release.is_some()
    }
}

/// Which events to list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventsQuery {
    /// The last UID of the previous page.
    pub after: Option<String>,
    /// Only events that end after this local date-time (`2024-04-01T00:00:00`), or start at it. For a series, the range
    /// applies to its first occurrence.
    pub from: Option<String>,
    /// Only events that start before this local date-time.
    pub to: Option<String>,
    /// The maximum number of results.
    pub limit: usize,
    /// The version of policies.
    pub version: Version,
}

/// Which occurrences to list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgendaQuery {
    /// Only occurrences that end after this local date-time (`2024-04-01T00:00:00`) in `zone`, or start at it.
    pub from: String,
    /// Only occurrences that start before this one.
    pub to: String,
    /// The reader's time zone, such as `America/Denver`: of the range, and of events without one.
    pub zone: String,
    /// The maximum number of results.
    pub limit: usize,
    /// The version of policies.
    pub version: Version,
}

/// The current state of an event at this node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "EventView")]
pub struct EventView<E = Object> {
    /// The event's UID.
    pub uid: String,
    /// The entity tag, without quotes. It is equal on all nodes that show the same event.
    pub etag: String,
    /// The office that created the event. Absent until a new node has verified the event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "OfficeId")]
    pub office: Option<OfficeId>,
    /// The approval state. Absent unless the event was proposed or decided on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ApprovalStatus")]
    pub approval: Option<ApprovalStatus>,
    /// Only with `Prefer: omit-labels`: the labels that calendars show before the title. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Labels")]
    pub labels: Option<Labels>,
    /// The event in JSCalendar format.
    #[schemars(with = "EventText")]
    pub event: E,
}

/// The facts that calendars show as labels before an event's title.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Labels {
    /// The label of a policy, which its meetings and deadlines have too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ReviewLabel")]
    pub review: Option<ReviewLabel>,
    /// Present if the event lacks its room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "RoomLabel")]
    pub room: Option<RoomLabel>,
}

/// Why a policy's title has a label.
// Rows store a variant by its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ReviewLabel {
    /// It is a first proposal.
    Proposed,
    /// Approvers made conflicting decisions.
    Disputed,
}

impl ReviewLabel {
    /// The prefix of the title in calendar apps.
    pub fn prefix(self) -> &'static str {
        match self {
            Self::Proposed => readable::PROPOSED,
            Self::Disputed => readable::DISPUTED,
        }
    }
}

/// The days on which an event lacks its room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RoomLabel {
    /// True if another booking has the room, and false if it is not booked.
    pub taken: bool,
    /// The first three days. Empty if all occurrences lack the room.
    pub days: Vec<String>,
    /// Whether there are further days.
    pub more: bool,
}

impl RoomLabel {
    /// Decodes the label that is stored with an event.
    pub fn of_stored(label: &str) -> Self {
        let room_label::Decoded { is_taken, days, has_more } = room_label::decode(label);
        Self {
            taken: is_taken,
            days: days.iter().map(ToString::to_string).collect(),
            more: has_more,
        }
    }
}

impl EventView<EventText> {
    /// Parses the event's JSON.
    pub fn read(self) -> EventView {
        let Self { uid, etag, office, approval, labels, event } = self;
        EventView { uid, etag, office, approval, labels, event: event.object() }
    }
}

/// An event as stored JSON text. It takes about a tenth of the memory of an [`Object`], which matters in long lists.
#[derive(Clone, Debug, PartialEq)]
pub struct EventText(pub String);

impl EventText {
    /// Parses the JSON.
    pub fn object(&self) -> Object {
        serde_json::from_str(&self.0).unwrap_or_default()
    }

    /// The JSON.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<Object> for EventText {
    fn from(event: Object) -> Self {
        Self(serde_json::Value::Object(event).to_string())
    }
}

impl Serialize for EventText {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        serde_json::from_str::<&RawValue>(&self.0).map_err(S::Error::custom)?.serialize(to)
    }
}

/// The events in a time range, and their occurrences.
#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "Agenda")]
pub struct AgendaView {
    /// Each event once, sorted by UID.
    pub events: Vec<EventView<EventText>>,
    /// Sorted by start.
    pub occurrences: Vec<OccurrenceView>,
    /// Whether occurrences may have been omitted. If so, each event gets a fair share.
    pub more: bool,
}

/// One occurrence of an event.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "Occurrence")]
pub struct OccurrenceView {
    /// The event's UID.
    pub uid: String,
    /// The occurrence's original local start. Null if the event does not recur.
    pub recurrence_id: Option<String>,
    /// The local start in the requested time zone. All-day events are not converted.
    pub start: String,
    /// The local end.
    pub end: String,
    /// The start in UTC.
    #[schemars(extend("format" = "date-time"))]
    pub starts_at: String,
    /// The end in UTC.
    #[schemars(extend("format" = "date-time"))]
    pub ends_at: String,
    /// Whether this release lacks the event's time zone. The times are then the event's local ones, as if it were floating, and
    /// are probably wrong. Absent if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unknown_zone: bool,
    /// The event with this occurrence's overrides applied. Absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "EventText")]
    pub event: Option<EventText>,
}

/// A version of a policy. Other events are the same in both.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "EventVersion")]
pub enum Version {
    /// The working copy, which includes unapproved edits.
    Working,
    /// The version that this office's calendars show.
    #[default]
    Effective,
}

/// Who sees the details of a user's private events at their own office. The node's token can always ask for them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PrivateVisibility {
    /// All users and subscriptions. Nodes that were upgraded from release 0.1 begin with this.
    #[default]
    Office,
    /// The user, and the users whom the event invites. New nodes begin with this.
    User,
}

/// A summary of an event's approval.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApprovalStatus {
    /// The approval state.
    pub state: PolicyState,
    /// Whether a change awaits approval.
    pub changed: bool,
    /// Whether approvers made conflicting concurrent decisions.
    pub disputed: bool,
}

/// Whether a policy is adopted, and how. A proposal or a rejection of a change to an adopted policy leaves it as it is.
// Rows store a variant by its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum PolicyState {
    /// Not adopted, and never proposed.
    Draft,
    /// Waiting for approval.
    Proposed,
    /// Signed by an approver.
    Approved,
    /// A successor has started. The standing says at which offices it applies.
    Superseded,
    /// The policy was revoked, or its first proposal was retracted.
    Withdrawn,
    /// An approver rejected the first proposal.
    Rejected,
    /// Adopted by its publication, without approval.
    Published,
}
