//! The effects of writes, and those that need a confirmation, at the offices Core, Erie and Hub. The world starts on 2023-11-14.
#![allow(clippy::unwrap_used)]

use std::time::{Duration, Instant};

use fasti_base::error::{CommandError, Condition, Written};
use fasti_base::ids::OfficeId;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{
    Approve, AsOf, Call, Erase, Outcome, Propose, ReadScope, Reject, ReportDetail, Request,
    Resolve, SignOff, WriteOptions,
};
use fasti_policy::{Effects, PolicyEvent};
use fasti_reports::{effects, planned};
use jiff::ToSpan as _;
use serde_json::{Value, json};

use crate::common::World;
use crate::common::planned::{disk, plan};
use crate::common::records::{approve, heal, isolate, pass_days};

struct Network {
    world: World,
    core: OfficeId,
    erie: OfficeId,
}

/// The lines of a write's effects, and its warnings except those about its pending state and its sign-off requests.
type Told = (Vec<String>, Vec<String>);

fn publication(mut payload: Value) -> PolicyEvent {
    let kind = if payload["start_date"].is_null() { "policy_update" } else { "policy_start" };
    payload.as_object_mut().unwrap().entry("policy_id").or_insert(json!("A"));
    PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap()
}

fn told(outcome: Outcome<Written>) -> Told {
    let mut warnings = outcome.answer.warnings.texts();
    warnings.retain(|text| !text.contains("is pending"));
    (outcome.effects.lines(), warnings)
}

fn meeting(time: &str) -> Value {
    json!({"time": time, "timeZone": "UTC", "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO"})
}

#[track_caller]
fn assert_warns(warnings: &[String], expected: &[&[&str]]) {
    let matches = |(text, words): (&String, &&[&str])| words.iter().all(|word| text.contains(word));
    let is_expected =
        warnings.len() == expected.len() && warnings.iter().zip(expected).all(matches);
    assert!(is_expected, "{warnings:#?}");
}

impl Network {
    /// Policy A has applied since 2023-01-01, and was published yesterday. Today is 2023-11-15.
    fn new(fields: Value) -> Self {
        let mut network = Self::published_today(fields);
        pass_days(&mut network.world, 1);
        network
    }

    fn published_today(mut fields: Value) -> Self {
        let (mut world, core) = World::new();
        let erie = world.join(core, 2, "Erie");
        world.join(core, 3, "Hub");
        heal(&mut world);
        let mut network = Self { world, core, erie };
        fields["start_date"] = json!("2023-01-01");
        assert_warns(&network.publish(fields).1, &[]);
        network
    }

    /// Also checks that a dry run predicts the result, and leaves no trace.
    #[track_caller]
    fn ask<R: Request + Clone>(&mut self, at: OfficeId, request: R) -> Outcome<R::Answer> {
        let rows = self.world.offices[&at].disk.rows().len();
        let predicted = self.world.predict(at, request.clone(), WriteOptions::default()).unwrap();
        assert_eq!(self.world.offices[&at].disk.rows().len(), rows);
        let outcome = self.world.write(at, request).unwrap();
        assert_eq!(
            (&predicted.effects, &predicted.warnings.texts()),
            (&outcome.effects, &outcome.warnings.texts())
        );
        self.world.settle_for(2);
        outcome
    }

    /// The effects for which Core refuses a request, whether or not it reports effects, and in a dry run too.
    #[track_caller]
    fn refusal<R: Request + Clone>(&mut self, request: R) -> Vec<String> {
        let entries = self.world.status(self.core).entries;
        let predicted = self.world.predict(self.core, request.clone(), WriteOptions::default());
        let reporting = self.world.write(self.core, request.clone());
        let plain = self.world.ask(self.core, request).err();
        assert_eq!(self.world.status(self.core).entries, entries);
        assert_eq!([&predicted.err(), &reporting.err()], [&plain, &plain]);

        let Some(CommandError::NeedsConfirmation(effects)) = plain else { panic!("{plain:?}") };
        effects.texts()
    }

    /// Checks that a request is refused for the expected effects, and that it applies once it is confirmed. Returns its effects.
    #[track_caller]
    fn confirm<R: Request + Clone>(&mut self, request: R, expected: &[&[&str]]) -> Vec<String> {
        assert_warns(&self.refusal(request.clone()), expected);

        let reply = self.world.call(self.core, Call::write(request, WriteOptions::confirmed()));
        let outcome = Outcome::from_reply::<R>(reply).unwrap();
        assert_warns(&outcome.warnings.texts(), &[]);
        self.world.settle_for(2);
        outcome.effects.lines()
    }

    /// Checks that a publication applies without a confirmation or a warning.
    #[track_caller]
    fn publish_quietly(&mut self, payload: Value) {
        let (effects, warnings) = self.publish(payload);
        assert_ne!(effects, Vec::<String>::new());
        assert_warns(&warnings, &[]);
    }

    #[track_caller]
    fn publish(&mut self, payload: Value) -> Told {
        told(self.ask(self.core, publication(payload)))
    }

    fn approve(&mut self, id: &str, supersedes: &[&str]) -> Told {
        let supersedes = supersedes.iter().map(|id| (*id).to_owned()).collect();
        let request = Approve {
            policy: id.into(),
            supersedes,
            condition: self.world.reviewed(self.core, id),
        };
        let outcome = self.ask(self.core, request);
        (outcome.effects.lines(), outcome.warnings.texts())
    }

    fn sign_off(&mut self, at: OfficeId) {
        let request = SignOff { policy: "A".into(), version: None, note: String::new() };
        self.world.ask(at, request).unwrap();
        self.world.settle_for(2);
    }

    /// The effects of each version in Erie's report.
    fn versions(&mut self) -> Vec<Vec<String>> {
        let (plan, disk) = (
            plan(&mut self.world, self.erie, ReadScope::One("A".into())),
            disk(&self.world, self.erie),
        );
        let report =
            planned::dated_report(&plan, &disk, AsOf::Now, None, ReportDetail::Full).unwrap();
        report.compliance[0].as_ref().unwrap().version_effects.iter().map(Effects::lines).collect()
    }

    fn history(&mut self) -> Vec<Vec<String>> {
        let plan = plan(&mut self.world, self.erie, ReadScope::One("policy-A".into()));
        let page =
            effects::history_with_effects(&plan, &disk(&self.world, self.erie), None, 100).unwrap();
        page.items.iter().map(|entry| entry.effects.lines()).collect()
    }
}

#[test]
fn a_new_policy_lists_its_terms_and_duties_without_a_warning() {
    let mut network = Network::new(json!({}));
    let (effects, warnings) = network.publish(json!({
        "policy_id": "B", "start_date": "2020-01-01", "end_date": "2030-12-31", "title": "Meals", "limit": 50,
        "fasti:offices": ["Erie", "Hub"], "fasti:implement_by": "2020-06-01",
    }));
    let expected = [
        "All offices, all days: First day: none -> 2020-01-01",
        "All offices, all days: Last day: none -> 2030-12-31",
        "All offices, all days: Title: none -> \"Meals\"",
        "All offices, all days: Offices: all offices -> Erie, Hub",
        "All offices, all days: Sign-off due: none -> 2020-06-01",
        "All offices, all days: limit: none -> 50",
        "Erie, Hub, 2020-01-01 to 2030-12-31: none -> in force",
        "Erie, Hub, sign-off request original: none -> overdue since 2020-06-01",
    ];
    assert_eq!((effects, warnings), (expected.map(String::from).to_vec(), vec![]));
}

#[test]
fn changes_to_named_days_do_not_warn() {
    let mut network = Network::new(json!({"limit": 50, "fasti:meeting": meeting("09:00")}));
    for (payload, effect) in [
        (
            json!({"start_date": "2023-02-01"}),
            "All offices, 2023-01-01 to 2023-01-31: in force -> upcoming",
        ),
        (json!({"limit": 60}), "All offices, all days: limit: 50 -> 60"),
        (
            json!({"fasti:from": "2023-07-01", "limit": 75}),
            "All offices, from 2023-07-01: limit: 60 -> 75",
        ),
        (
            json!({"fasti:from": "2023-06-01", "limit": null}),
            "All offices, 2023-06-01 to 2023-06-30: limit: 60 -> none",
        ),
        (
            json!({"fasti:from": "2023-08-01", "fasti:meeting": null}),
            "All offices, from 2023-08-01: Meeting: 09:00 UTC for 1h repeating FREQ=WEEKLY;BYDAY=MO -> none",
        ),
        (
            json!({"fasti:from": "2023-09-01", "fasti:suspended": ["Erie"]}),
            "Erie, from 2023-09-01: in force -> suspended",
        ),
        (
            json!({"fasti:from": "2023-10-01", "fasti:suspended": false}),
            "Erie, from 2023-10-01: suspended -> in force",
        ),
        (
            json!({"fasti:amendments": {"2023-09-01": null}}),
            "Erie, 2023-09-01 to 2023-09-30: suspended -> in force",
        ),
        (
            json!({"fasti:deadlines": {"Audit": "2024-01-18"}}),
            "All offices, all days: Deadline \"Audit\": none -> 2024-01-18",
        ),
        (
            json!({"fasti:deadlines": {"Audit": "2024-02-02"}}),
            "All offices, all days: Deadline \"Audit\": 2024-01-18 -> 2024-02-02",
        ),
        (
            json!({"end_date": "2023-10-31", "fasti:deadlines": null}),
            "All offices, from 2023-11-01: in force -> ended",
        ),
    ] {
        let (effects, mut warnings) = network.publish(payload.clone());
        warnings.retain(|warning| !warning.contains("overrides this change"));
        assert!(effects.iter().any(|line| line == effect), "{payload}: {effects:#?}");
        assert_warns(&warnings, &[]);
    }
    assert_eq!(network.publish(json!({"end_date": "2023-10-31"})), (vec![], vec![]));
}

#[test]
fn a_second_stay_lifts_the_first_only_if_confirmed_or_seen() {
    let mut network = Network::new(json!({}));
    network.publish(json!({"fasti:from": "2024-01-01", "fasti:suspended": ["Erie"]}));
    let stay = publication(json!({"fasti:from": "2024-03-01", "fasti:suspended": ["Hub"]}));
    let lifted = ["lifts a stay", "Erie, from 2024-03-01"];
    let effects = network.confirm(stay, &[&lifted]);
    let expected = [
        "All offices, from 2024-03-01: Suspended for: Erie -> Hub",
        "Hub, from 2024-03-01: in force -> suspended",
        "Erie, from 2024-03-01: suspended -> in force",
    ];
    assert_eq!(effects, expected);
    network
        .publish_quietly(json!({"fasti:from": "2024-04-01", "fasti:suspended": ["Erie", "Hub"]}));

    // An author who has seen the list removes an office from it on purpose.
    let condition =
        Condition::Matches(vec![network.world.event(network.core, "policy-A").unwrap().etag]);
    let shorter = publication(json!({"fasti:from": "2024-05-01", "fasti:suspended": ["Hub"]}));
    assert_warns(&told(network.ask(network.core, PolicyEvent { condition, ..shorter })).1, &[]);
}

#[test]
fn correcting_an_amendment_needs_no_confirmation() {
    let mut network = Network::new(json!({}));
    network.publish(json!({"fasti:from": "2024-01-01", "citation": "Rule 1"}));
    let (effects, warnings) =
        network.publish(json!({"fasti:from": "2024-01-01", "citation": "Rule 2"}));
    assert_eq!(effects, ["All offices, from 2024-01-01: citation: \"Rule 1\" -> \"Rule 2\""]);
    assert_warns(&warnings, &[]);
}

/// A passed and an upcoming deadline, a weekly meeting, and a sign-off that is overdue at all offices.
fn terms_with_a_past() -> Value {
    json!({
        "fasti:deadlines": {"File": "2023-06-01", "Inspect": "2024-01-18"},
        "fasti:meeting": meeting("09:00"),
        "fasti:implement_by": "2023-06-01",
    })
}

/// Undated changes to [`terms_with_a_past`], each with the words of the effects that it does not name.
fn rewrites_of_the_past() -> [(Value, &'static [&'static [&'static str]]); 4] {
    [
        (json!({"fasti:meeting": meeting("10:00")}), &[&["past meetings", "first on 2023-01-02"]]),
        (json!({"fasti:meeting": null}), &[&["past meetings", "All offices"]]),
        (
            json!({"fasti:offices": ["Core", "Hub"]}),
            &[
                &["past days", "Erie, 2023-01-01 to 2023-11-14: in force -> not applicable"],
                &["clears", "Erie"],
            ],
        ),
        (json!({"fasti:implement_by": "2024-06-01"}), &[&["clears", "All offices"]]),
    ]
}

#[test]
fn a_change_to_unnamed_past_days_needs_a_confirmation() {
    for (payload, expected) in rewrites_of_the_past() {
        Network::new(terms_with_a_past()).confirm(publication(payload), expected);
    }

    let wider = publication(json!({"fasti:offices": ["Core", "Hub"]}));
    let expected = ["standing", "Hub, 2023-01-01 to 2023-11-14: not applicable -> in force"];
    Network::new(json!({"fasti:offices": ["Core"]})).confirm(wider, &[&expected]);
}

#[test]
fn a_change_that_names_its_days_needs_no_confirmation() {
    let mut skipping = meeting("09:00");
    skipping["except"] = json!(["2024-01-01"]);
    for payload in [
        json!({"fasti:from": "2023-11-15", "fasti:offices": ["Core", "Hub"]}),
        json!({"fasti:from": "2023-10-01", "fasti:meeting": meeting("10:00")}),
        json!({"fasti:from": "2024-01-01", "fasti:implement_by": "2024-06-01"}),
        json!({"fasti:meeting": skipping}),
        json!({"fasti:deadlines": {"File": "2023-12-01"}}),
    ] {
        Network::new(terms_with_a_past()).publish_quietly(payload);
    }
}

#[test]
fn any_office_moves_the_days_of_a_running_policy_in_one_call() {
    let mut network = Network::new(terms_with_a_past());
    for payload in [
        json!({"start_date": "2023-03-01"}),
        json!({"start_date": "2024-01-01"}),
        json!({"start_date": "2022-01-01"}),
    ] {
        let (effects, warnings) = told(network.ask(network.erie, publication(payload)));
        assert!(effects[0].contains("First day"), "{effects:?}");
        assert_warns(&warnings, &[]);
        pass_days(&mut network.world, 1);
    }
}

#[test]
fn a_policy_that_was_published_today_has_no_past_to_protect() {
    for (payload, _) in rewrites_of_the_past() {
        Network::published_today(terms_with_a_past()).publish_quietly(payload);
    }

    let mut network = Network::published_today(terms_with_a_past());
    let proposal = Propose { policy: "A".into(), condition: Condition::Always };
    assert_warns(&network.ask(network.core, proposal).warnings.texts(), &[]);
}

#[test]
fn only_the_values_that_were_adopted_today_have_no_past() {
    let mut network = Network::new(json!({"fasti:meeting": meeting("09:00")}));
    network.publish_quietly(json!({"fasti:implement_by": "2013-12-01"}));
    network.publish_quietly(json!({"fasti:implement_by": "2023-12-01"}));

    // A harmless edit of the meeting leaves its time as old as it was.
    let mut skipping = meeting("09:00");
    skipping["except"] = json!(["2024-01-01"]);
    network.publish_quietly(json!({"fasti:meeting": skipping}));
    network.confirm(publication(json!({"fasti:meeting": meeting("01:00")})), &[&["past meetings"]]);
    network.publish_quietly(json!({"fasti:meeting": meeting("10:00")}));
}

#[test]
fn an_amendment_changes_an_earlier_deadline_only_if_confirmed() {
    let next_year = |from: &str| json!({"fasti:from": from, "limit": 2, "fasti:deadlines": {"Inspect": "2025-02-02"}});
    Network::new(terms_with_a_past()).publish_quietly(next_year("2023-12-14"));

    let expected = ["deadline \"Inspect\"", "before 2024-02-01", "2024-01-18 -> 2025-02-02"];
    Network::new(terms_with_a_past()).confirm(publication(next_year("2024-02-01")), &[&expected]);
}

#[test]
fn a_new_due_date_clears_marks_only_if_confirmed_and_the_report_keeps_them() {
    let mut network = Network::new(json!({"fasti:implement_by": "2023-06-01"}));
    network.sign_off(network.erie);
    let effects = network.confirm(
        publication(json!({"fasti:implement_by": "2024-06-01"})),
        &[&["clears", "Core, Hub", "sign-off request"], &["clears", "Erie"]],
    );
    let expected = [
        "All offices, all days: Sign-off due: 2023-06-01 -> 2024-06-01",
        "Core, Hub, sign-off request original: overdue since 2023-06-01 -> open until 2024-06-01",
        "Erie, sign-off request original: signed late on 2023-11-15 (due 2023-06-01) -> signed on 2023-11-15 (due 2024-06-01)",
    ];
    assert_eq!(effects, expected);

    let renewal = json!({"fasti:implement_by": "2024-07-01", "limit": 2});
    network.confirm(publication(renewal), &[&["stops a sign-off from counting", "Erie"]]);
    let amendment = json!({"fasti:from": "2025-01-01", "fasti:implement_by": "2025-06-01"});
    assert_warns(&network.publish(amendment).1, &[]);

    // By now, the second date has passed too.
    pass_days(&mut network.world, 400);
    assert_eq!(network.versions()[1], expected);
    assert_eq!(network.history()[1], expected);
}

#[test]
fn a_pending_change_has_the_effects_of_its_approval() {
    let mut network = Network::new(json!({"limit": 50, "fasti:implement_by": "2023-06-01"}));
    assert_eq!(network.approve("A", &[]), (vec![], vec![]));
    let (effects, warnings) = told(network.ask(network.erie, publication(json!({"limit": 60}))));
    assert_eq!(effects, ["All offices, all days: limit: 50 -> 60 (if approved)"]);
    assert_warns(&warnings, &[]);
    let reject = Reject { policy: "A".into(), reason: "No".into(), condition: Condition::Always };
    assert_eq!(network.ask(network.core, reject).effects, Effects::default());

    let due = publication(json!({"fasti:implement_by": "2024-06-01"}));
    let pending = network.confirm(due, &[&["if approved, this clears", "All offices"]]);
    let approval =
        Approve { policy: "A".into(), supersedes: Vec::new(), condition: Condition::Always };
    let effects = network.confirm(approval, &[&["this clears"]]);
    assert_eq!(pending, Vec::from_iter(effects.iter().map(|line| format!("{line} (if approved)"))));
    assert_eq!(network.versions()[1], effects);
}

#[test]
fn a_successor_changes_its_predecessor_without_a_warning() {
    let mut network = Network::new(json!({}));
    network.publish(json!({"policy_id": "B", "start_date": "2023-07-01"}));
    let superseded = vec!["All offices, from 2023-07-01: in force -> superseded".to_owned()];
    assert_eq!(network.approve("B", &["A"]), (superseded, vec![]));
    let stay = json!({"policy_id": "B", "fasti:from": "2023-06-28", "fasti:suspended": ["Erie"]});
    assert_warns(&network.publish(stay).1, &[]);
    let (effects, warnings) = network.approve("B", &[]);
    let expected = [
        "Erie, from 2023-07-01: in force -> suspended",
        "Erie, from 2023-07-01: superseded -> in force",
    ];
    assert_eq!(effects[1..], expected);
    assert_warns(&warnings, &[]);
}

#[test]
fn a_first_proposal_takes_a_running_policy_out_of_force_only_if_confirmed() {
    let mut network = Network::new(json!({}));
    let proposal = Propose { policy: "A".into(), condition: Condition::Always };
    network.confirm(proposal, &[&["out of force", "from 2023-01-01: in force -> not adopted"]]);
    let (effects, warnings) = network.approve("A", &[]);
    assert_eq!(effects.last().unwrap(), "All offices, from 2023-01-01: not adopted -> in force");
    assert_warns(&warnings, &[]);
}

#[test]
fn a_supersession_puts_a_proposed_predecessor_back_in_force_only_if_confirmed() {
    let proposed_with_successor_from = |day: &str| {
        let mut network = Network::new(json!({}));
        let proposal = Propose { policy: "A".into(), condition: Condition::Always };
        network.confirm(proposal, &[&["out of force"]]);
        network.publish(json!({"policy_id": "B", "start_date": day}));
        network
    };

    let mut network = proposed_with_successor_from("2024-07-01");
    let condition = network.world.reviewed(network.core, "B");
    let approval = Approve { policy: "B".into(), supersedes: vec!["A".into()], condition };
    let expected = ["\"A\"", "without an approval", "All offices, 2023-01-01 to 2024-06-30"];
    network.confirm(approval, &[&expected]);

    // This successor covers all of its predecessor's days.
    let mut network = proposed_with_successor_from("2023-01-01");
    assert_warns(&network.approve("B", &["A"]).1, &[]);
}

#[test]
fn only_an_amendment_that_the_policy_has_had_can_be_removed() {
    let mut network = Network::new(json!({"limit": 50}));
    network.publish(json!({"fasti:from": "2024-07-01", "limit": 75}));
    let removal = |day: &str| json!({"title": "Meals", "fasti:amendments": {day: null}});

    let entries = network.world.status(network.core).entries;
    let refused = network.world.ask(network.core, publication(removal("2024-01-07")));
    let Err(CommandError::Invalid { path, problem }) = refused else { panic!("{refused:?}") };
    assert_eq!(path, "fasti:amendments");
    assert!(problem.contains("2024-01-07"), "{problem}");
    assert_eq!(network.world.status(network.core).entries, entries);

    network.publish_quietly(removal("2024-07-01"));
    let repeated = network.publish(removal("2024-07-01"));
    assert_eq!(repeated, (vec![], vec![]));
}

#[test]
fn an_erasure_lists_its_effects_without_a_warning() {
    let mut network = Network::new(terms_with_a_past());
    let outcome =
        network.ask(network.core, Erase { uids: ["policy-A".into()].into(), keep: false });
    assert!(outcome.effects.lines().iter().any(|line| line.ends_with("in force -> none")));
    assert_warns(&outcome.warnings.texts(), &[]);
}

#[test]
fn a_resolution_lists_its_effects_and_history_shows_concurrent_edits_as_written() {
    let mut network = Network::new(json!({"limit": 50}));
    isolate(&mut network.world, network.erie);
    network.ask(network.erie, publication(json!({"limit": 60})));
    network.publish(json!({"limit": 70}));
    heal(&mut network.world);
    let conflict = network.world.conflicts(network.core).remove(0).id;
    let resolved = told(network.ask(network.core, Resolve { conflict, keep: json!(60) }));
    assert_eq!(resolved, (vec!["All offices, all days: limit: 70 -> 60".into()], vec![]));
    let expected = ["50 -> 60", "50 -> 70", "70 -> 60"];
    assert_eq!(
        network.history()[1..],
        expected.map(|values| [format!("All offices, all days: limit: {values}")])
    );
}

#[test]
fn the_list_is_bounded_and_long_values_keep_their_difference() {
    let long = |end: &str| format!("{}{end}", "x".repeat(5000));
    let mut network = Network::new(json!({"note": long("old")}));
    let (effects, _) = network.publish(json!({"note": long("new")}));
    assert!(effects[0].len() < 200 && effects[0].contains("xold\" -> \"...x"), "{effects:?}");
    let fields = Value::from_iter((0..130).map(|number| (format!("field {number}"), number)));
    let (effects, _) = network.publish(fields);
    assert_eq!((effects.len(), effects[100].as_str()), (101, "and 30 more effects"));
}

#[test]
#[ignore = "a benchmark"]
#[expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]
fn measure_time_of_effects_with_500_amendments_and_100_offices() {
    let (mut world, core) = World::new();
    for seed in 2..=100 {
        world.join(core, seed, &format!("Office {seed}"));
    }
    let day = |number: i32| (jiff::civil::date(2020, 1, 1) + (3 * number).days()).to_string();
    let compare = |world: &mut World, name: &str, payload: &dyn Fn(i32) -> Value| {
        let mut times: [Vec<Duration>; 2] = Default::default();
        for round in 0..12 {
            let (request, start) = (publication(payload(round)), Instant::now());
            match round % 2 {
                0 => drop(world.call(core, Call::new(request).confirmed()).unwrap()),
                _ => {
                    drop(
                        world.call(core, Call::write(request, WriteOptions::confirmed())).unwrap(),
                    );
                }
            }
            times[round as usize % 2].push(start.elapsed());
        }
        // Other processes can only add to a time.
        let [plain, with_effects] = times.map(|times| times.into_iter().min().unwrap());
        println!("{name}: {plain:?} without effects, {with_effects:?} with them");
        with_effects <= 2 * plain
    };
    let amendments = Value::from_iter((0..500).map(|number| {
        let mut fields = json!({"limit": number});
        match number % 10 {
            0 => fields["fasti:suspended"] = json!([format!("Office {}", 2 + number / 10)]),
            1 => fields["fasti:implement_by"] = json!(day(number + 10)),
            _ => {}
        }
        (day(number), fields)
    }));
    world
        .ask(core, publication(json!({"start_date": day(0), "fasti:amendments": amendments})))
        .unwrap();
    let term = |round| json!({"fasti:from": day(499), "limit": round});
    let stay = |round: i32| json!({"fasti:from": day(250), "fasti:suspended": [format!("Office {}", round + 2)]});
    let due = |round| json!({"fasti:from": day(1), "fasti:implement_by": day(round + 400)});
    let new = |round| json!({"policy_id": format!("N{round}"), "start_date": day(0)});
    let cases: [(_, &dyn Fn(i32) -> Value); 3] =
        [("a term", &term), ("a stay", &stay), ("a due date", &due)];
    let creation = compare(&mut world, "a new policy", &new);
    let published = cases.map(|(name, payload)| compare(&mut world, name, payload));
    approve(&mut world, core, "A");
    let pending = cases
        .map(|(name, payload)| compare(&mut world, &format!("{name}, after an approval"), payload));
    assert_eq!((creation, published, pending), (true, [true; 3], [true; 3]));
}

#[test]
fn the_dry_run_of_a_single_import_builds_on_the_earlier_items() {
    use fasti_model::command::{ItemImport, Predictions, SourceItem, SourceOutcome};

    let (mut world, office) = World::new();
    let (mut predictions, mut outcomes) = (Predictions::default(), Vec::new());
    for title in ["Travel", "Travel", "Trips"] {
        let row = json!({"policy_id": "A", "start_date": "2090-01-01", "title": title});
        let item = SourceItem::Policy(row.as_object().unwrap().clone()).into();
        let imported = world
            .ask(office, ItemImport { item, dry_run: true, predictions, context: Box::default() })
            .unwrap();
        outcomes.push(imported.outcome);
        predictions = imported.predictions;
    }
    assert!(
        matches!(
            outcomes[..],
            [SourceOutcome::Created, SourceOutcome::Unchanged, SourceOutcome::Changed(_)]
        ),
        "{outcomes:?}"
    );
    assert_eq!(world.event(office, "policy-A"), None);
}
