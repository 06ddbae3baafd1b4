//! The Google Calendar API, version 3. Fasti's UID is an event's `iCalUID`, and sync tokens find the changes. Google
//! updates its own users' copies, and is asked to mail the other guests.
//!
//! Each item is one JSON object: an event, a series, or a changed occurrence, which has its series' `iCalUID`. This file converts
//! between items and the common [`Fields`], and lists them. The watermark and its seal are stored in extended properties.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use fasti_calendar::{Object, Zone, ical};
use fasti_model::systems::Direction;
use fasti_outbound::error::{CalendarError, DeliveryError, EventError};
use fasti_outbound::http::escaped;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::TargetError;
use fasti_outbound::target::example::GOOGLE as EXAMPLE;
use jiff::Timestamp;
use jiff::civil::DateTime;
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::api::{Api, list, no_calendar, path_of, text};
use super::event::{Event, Fields, Recurrence, object, tidy, zone};
use super::meeting::{Meeting, Person};
use super::{Item, ROOM_NOTE, Service, Stored, outlook_uid};
use crate::remote::{
    ANSWER_BYTES_MAX, ANSWERS_MAX, Changes, CreationId, INCREMENTAL_INTERVAL, Limits, Options,
    event_in,
};
use crate::watermark::Watermark;

/// The extended properties with the [`Watermark`]. They are shared, because private ones are specific to one calendar, and copies can move.
const WATERMARK: &str = "fastiCopy";
const PARTIAL: &str = "fastiPartial";
/// This one is private, so that guests' copies do not inherit it.
const SEAL: &str = "fastiSeal";
/// The iCalendar properties in which Google describes a series.
const LINES: [&str; 3] = ["RRULE", "RDATE", "EXDATE"];
/// The most changed occurrences that are read for one series. No log entry can hold more.
const EXCEPTIONS_MAX: usize = 5000;

/// Google allows an account 600 requests a minute, and charges a project for more than 1,000,000 a day
/// (developers.google.com/workspace/calendar/api/guides/quota). Polls at this spacing use at most half of each.
const POLL_SPACING: Duration = Duration::from_millis(200);
/// The longest interval for the sake of other offices, which may have no Google calendars at all.
const SHARED_INTERVAL_MAX: Duration = Duration::from_secs(60);

/// The number of Google calendars in this process.
static CALENDARS: AtomicU32 = AtomicU32::new(0);

pub(crate) struct Google {
    api: Api,
    /// The calendar's ID, which is its address in invitations.
    address: String,
    direction: Direction,
    /// The time zone for events that name none.
    zone: Zone,
}

impl Drop for Google {
    fn drop(&mut self) {
        CALENDARS.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Service for Google {
    const CAN_RESTORE: bool = true;
    /// Google cuts longer texts without an error.
    const LIMITS: Limits =
        Limits { title: Some(1024), location: Some(1024), description: Some(8192), days: None };

    fn api(&self) -> &Api {
        &self.api
    }

    fn address(&self) -> &str {
        &self.address
    }

    fn interval(&self, _: Option<&str>, offices: u32) -> Duration {
        poll_interval(CALENDARS.load(Ordering::Relaxed), offices)
    }

    async fn test(&self) -> Result<String, DeliveryError> {
        let page = self
            .api
            .get(self.api.url("/events", &[("maxResults", "1")]))
            .await?
            .ok_or_else(no_calendar)?;
        match (text(&page["accessRole"]), self.direction) {
            ("owner" | "writer", _) | ("reader", Direction::Receive) => {
                Ok(format!("{} is a calendar", page["summary"]))
            }
            _ => Err(CalendarError::ReadOnly.into()),
        }
    }

    async fn changes(&self, token: Option<&str>) -> Result<Changes, DeliveryError> {
        if let Some(token) = token
            && let Some(changes) = self.listed(&[("syncToken", token)]).await?
        {
            return Ok(changes);
        }
        Ok(Changes { is_full_list: true, ..self.listed(&[]).await?.ok_or_else(no_calendar)? })
    }

    async fn get(&self, id: &str) -> Result<Result<Option<Stored>, EventError>, DeliveryError> {
        let Some(main) = self.api.get(self.api.url(&path_of(id), &[])).await? else {
            return Ok(Ok(None));
        };
        if main["recurrence"].is_null() || main["status"] == "cancelled" {
            return Ok(self.stored(&main, &[]).map(Some));
        }

        // The list has the series too. That version is preferred, because it was read together with the occurrences.
        let all = self.with_uid(text(&main["iCalUID"])).await?;
        let main = all.iter().find(|item| item["id"] == id).unwrap_or(&main);
        Ok(self.stored(main, &all).map(Some))
    }

    async fn find(&self, uid: &str) -> Result<Vec<String>, DeliveryError> {
        let mut all = self.with_uid(uid).await?;
        // Fasti 0.1 gave Outlook's events a UID with a suffix, which Google's copy does not have.
        let global_id = outlook_uid::global_id(uid);
        if all.is_empty() && outlook_uid::legacy(&global_id) == uid {
            all = self.with_uid(&global_id).await?;
        }

        let events = all.into_iter().filter(|item| item["recurringEventId"].is_null());
        Ok(events.map(|event| text(&event["id"]).to_owned()).collect())
    }

    async fn occurrence(
        &self,
        series: &Stored,
        id: DateTime,
    ) -> Result<Option<Value>, DeliveryError> {
        let moment = series.event.as_ref().and_then(|event| event.main.clock()?.to_timestamp(id));
        let start = match moment {
            Some(moment) => moment.to_string(),
            None => id.date().to_string(),
        };

        let path = format!("{}/instances", path_of(&series.id));
        let url = self.api.url(&path, &[("originalStart", &start), ("showDeleted", "true")]);
        let page = self.api.get(url).await?;
        Ok(page.and_then(|page| list(&page["items"]).first().cloned()))
    }

    fn item(&self, event: &Value, series: Option<&Fields>) -> Result<Item, EventError> {
        let id = text(&event["id"]).to_owned();
        let etag = text(&event["etag"]).to_owned();
        let meeting = self
            .meeting(event)
            .map(|meeting| meeting.hiding_guests(event["guestsCanSeeOtherGuests"] == false));
        if event["status"] == "cancelled" {
            return Ok(Item { id, etag, fields: None, meeting });
        }

        let is_all_day = !event["start"]["date"].is_null();
        let named = text(&event["start"]["timeZone"]);
        let clock = series.and_then(Fields::clock).or_else(|| zone(named));
        // A single event's time is right in any zone, but a series repeats by its own zone's clock.
        let is_unknown_zone = clock.is_none() && !named.is_empty();
        if is_unknown_zone && !event["recurrence"].is_null() && !is_all_day {
            return Err(EventError::UnknownZone(named.to_owned()));
        }
        let clock = clock.unwrap_or_else(|| self.zone.clone());

        let is_invitation =
            meeting.as_ref().is_some_and(|meeting| meeting.owner.invitee().is_some());
        let mut fields = Fields {
            title: tidy(&event["summary"]),
            description: without_note(&tidy(&event["description"])),
            location: tidy(&event["location"]),
            start: local(&event["start"], &clock)?,
            end: local(&event["end"], &clock)?,
            zone: (!is_all_day).then(|| clock.name().to_owned()),
            is_free: event["transparency"] == "transparent" && !is_invitation,
            is_tentative: event["status"] == "tentative",
            privacy: match text(&event["visibility"]) {
                "" | "default" | "public" => None,
                "confidential" => Some("secret"),
                _ => Some("private"),
            },
            recurrence: Recurrence::default(),
            is_online: false,
        };
        if let lines @ [_, ..] = list(&event["recurrence"]) {
            fields.recurrence = recurrence(&fields, lines)?;
        }
        Ok(Item { id, etag, fields: Some(fields), meeting })
    }

    fn body(&self, fields: &Fields) -> Result<Object, EventError> {
        // Google merges a patch into the item, so the members that do not apply must be null.
        let time = |at: DateTime| match &fields.zone {
            Some(zone) => json!({ "date": null, "dateTime": at.to_string(), "timeZone": zone }),
            None => json!({ "date": at.date().to_string(), "dateTime": null, "timeZone": null }),
        };
        let visibility = match fields.privacy {
            None => "default",
            Some("secret") => "confidential",
            Some(other) => other,
        };

        let mut body = json!({
            "summary": fields.title,
            "description": fields.description,
            "location": fields.location,
            "start": time(fields.start),
            "end": time(fields.end),
            "transparency": if fields.is_free { "transparent" } else { "opaque" },
            "status": if fields.is_tentative { "tentative" } else { "confirmed" },
            "visibility": visibility,
        });
        if fields.recurrence != Recurrence::default() {
            body["recurrence"] = recurrence_lines(fields);
        }
        Ok(object(body))
    }

    fn identify(
        &self,
        body: &mut Object,
        uid: &str,
        _: Option<&str>,
        _: Option<&str>,
    ) -> Option<CreationId> {
        body.insert("iCalUID".into(), json!(uid));
        None
    }

    fn watermark(&self, body: &mut Object, watermark: &Watermark) {
        let shared = json!({ WATERMARK: watermark.copy, PARTIAL: watermark.partial });
        for (scope, values) in [("shared", shared), ("private", json!({ SEAL: watermark.seal }))] {
            let mut values = object(values);
            values.retain(|_, value| !value.is_null());
            if !values.is_empty() {
                body.entry("extendedProperties").or_insert(json!({}))[scope] = values.into();
            }
        }
    }

    /// A guest's change to the description stays in their copy (guide "Invite users to an event"), unless guests may
    /// modify the meeting.
    fn room_note(&self, invitation: &Value, is_shown: bool) -> Option<Object> {
        let old = text(&invitation["description"]);
        if old.contains(ROOM_NOTE) == is_shown || invitation["guestsCanModify"] == true {
            return None;
        }
        let new = if is_shown { format!("{ROOM_NOTE}\n\n{old}") } else { without_note(old) };
        let fits = Self::LIMITS.description.is_none_or(|max| new.encode_utf16().count() <= max);
        fits.then(|| object(json!({ "description": new })))
    }

    /// A deleted event keeps its details in the organizer's calendar. A change of organizer leaves a
    /// stub that may have only an ID (Events reference, `status`).
    async fn has_moved(&self, id: &str) -> Result<bool, DeliveryError> {
        let stub = self.api.get(self.api.url(&path_of(id), &[])).await?;
        Ok(stub.is_some_and(|stub| match &stub["organizer"] {
            Value::Null => stub["start"].is_null(),
            organizer => organizer["self"] != true,
        }))
    }
}

impl Google {
    pub(crate) fn new(url: &str, options: &Options, reach: Reach) -> Result<Self, TargetError> {
        let id =
            url.strip_prefix("google://").filter(|id| !id.is_empty() && !id.contains(['/', ':']));
        let id =
            id.ok_or_else(|| TargetError::url(format!("expected a calendar ID, as in {EXAMPLE}")))?;
        let id = percent_decode_str(id).decode_utf8_lossy();

        let path = format!("calendar/v3/calendars/{}", escaped(&id));
        let mut api = Api::new("https://www.googleapis.com", path, None, options, reach)?;
        let address = options.address.clone().unwrap_or_else(|| id.to_lowercase());
        api.write_query = &[("sendUpdates", "externalOnly")];
        CALENDARS.fetch_add(1, Ordering::Relaxed);
        Ok(Self { api, address, direction: options.direction, zone: options.zone() })
    }

    /// `self` marks the calendar that holds this copy, and is omitted when false.
    fn meeting(&self, event: &Value) -> Option<Meeting> {
        let organizer = &event["organizer"];
        let attendees = list(&event["attendees"]);
        let people = attendees.iter().map(person).collect();
        if organizer.is_null() || organizer["self"] == true {
            return Meeting::organized(person(organizer), people);
        }
        let own = attendees.iter().find(|attendee| attendee["self"] == true).map(person);
        let own =
            own.unwrap_or_else(|| Person { address: self.address.clone(), ..Person::default() });
        let mut meeting = Meeting::received(person(organizer), people, own);
        meeting.sequence = event["sequence"].as_u64();
        Some(meeting)
    }

    /// Lists events. `None` if the calendar or the sync token is unknown.
    async fn listed(&self, query: &[(&str, &str)]) -> Result<Option<Changes>, DeliveryError> {
        let mut changes = Changes::default();
        let mut bytes = 0;
        let note = |item: &Value| {
            let id = item["recurringEventId"].as_str().unwrap_or(text(&item["id"])).to_owned();
            let is_single = item["recurringEventId"].is_null() && item["recurrence"].is_null();
            let stored = if is_single { self.stored(item, &[]).ok() } else { None };
            // A series or an unreadable event gets an empty ETag, so that it is fetched.
            let Some(stored) = stored else { return changes.note(id, Some(String::new())) };
            let Some(resource) = stored.resource() else { return changes.note(id, None) };

            changes.note(id.clone(), Some(resource.etag.clone()))?;
            bytes += resource.text.len();
            if bytes <= ANSWER_BYTES_MAX {
                changes.listed.insert(id, resource);
            }
            Ok(())
        };

        let Some(last_page) = self.for_each_item(query, note).await? else { return Ok(None) };
        changes.token = last_page["nextSyncToken"].as_str().map(str::to_owned);
        Ok(Some(changes))
    }

    /// All items with this UID: the event and its changed occurrences, including deleted ones.
    async fn with_uid(&self, uid: &str) -> Result<Vec<Value>, DeliveryError> {
        let mut all = Vec::new();
        let keep = |item: &Value| {
            all.push(item.clone());
            if all.len() > EXCEPTIONS_MAX { Err(CalendarError::EndlessList.into()) } else { Ok(()) }
        };
        self.for_each_item(&[("iCalUID", uid), ("showDeleted", "true")], keep)
            .await?
            .ok_or_else(no_calendar)?;
        Ok(all)
    }

    /// Visits each item of a list of events, and returns the last page.
    async fn for_each_item(
        &self,
        query: &[(&str, &str)],
        mut take: impl FnMut(&Value) -> Result<(), DeliveryError>,
    ) -> Result<Option<Value>, DeliveryError> {
        let size = self.api.page_size().to_string();
        let first = self.api.url("/events", &[query, &[("maxResults", &size)]].concat());
        let mut url = first.clone();
        for _ in 0..ANSWERS_MAX {
            let Some(page) = self.api.get_page(url).await? else { return Ok(None) };
            list(&page["items"]).iter().try_for_each(&mut take)?;
            let Some(next) = page["nextPageToken"].as_str() else { return Ok(Some(page)) };
            url = format!("{first}&pageToken={}", escaped(next));
        }
        Err(CalendarError::EndlessList.into())
    }

    /// Combines an event with those of the `others` that are its changed occurrences.
    fn stored(&self, main: &Value, others: &[Value]) -> Result<Stored, EventError> {
        let uid = text(&main["iCalUID"]);
        let mut stored = Stored::new(self.item(main, None)?, uid);
        let property = |scope: &str, name: &str| {
            main["extendedProperties"][scope][name].as_str().map(str::to_owned)
        };
        stored.identity.watermark = Watermark {
            copy: property("shared", WATERMARK),
            partial: property("shared", PARTIAL),
            seal: property("private", SEAL),
            legacy_seal: None,
        };
        stored.identity.is_ignored =
            matches!(text(&main["eventType"]), "birthday" | "workingLocation");
        if outlook_uid::is_global_id(uid) {
            stored.identity.uids = vec![uid.to_owned(), outlook_uid::legacy(uid)];
        }

        if let Some(series) = stored.event.as_ref().map(|event| event.main.clone()) {
            let clock = series.clock().unwrap_or_else(Zone::utc);
            for one in others.iter().filter(|item| item["recurringEventId"] == main["id"]) {
                let id = local(&one["originalStartTime"], &clock)?;
                stored.set(id, self.item(one, Some(&series))?);
                stored.note_seal(one["extendedProperties"]["private"][SEAL].as_str());
            }
        }
        Ok(stored)
    }
}

fn without_note(description: &str) -> String {
    description.replace(ROOM_NOTE, "").trim().to_owned()
}

fn person(entry: &Value) -> Person {
    let responses = ["accepted", "declined", "tentative"];
    Person {
        address: text(&entry["email"]).to_lowercase(),
        name: tidy(&entry["displayName"]),
        is_room: entry["resource"] == true,
        response: responses.into_iter().find(|response| entry["responseStatus"] == *response),
    }
}

/// Google's `dateTime` in the zone `clock`, or else the start of its `date`.
fn local(time: &Value, clock: &Zone) -> Result<DateTime, EventError> {
    match text(&time["dateTime"]).parse::<Timestamp>() {
        Ok(moment) => Ok(clock.to_local(moment)),
        Err(_) => text(&time["date"]).parse().map_err(|_| EventError::NoStartOrEnd),
    }
}

/// Google's `recurrence` for a series: the [`LINES`] of its iCalendar form.
fn recurrence_lines(series: &Fields) -> Value {
    let calendars = ical::components_of(Event::new(series.clone()).text("-").as_bytes());
    let components = calendars.iter().flat_map(|calendar| &calendar.components);
    let events = components.filter(|component| component.name == "VEVENT");
    let lines =
        events.flat_map(|event| &event.lines).filter(|line| LINES.contains(&line.name.as_str()));
    lines.map(|line| line.text.as_str()).collect()
}

/// Parses Google's `recurrence`, by adding its lines to the iCalendar form of the `first` occurrence.
fn recurrence(first: &Fields, lines: &[Value]) -> Result<Recurrence, EventError> {
    let lines: Vec<&str> = lines.iter().map(text).collect();
    if let Some(other) = lines.iter().find(|line| !LINES.iter().any(|name| line.starts_with(name)))
    {
        return Err(EventError::UnknownRecurrenceLine((*other).to_owned()));
    }

    let end = format!("\r\n{}\r\nEND:VEVENT", lines.join("\r\n"));
    let series = Event::new(first.clone()).text("-").replace("\r\nEND:VEVENT", &end);
    let event = Value::Object(event_in(&series)?);

    let mut recurrence =
        Recurrence { rules: list(&event["recurrenceRules"]).to_vec(), ..Recurrence::default() };
    for (id, patch) in event["recurrenceOverrides"].as_object().into_iter().flatten() {
        let Ok(id) = id.parse() else { continue };
        if patch["excluded"] == true {
            recurrence.excluded.insert(id);
        } else {
            recurrence.added.insert(id);
        }
    }
    Ok(recurrence)
}

/// The time between the polls of each of a node's `calendars`. All `offices` may use one project, so each gets an equal share.
fn poll_interval(calendars: u32, offices: u32) -> Duration {
    let alone = POLL_SPACING * calendars;
    let shared = SHARED_INTERVAL_MAX.min(alone * offices);
    INCREMENTAL_INTERVAL.max(alone).max(shared)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_with_600_calendars_stays_below_googles_daily_threshold() {
        for offices in 1..=100 {
            for calendars in 1..=600 / offices {
                let polls_of_each = 86_400.0 / poll_interval(calendars, offices).as_secs_f64();
                let requests = polls_of_each * f64::from(calendars * offices);
                assert!(requests < 1_000_000.0, "{offices} offices with {calendars} calendars");
            }
        }
        assert_eq!(poll_interval(2, 5), Duration::from_secs(2));
    }
}
