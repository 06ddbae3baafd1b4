//! The naive user's table equals the adopted schedule of her office, apart from the policies that she rejects. It never holds
//! an unadopted value, and no office says that she has confirmed a policy whose row differs.
//!
//! The schedule comes from the list of policies, which does not depend on deliveries. Policies that have ended do not count.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use jiff::{SignedDuration, ToSpan as _};
use serde_json::{Value, json};

use super::{Fault, Findings, Rule, documents};
use crate::histories::listener::NAIVE;
use crate::histories::step::{Fields, Office};
use crate::histories::stored::Terms;
use crate::histories::views::{Periods, plain};
use crate::histories::world::{World, day, items, text};

pub(crate) const UNADOPTED: Fault = Fault(Rule::SystemsFollow, "an unadopted value");
pub(crate) const DELAYED: Fault = Fault(Rule::SystemsFollow, "a working listener's table");
pub(crate) const DIVERGED: Fault = Fault(Rule::SystemsFollow, "the table after all faults");
pub(crate) const MISREPORTED: Fault = Fault(Rule::SystemsFollow, "a false confirmation");
const UNCONFIRMED: Fault = Fault(Rule::SystemsFollow, "a delivery that never ends");

/// The fields whose unadopted values the oracle traces.
const TRACED: [&str; 5] = ["title", "description", "limit", "start_date", "end_date"];
/// Some steps do not wait for their deliveries, and other offices learn of a status a second later.
const GRACE_SECONDS: u32 = 5;
/// The node cannot see a late commit. Its last repeat, which corrects the row, follows within this time.
const REPEATS_END: SignedDuration = SignedDuration::from_mins(70);

/// The values that any office has had in an adopted version.
#[derive(Default)]
pub(crate) struct AdoptedValues(BTreeSet<FieldValue>);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct FieldValue {
    uid: String,
    field: &'static str,
    json: String,
}

/// A policy whose row differs from the schedule. `None` means that it is absent.
#[derive(Debug)]
struct Difference {
    uid: String,
    scheduled: Option<Fields>,
    held: Option<Fields>,
}

impl AdoptedValues {
    /// Call it after every step, because a later write can hide that a value was adopted.
    pub(crate) fn check(&mut self, world: &mut World, findings: &mut Findings) {
        let Some(office) = world.naive_office() else { return };
        let policies = list_policies(world, office);
        self.add(&policies);
        // When a partition ends, she can get a value that was adopted only on the other side.
        if !world.network.is_connected() {
            for other in Office::ALL.into_iter().filter(|other| *other != office) {
                self.add(&list_policies(world, other));
            }
        }

        let new_rows = std::mem::take(&mut world.listener().new_rows);
        for (uid, row) in new_rows {
            let Some(policy) = policies.iter().find(|policy| policy["uid"] == uid) else {
                continue;
            };
            if let Some(value) = self.unadopted_value(policy, &row) {
                findings.add(UNADOPTED, format!("She stored {value:?} in {row}"));
            }
        }
    }

    fn add(&mut self, policies: &[Value]) {
        for policy in policies {
            let approved = items(&policy["approved"]).iter().map(|version| &version["content"]);
            for event in approved.chain([documents::adopted(policy)]) {
                self.0.extend(field_values(text(&policy["uid"]), event));
            }
        }
    }

    /// A value that a row shares with the policy's working copy, and that was never adopted.
    fn unadopted_value(&self, policy: &Value, row: &Value) -> Option<FieldValue> {
        // A successor sets a last day, which may happen to equal a pending one.
        let has_successor = !policy["superseded_by"].is_null();
        field_values(text(&policy["uid"]), &policy["content"])
            .into_iter()
            .filter(|value| !(has_successor && value.field == "end_date"))
            .filter(|value| !self.0.contains(value))
            .find(|value| row.get(value.field).map(Value::to_string).as_ref() == Some(&value.json))
    }
}

/// Checks the rules that hold at all times. A listener that has never failed is never behind, whatever it rejects.
pub(crate) fn check_now(world: &mut World, findings: &mut Findings) {
    if world.naive_office().is_none() || current_faults(world).is_empty() {
        return;
    }
    world.wait(GRACE_SECONDS);
    for (fault, evidence) in current_faults(world) {
        findings.add(fault, evidence);
    }
}

/// Needs a repaired listener, and enough time for all retries and repeats.
pub(crate) fn check_end(world: &mut World, findings: &mut Findings) {
    let Some(office) = world.naive_office() else { return };
    let rejected = world.listener().rejected.clone();
    for difference in differences(world, office) {
        if !rejected.contains(&difference.uid) {
            findings.add(DIVERGED, difference.to_string());
        }
        if let Some(evidence) = claim_of_confirmation(world, office, &difference) {
            findings.add(MISREPORTED, evidence);
        }
    }

    let path = format!("/v1/deliveries?system={NAIVE}&limit=1000");
    for delivery in items(&world.get(office.operator(), &path)["deliveries"]) {
        if !rejected.contains(text(&delivery["uid"])) {
            findings.add(UNCONFIRMED, format!("{office} still lists {delivery}"));
        }
    }
}

fn current_faults(world: &mut World) -> Vec<(Fault, String)> {
    let office = world.listener().office;
    let now = world.now();

    let mut faults = Vec::new();
    for difference in differences(world, office) {
        let listener = world.listener();
        if !listener.has_failed && !listener.rejected.contains(&difference.uid) {
            faults.push((DELAYED, difference.to_string()));
        }
        let overwritten = listener.overwritten.get(&difference.uid);
        let awaits_repeat = overwritten.is_some_and(|at| now < *at + REPEATS_END);
        drop(listener);

        if !awaits_repeat && let Some(claim) = claim_of_confirmation(world, office, &difference) {
            faults.push((MISREPORTED, claim));
        }
    }
    faults
}

/// Describes a status that lists her system as confirmed. An office that is cut off cannot know better, and is not asked.
fn claim_of_confirmation(world: &mut World, own: Office, wrong: &Difference) -> Option<String> {
    let id = wrong.uid.strip_prefix("policy-").unwrap();
    let is_connected = world.network.is_connected();
    let mut asked = Office::ALL.into_iter().filter(|office| is_connected || *office == own);
    asked.find_map(|office| {
        let status = world.find(office.operator(), &format!("/v1/status?policy={id}"));
        let offices = items(&status["policy"]["offices"]).iter();
        let mut systems = offices.flat_map(|row| items(&row["systems"]));
        let system = systems.find(|system| system["name"] == NAIVE)?;
        (system["status"] == "confirmed").then(|| format!("{office} says {system}, but {wrong}"))
    })
}

fn differences(world: &mut World, office: Office) -> Vec<Difference> {
    let today = world.today();
    let mut schedule = BTreeMap::new();
    for policy in list_policies(world, office) {
        let uid = text(&policy["uid"]).to_owned();
        schedule.extend(scheduled_row(&policy["terms"], today).map(|row| (uid, row)));
    }

    let listener = world.listener();
    let uids: BTreeSet<&String> = schedule.keys().chain(listener.table.keys()).collect();
    let compare = |uid: &String| {
        let [scheduled, held] = [&schedule, &listener.table]
            .map(|rows| rows.get(uid).filter(|row| !has_ended(row, today)).map(comparable));
        (scheduled != held).then(|| Difference { uid: uid.clone(), scheduled, held })
    };
    uids.into_iter().filter_map(compare).collect()
}

/// The row of a policy that binds the office today, or will on its first day.
fn scheduled_row(terms: &Value, today: Date) -> Option<Value> {
    let periods = Periods::parse(&terms["timeline"]);
    let first_day = day(&terms["payload"]["start_date"]).unwrap_or(today);
    let is_adopted = ["in_force", "upcoming"].contains(&text(&terms["standing"]));
    if !is_adopted || periods.standing(first_day.max(today)) != "in_force" {
        return None;
    }

    let mut row = terms["payload"].clone();
    let mut later_periods = periods.0.iter().filter(|(first, ..)| *first > today);
    if let Some((takeover, ..)) = later_periods.find(|(.., standing)| standing == "superseded") {
        row["end_date"] = json!((*takeover - 1.day()).to_string());
    }
    Some(row)
}

fn has_ended(row: &Value, today: Date) -> bool {
    day(&row["end_date"]).is_some_and(|last| last < today)
}

/// A policy's title is its ID by default.
fn comparable(row: &Value) -> Fields {
    let mut terms = plain(row);
    terms.entry("title").or_insert(row["policy_id"].clone());
    terms
}

/// The traced values of a version, in its original terms and its amendments.
fn field_values(uid: &str, event: &Value) -> Vec<FieldValue> {
    let terms = Terms::of(event);
    let mut all = Vec::new();
    for field in TRACED {
        for (_, value) in terms.values(field).into_iter().filter(|(_, value)| !value.is_null()) {
            all.push(FieldValue { uid: uid.to_owned(), field, json: value.to_string() });
        }
    }
    all
}

fn list_policies(world: &mut World, office: Office) -> Vec<Value> {
    items(&world.get(office.operator(), "/v1/policies")["policies"]).to_vec()
}

impl std::fmt::Display for Difference {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { uid, scheduled, held } = self;
        write!(f, "{uid} differs\n  schedule {}\n  her row  {}", json!(scheduled), json!(held))
    }
}
