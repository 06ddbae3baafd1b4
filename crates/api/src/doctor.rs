//! Diagnostic checks for operators. Each is a function of facts that the caller has gathered, and also a metric.

mod attempts;
mod background;
pub(crate) mod condition;
mod host;
mod hub;
mod network;
pub(crate) mod remote;

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_calendar::Zone;
use fasti_model::command::{AwaitedOffice, OfficeLinks, StatusView, SubscriptionView};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(crate) use self::background::database;
pub use self::host::{backups, disk};
pub use self::network::{duplicate_names, duplicate_names_in_use};
use crate::services::{AuditFailures, BackgroundFacts, Backups, HostFacts, Metric};

/// The maximum number of offices or systems that a summary names.
const LISTED_MAX: usize = 10;

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DoctorCheck")]
pub struct Check {
    /// A stable identifier, such as `single_admin`.
    pub id: String,
    /// The severity.
    pub status: CheckStatus,
    /// The finding.
    pub summary: String,
    /// What to do about it. Null if the status is `ok`.
    pub remedy: Option<String>,
}

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "DoctorStatus")]
pub enum CheckStatus {
    /// No action is needed.
    Ok,
    /// The node works, but is at risk.
    Warning,
    /// Something does not work now.
    Error,
}

impl Check {
    /// A check that passed.
    pub fn ok(id: &str, summary: impl Into<String>) -> Self {
        Self { id: id.into(), status: CheckStatus::Ok, summary: summary.into(), remedy: None }
    }

    /// A risk and its remedy.
    pub fn warning(id: &str, summary: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { status: CheckStatus::Warning, remedy: Some(remedy.into()), ..Self::ok(id, summary) }
    }

    /// A failure and its remedy.
    pub fn error(id: &str, summary: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { status: CheckStatus::Error, ..Self::warning(id, summary, remedy) }
    }

    pub(crate) fn into_metric(self) -> Metric {
        let value = match self.status {
            CheckStatus::Ok => 0.0,
            CheckStatus::Warning => 1.0,
            CheckStatus::Error => 2.0,
        };
        let help = "Result of a check of fasti doctor: 0 is ok, 1 a warning, 2 an error.";
        Metric {
            labels: vec![("check", self.id)],
            ..Metric::gauge("fasti_check_status", help, value)
        }
    }
}

/// The state of a running node.
pub(crate) struct Facts {
    /// Unix milliseconds.
    pub(crate) now: i64,
    pub(crate) host: HostFacts,
    pub(crate) background: BackgroundFacts,
    pub(crate) erasures: Vec<AwaitedOffice>,
    pub(crate) schedule: Option<Backups>,
    pub(crate) not_admitted: Option<String>,
    /// The current and earlier keys of this office.
    pub(crate) own_keys: Vec<OfficeId>,
    pub(crate) is_catching_up: bool,
    pub(crate) links: Vec<OfficeLinks>,
    /// The last dial error of each address that an operator entered without a member.
    pub(crate) address_errors: BTreeMap<String, String>,
    /// The core's status, or the reason that it did not respond.
    pub(crate) status: Result<StatusView, String>,
    /// The names of subscriptions with a flagged attempt that is not resolved.
    pub(crate) flagged: Vec<String>,
    /// The IDs of the policies with a recent sync loop.
    pub(crate) loops: Vec<String>,
    /// Each subscription, with the error of its last read.
    pub(crate) subscriptions: Vec<(SubscriptionView, Option<String>)>,
    /// Subscriptions that have a client certificate, by name, with its expiry in Unix milliseconds.
    pub(crate) client_certificates: Vec<(String, i64)>,
    /// The stored filters, holds and periods that match nothing.
    pub(crate) unmatched: Vec<String>,
    pub(crate) requires_approval: bool,
    /// The time zone in which policies' days begin.
    pub(crate) network_zone: Option<Zone>,
}

pub(crate) fn run(facts: &Facts) -> Vec<Check> {
    let mut checks = match &facts.status {
        Ok(status) => vec![
            Check::ok("node", "The node is running and can read its data."),
            network::membership(status, facts),
            network::duplicate_nodes(status),
            network::revoked_keys(status),
            network::admins(status),
            network::peers(status, facts),
            hub::single_hub(status, &facts.links),
            background::erasures(&facts.erasures, |name| {
                !status.members.iter().any(|member| member.name == name && member.connected)
            }),
            network::clock(status),
            network::versions(status),
            network::time_zones(status),
            office_zone(status, facts.network_zone.as_ref()),
            network::names(status),
            unmatched_names(&facts.unmatched),
            required_approval(status, facts.requires_approval),
            sync_loops(&facts.loops),
            host::integrations(&facts.subscriptions),
            remote::integrations(status, facts.now),
        ],
        Err(error) => vec![Check::error(
            "node",
            format!("The node cannot read its data: {error}."),
            "See the database and disk checks and the node's log.",
        )],
    };

    checks.push(attempts::flagged(&facts.flagged));
    checks.extend([
        database(&facts.background),
        background::compaction(&facts.background),
        background::journal(&facts.background),
        background::repairs(&facts.host.repairs),
        background::log(&facts.background),
    ]);
    checks.extend(host::unwritten_edits(&facts.host));
    checks.push(disk(&facts.host));
    checks.extend(backups(&facts.host, facts.schedule.as_ref(), facts.now));
    checks.push(host::certificate(&facts.host, facts.now));
    checks.push(host::client_certificates(&facts.client_certificates, facts.now));
    checks
}

pub(crate) fn audit_log(failures: &AuditFailures) -> Check {
    const ID: &str = "audit_log";
    match (&failures.current, failures.count) {
        (Some(error), _) => Check::error(
            ID,
            format!("The latest audit record could not be written: {error}."),
            "Make `audit` in the data directory writable, and check free space and syslog. The node's log has the missing records.",
        ),
        (None, 0) => Check::ok(ID, "Every audit record since startup was written."),
        (None, count) => Check::warning(
            ID,
            format!("The audit log works again. Records that could not be written: {count}."),
            "Save the lines with \"unwritten audit record\" from the node's log. A restart clears this warning.",
        ),
    }
}

fn office_zone(status: &StatusView, network_zone: Option<&Zone>) -> Check {
    const ID: &str = "office_zone";
    match network_zone {
        Some(network) if status.time_zone_unset && !network.is_utc() => Check::warning(
            ID,
            format!(
                "This office has no time zone set, so its mail is in UTC, and its rooms refuse all-day bookings. The network's zone is {}.",
                network.name()
            ),
            "Set `time-zone` to this office's zone, or to UTC if that is right, and restart the node.",
        ),
        _ => match &status.time_zone {
            Some(zone) => Check::ok(ID, format!("This office's time zone is {zone}.")),
            None => Check::ok(ID, "This office has no time zone set, and shows times in UTC."),
        },
    }
}

pub(crate) fn booking_zones(shifted: &[String]) -> Check {
    const ID: &str = "booking_zones";
    if shifted.is_empty() {
        return Check::ok(
            ID,
            "Every future all-day or floating booking is in its room's time zone.",
        );
    }
    Check::warning(
        ID,
        format!("These bookings may miss their room's day: {}.", list(shifted)),
        "Check the zones in `fasti resource list`; an office sets its own with `fasti run --time-zone`. Then, at the office that \
         booked, run `fasti booking add ROOM --event UID --time-zone ZONE`.",
    )
}

fn required_approval(status: &StatusView, is_required: bool) -> Check {
    const ID: &str = "required_approval";
    match (is_required, status.members.len()) {
        (true, _) => Check::ok(ID, "Every policy edit awaits approval."),
        (false, ..=1) => Check::ok(ID, "No other office can change this office's policies."),
        (false, _) => Check::warning(
            ID,
            "Any office can change a policy that was published without approval, including its audience and due date.",
            "At an admin office, run `fasti policy require-approval on`. It needs feature level 3.",
        ),
    }
}

fn unmatched_names(unmatched: &[String]) -> Check {
    const ID: &str = "unmatched_names";
    if unmatched.is_empty() {
        return Check::ok(ID, "Every name in a filter, hold or retention period has a match.");
    }
    Check::warning(
        ID,
        format!("These match nothing at this office: {}.", list(unmatched)),
        "Correct them with `fasti subscription edit` or `fasti retention`; `fasti calendar list` shows the IDs. A future calendar or \
         another office's private calendar or confidential event needs no change.",
    )
}

fn sync_loops(policies: &[String]) -> Check {
    const ID: &str = "sync_loops";
    if policies.is_empty() {
        return Check::ok(ID, "No system has published in a loop during the last hour.");
    }
    Check::warning(
        ID,
        format!(
            "A system has published these policies in a loop during the last hour: {}.",
            list(policies)
        ),
        "Make the system return each delivery's base, and publish only its users' edits. If it stores whole payloads, run \
         `fasti subscription edit NAME --option two_way=true`, then `fasti subscription replay NAME --since beginning`.",
    )
}

/// Joins items with commas. After [`LISTED_MAX`] of them, it only counts the rest.
pub(crate) fn list(items: impl IntoIterator<Item = impl Into<String>>) -> String {
    let items: Vec<String> = items.into_iter().map(Into::into).collect();
    match items.split_at_checked(LISTED_MAX) {
        Some((first, rest @ [_, ..])) => format!("{} and {} more", first.join(", "), rest.len()),
        _ => items.join(", "),
    }
}
