//! The routes under `/v1/` and the unauthenticated ones beside them, with one file for each subject.
//!
//! `routes.rs` maps each path to a handler here, and to the least role that may call it. A route consists of:
//!
//! - A `Doc` constant. It and the doc comments of the request and response types are the OpenAPI description.
//! - A handler, whose `app.handle` acts as the caller. `ask` sends the core a request, `read` runs on a snapshot of the database,
//!   and `aside` runs other slow work on a reader thread. `app.node` is the same node without a caller.
//! - A response, or a `Problem` for an error. An `Extension<Did>` in the response is the request's record for the audit log.

pub(crate) mod attempts;
pub(crate) mod automerge;
pub(crate) mod backup;
pub(crate) mod batch;
pub(crate) mod bookings;
pub(crate) mod calendars;
pub(crate) mod change_password;
pub(crate) mod changes;
pub(crate) mod compare;
mod conflict_details;
pub(crate) mod conflicts;
pub(crate) mod credentials;
pub(crate) mod deliveries;
pub(crate) mod departures;
pub(crate) mod doctor;
pub(crate) mod documents;
pub(crate) mod drafts;
pub(crate) mod duties;
pub(crate) mod effects;
pub(crate) mod erasures;
pub(crate) mod events;
#[cfg(feature = "add-ons")]
pub(crate) mod export;
pub(crate) mod faults;
pub(crate) mod feeds;
pub(crate) mod hand_over;
pub(crate) mod idempotency;
#[cfg(feature = "add-ons")]
pub(crate) mod import;
pub(crate) mod level;
pub(crate) mod login;
pub(crate) mod me;
pub(crate) mod members;
pub(crate) mod merge;
pub(crate) mod offices;
pub(crate) mod passwords;
pub(crate) mod peer_addresses;
pub(crate) mod people;
pub(crate) mod person_erasures;
pub(crate) mod plans;
pub(crate) mod policies;
pub(crate) mod policy_edits;
pub(crate) mod policy_spans;
pub(crate) mod privacy;
pub(crate) mod private_events;
pub(crate) mod probes;
pub(crate) mod publish;
mod reach;
pub(crate) mod records;
pub(crate) mod report;
pub(crate) mod retention;
pub(crate) mod revocations;
pub(crate) mod rsvp;
pub(crate) mod series;
pub(crate) mod sign_off;
pub(crate) mod sign_on;
pub(crate) mod split;
pub(crate) mod stream;
mod subject;
pub(crate) mod subscriptions;
pub(crate) mod systems;
pub(crate) mod tickets;
pub(crate) mod timeline;
pub(crate) mod tokens;
mod topology;
pub(crate) mod undo;
pub(crate) mod users;
