//! A node that runs out of file descriptors.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::net::TcpStream;

use fasti_node::NodeFile;
use fasti_tests::{Cluster, fasti, wait_for};
use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};

const WARNINGS: [&str; 2] = ["cannot accept HTTP connections", "a peer listener reported an error"];

#[test]
fn each_listener_warns_once_and_recovers() {
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let node = &cluster.nodes[0];
    let http = node.api().address().0.trim_start_matches("http://").to_owned();
    let file = NodeFile::read(node.dir()).unwrap();
    let peer_port: u16 = file.listen[0].split('/').nth(4).unwrap().parse().unwrap();
    let log = || fs::read_to_string(node.log()).unwrap();

    let pid = Pid::from_raw(node.pid().unwrap() as i32);
    let none = Rlimit { current: Some(0), ..getrlimit(Resource::Nofile) };
    let usual = prlimit(pid, Resource::Nofile, none).unwrap();
    let _waiting = [TcpStream::connect(http), TcpStream::connect(("127.0.0.1", peer_port))]
        .map(Result::unwrap);
    wait_for("both warnings", || Ok(WARNINGS.iter().all(|text| log().contains(text)))).unwrap();
    // Each listener retries ten times meanwhile.
    std::thread::sleep(std::time::Duration::from_secs(1));

    prlimit(pid, Resource::Nofile, usual).unwrap();
    node.call(&["status"]).unwrap();
    assert_eq!(WARNINGS.map(|text| log().matches(text).count()), [1, 1], "{}", log());
}
