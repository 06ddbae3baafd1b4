//! This office's users: their accounts, their meetings, and the tickets that they issued.

use fasti_base::account::Account;
use fasti_base::error::Condition;
use fasti_replication::bodies::revocations::AccessId;
use fasti_replication::statement::Invite;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::ErasePerson;

requests! {
    /// Provide all accounts of this office.
    SetAccounts {
        /// The users whose addresses other offices learn.
        current: Vec<Account>,
        /// The removed users.
        removed: Vec<Account>,
    } for Anyone;
    /// Remove an erased user as the creator and owner of the private events and calendars that remain.
    UnlinkUser {
        /// The account that is about to be deleted.
        account: Account,
        /// The node logs this as revoked, so that a restore does not bring the account back.
        erasure: AccessId,
    } for Anyone;
    /// All addresses of some users at any office.
    UserAddresses {
        /// One address of each user.
        addresses: Vec<String>,
    } for Anyone, query = true;
    /// This office's current and former keys.
    OwnKeys {} for Anyone, query = true;
    /// Each office's name in its users' internal addresses.
    AddressNames {} for Anyone, query = true;
    /// The tickets that can still admit an office.
    UnusedTickets {} for Anyone, query = true;
    /// Give a user's meetings and private events to another user.
    HandOver {
        /// The events and calendars that may depend on the user.
        uids: Vec<String>,
        /// The user who has them.
        from: Account,
        /// The new organizer's address.
        address: String,
        /// The new organizer's author name, if they are at this office.
        author: Option<String>,
        /// The action for a private event.
        private: PrivateHandOver,
        /// Whether to change nothing.
        dry_run: bool,
        /// A precondition on the [ETag](HandedEvent::etag) of a dry run's result.
        condition: Condition,
    } for Office;
    /// Like `ErasePerson`, and erase a user's private appointments.
    EraseUser {
        /// The names and events.
        erasure: ErasePerson,
        /// The person's account at this office, if any.
        account: Option<Account>,
    } for Admin;
}

/// The action for a departing user's private events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum PrivateHandOver {
    /// Leave them unchanged.
    #[default]
    Keep,
    /// Give them, and the private calendars, to the new organizer, who can then read them.
    Transfer,
    /// Cancel those that have not ended.
    Cancel,
}

/// The result of a hand-over for one event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct HandedEvent {
    /// The UID of the event or calendar.
    pub uid: String,
    /// The title, as the caller sees it.
    pub title: String,
    /// The action that was taken.
    pub outcome: HandOverOutcome,
    /// Why the event was kept.
    pub reason: Option<String>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

impl HandedEvent {
    /// Identifies a hand-over's list of events, with their titles and outcomes.
    pub fn etag(events: &[Self]) -> String {
        hex::encode(&Sha256::digest(json!(events).to_string())[..16])
    }
}

/// The effect of a hand-over on an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum HandOverOutcome {
    /// It has the new organizer or owner.
    Transferred,
    /// It is canceled.
    Canceled,
    /// It is unchanged.
    Kept,
}

/// A ticket that can still admit an office.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnusedTicket {
    /// The invitation.
    pub invite: Invite,
    /// The entry that issued it.
    pub by: crate::SignatureView,
    /// Whether this office issued it.
    pub is_own: bool,
    #[doc(hidden)]
    pub _non_exhaustive: (),
}

impl UnusedTicket {
    /// The request that revokes the ticket.
    pub fn revocation(&self) -> Invite {
        Invite { expires: Invite::REVOKED, ..self.invite.clone() }
    }
}
