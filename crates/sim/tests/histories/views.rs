//! What users read at an office. The oracles know nothing else about a node, except for the bytes in its backups.

use std::collections::{BTreeMap, BTreeSet};

use jiff::ToSpan as _;
use jiff::civil::Date;
use serde_json::Value;

use super::calendar_server::elements;
use super::icalendar::{Calendar, FIRST_COMPARED, LAST_COMPARED, Occurrence};
use super::step::{Actor, Fields, Office, User, ZONE};
use super::world::{CALENDARS, World, day, items, text};

/// An office's report and agenda at one moment.
#[derive(Clone)]
pub(crate) struct Snapshot {
    office: Office,
    /// The report's entries, as the parameter `as_of` takes them.
    heads: String,
    pub(crate) today: Date,
    /// The report's entry for each policy.
    pub(crate) policies: BTreeMap<String, Value>,
    pub(crate) agenda: Agenda,
}

#[derive(Clone)]
pub(crate) struct Agenda {
    /// All but the sign-off requests.
    pub(crate) occurrences: BTreeSet<Occurrence>,
    /// This office's sign-off requests, which no external system gets.
    pub(crate) sign_offs: BTreeSet<Occurrence>,
    /// The policy of each meeting, deadline and marker, by UID.
    parts: BTreeMap<String, String>,
    /// The description of each event that is neither a policy nor a part of one, by UID.
    texts: BTreeMap<String, String>,
}

impl Snapshot {
    pub(crate) fn take(world: &mut World, office: Office) -> Self {
        let report = world.get(office.operator(), "/v1/report");
        let policies = items(&report["policies"]).iter();
        Self {
            office,
            heads: Vec::from_iter(items(&report["heads"]).iter().map(text)).join(","),
            today: world.today(),
            policies: policies
                .map(|policy| (text(&policy["policy"]).into(), policy.clone()))
                .collect(),
            agenda: Agenda::read(world, office),
        }
    }

    /// An office's row in a policy's report, or null.
    pub(crate) fn row(&self, policy: &str, office: Office) -> &Value {
        let rows = self
            .policies
            .get(policy)
            .map_or(&[][..], |report| items(&report["compliance"]["offices"]));
        let name = office.to_string();
        rows.iter().find(|row| row["name"] == name).unwrap_or(&Value::Null)
    }

    pub(crate) fn periods(&self, policy: &str, office: Office) -> Periods {
        let row = self.row(policy, office);
        // An office has its own timeline only if it differs from the policy's.
        let is_shared = !row.is_null() && items(&row["timeline"]).is_empty();
        let owner = if is_shared { &self.policies[policy]["compliance"] } else { row };
        Periods::parse(&owner["timeline"])
    }

    /// The day whose terms the report shows: today, or the first day if that is still to come.
    pub(crate) fn day_of_terms(&self, policy: &str) -> Date {
        let first = day(&self.policies[policy]["compliance"]["timeline"][0]["from"]);
        first.map_or(self.today, |first| first.max(self.today))
    }

    /// A policy's displayed terms on any day, as they were known at this moment.
    pub(crate) fn fields_on(&self, world: &mut World, policy: &str, day: Date) -> Value {
        if day == self.day_of_terms(policy) {
            return self.policies[policy]["compliance"]["fields"].clone();
        }
        let path = format!("/v1/policies/{policy}/terms?on={day}&as_of={}", self.heads);
        world.get(self.office.operator(), &path)["fields"].take()
    }

    /// Like [`Self::is_adopted`], but false for a rejected first proposal too.
    pub(crate) fn was_adopted(&self, policy: &str) -> bool {
        self.is_adopted(policy) && self.policies[policy]["compliance"]["basis"] != "proposed"
    }

    /// Whether the policy has terms that can bind an office, unlike a draft.
    pub(crate) fn is_adopted(&self, policy: &str) -> bool {
        self.policies.get(policy).is_some_and(|report| report["compliance"]["standing"] != "draft")
    }
}

/// A timeline: the first day and the standing of each period.
#[derive(Debug)]
pub(crate) struct Periods(pub(crate) Vec<(Date, Date, String)>);

impl Periods {
    pub(crate) fn parse(timeline: &Value) -> Self {
        let period = |period: &Value| {
            let last = day(&period["until"]).unwrap_or(Date::MAX);
            (day(&period["from"]).unwrap(), last, text(&period["standing"]).to_owned())
        };
        Self(items(timeline).iter().map(period).collect())
    }

    /// Empty outside of the timeline.
    pub(crate) fn standing(&self, day: Date) -> &str {
        let period = self.0.iter().find(|(first, last, _)| (*first..=*last).contains(&day));
        period.map_or("", |(_, _, standing)| standing)
    }

    pub(crate) fn days(&self, standing: &str) -> BTreeSet<Date> {
        compared_days().filter(|day| self.standing(*day) == standing).collect()
    }

    pub(crate) fn in_force(&self) -> BTreeSet<Date> {
        self.days("in_force")
    }
}

impl Agenda {
    /// As a reader sees it.
    pub(crate) fn read(world: &mut World, office: Office) -> Self {
        let range = format!("zone={ZONE}&from={FIRST_COMPARED}&to={LAST_COMPARED}");
        let path = format!("/v1/events?expand=true&version=effective&limit=10000&{range}");
        let found = world.get(Actor(office, User::Rita), &path);
        assert_eq!(found["more"], false);
        let events: BTreeMap<_, _> = items(&found["events"])
            .iter()
            .map(|view| (text(&view["uid"]), &view["event"]))
            .collect();
        let occurrence = |item: &Value| {
            let uid = text(&item["uid"]);
            let event = item.get("event").unwrap_or(events[uid]);
            let [start, end] = ["start", "end"].map(|name| text(&item[name]).parse().unwrap());
            let occurrence =
                Occurrence { start, end, title: text(&event["title"]).into(), uid: uid.into() };
            (event["status"] != "cancelled").then_some(occurrence)
        };
        let part = |(uid, event): (&&str, &&Value)| {
            Some(((*uid).to_owned(), event["fasti:partOf"]["policy"].as_str()?.to_owned()))
        };
        let ordinary = |(uid, event): (&&str, &&Value)| {
            let of_policy = event.get("fasti:policy").or(event.get("fasti:partOf")).is_some();
            (!of_policy).then(|| ((*uid).to_owned(), text(&event["description"]).to_owned()))
        };
        let all = items(&found["occurrences"]).iter().filter_map(occurrence);
        let (sign_offs, occurrences) = all.partition(|shown| shown.uid.contains("-sign-off-"));
        Self {
            texts: events.iter().filter_map(ordinary).collect(),
            occurrences,
            sign_offs,
            parts: events.iter().filter_map(part).collect(),
        }
    }

    pub(crate) fn meetings(&self, policy: &str) -> impl Iterator<Item = &Occurrence> {
        self.parts(policy).filter(|part| part.start.hour() != 0)
    }

    /// With their descriptions.
    pub(crate) fn ordinary_events(&self) -> impl Iterator<Item = (&Occurrence, &String)> {
        let all = self.occurrences.iter();
        all.filter_map(|occurrence| Some((occurrence, self.texts.get(&occurrence.uid)?)))
    }

    /// Histories name their deadlines "Due ...".
    pub(crate) fn deadlines(&self, policy: &str) -> impl Iterator<Item = &Occurrence> {
        self.parts(policy).filter(|part| without_label(&part.title).starts_with("Due "))
    }

    /// The day and the title's label of each of a policy's sign-off requests.
    pub(crate) fn sign_offs_of(&self, policy: &str) -> Vec<(Date, &str)> {
        let own = self.sign_offs.iter().filter(|shown| self.parts[&shown.uid] == policy);
        own.map(|shown| (shown.start.date(), shown.title.split_once(':').unwrap().0)).collect()
    }

    pub(crate) fn parts(&self, policy: &str) -> impl Iterator<Item = &Occurrence> {
        let is_part = move |uid: &String| self.parts.get(uid).is_some_and(|owner| owner == policy);
        self.occurrences.iter().filter(move |occurrence| is_part(&occurrence.uid))
    }
}

/// The path below `/v1/` of the agenda of all compared days, for a user who asks for no version.
pub(crate) fn default_agenda() -> String {
    format!("events?expand=true&limit=10000&zone={ZONE}&from={FIRST_COMPARED}&to={LAST_COMPARED}")
}

/// The response of `GET /v1/policies/ID/terms` at an office, or null.
pub(crate) fn terms(world: &mut World, office: Office, policy: &str, day: Date) -> Value {
    world.find(office.operator(), &format!("/v1/policies/{policy}/terms?on={day}"))
}

/// The objects that a calendar app gets, by path (RFC 4791, section 7.8).
pub(crate) fn app_calendar(world: &mut World, by: Actor) -> BTreeMap<String, Calendar> {
    let query = r#"<calendar-query xmlns="urn:ietf:params:xml:ns:caldav" xmlns:D="DAV:"><D:prop><calendar-data/></D:prop>
        <filter><comp-filter name="VCALENDAR"/></filter></calendar-query>"#;
    let mut objects = BTreeMap::new();
    for calendar in CALENDARS {
        let (line, headers) = (
            format!("REPORT /dav/calendars/{calendar}/"),
            [("content-type", "application/xml"), ("depth", "1")],
        );
        let response = world.request(by, &line, &headers, query);
        assert_eq!(response.status, 207, "{}", response.text());
        let (xml, mut path) = (response.text(), "");
        for element in elements(&xml) {
            if element.starts_with("/dav/") {
                path = element;
            } else if element.starts_with("BEGIN:VCALENDAR") {
                let data =
                    element.replace("&#13;", "").replace("&quot;", "\"").replace("&apos;", "'");
                objects.insert(path.to_owned(), Calendar::parse(&data));
            }
        }
    }
    objects
}

pub(crate) fn synced_calendar(world: &World, office: Office) -> Option<BTreeMap<String, Calendar>> {
    let systems = world.systems.borrow();
    let items = &systems.calendars.get(&office)?.items;
    Some(items.iter().map(|(path, text)| (path.clone(), Calendar::parse(text))).collect())
}

pub(crate) fn feeds(world: &mut World, office: Office) -> Vec<Calendar> {
    let paths = world.feeds[&office].clone();
    let read = |path: &String| {
        let response = world.send(office.operator(), &format!("GET {path}"), &Value::Null);
        assert!(response.is_success(), "{}", response.text());
        Calendar::parse(&response.text())
    };
    paths.iter().map(read).collect()
}

pub(crate) fn occurrences<'a>(
    objects: impl IntoIterator<Item = &'a Calendar>,
) -> BTreeSet<Occurrence> {
    objects.into_iter().flat_map(Calendar::occurrences).collect()
}

pub(crate) fn compared_days() -> impl Iterator<Item = Date> {
    FIRST_COMPARED.series(1.day()).take_while(|day| *day <= LAST_COMPARED)
}

/// A title without prefixes such as `[Proposed]`.
pub(crate) fn without_label(title: &str) -> &str {
    let split = title.strip_prefix('[').and_then(|rest| rest.split_once("] "));
    split.map_or(title, |(_, rest)| without_label(rest))
}

/// A payload's terms: without metadata and empty values, and with offices as sorted names.
pub(crate) fn plain(payload: &Value) -> Fields {
    let mut terms = payload.as_object().cloned().unwrap_or_default();
    terms.retain(|name, value| {
        if let Value::Object(members) = value {
            members.retain(|_, member| !member.is_null());
        } else if let Value::Array(offices) = value {
            for office in offices.iter_mut().filter(|office| office.is_object()) {
                *office = office["name"].take();
            }
            offices.sort_by_key(Value::to_string);
        }
        let is_empty = ["null", "false", "\"\"", "{}", "[]"].contains(&value.to_string().as_str());
        !is_empty && !["policy_id", "fasti:base", "fasti:status"].contains(&name.as_str())
    });
    terms
}
