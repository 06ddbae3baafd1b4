//! The items that await an import, and what is known about each, by href.
//!
//! An item enters when a list of changes names it, or when it must be read again. It leaves through [`Queue::finish`] or
//! [`Queue::refuse`]. Otherwise it stays, and the next poll tries it again.

use std::collections::{BTreeMap, BTreeSet};

use fasti_outbound::error::DeliveryError;
use fasti_query::Reader;

use crate::mirror::{KnownResource, Mirror, lock};
use crate::remote::{Changes, Resource};

/// The latest news of a pending item.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    /// It is new, has changed, or must be fetched to find out.
    Modified,
    Deleted,
}

/// An item that cannot be imported until it changes again.
struct RefusedItem {
    change: Change,
    reason: DeliveryError,
}

/// An item that is marked as an office's copy of an event. This still applies if an app drops the watermark before the import.
struct FoundCopy {
    uid: String,
    /// The start of that office's ID.
    writer: String,
    /// Whether the event has yet to reach this office.
    is_early: bool,
}

#[derive(Default)]
pub(super) struct Queue {
    /// The items to import.
    pending: BTreeMap<String, Change>,
    refused: BTreeMap<String, RefusedItem>,
    /// Pending items to hold. On a retry, each alone would look harmless.
    to_hold: BTreeSet<String>,
    /// Pending items to import even if they are unchanged.
    rereads: BTreeSet<String>,
    /// Marked copies that are yet to be imported.
    found_copies: BTreeMap<String, FoundCopy>,
    /// The items that the server failed to return. The next poll tries them again.
    failed_fetches: Vec<String>,
    /// Items that came in full with this poll's list.
    listed: BTreeMap<String, Resource>,
    /// The reason for an item that this poll had to leave pending.
    blocked: Option<DeliveryError>,
}

impl Queue {
    // Adding items.

    /// Queues the listed items whose ETags differ from the known ones.
    pub(super) fn add_changes(
        &mut self,
        changes: Changes,
        known: &BTreeMap<String, KnownResource>,
    ) {
        let Changes { changed, mut deleted, is_full_list, may_be_restored, listed, token: _ } =
            changes;
        self.listed = listed;
        self.pending.extend(self.failed_fetches.drain(..).map(|href| (href, Change::Modified)));

        // A full list reports a deletion by omitting the item.
        if is_full_list {
            let live = known.iter().filter(|(_, item)| item.etag.is_some()).map(|(href, _)| href);
            let expected = live.chain(self.pending.keys()).chain(self.refused.keys());
            deleted.extend(expected.filter(|href| !changed.contains_key(*href)).cloned());
        }
        if !deleted.is_empty() {
            // An item may have been refused only because a deleted one had the same UID.
            let refused = std::mem::take(&mut self.refused).into_iter();
            self.pending.extend(refused.map(|(href, item)| (href, item.change)));
        }

        let changed = changed.into_iter().map(|(href, etag)| (href, Some(etag)));
        for (href, etag) in changed.chain(deleted.into_iter().map(|href| (href, None))) {
            if etag.is_none() {
                self.found_copies.remove(&href);
            }
            let known_etag = known.get(&href).and_then(|item| item.etag.as_ref());
            if known_etag == etag.as_ref() {
                self.pending.remove(&href);
            } else {
                let change = if etag.is_some() { Change::Modified } else { Change::Deleted };
                self.pending.insert(href, change);
            }
        }

        if may_be_restored {
            // Only missing items and earlier versions stay held.
            self.to_hold.extend(self.pending.keys().cloned());
        }
    }

    /// Queues unchanged items that need another import: copies whose event has now arrived, and requested rereads.
    pub(super) fn add_rereads(&mut self, mirror: &Mirror) -> Result<(), DeliveryError> {
        for (href, copy) in &mut self.found_copies {
            if copy.is_early && Reader::office(&*mirror.disk).event(&copy.uid)?.is_some() {
                copy.is_early = false;
                self.pending.entry(href.clone()).or_insert(Change::Modified);
            }
        }

        self.rereads.append(&mut lock(&mirror.rereads));
        for href in &self.rereads {
            self.pending.entry(href.clone()).or_insert(Change::Modified);
        }
        Ok(())
    }

    pub(super) fn add(&mut self, href: String, change: Change) {
        self.pending.insert(href, change);
    }

    /// Takes effect with the next [`Self::add_rereads`].
    pub(super) fn request_reread(&mut self, href: String) {
        self.rereads.insert(href);
    }

    // Pending items.

    pub(super) fn pending(&self) -> impl Iterator<Item = (&String, Change)> {
        self.pending.iter().map(|(href, change)| (href, *change))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    pub(super) fn is_deleted(&self, href: &str) -> bool {
        self.pending.get(href) == Some(&Change::Deleted)
    }

    pub(super) fn is_reread(&self, href: &str) -> bool {
        self.rereads.contains(href)
    }

    /// The item, if it came in full with this poll's list.
    pub(super) fn take_listed(&mut self, href: &str) -> Option<Resource> {
        self.listed.remove(href)
    }

    /// Remembers which office marked the item as its copy, if any.
    pub(super) fn note_watermark(
        &mut self,
        mirror: &Mirror,
        href: &str,
        uid: &str,
        found: &Resource,
    ) -> Result<(), DeliveryError> {
        if let Some(writer) = found.identity.writer(uid) {
            let is_early = Reader::office(&*mirror.disk).event(uid)?.is_none();
            let copy = FoundCopy { uid: uid.to_owned(), writer: writer.to_owned(), is_early };
            self.found_copies.insert(href.to_owned(), copy);
        }
        Ok(())
    }

    /// The office that marked a pending item as its copy of this event.
    pub(super) fn writer_of(&self, href: &str, uid: &str) -> Option<&String> {
        self.found_copies.get(href).filter(|copy| copy.uid == uid).map(|copy| &copy.writer)
    }

    // Items to hold.

    /// These items are to be held instead of imported.
    pub(super) fn hold(&mut self, hrefs: impl IntoIterator<Item = String>) {
        self.to_hold.extend(hrefs);
    }

    pub(super) fn release(&mut self, href: &str) {
        self.to_hold.remove(href);
    }

    pub(super) fn must_hold(&self, href: &str) -> bool {
        self.to_hold.contains(href)
    }

    /// Only a pending item can be held.
    pub(super) fn forget_settled_holds(&mut self) {
        self.to_hold.retain(|href| self.pending.contains_key(href));
    }

    pub(super) fn has_holds_or_deletions(&self) -> bool {
        !self.to_hold.is_empty() || self.pending.values().any(|change| *change == Change::Deleted)
    }

    // Outcomes.

    /// Forgets an item that the core has decided on.
    pub(super) fn finish(&mut self, href: &str) {
        self.pending.remove(href);
        self.refused.remove(href);
        self.found_copies.remove(href);
        self.to_hold.remove(href);
        self.rereads.remove(href);
    }

    /// Sets an item aside until it changes again.
    pub(super) fn refuse(&mut self, href: String, reason: DeliveryError) {
        self.rereads.remove(&href);
        let change = self.pending.remove(&href).unwrap_or(Change::Deleted);
        self.refused.insert(href, RefusedItem { change, reason });
    }

    /// The refused items, with their reasons.
    pub(super) fn refusals(&self) -> impl ExactSizeIterator<Item = (&String, &DeliveryError)> {
        self.refused.iter().map(|(href, item)| (href, &item.reason))
    }

    /// Why an item is refused, unless the next poll fetches it again.
    pub(super) fn lasting_refusal(&self, href: &str) -> Option<&DeliveryError> {
        let is_retried = self.failed_fetches.iter().any(|failed| failed == href);
        if is_retried {
            return None;
        }
        self.refused.get(href).map(|item| &item.reason)
    }

    /// Has the next poll fetch an item again, although it is refused.
    pub(super) fn retry_fetch(&mut self, href: String) {
        self.failed_fetches.push(href);
    }

    /// Notes why an item stays pending.
    pub(super) fn block(&mut self, reason: DeliveryError) {
        self.blocked = Some(reason);
    }

    /// Drops what lasts for one poll. Returns the reason for an item that was blocked.
    pub(super) fn end_poll(&mut self) -> Option<DeliveryError> {
        self.listed.clear();
        self.blocked.take()
    }
}
