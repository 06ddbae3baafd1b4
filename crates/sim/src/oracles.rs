//! The oracles, which check the invariants during a run. Each submodule adds its checks to [`Oracles`], and the crate's
//! documentation lists them.
//!
//! Offices are identified by their indexes in `World::offices`, and entries by their numbers in the world's
//! `EntryIndex`.

mod accepted;
pub(crate) mod agreement;
pub(crate) mod claims;
pub(crate) mod delivered;
pub(crate) mod deliveries;
pub(crate) mod erased;
mod event_history;
pub(crate) mod frontiers;
pub(crate) mod labels;
pub(crate) mod members;
pub(crate) mod promises;
pub(crate) mod published;
pub(crate) mod quiet;
pub(crate) mod readers;
pub(crate) mod receipts;
pub(crate) mod roles;
pub(crate) mod settled;
pub(crate) mod stored_log;
pub(crate) mod views;
mod winners;
pub(crate) mod witness;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::Digest;

use crate::oracles::delivered::Calendar;
use crate::oracles::deliveries::Deliveries;
use crate::oracles::promises::Promises;
use crate::oracles::readers::Follower;
use crate::oracles::views::View;

/// A property that every run must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Invariant {
    /// 1: nodes with equal frontiers have equal documents, conflicts, bookings, policies and rosters.
    EqualFrontiersShowTheSame,
    /// 2: once the faults end, all members converge within a time limit, and each knows that the others have.
    AllAgreeInTheEnd,
    /// 3: a confirmed write survives any crash and reaches every member. Acknowledgments cover only durable entries.
    AnsweredIsKept,
    /// 4: a settled booking stays held, and no resource exceeds its capacity.
    SettledIsKept,
    /// 5: every due delivery is confirmed, pending or dead, and each external system ends with its office's version.
    NothingOwedVanishes,
    /// 6: no outside input stops a node or causes endless traffic.
    NothingStopsANode,
    /// 7: a removed member's later entries have no effect. Other members and their entries stay, and so does an admin.
    RemovedCountsForNothing,
    /// 8: an office's state does not depend on the order in which its entries arrived.
    AnyOrderShowsTheSame,
    /// 9: a reader of an office's disk sees a committed state, and a follower misses no change.
    ReadersMissNothing,
    /// 10: erased data that is reported as destroyed is no longer on the disk.
    ErasedIsGone,
    /// 11: reports show the receipts, confirmations and sign-offs that happened, and never lose them.
    EvidenceIsTrueAndLasts,
    /// 12: of concurrent values the newest shows, and no policy ends before it starts.
    NewerEditWins,
    /// Honest offices never see an alarm, a rejected entry or a fork.
    HonestRunsAreQuiet,
}

impl std::fmt::Display for Invariant {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::EqualFrontiersShowTheSame => "invariant 1 (equal frontiers show the same)",
            Self::AllAgreeInTheEnd => "invariant 2 (all agree in the end)",
            Self::AnsweredIsKept => "invariant 3 (what was answered is kept)",
            Self::SettledIsKept => "invariant 4 (what is settled is held)",
            Self::NothingOwedVanishes => "invariant 5 (nothing owed vanishes)",
            Self::NothingStopsANode => "invariant 6 (nothing stops a node)",
            Self::RemovedCountsForNothing => "invariant 7 (who was removed counts for nothing)",
            Self::AnyOrderShowsTheSame => "invariant 8 (any order shows the same)",
            Self::ReadersMissNothing => "invariant 9 (readers miss nothing)",
            Self::ErasedIsGone => "invariant 10 (what is erased is gone)",
            Self::EvidenceIsTrueAndLasts => "invariant 11 (evidence is true and lasts)",
            Self::NewerEditWins => "invariant 12 (the newer edit wins)",
            Self::HonestRunsAreQuiet => "honest runs raise no alarm",
        })
    }
}

/// A violation of an invariant.
#[derive(Clone, Debug)]
pub(crate) struct Broken {
    pub(crate) invariant: Invariant,
    pub(crate) detail: String,
}

impl Broken {
    pub(crate) fn new(invariant: Invariant, detail: String) -> Self {
        Self { invariant, detail }
    }

    pub(crate) fn panic(at: usize, panic: &(dyn Any + Send)) -> Self {
        let text = panic
            .downcast_ref::<String>()
            .cloned()
            .or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()))
            .unwrap_or_default();
        Self::new(Invariant::NothingStopsANode, format!("office {at} panicked: {text}"))
    }
}

/// The oracles' observations so far. They read the world, and change only its statistics, trace and random numbers.
#[derive(Default)]
pub(crate) struct Oracles {
    /// For each frontier: the first office that was queried there, the hash of its state, and that state as text.
    shown: BTreeMap<Digest, (usize, [u8; 32], String)>,
    /// The incomplete views of the offices that are being queried.
    pub(crate) views: BTreeMap<usize, View>,
    /// For each office that was last queried: the acknowledgment that it lacks, if any.
    pub(crate) acknowledged: BTreeMap<usize, Option<String>>,
    /// For each office: the entries that it has acknowledged to peers or reported as written.
    claimed: BTreeMap<usize, BTreeSet<u32>>,
    /// Entries that an office claimed and lost in a restore, but that another disk has.
    elsewhere: BTreeMap<usize, BTreeSet<u32>>,
    /// Entries that their honest authors reported as written.
    answered: BTreeSet<u32>,
    pub(crate) promises: Promises,
    pub(crate) deliveries: Deliveries,
    /// The names of the subscriptions that were changed after a backup that was then restored. A name is unique in a run.
    pub(crate) outdated_subscriptions: BTreeSet<String>,
    pub(crate) publications: published::Publications,
    pub(crate) receipts: receipts::Receipts,
    /// Each office's calendar at the end of the run.
    pub(crate) calendars: BTreeMap<usize, Calendar>,
    /// The offices that do not know yet that every office's systems have confirmed an event, each with its UID.
    pub(crate) unaware: BTreeSet<(usize, String)>,
    /// The number of bundles that waited for their ancestors in each core after its latest step.
    waiting: BTreeMap<usize, usize>,
    /// Each office's simulated reader of the change feed.
    pub(crate) followers: BTreeMap<usize, Follower>,
}
