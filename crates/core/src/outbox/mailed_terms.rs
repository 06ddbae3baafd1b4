//! Adds a policy's other terms, such as its custom fields, to the delivery for a mailing list. An invitation would omit them.

use fasti_policy::fields::{ID, Kind, START, TITLE, Term};
use fasti_policy::{STATUS, display, text};
use serde_json::{Value, json};

use super::current::Current;
use super::revision;
use super::row::Row;
use crate::model::systems::{Delivery, Subscription, mailed};

/// Gives a mailing list's delivery the terms of a policy that its calendar entry lacks. `row` is the list's record of that policy.
pub(super) fn add(
    delivery: &mut Delivery,
    current: &Current<'_>,
    subscription: &Subscription,
    row: &Row,
) {
    let target = &subscription.target;
    if !target.is_mail() || target.mails_attendees() {
        return;
    }
    let Some(fields) = &delivery.policy else { return };

    let lines = fields.iter().filter(|(name, value)| !is_in_calendars(name, value));
    let lines = lines.map(|(name, value)| {
        format!("{}: {}", display::label(name), display::describe(name, value))
    });
    let lines: Vec<String> = lines.collect();
    if lines.is_empty() {
        return;
    }
    delivery.event.insert(mailed::TERMS.into(), json!(lines.join("\n")));

    let content = revision::content(current, subscription.into());
    if row.holding.as_ref().is_some_and(|holding| holding.content == content) {
        delivery.event.insert(mailed::UNCHANGED.into(), json!(true));
    }
}

/// Whether calendars show a policy's field: in its own entry, or as a meeting or a deadline.
fn is_in_calendars(name: &str, value: &Value) -> bool {
    if name == text::FIELD {
        return value.is_string();
    }
    let is_part = Term::named(name).is_some_and(|term| {
        matches!(term.kind, Kind::Meeting | Kind::Moves | Kind::Deadlines | Kind::Documents)
    });
    is_part || [ID.name, TITLE.name, START.name, STATUS].contains(&name)
}
