//! Of timed changes that did not see each other, the newest wins in every order of arrival. Deliveries state its time.

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::{Fault, Findings, Rule};
use crate::histories::step::{Office, Version, policy_uid};
use crate::histories::systems::Record;
use crate::histories::world::{World, text};

pub(crate) const WINNER: Fault = Fault(Rule::NewestWins, "a race");
pub(crate) const CHANGED: Fault = Fault(Rule::NewestWins, "a delivery's `changed`");
/// How far a sender's clock can be ahead.
pub(crate) const LEAD_MAX: SignedDuration = SignedDuration::from_mins(5);

/// A field of the working copy with today's amendments, by its name in a payload.
pub(crate) fn current(world: &mut World, office: Office, policy: &str, field: &str) -> Value {
    let policy = world.find(office.operator(), &format!("/v1/policies/{policy}"));
    let content = policy.get("content_today").unwrap_or(&policy["content"]);
    match field {
        "title" => content["title"].clone(),
        "end_date" => content["fasti:policy"]["end"].clone(),
        _ => content["fasti:policy"]["payload"][field].clone(),
    }
}

/// Needs a connected and settled network.
pub(crate) fn check_winner(
    world: &mut World,
    (policy, field): (&str, &str),
    (time, value): (Timestamp, &Value),
    findings: &mut Findings,
) {
    for office in Office::ALL {
        let subject = format!("{field} of {policy} at {office}");
        findings.compare(WINNER, &subject, value, &current(world, office, policy, field));
    }
    let systems = world.systems.borrow();
    let unfiltered = systems.webhooks.iter().filter(|webhook| !webhook.is_filtered());
    for webhook in unfiltered.filter(|webhook| webhook.version == Version::Working) {
        let newest = webhook.newest(&policy_uid(policy));
        if let Some(record) =
            newest.filter(|record| record.is_live() && record.payload()[field] == *value)
        {
            findings.compare(CHANGED, &webhook.to_string(), Some(time), changed(record));
        }
    }
}

/// Each live record states when its change was made, which is at most five minutes after it was delivered.
pub(crate) fn check_deliveries(world: &World, findings: &mut Findings) {
    for webhook in &world.systems.borrow().webhooks {
        // A private event's placeholder says nothing about its edits.
        for (uid, record) in webhook.live().filter(|(_, record)| record.event()["title"] != "Busy")
        {
            let delivered: Timestamp = text(&record.body["time"]).parse().unwrap();
            if changed(record).is_none_or(|time| time > delivered + LEAD_MAX) {
                findings.add(CHANGED, format!("{uid} in {webhook}: {}", record.body));
            }
        }
    }
}

fn changed(record: &Record) -> Option<Timestamp> {
    text(&record.body["changed"]).parse().ok()
}
