//! The network and its systems as users reach them: by HTTP requests, and by waiting.

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::{Arc, mpsc};

use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request};
use fasti_api::testing::InMemoryServer;
use jiff::Timestamp;
use jiff::civil::Date;
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};

use super::calendar_server::COLLECTION;
use super::icalendar::zone;
use super::listener::{Listener, NAIVE};
use super::network::Network;
use super::node::{Bundle, Log, Storage, mutation, office_id};
use super::step::{
    Actor, Connection, FIRST_DAY, Filter, Format, Office, ROOM, User, Version, ZONE,
};
use super::systems::{GUEST_MAIL, MailingList, Systems, Webhook};
use super::transcript;

/// The list and the schedule, whose texts a node caches.
pub(crate) const CACHED_OUTPUTS: [&str; 2] =
    ["/v1/policies", "/v1/report?schedule=true&format=csv"];

pub(crate) const CALENDARS: [&str; 2] = ["default", "policies"];
/// The name of an office's subscription for its calendar server.
pub(crate) const SYNCED: &str = "synced";
/// A poll finds a deletion within a second, and imports it at the next one.
const QUIET_SECONDS: u32 = 3;
const BUSY_SECONDS_MAX: u32 = 120;

pub(crate) struct World {
    servers: BTreeMap<Office, InMemoryServer>,
    pub(crate) network: Network,
    pub(crate) systems: Rc<RefCell<Systems>>,
    credentials: BTreeMap<(Office, User), String>,
    pub(crate) feeds: BTreeMap<Office, Vec<String>>,
    pub(crate) room_owner: Option<Office>,
    /// Tokio advances a paused clock by itself, except while a blocking task runs. Dropping this ends such a task.
    _clock_brake: mpsc::Sender<()>,
    runtime: Runtime,
}

#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) bytes: Vec<u8>,
    /// Null unless the body is JSON.
    pub(crate) json: Value,
    /// The codes of the effects that the writer confirmed to get this response.
    pub(crate) confirmed: Vec<String>,
}

impl World {
    pub(crate) fn new() -> Self {
        let mut world = Self::start(Network::found(founding_time()));
        world.settle();
        let admin = Office::Core.operator();
        world.expect(admin, "PATCH /v1/policy-settings", &json!({ "time_zone": ZONE }));
        world.expect(admin, "PATCH /v1/calendars/policies", &json!({ "title": "Policies" }));
        world.settle();
        Office::ALL.into_iter().for_each(|office| world.add_users_and_feeds(office));
        world
    }

    /// Like [`Self::new`], but with only the users, whom every feature level allows.
    pub(crate) fn found_at(level: u16) -> Self {
        let mut world = Self::start(Network::found_at(level, founding_time()));
        world.settle();
        Office::ALL.into_iter().for_each(|office| world.add_users(office));
        world
    }

    /// One office without peers, which derives everything from a copy of its log.
    pub(crate) fn replay(log: &Log, office: Office) -> Self {
        Self::start(async { Network::replay(log, office) })
    }

    fn start(network: impl Future<Output = Network>) -> Self {
        let is_caching = mutation::is_caching();
        let runtime = Builder::new_current_thread()
            .on_thread_start(move || mutation::set_caching(is_caching))
            .enable_time()
            .start_paused(true)
            .build()
            .unwrap();
        let (brake, released) = mpsc::channel();
        runtime.spawn_blocking(move || released.recv());
        let systems = Rc::<RefCell<Systems>>::default();
        let shared = Rc::clone(&systems);
        fasti_delivery::testing::serve_on_this_thread(move |request| {
            transcript::add_delivery(&request);
            shared.borrow_mut().respond(&request)
        });
        let mut world = Self {
            servers: BTreeMap::new(),
            network: runtime.block_on(network),
            systems,
            credentials: BTreeMap::new(),
            feeds: BTreeMap::new(),
            room_owner: None,
            _clock_brake: brake,
            runtime,
        };
        let offices: Vec<Office> = world.network.nodes.keys().copied().collect();
        offices.into_iter().for_each(|office| world.start_server(office));
        world
    }

    pub(crate) fn restart(&mut self, office: Office, storage: Arc<Storage>) {
        self.runtime.block_on(async { self.network.start(office, storage) });
        self.resume(office);
    }

    pub(crate) fn add_user(&mut self, Actor(office, user): Actor, role: &str) {
        let body = json!({ "name": user.name(), "role": role });
        let added = self.expect(office.operator(), "POST /v1/users", &body);
        let login = format!("{}:{}", user.name(), text(&added["password"]));
        let header = format!("Basic {}", data_encoding::BASE64.encode(login.as_bytes()));
        self.credentials.insert((office, user), header);
    }

    pub(crate) fn has_user(&self, Actor(office, user): Actor) -> bool {
        self.credentials.contains_key(&(office, user))
    }

    pub(crate) fn add_webhook(
        &mut self,
        office: Office,
        version: Version,
        format: Format,
        filter: Filter,
    ) {
        let number = self.systems.borrow().webhooks.len();
        let offices = Vec::from_iter(filter.offices.iter().copied().map(office_id));
        let settings = json!({
            "name": format!("webhook-{number}"), "callback_url": format!("http://webhook-{number}.invalid/"),
            "kind": "webhook", "format": format!("{format:?}").to_lowercase(), "start": "beginning",
            "approved": version == Version::Approved, "options": version.options(),
            "types": filter.types, "offices": offices, "calendars": filter.calendars,
        });
        let webhook = Webhook { office, version, format, filter, records: BTreeMap::new() };
        self.systems.borrow_mut().webhooks.push(webhook);
        self.expect(office.operator(), "POST /v1/subscriptions", &settings);
    }

    pub(crate) fn add_mailing_list(&mut self, office: Office, filter: Filter) {
        let number = self.systems.borrow().lists.len();
        let offices = Vec::from_iter(filter.offices.iter().copied().map(office_id));
        let settings = json!({
            "name": format!("list-{number}"), "callback_url": format!("smtp://list-{number}.invalid"),
            "start": "beginning", "options": { "from": "fasti@lists.invalid", "to": "staff@lists.invalid" },
            "types": filter.types, "offices": offices, "calendars": filter.calendars,
        });
        let list = MailingList { office, filter, invitations: BTreeMap::new() };
        self.systems.borrow_mut().lists.push(list);
        self.expect(office.operator(), "POST /v1/subscriptions", &settings);
    }

    pub(crate) fn add_guest_mail(&mut self, office: Office) {
        let settings = json!({
            "name": GUEST_MAIL, "callback_url": format!("smtp://guests-{}.invalid", office as u8),
            "start": "beginning", "options": { "from": "fasti@guests.invalid" },
        });
        self.systems.borrow_mut().guest_mailer = Some(office);
        self.expect(office.operator(), "POST /v1/subscriptions", &settings);
    }

    /// The office of the naive user, once she has subscribed.
    pub(crate) fn naive_office(&self) -> Option<Office> {
        self.systems.borrow().listener.as_ref().map(|listener| listener.office)
    }

    /// The naive user's receiver, which must exist.
    pub(crate) fn listener(&self) -> RefMut<'_, Listener> {
        let systems = self.systems.borrow_mut();
        let mut listener = RefMut::map(systems, |systems| systems.listener.as_mut().unwrap());
        listener.finish_late_commits();
        listener
    }

    pub(crate) fn add_room(&mut self, owner: Office) {
        self.expect(owner.operator(), "POST /v1/resources", &json!({ "name": ROOM }));
        self.room_owner = Some(owner);
    }

    pub(crate) fn connect(&mut self, connection: Connection) {
        let Connection { office, host, has_address, fidelity } = connection;
        self.systems.borrow_mut().calendars.entry(host).or_default().fidelity = fidelity;
        self.systems.borrow_mut().connections.insert(office, connection);
        let mut settings = json!({
            "name": SYNCED, "callback_url": format!("caldav://calendar-{}.invalid{COLLECTION}", host as u8),
            "start": "beginning", "options": { "calendar": "default", "look_every_s": 1, "zone": ZONE },
        });
        if has_address {
            settings["options"]["address"] = json!(host.address());
        }
        if fidelity == super::step::Fidelity::ShortensText {
            settings["options"]["max_description_chars"] =
                json!(super::calendar_server::TEXT_CHARS_MAX);
        }
        self.expect(office.operator(), "POST /v1/subscriptions", &settings);
    }

    /// The URL and the file of the network's document. `None` while the office serves none.
    pub(crate) fn saved_document(&mut self, office: Office) -> Option<(String, Vec<u8>)> {
        self.runtime.block_on(self.network.saved_document(office))
    }

    /// The content of an office's cache for [`CACHED_OUTPUTS`].
    pub(crate) fn cached_texts(&mut self, office: Office) -> String {
        self.runtime.block_on(self.network.cached_texts(office))
    }

    /// A bundle of one policy, or of all.
    pub(crate) fn export_bundle(&mut self, office: Office, policy: Option<&str>) -> Bundle {
        self.runtime.block_on(self.network.export_bundle(office, policy))
    }

    /// Lets an office's core answer while its server does some work.
    pub(crate) fn serve<T>(
        &mut self,
        office: Office,
        work: impl AsyncFnOnce(&InMemoryServer) -> T,
    ) -> T {
        self.runtime.block_on(self.network.serve(office, work(&self.servers[&office])))
    }

    /// Restores all links and systems, and resumes the subscriptions, so that their retries come at once. The naive user waits.
    pub(crate) fn recover(&mut self) {
        self.reconnect();
        self.systems.borrow_mut().down.clear();
        self.settle();
        for by in Office::ALL.map(Office::operator) {
            for subscription in items(&self.get(by, "/v1/subscriptions")["subscriptions"]) {
                if subscription["name"] == NAIVE {
                    continue;
                }
                let line = format!("PATCH /v1/subscriptions/{}", text(&subscription["name"]));
                if subscription["pending"] != 0 || subscription["dead"] != 0 {
                    self.expect(by, &line, &json!({ "paused": false }));
                }
            }
        }
        self.settle();
    }

    pub(crate) fn reconnect(&mut self) {
        for one in Office::ALL {
            Office::ALL.into_iter().for_each(|other| self.network.link(one, other));
        }
    }

    pub(crate) fn now(&self) -> Timestamp {
        Timestamp::from_millisecond(self.network.now.wall).unwrap()
    }

    pub(crate) fn today(&self) -> Date {
        zone().to_datetime(self.now()).date()
    }

    pub(crate) fn skip_days(&mut self, days: i32) {
        self.skip(days as u64 * 86_400);
    }

    pub(crate) fn skip(&mut self, seconds: u64) {
        self.runtime.block_on(self.network.skip(seconds));
    }

    pub(crate) fn wait(&mut self, seconds: u32) {
        for _ in 0..seconds {
            if let Some(crashed) = self.runtime.block_on(self.network.run_for_a_second()) {
                self.resume(crashed);
            }
        }
    }

    /// Waits until no office writes an entry and no system gets a write. Returns false if that never happens.
    pub(crate) fn settle(&mut self) -> bool {
        let mut quiet_seconds = 0;
        for _ in 0..BUSY_SECONDS_MAX {
            let before = self.writes();
            self.wait(1);
            quiet_seconds = if self.writes() == before { quiet_seconds + 1 } else { 0 };
            if quiet_seconds == QUIET_SECONDS {
                return true;
            }
        }
        false
    }

    /// The numbers of log entries and of writes to systems.
    pub(crate) fn writes(&self) -> (u64, u64) {
        (self.network.entries(), self.systems.borrow().writes)
    }

    /// Reads a resource that must exist.
    #[track_caller]
    pub(crate) fn get(&mut self, by: Actor, path: &str) -> Value {
        self.expect(by, &format!("GET {path}"), &Value::Null)
    }

    /// Reads a resource, or returns null if there is none.
    pub(crate) fn find(&mut self, by: Actor, path: &str) -> Value {
        let response = self.send(by, &format!("GET {path}"), &Value::Null);
        if response.is_success() { response.json } else { Value::Null }
    }

    /// The user reads policy A, and approves all of it.
    #[track_caller]
    pub(crate) fn approve(&mut self, by: Actor) {
        let shown = self.get(by, "/v1/policies/A");
        let etag = shown["etag"].as_str();
        let response = self.send_if_match(by, "POST /v1/policies/A/approve", &json!({}), etag);
        assert!(response.is_success(), "an approval by {by}: {}", response.text());
    }

    #[track_caller]
    pub(crate) fn expect(&mut self, by: Actor, line: &str, body: &Value) -> Value {
        let response = self.send(by, line, body);
        assert!(response.is_success(), "{line} by {by}: {}", response.text());
        response.json
    }

    pub(crate) fn send(&mut self, by: Actor, line: &str, body: &Value) -> Response {
        self.send_if_match(by, line, body, None)
    }

    pub(crate) fn send_if_match(
        &mut self,
        by: Actor,
        line: &str,
        body: &Value,
        etag: Option<&str>,
    ) -> Response {
        let text = if body.is_null() { String::new() } else { body.to_string() };
        let quoted = etag.map(|etag| format!("\"{etag}\""));
        let mut headers = vec![("content-type", "application/json")];
        headers.extend(quoted.as_deref().map(|etag| ("if-match", etag)));
        self.request(by, line, &headers, text)
    }

    /// `line` is the method and the path.
    pub(crate) fn request(
        &mut self,
        by: Actor,
        line: &str,
        headers: &[(&str, &str)],
        body: impl Into<Vec<u8>>,
    ) -> Response {
        let body: Vec<u8> = body.into();
        let (Actor(office, user), (method, path)) = (by, line.split_once(' ').unwrap());
        let mut request = Request::builder().method(method).uri(path).header("host", "localhost");
        request = request.header("authorization", &self.credentials[&(office, user)]);
        request = request.header("content-length", body.len());
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let (parts, bytes) = self.serve(office, async |server| {
            let (parts, body) =
                server.respond(request.body(Body::from(body)).unwrap()).await.into_parts();
            (parts, to_bytes(body, usize::MAX).await.unwrap().to_vec())
        });
        let json = serde_json::from_slice(&bytes).unwrap_or_default();
        let status = parts.status.as_u16();
        let response =
            Response { status, headers: parts.headers, bytes, json, confirmed: Vec::new() };
        transcript::add_response(by, line, &response);
        assert_ne!(response.status, 500, "{line} by {by}: {}", response.text());
        response
    }

    /// Completes the start of a node.
    fn resume(&mut self, office: Office) {
        if self.naive_office() == Some(office) {
            self.listener().has_seen_restart = true;
        }
        self.start_server(office);
        // A restored node waits for five seconds before it has caught up.
        self.wait(7);
    }

    fn start_server(&mut self, office: Office) {
        let server = self.runtime.block_on(self.network.start_server(office));
        self.servers.insert(office, server);
        self.credentials
            .insert((office, User::Operator), format!("Bearer {}", InMemoryServer::TOKEN));
    }

    fn add_users(&mut self, office: Office) {
        for (user, role) in [(User::Ann, "approver"), (User::Bob, "editor"), (User::Rita, "reader")]
        {
            self.add_user(Actor(office, user), role);
        }
    }

    fn add_users_and_feeds(&mut self, office: Office) {
        self.add_users(office);
        for calendar in CALENDARS {
            let feed =
                self.expect(office.operator(), "POST /v1/feeds", &json!({ "calendar": calendar }));
            self.feeds.entry(office).or_default().push(text(&feed["path"]).into());
        }
    }
}

impl Response {
    pub(crate) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.bytes).into()
    }

    /// Whether the node refused the write until its writer confirms it.
    pub(crate) fn is_question(&self) -> bool {
        self.status == 409 && text(&self.json["type"]).ends_with(":needs-confirmation")
    }

    pub(crate) fn is_confirmed(&self) -> bool {
        !self.confirmed.is_empty()
    }

    /// Whether the writer was asked about this kind of effect, and confirmed it.
    pub(crate) fn has_confirmed(&self, code: &str) -> bool {
        self.confirmed.iter().any(|confirmed| confirmed == code)
    }

    /// Whether the write succeeded, and its outcomes name no field that it left out.
    pub(crate) fn is_complete(&self) -> bool {
        let is_left_out = |outcome: &Value| outcome["outcome"] == "not_applied";
        self.is_success() && !items(&self.json["outcomes"]).iter().any(is_left_out)
    }

    /// The text of all warnings. An oracle may require one, but none excuses a result.
    pub(crate) fn warnings(&self) -> String {
        let headers = self.headers.get_all("fasti-warning").iter();
        let mut all: Vec<String> =
            headers.map(|value| String::from_utf8_lossy(value.as_bytes()).into()).collect();
        for warning in items(&self.json["warnings"]) {
            all.push(warning.as_str().map_or_else(|| warning.to_string(), String::from));
        }
        all.join("\n")
    }

    /// A response that is an event or a calendar has them in a header.
    pub(crate) fn warning_codes(&self) -> Vec<&str> {
        let headers = self.headers.get_all("fasti-warning-codes").iter();
        let in_headers = headers.flat_map(|list| list.to_str().unwrap().split(", "));
        items(&self.json["warning_codes"]).iter().map(text).chain(in_headers).collect()
    }

    /// The stated outcome of a field, or the empty string.
    pub(crate) fn outcome(&self, field: &str) -> &str {
        text(&self.outcome_item(field)["outcome"])
    }

    /// The reason in a field's outcome, or the empty string.
    pub(crate) fn reason(&self, field: &str) -> &str {
        text(&self.outcome_item(field)["reason"])
    }

    pub(crate) fn is_pending(&self) -> bool {
        self.json["pending"] == true || self.headers.contains_key("fasti-pending")
    }

    fn outcome_item(&self, field: &str) -> &Value {
        let mut outcomes = items(&self.json["outcomes"]).iter();
        outcomes.find(|outcome| outcome["field"] == field).unwrap_or(&Value::Null)
    }
}

/// In the evening, UTC is already on the next day.
fn founding_time() -> i64 {
    zone().to_timestamp(FIRST_DAY.at(20, 0, 0, 0)).unwrap().as_millisecond()
}

/// A request line with one more parameter in its query.
pub(crate) fn with_parameter(line: &str, parameter: &str) -> String {
    let separator = if line.contains('?') { '&' } else { '?' };
    format!("{line}{separator}{parameter}")
}

/// An array's items, or none.
pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// A string, or the empty one.
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The day of a date or a local time.
pub(crate) fn day(value: &Value) -> Option<Date> {
    value.as_str()?.get(..10)?.parse().ok()
}
