//! Adds a policy's other terms, such as its custom fields, to the delivery for a mailing list. An invitation would omit them.

use fasti_base::error::Object;
use fasti_model::systems::{Delivery, Subscription, mailed};
use fasti_policy::fields::{AMENDMENTS, END, ID, Kind, START, TITLE, Term};
use fasti_policy::{self as policy, STATUS, amendments, display, text};
use jiff::civil::Date;
use serde_json::{Value, json};

use crate::current::Current;
use crate::revision;
use crate::row::Row;

/// Gives a mailing list's delivery the terms of a policy that its calendar entry lacks. `row` is the list's record of that policy.
pub(crate) fn add(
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

/// Whether one of a policy's present terms results from a change that no mail of release 0.7.0 or earlier told a list.
///
/// Those releases took a new custom field for mailed, although no message had it. They did mail an amendment as an event on its
/// first day, unless that day had passed.
pub(crate) fn has_untold_change(current: &Current<'_>, subscription: &Subscription) -> bool {
    let Some(record) = current.own_record() else { return false };
    let versions = record.versions();
    let Some(latest) = versions.latest else { return false };

    let present = untold_terms(current.terms_for(subscription.into()).object());
    let changes_present_term = |before: &Object, after: &Object| {
        let is_from_change =
            |(name, value)| after.get(name) == Some(value) && before.get(name) != Some(value);
        present.iter().any(is_from_change)
    };
    let terms_on = |position: usize, day: Date| {
        untold_terms(&amendments::on(&versions.listed[position].content, day))
    };

    // Any omitted version may have had other values.
    if versions.omitted > 0 && !present.is_empty() {
        return true;
    }
    let gets_amendments = subscription.filter.accepts("event_update");
    if !gets_amendments && changes_present_term(&terms_on(latest, Date::MIN), &present) {
        return true;
    }

    (1..=latest).any(|position| {
        let entries = versions.listed[position].sources[0].iter();
        let adoption = entries.map(|at| record.scope.day_of(*at)).max();
        let eve = adoption.and_then(|day| day.yesterday().ok()).unwrap_or(Date::MAX);
        changes_present_term(&terms_on(position - 1, eve), &terms_on(position, eve))
    })
}

/// The terms that no mail of those releases had. An invitation's days show the last day.
fn untold_terms(content: &Object) -> Object {
    let mut terms = policy::published(content).unwrap_or_default();
    terms.retain(|name, value| {
        !is_in_calendars(name, value) && ![END.name, AMENDMENTS.name].contains(&name.as_str())
    });
    terms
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
