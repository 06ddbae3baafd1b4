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
//! [`fasti_booking`], and re-exports their released items.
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
//! | `compat` | The paths and wrappers of released items |

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod compat;
mod machine;
mod model;
pub mod outbox;
pub mod query;
mod state;
mod write;

pub use compat::command::{Answer, Command, CommandError, Reply};
pub use compat::*;
pub use fasti_base::disk::{Disk, DiskError, Memory, Table, Write};
pub use fasti_base::error::Who;
pub use fasti_base::ids::{
    Digest, EntryHash, Incarnation, LogId, NetworkId, OfficeId, ResourceId, TicketId,
};
pub use fasti_base::person::{Requester, UserRole};
pub use fasti_base::time::{Instant, Now};
pub use fasti_replication::gossip::Load;
pub use machine::repair;
pub use machine::step::{Effect, RequestId, Step};
pub use machine::{Config, Core, Input, OpenError};
pub use state::calendars::cleanup::destroyed;
pub use state::rules::names;
pub use write::handlers::network::found::{check_name, found, found_at_level};

/// The way to the core for Fasti's own crates, and the requests that only they make.
///
/// Internal: outside the compatibility promise.
pub mod internal {
    pub use fasti_replication::log::read::count as entry_count;

    pub use crate::machine::step::Output;
    pub use crate::model::approver_duties::{IsDeadlocked, MayApprove, RetractedBy};
    pub use crate::model::bookings::{ResourceZones, ShiftedBookings};
    pub use crate::model::command::call::{Call, Response};
    pub use crate::model::network_document::{JoinEntries, NetworkPlan, PlanNetworkDocument};
    pub use crate::model::read_cache::{Basis, CachedText, TextCache};
    pub use crate::model::{ApproveSide, ApprovedSide};
    pub use crate::model::{
        CheckReadiness, CountReplay, MissingSystem, MissingSystems, PartialCount, PolicyReadiness,
    };
    pub use crate::model::{
        DraftEdit, DraftEntries, DraftSearch, DraftVersion, FindDraftEntries, KeptValue,
        WrittenField,
    };
    pub use crate::model::{MeetingTime, OfficeSchedule, OfficeSchedules};
    pub use crate::query::reader::plain;
    pub use crate::query::report::cached::{ListedPolicy, Rendering, ScheduleBatch};
    pub use crate::query::report::confirmers::Confirmers;
    pub use crate::query::report::network::{AdoptedPolicy, EntryAuthor, Generation, NetworkLog};

    /// The facts about an event on which the outbox and the mail connector must agree.
    pub mod mailed {
        pub use crate::model::systems::mailed::{TERMS, UNCHANGED, end, is_over};
    }
}

/// The requests that keep a restore from reviving access. Internal: outside the compatibility promise.
pub mod access {
    pub use crate::model::access::{AccessId, AccessStatus, CheckAccess, SetAccess, Suspension};
}

/// The request that imports one item of a file. It is not in [`command`], whose types cannot grow.
pub mod import {
    pub use crate::model::{ItemContext, ItemImport, ItemImported, RowStatus};
}
