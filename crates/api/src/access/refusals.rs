//! Rate-limits the refusals in the audit log by user and by address, so that one client's refusals cannot hide
//! another's.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::attempts::ClientNetwork;

/// The most records of one user's refusals in a minute.
const PER_USER_MAX: u64 = 100;
/// The same for the unauthenticated requests from one address.
const PER_ADDRESS_MAX: u64 = 10;
/// The most such addresses that get records in a minute.
const ADDRESSES_MAX: usize = 20;
const MINUTE: Duration = Duration::from_secs(60);

/// The sender of a refused request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RefusedCaller {
    User(String),
    /// An unauthenticated client.
    Anonymous(ClientNetwork),
}

/// Counts the recent refusals.
#[derive(Default)]
pub(crate) struct Refusals(Mutex<Option<Window>>);

/// The counts of one minute, which begins with a refusal.
struct Window {
    since: Instant,
    recorded: BTreeMap<RefusedCaller, u64>,
    unrecorded: u64,
}

impl Refusals {
    /// Counts a refusal, and returns `None` if it gets no record. The first refusal of a window returns the number that went
    /// unrecorded in the previous window, and later ones return zero.
    pub(crate) fn count(&self, caller: RefusedCaller, now: Instant) -> Option<u64> {
        let mut current = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(window) = &mut *current
            && now.duration_since(window.since) < MINUTE
        {
            if !window.has_room_for(&caller) {
                window.unrecorded += 1;
                return None;
            }
            *window.recorded.entry(caller).or_default() += 1;
            return Some(0);
        }

        let unrecorded = current.as_ref().map_or(0, |previous| previous.unrecorded);
        *current =
            Some(Window { since: now, recorded: BTreeMap::from([(caller, 1)]), unrecorded: 0 });
        Some(unrecorded)
    }
}

impl Window {
    fn has_room_for(&self, caller: &RefusedCaller) -> bool {
        match (caller, self.recorded.get(caller)) {
            (RefusedCaller::User(_), None) => true,
            (RefusedCaller::User(_), Some(count)) => *count < PER_USER_MAX,
            (RefusedCaller::Anonymous(_), Some(count)) => *count < PER_ADDRESS_MAX,
            (RefusedCaller::Anonymous(_), None) => {
                let addresses = self
                    .recorded
                    .keys()
                    .filter(|other| matches!(other, RefusedCaller::Anonymous(_)));
                addresses.count() < ADDRESSES_MAX
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    #[test]
    fn whoever_is_refused_all_the_time_fills_no_disk_and_hides_nobody() {
        let (refusals, start) = (Refusals::default(), Instant::now());
        let stranger = |it: u8| RefusedCaller::Anonymous(IpAddr::from([192, 0, 2, it]).into());
        let count = |caller: &RefusedCaller| refusals.count(caller.clone(), start);
        let recorded = (0..1000).filter(|_| count(&stranger(1)).is_some()).count() as u64;
        assert_eq!(recorded, PER_ADDRESS_MAX);
        assert_eq!(count(&stranger(2)), Some(0));
        let strangers = (3..255).filter(|it| count(&stranger(*it)).is_some()).count();
        assert_eq!(strangers, ADDRESSES_MAX - 2);
        assert_eq!(count(&RefusedCaller::User("ann".into())), Some(0));
        let unrecorded = 1000 - PER_ADDRESS_MAX + (255 - 3) - strangers as u64;
        assert_eq!(refusals.count(stranger(1), start + MINUTE), Some(unrecorded));
        assert_eq!(refusals.count(stranger(1), start + MINUTE), Some(0));
    }
}
