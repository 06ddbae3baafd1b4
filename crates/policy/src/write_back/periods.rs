//! The amendments that supplied a write-back's changed fields.
//!
//! The delivery showed the terms of one day, so a field may have come from an amendment. A change to such a field
//! corrects that amendment, and not the original terms.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event::Flat;
use fasti_events::policy_terms::Policy;
use serde_json::{Value, json};

use super::base::Base;
use super::fingerprint::Salt;
use crate::fields::AMENDMENTS;
use crate::paths;

/// The amendments that a write-back corrects, with the changed fields that each had set in the base.
pub struct Periods(Vec<AmendedField>);

struct AmendedField {
    day: String,
    name: String,
    /// Whether no later amendment had set the field.
    is_latest: bool,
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
        Self(fields)
    }

    /// A version of the policy with only these amendments.
    pub fn select(&self, version: &Object) -> Object {
        let mut kept = json!({});
        for AmendedField { day, name, is_latest } in &self.0 {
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
}
