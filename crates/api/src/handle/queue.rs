//! The queue on which calls reach the core's thread.

use fasti_base::error::CommandError;
use fasti_model::command::{Call, Reply};
use tokio::sync::{mpsc, oneshot};

/// A call on its way to the engine.
#[derive(Debug)]
pub struct QueuedCall {
    /// The call to run.
    pub call: Call,
    /// The channel for the reply. The caller may have dropped its receiver.
    pub reply: oneshot::Sender<Reply>,
}

#[derive(Clone)]
pub(crate) struct Queue(pub(super) mpsc::Sender<QueuedCall>);

/// The reply to a queued call, which may not have arrived yet.
pub(crate) struct PendingReply(oneshot::Receiver<Reply>);

impl Queue {
    /// Queues a call, waiting for room if necessary.
    pub(crate) async fn send(&self, call: Call) -> Result<PendingReply, CommandError> {
        let closed =
            || CommandError::Unavailable("it is shutting down; nothing was changed".into());
        let (reply, pending) = oneshot::channel();
        self.0.send(QueuedCall { call, reply }).await.map_err(|_| closed())?;
        Ok(PendingReply(pending))
    }

    /// Queues a call and waits for its reply, on a thread outside the runtime.
    pub(crate) fn ask_blocking(&self, call: Call) -> Reply {
        // A closed queue drops the call with its reply channel, so the receiver reports that error too.
        let (reply, pending) = oneshot::channel();
        let _ = self.0.blocking_send(QueuedCall { call, reply });
        pending
            .blocking_recv()
            .map_err(|_| CommandError::Unavailable("it is shutting down".into()))?
    }
}

impl PendingReply {
    pub(crate) async fn wait(self) -> Reply {
        self.0.await.unwrap_or_else(|_| {
            let problem = "it shut down before responding; a write may or may not have been stored";
            Err(CommandError::Unavailable(problem.into()))
        })
    }
}
