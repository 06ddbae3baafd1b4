//! Decides which of Fasti's events a remote item is, when several UIDs could name it. An *item* is an event as the server
//! stores it, and its *href* is the server's name for it.
//!
//! Outlook lets several items claim one UID: users copy items, and concurrent requests can both create one. A creation ID,
//! which names the request that created an item, tells these apart, because a user's copy inherits it. Of Fasti's own
//! duplicates every office keeps the oldest, so that they never delete all of them.

use fasti_core::command::CopyOwner;
use fasti_core::query::Reader;

use super::Mirror;
use crate::error::DeliveryError;
use crate::remote::{Identity, Resource};

/// How a newly seen item relates to the event whose UID it carries.
#[derive(PartialEq, Eq)]
pub(super) enum Claim {
    /// It is the event's item.
    Original,
    /// It is the event's item, and the one that this office has used is a duplicate.
    Supersedes,
    /// Fasti created it beside an older item.
    Duplicate,
    /// A user's copy, which is a separate event with this UID.
    Copy(String),
    /// It equals the item at this href, and an office on Fasti 0.2 may rely on either.
    Ambiguous(String),
}

impl Mirror {
    /// Compares an item with the others that claim its UID.
    pub(super) async fn claim(
        &self,
        uid: &str,
        href: &str,
        found: &Resource,
    ) -> Result<Claim, DeliveryError> {
        let identity = &found.identity;
        // The UID that the item gets if it is a user's copy. Without one, its claim is not in doubt.
        let Some(own) = &identity.if_copied else { return Ok(Claim::Original) };
        if own == uid || self.holds(href, uid) {
            return Ok(Claim::Original);
        }

        let others = self.remote.others_with_uid(uid, href).await?;
        let is_older =
            |id: &str, other: &Resource| (other.identity.created, id) < (identity.created, href);
        let is_source = |(id, other): &(String, Resource)| {
            let has_same_creation = other.identity.creation == identity.creation;
            has_same_creation && (is_older(id, other) || self.holds(id, uid))
        };
        if identity.creation.is_some() && others.iter().any(is_source) {
            return Ok(Claim::Copy(own.clone()));
        }
        // Fasti created this series to replace one that still exists.
        if others.iter().any(|(id, _)| identity.replaces.as_ref() == Some(id)) {
            return Ok(Claim::Original);
        }

        let others = self.without_copies(uid, others)?;
        let mut older = others.iter().filter(|(id, other)| is_older(id, other));
        if older.clone().any(|(_, other)| is_duplicate(found, other)) {
            return Ok(Claim::Duplicate);
        }

        // The rival is the item that this office uses for the event, or else an older one.
        let current = others.iter().find(|(id, _)| self.holds(id, uid));
        Ok(match current.or_else(|| older.next()) {
            None => Claim::Original,
            Some((id, other)) if !is_older(id, other) && is_duplicate(other, found) => {
                Claim::Supersedes
            }
            Some((id, other)) if other.etag == found.etag => Claim::Ambiguous(id.clone()),
            Some(_) => Claim::Copy(own.clone()),
        })
    }

    /// The href of the event's remaining item, if the deleted one had a duplicate.
    pub(super) async fn survivor(
        &self,
        uid: &str,
        deleted: &str,
    ) -> Result<Option<String>, DeliveryError> {
        let others = self.remote.others_with_uid(uid, deleted).await?;
        let hrefs = self.without_copies(uid, others)?.into_iter().map(|(href, _)| href);
        // `false` sorts first, so the item that this office already uses is preferred.
        Ok(hrefs.min_by_key(|href| !self.holds(href, uid)))
    }

    /// Whether this href held this event when it was last read or written.
    pub(super) fn holds(&self, href: &str, uid: &str) -> bool {
        self.known().get(href).is_some_and(|known| known.uid == uid && known.etag.is_some())
    }

    /// Drops the items that have become separate events.
    fn without_copies(
        &self,
        uid: &str,
        items: Vec<(String, Resource)>,
    ) -> Result<Vec<(String, Resource)>, DeliveryError> {
        let mut kept = Vec::new();
        for (href, item) in items {
            if self.established_uid(&href, &item.identity)?.is_none_or(|own| own == uid) {
                kept.push((href, item));
            }
        }
        Ok(kept)
    }

    /// The UID that Fasti already uses for a resource, if any.
    pub(super) fn established_uid(
        &self,
        href: &str,
        identity: &Identity,
    ) -> Result<Option<String>, DeliveryError> {
        let candidates = || identity.if_copied.iter().chain(&identity.uids);
        if let Some(known) = self.known().get(href)
            && candidates().any(|uid| *uid == known.uid)
        {
            return Ok(Some(known.uid.clone()));
        }
        for uid in candidates() {
            if Reader::office(&*self.disk).event(uid)?.is_some() {
                return Ok(Some(uid.clone()));
            }
        }
        Ok(None)
    }
}

/// Whether a redundant request from Fasti created `item`, and it has no guests that a deletion would affect.
fn is_duplicate(item: &Resource, original: &Resource) -> bool {
    let Some(creation) = &item.identity.creation else { return false };
    let first = original.identity.creation.as_ref();
    let is_retry = first.is_some_and(|first| first.transaction() == creation.transaction());

    let has_no_guests = item.owner == CopyOwner::Shared;
    let is_from_other_request = first != Some(creation);
    let is_redundant = is_retry || item.etag == original.etag;
    has_no_guests && is_from_other_request && is_redundant
}
