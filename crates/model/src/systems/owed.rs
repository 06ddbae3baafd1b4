//! Pending deliveries and their retry schedule. An event's newest state stays pending until it is confirmed.

use fasti_base::ids::EntryHash;
use fasti_base::time::{Rng, SECOND};
use serde::{Deserialize, Serialize};

/// The pause after the first failure of a delivery or a target. Each further one is half as long again, so that a delivery
/// with a dozen random failures still arrives within minutes.
const PAUSE: u64 = SECOND / 2;
/// The longest pause between two attempts, so that a system that comes back is noticed within the hour.
const PAUSE_MAX: u64 = 3600 * SECOND;
/// The longest pause of all of a target's retries. It is shorter, because only one of them follows it.
const TARGET_PAUSE_MAX: u64 = 600 * SECOND;
/// After this many consecutive failures, a target gets one attempt at a time until one succeeds.
const FAILURES_MAX: u32 = 16;
/// After this many milliseconds, a failing delivery is labeled as dead, and is still retried. It covers a long weekend, and a
/// day for repairs.
pub const DEAD_AFTER: i64 = 5 * 86_400_000;
/// The maximum length of a target's stored error message.
pub const PROBLEM_BYTES_MAX: usize = 300;

/// The finality of an event's state.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum DeliveryState {
    /// Some offices may not hold it yet, or some of its bookings are not settled.
    Tentative,
    /// All offices hold it, and all its bookings are settled.
    Settled,
    /// One of its bookings is displaced.
    Displaced,
    /// The event is canceled.
    Cancelled,
}

impl DeliveryState {
    /// The name used in payloads.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Tentative => "tentative",
            Self::Settled => "settled",
            Self::Displaced => "displaced",
            Self::Cancelled => "cancelled",
        }
    }
}

/// A pending delivery of an event's newest state to one system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owed {
    /// Rises with every state of the event.
    pub version: u64,
    /// The change type, such as `policy_start`.
    pub kind: String,
    /// When this state arose, by this node's clock (Unix milliseconds).
    pub made: i64,
    /// Since when the event has been unconfirmed, possibly in an earlier state.
    pub since: i64,
    /// How often this state was tried.
    pub attempts: u32,
    /// When it is tried again (milliseconds since 1970).
    pub next: i64,
    /// Why the last attempt failed.
    pub problem: String,
    /// When it was labeled as dead, because it had failed for five days.
    pub dead: Option<i64>,
    /// The older version that the receiver reported in its last response, if it did. A row has it after the other fields.
    #[serde(skip)]
    pub behind: Option<u64>,
}

impl Owed {
    /// A delivery without attempts, which is due at `wall` (Unix milliseconds).
    pub fn new(version: u64, kind: &str, wall: i64) -> Self {
        Self {
            version,
            kind: kind.to_owned(),
            made: wall,
            since: wall,
            attempts: 0,
            next: wall,
            problem: String::new(),
            dead: None,
            behind: None,
        }
    }
}

/// The newest state that a system confirmed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Confirmed {
    /// The version that the system confirmed.
    pub version: u64,
    /// The change type.
    pub kind: String,
    /// How final it was.
    pub state: DeliveryState,
    /// The time of confirmation, by this node's clock (Unix milliseconds).
    pub at: i64,
    /// How many attempts it took.
    pub attempts: u32,
    /// The version that the system reported as applied, if any.
    pub applied: Option<String>,
}

/// The last version of an event that this node and a two-way system shared. Any later difference in the system's copy
/// is an edit that was made there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agreed {
    /// The latest entries that had changed it.
    pub heads: Vec<EntryHash>,
    /// The connector's record of the copy's location and content. If it is a
    /// [`SplitReceipt`](super::receipt::SplitReceipt), the core removes its content once the event is erased.
    #[serde(with = "serde_bytes")]
    pub receipt: Vec<u8>,
}

impl Agreed {
    /// The bytes to store.
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).unwrap_or_default()
    }
}

/// The result of a delivery attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The system accepted the delivery.
    Confirmed {
        /// The version that it reported as applied.
        applied: Option<String>,
        /// See [`Agreed::receipt`]. Empty if the connector keeps no state.
        receipt: Vec<u8>,
    },
    /// The delivery failed.
    Failed {
        /// The error message for operators.
        reason: String,
        /// The delay that the target requested for all its deliveries, in microseconds.
        retry_after: Option<u64>,
    },
    /// A webhook's attempt ended without its receiver's answer, so it may still commit, even after a later one.
    Open {
        /// The error message for operators.
        reason: String,
        /// As for [`Outcome::Failed`].
        retry_after: Option<u64>,
    },
    /// The target permanently refuses all deliveries.
    Gone {
        /// The error message for operators.
        reason: String,
    },
    /// The target does not take this event, so nothing was sent. It is neither retried nor confirmed.
    Skipped {
        /// As for [`Outcome::Confirmed`].
        receipt: Vec<u8>,
    },
}

impl Outcome {
    /// Whether the connector returned anything to store about the system's copy.
    pub fn has_receipt(&self) -> bool {
        match self {
            Self::Confirmed { receipt, .. } | Self::Skipped { receipt } => !receipt.is_empty(),
            _ => false,
        }
    }

    /// The version that a confirmation names, if it is older than the one sent.
    pub fn older_version(&self, sent: u64) -> Option<u64> {
        let Self::Confirmed { applied: Some(applied), .. } = self else { return None };
        applied.parse().ok().filter(|applied| *applied < sent)
    }

    /// The problem with such a confirmation.
    pub fn behind(&self, sent: u64) -> Option<String> {
        let applied = self.older_version(sent)?;
        Some(format!(
            "the receiver is behind: it reports applied version {applied}, but was sent {sent}"
        ))
    }
}

/// The delay after this many failed attempts, in microseconds. It is exponential backoff with equal jitter (M. Brooker,
/// "Exponential Backoff and Jitter", 2015).
pub fn pause(attempts: u32, rng: &mut Rng) -> u64 {
    jitter(backoff(attempts, PAUSE_MAX), rng)
}

/// The pause before jitter: [`PAUSE`], and half as long again for each further failure, up to `max`.
fn backoff(times: u32, max: u64) -> u64 {
    let longer = (1..times.min(64)).fold(PAUSE, |pause, _| pause.saturating_mul(3) / 2);
    longer.min(max)
}

/// A random pause between half of this one and all of it.
fn jitter(pause: u64, rng: &mut Rng) -> u64 {
    pause / 2 + rng.below(pause / 2 + 1)
}

/// A circuit breaker, which slows the retries to a target that keeps failing.
#[derive(Clone, Debug, Default)]
pub struct Breaker {
    /// Failures since the last success.
    failures: u32,
    /// The number of pauses since then.
    pauses: u32,
}

impl Breaker {
    /// Whether the target gets only one attempt at a time.
    pub fn is_open(&self) -> bool {
        self.failures >= FAILURES_MAX
    }

    /// Closes the breaker, and forgets the earlier failures.
    pub fn succeeded(&mut self) {
        *self = Self::default();
    }

    /// Counts a failure. Returns how long all retries must pause, if the breaker is open.
    pub fn failed(&mut self, rng: &mut Rng) -> Option<u64> {
        self.failures = self.failures.saturating_add(1);
        if !self.is_open() {
            return None;
        }
        self.pauses = self.pauses.saturating_add(1);
        Some(jitter(backoff(self.pauses, TARGET_PAUSE_MAX), rng))
    }
}

/// Limits a target's `Retry-After` to the longest pause between attempts.
pub fn heeded(retry_after: u64) -> u64 {
    retry_after.min(PAUSE_MAX)
}
