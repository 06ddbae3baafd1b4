//! Policy IDs, and the UIDs and CalDAV names derived from them.

use fasti_base::error::Object;
use fasti_events::event::{Flat, Leaf};
use fasti_events::policy_terms::Policy;
use sha2::{Digest as _, Sha256};

pub(super) const ID_BYTES_MAX: usize = 200;
const UID_PREFIX: &str = "policy-";

/// The UID of the policy's event.
pub fn uid(id: &str) -> String {
    format!("{UID_PREFIX}{id}")
}

/// Sorts IDs as people expect: 2.9 before 2.10, and `hr-2` before `HR-10`.
pub fn sort_key(id: &str) -> String {
    let characters: Vec<char> = id.to_lowercase().chars().collect();
    let runs = characters.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    let padded = |run: &[char]| {
        let text = String::from_iter(run);
        if run[0].is_ascii_digit() { format!("{text:0>20}") } else { text }
    };
    runs.map(padded).collect()
}

/// The ID that this event has if it is a policy.
pub fn candidate_id(uid: &str) -> Option<&str> {
    uid.strip_prefix(UID_PREFIX).filter(|id| is_valid(id))
}

/// The policy ID, if the UID alone makes the event a policy.
///
/// Other IDs must also be declared in the event. Imported meetings have UIDs such as
/// `policy-review@example.org`, and those are ordinary events.
pub fn id_of(uid: &str) -> Option<&str> {
    let is_simple = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte);
    candidate_id(uid).filter(|id| id.bytes().all(is_simple))
}

/// The policy ID of an event, or `None` for an ordinary event.
pub fn id_in<'a>(uid: &'a str, event: &Object) -> Option<&'a str> {
    let is_declared = |id: &&str| Policy::of(event).is_some_and(|terms| terms.id() == Some(id));
    id_of(uid).or_else(|| candidate_id(uid).filter(is_declared))
}

/// Like [`id_in`], for flattened fields.
pub fn is_policy(uid: &str, fields: &Flat) -> bool {
    id_of(uid).is_some()
        || matches!(fields.get(Policy::ID_PATH), Some(Leaf::Text(id)) if candidate_id(uid) == Some(id))
}

pub(super) fn is_valid(id: &str) -> bool {
    (1..=ID_BYTES_MAX).contains(&id.len()) && id.trim() == id && !id.contains(char::is_control)
}

/// A CalDAV resource name for an ID that contains URL delimiters. Clients and proxies that
/// decode a path and encode it again turn `%2F` into a separator.
pub(super) fn resource_name(id: &str) -> Option<String> {
    const DELIMITERS: [char; 6] = ['/', '\\', '%', '?', '#', ';'];
    id.contains(DELIMITERS).then(|| {
        let hash = hex::encode(&Sha256::digest(id)[..8]);
        format!("{UID_PREFIX}{}_{hash}.ics", id.replace(DELIMITERS, "_"))
    })
}
