//! Dispatches each operation to the connector for a target's kind.

use std::sync::Arc;

use fasti_base::disk::{Disk, Memory};
use fasti_calendar::Zone;
use fasti_model::systems::{Attempt, Delivery, Subscription, Target, TargetKind as Kind};
use fasti_outbound::address::check_password;
use fasti_outbound::envelope;
use fasti_outbound::error::DeliveryError;
use fasti_outbound::oauth::RefreshTokens;
use fasti_outbound::outcome::Confirmation;
use fasti_outbound::reach::Reach;
use fasti_outbound::report::Report;
use fasti_outbound::target::{TargetError, common_options, example};
use fasti_proxy::Proxy;
use futures::future::BoxFuture;
use serde_json::{Value, json};
use tokio::sync::mpsc;

use crate::add_ons::{self, AddOn};
use crate::brokers::{self, Broker};
use crate::folder::{self, Folder};
use crate::webhook::Webhook;

/// The connector for one external system, with its open connections.
pub(crate) enum System {
    Webhook(Box<Webhook>),
    Broker(Box<dyn Broker>),
    Folder(Folder),
    AddOn(AddOn),
}

impl System {
    pub(crate) fn new(
        target: &Target,
        office_zone: &Zone,
        reach: Reach,
        proxy: &Proxy,
        disk: &Arc<dyn Disk>,
        refresh_tokens: &RefreshTokens,
    ) -> Result<Self, TargetError> {
        match target.kind() {
            Some(Kind::Webhook) => {
                let webhook = Webhook::new(target, reach, proxy, refresh_tokens)?;
                Ok(Self::Webhook(Box::new(webhook)))
            }
            Some(Kind::RabbitMq | Kind::Nats | Kind::Kafka) => {
                brokers::open(target, reach).map(Self::Broker)
            }
            Some(Kind::CalDav | Kind::Google | Kind::Microsoft | Kind::Feed | Kind::Mail) => {
                AddOn::new(target, office_zone, reach, proxy, disk, refresh_tokens).map(Self::AddOn)
            }
            Some(Kind::Directory) => Folder::new(target, reach).map(Self::Folder),
            None => Err(TargetError::url(format!(
                "expected a URL such as https://crm.example.org/fasti (a webhook), {} (RabbitMQ), {} (NATS JetStream), {} \
                 (Kafka), {}, {} or {} (a calendar), {} (a read-only feed), {} (email) or {} (a directory)",
                example::RABBITMQ,
                example::NATS,
                example::KAFKA,
                example::CALDAV,
                example::MICROSOFT,
                example::GOOGLE,
                example::FEED,
                example::MAIL,
                example::DIRECTORY
            ))),
        }
    }

    pub(crate) async fn deliver(
        &self,
        attempt: &Attempt,
        reports: &mpsc::UnboundedSender<Report>,
    ) -> Result<Confirmation, DeliveryError> {
        match self {
            Self::Webhook(webhook) => webhook.deliver(attempt).await,
            Self::Broker(broker) => broker.deliver(attempt).await.map(|()| Confirmation::default()),
            Self::AddOn(add_on) => add_on.deliver(attempt, reports).await,
            Self::Folder(folder) => folder.deliver(attempt).await,
        }
    }

    pub(crate) async fn test(&self, subscription: &Subscription) -> Result<String, DeliveryError> {
        match self {
            Self::Webhook(webhook) => webhook.test(subscription).await,
            Self::Broker(broker) => broker.test().await,
            Self::AddOn(add_on) => add_on.test(subscription).await,
            Self::Folder(folder) => folder.test().await,
        }
    }

    /// Tests the connection and, for a synced calendar, the operations that sync needs. Returns each step and its result.
    pub(crate) async fn check(
        &self,
        subscription: &Subscription,
    ) -> Vec<(String, Result<(), DeliveryError>)> {
        let result = self.test(subscription).await.map(drop);
        let is_reachable = result.is_ok();
        let mut steps =
            vec![("it is reachable and accepts this node's credentials".to_owned(), result)];
        if is_reachable && let Self::AddOn(add_on) = self {
            steps.extend(add_on.check().await);
        }
        steps
    }

    /// The endless task that imports edits or replies from the system. `None` if the system is only written to.
    pub(crate) fn importer(
        &self,
        subscription: &Arc<Subscription>,
        reports: &mpsc::UnboundedSender<Report>,
    ) -> Option<BoxFuture<'static, ()>> {
        match self {
            Self::AddOn(add_on) => add_on.importer(subscription, reports),
            Self::Webhook(_) | Self::Broker(_) | Self::Folder(_) => None,
        }
    }

    /// The current error or warning from importing or mailing.
    pub(crate) fn problem(&self) -> Option<String> {
        match self {
            Self::AddOn(add_on) => add_on.problem(),
            Self::Webhook(_) | Self::Broker(_) | Self::Folder(_) => None,
        }
    }

    pub(crate) fn shown(&self) -> Value {
        match self {
            Self::Webhook(webhook) => webhook.shown(),
            Self::Broker(broker) => broker.shown(),
            Self::AddOn(add_on) => add_on.shown(),
            Self::Folder(_) => json!({}),
        }
    }
}

/// Validates a target's URL and options without contacting it.
///
/// # Errors
/// A [`TargetError`] that names the first invalid field.
pub fn check(target: &Target, reach: Reach) -> Result<(), TargetError> {
    check_password("callback_url", &target.url)?;
    for name in ["replies", "api"] {
        let url = target.options.get(name).and_then(Value::as_str);
        check_password(name, url.unwrap_or_default())?;
    }
    add_ons::require(target)?;
    offline(target, &Zone::utc(), reach).map(drop)
}

/// Whether the target is a feed, which is only imported and receives no deliveries.
pub fn is_read_only(target: &Target) -> bool {
    target.kind() == Some(Kind::Feed)
}

/// Previews a delivery to a target, as a content type and a body.
///
/// For mail, this is the message's calendar part. For a synced calendar, it is the event as iCalendar, although
/// Microsoft and Google receive JSON. If the target is a feed or no mail would be sent, it is a plain-text explanation.
pub fn body(target: &Target, delivery: &Delivery) -> (&'static str, String) {
    match target.kind() {
        Some(Kind::CalDav | Kind::Google | Kind::Microsoft | Kind::Mail) => {
            add_ons::body(target, delivery)
        }
        Some(Kind::Directory) => ("text/calendar", folder::written(delivery)),
        Some(Kind::Webhook | Kind::RabbitMq | Kind::Nats | Kind::Kafka) => (
            envelope::content_type(target.options.format()),
            envelope::body(target.options.format(), delivery),
        ),
        Some(Kind::Feed) | None => ("text/plain", "nothing is sent to this target".into()),
    }
}

/// A target's options as JSON for display, without secrets.
pub fn shown(target: &Target) -> Value {
    shown_in(target, &Zone::utc())
}

pub(crate) fn shown_in(target: &Target, office_zone: &Zone) -> Value {
    let system = offline(target, office_zone, Reach::Any);
    let mut shown = system.map_or(Value::Null, |system| system.shown());
    // The API has the kind as a field, and refuses it as an option.
    for name in common_options(target).iter().filter(|name| **name != "kind") {
        if let Some(value) = target.options.get(name) {
            shown[name] = value.clone();
        }
    }
    shown
}

/// A system that is only inspected, and never contacted.
fn offline(target: &Target, office_zone: &Zone, reach: Reach) -> Result<System, TargetError> {
    let disk: Arc<dyn Disk> = Arc::new(Memory::default());
    System::new(target, office_zone, reach, &Proxy::default(), &disk, &RefreshTokens::default())
}
