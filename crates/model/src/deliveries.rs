//! Requests that manage subscriptions and their deliveries, and their responses.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_replication::notice::systems::{Filter, SystemState};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::systems::{self, DeliveryState, NewSubscription, SubscriptionEdit, SubscriptionId};

requests! {
    /// Create a subscription, which delivers matching changes to an external system.
    Subscribe(NewSubscription) for Anyone;
    /// Change a subscription.
    EditSubscription {
        /// Its name or id.
        system: String,
        /// The changes.
        edit: SubscriptionEdit,
    } for Anyone;
    /// Delete a subscription and its pending deliveries.
    Unsubscribe {
        /// The subscription's name or id.
        system: String,
    } for Anyone;
    /// The policies that systems at this node keep publishing in a loop.
    SyncLoops {} for Anyone, query = true;
    /// All subscriptions of this node.
    Subscriptions {} for Anyone, query = true;
    /// A subscription with its secrets, for its connector.
    Target {
        /// Its name or id.
        system: String,
    } for Anyone, query = true;
    /// Store the recipients that an incomplete mail delivery may already have reached.
    SaveMailReceipt {
        /// The mail subscription.
        subscription: systems::SubscriptionId,
        /// The event.
        uid: String,
        /// Opaque to the core.
        receipt: Vec<u8>,
    } for Anyone;
    /// A meeting whose guests may have invitations from before a mail subscription was added or restored.
    EarlierInvitation {
        /// The mail subscription.
        subscription: systems::SubscriptionId,
        /// The event.
        uid: String,
    } for Anyone, query = true;
    /// Store the refresh token that an OAuth provider has issued in place of an earlier one.
    SaveRefreshToken {
        /// The token in the subscription's options.
        configured: systems::Secret,
        /// Its latest successor.
        latest: systems::Secret,
    } for Anyone;
    /// Store the result of a subscription's test.
    SaveTestResult {
        /// The subscription.
        subscription: systems::SubscriptionId,
        /// The target that was tested.
        target: systems::Target,
        /// The error. `None` if the test passed.
        problem: Option<String>,
    } for Anyone;
    /// Apply an edit from an external system.
    ImportEdit(ImportEdit) for Office;
    /// A policy's progress to each office and its systems.
    Reach {
        /// The policy ID, or an event's UID.
        policy: String,
    } for Anyone, query = true;
    /// The names of this node's systems with a dead delivery of an event, or of a policy's meeting or deadlines.
    DeadSystems {
        /// The event.
        uid: String,
    } for Anyone, query = true;
    /// The systems that a policy skips because their offices are outside its audience.
    SkippedSystems {
        /// The policy's event.
        uid: String,
    } for Anyone, query = true;
    /// The systems that should have a policy, and need a replay to get it.
    MissingSystems {
        /// The policy's event.
        uid: String,
    } for Anyone, query = true;
    /// Whether [`CheckReadiness`] can find any system that needs a replay. Reads no policy.
    MayNeedReplay {} for Anyone, query = true;
    /// The present state of policies' systems and rooms.
    CheckReadiness {
        /// The policies' events. Writes wait for the response, so ask for a few dozen at a time.
        uids: Vec<String>,
    } for Anyone, query = true;
    /// Count the events that a replay since a time sends.
    CountReplay {
        /// The subscription's name or ID.
        system: String,
        /// As in [`Replayed::Since`].
        since: i64,
        /// Only events with a greater UID.
        after: String,
    } for Anyone, query = true;
    /// Deliver again.
    Replay(Replay) for Anyone;
    /// Send a system the cancellation of an event that this node does not have, such as one lost in a restore.
    CancelUnknown {
        /// The subscription's name or ID.
        system: String,
        /// The event's UID at the system.
        uid: String,
    } for Anyone;
    /// Deliveries that are not confirmed.
    Deliveries(DeliveriesQuery) for Anyone, query = true;
    /// The deliveries that a subscription would start with. Nothing is stored.
    FirstDeliveries {
        /// The subscription.
        subscription: Box<systems::NewSubscription>,
        /// Only events with a greater UID.
        after: String,
    } for Anyone, query = true;
    /// An event's delivery to a system, as it would be sent now.
    Delivery {
        /// The subscription's name or id.
        system: String,
        /// The event.
        uid: String,
    } for Anyone, query = true;
    /// The deliveries that an office reports as unconfirmed by its systems.
    Unconfirmed {
        /// Its name or key.
        office: String,
    } for Anyone, query = true;
}

/// The facts that replace a mail receipt for the invitations that it does not record.
#[derive(Clone, Debug)]
pub struct EarlierMeeting {
    /// The meeting as the subscription would mail it now.
    pub delivery: systems::Delivery,
    /// The meeting's latest entries.
    pub heads: Vec<EntryHash>,
    /// The meeting after each edit of its times. Empty if it has no history, as after an erasure.
    pub versions: Vec<Object>,
}

/// A subscription and its delivery status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SubscriptionView {
    /// The subscription's ID.
    #[serde(with = "as_text")]
    #[schemars(with = "String")]
    pub id: SubscriptionId,
    /// The subscription's name.
    pub name: String,
    /// The target URL, without credentials.
    pub url: String,
    /// The target's options, including their secrets. They are not serialized.
    #[serde(skip)]
    pub options: systems::Options,
    /// Selects the changes to deliver.
    #[serde(flatten)]
    pub filter: Filter,
    /// The target's health.
    pub state: SystemState,
    /// Whether it is paused because the user who set it up has left. In JSON, `problem` says so.
    #[serde(skip)]
    pub has_user_left: bool,
    /// The last error of a delivery or a test. A success clears it.
    pub problem: Option<String>,
    /// The number of deliveries that are queued or being retried.
    pub pending: u64,
    /// The number of deliveries that have failed for five days. They are still retried.
    pub dead: u64,
    /// The time of the oldest unconfirmed delivery (Unix milliseconds).
    pub unconfirmed_since: Option<i64>,
    /// Whether events from before the subscription are still being queued.
    pub backlog: bool,
    /// The creation time (Unix milliseconds).
    pub created: i64,
    /// The number of confirmed attempts since startup.
    pub confirmed: u64,
    /// The number of failed attempts since startup.
    pub failed: u64,
}

/// The delivery of an event to an external system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeliveryView {
    /// The subscription's ID.
    #[serde(with = "as_text")]
    #[schemars(with = "String")]
    pub subscription: SubscriptionId,
    /// The subscription's name.
    pub system: String,
    /// The event's UID.
    pub uid: String,
    /// A number that increases with every state of the event.
    pub version: u64,
    /// The type of change, such as `policy_start`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The delivery's status.
    pub status: DeliveryStatus,
    /// The finality of the delivered state.
    pub state: DeliveryState,
    /// The number of attempts.
    pub attempts: u32,
    /// The time at which it was queued (Unix milliseconds). Null once it is confirmed.
    pub since: Option<i64>,
    /// The time of the next attempt (Unix milliseconds).
    pub next: Option<i64>,
    /// The time of confirmation (Unix milliseconds).
    pub confirmed_at: Option<i64>,
    /// The version that the system reports as applied.
    pub applied: Option<String>,
    /// Why the last attempt failed.
    pub problem: Option<String>,
}

/// The status of a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DeliveryStatus {
    /// Queued or being retried.
    Pending,
    /// The system confirmed it.
    Confirmed,
    /// Failing for five days, and still retried.
    Dead,
    /// The system holds an older version. It reported that and is being retried, or it was not sent a change, as with a filter.
    Behind,
}

/// Imports an external system's version of an event.
#[derive(Clone, Debug, PartialEq)]
pub struct ImportEdit {
    /// The system's subscription.
    pub subscription: SubscriptionId,
    /// The event.
    pub uid: String,
    /// The system's version. `None` if the system no longer has the event.
    pub event: Option<Object>,
    /// The last version that both sides shared, and its heads. `None` if it is unknown.
    pub before: Option<(Object, Vec<EntryHash>)>,
    /// The calendar that it belongs to, if it is new here.
    pub calendar: Option<String>,
    /// See [`Agreed::receipt`](crate::systems::Agreed::receipt).
    pub receipt: Vec<u8>,
    /// Whose copy this is, which decides the fields that it may write.
    pub owner: CopyOwner,
}

/// The role of a calendar's owner in an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CopyOwner {
    /// The event has no organizer, or the owner is unknown. The copy writes any field.
    #[default]
    Shared,
    /// The organizer, whose copy writes any field and overrules invitees' copies.
    Organizer,
    /// The attendee with this mail address, whose copy writes only their responses.
    Attendee(String),
    /// The room with this mail address. Its copy is like an attendee's, but may lack the real title.
    Room(String),
}

impl CopyOwner {
    /// Not a mail address.
    const FORMER: &str = "(former owner)";

    /// The previous owner of an event that moved to another calendar. Losing this copy cancels nothing.
    pub fn former() -> Self {
        Self::Attendee(Self::FORMER.to_owned())
    }

    /// Whether this is [`Self::former`].
    pub fn is_former(&self) -> bool {
        matches!(self, Self::Attendee(address) if address == Self::FORMER)
    }

    /// The address of an attendee or a room.
    pub fn invitee(&self) -> Option<&str> {
        match self {
            _ if self.is_former() => None,
            Self::Attendee(address) | Self::Room(address) => Some(address),
            Self::Shared | Self::Organizer => None,
        }
    }
}

/// The changes that the first sync with a calendar would make.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SyncPreview {
    /// The number of events for each action that occurs.
    pub counts: BTreeMap<PlannedAction, u64>,
    /// Up to 1,000 events for each action.
    pub changes: Vec<PlannedChange>,
}

/// A change to one event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedChange {
    /// What would happen.
    pub action: PlannedAction,
    /// The event's UID, or the calendar's own ID if it is unreadable.
    pub uid: String,
    /// The event's title.
    pub title: String,
    /// Whether the calendar organizes this meeting, so that its server may notify the attendees.
    pub has_attendees: bool,
    /// Why the event is skipped.
    pub problem: Option<String>,
}

/// The kind of a planned change.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum PlannedAction {
    /// The calendar's copy is deleted or marked as canceled.
    Delete,
    /// The two versions differ. A two-way sync merges them first, and may then write the result.
    Update,
    /// The event is added to the calendar.
    Create,
    /// The calendar's event is added to Fasti, or merged into Fasti's version.
    Import,
    /// The event cannot be read or written.
    Skip,
}

/// Selects a page of unconfirmed deliveries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeliveriesQuery {
    /// Only for the subscription with this name or ID.
    pub system: Option<String>,
    /// Only for the event with this UID.
    pub uid: Option<String>,
    /// Only pending ones, or only dead ones.
    pub status: Option<DeliveryStatus>,
    /// The last subscription and UID of the previous page.
    pub after: Option<(SubscriptionId, String)>,
    /// The maximum number of deliveries.
    pub limit: usize,
}

/// Delivers events to a system again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replay {
    /// The subscription's name or ID.
    pub system: String,
    /// The deliveries to repeat.
    pub what: Replayed,
}

/// Selects the deliveries of a [`Replay`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Replayed {
    /// An event, confirmed or not.
    Event(String),
    /// The failed deliveries of changes in a time range: the dead ones, and those that await a retry.
    Dead {
        /// The inclusive start (Unix milliseconds).
        from: i64,
        /// The exclusive end.
        to: i64,
    },
    /// All matching events that changed or were delivered since this time (Unix milliseconds), confirmed or not.
    Since(i64),
}

/// An unconfirmed delivery, as the delivering office reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Unconfirmed")]
pub struct UnconfirmedView {
    /// The delivering office.
    pub office: OfficeId,
    /// That office's name.
    pub office_name: String,
    /// The system's name.
    pub system: String,
    /// The system's health.
    pub state: SystemState,
    /// The event's UID. Null if this node does not hold the event.
    pub uid: Option<String>,
    /// The time at which it was queued, by that office's clock (Unix milliseconds).
    pub since: i64,
}

/// An external system, as the delivering office reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "System")]
pub struct SystemView {
    /// The delivering office.
    pub office: OfficeId,
    /// That office's name.
    pub office_name: String,
    /// The system's name.
    pub name: String,
    /// The scheme of its URL.
    pub kind: String,
    /// The system's health.
    pub state: SystemState,
    /// The number of deliveries that are queued or being retried.
    pub pending: u64,
    /// The number of deliveries that have failed for five days. They are still retried.
    pub dead: u64,
    /// The time of the oldest unconfirmed delivery, by that office's clock (Unix milliseconds).
    pub unconfirmed_since: Option<i64>,
}

/// The offices and external systems that have the current version of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Reach")]
pub struct ReachView {
    /// The event's UID.
    pub uid: String,
    /// The event's title.
    pub title: String,
    /// The latest edit or decision.
    pub entry: EntryHash,
    /// The number of offices known to hold that entry.
    pub held_by: u64,
    /// The number of external systems known to have confirmed it.
    pub confirmed_by: u64,
    /// The number of external systems that subscribe to it.
    pub systems: u64,
    /// All members.
    pub offices: Vec<OfficeReach>,
}

/// A system that is not sent a policy, because its node's office is outside the audience.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SkippedSystem {
    /// The public key of the office at whose node it is registered.
    pub office: OfficeId,
    /// That office's name.
    pub office_name: String,
    /// The system's name.
    pub system: String,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// A system that lacks a policy's current version, and gets it only through a replay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MissingSystem {
    /// The public key of the office at whose node it is registered.
    pub office: OfficeId,
    /// That office's name.
    pub office_name: String,
    /// The system's name.
    pub system: String,
    /// False for another office's system. Only that office knows whether it got the policy anyway.
    pub certain: bool,
    /// The UID of the policy, or of its meeting or a deadline, if the system was not sent a change of it, as with a filter.
    /// Absent if its subscription, URL or filter is newer than the last change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outdated: Option<String>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The present state of a policy's systems and room.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PolicyReadiness {
    /// The offices with a system whose filter selects the policy. They can be outside its audience.
    pub subscribed: BTreeSet<OfficeId>,
    /// Those with a system that awaits a delivery of the policy, or needs a replay.
    pub behind: BTreeSet<OfficeId>,
    /// The systems that need a replay.
    pub missing: Vec<MissingSystem>,
    /// Whether the policy has ended or is canceled. Known only if a system needs a replay.
    pub has_ended: bool,
    /// Whether its meeting lacks its room today or later.
    pub lacks_room: bool,
    #[doc(hidden)]
    pub _non_exhaustive: (),
}

/// A count over one batch of events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartialCount {
    /// The number of matching events in the batch.
    pub count: u64,
    /// The UID after which the next batch starts. `None` at the end.
    pub next: Option<String>,
    #[doc(hidden)]
    pub _non_exhaustive: (),
}

/// The status of a policy at one office.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OfficeReach {
    /// The office's public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// Whether the office is read-only.
    pub auditor: bool,
    /// Whether the office is known to hold the policy.
    pub holds: bool,
    /// The office's external systems that subscribe to the policy.
    pub systems: Vec<SystemReach>,
    /// The number of further systems, for which the office reports no details.
    pub more_systems: u32,
}

/// The status of a policy at one external system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SystemReach {
    /// The system's name.
    pub name: String,
    /// The scheme of its URL.
    pub kind: String,
    /// The system's health.
    pub state: SystemState,
    /// Whether it confirmed the event.
    pub status: SystemStatus,
    /// The time since which it is unconfirmed, by its office's clock (Unix milliseconds).
    pub since: Option<i64>,
}

/// Whether a system confirmed an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SystemStatus {
    /// Its office reports a confirmation.
    Confirmed,
    /// Its office reports a pending delivery.
    Pending,
    /// Its office has not reported on this event yet.
    Unknown,
}

/// A subscription's id as programs see it: hex digits.
mod as_text {
    use serde::de::Error as _;
    use serde::{Deserialize as _, Deserializer, Serializer};

    use super::SubscriptionId;

    pub(crate) fn serialize<S: Serializer>(id: &SubscriptionId, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(id)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<SubscriptionId, D::Error> {
        let text = String::deserialize(from)?;
        u64::from_str_radix(&text, 16).map(SubscriptionId).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subscription_is_read_as_it_was_written() {
        let view = SubscriptionView {
            id: SubscriptionId(0x0a0b),
            name: "CRM".into(),
            url: "https://crm.example.org".into(),
            options: systems::Options::default(),
            filter: Filter { types: ["policy_start".into()].into(), ..Filter::default() },
            state: SystemState::Active,
            has_user_left: false,
            problem: None,
            pending: 1,
            dead: 0,
            unconfirmed_since: Some(2),
            backlog: false,
            created: 3,
            confirmed: 4,
            failed: 5,
        };
        let mut text = serde_json::json!(view);
        assert_eq!(text["id"], "000000000a0b");
        // The API says more beside it.
        text["options"] = serde_json::json!({ "timeout_s": 30 });
        assert_eq!(SubscriptionView::deserialize(text).unwrap(), view);
    }
}
