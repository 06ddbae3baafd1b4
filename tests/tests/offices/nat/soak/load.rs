//! A user at each office, who publishes, edits and approves policies and books rooms. A ledger lists the acknowledged writes.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, MutexGuard, RwLock};
use std::thread;
use std::time::Duration;

use fastrand::Rng;
use serde_json::{Value, json};

use super::client::{Client, items, string};
use super::network::{Host, Name, Network, room_of};

/// Users change the newest policies, so that their edits meet.
const RECENT_POLICIES: usize = 12;

/// A write that a node acknowledged.
#[derive(Clone, Debug)]
pub(super) struct Write {
    pub(super) office: Name,
    pub(super) uid: String,
    pub(super) effect: Effect,
}

/// What every office must show from then on.
#[derive(Clone, Debug)]
pub(super) enum Effect {
    /// The event has this value at a JSON pointer. No other write touches it.
    Value { pointer: String, value: Value },
    /// The event's history has this entry.
    Approval { entry: String },
    /// The event has a booking, in any state.
    Booking,
}

#[derive(Default)]
pub(super) struct Ledger {
    pub(super) acknowledged: Vec<Write>,
    /// The number of other writes, by status and problem type.
    pub(super) unacknowledged: BTreeMap<String, u32>,
    /// The policies that every office had at the last convergence.
    shared_policies: Vec<String>,
    /// The number of times that the load has resumed.
    rounds: i64,
    serial: u32,
}

pub(super) struct Load {
    ledger: Arc<Mutex<Ledger>>,
    /// A user holds the read lock during a write.
    is_running: Arc<RwLock<bool>>,
    /// A user's thread ends when its sender is dropped.
    _users: Vec<Sender<()>>,
}

struct User {
    office: Name,
    api: Client,
    ledger: Arc<Mutex<Ledger>>,
    rng: Rng,
}

impl Load {
    /// The load starts paused.
    pub(super) fn new(network: &Network, seed: u64) -> Self {
        let mut load =
            Self { ledger: Arc::default(), is_running: Arc::default(), _users: Vec::new() };
        let mut rng = Rng::with_seed(seed);
        let rooms: Vec<String> = network.names().into_iter().map(room_of).collect();

        for (number, host) in network.hosts.iter().enumerate() {
            let mut user = load.user(host, rng.fork());
            let is_approver = number < 2;
            let is_running = Arc::clone(&load.is_running);
            let rooms = rooms.clone();
            let (sender, stop) = mpsc::channel();
            load._users.push(sender);

            thread::spawn(move || {
                while stop.recv_timeout(user.think_time()) == Err(RecvTimeoutError::Timeout) {
                    let is_running = is_running.read().unwrap();
                    if *is_running {
                        user.act(is_approver, &rooms);
                    }
                }
            });
        }
        load
    }

    /// Waits for the writes under way.
    pub(super) fn pause(&self) {
        *self.is_running.write().unwrap() = false;
    }

    /// Resumes after a convergence.
    pub(super) fn resume(&self) {
        let mut ledger = self.ledger();
        let newest_first = ledger.acknowledged.iter().rev();
        let policies = newest_first.filter(|write| write.is_publication());
        let ids = policies.filter_map(|write| write.uid.strip_prefix("policy-"));
        ledger.shared_policies = ids.take(RECENT_POLICIES).map(String::from).collect();
        ledger.rounds += 1;
        drop(ledger);

        *self.is_running.write().unwrap() = true;
    }

    pub(super) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap()
    }

    /// Publishes a policy that needs more than one full packet.
    pub(super) fn publish_large_policy(&self, host: &Host) {
        self.user(host, Rng::with_seed(0)).publish(4_000);
    }

    /// Creates 600 kB of events.
    pub(super) fn create_backlog(&self, host: &Host) {
        let mut user = self.user(host, Rng::with_seed(0));
        for _ in 0..100 {
            user.create_event(6_000);
        }
    }

    fn user(&self, host: &Host, rng: Rng) -> User {
        User { office: host.name, api: host.api.clone(), ledger: Arc::clone(&self.ledger), rng }
    }
}

impl Ledger {
    /// Each fault has a new day with few slots, for which the offices compete.
    pub(super) fn booking_day(&self) -> jiff::civil::Date {
        jiff::civil::date(2060, 1, 1) + jiff::Span::new().days(self.rounds)
    }
}

impl Write {
    fn is_publication(&self) -> bool {
        matches!(&self.effect, Effect::Value { pointer, .. } if *pointer == payload_field("text"))
    }
}

impl User {
    fn think_time(&mut self) -> Duration {
        Duration::from_millis(self.rng.u64(2_000..8_000))
    }

    fn act(&mut self, is_approver: bool, rooms: &[String]) {
        let policy = self.rng.choice(&self.ledger.lock().unwrap().shared_policies).cloned();
        match (self.rng.u8(..10), policy) {
            (0..3, Some(policy)) => self.edit(&policy),
            (3..5, Some(policy)) if is_approver => self.approve(&policy),
            (8.., _) => {
                let size = self.rng.choice([100, 500, 3_000]).unwrap();
                self.publish(size);
            }
            _ => self.book(rooms),
        }
    }

    fn publish(&mut self, size: usize) {
        let policy = self.new_id();
        let text = self.text(size);
        let payload = json!({ "policy_id": policy, "start_date": "2024-04-01", "text": text });
        if self
            .post("/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
            .is_some()
        {
            let effect = Effect::Value { pointer: payload_field("text"), value: json!(text) };
            self.record(format!("policy-{policy}"), effect);
        }
    }

    /// Sets a new field, and sometimes one for which the offices compete.
    fn edit(&mut self, policy: &str) {
        let field = self.new_id();
        let value = json!(self.rng.u16(..));
        let mut payload = json!({ "policy_id": policy, &field: value });
        if self.rng.u8(..4) == 0 {
            payload["budget"] = value.clone();
        }

        if self
            .post("/v1/publish", &json!({ "type": "policy_update", "payload": payload }))
            .is_some()
        {
            let effect = Effect::Value { pointer: payload_field(&field), value };
            self.record(format!("policy-{policy}"), effect);
        }
    }

    fn approve(&self, policy: &str) {
        let Some(response) =
            self.post(&format!("/v1/policies/{policy}/approve?confirm=true"), &json!({}))
        else {
            return;
        };
        let approvals = items(&response["approved"]).flat_map(|version| items(&version["by"]));
        for approval in approvals.filter(|approval| approval["name"] == self.office) {
            let effect = Effect::Approval { entry: string(&approval["entry"]) };
            self.record(format!("policy-{policy}"), effect);
        }
    }

    fn book(&mut self, rooms: &[String]) {
        let uid = self.new_id();
        let event = self.event(&uid);
        let booking = json!({ "resource": self.rng.choice(rooms), "uid": uid, "event": event });
        // The bookings are meant to compete.
        if self.post("/v1/bookings?confirm=true", &booking).is_some() {
            self.record(uid, Effect::Booking);
        }
    }

    fn create_event(&mut self, size: usize) {
        let uid = self.new_id();
        let value = json!(self.text(size));
        let mut event = self.event(&uid);
        event["description"] = value.clone();
        if self.post("/v1/events", &event).is_some() {
            self.record(uid, Effect::Value { pointer: "/description".into(), value });
        }
    }

    /// An event in one of the current day's four slots.
    fn event(&mut self, uid: &str) -> Value {
        let day = self.ledger.lock().unwrap().booking_day();
        let start = format!("{day}T{}:00:00", self.rng.u8(10..14));
        json!({ "@type": "Event", "uid": uid, "title": uid, "start": start, "duration": "PT1H", "timeZone": "Etc/UTC" })
    }

    fn new_id(&self) -> String {
        let mut ledger = self.ledger.lock().unwrap();
        ledger.serial += 1;
        format!("w{}", ledger.serial)
    }

    /// Random letters, which compression cannot shrink much.
    fn text(&mut self, size: usize) -> String {
        (0..size).map(|_| self.rng.alphanumeric()).collect()
    }

    /// Returns the response's body if it acknowledges the write.
    fn post(&self, path: &str, body: &Value) -> Option<Value> {
        let outcome = match self.api.request("POST", path, &body.to_string()) {
            Ok(response) => {
                let body: Value = serde_json::from_str(&response.text).unwrap_or_default();
                if response.status < 300 {
                    return Some(body);
                }
                format!("{} {}", response.status, string(&body["type"]))
            }
            Err(_) => "no response".to_owned(),
        };
        *self.ledger.lock().unwrap().unacknowledged.entry(outcome).or_default() += 1;
        None
    }

    fn record(&self, uid: String, effect: Effect) {
        self.ledger.lock().unwrap().acknowledged.push(Write { office: self.office, uid, effect });
    }
}

fn payload_field(name: &str) -> String {
    format!("/fasti:policy/payload/{name}")
}
