//! The members that record that a meeting is organized in another calendar system.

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

/// A connector sets this in an import's earlier version: `true` if its calendar has only a copy of the event, and `false` if
/// it cannot tell. It is never stored.
pub const ONLY_A_COPY: &str = "fasti:onlyACopy";
/// A connector sets this in an import's earlier version to have the event delivered again. It is never stored.
pub const REDELIVER: &str = "fasti:redeliver";
/// A connector sets this in both versions of an import if its server may keep responses when a meeting moves.
pub const KEEPS_RESPONSES: &str = "fasti:keepsResponses";
/// A connector sets this in both versions of an import to its earlier heads, if the edits since then needed no write.
pub const UNWRITTEN_SINCE: &str = "fasti:unwrittenSince";

/// Whether Fasti knows the meeting only from attendees' or rooms' copies. Such a version must never
/// be written to the organizer's calendar.
pub fn is_external_meeting(event: &Object) -> bool {
    event.get(EXTERNAL).is_some_and(|value| value == true)
}

/// Whether another calendar system sends the meeting's invitations.
pub fn is_invited_elsewhere(event: &Object) -> bool {
    event.get(INVITE).is_some_and(|value| value == false)
}
