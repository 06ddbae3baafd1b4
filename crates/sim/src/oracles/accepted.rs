//! Compares confirmations and approved schedules with the messages that the simulated systems accepted.
//!
//! A delivery is not a plain copy of a version: calendars add labels, and a successor can cancel or shorten a policy. So
//! this undoes those changes before it compares.
//!
//! For example, P-1 is approved until September 30, and its successor starts on April 10. A system then gets P-1 with April 9
//! as its last day, and that delivery still confirms the approved version.
//!
//! `receipts` calls [`was_held`] for each confirmation in a report. At the end of a run, `delivered` calls [`outdated`] for
//! the callback of each plain subscription, which gets publications (`policy_start` and so on) instead of events.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use fasti_base::error::Object;
use fasti_base::ids::OfficeId;
use fasti_model::command::{PolicyState, PolicyView};
use fasti_model::systems::{Delivery, DeliveryState, Subscription};
use fasti_replication::bodies::approval::{Approval, content};
use fasti_replication::statement::Statement;
use jiff::civil::Date;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::world::World;

const TYPES: [&str; 4] = ["policy_start", "policy_update", "policy_end", "policy_cancel"];

/// Whether a system of an office held a version at some time in a period, in Unix milliseconds.
pub(super) fn was_held(
    world: &World,
    office: OfficeId,
    uid: &str,
    version: &str,
    period: RangeInclusive<i64>,
) -> bool {
    world.systems.all.values().filter_map(|system| system.confirmed.get(uid)).any(|accepted| {
        let all: Vec<&Delivery> = accepted.values().map(|attempt| &attempt.delivery).collect();
        all.iter().enumerate().any(|(nth, delivery)| {
            let (_, sender) = delivery.source;
            let was_made_in_time = delivery.made <= *period.end();
            let was_replaced_before =
                all.get(nth + 1).is_some_and(|next| next.made < *period.start());
            sender == office
                && was_made_in_time
                && !was_replaced_before
                && carries(world, delivery, version)
        })
    })
}

/// A version is named by the first 8 bytes of the SHA-256 of its content, under any publication type.
pub(super) fn is_version(mut event: Object, version: &str) -> bool {
    event.contains_key("fasti:policy")
        && TYPES.iter().any(|kind| {
            event["fasti:policy"]["type"] = json!(kind);
            hex::encode(&Sha256::digest(content(&event))[..8]) == version
        })
}

/// Whether a delivery has this version of its policy.
fn carries(world: &World, delivery: &Delivery, version: &str) -> bool {
    let mut event = without_labels(delivery);
    if !event.contains_key("fasti:policy") {
        return false;
    }
    if delivery.state == DeliveryState::Cancelled {
        event.insert("status".into(), json!("cancelled"));
    }

    let note = delivery.event.get("description").and_then(|text| text.as_str());
    let is_superseded = json!(delivery.payload)["fasti:status"] == "superseded"
        || note.is_some_and(|text| text.contains("[Fasti] Superseded"));

    let office = world.offices.iter().find(|office| office.id == delivery.source.1);
    let rows = office.into_iter().flat_map(|office| &office.disk.rows);
    let log = Vec::from_iter(rows.filter_map(|row| row.statement.as_ref().as_ref()));
    let originals = before_supersession(&log, &delivery.uid, &event, is_superseded);
    originals.into_iter().any(|event| is_version(event, version))
}

/// The versions that a successor could have turned into this event. It cancels a version, or ends it on the day before its own
/// start.
fn before_supersession(
    log: &[&Statement],
    uid: &str,
    event: &Object,
    is_superseded: bool,
) -> Vec<Object> {
    let mut versions = vec![event.clone()];
    if let (Some(start), Some(last)) = (day(event, "start"), day(event, "end"))
        && takeover_days(log, uid).any(|first| first.yesterday().ok() == Some(last))
    {
        // The original had any later end that was published, or none.
        let later_ends = published_ends(log, uid).filter(|end| *end > last);
        for end in later_ends.map(Some).chain([None]) {
            let mut version = event.clone();
            let days = (end.unwrap_or(start) - start).get_days() + 1;
            version.insert("duration".into(), json!(format!("P{days}D")));
            if let Some(policy) = version["fasti:policy"].as_object_mut() {
                policy.shift_remove("end");
                policy.extend(end.map(|end| ("end".to_owned(), json!(end.to_string()))));
            }
            versions.push(version);
        }
    }

    if !is_superseded {
        return versions;
    }
    let with_either_status = |mut version: Object| {
        let mut confirmed = version.clone();
        confirmed.insert("status".into(), json!("confirmed"));
        version.shift_remove("status");
        [confirmed, version]
    };
    versions.into_iter().flat_map(with_either_status).collect()
}

/// The first days of the approved versions of a policy's successors, direct and indirect.
fn takeover_days(log: &[&Statement], uid: &str) -> impl Iterator<Item = Date> {
    let approvals = log.iter().filter_map(|statement| match statement {
        Statement::Approval(Approval::Approve(approval)) => Some(approval),
        _ => None,
    });

    let mut successors = BTreeSet::new();
    let mut unvisited = vec![uid];
    while let Some(predecessor) = unvisited.pop() {
        for approval in approvals.clone() {
            let supersedes = approval.supersedes.iter().any(|old| old == predecessor);
            if supersedes && successors.insert(&approval.uid) {
                unvisited.push(&approval.uid);
            }
        }
    }

    approvals
        .filter(move |approval| successors.contains(&approval.uid))
        .filter_map(|approval| day(&serde_json::from_slice(&approval.content).ok()?, "start"))
}

fn published_ends(log: &[&Statement], uid: &str) -> impl Iterator<Item = Date> {
    log.iter().filter_map(move |statement| {
        let Statement::Edit(edit) = statement else { return None };
        let (_, end) =
            edit.fields.iter().find(|(path, _)| edit.uid == uid && path == "fasti:policy/end")?;
        end.as_ref()?.to_json().as_str()?.parse().ok()
    })
}

fn day(event: &Object, name: &str) -> Option<Date> {
    event.get("fasti:policy")?[name].as_str()?.parse().ok()
}

/// Undoes what calendars add. Simulated policies have no text of their own, and are never published as tentative.
fn without_labels(delivery: &Delivery) -> Object {
    let mut event = delivery.event.clone();
    if let Some(title) = event.get("title").and_then(|title| title.as_str()?.split_once("] ")) {
        event.insert("title".into(), json!(title.1));
    }
    if event
        .get("description")
        .and_then(|text| text.as_str())
        .is_some_and(|text| text.starts_with("[Fasti]"))
    {
        event.shift_remove("description");
    }
    if event.get("status") == Some(&json!("tentative")) {
        event.insert("status".into(), json!("confirmed"));
    }
    event
}

/// Describes how a plain callback's last call differs from a policy's final state.
pub(super) fn outdated(
    subscription: &Subscription,
    all: &[PolicyView],
    policy: &PolicyView,
    last: Option<&Delivery>,
    is_revoked: bool,
) -> Option<String> {
    let filter = &subscription.filter;
    let follows_approvals = filter.approved || subscription.target.shows_effective();
    // `None` means that the callback must have a cancellation, or no call at all. An early return means no check.
    let expected = match policy.state {
        // Its successor has not started.
        _ if policy.superseded_by.is_some() && !policy.disputed => return None,
        PolicyState::Approved if follows_approvals => Some(&policy.approved[0].content),
        PolicyState::Superseded => return None,
        PolicyState::Rejected => None,
        _ if filter.approved => None,
        // A revoked policy stays canceled while it is proposed again (policies.md, "What calendars show").
        PolicyState::Proposed if follows_approvals && is_revoked => None,
        PolicyState::Withdrawn if is_revoked => None,
        // This state also follows a proposer's retraction, which ends nothing.
        PolicyState::Withdrawn => return None,
        _ if filter.types.len() < TYPES.len() => return None,
        _ => Some(&policy.content),
    };
    let expected = expected.filter(|event| !is_cancelled(event)).map(days_of_event);
    let stored = last.filter(|delivery| delivery.kind != "policy_cancel").map(days_of_call);

    // An approval that is concurrent with a supersession disputes it, but does not end it.
    let successor = all.iter().find(|other| policy.superseded_by.as_ref() == Some(&other.policy));
    if follows_approvals
        && let Some(successor) = successor
        && let Some([start, _]) = &expected
    {
        // The callback has either a cancellation, or days that end before the successor's.
        let [stored_start, stored_end] = stored.as_ref()?;
        let adopted = successor.approved.first().map(|version| &version.content);
        let takeover = adopted
            .filter(|event| !is_cancelled(event))
            .and_then(|event| event["fasti:policy"]["start"].as_str());
        let overlaps = takeover.is_some_and(|day| stored_end.as_str().is_none_or(|end| end >= day));
        return (stored_start != start || overlaps).then(|| {
            format!(
                "{} has {stored:?} for {}, superseded from {takeover:?}",
                subscription.name, policy.uid
            )
        });
    }

    (stored != expected).then(|| {
        format!("{} has {stored:?} for {}, not {expected:?}", subscription.name, policy.uid)
    })
}

/// A policy's first and last day. A missing one is null.
type Days = [Value; 2];

fn days_of_event(event: &Object) -> Days {
    ["start", "end"].map(|name| event["fasti:policy"][name].clone())
}

fn days_of_call(delivery: &Delivery) -> Days {
    ["start_date", "end_date"].map(|name| json!(delivery.payload)[name].clone())
}

fn is_cancelled(event: &Object) -> bool {
    event.get("status") == Some(&json!("cancelled"))
}
