//! Converts the iCalendar properties that are not times to JSCalendar members: texts, statuses, links, participants and
//! the location.
//!
//! `reading` calls [`property`] for each line of a component. `writing` uses the same tables in the other direction.
//!
//! JSCalendar keeps links and participants in maps, and iCalendar has no keys for them. A key therefore comes from the
//! line's `JSID` parameter, or else is a hash of its value.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use crate::ical::lines::{Component, Line};
use crate::ical::values::{self, Clock};
use crate::object::Object;

/// Pairs of an iCalendar name and its JSCalendar equivalent.
type Names = &'static [(&'static str, &'static str)];

const STATUS: Names =
    &[("CONFIRMED", "confirmed"), ("TENTATIVE", "tentative"), ("CANCELLED", "cancelled")];
const PROGRESS: Names = &[
    ("NEEDS-ACTION", "needs-action"),
    ("COMPLETED", "completed"),
    ("IN-PROCESS", "in-process"),
    ("CANCELLED", "cancelled"),
];
/// From the least to the most private.
pub(super) const CLASS: Names =
    &[("PUBLIC", "public"), ("PRIVATE", "private"), ("CONFIDENTIAL", "secret")];
const TRANSP: Names = &[("OPAQUE", "busy"), ("TRANSPARENT", "free")];

/// The properties with a fixed set of values: each one's name, its JSCalendar member, and its values.
pub(in crate::ical) fn enumerated(is_task: bool) -> [(&'static str, &'static str, Names); 3] {
    let status = match is_task {
        true => ("STATUS", "progress", PROGRESS),
        false => ("STATUS", "status", STATUS),
    };
    [status, ("CLASS", "privacy", CLASS), ("TRANSP", "freeBusyStatus", TRANSP)]
}

/// The text properties, with their members.
pub(in crate::ical) const TEXTS: [(&str, &str); 3] =
    [("SUMMARY", "title"), ("DESCRIPTION", "description"), ("COLOR", "color")];
/// The numeric properties, with their members and maximum values.
pub(in crate::ical) const NUMBERS: [(&str, &str, i64); 3] = [
    ("PRIORITY", "priority", 9),
    ("SEQUENCE", "sequence", i64::MAX),
    ("PERCENT-COMPLETE", "percentComplete", 100),
];

/// Adds one line's value to `object`. Skips unknown properties and invalid values.
pub(super) fn property(line: &Line, clock: &Clock, is_task: bool, object: &mut Object) {
    let value = line.value.trim();
    if let Some((_, member)) = TEXTS.iter().find(|(name, _)| *name == line.name) {
        object.entry(*member).or_insert_with(|| values::text(&line.value).into());
    } else if let Some((_, member, most)) = NUMBERS.iter().find(|(name, ..)| *name == line.name) {
        let number = value.parse::<i64>().ok().filter(|number| (0..=*most).contains(number));
        if let Some(number) = number {
            object.insert((*member).to_owned(), json!(number));
        }
    } else if let Some((_, member, names)) =
        enumerated(is_task).iter().find(|(name, ..)| *name == line.name)
    {
        // RFC 5545, section 3.8.1.3: an unknown class counts as private.
        let if_unknown = (line.name == "CLASS").then_some("private");
        if let Some(meaning) = meaning(names, value).or(if_unknown) {
            object.insert((*member).to_owned(), json!(meaning));
        }
    } else {
        other_property(line, clock, object);
    }
}

/// Converts the properties that add an item to a map, and a task's time of completion.
fn other_property(line: &Line, clock: &Clock, object: &mut Object) {
    let value = line.value.trim();
    let mut add = |member: &str, id: String, value: Value| {
        if let Value::Object(map) = object.entry(member).or_insert_with(|| json!({})) {
            map.insert(id, value);
        }
    };
    match &*line.name {
        "CATEGORIES" => {
            for keyword in values::texts(&line.value) {
                let keyword = keyword.trim();
                if !keyword.is_empty() {
                    add("keywords", keyword.to_owned(), json!(true));
                }
            }
        }
        "RELATED-TO" if !value.is_empty() => {
            let relation = line.param("RELTYPE").unwrap_or("PARENT").to_ascii_lowercase();
            let related = json!({"@type": "Relation", "relation": {relation: true}});
            add("relatedTo", values::text(value), related);
        }
        "URL" if !value.is_empty() => {
            add(
                "links",
                "url".into(),
                json!({"@type": "Link", "href": value, "rel": "describedby"}),
            );
        }
        "ATTACH" if !value.is_empty() => {
            let href = attachment_href(line);
            add("links", id_of(line, &href), attachment(line, &href));
        }
        "CONFERENCE" if !value.is_empty() => {
            add("virtualLocations", id_of(line, value), conference(line));
        }
        "ORGANIZER" | "ATTENDEE" if !value.is_empty() => participant(line, object),
        "COMPLETED" => {
            let when = values::when(value).filter(|when| when.is_utc || clock.is_utc);
            let at = when.map(|when| format!("{}Z", values::local(when.at)));
            object.extend(at.map(|at| ("progressUpdated".to_owned(), json!(at))));
        }
        _ => {}
    }
}

fn attachment(line: &Line, href: &str) -> Value {
    let mut link = json!({"@type": "Link", "href": href, "rel": "enclosure"});
    if let Some(content_type) = line.param("FMTTYPE") {
        link["contentType"] = json!(content_type);
    }
    if let Some(file_name) = line.param("FILENAME") {
        link["title"] = json!(file_name);
    }
    if let Some(size) = line.param("SIZE").and_then(|size| size.parse::<u64>().ok()) {
        link["size"] = json!(size);
    }
    link
}

fn conference(line: &Line) -> Value {
    let mut place = json!({"@type": "VirtualLocation", "uri": line.value.trim()});
    if let Some(label) = line.param("LABEL") {
        place["name"] = json!(label);
    }
    let features: Map<String, Value> = line
        .params_of("FEATURE")
        .map(|feature| (feature.to_ascii_lowercase(), json!(true)))
        .collect();
    if !features.is_empty() {
        place["features"] = Value::Object(features);
    }
    place
}

/// The key of an item in a map: the line's `JSID`, or else a hash of its value, so that every node derives the same.
fn id_of(line: &Line, value: &str) -> String {
    match line.param("JSID").filter(|id| is_id(id)) {
        Some(id) => id.to_owned(),
        None => hashed(value),
    }
}

/// The ID that an `ATTACH` line has among its event's `links`.
pub fn attachment_id(line: &Line) -> String {
    id_of(line, &attachment_href(line))
}

fn attachment_href(line: &Line) -> String {
    let kind = line.param("FMTTYPE");
    let value = line.value.trim();
    match line.param("ENCODING").is_some_and(|encoding| encoding.eq_ignore_ascii_case("BASE64")) {
        true => format!("data:{};base64,{value}", kind.unwrap_or("application/octet-stream")),
        false => value.to_owned(),
    }
}

/// The default key for a value: 8 hexadecimal digits.
pub(in crate::ical) fn hashed(value: &str) -> String {
    hex::encode(&Sha256::digest(value.as_bytes())[..4])
}

/// Whether a text is valid as a key (RFC 8984, section 1.4.1).
pub(super) fn is_id(text: &str) -> bool {
    (1..=255).contains(&text.len())
        && text.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
}

/// The kinds of participants.
pub(in crate::ical) const PARTICIPANT_KINDS: Names = &[
    ("INDIVIDUAL", "individual"),
    ("GROUP", "group"),
    ("RESOURCE", "resource"),
    ("ROOM", "location"),
];
/// The roles of participants, other than plain attendance.
pub(in crate::ical) const PARTICIPANT_ROLES: Names =
    &[("CHAIR", "chair"), ("OPT-PARTICIPANT", "optional"), ("NON-PARTICIPANT", "informational")];
/// The replies of participants.
pub(in crate::ical) const PARTICIPATION_STATUSES: Names = &[
    ("NEEDS-ACTION", "needs-action"),
    ("ACCEPTED", "accepted"),
    ("DECLINED", "declined"),
    ("TENTATIVE", "tentative"),
    ("DELEGATED", "delegated"),
];
/// Parameters that name other participants.
pub(in crate::ical) const PARTICIPANT_PARAMS: Names =
    &[("DELEGATED-TO", "delegatedTo"), ("DELEGATED-FROM", "delegatedFrom"), ("MEMBER", "memberOf")];

/// The JSCalendar equivalent of an iCalendar name, such as `location` for `ROOM`.
fn meaning(names: Names, name: &str) -> Option<&'static str> {
    names.iter().find(|(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, meaning)| *meaning)
}

/// Derives a participant's default ID from an address such as `mailto:anna@example.org`, ignoring ASCII case.
pub fn participant_id(address: &str) -> String {
    hashed(&address.to_ascii_lowercase())
}

/// Converts an ORGANIZER or ATTENDEE line. Both lines of one person add to the same participant.
fn participant(line: &Line, object: &mut Object) {
    let address = line.value.trim();
    let id = id_of(line, &address.to_ascii_lowercase());
    let is_organizer = line.name == "ORGANIZER";
    if is_organizer {
        object.insert("replyTo".into(), json!({"imip": address}));
    }
    let Value::Object(all) = object.entry("participants").or_insert_with(|| json!({})) else {
        return;
    };
    let known = all.entry(id).or_insert_with(
        || json!({"@type": "Participant", "sendTo": {"imip": address}, "roles": {}}),
    );

    let stated_role = line.param("ROLE").and_then(|name| meaning(PARTICIPANT_ROLES, name));
    let roles = &mut known["roles"];
    match stated_role {
        _ if is_organizer => roles["owner"] = json!(true),
        Some("informational") => roles["informational"] = json!(true),
        _ => {
            roles["attendee"] = json!(true);
            // A chair or an optional participant attends too.
            if let Some(role) = stated_role {
                roles[role] = json!(true);
            }
        }
    }

    for (param, member) in [("CN", "name"), ("LANGUAGE", "language"), ("EMAIL", "email")] {
        if let Some(text) = line.param(param) {
            known[member] = json!(text);
        }
    }
    if let Some(sender) = line.param("SENT-BY") {
        known["invitedBy"] = json!(participant_id(sender));
    }
    if !is_organizer {
        attendee_params(line, known);
    }
}

/// Converts the parameters that only an ATTENDEE line has (RFC 5545, section 3.8.4.1).
fn attendee_params(line: &Line, participant: &mut Value) {
    if let Some(kind) = line.param("CUTYPE").and_then(|name| meaning(PARTICIPANT_KINDS, name)) {
        participant["kind"] = json!(kind);
    }
    if let Some(status) =
        line.param("PARTSTAT").and_then(|name| meaning(PARTICIPATION_STATUSES, name))
    {
        participant["participationStatus"] = json!(status);
    }
    if line.param("RSVP").is_some_and(|flag| flag.eq_ignore_ascii_case("TRUE")) {
        participant["expectReply"] = json!(true);
    }

    for (param, member) in PARTICIPANT_PARAMS {
        let addresses = line.params_of(param).filter(|address| !address.is_empty());
        let ids: BTreeMap<String, bool> =
            addresses.map(|address| (participant_id(address), true)).collect();
        if !ids.is_empty() {
            participant[*member] = json!(ids);
        }
    }
}

/// The id of the place that LOCATION and GEO describe.
pub(in crate::ical) const LOCATION_ID: &str = "1";

/// Converts LOCATION and GEO, which together describe one place.
pub(super) fn location(component: &Component, object: &mut Object) {
    let name = component.line("LOCATION").filter(|line| !line.value.trim().is_empty());
    let geo = component.line("GEO").and_then(|line| {
        let (lat, long) = line.value.trim().split_once(';')?;
        let number = |text: &str| text.trim().parse::<f64>().is_ok_and(f64::is_finite);
        (number(lat) && number(long)).then(|| format!("geo:{},{}", lat.trim(), long.trim()))
    });
    if name.is_none() && geo.is_none() {
        return;
    }
    let id = name.and_then(|line| line.param("JSID")).filter(|id| is_id(id)).unwrap_or(LOCATION_ID);
    let mut place = json!({"@type": "Location"});
    if let Some(line) = name {
        place["name"] = values::text(&line.value).into();
    }
    if let Some(geo) = geo {
        place["coordinates"] = json!(geo);
    }
    object.insert("locations".into(), Value::from_iter([(id, place)]));
}
