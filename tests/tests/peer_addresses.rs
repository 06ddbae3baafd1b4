//! `fasti member address`: its output and its errors. `nat::moving` tests its effect.
#![allow(clippy::unwrap_used)]

use fasti_tests::{Cluster, fasti, refuses, says};

#[test]
fn addresses_are_validated_replaced_and_cleared() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let (denver, boston) = (cluster.nodes[0].dir(), cluster.nodes[1].dir());
    let call = |args: &[&str]| says(denver, &[&["member", "address", "Boston"], args].concat());
    assert!(call(&["localhost:1"]).contains("/dns/localhost/tcp/1"));
    call(&["127.0.0.1:2", "/ip4/127.0.0.1/tcp/3/tls/ws"]);

    let own = fasti_node::NodeFile::read(denver).unwrap().listen.remove(0);
    for (args, expected) in [
        (&["Boston", "boston.example.org"][..], "expected HOST:PORT"),
        (&["Boston", "127.0.0.1:4", "/ip4/127.0.0.1/udp/5"], "/ip4/127.0.0.1/udp/5"),
        (&["Boston", &own], "the ID of another office"),
        (&[&["Boston"][..], &["127.0.0.1:6"; 5]].concat(), "at most 4"),
        (&["Denver", "127.0.0.1:7"], "this node's own office"),
        (&["Reno", "127.0.0.1:8"], "member \"Reno\" not found"),
    ] {
        refuses(denver, &[&["member", "address"], args].concat(), expected);
    }
    let shown = call(&[]);
    let addresses: Vec<_> = shown.split_whitespace().filter(|word| word.starts_with('/')).collect();
    assert_eq!(addresses, ["/ip4/127.0.0.1/tcp/2", "/ip4/127.0.0.1/tcp/3/tls/ws"]);
    assert!(says(denver, &["audit"]).contains("set the addresses of office \"Boston\""));

    call(&[&fasti_node::NodeFile::read(boston).unwrap().listen[0]]);
    assert!(call(&["--clear"]).contains("only at the addresses that it announced"));
}
