//! Fetches changed items, and decides which event each one is. An item stays queued in `pending` until its outcome is recorded.
//!
//! A poll calls [`Importer::import_batch`] twice. The first pass sets aside the *suspects*: items that are back at an earlier
//! version. The poll then decides whether to hold them for an operator as a restored backup, and the second pass takes them.

use std::collections::BTreeMap;

use fasti_calendar::Object;
use fasti_events::status::Status;
use fasti_model::command::CopyOutcome;
use fasti_model::systems::Direction;
use fasti_outbound::error::{DeliveryError, ImportError};
use fasti_outbound::import::Refusal;
use futures::future::join_all;
use serde_json::json;

use super::queue::Change;
use super::{Importer, Missing, Suspects, uid_of};
use crate::mirror::identity::UidRelation;
use crate::mirror::{KnownResource, check, lock};
use crate::remote::{Fetched, Resource};

/// A fetched item, with the event to import from it.
struct Candidate {
    found: Resource,
    event: Object,
    /// How the item relates to others that carry the same UID.
    claim: UidRelation,
}

impl Importer {
    /// Imports the items at these hrefs, and returns those that no longer exist.
    ///
    /// With `suspects`, an item that is back at an earlier version is added there and not imported.
    pub(super) async fn import_batch(
        &mut self,
        hrefs: &[String],
        mut suspects: Option<&mut Suspects>,
    ) -> Result<Vec<Missing>, DeliveryError> {
        let mut by_uid = BTreeMap::new();
        let mut missing = Vec::new();
        for (href, found) in self.fetch(hrefs).await? {
            let known = self.mirror.known().get(&href).filter(|item| item.etag.is_some()).cloned();
            let candidate = match (found, known) {
                (Ok(None), Some(known)) => {
                    self.queue.add(href.clone(), Change::Deleted);
                    missing.push(Missing { href, known });
                    continue;
                }
                // The item was deleted before it was ever imported.
                (Ok(None), None) => Ok(None),
                (Ok(Some(found)), Some(known))
                    if self.is_unchanged(&known, &found)? && !self.queue.is_reread(&href) =>
                {
                    Ok(None)
                }
                (Ok(Some(found)), _) => self.resolve_item(&href, found).await,
                (Err(reason), _) => Err(reason),
            };

            match candidate {
                Ok(Some(candidate)) if !uid_of(&candidate.event).starts_with(check::UID_PREFIX) => {
                    let uid = uid_of(&candidate.event);
                    self.queue.note_watermark(&self.mirror, &href, uid, &candidate.found)?;
                    if !self.postpone_if_reverted(&href, &candidate, suspects.as_deref_mut())? {
                        // A second item with the same UID stays pending, until the first is known.
                        by_uid.entry(uid.to_owned()).or_insert((href, candidate));
                    }
                }
                // There is nothing to import, or it is the temporary series of a connection check.
                Ok(_) => self.record_outcome(href, Ok(CopyOutcome::Decided))?,
                Err(reason) => {
                    // An invalid item stays invalid until it changes. Other failures are retried by the next poll.
                    if !matches!(reason, DeliveryError::Event(_) | DeliveryError::Import(_)) {
                        self.queue.retry_fetch(href.clone());
                    }
                    self.record_outcome(href, Err(Refusal::Permanent(reason)))?;
                }
            }
        }

        // The order of `hrefs` puts a shortened series before the new one that continues it.
        let mut candidates = Vec::from_iter(by_uid.into_values());
        candidates.sort_by_key(|(href, _)| hrefs.iter().position(|other| other == href));
        self.import_together(candidates).await?;
        Ok(missing)
    }

    /// Adds an item to `suspects` if it is back at an earlier version, and returns whether it did.
    /// An item that is not at an earlier version no longer needs a hold.
    fn postpone_if_reverted(
        &mut self,
        href: &str,
        candidate: &Candidate,
        suspects: Option<&mut Suspects>,
    ) -> Result<bool, DeliveryError> {
        let Some(record) = self.reverted_by(uid_of(&candidate.event), &candidate.found)? else {
            self.queue.release(href);
            return Ok(false);
        };
        let Some(suspects) = suspects else { return Ok(false) };

        if record.is_canceled() {
            suspects.revived.push(href.to_owned());
        } else {
            suspects.reverted.push(href.to_owned());
        }
        Ok(true)
    }

    /// Imports candidates, by href, concurrently, so that the core can take them in one step.
    async fn import_together(
        &mut self,
        candidates: Vec<(String, Candidate)>,
    ) -> Result<(), DeliveryError> {
        let mut hrefs = Vec::new();
        let mut imports = Vec::new();
        for (href, Candidate { found, event, claim }) in candidates {
            hrefs.push(href.clone());
            imports.push(self.import_item(href, found, event, claim));
        }

        for (href, outcome) in hrefs.into_iter().zip(join_all(imports).await) {
            self.record_outcome(href, outcome)?;
        }
        Ok(())
    }

    /// Whether the item is as it was at its last sync.
    ///
    /// Earlier releases missed the rooms of occurrences and of hidden guest lists, so such an item now gets another ETag without
    /// an edit. Those rooms wait for the item's next change, because booking them at the upgrade could rewrite the item, and so
    /// mail its guests.
    fn is_unchanged(&self, known: &KnownResource, found: &Resource) -> Result<bool, DeliveryError> {
        let has_same_etag = known.etag.as_ref() == Some(&found.etag);
        if has_same_etag || !found.identity.has_rooms {
            return Ok(has_same_etag);
        }
        let last = self.mirror.last_record(self.subscription.id, &known.uid)?;
        Ok(last.is_some_and(|last| {
            !last.has_rooms && !last.is_held() && last.revision == found.identity.revision
        }))
    }

    /// Fetches the items that the list of changes did not have in full. A listed item is used only if it is new to Fasti,
    /// because a delivery may have changed any other since the listing.
    async fn fetch(&mut self, hrefs: &[String]) -> Result<Vec<Fetched>, DeliveryError> {
        let mut fetched = Vec::new();
        let mut rest = Vec::new();
        for href in hrefs {
            if let Some(found) = self.queue.take_listed(href)
                && !self.mirror.known().contains_key(href)
                && let Ok(event) = self.identified(href, &found)
                && self.mirror.last_sync(self.subscription.id, uid_of(&event))?.is_none()
            {
                fetched.push((href.clone(), Ok(Some(found))));
            } else {
                rest.push(href.clone());
            }
        }
        if !rest.is_empty() {
            fetched.extend(self.mirror.remote.fetch(&rest).await?);
        }
        Ok(fetched)
    }

    /// The resource's event, with the UID that Fasti has or will have for it.
    pub(super) fn identified(&self, href: &str, found: &Resource) -> Result<Object, DeliveryError> {
        let mut event = self.event_in(&found.text)?;
        let established = self.mirror.established_uid(href, &found.identity)?;
        let uid = established.unwrap_or_else(|| uid_of(&event).to_owned());
        event.insert("uid".into(), json!(uid));
        Ok(event)
    }

    /// The event to import from an item. Fasti's own duplicates are deleted instead.
    async fn resolve_item(
        &self,
        href: &str,
        found: Resource,
    ) -> Result<Option<Candidate>, DeliveryError> {
        if found.identity.is_ignored {
            return Ok(None);
        }
        let mut event = self.identified(href, &found)?;
        let uid = uid_of(&event).to_owned();

        // An invitation to one occurrence is a duplicate once Fasti has the series: it is skipped, or canceled if it was
        // already imported. A room's invitation must stay an event, so that it books the room.
        if let Some(series) = &found.identity.series
            && self.subscription.filter.room.is_none()
        {
            lock(&self.mirror.occurrence_invitations).insert((series.clone(), href.to_owned()));
            if !self.is_canceled_here(series)? {
                if self.is_canceled_here(&uid)? {
                    return Ok(None);
                }
                Status::cancel(&mut event);
            }
        }

        let claim = self.mirror.claim(&uid, href, &found).await?;
        match &claim {
            UidRelation::Original | UidRelation::Supersedes => {}
            UidRelation::Copy(own) => event["uid"] = json!(own),
            UidRelation::Duplicate => return self.delete_duplicate(href).await.map(|()| None),
            UidRelation::Ambiguous(other) => {
                return Err(ImportError::DuplicateUid { href: other.clone(), uid }.into());
            }
        }
        Ok(Some(Candidate { found, event, claim }))
    }

    /// Deletes a redundant item, unless the calendar is receive-only.
    pub(super) async fn delete_duplicate(&self, href: &str) -> Result<(), DeliveryError> {
        if self.mirror.options.direction == Direction::Both {
            self.mirror.remote.delete(href).await?;
        }
        Ok(())
    }
}
