//! An auditor reads a past schedule: at a node that has lost contact with an office, and offline from a bundle.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::PathBuf;

use fasti_tests::mocks::WebhookSink;
use fasti_tests::{Cluster, fasti, refuses, says, tests_dir, wait_for};
use jiff::Timestamp;
use serde_json::json;

use super::adopted::{columns, publish, run, words};

const QUARTER: &str = "--from 2020-01-01 --to 2020-03-31";

#[test]
fn a_report_about_the_past_names_an_absent_office_until_it_returns() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    publish(&cluster.nodes[0], "P", json!({ "start_date": "2020-01-01" }));
    cluster.wait_until_equal().unwrap();

    // Denver ends the policy while Core is down.
    let [core, denver] = &mut cluster.nodes[..] else { unreachable!() };
    core.stop().unwrap();
    run(denver, "policy publish policy_update --policy P --end 2090-06-30");
    denver.stop().unwrap();
    core.start().unwrap();
    let then = now();

    let schedule = format!("report --schedule --as-of {then}");
    let report = format!("report --as-of {then}");
    for line in [
        &schedule,
        &format!("{schedule} --format csv"),
        &report,
        &format!("{report} --format csv"),
        &format!("{report} --format html"),
    ] {
        let text = flat(&run(core, line));
        assert!(text.contains("Core has not heard from Denver since"), "{line}: {text}");
        assert!(!text.contains("2090-06-30"), "{line}: {text}");
    }
    for path in ["/v1/report?", "/v1/report?policy=P&", "/v1/report/overview?"] {
        let unheard =
            |query: &str| core.api().get(&format!("{path}{query}")).unwrap()["unheard"].take();
        assert_eq!(unheard(&format!("as_of={then}")), json!(["Denver"]), "{path}");
        assert!(unheard("limit=10").is_null(), "{path}");
    }

    denver.start().unwrap();
    wait_for("Denver's edit", || {
        let text = run(core, &schedule);
        Ok(text.contains("2090-06-30") && !text.contains("not heard"))
    })
    .unwrap();
}

#[test]
fn a_schedule_says_which_approvals_count() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let core = &cluster.nodes[0];
    run(core, "policy four-eyes off");
    publish(core, "P", json!({ "start_date": "2020-01-01" }));
    let then = now();
    run(core, "policy approve P");

    let known_now = run(core, &format!("report --schedule {QUARTER}"));
    assert!(known_now.contains("count for earlier days too"), "{known_now}");
    assert!(!known_now.contains("none (published)"), "{known_now}");

    let known_then = run(core, &format!("report --schedule {QUARTER} --as-of {then}"));
    assert!(known_then.contains("later approvals and corrections do not count"), "{known_then}");
    assert!(known_then.contains("none (published)"), "{known_then}");
    assert!(!known_then.contains("--as-of gives"), "{known_then}");
}

#[test]
fn an_office_without_a_system_is_named_once_and_one_whose_system_lacks_a_policy_on_its_row() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = &cluster.nodes[..] else { unreachable!() };
    let system = WebhookSink::start().unwrap();
    run(denver, &format!("subscription add Rota {} --kind webhook", system.url()));
    for policy in ["A", "B"] {
        publish(core, policy, json!({ "start_date": "2020-01-01" }));
    }
    let confirmed = || columns(core, "report --schedule", "confirmed");
    wait_for("the confirmations", || Ok(confirmed() == ["1", "1"])).unwrap();
    run(denver, "subscription pause Rota");
    publish(core, "C", json!({ "start_date": "2020-01-01" }));
    let then = now();

    let schedule = format!("report --schedule --as-of {then}");
    for line in [
        &schedule,
        &format!("{schedule} --format csv"),
        &format!("report --schedule {QUARTER}"),
        "report",
        "report --format csv",
        &format!("report --format html --as-of {then}"),
    ] {
        let text = flat(&run(core, line));
        assert_eq!(text.matches("ever confirmed a policy version at Core").count(), 1, "{text}");
        assert!(!text.contains("no confirmation from Core"), "{line}: {text}");
    }
    let notes = columns(core, &schedule, "notes");
    let names_denver = notes.iter().map(|note| note.contains("no confirmation from Denver"));
    assert_eq!(Vec::from_iter(names_denver), [false, false, true], "{notes:?}");

    let periods = columns(core, "report --policy C", "office period_confirmations");
    assert!(periods.contains(&"Core ".to_owned()), "{periods:?}");
    assert!(periods.contains(&"Denver original terms: no confirmation".to_owned()), "{periods:?}");
    assert_eq!(core.api().get("/v1/report").unwrap()["never_confirmed"], json!(["Core"]));
}

#[test]
fn sign_offs_appear_only_where_they_were_requested_or_given() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let core = &cluster.nodes[0];
    publish(
        core,
        "ASKED",
        json!({ "start_date": "2020-01-01", "fasti:implement_by": "2090-01-01" }),
    );
    publish(core, "GIVEN", json!({ "start_date": "2020-01-01" }));
    publish(core, "NEITHER", json!({ "start_date": "2020-01-01" }));
    run(core, "policy sign-off GIVEN");

    assert_eq!(columns(core, "report --schedule", "signed_off"), ["0", "1", ""]);
    for (policy, cell) in [("ASKED", "0 of 2"), ("GIVEN", "by 1"), ("NEITHER", "-")] {
        let schedule = run(core, &format!("report --schedule --policy {policy}"));
        assert!(schedule.trim_end().ends_with(&format!("  {cell}")), "{schedule}");

        let text = flat(&run(core, &format!("report --policy {policy}")));
        let html = run(core, &format!("report --policy {policy} --format html"));
        let (_, section) = html.split_once("<section>").unwrap();
        assert_eq!(text.contains("signed off"), policy != "NEITHER", "{text}");
        assert_eq!(section.contains("Signed off"), policy != "NEITHER", "{section}");
    }
}

#[test]
fn an_auditor_prints_the_nodes_schedule_from_a_bundle() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = &cluster.nodes[..] else { unreachable!() };
    run(core, "policy four-eyes off");
    run(core, "policy time-zone America/Denver");
    publish(core, "FEES", json!({ "title": "Fees", "start_date": "2020-01-01" }));
    publish(core, "OVER", json!({ "start_date": "2019-01-01", "end_date": "2019-12-31" }));
    publish(denver, "PARKS", json!({ "title": "Parks", "start_date": "2020-03-01" }));
    run(core, "policy approve FEES");
    run(core, "policy publish policy_update --policy FEES --from 2020-04-01 --title Charges");
    run(core, "policy approve FEES");
    let received = || columns(core, "report --schedule", "received");
    wait_for("the receipts", || Ok(received() == ["2"; 3])).unwrap();
    let before_revocation = now();
    run(core, "policy revoke FEES");
    wait_for("the receipts", || Ok(received() == ["2"; 3])).unwrap();
    run(core, "member remove Denver --yes");

    let bundle = export(&cluster, "all.fasti", "");
    let one_policy = export(&cluster, "fees.fasti", "&policy=FEES");
    let no_node = cluster.root().join("none");
    let verify = |options: &str| {
        let line = format!("report verify {} --schedule {options}", bundle.display());
        says(&no_node, &words(&line))
    };

    let quarter = verify(QUARTER);
    for part in ["is valid", "no other office had received", "from 2020-01-01 to 2020-03-31"] {
        assert!(quarter.contains(part), "{part}: {quarter}");
    }
    assert_eq!(first_cells(&quarter), ["FEES Fees", "PARKS Parks"]);
    assert_eq!(first_cells(&verify("--on 2020-02-01")), ["FEES Fees"]);
    assert_eq!(first_cells(&verify("--on 2020-04-01 --policy FEES")), ["FEES Charges"]);
    assert!(verify(&format!("--as-of {before_revocation} --policy FEES")).contains("in force"));

    for options in [QUARTER, &format!("--on 2020-04-01 --as-of {before_revocation}")] {
        let at_node = run(core, &format!("report --schedule {options}"));
        assert_eq!(table(&verify(options)), table(&at_node), "{options}");
        let csv = format!("{options} --format csv --bom");
        let line = format!("report verify {} --schedule {csv}", bundle.display());
        let offline = fasti().says(&no_node, &words(&line)).unwrap();
        let at_node = fasti().prints(core.dir(), &words(&format!("report --schedule {csv}")));
        assert_eq!(offline.out, at_node, "{options}");
        assert!(offline.err.contains("is valid"), "{offline:?}");
    }
    assert!(!no_node.exists());

    for (file, options, reason) in [
        (&bundle, "--as-of 2090-01-01", "cannot show what was known"),
        (&bundle, "--policy NO", "not found"),
        (&bundle, "--from 2020-02-01 --to 2020-01-01", "before the first"),
        (&one_policy, "--policy PARKS", "only the policy"),
    ] {
        let line = format!("report verify {} --schedule {options}", file.display());
        refuses(&no_node, &words(&line), reason);
    }
}

#[test]
fn a_bundles_schedule_names_an_office_without_a_later_entry() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver", "Boston"]).unwrap();
    cluster.nodes[2].stop().unwrap();
    let core = &cluster.nodes[0];
    let then = now();
    publish(core, "P", json!({ "start_date": "2020-01-01" }));
    wait_for("the receipt", || Ok(columns(core, "report --schedule", "received") == ["2"]))
        .unwrap();

    let bundle = export(&cluster, "all.fasti", "");
    let line = format!("report verify {} --schedule --as-of {then}", bundle.display());
    let text = says(&cluster.root().join("none"), &words(&line));
    assert!(text.contains("the bundle has no entry from Boston after"), "{text}");
}

/// Release 0.5.0 exported this bundle.
#[test]
fn an_older_bundle_gives_a_schedule_and_keeps_its_report() {
    let no_node = tempfile::tempdir().unwrap();
    let bundle = tests_dir().join("cases/revoked-policy.fasti").display().to_string();
    let schedule = says(no_node.path(), &["report", "verify", &bundle, "--schedule"]);
    assert!(schedule.contains("revoked by"), "{schedule}");

    let report = flat(&says(no_node.path(), &["report", "verify", &bundle]));
    assert!(report.contains("0 signed off"), "{report}");
    assert!(!report.contains("ever confirmed") && !report.contains("could be missing"), "{report}");
}

/// An exact instant that follows all earlier entries, and precedes all later ones.
fn now() -> Timestamp {
    let millisecond = Timestamp::now().as_millisecond();
    wait_for("the next millisecond", || Ok(Timestamp::now().as_millisecond() > millisecond))
        .unwrap();
    // The fraction keeps the time from meaning the end of its second.
    Timestamp::from_nanosecond(i128::from(millisecond) * 1_000_000 + 1).unwrap()
}

fn export(cluster: &Cluster, name: &str, query: &str) -> PathBuf {
    let core = &cluster.nodes[0];
    let file = cluster.root().join(name);
    fs::write(&file, core.api().bytes(&format!("/v1/report?format=bundle{query}")).unwrap())
        .unwrap();
    file
}

/// The rows of a text schedule.
fn table(schedule: &str) -> Vec<&str> {
    schedule.lines().skip_while(|line| !line.starts_with("POLICY")).skip(1).collect()
}

/// Each row's policy and title.
fn first_cells(schedule: &str) -> Vec<String> {
    let cells = |row: &str| Vec::from_iter(row.split_whitespace().take(2)).join(" ");
    table(schedule).into_iter().map(cells).collect()
}

fn flat(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}
