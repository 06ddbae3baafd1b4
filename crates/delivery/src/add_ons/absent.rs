//! Stands in for mail, synced calendars and feeds in a build without them.
//!
//! New targets of these kinds are refused. A stored one stays as it is, and its problem names what the build lacks. Its
//! deliveries fail instead of being skipped, so that the core keeps them for a build that can send them.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_calendar::Zone;
use fasti_model::command::SyncPreview;
use fasti_model::systems::{Attempt, Delivery, Subscription, Target, TargetKind as Kind};
use fasti_outbound::error::DeliveryError;
use fasti_outbound::oauth::RefreshTokens;
use fasti_outbound::outcome::Confirmation;
use fasti_outbound::reach::Reach;
use fasti_outbound::report::Report;
use fasti_outbound::target::TargetError;
use fasti_proxy::Proxy;
use futures::future::BoxFuture;
use serde_json::{Value, json};
use tokio::sync::mpsc;

/// A stored subscription, with the reason why this build cannot serve it.
pub(crate) struct AddOn(TargetError);

impl AddOn {
    pub(crate) fn new(
        target: &Target,
        _: &Zone,
        _: Reach,
        _: &Proxy,
        _: &Arc<dyn Disk>,
        _: &RefreshTokens,
    ) -> Result<Self, TargetError> {
        Ok(Self(not_built(target)))
    }

    pub(crate) async fn deliver(
        &self,
        _: &Attempt,
        _: &mpsc::UnboundedSender<Report>,
    ) -> Result<Confirmation, DeliveryError> {
        Err(self.error())
    }

    pub(crate) async fn test(&self, _: &Subscription) -> Result<String, DeliveryError> {
        Err(self.error())
    }

    pub(crate) async fn check(&self) -> Vec<(String, Result<(), DeliveryError>)> {
        Vec::new()
    }

    pub(crate) async fn preview_sync(
        &self,
        _: mpsc::Receiver<Vec<Delivery>>,
    ) -> Result<SyncPreview, DeliveryError> {
        Err(self.error())
    }

    pub(crate) async fn resolve_held(
        &self,
        _: Arc<Subscription>,
        _: &mpsc::UnboundedSender<Report>,
        _: Option<bool>,
        _: Option<BTreeSet<String>>,
    ) -> Result<Vec<String>, DeliveryError> {
        Err(self.error())
    }

    pub(crate) fn importer(
        &self,
        _: &Arc<Subscription>,
        _: &mpsc::UnboundedSender<Report>,
    ) -> Option<BoxFuture<'static, ()>> {
        None
    }

    pub(crate) fn problem(&self) -> Option<String> {
        Some(self.0.problem.clone())
    }

    /// Only the connector knows which of its options are secret.
    pub(crate) fn shown(&self) -> Value {
        json!({})
    }

    fn error(&self) -> DeliveryError {
        self.0.clone().into()
    }
}

/// Fails if a target needs an add-on.
pub(crate) fn require(target: &Target) -> Result<(), TargetError> {
    match target.kind() {
        Some(Kind::CalDav | Kind::Google | Kind::Microsoft | Kind::Feed | Kind::Mail) => {
            Err(not_built(target))
        }
        _ => Ok(()),
    }
}

pub(crate) fn body(target: &Target, _: &Delivery) -> (&'static str, String) {
    ("text/plain", format!("nothing is sent: {}", not_built(target).problem))
}

fn not_built(target: &Target) -> TargetError {
    let action = match target.kind() {
        Some(Kind::Mail) => "send mail",
        Some(Kind::Feed) => "read calendar feeds",
        _ => "sync calendars",
    };
    TargetError::url(format!(
        "this build of fasti cannot {action}; install a package, or build it with the default features"
    ))
}
