//! The demo's act in which one office signs off the policy, and the compliance report proves who has its current version.

use anyhow::Context as _;
use fasti_model::command::TermsView;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::acts::{POLICY, text};
use super::show::Show;
use crate::cluster::{Cluster, wait_for};

pub(crate) fn play(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let core = &cluster.nodes[0];
    let signer = &cluster.nodes[1];
    show.act(&format!("Sign off at {}, and show the compliance report", signer.name));
    signer.api().send("POST", &format!("/v1/policies/{POLICY}/sign-off"), &json!({}))?;
    let current = wait_for_evidence(cluster)?;

    show.aside(&format!("{}: fasti report --policy {POLICY}", core.name));
    let terms: TermsView =
        serde_json::from_value(core.api().get(&format!("/v1/policies/{POLICY}/terms"))?)?;
    let stage = terms.stage;
    let standing = terms.standing_words().of(terms.standing);
    show.say(&format!("Stage: {stage}. Standing today: {standing}."));

    let heading = ["office", "received", "system confirmed", "signed off"];
    let mut rows = vec![heading.map(String::from).to_vec()];
    for office in current["offices"].as_array().context("a report without offices")? {
        let times = ["received", "confirmed", "signed_off"].map(|name| time(&office[name]));
        rows.push([vec![text(office, "name")], times.to_vec()].concat());
    }
    show.table(&rows);
    let version = text(&current, "version");
    show.verdict(
        true,
        &format!("every office signed a receipt for the current version, {version}"),
    );
    Ok(())
}

/// The report's current version of the policy, once every office has received it, every system has confirmed it, and one office has
/// signed off.
fn wait_for_evidence(cluster: &Cluster) -> anyhow::Result<Value> {
    let core = &cluster.nodes[0];
    let mut current = Value::Null;
    wait_for("all receipts and the sign-off", || {
        let report = core.api().get(&format!("/v1/report?policy={POLICY}"))?;
        let mut versions = report["policies"][0]["versions"].as_array().into_iter().flatten();
        current = versions.find(|version| version["current"] == true).cloned().unwrap_or_default();

        // The core platform has no system.
        let offices = current["offices"].as_array().into_iter().flatten();
        let mut with_system = offices.filter(|office| office["name"] != core.name.as_str());
        Ok(current["totals"]["received"] == cluster.nodes.len()
            && current["totals"]["signed_off"] == 1
            && with_system.all(|office| !office["confirmed"].is_null()))
    })?;
    Ok(current)
}

fn time(evidence: &Value) -> String {
    let time = evidence["time"].as_i64().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    time.map_or_else(|| "-".into(), |time| time.strftime("%H:%M:%S UTC").to_string())
}
