//! Erasing: what was said of an event counts for nothing once an admin's entry says so, and is destroyed once every office
//! that writes has heard of that. Not earlier: a removal that is on its way could make it void, after some had destroyed what
//! others still have. Leaves to `gossip` who has heard of what.

use std::collections::{BTreeMap, BTreeSet};

use super::{Ledger, Place};
use crate::disk::{Disk, DiskError, Table, read};
use crate::events::event::takes_no_place;
use crate::log::entry::{About, Body, Erased};
use crate::log::graph::Index;
use crate::log::graph::bodies::Said;
use crate::membership::removal::proposal;
use crate::retention::EXPIRY_ACTOR;
use crate::state::rows::renumber;
use crate::statement::{EDIT, Erase, Role, Statement, is_erasable};

/// Names in [`Table::Meta`]: the erasures that are not finished, and how many are.
const ERASING: &str = "erasing";
const DESTROYED: &str = "destroyed";

/// Prefix of the rows in [`Table::Meta`] that mark expired confidential events, which have no erasure entry.
const EXPIRED_ROWS: &[u8] = b"expired/";

/// How often something was destroyed on a disk: where that has risen, its file still holds it.
///
/// # Errors
/// [`DiskError`]
pub fn destroyed(disk: &dyn Disk) -> Result<u64, DiskError> {
    Ok(read(disk, Table::Meta, DESTROYED.as_bytes())?.unwrap_or_default())
}

#[derive(Default)]
pub(crate) struct Erasures {
    /// The entries that erase something, whether they count or not.
    pub(crate) all: BTreeSet<Index>,
    /// Those of which not every office is known to have heard.
    pub(crate) open: BTreeSet<Index>,
    /// Entries whose bodies didn't come, and that nothing erases as far as it is known.
    pub(crate) missing: BTreeSet<Index>,
    /// How many peers were asked for them since another one was missed.
    pub(crate) asked: usize,
    /// Open erasures that only a legal hold keeps from finishing, with the number of held events.
    pub(crate) held: BTreeMap<Index, u64>,
    /// Held events that those erasures hide.
    pub(crate) to_reinstate: BTreeSet<String>,
}

impl Erasures {
    /// Whether bodies are missing that somebody may have.
    pub(crate) fn awaits_bodies(&self, members: usize) -> bool {
        !self.missing.is_empty() && self.asked <= members
    }
}

impl Ledger {
    pub(super) fn load_erasures(&mut self) {
        self.erasures.open =
            self.pages.read_as(Table::Meta, ERASING.as_bytes()).unwrap_or_default();
    }

    /// Whether what is said of an event on top of these was erased.
    pub(crate) fn is_erased(&self, about: &About, parents: &[Index]) -> bool {
        let erased_by = self.events.erased_by(&self.pages, about).into_iter();
        let mut erased_by = erased_by.filter(|by| self.counts(*by));
        erased_by.any(|by| !self.graph.is_ancestor(by, parents))
    }

    /// What erased something of an event, and counts, whatever was said of it since.
    pub(crate) fn erasures_of(&self, uid: &str) -> impl Iterator<Item = Index> {
        let erased_by = self.events.erased_by(&self.pages, &self.events.about(uid));
        erased_by.into_iter().filter(|by| self.counts(*by))
    }

    pub(crate) fn was_erased(&self, uid: &str) -> bool {
        self.erasures_of(uid).next().is_some()
    }

    /// How many events an entry erases.
    pub(crate) fn count_erased(&self, at: Index) -> u64 {
        match self.statement(at) {
            Some(Statement::Erase(erase)) => erase.events.len() as u64,
            _ => 0,
        }
    }

    /// Whether an entry comes after what it says was destroyed everywhere.
    pub(super) fn is_destroyed(&self, kind: u16, about: &About, parents: &[Index]) -> bool {
        if self.erasures.all.is_empty() || !is_erasable(kind) {
            return false;
        }
        let is_done = |by: &Index| !self.erasures.open.contains(by) && self.counts(*by);
        let erased_by = self.events.erased_by(&self.pages, about).into_iter();
        erased_by.filter(is_done).any(|by| !self.graph.is_ancestor(by, parents))
    }

    /// Takes an entry that erases something.
    pub(super) fn take_erasure(&mut self, at: Index, erase: &Erase) {
        for about in &erase.events {
            self.events.note_erasure(&self.pages, about, at);
        }
        self.erasures.all.insert(at);
        self.retention.needs_sweep = true;
        self.open_erasure(at);
        if self.counts(at) {
            self.judge_erased(erase, at);
        }
    }

    /// What it erases is destroyed once every office has heard of it.
    pub(super) fn open_erasure(&mut self, at: Index) {
        self.erasures.open.insert(at);
        self.pages.put_as(Table::Meta, ERASING.as_bytes(), &self.erasures.open);
    }

    /// What was said of these events counts for something else than before. What edits do is found when the events are folded
    /// anew.
    pub(super) fn judge_erased(&mut self, erase: &Erase, cause: Index) {
        for about in &erase.events {
            let mut uid = None;
            for at in self.events.past(&self.pages, about) {
                if self.graph.node(at).kind != EDIT {
                    self.judge_again(at, cause);
                } else if uid.is_none()
                    && let Some(Statement::Edit(edit)) = self.statement(at)
                    && self.events.about(&edit.uid) == *about
                {
                    uid = Some(edit.uid);
                }
                match self.erasures.missing.contains(&at) {
                    true if self.is_erased(about, &self.graph.node(at).parents) => {
                        self.found_body(at);
                    }
                    true => {}
                    // It may be void, against all odds: then somebody has it still.
                    false => self.miss_body(at, about),
                }
            }
            if let Some(uid) = uid {
                self.refold(&uid, cause);
            }
        }
    }

    /// Finds anew which edits of an event count, if it was ever erased.
    pub(super) fn judge_edits(&mut self, uid: &str) {
        let about = self.events.about(uid);
        if self.events.erased_by(&self.pages, &about).is_empty() {
            return;
        }
        for at in self.events.past(&self.pages, &about) {
            if self.graph.node(at).kind == EDIT
                && let Some((verdict, _)) = self.judged(at)
            {
                self.set_verdict(at, verdict);
            }
        }
    }

    // ---- Bodies ----

    /// Nobody can make these void any more: what they erase is destroyed.
    pub(crate) fn destroy(&mut self, settled: &BTreeSet<Index>) {
        let (mut destroyed, mut named_anew) = (false, Vec::new());
        let rules = self.retention_rules();
        for at in settled {
            self.erasures.open.remove(at);
            let Some(Statement::Erase(erase)) = self.statement(*at).filter(|_| self.counts(*at))
            else {
                continue;
            };
            for about in &erase.events {
                let past = self.events.past(&self.pages, about);
                // Who follows is told which event a change was about by the entry that led to it, and from now on by none.
                let named = past.iter().find_map(|entry| match self.statement(*entry) {
                    Some(Statement::Edit(edit)) => Some(edit.uid),
                    _ => None,
                });
                if let Some(uid) = named.filter(|uid| self.events.about(uid) == *about) {
                    let holds = self.holds_on(&rules, &uid);
                    let mut placed = holds.iter().flat_map(|hold| &hold.entries);
                    if placed.any(|hold| !self.graph.is_ancestor(*at, &[*hold])) {
                        self.erasures.open.insert(*at);
                        *self.erasures.held.entry(*at).or_default() += 1;
                        self.erasures.to_reinstate.insert(uid);
                        self.retention.needs_sweep = true;
                        continue;
                    }
                    let is_last = self.erasures_of(&uid).all(|other| {
                        other == *at
                            || !self.erasures.open.contains(&other)
                            || !self.graph.is_ancestor(*at, &[other])
                    });
                    if is_last && self.own(&uid).is_some() && self.event(&uid).is_none() {
                        self.pages.remove(Table::Own, uid.as_bytes());
                    }
                    named_anew.push(uid);
                }
                for entry in past {
                    if !self.graph.is_ancestor(*at, &[entry]) {
                        self.graph.replace_body(entry, |body| {
                            if let Ok(it) = body {
                                *body = Err(Erased(it.commitment()));
                                destroyed = true;
                            }
                        });
                    }
                }
            }
        }
        if !named_anew.is_empty() {
            for uid in &named_anew {
                renumber(&mut self.pages, uid, self.changes.last + 1);
            }
            self.changes.tell(&mut self.pages, named_anew);
        }
        self.pages.put_as(Table::Meta, ERASING.as_bytes(), &self.erasures.open);
        if destroyed {
            self.note_destroyed();
        }
    }

    /// Makes the node rewrite its database file without the deleted bytes.
    pub(super) fn note_destroyed(&mut self) {
        let before: u64 = self.pages.read_as(Table::Meta, DESTROYED.as_bytes()).unwrap_or_default();
        self.pages.put_as(Table::Meta, DESTROYED.as_bytes(), &(before + 1));
    }

    /// Destroys an expired confidential event.
    pub(crate) fn expire_own(&mut self, uid: &str) {
        self.forget_own(uid);
        self.pages.put_as(Table::Meta, &self.expired_key(uid), &true);
        self.note_destroyed();
    }

    pub(super) fn clear_expired(&mut self, uid: &str) {
        let key = self.expired_key(uid);
        if self.pages.read(Table::Meta, &key).is_some() {
            self.pages.remove(Table::Meta, &key);
        }
    }

    /// Whether retention, rather than a user, removed the event.
    pub(crate) fn has_expired(&self, uid: &str) -> bool {
        if self.pages.read(Table::Meta, &self.expired_key(uid)).is_some() {
            // A formerly public event leaves a canceled placeholder.
            return self.event(uid).is_none_or(|view| takes_no_place(&view.event));
        }
        let actor = self.erasures_of(uid).last().and_then(|at| self.person_of(at));
        actor.as_deref() == Some(EXPIRY_ACTOR) && self.event(uid).is_none()
    }

    fn expired_key(&self, uid: &str) -> Vec<u8> {
        [EXPIRED_ROWS, &self.events.about(uid).0[..]].concat()
    }

    /// An entry came without its body. Unless that was erased, somebody holds it back.
    pub(super) fn miss_body(&mut self, at: Index, about: &About) {
        let is_missing = self.graph.said(at).is_some_and(|it| it.body.is_err());
        if is_missing && !self.is_erased(about, &self.graph.node(at).parents) {
            self.erasures.missing.insert(at);
            self.erasures.asked = 0;
            self.pages.put(Table::Statements, &at.to_be_bytes(), Vec::new());
        }
    }

    /// Nobody has to be asked for it any more.
    fn found_body(&mut self, at: Index) {
        self.erasures.missing.remove(&at);
        if self.graph.node(at).kind == EDIT {
            self.pages.remove(Table::Statements, &at.to_be_bytes());
        }
    }

    /// Takes the body of an entry that came without it.
    pub(super) fn fill(&mut self, at: Index, body: Body) {
        let (node, body) = (self.graph.node(at), Ok(body));
        let Some(Said { about, .. }) = self.graph.said(at) else { return };
        if self.graph.deferred.contains(&at) {
            self.graph.replace_body(at, |stored| *stored = body);
            self.erasures.missing.remove(&at);
            return self.judge_deferred();
        }
        let place = Place { kind: node.kind, about, counter: node.counter };
        let author = self.graph.author(at);
        let Some(said) = self.understood(author, node.rules, place, &body, &node.parents) else {
            return;
        };
        self.graph.replace_body(at, |it| *it = body);
        self.found_body(at);
        let said = said.as_ref().map(|it| proposal(&self.context(), &node, it));
        let verdict = self.judge(place, &node.parents, said);
        if verdict.is_void() {
            return self.set_verdict(at, verdict);
        }
        let Some((verdict, statement)) = self.judged(at) else { return };
        self.set_verdict(at, verdict);
        match statement {
            Statement::Edit(edit) => self.refold(&edit.uid, at),
            Statement::Cleanup(cleanup) => self.retention.take_cleanup(at, cleanup),
            Statement::Approval(said) => {
                let by = self.graph.author(at);
                let approves = self.roster().had_role(&self.graph, at, Role::Approver);
                self.approvals.take(&self.graph, (by, approves), &said, at);
                for uid in said.uids() {
                    // What was said over it is there already.
                    self.approvals.fold_anew(&self.graph, uid);
                    self.refold(uid, at);
                }
            }
            _ => {}
        }
    }
}
