//! Finds the events of which a transaction changes only the room notes, such as `[Room taken]` for a typed location.
//!
//! Another event's booking can cause that. Only calendars get such a change, and the simulated systems are webhooks.
//! The change names the log's last entry, whatever its subject, so this compares the disk before and after instead.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::EntryHash;
use fasti_model::Appended;
use fasti_query::{Item, Reader};
use fasti_replication::bodies::resource::Reservation;
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::Statement;

use crate::world::disk::Disk;

/// The events with a location that a transaction names, as they were before it.
pub(crate) struct LocatedEvents(BTreeMap<String, Snapshot>);

impl LocatedEvents {
    pub(crate) fn read(disk: &Disk, appended: &[Appended]) -> Self {
        if disk.outbox.subscriptions.is_empty() {
            return Self(BTreeMap::new());
        }
        let uids: BTreeSet<&String> = appended.iter().flat_map(|change| &change.uids).collect();
        let read = |uid: &String| Some((uid.clone(), Snapshot::read(disk, uid, has_location)?));
        Self(uids.into_iter().filter_map(read).collect())
    }

    /// The UIDs of those that now have other notes, but the same content, responses and entries.
    pub(crate) fn relabeled(mut self, disk: &Disk) -> BTreeSet<String> {
        self.0.retain(|uid, before| {
            // A pending booking's room stops being the location once another event holds it.
            let is_relevant = |item: &Item| {
                has_location(item) || item.event.get("title") == before.item.event.get("title")
            };
            Snapshot::read(disk, uid, is_relevant)
                .is_some_and(|after| before.differs_only_in_notes(&after))
        });
        self.0.into_keys().collect()
    }
}

fn has_location(item: &Item) -> bool {
    item.event.contains_key("locations")
}

struct Snapshot {
    item: Item,
    /// The event's accepted edits, booking requests and grants.
    entries: BTreeSet<EntryHash>,
}

impl Snapshot {
    fn read(disk: &Disk, uid: &str, is_relevant: impl FnOnce(&Item) -> bool) -> Option<Self> {
        let item = Reader::office(&*disk.store).item_of(uid).ok().flatten().filter(is_relevant)?;
        let mut entries: BTreeSet<EntryHash> = BTreeSet::new();
        for row in disk.rows.iter().filter(|row| row.verdict == Verdict::Accepted) {
            let is_own = match &*row.statement {
                Some(Statement::Edit(edit)) => edit.uid == uid,
                Some(Statement::Reservation(Reservation::Book(book))) => book.uid == uid,
                Some(Statement::Reservation(Reservation::Grant(grant))) => {
                    grant.requests.iter().any(|request| entries.contains(request))
                }
                _ => false,
            };
            if is_own {
                entries.insert(row.hash);
            }
        }
        Some(Self { item, entries })
    }

    /// An item's ETag covers the event, the responses and the notes.
    fn differs_only_in_notes(&self, other: &Self) -> bool {
        self.item.etag != other.item.etag
            && Item::etag_of_event(&self.item.etag) == Item::etag_of_event(&other.item.etag)
            && self.item.rsvps == other.item.rsvps
            && self.entries == other.entries
    }
}
