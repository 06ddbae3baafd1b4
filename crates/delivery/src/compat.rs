//! Released items that Fasti itself no longer uses.

use std::sync::Arc;

use fasti_core::command::{CopyOutcome, ImportCopy, ImportEdit, Request as _};
use fasti_core::outbox::Subscription;
use fasti_core::{Disk, Reply};
use fasti_outbound::reach::Reach;
use fasti_outbound::report::Report;
use fasti_proxy::Proxy;
use tokio::sync::{mpsc, oneshot};

#[cfg(feature = "add-ons")]
use crate::add_ons::Notified;
use crate::deliverer::Deliverer;

impl Deliverer {
    /// Like [`Deliverer::with_observations`], but changes in synced calendars arrive as [`Report::Read`]. They then cannot
    /// change a policy's meeting, keep reminders local or get notes, and no sync token is stored.
    pub fn with_proxy(
        reach: Reach,
        proxy: Proxy,
        disk: Arc<dyn Disk>,
    ) -> (Self, mpsc::UnboundedReceiver<Report>) {
        let (deliverer, mut reports) = Self::with_observations(reach, proxy, disk);
        let (sender, released) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            while let Some(report) = reports.recv().await {
                if matches!(report, Report::Synced(..)) {
                    continue;
                }
                if sender.send(as_released(report)).is_err() {
                    break;
                }
            }
        });
        (deliverer, released)
    }

    /// Like [`Deliverer::with_proxy`], without a proxy.
    pub fn new(reach: Reach, disk: Arc<dyn Disk>) -> (Self, mpsc::UnboundedReceiver<Report>) {
        Self::with_proxy(reach, Proxy::default(), disk)
    }

    /// Like [`Deliverer::send_test`], with the error as text.
    ///
    /// # Errors
    /// The message of the [`DeliveryError`](crate::DeliveryError).
    pub async fn test(&self, subscription: &Subscription) -> Result<String, String> {
        self.send_test(subscription).await.map_err(|error| error.to_string())
    }

    /// Like [`Deliverer::run_checks`], with the errors as text.
    pub async fn check(
        &self,
        subscription: Arc<Subscription>,
    ) -> Vec<(String, Result<(), String>)> {
        let steps = self.run_checks(subscription).await.into_iter();
        steps.map(|(step, result)| (step, result.map_err(|error| error.to_string()))).collect()
    }
}

/// Turns a [`Report::Observed`] into a [`Report::Read`], and converts its reply back.
fn as_released(report: Report) -> Report {
    let Report::Observed(copy, answer) = report else { return report };
    let (sender, reply) = oneshot::channel::<Reply>();
    tokio::spawn(async move {
        let outcome = ImportEdit::from_reply(reply.await.ok()?).map(|is_taken| match is_taken {
            true => CopyOutcome::Decided,
            false => CopyOutcome::Deferred,
        });
        answer.send(outcome.map(ImportCopy::answer)).ok()
    });
    Report::Read((*copy).into(), sender)
}

#[cfg(feature = "add-ons")]
impl Notified {
    /// Like [`Notified::send`], with the error as text.
    ///
    /// # Errors
    /// The message of the [`DeliveryError`](crate::DeliveryError).
    pub async fn tell(&self, subject: &str, text: String) -> Result<(), String> {
        self.send(subject, text).await.map_err(|error| error.to_string())
    }
}
