//! The CPU time of submitting a draft for a young and an old policy with equally large content.
//!
//! Each binary, age and kind of policy has a node of its own, and they take turns in every round. It needs Linux.

use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use automerge::transaction::Transactable as _;
use automerge::{AutoCommit, ROOT, ReadDoc as _};
use fasti_tests::{Cluster, Fasti, Node};
use serde_json::{Value, json};

use crate::age::text;
use crate::cpu::CpuClock;
use crate::network::spread;
use crate::network_document::description_as_text;

const YOUNG_EDITS: usize = 30;
const EDITS_PER_APPROVAL: usize = 10;
const ROUNDS: usize = 9;
const TIMEOUT: Duration = Duration::from_secs(900);

/// What a draft changes.
#[derive(Clone, Copy)]
enum Edit {
    Number,
    Text,
}

const EDITS: [(&str, Edit); 2] = [("number", Edit::Number), ("text", Edit::Text)];

/// One policy at one office.
struct Policy {
    cluster: Cluster,
    /// Whether its changes need an approval.
    is_approved: bool,
    /// For each of [`EDITS`], the milliseconds of each round.
    cpu: [Vec<f64>; 2],
}

/// The figures of each binary. `edits` is the age of the old policy.
pub(crate) fn measure(versions: &[Fasti], edits: usize) -> anyhow::Result<Vec<Value>> {
    let mut figures = vec![json!({ "edits": edits }); versions.len()];
    for (kind, is_approved) in [("published", false), ("approved", true)] {
        let mut pairs = Vec::new();
        for fasti in versions {
            let young = Policy::aged(fasti, YOUNG_EDITS, is_approved)?;
            pairs.push([young, Policy::aged(fasti, edits, is_approved)?]);
        }
        for round in 0..ROUNDS {
            pairs.iter_mut().flatten().try_for_each(|policy| policy.measure_round(round))?;
        }

        for (own, [young, old]) in figures.iter_mut().zip(&pairs) {
            for (nth, (name, _)) in EDITS.iter().enumerate() {
                own[kind][name] = compare(&young.cpu[nth], &old.cpu[nth]);
            }
        }
    }
    Ok(figures)
}

fn compare(young: &[f64], old: &[f64]) -> Value {
    let ratios = old.iter().zip(young).map(|(old, young)| old / young);
    json!({
        "young_cpu_ms": spread(young.to_vec()),
        "old_cpu_ms": spread(old.to_vec()),
        "ratio": spread(ratios.collect()),
    })
}

impl Policy {
    /// Each edit changes a limit, and one number in a text of 20 kB.
    fn aged(fasti: &Fasti, edits: usize, is_approved: bool) -> anyhow::Result<Self> {
        let cluster = Cluster::found(fasti, "Core")?;
        let policy = Self { cluster, is_approved, cpu: Default::default() };
        policy.node().call(&["policy", "four-eyes", "off"])?;

        for edit in 0..=edits {
            let payload = json!({
                "policy_id": "P", "start_date": "2024-04-01", "limit": edit, "description": text(0..edit),
            });
            let kind = if edit == 0 { "policy_start" } else { "policy_update" };
            let body = json!({ "type": kind, "payload": payload });
            policy.node().api().send("POST", "/v1/publish", &body)?;
            if edit % EDITS_PER_APPROVAL == 0 {
                policy.approve()?;
            }
        }
        Ok(policy)
    }

    fn measure_round(&mut self, round: usize) -> anyhow::Result<()> {
        // The document can still be catching up with the policy's edits.
        self.download()?;
        let api = self.cluster.nodes[0].api();
        let url = api.send("POST", "/v1/automerge/urls?edit=true", &Value::Null)?;

        for (nth, (name, edit)) in EDITS.into_iter().enumerate() {
            let changes = self.draft(edit, round)?;
            let secret = format!("a-draft-of-the-benchmark-{name}-{round}");

            // Automerge reads an older version more slowly than the current one.
            api.publish(&format!("{name}-{round}"), "2024-04-01", "Another policy")?;
            self.download()?;

            let clock = CpuClock::read(self.node())?;
            let answer = api.submit_draft(&url, &secret, &changes)?;
            let spent = clock.elapsed(self.node())?;

            let expected = if self.is_approved { "pending" } else { "applied" };
            ensure!(answer["outcomes"][0]["outcome"] == expected, "the draft got {answer}");
            self.cpu[nth].push(spent);
            self.approve()?;
        }
        Ok(())
    }

    /// The current document, which the node then has in memory.
    fn download(&self) -> anyhow::Result<Vec<u8>> {
        let began = Instant::now();
        while self.node().api().get("/v1/status")?["automerge"]["state"] != "current" {
            ensure!(began.elapsed() < TIMEOUT, "the document is not current");
            std::thread::sleep(Duration::from_millis(100));
        }
        self.node().api().bytes("/v1/automerge/network")
    }

    /// The changes of a new clone.
    fn draft(&self, edit: Edit, round: usize) -> anyhow::Result<Vec<u8>> {
        let mut draft = AutoCommit::load(&self.download()?)?;
        let base = draft.get_heads();

        let mut terms = ROOT;
        for key in ["policies", "P", "terms"] {
            terms = draft.get(&terms, key)?.with_context(|| format!("the document lacks {key}"))?.1;
        }
        match edit {
            Edit::Number => draft.put(&terms, "limit", 1_000_000 + round as u64)?,
            Edit::Text => {
                let text = description_as_text(&mut draft, &terms)?;
                draft.splice_text(&text, 0, 0, &format!("Rule {round} applies. "))?;
            }
        }
        Ok(draft.save_after(&base))
    }

    /// Approves its changes, if they need that.
    fn approve(&self) -> anyhow::Result<()> {
        if self.is_approved {
            self.node().api().send("POST", "/v1/policies/P/approve?confirm=true", &json!({}))?;
        }
        Ok(())
    }

    fn node(&self) -> &Node {
        &self.cluster.nodes[0]
    }
}
