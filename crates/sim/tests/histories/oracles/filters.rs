//! A webhook with a filter gets the matching changes, and nothing that its twin without the filter lacks.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Fault, Findings, Rule};
use crate::histories::step::{Filter, Office, POLICIES, Version, policy_uid};
use crate::histories::systems::{Record, Systems, Webhook};
use crate::histories::views::{Snapshot, plain};
use crate::histories::world::{World, items, text};

pub(crate) const MISSED: Fault = Fault(Rule::FiltersSelect, "a matching change is missed");
const UNWANTED: Fault = Fault(Rule::FiltersSelect, "an unwanted delivery");
const LEFT_BEHIND: Fault = Fault(Rule::FiltersSelect, "an event of another calendar");
const STALE: Fault = Fault(Rule::FiltersSelect, "a withdrawal or an erasure is missed");

/// What the history so far requires of the webhooks with a filter.
#[derive(Default)]
pub(crate) struct Matches {
    /// Each webhook's number, and the policies with a publication that matched its filter.
    published: BTreeSet<(usize, String)>,
    /// A system hears of an erasure whatever its filter.
    has_erasure: bool,
}

/// A publication that took effect.
pub(crate) struct Publication<'a> {
    pub(crate) office: Office,
    pub(crate) kind: &'a str,
    pub(crate) uid: &'a str,
    /// The result of [`newest_terms`] before it.
    pub(crate) before: &'a [Value],
}

/// A policy that is erased, or whose state is `withdrawn` or `rejected`.
struct Gone {
    policy: Value,
    /// False if it has that state only because a proposal was retracted.
    is_refused: bool,
}

impl Gone {
    fn read(world: &mut World, id: &str) -> Option<Self> {
        let policy = world.find(Office::Core.operator(), &format!("/v1/policies/{id}"));
        ["", "withdrawn", "rejected"].contains(&text(&policy["state"])).then(|| {
            let reports = Snapshot::take(world, Office::Core).policies;
            let refusals = reports.get(id).map(|report| items(&report["compliance"]["refusals"]));
            Self { policy, is_refused: refusals.is_none_or(|all| !all.is_empty()) }
        })
    }

    /// Whether a live record is stale, given that the twin's is not live. A filter can omit the working copy's
    /// cancellation, which is an edit, but no approver's decision.
    fn is_missed(&self, webhook: &Webhook, record: &Record) -> bool {
        let has_heard = record.data()["approval"]["state"] == self.policy["state"];
        webhook.version != Version::Working
            || self.policy["content"]["status"] != "cancelled"
            || self.is_refused && !has_heard
    }
}

impl Matches {
    /// A matching publication that changes the twin's terms reaches the webhook too. Needs a connected and settled network.
    pub(crate) fn add(&mut self, world: &World, sent: &Publication<'_>, findings: &mut Findings) {
        let (&Publication { office, kind, uid, before }, systems) = (sent, world.systems.borrow());
        let after = newest_terms(world, uid);
        for (number, webhook, twin) in pairs(&systems) {
            let Filter { types, offices, calendars } = &webhook.filter;
            let is_live = systems.webhooks[twin].newest(uid).is_some_and(Record::is_live);
            if accepts(types, &kind)
                && accepts(offices, &office)
                && accepts(calendars, &"policies")
                && webhook.version != Version::Approved
                && is_live
                && before[twin] != after[twin]
            {
                findings.compare(MISSED, &webhook.to_string(), &after[twin], &after[number]);
                self.published.insert((number, uid.to_owned()));
            }
        }
    }

    /// An erasure destroys the publications.
    pub(crate) fn note_erasure(&mut self) {
        self.published.clear();
        self.has_erasure = true;
    }

    /// A webhook that starts from the beginning gets the newest state if any publication matched. `count` webhooks are
    /// followed by their new copies.
    pub(crate) fn check_new(&self, world: &World, count: usize, findings: &mut Findings) {
        let systems = world.systems.borrow();
        for (number, _, twin) in pairs(&systems).filter(|(number, ..)| *number < count) {
            let new = &systems.webhooks[count + number];
            for uid in POLICIES.map(policy_uid) {
                let [expected, held] = [&systems.webhooks[count + twin], new].map(|webhook| {
                    webhook.newest(&uid).filter(|record| record.is_live()).map(terms)
                });
                if held.is_some() || self.published.contains(&(number, uid.clone())) {
                    findings.compare(
                        MISSED,
                        &format!("{uid} in a new copy of {new}"),
                        expected,
                        held,
                    );
                }
            }
        }
    }
}

/// The terms in each webhook's newest record.
pub(crate) fn newest_terms(world: &World, uid: &str) -> Vec<Value> {
    let systems = world.systems.borrow();
    systems.webhooks.iter().map(|webhook| json!(webhook.newest(uid).map(terms))).collect()
}

/// Needs a connected and settled network.
pub(crate) fn check(world: &mut World, matches: &Matches, findings: &mut Findings) {
    let gone = POLICIES.into_iter().filter_map(|id| Some((policy_uid(id), Gone::read(world, id)?)));
    let gone = BTreeMap::from_iter(gone);
    let systems = world.systems.borrow();
    for (_, webhook, twin) in pairs(&systems) {
        let twin = &systems.webhooks[twin];
        let Filter { types, offices, .. } = &webhook.filter;
        let is_in_calendar = |record: &Record| webhook.follows_calendar_of(record);
        check_removals(webhook, twin, findings);
        for (uid, record) in webhook.live() {
            let is_wanted = matches.has_erasure || accepts(types, &text(&record.body["type"]));
            if !is_wanted || !is_in_calendar(record) {
                findings.add(UNWANTED, format!("{webhook} got {}", record.body));
            }
            match twin.newest(uid) {
                None => findings.add(UNWANTED, format!("Only {webhook} got {}", record.body)),
                Some(other)
                    if !other.is_live()
                        && gone.get(uid).is_some_and(|gone| gone.is_missed(webhook, record)) =>
                {
                    findings.add(STALE, format!("{webhook} still has {}", record.body));
                }
                Some(_) => {}
            }
        }
        if types.is_empty() && offices.is_empty() {
            let held = |webhook: &Webhook| {
                let selected = webhook.live().filter(|(_, record)| is_in_calendar(record));
                selected.map(|(uid, record)| format!("{uid}: {}", terms(record))).collect()
            };
            findings.compare_sets(MISSED, &webhook.to_string(), &held(twin), &held(webhook));
        }
    }
}

/// An event that has left a filter's calendars is removed there, whatever the other filters. No delivery has its later content.
fn check_removals(webhook: &Webhook, twin: &Webhook, findings: &mut Findings) {
    for (uid, _) in twin.live().filter(|(_, record)| !webhook.follows_calendar_of(record)) {
        if let Some(held) = webhook.newest(uid).filter(|record| record.is_live()) {
            findings.add(LEFT_BEHIND, format!("{webhook} still has {}", held.body));
        }
    }

    for record in webhook.records.values().flatten() {
        let has_content = !text(&record.event()["title"]).is_empty();
        if has_content && !webhook.follows_calendar_of(record) {
            findings.add(UNWANTED, format!("{webhook} got {}", record.body));
        }
    }
}

/// Each webhook that has a filter, with its number and that of its twin.
fn pairs(systems: &Systems) -> impl Iterator<Item = (usize, &Webhook, usize)> {
    let settings = |webhook: &Webhook| (webhook.office, webhook.version, webhook.format);
    let filtered = systems.webhooks.iter().enumerate().filter(|(_, webhook)| webhook.is_filtered());
    filtered.filter_map(move |(number, webhook)| {
        let is_twin =
            |other: &Webhook| !other.is_filtered() && settings(other) == settings(webhook);
        Some((number, webhook, systems.webhooks.iter().position(is_twin)?))
    })
}

fn accepts<T: PartialEq>(selected: &[T], value: &T) -> bool {
    selected.is_empty() || selected.contains(value)
}

fn terms(record: &Record) -> Value {
    let mut terms = json!(plain(record.payload()));
    terms.sort_all_objects();
    terms
}
