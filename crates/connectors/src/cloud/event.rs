//! Converts between JSCalendar and the event fields that Microsoft 365 and Google both store.
//!
//! [`Fields`] describes one item, and [`Event`] a series with its changed occurrences. A hash of an event's content, its
//! `tag`, serves as its ETag.
//!
//! A meeting's tag is `WRITTEN.PEOPLE`: a hash of the fields that Fasti writes, and one of the people, which it only reads. A
//! write checks the first part alone, so that a guest's response does not make it fail. An import notices a change in either.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_calendar::{ADDED, Object, Problem, Rule, Series, Zone, ical};
use fasti_events::status::Status;
use fasti_outbound::digest::hashed;
use fasti_outbound::error::EventError;
use jiff::civil::{DateTime, Time};
use jiff::{SignedDuration, Timestamp, ToSpan as _};
use serde_json::{Value, json};
use windows_timezones::WindowsTimezone;

use super::api::{list, text};
use super::meeting::{self, Meeting};
use crate::remote::occurrence_people;

/// The ID that an event's only location gets when it is read.
pub(super) const LOCATION: &str = "1";
const OVERRIDES: &str = "recurrenceOverrides";
/// Separates the two parts of a meeting's tag.
const TAG_SEPARATOR: char = '.';
/// Graph's name for UTC.
const GRAPH_UTC: (&str, &str) = ("tzone://Microsoft/Utc", "Etc/UTC");
/// The zones that Windows added in 2026, which the `windows-timezones` crate lacks.
const NEW_WINDOWS_ZONES: [(&str, &str); 3] = [
    ("Alberta Standard Time", "America/Edmonton"),
    ("British Columbia Standard Time", "America/Vancouver"),
    ("Manitoba Standard Time", "America/Winnipeg"),
];

/// An event, a series, or an occurrence.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Fields {
    pub(super) title: String,
    pub(super) description: String,
    pub(super) location: String,
    pub(super) start: DateTime,
    pub(super) end: DateTime,
    /// An IANA name. `None` for an all-day event.
    pub(super) zone: Option<String>,
    pub(super) is_free: bool,
    pub(super) is_tentative: bool,
    /// `private` or `secret`.
    pub(super) privacy: Option<&'static str>,
    pub(super) recurrence: Recurrence,
    /// Whether the description holds an online meeting's joining instructions.
    pub(super) is_online: bool,
}

/// When a series takes place.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Recurrence {
    /// As in JSCalendar.
    pub(super) rules: Vec<Value>,
    /// Occurrences beyond the rules (`RDATE`).
    pub(super) added: BTreeSet<DateTime>,
    /// Occurrences that are removed from the rules (`EXDATE`).
    pub(super) excluded: BTreeSet<DateTime>,
}

/// An event with those of its occurrences that differ from it.
#[derive(Clone, Debug)]
pub(super) struct Event {
    pub(super) main: Fields,
    /// By recurrence ID. `None` is a deleted occurrence.
    pub(super) changed: BTreeMap<DateTime, Option<Fields>>,
    pub(super) meeting: Option<Meeting>,
    /// Each [`Meeting::room_patch`] that is not empty, by recurrence ID.
    pub(super) rooms: BTreeMap<DateTime, Object>,
}

impl Event {
    pub(super) fn new(main: Fields) -> Self {
        Self { main, changed: BTreeMap::new(), meeting: None, rooms: BTreeMap::new() }
    }

    /// Converts from JSCalendar. An event with a custom time zone or none gets the `office`'s.
    pub(super) fn of(event: &Object, office: &Zone) -> Result<Self, EventError> {
        let overrides = event.get(OVERRIDES).and_then(Value::as_object).into_iter().flatten();
        let has_range = overrides.clone().any(|(_, patch)| patch.get("fasti:range").is_some());
        if has_range || event.contains_key("excludedRecurrenceRules") {
            return Err(EventError::ExceptionRule);
        }

        let named = event.get("timeZone").and_then(|name| zone(text(name).trim_start_matches('/')));
        let clock = named.unwrap_or_else(|| office.clone());
        let mut main = Fields::of(event.clone(), &clock)?;
        main.recurrence.rules =
            event.get("recurrenceRules").map(|rules| list(rules).to_vec()).unwrap_or_default();

        let series = Series::new(Arc::new(event.clone())).map_err(EventError::invalid)?;
        // In the office's zone, the event would be at another time.
        for problem in series.problems() {
            if let Problem::Zone { name, .. } = problem
                && zone(name.trim_start_matches('/')).is_none()
            {
                return Err(EventError::MissingZone(name.clone()));
            }
        }

        let mut converted = Self::new(main);
        for (id, patch) in overrides {
            let Ok(id) = id.parse::<DateTime>() else { continue };
            let occurrence = series.instance(id);
            if patch["excluded"] == true || Status::has_cancellation(&occurrence) {
                converted.set(id, None);
                continue;
            }
            if !converted.main.occurs(id) {
                converted.main.recurrence.added.insert(id);
            }
            converted.set(id, Some(Fields::of(occurrence, &clock)?));
        }
        Ok(converted)
    }

    /// Records an occurrence, or with `None` its deletion, if the series has it and it differs from the regular one.
    pub(super) fn set(&mut self, id: DateTime, fields: Option<Fields>) {
        self.changed.remove(&id);
        if self.occurrence(id).is_some_and(|plain| Some(plain) != fields) {
            self.changed.insert(id, fields);
        }
    }

    /// `None` if it does not take place.
    pub(super) fn occurrence(&self, id: DateTime) -> Option<Fields> {
        let plain = || self.main.occurs(id).then(|| self.main.at(id));
        self.changed.get(&id).cloned().unwrap_or_else(plain)
    }

    /// Adopts the other event's form wherever the meaning is the same. A needless patch would do harm, because a service drops
    /// the changed occurrences of a series that gets another time.
    pub(super) fn adopt_form_of(&mut self, other: &Self) {
        self.main.is_online = other.main.is_online;
        for (id, fields) in &mut self.changed {
            let Some(fields) = fields else { continue };
            fields.is_online =
                other.occurrence(*id).map_or(other.main.is_online, |one| one.is_online);
        }

        // A missing occurrence can be an `EXDATE` or a deleted item.
        let excluded = other.main.recurrence.excluded.iter().copied();
        self.main.recurrence.excluded =
            excluded.filter(|id| self.occurrence(*id).is_none()).collect();

        // Two zones count as the same if they agree in each week of the event's first year. For example, Outlook may return
        // America/Denver for America/Boise.
        let first_year = |fields: &Fields| {
            let weeks = (0..53).map(|week| self.main.start.saturating_add(week.weeks()));
            weeks.map(|at| fields.clock()?.to_timestamp(at)).collect::<Vec<_>>()
        };
        if self.main.zone != other.main.zone && first_year(&self.main) == first_year(&other.main) {
            for fields in self.changed.values_mut().flatten().chain([&mut self.main]) {
                if fields.zone.is_some() {
                    fields.zone.clone_from(&other.main.zone);
                }
            }
        }
    }

    /// Whether a change of the series alone explains the occurrences: each value is as `before`, or that of the new series.
    pub(super) fn follows_from(&self, before: &Self) -> bool {
        self.changed.iter().all(|(id, now)| match (now, before.occurrence(*id)) {
            (Some(now), Some(old)) => {
                let old = old.members();
                let regular = self.main.at(*id).members();
                now.members().iter().all(|(name, value)| {
                    old.get(name) == Some(value) || regular.get(name) == Some(value)
                })
            }
            (None, Some(_)) => false,
            (_, None) => true,
        })
    }

    /// Changes exactly when a field that Fasti reads does. The services' own ETags cover only single items.
    pub(super) fn tag(&self) -> String {
        let mut people = Object::new();
        self.add_people(&mut people);
        if people.is_empty() {
            return self.written_tag();
        }
        let people = hashed(&Value::Object(people).to_string());
        format!("{}{TAG_SEPARATOR}{people}", self.written_tag())
    }

    /// The part of the tag that covers the fields that Fasti writes.
    pub(super) fn written_tag(&self) -> String {
        hashed(&Value::Object(self.object()).to_string())
    }

    /// Whether the series or an occurrence invites one of Fasti's resources.
    pub(super) fn has_rooms(&self) -> bool {
        !self.rooms.is_empty()
            || self.meeting.as_ref().is_some_and(|meeting| !meeting.rooms().is_empty())
    }

    /// As iCalendar.
    pub(super) fn text(&self, uid: &str) -> String {
        let mut event = self.object();
        self.add_people(&mut event);
        event.insert("uid".into(), json!(uid));
        ical::write(&[event])
    }

    /// The tag and text after a write. The people stay as they were imported last, so that the next
    /// import sees every response that has arrived since.
    /// `tag` and `imported` are the event's tag and content at that import.
    pub(super) fn as_written(&self, uid: &str, tag: &str, imported: &Object) -> (String, String) {
        let mut event = self.object();
        event.insert("uid".into(), json!(uid));
        let people = &tag[written_part(tag).len()..];
        for name in meeting::MEMBERS {
            event.extend(imported.get(name).map(|value| (name.to_owned(), value.clone())));
        }
        for (id, rooms) in occurrence_people::of(imported) {
            if id.parse::<DateTime>().is_ok_and(|id| self.main.occurs(id)) {
                occurrence_people::add(&mut event, id, rooms);
            }
        }
        (self.written_tag() + people, ical::write(&[event]))
    }

    fn add_people(&self, event: &mut Object) {
        if let Some(meeting) = &self.meeting {
            meeting.add_to(event);
        }
        for (id, rooms) in &self.rooms {
            occurrence_people::add(event, &id.to_string(), rooms.clone());
        }
    }

    /// The fields that Fasti writes, in JSCalendar.
    fn object(&self) -> Object {
        let rules = &self.main.recurrence.rules;
        let overrides = self.overrides();
        // An occurrence cannot be more private than its series (RFC 8984, 4.3.5), so the series takes the strictest value.
        let all = self.changed.values().flatten().chain([&self.main]);
        let privacy = all.filter_map(|fields| fields.privacy).max();

        let mut event = self.main.members();
        event.insert("privacy".into(), json!(privacy));
        event.insert("recurrenceRules".into(), json!((!rules.is_empty()).then_some(rules)));
        event.insert(OVERRIDES.into(), json!((!overrides.is_empty()).then_some(overrides)));
        event.retain(|_, value| !value.is_null());
        event
    }

    /// The patches of the added, deleted and changed occurrences.
    fn overrides(&self) -> Object {
        let Recurrence { added, excluded, .. } = &self.main.recurrence;
        let mut overrides: Object = added.iter().map(|id| (id.to_string(), json!({}))).collect();

        let deleted = self.changed.iter().filter(|(_, fields)| fields.is_none()).map(|(id, _)| id);
        for id in deleted.chain(excluded) {
            overrides.insert(id.to_string(), json!({ "excluded": true }));
        }

        for (id, fields) in &self.changed {
            let Some(fields) = fields else { continue };
            let regular = self.main.at(*id).members();
            let mut patch = fields.members();
            patch.retain(|name, value| name != "privacy" && regular.get(name) != Some(value));
            if added.contains(id) {
                patch.insert(ADDED.to_owned(), json!(true));
            }
            overrides.insert(id.to_string(), Value::Object(patch));
        }
        overrides
    }
}

impl Fields {
    /// Converts a JSCalendar event without its recurrence, with its times in the zone `clock`.
    fn of(mut event: Object, clock: &Zone) -> Result<Self, EventError> {
        event.retain(|name, _| !name.starts_with("recurrence"));
        let series = Series::new(Arc::new(event.clone())).map_err(EventError::invalid)?;
        let found = series.occurrences(Timestamp::MIN..Timestamp::MAX, clock, 1).occurrences.pop();
        let times = found.ok_or(EventError::NoTime)?;
        let event = Value::Object(event);

        let (start, end, zone) = if event["showWithoutTime"] == true {
            // Whole days, and at least one.
            let last = times.end.saturating_sub(1.second()).date().max(times.start.date());
            (times.start.date().into(), last.saturating_add(1.day()).into(), None)
        } else {
            (
                clock.to_local(times.starts_at),
                clock.to_local(times.ends_at),
                Some(clock.name().to_owned()),
            )
        };

        let place = event["locations"].as_object().and_then(|all| all.values().next());
        Ok(Self {
            title: tidy(&event["title"]),
            description: tidy(&event["description"]),
            location: place.map(|place| tidy(&place["name"])).unwrap_or_default(),
            start,
            end,
            zone,
            is_free: event["freeBusyStatus"] == "free",
            is_tentative: event["status"] == "tentative",
            privacy: ["private", "secret"].into_iter().find(|level| event["privacy"] == *level),
            recurrence: Recurrence::default(),
            is_online: false,
        })
    }

    /// The time zone. `None` for an all-day event.
    pub(super) fn clock(&self) -> Option<Zone> {
        Zone::iana(self.zone.as_deref()?)
    }

    /// Whether the series has an occurrence with this recurrence ID.
    pub(super) fn occurs(&self, id: DateTime) -> bool {
        let Recurrence { rules, added, excluded } = &self.recurrence;
        if excluded.contains(&id) {
            return false;
        }

        let mut rules = rules.iter().filter_map(|rule| Rule::from_json(rule, "").ok());
        let yields_id = |rule: Rule| {
            rule.occurrences_between(self.start, id, id.saturating_add(1.second())).next().is_some()
        };
        id == self.start || added.contains(&id) || rules.any(yields_id)
    }

    /// The regular occurrence with this start.
    pub(super) fn at(&self, start: DateTime) -> Self {
        let end = start.saturating_add(self.end.duration_since(self.start));
        Self { start, end, recurrence: Recurrence::default(), ..self.clone() }
    }

    /// The JSCalendar properties, with null for each default.
    fn members(&self) -> Object {
        let clock = self.clock().unwrap_or_else(Zone::utc);
        let moments = clock.to_timestamp(self.start).zip(clock.to_timestamp(self.end));
        let length = moments
            .map(|(start, end)| end.duration_since(start))
            .filter(SignedDuration::is_positive);
        let duration = length.map(|length| match self.zone {
            Some(_) => length.to_string(),
            None => format!("P{}D", length.as_hours() / 24),
        });

        let non_empty = |text: &String| (!text.is_empty()).then(|| text.clone());
        let place = |name| json!({ LOCATION: { "@type": "Location", "name": name } });
        object(json!({
            "@type": "Event",
            "title": non_empty(&self.title),
            "description": non_empty(&self.description),
            "locations": non_empty(&self.location).map(place),
            "start": self.start.to_string(),
            "timeZone": self.zone,
            "showWithoutTime": self.zone.is_none().then_some(true),
            "duration": duration,
            "freeBusyStatus": self.is_free.then_some("free"),
            "status": self.is_tentative.then_some("tentative"),
            "privacy": self.privacy,
        }))
    }
}

/// The [`Event::written_tag`] in an [`Event::tag`].
pub(super) fn written_part(tag: &str) -> &str {
    tag.split_once(TAG_SEPARATOR).map_or(tag, |(written, _)| written)
}

/// Finds a time zone by its IANA or Windows name.
pub(super) fn zone(name: &str) -> Option<Zone> {
    let mut more = NEW_WINDOWS_ZONES.into_iter().chain([GRAPH_UTC]);
    let name = more.find(|(other, _)| *other == name).map_or(name, |(_, iana)| iana);
    let name = name.parse::<WindowsTimezone>().map_or(name, |windows| windows.tzdb_id());
    Zone::iana(&Zone::canonical_name(name)?)
}

/// The name of the Windows zone that has a zone's times from a local time on.
pub(super) fn windows_name(zone: &Zone, from: DateTime) -> Option<&'static str> {
    let newer = NEW_WINDOWS_ZONES.iter().find(|(_, iana)| *iana == zone.name());
    newer.map(|(name, _)| *name).or_else(|| zone.windows_name(zone.to_timestamp(from)?))
}

/// A text without the outer whitespace and line endings that the services change.
pub(super) fn tidy(value: &Value) -> String {
    text(value).trim().replace("\r\n", "\n")
}

pub(super) fn object(value: Value) -> Object {
    if let Value::Object(object) = value { object } else { Object::new() }
}

pub(super) fn is_midnight(at: DateTime) -> bool {
    at.time() == Time::midnight()
}

/// Removes an occurrence's override from a JSCalendar event.
pub(super) fn forget_override(event: &mut Object, id: DateTime) {
    let Some(all) = event.get_mut(OVERRIDES).and_then(Value::as_object_mut) else { return };
    all.shift_remove(&id.to_string());
    if all.is_empty() {
        event.shift_remove(OVERRIDES);
    }
}
