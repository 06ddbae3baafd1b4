//! The checks of `fasti doctor` and the metrics for the network's Automerge document. There are none if it is disabled.

use std::time::Duration;

use fasti_model::command::StatusWithoutConflicts;

use crate::doctor::{self, Check};
use crate::network_document::{Condition, NetworkDocument, SIZE_MAX, STEP_TIME_MAX};
use crate::services::Metric;
use crate::state::AppState;

const SIZE_WARNING_PERCENT: u64 = 80;
/// How long the doctor reports a read that was refused for lack of memory.
const REFUSAL_NOTICE: Duration = Duration::from_secs(60 * 60);

pub(crate) async fn checks(app: &AppState) -> Vec<Check> {
    let Ok(document) = app.node.network_document() else { return Vec::new() };
    let condition = document.condition();
    let mut checks = vec![
        service(&condition, document.is_stuck()),
        size(condition.size),
        heads(differing_offices(app, document).await),
    ];
    checks.extend(ignored_edits(app.ignored_edits.urls(&app.feeds)));
    checks
}

pub(crate) async fn metrics(app: &AppState) -> Vec<Metric> {
    let Ok(document) = app.node.network_document() else { return Vec::new() };
    let condition = document.condition();
    let differing = differing_offices(app, document).await;
    vec![
        Metric::gauge(
            "fasti_automerge_network_operations",
            "Size of the network's Automerge document, as its limit counts it.",
            condition.size as f64,
        ),
        Metric::gauge(
            "fasti_automerge_network_operations_limit",
            "The size beyond which that document is unavailable.",
            SIZE_MAX as f64,
        ),
        Metric::gauge(
            "fasti_automerge_network_failing",
            "1 if that document cannot be read or stored.",
            f64::from(condition.failure.is_some()),
        ),
        Metric::gauge(
            "fasti_automerge_network_stuck",
            "1 while that document's thread makes no progress.",
            f64::from(document.is_stuck()),
        ),
        Metric::gauge(
            "fasti_automerge_network_differing_peers",
            "Peers that have derived other heads from the same entries.",
            differing.len() as f64,
        ),
        Metric::counter(
            "fasti_automerge_network_rebuilds_total",
            "Rebuilds of that document after damage.",
            condition.rebuilds as f64,
        ),
        Metric::counter(
            "fasti_automerge_network_refused_reads_total",
            "Reads of that document that were refused for lack of memory.",
            condition.refused_reads as f64,
        ),
    ]
}

fn service(condition: &Condition, is_stuck: bool) -> Check {
    const ID: &str = "automerge_network";
    if is_stuck {
        return Check::error(
            ID,
            format!(
                "The thread of the network's Automerge document has made no progress for over {} seconds.",
                STEP_TIME_MAX.as_secs()
            ),
            "Check the disk and the node's log. If this lasts, restart the node.",
        );
    }
    if let Some(failure) = &condition.failure {
        return Check::error(
            ID,
            format!("The network's Automerge document is unavailable: {failure}."),
            "Check the disk's free space, and that automerge-network.redb in the data directory is a writable file. The node \
             retries by itself, and rebuilds a damaged file.",
        );
    }

    match &condition.last_refusal {
        Some(refusal) if refusal.at.elapsed() < REFUSAL_NOTICE => Check::warning(
            ID,
            format!("A read of the network's Automerge document was refused: {}.", refusal.reason),
            "Give the node more memory, or point Automerge apps at another office. This warning ends an hour after the last refusal.",
        ),
        _ => Check::ok(ID, "No update or read of the network's Automerge document is failing."),
    }
}

fn size(size: u64) -> Check {
    const ID: &str = "automerge_size";
    const REMEDY: &str = "Its history only grows, unless policies are erased. Erase obsolete policies with `fasti event erase`, or move \
                          Automerge apps to the HTTP API. If no app uses it, run the node with `--no-automerge`.";
    let percent = size * 100 / SIZE_MAX;
    let summary = format!(
        "The network's Automerge document has {size} of at most {SIZE_MAX} operations ({percent}%)."
    );

    if size > SIZE_MAX {
        Check::error(ID, format!("{summary} It is unavailable."), REMEDY)
    } else if percent >= SIZE_WARNING_PERCENT {
        Check::warning(ID, summary, REMEDY)
    } else {
        Check::ok(ID, summary)
    }
}

fn heads(differing_offices: Vec<String>) -> Check {
    const ID: &str = "automerge_heads";
    if differing_offices.is_empty() {
        return Check::ok(ID, "No peer with the same entries has reported other Automerge heads.");
    }
    Check::error(
        ID,
        format!(
            "These offices have derived other Automerge heads from the same entries: {}.",
            doctor::list(differing_offices)
        ),
        "At the office that differs from most others, or at both if there are two, stop the node, delete automerge-network.redb and \
         start it again. Then have that office's Automerge apps load a fresh copy.",
    )
}

fn ignored_edits(urls: Vec<String>) -> Option<Check> {
    if urls.is_empty() {
        return None;
    }
    Some(Check::warning(
        "automerge_edits",
        format!(
            "The apps with these Automerge URLs have changed their synced copy, and no office has those edits: {}.",
            doctor::list(urls)
        ),
        "Make each app submit drafts, repeat its edits in one, and load a fresh copy. This warning ends when you remove the URL \
         with `fasti feed remove`, or restart the node.",
    ))
}

/// The names of the members whose heads differ.
async fn differing_offices(app: &AppState, document: &NetworkDocument) -> Vec<String> {
    let differing = document.differing_peers();
    if differing.is_empty() {
        return Vec::new();
    }

    let Ok(status) = app.handle.ask(StatusWithoutConflicts).await else { return Vec::new() };
    let members = status.members.into_iter().filter(|member| differing.contains(&member.office));
    members.map(|member| member.name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::doctor::CheckStatus;

    #[test]
    fn the_size_warns_at_four_fifths_and_fails_beyond_the_limit() {
        use CheckStatus::{Error, Ok, Warning};
        let sizes = [0, 15_999_999, 16_000_000, 20_000_000, 20_000_001];
        assert_eq!(sizes.map(|count| size(count).status), [Ok, Ok, Warning, Warning, Error]);
    }
}
