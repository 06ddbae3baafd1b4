//! Stories of links: how they come up, carry frames, break and heal.

#![allow(clippy::unwrap_used)]

use crate::common;

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;
use std::time::{Duration, Instant};

use bytes::Bytes;
use common::{Node, TCP, chooser_and_follower, config, eventually, linked, office, pair};
use fasti_net::{Config, DownReason, Event, Lane, Limits, SendError, StartError, start};
#[cfg(target_os = "linux")]
use libp2p::multiaddr::Protocol;

#[tokio::test(flavor = "multi_thread")]
async fn frames_arrive_in_order() {
    let (mut a, mut b) = pair().await;
    for n in 0..500 {
        a.push(&b, format!("push {n}"));
    }
    for n in 0..500 {
        assert_eq!(b.frame().await, (Lane::Push, format!("push {n}").into_bytes()));
    }
    let range = |n: u8| Bytes::from(vec![n; 200_000]);
    let sender = tokio::spawn({
        let (handle, to) = (b.handle.clone(), a.id);
        async move {
            for n in 0..20 {
                handle.sync(to, range(n)).await.unwrap();
            }
        }
    });
    for n in 0..20 {
        assert_eq!(a.frame().await, (Lane::Sync, range(n).to_vec()));
    }
    sender.await.unwrap();
    let counters = b.handle.counters();
    assert_eq!((counters.sync.frames_out, counters.push.frames_in, counters.links), (20, 500, 1));
    assert!(counters.sync.bytes_out < 100_000, "compressed: {counters:?}");
}

/// On Linux all of 127.0.0.0/8 is this machine.
#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn those_who_connect_and_say_nothing_lock_no_member_out() {
    link_past_idle_connections().await;
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
#[ignore = "benchmark"]
async fn measure_time_to_link_past_idle_connections() {
    let took = link_past_idle_connections().await;
    println!("{took:?}");
    assert!(took < Duration::from_secs(7));
}

#[cfg(target_os = "linux")]
async fn link_past_idle_connections() -> Duration {
    let mut a = Node::start(1, &[TCP]).await;
    let port = a.addresses[0].iter().find_map(|part| match part {
        Protocol::Tcp(port) => Some(port),
        _ => None,
    });
    let at = std::net::SocketAddr::from(([127, 0, 0, 1], port.unwrap()));
    let mut silent = Vec::new();
    for _ in 0..300 {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.2:0".parse().unwrap()).unwrap();
        silent.push(socket.connect(at).await);
    }
    let mut b = Node::start(2, &[TCP]).await;
    a.know(&[(b.id, &[])]);
    let start = Instant::now();
    b.know(&[(a.id, &a.addresses)]);
    linked(&mut a, &mut b).await;
    let took = start.elapsed();
    assert!(silent.iter().all(Result::is_ok));
    let is_open = |stream: &tokio::net::TcpStream| {
        stream.try_read(&mut [0]).is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    };
    assert!(
        silent.iter().flatten().any(is_open),
        "the link waited for idle connections to time out"
    );
    took
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stranger_is_refused_and_knows_it() {
    let mut a = Node::start(1, &[TCP]).await;
    let mut b = Node::start(2, &[TCP]).await;
    a.know(&[]);
    b.know(&[(a.id, &a.addresses)]);
    eventually(|| a.handle.counters().refused >= 2).await;
    assert_eq!((a.handle.counters().links, b.handle.counters().links), (0, 0));
    assert!(a.events.try_recv().is_err(), "and the consumer hears nothing of it");
    for _ in 0..2 {
        let refused = |event| if let Event::Refused { peer } = event { Some(peer) } else { None };
        assert_eq!(b.until(refused).await, a.id);
    }
    // Who is merely away refuses nobody.
    a.handle.shutdown().await;
    let failures = b.handle.counters().dial_failures;
    eventually(|| b.handle.counters().dial_failures > failures).await;
    while b.events.try_recv().is_ok() {}
    eventually(|| b.handle.counters().dial_failures > failures + 2).await;
    assert!(b.events.try_recv().is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_tells_where_else_it_listens() {
    let mut a = Node::start(1, &[TCP]).await;
    let b = Node::start(2, &[TCP, TCP]).await;
    b.know(&[(a.id, &a.addresses)]);
    a.know(&[(b.id, &[])]);
    // Often before the link is up.
    let found = a.until(|event| match event {
        Event::Discovered { peer, addresses } => Some((peer, addresses)),
        _ => None,
    });
    let (peer, addresses) = found.await;
    assert_eq!((peer, addresses.len()), (b.id, b.addresses.len()), "{addresses:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs unshare, ip and user namespaces"]
async fn members_find_each_other_on_a_lan() {
    // Multicast DNS uses every interface but loopback, so the test runs itself again on a LAN of its own.
    const LAN: &str = "ip link set lo up && ip link add lan type veth peer name far && ip link set far up \
        && ip addr add 192.0.2.1/24 dev lan && ip link set lan up && ip route add default dev lan";
    if std::env::var_os("FASTI_TEST_LAN").is_none() {
        let script = format!(r#"{LAN} && exec "$0" "$@""#);
        let output = Command::new("unshare")
            .args(["--map-root-user", "--net", "sh", "-c", &script])
            .arg(std::env::current_exe().unwrap())
            .args(["--ignored", "--exact", std::thread::current().name().unwrap()])
            .env("FASTI_TEST_LAN", "1")
            .output()
            .unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains(" 1 passed"), "{output:?}");
        return;
    }
    let anywhere = |seed| Config { mdns: true, ..config(seed, &["/ip4/0.0.0.0/tcp/0"]) };
    let mut a = Node::with(anywhere(1)).await;
    let mut b = Node::with(anywhere(2)).await;
    for (node, other) in [(&a, b.id), (&b, a.id)] {
        node.know(&[(other, &[])]);
        node.handle.neighbours(BTreeMap::from([(other, Vec::new())]));
    }
    linked(&mut a, &mut b).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_member_is_disconnected_at_once() {
    remove_a_member().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "benchmark"]
async fn measure_time_to_disconnect_a_removed_member() {
    let took = remove_a_member().await;
    println!("{took:?}");
    assert!(took < Duration::from_secs(2));
}

async fn remove_a_member() -> Duration {
    let (mut a, mut b) = pair_without_ping_timeout().await;
    let begun = Instant::now();
    a.know(&[]);
    assert_eq!(a.disconnected().await, DownReason::NotAdmitted);
    b.disconnected().await;
    let took = begun.elapsed();
    assert!(matches!(a.handle.sync(b.id, Bytes::new()).await, Err(SendError::Gone(_))));
    took
}

#[tokio::test(flavor = "multi_thread")]
async fn dials_that_cross_leave_one_link_and_lose_nothing() {
    for round in 0..20 {
        let mut a = Node::start(1, &[TCP, TCP]).await;
        let mut b = Node::start(2, &[TCP, TCP]).await;
        a.handle.admit([b.id].into(), BTreeSet::new());
        b.handle.admit([a.id].into(), BTreeSet::new());
        a.want(&[(b.id, &b.addresses)]);
        b.want(&[(a.id, &a.addresses)]);
        // Each sends as soon as it may, whatever becomes of the second connection meanwhile.
        let talk = async |me: &mut Node, you: fasti_net::Key| {
            me.connected().await;
            for n in 0..100 {
                me.handle.push(you, format!("{n}").into());
            }
            for n in 0..100 {
                assert_eq!(me.frame().await.1, format!("{n}").into_bytes());
            }
        };
        let (a_id, b_id) = (a.id, b.id);
        tokio::join!(talk(&mut a, b_id), talk(&mut b, a_id));
        eventually(|| a.handle.counters().open == 1 && b.handle.counters().open == 1).await;
        let (ca, cb) = (a.handle.counters(), b.handle.counters());
        println!("round {round}: {} connections seen", ca.connections.max(cb.connections));
        a.push(&b, "still here");
        b.push(&a, "so am I");
        assert_eq!(b.frame().await.1, b"still here");
        assert_eq!(a.frame().await.1, b"so am I");
    }
}

/// A node that can be killed: its sockets close, and nobody says goodbye.
fn mortal(config: Config) -> (tokio::runtime::Runtime, tokio::task::JoinHandle<Node>) {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let node = runtime.spawn(Node::with(config));
    (runtime, node)
}

async fn killed_and_restarted(survivor: u8, victim: u8) {
    // Time tells nothing here: only that the victim says that it was started anew.
    let never = Duration::from_secs(3600);
    let patient = Config { duplicate_grace: never, ..config(survivor, &[TCP]) };
    let mut a = Node::with(patient).await;
    let (runtime, node) = mortal(config(victim, &[TCP]));
    let mut b = node.await.unwrap();
    a.know(&[(b.id, &b.addresses)]);
    b.know(&[(a.id, &a.addresses)]);
    linked(&mut a, &mut b).await;
    let mut again = config(victim, &[]);
    again.listen = b
        .addresses
        .iter()
        .map(|it| {
            let mut it = it.clone();
            it.pop();
            it
        })
        .collect();
    runtime.shutdown_background();
    drop(b);
    let (runtime, node) = loop {
        let (runtime, node) = mortal(again.clone());
        match node.await {
            Ok(node) => break (runtime, node),
            Err(_) => runtime.shutdown_background(),
        }
    };
    let mut b = node;
    b.know(&[(a.id, &a.addresses)]);
    let begun = Instant::now();
    linked(&mut a, &mut b).await;
    println!("linked again after {:?}", begun.elapsed());
    a.push(&b, "welcome back");
    assert_eq!(b.frame().await.1, b"welcome back");
    runtime.shutdown_background();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_node_is_linked_again() {
    let (chooser, follower) = chooser_and_follower();
    killed_and_restarted(chooser, follower).await;
    killed_and_restarted(follower, chooser).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cut_splits_and_heals() {
    let mut a = Node::start(1, &[TCP, TCP]).await;
    let mut b = Node::start(2, &[TCP, TCP]).await;
    a.know(&[(b.id, &b.addresses)]);
    b.know(&[(a.id, &a.addresses)]);
    linked(&mut a, &mut b).await;
    a.handle.cut([b.id].into());
    assert_eq!(a.disconnected().await, DownReason::NotAdmitted);
    b.disconnected().await;
    // The other side keeps trying, in vain.
    let before = a.handle.counters().refused;
    eventually(|| a.handle.counters().refused > before).await;
    assert_eq!(a.handle.counters().links, 0);
    a.handle.cut(BTreeSet::new());
    linked(&mut a, &mut b).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_queue_drops_and_reports_it_once_drained() {
    let limits = Limits { push_frames_max: 64, events_max: 8, ..Limits::default() };
    let (one, two) = chooser_and_follower();
    let mut a = Node::with(Config { limits: limits.clone(), ..config(one, &[TCP]) }).await;
    let mut b = Node::with(Config { limits, ..config(two, &[TCP]) }).await;
    a.know(&[(b.id, &[])]);
    b.know(&[(a.id, &a.addresses)]);
    linked(&mut a, &mut b).await;
    // Nobody takes B's events: its queue fills, then the stream's window, then A's queue.
    let frame = Bytes::from(vec![1; 16 << 10]);
    let mut slowest = Duration::ZERO;
    let begun = Instant::now();
    while a.handle.counters().dropped_pushes < 100 {
        assert!(begun.elapsed() < common::PATIENCE);
        let one = Instant::now();
        a.handle.push(b.id, frame.clone());
        slowest = slowest.max(one.elapsed());
        tokio::task::yield_now().await;
    }
    println!("{} frames until full; slowest push {slowest:?}", a.handle.counters().push.frames_out);
    assert!(!a.events.try_recv().is_ok_and(|event| matches!(event, Event::Congested { .. })));
    let drain = tokio::spawn(async move { while b.events.recv().await.is_some() {} });
    let from = a.until(|event| match event {
        Event::Congested { peer } => Some(peer),
        Event::Disconnected { .. } => panic!("a slow consumer is no reason to part"),
        _ => None,
    });
    assert_eq!(from.await, office(two));
    drain.abort();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_port_in_use_is_named() {
    let a = Node::start(1, &[TCP]).await;
    let mut taken = a.addresses[0].clone();
    taken.pop();

    let error = start(Config { listen: vec![taken.clone()], ..config(2, &[]) }).await.unwrap_err();
    assert!(matches!(&error, StartError::InUse { address } if *address == taken), "{error}");
    println!("{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shutdown_says_goodbye() {
    shut_down_a_peer().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "benchmark"]
async fn measure_time_to_notice_a_shutdown() {
    let took = shut_down_a_peer().await;
    println!("{took:?}");
    assert!(took < Duration::from_secs(2));
}

async fn shut_down_a_peer() -> Duration {
    let (a, mut b) = pair_without_ping_timeout().await;
    let begun = Instant::now();
    a.handle.shutdown().await;
    b.disconnected().await;
    begun.elapsed()
}

/// Two linked nodes whose disconnection cannot be the result of a timeout.
async fn pair_without_ping_timeout() -> (Node, Node) {
    let patient = |seed| Config { ping_timeout: Duration::from_secs(3600), ..config(seed, &[TCP]) };
    let (mut a, mut b) = (Node::with(patient(1)).await, Node::with(patient(2)).await);
    a.know(&[(b.id, &[])]);
    b.know(&[(a.id, &a.addresses)]);
    linked(&mut a, &mut b).await;
    (a, b)
}
