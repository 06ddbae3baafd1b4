//! Output names offices as they are called now, and says when a command belongs at another office.
#![allow(clippy::unwrap_used)]

use std::fs;

use fasti_tests::{Cluster, Dav, Node, Said, fasti, refuses, says, tests_dir, wait_for, warns};
use serde_json::json;

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn run(node: &Node, line: &str) -> String {
    node.call(&words(line)).unwrap()
}

#[test]
fn displays_follow_a_renaming_and_payloads_do_not() {
    let cluster = Cluster::of(&fasti(), &["Core", "Erie"]).unwrap();
    let [core, erie] = &cluster.nodes[..] else { unreachable!() };
    for line in [
        "policy publish policy_start --policy P --start 2020-01-01 --offices Erie",
        "policy publish policy_update --policy P --from 2090-01-01 --suspend=Erie",
        "policy four-eyes off",
        "policy approve P --yes",
        "policy publish policy_update --policy P --offices Erie,Core",
    ] {
        run(core, line);
    }
    run(erie, "user add ann --role editor");
    let stored = || {
        let policy = core.api().get("/v1/policies/P").unwrap();
        json!([policy["etag"], policy["approved"][0]["version"], policy["terms"]["payload"]])
    };
    let before = stored();
    assert_eq!(before[2]["fasti:offices"][0]["name"], "Erie");
    run(core, "member edit Erie --name Akron");
    cluster.wait_until_equal().unwrap();

    let file = |name: &str| cluster.root().join(name).display().to_string();
    let (bundle, workbook) = (file("report.fasti"), file("policies.xlsx"));
    fs::write(
        &bundle,
        fasti().output(core.dir(), &words("report --format bundle")).unwrap().stdout,
    )
    .unwrap();
    for node in [core, erie] {
        for line in [
            "policy show P",
            "policy terms P --on 2090-02-01",
            "policy compare P",
            "event history policy-P",
            "report",
            "report --format html",
            "report --format csv",
            &format!("report verify {bundle}"),
        ] {
            let text = run(node, line);
            assert!(text.contains("Akron") && !text.contains("Erie"), "{line}: {text}");
        }
    }
    assert_eq!(erie.api().get("/v1/people").unwrap()["people"][0]["office"], "Akron");

    // Another office takes the old name. The export has the current names, and importing it changes nothing.
    run(core, "member edit Core --name Erie");
    run(core, &format!("policy export --output {workbook}"));
    let imported = fasti().says(core.dir(), &["policy", "import", &workbook]).unwrap();
    assert!(imported.status == 0 && !imported.err.contains("offices"), "{imported:?}");
    assert_eq!(stored(), before);
    let other = Cluster::of(&fasti(), &["Akron", "Erie"]).unwrap();
    let refused = fasti().says(other.nodes[0].dir(), &["policy", "import", &workbook]).unwrap();
    assert!(
        refused.status == 1 && refused.err.contains("an exported row only edits"),
        "{refused:?}"
    );
}

/// The bundle has no `+names` tag. It was exported after Erie, the policy's audience, was renamed Akron.
#[test]
fn an_older_bundle_keeps_the_stored_name() {
    let (bundle, no_node) =
        (tests_dir().join("cases/renamed-office.fasti"), tempfile::tempdir().unwrap());
    let text = says(no_node.path(), &["report", "verify", bundle.to_str().unwrap()]);
    assert!(text.contains("Offices: Erie"), "{text}");
}

#[test]
fn a_command_at_the_wrong_office_says_so() {
    let cluster = Cluster::of(&fasti(), &["Core", "Erie"]).unwrap();
    let [core, erie] = &cluster.nodes[..] else { unreachable!() };
    let event = "BEGIN:VEVENT\r\nUID:e\r\nDTSTART:20900401T090000Z\r\nSUMMARY:Wrong\r\nEND:VEVENT";
    let file = format!("BEGIN:VCALENDAR\r\n{event}\r\nEND:VCALENDAR\r\n");
    Dav::of(erie, "script").unwrap().request("PUT", "e.ics", &[], &file).unwrap();
    cluster.wait_until_equal().unwrap();

    let undo = words("undo --person script --since 2020-01-01");
    refuses(core.dir(), &undo, "run it at Erie");
    let earlier = words("undo --person script --since 2020-01-01 --until 2020-02-01");
    refuses(core.dir(), &earlier, "this office has no user \"script\"");
    assert!(says(erie.dir(), &undo).contains("canceled"));

    for line in [
        "user list",
        "user disable script",
        "user credentials script",
        "user addresses script",
        "duties --user script",
        "audit --person script",
        "token list",
        "token remove crm",
        "feed list",
        "feed remove 0a1b2c3d",
        "subscription list",
        "subscription show CRM",
        "subscription pause CRM",
        "subscription deliveries",
        "subscription deliveries CRM",
    ] {
        let Said { out, err, .. } = fasti().says(core.dir(), &words(line)).unwrap();
        assert!(format!("{out}{err}").contains("at this office"), "{line}: {out}{err}");
    }
}

#[test]
fn a_removed_offices_name_does_not_bring_back_its_policies() {
    let cluster = Cluster::of(&fasti(), &["Core", "Erie", "Akron"]).unwrap();
    let [core, _, akron] = &cluster.nodes[..] else { unreachable!() };
    for line in [
        "policy publish policy_start --policy Listed --start 2020-01-01 --offices Core,Erie",
        "policy publish policy_start --policy Ended --start 2020-01-01 --end 2020-12-31 --offices Erie",
        "policy publish policy_start --policy Everywhere --start 2020-01-01",
        "member remove Erie --yes",
    ] {
        run(core, line);
    }

    let warning =
        "these policies list the removed office \"Erie\", which is not this one: \"Listed\";";
    warns(core.dir(), &words("member invite --office Erie"), warning);
    warns(core.dir(), &words("member edit Akron --name Erie"), warning);
    wait_for("the new name", || {
        let terms = akron.call(&words("policy terms Listed")).unwrap_or_default();
        Ok(terms.contains("not applicable at Erie") && terms.contains("Erie (removed)"))
    })
    .unwrap();

    run(core, "policy publish policy_update --policy Listed --from 2021-01-01 --offices Core,Erie");
    assert!(run(core, "policy terms Listed --office Erie").contains("in force at Erie"));
    let invited =
        core.api().send("POST", "/v1/invite?confirm=true", &json!({ "name": "Erie" })).unwrap();
    assert!(!invited["warnings"].to_string().contains("removed"), "{invited}");
}
