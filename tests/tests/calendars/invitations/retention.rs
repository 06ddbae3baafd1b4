//! Mail about erased, expired and imported events.

use std::fs;

use fasti_tests::{Cluster, fasti, has, wait_for};
use serde_json::json;

use super::{ANN, GUEST, Office, STAFF, add_mail, calendar, drain, event, meeting, value};

#[test]
fn an_erased_meeting_is_canceled_and_leaves_no_address() {
    let office = Office::new(&[]);
    let node = office.node();
    office.save(&[meeting("", &[GUEST])]);
    assert!(has(node.dir(), GUEST));
    node.call(&["event", "erase", "meeting", "--yes"]).unwrap();
    wait_for("the address to be gone", || Ok(!has(node.dir(), GUEST))).unwrap();
    assert_eq!(office.methods(GUEST), ["REQUEST", "CANCEL"]);

    // RFC 5546, section 2.1.5: the guest's app ignores a new invitation unless it outranks the cancellation.
    let sequence = || value(&office.last(GUEST), "SEQUENCE").parse::<i64>().unwrap();
    let canceled_at = sequence();
    office.save(&[meeting("", &[GUEST])]);
    assert!(sequence() > canceled_at);
    assert_eq!(value(&office.last(GUEST), "ORGANIZER"), ANN);
}

#[test]
fn an_erased_policy_is_canceled_although_it_had_ended() {
    let office = Office::new(&[&format!("to={STAFF}")]);
    let node = office.node();
    node.api().publish("BAN", "2020-04-01", "Ban on Kim Lee").unwrap();
    drain(node);
    let payload = json!({ "policy_id": "BAN", "end_date": "2020-05-01" });
    let end = json!({ "type": "policy_end", "payload": payload });
    node.api().send("POST", "/v1/publish", &end).unwrap();
    drain(node);
    assert_eq!(office.methods(STAFF), ["REQUEST", "REQUEST"]);

    node.call(&["event", "erase", "policy-BAN", "--yes"]).unwrap();
    wait_for("the cancellation", || Ok(office.methods(STAFF).len() == 3)).unwrap();
    let cancellation = office.last(STAFF);
    assert_eq!(value(&cancellation, "METHOD"), "CANCEL");
    assert!(!cancellation.contains("Kim Lee"), "{cancellation}");
}

/// RFC 5546, section 3.2.5: attendees keep a meeting until its organizer sends them a `CANCEL`.
#[test]
fn an_import_that_cancels_a_meeting_withdraws_only_the_invitations_that_were_mailed() {
    for was_mailed in [true, false] {
        let office = Office::new(&[]);
        let import = |lines: &str| {
            let file = calendar(&[meeting(lines, &[GUEST])]);
            let headers = [("content-type", "application/octet-stream")];
            let response =
                office.node().api().ask("POST", "/v1/import/events", &headers, &file).unwrap();
            assert_eq!(response.status, 200, "{}", response.body);
            drain(office.node());
        };
        import("");
        if was_mailed {
            office.send("PATCH", &json!({ "fasti:invite": null }));
        }

        import("SEQUENCE:5\nSTATUS:CANCELLED\n");
        assert_eq!(office.node().api().get("/v1/events/meeting").unwrap()["status"], "cancelled");
        let expected: &[&str] = if was_mailed { &["REQUEST", "CANCEL"] } else { &[] };
        assert_eq!(office.methods(GUEST), expected);
    }
}

#[test]
#[ignore = "needs libfaketime"]
fn an_expired_meeting_sends_no_mail_unlike_an_erased_one_and_neither_leaves_an_address() {
    let clock = tempfile::NamedTempFile::new().unwrap();
    fs::write(clock.path(), "+0").unwrap();
    let program = fasti()
        .with_env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1")
        .with_env("FAKETIME_TIMESTAMP_FILE", clock.path().to_str().unwrap())
        .with_env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    let mut cluster = Cluster::found(&program, "Denver").unwrap();
    let node = &mut cluster.nodes[0];
    let sink = add_mail(node, &[]);
    for path in ["/v1/events/expired", "/v1/events/erased"] {
        node.api().send("PUT", path, &event(&[GUEST])).unwrap();
    }
    drain(node);
    node.stop().unwrap();
    fs::write(clock.path(), "+11y").unwrap();
    node.start().unwrap();
    node.call(&["event", "erase", "erased", "--yes"]).unwrap();
    node.call(&["retention", "default", "1y", "--yes"]).unwrap();
    wait_for("the expiry", || {
        Ok(node.api().get("/v1/events?include_private=true")?["events"][0].is_null())
    })
    .unwrap();
    drain(node);
    let mails = sink.invitations_to(GUEST);
    assert_eq!(mails.len(), 3);
    assert_eq!([value(&mails[2], "METHOD"), value(&mails[2], "UID")], ["CANCEL", "erased"]);
    wait_for("the address to be gone", || Ok(!has(node.dir(), GUEST))).unwrap();
}
