//! Leaves the long texts out of a list, on `Prefer: omit-texts`. It is for clients that show one line for each item.

use std::collections::BTreeMap;

use axum::http::HeaderMap;
use fasti_base::error::Object;
use fasti_calendar::ical::KEPT;
use fasti_events::policy_terms::Policy;
use fasti_model::command::{DatedPolicy, EventText};
use fasti_policy::text;
use serde_json::value::RawValue;

/// The members of an event that can be long. A policy's member has the texts of its amendments.
const LONG_MEMBERS: [&str; 4] = [text::FIELD, "links", KEPT, Policy::FIELD];

pub(crate) fn is_omission_requested(headers: &HeaderMap) -> bool {
    super::prefer::has(headers, "omit-texts")
}

pub(crate) fn omit_from_event(text: &mut EventText) {
    // The values are copied as text, which takes a fraction of the time of parsing them.
    let mut members: BTreeMap<String, &RawValue> =
        serde_json::from_str(text.as_str()).unwrap_or_default();
    members.retain(|name, _| !LONG_MEMBERS.contains(&name.as_str()));
    *text = EventText(serde_json::to_string(&members).unwrap_or_default());
}

/// Takes and returns the JSON of a [`DatedPolicy`].
pub(crate) fn omit_from_policy(json: &str) -> serde_json::Result<String> {
    let mut dated: DatedPolicy = serde_json::from_str(json)?;
    let policy = &mut dated.policy;
    let decided = policy.approved.iter_mut().chain(&mut policy.proposed);
    let versions = decided.chain(&mut dated.adopted).chain(&mut dated.discarded);
    versions.for_each(|version| omit_members(&mut version.content));
    policy.rejected.iter_mut().for_each(|rejection| omit_members(&mut rejection.content));
    omit_members(&mut policy.content);
    dated.content_today.iter_mut().for_each(omit_members);

    dated.changed_terms.clear();
    dated.changed_since_proposal.clear();
    if let Some(terms) = &mut dated.terms {
        omit_members(&mut terms.payload);
        terms.fields.clear();
        for period in &mut terms.timeline {
            period.changes.clear();
            period.paragraphs.clear();
        }
    }
    serde_json::to_string(&dated)
}

fn omit_members(event: &mut Object) {
    event.retain(|name, _| !LONG_MEMBERS.contains(&name.as_str()));
}
