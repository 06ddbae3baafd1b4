//! Reads of a node's state. It owns the responses about events, policies, conflicts, bookings and the network.
//!
//! A [`Reader`] reads events from a snapshot of the disk, on any thread. [`views`] read the engine's state, and those of a long
//! [`List`](fasti_model::lists::List) do so in short steps, so that writes can run in between. Reads of a policy's whole history
//! are in `fasti-reports`.
//!
//! # Invariants
//! - A read changes no state, and writes no row.
//! - Every read is made for a [`Viewer`] or an actor. There is no default, so none shows a private event by accident.
//! - Private events are hidden before a page is cut, so neither items nor cursors name them.
//!
//! # Modules
//! | Module | Content |
//! |---|---|
//! | [`viewer`] | The party for whom a read is made |
//! | `reader` | Events, agendas, calendars, changes, search and a person's records, from a snapshot |
//! | [`views`] | The responses that the engine builds, for queries and after writes |

#![allow(rustdoc::private_intra_doc_links, reason = "only Fasti's own crates use this one")]

pub mod reader;
pub mod viewer;
pub mod views;

pub use self::reader::{
    Commitments, DocumentReference, Item, ItemHead, News, PersonMatches, RECORDS_MAX, Reader,
    RecordsIndex, SearchIndex, SearchQuery, Snapshot, Subject, present,
};
pub use self::viewer::Viewer;
