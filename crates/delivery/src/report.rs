//! What is reported to the core: outcomes of attempts, and edits that were made in other systems.

use fasti_core::Reply;
use fasti_core::command::{
    ImportCopy, ImportEdit, SaveMailReceipt, SaveRefreshToken, SaveSyncToken,
};
use fasti_core::outbox::Tried;
use tokio::sync::oneshot;

/// What a [`Deliverer`](crate::Deliverer) reports.
#[derive(Debug)]
pub enum Report {
    /// What came of an attempt.
    Tried(Tried),
    /// What a system says of an event, for [`Command::ImportEdit`](fasti_core::Command::ImportEdit); and who waits for the answer.
    Read(ImportEdit, oneshot::Sender<Reply>),
    /// A change in a synced calendar, and who waits for the outcome. Only for
    /// [`Deliverer::with_observations`](crate::Deliverer::with_observations).
    Observed(Box<ImportCopy>, oneshot::Sender<Reply>),
    /// A synced calendar's sync token to store, and who waits until it is durable. Only for the same constructor.
    Synced(SaveSyncToken, oneshot::Sender<Reply>),
    /// A new OAuth refresh token to store, and who waits until it is durable.
    Rotated(SaveRefreshToken, oneshot::Sender<Reply>),
    /// The receipt of an incomplete mail delivery to store, and who waits until it is durable.
    Mailing(SaveMailReceipt, oneshot::Sender<Reply>),
}
