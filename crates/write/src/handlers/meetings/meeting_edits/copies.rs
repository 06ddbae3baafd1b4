//! Keeps copies of a policy's meetings and deadlines from passing for the originals.
//!
//! The policy generates those events, and each says which policy requires it. A user who duplicates one in a calendar copies that
//! "Required by policy" line too.
//!
//! A copy that differs from its original only in its time is never stored. Any other is *detached*: it is stored as an ordinary
//! event, without that line and without the meeting's room.

use fasti_base::error::Object;
use fasti_events::edit_note::EditNote;
use fasti_events::schedule::anchor;
use fasti_model::ImportEdit;
use fasti_policy::{self as policy, parts, pasted};
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::{effective, history};

use super::halves;
use crate::interpret::meeting::as_in_calendars;
use crate::transaction::Transaction;

/// An event's claim to be required by a known policy.
pub(crate) struct PolicyReference {
    /// The policy's ID.
    id: String,
    /// The events that the policy requires. A copy can outlast them.
    originals: Vec<WorkingCopy>,
}

impl PolicyReference {
    /// `None` unless saving this version would add the claim to an ordinary event.
    pub(crate) fn of(tx: &Transaction<'_>, uid: &str, event: &Object) -> Option<Self> {
        let mut ids = pasted::claimed_ids(event);
        if ids.is_empty() || parts::is_part(uid) || policy::candidate_id(uid).is_some() {
            return None;
        }
        if let Some(stored) = tx.working_copy(uid) {
            let earlier = pasted::claimed_ids(stored.object());
            ids.retain(|id| !earlier.contains(id));
        }

        ids.into_iter().find_map(|id| Self::to_policy(tx, id))
    }

    /// `None` if the policy does not exist, or must not be revealed.
    fn to_policy(tx: &Transaction<'_>, id: &str) -> Option<Self> {
        let projection = tx.calendars().projection();
        let policy_uid = policy::uid(id);

        let part_uids = projection.parts_of(&policy_uid);
        let mut originals = Vec::from_iter(part_uids.iter().filter_map(|uid| tx.event(uid).ok()));
        originals.retain(|part| parts::is_required(&part.uid));

        // The note would reveal a draft to staff. One that an erasure left may have been in calendars before.
        let is_secret = projection.is_draft(&policy_uid)
            && history::erasures(tx.state(), &policy_uid).is_empty();
        if is_secret || tx.working_copy(&policy_uid).is_none() {
            return None;
        }
        Some(Self { id: id.to_owned(), originals })
    }

    /// The UID of the event in this office's calendars from which a copy differs only in its time.
    pub(super) fn original(&self, tx: &Transaction<'_>, copy: &Object) -> Option<&str> {
        let is_original = |part: &&WorkingCopy| {
            !part.event.is_canceled()
                && !tx.calendars().projection().is_hidden(&part.uid)
                && pasted::is_plain_copy(copy, &as_in_calendars(tx.state(), part))
        };

        // Of several series, users look at the one that is running on the copy's day: the last to have begun by then.
        let start_if_begun = |part: &&WorkingCopy| {
            anchor(part.event.object()).filter(|start| Some(*start) <= anchor(copy))
        };
        let original =
            self.originals.iter().rev().filter(is_original).max_by_key(start_if_begun)?;
        Some(&original.uid)
    }

    /// Whether the claimed policy requires the series with this UID.
    pub(super) fn is_about(&self, series: &str) -> bool {
        self.originals.iter().any(|part| part.uid == series)
    }

    /// Removes the claim, and the room that was copied from an original as it is stored or as calendars show it.
    pub(super) fn detach(&self, tx: &Transaction<'_>, event: &mut Object) {
        let versions =
            |part: &WorkingCopy| [part.event.object().clone(), as_in_calendars(tx.state(), part)];
        pasted::detach(event, &self.id, &Vec::from_iter(self.originals.iter().flat_map(versions)));
    }

    /// A synced calendar's edit, with the claim removed from the copy both before and after it.
    pub(crate) fn detached(&self, tx: &Transaction<'_>, edit: &ImportEdit) -> ImportEdit {
        let mut edit = edit.clone();
        let before = edit.before.as_mut().map(|(before, _)| before);
        let before = before.filter(|before| pasted::claimed_ids(before).contains(&&*self.id));
        for version in edit.event.iter_mut().chain(before) {
            self.detach(tx, version);
        }
        edit
    }

    /// Tells the editor that their copy was stored without the claim. It may still be half of "this and following".
    pub(crate) fn leave_note(&self, tx: &mut Transaction<'_>, uid: &str, is_new: bool) {
        let Some(event) = effective::scheduled(tx.state(), uid) else { return };
        let text = format!(
            "was partly undone: this event is not part of policy {:?}, so it cannot claim the policy's authority or room",
            self.id
        );
        tx.set_note(uid, Some(&EditNote::new(uid, event.object(), text, tx.time())));

        // The remembered half is stored outside the private details, so a private event leaves none.
        if is_new
            && !tx.calendars().private().contains(uid)
            && let Some(original) = self.originals.first()
        {
            halves::remember_copy(tx, &original.uid, uid, event.object());
        }
    }
}
