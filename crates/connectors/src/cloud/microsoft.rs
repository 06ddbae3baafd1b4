//! A Microsoft 365 calendar, through Graph v1.0. Fasti's UID is in an extended property, because Exchange assigns
//! `iCalUId` and `transactionId` is unique only briefly.
//!
//! This file converts between Graph's JSON and the common [`Fields`]. [`changes`] finds the changed events, and [`series`] reads a
//! series' occurrences. Each item is one JSON object: an event, a series, or a changed occurrence. The watermark and its seal are
//! stored in extended properties.

mod changes;
mod series;

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use fasti_calendar::{Object, Zone};
use fasti_outbound::digest::hashed;
use fasti_outbound::error::{CalendarError, DeliveryError, EventError};
use fasti_outbound::http::escaped;
use fasti_outbound::oauth::Credentials;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::TargetError;
use fasti_outbound::target::example::MICROSOFT as EXAMPLE;
use jiff::civil::{Date, DateTime, Time};
use jiff::{Timestamp, ToSpan as _};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use self::changes::{LISTING, LastList};
use super::api::{Api, list, no_calendar, path_of, text};
use super::event::{Fields, Recurrence, is_midnight, object, tidy, windows_name, zone};
use super::meeting::{Meeting, Person};
use super::note::{self, NoteChange};
use super::{Item, ROOM_NOTE, Service, Stored, outlook_uid, pattern, teams};
use crate::remote::{
    ANSWERS_MAX, Changes, CreationId, INCREMENTAL_INTERVAL, Identity, LISTING_INTERVAL, Limits,
    Options,
};
use crate::watermark::Watermark;

/// The extended property with Fasti's UID. Users' calendars store this name, so it can never change.
const UID: &str = "String {6f1d3c52-8b0e-4a7c-9d45-fa571ca1e9d2} Name FastiUid";
/// The ID of the series that this one was created to replace. It tells an interrupted replacement from a user's copy.
const REPLACES: &str = "String {6f1d3c52-8b0e-4a7c-9d45-fa571ca1e9d2} Name FastiReplaces";
/// Holds a [`CreationId`], which tells Fasti's duplicates from users' copies.
const CREATION: &str = "String {6f1d3c52-8b0e-4a7c-9d45-fa571ca1e9d2} Name FastiCreation";
/// These hold a [`Watermark`].
const WATERMARK: &str = "String {6f1d3c52-8b0e-4a7c-9d45-fa571ca1e9d2} Name FastiCopy";
const PARTIAL: &str = "String {6f1d3c52-8b0e-4a7c-9d45-fa571ca1e9d2} Name FastiPartial";
const SEAL: &str = "String {6f1d3c52-8b0e-4a7c-9d45-fa571ca1e9d2} Name FastiSeal";
const PROPERTIES: &str = "singleValueExtendedProperties";
/// It requests no time zone, so times come in UTC.
const PREFER: &str = "IdType=\"ImmutableId\", outlook.body-content-type=\"text\"";
const PREFER_HTML: &str = "IdType=\"ImmutableId\", outlook.body-content-type=\"html\"";
const FIELDS: &str = "subject,body,location,start,end,isAllDay,isCancelled,showAs,sensitivity,recurrence,type,\
                      originalStartTimeZone,originalStart,iCalUId,attendees,organizer,isOrganizer,responseStatus,isOnlineMeeting,\
                      isDraft,hideAttendees";
const UTC: &str = "UTC";
/// Days around a series' start whose occurrences confirm an assumed time zone.
const ZONE_SAMPLE: DaysAround = DaysAround { before: 1, after: 370 };
/// The days that are searched for one occurrence. The query is in UTC, where its local day can begin earlier or end later.
const OCCURRENCE_SEARCH: DaysAround = DaysAround { before: 1, after: 2 };

/// The period of a list, in days from the start of a given day.
#[derive(Clone, Copy)]
struct DaysAround {
    before: i32,
    after: i32,
}

pub(crate) struct Microsoft {
    api: Api,
    /// The mailbox's address.
    address: String,
    last_list: Mutex<LastList>,
    /// The time zone for events whose own is unknown.
    zone: Zone,
    /// Whether this cloud has failed to name the changed occurrences of a series.
    lacks_occurrence_lists: AtomicBool,
}

impl Service for Microsoft {
    const CAN_RESTORE: bool = false;
    /// Exchange refuses an item of over five years (EWS reference, `ErrorCalendarDurationIsTooLong`).
    const LIMITS: Limits =
        Limits { title: Some(255), location: Some(255), description: None, days: Some(5 * 365) };

    fn api(&self) -> &Api {
        &self.api
    }

    fn address(&self) -> &str {
        &self.address
    }

    /// Graph allows 10,000 requests per mailbox in ten minutes. Incremental polls use 300.
    fn interval(&self, token: Option<&str>, _offices: u32) -> Duration {
        if token.is_none_or(|token| token.contains(LISTING)) {
            LISTING_INTERVAL
        } else {
            INCREMENTAL_INTERVAL
        }
    }

    async fn test(&self) -> Result<String, DeliveryError> {
        let calendar = self.api.get(self.api.url("", &[])).await?.ok_or_else(no_calendar)?;
        Ok(format!("{} is a calendar", calendar["name"]))
    }

    async fn changes(&self, token: Option<&str>) -> Result<Changes, DeliveryError> {
        self.list_changes(token).await
    }

    async fn get(&self, id: &str) -> Result<Result<Option<Stored>, EventError>, DeliveryError> {
        // A meeting that its organizer has canceled cannot be restored, so it counts as deleted.
        let Some(mut found) =
            self.read_event(id).await?.filter(|event| event["isCancelled"] != true)
        else {
            return Ok(Ok(None));
        };
        self.complete_series(&mut found).await?;

        // A series in an unknown zone is read in the default one. That is safe only if it gives the same times as Outlook.
        let stored = self.stored(&found);
        if let Some(name) = unknown_zone(&found)
            && let Ok(Stored { event: Some(event), .. }) = &stored
            && !self.has_same_instances(id, &event.main).await?
        {
            return Ok(Err(EventError::UnknownZone(name.to_owned())));
        }
        Ok(stored.map(Some))
    }

    async fn find(&self, uid: &str) -> Result<Vec<String>, DeliveryError> {
        // OData doubles a quote in a string.
        let global_id = outlook_uid::global_id(uid).replace('\'', "''");
        let uid = uid.replace('\'', "''");
        let ours = format!("{PROPERTIES}/Any(ep: ep/id eq '{UID}' and ep/value eq '{uid}')");

        let mut items = BTreeSet::new();
        for filter in [ours, format!("iCalUId eq '{global_id}'")] {
            let url =
                self.api.url("/events", &[("$filter", &filter), ("$select", "id,createdDateTime")]);
            // Even the first page can be empty, with a link to the next.
            let take = |item: &Value| {
                items.insert((created(item), text(&item["id"]).to_owned()));
                Ok(())
            };
            self.for_each_item(url, take).await?.ok_or_else(no_calendar)?;
        }
        Ok(items.into_iter().map(|(_, id)| id).collect())
    }

    async fn occurrence(
        &self,
        series: &Stored,
        id: DateTime,
    ) -> Result<Option<Value>, DeliveryError> {
        self.check_readable(series, id.date())?;
        if let Some(id) = series.exceptions.get(&id) {
            return self.api.get(self.api.url(&path_of(id), &[("$select", FIELDS)])).await;
        }

        let url = self.url_around(
            &format!("{}/instances", path_of(&series.id)),
            id.date(),
            OCCURRENCE_SEARCH,
        );
        let Some(main) = series.event.as_ref().map(|event| &event.main) else { return Ok(None) };
        let mut found = None;
        let look = |instance: &Value| {
            // An unchanged occurrence has the zone of its series.
            if self.regular_day(instance, instance, main) == Ok(id.date()) {
                found = Some(instance.clone());
            }
            Ok(())
        };
        self.for_each_item(format!("{url}&$select={FIELDS}"), look).await?;
        Ok(found)
    }

    fn item(&self, event: &Value, series: Option<&Fields>) -> Result<Item, EventError> {
        let id = text(&event["id"]).to_owned();
        let etag = text(&event["@odata.etag"]).to_owned();
        let meeting = self
            .meeting(event)
            .map(|meeting| meeting.hiding_guests(event["hideAttendees"] == true));
        if event["isCancelled"] == true {
            return Ok(Item { id, etag, fields: None, meeting });
        }

        // In an invitee's copy this is personal: Outlook shows unanswered invitations as tentative.
        let show_as = if event["isOrganizer"] == false { "" } else { text(&event["showAs"]) };
        let named = || zone_names(event).into_iter().find_map(zone);
        let clock =
            series.and_then(Fields::clock).or_else(named).unwrap_or_else(|| self.zone.clone());
        let is_all_day = event["isAllDay"] == true;

        let mut fields = Fields {
            title: tidy(&event["subject"]),
            description: note::spaced(&tidy(&event["body"]["content"])),
            location: tidy(&event["location"]["displayName"]),
            start: local(&event["start"], &clock, is_all_day).ok_or(EventError::NoStartOrEnd)?,
            end: local(&event["end"], &clock, is_all_day).ok_or(EventError::NoStartOrEnd)?,
            zone: (!is_all_day).then(|| clock.name().to_owned()),
            is_free: show_as == "free",
            is_tentative: show_as == "tentative",
            privacy: match text(&event["sensitivity"]) {
                "" | "normal" => None,
                "confidential" => Some("secret"),
                _ => Some("private"),
            },
            recurrence: Recurrence::default(),
            is_online: event["isOnlineMeeting"] == true,
        };
        if !event["recurrence"].is_null() {
            let rule = pattern::rule(&event["recurrence"], fields.start);
            fields.recurrence.rules.push(rule.ok_or(EventError::UnknownPattern)?);
        }
        Ok(Item { id, etag, fields: Some(fields), meeting })
    }

    fn body(&self, fields: &Fields) -> Result<Object, EventError> {
        let Times { start, end, zone } = self.times(fields)?;
        let show_as = match (fields.is_free, fields.is_tentative) {
            (true, _) => "free",
            (false, true) => "tentative",
            (false, false) => "busy",
        };
        let sensitivity = match fields.privacy {
            None => "normal",
            Some("secret") => "confidential",
            Some(other) => other,
        };
        let mut body = json!({
            "subject": fields.title,
            "body": { "contentType": "text", "content": body_text(fields) },
            "location": { "displayName": fields.location },
            "start": { "dateTime": start.to_string(), "timeZone": zone },
            "end": { "dateTime": end.to_string(), "timeZone": zone },
            "isAllDay": fields.zone.is_none(),
            "showAs": show_as,
            "sensitivity": sensitivity,
        });

        // Outlook has at most one rule, and no added dates.
        let rule = match (&fields.recurrence.rules[..], fields.recurrence.added.is_empty()) {
            ([], true) => return Ok(object(body)),
            ([rule], true) => rule,
            _ => return Err(EventError::NoOutlookPattern),
        };
        body["recurrence"] =
            pattern::of(rule, fields.start, zone).ok_or(EventError::NoOutlookPattern)?;
        if !pattern::includes(rule, fields.start) {
            return Err(EventError::StartOffRule);
        }
        Ok(object(body))
    }

    /// Turns a new description into HTML where plain text would lose something: the formatting when only Fasti's note changes,
    /// or an online meeting's joining instructions.
    async fn complete_patch(
        &self,
        id: &str,
        there: &Fields,
        patch: &mut Object,
    ) -> Result<(), DeliveryError> {
        let Some(body) = patch.get_mut("body") else { return Ok(()) };
        let old = body_text(there);
        let new = text(&body["content"]).to_owned();
        let change = NoteChange::between(&old, &new);
        if change.is_none() && !there.is_online {
            return Ok(());
        }

        let url = self.api.url(&path_of(id), &[("$select", "body")]);
        let current =
            self.api.get_as(url, Some(PREFER_HTML)).await?.ok_or_else(super::remote_conflict)?;
        let current = text(&current["body"]["content"]);
        let html = match change.and_then(|change| change.apply(current)) {
            Some(html) => html,
            None if there.is_online => teams::with_instructions(&new, current)?,
            // Plain text loses the formatting, but matches the seal.
            None => return Ok(()),
        };
        *body = json!({ "contentType": "html", "content": html });
        Ok(())
    }

    fn identify(
        &self,
        body: &mut Object,
        uid: &str,
        previous: Option<&str>,
        replaces: Option<&str>,
    ) -> Option<CreationId> {
        let creation = CreationId::new(&self.api.url("", &[]), uid, previous);
        add_properties(
            body,
            &[(UID, Some(uid)), (CREATION, Some(&creation.0)), (REPLACES, replaces)],
        );
        body.insert("transactionId".into(), json!(creation.transaction()));
        // Graph's default reminder would ring at 23:45 the night before. Later writes leave a user's own reminder alone.
        if body.get("isAllDay") == Some(&json!(true)) {
            body.insert("isReminderOn".into(), json!(false));
        }
        Some(creation)
    }

    /// The note is a category, which belongs to the mailbox. The body belongs to the organizer.
    fn room_note(&self, invitation: &Value, is_shown: bool) -> Option<Object> {
        let old = list(&invitation["categories"]);
        let others = old.iter().map(text).filter(|name| *name != ROOM_NOTE);
        let new = Vec::from_iter(others.chain(is_shown.then_some(ROOM_NOTE)));
        (new.len() != old.len()).then(|| object(json!({ "categories": new })))
    }

    fn watermark(&self, body: &mut Object, watermark: &Watermark) {
        let values =
            [(WATERMARK, &watermark.copy), (PARTIAL, &watermark.partial), (SEAL, &watermark.seal)];
        add_properties(body, &values.map(|(id, value)| (id, value.as_deref())));
    }
}

impl Microsoft {
    pub(crate) fn new(url: &str, options: &Options, reach: Reach) -> Result<Self, TargetError> {
        // The URL is `microsoft://MAILBOX`, or `microsoft://MAILBOX/CALENDAR-ID`.
        let rest = url.strip_prefix("microsoft://").map(|rest| rest.trim_end_matches('/'));
        let rest = rest.filter(|rest| !rest.is_empty() && !rest.contains(':'));
        let rest =
            rest.ok_or_else(|| TargetError::url(format!("expected a mailbox, as in {EXAMPLE}")))?;
        let part = |text: &str| escaped(&percent_decode_str(text).decode_utf8_lossy());
        let path = match rest.split_once('/') {
            Some((user, calendar)) => {
                format!("v1.0/users/{}/calendars/{}", part(user), part(calendar))
            }
            None => format!("v1.0/users/{}/calendar", part(rest)),
        };

        let cloud = options.oauth.as_ref().map(Credentials::cloud).unwrap_or_default();
        let api = Api::new(cloud.graph(), path, Some(PREFER), options, reach)?;
        let mailbox =
            percent_decode_str(rest.split('/').next().unwrap_or(rest)).decode_utf8_lossy();
        let address = options.address.clone().unwrap_or_else(|| mailbox.to_lowercase());
        Ok(Self {
            api,
            address,
            last_list: Mutex::default(),
            zone: options.zone(),
            lacks_occurrence_lists: AtomicBool::new(false),
        })
    }

    /// Graph accepts every Windows zone, but only about 100 IANA names ("dateTimeTimeZone resource type").
    fn times(&self, fields: &Fields) -> Result<Times, EventError> {
        let Fields { start, end, .. } = *fields;
        let Some(clock) = fields.clock() else {
            // Whole days are the same in every zone.
            let zone = windows_name(&self.zone, start).unwrap_or(UTC);
            return Ok(Times { start, end, zone });
        };
        if let Some(zone) = windows_name(&clock, start) {
            return Ok(Times { start, end, zone });
        }

        // A single event has the same instants in UTC. A series would miss its zone's clock changes.
        if !fields.recurrence.rules.is_empty() {
            return Err(EventError::NoOutlookZone(clock.name().to_owned()));
        }
        let in_utc = |local| {
            clock.to_timestamp(local).map(|at| Zone::utc().to_local(at)).ok_or(EventError::NoTime)
        };
        Ok(Times { start: in_utc(start)?, end: in_utc(end)?, zone: UTC })
    }

    fn meeting(&self, event: &Value) -> Option<Meeting> {
        let organizer = person(&event["organizer"]);
        let attendees: Vec<Person> = list(&event["attendees"]).iter().map(person).collect();
        if event["isOrganizer"] != false {
            return Meeting::organized(organizer, attendees);
        }
        let listed = attendees.iter().find(|attendee| attendee.address == self.address);
        let own = Person {
            address: self.address.clone(),
            response: response(&event["responseStatus"]),
            ..listed.cloned().unwrap_or_default()
        };
        Some(Meeting::received(organizer, attendees, own))
    }

    /// Whether the service expands a series to the times that it has in the assumed zone.
    async fn has_same_instances(&self, id: &str, series: &Fields) -> Result<bool, DeliveryError> {
        let url = self.url_around(
            &format!("{}/instances", path_of(id)),
            series.start.date(),
            ZONE_SAMPLE,
        );
        let planned = series::planned_days(series);
        let is_planned = |start: DateTime| {
            start.time() == series.start.time() && planned.contains(&start.date())
        };
        let mut same = 0;
        let mut different = 0;
        let compare = |instance: &Value| {
            if instance["type"] == "occurrence" {
                let found = self.item(instance, Some(series))?.fields.map(|fields| fields.start);
                if found.is_some_and(is_planned) {
                    same += 1;
                } else {
                    different += 1;
                }
            }
            Ok(())
        };
        self.for_each_item(format!("{url}&$select={FIELDS}"), compare).await?;
        Ok(same > 0 && different == 0)
    }

    /// The day that a series' rule gives an occurrence, even if it was moved. `master` names the zone of an all-day series.
    ///
    /// Graph's schemas declare `originalStart`, but not `occurrenceId`. So only the one request whose documentation has
    /// the latter selects it.
    fn regular_day(
        &self,
        instance: &Value,
        master: &Value,
        series: &Fields,
    ) -> Result<Date, EventError> {
        if instance["occurrenceId"].is_string() {
            return day_of(&instance["occurrenceId"]);
        }
        let original: Timestamp =
            text(&instance["originalStart"]).parse().map_err(|_| EventError::NoOccurrenceId)?;

        let in_utc = Zone::utc().to_local(original);
        let is_all_day = series.zone.is_none();
        if is_all_day && is_midnight(in_utc) {
            return Ok(in_utc.date());
        }

        // Outlook's rules for a zone can differ from IANA's, so this takes the nearest day at the series' time.
        let named = || zone_names(master).into_iter().find_map(zone);
        let clock = series.clock().or_else(named).unwrap_or_else(|| self.zone.clone());
        let until_noon = Time::constant(12, 0, 0, 0).duration_since(series.start.time());
        Ok(clock.to_local(original).saturating_add(until_noon).date())
    }

    /// The URL of a list that goes from some days before a day to some after it.
    fn url_around(
        &self,
        path: &str,
        day: Date,
        DaysAround { before, after }: DaysAround,
    ) -> String {
        let from = format!("{}T00:00:00Z", day.saturating_sub(before.days()));
        let to = format!("{}T00:00:00Z", day.saturating_add(after.days()));
        self.api.url(path, &[("startDateTime", &from), ("endDateTime", &to)])
    }

    /// Visits each item of a list, and returns the last page. `None` if the calendar or the link is unknown.
    async fn for_each_item(
        &self,
        mut url: String,
        mut take: impl FnMut(&Value) -> Result<(), DeliveryError>,
    ) -> Result<Option<Value>, DeliveryError> {
        let mut pages = BTreeSet::new();
        for _ in 0..ANSWERS_MAX {
            let Some(page) = self.api.get_page(url).await? else { return Ok(None) };
            list(&page["value"]).iter().try_for_each(&mut take)?;
            let Some(next) = page["@odata.nextLink"].as_str() else { return Ok(Some(page)) };
            // The links of a looping delta query differ, so only the contents show the loop.
            let ids: String = list(&page["value"]).iter().map(|item| text(&item["id"])).collect();
            if !ids.is_empty() && !pages.insert(hashed(&ids)) {
                return Err(CalendarError::RepeatedPage.into());
            }
            url = next.to_owned();
        }
        Err(CalendarError::EndlessList.into())
    }

    /// Parses an event with its changed and deleted occurrences.
    fn stored(&self, event: &Value) -> Result<Stored, EventError> {
        let global_id = event["iCalUId"].as_str().unwrap_or(text(&event["id"]));
        let own_uid = outlook_uid::of(global_id);
        let mut stored =
            Stored::new(self.item(event, None)?, property(event, UID).unwrap_or(&own_uid));
        stored.identity = identity(event, global_id, own_uid);
        let Some(series) = stored.event.as_ref().map(|event| event.main.clone()) else {
            return Ok(stored);
        };

        let time = series.start.time();
        for exception in list(&event["exceptionOccurrences"]) {
            let id = self.regular_day(exception, event, &series)?.to_datetime(time);
            let item = self.item(exception, Some(&series))?;
            stored.exceptions.insert(id, item.id.clone());
            stored.set(id, item);
            if stored.owner.invitee().is_none() {
                stored.note_seal(property(exception, SEAL));
            }
        }
        if let Some(parsed) = &mut stored.event {
            for deleted in list(&event["cancelledOccurrences"]) {
                parsed.set(day_of(deleted)?.to_datetime(time), None);
            }
        }
        Ok(stored)
    }
}

/// An event's start and end, in a zone that Graph accepts.
struct Times {
    start: DateTime,
    end: DateTime,
    zone: &'static str,
}

/// What shows which of Fasti's events an item is. `own_uid` is the UID that its `global_id` (`iCalUId`) stands for.
fn identity(event: &Value, global_id: &str, own_uid: String) -> Identity {
    let owned = |id: &str| property(event, id).map(str::to_owned);
    let mut identity = match owned(UID) {
        // Outlook's copies of an event keep its extended properties.
        Some(uid) => Identity {
            uids: vec![uid],
            uid_if_copied: Some(own_uid),
            replaces: owned(REPLACES),
            created: created(event),
            creation: owned(CREATION).map(CreationId),
            ..Identity::default()
        },
        None => Identity {
            uids: vec![outlook_uid::legacy(global_id), own_uid],
            is_original: true,
            ..Identity::default()
        },
    };

    identity.watermark = Watermark {
        copy: owned(WATERMARK),
        partial: owned(PARTIAL),
        seal: owned(SEAL),
        legacy_seal: None,
    };
    // This also marks unsent changes to a meeting, so it is not a deletion.
    identity.is_ignored = event["isDraft"] == true;
    if event["isOrganizer"] == false {
        identity.series = outlook_uid::series(global_id);
    }
    identity
}

/// Graph's start or end in the zone `clock`. An all-day event's midnight stays as it is.
fn local(time: &Value, clock: &Zone, is_all_day: bool) -> Option<DateTime> {
    let at: DateTime = text(&time["dateTime"]).parse().ok()?;
    if is_all_day && is_midnight(at) {
        return Some(at);
    }
    let moment = zone(text(&time["timeZone"]))?.to_timestamp(at)?;
    Some(clock.to_local(moment))
}

/// The names that an event has for its own time zone, in order of preference. Each may be empty.
fn zone_names(event: &Value) -> [&str; 2] {
    [
        text(&event["recurrence"]["range"]["recurrenceTimeZone"]),
        text(&event["originalStartTimeZone"]),
    ]
}

/// The part of a description that Fasti compares and writes.
fn body_text(fields: &Fields) -> String {
    match fields.is_online {
        true => note::spaced(&teams::without_instructions(&fields.description)),
        false => note::spaced(&fields.description),
    }
}

/// The zone of a series with times, if it is not a known one. A single event's time is right in any zone.
fn unknown_zone(event: &Value) -> Option<&str> {
    if event["recurrence"].is_null() || event["isAllDay"] == true {
        return None;
    }
    let name = zone_names(event).into_iter().find(|name| !name.is_empty()).unwrap_or_default();
    zone(name).is_none().then_some(name)
}

/// The `$expand` option for Fasti's extended properties.
fn own_properties() -> String {
    let tests =
        [UID, REPLACES, CREATION, WATERMARK, PARTIAL, SEAL].map(|id| format!("id eq '{id}'"));
    format!("{PROPERTIES}($filter={})", tests.join(" or "))
}

fn property<'a>(event: &'a Value, id: &str) -> Option<&'a str> {
    let mut all = list(&event[PROPERTIES]).iter();
    all.find(|one| text(&one["id"]).eq_ignore_ascii_case(id))?["value"].as_str()
}

fn add_properties(body: &mut Object, values: &[(&str, Option<&str>)]) {
    for (id, value) in values.iter().filter(|(_, value)| value.is_some()) {
        if let Value::Array(all) = body.entry(PROPERTIES).or_insert(json!([])) {
            all.push(json!({ "id": id, "value": value }));
        }
    }
}

fn created(item: &Value) -> Option<Timestamp> {
    text(&item["createdDateTime"]).parse().ok()
}

fn person(entry: &Value) -> Person {
    Person {
        address: text(&entry["emailAddress"]["address"]).to_lowercase(),
        name: tidy(&entry["emailAddress"]["name"]),
        is_room: entry["type"] == "resource",
        response: response(&entry["status"]),
    }
}

fn response(status: &Value) -> Option<&'static str> {
    match text(&status["response"]) {
        "accepted" => Some("accepted"),
        "tentativelyAccepted" => Some("tentative"),
        "declined" => Some("declined"),
        _ => None,
    }
}

/// An occurrence's regular day, which ends its `occurrenceId`.
fn day_of(id: &Value) -> Result<Date, EventError> {
    let day = text(id).rsplit('.').next().and_then(|day| day.parse().ok());
    day.ok_or(EventError::NoOccurrenceId)
}
