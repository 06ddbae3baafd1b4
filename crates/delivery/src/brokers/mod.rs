//! Message brokers. Their clients take long to build, so they need the feature `brokers`.

#[cfg(feature = "brokers")]
mod kafka;
#[cfg(feature = "brokers")]
mod link;
#[cfg(feature = "brokers")]
mod nats;
#[cfg(feature = "brokers")]
mod rabbitmq;
#[cfg(feature = "brokers")]
mod template;
#[cfg(feature = "brokers")]
mod tunnel;

use fasti_model::systems::{Attempt, Target, TargetKind};
use fasti_outbound::outcome::Pending;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::TargetError;
use serde_json::Value;

/// A subscription's connector to one broker.
pub(crate) trait Broker: Send + Sync {
    /// Its options, without secrets.
    fn shown(&self) -> Value;

    /// Publishes a delivery, and waits until the broker has stored it.
    fn deliver<'a>(&'a self, attempt: &'a Attempt) -> Pending<'a, ()>;

    /// Checks the connection and the destination, and describes the result.
    fn test(&self) -> Pending<'_, String>;
}

#[cfg(feature = "brokers")]
pub(crate) fn open(target: &Target, reach: Reach) -> Result<Box<dyn Broker>, TargetError> {
    Ok(match target.kind() {
        Some(TargetKind::RabbitMq) => Box::new(rabbitmq::RabbitMq::new(target, reach)?),
        Some(TargetKind::Nats) => Box::new(nats::Nats::new(target, reach)?),
        _ => Box::new(kafka::Kafka::new(target, reach)?),
    })
}

#[cfg(not(feature = "brokers"))]
pub(crate) fn open(target: &Target, _: Reach) -> Result<Box<dyn Broker>, TargetError> {
    Err(TargetError::url(format!(
        "this build of fasti cannot deliver to {}; install a package, or build it with --features full",
        match target.kind() {
            Some(TargetKind::RabbitMq) => "RabbitMQ",
            Some(TargetKind::Nats) => "NATS",
            _ => "Kafka",
        }
    )))
}
