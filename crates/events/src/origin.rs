//! The members of an event that record that it is a meeting organized in another calendar system.
//!
//! Fasti imports such a meeting from synced calendars. Each has its own copy: the organizer's, an attendee's or a
//! room's. Only the organizer's copy is authoritative, and Fasti may see it late or never.

use fasti_base::error::Object;
use serde_json::Value;

/// `false` on a meeting whose invitations are sent by another program. Fasti mails nothing about it.
pub const INVITE: &str = "fasti:invite";
/// `true` while the shared fields come from attendees' or rooms' copies. Every such edit writes it
/// again, so it survives a concurrent import of the organizer's copy.
pub const EXTERNAL: &str = "fasti:external";
/// The connected copies of an external meeting, by participant ID: `false` once a copy is gone.
pub const COPIES: &str = "fasti:copies";
/// `true` once the organizer's calendar has a meeting that another calendar imported first.
pub const ORGANIZER_CONNECTED: &str = "fasti:organizerConnected";
/// The calendars that wrote a meeting's shared fields and are not known to be its organizer's, as a set of hashes.
/// Every such edit writes its hash again, so it survives a concurrent import of the organizer's copy.
pub const UNVERIFIED: &str = "fasti:unverified";

/// The core sets this in a mail delivery of an event whose attendees no office can mail. It is never stored.
pub const UNMAILED: &str = "fasti:unmailed";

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
