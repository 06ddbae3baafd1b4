//! Steps for handwritten histories of policy A.

use jiff::ToSpan as _;
use serde_json::{Value, json};

use super::passages::{LIST, TEXT};
use super::step::Office::{Core, Denver};
use super::step::{
    Actor, Answer, FIRST_DAY, Format, Office, Revision, Step, User, Version, Writer, ZONE,
};

pub(crate) fn start() -> Step {
    publish(
        "policy_start",
        &json!({
            "title": "Travel", "start_date": "2090-03-01", "limit": 1, TEXT: "Preamble. Procedure. Exceptions.",
            LIST: ["a", "b", "c"],
            "fasti:meeting": { "time": "09:00", "timeZone": ZONE, "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=TU" },
        }),
    )
}

pub(crate) fn update(fields: &Value) -> Step {
    publish("policy_update", fields)
}

pub(crate) fn publish(kind: &'static str, fields: &Value) -> Step {
    Step::Publish { by: bob(Core), policy: "A", kind, fields: fields.as_object().unwrap().clone() }
}

/// Ann at Denver reads the policy, and approves all of it.
pub(crate) fn approve() -> Step {
    Step::AfterReading(Box::new(decide(Actor(Denver, User::Ann), "approve")))
}

/// The writer means the step's surprising effects.
pub(crate) fn confirmed(step: Step) -> Step {
    Step::IfAsked(Answer::Confirm, Box::new(step))
}

pub(crate) fn decide(by: Actor, action: &'static str) -> Step {
    Step::Decide { by, policy: "A", action, body: json!({}) }
}

pub(crate) fn webhook() -> Step {
    Step::Webhook(Core, Version::Working, Format::Plain)
}

/// Replaces one passage. With `days`, it is an amendment that begins so many days from now.
pub(crate) fn replace(by: Writer, field: &'static str, position: usize, days: Option<i32>) -> Step {
    // Each writer's passage is unique.
    let text = format!("{by:?}");
    let revisions = vec![Revision::Replace(
        position,
        format!("New {} {position}.", text.replace(['(', ')', ','], "")),
    )];
    Step::Revise {
        by,
        policy: "A",
        field,
        from: days.map(|days| FIRST_DAY + days.days()),
        revisions,
    }
}

pub(crate) fn bob(office: Office) -> Actor {
    Actor(office, User::Bob)
}
