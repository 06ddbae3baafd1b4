//! The replicated log: entries, causality, membership and validation.
//!
//! Local and remote entries pass the same validation. The log knows nothing about calendars or
//! peers: it reports each change to a [`StateMachine`], and `gossip` brings it bundles.
//!
//! | Module | Job |
//! |---|---|
//! | `local` | Appends and signs this node's entries |
//! | `remote`, `bundle` | Check and accept the entries that peers send |
//! | [`validation`], `levels` | Give an entry its verdict |
//! | `apply` | Stores an entry, and updates the verdicts that it changes |
//! | [`erasures`], `bodies` | Destroy erased bodies, and recover missing ones |
//! | `load`, `startup` | Open a stored log |
//! | `partial`, `rewind` | Open read-only copies, of the present or of an earlier point |
//! | `members` | Answers queries about offices and their keys |

mod apply;
mod bodies;
mod bundle;
pub mod erasures;
mod levels;
mod load;
mod local;
mod members;
mod partial;
mod remote;
mod rewind;
mod startup;
mod state_machine;
#[cfg(test)]
mod tests;
pub mod validation;

use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError, Pages, Write};
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_base::level::{Feature, Level};

pub use self::bundle::{Refused, RunCost};
use self::erasures::Erasures;
use self::levels::Levels;
pub use self::local::{Branch, Draft};
pub use self::members::EARLIER_KEYS;
use self::startup::Startup;
pub use self::state_machine::{StateMachine, Update};
use self::validation::Validator;
use crate::log::entry::{Capacity, RULES, Signer, Verifier};
use crate::log::graph::{Graph, Index};
use crate::log::row::Verdict;
use crate::log::writer::Writer;
use crate::membership::Membership;
use crate::membership::roster::Context;
use crate::statement::{GATED_KINDS, Statement};

/// One office's copy of the network's log.
#[derive(Clone)]
pub struct Replica {
    network: NetworkId,
    verifier: Arc<dyn Verifier>,
    limits: Limits,
    graph: Graph,
    /// The log's rows outside the graph's tables.
    pages: Pages,
    writer: Writer,
    membership: Membership,
    levels: Levels,
    erasures: Erasures,
    startup: Startup,
    /// The node was recovered from its key, and is still fetching the log.
    is_rebuilding: bool,
    /// The keys with which this database was used before.
    earlier_keys: Vec<OfficeId>,
    alarms: Vec<String>,
}

/// Settings that may differ between the nodes of one network.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The newest supported merge rules.
    pub rules: u8,
    /// The maximum number of entries cached in memory.
    pub cached_entries: usize,
    /// The highest supported feature level.
    pub level: Level,
    /// The lowest feature level at which users write.
    pub floor: Level,
    /// The statement kinds that need an activation.
    pub gated_kinds: &'static [(u16, Feature)],
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            rules: RULES,
            cached_entries: 64 * 1024,
            level: Level::NEWEST,
            floor: Level::FLOOR,
            gated_kinds: GATED_KINDS,
        }
    }
}

impl Replica {
    /// An empty replica. Call [`Self::load`] if the disk has entries.
    pub fn new(
        network: NetworkId,
        signer: Signer,
        verifier: Arc<dyn Verifier>,
        disk: Arc<dyn Disk>,
        seed: [u8; 32],
        limits: Limits,
    ) -> Self {
        Self {
            network,
            verifier,
            limits,
            graph: Graph::new(Arc::clone(&disk), limits.cached_entries),
            pages: Pages::new(disk),
            writer: Writer::new(signer, seed),
            membership: Membership::default(),
            levels: Levels::new(&limits),
            erasures: Erasures::default(),
            startup: Startup::default(),
            is_rebuilding: false,
            earlier_keys: Vec::new(),
            alarms: Vec::new(),
        }
    }

    /// The rows to commit.
    ///
    /// # Errors
    /// A failed read, after which nothing may be committed.
    pub fn take_writes(&mut self) -> Result<Vec<Write>, DiskError> {
        self.startup.save(&self.graph, &mut self.pages);
        let mut writes = self.pages.take()?;
        writes.extend(self.graph.save()?);
        Ok(writes)
    }

    /// The log's rows outside the graph's tables, including uncommitted writes.
    pub fn pages(&self) -> &Pages {
        &self.pages
    }

    /// The warnings for operators since the last call.
    pub fn take_alarms(&mut self) -> Vec<String> {
        std::mem::take(&mut self.alarms)
    }

    /// The network's ID, which is its founding entry's hash.
    pub fn network(&self) -> NetworkId {
        self.network
    }

    pub(crate) fn rules(&self) -> u8 {
        self.limits.rules
    }

    /// The stored entries and their causal order.
    pub fn graph(&self) -> &Graph {
        &self.graph
    }

    /// The active and supported feature levels.
    pub fn levels(&self) -> &Levels {
        &self.levels
    }

    /// The limits on this node's next edit or approval.
    pub fn capacity(&self) -> Capacity {
        Capacity::at(self.levels.active())
    }

    /// The known erasures and missing bodies.
    pub fn erasures(&self) -> &Erasures {
        &self.erasures
    }

    /// The graph, with the network ID and the signature verifier.
    pub fn context(&self) -> Context<'_> {
        Context { graph: &self.graph, network: &self.network, verifier: &*self.verifier }
    }

    /// An entry's statement, unless it is erased, malformed or of an unknown kind.
    pub fn statement(&self, at: Index) -> Option<Statement> {
        Statement::read(&self.graph, at)
    }

    /// The user or system that an entry names.
    pub fn person_of(&self, at: Index) -> Option<String> {
        let person = self.graph.body(at)?.person;
        (!person.is_empty()).then(|| person.into())
    }

    /// Whether a stored entry currently takes effect.
    pub fn is_accepted(&self, at: Index) -> bool {
        self.graph.node(at).verdict == Verdict::Accepted
    }

    /// Whether none of the others is an ancestor or a descendant of this entry.
    pub fn is_concurrent(&self, at: Index, others: &[Index]) -> bool {
        let precedes = |a: Index, b: Index| self.graph.is_ancestor(a, &[b]);
        others.iter().all(|other| !precedes(*other, at) && !precedes(at, *other))
    }

    fn validator(&self) -> Validator<'_> {
        Validator::new(self.context(), &self.membership, &self.levels, self.limits.rules)
    }

    fn notify(&self, state: &mut dyn StateMachine, update: Update<'_>) {
        state.apply(&self.graph, self.roster(), update);
    }
}
