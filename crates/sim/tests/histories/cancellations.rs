//! Canceling a draft or a revoked policy discards the work before the cancellation. A later edit is pending.

use serde_json::{Value, json};

use super::run::run;
use super::sample::{confirmed, publish, start};
use super::step::Office::Core;
use super::world::World;

#[test]
fn a_canceled_draft_awaits_approval_only_after_another_edit() {
    for review in ["draft", "proposal"] {
        let mut world = World::new();
        let mut awaits_approval_after = |kind: &str, mut payload: Value| {
            payload["policy_id"] = json!("A");
            let publication = json!({ "type": kind, "payload": payload });
            world.expect(Core.operator(), "POST /v1/publish", &publication);
            world.get(Core.operator(), "/v1/status?policy=A")["policy"]["awaits_approval"] == true
        };

        let terms = json!({ "start_date": "2090-03-01", "fasti:review": review });
        assert!(awaits_approval_after("policy_start", terms), "{review}");
        assert!(awaits_approval_after("policy_update", json!({ "limit": 2 })), "{review}");
        assert!(!awaits_approval_after("policy_cancel", json!({})), "{review}");
        assert!(awaits_approval_after("policy_update", json!({ "limit": 3 })), "{review}");
    }
}

#[test]
fn a_status_or_a_last_day_that_would_not_count_is_refused() {
    let history = [
        start(),
        publish("policy_update", &json!({ "fasti:status": "cancelled" })),
        publish("policy_cancel", &json!({ "end_date": "2090-06-30" })),
        publish("policy_cancel", &json!({})),
        confirmed(publish("policy_update", &json!({ "start_date": "2090-04-10" }))),
    ];
    let outcome = run(&history, None);
    assert_eq!(outcome.findings.found, []);
    assert_eq!(outcome.statuses()[1..], [422, 422, 201, 201]);
}
