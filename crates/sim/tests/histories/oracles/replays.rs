//! A receiver that goes back to a backup, and replays since then, ends like a new subscriber. Statuses name a system that
//! needs a replay.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{Fault, Findings, Rule, subscribers};
use crate::histories::step::{Office, POLICIES, Version, policy_uid};
use crate::histories::systems::{Record, Webhook};
use crate::histories::world::{World, items, text};

const RESTORED: Fault = Fault(Rule::HistoryDoesNotMatter, "a restored webhook's records");
const MISSING: Fault = Fault(Rule::HistoryDoesNotMatter, "the missing systems");

/// The records of all webhooks at one time.
pub(crate) struct Backup {
    time: Timestamp,
    records: Vec<BTreeMap<String, Vec<Record>>>,
}

impl Backup {
    pub(crate) fn take(world: &World) -> Self {
        let systems = world.systems.borrow();
        let records = systems.webhooks.iter().map(|webhook| webhook.records.clone()).collect();
        Self { time: world.now(), records }
    }

    /// Needs the new subscribers that [`subscribers::check`] adds.
    pub(crate) fn check(self, world: &mut World, findings: &mut Findings) {
        for (number, records) in self.records.into_iter().enumerate() {
            world.systems.borrow_mut().webhooks[number].records = records;
            let office = world.systems.borrow().webhooks[number].office;
            let line = format!("POST /v1/subscriptions/webhook-{number}/replay");
            world.expect(office.operator(), &line, &json!({ "since": self.time.to_string() }));
        }
        world.settle();

        let systems = world.systems.borrow();
        let (old, new) = systems.webhooks.split_at(systems.webhooks.len() / 2);
        for (old, new) in old.iter().zip(new).filter(|(old, _)| !old.is_filtered()) {
            let subject = format!("After a replay since {}, {old}", self.time);
            findings.compare_sets(
                RESTORED,
                &subject,
                &subscribers::terms(new),
                &subscribers::terms(old),
            );
        }
    }
}

/// A subscription that starts now is missing each policy that an older one like it holds. Each office answers for one policy.
pub(crate) fn check_latecomer(world: &mut World, findings: &mut Findings) {
    let unfiltered =
        world.systems.borrow().webhooks.iter().position(|webhook| !webhook.is_filtered());
    let Some(number) = unfiltered else { return };
    let Webhook { office, version, .. } = world.systems.borrow().webhooks[number];
    let settings = json!({
        "name": "late", "callback_url": format!("http://webhook-{number}.invalid/"), "kind": "webhook", "start": "now",
        "approved": version == Version::Approved, "options": version.options(),
    });
    world.expect(office.operator(), "POST /v1/subscriptions", &settings);
    world.settle();

    for (id, by) in POLICIES.into_iter().zip(Office::ALL.map(Office::operator)) {
        let is_held = world.systems.borrow().webhooks[number]
            .newest(&policy_uid(id))
            .is_some_and(Record::is_live);
        if is_held {
            let status = world.get(by, &format!("/v1/status?policy={id}"));
            // `holders` checks the systems that a filter has left with an earlier version.
            let missing = items(&status["policy"]["missing"]).iter();
            let missing = missing.filter(|system| system["outdated"].is_null());
            let missing = missing.map(|system| text(&system["system"]));
            let subject = format!("The missing systems of {id} at {}", by.0);
            findings.compare(MISSING, &subject, vec!["late"], missing.collect());
        }
    }
    world.send(office.operator(), "DELETE /v1/subscriptions/late", &Value::Null);
}
