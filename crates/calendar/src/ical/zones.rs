//! Resolves a file's time zones by IANA name or from their VTIMEZONE definitions.
//!
//! If a zone matches no IANA zone, its definition is stored in the event's own `timeZones`, under an ID with a leading slash. An
//! *observance* is a STANDARD or DAYLIGHT part of a definition.
//!
//! One [`Zones`] serves all the events of a file, one at a time: [`Zones::begin`] starts an event, [`Zones::find`] resolves each
//! of its TZIDs, and [`Zones::define`] stores the definitions that it used. For export, [`generated`] defines IANA zones.
//!
//! A stored event is also *read back*: exported and parsed again, to learn what a reader would get. [`Zones::of_stored`] then
//! resolves its TZIDs from its own definitions ([`Stored`]), and replaces none with an IANA zone.

mod generated;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::{Offset, TimeZone};
use serde_json::{Value, json};

use super::lines::{Component, Line};
use super::values::{self, Clock};
use crate::zone::names;
use crate::{Object, Zone};

pub(super) use self::generated::definition_of;

/// The most lookups that are cached. An expanded definition can take 200 kB.
const CACHED_MAX: usize = 128;

/// The property in which libical and Mozilla name the IANA zone of a definition.
const LOCATION: &str = "X-LIC-LOCATION";

/// A TZID, and the first year of the event that uses it.
type CacheKey = (String, Option<i16>);

/// The zones that a file's times may name.
pub(super) struct Zones<'a> {
    /// By name, without backslashes: programs disagree on where a TZID is escaped.
    defined: BTreeMap<String, &'a Component>,
    /// A stored event's own definitions, which are already resolved.
    stored: &'a [Arc<Stored>],
    /// Names that stay unknown, because they were unknown when a stored event was read.
    ignored: Vec<String>,
    /// The first year of the current event. Without it, no definition is replaced by an IANA zone.
    year: Cell<Option<i16>>,
    /// Whether a stored event is being read back, whose own zones must stay as they are.
    is_stored: bool,
    cache: RefCell<BTreeMap<CacheKey, Option<Named>>>,
    /// The definitions that the current event needs, by ID.
    used: RefCell<BTreeMap<String, Arc<Value>>>,
}

/// What a TZID stands for.
#[derive(Clone, Debug)]
pub(super) struct Named {
    /// As JSCalendar names it: with a slash at the front if it is the event's own.
    pub(super) id: String,
    pub(super) zone: Zone,
    /// The TimeZone object, if the zone is the event's own.
    definition: Option<Arc<Value>>,
}

/// One of a stored event's `timeZones`, as it is written and as that is read again.
#[derive(Debug)]
pub(super) struct Stored {
    pub(super) component: Component,
    read_back: Option<Named>,
}

/// The definitions of the events that were written last. Those from one file usually share theirs.
#[derive(Debug, Default)]
pub(super) struct StoredCache(Vec<Arc<Stored>>);

impl StoredCache {
    /// Comparing a definition takes a fraction of the time to write and read it.
    const MAX: usize = 8;

    pub(super) fn of(&mut self, event: &Object) -> Vec<Arc<Stored>> {
        let all = event.get("timeZones").and_then(Value::as_object);
        all.into_iter().flat_map(Object::values).filter_map(|zone| self.get(zone)).collect()
    }

    fn get(&mut self, definition: &Value) -> Option<Arc<Stored>> {
        let is_same = |stored: &&Arc<Stored>| {
            stored.read_back.as_ref().and_then(|named| named.definition.as_deref())
                == Some(definition)
        };
        if let Some(stored) = self.0.iter().find(is_same) {
            return Some(Arc::clone(stored));
        }
        let component = written(definition)?;
        let stored = Arc::new(Stored { read_back: custom(&component), component });
        self.0.truncate(Self::MAX - 1);
        self.0.insert(0, Arc::clone(&stored));
        Some(stored)
    }
}

impl Stored {
    pub(super) fn has_name(&self, tzid: &str) -> bool {
        self.component.line("TZID").is_some_and(|line| plain(&line.value) == plain(tzid))
    }
}

/// The IANA zone that a name is or ends with, as in `/mozilla.org/20050126_1/Europe/Berlin`.
fn iana(name: &str) -> Option<(String, TimeZone)> {
    let is_noise = |c: char| c.is_control() || c.is_whitespace() || c == '"';
    let parts: Vec<&str> = name.trim_matches(is_noise).split('/').collect();
    // Longest first: America/Argentina/Ushuaia. One word alone is a zone only if it is the whole name.
    let shortest = if parts.len() > 1 { 2 } else { 1 };
    (0..=parts.len().saturating_sub(shortest))
        .find_map(|from| Zone::iana_changes(&parts[from..].join("/")))
}

/// Like [`iana`], and also for Windows names and offsets.
pub(super) fn by_any_name(name: &str) -> Option<(String, TimeZone)> {
    iana(name).or_else(|| Zone::iana_changes(&names::to_iana(&plain(name))?))
}

/// Whether a name is too specific to mean anything else. Files define `EST` or `GMT` in their own way.
fn is_unambiguous(id: &str) -> bool {
    id.contains('/') || id == "UTC"
}

/// A TZID without surrounding whitespace and backslashes.
pub(super) fn plain(name: &str) -> String {
    name.trim().replace('\\', "")
}

impl<'a> Zones<'a> {
    pub(super) fn of(components: impl Iterator<Item = &'a Component>) -> Self {
        let defined = components
            .filter(|component| component.name == "VTIMEZONE")
            .filter_map(|component| Some((plain(&component.line("TZID")?.value), component)))
            .collect();
        Self {
            defined,
            stored: &[],
            ignored: Vec::new(),
            year: Cell::new(None),
            is_stored: false,
            cache: RefCell::default(),
            used: RefCell::default(),
        }
    }

    /// The zones as a stored event has them: its own definitions, and the names that were dropped.
    pub(super) fn of_stored(stored: &'a [Arc<Stored>], dropped: Vec<String>) -> Self {
        Self { stored, ignored: dropped, is_stored: true, ..Self::of(std::iter::empty()) }
    }

    /// The name of the file's only definition besides UTC, which is the author's zone.
    pub(super) fn only_name(&self) -> Option<&str> {
        let mut names = self.defined.keys().filter(|name| !name.ends_with("UTC"));
        match (names.next(), names.next()) {
            (Some(only), None) => Some(only.as_str()),
            _ => None,
        }
    }

    /// Finds a zone that the current event uses.
    pub(super) fn find(&self, name: &str) -> Option<Named> {
        let found = self.cached(name)?;
        if let Some(definition) = &found.definition {
            self.used.borrow_mut().insert(found.id.clone(), Arc::clone(definition));
        }
        Some(found)
    }

    /// Finds a zone without adding its definition to the current event.
    pub(super) fn peek(&self, name: &str) -> Option<Zone> {
        self.cached(name).map(|found| found.zone)
    }

    /// Makes the event with this main component the current one.
    pub(super) fn begin(&self, main: &Component) {
        self.used.borrow_mut().clear();
        let start = main.line("DTSTART").or_else(|| main.line("DUE"));
        let year = start.and_then(|line| Some(values::when(&line.value)?.at.year()));
        self.year.set(if self.is_stored { None } else { year });
    }

    /// Stores in `timeZones` the definitions that the current event uses.
    pub(super) fn define(&self, object: &mut Object) {
        let used = self.used.borrow();
        let zones: Object =
            used.iter().map(|(id, zone)| (id.clone(), Value::clone(zone))).collect();
        if !zones.is_empty() {
            object.insert("timeZones".into(), Value::Object(zones));
        }
    }

    fn cached(&self, name: &str) -> Option<Named> {
        let key = (name.to_owned(), self.year.get());
        let mut cache = self.cache.borrow_mut();
        if cache.len() >= CACHED_MAX {
            cache.clear();
        }
        cache.entry(key).or_insert_with(|| self.resolve(name)).clone()
    }

    /// Tries, in order: an unambiguous IANA name, a stored event's own zone, the definition's `X-LIC-LOCATION`, the
    /// definition itself, any other known name, and an offset in the name.
    fn resolve(&self, name: &str) -> Option<Named> {
        let known = |id: String| Some(Named { zone: Zone::iana(&id)?, id, definition: None });
        if let Some((id, _)) = iana(name).filter(|(id, _)| is_unambiguous(id)) {
            return known(id);
        }
        if self.ignored.iter().any(|ignored| ignored == name) {
            return None;
        }
        let stored = self.stored.iter().rfind(|stored| stored.has_name(name));
        if let Some(own) = stored.and_then(|stored| stored.read_back.clone()) {
            return Some(own);
        }
        let component = self.defined.get(&plain(name)).copied();
        if let Some((id, _)) = component.and_then(|zone| iana(&zone.line(LOCATION)?.value)) {
            return known(id);
        }
        // An IANA zone is cheaper to store, and follows later changes of the law.
        match (component.and_then(custom), by_any_name(name)) {
            (Some(own), Some((id, rules)))
                if self.year.get().is_some_and(|year| agree(&own.zone, &rules, year)) =>
            {
                known(id)
            }
            (Some(own), _) => Some(own),
            (None, Some((id, _))) => known(id),
            (None, None) => custom(&fixed(name, names::offset(name)?)),
        }
    }
}

/// Converts a VTIMEZONE to an event's own zone.
fn custom(component: &Component) -> Option<Named> {
    let name = values::text(&component.line("TZID")?.value);
    let (id, definition) = (own_id(&name), definition(&name, component)?);
    Some(Named {
        zone: Zone::defined(&id, &definition)?,
        id,
        definition: Some(Arc::new(definition)),
    })
}

/// A VTIMEZONE with a constant offset.
fn fixed(name: &str, offset: Offset) -> Component {
    let mut zone = Component::new("VTIMEZONE");
    let mut part = observance("STANDARD", name, offset, offset);
    zone.put("TZID", name);
    part.put("DTSTART", "19700101T000000");
    zone.components.push(part);
    zone
}

/// Whether a definition has the offsets of an IANA zone in a year and the next.
fn agree(defined: &Zone, rules: &TimeZone, year: i16) -> bool {
    const MONTH: i64 = 30 * 86_400;
    let first_day = Date::new(year, 1, 1).ok().map(|day| day.at(0, 0, 0, 0));
    let Some(from) = first_day.and_then(|day| rules.to_timestamp(day).ok()) else { return false };
    let end = from.as_second() + 24 * MONTH;
    let changes = rules.following(from).map(|change| change.timestamp().as_second());
    // Outlook writes a change at midnight as 23:59:59.
    let near_changes = changes.take_while(|at| *at < end).flat_map(|at| [at - 60, at + 60]);
    let monthly = (0..24).map(|month| from.as_second() + month * MONTH + MONTH / 2);
    let mut samples = near_changes.chain(monthly).filter_map(|at| Timestamp::from_second(at).ok());
    samples.all(|at| defined.to_local(at) == rules.to_datetime(at))
}

fn own_id(name: &str) -> String {
    format!("/{}", name.trim().trim_start_matches('/'))
}

/// The observances of a zone, each with whether it is daylight saving time.
fn observances(component: &Component) -> impl Iterator<Item = (bool, &Component)> {
    let kinds = component.components.iter();
    kinds
        .filter(|part| matches!(&*part.name, "STANDARD" | "DAYLIGHT"))
        .map(|part| (part.name == "DAYLIGHT", part))
}

/// Parses a UTC offset such as `-0700` (RFC 5545, section 3.3.14).
fn offset(line: Option<&Line>) -> Option<Offset> {
    let text = line?.value.trim();
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let digits = text.trim_start_matches(['+', '-']);
    let number = |from: usize, to: usize| digits.get(from..to)?.parse::<i32>().ok();
    let seconds = number(4, 6).unwrap_or(0);
    Offset::from_seconds(sign * (number(0, 2)? * 3600 + number(2, 4)? * 60 + seconds)).ok()
}

/// Formats an offset as `+01:00` or `+0100`, with seconds only if it has any.
fn offset_text(offset: Offset, separator: &str) -> String {
    let sign = if offset.is_negative() { '-' } else { '+' };
    let seconds = offset.seconds().abs();
    let text = format!("{sign}{:02}{separator}{:02}", seconds / 3600, seconds / 60 % 60);
    if seconds % 60 == 0 { text } else { format!("{text}{separator}{:02}", seconds % 60) }
}

/// Converts a VTIMEZONE to a TimeZone object (RFC 8984, 4.7.2).
fn definition(name: &str, component: &Component) -> Option<Value> {
    let mut zone = json!({"@type": "TimeZone", "tzId": name.trim()});
    for (daylight, part) in observances(component) {
        let start = values::when(&part.line("DTSTART")?.value)?.at;
        let mut rule = json!({
            "@type": "TimeZoneRule",
            "start": values::local(start),
            "offsetFrom": offset_text(offset(part.line("TZOFFSETFROM"))?, ":"),
            "offsetTo": offset_text(offset(part.line("TZOFFSETTO"))?, ":"),
        });
        let rules: Vec<Value> = part
            .lines_of("RRULE")
            .filter_map(|line| values::rule(&line.value, &Clock::FLOATING))
            .collect();
        if !rules.is_empty() {
            rule["recurrenceRules"] = Value::Array(rules);
        }
        for line in part.lines_of("RDATE") {
            for when in line.value.split(',').filter_map(values::when) {
                rule["recurrenceOverrides"][values::local(when.at)] = json!({});
            }
        }
        for line in part.lines_of("TZNAME") {
            rule["names"][values::text(&line.value)] = json!(true);
        }
        let member = if daylight { "daylight" } else { "standard" };
        match &mut zone[member] {
            Value::Array(all) => all.push(rule),
            none => *none = json!([rule]),
        }
    }
    Some(zone)
}

/// The TZID of a zone that an event names.
pub(super) fn tzid<'a>(object: &'a Object, id: &'a str) -> &'a str {
    let own = object.get("timeZones").and_then(|zones| zones.get(id)?.get("tzId"));
    own.and_then(Value::as_str).unwrap_or(id)
}

/// Converts one of an event's `timeZones` to a VTIMEZONE.
fn written(definition: &Value) -> Option<Component> {
    let mut zone = Component::new("VTIMEZONE");
    zone.put("TZID", &values::escaped(definition.get("tzId")?.as_str()?));
    for (kind, member) in [("STANDARD", "standard"), ("DAYLIGHT", "daylight")] {
        for zone_rule in definition.get(member).and_then(Value::as_array).into_iter().flatten() {
            zone.components.push(written_observance(kind, zone_rule)?);
        }
    }
    Some(zone)
}

/// Converts a TimeZoneRule object. `kind` is STANDARD or DAYLIGHT.
fn written_observance(kind: &str, zone_rule: &Value) -> Option<Component> {
    let text = |member: &str| zone_rule.get(member).and_then(Value::as_str);
    let keys = |member: &str| {
        zone_rule.get(member).and_then(Value::as_object).into_iter().flat_map(Object::keys)
    };

    let mut part = Component::new(kind);
    part.put("DTSTART", &values::date_time(values::parse_local(text("start")?)?));
    part.put("TZOFFSETFROM", &text("offsetFrom")?.replace(':', ""));
    part.put("TZOFFSETTO", &text("offsetTo")?.replace(':', ""));

    let rules = zone_rule.get("recurrenceRules").and_then(Value::as_array).into_iter().flatten();
    for rule in rules.filter_map(Value::as_object) {
        if let Some(text) = values::write_rule(rule, &Clock::FLOATING) {
            part.put("RRULE", &text);
        }
    }
    for date in keys("recurrenceOverrides") {
        part.put("RDATE", &values::date_time(values::parse_local(date)?));
    }
    for name in keys("names") {
        part.put("TZNAME", &values::escaped(name));
    }
    Some(part)
}

/// An observance without its DTSTART. `kind` is STANDARD or DAYLIGHT.
fn observance(kind: &str, name: &str, from: Offset, to: Offset) -> Component {
    let mut part = Component::new(kind);
    part.put("TZOFFSETFROM", &offset_text(from, ""));
    part.put("TZOFFSETTO", &offset_text(to, ""));
    part.put("TZNAME", name);
    part
}
