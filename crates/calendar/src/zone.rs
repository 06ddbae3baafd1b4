//! Time zones from the bundled IANA database, and custom zones that an event defines (RFC 8984, 4.7.2).

mod custom;
pub(crate) mod names;
mod posix;

use std::sync::{Arc, LazyLock};

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, TimeZone, TimeZoneDatabase};
use serde_json::Value;

use self::custom::Custom;
use crate::Object;

/// The bundled database. The system's is never used, so that all nodes of one release agree.
static DATABASE: LazyLock<TimeZoneDatabase> = LazyLock::new(TimeZoneDatabase::bundled);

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

    /// An IANA zone's name in the database's letter case. Fasti finds a zone in any case, but most other programs do not.
    ///
    /// ```
    /// let name = fasti_calendar::Zone::canonical_name("america/denver");
    /// assert_eq!(name.as_deref(), Some("America/Denver"));
    /// ```
    pub fn canonical_name(name: &str) -> Option<String> {
        Self::iana_changes(name).map(|(name, _)| name)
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
        let kind = match posix::zone(definition) {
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

    /// Whether its clocks have shown UTC since 1970, whatever its name.
    #[doc(hidden)]
    pub fn is_utc(&self) -> bool {
        let Kind::Rules(zone) = &self.0.kind else { return false };
        let epoch = Timestamp::UNIX_EPOCH;
        zone.to_offset(epoch).is_zero() && zone.following(epoch).next().is_none()
    }

    /// The name of a Windows time zone whose clocks agree with this zone's for ten years from a moment.
    ///
    /// ```
    /// let zurich = fasti_calendar::Zone::iana("Europe/Zurich").unwrap();
    /// let from = "2027-01-01T00:00Z".parse().unwrap();
    /// assert_eq!(zurich.windows_name(from), Some("W. Europe Standard Time"));
    /// ```
    pub fn windows_name(&self, from: Timestamp) -> Option<&'static str> {
        let Kind::Rules(rules) = &self.0.kind else { return None };
        names::to_windows(rules, from)
    }

    /// Converts a local time to a timestamp, or returns `None` if the result is out of range.
    ///
    /// A time that a clock change repeats or skips uses the offset from before the change (RFC 8984, 1.4.5).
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
