//! Converts a JSCalendar event to groups of related content lines.
//!
//! Each line is filed under its component's name, `place`: empty for the main one, the recurrence ID for a changed
//! occurrence, and either of those with `/alerts/ID` for an alarm. `kept` assembles the components.
//!
//! [`Line::new`] omits empty parameters, so `""` means "no parameter" throughout. `JSID` carries an item's key in its
//! JSCalendar map, and is written only if a reader would derive a different key.

use std::collections::BTreeSet;

use jiff::Span;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::groups::{self, Groups, KEPT, component_path};
use super::lines::Line;
use super::reading::properties::{
    LOCATION_ID, NUMBERS, PARTICIPANT_KINDS, PARTICIPANT_PARAMS, PARTICIPANT_ROLES,
    PARTICIPATION_STATUSES, TEXTS, enumerated, hashed, participant_id,
};
use super::values::{self, Clock};
use super::zones;
use crate::object::{ADDED, Kind, Object, RANGE, THIS_AND_FUTURE, without};
use crate::zone::Zone;

/// The members of a series from which no line of an override is written.
const NOT_INHERITED: [&str; 4] =
    ["recurrenceRules", "excludedRecurrenceRules", "recurrenceOverrides", KEPT];

/// The clock of an event's local times: whether they are written as dates, in UTC, in a zone, or without one.
pub(super) fn clock(object: &Object) -> Clock {
    let id = object.get("timeZone").and_then(Value::as_str);
    let is_date = object.get("showWithoutTime") == Some(&Value::Bool(true)) && id.is_none();
    let is_utc = matches!(id, Some("Etc/UTC" | "UTC"));
    let zone = match is_utc {
        true => Some(Zone::utc()),
        false => id.and_then(|id| Zone::of_event(id, object)),
    };
    Clock { zone, is_utc, is_date }
}

/// The lines of an event, with those of its overrides.
pub(super) fn event(event: &Object) -> Groups {
    let mut groups = Groups::new();
    let clock = clock(event);
    let imported = groups::imported_places(event);
    let mut main = Writer { groups: &mut groups, place: String::new() };
    main.component(event, &clock, None);
    main.recurrence(event, &clock, &imported);
    let id = event.get("recurrenceId").and_then(Value::as_str).and_then(values::parse_local);
    if let Some(id) = id {
        main.time("RECURRENCE-ID", id, &clock, event);
    }

    let mut inherited = None;
    for (id, patch) in entries(event, "recurrenceOverrides") {
        let Some(patch) = patch.as_object().filter(|patch| is_component(id, patch, &imported))
        else {
            continue;
        };
        let Some(at) = values::parse_local(id) else { continue };
        let inherited = inherited.get_or_insert_with(|| without(event, &NOT_INHERITED));
        let occurrence = patched(inherited, id, patch);
        let own = self::clock(&occurrence);
        let mut part = Writer { groups: &mut groups, place: id.clone() };
        part.component(
            &occurrence,
            &own,
            Some(Parent { recurrence_id: at, clock: &clock, series: event }),
        );
    }
    groups
}

/// Whether an override needs a component. An excluded occurrence is an EXDATE instead. One that is merely added is an
/// RDATE, unless it is among the `imported` components.
fn is_component(id: &str, patch: &Object, imported: &BTreeSet<&str>) -> bool {
    let is_excluded = patch.get("excluded") == Some(&Value::Bool(true));
    if is_excluded {
        return false;
    }

    let is_merely_added = patch.keys().all(|name| ["duration", ADDED].contains(&name.as_str()));
    if is_merely_added {
        return imported.contains(id);
    }
    true
}

/// The occurrence `id` as a standalone event, with its patch applied.
fn patched(inherited: &Object, id: &str, patch: &Object) -> Object {
    let mut occurrence = inherited.clone();
    occurrence.insert("start".into(), json!(id));
    for (path, value) in patch {
        let mut parts: Vec<String> =
            path.split('/').map(|part| part.replace("~1", "/").replace("~0", "~")).collect();
        let Some(last) = parts.pop() else { continue };
        // A path whose parent is missing is skipped.
        let mut at = Some(&mut occurrence);
        for part in parts {
            at = at.and_then(|parent| parent.get_mut(&part)).and_then(Value::as_object_mut);
        }
        let Some(parent) = at else { continue };
        match value {
            Value::Null => parent.shift_remove(&last),
            value => parent.insert(last, value.clone()),
        };
    }
    occurrence
}

/// The entries of a member that is a map. A missing member has none.
fn entries<'a>(
    object: &'a Object,
    name: &str,
) -> impl Iterator<Item = (&'a String, &'a Value)> + use<'a> {
    object.get(name).and_then(Value::as_object).into_iter().flatten()
}

/// The keys of a member that is a map, such as a participant's `delegatedTo`.
fn keys<'a>(item: &'a Value, name: &str) -> impl Iterator<Item = &'a String> + use<'a> {
    item.get(name).and_then(Value::as_object).into_iter().flat_map(Object::keys)
}

/// A member that is a text. A missing one is empty, so that it gives no parameter.
fn text_of<'a>(item: &'a Value, name: &str) -> &'a str {
    item.get(name).and_then(Value::as_str).unwrap_or_default()
}

/// A participant's address, such as `mailto:anna@example.org`.
fn address_of(participant: &Value) -> Option<&str> {
    participant.get("sendTo")?.get("imip")?.as_str()
}

fn has_role(participant: &Value, role: &str) -> bool {
    participant.get("roles").and_then(|roles| roles.get(role)).is_some()
}

/// The iCalendar name for a JSCalendar value, such as `ROOM` for `location`. It is empty if `names` has none.
fn name_of(names: &[(&'static str, &str)], value: &str) -> &'static str {
    names.iter().find(|(_, meaning)| *meaning == value).map_or("", |(name, _)| *name)
}

/// The parameters that only an ATTENDEE line has (RFC 5545, section 3.8.4.1). `all` is the event's participants.
fn attendee_params<'a>(participant: &Value, all: &'a Object) -> Vec<(&'a str, &'a str)> {
    let role = PARTICIPANT_ROLES.iter().find(|(_, meaning)| has_role(participant, meaning));
    let expects_reply = participant.get("expectReply") == Some(&Value::Bool(true));
    let mut params = vec![
        ("CUTYPE", name_of(PARTICIPANT_KINDS, text_of(participant, "kind"))),
        ("ROLE", role.map_or("", |(name, _)| *name)),
        ("PARTSTAT", name_of(PARTICIPATION_STATUSES, text_of(participant, "participationStatus"))),
        ("RSVP", if expects_reply { "TRUE" } else { "" }),
    ];

    for (param, member) in PARTICIPANT_PARAMS {
        let addresses = keys(participant, member).filter_map(|id| address_of(all.get(id)?));
        params.extend(addresses.map(|address| (*param, address)));
    }
    params
}

/// Converts `2027-06-07T09:00:00Z` to `20270607T090000Z`.
pub(super) fn utc_time(text: &str) -> Option<String> {
    let at = values::parse_local(text.trim_end_matches('Z'))?;
    Some(values::date_time(at) + "Z")
}

/// The DTEND from which a reader would get exactly this duration, if there is one. For example, an end cannot
/// distinguish `PT24H` from `P1D`, and is read as the latter.
fn equivalent_end(start: DateTime, duration: &str, clock: &Clock) -> Option<DateTime> {
    let end = clock.after(start, duration.parse::<Span>().ok()?)?;
    let read_back = clock.span(start, end).filter(|span| span.is_positive())?;
    let loses_time = clock.is_date && end.time() != start.time();
    (values::write_span(read_back) == duration && !loses_time).then_some(end)
}

/// The series to which an override belongs.
struct Parent<'a> {
    recurrence_id: DateTime,
    clock: &'a Clock,
    series: &'a Object,
}

/// Adds the lines of one component to `groups`.
struct Writer<'a> {
    groups: &'a mut Groups,
    place: String,
}

impl Writer<'_> {
    fn line(&mut self, name: &str, params: &[(&str, &str)], value: &str) {
        let key = (self.place.clone(), groups::group(name).to_owned());
        self.groups.entry(key).or_default().push(Line::text_of(name, params, value));
    }

    /// Adds a line with a time, and the VALUE or TZID parameter that its clock needs.
    fn time(&mut self, name: &str, at: DateTime, clock: &Clock, object: &Object) {
        self.time_with(None, name, at, clock, object);
    }

    /// Like [`Self::time`], with one more parameter.
    fn time_with(
        &mut self,
        param: Option<(&str, &str)>,
        name: &str,
        at: DateTime,
        clock: &Clock,
        object: &Object,
    ) {
        let id = object.get("timeZone").and_then(Value::as_str);
        let tzid = id.map(|id| zones::tzid(object, id)).unwrap_or_default();
        let clocks = match (clock.is_date, clock.is_utc) {
            (true, _) => Some(("VALUE", "DATE")),
            (false, true) => None,
            (false, false) => Some(("TZID", tzid)),
        };
        let params = [param, clocks].map(Option::unwrap_or_default);
        self.line(name, &params, &clock.write(at));
    }

    /// Adds all lines except those of recurrence. Only an override has a `parent`.
    fn component(&mut self, object: &Object, clock: &Clock, parent: Option<Parent<'_>>) {
        let text = |name: &str| object.get(name).and_then(Value::as_str);
        let is_task = text("@type") == Some("Task");
        self.line("UID", &[], &values::escaped(text("uid").unwrap_or_default()));
        if let Some(Parent { recurrence_id, clock, series }) = parent {
            let is_this_and_future =
                object.get(RANGE).is_some_and(|range| range == THIS_AND_FUTURE);
            let range = is_this_and_future.then_some(("RANGE", "THISANDFUTURE"));
            self.time_with(range, "RECURRENCE-ID", recurrence_id, clock, series);
        }
        self.times(object, clock, is_task);

        for (name, member) in TEXTS {
            if let Some(text) = text(member) {
                self.line(name, &[], &values::escaped(text));
            }
        }
        for (name, member, _) in NUMBERS {
            if let Some(number) = object.get(member).and_then(Value::as_i64) {
                self.line(name, &[], &number.to_string());
            }
        }
        for (name, member, names) in enumerated(is_task) {
            let value = text(member);
            if let Some((value, _)) = names.iter().find(|(_, meaning)| value == Some(meaning)) {
                self.line(name, &[], value);
            }
        }
        if let Some(at) = text("progressUpdated").and_then(utc_time) {
            self.line("COMPLETED", &[], &at);
        }

        self.keywords_and_relations(object);
        self.location(object);
        self.conferences(object);
        self.links(object);
        self.participants(object);
        for (id, alert) in entries(object, "alerts") {
            let mut alarm =
                Writer { groups: &mut *self.groups, place: component_path(&self.place, id) };
            alarm.alarm(id, alert);
        }
    }

    fn times(&mut self, object: &Object, clock: &Clock, is_task: bool) {
        let local =
            |name: &str| object.get(name).and_then(Value::as_str).and_then(values::parse_local);
        let start = local("start");
        if let Some(start) = start {
            self.time("DTSTART", start, clock, object);
        }
        if is_task && let Some(due) = local("due") {
            self.time("DUE", due, clock, object);
        }
        if Kind::of(object) != Kind::Event {
            return;
        }

        let duration = object.get("duration").and_then(Value::as_str);
        let (Some(start), Some(duration)) = (start, duration) else { return };
        match equivalent_end(start, duration, clock) {
            Some(end) => self.time("DTEND", end, clock, object),
            None => self.line("DURATION", &[], duration),
        }
    }

    /// Adds the rules, and the dates that overrides add or exclude.
    fn recurrence(&mut self, event: &Object, clock: &Clock, imported: &BTreeSet<&str>) {
        for (name, member) in [("RRULE", "recurrenceRules"), ("EXRULE", "excludedRecurrenceRules")]
        {
            for rule in event.get(member).and_then(Value::as_array).into_iter().flatten() {
                if let Some(text) =
                    rule.as_object().and_then(|rule| values::write_rule(rule, clock))
                {
                    self.line(name, &[], &text);
                }
            }
        }

        for (id, patch) in entries(event, "recurrenceOverrides") {
            let (Some(at), Some(patch)) = (values::parse_local(id), patch.as_object()) else {
                continue;
            };
            if patch.get("excluded") == Some(&Value::Bool(true)) {
                self.time("EXDATE", at, clock, event);
            } else if is_component(id, patch, imported) {
                // No rule produces this occurrence, and a component alone would not add it.
                if patch.contains_key(ADDED) {
                    self.time("RDATE", at, clock, event);
                }
            } else if let Some(duration) = patch.get("duration").and_then(Value::as_str) {
                self.period(at, duration, clock, event);
            } else {
                self.time("RDATE", at, clock, event);
            }
        }
    }

    /// Adds an occurrence that has its own duration (RFC 5545, section 3.8.5.2).
    fn period(&mut self, start: DateTime, duration: &str, clock: &Clock, event: &Object) {
        let zone = if clock.is_utc { None } else { event.get("timeZone").and_then(Value::as_str) };
        let tzid = zone.map(|id| zones::tzid(event, id)).unwrap_or_default();
        let period = format!("{}/{duration}", clock.write(start));
        self.line("RDATE", &[("VALUE", "PERIOD"), ("TZID", tzid)], &period);
    }

    fn keywords_and_relations(&mut self, object: &Object) {
        for (keyword, _) in entries(object, "keywords") {
            self.line("CATEGORIES", &[], &values::escaped(keyword));
        }
        for (uid, related) in entries(object, "relatedTo") {
            let relation = keys(related, "relation").next().map(|name| name.to_ascii_uppercase());
            // PARENT is the default (RFC 5545, section 3.2.15).
            let relation = relation.filter(|name| name != "PARENT").unwrap_or_default();
            self.line("RELATED-TO", &[("RELTYPE", &relation)], &values::escaped(uid));
        }
    }

    /// Only the first location has standard lines. Any others need `JSPROP`.
    fn location(&mut self, object: &Object) {
        if let Some((id, place)) = entries(object, "locations").next() {
            let jsid = if id == LOCATION_ID { "" } else { id };
            if let Some(name) = place.get("name").and_then(Value::as_str) {
                self.line("LOCATION", &[("JSID", jsid)], &values::escaped(name));
            }
            let geo = place.get("coordinates").and_then(Value::as_str);
            if let Some(geo) = geo.and_then(|uri| uri.strip_prefix("geo:")) {
                self.line("GEO", &[], &geo.replacen(',', ";", 1));
            }
        }
    }

    fn conferences(&mut self, object: &Object) {
        for (id, place) in entries(object, "virtualLocations") {
            let text = |name: &str| text_of(place, name);
            let features: Vec<String> =
                keys(place, "features").map(|feature| feature.to_ascii_uppercase()).collect();
            let jsid = if *id == hashed(text("uri")) { "" } else { id };
            let mut params = vec![("VALUE", "URI")];
            params.extend(features.iter().map(|feature| ("FEATURE", feature.as_str())));
            params.extend([("LABEL", text("name")), ("JSID", jsid)]);
            self.line("CONFERENCE", &params, text("uri"));
        }
    }

    fn links(&mut self, object: &Object) {
        for (id, link) in entries(object, "links") {
            let text = |name: &str| text_of(link, name);
            let href = text("href");
            if id == "url" {
                self.line("URL", &[], href);
                continue;
            }
            let jsid = if *id == hashed(href) { "" } else { id };
            let size = link.get("size").and_then(Value::as_u64).map(|size| size.to_string());
            let inline = href.strip_prefix("data:").and_then(|uri| uri.split_once(";base64,"));
            let (encoding, value_type, kind, value) = match inline {
                Some((kind, data)) => ("BASE64", "BINARY", kind, data),
                None => ("", "", text("contentType"), href),
            };
            let params = [
                ("FMTTYPE", kind),
                ("ENCODING", encoding),
                ("VALUE", value_type),
                ("FILENAME", text("title")),
                ("SIZE", size.as_deref().unwrap_or_default()),
                ("JSID", jsid),
            ];
            self.line("ATTACH", &params, value);
        }
    }

    /// Adds ORGANIZER and ATTENDEE lines. An organizer who attends gets both.
    fn participants(&mut self, object: &Object) {
        let Some(all) = object.get("participants").and_then(Value::as_object) else { return };
        for (id, participant) in all {
            let Some(address) = address_of(participant) else { continue };
            let sent_by = all.get(text_of(participant, "invitedBy")).and_then(address_of);
            let jsid = if *id == participant_id(address) { "" } else { id };
            let common = [
                ("CN", text_of(participant, "name")),
                ("LANGUAGE", text_of(participant, "language")),
                ("EMAIL", text_of(participant, "email")),
                ("SENT-BY", sent_by.unwrap_or_default()),
                ("JSID", jsid),
            ];

            if has_role(participant, "owner") {
                self.line("ORGANIZER", &common, address);
            }
            if has_role(participant, "attendee") || has_role(participant, "informational") {
                let mut params = attendee_params(participant, all);
                params.extend(common);
                self.line("ATTENDEE", &params, address);
            }
        }
    }

    fn alarm(&mut self, id: &str, alert: &Value) {
        let action = if text_of(alert, "action") == "email" { "EMAIL" } else { "DISPLAY" };
        self.line("ACTION", &[], action);

        let trigger = &alert["trigger"];
        if let Some(offset) = trigger["offset"].as_str() {
            let related = if text_of(trigger, "relativeTo") == "end" { "END" } else { "" };
            self.line("TRIGGER", &[("RELATED", related)], offset);
        } else if let Some(when) = trigger["when"].as_str().and_then(utc_time) {
            self.line("TRIGGER", &[("VALUE", "DATE-TIME")], &when);
        }

        if let Some(at) = alert["acknowledged"].as_str().and_then(utc_time) {
            self.line("ACKNOWLEDGED", &[], &at);
        }
        // Both kinds of alarm require a description (RFC 5545, section 3.6.6).
        self.line("DESCRIPTION", &[], "Reminder");
        // An alarm's UID is an extension (RFC 9074, section 4).
        self.line("UID", &[], id);
    }
}
