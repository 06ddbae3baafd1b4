//! A node's status.

use fasti_base::error::clock_difference;
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_replication::gossip::clocks::ClockView;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{KeptView, MemberView, PrivateVisibility, SystemView};

requests! {
    /// Like [`Status`], with both numbers of conflicts left at 0. See [`CountConflicts`](super::CountConflicts).
    StatusWithoutConflicts {} for Anyone, query = true;
    /// The status of the node and the network.
    Status {} for Anyone, query = true;
    /// Fail as a write would if this node has not received its admission, and so may not know the feature level.
    CheckAdmission {} for Anyone, query = true;
    /// The links of this node and of its peers.
    Links {} for Anyone, query = true;
    /// Let a restored node deliver and grant bookings without catching up.
    SkipCatchUp {} for Anyone;
}

/// The offices with which one office has a direct link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OfficeLinks {
    /// The office's public key.
    pub office: OfficeId,
    /// The other ends of its links.
    pub peers: Vec<OfficeId>,
}

/// A time zone that is not in this release's database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnknownZone {
    /// Its IANA name.
    pub zone: String,
    /// The ID of the policy whose meeting this office neither shows nor confirms. Null if the zone is the network's.
    pub policy: Option<String>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

impl UnknownZone {
    /// The consequence for this office, as a clause.
    pub fn consequence(&self) -> String {
        let zone = &self.zone;
        match &self.policy {
            Some(id) => format!(
                "the meeting of policy {id} is in {zone}, so this office neither shows nor confirms it"
            ),
            None => format!(
                "the network's days begin in {zone}, and this office counts them in another zone"
            ),
        }
    }
}

/// A summary of a node's state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusView {
    /// This office's public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The office's IANA time zone. Null if none is set, and the machine's is UTC or has no name.
    pub time_zone: Option<String>,
    /// Whether the office has no time zone, so that its outputs are in UTC.
    pub time_zone_unset: bool,
    /// The time zones that policies need and this release lacks. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_zones: Vec<UnknownZone>,
    /// The network's ID.
    pub network: NetworkId,
    /// A digest that is equal on two nodes if and only if they hold the same entries.
    pub frontier: fasti_base::ids::Digest,
    /// The number of events.
    pub events: u64,
    /// The number of log entries.
    pub entries: u64,
    /// The number of entries that are being fetched from peers.
    pub awaited: u64,
    /// The number of events with stored entries that are not merged yet. Until it is 0, reads may lag the frontier.
    pub merging: u64,
    /// The number of entries whose bodies are missing. They are fetched unless they were erased.
    pub missing: u64,
    /// The number of read-only events that a new node shows before it has the entries that prove them.
    pub unverified: u64,
    /// Retention periods and legal holds.
    pub kept: Vec<KeptView>,
    /// Whether users are barred from approving policies that they wrote or proposed.
    pub four_eyes: bool,
    /// Who sees the details of private events at this office.
    pub private_visibility: PrivateVisibility,
    /// The network's feature level, and the members that hold back an upgrade.
    pub level: fasti_base::level::LevelView,
    /// This node's clock compared with its peers' clocks. Null without peers.
    pub clock: Option<ClockView>,
    /// The directly connected offices.
    pub peers: Vec<OfficeId>,
    /// The offices whose direct links keep breaking. A new node has these before it has `members`.
    pub stalled_peers: Vec<OfficeId>,
    /// Whether the network has other offices and none is reachable. This node's data may then be outdated.
    pub isolated: bool,
    /// The time of the last contact with any other office (Unix milliseconds). Null if none is recorded.
    pub last_contact: Option<i64>,
    /// The offices that follow a key that is revoked here, as after a takeover with a stolen admin key.
    pub disputes: Vec<DisputeView>,
    /// All members.
    pub members: Vec<MemberView>,
    /// The number of open conflicts.
    pub conflicts: u64,
    /// The number of open conflicts that the caller may resolve.
    pub to_decide: u64,
    /// The number of entries from a newer version. If it is not 0, upgrade this node.
    pub deferred: u64,
    /// The number of rejected entries.
    pub rejected: u64,
    /// The number of logs whose authors signed two histories.
    pub forks: u64,
    /// The number of entries that another node signed with this office's key since startup. If it is not 0, stop one of
    /// the two nodes permanently.
    pub elsewhere: u64,
    /// This node's deliveries to external systems.
    pub deliveries: Deliveries,
    /// The external systems of all offices, as those offices report them.
    pub systems: Vec<SystemView>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

impl StatusView {
    /// The names of [`Self::stalled_peers`]. A new node knows only their keys.
    pub fn stalled_names(&self) -> Vec<String> {
        let name = |office: &OfficeId| {
            let member = self.members.iter().find(|member| member.office == *office);
            member.map_or_else(|| office.to_string(), |member| member.name.clone())
        };
        self.stalled_peers.iter().map(name).collect()
    }

    /// Describes each peer whose clock differs from this node's.
    pub fn clock_differences(&self) -> Vec<String> {
        let describe =
            |member: &MemberView| Some(clock_difference(&member.name, member.clock_ahead?));
        self.members.iter().filter_map(describe).collect()
    }
}

/// An office that follows a revoked key, and rejects the admin that revoked it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Dispute")]
pub struct DisputeView {
    /// The office's key. If this node does not know that key, the key that admitted it.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The key that is revoked here.
    pub revoked_key: OfficeId,
    /// The name of that key's office.
    pub revoked_name: String,
    /// The key that revoked it.
    pub rejected_key: OfficeId,
    /// The name of that key's office.
    pub rejected_name: String,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The numbers of unconfirmed deliveries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DeliveryCounts")]
pub struct Deliveries {
    /// Queued or being retried.
    pub pending: u64,
    /// Failing for five days, and still retried.
    pub dead: u64,
}
