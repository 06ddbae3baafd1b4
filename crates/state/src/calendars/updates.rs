//! Routes each [`Update`] of the log to the components of [`CalendarState`] that it concerns.
//!
//! `at` is usually the [`Index`] of a log entry. An entry's [`Statement`], such as an edit or an approval, gets here in three
//! ways:
//!
//! | Update | When | Handler |
//! |---|---|---|
//! | `Validated` | The usual case, after its ancestors. A start repeats it for state that is only in memory. | `apply_edit`, `apply_statement` |
//! | `BodyArrived` | The entry was stored without its body, and its descendants may be applied already. | `apply_late_body` |
//! | `VerdictChanged` | For example, Denver's removal arrives, and rejects an edit by Denver that was accepted. | `apply_changed_verdict` |
//!
//! `Validated` also reports the rejected entries whose verdict can change. So most components record a statement with any
//! verdict, and check the verdict when they are read. A `cause` is the entry whose arrival led to a change.
//!
//! Costly work is only requested here. To *recheck* a policy or an event's bookings is to mark it for `derive::finish_step`. To
//! *rebuild* an event is to queue it for a merge from its first entry.
//!
//! A new kind of statement needs an arm in `apply_statement`. It needs one in `apply_late_body` if its body can arrive late,
//! and in `apply_changed_verdict` if any state is computed from its verdict.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;
use fasti_booking::People;
use fasti_policy as policy;
use fasti_replication::bodies::approval::Approval;
use fasti_replication::bodies::resource::Reservation;
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::membership::roster::{Proposal, Roster};
use fasti_replication::replica::{StateMachine, Update};
use fasti_replication::statement::{EDIT, KEY_REPLACEMENT, Role, Statement};

use super::documents::EditEntry;
use super::{CalendarState, validation};
use crate::approvals::{self, Withdrawal};

// A *subject* is the hash of an event's UID, which an entry's header has even if its body is erased.
impl StateMachine for CalendarState {
    fn highest_counter(&mut self, graph: &Graph, subject: &About, parents: &[Index]) -> u32 {
        self.documents.highest_under(graph, subject, parents)
    }

    fn entries_about(&self, subject: &About) -> Vec<Index> {
        self.documents.past(subject)
    }

    fn erasures_of(&self, subject: &About) -> Vec<Index> {
        self.documents.erased_by(subject)
    }

    fn validate(
        &self,
        graph: &Graph,
        roster: &Roster,
        proposal: &Proposal<'_>,
    ) -> Result<(), Rejection> {
        validation::validate(self, graph, roster, proposal)
    }

    fn apply(&mut self, graph: &Graph, roster: &Roster, update: Update<'_>) {
        let members = &Members { graph, roster };
        self.update_indexes(members, &update);

        match update {
            // A new entry is listed in the change feed, whatever its verdict.
            Update::Appended { at, statement: Some(Statement::Edit(edit)), has_body: true } => {
                self.changes.add_edit(at, &edit.uid);
            }
            Update::Appended { at, statement, .. } => {
                let uids = statement.map(|statement| self.affected_events(graph, statement));
                self.changes.add(at, uids.unwrap_or_default());
            }
            // The entry was unreadable when it was appended, so its first change named no events.
            Update::Undeferred { at, statement } => {
                self.changes.add(at, self.affected_events(graph, statement));
            }

            // The entry belongs in an event's history, but has no edit to merge.
            Update::Mentioned { at, subject, counter } => {
                self.documents.add_without_folding(graph, &subject, at, counter);
            }
            // Many more edits follow, or the event awaits a rebuild, so the merge waits in the queue.
            Update::Validated { at, counter, statement: Statement::Edit(edit), bulk: true } => {
                let needs_queuing = self.documents.defer_edit(graph, &edit.uid, at, counter);
                if needs_queuing {
                    self.merge_queue.postpone(&edit.uid, at);
                }
            }
            Update::Validated { at, counter, statement: Statement::Edit(edit), bulk: false } => {
                self.apply_edit(members, EditEntry { at, counter, edit });
            }
            Update::Validated { at, statement, .. } => self.apply_statement(members, at, statement),
            Update::BodyArrived { at, statement } => self.apply_late_body(members, at, statement),
            Update::VerdictChanged { at, statement, cause } => {
                self.apply_changed_verdict(members, at, statement, cause);
            }

            Update::ErasureAppended { at, subjects } => {
                for subject in subjects {
                    self.documents.note_erasure(subject, at);
                }
                self.retention.request_sweep();
            }
            Update::ErasureChanged { subject, cause } => {
                self.apply_changed_erasure(graph, &subject, cause);
            }
            Update::RolesChanged { offices, cause } => {
                self.rebuild_resources_of(members, offices);
                self.reapply_withdrawals(members, offices, cause);
            }

            // An older release wrote to the log, so the stored results may be outdated. All reservations are replayed next.
            Update::Reindexing => {
                self.bookings.clear();
                self.projection.require_effective_check();
                self.dated.recheck_all_sign_offs();
            }
            // The replay at startup has ended. Discard the changes that it caused, which were reported before the restart.
            Update::Loaded => {
                self.bookings.take_unfollowed();
                self.bookings.take_changed(graph);
                self.dated.take_stale_sign_offs();
                self.conflicts.note_loaded();
            }
        }
    }
}

impl CalendarState {
    /// Marks the bookings, approvals and conflicts that depend on an event for another check.
    pub(crate) fn note_edited(&mut self, uid: &str) {
        self.bookings.note_edited(uid);
        if self.bookings.of_event(uid).next().is_some() {
            self.conflicts.recheck_bookings([uid.to_owned()]);
        }
        if self.approvals.knows(uid) {
            self.conflicts.recheck_policies([uid.to_owned()]);
        }
    }

    /// Updates the indexes that list a statement in the same way, however it got here.
    fn update_indexes(&mut self, members: &Members<'_>, update: &Update<'_>) {
        if let Some((at, statement)) = update.new_verdict()
            && members.is_accepted(at)
        {
            self.request_receipt(at, statement);
        }

        if let Update::Validated { at, statement, .. }
        | Update::BodyArrived { at, statement }
        | Update::VerdictChanged { at, statement, .. } = update
        {
            if let Statement::Edit(edit) = statement {
                self.dated.note_edit(*at, edit);
            }
            self.dated.note_sign_off(*at, statement);
        }

        self.document_index.apply(update);
    }

    /// Notes an accepted statement for a receipt, if it makes or revokes a policy version. A *receipt* is this office's signed
    /// evidence that it has the version.
    fn request_receipt(&mut self, at: Index, statement: &Statement) {
        let Some(uid) = statement.event() else { return };
        let is_version = match statement {
            Statement::Edit(_) => self.needs_receipts(uid),
            Statement::Approval(Approval::Approve(_) | Approval::Withdraw(_)) => true,
            // A policy's edits have their own receipts, but the earlier edits of an ordinary event got none.
            Statement::Approval(Approval::Propose(_)) => policy::candidate_id(uid).is_none(),
            _ => false,
        };
        if is_version {
            self.receipts.note_version(at, uid);
        }
    }

    /// The events that the change feed names for a statement.
    fn affected_events(&self, graph: &Graph, statement: &Statement) -> Vec<String> {
        match statement {
            Statement::Approval(approval) => approval.uids().cloned().collect(),
            Statement::Reservation(Reservation::Grant(grant)) => {
                self.bookings.events_of(graph, grant).into_iter().collect()
            }
            Statement::SignOff(_)
            | Statement::SignOffRequests(..)
            | Statement::RetractSignOff(_) => Vec::new(),
            other => other.event().map(str::to_owned).into_iter().collect(),
        }
    }

    /// Adds an edit to its event's history, and merges it at once if it is accepted.
    fn apply_edit(&mut self, members: &Members<'_>, entry: EditEntry) {
        let is_accepted = members.is_accepted(entry.at);
        let uid = entry.edit.uid.clone();
        self.documents.add_edit(members.graph, entry, is_accepted);
        if is_accepted {
            self.note_edited(&uid);
        }
    }

    /// Records a statement other than an edit, with any verdict.
    fn apply_statement(&mut self, members: &Members<'_>, at: Index, statement: Statement) {
        let graph = members.graph;
        match statement {
            Statement::Approval(approval) => {
                self.conflicts.recheck_policies(approval.uids().cloned());
                self.record_approval(members, at, &approval);
            }
            // An admin has investigated an office's forked log.
            Statement::Review(review) => {
                self.conflicts.set_review(at, members.is_accepted(at).then_some(review.histories));
            }
            // The feature level rises, which may allow the expiry of private events.
            Statement::Activate(activate) => {
                self.documents.note_activation(at, activate.level);
                self.retention.request_sweep();
            }
            // A retention period or a legal hold changes. If a hold has ended, the erasures that it blocked can finish.
            Statement::Keep(keep) => {
                self.retention.record_keep(at, keep);
                self.cleanup.retry_blocked();
            }
            Statement::Cleanup(cleanup) => self.retention.record_cleanup(at, cleanup),
            Statement::Receipt(receipt) => self.receipts.insert(graph, at, &receipt),
            Statement::Revocations(_) => self.revocations.push(at),
            Statement::FourEyes(setting) => self.approvals.set_four_eyes(at, setting),
            Statement::Setting(setting) => self.settings.insert(at, &setting),
            Statement::Reservation(reservation) => {
                let level = self.documents.rules(graph).lowest_level([at]);
                self.bookings.take(graph, at, level, &reservation, members);
                match reservation {
                    Reservation::Define(_) | Reservation::Describe(_) | Reservation::Assign(_) => {
                        self.located.has_changed_rooms = true;
                    }
                    Reservation::Book(book) => self.conflicts.recheck_bookings([book.uid]),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// Records a statement whose body arrived after its entry. Its descendants were applied before it, so the state that
    /// depends on their order is computed again.
    fn apply_late_body(&mut self, members: &Members<'_>, at: Index, statement: Statement) {
        match statement {
            Statement::Edit(edit) => self.merge_queue.rebuild(&edit.uid, at),
            Statement::Cleanup(cleanup) => self.retention.record_cleanup(at, cleanup),
            Statement::Receipt(receipt) => self.receipts.insert(members.graph, at, &receipt),
            Statement::Revocations(_) => self.revocations.push(at),
            Statement::Setting(setting) => {
                self.settings.insert(at, &setting);
                self.recheck_all_policies();
            }
            Statement::Approval(approval) => {
                self.record_approval(members, at, &approval);
                self.rebuild_policies(members.graph, &approval, at);
            }
            _ => {}
        }
    }

    /// Computes the state to which a statement contributed again, after it went from accepted to rejected or back.
    fn apply_changed_verdict(
        &mut self,
        members: &Members<'_>,
        at: Index,
        statement: Statement,
        cause: Index,
    ) {
        match &statement {
            Statement::Edit(edit) => self.merge_queue.rebuild(&edit.uid, cause),
            Statement::Approval(approval) => {
                // The author's roles or office may have changed with the verdict.
                self.record_approval(members, at, approval);
                self.rebuild_policies(members.graph, approval, cause);
            }
            Statement::Setting(_) => self.recheck_all_policies(),
            Statement::Review(_) | Statement::Revocations(_) => {
                self.apply_statement(members, at, statement);
            }
            Statement::Keep(_) | Statement::Cleanup(_) => {
                self.retention.note_rules_changed();
                self.cleanup.retry_blocked();
            }
            Statement::Reservation(reservation) => {
                self.bookings.reapply(members.graph, at, reservation, members);
                self.located.has_changed_rooms = true;
                if let Reservation::Book(book) = reservation {
                    self.conflicts.recheck_bookings([book.uid.clone()]);
                }
                self.changes.add(cause, self.affected_events(members.graph, &statement));
            }
            _ => {}
        }
    }

    /// Rebuilds an event whose erasure took effect or became void.
    fn apply_changed_erasure(&mut self, graph: &Graph, subject: &About, cause: Index) {
        let Some(uid) = self.uid_of(graph, subject) else { return };
        self.merge_queue.rebuild(&uid, cause);
        if policy::candidate_id(&uid).is_some() {
            self.receipts.note_erased_policy(&uid);
        }
    }

    /// The UID behind a subject, if an edit's body still has it.
    fn uid_of(&self, graph: &Graph, subject: &About) -> Option<String> {
        let mut edits =
            self.documents.past(subject).into_iter().filter(|at| graph.node(*at).kind == EDIT);
        edits.find_map(|at| match Statement::read(graph, at)? {
            Statement::Edit(edit) if self.documents.about(&edit.uid) == *subject => Some(edit.uid),
            _ => None,
        })
    }

    /// The network's time zone and its requirement of approval affect every policy.
    fn recheck_all_policies(&mut self) {
        self.conflicts.recheck_policies(self.projection.policy_uids());
    }

    /// Records a proposal or a decision, with its author's office and role as of its entry.
    fn record_approval(&mut self, members: &Members<'_>, at: Index, approval: &Approval) {
        let Members { graph, roster } = members;
        let key = graph.author(at);
        let author = approvals::Author {
            key,
            office: roster.origin(graph, key, &[at]),
            is_approver: roster.had_role(graph, at, Role::Approver),
            spans_keys: self.documents.has_level(graph, KEY_REPLACEMENT.level, &[at]),
        };
        self.approvals.record(graph, author, approval, at);
    }

    /// Derives the decisions and the events of the policies that a statement names again.
    fn rebuild_policies(&mut self, graph: &Graph, approval: &Approval, cause: Index) {
        for uid in approval.uids() {
            self.approvals.rebuild(graph, uid);
            self.merge_queue.rebuild(uid, cause);
        }
    }

    /// An approver's withdrawal revokes a policy, but another office's ends only its own proposals. So a change of roles can
    /// change a withdrawal's meaning, even if it stays accepted.
    fn reapply_withdrawals(
        &mut self,
        members: &Members<'_>,
        offices: &BTreeSet<OfficeId>,
        cause: Index,
    ) {
        let Members { graph, roster } = members;
        for Withdrawal { at, is_revocation } in self.approvals.withdrawals_by(offices) {
            let is_by_approver = roster.had_role(graph, at, Role::Approver);
            if is_by_approver != is_revocation
                && let Some(statement @ Statement::Approval(Approval::Withdraw(_))) =
                    Statement::read(graph, at)
            {
                self.apply_changed_verdict(members, at, statement, cause);
            }
        }
    }

    /// Derives the resources that these offices wrote about or were assigned again, and rechecks their bookings.
    fn rebuild_resources_of(&mut self, members: &Members<'_>, offices: &BTreeSet<OfficeId>) {
        for resource in self.bookings.involving(offices) {
            self.bookings.fold_anew(members.graph, resource, members);
            let Some(register) = self.bookings.register(&resource) else { continue };
            self.conflicts.recheck_bookings(register.all_books().map(|booked| booked.uid));
        }
    }
}

/// Answers the questions about an entry that depend on membership, and that an office's removal can therefore change.
struct Members<'a> {
    graph: &'a Graph,
    roster: &'a Roster,
}

impl Members<'_> {
    fn is_accepted(&self, at: Index) -> bool {
        self.graph.node(at).verdict == Verdict::Accepted
    }
}

impl People for Members<'_> {
    fn counts(&self, at: Index) -> bool {
        self.is_accepted(at)
    }

    fn origin(&self, key: OfficeId, at: Index) -> OfficeId {
        self.roster.origin(self.graph, key, &[at]).first_key()
    }

    fn is_admin(&self, at: Index) -> bool {
        self.roster.had_role(self.graph, at, Role::Admin)
    }
}
