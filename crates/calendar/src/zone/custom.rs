//! Expands a time zone that an event defines itself (RFC 8984, section 4.7.2) to a sorted list of clock changes.
//!
//! A definition has rules for standard and daylight saving time. Each time at which one takes effect is an *onset*.
//! [`Zone`](super::Zone) uses this form only for the definitions that `posix` cannot express.

use jiff::Timestamp;
use jiff::civil::{DateTime, date};
use jiff::tz::Offset;
use serde_json::Value;

use crate::recurrence::{Rule, local_date_time};

/// A custom zone's changes are expanded up to this time. Its last offset applies from then on.
const CUSTOM_END: DateTime = date(2200, 1, 1).at(0, 0, 0, 0);
/// The most offset changes in a custom zone. Five centuries with two a year need 1,000.
const CUSTOM_CHANGES_MAX: usize = 5_000;
/// The most periods that are searched in all the rules of a custom zone.
const CUSTOM_PERIODS_MAX: u64 = 100_000;

/// A zone made of rules for standard and daylight saving time.
#[derive(Debug)]
pub(super) struct Custom {
    /// The offset before the first change.
    first: Offset,
    /// In the order of time.
    changes: Vec<Change>,
}

#[derive(Debug)]
struct Change {
    at: Timestamp,
    /// The first local time at which `after` applies. Repeated and skipped times keep the earlier offset.
    from_local: DateTime,
    after: Offset,
}

/// A change as its rule states it.
struct Onset {
    at: Timestamp,
    before: Offset,
    after: Offset,
}

impl Custom {
    /// Reads a TimeZone object. `None` if it has no rule, or one that cannot be read.
    pub(super) fn from_json(zone: &Value) -> Option<Self> {
        let mut onsets = Vec::new();
        let mut periods = CUSTOM_PERIODS_MAX;
        let lists =
            ["standard", "daylight"].into_iter().filter_map(|name| zone.get(name)?.as_array());
        for rule in lists.flatten() {
            let before = offset(rule.get("offsetFrom")?.as_str()?)?;
            let after = offset(rule.get("offsetTo")?.as_str()?)?;
            for local in onsets_of(rule, CUSTOM_CHANGES_MAX - onsets.len(), &mut periods)? {
                onsets.push(Onset { at: before.to_timestamp(local).ok()?, before, after });
            }
        }
        onsets.sort_unstable_by_key(|onset| {
            (onset.at, onset.before.seconds(), onset.after.seconds())
        });

        let first = onsets.first()?.before;
        let mut before = first;
        let mut from_local = DateTime::MIN;
        let changes = onsets.into_iter().map(|Onset { at, after, .. }| {
            // The local times must not decrease, because lookups use binary search.
            from_local = from_local.max(before.to_datetime(at)).max(after.to_datetime(at));
            before = after;
            Change { at, from_local, after }
        });
        Some(Self { first, changes: changes.collect() })
    }

    pub(super) fn offset_at(&self, at: Timestamp) -> Offset {
        self.offset_after(self.changes.partition_point(|change| change.at <= at))
    }

    pub(super) fn offset_at_local(&self, local: DateTime) -> Offset {
        self.offset_after(self.changes.partition_point(|change| change.from_local <= local))
    }

    /// The offset after this many changes.
    fn offset_after(&self, changes: usize) -> Offset {
        changes.checked_sub(1).map_or(self.first, |last| self.changes[last].after)
    }
}

/// The local times at which a TimeZoneRule takes effect: its start, its recurrences and its added dates. Returns at
/// most `max`. `periods` is the remaining search budget.
fn onsets_of(rule: &Value, max: usize, periods: &mut u64) -> Option<Vec<DateTime>> {
    let start = local_date_time(rule.get("start")?.as_str()?)?;
    let mut onsets = vec![start];
    for rule in rule.get("recurrenceRules").and_then(Value::as_array).into_iter().flatten() {
        let rule = Rule::from_json(rule, "").ok()?;
        let mut expansion =
            rule.occurrences_between(start, start, CUSTOM_END.max(start)).searching(*periods);
        onsets.extend(expansion.by_ref().take(max));
        *periods = expansion.cycles_left();
    }
    if let Some(Value::Object(overrides)) = rule.get("recurrenceOverrides") {
        onsets.extend(overrides.keys().filter_map(|key| local_date_time(key)));
    }
    onsets.sort_unstable();
    onsets.dedup();
    onsets.truncate(max);
    Some(onsets)
}

/// An offset from UTC: `-0700`, `+01:00`, and perhaps with seconds.
pub(super) fn offset(text: &str) -> Option<Offset> {
    let (sign, digits) = match text.as_bytes().split_first()? {
        (b'+', digits) => (1, digits),
        (b'-', digits) => (-1, digits),
        _ => return None,
    };

    // The digits are read as one decimal number, `hhmm` or `hhmmss`.
    let mut number = 0;
    let mut count = 0;
    for digit in digits {
        match digit {
            b':' => {}
            b'0'..=b'9' if count < 6 => {
                number = number * 10 + i32::from(digit - b'0');
                count += 1;
            }
            _ => return None,
        }
    }
    let number = match count {
        4 => number * 100,
        6 => number,
        _ => return None,
    };
    let hours = number / 10_000;
    let minutes = number / 100 % 100;
    let seconds = number % 100;
    if hours > 23 || minutes > 59 || seconds > 59 {
        return None;
    }
    Offset::from_seconds(sign * (hours * 3600 + minutes * 60 + seconds)).ok()
}
