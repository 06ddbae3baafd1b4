//! Finds events by the local time of their first occurrence, without reading the others.
//!
//! The index in [`Table::Times`] is sorted by a *class* of length, and then by start. Each class therefore needs one short scan.

use std::collections::BTreeSet;

use fasti_base::disk::{Disk, DiskError, Table};
use fasti_calendar::Span;
use fasti_events::place::is_calendar;
use jiff::civil::DateTime;

use crate::state::calendars::people::COMPLETE;
use crate::state::calendars::rows::{FIRST_OCCURRENCE, local_seconds, time_key, time_of};

/// With more events in a range, scanning in UID order fills a page sooner.
const CANDIDATES_MAX: usize = 20_000;

/// The UIDs after `after` whose first occurrence may overlap a range. `None` if the caller has to scan all events.
pub(super) fn candidates(
    disk: &dyn Disk,
    from: Option<DateTime>,
    to: Option<DateTime>,
    after: &str,
) -> Result<Option<BTreeSet<String>>, DiskError> {
    if from.or(to).is_none() || disk.get(Table::Meta, COMPLETE)?.is_none() {
        return Ok(None);
    }
    let from = from.map_or(i64::MIN, local_seconds);
    let to = to.map_or(i64::MAX, local_seconds);

    let mut found = BTreeSet::new();
    let mut seen = 0;
    // A finite span includes the first occurrence's local time, whatever its zone.
    for (base, length) in [0, FIRST_OCCURRENCE].into_iter().flat_map(lengths) {
        // An event of this class lasts at most 2^length seconds, so it can start that long before the range.
        let longest = 1_i64.checked_shl(length.into()).filter(|seconds| *seconds > 0);
        let earliest = longest.map_or(i64::MIN, |seconds| from.saturating_sub(seconds));
        let end = time_key(base + length, to.saturating_add(1), "");
        disk.range(Table::Times, &time_key(base + length, earliest, ""), &mut |key, _| {
            if *key >= end[..] {
                return false;
            }
            let Some((_, uid)) = time_of(key) else { return false };
            seen += 1;
            if *uid > *after && !is_calendar(&uid) {
                found.insert(uid);
            }
            seen <= CANDIDATES_MAX
        })?;
    }
    Ok((seen <= CANDIDATES_MAX).then_some(found))
}

/// Each finite class of length, with the offset of its part of the index.
fn lengths(base: u8) -> impl Iterator<Item = (u8, u8)> {
    (0..Span::ENDLESS).map(move |length| (base, length))
}
