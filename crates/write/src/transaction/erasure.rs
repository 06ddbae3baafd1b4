//! The writes of erasure and retention, which remove data and are not edits.
//!
//! An erasure destroys the bodies of an event's entries. The fields that are to survive it are then *rewritten* in new entries. A
//! private event's details are in no entry, but in this node's overlay, where they are destroyed directly.

use fasti_base::account::UserId;
use fasti_base::error::CommandError;
use fasti_base::ids::EntryHash;
use fasti_base::person::{Tag, User};
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_policy::marks::REVIEW_PATH;
use fasti_replication::log::entry::BODY_BYTES_MAX;
use fasti_replication::statement::annotation::{Annotation, Cause, FieldNote, FieldNotes};
use fasti_state::calendars::private::Overlay;
use fasti_state::calendars::seen_addresses;
use fasti_state::derive;
use fasti_state::retention::SweepTriggers;

use super::Transaction;

/// The size of each entry when an event is written again after an erasure.
const REWRITE_BYTES: usize = BODY_BYTES_MAX / 2;

/// The fields that one entry of a rewrite has so far.
#[derive(Default)]
struct RewriteEntry {
    edits: FieldEdits,
    notes: FieldNotes,
    bytes: usize,
}

impl Transaction<'_> {
    /// Writes fields that were already shared again, after an erasure of the event's history, in as many entries as they need.
    ///
    /// With `review`, they await approval. A field with a value in `rivals` remains a conflict between its two values.
    pub(crate) fn rewrite(
        &mut self,
        uid: &str,
        fields: FieldEdits,
        rivals: &Flat,
        review: Option<&str>,
    ) -> Result<(), CommandError> {
        // Drop the erased edits first. Merging the new ones with them is slow, and the queued rebuild would discard the result.
        derive::merge_now(self.log, self.calendars, uid);

        let review_mark =
            review.map(|review| (REVIEW_PATH.to_owned(), Some(Leaf::Text(review.into()))));
        let mut entry = RewriteEntry::default();
        for (path, leaf) in fields {
            // The value must be written, even if no entry can hold its rival too.
            let own_size = field_size(&path, leaf.as_ref());
            let rival = rivals.get(&path).filter(|rival| {
                own_size + field_size(&path, Some(rival)) + REWRITE_BYTES
                    <= self.log.capacity().bytes
            });
            let size = own_size + rival.map_or(0, |rival| field_size(&path, Some(rival)));

            if entry.bytes > 0 && entry.bytes + size > REWRITE_BYTES {
                self.append_rewritten(uid, std::mem::take(&mut entry))?;
            }

            entry.bytes += size;
            if rival.is_some() {
                let note = FieldNote { rival: rival.cloned(), ..FieldNote::default() };
                entry.notes.insert(path.clone(), note);
            }
            entry.edits.extend(review_mark.clone());
            entry.edits.insert(path, leaf);
        }

        if !entry.edits.is_empty() {
            self.append_rewritten(uid, entry)?;
        }
        Ok(())
    }

    fn append_rewritten(&mut self, uid: &str, entry: RewriteEntry) -> Result<(), CommandError> {
        let annotation =
            Annotation { cause: Cause::Restored, fields: entry.notes, ..Annotation::default() };
        self.append_edit(uid, entry.edits, annotation, None).map(drop)
    }

    /// Destroys the private details that `reduced` no longer has. Writes nothing to the log.
    pub(crate) fn reduce_private(&mut self, uid: &str, reduced: &Flat) -> Result<(), CommandError> {
        let Some(overlay) = self.calendars.private().get(uid) else { return Ok(()) };
        let mut fields = overlay.fields().clone();
        let current = self.calendars.local_fields(self.log.graph(), uid);
        for (path, leaf) in event::replace(&current, reduced) {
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

    /// Destroys an expired private event.
    pub(crate) fn expire_private(&mut self, uid: &str) {
        let subject = self.calendars.documents().about(uid);
        self.calendars.private_mut().remove(uid);
        self.calendars.cleanup_mut().set_expired(&subject, true);
        self.calendars.cleanup_mut().note_destroyed();
        // A formerly public event leaves a placeholder, which can expire next.
        self.calendars.retention_mut().request_sweep();
    }

    /// Returns the reasons for a sweep that arose since the last call.
    pub(crate) fn take_sweep_triggers(&mut self) -> SweepTriggers {
        self.calendars.retention_mut().take_triggers()
    }

    /// Takes the next event that an erasure hides although it is under a legal hold.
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

    /// Forgets which accounts have had an erased person's addresses.
    pub(crate) fn forget_addresses(&mut self, is_erased: impl Fn(Tag) -> bool) {
        if seen_addresses::forget(self.calendars.people_mut().pages_mut(), is_erased) {
            self.calendars.cleanup_mut().note_destroyed();
        }
    }

    /// Destroys users' own reminders for an event.
    pub(crate) fn purge_personal(&mut self, uid: &str) {
        self.calendars.people_mut().purge_personal(uid);
    }
}

fn field_size(path: &str, value: Option<&Leaf>) -> usize {
    path.len() + postcard::to_vec(&value).map_or(0, |encoded| encoded.len())
}
