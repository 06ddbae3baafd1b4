//! Every way in for people and programs: the HTTP API, the event stream and the web page.
//!
//! A request takes the same way whichever protocol it speaks: [`serve`] limits it, `browser`
//! refuses what foreign pages send, `auth` asks who it is, and a route parses it. What is on the disk is read there
//! ([`Client::read`]); a [`Request`](fasti_core::command::Request) waits for the core's answer ([`Client::ask`]). `problem` says in JSON what
//! went wrong.
//!
//! Deliberately absent: events in memory, the store, the network, and the core's state. Whatever a route needs of them it
//! asks through the [`Handle`], which the node provides.
//!
//! | module | what is there |
//! |---|---|
//! | `server`, `routes` | connections with their limits; which path leads where, and who may go there |
//! | `guard`, `access` | who asks, and what foreign pages may not do; people, sessions, feeds |
//! | `v1`, `caldav`, `page` | for programs, for calendar apps, for people |
//! | `demo` | the controls that only the nodes of `fasti demo` have |
//! | `http`, `listing`, `openapi` | what routes have in common: errors and conditions, long answers, their description |
//! | `client`, `handle`, `readers`, `state` | the way to the node |
//! | `document`, `document_keeper`, `editing` | the policy calendar as an Automerge document, and the writes of its editors |
//! | `files`, `inventory`, `named_documents` | the files that policies name as their documents |
//! | `conflict` | a conflict with its passages, for all responses |
//! | `duties` | the items that each user must act on |
//! | [`services`] | the traits that the node implements, one per job |
//! | `compat` | the combined trait of release 0.1 |

mod access;
mod caldav;
mod client;
mod compat;
mod conflict;
mod demo;
pub mod doctor;
mod document;
mod document_keeper;
mod duties;
mod editing;
mod files;
mod guard;
mod handle;
mod http;
mod inventory;
mod listing;
mod named_documents;
mod openapi;
mod overdue;
mod page;
mod readers;
mod resources;
mod routes;
mod server;
pub mod services;
mod state;
#[cfg(feature = "testing")]
pub mod testing;
mod token_expiry;
mod v1;
mod yielding;

pub use access::identity::{Identity, is_group_id};
pub use access::people::{MailRecipient, mail_recipients};
pub use access::sessions::LINK_TTL;
pub use access::sign_on::{Answered, Departure, Provider, SignOn};
pub use client::Client;
pub use compat::{Checked, Node, Tested};
pub use document::{DocumentStore, PolicyDocument, SavedDocument};
pub use document_keeper::DocumentKeeper;
pub use duties::{Assignee, Duties, Duty, DutyKind, Ended};
pub use editing::{AppliedChanges, apply_automerge};
pub use fasti_document::{Answer as EditAnswer, EditOutcome, OutcomeKind as EditOutcomeKind};
pub use files::{DocumentFiles, IncomingDocument};
pub use handle::{CoreEnd, Handle, Request};
pub use http::entry_log::ENTRY_LOG;
pub use http::extract::path_segment;
pub use inventory::{DocumentInventory, Holdings, MissingDocuments};
pub use readers::ReaderThreads;
pub use routes::openapi_description;
#[cfg(feature = "testing")]
pub use server::respond;
pub use server::serve;
pub use services::{Backups, Metric, MetricKind, Record};
pub use state::Guard;
pub use v1::report::{dated_text as dated_report_text, text as report_text};
