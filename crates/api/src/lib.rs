//! A Fasti node's HTTP server: the JSON API, the event stream, CalDAV and the web UI.
//!
//! The node creates a [`Handle`] from its [`services`], and passes it to [`serve`]. A [`Client`] pairs that handle with
//! a viewer, on whose behalf it reads and writes.
//!
//! Requests of all protocols take the same path:
//!
//! 1. [`serve`] applies connection limits and timeouts.
//! 2. The guard rejects forbidden cross-origin requests, and authenticates the caller.
//! 3. A route parses the request.
//! 4. The route reads a database snapshot ([`Client::read`]), or sends the core a request ([`Client::ask`]).
//!
//! The JSON API reports errors as problem details.
//!
//! The crate deliberately does not own the events, the database, the peer network or the core's state. Routes reach
//! them only through the [`Handle`].
//!
//! | Module | Job |
//! |---|---|
//! | `server`, `routes` | Connection limits, routing, and each route's required permissions |
//! | `guard`, `access` | Authentication, cross-origin checks, users, sessions and feeds |
//! | `v1`, `caldav`, `page` | The JSON API, CalDAV and the web UI |
//! | `absent` | Without the feature `add-ons`, the errors that replace CalDAV, imports and the export |
//! | `demo` | The controls that only the nodes of `fasti demo` have |
//! | `http`, `listing`, `openapi` | Errors, preconditions, long responses and the OpenAPI description |
//! | `client`, `handle`, `readers`, `state` | Access to the node |
//! | `document` | The Automerge document's ID, URL and saved form |
//! | `network_document`, `network_keeper` | The Automerge document that every office derives from the log |
//! | `drafts` | The writes of a draft of that document |
//! | `files`, `inventory` | The files that policies name as their documents |
//! | `conflict` | A conflict with its passages, for all responses |
//! | `duties` | The items that each user must act on |
//! | [`doctor`] | Diagnostic checks for operators |
//! | [`services`] | The traits that the node implements, one per job |

#![cfg_attr(
    not(feature = "add-ons"),
    allow(dead_code, reason = "helpers that only the add-ons call")
)]

#[cfg(not(feature = "add-ons"))]
mod absent;
mod access;
#[cfg(feature = "add-ons")]
mod caldav;
mod client;
mod conflict;
mod demo;
pub mod doctor;
mod document;
mod drafts;
mod duties;
mod files;
mod guard;
mod handle;
mod http;
mod inventory;
mod listing;
mod missing_policies;
mod network_document;
mod network_keeper;
mod openapi;
mod overdue;
mod page;
mod readers;
mod resources;
mod routes;
mod server;
pub mod services;
mod state;
#[cfg(feature = "add-ons")]
mod stored;
#[cfg(feature = "testing")]
pub mod testing;
mod text_cache;
mod token_expiry;
mod v1;
mod yielding;

pub use access::identity::{Identity, is_group_id};
pub use access::people::{MailRecipient, mail_recipients};
pub use access::sessions::LINK_TTL;
pub use access::sign_on::{Answered, Departure, Provider, SignOn};
pub use client::Client;
pub use document::SavedDocument;
pub use drafts::{DraftOutcome, DraftOutcomeKind, SubmitError, Submitted, submit_draft};
pub use duties::{Assignee, Duties, Duty, DutyKind, Ended};
pub use files::{DocumentFiles, IncomingDocument};
pub use handle::Handle;
pub use http::entry_log::ENTRY_LOG;
pub use http::extract::path_segment;
pub use inventory::{DocumentInventory, Holdings, MissingDocuments};
pub use network_document::{NetworkDocument, NetworkState, NetworkStatus, Unserved};
pub use readers::ReaderThreads;
pub use routes::openapi_description;
#[cfg(feature = "testing")]
pub use server::respond;
pub use server::serve;
pub use services::{Backups, Metric, MetricKind, Record};
pub use state::Guard;
pub use v1::report::{
    BundleReport, ScheduleError, ScheduleOptions, bundle_schedule, dated_text as dated_report_text,
    text as report_text,
};

/// The channel to Fasti's own engine, what it needs before the server starts, and the thread of the network's Automerge document.
pub mod internal {
    pub use crate::access::tokens::stored_token_expiries;
    pub use crate::handle::EngineEnd;
    pub use crate::handle::queue::QueuedCall;
    pub use crate::network_document::{HeadsReport, MemoryNetworkStore, NetworkStore};
    pub use crate::network_keeper::NetworkKeeper;
}
