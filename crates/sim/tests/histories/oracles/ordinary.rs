//! An ordinary act is neither refused nor warned of.
//!
//! | Act | Provided that |
//! |---|---|
//! | Creating a policy, also as a draft or a proposal | Its days are in order |
//! | Correcting its title, text, limit or first day, or resending its values | It was published without approval, and has no amendment, successor, conflict or pending change |
//! | Amending its title or limit | The same, and the day is within its term |
//! | Proposing such a correction or amendment | The same, but it may be approved |
//! | Creating a public event, or correcting its title or text | It has no guests and no conflict |
//!
//! A new event that names the room while another event uses it may be asked about that, and about nothing else.
//!
//! A handwritten history also treats each step as ordinary that has no answer for a question.

use std::ops::Range;

use jiff::civil::{Date, DateTime};
use jiff::{SignedDuration, Span, Timestamp, ToSpan as _};
use serde_json::Value;

use super::resends::{Novelties, Novelty, Publication};
use super::{Fault, Findings, Rule};
use crate::histories::passages::{LIST, ORIGINAL, TEXT};
use crate::histories::step::{Actor, Fields, Office, ROOM, User, ZONE, policy_uid};
use crate::histories::stored::{FROM, REVIEW, STATUS, Terms};
use crate::histories::world::{Response, World, day, items, text};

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
    check_warnings(response, findings);
}

/// Checks the response to an ordinary save that [`takes_used_room`].
pub(crate) fn check_in_used_room(response: &Response, findings: &mut Findings) {
    let mut asked: Vec<&str> = response.confirmed.iter().map(String::as_str).collect();
    if response.is_question() {
        asked.extend(response.warning_codes());
    }

    let is_about_room = !asked.is_empty() && asked.iter().all(|code| *code == "room_taken");
    match (is_about_room, response.is_complete()) {
        (true, true) => check_warnings(response, findings),
        // The writer gave up.
        (true, false) if response.is_question() => {}
        _ => check(response, findings),
    }
}

fn check_warnings(response: &Response, findings: &mut Findings) {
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

    by.1 != User::Sam
        && is_plain(&stored)
        && is_plain(body)
        && (stored.is_null() || is_correction)
        && !has_conflict(world, by.0, uid)
}

/// Whether a new event names the room at a time when another event uses it, with the room's buffers between them.
pub(crate) fn takes_used_room(world: &mut World, by: Actor, uid: &str, event: &Value) -> bool {
    if !names_room(event) || !world.find(by, &format!("/v1/events/{uid}")).is_null() {
        return false;
    }
    let resources = world.get(by.0.operator(), "/v1/resources");
    let Some(room) = items(&resources["resources"]).iter().find(|room| room["name"] == ROOM) else {
        return false;
    };
    let buffers = ["before", "after"].map(|side| room["terms"][side].as_i64().unwrap());
    let gap = SignedDuration::from_secs(buffers.iter().sum());

    let wanted = times_of(event);
    let uses = uses_of_room(world, by.0, &(wanted[0].start..wanted[wanted.len() - 1].end));
    let overlap = |one: &Range<Timestamp>, other: &Range<Timestamp>| {
        one.start < other.end + gap && other.start < one.end + gap
    };
    wanted.iter().any(|time| uses.iter().any(|used| overlap(time, used)))
}

fn names_room(event: &Value) -> bool {
    let mut places = event["locations"].as_object().into_iter().flatten();
    places.any(|(_, place)| place["name"] == ROOM)
}

/// The times of a new event that names the room. Histories write those as single events, or as a number of weeks.
fn times_of(event: &Value) -> Vec<Range<Timestamp>> {
    let start: DateTime = text(&event["start"]).parse().unwrap();
    let length: Span = text(&event["duration"]).parse().unwrap();
    let rule = &event["recurrenceRules"][0];
    assert!(rule.is_null() || rule["frequency"] == "weekly", "{rule}");
    let weeks = if rule.is_null() { 1 } else { rule["count"].as_i64().unwrap() };

    let time = |week: i64| {
        let begin = (start + week.weeks()).in_tz(text(&event["timeZone"])).unwrap();
        begin.timestamp()..(&begin + length).timestamp()
    };
    (0..weeks).map(time).collect()
}

/// The room's bookings, and the occurrences near a range that have it as their location.
fn uses_of_room(
    world: &mut World,
    office: Office,
    near: &Range<Timestamp>,
) -> Vec<Range<Timestamp>> {
    let instant = |value: &Value| text(value).parse::<Timestamp>().unwrap();
    let mut uses = Vec::new();

    let list = world.get(office.operator(), &format!("/v1/bookings?resource={ROOM}"));
    for booking in items(&list["bookings"]) {
        if ["tentative", "settled"].contains(&text(&booking["state"])) {
            uses.push(instant(&booking["start"])..instant(&booking["end"]));
        }
    }

    // An all-day event takes the day of the room's office.
    let zone = world.room_owner.map_or(ZONE, Office::zone);
    let from = (near.start - 48.hours()).strftime("%F");
    let to = (near.end + 48.hours()).strftime("%F");
    let path = format!("/v1/events?expand=true&limit=10000&zone={zone}&from={from}&to={to}");
    let agenda = world.get(office.operator(), &path);
    for occurrence in items(&agenda["occurrences"]) {
        let series = items(&agenda["events"]).iter().find(|view| view["uid"] == occurrence["uid"]);
        let event = occurrence.get("event").unwrap_or(&series.unwrap()["event"]);
        if names_room(event) && event["status"] != "cancelled" {
            uses.push(instant(&occurrence["starts_at"])..instant(&occurrence["ends_at"]));
        }
    }
    uses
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
