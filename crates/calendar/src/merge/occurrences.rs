//! Applies a file that changes or cancels single occurrences of a stored series.
//!
//! Each such occurrence becomes an override. The [`Baseline`] records the overrides that imports wrote, which
//! distinguishes them from users' edits. iCalendar's `RANGE` parameter extends an override to all later occurrences.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::ToSpan as _;
use serde_json::{Value, json};

use super::baseline::Baseline;
use super::parts::{self, OVERRIDES, Parts};
use super::{Incoming, Merged, Note};
use crate::ical::{self, KEPT, occurrence_of_lines};
use crate::object::{Object, RANGE};
use crate::occurrences::Series;
use crate::recurrence::local_date_time;

/// Merges each occurrence in `incoming` into the series. With `overwrite`, the file wins over higher sequences and later edits.
pub(super) fn apply(stored: &Object, incoming: &Incoming, overwrite: bool) -> Merged {
    let is_cancel = incoming.method.as_deref() == Some("CANCEL");
    let unknown = || Note::Unknown(incoming.method.clone().unwrap_or_else(|| "PUBLISH".into()));
    let Some(update) = as_overrides(stored, &incoming.event) else { return unknown().into() };
    let mut event = stored.clone();
    let mut notes = Vec::new();
    let mut baseline = Baseline::of(stored);
    let series = Series::new(Arc::new(stored.clone())).ok();
    let is_later = overwrite || super::is_later(stored, incoming);
    let mut applied = BTreeSet::new();

    for (id, patch) in update.get(OVERRIDES).and_then(Value::as_object).into_iter().flatten() {
        // The baseline knows an override by this name.
        let name = format!("{OVERRIDES}/{id}");
        let stored_patch = stored.get(OVERRIDES).and_then(|all| all.get(id)).map(parts::comparable);
        // A patch omits the sequence if it equals that of the series.
        let sequence = |patch: Option<&Value>| match patch.and_then(|patch| patch.get("sequence")) {
            Some(own) => own.as_u64().unwrap_or(0),
            None => super::sequence(stored),
        };
        let last_message = baseline.message(&name);
        let found = sequence(Some(patch));
        let current = sequence(stored_patch.as_ref())
            .max(last_message.as_ref().map_or(0, |last| last.sequence));
        let new = match (is_cancel, patch.get(RANGE)) {
            (false, _) => patch.clone(),
            (true, None) => json!({"excluded": true}),
            (true, Some(range)) => json!({"status": "cancelled", RANGE: range}),
        };

        if stored_patch.as_ref() == Some(&new) {
            continue;
        }
        // The higher sequence is the later version (RFC 5546, section 2.1.5).
        if found < current && !overwrite {
            notes.push(Note::Outdated { found, stored: current });
            continue;
        }
        if is_cancel
            && stored_patch.is_none()
            && !series.as_ref().is_some_and(|series| has_occurrence(series, id))
        {
            notes.push(unknown());
            continue;
        }

        // A user's edit yields only to a higher sequence or a later change.
        let is_imported = baseline.has(&name, stored_patch.as_ref())
            || last_message.is_some_and(|last| last.wrote(stored_patch.as_ref()));
        let is_edited_here = stored_patch.is_some() && !is_imported;
        if is_edited_here && !is_cancel && !overwrite {
            if found == current && !is_later {
                notes.push(Note::Kept(vec![Parts::label(&name)]));
                continue;
            }
            notes.push(Note::Replaced(vec![Parts::label(&name)]));
        }

        if is_cancel && new.get(RANGE).is_some() {
            cancel_later_overrides(&mut event, id);
        }
        baseline.record_message(&name, found, &new);
        parts::set_entry(&mut event, OVERRIDES, id, Some(new));
        applied.insert(id.as_str());
    }

    if !applied.is_empty() {
        copy_lines(if is_cancel { None } else { Some(&update) }, &applied, &mut event);
        baseline.store(&mut event);
    }
    Merged { event: Some(event), notes }
}

/// The series with the message's occurrences as its only overrides, identified in the series' time zone.
pub(super) fn as_overrides(series: &Object, message: &Object) -> Option<Object> {
    // The message's components are put into one file with the series' main component, and that file is read.
    let mut calendar = ical::preserved(series);
    let main = calendar.components.iter().position(|part| part.name != "VTIMEZONE")?;
    calendar.components.truncate(main + 1);
    let lines = &mut calendar.components[main].lines;
    lines.retain(|line| !matches!(line.name.as_str(), "RECURRENCE-ID" | "EXDATE" | "RDATE"));
    let uid = lines.iter().find(|line| line.name == "UID")?.clone();

    for mut part in ical::preserved(message).components {
        if part.name != "VTIMEZONE" {
            if part.line("RECURRENCE-ID").is_none() {
                continue;
            }
            part.lines
                .retain(|line| !matches!(line.name.as_str(), "UID" | "RRULE" | "EXDATE" | "RDATE"));
            part.lines.push(uid.clone());
        }
        calendar.components.push(part);
    }
    Some(ical::read_parsed(&[calendar]).events.pop()?.1)
}

/// Whether the series has an occurrence with this recurrence ID.
pub(super) fn has_occurrence(series: &Series, id: &str) -> bool {
    local_date_time(id).is_some_and(|id| {
        !series.recurrence_ids(id..id.saturating_add(1.second()), 1).ids.is_empty()
    })
}

/// An occurrence with an override of its own does not follow a range.
fn cancel_later_overrides(event: &mut Object, from: &str) {
    let overrides = event.get_mut(OVERRIDES).and_then(Value::as_object_mut).into_iter().flatten();
    for (_, patch) in
        overrides.filter(|(id, patch)| id.as_str() > from && patch["excluded"] != true)
    {
        if let Some(patch) = patch.as_object_mut() {
            patch.insert("status".into(), json!("cancelled"));
        }
    }
}

/// Replaces these occurrences' preserved lines, and adds the zone definitions that they need.
fn copy_lines(update: Option<&Object>, ids: &BTreeSet<&str>, event: &mut Object) {
    let is_replaced = |key: &str| occurrence_of_lines(key).is_some_and(|id| ids.contains(id));
    if let Some(Value::Object(lines)) = event.get_mut(KEPT) {
        lines.retain(|key, _| !is_replaced(key));
    }
    for member in [KEPT, "timeZones"] {
        let entries =
            update.and_then(|update| update.get(member)?.as_object()).into_iter().flatten();
        for (key, value) in entries.filter(|(key, _)| member != KEPT || is_replaced(key)) {
            parts::set_entry(event, member, key, Some(value.clone()));
        }
    }
}
