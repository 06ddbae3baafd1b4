//! Passes the edits from external systems to the core, which applies or refuses each one.
//!
//! The connectors that read calendars, feeds and mailed replies call this. A request travels as a [`Report`] with a channel for
//! the reply.

use std::sync::{Mutex, MutexGuard, PoisonError};

use fasti_base::error::CommandError;
use fasti_model::command::{ImportEdit, Reply, Request};
use tokio::sync::{mpsc, oneshot};

use crate::error::{DeliveryError, ImportError};
use crate::report::Report;

/// Why an edit was not imported, by how long that lasts.
pub enum Refusal {
    /// The edit itself is invalid or too large.
    Permanent(DeliveryError),
    /// Until a rule about this event ends, such as a legal hold. Other events must not wait for that.
    Blocked(DeliveryError),
    /// The node or the system is unavailable for now.
    Temporary(DeliveryError),
}

/// Submits an edit to the core. Returns false if it must wait for a delivery of the same event.
pub async fn import(
    reports: &mpsc::UnboundedSender<Report>,
    edit: ImportEdit,
) -> Result<bool, Refusal> {
    ask::<ImportEdit>(reports, |answer| Report::Read(edit, answer)).await
}

/// Sends a request to the core, and waits for its response.
pub async fn ask<R: Request>(
    reports: &mpsc::UnboundedSender<Report>,
    report: impl FnOnce(oneshot::Sender<Reply>) -> Report,
) -> Result<R::Answer, Refusal> {
    let (answer, reply) = oneshot::channel();
    let not_ready = || Refusal::Temporary(ImportError::NotReady.into());
    reports.send(report(answer)).map_err(|_| not_ready())?;
    let reply = reply.await.map_err(|_| not_ready())?;

    match R::from_reply(reply) {
        Ok(answer) => Ok(answer),
        Err(error @ (CommandError::Invalid { .. } | CommandError::TooLarge { .. })) => {
            Err(Refusal::Permanent(ImportError::Rejected(Box::new(error)).into()))
        }
        Err(error @ CommandError::NotAllowed(_)) => {
            Err(Refusal::Blocked(ImportError::Rejected(Box::new(error)).into()))
        }
        Err(error) => Err(Refusal::Temporary(ImportError::Rejected(Box::new(error)).into())),
    }
}

/// The current problem in reading from a system, as operators see it.
#[derive(Default)]
pub struct ImportProblem(Mutex<Option<String>>);

impl ImportProblem {
    /// The problem, unless the last read succeeded.
    pub fn get(&self) -> Option<String> {
        self.current().clone()
    }

    /// Records the problem, and logs when it appears, changes or ends.
    pub fn set(&self, system: &str, problem: Option<String>) {
        let mut current = self.current();
        if *current != problem {
            match &problem {
                Some(problem) => {
                    tracing::warn!(system, problem, "cannot read changes from a system");
                }
                None => {
                    tracing::info!(system, "reading from the system has recovered");
                }
            }
            *current = problem;
        }
    }

    fn current(&self) -> MutexGuard<'_, Option<String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
