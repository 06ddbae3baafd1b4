//! One thing that a user does at an office.

use std::fmt;

use super::content::Field;

pub(super) const OFFICES: [&str; 3] = ["Core", "Denver", "Boston"];
pub(super) const EVERY_OFFICE: [usize; 3] = [0, 1, 2];
pub(super) const APPROVERS: [usize; 2] = [0, 1];

/// Every title starts with the ID, so that events in any output can be traced to their policy.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PolicyId(pub(super) usize);

#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) office: usize,
    pub(super) policy: PolicyId,
    pub(super) action: Action,
}

#[derive(Clone, Debug)]
pub(super) enum Action {
    /// Creates or changes a policy. Without fields, it saves the version that the input shows.
    Edit(Input, Vec<Field>),
    Propose(Client),
    Approve(Client, Option<PolicyId>),
    Reject(Client),
    Withdraw(Client),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Client {
    Api,
    Cli,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Input {
    Publish,
    Put,
    Patch,
    Delete,
    CliPublish,
    CliEvent,
    Import,
    CalDavPut,
    CalDavDelete,
    SyncedEdit,
    SyncedDelete,
}

impl Input {
    pub(super) const ALL: [Self; 11] = [
        Self::Publish,
        Self::Put,
        Self::Patch,
        Self::Delete,
        Self::CliPublish,
        Self::CliEvent,
        Self::Import,
        Self::CalDavPut,
        Self::CalDavDelete,
        Self::SyncedEdit,
        Self::SyncedDelete,
    ];

    /// Whether the user starts from the effective version instead of the working copy.
    pub(super) fn is_calendar(self) -> bool {
        matches!(self, Self::CalDavPut | Self::CalDavDelete | Self::SyncedEdit | Self::SyncedDelete)
    }
}

impl PolicyId {
    pub(super) fn uid(self) -> String {
        format!("policy-{self}")
    }

    /// The first ID in a text.
    pub(super) fn find(text: &str) -> Option<Self> {
        let mut words = text.split(|letter: char| !letter.is_ascii_alphanumeric());
        words.find_map(|word| word.strip_prefix('P')?.parse().ok()).map(Self)
    }
}

impl fmt::Display for PolicyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "P{}", self.0)
    }
}

impl fmt::Debug for PolicyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "  {} at {}: {:?}", self.policy, OFFICES[self.office], self.action)
    }
}
