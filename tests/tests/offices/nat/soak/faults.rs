//! The faults: how each is chosen, injected and healed.

use std::time::{Duration, Instant};

use fastrand::Rng;
use serde_json::json;

use super::monitors::Truth;
use super::network::{Name, Network, Place, THREE_HUBS, TWO_HUBS};
use super::report::{Report, Requirement};
use super::run::Run;

/// A tunnel's MTU. Offices send packets of up to 1,500 bytes.
const TUNNEL_MTU: u16 = 1_400;
/// Longer than the `for` duration of every alert about the network, except the one for an hour's absence.
const HEALTHY_TIME: Duration = Duration::from_secs(75);
/// A new office should compare clocks within one round trip. The rest allows for a busy machine.
const FIRST_CLOCK_CHECK_MAX: Duration = Duration::from_secs(5);

#[derive(Clone, Debug)]
pub(super) enum Fault {
    None,
    /// Packets between these offices and the others vanish.
    SilentDrop(Vec<Name>),
    /// The office can send, but receives nothing.
    InboundDrop(Name),
    /// The office can receive, but nothing that it sends arrives.
    OutboundDrop(Name),
    MtuHole(Name),
    /// The office's line fails for each of these numbers of seconds, and works for three in between.
    Flapping(Name, [u64; 3]),
    NewAddress(Name),
    LostFirewallState(Name),
    Pause(Name),
    Kill(Name),
    WrongClock(Name, &'static str),
    /// The office returns from an absence over a slow line.
    SlowCatchUp(Name),
    /// Each branch reaches only its own hub. Entries still reach every office, so nothing is wrong.
    Regions,
}

impl Fault {
    /// One fault of each kind for [`THREE_HUBS`], in a random order and at random offices.
    pub(super) fn round(rng: &mut Rng) -> Vec<Self> {
        let names = THREE_HUBS.offices.iter().map(|(Place::Hub(name) | Place::Branch(name))| *name);
        let names: Vec<Name> = names.collect();
        let mut office_rng = rng.fork();
        let mut office = || *office_rng.choice(&names).unwrap();

        // With a hub among them, two offices reach each other.
        let mut group = vec![office(), *rng.choice(&names[..3]).unwrap()];
        group.truncate(rng.usize(1..=2));
        group.dedup();

        let mut faults = vec![
            Self::SilentDrop(group),
            Self::InboundDrop(office()),
            Self::OutboundDrop(office()),
            Self::MtuHole(office()),
            Self::Flapping(office(), std::array::from_fn(|_| rng.u64(2..16))),
            Self::NewAddress(office()),
            Self::LostFirewallState(office()),
            Self::Pause(office()),
            Self::Kill(office()),
            Self::WrongClock(office(), rng.choice(["+10m", "-10m", "+3d", "-2d"]).unwrap()),
            Self::SlowCatchUp(office()),
            Self::Regions,
        ];
        rng.shuffle(&mut faults);
        faults
    }

    pub(super) fn truth(&self, network: &Network) -> Truth {
        match *self {
            Self::None | Self::Regions => Truth::Healthy,
            Self::SilentDrop(ref group) => Truth::CutOff(group.clone()),
            Self::InboundDrop(office) | Self::OutboundDrop(office) => Truth::CutOff(vec![office]),
            Self::MtuHole(office) => {
                Truth::Stalled { office, neighbors: network.neighbors(office) }
            }
            Self::Flapping(office, _)
            | Self::NewAddress(office)
            | Self::LostFirewallState(office) => Truth::Unsteady(office),
            Self::Pause(office) | Self::Kill(office) => Truth::Down(office),
            Self::WrongClock(office, _) => {
                Truth::WrongClock { office, neighbors: network.neighbors(office) }
            }
            Self::SlowCatchUp(office) => Truth::CatchingUp(office),
        }
    }

    /// Injects the fault, has the run watch it, and returns at the moment of healing.
    pub(super) fn play(&self, run: &mut Run) {
        match *self {
            Self::None => run.watch_for(HEALTHY_TIME),
            Self::SilentDrop(ref group) => {
                cut_off(&run.network, group, 0);
                run.watch_until_reported();
            }
            Self::InboundDrop(office) => {
                drop_packets(&run.network, &others(&run.network, &[office]), &[office], 0);
                run.watch_until_reported();
            }
            Self::OutboundDrop(office) => {
                drop_packets(&run.network, &[office], &others(&run.network, &[office]), 0);
                run.watch_until_reported();
            }
            Self::MtuHole(office) => {
                cut_off(&run.network, &[office], TUNNEL_MTU);
                publish_on_both_sides(run, office);
                run.watch_until_reported();
            }
            Self::Flapping(office, outages) => {
                for seconds in outages {
                    heal_lines(&run.network);
                    run.watch_for(Duration::from_secs(3));
                    cut_off(&run.network, &[office], 0);
                    run.watch_for(Duration::from_secs(seconds));
                }
            }
            // The nodes must overcome these two by themselves, so the time to converge counts from the change.
            Self::NewAddress(office) => {
                run.network.host_mut(office).uplink.change_address();
                publish_on_both_sides(run, office);
            }
            Self::LostFirewallState(office) => {
                run.network.host_mut(office).uplink.lose_state();
                publish_on_both_sides(run, office);
            }
            Self::Pause(office) => {
                run.network.host_mut(office).set_paused(true);
                run.watch_until_reported();
                run.network.host_mut(office).set_paused(false);
            }
            Self::Kill(office) => {
                run.network.host_mut(office).office.kill();
                run.watch_until_reported();
                run.network.host_mut(office).start();
            }
            Self::WrongClock(office, offset) => {
                run.network.host(office).set_clock(offset);
                run.watch_until_reported();
                run.network.host(office).set_clock("+0");
            }
            Self::SlowCatchUp(office) => catch_up_slowly(run, office),
            Self::Regions => {
                let far_hub = [["Erie", "Boston"], ["Waco", "Boston"]];
                for [branch, hub] in TWO_HUBS.firewalls.iter().chain(&far_hub) {
                    drop_packets(&run.network, &[branch], &[hub], 0);
                    drop_packets(&run.network, &[hub], &[branch], 0);
                }
                run.watch_for(HEALTHY_TIME);
            }
        }
        heal_lines(&run.network);
    }
}

/// Adds an office whose clock is three days ahead. Its three neighbors outvote it, so it must refuse writes.
pub(super) fn join_with_wrong_clock(network: &mut Network, place: Place, report: &mut Report) {
    report.begin("JoinWithWrongClock".into());
    let name = network.admit(place);
    network.host(name).set_clock("+3d");
    network.host_mut(name).start();
    network.wait_for_links(name);

    let host = network.host(name);
    let linked = Instant::now();
    let has_noticed = || host.api.get("/v1/status").unwrap()["clock"]["stops"] == true;
    while !has_noticed() && linked.elapsed() < FIRST_CLOCK_CHECK_MAX {
        std::thread::sleep(Duration::from_millis(200));
    }

    // Until its admission arrives, the node refuses writes for that reason instead.
    let is_admitted = || {
        let status = host.api.get("/v1/status")?;
        Ok(status["members"].as_array().into_iter().flatten().any(|it| it["name"] == name))
    };
    fasti_tests::wait_for("the admission", is_admitted).unwrap();

    let event = json!({ "@type": "Event", "uid": "early", "title": "Early", "start": "2060-01-01T09:00:00" });
    let response = host.api.request("POST", "/v1/events", &event.to_string()).unwrap();
    if !response.text.contains("clock") {
        let finding = format!("{name} answers a write with {}, despite its clock", response.status);
        report.add(Requirement::Monitors, [finding]);
    }
    host.set_clock("+0");
    fasti_tests::wait_for("the corrected clock", || Ok(!has_noticed())).unwrap();
}

/// Drops the packets of more than `bytes` between a group and the other offices.
pub(super) fn cut_off(network: &Network, group: &[Name], bytes: u16) {
    let others = others(network, group);
    drop_packets(network, group, &others, bytes);
    drop_packets(network, &others, group, bytes);
}

fn catch_up_slowly(run: &mut Run, office: Name) {
    run.load.pause();
    run.network.host_mut(office).office.kill();
    let author = run.network.neighbors(office)[0];
    run.load.create_backlog(run.network.host(author));

    run.network.host(office).uplink.slow_down();
    run.network.host_mut(office).start();
    run.watch_catching_up(office);
    run.network.host(office).uplink.speed_up();
}

/// Makes sure that data has to cross the office's line in both directions.
fn publish_on_both_sides(run: &Run, office: Name) {
    for author in [office, run.network.neighbors(office)[0]] {
        run.load.publish_large_policy(run.network.host(author));
    }
}

fn drop_packets(network: &Network, senders: &[Name], recipients: &[Name], bytes: u16) {
    for recipient in recipients {
        for sender in senders {
            network.host(recipient).uplink.drop_packets(&network.host(sender).uplink, bytes);
        }
    }
}

fn heal_lines(network: &Network) {
    for host in &network.hosts {
        host.uplink.heal();
    }
}

fn others(network: &Network, group: &[Name]) -> Vec<Name> {
    network.names().into_iter().filter(|name| !group.contains(name)).collect()
}
