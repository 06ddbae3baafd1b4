//! Decides which of Fasti's events a remote item is, when several UIDs could name it.
//!
//! Outlook lets several items claim one UID: users copy items, and concurrent requests can both create one. A creation ID,
//! which names the request that created an item, tells these apart, because a user's copy inherits it. Of Fasti's own
//! duplicates every office keeps the oldest, so that they never delete all of them.

use fasti_model::command::CopyOwner;
use fasti_outbound::error::DeliveryError;
use fasti_query::Reader;

use super::Mirror;
use crate::remote::{Identity, Resource};

/// How a newly seen item relates to the event whose UID it carries.
#[derive(PartialEq, Eq)]
pub(super) enum UidRelation {
    /// It is the event's item.
    Original,
    /// It is the event's item, and the one that this office has used is a duplicate.
    Supersedes,
    /// Fasti created it beside an older item.
    Duplicate,
    /// A user's copy, which is a separate event with the given UID.
    Copy(String),
    /// It equals the item at this href, as release 0.2's duplicates do, and another office may rely on either.
    Ambiguous(String),
}

/// Another item that carries the same UID.
struct DuplicateItem {
    href: String,
    item: Resource,
}

impl Mirror {
    /// Compares an item with the others that claim its UID.
    pub(super) async fn claim(
        &self,
        uid: &str,
        href: &str,
        found: &Resource,
    ) -> Result<UidRelation, DeliveryError> {
        let identity = &found.identity;
        // The UID that the item gets if it is a user's copy. Without one, its claim is not in doubt.
        let Some(copy_uid) = &identity.uid_if_copied else { return Ok(UidRelation::Original) };
        if copy_uid == uid || self.has_event_at(href, uid) {
            return Ok(UidRelation::Original);
        }

        let rivals = self.rivals(uid, href).await?;
        // The href breaks ties, so that all offices agree.
        let is_older = |rival: &DuplicateItem| {
            (rival.item.identity.created, rival.href.as_str()) < (identity.created, href)
        };
        let is_in_use = |rival: &DuplicateItem| self.has_event_at(&rival.href, uid);

        // One request creates one item, so a second item with its creation ID is a user's copy.
        let is_source = |rival: &DuplicateItem| {
            let has_same_creation = rival.item.identity.creation == identity.creation;
            has_same_creation && (is_older(rival) || is_in_use(rival))
        };
        if identity.creation.is_some() && rivals.iter().any(is_source) {
            return Ok(UidRelation::Copy(copy_uid.clone()));
        }
        // Fasti created this series to replace one that still exists.
        if rivals.iter().any(|rival| identity.replaces.as_ref() == Some(&rival.href)) {
            return Ok(UidRelation::Original);
        }

        // Denver and Boston share the calendar, and both created the event at once. The newer item gives way.
        let rivals = self.without_copies(uid, rivals)?;
        let mut older = rivals.iter().filter(|rival| is_older(rival));
        if older.clone().any(|rival| is_duplicate(found, &rival.item)) {
            return Ok(UidRelation::Duplicate);
        }

        // The deciding rival is the item that this office uses for the event, or else an older one.
        let in_use = rivals.iter().find(|rival| is_in_use(rival));
        Ok(match in_use.or_else(|| older.next()) {
            None => UidRelation::Original,
            Some(rival) if !is_older(rival) && is_duplicate(&rival.item, found) => {
                UidRelation::Supersedes
            }
            // An Outlook item's ETag is a hash of its content.
            Some(rival) if rival.item.etag == found.etag => {
                UidRelation::Ambiguous(rival.href.clone())
            }
            Some(_) => UidRelation::Copy(copy_uid.clone()),
        })
    }

    /// The href of the event's remaining item, if the deleted one had a duplicate.
    pub(super) async fn survivor(
        &self,
        uid: &str,
        deleted: &str,
    ) -> Result<Option<String>, DeliveryError> {
        let rivals = self.rivals(uid, deleted).await?;
        let hrefs = self.without_copies(uid, rivals)?.into_iter().map(|rival| rival.href);
        // `false` sorts first, so the item that this office already uses is preferred.
        Ok(hrefs.min_by_key(|href| !self.has_event_at(href, uid)))
    }

    /// Whether this href had this event when it was last read or written.
    pub(super) fn has_event_at(&self, href: &str, uid: &str) -> bool {
        self.known().get(href).is_some_and(|known| known.uid == uid && known.etag.is_some())
    }

    /// The items other than `href` that carry this UID.
    async fn rivals(&self, uid: &str, href: &str) -> Result<Vec<DuplicateItem>, DeliveryError> {
        let others = self.remote.others_with_uid(uid, href).await?;
        Ok(others.into_iter().map(|(href, item)| DuplicateItem { href, item }).collect())
    }

    /// Drops the users' copies that have become separate events.
    fn without_copies(
        &self,
        uid: &str,
        rivals: Vec<DuplicateItem>,
    ) -> Result<Vec<DuplicateItem>, DeliveryError> {
        let mut kept = Vec::new();
        for rival in rivals {
            let established = self.established_uid(&rival.href, &rival.item.identity)?;
            if established.is_none_or(|established| established == uid) {
                kept.push(rival);
            }
        }
        Ok(kept)
    }

    /// The first of an item's possible UIDs that Fasti already uses: for this href, or else for any event.
    pub(super) fn established_uid(
        &self,
        href: &str,
        identity: &Identity,
    ) -> Result<Option<String>, DeliveryError> {
        let candidates = || identity.uid_if_copied.iter().chain(&identity.uids);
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
