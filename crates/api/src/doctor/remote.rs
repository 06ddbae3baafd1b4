//! The external systems of other offices, as those offices report them. Only admin offices monitor them.

use std::collections::BTreeMap;

use fasti_model::command::{StatusView, SystemView};
use fasti_replication::statement::Role;

use super::condition::{Condition, Signs};
use super::{Check, list};
use crate::services::Metric;

/// The problem of each system, by the office's name and its own. An office with two keys can report a system twice.
type Problems<'a> = BTreeMap<(&'a str, &'a str), Option<&'static str>>;

pub(super) fn integrations(status: &StatusView, now: i64) -> Check {
    const ID: &str = "remote_integrations";
    let Some(problems) = problems(status, now) else {
        return Check::ok(ID, "Not checked: only admin offices monitor other offices' systems.");
    };
    let systems = list(problems.into_iter().filter_map(|((office, system), problem)| {
        Some(format!("{system} at {office} ({})", problem?))
    }));
    if systems.is_empty() {
        return Check::ok(ID, "No other office reports a failing system.");
    }
    Check::warning(
        ID,
        format!("Other offices' systems need attention: {systems}."),
        "Run `fasti subscription show NAME` at that office for the error. For an unreachable office, this is its last report.",
    )
}

pub(crate) fn metrics(status: &StatusView, now: i64) -> Vec<Metric> {
    const HELP: &str = "1 if another office's system needs attention. Only admin offices have it.";
    let problems = problems(status, now).unwrap_or_default().into_iter();
    let gauges = problems.map(|((office, system), problem)| Metric {
        labels: vec![("office", office.into()), ("system", system.into())],
        ..Metric::gauge("fasti_remote_system_failing", HELP, f64::from(problem.is_some()))
    });
    gauges.collect()
}

/// `None` unless this office is an admin.
fn problems(status: &StatusView, now: i64) -> Option<Problems<'_>> {
    let is_admin =
        status.members.iter().any(|member| member.this && member.roles.contains(&Role::Admin));
    if !is_admin {
        return None;
    }

    let mut problems = Problems::new();
    for system in status.systems.iter().filter(|system| system.office != status.office) {
        let known = problems.entry((&system.office_name, &system.name)).or_default();
        *known = known.or(problem(system, now));
    }
    Some(problems)
}

fn problem(system: &SystemView, now: i64) -> Option<&'static str> {
    match Condition::of(&Signs::reported(system), now) {
        Condition::Failing => Some("failing"),
        Condition::Gone => Some("gone"),
        Condition::Paused => Some("paused"),
        Condition::Dead => Some("dead deliveries"),
        Condition::Late => Some("unconfirmed for over 15 minutes"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use fasti_base::ids::OfficeId;
    use fasti_replication::notice::systems::SystemState;

    use super::*;

    /// One undeliverable change is too few to make a system count as failing.
    #[test]
    fn an_active_system_needs_attention_once_a_delivery_is_late_or_dead() {
        let check = |minutes: i64, dead| {
            let system = SystemView {
                office: OfficeId([1; 32]),
                office_name: "Erie".into(),
                name: "CRM".into(),
                kind: "https".into(),
                state: SystemState::Active,
                pending: 1,
                dead,
                unconfirmed_since: Some(0),
            };
            problem(&system, minutes * 60_000).is_some()
        };
        assert_eq!([check(1, 0), check(16, 0), check(1, 1)], [false, true, true]);
    }
}
