//! Logs when an external system starts to fail, periodically while it fails, and when it recovers. `fasti system
//! deliveries` has the details of pending deliveries.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_model::systems::{Outcome, Subscription, SubscriptionId, Tried};

/// The first pause between two warnings about a failing system, which then doubles. It also follows a recovery, because a
/// system that refuses one event and accepts the others keeps alternating between the two states.
const PAUSE: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(crate) struct SystemLog(BTreeMap<SubscriptionId, System>);

#[derive(Default)]
struct System {
    name: String,
    /// The time of the first failure since the last success, and the number of failed attempts.
    failing: Option<(Instant, u64)>,
    /// Whether the current failure was logged.
    is_logged: bool,
    quiet_until: Option<Instant>,
}

/// A change to log, with the number of failed attempts.
#[derive(Debug, PartialEq, Eq)]
enum News {
    Fails { attempts: u64 },
    Works { after: Duration, attempts: u64 },
}

impl SystemLog {
    /// Updates the systems' names, and forgets those that were removed.
    pub(crate) fn set_subscriptions(&mut self, all: &[Arc<Subscription>]) {
        self.0.retain(|id, _| all.iter().any(|subscription| subscription.id == *id));
        for subscription in all {
            self.0.entry(subscription.id).or_default().name.clone_from(&subscription.name);
        }
    }

    pub(crate) fn tried(&mut self, tried: &Tried, now: Instant) {
        let Some(state) = self.0.get_mut(&tried.subscription) else { return };
        let system = &state.name.clone();
        let event = &tried.uid;
        match &tried.outcome {
            Outcome::Confirmed { .. } => {
                if let Some(News::Works { after, attempts }) = state.succeeded(now) {
                    let after_s = after.as_secs();
                    tracing::info!(system, after_s, attempts, "an external system has recovered");
                }
            }
            Outcome::Skipped { .. } => {}
            Outcome::Failed { reason, .. } | Outcome::Open { reason, .. } => {
                if let Some(News::Fails { attempts }) = state.failed(now) {
                    tracing::warn!(
                        system,
                        event,
                        attempts,
                        reason,
                        "an external system is not confirming deliveries; retrying"
                    );
                }
            }
            Outcome::Gone { reason } => {
                tracing::warn!(
                    system,
                    reason,
                    "an external system reports that it is permanently gone"
                );
            }
        }
    }
}

impl System {
    fn failed(&mut self, now: Instant) -> Option<News> {
        let (since, attempts) = self.failing.get_or_insert((now, 0));
        *attempts += 1;
        if self.quiet_until.is_some_and(|until| now < until) {
            return None;
        }
        self.is_logged = true;
        // Waiting as long as it has failed so far doubles the pause: warnings come after 0, 10, 20, 40 and 80 minutes.
        self.quiet_until = Some(now + PAUSE.max(now - *since));
        Some(News::Fails { attempts: *attempts })
    }

    fn succeeded(&mut self, now: Instant) -> Option<News> {
        let (since, attempts) = self.failing.take()?;
        // A recovery is logged only if its failure was.
        if !std::mem::take(&mut self.is_logged) {
            return None;
        }
        self.quiet_until = Some(now + PAUSE);
        Some(News::Works { after: now - since, attempts })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_system_that_is_down_for_a_day_makes_a_few_lines() {
        let (start, mut system) = (Instant::now(), System::default());
        let mut told = Vec::new();
        for minute in 0..24 * 60 {
            if system.failed(start + Duration::from_secs(60 * minute)).is_some() {
                told.push(minute);
            }
        }
        assert_eq!(told, [0, 10, 20, 40, 80, 160, 320, 640, 1280]);
        let end = Duration::from_secs(24 * 60 * 60);
        assert_eq!(
            system.succeeded(start + end),
            Some(News::Works { after: end, attempts: 24 * 60 })
        );
        assert_eq!(system.succeeded(start + end), None);
    }

    #[test]
    fn one_event_that_is_refused_among_many_is_no_line_each_time() {
        let (start, mut system) = (Instant::now(), System::default());
        let lines = (0..600).map(|second| {
            let now = start + Duration::from_secs(second);
            usize::from(system.failed(now).is_some()) + usize::from(system.succeeded(now).is_some())
        });
        assert_eq!(lines.sum::<usize>(), 2);
    }
}
