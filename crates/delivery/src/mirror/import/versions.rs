//! Chooses the earlier version that an item is compared with, so that only users' edits are imported.

use fasti_calendar::{Object, ical};
use fasti_core::command::{CopyOutcome, CopyOwner, Observation, Version};
use fasti_core::domain::{Privacy, is_external_meeting};
use fasti_core::outbox::Direction;
use fasti_core::query::Reader;
use fasti_core::scheduling::remove_room_labels;

use super::{Importer, Removal, uid_of};
use crate::error::{DeliveryError, ImportError};
use crate::import::Refusal;
use crate::mirror::identity::Claim;
use crate::mirror::{Origin, Receipt, lock, roles};
use crate::remote::{Identity, Resource, is_same};

impl Importer {
    /// Takes over an event as it is there now; false if that has to wait.
    pub(super) async fn take(
        &self,
        href: String,
        found: Resource,
        mut event: Object,
        claim: Claim,
    ) -> Result<bool, Refusal> {
        let (mirror, uid) = (&self.mirror, uid_of(&event).to_owned());
        let uid_at = |href: &str| {
            mirror.known().get(href).filter(|it| it.etag.is_some()).map(|it| it.uid.clone())
        };
        let agreed = mirror.agreed(self.subscription.id, &uid).map_err(Refusal::Temporary)?;
        let old = agreed.as_ref().map(|it| it.0.href.clone());
        let moved_from = old.filter(|old| *old != href && uid_at(old).as_ref() == Some(&uid));
        let duplicate = moved_from.as_ref().filter(|old| self.pending.get(*old) != Some(&None));
        // An invitation has arrived beside the copy that Fasti created, and takes its place.
        let supersedes = found.owner.invitee().is_some()
            && mirror.options.direction == Direction::Both
            && agreed.as_ref().is_some_and(|(last, _)| last.owner == CopyOwner::Shared);
        if let Some(old) = duplicate.filter(|_| !supersedes && claim != Claim::Supersedes) {
            return Err(Refusal::Permanent(
                ImportError::DuplicateUid { href: old.clone(), uid }.into(),
            ));
        }
        let superseded = duplicate.cloned();
        // It came in the place of another one.
        if let Some(other) = uid_at(&href).filter(|it| *it != uid)
            && !self.remove(&href, &other, Removal::Cancel(None)).await?
        {
            return Ok(false);
        }
        let has_arrived = !mirror.remote.takes_invitations()
            && found.identity.if_copied.is_none()
            && agreed.as_ref().is_some_and(|(last, _)| last.href != href);
        let echo = lock(&mirror.unconfirmed)
            .of(&uid)
            .find(|write| mirror.remote.differs(&write.text, Some(&found)) == Ok(false))
            .map(|write| write.heads.clone());
        let echo = echo.filter(|_| match &agreed {
            Some((last, _)) => {
                (last.href == href || last.etag.is_none())
                    && (mirror.remote.takes_invitations() || last.owner == found.owner)
            }
            None => found.owner == CopyOwner::Shared,
        });
        let is_marked = self.writer_of(&href, &uid).is_some();
        let origin = match &agreed {
            _ if is_marked && (has_arrived || agreed.is_none()) => Some(Origin::Copy),
            _ if has_arrived && echo.is_none() => Some(Origin::Moved),
            Some((last, _)) => last.origin,
            None => self.origin_of(&uid, &found.identity).map_err(Refusal::Temporary)?,
        };
        // Duplicates have no common version: the remaining one may be outdated rather than edited.
        let agreed = agreed.filter(|(last, _)| {
            let is_duplicate = moved_from.is_some()
                && found.identity.creation.is_some()
                && found.identity.creation != last.creation
                && found.identity.replaces != moved_from;
            // Nor does a private event that moved here have one with its placeholder.
            let replaces_placeholder = (has_arrived || moved_from.is_some())
                && self.event_in(&last.text).is_ok_and(|last| roles::is_placeholder(&last));
            !(is_duplicate || replaces_placeholder) || is_same(&last.text, &found.text)
        });
        let mut receipt = Receipt { origin, ..mirror.new_receipt(&uid, &href, found) };
        let is_held = self.holding.contains(&href);
        match &agreed {
            // Only the ETag advances, so that a delivery can overwrite the older version.
            Some((last, _)) if is_held => {
                event = self.last_version(last).map_err(Refusal::Permanent)?;
                receipt = Receipt { href: receipt.href, etag: receipt.etag, ..last.clone() };
                receipt.trail.reverted = true;
            }
            Some((last, _)) => {
                (receipt.trail, receipt.local) = (last.next_trail(), last.local.clone());
            }
            None => {}
        }
        let became_organizer = receipt.owner == CopyOwner::Organizer
            && agreed
                .as_ref()
                .is_some_and(|(last, _)| last.owner.is_former() || last.owner.invitee().is_some());
        let mut observed = Observation::default();
        let mut before = agreed.and_then(|(it, heads)| Some((self.last_version(&it).ok()?, heads)));
        // Another office that shares the calendar has written its placeholder over this office's details.
        let echo = echo.or_else(|| {
            let (last, heads) = before
                .as_ref()
                .filter(|_| receipt.owner == CopyOwner::Shared && roles::is_placeholder(&event))?;
            let here = Reader::office(&*mirror.disk).event(&uid).ok()??.event;
            (Privacy::of(&here) != Privacy::Public
                && !roles::is_placeholder(&here)
                && !roles::is_placeholder(last))
            .then(|| heads.clone())
        });
        if let Some(heads) = echo.filter(|_| !is_held) {
            let mut written = event.clone();
            // Fasti does not write these services' attendees, so their changes still count.
            if let Some((last, _)) = before.filter(|_| !mirror.remote.takes_invitations()) {
                written.extend(last.into_iter().filter(|(name, _)| name == "participants"));
            }
            observed.needs_delivery = true;
            before = Some((written, heads));
        } else if let Some((before, _)) = before.as_mut().filter(|_| became_organizer) {
            // Another calendar has organized the meeting since that version, so this copy replaces it as a whole.
            observed.became_organizer = true;
            before.shift_remove("replyTo");
        } else if !is_held
            && receipt.owner.invitee().is_none()
            && let Ok(Some(mut here)) = Reader::office(&*mirror.disk).event_in(&uid, Version::Effective)
            // The organizer's copy replaces such a meeting as a whole.
            && !(receipt.owner == CopyOwner::Organizer
                && (is_external_meeting(&here.event) || mirror.outranks(&receipt, &uid, &here.event)))
        {
            remove_room_labels(&mut here.event);
            if let Some((before, _)) = &mut before {
                mirror.remote.align(&here.event, before, &mut event);
            } else if receipt.owner == CopyOwner::Shared
                && mirror.remote.is_unfinished(&here.event, &event)
            {
                // An interrupted write is not a user's edit. The next delivery completes it.
                event = ical::as_read(&here.event);
            }
        }
        let mut bare = Receipt { text: String::new(), ..receipt.clone() };
        let outcome = self.import(&uid, Some(event), before, receipt, observed).await?;
        if matches!(outcome, CopyOutcome::Absorbed { .. }) {
            // Without a receipt, a restart before its deletion would import it as a second meeting.
            bare.trail.is_absorbed = true;
            lock(&mirror.absorbed).insert(href);
            self.import(&uid, None, None, bare, Observation::default()).await?;
        }
        let is_taken = outcome != CopyOutcome::Deferred;
        if let (true, Some(old)) = (is_taken, moved_from) {
            mirror.known().remove(&old);
        }
        if let (true, Some(old)) = (is_taken, superseded) {
            self.delete_duplicate(&old).await.map_err(Refusal::Temporary)?;
        }
        Ok(is_taken)
    }

    /// The origin of an unmarked item that this subscription sees for the first time.
    fn origin_of(&self, uid: &str, identity: &Identity) -> Result<Option<Origin>, DeliveryError> {
        // Only Outlook's items tell whether Fasti created them.
        Ok(match &identity.if_copied {
            Some(own) if own != uid => identity.replaces.is_none().then_some(Origin::Copy),
            _ if identity.is_original => Some(Origin::Original),
            _ => {
                Reader::office(&*self.mirror.disk).event(uid)?.is_none().then_some(Origin::Original)
            }
        })
    }
}
