//! The steps of a user who edits a draft of the network's Automerge document. Each user has one draft for all offices.

use std::fmt;

use serde_json::Value;

use super::{Actor, Fields, Revision, User};

#[derive(Clone, Debug)]
pub(crate) enum DraftStep {
    /// The user replaces their draft with a fork of this office's document.
    Fork(Actor),
    Edit {
        user: User,
        policy: &'static str,
        operations: Vec<Operation>,
    },
    /// The user gives a term the value that it had at the fork.
    Revert {
        user: User,
        policy: &'static str,
        name: &'static str,
    },
    /// The user assigns a term's shown value, if it has a conflict.
    Keep {
        user: User,
        policy: &'static str,
        path: &'static str,
    },
    /// The user keeps the draft, so a later submit can be a retry.
    Submit(Actor),
    Clash(Box<Clash>),
}

/// A user edits a term in a new draft, and a colleague publishes another value before that draft is submitted.
#[derive(Clone, Debug)]
pub(crate) struct Clash {
    pub(crate) policy: &'static str,
    pub(crate) name: &'static str,
    pub(crate) author: Actor,
    pub(crate) drafted: Value,
    pub(crate) timing: Timing,
    pub(crate) colleague: Actor,
    pub(crate) published: Value,
    /// Whether the colleague's office is offline until after the submit.
    pub(crate) is_partitioned: bool,
}

/// When a draft's change is made, compared with a colleague's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Timing {
    Older,
    Newer,
    /// It is made earlier, but has the time 0, which means its arrival.
    Untimed,
}

/// An edit of one policy in a draft.
#[derive(Clone, Debug)]
pub(crate) enum Operation {
    /// Sets a path in the policy's terms. A path has slashes between its keys, and null deletes a key.
    Set(String, Value),
    Revise(&'static str, Vec<Revision>),
    /// Sets the policy to `{terms: ...}`.
    Add(Fields),
}

impl Operation {
    pub(crate) fn set(path: &str, value: impl Into<Value>) -> Self {
        Self::Set(path.into(), value.into())
    }
}

impl fmt::Display for DraftStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fork(by) => write!(f, "{by} starts a draft"),
            Self::Edit { user, policy, operations } => {
                write!(f, "{user:?} edits {policy} in their draft: {operations:?}")
            }
            Self::Revert { user, policy, name } => {
                write!(f, "{user:?} reverts {name} of {policy} in their draft")
            }
            Self::Keep { user, policy, path } => {
                write!(f, "{user:?} keeps the shown {path} of {policy} in their draft")
            }
            Self::Submit(by) => write!(f, "{by} submits their draft"),
            Self::Clash(clash) => write!(f, "A draft clashes with a publication: {clash:?}"),
        }
    }
}
