//! A policy with a weekly meeting is approved, changed during a partition, approved again and reported. One office moves a
//! single meeting of another policy.
//!
//! The first node plays the core platform, and is the only approver. Until it approves a change, calendars keep the approved
//! meeting.

use anyhow::{Context as _, ensure};
use fasti_model::command::DatedPolicy;
use jiff::ToSpan as _;
use jiff::civil::{Date, Weekday};
use serde_json::{Value, json};

use super::acts::text;
use super::show::Show;
use super::week::days_ago;
use crate::cluster::{Cluster, Node, wait_for};

const POLICY: &str = "COACH";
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

/// Edits the meeting's event, as a calendar does. The policy needs no approval, so all offices follow at once.
pub(crate) fn move_one(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let core = &cluster.nodes[0];
    let office = &cluster.nodes[1];
    show.act(&format!("Move one of a policy's weekly meetings at {}", office.name));
    let today = jiff::tz::TimeZone::UTC.to_datetime(jiff::Timestamp::now()).date();
    let monday = (today + 1.week()).nth_weekday(1, Weekday::Monday)?;
    let start = monday.to_string();
    let end = (monday + 13.days()).to_string();
    let policy = json!({"policy_id": "SAFETY", "title": "Safety Briefing", "start_date": start, "end_date": end});
    publish(core, "policy_start", policy, &MONDAYS)?;
    cluster.wait_until_equal()?;
    show.say("The core platform publishes \"Safety Briefing\", with a meeting on two Mondays.");

    let first = meetings(office, monday, 14)?.into_iter().next().context("no meeting")?;
    let wednesday = (monday + 2.days()).at(11, 0, 0, 0).to_string();
    let patch =
        json!({"recurrenceOverrides": {text(&first, "recurrence_id"): {"start": wednesday}}});
    office.api().send("PATCH", &format!("/v1/events/{}", text(&first, "uid")), &patch)?;
    show.say(&format!("{} moves the first one to Wednesday in its calendar.", office.name));
    cluster.wait_until_equal()?;

    let mut rows = vec![["office", "first week", "second week"].map(String::from).to_vec()];
    for node in &cluster.nodes {
        let shown = times(&meetings(node, monday, 14)?, "%A at %H:%M")?;
        ensure!(
            shown == ["Wednesday at 11:00", "Monday at 09:00"],
            "{} shows {shown:?}",
            node.name
        );
        rows.push([vec![node.name.clone()], shown].concat());
    }
    show.table(&rows);
    show.verdict(true, "every calendar follows");
    Ok(())
}

/// Plays both acts. The core platform approves, and the last office writes.
pub(crate) fn play(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let core = &cluster.nodes[0];
    let author = cluster.nodes.last().context("no nodes")?;
    let all: Vec<usize> = (0..cluster.nodes.len()).collect();
    let (others, isolated) = all.split_at(all.len() - 1);
    let name = &author.name;

    show.act("Move a weekly meeting, which takes effect only after approval");
    let monday = first_monday()?;
    let start = monday.to_string();
    let end = (monday + 90.days()).to_string();
    let dates = json!({"policy_id": POLICY, "title": TITLE, "start_date": start, "end_date": end});
    publish(author, "policy_start", dates, &MONDAYS)?;
    act_on_policy(author, "propose")?;
    show.say(&format!("{name} proposes {POLICY}, \"{TITLE}\". {}", stage(author)?));
    cluster.wait_until_equal()?;
    act_on_policy(core, "approve")?;
    cluster.wait_until_equal()?;
    show.say(&format!("The core platform approves it. {}", stage(author)?));
    expect_everywhere(show, cluster, "every calendar shows", &MONDAYS)?;

    cluster.divide(&[others, isolated])?;
    wait_for("the partition", || Ok(author.api().get("/v1/status")?["peers"] == json!([])))?;
    publish(author, "policy_update", json!({"policy_id": POLICY}), &THURSDAYS)?;
    show.say(&format!("{name} loses its connection and moves the meeting to {}.", THURSDAYS.shown));
    show.say(&stage(author)?);
    expect_everywhere(show, cluster, "the change is pending, so every calendar keeps", &MONDAYS)?;

    cluster.divide(&[&all])?;
    cluster.wait_until_linked()?;
    cluster.wait_until_equal()?;
    act_on_policy(core, "approve")?;
    cluster.wait_until_equal()?;
    show.say(&format!(
        "{name} reconnects. The core platform approves the change. {}",
        stage(author)?
    ));
    expect_everywhere(show, cluster, "every calendar now shows", &THURSDAYS)?;

    report(show, cluster)
}

/// The day on which the policy began. Its first week is over, and has no other policy's meeting.
fn first_monday() -> anyhow::Result<Date> {
    let week_ago: Date = days_ago(7).parse()?;
    Ok(week_ago.nth_weekday(-1, Weekday::Monday)?)
}

/// A sentence with the policy's stage at an office.
fn stage(node: &Node) -> anyhow::Result<String> {
    let answer = node.api().get(&format!("/v1/policies/{POLICY}"))?;
    let policy: DatedPolicy = serde_json::from_value(answer)?;
    Ok(format!("Stage: {}.", policy.stage_view()))
}

fn publish(node: &Node, kind: &str, mut payload: Value, slot: &Slot) -> anyhow::Result<()> {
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
        let shown = times(&meetings(node, first_monday()?, 6)?, "%As at %H:%M")?;
        ensure!(shown == [slot.shown], "{} shows {shown:?} instead of {}", node.name, slot.shown);
    }
    show.verdict(true, &format!("{lead_in} {}", slot.shown));
    Ok(())
}

/// The meetings in so many days, as an office's calendars show them.
fn meetings(node: &Node, from: Date, days: i64) -> anyhow::Result<Vec<Value>> {
    let range = format!("from={from}&to={}&zone=America/Denver", from + days.days());
    let agenda = node.api().get(&format!("/v1/events?expand=true&version=effective&{range}"))?;
    let occurrences = agenda["occurrences"].as_array().context("an agenda without occurrences")?;
    let meetings = occurrences.iter().filter(|occurrence| !occurrence["recurrence_id"].is_null());
    Ok(meetings.cloned().collect())
}

fn times(meetings: &[Value], format: &str) -> anyhow::Result<Vec<String>> {
    let time = |meeting| {
        let start: jiff::civil::DateTime = text(meeting, "start").parse()?;
        Ok(start.strftime(format).to_string())
    };
    meetings.iter().map(time).collect()
}

/// The second act: an office signs off, and the report lists the Monday and the Thursday version.
fn report(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let core = &cluster.nodes[0];
    let signer = &cluster.nodes[1];
    show.act(&format!("Sign off at {}, and report both approved versions", signer.name));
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
    let heading = ["approved version", "meeting", "adopted now", "received by", "signed off by"];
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
