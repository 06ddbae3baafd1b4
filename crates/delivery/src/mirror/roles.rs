//! Decides whether Fasti may write to a copy of a meeting, given the role of the calendar's owner.

use fasti_calendar::{Object, ical};
use fasti_core::command::CopyOwner;
use fasti_core::domain::{Participant, Privacy, Status, is_external_meeting, is_invited_elsewhere};
use fasti_core::outbox::{Delivery, DeliveryState};

use super::{Mirror, Receipt, lock, written};
use crate::remote::event_in;

impl Mirror {
    pub(super) fn may_write(&self, owner: &CopyOwner, event: &Object) -> bool {
        match owner {
            CopyOwner::Shared => true,
            CopyOwner::Organizer => !is_external_meeting(event),
            // Fasti keeps a CalDAV attendee's copy current only as the meeting's real organizer.
            CopyOwner::Attendee(_) | CopyOwner::Room(_) => {
                self.remote.takes_invitations() && !is_invited_elsewhere(event)
            }
        }
    }

    /// Whether the calendar gets this meeting from its organizer, so that Fasti's copy would be a duplicate.
    pub(super) fn awaits_invitation(&self, event: &Object) -> bool {
        let is_owner = |participant: &Participant| {
            participant
                .email()
                .zip(self.remote.address())
                .is_some_and(|(one, other)| one.eq_ignore_ascii_case(other))
        };
        is_invited_elsewhere(event) && Participant::all(event).iter().any(is_owner)
    }

    /// Handles a delivery that is not written. Returns the receipt if it changed.
    pub(super) fn withhold(&self, receipt: Receipt, delivery: &Delivery) -> Option<Receipt> {
        if receipt.owner == CopyOwner::Organizer {
            // Reading the organizer's copy again replaces the version that invitees' copies produced.
            if receipt.etag.is_some() {
                lock(&self.rereads).insert(receipt.href);
                self.conflict.notify_one();
            }
            return None;
        }
        if is_external_meeting(&delivery.event) && differs_in_time(&receipt, delivery) {
            lock(&self.unsent).insert(delivery.uid.clone());
        } else {
            lock(&self.unsent).remove(&delivery.uid);
        }
        // Nothing restores this copy, so ending its hold would lose a decline.
        receipt.released().filter(|_| Status::has_cancellation(&delivery.event))
    }
}

/// The text that replaces a copy. A confidential meeting is only private in Fasti once it has a room,
/// and that must not change the organizer's copy.
pub(super) fn written_over(receipt: &Receipt, delivery: &Delivery) -> String {
    if receipt.owner == CopyOwner::Organizer
        && Privacy::of(&delivery.event) == Privacy::Private
        && event_in(&receipt.text).is_ok_and(|copy| Privacy::of(&copy) == Privacy::Secret)
    {
        let mut delivery = delivery.clone();
        delivery.event.insert("privacy".into(), Privacy::Secret.as_str().into());
        return written(&delivery);
    }
    written(delivery)
}

/// Whether Fasti's version was moved or canceled, and the copy was not.
fn differs_in_time(receipt: &Receipt, delivery: &Delivery) -> bool {
    let Ok(copy) = event_in(&receipt.text) else { return false };
    if receipt.etag.is_none() || Status::has_cancellation(&copy) {
        return false;
    }
    let ours = ical::as_read(&delivery.event);
    delivery.state == DeliveryState::Cancelled && Status::has_cancellation(&ours)
        || ["start", "duration"].iter().any(|name| ours.get(*name) != copy.get(*name))
}
