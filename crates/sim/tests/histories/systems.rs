//! The offices' own systems, which the production connectors reach over HTTP without a socket.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::{Request, Response};
use serde_json::{Value, json};

use super::calendar_server::{CalendarServer, status};
use super::icalendar::Calendar;
use super::listener::{Listener, NAIVE};
use super::step::{Connection, Fields, Filter, Format, Office, Version};

/// The name of the subscription that mails guests.
pub(crate) const GUEST_MAIL: &str = "guests";

/// A person's last invitation for each UID, unless a cancellation followed it.
pub(crate) type Invitations = BTreeMap<String, Calendar>;

#[derive(Default)]
pub(crate) struct Systems {
    pub(crate) webhooks: Vec<Webhook>,
    pub(crate) trials: Vec<Trial>,
    pub(crate) listener: Option<Listener>,
    pub(crate) lists: Vec<MailingList>,
    /// The office that mails the guests of meetings.
    pub(crate) guest_mailer: Option<Office>,
    /// By address.
    pub(crate) guests: BTreeMap<String, Invitations>,
    /// By host.
    pub(crate) calendars: BTreeMap<Office, CalendarServer>,
    /// By the office that subscribes.
    pub(crate) connections: BTreeMap<Office, Connection>,
    pub(crate) down: BTreeSet<Office>,
    /// The number of deliveries and calendar writes that were not refused for an outage.
    pub(crate) writes: u64,
}

/// A receiver that compares versions, and answers with the one that it holds.
pub(crate) struct Webhook {
    pub(crate) office: Office,
    pub(crate) version: Version,
    pub(crate) format: Format,
    pub(crate) filter: Filter,
    /// The accepted deliveries by UID, oldest first.
    pub(crate) records: BTreeMap<String, Vec<Record>>,
}

/// A plain receiver of the effective version that is subscribed for a while. Only the `evidence` oracle reads it.
pub(crate) struct Trial {
    pub(crate) office: Office,
    /// Whether it refuses every delivery.
    pub(crate) is_failing: bool,
    pub(crate) is_subscribed: bool,
    /// The last delivery of each UID.
    pub(crate) records: BTreeMap<String, Record>,
}

/// The calendar of a person on a list that is mailed invitations.
pub(crate) struct MailingList {
    pub(crate) office: Office,
    pub(crate) filter: Filter,
    pub(crate) invitations: Invitations,
}

#[derive(Clone)]
pub(crate) struct Record {
    pub(crate) body: Value,
    /// The fields of the system's last write-back of it.
    pub(crate) edits: Option<Fields>,
}

impl Systems {
    /// Hosts are named `webhook-N.invalid`, `trial-N.invalid`, `naive-N.invalid`, `list-N.invalid`, `guests-N.invalid` and
    /// `calendar-N.invalid`.
    pub(crate) fn respond(&mut self, request: &Request<String>) -> Response<String> {
        let host = request.uri().host().unwrap().strip_suffix(".invalid").unwrap();
        let (kind, number) = host.split_once('-').unwrap();
        let number: usize = number.parse().unwrap();
        if kind == "trial" {
            return self.respond_as_trial(number, request.body());
        }
        if kind == NAIVE {
            return self.respond_as_listener(request);
        }
        let office = match kind {
            "webhook" => self.webhooks[number].office,
            "list" => self.lists[number].office,
            _ => Office::ALL[number],
        };
        if self.down.contains(&office) {
            // Some receivers report a failure only in the body.
            let fails_in_body = kind == "webhook" && number % 2 == 1;
            let error = Response::new(r#"{"status": "error"}"#.to_owned());
            return if fails_in_body { error } else { status(503) };
        }
        self.writes += u64::from(["POST", "PUT", "DELETE"].contains(&request.method().as_str()));
        if kind == "calendar" {
            return self.calendars.get_mut(&office).unwrap().respond(request);
        }
        if kind == "list" {
            receive_mail(&mut self.lists[number].invitations, request.body());
            return status(204);
        }
        if kind == "guests" {
            for address in request.headers().get_all("to") {
                let guest = self.guests.entry(address.to_str().unwrap().into()).or_default();
                receive_mail(guest, request.body());
            }
            return status(204);
        }
        let applied = self.webhooks[number].receive(serde_json::from_str(request.body()).unwrap());
        Response::new(json!({ "status": "ok", "applied": applied.to_string() }).to_string())
    }

    fn respond_as_listener(&mut self, request: &Request<String>) -> Response<String> {
        let listener = self.listener.as_mut().unwrap();
        let rows_before = listener.new_rows.len();
        let response = listener.respond(request, self.down.contains(&listener.office));
        self.writes += u64::from(listener.new_rows.len() > rows_before);
        response
    }

    fn respond_as_trial(&mut self, number: usize, body: &str) -> Response<String> {
        let trial = &mut self.trials[number];
        if trial.is_failing || self.down.contains(&trial.office) {
            return status(503);
        }
        self.writes += 1;
        let record = Record { body: serde_json::from_str(body).unwrap(), edits: None };
        trial.records.insert(record.data()["uid"].as_str().unwrap().into(), record);
        status(204)
    }
}

fn receive_mail(invitations: &mut Invitations, text: &str) {
    let invitation = Calendar::parse(text);
    let uid = invitation.uid().to_owned();
    if text.lines().any(|line| line == "METHOD:CANCEL") {
        invitations.remove(&uid);
    } else {
        invitations.insert(uid, invitation);
    }
}

impl Webhook {
    pub(crate) fn live(&self) -> impl Iterator<Item = (&String, &Record)> {
        let newest = self.records.iter().filter_map(|(uid, all)| Some((uid, all.last()?)));
        newest.filter(|(_, record)| record.is_live())
    }

    pub(crate) fn newest(&self, uid: &str) -> Option<&Record> {
        self.records.get(uid)?.last()
    }

    pub(crate) fn is_filtered(&self) -> bool {
        self.filter != Filter::default()
    }

    /// Whether its filter selects the calendar of a delivery's event.
    pub(crate) fn follows_calendar_of(&self, record: &Record) -> bool {
        let calendar = record.event()["fasti:calendar"].as_str().unwrap_or("default");
        self.filter.calendars.is_empty() || self.filter.calendars.contains(&calendar)
    }

    /// Returns the version that it holds afterward.
    fn receive(&mut self, body: Value) -> u64 {
        let record = Record { body, edits: None };
        let all = self.records.entry(record.data()["uid"].as_str().unwrap().into()).or_default();
        if all.last().is_none_or(|last| last.version() < record.version()) {
            all.push(record);
        }
        all.last().unwrap().version()
    }
}

impl std::fmt::Display for Webhook {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}'s webhook ({:?}, {:?})", self.office, self.version, self.format)?;
        if self.is_filtered() { write!(f, " with {:?}", self.filter) } else { Ok(()) }
    }
}

impl Record {
    pub(crate) fn is_live(&self) -> bool {
        self.body["type"] != "policy_cancel" && self.data()["state"] != "cancelled"
    }

    pub(crate) fn payload(&self) -> &Value {
        self.body.get("payload").unwrap_or(&self.data()["fasti:payload"])
    }

    /// A field as the system has it now.
    pub(crate) fn held(&self, name: &str) -> Value {
        self.edits
            .as_ref()
            .and_then(|edits| edits.get(name))
            .unwrap_or(&self.payload()[name])
            .clone()
    }

    pub(crate) fn event(&self) -> &Value {
        &self.data()["event"]
    }

    pub(crate) fn data(&self) -> &Value {
        self.body.get("data").unwrap_or(&self.body)
    }

    fn version(&self) -> u64 {
        self.data()["version"].as_u64().unwrap()
    }
}
