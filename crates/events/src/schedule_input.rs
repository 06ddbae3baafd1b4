//! Normalizes an edit's nonstandard zone names and rules if their meaning is clear, and refuses or warns about the others.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::{Diagnostic, NORMALIZED, Problem, Zone};
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::event::{self, FieldEdits, Flat, Leaf};
use super::overrides;
use super::place::says_when;
use super::schedule::{ZONE, is_all_day};
use super::time_fields::{self, START, TIME_ZONE};

/// Rewrites the edited zone and rules in standard form. Values that the edit does not touch stay.
pub fn normalize(before: &Flat, edits: &mut FieldEdits) -> Result<(), CommandError> {
    respell_zones(before, edits);
    let written: Vec<&str> =
        NORMALIZED.into_iter().filter(|name| matches!(edits.get(*name), Some(Some(_)))).collect();
    if written.is_empty() {
        return Ok(());
    }

    // Build the series' schedule as it is after the edit, and normalize that.
    let is_relevant = |path: &String| says_when(path) && !path.starts_with("recurrenceOverrides/");
    let mut schedule =
        event::unflatten(event::each_edited(before, edits).filter(|(path, _)| is_relevant(path)));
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

/// Gives each edited IANA zone its canonical letter case: the event's, its booking's, and those of its occurrences and locations.
pub fn respell_zones(before: &Flat, edits: &mut FieldEdits) {
    edits.retain(|path, leaf| {
        let Some(Leaf::Text(name)) = leaf else { return true };
        if !names_zone(path) {
            return true;
        }
        let Some(canonical) = Zone::canonical_name(name).filter(|found| found != name) else {
            return true;
        };

        *name = canonical;
        // An edit that only respelled the stored value is none.
        before.get(path) != leaf.as_ref()
    });
}

fn names_zone(path: &str) -> bool {
    match path.split_once('/') {
        None => path == TIME_ZONE || path == ZONE,
        Some((overrides::OVERRIDES | "locations", rest)) => {
            rest.split_once('/').is_some_and(|(_, member)| member == TIME_ZONE)
        }
        Some(_) => false,
    }
}

/// Refuses a malformed rule or override, unless the event had it `before`.
///
/// For example, a meeting with the frequency `weakly` would take place only once.
pub fn check_rules(before: Option<&Object>, after: &Object) -> Result<(), CommandError> {
    let stored = before.map(fasti_calendar::diagnose).unwrap_or_default();
    for found in fasti_calendar::diagnose(after).iter().filter(|found| !stored.contains(found)) {
        let Diagnostic::Unusable(problem) = found else { continue };
        let member = match problem {
            Problem::Rule(_) | Problem::ManyRules { .. } => "recurrenceRules",
            Problem::Override { .. } | Problem::Patch { .. } => "recurrenceOverrides",
            _ => continue,
        };
        return Err(invalid(member, problem.to_string()));
    }
    Ok(())
}

/// The schedule's values that have no effect or another one than they say, if the edit changes the schedule.
pub fn warnings(after: &Object, edits: &FieldEdits) -> Vec<Warning> {
    // Canceling an event does not need a warning about its time.
    if !edits.keys().any(|path| path != "status" && says_when(path)) {
        return Vec::new();
    }
    let diagnostics = fasti_calendar::diagnose(after);
    let flaws =
        diagnostics.iter().map(|found| Warning::new(WarningKind::Schedule, found.to_string()));
    flaws.chain(skipped_starts(after, edits)).collect()
}

/// Names each start that the edit puts into the time that daylight saving skips. Such a start is later by that much
/// (RFC 8984, section 1.4.5).
fn skipped_starts(after: &Object, edits: &FieldEdits) -> Vec<Warning> {
    let is_edited = |id: &str| {
        [START, TIME_ZONE].iter().any(|name| edits.contains_key(&time_fields::path(id, name)))
    };

    // The empty ID stands for the series, whose own members need no patch.
    let no_patch = json!({});
    let patches = overrides::all(after).map(|(id, patch)| (id.as_str(), patch));
    let edited = patches.chain([("", &no_patch)]).filter(|(id, _)| is_edited(id));
    let warning = |(id, patch): (&str, &Value)| {
        let zone = Zone::iana(patch.get(TIME_ZONE).or(after.get(TIME_ZONE))?.as_str()?)?;
        let start = if id.is_empty() {
            after.get(START)?.as_str()?
        } else {
            patch[START].as_str().unwrap_or(id)
        };
        let written: DateTime = start.parse().ok()?;
        let actual = zone.to_local(zone.to_timestamp(written)?);
        (actual != written).then(|| {
            Warning::new(
                WarningKind::TimeZone,
                format!(
                    "clocks in {} skip {}, so it starts at {}",
                    zone.name(),
                    written.strftime("%F %R"),
                    actual.strftime("%R")
                ),
            )
        })
    };
    if is_all_day(after) { Vec::new() } else { edited.filter_map(warning).collect() }
}
