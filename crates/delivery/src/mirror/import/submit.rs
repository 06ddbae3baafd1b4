//! Sends an import to the core, with the facts that only the connector knows.

use fasti_calendar::{Object, ical};
use fasti_core::EntryHash;
use fasti_core::command::{CopyOwner, ImportEdit};
use fasti_core::domain::{Status, is_invited_elsewhere};
use fasti_core::query::Reader;
use fasti_core::scheduling::{KEEPS_RESPONSES, ONLY_A_COPY, REDELIVER, UNWRITTEN_SINCE};
use serde_json::json;

use super::Importer;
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
        // Fasti's version, if this import should change it but may lack the right to.
        let mut unchanged = None;
        if let Some((before, _)) = &mut before
            && let Some(here) = here()?
        {
            let is_moved_from =
                |other: &Object| event.as_ref().is_some_and(|event| roles::is_moved(other, event));
            let is_moved = is_moved_from(before) && is_moved_from(&ical::as_read(&here));
            let is_copy = self.mirror.has_only_a_copy(&receipt, &here);
            before.extend(is_copy.map(|is_sure| (ONLY_A_COPY.to_owned(), json!(is_sure))));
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
            let keeps_responses =
                self.mirror.remote.takes_invitations() && is_invited_elsewhere(&here);
            let unwritten = lock(&self.mirror.unwritten).since(uid);
            for version in event.iter_mut().chain([before]) {
                version.extend(keeps_responses.then(|| (KEEPS_RESPONSES.to_owned(), json!(true))));
                version.extend(
                    unwritten.as_ref().map(|heads| (UNWRITTEN_SINCE.to_owned(), json!(heads))),
                );
            }
            unchanged = (is_copy == Some(false) && (is_moved || is_deleted)).then_some(here);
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
            if unchanged.is_some() && unchanged == here()? {
                lock(&self.mirror.unsent).insert(uid.to_owned(), roles::MAY_BE_A_COPY);
            }
        }
        Ok(is_taken)
    }
}
