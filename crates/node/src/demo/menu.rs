//! The menu that follows the demo. A user can repeat a partition, a conflict or competing bookings while watching the
//! offices' web UIs.

use std::io::{BufRead as _, Write as _};

use anyhow::Context as _;
use jiff::ToSpan as _;
use serde_json::json;

use super::acts::{POLICY, UID, edit, text};
use super::room;
use super::show::Show;
use crate::cluster::{Cluster, Node};

/// The menu's keys and their descriptions.
const KEYS: [(&str, &str); 6] = [
    ("d", "disconnect: partition the network between the two offices"),
    ("c", "conflict: edit a policy's title at both offices while they are disconnected"),
    ("b", "book: book the same room and hour at both offices while they are disconnected"),
    ("h", "heal: reconnect all offices and show the result"),
    ("l", "links: print new login links (each works once)"),
    ("q", "quit: leave the nodes running (Ctrl-C stops them)"),
];

/// The titles that the two offices give the policy in a conflict. Conflicts alternate between the pairs.
const RIVAL_TITLES: [[&str; 2]; 2] = [
    ["Youth Sports Grants", "Youth Athletics Funding"],
    ["Junior Sports Funding", "Youth Sports Support"],
];

/// Prints a login link to each office's web UI.
pub(crate) fn show_pages(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    show.section("Open the web UIs of two offices side by side");
    let late = &cluster.nodes.last().context("no nodes")?.name;
    show.say(&format!(
        "All offices are in sync. {late} is overdue on Background Checks for Coaches."
    ));
    show.say("An amendment to Park Hours awaits approval at the core platform.");
    show.say("Each link opens the Network view, where you can move a date at a disconnected office, or break a system.");
    say_links(show, cluster)
}

fn say_links(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let mut rows = vec![["office", "login link"].map(String::from).to_vec()];
    let mut pages = Vec::new();
    for node in &cluster.nodes {
        let url = page(node)?;
        rows.push(vec![node.name.clone(), url.clone()]);
        pages.push(json!({ "office": node.name, "url": url }));
    }
    show.table(&rows);
    show.fact("pages", pages);
    Ok(())
}

/// A link that logs in once, and opens the Network view on the demo's policy.
fn page(node: &Node) -> anyhow::Result<String> {
    let answer = node.api().send("POST", "/v1/session/link", &json!({}))?;
    let path = answer["path"].as_str().context("the response has no login link")?;
    Ok(format!("{}{path}/network/{UID}", node.api().address().0))
}

/// Runs the user's choices until `q` or the end of input, which also reconnects the offices.
pub(crate) fn run(show: &mut Show, cluster: &Cluster) -> anyhow::Result<()> {
    let scenario = &mut Scenario {
        cluster,
        is_partitioned: false,
        round: 0,
        conflicts: 0,
        booked: Vec::new(),
    };
    show.section(&format!(
        "Try a scenario with {} and {}",
        scenario.one().name,
        scenario.other().name
    ));
    say_keys(show);
    let mut lines = std::io::stdin().lock().lines();
    loop {
        anstream::print!("   d c b h l q > ");
        std::io::stdout().flush()?;
        let key = lines.next().transpose()?.unwrap_or_else(|| "q".into());
        let done = match key.trim() {
            "d" => scenario.divide(show),
            "c" => scenario.conflict(show),
            "b" => scenario.book(show),
            "h" => scenario.heal(show),
            "l" => say_links(show, cluster),
            "q" if scenario.is_partitioned => scenario.heal(show),
            "q" => Ok(()),
            "" => continue,
            _ => {
                say_keys(show);
                continue;
            }
        };
        // A step can fail because the user has changed something in a web UI, so the menu continues.
        if let Err(error) = done {
            show.verdict(false, &format!("{error:#}"));
        }
        if key.trim() == "q" {
            return Ok(());
        }
    }
}

fn say_keys(show: &Show) {
    for (key, text) in KEYS {
        show.say(&format!("{key}  {text}"));
    }
}

/// The state of the menu's two offices, which a partition can separate.
struct Scenario<'a> {
    cluster: &'a Cluster,
    is_partitioned: bool,
    /// The number of conflicts and bookings so far. It gives each booking an hour of its own.
    round: i32,
    /// The number of conflicts so far.
    conflicts: usize,
    /// The titles of bookings that were made since the sides were linked.
    booked: Vec<String>,
}

impl<'a> Scenario<'a> {
    /// The room's owner, which stays connected to the core platform.
    fn one(&self) -> &'a Node {
        room::offices(self.cluster)[0]
    }

    fn other(&self) -> &'a Node {
        room::offices(self.cluster)[1]
    }

    fn divide(&mut self, show: &Show) -> anyhow::Result<()> {
        if self.is_partitioned {
            show.say("The offices are already disconnected. Enter h to reconnect them.");
            return Ok(());
        }
        room::divide(self.cluster)?;
        self.is_partitioned = true;
        show.say(&format!(
            "The core platform and {} are on one side, and {} is on the other.",
            self.one().name,
            self.other().name
        ));
        show.say("Each web UI shows which offices are offline. Changes stay on their side until you reconnect.");
        Ok(())
    }

    fn conflict(&mut self, show: &Show) -> anyhow::Result<()> {
        self.start_round(show)?;
        self.conflicts += 1;
        let titles = RIVAL_TITLES[self.conflicts % RIVAL_TITLES.len()];
        for (node, title) in [self.one(), self.other()].into_iter().zip(titles) {
            edit(show, node, &json!({ "title": title }))?;
        }
        show.say(&format!("Each web UI shows its own title for policy {POLICY}. After you enter h, both show the same title"));
        show.say("and a conflict that you can resolve at either office.");
        Ok(())
    }

    fn book(&mut self, show: &Show) -> anyhow::Result<()> {
        self.start_round(show)?;
        // Each round takes the next hour from 09:00 to 17:00, starting tomorrow.
        let days_ahead = (self.round - 1) / 8 + 1;
        let hour = (self.round - 1) % 8 + 9;
        let (_, today) = super::week::local_day();
        let day = today.checked_add(days_ahead.days())?;
        let start = day.at(hour.try_into()?, 0, 0, 0);
        let subject = format!("meeting {}", self.round);
        self.booked.extend(room::book_at_both(show, self.cluster, start, &subject)?);
        show.say("After you enter h, both web UIs show it as displaced, with the room's next free times.");
        Ok(())
    }

    fn heal(&mut self, show: &Show) -> anyhow::Result<()> {
        room::reconnect(self.cluster)?;
        self.is_partitioned = false;
        let booked = std::mem::take(&mut self.booked);
        let title =
            |node: &Node| anyhow::Ok(text(&node.api().event(UID)?.context("no policy")?, "title"));
        show.say(&format!(
            "All offices are connected. The policy's title is {:?} everywhere.",
            title(self.one())?
        ));
        if !booked.is_empty() {
            room::show_decisions(show, self.cluster, &booked)?;
        }
        let conflicts = self.one().api().get("/v1/conflicts")?;
        let conflicts = conflicts["conflicts"].as_array().map_or(0, Vec::len);
        show.say(&format!(
            "Both web UIs show the same data. Open conflicts: {conflicts}. Resolving one clears it at both offices."
        ));
        Ok(())
    }

    /// Counts a round, and partitions the offices if they are connected.
    fn start_round(&mut self, show: &Show) -> anyhow::Result<()> {
        self.round += 1;
        if self.is_partitioned { Ok(()) } else { self.divide(show) }
    }
}
