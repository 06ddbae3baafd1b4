//! Dispatches each operation to mail, a synced calendar or a feed.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::{Disk, Memory};
use fasti_calendar::Zone;
use fasti_connectors::{Follower, Importer, Mirror, Published};
use fasti_mail::{Mail, Replies};
use fasti_model::command::SyncPreview;
use fasti_model::systems::{Attempt, Delivery, Subscription, Target, TargetKind as Kind};
use fasti_outbound::error::{CalendarError, DeliveryError};
use fasti_outbound::oauth::RefreshTokens;
use fasti_outbound::outcome::Confirmation;
use fasti_outbound::reach::Reach;
use fasti_outbound::report::Report;
use fasti_outbound::target::TargetError;
use fasti_proxy::Proxy;
use futures::future::BoxFuture;
use serde_json::Value;
use tokio::sync::mpsc;

/// The connector for one of these systems.
pub(crate) enum AddOn {
    Calendar(Arc<Mirror>),
    Mail(Arc<Mail>),
    Published(Arc<Published>),
}

impl AddOn {
    pub(crate) fn new(
        target: &Target,
        office_zone: &Zone,
        reach: Reach,
        proxy: &Proxy,
        disk: &Arc<dyn Disk>,
        refresh_tokens: &RefreshTokens,
    ) -> Result<Self, TargetError> {
        match target.kind() {
            Some(Kind::Feed) => {
                let feed = Published::new(target, reach, proxy, Arc::clone(disk))?;
                Ok(Self::Published(Arc::new(feed)))
            }
            Some(Kind::Mail) => {
                let mail = Mail::new(target, reach, proxy, Arc::clone(disk), refresh_tokens)?;
                Ok(Self::Mail(Arc::new(mail)))
            }
            _ => {
                let mirror = fasti_connectors::open(
                    target,
                    office_zone,
                    reach,
                    proxy,
                    disk,
                    refresh_tokens,
                )?;
                Ok(Self::Calendar(Arc::new(mirror)))
            }
        }
    }

    pub(crate) async fn deliver(
        &self,
        attempt: &Attempt,
        reports: &mpsc::UnboundedSender<Report>,
    ) -> Result<Confirmation, DeliveryError> {
        match self {
            Self::Calendar(mirror) => mirror.deliver(attempt).await,
            Self::Mail(mail) => mail.deliver(attempt, reports).await,
            // A feed gets no deliveries.
            Self::Published(_) => Ok(Confirmation { is_skipped: true, ..Confirmation::default() }),
        }
    }

    pub(crate) async fn test(&self, subscription: &Subscription) -> Result<String, DeliveryError> {
        match self {
            Self::Calendar(mirror) => mirror.test(subscription.id).await,
            Self::Mail(mail) => mail.test().await,
            Self::Published(feed) => feed.test().await,
        }
    }

    /// Tries the operations that sync needs. Returns each step and its result.
    pub(crate) async fn check(&self) -> Vec<(String, Result<(), DeliveryError>)> {
        match self {
            Self::Calendar(mirror) => mirror.check().await,
            Self::Mail(_) | Self::Published(_) => Vec::new(),
        }
    }

    pub(crate) async fn preview_sync(
        &self,
        deliveries: mpsc::Receiver<Vec<Delivery>>,
    ) -> Result<SyncPreview, DeliveryError> {
        match self {
            Self::Calendar(mirror) => mirror.preview(deliveries).await,
            Self::Mail(_) | Self::Published(_) => Err(CalendarError::NoPreview.into()),
        }
    }

    pub(crate) async fn resolve_held(
        &self,
        subscription: Arc<Subscription>,
        reports: &mpsc::UnboundedSender<Report>,
        accept: Option<bool>,
        only: Option<BTreeSet<String>>,
    ) -> Result<Vec<String>, DeliveryError> {
        let Self::Calendar(mirror) = self else { return Ok(Vec::new()) };
        let importer = Importer::new(Arc::clone(mirror), subscription, reports.clone());
        importer.resolve_held(accept, only).await
    }

    pub(crate) fn importer(
        &self,
        subscription: &Arc<Subscription>,
        reports: &mpsc::UnboundedSender<Report>,
    ) -> Option<BoxFuture<'static, ()>> {
        let subscription = Arc::clone(subscription);
        let reports = reports.clone();
        match self {
            Self::Calendar(mirror) if !mirror.is_read() => None,
            Self::Calendar(mirror) => {
                Some(Box::pin(Importer::new(Arc::clone(mirror), subscription, reports).run()))
            }
            Self::Mail(mail) => {
                Some(Box::pin(Replies::new(Arc::clone(mail), subscription, reports).run()))
            }
            Self::Published(feed) => {
                Some(Box::pin(Follower::new(Arc::clone(feed), subscription, reports).run()))
            }
        }
    }

    pub(crate) fn problem(&self) -> Option<String> {
        match self {
            Self::Calendar(mirror) => mirror.problem(),
            Self::Mail(mail) => mail.problem(),
            Self::Published(feed) => feed.problem(),
        }
    }

    pub(crate) fn shown(&self) -> Value {
        match self {
            Self::Calendar(mirror) => mirror.shown(),
            Self::Mail(mail) => mail.shown(),
            Self::Published(feed) => feed.shown(),
        }
    }
}

/// Fails if a target needs an add-on that the build lacks. This build has all of them.
pub(crate) fn require(_: &Target) -> Result<(), TargetError> {
    Ok(())
}

/// Previews a delivery to a synced calendar or by mail, as a content type and a body.
pub(crate) fn body(target: &Target, delivery: &Delivery) -> (&'static str, String) {
    if target.kind() != Some(Kind::Mail) {
        return ("text/calendar", fasti_connectors::written(delivery));
    }

    let disk = Arc::new(Memory::default());
    let mail = Mail::new(target, Reach::Any, &Proxy::default(), disk, &RefreshTokens::default());
    match mail.map(|mail| mail.preview(delivery)) {
        Ok(Some(calendar)) => ("text/calendar", calendar),
        Ok(None) => ("text/plain", "nothing is sent for this event".into()),
        Err(error) => ("text/plain", format!("nothing is sent: {error}")),
    }
}
