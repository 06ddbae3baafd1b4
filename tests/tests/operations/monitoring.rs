//! What docs/operations.md tells operators to set up, set up with a real Prometheus.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs::{self, File};
use std::ops::Range;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use fasti_tests::{Cluster, closed_origin, fasti, wait_for};
use serde_json::{Value, json};

fn docs() -> PathBuf {
    fasti_tests::tests_dir().join("../docs")
}

#[track_caller]
fn promtool(args: &[&str], input: Stdio) {
    let output = Command::new("promtool").args(args).stdin(input).output().unwrap();
    let said = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&said));
}

/// Ended with the test.
struct Prometheus(Child);

impl Drop for Prometheus {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "needs Prometheus"]
fn the_numbers_and_rules_are_as_prometheus_wants_them() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let backups = cluster.root().to_str().unwrap().to_owned();
    let core = &mut cluster.nodes[0];
    core.stop().unwrap();
    core.run_with(&["--http", "127.0.0.1:0", "--backup-dir", &backups]);
    core.start().unwrap();
    let core = &cluster.nodes[0];
    let system =
        json!({ "name": "Scheduling", "callback_url": closed_origin(), "kind": "webhook" });
    core.api().send("POST", "/v1/subscriptions", &system).unwrap();
    core.api().publish("A", "2024-04-01", "").unwrap();
    let numbers = cluster.root().join("metrics");
    fs::write(&numbers, core.api().bytes("/metrics").unwrap()).unwrap();
    promtool(&["check", "metrics"], File::open(&numbers).unwrap().into());
    promtool(&["check", "rules", docs().join("alerts.yml").to_str().unwrap()], Stdio::null());
    // Each rule is about numbers that a node has.
    let numbers = fs::read_to_string(numbers).unwrap();
    let rules = fs::read_to_string(docs().join("alerts.yml")).unwrap();
    let words = rules.split(|c: char| !c.is_ascii_lowercase() && c != '_');
    for name in words.filter(|word| word.starts_with("fasti_")) {
        assert!(numbers.contains(&format!("\n{name}")), "there is no {name}");
    }
}

#[test]
#[ignore = "needs Prometheus"]
fn every_check_alerts_with_its_severity() {
    let series = |check: &str, value: u8| {
        let series = format!("fasti_check_status{{check=\"{check}\",instance=\"erie\"}}");
        json!({ "series": series, "values": format!("{value}+0x10") })
    };
    let alert = |check: &str, severity: &str| {
        json!({
            "exp_labels": { "check": check, "instance": "erie", "severity": severity },
            "exp_annotations": {
                "summary": format!("The {check} check fails at erie"),
                "description": "Run `fasti doctor` there for the finding and its remedy.",
            },
        })
    };
    let alerts = [
        alert("certificate", "warning"),
        alert("duplicate_nodes", "warning"),
        alert("duplicate_nodes", "critical"),
        alert("peers", "warning"),
        alert("peers", "critical"),
    ];
    let alternating = json!({
        "series": "fasti_check_status{check=\"peers\",instance=\"erie\"}",
        "values": "2 1 2 1 2 1 2 1",
    });
    let test = json!({
        "rule_files": [docs().join("alerts.yml")],
        "tests": [{
            "interval": "1m",
            "input_series": [series("disk", 0), series("certificate", 1), series("duplicate_nodes", 2), alternating],
            "alert_rule_test": [{ "eval_time": "6m", "alertname": "FastiCheckFails", "exp_alerts": alerts }],
        }],
    });
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(file.path(), test.to_string()).unwrap();
    promtool(&["test", "rules", file.path().to_str().unwrap()], Stdio::null());
}

/// Each case has series with one value a minute, and the alerts that must fire, or not, in every minute of a range.
#[test]
#[ignore = "needs Prometheus"]
fn a_failing_disk_alerts_and_no_alert_pauses_when_its_problem_gets_worse() {
    let case = |series: &[(&str, &str)], alert: &str, minutes: Range<u32>, fires: bool| {
        let series =
            series.iter().map(|(name, values)| json!({ "series": name, "values": values }));
        let expr = format!(r#"count(ALERTS{{alertstate="firing",{alert}}}) > bool 0 or vector(0)"#);
        let samples = json!([{ "labels": "{}", "value": u8::from(fires) }]);
        let times = minutes.map(
            |at| json!({ "expr": expr, "eval_time": format!("{at}m"), "exp_samples": samples }),
        );
        json!({ "interval": "1m", "input_series": Vec::from_iter(series), "promql_expr_test": Vec::from_iter(times) })
    };
    let (check, disk) = (r#"fasti_check_status{check="peers"}"#, "fasti_commit_failures_total");
    let (behind, connected) = (
        r#"fasti_member_behind_entries{office="Erie"}"#,
        r#"fasti_member_connected{office="Erie"}"#,
    );
    let (warning, critical) = (r#"severity="warning""#, r#"severity="critical""#);
    let mut tests = vec![
        case(&[(disk, "0+1x60"), (check, "0x60")], critical, 1..60, true),
        case(&[(disk, "3x20")], critical, 0..20, false),
        case(&[(check, "1x10 2x20")], warning, 5..30, true),
        case(&[(check, "1x10 2x20")], critical, 0..16, false),
        case(&[(check, "1x10 2x20")], critical, 16..30, true),
        case(&[(check, "2x10 0x10")], r#"check="peers""#, 11..20, false),
        case(&[(behind, "5x40"), (connected, "1x15 0x25")], warning, 10..40, true),
        case(&[(behind, "5x40"), (connected, "0x40")], warning, 0..40, false),
        case(&[(behind, "5x15 0x10"), (connected, "1x25")], warning, 16..25, false),
    ];
    // A link that keeps stalling is up in one minute of three.
    let alternating = "1 0 0 ".repeat(14);
    let (stalled, ahead) =
        (r#"fasti_member_stalled{office="Erie"}"#, r#"fasti_member_ahead{office="Erie"}"#);
    let alternating = (connected, alternating.trim_end());
    tests.extend([
        case(&[(stalled, "1x40"), alternating], r#"alertname="FastiLinkStalls""#, 5..40, true),
        case(&[(stalled, "1x2 0x20"), (connected, "1x23")], warning, 0..23, false),
        case(&[(behind, "5x40"), alternating], r#"alertname="FastiMemberBehind""#, 10..40, true),
        case(&[(ahead, "1x40"), alternating], r#"alertname="FastiNodeBehind""#, 10..40, true),
        case(&[(ahead, "1x40"), (connected, "1x15 0x25")], warning, 10..40, true),
        case(&[(ahead, "1x40"), (connected, "1 0x40")], warning, 0..40, false),
    ]);
    // Ten entries are written each minute. One office keeps up with them, and another has stopped.
    let writes = ("fasti_entries", "100+10x40");
    tests.extend([
        case(&[(behind, "3x40"), (connected, "1x40"), writes], warning, 0..40, false),
        case(&[(behind, "0+10x40"), (connected, "1x40"), writes], warning, 14..40, true),
    ]);
    // The node goes down after five hours, and its series end before FastiNodeDown fires.
    tests.push(case(&[(r#"up{job="fasti"}"#, "1x300 0x10")], critical, 306..310, true));
    for (series, value, alert) in [
        (check, 2, "FastiCheckFails"),
        (behind, 5, "FastiMemberBehind"),
        (stalled, 1, "FastiLinkStalls"),
        (ahead, 1, "FastiNodeBehind"),
        ("fasti_member_connected", 0, "FastiMemberAway"),
        ("fasti_deliveries_oldest_seconds", 1000, "FastiSystemDoesNotConfirm"),
        ("fasti_deliveries_dead", 1, "FastiDeliveriesGivenUp"),
        ("fasti_conflicts", 1, "FastiConflicts"),
        ("fasti_policies_overdue", 1, "FastiSignOffOverdue"),
        ("fasti_forks", 1, "FastiFork"),
    ] {
        let values = format!("{value}x300 stale");
        let all = [(series, &*values), (connected, "1x300 stale")];
        tests.push(case(&all, &format!("alertname={alert:?}"), 299..307, true));
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    let test = json!({ "rule_files": [docs().join("alerts.yml")], "tests": tests });
    fs::write(file.path(), test.to_string()).unwrap();
    promtool(&["test", "rules", file.path().to_str().unwrap()], Stdio::null());
}

#[test]
fn the_log_tells_who_gets_in_and_which_system_fails_in_a_line_each() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let core = &cluster.nodes[0];
    let api = core.api();
    let (_, token) = api.address();
    let user = api.send("POST", "/v1/users", &json!({ "name": "ann", "role": "editor" })).unwrap();
    api.send("POST", "/v1/session", &json!({ "token": token })).unwrap();
    let system =
        json!({ "name": "Scheduling", "callback_url": closed_origin(), "kind": "webhook" });
    api.send("POST", "/v1/subscriptions", &system).unwrap();
    for policy in ["A", "B", "C"] {
        api.publish(policy, "2024-04-01", "").unwrap();
    }
    let log = || fs::read_to_string(core.log()).unwrap();
    wait_for("each to have been tried", || {
        let deliveries = api.get("/v1/deliveries")?;
        let all = deliveries["deliveries"].as_array().unwrap().clone();
        Ok(all.len() == 3 && all.iter().all(|it| it["attempts"].as_u64() > Some(1)))
    })
    .unwrap();
    for line in [
        "link up office=\"Denver (",
        "the operator invited office \"Denver\" with the roles [\"office\"] from=127.0.0.1",
        "the operator added user \"ann\" with the role \"editor\", the addresses [] and the ID 49915e0d7d4b402e3017d010 from=127.0.0.1",
        "the operator logged in to the web UI from=127.0.0.1",
        "an external system is not confirming deliveries; retrying system=\"Scheduling\"",
    ] {
        assert_eq!(log().matches(line).count(), 1, "{line}: {}", log());
    }
    assert!(!log().contains(user["password"].as_str().unwrap()) && !log().contains(token));
}

#[test]
#[ignore = "needs Prometheus"]
fn a_node_with_https_is_read_as_operations_md_says() {
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    let core = &mut cluster.nodes[0];
    core.stop().unwrap();
    core.run_with(&["--http", "0.0.0.0:0"]);
    core.start().unwrap();
    let (http, _) = core.api().address();
    let node = http.strip_prefix("https://").unwrap();
    let page = fs::read_to_string(docs().join("operations.md")).unwrap();
    let config = page.split("```yaml\n").nth(1).unwrap().split("```").next().unwrap();
    let file = |name: &str| core.dir().join(name).to_str().unwrap().to_owned();
    let token = core.call(&["token", "add", "prometheus", "--scope", "metrics"]).unwrap();
    fs::write(file("metrics.token"), token).unwrap();
    let config = config
        .replace("127.0.0.1:8377", node)
        .replace("/etc/prometheus/fasti.crt", &file("http.crt"))
        .replace("/etc/prometheus/fasti.token", &file("metrics.token"))
        .replace("/etc/prometheus/fasti.yml", docs().join("alerts.yml").to_str().unwrap());
    let config = format!("global: {{scrape_interval: 1s}}\n{config}");
    let written = cluster.root().join("prometheus.yml");
    fs::write(&written, config).unwrap();
    promtool(&["check", "config", written.to_str().unwrap()], Stdio::null());

    let port = fasti_tests::free_port().unwrap();
    let log = cluster.root().join("prometheus.log");
    let data = cluster.root().join("prometheus");
    let mut command = Command::new("prometheus");
    command.arg(format!("--config.file={}", written.display()));
    command.arg(format!("--storage.tsdb.path={}", data.display()));
    command.arg(format!("--web.listen-address=127.0.0.1:{port}"));
    command.stdout(Stdio::null()).stderr(File::create(&log).unwrap());
    let _prometheus = Prometheus(command.spawn().unwrap());
    let targets = format!("http://127.0.0.1:{port}/api/v1/targets");
    let agent = ureq::Agent::config_builder().proxy(None).build().new_agent();
    let read = || -> Option<Value> {
        let text = agent.get(&targets).call().ok()?.body_mut().read_to_string().ok()?;
        serde_json::from_str(&text).ok()
    };
    let mut last = Value::Null;
    wait_for("Prometheus to have read the node", || {
        last = read().map(|it| it["data"]["activeTargets"][0].clone()).unwrap_or_default();
        Ok(last["health"] == "up")
    })
    .unwrap_or_else(|error| panic!("{error}: {last:#}\n{}", fs::read_to_string(&log).unwrap()));
}
