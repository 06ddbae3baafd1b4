//! The stored record of an event's last sync with a remote calendar.
//!
//! A [`SyncRecord`] describes an item as Fasti last wrote or read it. A delivery compares with it to see whether a write is
//! needed, and an import to see what a user has changed. The core stores one for each event and subscription, as the opaque
//! bytes in `receipt` fields.
//!
//! The record's fields show the item's state together:
//!
//! | State | `etag` | Also |
//! |---|---|---|
//! | In sync | Present | |
//! | Change held | Present | `trail.is_change_held` is set, and `text` is the version before the change |
//! | Deleted | `None` | `text` is canceled |
//! | Moved to another calendar | `None` | `owner` is [`CopyOwner::former`] |
//! | Deletion held | `None` | Neither canceled nor moved |

use fasti_base::ids::EntryHash;
use fasti_calendar::ical;
use fasti_events::scheduling::LocalFields;
use fasti_events::status::Status;
use fasti_model::command::{CopyOwner, Provenance};
use fasti_model::systems::TargetKind;
use fasti_model::systems::receipt::SplitReceipt;
use fasti_outbound::digest::hashed;
use serde::{Deserialize, Serialize};

use super::guard::{self, Trail};
use super::seal::SeenSeal;
use crate::remote::{CreationId, event_in, is_same};
use crate::watermark::Partial;

/// The last state of an event that this node and the calendar both had.
pub(super) struct LastSync {
    pub(super) record: SyncRecord,
    /// The latest log entries that had changed the event at that time.
    pub(super) heads: Vec<EntryHash>,
}

/// An item as it was last written or read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SyncRecord {
    /// Identifies the server and the calendar.
    pub(super) calendar: String,
    pub(super) href: String,
    /// None if it was deleted there.
    pub(super) etag: Option<String>,
    /// The item in iCalendar, with a canceled status if it was deleted. The core empties it when the event is erased.
    #[serde(skip)]
    pub(super) text: String,
    /// The hash of the text that Fasti sent, if the server stored a different one. It keeps Fasti from sending that text again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) sent: Option<String>,
    /// The role of the calendar's owner in the meeting, such as organizer or attendee.
    #[serde(default, skip_serializing_if = "is_shared")]
    pub(super) owner: CopyOwner,
    /// Identifies Fasti's request that created the item. Only Outlook's items have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) creation: Option<CreationId>,
    /// Changes with every edit, on a server whose `etag` is only a hash of the content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) revision: Option<String>,
    /// How the item came into the calendar. `None` if the item does not show it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) origin: Option<Provenance>,
    /// The start of the ID of the office that marked the item as its copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) writer: Option<String>,
    /// Identifies Fasti's last write to the item. See [`super::seal`].
    #[serde(default, rename = "write", skip_serializing_if = "Option::is_none")]
    pub(super) seal: Option<SeenSeal>,
    /// The same in the format of release 0.5. See [`super::legacy_seal`].
    #[serde(default, rename = "seal", skip_serializing_if = "Option::is_none")]
    pub(super) legacy_seal: Option<String>,
    /// The fields that the item has only in part. `None` if it never had one, or an earlier release wrote it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) partial: Option<Partial>,
    /// The settings that a user has changed in this calendar, and that a write must keep.
    #[serde(default, skip_serializing_if = "LocalFields::is_empty")]
    pub(super) local: LocalFields,
    /// When an invitation last gained a room that its meeting lacked, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) room_added_at: Option<i64>,
    /// Whether an item in Microsoft 365 or Google invites one of Fasti's resources. Absent up to release 0.5, which did not
    /// read all rooms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_rooms: bool,
    /// The item's earlier versions and holds. See [`guard`].
    #[serde(flatten)]
    pub(super) trail: Trail,
}

impl SyncRecord {
    /// The record after the item's deletion.
    pub(super) fn deleted(self) -> Self {
        Self {
            etag: None,
            text: cancelled(&self.text),
            sent: None,
            trail: self.next_trail(),
            ..self
        }
    }

    /// The event continues in another calendar.
    pub(super) fn moved(self) -> Self {
        Self { etag: None, owner: CopyOwner::former(), trail: self.next_trail(), ..self }
    }

    /// Whether a remote change to the event awaits a decision.
    pub(super) fn is_held(&self) -> bool {
        if self.trail.is_change_held {
            return true;
        }
        // Applying a deletion cancels the record's text, and a move changes its owner. Any other missing item is held.
        self.etag.is_none() && !self.owner.is_former() && !self.is_canceled()
    }

    /// Ends a hold in Fasti's favor without restoring the remote copy. `None` if nothing is held.
    pub(super) fn released(self) -> Option<Self> {
        match (self.is_held(), &self.etag) {
            (false, _) => None,
            (true, None) => Some(self.deleted()),
            (true, Some(_)) => Some(Self { trail: self.next_trail(), ..self }),
        }
    }

    /// Whether the item has this text, or is the server's rewritten form of it.
    pub(super) fn has(&self, text: &str) -> bool {
        self.sent == Some(hashed(text)) || is_same(&self.text, text)
    }

    pub(super) fn is_canceled(&self) -> bool {
        self.text.is_empty()
            || event_in(&self.text).is_ok_and(|event| Status::has_cancellation(&event))
    }

    /// Whether the item may be a policy that an earlier release wrote as busy time. It is read and written again at a start.
    pub(super) fn is_busy_policy(&self, uid: &str) -> bool {
        uid.starts_with("policy-")
            && self.etag.is_some()
            && !self.text.contains("TRANSP:TRANSPARENT")
            && !self.is_canceled()
    }

    /// The trail for the record that replaces this one.
    pub(super) fn next_trail(&self) -> Trail {
        let prints =
            guard::fingerprints(&self.text, self.etag.as_deref(), self.revision.as_deref());
        self.trail.after(prints, self.is_held())
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        SplitReceipt { state: self, content: Some(&self.text).filter(|text| !text.is_empty()) }
            .encode()
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let SplitReceipt { state, content } = SplitReceipt::decode(TargetKind::CalDav, bytes)?;
        Some(Self { text: content.unwrap_or_default(), ..state })
    }
}

/// The same event, canceled.
pub(super) fn cancelled(text: &str) -> String {
    let Ok(mut event) = event_in(text) else { return text.to_owned() };
    Status::cancel(&mut event);
    ical::write(&[event])
}

/// The same event with only its times and status.
pub(super) fn blanked(text: &str) -> String {
    const KEPT: [&str; 10] = [
        "@type",
        "uid",
        "status",
        "sequence",
        "start",
        "due",
        "duration",
        "timeZone",
        "showWithoutTime",
        "recurrenceRules",
    ];
    let Ok(mut event) = event_in(text) else { return String::new() };
    event.retain(|name, _| KEPT.contains(&name.as_str()));
    ical::write(&[event])
}

fn is_shared(owner: &CopyOwner) -> bool {
    *owner == CopyOwner::Shared
}
