//! A subscription as the node returns it, and its text. A subscription connects this office to one external system.

use std::fmt::Write as _;

use fasti_model::systems::{Target, TargetKind};
use fasti_replication::notice::systems::{Filter, SystemState};
use serde::Deserialize;
use serde_json::Value;

use super::health::{dead, since, state};
use crate::cli::print::{Cell, YELLOW, card, cell, clean, styled, table};
use crate::cli::response::Open;

#[derive(Deserialize)]
pub(super) struct Subscriptions {
    subscriptions: Vec<Subscription>,
}

#[derive(Deserialize)]
pub(super) struct Subscription {
    id: String,
    name: String,
    pub(super) url: String,
    kind: Option<String>,
    format: String,
    direction: String,
    #[serde(flatten)]
    filter: Filter,
    /// Each kind of system has options of its own, which only its connector interprets.
    options: Value,
    state: Open<SystemState>,
    problem: Option<String>,
    /// The deliveries that the system has yet to confirm.
    pub(super) pending: u64,
    /// The deliveries that have failed for five days.
    pub(super) dead: u64,
    unconfirmed_since: Option<i64>,
    backlog: bool,
    confirmed: u64,
    failed: u64,
    /// Only after adding it or rotating its secret.
    secret: Option<String>,
    /// Only after rotating its secret.
    pub(super) old_secret_until: Option<i64>,
}

impl Subscriptions {
    pub(super) fn table(self) -> String {
        if self.subscriptions.is_empty() {
            return "no subscriptions at this office; add one with fasti subscription add NAME URL --kind webhook\n"
                .into();
        }
        let columns = ["NAME", "STATE", "PENDING", "DEAD", "UNCONFIRMED", "URL", "DIRECTION", ""];
        table(columns, self.subscriptions.iter().map(Subscription::row).collect())
    }
}

impl Subscription {
    /// All its facts.
    pub(super) fn card(self) -> String {
        let Filter { types, calendars, offices, room, .. } = &self.filter;
        let mut facts = vec![("state", state(&self.state)), ("url", cell(&self.url))];
        if self.format == "plain" {
            facts.push(("format", cell("plain")));
        }
        facts.extend([
            ("direction", cell(format!("{} this URL", self.direction_phrase()))),
            ("types", list_or_all(types)),
            ("calendars", list_or_all(calendars)),
            ("offices", list_or_all(offices)),
            ("policies", cell(self.policy_versions())),
            ("pending", cell(self.pending.to_string())),
            ("dead", dead(self.dead)),
            ("confirmed", cell(format!("{} since the node started", self.confirmed))),
            ("failed", cell(format!("{} attempts since the node started", self.failed))),
            ("options", cell(self.options.to_string())),
            ("id", cell(&self.id)),
        ]);
        if let Some(room) = room {
            facts.push(("room", cell(room.to_string())));
        }
        if self.backlog {
            facts.push(("backlog", cell("existing events are still being queued")));
        }
        if let Some(problem) = &self.problem {
            facts.push(("problem", styled(problem, YELLOW)));
        }
        card(&self.name, facts)
    }

    /// A summary with the secret that signs its deliveries.
    pub(super) fn with_secret(self) -> String {
        let direction = self.direction_phrase();
        let mut out = format!("{}: {direction} {}\n", clean(&self.name), clean(&self.url));
        if !self.filter.calendars.is_empty() {
            let calendars = Vec::from_iter(self.filter.calendars.iter().map(String::as_str));
            let _ = writeln!(out, "calendars: {}", clean(&calendars.join(", ")));
        }

        // Other systems have credentials of their own, and check no signatures.
        let is_http = TargetKind::from_scheme(&self.url) == Some(TargetKind::Webhook);
        let is_webhook = is_http && self.kind.as_deref() != Some("feed");
        if is_webhook && let Some(secret) = &self.secret {
            let _ = writeln!(out, "secret (shown only once):\n{secret}");
        }
        out
    }

    fn row(&self) -> [Cell; 8] {
        [
            cell(&self.name),
            state(&self.state),
            cell(self.pending.to_string()),
            dead(self.dead),
            cell(since(self.unconfirmed_since)),
            cell(&self.url),
            cell(&self.direction),
            styled(self.problem.as_deref().unwrap_or_default(), YELLOW),
        ]
    }

    /// Which way events flow, as a phrase that the URL completes.
    fn direction_phrase(&self) -> &'static str {
        match self.direction.as_str() {
            "send" => "sends events to",
            "receive" => "imports events from",
            "both" => "syncs both ways with",
            _ => "connects to",
        }
    }

    /// Which versions of a policy the system gets.
    fn policy_versions(&self) -> &'static str {
        if self.filter.approved {
            return "approved versions only";
        }
        let target = Target { url: self.url.clone(), options: self.options.to_string().into() };
        match (target.shows_effective(), target.omits_proposals()) {
            (true, true) => "adopted terms only",
            (true, false) => "effective versions and first proposals",
            (false, true) => "every edit of adopted policies, approved or not",
            (false, false) => "every edit, approved or not",
        }
    }
}

/// One part of a filter. An empty one lets everything pass.
fn list_or_all(values: impl IntoIterator<Item = impl ToString>) -> Cell {
    let values = Vec::from_iter(values.into_iter().map(|value| value.to_string()));
    cell(if values.is_empty() { "all".into() } else { values.join(", ") })
}
