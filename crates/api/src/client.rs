//! Reads and commands on behalf of one viewer. Chooses the thread for each read.
//!
//! A command runs on the engine's single thread, where it delays writes. A read runs on a database snapshot in a pool of reader
//! threads, after waiting for its turn. A long read can do both: the engine returns a [`ReadPlan`], and a reader thread does the
//! slow part.

pub(crate) mod named_documents;
mod stream;

use std::ops::Deref;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::{CommandError, Object};
use fasti_model::command::{
    Call, ConflictCursor, CountConflicts, IdempotencyKey, Outcome, PlanPolicyCalendar, PlanRead,
    PolicyOutline, PolicyRange, PolicyView, ReadPlan, ReadScope, Reply, Request, StatusView,
    StatusWithoutConflicts, Work, WriteOptions,
};
use fasti_model::lists::{Batch, Keyed, List, Page, PageRange};
use fasti_policy::documents::Document;
use fasti_query::{Reader, Snapshot, Viewer};
use fasti_reports::{outline, planned, workbook};
use tokio::task::JoinSet;

#[cfg(feature = "add-ons")]
pub(crate) use self::stream::{PIECE_BYTES, PIECE_TIME};
pub(crate) use self::stream::{Rest, json_page, unwritable};
use crate::handle::Handle;
use crate::readers::Pool;
use crate::services::Storage;
use crate::yielding::YieldingDisk;

/// A [`Handle`] with a viewer. Methods fail with the core's error, or with [`CommandError::Unavailable`] if the node stops or
/// cannot read its database.
#[derive(Clone)]
pub struct Client {
    handle: Handle,
    pub(crate) viewer: Viewer,
    /// Whether it confirms each of its writes.
    pub(crate) is_confirmed: bool,
}

impl Deref for Client {
    type Target = Handle;

    fn deref(&self) -> &Handle {
        &self.handle
    }
}

impl Client {
    /// Creates a client. Reads show only what `viewer` may see, and writes are made in their name.
    pub fn new(handle: &Handle, viewer: Viewer) -> Self {
        Self { handle: handle.clone(), viewer, is_confirmed: false }
    }

    /// Sets whether it [confirms](WriteOptions::confirm) each of its writes.
    pub(crate) fn with_confirmation(self, is_confirmed: bool) -> Self {
        Self { is_confirmed, ..self }
    }

    /// Sends a request to the engine, waiting for room in its queue.
    pub async fn ask<R: Request>(&self, request: R) -> Result<R::Answer, CommandError> {
        R::from_reply(self.call(Call::new(request)).await)
    }

    /// Like [`Self::ask`], for several requests that can share a commit.
    pub(crate) async fn ask_all<R: Request>(
        &self,
        requests: Vec<R>,
    ) -> Vec<Result<R::Answer, CommandError>> {
        let calls = requests.into_iter().map(Call::new).collect();
        self.call_all(calls).await.into_iter().map(R::from_reply).collect()
    }

    /// Like [`Self::ask`], for a request that is carried out at most once for a key.
    pub(crate) async fn ask_once<R: Request>(
        &self,
        request: R,
        key: Option<IdempotencyKey>,
    ) -> Result<R::Answer, CommandError> {
        let options = WriteOptions { key, ..WriteOptions::default() };
        R::from_reply(self.call(Call::with_options(request, options)).await)
    }

    /// Sends a write, and returns its response with its effects on policies.
    pub async fn write<R: Request>(
        &self,
        request: R,
        options: WriteOptions,
    ) -> Result<Outcome<R::Answer>, CommandError> {
        Outcome::from_reply::<R>(self.call(Call::write(request, options)).await)
    }

    /// Sends any call. Only the office's own client can name another user.
    pub async fn call(&self, call: Call) -> Reply {
        self.call_all(vec![call]).await.pop().expect("each call has a reply")
    }

    /// Sends several calls in order before waiting for any, so that they can share a commit.
    pub(crate) async fn call_all(&self, calls: Vec<Call>) -> Vec<Reply> {
        let mut valid = Vec::with_capacity(calls.len());
        let mut checks = Vec::with_capacity(calls.len());
        for call in calls {
            let documents = documents_to_check(&call);
            let check = named_documents::check(self, documents.clone()).await;
            if check.is_ok() {
                valid.push(self.as_own(call));
            }
            checks.push(check.map(|()| documents));
        }

        let mut answered = self.queue.ask_all(valid).await.into_iter();
        let mut replies = Vec::with_capacity(checks.len());
        for check in checks {
            match check {
                Ok(documents) => {
                    named_documents::finish(self, documents).await;
                    replies.extend(answered.next());
                }
                Err(error) => replies.push(Err(error)),
            }
        }
        replies
    }

    /// Gives a call this client's user and confirmation.
    fn as_own(&self, mut call: Call) -> Call {
        call.user = self.viewer.user().or(call.user);
        if self.is_confirmed { call.confirmed() } else { call }
    }

    /// A page of a list that the engine keeps in memory.
    pub(crate) async fn list<T: Keyed>(
        &self,
        request: impl Request<Answer = Vec<T>>,
        range: PageRange,
    ) -> Result<Page<T>, CommandError> {
        Ok(range.select(self.ask(request).await?, T::key))
    }

    /// Collects a page in short commands, so that writes can run in between. Requests for the same list take turns.
    pub async fn page<L, T: Send + 'static>(&self, list: L) -> Result<Page<T>, CommandError>
    where
        L: List<Item = T> + Request<Answer = Batch<L, T>> + Send + 'static,
    {
        let client = self.clone();
        let collect = async move {
            let _turn = client.list_turn::<L>().await;
            client.short_page(list).await
        };
        detached(collect).await
    }

    /// Like [`Self::page`] without waiting for a turn, for a page that needs little memory.
    pub(crate) async fn short_page<L, T>(&self, mut list: L) -> Result<Page<T>, CommandError>
    where
        L: List<Item = T> + Request<Answer = Batch<L, T>>,
    {
        let mut items = Vec::new();
        loop {
            match self.ask(list).await? {
                Batch::Partial(batch, rest) => {
                    items.extend(batch);
                    list = rest;
                }
                Batch::Last(page) => {
                    items.extend(page.items);
                    L::sort(&mut items);
                    return Ok(Page { items, next: page.next });
                }
            }
        }
    }

    /// A page of policies, read from a snapshot.
    pub async fn policies(&self, range: PolicyRange) -> Result<Page<PolicyView>, CommandError> {
        let (items, next) = self.read_planned(ReadScope::Range(range), planned::policies).await?;
        Ok(Page { items, next })
    }

    /// Brief outlines of these policies and their predecessors, regardless of the viewer.
    pub(crate) async fn policy_outlines(
        &self,
        ids: Vec<String>,
    ) -> Result<Vec<(String, Option<PolicyOutline>)>, CommandError> {
        let plan = self.ask(PlanPolicyCalendar { ids }).await?;
        let storage = Arc::clone(&self.services().storage);
        self.aside(move || outline::brief_outlines(&plan, &snapshot(&*storage)?)).await?
    }

    /// A policy's full outline, regardless of the viewer.
    pub(crate) async fn policy_outline(
        &self,
        id: &str,
    ) -> Result<Option<PolicyOutline>, CommandError> {
        let plan = self.ask(PlanPolicyCalendar { ids: vec![id.to_owned()] }).await?;
        let storage = Arc::clone(&self.services().storage);
        let outlines = self.aside(move || outline::outlines(&plan, &snapshot(&*storage)?)).await?;
        Ok(outlines?.into_iter().find(|(found, _)| found == id).and_then(|(_, outline)| outline))
    }

    /// The workbook's rows for each of these policies.
    pub(crate) async fn workbook_rows(
        &self,
        ids: Vec<String>,
    ) -> Result<Vec<Vec<Object>>, CommandError> {
        let plan = self.ask(PlanPolicyCalendar { ids: ids.clone() }).await?;
        let storage = Arc::clone(&self.services().storage);
        self.aside(move || workbook::planned_rows(&plan, &snapshot(&*storage)?, &ids)).await?
    }

    /// The node's status. Its conflicts are counted last, so they reflect at least the entries of its frontier.
    pub(crate) async fn status(&self) -> Result<StatusView, CommandError> {
        self.with_conflicts(self.ask(StatusWithoutConflicts).await?, None).await
    }

    /// Adds the numbers of all conflicts, or of one event's, to a status that lacks them.
    pub(crate) async fn with_conflicts(
        &self,
        mut status: StatusView,
        uid: Option<String>,
    ) -> Result<StatusView, CommandError> {
        let mut next = Some(ConflictCursor::default());
        while let Some(from) = next {
            let counts = self.ask(CountConflicts { from, uid: uid.clone() }).await?;
            status.conflicts += counts.open;
            status.to_decide += counts.to_decide;
            next = counts.next;
        }
        Ok(status)
    }

    /// Reads a snapshot on a reader thread, so that reads and writes do not wait for each other.
    pub async fn read<T: Send + 'static, E: From<CommandError> + Send + 'static>(
        &self,
        read: impl FnOnce(Reader<'_>) -> Result<T, E> + Send + 'static,
    ) -> Result<T, E> {
        self.read_in(&self.short_reads, read).await
    }

    pub(crate) async fn read_in<T: Send + 'static, E: From<CommandError> + Send + 'static>(
        &self,
        pool: &Pool,
        read: impl FnOnce(Reader<'_>) -> Result<T, E> + Send + 'static,
    ) -> Result<T, E> {
        let storage = Arc::clone(&self.services().storage);
        let viewer = self.viewer.clone();
        let reading = pool.turn().await.run(move || {
            let disk = snapshot(&*storage)?;
            read(Snapshot::new(&*disk, &viewer).map_err(CommandError::from)?.reader())
        });
        reading.await?
    }

    /// Asks the core for a plan, and executes it on a reader's thread. The snapshot has every write that the plan knows.
    pub(crate) async fn read_planned<T: Send + 'static>(
        &self,
        scope: ReadScope,
        read: impl FnOnce(&ReadPlan, &Arc<dyn Disk>) -> Result<T, CommandError> + Send + 'static,
    ) -> Result<T, CommandError> {
        self.read_planned_in(&self.long_reads, scope, read).await
    }

    /// Like [`Self::read_planned`], with the pool for a range of policies.
    pub(crate) async fn read_planned_in<T: Send + 'static>(
        &self,
        pool: &Pool,
        scope: ReadScope,
        read: impl FnOnce(&ReadPlan, &Arc<dyn Disk>) -> Result<T, CommandError> + Send + 'static,
    ) -> Result<T, CommandError> {
        let client = self.clone();
        let pool = pool.clone();
        detached(async move {
            // A long read is planned in its turn, so that few plans wait in memory.
            let long_turn = match scope {
                ReadScope::One(_) => None,
                ReadScope::Range(_) => Some(pool.turn().await),
            };
            let plan = client.ask(PlanRead { scope }).await?;
            let storage = Arc::clone(&client.services().storage);
            let work = move || read(&plan, &snapshot(&*storage)?);
            match long_turn {
                Some(turn) => turn.run(work).await?,
                None => client.aside(work).await?,
            }
        })
        .await
    }
}

fn documents_to_check(call: &Call) -> Vec<Document> {
    match &call.work {
        Work::Run(task) => named_documents::of(&task.command),
        // Each of its requests can fail by itself, so its caller checks them.
        Work::DryRun(_) => Vec::new(),
    }
}

/// Runs work in its own task. A response body is not polled while its receiver is slow, so it must not hold a turn.
async fn detached<T: Send + 'static>(
    work: impl Future<Output = Result<T, CommandError>> + Send + 'static,
) -> Result<T, CommandError> {
    // Dropping the set cancels the work when the connection closes.
    let mut task = JoinSet::new();
    task.spawn(work);
    let result = task.join_next().await.expect("the set has a task");
    result.map_err(|error| {
        CommandError::Unavailable(format!("a read failed unexpectedly: {error}"))
    })?
}

pub(crate) fn snapshot(storage: &dyn Storage) -> Result<Arc<dyn Disk>, CommandError> {
    let unavailable =
        |error| CommandError::Unavailable(format!("cannot read the database: {error}"));
    Ok(Arc::new(YieldingDisk::new(storage.snapshot().map_err(unavailable)?)))
}
