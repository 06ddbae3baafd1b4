//! An index of the current and future events whose location is the name of a room, such as an event in which a user typed
//! "Boardroom". It finds those events without a scan of all others.
//!
//! ```text
//! Table::Meta   "located/names"       -> the names that the index covers
//!               "located/event/" UID  -> the names that the event uses, and the start and end of its span
//! ```

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::{Pages, Table};
use fasti_booking::Span;

const NAMES: &[u8] = b"located/names";
const EVENTS: &[u8] = b"located/event/";

/// The room names that an event uses, and a span that includes all its occurrences.
type Located = (BTreeSet<String>, Span);

/// Loads and saves the index. The index is rebuilt at its first use after the rooms' names change. A dry run's clone of the state
/// shares it.
#[derive(Clone, Default)]
pub(crate) struct LocatedEvents {
    index: RefCell<Arc<LocationIndex>>,
    /// The names as they are on disk, so that `save` writes them only after a change.
    saved_names: BTreeSet<String>,
    /// Whether a room changed in a way that no single booking explains, as with a new name or capacity.
    pub(crate) has_changed_rooms: bool,
}

#[derive(Clone, Default)]
pub(crate) struct LocationIndex {
    /// The present and former names of all rooms, in lowercase.
    pub(crate) names: BTreeSet<String>,
    events: BTreeMap<String, Located>,
    /// The UIDs whose rows the next `save` must write or remove.
    unsaved: BTreeSet<String>,
}

impl LocatedEvents {
    pub(super) fn load(&mut self, pages: &Pages) {
        let events = pages.collect(Table::Meta, EVENTS, |uid, row| {
            let (names, start, end) = postcard::from_bytes(row).ok()?;
            Some((String::from_utf8(uid.to_vec()).ok()?, (names, Span { start, end })))
        });
        self.saved_names = pages.read_as(Table::Meta, NAMES).unwrap_or_default();
        let (names, events) = (self.saved_names.clone(), BTreeMap::from_iter(events));
        *self.index_mut() = LocationIndex { names, events, unsaved: BTreeSet::new() };
    }

    pub(super) fn save(&mut self, pages: &mut Pages) {
        let index = Arc::make_mut(self.index.get_mut());
        if index.names != self.saved_names {
            self.saved_names.clone_from(&index.names);
            pages.put_as(Table::Meta, NAMES, &index.names);
        }
        for uid in std::mem::take(&mut index.unsaved) {
            let key = [EVENTS, uid.as_bytes()].concat();
            match index.events.get(&uid) {
                Some((names, span)) => {
                    pages.put_as(Table::Meta, &key, &(names, span.start, span.end));
                }
                None => pages.remove(Table::Meta, &key),
            }
        }
    }

    /// The index for these room names. If it was built for other names, it is emptied, and `fill` adds the events again.
    pub(crate) fn get(
        &self,
        names: BTreeSet<String>,
        fill: impl FnOnce(&mut LocationIndex),
    ) -> Arc<LocationIndex> {
        if self.index.borrow().names != names {
            let mut index = Arc::unwrap_or_clone(self.index.take());
            index.names = names;
            // This drops every event, and marks its stored row for the next save.
            index.drop_ended(i64::MAX);
            fill(&mut index);
            self.index.replace(Arc::new(index));
        }
        Arc::clone(&self.index.borrow())
    }

    /// Clears the names, so that the next `get` with any room's name rebuilds the index. Call if another release may have written
    /// events.
    pub(crate) fn invalidate(&mut self) {
        self.index_mut().names.clear();
    }

    pub(crate) fn index_mut(&mut self) -> &mut LocationIndex {
        Arc::make_mut(self.index.get_mut())
    }
}

impl LocationIndex {
    /// By UID.
    pub(crate) fn events(&self) -> &BTreeMap<String, Located> {
        &self.events
    }

    /// `None` removes the event from the index.
    pub(crate) fn set(&mut self, uid: &str, located: Option<Located>) {
        if self.events.remove(uid) != located {
            self.unsaved.insert(uid.to_owned());
        }
        self.events.extend(located.map(|located| (uid.to_owned(), located)));
    }

    /// Removes the events that have ended by `time`, in Unix seconds.
    pub(crate) fn drop_ended(&mut self, time: i64) {
        let ended = self.events.extract_if(.., |_, (_, span)| span.end <= time);
        self.unsaved.extend(ended.map(|(uid, _)| uid));
    }
}
