//! The queue on which calls reach the core's thread.

use fasti_base::error::CommandError;
use fasti_model::command::{Call, Reply};
use tokio::sync::{mpsc, oneshot};

/// The most calls that enter the queue at once. Other callers get their turns between such groups.
const GROUP_MAX: usize = 128;

/// A call on its way to the engine.
#[derive(Debug)]
pub struct QueuedCall {
    /// The call to run.
    pub call: Call,
    /// The channel for the reply. The caller may have dropped its receiver.
    pub reply: oneshot::Sender<Reply>,
    /// Whether another call is certain to follow at once. The engine then waits for it, so that they share a commit.
    pub is_followed: bool,
}

#[derive(Clone)]
pub(crate) struct Queue(pub(super) mpsc::Sender<QueuedCall>);

impl Queue {
    /// Queues calls in order, waiting for room if necessary, and returns their replies.
    pub(crate) async fn ask_all(&self, calls: Vec<Call>) -> Vec<Reply> {
        let count = calls.len();
        let pending = self.send_all(calls).await;

        // The last reply is awaited first, so that this task wakes once.
        let mut replies = Vec::with_capacity(count);
        for reply in pending.into_iter().rev() {
            replies.push(reply.await.unwrap_or_else(|_| Err(unanswered())));
        }
        replies.reverse();

        replies.resize_with(count, || Err(unsent()));
        replies
    }

    /// Queues a call and waits for its reply, on a thread outside the runtime.
    pub(crate) fn ask_blocking(&self, call: Call) -> Reply {
        // A closed queue drops the call with its reply channel, so the receiver reports that error too.
        let (reply, pending) = oneshot::channel();
        let _ = self.0.blocking_send(QueuedCall { call, reply, is_followed: false });
        pending
            .blocking_recv()
            .map_err(|_| CommandError::Unavailable("it is shutting down".into()))?
    }

    /// Returns a receiver for each call that was queued before the queue closed.
    async fn send_all(&self, calls: Vec<Call>) -> Vec<oneshot::Receiver<Reply>> {
        let mut pending = Vec::with_capacity(calls.len());
        let mut calls = calls.into_iter();
        while calls.len() > 0 {
            let size = calls.len().min(GROUP_MAX);
            let Ok(permits) = self.0.reserve_many(size).await else { break };

            // The engine waits for the whole group, so this loop must not await anything.
            for (position, (permit, call)) in (1..).zip(permits.zip(&mut calls)) {
                let (reply, receiver) = oneshot::channel();
                permit.send(QueuedCall { call, reply, is_followed: position < size });
                pending.push(receiver);
            }
        }
        pending
    }
}

fn unsent() -> CommandError {
    CommandError::Unavailable("it is shutting down; nothing was changed".into())
}

fn unanswered() -> CommandError {
    let problem = "it shut down before responding; a write may or may not have been stored";
    CommandError::Unavailable(problem.into())
}

#[cfg(test)]
mod tests {
    use fasti_model::command::Event;

    use super::*;

    #[tokio::test]
    async fn each_group_of_a_batch_ends_with_a_call_that_is_not_followed() {
        let (sender, mut receiver) = mpsc::channel(2 * GROUP_MAX);
        let calls = vec![Call::new(Event { uid: "standup".into() }); GROUP_MAX + 2];
        assert_eq!(Queue(sender).send_all(calls).await.len(), GROUP_MAX + 2);

        let queued = (1..).zip(std::iter::from_fn(|| receiver.try_recv().ok()));
        let ends = queued.filter(|(_, call)| !call.is_followed).map(|(position, _)| position);
        assert_eq!(ends.collect::<Vec<usize>>(), [GROUP_MAX, GROUP_MAX + 2]);
    }
}
