//! The checks of `fasti doctor` for this office's place in the network: membership, peers, clocks and versions.
//!
//! Each reads the core's status, and reports the first problem that applies. The status lists each key as a member, so an
//! office appears twice during a key rotation. `member.this` marks the key that this node runs with.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::level::Level;
use fasti_model::command::{DisputeView, MemberView, StatusView, UnknownZone};
use fasti_replication::statement::Role;

use super::{Check, Facts, list};

/// The names that several members share, ignoring case.
pub fn duplicate_names(members: &[MemberView]) -> Vec<&str> {
    repeated(members.iter().map(|member| member.name.as_str()))
}

/// Like [`duplicate_names`], without new keys that are not in use yet.
pub fn duplicate_names_in_use(members: &[MemberView]) -> Vec<&str> {
    repeated(members.iter().filter(|member| !member.unused_key).map(|member| member.name.as_str()))
}

fn repeated<'a>(names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut by_name: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for name in names {
        by_name.entry(name.to_lowercase()).or_default().push(name);
    }
    by_name.into_values().filter_map(|names| names.get(1).copied()).collect()
}

pub(super) fn membership(status: &StatusView, facts: &Facts) -> Check {
    const ID: &str = "membership";
    let is_other_own_key =
        |member: &MemberView| !member.this && facts.own_keys.contains(&member.office);

    if let Some(reason) = &facts.not_admitted {
        Check::error(
            ID,
            format!("This office is not admitted: {reason}."),
            "After a key change, restore a newer backup. Otherwise run `fasti key replace`, and send its request to an admin. \
             If the admin has accepted it, check that this node can reach another office.",
        )
    } else if facts.is_catching_up && !status.members.iter().any(|member| member.this) {
        Check::warning(
            ID,
            "This node was restored or recovered, and has not caught up with its peers. Its log lacks this office's admission.",
            "Check that another office's node is running and reachable, or restore a backup. If the office's key has changed, \
             run `fasti key replace`.",
        )
    } else if facts.is_catching_up {
        Check::warning(
            ID,
            "This node was restored or recovered, and has not caught up with its peers.",
            "Wait for it to sync. If the office's key changed after the backup, peers reject this node and its new changes: \
             restore a newer backup, or run `fasti key replace`. Otherwise, if no other office is reachable, run `fasti restore --skip-catch-up`.",
        )
    } else if !status.members.iter().any(|member| member.this) {
        Check::warning(
            ID,
            "This node has not received its admission yet.",
            "Check that the inviting office's node is running and reachable.",
        )
    } else if status.members.iter().any(is_other_own_key) {
        Check::warning(
            ID,
            "This office has two valid keys, because a key rotation is unfinished.",
            "When `fasti key rotate` has succeeded, restart the node and take a new backup. If you did not run it, run `fasti key replace`.",
        )
    } else {
        Check::ok(ID, "This office is a member.")
    }
}

pub(super) fn duplicate_nodes(status: &StatusView) -> Check {
    const ID: &str = "duplicate_nodes";
    let duplicates = status.members.iter().filter(|member| member.duplicate);
    let names = list(duplicates.map(|member| &member.name));
    if names.is_empty() {
        return Check::ok(ID, "No key is known to be in use by two nodes.");
    }
    Check::error(
        ID,
        format!("Two nodes are running with the key of {names}."),
        "Stop one of the two permanently, and restart the other. The log of a linked office has both addresses. If one is not \
         that office's, run `fasti key replace` there.",
    )
}

pub(super) fn revoked_keys(status: &StatusView) -> Check {
    const ID: &str = "revoked_keys";
    let Some(first) = status.disputes.first() else {
        return Check::ok(ID, "No office is known to follow a revoked key.");
    };
    let DisputeView { revoked_key, revoked_name, rejected_key, rejected_name, .. } = first;
    Check::error(
        ID,
        format!(
            "These offices follow a key that is revoked here: {}. Key {revoked_key} of {revoked_name} and key {rejected_key} of \
             {rejected_name} have revoked each other, and this office follows the second.",
            list(status.disputes.iter().map(|dispute| &dispute.name))
        ),
        "Ask both admins which key was stolen. Stop every node that follows it at once, because the takeover spreads. Restore \
         those from earlier backups: see Takeovers in docs/members.md.",
    )
}

pub(super) fn admins(status: &StatusView) -> Check {
    const ID: &str = "single_admin";
    let admins = admin_names(status);
    let names = list(admins.iter().copied());
    if admins.is_empty() {
        return Check::ok(ID, "Not checked: the member list has not arrived yet.");
    }
    if admins.len() > 1 {
        return Check::ok(ID, format!("The admin offices are {names}."));
    }

    let command = if status.members.len() > 1 {
        "fasti member edit OFFICE --role admin"
    } else {
        "fasti member invite --office NAME --role admin"
    };
    Check::warning(
        ID,
        format!(
            "{names} is the only admin. If its key is lost, offices can never be invited or removed again."
        ),
        format!("At {names}, run `{command}`, and keep a copy of office.key in a safe place."),
    )
}

/// Each name once, although an office has two keys during a rotation.
fn admin_names(status: &StatusView) -> BTreeSet<&str> {
    let admins = status.members.iter().filter(|member| member.roles.contains(&Role::Admin));
    admins.map(|member| member.name.as_str()).collect()
}

pub(super) fn peers(status: &StatusView, facts: &Facts) -> Check {
    let mut check = with_stalls(status, reachability(status, facts));
    check.summary.extend(paused_expiry(status, facts));
    if facts.address_errors.is_empty() {
        return check;
    }
    let errors = facts.address_errors.iter().map(|(address, error)| format!("{address} ({error})"));
    Check {
        summary: format!("{} Entered addresses that fail: {}.", check.summary, list(errors)),
        ..check
    }
}

/// A note on the unreachable offices that may have moved an event, if any calendar has a retention period.
fn paused_expiry(status: &StatusView, facts: &Facts) -> Option<String> {
    let others = status.members.iter().filter(|member| is_other_office(member, facts));
    let awaited = others.filter(|member| !member.connected && member.roles != [Role::Auditor]);
    let names = list(awaited.map(|member| &member.name));

    let has_period = status.kept.iter().any(|rule| rule.months.is_some());
    (has_period && !names.is_empty())
        .then(|| format!(" No shared event expires until these return or are removed: {names}."))
}

fn is_other_office(member: &MemberView, facts: &Facts) -> bool {
    !member.this && !member.unused_key && !facts.own_keys.contains(&member.office)
}

/// Puts the links that keep breaking before any other finding. Their offices are reachable half of the time.
fn with_stalls(status: &StatusView, other: Check) -> Check {
    const REMEDY: &str = "Connections open, and then break. The likely cause is a VPN, tunnel or firewall that drops large \
                          packets (an MTU problem). On both machines, run `sysctl -w net.ipv4.tcp_mtu_probing=1`, or clamp \
                          the TCP MSS on the router. Otherwise look for packet loss: the node's log has each \"link down\".";
    if status.stalled_peers.is_empty() {
        return other;
    }

    let summary = format!("Links keep stalling: {}.", list(status.stalled_names()));
    let has_working_link = status.peers.iter().any(|peer| !status.stalled_peers.contains(peer));
    if !has_working_link {
        return Check::error(&other.id, format!("{summary} No other link works."), REMEDY);
    }
    match &other.remedy {
        None => Check::warning(&other.id, summary, REMEDY),
        Some(remedy) => Check {
            summary: format!("{summary} {}", other.summary),
            remedy: Some(format!("{REMEDY} For the other offices: {remedy}")),
            ..other
        },
    }
}

fn reachability(status: &StatusView, facts: &Facts) -> Check {
    const ID: &str = "peers";
    const REMEDY: &str = "Check that their nodes are running and that firewalls allow the peer port. If an address \
                          changed or there is a new hub, run `fasti member address ADDRESS`. Behind an HTTPS proxy, \
                          the address is /dns/HOST/tcp/443/tls/ws, and not HOST:443.";
    let others: Vec<_> =
        status.members.iter().filter(|member| is_other_office(member, facts)).collect();
    let away: Vec<_> =
        others.iter().filter(|member| !member.connected && !member.stalled).collect();
    let names = list(away.iter().map(|member| match facts.host.dial_errors.get(&member.office) {
        Some(error) => format!("{} (last dial: {error})", member.name),
        None => member.name.clone(),
    }));

    if status.isolated && others.is_empty() {
        // Before the member list arrives, the offices have no names.
        let errors = facts.host.dial_errors.iter();
        let errors = errors.map(|(office, error)| format!(" Last dial of {office}: {error}."));
        Check::error(
            ID,
            format!("No other office is reachable.{}", String::from_iter(errors)),
            REMEDY,
        )
    } else if others.is_empty() {
        Check::ok(ID, "No other offices are known.")
    } else if facts.host.write_error.is_some() {
        Check::error(ID, "Replication is suspended because the disk fails.", "See the disk check.")
    } else if away.is_empty() {
        Check::ok(ID, format!("All other offices are reachable.{}", detours(status, facts)))
    } else if facts.not_admitted.is_some() {
        Check::error(
            ID,
            "Other offices do not accept this node's key.",
            "See the membership check.",
        )
    } else if !status.disputes.is_empty() {
        Check::error(
            ID,
            format!("These offices are not connected: {names}."),
            "See the revoked_keys check.",
        )
    } else if away.len() == others.len() {
        Check::error(ID, format!("No other office is reachable: {names}."), REMEDY)
    } else {
        Check::warning(ID, format!("Some offices are unreachable: {names}."), REMEDY)
    }
}

/// A note on the offices that this node fails to dial, and reaches through others. Entries still move, and a firewall between
/// regions may be intended, so it is no warning.
fn detours(status: &StatusView, facts: &Facts) -> String {
    let unlinked = status.members.iter().filter(|member| !status.peers.contains(&member.office));
    let names = list(unlinked.filter_map(|member| {
        let error = facts.host.dial_errors.get(&member.office)?;
        Some(format!("{} (last dial: {error})", member.name))
    }));
    if names.is_empty() {
        return String::new();
    }
    format!(" Note: these have no direct link with this node, so changes take a detour: {names}.")
}

pub(super) fn clock(status: &StatusView) -> Check {
    const ID: &str = "clock";
    let differences = status.clock_differences();
    match status.clock {
        None => Check::ok(ID, "Not checked: no connected peer has reported its time yet."),
        Some(clock) if clock.stops => Check::error(
            ID,
            format!("Writes are refused: this clock is {} those of its peers.", clock.words()),
            "Synchronize this machine's clock with NTP. The node needs no restart.",
        ),
        Some(clock) if clock.off && differences.len() > 1 => Check::warning(
            ID,
            format!("This machine's clock is probably wrong: {}.", list(differences)),
            "Synchronize this machine's clock with NTP. If it is right, check those offices' clocks.",
        ),
        Some(clock) if clock.off => Check::warning(
            ID,
            format!("One of two clocks is wrong: {}.", list(differences)),
            "Synchronize the clocks of both machines with NTP.",
        ),
        Some(_) if !differences.is_empty() => Check::warning(
            ID,
            format!("Another office's clock is wrong: {}.", list(differences)),
            "Synchronize that office's clock with NTP, and check the dates of its recent changes and sign-offs.",
        ),
        Some(_) => Check::ok(ID, "The clock agrees with those of the peers."),
    }
}

pub(super) fn versions(status: &StatusView) -> Check {
    const ID: &str = "versions";
    const UPGRADE: &str = "Upgrade every office to the newest release in use.";
    let level = &status.level;
    if status.deferred > 0 {
        let count = status.deferred;
        let summary = format!("This node cannot apply {count} entries from a newer version.");
        return Check::error(ID, summary, "Upgrade Fasti on this machine.");
    }

    let admins = admin_names(status);
    let outdated = level.waiting_for.iter().map(|office| &office.name);
    // A node that is still joining knows neither the members nor the level.
    if level.active < Level::FLOOR && !admins.is_empty() {
        let summary = format!("The network is read-only at feature level {}.", level.active);
        let admins = admins.into_iter().collect::<Vec<_>>().join(" or ");
        let mut remedy =
            format!("At {admins}, run `fasti member activate-level {}`.", Level::FLOOR);
        if !level.waiting_for.is_empty() {
            remedy.push_str(&format!(" First upgrade and connect {}.", list(outdated)));
        }
        return Check::error(ID, summary, remedy);
    }
    if !level.waiting_for.is_empty() {
        let names = list(outdated);
        let summary = format!(
            "Support for feature level {} has not been reported by {names}.",
            level.supported
        );
        let remedy = format!("{UPGRADE} An office with a new key reports when it next connects.");
        return Check::warning(ID, summary, remedy);
    }
    if let Some((own, others)) = differing(status, |member| member.version.as_deref()) {
        return Check::warning(ID, format!("This node runs {own}, unlike {others}."), UPGRADE);
    }
    if level.active < level.supported && !admins.is_empty() {
        return Check::warning(
            ID,
            format!("All offices support feature level {}, but it is inactive.", level.supported),
            format!("An admin office activates it once it has caught up. Check {}.", list(admins)),
        );
    }
    Check::ok(ID, "No office reports a different version.")
}

pub(super) fn time_zones(status: &StatusView) -> Check {
    const ID: &str = "time_zones";
    if !status.unknown_zones.is_empty() {
        let consequences: Vec<String> =
            status.unknown_zones.iter().map(UnknownZone::consequence).collect();
        return Check::error(
            ID,
            format!("This release lacks a time zone: {}.", consequences.join("; ")),
            "Upgrade this node. `fasti event check` lists the other events in unknown zones.",
        );
    }
    match differing(status, |member| member.tzdb.as_deref()) {
        Some((own, others)) => Check::warning(
            ID,
            format!(
                "This node has time zone database {own}, unlike {others}. They may show different times for one event."
            ),
            "Run the same Fasti release at every office. The database is built in.",
        ),
        None => Check::ok(ID, "No office reports a different time zone database."),
    }
}

pub(super) fn names(status: &StatusView) -> Check {
    const ID: &str = "duplicate_names";
    let duplicates = duplicate_names_in_use(&status.members);
    if duplicates.is_empty() {
        return Check::ok(ID, "Every office has its own name.");
    }
    Check::warning(
        ID,
        format!("Several member keys share a name: {}.", list(duplicates)),
        "Find their IDs with `fasti member list`, and run `fasti member edit ID --name NAME` at an admin office.",
    )
}

/// This node's value, and a list of the members that report another one.
fn differing(
    status: &StatusView,
    value: fn(&MemberView) -> Option<&str>,
) -> Option<(&str, String)> {
    let own = status.members.iter().find(|member| member.this).and_then(value)?;
    let describe = |member: &MemberView| {
        let other = value(member).filter(|other| *other != own)?;
        Some(format!("{} ({other:.32})", member.name))
    };
    let others: Vec<String> = status.members.iter().filter_map(describe).collect();
    (!others.is_empty()).then(|| (own, list(others)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::CheckStatus;
    use super::*;

    /// This office, and others with these program and time zone database versions.
    fn status(others: &[(&str, Option<&str>)]) -> StatusView {
        let key = "00".repeat(32);
        let all = std::iter::once(&("0.2.0", Some("2026b"))).chain(others).enumerate();
        let members = all.map(|(number, (version, tzdb))| {
            json!({
                "office": key, "name": format!("Office {number}"), "roles": [], "self": number == 0, "connected": true,
                "acknowledged": true, "behind": 0, "addresses": [], "version": version, "tzdb": tzdb, "shared_ticket": false,
                "stalled": false, "up_to_date": true, "ahead": false, "duplicate": false, "unused_key": false,
            })
        });
        let mut status = json!({
            "office": key, "name": "", "network": key, "frontier": key, "kept": [], "four_eyes": true, "peers": [],
            "members": members.collect::<Vec<_>>(), "deliveries": { "pending": 0, "dead": 0 }, "systems": [],
            "time_zone_unset": false, "private_visibility": "user", "stalled_peers": [], "isolated": false, "disputes": [],
            "level": { "active": 5, "supported": 5, "waiting_for": [] },
        });
        let counts = "events entries awaited merging missing unverified conflicts to_decide deferred rejected forks elsewhere";
        counts.split(' ').for_each(|name| status[name] = json!(0));
        serde_json::from_value(status).unwrap()
    }

    #[test]
    fn a_policy_whose_zone_is_unknown_is_named() {
        let mut status = status(&[]);
        let unknown = json!([{ "zone": "America/Newtown", "policy": "SAFE-1" }]);
        status.unknown_zones = serde_json::from_value(unknown).unwrap();

        let check = time_zones(&status);
        assert_eq!(check.status, CheckStatus::Error);
        assert!(check.summary.contains("policy SAFE-1 is in America/Newtown"));
    }

    #[test]
    fn offices_with_other_versions_are_named() {
        let status = status(&[("0.2.0", Some("2026b")), ("0.1.0", None), ("0.3.0", Some("2027a"))]);
        let (versions, time_zones) = (versions(&status), time_zones(&status));
        assert_eq!([versions.status, time_zones.status], [CheckStatus::Warning; 2]);
        assert!(versions.summary.contains("unlike Office 2 (0.1.0), Office 3 (0.3.0)."));
        assert!(time_zones.summary.contains("2026b, unlike Office 3 (2027a)."));
    }
}
