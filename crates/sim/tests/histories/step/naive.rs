//! The steps of the naive user, who passes no option, reads no warning and runs no replay.

use std::fmt;

use super::{Format, Office};

/// A history has one naive user at most. Her other steps do nothing until she has subscribed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NaiveStep {
    /// She sends a name and a URL. The Python client adds the plain format.
    Subscribe(Office, Format),
    /// Her listener behaves like this until the next such step, or the end of the history.
    Become(Condition),
    /// Her database is locked for the next delivery of each policy, which commits this many seconds late.
    Stall { seconds: i64, symptom: Symptom },
    /// She moves to a new URL with an empty table.
    Replace,
    /// Her listener rejects every later delivery of this policy.
    Reject(&'static str),
    /// This many policies that she rejects are published, and then one that she accepts. It takes place after the last
    /// check, whose oracles know three policies.
    RejectMany(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Condition {
    Working,
    Down,
    /// A gateway answers every request with status 200 and a form.
    BehindSignIn,
}

/// What the node sees of a stalled request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Symptom {
    /// No response. The request is in flight until the node's timeout, or its restart.
    Silence,
    GatewayTimeout,
}

impl fmt::Display for NaiveStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Subscribe(office, format) => {
                write!(f, "A naive user subscribes at {office}: {format:?}")
            }
            Self::Become(condition) => write!(f, "Her listener becomes {condition:?}"),
            Self::Stall { seconds, symptom } => {
                write!(f, "Her listener's next commits are {seconds} seconds late: {symptom:?}")
            }
            Self::Replace => write!(f, "She moves to a new URL with an empty table"),
            Self::Reject(policy) => write!(f, "Her listener rejects {policy} from now on"),
            Self::RejectMany(count) => {
                write!(f, "In the end, {count} policies that she rejects precede a good one")
            }
        }
    }
}
