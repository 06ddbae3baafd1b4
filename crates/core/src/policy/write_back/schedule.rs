//! The amendments in a system's record, for a three-way comparison of `fasti:amendments`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::fingerprint::{Fingerprint, Salt};
use crate::base::error::Object;
use crate::policy::published_amendments;

/// Each amendment's fields, by day. An amendment that the system removed has none. Stored with postcard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Schedule(BTreeMap<String, Fingerprint>);

impl Schedule {
    pub(super) fn of(salt: Salt, event: &Object) -> Self {
        let mut schedule = Self::default();
        schedule.apply(salt, &published_amendments(event));
        schedule
    }

    /// Applies a value of `fasti:amendments`.
    pub(super) fn apply(&mut self, salt: Salt, listed: &Object) {
        for (day, fields) in listed {
            match fields.as_object() {
                Some(fields) if fields.is_empty() => {}
                Some(fields) => {
                    self.0.entry(day.clone()).or_default().apply(salt, &boxed_nulls(fields));
                }
                None => drop(self.0.insert(day.clone(), Fingerprint::default())),
            }
        }
    }

    /// The part of `listed` that changes a value. Removals and invalid values always count.
    pub(super) fn changes(&self, salt: Salt, listed: &Object) -> Object {
        let mut after = self.clone();
        after.apply(salt, listed);
        let mut changes = self.differences(salt, &after, listed);
        let others = listed.iter().filter(|(_, fields)| !fields.is_object());
        changes.extend(others.map(|(day, value)| (day.clone(), value.clone())));
        changes
    }

    /// The fields in `listed` in which two schedules differ.
    pub(super) fn differences(&self, salt: Salt, other: &Self, listed: &Object) -> Object {
        let empty = Fingerprint::default();
        let differing = |(day, fields): (&String, &Value)| {
            let [one, other] = [self, other].map(|side| side.0.get(day).unwrap_or(&empty));
            let fields = one.differences(salt, other, fields.as_object()?);
            (!fields.is_empty()).then(|| (day.clone(), fields.into()))
        };
        listed.iter().filter_map(differing).collect()
    }

    /// Whether `current` has an amendment from this day that is new or different.
    pub(super) fn lacks(&self, current: &Self, day: &str) -> bool {
        current.0.get(day).is_some_and(|fields| self.0.get(day) != Some(fields))
    }

    pub(super) fn sets(&self, salt: Salt, day: &str, name: &str) -> bool {
        self.0.get(day).is_some_and(|fields| fields.has(salt, name))
    }

    pub(super) fn has_removed(&self, day: &str) -> bool {
        self.0.get(day) == Some(&Fingerprint::default())
    }

    pub(super) fn matches(&self, other: &Self) -> bool {
        self.remaining().eq(other.remaining())
    }

    /// Whether `listed` omits an amendment, or a key at any depth.
    pub(super) fn is_partly_omitted(&self, salt: Salt, listed: &Value) -> bool {
        self.remaining().any(|(day, known)| {
            listed[day].as_object().is_none_or(|given| known.is_partly_omitted(salt, given))
        })
    }

    fn remaining(&self) -> impl Iterator<Item = (&String, &Fingerprint)> {
        self.0.iter().filter(|(day, _)| !self.has_removed(day))
    }
}

/// Null is a value in an amendment, where it removes a term. A fingerprint would drop it.
fn boxed_nulls(fields: &Object) -> Object {
    let boxed = |value: &Value| match value {
        Value::Null => json!([{ "fasti:null": true }]),
        Value::Object(inner) => boxed_nulls(inner).into(),
        other => other.clone(),
    };
    fields.iter().map(|(name, value)| (name.clone(), boxed(value))).collect()
}
