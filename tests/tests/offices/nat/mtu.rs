//! A path that silently drops packets: large ones, as a misconfigured VPN does, or all from one office.

use fasti_tests::netns::inside;
use fasti_tests::wait_for;
use serde_json::Value;

use super::{Office, internet};

const DROP_LARGE_PACKETS: &str = "table ip tunnel {
    chain arriving {
        type filter hook prerouting priority raw
        iifname wan meta length > 1400 drop
    }
}";

impl Office {
    fn peers_check(&self) -> Value {
        let output = self.command(&["doctor", "--json"]).output().unwrap();
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let mut checks = report["checks"].as_array().unwrap().iter();
        checks.find(|check| check["id"] == "peers").unwrap().clone()
    }

    fn run_beside(&self, program: &str, args: &[&str]) {
        let output = inside(&self.namespace, program).args(args).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}

#[test]
#[ignore = "needs root, ip and nft"]
fn a_black_hole_stays_reported_until_the_doctors_remedy_cures_it() {
    let mut internet = internet();
    let root = tempfile::tempdir().unwrap();
    let [mut hub, mut erie] = ["hub", "erie"].map(|name| {
        let (namespace, address) = internet.public(name).unwrap();
        let office = Office::new(&root, name, namespace, &address);
        // One segment in each packet, as on a real wire.
        office.run_beside("ip", &["link", "set", "wan", "gso_max_segs", "1"]);
        office
    });
    hub.call(&["init", "--office", "Hub"]).unwrap();
    hub.start();
    let ticket = hub.call(&["member", "invite", "--office", "Erie"]).unwrap();
    erie.call(&["join", &ticket]).unwrap();
    erie.start();
    hub.wait_for_acknowledgement("Erie");

    erie.run_beside("nft", &[DROP_LARGE_PACKETS]);
    // Random bytes do not compress into a small packet.
    let mut text = [0; 2500];
    getrandom::fill(&mut text).unwrap();
    let text = data_encoding::HEXLOWER.encode(&text);
    let publish =
        ["policy", "publish", "policy_start", "--policy", "LONG", "--start", "2024-04-01"];
    hub.call(
        &[&publish[..], &["--data", &serde_json::json!({ "description": text }).to_string()]]
            .concat(),
    )
    .unwrap();
    for (office, other) in [(&erie, "Hub"), (&hub, "Erie")] {
        wait_for("the stall to show", || Ok(office.member(other)?["stalled"] == true)).unwrap();
    }

    // The finding lasts while the link goes down and comes up again.
    for is_linked in [true, false, true] {
        wait_for("the link to change", || {
            for (office, other) in [(&erie, "Hub"), (&hub, "Erie")] {
                let check = office.peers_check();
                assert_eq!(check["status"], "error", "{check}");
                assert!(check["summary"].to_string().contains(&format!("stalling: {other}.")));
                assert!(check["remedy"].to_string().contains("net.ipv4.tcp_mtu_probing=1"));
            }
            Ok(erie.is_linked("Hub")? == is_linked)
        })
        .unwrap();
    }
    let status = erie.call(&["status"]).unwrap();
    assert!(status.contains("stalling"), "{status}");
    assert_eq!(erie.member("Erie").unwrap()["up_to_date"], false);
    assert!(!erie.has("LONG").unwrap());

    hub.run_beside("sh", &["-c", "echo 1 > /proc/sys/net/ipv4/tcp_mtu_probing"]);
    erie.wait_for_policy("LONG");
    wait_for("the finding to end", || Ok(erie.peers_check()["status"] == "ok")).unwrap();
}

#[test]
#[ignore = "needs root, ip and nft"]
fn the_doctor_names_a_cut_link_that_entries_bypass() {
    let mut internet = internet();
    let root = tempfile::tempdir().unwrap();
    let [mut hub, mut denver, mut erie] = ["hub", "denver", "erie"].map(|name| {
        let (namespace, address) = internet.public(name).unwrap();
        Office::new(&root, name, namespace, &address)
    });
    hub.call(&["init", "--office", "Hub"]).unwrap();
    hub.start();
    for (office, name) in [(&mut denver, "Denver"), (&mut erie, "Erie")] {
        let ticket = hub.call(&["member", "invite", "--office", name]).unwrap();
        office.call(&["join", &ticket]).unwrap();
        office.start();
    }
    erie.wait_for_link("Denver");
    assert_eq!(erie.peers_check()["summary"], "All other offices are reachable.");

    let drop_hub =
        DROP_LARGE_PACKETS.replace("meta length > 1400", &format!("ip saddr {}", hub.address));
    erie.run_beside("nft", &[&drop_hub]);
    for (office, other) in [(&erie, "Hub"), (&hub, "Erie")] {
        let names_it =
            || office.peers_check()["summary"].to_string().contains(&format!("detour: {other}"));
        wait_for("the note", || Ok(names_it())).unwrap();
        assert_eq!(office.peers_check()["status"], "ok");
    }
}
