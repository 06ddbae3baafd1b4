//! Policy timelines through the command line, on real nodes.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;

use axum::{Json, Router, routing};
use fasti_tests::{Cluster, Node, fasti, fasti_with_faults, refuses, says, tests_dir, wait_for};
use jiff::{Timestamp, ToSpan as _, tz::TimeZone};
use serde_json::{Value, json};

use crate::policies::publish_subscribe::{code_blocks, isolated};

/// Runs a command whose arguments contain no spaces.
#[track_caller]
fn run(node: &Node, command: &str) -> String {
    node.call(&command.split(' ').collect::<Vec<_>>()).unwrap()
}

#[track_caller]
fn assert_prints(node: &Node, command: &str, phrase: &str) {
    let text = run(node, command);
    assert!(text.contains(phrase), "{command}: {phrase:?} is not in {text}");
}

/// The weekly thresholds that are in force at an office on four days of the manual's example.
fn thresholds(node: &Node, office: &str) -> Value {
    let on = |day| {
        ["OT-2019", "OT-2024"]
            .map(|id| run(node, &format!("policy terms {id} --on {day} --office {office} --json")))
    };
    (["2024-06-30", "2024-07-01", "2024-11-15", "2025-01-01"].into_iter().flat_map(on))
        .map(|text| serde_json::from_str::<Value>(&text).unwrap())
        .filter(|terms| terms["standing"] == "in_force")
        .map(|terms| terms["payload"]["weekly"].clone())
        .collect()
}

#[test]
fn a_report_and_its_bundle_keep_removals_rejections_and_withdrawals() {
    let cluster = Cluster::of(&fasti(), &["Ohio"]).unwrap();
    let ohio = &cluster.nodes[0];
    for command in [
        "four-eyes off",
        "publish policy_start --policy A --start 2024-01-01",
        "publish policy_update --policy A --from 2025-01-01 --title Second",
        "publish policy_update --policy A --remove-amendment 2025-01-01",
        "approve A --yes",
        "publish policy_update --policy A --from 2026-01-01 --title Third",
        "reject A --reason Unfunded",
        "revoke A",
        "approve A",
    ] {
        run(ohio, &format!("policy {command}"));
    }
    let mut export = Command::new(env!("CARGO_BIN_EXE_fasti"));
    isolated(&mut export).arg("--dir").arg(ohio.dir());
    let bundle = ohio.dir().join("report.fasti");
    let output = export.args(["report", "--policy", "A", "--format", "bundle"]).output().unwrap();
    fs::write(&bundle, output.stdout).unwrap();
    let verified = says(ohio.dir(), &["report", "verify", bundle.to_str().unwrap()]);
    for report in [run(ohio, "report --policy A"), verified] {
        let text = Vec::from_iter(report.split_whitespace()).join(" ");
        for phrase in ["revoked by Ohio", "Unfunded", "Removal of the amendment from 2025-01-01"] {
            assert_eq!(text.matches(phrase).count(), 1, "{phrase}: {report}");
        }
        // Only the rejection lists the refused amendment.
        assert!(text.contains("\"Unfunded\" | All offices, from 2026-01-01"), "{report}");
        assert_eq!(text.matches("from 2026-01-01").count(), 1, "{report}");
    }
    assert_prints(ohio, "report --policy A --format json", "Unfunded");
}

#[test]
fn commands_print_effects_and_have_dry_runs() {
    let cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let (ohio, texas) = (&cluster.nodes[0], &cluster.nodes[1]);
    run(ohio, "policy four-eyes off");
    run(
        ohio,
        "policy publish policy_start --policy A --start 2020-01-01 --deadline Audit=2090-01-18",
    );
    run(ohio, "policy publish policy_update --policy A --from 2021-01-01 --suspend=Texas");
    let (before, stay) = (
        run(ohio, "policy show A"),
        "policy publish policy_update --policy A --from 2022-01-01 --suspend=Ohio",
    );
    let mut command = Command::new(env!("CARGO_BIN_EXE_fasti"));
    isolated(&mut command).arg("--dir").arg(ohio.dir()).args(stay.split(' ')).arg("--dry-run");
    let output = command.output().unwrap();
    assert_eq!(
        // Offices are listed in the order of their keys.
        String::from_utf8_lossy(&output.stdout).replace("Texas, Ohio", "Ohio, Texas"),
        "Effects on A
  All offices, from 2022-01-01: Suspended for: Texas -> Ohio, Texas
  Ohio, from 2022-01-01: in force -> suspended
Dry run: nothing was changed.
"
    );
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    for (command, phrase) in [
        ("policy revoke A", "in force -> revoked"),
        ("policy propose A", "in force -> not adopted"),
        ("event cancel policy-A", "suspended -> canceled"),
        ("event edit policy-A title=Meals", "Title: \"A\" -> \"Meals\""),
        ("event erase policy-A", "in force -> none"),
    ] {
        assert_prints(ohio, &format!("{command} --dry-run"), phrase);
    }
    assert_eq!(run(ohio, "policy show A"), before);

    cluster.wait_until_equal().unwrap();
    let removal = "All offices, all days: Deadline \"Audit\": 2090-01-18 -> none";
    let data = r#"--data {"fasti:deadlines":null}"#;
    assert_prints(texas, &format!("policy publish policy_update --policy A {data}"), removal);
    cluster.wait_until_equal().unwrap();
    for command in ["event history policy-A", "report", "policy compare A --from 2"] {
        assert_prints(ohio, command, removal);
    }
    assert_prints(ohio, "policy compare A", "the versions have the same terms");
    assert_prints(ohio, "event cancel policy-A", "in force -> canceled");
}

#[test]
fn removing_a_missing_amendment_reports_no_write() {
    let cluster = Cluster::of(&fasti(), &["Ohio"]).unwrap();
    let ohio = &cluster.nodes[0];
    run(ohio, "policy publish policy_start --policy A --start 2024-01-01");
    run(ohio, "policy publish policy_update --policy A --from 2025-01-01 --title Second");
    for phrase in ["written in entry", "A is unchanged"] {
        assert_prints(
            ohio,
            "policy publish policy_update --policy A --remove-amendment 2025-01-01",
            phrase,
        );
    }
}

#[test]
fn the_overtime_example_gives_the_documented_thresholds() {
    let cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let (ohio, texas) = (&cluster.nodes[0], &cluster.nodes[1]);
    let page = fs::read_to_string(tests_dir().join("../docs/timelines.md")).unwrap();
    let steps =
        [("Ohio", [684, 844, 844, 1128]), ("Texas", [684; 4]), ("Ohio", [684, 844, 684, 684])];
    for (step, (office, expected)) in steps.into_iter().enumerate() {
        let script = format!(
            "fasti() {{ \"$0\" --dir \"$DIR\" \"$@\"; }}\n{}",
            code_blocks(&page, "sh")[step]
        );
        let output = isolated(&mut Command::new("/bin/sh"))
            .args(["-ec", &script, env!("CARGO_BIN_EXE_fasti")])
            .env("DIR", ohio.dir())
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        let warnings = String::from_utf8_lossy(&output.stderr);
        let is_expected = |line: &str| line.contains("is pending");
        assert!(warnings.lines().all(is_expected), "{warnings}");
        cluster.wait_until_equal().unwrap();
        assert_eq!(thresholds(texas, office), json!(expected), "step {step}");
    }
    for line in code_blocks(&page, "text")[0].lines() {
        assert_prints(ohio, "policy show OT-2024", line.trim_start_matches("timeline").trim());
    }
    assert_prints(ohio, "policy list", "suspended");
    refuses(ohio.dir(), &["policy", "terms", "OT-2024", "--office", "Utah"], "Utah");
    let bundle = cluster.root().join("report.fasti");
    fs::write(&bundle, texas.api().bytes("/v1/report?policy=OT-2019&format=bundle").unwrap())
        .unwrap();
    let verified = says(ohio.dir(), &["report", "verify", bundle.to_str().unwrap()]);
    assert!(verified.contains("standing  in force on"), "{verified}");
}

#[test]
fn output_names_options_and_terms_instead_of_stored_fields() {
    let cluster = Cluster::of(&fasti(), &["Ohio"]).unwrap();
    let node = &cluster.nodes[0];
    let start = "policy publish policy_start --policy A";
    let meeting =
        "--start 2024-04-01 --meeting FREQ=WEEKLY --meeting-time 09:00 --meeting-room Hall";
    for (options, error) in [
        ("--title Meals", "--start: missing"),
        ("--start 2024-04-01 --offices Utah", "--offices: no member office"),
        (meeting, "--meeting-room: resource"),
        (r#"--data {"start_date":"soon"}"#, "start_date"),
        ("--json", "payload/start_date"),
    ] {
        refuses(node.dir(), &start.split(' ').chain(options.split(' ')).collect::<Vec<_>>(), error);
    }
    run(node, &format!("{start} --start 2024-04-01"));
    assert_prints(node, "policy list", "published");
    assert_prints(node, "policy show A --json", "\"state\": \"published\"");

    run(node, "policy four-eyes off");
    run(node, "policy approve A");
    run(node, "resource add Hall");
    run(node, &format!("{start} {meeting} --offices Ohio"));
    let list = run(node, "conflicts");
    assert!(list.contains("in Hall") && list.contains("Offices: [Ohio]"), "{list}");
    assert!(list.lines().all(|line| line.len() <= 120 && !line.contains("fasti:")), "{list}");
}

#[test]
fn commands_take_a_policy_from_draft_to_revocation() {
    let cluster = Cluster::of(&fasti(), &["Ohio"]).unwrap();
    let node = &cluster.nodes[0];
    let update =
        |options: &str| run(node, &format!("policy publish policy_update --policy A {options}"));
    run(node, "policy four-eyes off");
    run(node, "policy time-zone America/Denver");
    assert_prints(node, "policy time-zone", "America/Denver");
    run(
        node,
        "policy publish policy_start --policy A --start 2020-01-01 --title Meels --implement-by 2020-02-01 --draft",
    );
    assert_prints(node, "policy terms A", "not adopted at Ohio");
    assert!(!run(node, "policy list").contains("published"));
    run(node, "policy propose A");
    update("--title Meals");
    run(node, "event edit policy-A locations/1/name=Canteen");
    let shown = run(node, "policy show A");
    assert!(
        shown.contains("proposed Meels, now Meals") && shown.contains("now Canteen"),
        "{shown}"
    );
    for edit in ["Title: Meals", "Canteen"] {
        refuses(node.dir(), &["policy", "approve", "A"], edit);
    }
    run(node, "policy approve A --yes");
    assert_prints(node, "policy sign-off A --request original", "due 2020-02-01");
    assert_prints(node, "policy sign-off A --retract --note Mistake", "is retracted");
    assert_prints(node, "report", "OVERDUE");

    update("--from 2090-01-01 --suspend --propose");
    assert_prints(node, "policy retract A", "in force at Ohio");
    update("--from 2091-01-01 --resume");
    assert_prints(node, "policy approve A --yes", "2090-01-01 to 2090-12-31: suspended");
    update(
        "--remove-amendment 2091-01-01 --meeting FREQ=WEEKLY;BYDAY=MO --meeting-time 09:00 --meeting-zone Etc/UTC",
    );
    update("--move-meeting 2027-03-08=2027-03-09T10:00");
    assert_prints(node, "policy approve A --yes", "from 2090-01-01: suspended");
    let week = node
        .api()
        .get("/v1/events?from=2027-03-08&to=2027-03-14&expand=true&version=effective")
        .unwrap();
    assert!(
        week["occurrences"].to_string().contains("\"start\":\"2027-03-09T10:00:00\""),
        "{week}"
    );
    assert_prints(node, "policy require-approval on", "required");
    assert_prints(node, "policy revoke A --json", "\"standing\": \"cancelled\"");
}

#[test]
fn one_flag_skips_a_meeting_and_keeps_the_series() {
    let cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let (ohio, texas) = (&cluster.nodes[0], &cluster.nodes[1]);
    run(ohio, "resource add Hall");
    run(
        ohio,
        "policy publish policy_start --policy A --start 2090-01-02 --meeting FREQ=WEEKLY;BYDAY=MO --meeting-time 09:00 \
         --meeting-zone Asia/Tokyo --meeting-length 45m --meeting-title Sync --meeting-room Hall --meeting-except 2090-01-09",
    );
    let meeting = |day: &str| {
        let terms = ohio.api().get(&format!("/v1/policies/A/terms?on={day}"));
        terms.unwrap()["payload"]["fasti:meeting"].take()
    };
    let mut expected = meeting("2090-01-02");
    let skip = "policy publish policy_update --policy A --meeting-except";
    cluster.wait_until_equal().unwrap();
    run(texas, &format!("{skip} 2090-01-30 --dry-run"));
    run(texas, &format!("{skip} 2090-01-23"));
    cluster.wait_until_equal().unwrap();
    expected["except"] = json!(["2090-01-09", "2090-01-23"]);
    assert_eq!(meeting("2090-01-02"), expected);

    // Pending days add up, also in a later amendment.
    run(ohio, &format!("{skip} 2090-02-06 --from 2090-02-01"));
    run(ohio, &format!("{skip} 2090-02-13 --propose"));
    run(ohio, &format!("{skip} 2090-02-20 --propose"));
    run(ohio, "policy four-eyes off");
    run(ohio, "policy approve A --yes");
    assert_eq!(meeting("2090-01-02"), expected);
    expected["except"] =
        json!(["2090-01-09", "2090-01-23", "2090-02-06", "2090-02-13", "2090-02-20"]);
    assert_eq!(meeting("2090-02-01"), expected);

    let error = ohio.call(&Vec::from_iter(skip.split(' ').chain(["2090-01-24"]))).unwrap_err();
    assert!(
        format!("{error:?}").contains("--meeting-except: there is no meeting on 2090-01-24"),
        "{error:?}"
    );
}

#[test]
fn one_flag_changes_a_meeting_and_keeps_its_other_options() {
    let cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let ohio = &cluster.nodes[0];
    run(ohio, "resource add Hall");
    run(
        ohio,
        "policy publish policy_start --policy A --start 2090-01-02 --meeting FREQ=WEEKLY;BYDAY=MO --meeting-time 09:00 \
         --meeting-zone Asia/Tokyo --meeting-length 45m --meeting-title Sync --meeting-room Hall --meeting-except 2090-03-06",
    );
    let meeting = |day: &str| {
        let terms = ohio.api().get(&format!("/v1/policies/A/terms?on={day}"));
        terms.unwrap()["payload"]["fasti:meeting"].take()
    };
    let original = meeting("2090-01-02");
    let update = "policy publish policy_update --policy A --from 2090-02-01";

    run(ohio, &format!("{update} --meeting-time 10:00"));
    run(ohio, &format!("{update} --meeting-title Review --meeting-except 2090-03-13"));
    let mut expected = original.clone();
    expected["time"] = json!("10:00");
    expected["title"] = json!("Review");
    expected["except"] = json!(["2090-03-06", "2090-03-13"]);
    assert_eq!([meeting("2090-01-31"), meeting("2090-02-01")], [original, expected.clone()]);

    run(ohio, &format!("{update} --meeting FREQ=WEEKLY;BYDAY=MO,TH --meeting-except 2090-03-16"));
    expected["rule"] = json!("FREQ=WEEKLY;BYDAY=MO,TH");
    expected["except"] = json!(["2090-03-06", "2090-03-13", "2090-03-16"]);
    assert_eq!(meeting("2090-02-01"), expected);

    let no_room = r#"--data {"fasti:meeting":{"room":null}}"#;
    run(ohio, &format!("{update} --meeting-time 11:00 {no_room}"));
    expected["time"] = json!("11:00");
    expected.as_object_mut().unwrap().shift_remove("room");
    assert_eq!(meeting("2090-02-01"), expected);
    let two_titles = format!(r#"{update} --title Meals --data {{"title":"Hotels"}}"#);
    refuses(ohio.dir(), &two_titles.split(' ').collect::<Vec<_>>(), "another value for");

    run(ohio, "policy publish policy_start --policy B --start 2090-01-02");
    let time_only = ["policy", "publish", "policy_update", "--policy=B", "--meeting-time=10:00"];
    refuses(ohio.dir(), &time_only, "has no meeting to change");
}

#[test]
#[ignore = "needs libfaketime"]
fn an_amendment_arrives_although_the_node_was_off_on_its_day() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
    let address = listener.local_addr().unwrap();
    let (sender, bodies) = mpsc::channel();
    let receive = move |Json(body): Json<Value>| async move { drop(sender.send(body)) };
    runtime.spawn(
        axum::serve(listener, Router::new().route("/", routing::post(receive))).into_future(),
    );
    let next = || bodies.recv_timeout(Duration::from_secs(60)).unwrap();

    let mut cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let [ohio, texas] = &mut cluster.nodes[..] else { unreachable!() };
    run(
        texas,
        &format!(
            "system add Payroll http://{address}/ --kind webhook --format plain --option effective=true"
        ),
    );
    run(
        ohio,
        r#"policy publish policy_start --policy OT --start 2024-07-01 --data {"weekly":844}"#,
    );
    assert_eq!(next().get("amendments"), None);
    let day = (TimeZone::UTC.to_datetime(Timestamp::now()).date() + 3.days()).to_string();
    run(
        ohio,
        &format!(
            r#"policy publish policy_update --policy OT --from {day} --data {{"weekly":1128}}"#
        ),
    );
    let announced = next();
    assert_eq!(announced["payload"]["weekly"], 844);
    assert_eq!(announced["amendments"], json!({ day: { "weekly": 1128 } }));

    ohio.stop().unwrap();
    texas.stop().unwrap();
    let later = fasti()
        .with_env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1")
        .with_env("FAKETIME", "+5d")
        .with_env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    texas.upgrade_to(&later);
    texas.start().unwrap();
    // A delivery can be repeated after a restart.
    let arrived = std::iter::repeat_with(next).find(|body| body["id"] != announced["id"]).unwrap();
    assert_eq!(arrived["payload"]["weekly"], 1128);
    assert_eq!(texas.api().get("/v1/policies/OT/terms").unwrap()["payload"]["weekly"], 1128);
}

#[test]
fn an_auditors_list_and_the_delivery_status_set_a_pending_change_apart() {
    let cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let (ohio, texas) = (&cluster.nodes[0], &cluster.nodes[1]);
    let list = |options: &str| {
        let text = run(texas, &format!("policy list {options}"));
        Vec::from_iter(text.split_whitespace()).join(" ")
    };
    run(texas, "policy publish policy_start --policy A --start 2024-01-01 --title Meals");
    run(texas, "policy publish policy_update --policy A --from 2025-01-01 --suspend=Ohio");
    run(texas, "policy publish policy_start --policy B --start 2090-01-01 --title Travel");
    cluster.wait_until_equal().unwrap();
    run(ohio, "policy approve A --yes");
    cluster.wait_until_equal().unwrap();
    assert!(!run(texas, "status --policy A").contains("awaits approval"));
    run(texas, "policy publish policy_update --policy A --title Dining --end 2024-03-01");
    cluster.wait_until_equal().unwrap();
    for (options, phrases) in [
        (
            "--on 2024-06-01 --office Ohio",
            ["in force 2024-01-01 B", "1 of 2 in force at Ohio on 2024-06-01"],
        ),
        (
            "--on 2025-06-01 --office Ohio",
            ["suspended 2024-01-01 B", "0 of 2 in force at Ohio on 2025-06-01"],
        ),
        ("--on 2090-01-01", ["in force 2024-01-01 B", "2 of 2 in force at Texas on 2090-01-01"]),
    ] {
        let text = list(options);
        assert!(phrases.iter().all(|phrase| text.contains(phrase)), "{options}: {text}");
        assert!(text.contains("Meals") && !text.contains("Dining"), "{options}: {text}");
    }
    refuses(texas.dir(), &["policy", "list", "--office", "Utah"], "Utah");
    assert_prints(ohio, "status --policy A", "a change awaits approval");
    run(ohio, "policy approve A");
    cluster.wait_until_equal().unwrap();
    assert!(!run(texas, "status --policy A").contains("awaits approval"));
    assert!(list("--on 2024-06-01").contains("0 of 2 in force at Texas"));
}

fn wait_for_output(node: &Node, command: &str, phrase: &str) {
    wait_for(phrase, || Ok(run(node, command).contains(phrase))).unwrap();
}

#[test]
#[ignore = "needs libfaketime"]
fn status_shows_dead_deliveries_at_every_office() {
    let clock = tempfile::NamedTempFile::new().unwrap();
    fs::write(clock.path(), "+0").unwrap();
    let program = fasti()
        .with_env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1")
        .with_env("FAKETIME_TIMESTAMP_FILE", clock.path().to_str().unwrap())
        .with_env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    let mut cluster = Cluster::of(&program, &["Ohio", "Texas"]).unwrap();
    let [ohio, texas] = &mut cluster.nodes[..] else { unreachable!() };
    let system = fasti_tests::mocks::Responder::start(|_, _| (503, String::new())).unwrap();
    run(texas, &format!("system add HR {} --kind webhook", system.url()));
    run(texas, "policy publish policy_start --policy A --start 2024-01-01");
    wait_for_output(ohio, "system deliveries --office Texas", "policy-A");
    // A later state would be queued anew.
    wait_for_output(texas, "system deliveries --json", "settled");
    assert!(!run(ohio, "status --policy A").contains("dead"));
    ohio.stop().unwrap();
    texas.stop().unwrap();
    fs::write(clock.path(), "+7d").unwrap();
    ohio.start().unwrap();
    texas.start().unwrap();
    wait_for_output(texas, "status --policy A", "dead, retried hourly");
    wait_for_output(ohio, "status --policy A", "pending or dead");
    assert_prints(ohio, "system deliveries --office Texas", "1 dead, 0 pending");
    run(texas, "system pause HR");
    run(texas, "policy publish policy_start --policy B --start 2024-01-01");
    wait_for_output(texas, "status --policy B", "pending, queued");
    let office = texas.api().get("/v1/status").unwrap()["office"].take();
    let dead = |node: &Node, policy: &str| {
        node.api().get(&format!("/v1/status?policy={policy}")).unwrap()["policy"]["dead"].take()
    };
    assert_eq!(dead(texas, "A"), json!([{ "office": office, "system": "HR", "certain": true }]));
    assert_eq!(dead(ohio, "A"), json!([{ "office": office, "system": "HR", "certain": false }]));
    assert_eq!(dead(texas, "B"), json!([]));
    let script = "import sys, sync_engine; print(sync_engine.SyncEngine().delivery_status(sys.argv[1]).systems[0].dead)";
    for (node, policy, expected) in
        [(&*texas, "A", "True\n"), (ohio, "A", "None\n"), (texas, "B", "False\n")]
    {
        let mut python = Command::new("python3");
        python.current_dir(fasti_tests::tests_dir().join("../examples/python"));
        let output =
            python.env("FASTI_DIR", node.dir()).args(["-Bc", script, policy]).output().unwrap();
        assert_eq!(output.stdout, expected.as_bytes(), "{output:?}");
    }
}

#[test]
fn an_approval_warns_of_open_conflicts() {
    let cluster = Cluster::of(&fasti_with_faults(), &["Ohio", "Texas"]).unwrap();
    let ohio = &cluster.nodes[0];
    run(ohio, "policy four-eyes off");
    for id in ["A", "B"] {
        run(ohio, &format!("policy publish policy_start --policy {id} --start 2024-01-01"));
    }
    cluster.wait_until_equal().unwrap();
    cluster.divide(&[&[0], &[1]]).unwrap();
    for node in &cluster.nodes {
        run(
            node,
            &format!(
                "policy publish policy_update --policy A --from 2025-01-01 --title {}",
                node.name
            ),
        );
    }
    cluster.divide(&[&[0, 1]]).unwrap();
    cluster.wait_until_equal().unwrap();
    let [a, b] =
        ["A", "B"].map(|id| fasti().says(ohio.dir(), &["policy", "approve", id, "--yes"]).unwrap());
    assert!(
        a.status == 0 && a.err.contains("open conflict") && a.err.contains("Title from 2025-01-01"),
        "{a:?}"
    );
    assert!(b.status == 0 && b.err.is_empty(), "{b:?}");
}

#[test]
fn the_csv_report_keeps_a_superseded_approval() {
    let cluster = Cluster::of(&fasti(), &["Ohio"]).unwrap();
    let ohio = &cluster.nodes[0];
    for command in [
        "four-eyes off",
        "publish policy_start --policy A --start 2024-01-01",
        "approve A",
        "publish policy_start --policy B --start 2025-01-01",
        "approve B --supersedes A",
    ] {
        run(ohio, &format!("policy {command}"));
    }
    let csv = run(ohio, "report --policy A --format csv");
    let [names, cells] = [0, 1].map(|row| csv.lines().nth(row).unwrap().split(','));
    let (_, by) = names.zip(cells).find(|(name, _)| *name == "approved_by").unwrap();
    assert!(by.contains("Ohio"), "{csv}");
}

#[test]
fn an_urgent_stay_is_approved_while_another_offices_changes_wait() {
    let cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let [ohio, texas] = [0, 1].map(|office| &cluster.nodes[office]);
    for (node, command) in [
        (texas, "publish policy_start --policy A --start 2024-01-01 --title First"),
        (ohio, "approve A"),
        (ohio, "publish policy_update --policy A --from 2025-01-01 --title Second"),
        (texas, "publish policy_update --policy A --from 2026-01-01 --title Third"),
        (texas, "publish policy_update --policy A --from 2024-06-01 --suspend=Texas"),
        (ohio, "approve A --only 2024-06-01"),
        (ohio, "reject A --only 2026-01-01/title --reason Unfunded"),
    ] {
        run(node, &format!("policy {command}"));
        cluster.wait_until_equal().unwrap();
    }
    assert_prints(texas, "policy terms A --on 2026-06-01", "suspended at Texas");
    assert_prints(ohio, "policy terms A --on 2026-06-01", "First");
    let shown = run(texas, "policy show A");
    assert!(shown.contains("2025-01-01/title by Ohio") && !shown.contains("Third"), "{shown}");
    for command in ["policy approve A", "policy approve A --only 2025-01-01"] {
        let error = ohio.call(&command.split(' ').collect::<Vec<_>>()).unwrap_err().to_string();
        assert!(error.contains("that you wrote"), "{error}");
    }
}

#[test]
fn an_erasures_plan_says_that_a_policy_goes_out_of_force() {
    let cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    let [ohio, texas] = [0, 1].map(|office| &cluster.nodes[office]);
    for (node, command) in [
        (texas, "publish policy_start --policy A --start 2024-01-01 --title Kim"),
        (ohio, "approve A"),
        (texas, "publish policy_update --policy A --title Second"),
        (ohio, "approve A"),
        (ohio, "require-approval on"),
    ] {
        run(node, &format!("policy {command}"));
        cluster.wait_until_equal().unwrap();
    }
    for target in ["--past policy-A", "--person Kim --void-approvals policy-A"] {
        let command = format!("event erase {target} --dry-run");
        let plan = fasti().says(ohio.dir(), &command.split(' ').collect::<Vec<_>>()).unwrap();
        assert!(format!("{}{}", plan.out, plan.err).contains("out of force"), "{plan:?}");
    }
    let erasure = json!({ "events": ["policy-A"], "keep_present": true });
    let refused = ohio.api().send("POST", "/v1/erasures", &erasure).unwrap_err();
    assert!(format!("{refused:#}").contains("goes out of force"), "{refused:#}");
    assert_prints(ohio, "policy terms A", "in force");

    let erase = ["event", "erase", "--past", "policy-A", "--yes"];
    let erased = fasti().says(ohio.dir(), &erase).unwrap();
    assert!(erased.status == 0 && !erased.err.contains("out of force"), "{erased:?}");
    cluster.wait_until_equal().unwrap();
    assert_prints(texas, "policy terms A", "not adopted");
}

#[test]
fn a_proposer_is_not_listed_as_a_signer() {
    let cluster = Cluster::found(&fasti(), "Ohio").unwrap();
    let ohio = &cluster.nodes[0];
    run(ohio, "policy publish policy_start --policy A --start 2090-01-01 --propose");

    let list = run(ohio, "policy list");
    assert!(!list.contains("Ohio"), "{list}");
    let card = run(ohio, "policy show A");
    assert!(card.contains("by Ohio") && !card.contains("signed"), "{card}");
}
