//! Finds a person in an event, and removes them from it when their data is erased.
//!
//! The person is removed from the participants and from the preserved lines, which the event stores in groups. An
//! override's keys can be paths, such as `participants/1/name`.

use fasti_base::error::{CommandError, Object};
use fasti_base::names::Names;
use fasti_calendar::ical::KEPT;
use serde_json::Value;

use super::event::{self, Flat};

/// Precedes a resource's ID where a search for a person lists it among events.
pub const RESOURCE_UIDS: &str = "fasti:resource/";

/// Properties with fixed vocabularies. `Europe/Sofia` does not mention Sofia.
const VOCABULARY: [&str; 9] = [
    "@type",
    "color",
    "freeBusyStatus",
    "participationStatus",
    "privacy",
    "recurrenceRules",
    "status",
    "timeZone",
    "timeZones",
];

/// The participants anywhere in a value, including those of single occurrences.
pub fn participants(value: &Value) -> Vec<&Value> {
    let mut found = Vec::new();
    for (key, inner) in value.as_object().into_iter().flatten() {
        if key == "participants" {
            found.extend(inner.as_object().into_iter().flat_map(Object::values));
        } else if key.starts_with("participants/") {
            found.push(inner);
        } else {
            found.extend(participants(inner));
        }
    }
    found
}

/// A participant's name and addresses.
pub fn identifiers(participant: &Value) -> impl Iterator<Item = &str> {
    let uris = participant["sendTo"].as_object().into_iter().flat_map(Object::values);
    let addresses = uris.filter_map(Value::as_str).filter(|uri| uri.contains('@'));
    let addresses = addresses.map(|uri| uri.split_once(':').map_or(uri, |(_, address)| address));
    ["name", "email"].into_iter().filter_map(|key| participant[key].as_str()).chain(addresses)
}

/// A search for one person within one event.
pub struct Search<'a> {
    person: &'a Names,
    /// The person's names, and those that this event gives them.
    aliases: Names,
    /// The names of the event's other participants.
    others: Names,
}

impl<'a> Search<'a> {
    /// Collects the names and addresses that the event gives the person, and those of its other participants.
    pub fn new(person: &'a Names, event: &Value) -> Self {
        let mut search = Self { person, aliases: person.clone(), others: Names::default() };
        for participant in participants(event) {
            let names = if search.is_person(participant) {
                &mut search.aliases
            } else {
                &mut search.others
            };
            identifiers(participant).for_each(|name| names.add(name));
        }
        search
    }

    /// A search for only these names, without any that an event gives the person or its other participants.
    pub fn without_event(person: &'a Names) -> Self {
        Self::new(person, &Value::Null)
    }

    /// Whether any text in a value names the person. Properties with fixed vocabularies are skipped.
    pub fn mentions(&self, value: &Value) -> bool {
        match value {
            Value::String(text) => self.is_in(text),
            Value::Array(items) => items.iter().any(|item| self.mentions(item)),
            Value::Object(object) => {
                object.iter().any(|(key, inner)| self.member_mentions(key, inner))
            }
            _ => false,
        }
    }

    /// Whether the rest of the event names the person only by the display name of a removed participant, so that no
    /// later search would find it.
    pub fn would_lose(&self, rest: &Value) -> bool {
        self.mentions(rest) && !Search::new(self.person, rest).mentions(rest)
    }

    /// Whether a text names the person, and is not an iCalendar line about a time zone.
    pub fn is_in(&self, text: &str) -> bool {
        let is_zone_line = || {
            let head = text.split(':').next().unwrap_or_default();
            head.contains("TZID") || head == "X-WR-TIMEZONE"
        };
        !self.aliases.find(text, &self.others).is_empty() && !is_zone_line()
    }

    /// The event without the person. Free text stays, because it may refer to a namesake.
    pub fn remove(&self, fields: &Flat) -> Result<Flat, CommandError> {
        let before = event::unflatten(fields);
        let mut event = before.clone();

        let ids = self.remove_participants(&mut event, &[]);
        for patch in members(&mut event, "recurrenceOverrides") {
            self.remove_participants(patch, &ids);
        }
        if let Some(Value::Object(groups)) = event.get_mut(KEPT) {
            groups.retain(|_, group| !self.mentions(group) || self.remove_lines(group));
        }

        if event == before { Ok(fields.clone()) } else { event::flatten(&event) }
    }

    fn member_mentions(&self, key: &str, value: &Value) -> bool {
        match (key, value) {
            // These sets hold their words as keys.
            ("keywords" | "categories", Value::Object(words)) => {
                words.keys().any(|word| self.is_in(word))
            }
            _ if VOCABULARY.contains(&key) => false,
            _ => {
                let may_be_name_or_address = key.contains(['@', ' ']);
                let key_mentions = may_be_name_or_address && self.is_in(key);
                key_mentions || self.mentions(value)
            }
        }
    }

    fn is_person(&self, participant: &Value) -> bool {
        identifiers(participant).any(|name| self.person.contains(name))
    }

    /// Edits an event, or an override given the IDs removed from its series. Returns the removed IDs.
    fn remove_participants(&self, object: &mut Object, inherited: &[String]) -> Vec<String> {
        let mut ids = Vec::new();
        if let Some(Value::Object(all)) = object.get_mut("participants") {
            ids.extend(all.iter().filter(|(_, one)| self.is_person(one)).map(|(id, _)| id.clone()));
            all.retain(|id, _| !ids.contains(id));
        }
        for other in members(object, "participants") {
            remove_references(other, &ids);
        }

        // Besides `replyTo`, this removes an override's paths that add the person or change their fields.
        object.retain(|key, value| match &event::keys(key).collect::<Vec<_>>()[..] {
            [first, ..] if first == "replyTo" => !self.mentions(value),
            [first, _] if first == "participants" && value.is_object() => !self.is_person(value),
            [first, id, ..] if first == "participants" => !inherited.contains(id),
            _ => true,
        });
        ids
    }

    /// Removes the lines that name the person from a group, which pairs the received lines with those that Fasti generates
    /// for them. Returns whether the pair is still usable.
    fn remove_lines(&self, group: &mut Value) -> bool {
        let Some([Value::Array(received), Value::Array(generated)]) =
            group.as_array_mut().map(Vec::as_mut_slice)
        else {
            return false;
        };
        let remove = |lines: &mut Vec<Value>| {
            let before = lines.len();
            lines.retain(|line| !self.mentions(line));
            before - lines.len()
        };
        let is_unknown_property = generated.is_empty();
        let removed_received = remove(received);
        let removed_generated = remove(generated);
        let still_match = is_unknown_property || removed_received == removed_generated;
        still_match && !received.is_empty()
    }
}

/// Removes a participant's references to the participants with these IDs.
fn remove_references(participant: &mut Object, ids: &[String]) {
    let is_removed = |value: &Value| ids.iter().any(|id| value.as_str() == Some(id));
    participant.retain(|key, value| !(key == "invitedBy" && is_removed(value)));
    for key in ["delegatedTo", "delegatedFrom", "memberOf"] {
        if let Some(Value::Object(references)) = participant.get_mut(key) {
            references.retain(|id, _| !ids.contains(id));
        }
    }
}

/// The objects in the map under `key`.
fn members<'a>(object: &'a mut Object, key: &str) -> Vec<&'a mut Object> {
    let map = object.get_mut(key).and_then(Value::as_object_mut);
    map.into_iter().flat_map(Object::values_mut).filter_map(Value::as_object_mut).collect()
}
