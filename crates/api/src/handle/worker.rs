//! One thread for long reads. The allocator keeps freed memory per thread, so spreading such reads over a pool would
//! multiply their peak.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc;
use std::thread;

use tokio::sync::oneshot;

type Job = Box<dyn FnOnce() + Send>;

/// The thread starts with the first job, and ends after this is dropped.
#[derive(Default)]
pub(super) struct Worker {
    jobs: Option<mpsc::Sender<Job>>,
}

impl Worker {
    /// Fails if the thread cannot start, or `work` panics.
    pub(super) async fn run<T: Send + 'static>(
        &mut self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        let jobs = match &self.jobs {
            Some(jobs) => jobs,
            None => self.jobs.insert(spawn()?),
        };
        let (reply, result) = oneshot::channel();
        // A job that is not delivered drops `reply`.
        let _ = jobs.send(Box::new(move || drop(reply.send(work()))));
        result.await.map_err(|_| io::Error::other("internal error in a read; please report this"))
    }
}

fn spawn() -> io::Result<mpsc::Sender<Job>> {
    let (sender, jobs) = mpsc::channel::<Job>();
    thread::Builder::new().name("long-reads".into()).spawn(move || {
        for job in jobs {
            let _ = catch_unwind(AssertUnwindSafe(job));
        }
    })?;
    Ok(sender)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn jobs_share_one_thread_that_survives_a_panic() {
        let (mut worker, id) = (Worker::default(), || thread::current().id());
        let first = worker.run(id).await.unwrap();
        assert!(worker.run::<()>(|| panic!("on purpose")).await.is_err());
        assert_eq!(worker.run(id).await.unwrap(), first);
        assert_ne!(first, id());
    }
}
