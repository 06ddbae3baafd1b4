//! What earlier entries count for when that changes: a removal, or a version that understands more. Only what is
//! different then is looked at, and events are folded anew a few at a time, while nobody waits.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Ledger, Place};
use crate::booking::People;
use crate::booking::resource::Reservation;
use crate::disk::Table;
use crate::ids::{OfficeId, ResourceId};
use crate::log::graph::bodies::Said;
use crate::log::graph::{Graph, Index};
use crate::log::row::{Rejection, Release, Verdict};
use crate::membership::removal::proposal;
use crate::membership::roster::{Context, Roster};
use crate::state::documents::edit_of;
use crate::statement::{EDIT, Role, Statement};

/// Events that are folded anew before anything else is done.
const REFOLDS_AT_ONCE: usize = 16;

/// A row of [`Table::Refolds`], by uid.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Refold {
    /// The entry that made it necessary: followers hear of it with that.
    cause: Index,
    /// Whether earlier entries count for something else than before; else later ones were left.
    anew: bool,
    /// The release that could not merge it, if one couldn't: another one tries.
    failed: Option<Release>,
}

/// What follows from who belongs to the network, by all that is held.
pub(super) struct Verdicts<'a> {
    pub(super) graph: &'a Graph,
    pub(super) roster: &'a Roster,
}

impl People for Verdicts<'_> {
    fn counts(&self, at: Index) -> bool {
        self.graph.node(at).verdict == Verdict::Accepted
    }

    fn origin(&self, key: OfficeId, at: Index) -> OfficeId {
        self.roster.origin(self.graph, key, &[at])
    }

    fn is_admin(&self, at: Index) -> bool {
        self.roster.had_role(self.graph, at, Role::Admin)
    }
}

impl Ledger {
    /// Takes what an entry says of membership. If that changes what earlier entries count for, finds what follows.
    pub(super) fn take_membership(&mut self, at: Index, statement: Statement, counts: bool) {
        let Self { graph, network, verifier, membership, .. } = self;
        let context = Context { graph, network, verifier: &**verifier };
        let Some(changed) = membership.take(&context, at, statement, counts) else { return };
        let of_them = changed.iter().flat_map(|office| self.graph.entries_of(*office));
        let statements = self.membership.statements().iter().map(|it| it.0);
        let entries: BTreeSet<Index> = of_them.chain(statements).collect();
        for entry in entries {
            self.judge_again(entry, at);
        }
        // They may have been somebody else's new keys, or admins, by what counts no more.
        let Self { graph, membership, bookings, .. } = self;
        let roster = &membership.roster;
        for resource in bookings.involving(graph, &changed) {
            bookings.fold_anew(graph, resource, &Verdicts { graph, roster });
            let register = bookings.register(&resource);
            let books = register.iter().flat_map(|it| it.books(None).map(|book| it.book(book)));
            self.conflicts.booked.extend(books.map(|it| it.uid.clone()));
        }
    }

    pub(super) fn judge_again(&mut self, at: Index, cause: Index) {
        if let Some((verdict, statement)) = self.judged(at) {
            self.set_verdict(at, verdict);
            self.unfold(at, statement, cause);
        } else if self.graph.node(at).verdict == Verdict::Rejected(Rejection::Removed)
            && !self.roster().is_cut(&self.graph, &self.graph.author(at), at)
            && self.body(at).is_none()
        {
            // Whoever took it only now would find so.
            self.set_verdict(at, Verdict::Rejected(Rejection::Erased));
        }
    }

    /// What an entry that is held counts for, if that is something else than before; and what it says.
    pub(super) fn judged(&self, at: Index) -> Option<(Verdict, Statement)> {
        let node = self.graph.node(at);
        let before = node.verdict;
        if before == Verdict::Deferred || before.is_void() {
            return None;
        }
        // Most are found the same without a look at what they say.
        let author = self.graph.author(at);
        let is_cut = self.roster().is_cut(&self.graph, &author, at);
        let is_edit = node.kind == EDIT;
        if is_edit && is_cut && before == Verdict::Rejected(Rejection::Removed) {
            return None;
        }
        let statement = self.statement(at)?;
        let judged = {
            let context = self.context();
            self.may(&proposal(&context, &node, &statement), Some(at))
        };
        let is_removal = matches!(statement, Statement::Remove(_));
        let verdict = match judged {
            // It counts whatever was decided after it: even if its author never was a member then.
            _ if is_removal && self.roster().has_removal(&node.hash) => Verdict::Accepted,
            Ok(()) if is_removal => Verdict::Rejected(Rejection::Removed),
            Ok(()) => Verdict::Accepted,
            Err(why) => Verdict::Rejected(why),
        };
        (verdict != before).then_some((verdict, statement))
    }

    pub(super) fn set_verdict(&mut self, at: Index, verdict: Verdict) {
        self.graph.set_verdict(at, verdict);
    }

    /// An entry ceased to count, or counts again.
    fn unfold(&mut self, at: Index, statement: Statement, cause: Index) {
        match statement {
            Statement::Edit(edit) => self.refold(&edit.uid, cause),
            Statement::Approval(said) => {
                for uid in said.uids() {
                    self.approvals.fold_anew(&self.graph, uid);
                    self.refold(uid, cause);
                }
            }
            Statement::Review(review) => match self.counts(at) {
                true => drop(self.conflicts.reviews.insert(at, review.histories)),
                false => drop(self.conflicts.reviews.remove(&at)),
            },
            Statement::Erase(erase) => {
                // While it counted for nothing, what it erases was not destroyed.
                if self.counts(at) {
                    self.open_erasure(at);
                }
                self.judge_erased(&erase, cause);
            }
            Statement::Keep(_) | Statement::Cleanup(_) => {
                self.retention.is_new = true;
                self.erasures.held.clear();
            }
            Statement::Reservation(said) => {
                self.unfold_reservation(at, &said);
                if let Reservation::Book(book) = &said {
                    self.conflicts.booked.insert(book.uid.clone());
                }
                let uids = self.uids_of(&Statement::Reservation(said));
                self.changes.add(cause, uids);
            }
            _ => {}
        }
    }

    /// Finds anew what a resource comes to.
    pub(super) fn unfold_reservation(&mut self, at: Index, said: &Reservation) {
        let Self { graph, membership, bookings, .. } = self;
        let roster = &membership.roster;
        let resource = said.resource().unwrap_or(ResourceId(graph.node(at).hash.0));
        bookings.fold_anew(graph, resource, &Verdicts { graph, roster });
    }

    /// An event is to be folded anew from its own entries, soon.
    pub(super) fn refold(&mut self, uid: &str, cause: Index) {
        self.fold_later(uid, Refold { cause, anew: true, failed: None });
    }

    /// Notes an edit; what comes of it is found later.
    pub(super) fn leave_edit(&mut self, at: Index, counter: u32, uid: &str) {
        let Self { events, pages, graph, .. } = self;
        if events.note(pages, graph, uid, (at, counter)) {
            let known: Option<Refold> = pages.read_as(Table::Refolds, uid.as_bytes());
            let anew = known.is_some_and(|it| it.anew);
            self.fold_later(uid, Refold { cause: at, anew, failed: None });
        }
    }

    fn fold_later(&mut self, uid: &str, refold: Refold) {
        self.pages.put_as(Table::Refolds, uid.as_bytes(), &refold);
        self.refolds = true;
    }

    /// This version can't merge an event: the next one shall try.
    pub(super) fn leave(&mut self, uid: &str, why: &str, cause: Index) {
        let known: Option<Refold> = self.pages.read_as(Table::Refolds, uid.as_bytes());
        if known.is_some_and(|it| it.failed == Some(Release::THIS)) {
            return;
        }
        self.alarms.push(format!(
            "this version fails at merging event {uid:?}, which stays as it was; please report this: {why}"
        ));
        let refold = Refold { cause, anew: true, failed: Some(Release::THIS) };
        self.pages.put_as(Table::Refolds, uid.as_bytes(), &refold);
    }

    /// Whether events wait to be folded anew.
    pub(crate) fn owes_refolds(&self) -> bool {
        self.refolds
    }

    /// Whether this one does, or is still shown as a peer had it, though its entries have come.
    pub(crate) fn has_yet_to_merge(&self, uid: &str) -> bool {
        let waits = || self.pages.read_as::<Refold>(Table::Refolds, uid.as_bytes());
        self.refolds && waits().is_some_and(|it| it.failed.is_none()) || self.is_outdated(uid)
    }

    /// How many.
    pub(crate) fn merging(&self) -> u64 {
        let mut count = 0;
        if self.refolds {
            self.pages.each(Table::Refolds, &[], |_, _| {
                count += 1;
                true
            });
        }
        count
    }

    /// Folds some of them.
    pub(crate) fn refold_some(&mut self) {
        if !self.refolds {
            return;
        }
        let mut next = Vec::new();
        self.pages.each(Table::Refolds, &[], |uid, row| {
            if let Ok(refold) = postcard::from_bytes::<Refold>(row)
                && refold.failed != Some(Release::THIS)
            {
                next.push((String::from_utf8_lossy(uid).into_owned(), refold));
            }
            next.len() <= REFOLDS_AT_ONCE
        });
        self.refolds = next.len() > REFOLDS_AT_ONCE;
        for (uid, Refold { cause, anew, .. }) in next.into_iter().take(REFOLDS_AT_ONCE) {
            self.pages.remove(Table::Refolds, uid.as_bytes());
            if anew {
                self.judge_edits(&uid);
                self.approvals.note_found_anew(&uid);
            }
            let Self { events, pages, graph, .. } = self;
            match anew {
                true => events.fold_anew(pages, graph, &uid, |at| edit_of(graph, at)),
                false => events.catch_up(pages, graph, &uid),
            }
            self.note_edited(&uid);
            self.changes.add(cause, vec![uid]);
        }
    }

    /// Judges what an earlier version did not understand, if this one does. Parents come first, and are understood before
    /// their children.
    pub(super) fn judge_deferred(&mut self) {
        for at in self.graph.deferred.clone() {
            let node = self.graph.node(at);
            let Some(Said { about, body, .. }) = self.graph.said(at) else { continue };
            let place = Place { kind: node.kind, about, counter: node.counter };
            let author = self.graph.author(at);
            let Some(statement) = self.understood(author, node.rules, place, &body, &node.parents)
            else {
                self.fetch_activation_body(at, place);
                continue;
            };
            let said = statement.as_ref().map(|it| proposal(&self.context(), &node, it));
            let verdict = self.judge(place, &node.parents, said);
            self.set_verdict(at, verdict);
            if node.kind == EDIT {
                self.pages.remove(Table::Statements, &at.to_be_bytes());
            }
            if let Ok(statement) = &statement {
                let uids = self.uids_of(statement);
                self.changes.add(at, uids);
            }
            self.enter(at, place, statement.ok());
        }
    }
}
