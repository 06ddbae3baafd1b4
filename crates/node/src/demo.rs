//! `fasti demo`: a core platform and its offices, as real processes on this machine. It follows one policy from its publication,
//! through a partition and a crash, to the compliance report. `--all` adds a system's outage, meetings and approvals.
//!
//! The *core platform* is the founding office, and always `cluster.nodes[0]`. Each step of the story is an act, which checks its own
//! result and prints through [`Show`]. `--keep` leaves the nodes running, with sample data and a menu.

mod acts;
mod client;
pub(crate) mod controls;
mod document;
mod heads;
mod meeting;
mod menu;
mod partition;
mod people;
mod report;
mod room;
mod show;
mod systems;
mod week;

use std::io::IsTerminal as _;

use crate::args::DemoArgs;
use crate::cluster::{Cluster, Fasti};

use show::Show;
use systems::Systems;

/// Set in the environment of what the demo starts: a program that is only the demo then acts as `fasti`, and its node has the
/// demo's [`controls`].
pub(crate) const AS_FASTI: &str = "FASTI_IN_DEMO";

/// Plays the acts. Fails if nodes end with different frontiers, or anything was lost.
pub(crate) fn play(args: &DemoArgs, json: bool) -> anyhow::Result<()> {
    let mut show = Show::new(json);
    let names = names(args.offices);
    let (zone, _) = week::local_day();
    let fasti =
        Fasti::myself(AS_FASTI)?.with_env("FASTI_FAULTS", "1").with_env("FASTI_TIME_ZONE", &zone);

    let mut cluster = acts::start(&mut show, &fasti, &names)?;
    let mut systems = Systems::start(&show, &cluster)?;
    acts::publish(&mut show, &cluster)?;
    systems.show(&mut show, &cluster)?;
    partition::play(&mut show, &cluster)?;
    document::play(&mut show, &cluster)?;
    room::play(&mut show, &cluster)?;
    acts::kill_in_a_burst(&mut show, &mut cluster)?;
    report::play(&mut show, &cluster)?;
    // Programs expect the fields of every act.
    let is_whole = args.all || json;
    if is_whole {
        systems.stop_one(&mut show, &cluster)?;
        meeting::move_one(&mut show, &cluster)?;
        meeting::play(&mut show, &cluster)?;
    }

    show.section("Final check");
    let equal = acts::compare(&mut show, &cluster, is_whole)?;
    let complete = systems.compare(&mut show, &cluster, is_whole)?;

    if args.keep {
        systems.replace_with_folders(&cluster)?;
        week::fill(&cluster)?;
        menu::show_pages(&mut show, &cluster)?;
        people::add(&mut show, &cluster)?;
        if !json && std::io::stdin().is_terminal() && std::io::stdout().is_terminal() {
            menu::run(&mut show, &cluster)?;
        }
    }
    finish(&mut show, cluster, args.keep);
    show.done();
    anyhow::ensure!(
        equal && complete,
        "the nodes or their external systems ended with different data; see the output above"
    );
    Ok(())
}

fn finish(show: &mut Show, mut cluster: Cluster, keep: bool) {
    if !keep {
        for node in &mut cluster.nodes {
            if let Err(error) = node.stop() {
                show.say(&format!("{error:#}"));
            }
        }
        return;
    }
    let nodes = Vec::from_iter(cluster.nodes.iter().map(|node| show::KeptNode {
        name: node.name.clone(),
        dir: node.dir().to_owned(),
        pid: node.pid(),
    }));
    let root = cluster.keep();
    show.kept(&root, &nodes);
}

fn names(offices: u8) -> Vec<String> {
    const KNOWN: [&str; 8] =
        ["Denver", "Boston", "Austin", "Seattle", "Chicago", "Atlanta", "Miami", "Portland"];
    let name = |at: usize| {
        KNOWN.get(at).map_or_else(|| format!("Office {}", at + 1), |name| (*name).to_owned())
    };
    std::iter::once("Core platform".to_owned()).chain((0..usize::from(offices)).map(name)).collect()
}
