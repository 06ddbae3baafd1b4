//! The shared connector for Microsoft 365 and Google calendars. A [`Service`] supplies each one's fields and requests, and
//! [`Cloud`] builds a [`Remote`] from them.
//!
//! Both store an event in their own fields, and each changed occurrence as a separate item. This file reads items and compares
//! them with Fasti's events, and [`mod@write`] patches the differing fields. It never writes attendees or reminders. An invitee's
//! copy gets only a note, which is never read as part of the event.
//!
//! In this file, `there` and `theirs` are the service's version of an event. `here`, `ours` and `wanted` are Fasti's.

mod api;
mod event;
mod google;
mod meeting;
mod microsoft;
mod note;
mod outlook_uid;
mod pattern;
mod sealed_parts;
mod service;
mod stored;
mod teams;
mod throttle;
mod write;

use std::collections::BTreeSet;
use std::time::Duration;

use fasti_calendar::{Object, Zone, ical};
use fasti_events::status::Status;
use fasti_outbound::error::{CalendarError, CheckError, DeliveryError, EventError, Retry};
use fasti_outbound::outcome::Pending;
use futures::future::join_all;
use hyper::StatusCode;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use self::api::path_of;
use self::event::{Event, Fields};
pub(crate) use self::google::Google;
pub(crate) use self::microsoft::Microsoft;
use self::service::Service;
use self::stored::{Item, Stored};
use crate::remote::parts::Parts;
use crate::remote::{
    Changes, Fetched, Limits, Options, Remote, Resource, Write, Written, event_in,
};

/// It begins like the core's notes, which every import removes. Outlook's categories cannot have commas or semicolons.
const ROOM_NOTE: &str =
    "[Fasti] An edit in this calendar books no room: only the organizer can add one.";

/// A calendar in Microsoft 365 or Google.
pub(crate) struct Cloud<S> {
    service: S,
    /// The time zone for floating events, which neither service supports.
    zone: Zone,
}

impl<S: Service> Remote for Cloud<S> {
    fn open<'a>(&'a self, _: Option<&'a str>) -> Pending<'a, String> {
        Box::pin(async { Ok(self.service.api().url("", &[])) })
    }

    fn test(&self) -> Pending<'_, String> {
        Box::pin(self.service.test())
    }

    fn changes<'a>(&'a self, token: Option<&'a str>) -> Pending<'a, Changes> {
        Box::pin(self.service.changes(token))
    }

    fn fetch<'a>(&'a self, hrefs: &'a [String]) -> Pending<'a, Vec<Fetched>> {
        Box::pin(async move {
            let mut fetched = Vec::new();
            let mut rate_limit = None;
            let results = join_all(hrefs.iter().map(|id| self.service.get(id))).await;
            for (id, result) in hrefs.iter().zip(results) {
                let found = match result {
                    Ok(found) => found.map_err(DeliveryError::from),
                    Err(error) if matches!(error.retry(), Retry::After(_)) => {
                        rate_limit = Some(error);
                        continue;
                    }
                    // One event's failure does not block the others.
                    Err(error) => Err(error),
                };
                fetched.push((id.clone(), found.map(|stored| stored?.resource())));
            }

            // A rate limit may leave out some events, but never all.
            match rate_limit {
                Some(error) if fetched.is_empty() => Err(error),
                _ => Ok(fetched),
            }
        })
    }

    fn find<'a>(&'a self, uid: &'a str) -> Pending<'a, Option<(String, Resource)>> {
        Box::pin(async move {
            let stored = self.with_uid(uid, |_| true).await?;
            Ok(stored.and_then(|stored| Some((stored.id.clone(), stored.resource()?))))
        })
    }

    fn others_with_uid<'a>(
        &'a self,
        uid: &'a str,
        href: &'a str,
    ) -> Pending<'a, Vec<(String, Resource)>> {
        Box::pin(async move {
            let mut others = Vec::new();
            for id in self.service.find(uid).await? {
                if id != href
                    && let Ok(Some(stored)) = self.service.get(&id).await?
                    && stored.has_uid(uid)
                {
                    others.extend(stored.resource().map(|resource| (id, resource)));
                }
            }
            Ok(others)
        })
    }

    fn has_moved<'a>(&'a self, href: &'a str) -> Pending<'a, bool> {
        Box::pin(self.service.has_moved(href))
    }

    fn differs(&self, text: &str, there: Option<&Resource>) -> Result<bool, EventError> {
        let there = match there {
            Some(resource) => self.to_service_event(&resource.text)?,
            None => None,
        };
        let mut wanted = self.to_service_event(text)?;
        if let Some(wanted) = &wanted {
            // Fails if the service cannot store the event.
            self.service.body(&wanted.main)?;
        }
        Ok(!self.is_done(wanted.as_mut(), there.as_ref())?)
    }

    fn write_stale<'a>(&'a self, href: &'a str) -> Option<Pending<'a, ()>> {
        Some(Box::pin(async move {
            let stored = self.read(href).await?.ok_or(CalendarError::MissingAfterWrite)?;
            let there = stored.event.ok_or(CalendarError::MissingAfterWrite)?.main;
            let rename = |place: &str| {
                let wanted = Fields { location: place.to_owned(), ..there.clone() };
                self.difference(Some(&there), &wanted)
            };

            // The first write outdates the ETag. Its failure must not pass for the second one's.
            let first = self.service.api().patch(href, &stored.etag, rename("Current")?).await;
            first.map_err(|error| match error {
                DeliveryError::Conflict(_) => CheckError::EtagMismatch.into(),
                other => other,
            })?;
            self.service.api().patch(href, &stored.etag, rename("Stale")?).await.map(drop)
        }))
    }

    fn address(&self) -> Option<&str> {
        Some(self.service.address())
    }

    fn limits(&self) -> Limits {
        S::LIMITS
    }

    fn write<'a>(&'a self, write: Write<'a>) -> Pending<'a, Written> {
        Box::pin(async move {
            match self.put(write).await {
                // Another office may have just created the same event.
                Err(DeliveryError::Conflict(StatusCode::CONFLICT)) => self.put(write).await,
                result => result,
            }
        })
    }

    fn set_room_note<'a>(&'a self, href: &'a str, is_shown: bool) -> Pending<'a, ()> {
        Box::pin(async move {
            let api = self.service.api();
            let url = api.url(&path_of(href), &[]);
            let Some(found) = api.get(url).await? else { return Ok(()) };
            let Item { etag, fields, meeting, .. } = self.service.item(&found, None)?;
            if fields.is_some()
                && meeting.is_some_and(|meeting| meeting.owner.invitee().is_some())
                && let Some(patch) = self.service.room_note(&found, is_shown)
            {
                api.patch_quietly(href, &etag, patch).await?;
            }
            Ok(())
        })
    }

    fn delete<'a>(&'a self, href: &'a str) -> Pending<'a, ()> {
        Box::pin(self.service.api().delete(href, None))
    }

    /// Drops the preserved iCalendar lines, because Fasti itself generated the text.
    fn event_in(&self, text: &str) -> Result<Object, EventError> {
        let mut event = event_in(text)?;
        event.shift_remove(ical::KEPT);
        Ok(event)
    }

    fn interval(&self, token: Option<&str>, offices: u32) -> Duration {
        self.service.interval(token, offices)
    }

    fn parts(&self, text: &str) -> Option<Parts> {
        let event = event_in(text).ok()?;
        let event = Event::of(&event, &self.zone).ok()?;
        sealed_parts::of(&event, &self.service)
    }

    fn is_unfinished(&self, here: &Object, there: &Object) -> bool {
        let Ok(mut ours) = Event::of(here, &self.zone) else { return false };
        let Ok(theirs) = Event::of(there, &self.zone) else { return false };
        ours.adopt_form_of(&theirs);

        // A creation that stopped halfway has the right series, and the occurrences that differ are still regular ones.
        let unwritten = self.occurrences_to_write(&theirs, &ours);
        !Status::has_cancellation(here)
            && !ours.changed.is_empty()
            && unwritten.iter().all(|id| !theirs.changed.contains_key(id))
            && self.difference(Some(&theirs.main), &ours.main).is_ok_and(|patch| patch.is_empty())
    }

    fn align(&self, here: &Object, before: &mut Object, after: &mut Object) {
        if let Ok(mut ours) = Event::of(here, &self.zone)
            && let Ok(old) = Event::of(before, &self.zone)
            && let Ok(new) = Event::of(after, &self.zone)
        {
            ours.adopt_form_of(&new);
            // A start means nothing without its zone, which may be another one in the service.
            if old.main.start != new.main.start && ours.main.zone != new.main.zone {
                before.insert("timeZone".into(), json!(here.get("timeZone")));
            }
            for id in self.left_by_interrupted_write(&ours, &old, &new) {
                event::forget_override(before, id);
                event::forget_override(after, id);
            }
        }

        // A service has only one location, which stands for the first one in Fasti.
        let locations = here.get("locations").and_then(Value::as_object);
        if let Some(id) = locations.and_then(|locations| locations.keys().next()) {
            for version in [before, after] {
                if let Some(places) = version.get_mut("locations") {
                    *places = json!({ id: places[event::LOCATION].take() });
                }
            }
        }
    }
}

impl<S: Service> Cloud<S> {
    pub(crate) fn new(service: S, options: &Options) -> Self {
        Self { service, zone: options.zone() }
    }

    /// Reads an event with its changed occurrences, and fails if it cannot be understood.
    async fn read(&self, id: &str) -> Result<Option<Stored>, DeliveryError> {
        let parsed = self.service.get(id).await?;
        Ok(parsed?)
    }

    /// The first acceptable event with this UID. It may come from an attempt whose response was lost.
    async fn with_uid(
        &self,
        uid: &str,
        is_acceptable: impl Fn(&Stored) -> bool,
    ) -> Result<Option<Stored>, DeliveryError> {
        for id in self.service.find(uid).await? {
            if let Some(stored) = self.read(&id).await?
                && stored.has_uid(uid)
                && is_acceptable(&stored)
            {
                return Ok(Some(stored));
            }
        }
        Ok(None)
    }

    /// Converts iCalendar to the service's fields. `None` for a canceled event or a task, which the service does not store.
    fn to_service_event(&self, text: &str) -> Result<Option<Event>, EventError> {
        let event = event_in(text)?;
        if Status::has_cancellation(&event) || event.get("@type") != Some(&json!("Event")) {
            return Ok(None);
        }
        Event::of(&event, &self.zone).map(Some)
    }

    /// The occurrences that a write of Fasti's had yet to update when it stopped after changing the series from `old` to
    /// `new`. Their state is not a user's edit.
    fn left_by_interrupted_write(&self, ours: &Event, old: &Event, new: &Event) -> Vec<DateTime> {
        let body = |event: &Event| self.service.body(&event.main).ok();
        let became_ours = body(old) != body(new) && body(ours) == body(new);
        if !became_ours {
            return Vec::new();
        }

        let dropped_or_unchanged = old
            .changed
            .iter()
            .filter(|(id, earlier)| new.changed.get(*id).is_none_or(|later| later == *earlier));
        dropped_or_unchanged.map(|(id, _)| *id).collect()
    }

    /// Whether nothing needs to be written. Also applies [`Event::adopt_form_of`].
    fn is_done(
        &self,
        wanted: Option<&mut Event>,
        there: Option<&Event>,
    ) -> Result<bool, EventError> {
        Ok(match (wanted, there) {
            (Some(wanted), Some(there)) => {
                wanted.adopt_form_of(there);
                self.difference(Some(&there.main), &wanted.main)?.is_empty()
                    && self.occurrences_to_write(there, wanted).is_empty()
            }
            (wanted, there) => wanted.is_none() && there.is_none(),
        })
    }

    /// The recurrence IDs of the occurrences that differ between the two versions.
    fn occurrences_to_write(&self, there: &Event, wanted: &Event) -> BTreeSet<DateTime> {
        let body =
            |event: &Event, id| event.occurrence(id).map(|fields| self.service.body(&fields));
        let ids = there.changed.keys().chain(wanted.changed.keys()).copied();
        ids.filter(|id| body(there, *id) != body(wanted, *id)).collect()
    }

    /// The patch that turns `there` into `wanted`.
    fn difference(&self, there: Option<&Fields>, wanted: &Fields) -> Result<Object, EventError> {
        /// The services validate these against each other, so a patch has all of them or none.
        const TOGETHER: [&str; 3] = ["start", "end", "isAllDay"];

        let there = there.and_then(|fields| self.service.body(fields).ok()).unwrap_or_default();
        let mut body = self.service.body(wanted)?;
        // Null removes a field.
        for name in there.keys() {
            body.entry(name).or_insert(Value::Null);
        }

        let moves = TOGETHER.iter().any(|name| there.get(*name) != body.get(*name));
        body.retain(|name, value| {
            let is_part_of_move = moves && TOGETHER.contains(&name.as_str());
            there.get(name) != Some(value) || is_part_of_move
        });
        Ok(body)
    }
}

/// The error for an event that has changed in the service since it was read.
fn remote_conflict() -> DeliveryError {
    DeliveryError::Conflict(StatusCode::PRECONDITION_FAILED)
}
