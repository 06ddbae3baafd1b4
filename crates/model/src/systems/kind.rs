//! The kinds of delivery target and their capabilities. Only this file maps URL schemes to kinds.

use serde::{Deserialize, Serialize};

/// The kind of system that a subscription connects to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant names its system")]
pub enum TargetKind {
    Webhook,
    RabbitMq,
    Nats,
    Kafka,
    CalDav,
    Microsoft,
    Google,
    Feed,
    Mail,
    Directory,
}

/// How Fasti treats a kind of target. It has no default, so that each new kind must decide.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Capabilities {
    /// `Both` marks a synced calendar, which the `direction` option can restrict.
    pub direction: Direction,
    /// Whether people read it as a calendar, so that it must get effective versions instead of working copies.
    pub is_calendar: bool,
    /// Whether the URL's path can be a credential, which only operators may see.
    pub has_secret_url: bool,
    /// The common options that it accepts.
    pub options: &'static [&'static str],
}

/// The direction in which events flow, seen from this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "variant comments would change the API's schema")]
pub enum Direction {
    Send,
    Receive,
    Both,
}

impl TargetKind {
    /// The kind that a URL's scheme names. An HTTP URL can also be a feed: see [`Self::from_url`].
    pub fn from_scheme(url: &str) -> Option<Self> {
        Some(match url.split_once(':')?.0 {
            "http" | "https" => Self::Webhook,
            "amqp" | "amqps" => Self::RabbitMq,
            "nats" | "tls" => Self::Nats,
            "kafka" | "kafka+tls" => Self::Kafka,
            "caldav" | "caldavs" => Self::CalDav,
            "microsoft" => Self::Microsoft,
            "google" => Self::Google,
            "webcal" | "webcals" => Self::Feed,
            "smtp" | "smtps" => Self::Mail,
            "file" => Self::Directory,
            _ => return None,
        })
    }

    /// The kind of a URL without the `kind` option. An HTTP URL is a feed if its path ends in `.ics`.
    pub fn from_url(url: &str) -> Option<Self> {
        let path = url.split(['?', '#']).next().unwrap_or_default();
        let is_file = path.rsplit_once('.').is_some_and(|(_, end)| end.eq_ignore_ascii_case("ics"));
        match Self::from_scheme(url)? {
            Self::Webhook if is_file => Some(Self::Feed),
            kind => Some(kind),
        }
    }

    /// Whether its receipts have events' text or addresses.
    pub fn stores_text(self) -> bool {
        self == Self::Feed || self.capabilities().is_calendar
    }

    /// This kind's capabilities.
    pub fn capabilities(self) -> Capabilities {
        match self {
            Self::Webhook => Capabilities {
                direction: Direction::Send,
                is_calendar: false,
                has_secret_url: true,
                options: &[
                    "private",
                    "effective",
                    "proposals",
                    "format",
                    "kind",
                    "two_way",
                    "token",
                ],
            },
            Self::RabbitMq | Self::Nats | Self::Kafka => Capabilities {
                direction: Direction::Send,
                is_calendar: false,
                has_secret_url: false,
                options: &["private", "effective", "proposals", "two_way", "token"],
            },
            Self::CalDav | Self::Microsoft | Self::Google => Capabilities {
                direction: Direction::Both,
                is_calendar: true,
                has_secret_url: false,
                options: &["private", "direction"],
            },
            Self::Feed => Capabilities {
                direction: Direction::Receive,
                is_calendar: false,
                has_secret_url: true,
                options: &["private", "kind"],
            },
            Self::Mail | Self::Directory => Capabilities {
                direction: Direction::Send,
                is_calendar: true,
                has_secret_url: false,
                options: &["private"],
            },
        }
    }
}
