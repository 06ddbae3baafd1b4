//! A policy with a weekly meeting is approved, changed during a partition, approved again and reported.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

use super::acts::text;
use super::show::Show;
use crate::cluster::{Cluster, Node, wait_for};

const POLICY: &str = "COACH-2024";
const TITLE: &str = "Coach Training";

/// A weekly meeting time in Denver.
struct Slot {
    weekday: &'static str,
    time: &'static str,
    /// How calendars list the first meeting.
    shown: &'static str,
}

const MONDAYS: Slot = Slot { weekday: "MO", time: "09:00", shown: "Mondays at 09:00" };
const THURSDAYS: Slot = Slot { weekday: "TH", time: "14:00", shown: "Thursdays at 14:00" };

/// Plays both acts. The core platform approves, and the last office writes.
pub(crate) fn play(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let (core, author) = (&cluster.nodes[0], cluster.nodes.last().context("no nodes")?);
    let all: Vec<usize> = (0..cluster.nodes.len()).collect();
    let (others, isolated) = all.split_at(all.len() - 1);
    let name = &author.name;

    show.act("Move a weekly meeting, which takes effect only after approval");
    let dates = json!({"title": TITLE, "start_date": "2024-04-01", "end_date": "2024-06-30"});
    publish(author, "policy_start", dates, &MONDAYS)?;
    act_on_policy(author, "propose")?;
    cluster.wait_until_equal()?;
    act_on_policy(core, "approve")?;
    cluster.wait_until_equal()?;
    show.say(&format!("{name} proposes {POLICY}, \"{TITLE}\". The core platform approves it."));
    expect_everywhere(show, cluster, "every calendar shows", &MONDAYS)?;

    cluster.divide(&[others, isolated])?;
    wait_for("the partition", || Ok(author.api().get("/v1/status")?["peers"] == json!([])))?;
    publish(author, "policy_update", json!({}), &THURSDAYS)?;
    show.say(&format!("{name} loses its connection and moves the meeting to {}.", THURSDAYS.shown));
    expect_everywhere(show, cluster, "the change is pending, so every calendar keeps", &MONDAYS)?;

    cluster.divide(&[&all])?;
    cluster.wait_until_linked()?;
    cluster.wait_until_equal()?;
    act_on_policy(core, "approve")?;
    cluster.wait_until_equal()?;
    show.say(&format!("{name} reconnects. The core platform approves the change."));
    expect_everywhere(show, cluster, "every calendar now shows", &THURSDAYS)?;

    report(show, cluster)
}

fn publish(node: &Node, kind: &str, mut payload: Value, slot: &Slot) -> anyhow::Result<()> {
    payload["policy_id"] = json!(POLICY);
    payload["fasti:meeting"] = json!({
        "rule": format!("FREQ=WEEKLY;BYDAY={}", slot.weekday),
        "time": slot.time,
        "timeZone": "America/Denver",
        "duration": "PT1H",
    });
    node.api().send("POST", "/v1/publish", &json!({"type": kind, "payload": payload})).map(drop)
}

fn act_on_policy(node: &Node, action: &str) -> anyhow::Result<()> {
    node.api().send("POST", &format!("/v1/policies/{POLICY}/{action}"), &json!({})).map(drop)
}

/// Fails unless every office's agenda has the meeting in this slot.
fn expect_everywhere(
    show: &mut Show,
    cluster: &Cluster,
    lead_in: &str,
    slot: &Slot,
) -> anyhow::Result<()> {
    for node in &cluster.nodes {
        let shown = first_week(node)?;
        ensure!(shown == [slot.shown], "{} shows {shown:?} instead of {}", node.name, slot.shown);
    }
    show.verdict(true, &format!("{lead_in} {}", slot.shown));
    Ok(())
}

/// The meetings in the policy's first week, as an office's calendars show them.
fn first_week(node: &Node) -> anyhow::Result<Vec<String>> {
    let range = "from=2024-04-01&to=2024-04-07&zone=America/Denver";
    let agenda = node.api().get(&format!("/v1/events?expand=true&version=effective&{range}"))?;
    let occurrences = agenda["occurrences"].as_array().context("an agenda without occurrences")?;
    let meetings = occurrences.iter().filter(|occurrence| !occurrence["recurrence_id"].is_null());
    meetings
        .map(|meeting| {
            let start: jiff::civil::DateTime = text(meeting, "start").parse()?;
            Ok(start.strftime("%As at %H:%M").to_string())
        })
        .collect()
}

fn report(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let (core, signer) = (&cluster.nodes[0], &cluster.nodes[1]);
    show.act(&format!("Sign off at {}, and show the compliance report", signer.name));
    act_on_policy(signer, "sign-off")?;
    let mut versions = Vec::new();
    wait_for("all receipts and the sign-off", || {
        let report = core.api().get(&format!("/v1/report?policy={POLICY}"))?;
        versions = report["policies"][0]["versions"].as_array().cloned().unwrap_or_default();
        versions.retain(|version| version["approved"] == true);
        let is_received = |version: &Value| version["totals"]["received"] == cluster.nodes.len();
        let is_signed_off = |version: &Value| version["totals"]["signed_off"] == 1;
        Ok(versions.iter().all(is_received) && versions.last().is_some_and(is_signed_off))
    })?;
    show.aside(&format!("{}: fasti report --policy {POLICY}", core.name));
    let heading = ["approved version", "meeting", "in effect", "received by", "signed off by"];
    let mut rows = vec![heading.map(String::from).to_vec()];
    for (version, slot) in versions.iter().zip([MONDAYS, THURSDAYS]) {
        let offices = version["offices"].as_array().into_iter().flatten();
        let signers = offices.filter(|office| !office["signed_off"].is_null());
        let signers: Vec<_> = signers.map(|office| text(office, "name")).collect();
        let totals = &version["totals"];
        rows.push(vec![
            text(version, "version"),
            slot.shown.into(),
            if version["current"] == true { "yes" } else { "no" }.into(),
            format!("{} of {} offices", totals["received"], totals["offices"]),
            if signers.is_empty() { "-".into() } else { signers.join(", ") },
        ]);
    }
    show.table(&rows);
    let totals: Vec<_> = versions.iter().map(|version| version["totals"].clone()).collect();
    show.fact("approved_versions", totals);
    Ok(())
}
