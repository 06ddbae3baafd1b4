//! A series' changed days follow its new time, whichever input moves it.

use fasti_base::error::Object;
use fasti_base::warning::WarningList as _;
use fasti_calendar::ical;
use fasti_events::collection::Place;
use fasti_model::command::{CopyOwner, ImportEdit, Save};
use fasti_model::systems::SubscriptionId;
use fasti_outbox::agreed;

use super::*;

/// A change to the second meeting: its iCalendar lines, and its time if that is its own.
type Day = (&'static str, Option<&'static str>);

const DAYS: [Day; 2] = [
    ("DTSTART:20300114T160000Z\nDESCRIPTION:Agenda\nX-TOPIC:Budget", None),
    ("DTSTART:20300116T210000Z\nDESCRIPTION:Agenda\nX-TOPIC:Budget", Some("16T14")),
];
const OLD: &str = "2030-01-07T16:00:00";
/// New starts in UTC, and the regular meetings that they give in Denver.
const STARTS: [(&str, [&str; 3]); 2] = [
    ("2030-01-07T17:00:00", ["07T10", "14T10", "21T10"]),
    ("2030-01-08T18:00:00", ["08T11", "15T11", "22T11"]),
];

/// The series as khal saves it: a changed day keeps its old recurrence ID.
fn file(start: &str, day: Option<Day>, lines: &str) -> Object {
    let component = |own: String| {
        format!(
            "BEGIN:VEVENT\nUID:{SERIES}\nSUMMARY:Review\nDURATION:PT1H\n{lines}{own}\nEND:VEVENT\n"
        )
    };
    let start = start.replace(['-', ':'], "");
    let mut text = component(format!("DTSTART:{start}Z\nRRULE:FREQ=WEEKLY;COUNT=3"));
    text.extend(day.map(|(own, _)| component(format!("RECURRENCE-ID:20300114T160000Z\n{own}"))));
    ical::read(format!("BEGIN:VCALENDAR\n{text}END:VCALENDAR\n").as_bytes()).events.remove(0).1
}

impl Offices {
    /// Boston syncs a calendar that has the series. Nothing is delivered to it.
    fn synced(event: Object) -> (Self, SubscriptionId) {
        let mut offices = Self::new();
        let new = NewSubscription {
            name: "Calendar".into(),
            target: Target { url: "caldavs://calendar.example".into(), options: "{}".into() },
            filter: Filter { types: ["none".into()].into(), ..Filter::default() },
            start: Start::Now,
            secret: Secret(vec![7; 32]),
        };
        let id = offices.world.ask(offices.boston, new).unwrap().id;
        offices.import(id, event);
        (offices, id)
    }

    fn import(&mut self, subscription: SubscriptionId, event: Object) {
        let last = agreed(&*self.world.offices[&self.boston].disk.0, subscription, SERIES).unwrap();
        let edit = ImportEdit {
            subscription,
            uid: SERIES.into(),
            receipt: serde_json::to_vec(&event).unwrap(),
            event: Some(event),
            before: last.map(|last| (serde_json::from_slice(&last.receipt).unwrap(), last.heads)),
            calendar: None,
            owner: CopyOwner::Shared,
        };
        assert!(self.world.ask(self.boston, edit).unwrap());
        self.world.settle();
    }

    fn save(&mut self, office: OfficeId, event: Object) {
        let place = Place { calendar: "default".into(), name: Place::name_of(SERIES) };
        let save = Save { uid: SERIES.into(), event, place, condition: Condition::Always };
        self.world.ask(office, save).unwrap();
        self.world.settle();
    }

    /// There is one second meeting, with its changes.
    #[track_caller]
    fn assert_followed(&mut self, uid: &str, regular: [&str; 3], (_, time): Day, case: &str) {
        self.assert_converged();
        let expected = [regular[0], time.unwrap_or(regular[1]), regular[2]].join(" ");
        assert_eq!(self.meetings(), expected, "{case}");
        assert_eq!(self.world.conflicts(self.boston), [], "{case}");
        let text = ical::write(&[self.world.event(self.boston, uid).unwrap().event]);
        let counts = ["RECURRENCE-ID", "DESCRIPTION:Agenda", "X-TOPIC:Budget"]
            .map(|line| text.matches(line).count());
        assert_eq!(counts, [1; 3], "{case}: {text}");
    }
}

fn cases() -> impl Iterator<Item = (Day, &'static str, [&'static str; 3])> {
    DAYS.into_iter().flat_map(|day| STARTS.map(|(start, regular)| (day, start, regular)))
}

#[test]
fn a_changed_day_follows_a_move_from_any_input() {
    for (day, start, regular) in cases() {
        for input in ["patch", "put", "app", "synced calendar", "web UI", "split"] {
            let (mut offices, calendar) = Offices::synced(file(OLD, Some(day), ""));
            let (denver, mut event) = (offices.denver, offices.event(SERIES));
            let second = |start: &str| {
                let start: jiff::civil::DateTime = start.parse().unwrap();
                (start + jiff::Span::new().weeks(1)).to_string()
            };
            match input {
                "patch" => drop(offices.world.patch(denver, SERIES, json!({ "start": start }))),
                "put" => {
                    event["start"] = json!(start);
                    offices.world.put(denver, SERIES, event);
                }
                "app" => offices.save(denver, file(start, Some(day), "")),
                "synced calendar" => offices.import(calendar, file(start, Some(day), "")),
                // It moves the overrides itself, without their preserved lines.
                "web UI" => {
                    let own = event["recurrenceOverrides"][second(OLD)].take();
                    let moved = json!({ second(OLD): null, second(start): own });
                    let patch = json!({ "start": start, "recurrenceOverrides": moved });
                    offices.world.patch(denver, SERIES, patch);
                }
                _ => {
                    offices.split(denver, &second(OLD), "later", json!({ "start": second(start) }));
                }
            }
            let (uid, regular) = match input {
                "split" => ("later", ["07T09", regular[1], regular[2]]),
                _ => (SERIES, regular),
            };
            offices.assert_followed(uid, regular, day, &format!("{input}, {start}, {day:?}"));
        }
    }
}

#[test]
fn a_move_and_a_changed_day_combine_between_fasti_and_a_synced_calendar() {
    for (day, start, regular) in cases() {
        for mover in ["Fasti", "calendar", "calendar alone"] {
            let (mut offices, calendar) = Offices::synced(file(OLD, None, ""));
            if mover == "Fasti" {
                offices.world.patch(offices.denver, SERIES, json!({ "start": start }));
                offices.world.settle();
                offices.import(calendar, file(OLD, Some(day), ""));
            } else if mover == "calendar" {
                offices.save(offices.denver, file(OLD, Some(day), ""));
                offices.import(calendar, file(start, None, ""));
            } else {
                offices.import(calendar, file(start, Some(day), ""));
            }
            offices.assert_followed(SERIES, regular, day, &format!("{mover}, {start}, {day:?}"));
        }
    }
}

#[test]
fn a_private_series_takes_a_changed_day_after_its_move() {
    let (mut offices, calendar) = Offices::synced(file(OLD, None, "CLASS:PRIVATE\n"));
    offices.world.patch(offices.boston, SERIES, json!({ "start": STARTS[0].0 }));
    offices.import(calendar, file(OLD, Some(DAYS[0]), "CLASS:PRIVATE\n"));
    assert_eq!(offices.meetings(), STARTS[0].1.join(" "));
    offices.assert_no_conflict();
    let event = offices.world.event(offices.boston, SERIES).unwrap().event;
    assert_eq!(event["recurrenceOverrides"]["2030-01-14T17:00:00"]["description"], "Agenda");
}

#[test]
fn a_day_that_cannot_follow_is_reported_and_never_doubled() {
    // Both sides move the series.
    let (mut offices, calendar) = Offices::synced(file(OLD, None, ""));
    offices.save(offices.denver, file(STARTS[0].0, Some(DAYS[0]), ""));
    offices.import(calendar, file(STARTS[1].0, None, ""));
    assert_eq!(offices.meetings().split(' ').count(), 3);
    assert_ne!(offices.world.conflicts(offices.boston), []);

    let (mut offices, _) = Offices::synced(file(OLD, Some(DAYS[0]), ""));
    let later = json!({ "start": "2030-01-21T16:00:00" });
    let warnings = offices.world.patch(offices.boston, SERIES, later).warnings.texts().concat();
    assert!(warnings.contains("1 of its changed occurrences, first 2030-01-14"), "{warnings}");
    offices.conflict(ConflictKind::Occurrence);
}

#[test]
fn a_hundred_changed_days_follow() {
    let days = |time: &str| -> Object {
        let days = jiff::civil::date(2030, 1, 7).series(jiff::Span::new().weeks(1)).take(100);
        days.map(|day| (format!("{day}T{time}"), json!({ "title": day.to_string() }))).collect()
    };
    let rules = json!([{ "frequency": "weekly" }]);
    let mut offices = Offices::new()
        .with_series(json!({ "recurrenceRules": rules, "recurrenceOverrides": days("09:00:00") }));
    offices.world.patch(offices.denver, SERIES, json!({ "start": "2030-01-07T10:00:00" }));
    assert_eq!(offices.event(SERIES)["recurrenceOverrides"], json!(days("10:00:00")));
}
