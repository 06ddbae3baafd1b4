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
}

impl Requests {
    pub(crate) fn new(channel: mpsc::Receiver<QueuedCall>) -> Self {
        Self { channel, queries: VecDeque::new() }
    }

    /// Waits for a request of any kind. Cancel safe.
    pub(crate) async fn recv(&mut self) -> Option<QueuedCall> {
        match self.queries.pop_front() {
            Some(query) => Some(query),
            None => self.channel.recv().await,
        }
    }

    /// The next waiting request that is not a query. Sets aside the queries before it.
    pub(crate) fn try_recv_write(&mut self) -> Option<QueuedCall> {
        while self.queries.len() < QUERIES_MAX {
            let request = self.channel.try_recv().ok()?;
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
            sender.try_send(QueuedCall { call: Call::new(command), reply }).unwrap();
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

    #[tokio::test]
    async fn a_waiting_receiver_gets_the_queries_that_were_set_aside() {
        let (mut requests, _callers) = queue(vec![query("a")]);
        assert!(requests.try_recv_write().is_none());
        assert!(requests.recv().await.is_some_and(|request| request.call.is_query()));
    }
}
