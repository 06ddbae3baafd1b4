//! A policy's timeline together with merging, approval, delivery, erasure and reports. The world starts on 2023-11-14.
#![allow(clippy::unwrap_used)]

mod adoption;
mod discards;
mod erasure;
mod moves;
mod outdated;
mod selections;
mod sign_off_events;

use fasti_base::disk::DiskError;
use fasti_base::error::{CommandError, Condition, Written};
use fasti_base::ids::OfficeId;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{
    AgendaQuery, Approve, AsOf, Compliance, EditPolicySettings, Erase, EvidenceQuery, Patch,
    ReadScope, Reject, ReportDetail, Resolve, RetractSignOff, Revoke, SignOff, Version,
};
use fasti_model::systems::{NewSubscription, Secret, Start, Target};
use fasti_policy::{DutyState, PolicyEvent, Standing};
use fasti_query::Reader;
use fasti_replication::notice::systems::Filter;
use fasti_reports::planned;
use fasti_reports::proof::{self, Check, Record};
use jiff::civil::Date;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::common::planned::{disk, plan};
use crate::common::records::{approve, heal, isolate, pass_days, period, set, stores};
use crate::common::systems::confirm_all;
use crate::common::{World, signer};

/// The core creates and approves policy A. The branch has a plain callback for the effective version.
struct Network {
    world: World,
    core: OfficeId,
    branch: OfficeId,
}

impl Network {
    fn new(mut fields: Value) -> Self {
        let (world, ids) = World::of(2);
        let mut network = Self { world, core: ids[0], branch: ids[1] };
        network.subscribe("crm", r#"{"format":"plain","proposals":true}"#);
        fields["start_date"] = json!("2023-11-01");
        network.publish(ids[0], "policy_start", fields).unwrap();
        network
    }

    fn subscribe(&mut self, name: &str, options: &str) {
        let target = Target { url: "https://crm.example".into(), options: options.into() };
        let (filter, start, secret) = (Filter::default(), Start::Now, Secret(vec![7; 32]));
        self.world
            .ask(self.branch, NewSubscription { name: name.into(), target, filter, start, secret })
            .unwrap();
        self.world.settle_for(2);
    }

    fn publish(
        &mut self,
        at: OfficeId,
        kind: &str,
        mut payload: Value,
    ) -> Result<Written, CommandError> {
        payload.as_object_mut().unwrap().entry("policy_id").or_insert(json!("A"));
        let written =
            self.world.ask(at, PolicyEvent::from_json(json!({"type": kind, "payload": payload}))?);
        self.world.settle_for(2);
        written
    }

    fn update(&mut self, payload: Value) -> Written {
        self.publish(self.core, "policy_update", payload).unwrap()
    }

    /// Sets the audience for all days, including the past ones.
    fn correct_audience(&mut self, offices: Value) {
        let payload = json!({"policy_id": "A", "fasti:offices": offices});
        let update = PolicyEvent::from_json(json!({"type": "policy_update", "payload": payload}));
        self.world.confirm(self.core, update.unwrap()).unwrap();
        self.world.settle_for(2);
    }

    fn update_at_branch(&mut self, payload: Value) -> Result<Written, CommandError> {
        self.publish(self.branch, "policy_update", payload)
    }

    fn supersede(&mut self, mut payload: Value) {
        payload["policy_id"] = json!("B");
        self.publish(self.core, "policy_start", payload).unwrap();
        let request = Approve {
            policy: "B".into(),
            supersedes: vec!["A".into()],
            condition: Condition::Always,
        };
        self.world.ask(self.core, request).unwrap();
    }

    fn go_to(&mut self, time: &str) {
        let seconds =
            time.parse::<jiff::Timestamp>().unwrap().as_second() - self.world.wall() / 1000;
        self.world.sleep(seconds.try_into().unwrap());
        self.world.settle();
    }

    /// The branch's standing and payload.
    fn terms(&mut self, day: &str) -> (Standing, Value) {
        self.world.settle_for(2);
        let plan = plan(&mut self.world, self.branch, ReadScope::One("A".into()));
        let terms = planned::terms(
            &plan,
            &disk(&self.world, self.branch),
            day.parse::<Date>().ok(),
            None,
            AsOf::Now,
        )
        .unwrap();
        (terms.standing, terms.payload.into())
    }

    /// The type and one payload field of each new call about the policy.
    fn calls(&mut self, field: &str) -> Value {
        self.world.settle_for(2);
        let all =
            confirm_all(&mut self.world, self.branch).into_iter().map(|attempt| attempt.delivery);
        all.filter(|call| call.uid == "policy-A")
            .map(|call| json!([call.kind, json!(call.payload)[field]]))
            .collect()
    }

    /// Checks that the overview and a verified bundle agree with the report.
    fn compliance(&mut self) -> Compliance {
        self.world.settle_for(2);
        let (plan, disk) = (
            plan(&mut self.world, self.core, ReadScope::One("A".into())),
            disk(&self.world, self.core),
        );
        let [full, overview] = [ReportDetail::Full, ReportDetail::Overview].map(|detail| {
            planned::dated_report(&plan, &disk, AsOf::Now, None, detail)
                .unwrap()
                .compliance
                .remove(0)
                .unwrap()
        });
        assert!(
            full.offices
                .iter()
                .map(|row| &row.duties)
                .eq(overview.offices.iter().map(|row| &row.duties))
        );
        let evidence = self
            .world
            .ask(self.core, EvidenceQuery { policy: Some("A".into()), as_of: AsOf::Now })
            .unwrap();
        let mut check = Check::default();
        check.take(Record::Question(evidence.question.clone(), evidence.signature)).unwrap();
        let take = |record| {
            check.take(record).unwrap();
            Ok::<_, DiskError>(())
        };
        proof::entries(&evidence, &*disk, take).unwrap();
        evidence
            .notices
            .iter()
            .for_each(|notice| check.take(Record::Notice(notice.clone())).unwrap());
        assert_eq!(json!(check.finish().unwrap().dated_report().compliance), json!([full]));
        full
    }

    fn duties(&mut self) -> Vec<DutyState> {
        let row = self.compliance().offices.into_iter().find(|row| row.office == self.branch);
        row.unwrap().duties.iter().map(|duty| duty.state).collect()
    }

    fn sign_off(&mut self) {
        self.world
            .ask(self.branch, SignOff { policy: "A".into(), version: None, note: String::new() })
            .unwrap();
    }

    /// The days in November and December of the branch's events whose UIDs contain a text.
    fn days(&mut self, kind: &str) -> Vec<String> {
        self.world.settle_for(2);
        let (from, to) = ("2023-11-01T00:00:00".into(), "2024-01-01T00:00:00".into());
        let query =
            AgendaQuery { from, to, zone: "UTC".into(), limit: 100, version: Version::Effective };
        let agenda = Reader::office(&*disk(&self.world, self.branch)).agenda(&query).unwrap();
        let found = agenda.occurrences.into_iter().filter(|found| found.uid.contains(kind));
        found.map(|found| found.start[5..10].to_owned()).collect()
    }
}

fn meeting(rule: &str, time: &str) -> Value {
    json!({"time": time, "timeZone": "UTC", "duration": "PT1H", "rule": rule})
}

#[test]
fn an_amendment_is_delivered_when_its_day_begins_in_the_networks_zone_despite_a_partition() {
    let mut network = Network::new(json!({"limit": 50}));
    let zone = EditPolicySettings {
        time_zone: Some("America/Denver".into()),
        ..EditPolicySettings::default()
    };
    network.world.ask(network.core, zone).unwrap();
    network.update(json!({"fasti:from": "2023-11-20", "limit": 75}));
    network.update(json!({"fasti:from": "2023-11-22", "fasti:suspended": true}));
    network.update(json!({"fasti:from": "2023-11-24", "fasti:suspended": false}));
    assert!(network.calls("limit").as_array().unwrap().iter().all(|call| call[1] == 50));
    isolate(&mut network.world, network.branch);
    network.go_to("2023-11-20T06:50:00Z");
    assert_eq!(network.calls("limit"), json!([]));
    network.go_to("2023-11-20T07:00:00Z");
    assert_eq!(network.calls("limit"), json!([["policy_update", 75]]));
    network.world.sleep(3 * 86_400);
    network.world.restart(network.branch);
    assert_eq!(network.calls("fasti:status"), json!([["policy_cancel", "suspended"]]));
    network.go_to("2023-11-25T00:00:00Z");
    assert_eq!(network.calls("limit"), json!([["policy_start", 75]]));
    assert_eq!(network.days("-from-"), ["11-20", "11-22", "11-24"]);
}

#[test]
fn a_policy_that_was_canceled_on_its_first_day_appears_from_its_reinstatement() {
    let mut network = Network::new(json!({"end_date": "2023-12-31"}));
    let start = json!({"start_date": "2023-11-14"});
    network.update(start.clone());
    network.publish(network.core, "policy_cancel", json!({})).unwrap();

    network.go_to("2023-11-24T12:00:00Z");
    network.publish(network.core, "policy_start", start).unwrap();

    assert_eq!(network.terms("2023-11-23").0, Standing::Cancelled);
    assert_eq!(network.terms("2023-11-24").0, Standing::InForce);
    assert_eq!(network.days("policy-A"), ["11-24"]);
}

#[test]
fn a_correction_changes_the_period_that_supplies_each_field() {
    let mut network = Network::new(
        json!({"title": "Meels", "limit": 50, "rates": {"day": 1, "night": 2}, "cap": 9}),
    );
    network.update(json!({"fasti:from": "2023-11-10", "limit": 75, "rates": {"day": 3}, "cap": null, "description": "New"}));
    network.update(json!({"fasti:from": "2024-01-01", "limit": 90}));
    let written =
        network.update(json!({"title": "Meals", "limit": 80, "rates": {"day": 4, "night": 5}}));
    assert!(written.warnings.texts()[0].contains("2024-01-01 overrides"), "{written:?}");
    let shown = Reader::office(&*disk(&network.world, network.branch))
        .event_in("policy-A", Version::Effective)
        .unwrap()
        .unwrap();
    let patch = json!({"description": "Newer"}).as_object().unwrap().clone();
    network
        .world
        .ask(
            network.branch,
            Patch { uid: shown.uid, patch, condition: Condition::Matches(vec![shown.etag]) },
        )
        .unwrap();
    let mut on = |day| {
        json!(
            ["title", "limit", "rates", "cap", "description"]
                .map(|name| network.terms(day).1[name].clone())
        )
    };
    assert_eq!(on("2023-11-09"), json!(["Meals", 50, {"day": 1, "night": 5}, 9, null]));
    assert_eq!(on("2023-11-10"), json!(["Meals", 80, {"day": 4, "night": 5}, null, "Newer"]));
}

#[test]
fn a_correction_that_moves_the_first_day_before_an_amendment_applies_today() {
    let patches = [
        json!({"start": "2023-11-05T00:00:00", "title": "Typed"}),
        json!({"fasti:policy": {"start": "2023-11-05"}, "title": "Typed"}),
    ];
    for patch in [None].into_iter().chain(patches.map(Some)) {
        let mut network = Network::new(json!({"title": "Original"}));
        network.update(json!({"start_date": "2024-03-01"}));
        network.update(json!({"fasti:from": "2024-02-01", "title": "Amended"}));
        if let Some(patch) = &patch {
            let shown = Reader::office(&*disk(&network.world, network.branch))
                .event_in("policy-A", Version::Effective)
                .unwrap()
                .unwrap();
            let (patch, condition) =
                (patch.as_object().unwrap().clone(), Condition::Matches(vec![shown.etag]));
            network.world.ask(network.branch, Patch { uid: shown.uid, patch, condition }).unwrap();
        } else {
            network.update(json!({"start_date": "2023-11-05", "title": "Typed"}));
        }
        let (standing, today) = network.terms("2023-11-14");
        assert_eq!((standing, &today["title"]), (Standing::InForce, &json!("Typed")), "{patch:?}");
        assert_eq!(network.terms("2024-02-01").1["title"], "Amended", "{patch:?}");
    }
}

#[test]
fn a_correction_that_delays_the_first_day_past_an_amendment_applies_from_that_day() {
    let patch = json!({"start": "2024-03-01T00:00:00", "title": "Typed"});
    for is_from_app in [false, true] {
        let mut network = Network::new(json!({"title": "Original", "limit": 50}));
        network.update(json!({"fasti:from": "2024-02-01", "title": "Amended", "limit": 75}));
        if is_from_app {
            let shown = Reader::office(&*disk(&network.world, network.branch))
                .event_in("policy-A", Version::Effective)
                .unwrap()
                .unwrap();
            let patch = patch.as_object().unwrap().clone();
            let condition = Condition::Matches(vec![shown.etag]);
            network.world.ask(network.branch, Patch { uid: shown.uid, patch, condition }).unwrap();
        } else {
            // The record repeats today's limit, which is no edit of the amendment's.
            network.update(json!({"start_date": "2024-03-01", "title": "Typed", "limit": 50}));
        }

        let (_, terms) = network.terms("2024-03-01");
        assert_eq!(json!([terms["title"], terms["limit"]]), json!(["Typed", 75]), "{is_from_app}");
    }
}

#[test]
fn a_concurrent_edit_keeps_a_removed_amendment_whole() {
    for (choice, limit) in [("keep", 75), ("remove", 50)] {
        let mut network = Network::new(json!({"limit": 50}));
        network.update(json!({"fasti:from": "2024-01-01", "limit": 75}));
        isolate(&mut network.world, network.branch);
        network.update_at_branch(json!({"fasti:from": "2024-01-01", "cap": 9})).unwrap();
        network.update(json!({"fasti:amendments": {"2024-01-01": null}}));
        heal(&mut network.world);
        let payload = network.terms("2024-01-01").1;
        assert_eq!(json!([payload["limit"], payload["cap"]]), json!([75, 9]));
        assert_eq!(network.compliance().conflicts, ["Removal of the amendment from 2024-01-01"]);
        let conflict = network.world.conflicts(network.core).remove(0).id;
        network.world.ask(network.core, Resolve { conflict, keep: json!(choice) }).unwrap();
        network.update(json!({"fasti:from": "2024-01-01", "note": "later"}));
        assert_eq!(network.terms("2024-01-01").1["limit"], limit);
        assert!(
            network.world.conflicts(network.branch).is_empty()
                && network.compliance().conflicts.is_empty()
        );
    }
}

#[test]
fn concurrent_amendments_of_one_day_merge_by_field() {
    let mut network = Network::new(json!({}));
    isolate(&mut network.world, network.branch);
    network.update(json!({"fasti:from": "2024-01-01", "limit": 75, "a": 1}));
    network.update_at_branch(json!({"fasti:from": "2024-01-01", "limit": 80, "b": 2})).unwrap();
    heal(&mut network.world);
    assert_eq!(network.compliance().conflicts, ["limit from 2024-01-01"]);
    let conflict = network.world.conflicts(network.core).remove(0).id;
    network.world.ask(network.core, Resolve { conflict, keep: json!(75) }).unwrap();
    let payload = network.terms("2024-01-01").1;
    assert_eq!(json!([payload["a"], payload["b"], payload["limit"]]), json!([1, 2, 75]));
    assert!(network.world.conflicts(network.branch).is_empty());
}

#[test]
fn erasing_the_history_destroys_removed_amendments_only() {
    let mut network = Network::new(json!({}));
    network.update(json!({"fasti:amendments": {"2024-01-01": {"note": "Quokka"}, "2024-02-01": {"limit": 75}}}));
    network.update(json!({"fasti:amendments": {"2024-01-01": null}}));
    network
        .world
        .ask(network.core, Erase { uids: ["policy-A".into()].into(), keep: true })
        .unwrap();
    pass_days(&mut network.world, 2);
    assert!(!stores(&network.world, network.branch, "Quokka"));
    assert_eq!(network.terms("2024-02-01").1["limit"], 75);
}

#[test]
fn bad_amendments_are_refused() {
    let mut network = Network::new(json!({}));
    let days = Date::constant(2024, 1, 1).series(jiff::Span::new().days(1)).take(501);
    let many: serde_json::Map<_, _> =
        days.map(|day| (day.to_string(), json!({"limit": 1}))).collect();
    for (payload, problem) in [
        (json!({"fasti:from": "July", "limit": 1}), "not a day"),
        (json!({"fasti:from": "2024-01-01", "fasti:offices": ["Nowhere"]}), "Nowhere"),
        (json!({"fasti:suspended": "yes"}), "true, false or a list"),
        (
            json!({"fasti:amendments": {"2024-01-01": {"start_date": "2024-01-01"}}}),
            "cannot change",
        ),
        (json!({"fasti:amendments": many}), "at most 500"),
        (json!({"fasti:review": "draft", "limit": 1}), "only a new policy"),
    ] {
        let error = network.publish(network.core, "policy_update", payload).unwrap_err();
        assert!(error.to_string().contains(problem), "{error}");
    }
}

#[test]
fn an_undated_stay_that_equals_the_present_state_outlasts_a_backdated_one() {
    for (stay, expected) in [(false, Standing::InForce), (true, Standing::Suspended)] {
        let mut network = Network::new(json!({}));
        if stay {
            network.update(json!({"fasti:from": "2023-11-03", "fasti:suspended": true}));
        }
        assert!(network.update(json!({"fasti:suspended": stay})).warnings.is_empty());
        network.update(json!({"fasti:from": "2023-11-06", "fasti:suspended": !stay}));
        assert_ne!(network.terms("2023-11-13").0, expected);
        assert_eq!(network.terms("2023-11-14").0, expected);
    }
}

#[test]
fn a_whole_record_that_repeats_a_stay_writes_nothing() {
    let mut network = Network::new(json!({}));
    let stayed = network.update(json!({"fasti:from": "2023-11-03", "fasti:suspended": true}));
    let mut record = network.terms("2023-11-14").1;
    let echo = network.update_at_branch(record.clone()).unwrap();
    assert_eq!(echo.etag, stayed.etag);
    assert_eq!(echo.warnings, []);
    record["fasti:amendments"] = json!({"2023-11-03": null});
    network.update(record);
    assert_eq!(network.terms("2023-11-14").0, Standing::Suspended);
}

#[test]
fn another_office_can_neither_begin_nor_end_a_stay_and_its_changes_to_duties_are_flagged() {
    let mut network = Network::new(json!({"fasti:implement_by": "2023-11-02"}));
    let is_refused = |result| matches!(result, Err::<Written, _>(CommandError::NotAllowed(_)));
    assert!(is_refused(network.update_at_branch(json!({"fasti:suspended": true}))));
    network.update(json!({"fasti:suspended": ["Core"]}));
    assert!(is_refused(
        network.update_at_branch(json!({"fasti:amendments": {"2023-11-14": null}}))
    ));
    network.update_at_branch(json!({"fasti:suspended": ["Core"], "limit": 1})).unwrap();
    network.update_at_branch(json!({"fasti:offices": ["Core"]})).unwrap();
    let flags = network.compliance().flags;
    assert_eq!(
        (flags.len(), flags[0].by.office, &*flags[0].fields[0]),
        (1, network.branch, "Offices")
    );
}

#[test]
fn meetings_follow_the_terms_and_standing_of_their_own_day() {
    let mut network =
        Network::new(json!({"fasti:meeting": meeting("FREQ=WEEKLY;BYDAY=MO", "09:00")}));
    network.update(json!({"fasti:from": "2023-11-22", "fasti:meeting": meeting("FREQ=WEEKLY;BYDAY=TH", "09:00")}));
    network.update(json!({"fasti:amendments": {"2023-11-28": {"fasti:suspended": true}, "2023-12-02": {"fasti:suspended": false}}}));
    // From November 22, the meetings are on Thursdays.
    let monday = json!({"fasti:moved_meetings": {"2023-11-27": "2023-11-28T10:00"}});
    let refused = network.publish(network.core, "policy_update", monday).unwrap_err();
    assert!(refused.to_string().contains("no meeting on 2023-11-27"), "{refused}");
    network.update(json!({"fasti:moved_meetings": {"2023-11-20": "2023-11-21T10:00"}}));
    network.go_to("2023-12-10T12:00:00Z");
    network.publish(network.core, "policy_cancel", json!({})).unwrap();
    network.go_to("2023-12-18T12:00:00Z");
    network.publish(network.core, "policy_start", json!({"start_date": "2023-11-01"})).unwrap();
    network.go_to("2023-12-24T12:00:00Z");
    network.world.ask(network.core, Revoke { policy: "A".into() }).unwrap();
    assert_eq!(network.days("-meeting"), ["11-06", "11-13", "11-21", "11-23", "12-07", "12-21"]);
}

#[test]
fn a_new_time_keeps_the_rhythm_and_count_of_a_meeting() {
    let rule = "FREQ=WEEKLY;INTERVAL=2;BYDAY=TH;COUNT=4";
    let mut network = Network::new(json!({"fasti:meeting": meeting(rule, "09:00")}));
    network.update(json!({"fasti:from": "2023-11-21", "fasti:meeting": meeting(rule, "14:00")}));
    assert_eq!(network.days("-meeting"), ["11-02", "11-16", "11-30", "12-14"]);
}

#[test]
fn a_successor_applies_from_its_first_day_and_outlasts_a_correction() {
    let mut network = Network::new(json!({"fasti:implement_by": "2023-11-02"}));
    approve(&mut network.world, network.core, "A");
    network.calls("");
    network.supersede(json!({"start_date": "2023-12-01"}));
    assert_eq!(network.calls("end_date"), json!([["policy_update", "2023-11-30"]]));
    assert_eq!(network.duties(), [DutyState::Overdue]);
    assert!(network.update(json!({"title": "Travel"})).pending);
    approve(&mut network.world, network.core, "A");
    assert_eq!(network.calls("title"), json!([["policy_update", "Travel"]]));
    network.go_to("2023-12-01T00:00:00Z");
    assert_eq!(network.calls("fasti:status"), json!([["policy_cancel", "superseded"]]));
    assert_eq!(network.duties(), [DutyState::Missed]);
    network.go_to("2023-12-05T00:00:00Z");
    network.update(json!({"policy_id": "B", "fasti:suspended": true}));
    approve(&mut network.world, network.core, "B");
    assert_eq!(network.calls("end_date"), json!([["policy_start", null]]));
    assert_eq!(network.compliance().standing, Standing::InForce);
}

#[test]
fn retention_keeps_a_policy_that_a_successor_replaces_at_some_offices_only() {
    let mut network = Network::new(json!({}));
    network.supersede(json!({"start_date": "2023-12-01", "fasti:offices": ["Core"]}));
    set(&mut network.world, network.core, period("policies", 1));
    pass_days(&mut network.world, 200);
    assert_eq!(network.terms("").0, Standing::InForce);
}

#[test]
fn sign_offs_answer_requests_and_can_be_retracted() {
    let mut network = Network::new(json!({"title": "Meels", "fasti:implement_by": "2023-11-02"}));
    network.sign_off();
    let written = network.update(json!({"title": "Meals"}));
    assert_eq!(written.warnings, []);
    assert_eq!(network.duties(), [DutyState::Late]);
    network.update(json!({"fasti:implement_by": "2023-11-20"}));
    assert_eq!(network.duties(), [DutyState::Signed]);
    network.update(json!({"limit": 75, "fasti:implement_by": "2023-11-25"}));
    network.update(
        json!({"fasti:from": "2024-07-01", "limit": 80, "fasti:implement_by": "2024-06-20"}),
    );
    assert_eq!(network.duties(), [DutyState::Open, DutyState::Open]);
    network.sign_off();
    assert_eq!(network.duties(), [DutyState::Signed, DutyState::Open]);
    network
        .world
        .ask(
            network.branch,
            RetractSignOff {
                policy: "A".into(),
                note: "Too early".into(),
                condition: Default::default(),
            },
        )
        .unwrap();
    assert_eq!(network.duties(), [DutyState::Open, DutyState::Open]);
    let records = network.compliance().offices.remove(1).sign_offs;
    assert_eq!(
        Vec::from_iter(records.iter().map(|record| record.retraction_note.as_deref())),
        [None, Some("Too early")]
    );
    assert_ne!(records[0].version, records[1].version);
}

#[test]
fn an_added_office_gets_30_days_once() {
    let mut network =
        Network::new(json!({"fasti:offices": ["Core"], "fasti:implement_by": "2023-11-02"}));
    network.update(json!({"fasti:offices": null}));
    network.go_to("2023-12-14T12:00:00Z");
    assert_eq!(network.duties(), [DutyState::Open]);
    network.correct_audience(json!(["Core"]));
    network.update(json!({"fasti:offices": null}));
    network.go_to("2023-12-15T12:00:00Z");
    assert_eq!(network.duties(), [DutyState::Overdue]);
}

#[test]
fn the_report_keeps_one_offices_stay_and_missed_request_apart_from_the_policys_history() {
    let mut network =
        Network::new(json!({"end_date": "2023-11-10", "fasti:implement_by": "2023-11-04"}));
    network.update(json!({"fasti:from": "2023-11-03", "fasti:suspended": ["Core"]}));
    network.update(json!({"fasti:from": "2023-11-06", "fasti:suspended": false}));
    let Compliance { timeline, offices, .. } = network.compliance();
    assert_eq!(
        [timeline[1].standing, offices[0].timeline[1].standing],
        [Standing::InForce, Standing::Suspended]
    );
    assert!(offices[1].timeline.is_empty());
    let states = [0, 1].map(|office| offices[office].duties[0].state);
    assert_eq!(states, [DutyState::NotRequired, DutyState::Missed]);
}

#[test]
fn a_lifted_stay_gives_30_days_except_in_a_bundle_of_an_earlier_release() {
    let mut network = Network::new(json!({"fasti:implement_by": "2023-11-04"}));
    network.update(json!({"fasti:from": "2023-11-03", "fasti:suspended": ["Office 2"]}));
    network.update(json!({"fasti:from": "2023-11-06", "fasti:suspended": false}));
    let duties = |compliance: &Compliance| {
        let all = compliance.offices.iter().map(|row| &row.duties[0]);
        Vec::from_iter(all.map(|duty| format!("{} {}", duty.state, duty.due)))
    };
    assert_eq!(duties(&network.compliance()), ["overdue 2023-11-04", "open 2023-12-06"]);

    // The signature is as in "Report bundles" of `docs/protocol.md`.
    let query = EvidenceQuery { policy: Some("A".into()), as_of: AsOf::Now };
    let evidence = network.world.ask(network.core, query).unwrap();
    let mut question = evidence.question.clone();
    question.version = fasti_base::level::Level::NEWEST.tag("0.4.0+selections+rules.3+report.2");
    let signed = [b"fasti/report/1\0", &postcard::to_vec(&question).unwrap()[..]].concat();
    let signature = signer(1).sign(&Sha256::digest(signed).into());
    let mut check = Check::default();
    check.take(Record::Question(question, signature)).unwrap();
    proof::entries(&evidence, &*disk(&network.world, network.core), |record| check.take(record))
        .unwrap();
    for notice in evidence.notices {
        check.take(Record::Notice(notice)).unwrap();
    }
    let old = check.finish().unwrap().dated_report().compliance.remove(0).unwrap();
    assert_eq!(duties(&old), ["overdue 2023-11-04"; 2]);
    assert!(!json!(old).to_string().contains("2023-12-06"));

    network.go_to("2023-12-06T12:00:00Z");
    assert_eq!(network.duties(), [DutyState::Open]);
    network.sign_off();
    assert_eq!(network.duties(), [DutyState::Signed]);
}

#[test]
fn the_30_days_of_a_new_office_start_when_a_narrowed_audience_adds_it() {
    let mut network = Network::new(json!({"fasti:implement_by": "2023-11-02"}));
    network.update(json!({"fasti:offices": ["Core"]}));
    network.branch = network.world.join(network.core, 3, "Waco");
    network.go_to("2024-03-01T12:00:00Z");
    network.correct_audience(json!(["Core", "Waco"]));
    assert_eq!(network.duties(), [DutyState::Open]);
}

#[test]
fn a_rejection_does_not_make_the_approver_the_author_of_the_restored_terms() {
    let mut network = Network::new(json!({}));
    let (core, branch) = (network.core, network.branch);
    network.update_at_branch(json!({"fasti:from": "2024-02-28", "doses": 2})).unwrap();
    approve(&mut network.world, core, "A");
    for doses in [8, 9] {
        network.world.settle_for(2);
        network.update_at_branch(json!({"fasti:from": "2024-02-28", "doses": doses})).unwrap();
        let reject =
            Reject { policy: "A".into(), reason: "Typo".into(), condition: Condition::Always };
        network.world.ask(core, reject).unwrap();
    }
    network.update_at_branch(json!({"survey": "complaints"})).unwrap();
    approve(&mut network.world, core, "A");
    let plan = plan(&mut network.world, core, ReadScope::One("A".into()));
    let report = planned::report(&plan, &disk(&network.world, core), AsOf::Now, None).unwrap();
    let fields = report.policies[0]
        .written
        .iter()
        .flat_map(|edit| edit.fields.iter().map(|path| (path.as_str(), edit.by.office)));
    assert_eq!(
        Vec::from_iter(fields.filter(|(path, _)| path.contains("amendments"))),
        [("fasti:policy/amendments/2024-02-28/doses", branch)]
    );
}

#[test]
fn a_delay_past_a_due_date_and_an_amendment_gets_no_warning() {
    let mut network = Network::new(json!({"fasti:implement_by": "2023-11-20"}));
    network.update(json!({"fasti:from": "2023-12-15", "title": "Second"}));

    let written = network.update(json!({"start_date": "2024-01-01"}));

    assert_eq!(written.warnings, []);
    assert_eq!(network.terms("2024-01-01").1["title"], "Second");
}
