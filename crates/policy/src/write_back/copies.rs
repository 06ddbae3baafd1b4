//! Detects edits to the read-only copies of a policy that a delivery has beside its payload.
//!
//! Only a write-back's changes to the payload are written, so a change to the copy in `event` or `amendments` gets a warning.
//! A *copy* here is one of those two members, and the *envelope* is the request's outer object. A write-back has one of two shapes:
//!
//! - Plain: `{"payload": PAYLOAD, "event": COPY, "amendments": COPY}`. Parsing moves both copies into the payload, under
//!   [`ENVELOPE`].
//! - CloudEvent: `{"data": {"fasti:payload": PAYLOAD, "event": COPY}}`.
//!
//! [`PolicyEvent::data`] is the `payload` of the first shape, or the `data` of the second.

use fasti_base::error::Object;
use fasti_base::warning::{Warning, WarningKind};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::PAYLOAD;
use super::fingerprint::{Digest, Salt};
use crate::{PolicyEvent, published_amendments};

/// The member of a write-back's data that has the copies from a plain delivery. It is never stored.
pub const ENVELOPE: &str = "fasti:envelope";

const NAMES: [&str; 2] = ["event", "amendments"];

/// The digests of the delivered copies, `event` and then `amendments`. Stored with postcard.
#[derive(Serialize, Deserialize)]
pub struct Copies([Digest; 2]);

impl Copies {
    /// Digests the copies that a delivery of this event has.
    pub fn of(salt: Salt, event: &Object) -> Self {
        let copies = [event.clone(), published_amendments(event)];
        Self(copies.map(|copy| salt.digest_value(&Value::Object(copy))))
    }

    /// Moves the copies from a request's envelope into its `data`, for [`Self::edited`].
    pub(crate) fn carry(envelope: &mut Object, data: &mut Object) {
        let copies =
            Object::from_iter(NAMES.iter().filter_map(|name| envelope.remove_entry(*name)));
        if !copies.is_empty() {
            data.insert(ENVELOPE.into(), copies.into());
        }
    }

    /// A warning for each copy that a write-back returns with changes.
    pub fn edited(&self, salt: Salt, request: &PolicyEvent) -> Vec<Warning> {
        let data = &request.data;
        let warning = |(name, delivered): (&str, Digest)| {
            // A CloudEvent has `event` in its data. A plain delivery has both copies in its envelope.
            let is_in_data = name == "event" && data.contains_key(PAYLOAD);
            let copy = if is_in_data { data.get(name)? } else { data.get(ENVELOPE)?.get(name)? };
            if copy.is_null() || salt.digest_value(copy) == delivered {
                return None;
            }

            let text = format!(
                "the changes to {name:?} were not written, because it is a read-only copy; edit the payload, and use fasti:amendments there for amendments"
            );
            Some(Warning::new(WarningKind::NotApplied, text))
        };
        NAMES.into_iter().zip(self.0).filter_map(warning).collect()
    }
}
