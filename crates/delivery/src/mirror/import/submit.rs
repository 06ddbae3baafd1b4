//! Sends an import to the core, with the facts that only the connector knows.

use fasti_calendar::{Object, ical};
use fasti_core::EntryHash;
use fasti_core::command::{CopyOwner, ImportEdit};
use fasti_core::domain::{Privacy, Status};
use fasti_core::query::Reader;
use fasti_core::scheduling::{
    CopyFacts, INVITE, KEEPS_RESPONSES, ONLY_A_COPY, REDELIVER, UNVERIFIED, UNWRITTEN_SINCE,
};
use serde_json::json;

use super::Importer;
use crate::error::DeliveryError;
use crate::import::{Refusal, import};
use crate::mirror::loops::Subject;
use crate::mirror::{Receipt, lock, roles};

impl Importer {
    pub(super) async fn import(
        &self,
        uid: &str,
        mut event: Option<Object>,
        mut before: Option<(Object, Vec<EntryHash>)>,
        mut receipt: Receipt,
    ) -> Result<bool, Refusal> {
        lock(&self.mirror.loops).note_import(&Subject::of(uid, event.as_ref(), before.is_some()));
        let here = || {
            let found = Reader::office(&*self.mirror.disk).event(uid);
            found
                .map(|found| found.map(|here| here.event))
                .map_err(|error| Refusal::Temporary(error.into()))
        };
        let current = here()?;
        let source = self.mirror.unverified_source(&receipt, uid, current.as_ref());
        for version in event.iter_mut().chain(before.iter_mut().map(|(before, _)| before)) {
            version.retain(|name, _| name != ONLY_A_COPY && name != UNVERIFIED);
            version
                .extend(source.as_ref().map(|hash| (UNVERIFIED.to_owned(), json!({ hash: true }))));
        }
        if let (None, Some(event)) = (&before, &mut event) {
            let facts = self.first_facts(&receipt, uid, event, current.as_ref());
            let facts = facts.map_err(Refusal::Temporary)?;
            event.extend(facts.map(|facts| (ONLY_A_COPY.to_owned(), json!(facts))));
        }
        // Fasti's version, if this import should change it but may lack the right to.
        let mut unchanged = None;
        if let Some((before, _)) = &mut before
            && let Some(here) = current
        {
            let is_moved_from =
                |other: &Object| event.as_ref().is_some_and(|event| roles::is_moved(other, event));
            let is_moved = is_moved_from(before) && is_moved_from(&ical::as_read(&here));
            let facts = self.mirror.copy_facts(self.subscription.id, &receipt, uid, &here);
            let facts = facts.map_err(Refusal::Temporary)?;
            let may_be_original = facts.as_ref().is_some_and(|facts| facts.may_be_original);
            before.extend(facts.map(|facts| (ONLY_A_COPY.to_owned(), json!(facts))));
            let is_reworded = event.as_ref().is_some_and(|event| {
                ["title", "description"].iter().any(|name| before.get(*name) != event.get(*name))
            });
            if (is_moved || is_reworded)
                && receipt.owner.invitee().is_some()
                && self.mirror.may_write(&receipt.owner, &here)
            {
                before.insert(REDELIVER.into(), json!(true));
            }
            let is_deleted = event
                .as_ref()
                .is_none_or(|event| roles::cancels(before, event) && roles::cancels(&here, event))
                && !Status::has_cancellation(&here);
            let has_new_rules = event.as_ref().is_some_and(|event| {
                let rules = event.get("recurrenceRules");
                rules != before.get("recurrenceRules") && rules != here.get("recurrenceRules")
            });
            let keeps_responses =
                self.mirror.remote.takes_invitations() && here.contains_key(INVITE);
            let unwritten = lock(&self.mirror.unwritten).since(uid);
            for version in event.iter_mut().chain([before]) {
                version.extend(keeps_responses.then(|| (KEEPS_RESPONSES.to_owned(), json!(true))));
                version.extend(
                    unwritten.as_ref().map(|heads| (UNWRITTEN_SINCE.to_owned(), json!(heads))),
                );
            }
            let is_hidden = Privacy::of(&here) == Privacy::Public
                && event.as_ref().is_some_and(|event| Privacy::of(event) != Privacy::Public);
            unchanged = (may_be_original && (is_moved || is_deleted || has_new_rules || is_hidden))
                .then_some(here);
        }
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
        let is_gone = event.is_none() && owner == CopyOwner::Organizer;
        let said = ImportEdit {
            owner,
            subscription,
            uid: uid.to_owned(),
            event,
            before,
            calendar,
            receipt: receipt.encode(),
        };
        let is_taken = import(&self.reports, said).await?;
        if is_taken {
            self.mirror.set_known(&receipt.href, uid, receipt.etag.as_deref());
            self.mirror.note_change(uid, receipt.etag.is_some());
            lock(&self.mirror.unsent).remove(uid);
            // Deleting a copy that gained guests removes only the guests.
            if let Some(old) = unchanged
                && here()?
                    .is_some_and(|new| new == old || is_gone && !Status::has_cancellation(&new))
            {
                lock(&self.mirror.unsent).insert(uid.to_owned(), roles::MAY_BE_A_COPY);
            }
        }
        Ok(is_taken)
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
