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
//! The caller gives a [`Core`] all waiting inputs ([`Core::handle`]), and takes one [`Step`]. It gets the step's effects
//! only by committing its writes in one transaction ([`Step::persist`]). Inputs that arrive while the disk is busy share
//! the next step, which makes it a group commit. [`Core::next_due`] says when an idle core needs an [`Input::Tick`].
//!
//! # Code map
//! The core joins the crates [`fasti_base`], [`fasti_replication`], [`fasti_events`], [`fasti_policy`] and
//! [`fasti_booking`].
//!
//! Each folder uses only those in earlier rows. The `layers` test enforces that.
//!
//! | Folder | Content |
//! |---|---|
//! | `model` | Request and response types, one file per subject |
//! | `state` | The state that entries produce, the rules that read it, and the version that each audience sees |
//! | `query` | Lists, snapshot reads, reports and proofs |
//! | `write` | Command handlers, the meaning of a change, and the transaction that records it |
//! | `outbox` | Pending deliveries to external systems |
//! | `machine` | [`Core`]: inputs in, steps out |

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod machine;
mod model;
pub mod outbox;
pub mod query;
mod state;
mod write;

pub use machine::step::{Effect, RequestId, Step};
pub use machine::{Config, Core, Input, OpenError, repair, step};
pub use model::command;
pub use model::command::{Answer, Call, Command, Reply};
pub use query::report::proof;
pub use state::backup;
#[cfg(feature = "mutations")]
pub use state::caching;
pub use state::calendars::cleanup::destroyed;
pub use state::rules::names;
pub use write::handlers::network::found::{check_name, found, found_at_level};

/// The parts of the core that only Fasti's own crates need.
pub mod internal {
    pub use crate::model::read_cache::{Basis, CachedText, TextCache};
    pub use crate::query::reader::plain;
    pub use crate::query::report::cached::{ListedPolicy, Rendering, ScheduleBatch};
    pub use crate::query::report::confirmers::Confirmers;
    pub use crate::query::report::effects::VersionState;
    pub use crate::query::report::network::{EntryAuthor, Generation, NetworkLog};
    pub use crate::query::views::adopted::AdoptedPolicy;

    /// The facts about an event on which the outbox and the mail connector must agree.
    pub mod mailed {
        pub use crate::model::systems::mailed::{TERMS, UNCHANGED, end, is_over};
    }
}
