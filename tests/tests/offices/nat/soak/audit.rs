//! The requirements on data: convergence, no lost write, equal offices and receivers, and one booking for each slot.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::client::{items, string};
use super::load::{Effect, Write};
use super::network::{Host, Name};

/// The data of one office and its receiver.
#[derive(Clone, Default)]
pub(super) struct Holdings {
    pub(super) office: Name,
    /// Each event's content and approval state, by UID.
    pub(super) events: BTreeMap<String, Value>,
    /// The same in the receiver's database.
    pub(super) received: BTreeMap<String, Value>,
    pub(super) bookings: BTreeMap<String, Booking>,
    /// The entries in the histories of the policies whose approvals are audited.
    pub(super) history: BTreeSet<String>,
}

#[derive(Clone, PartialEq)]
pub(super) struct Booking {
    /// The room and the start. Slots do not overlap.
    pub(super) slot: String,
    pub(super) state: String,
}

/// The events that any office has ever shown as settled, by slot.
#[derive(Default)]
pub(super) struct Slots(BTreeMap<String, BTreeSet<String>>);

/// Why these offices have not converged, given each one's `/v1/status`.
pub(super) fn divergence(statuses: &[(Name, Value)]) -> Option<String> {
    let (first, expected) = &statuses[0];
    statuses.iter().find_map(|(office, status)| {
        let document = &status["automerge"];
        if status.is_null() {
            Some(format!("{office} does not respond"))
        } else if status["frontier"] != expected["frontier"] {
            Some(format!("{office} and {first} have different entries"))
        } else if document["state"] != "current" {
            Some(format!("the document of {office} is {}", document["state"]))
        } else if document["heads"] != expected["automerge"]["heads"] {
            Some(format!("the documents of {office} and {first} have different heads"))
        } else if status["deliveries"]["pending"] != 0 || status["deliveries"]["dead"] != 0 {
            Some(format!("{office} has the deliveries {}", status["deliveries"]))
        } else {
            None
        }
    })
}

impl Holdings {
    /// Reads what is needed to audit these writes.
    pub(super) fn read(host: &Host, writes: &[Write]) -> anyhow::Result<Self> {
        let events = host.api.list("/v1/events?limit=500&version=working", "events")?;
        let deliveries = host.receiver.get("/")?;

        let approvals =
            writes.iter().filter(|write| matches!(write.effect, Effect::Approval { .. }));
        let approved: BTreeSet<&String> = approvals.map(|write| &write.uid).collect();
        let mut history = BTreeSet::new();
        for uid in approved {
            let edits = host.api.list(&format!("/v1/events/{uid}/history?limit=500"), "edits")?;
            history.extend(edits.iter().map(|edit| string(&edit["entry"])));
        }

        Ok(Self {
            office: host.name,
            events: events.iter().map(content_by_uid).collect(),
            received: items(&deliveries).map(content_by_uid).collect(),
            bookings: read_bookings(host, "")?,
            history,
        })
    }

    pub(super) fn lost_writes(&self, writes: &[Write]) -> Vec<String> {
        let lost = writes.iter().filter(|write| !self.shows(write));
        let describe = |Write { office, uid, effect }: &Write| {
            format!(
                "{} lacks a write of {office} to {uid}: {:.90}",
                self.office,
                format!("{effect:?}")
            )
        };
        lost.map(describe).collect()
    }

    pub(super) fn differences_from(&self, other: &Self) -> Vec<String> {
        let mut uids = differing_keys(&self.events, &other.events);
        uids.extend(differing_keys(&self.bookings, &other.bookings));
        uids.iter()
            .map(|uid| format!("{} and {} differ on {uid}", self.office, other.office))
            .collect()
    }

    pub(super) fn receiver_differences(&self) -> Vec<String> {
        let uids = differing_keys(&self.events, &self.received);
        uids.iter().map(|uid| format!("{} and its receiver differ on {uid}", self.office)).collect()
    }

    /// The slots that were requested, and that no event got. After convergence, every owner has answered.
    pub(super) fn unfilled_slots(&self) -> Vec<String> {
        let mut unfilled: BTreeSet<_> =
            self.bookings.values().map(|booking| &booking.slot).collect();
        for booking in self.bookings.values().filter(|booking| booking.state == "settled") {
            unfilled.remove(&booking.slot);
        }
        unfilled
            .iter()
            .map(|slot| format!("{} has no settled booking for {slot}", self.office))
            .collect()
    }

    fn shows(&self, write: &Write) -> bool {
        let Some(event) = self.events.get(&write.uid) else { return false };
        match &write.effect {
            Effect::Value { pointer, value } => event["event"].pointer(pointer) == Some(value),
            Effect::Approval { entry } => self.history.contains(entry),
            Effect::Booking => self.bookings.contains_key(&write.uid),
        }
    }
}

impl Slots {
    /// Remembers an office's settled bookings, and describes each slot that gets a further holder.
    pub(super) fn double_bookings(&mut self, bookings: &BTreeMap<String, Booking>) -> Vec<String> {
        let mut found = Vec::new();
        for (uid, booking) in bookings.iter().filter(|(_, booking)| booking.state == "settled") {
            let holders = self.0.entry(booking.slot.clone()).or_default();
            let is_new = holders.insert(uid.clone());
            if is_new && holders.len() > 1 {
                found.push(format!("{} was settled for each of {holders:?}", booking.slot));
            }
        }
        found
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }
}

/// An office's bookings, by their events' UIDs. `filter` has further query parameters.
pub(super) fn read_bookings(
    host: &Host,
    filter: &str,
) -> anyhow::Result<BTreeMap<String, Booking>> {
    let bookings = host.api.list(&format!("/v1/bookings?limit=1000{filter}"), "bookings")?;
    let by_uid = |booking: &Value| {
        let slot =
            format!("{} at {}", string(&booking["resource_name"]), string(&booking["start"]));
        (string(&booking["uid"]), Booking { slot, state: string(&booking["state"]) })
    };
    Ok(bookings.iter().map(by_uid).collect())
}

/// The parts that a listed event and a delivery have in common.
fn content_by_uid(item: &Value) -> (String, Value) {
    (string(&item["uid"]), json!({ "event": item["event"], "approval": item["approval"]["state"] }))
}

fn differing_keys<'a, T: PartialEq>(
    one: &'a BTreeMap<String, T>,
    other: &'a BTreeMap<String, T>,
) -> BTreeSet<&'a String> {
    one.keys().chain(other.keys()).filter(|key| one.get(*key) != other.get(*key)).collect()
}
