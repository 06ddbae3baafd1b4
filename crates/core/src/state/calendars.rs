//! The calendar state that a node derives from the log.
//!
//! [`CalendarState`] routes each update of the log to the component that it concerns. Each
//! component owns its tables. Rules that read several of them are functions in `rules`.

pub(crate) mod acknowledgments;
pub(crate) mod changes;
pub(crate) mod cleanup;
pub(crate) mod conflicts;
pub(crate) mod copies;
pub(crate) mod dated;
pub(crate) mod directory;
pub(crate) mod document_index;
pub(crate) mod documents;
pub(crate) mod imports;
pub(crate) mod located;
pub(crate) mod merge_queue;
pub(crate) mod open_edits;
pub(crate) mod people;
pub(crate) mod private;
pub(crate) mod projection;
mod reader_caches;
pub(crate) mod receipt_index;
pub(crate) mod recent;
pub(crate) mod required;
pub(crate) mod rows;
pub(crate) mod sent;
pub(crate) mod working_copy;

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError, Pages, Write};
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_booking::{Bookings, People};
use fasti_events::event::{self, Flat};
use fasti_events::overrides::{remove_orphans, without_orphans};
use fasti_events::responses;
use fasti_policy::{self as policy, marks};
use fasti_replication::bodies::resource::Reservation;
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::membership::roster::{Proposal, Roster};
use fasti_replication::replica::{Replica, StateMachine, Update};
use fasti_replication::statement::{EDIT, KEY_REPLACEMENT, Role, Statement};
use jiff::civil::Date;
use serde_json::json;

use self::acknowledgments::Acknowledgments;
use self::changes::Changes;
use self::cleanup::Cleanup;
use self::conflicts::Conflicts;
use self::dated::DatedIndex;
use self::directory::Directory;
use self::document_index::DocumentIndex;
use self::documents::{Documents, Taken};
use self::imports::ImportIndex;
use self::located::LocatedEvents;
use self::merge_queue::MergeQueue;
use self::people::PeopleIndex;
use self::private::PrivateDetails;
use self::projection::Projection;
use self::reader_caches::{Premises, ReaderCaches};
use self::receipt_index::ReceiptIndex;
use self::recent::RecentUploads;
use self::required::RequiredMeetings;
use self::sent::SentIndex;
use self::working_copy::{WorkingCopy, add_derived, utc};
use crate::model::read_cache::CacheSlots;
use crate::state::approvals::{self, Approval, Approvals};
use crate::state::retention::Retention;
use crate::state::settings::{Settings, day_in};

/// The field that explains why this release cannot merge an event.
const PROBLEM: &str = "fasti:problem";

/// Events, approvals, bookings and retention, as of the log's current frontier.
#[derive(Clone)]
pub(crate) struct CalendarState {
    documents: Documents,
    document_index: DocumentIndex,
    private: PrivateDetails,
    merge_queue: MergeQueue,
    approvals: Approvals,
    bookings: Bookings,
    retention: Retention,
    cleanup: Cleanup,
    conflicts: Conflicts,
    changes: Changes,
    projection: Projection,
    receipts: ReceiptIndex,
    acknowledgments: Acknowledgments,
    people: PeopleIndex,
    imports: ImportIndex,
    sent: SentIndex,
    directory: Directory,
    located: LocatedEvents,
    recent: RecentUploads,
    required: RequiredMeetings,
    settings: Settings,
    dated: DatedIndex,
    reader_caches: ReaderCaches,
    /// The entries with revocations that the node has yet to examine.
    revocations: Vec<Index>,
}

/// Defines the shared and the mutable accessor of each component.
macro_rules! components {
    ($($name:ident, $name_mut:ident: $type:ty;)*) => {$(
        pub(crate) fn $name(&self) -> &$type {
            &self.$name
        }

        pub(crate) fn $name_mut(&mut self) -> &mut $type {
            &mut self.$name
        }
    )*};
}

impl CalendarState {
    /// Opens the stored components. [`Replica::load`] rebuilds the others.
    pub(crate) fn open(network: NetworkId, disk: &Arc<dyn Disk>) -> Self {
        let mut state = Self::open_without_conflicts(network, disk);
        state.conflicts.load();
        state.imports.load();
        state.located.load(state.projection.pages());
        state
    }

    /// For readers of a snapshot, which must not pay for loading every conflict.
    pub(crate) fn open_without_conflicts(network: NetworkId, disk: &Arc<dyn Disk>) -> Self {
        let pages = || Pages::new(Arc::clone(disk));
        Self {
            documents: Documents::new(network, pages()),
            document_index: DocumentIndex::new(pages()),
            private: PrivateDetails::new(pages()),
            merge_queue: MergeQueue::open(pages()),
            approvals: Approvals::default(),
            bookings: Bookings::open(pages()),
            retention: Retention::default(),
            cleanup: Cleanup::new(pages()),
            conflicts: Conflicts::new(pages()),
            changes: Changes::open(pages()),
            projection: Projection::open(pages()),
            receipts: ReceiptIndex::new(pages()),
            acknowledgments: Acknowledgments::new(pages()),
            people: PeopleIndex::open(pages()),
            imports: ImportIndex::open(pages()),
            sent: SentIndex { pages: pages() },
            directory: Directory::default(),
            located: LocatedEvents::default(),
            recent: RecentUploads::default(),
            required: RequiredMeetings::default(),
            settings: Settings::default(),
            dated: DatedIndex::open(pages()),
            reader_caches: ReaderCaches::default(),
            revocations: Vec::new(),
        }
    }

    components! {
        approvals, approvals_mut: Approvals;
        documents, documents_mut: Documents;
        document_index, document_index_mut: DocumentIndex;
        private, private_mut: PrivateDetails;
        merge_queue, merge_queue_mut: MergeQueue;
        bookings, bookings_mut: Bookings;
        retention, retention_mut: Retention;
        cleanup, cleanup_mut: Cleanup;
        conflicts, conflicts_mut: Conflicts;
        changes, changes_mut: Changes;
        projection, projection_mut: Projection;
        receipts, receipts_mut: ReceiptIndex;
        acknowledgments, acknowledgments_mut: Acknowledgments;
        people, people_mut: PeopleIndex;
        imports, imports_mut: ImportIndex;
        sent, sent_mut: SentIndex;
        directory, directory_mut: Directory;
        located, located_mut: LocatedEvents;
        recent, recent_mut: RecentUploads;
        required, required_mut: RequiredMeetings;
        dated, dated_mut: DatedIndex;
    }

    pub(crate) fn take_revocations(&mut self) -> Vec<Index> {
        std::mem::take(&mut self.revocations)
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The current day in the network's time zone.
    pub(crate) fn today(&self) -> Date {
        self.dated.today()
    }

    /// The caches for a read plan. `None` if this step has outdated them.
    pub(crate) fn reader_caches(&self, log: &Replica) -> Option<Arc<CacheSlots>> {
        self.reader_caches.slots(Premises::of(log, &self.approvals, &self.settings))
    }

    /// Drops the readers' caches if this step has outdated them.
    pub(crate) fn renew_reader_caches(&mut self, log: &Replica) {
        self.reader_caches.renew(log, Premises::of(log, &self.approvals, &self.settings));
    }

    pub(crate) fn save_located(&mut self) {
        self.located.save(self.projection.pages_mut());
    }

    /// `now` is a Unix time in milliseconds.
    pub(crate) fn set_time(&mut self, graph: &Graph, now: i64) {
        self.dated.set_today(day_in(&self.settings.zone(graph, &|_| true), now));
    }

    /// The components' write buffers, whose keys never overlap.
    pub(crate) fn pages(&self) -> [&Pages; 15] {
        [
            self.documents.pages(),
            self.document_index.pages(),
            self.private.pages(),
            self.merge_queue.pages(),
            self.bookings.pages(),
            self.cleanup.pages(),
            self.conflicts.pages(),
            self.changes.pages(),
            self.projection.pages(),
            self.receipts.pages(),
            self.acknowledgments.pages(),
            self.people.pages(),
            self.imports.pages(),
            &self.sent.pages,
            self.dated.pages(),
        ]
    }

    /// The rows to commit.
    pub(crate) fn take_writes(&mut self) -> Result<Vec<Write>, DiskError> {
        let buffers = [
            self.documents.pages_mut(),
            self.document_index.pages_mut(),
            self.private.pages_mut(),
            self.merge_queue.pages_mut(),
            self.bookings.pages_mut(),
            self.cleanup.pages_mut(),
            self.conflicts.pages_mut(),
            self.changes.pages_mut(),
            self.projection.pages_mut(),
            self.receipts.pages_mut(),
            self.acknowledgments.pages_mut(),
            self.people.pages_mut(),
            self.imports.pages_mut(),
            &mut self.sent.pages,
            self.dated.pages_mut(),
        ];
        let mut writes = Vec::new();
        for pages in buffers {
            writes.extend(pages.take()?);
        }
        Ok(writes)
    }

    /// An event's current state, including the writes of this step.
    pub(crate) fn event(&self, log: &Replica, uid: &str) -> Option<WorkingCopy> {
        let is_changed = self.documents.is_changed(uid) || self.private.is_changed(uid);
        if is_changed || self.awaits_merge(log, uid) {
            self.build_event(log, uid)
        } else {
            self.projection.working_copy(uid)
        }
    }

    /// Builds an event from its document and private details, ignoring the projection.
    pub(crate) fn build_event(&self, log: &Replica, uid: &str) -> Option<WorkingCopy> {
        let (graph, overlay) = (log.graph(), self.private.get(uid));
        if let Some(overlay) = overlay.as_ref().filter(|overlay| overlay.is_secret()) {
            let mut event = event::unflatten(&responses::settle(overlay.apply(Flat::new())));
            add_derived(&mut event, uid, Some(utc(overlay.created())), overlay.updated());
            return Some(WorkingCopy::new(uid, Some(log.office()), event));
        }
        let fields = self.documents.fields(graph, uid)?;
        let first = self.documents.created(graph, uid).and_then(|by| graph.index_by_prefix(&by));
        let created = first.map_or(0, |at| graph.node(at).time);
        let creator = first.map(|at| graph.author(at));
        if let Some(problem) = self.documents.problem(graph, uid) {
            // The event stays as it was last projected.
            let before = self.projection.working_copy(uid);
            let mut event = before.map(|copy| copy.event.into_object()).unwrap_or_default();
            if event.is_empty() {
                add_derived(&mut event, uid, None, created);
            }
            event.insert(PROBLEM.into(), json!(problem));
            return Some(WorkingCopy::new(uid, creator, event));
        }
        let latest = fields.values().max_by_key(|value| (value.counter, value.by));
        let latest = latest.and_then(|value| graph.index_by_prefix(&value.by));
        let mut updated = latest.map_or(created, |at| graph.node(at).time);
        let mut fields: Flat = fields.into_iter().map(|(path, value)| (path, value.leaf)).collect();
        if let Some(overlay) = overlay {
            updated = updated.max(overlay.updated());
            fields = overlay.apply(fields);
        }
        let mut event = event::unflatten(&responses::settle(marks::visible(fields)));
        remove_orphans(&mut event);
        add_derived(&mut event, uid, Some(utc(created)), updated);
        Some(WorkingCopy::new(uid, creator, event))
    }

    /// Whether the event has entries that are stored but not yet merged into the projection.
    pub(crate) fn awaits_merge(&self, log: &Replica, uid: &str) -> bool {
        self.merge_queue.contains(uid) || self.projection.is_unverified(uid) && !log.is_newcomer()
    }

    /// The event's fields that the whole network has.
    pub(crate) fn shared_fields(&self, graph: &Graph, uid: &str) -> Flat {
        let fields = self.documents.fields(graph, uid).unwrap_or_default();
        fields.into_iter().map(|(path, value)| (path, value.leaf)).collect()
    }

    /// The shared fields with this office's private details.
    pub(crate) fn local_fields(&self, graph: &Graph, uid: &str) -> Flat {
        let shared = self.shared_fields(graph, uid);
        match self.private.get(uid) {
            Some(overlay) => overlay.apply(shared),
            None => shared,
        }
    }

    /// The local fields without orphaned overrides and outdated responses.
    pub(crate) fn visible_fields(&self, graph: &Graph, uid: &str) -> Flat {
        let visible = |fields| without_orphans(responses::settle(marks::visible(fields)));
        match self.private.get(uid) {
            Some(overlay) if overlay.is_secret() => responses::settle(overlay.apply(Flat::new())),
            Some(overlay) => visible(overlay.apply(self.shared_fields(graph, uid))),
            None => visible(self.shared_fields(graph, uid)),
        }
    }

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

    /// Indexes one batch of the imported rows that an older release stored.
    pub(crate) fn backfill_imports(&mut self) {
        self.imports.backfill(&self.projection);
    }

    /// Whether offices record their evidence for an event's versions.
    pub(crate) fn needs_receipts(&self, uid: &str) -> bool {
        policy::candidate_id(uid).is_some() || self.approvals.knows(uid)
    }

    /// Notes an accepted statement that makes or revokes a policy version.
    fn note_version(&mut self, at: Index, statement: &Statement) {
        let is_version = |uid| match statement {
            Statement::Edit(_) => self.needs_receipts(uid),
            Statement::Approval(Approval::Approve(_) | Approval::Withdraw(_)) => true,
            // The earlier edits of an ordinary event got no receipts.
            Statement::Approval(Approval::Propose(_)) => policy::candidate_id(uid).is_none(),
            _ => false,
        };
        if let Some(uid) = statement.event().filter(|uid| is_version(uid)) {
            self.receipts.note_version(at, uid);
        }
    }

    /// The events that a statement changes.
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

    fn apply_statement(&mut self, members: &Members<'_>, at: Index, statement: Statement) {
        let graph = members.graph;
        match statement {
            Statement::Approval(approval) => {
                self.conflicts.recheck_policies(approval.uids().cloned());
                self.add_approval(members, at, &approval);
            }
            Statement::Review(review) => {
                self.conflicts.set_review(at, members.counts(at).then_some(review.histories));
            }
            // A higher level may allow the expiry of private events.
            Statement::Activate(activate) => {
                self.documents.note_activation(at, activate.level);
                self.retention.request_sweep();
            }
            Statement::Keep(keep) => {
                self.retention.take(at, keep);
                self.cleanup.retry_blocked();
            }
            Statement::Cleanup(cleanup) => self.retention.take_cleanup(at, cleanup),
            Statement::Receipt(receipt) => self.receipts.insert(graph, at, &receipt),
            Statement::Revocations(_) => self.revocations.push(at),
            Statement::FourEyes(setting) => self.approvals.set_four_eyes(at, setting),
            Statement::Setting(setting) => self.settings.insert(at, &setting),
            Statement::Reservation(reservation) => {
                self.bookings.take(graph, at, &reservation, members);
                self.located.has_changed_rooms |=
                    matches!(reservation, Reservation::Describe(_) | Reservation::Assign(_));
                if let Reservation::Book(book) = &reservation {
                    self.conflicts.recheck_bookings([book.uid.clone()]);
                }
            }
            _ => {}
        }
    }

    /// Rebuilds whatever a statement contributed to, after its verdict changed.
    fn reapply(&mut self, members: &Members<'_>, at: Index, statement: Statement, cause: Index) {
        match &statement {
            Statement::Edit(edit) => self.merge_queue.rebuild(&edit.uid, cause),
            Statement::Approval(approval) => {
                // The author's roles or office may have changed with the verdict.
                self.add_approval(members, at, approval);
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

    fn recheck_all_policies(&mut self) {
        self.conflicts.recheck_policies(self.projection.policy_uids());
    }

    fn add_approval(
        &mut self,
        Members { graph, roster }: &Members<'_>,
        at: Index,
        approval: &Approval,
    ) {
        let key = graph.author(at);
        let author = approvals::Author {
            key,
            office: roster.origin(graph, key, &[at]),
            approves: roster.had_role(graph, at, Role::Approver),
            spans_keys: self.documents.has_level(graph, KEY_REPLACEMENT.level, &[at]),
        };
        self.approvals.take(graph, author, approval, at);
    }

    fn rebuild_policies(&mut self, graph: &Graph, approval: &Approval, cause: Index) {
        for uid in approval.uids() {
            self.approvals.fold_anew(graph, uid);
            self.merge_queue.rebuild(uid, cause);
        }
    }

    /// A withdrawal by an office that is not an approver ends only its own proposals.
    fn recheck_withdrawals(
        &mut self,
        members: &Members<'_>,
        offices: &BTreeSet<OfficeId>,
        cause: Index,
    ) {
        let Members { graph, roster } = members;
        for (at, was_approver) in self.approvals.withdrawals_by(offices) {
            if roster.had_role(graph, at, Role::Approver) != was_approver
                && let Some(Statement::Approval(approval @ Approval::Withdraw(_))) =
                    Statement::read(graph, at)
            {
                self.reapply(members, at, Statement::Approval(approval), cause);
            }
        }
    }

    fn rebuild_resources_of(&mut self, members: &Members<'_>, offices: &BTreeSet<OfficeId>) {
        for resource in self.bookings.involving(offices) {
            self.bookings.fold_anew(members.graph, resource, members);
            let Some(register) = self.bookings.register(&resource) else { continue };
            self.conflicts.recheck_bookings(register.all_books().map(|booked| booked.uid));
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
}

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
        let Proposal { author, parents, .. } = proposal;
        // A later key needs no proposal, because a verdict must not depend on those of another key's entries.
        let may_retract = |uid: &str| {
            self.approvals.has_proposed(graph, author, uid, parents)
                || roster.origin(graph, *author, parents).first_key() != *author
                    && self.documents.has_level(graph, KEY_REPLACEMENT.level, parents)
        };
        match proposal.statement {
            // Approvers can withdraw anything, and other offices their own proposals.
            Statement::Approval(Approval::Withdraw(withdraw)) => {
                let is_allowed = roster.is_approver(graph, proposal) || may_retract(&withdraw.uid);
                is_allowed.then_some(()).ok_or(Rejection::NotAllowed)
            }
            Statement::Approval(Approval::Retract(retract)) => {
                may_retract(&retract.uid).then_some(()).ok_or(Rejection::NotAllowed)
            }
            Statement::Reservation(reservation) => {
                self.bookings.judge(graph, reservation, *author, parents)
            }
            _ => Ok(()),
        }
    }

    fn apply(&mut self, graph: &Graph, roster: &Roster, update: Update<'_>) {
        let members = &Members { graph, roster };
        if let Some((at, statement)) = update.new_verdict()
            && members.counts(at)
        {
            self.note_version(at, statement);
        }
        if let Update::Validated { at, statement: Statement::Edit(edit), .. }
        | Update::BodyArrived { at, statement: Statement::Edit(edit) }
        | Update::VerdictChanged { at, statement: Statement::Edit(edit), .. } = &update
        {
            self.dated.note_edit(*at, edit);
        }
        if let Update::Validated { at, statement, .. }
        | Update::BodyArrived { at, statement }
        | Update::VerdictChanged { at, statement, .. } = &update
        {
            self.dated.note_sign_off(*at, statement);
        }
        self.document_index.apply(&update);
        match update {
            Update::Appended { at, statement: Some(Statement::Edit(edit)), has_body: true } => {
                self.changes.add_edit(at, &edit.uid);
            }
            Update::Appended { at, statement, .. } => {
                let uids = statement.map(|statement| self.affected_events(graph, statement));
                self.changes.add(at, uids.unwrap_or_default());
            }
            Update::Undeferred { at, statement } => {
                self.changes.add(at, self.affected_events(graph, statement));
            }
            Update::Mentioned { at, subject, counter } => {
                self.documents.note_beside(graph, &subject, (at, counter));
            }
            Update::Validated { at, counter, statement: Statement::Edit(edit), bulk: true } => {
                if self.documents.note(graph, &edit.uid, (at, counter)) {
                    self.merge_queue.postpone(&edit.uid, at);
                }
            }
            Update::Validated { at, counter, statement: Statement::Edit(edit), bulk: false } => {
                let is_accepted = members.counts(at);
                self.documents.take(graph, &Taken { at, counter, edit: &edit }, is_accepted);
                if is_accepted {
                    self.note_edited(&edit.uid);
                }
            }
            Update::Validated { at, statement, .. } => self.apply_statement(members, at, statement),
            Update::BodyArrived { at, statement } => match statement {
                Statement::Edit(edit) => self.merge_queue.rebuild(&edit.uid, at),
                Statement::Cleanup(cleanup) => self.retention.take_cleanup(at, cleanup),
                Statement::Receipt(receipt) => self.receipts.insert(graph, at, &receipt),
                Statement::Revocations(_) => self.revocations.push(at),
                Statement::Setting(setting) => {
                    self.settings.insert(at, &setting);
                    self.recheck_all_policies();
                }
                Statement::Approval(approval) => {
                    self.add_approval(members, at, &approval);
                    // Its descendants were applied before it.
                    self.rebuild_policies(graph, &approval, at);
                }
                _ => {}
            },
            Update::VerdictChanged { at, statement, cause } => {
                self.reapply(members, at, statement, cause);
            }
            Update::ErasureAppended { at, subjects } => {
                subjects.iter().for_each(|subject| self.documents.note_erasure(subject, at));
                self.retention.request_sweep();
            }
            Update::ErasureChanged { subject, cause } => {
                if let Some(uid) = self.uid_of(graph, &subject) {
                    self.merge_queue.rebuild(&uid, cause);
                    if policy::candidate_id(&uid).is_some() {
                        self.receipts.note_erased_policy(&uid);
                    }
                }
            }
            Update::RolesChanged { offices, cause } => {
                self.rebuild_resources_of(members, offices);
                self.recheck_withdrawals(members, offices, cause);
            }
            Update::Reindexing => {
                self.bookings.clear();
                self.projection.require_effective_check();
                self.dated.recheck_all_sign_offs();
            }
            Update::Loaded => {
                // These changes were reported before the restart.
                self.bookings.take_unfollowed();
                self.bookings.take_changed(graph);
                self.dated.take_stale_sign_offs();
                self.conflicts.note_loaded();
            }
        }
    }
}

/// The facts about entries that a removal can change.
struct Members<'a> {
    graph: &'a Graph,
    roster: &'a Roster,
}

impl People for Members<'_> {
    fn counts(&self, at: Index) -> bool {
        self.graph.node(at).verdict == Verdict::Accepted
    }

    fn origin(&self, key: OfficeId, at: Index) -> OfficeId {
        self.roster.origin(self.graph, key, &[at]).first_key()
    }

    fn is_admin(&self, at: Index) -> bool {
        self.roster.had_role(self.graph, at, Role::Admin)
    }
}
