//! The office's time zone. Rooms, calendar apps, mail and connectors all get it from here, and never from the machine.

use fasti_api::Client;
use fasti_calendar::Zone;
use fasti_model::EditPolicySettings;
use fasti_replication::notice::Presence;
use jiff::tz::TimeZone;

use super::config::Config;
use super::error::StartError;

/// The zone from the settings, or else the machine's. `None` if that is UTC or has no IANA name.
#[derive(Clone)]
pub(super) struct OfficeZone(Option<Zone>);

impl OfficeZone {
    pub(super) fn of(config: &Config) -> Result<Self, StartError> {
        if let Some(name) = &config.time_zone {
            let zone = find(name).ok_or_else(|| StartError::UnknownTimeZone(name.clone()))?;
            return Ok(Self(Some(zone)));
        }
        let of_server = config.http.as_ref().and_then(|http| find(http.own_time_zone()?));
        // Most servers run on UTC, wherever their office is.
        let of_machine =
            || TimeZone::system().iana_name().and_then(find).filter(|zone| !zone.is_utc());
        Ok(Self(of_server.or_else(of_machine)))
    }

    /// The zone for outputs, which name it. An office without one shows UTC.
    pub(super) fn zone(&self) -> Zone {
        self.0.clone().unwrap_or_else(Zone::utc)
    }

    /// Adds the zone to the version that the node announces.
    pub(super) fn tag(&self, version: &str) -> String {
        match &self.0 {
            Some(zone) => Presence::tag_zone(version, zone.name()),
            None => version.to_owned(),
        }
    }

    /// Makes a new network count its days in its founder's zone.
    ///
    /// This waits for the node's start, because an office on a server gets its zone from the options of `fasti run`.
    pub(super) async fn give_to_new_network(&self, client: &Client) {
        // UTC is a network's default.
        let Some(zone) = self.0.as_ref().filter(|zone| !zone.is_utc()) else { return };

        let time_zone = Some(zone.name().to_owned());
        let request = EditPolicySettings { time_zone, ..EditPolicySettings::default() };
        if let Err(error) = client.ask(request).await {
            tracing::warn!(%error, "the network's time zone was not set; see `fasti policy time-zone`");
        }
    }
}

fn find(name: &str) -> Option<Zone> {
    Zone::iana(&Zone::canonical_name(name)?)
}
