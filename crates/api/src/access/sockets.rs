//! Limits open WebSockets, which no longer count as HTTP connections.

use std::sync::{Arc, Mutex, PoisonError, Weak};

use crate::http::problem::Problem;

const SOCKETS_MAX: usize = 128;
/// One URL cannot lock out all others.
const PER_URL_MAX: usize = 32;

#[derive(Default)]
pub(crate) struct Sockets(Mutex<Vec<Weak<str>>>);

impl Sockets {
    /// Counts a socket for the URL with this hash, until the result is dropped.
    pub(crate) fn admit(&self, url: &str) -> Result<Arc<str>, Problem> {
        let mut open = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        open.retain(|socket| socket.strong_count() > 0);
        let same_url = open.iter().filter_map(Weak::upgrade).filter(|other| **other == *url);
        if open.len() >= SOCKETS_MAX || same_url.count() >= PER_URL_MAX {
            return Err(Problem::unavailable(format!(
                "too many Automerge connections; the limits are {PER_URL_MAX} for each URL and {SOCKETS_MAX} in all"
            )));
        }
        let slot = Arc::from(url);
        open.push(Arc::downgrade(&slot));
        Ok(slot)
    }
}
