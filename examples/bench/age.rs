//! The CPU time of work on a young and an old policy with equally large content, and the disk space of an edit.
//!
//! Each binary and age has a network of its own, and they take turns in every round. It needs Linux.

use std::collections::BTreeMap;
use std::fs;

use fasti_tests::{Cluster, Fasti};
use serde_json::{Value, json};

use crate::cpu::{self, CpuClock};
use crate::network::{round, spread};

/// One cycle has three approvals, a concurrent pair of edits, an amendment and a sign-off.
const CYCLE_EDITS: usize = 30;
/// About 20 kB.
const SENTENCES: usize = 280;
const ROUNDS: usize = 7;

const READS: [(&str, &str); 4] = [
    ("duties", "/v1/duties"),
    ("list", "/v1/policies"),
    ("schedule", "/v1/report?schedule=true&format=csv"),
    ("history", "/v1/events/policy-P/history?limit=10"),
];

const CALENDAR: &str = "/v1/events?expand=true&from=2024-04-01&to=2024-05-01";

/// One policy at two offices.
struct Policy {
    cluster: Cluster,
    edits: usize,
    /// By task, the milliseconds of each round.
    cpu: BTreeMap<&'static str, Vec<f64>>,
}

/// The figures of each binary. `ages` has the edits of each one's old policy.
pub(crate) fn measure(versions: &[Fasti], ages: [usize; 2]) -> anyhow::Result<Vec<Value>> {
    let mut pairs = Vec::new();
    for (fasti, edits) in versions.iter().zip(ages) {
        pairs.push([Policy::aged(fasti, CYCLE_EDITS)?, Policy::aged(fasti, edits)?]);
    }
    for _ in 0..ROUNDS {
        pairs.iter_mut().flatten().try_for_each(Policy::measure_round)?;
    }
    pairs.iter_mut().map(|[young, old]| figures(young, old)).collect()
}

fn figures(young: &Policy, old: &mut Policy) -> anyhow::Result<Value> {
    let busy_ms = old.read_when_busy()?;

    let node = &mut old.cluster.nodes[0];
    node.stop()?;
    // The file's length, which includes the space that the database reserves for growth.
    let kilobytes = fs::metadata(node.dir().join("fasti.redb"))?.len() as f64 / 1e3;
    let mut figures =
        json!({ "edits": old.edits, "kb_per_edit": round(kilobytes / old.edits as f64) });
    figures["all_reads_when_busy_ms"] = json!(round(busy_ms));

    for (&task, times) in &old.cpu {
        let ratios = times.iter().zip(&young.cpu[task]).map(|(old, young)| old / young);
        figures[task] = json!({
            "young_cpu_ms": spread(young.cpu[task].clone()),
            "old_cpu_ms": spread(times.clone()),
            "ratio": spread(ratios.collect()),
        });
    }
    Ok(figures)
}

impl Policy {
    fn aged(fasti: &Fasti, edits: usize) -> anyhow::Result<Self> {
        // The Automerge document follows in the background, which would blur the times.
        let fasti =
            fasti.clone().with_env("FASTI_FAULTS", "1").with_env("FASTI_NO_AUTOMERGE", "true");
        let cluster = Cluster::of(&fasti, &["Core", "Denver"])?;
        cluster.nodes[0].call(&["policy", "four-eyes", "off"])?;
        let mut policy = Self { cluster, edits: 0, cpu: BTreeMap::new() };
        let terms = json!({ "start_date": "2024-04-01", "fasti:implement_by": "2024-05-01", "description": text(0..0) });
        policy.publish(0, "policy_start", terms)?;

        while policy.edits < edits {
            policy.live_one_cycle()?;
        }
        policy.cluster.wait_until_equal()?;
        Ok(policy)
    }

    fn live_one_cycle(&mut self) -> anyhow::Result<()> {
        self.cluster.wait_until_equal()?;
        self.cluster.divide(&[&[0], &[1]])?;
        for office in 0..2 {
            let text = text((0..self.edits).chain([self.edits + office]));
            self.publish(office, "policy_update", json!({ "description": text }))?;
        }
        self.edits += 2;
        self.cluster.divide(&[&[0, 1]])?;
        self.publish(
            0,
            "policy_update",
            json!({ "fasti:from": "2090-01-01", "limit": self.edits }),
        )?;

        for (office, edits) in [(0, 8), (1, 10), (0, 10)] {
            self.cluster.wait_until_equal()?;
            (0..edits).try_for_each(|_| self.edit(office))?;
            self.cluster.wait_until_equal()?;
            self.decide("approve?confirm=true")?;
        }
        self.decide("sign-off")
    }

    fn measure_round(&mut self) -> anyhow::Result<()> {
        let mut arrivals = self.cluster.nodes[1].api().stream()?;
        self.time("arrival", 1, |policy| {
            policy.time("write", 0, |policy| policy.edit(0))?;
            arrivals.next_entry().map(drop)
        })?;
        drop(arrivals);
        self.cluster.wait_until_equal()?;

        for (task, path) in READS {
            self.time(task, 0, |policy| cpu::read(&policy.cluster.nodes[0], path).map(drop))?;
        }
        self.time("approval", 0, |policy| policy.decide("approve?confirm=true"))?;
        // The other office's receipt of the approval would otherwise arrive during the sign-off.
        self.cluster.wait_until_equal()?;
        self.time("sign_off", 0, |policy| policy.decide("sign-off"))?;
        self.cluster.wait_until_equal().map(drop)
    }

    /// The milliseconds for the calendar and all other reads after an edit, while other programs keep the machine busy.
    fn read_when_busy(&mut self) -> anyhow::Result<f64> {
        self.edit(0)?;
        let mut paths = [CALENDAR].into_iter().chain(READS.map(|(_, path)| path));
        let node = &self.cluster.nodes[0];
        cpu::time_when_busy(|| paths.try_for_each(|path| cpu::read(node, path).map(drop)))
    }

    fn time(
        &mut self,
        task: &'static str,
        office: usize,
        work: impl FnOnce(&mut Self) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let clock = CpuClock::read(&self.cluster.nodes[office])?;
        work(self)?;
        let spent = clock.elapsed(&self.cluster.nodes[office])?;
        self.cpu.entry(task).or_default().push(spent);
        Ok(())
    }

    fn edit(&mut self, office: usize) -> anyhow::Result<()> {
        self.edits += 1;
        self.publish(office, "policy_update", json!({ "description": text(0..self.edits) }))
    }

    fn publish(&self, office: usize, kind: &str, mut payload: Value) -> anyhow::Result<()> {
        payload["policy_id"] = json!("P");
        let body = json!({ "type": kind, "payload": payload });
        self.cluster.nodes[office].api().send("POST", "/v1/publish", &body).map(drop)
    }

    fn decide(&self, action: &str) -> anyhow::Result<()> {
        self.cluster.nodes[0]
            .api()
            .send("POST", &format!("/v1/policies/P/{action}"), &json!({}))
            .map(drop)
    }
}

/// The text after some edits, each of which raises one number.
pub(crate) fn text(edits: impl Iterator<Item = usize>) -> String {
    let mut days = [10; SENTENCES];
    for edit in edits {
        days[edit * 37 % SENTENCES] += 1;
    }
    prose(1, &days)
}

/// One sentence for each number. Random codes keep the text from compressing better than prose.
pub(crate) fn prose(seed: u128, days: &[u32]) -> String {
    let mut state = seed;
    let sentences = Vec::from_iter(days.iter().map(|days| {
        state = state.wrapping_mul(0x2360_ed05_1fc6_5da4_4385_df64_9fcc_f645).wrapping_add(1);
        format!("Form {state:032x}{:016x} takes {days} days.", state.wrapping_mul(state) >> 64)
    }));
    Vec::from_iter(sentences.chunks(4).map(|paragraph| paragraph.join(" "))).join("\n\n")
}
