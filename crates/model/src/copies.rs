//! What a connector observed in a synced calendar, and the result of importing it.
//!
//! One meeting can be in several synced calendars. The [`CopyOwner`] of each says whether it is the organizer's or an invitee's.
//! An *external meeting* is organized outside Fasti. An *unverified source* is a calendar that wrote Fasti's version without
//! being known as the organizer's.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_base::ids::EntryHash;
use fasti_events::address;
use fasti_events::meeting::Meeting;
use fasti_events::origin::{is_external_meeting, is_invited_elsewhere, unverified_sources};
use fasti_events::participant::PARTICIPANTS;
use fasti_events::privacy::is_shared;
use fasti_events::time_fields::RULES;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::systems::SubscriptionId;
use crate::{CopyOwner, ImportEdit};

requests! {
    /// Decide on a change in a synced calendar.
    ImportCopy {
        /// The item's versions.
        edit: ImportEdit,
        /// What else the connector knows about it.
        observed: Observation,
    } for Office;
    /// Store a synced calendar's sync token.
    SaveSyncToken {
        /// The calendar's subscription.
        subscription: SubscriptionId,
        /// Opaque to the core.
        token: String,
    } for Anyone;
}

/// The facts about an item that only its connector knows. None of them depends on Fasti's version of the event.
///
/// An *item* is an event as the external calendar stores it. A *mark* identifies an item as a copy that Fasti wrote. A
/// *seal* identifies the values of one of Fasti's writes, so that they are not mistaken for a user's edit.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Observation {
    /// Identifies the calendar at all offices. `None` for a feed or a mailbox, whose items are originals.
    pub calendar: Option<String>,
    /// The mail address of the calendar's owner.
    pub address: Option<String>,
    /// How the calendar gets invitations.
    pub scheduling: Scheduling,
    /// `None` if the item does not show how it came into the calendar.
    pub provenance: Option<Provenance>,
    /// The start of the ID of the office that marked a newly found item as its copy.
    pub writer: Option<String>,
    /// Like [`Self::writer`], for any marked item.
    pub last_writer: Option<String>,
    /// Whether [`Self::last_writer`] has written the item since its earlier version, and no user has changed it afterward.
    pub is_sealed: bool,
    /// The start of the ID of the office whose seal explains changes since the item's earlier version.
    #[serde(default)]
    pub sealed_by: Option<String>,
    /// The event properties that still have the values sealed by [`Self::sealed_by`]. An occurrence is
    /// `recurrenceOverrides/ID`.
    #[serde(default)]
    pub sealed: BTreeSet<String>,
    /// The latest edits in the item's last sealed write, each by the start of its hash.
    #[serde(default)]
    pub sealed_heads: Vec<[u8; 16]>,
    /// Whether another of this office's calendars has an unmarked item with this UID.
    pub has_rival: bool,
    /// Whether the item names an organizer.
    pub has_organizer: bool,
    /// The participants that such an item names besides its organizer.
    pub invitees: Invitees,
    /// The addresses of the guests that the server reports as invited.
    pub invited: BTreeSet<String>,
    /// Whether the calendar needs the event again, as after a write that took effect late.
    pub needs_delivery: bool,
    /// The item's earlier heads, if the edits since then needed no write.
    pub unwritten_since: Vec<EntryHash>,
    /// Whether the calendar's owner has taken over the meeting since the earlier version.
    pub became_organizer: bool,
    /// Whether an operator accepted the change after it was held.
    pub is_confirmed: bool,
    /// The fields that the item has only in part, or had at its last version. It cannot change them.
    pub partial: BTreeSet<CopyField>,
    /// Whether a user has edited one of those fields.
    pub is_partial_edited: bool,
    /// The locations that the item's mark identifies as the booked room, now or at its last version.
    pub booked_rooms: Vec<String>,
    /// Whether the subscription reads the calendar for the first time, so that a newly found item may be old.
    #[serde(default)]
    pub is_first_sync: bool,
}

/// A part of an event that a copy may lack. Receipts store the variants' names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub enum CopyField {
    /// The title of the series or of any occurrence.
    Title,
    /// Likewise, the location.
    Location,
    /// Likewise, the description.
    Description,
    /// The time of an event that lasts longer than the server allows.
    Period,
    /// Everything that "Busy" hides of a private event.
    Details,
}

const PERIOD: [&str; 5] = ["start", "duration", "timeZone", "showWithoutTime", RULES];

impl CopyField {
    /// Whether a member of the series or of an occurrence belongs to this field. `path` leads to the member.
    pub fn covers(self, member: &str, path: &str) -> bool {
        match self {
            Self::Title => member == "title",
            Self::Location => member == "locations",
            Self::Description => member == "description",
            Self::Period => PERIOD.contains(&member),
            Self::Details => !is_shared(path),
        }
    }
}

/// The participants of an item other than its organizer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Invitees {
    /// At least one person, or the connector did not look.
    #[default]
    People,
    /// Only rooms or equipment.
    Resources,
    /// None.
    Nobody,
}

/// How an item came into its calendar. Receipts store the variants' names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Provenance {
    /// Fasti wrote it.
    Copy,
    /// A user or the service created it.
    Original,
    /// The original moved here, and replaced the copy.
    Moved,
}

/// How a calendar gets invitations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scheduling {
    /// Only from its service, which makes the owner the organizer of any meeting that Fasti writes.
    #[default]
    Service,
    /// From its server (RFC 6638), and from Fasti.
    Server,
    /// Only from Fasti.
    Client,
}

/// The response to [`ImportCopy`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CopyOutcome {
    /// Nothing was recorded, because a delivery is in flight or the node is catching up. Send it again later.
    Deferred,
    /// The change was applied, proposed, left in its calendar or undone.
    Decided,
    /// The change was dropped, but the item is not restored, because it may be an original that another office imports.
    Ignored,
    /// Nothing was recorded, because it needs an operator's decision.
    Held,
    /// The item became part of a policy's meeting, and must be deleted. Its receipt was not recorded.
    Absorbed,
}

impl Invitees {
    /// Reads the participants of the series and of all occurrences.
    pub fn of(event: &Object) -> Self {
        if fasti_calendar::Kind::of(event) != fasti_calendar::Kind::Event {
            return Self::Nobody;
        }
        let meeting = Meeting::of(event);
        if meeting.attendees().next().is_some() {
            return Self::People;
        }

        // `None` stands for the series.
        let parts = meeting.occurrences().map(Some).chain([None]);
        let mut participants = parts.flat_map(|occurrence| meeting.at(occurrence));
        let has_resource = participants.any(|participant| participant.is_resource());
        if has_resource { Self::Resources } else { Self::Nobody }
    }
}

impl Observation {
    /// Whether Fasti may write its version of the event over the item.
    pub fn may_write(&self, owner: &CopyOwner, event: &Object) -> bool {
        match owner {
            _ if owner.is_former() => false,
            CopyOwner::Shared => !self.outranks(owner, event),
            CopyOwner::Organizer => !is_external_meeting(event) && !self.outranks(owner, event),
            CopyOwner::Attendee(_) | CopyOwner::Room(_) => self.scheduling.writes_invitation(event),
        }
    }

    /// Whether the item is one of several equal versions of an event without guests. Its edits then count, because Fasti
    /// can write them to the event's home, and it gets the edits of the others.
    pub fn is_peer(&self, owner: &CopyOwner, event: &Object) -> bool {
        Invitees::of(event) != Invitees::People
            && !is_external_meeting(event)
            && self.may_write(owner, event)
    }

    /// The patch that stops Fasti's mail to the guests that the server has invited, if it changes the event.
    /// Taking them over instead would make the server send a cancellation (RFC 6638, section 3.2.1.2).
    pub fn leave_to_server(&self, event: &Object) -> Option<Object> {
        let participants = event.get(PARTICIPANTS)?.as_object()?;
        if is_invited_elsewhere(event) {
            return None;
        }

        let mut patch = Object::new();
        for (id, guest) in participants {
            let address = guest["sendTo"]["imip"].as_str().map(address::in_uri);
            let is_invited = address.is_some_and(|address| self.invited.contains(&address));
            if is_invited && guest["scheduleAgent"].is_null() {
                patch.insert(id.clone(), json!({ "scheduleAgent": "client" }));
            }
        }
        (!patch.is_empty()).then(|| Object::from_iter([(PARTICIPANTS.into(), patch.into())]))
    }

    /// Whether the item may be the organizer's, while Fasti's version came from another calendar that may not be.
    pub fn outranks(&self, owner: &CopyOwner, event: &Object) -> bool {
        let may_organize = match owner {
            CopyOwner::Organizer => true,
            // The calendar's owner is unknown, and so may be the organizer that the item names.
            CopyOwner::Shared => self.address.is_none() && self.has_organizer,
            CopyOwner::Attendee(_) | CopyOwner::Room(_) => false,
        };
        if !may_organize || self.provenance == Some(Provenance::Copy) {
            return false;
        }
        is_external_meeting(event) || self.may_be_from_invitee(owner, event)
    }

    /// Whether another calendar, which may have only an invitation, wrote Fasti's version.
    fn may_be_from_invitee(&self, owner: &CopyOwner, event: &Object) -> bool {
        let is_other = |source| Some(source) != self.calendar.as_ref();
        if !unverified_sources(event).any(is_other) {
            return false;
        }
        match (owner, self.invitees, Invitees::of(event)) {
            (_, _, Invitees::People) => true,
            (CopyOwner::Shared, Invitees::Nobody, _) => false,
            // The event may have come from a room's invitation, unless it came from this item.
            (CopyOwner::Shared, Invitees::Resources, _) => unverified_sources(event).all(is_other),
            _ => true,
        }
    }
}

impl Scheduling {
    /// Whether Fasti keeps an invitee's copy current. It does if it has the organizer's version, and the server does
    /// not deliver that itself.
    pub fn writes_invitation(self, event: &Object) -> bool {
        match self {
            Self::Service => false,
            Self::Server => !is_invited_elsewhere(event),
            Self::Client => !is_invited_elsewhere(event) || !is_external_meeting(event),
        }
    }
}
