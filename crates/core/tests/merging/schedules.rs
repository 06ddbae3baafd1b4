//! Concurrent edits either both survive, or give one conflict whose choices are whole schedules.
#![allow(clippy::unwrap_used)]

mod newer;
mod series_moves;

use fasti_base::disk::{Table, Write};
use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_model::command::{
    ActivateLevel, AgendaQuery, Approve, AsOf, ConflictKind, ConflictView, Resolve, Restore, Split,
    Version,
};
use fasti_model::systems::{NewSubscription, Secret, Start, Target};
use fasti_policy::PolicyEvent;
use fasti_replication::notice::systems::Filter;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::systems::confirm_all;

const POLICY: &str = "policy-YSP";
const SERIES: &str = "review";
const SECOND: &str = "2030-01-14T09:00:00";

struct Offices {
    world: World,
    denver: OfficeId,
    boston: OfficeId,
}

impl Offices {
    fn at_level_1() -> Self {
        Self::at_level(Level::BASE)
    }

    fn at_level(level: Level) -> Self {
        let (world, ids) = World::of_at_level(2, level);
        Self { world, denver: ids[0], boston: ids[1] }
    }

    fn new() -> Self {
        Self::at_level(Level::NEWEST)
    }

    fn activate(&mut self) {
        self.world.ask(self.denver, ActivateLevel { level: Level::NEWEST, force: true }).unwrap();
        self.world.settle();
    }

    /// A policy from April 1, 2030.
    fn with_policy(mut self, end: Option<&str>) -> Self {
        let days = json!({"start_date": "2030-04-01", "end_date": end});
        self.publish(self.denver, "policy_start", days);
        self
    }

    /// Four Mondays from January 7, 2030, at 9:00 in Denver.
    fn with_series(mut self, more: Value) -> Self {
        let mut event = json!({
            "title": "Review", "start": "2030-01-07T09:00:00", "duration": "PT1H",
            "timeZone": "America/Denver", "locations": {"1": {"name": "Hall"}},
            "recurrenceRules": [{"frequency": "weekly", "until": "2030-01-31T00:00:00"}],
        });
        event.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        self.world.put(self.denver, SERIES, event);
        self
    }

    fn publish(&mut self, office: OfficeId, kind: &str, mut payload: Value) {
        payload["policy_id"] = json!("YSP");
        let event = PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap();
        self.world.ask(office, event).unwrap();
    }

    fn split(&mut self, office: OfficeId, at: &str, new_uid: &str, patch: Value) {
        let split = Split {
            uid: SERIES.into(),
            recurrence_id: at.parse().unwrap(),
            new_uid: new_uid.into(),
            patch: patch.as_object().unwrap().clone(),
            condition: Condition::Always,
            dry_run: false,
        };
        self.world.ask(office, split).unwrap();
    }

    /// Makes edits during a partition, and heals it.
    fn apart(mut self, edit: impl FnOnce(&mut Self)) -> Self {
        self.world.settle();
        self.world.cut(self.denver, self.boston);
        edit(&mut self);
        self.world.link(self.denver, self.boston);
        self.assert_converged();
        self
    }

    fn patched_apart(self, uid: &str, at_denver: Value, at_boston: Value) -> Self {
        self.apart(|offices| {
            offices.world.patch(offices.denver, uid, at_denver);
            offices.world.patch(offices.boston, uid, at_boston);
        })
    }

    fn published_apart(self, at_denver: (&str, Value), at_boston: (&str, Value)) -> Self {
        self.apart(|offices| {
            offices.publish(offices.denver, at_denver.0, at_denver.1);
            offices.publish(offices.boston, at_boston.0, at_boston.1);
        })
    }

    /// Both offices agree, also after one of them restarts and merges its whole log again.
    fn assert_converged(&mut self) {
        self.world.settle();
        self.world.assert_agreed();
        self.world.offices[&self.boston].disk.fold_anew();
        self.world.restart(self.boston);
        self.world.settle();
        self.world.assert_agreed();
    }

    #[track_caller]
    fn conflict(&mut self, kind: ConflictKind) -> ConflictView {
        let conflicts = self.world.conflicts(self.boston);
        let [conflict] = &conflicts[..] else { panic!("expected one conflict: {conflicts:#?}") };
        assert_eq!(conflict.kind, kind, "{conflict:#?}");
        conflict.clone()
    }

    #[track_caller]
    fn assert_no_conflict(&mut self) {
        assert_eq!(self.world.conflicts(self.boston), []);
    }

    fn decide(&mut self, conflict: &ConflictView, keep: Value) {
        self.world.ask(self.boston, Resolve { conflict: conflict.id.clone(), keep }).unwrap();
        self.assert_converged();
        self.assert_no_conflict();
    }

    fn event(&mut self, uid: &str) -> Value {
        Value::Object(self.world.event(self.denver, uid).unwrap().event)
    }

    /// The policy's first and last day, and its start and duration in calendars.
    fn days(&mut self) -> String {
        let event = self.event(POLICY);
        let terms = &event["fasti:policy"];
        let parts = [&terms["start"], &terms["end"], &event["start"], &event["duration"]];
        parts.map(|part| part.as_str().unwrap_or("none")).join(" ")
    }

    /// The days and times of the meetings in January, in Denver.
    fn meetings(&mut self) -> String {
        let (from, to) = ("2030-01-01T00:00:00".into(), "2030-02-01T00:00:00".into());
        let query = AgendaQuery {
            from,
            to,
            zone: "America/Denver".into(),
            limit: 100,
            version: Version::Working,
        };
        let found = self.world.ask(self.denver, query).unwrap().occurrences;
        let zone = jiff::tz::offset(-7);
        let local = |start: &str| match start.parse::<jiff::Timestamp>() {
            Ok(instant) => zone.to_datetime(instant).to_string(),
            Err(_) => start.to_owned(),
        };
        let starts = found.iter().map(|occurrence| local(&occurrence.start)[8..13].to_owned());
        starts.collect::<Vec<_>>().join(" ")
    }
}

/// Checks that there is one conflict, and that its choices lead to exactly these results.
#[track_caller]
fn assert_choices(
    kind: ConflictKind,
    scenario: impl Fn() -> Offices,
    result: impl Fn(&mut Offices) -> String,
    expected: &[&str],
) {
    let choices = scenario().conflict(kind).choices;
    let mut results: Vec<String> = (0..choices.len())
        .map(|number| {
            let mut offices = scenario();
            let conflict = offices.conflict(kind);
            offices.decide(&conflict, conflict.choices[number].keep.clone());
            result(&mut offices)
        })
        .collect();
    let mut expected = expected.to_vec();
    results.sort();
    expected.sort_unstable();
    assert_eq!(results, expected, "{choices:#?}");
}

fn start(day: &str) -> (&'static str, Value) {
    ("policy_update", json!({ "start_date": day }))
}

fn end(day: &str) -> (&'static str, Value) {
    ("policy_end", json!({ "end_date": day }))
}

fn second_meeting(patch: Value) -> Value {
    json!({"recurrenceOverrides": {SECOND: patch}})
}

// ---- A policy's days ----

#[test]
fn an_end_before_the_start_is_one_conflict() {
    assert_choices(
        ConflictKind::Time,
        || {
            let offices = Offices::new().with_policy(Some("2030-12-31"));
            offices.published_apart(start("2030-09-01"), end("2030-06-30"))
        },
        Offices::days,
        &[
            "2030-09-01 2030-12-31 2030-09-01T00:00:00 P122D",
            "2030-04-01 2030-06-30 2030-04-01T00:00:00 P91D",
        ],
    );
}

#[test]
fn deliveries_flag_a_date_conflict_until_it_is_decided() {
    let offices = Offices::new().with_policy(None);
    let mut offices = offices.published_apart(start("2030-09-01"), end("2030-06-30"));
    let subscription = NewSubscription {
        name: "crm".into(),
        target: Target { url: "https://crm.example".into(), options: "{}".into() },
        filter: Filter::default(),
        start: Start::Now,
        secret: Secret(vec![7; 32]),
    };
    offices.world.ask(offices.denver, subscription).unwrap();
    let is_flagged = |offices: &mut Offices| {
        confirm_all(&mut offices.world, offices.denver).pop().unwrap().delivery.conflict
    };
    offices.publish(offices.denver, "policy_update", json!({"title": "Renamed"}));
    assert!(is_flagged(&mut offices));
    let conflict = offices.conflict(ConflictKind::Time);
    let keep = conflict.choices[0].keep.clone();
    offices.world.ask(offices.denver, Resolve { conflict: conflict.id, keep }).unwrap();
    assert!(!is_flagged(&mut offices));
}

#[test]
fn the_first_and_last_day_merge_independently() {
    for old_end in [Some("2030-12-31"), None] {
        let offices = Offices::new().with_policy(old_end);
        let mut offices = offices.published_apart(start("2030-05-01"), end("2030-10-31"));
        assert_eq!(offices.days(), "2030-05-01 2030-10-31 2030-05-01T00:00:00 P184D");
        offices.assert_no_conflict();

        // Dragging it keeps the merged length, which no entry contains.
        offices.world.patch(offices.boston, POLICY, json!({"start": "2030-05-02T00:00:00"}));
        offices.assert_converged();
        assert_eq!(offices.days(), "2030-05-02 2030-11-01 2030-05-02T00:00:00 P184D");
        offices.assert_no_conflict();
    }
}

#[test]
fn the_days_of_a_recurring_policy_merge_independently() {
    for rule in [json!({"frequency": "weekly"}), json!({"frequency": "weekly", "count": 30})] {
        let mut offices = Offices::new().with_policy(None);
        let weekly = json!({
            "start": "2030-01-07T09:00:00", "duration": "PT1H", "timeZone": "America/Denver",
            "showWithoutTime": null, "recurrenceRules": [rule],
        });
        offices.world.patch(offices.denver, POLICY, weekly);
        let mut offices = offices.published_apart(start("2030-01-10"), end("2030-01-25"));
        assert_eq!(offices.meetings(), "14T09 21T09");
        offices.assert_no_conflict();
    }
}

#[test]
fn two_first_days_are_one_conflict_that_sets_both_forms() {
    for offices in [Offices::new, Offices::at_level_1] {
        assert_choices(
            ConflictKind::Time,
            || {
                let offices = offices().with_policy(Some("2030-12-31"));
                offices.published_apart(start("2030-05-01"), start("2030-06-01"))
            },
            Offices::days,
            &[
                "2030-05-01 2030-12-31 2030-05-01T00:00:00 P245D",
                "2030-06-01 2030-12-31 2030-06-01T00:00:00 P214D",
            ],
        );
    }
}

#[test]
fn removing_the_last_day_conflicts_with_changing_it() {
    assert_choices(
        ConflictKind::Time,
        || {
            let offices = Offices::new().with_policy(Some("2030-12-31"));
            let open_end = ("policy_update", json!({"end_date": null}));
            offices.published_apart(open_end, end("2030-04-30"))
        },
        Offices::days,
        &[
            "2030-04-01 none 2030-04-01T00:00:00 P1D",
            "2030-04-01 2030-04-30 2030-04-01T00:00:00 P30D",
        ],
    );
}

#[test]
fn days_written_before_the_activation_keep_their_result_and_need_a_decision() {
    let scenario = || {
        let offices = Offices::at_level_1().with_policy(Some("2030-12-31"));
        let mut offices = offices.published_apart(start("2030-05-01"), end("2030-10-31"));
        let before = offices.days();
        assert!(before.ends_with("P245D") || before.ends_with("P214D"), "{before}");
        offices.activate();
        offices.assert_converged();
        assert_eq!(offices.days(), before);
        offices
    };
    let expected = [
        "2030-05-01 2030-12-31 2030-05-01T00:00:00 P245D",
        "2030-04-01 2030-10-31 2030-04-01T00:00:00 P214D",
        "2030-05-01 2030-10-31 2030-05-01T00:00:00 P184D",
    ];
    assert_choices(ConflictKind::Time, scenario, Offices::days, &expected);
}

#[test]
fn stored_dates_that_disagree_are_one_conflict_after_opening() {
    let scenario = || {
        let mut offices = Offices::at_level_1();
        // Fasti 0.1 after a start on April 1, a move to May 1 and an end on May 31.
        let event = json!({
            "title": "YSP", "start": "2030-05-01T00:00:00", "duration": "P61D", "showWithoutTime": true,
            "fasti:policy": {"id": "YSP", "type": "policy_end", "start": "2030-04-01", "end": "2030-05-31"},
        });
        offices.world.put(offices.denver, POLICY, event);
        offices.world.settle();
        // Its store has no row for this conflict.
        let disk = &offices.world.offices[&offices.boston].disk;
        let key = format!("{POLICY}\0/time/").into_bytes();
        disk.0.commit(&[Write { table: Table::Conflicts, key, value: None }]);
        disk.forget("policy days checked");
        for _ in 0..2 {
            offices.world.restart(offices.boston);
            offices.conflict(ConflictKind::Time);
        }
        offices.world.settle();
        offices.world.assert_agreed();
        offices
    };
    let expected = [
        "2030-05-01 2030-06-30 2030-05-01T00:00:00 P61D",
        "2030-04-01 2030-05-31 2030-04-01T00:00:00 P61D",
        "2030-05-01 2030-05-31 2030-05-01T00:00:00 P31D",
    ];
    assert_choices(ConflictKind::Time, scenario, Offices::days, &expected);
}

// ---- Any event's schedule ----

fn series_apart(at_denver: &Value, at_boston: &Value) -> Offices {
    let offices = Offices::new().with_series(json!({}));
    offices.patched_apart(SERIES, at_denver.clone(), at_boston.clone())
}

fn time(offices: &mut Offices) -> String {
    let event = offices.event(SERIES);
    let parts =
        ["start", "duration", "timeZone"].map(|name| event[name].as_str().unwrap_or("none"));
    parts.join(" ")[11..].to_owned()
}

#[test]
fn a_new_time_and_a_new_zone_are_one_conflict() {
    for (zone, name) in [(json!("America/New_York"), "America/New_York"), (Value::Null, "none")] {
        assert_choices(
            ConflictKind::Time,
            || series_apart(&json!({"start": "2030-01-07T14:00:00"}), &json!({"timeZone": zone})),
            time,
            &[
                "14:00:00 PT1H America/Denver",
                &format!("09:00:00 PT1H {name}"),
                &format!("14:00:00 PT1H {name}"),
            ],
        );
    }
}

#[test]
fn two_starts_are_never_mixed_with_the_other_duration() {
    let longer = json!({"start": "2030-01-07T08:00:00", "duration": "PT2H"});
    assert_choices(
        ConflictKind::Time,
        || series_apart(&longer, &json!({"start": "2030-01-07T14:00:00"})),
        time,
        &["08:00:00 PT2H America/Denver", "14:00:00 PT1H America/Denver"],
    );
}

#[test]
fn independent_schedule_edits_both_apply() {
    let biweekly = json!({"recurrenceRules": [{"frequency": "weekly", "interval": 2}]});
    let mut offices = series_apart(&biweekly, &json!({"duration": "PT2H"}));
    assert_eq!(offices.meetings(), "07T09 21T09");
    assert_eq!(time(&mut offices), "09:00:00 PT2H America/Denver");
    offices.assert_no_conflict();
    series_apart(&biweekly, &second_meeting(json!({"excluded": true}))).assert_no_conflict();
}

#[test]
fn dropping_a_meeting_and_moving_the_series_is_one_conflict() {
    let dropped = second_meeting(json!({"excluded": true}));
    assert_choices(
        ConflictKind::Time,
        || series_apart(&dropped, &json!({"start": "2030-01-07T10:00:00"})),
        Offices::meetings,
        &["07T09 21T09 28T09", "07T10 14T10 21T10 28T10", "07T10 21T10 28T10"],
    );
}

#[test]
fn a_dropped_meeting_stays_dropped_when_the_series_moves_later() {
    for (start, expected) in [
        ("2030-01-07T10:00:00", "07T10 21T10 28T10"),
        ("2030-01-08T11:00:00", "08T11 22T11 29T11"),
        ("2029-12-31T10:00:00", "07T10 21T10 28T10"),
        // The series now begins after the dropped meeting.
        ("2030-01-21T09:00:00", "21T09 28T09"),
    ] {
        let mut offices = Offices::new().with_series(second_meeting(json!({"excluded": true})));
        let written = offices.world.patch(offices.denver, SERIES, json!({ "start": start }));
        assert_eq!(offices.meetings(), expected);
        assert_eq!(offices.world.event(offices.denver, SERIES).unwrap().etag, written.etag);
        offices.assert_converged();
        offices.assert_no_conflict();
    }
}

#[test]
fn a_dropped_meeting_stays_dropped_when_the_following_ones_move() {
    let dropped = json!({"recurrenceOverrides": {"2030-01-21T09:00:00": {"excluded": true}}});
    let mut offices = Offices::new().with_series(dropped);
    offices.split(offices.denver, SECOND, "later", json!({"start": "2030-01-14T10:00:00"}));
    assert_eq!(offices.meetings(), "07T09 14T10 28T10");
}

#[test]
fn dropping_a_meeting_and_moving_it_is_one_conflict() {
    let moved = second_meeting(json!({"start": "2030-01-15T14:00:00"}));
    assert_choices(
        ConflictKind::Cancelled,
        || series_apart(&second_meeting(json!({"excluded": true})), &moved),
        Offices::meetings,
        &["07T09 21T09 28T09", "07T09 15T14 21T09 28T09"],
    );
}

#[test]
fn a_new_weekday_and_a_new_rule_are_one_conflict() {
    let rule = json!({"frequency": "weekly", "interval": 2, "byDay": [{"day": "mo"}]});
    assert_choices(
        ConflictKind::Time,
        || {
            let tuesday = json!({"start": "2030-01-08T09:00:00"});
            series_apart(&tuesday, &json!({"recurrenceRules": [rule]}))
        },
        Offices::meetings,
        &["08T09 15T09 22T09 29T09", "07T09 21T09"],
    );
}

// ---- Guests ----

#[test]
fn removing_a_guest_who_accepts_is_one_conflict() {
    let scenario = || {
        let guest = json!({"name": "Bob", "sendTo": {"imip": "mailto:bob@example.org"}, "participationStatus": "needs-action"});
        let mut offices =
            Offices::new().with_series(json!({"participants": {"bob": guest}})).patched_apart(
                SERIES,
                json!({"participants": {"bob": null}}),
                json!({"participants": {"bob": {"participationStatus": "accepted"}}}),
            );
        assert_eq!(offices.event(SERIES)["participants"], Value::Null);
        offices
    };
    let guest = |offices: &mut Offices| {
        let bob = &offices.event(SERIES)["participants"]["bob"];
        format!("{} {} {}", bob["name"], bob["sendTo"]["imip"], bob["participationStatus"])
    };
    let expected = ["null null null", r#""Bob" "mailto:bob@example.org" "accepted""#];
    assert_choices(ConflictKind::Field, scenario, guest, &expected);
}

// ---- This and following ----

#[test]
fn an_edit_beside_a_split_is_one_conflict() {
    let scenario = || {
        Offices::new().with_series(json!({})).apart(|offices| {
            offices.split(offices.denver, SECOND, "later", json!({"start": "2030-01-14T10:00:00"}));
            let edit = json!({
                "locations": {"1": {"name": "Gym"}},
                "recurrenceOverrides": {"2030-01-21T09:00:00": {"excluded": true}},
            });
            offices.world.patch(offices.boston, SERIES, edit);
        })
    };
    let result = |offices: &mut Offices| {
        let places =
            [SERIES, "later"].map(|uid| offices.event(uid)["locations"]["1"]["name"].clone());
        format!("{} {}", offices.meetings(), json!(places))
    };
    let expected = [
        r#"07T09 14T10 21T10 28T10 ["Gym","Hall"]"#,
        r#"07T09 14T09 28T09 ["Gym","Hall"]"#,
        r#"07T09 14T10 28T10 ["Gym","Gym"]"#,
    ];
    assert_choices(ConflictKind::Time, scenario, result, &expected);
}

#[test]
fn a_move_beside_a_split_is_one_conflict() {
    let scenario = || {
        Offices::new().with_series(json!({})).apart(|offices| {
            offices.split(offices.denver, SECOND, "later", json!({"start": "2030-01-14T10:00:00"}));
            offices.world.patch(offices.boston, SERIES, json!({"start": "2030-01-07T08:00:00"}));
        })
    };
    let expected = ["07T09 14T10 21T10 28T10", "07T08 14T08 21T08 28T08"];
    assert_choices(ConflictKind::Time, scenario, Offices::meetings, &expected);
}

#[test]
fn two_splits_are_one_conflict() {
    for (day, at_boston) in [(14, "07T09 14T11 21T11 28T11"), (21, "07T09 14T09 21T11 28T11")] {
        let scenario = || {
            Offices::new().with_series(json!({})).apart(|offices| {
                let at = |hour: &str| format!("2030-01-{day}T{hour}:00:00");
                offices.split(offices.denver, SECOND, "d", json!({"start": "2030-01-14T10:00:00"}));
                offices.split(offices.boston, &at("09"), "b", json!({"start": at("11")}));
            })
        };
        let expected = ["07T09 14T10 21T10 28T10", at_boston];
        assert_choices(ConflictKind::Time, scenario, Offices::meetings, &expected);
    }
}

#[test]
fn edits_that_know_of_a_split_are_no_conflict() {
    let mut offices = Offices::new().with_series(json!({}));
    offices.split(offices.denver, SECOND, "later", json!({}));
    offices
        .patched_apart(SERIES, json!({"title": "A"}), json!({"color": "red"}))
        .assert_no_conflict();
}

// ---- Text ----

/// About 10 kB, between a first and a last paragraph.
fn text(first: &str, last: &str) -> String {
    let middle = (0..100).map(|number| format!("{number}. {}\n\n", "Staff é signs in. ".repeat(5)));
    let middle: String = middle.collect();
    format!("{first} is where all visitors must go.\n\n{middle}{last} is where they leave.")
}

fn description(first: &str, last: &str) -> Value {
    json!({"description": text(first, last)})
}

fn text_apart(offices: Offices) -> Offices {
    let offices = offices.with_series(description("First", "Last"));
    offices.patched_apart(SERIES, description("Denver", "Last"), description("First", "Boston"))
}

#[test]
fn edits_to_different_paragraphs_merge_also_in_past_states() {
    let mut offices = text_apart(Offices::new());
    assert_eq!(offices.event(SERIES)["description"], text("Denver", "Boston"));
    offices.assert_no_conflict();

    let merged = offices.world.patch(offices.denver, SERIES, json!({"title": "Merged"})).entry;
    offices.world.patch(offices.denver, SERIES, description("New", "New"));
    offices.world.settle();
    let (as_of, condition) = (AsOf::Entries(vec![merged]), Condition::Always);
    let restore = Restore { uid: SERIES.into(), as_of, fields: Vec::new(), condition };
    offices.world.ask(offices.boston, restore).unwrap();
    offices.assert_converged();
    assert_eq!(offices.event(SERIES)["description"], text("Denver", "Boston"));
}

#[test]
fn merged_policy_text_needs_its_own_approval() {
    let update = |first, last| json!({"text": text(first, last)});
    let mut offices = Offices::new().with_policy(None);
    offices.publish(offices.denver, "policy_update", update("First", "Last"));
    let mut offices = offices.apart(|offices| {
        offices.publish(offices.denver, "policy_update", update("Denver", "Last"));
        let approve = Approve {
            policy: "YSP".into(),
            supersedes: Vec::new(),
            condition: offices.world.reviewed(offices.denver, "YSP"),
        };
        offices.world.ask(offices.denver, approve).unwrap();
        offices.publish(offices.boston, "policy_update", update("First", "Boston"));
    });
    assert_eq!(offices.event(POLICY)["fasti:policy"]["payload"]["text"], text("Denver", "Boston"));
    offices.conflict(ConflictKind::Approval);
}

#[test]
fn edits_to_one_paragraph_conflict() {
    let offices = Offices::new().with_series(description("First", "Last"));
    offices
        .patched_apart(SERIES, description("Denver", "Last"), description("Boston", "Last"))
        .conflict(ConflictKind::Field);
}

#[test]
fn text_without_a_single_base_conflicts() {
    let (one, other) = (description("One", "Boston"), description("Denver", "Other"));
    series_apart(&one, &other).conflict(ConflictKind::Field);
    // Both earlier edits are latest common ancestors. Only from level 4 is their merge the base.
    let offices = text_apart(Offices::at_level(Level(3)));
    offices.patched_apart(SERIES, one.clone(), other.clone()).conflict(ConflictKind::Field);
    let mut offices = text_apart(Offices::new()).patched_apart(SERIES, one, other);
    assert_eq!(offices.event(SERIES)["description"], text("One", "Other"));
    offices.assert_no_conflict();
}

#[test]
fn text_with_a_side_from_before_the_activation_conflicts() {
    let mut offices = text_apart(Offices::at_level_1());
    offices.activate();
    offices.assert_converged();
    offices.conflict(ConflictKind::Field);

    let offices = Offices::at_level_1().with_series(description("First", "Last"));
    let mut offices = offices.apart(|offices| {
        offices.activate();
        offices.world.patch(offices.denver, SERIES, description("Denver", "Last"));
        offices.world.patch(offices.boston, SERIES, description("First", "Boston"));
    });
    offices.conflict(ConflictKind::Field);
}

#[test]
fn three_offices_merge_text_in_any_order_of_arrival() {
    let (mut world, ids) = World::of(3);
    world.put(ids[0], SERIES, json!({"start": SECOND, "description": "a\nb\nc"}));
    world.settle();
    let pairs = [(0, 1), (1, 2), (0, 2)];
    pairs.iter().for_each(|(a, b)| world.cut(ids[*a], ids[*b]));
    for (office, text) in ids.iter().zip(["A\nb\nc", "a\nB\nc", "a\nb\nC"]) {
        world.patch(*office, SERIES, json!({ "description": text }));
    }
    for (a, b) in pairs {
        world.link(ids[a], ids[b]);
        world.settle();
    }
    world.assert_agreed();
    assert_eq!(world.event(ids[2], SERIES).unwrap().event["description"], "A\nB\nC");
    assert_eq!(world.conflicts(ids[0]), []);
}
