//! Prints the plan of a retention change or an erasure: the events that it erases, and those that it keeps, by reason.
//!
//! A dry run's response has counts and a few examples. The route `plan` lists every event.

use std::io;

use anyhow::Context as _;
use fasti_model::command::{ErasureAction, ErasurePlan, EventSample, KeepReason, PlannedEvent};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::cli::calls::member::counted;
use crate::cli::client::{Client, parameters, read};
use crate::cli::print::clean;

#[derive(Deserialize)]
struct Page {
    events: Vec<PlannedEvent>,
    next: Option<String>,
}

/// Reads every event in the plan of the write with this path and body, and adds them to its dry run's `response`.
pub(crate) fn complete(
    client: &Client,
    path: &str,
    body: &Value,
    response: &mut Value,
) -> anyhow::Result<Vec<PlannedEvent>> {
    let mut events = Vec::new();
    let mut next = Some(String::new());
    while let Some(after) = next {
        let query = parameters(&[("after", Some(&after))]);
        let page = client.scan("POST", &format!("{path}/plan?format=json{query}"), body)?;
        let page: Page = read(&page)?;
        events.extend(page.events);
        next = page.next;
    }
    events.sort_by(|a, b| a.date.cmp(&b.date));
    response["events"] = json!(events);
    Ok(events)
}

/// Prints the plan of the write with this path and body as CSV, as it arrives.
pub(crate) fn csv(client: &Client, path: &str, body: &Value) -> anyhow::Result<String> {
    let mut table = client.scan_stream(&format!("{path}/plan?format=csv"), body)?;
    io::copy(&mut table, &mut io::stdout().lock()).context("the plan is incomplete")?;
    Ok(String::new())
}

/// `heading` introduces the erased events. Without the plan's `events`, this lists its examples.
pub(crate) fn describe(plan: &ErasurePlan, events: &[PlannedEvent], heading: &str) -> String {
    let erased = events.iter().filter(|event| event.action != ErasureAction::Keep);
    let mut text = section(heading, &plan.erased, erased);
    if !plan.approvals.is_empty() {
        text.push_str(&format!(
            "This voids the approvals, proposals and sign-offs of: {}\n",
            clean(&plan.approvals.join(", "))
        ));
    }
    for (reason, sample) in &plan.kept {
        let kept = events.iter().filter(|event| event.reason == Some(*reason));
        text.push_str(&section(kept_heading(*reason), sample, kept));
    }
    text
}

/// A heading with a count, and then the events, or the sample's examples if there are none.
pub(crate) fn section<'a>(
    heading: &str,
    sample: &EventSample,
    events: impl Iterator<Item = &'a PlannedEvent>,
) -> String {
    let line = |PlannedEvent { uid, title, date, calendar, .. }: &PlannedEvent| {
        let date = date.as_deref().unwrap_or("-");
        let calendar = calendar.as_deref().unwrap_or("-");
        format!("{date:10}  {calendar}  {uid}  \"{title}\"")
    };
    let mut lines = Vec::from_iter(events.map(line));
    if lines.is_empty() {
        lines.extend(sample.examples.iter().map(|(uid, title)| format!("{uid}  \"{title}\"")));
        let more = sample.count.saturating_sub(sample.examples.len() as u64);
        lines.extend((more > 0).then(|| format!("and {more} more (--dry-run lists all)")));
    }
    let mut text = format!("{heading}: {}\n", counted(sample.count, "event", "events"));
    text.extend(lines.iter().map(|line| format!("  {}\n", clean(line))));
    text
}

fn kept_heading(reason: KeepReason) -> &'static str {
    match reason {
        KeepReason::Held => "Kept for a legal hold",
        KeepReason::InEffect => "Kept while the policy is in effect",
        KeepReason::Moved => "Kept after a recent move",
        KeepReason::Conflict => "Kept until a conflict is resolved",
        KeepReason::Supersedes => {
            "Kept until the superseded policy is revoked and its history is erased"
        }
        KeepReason::Private => "Private to another office, which applies the rules itself",
        KeepReason::ExpiresSoon => "Expiring within 30 days",
        KeepReason::Approved => {
            "Kept to preserve approvals and sign-offs, the four-eyes rule, or to stay in force (override with --void-approvals)"
        }
        KeepReason::Text => "Still named in text or UID (edit or erase the event, then repeat)",
        KeepReason::Unavailable => "Still named in entries that this node cannot rewrite",
    }
}
