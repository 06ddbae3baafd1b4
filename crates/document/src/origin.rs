//! Tells the changes that offices derive from those that a client has made. A client can hold and offer both.

use serde_json::{Map, Value};

use crate::wire;

/// Whether a chunk of a sync message has a change that no office has derived. Only the changes' headers are read, and a
/// whole document is not read at all.
pub fn has_client_change(mut chunk: &[u8]) -> bool {
    let mut messages = std::iter::from_fn(|| wire::next_message(&mut chunk).ok());
    messages.any(|message| !is_from_office(&String::from_utf8_lossy(message)))
}

/// Whether a change's message is that of one that derives from entries.
pub(crate) fn is_from_office(message: &str) -> bool {
    let members = serde_json::from_str::<Map<String, Value>>(message).unwrap_or_default();
    let names_entry = members.contains_key("entry") && members.contains_key("office");
    names_entry || members.contains_key("merges")
}
