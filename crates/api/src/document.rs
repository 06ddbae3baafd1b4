//! The policy calendar as one Automerge document. It is derived from the log and can always be rebuilt,
//! apart from the edits that it has yet to answer.
//!
//! One thread owns the document (see `document_keeper`). A [`PolicyDocument`] sends jobs to that thread.

pub(crate) mod content;

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, mpsc};
use std::time::Instant;

use axum::body::Bytes;
use fasti_core::CommandError;
use tokio::sync::{oneshot, watch};

use self::content::Content;

/// Durable storage for the document. All methods block, and each write is atomic.
pub trait DocumentStore: Send + 'static {
    /// Visits the chunks in order, and returns the last checkpoint. `None` if nothing is stored.
    ///
    /// # Errors
    /// If the storage is damaged or cannot be read.
    fn load(&mut self, visit: &mut dyn FnMut(&[u8])) -> io::Result<Option<Vec<u8>>>;

    /// Replaces the checkpoint, and adds chunks from the index `first` on.
    ///
    /// # Errors
    /// If the storage cannot be written.
    fn write(&mut self, checkpoint: &[u8], first: usize, chunks: &[Vec<u8>]) -> io::Result<()>;

    /// Removes everything, including free space that may hold earlier content.
    ///
    /// # Errors
    /// If the storage cannot be removed.
    fn destroy(&mut self) -> io::Result<()>;
}

/// The policy calendar at one moment.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SavedDocument {
    /// The document's `automerge:` URL. Do not merge copies with different URLs.
    pub url: String,
    /// The document in Automerge's binary format.
    pub bytes: Bytes,
}

/// Access to a node's document. Cheap to clone.
#[derive(Clone)]
pub struct PolicyDocument {
    pub(crate) jobs: mpsc::SyncSender<Job>,
    /// The current document's ID, sent again after each change. Each receiver counts as a connected client.
    pub(crate) updates: Arc<watch::Sender<Option<String>>>,
    /// The error of the last update.
    pub(crate) error: watch::Receiver<Option<String>>,
    /// When each user with unanswered changes is due.
    pub(crate) due: watch::Receiver<BTreeMap<String, Instant>>,
}

/// Returns its reply, which is sent once its changes are stored.
type Work = Box<dyn FnOnce(Result<&mut Content, CommandError>) -> Reply + Send>;
type Reply = Box<dyn FnOnce(Result<(), CommandError>)>;

pub(crate) enum Job {
    /// Runs after the document has caught up with the change feed.
    Current(Work),
    /// Runs on the document as it is.
    Immediate(Work),
    Stop,
}

impl PolicyDocument {
    /// The document, with every change that was durable before the call.
    ///
    /// # Errors
    /// [`CommandError::Unavailable`] if it cannot be updated, or the node has stopped.
    pub async fn save(&self) -> Result<SavedDocument, CommandError> {
        let save = |content: &mut Content| SavedDocument {
            url: url(&content.checkpoint.id),
            bytes: Bytes::from_owner(content.document.save()),
        };
        self.run(Job::Current, save).await
    }

    /// Ends the document's thread after the queued jobs. May block.
    pub fn stop(&self) {
        let _ = self.jobs.send(Job::Stop);
    }

    pub(crate) async fn id(&self) -> Result<String, CommandError> {
        self.run(Job::Current, |content| content.checkpoint.id.clone()).await
    }

    /// Runs work on the document with this ID, as it is. `None` if it was replaced.
    pub(crate) async fn run_on<T: Send + 'static>(
        &self,
        id: &str,
        work: impl FnOnce(&mut Content) -> T + Send + 'static,
    ) -> Result<Option<T>, CommandError> {
        let id = id.to_owned();
        self.run(Job::Immediate, move |content| {
            (content.checkpoint.id == id).then(|| work(content))
        })
        .await
    }

    pub(crate) async fn run<T: Send + 'static>(
        &self,
        kind: fn(Work) -> Job,
        work: impl FnOnce(&mut Content) -> T + Send + 'static,
    ) -> Result<T, CommandError> {
        let (reply, result) = oneshot::channel();
        let job: Work = Box::new(move |content| {
            let value = content.map(work);
            Box::new(move |stored| drop(reply.send(stored.and(value))))
        });
        // A refused job drops its reply channel.
        let _ = self.jobs.try_send(kind(job));
        result.await.map_err(|_| unavailable("the node is busy or shutting down"))?
    }
}

pub(crate) fn url(id: &str) -> String {
    format!("automerge:{id}")
}

pub(crate) fn unavailable(reason: impl std::fmt::Display) -> CommandError {
    CommandError::Unavailable(format!("cannot provide the Automerge document: {reason}"))
}
