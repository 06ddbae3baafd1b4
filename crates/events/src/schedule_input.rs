//! Normalizes an edit's nonstandard zone names and rules if their meaning is clear, and warns about the others.

use fasti_base::error::{CommandError, Object};
use fasti_calendar::NORMALIZED;

use super::event::{self, FieldEdits, Flat};
use super::place::says_when;

/// Rewrites the edited zone and rules in standard form. Values that the edit does not touch stay.
pub fn normalize(before: &Flat, edits: &mut FieldEdits) -> Result<(), CommandError> {
    let written: Vec<&str> =
        NORMALIZED.into_iter().filter(|name| matches!(edits.get(*name), Some(Some(_)))).collect();
    if written.is_empty() {
        return Ok(());
    }

    // Build the series' schedule as it is after the edit, and normalize that.
    let is_relevant = |path: &String| says_when(path) && !path.starts_with("recurrenceOverrides/");
    let unchanged = before.iter().filter(|(path, _)| !edits.contains_key(*path));
    let edited = edits.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?)));
    let mut schedule =
        event::unflatten(unchanged.chain(edited).filter(|(path, _)| is_relevant(path)));
    fasti_calendar::normalize(&mut schedule);
    schedule.retain(|name, _| written.contains(&name.as_str()));

    for (path, normalized) in event::flatten(&schedule)? {
        let needs_rewrite = edits.get(&path).is_some_and(|edit| edit.as_ref() != Some(&normalized));
        if !needs_rewrite {
            continue;
        }
        if before.get(&path) == Some(&normalized) {
            // The edit only respelled the stored value.
            edits.remove(&path);
        } else {
            edits.insert(path, Some(normalized));
        }
    }
    Ok(())
}

/// The schedule's values that have no effect, if the edit changes the schedule.
pub fn warnings(after: &Object, edits: &FieldEdits) -> Vec<String> {
    // Canceling an event does not need a warning about its time.
    if !edits.keys().any(|path| path != "status" && says_when(path)) {
        return Vec::new();
    }
    fasti_calendar::diagnose(after).iter().map(ToString::to_string).collect()
}
