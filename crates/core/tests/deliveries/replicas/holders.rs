//! A system of any kind, with any filter, holds the current version or is named as behind.

use std::collections::BTreeMap;

use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_model::command::{Cancel, DeliveriesQuery, MissingSystems};
use fasti_model::systems::{DeliveryState, Outcome};
use fasti_replication::notice::systems::Filter;
use serde_json::json;

use super::{CALENDAR, EFFECTIVE, Network, PLAIN, WEBHOOK, approve, only, publish, start, update};
use crate::common::systems::{answer, confirm_all, sent};

/// The name, URL and options of a system of each kind that takes deliveries.
const SYSTEMS: [[&str; 3]; 11] = [
    ["cloudevents", WEBHOOK, "{}"],
    ["plain", "https://plain.example", PLAIN],
    ["effective", "https://effective.example", EFFECTIVE],
    ["rabbitmq", "amqp://broker.example/fasti", "{}"],
    ["nats", "nats://broker.example/fasti", "{}"],
    ["kafka", "kafka://broker.example/fasti", "{}"],
    ["caldav", CALENDAR, "{}"],
    ["outlook", "microsoft://ann@example.org", "{}"],
    ["google", "google://ann@example.org", "{}"],
    ["list", "smtp://mail.example", r#"{"to":"staff@example.org"}"#],
    ["directory", "file:///srv/calendar", "{}"],
];

const POLICY: &str = "policy-A";
const EVENT: &str = "lunch";

/// A network, and the title in each system's live copy of each event.
struct Holders {
    network: Network,
    titles: BTreeMap<(String, String), String>,
    /// The number of outdated copies that were found, all of them named.
    named: usize,
}

impl Holders {
    fn new(filter: impl Fn(&Network) -> Filter) -> Self {
        let mut network = Network::new();
        for [name, url, options] in SYSTEMS {
            network.subscribe(name, url, options, filter(&network));
        }
        Self { network, titles: BTreeMap::new(), named: 0 }
    }

    /// Lets the systems take their deliveries, and compares their copies with the title that the users last wrote.
    /// `None` means that the users canceled the event.
    #[track_caller]
    fn expect(&mut self, uid: &str, title: Option<&str>) {
        let Network { world, branch, .. } = &mut self.network;
        world.settle();
        for attempt in confirm_all(world, *branch) {
            let delivery = attempt.delivery;
            let key = (attempt.subscription.name.clone(), delivery.uid);
            if delivery.state == DeliveryState::Cancelled {
                self.titles.remove(&key);
            } else {
                self.titles.insert(key, delivery.event["title"].as_str().unwrap().into());
            }
        }
        world.settle();

        for [system, ..] in SYSTEMS {
            let Some(held) = self.titles.get(&(system.into(), uid.into())).cloned() else {
                continue;
            };
            // A calendar's title may have a label.
            let is_outdated = title.is_none_or(|title| !held.contains(title));
            let is_named = is_named(&mut self.network, system, uid);
            assert_eq!(is_named, is_outdated, "{system} has {held:?} for {title:?}");
            self.named += usize::from(is_outdated);
        }
    }

    fn change_a_policy(&mut self) {
        let other = self.network.other;
        self.network.write([start(), approve()]);
        self.expect(POLICY, Some("Travel"));

        self.network.write([update(json!({"title": "Lodging"})), approve()]);
        self.expect(POLICY, Some("Lodging"));

        self.publish_at(other, "policy_update", "Meals");
        self.expect(POLICY, Some("Meals"));

        self.publish_at(other, "policy_cancel", "Meals");
        self.expect(POLICY, None);
    }

    fn publish_at(&mut self, office: OfficeId, kind: &str, title: &str) {
        let publication = publish(kind, json!({"title": title}));
        for reply in self.network.world.ask_at_once(office, [publication]) {
            reply.unwrap();
        }
        self.network.world.settle();
        self.network.write([approve()]);
    }

    fn change_an_event(&mut self) {
        let Network { core, other, .. } = self.network;
        let event =
            json!({"title": "Lunch", "start": "2090-04-03T12:00:00", "fasti:calendar": "team"});
        self.network.world.put(core, EVENT, event);
        self.expect(EVENT, Some("Lunch"));

        self.network.world.patch(other, EVENT, json!({"title": "Dinner"}));
        self.expect(EVENT, Some("Dinner"));

        self.network.world.patch(core, EVENT, json!({"title": "Tea", "fasti:calendar": null}));
        self.expect(EVENT, Some("Tea"));

        let cancel = Cancel { uid: EVENT.into(), condition: Condition::Always };
        self.network.world.ask(other, cancel).unwrap();
        self.expect(EVENT, None);
    }
}

/// Whether a policy's status at the publisher, or the deliveries at the system's office, name the system.
fn is_named(network: &mut Network, system: &str, uid: &str) -> bool {
    if uid == POLICY {
        let missing = network.world.ask(network.core, MissingSystems { uid: uid.into() }).unwrap();
        return missing.iter().any(|missing| missing.system == system);
    }
    let query = DeliveriesQuery {
        system: Some(system.into()),
        uid: Some(uid.into()),
        limit: 1,
        ..DeliveriesQuery::default()
    };
    !network.world.ask(network.branch, query).unwrap().0.is_empty()
}

/// The number of outdated copies during the life of a policy and an event.
fn count_outdated(filter: impl Fn(&Network) -> Filter) -> usize {
    let mut holders = Holders::new(filter);
    holders.change_a_policy();
    holders.change_an_event();
    assert!(holders.titles.is_empty() || holders.named > 0, "{:?}", holders.titles);
    holders.named
}

#[test]
fn systems_without_a_narrowing_filter_stay_current() {
    assert_eq!(count_outdated(|_| Filter::default()), 0);
    assert_eq!(count_outdated(|_| super::approved()), 0);
}

#[test]
fn a_filter_of_types_names_each_outdated_system() {
    for kind in ["policy_start", "event_update"] {
        assert!(count_outdated(|_| only(kind)) > 0, "{kind}");
    }
}

#[test]
fn a_filter_of_offices_names_each_outdated_system() {
    let from_core =
        |network: &Network| Filter { offices: [network.core].into(), ..Filter::default() };
    assert!(count_outdated(from_core) > 0);
}

#[test]
fn a_filter_of_calendars_leaves_no_system_outdated() {
    let calendars = ["team".to_owned(), "policies".to_owned()];
    let filter = Filter { calendars: calendars.into(), ..Filter::default() };
    assert_eq!(count_outdated(|_| filter.clone()), 0);
}

/// A connector skips an item that its owner has moved to another calendar.
#[test]
fn a_skipped_change_leaves_the_system_missing() {
    let mut network = Network::with(CALENDAR, "{}", Filter::default());
    network.run([start()]);

    network.write([update(json!({"title": "Lodging"}))]);
    // The second delivery says that the change has settled.
    for _ in 0..2 {
        for attempt in sent(&mut network.world) {
            let skipped = Outcome::Skipped { receipt: Vec::new() };
            answer(&mut network.world, network.branch, &attempt, skipped);
        }
        network.world.settle();
    }
    assert!(is_named(&mut network, "crm", POLICY));

    network.run([update(json!({"title": "Meals"}))]);
    network.world.settle();
    assert!(!is_named(&mut network, "crm", POLICY));
}
