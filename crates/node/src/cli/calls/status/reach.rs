//! `fasti status --policy`: how far a policy's latest version has reached. Each office receives it, and delivers it to its own
//! external systems, which confirm it.

use std::fmt::Write as _;

use fasti_api::path_segment;
use fasti_base::ids::OfficeId;
use fasti_model::command::{DatedPolicy, MissingSystem, SkippedSystem, SystemStatus};
use serde::Deserialize;

use super::isolation;
use super::response::Status;
use crate::cli::calls::system::health::since;
use crate::cli::calls::{policy, stage};
use crate::cli::client::{Client, read};
use crate::cli::print::{BOLD, Cell, GREEN, RED, YELLOW, cell, clean, pretty, styled, table};
use crate::cli::response::{Open, Whole};

#[derive(Deserialize)]
struct PolicyStatus {
    policy: Whole<Reach>,
}

#[derive(Deserialize)]
struct Reach {
    uid: String,
    title: String,
    /// The number of offices that have received it.
    held_by: u64,
    /// The number of systems that have confirmed it, out of `systems`.
    confirmed_by: u64,
    systems: u64,
    offices: Vec<Office>,
    awaits_approval: bool,
    dead: Vec<DeadDelivery>,
    #[serde(default)]
    missing: Vec<SystemToReplay>,
    #[serde(default)]
    skipped: Vec<SkippedSystem>,
}

#[derive(Deserialize)]
struct Office {
    office: OfficeId,
    name: String,
    holds: bool,
    systems: Vec<System>,
}

#[derive(Deserialize)]
struct System {
    name: String,
    status: Open<SystemStatus>,
    /// When the delivery was queued.
    since: Option<i64>,
}

/// A system with a delivery that has failed for five days.
#[derive(Deserialize)]
struct DeadDelivery {
    system: String,
    /// Whether the delivery is this policy's. Other offices report only a count for each system.
    certain: bool,
}

/// A system that lacks the version, and gets it only through a replay.
#[derive(Deserialize)]
struct SystemToReplay {
    #[serde(flatten)]
    missing: MissingSystem,
    remedy: String,
}

pub(crate) fn reach(client: &Client, id: &str, json: bool) -> anyhow::Result<String> {
    let response = client.get(&format!("/v1/status?policy={}", path_segment(id)))?;
    let PolicyStatus { policy: reach } = read(&response)?;
    if json {
        return Ok(pretty(&reach.json));
    }
    let reach = reach.fields;
    let status = Status::read(&response)?;
    // An erased policy has a status, but no terms.
    let dated = client.get(&format!("/v1/policies/{}", path_segment(id))).ok();
    let dated: Option<DatedPolicy> = dated.as_ref().map(read).transpose()?;

    let mut out = heading(&reach, dated.as_ref());
    out.extend(reach.missing.iter().map(missing_line));
    if let Some(warning) = isolation(&status.node) {
        let _ = writeln!(out, "{YELLOW}{warning}{YELLOW:#}");
    }
    out.extend(dated.as_ref().map(stage::status_line));
    if reach.awaits_approval {
        let _ = writeln!(
            out,
            "{YELLOW}a change awaits approval{YELLOW:#}, so systems that have confirmed may not have it"
        );
    }
    out.push_str(&status.services.documents.policy_notes(&reach.uid));

    let rows = reach.offices.iter().flat_map(|office| office_rows(office, &reach, &status));
    out.push_str(&table(["OFFICE", "RECEIVED", "SYSTEM", "CONFIRMED"], rows.collect()));

    out.extend(reach.skipped.iter().map(skipped_line));
    Ok(out)
}

fn heading(reach: &Reach, dated: Option<&DatedPolicy>) -> String {
    let title = dated.map(|dated| policy::title(&dated.policy, dated.terms.as_ref()));
    format!(
        "{BOLD}{}{BOLD:#}\nreceived by {} of {} offices, confirmed by {} of {} systems\n",
        clean(title.unwrap_or(&reach.title)),
        reach.held_by,
        reach.offices.len(),
        reach.confirmed_by,
        reach.systems + reach.missing.len() as u64,
    )
}

fn missing_line(SystemToReplay { missing, remedy }: &SystemToReplay) -> String {
    let system = clean(&missing.system);
    let office = clean(&missing.office_name);
    let reason = match (missing.certain, &missing.outdated) {
        (true, _) => "was not sent this version",
        (false, Some(_)) => "has a filter that may have left out this version",
        (false, None) => "was added or changed after this version",
    };
    format!(
        "{RED}missing:{RED:#} {system} at {office} {reason}; at {office}, run: {}\n",
        clean(remedy)
    )
}

fn skipped_line(skipped: &SkippedSystem) -> String {
    let system = clean(&skipped.system);
    let office = clean(&skipped.office_name);
    format!("skipped: {system} is registered at {office}, which is outside the audience\n")
}

/// A row for each of an office's systems. Only the first one names the office.
fn office_rows(office: &Office, reach: &Reach, status: &Status) -> Vec<[Cell; 4]> {
    let received = match office.holds {
        true => styled("yes", GREEN),
        false => styled("unknown", YELLOW),
    };
    let listed = office.systems.iter();
    let listed = listed
        .map(|system| (cell(&system.name), confirmation(system, office.office, reach, status)));
    let missing = reach.missing.iter().map(|system| &system.missing);
    let missing = missing.filter(|missing| missing.office == office.office);
    let missing = missing.map(|missing| (cell(&missing.system), styled("missing", RED)));
    let mut systems = listed.chain(missing);

    let (system, confirmed) = systems.next().unwrap_or_else(|| (cell(""), cell("")));
    let mut rows = vec![[cell(&office.name), received, system, confirmed]];
    rows.extend(systems.map(|(system, confirmed)| [cell(""), cell(""), system, confirmed]));
    rows
}

fn confirmation(system: &System, office: OfficeId, reach: &Reach, status: &Status) -> Cell {
    // This node knows which of its own deliveries are dead. For another office, it has only the size of each queue.
    let is_own = office == status.node.office;
    let is_dead =
        is_own && reach.dead.iter().any(|dead| dead.certain && dead.system == system.name);
    let counts = if is_own { None } else { status.systems.dead_counts(office, &system.name) };

    let queued = since(system.since);
    match (system.status.known(), counts) {
        (Some(SystemStatus::Confirmed), _) => styled("yes", GREEN),
        _ if is_dead => styled("dead, retried hourly", RED),
        // For example, its office lacks the time zone of the policy's meeting, and so has queued nothing.
        (Some(SystemStatus::Pending), _) if system.since.is_none() => styled("pending", YELLOW),
        (Some(SystemStatus::Pending), Some(counts)) => {
            styled(format!("pending or dead, queued {queued} ({counts})"), RED)
        }
        (Some(SystemStatus::Pending), None) => styled(format!("pending, queued {queued}"), YELLOW),
        (Some(SystemStatus::Unknown) | None, Some(counts)) => {
            styled(format!("unknown ({counts})"), RED)
        }
        (Some(SystemStatus::Unknown) | None, None) => styled("unknown", YELLOW),
    }
}
