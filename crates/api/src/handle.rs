//! The handle through which the API reaches the node: what is on the disk is read there, beside the core; other commands go to
//! the thread that runs it, changes come back as they are durable, and [`Node`] answers what needs neither.

use std::collections::BTreeSet;
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use fasti_core::command::{self, Person, PersonRole, ReportView};
use fasti_core::outbox::{Delivery, Subscription, SubscriptionId, Target};
use fasti_core::proof::Evidence;
use fasti_core::step::Appended;
use fasti_core::{Command, CommandError, Disk, OfficeId, Reader, Reply};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::{Semaphore, broadcast, mpsc, oneshot};

tokio::task_local! {
    /// Whose request is being answered: so that no route can forget to say on whose behalf it writes.
    pub(crate) static PERSON: Arc<Person>;
}

/// Commands that wait for the core before callers have to: enough to fill a group commit many times
/// over, and few enough that the last one waits for less than a second.
const REQUESTS_MAX: usize = 1024;

/// Batches that a follower may lag before it has to read changes from the disk: a few seconds under load.
const BATCHES_MAX: usize = 1024;

/// Readers of the disk at a time. More than an office's machine has processors, so that none waits for another's disk; few
/// enough that the core gets its turn, and that their answers fit into memory.
const READERS_MAX: usize = 8;

/// An answer to come.
pub type Tested = Pin<Box<dyn Future<Output = Result<String, String>> + Send>>;

/// Steps that were tried, and what came of each.
pub type Checked = Pin<Box<dyn Future<Output = Vec<(String, Result<(), String>)>> + Send>>;

/// The result of work on an external system.
pub type Pending<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// What the node provides besides the core.
pub trait Node: Send + Sync + 'static {
    /// This office.
    fn office(&self) -> OfficeId;

    /// Multiaddresses at which newcomers can reach this node, or members that let them in as well.
    fn addresses(&self) -> Vec<String>;

    /// Why the node can't serve yet, for people; none if it can.
    fn unready(&self) -> Option<String>;

    /// Why no member admits this office any more, for people; none as far as it is a member.
    fn not_admitted(&self) -> Option<String> {
        None
    }

    /// How the backups fare that the node takes by itself; none if it takes none.
    fn backups(&self) -> Option<Backups> {
        None
    }

    /// Numbers for operators; those with the same name stand together.
    fn metrics(&self) -> Vec<Metric>;

    /// The disk as it is now: a state of its own, which later writes don't change. What was answered or sent to
    /// [`CoreEnd::appended`] is on it.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn disk(&self) -> io::Result<Arc<dyn Disk>>;

    /// The number of the last change. Changes count here before they are sent to [`CoreEnd::appended`].
    fn log_end(&self) -> u64;

    /// Cuts the links with these offices until told otherwise, in place of those before; false if
    /// this node was not started for such faults.
    fn cut(&self, offices: BTreeSet<OfficeId>) -> bool;

    /// Makes the node's next step fail as a fault in the program would; false as for [`Node::cut`].
    fn panic_once(&self) -> bool;

    /// What was kept last with [`Node::keep_users`]; none if nothing was. Called once.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn users(&self) -> io::Result<Option<Vec<u8>>>;

    /// Keeps the people with an app password, durably, in place of those before. Nothing in it is a
    /// secret in clear. Blocks.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn keep_users(&self, users: &[u8]) -> io::Result<()>;

    /// What was kept last with [`Node::keep_feeds`]; none if nothing was. Called once.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn feeds(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Keeps the feeds, as [`Node::keep_users`] does people.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn keep_feeds(&self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    /// Keeps a record of the audit log. Blocks.
    ///
    /// # Errors
    /// Whatever the disk says.
    fn audit(&self, _: &Record) -> io::Result<()> {
        Ok(())
    }

    /// Begins a backup of all that the node has stored, without the office's key: its bytes, piece by piece, as
    /// fast as they are taken. A piece that is an error is the last one.
    ///
    /// # Errors
    /// Why not now, for people.
    fn back_up(&self) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String>;

    /// Makes a report of entries in the store, judged anew. Blocks.
    ///
    /// # Errors
    /// Whatever the disk says, or what is wrong with the entries.
    fn report(&self, evidence: &Evidence) -> io::Result<ReportView>;

    /// Why a target can't be delivered to, if so: a field, and what is wrong with it.
    fn target_fault(&self, _: &Target) -> Option<(String, String)> {
        None
    }

    /// Whether a target is only read, and wants no changes.
    fn target_is_read_only(&self, _: &Target) -> bool {
        false
    }

    /// Whether a would-be webhook answers a GET with iCalendar.
    fn target_serves_calendar(&self, _: Target) -> Pending<bool> {
        Box::pin(async { false })
    }

    /// The UIDs of a synced calendar's held changes. With `accept`, they are imported first.
    fn resolve_held(
        &self,
        _: Arc<Subscription>,
        _accept: bool,
    ) -> Pending<Result<Vec<String>, String>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// How a target is reached, without what is secret in that.
    fn target_shown(&self, _: &Target) -> Value {
        Value::Null
    }

    /// A delivery as the system would get it: the type of its content, and that.
    fn delivery_shown(&self, _: &Target, _: &Delivery) -> (&'static str, String) {
        ("text/plain", String::new())
    }

    /// Why a system can't be read, of those that are read as well.
    fn target_problem(&self, _: SubscriptionId) -> Option<String> {
        None
    }

    /// Asks a system whether it could be delivered to; gives what it answered, or why it could not.
    fn target_tested(&self, _: Arc<Subscription>) -> Tested {
        Box::pin(async { Err("nobody is there".into()) })
    }

    /// Tries all that is asked of a system, and leaves nothing there.
    fn target_checked(&self, _: Arc<Subscription>) -> Checked {
        Box::pin(async { vec![("it answers".into(), Err("nobody is there".into()))] })
    }

    /// Begins a bundle: the same, and all that proves it, piece by piece as for [`Node::back_up`].
    ///
    /// # Errors
    /// Why not now, for people.
    fn bundle(
        &self,
        evidence: Box<Evidence>,
    ) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String>;
}

/// How the backups fare that a node takes by itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backups {
    /// When the last good one was taken, in milliseconds since 1970; none if there is none.
    pub last: Option<i64>,
    /// How often one is taken, in seconds.
    pub every_s: u64,
    /// How many attempts failed since the node started.
    pub failures: u64,
    /// Why the last attempt failed, for people, if it did.
    pub problem: Option<String>,
}

/// What somebody did, or wanted to: a line of the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// When it was answered (RFC 3339, UTC).
    pub time: String,
    /// Who; none for strangers, and for whoever has the node's token.
    pub person: Option<String>,
    /// What they may do; none for strangers.
    pub role: Option<PersonRole>,
    /// The address that it came from.
    pub from: String,
    /// Method and path.
    pub request: String,
    /// What was done, in words; empty if the request says it all.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub did: String,
    /// HTTP's.
    pub status: u16,
    /// What was lacking, if it was refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused: Option<String>,
    /// How many refusals before this record have none, as there were too many.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unrecorded: u64,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// A number for operators, in Prometheus' terms.
#[derive(Clone, Debug, PartialEq)]
pub struct Metric {
    /// Such as `fasti_events`; `[a-z_]` only.
    pub name: &'static str,
    /// One sentence.
    pub help: &'static str,
    /// How it behaves.
    pub kind: MetricKind,
    /// What tells it from others with the same name.
    pub labels: Vec<(&'static str, String)>,
    /// The number, in base units (seconds, bytes).
    pub value: f64,
}

impl Metric {
    /// A number that rises and falls.
    pub fn gauge(name: &'static str, help: &'static str, value: f64) -> Self {
        Self { name, help, kind: MetricKind::Gauge, labels: Vec::new(), value }
    }

    /// A number that only rises, until the node starts again.
    pub fn counter(name: &'static str, help: &'static str, value: f64) -> Self {
        Self { kind: MetricKind::Counter, ..Self::gauge(name, help, value) }
    }
}

/// How a [`Metric`] behaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricKind {
    /// Only rises.
    Counter,
    /// Rises and falls.
    Gauge,
}

/// A command on its way to the core.
#[derive(Debug)]
pub struct Request {
    /// What is asked.
    pub command: Command,
    /// Where the answer goes; whoever asked may be gone.
    pub reply: oneshot::Sender<Reply>,
}

/// The core's end of a [`Handle`]. When it is dropped, callers are told that the node is unavailable,
/// and event streams end.
#[derive(Debug)]
pub struct CoreEnd {
    /// What is asked, in order.
    pub requests: mpsc::Receiver<Request>,
    /// Where changes go as soon as they are durable, in their order.
    pub appended: broadcast::Sender<Arc<[Appended]>>,
}

/// The API's end; cheap to clone.
#[derive(Clone)]
pub struct Handle {
    requests: mpsc::Sender<Request>,
    appended: broadcast::WeakSender<Arc<[Appended]>>,
    readers: Arc<Semaphore>,
    node: Arc<dyn Node>,
}

impl Handle {
    /// Both ends.
    pub fn new(node: Arc<dyn Node>) -> (Self, CoreEnd) {
        let (request_sender, requests) = mpsc::channel(REQUESTS_MAX);
        let appended = broadcast::Sender::new(BATCHES_MAX);
        let readers = Arc::new(Semaphore::new(READERS_MAX));
        let handle =
            Self { requests: request_sender, appended: appended.downgrade(), readers, node };
        (handle, CoreEnd { requests, appended })
    }

    /// Reads the disk as it is now, on a thread that may take its time: whoever reads waits for no writer, and no writer for
    /// them.
    ///
    /// # Errors
    /// Those of `read`, or [`CommandError::Unavailable`] if the disk can't be read.
    pub async fn read<T, E>(
        &self,
        read: impl FnOnce(Reader<'_>) -> Result<T, E> + Send + 'static,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<CommandError> + Send + 'static,
    {
        let node = Arc::clone(&self.node);
        let reading = self.aside(move || {
            let disk = node.disk().map_err(|error| {
                CommandError::Unavailable(format!("the disk can't be read: {error}"))
            })?;
            read(Reader(&*disk))
        });
        reading.await?
    }

    /// Does what may take its time, such as putting a long answer into words, on a thread of its own.
    pub(crate) async fn aside<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, CommandError> {
        let turn = Arc::clone(&self.readers).acquire_owned().await;
        let working = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            work()
        });
        working.await.map_err(|error| CommandError::Unavailable(format!("it failed: {error}")))
    }

    /// Asks the core on behalf of the person whose request is being answered, waiting for room in its queue if need be.
    ///
    /// # Errors
    /// The core's, or [`CommandError::Unavailable`] if it is gone.
    pub async fn ask<R: command::Request>(&self, request: R) -> Result<R::Answer, CommandError> {
        R::from_reply(answered(self.send(request.into()).await?).await)
    }

    /// Asks the core for all of it, in this order: what comes together shares a transaction.
    pub async fn ask_all<R: command::Request>(
        &self,
        requests: Vec<R>,
    ) -> Vec<Result<R::Answer, CommandError>> {
        let mut asked = Vec::with_capacity(requests.len());
        for request in requests {
            asked.push(self.send(request.into()).await);
        }
        let mut answers = Vec::with_capacity(asked.len());
        for answer in asked {
            answers.push(match answer {
                Ok(answer) => R::from_reply(answered(answer).await),
                Err(error) => Err(error),
            });
        }
        answers
    }

    async fn send(&self, command: Command) -> Result<oneshot::Receiver<Reply>, CommandError> {
        let command = match PERSON.try_with(Arc::clone).ok() {
            Some(person) => {
                Command::By { person: Person::clone(&person), command: Box::new(command) }
            }
            None => command,
        };
        let (reply, answer) = oneshot::channel();
        if self.requests.send(Request { command, reply }).await.is_err() {
            return Err(CommandError::Unavailable("it is stopping; nothing was done".into()));
        }
        Ok(answer)
    }

    /// Changes from now on, in batches as they become durable. A follower that lags reads what it missed from the disk.
    ///
    /// # Errors
    /// [`CommandError::Unavailable`] if the core is gone.
    pub fn follow(&self) -> Result<broadcast::Receiver<Arc<[Appended]>>, CommandError> {
        match self.appended.upgrade() {
            Some(appended) => Ok(appended.subscribe()),
            None => Err(CommandError::Unavailable("it is stopping".into())),
        }
    }

    /// See [`Node::report`].
    ///
    /// # Errors
    /// See [`Node::report`].
    pub async fn report(&self, evidence: Box<Evidence>) -> io::Result<ReportView> {
        let node = Arc::clone(&self.node);
        tokio::task::spawn_blocking(move || node.report(&evidence)).await?
    }

    /// What needs neither the core nor the disk.
    pub fn node(&self) -> &dyn Node {
        &*self.node
    }
}

async fn answered(answer: oneshot::Receiver<Reply>) -> Reply {
    answer.await.unwrap_or_else(|_| {
        Err(CommandError::Unavailable(
            "it stopped before it answered; a write may or may not have been done".into(),
        ))
    })
}

#[cfg(test)]
mod tests {
    use fasti_core::Memory;
    use fasti_core::command::Status;

    use super::*;

    struct Nobody;

    impl Node for Nobody {
        fn office(&self) -> OfficeId {
            OfficeId([0; 32])
        }

        fn addresses(&self) -> Vec<String> {
            Vec::new()
        }

        fn unready(&self) -> Option<String> {
            None
        }

        fn metrics(&self) -> Vec<Metric> {
            Vec::new()
        }

        fn panic_once(&self) -> bool {
            false
        }

        fn cut(&self, _: BTreeSet<OfficeId>) -> bool {
            false
        }

        fn log_end(&self) -> u64 {
            0
        }

        fn users(&self) -> io::Result<Option<Vec<u8>>> {
            Ok(None)
        }

        fn keep_users(&self, _: &[u8]) -> io::Result<()> {
            Ok(())
        }

        fn disk(&self) -> io::Result<Arc<dyn Disk>> {
            Ok(Arc::new(Memory::default()))
        }

        fn back_up(&self) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String> {
            Err("nobody has anything".into())
        }

        fn report(&self, _: &Evidence) -> io::Result<ReportView> {
            Err(io::Error::other("nobody has anything"))
        }

        fn bundle(&self, _: Box<Evidence>) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String> {
            Err("nobody has anything".into())
        }
    }

    #[tokio::test]
    async fn a_caller_learns_that_the_core_is_gone() {
        let (handle, mut core) = Handle::new(Arc::new(Nobody));
        let mut follower = handle.follow().unwrap();
        let asking = tokio::spawn({
            let handle = handle.clone();
            async move { handle.ask(Status).await }
        });
        drop(core.requests.recv().await);
        let unanswered = asking.await.unwrap().unwrap_err();
        assert!(unanswered.to_string().contains("may or may not"), "{unanswered}");
        drop(core);
        let unasked = handle.ask(Status).await.unwrap_err();
        assert!(unasked.to_string().contains("nothing was done"), "{unasked}");
        assert!(handle.follow().is_err());
        assert!(follower.recv().await.is_err());
    }
}
