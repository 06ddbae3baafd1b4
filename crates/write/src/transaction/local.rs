//! Writes the facts about an event that stay on this node, and add no entry to the log: whose it is, its private details,
//! where it was imported from, and the state of its bookings.
//!
//! An event's *people* are its author, its owner if it is private, and the invited users. Each is stored as a [`Tag`], a hash of
//! the name or address.

use std::collections::BTreeSet;

use fasti_base::person::Tag;
use fasti_events::place::{REMOVED, is_calendar};
use fasti_state::calendars::copies::{self, RecordedHome};
use fasti_state::calendars::imports::ImportIndex;
use fasti_state::calendars::private::Overlay;
use fasti_state::calendars::sent::SentIndex;
use fasti_state::rules::meetings;

use super::Transaction;
use crate::interpret::{EditImpact, PrivateUpdate};

impl Transaction<'_> {
    /// Gives a private event or calendar to a user. That changes who sees its details, so calendar apps must fetch it again.
    pub(crate) fn set_owner(&mut self, uid: &str, name: &str) {
        let owner = Some(Tag::of(name));
        let is_private = self.calendars.private().contains(uid);
        if is_private && self.calendars.people().of(uid).owner != owner {
            self.calendars.people_mut().update(uid, |people| people.owner = owner);
            self.list_again(uid);
        }
    }

    /// Applies the pending changes to bookings, which are folded on demand.
    pub fn refresh_bookings(&mut self) {
        self.calendars.bookings_mut().refresh(self.log.graph());
    }

    /// Records that an event's bookings match its current time.
    pub(crate) fn mark_followed(&mut self, uid: &str) {
        self.calendars.bookings_mut().mark_followed(uid);
        // Earlier releases stored no notes about rooms.
        self.calendars.conflicts_mut().recheck_bookings([uid.to_owned()]);
    }

    /// Gives the continuation of a split series the original's owner, and each user's personal data.
    pub(crate) fn continue_series(&mut self, original: &str, continuation: &str) {
        self.calendars.people_mut().copy_personal(original, continuation);
        let first = self.calendars.people().of(original);
        if first.is_restricted() && self.calendars.private().contains(continuation) {
            self.calendars
                .people_mut()
                .update(continuation, |people| people.owner = first.owner.or(first.author));
        }
    }

    /// Records the synced calendar from which an event was first imported.
    pub(crate) fn record_home(&mut self, uid: &str, home: RecordedHome) {
        copies::set_home(self.calendars.people_mut().pages_mut(), uid, home);
    }

    /// The records of the lists that are imported from files.
    pub(crate) fn imports_mut(&mut self) -> &mut ImportIndex {
        self.calendars.imports_mut()
    }

    pub(crate) fn sent_mut(&mut self) -> &mut SentIndex {
        self.calendars.sent_mut()
    }

    /// Records who creates an event or makes it private. The log has no such record for a secret event.
    ///
    /// Call it before the edit's private details are stored.
    pub(super) fn note_people(
        &mut self,
        uid: &str,
        effect: &EditImpact,
        private: Option<&PrivateUpdate>,
    ) {
        let is_new = match &effect.before {
            None => true,
            // A deleted calendar can be created again.
            Some(before) => {
                !effect.is_own_part && is_calendar(uid) && before.object().contains_key(REMOVED)
            }
        };
        let first_overlay = match private {
            Some(PrivateUpdate::Set(overlay)) if !self.calendars.private().contains(uid) => {
                Some(overlay)
            }
            _ => None,
        };

        let is_new_event = is_new && effect.after.policy().is_none();
        let author = if is_new_event { meetings::user(self.log, &self.actor) } else { None };
        if author.is_none() && first_overlay.is_none() {
            return;
        }

        let owner = self.actor.name().filter(|name| !name.is_empty()).map(Tag::of);
        self.calendars.people_mut().update(uid, |people| {
            if is_new {
                people.author = author.and_then(|user| user.author_tags.last().copied());
                people.invited = BTreeSet::new();
            }
            if let Some(overlay) = first_overlay {
                people.owner = owner;
                people.is_secret = Some(overlay.is_secret());
                people.was_public = !is_new;
            }
        });
    }

    /// Stores or destroys an event's private details.
    pub(super) fn update_private(&mut self, uid: &str, update: PrivateUpdate) {
        match update {
            PrivateUpdate::Set(overlay) => self.set_overlay(uid, &overlay),
            PrivateUpdate::Remove => {
                if self.calendars.private().contains(uid) {
                    self.calendars.cleanup_mut().note_destroyed();
                }
                self.calendars.private_mut().remove(uid);
            }
        }
    }

    /// Stores an event's private details. The event then no longer counts as expired.
    pub(super) fn set_overlay(&mut self, uid: &str, overlay: &Overlay) {
        let subject = self.calendars.documents().about(uid);
        self.calendars.private_mut().insert(uid, overlay);
        self.calendars.cleanup_mut().set_expired(&subject, false);
    }
}
