//! An ordinary act is neither refused nor warned of.
//!
//! | Act | Provided that |
//! |---|---|
//! | Creating a policy, also as a draft or a proposal | Its days are in order |
//! | Correcting its title, text, limit or first day, or resending its values | It was published without approval, and has no amendment, successor, conflict or pending change |
//! | Amending its title or limit | The same, and the day is within its term |
//! | Proposing such a correction or amendment | The same, but it may be approved |
//! | Creating a public event, or correcting its title or text | It has no guests and no conflict, and a new one needs no room that others use |
//!
//! A handwritten history also treats each step as ordinary that has no answer for a question.

use jiff::civil::Date;
use serde_json::Value;

use super::resends::{Novelties, Novelty, Publication};
use super::{Fault, Findings, Rule};
use crate::histories::passages::{LIST, ORIGINAL, TEXT};
use crate::histories::step::{Actor, Fields, Office, ROOM, User, policy_uid};
use crate::histories::stored::{FROM, REVIEW, STATUS, Terms};
use crate::histories::world::{Response, World, day, items};

pub(crate) const REFUSED: Fault = Fault(Rule::OrdinaryActsPass, "a refusal");
pub(crate) const WARNED: Fault = Fault(Rule::OrdinaryActsPass, "a warning");

const CORRECTABLE: [&str; 5] = ["title", TEXT, LIST, "limit", "start_date"];
/// These warnings are about others' events, roles and systems, which the writer may not know.
const ABOUT_OTHERS: [&str; 3] = ["collision", "four_eyes", "not_delivered"];

/// Checks the response to an ordinary act.
pub(crate) fn check(response: &Response, findings: &mut Findings) {
    if !response.is_complete() || response.is_confirmed() {
        let evidence = format!("{} after confirming {:?}", response.text(), response.confirmed);
        return findings.add(REFUSED, evidence);
    }

    let codes = response.warning_codes();
    let about_others = codes.iter().filter(|code| ABOUT_OTHERS.contains(code)).count();
    if items(&response.json["warnings"]).len() > about_others {
        findings.add(WARNED, format!("{codes:?}: {}", response.warnings()));
    }
}

/// Whether a publication is ordinary. `policy` is the resource before it.
pub(crate) fn is_publication(
    world: &mut World,
    publication: &Publication<'_>,
    policy: &Value,
    novelties: &Novelties,
) -> bool {
    let Publication { by, kind, fields, has_time, .. } = *publication;
    let terms = Terms::of(&policy["content"]);
    if by.1 == User::Sam || has_time || !are_days_in_order(fields, &terms) {
        return false;
    }

    // A writer who did not ask for a review may want to know that the network requires one.
    let asks_for_review = fields.contains_key(REVIEW);
    let settings = world.get(by.0.operator(), "/v1/policy-settings");
    if settings["require_approval"] == true && !asks_for_review {
        return false;
    }
    if policy.is_null() {
        return kind == "policy_start"
            && fields.contains_key("start_date")
            && !fields.contains_key(FROM);
    }

    let is_correctable = match policy["stage"].as_str() {
        Some("published") => fields.get(REVIEW).is_none_or(|review| review == "proposal"),
        Some("approved") => fields.get(REVIEW).is_some_and(|review| review == "proposal"),
        _ => false,
    };
    let is_harmless = |(name, value): (&String, &Value)| {
        let is_edit = novelties.get(name) == Some(&Novelty::Edit);
        let is_correction = is_edit && CORRECTABLE.contains(&name.as_str());
        name == REVIEW || is_correction || terms.on(ORIGINAL, name) == *value
    };
    let has_plain_fields = match fields.get(FROM) {
        Some(from) => is_plain_amendment(fields, day(from), &terms),
        None => fields.iter().all(is_harmless),
    };

    ["policy_start", "policy_update"].contains(&kind)
        && is_correctable
        && is_simple(policy, &terms)
        && has_plain_fields
        && !has_conflict(world, by.0, &policy_uid(publication.policy))
}

/// Whether a save of an event that is no policy is ordinary. `body` is the event or a patch.
pub(crate) fn is_save(world: &mut World, by: Actor, uid: &str, body: &Value) -> bool {
    let stored = world.find(by, &format!("/v1/events/{uid}"));
    let is_plain = |event: &Value| {
        let is_public = event["privacy"].as_str().is_none_or(|privacy| privacy == "public");
        is_public && event["participants"].is_null() && event["status"] != "cancelled"
    };
    let is_kept = |(name, value): (&String, &Value)| {
        ["title", TEXT].contains(&name.as_str()) || stored[name] == *value
    };
    let is_correction = body.as_object().is_some_and(|fields| fields.iter().all(is_kept));

    let may_collide = stored.is_null() && !body["locations"].is_null() && is_room_used(world, by.0);

    by.1 != User::Sam
        && !may_collide
        && is_plain(&stored)
        && is_plain(body)
        && (stored.is_null() || is_correction)
        && !has_conflict(world, by.0, uid)
}

/// Whether the room has a booking, or is an event's location.
fn is_room_used(world: &mut World, office: Office) -> bool {
    let bookings = world.get(office.operator(), "/v1/bookings");
    let events = world.get(office.operator(), "/v1/events?limit=1000");
    !items(&bookings["bookings"]).is_empty() || events.to_string().contains(ROOM)
}

/// Whether a policy has one set of terms, and nothing that ends it but its last day.
fn is_simple(policy: &Value, terms: &Terms) -> bool {
    let is_canceled = !terms.on(ORIGINAL, STATUS).is_null();
    let has_open_work = policy["changed"] == true || policy["disputed"] == true;
    !terms.has_amendments() && !is_canceled && !has_open_work && policy["superseded_by"].is_null()
}

/// Whether it gives the title or the limit a new value, from a day after the first and up to the last.
fn is_plain_amendment(fields: &Fields, from: Option<Date>, stored: &Terms) -> bool {
    let last = day(&stored.on(ORIGINAL, "end_date"));
    let is_within_term = stored.first_day() < from && (last.is_none() || from <= last);

    let is_plain = |(name, value): (&String, &Value)| match name.as_str() {
        FROM | REVIEW => true,
        "title" | "limit" => !value.is_null() && stored.on(ORIGINAL, name) != *value,
        _ => false,
    };
    let has_value = fields.contains_key("title") || fields.contains_key("limit");
    is_within_term && has_value && fields.iter().all(is_plain)
}

fn are_days_in_order(fields: &Fields, stored: &Terms) -> bool {
    let [first, last] = ["start_date", "end_date"]
        .map(|name| fields.get(name).map_or_else(|| day(&stored.on(ORIGINAL, name)), day));
    last.is_none() || first <= last
}

fn has_conflict(world: &mut World, office: Office, uid: &str) -> bool {
    let list = world.find(office.operator(), &format!("/v1/conflicts?uid={uid}"));
    !items(&list["conflicts"]).is_empty()
}
