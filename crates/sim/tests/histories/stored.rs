//! Reads a policy's event, its history and its conflicts by the names of payload fields.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use serde_json::{Value, json};

use super::passages::ORIGINAL;
use super::step::{Fields, Office};
use super::world::{day, items, text};

pub(crate) const DAYS: [&str; 2] = ["start_date", "end_date"];
pub(crate) const FROM: &str = "fasti:from";
pub(crate) const REVIEW: &str = "fasti:review";
pub(crate) const STATUS: &str = "fasti:status";
pub(crate) const AMENDMENTS: &str = "fasti:amendments";
pub(crate) const STAY: &str = "fasti:suspended";
pub(crate) const MEETING: &str = "fasti:meeting";
pub(crate) const AUDIENCE: &str = "fasti:offices";
pub(crate) const DUE: &str = "fasti:implement_by";

/// The members of `fasti:policy`, and their names in a payload.
const MEMBERS: [(&str, &str); 9] = [
    ("start", "start_date"),
    ("end", "end_date"),
    ("offices", "fasti:offices"),
    ("meetings", MEETING),
    ("deadlines", "fasti:deadlines"),
    ("implementBy", "fasti:implement_by"),
    ("suspended", "fasti:suspended"),
    ("movedMeetings", "fasti:moved_meetings"),
    ("replaces", "fasti:replaces"),
];

/// The fields of a version's original terms and of each amendment.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Terms(BTreeMap<Date, Value>);

impl Terms {
    pub(crate) fn of(event: &Value) -> Self {
        let policy = &event["fasti:policy"];
        let mut original = policy["payload"].as_object().cloned().unwrap_or_default();
        original.extend(["title", "description"].map(|name| (name.into(), event[name].clone())));
        original.extend(MEMBERS.map(|(member, name)| (name.into(), policy[member].clone())));
        original.extend((event["status"] == "cancelled").then(|| (STATUS.into(), json!(true))));
        original.retain(|_, value| !value.is_null() && *value != "9999-12-31");
        let amendments = policy["amendments"].as_object().into_iter().flatten();
        let amended = amendments
            .filter_map(|(day, fields)| Some((day.parse().ok()?, fields.as_object()?.clone())));
        let period = |(day, mut fields): (Date, Fields)| {
            fields.shift_remove("fasti:request");
            if let Some(meetings) = fields.get_mut(MEETING).filter(|value| value.is_array()) {
                *meetings = meetings[0].clone();
            }
            (day, Value::Object(fields))
        };
        Self(amended.chain([(ORIGINAL, original)]).map(period).collect())
    }

    /// A policy in the network's Automerge document.
    pub(crate) fn of_document(entry: &Value) -> Self {
        let mut original = entry["terms"].as_object().cloned().unwrap_or_default();
        original.extend((entry["status"] == "cancelled").then(|| (STATUS.into(), json!(true))));
        original.retain(|_, value| !value.is_null() && *value != "9999-12-31");
        original.retain(|name, value| name != "description" || *value != "");
        original.shift_remove("policy_id");

        let amendments = entry["amendments"].as_object().into_iter().flatten();
        let amended = amendments.map(|(day, fields)| (day.parse().unwrap(), fields.clone()));
        Self(amended.chain([(ORIGINAL, original.into())]).collect())
    }

    /// The adopted version in a policy's resource, or else its first proposal.
    pub(crate) fn adopted(policy: &Value) -> Self {
        Self::of(&policy.get("adopted").or(policy["approved"].get(0)).unwrap_or(policy)["content"])
    }

    /// The closest day between the first and the last.
    pub(crate) fn nearest_day(&self, subject: Date) -> Date {
        let last = day(&self.0[&ORIGINAL]["end_date"]).unwrap_or(Date::MAX);
        subject.min(last).max(self.first_day().unwrap_or(Date::MIN))
    }

    /// Whether the audience of the nearest day has an office.
    pub(crate) fn has_in_audience(&self, office: Office, day: Date) -> bool {
        let audience = self.on(self.nearest_day(day), "fasti:offices");
        items(&audience).is_empty() || lists(&audience, office)
    }

    pub(crate) fn has_stay(&self, office: Office, day: Date) -> bool {
        let stay = self.on(day, STAY);
        stay == true || lists(&stay, office)
    }

    pub(crate) fn has_amendments(&self) -> bool {
        self.0.len() > 1
    }

    /// Whether an amendment sets a field after this day, and by the policy's first day.
    pub(crate) fn is_amended_before_start(&self, name: &str, day: Date) -> bool {
        self.values(name).iter().any(|(from, _)| day < *from && Some(*from) <= self.first_day())
    }

    pub(crate) fn first_day(&self) -> Option<Date> {
        day(&self.0[&ORIGINAL]["start_date"])
    }

    /// The value at a path on a day, or null.
    pub(crate) fn on(&self, day: Date, path: &str) -> Value {
        let mut terms = Value::Null;
        self.0.range(..=day).for_each(|(_, fields)| patch(&mut terms, fields));
        at(&terms, path).clone()
    }

    /// The value that the amendment of a day sets at a path.
    pub(crate) fn amended(&self, day: Date, path: &str) -> Option<&Value> {
        self.0.get(&day)?.pointer(&format!("/{path}"))
    }

    /// The value at a path in each period that sets it.
    pub(crate) fn values(&self, path: &str) -> Vec<(Date, &Value)> {
        self.0.keys().filter_map(|day| Some((*day, self.amended(*day, path)?))).collect()
    }

    /// The names of the fields that differ in any period.
    pub(crate) fn differences(&self, other: &Self) -> BTreeSet<String> {
        let periods = self.0.values().chain(other.0.values());
        let names = periods.flat_map(|fields| fields.as_object().unwrap().keys());
        names.filter(|name| self.values(name) != other.values(name)).cloned().collect()
    }
}

/// The value at a path with slashes, or null.
pub(crate) fn at<'a>(value: &'a Value, path: &str) -> &'a Value {
    value.pointer(&format!("/{path}")).unwrap_or(&Value::Null)
}

/// The field that a path in a policy's event belongs to, in any period.
pub(crate) fn field_name(path: &str) -> Option<&str> {
    match Vec::from_iter(path.split('/'))[..] {
        [name @ ("title" | "description")] => Some(name),
        ["status"] => Some(STATUS),
        ["fasti:policy", "amendments", _, "fasti:removed"] => Some(AMENDMENTS),
        ["fasti:policy", "amendments", _, name, ..] | ["fasti:policy", "payload", name, ..] => {
            Some(name)
        }
        ["fasti:policy", member, ..] => {
            MEMBERS.iter().find(|(stored, _)| *stored == member).map(|(_, name)| *name)
        }
        _ => None,
    }
}

/// The fields that an item of `GET /v1/conflicts` is about.
pub(crate) fn conflict_fields(conflict: &Value) -> Vec<&str> {
    match text(&conflict["kind"]) {
        "field" => Vec::from_iter(field_name(text(&conflict["path"]))),
        "time" => DAYS.into(),
        "cancelled" => vec![STATUS],
        _ => Vec::new(),
    }
}

fn lists(offices: &Value, office: Office) -> bool {
    let name = office.to_string();
    items(offices).iter().any(|listed| listed["name"] == name)
}

/// RFC 7396, except that a meeting is replaced whole.
fn patch(target: &mut Value, changes: &Value) {
    let Some(changes) = changes.as_object() else { return target.clone_from(changes) };
    if !target.is_object() {
        *target = json!({});
    }
    let members = target.as_object_mut().unwrap();
    for (name, value) in changes {
        if value.is_null() || name == MEETING {
            members.shift_remove(name);
        }
        if !value.is_null() {
            patch(members.entry(name).or_insert(Value::Null), value);
        }
    }
}
