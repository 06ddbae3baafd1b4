//! Converts a JSCalendar event to groups of related content lines.
//!
//! Each line is filed under its *place*, which names its component: empty for the main one, the recurrence ID for a
//! changed occurrence, and either of those with `/alerts/ID` for an alarm. `kept` assembles the components.
//!
//! [`Line::new`] omits empty parameters, so `""` means "no parameter" throughout. `JSID` carries an item's key in its
//! JSCalendar map, and is written only if a reader would derive a different key.

use jiff::Span;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::groups::{self, Groups, component_path};
use super::lines::Line;
use super::reading::{
    LOCATION_ID, NUMBERS, PARTICIPANT_KINDS, PARTICIPANT_PARAMS, PARTICIPANT_ROLES,
    PARTICIPATION_STATUSES, TEXTS, enumerated, hashed, participant_id,
};
use super::values::{self, Clock};
use super::zones;
use crate::object::{ADDED, Kind, Object, RANGE, THIS_AND_FUTURE};
use crate::zone::Zone;

/// The clock of an event's local times.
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
    let mut whole = Writer { groups: &mut groups, place: String::new() };
    whole.component(event, &clock, None);
    whole.recurrence(event, &clock);
    let id = event.get("recurrenceId").and_then(Value::as_str).and_then(values::parse_local);
    if let Some(id) = id {
        whole.time("RECURRENCE-ID", id, &clock, event);
    }
    let overrides = event.get("recurrenceOverrides").and_then(Value::as_object);
    for (id, patch) in overrides.into_iter().flatten() {
        let Some(patch) = patch.as_object().filter(|patch| is_component(event, id, patch)) else {
            continue;
        };
        let Some(at) = values::parse_local(id) else { continue };
        let occurrence = patched(event, id, patch);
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
/// RDATE, unless it was imported with a component.
fn is_component(event: &Object, id: &str, patch: &Object) -> bool {
    let is_gone = patch.get("excluded") == Some(&Value::Bool(true));
    let is_added = patch.keys().all(|name| ["duration", ADDED].contains(&name.as_str()));
    !is_gone && (!is_added || groups::has_component(event, id))
}

/// The occurrence `id` as a standalone event, with its patch applied.
fn patched(event: &Object, id: &str, patch: &Object) -> Object {
    let mut occurrence = event.clone();
    for name in ["recurrenceRules", "excludedRecurrenceRules", "recurrenceOverrides"] {
        occurrence.remove(name);
    }
    occurrence.insert("start".into(), json!(id));
    for (path, value) in patch {
        let mut parts: Vec<String> =
            path.split('/').map(|part| part.replace("~1", "/").replace("~0", "~")).collect();
        let Some(last) = parts.pop() else { continue };
        let mut at = Some(&mut occurrence);
        for part in parts {
            at = at.and_then(|parent| parent.get_mut(&part)).and_then(Value::as_object_mut);
        }
        if let Some(at) = at {
            match value {
                Value::Null => drop(at.shift_remove(&last)),
                value => drop(at.insert(last, value.clone())),
            }
        }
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
        let line = Line::new(name, params, value);
        let key = (self.place.clone(), groups::group(name).to_owned());
        self.groups.entry(key).or_default().push(line.text);
    }

    /// Adds a line with a time, and the VALUE or TZID parameter that its clock needs.
    fn time(&mut self, name: &str, at: DateTime, clock: &Clock, object: &Object) {
        self.time_with(None, name, at, clock, object);
    }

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
            (false, false) => Some(("TZID", &*tzid)),
        };
        let params: Vec<_> = param.into_iter().chain(clocks).collect();
        self.line(name, &params, &clock.write(at));
    }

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
        if let Some(at) =
            text("progressUpdated").and_then(|at| values::parse_local(at.trim_end_matches('Z')))
        {
            self.line("COMPLETED", &[], &format!("{}Z", values::date_time(at)));
        }

        self.keywords_and_relations(object);
        self.location(object);
        self.conferences(object);
        self.links(object);
        self.participants(object);
        let alerts = object.get("alerts").and_then(Value::as_object);
        for (id, alert) in alerts.into_iter().flatten() {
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

    fn recurrence(&mut self, event: &Object, clock: &Clock) {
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
        let overrides = event.get("recurrenceOverrides").and_then(Value::as_object);
        for (id, patch) in overrides.into_iter().flatten() {
            let (Some(at), Some(patch)) = (values::parse_local(id), patch.as_object()) else {
                continue;
            };
            if patch.get("excluded") == Some(&Value::Bool(true)) {
                self.time("EXDATE", at, clock, event);
            } else if is_component(event, id, patch) {
                // No rule produces this occurrence, and a component alone would not add it.
                if patch.contains_key(ADDED) {
                    self.time("RDATE", at, clock, event);
                }
            } else {
                match patch.get("duration").and_then(Value::as_str) {
                    None => self.time("RDATE", at, clock, event),
                    Some(duration) => {
                        let id = if clock.is_utc {
                            None
                        } else {
                            event.get("timeZone").and_then(Value::as_str)
                        };
                        let tzid = id.map(|id| zones::tzid(event, id)).unwrap_or_default();
                        let period = format!("{}/{duration}", clock.write(at));
                        self.line("RDATE", &[("VALUE", "PERIOD"), ("TZID", &tzid)], &period);
                    }
                }
            }
        }
    }

    fn keywords_and_relations(&mut self, object: &Object) {
        for (keyword, _) in entries(object, "keywords") {
            self.line("CATEGORIES", &[], &values::escaped(keyword));
        }
        for (uid, related) in entries(object, "relatedTo") {
            let relations = related.get("relation").and_then(Value::as_object);
            let relation =
                relations.and_then(|map| map.keys().next()).map(|name| name.to_ascii_uppercase());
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
            let text = |name: &str| place.get(name).and_then(Value::as_str).unwrap_or_default();
            let features = place.get("features").and_then(Value::as_object);
            let features: Vec<String> = features
                .into_iter()
                .flat_map(|map| map.keys())
                .map(|feature| feature.to_ascii_uppercase())
                .collect();
            let jsid = if *id == hashed(text("uri")) { "" } else { id };
            let mut params = vec![("VALUE", "URI")];
            params.extend(features.iter().map(|feature| ("FEATURE", feature.as_str())));
            params.extend([("LABEL", text("name")), ("JSID", jsid)]);
            self.line("CONFERENCE", &params, text("uri"));
        }
    }

    fn links(&mut self, object: &Object) {
        for (id, link) in entries(object, "links") {
            let text = |name: &str| link.get(name).and_then(Value::as_str).unwrap_or_default();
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

    fn participants(&mut self, object: &Object) {
        let Some(all) = object.get("participants").and_then(Value::as_object) else { return };
        let address = |participant: &Value| {
            participant.get("sendTo")?.get("imip")?.as_str().map(str::to_owned)
        };
        let address_of = |id: &String| all.get(id).and_then(address);
        for (id, participant) in all {
            let Some(address) = address(participant) else { continue };
            let text =
                |name: &str| participant.get(name).and_then(Value::as_str).unwrap_or_default();
            let role =
                |name: &str| participant.get("roles").and_then(|roles| roles.get(name)).is_some();
            let jsid = if *id == participant_id(&address) { "" } else { id };
            let sent_by = address_of(&text("invitedBy").to_owned()).unwrap_or_default();
            let common = [
                ("CN", text("name")),
                ("LANGUAGE", text("language")),
                ("EMAIL", text("email")),
                ("SENT-BY", &*sent_by),
            ];
            if role("owner") {
                self.line("ORGANIZER", &[&common[..], &[("JSID", jsid)]].concat(), &address);
            }
            if !role("attendee") && !role("informational") {
                continue;
            }
            let name_of = |names: &[(&'static str, &str)], value: &str| {
                names
                    .iter()
                    .find(|(_, meaning)| *meaning == value)
                    .map(|(name, _)| *name)
                    .unwrap_or_default()
            };
            let chosen =
                PARTICIPANT_ROLES.iter().find(|(_, meaning)| role(meaning)).map(|(name, _)| *name);
            let expects = participant.get("expectReply") == Some(&Value::Bool(true));
            let mut params = vec![
                ("CUTYPE", name_of(PARTICIPANT_KINDS, text("kind"))),
                ("ROLE", chosen.unwrap_or_default()),
                ("PARTSTAT", name_of(PARTICIPATION_STATUSES, text("participationStatus"))),
                ("RSVP", if expects { "TRUE" } else { "" }),
            ];
            let others: Vec<(&str, String)> = PARTICIPANT_PARAMS
                .iter()
                .flat_map(|(param, member)| {
                    let ids = participant.get(*member).and_then(Value::as_object);
                    ids.into_iter()
                        .flat_map(|map| map.keys())
                        .filter_map(|id| Some((*param, address_of(id)?)))
                })
                .collect();
            params.extend(others.iter().map(|(param, address)| (*param, address.as_str())));
            params.extend(common);
            params.push(("JSID", jsid));
            self.line("ATTENDEE", &params, &address);
        }
    }

    fn alarm(&mut self, id: &str, alert: &Value) {
        let text = |value: Option<&Value>| value.and_then(Value::as_str).map(str::to_owned);
        let trigger = alert.get("trigger");
        let member = |name: &str| text(trigger.and_then(|trigger| trigger.get(name)));
        let utc = |text: &str| {
            let at = values::parse_local(text.trim_end_matches('Z'))?;
            Some(format!("{}Z", values::date_time(at)))
        };
        let action =
            if text(alert.get("action")).as_deref() == Some("email") { "EMAIL" } else { "DISPLAY" };
        self.line("ACTION", &[], action);
        if let Some(offset) = member("offset") {
            let related = if member("relativeTo").as_deref() == Some("end") { "END" } else { "" };
            self.line("TRIGGER", &[("RELATED", related)], &offset);
        } else if let Some(when) = member("when").and_then(|time| utc(&time)) {
            self.line("TRIGGER", &[("VALUE", "DATE-TIME")], &when);
        }
        if let Some(at) = text(alert.get("acknowledged")).and_then(|time| utc(&time)) {
            self.line("ACKNOWLEDGED", &[], &at);
        }
        // RFC 5545 requires a description in both kinds of alarm.
        self.line("DESCRIPTION", &[], "Reminder");
        // RFC 9074.
        self.line("UID", &[], id);
    }
}
