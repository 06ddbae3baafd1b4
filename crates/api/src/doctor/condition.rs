//! Sums up an external system's state, queue and gaps in one word.

use fasti_model::command::{SubscriptionView, SystemView};
use fasti_replication::notice::systems::SystemState;
use schemars::JsonSchema;
use serde::Serialize;

/// The same limit as in the alert rule for this office's systems.
const UNCONFIRMED_MAX_MS: i64 = 15 * 60_000;

/// The most important fact about a system. The first that applies is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "SystemCondition")]
pub(crate) enum Condition {
    /// It reported that it no longer exists.
    Gone,
    /// Nothing is sent to it.
    Paused,
    /// Every attempt fails, or the last test failed.
    Failing,
    /// It cannot be read, or holds changes for a decision. Only its own office knows this.
    NeedsAttention,
    /// A delivery has failed for five days.
    Dead,
    /// A delivery has failed, and is retried. Only its own office knows this.
    Retrying,
    /// A delivery has been unconfirmed for 15 minutes.
    Late,
    /// It lacks policies, and gets them only through a replay.
    Missing,
    /// Its office is unreachable, so its last report may be outdated.
    Unknown,
    /// Changes are on their way to it, or to its office.
    Sending,
    /// It was added after some policies, and only its own office knows whether it got them.
    MaybeMissing,
    /// It has confirmed everything.
    UpToDate,
}

/// The facts that decide a [`Condition`].
pub(crate) struct Signs {
    pub(crate) state: SystemState,
    pub(crate) pending: u64,
    pub(crate) dead: u64,
    pub(crate) unconfirmed_since: Option<i64>,
    pub(crate) has_read_error: bool,
    pub(crate) has_delivery_error: bool,
    pub(crate) gap: Gap,
    pub(crate) contact: Contact,
}

/// Whether a system lacks policies that are not queued for it.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Gap {
    #[default]
    None,
    Possible,
    Certain,
}

/// How well this node knows a system's office.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Contact {
    Current,
    /// The office lacks entries, so it has not queued them yet.
    Behind,
    Lost,
}

impl Signs {
    /// From another office's status notice.
    pub(crate) fn reported(system: &SystemView) -> Self {
        Self {
            state: system.state,
            pending: system.pending,
            dead: system.dead,
            unconfirmed_since: system.unconfirmed_since,
            has_read_error: false,
            has_delivery_error: false,
            gap: Gap::None,
            contact: Contact::Current,
        }
    }

    /// From one of this node's queues. A backlog counts as one delivery, as in a notice.
    pub(crate) fn own(subscription: &SubscriptionView, has_read_error: bool) -> Self {
        Self {
            state: subscription.state,
            pending: subscription.pending + u64::from(subscription.backlog),
            dead: subscription.dead,
            unconfirmed_since: subscription.unconfirmed_since,
            has_read_error,
            has_delivery_error: subscription.problem.is_some() && subscription.pending > 0,
            gap: Gap::None,
            contact: Contact::Current,
        }
    }
}

impl Condition {
    /// `now` is a Unix time in milliseconds.
    pub(crate) fn of(signs: &Signs, now: i64) -> Self {
        let is_old = |since| now.saturating_sub(since) > UNCONFIRMED_MAX_MS;
        let is_late = signs.unconfirmed_since.is_some_and(is_old);
        let awaits_changes = signs.pending > 0 || signs.contact == Contact::Behind;

        match signs.state {
            SystemState::Gone => Self::Gone,
            SystemState::Paused => Self::Paused,
            SystemState::Failing => Self::Failing,
            SystemState::Active if signs.has_read_error => Self::NeedsAttention,
            SystemState::Active if signs.dead > 0 => Self::Dead,
            SystemState::Active if signs.has_delivery_error => Self::Retrying,
            SystemState::Active if is_late => Self::Late,
            SystemState::Active if signs.gap == Gap::Certain => Self::Missing,
            SystemState::Active if signs.contact == Contact::Lost => Self::Unknown,
            SystemState::Active if awaits_changes => Self::Sending,
            SystemState::Active if signs.gap == Gap::Possible => Self::MaybeMissing,
            SystemState::Active => Self::UpToDate,
        }
    }
}
