//! Follows a published iCalendar feed, such as school holidays or an export from Exchange or Google. A feed gets no
//! deliveries. A response that is malformed, too long or suddenly much shorter changes nothing.
//!
//! [`Published`] fetches the feed, and [`Follower`] polls it and imports the differences. For each event, the core stores
//! the feed's last version in `receipt`, which the next poll compares with. Erasing an event leaves a *remainder* there, so
//! that the feed does not bring it back. A *finding* is an error or warning from parsing the feed.

mod identity;
mod unrecorded;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::sync::Arc;
use std::time::Duration;

use fasti_base::disk::Disk;
use fasti_base::ids::EntryHash;
use fasti_base::json::object_size;
use fasti_calendar::ical::{self, NO_UID, ReadOptions};
use fasti_calendar::reader::{self, Summary};
use fasti_calendar::{Object, Series, Zone, encoding};
use fasti_events::collection::uid_beside;
use fasti_events::status::Status;
use fasti_model::command::ImportEdit;
use fasti_model::systems::receipt::{ERASED, IDENTITY, SplitReceipt, feed_identity};
use fasti_model::systems::{Agreed, Subscription, Target, TargetKind};
use fasti_outbound::error::{DeliveryError, FeedError, ImportError};
use fasti_outbound::http::{self, Answer, Http};
use fasti_outbound::import::{ImportProblem, Refusal, import};
use fasti_outbound::reach::Reach;
use fasti_outbound::report::Report;
use fasti_outbound::target::{TargetError, Timeout, parse_options};
use fasti_outbox::all_agreed;
use fasti_proxy::Proxy;
use fasti_query::Reader;
use flate2::read::MultiGzDecoder;
use http_body_util::Full;
use hyper::header::{
    ACCEPT, ACCEPT_ENCODING, AUTHORIZATION, CONTENT_TYPE, ETAG, HeaderName, HeaderValue,
    IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED, USER_AGENT,
};
use hyper::{Method, Request, StatusCode, Uri};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::mpsc;

use self::identity::adopt_known_uids;
use self::unrecorded::add_unrecorded;

/// The member with an event's UID in the feed, which differs from the one in Fasti.
const KNOWN_AS: &str = "fasti:uid";
/// In a receipt's state: the fingerprint of the URL that the event came from, and of the calendar that it went to.
const URL: &str = "fasti:url";

/// Enough for the 100,000 events that a network is designed for, at about 300 bytes each.
const BYTES_MAX: usize = 32 * 1024 * 1024;
/// The first bytes of gzip (RFC 1952, section 2.3.1).
const GZIP_SIGNATURE: [u8; 2] = [0x1f, 0x8b];
const EVENTS_MAX: usize = 20_000;
/// The greatest [`ical::weight`]. A real calendar of [`BYTES_MAX`] has less.
const WEIGHT_MAX: u64 = 2 << 20;
/// The most memory for the converted events, each of which can have a copy of a large time zone. It allows 16 kB for each of
/// [`EVENTS_MAX`].
const EVENT_MEMORY_MAX: usize = 320 << 20;
const LOOK_EVERY_S_MAX: u64 = 7 * 86_400;
/// If at least this many upcoming events disappear, and they are more than half, that counts as an accident.
const LOSS_MIN: usize = 3;
/// The most findings about a feed that its status lists.
const LISTED_MAX: usize = 3;
/// The pause after a poll in which the core deferred an event.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// A feed subscription's options.
#[derive(Clone, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    timeout_s: Timeout,
    /// Authorities to trust instead of the system's: certificates in PEM.
    ca: Option<String>,
    /// The time between polls.
    look_every_s: u64,
    /// The calendar for its events. The default has the subscription's name.
    calendar: Option<String>,
    /// Whether other offices see only when people are busy.
    busy: bool,
    /// The IANA time zone of times without a known zone.
    time_zone: Option<String>,
    /// The text's encoding, if the server does not declare the right one.
    encoding: Option<String>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            timeout_s: Timeout::default(),
            ca: None,
            look_every_s: 900,
            calendar: None,
            busy: false,
            time_zone: None,
            encoding: None,
        }
    }
}

/// One subscription's feed and settings.
pub struct Published {
    uri: Uri,
    login: Option<HeaderValue>,
    options: Options,
    http: Http,
    disk: Arc<dyn Disk>,
    import_problem: ImportProblem,
}

impl Published {
    /// Validates the target, without contacting it.
    pub fn new(
        target: &Target,
        reach: Reach,
        proxy: &Proxy,
        disk: Arc<dyn Disk>,
    ) -> Result<Self, TargetError> {
        let options: Options = parse_options(target)?;
        let timeout = options.timeout_s.checked()?;
        if !(1..=LOOK_EVERY_S_MAX).contains(&options.look_every_s) {
            let problem = format!("expected 1 to {LOOK_EVERY_S_MAX} seconds");
            return Err(TargetError::new("look_every_s", problem));
        }
        if options.time_zone.as_deref().is_some_and(|name| Zone::iana(name).is_none()) {
            return Err(TargetError::new(
                "time_zone",
                "expected an IANA time zone such as America/Denver",
            ));
        }
        encoding::decode(b"", options.encoding.as_deref())
            .map_err(|error| TargetError::new("encoding", error.to_string()))?;

        // Calendar apps use these schemes for HTTPS.
        let url = match target.url.split_once("://") {
            Some(("webcal" | "webcals", rest)) => format!("https://{rest}"),
            _ => target.url.clone(),
        };
        let (uri, login) = http::parse(&url)?;
        let http = Http::with_proxy(reach, proxy, options.ca.as_deref(), timeout)?;
        Ok(Self { uri, login, options, http, disk, import_problem: ImportProblem::default() })
    }

    /// The options, without secrets.
    pub fn shown(&self) -> Value {
        json!(self.options)
    }

    /// Why the feed cannot be imported.
    pub fn problem(&self) -> Option<String> {
        self.import_problem.get()
    }

    /// Checks that the URL serves a calendar, and describes it.
    pub async fn test(&self) -> Result<String, DeliveryError> {
        let answer = self.fetch(&Version::default()).await?;
        let (events, summary) = events_in(&answer, &self.options)?;
        let findings = describe(&summary).map(|text| format!("; {text}")).unwrap_or_default();
        Ok(format!("found a calendar with {} events{findings}", events.len()))
    }

    /// The calendar for the feed's events.
    fn calendar<'a>(&'a self, subscription: &'a Subscription) -> &'a str {
        self.options.calendar.as_ref().unwrap_or(&subscription.name)
    }

    /// Fetches the feed, unless it still has the `known` version.
    async fn fetch(&self, known: &Version) -> Result<Answer, DeliveryError> {
        let mut request = Request::builder()
            .method(Method::GET)
            .uri(&self.uri)
            .header(USER_AGENT, http::AGENT)
            .header(ACCEPT, "text/calendar")
            .header(ACCEPT_ENCODING, "gzip");
        let optional = [
            (IF_NONE_MATCH, &known.etag),
            (IF_MODIFIED_SINCE, &known.modified),
            (AUTHORIZATION, &self.login),
        ];
        for (name, value) in optional {
            if let Some(value) = value {
                request = request.header(name, value);
            }
        }
        let request = request.body(Full::default()).map_err(DeliveryError::request)?;

        let answer = self.http.send(request, BYTES_MAX).await?;
        match answer.status {
            StatusCode::OK | StatusCode::NOT_MODIFIED => Ok(answer),
            status if status.is_redirection() => {
                let to = answer.headers.get("location").and_then(|value| value.to_str().ok());
                let location = to.unwrap_or("another address").to_owned();
                Err(FeedError::Moved { status, location }.into())
            }
            _ => Err(answer.error()),
        }
    }
}

/// The server's validators for the last version that was imported completely.
#[derive(Default)]
struct Version {
    etag: Option<HeaderValue>,
    modified: Option<HeaderValue>,
}

impl Version {
    fn of(answer: &Answer) -> Self {
        let header = |name: HeaderName| answer.headers.get(name).cloned();
        Self { etag: header(ETAG), modified: header(LAST_MODIFIED) }
    }
}

/// A response's body without its compression. The signature also finds a `.ics.gz` file, which has no `Content-Encoding`.
fn unpacked(body: &[u8]) -> Result<Cow<'_, [u8]>, FeedError> {
    let too_large = FeedError::TooLarge { max: BYTES_MAX };
    if body.len() >= BYTES_MAX {
        return Err(too_large);
    }
    if !body.starts_with(&GZIP_SIGNATURE) {
        return Ok(body.into());
    }

    let mut bytes = Vec::new();
    let mut decoder = MultiGzDecoder::new(body).take(BYTES_MAX as u64);
    decoder.read_to_end(&mut bytes).map_err(|_| FeedError::Truncated)?;
    if bytes.len() >= BYTES_MAX { Err(too_large) } else { Ok(bytes.into()) }
}

/// The events of an answer and the findings about them, if it is a whole calendar.
fn events_in(answer: &Answer, options: &Options) -> Result<(Vec<Object>, Summary), FeedError> {
    let body = unpacked(&answer.body)?;
    let content_type = answer.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let label = options.encoding.as_deref().or(content_type.and_then(encoding::charset));
    let text = encoding::decode(&body, label).map_err(FeedError::Encoding)?;
    if !text.bytes.trim_ascii_end().to_ascii_uppercase().ends_with(b"END:VCALENDAR") {
        return Err(FeedError::Truncated);
    }
    if ical::weight(&text.bytes) > WEIGHT_MAX {
        return Err(FeedError::TooManyLines { max: WEIGHT_MAX });
    }

    let mut events = Vec::new();
    let mut memory = 0;
    let read_options = ReadOptions { zone: options.time_zone.as_deref(), messages: false };
    let summary = reader::read(&text, &read_options, |entry| {
        memory += object_size(&entry.event);
        events.push(entry.event);
        events.len() <= EVENTS_MAX && memory <= EVENT_MEMORY_MAX
    });
    if events.len() > EVENTS_MAX {
        Err(FeedError::TooManyEvents { max: EVENTS_MAX })
    } else if memory > EVENT_MEMORY_MAX {
        Err(FeedError::EventsTooLarge { max: EVENT_MEMORY_MAX })
    } else {
        Ok((events, summary))
    }
}

/// The first findings, errors first. They name lines instead of titles, because they are logged.
fn describe(summary: &Summary) -> Option<String> {
    let mut findings: Vec<_> = summary.findings.iter().collect();
    findings.sort_by_key(|finding| !finding.is_error);
    if findings.is_empty() {
        return None;
    }

    let listed = findings.iter().take(LISTED_MAX);
    let mut lines: Vec<_> =
        listed.map(|finding| format!("line {}: {}", finding.line, finding.message)).collect();
    if findings.len() > LISTED_MAX {
        lines.push(format!("{} more", findings.len() - LISTED_MAX));
    }
    Some(lines.join(". "))
}

/// What an erasure leaves of an event: enough to recognize it, if its UID does not.
fn remainder(event: &Object, has_changing_uid: bool) -> Value {
    match event.get(KNOWN_AS).and_then(Value::as_str).filter(|uid| uid.ends_with(NO_UID)) {
        Some(uid) => json!({ KNOWN_AS: uid, IDENTITY: feed_identity(event), ERASED: true }),
        None if has_changing_uid => json!({ IDENTITY: feed_identity(event), ERASED: true }),
        None => json!({ ERASED: true }),
    }
}

/// Whether the series or one of its occurrences has participants.
fn has_guests(event: &Object) -> bool {
    let overrides =
        event.get("recurrenceOverrides").and_then(Value::as_object).into_iter().flatten();
    let parts = overrides.filter_map(|(_, patch)| patch.as_object()).chain([event]);
    parts.flat_map(Object::keys).any(|path| path.starts_with("participants"))
}

/// Follows one calendar, until it is dropped.
pub struct Follower {
    published: Arc<Published>,
    subscription: Arc<Subscription>,
    reports: mpsc::UnboundedSender<Report>,
    /// The fingerprint of the feed's URL and calendar.
    url: String,
    version: Version,
    /// The findings about that version, which stay while it is unchanged.
    findings: Option<String>,
}

/// An event as it was last published, and the latest log entries that had changed it by then.
struct Known {
    event: Object,
    /// `None` if it has no receipt. `event` is then the stored event, and the core recovers the published one.
    heads: Option<Vec<EntryHash>>,
    /// Its [`URL`], if its receipt has one.
    url: Option<String>,
    /// Whether its remainder recognizes it under another UID.
    has_identity: bool,
}

/// One event to import.
struct Change<'a> {
    uid: &'a str,
    /// `None` if it has left the feed.
    event: Option<&'a Object>,
    /// Whether the feed now has it under another UID.
    has_new_uid: bool,
}

impl Known {
    fn is_erased(&self) -> bool {
        self.event.contains_key(ERASED)
    }

    /// Whether this subscription has imported it from the URL with this fingerprint. Receipts of release 0.8 name none.
    fn is_from(&self, url: &str) -> bool {
        self.heads.is_some() && self.url.as_ref().is_none_or(|own| own == url)
    }

    fn is_upcoming(&self) -> bool {
        if self.is_erased() || Status::has_cancellation(&self.event) {
            return false;
        }
        let now = Timestamp::now().as_second();
        let series = Series::new(Arc::new(self.event.clone()));
        series.is_ok_and(|series| series.last_second().is_none_or(|last| last > now))
    }
}

impl Follower {
    /// Creates the task for a subscription's feed. It passes changes to the core through `reports`.
    pub fn new(
        published: Arc<Published>,
        subscription: Arc<Subscription>,
        reports: mpsc::UnboundedSender<Report>,
    ) -> Self {
        let calendar = published.calendar(&subscription);
        let url = ical::fingerprint(&[&published.uri.to_string(), calendar]);
        Self { published, subscription, reports, url, version: Version::default(), findings: None }
    }

    /// Polls the feed until the task is aborted.
    pub async fn run(mut self) {
        loop {
            let (is_deferred, problem) = match self.poll().await {
                Ok(is_deferred) => (is_deferred, self.findings.clone()),
                Err(error) => (false, Some(error.to_string())),
            };
            self.published.import_problem.set(&self.subscription.name, problem);
            let every = Duration::from_secs(self.published.options.look_every_s);
            tokio::time::sleep(if is_deferred { RETRY_PAUSE } else { every }).await;
        }
    }

    /// Imports the feed's changes. Returns whether the core deferred any.
    async fn poll(&mut self) -> Result<bool, DeliveryError> {
        let answer = self.published.fetch(&self.version).await?;
        if answer.status == StatusCode::NOT_MODIFIED {
            return Ok(false);
        }
        let version = Version::of(&answer);

        // Parsing a large feed must not block other tasks.
        let options = self.published.options.clone();
        let parsing = tokio::task::spawn_blocking(move || events_in(&answer, &options));
        let parsed = parsing.await.map_err(|_| DeliveryError::Panicked)?;
        let (events, summary) = parsed?;
        self.findings = describe(&summary);

        let mut events: BTreeMap<String, Object> =
            events.into_iter().map(|event| self.placed(event)).collect();
        let mut known = self.known()?;
        let disk = &*self.published.disk;
        add_unrecorded(&mut known, disk, &self.subscription, self.calendar(), &events)?;
        let adopted = adopt_known_uids(&mut events, &known);
        // An event that cannot be read is still published, so it keeps its last readable version.
        let unreadable = summary.unreadable.iter().map(|uid| uid_beside(uid, self.calendar()));
        let gone = self.gone(&known, &events.keys().cloned().chain(unreadable).collect())?;

        let mut changes = Vec::new();
        for (uid, event) in &events {
            let has_new_uid = adopted.contains(uid);
            let needs_import = match known.get(uid) {
                None => true,
                // The feed must not bring back an erased event.
                Some(known) if known.is_erased() => false,
                // This stores only a new receipt, so that an erasure leaves enough to recognize the event.
                Some(known) if has_new_uid && !known.has_identity => true,
                Some(known) => known.url.as_ref() != Some(&self.url) || known.event != *event,
            };
            if needs_import {
                changes.push(Change { uid, event: Some(event), has_new_uid });
            }
        }
        changes.extend(gone.into_iter().map(|uid| Change { uid, event: None, has_new_uid: false }));
        self.import_all(changes, &known, version).await
    }

    /// Returns whether the core deferred any.
    async fn import_all(
        &mut self,
        changes: Vec<Change<'_>>,
        known: &BTreeMap<String, Known>,
        version: Version,
    ) -> Result<bool, DeliveryError> {
        let mut is_deferred = false;
        let mut is_blocked = false;
        let mut refused = None;
        for change in changes {
            let uid = change.uid;
            let outcome = self.import(change, known.get(uid)).await;
            is_blocked |= matches!(outcome, Err(Refusal::Blocked(_)));
            match outcome {
                Ok(is_imported) => is_deferred |= !is_imported,
                Err(Refusal::Permanent(error) | Refusal::Blocked(error)) => {
                    refused =
                        Some(ImportError::Event { uid: uid.to_owned(), error: Box::new(error) });
                }
                Err(Refusal::Temporary(error)) => return Err(error),
            }
        }

        // With the older version, the next poll fetches the whole feed again and retries the rest.
        if !is_deferred && !is_blocked {
            self.version = version;
        }
        match refused {
            Some(error) => Err(error.into()),
            None => Ok(is_deferred),
        }
    }

    fn calendar(&self) -> &str {
        self.published.calendar(&self.subscription)
    }

    /// Puts an event in the subscription's calendar, and returns it with its new UID. That UID is specific to the calendar, so
    /// that a feed's publisher cannot change other events.
    fn placed(&self, mut event: Object) -> (String, Object) {
        let calendar = self.calendar();
        let known_as = event.get("uid").and_then(Value::as_str).unwrap_or_default().to_owned();
        let uid = uid_beside(&known_as, calendar);
        event.insert("uid".into(), json!(uid));
        event.insert(KNOWN_AS.into(), json!(known_as));
        event.insert("fasti:calendar".into(), json!(calendar));
        if self.published.options.busy {
            event.insert("privacy".into(), json!("private"));
        }
        (uid, event)
    }

    /// The feed's events at their last import, by UID.
    fn known(&self) -> Result<BTreeMap<String, Known>, DeliveryError> {
        let mut known = BTreeMap::new();
        all_agreed(&*self.published.disk, self.subscription.id, |uid, agreed| {
            let Agreed { heads, receipt } = agreed;
            if let Some(SplitReceipt { state, content }) =
                SplitReceipt::<Object, Object>::decode(TargetKind::Feed, &receipt)
            {
                let has_identity = state.contains_key(IDENTITY);
                let url = state.get(URL).and_then(Value::as_str).map(str::to_owned);
                let event = content.unwrap_or(state);
                known
                    .insert(uid.to_owned(), Known { event, heads: Some(heads), url, has_identity });
            }
        })?;
        // A legal hold can undo an erasure. The stored event then stands in for the feed's last version.
        let reader = Reader::office(&*self.published.disk);
        for (uid, known) in known.iter_mut().filter(|(_, known)| known.is_erased()) {
            if let Some(view) = reader.event(uid)? {
                known.event = ical::as_read(&view.event);
            }
        }
        Ok(known)
    }

    /// The UIDs of the upcoming events that are no longer published. Past events stay, because many feeds omit them.
    fn gone<'a>(
        &self,
        known: &'a BTreeMap<String, Known>,
        published: &BTreeSet<String>,
    ) -> Result<Vec<&'a str>, FeedError> {
        let upcoming: Vec<_> = known.iter().filter(|(_, known)| known.is_upcoming()).collect();
        let is_gone = |uid: &String| !published.contains(uid);

        // A new URL, calendar or subscription is an operator's decision, so it may replace all events.
        let guarded = upcoming.iter().filter(|(_, known)| known.is_from(&self.url));
        let total = guarded.clone().count();
        let gone = guarded.filter(|(uid, _)| is_gone(uid)).count();
        if gone >= LOSS_MIN && 2 * gone > total {
            return Err(FeedError::MassDeletion { gone, total });
        }

        Ok(upcoming
            .into_iter()
            .filter(|(uid, _)| is_gone(uid))
            .map(|(uid, _)| uid.as_str())
            .collect())
    }

    /// Imports one event or its removal. Returns false if the core deferred it.
    async fn import(
        &self,
        Change { uid, event, has_new_uid }: Change<'_>,
        known: Option<&Known>,
    ) -> Result<bool, Refusal> {
        let has_changing_uid = has_new_uid || known.is_some_and(|known| known.has_identity);
        let mut receipt = event.or(known.map(|known| &known.event)).cloned().unwrap_or_default();
        if event.is_none() {
            Status::cancel(&mut receipt);
        }

        // The publisher invites its own guests.
        let mut event = event.cloned();
        if let Some(event) = event.as_mut().filter(|event| has_guests(event))
            && known.is_none_or(|known| !has_guests(&known.event))
        {
            event.insert("fasti:invite".into(), json!(false));
        }

        let mut state = remainder(&receipt, has_changing_uid);
        state[URL] = json!(self.url);
        let edit = ImportEdit {
            subscription: self.subscription.id,
            uid: uid.to_owned(),
            event,
            before: known.and_then(|known| Some((known.event.clone(), known.heads.clone()?))),
            calendar: None,
            receipt: SplitReceipt { state, content: Some(receipt) }.encode(),
            owner: Default::default(),
        };
        import(&self.reports, edit).await
    }
}
