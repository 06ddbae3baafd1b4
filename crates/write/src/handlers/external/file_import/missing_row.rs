//! Reports a row that its file no longer has, and cancels its event or policy on request.
//!
//! This node records a [`SourceRow`] for each row of a source. A row that is canceled here stays on record with `is_canceled`, so
//! that a later import can tell that it has returned.

use fasti_base::error::{CommandError, Object};
use fasti_base::warning::{Warning, WarningKind, WarningList as _};
use fasti_calendar::Zone;
use fasti_calendar::merge::{self, Incoming};
use fasti_events::parsed::Event;
use fasti_events::status::Status;
use fasti_model::SourceOutcome;
use fasti_policy as policy;
use fasti_state::calendars::imports::SourceRow;
use jiff::civil::DateTime;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::notes::{AffectedPolicy, Notes};
use super::source::{KeyedRow, Source};
use super::{lifecycle, store};
use crate::transaction::Transaction;

/// How far ahead an event's next occurrence is looked for: about 114 years.
const HORIZON: SignedDuration = SignedDuration::from_hours(1_000_000);

/// The kind of item that a missing row is about.
enum ItemKind {
    Policy { id: Value },
    Event { next: NextOccurrence },
}

/// An event's first occurrence that is not over.
#[derive(Clone, Copy)]
enum NextOccurrence {
    /// Its recurrence ID.
    At(DateTime),
    AllOver,
    /// The series is invalid, or the search stopped early.
    Unknown,
}

/// The outcome is `Unchanged` if the row's absence needs no attention: its item is gone, canceled or over.
pub(super) fn import(
    tx: &mut Transaction<'_>,
    source: &Source<'_>,
    key: &str,
    cancel: bool,
    notes: &mut Notes,
) -> Result<SourceOutcome, CommandError> {
    let Some(KeyedRow { key_fingerprint, row }) = source.missing_row(tx, key) else {
        return Ok(SourceOutcome::Unchanged);
    };
    let stored = tx.state().event(&row.uid).and_then(|copy| store::view(tx, copy));
    let Some(event) = stored else { return Ok(SourceOutcome::Unchanged) };
    if Status::of(&event) == Status::Canceled {
        return Ok(SourceOutcome::Unchanged);
    }

    let policy_id = policy::published(&event).and_then(|mut terms| terms.shift_remove("policy_id"));
    let subject = match policy_id {
        Some(id) => ItemKind::Policy { id },
        None => match next_occurrence(tx, &event) {
            // Rolling lists drop the meetings that have taken place.
            NextOccurrence::AllOver => return Ok(SourceOutcome::Unchanged),
            next => ItemKind::Event { next },
        },
    };

    let mut label = match &subject {
        ItemKind::Policy { id } => id.as_str().unwrap_or_default().to_owned(),
        ItemKind::Event { .. } => event_label(&event),
    };
    if let Some(day) = &row.amendment {
        if !policy::published_amendments(&event).contains_key(day) {
            return Ok(SourceOutcome::Unchanged);
        }
        label = format!("{label}, amendment from {day}");
    }

    notes.note_base(tx.state(), &row.uid);
    let warnings = &mut notes.warnings;
    let is_written = match subject {
        _ if !cancel => false,
        ItemKind::Policy { id } => {
            let standing_before = lifecycle::standing(tx, &row.uid);
            notes.policy = Some(AffectedPolicy { uid: row.uid.clone(), standing_before });
            store::cancel_policy(tx, source, &row, id, warnings)?
        }
        ItemKind::Event { next } => cancel_event(tx, source, &row, event, next, warnings)?,
    };
    if !is_written {
        return Ok(SourceOutcome::Missing { label, is_canceled: false, is_pending: false });
    }

    tx.imports_mut().set_row(source.tag, &key_fingerprint, &SourceRow { is_canceled: true, ..row });
    let is_pending = warnings.has_kind(WarningKind::Pending);
    Ok(SourceOutcome::Missing { label, is_canceled: !is_pending, is_pending })
}

/// Whether all of an event's occurrences have taken place.
pub(super) fn is_over(tx: &Transaction<'_>, event: &Object) -> bool {
    matches!(next_occurrence(tx, event), NextOccurrence::AllOver)
}

fn next_occurrence(tx: &Transaction<'_>, event: &Object) -> NextOccurrence {
    let event = Event::new(event.clone());
    let Ok(now) = Timestamp::from_millisecond(tx.time()) else { return NextOccurrence::Unknown };
    let Ok(end) = now.checked_add(HORIZON) else { return NextOccurrence::Unknown };
    let Ok(series) = event.series() else { return NextOccurrence::Unknown };

    let found = series.occurrences(now..end, &Zone::utc(), 1);
    match found.occurrences.first() {
        Some(next) => NextOccurrence::At(next.recurrence_id),
        None if found.is_partial => NextOccurrence::Unknown,
        None => NextOccurrence::AllOver,
    }
}

/// An event's title, start and first location.
fn event_label(event: &Object) -> String {
    let locations = event.get("locations").and_then(Value::as_object);
    let location = locations.and_then(|all| all.values().next()?.get("name"));
    let parts = [event.get("title"), event.get("start"), location].into_iter().flatten();
    Vec::from_iter(parts.filter_map(Value::as_str)).join(", ")
}

/// Cancels a row's event from its `next` occurrence on, unless it is another office's or user's. Returns whether it did.
fn cancel_event(
    tx: &mut Transaction<'_>,
    source: &Source<'_>,
    row: &SourceRow,
    stored: Object,
    next: NextOccurrence,
    warnings: &mut Vec<Warning>,
) -> Result<bool, CommandError> {
    if row.is_foreign
        && let Some(owner) = source.other_owner(tx, &row.uid)
    {
        warnings.push(Warning::new(
            WarningKind::ValueKept,
            format!("not canceled, because {owner} created it"),
        ));
        return Ok(false);
    }

    // A series that has begun is shortened instead, and keeps the meetings that have taken place.
    let split = match next {
        NextOccurrence::At(next) => fasti_calendar::split(&stored, next, "rest").ok(),
        NextOccurrence::AllOver | NextOccurrence::Unknown => None,
    };
    let mut message = match split {
        Some((past, _)) => Incoming { event: past.into(), method: None, modified: None },
        None => {
            Incoming { event: stored.clone().into(), method: Some("CANCEL".into()), modified: None }
        }
    };

    // A split links to the rest of the series, which is not stored.
    message.event_mut().shift_remove("relatedTo");
    if let Some(links) = stored.get("relatedTo") {
        message.event_mut().insert("relatedTo".to_owned(), links.clone());
    }

    let overwrite = true;
    let merged = merge::merge(Some(&stored), &message, overwrite);
    let event = merged.event.unwrap_or_else(|| stored.clone());
    store::write_event(tx, source, &row.uid, event, Some(stored), warnings)?;
    Ok(true)
}
