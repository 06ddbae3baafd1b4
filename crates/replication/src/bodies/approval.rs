//! Statements about the approval of policies.
//!
//! Each is the body of a signed log entry. A proposal or a decision quotes the policy's whole [`content`], so its signature
//! covers exactly the terms that its author saw, whatever is edited concurrently.

use fasti_base::error::Object;
use fasti_base::field;
use fasti_base::level::{Feature, Level};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

/// The maximum number of policies that one approval supersedes.
pub const SUPERSEDED_MAX: usize = 64;

/// The longest reason for a rejection, in bytes.
pub const REASON_BYTES_MAX: usize = 2000;

/// The feature of [`Reject`] and [`Approval::Retract`].
pub const REJECTIONS: Feature = Feature { name: "rejecting policies", level: Level(2) };

/// The members of an event that proposals and decisions omit.
pub const UNSIGNED: [&str; 4] = ["uid", "created", "updated", "fasti:icalendar"];

/// A statement about a policy's approval.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Approval {
    /// Kind 11.
    Propose(Propose),
    /// Kind 12.
    Approve(Approve),
    /// Kind 13.
    Withdraw(Withdraw),
    /// Kind 22.
    Reject(Reject),
    /// Kind 23. Ends only its author's proposals, even if that office is an approver.
    Retract(Withdraw),
}

impl Approval {
    /// The policy's event.
    pub fn uid(&self) -> &str {
        match self {
            Self::Propose(body) => &body.uid,
            Self::Approve(body) => &body.uid,
            Self::Withdraw(body) | Self::Retract(body) => &body.uid,
            Self::Reject(reject) => &reject.uid,
        }
    }

    /// The UIDs of its policy and of the policies that it supersedes.
    pub fn uids(&self) -> impl Iterator<Item = &String> {
        let (uid, others) = match self {
            Self::Propose(body) => (&body.uid, &[][..]),
            Self::Approve(body) => (&body.uid, &body.supersedes[..]),
            Self::Withdraw(body) | Self::Retract(body) => (&body.uid, &[][..]),
            Self::Reject(reject) => (&reject.uid, &[][..]),
        };
        std::iter::once(uid).chain(others)
    }

    /// The content that it proposes, approves or rejects. Empty for a withdrawal.
    pub fn quoted(&self) -> &[u8] {
        match self {
            Self::Propose(Propose { content, .. })
            | Self::Approve(Approve { content, .. })
            | Self::Reject(Reject { content, .. }) => content,
            Self::Withdraw(_) | Self::Retract(_) => &[],
        }
    }

    /// Whether it is canonical and within the limits.
    pub(crate) fn is_sound(&self) -> bool {
        if !field::is_uid(self.uid()) {
            return false;
        }
        match self {
            Self::Propose(propose) => is_canonical(&propose.content),
            Self::Approve(Approve { uid, content, supersedes }) => {
                is_canonical(content)
                    && supersedes.len() <= SUPERSEDED_MAX
                    && supersedes.is_sorted_by(|a, b| a < b)
                    && supersedes.iter().all(|other| field::is_uid(other) && other != uid)
            }
            Self::Reject(reject) => {
                is_canonical(&reject.content) && reject.reason.len() <= REASON_BYTES_MAX
            }
            Self::Withdraw(_) | Self::Retract(_) => true,
        }
    }
}

/// A member's request for the approval of this content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Propose {
    /// The policy's event.
    pub uid: String,
    /// See [`content`].
    #[serde(with = "serde_bytes")]
    pub content: Vec<u8>,
}

/// An approval of a policy's content. The entry's signature is the approver's signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approve {
    /// The policy's event.
    pub uid: String,
    /// See [`content`].
    #[serde(with = "serde_bytes")]
    pub content: Vec<u8>,
    /// The UIDs of the policies that it supersedes; sorted.
    pub supersedes: Vec<String>,
}

/// Ends a policy's proposals or approval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Withdraw {
    /// The policy's event.
    pub uid: String,
}

/// An approver's refusal of a proposal or a pending change. It never ends an approval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reject {
    /// The policy's event.
    pub uid: String,
    /// The refused version. See [`content`].
    #[serde(with = "serde_bytes")]
    pub content: Vec<u8>,
    /// The approver's explanation.
    pub reason: String,
}

/// The four-eyes rule, which bars users from approving policies that they wrote or proposed. A new setting replaces the
/// previous one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct FourEyes {
    /// Whether the rule applies.
    pub on: bool,
}

/// The approvable part of an event, as canonical JSON. It omits [`UNSIGNED`]: the members derived from the log, and the
/// event's representation in another program.
pub fn content(event: &Object) -> Vec<u8> {
    field::canonical_without(event, &UNSIGNED)
}

/// Parses the result of [`content`]. Invalid content gives an empty object.
pub fn object(content: &[u8]) -> Object {
    match serde_json::from_slice(content) {
        Ok(Value::Object(content)) => content,
        _ => Object::new(),
    }
}

/// A short ID for a content: the first 8 bytes of its SHA-256, in hex.
pub fn version(content: &[u8]) -> String {
    hex::encode(&Sha256::digest(content)[..8])
}

/// Whether some bytes are a result of [`content`].
fn is_canonical(bytes: &[u8]) -> bool {
    matches!(serde_json::from_slice(bytes), Ok(Value::Object(event)) if content(&event) == bytes)
}
