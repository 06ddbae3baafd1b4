//! Selects the reads of named tokens that the audit log records. Recording all of them would add a disk sync to each.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::attempts::ClientNetwork;

const INTERVAL: Duration = Duration::from_secs(3600);
/// At this limit the oldest reads are forgotten, so some are recorded again early.
const REMEMBERED_MAX: usize = 4096;

/// The time of the last recorded read, by token, address and collection.
#[derive(Default)]
pub(crate) struct TokenReads(Mutex<BTreeMap<(String, ClientNetwork, String), Instant>>);

impl TokenReads {
    /// Whether this is a token's first read of a collection, such as `/v1/events`, from an address within an hour.
    pub(crate) fn is_first(
        &self,
        token: &str,
        source: ClientNetwork,
        path: &str,
        now: Instant,
    ) -> bool {
        let collection = path.strip_prefix("/v1/").and_then(|rest| rest.split('/').next());
        let Some(collection) = collection else { return false };
        let key = (token.to_owned(), source, collection.to_owned());
        let mut recorded = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if recorded.get(&key).is_some_and(|last| now.duration_since(*last) < INTERVAL) {
            return false;
        }
        recorded.insert(key, now);
        if recorded.len() > REMEMBERED_MAX {
            let oldest = recorded.values().min().copied();
            recorded.retain(|_, last| Some(*last) != oldest);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    #[test]
    fn each_token_address_and_collection_is_recorded_once_an_hour() {
        let (reads, now) = (TokenReads::default(), Instant::now());
        let [here, there] = [1, 2].map(|last| ClientNetwork::from(IpAddr::from([192, 0, 2, last])));
        assert!(reads.is_first("crm", here, "/v1/events", now));
        assert!(!reads.is_first("crm", here, "/v1/events/a", now + INTERVAL / 2));
        assert!(reads.is_first("crm", there, "/v1/events", now));
        assert!(reads.is_first("erp", here, "/v1/events", now));
        assert!(reads.is_first("crm", here, "/v1/report", now));
        assert!(reads.is_first("crm", here, "/v1/events", now + INTERVAL));
        assert!(!reads.is_first("crm", here, "/metrics", now));
    }
}
