//! The network's offices, their users and the feature level.

use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_replication::statement::{Admit, Invite, KeyRequest, Remove, Role, Succeed};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Act, SignatureView};

requests! {
    /// Create an invitation ticket for a new office.
    Invite(Invite) for Admin;
    /// Admit an office that presents a ticket.
    Admit(Admit) for Office;
    /// Remove an office permanently; for admins, and for an office that removes itself.
    Remove(Remove) for Office;
    /// Change an office's name or roles.
    EditMember {
        /// Any of the office's keys.
        office: OfficeId,
        /// The new name.
        name: Option<String>,
        /// The new role. Admin and office keep the approver role as it is; approver means office and approver.
        role: Option<Role>,
        /// Whether the office approves policies.
        approver: Option<bool>,
    } for Admin;
    /// Rotate this office's key.
    Succeed(Succeed) for Office;
    /// Replace another office's stolen or lost key.
    ReplaceKey {
        /// Any of the office's keys.
        office: OfficeId,
        /// The office's request.
        request: KeyRequest,
    } for Admin;
    /// Raise the network's feature level.
    ActivateLevel {
        /// The new level. Repeating the active level writes nothing.
        level: Level,
        /// Proceed even if some members have not advertised support.
        force: bool,
    } for Admin;
    /// List the member offices.
    Members {} for Anyone, query = true;
    /// List the former member offices.
    FormerMembers {} for Anyone, query = true;
    /// The last addresses of recently removed offices. Empty unless an admin is unreachable, in which case this node
    /// could miss an office's return with a new key.
    FormerAddresses {} for Anyone, query = true;
    /// All current and former offices, with their keys.
    Offices {} for Anyone, query = true;
    /// The message that introduces this node's key to a peer that does not know it.
    Introduce {
        /// The peer's key. No other node accepts the message.
        peer: OfficeId,
    } for Anyone, query = true;
    /// Check a peer's introduction, and return the response to it.
    AcceptIntroduction {
        /// The peer's request or response.
        message: Vec<u8>,
        /// For a response, the key that the connection authenticated and the address that was dialed.
        dialed: Option<(OfficeId, String)>,
    } for Anyone;
    /// The calendar addresses of other offices' users.
    RemoteUsers {} for Anyone, query = true;
}

/// A member office, as seen from this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Member")]
pub struct MemberView {
    /// The office's public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The office's roles.
    pub roles: Vec<Role>,
    /// Whether it is this node.
    #[serde(rename = "self")]
    pub this: bool,
    /// Whether it is reachable, directly or through other offices. True for this node.
    pub connected: bool,
    /// Whether the direct link with it keeps breaking. This stays true while `connected` alternates.
    pub stalled: bool,
    /// Whether it is reachable and has acknowledged every entry. An unreachable office may have changes that this node lacks.
    /// For this node: whether it has a working link, and no reachable office is `ahead`.
    pub up_to_date: bool,
    /// Whether it has acknowledged every entry that this node holds.
    pub acknowledged: bool,
    /// The number of entries that it is known not to have acknowledged. It is 0 if this node must catch up to tell.
    pub behind: u64,
    /// Whether it has entries that this node lacks.
    pub ahead: bool,
    /// The time of the last direct or indirect contact (Unix milliseconds). Null if none is recorded. After a restart,
    /// it can be a minute too early.
    pub last_seen: Option<i64>,
    /// Whether two running nodes use this key. Only those nodes and the offices that they link to can tell.
    pub duplicate: bool,
    /// Whether this is an office's new key, which its node uses from the next restart.
    pub unused_key: bool,
    /// Its advertised addresses.
    pub addresses: Vec<String>,
    /// Its advertised program version.
    pub version: Option<String>,
    /// The version of its time zone database, such as `2025b`. Null if it does not report one.
    pub tzdb: Option<String>,
    /// How far its clock is ahead of this node's, in milliseconds. Null unless it is a direct peer and that exceeds five minutes.
    pub clock_ahead: Option<i64>,
    /// Whether another office joined with the same ticket during a partition. An admin should check both.
    pub shared_ticket: bool,
    /// The actions that the caller may take now. Absent if the request has no user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<Act>")]
    pub may: Option<Vec<Act>>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// An office that left or was removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "FormerMember")]
pub struct FormerMemberView {
    /// The office's public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The roles that it had.
    pub roles: Vec<Role>,
    /// The office that removed it, or its own key if it left.
    pub removed_by: OfficeId,
    /// That office's name.
    pub removed_by_name: String,
    /// The time of removal, by that office's clock (Unix milliseconds).
    pub removed: i64,
    /// The number of its entries that are rejected because the removing office had not received them.
    pub cut: u64,
}

/// An office, which keeps its identity when its key changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Office")]
pub struct OfficeView {
    /// The office's permanent ID, which is its first key.
    pub id: OfficeId,
    /// The office's name.
    pub name: String,
    /// Its newest key.
    pub key: OfficeId,
    /// False if it left or was removed.
    pub member: bool,
    /// All its keys, oldest first.
    pub keys: Vec<KeyView>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

impl OfficeView {
    /// Whether the office has or had this key.
    pub fn has_key(&self, key: &OfficeId) -> bool {
        self.keys.iter().any(|known| known.key == *key)
    }
}

/// One key of an office.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "OfficeKey")]
pub struct KeyView {
    /// The public key.
    pub key: OfficeId,
    /// The entry that admitted it: a sponsor's, the previous key's, or the replacing admin's.
    pub by: SignatureView,
    /// Whether an admin put it in place of the office's earlier keys.
    pub replacement: bool,
    /// Whether it is no longer valid.
    pub revoked: bool,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}
