//! One user's changes and the node's answers, and their ancestry together with the shared document.

use std::collections::{BTreeSet, HashMap};

use automerge::legacy::OpId;
use automerge::{ActorId, Change, ChangeHash};

use crate::actors::{is_low, is_node};
use crate::paths::{EDITS, Path};
use crate::shared::{CHANGE_BYTES, Shared};
use crate::typing::Typing;

/// Each operation counter that a change uses or skips counts as this much history. That keeps counters within 32 bits.
const COUNTER_BYTES: usize = 2;
/// Finding ancestors reads the whole branch.
const CHANGES_MAX: usize = 20_000;
/// Automerge's memory grows with the product of actors and changes.
const ACTORS_MAX: usize = 1024;

/// The limit on unanswered changes. The document keeps at least as many answers.
pub(crate) const UNANSWERED_MAX: usize = 1000;

/// The message of a node's change that sets `edits.stopped` starts with this.
pub(crate) const STOPPED: &str = "stopped: ";
/// The message of the change that removes it.
pub(crate) const RESUMED: &str = "resumed";

#[derive(Default)]
pub(crate) struct Branch {
    /// Each change follows its dependencies.
    pub(crate) changes: Vec<Link>,
    /// The positions of the clients' changes.
    pub(crate) edits: Vec<usize>,
    /// How many of those are answered.
    pub(crate) answered: usize,
    /// The position of the node's last change.
    pub(crate) last_reply: Option<usize>,
    /// The message of the change that set `edits.stopped`, while that is set.
    pub(crate) stopped: Option<String>,
    /// Whether some unanswered changes may be in the log. Until they are answered, the branch takes no more: a new change
    /// could join a write and change its idempotency key.
    pub(crate) is_sealed: bool,
    /// Its share of the document's history.
    pub(crate) bytes: usize,
    pub(crate) max_op: u64,
    pub(crate) typing: Typing,
    /// The paths that answered changes have touched. Their values can be the branch's own, which no shared change replaces.
    touched: BTreeSet<Path>,
    /// Those that need a repair even if the shared document is unchanged.
    unrepaired: BTreeSet<Path>,
    /// The length of the shared chain at the last repair.
    repaired: usize,
    /// The most shared changes that a client has got elsewhere, such as in a download.
    pub(crate) downloaded: usize,
    positions: HashMap<ChangeHash, usize>,
    by_actor: HashMap<ActorId, Vec<usize>>,
    heads: BTreeSet<ChangeHash>,
    /// The most shared changes that any change descends from.
    shared: usize,
}

/// A change in a branch.
pub(crate) struct Link {
    pub(crate) change: Change,
    /// The number of shared changes that it descends from.
    pub(crate) shared: usize,
    /// The number of the node's changes in the branch that it is or descends from.
    pub(crate) replies: usize,
    /// The number of the clients' changes that those answer.
    answered: usize,
    parents: Vec<usize>,
}

/// The shared document with one branch.
#[derive(Clone, Copy)]
pub(crate) struct History<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) branch: &'a Branch,
}

/// Some changes and all that they descend from.
pub(crate) struct Ancestors {
    /// The length of the shared chain.
    pub(crate) shared: usize,
    /// By position in the branch.
    pub(crate) branch: Vec<bool>,
    pub(crate) max_op: u64,
}

impl Branch {
    /// Adds a change whose dependencies are known.
    pub(crate) fn push(&mut self, shared: &Shared, change: Change) {
        let history = History { shared, branch: self };
        let (at, (length, parents, max_op)) = (self.changes.len(), history.locate(change.deps()));
        // The node skips only counters that other changes have used.
        let counters = match is_node(change.actor_id()) {
            true => change.len(),
            false => change.max_op().saturating_sub(max_op) as usize,
        };
        self.bytes += CHANGE_BYTES + change.raw_bytes().len() + counters * COUNTER_BYTES;
        self.max_op = self.max_op.max(change.max_op());
        self.shared = self.shared.max(length);
        self.heads.retain(|head| !change.deps().contains(head));
        self.heads.insert(change.hash());
        self.positions.insert(change.hash(), at);
        self.by_actor.entry(change.actor_id().clone()).or_default().push(at);
        let is_reply = is_node(change.actor_id()) && !is_low(change.actor_id());
        if is_reply {
            // An answer depends on the last changes that it answers, and they are answered in order.
            let covered = parents.iter().filter_map(|parent| self.edits.binary_search(parent).ok());
            self.answered = covered.map(|last| last + 1).fold(self.answered, usize::max);
            self.last_reply = Some(at);
            if let Some(message) = change.message() {
                self.stopped = message.starts_with(STOPPED).then(|| message.to_owned());
            }
        } else if !is_node(change.actor_id()) {
            self.edits.push(at);
        }
        let links = parents.iter().map(|parent| &self.changes[*parent]);
        let (replies, answered) =
            links.map(|link| (link.replies, link.answered)).max().unwrap_or_default();
        let (replies, answered) =
            if is_reply { (replies + 1, self.answered) } else { (replies, answered) };
        self.changes.push(Link { change, shared: length, replies, answered, parents });
    }

    /// Notes the paths of answered changes.
    pub(crate) fn touch(&mut self, paths: BTreeSet<Path>) {
        self.unrepaired.extend(paths.into_iter().filter(|path| &*path[0] != EDITS));
    }

    /// The paths at which its user's copy may differ from the shared document, sorted.
    pub(crate) fn paths_to_repair(&self, shared: &Shared) -> Vec<Path> {
        let mut paths = self.unrepaired.clone();
        if self.repaired < shared.len() {
            paths.extend(
                self.touched.iter().filter(|path| shared.has_changed(path, self.repaired)).cloned(),
            );
        }
        Vec::from_iter(paths)
    }

    /// Lets its clients have all of the shared document.
    pub(crate) fn finish_repair(&mut self, shared: &Shared) {
        self.touched.extend(std::mem::take(&mut self.unrepaired));
        self.repaired = shared.len();
    }

    /// The position of the only change that can have an operation.
    pub(crate) fn position_of_operation(&self, id: &OpId) -> Option<usize> {
        let own = self.changes_of(&id.1);
        own.get(own.partition_point(|at| self.changes[*at].change.max_op() < id.0)).copied()
    }

    pub(crate) fn change(&self, hash: &ChangeHash) -> Option<&Change> {
        self.positions.get(hash).map(|at| &self.changes[*at].change)
    }

    /// Whether it takes another change from a client.
    pub(crate) fn has_room(&self) -> bool {
        !self.is_sealed && self.unanswered().len() < UNANSWERED_MAX
    }

    pub(crate) fn unanswered(&self) -> &[usize] {
        &self.edits[self.answered..]
    }

    /// The positions of an actor's changes, by sequence number.
    pub(crate) fn changes_of(&self, actor: &ActorId) -> &[usize] {
        self.by_actor.get(actor).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn is_full(&self) -> bool {
        self.changes.len() >= CHANGES_MAX || self.by_actor.len() >= ACTORS_MAX
    }

    pub(crate) fn is_overrun(&self) -> bool {
        self.changes.len() >= 2 * CHANGES_MAX || self.by_actor.len() >= 2 * ACTORS_MAX
    }
}

impl History<'_> {
    pub(crate) fn has(self, hash: &ChangeHash) -> bool {
        self.shared.position(hash).is_some() || self.branch.positions.contains_key(hash)
    }

    /// The number of shared changes that the user's clients get. The others wait for the next repair.
    pub(crate) fn offered(self) -> usize {
        let Branch { shared, repaired, downloaded, .. } = *self.branch;
        // A client takes empty heads for a peer that has lost the document.
        shared.max(repaired).max(downloaded).max(self.shared.len().min(1))
    }

    /// The heads of the branch and the offered changes, sorted.
    pub(crate) fn heads(self) -> Vec<ChangeHash> {
        let mut heads = self.branch.heads.clone();
        if self.branch.shared < self.offered() {
            heads.extend(self.shared.heads_at(self.offered()));
        }
        Vec::from_iter(heads)
    }

    /// The heads of the node's replies and the first `length` shared changes, sorted.
    pub(crate) fn answered_heads(self, length: usize) -> Vec<ChangeHash> {
        let reply = self.branch.last_reply.map(|at| &self.branch.changes[at]);
        let mut heads = BTreeSet::from_iter(reply.map(|link| link.change.hash()));
        if reply.is_none_or(|link| link.shared < length) {
            heads.extend(self.shared.heads_at(length));
        }
        Vec::from_iter(heads)
    }

    /// Whether the author of a change had an earlier change of a client, but not its answer.
    pub(crate) fn is_awaited(self, link: &Link, earlier: &ChangeHash) -> bool {
        self.branch.positions.get(earlier).is_some_and(|at| {
            self.branch.edits[link.answered..].binary_search(at).is_ok()
                && self.ancestors(link.change.deps()).branch[*at]
        })
    }

    pub(crate) fn max_op(self) -> u64 {
        self.branch.max_op.max(self.shared.max_op_at(self.shared.len()))
    }

    /// Unknown hashes are ignored.
    pub(crate) fn ancestors(self, heads: &[ChangeHash]) -> Ancestors {
        let (shared, positions, max_op) = self.locate(heads);
        let mut branch = vec![false; self.branch.changes.len()];
        positions.into_iter().for_each(|at| branch[at] = true);
        for (at, link) in self.branch.changes.iter().enumerate().rev() {
            if branch[at] {
                link.parents.iter().for_each(|parent| branch[*parent] = true);
            }
        }
        Ancestors { shared, branch, max_op }
    }

    /// The branch's changes that are not among these ancestors, in order.
    pub(crate) fn branch_after(&self, known: &Ancestors) -> impl Iterator<Item = &Change> {
        let links = self.branch.changes.iter().zip(&known.branch);
        links.filter(|(_, is_known)| !**is_known).map(|(link, _)| &link.change)
    }

    /// The length of the shared chain among these changes' ancestors, their positions in the branch, and their highest counter.
    pub(crate) fn locate(self, hashes: &[ChangeHash]) -> (usize, Vec<usize>, u64) {
        let positions = Vec::from_iter(
            hashes.iter().filter_map(|hash| self.branch.positions.get(hash).copied()),
        );
        let links = positions.iter().map(|at| &self.branch.changes[*at]);
        let lengths = hashes.iter().filter_map(|hash| Some(self.shared.position(hash)? + 1));
        let shared = lengths.chain(links.clone().map(|link| link.shared)).max().unwrap_or(0);
        let max_op =
            links.map(|link| link.change.max_op()).fold(self.shared.max_op_at(shared), u64::max);
        (shared, positions, max_op)
    }
}
