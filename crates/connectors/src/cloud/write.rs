//! Writes an event to Microsoft 365 or Google, starting at [`Cloud::put`].
//!
//! A service stores a series as one item, and each changed occurrence as another, so a write can take several requests:
//!
//! 1. Read the event, and fail with a conflict unless it is the version that the caller expects.
//! 2. Create the series, or patch its differing fields with `If-Match`.
//! 3. Patch or delete each differing occurrence.
//!
//! Each request carries Fasti's [`Watermark`] where needed. The watermark's seal identifies the write, so that no office
//! imports it as a user's edit. In this file, `there` is the service's version of an event, and `wanted` is Fasti's. The
//! role of the calendar's owner is organizer or invitee, or `Shared` if the event has no guests.

use std::collections::VecDeque;

use fasti_calendar::Object;
use fasti_model::command::CopyOwner;
use fasti_outbound::error::{CalendarError, DeliveryError, EventError};
use hyper::{Method, StatusCode};
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::event::{self, Event, Fields};
use super::{Cloud, Item, Service, Stored, note, remote_conflict};
use crate::remote::{Resource, Write, Written, event_in};
use crate::watermark::Watermark;

impl<S: Service> Cloud<S> {
    /// Creates, updates or deletes an event, unless the service's version is not the expected one.
    pub(super) async fn put(&self, write: Write<'_>) -> Result<Written, DeliveryError> {
        let mut wanted = self.to_service_event(write.text)?;
        let stored = match (write.href, write.etag) {
            (Some(id), Some(_)) => self.read(id).await?,
            _ => {
                let found = self.find_unexpected(write).await?;
                // Another office imported this item as a user's copy. It would import a new one too, without end.
                if found.as_ref().is_some_and(|stored| (write.is_taken)(&stored.id)) {
                    return Ok(Written::Absent);
                }
                found
            }
        };

        // The caller decided by the owner's last known role that it may write, so the role must still be the same.
        let there = stored.as_ref().and_then(|stored| stored.event.as_ref());
        let owner = stored.as_ref().map(|stored| stored.owner.clone()).unwrap_or_default();
        let expected = if write.etag.is_some() { write.expected } else { None };
        let is_known_role =
            owner == CopyOwner::Shared || expected.is_some_and(|(_, known)| *known == owner);
        let is_invitation = owner.invitee().is_some();
        match there {
            None if is_invitation => return Ok(Written::Absent),
            Some(_) if is_invitation || !is_known_role => return Err(remote_conflict()),
            _ => {}
        }

        // A write is safe only over the expected values. Attendees' responses may have changed, because it leaves them alone.
        let is_done = self.is_done(wanted.as_mut(), there)?;
        let has_expected_values =
            || there.map(Event::written_tag).as_deref() == write.etag.map(event::written_part);
        if !is_done && !has_expected_values() {
            return Err(remote_conflict());
        }

        // `None` if the stored watermark needs no change.
        let watermark = stored
            .as_ref()
            .and_then(|old| write.watermark.over(&old.identity.watermark, write.uid, !is_done));
        let stored = match (wanted, stored) {
            (Some(wanted), Some(stored)) if !is_done || watermark.is_some() => {
                Some(self.overwrite(write, stored, &wanted, watermark).await?)
            }
            (Some(wanted), None) => {
                Some(self.create(write.uid, write.href, None, write.watermark, &wanted).await?)
            }
            (None, Some(stored)) if !is_done => {
                self.service.api().delete(&stored.id, Some(&stored.etag)).await?;
                None
            }
            (_, stored) => stored,
        };
        written(write, stored, expected.map(|(text, _)| text))
    }

    /// Looks for an item although the write expects none. An earlier attempt or another office may have created one.
    ///
    /// An item that belongs to another of Fasti's events is passed over, unless it is the user's copy that became this event.
    async fn find_unexpected(&self, write: Write<'_>) -> Result<Option<Stored>, DeliveryError> {
        let is_free = |stored: &Stored| !(write.is_taken)(&stored.id);
        let is_source =
            |stored: &Stored| stored.identity.uid_if_copied.as_deref() == Some(write.uid);
        self.with_uid(write.uid, |stored| is_free(stored) || is_source(stored)).await
    }

    /// Updates an existing or deleted event, and gives it a new `watermark` if there is one.
    async fn overwrite(
        &self,
        write: Write<'_>,
        mut stored: Stored,
        wanted: &Event,
        watermark: Option<Watermark>,
    ) -> Result<Stored, DeliveryError> {
        let mut patch = Object::new();
        if let Some(watermark) = watermark {
            if self.watermarks_series(&stored, wanted, &watermark)? {
                self.service.watermark(&mut patch, &watermark);
            }
            stored.identity.watermark = watermark;
        }

        // Reviving a deleted copy must not renew the invitations that its owner canceled.
        let revives_copy =
            S::CAN_RESTORE && stored.event.is_none() && write.watermark.copy.is_some();
        if revives_copy && !event_in(write.text)?.contains_key("participants") {
            patch.insert("attendees".into(), json!([]));
        }

        // A replacement must carry the UID that Fasti uses, which may be an older one.
        stored.uid = write.uid.to_owned();
        self.update(stored, wanted, patch).await
    }

    /// Whether the watermark goes on the event itself, and not only on changed occurrences. An update of a series can mail its
    /// attendees once for the series and once for each exception (Graph reference, "Update event").
    fn watermarks_series(
        &self,
        stored: &Stored,
        wanted: &Event,
        watermark: &Watermark,
    ) -> Result<bool, EventError> {
        let Some(there) = &stored.event else { return Ok(true) };
        let changes_series = watermark.partial != stored.identity.watermark.partial
            || !self.difference(Some(&there.main), &wanted.main)?.is_empty();
        // A deletion cannot carry a seal, so a series without attendees carries it instead.
        let deletes = self
            .occurrences_to_write(there, wanted)
            .into_iter()
            .any(|id| wanted.occurrence(id).is_none());
        let carries_deletion_seal = deletes && stored.owner == CopyOwner::Shared;
        Ok(changes_series || carries_deletion_seal)
    }

    /// Creates an event with its changed occurrences. See [`Service::identify`] for `previous` and `replaces`.
    async fn create(
        &self,
        uid: &str,
        previous: Option<&str>,
        replaces: Option<&str>,
        watermark: &Watermark,
        wanted: &Event,
    ) -> Result<Stored, DeliveryError> {
        let api = self.service.api();
        let mut body = self.service.body(&wanted.main)?;
        let creation = self.service.identify(&mut body, uid, previous, replaces);
        self.service.watermark(&mut body, watermark);
        let created = api.write(Method::POST, api.url("/events", &[]), None, body).await?;

        let mut stored = Stored::new(self.service.item(&created, None)?, uid);
        stored.identity.creation = creation;
        stored.identity.is_new = true;
        stored.identity.watermark.seal.clone_from(&watermark.seal);
        self.write_occurrences(stored, wanted).await
    }

    /// Patches one item. A change of only Fasti's note in the description keeps the formatting, and requests no mail.
    async fn patch(
        &self,
        (id, etag): (&str, &str),
        there: Option<&Fields>,
        wanted: &Fields,
        mut body: Object,
    ) -> Result<Value, DeliveryError> {
        if let Some(there) = there {
            self.service.complete_patch(id, there, &mut body).await?;
            if self.difference(Some(&note::without(there)), &note::without(wanted))?.is_empty() {
                return self.service.api().patch_quietly(id, etag, body).await;
            }
        }
        self.service.api().patch(id, etag, body).await
    }

    /// Patches the series, and then its occurrences. `body` has any further fields to patch.
    async fn update(
        &self,
        mut stored: Stored,
        wanted: &Event,
        mut body: Object,
    ) -> Result<Stored, DeliveryError> {
        let there = stored.event.as_ref().map(|event| &event.main);
        body.extend(self.difference(there, &wanted.main)?);
        if !body.is_empty() {
            let patched = self.patch((&stored.id, &stored.etag), there, &wanted.main, body).await?;
            let item = self.service.item(&patched, None)?;
            stored = self.after_series_patch(stored, item).await?;
        }

        // Outlook cannot restore a deleted occurrence.
        let is_restored = |(id, fields): (&DateTime, &Option<Fields>)| {
            fields.is_none() && wanted.occurrence(*id).is_some()
        };
        if !S::CAN_RESTORE
            && stored.event.as_ref().is_some_and(|event| event.changed.iter().any(is_restored))
        {
            return self.replace(stored, wanted).await;
        }
        self.write_occurrences(stored, wanted).await
    }

    /// The whole event, once its series has been `patched`. Fails if a user has changed it meanwhile.
    async fn after_series_patch(
        &self,
        before: Stored,
        patched: Item,
    ) -> Result<Stored, DeliveryError> {
        if before.event.as_ref().is_some_and(|event| event.changed.is_empty()) {
            return Ok(Stored { identity: before.identity, ..Stored::new(patched, &before.uid) });
        }

        // Changed occurrences may have followed the series, or have been dropped.
        let now = self.read(&before.id).await?.ok_or_else(remote_conflict)?;
        let event = now.event.as_ref().ok_or_else(remote_conflict)?;
        let is_explained = Some(&event.main) == patched.fields.as_ref()
            && before.event.as_ref().is_none_or(|old| event.follows_from(old));
        if !is_explained {
            return Err(remote_conflict());
        }
        Ok(Stored { uid: before.uid, ..now })
    }

    /// Replaces a series with a new one. The old one is deleted last, so that an interruption does not look like a deletion.
    async fn replace(&self, old: Stored, wanted: &Event) -> Result<Stored, DeliveryError> {
        // A new series would invite the guests again, and lose its online meeting.
        let has_attendees =
            old.owner != CopyOwner::Shared || old.event.as_ref().is_some_and(Event::has_rooms);
        if has_attendees || wanted.main.is_online {
            return Err(CalendarError::DeletedOccurrence.into());
        }

        let api = self.service.api();
        let is_unfinished = |other: &Stored| other.identity.replaces.as_ref() == Some(&old.id);
        let new = match self.with_uid(&old.uid, is_unfinished).await? {
            // Another office may already rely on it, and would take its deletion for a cancellation.
            Some(mut unfinished) => {
                let mut patch = Object::new();
                self.service.watermark(&mut patch, &old.identity.watermark);
                unfinished.identity.watermark = old.identity.watermark.clone();
                Box::pin(self.update(unfinished, wanted, patch)).await?
            }
            None => {
                self.create(&old.uid, Some(&old.id), Some(&old.id), &old.identity.watermark, wanted)
                    .await?
            }
        };

        // Graph ignores `If-Match` on DELETE, and the last read was several requests ago.
        if self.read(&old.id).await?.is_some_and(|now| now.etag != old.etag) {
            return Err(remote_conflict());
        }
        api.delete(&old.id, Some(&old.etag)).await?;
        Ok(new)
    }

    /// Writes the occurrences that differ. The result comes from the responses alone, because another read could include a
    /// user's edit.
    async fn write_occurrences(
        &self,
        mut stored: Stored,
        wanted: &Event,
    ) -> Result<Stored, DeliveryError> {
        let mut there = stored.event.clone().ok_or_else(remote_conflict)?;
        // Outlook refuses to move an occurrence past another one. So deletions go first, and a refused move is retried
        // for as long as others succeed.
        let mut queue = VecDeque::from_iter(self.occurrences_to_write(&there, wanted));
        queue.make_contiguous().sort_by_key(|id| wanted.occurrence(*id).is_some());

        let mut refusals = 0;
        while let Some(id) = queue.pop_front() {
            match self.write_occurrence(&stored, &mut there, wanted, id).await {
                Ok(()) => refusals = 0,
                Err(DeliveryError::Status { response, .. })
                    if response.status == StatusCode::BAD_REQUEST && refusals < queue.len() =>
                {
                    refusals += 1;
                    queue.push_back(id);
                }
                Err(error) => return Err(error),
            }
        }
        stored.event = Some(there);
        Ok(stored)
    }

    /// Patches or deletes one occurrence, and records the result in `there`.
    async fn write_occurrence(
        &self,
        stored: &Stored,
        there: &mut Event,
        wanted: &Event,
        id: DateTime,
    ) -> Result<(), DeliveryError> {
        let api = self.service.api();
        let found = self.service.occurrence(stored, id).await?;
        let found = found.ok_or(CalendarError::MissingOccurrence(id))?;
        let item = self.service.item(&found, Some(&there.main))?;
        if item.fields != there.occurrence(id) {
            return Err(remote_conflict());
        }

        let now = match wanted.occurrence(id) {
            Some(wanted) => {
                let mut body = self.difference(item.fields.as_ref(), &wanted)?;
                let seal = stored.identity.watermark.seal.clone();
                self.service.watermark(&mut body, &Watermark { seal, ..Watermark::default() });
                let patched =
                    self.patch((&item.id, &item.etag), item.fields.as_ref(), &wanted, body).await?;
                self.service.item(&patched, Some(&there.main))?.fields
            }
            None => api.delete(&item.id, Some(&item.etag)).await.map(|()| None)?,
        };
        there.set(id, now);
        Ok(())
    }
}

/// The result of a write that left the event as `stored`. `last_text` is the event at its last sync.
fn written(
    write: Write<'_>,
    stored: Option<Stored>,
    last_text: Option<&str>,
) -> Result<Written, DeliveryError> {
    let Some(Stored { id, event: Some(event), owner, mut identity, revision, .. }) = stored else {
        return Ok(Written::Absent);
    };
    identity.revision = Some(revision);
    identity.has_rooms = event.has_rooms();

    // The attendees stay as at the last sync, so that the next import sees the responses since then.
    let imported = match last_text {
        None | Some("") => Object::new(),
        Some(text) => event_in(text)?,
    };
    let (etag, text) = event.as_written(write.uid, write.etag.unwrap_or_default(), &imported);
    Ok(Written::There(id, Resource { etag, text, owner, identity }))
}
