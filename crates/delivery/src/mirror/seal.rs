//! Tells another office's write from a user's edit in a calendar that both offices sync.
//!
//! During a partition the offices have different versions. If each imported the other's writes, an older version would
//! undo an edit. A copy's mark therefore has a seal: a digest of the values that its office wrote.

use fasti_calendar::Object;
use fasti_core::command::CopyField;
use serde_json::{Value, json};

use super::Receipt;
use super::shorten::content;
use crate::copy_mark::Partial;
use crate::remote::{event_in, hashed};

const DIGITS: usize = 12;
const TEXTS: [CopyField; 3] = [CopyField::Title, CopyField::Location, CopyField::Description];
const MEMBERS: [&str; 8] = [
    "start",
    "duration",
    "timeZone",
    "showWithoutTime",
    "recurrenceRules",
    "status",
    "privacy",
    "participants",
];

/// The seal for an item's text. It omits the `partial` fields, which the server may change.
pub(super) fn of(text: &str, partial: Option<&Partial>) -> Option<String> {
    let item = event_in(text).ok()?;
    let texts = TEXTS.iter().filter(|field| partial.is_none_or(|own| !own.fields.contains(field)));
    let texts = Vec::from_iter(texts.map(|field| content(&item, *field)));
    let members = |part: &Object| json!(MEMBERS.map(|name| part.get(name)));
    let overrides = item.get("recurrenceOverrides").and_then(Value::as_object);
    let occurrences = overrides.into_iter().flatten().map(|(id, patch)| {
        (id.clone(), json!([patch.as_object().map(members), patch.get("excluded")]))
    });
    let mut values = json!([texts, members(&item), Object::from_iter(occurrences)]);
    values.sort_all_objects();
    Some(hashed(&values.to_string()).chars().take(DIGITS).collect())
}

/// Whether an office has written the item since its `last` version, and no user has changed it afterward.
/// An old seal proves nothing, because a user can return to the sealed values.
pub(super) fn is_new_write(receipt: &Receipt, last: &Receipt) -> bool {
    receipt.seal.is_some()
        && (&receipt.writer, &receipt.seal, &receipt.partial)
            != (&last.writer, &last.seal, &last.partial)
        && receipt.seal == of(&receipt.text, receipt.partial.as_ref())
}
