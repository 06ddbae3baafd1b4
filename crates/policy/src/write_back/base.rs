//! The base of a write-back: the record that an external system is known to hold.
//!
//! Fasti delivers a policy as a record of fields, and the system may return it with changes. Comparing it with the base
//! shows which fields the system edited. The base has only salted digests, by paths such as `limits/meals`. An
//! amendment has paths such as `fasti:amendments/2027-01-01/limits/meals`.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_calendar::three_way::normalized;
use fasti_events::event::{Flat, Leaf, join};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::fingerprint::{Digest, Fingerprint, Salt};
use crate::fields::{AMENDMENTS, END};
use crate::{NO_END, amendments, paths, published, published_amendments};

/// Each amendment's fields, by day. An amendment that the system removed has none.
pub type Schedule = BTreeMap<String, Fingerprint>;

/// A delivery, and then the system's own write-backs of that delivery. Stored with postcard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Base {
    /// The record's fields, without its amendments.
    pub(super) fields: Fingerprint,
    /// For each field, the days of the amendments that had set it by the day of the delivered terms.
    pub(super) periods: BTreeMap<Digest, Vec<String>>,
    /// The delivered type.
    pub(super) kind: String,
    /// Whether the system has dropped the policy.
    pub(super) is_ended: bool,
    /// The policy's own last day, if the delivered one came from a successor.
    pub(super) own_end: Option<Fingerprint>,
    /// The days that earlier write-backs of this delivery gave as `fasti:from`.
    pub(super) amended: BTreeSet<String>,
    /// The amendments that the system has seen or made. Stored separately.
    /// It is empty for a delivery of release 0.3.0, so every amendment then counts as unseen.
    #[serde(skip)]
    pub schedule: Schedule,
    /// The same without the changes made with `fasti:from`, which the system's `fasti:amendments` need not repeat.
    #[serde(skip)]
    pub listed: Schedule,
    /// Other values that the author of an edit has seen, by path. They merge like unseen ones, but lose every clash
    /// without a conflict. Null stands for an absent field.
    #[serde(skip)]
    pub seen: Vec<(String, Value)>,
    /// Whether the items that an edit adds at the end of a list go to the end of the current list.
    #[serde(skip)]
    pub appends: bool,
    /// Whether the fields are the original terms, and not those of a day. An edit of one then names its period.
    #[serde(skip)]
    pub(super) has_original_terms: bool,
    /// Whether the system has had a newer delivery.
    #[serde(skip)]
    pub age: Age,
    /// For an edit that lists amendments: the terms that its author had on the first day of each changed one. A field that is
    /// new to an amendment started from those.
    #[serde(skip)]
    pub terms_on: BTreeMap<String, Base>,
    /// If the delivered record is unknown, and this is only the likeliest one: the others that it may have been.
    #[serde(skip)]
    pub alternatives: Vec<Base>,
}

/// How a returned delivery relates to the later ones of the same policy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Age {
    /// The system is not known to have a newer one.
    #[default]
    Current,
    /// The system has confirmed a newer one. A return to a delivered value may be an undo or a stale record.
    Replaced,
    /// The system has edited a newer one, so this record is stale.
    Stale,
}

/// The facts about a delivery that a [`Base`] records.
#[derive(Clone, Copy)]
pub struct Delivered<'a> {
    /// The delivered version, with the terms of `day`.
    pub terms: &'a Object,
    /// The day whose terms were delivered.
    pub day: Date,
    /// The delivered type, such as `policy_update`.
    pub kind: &'a str,
    /// Whether the policy was delivered as canceled.
    pub is_ended: bool,
    /// The working copy, if a successor ends the delivered version.
    pub uncut: Option<&'a Object>,
}

impl Base {
    /// The record that a system holds after a delivery.
    pub fn new(salt: Salt, delivered: Delivered<'_>) -> Self {
        let Delivered { terms, day, kind, is_ended, uncut } = delivered;
        let values = Self::of_values(salt, &record_of(terms, terms), terms, day);
        let mut base = Self { kind: kind.to_owned(), is_ended, ..values };
        if let Some(event) = uncut {
            let mut own_end = Fingerprint::default();
            own_end.set(salt, END.name, END.value(event));
            base.own_end = Some(own_end);
        }
        base
    }

    /// A record with these values, which `version` supplied on `day`.
    pub fn of_values(salt: Salt, values: &Flat, version: &Object, day: Date) -> Self {
        let mut base = Self::default();
        for (from, fields) in amendments::begun(version, day) {
            for name in fields.keys() {
                base.periods.entry(salt.digest(name)).or_default().push(from.to_string());
            }
        }
        for (path, leaf) in values {
            base.set(salt, path, path, leaf);
        }
        base
    }

    /// A record with the original terms and the amendments apart.
    pub fn of_periods(salt: Salt, values: &Flat, is_ended: bool) -> Self {
        let values = Self::of_values(salt, values, &Object::new(), amendments::ORIGINAL);
        Self { is_ended, has_original_terms: true, ..values }
    }

    /// Whether the record says that the policy does not apply, because it is canceled, suspended or the like.
    pub fn is_ended(&self) -> bool {
        self.is_ended
    }

    /// Whether both describe the same record.
    pub fn matches(&self, other: &Self) -> bool {
        self.fields == other.fields
            && self.is_ended == other.is_ended
            && self.amendments().eq(other.amendments())
    }

    /// A digest that is the same for the records that [match](Self::matches). It is salted, because their digests are.
    pub fn digest(&self) -> [u8; 8] {
        let amendments: Vec<_> = self.amendments().collect();
        let record = postcard::to_vec(&(&self.fields, self.is_ended, amendments));
        let hash = Sha256::digest(record.unwrap_or_default());
        std::array::from_fn(|at| hash[at])
    }

    /// Whether the system reinstated the record `before`, although its `subscribed` version is still canceled.
    pub fn failed_to_reinstate(&self, before: &Self, subscribed: &Self) -> bool {
        before.is_ended && !self.is_ended && subscribed.is_ended
    }

    /// The fields of a returned record that differ from this one.
    pub(super) fn changes(&self, salt: Salt, record: &Flat) -> Flat {
        let is_change = |(path, leaf): &(&String, &Leaf)| match paths::split(path) {
            // Null in place of an amendment removes it.
            (Some(day), "") if *leaf == &amendments::null() => !self.has_removed(day),
            _ => !self.has(salt, &self.listed, path, value(path, leaf).as_ref()),
        };
        record.iter().filter(is_change).map(|(path, leaf)| (path.clone(), leaf.clone())).collect()
    }

    /// Whether the system has seen or written this value.
    pub fn knows(&self, salt: Salt, path: &str, value: Option<&Value>) -> bool {
        self.has(salt, &self.schedule, path, value)
    }

    /// Whether the system has seen or written a value at this path that is no object.
    pub(super) fn knows_plain_value(&self, salt: Salt, path: &str) -> bool {
        match paths::split(path) {
            (None, _) => self.fields.has_plain_value(salt, path),
            (Some(day), rest) => {
                self.schedule.get(day).is_some_and(|fields| fields.has_plain_value(salt, rest))
            }
        }
    }

    /// Whether this is one of the other values that the author has seen, whole or member by member.
    pub(super) fn has_seen(&self, path: &str, value: Option<&Value>) -> bool {
        let is_value = |seen: &Value| normalized(seen) == normalized(value.unwrap_or(&Value::Null));
        if self.seen.iter().any(|(other, seen)| other == path && is_value(seen)) {
            return true;
        }

        let Some(Value::Object(members)) = value else { return false };
        !members.is_empty()
            && members.iter().all(|(name, member)| self.has_seen(&join(path, name), Some(member)))
    }

    /// Records a change to a path of the record, which writes `target`.
    pub(super) fn set(&mut self, salt: Salt, path: &str, target: &str, leaf: &Leaf) {
        if paths::split(path).0.is_none() {
            self.fields.set(salt, path, value(path, leaf).as_ref());
        }
        set_in_amendment(&mut self.listed, salt, path, leaf);
        set_in_amendment(&mut self.schedule, salt, target, leaf);
    }

    /// Records that a change went to the amendment from a later day than the delivered one, which supplies the field from now on.
    pub(super) fn set_supplier(&mut self, salt: Salt, day: Date, path: &str, leaf: &Leaf) {
        let days = self.periods.entry(salt.digest(paths::name(path))).or_default();
        days.push(day.to_string());
        days.sort();
        days.dedup();
        set_in_amendment(&mut self.schedule, salt, &paths::in_amendment(day, path), leaf);
    }

    /// The amendments that the system has not removed.
    pub(super) fn amendments(&self) -> impl Iterator<Item = (&String, &Fingerprint)> {
        self.schedule.iter().filter(|(day, _)| !self.has_removed(day))
    }

    pub(super) fn has_removed(&self, day: &str) -> bool {
        self.schedule.get(day) == Some(Fingerprint::EMPTY)
    }

    /// The days of the amendments that had set a field.
    pub(super) fn periods_of(&self, salt: Salt, name: &str) -> &[String] {
        self.periods.get(&salt.digest(name)).map_or(&[], Vec::as_slice)
    }

    /// Whether a path has this value, in the record's fields or in the given amendments. `None` stands for an absent field.
    fn has(&self, salt: Salt, schedule: &Schedule, path: &str, value: Option<&Value>) -> bool {
        match paths::split(path) {
            (None, _) => self.fields.has(salt, path, value),
            (Some(day), rest) => {
                schedule.get(day).unwrap_or(Fingerprint::EMPTY).has(salt, rest, value)
            }
        }
    }
}

/// The payload of `terms`, with the amendments of `event`.
pub fn record_of(terms: &Object, event: &Object) -> Flat {
    let mut payload = published(terms).unwrap_or_default();
    payload.insert(AMENDMENTS.name.into(), published_amendments(event).into());
    paths::flatten(payload).unwrap_or_default()
}

/// The value that a field sets, or `None` if it clears its path.
pub fn value(path: &str, leaf: &Leaf) -> Option<Value> {
    let value = leaf.to_json();
    let clears = match paths::split(path) {
        (None, rest) if rest == END.name => value.is_null() || value == "" || value == NO_END,
        (None, _) | (_, "") => value.is_null(),
        // Inside an amendment, null is a value: it removes the term from that day on.
        _ => false,
    };
    (!clears).then_some(value)
}

/// Records a change to an amendment. Other paths are ignored.
fn set_in_amendment(schedule: &mut Schedule, salt: Salt, path: &str, leaf: &Leaf) {
    let (Some(day), rest) = paths::split(path) else { return };
    let value = value(path, leaf);
    if !rest.is_empty() {
        schedule.entry(day.into()).or_default().set(salt, rest, value.as_ref());
    } else if value.is_none() {
        // The whole amendment is removed.
        schedule.insert(day.into(), Fingerprint::default());
    }
}
