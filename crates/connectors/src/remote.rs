//! The interface to a calendar server: list changes, fetch events, and write one conditionally. Events travel as
//! iCalendar. `mirror` tracks the synced versions and interprets changes.
//!
//! A [`Resource`] is one item, with all its occurrences. Fasti adds a [`Watermark`] to the items that it writes. This file
//! also has the options and the HTTP client that all calendar connectors share.

pub(crate) mod occurrence_people;
pub(crate) mod parts;
mod response_size;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fasti_calendar::{Object, Zone, ical};
use fasti_model::command::{CopyOwner, Scheduling};
use fasti_model::systems::{Direction, Target};
use fasti_outbound::digest::hashed;
use fasti_outbound::error::{CalendarError, DeliveryError, EventError, OAuthError};
use fasti_outbound::http::{self, Answer, Http};
use fasti_outbound::oauth::{Credentials, RefreshTokens, Service, Tokens};
use fasti_outbound::outcome::Pending;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::{TargetError, Timeout, parse_options};
use fasti_proxy::Proxy;
use http_body_util::Full;
use hyper::header::{AUTHORIZATION, HeaderValue, USER_AGENT};
use hyper::{Request, StatusCode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use self::parts::Parts;
use crate::watermark::Watermark;

/// The limit on a response: enough for a list of 100,000 events, or some events with their attachments.
pub(crate) const ANSWER_BYTES_MAX: usize = 32 * 1024 * 1024;
/// The limit on the pages of one list.
pub(crate) const ANSWERS_MAX: usize = 1000;
/// The limit on a calendar's events: as many as a network is designed for.
pub(crate) const EVENTS_MAX: usize = 100_000;
/// The limit on an event's text. No log entry could hold a longer one.
const TEXT_BYTES_MAX: usize = fasti_events::event::ICALENDAR_BYTES_MAX;
const LOOK_EVERY_S_MAX: u64 = 3600;
/// The default time between polls that fetch only changes.
pub(crate) const INCREMENTAL_INTERVAL: Duration = Duration::from_secs(2);
/// The default time between polls that list all events, and after an error.
pub(crate) const LISTING_INTERVAL: Duration = Duration::from_secs(10);

/// A calendar on a server.
pub(crate) trait Remote: Send + Sync {
    /// Finds the calendar, and returns a name that is unique to it. Call it first. Of several, it takes the one named `before`.
    fn open<'a>(&'a self, before: Option<&'a str>) -> Pending<'a, String>;

    /// Checks that the calendar exists and is readable, and describes it.
    fn test(&self) -> Pending<'_, String>;

    /// The changes since the list that returned this token. Without a token, or with an expired one, it lists all items.
    fn changes<'a>(&'a self, token: Option<&'a str>) -> Pending<'a, Changes>;

    /// The items at these hrefs. A rate limit may leave out some, but never all.
    fn fetch<'a>(&'a self, hrefs: &'a [String]) -> Pending<'a, Vec<Fetched>>;

    /// Writes an event, unless the server's version is not the expected one. It is no failure if the server already has the new
    /// version, as after a lost response.
    fn write<'a>(&'a self, write: Write<'a>) -> Pending<'a, Written>;

    /// The event with this UID, and its href.
    fn find<'a>(&'a self, uid: &'a str) -> Pending<'a, Option<(String, Resource)>>;

    /// The items other than `href` that claim this UID, on a server that does not keep UIDs unique.
    fn others_with_uid<'a>(
        &'a self,
        _uid: &'a str,
        _href: &'a str,
    ) -> Pending<'a, Vec<(String, Resource)>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Whether a missing event, which this calendar owned, now belongs to another calendar.
    fn has_moved<'a>(&'a self, _href: &'a str) -> Pending<'a, bool> {
        Box::pin(async { Ok(false) })
    }

    /// Whether writing this text would change what is there.
    fn differs(&self, text: &str, there: Option<&Resource>) -> Result<bool, EventError> {
        Ok(there.is_none_or(|there| !is_same(&there.text, text)))
    }

    /// Sends the server a write with an outdated ETag, if [`Remote::write`] would refuse that itself.
    fn write_stale<'a>(&'a self, _href: &'a str) -> Option<Pending<'a, ()>> {
        None
    }

    /// The mail address of the calendar's owner, if it is known.
    fn address(&self) -> Option<&str>;

    /// The owner's role, for servers that do not report it in [`Resource::owner`].
    fn owner_in(&self, _text: &str) -> Option<CopyOwner> {
        None
    }

    /// How the calendar gets invitations. The default is for Microsoft 365 and Google, which alone deliver them.
    fn scheduling(&self) -> Scheduling {
        Scheduling::Service
    }

    /// The limits that every server of this kind has. A subscription's options can set others.
    fn limits(&self) -> Limits {
        Limits::default()
    }

    /// Adds or removes the note that a guest cannot add a room, if the server has a safe place for it in an invitation.
    /// CalDAV has none: a server may refuse a guest's change to the event's texts (RFC 6638, section 3.2.2.1).
    fn set_room_note<'a>(&'a self, _href: &'a str, _is_shown: bool) -> Pending<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Deletes an item unconditionally.
    fn delete<'a>(&'a self, href: &'a str) -> Pending<'a, ()>;

    /// Parses the text of one of this server's items.
    fn event_in(&self, text: &str) -> Result<Object, EventError> {
        event_in(text)
    }

    /// The parts of a text that a write sets. `None` if the server cannot store it.
    fn parts(&self, text: &str) -> Option<Parts> {
        event_in(text).ok().map(|event| parts::of(&event))
    }

    /// Whether the server's series (`there`) equals Fasti's (`here`), except for occurrences that are yet to be written.
    fn is_unfinished(&self, _here: &Object, _there: &Object) -> bool {
        false
    }

    /// The default time between polls, given the token that the next one uses, and the number of the network's offices.
    fn interval(&self, token: Option<&str>, _offices: u32) -> Duration {
        if token.is_some() { INCREMENTAL_INTERVAL } else { LISTING_INTERVAL }
    }

    /// For a server that stores events in its own form: adjusts an item's two versions, so that their difference applies to
    /// Fasti's version (`here`).
    fn align(&self, _here: &Object, _before: &mut Object, _after: &mut Object) {}
}

/// The most that a server stores of an event. Texts are measured in UTF-16 code units.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Limits {
    pub(crate) title: Option<usize>,
    pub(crate) location: Option<usize>,
    pub(crate) description: Option<usize>,
    /// The duration.
    pub(crate) days: Option<i64>,
}

/// A server's list of changes.
#[derive(Default)]
pub(crate) struct Changes {
    /// ETags by href. An ETag is empty if the list does not have it.
    pub(crate) changed: BTreeMap<String, String>,
    pub(crate) deleted: BTreeSet<String>,
    /// Requests the changes after this list.
    pub(crate) token: Option<String>,
    /// Whether `changed` has every item of the calendar.
    pub(crate) is_full_list: bool,
    /// The server rejected a token that it had issued, as it does after a restore from a backup.
    pub(crate) may_be_restored: bool,
    /// Changed events that the list had in full, by href.
    pub(crate) listed: BTreeMap<String, Resource>,
}

impl Changes {
    /// Records an entry of a list, which is a deletion if it has no ETag. A later entry for the same href replaces it.
    pub(crate) fn note(&mut self, href: String, etag: Option<String>) -> Result<(), DeliveryError> {
        self.changed.remove(&href);
        self.deleted.remove(&href);
        self.listed.remove(&href);
        match etag {
            Some(etag) => drop(self.changed.insert(href, etag)),
            None => drop(self.deleted.insert(href)),
        }

        if self.changed.len() + self.deleted.len() > EVENTS_MAX {
            return Err(CalendarError::TooManyEvents { max: EVENTS_MAX }.into());
        }
        Ok(())
    }
}

/// An event as the server has it.
pub(crate) struct Resource {
    pub(crate) etag: String,
    pub(crate) text: String,
    pub(crate) owner: CopyOwner,
    pub(crate) identity: Identity,
}

impl Resource {
    pub(crate) fn new(etag: String, text: String) -> Self {
        Self { etag, text, owner: CopyOwner::Shared, identity: Identity::default() }
    }
}

/// The facts about an item beyond its text. Most show which of Fasti's events it is, and who created it.
///
/// The first six fields exist mainly for Outlook. There, a user's copy of an event inherits Fasti's properties, so that two items
/// can carry one UID.
#[derive(Clone, Default)]
pub(crate) struct Identity {
    /// The UIDs that Fasti may know it by, in order of preference. Empty if the one in its text is certain.
    pub(crate) uids: Vec<String>,
    /// Its UID if it turns out to be a user's copy of an event that Fasti created.
    pub(crate) uid_if_copied: Option<String>,
    /// The href of the series that Fasti created it to replace.
    pub(crate) replaces: Option<String>,
    /// When the server created the item.
    pub(crate) created: Option<jiff::Timestamp>,
    /// Absent from items that users or Fasti 0.2 created.
    pub(crate) creation: Option<CreationId>,
    pub(crate) watermark: Watermark,
    /// Whether the write that returned it created it.
    pub(crate) is_new: bool,
    /// Whether it is certain that Fasti did not create it.
    pub(crate) is_original: bool,
    /// Changes with every edit, on a server whose [`Resource::etag`] is only a hash of the content.
    pub(crate) revision: Option<String>,
    /// Whether it must not be imported in this state, such as an unsent draft.
    pub(crate) is_ignored: bool,
    /// Whether an item in Microsoft 365 or Google invites one of Fasti's resources.
    pub(crate) has_rooms: bool,
    /// For an invitation to a single occurrence: the UID of its series.
    pub(crate) series: Option<String>,
    /// The addresses of the attendees that are left to a CalDAV server, each with whether it reports their invitation as sent.
    pub(crate) left_to_server: BTreeMap<String, bool>,
}

impl Identity {
    /// The addresses of the guests that the server reports as invited.
    pub(crate) fn invited(&self) -> BTreeSet<String> {
        let sent = self.left_to_server.iter().filter(|(_, is_sent)| **is_sent);
        sent.map(|(address, _)| address.clone()).collect()
    }

    /// The start of the ID of the office that marked the item as its copy of this event.
    pub(crate) fn writer(&self, uid: &str) -> Option<&str> {
        self.watermark.writer(uid)
    }
}

/// Identifies the request that created an item, as `TRANSACTION.NONCE`. A user's copy inherits it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CreationId(pub(crate) String);

impl CreationId {
    /// `previous` is the event's last href, so that recreating an event is a new transaction.
    pub(crate) fn new(calendar: &str, uid: &str, previous: Option<&str>) -> Self {
        let transaction = hashed(&json!([calendar.to_lowercase(), uid, previous]).to_string());
        Self(format!("{transaction}.{:016x}", RandomState::new().hash_one(uid)))
    }

    /// The part that is equal for all offices and retries.
    pub(crate) fn transaction(&self) -> &str {
        self.0.split('.').next().unwrap_or_default()
    }
}

/// An href with its item, `None` if that does not exist, or the reason that it cannot be read.
pub(crate) type Fetched = (String, Result<Option<Resource>, DeliveryError>);

/// A conditional write of one event.
#[derive(Clone, Copy)]
pub(crate) struct Write<'a> {
    pub(crate) uid: &'a str,
    pub(crate) text: &'a str,
    /// The item's current or last href.
    pub(crate) href: Option<&'a str>,
    /// The expected ETag. `None` if no item is expected.
    pub(crate) etag: Option<&'a str>,
    /// The text and the owner that go with that ETag.
    pub(crate) expected: Option<(&'a str, &'a CopyOwner)>,
    pub(crate) watermark: &'a Watermark,
    /// Whether Fasti mails the guests, so that the server must not invite them too.
    pub(crate) is_mailed: bool,
    /// Whether an href belongs to another of Fasti's events.
    pub(crate) is_taken: &'a (dyn Fn(&str) -> bool + Sync),
}

/// The result of a write.
#[expect(clippy::large_enum_variant, reason = "returned once per request and never stored")]
pub(crate) enum Written {
    /// The item's href and stored version.
    There(String, Resource),
    /// The server has no item for it, as when it does not store canceled events or tasks.
    Absent,
}

/// A synced calendar's options.
#[derive(Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    timeout_s: Timeout,
    /// Authorities to trust instead of the system's: certificates in PEM.
    ca: Option<String>,
    /// The node's outbound proxy, which a subscription cannot choose.
    #[serde(skip)]
    pub(crate) proxy: Proxy,
    /// The time between polls.
    look_every_s: Option<u64>,
    /// Fasti's calendar for the events that users create in the remote one.
    pub(crate) calendar: Option<String>,
    /// The remote calendar's name, if the URL names only a CalDAV server.
    pub(crate) name: Option<String>,
    /// Replaces the default URL of Microsoft's or Google's API.
    pub(crate) api: Option<String>,
    pub(crate) oauth: Option<Credentials>,
    /// The IANA time zone for events that have none.
    pub(crate) zone: Option<String>,
    /// The default for `zone`.
    #[serde(skip, default = "Zone::utc")]
    pub(crate) office_zone: Zone,
    #[serde(skip)]
    pub(crate) direction: Direction,
    /// The mail address of the calendar's owner, in lowercase.
    pub(crate) address: Option<String>,
    /// The server's [`Limits`]. Zero means that it drops the field.
    max_title_chars: Option<usize>,
    max_location_chars: Option<usize>,
    max_description_chars: Option<usize>,
    #[serde(skip)]
    refresh_tokens: RefreshTokens,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            timeout_s: Timeout::default(),
            ca: None,
            proxy: Proxy::default(),
            look_every_s: None,
            calendar: None,
            name: None,
            api: None,
            oauth: None,
            zone: None,
            office_zone: Zone::utc(),
            direction: Direction::Both,
            address: None,
            max_title_chars: None,
            max_location_chars: None,
            max_description_chars: None,
            refresh_tokens: RefreshTokens::default(),
        }
    }
}

impl Options {
    pub(crate) fn of(target: &Target, refresh_tokens: &RefreshTokens) -> Result<Self, TargetError> {
        let mut options: Self = parse_options(target)?;
        options.direction = target.direction();
        options.refresh_tokens = refresh_tokens.clone();

        if options.look_every_s.is_some_and(|seconds| !(1..=LOOK_EVERY_S_MAX).contains(&seconds)) {
            let problem = format!("expected 1 to {LOOK_EVERY_S_MAX} seconds");
            return Err(TargetError::new("look_every_s", problem));
        }
        if options.zone.as_deref().is_some_and(|name| Zone::iana(name).is_none()) {
            return Err(TargetError::new("zone", "expected a time zone such as America/Denver"));
        }
        if let Some(address) = &mut options.address {
            if !address.contains('@') || address.contains([' ', ':']) {
                let problem = "expected a mail address such as room1@example.org";
                return Err(TargetError::new("address", problem));
            }
            *address = address.to_lowercase();
        }
        Ok(options)
    }

    /// The configured time between polls, or else a default.
    pub(crate) fn interval_or(&self, default: Duration) -> Duration {
        self.look_every_s.map_or(default, Duration::from_secs)
    }

    /// The configured limits, or else a connector's own.
    pub(crate) fn limits_or(&self, default: Limits) -> Limits {
        Limits {
            title: self.max_title_chars.or(default.title),
            location: self.max_location_chars.or(default.location),
            description: self.max_description_chars.or(default.description),
            ..default
        }
    }

    /// The time zone for events that have none: the configured one, or else the office's.
    pub(crate) fn zone(&self) -> Zone {
        let name = self.zone.as_deref().and_then(Zone::canonical_name);
        name.and_then(|name| Zone::iana(&name)).unwrap_or_else(|| self.office_zone.clone())
    }

    /// The options, without secrets.
    pub(crate) fn shown(&self) -> Value {
        let mut shown = json!(self);
        shown["direction"] = json!(self.direction);
        shown["look_every_s"] = json!(self.interval_or(INCREMENTAL_INTERVAL).as_secs());
        shown["zone"] = json!(self.zone().name());
        shown
    }
}

/// An HTTP client that authenticates with OAuth if the options have it, and otherwise with a password.
pub(crate) struct Client {
    http: Arc<Http>,
    basic: Option<HeaderValue>,
    tokens: Option<Tokens>,
}

impl Client {
    pub(crate) fn new(
        options: &Options,
        basic: Option<HeaderValue>,
        reach: Reach,
    ) -> Result<Self, TargetError> {
        let http = Http::with_proxy(
            reach,
            &options.proxy,
            options.ca.as_deref(),
            options.timeout_s.checked()?,
        )?;
        let http = Arc::new(http);
        let tokens = options.oauth.as_ref().map(|credentials| {
            Tokens::new(credentials, Service::Calendar, Arc::clone(&http), &options.refresh_tokens)
        });
        Ok(Self { tokens: tokens.transpose()?, http, basic })
    }

    pub(crate) async fn send(
        &self,
        request: Request<String>,
        bytes_max: usize,
    ) -> Result<Answer, DeliveryError> {
        let answer = self.send_authenticated(request, bytes_max).await?;
        response_size::check(&answer.body)?;
        Ok(answer)
    }

    async fn send_authenticated(
        &self,
        request: Request<String>,
        bytes_max: usize,
    ) -> Result<Answer, DeliveryError> {
        let mut request = request.map(|body| Full::new(Bytes::from(body)));
        request.headers_mut().insert(USER_AGENT, HeaderValue::from_static(http::AGENT));
        let send = |login: Option<HeaderValue>| {
            let mut request = request.clone();
            request.headers_mut().extend(login.map(|value| (AUTHORIZATION, value)));
            self.http.send(request, bytes_max)
        };
        let Some(tokens) = &self.tokens else { return send(self.basic.clone()).await };

        let token = tokens.header().await?;
        let mut answer = send(Some(token.clone())).await?;
        // A token may be revoked before its time.
        if answer.status == StatusCode::UNAUTHORIZED {
            tokens.discard(&token).await;
            answer = send(Some(tokens.header().await?)).await?;
        }
        match answer.status {
            StatusCode::UNAUTHORIZED => Err(OAuthError::Rejected(answer.summary()).into()),
            _ => Ok(answer),
        }
    }
}

/// The only event in a text.
pub(crate) fn event_in(text: &str) -> Result<Object, EventError> {
    let text = fasti_events::attachments::shorten_copy(text);
    if text.len() > TEXT_BYTES_MAX {
        return Err(EventError::TooLarge { bytes: text.len(), max: TEXT_BYTES_MAX });
    }
    if ical::weight(&text) > ical::EVENT_WEIGHT_MAX {
        return Err(EventError::TooManyLines { max: ical::EVENT_WEIGHT_MAX });
    }

    // Only the first event is kept, because each can have a copy of a large time zone.
    let mut first = None;
    let mut count = 0;
    let problems = ical::read_each(&text, |_, event| {
        first.get_or_insert(event);
        count += 1;
        true
    });
    match (first, problems.first()) {
        (Some(event), _) if count == 1 => Ok(event),
        (None, Some(problem)) => Err(EventError::invalid(problem)),
        _ => Err(EventError::Count(count)),
    }
}

/// Whether two iCalendar texts describe the same event.
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    match (event_in(one), event_in(other)) {
        (Ok(one), Ok(other)) => {
            ical::changed(&one, &other).is_empty() && ical::changed(&other, &one).is_empty()
        }
        _ => one == other,
    }
}
