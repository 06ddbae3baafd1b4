//! [`CalendarState`]: everything that a node derives from its log, and the local data that belongs with it.
//!
//! The state is a set of components, each with its own module and its own rows on disk. This file opens them, gives access to
//! them, and collects their writes. They are updated in each step of the node:
//!
//! 1. During a step, the log reports its new entries, and `updates` routes each to the components that it concerns.
//! 2. Commands read events through [`state::State::event`]. Rules that read several components are functions in `state::rules`.
//! 3. At the end of the step, `state::derive` brings the components in line with each other.
//! 4. The node commits the result of [`CalendarState::take_writes`].
//!
//! A stored component writes to its own [`Pages`], a write buffer over the disk. A new one must be listed in both
//! [`CalendarState::pages`] and [`CalendarState::take_writes`], or its rows are never committed.

pub mod acknowledgments;
pub mod awaited_changes;
pub(crate) mod changes;
pub mod cleanup;
pub mod conflicts;
pub mod copies;
mod current_event;
pub mod dated;
pub mod directory;
pub mod document_index;
pub mod documents;
pub mod imports;
pub(crate) mod located;
pub(crate) mod merge_queue;
pub mod people;
pub mod policy_cache;
pub mod private;
pub mod projection;
mod reader_caches;
pub(crate) mod receipt_index;
pub mod recent;
pub(crate) mod required;
pub mod rows;
pub mod seen_addresses;
pub mod sent;
mod spellings;
pub(crate) mod state;
pub mod undoable;
pub mod unpaired_saves;
mod updates;
mod validation;
pub mod working_copy;

use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError, Pages, Write};
use fasti_base::ids::NetworkId;
use fasti_booking::Bookings;
use fasti_model::policy_index::Extent;
use fasti_model::read_cache::{Caches, Stamp};
use fasti_policy as policy;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::replica::Replica;
use jiff::civil::Date;

use self::acknowledgments::Acknowledgments;
use self::changes::Changes;
use self::cleanup::Cleanup;
use self::conflicts::Conflicts;
use self::dated::DatedIndex;
use self::directory::Directory;
use self::document_index::DocumentIndex;
use self::documents::Documents;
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
use self::undoable::UndoableEdits;
use crate::approvals::Approvals;
use crate::retention::Retention;
use crate::settings::{Settings, day_in};

/// Events, approvals, bookings and retention, as of the entries that the node has. A dry run works on a clone.
#[derive(Clone)]
pub struct CalendarState {
    /// Each event's history, and the merge of its edits.
    documents: Documents,
    /// The entries that name each file attached to a policy. It is unrelated to `documents`.
    document_index: DocumentIndex,
    /// The details of private events, which never enter the log.
    private: PrivateDetails,
    /// The events whose merge was left for a later step.
    merge_queue: MergeQueue,
    /// The proposals of policies, and the decisions about them.
    approvals: Approvals,
    /// Rooms and other resources, and their bookings.
    bookings: Bookings,
    /// Retention periods, legal holds and requests to remove data.
    retention: Retention,
    /// This node's progress in destroying erased data.
    cleanup: Cleanup,
    /// The places where concurrent edits may need a user's decision.
    conflicts: Conflicts,
    /// The numbered change feed, which streams and sync tokens follow.
    changes: Changes,
    /// The events as readers get them, as of the end of the last step.
    projection: Projection,
    /// Offices' signed evidence that they have a policy version.
    receipts: ReceiptIndex,
    /// The same evidence from offices that cannot write receipts.
    acknowledgments: Acknowledgments,
    /// Each event's owner and invitees, and users' personal data about it.
    people: PeopleIndex,
    /// The rows that each imported list has supplied.
    imports: ImportIndex,
    /// The times that senders gave their publications.
    sent: SentIndex,
    /// Users' addresses and offices' time zones.
    directory: Directory,
    /// The events whose location is the name of a room. Its rows are in the projection's buffer.
    located: LocatedEvents,
    /// Calendar apps' uploads that may be half of a move or a split.
    recent: RecentUploads,
    /// Users' latest edits, with what undoes them.
    undoable: UndoableEdits,
    /// A cache of the meetings that policies require, by time.
    required: RequiredMeetings,
    /// The network's time zone, and whether edits require approval.
    settings: Settings,
    /// The current day, and the days on which each policy's stored version stays correct.
    dated: DatedIndex,
    /// The caches that readers on other threads share.
    reader_caches: ReaderCaches,
    /// The entries about revoked access that `core::revocations` has yet to examine.
    revocations: Vec<Index>,
}

/// Defines the shared and the mutable accessor of each component.
macro_rules! components {
    ($($vis:vis $name:ident, $vis_mut:vis $name_mut:ident: $type:ty;)*) => {$(
        #[doc = concat!("Read access to the component `", stringify!($type), "`.")]
        $vis fn $name(&self) -> &$type {
            &self.$name
        }

        #[doc = concat!("Write access to the component `", stringify!($type), "`.")]
        $vis_mut fn $name_mut(&mut self) -> &mut $type {
            &mut self.$name
        }
    )*};
}

impl CalendarState {
    /// Opens the stored components. [`Replica::load`] rebuilds the others.
    pub fn open(network: NetworkId, disk: &Arc<dyn Disk>) -> Self {
        let mut state = Self::open_without_conflicts(network, disk);
        state.bookings.load();
        state.conflicts.load();
        state.imports.load();
        state.located.load(state.projection.pages());
        state
    }

    /// For readers of a snapshot, which must not pay for loading every conflict. The index of located events stays empty too.
    pub fn open_without_conflicts(network: NetworkId, disk: &Arc<dyn Disk>) -> Self {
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
            undoable: UndoableEdits::default(),
            required: RequiredMeetings::default(),
            settings: Settings::default(),
            dated: DatedIndex::open(pages()),
            reader_caches: ReaderCaches::default(),
            revocations: Vec::new(),
        }
    }

    components! {
        pub approvals, pub approvals_mut: Approvals;
        pub documents, pub documents_mut: Documents;
        pub(crate) document_index, pub(crate) document_index_mut: DocumentIndex;
        pub private, pub private_mut: PrivateDetails;
        pub merge_queue, pub(crate) merge_queue_mut: MergeQueue;
        pub bookings, pub bookings_mut: Bookings;
        pub retention, pub retention_mut: Retention;
        pub cleanup, pub cleanup_mut: Cleanup;
        pub conflicts, pub conflicts_mut: Conflicts;
        pub changes, pub changes_mut: Changes;
        pub projection, pub projection_mut: Projection;
        pub receipts, pub receipts_mut: ReceiptIndex;
        pub acknowledgments, pub acknowledgments_mut: Acknowledgments;
        pub people, pub people_mut: PeopleIndex;
        pub imports, pub imports_mut: ImportIndex;
        pub sent, pub sent_mut: SentIndex;
        pub directory, pub directory_mut: Directory;
        pub(crate) located, pub(crate) located_mut: LocatedEvents;
        pub recent, pub recent_mut: RecentUploads;
        pub undoable, pub undoable_mut: UndoableEdits;
        pub(crate) required, pub required_mut: RequiredMeetings;
        pub dated, pub(crate) dated_mut: DatedIndex;
    }

    /// The entries about revoked access that have arrived since the last call.
    pub fn take_revocations(&mut self) -> Vec<Index> {
        std::mem::take(&mut self.revocations)
    }

    /// The network's time zone, and whether it requires approval.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The current day in the network's time zone.
    pub fn today(&self) -> Date {
        self.dated.today()
    }

    /// The caches to hand to a reader. `None` if this step has outdated them.
    pub fn reader_caches(&self, log: &Replica) -> Option<Caches> {
        self.reader_caches.current(self.premises(log))
    }

    fn premises(&self, log: &Replica) -> Premises {
        Premises::of(log, &self.approvals, &self.settings)
    }

    /// Identifies a policy's state for a cache. `extent_of` finds the entries about an event.
    ///
    /// `None` if the policy must not be cached, or if it has an entry beyond the first `length` of the log.
    pub fn stamp(
        &self,
        log: &Replica,
        uid: &str,
        length: Index,
        extent_of: impl Fn(&str) -> Option<Extent>,
    ) -> Option<Stamp> {
        let mut entries = 0;
        for uid in self.approvals.all_successors(uid).into_iter().chain([uid]) {
            let extent = extent_of(uid)?;
            let is_unmerged = self.awaits_merge(log, uid) || self.projection.is_unverified(uid);
            if extent.last >= length || is_unmerged || self.private.contains(uid) {
                return None;
            }
            entries += u64::from(extent.count);
        }
        Some(Stamp { day: self.today(), entries })
    }

    /// A failed read looks like missing data, so nothing that follows one may be cached.
    pub fn has_read_failed(&self, log: &Replica) -> bool {
        log.graph().has_failed() || self.pages().iter().any(|pages| pages.failed().is_some())
    }

    /// Drops the readers' caches if this step has outdated them.
    pub(crate) fn renew_reader_caches(&mut self, log: &Replica) {
        self.reader_caches.renew(log, self.premises(log));
    }

    /// Tells the readers' index of policies which rows a step has written.
    pub fn note_writes(&mut self, log: &Replica, writes: &[Write]) {
        self.reader_caches.note_writes(log, writes);
    }

    pub(crate) fn save_located(&mut self) {
        self.located.save(self.projection.pages_mut());
    }

    /// Sets the current day. `now` is a Unix time in milliseconds.
    pub fn set_time(&mut self, graph: &Graph, now: i64) {
        let zone = self.settings.zone(graph, &|_| true);
        self.dated.set_today(day_in(&zone, now));
    }

    /// The components' write buffers, whose keys never overlap.
    pub fn pages(&self) -> [&Pages; 15] {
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

    /// Empties the write buffers, and returns the rows to commit. Fails if a read failed since the last call.
    pub fn take_writes(&mut self) -> Result<Vec<Write>, DiskError> {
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

    /// Indexes one batch of the imported rows that an older release stored.
    pub(crate) fn backfill_imports(&mut self) {
        self.imports.backfill(&self.projection);
    }

    /// Whether offices sign receipts for an event's versions: it has a policy's UID, or was ever proposed or approved.
    pub fn needs_receipts(&self, uid: &str) -> bool {
        policy::candidate_id(uid).is_some() || self.approvals.knows(uid)
    }
}
