//! The office's time zone. Rooms, calendar apps, mail and connectors all get it from here, and never from the machine.

use fasti_calendar::Zone;
use fasti_replication::notice::Presence;
use jiff::tz::TimeZone;

use super::config::Config;
use super::error::StartError;

#[derive(Clone)]
pub(super) enum OfficeZone {
    /// From the settings.
    Set(Zone),
    /// The machine's zone, with the rules of the bundled database.
    OfMachine(Zone),
    /// None is set, and the machine's has no IANA name.
    Unknown,
}

impl OfficeZone {
    pub(super) fn of(config: &Config) -> Result<Self, StartError> {
        if let Some(name) = &config.time_zone {
            let unknown = || StartError::UnknownTimeZone(name.clone());
            return Zone::iana(name).map(Self::Set).ok_or_else(unknown);
        }
        let of_server = config.http.as_ref().and_then(|http| Zone::iana(http.own_time_zone()?));
        if let Some(zone) = of_server {
            return Ok(Self::Set(zone));
        }
        let of_machine = TimeZone::system().iana_name().and_then(Zone::iana);
        Ok(of_machine.map_or(Self::Unknown, Self::OfMachine))
    }

    pub(super) fn zone(&self) -> Zone {
        match self {
            Self::Set(zone) | Self::OfMachine(zone) => zone.clone(),
            Self::Unknown => Zone::utc(),
        }
    }

    /// Adds the zone to the version that the node announces.
    pub(super) fn tag(&self, version: &str) -> String {
        match self {
            // Most servers run on UTC, wherever their office is.
            Self::OfMachine(zone) if zone.is_utc() => {
                Presence::tag_zone(&Presence::tag_unset_zone(version), zone.name())
            }
            Self::Set(zone) | Self::OfMachine(zone) => Presence::tag_zone(version, zone.name()),
            Self::Unknown => version.to_owned(),
        }
    }
}
