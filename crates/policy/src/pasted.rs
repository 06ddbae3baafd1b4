//! Recognizes the copies that calendar apps make of a policy's meeting or deadline.
//!
//! Apps give a pasted event a new UID, and many drop unknown properties. The description survives, with its line "Required by
//! policy ID."

use fasti_base::error::Object;
use fasti_calendar::Kind;
use fasti_calendar::ical::KEPT;
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::participant::PARTICIPANTS;
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_events::time_fields::{EXCLUDED, OF_OCCURRENCE, OF_SERIES};
use serde_json::Value;

use super::id::ID_BYTES_MAX;
use super::parts::{PART_OF, REQUIRED_BY, requirement};
use super::readable::without_label;

/// How many readings of one description are tried as a policy ID.
const IDS_MAX: usize = 32;

/// The IDs of the policies that an event may claim to be required by. An ID can contain periods, so a line has several readings.
pub fn claimed_ids(event: &Object) -> Vec<&str> {
    let claims = claims(text(event, "description")).map(|(_, id)| id);
    let linked = event.get(PART_OF).and_then(|link| link.get("policy")?.as_str());
    linked.into_iter().chain(claims).take(IDS_MAX).collect()
}

/// Whether an event differs from a policy's meeting or deadline only in its time, so that removing it loses nothing else.
pub fn is_plain_copy(event: &Object, original: &Object) -> bool {
    let mut patches = overrides::all(event).filter_map(|(_, patch)| patch.as_object());
    Kind::of(event) == Kind::Event
        && !Status::has_cancellation(event)
        && has_same_words(event, original, "title")
        && adds_nothing(event, original)
        && patches.all(|patch| adds_nothing(patch, original))
}

/// Whether an event, or the override of one occurrence, has no content that the original lacks.
fn adds_nothing(copy: &Object, original: &Object) -> bool {
    let adds_text = |name| !text(copy, name).is_empty() && !has_same_words(copy, original, name);
    if adds_text("title") || adds_text("description") {
        return false;
    }

    let has_known_places = places(copy).all(|name| places(original).any(|other| other == name));
    let has_additions = copy.contains_key(PARTICIPANTS) || copy.contains_key("links");
    has_known_places && !has_additions && Privacy::of(copy) == Privacy::Public
}

/// Compares a member's text without regard to whitespace, or to a label such as `[Proposed]`.
///
/// A copy can have another label than its original, as when an office that shares the calendar already knows of an approval.
fn has_same_words(one: &Object, other: &Object, name: &str) -> bool {
    let [one, other] = [one, other].map(|event| {
        let shown = text(event, name);
        without_label(shown, shown).split_whitespace()
    });
    one.eq(other)
}

/// The members that schedule an event and its occurrences.
pub fn schedule(event: &Object) -> Object {
    let mut schedule = event.clone();
    schedule.retain(|name, _| {
        OF_SERIES.contains(&name.as_str()) || [OVERRIDES, "timeZones"].contains(&name.as_str())
    });
    for patch in patches_mut(&mut schedule) {
        patch.retain(|name, _| OF_OCCURRENCE.contains(&name.as_str()) || name == EXCLUDED);
    }
    schedule
}

/// Makes a copy an ordinary event: removes its claim to be required by a policy, and the rooms of the `originals`.
pub fn detach(event: &mut Object, id: &str, originals: &[Object]) {
    let rooms = Vec::from_iter(originals.iter().flat_map(places));
    remove_claims(event, id);
    remove_rooms(event, &rooms);
    for patch in patches_mut(event) {
        remove_claims(patch, id);
        remove_rooms(patch, &rooms);
    }
    event.shift_remove(PART_OF);

    let has_place = event.contains_key("locations");
    // Preserved lines, such as an HTML description, would repeat the claim.
    if let Some(Value::Object(lines)) = event.get_mut(KEPT) {
        lines.retain(|key, versions| {
            let text = versions.to_string();
            let is_room = !has_place && key.ends_with("#LOCATION");
            !(is_room || text.contains(REQUIRED_BY) || text.contains(PART_OF))
        });
    }
}

/// Removes one policy's claims from the description of an event or an override.
fn remove_claims(event: &mut Object, id: &str) {
    let mut description = text(event, "description").to_owned();
    let own_claims = claims(&description).filter(|(_, claimed)| *claimed == id);
    let starts = Vec::from_iter(own_claims.map(|(start, _)| start));
    if starts.is_empty() {
        return;
    }

    let length = requirement(id).len();
    for start in starts.into_iter().rev() {
        description.replace_range(start..start + length, "");
    }
    match description.trim() {
        "" => event.shift_remove("description"),
        rest => event.insert("description".into(), rest.into()),
    };
}

fn remove_rooms(event: &mut Object, rooms: &[&str]) {
    let Some(Value::Object(locations)) = event.get_mut("locations") else { return };
    locations.retain(|_, place| place["name"].as_str().is_none_or(|name| !rooms.contains(&name)));
    if locations.is_empty() {
        event.shift_remove("locations");
    }
}

/// The offset and the policy ID of each requirement that begins a line or an HTML element.
fn claims(description: &str) -> impl Iterator<Item = (usize, &str)> {
    let starts = description.match_indices(REQUIRED_BY).map(|(start, _)| start);
    let starts = starts.filter(|start| *start == 0 || description[..*start].ends_with(['\n', '>']));
    starts.flat_map(move |start| {
        let rest = &description[start + REQUIRED_BY.len()..];
        // An ID ends at any period before whitespace, an HTML tag or the end of the text.
        let ends = rest.char_indices().take_while(|(at, _)| *at <= ID_BYTES_MAX);
        let is_end = move |(at, letter): &(usize, char)| {
            let next = || rest[at + 1..].chars().next();
            *letter == '.' && next().is_none_or(|next| next.is_whitespace() || next == '<')
        };
        ends.filter(is_end).map(move |(end, _)| (start, &rest[..end]))
    })
}

fn patches_mut(event: &mut Object) -> impl Iterator<Item = &mut Object> {
    let all = event.get_mut(OVERRIDES).and_then(Value::as_object_mut).into_iter().flatten();
    all.filter_map(|(_, patch)| patch.as_object_mut())
}

fn places(event: &Object) -> impl Iterator<Item = &str> {
    let all = event.get("locations").and_then(Value::as_object).into_iter().flatten();
    all.filter_map(|(_, place)| place["name"].as_str())
}

fn text<'a>(event: &'a Object, name: &str) -> &'a str {
    event.get(name).and_then(Value::as_str).unwrap_or_default()
}
