//! Remembers, in memory only, two facts about the Automerge clients that sync over WebSockets.
//!
//! - The address of each user who edits. Their edits are written to the log later, and the audit record needs it then.
//! - Each read-only URL whose client has changed its copy anyway. Those changes are never saved, so the URL is reported
//!   for a day.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::attempts::ClientNetwork;

/// How long a read-only URL is reported after a client with edits last used it.
const STRAY_EDITS_REPORTED: Duration = Duration::from_secs(24 * 3600);

#[derive(Default)]
pub(crate) struct AutomergeClients(Mutex<Seen>);

#[derive(Default)]
struct Seen {
    /// The address from which each user last sent changes.
    editors: BTreeMap<String, ClientNetwork>,
    /// When and from where each read-only URL last had a client with edits, by the URL's hash.
    stray_edits: BTreeMap<String, (Instant, ClientNetwork)>,
}

impl AutomergeClients {
    pub(crate) fn note_editor(&self, user: &str, source: ClientNetwork) {
        self.seen().editors.insert(user.to_owned(), source);
    }

    pub(crate) fn address_of(&self, user: &str) -> Option<ClientNetwork> {
        self.seen().editors.get(user).copied()
    }

    /// Returns whether the URL was not reported yet.
    pub(crate) fn note_stray_edits(&self, url: &str, source: ClientNetwork) -> bool {
        self.seen().stray_edits.insert(url.to_owned(), (Instant::now(), source)).is_none()
    }

    /// The address of the last client with edits, while a read-only URL is reported.
    pub(crate) fn stray_edits(&self, url: &str) -> Option<ClientNetwork> {
        self.seen().stray_edits.get(url).map(|(_, source)| *source)
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        let mut seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        seen.stray_edits.retain(|_, (time, _)| time.elapsed() < STRAY_EDITS_REPORTED);
        seen
    }
}
