//! Deliberate bugs, which test the oracles. Each is one that a change to the program could introduce, and the suite must
//! find each within a few seeds.

#![expect(clippy::disallowed_types, reason = "HashOrder is the bug that the ban is there for")]

use std::collections::{BTreeSet, HashMap};

use fasti_base::disk::{Table, Write};
use fasti_base::ids::EntryHash;
use fasti_core::Input;
use fasti_replication::gossip::message::{Message, Part};

/// A bug to run with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Mutation {
    /// None.
    #[default]
    None,
    /// Effects come out before the writes are durable: the classic lost write (invariant 3).
    AckBeforeDurable,
    /// The disk says that a transaction is durable and loses the latest one in a crash (invariant 3).
    LyingDisk,
    /// Whoever serves a fetch leaves out one of the logs that were asked for (invariant 2).
    SkipRange,
    /// Inputs that share a step are taken in the order of a hash map: the same seed gives another trace
    /// in another process.
    HashOrder,
    /// Rows about conflicts are not stored, so that a restarted node shows fewer (invariant 1).
    ForgetConflicts,
    /// A node panics over a frame that isn't one (invariant 6).
    PanicOnGarbage,
    /// A node believes that whoever ended a fetch has brought all that anybody had offered (invariant 2).
    TrustLast,
    /// A node answers whatever it can't read by a greeting, which is answered in turn: the network
    /// never falls silent (invariant 6).
    Chatter,
    /// What is owed is forgotten in a restart (invariant 5).
    ForgetOwed,
    /// Which events were told to be tentative is forgotten in a restart: nobody is told that they are settled (invariant 5).
    ForgetWatched,
    /// Versions begin anew in a restart, where the clock has them (invariant 5).
    VersionsFallBack,
    /// Part of a transaction shows only with the next one (invariant 9).
    Torn,
    /// What a removed member wrote counts where it came before the removal did (invariant 7).
    #[cfg(feature = "mutations")]
    KeepRemoved,
    /// A demotion does not affect concurrent entries (invariant 7).
    #[cfg(feature = "mutations")]
    KeepDemoted,
    /// Of admins who remove each other, the junior one stays (invariant 7).
    #[cfg(feature = "mutations")]
    JuniorStays,
    /// Whom a removed member let in goes with it (invariant 7).
    #[cfg(feature = "mutations")]
    GuestsGo,
    /// An event that is begun anew, which each node does when it suits it, forgets what was written beside what shows
    /// (invariant 8).
    #[cfg(feature = "mutations")]
    ForgetBeside,
    /// Followers don't hear what else becomes of bookings by an entry (invariant 9).
    #[cfg(feature = "mutations")]
    Untold,
    /// A confirmation of an older state ends what is owed of the newer one (invariant 5).
    #[cfg(feature = "mutations")]
    ConfirmOld,
    /// A newer state is sent while the older one is on its way (invariant 5).
    #[cfg(feature = "mutations")]
    Overtake,
    /// What an owner wrote counts though the resource was another's already (invariant 4).
    #[cfg(feature = "mutations")]
    NoTenure,
    /// Of several who take a resource over, the one that is heard of first owns it (invariants 1 and 4).
    #[cfg(feature = "mutations")]
    FirstComes,
    /// What is erased is destroyed before all have heard of that (invariants 1 and 8).
    #[cfg(feature = "mutations")]
    DestroyAtOnce,
    /// Bookings that wait push out those that hold (invariant 4).
    #[cfg(feature = "mutations")]
    PushOut,
    /// Type filters see only the last publication of a policy (invariant 5).
    #[cfg(feature = "mutations")]
    LastTypeOnly,
    /// A system that accepted any version of a policy confirms the newest one (invariant 11).
    #[cfg(feature = "mutations")]
    ConfirmUnsent,
    /// Concurrent values of level 4 rank by their entries' times (invariant 12).
    #[cfg(feature = "mutations")]
    RankByArrival,
}

impl Mutation {
    /// The core's own switch for this bug. `None` if the simulator injects it.
    #[cfg(feature = "mutations")]
    pub(crate) fn in_core(self) -> Option<fasti_base::mutation::Mutation> {
        use fasti_base::mutation::Mutation as Mistake;
        Some(match self {
            Self::KeepRemoved => Mistake::KeepRemoved,
            Self::KeepDemoted => Mistake::KeepDemoted,
            Self::JuniorStays => Mistake::JuniorStays,
            Self::GuestsGo => Mistake::GuestsGo,
            Self::ForgetBeside => Mistake::ForgetBeside,
            Self::Untold => Mistake::Untold,
            Self::ConfirmOld => Mistake::ConfirmOld,
            Self::LastTypeOnly => Mistake::LastTypeOnly,
            Self::ConfirmUnsent => Mistake::ConfirmUnsent,
            Self::RankByArrival => Mistake::RankByArrival,
            Self::Overtake => Mistake::Overtake,
            Self::NoTenure => Mistake::NoTenure,
            Self::FirstComes => Mistake::FirstComes,
            Self::PushOut => Mistake::PushOut,
            Self::DestroyAtOnce => Mistake::DestroyAtOnce,
            _ => return None,
        })
    }

    /// Whether a row is never stored.
    pub(crate) fn loses(self, write: &Write) -> bool {
        self == Self::ForgetConflicts && write.table == Table::Conflicts
    }

    /// Whether a row shows only with the next transaction.
    pub(crate) fn delays(self, write: &Write) -> bool {
        self == Self::Torn && matches!(write.table, Table::Places | Table::Times)
    }

    /// The Cargo arguments that a build needs for this bug.
    pub(crate) fn features(self) -> &'static str {
        #[cfg(feature = "mutations")]
        if self.in_core().is_some() {
            return " --features mutations";
        }
        ""
    }
}

/// The state of a node with [`Mutation::TrustLast`].
#[derive(Default)]
pub(crate) struct Trust {
    offered: BTreeSet<EntryHash>,
    brought: BTreeSet<EntryHash>,
}

impl Trust {
    /// Alters a received frame. Any further frame in the result must be delivered as if every peer had sent it.
    pub(crate) fn read(&mut self, frame: Vec<u8>) -> Vec<Vec<u8>> {
        match Message::decode(&frame) {
            Ok(Message::Frontier { boot, ask, entries, part, mut lines }) => {
                lines.retain(|line| !self.brought.contains(&line.hash));
                self.offered.extend(lines.iter().map(|line| line.hash));
                vec![Message::Frontier { boot, ask, entries, part, lines }.encode()]
            }
            // After the last chunk, pretend that no peer offers anything.
            Ok(Message::Chunk { last: true, .. }) => {
                self.brought.append(&mut self.offered);
                let (part, lines) = (Part::WHOLE, Vec::new());
                let nothing = Message::Frontier { boot: 0, ask: false, entries: 0, part, lines };
                vec![frame, nothing.encode()]
            }
            _ => vec![frame],
        }
    }
}

/// The inputs in the order of a hash map with random keys.
pub(crate) fn shuffle(inputs: Vec<Input>) -> Vec<Input> {
    let map: HashMap<usize, Input> = inputs.into_iter().enumerate().collect();
    map.into_values().collect()
}
