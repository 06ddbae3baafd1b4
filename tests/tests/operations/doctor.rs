//! `fasti doctor` and `/readyz` on real nodes.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use fasti_tests::{Cluster, Node, closed_origin, fasti, fasti_with_faults, says, wait_for};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use super::health::metric;

/// One check of `fasti doctor --json`. Also verifies the exit status and that every finding has a remedy.
fn check(dir: &Path, id: &str) -> Value {
    let output = fasti().says(dir, &["doctor", "--json"]).unwrap();
    let report: Value = serde_json::from_str(&output.out).unwrap();
    let checks = report["checks"].as_array().unwrap();
    assert!(checks.iter().all(|check| (check["status"] == "ok") == check["remedy"].is_null()));
    assert_eq!(output.status == 1, checks.iter().any(|check| check["status"] == "error"));
    checks.iter().find(|check| check["id"] == id).cloned().unwrap_or_default()
}

#[track_caller]
pub(crate) fn assert_check(dir: &Path, id: &str, status: &str, words: &str) {
    let mut last = Value::Null;
    let result = wait_for(id, || {
        last = check(dir, id);
        Ok(last["status"] == status && last.to_string().contains(words))
    });
    assert!(result.is_ok(), "expected {status} with {words:?}: {last}");
}

/// The checks in the manual, those of the doctor and those that a metrics token reads are the same, with the same results.
fn assert_every_check_is_a_metric(node: &Node) {
    let manual = fasti_tests::tests_dir().join("../docs/operations.md");
    let manual = fs::read_to_string(manual).unwrap();
    let (_, table) = manual.split_once("| Check | Reports |").unwrap();
    let (table, _) = table.split_once("\n\n").unwrap();
    let rows = table.lines().filter_map(|line| line.split('|').nth(1));
    let mut documented: BTreeSet<&str> =
        rows.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect();
    // Only a node that has such edits runs these checks.
    assert!(documented.remove("unwritten_edits"));
    assert!(documented.remove("automerge_edits"));
    let token = node.call(&["token", "add", "prometheus", "--scope", "metrics"]).unwrap();
    let token = format!("Bearer {}", token.trim());
    let request = ureq::get(format!("{}/metrics", node.api().address().0));
    let scrape =
        request.header("authorization", token).call().unwrap().body_mut().read_to_string().unwrap();
    let report = node.api().get("/v1/doctor").unwrap();
    let checks = report["checks"].as_array().unwrap();
    assert_eq!(
        BTreeSet::from_iter(checks.iter().map(|check| check["id"].as_str().unwrap())),
        documented
    );
    for check in checks {
        let value = ["ok", "warning", "error"].iter().position(|status| check["status"] == *status);
        let line = format!("\nfasti_check_status{{check={}}} {}\n", check["id"], value.unwrap());
        assert_eq!(scrape.matches(&line).count(), 1, "{line} in {scrape}");
    }
}

#[test]
fn findings_go_away_with_their_remedies() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let dir = &cluster.nodes[0].dir().to_owned();
    assert_check(dir, "single_admin", "warning", "fasti member edit OFFICE --role admin");
    says(dir, &["member", "edit", "Denver", "--role", "admin"]);
    assert_check(dir, "single_admin", "ok", "Core, Denver");

    assert_check(dir, "backup", "warning", "fasti backup FILE");
    says(dir, &["backup", cluster.root().join("backup").to_str().unwrap()]);
    assert_check(dir, "backup", "ok", "");
    assert_check(dir, "backup_location", "warning", "same file system");
    assert!(fasti().output(dir, &["backup", "-"]).unwrap().status.success());
    assert_check(dir, "backup_location", "ok", "outside");

    for id in ["membership", "peers", "clock", "versions", "time_zones", "integrations"] {
        assert_check(dir, id, "ok", "");
    }
    let tzdb = &cluster.nodes[0].api().get("/v1/members").unwrap()["members"][0]["tzdb"];
    assert!(tzdb.as_str().unwrap().starts_with("20"));
    assert!(says(dir, &["status"]).contains(tzdb.as_str().unwrap()));

    // Denver's HTTP port is closed once it has stopped.
    let url = format!("{}/hook", cluster.nodes[1].api().address().0);
    cluster.nodes[1].stop().unwrap();
    assert_check(dir, "peers", "error", "fasti member address ADDRESS");
    cluster.nodes[0].stop().unwrap();
    cluster.nodes[0].start().unwrap();
    let status = says(dir, &["status"]);
    assert!(status.contains("no contact with other offices since 20"), "{status}");
    let denver = status.lines().find(|line| line.starts_with("Denver")).unwrap();
    assert!(denver.contains(" ago") && !denver.contains("up to date"), "{status}");
    cluster.nodes[0].call(&["system", "add", "CRM", &url, "--kind", "webhook"]).unwrap();
    cluster.nodes[0].api().publish("A", "2090-04-01", "Undeliverable").unwrap();
    wait_for("a failing system", || {
        Ok(check(dir, "integrations")["summary"].to_string().contains("CRM"))
    })
    .unwrap();

    fasti_tests::refuses(
        dir,
        &["system", "replay", "CRM", "--from", "beginning"],
        "--since beginning",
    );

    // A metrics token cannot see this event, but its checks must.
    let secret = json!({ "title": "Review", "start": "2090-04-01T09:00:00", "privacy": "secret" });
    cluster.nodes[0].api().send("PUT", "/v1/events/review", &secret).unwrap();
    says(dir, &["retention", "--event", "review", "--hold", "Audit"]);
    assert_every_check_is_a_metric(&cluster.nodes[0]);

    let user: Value =
        serde_json::from_str(&says(dir, &["user", "add", "ann", "--role", "editor", "--json"]))
            .unwrap();
    let login = format!("ann:{}", user["password"].as_str().unwrap());
    let login = format!("Basic {}", data_encoding::BASE64.encode(login.as_bytes()));
    assert_eq!(
        cluster.nodes[0].api().without_token("/v1/doctor", Some(&login)).unwrap().status,
        403
    );
}

#[test]
fn a_link_that_keeps_breaking_shows_in_every_monitor() {
    let cluster = Cluster::of(&fasti_with_faults(), &["Core", "Denver", "Erie"]).unwrap();
    let (core, erie) = (&cluster.nodes[0], &cluster.nodes[2]);
    let cut = |offices: &[&str], peers: usize| {
        core.api().send("PUT", "/v1/faults", &json!({ "cut": offices })).unwrap();
        let count = || anyhow::Ok(core.api().get("/v1/status")?["peers"].as_array().unwrap().len());
        wait_for("the link to change", || Ok(count()? == peers)).unwrap();
    };
    // The first link may have been a steady one.
    for _ in 0..4 {
        cut(&[&erie.office], 1);
        cut(&[], 2);
    }

    assert_check(core.dir(), "peers", "warning", "Links keep stalling: Erie.");
    assert_check(core.dir(), "peers", "warning", "MTU");
    let status = says(core.dir(), &["status"]);
    let row = status.lines().find(|line| line.starts_with("Erie")).unwrap();
    assert!(row.contains("stalling"), "{status}");
    assert_eq!(metric(core.api(), "fasti_member_stalled{office=\"Erie\"}"), 1);
    assert_eq!(metric(core.api(), "fasti_member_stalled{office=\"Denver\"}"), 0);
    assert_check(cluster.nodes[1].dir(), "peers", "ok", "");
}

#[test]
fn branches_of_two_hubs_reach_each_other() {
    let names = ["Core", "Denver", "Erie", "Waco"];
    let mut cluster = Cluster::of(&fasti_with_faults(), &names).unwrap();
    let [core, denver, erie, waco] = &cluster.nodes[..] else { unreachable!() };
    for (branch, others) in [(erie, [denver, waco]), (waco, [core, erie])] {
        let cut = json!({ "cut": others.map(|node| &node.office) });
        branch.api().send("PUT", "/v1/faults", &cut).unwrap();
        let peers = || anyhow::Ok(branch.api().get("/v1/status")?["peers"].clone());
        wait_for("a single link", || Ok(peers()?.as_array().unwrap().len() == 1)).unwrap();
    }
    // Reports of missing links travel with the acknowledgments of this policy, or before them.
    waco.api().publish("A", "2090-04-01", "From Waco").unwrap();
    cluster.wait_until_equal().unwrap();
    let is_current = |member: &Value| member["up_to_date"] == true;
    wait_for("Erie to have every acknowledgment", || {
        Ok(erie.api().get("/v1/status")?["members"].as_array().unwrap().iter().all(is_current))
    })
    .unwrap();
    cluster.nodes.iter().for_each(|node| assert_check(node.dir(), "peers", "ok", "All other"));

    cluster.nodes[3].stop().unwrap();
    assert_check(cluster.nodes[2].dir(), "peers", "warning", "unreachable: Waco");
}

#[test]
fn a_new_branch_that_cannot_reach_its_hub_says_so() {
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    let mut denver = cluster.admit("Denver").unwrap();
    cluster.nodes[0].stop().unwrap();
    denver.start().unwrap();

    assert_check(denver.dir(), "peers", "error", "No other office is reachable");
    let status = fasti().says(denver.dir(), &["status"]).unwrap();
    assert!((status.out + &status.err).contains("no contact with other offices"));
    let document = cluster.root().join("rules.txt");
    fs::write(&document, "Rules").unwrap();
    let publish = ["policy", "publish", "policy_start", "--policy", "P", "--start", "2027-02-01"];
    let args = [&publish[..], &["--document", document.to_str().unwrap()]].concat();
    let refusal = fasti().says(denver.dir(), &args).unwrap();
    assert!(refusal.err.contains("not yet received its admission"), "{}", refusal.err);

    let ready = || denver.api().ask("GET", "/readyz", &[], "");
    let answer = ready().unwrap();
    assert!(
        answer.status == 503 && answer.body.to_string().contains("admission"),
        "{}",
        answer.body
    );
    cluster.nodes[0].start().unwrap();
    wait_for("a ready node", || Ok(ready()?.status == 200)).unwrap();
    denver.api().publish("A", "2090-04-01", "Accepted at once").unwrap();
}

#[test]
fn an_admin_office_sees_a_branchs_failing_system() {
    let cluster = Cluster::of(&fasti(), &["Core", "Erie", "Reno"]).unwrap();
    let [core, erie, reno] = &cluster.nodes[..] else { unreachable!() };
    let gauge = |node: &Node, value: u8| {
        let line = format!("fasti_remote_system_failing{{office=\"Erie\",system=\"CRM\"}} {value}");
        node.api().text("/metrics").map(|text| text.contains(&line))
    };
    erie.call(&["system", "add", "CRM", &closed_origin(), "--kind", "webhook"]).unwrap();
    wait_for("a healthy system", || gauge(core, 0)).unwrap();
    for number in 0..10 {
        core.api().publish(&format!("P{number}"), "2090-04-01", "Undeliverable").unwrap();
    }
    assert_check(core.dir(), "remote_integrations", "warning", "CRM at Erie (failing)");
    assert!(gauge(core, 1).unwrap());
    assert_check(core.dir(), "integrations", "ok", "of this office");
    assert_check(reno.dir(), "remote_integrations", "ok", "only admin offices");
    assert!(!gauge(reno, 0).unwrap() && !gauge(reno, 1).unwrap());
    erie.call(&["system", "remove", "CRM"]).unwrap();
    assert_check(core.dir(), "remote_integrations", "ok", "No other office");
}

#[test]
fn a_failing_address_is_named_with_its_error() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Erie"]).unwrap();
    cluster.nodes[0].stop().unwrap();
    let erie = &cluster.nodes[1];
    // A web server answers at the first address, as the hub's HTTPS proxy would.
    let [web, closed] = [erie.api().address().0.to_owned(), closed_origin()];
    for (office, origin, error) in
        [("-", web, " (the server there does not speak"), ("Core", closed, ": Connection refused")]
    {
        let port = origin.rsplit(':').next().unwrap();
        says(erie.dir(), &["member", "address", office, &format!("127.0.0.1:{port}")]);
        let address = format!("/ip4/127.0.0.1/tcp/{port}");
        assert_check(erie.dir(), "peers", "error", &format!("{address}{error}"));
        wait_for("a log line", || {
            let log = fs::read_to_string(erie.log())?;
            Ok(log.lines().any(|line| line.contains("cannot connect") && line.contains(&address)))
        })
        .unwrap();
    }
    assert_check(erie.dir(), "peers", "error", "/tcp/443/tls/ws");
    says(erie.dir(), &["member", "address", "-", "--clear"]);
    wait_for("the error to go", || Ok(!check(erie.dir(), "peers").to_string().contains("Entered")))
        .unwrap();
}

#[test]
fn dependence_on_one_node_is_noted_without_an_alert() {
    let cluster = Cluster::of(&fasti_with_faults(), &["Core", "Akron", "Erie", "Reno"]).unwrap();
    let (hub, branches) = (cluster.nodes[0].dir(), &cluster.nodes[1..]);
    cluster.divide(&[&[1], &[2], &[3]]).unwrap();
    for dir in [hub, branches[0].dir()] {
        assert_check(dir, "single_hub", "ok", "Akron, Erie, Reno depend on the node of Core");
    }
    cluster.divide(&[&[1, 2, 3]]).unwrap();
    assert_check(hub, "single_hub", "ok", "No three offices");
}

#[test]
fn an_expiring_certificate_and_a_failing_backup_schedule_are_reported() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name).to_str().unwrap().to_owned();
    let key = rcgen::KeyPair::generate().unwrap();
    fs::write(path("key.pem"), key.serialize_pem()).unwrap();
    let issue = |days: i64| {
        let time = Timestamp::from_second(Timestamp::now().as_second() + days * 86_400).unwrap();
        let date = TimeZone::UTC.to_datetime(time).date();
        let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
        params.not_after =
            rcgen::date_time_ymd(date.year().into(), date.month() as u8, date.day() as u8);
        fs::write(path("cert.pem"), params.self_signed(&key).unwrap().pem()).unwrap();
        date.to_string()
    };
    let (dir, date) = (&home.path().join("core"), issue(10));
    says(dir, &["init", "--office", "Core"]);
    let mut node = Node::new(&fasti(), "Core", dir);
    let (certificate, key_file, backups) = (path("cert.pem"), path("key.pem"), path("missing"));
    node.run_with(&[
        "--http",
        "127.0.0.1:0",
        "--tls-cert",
        &certificate,
        "--tls-key",
        &key_file,
        "--backup-dir",
        &backups,
    ]);
    node.start().unwrap();
    assert_check(dir, "certificate", "warning", &date);
    assert_check(dir, "backup", "error", "missing");
    assert_check(dir, "certificate", "ok", &issue(90));
}

#[cfg(target_os = "linux")]
#[test]
fn a_stopped_starting_or_damaged_node_is_diagnosed() {
    use rustix::fs::{CWD, Mode, mkfifoat};

    let home = tempfile::tempdir().unwrap();
    let dir = &home.path().join("core");
    assert_check(dir, "node", "error", "fasti recover");
    says(dir, &["init", "--office", "Core"]);
    assert_check(dir, "node", "error", "not running");
    assert_check(dir, "database", "ok", "");
    assert_check(dir, "backup", "warning", "");

    // The node waits at a named pipe in place of its key, in the middle of its startup.
    let key_file = dir.join("office.key");
    let key = fs::read(&key_file).unwrap();
    fs::remove_file(&key_file).unwrap();
    assert_check(dir, "key", "error", "office.key");
    mkfifoat(CWD, &key_file, Mode::RUSR | Mode::WUSR).unwrap();
    let mut node = Node::new(&fasti(), "Core", dir);
    std::thread::scope(|scope| {
        scope.spawn(|| node.start().unwrap());
        // Opening the pipe returns once the node reads it.
        let mut pipe = fs::File::options().write(true).open(&key_file).unwrap();
        let status = fasti().says(dir, &["status"]).unwrap();
        std::io::Write::write_all(&mut pipe, &key).unwrap();
        assert!(status.status == 1 && status.err.contains("is starting"), "{status:?}");
    });
    node.stop().unwrap();
    fs::remove_file(&key_file).unwrap();
    fs::write(&key_file, key).unwrap();

    let database = fs::read(dir.join("fasti.redb")).unwrap();
    fs::write(dir.join("fasti.redb"), &database[..4096]).unwrap();
    assert_check(dir, "database", "error", "damaged");
}

#[test]
#[ignore = "needs libfaketime"]
fn a_wrong_clock_fails_readiness_until_it_is_set() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver", "Boston", "Reno"]).unwrap();
    let offset = cluster.root().join("offset");
    fs::write(&offset, "+2h").unwrap();
    let skewed = fasti()
        // The dynamic linker expands `$LIB`.
        .with_env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1")
        .with_env("FAKETIME_TIMESTAMP_FILE", offset.to_str().unwrap())
        .with_env("FAKETIME_CACHE_DURATION", "1")
        .with_env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    let [.., boston, reno] = &mut cluster.nodes[..] else { unreachable!() };
    reno.stop().unwrap();
    reno.upgrade_to(&skewed);
    reno.start().unwrap();
    let ready = || reno.api().ask("GET", "/readyz", &[], "");
    wait_for("an unready node", || Ok(ready()?.status == 503)).unwrap();
    assert!(ready().unwrap().body.to_string().contains("clock"));
    assert!(reno.api().publish("A", "2090-04-01", "Refused").is_err());
    assert_check(reno.dir(), "clock", "error", "NTP");

    // Two peers are too few to refuse writes, but enough for a suspicion.
    boston.stop().unwrap();
    assert_check(reno.dir(), "clock", "warning", "This machine's clock is probably wrong");
    boston.start().unwrap();
    assert_check(reno.dir(), "clock", "error", "NTP");

    fs::write(offset.with_extension("new"), "+0").unwrap();
    fs::rename(offset.with_extension("new"), &offset).unwrap();
    wait_for("a ready node", || Ok(ready()?.status == 200)).unwrap();
    reno.api().publish("A", "2090-04-01", "Accepted").unwrap();
}
