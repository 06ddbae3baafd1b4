//! The liveness and readiness probes, and metrics for Prometheus.

use std::cmp::Reverse;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use fasti_model::command::{
    ErasureBacklog, MemberView, OfficeView, Offices, StatusView, StatusWithoutConflicts,
    SubscriptionView, Subscriptions,
};
use fasti_replication::notice::systems::SystemState;
use jiff::Timestamp;

use super::doctor::{checks, unless_stalled};
use crate::doctor::{Check, remote};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::http::response::{PlainText, Prometheus};
use crate::services::{BackgroundFacts, Targets};
use crate::state::AppState;
use crate::{Metric, MetricKind};

/// How long the readiness probe waits for the core's status.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

pub(crate) const HEALTHY: Doc = Doc::new("isHealthy", "Check that the process responds");

pub(crate) async fn healthy() -> PlainText {
    PlainText("ok\n".into())
}

pub(crate) const READY: Doc = Doc::new("isReady", "Check that the node can serve requests")
    .details("Fails while a full or stalled disk, a wrong clock, a pending admission or a lost membership blocks writes, and while the database is damaged or deleted. A new node also reports the progress of its first sync.");

pub(crate) async fn ready(app: AppState) -> Result<PlainText, Problem> {
    // A busy core is ready as well. The request also makes the engine notice a failed disk.
    let status = tokio::time::timeout(STATUS_TIMEOUT, app.handle.ask(StatusWithoutConflicts)).await;
    if let Some(why) = app.handle.services().health.unready() {
        return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not-ready", why));
    }

    let mut text = match status {
        Ok(Ok(StatusView { entries, awaited, unverified, .. })) if awaited + unverified > 0 => {
            format!(
                "ready\n{entries} entries stored, {awaited} still to fetch; {unverified} events are unverified previews from \
                 another office\n"
            )
        }
        _ => "ready\n".into(),
    };
    if app.handle.services().audit.failures().current.is_some() {
        text.push_str("warning: the audit log cannot be written; run fasti doctor\n");
    }
    Ok(PlainText(text.into()))
}

pub(crate) const METRICS: Doc = Doc::new("readMetrics", "Get Prometheus metrics");

pub(crate) async fn metrics(app: AppState) -> Prometheus {
    let mut metrics = app.handle.services().health.metrics();
    metrics.push(Metric {
        name: "fasti_audit_failures_total",
        help: "Audit records that could not be written.",
        kind: MetricKind::Counter,
        labels: Vec::new(),
        value: app.handle.services().audit.failures().count as f64,
    });

    // While the disk stalls, the core's metrics are missing. The others matter all the more then.
    metrics.extend(unless_stalled(&app, of_core(&app)).await.unwrap_or_default());
    metrics.extend(of_background(&app.handle.services().health.background()));
    metrics.extend(checks(&app).await.into_iter().map(Check::into_metric));
    Prometheus(exposition(&metrics).into())
}

async fn of_core(app: &AppState) -> Vec<Metric> {
    let mut metrics = Vec::new();
    if let Ok(status) = app.handle.status().await {
        metrics.extend(of_network(&status));
        metrics.extend(remote::metrics(&status, Timestamp::now().as_millisecond()));
        metrics.extend(of_members(
            &status.members,
            &app.handle.ask(Offices).await.unwrap_or_default(),
        ));
        metrics.extend(app.overdue.metrics(&app.handle, &status).await);
    }
    if let Ok(all) = app.handle.ask(Subscriptions).await {
        metrics.extend(of_systems(&all, &*app.handle.services().targets));
    }
    metrics.extend(super::automerge::health::metrics(app).await);
    metrics.extend(of_files(app).await);
    metrics.extend(super::documents::status::metrics(app).await);
    if let Ok(offices) = app.handle.ask(ErasureBacklog).await {
        let most = offices.iter().map(|office| office.erasures).max().unwrap_or_default();
        let help = "Erasures that wait for the office that is furthest behind.";
        metrics.push(Metric::gauge("fasti_erasures_waiting", help, most as f64));
    }
    metrics
}

async fn of_files(app: &AppState) -> Vec<Metric> {
    let health = Arc::clone(&app.handle.services().health);
    let sizes = tokio::task::spawn_blocking(move || health.file_sizes()).await.unwrap_or_default();
    let gauge = |(file, bytes): (String, u64)| Metric {
        labels: vec![("file", file)],
        ..Metric::gauge("fasti_file_bytes", "Disk space that a database file takes.", bytes as f64)
    };
    sizes.into_iter().map(gauge).collect()
}

fn of_background(facts: &BackgroundFacts) -> [Metric; 6] {
    let flag = |name, help, is_set: bool| Metric::gauge(name, help, f64::from(u8::from(is_set)));
    [
        flag(
            "fasti_database_damaged",
            "1 if a read or the integrity check has found damage, or the check cannot finish.",
            facts.damage.is_some() || facts.check_error.is_some(),
        ),
        flag(
            "fasti_database_deleted",
            "1 if a database file was deleted or moved.",
            facts.is_deleted,
        ),
        flag(
            "fasti_database_stalled",
            "1 while a write has waited over 10 seconds for the disk.",
            facts.stalled.is_some(),
        ),
        flag(
            "fasti_compaction_failing",
            "1 if the last compaction failed.",
            facts.compaction_error.is_some(),
        ),
        Metric::counter(
            "fasti_journal_discarded_total",
            "Incomplete journal records that were discarded.",
            facts.torn_records as f64,
        ),
        Metric::counter(
            "fasti_log_dropped_total",
            "Log lines that could not be written.",
            facts.dropped_log_lines as f64,
        ),
    ]
}

fn of_network(status: &StatusView) -> Vec<Metric> {
    let mut metrics = vec![
        Metric::gauge("fasti_events", "Events in the calendar.", status.events as f64),
        Metric::gauge(
            "fasti_conflicts",
            "Conflicts that a user at this office can resolve.",
            status.to_decide as f64,
        ),
        Metric::gauge("fasti_forks", "Forked logs.", status.forks as f64),
        Metric::gauge(
            "fasti_deferred_entries",
            "Entries that need a newer version of Fasti.",
            status.deferred as f64,
        ),
    ];
    metrics.extend(status.clock.map(|clock| {
        let help = "Offset of this machine's clock from the median of connected offices.";
        Metric::gauge("fasti_clock_ahead_seconds", help, clock.ahead as f64 / 1000.0)
    }));
    metrics
}

/// One series for each other office, even if it has two keys or a namesake.
fn of_members(members: &[MemberView], offices: &[OfficeView]) -> Vec<Metric> {
    let mut groups: [Vec<Metric>; MEMBER_METRICS] = Default::default();
    let mut names = Vec::new();
    for office in offices {
        let keys = members.iter().filter(|member| office.has_key(&member.office));
        // An office has two keys during a rotation. The one in use is this node's own, or else the connected or more current one.
        let in_use = keys.max_by_key(|key| (key.this, key.connected, Reverse(key.behind)));
        let Some(member) = in_use.filter(|member| !member.this) else { continue };

        let label = match names.contains(&&office.name) {
            true => format!("{} ({:?})", office.name, office.id),
            false => office.name.clone(),
        };
        names.push(&office.name);

        for (group, metric) in groups.iter_mut().zip(of_member(member)) {
            group.push(Metric { labels: vec![("office", label.clone())], ..metric });
        }
    }
    groups.into_iter().flatten().collect()
}

const MEMBER_METRICS: usize = 4;

fn of_member(member: &MemberView) -> [Metric; MEMBER_METRICS] {
    [
        Metric::gauge(
            "fasti_member_behind_entries",
            "Local entries that a member is known not to have acknowledged.",
            member.behind as f64,
        ),
        Metric::gauge(
            "fasti_member_ahead",
            "Whether a member has entries that this node lacks.",
            f64::from(member.ahead),
        ),
        Metric::gauge(
            "fasti_member_connected",
            "Whether a member is reachable, directly or through other offices.",
            f64::from(member.connected),
        ),
        Metric::gauge(
            "fasti_member_stalled",
            "Whether the direct link with a member keeps breaking.",
            f64::from(member.stalled),
        ),
    ]
}

/// The metrics of all subscriptions, grouped by metric, because the text format requires that.
fn of_systems(all: &[SubscriptionView], targets: &dyn Targets) -> Vec<Metric> {
    let now = Timestamp::now().as_millisecond();
    let mut groups: [Vec<Metric>; SYSTEM_METRICS] = Default::default();
    for system in all {
        for (group, metric) in groups.iter_mut().zip(of_system(system, targets, now)) {
            group.push(Metric { labels: vec![("system", system.name.clone())], ..metric });
        }
    }
    groups.into_iter().flatten().collect()
}

const SYSTEM_METRICS: usize = 7;

fn of_system(
    system: &SubscriptionView,
    targets: &dyn Targets,
    now: i64,
) -> [Metric; SYSTEM_METRICS] {
    let oldest = system.unconfirmed_since.map_or(0, |since| (now - since).max(0)) as f64 / 1000.0;
    let active = f64::from(system.state == SystemState::Active);
    let readable = f64::from(targets.read_problem(system.id).is_none());
    [
        Metric::gauge(
            "fasti_deliveries_pending",
            "Pending deliveries to a system.",
            system.pending as f64,
        ),
        Metric::gauge(
            "fasti_deliveries_dead",
            "Deliveries that have failed for five days. They are still retried.",
            system.dead as f64,
        ),
        Metric::gauge(
            "fasti_deliveries_oldest_seconds",
            "Age of a system's oldest pending delivery.",
            oldest,
        ),
        Metric::gauge("fasti_system_active", "0 if a system is failing, paused or gone.", active),
        Metric::gauge(
            "fasti_system_readable",
            "0 if reading changes from a synced system fails.",
            readable,
        ),
        Metric::counter(
            "fasti_deliveries_confirmed_total",
            "Confirmed delivery attempts.",
            system.confirmed as f64,
        ),
        Metric::counter(
            "fasti_deliveries_failed_total",
            "Failed delivery attempts.",
            system.failed as f64,
        ),
    ]
}

/// Prometheus' text format, version 0.0.4.
fn exposition(metrics: &[Metric]) -> String {
    let mut text = String::new();
    let mut name = "";
    for metric in metrics {
        if metric.name != name {
            name = metric.name;
            let kind = match metric.kind {
                MetricKind::Counter => "counter",
                MetricKind::Gauge => "gauge",
            };
            let _ = writeln!(text, "# HELP {name} {}\n# TYPE {name} {kind}", escaped(metric.help));
        }

        let labels: Vec<String> = metric
            .labels
            .iter()
            .map(|(label, value)| format!("{label}=\"{}\"", escaped(value).replace('"', "\\\"")))
            .collect();
        let labels =
            if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
        let _ = writeln!(text, "{name}{labels} {}", metric.value);
    }
    text
}

fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\").replace('\n', "\\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_written_as_prometheus_reads_them() {
        let behind = |name: &str, value| Metric {
            name: "fasti_member_behind",
            help: "Entries not acknowledged.",
            kind: MetricKind::Gauge,
            labels: vec![("office", name.into())],
            value,
        };
        assert_eq!(
            exposition(&[behind("Denver \"HQ\"", 3.0), behind("Boston", 0.5)]),
            "# HELP fasti_member_behind Entries not acknowledged.\n\
             # TYPE fasti_member_behind gauge\n\
             fasti_member_behind{office=\"Denver \\\"HQ\\\"\"} 3\n\
             fasti_member_behind{office=\"Boston\"} 0.5\n"
        );
    }
}
