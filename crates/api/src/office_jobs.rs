//! The queue through which routes and WebSockets read and change the office's Automerge documents.
//!
//! One thread owns the documents, and a [`PolicyDocument`] sends it [`Job`]s. This file is outside `office_document` because
//! every [`Handle`](crate::Handle) holds the queue, and that thread needs a handle.

use std::collections::BTreeMap;
use std::sync::{Arc, mpsc};
use std::time::Instant;

use axum::body::Bytes;
use fasti_core::CommandError;
use fasti_document::{Editor, Error, Host, Library, Owner, Source};
use tokio::sync::{oneshot, watch};

use crate::document::{SavedDocument, unavailable, url};

/// A handle to the Automerge document of a node's policy calendar. Cheap to clone.
#[derive(Clone)]
pub struct PolicyDocument {
    pub(crate) jobs: mpsc::SyncSender<Job>,
    /// Sent after each change of a document. Each receiver counts as a connected client.
    pub(crate) updates: Arc<watch::Sender<()>>,
    /// The error of the last update.
    pub(crate) error: watch::Receiver<Option<String>>,
    /// When each user with unanswered changes is due. `None` means at once.
    pub(crate) due: watch::Receiver<BTreeMap<Owner, Option<Instant>>>,
}

/// A job's function. It returns its reply, which is sent once its changes are stored.
type Work = Box<dyn FnOnce(Result<Context<'_>, CommandError>) -> Reply + Send>;
/// Sends a job's result to its caller. The argument says whether the job's changes were stored.
type Reply = Box<dyn FnOnce(Result<(), CommandError>)>;

/// A request to the documents' thread.
pub(crate) enum Job {
    /// Runs after the document has caught up with the database.
    Current(Work),
    /// The same, before the other kinds. A write to the log waits for it.
    Urgent(Work),
    /// Runs on the document as it is.
    Immediate(Work),
    Stop,
}

/// What a job works on.
pub(crate) struct Context<'a> {
    pub(crate) library: &'a mut Library,
    /// The number of erasures, including those of people, that the documents reflect.
    pub(crate) erasures: u64,
    pub(crate) host: &'a mut dyn Host,
}

impl Context<'_> {
    /// The ID of an owner's document, or of the shared one for `None`.
    pub(crate) fn id(&mut self, owner: Option<&Owner>) -> Result<String, Error> {
        match owner {
            Some(owner) => self.library.assign_id(owner, self.host),
            None => Ok(self.library.shared_id().to_owned()),
        }
    }

    pub(crate) fn save_shared(&mut self) -> SavedDocument {
        SavedDocument {
            url: url(self.library.shared_id()),
            bytes: Bytes::from_owner(self.library.shared.save()),
        }
    }
}

impl PolicyDocument {
    /// The document, with every change that was durable before the call.
    ///
    /// # Errors
    /// [`CommandError::Unavailable`] if it cannot be updated, or the node has stopped.
    pub async fn save(&self) -> Result<SavedDocument, CommandError> {
        self.run(Job::Current, |job| job.save_shared()).await
    }

    /// Ends the document's thread after the queued jobs. May block.
    pub fn stop(&self) {
        let _ = self.jobs.send(Job::Stop);
    }

    /// The ID of an editor's document, or of the shared one.
    pub(crate) async fn id(&self, owner: Option<Owner>) -> Result<String, CommandError> {
        self.run(Job::Current, move |job| job.id(owner.as_ref())).await?.map_err(unavailable)
    }

    /// Runs work on an editor's document. The outer error means that the job did not run or was not stored. The inner one
    /// is the work's own, or [`Error::Replaced`] if the document no longer has this ID.
    pub(crate) async fn edit<T: Send + 'static>(
        &self,
        kind: fn(Work) -> Job,
        (owner, id): (&Owner, &str),
        work: impl FnOnce(&mut Editor, &Source<'_>) -> Result<T, Error> + Send + 'static,
    ) -> Result<Result<T, Error>, CommandError> {
        let (owner, id) = (owner.clone(), id.to_owned());
        self.run(kind, move |job| job.library.with((&owner, &id), job.host, work)).await
    }

    /// Runs work on the documents' thread. `kind` is a variant of [`Job`], such as `Job::Current`.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        kind: fn(Work) -> Job,
        work: impl FnOnce(&mut Context<'_>) -> T + Send + 'static,
    ) -> Result<T, CommandError> {
        let (reply, result) = oneshot::channel();
        let job: Work = Box::new(move |context| {
            let value = context.map(|mut context| work(&mut context));
            Box::new(move |stored| drop(reply.send(stored.and(value))))
        });

        // A full or closed queue drops the job with its reply channel, so the receiver reports that error too.
        let _ = self.jobs.try_send(kind(job));
        result.await.map_err(|_| unavailable("the node is busy or shutting down"))?
    }
}
