//! The data types of subscriptions and deliveries. `outbox` decides which deliveries are due, and when.

pub(crate) mod attempt;
pub(crate) mod delivery;
mod kind;
pub(crate) mod mailed;
pub(crate) mod narrowing;
mod options;
pub(crate) mod owed;
pub(crate) mod receipt;
pub(crate) mod subscription;

pub use delivery::{Attempt, Delivery, RoomTaken, Tried};
pub use fasti_replication::notice::systems::{System, SystemState, Systems};
pub use kind::{Capabilities, Direction, TargetKind};
pub use options::{DeclaredKind, Format, Options};
pub use owed::{Agreed, Confirmed, DeliveryState, Outcome, Owed};
pub use subscription::{
    Backlog, Filter, NewSubscription, Pause, SUBSCRIPTIONS_MAX, Secret, Start, Subscription,
    SubscriptionEdit, SubscriptionId, Target,
};

/// The key prefix of the rows that track each subscription's progress.
pub(crate) const PROGRESS_ROWS: &[u8] = b"progress/";
