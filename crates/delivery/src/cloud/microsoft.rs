//! A calendar of Microsoft 365, by Graph v1.0. Our uid is in an extended property: `iCalUId` is Exchange's to make, and
//! `transactionId` is for a retry alone. What changed is asked for by a delta query, which covers a window of time and leaves
//! extended properties out: so it only says what to fetch, and once a day all events are listed.

use fasti_calendar::{Object, Zone};
use fasti_core::event::UID_BYTES_MAX;
use jiff::civil::{Date, DateTime};
use jiff::{Timestamp, ToSpan as _};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use super::api::{Api, list, no_calendar, path_of, text};
use super::event::{Event, Fields, Recurrence, is_midnight, object, tidy, zone};
use super::{Item, Service, Stored, pattern};
use crate::error::{CalendarError, DeliveryError, EventError};
use crate::http::escaped;
use crate::reach::Reach;
use crate::remote::{ANSWERS_MAX, Changes, Options, hashed};
use crate::target::TargetError;

pub(crate) const EXAMPLE: &str = "microsoft://room1@example.org";

/// Ours. It stands in people's calendars, and can never be another.
const UID: &str = "String {6f1d3c52-8b0e-4a7c-9d45-fa571ca1e9d2} Name FastiUid";
/// Events that people made there are called by their `iCalUId`, and this: writing ours into them would change their meetings.
const MADE_THERE: &str = "@outlook";
const PROPERTIES: &str = "singleValueExtendedProperties";
/// Times come in UTC, as no zone is asked for.
const PREFER: &str =
    "IdType=\"ImmutableId\", outlook.body-content-type=\"text\", odata.maxpagesize=500";
const FIELDS: &str = "subject,body,location,start,end,isAllDay,isCancelled,showAs,sensitivity,recurrence,type,\
                      originalStartTimeZone,occurrenceId,iCalUId,attendees";
/// Days before and after today in which changes are heard of at once. Each occurrence in them is a line of the day's first list.
const WINDOW: (i32, i32) = (31, 731);

pub(crate) struct Microsoft {
    api: Api,
    /// For events whose own is not known.
    zone: Zone,
}

impl Service for Microsoft {
    const REVIVES: bool = false;

    fn api(&self) -> &Api {
        &self.api
    }

    async fn test(&self) -> Result<String, DeliveryError> {
        let calendar = self.api.get(self.api.url("", &[])).await?.ok_or_else(no_calendar)?;
        Ok(format!("{} is a calendar", calendar["name"]))
    }

    /// A token is the day of its window, and a link.
    async fn changes(&self, token: Option<&str>) -> Result<Changes, DeliveryError> {
        let today = Zone::utc().to_local(Timestamp::now()).date();
        let token_of = |last: Value| Some(format!("{today}{}", last["@odata.deltaLink"].as_str()?));
        if let Some(link) = token.and_then(|it| it.strip_prefix(&today.to_string())) {
            let mut changes = Changes::default();
            if let Some(last) = self.each(link.to_owned(), |it| self.note(&mut changes, it)).await?
            {
                return Ok(Changes { token: token_of(last), ..changes });
            }
        }
        // The token first, so that nothing falls between it and the list.
        let last = self.each(self.around("/calendarView/delta", today, WINDOW), |_| Ok(())).await?;
        let mut changes = Changes {
            token: token_of(last.ok_or_else(no_calendar)?),
            whole: true,
            ..Changes::default()
        };
        let all = self.api.url("/events", &[("$select", FIELDS), ("$top", "500")]);
        self.each(all, |it| self.note(&mut changes, it)).await?.ok_or_else(no_calendar)?;
        Ok(changes)
    }

    async fn get(&self, id: &str) -> Result<Result<Option<Stored>, EventError>, DeliveryError> {
        let select = format!("{FIELDS},exceptionOccurrences,cancelledOccurrences");
        let expand = format!("exceptionOccurrences,{PROPERTIES}($filter=id eq '{UID}')");
        let url = self.api.url(&path_of(id), &[("$select", &select), ("$expand", &expand)]);
        // A meeting that its organizer has called off can't be made to take place.
        let found = self.api.get(url).await?.filter(|it| it["isCancelled"] != true);
        Ok(found.map(|it| self.stored(&it)).transpose())
    }

    async fn find(&self, uid: &str) -> Result<Vec<String>, DeliveryError> {
        let uid = uid.replace('\'', "''");
        let ours = format!("{PROPERTIES}/Any(ep: ep/id eq '{UID}' and ep/value eq '{uid}')");
        let theirs = uid.strip_suffix(MADE_THERE).map(|it| format!("iCalUId eq '{it}'"));
        let mut ids = Vec::new();
        for filter in [ours].into_iter().chain(theirs) {
            let url = self.api.url("/events", &[("$filter", &filter), ("$select", "id")]);
            let page = self.api.get(url).await?.ok_or_else(no_calendar)?;
            ids.extend(list(&page["value"]).iter().map(|it| text(&it["id"]).to_owned()));
        }
        Ok(ids)
    }

    async fn occurrence(
        &self,
        series: &Stored,
        id: DateTime,
    ) -> Result<Option<Value>, DeliveryError> {
        if let Some(id) = series.exceptions.get(&id) {
            return self.api.get(self.api.url(&path_of(id), &[("$select", FIELDS)])).await;
        }
        let url = self.around(&format!("{}/instances", path_of(&series.id)), id.date(), (1, 2));
        let mut found = None;
        let look = |it: &Value| {
            if day_of(&it["occurrenceId"]) == Ok(id.date()) {
                found = Some(it.clone());
            }
            Ok(())
        };
        self.each(format!("{url}&$select={FIELDS}"), look).await?;
        Ok(found)
    }

    fn item(&self, said: &Value, series: Option<&Fields>) -> Result<Item, EventError> {
        let (id, etag) = (text(&said["id"]).to_owned(), text(&said["@odata.etag"]).to_owned());
        if said["isCancelled"] == true {
            return Ok(Item { id, etag, fields: None });
        }
        let named =
            [&said["recurrence"]["range"]["recurrenceTimeZone"], &said["originalStartTimeZone"]];
        let clock =
            series.and_then(Fields::clock).or_else(|| named.iter().find_map(|it| zone(text(it))));
        let (clock, is_days) =
            (clock.unwrap_or_else(|| self.zone.clone()), said["isAllDay"] == true);
        let local = |time: &Value| {
            let at: DateTime = text(&time["dateTime"]).parse().ok()?;
            if is_days && is_midnight(at) {
                return Some(at);
            }
            Some(clock.to_local(zone(text(&time["timeZone"]))?.to_timestamp(at)?))
        };
        let mut fields = Fields {
            title: tidy(&said["subject"]),
            description: tidy(&said["body"]["content"]),
            location: tidy(&said["location"]["displayName"]),
            start: local(&said["start"]).ok_or(EventError::NoStartOrEnd)?,
            end: local(&said["end"]).ok_or(EventError::NoStartOrEnd)?,
            zone: (!is_days).then(|| clock.name().to_owned()),
            is_free: said["showAs"] == "free",
            is_tentative: said["showAs"] == "tentative",
            privacy: match text(&said["sensitivity"]) {
                "" | "normal" => None,
                "confidential" => Some("secret"),
                _ => Some("private"),
            },
            recurrence: Recurrence::default(),
        };
        if !said["recurrence"].is_null() {
            let rule = pattern::rule(&said["recurrence"], fields.start);
            fields.recurrence.rules.push(rule.ok_or(EventError::UnknownPattern)?);
        }
        Ok(Item { id, etag, fields: Some(fields) })
    }

    fn body(&self, it: &Fields) -> Result<Object, EventError> {
        let zone = match it.zone.as_deref().unwrap_or(self.zone.name()) {
            "Etc/UTC" => "UTC",
            other => other,
        };
        let mut body = json!({
            "subject": it.title,
            "body": { "contentType": "text", "content": it.description },
            "location": { "displayName": it.location },
            "start": { "dateTime": it.start.to_string(), "timeZone": zone },
            "end": { "dateTime": it.end.to_string(), "timeZone": zone },
            "isAllDay": it.zone.is_none(),
            "showAs": if it.is_free { "free" } else if it.is_tentative { "tentative" } else { "busy" },
            "sensitivity": it.privacy.map_or("normal", |it| if it == "secret" { "confidential" } else { it }),
        });
        let recurrence = match (&it.recurrence.rules[..], it.recurrence.added.is_empty()) {
            ([], true) => return Ok(object(body)),
            ([rule], true) => pattern::of(rule, it.start, zone),
            _ => None,
        };
        body["recurrence"] = recurrence.ok_or(EventError::NoOutlookPattern)?;
        Ok(object(body))
    }

    fn uid(&self, uid: &str) -> (String, Value) {
        (PROPERTIES.into(), json!([{ "id": UID, "value": uid }]))
    }
}

impl Microsoft {
    pub(crate) fn new(url: &str, options: &Options, reach: Reach) -> Result<Self, TargetError> {
        let rest = url.strip_prefix("microsoft://").map(|it| it.trim_end_matches('/'));
        let rest = rest.filter(|it| !it.is_empty() && !it.contains(':'));
        let rest =
            rest.ok_or_else(|| TargetError::url(format!("expected a mailbox, as in {EXAMPLE}")))?;
        let part = |it: &str| escaped(&percent_decode_str(it).decode_utf8_lossy());
        let path = match rest.split_once('/') {
            Some((user, calendar)) => {
                format!("v1.0/users/{}/calendars/{}", part(user), part(calendar))
            }
            None => format!("v1.0/users/{}/calendar", part(rest)),
        };
        let api = Api::new("https://graph.microsoft.com", path, Some(PREFER), options, reach)?;
        Ok(Self { api, zone: options.zone() })
    }

    /// The URL of a list that goes from some days before a day to some after it.
    fn around(&self, path: &str, day: Date, (before, after): (i32, i32)) -> String {
        let [from, to] =
            [-before, after].map(|it| format!("{}T00:00:00Z", day.saturating_add(it.days())));
        self.api.url(path, &[("startDateTime", &from), ("endDateTime", &to)])
    }

    /// Goes through a list; gives its last page, or none if the calendar or the link is not known.
    async fn each(
        &self,
        mut url: String,
        mut take: impl FnMut(&Value) -> Result<(), DeliveryError>,
    ) -> Result<Option<Value>, DeliveryError> {
        for _ in 0..ANSWERS_MAX {
            let Some(page) = self.api.get(url).await? else { return Ok(None) };
            list(&page["value"]).iter().try_for_each(&mut take)?;
            let Some(next) = page["@odata.nextLink"].as_str() else { return Ok(Some(page)) };
            url = next.to_owned();
        }
        Err(CalendarError::EndlessList.into())
    }

    /// What is `@removed` may only have left the window, or never have been in it: like a series, it is fetched to see.
    fn note(&self, changes: &mut Changes, it: &Value) -> Result<(), DeliveryError> {
        let id = it["seriesMasterId"].as_str().unwrap_or(text(&it["id"]));
        let alone =
            (it["type"] == "singleInstance").then(|| self.item(it, None).ok()?.fields).flatten();
        changes.note(id.to_owned(), Some(alone.map(|it| Event::new(it).tag()).unwrap_or_default()))
    }

    fn stored(&self, said: &Value) -> Result<Stored, EventError> {
        let ours = list(&said[PROPERTIES]).first().and_then(|it| it["value"].as_str());
        let theirs = said["iCalUId"].as_str().unwrap_or(text(&said["id"]));
        let fits = theirs.len() + MADE_THERE.len() <= UID_BYTES_MAX;
        let theirs = if fits { theirs.to_owned() } else { hashed(theirs) } + MADE_THERE;
        let mut stored = Stored::new(self.item(said, None)?, ours.unwrap_or(&theirs));
        stored.has_guests = !list(&said["attendees"]).is_empty();
        if let Some(event) = &mut stored.event {
            let time = event.main.start.time();
            for one in list(&said["exceptionOccurrences"]) {
                let (id, item) = (
                    day_of(&one["occurrenceId"])?.to_datetime(time),
                    self.item(one, Some(&event.main))?,
                );
                stored.exceptions.insert(id, item.id);
                event.set(id, item.fields);
            }
            for one in list(&said["cancelledOccurrences"]) {
                event.set(day_of(one)?.to_datetime(time), None);
            }
        }
        Ok(stored)
    }
}

/// Of an `occurrenceId`, which ends with the day that the pattern gives it.
fn day_of(id: &Value) -> Result<Date, EventError> {
    let day = text(id).rsplit('.').next().and_then(|it| it.parse().ok());
    day.ok_or(EventError::NoOccurrenceId)
}
