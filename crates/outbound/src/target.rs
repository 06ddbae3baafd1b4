//! Option parsing and validation errors that all targets share.

use std::time::Duration;

use fasti_model::systems::{Options, Target};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// An example of the URL of each kind of target, for error messages.
#[expect(missing_docs, reason = "each constant is named for its kind")]
pub mod example {
    pub const RABBITMQ: &str = "amqps://user:password@rabbit.example.org/vhost";
    pub const NATS: &str = "nats://user:password@nats.example.org/fasti.{calendar}.{type}";
    pub const KAFKA: &str = "kafka+tls://user:password@kafka.example.org:9093/topic";
    pub const CALDAV: &str = "caldavs://name:password@cloud.example.org/calendars/office/";
    pub const MICROSOFT: &str = "microsoft://room1@example.org";
    pub const GOOGLE: &str = "google://office@example.org";
    pub const FEED: &str = "webcal://calendars.example.org/holidays.ics";
    pub const MAIL: &str = "smtps://name:password@mail.example.org";
    pub const DIRECTORY: &str = "file:///srv/calendars/fasti";
}

/// A target's URL or one of its options is invalid. The message is meant for the user who supplied it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {problem}")]
pub struct TargetError {
    /// The invalid field: `callback_url` for the URL, an option's name, or `options`.
    pub field: String,
    /// The problem and the expected value.
    pub problem: String,
}

impl TargetError {
    /// Internal: an error in this field.
    pub fn new(field: &str, problem: impl Into<String>) -> Self {
        Self { field: field.to_owned(), problem: problem.into() }
    }

    /// Internal: an error in the URL.
    pub fn url(problem: impl Into<String>) -> Self {
        Self::new("callback_url", problem)
    }
}

/// The `timeout_s` option: how long to wait for a response.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Timeout(u64);

impl Default for Timeout {
    fn default() -> Self {
        Self(15)
    }
}

impl Timeout {
    /// The duration, if it is in the allowed range.
    pub fn checked(self) -> Result<Duration, TargetError> {
        const MAX: u64 = 60;
        match self.0 {
            1..=MAX => Ok(Duration::from_secs(self.0)),
            _ => Err(TargetError::new("timeout_s", format!("expected 1 to {MAX} seconds"))),
        }
    }
}

/// Checks all of a target's options, and returns those of its connector as that connector's type.
pub fn parse_options<T>(target: &Target) -> Result<T, TargetError>
where
    T: Default + Serialize + DeserializeOwned,
{
    let invalid = |problem: String| TargetError::new("options", problem);
    let options = target.options.fields().map_err(|problem| invalid(problem.to_owned()))?;

    // The serialized defaults show which options the connector has. Each option is read alone, so that an error names it.
    let own = json!(T::default());
    let common = common_options(target);
    for (name, value) in options {
        if common.contains(&name.as_str()) {
            Options::check_common(name, value)
                .map_err(|error| TargetError::new(name, error.to_string()))?;
        } else if own.get(name).is_some() {
            let option = json!({ name: value });
            T::deserialize(option).map_err(|error| invalid(format!("{name}: {error}")))?;
        } else if name == "format" {
            return Err(TargetError::new(name, "the plain format is available only for webhooks"));
        } else {
            let names = own.as_object().into_iter().flat_map(Map::keys).map(String::as_str);
            let names = names.chain(common.iter().copied()).collect::<Vec<_>>().join(", ");
            return Err(invalid(format!("unknown field `{name}`; this target accepts: {names}")));
        }
    }

    let mut own_options = options.clone();
    own_options.retain(|name, _| own.get(name).is_some());
    T::deserialize(Value::Object(own_options)).map_err(|error| invalid(error.to_string()))
}

/// The names of the options that the core, and not the connector, reads for this kind of target.
pub fn common_options(target: &Target) -> &'static [&'static str] {
    target.kind().map(|kind| kind.capabilities().options).unwrap_or_default()
}
