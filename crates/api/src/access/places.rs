//! Shares the connection limit among clients. At the limit, a new connection evicts an unauthenticated one, or else one
//! from the busiest address or its own. Idle connections or one address therefore cannot lock out other clients.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use tokio::sync::Notify;

use super::attempts::ClientNetwork;

/// The open connections. Each holds one *place*.
pub(crate) struct ConnectionPermits {
    limit: usize,
    table: Mutex<Table>,
}

#[derive(Default)]
struct Table {
    next_number: u64,
    connections: BTreeMap<u64, Connection>,
}

struct Connection {
    source: ClientNetwork,
    /// The time of its last request, or else the time at which it opened.
    used: Instant,
    is_authenticated: bool,
    evicted: Arc<Notify>,
}

/// A connection's place. Dropping it frees the place.
pub(crate) struct ConnectionPermit {
    places: Arc<ConnectionPermits>,
    number: u64,
    evicted: Arc<Notify>,
}

/// Some connections of one source.
struct Share {
    count: usize,
    /// The number of the one that has been idle the longest, and the time of its last use.
    idlest: u64,
    idle_since: Instant,
}

impl ConnectionPermits {
    pub(crate) fn new(limit: usize) -> Arc<Self> {
        Arc::new(Self { limit, table: Mutex::default() })
    }

    /// Admits a connection. At the limit, it evicts another if there is a suitable one.
    pub(crate) fn take(self: &Arc<Self>, source: ClientNetwork, now: Instant) -> ConnectionPermit {
        let mut table = self.lock();
        if table.connections.len() >= self.limit
            && let Some(number) = table.choose_eviction(source)
            && let Some(connection) = table.connections.remove(&number)
        {
            connection.evicted.notify_one();
        }

        let number = table.next_number;
        table.next_number += 1;
        let evicted = Arc::new(Notify::new());
        let connection = Connection {
            source,
            used: now,
            is_authenticated: false,
            evicted: Arc::clone(&evicted),
        };
        table.connections.insert(number, connection);
        drop(table);

        ConnectionPermit { places: Arc::clone(self), number, evicted }
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Table {
    /// The connection to close for a new one from `newcomer`.
    fn choose_eviction(&self, newcomer: ClientNetwork) -> Option<u64> {
        if let Some(unauthenticated) = self.largest_share(|connection| !connection.is_authenticated)
        {
            return Some(unauthenticated.idlest);
        }

        // Another source loses a connection only if it has more than the newcomer would then have.
        let busiest = self.largest_share(|_| true)?;
        let own = self.largest_share(|connection| connection.source == newcomer);
        let own_count = own.as_ref().map_or(0, |share| share.count);
        if busiest.count > own_count + 1 {
            return Some(busiest.idlest);
        }
        own.map(|share| share.idlest)
    }

    /// Groups the matching connections by source, and returns the largest group.
    fn largest_share(&self, matches: impl Fn(&Connection) -> bool) -> Option<Share> {
        let mut shares: BTreeMap<ClientNetwork, Share> = BTreeMap::new();
        for (&number, connection) in
            self.connections.iter().filter(|(_, connection)| matches(connection))
        {
            let first = Share { count: 0, idlest: number, idle_since: connection.used };
            let share = shares.entry(connection.source).or_insert(first);
            share.count += 1;
            if connection.used < share.idle_since {
                share.idlest = number;
                share.idle_since = connection.used;
            }
        }
        shares.into_values().max_by_key(|share| share.count)
    }
}

impl ConnectionPermit {
    /// Notes that a request has arrived.
    pub(crate) fn touch(&self, now: Instant) {
        if let Some(connection) = self.places.lock().connections.get_mut(&self.number) {
            connection.used = now;
        }
    }

    /// Notes that a request on this connection was authenticated.
    pub(crate) fn know(&self) {
        if let Some(connection) = self.places.lock().connections.get_mut(&self.number) {
            connection.is_authenticated = true;
        }
    }

    /// Completes when the connection is evicted.
    pub(crate) async fn evicted(&self) {
        self.evicted.notified().await;
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.places.lock().connections.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;
    use std::time::Duration;

    use super::*;

    fn source(last: u8) -> ClientNetwork {
        IpAddr::from([192, 0, 2, last]).into()
    }

    fn is_over(place: &ConnectionPermit) -> bool {
        !place.places.lock().connections.contains_key(&place.number)
    }

    #[test]
    fn silent_strangers_lock_nobody_out() {
        let (places, start) = (ConnectionPermits::new(4), Instant::now());
        let at = |second: u64| start + Duration::from_secs(second);
        let ann = places.take(source(1), at(0));
        ann.know();
        let silent: Vec<ConnectionPermit> =
            (1..4).map(|it| places.take(source(9), at(it))).collect();
        silent[0].touch(at(5));
        let bob = places.take(source(2), at(6));
        assert_eq!(silent.iter().map(is_over).collect::<Vec<_>>(), [false, true, false]);
        assert!(!is_over(&ann) && !is_over(&bob));
        drop(silent);
        assert_eq!(places.lock().connections.len(), 2, "what ended gives nobody else's place back");
    }

    #[test]
    fn whoever_has_a_password_and_all_places_gives_some_to_others() {
        let (places, now) = (ConnectionPermits::new(4), Instant::now());
        let greedy: Vec<ConnectionPermit> = (0..4).map(|_| places.take(source(9), now)).collect();
        greedy.iter().for_each(ConnectionPermit::know);
        let greedier = places.take(source(9), now);
        greedier.know();
        assert_eq!(greedy.iter().filter(|it| is_over(it)).count(), 1, "it takes its own");
        let others = [1, 2].map(|it| {
            let place = places.take(source(it), now);
            place.know();
            place
        });
        assert_eq!(greedy.iter().filter(|it| is_over(it)).count(), 3);
        assert!(!others.iter().any(is_over));
        drop(places.take(source(1), now));
        assert!(is_over(&others[0]) && !is_over(&others[1]), "nobody has more than it would have");
    }
}
