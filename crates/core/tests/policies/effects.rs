//! The effects and warnings of writes, at the offices Core, Erie and Hub. The world starts on 2023-11-14.
#![allow(clippy::unwrap_used)]

use std::time::{Duration, Instant};

use fasti_base::error::{Condition, Written};
use fasti_base::ids::OfficeId;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{
    Approve, AsOf, Erase, Outcome, Propose, ReadScope, Reject, ReportDetail, Request, Resolve,
    SignOff, WriteOptions,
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
    warnings.retain(|text| !text.contains("is pending") && !text.starts_with("no new sign-off"));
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
    /// Policy A has applied since 2023-01-01.
    fn new(mut fields: Value) -> Self {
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

    #[track_caller]
    fn publish(&mut self, payload: Value) -> Told {
        told(self.ask(self.core, publication(payload)))
    }

    fn approve(&mut self, id: &str, supersedes: &[&str]) -> Told {
        let supersedes = supersedes.iter().map(|id| (*id).to_owned()).collect();
        let request = Approve { policy: id.into(), supersedes, condition: Condition::Always };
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
fn a_second_stay_warns_that_it_lifts_the_first() {
    let mut network = Network::new(json!({}));
    network.publish(json!({"fasti:from": "2024-01-01", "fasti:suspended": ["Erie"]}));
    let (effects, warnings) =
        network.publish(json!({"fasti:from": "2024-03-01", "fasti:suspended": ["Hub"]}));
    let expected = [
        "All offices, from 2024-03-01: Suspended for: Erie -> Hub",
        "Hub, from 2024-03-01: in force -> suspended",
        "Erie, from 2024-03-01: suspended -> in force",
    ];
    assert_eq!(effects, expected);
    assert_warns(&warnings, &[&["lifts a stay", "Erie, from 2024-03-01", "fasti:suspended"]]);
    let both = json!({"fasti:from": "2024-04-01", "fasti:suspended": ["Erie", "Hub"]});
    assert_warns(&network.publish(both).1, &[]);
}

#[test]
fn a_second_amendment_of_one_day_warns_unless_it_has_a_base() {
    let mut network = Network::new(json!({}));
    let amend = |fields: Value| json!({"fasti:amendments": {"2024-01-01": fields}});
    network.publish(amend(json!({"citation": "Rule 1", "fees": {"day": 5}})));
    assert_warns(&network.publish(amend(json!({"fees": {"week": 20}, "limit": 3}))).1, &[]);
    let (effects, warnings) =
        network.publish(json!({"fasti:from": "2024-01-01", "citation": "Rule 2"}));
    assert_eq!(effects, ["All offices, from 2024-01-01: citation: \"Rule 1\" -> \"Rule 2\""]);
    assert_warns(&warnings, &[&["overwrites \"citation\"", "2024-01-01"]]);
    let etag = network.world.event(network.core, "policy-A").unwrap().etag;
    let condition = Condition::Matches(vec![etag]);
    let seen = PolicyEvent { condition, ..publication(amend(json!({"citation": "Rule 3"}))) };
    assert_warns(&told(network.ask(network.core, seen)).1, &[]);
}

#[test]
fn changes_to_unnamed_past_days_warn() {
    let mut later = meeting("09:00");
    later["except"] = json!(["2024-01-01"]);
    let cases: [(Value, &[&[&str]]); 8] = [
        (
            json!({"fasti:from": "2023-12-14", "limit": 2, "fasti:deadlines": {"Inspect": "2025-02-02"}}),
            &[],
        ),
        (
            json!({"fasti:from": "2024-02-01", "limit": 2, "fasti:deadlines": {"Inspect": "2025-02-02"}}),
            &[&["deadline \"Inspect\"", "before 2024-02-01", "2024-01-18 -> 2025-02-02"]],
        ),
        (
            json!({"fasti:deadlines": {"File": null}}),
            &[&["deadline \"File\"", "2023-06-01 -> none"]],
        ),
        (json!({"fasti:meeting": meeting("10:00")}), &[&["past meetings", "first on 2023-01-02"]]),
        (json!({"fasti:meeting": null}), &[&["past meetings", "All offices", "fasti:meeting"]]),
        (json!({"fasti:meeting": later}), &[]),
        (
            json!({"fasti:offices": ["Core", "Hub"]}),
            &[&["out of force", "Erie, from 2023-01-01: in force -> not applicable"]],
        ),
        (json!({"start_date": "2024-01-01"}), &[&["out of force", "in force -> upcoming"]]),
    ];
    for (payload, expected) in cases {
        let deadlines = json!({"File": "2023-06-01", "Inspect": "2024-01-18"});
        let mut network =
            Network::new(json!({"fasti:deadlines": deadlines, "fasti:meeting": meeting("09:00")}));
        assert_warns(&network.publish(payload).1, expected);
    }
    let mut network = Network::new(json!({"fasti:offices": ["Core"]}));
    let warnings = network.publish(json!({"fasti:offices": ["Core", "Hub"]})).1;
    assert_warns(
        &warnings,
        &[&["standing", "Hub, 2023-01-01 to 2023-11-13: not applicable -> in force"]],
    );
}

#[test]
fn a_new_due_date_warns_that_it_clears_marks_and_the_report_keeps_them() {
    let mut network = Network::new(json!({"fasti:implement_by": "2023-06-01"}));
    network.sign_off(network.erie);
    let (effects, warnings) = network.publish(json!({"fasti:implement_by": "2024-06-01"}));
    let expected = [
        "All offices, all days: Sign-off due: 2023-06-01 -> 2024-06-01",
        "Core, Hub, sign-off request original: overdue since 2023-06-01 -> open until 2024-06-01",
        "Erie, sign-off request original: signed late on 2023-11-14 (due 2023-06-01) -> signed on 2023-11-14 (due 2024-06-01)",
    ];
    assert_eq!(effects, expected);
    assert_warns(&warnings, &[&["clears", "Core, Hub", "fasti:implement_by"], &["clears", "Erie"]]);

    let renewal = json!({"fasti:implement_by": "2024-07-01", "limit": 2});
    assert_warns(&network.publish(renewal).1, &[&["stops a sign-off from counting", "Erie"]]);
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

    let (pending, warnings) = network.publish(json!({"fasti:implement_by": "2024-06-01"}));
    assert_warns(&warnings, &[&["if approved, this clears", "All offices"]]);
    let (effects, warnings) = network.approve("A", &[]);
    assert_eq!(pending, Vec::from_iter(effects.iter().map(|line| format!("{line} (if approved)"))));
    assert_warns(&warnings, &[&["this clears"]]);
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
fn a_first_proposal_and_an_erasure_warn_that_the_policy_goes_out_of_force() {
    let mut network = Network::new(json!({}));
    let outcome =
        network.ask(network.core, Propose { policy: "A".into(), condition: Condition::Always });
    assert_warns(
        &outcome.warnings.texts(),
        &[&["out of force", "from 2023-01-01: in force -> not adopted"]],
    );
    let (effects, warnings) = network.approve("A", &[]);
    assert_eq!(effects.last().unwrap(), "All offices, from 2023-01-01: not adopted -> in force");
    assert_warns(&warnings, &[]);
    let outcome =
        network.ask(network.core, Erase { uids: ["policy-A".into()].into(), keep: false });
    assert_warns(&outcome.warnings.texts(), &[&["out of force", "in force -> none"]]);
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
                0 => drop(world.ask(core, request).unwrap()),
                _ => drop(world.write(core, request).unwrap()),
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
        let item = Box::new(SourceItem::Policy(row.as_object().unwrap().clone()));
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
