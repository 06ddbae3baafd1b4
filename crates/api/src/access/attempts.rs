//! Rate-limits failed logins by address, with exponential backoff. Time is an argument, so tests need not wait.
//!
//! Tokens and app passwords have more than 128 random bits and are cheap to check, so valid ones bypass the limit. The
//! delay slows programs with an outdated password, and keeps failures from flooding the log. Chosen passwords can be
//! guessed, so [`Guesses`] also limits them.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The failed attempts that cause no delay. A client with an old password tries once or twice, and users mistype.
const UNDELAYED_ATTEMPTS: u32 = 5;

/// The first delay. It doubles with every further failed attempt.
const DELAY_MIN: Duration = Duration::from_secs(1);

/// A longer delay would only keep an app from telling its user what is wrong.
const DELAY_MAX: Duration = Duration::from_secs(5 * 60);

/// A count is reset after this time without a failed attempt.
const RESET_AFTER: Duration = Duration::from_secs(60 * 60);

/// The most sources in memory, about 200 kB. Beyond that, the one with the oldest last failure is evicted.
const REMEMBERED_MAX: usize = 4096;

/// The origin of an attempt: an IPv4 address, or an IPv6 /64 network, which is what one subscriber gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClientNetwork(IpAddr);

impl From<IpAddr> for ClientNetwork {
    fn from(address: IpAddr) -> Self {
        Self(match address.to_canonical() {
            IpAddr::V6(address) if !address.is_loopback() => {
                Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into()
            }
            address => address,
        })
    }
}

impl std::fmt::Display for ClientNetwork {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// The failed attempts of each source.
#[derive(Default)]
pub(crate) struct Attempts(Mutex<BTreeMap<ClientNetwork, Failures>>);

/// The number of failed attempts, and the time of the last.
struct Failures {
    times: u32,
    last: Instant,
}

impl Failures {
    fn is_forgotten(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.last) >= RESET_AFTER
    }

    /// The remaining delay before the next attempt, if any.
    fn wait(&self, now: Instant) -> Option<Duration> {
        if self.is_forgotten(now) {
            return None;
        }

        let doublings = self.times.checked_sub(UNDELAYED_ATTEMPTS)?;
        let delay = DELAY_MIN.saturating_mul(1 << doublings.min(16)).min(DELAY_MAX);
        let left = delay.saturating_sub(now.saturating_duration_since(self.last));
        (!left.is_zero()).then_some(left)
    }
}

impl Attempts {
    /// Counts a failed attempt. If it came during a delay, returns the remaining delay instead.
    pub(crate) fn wrong(&self, source: ClientNetwork, now: Instant) -> Option<Duration> {
        let mut sources = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(wait) = sources.get(&source).and_then(|failures| failures.wait(now)) {
            return Some(wait);
        }

        if sources.len() >= REMEMBERED_MAX && !sources.contains_key(&source) {
            make_room(&mut sources, now);
        }
        let failures = sources.entry(source).or_insert(Failures { times: 0, last: now });
        if failures.is_forgotten(now) {
            failures.times = 0;
        }
        failures.times = failures.times.saturating_add(1);
        failures.last = now;

        if let Some(wait) = failures.wait(now) {
            // The user name is not logged, because users sometimes type their password there.
            tracing::warn!(%source, wait_s = wait.as_secs(), "repeated failed logins");
        }
        None
    }
}

/// Failed attempts at each chosen password, from any address. It has entries only for passwords
/// that existed in the last hour, and never evicts one early.
#[derive(Default)]
pub(crate) struct Guesses(Mutex<BTreeMap<String, Failures>>);

impl Guesses {
    /// Counts an attempt as failed in advance, so that parallel attempts gain nothing. Returns the
    /// remaining delay instead if the attempt is too early.
    pub(crate) fn begin(&self, password_id: &str, now: Instant) -> Option<Duration> {
        let mut passwords = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(wait) = passwords.get(password_id).and_then(|failures| failures.wait(now)) {
            return Some(wait);
        }
        passwords.retain(|_, failures| !failures.is_forgotten(now));
        let times = passwords.get(password_id).map_or(0, |failures| failures.times);
        passwords
            .insert(password_id.into(), Failures { times: times.saturating_add(1), last: now });
        None
    }

    pub(crate) fn succeeded(&self, password_id: &str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(password_id);
    }
}

fn make_room(sources: &mut BTreeMap<ClientNetwork, Failures>, now: Instant) {
    sources.retain(|_, failures| !failures.is_forgotten(now));
    if sources.len() >= REMEMBERED_MAX {
        let quietest = sources.iter().min_by_key(|(_, failures)| failures.last);
        if let Some(source) = quietest.map(|(source, _)| *source) {
            sources.remove(&source);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(text: &str) -> ClientNetwork {
        text.parse::<IpAddr>().unwrap().into()
    }

    #[test]
    fn whoever_is_wrong_again_waits_twice_as_long() {
        let (attempts, mut now) = (Attempts::default(), Instant::now());
        let (here, there) = (source("192.0.2.1"), source("192.0.2.2"));
        for _ in 0..UNDELAYED_ATTEMPTS {
            assert_eq!(attempts.wrong(here, now), None);
        }
        for seconds in [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300] {
            let wait = Duration::from_secs(seconds);
            assert_eq!(attempts.wrong(here, now), Some(wait));
            let nearly = now + wait - Duration::from_nanos(1);
            assert_eq!(attempts.wrong(here, nearly), Some(Duration::from_nanos(1)));
            now += wait;
            assert_eq!(attempts.wrong(here, now), None);
        }
        assert_eq!(attempts.wrong(there, now), None, "others have nothing to do with it");
        assert_eq!(attempts.wrong(here, now + RESET_AFTER), None);
        assert_eq!(attempts.wrong(here, now + RESET_AFTER), None, "it begins anew");
    }

    #[test]
    fn guesses_at_one_password_slow_down_until_one_succeeds() {
        let (guesses, now, second) = (Guesses::default(), Instant::now(), Duration::from_secs(1));
        for _ in 0..UNDELAYED_ATTEMPTS {
            assert_eq!(guesses.begin("ann", now), None);
        }
        assert_eq!(guesses.begin("ann", now), Some(second));
        assert_eq!(guesses.begin("bob", now), None);
        assert_eq!(guesses.begin("ann", now + second), None);
        assert_eq!(guesses.begin("ann", now + second), Some(2 * second));
        guesses.succeeded("ann");
        assert_eq!(guesses.begin("ann", now + second), None);
    }

    #[test]
    fn one_subscriber_is_one_source() {
        assert_eq!(source("2001:db8::1"), source("2001:db8::ffff:1"));
        assert_ne!(source("2001:db8::1"), source("2001:db8:0:1::1"));
        assert_eq!(source("::ffff:192.0.2.1"), source("192.0.2.1"));
        assert_ne!(source("::1"), source("::2"));
    }

    #[test]
    fn a_flood_of_sources_takes_no_more_memory() {
        let (attempts, start) = (Attempts::default(), Instant::now());
        let nth = |n: u32| ClientNetwork::from(IpAddr::from(std::net::Ipv4Addr::from_bits(n)));
        let count = 2 * REMEMBERED_MAX as u32;
        for n in 0..count {
            attempts.wrong(nth(n), start + Duration::from_millis(n.into()));
        }
        let sources = attempts.0.lock().unwrap();
        assert_eq!(sources.len(), REMEMBERED_MAX);
        assert!(sources.contains_key(&nth(count - 1)), "the quietest goes first");
    }
}
