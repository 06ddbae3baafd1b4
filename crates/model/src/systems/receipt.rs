//! A connector's receipt for one event, with its content apart from its state. Erasure removes the content.
//!
//! A *connector* syncs one kind of external system, and keeps its own record of that system's copy in such a receipt.
//!
//! ```text
//! JSON   [1, state, content or null]
//! ```
//!
//! Up to store format 8, a receipt was one JSON object. Decoding divides it.

use fasti_base::error::Object;
use fasti_calendar::ical::{NO_UID, fingerprint};
use fasti_events::place::KNOWN_AS;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::kind::TargetKind;

/// Marks the state of a feed's or a mailed event, which is all that its erasure leaves.
pub const ERASED: &str = "fasti:erased";
/// In the state of a feed's event without a UID: its [`feed_identity`].
pub const IDENTITY: &str = "fasti:identity";

const VERSION: u8 = 1;

/// The decoded form of [`Agreed::receipt`](super::Agreed::receipt).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SplitReceipt<S, C> {
    /// It outlasts an erasure, so that an item that remains at its source is not imported again.
    pub state: S,
    /// Everything with users' text or addresses. `None` once the event is erased.
    pub content: Option<C>,
}

impl<S: Serialize, C: Serialize> SplitReceipt<S, C> {
    /// The bytes to store.
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(&(VERSION, &self.state, &self.content)).unwrap_or_default()
    }
}

impl<S: DeserializeOwned, C: DeserializeOwned> SplitReceipt<S, C> {
    /// `None` if the bytes are not a receipt of these types. `kind` tells how to divide an older one.
    pub fn decode(kind: TargetKind, bytes: &[u8]) -> Option<Self> {
        let is_undivided = *bytes.first()? == b'{';
        let (version, state, content): (u8, _, _) = if is_undivided {
            let whole = serde_json::from_slice(bytes).ok()?;
            serde_json::from_value(divide(kind, whole)).ok()?
        } else {
            serde_json::from_slice(bytes).ok()?
        };
        (version == VERSION).then_some(Self { state, content })
    }
}

/// Identifies a feed's event that has no UID, given the event or its state.
pub fn feed_identity(event: &Object) -> String {
    let text = |name: &str| event.get(name).and_then(Value::as_str);
    text(IDENTITY).map_or_else(
        || fingerprint(&["title", "start", "due"].map(|name| text(name).unwrap_or_default())),
        str::to_owned,
    )
}

/// Converts a receipt of store format 8 or earlier.
fn divide(kind: TargetKind, whole: Object) -> Value {
    let mut state = whole.clone();
    match kind {
        TargetKind::Mail => {
            state.retain(|name, _| {
                ["sequence", "stamp", "canceled_at", "replay"].contains(&&**name)
            });
        }
        TargetKind::Feed => {
            let is_generated = |uid: &Value| uid.as_str().is_some_and(|uid| uid.ends_with(NO_UID));
            state.retain(|name, uid| name == KNOWN_AS && is_generated(uid));
            if !state.is_empty() {
                state.insert(IDENTITY.into(), json!(feed_identity(&whole)));
            }
        }
        // A synced calendar's content is the item's text.
        _ => {
            let text = state.shift_remove("text").filter(|text| text != "");
            return json!([VERSION, state, text]);
        }
    }

    // A receipt that was already erased equals its state, and has no content.
    state.insert(ERASED.into(), json!(true));
    json!([VERSION, state, (state != whole).then_some(&whole)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receipts_of_format_8_are_divided() {
        let mail = json!({"sequence": 3, "stamp": 9, "organizer": "kim@example.org"});
        let mail_state = json!({"sequence": 3, "stamp": 9, ERASED: true});
        let feed = json!({"fasti:uid": "fair@example.org", "title": "Fair"});
        for (kind, old, state, content) in [
            (
                TargetKind::CalDav,
                json!({"href": "a", "text": "B"}),
                json!({"href": "a"}),
                json!("B"),
            ),
            (
                TargetKind::Google,
                json!({"href": "a", "text": ""}),
                json!({"href": "a"}),
                json!(null),
            ),
            (TargetKind::Mail, mail.clone(), mail_state.clone(), mail),
            (TargetKind::Mail, mail_state.clone(), mail_state, json!(null)),
            (TargetKind::Feed, feed.clone(), json!({ERASED: true}), feed),
        ] {
            let expected = SplitReceipt { state, content: Some(content).filter(|c| !c.is_null()) };
            let decode = |bytes: &[u8]| SplitReceipt::<Value, Value>::decode(kind, bytes);
            assert_eq!(decode(old.to_string().as_bytes()).as_ref(), Some(&expected));
            assert_eq!(decode(&expected.encode()), Some(expected));
        }
    }
}
