//! An office's status notice, decoded. `status` builds this office's own.
//!
//! A peer cannot decode a new field in a notice, so the wire form ([`Systems`]) has three facts inside other fields:
//!
//! | Fact | On the wire | Here |
//! |---|---|---|
//! | A system is only read | `since` is `i64::MAX` | [`Intake::ImportOnly`] |
//! | It mails attendees | A suffix of `kind` | [`ReportedSystem::mails_attendees`] |
//! | A [`Flag`] applies to it | A digest in `heads` | [`OfficeStatus::has_flag`] |

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_model::systems::TargetKind;
use fasti_query::views::systems::said;
use fasti_replication::gossip::Gossip;
use fasti_replication::log::graph::Index;
use fasti_replication::notice::systems::{Filter, System, SystemState, Systems, name_of};
use fasti_replication::replica::Replica;

use crate::flags::Flag;

/// An office's report on its external systems.
pub(crate) struct OfficeStatus {
    /// Its systems, sorted by name.
    pub(crate) systems: Vec<ReportedSystem>,
    /// The number of systems that did not fit.
    pub(crate) omitted: u32,
    /// The office's heads, and then its flags. Both are hashes, so a flag can be tested for, but not listed.
    heads_and_flags: Vec<EntryHash>,
}

/// One system in an [`OfficeStatus`].
pub(crate) struct ReportedSystem {
    pub(crate) name: String,
    /// The scheme of its URL.
    pub(crate) scheme: String,
    /// Whether it mails each event to that event's attendees.
    pub(crate) mails_attendees: bool,
    pub(crate) filter: Filter,
    pub(crate) intake: Intake,
    pub(crate) state: SystemState,
    /// The number of pending and dead deliveries.
    pub(crate) unconfirmed_count: u64,
    /// The oldest of them: each has the event's [`name_of`], and the time since which it is unconfirmed.
    pub(crate) oldest_unconfirmed: Vec<(u64, i64)>,
}

/// The changes that a system is sent, of those that its filter selects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Intake {
    /// None, because events are only read from it.
    ImportOnly,
    /// Those from this time on, in Unix milliseconds by their authors' clocks.
    Since(i64),
}

/// What a notice says about one event at one system. Of several events, the greatest describes them all.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Listing {
    /// No delivery of it is unconfirmed.
    Clear,
    /// The notice omits some unconfirmed events, and this may be one of them.
    Unknown,
    /// It has been unconfirmed since this time, in Unix milliseconds by the office's clock.
    Unconfirmed(i64),
}

impl OfficeStatus {
    /// From the office's reply to a poll, or else from its notice.
    pub(crate) fn latest(gossip: &Gossip, office: &OfficeId) -> Option<Self> {
        let reply = gossip.replied_systems(office);
        let replied = reply.and_then(|body| postcard::from_bytes_exact::<Systems>(body).ok());
        replied.map(Self::from).or_else(|| Self::announced(gossip, office))
    }

    /// From the office's notice.
    pub(crate) fn announced(gossip: &Gossip, office: &OfficeId) -> Option<Self> {
        said(gossip, office).map(Self::from)
    }

    /// Whether the office had all these entries when it reported.
    pub(crate) fn has_entries(&self, log: &Replica, entries: &[Index]) -> bool {
        // No entry has a flag's hash, so flags are ignored like the heads that this node lacks.
        includes(log, &self.heads_and_flags, entries)
    }

    pub(crate) fn has_flag(&self, system: &ReportedSystem, flag: Flag<'_>) -> bool {
        self.heads_and_flags.contains(&flag.digest(&system.name))
    }

    /// Whether the office cannot show the meeting of the policy with this UID.
    pub(crate) fn lacks_meeting(&self, uid: &str) -> bool {
        self.heads_and_flags.contains(&Flag::LacksMeeting(uid).digest(""))
    }

    /// Whether a flag may be about a single policy. A head that this node lacks looks like such a flag.
    pub(crate) fn may_flag_policies(&self, log: &Replica) -> bool {
        let digests = |system: &ReportedSystem| {
            [Flag::GetsUnended, Flag::NoOtherOutdated].map(|flag| flag.digest(&system.name))
        };
        let about_systems: Vec<EntryHash> = self.systems.iter().flat_map(digests).collect();
        let is_known =
            |hash: &EntryHash| about_systems.contains(hash) || log.graph().index(hash).is_some();
        !self.heads_and_flags.iter().all(is_known)
    }

    /// Keeps the systems that are sent policies, or still have some from the time when they were.
    pub(crate) fn retain_policy_holders(&mut self) {
        let mut systems = std::mem::take(&mut self.systems);
        systems.retain(|system| {
            system.gets_policies() || self.has_flag(system, Flag::FormerRecipient)
        });
        self.systems = systems;
    }
}

impl From<Systems> for OfficeStatus {
    fn from(notice: Systems) -> Self {
        Self {
            systems: notice.systems.into_iter().map(ReportedSystem::from).collect(),
            omitted: notice.more,
            heads_and_flags: notice.heads,
        }
    }
}

impl ReportedSystem {
    /// Whether it can be sent policies. False for a target that is only read, a room's calendar, and invitation mail.
    pub(crate) fn gets_policies(&self) -> bool {
        self.intake != Intake::ImportOnly && self.filter.room.is_none() && !self.mails_attendees
    }

    pub(crate) fn is_mail(&self) -> bool {
        TargetKind::from_scheme(&format!("{}:", self.scheme)) == Some(TargetKind::Mail)
    }

    pub(crate) fn listing(&self, uid: &str) -> Listing {
        let name = name_of(uid);
        let is_complete = self.oldest_unconfirmed.len() as u64 == self.unconfirmed_count;
        match self.oldest_unconfirmed.iter().find(|(other, _)| *other == name) {
            Some((_, since)) => Listing::Unconfirmed(*since),
            None if is_complete => Listing::Clear,
            None => Listing::Unknown,
        }
    }
}

impl From<System> for ReportedSystem {
    fn from(system: System) -> Self {
        Self {
            scheme: system.scheme().to_owned(),
            mails_attendees: system.mails_attendees_since().is_some(),
            name: system.name,
            filter: system.filter,
            intake: Intake::from_since(system.since),
            state: system.state,
            unconfirmed_count: system.pending.saturating_add(system.dead),
            oldest_unconfirmed: system.unconfirmed,
        }
    }
}

impl Intake {
    /// The start of an import-only system: the end of time, so that no change reaches it.
    const NEVER: i64 = i64::MAX;

    /// Whether a change with this time is sent.
    pub(crate) fn includes(self, time: i64) -> bool {
        time >= self.since()
    }

    /// The value of [`System::since`].
    pub(crate) fn since(self) -> i64 {
        match self {
            Self::ImportOnly => Self::NEVER,
            Self::Since(time) => time,
        }
    }

    fn from_since(since: i64) -> Self {
        if since == Self::NEVER { Self::ImportOnly } else { Self::Since(since) }
    }
}

/// Whether an office with these heads has all these entries.
pub(crate) fn includes(log: &Replica, heads: &[EntryHash], entries: &[Index]) -> bool {
    let graph = log.graph();
    let held: Vec<Index> = heads.iter().filter_map(|head| graph.index(head)).collect();
    entries.iter().all(|at| graph.is_ancestor(*at, &held))
}
