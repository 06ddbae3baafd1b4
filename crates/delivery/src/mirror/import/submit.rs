//! Sends an import to the core, with the facts that only the connector knows.

use fasti_calendar::{Object, ical};
use fasti_core::EntryHash;
use fasti_core::command::{CopyOutcome, CopyOwner, ImportCopy, ImportEdit, Observation};
use fasti_core::domain::Status;
use fasti_core::outbox::Direction;
use fasti_core::query::Reader;
use fasti_core::scheduling::{CopyFacts, INVITE};

use super::Importer;
use crate::error::DeliveryError;
use crate::import::{Refusal, import_copy};
use crate::mirror::loops::Subject;
use crate::mirror::{Receipt, lock, roles};

impl Importer {
    /// `observed` has the facts that only the caller knows.
    pub(super) async fn import(
        &self,
        uid: &str,
        event: Option<Object>,
        before: Option<(Object, Vec<EntryHash>)>,
        mut receipt: Receipt,
        mut observed: Observation,
    ) -> Result<CopyOutcome, Refusal> {
        lock(&self.mirror.loops).note_import(&Subject::of(uid, event.as_ref(), before.is_some()));
        let versions = (before.as_ref().map(|(before, _)| before), event.as_ref());
        self.observe(uid, versions, &receipt, &mut observed).map_err(Refusal::Temporary)?;
        if let (before, Some(event)) = versions {
            receipt.local.add_changed(before.unwrap_or(&Object::new()), event);
        }
        let is_edit = versions.0 != versions.1;
        let (subscription, calendar) = (self.subscription.id, self.mirror.options.calendar.clone());
        let owner = match receipt.owner.clone() {
            // A room's calendar needs the event again if it books the room again.
            owner if owner.is_former() && self.subscription.filter.room.is_some() => {
                receipt = Receipt { owner: CopyOwner::Shared, ..receipt.deleted() };
                owner
            }
            // A room can be invited like a person.
            CopyOwner::Attendee(address) if self.subscription.filter.room.is_some() => {
                CopyOwner::Room(address)
            }
            owner => owner,
        };
        let edit = ImportEdit {
            owner,
            subscription,
            uid: uid.to_owned(),
            event,
            before,
            calendar,
            receipt: receipt.encode(),
        };
        let outcome = import_copy(&self.reports, ImportCopy { edit, observed }).await?;
        if matches!(outcome, CopyOutcome::Deferred | CopyOutcome::Held) {
            return Ok(outcome);
        }
        let mirror = &self.mirror;
        mirror.set_known(&receipt.href, uid, receipt.etag.as_deref());
        mirror.note_change(uid, receipt.etag.is_some());
        lock(&mirror.unsent).remove(uid);
        if is_edit {
            lock(&mirror.notes).remove(uid);
        }
        match &outcome {
            CopyOutcome::Ignored => {
                lock(&mirror.unsent).insert(uid.to_owned(), roles::MAY_BE_A_COPY);
            }
            _ if mirror.options.direction != Direction::Both => {}
            CopyOutcome::Decided(Some(note)) => lock(&mirror.notes).add(note.clone()),
            CopyOutcome::Absorbed { series, note } => {
                lock(&mirror.notes).remove(series);
                note.iter().for_each(|note| lock(&mirror.notes).add(note.clone()));
            }
            _ => {}
        }
        Ok(outcome)
    }

    fn observe(
        &self,
        uid: &str,
        versions: (Option<&Object>, Option<&Object>),
        receipt: &Receipt,
        observed: &mut Observation,
    ) -> Result<(), DeliveryError> {
        let mirror = &self.mirror;
        let here = Reader::office(&*mirror.disk).event(uid)?.map(|here| here.event);
        observed.unverified_source = mirror.unverified_source(receipt, uid, here.as_ref());
        match (versions, &here) {
            ((None, Some(item)), here) => {
                observed.copy = self.first_facts(receipt, uid, item, here.as_ref())?;
            }
            ((Some(before), item), Some(here)) => {
                observed.copy = mirror.copy_facts(self.subscription.id, receipt, uid, here)?;
                observed.keeps_responses =
                    mirror.remote.takes_invitations() && here.contains_key(INVITE);
                observed.unwritten_since = lock(&mirror.unwritten).since(uid).unwrap_or_default();
                let is_edited = |item: &Object| {
                    roles::is_moved(before, item) && roles::is_moved(&ical::as_read(here), item)
                        || ["title", "description"]
                            .iter()
                            .any(|name| before.get(*name) != item.get(*name))
                };
                // Only the connector knows whether it may write an invitation.
                observed.needs_delivery |= receipt.owner.invitee().is_some()
                    && mirror.may_write(&receipt.owner, here)
                    && item.is_some_and(is_edited);
            }
            _ => {}
        }
        Ok(())
    }

    /// The facts about an item that has no version in common with Fasti's event.
    fn first_facts(
        &self,
        receipt: &Receipt,
        uid: &str,
        item: &Object,
        here: Option<&Object>,
    ) -> Result<Option<CopyFacts>, DeliveryError> {
        // An original's details are imported, or this office would write its placeholder over them.
        let adds_details = |here: &Object| {
            roles::is_placeholder(here)
                && !roles::is_placeholder(item)
                && !Status::has_cancellation(item)
        };
        if let Some(here) = here.filter(|here| !adds_details(here)) {
            return self.mirror.copy_facts(self.subscription.id, receipt, uid, here);
        }
        let (writer, mut facts) = (self.writer_of(&receipt.href, uid), CopyFacts::default());
        (facts.is_from_fasti, facts.writer) = (true, writer.cloned());
        Ok(writer.map(|_| facts))
    }
}
