//! The deterministic core of a Fasti node: the same inputs in the same order give the same steps, to
//! the byte. Time, randomness and identity are arguments; there is no async, no clock, no socket, no
//! file and no thread here. Production drives it over libp2p and redb, a simulator drives a thousand
//! of them under one seed.
//!
//! # The loop
//! ```text
//!        inputs                                     effects
//!  ──► handle(now, input) … ──► step(now) ──► persist(commit) ──► carry out ──┐
//!  ▲                                                                         │
//!  └────── commands, frames, links, ticks ◄───────────────────────────────────┘
//! ```
//! Whoever drives a [`Core`] gives it all inputs that have come ([`Core::handle`]), takes one [`Step`],
//! makes its writes durable in one transaction, and only thereby gets at its effects
//! ([`Step::persist`]). Inputs that come while the disk is busy share the next step: that is the
//! group commit. [`Core::next_due`] says when a [`Input::Tick`] is due if nothing else comes.
//!
//! # Code map
//! From the lowest to the highest: each module uses those above it in this table, and none below.
//!
//! | module | what is there |
//! |---|---|
//! | `ids`, `time`, `codec` | names of things; time as an argument, and `Rng`, for jitter; postcard, read whole |
//! | `disk` | the port to the disk: `get` and `range`, and a list of writes; one implementation of it in memory; a step's rows before they are written |
//! | `level` | feature levels: which entries a network may write |
//! | `error` | why a request is refused |
//! | `log` | entries, and how they lie on each other (`graph`: branches, clocks, frontier, heads) and on the disk; chunks cut from them |
//! | `events` | JSCalendar as flat fields; the fields in Automerge (`document`); where events are; policies as events |
//! | `approvals`, `booking` | what members say of policies and of resources, and what of it stands |
//! | `retention` | how long calendars are kept |
//! | `statement` | all that an entry can say |
//! | `membership` | who belongs to the network (`roster`), which removals count, tickets, joining |
//! | `systems`, `model`, `notice` | external systems and what is owed to them; the shapes of answers; what each office says of itself |
//! | `ledger` | one gate for all entries; events as they are merged, and as people read them (`projection`) |
//! | `evidence`, `command`, `step`, `backup` | what a report is made of; the way in, a table of all requests; the way out; what a node takes along to another disk |
//! | `gossip` | how entries and notices get around: pushing, passing on, fetching; who is whose neighbour |
//! | `views` | answers, which change nothing |
//! | `outbox` | what external systems are told, when, and what came of it |
//! | `edit` | requests that write: events, calendars, bookings, approvals, conflicts, edits made in other systems |
//! | `idempotency` | the record of completed requests, which makes retries harmless |
//! | `reader` | what people read of events, beside the core |
//! | `report` | what was approved and who held it, and the proof of that |
//! | `machine` | the machine: inputs in, steps out |

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod actor;
pub mod approval;
mod approvals;
pub mod backup;
mod booking;
mod codec;
pub mod collection;
pub mod command;
mod derive;
pub mod disk;
pub mod domain;
mod error;
mod events;
mod evidence;
#[cfg(test)]
mod faults;
mod gossip;
mod handlers;
mod idempotency;
pub mod ids;
mod interpret;
pub mod level;
pub mod log;
mod machine;
mod membership;
mod model;
#[cfg(not(feature = "mutations"))]
#[allow(unreachable_pub)]
mod mutation;
#[cfg(feature = "mutations")]
pub mod mutation;
pub mod notice;
pub mod outbox;
mod person;
mod present;
pub mod reader;
mod replica;
mod report;
pub mod retention;
mod rules;
mod state;
pub mod statement;
pub mod step;
mod systems;
pub mod time;
mod transaction;
mod views;

pub use booking::resource;
pub use events::{address, event, policy, scheduling};
pub use gossip::{message, overlay};
pub use log::{entry, row};
pub use membership::{join, ticket};
pub use report::proof;

pub use command::{Answer, Command, CommandError, Reply};
pub use disk::{Disk, DiskError, Memory, Table, Write};
pub use error::Who;
pub use gossip::Load;
pub use handlers::found::{check_name, found, found_at_level};
pub use ids::{Digest, EntryHash, Incarnation, LogId, NetworkId, OfficeId, ResourceId, TicketId};
pub use machine::{Config, Core, Input, OpenError};
pub use reader::Reader;
pub use state::cleanup::destroyed;
pub use step::{Effect, RequestId, Step};
pub use time::{Instant, Now};
