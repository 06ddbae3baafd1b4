//! The engine's queue of requests, in which writes overtake queries.
//!
//! A query only ever runs later than it arrived, so it still sees every write that was acknowledged before it.

use std::collections::VecDeque;

use fasti_api::internal::QueuedCall;
use tokio::sync::mpsc;

/// With this many queries set aside, further requests stay in the channel, which is bounded.
const QUERIES_MAX: usize = 1024;

pub(crate) struct Requests {
    channel: mpsc::Receiver<QueuedCall>,
    queries: VecDeque<QueuedCall>,
    /// Whether the channel's last request [is followed](QueuedCall::is_followed) by another.
    expects_more: bool,
}

impl Requests {
    pub(crate) fn new(channel: mpsc::Receiver<QueuedCall>) -> Self {
        Self { channel, queries: VecDeque::new(), expects_more: false }
    }

    /// Waits for a request of any kind. Cancel safe.
    pub(crate) async fn recv(&mut self) -> Option<QueuedCall> {
        if let Some(query) = self.queries.pop_front() {
            return Some(query);
        }
        let request = self.channel.recv().await?;
        self.expects_more = request.is_followed;
        Some(request)
    }

    /// The next waiting request that is not a query. Sets aside the queries before it.
    pub(crate) fn try_recv_write(&mut self) -> Option<QueuedCall> {
        while self.queries.len() < QUERIES_MAX {
            let request = self.try_recv()?;
            if !request.call.is_query() {
                return Some(request);
            }
            self.queries.push_back(request);
        }
        None
    }

    pub(crate) fn has_queries(&self) -> bool {
        !self.queries.is_empty()
    }

    /// The oldest query that was set aside. Skips those whose caller is gone.
    pub(crate) fn pop_query(&mut self) -> Option<QueuedCall> {
        std::iter::from_fn(|| self.queries.pop_front()).find(|query| !query.reply.is_closed())
    }

    /// The channel's next request. Blocks only for the rest of a batch, whose first request can wake the engine too early.
    fn try_recv(&mut self) -> Option<QueuedCall> {
        let request = if self.expects_more {
            self.channel.blocking_recv()
        } else {
            self.channel.try_recv().ok()
        };
        self.expects_more = request.as_ref().is_some_and(|request| request.is_followed);
        request
    }
}

#[cfg(test)]
mod tests {
    use fasti_base::error::Condition;
    use fasti_model::command::{Call, Cancel, Command, Event, Reply};
    use tokio::sync::oneshot;

    use super::*;

    fn queue(commands: Vec<Command>) -> (Requests, Vec<oneshot::Receiver<Reply>>) {
        let (sender, channel) = mpsc::channel(commands.len());
        let send = |command: Command| {
            let (reply, caller) = oneshot::channel();
            let call = Call::new(command);
            sender.try_send(QueuedCall { call, reply, is_followed: false }).unwrap();
            caller
        };
        let callers = commands.into_iter().map(send).collect();
        (Requests::new(channel), callers)
    }

    fn query(uid: &str) -> Command {
        Event { uid: uid.into() }.into()
    }

    fn write(uid: &str) -> Command {
        Cancel { uid: uid.into(), condition: Condition::Always }.into()
    }

    fn uids(next: impl FnMut() -> Option<QueuedCall>) -> Vec<String> {
        let uid = |request: QueuedCall| match request.call.commands().next().unwrap() {
            Command::Event(Event { uid }) | Command::Cancel(Cancel { uid, .. }) => uid.clone(),
            other => panic!("{other:?}"),
        };
        std::iter::from_fn(next).map(uid).collect()
    }

    #[test]
    fn writes_overtake_queries_and_both_keep_their_order() {
        let (mut requests, mut callers) =
            queue(vec![query("gone"), query("a"), write("b"), query("c"), write("d")]);
        drop(callers.remove(0));
        assert_eq!(uids(|| requests.try_recv_write()), ["b", "d"]);
        assert_eq!(uids(|| requests.pop_query()), ["a", "c"]);
    }

    #[test]
    fn too_many_queries_hold_back_further_requests() {
        let mut commands = vec![query("a"); QUERIES_MAX];
        commands.push(write("b"));
        let (mut requests, _callers) = queue(commands);
        assert!(requests.try_recv_write().is_none());
        requests.pop_query().unwrap();
        assert_eq!(uids(|| requests.try_recv_write()), ["b"]);
    }

    #[test]
    fn the_rest_of_a_batch_is_awaited() {
        let queued = |uid, is_followed| QueuedCall {
            call: Call::new(write(uid)),
            reply: oneshot::channel().0,
            is_followed,
        };
        let (sender, channel) = mpsc::channel(1);
        let mut requests = Requests::new(channel);
        sender.try_send(queued("a", true)).unwrap();

        std::thread::scope(|scope| {
            scope.spawn(|| sender.blocking_send(queued("b", false)).unwrap());
            assert_eq!(uids(|| requests.try_recv_write()), ["a", "b"]);
        });
    }

    #[tokio::test]
    async fn a_waiting_receiver_gets_the_queries_that_were_set_aside() {
        let (mut requests, _callers) = queue(vec![query("a")]);
        assert!(requests.try_recv_write().is_none());
        assert!(requests.recv().await.is_some_and(|request| request.call.is_query()));
    }
}
