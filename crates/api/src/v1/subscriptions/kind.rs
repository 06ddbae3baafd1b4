//! Tells webhooks from feeds: both have HTTP URLs, but events flow in opposite directions.

use fasti_model::systems::{Direction, Target, TargetKind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::http::problem::{Problem, invalid};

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

impl Kind {
    /// `None` for other targets, such as brokers, and for a stored URL whose kind was never settled.
    pub(super) fn of(target: &Target) -> Option<Self> {
        if target.is_unchecked() {
            return None;
        }
        Self::of_target_kind(target.kind()?)
    }

    /// The kind that a URL has without the `kind` option.
    pub(super) fn of_url(url: &str) -> Option<Self> {
        Self::of_target_kind(TargetKind::from_url(url)?)
    }

    fn of_target_kind(kind: TargetKind) -> Option<Self> {
        match kind {
            TargetKind::Webhook => Some(Self::Webhook),
            TargetKind::Feed => Some(Self::Feed),
            _ => None,
        }
    }

    /// Stores the kind as an option, unless the URL already implies it.
    pub(super) fn declare(
        self,
        url: &str,
        options: &mut Map<String, Value>,
    ) -> Result<(), Problem> {
        if Self::of_url(url) == Some(self) {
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
    TargetKind::from_scheme(url) == Some(TargetKind::Webhook)
}

/// Whether the URL is of a calendar that is both read and written, such as Google's.
pub(super) fn is_synced(url: &str) -> bool {
    TargetKind::from_scheme(url)
        .is_some_and(|kind| kind.capabilities().direction == Direction::Both)
}
