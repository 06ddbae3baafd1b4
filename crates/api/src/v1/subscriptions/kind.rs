//! Tells webhooks from feeds: both have HTTP URLs, but events flow in opposite directions.

use fasti_core::outbox::Target;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::invalid;
use crate::http::problem::Problem;
use crate::state::AppState;

/// The purpose of an HTTP URL.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "SubscriptionKind")]
pub(super) enum Kind {
    /// It receives this office's events.
    Webhook,
    /// It serves a calendar to import.
    Feed,
}

/// The direction in which events flow, seen from this node.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(super) enum Direction {
    Send,
    Receive,
    Both,
}

impl Direction {
    /// Stores a calendar's one-way direction as an option.
    pub(super) fn declare(
        self,
        url: &str,
        options: &mut Map<String, Value>,
    ) -> Result<(), Problem> {
        if !is_calendar(url) {
            return Err(invalid("direction", "only a synced calendar can have a direction"));
        }
        options.shift_remove("direction");
        options.extend((self != Self::Both).then(|| ("direction".to_owned(), json!(self))));
        Ok(())
    }
}

impl Kind {
    /// `None` for other targets, such as brokers.
    pub(super) fn of(app: &AppState, target: &Target) -> Option<Self> {
        if app.handle.services().targets.is_read_only(target) {
            return Some(Self::Feed);
        }
        is_http(&target.url).then_some(Self::Webhook)
    }

    /// Stores the kind as an option, unless the URL already implies it.
    pub(super) fn declare(
        self,
        app: &AppState,
        url: &str,
        options: &mut Map<String, Value>,
    ) -> Result<(), Problem> {
        if Self::of(app, &Target { url: url.into(), options: "{}".into() }) == Some(self) {
            return Ok(());
        }
        if !is_http(url) {
            return Err(invalid("kind", "this kind needs an http:// or https:// URL"));
        }
        options.insert("kind".into(), json!(self));
        Ok(())
    }
}

pub(super) fn is_http(url: &str) -> bool {
    url.starts_with("http:") || url.starts_with("https:")
}

pub(super) fn is_calendar(url: &str) -> bool {
    ["caldav:", "caldavs:", "google:", "microsoft:"].iter().any(|scheme| url.starts_with(scheme))
}

pub(super) fn direction(kind: Option<Kind>, target: &Target) -> Direction {
    if !is_calendar(&target.url) {
        return if kind == Some(Kind::Feed) { Direction::Receive } else { Direction::Send };
    }
    let options: Value = serde_json::from_str(&target.options).unwrap_or_default();
    Direction::deserialize(&options["direction"]).unwrap_or(Direction::Both)
}

/// Refuses a presumed webhook that serves a calendar.
pub(super) async fn probe(app: &AppState, target: &Target) -> Result<(), Problem> {
    if app.handle.services().targets.serves_calendar(target.clone()).await {
        let problem = "this URL serves an iCalendar feed. Set the kind to \"feed\" to import its events \
                       (--kind feed), or to \"webhook\" to send this office's events to it";
        return Err(invalid("kind", problem));
    }
    Ok(())
}
