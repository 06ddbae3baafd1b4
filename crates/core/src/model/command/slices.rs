//! Released requests for parts of long lists. `compat::commands` answers them with the queries of `model::lists`.

use fasti_base::ids::ResourceId;

use super::{Answer, Command};
use crate::model::{
    BookingView, BookingsQuery, Conflict, ConflictCursor, ConflictsQuery, SelectedConflict,
};

requests! {
    /// Some of the erasures.
    ErasureSlice {
        /// The number of erasures to skip.
        skip: usize,
        /// The maximum number to return.
        limit: usize,
    } for Anyone, query = true;
    /// Find open conflicts without describing them.
    SelectConflicts {
        /// The filter.
        query: ConflictsQuery,
        /// The maximum number to return.
        limit: usize,
    } for Anyone, query = true;
    /// Find the open conflicts in one slice without describing them.
    ScanConflicts {
        /// The filter.
        query: ConflictsQuery,
        /// Only conflicts whose ID sorts before this one.
        before: Option<String>,
        /// Where the slice starts.
        from: ConflictCursor,
    } for Anyone, query = true;
    /// Describe selected conflicts.
    DescribeConflicts {
        /// Results of [`SelectConflicts`] or [`ScanConflicts`].
        conflicts: Vec<ConflictRef>,
    } for Anyone, query = true;
    /// List the bookings of a few resources.
    ScanBookings {
        /// The filter. Its limit applies to this slice, and may be 0.
        query: BookingsQuery,
        /// The first resource, or `None` for the first slice.
        from: Option<ResourceId>,
    } for Anyone, query = true;
}

/// A conflict that was open when it was selected.
#[derive(Clone, Debug)]
pub struct ConflictRef {
    /// Its ID at that time.
    pub id: String,
    pub(crate) contents: Contents,
}

impl ConflictRef {
    pub(crate) fn new(SelectedConflict { id, conflict }: SelectedConflict) -> Self {
        Self { id, contents: Contents::Conflict(conflict) }
    }
}

/// A conflict, or a request or response without a public variant: see [`super::compat`].
#[derive(Clone, Debug)]
pub(crate) enum Contents {
    Conflict(Conflict),
    Command(Box<Command>),
    Answer(Box<Answer>),
}

/// The matching conflicts in one slice.
#[derive(Clone, Debug)]
pub struct ConflictSlice {
    /// In no particular order.
    pub conflicts: Vec<ConflictRef>,
    /// Where the next slice starts, unless this is the last.
    pub next: Option<ConflictCursor>,
}

/// The bookings of a few resources. A slice never divides a resource, except at the query's limit.
#[derive(Clone, Debug)]
pub struct BookingSlice {
    /// By resource and time.
    pub bookings: Vec<BookingView>,
    /// Whether the query's limit left out bookings.
    pub is_truncated: bool,
    /// The resource at which the next slice starts, unless this is the last.
    pub next: Option<ResourceId>,
}
