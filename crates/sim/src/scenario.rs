//! A scenario describes a run's network, workload and faults. It is read from a TOML file in `scenarios/`. An omitted
//! setting is off, or as in a small, healthy network. Rates are mean intervals, and 0 means never.

use std::path::Path;

use fasti_base::level::Level;
use serde::Deserialize;

/// The settings of a run.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// What it is meant to find.
    pub about: String,
    /// Members at the start.
    pub offices: usize,
    /// How many of them are admins: the first ones.
    #[serde(default = "one")]
    pub admins: usize,
    /// How many of them approve policies: the last ones.
    #[serde(default)]
    pub approvers: usize,
    /// The feature level at which the network is founded. Clients write there even if it is below the floor, as those of an
    /// older release did.
    #[serde(default = "newest_level")]
    pub level: Level,
    /// For how long there are edits and faults, in simulated seconds.
    pub seconds: u64,
    /// The simulated seconds after that in which all offices must converge and know it. The default of three minutes
    /// allows a few heartbeats after the slowest disk has caught up.
    #[serde(default = "heal_seconds")]
    pub heal_seconds: u64,
    /// The links between offices.
    #[serde(default)]
    pub network: Network,
    /// The offices' disks.
    #[serde(default)]
    pub disk: Disk,
    /// The offices' wall clocks.
    #[serde(default)]
    pub clock: Clock,
    /// The users' workload.
    #[serde(default)]
    pub clients: Clients,
    /// The external systems.
    #[serde(default)]
    pub systems: Systems,
    /// The injected faults.
    #[serde(default)]
    pub faults: Faults,
}

/// The latency and the failures of links.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Network {
    /// Only the founder accepts connections. All other offices are branches that dial out, and join through it.
    pub hub: bool,
    /// The range of one-way latencies. Each link draws its own once.
    pub latency_ms: [u64; 2],
    /// The maximum random delay for each frame. Frames stay in order.
    pub jitter_ms: u64,
    /// Bytes a second in each direction of a link; 0 for no limit.
    pub bandwidth: u64,
    /// Probability that a frame is silently lost. TCP and QUIC never do that, but a bug may.
    pub loss: f64,
    /// Probability that a frame comes twice.
    pub duplicate: f64,
    /// Probability that a frame is overtaken by later ones.
    pub reorder: f64,
    /// Probability that a full queue drops a pushed frame. The core is notified.
    pub congestion: f64,
}

impl Default for Network {
    fn default() -> Self {
        Self {
            hub: false,
            latency_ms: [10, 100],
            jitter_ms: 2,
            bandwidth: 0,
            loss: 0.0,
            duplicate: 0.0,
            reorder: 0.0,
            congestion: 0.0,
        }
    }
}

/// Disks.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Disk {
    /// How long a commit takes, in microseconds.
    pub commit_us: [u64; 2],
    /// Probability that an office has a slow disk.
    pub slow: f64,
    /// How long a commit takes on a slow disk, in microseconds.
    pub slow_us: [u64; 2],
}

impl Default for Disk {
    /// An SSD that syncs in 1 to 4 ms.
    fn default() -> Self {
        Self { commit_us: [1_000, 4_000], slow: 0.0, slow_us: [200_000, 2_000_000] }
    }
}

/// Wall clocks.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Clock {
    /// How far each is off at the start, at most, in seconds either way.
    pub skew_seconds: u64,
    /// Mean interval of jumps, over all offices, in seconds.
    pub jump_every_seconds: u64,
    /// How far one jumps at most, in seconds either way.
    pub jump_seconds: u64,
}

/// The users' workload.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Clients {
    /// Mean interval of edits, over all offices, in milliseconds.
    pub edit_every_ms: u64,
    /// The number of events. Fewer events cause more concurrent edits.
    pub events: u64,
    /// Don't begin before this second.
    pub from_second: u64,
    /// Stop after so many edits; 0 for no limit.
    pub edits_max: u64,
    /// Publish new policies only, as the measurements do.
    pub publish_only: bool,
    /// Only change the titles of ordinary events, to measure traffic.
    pub titles_only: bool,
    /// Publications move a first or last day alone, so that concurrent ones can be out of order.
    pub crosses_days: bool,
    /// Mean interval of bookings, and of changes of what can be booked, over all offices, in milliseconds.
    pub book_every_ms: u64,
    /// The number of resources in use at a time.
    pub resources: u64,
    /// The number of hours a day that are booked. Fewer resources and hours cause more overlaps.
    pub hours: u64,
    /// Mean interval of proposals, approvals and withdrawals of policies, over all offices, in milliseconds.
    pub decide_every_ms: u64,
    /// Mean interval of sign-offs and saved reports, over all offices, in milliseconds. Needs level 2 and correct clocks.
    pub sign_off_every_ms: u64,
    /// Mean interval of erasures of an event or its history, in seconds.
    pub erase_every_seconds: u64,
}

impl Default for Clients {
    fn default() -> Self {
        Self {
            edit_every_ms: 500,
            events: 5,
            from_second: 0,
            edits_max: 0,
            publish_only: false,
            titles_only: false,
            crosses_days: false,
            book_every_ms: 0,
            resources: 3,
            hours: 4,
            decide_every_ms: 0,
            sign_off_every_ms: 0,
            erase_every_seconds: 0,
        }
    }
}

/// External systems, and the operators who subscribe them.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Systems {
    /// Mean interval of operators' actions, over all offices, in milliseconds.
    pub operate_every_ms: u64,
    /// Whether each office starts with a system that subscribes to everything.
    pub from_start: bool,
    /// Whether those are plain callbacks: for the working copy, the effective version, the approved version and starts.
    pub plain: bool,
    /// Operators add subscriptions until their office has this many.
    pub per_office: u64,
    /// Whether the systems are rooms' calendars, in which users book.
    pub rooms: bool,
    /// Probability that a system misbehaves for the next few seconds.
    pub unwell: f64,
}

impl Default for Systems {
    fn default() -> Self {
        Self {
            operate_every_ms: 0,
            from_start: false,
            plain: false,
            per_office: 2,
            rooms: false,
            unwell: 0.5,
        }
    }
}

/// The injected faults. Intervals are means, over all offices.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Crashes.
    pub crash_every_seconds: u64,
    /// How long an office stays down, in milliseconds.
    pub down_ms: [u64; 2],
    /// Probability that an office comes back from a crash with an older disk: a backup.
    pub restore: f64,
    /// A member signs a second entry for one position in its log, and sends it to one peer.
    pub equivocate_every_seconds: u64,
    /// Partitions.
    pub partition_every_seconds: u64,
    /// How long each lasts, in milliseconds.
    pub partition_ms: [u64; 2],
    /// Probability that a partition is one-way.
    pub one_way: f64,
    /// The second at which one planned partition begins.
    pub divide_at_second: u64,
    /// Its duration.
    pub divide_seconds: u64,
    /// Probability that two offices can never be linked.
    pub apart: f64,
    /// Probability that an office is behind NAT: two of them can never be linked.
    pub hidden: f64,
    /// Frames that no honest peer would send.
    pub garbage_every_ms: u64,
    /// Offices that join in the course of the run.
    pub joins: usize,
    /// The time from an invitation to its use, in milliseconds. If it is short, the inviting admin is the sponsor.
    pub join_after_ms: u64,
    /// An admin removes an office, two admins remove each other, or an office leaves.
    pub remove_every_seconds: u64,
    /// No more removals than this.
    pub removals_max: u64,
    /// Admins activate the newest feature level right before they remove a member or are removed.
    pub activates: bool,
    /// An admin activates the newest feature level after this many edits. Zero means never.
    pub activate_after_edits: u64,
    /// An admin changes an office's role or name, in milliseconds. Needs level 2 and removals.
    pub edit_member_every_ms: u64,
    /// An office rotates its key.
    pub rotate_every_seconds: u64,
    /// An admin replaces an office's key, often concurrently with a rotation, a removal or another replacement. Needs level 3.
    pub replace_every_seconds: u64,
    /// The number of malicious members at the start. The founder is never one.
    pub liars: usize,
    /// Mean interval of their attacks, in milliseconds. They also falsify their responses.
    pub lie_every_ms: u64,
}

impl Default for Faults {
    fn default() -> Self {
        Self {
            crash_every_seconds: 0,
            down_ms: [100, 15_000],
            restore: 0.0,
            equivocate_every_seconds: 0,
            partition_every_seconds: 0,
            partition_ms: [500, 30_000],
            one_way: 0.4,
            divide_at_second: 0,
            divide_seconds: 0,
            apart: 0.0,
            hidden: 0.0,
            garbage_every_ms: 0,
            joins: 0,
            join_after_ms: 1,
            remove_every_seconds: 0,
            removals_max: 3,
            activates: false,
            activate_after_edits: 0,
            edit_member_every_ms: 0,
            rotate_every_seconds: 0,
            replace_every_seconds: 0,
            liars: 0,
            lie_every_ms: 0,
        }
    }
}

impl Faults {
    /// Whether members may be removed.
    pub(crate) fn removes(&self) -> bool {
        self.remove_every_seconds > 0
            || self.rotate_every_seconds > 0
            || self.replace_every_seconds > 0
    }

    pub(crate) fn edits_members(&self) -> bool {
        self.edit_member_every_ms > 0
    }

    /// Whether an author may come to have two histories.
    pub(crate) fn forks(&self) -> bool {
        self.restore > 0.0 || self.equivocate_every_seconds > 0
    }
}

fn heal_seconds() -> u64 {
    180
}

fn newest_level() -> Level {
    Level::NEWEST
}

fn one() -> usize {
    1
}

/// Why a scenario can't be used.
#[derive(Debug, thiserror::Error)]
pub enum ScenarioError {
    /// The file can't be read.
    #[error("{path} can't be read")]
    Read {
        /// The file.
        path: String,
        /// Why.
        source: std::io::Error,
    },
    /// The file is not a valid scenario.
    #[error("{path} is no scenario")]
    Parse {
        /// The file.
        path: String,
        /// Why.
        source: Box<toml::de::Error>,
    },
}

impl Scenario {
    /// From a file.
    ///
    /// # Errors
    /// [`ScenarioError`]
    pub fn load(path: &Path) -> Result<Self, ScenarioError> {
        let name = || path.display().to_string();
        let text = std::fs::read_to_string(path)
            .map_err(|source| ScenarioError::Read { path: name(), source })?;
        toml::from_str(&text)
            .map_err(|source| ScenarioError::Parse { path: name(), source: Box::new(source) })
    }
}
