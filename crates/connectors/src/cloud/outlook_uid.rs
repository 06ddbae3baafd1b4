//! The UID inside Exchange's global object ID, which Graph calls `iCalUId`.
//!
//! Exchange wraps the UID of an invitation from another system, and sends its own IDs to other systems
//! as they are ([MS-OXCICAL], section 2.1.3.1.1.20.26).

use data_encoding::{HEXUPPER, HEXUPPER_PERMISSIVE};
use fasti_events::event::{UID_BYTES_MAX, is_uid};
use fasti_outbound::digest::hashed;

const CLASS: &str = "040000008200E00074C5B7101A82E008";
/// The hex digits of the class, the occurrence's date, the creation time, reserved bytes and the data's length.
const HEADER_DIGITS: usize = 80;
/// The date of an ID that is not about a single occurrence.
const NO_DATE: &str = "00000000";
const WRAPPER: &[u8] = b"vCal-Uid\x01\0\0\0";
/// Fasti 0.1 appended this to every `iCalUId`.
const LEGACY_SUFFIX: &str = "@outlook";

/// The UID that other systems know the event by. An invitation to one occurrence stays a separate event.
pub(super) fn of(global_id: &str) -> String {
    unwrapped(global_id).unwrap_or_else(|| fitted(global_id, UID_BYTES_MAX))
}

/// The UID of the series, if the ID names one of its occurrences.
pub(super) fn series(global_id: &str) -> Option<String> {
    let (date, rest) = global_id.strip_prefix(CLASS)?.split_at_checked(NO_DATE.len())?;
    (date != NO_DATE).then(|| of(&format!("{CLASS}{NO_DATE}{rest}")))
}

/// The UID that Fasti 0.1 gave the event.
pub(super) fn legacy(global_id: &str) -> String {
    fitted(global_id, UID_BYTES_MAX - LEGACY_SUFFIX.len()) + LEGACY_SUFFIX
}

/// Whether Exchange made this UID.
pub(super) fn is_global_id(uid: &str) -> bool {
    uid.starts_with(CLASS) && uid.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The `iCalUId` of an event with this UID, unless Fasti created the event.
pub(super) fn global_id(uid: &str) -> String {
    if let Some(id) = uid.strip_suffix(LEGACY_SUFFIX) {
        return id.to_owned();
    }
    if is_global_id(uid) {
        return uid.to_owned();
    }

    // The occurrence's date, the creation time and the reserved bytes are all zero.
    let data = [WRAPPER, uid.as_bytes(), b"\0"].concat();
    let length = u32::try_from(data.len()).unwrap_or(u32::MAX).to_le_bytes();
    format!("{CLASS}{}{}{}", "0".repeat(40), HEXUPPER.encode(&length), HEXUPPER.encode(&data))
}

/// The other system's UID that the ID of a whole event wraps, if any.
fn unwrapped(global_id: &str) -> Option<String> {
    if !global_id.to_ascii_uppercase().strip_prefix(CLASS)?.starts_with(NO_DATE) {
        return None;
    }
    let data = HEXUPPER_PERMISSIVE.decode(global_id.get(HEADER_DIGITS..)?.as_bytes()).ok()?;
    let uid = std::str::from_utf8(data.strip_prefix(WRAPPER)?).ok()?.trim_end_matches('\0');
    is_uid(uid).then(|| uid.to_owned())
}

/// The ID, or its hash if it is too long.
fn fitted(id: &str, bytes_max: usize) -> String {
    if id.len() <= bytes_max { id.to_owned() } else { hashed(id) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Class, date, creation time, reserved bytes, length 16, "vCal-Uid", version 1, "a@b" and a NUL.
    const WRAPPED: &str = "040000008200E00074C5B7101A82E008\
                           00000000\
                           0000000000000000\
                           0000000000000000\
                           10000000\
                           7643616C2D556964\
                           01000000\
                           61406200";

    #[test]
    fn a_foreign_uid_is_unwrapped() {
        assert_eq!(global_id("a@b"), WRAPPED);
        for id in [WRAPPED, &WRAPPED.to_lowercase(), &WRAPPED[..WRAPPED.len() - 2]] {
            assert_eq!(of(id), "a@b");
        }
    }

    #[test]
    fn other_ids_stay_as_they_are() {
        let occurrence = WRAPPED.replacen("E00800000000", "E00807EE0506", 1);
        let native = format!("{}{}", &WRAPPED[..HEADER_DIGITS], "AB".repeat(16));
        for id in [&occurrence, &native, &WRAPPED[..41], "ünknown"] {
            assert_eq!(of(id), id);
        }
        assert_eq!(global_id(&native), native);
        assert_eq!(global_id(&legacy(&native)), native);
    }
}
