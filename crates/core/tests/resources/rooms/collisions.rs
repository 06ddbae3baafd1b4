//! Writes and agendas name taken rooms and required meetings. January 1, 2024 is a Monday.

use fasti_base::error::Condition;
use fasti_base::level::Level;
use fasti_base::person::PersonRole;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{
    AgendaQuery, Call, CancelBooking, EditResource, Put, Request as _, ResourceEdit, Revoke, Task,
    Version, WriteOptions,
};
use fasti_query::Reader;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::{HALL, NONE, at, hour, offices, offices_at};
use crate::common::records::isolate;
use crate::policies::effective::offices::Offices;

const FIT: &str = "it overlaps a required meeting of policy FIT";

impl Offices {
    /// The warnings of a write, which its dry run must have too.
    fn warned(&mut self, office: usize, uid: &str, event: Value) -> Vec<String> {
        let event = event.as_object().cloned().unwrap();
        let put = Put { uid: uid.into(), event, condition: Condition::Always };
        let dry_run = Call::dry_run(vec![Task::new(put.clone(), WriteOptions::default())]);
        let predicted = self.world.call(self.all[office], dry_run).unwrap();
        let dry = Put::from_reply(predicted.into_predictions().unwrap().remove(0));
        let warnings = self.world.ask(self.all[office], put).unwrap().warnings.texts();
        assert_eq!(dry.unwrap().warnings.texts(), warnings);
        self.world.settle();
        warnings
    }

    /// The warnings of a write that is refused for its room until it is confirmed.
    fn confirmed(&mut self, office: usize, uid: &str, event: Value) -> Vec<String> {
        let event = event.as_object().cloned().unwrap();
        let put = Put { uid: uid.into(), event, condition: Condition::Always };
        self.refused(office, put.clone());
        let warnings = self.world.confirm(self.all[office], put).unwrap().warnings.texts();
        self.world.settle();
        warnings
    }

    /// The marks in January, like `uid 2024-01-08T09:00:00 Hall`.
    fn marks(&mut self, office: usize) -> Vec<String> {
        let (from, to) = ("2024-01-01T00:00:00".into(), "2024-02-01T00:00:00".into());
        let query = AgendaQuery {
            from,
            to,
            zone: "UTC".into(),
            limit: 10_000,
            version: Version::Effective,
        };
        let reader = Reader::office(&*self.world.offices[&self.all[office]].disk.0);
        let now = Timestamp::from_millisecond(self.world.wall()).unwrap();
        let (_, queries) = reader.agenda_with_collisions(&query, now).unwrap();
        let mut marks = Vec::new();
        for query in queries {
            for mark in self.world.ask(self.all[office], query).unwrap() {
                let words = [Some(mark.uid), mark.recurrence_id, Some(mark.name)];
                marks.push(Vec::from_iter(words.into_iter().flatten()).join(" "));
            }
        }
        marks
    }

    /// Mondays at 09:00 in January.
    fn require(&mut self, id: &str, terms: Value) -> Vec<String> {
        let meeting = json!({"time": "09:00", "timeZone": "Etc/UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO"});
        let mut payload = json!({"policy_id": id, "start_date": "2024-01-01", "end_date": "2024-01-31", "fasti:meeting": meeting});
        payload.as_object_mut().unwrap().extend(terms.as_object().cloned().unwrap_or_default());
        self.publish("policy_start", payload).unwrap().warnings.texts()
    }
}

#[test]
fn a_location_names_a_room_by_its_whole_name() {
    let mut offices = offices();
    offices.plan(2, "holder", "09T0900", 60, HALL);
    let taken = ["Hall is taken at 2024-01-09 09:30 Etc/UTC"];
    assert_eq!(offices.confirmed(0, "typed", hour("09T09:30", at(" hall"))), taken);
    assert_eq!(offices.warned(0, "after", hour("09T10:30", at("Hall"))), NONE);
    assert_eq!(offices.warned(0, "other", hour("09T09:30", at("Hall of Fame"))), NONE);
    let moved = ["Hall is taken at 2024-01-09 08:30 Etc/UTC"];
    assert_eq!(offices.confirmed(1, "typed", hour("09T08:30", at("Hall"))), moved);
    assert_eq!([0, 1, 2].map(|office| offices.marks(office)), [["typed Hall"]; 3]);
    assert_eq!(offices.feed(0, "typed")["title"], "[Room taken] Plan");
    assert_eq!(offices.held("holder"), ["Hall 09T09:00-10:00"]);

    let edit = ResourceEdit { capacity: Some(2), ..ResourceEdit::default() };
    offices.world.ask(offices.all[0], EditResource { resource: "Hall".into(), edit }).unwrap();
    assert_eq!(offices.marks(0), NONE);
    assert_eq!(offices.feed(0, "typed")["title"], "Plan");
}

#[test]
fn an_all_day_free_or_other_offices_event_can_name_a_taken_room() {
    let mut all_day = at("Hall");
    all_day["start"] = json!("2024-01-09T00:00:00");
    all_day["duration"] = json!("P1D");
    all_day["showWithoutTime"] = json!(true);
    let mut free = at("Hall");
    free["freeBusyStatus"] = json!("free");

    for (office, more, time) in
        [(0, all_day, "00:00"), (0, free, "09:30"), (1, at("Hall"), "09:30")]
    {
        let mut offices = offices();
        offices.plan(2, "holder", "09T0900", 60, HALL);
        let warning = format!("Hall is taken at 2024-01-09 {time} Etc/UTC");
        assert_eq!(offices.confirmed(office, "typed", hour("09T09:30", more)), [warning]);
        assert_eq!(offices.feed(2, "typed")["title"], "[Room taken] Plan");
        assert_eq!(offices.marks(2), ["typed Hall"]);
    }
}

#[test]
fn of_two_events_that_name_a_room_the_one_that_came_later_is_labeled() {
    let mut offices = offices();
    let taken = ["Hall is taken at 2024-01-09 09:00 Etc/UTC"];
    assert_eq!(offices.warned(0, "old", hour("08T09:00", at("Hall"))), NONE);
    assert_eq!(offices.warned(1, "stays", hour("09T09:00", at("Hall"))), NONE);
    offices.world.pass(1000);
    assert_eq!(offices.confirmed(0, "old", hour("09T09:00", at("Hall"))), taken);

    // A new title is no new claim to the room.
    offices.world.pass(1000);
    let mut renamed = hour("09T09:00", at("Hall"));
    renamed["title"] = json!("Renamed");
    assert_eq!(offices.warned(1, "stays", renamed), NONE);
    assert_eq!(offices.marks(2), ["old Hall"]);

    offices.world.restart(offices.all[1]);
    offices.warned(1, "stays", hour("10T09:00", at("Hall")));
    assert_eq!(offices.feed(1, "old")["title"], "Plan");
}

#[test]
fn a_private_location_labels_no_other_event() {
    let mut offices = offices();
    offices.plan(0, "private", "09T0900", 60, "LOCATION:Hall\nCLASS:PRIVATE");
    offices.world.pass(1000);
    assert_eq!(offices.warned(0, "public", hour("09T09:00", at("Hall"))), NONE);
    assert_eq!(offices.feed(0, "public")["title"], "Plan");
}

#[test]
fn at_level_5_a_confirmed_booking_beyond_a_series_claims_labels_that_day() {
    let mut offices = offices_at(Level(5));
    offices.plan(1, "council", "09T0900", 60, &format!("{HALL}\nRRULE:FREQ=WEEKLY"));
    offices.world.settle_for(10);

    // January 9, 2029 is a Tuesday too.
    let room =
        json!({"sendTo": {"imip": "mailto:hall@fasti.invalid"}, "roles": {"attendee": true}});
    let gala = json!({"start": "2029-01-09T09:00:00", "participants": {"1": room}});
    assert_eq!(
        offices.confirmed(2, "gala", hour("09T09:00", gala)),
        ["Hall is taken at 2029-01-09 09:00 Etc/UTC"]
    );
    let titles =
        |offices: &Offices| [0, 1, 2].map(|at| offices.feed(at, "council")["title"].take());
    assert_eq!(titles(&offices), ["[Room taken on 2029-01-09] council"; 3]);

    offices
        .world
        .ask(offices.all[2], CancelBooking { uid: "gala".into(), resource: None })
        .unwrap();
    offices.world.settle();
    assert_eq!(titles(&offices), ["council"; 3]);
}

#[test]
fn a_lower_capacity_gets_a_warning_and_labels_the_later_booking() {
    let mut offices = offices();
    let set_capacity = |offices: &mut Offices, capacity| {
        let edit = ResourceEdit { capacity: Some(capacity), ..ResourceEdit::default() };
        let request = EditResource { resource: "Hall".into(), edit };
        let warnings = offices.world.write(offices.all[0], request).unwrap().warnings.texts();
        offices.world.settle();
        warnings
    };
    let titles =
        |offices: &Offices| ["first", "later"].map(|uid| offices.feed(2, uid)["title"].take());
    assert_eq!(set_capacity(&mut offices, 2), NONE);
    offices.plan(0, "first", "09T0900", 60, HALL);
    offices.plan(1, "later", "09T0930", 60, HALL);
    offices.world.settle();

    let warning = "Hall is now too small for 1 upcoming event; its schedule shows which";
    assert_eq!(set_capacity(&mut offices, 1), [warning]);
    assert_eq!(titles(&offices), ["first", "[Room taken] later"]);
    assert_eq!(offices.marks(2), ["later Hall"]);

    let release = CancelBooking { uid: "first".into(), resource: Some("Hall".into()) };
    offices.world.ask(offices.all[0], release).unwrap();
    offices.world.settle();
    assert_eq!(offices.feed(2, "later")["title"], "later");
}

#[test]
fn of_two_requests_that_await_the_owner_only_the_later_is_labeled() {
    let mut offices = offices();
    isolate(&mut offices.world, offices.all[0]);
    offices.world.link(offices.all[1], offices.all[2]);
    offices.plan(2, "sooner", "09T0900", 60, HALL);
    offices.world.settle_for(10);
    assert_eq!(offices.feed(1, "sooner")["title"], "sooner");

    offices.world.pass(1000);
    offices.plan(1, "later", "09T0930", 60, HALL);
    offices.world.settle_for(10);
    let titles = ["sooner", "later"].map(|uid| offices.feed(2, uid)["title"].take());
    assert_eq!(titles, ["sooner", "[Room taken] later"]);
}

#[test]
fn booking_a_room_that_another_event_names_needs_a_confirmation() {
    let mut offices = offices();
    assert_eq!(offices.warned(0, "typed", hour("09T09:30", at("Hall"))), NONE);
    let room =
        json!({"sendTo": {"imip": "mailto:hall@fasti.invalid"}, "roles": {"attendee": true}});
    assert_eq!(
        offices.confirmed(1, "booker", hour("09T09:00", json!({"participants": {"1": room}}))),
        ["another event has Hall as its location, without a booking, at 2024-01-09 09:00 Etc/UTC"]
    );
}

#[test]
fn no_warning_reveals_the_room_that_a_private_event_names() {
    let mut offices = offices();
    offices.plan(0, "public", "09T0930", 60, "LOCATION:Hall");
    offices.plan(0, "private", "10T0930", 60, "LOCATION:Hall\nCLASS:PRIVATE");
    offices.world.settle();
    let room =
        json!({"sendTo": {"imip": "mailto:hall@fasti.invalid"}, "roles": {"attendee": true}});
    let in_hall = |start| hour(start, json!({"participants": {"1": room}}));
    assert_eq!(offices.confirmed(0, "first", in_hall("09T09:00")).len(), 1);
    assert_eq!(offices.warned(0, "second", in_hall("10T09:00")), NONE);
}

#[test]
fn a_booked_series_collides_with_other_bookings_and_not_with_its_own() {
    let mut offices = offices();
    offices.plan(2, "holder", "16T1100", 60, HALL);
    let weekly = |start| {
        let mut event = hour(start, at("Hall"));
        event["recurrenceRules"] = json!([{"frequency": "weekly", "count": 3}]);
        event
    };
    assert_eq!(offices.warned(0, "series", weekly("09T09:00")), NONE);
    offices.book_for(0, "Hall", "series");
    assert_eq!(offices.warned(0, "series", weekly("09T09:30")), NONE);
    // Its bookings have not followed it yet.
    let taken = ["Hall is taken at 2024-01-16 10:30 Etc/UTC"];
    let mut unnamed = weekly("09T10:30");
    unnamed.as_object_mut().unwrap().shift_remove("locations");
    assert_eq!(offices.confirmed(0, "series", unnamed), taken);
    offices.world.settle_for(10);
    assert_eq!(offices.marks(1), ["series 2024-01-16T10:30:00 Hall"]);
}

#[test]
fn only_future_timed_busy_occurrences_collide() {
    let mut offices = offices();
    offices.require("FIT", json!({"start_date": "2023-10-01"}));
    for (uid, more) in [
        ("past", json!({"start": "2023-10-09T09:00:00"})),
        ("free", json!({"freeBusyStatus": "free"})),
        ("canceled", json!({"status": "cancelled"})),
        ("instant", json!({"duration": "PT0S"})),
        (
            "day",
            json!({"start": "2024-01-08T00:00:00", "duration": "P1D", "showWithoutTime": true}),
        ),
    ] {
        assert_eq!(offices.warned(0, uid, hour("08T09:30", more)), NONE, "{uid}");
    }
    let overrides = json!({
        "2024-01-08T09:30:00": {"start": "2024-01-08T10:00:00"},
        "2024-01-15T09:30:00": {"freeBusyStatus": "free"},
    });
    let series =
        json!({"recurrenceRules": [{"frequency": "weekly"}], "recurrenceOverrides": overrides});
    let warning = format!("{FIT} for 2 occurrences, first at 2024-01-22 09:30 Etc/UTC");
    assert_eq!(offices.warned(0, "series", hour("08T09:30", series)), [warning]);
    let marks = ["series 2024-01-22T09:30:00 FIT", "series 2024-01-29T09:30:00 FIT"];
    assert_eq!(offices.marks(0), marks);
}

#[test]
fn a_meeting_collides_where_and_while_its_policy_is_in_force() {
    let mut offices = offices();
    offices.require("FIT", json!({"fasti:offices": ["Office 2", "Office 3"]}));
    offices.require("DRAFT", json!({"fasti:review": "draft"}));
    offices.require("NEW", json!({"fasti:review": "proposal", "fasti:offices": ["Core"]}));
    let warnings = [0, 1, 2]
        .map(|office| offices.warned(office, &format!("e{office}"), hour("15T09:30", Value::Null)));
    let warning = vec![format!("{FIT} at 2024-01-15 09:30 Etc/UTC")];
    assert_eq!(warnings, [vec![], warning.clone(), warning]);
    assert_eq!(offices.marks(0), ["e1 FIT", "e2 FIT"]);

    let stay =
        json!({"policy_id": "FIT", "fasti:from": "2024-01-10", "fasti:suspended": ["Office 3"]});
    offices.publish("policy_update", stay).unwrap();
    offices.approve("NEW", &[]);
    assert_eq!([0, 2].map(|office| offices.marks(office)), [["e0 NEW", "e1 FIT"]; 2]);

    let revoke = Revoke { policy: "NEW".into() };
    offices.by(offices.all[0], "ann", PersonRole::Approver, revoke.into()).unwrap();
    assert_eq!(offices.marks(0), ["e1 FIT"]);
    offices.world.restart(offices.all[0]);
    assert_eq!(offices.marks(0), ["e1 FIT"]);
}

#[test]
fn two_policies_meetings_collide_if_an_office_must_attend_both() {
    let mut offices = offices();
    assert_eq!(offices.require("FIT", json!({"fasti:offices": ["Office 3"]})), NONE);
    assert_eq!(offices.require("APART", json!({"fasti:offices": ["Core"]})), NONE);
    let shared = json!({"fasti:offices": ["Office 2", "Office 3"], "start_date": "2024-01-25"});
    assert_eq!(offices.require("BOTH", shared), [format!("{FIT} at 2024-01-29 09:00 Etc/UTC")]);
    assert_eq!([0, 1, 2].map(|office| offices.marks(office).len()), [0, 0, 2]);
}

#[test]
fn a_large_agenda_is_checked_in_slices() {
    let mut offices = offices();
    offices.require("FIT", Value::Null);
    let hourly = json!({"recurrenceRules": [{"frequency": "hourly"}]});
    offices.warned(0, "hourly", hour("01T00:00", hourly));
    let days = ["01", "08", "15", "22", "29"];
    assert_eq!(offices.marks(0), days.map(|day| format!("hourly 2024-01-{day}T09:00:00 FIT")));
}
