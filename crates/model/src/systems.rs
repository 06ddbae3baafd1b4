//! The data types of subscriptions and deliveries. `outbox` decides which deliveries are due, and when.

pub mod attempt;
pub(crate) mod delivery;
mod kind;
pub mod mailed;
pub mod narrowing;
mod options;
pub mod owed;
pub mod receipt;
pub mod subscription;

pub use delivery::{Attempt, Delivery, RoomTaken, Tried};
pub use kind::{Capabilities, Direction, TargetKind};
pub use options::{DeclaredKind, Format, Options};
pub use owed::{Agreed, Confirmed, DeliveryState, Outcome, Owed};
pub use subscription::{
    Backlog, NewSubscription, Pause, SUBSCRIPTIONS_MAX, Secret, Start, Subscription,
    SubscriptionEdit, SubscriptionId, Target,
};

/// The key prefix of the rows that track each subscription's progress.
pub const PROGRESS_ROWS: &[u8] = b"progress/";
