//! Keeps a row from putting a policy into force, or taking one out of it, unless the user asked for that.
//!
//! A row of a spreadsheet has `cells` with a policy's terms, and may have a *status*: current, draft or ended. An amendment changes
//! the terms, and keeps the earlier ones on record.

use fasti_base::error::Object;
use fasti_base::person::Tag;
use fasti_calendar::reader::Remedy;
use fasti_model::{ItemContext, RowStatus};
use fasti_policy::fields::{END, START};
use fasti_policy::parse_day;
use fasti_policy::timeline::{Standing, Timeline};
use fasti_state::calendars::imports::SourceRow;
use jiff::civil::Date;
use serde_json::Value;

use super::notes::Notes;
use super::period::Period;
use crate::transaction::Transaction;

/// A policy's standing today at the office that it binds most. `None` if there is no such policy.
pub(super) fn standing(tx: &Transaction<'_>, uid: &str) -> Option<Standing> {
    let record = tx.policy(uid).existing()?;
    let roster = tx.log().roster();
    let offices = Vec::from_iter(roster.members().keys().map(|key| roster.identity(key)));
    Some(record.timeline().standing_among(&offices, record.today))
}

/// The reason to skip a row because of its status. `before` is its policy's standing.
pub(super) fn refusal(
    tx: &Transaction<'_>,
    status: RowStatus,
    cells: &Object,
    period: Period,
    before: Option<Standing>,
) -> Option<&'static str> {
    let has_ended = has_ended(cells, tx.calendars().today());
    match (status, before) {
        (RowStatus::Current, _) | (_, Some(Standing::Draft)) => None,
        _ if period.amendment().is_some() => Some("this amendment is not in force"),
        (RowStatus::Draft, Some(_)) => Some("the row is a draft, and the policy is not"),
        (RowStatus::Ended, Some(_)) => None,
        (_, None) if !cells.contains_key(START.name) => {
            Some("the row is not in force, and has no first day")
        }
        (RowStatus::Draft, None) => None,
        (RowStatus::Ended, None) => (!has_ended).then_some(
            "the row has ended, but has no past last day; enter one, or give its column the meaning repealed",
        ),
    }
}

/// Whether a row has a last day that has passed.
pub(super) fn has_ended(cells: &Object, today: Date) -> bool {
    day(cells, END.name).is_some_and(|last| last < today)
}

/// Whether a row's first day is before the policy's.
pub(super) fn starts_earlier(cells: &Object, event: &Object) -> bool {
    day(cells, START.name).is_some_and(|start| start < Timeline::of(event).first)
}

/// A row's first day, if it is later than that of the policy, whose terms have applied.
pub(super) fn later_start(
    cells: &Object,
    event: &Object,
    period: Period,
    before: Option<Standing>,
) -> Option<Date> {
    let start = day(cells, START.name)?;
    let timeline = Timeline::of(event);
    if start <= timeline.first || !matches!(period, Period::Current(_)) {
        return None;
    }

    let is_running = matches!(before, Some(Standing::InForce | Standing::Suspended));
    (is_running || timeline.amendments.contains(&start)).then_some(start)
}

/// Whether a row with a [`later_start`] has the terms from that day on. Once they are an amendment, later imports edit that.
pub(super) fn is_version(
    context: &ItemContext,
    event: &Object,
    row: &SourceRow,
    start: Date,
) -> bool {
    if context.amends {
        return true;
    }
    let last_imported = row.baseline.get(&Tag::of(START.name));
    let is_unchanged = last_imported.is_none_or(|last| *last == Tag::of(&start.to_string()));
    is_unchanged && Timeline::of(event).amendments.contains(&start)
}

/// A message that suggests amending a policy instead of moving its first day.
pub(super) enum Offer {
    /// The row is skipped.
    Skip(String),
    /// The row needs a confirmation.
    Confirm(String),
}

/// The offer for the changed cells of a row with a [`later_start`].
pub(super) fn offer(
    start: Date,
    changes: &Object,
    event: &Object,
    today: Date,
    notes: &mut Notes,
) -> Option<Offer> {
    // Moving only the first day loses no terms.
    let changes_terms = changes.keys().any(|name| name != START.name && name != END.name);
    let loses_terms = changes_terms || !Timeline::of(event).amendments.is_empty();
    if !changes.contains_key(START.name) || !loses_terms {
        return None;
    }

    let offer = format!("--amend keeps the earlier terms until {start}");
    if start > today {
        let cause = "skipped: the new first day would take this policy out of force";
        let options = format!("{offer}, and --overwrite replaces them");
        return Some(Offer::Skip(notes.advise(cause, Remedy::Amend, &options)));
    }
    let cause = "the new first day replaces this policy's earlier terms";
    Some(Offer::Confirm(notes.advise(cause, Remedy::Amend, &format!("for a new version, {offer}"))))
}

fn day(cells: &Object, name: &str) -> Option<Date> {
    cells.get(name).and_then(Value::as_str).and_then(parse_day)
}
