//! Reads the log for the network's document, which every office derives for itself.
//!
//! Entries about policies become Automerge changes, and all offices must derive the same ones. So every fact that a [`NetworkLog`]
//! gives about an entry depends only on that entry's ancestors and on the document's [`Generation`].
//!
//! A [`NetworkPlan`] names the entries that another thread needs for this, on a snapshot of the disk. A planned policy is one that
//! the plan was made for.

mod generation;

use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_base::level::Level;
use fasti_model::network_document::NetworkPlan;
use fasti_policy as policy;
use fasti_query::views::adopted::{AdoptedPolicy, adopted};
use fasti_replication::bodies::approval::Approval;
use fasti_replication::log::block::At;
use fasti_replication::log::graph::{Clock, Index};
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::annotation::Annotation;
use fasti_replication::statement::{EDIT, RECEIPT, Statement};
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::{PolicyRecord, approval};

pub use self::generation::Generation;
use crate::opened::open;

/// From this level on, an approval is also an entry about each policy that it supersedes. Documents keep the changes of older entries.
const SUPERSESSIONS_LEVEL: Level = Level(6);

/// One snapshot of the log.
#[derive(Clone, Copy)]
pub struct NetworkLog<'a> {
    state: State<'a>,
    plan: &'a NetworkPlan,
}

/// The author of an entry about a policy.
pub struct EntryAuthor {
    /// Identifies the entry's log or, after a fork, its side of the fork.
    pub chain: Vec<u8>,
    /// The office's name among the entry's ancestors.
    pub office: String,
    /// The user or system that asked for the entry.
    pub person: Option<String>,
    /// The author's explanation.
    pub reason: Option<String>,
    /// Whether the entry is an approval.
    pub is_approval: bool,
}

/// Opens a snapshot.
///
/// # Errors
/// If the disk cannot be read. The result of `read` is then dropped, because a failed read looks like missing data.
pub fn read<T>(
    network_plan: &NetworkPlan,
    disk: &Arc<dyn Disk>,
    read: impl FnOnce(NetworkLog<'_>) -> T,
) -> Result<T, CommandError> {
    let opened = open(&network_plan.plan, disk)?;
    opened.finish(|state| Ok(read(NetworkLog { state, plan: network_plan })))
}

impl NetworkLog<'_> {
    /// Whether events await merging. Until they are merged, an erased or removed edit can still count as accepted.
    pub fn is_merging(self) -> bool {
        self.state.calendars.merge_queue().has_work()
    }

    /// An entry's vertex in the causal graph.
    pub fn node(self, at: Index) -> At {
        self.state.log.graph().node(at)
    }

    /// Whether this release does not understand an entry, or one of its ancestors.
    pub fn is_deferred(self, at: Index) -> bool {
        self.node(at).verdict == Verdict::Deferred
    }

    /// The clock of an entry and its ancestors.
    pub fn clock(self, at: Index) -> Clock {
        self.state.log.graph().clock([at])
    }

    /// The digest by which entries and erasures name a policy.
    pub fn subject(self, policy_id: &str) -> [u8; 16] {
        self.state.calendars.documents().about(&policy::uid(policy_id)).0
    }

    /// The ID of the policy that an accepted entry edits, proposes or decides on.
    pub fn policy_of(self, at: Index) -> Option<String> {
        let kind = self.node(at).kind;
        if kind == RECEIPT || !self.state.log.is_accepted(at) {
            return None;
        }

        let uid = if kind == EDIT {
            // The UID comes first, which spares decoding the fields of every ordinary event.
            let body = self.state.log.graph().body(at)?;
            postcard::take_from_bytes::<String>(&body.statement).ok()?.0
        } else {
            let Statement::Approval(approval) = self.state.log.statement(at)? else { return None };
            approval.uid().to_owned()
        };
        policy::candidate_id(&uid).map(str::to_owned)
    }

    /// The IDs of the policies that a policy's accepted approval supersedes, in ascending order.
    pub fn superseded_by(self, at: Index) -> Vec<String> {
        let log = self.state.log;
        if [EDIT, RECEIPT].contains(&self.node(at).kind) || !log.is_accepted(at) {
            return Vec::new();
        }
        if log.levels().at(log.graph(), &[at]) < SUPERSESSIONS_LEVEL {
            return Vec::new();
        }

        let Some(Statement::Approval(Approval::Approve(approval))) = log.statement(at) else {
            return Vec::new();
        };
        // Erasing an ordinary event starts no new document, so no change may depend on its entries.
        if policy::candidate_id(&approval.uid).is_none() {
            return Vec::new();
        }
        let ids = approval.supersedes.iter().filter_map(|uid| policy::candidate_id(uid));
        ids.map(str::to_owned).collect()
    }

    /// The author of an entry about a policy.
    pub fn author(self, at: Index) -> EntryAuthor {
        let graph = self.state.log.graph();
        let member = self.state.log.roster().known(&graph.author(at));
        let is_approval = self.node(at).kind != EDIT
            && matches!(
                self.state.log.statement(at),
                Some(Statement::Approval(Approval::Approve(_)))
            );

        EntryAuthor {
            chain: self.chain(at),
            office: member.map(|member| member.name_at(graph, at)).unwrap_or_default().to_owned(),
            person: self.state.log.person_of(at),
            reason: self.reason(at),
            is_approval,
        }
    }

    /// The edits that an approval of a planned policy adopts, by time and then by hash.
    pub fn adopted_edits(self, approval: Index) -> Vec<Index> {
        let Some(policy_id) = self.policy_of(approval) else { return Vec::new() };
        let uid = policy::uid(&policy_id);

        let graph = self.state.log.graph();
        let clock = self.clock(approval);
        let is_up_to = |at| graph.is_in(at, &clock);
        let is_before = |at| at != approval && is_up_to(at);

        let scope = Scope::now(self.state);
        let today = self.state.calendars.today();
        let before = PolicyRecord::at(Scope { includes: &is_before, ..scope }, &uid, today);
        let after = PolicyRecord::at(Scope { includes: &is_up_to, ..scope }, &uid, today);

        let mut edits = approval::adopted_edits(&before, &after);
        edits.sort_by_cached_key(|at| scope.time_order(*at));
        edits
    }

    /// A planned policy's adopted content among these entries and their ancestors. `None` if nothing is adopted there.
    pub fn adopted(self, policy_id: &str, heads: &[Index]) -> Option<AdoptedPolicy> {
        let graph = self.state.log.graph();
        let clock = graph.clock(heads.iter().copied());
        let includes = |at| graph.is_in(at, &clock);
        let scope = Scope { includes: &includes, ..Scope::now(self.state) };
        adopted(scope, &policy::uid(policy_id))
    }

    /// A command's reason is in its first entry, such as the edit before a publisher's approval.
    fn reason(self, at: Index) -> Option<String> {
        let graph = self.state.log.graph();
        let node = self.node(at);

        let mut entries = vec![at];
        if node.kind != EDIT {
            let scope = Scope::now(self.state);
            let is_own_edit = |parent: &Index| {
                self.node(*parent).kind == EDIT
                    && scope.is_written_with(*parent, at)
                    && self.policy_of(*parent) == self.policy_of(at)
            };
            entries.extend(node.parents.iter().copied().find(is_own_edit));
        }

        let mut reasons = entries.into_iter().map(|entry| Annotation::read(graph, entry).reason);
        reasons.find(|reason| !reason.is_empty())
    }

    /// An Automerge actor's changes must form a chain, so each side of a fork is named by its first entry.
    fn chain(self, at: Index) -> Vec<u8> {
        let graph = self.state.log.graph();
        let node = self.node(at);
        let log = graph.log_of(&node);

        let forks = graph.forks().filter(|(forked, _)| *forked == log);
        let sides = forks.flat_map(|(_, seq)| graph.histories_at(&log, seq));
        let own_sides =
            sides.filter(|first| *first <= at && self.node(*first).branch == node.branch);

        match own_sides.max() {
            Some(first) => self.node(first).hash.0.to_vec(),
            None => [&log.author.0[..], &log.incarnation.0.to_be_bytes()].concat(),
        }
    }
}
