//! Salted digests of a payload's names and values. They tell whether a field has changed, and hold no text.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::base::error::Object;
use crate::events::event;
use crate::policy::NO_END;
use crate::policy::fields::{END, MEETING};

pub(super) type Digest = [u8; 8];

/// The salt of one of the policy's entries. Erasing the entry destroys it, and then no value can be guessed from a digest.
#[derive(Clone, Copy)]
pub(crate) struct Salt(pub(crate) [u8; 16]);

impl Salt {
    pub(super) fn digest(self, bytes: impl AsRef<[u8]>) -> Digest {
        let hash = Sha256::new().chain_update(self.0).chain_update(bytes).finalize();
        std::array::from_fn(|at| hash[at])
    }

    pub(super) fn digest_value(self, value: &Value) -> Digest {
        self.digest(event::canonical(&with_integers(value)))
    }
}

/// An object's members by the digests of their names. A null member is absent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Fingerprint(BTreeMap<Digest, Member>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Member {
    Value(Digest),
    Object(Fingerprint),
}

impl Fingerprint {
    pub(super) fn of(salt: Salt, fields: &Object) -> Self {
        let mut fingerprint = Self::default();
        fingerprint.apply(salt, fields);
        fingerprint
    }

    pub(super) fn has(&self, salt: Salt, name: &str) -> bool {
        self.0.contains_key(&salt.digest(name))
    }

    /// Whether `value` is an object that omits a key of the member `name`, at any depth.
    pub(super) fn omits_key(&self, salt: Salt, name: &str, value: &Value) -> bool {
        let (Some(Member::Object(known)), Value::Object(given)) =
            (self.0.get(&salt.digest(name)), value)
        else {
            return false;
        };
        known.is_partly_omitted(salt, given)
    }

    /// Whether `given` omits a key, at any depth.
    pub(super) fn is_partly_omitted(&self, salt: Salt, given: &Object) -> bool {
        given.keys().filter(|key| self.has(salt, key)).count() < self.0.len()
            || given.iter().any(|(key, inner)| self.omits_key(salt, key, inner))
    }

    /// Applies a merge patch for a payload.
    pub(super) fn apply(&mut self, salt: Salt, patch: &Object) {
        let comparable = |(name, value): (&String, &Value)| match value {
            _ if name == END.name && (value == "" || value == NO_END) => {
                (name.clone(), Value::Null)
            }
            // A meeting is replaced as a whole, like an array.
            Value::Object(_) if name == MEETING.name => (name.clone(), json!([value])),
            _ => (name.clone(), value.clone()),
        };
        self.merge(salt, &patch.iter().map(comparable).collect());
    }

    /// The part of a merge patch that changes a value.
    pub(super) fn changes(&self, salt: Salt, patch: &Object) -> Object {
        let mut after = self.clone();
        after.apply(salt, patch);
        self.differences(salt, &after, patch)
    }

    /// The part of a merge patch at whose paths two fingerprints differ.
    pub(super) fn differences(&self, salt: Salt, other: &Self, patch: &Object) -> Object {
        let empty = Member::Object(Self::default());
        let differing = |(name, value): (&String, &Value)| {
            let key = salt.digest(name);
            let value = match ([self, other].map(|side| side.0.get(&key).unwrap_or(&empty)), value)
            {
                ([one, other], _) if one == other => return None,
                ([Member::Object(one), Member::Object(other)], Value::Object(inner)) => {
                    Some(one.differences(salt, other, inner))
                        .filter(|part| !part.is_empty())?
                        .into()
                }
                _ => value.clone(),
            };
            Some((name.clone(), value))
        };
        patch.iter().filter_map(differing).collect()
    }

    fn merge(&mut self, salt: Salt, patch: &Object) {
        for (name, value) in patch {
            let key = salt.digest(name);
            let member = match (self.0.remove(&key), value) {
                (_, Value::Null) => None,
                (old, Value::Object(patch)) => {
                    let mut inner =
                        if let Some(Member::Object(inner)) = old { inner } else { Self::default() };
                    inner.merge(salt, patch);
                    (!inner.0.is_empty()).then_some(Member::Object(inner))
                }
                _ => Some(Member::Value(salt.digest_value(value))),
            };
            self.0.extend(member.map(|member| (key, member)));
        }
    }
}

/// Databases and JSON libraries turn 12000 into 12000.0, and back.
fn with_integers(value: &Value) -> Value {
    match value {
        Value::Number(number) => {
            let integer = number.to_string().strip_suffix(".0").and_then(|text| text.parse().ok());
            integer.map_or_else(|| value.clone(), |integer: i64| integer.into())
        }
        Value::Array(items) => items.iter().map(with_integers).collect(),
        Value::Object(members) => {
            members.iter().map(|(name, value)| (name.clone(), with_integers(value))).collect()
        }
        _ => value.clone(),
    }
}
