//! The amendments that supplied a write-back's changed fields.
//!
//! The delivery showed the terms of one day, so a field may have come from an amendment. A change to such a field
//! corrects that amendment, and not the original terms. If the system also delays the policy, a later amendment may supply the field.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event::Flat;
use fasti_events::policy_terms::Policy;
use jiff::civil::Date;
use serde_json::{Value, json};

use super::base::Base;
use super::fingerprint::Salt;
use crate::delay::Delay;
use crate::fields::AMENDMENTS;
use crate::{amendments, paths};

/// The amendments that a write-back corrects.
pub struct Periods {
    /// The changed fields that each amendment had set in the base.
    delivered: Vec<AmendedField>,
    /// The changed fields that a later amendment supplies on the system's new first day.
    pub(super) passed: Vec<AmendedField>,
}

/// A field of one amendment.
pub(super) struct AmendedField {
    day: String,
    name: String,
    /// Whether no later amendment had set the field.
    is_latest: bool,
}

impl AmendedField {
    /// The field that has a record's path, in the last amendment that sets it.
    pub(super) fn latest(day: Date, path: &str) -> Self {
        Self { day: day.to_string(), name: paths::name(path), is_latest: true }
    }
}

impl Periods {
    pub(super) fn of(salt: Salt, held: &Base, changes: &Flat) -> Self {
        let mut fields = Vec::new();
        for name in BTreeSet::from_iter(changes.keys().map(|path| paths::name(path))) {
            let days = held.periods_of(salt, &name);
            for day in days.iter().filter(|day| !held.has_removed(day)) {
                let is_latest = days.last() == Some(day);
                fields.push(AmendedField { day: day.clone(), name: name.clone(), is_latest });
            }
        }
        Self { delivered: fields, passed: Vec::new() }
    }

    /// A version of the policy with only the amendments that supplied the changed fields in the delivery.
    pub fn select(&self, version: &Object) -> Object {
        with_only(version, &self.delivered)
    }

    /// `None` unless the system has delayed the policy past an amendment that sets a changed field.
    pub fn delay(&self, version: &Object) -> Option<Delay> {
        if self.passed.is_empty() {
            return None;
        }
        Some(Delay {
            shown: amendments::on(&self.select(version), Date::MAX),
            passed: with_only(version, &self.passed),
        })
    }
}

/// A version of the policy whose amendments have only these fields.
fn with_only(version: &Object, fields: &[AmendedField]) -> Object {
    let mut kept = json!({});
    for AmendedField { day, name, is_latest } in fields {
        let value = AMENDMENTS.value(version).and_then(|all| all.get(day)?.get(name));
        // A change to an amendment that was removed since must not reach an earlier period.
        if value.is_some() || *is_latest {
            kept[day][name] = value.cloned().unwrap_or_default();
        }
    }
    let mut event = version.clone();
    if let Some(Value::Object(policy)) = event.get_mut(Policy::FIELD) {
        policy.insert(AMENDMENTS.member.into(), kept);
    }
    event
}
