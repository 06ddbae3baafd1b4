//! The threads that read the database beside the core.
//!
//! The allocator keeps free memory for each thread, so the few reads that need much of it have threads of their own.

use std::any::Any;
use std::io;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use fasti_base::error::CommandError;
use tokio::runtime::{self, Runtime};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinHandle;

/// Dedicated threads for a [`Handle`](crate::Handle). Create and end them outside of any async runtime.
#[derive(Debug)]
pub struct ReaderThreads {
    short: Runtime,
    long: Runtime,
    reports: Runtime,
}

impl ReaderThreads {
    /// Creates the thread pools. Threads start on demand, and call `on_start` first.
    ///
    /// # Errors
    /// If the system lacks resources.
    pub fn new(on_start: fn()) -> io::Result<Self> {
        let pool = |name: &str, threads: usize| {
            (runtime::Builder::new_current_thread())
                .thread_name(name)
                .max_blocking_threads(threads)
                .on_thread_start(on_start)
                .build()
        };
        Ok(Self {
            short: pool("reader", short_threads())?,
            long: pool("long-reader", long_threads())?,
            reports: pool("report-reader", long_threads())?,
        })
    }

    /// Waits up to `timeout` for each kind of read to finish. Later reads fail.
    pub fn shut_down(self, timeout: Duration) {
        self.short.shutdown_timeout(timeout);
        self.long.shutdown_timeout(timeout);
        self.reports.shutdown_timeout(timeout);
    }
}

/// More than a small machine has processors, so that one slow read holds up no other.
fn short_threads() -> usize {
    (2 * processors()).clamp(4, 8)
}

/// Leaves a processor free for writes.
fn long_threads() -> usize {
    (processors() - 1).clamp(1, 4)
}

fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, NonZeroUsize::get)
}

/// Runs a limited number of reads at a time.
#[derive(Clone)]
pub(crate) struct Pool {
    turns: Arc<Semaphore>,
    /// `None` uses the caller's runtime.
    runtime: Option<runtime::Handle>,
}

/// The right to run one read in a [`Pool`].
pub(crate) struct Turn {
    permit: Option<OwnedSemaphorePermit>,
    runtime: runtime::Handle,
}

impl Pool {
    /// For most reads.
    pub(crate) fn short(threads: Option<&ReaderThreads>) -> Self {
        Self::new(short_threads(), threads.map(|threads| &threads.short))
    }

    /// For reads that occupy a processor for many milliseconds.
    pub(crate) fn long(threads: Option<&ReaderThreads>) -> Self {
        Self::new(long_threads(), threads.map(|threads| &threads.long))
    }

    /// For reports, which read whole histories. Calendars, lists and duties must not wait for those.
    pub(crate) fn reports(threads: Option<&ReaderThreads>) -> Self {
        Self::new(long_threads(), threads.map(|threads| &threads.reports))
    }

    fn new(turns: usize, runtime: Option<&Runtime>) -> Self {
        let runtime = runtime.map(|runtime| runtime.handle().clone());
        Self { turns: Arc::new(Semaphore::new(turns)), runtime }
    }

    pub(crate) async fn turn(&self) -> Turn {
        Turn {
            permit: Arc::clone(&self.turns).acquire_owned().await.ok(),
            runtime: self.runtime.clone().unwrap_or_else(runtime::Handle::current),
        }
    }
}

type AnyResult = Box<dyn Any + Send>;

impl Turn {
    /// The turn lasts until the work is done, even if its caller is gone.
    pub(crate) async fn run<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, CommandError> {
        let working = self.spawn(Box::new(move || -> AnyResult { Box::new(work()) }));
        let result = working.await.map_err(|error| {
            CommandError::Unavailable(match error.is_cancelled() {
                true => "it is shutting down".into(),
                false => format!("a read failed unexpectedly: {error}"),
            })
        })?;
        Ok(*result.downcast::<T>().expect("the work returns this type"))
    }

    /// Not generic, because Tokio's task code would be compiled again for every kind of read.
    fn spawn(self, work: Box<dyn FnOnce() -> AnyResult + Send>) -> JoinHandle<AnyResult> {
        let Self { permit, runtime } = self;
        runtime.spawn_blocking(move || {
            let _permit = permit;
            work()
        })
    }
}
