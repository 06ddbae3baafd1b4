//! Maps iCalendar components and properties to JSCalendar. `kept` preserves the unmapped ones.
//!
//! An event has a main component, and one more for each changed occurrence. Each of those becomes an *override*: a
//! patch in `recurrenceOverrides`, whose key is the occurrence's original start. A [`Clock`] is the zone of an event's
//! start, to which all its other times are converted.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use super::Problem;
use super::lines::{Component, Line};
use super::values::{self, Clock, When};
use super::zones::{Named, Zones};
use crate::normalize::normalize_rule;
use crate::object::{ADDED, Kind, Object, RANGE, THIS_AND_FUTURE};
use crate::patch::NOT_OVERRIDDEN;
use crate::zone::Zone;

/// One converted component, without the overrides from other components.
pub(super) struct Read {
    pub(super) object: Object,
    pub(super) clock: Clock,
}

/// Converts an event or task with its overrides. Unreadable parts are added to `problems`.
///
/// Fails only if the main component has no usable start.
pub(super) fn event(
    main: &Component,
    overrides: &[&Component],
    zones: &Zones<'_>,
    problems: &mut Vec<Problem>,
) -> Result<Object, Problem> {
    zones.begin(main);
    let Read { mut object, clock } = component(main, zones, problems)?;
    let mut patches = match object.remove("recurrenceOverrides") {
        Some(Value::Object(patches)) => patches,
        _ => Object::new(),
    };
    for occurrence in overrides {
        let Some(id) = recurrence_id(occurrence, &clock, zones) else {
            problems.push(problem(occurrence, "RECURRENCE-ID is not a valid date".into()));
            continue;
        };
        // Thunderbird leaves an override in the file when its occurrence is deleted later.
        let is_excluded = patches.get(&id).is_some_and(|patch| patch.get("excluded").is_some());
        if is_excluded && occurrence.sequence() < main.sequence() {
            continue;
        }
        match component(occurrence, zones, problems) {
            Ok(other) => {
                let mut patch = patch(&object, other.object, &id);
                if privacy_rank(occurrence) > privacy_rank(main) {
                    patch.insert("privacy".into(), json!(CLASS[privacy_rank(occurrence)].1));
                }
                if is_this_and_future(occurrence) {
                    patch.insert(RANGE.into(), json!(THIS_AND_FUTURE));
                }
                // An RDATE added this occurrence.
                if patches.get(&id).is_some_and(|patch| patch.get("excluded").is_none()) {
                    patch.insert(ADDED.into(), json!(true));
                }
                patches.insert(id.clone(), Value::Object(patch));
            }
            Err(why) => problems.push(why),
        }
    }
    // An occurrence can't be more private than its series (RFC 8984, section 4.3.5), so the series takes the strictest class.
    // Unreadable occurrences count too, because their lines are preserved.
    let strictest = overrides.iter().map(|occurrence| privacy_rank(occurrence)).max();
    if let Some(rank) = strictest.filter(|rank| *rank > privacy_rank(main)) {
        object.insert("privacy".into(), json!(CLASS[rank].1));
    }
    if !patches.is_empty() {
        object.insert("recurrenceOverrides".into(), Value::Object(patches));
    }
    if let Some(id) = recurrence_id(main, &clock, zones) {
        object.insert("recurrenceId".into(), json!(id));
    }
    zones.define(&mut object);
    Ok(object)
}

/// The position of a component's class in [`CLASS`]. An unknown class counts as private.
fn privacy_rank(component: &Component) -> usize {
    component.line("CLASS").map_or(0, |line| {
        CLASS.iter().position(|(name, _)| line.value.trim().eq_ignore_ascii_case(name)).unwrap_or(1)
    })
}

/// Which occurrence a component describes, on the clock of the series.
pub(super) fn recurrence_id(
    component: &Component,
    clock: &Clock,
    zones: &Zones<'_>,
) -> Option<String> {
    let line = component.line("RECURRENCE-ID")?;
    Some(values::local(on_clock(line, values::when(&line.value)?, clock, zones)))
}

/// Whether an override also applies to all later occurrences.
fn is_this_and_future(component: &Component) -> bool {
    let range = component.line("RECURRENCE-ID").and_then(|line| line.param("RANGE"));
    range.is_some_and(|range| range.eq_ignore_ascii_case("THISANDFUTURE"))
}

/// The patch that turns the series' occurrence `id` into `other`.
fn patch(series: &Object, other: Object, id: &str) -> Object {
    let mut patch = Object::new();
    let start = other.get("start");
    if start.is_some_and(|start| start != id) {
        patch.insert("start".into(), json!(start));
    }
    if other.get("timeZone") != series.get("timeZone") {
        patch.insert("timeZone".into(), json!(other.get("timeZone")));
    }
    // The start and its time zone are above.
    let patched = |name: &&String| {
        let name = name.as_str();
        !NOT_OVERRIDDEN.contains(&name) && !matches!(name, "start" | "timeZone")
    };
    for name in series.keys().filter(patched) {
        if !other.contains_key(name) {
            patch.insert(name.clone(), Value::Null);
        }
    }
    for (name, value) in other.iter().filter(|(name, _)| patched(name)) {
        difference(&mut patch, name, series.get(name), value);
    }
    patch
}

/// Adds the changes from `from` to `to`. Nonempty objects are compared member by member.
fn difference(patch: &mut Object, path: &str, from: Option<&Value>, to: &Value) {
    match (from, to) {
        (Some(from), to) if from == to => {}
        (Some(Value::Object(from)), Value::Object(to)) if !from.is_empty() && !to.is_empty() => {
            let inside =
                |name: &str| format!("{path}/{}", name.replace('~', "~0").replace('/', "~1"));
            for name in from.keys().filter(|name| !to.contains_key(*name)) {
                patch.insert(inside(name), Value::Null);
            }
            for (name, value) in to {
                difference(patch, &inside(name), from.get(name), value);
            }
        }
        _ => {
            patch.insert(path.to_owned(), to.clone());
        }
    }
}

fn problem(component: &Component, reason: String) -> Problem {
    Problem { line: component.at, reason }
}

fn component(
    component: &Component,
    zones: &Zones<'_>,
    problems: &mut Vec<Problem>,
) -> Result<Read, Problem> {
    let kind = Kind::of_component(&component.name).unwrap_or(Kind::Event);
    let is_task = kind == Kind::Task;
    let mut object = Object::new();
    object.insert("@type".into(), json!(kind.name()));
    let mut reasons = Vec::new();
    let clock = times(component, zones, kind, &mut object, &mut reasons)
        .map_err(|reason| problem(component, reason))?;
    // The organizer comes first, so that an ATTENDEE line for the same person wins, wherever it is in the file.
    let organizers = component.lines_of("ORGANIZER");
    for line in organizers.chain(component.lines.iter().filter(|line| line.name != "ORGANIZER")) {
        property(line, &clock, is_task, &mut object);
    }
    location(component, &mut object);
    recurrence_rules(component, &clock, &mut object, &mut reasons);
    recurrence_dates(component, &clock, zones, &mut object, &mut reasons);
    problems.extend(reasons.into_iter().map(|reason| problem(component, reason)));
    let alerts = alarms(component).into_iter().map(|(id, _, alert)| (id, alert)).collect();
    put_map(&mut object, "alerts", alerts);
    Ok(Read { object, clock })
}

fn put_map(object: &mut Object, name: &str, map: Map<String, Value>) {
    if !map.is_empty() {
        object.insert(name.into(), Value::Object(map));
    }
}

// ---- Times ----

/// The zone in a line's TZID, which does not apply to dates and UTC times.
fn named_zone(line: &Line, when: When, zones: &Zones<'_>) -> Option<Named> {
    if when.is_utc || when.is_date {
        return None;
    }
    zones.find(&line.tzid()?)
}

/// Converts a line's time to the event's clock, from whichever zone the line names.
fn on_clock(line: &Line, when: When, clock: &Clock, zones: &Zones<'_>) -> jiff::civil::DateTime {
    let own = named_zone(line, when, zones).map(|found| found.zone);
    match (own, &clock.zone) {
        (Some(own), Some(zone)) if own.name() != zone.name() => {
            own.to_timestamp(when.at).map_or(when.at, |at| zone.to_local(at))
        }
        _ => clock.local(when),
    }
}

/// Converts the start, the zone and the end. Returns the clock of the start.
fn times(
    component: &Component,
    zones: &Zones<'_>,
    kind: Kind,
    object: &mut Object,
    problems: &mut Vec<String>,
) -> Result<Clock, String> {
    let is_task = kind == Kind::Task;
    let no_date =
        |line: &Line| format!("{} is not a valid date: {:?}", line.name, shortened(&line.value));
    let mut when_of = |name: &str| {
        let line = component.line(name)?;
        let when = values::when(&line.value);
        if when.is_none() {
            problems.push(no_date(line));
        }
        Some((line, when?))
    };

    let task_due = if is_task { component.line("DUE") } else { None };
    let first = component.line("DTSTART").or(task_due);
    let Some(first) = first else {
        let clock = Clock { zone: None, is_utc: false, is_date: false };
        return if kind != Kind::Event { Ok(clock) } else { Err("DTSTART is missing".into()) };
    };
    let start = values::when(&first.value).ok_or_else(|| no_date(first))?;
    let found = named_zone(first, start, zones);
    let clock = Clock {
        zone: match start.is_utc {
            true => Some(Zone::utc()),
            false => found.as_ref().map(|found| found.zone.clone()),
        },
        is_utc: start.is_utc,
        is_date: start.is_date,
    };

    if let Some((_, when)) = when_of("DTSTART") {
        object.insert("start".into(), json!(values::local(when.at)));
    }
    if start.is_utc {
        object.insert("timeZone".into(), json!("Etc/UTC"));
    } else if let Some(found) = found {
        object.insert("timeZone".into(), json!(found.id));
    }
    if start.is_date {
        object.insert("showWithoutTime".into(), json!(true));
    }

    let length = component.line("DURATION").and_then(|line| values::duration(&line.value));
    let length = length.filter(|(negative, _)| !negative).map(|(_, text)| text);
    if is_task {
        if let Some((line, due)) = when_of("DUE") {
            object.insert("due".into(), json!(values::local(on_clock(line, due, &clock, zones))));
        } else if let Some(length) = length {
            let span = length.parse().ok();
            let due = span.and_then(|span| clock.after(start.at, span));
            object.extend(due.map(|due| ("due".to_owned(), json!(values::local(due)))));
        }
    } else if let Some((line, end)) = when_of("DTEND") {
        let end = on_clock(line, end, &clock, zones);
        let span = clock.span(start.at, end).filter(|span| span.is_positive());
        object.extend(span.map(|span| ("duration".to_owned(), json!(values::write_span(span)))));
    } else if let Some(length) = length {
        object.insert("duration".into(), json!(length));
    } else if start.is_date {
        object.insert("duration".into(), json!("P1D"));
    }
    Ok(clock)
}

/// Converts RRULE and EXRULE.
fn recurrence_rules(
    component: &Component,
    clock: &Clock,
    object: &mut Object,
    problems: &mut Vec<String>,
) {
    for (name, member) in [("RRULE", "recurrenceRules"), ("EXRULE", "excludedRecurrenceRules")] {
        let mut rules = Vec::new();
        for line in component.lines_of(name) {
            match values::rule(&line.value, clock) {
                Some(mut rule) => {
                    let start = object.get("start").or_else(|| object.get("due"));
                    if let Some(start) = start.and_then(Value::as_str).and_then(values::parse_local)
                    {
                        normalize_rule(&mut rule, start, clock.zone.as_ref());
                    }
                    rules.push(rule);
                }
                None => {
                    problems
                        .push(format!("{name} is not a valid rule: {:?}", shortened(&line.value)));
                }
            }
        }
        if !rules.is_empty() {
            object.insert(member.into(), Value::Array(rules));
        }
    }
}

/// Converts RDATE and EXDATE to overrides.
fn recurrence_dates(
    component: &Component,
    clock: &Clock,
    zones: &Zones<'_>,
    object: &mut Object,
    problems: &mut Vec<String>,
) {
    let mut overrides = Map::new();
    for (name, patch) in [("RDATE", json!({})), ("EXDATE", json!({"excluded": true}))] {
        for line in component.lines_of(name) {
            for part in line.value.split(',').filter(|part| !part.trim().is_empty()) {
                let mut patch = patch.clone();
                let (start, end) = match part.split_once('/') {
                    Some((start, end)) => (start, Some(end)),
                    None => (part, None),
                };
                let Some(when) = values::when(start) else {
                    problems.push(format!("{name} is not a valid date: {:?}", shortened(part)));
                    continue;
                };
                let mut at = on_clock(line, when, clock, zones);
                // In a series with times, a date means the occurrence on that day.
                let start =
                    object.get("start").and_then(Value::as_str).and_then(values::parse_local);
                if when.is_date
                    && !clock.is_date
                    && let Some(start) = start
                {
                    at = at.date().to_datetime(start.time());
                }
                if let Some(end) = end {
                    patch["duration"] = json!(period(line, at, end, clock, zones));
                }
                overrides.insert(values::local(at), patch);
            }
        }
    }
    put_map(object, "recurrenceOverrides", overrides);
}

/// The duration of a period. `end` is the part after its slash: a duration or a time.
fn period(
    line: &Line,
    from: jiff::civil::DateTime,
    end: &str,
    clock: &Clock,
    zones: &Zones<'_>,
) -> Option<String> {
    if let Some((false, duration)) = values::duration(end) {
        return Some(duration);
    }
    let end = on_clock(line, values::when(end)?, clock, zones);
    clock.span(from, end).map(values::write_span)
}

// ---- Properties ----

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
const CLASS: Names = &[("PUBLIC", "public"), ("PRIVATE", "private"), ("CONFIDENTIAL", "secret")];
const TRANSP: Names = &[("OPAQUE", "busy"), ("TRANSPARENT", "free")];

/// The properties with a fixed set of values: each one's name, its JSCalendar member, and its values.
pub(super) fn enumerated(is_task: bool) -> [(&'static str, &'static str, Names); 3] {
    let status = match is_task {
        true => ("STATUS", "progress", PROGRESS),
        false => ("STATUS", "status", STATUS),
    };
    [status, ("CLASS", "privacy", CLASS), ("TRANSP", "freeBusyStatus", TRANSP)]
}

/// The text properties, with their members.
pub(super) const TEXTS: [(&str, &str); 3] =
    [("SUMMARY", "title"), ("DESCRIPTION", "description"), ("COLOR", "color")];
/// The numeric properties, with their members and maximum values.
pub(super) const NUMBERS: [(&str, &str, i64); 3] = [
    ("PRIORITY", "priority", 9),
    ("SEQUENCE", "sequence", i64::MAX),
    ("PERCENT-COMPLETE", "percentComplete", 100),
];

fn property(line: &Line, clock: &Clock, is_task: bool, object: &mut Object) {
    let value = line.value.trim();
    if let Some((_, member)) = TEXTS.iter().find(|(name, _)| *name == line.name) {
        object.entry(*member).or_insert_with(|| json!(values::text(&line.value)));
    } else if let Some((_, member, most)) = NUMBERS.iter().find(|(name, ..)| *name == line.name) {
        let number = value.parse::<i64>().ok().filter(|number| (0..=*most).contains(number));
        object.extend(number.map(|number| ((*member).to_owned(), json!(number))));
    } else if let Some((_, member, names)) =
        enumerated(is_task).iter().find(|(name, ..)| *name == line.name)
    {
        let found = names.iter().find(|(name, _)| value.eq_ignore_ascii_case(name));
        // RFC 5545, section 3.8.1.3: an unknown class counts as private.
        let found = found
            .or_else(|| CLASS.iter().find(|(name, _)| line.name == "CLASS" && *name == "PRIVATE"));
        object.extend(found.map(|(_, meaning)| ((*member).to_owned(), json!(meaning))));
    } else {
        collected(line, clock, object);
    }
}

/// Properties that add to a map.
fn collected(line: &Line, clock: &Clock, object: &mut Object) {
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
    let (kind, value) = (line.param("FMTTYPE"), line.value.trim());
    match line.param("ENCODING").is_some_and(|encoding| encoding.eq_ignore_ascii_case("BASE64")) {
        true => format!("data:{};base64,{value}", kind.unwrap_or("application/octet-stream")),
        false => value.to_owned(),
    }
}

pub(super) fn hashed(value: &str) -> String {
    hex::encode(&Sha256::digest(value.as_bytes())[..4])
}

/// RFC 8984, 1.4.1.
fn is_id(text: &str) -> bool {
    (1..=255).contains(&text.len())
        && text.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
}

/// The kinds of participants.
pub(super) const PARTICIPANT_KINDS: Names = &[
    ("INDIVIDUAL", "individual"),
    ("GROUP", "group"),
    ("RESOURCE", "resource"),
    ("ROOM", "location"),
];
/// The roles of participants, other than plain attendance.
pub(super) const PARTICIPANT_ROLES: Names =
    &[("CHAIR", "chair"), ("OPT-PARTICIPANT", "optional"), ("NON-PARTICIPANT", "informational")];
/// The replies of participants.
pub(super) const PARTICIPATION_STATUSES: Names = &[
    ("NEEDS-ACTION", "needs-action"),
    ("ACCEPTED", "accepted"),
    ("DECLINED", "declined"),
    ("TENTATIVE", "tentative"),
    ("DELEGATED", "delegated"),
];
/// Parameters that name other participants.
pub(super) const PARTICIPANT_PARAMS: Names =
    &[("DELEGATED-TO", "delegatedTo"), ("DELEGATED-FROM", "delegatedFrom"), ("MEMBER", "memberOf")];

pub(super) fn meaning(names: Names, name: &str) -> Option<&'static str> {
    names.iter().find(|(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, meaning)| *meaning)
}

/// Derives a participant's default ID from an address such as `mailto:anna@example.org`, ignoring ASCII case.
pub fn participant_id(address: &str) -> String {
    hashed(&address.to_ascii_lowercase())
}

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
    let mut role = |role: &str| known["roles"][role] = json!(true);
    match (is_organizer, line.param("ROLE").and_then(|name| meaning(PARTICIPANT_ROLES, name))) {
        (true, _) => role("owner"),
        (false, Some("informational")) => role("informational"),
        (false, other) => {
            role("attendee");
            other.into_iter().for_each(role);
        }
    }
    let mut set = |member: &str, value: Option<Value>| {
        if let Some(value) = value {
            known[member] = value;
        }
    };
    set("name", line.param("CN").map(|name| json!(name)));
    set("language", line.param("LANGUAGE").map(|tag| json!(tag)));
    set("email", line.param("EMAIL").map(|email| json!(email)));
    set(
        "invitedBy",
        line.param("SENT-BY").map(|sender| json!(hashed(&sender.to_ascii_lowercase()))),
    );
    if is_organizer {
        return;
    }
    set(
        "kind",
        line.param("CUTYPE")
            .and_then(|kind| meaning(PARTICIPANT_KINDS, kind))
            .map(|kind| json!(kind)),
    );
    let answer = line.param("PARTSTAT").and_then(|status| meaning(PARTICIPATION_STATUSES, status));
    set("participationStatus", answer.map(|status| json!(status)));
    let rsvp = line.param("RSVP").filter(|flag| flag.eq_ignore_ascii_case("TRUE"));
    set("expectReply", rsvp.map(|_| json!(true)));
    for (param, member) in PARTICIPANT_PARAMS {
        let ids: BTreeMap<String, bool> = line
            .params_of(param)
            .filter(|address| !address.is_empty())
            .map(|address| (hashed(&address.to_ascii_lowercase()), true))
            .collect();
        set(member, (!ids.is_empty()).then(|| json!(ids)));
    }
}

/// The id of the place that LOCATION and GEO describe.
pub(super) const LOCATION_ID: &str = "1";

fn location(component: &Component, object: &mut Object) {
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
        place["name"] = json!(values::text(&line.value));
    }
    if let Some(geo) = geo {
        place["coordinates"] = json!(geo);
    }
    object.insert("locations".into(), json!({id: place}));
}

// ---- Alarms ----

/// The most alarms of a component that are converted. The others are only preserved.
const ALARMS_MAX: usize = 64;

/// The alarms that can be converted, each with its ID, its component and its JSCalendar alert.
pub(super) fn alarms(component: &Component) -> Vec<(String, &Component, Value)> {
    let mut found: Vec<(String, &Component, Value)> = Vec::new();
    let all = component.components.iter().filter(|inner| inner.name == "VALARM");
    for alarm in all.take(ALARMS_MAX) {
        let Some(alert) = alert(alarm) else { continue };
        let declared = alarm.line("UID").map(|line| line.value.trim()).filter(|id| is_id(id));
        let value = |name: &str| alarm.line(name).map(|line| line.value.trim()).unwrap_or_default();
        let mut id = match declared {
            Some(id) => id.to_owned(),
            None => {
                hashed(&format!("{}/{}", value("TRIGGER"), value("ACTION").to_ascii_uppercase()))
            }
        };
        while found.iter().any(|(other, ..)| *other == id) {
            id.push('_');
        }
        found.push((id, alarm, alert));
    }
    found
}

fn alert(alarm: &Component) -> Option<Value> {
    let line = alarm.line("TRIGGER")?;
    let trigger = if let Some((negative, offset)) = values::duration(&line.value) {
        let offset = if negative { format!("-{offset}") } else { offset };
        let mut trigger = json!({"@type": "OffsetTrigger", "offset": offset});
        if line.param("RELATED").is_some_and(|anchor| anchor.eq_ignore_ascii_case("END")) {
            trigger["relativeTo"] = json!("end");
        }
        trigger
    } else {
        let when = values::when(&line.value).filter(|when| when.is_utc)?;
        json!({"@type": "AbsoluteTrigger", "when": format!("{}Z", values::local(when.at))})
    };
    let mut alert = json!({"@type": "Alert", "trigger": trigger});
    if alarm.line("ACTION").is_some_and(|line| line.value.trim().eq_ignore_ascii_case("EMAIL")) {
        alert["action"] = json!("email");
    }
    let acknowledged = alarm.line("ACKNOWLEDGED").and_then(|line| values::when(&line.value));
    if let Some(at) = acknowledged.filter(|when| when.is_utc) {
        alert["acknowledged"] = json!(format!("{}Z", values::local(at.at)));
    }
    Some(alert)
}

fn shortened(text: &str) -> String {
    text.chars().take(60).collect()
}
