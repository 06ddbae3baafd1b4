//! Stores and applies one entry, and updates the verdicts that it changes.
//!
//! A rejected entry is *void* if no other entry can reverse its rejection. An erasure rejects the earlier entries about
//! some subjects, and destroys their bodies. The *state machine* derives the calendars.
//!
//! An erasure stays open until its bodies are destroyed. `startup` lists the entries that the next start must read again,
//! and [`Said`] is an entry's signature, subject and body.

use std::collections::BTreeSet;

use fasti_base::ids::EntryHash;

use super::state_machine::{StateMachine, Update};
use super::validation::Classification;
use super::{Replica, startup};
use crate::log::entry::{About, Entry, Erased, Link, Signature};
use crate::log::graph::Index;
use crate::log::graph::bodies::Said;
use crate::log::row::{Header, Rejection, Verdict};
use crate::membership::removal::proposal;
use crate::membership::roster::{Context, Proposal};
use crate::statement::{EDIT, Erase, Statement, is_erasable, is_replayed};

impl Replica {
    /// Validates a subject's edits again if it was ever erased. The caller rebuilds the subject.
    pub fn revalidate_edits(&mut self, state: &dyn StateMachine, subject: &About) {
        if state.erasures_of(subject).is_empty() {
            return;
        }
        for at in state.entries_about(subject) {
            if self.graph.node(at).kind == EDIT
                && let Some((verdict, _)) = self.validator().revalidate(state, at)
            {
                self.graph.set_verdict(at, verdict);
            }
        }
    }

    /// Validates, stores and applies an entry whose parents are stored. With `bulk`, the state machine may merge it later.
    pub(super) fn insert(
        &mut self,
        state: &mut dyn StateMachine,
        hash: EntryHash,
        entry: Entry,
        signature: Option<Signature>,
        bulk: bool,
    ) -> Index {
        let Some(parents) = self.graph.parents_of(entry.seq, &entry.prev, &entry.link.parents)
        else {
            unreachable!("callers check that the parents are stored");
        };
        self.warn_of_fork(&entry, &parents);

        let Link { rules, time, kind, about, counter, .. } = entry.link;
        let author = entry.log.author;
        let classification = Classification { kind, about, counter };
        let validator = self.validator();
        let decoded = validator.decode(author, rules, classification, &entry.link.body, &parents);
        let verdict = decoded.as_ref().map_or(Verdict::Deferred, |decoded| {
            let proposal =
                |statement| Proposal { author, hash, parents: &parents, time, statement };
            validator.validate(state, classification, &parents, decoded.as_ref().map(proposal))
        });

        let header = Header::of(hash, &entry, verdict);
        // An erased event must not return to the disk with an entry that arrives late.
        let is_destroyed =
            is_erasable(kind) && self.erasures.has_destroyed(&self.graph, state, &about, &parents);
        let body = match entry.link.body {
            Ok(body) if is_destroyed => Err(Erased(body.commitment())),
            body => body,
        };
        let has_body = body.is_ok();
        let at = self.graph.append(&header, parents);
        self.graph.say(at, &Said { signature, about, body });
        if is_replayed(kind) || verdict == Verdict::Deferred {
            startup::add(&self.graph, &mut self.pages, at);
        }

        // `decoded` is `None` for a deferred entry, and an error for a rejected body.
        let statement = decoded.as_ref().and_then(|decoded| decoded.as_ref().ok());
        self.notify(state, Update::Appended { at, statement, has_body });
        match decoded {
            Some(decoded) => self.index_and_apply(state, at, classification, decoded.ok(), bulk),
            None => {
                // An office that a deferred entry may admit must be able to send its own entries.
                let admitted = self.statement(at).and_then(|statement| statement.admits());
                self.membership.roster.note_named(admitted);
                self.request_body_of_deferred(state, at, classification);
            }
        }
        at
    }

    fn warn_of_fork(&mut self, entry: &Entry, parents: &[Index]) {
        let Entry { log, seq, .. } = *entry;
        let prev = if seq > 1 { parents.first().copied() } else { None };
        if self.graph.is_followed(&log, prev) && !self.graph.is_forked(&log) {
            self.alarms.push(format!(
                "{} signed two different histories (incarnation {:?}, entry {seq}): its data directory was copied or restored, \
                 or its key was stolen; both histories are kept",
                self.label(&log.author),
                log.incarnation
            ));
        }
    }

    /// Indexes and applies an entry that just got its first verdict.
    fn index_and_apply(
        &mut self,
        state: &mut dyn StateMachine,
        at: Index,
        Classification { kind, about, counter }: Classification,
        statement: Option<Statement>,
        bulk: bool,
    ) {
        let verdict = self.graph.node(at).verdict;
        // The state machine indexes a live edit when it applies it. It must also know the other entries about a subject,
        // such as approvals and edits without a body, to erase them and to number the next edit.
        let is_live_edit = kind == EDIT && statement.is_some() && !verdict.is_void();
        if is_erasable(kind) && !is_live_edit && about != About::NOTHING {
            let is_misnumbered = verdict == Verdict::Rejected(Rejection::Misnumbered);
            let counter = if is_misnumbered { 0 } else { counter };
            self.notify(state, Update::Mentioned { at, subject: about, counter });
        }

        match statement {
            Some(Statement::Erase(erase)) if !verdict.is_void() => {
                self.notify(state, Update::ErasureAppended { at, subjects: &erase.events });
                self.erasures.insert(at);
                self.set_erasure_open(at, true);
                if verdict == Verdict::Accepted {
                    self.revalidate_erased(state, &erase, at);
                }
            }
            Some(statement) => self.apply(state, at, counter, statement, bulk),
            None => self.request_body(state, at, &about),
        }
    }

    /// Applies a statement to the log's own state, or passes it to the state machine.
    pub(super) fn apply(
        &mut self,
        state: &mut dyn StateMachine,
        at: Index,
        counter: u32,
        statement: Statement,
        bulk: bool,
    ) {
        self.membership.roster.note_named(statement.admits());
        if self.graph.node(at).verdict.is_void() {
            return;
        }
        if statement.is_of_roster() {
            return self.apply_to_roster(state, at, statement);
        }
        match &statement {
            Statement::Erase(_) => self.erasures.insert(at),
            Statement::Activate(activate) => self.levels.insert(at, activate.level),
            _ => {}
        }
        self.notify(state, Update::Validated { at, counter, statement, bulk });
    }

    /// A removal or a demotion can change the verdicts of earlier entries.
    fn apply_to_roster(&mut self, state: &mut dyn StateMachine, at: Index, statement: Statement) {
        let is_accepted = self.is_accepted(at);
        let Self { graph, network, verifier, membership, .. } = self;
        let context = Context { graph, network, verifier: &**verifier };
        let Some(offices) = membership.add(&context, at, statement, is_accepted) else { return };

        let written = offices.iter().flat_map(|office| self.graph.entries_of(*office));
        let of_roster = self.membership.statements().iter().map(|(at, _)| *at);
        for entry in written.chain(of_roster).collect::<BTreeSet<Index>>() {
            self.revalidate(state, entry, at);
        }
        self.notify(state, Update::RolesChanged { offices: &offices, cause: at });
    }

    /// Updates a stored entry's verdict, and reports a change. `cause` is the entry whose arrival may have changed it.
    fn revalidate(&mut self, state: &mut dyn StateMachine, at: Index, cause: Index) {
        let Some((verdict, statement)) = self.validator().revalidate(state, at) else {
            return self.update_reason_without_body(at);
        };

        self.graph.set_verdict(at, verdict);
        let Statement::Erase(erase) = statement else {
            return self.notify(state, Update::VerdictChanged { at, statement, cause });
        };
        // While the erasure was rejected, its bodies were not destroyed.
        if verdict == Verdict::Accepted {
            self.set_erasure_open(at, true);
        }
        self.revalidate_erased(state, &erase, cause);
    }

    /// An entry without a body cannot be validated again when its author's removal stops applying to it. It gets the
    /// verdict of a node that receives it only now, so that all nodes agree.
    fn update_reason_without_body(&mut self, at: Index) {
        if self.graph.node(at).verdict == Verdict::Rejected(Rejection::Removed)
            && !self.roster().is_cut(&self.graph, &self.graph.author(at), at)
            && self.graph.body(at).is_none()
        {
            self.graph.set_verdict(at, Verdict::Rejected(Rejection::Erased));
        }
    }

    /// Updates the entries that an erasure covers. Edits wait for [`Self::revalidate_edits`].
    fn revalidate_erased(&mut self, state: &mut dyn StateMachine, erase: &Erase, cause: Index) {
        for subject in &erase.events {
            for at in state.entries_about(subject) {
                if self.graph.node(at).kind != EDIT {
                    self.revalidate(state, at, cause);
                }
                if !self.erasures.missing().contains(&at) {
                    // If the erasure became void, some peer still has the body.
                    self.request_body(state, at, subject);
                } else if self.is_erased(state, subject, at) {
                    self.cancel_body_request(at);
                }
            }
            self.notify(state, Update::ErasureChanged { subject: *subject, cause });
        }
    }

    /// Validates entries that an earlier release deferred. Parents precede their children.
    pub(super) fn retry_deferred(&mut self, state: &mut dyn StateMachine) {
        for at in self.graph.deferred.clone() {
            let node = self.graph.node(at);
            let Some(Said { about, body, .. }) = self.graph.said(at) else { continue };
            let classification = Classification { kind: node.kind, about, counter: node.counter };
            let author = self.graph.author(at);
            let validator = self.validator();
            let Some(decoded) =
                validator.decode(author, node.rules, classification, &body, &node.parents)
            else {
                self.request_body_of_deferred(state, at, classification);
                continue;
            };

            let proposal = decoded.as_ref().map(|found| proposal(&self.context(), &node, found));
            let verdict = validator.validate(state, classification, &node.parents, proposal);
            self.graph.set_verdict(at, verdict);
            startup::settle(&self.graph, &mut self.pages, at);

            if let Ok(statement) = &decoded {
                self.notify(state, Update::Undeferred { at, statement });
            }
            self.index_and_apply(state, at, classification, decoded.ok(), false);
        }
    }
}
