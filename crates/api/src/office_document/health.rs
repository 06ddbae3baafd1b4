//! The checks of `fasti doctor` and the metric for the office's Automerge document. There are none if it is disabled.
//!
//! They report failed updates, and clients that edit their copy although their URL is read-only. Such a URL is stored as a
//! [`Feed`], and identified here by the hash of its secret.

use crate::access::attempts::ClientNetwork;
use crate::access::feeds::Feed;
use crate::doctor::{self, Check};
use crate::services::Metric;
use crate::state::{AppState, ServerState};

/// Operators filter log lines by this released name.
const LOG_TARGET: &str = "fasti_api::v1::automerge::health";

/// Logs a client that has edited through a read-only URL, unless that URL is reported already.
pub(super) fn note_stray_edits(app: &ServerState, feed: &Feed, source: ClientNetwork) {
    if app.automerge_clients.note_stray_edits(&feed.hash, source) {
        let mut feeds = app.feeds.list().into_iter();
        let url = feeds.find(|(_, other)| other.hash == feed.hash).map(|(id, _)| id);
        tracing::warn!(target: LOG_TARGET, url, user = feed.user, from = %source, "a client has edited the Automerge document through a read-only URL; its edits are ignored");
    }
}

pub(crate) fn check_stray_edits(app: &AppState) -> Option<Check> {
    const ID: &str = "automerge_edits";
    app.node.document().ok()?;
    let describe = |(id, feed): (String, Feed)| {
        let source = app.automerge_clients.stray_edits(&feed.hash)?;
        let user = feed.user.map(|author| format!(" of {}", app.people.name_of(&author)));
        Some(format!("{id}{} (from {source})", user.unwrap_or_default()))
    };
    let urls = Vec::from_iter(app.feeds.list().into_iter().filter_map(describe));

    Some(match urls.is_empty() {
        true => Check::ok(ID, "No Automerge client has edited through a read-only URL."),
        false => Check::warning(
            ID,
            format!(
                "Clients of these read-only Automerge URLs have edits that the node ignores: {}.",
                doctor::list(urls)
            ),
            "Those edits can hide updates from that client. Delete its stored copy, and give it a URL from \
             `fasti feed automerge --edit` if it should edit. This warning ends a day later, or when the URL is removed.",
        ),
    })
}

pub(crate) fn check(app: &AppState) -> Option<Check> {
    const ID: &str = "automerge";
    Some(match &*app.node.document().ok()?.error.borrow() {
        None => Check::ok(ID, "No update of the Automerge document is failing."),
        Some(error) => Check::warning(
            ID,
            format!("The last update failed: {error}."),
            "The node retries by itself. If this lasts, check the disk and delete automerge.redb, which the node rebuilds.",
        ),
    })
}

pub(crate) fn metric(app: &AppState) -> Option<Metric> {
    let is_failing = app.node.document().ok()?.error.borrow().is_some();
    let help = "1 if the last update of the Automerge document failed.";
    Some(Metric::gauge("fasti_automerge_failing", help, f64::from(u8::from(is_failing))))
}
