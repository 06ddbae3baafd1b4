//! Stored responses, personal data, owners of private events, and a large entry.

use std::fs;

use fasti_tests::{Cluster, Dav, Node, fasti, says};
use serde_json::{Value, json};

use super::network::{ANN, BOB, CY, User, case, with};
use crate::common::files::unpack;
use crate::compatibility::upgrade::{releases, tar};

const FIXTURE: &str = "levels/2-meetings.tar.gz";
const TEXT_BYTES: usize = 200_000;

/// `passwords` has one for each user name.
fn apps(node: &Node, passwords: &Value) -> [User; 2] {
    let base = format!("{}/dav/calendars/default/", node.api().address().0);
    [ANN, "cy"].map(|name| User(Dav::new(&base, name, passwords[name].as_str().unwrap())))
}

fn assert_whole(node: &Node, passwords: &Value) {
    let [ann, cy] = apps(node, passwords);
    assert_eq!(ann.responses("meeting", CY), ["ACCEPTED"]);
    assert_eq!(ann.responses("meeting", BOB), ["NEEDS-ACTION"]);
    assert!(cy.text("alone").contains("TRIGGER:-PT15M"));
    assert!(ann.text("alone").contains("SUMMARY:Busy"));
    assert_eq!(cy.read("/v1/me")["sync_only_mine"], true);
    let long = node.api().get("/v1/events/long").unwrap();
    assert_eq!(long["description"].as_str().unwrap().len(), TEXT_BYTES);
}

#[test]
fn the_data_directory_backup_and_bundle_open() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    unpack(&releases().join(FIXTURE), home.path());
    let passwords = serde_json::from_slice(&fs::read(path("passwords")).unwrap()).unwrap();
    let verified = says(home.path(), &["report", "verify", path("bundle").to_str().unwrap()]);
    assert!(verified.contains("approved"), "{verified:.2000}");
    says(&path("restored"), &["restore", path("backup").to_str().unwrap()]);
    for name in ["denver", "restored"] {
        let mut node = Node::new(&fasti(), name, &path(name));
        node.start().unwrap();
        if name == "restored" {
            // Boston is not running.
            node.call(&["restore", "--skip-catch-up"]).unwrap();
        }
        assert_whole(&node, &passwords);
    }
}

#[test]
#[ignore = "writes the fixture if it is missing"]
fn record_this_release_meetings() {
    let archive = releases().join(FIXTURE);
    if archive.exists() {
        return;
    }
    let mut cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let mut passwords = json!({});
    for (office, name) in [(0, ANN), (0, "cy"), (1, BOB)] {
        let user = json!({ "name": name, "role": "editor" });
        let mut added = cluster.nodes[office].api().send("POST", "/v1/users", &user).unwrap();
        passwords[name] = added["password"].take();
    }
    let respond = |node: &Node, attendee: &str| {
        node.call(&["event", "rsvp", "meeting", "accepted", "--attendee", attendee]).unwrap();
    };
    apps(&cluster.nodes[0], &passwords)[0].save("meeting", &case("meeting"));
    cluster.wait_until_equal().unwrap();
    // Only its stamp shows that Bob's response is for the old time.
    cluster.nodes[1].stop().unwrap();
    cluster.nodes[0].call(&["event", "edit", "meeting", "start=2036-03-15T16:00:00"]).unwrap();
    cluster.nodes[0].stop().unwrap();
    cluster.nodes[1].start().unwrap();
    respond(&cluster.nodes[1], BOB);
    cluster.nodes[0].start().unwrap();
    cluster.wait_until_equal().unwrap();

    let (denver, root) = (&cluster.nodes[0], cluster.root().to_owned());
    respond(denver, CY);
    let [_, cy] = apps(denver, &passwords);
    cy.save("alone", &with(&case("alone"), "CLASS:PRIVATE"));
    assert_eq!(cy.api("PATCH /v1/me", &json!({ "sync_only_mine": true })).0, 200);
    let long = json!({ "start": "2036-04-01T09:00:00", "description": "x".repeat(TEXT_BYTES) });
    denver.api().send("PUT", "/v1/events/long", &long).unwrap();
    denver.call(&["policy", "four-eyes", "off"]).unwrap();
    denver.call(&["policy", "approve", "long"]).unwrap();
    cluster.wait_until_equal().unwrap();

    assert_whole(denver, &passwords);
    fs::write(root.join("passwords"), passwords.to_string()).unwrap();
    let bundle = denver.api().bytes("/v1/report?format=bundle").unwrap();
    fs::write(root.join("bundle"), bundle).unwrap();
    denver.call(&["backup", root.join("backup").to_str().unwrap()]).unwrap();
    cluster.nodes[0].stop().unwrap();
    tar("-czf", &archive, &root, &["denver", "backup", "bundle", "passwords"]);
}
