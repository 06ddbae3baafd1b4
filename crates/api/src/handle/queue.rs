//! The queue on which calls reach the core's thread.

use fasti_core::internal::{Call, Response};
use fasti_core::{CommandError, Reply};
use tokio::sync::{mpsc, oneshot};

use super::compat;

/// A call on its way to the engine.
#[derive(Debug)]
pub struct QueuedCall {
    /// The call to run.
    pub call: Call,
    /// The channel for the response. The caller may have dropped its receiver.
    pub reply: oneshot::Sender<Response>,
}

#[derive(Clone)]
pub(crate) enum Queue {
    Engine(mpsc::Sender<QueuedCall>),
    /// Leads to a [`compat::CoreEnd`], so calls and responses are converted to and from the released types.
    Released(mpsc::Sender<compat::Request>),
}

/// The response to a queued call, which may not have arrived yet.
pub(crate) enum PendingResponse {
    Engine(oneshot::Receiver<Response>),
    Released(oneshot::Receiver<Reply>),
}

impl Queue {
    /// Queues a call, waiting for room if necessary.
    pub(crate) async fn send(&self, call: Call) -> Result<PendingResponse, CommandError> {
        let closed =
            || CommandError::Unavailable("it is shutting down; nothing was changed".into());
        match self {
            Self::Engine(queue) => {
                let (reply, response) = oneshot::channel();
                queue.send(QueuedCall { call, reply }).await.map_err(|_| closed())?;
                Ok(PendingResponse::Engine(response))
            }
            Self::Released(queue) => {
                let (reply, response) = oneshot::channel();
                let request = compat::Request { command: call.into(), reply };
                queue.send(request).await.map_err(|_| closed())?;
                Ok(PendingResponse::Released(response))
            }
        }
    }

    /// Queues a call and waits for its response, on a thread outside the runtime.
    pub(crate) fn call_blocking(&self, call: Call) -> Result<Response, CommandError> {
        // A closed queue drops the call with its reply channel, so the receiver reports that error too.
        let received = match self {
            Self::Engine(queue) => {
                let (reply, response) = oneshot::channel();
                let _ = queue.blocking_send(QueuedCall { call, reply });
                response.blocking_recv()
            }
            Self::Released(queue) => {
                let (reply, response) = oneshot::channel();
                let _ = queue.blocking_send(compat::Request { command: call.into(), reply });
                response.blocking_recv().map(Response::from)
            }
        };
        received.map_err(|_| CommandError::Unavailable("it is shutting down".into()))
    }
}

impl PendingResponse {
    pub(crate) async fn wait(self) -> Response {
        let received = match self {
            Self::Engine(response) => response.await,
            Self::Released(reply) => reply.await.map(Response::from),
        };
        received.unwrap_or_else(|_| {
            let problem = "it shut down before responding; a write may or may not have been stored";
            Response::error(CommandError::Unavailable(problem.into()))
        })
    }
}
