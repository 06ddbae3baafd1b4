//! Fuzzes replies to mail invitations (iMIP), from the MIME message to the edited event.

use std::collections::BTreeSet;

use fasti_delivery::apply_mail_reply;
use serde_json::{Value, json};

/// Takes a mail message. Ann was invited by mail and Bob was not, so only Ann's status may change.
pub(crate) fn mail_reply(bytes: &[u8]) {
    let participant = |address: &str| json!({ "sendTo": { "imip": address }, "participationStatus": "needs-action" });
    let before = json!({
        "@type": "Event",
        "uid": "review",
        "title": "Review",
        "start": "2030-04-01T09:00:00",
        "timeZone": "America/Denver",
        "recurrenceRules": [{ "frequency": "weekly" }],
        "participants": {
            "ann": participant("mailto:ann@example.org"),
            "bob": participant("mailto:bob@example.org"),
        },
    });
    let event = before.as_object().expect("an object literal");
    let invited = BTreeSet::from(["ann@example.org".to_owned()]);
    let Some(mut after) = apply_mail_reply(event, bytes, &invited) else { return };

    if let Some(overrides) = after.remove("recurrenceOverrides") {
        for patch in overrides.as_object().expect("overrides are an object").values() {
            let paths: Vec<_> = patch.as_object().expect("a patch is an object").keys().collect();
            assert_eq!(paths, ["participants/ann/participationStatus"]);
        }
    }
    after["participants"]["ann"]["participationStatus"] = json!("needs-action");
    assert_eq!(Value::Object(after), before, "the reply changed more than Ann's status");
}
