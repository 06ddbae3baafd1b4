//! Salted digests of a payload's names and values. They tell whether a field has changed, and hold no text.
//!
//! Fasti stores them for each policy that it delivers to an external system, to find that system's edits when it returns
//! the record. A path, such as `limits/meals`, names a member of nested objects.

use std::collections::BTreeMap;

use fasti_calendar::three_way::{normalized, respelled};
use fasti_events::event;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

pub(super) type Digest = [u8; 8];

/// The salt of one of the policy's entries. Erasing the entry destroys it, and then no value can be guessed from a digest.
#[derive(Clone, Copy)]
pub struct Salt(pub [u8; 16]);

impl Salt {
    pub(crate) fn digest(self, bytes: impl AsRef<[u8]>) -> Digest {
        let hash = Sha256::new().chain_update(self.0).chain_update(bytes).finalize();
        std::array::from_fn(|at| hash[at])
    }

    pub(super) fn digest_value(self, value: &Value) -> Digest {
        self.digest(event::canonical(&respelled(value, str::to_owned)))
    }
}

/// An object's members by the digests of their names. An empty object is absent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint(BTreeMap<Digest, Member>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Member {
    Value(Digest),
    Object(Fingerprint),
}

impl Fingerprint {
    pub(super) const EMPTY: &Self = &Self(BTreeMap::new());

    /// Whether a path has this value, as a system may return it. The empty path is the whole object.
    pub(super) fn has(&self, salt: Salt, path: &str, value: Option<&Value>) -> bool {
        let Some(value) = value else { return self.get(salt, path).is_none() };
        let known = self.get(salt, path);
        // An empty patch of an object changes nothing.
        if matches!(known, Some(Member::Object(_))) && *value == json!({}) {
            return true;
        }

        let other_form = match value.as_f64() {
            // Databases lack booleans.
            Some(number @ (0.0 | 1.0)) => json!(number == 1.0),
            // Forms lack nulls, so an empty string also matches an absent field, as an empty object does.
            _ if value == "" => json!({}),
            // Earlier releases kept CRLF in their digests, so the value also counts without normalizing it.
            _ => value.clone(),
        };
        [normalized(value), other_form].iter().any(|form| Member::of(salt, form) == known)
    }

    /// Whether a path has a value that is no object.
    pub(super) fn has_plain_value(&self, salt: Salt, path: &str) -> bool {
        matches!(self.get(salt, path), Some(Member::Value(_)))
    }

    /// Sets or removes the value at a path, which must not be empty.
    pub(super) fn set(&mut self, salt: Salt, path: &str, value: Option<&Value>) {
        let key = salt.digest(event::keys(path).next().unwrap_or_default());
        let member = match (self.0.remove(&key), path.split_once('/')) {
            (_, None) => value.and_then(|value| Member::of(salt, &normalized(value))),
            (old, Some((_, rest))) => {
                let mut inner = match old {
                    Some(Member::Object(inner)) => inner,
                    _ => Self::default(),
                };
                inner.set(salt, rest, value);
                inner.into_member()
            }
        };
        if let Some(member) = member {
            self.0.insert(key, member);
        }
    }

    /// Whether `given` is an object that omits a key of the one at a path, at any depth.
    pub(super) fn is_partly_omitted(&self, salt: Salt, path: &str, given: &Value) -> bool {
        self.get(salt, path).is_some_and(|member| member.is_partly_omitted(salt, given))
    }

    fn get(&self, salt: Salt, path: &str) -> Option<Member> {
        if path.is_empty() {
            return self.clone().into_member();
        }
        let member = self.0.get(&salt.digest(event::keys(path).next()?))?;
        match (member, path.split_once('/')) {
            (_, None) => Some(member.clone()),
            (Member::Object(inner), Some((_, rest))) => inner.get(salt, rest),
            (Member::Value(_), Some(_)) => None,
        }
    }

    fn into_member(self) -> Option<Member> {
        (!self.0.is_empty()).then_some(Member::Object(self))
    }
}

impl Member {
    fn of(salt: Salt, value: &Value) -> Option<Self> {
        match value {
            Value::Object(members) => {
                let member = |(name, value)| Some((salt.digest(name), Self::of(salt, value)?));
                Fingerprint(members.iter().filter_map(member).collect()).into_member()
            }
            // Null is a value in an amendment, where it removes a term.
            Value::Null => Some(Self::Value(salt.digest_value(&json!([{ "fasti:null": true }])))),
            _ => Some(Self::Value(salt.digest_value(value))),
        }
    }

    fn is_partly_omitted(&self, salt: Salt, given: &Value) -> bool {
        let (Self::Object(known), Value::Object(given)) = (self, given) else { return false };
        let mut common =
            given.iter().filter_map(|(key, value)| Some((known.0.get(&salt.digest(key))?, value)));
        let omits_key = common.clone().count() < known.0.len();
        omits_key || common.any(|(member, value)| member.is_partly_omitted(salt, value))
    }
}
