//! A subscriber that lived through the history holds the same live records as one that is added at the end.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::filters::Matches;
use super::{Fault, Findings, Rule};
use crate::histories::systems::{Record, Webhook};
use crate::histories::views::plain;
use crate::histories::world::World;

pub(crate) fn check(world: &mut World, matches: &Matches, findings: &mut Findings) {
    let count = world.systems.borrow().webhooks.len();
    for number in 0..count {
        let Webhook { office, version, format, .. } = world.systems.borrow().webhooks[number];
        let filter = world.systems.borrow().webhooks[number].filter.clone();
        world.add_webhook(office, version, format, filter);
    }
    world.settle();
    matches.check_new(world, count, findings);
    let systems = world.systems.borrow();
    let pairs = systems.webhooks.iter().zip(&systems.webhooks[count..]);
    // A filter keeps later changes from an old subscriber, and a new one starts with them.
    for (old, new) in pairs.filter(|(old, _)| !old.is_filtered()) {
        let subject = format!("Compared with a new subscriber, {old}");
        let [terms, notes] = ["a webhook's records", "the notes in a webhook's events"]
            .map(|part| Fault(Rule::HistoryDoesNotMatter, part));
        findings.compare_sets(
            terms,
            &subject,
            &held(new, without_notes),
            &held(old, without_notes),
        );
        let description = |record: &Record| record.event()["description"].clone();
        if held(new, without_notes) == held(old, without_notes) {
            findings.compare_sets(
                notes,
                &subject,
                &held(new, description),
                &held(old, description),
            );
        }
    }
}

/// A webhook's live records, in a form that compares.
pub(super) fn terms(webhook: &Webhook) -> BTreeSet<String> {
    held(webhook, without_notes)
}

fn held(webhook: &Webhook, part: impl Fn(&Record) -> Value) -> BTreeSet<String> {
    webhook.live().map(|(uid, record)| format!("{uid}: {}", part(record))).collect()
}

/// A policy's text is in its payload. Its event's description adds the notes that calendars show.
fn without_notes(record: &Record) -> Value {
    let (event, payload) = (record.event(), record.payload());
    let shown = ["title", "start", "duration", "status", "recurrenceRules", "recurrenceOverrides"]
        .map(|name| &event[name]);
    let text = payload.is_null().then(|| &event["description"]);
    let mut summary = json!([shown, text, plain(payload), payload["fasti:status"]]);
    summary.sort_all_objects();
    summary
}
