//! The offices' scheduling systems, each of which gets deliveries from its office's node.
//!
//! Each [`System`] is a mock webhook receiver in the demo's process. The first node plays the core platform, which publishes the
//! policy and has no system. A system confirms a delivery by answering it, and all offices learn of that.

use std::time::Instant;

use anyhow::Context as _;
use fasti_api::path_segment;
use serde_json::{Value, json};

use super::acts::{POLICY, UID};
use super::show::{Show, millis, millis_fact};
use super::week::days_ago;
use crate::cluster::{Cluster, Node, System, wait_for};

/// The name of the subscription at each office.
pub(crate) const NAME: &str = "Scheduling";
/// The directory that replaces an office's system once the demo has ended.
pub(crate) const FOLDER: &str = "scheduling";

/// Each office's name and system, in the order of the cluster's nodes.
pub(crate) struct Systems(Vec<(String, System)>);

/// How far the policy's latest version has spread, as one node knows it.
struct Reach {
    /// The number of offices that have received it.
    held_by: u64,
    /// The number of systems that have confirmed it.
    confirmed_by: u64,
}

impl Systems {
    /// Starts one for each office but the core platform, and subscribes it.
    pub(crate) fn start(show: &Show, cluster: &Cluster) -> anyhow::Result<Self> {
        show.aside("each office's scheduling system subscribes to its node with a webhook");
        let mut systems = Vec::new();
        for node in &cluster.nodes[1..] {
            let system = System::start(0)?;
            let (url, secret) = (&system.url, system.secret());
            let wanted =
                json!({ "name": NAME, "callback_url": url, "kind": "webhook", "secret": secret });
            node.api().send("POST", "/v1/subscriptions", &wanted)?;
            systems.push((node.name.clone(), system));
        }
        Ok(Self(systems))
    }

    /// Waits until the core platform knows that every system has the policy, and lists each system's copy.
    pub(crate) fn show(&self, show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
        show.act("Check that every scheduling system has confirmed the policy");
        let began = Instant::now();
        let confirmed = || Ok(reach(&cluster.nodes[0])?.confirmed_by == self.0.len() as u64);
        wait_for("all systems to confirm", confirmed)?;
        let took = began.elapsed();
        self.table(show)?;
        self.say_reach(show, &cluster.nodes[0])?;
        show.fact("systems_known_ms", millis_fact(took));
        Ok(())
    }

    fn table(&self, show: &Show) -> anyhow::Result<()> {
        let mut rows =
            vec![["office", "title in its system", "start", "state"].map(String::from).to_vec()];
        for (office, system) in &self.0 {
            let taken = system.taken();
            let (_, state, event) =
                taken.events.get(UID).context("a system did not receive the policy")?;
            let text = |value: &Value| value.as_str().unwrap_or("-").to_owned();
            rows.push(vec![
                office.clone(),
                text(&event["title"]),
                text(&event["start"]).chars().take(10).collect(),
                state.clone(),
            ]);
        }
        show.table(&rows);
        Ok(())
    }

    fn say_reach(&self, show: &Show, node: &Node) -> anyhow::Result<()> {
        let Reach { held_by, confirmed_by } = reach(node)?;
        let systems = self.0.len();
        let name = &node.name;
        show.say(&format!(
            "{name}: fasti status --policy {POLICY}   received by {held_by} offices, confirmed by {confirmed_by} of {systems} systems"
        ));
        Ok(())
    }

    /// Stops the first office's system, moves the policy, and shows that a retry delivers the change once the system is back.
    pub(crate) fn stop_one(&mut self, show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
        let core = &cluster.nodes[0];
        let node = &cluster.nodes[1];
        let (office, system) = self.0.first_mut().context("no systems")?;
        let office = office.clone();
        let day = days_ago(3);
        show.act(&format!("Stop {office}'s scheduling system, and move the policy to {day}"));

        // A failing system is retried with its oldest pending delivery, and each earlier change is delivered again when it settles.
        let is_idle = || {
            let status = node.api().get("/v1/status")?;
            let events = system.taken().events;
            let is_final = events.values().all(|(_, state, _)| state != "tentative");
            Ok(is_final && status["deliveries"]["pending"] == 0)
        };
        wait_for("the earlier deliveries", is_idle)?;

        system.stop();
        let payload = json!({ "policy_id": POLICY, "start_date": day });
        core.api().send(
            "POST",
            "/v1/publish",
            &json!({ "type": "policy_update", "payload": payload }),
        )?;
        let listed = list_failing_deliveries(cluster, node)?;
        show.aside(&format!("{office}: fasti subscription deliveries"));
        listed.lines().take(2).for_each(|line| show.say(&line.replace("client error ", "")));
        let seen = || Ok(reach(core)?.confirmed_by + 1 == self.0.len() as u64);
        wait_for("the other systems to confirm", seen)?;
        self.say_reach(show, core)?;

        let began = Instant::now();
        let (_, system) = self.0.first_mut().context("no systems")?;
        system.resume()?;
        let start = format!("{day}T00:00:00");
        let has_it = || {
            let taken = system.taken();
            let policy = taken.events.get(UID);
            Ok(policy.is_some_and(|(_, _, event)| event["start"] == start.as_str()))
        };
        wait_for("the system to catch up", has_it)?;
        let took = began.elapsed();
        show.verdict(
            true,
            &format!(
                "the system restarted, and a retry delivered the change after {}",
                millis(took)
            ),
        );
        show.fact("system_caught_up_ms", millis_fact(took));
        Ok(())
    }

    /// The receivers end with this process, so nodes that keep running deliver to directories instead.
    pub(crate) fn replace_with_folders(self, cluster: &Cluster) -> anyhow::Result<()> {
        for node in &cluster.nodes[1..] {
            let folder = std::path::absolute(node.dir().join(FOLDER))?;
            std::fs::create_dir(&folder)?;
            let segments = folder.iter().skip(1).map(|name| path_segment(&name.to_string_lossy()));
            let url = format!("file:///{}", segments.collect::<Vec<_>>().join("/"));
            node.api().send("DELETE", &format!("/v1/subscriptions/{NAME}"), &Value::Null)?;
            let body = json!({ "name": NAME, "callback_url": url, "calendars": ["policies"], "start": "beginning" });
            node.api().send("POST", "/v1/subscriptions", &body)?;
        }
        Ok(())
    }

    /// Waits for the pending deliveries, and returns whether each system has as many events as its node.
    pub(crate) fn compare(
        &self,
        show: &mut Show,
        cluster: &Cluster,
        has_table: bool,
    ) -> anyhow::Result<bool> {
        let mut rows = vec![
            ["office", "pending", "dead", "events in its node", "events in its system"]
                .map(String::from)
                .to_vec(),
        ];
        let mut good = true;
        for (node, (office, system)) in cluster.nodes.iter().skip(1).zip(&self.0) {
            let all_confirmed = || {
                let status = node.api().get("/v1/status")?;
                Ok(status["deliveries"]["pending"] == 0)
            };
            let confirmed = wait_for("all pending deliveries", all_confirmed);
            let status = node.api().get("/v1/status")?;
            let (in_system, _) = system.count();
            rows.push(vec![
                office.clone(),
                status["deliveries"]["pending"].to_string(),
                status["deliveries"]["dead"].to_string(),
                status["events"].to_string(),
                in_system.to_string(),
            ]);
            good &= confirmed.is_ok() && status["events"] == json!(in_system);
        }
        if has_table {
            show.table(&rows);
        }
        let text =
            if good { "every system has every event" } else { "some systems are missing events" };
        show.verdict(good, text);
        show.fact("systems_equal", good);
        Ok(good)
    }
}

fn reach(node: &Node) -> anyhow::Result<Reach> {
    let status = node.api().get(&format!("/v1/status?policy={POLICY}"))?;
    let number = |name: &str| status["policy"][name].as_u64().unwrap_or(0);
    Ok(Reach { held_by: number("held_by"), confirmed_by: number("confirmed_by") })
}

/// The output of `fasti subscription deliveries`, once the policy's delivery has failed twice.
fn list_failing_deliveries(cluster: &Cluster, node: &Node) -> anyhow::Result<String> {
    let has_failed_twice = || {
        let pending = node.api().get(&format!("/v1/deliveries?uid={UID}&status=pending"))?;
        anyhow::Ok(pending["deliveries"][0]["attempts"].as_u64().unwrap_or(0) >= 2)
    };
    let mut listed = String::new();
    // The count restarts when the change settles, which can happen while it is being listed.
    wait_for("two delivery attempts", || {
        if !has_failed_twice()? {
            return Ok(false);
        }
        listed = cluster.fasti().call(node.dir(), &["system", "deliveries"])?;
        has_failed_twice()
    })?;
    Ok(listed)
}
