//! Time zone names outside the IANA database: those of Windows, and UTC offsets.

use std::ops::Range;

use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp};
use strum::IntoEnumIterator as _;
use windows_timezones::WindowsTimezone;

use super::DATABASE;

/// The time for which a Windows zone must agree with the zone that it stands for.
const AGREEMENT: SignedDuration = SignedDuration::from_hours(10 * 366 * 24);

/// The IANA name for a Windows name, an Outlook display name, or an offset of whole hours.
pub(crate) fn to_iana(name: &str) -> Option<String> {
    let name = name.trim();
    if let Some(zone) = windows(name) {
        return Some(zone.tzdb_id().to_owned());
    }
    // The signs in these IANA names are inverted: UTC+2 is `Etc/GMT-2`.
    match offset(name)?.seconds() {
        0 => Some("Etc/UTC".into()),
        seconds if seconds % 3600 == 0 && (-12..=14).contains(&(seconds / 3600)) => {
            Some(format!("Etc/GMT{:+}", -seconds / 3600))
        }
        _ => None,
    }
}

/// The name of the Windows zone that stands best for an IANA zone from a moment on.
pub(super) fn to_windows(zone: &TimeZone, from: Timestamp) -> Option<&'static str> {
    let until = from.checked_add(AGREEMENT).unwrap_or(Timestamp::MAX);
    let agreeing_since = |since: Timestamp| {
        WindowsTimezone::iter().find(|windows| {
            DATABASE.get(windows.tzdb_id()).is_ok_and(|other| agree(zone, &other, since..until))
        })
    };

    let own = WindowsTimezone::iter().find(|windows| zone.iana_name() == Some(windows.tzdb_id()));
    // A zone with the same history is likely the same place, as Europe/Kiev is for Europe/Kyiv. It will follow the same laws.
    let found = own
        .or_else(|| agreeing_since(from.min(Timestamp::UNIX_EPOCH)))
        .or_else(|| agreeing_since(from));
    found.map(WindowsTimezone::name)
}

/// Whether two zones have the same offset throughout a period.
fn agree(one: &TimeZone, other: &TimeZone, period: Range<Timestamp>) -> bool {
    let is_same_at = |at: Timestamp| one.to_offset(at) == other.to_offset(at);
    let is_same_at_changes_of = |zone: &TimeZone| {
        let changes = zone.following(period.start).map(|change| change.timestamp());
        changes.take_while(|at| *at < period.end).all(is_same_at)
    };
    is_same_at(period.start) && is_same_at_changes_of(one) && is_same_at_changes_of(other)
}

/// Reads a name that is only an offset, such as `GMT-0400`, `UTC+5:30` or `+02:00`.
pub(crate) fn offset(name: &str) -> Option<Offset> {
    let name = name.trim().trim_start_matches('(').trim_end_matches(')').to_ascii_uppercase();
    let rest =
        name.strip_prefix("UTC").or_else(|| name.strip_prefix("GMT")).unwrap_or(&name).trim();
    let (sign, digits) = match rest.split_at_checked(1) {
        Some(("+", digits)) => (1, digits),
        Some(("-", digits)) => (-1, digits),
        // The name is only `UTC` or `GMT`.
        None if !name.is_empty() => return Some(Offset::UTC),
        _ => return None,
    };
    let (hours, minutes) = match digits.split_once([':', '.']) {
        Some(parts) => parts,
        None if digits.len() > 2 => digits.split_at_checked(digits.len() - 2)?,
        None => (digits, "00"),
    };
    let number = |text: &str, max: u8| text.parse::<u8>().ok().filter(|n| *n <= max).map(i32::from);
    if minutes.len() != 2 {
        return None;
    }
    let seconds = number(hours, 14)? * 3600 + number(minutes, 59)? * 60;
    Offset::from_seconds(sign * seconds).ok()
}

/// Finds a zone by its Windows name, such as `W. Europe Standard Time`, or by its display name.
fn windows(name: &str) -> Option<WindowsTimezone> {
    if let Ok(zone) = name.parse() {
        return Some(zone);
    }
    if name.eq_ignore_ascii_case("tzone://Microsoft/Utc") {
        return Some(WindowsTimezone::Utc);
    }
    // The rest of a display name varies with the language and version of Windows.
    let (prefix, place) = display_name(name);
    WindowsTimezone::iter().find(|zone| {
        let (known_prefix, known_place) = display_name(zone.description());
        let is_same_place = || match prefix {
            Some(prefix) => offset(prefix) == known_prefix.and_then(offset),
            // A single word could be a place in another country.
            None => name.contains([',', '(']),
        };
        let has_display_name = known_place.eq_ignore_ascii_case(place) && is_same_place();
        zone.name().eq_ignore_ascii_case(name) || has_display_name
    })
}

/// Splits `(UTC+01:00) Amsterdam, Berlin` into its offset and its first place.
fn display_name(name: &str) -> (Option<&str>, &str) {
    let parts = name.strip_prefix('(').and_then(|rest| rest.split_once(')'));
    let (prefix, places) = parts.map_or((None, name), |(prefix, places)| (Some(prefix), places));
    (prefix, places.split([',', '/', '(']).next().unwrap_or_default().trim())
}
