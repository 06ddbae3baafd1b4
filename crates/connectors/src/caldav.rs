//! The connector for a CalDAV calendar (RFC 4791). It finds changes with `sync-collection` (RFC 6578) or, without that,
//! by listing all ETags. It writes an event with a conditional PUT.
//!
//! An item's href is its path on the server. Fasti adds a [`Watermark`] with a seal to the events that it writes, and removes
//! it again when it reads them.
//!
//! Some servers schedule, which means that they send invitations themselves (RFC 6638). A `Resource` has an event's text and
//! ETag on the server. Several functions return nested results: the outer error fails the whole operation, and the inner one
//! only one part of it.

mod discovery;
mod refusal;
mod schedule_agent;

use std::sync::OnceLock;

use fasti_calendar::ical;
use fasti_events::address;
use fasti_events::status::Status;
use fasti_model::command::{CopyOwner, Scheduling};
use fasti_outbound::digest::hashed;
use fasti_outbound::error::{CalendarError, DeliveryError, ResponseSummary};
use fasti_outbound::http::{self, Answer};
use fasti_outbound::outcome::Pending;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::TargetError;
use fasti_outbound::target::example::CALDAV as EXAMPLE;
use hyper::{Request, StatusCode, Uri};
use libdav::caldav::{GetCalendarResources, GetSupportedComponents};
use libdav::dav::{
    Delete, ListResources, PutResource, SyncCollection, make_relative_url, mime_types,
};
use libdav::encoding::normalise_percent_encoded;
use libdav::requests::DavRequest;

use self::refusal::{names_precondition, refusal, rejects_content};
use crate::remote::{
    ANSWER_BYTES_MAX, ANSWERS_MAX, Changes, Client, Fetched, Options, Remote, Resource, Write,
    Written, event_in, is_same,
};
use crate::watermark::Watermark;

/// The limit for responses that carry no events.
const SHORT_ANSWER_BYTES_MAX: usize = 64 * 1024;
/// The longest UID that is used as a file name.
const NAME_BYTES_MAX: usize = 120;

pub(crate) struct CalDav {
    /// The server.
    base: Uri,
    /// The calendar's path, with a trailing slash. It comes from the URL, or else from discovery.
    collection: OnceLock<String>,
    /// The name of the calendar to discover.
    name: Option<String>,
    /// The mail address of the calendar's owner.
    address: Option<String>,
    /// Whether the server schedules meetings (RFC 6638, section 2). It is asked only if the owner is known.
    schedules: OnceLock<bool>,
    client: Client,
}

impl Remote for CalDav {
    fn open<'a>(&'a self, before: Option<&'a str>) -> Pending<'a, String> {
        Box::pin(async move {
            let authority = self.base.authority().map_or("", |authority| authority.as_str());
            if self.collection.get().is_none() {
                let found =
                    self.discover(before.and_then(|name| name.strip_prefix(authority))).await?;
                self.collection.get_or_init(|| found);
            }
            if self.address.is_some() {
                let schedules = self.supports_scheduling().await?;
                self.schedules.get_or_init(|| schedules);
            }
            Ok(format!("{authority}{}", self.collection()))
        })
    }

    fn test(&self) -> Pending<'_, String> {
        Box::pin(async move {
            let request = GetSupportedComponents::new(self.collection());
            let supported = self.read(&request).await?;
            match &supported?.components[..] {
                [] => Err(CalendarError::NotACalendar(self.collection().to_owned()).into()),
                _ => Ok(format!("{} is a calendar", self.collection())),
            }
        })
    }

    fn changes<'a>(&'a self, token: Option<&'a str>) -> Pending<'a, Changes> {
        Box::pin(async move {
            if token.is_some()
                && let Some(changes) = self.changes_since(token).await?
            {
                return Ok(changes);
            }
            let all = match self.changes_since(None).await? {
                Some(changes) => changes,
                None => self.list_all().await?,
            };
            Ok(Changes { is_full_list: true, may_be_restored: token.is_some(), ..all })
        })
    }

    fn fetch<'a>(&'a self, hrefs: &'a [String]) -> Pending<'a, Vec<Fetched>> {
        Box::pin(async move {
            let request = GetCalendarResources::new(self.collection())
                .with_hrefs(hrefs.iter().map(String::as_str));
            let mut found =
                self.read(&request).await?.map(|response| response.resources).unwrap_or_default();

            let mut all = Vec::new();
            for href in hrefs {
                let at = found.iter().position(|item| item.href == *href);
                let there = match at.map(|at| found.swap_remove(at).content) {
                    Some(Ok(content)) => Ok(Some(resource(content.etag, &content.data))),
                    Some(Err(StatusCode::NOT_FOUND | StatusCode::GONE)) => Ok(None),
                    Some(Err(status)) => {
                        let response = ResponseSummary { status, detail: String::new() };
                        Err(DeliveryError::Status { response, retry_after: None })
                    }
                    // The combined response is unreadable, or omits this href.
                    None => self.get(href).await?,
                };
                all.push((href.clone(), there));
            }
            Ok(all)
        })
    }

    fn write<'a>(&'a self, write: Write<'a>) -> Pending<'a, Written> {
        Box::pin(async move {
            let href = write.href.map_or_else(|| self.href(write.uid), str::to_owned);
            // An event has a watermark of its own if it came from an exported copy.
            let (text, _) = Watermark::split(write.text);
            let mut body = write.watermark.add_to(&text);

            // Keep the server from inviting the guests that Fasti mails.
            let is_invitee = || self.owner_in(&text).is_some_and(|owner| owner.invitee().is_some());
            if write.is_mailed && self.scheduling() == Scheduling::Server && !is_invitee() {
                let old = self.fetch_one(&href).await?.map(|old| old.identity).unwrap_or_default();
                body = schedule_agent::claim(&body, &old.left_to_server);
            }

            let mut there = self.put(&href, write.etag, &text, &body).await?;
            // A write that was confirmed by its ETag is not read back.
            let watermark = &mut there.identity.watermark;
            watermark.seal = watermark.seal.take().or_else(|| write.watermark.seal.clone());
            Ok(Written::There(href, there))
        })
    }

    fn find<'a>(&'a self, uid: &'a str) -> Pending<'a, Option<(String, Resource)>> {
        Box::pin(async move {
            let href = self.href(uid);
            let found = self.fetch_one(&href).await?;
            let has_uid = |found: &Resource| {
                event_in(&found.text)
                    .is_ok_and(|event| event.get("uid").is_some_and(|own| own == uid))
            };
            Ok(found.filter(has_uid).map(|found| (href, found)))
        })
    }

    fn address(&self) -> Option<&str> {
        self.address.as_deref()
    }

    /// RFC 6638, section 3.1: the owner's address is the organizer's, or else an attendee's.
    fn owner_in(&self, text: &str) -> Option<CopyOwner> {
        let own = self.address.clone()?;
        let event = event_in(text).ok()?;
        let organizer = event.get("replyTo").and_then(|reply_to| reply_to["imip"].as_str());
        let attendee = address::participants(&event).find(|(address, _)| *address == own);
        Some(match (organizer.map(address::in_uri), attendee) {
            (Some(organizer), _) if organizer == own => CopyOwner::Organizer,
            (Some(_), Some((_, room)))
                if room["kind"] == "location" || room["kind"] == "resource" =>
            {
                CopyOwner::Room(own)
            }
            (Some(_), Some(_)) => CopyOwner::Attendee(own),
            _ => CopyOwner::Shared,
        })
    }

    fn scheduling(&self) -> Scheduling {
        if self.schedules.get() == Some(&false) { Scheduling::Client } else { Scheduling::Server }
    }

    fn delete<'a>(&'a self, href: &'a str) -> Pending<'a, ()> {
        Box::pin(async move {
            let answer = self.send_dav(&Delete::new(href).force(), SHORT_ANSWER_BYTES_MAX).await?;
            if !answer.status.is_success() {
                return Err(refusal(&answer));
            }
            if answer.status != StatusCode::NO_CONTENT && self.fetch_one(href).await?.is_some() {
                return Err(CalendarError::NotStored.into());
            }
            Ok(())
        })
    }
}

impl CalDav {
    pub(crate) fn new(url: &str, options: &Options, reach: Reach) -> Result<Self, TargetError> {
        let (base, login) = http::parse(&url.replacen("caldav", "http", 1))?;
        if base.query().is_some() {
            return Err(TargetError::url(format!("expected a calendar's URL, such as {EXAMPLE}")));
        }
        let collection = match base.path() {
            "" | "/" => OnceLock::new(),
            path => OnceLock::from(
                as_collection(path).map_err(|error| TargetError::url(error.to_string()))?,
            ),
        };
        let client = Client::new(options, login, reach)?;
        Ok(Self {
            base,
            collection,
            name: options.name.clone(),
            address: options.address.clone(),
            schedules: OnceLock::new(),
            client,
        })
    }

    fn collection(&self) -> &str {
        self.collection.get().map_or("/", String::as_str)
    }

    async fn supports_scheduling(&self) -> Result<bool, DeliveryError> {
        let request = make_relative_url(self.base.clone(), self.collection())
            .and_then(|uri| Request::options(uri).body(String::new()));
        let answer = self
            .client
            .send(request.map_err(DeliveryError::request)?, SHORT_ANSWER_BYTES_MAX)
            .await?;
        if matches!(answer.status.as_u16(), 401 | 429 | 502..=504) {
            return Err(refusal(&answer));
        }

        let mut features =
            answer.headers.get_all("dav").iter().filter_map(|value| value.to_str().ok());
        // The second name is from the RFC's drafts.
        let names_scheduling = |list: &str| {
            list.contains("calendar-auto-schedule") || list.contains("calendar-schedule")
        };
        // A server that does not say may send invitations itself.
        Ok(!answer.status.is_success() || features.any(names_scheduling))
    }

    /// Lists changes with `sync-collection`. `None` if the server lacks that, rejects the token, or sends an unreadable response.
    async fn changes_since(&self, token: Option<&str>) -> Result<Option<Changes>, DeliveryError> {
        let mut changes = Changes { token: token.map(str::to_owned), ..Changes::default() };
        // A server may send the changes in several parts (RFC 6578, 3.6).
        for _ in 0..ANSWERS_MAX {
            let mut request = SyncCollection::new(self.collection());
            if let Some(token) = &changes.token {
                request = request.with_sync_token(token);
            }
            let answer = self.send_dav(&request, ANSWER_BYTES_MAX).await?;
            match answer.status {
                StatusCode::NOT_IMPLEMENTED => return Ok(None),
                StatusCode::UNAUTHORIZED | StatusCode::TOO_MANY_REQUESTS => {
                    return Err(refusal(&answer));
                }
                status if status.is_server_error() => return Err(refusal(&answer)),
                _ => {}
            }
            let Ok(part) = request.parse_response(&answer.parts(), &answer.body) else {
                return Ok(None);
            };

            let is_empty = part.changed.is_empty() && part.deleted.is_empty();
            let is_last = is_empty || changes.token.as_ref() == Some(&part.new_sync_token);
            for item in part.changed.into_iter().filter(|item| !item.href.ends_with('/')) {
                changes.note(item.href, Some(item.etag.unwrap_or_default()))?;
            }
            part.deleted.into_iter().try_for_each(|href| changes.note(href, None))?;
            changes.token = Some(part.new_sync_token);
            if is_last {
                return Ok(Some(changes));
            }
        }
        Err(CalendarError::EndlessList.into())
    }

    /// Lists every event's ETag.
    async fn list_all(&self) -> Result<Changes, DeliveryError> {
        let listing = self.read(&ListResources::new(self.collection())).await?;
        let items = listing?.resources.into_iter().filter(|item| !item.resource_type.is_collection);
        let changed = items.filter_map(|item| Some((item.href, item.etag?))).collect();
        Ok(Changes { changed, ..Changes::default() })
    }

    /// Writes an event if its ETag matches, or without one if it does not exist. `body` is the `text` with the additions that
    /// [`resource`] removes.
    async fn put(
        &self,
        href: &str,
        etag: Option<&str>,
        text: &str,
        body: &str,
    ) -> Result<Resource, DeliveryError> {
        // A failed condition is no conflict if the server already has this text, as after a lost response.
        let unless_conflict = |there: Option<Resource>, status| {
            there.filter(|found| is_same(&found.text, text)).ok_or(DeliveryError::Conflict(status))
        };
        // SOGo checks a condition only if it names an ETag and the event exists.
        if self.collection().contains("/SOGo/") {
            let there = self.fetch_one(href).await?;
            if there.is_some() != etag.is_some() {
                return unless_conflict(there, StatusCode::PRECONDITION_FAILED);
            }
        }

        let mut answer = self.send_put(href, etag, body).await?;
        // The strict form is only a fallback. A server that accepts the original lines keeps them, and with them values that
        // Fasti cannot apply.
        let strict = if rejects_content(&answer) {
            ical::strict_form(text).zip(ical::strict_form(body))
        } else {
            None
        };
        if let Some((_, body)) = &strict {
            answer = self.send_put(href, etag, body).await?;
        }
        let text = strict.as_ref().map_or(text, |(text, _)| text);
        if answer.status.is_success() {
            let mut written = self.verify_put(href, etag, text, &answer).await?;
            written.identity.is_new = etag.is_none();
            return Ok(written);
        }

        let is_conflict = matches!(
            answer.status,
            StatusCode::PRECONDITION_FAILED | StatusCode::CONFLICT | StatusCode::NOT_FOUND
        ) || names_precondition(&answer, "no-uid-conflict");
        if !is_conflict {
            return Err(refusal(&answer));
        }
        unless_conflict(self.fetch_one(href).await?, answer.status)
    }

    async fn send_put(
        &self,
        href: &str,
        etag: Option<&str>,
        body: &str,
    ) -> Result<Answer, DeliveryError> {
        let put = PutResource::new(href);
        match etag {
            Some(etag) => {
                self.send_dav(&put.update(body, mime_types::CALENDAR, etag), SHORT_ANSWER_BYTES_MAX)
                    .await
            }
            None => {
                self.send_dav(&put.create(body, mime_types::CALENDAR), SHORT_ANSWER_BYTES_MAX).await
            }
        }
    }

    /// The result of a PUT that reported success, which a proxy's maintenance page also does.
    async fn verify_put(
        &self,
        href: &str,
        old_etag: Option<&str>,
        text: &str,
        answer: &Answer,
    ) -> Result<Resource, DeliveryError> {
        // A regular response has the form that a CalDAV server gives. A page with status 200 does not.
        let is_regular = match answer.status {
            StatusCode::CREATED | StatusCode::NO_CONTENT => true,
            StatusCode::OK => answer.body.is_empty(),
            _ => false,
        };
        if is_regular
            && let Some(etag) = answer.etag()
            && Some(etag.as_str()) != old_etag
        {
            return Ok(Resource::new(etag, text.to_owned()));
        }

        // The server may have rewritten the text (RFC 4791, section 5.3.4), even dropping the only changed property.
        let found = self.fetch_one(href).await?.ok_or(CalendarError::MissingAfterWrite)?;
        let has_changed = Some(found.etag.as_str()) != old_etag;
        let is_stored = match (is_regular, has_changed) {
            // A normal response and a new ETag: the write took effect.
            (true, true) => true,
            // An odd response and the old ETag: nothing happened, which is right only if the server already had the text.
            (false, false) => is_same(&found.text, text),
            // The signs disagree, so the content decides, allowing for the server's rewriting.
            _ => has_same_essentials(&found.text, text),
        };
        if is_stored { Ok(found) } else { Err(CalendarError::NotStored.into()) }
    }

    /// The path for a new event. Its name is the UID if that is safe, and otherwise the UID's hash.
    fn href(&self, uid: &str) -> String {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        let is_safe = uid.bytes().all(is_plain)
            && (1..=NAME_BYTES_MAX).contains(&uid.len())
            && !uid.starts_with('.');
        let name = if is_safe { uid.to_owned() } else { hashed(uid) };
        format!("{}{name}.ics", self.collection())
    }

    async fn fetch_one(&self, href: &str) -> Result<Option<Resource>, DeliveryError> {
        self.fetch(&[href.to_owned()]).await?.pop().map_or(Ok(None), |(_, found)| found)
    }

    /// Fetches one event with GET. The inner error concerns only this event.
    async fn get(
        &self,
        href: &str,
    ) -> Result<Result<Option<Resource>, DeliveryError>, DeliveryError> {
        let request = make_relative_url(self.base.clone(), href)
            .and_then(|uri| Request::get(uri).body(String::new()));
        let answer =
            self.client.send(request.map_err(DeliveryError::request)?, ANSWER_BYTES_MAX).await?;
        Ok(match (answer.status, answer.etag()) {
            (StatusCode::NOT_FOUND | StatusCode::GONE, _) => Ok(None),
            // A text that was cut off would look like an edit.
            (StatusCode::OK, Some(etag))
                if answer.body.trim_ascii_end().ends_with(b"END:VCALENDAR") =>
            {
                Ok(Some(resource(etag, &String::from_utf8_lossy(&answer.body))))
            }
            (StatusCode::OK, _) => Err(CalendarError::IncompleteResource.into()),
            _ => Err(refusal(&answer)),
        })
    }

    async fn send_dav<R: DavRequest>(
        &self,
        request: &R,
        bytes_max: usize,
    ) -> Result<Answer, DeliveryError> {
        let request = request.prepare_request(self.base.clone()).map_err(DeliveryError::request)?;
        self.client.send(request, bytes_max).await
    }

    /// Sends a request about the calendar. The inner error means that its successful response cannot be parsed.
    async fn read<R: DavRequest<ParseError: std::fmt::Display>>(
        &self,
        request: &R,
    ) -> Result<Result<R::Response, DeliveryError>, DeliveryError> {
        let answer = self.send_dav(request, ANSWER_BYTES_MAX).await?;
        match answer.status {
            StatusCode::NOT_FOUND => {
                Err(CalendarError::NotFound(self.collection().to_owned()).into())
            }
            status if !status.is_success() => Err(refusal(&answer)),
            _ => Ok(request
                .parse_response(&answer.parts(), &answer.body)
                .map_err(DeliveryError::response)),
        }
    }
}

/// Separates an event from what Fasti added to it on the server.
fn resource(etag: String, text: &str) -> Resource {
    let (text, watermark) = Watermark::split(text);
    let (text, invited) = schedule_agent::split(text);
    let mut resource = Resource::new(etag, text);
    resource.identity.watermark = watermark;
    resource.identity.left_to_server = invited;
    resource
}

/// Compares the properties that every server stores.
fn has_same_essentials(one: &str, other: &str) -> bool {
    let (Ok(one), Ok(other)) = (event_in(one), event_in(other)) else { return false };
    let is_equal = |name: &str| one.get(name) == other.get(name);
    // A server may convert times to another zone.
    let may_have_same_start = is_equal("start") || !is_equal("timeZone");
    Status::has_cancellation(&one) == Status::has_cancellation(&other)
        && is_equal("title")
        && may_have_same_start
}

fn as_collection(path: &str) -> Result<String, DeliveryError> {
    let path = normalise_percent_encoded(path).map_err(DeliveryError::response)?;
    Ok(format!("{}/", path.trim_end_matches('/')))
}
