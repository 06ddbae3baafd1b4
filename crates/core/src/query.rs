//! Reads: lists, snapshots, reports and proofs.
//!
//! Every read is made for a [`Viewer`]. A [`Reader`] reads events from a snapshot on any thread. A [`List`] reads the engine's
//! state in short steps, so that writes can run in between.

pub(crate) mod reader;
pub(crate) mod report;
pub(crate) mod viewer;
pub(crate) mod views;

pub use self::reader::{
    Commitments, DocumentReference, Item, ItemHead, News, PersonMatches, RECORDS_MAX, Reader,
    RecordsIndex, SearchIndex, SearchQuery, Snapshot, Subject, present,
};
pub use self::viewer::Viewer;
pub use crate::model::lists::{
    Batch, Keyed, List, ListBookings, ListConflicts, ListDeliveries, ListErasures, Page, PageRange,
};
