//! The time zone in which commands read and show times: that of `--time-zone`, or else the office's, or else the shell's.
//!
//! The office's comes before the shell's, because an operator's shell on a server is usually on UTC.

use std::path::Path;

use fasti_model::command::PolicySettingsView;
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::Deserialize;

use crate::args::Zone;
use crate::args::node_clock::NodeClock;
use crate::cli::client::Client;
use crate::cli::print::DIM;

/// `GET /v1/status`
#[derive(Deserialize)]
struct Status {
    time_zone: Option<String>,
    /// A node of release 0.8 also names its machine's UTC.
    #[serde(default)]
    time_zone_unset: bool,
}

/// The zone for a command whose option names this one, or none.
pub(super) fn choose(client: &Client, asked: Option<&Zone>) -> Zone {
    Zone::or_here(asked.cloned().or_else(|| find(client)).as_ref())
}

/// The zone for a command that also works without a running node.
pub(super) fn choose_offline(client: Option<Client>) -> Zone {
    Zone::or_here(client.as_ref().and_then(find).as_ref())
}

/// The office's zone. `None` if it has none, or the token may not ask.
pub(super) fn find(client: &Client) -> Option<Zone> {
    let status: Status = client.fetch("/v1/status").ok()?;
    if status.time_zone_unset { None } else { status.time_zone?.parse().ok() }
}

/// The line that names the zone of a command's times.
pub(super) fn line(zone: &Zone) -> String {
    format!("{DIM}times in {}{DIM:#}\n", zone.as_str())
}

/// The line that names the zone in which a command's period was read.
pub(super) fn period_line(zone: &Zone) -> String {
    format!("{DIM}the period is in {}{DIM:#}\n", zone.as_str())
}

/// Adds the zone in which a write's time was read, if it needed one, to the text about that write.
pub(super) fn with_line(text: String, zone: Option<&Zone>, json: bool) -> String {
    match zone {
        Some(zone) if !json => text + &line(zone),
        _ => text,
    }
}

/// A line that says when policies' days begin, unless that is at midnight in `zone`.
///
/// For example, a network counts its days in Denver. At noon on a policy's first day in Auckland, it is still upcoming.
pub(super) fn policy_days(client: &Client, zone: &Zone) -> String {
    let describe = |settings: PolicySettingsView| {
        let network: Zone = settings.time_zone.parse().ok()?;
        let tomorrow = settings.today.parse::<Date>().ok()?.tomorrow().ok()?;
        let midnight: Timestamp = network.rules().to_timestamp(tomorrow.into()).ok()?;
        let local = zone.rules().to_datetime(midnight);
        (local != tomorrow.into()).then(|| {
            format!(
                "{DIM}policies' days begin at midnight in {}: {tomorrow} begins at {} in {}{DIM:#}\n",
                network.as_str(),
                local.strftime("%F %R"),
                zone.as_str()
            )
        })
    };
    settings(client).and_then(describe).unwrap_or_default()
}

/// The clock of the node in this directory, if it runs.
pub(crate) fn node_clock(dir: &Path) -> Option<NodeClock> {
    let client = Client::open(dir).ok()?;
    let policy_day = settings(&client)?.today.parse().ok()?;
    let office_zone = find(&client).map_or(TimeZone::UTC, |zone| zone.rules());
    Some(NodeClock { office_zone, policy_day })
}

fn settings(client: &Client) -> Option<PolicySettingsView> {
    client.fetch("/v1/policy-settings").ok()
}
