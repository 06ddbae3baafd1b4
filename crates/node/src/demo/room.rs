//! Two offices ask for the same room and hour during a partition. The room's owner decides.
//!
//! A booking is tentative until the owning office decides. The one that gets the time is then settled, and the other is displaced.
//! The menu after the demo repeats these steps.

use anyhow::ensure;
use jiff::ToSpan as _;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::acts::text;
use super::show::Show;
use super::week::local_day;
use crate::cluster::{Cluster, Node, wait_for};

const ROOM: &str = "Meeting room";

pub(crate) fn play(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let [owner, other] = offices(cluster);
    show.act(&format!("Book one room at {} and {} during a partition", owner.name, other.name));
    owner.api().send("POST", "/v1/resources", &json!({ "name": ROOM }))?;
    cluster.wait_until_equal()?;
    divide(cluster)?;
    let (_, today) = local_day();
    let day = today + 30.days();
    let titles = book_at_both(show, cluster, day.at(9, 0, 0, 0), "workshop")?;

    reconnect(cluster)?;
    show.say("The offices reconnect.");
    let states = show_decisions(show, cluster, &titles)?;
    ensure!(states == [["settled"; 2], ["displaced"; 2]], "the bookings are {states:?}");
    show.verdict(
        true,
        &format!("the room is booked once, and {} must choose another time", other.name),
    );
    show.fact("bookings", json!(states));
    Ok(())
}

/// The room's owner, and the office that competes with it.
pub(crate) fn offices(cluster: &Cluster) -> [&Node; 2] {
    [&cluster.nodes[1], &cluster.nodes[2]]
}

/// Separates the core platform and the room's owner from all other offices.
pub(crate) fn divide(cluster: &Cluster) -> anyhow::Result<()> {
    let all: Vec<usize> = (0..cluster.nodes.len()).collect();
    let (near, far) = all.split_at(2);
    cluster.divide(&[near, far])?;
    let peers = |node: &Node| {
        anyhow::Ok(node.api().get("/v1/status")?["peers"].as_array().map_or(0, Vec::len))
    };
    let [owner, other] = offices(cluster);
    wait_for("the partition", || Ok(peers(owner)? < near.len() && peers(other)? < far.len()))?;
    Ok(())
}

pub(crate) fn reconnect(cluster: &Cluster) -> anyhow::Result<()> {
    let all: Vec<usize> = (0..cluster.nodes.len()).collect();
    cluster.divide(&[&all])?;
    cluster.wait_until_linked()?;
    cluster.wait_until_equal().map(drop)
}

/// Books the hour from `start`, in the demo's zone, at both offices. Returns the bookings' titles.
pub(crate) fn book_at_both(
    show: &Show,
    cluster: &Cluster,
    start: DateTime,
    subject: &str,
) -> anyhow::Result<Vec<String>> {
    let (zone, _) = local_day();
    let mut titles = Vec::new();
    for node in offices(cluster) {
        let title = format!("{}'s {subject}", node.name);
        let event = json!({ "@type": "Event", "title": title, "start": start.to_string(), "timeZone": zone, "duration": "PT1H" });
        let body = json!({ "resource": ROOM, "zone": zone, "event": event });
        let made = node.api().send("POST", "/v1/bookings", &body)?;
        show.aside(&format!(
            "{} books the {} for {}: {}",
            node.name,
            ROOM.to_lowercase(),
            start.strftime("%F %H:%M"),
            text(&made["bookings"][0], "state")
        ));
        titles.push(title);
    }
    let [owner, other] = offices(cluster).map(|node| &node.name);
    show.say(&format!(
        "{owner} owns the room, so its booking is settled. {other}'s is tentative until {owner} responds."
    ));
    Ok(titles)
}

/// Waits until these bookings are decided. Shows and returns the state of each at both offices.
pub(crate) fn show_decisions(
    show: &Show,
    cluster: &Cluster,
    titles: &[String],
) -> anyhow::Result<Vec<[String; 2]>> {
    let [owner, other] = offices(cluster);
    let mut states: Vec<[String; 2]> = Vec::new();
    wait_for("the bookings to be decided", || {
        let list = |node: &Node| node.api().get("/v1/bookings?limit=1000");
        let lists = [list(owner)?, list(other)?];
        states =
            titles.iter().map(|title| lists.each_ref().map(|list| state(list, title))).collect();
        Ok(states.iter().flatten().all(|state| state != "tentative"))
    })?;
    let mut rows = vec![vec![
        "booking".to_owned(),
        format!("at {}", owner.name),
        format!("at {}", other.name),
    ]];
    for (title, [at_owner, at_other]) in titles.iter().zip(&states) {
        rows.push(vec![title.clone(), at_owner.clone(), at_other.clone()]);
    }
    show.table(&rows);
    Ok(states)
}

/// The state of the booking with this title. One that has not arrived at this office counts as tentative.
fn state(list: &Value, title: &str) -> String {
    let mut bookings = list["bookings"].as_array().into_iter().flatten();
    let found = bookings.find(|booking| booking["title"] == title);
    found.map_or_else(|| "tentative".into(), |booking| text(booking, "state"))
}
