//! One Prometheus server that scrapes every office, with the rules of docs/alerts.yml at a faster pace.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::process::Command;

use fasti_tests::{free_port, tests_dir, wait_for};
use serde_json::{Value, json};

use super::alerts::Alert;
use super::client::{Client, items, string};
use super::network::{Host, Network, Process};

/// Divides every `for` duration and range in the rules, and a scrape interval of 30 seconds. The nodes' timers, and the
/// thresholds that the rules compare with, keep their values.
const SPEEDUP: u64 = 10;

pub(super) struct Prometheus {
    api: Client,
    _process: Process,
}

impl Prometheus {
    pub(super) fn start(network: &Network) -> Self {
        let dir = network.root.path().join("prometheus");
        fs::create_dir(&dir).unwrap();
        let rules = fs::read_to_string(tests_dir().join("../docs/alerts.yml")).unwrap();
        fs::write(dir.join("alerts.yml"), sped_up(&rules)).unwrap();

        let interval = shortened("30s");
        let jobs: Vec<Value> = network.hosts.iter().map(scrape_job).collect();
        let config = json!({
            "global": { "scrape_interval": interval, "evaluation_interval": interval },
            "rule_files": ["alerts.yml"],
            "scrape_configs": jobs,
        });
        fs::write(dir.join("prometheus.yml"), config.to_string()).unwrap();

        let address = SocketAddr::from(([127, 0, 0, 1], free_port().unwrap()));
        let log = dir.join("log");
        let mut command = Command::new("prometheus");
        command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"]);
        command.arg(format!("--web.listen-address={address}"));
        command.current_dir(&dir).stderr(File::create(&log).unwrap());
        let prometheus =
            Self { api: Client::local(address), _process: Process::spawn(&mut command) };

        let scrapes_all = wait_for("every target", || Ok(prometheus.targets_up() == jobs.len()));
        assert!(scrapes_all.is_ok(), "{}", fs::read_to_string(log).unwrap());
        prometheus
    }

    pub(super) fn firing(&self) -> Vec<Alert> {
        let response = self.api.get("/api/v1/alerts").unwrap();
        let firing = items(&response["data"]["alerts"]).filter(|alert| alert["state"] == "firing");
        let parse = |labels: &Value| Alert {
            name: string(&labels["alertname"]),
            instance: string(&labels["instance"]),
            check: labels["check"].as_str().map(String::from),
            office: labels["office"].as_str().map(String::from),
        };
        firing.map(|alert| parse(&alert["labels"])).collect()
    }

    fn targets_up(&self) -> usize {
        let response = self.api.get("/api/v1/targets").unwrap_or_default();
        items(&response["data"]["activeTargets"]).filter(|target| target["health"] == "up").count()
    }
}

/// A job for one node, as in docs/operations.md.
fn scrape_job(host: &Host) -> Value {
    let token = host.call(&["token", "add", "prometheus", "--scope", "metrics"]);
    let labels = json!({ "job": "fasti", "instance": host.name });
    json!({
        "job_name": host.name,
        "authorization": { "credentials": token },
        "static_configs": [{ "targets": [host.api.address], "labels": labels }],
    })
}

/// Shortens each word of the rules that is a duration, such as those in `for: 5m` and `up[10m]`.
fn sped_up(rules: &str) -> String {
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && c != '_';
    let shorten_word = |piece: &str| {
        let word = piece.trim_end_matches(is_separator);
        shortened(word) + &piece[word.len()..]
    };
    rules.split_inclusive(is_separator).map(shorten_word).collect()
}

/// Divides a duration by [`SPEEDUP`], and returns any other word unchanged.
fn shortened(word: &str) -> String {
    for (unit, seconds) in [('s', 1), ('m', 60), ('h', 3_600), ('d', 86_400)] {
        if let Some(Ok(number)) = word.strip_suffix(unit).map(str::parse::<u64>) {
            return format!("{}ms", number * seconds * 1000 / SPEEDUP);
        }
    }
    word.to_owned()
}

#[test]
fn only_the_durations_in_a_rule_are_shortened() {
    let rule = "expr: last_over_time(fasti_items[10m]) > 900\nfor: 1h\n";
    assert_eq!(sped_up(rule), "expr: last_over_time(fasti_items[60000ms]) > 900\nfor: 360000ms\n");
}
