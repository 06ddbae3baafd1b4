//! Reports failed updates of the Automerge document, and edits through read-only URLs. There are no checks or metrics if
//! the document is disabled.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::access::attempts::Source;
use crate::access::feeds::Feed;
use crate::doctor::{self, Check};
use crate::services::Metric;
use crate::state::{AppState, ServerState};

/// How long a read-only URL is reported after a client with edits last used it.
const STRAY_EDITS_REPORTED: Duration = Duration::from_secs(24 * 3600);

/// The time and the address at which each read-only URL last had a client with edits, by the URL's hash.
#[derive(Default)]
pub(crate) struct StrayEdits(Mutex<BTreeMap<String, (Instant, Source)>>);

/// Logs a client that has edited through a read-only URL, unless that URL is reported already.
pub(super) fn note_stray_edits(app: &ServerState, feed: &Feed, source: Source) {
    let mut all = app.stray_edits.0.lock().unwrap_or_else(PoisonError::into_inner);
    all.retain(|_, (time, _)| time.elapsed() < STRAY_EDITS_REPORTED);
    if all.insert(feed.hash.clone(), (Instant::now(), source)).is_none() {
        let url = app
            .feeds
            .list()
            .into_iter()
            .find(|(_, other)| other.hash == feed.hash)
            .map(|(id, _)| id);
        tracing::warn!(url, user = feed.user, from = %source, "a client has edited the Automerge document through a read-only URL; its edits are ignored");
    }
}

pub(crate) fn check_stray_edits(app: &AppState) -> Option<Check> {
    const ID: &str = "automerge_edits";
    app.node.document().ok()?;
    let seen = app.stray_edits.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
    let describe = |(id, feed): (String, Feed)| {
        let (_, source) =
            seen.get(&feed.hash).filter(|(time, _)| time.elapsed() < STRAY_EDITS_REPORTED)?;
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
