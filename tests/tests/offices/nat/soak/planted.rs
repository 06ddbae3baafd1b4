//! Planted errors, which show that each of the soak test's requirements can fail.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;
use std::time::{Duration, Instant};

use fasti_tests::netns;
use serde_json::{Value, json};

use super::alerts::{Alert, false_alerts, missing_alerts};
use super::audit::{Booking, Holdings, Slots, divergence};
use super::faults::{self, Fault};
use super::load::{Effect, Write};
use super::monitors::{Truth, View};
use super::network::{Network, ONE_HUB};
use super::report::{Report, Requirement};
use super::run::Run;
use super::usage::Usage;

#[test]
#[ignore = "needs root, ip, nft, libfaketime, Python and Prometheus"]
fn slow_real_errors_are_found() {
    use Requirement::*;
    let mut run = Run::start(Network::new(&ONE_HUB), 1, Report::new());
    let mut expected = BTreeSet::new();

    // Denver's system loses a row.
    run.load.publish_large_policy(run.network.host("Austin"));
    run.await_convergence(Instant::now());
    run.audit();
    assert_eq!(run.report.violated(), expected);
    let delete =
        "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript('DELETE FROM events')";
    let database = run.network.host("Denver").office.dir.with_extension("sqlite");
    netns::run(Command::new("python3").args(["-c", delete]).arg(database)).unwrap();
    run.audit();
    expected.insert(EqualReceivers);
    assert_eq!(run.report.violated(), expected);

    // Erie is cut off, and the run believes that the network is healthy. Erie's write therefore never arrives.
    faults::cut_off(&run.network, &["Erie"], 0);
    run.load.publish_large_policy(run.network.host("Erie"));
    run.await_convergence(Instant::now());
    run.watch_for(Duration::from_secs(20));
    run.audit();
    expected.extend([Convergence, NoLostWrite, EqualOffices, Monitors, Alerts]);
    assert_eq!(run.report.violated(), expected);

    // A node ends without the run's knowledge.
    run.network.host("Denver").signal(nix::sys::signal::Signal::SIGKILL);
    run.watch_for(Duration::from_secs(10));
    expected.insert(NoCrash);
    assert_eq!(run.report.violated(), expected);
}

#[test]
fn a_seed_fixes_the_faults() {
    let round = |seed| format!("{:?}", Fault::round(&mut fastrand::Rng::with_seed(seed)));
    assert_eq!(round(1), round(1));
    assert_ne!(round(1), round(2));
}

#[test]
fn a_lost_value_approval_or_booking_is_found() {
    let holdings = Holdings {
        events: [("A".into(), json!({ "event": { "title": "Old" } }))].into(),
        ..Holdings::default()
    };
    let is_lost = |uid: &str, effect| {
        !holdings.lost_writes(&[Write { office: "Erie", uid: uid.into(), effect }]).is_empty()
    };
    let title = |title: &str| Effect::Value { pointer: "/title".into(), value: json!(title) };

    assert!(!is_lost("A", title("Old")));
    assert!(is_lost("A", title("New")));
    assert!(is_lost("B", title("Old")));
    assert!(is_lost("A", Effect::Approval { entry: "3f9c".into() }));
    assert!(is_lost("A", Effect::Booking));
}

#[test]
fn a_slot_with_two_holders_or_none_is_found() {
    let booking = |uid: &str, state: &str| {
        BTreeMap::from([(uid.to_owned(), Booking { slot: "Oak at 9".into(), state: state.into() })])
    };
    let mut slots = Slots::default();
    assert!(slots.double_bookings(&booking("A", "settled")).is_empty());
    assert!(slots.double_bookings(&booking("B", "tentative")).is_empty());
    assert_eq!(slots.double_bookings(&booking("B", "settled")).len(), 1);

    let holdings = |state| Holdings { bookings: booking("A", state), ..Holdings::default() };
    assert!(holdings("settled").unfilled_slots().is_empty());
    assert_eq!(holdings("tentative").unfilled_slots().len(), 1);
}

#[test]
fn different_heads_and_waiting_deliveries_are_found() {
    let good = json!({
        "frontier": "f1",
        "automerge": { "state": "current", "heads": ["h1"] },
        "deliveries": { "pending": 0, "dead": 0 },
    });
    assert_eq!(divergence(&[("Austin", good.clone()), ("Erie", good.clone())]), None);

    for (pointer, value) in [
        ("/frontier", json!("f2")),
        ("/automerge/heads", json!(["h2"])),
        ("/automerge/state", json!("updating")),
        ("/deliveries/pending", json!(1)),
        ("/deliveries/dead", json!(1)),
    ] {
        let mut bad = good.clone();
        *bad.pointer_mut(pointer).unwrap() = value;
        assert!(divergence(&[("Austin", good.clone()), ("Erie", bad)]).is_some(), "{pointer}");
    }
}

/// Austin's monitors, which all report that Erie is unreachable.
fn erie_is_unreachable() -> View {
    let member =
        |name: &str| json!({ "name": name, "self": name == "Austin", "connected": name != "Erie" });
    let peers = json!({ "id": "peers", "status": "warning", "summary": "Unreachable: Erie." });
    View {
        office: "Austin",
        status: json!({ "members": (["Austin", "Denver", "Erie"].map(member)) }),
        doctor: json!({ "checks": [peers] }),
        metrics: "fasti_member_connected{office=\"Erie\"} 0\n".into(),
    }
}

#[test]
fn monitors_that_name_the_wrong_office_are_found() {
    let view = erie_is_unreachable();
    assert!(view.false_claims(&Truth::Down("Erie")).is_empty());
    assert!(view.omissions(&Truth::Down("Erie")).is_empty());

    // Once each for the status, the doctor and the metrics.
    assert_eq!(view.false_claims(&Truth::Down("Denver")).len(), 3);
    assert_eq!(view.omissions(&Truth::Down("Denver")).len(), 3);
}

#[test]
fn monitors_that_miss_a_stall_or_a_wrong_clock_are_found() {
    let view = erie_is_unreachable();
    let stalled = Truth::Stalled { office: "Erie", neighbors: vec!["Austin"] };
    assert_eq!(view.omissions(&stalled), ["Austin does not mention the MTU"]);
    let wrong_clock = Truth::WrongClock { office: "Erie", neighbors: vec!["Austin"] };
    assert_eq!(view.omissions(&wrong_clock), ["Austin passes the check clock"]);
}

#[test]
fn a_lagging_office_that_blames_its_hub_is_found() {
    let members = [
        json!({ "name": "Austin", "connected": true, "behind": 90 }),
        json!({ "name": "Erie", "self": true, "up_to_date": true }),
    ];
    let status = json!({ "awaited": 80, "members": members });
    let view = View { office: "Erie", status, doctor: Value::Null, metrics: String::new() };
    assert_eq!(view.false_claims(&Truth::CatchingUp("Erie")).len(), 2);
}

#[test]
fn missing_and_misplaced_alerts_are_found() {
    let firing = [Alert {
        name: "FastiNodeDown".into(),
        instance: "Erie".into(),
        check: None,
        office: None,
    }];
    let missing = missing_alerts(&Truth::Down("Erie"), &["Austin", "Erie"], &firing);
    assert_eq!(missing, ["FastiCheckFails(peers) at Austin does not fire"]);

    assert!(false_alerts(&Truth::Down("Erie"), &firing).is_empty());
    assert_eq!(false_alerts(&Truth::Down("Austin"), &firing).len(), 1);
    assert_eq!(false_alerts(&Truth::Healthy, &firing).len(), 1);
}

#[test]
fn leaks_and_log_floods_are_found() {
    let usual = Usage { memory_kb: 80_000, descriptors: 30, log_lines: 40 };
    assert!(usual.excesses(usual, 1_000).is_empty());
    for leaking in [
        Usage { memory_kb: 400_000, ..usual },
        Usage { descriptors: 200, ..usual },
        Usage { log_lines: 600, ..usual },
    ] {
        assert_eq!(leaking.excesses(usual, 1_000).len(), 1, "{leaking}");
    }
}
