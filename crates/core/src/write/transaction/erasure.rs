//! The writes of erasure and retention, which remove data and are not edits.

use fasti_base::account::UserId;
use fasti_base::error::CommandError;
use fasti_base::ids::EntryHash;
use fasti_base::person::User;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_policy::marks::REVIEW_PATH;
use fasti_replication::log::entry::BODY_BYTES_MAX;
use fasti_replication::statement::annotation::{Annotation, Cause, FieldNote, FieldNotes};

use super::Transaction;
use crate::state::calendars::private::Overlay;

/// The size of each entry when an event is written again after an erasure.
const REWRITE_BYTES: usize = BODY_BYTES_MAX / 2;

impl Transaction<'_> {
    /// Writes fields that were already shared again, after an erasure of the event's history. With `review`, they await approval.
    /// A field with a value in `rivals` is a conflict.
    pub(crate) fn rewrite(
        &mut self,
        uid: &str,
        fields: FieldEdits,
        rivals: &Flat,
        review: Option<&str>,
    ) -> Result<(), CommandError> {
        let mark = review.map(|review| (REVIEW_PATH.to_owned(), Some(Leaf::Text(review.into()))));
        let restored =
            |fields| Annotation { cause: Cause::Restored, fields, ..Annotation::default() };
        let (mut edits, mut notes, mut bytes) = (FieldEdits::new(), FieldNotes::new(), 0);
        for (path, leaf) in fields {
            let size_of =
                |leaf| path.len() + postcard::to_stdvec(&leaf).map_or(0, |encoded| encoded.len());
            // The value must be written, even if no entry can hold its rival too.
            let own = size_of(leaf.as_ref());
            let fits = |rival: &_| {
                own + size_of(Some(*rival)) + REWRITE_BYTES <= self.log.capacity().bytes
            };
            let rival = rivals.get(&path).filter(fits);
            let size = own + rival.map_or(0, |rival| size_of(Some(rival)));
            if bytes + size > REWRITE_BYTES && bytes > 0 {
                let annotation = restored(std::mem::take(&mut notes));
                self.append_edit(uid, std::mem::take(&mut edits), annotation, None)?;
                bytes = 0;
            }
            bytes += size;
            if rival.is_some() {
                notes.insert(
                    path.clone(),
                    FieldNote { rival: rival.cloned(), ..FieldNote::default() },
                );
            }
            edits.extend(mark.clone().into_iter().chain([(path, leaf)]));
        }
        if !edits.is_empty() {
            self.append_edit(uid, edits, restored(notes), None)?;
        }
        Ok(())
    }

    /// Destroys the private details that `reduced` no longer has. Writes nothing to the log.
    pub(crate) fn reduce_private(&mut self, uid: &str, reduced: &Flat) -> Result<(), CommandError> {
        let Some(overlay) = self.calendars.private().get(uid) else { return Ok(()) };
        let mut fields = overlay.fields().clone();
        for (path, leaf) in
            event::replace(&self.calendars.local_fields(self.log.graph(), uid), reduced)
        {
            // Even the path of a removed field can contain an address.
            fields.remove(&path);
            fields.extend(leaf.map(|leaf| (path, Some(leaf))));
        }
        let reduced =
            Overlay::new(overlay.is_secret(), fields, overlay.created(), overlay.updated())?;
        self.set_overlay(uid, &reduced);
        self.calendars.cleanup_mut().note_destroyed();
        Ok(())
    }

    /// Destroys an expired confidential event.
    pub(crate) fn expire_private(&mut self, uid: &str) {
        let subject = self.calendars.documents().about(uid);
        self.calendars.private_mut().remove(uid);
        self.calendars.cleanup_mut().set_expired(&subject, true);
        self.calendars.cleanup_mut().note_destroyed();
        // A formerly public event leaves a placeholder, which can expire next.
        self.calendars.retention_mut().request_sweep();
    }

    /// Returns whether the retention rules changed, and whether a scan was requested, since the last call.
    pub(crate) fn take_retention_news(&mut self) -> (bool, bool) {
        self.calendars.retention_mut().take_news()
    }

    /// Takes the next held event that an erasure hides.
    pub(crate) fn next_to_reinstate(&mut self) -> Option<String> {
        self.calendars.cleanup_mut().next_to_reinstate()
    }

    pub(crate) fn mark_person_erased(&mut self, request: &EntryHash) {
        self.calendars.cleanup_mut().mark_person_erased(request);
    }

    pub(crate) fn mark_account_erased(&mut self, id: UserId) {
        self.calendars.cleanup_mut().mark_account_erased(id, self.time);
    }

    pub(crate) fn unlink_user(&mut self, uid: &str, user: &User) {
        self.calendars.people_mut().update(uid, |people| people.unlink(user));
    }

    /// Destroys users' own reminders for an event.
    pub(crate) fn purge_personal(&mut self, uid: &str) {
        self.calendars.people_mut().purge_personal(uid);
    }
}
