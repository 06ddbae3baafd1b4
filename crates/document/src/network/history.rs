//! One policy's history in the network's document, and its state among any entry's ancestors.
//!
//! The history is a list of *revisions* in the order in which this node derived them. A revision is an entry about the policy, with
//! its change if it has one, or a merge change. An entry *sees* a revision if it descends from one of the entries that yield it. A
//! [`Clock`] describes an entry's ancestors, and a [`Place`] locates an entry in such clocks.
//!
//! Older revisions are combined into one state (`Convergence`), so a policy's age costs nothing. They are read again only for a late
//! entry that does not see that state.

use serde::{Deserialize, Serialize};

use super::log::{Clock, Place, Position, Subject};
use super::operation::{AutomergeActor, OpId, Operation};
use super::rows::Rows;
use super::table::Table;
use crate::error::Error;

/// The checkpoint leaves this many revisions unfolded, so that an ordinary concurrent edit still sees it.
/// It advances once there are twice as many.
const RECENT_REVISIONS: usize = 16;

#[derive(Serialize, Deserialize)]
pub(super) struct History {
    subject: Subject,
    /// The document's map of policies.
    policies: OpId,
    checkpoint: Option<Convergence>,
    /// The revisions after the checkpoint.
    revisions: Vec<Revision>,
    /// The state that the last revision saw, if it saw all earlier ones. The next revision continues from there.
    #[serde(skip)]
    before_last: Option<State>,
}

/// The state after an entry that saw all earlier revisions, and that all later revisions have seen.
#[derive(Serialize, Deserialize)]
struct Convergence {
    entry: Place,
    state: State,
    revision_count: usize,
    /// The number of rows that hold those revisions.
    archive_count: u32,
}

/// The result of some revisions.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) table: Table,
    /// The policy's entries from which no other one descends.
    pub(super) last_entries: Vec<EntryRef>,
    /// The policy's changes from which no other one descends.
    pub(super) last_changes: Vec<ChangeRef>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct EntryRef {
    pub(super) at: Position,
    pub(super) hash: [u8; 32],
}

/// The facts that a change's dependents need.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ChangeRef {
    pub(super) hash: [u8; 32],
    /// The counter of its last operation.
    pub(super) last_counter: u64,
    /// Unix time in seconds.
    pub(super) time: i64,
    /// The first entry that yielded it.
    pub(super) source: Position,
}

/// A change with its operations.
#[derive(Serialize, Deserialize)]
pub(super) struct PolicyChange {
    pub(super) reference: ChangeRef,
    pub(super) operations: Vec<Operation>,
}

#[derive(Serialize, Deserialize)]
pub(super) enum RevisionKind {
    Entry(EntryRef),
    /// The actor is a digest of the merge's inputs.
    Merge(AutomergeActor),
}

#[derive(Serialize, Deserialize)]
struct Revision {
    kind: RevisionKind,
    /// The entries that yield it. Only a merge can have several.
    sources: Vec<Place>,
    /// The number of the first revision that it did not see. That is its own number if it saw all earlier ones.
    first_unseen: usize,
    /// The last entries and changes of the state that it saw.
    follows_entries: Vec<EntryRef>,
    follows_changes: Vec<ChangeRef>,
    change: Option<PolicyChange>,
}

/// A revision as the deriver needs it.
pub(super) struct Added {
    pub(super) change: Option<ChangeRef>,
    /// Whether it is concurrent with an earlier revision.
    pub(super) is_concurrent: bool,
}

impl History {
    /// A policy without revisions has an empty history.
    pub(super) fn load(
        rows: &mut Rows<'_>,
        subject: Subject,
        policies: OpId,
    ) -> Result<Self, Error> {
        let empty =
            Self { subject, policies, checkpoint: None, revisions: Vec::new(), before_last: None };
        Ok(rows.get(&key(&subject))?.unwrap_or(empty))
    }

    pub(super) fn exists(rows: &mut Rows<'_>, subject: &Subject) -> Result<bool, Error> {
        Ok(rows.get::<Self>(&key(subject))?.is_some())
    }

    pub(super) fn store(mut self, rows: &mut Rows<'_>) -> Result<(), Error> {
        self.advance_checkpoint(rows)?;
        rows.put(key(&self.subject), &self)
    }

    /// Unfolds the checkpoint unless the clock includes it. Call this before any other method with that clock.
    pub(super) fn rewind_to(&mut self, rows: &mut Rows<'_>, clock: &Clock) -> Result<(), Error> {
        let Some(checkpoint) = self.checkpoint.take_if(|last| !last.entry.is_in(clock)) else {
            return Ok(());
        };

        let mut revisions = Vec::new();
        for number in 0..checkpoint.archive_count {
            revisions.extend(rows.require::<Vec<Revision>>(&archive_key(&self.subject, number))?);
        }
        revisions.append(&mut self.revisions);
        self.revisions = revisions;
        Ok(())
    }

    /// The state that an entry with this clock sees.
    pub(super) fn state_at(&mut self, clock: &Clock) -> State {
        if self.is_all_seen_by(clock)
            && let Some(last) = self.revisions.last()
            && let Some(mut state) = self.before_last.take()
        {
            state.apply(last);
            return state;
        }
        self.fold(self.revisions.iter().filter(|revision| revision.is_seen_by(clock)))
    }

    /// The state that an entry would see if it descended from all others.
    pub(super) fn current_state(&self) -> State {
        self.fold(self.revisions.iter())
    }

    pub(super) fn is_all_seen_by(&self, clock: &Clock) -> bool {
        self.revisions.iter().all(|revision| revision.is_seen_by(clock))
    }

    /// Whether a parent already saw every revision that its child sees, so that the child has nothing to merge.
    pub(super) fn sees_as_much(&self, parent: &Clock, child: &Clock) -> bool {
        let sees_checkpoint = self.checkpoint.as_ref().is_none_or(|last| last.entry.is_in(parent));
        let mut seen_by_child = self.revisions.iter().filter(|revision| revision.is_seen_by(child));
        sees_checkpoint && seen_by_child.all(|revision| revision.is_seen_by(parent))
    }

    /// Adds a revision from the entry at `source`, which has this clock and sees this state.
    pub(super) fn add(
        &mut self,
        kind: RevisionKind,
        source: Place,
        clock: &Clock,
        seen: State,
        change: Option<PolicyChange>,
    ) -> Added {
        let seen_count =
            self.revisions.iter().take_while(|revision| revision.is_seen_by(clock)).count();
        let added = Added {
            change: change.as_ref().map(|change| change.reference),
            is_concurrent: seen_count < self.revisions.len(),
        };

        self.revisions.push(Revision {
            kind,
            sources: vec![source],
            first_unseen: self.folded_count() + seen_count,
            follows_entries: seen.last_entries.clone(),
            follows_changes: seen.last_changes.clone(),
            change,
        });
        self.before_last = (!added.is_concurrent).then_some(seen);
        added
    }

    /// Records that another entry yields a known merge. `None` if that merge is not known.
    pub(super) fn repeat_merge(&mut self, actor: AutomergeActor, source: Place) -> Option<Added> {
        let is_merge = |revision: &Revision| matches!(revision.kind, RevisionKind::Merge(name) if name == actor);
        let position = self.revisions.iter().position(is_merge)?;
        let number = self.folded_count() + position;

        let revision = &mut self.revisions[position];
        revision.sources.push(source);
        Some(Added {
            change: revision.change.as_ref().map(|change| change.reference),
            is_concurrent: revision.first_unseen < number,
        })
    }

    fn folded_count(&self) -> usize {
        self.checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.revision_count)
    }

    fn fold<'a>(&self, revisions: impl Iterator<Item = &'a Revision>) -> State {
        let mut state = match &self.checkpoint {
            Some(checkpoint) => checkpoint.state.clone(),
            None => State {
                table: Table::new(self.policies),
                last_entries: Vec::new(),
                last_changes: Vec::new(),
            },
        };
        for revision in revisions {
            state.apply(revision);
        }
        state
    }

    fn advance_checkpoint(&mut self, rows: &mut Rows<'_>) -> Result<(), Error> {
        if self.revisions.len() < 2 * RECENT_REVISIONS {
            return Ok(());
        }
        let Some(last) = self.last_foldable() else { return Ok(()) };

        let mut state = self.fold(self.revisions[..=last].iter());
        state.table.compact(self.policies);

        let folded = Vec::from_iter(self.revisions.drain(..=last));
        let archive = self.checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.archive_count);
        rows.put(archive_key(&self.subject, archive), &folded)?;

        self.checkpoint = Some(Convergence {
            entry: folded[last].sources[0],
            state,
            revision_count: self.folded_count() + folded.len(),
            archive_count: archive + 1,
        });
        Ok(())
    }

    /// The position of the last revision that can become the [`Convergence`].
    fn last_foldable(&self) -> Option<usize> {
        let mut first_unseen_later = usize::MAX;
        for (position, revision) in self.revisions.iter().enumerate().rev() {
            let number = self.folded_count() + position;
            let is_old_entry = matches!(revision.kind, RevisionKind::Entry(_))
                && position + RECENT_REVISIONS < self.revisions.len();
            let saw_all_earlier = revision.first_unseen == number;
            let is_seen_by_all_later = first_unseen_later > number;

            if is_old_entry && saw_all_earlier && is_seen_by_all_later {
                return Some(position);
            }
            first_unseen_later = first_unseen_later.min(revision.first_unseen);
        }
        None
    }
}

impl State {
    fn apply(&mut self, revision: &Revision) {
        if let RevisionKind::Entry(entry) = revision.kind {
            self.last_entries.retain(|old| !revision.follows_entries.contains(old));
            self.last_entries.push(entry);
        }

        if let Some(change) = &revision.change {
            self.last_changes.retain(|old| !revision.follows_changes.contains(old));
            self.last_changes.push(change.reference);
            for operation in &change.operations {
                self.table.apply(operation);
            }
        }
    }
}

impl Revision {
    fn is_seen_by(&self, clock: &Clock) -> bool {
        self.sources.iter().any(|source| source.is_in(clock))
    }
}

fn key(subject: &Subject) -> Vec<u8> {
    [&b"p"[..], subject].concat()
}

fn archive_key(subject: &Subject, number: u32) -> Vec<u8> {
    [&b"a"[..], subject, &number.to_be_bytes()].concat()
}
