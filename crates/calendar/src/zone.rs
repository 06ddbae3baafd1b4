//! Time zones from the bundled IANA database, and custom zones that an event defines (RFC 8984, 4.7.2).

pub(crate) mod names;
mod posix;

use std::sync::{Arc, LazyLock};

use jiff::Timestamp;
use jiff::civil::{DateTime, date};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};
use serde_json::Value;

use crate::Object;
use crate::recurrence::{Rule, local_date_time};

/// The bundled database. The system's is never used, so that all nodes of one release agree.
static DATABASE: LazyLock<TimeZoneDatabase> = LazyLock::new(TimeZoneDatabase::bundled);

/// A custom zone's changes are expanded up to this time. Its last offset applies from then on.
const CUSTOM_END: DateTime = date(2200, 1, 1).at(0, 0, 0, 0);
/// The most offset changes in a custom zone. Five centuries with two a year need 1,000.
const CUSTOM_CHANGES_MAX: usize = 5_000;
/// The most periods that are searched in all the rules of a custom zone.
const CUSTOM_PERIODS_MAX: u64 = 100_000;

/// A time zone, which converts between local times and timestamps.
#[derive(Clone, Debug)]
pub struct Zone(Arc<Named>);

#[derive(Debug)]
struct Named {
    name: String,
    kind: Kind,
}

#[derive(Debug)]
enum Kind {
    /// From the IANA database, or a POSIX rule.
    Rules(TimeZone),
    Custom(Custom),
}

impl Zone {
    /// Coordinated Universal Time.
    pub fn utc() -> Self {
        Self::named("Etc/UTC", Kind::Rules(TimeZone::UTC))
    }

    /// Looks up a zone such as `America/Denver` in the bundled IANA database. Returns `None` for an unknown name.
    pub fn iana(name: &str) -> Option<Self> {
        Some(Self::named(name, Kind::Rules(DATABASE.get(name).ok()?)))
    }

    /// An IANA zone's canonical spelling and its rules.
    pub(crate) fn iana_changes(name: &str) -> Option<(String, TimeZone)> {
        let zone = DATABASE.get(name).ok()?;
        Some((zone.iana_name()?.to_owned(), zone))
    }

    /// A zone of an event's `timeZones`, by its name there, which begins with a slash.
    pub(crate) fn custom(name: &str, event: &Object) -> Option<Self> {
        let zone = event.get("timeZones")?.get(name)?;
        Self::defined(name, zone)
    }

    /// A zone from a TimeZone object.
    pub(crate) fn defined(name: &str, definition: &Value) -> Option<Self> {
        let kind = match posix::zone(definition, offset) {
            Some(zone) => Kind::Rules(zone),
            None => Kind::Custom(Custom::from_json(definition)?),
        };
        Some(Self::named(name, kind))
    }

    /// The zone that a value of `timeZone` names.
    pub(crate) fn of_event(name: &str, event: &Object) -> Option<Self> {
        if name.starts_with('/') { Self::custom(name, event) } else { Self::iana(name) }
    }

    fn named(name: &str, kind: Kind) -> Self {
        Self(Arc::new(Named { name: name.to_owned(), kind }))
    }

    /// The zone's name, as used in an event's `timeZone`.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// Converts a local time to a timestamp, or returns `None` if the result is out of range.
    ///
    /// A time that a clock change repeats or skips uses the offset from before the change (RFC 8984, 1.4.4).
    pub fn to_timestamp(&self, local: DateTime) -> Option<Timestamp> {
        self.place(local).map(|(at, _)| at)
    }

    /// The timestamp of a local time, and the time that clocks show then. That differs only if a clock change skips it.
    pub(crate) fn place(&self, local: DateTime) -> Option<(Timestamp, DateTime)> {
        match &self.0.kind {
            Kind::Rules(zone) => {
                let ambiguous = zone.to_ambiguous_timestamp(local);
                let is_skipped = matches!(ambiguous.offset(), AmbiguousOffset::Gap { .. });
                let at = ambiguous.compatible().ok()?;
                Some((at, if is_skipped { zone.to_datetime(at) } else { local }))
            }
            Kind::Custom(zone) => {
                let at = zone.offset_at_local(local).to_timestamp(local).ok()?;
                Some((at, zone.offset_at(at).to_datetime(at)))
            }
        }
    }

    /// Converts a timestamp to the local time in this zone.
    pub fn to_local(&self, at: Timestamp) -> DateTime {
        match &self.0.kind {
            Kind::Rules(zone) => zone.to_datetime(at),
            Kind::Custom(zone) => zone.offset_at(at).to_datetime(at),
        }
    }
}

/// A zone made of rules for standard and daylight saving time.
#[derive(Debug)]
struct Custom {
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

impl Custom {
    /// Reads a TimeZone object. `None` where a part of it that matters can't be read.
    fn from_json(zone: &Value) -> Option<Self> {
        let mut onsets: Vec<(Timestamp, Offset, Offset)> = Vec::new();
        let mut periods = CUSTOM_PERIODS_MAX;
        for rule in ["standard", "daylight"]
            .iter()
            .filter_map(|name| zone.get(name))
            .filter_map(Value::as_array)
            .flatten()
        {
            let before = offset(rule.get("offsetFrom")?.as_str()?)?;
            let after = offset(rule.get("offsetTo")?.as_str()?)?;
            for local in onsets_of(rule, CUSTOM_CHANGES_MAX - onsets.len(), &mut periods)? {
                onsets.push((before.to_timestamp(local).ok()?, before, after));
            }
        }
        onsets.sort_unstable_by_key(|(at, before, after)| (*at, before.seconds(), after.seconds()));
        let first = onsets.first()?.1;
        let mut before = first;
        let mut from_local = DateTime::MIN;
        let changes = onsets.into_iter().map(|(at, _, after)| {
            // The local times must not decrease, because lookups use binary search.
            from_local = from_local.max(before.to_datetime(at)).max(after.to_datetime(at));
            before = after;
            Change { at, from_local, after }
        });
        let changes = changes.collect();
        Some(Self { first, changes })
    }

    fn offset_at(&self, at: Timestamp) -> Offset {
        self.offset_after(self.changes.partition_point(|change| change.at <= at))
    }

    fn offset_at_local(&self, local: DateTime) -> Offset {
        self.offset_after(self.changes.partition_point(|change| change.from_local <= local))
    }

    fn offset_after(&self, changes: usize) -> Offset {
        changes.checked_sub(1).map_or(self.first, |last| self.changes[last].after)
    }
}

/// The local times at which a TimeZoneRule takes effect: its start, its recurrences and its added dates.
fn onsets_of(rule: &Value, max: usize, periods: &mut u64) -> Option<Vec<DateTime>> {
    let start = local_date_time(rule.get("start")?.as_str()?)?;
    let mut onsets = vec![start];
    for rule in rule.get("recurrenceRules").and_then(Value::as_array).into_iter().flatten() {
        let rule = Rule::from_json(rule, "").ok()?;
        let mut expansion =
            rule.occurrences_between(start, start, CUSTOM_END.max(start)).searching(*periods);
        onsets.extend(expansion.by_ref().take(max));
        *periods = expansion.periods_left();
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
fn offset(text: &str) -> Option<Offset> {
    let (sign, digits) = match text.as_bytes().split_first()? {
        (b'+', digits) => (1, digits),
        (b'-', digits) => (-1, digits),
        _ => return None,
    };
    let (mut number, mut count) = (0, 0);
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
    let (hours, minutes, seconds) = (number / 10_000, number / 100 % 100, number % 100);
    if hours > 23 || minutes > 59 || seconds > 59 {
        return None;
    }
    Offset::from_seconds(sign * (hours * 3600 + minutes * 60 + seconds)).ok()
}
