//! Policies and offices for the tests.

use fasti_base::error::{CommandError, Object};
use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_events::event;
use fasti_policy::PolicyEvent;
use jiff::civil::Date;
use serde_json::{Value, json};

pub(crate) const OHIO: OfficeId = OfficeId([1; 32]);
pub(crate) const TEXAS: OfficeId = OfficeId([2; 32]);

pub(crate) fn identity(office: OfficeId) -> OfficeIdentity {
    OfficeIdentity::from_first_key(office)
}

/// An audience or a stay with one office, in its stored form.
pub(crate) fn only(office: OfficeId) -> Value {
    json!([{ "office": office.to_string() }])
}

pub(crate) fn day(text: &str) -> Date {
    text.parse().unwrap()
}

/// `base` with the members of `changes` added or replaced.
pub(crate) fn with(mut base: Value, changes: &Value) -> Value {
    base.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    base
}

/// Parses a publication. Its policy ID is `P` by default.
pub(crate) fn parse(kind: &str, payload: &Value) -> Result<PolicyEvent, CommandError> {
    let payload = with(json!({ "policy_id": "P" }), payload);
    PolicyEvent::from_json(json!({ "type": kind, "payload": payload }))
}

/// The policy after a publication without amendments.
pub(crate) fn publish(policy: &Object, kind: &str, payload: &Value) -> Object {
    let patch = parse(kind, payload).unwrap().patch(Some(policy)).unwrap();
    let fields = event::flatten(policy).unwrap();
    let edits = event::merge_patch(&fields, &patch).unwrap();
    event::unflatten(&event::edited(fields, &edits))
}

/// A new policy. Its first day is 2024-01-01 by default.
pub(crate) fn policy(payload: &Value) -> Object {
    let payload = with(json!({ "start_date": "2024-01-01" }), payload);
    let patch = parse("policy_start", &payload).unwrap().patch(None).unwrap();
    // Amendments store their nulls, which applying the patch would drop.
    event::unflatten(&event::flatten(&patch).unwrap())
}

/// The field that an error names.
#[track_caller]
pub(crate) fn invalid_path<T>(result: Result<T, CommandError>) -> String {
    match result.err() {
        Some(CommandError::Invalid { path, .. }) => path,
        other => panic!("expected an invalid field, found {other:?}"),
    }
}
