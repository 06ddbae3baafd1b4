//! The formats of the row keys and UIDs that are generated for imported events.
//!
//! A file's reader gives an event without a UID the row key `IDENTITY@no-uid`. Its *identity* is the hash of its title and start.
//! Further events with that identity get `IDENTITY-1@no-uid`, and so on.

use fasti_calendar::ical::NO_UID;

use super::source::SCOPED_SUFFIX;

/// Whether the file gave the row with this key no UID.
pub(super) fn is_generated_key(key: &str) -> bool {
    key.ends_with(NO_UID)
}

/// The identity in a generated key.
pub(super) fn identity_of(key: &str) -> &str {
    key.split(['-', '@']).next().unwrap_or_default()
}

/// The key of a file's event with this identity. `position` counts those events from 0.
pub(super) fn generated_key(identity: &str, position: usize) -> String {
    match position {
        0 => format!("{identity}{NO_UID}"),
        _ => format!("{identity}-{position}{NO_UID}"),
    }
}

/// Whether an import made up a stored event's UID. It is a scoped UID or, from an early release, a generated key.
pub(super) fn is_generated_uid(uid: &str) -> bool {
    uid.ends_with(SCOPED_SUFFIX) || is_generated_key(uid)
}
