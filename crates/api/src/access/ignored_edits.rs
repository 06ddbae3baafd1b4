//! The Automerge URLs whose clients have changed their synced copy. No office takes such an edit, and the client cannot be told.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::feeds::{Feed, Feeds};

/// The hashes of those URLs, since the node started.
#[derive(Default)]
pub(crate) struct IgnoredEdits(Mutex<BTreeSet<String>>);

impl IgnoredEdits {
    /// Notes an edit by a URL's client, and logs the first.
    pub(crate) fn note(&self, feeds: &Feeds, url: &Feed) {
        if !self.hashes().insert(url.hash.clone()) {
            return;
        }

        let feeds = feeds.list();
        self.hashes().retain(|hash| feeds.values().any(|feed| feed.hash == *hash));
        if let Some((id, feed)) = feeds.iter().find(|(_, feed)| feed.hash == url.hash) {
            tracing::warn!(
                url = label(id, feed),
                "an Automerge client has changed its synced copy, and no office takes such edits; the app must submit a draft"
            );
        }
    }

    /// The labels of the noted URLs that still exist.
    pub(crate) fn urls(&self, feeds: &Feeds) -> Vec<String> {
        let mut feeds = feeds.list();
        let hashes = self.hashes();
        feeds.retain(|_, feed| hashes.contains(&feed.hash));
        feeds.iter().map(|(id, feed)| label(id, feed)).collect()
    }

    fn hashes(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A URL's ID, with its name if it has one.
fn label(id: &str, feed: &Feed) -> String {
    match &feed.name {
        Some(name) => format!("{id} ({name})"),
        None => id.to_owned(),
    }
}
