//! The released channel to the core, for programs that drive their own core behind the API.

use std::sync::Arc;

use fasti_core::step::Appended;
use fasti_core::{Command, Reply};
use tokio::sync::{broadcast, mpsc, oneshot};

/// A command on its way to the core.
#[derive(Debug)]
pub struct Request {
    /// The command to run.
    pub command: Command,
    /// The channel for the reply. The caller may have dropped its receiver.
    pub reply: oneshot::Sender<Reply>,
}

/// The core's end of a [`Handle`](super::Handle). When it is dropped, callers are told that the node is unavailable,
/// and event streams end.
#[derive(Debug)]
pub struct CoreEnd {
    /// The queue of requests, in order of arrival.
    pub requests: mpsc::Receiver<Request>,
    /// The channel on which to broadcast changes, in order, as soon as they are durable.
    pub appended: broadcast::Sender<Arc<[Appended]>>,
}
