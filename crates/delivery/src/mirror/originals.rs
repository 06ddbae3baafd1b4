//! Tells originals from copies. An item of unknown origin is protected like an original, and limited like a copy.

use fasti_calendar::Object;
use fasti_core::address;
use fasti_core::command::CopyOwner;
use fasti_core::domain::{Privacy, is_external_meeting, is_invited_elsewhere};
use fasti_core::outbox::{self, SubscriptionId};
use fasti_core::scheduling::{CopyFacts, ORGANIZER_CONNECTED, UNVERIFIED, unverified_sources};

use super::{Mirror, Origin, Receipt};
use crate::error::DeliveryError;
use crate::remote::{event_in, hashed};

impl Mirror {
    /// `None` if the item is the event's original, or if the role of the calendar's owner decides its rights.
    pub(super) fn copy_facts(
        &self,
        id: SubscriptionId,
        receipt: &Receipt,
        uid: &str,
        here: &Object,
    ) -> Result<Option<CopyFacts>, DeliveryError> {
        let organizer =
            here.get("replyTo").and_then(|uris| uris["imip"].as_str()).map(address::in_uri);
        let (is_meeting, mut facts) = (here.contains_key("participants"), CopyFacts::default());
        facts.is_from_fasti = receipt.origin == Some(Origin::Copy);
        facts.is_organizers = receipt.owner == CopyOwner::Organizer
            || organizer.is_some_and(|organizer| Some(&*organizer) == self.remote.address());
        // The core decides from the event's history, which is complete only for a public event.
        let is_undecided = receipt.origin.is_none() && Privacy::of(here) == Privacy::Public;
        if !matches!(receipt.owner, CopyOwner::Shared | CopyOwner::Organizer)
            || facts.is_organizers && !facts.is_from_fasti && !is_undecided
        {
            return Ok(None);
        }
        facts.has_rival = self.has_rival(id, uid)?;
        facts.may_be_original = match receipt.origin {
            Some(Origin::Copy) => false,
            _ if facts.is_organizers => true,
            _ if is_meeting && !is_invited_elsewhere(here) => false,
            // These services report the owner's role in a meeting.
            _ if is_meeting && !self.remote.takes_invitations() => return Ok(None),
            _ if is_meeting && here.contains_key(ORGANIZER_CONNECTED) => true,
            _ if is_only_source(receipt, uid, here) => return Ok(None),
            // A confidential event has no history that could tell.
            None if Privacy::of(here) != Privacy::Secret || facts.has_rival => true,
            _ => return Ok(None),
        };
        Ok(Some(facts))
    }

    /// Whether the item may be the organizer's, while Fasti's version came from another calendar that may not be.
    pub(super) fn outranks(&self, receipt: &Receipt, uid: &str, here: &Object) -> bool {
        let may_organize = || match receipt.owner {
            CopyOwner::Organizer => true,
            CopyOwner::Shared => self.remote.address().is_none() && has_organizer(receipt),
            CopyOwner::Attendee(_) | CopyOwner::Room(_) => false,
        };
        receipt.origin != Some(Origin::Copy)
            && (is_external_meeting(here)
                || unverified_sources(here).any(|source| *source != source_hash(receipt, uid)))
            && may_organize()
    }

    /// The hash for [`UNVERIFIED`]. Without one, the organizer's item replaces an unverified version.
    pub(super) fn unverified_source(
        &self,
        receipt: &Receipt,
        uid: &str,
        here: Option<&Object>,
    ) -> Option<String> {
        let is_source = match receipt.owner {
            CopyOwner::Shared => {
                here.is_none_or(|here| {
                    is_invited_elsewhere(here) && !here.contains_key("fasti:policy")
                }) && has_organizer(receipt)
            }
            CopyOwner::Organizer => here.is_some_and(|here| {
                here.contains_key(UNVERIFIED) && !self.outranks(receipt, uid, here)
            }),
            CopyOwner::Attendee(_) | CopyOwner::Room(_) => false,
        };
        is_source.then(|| source_hash(receipt, uid))
    }

    /// See [`CopyFacts::has_rival`].
    fn has_rival(&self, id: SubscriptionId, uid: &str) -> Result<bool, DeliveryError> {
        for other in outbox::subscriptions(&*self.disk)? {
            if other.id != id
                && let Some(agreed) = outbox::agreed(&*self.disk, other.id, uid)?
                && let Some(receipt) = Receipt::decode(&agreed.receipt)
                && (receipt.etag.is_some() || receipt.is_held())
                && receipt.origin != Some(Origin::Copy)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Equal at all offices that share the calendar. The UID keeps it from linking one owner's private meetings.
fn source_hash(receipt: &Receipt, uid: &str) -> String {
    hashed(&format!("{} {uid}", receipt.calendar))
}

fn is_only_source(receipt: &Receipt, uid: &str, here: &Object) -> bool {
    unverified_sources(here).eq([&source_hash(receipt, uid)])
}

fn has_organizer(receipt: &Receipt) -> bool {
    // The first check spares most events the parsing.
    receipt.text.contains("ORGANIZER")
        && event_in(&receipt.text).is_ok_and(|event| event.contains_key("replyTo"))
}
