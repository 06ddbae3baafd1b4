//! Pages, and the lists that the engine reads in steps.
//!
//! The engine runs one request at a time. A long list is therefore read as several requests, each of which returns a [`Batch`],
//! so that writes can run in between. Each batch but the last has the next request, whose fields say how far the list has got.
//! A short list, such as the members, is read whole, and [`PageRange::select`] cuts it by each item's [`Keyed::key`].

use std::sync::Arc;

use fasti_base::ids::ResourceId;
use fasti_replication::log::graph::Index;

use crate::{
    BookingView, BookingsQuery, ConflictView, ConflictsQuery, DeliveriesQuery, ErasureView,
    FormerMemberView, MemberView, OfficeView, Position, ResourceView, SelectedConflict,
    SubscriptionView,
};

requests! {
    /// List open conflicts.
    ListConflicts(ListConflicts) for Anyone, query = true;
    /// List bookings.
    ListBookings(ListBookings) for Anyone, query = true;
    /// List erasures.
    ListErasures(ListErasures) for Anyone, query = true;
    /// List unconfirmed deliveries.
    ListDeliveries {
        /// The filter and the page.
        query: DeliveriesQuery,
    } for Anyone, query = true;
}

/// A part of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T, Cursor = String> {
    /// A short or empty page need not be the last.
    pub items: Vec<T>,
    /// The position after which the list continues. `None` on the last page.
    pub next: Option<Cursor>,
}

impl<T, Cursor> Page<T, Cursor> {
    /// Keeps `limit` items. If there were more, the list continues after the last one kept.
    pub fn cut(mut items: Vec<T>, limit: usize, cursor: impl Fn(&T) -> Cursor) -> Self {
        let has_more = items.len() > limit;
        items.truncate(limit);
        let next = if has_more { items.last().map(cursor) } else { None };
        Self { items, next }
    }
}

/// Selects a page of a list that is ordered by unique keys. The default is the whole list.
#[derive(Clone, Debug, Default)]
pub struct PageRange {
    /// The previous page's cursor.
    pub after: Option<String>,
    /// The most items. It is raised to 1.
    pub limit: Option<usize>,
}

impl PageRange {
    /// Cuts the page by key, so that removing an item skips no other. A whole list keeps its own order.
    pub fn select<T>(&self, mut items: Vec<T>, key: impl Fn(&T) -> String) -> Page<T> {
        if let Some(after) = &self.after {
            items.retain(|item| key(item) > *after);
        }
        if self.after.is_some() || self.limit.is_some() {
            items.sort_by_cached_key(&key);
        }
        Page::cut(items, self.limit.unwrap_or(usize::MAX).max(1), key)
    }
}

/// An item of a list that the engine keeps in memory.
pub trait Keyed {
    /// Its unique position in the list.
    fn key(&self) -> String;
}

impl Keyed for MemberView {
    fn key(&self) -> String {
        hex::encode(self.office.0)
    }
}

impl Keyed for FormerMemberView {
    fn key(&self) -> String {
        hex::encode(self.office.0)
    }
}

impl Keyed for OfficeView {
    fn key(&self) -> String {
        hex::encode(self.id.0)
    }
}

impl Keyed for ResourceView {
    fn key(&self) -> String {
        format!("{}\0{}", self.description.name, self.id)
    }
}

impl Keyed for SubscriptionView {
    fn key(&self) -> String {
        self.name.clone()
    }
}

/// A request for a page that the engine answers with a [`Batch`]. The engine clones each request, so keep it small.
pub trait List {
    /// The type of the page's items.
    type Item;

    /// Orders the items of all batches.
    fn sort(_: &mut [Self::Item]) {}
}

/// The result of one step of a [`List`].
#[derive(Clone, Debug)]
pub enum Batch<L, T> {
    /// Some of the page's items, and the request for the others.
    Partial(Vec<T>, L),
    /// The remaining items, and the page's cursor.
    Last(Page<T>),
}

/// A page of the open conflicts with the lowest IDs, grouped by kind.
#[derive(Clone, Debug)]
pub struct ListConflicts {
    /// The caller's filter and cursor.
    pub query: ConflictsQuery,
    /// Limits the list to one event.
    pub uid: Option<String>,
    /// The maximum number of conflicts on the page.
    pub limit: usize,
    /// `None` once all conflicts are scanned.
    pub from: Option<Position>,
    /// The conflicts that are still to be described.
    pub selected: Page<Arc<SelectedConflict>>,
}

impl ListConflicts {
    /// `limit` is raised to 1.
    pub fn new(query: ConflictsQuery, limit: usize) -> Self {
        let selected = Page { items: Vec::new(), next: None };
        Self { query, uid: None, limit: limit.max(1), from: Some(Position::default()), selected }
    }

    /// With a UID, lists only that event's conflicts, including its displaced bookings.
    #[must_use]
    pub fn of_event(self, uid: Option<String>) -> Self {
        Self { uid, ..self }
    }
}

impl List for ListConflicts {
    type Item = ConflictView;

    fn sort(items: &mut [ConflictView]) {
        ConflictView::sort(items);
    }
}

/// A page of bookings, by resource and time.
#[derive(Clone, Debug)]
pub struct ListBookings {
    /// The caller's filter and cursor.
    pub query: BookingsQuery,
    /// The resource at which the next step continues.
    pub from: Option<ResourceId>,
}

impl ListBookings {
    /// The query's limit is raised to 1.
    pub fn new(query: BookingsQuery) -> Self {
        Self { query: BookingsQuery { limit: query.limit.max(1), ..query }, from: None }
    }
}

impl List for ListBookings {
    type Item = BookingView;
}

/// A page of erasures, oldest first.
#[derive(Clone, Debug)]
pub struct ListErasures {
    /// The caller's cursor and limit.
    pub range: PageRange,
    /// `None` once all erasures are scanned.
    pub from: Option<Index>,
    /// The cursors and entries of the erasures that are still to be described.
    pub selected: Page<(Arc<str>, Index)>,
}

impl ListErasures {
    /// Starts the scan.
    pub fn new(range: PageRange) -> Self {
        Self { range, from: Some(0), selected: Page { items: Vec::new(), next: None } }
    }
}

impl List for ListErasures {
    type Item = ErasureView;

    fn sort(items: &mut [ErasureView]) {
        items.sort_by_key(|erasure| (erasure.by.time, erasure.by.entry));
    }
}
