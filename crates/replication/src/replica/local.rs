//! Appends and signs this node's entries.
//!
//! [`Replica::append`] validates and applies an entry at once, like one from a peer. Signing waits for [`Replica::seal`], so
//! that the entries of one step share a signature as a run. An entry's parents are normally the newest entries that this
//! release can interpret, the graph's tips.
//!
//! An office can write several logs, each named by a random `Incarnation`. Its *main log* has the ordinary entries. A change
//! that was made from an old copy goes to another log, with the parents that its author saw: see [`Branch`].

use fasti_base::error::CommandError;
use fasti_base::ids::{EntryHash, Incarnation, LogId};

use super::Replica;
use super::state_machine::StateMachine;
use crate::log::entry::{Body, Capacity, Entry, Link, PARENTS_MAX, Run};
use crate::log::graph::Index;
use crate::log::row::Verdict;
use crate::log::writer::{Writer, next_place};
use crate::statement::annotation::{Annotation, may_follow};
use crate::statement::{EDIT, Statement};

/// A local entry that is about to be appended.
pub struct Draft<'a> {
    /// The entry's content.
    pub statement: &'a Statement,
    /// The user or system that the entry names. Empty for the node itself.
    pub person: &'a str,
    /// Unix time in milliseconds.
    pub time: i64,
    /// Omitted if the entry's kind or level allows none.
    pub annotation: &'a Annotation,
}

/// A position in the causal graph other than the top, for a change made without knowing later ones.
#[derive(Clone, Debug)]
pub struct Branch {
    /// The entry's parents.
    pub parents: Vec<EntryHash>,
    /// The log to append to. It cannot be the main log, whose entries descend from everything written before them.
    pub log: Incarnation,
}

impl Replica {
    /// This node's key and local logs.
    pub fn writer(&self) -> &Writer {
        &self.writer
    }

    /// The last entry in this node's main log.
    pub fn last_local(&self) -> Option<EntryHash> {
        Some(self.graph.last(&self.writer.own?)?.hash)
    }

    /// Makes the next local entry start a new log, because peers may have more of the current one.
    pub fn abandon_local_log(&mut self) {
        self.writer.own = None;
    }

    /// A new unpredictable salt.
    pub fn salt(&mut self) -> [u8; 16] {
        self.writer.salt()
    }

    /// Appends a local entry on top of every entry that is not deferred.
    pub fn append(
        &mut self,
        state: &mut dyn StateMachine,
        draft: &Draft<'_>,
    ) -> Result<EntryHash, CommandError> {
        self.append_with_salt(state, draft, None)
    }

    /// Like [`Self::append`]. A given `salt` replaces a new one, and must be as unpredictable.
    pub fn append_with_salt(
        &mut self,
        state: &mut dyn StateMachine,
        draft: &Draft<'_>,
        salt: Option<[u8; 16]>,
    ) -> Result<EntryHash, CommandError> {
        let mut parents: Vec<_> = self.graph.tips().map(|at| self.graph.node(at).hash).collect();
        let log = self.writer.own_log(&self.graph, &mut self.pages);
        parents.sort();
        // Only a Byzantine member can cause more tips. The next entry covers the rest.
        parents.truncate(PARENTS_MAX);
        self.append_local(state, draft, parents, log, salt)
    }

    /// Appends a local entry that is concurrent with everything outside the branch's ancestry. `salt` is as in
    /// [`Self::append_with_salt`].
    pub fn append_to_branch(
        &mut self,
        state: &mut dyn StateMachine,
        draft: &Draft<'_>,
        branch: Branch,
        salt: Option<[u8; 16]>,
    ) -> Result<EntryHash, CommandError> {
        // A signed run cannot span two logs.
        self.writer.seal(&mut self.graph);
        self.writer.aside = Some(branch.log);
        let log = LogId { author: self.office(), incarnation: branch.log };
        let hash = self.append_local(state, draft, branch.parents, log, salt);
        self.writer.seal(&mut self.graph);
        hash
    }

    /// Signs the pending local entries, and returns the runs signed since the last call.
    pub fn seal(&mut self) -> Vec<Run> {
        self.writer.seal(&mut self.graph);
        self.writer.take_signed_runs()
    }

    /// Signs the pending local entries early. [`Self::seal`] still returns their runs.
    pub fn sign_pending(&mut self) {
        self.writer.seal(&mut self.graph);
    }

    fn append_local(
        &mut self,
        state: &mut dyn StateMachine,
        &Draft { statement, person, time, annotation }: &Draft<'_>,
        mut parents: Vec<EntryHash>,
        log: LogId,
        salt: Option<[u8; 16]>,
    ) -> Result<EntryHash, CommandError> {
        let (seq, prev) = next_place(&self.graph, self.network, &log);
        // The previous entry of the same log is an implicit parent.
        if seq > 1 {
            parents.retain(|hash| *hash != prev);
        }
        let indexes: Vec<_> =
            parents.iter().chain([&prev]).filter_map(|hash| self.graph.index(hash)).collect();

        let (kind, encoded) = self.encode_checked(statement, annotation, &indexes)?;
        let about = statement.subject(&self.network);
        // An edit numbers its CRDT operations after those of its ancestors, and the header has the last number.
        let counter = match kind {
            EDIT => state
                .highest_counter(&self.graph, &about, &indexes)
                .saturating_add(statement.operations()),
            _ => 0,
        };

        let salt = salt.unwrap_or_else(|| self.writer.salt());
        let body = Ok(Body { salt, person: person.into(), statement: encoded });
        let link = Link { rules: self.rules(), parents, time, kind, about, counter, body };
        let entry = Entry { log, seq, prev, link };
        let hash = entry.hash();
        let at = self.insert(state, hash, entry.clone(), None, false);
        self.warn_unless_accepted(at, hash);
        self.writer.add(at, entry, &mut self.graph);
        Ok(hash)
    }

    /// Returns a statement's kind and bytes. Fails if the feature level at these parents does not allow that kind or size.
    fn encode_checked(
        &self,
        statement: &Statement,
        annotation: &Annotation,
        parents: &[Index],
    ) -> Result<(u16, Vec<u8>), CommandError> {
        let (kind, mut encoded) = statement.encode();
        self.levels.require_kind(&self.graph, kind, parents)?;

        // An annotation that the kind or the level does not allow is dropped, and is no error.
        let suffix = annotation.encode();
        if !suffix.is_empty()
            && may_follow(kind)
            && self.levels.at(&self.graph, parents) >= annotation.cause.level()
        {
            encoded.extend(suffix);
        }

        // Only a large entry needs the level, which costs a search of the ancestors.
        if encoded.len() > Capacity::BASE.bytes || statement.operations() > Capacity::BASE.fields {
            let capacity = self.levels.capacity(&self.graph, kind, parents);
            capacity.check_bytes(encoded.len())?;
            capacity.check_fields(statement.operations() as usize)?;
        }
        Ok((kind, encoded))
    }

    fn warn_unless_accepted(&mut self, at: Index, hash: EntryHash) {
        let alarm = match self.graph.node(at).verdict {
            Verdict::Accepted => return,
            Verdict::Deferred => {
                "this node wrote an entry under rules that it does not support; upgrade it".into()
            }
            Verdict::Rejected(why) => {
                format!("local entry {hash} was rejected ({why:?}); please report this")
            }
        };
        self.alarms.push(alarm);
    }
}
