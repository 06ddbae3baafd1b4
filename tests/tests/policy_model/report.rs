//! Compares the report and the approval states with the model.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

use super::content::Content;
use super::model::{Decision, Model, Policy};
use super::network::Network;
use super::outputs::same;
use super::step::{EVERY_OFFICE, OFFICES, PolicyId, Step};
use super::table::{self, Row};

pub(super) fn compare(network: &Network, model: &Model, office: usize) -> anyhow::Result<()> {
    let items = policies(network, office)?;
    ensure!(items.len() == model.policies.len(), "{} policies are listed", items.len());
    for (&id, policy) in &model.policies {
        let item = items.iter().find(|item| item["uid"] == id.uid());
        let item = item.with_context(|| format!("{id} is missing"))?;
        compare_standing(id, policy, item)?;
        compare_current_version(id, policy, item)?;
    }
    Ok(())
}

/// Checks that each office has a receipt for every version that applies to it, and that all nodes report the same ones.
pub(super) fn compare_receipts(network: &Network) -> anyhow::Result<()> {
    let mut reports = Vec::new();
    for office in EVERY_OFFICE {
        let mut receipts = Vec::new();
        for item in policies(network, office)? {
            for version in list(&item["versions"]) {
                for evidence in list(&version["offices"]) {
                    let receipt = &evidence["received"];
                    ensure!(
                        receipt["entry"].is_string(),
                        "{} lacks a receipt: {version}",
                        item["policy"]
                    );
                    receipts.push(receipt.clone());
                }
            }
        }
        reports.push(receipts);
    }
    ensure!(!reports[0].is_empty(), "the report has no receipts");
    ensure!(reports.iter().all(|report| *report == reports[0]), "receipts differ: {reports:?}");
    Ok(())
}

/// Checks a step's immediate effect, so that a failure points to the step that caused it.
pub(super) fn compare_working_copy(
    network: &Network,
    model: &Model,
    step: &Step,
) -> anyhow::Result<()> {
    let view = network.node(step.office).api().get(&format!("/v1/policies/{}", step.policy))?;
    compare_standing(step.policy, &model.policies[&step.policy], &view)
}

/// Compares the working copy and the approval state in a `Policy` of the API.
pub(super) fn compare_standing(id: PolicyId, policy: &Policy, view: &Value) -> anyhow::Result<()> {
    same(id, "working copy", &policy.working, &Content::parse(&view["content"])?)?;
    same(id, "dispute", &json!(policy.disputed), &view["disputed"])?;
    let approvals = view["approved"].as_array().context("no approvals")?.iter();
    let approved = approvals.map(|approval| Content::parse(&approval["content"]));
    let approved = approved.collect::<anyhow::Result<Vec<_>>>()?;
    if let Some(in_force) = policy.in_force() {
        ensure!(approved.contains(in_force), "{id}: {in_force:?} is not among {approved:?}");
    }
    let state = match table::row(policy) {
        Row::Disputed => return Ok(()),
        // The state also names a withdrawn proposal, which leaves calendars as they were.
        Row::Published | Row::ProposalRejected
            if view["state"] == "withdrawn" && policy.proposal_was_withdrawn =>
        {
            "withdrawn"
        }
        Row::Published if policy.decision == Decision::LeftPublished => "rejected",
        Row::Published => "draft",
        Row::UnderReview | Row::Proposed => "proposed",
        Row::Approved | Row::ChangePending | Row::ChangeRejected => "approved",
        Row::ProposalRejected => "rejected",
        Row::Withdrawn => "withdrawn",
        Row::Superseded => "superseded",
    };
    same(id, "state", &json!(state), &view["state"])?;
    same(id, "pending change", &json!(policy.has_pending_change()), &view["changed"])
        .with_context(|| format!("{} was approved as {}", view["content"], view["approved"]))
}

/// The version in force has the expected title and counts exactly its audience.
fn compare_current_version(id: PolicyId, policy: &Policy, item: &Value) -> anyhow::Result<()> {
    let expected = match table::row(policy) {
        Row::Published | Row::UnderReview => Some(&policy.working),
        // No successor has started yet.
        _ => policy.adopted(),
    };
    let expected = expected.filter(|content| !content.canceled).map(|content| {
        let audience = EVERY_OFFICE.into_iter().filter(|&office| content.is_active_at(office));
        let mut names: Vec<_> = audience.map(|office| OFFICES[office]).collect();
        names.sort_unstable();
        json!([content.title, names])
    });
    let current = list(&item["versions"]).filter(|version| version["current"] == true);
    let actual = current.map(|version| {
        let names: Vec<_> = list(&version["offices"]).map(|office| &office["name"]).collect();
        json!([version["title"], names])
    });
    same(id, "current version", Vec::from_iter(expected), actual.collect())
}

fn policies(network: &Network, office: usize) -> anyhow::Result<Vec<Value>> {
    let report = network.node(office).api().get("/v1/report")?;
    report["policies"].as_array().cloned().context("no policies")
}

fn list(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}
