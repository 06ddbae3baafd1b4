//! An administrator's acts are whole and conditional, and the node says whether its systems are up to date.

use fasti_test_node::TestNode;
use serde_json::{Value, json};

use crate::common::Got;
use crate::common::user::User;

/// Sends a write that depends on an earlier response.
fn send_as_seen(user: &User<'_>, request: &str, seen: &Value, body: &Value) -> Got {
    let etag = format!("\"{}\"", seen["etag"].as_str().unwrap());
    let headers = [("content-type", "application/json"), ("if-match", etag.as_str())];
    user.request(request, &headers, &body.to_string())
}

#[test]
fn the_rules_change_together_or_not_at_all() {
    const EDIT: &str = "PATCH /v1/policy-settings";
    let node = TestNode::start();
    let admin = User::office(&node);
    let read = || admin.get("/v1/policy-settings");
    let wanted = json!({ "time_zone": "Asia/Tokyo", "require_approval": true, "four_eyes": false });

    for colleagues in [
        json!({ "time_zone": "Europe/Berlin" }),
        json!({ "require_approval": true }),
        json!({ "four_eyes": false }),
    ] {
        let seen = read();
        admin.ok(EDIT, colleagues);
        let before = read();
        assert_eq!(send_as_seen(&admin, EDIT, &seen, &wanted).status, 412);
        assert_eq!(read()["etag"], before["etag"]);
    }

    let mistyped =
        json!({ "time_zone": "Asia/Kyoto", "require_approval": false, "four_eyes": true });
    assert_eq!(send_as_seen(&admin, EDIT, &read(), &mistyped).status, 422);
    assert_eq!(admin.get("/v1/status")["four_eyes"], false);

    let all = json!({ "time_zone": "Asia/Tokyo", "require_approval": false, "four_eyes": true });
    let saved = send_as_seen(&admin, EDIT, &read(), &all).json();
    for (name, value) in all.as_object().unwrap() {
        assert_eq!(&saved[name], value, "{name}");
    }
    assert_eq!(admin.get("/v1/status")["four_eyes"], true);
}

#[test]
fn a_release_is_refused_if_a_rule_changed_since_its_preview() {
    const EDIT: &str = "PUT /v1/retention";
    for colleagues in [
        json!({ "calendar": "default", "release": "Audit" }),
        json!({ "calendar": "default", "months": 12 }),
        json!({ "event": "old", "hold": "Appeal" }),
    ] {
        let node = TestNode::start();
        let admin = User::office(&node);
        admin.ok("PUT /v1/events/old", json!({ "start": "2015-04-01T09:00:00" }));
        for reason in ["Audit", "Lawsuit"] {
            admin.ok(EDIT, json!({ "calendar": "default", "hold": reason }));
        }
        let release = json!({ "calendar": "default", "release": "Lawsuit" });
        let preview = || {
            admin.ok(EDIT, json!({ "calendar": "default", "release": "Lawsuit", "dry_run": true }))
        };
        let is_held = || admin.get("/v1/status")["kept"].to_string().contains("Lawsuit");

        let seen = preview();
        admin.ok(EDIT, colleagues);
        assert_eq!(send_as_seen(&admin, EDIT, &seen, &release).status, 412);
        assert!(is_held());

        assert_eq!(send_as_seen(&admin, EDIT, &preview(), &release).status, 204);
        assert!(!is_held());
    }
}

#[test]
fn an_auditors_invitation_has_no_other_role() {
    let node = TestNode::start();
    let admin = User::office(&node);
    for role in ["office", "approver", "admin"] {
        let invitation = json!({ "name": "Reno", "roles": ["auditor", role] });
        assert_eq!(admin.send("POST /v1/invite", invitation).status, 422, "{role}");
    }
    assert_eq!(admin.get("/v1/tickets")["tickets"], json!([]));

    admin.ok("POST /v1/invite", json!({ "name": "Reno", "roles": ["auditor"] }));
}

#[test]
fn a_system_is_up_to_date_only_with_every_unended_policy() {
    let node = TestNode::start_yesterday();
    let admin = User::office(&node);
    let reader = admin.add("rita", "reader");
    admin.publish("TRAVEL", json!({ "start_date": "2020-01-01" }));
    admin.publish("ENDED", json!({ "start_date": "2020-01-01", "end_date": "2020-12-31" }));
    let editor = admin.add("kim", "editor");
    editor.publish("DRAFT", json!({ "start_date": "2130-01-01", "fasti:review": "draft" }));
    node.begin_today();
    let system = || reader.get("/v1/systems")["systems"][0].take();

    let url = "https://hr.example.org/hook";
    admin
        .ok("POST /v1/subscriptions", json!({ "name": "HR", "callback_url": url, "start": "now" }));
    assert_eq!(system()["condition"], "missing");
    assert_eq!(
        system()["missing_policies"],
        json!([{ "policy": "TRAVEL", "uid": "policy-TRAVEL" }])
    );

    admin.ok("POST /v1/subscriptions/HR/replay", json!({ "uid": "policy-TRAVEL" }));
    assert_eq!(system()["condition"], "sending");
    assert_eq!(system()["missing"], 0);

    admin.ok("PATCH /v1/subscriptions/HR", json!({ "paused": true }));
    assert_eq!(system()["condition"], "paused");
}

#[test]
fn the_steps_after_disabling_and_enabling_a_user_have_their_own_codes() {
    let node = TestNode::start();
    let admin = User::office(&node);
    let kim = admin.add("kim", "editor");
    kim.ok("PUT /v1/events/review", json!({ "title": "Review", "start": "2130-04-01T09:00:00" }));

    for (disabled, code) in [(true, "events_left"), (false, "no_password")] {
        let edited = admin.ok("PATCH /v1/users/kim", json!({ "disabled": disabled }));
        assert_eq!(edited["warning_codes"], json!([code]));
    }
}
