//! The members that record that a meeting is organized in another calendar system.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::base::error::Object;

/// `false` on a meeting whose invitations are sent by another program. Fasti mails nothing about it.
pub const INVITE: &str = "fasti:invite";
/// `true` while the shared fields come from attendees' or rooms' copies. Every such edit writes it
/// again, so it survives a concurrent import of the organizer's copy.
pub(crate) const EXTERNAL: &str = "fasti:external";
/// The connected copies of an external meeting, by participant ID: `false` once a copy is gone.
pub(crate) const COPIES: &str = "fasti:copies";
/// `true` once the organizer's calendar has a meeting that another calendar imported first.
pub const ORGANIZER_CONNECTED: &str = "fasti:organizerConnected";
/// The calendars that wrote a meeting's shared fields and are not known to be its organizer's, as a set of hashes.
/// Every such edit writes its hash again, so it survives a concurrent import of the organizer's copy.
pub const UNVERIFIED: &str = "fasti:unverified";

/// Passes `Observation::copy` in an `ImportEdit`: in its earlier version, or else in its only one. It is never stored.
pub const ONLY_A_COPY: &str = "fasti:onlyACopy";
/// Passes `Observation::needs_delivery` in the same way.
pub const REDELIVER: &str = "fasti:redeliver";
/// Passes `Observation::keeps_responses` in the same way.
pub const KEEPS_RESPONSES: &str = "fasti:keepsResponses";
/// Passes `Observation::unwritten_since` in the same way.
pub const UNWRITTEN_SINCE: &str = "fasti:unwrittenSince";
/// The core sets this in a mail delivery of an event whose attendees no office can mail. It is never stored.
pub const UNMAILED: &str = "fasti:unmailed";

/// A connector's knowledge of an item that is not known to be its event's original.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CopyFacts {
    /// Whether Fasti is known to have created the item.
    pub is_from_fasti: bool,
    /// Whether it may be the original, whose changes another office imports. Restoring it would undo them.
    pub may_be_original: bool,
    /// Whether another of this office's calendars may have the original.
    pub has_rival: bool,
    /// Whether the calendar's owner is the meeting's organizer.
    pub is_organizers: bool,
    /// The start of the ID of the office that marked the item as a copy.
    pub writer: Option<String>,
}

/// The hashes in [`UNVERIFIED`].
pub fn unverified_sources(event: &Object) -> impl Iterator<Item = &String> {
    event.get(UNVERIFIED).and_then(Value::as_object).into_iter().flat_map(Object::keys)
}

/// Whether Fasti knows the meeting only from attendees' or rooms' copies. Such a version must never
/// be written to the organizer's calendar.
pub fn is_external_meeting(event: &Object) -> bool {
    event.get(EXTERNAL).is_some_and(|value| value == true)
}

/// Whether another calendar system sends the meeting's invitations.
pub fn is_invited_elsewhere(event: &Object) -> bool {
    event.get(INVITE).is_some_and(|value| value == false)
}
