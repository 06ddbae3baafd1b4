//! `fasti status`: a summary of the node, or a policy's progress to offices and systems.

use std::fmt::Write as _;

use fasti_api::{Backups, path_segment};
use fasti_core::command::{
    DatedPolicy, Deliveries, MemberStatus, NodeSummary, OfficeReach, PrivateVisibility, ReachView,
    SkippedSystem, SystemReach, SystemStatus, SystemView,
};
use fasti_core::internal::MissingSystem;
use jiff::Timestamp;

use super::keep::kept;
use super::member::{counted, roster};
use super::system::{dead, dead_counts, since, state};
use crate::cli::client::{Client, read};
use crate::cli::print::{
    BOLD, Cell, GREEN, PLAIN, RED, YELLOW, ago, card, cell, clean, pretty, styled, table,
};

pub(crate) fn status(client: &Client, json: bool) -> anyhow::Result<String> {
    let status = client.get("/v1/status")?;
    if json {
        return Ok(pretty(&status));
    }
    let why_not_admitted = status["not_admitted"].as_str();
    let why_not_ready = status["not_ready"].as_str();
    let is_catching_up = status["catching_up"] == true;
    let own_backups: Option<Backups> = read(&status["backups"])?;
    let documents = super::documents::facts(&status["documents"]);
    let status: NodeSummary = read(&status)?;
    let Deliveries { pending, dead } = status.deliveries;
    let held = counted(status.events, "event", "events")
        + ", "
        + &counted(status.entries, "entry", "entries");
    let mut facts = vec![
        ("office", cell(status.office.to_string())),
        ("network", cell(status.network.to_string())),
        ("frontier", cell(status.frontier.to_string())),
        ("calendar", cell(held)),
        (
            "deliveries",
            styled(format!("{pending} pending, {dead} dead"), if dead > 0 { RED } else { PLAIN }),
        ),
    ];
    facts.extend(isolation(&status).map(|text| ("contact", styled(text + ": fasti doctor", RED))));
    for dispute in &status.disputes {
        let text = format!(
            "{} follows a revoked key of {}: fasti doctor",
            dispute.name, dispute.revoked_name
        );
        facts.push(("revoked key", styled(text, RED)));
    }
    if status.members.is_empty() {
        facts.push(("level", cell("unknown until this node has caught up")));
    } else {
        facts.extend(super::level::facts(&status.level));
    }
    facts.extend(time_zones(&status.members).map(|text| ("time zones", text)));
    if status.private_visibility == PrivateVisibility::Office {
        let text = "all users and subscriptions here see private events; to limit them to their owners and \
                    invitees: fasti user privacy user";
        facts.push(("privacy", styled(text, YELLOW)));
    }
    if is_catching_up {
        let text = "deliveries and booking grants wait for a sync with another office; if none is reachable: \
                    fasti restore --skip-catch-up";
        facts.push(("restored", styled(text, YELLOW)));
    }
    if status.awaited > 0 {
        let left = counted(status.awaited, "entry is", "entries are");
        facts.push((
            "syncing",
            styled(format!("{left} still to fetch from another office"), YELLOW),
        ));
    }
    if status.merging > 0 {
        let left = counted(status.merging, "event has", "events have");
        facts.push(("merging", styled(format!("{left} waiting to be merged"), YELLOW)));
    }
    if status.unverified > 0 {
        let shown = counted(status.unverified, "event is", "events are");
        let why = "unverified previews from another office, until their entries arrive";
        facts.push(("unverified", styled(format!("{shown} {why}"), YELLOW)));
    }
    if let Some(clock) = status.clock.filter(|it| it.off) {
        let (then, style) = match clock.stops {
            true => ("writes are blocked until it is corrected", RED),
            false => ("one of them is wrong", YELLOW),
        };
        let offices = counted(clock.offices, "connected office", "connected offices");
        let words = format!("{} that of {offices}: {then}", clock.words());
        facts.push(("clock", styled(words, style)));
    }
    if status.clock.is_some_and(|clock| !clock.off) {
        let differences = status.clock_differences().into_iter();
        facts.extend(differences.map(|text| ("clock", styled(text, YELLOW))));
    }
    facts.extend(documents);
    facts.extend(own_backups.map(|it| ("backups", backups(&it))));
    // What an operator has to do something about, and only then.
    if let Some(why) = why_not_admitted {
        facts.push(("membership", styled(why, RED)));
    } else if let Some(why) = why_not_ready {
        facts.push(("not ready", styled(why, RED)));
    }
    let troubles = [
        ("conflicts", status.to_decide, YELLOW, "need a decision: fasti conflicts"),
        ("deferred", status.deferred, RED, "entries need a newer version: upgrade this node"),
        (
            "rejected",
            status.rejected,
            YELLOW,
            "entries have no effect: they were erased, or are not valid",
        ),
        (
            "missing",
            status.missing,
            YELLOW,
            "entries arrived without their bodies, which are being fetched",
        ),
        (
            "duplicate",
            status.elsewhere,
            RED,
            "entries of this office come from another node with its key: stop one of the two",
        ),
        (
            "forks",
            status.forks,
            RED,
            "logs are forked: a copied data directory, a restored backup, or a malicious member",
        ),
    ];
    for (name, count, style, what) in troubles {
        if count > 0 {
            facts.push((name, styled(format!("{count} {what}"), style)));
        }
    }
    let kept = match status.kept.is_empty() {
        true => String::new(),
        false => "\n".to_owned() + &kept(&status.kept),
    };
    let members = roster(&status.members);
    Ok(card(&status.name, facts) + "\n" + &members + &systems(&status.systems) + &kept)
}

/// A warning if no other office is reachable.
fn isolation(status: &NodeSummary) -> Option<String> {
    let since = status.last_contact.map_or_else(String::new, |time| {
        let moment = Timestamp::from_millisecond(time).unwrap_or_default();
        format!(
            " since {} ({})",
            moment.strftime("%Y-%m-%d %H:%M UTC"),
            ago(time, Timestamp::now())
        )
    });
    status
        .isolated
        .then(|| format!("no contact with other offices{since}, so newer changes may be missing"))
}

/// This node's time zone database version, and the offices that have another.
fn time_zones(members: &[MemberStatus]) -> Option<Cell> {
    let own = members.iter().find(|member| member.this)?.tzdb.as_deref()?;
    let differs = |member: &&MemberStatus| member.tzdb.as_deref().is_some_and(|tzdb| tzdb != own);
    Some(match members.iter().filter(differs).count() as u64 {
        0 => cell(own),
        count => {
            let offices = counted(count, "office has", "offices have");
            styled(format!("{own}; {offices} a different database: fasti doctor"), YELLOW)
        }
    })
}

/// Those that the node takes by itself.
fn backups(backups: &Backups) -> Cell {
    let last = match backups.last {
        Some(last) => format!("last verified {}", ago(last, Timestamp::now())),
        None => "none yet".into(),
    };
    match &backups.problem {
        Some(problem) => styled(format!("{last}; the latest attempt failed: {problem}"), RED),
        None => cell(last),
    }
}

/// `fasti status --policy`
pub(crate) fn reach(client: &Client, policy: &str, json: bool) -> anyhow::Result<String> {
    let answer = client.get(&format!("/v1/status?policy={}", path_segment(policy)))?;
    let reach = &answer["policy"];
    if json {
        return Ok(pretty(reach));
    }
    let reach: ReachView = read(reach)?;
    let status: NodeSummary = read(&answer)?;
    // An erased policy has a status, but no terms.
    let dated = client.get(&format!("/v1/policies/{}", path_segment(policy))).ok();
    let dated: Option<DatedPolicy> = dated.as_ref().map(read).transpose()?;
    let title =
        dated.as_ref().map(|dated| super::policy::title(&dated.policy, dated.terms.as_ref()));
    let dead = answer["policy"]["dead"].as_array().into_iter().flatten();
    let dead_here: Vec<&str> = dead
        .filter(|dead| dead["certain"] == true)
        .filter_map(|dead| dead["system"].as_str())
        .collect();
    let mut out = String::new();
    let _ = writeln!(
        out,
        "{BOLD}{}{BOLD:#}\nreceived by {} of {} offices, confirmed by {} of {} systems",
        clean(title.unwrap_or(&reach.title)),
        reach.held_by,
        reach.offices.len(),
        reach.confirmed_by,
        reach.systems,
    );
    let missing: Option<Vec<SystemToReplay>> = read(&answer["policy"]["missing"])?;
    out.extend(missing.iter().flatten().map(missing_line));
    if let Some(warning) = isolation(&status) {
        let _ = writeln!(out, "{YELLOW}{warning}{YELLOW:#}");
    }
    out.extend(dated.as_ref().map(super::stage::status_line));
    if answer["policy"]["awaits_approval"] == true {
        let _ = writeln!(
            out,
            "{YELLOW}a change awaits approval{YELLOW:#}, so systems that have confirmed may not have it"
        );
    }
    out.push_str(&super::documents::policy_notes(&answer["documents"], &reach.uid));
    let rows: Vec<[Cell; 4]> =
        reach.offices.iter().flat_map(|office| office_rows(office, &status, &dead_here)).collect();
    out.push_str(&table(["OFFICE", "RECEIVED", "SYSTEM", "CONFIRMED"], rows));
    let skipped: Option<Vec<SkippedSystem>> = read(&answer["policy"]["skipped"])?;
    for SkippedSystem { system, office_name, .. } in skipped.iter().flatten() {
        let (system, office) = (clean(system), clean(office_name));
        let _ = writeln!(
            out,
            "skipped: {system} is registered at {office}, which is outside the audience"
        );
    }
    if dated.as_ref().is_some_and(has_dated_changes) {
        for office in reach.offices.iter().filter(|office| is_confirmed_offline(office, &status)) {
            let _ = writeln!(
                out,
                "{} is not connected. Its systems may lack terms that took effect after its last report.",
                clean(&office.name)
            );
        }
    }
    Ok(out)
}

#[derive(serde::Deserialize)]
struct SystemToReplay {
    #[serde(flatten)]
    missing: MissingSystem,
    remedy: String,
}

fn missing_line(SystemToReplay { missing, remedy }: &SystemToReplay) -> String {
    let system = clean(&missing.system);
    let office = clean(&missing.office_name);
    let reason = match missing.certain {
        true => "was not sent this version",
        false => "was added or changed after this version",
    };
    format!(
        "{RED}missing:{RED:#} {system} at {office} {reason}; at {office}, run: {}\n",
        clean(remedy)
    )
}

/// Whether the terms can change without a new entry.
fn has_dated_changes(DatedPolicy { policy, terms, content_today, .. }: &DatedPolicy) -> bool {
    let mut periods = terms.iter().flat_map(|terms| &terms.timeline);
    policy.superseded_by.is_some()
        || content_today.is_some()
        || periods.any(|period| !period.amendments.is_empty())
}

fn is_confirmed_offline(office: &OfficeReach, status: &NodeSummary) -> bool {
    office.systems.iter().any(|system| system.status == SystemStatus::Confirmed)
        && status
            .members
            .iter()
            .any(|member| member.office == office.office && !member.this && !member.connected)
}

/// `dead_here` names this office's systems with a dead delivery of the policy. Other offices report only a count for each system.
fn office_rows(office: &OfficeReach, status: &NodeSummary, dead_here: &[&str]) -> Vec<[Cell; 4]> {
    let is_own = office.office == status.office;
    let holds = match office.holds {
        true => styled("yes", GREEN),
        false => styled("not confirmed", YELLOW),
    };
    let name = cell(&office.name);
    if office.systems.is_empty() {
        return vec![[name, holds, cell(""), cell("")]];
    }
    let mut first = Some((name, holds));
    let row = |system: &SystemReach| {
        let (name, holds) = first.take().unwrap_or((cell(""), cell("")));
        let is_dead = is_own && dead_here.contains(&system.name.as_str());
        let counts = dead_counts(status, office.office, &system.name).filter(|_| !is_own);
        let queued = since(system.since);
        let confirmed = match (system.status, counts) {
            (SystemStatus::Confirmed, _) => styled("yes", GREEN),
            _ if is_dead => styled("dead, needs a replay", RED),
            (SystemStatus::Pending, Some(counts)) => {
                styled(format!("pending or dead, queued {queued} ({counts})"), RED)
            }
            (SystemStatus::Pending, None) => styled(format!("pending, queued {queued}"), YELLOW),
            (SystemStatus::Unknown, Some(counts)) => styled(format!("unknown ({counts})"), RED),
            (SystemStatus::Unknown, None) => styled("unknown", YELLOW),
        };
        [name, holds, cell(&system.name), confirmed]
    };
    office.systems.iter().map(row).collect()
}

/// The external systems of all offices; nothing where there are none.
fn systems(systems: &[SystemView]) -> String {
    if systems.is_empty() {
        return String::new();
    }
    let row = |it: &SystemView| {
        [
            cell(&it.name),
            cell(&it.office_name),
            cell(&it.kind),
            state(it.state),
            cell(it.pending.to_string()),
            dead(it.dead),
            cell(since(it.unconfirmed_since)),
        ]
    };
    let names = ["SYSTEM", "OFFICE", "KIND", "STATE", "PENDING", "DEAD", "UNCONFIRMED"];
    format!("\n{}", table(names, systems.iter().map(row).collect()))
}
