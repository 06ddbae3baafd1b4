//! Messages to the core: outcomes of attempts, and edits that were made in external systems.

use fasti_model::command::{
    EarlierInvitation, ImportCopy, ImportEdit, Reply, SaveMailReceipt, SaveRefreshToken,
    SaveSyncToken,
};
use fasti_model::systems::Tried;
use tokio::sync::oneshot;

/// A message from a `Deliverer` to the core.
///
/// If a variant has a channel, send the core's reply on it once the request is durable.
#[derive(Debug)]
pub enum Report {
    /// The outcome of an attempt.
    Tried(Tried),
    /// An external system's version of an event, for [`Command::ImportEdit`](fasti_model::command::Command::ImportEdit).
    Read(ImportEdit, oneshot::Sender<Reply>),
    /// A change in a synced calendar.
    Observed(Box<ImportCopy>, oneshot::Sender<Reply>),
    /// A synced calendar's sync token to store.
    Synced(SaveSyncToken, oneshot::Sender<Reply>),
    /// A new OAuth refresh token to store.
    Rotated(SaveRefreshToken, oneshot::Sender<Reply>),
    /// The progress of an incomplete mail delivery, to store for its retry.
    Mailing(SaveMailReceipt, oneshot::Sender<Reply>),
    /// A query about a meeting that a guest has replied to.
    Replied(EarlierInvitation, oneshot::Sender<Reply>),
}
