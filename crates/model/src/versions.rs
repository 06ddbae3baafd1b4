//! The versions of a policy that can be compared, and the effects in its history.

use std::str::FromStr;

use fasti_base::ids::EntryHash;
use fasti_policy::effects::Effects;
use jiff::civil::Date;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Decision, SignatureView, WrittenView};

requests! {
    /// The times that edits' authors stated.
    AuthorTimes(AuthorTimes) for Anyone, query = true;
}

/// Asks when the authors of edits made them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AuthorTimes {
    /// The edits' entries.
    pub entries: Vec<EntryHash>,
}

impl AuthorTimes {
    /// Asks about these entries.
    pub fn of(entries: Vec<EntryHash>) -> Self {
        Self { entries }
    }
}

/// An entry in an event's history.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryEntry {
    /// The edit or decision.
    #[serde(flatten)]
    pub edit: WrittenView,
    /// For the decision `withdrawn`: which act it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Withdrawal")]
    pub withdrawal: Option<Withdrawal>,
    /// For a policy: its effects on its day, as far as its author could know them.
    #[serde(flatten)]
    pub effects: Effects,
    /// When its author made the change, if the entry states that (Unix milliseconds). `time` is when it was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "i64")]
    pub changed: Option<i64>,
    /// The author's reason, if there is one. Of the entries that one request wrote, only one has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub reason: Option<String>,
    /// For a policy: the other users' values that lost a conflict which this edit ended. Only editors get them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overruled: Vec<OverruledValue>,
}

/// An edit that overruled other users' values in a policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overruling {
    /// Its author, entry and time.
    pub by: SignatureView,
    /// Its author's reason.
    pub reason: Option<String>,
    /// The values that lost, unless their authors have edited the policy since.
    pub values: Vec<OverruledValue>,
}

/// A value that lost a conflict, or that another user replaced while it awaited approval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OverruledValue {
    /// The field in English, such as `Text from 2027-03-01`.
    pub label: String,
    /// For a policy's field: its name in a payload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub field: Option<String>,
    /// The first day of the amendment that had the value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub amendment: Option<String>,
    /// The value's author.
    pub by: SignatureView,
    /// The value as text, shortened if it is long. Of a policy's text, only the passages that differ.
    pub value: String,
    /// The value that took its place, in the same form.
    pub kept: String,
}

/// The reason for a change or a decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Reason")]
pub struct ReasonView {
    /// The entry, its author and its time.
    pub by: SignatureView,
    /// The decision. Absent for an edit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Decision")]
    pub decision: Option<Decision>,
    /// For the decision `withdrawn`: which act it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Withdrawal")]
    pub withdrawal: Option<Withdrawal>,
    /// The author's text.
    pub reason: String,
}

/// The two acts that share the decision `withdrawn`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Withdrawal {
    /// An approver ended the policy.
    Revoked,
    /// An author ended a proposal.
    Retracted,
}

/// Selects a version of a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VersionName {
    /// The version that applies. A draft or a first proposal has none, and then this is an empty version.
    Adopted,
    /// The working copy.
    Working,
    /// A version that the policy's report lists.
    Number(u64),
    /// The working copy after an entry in the policy's history.
    Entry(EntryHash),
}

/// Selects one change to a policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeName {
    /// An entry in the policy's history. A proposal or a rejection stands for the change that it is about.
    Entry(EntryHash),
    /// The adopted amendment from this day.
    Amendment(Date),
    /// Some of the pending changes, by their exact names.
    Pending(Vec<String>),
}

/// The error for a text that is not a valid [`VersionName`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected adopted, working, a version number or an entry hash, found {0:?}")]
pub struct InvalidVersionName(String);

impl FromStr for VersionName {
    type Err = InvalidVersionName;

    fn from_str(text: &str) -> Result<Self, InvalidVersionName> {
        match text {
            "adopted" => Ok(Self::Adopted),
            "working" => Ok(Self::Working),
            _ => {
                if let Ok(entry) = text.parse() {
                    return Ok(Self::Entry(entry));
                }
                text.parse().map(Self::Number).map_err(|_| InvalidVersionName(text.into()))
            }
        }
    }
}
