//! Statements, the contents of log entries, and the roles that may write them.
//!
//! Each entry in an office's signed log holds one [`Statement`]: an event edit, a membership change, an approval or a booking,
//! for example.
//!
//! `kinds` numbers the statements, and `encoding` converts them to bytes. "Where a change goes" in `CONTRIBUTING.md` lists the
//! steps for adding one. Lists in a statement are sorted and have no duplicates, so that each content has one encoding.

mod amend;
pub mod annotation;
mod encoding;
mod kinds;
mod members;
mod replace;

use fasti_base::field::{self, Leaf};
use fasti_base::ids::{EntryHash, NetworkId, OfficeId};
use fasti_base::level::Activate;
use serde::{Deserialize, Serialize};

pub use self::amend::{Amend, MEMBER_EDITS};
pub use self::encoding::Unreadable;
pub(crate) use self::kinds::{
    ACTIVATE, AMEND, GATED_KINDS, NEWEST, REPLACE, is_reservation, may_be_large,
};
pub use self::kinds::{
    BOOKING_KINDS, EDIT, ERASE, FOUR_EYES, RECEIPT, SIGN_OFF, is_about_policy, is_erasable,
    is_for_all, is_replayed, is_sign_off,
};
pub use self::members::{Admit, Found, Invite, Remove, Succeed};
pub use self::replace::{KEY_REPLACEMENT, KeyRequest, Replace};
use crate::bodies::approval::{Approval, FourEyes};
use crate::bodies::receipts::{Receipt, SignOff};
use crate::bodies::resource::Reservation;
use crate::bodies::retention::Keep;
use crate::bodies::retention::cleanup::Cleanup;
use crate::bodies::revocations::Revocations;
pub use crate::bodies::setting::Setting;
use crate::log::entry::{About, Capacity};
use crate::log::graph::{Graph, Index};

/// A role of a member office.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Invites and removes offices.
    Admin,
    /// Approves policies.
    Approver,
    /// Publishes and edits.
    Office,
    /// Has read-only access.
    Auditor,
}

/// The roles that may write to the calendar.
pub const WRITERS: [Role; 3] = [Role::Admin, Role::Approver, Role::Office];

impl std::str::FromStr for Role {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "admin" => Ok(Self::Admin),
            "approver" => Ok(Self::Approver),
            "office" => Ok(Self::Office),
            "auditor" => Ok(Self::Auditor),
            _ => Err(format!(
                "unknown role {text:?}; the roles are admin, approver, office and auditor"
            )),
        }
    }
}

impl std::fmt::Display for Role {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Admin => "admin",
            Self::Approver => "approver",
            Self::Office => "office",
            Self::Auditor => "auditor",
        })
    }
}

/// The changed fields of one event. Every node derives the Automerge change itself from this edit, its entry and its
/// ancestors, so no change crafted by a peer reaches Automerge.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct EventEdit {
    /// The event's UID. The edit creates the event if no ancestor did.
    pub uid: String,
    /// The new values, sorted by path. `None` removes a field.
    pub fields: Vec<(String, Option<Leaf>)>,
}

impl EventEdit {
    /// Whether the UID and the fields are valid, within the limits and sorted.
    pub fn is_sound(&self) -> bool {
        field::is_uid(&self.uid)
            && (1..=Capacity::LARGE.fields as usize).contains(&self.fields.len())
            && self.fields.is_sorted_by(|a, b| a.0 < b.0)
            && self.fields.iter().all(|(path, leaf)| {
                field::is_path(path) && leaf.as_ref().is_none_or(Leaf::is_sound)
            })
    }
}

/// An admin's statement that an office's fork was investigated, and that the office may stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Review {
    /// The first entries of the reviewed histories; sorted.
    pub histories: Vec<EntryHash>,
}

/// The maximum number of histories in a [`Review`].
pub const REVIEWED_MAX: usize = 64;

impl Review {
    /// Whether the list is nonempty, sorted and within the limit.
    pub(crate) fn is_sound(&self) -> bool {
        (1..=REVIEWED_MAX).contains(&self.histories.len())
            && self.histories.is_sorted_by(|a, b| a < b)
    }
}

/// An admin's order to erase events. Their edits and approvals that do not descend from it are rejected, whenever they
/// arrive. Those bodies are destroyed once every writing office holds the erasure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erase {
    /// The events' subjects; sorted.
    pub events: Vec<About>,
}

/// The maximum number of events in an [`Erase`].
pub const ERASED_MAX: usize = 256;

impl Erase {
    /// Whether the list is nonempty, sorted and within the limit, and names only events.
    pub(crate) fn is_sound(&self) -> bool {
        (1..=ERASED_MAX).contains(&self.events.len())
            && self.events.is_sorted_by(|a, b| a < b)
            && !self.events.contains(&About::NOTHING)
    }
}

/// The body of an entry.
#[derive(Clone, Debug, PartialEq)]
pub enum Statement {
    /// Kind 0: creates the network.
    Found(Found),
    /// Kind 1: issues a ticket.
    Invite(Invite),
    /// Kind 2: admits an office that presented a ticket.
    Admit(Admit),
    /// Kind 3: [`EDIT`].
    Edit(EventEdit),
    /// Kind 4: removes a key.
    Remove(Remove),
    /// Kind 5: rotates the author's key.
    Succeed(Succeed),
    /// Kinds 6 to 10: resources and their bookings.
    Reservation(Reservation),
    /// Kinds 11 to 13, 22 and 23: proposals of policies, and decisions on them.
    Approval(Approval),
    /// Kind 14: clears a fork.
    Review(Review),
    /// Kind 15: erases events.
    Erase(Erase),
    /// Kind 16: sets a retention period or a legal hold.
    Keep(Keep),
    /// Kind 17: switches the four-eyes rule.
    FourEyes(FourEyes),
    /// Kind 18: raises the feature level.
    Activate(Activate),
    /// Kinds 19 to 21: retention and erasure of private events.
    Cleanup(Cleanup),
    /// Kind 24: records that policy versions were stored or delivered.
    Receipt(Receipt),
    /// Kind 25: records that an office has implemented a policy.
    SignOff(SignOff),
    /// Kind 26: changes a member's roles or name.
    Amend(Amend),
    /// Kind 27: a sign-off, and the IDs of the requests that it answers.
    SignOffRequests(SignOff, Vec<String>),
    /// Kind 28. Its entries are the sign-offs that it retracts.
    RetractSignOff(SignOff),
    /// Kind 29: changes a network-wide setting.
    Setting(Setting),
    /// Kind 30: gives another office a new key.
    Replace(Replace),
    /// Kind 31: records the access that an office has revoked locally.
    Revocations(Revocations),
}

impl Statement {
    /// The key that it admits if it is accepted.
    pub fn admits(&self) -> Option<OfficeId> {
        match self {
            Self::Admit(admit) => Some(admit.office),
            Self::Succeed(succeed) => Some(succeed.office),
            Self::Replace(replace) => Some(replace.request.key),
            Self::Found(_)
            | Self::Invite(_)
            | Self::Edit(_)
            | Self::Remove(_)
            | Self::Approval(_)
            | Self::Review(_)
            | Self::Erase(_)
            | Self::Keep(_)
            | Self::Cleanup(_)
            | Self::FourEyes(_)
            | Self::Activate(_)
            | Self::Setting(_)
            | Self::Receipt(_)
            | Self::Revocations(_)
            | Self::SignOff(_)
            | Self::SignOffRequests(..)
            | Self::RetractSignOff(_)
            | Self::Amend(_)
            | Self::Reservation(_) => None,
        }
    }

    /// Whether it is a removal, a key replacement or a demotion.
    pub(crate) fn revokes(&self) -> bool {
        match self {
            Self::Remove(_) | Self::Replace(_) => true,
            Self::Amend(amend) => amend.is_demotion(),
            _ => false,
        }
    }

    /// The UID of the event that it concerns.
    pub fn event(&self) -> Option<&str> {
        match self {
            Self::Edit(edit) => Some(&edit.uid),
            Self::Approval(approval) => Some(approval.uid()),
            Self::SignOff(sign_off)
            | Self::SignOffRequests(sign_off, _)
            | Self::RetractSignOff(sign_off) => Some(&sign_off.uid),
            Self::Reservation(Reservation::Book(book)) => Some(&book.uid),
            _ => None,
        }
    }

    /// A stored entry's statement, unless it is erased, malformed or of an unknown kind.
    pub fn read(graph: &Graph, at: Index) -> Option<Self> {
        Self::decode(graph.node(at).kind, &graph.body(at)?.statement).ok()
    }

    /// The value for the `about` field of its entry.
    pub(crate) fn subject(&self, network: &NetworkId) -> About {
        self.event().map(|uid| About::event(network, uid)).unwrap_or_default()
    }

    /// The number of CRDT operations that it takes.
    pub(crate) fn operations(&self) -> u32 {
        if let Self::Edit(edit) = self { edit.fields.len() as u32 } else { 0 }
    }

    /// Whether an erasure of its subject rejects it.
    pub(crate) fn is_void_after_erasure(&self) -> bool {
        matches!(
            self,
            Self::Edit(_)
                | Self::Approval(_)
                | Self::SignOff(_)
                | Self::SignOffRequests(..)
                | Self::RetractSignOff(_)
        )
    }

    /// Whether its content is canonical and within the limits. The roster checks statements about membership, and
    /// `fasti-booking` checks reservations.
    pub fn is_well_formed(&self) -> bool {
        match self {
            Self::Edit(edit) => edit.is_sound(),
            Self::Approval(approval) => approval.is_sound(),
            Self::Review(review) => review.is_sound(),
            Self::Erase(erase) => erase.is_sound(),
            Self::Keep(keep) => keep.is_sound(),
            Self::Cleanup(cleanup) => cleanup.is_sound(),
            Self::Receipt(receipt) => receipt.is_well_formed(),
            Self::SignOff(sign_off)
            | Self::SignOffRequests(sign_off, _)
            | Self::RetractSignOff(sign_off) => sign_off.is_well_formed(),
            Self::Revocations(revocations) => revocations.is_well_formed(),
            Self::Setting(setting) => setting.is_well_formed(),
            Self::Amend(amend) => amend.is_well_formed(),
            Self::Found(_)
            | Self::Invite(_)
            | Self::Admit(_)
            | Self::Remove(_)
            | Self::Succeed(_)
            | Self::Reservation(_)
            | Self::FourEyes(_)
            | Self::Replace(_)
            | Self::Activate(_) => true,
        }
    }

    /// Its author needs one of these roles. The roster has further rules for membership.
    pub(crate) fn authorized_roles(&self) -> &'static [Role] {
        match self {
            Self::Approval(Approval::Approve(_) | Approval::Reject(_)) => &[Role::Approver],
            Self::Found(_)
            | Self::Invite(_)
            | Self::Review(_)
            | Self::Erase(_)
            | Self::Keep(_)
            | Self::FourEyes(_)
            | Self::Activate(_)
            | Self::Setting(_)
            | Self::Amend(_)
            | Self::Replace(_)
            | Self::Cleanup(Cleanup::ErasePerson(_)) => &[Role::Admin],
            Self::Admit(_)
            | Self::Remove(_)
            | Self::Succeed(_)
            | Self::Edit(_)
            | Self::Approval(_)
            | Self::Reservation(_)
            | Self::SignOff(_)
            | Self::SignOffRequests(..)
            | Self::RetractSignOff(_)
            | Self::Cleanup(_) => &[Role::Admin, Role::Approver, Role::Office],
            Self::Receipt(_) | Self::Revocations(_) => {
                &[Role::Admin, Role::Approver, Role::Office, Role::Auditor]
            }
        }
    }

    /// Whether it is a membership statement.
    pub fn is_of_roster(&self) -> bool {
        match self {
            Self::Edit(_)
            | Self::Approval(_)
            | Self::Review(_)
            | Self::Erase(_)
            | Self::Keep(_)
            | Self::Cleanup(_)
            | Self::FourEyes(_)
            | Self::Activate(_)
            | Self::Setting(_)
            | Self::Receipt(_)
            | Self::Revocations(_)
            | Self::SignOff(_)
            | Self::SignOffRequests(..)
            | Self::RetractSignOff(_)
            | Self::Reservation(_) => false,
            Self::Found(_)
            | Self::Invite(_)
            | Self::Admit(_)
            | Self::Remove(_)
            | Self::Amend(_)
            | Self::Replace(_)
            | Self::Succeed(_) => true,
        }
    }
}
