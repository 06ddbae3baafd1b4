//! The requests by which a server keeps its users and credentials in line with the office's logged revocations.

use std::collections::{BTreeMap, BTreeSet};

use fasti_replication::bodies::revocations::AccessId;
use serde::{Deserialize, Serialize};

requests! {
    /// State all access that the server grants. The node logs each item that is missing or reduced since the last request.
    SetAccess {
        /// The extent of each item, such as a role's rank or an expiration time.
        granted: BTreeMap<AccessId, i64>,
        /// The items of [`AccessStatus::revoked`] that the server has suspended or does not have.
        handled: BTreeSet<AccessId>,
        /// The suspensions that this took.
        suspensions: Vec<Suspension>,
        /// The expiration time of each API token in Unix milliseconds, by its name. Its subscriptions pause at that time.
        token_expiries: BTreeMap<String, i64>,
    } for Anyone;
    /// List the revocations that this node has lost in a restore.
    CheckAccess {} for Anyone, query = true;
}

/// The response to [`CheckAccess`].
#[derive(Clone, Debug, Default)]
pub struct AccessStatus {
    /// The items that the server must suspend.
    pub revoked: BTreeSet<AccessId>,
    /// The suspensions of the last week.
    pub suspensions: Vec<Suspension>,
    /// Whether the node has had a [`SetAccess`] since it opened its database.
    pub is_set: bool,
    /// Whether the node is catching up.
    pub is_catching_up: bool,
    /// A secret of this office, for the IDs of items that other offices could guess.
    pub salt: String,
    #[doc(hidden)]
    pub _non_exhaustive: (),
}

/// An action that repeated a lost revocation. Stored with postcard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Suspension {
    /// Such as `removed token "crm"`, or `disabled` before a user.
    pub action: String,
    /// The ID of the affected user. A name would outlast its erasure.
    pub user: Option<String>,
}
