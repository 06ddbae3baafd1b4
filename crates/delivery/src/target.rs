//! What is asked of every target, and what is said of one that can't be delivered to.

use std::time::Duration;

use fasti_core::outbox::Target;
use serde_json::Value;

/// What the URLs of brokers look like.
pub(crate) mod example {
    pub(crate) const RABBITMQ: &str = "amqps://user:password@rabbit.example.org/vhost";
    pub(crate) const NATS: &str = "nats://user:password@nats.example.org/fasti.{calendar}.{type}";
    pub(crate) const KAFKA: &str = "kafka+tls://user:password@kafka.example.org:9093/topic";
}

/// Why a target can't be delivered to: for the answer to the request that named it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {problem}")]
pub struct TargetError {
    /// `callback_url`, or a field of the options.
    pub field: String,
    /// What is wrong, and what would be right.
    pub problem: String,
}

impl TargetError {
    pub(crate) fn new(field: &str, problem: impl Into<String>) -> Self {
        Self { field: field.to_owned(), problem: problem.into() }
    }

    pub(crate) fn url(problem: impl Into<String>) -> Self {
        Self::new("callback_url", problem)
    }
}

/// How long an answer is waited for, in seconds, if nothing else is asked for.
pub(crate) const TIMEOUT_S: u64 = 15;
const TIMEOUT_S_MAX: u64 = 60;

/// How long an answer is waited for, from seconds as they were given.
pub(crate) fn timeout(seconds: u64) -> Result<Duration, TargetError> {
    match seconds {
        1..=TIMEOUT_S_MAX => Ok(Duration::from_secs(seconds)),
        _ => Err(TargetError::new("timeout_s", format!("expected 1 to {TIMEOUT_S_MAX} seconds"))),
    }
}

/// The `kind` option of an HTTP target, `webhook` or `feed`, which overrides the URL's suffix.
pub(crate) fn declared_kind(target: &Target) -> Option<String> {
    let options: Value = serde_json::from_str(&target.options).ok()?;
    options["kind"].as_str().map(str::to_owned)
}
