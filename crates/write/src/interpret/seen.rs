//! Merges a save into the working copy, also if its editor saw the effective version.
//!
//! Only what the editor changed is written. Saving an approved policy unchanged therefore never
//! reverts a pending change, and labels and notes never become content.
//!
//! - *Additions* are the label that Fasti adds to the effective version's title, and the notes that it adds to its description.
//! - A [`Flat`] has an event's values ([`Leaf`]) by their paths. [`FieldEdits`] has new values, and `None` for a removal.
//! - A save comes from a calendar app or the API, and its base is the version that its editor saw.
//!
//! For example, a pending change renames a policy, and a user then moves the policy in an app that still shows the old
//! title. Only the new days are written, so the pending title stays.

use std::ops::Range;

use fasti_base::error::{CommandError, Object};
use fasti_base::level::Level;
use fasti_calendar::ical::formatted;
use fasti_calendar::three_way::{self, Outcome};
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::merge::{Shape, merge_at};
use fasti_events::overwrite;
use fasti_events::policy_terms::Policy;
use fasti_events::schedule::Schedule;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY};
use fasti_policy::{FieldOutcome, OutcomeKind, amendments, carry, marks, readable, text};
use fasti_state::State;
use jiff::civil::DateTime;
use serde_json::Value;

use super::target::EditTarget;

/// The event properties that determine its time together, so that one cannot be taken from another version than the rest.
const SCHEDULE: [&str; 5] = ["start", "duration", "timeZone", "showWithoutTime", "recurrenceRules"];

/// The members that calendars show with labels and notes.
const TEXTS: [&str; 2] = ["title", "description"];

const REPLACED: &str = "replaced a pending change, which the edited version did not show";

/// Reports for each edited field whether the edit simply applied, or replaced a pending change that its editor did not see.
/// Unchanged and derived fields get no outcome, and neither does a new event. `base` has the stored fields of the version
/// that the editor saw.
pub(super) fn outcomes(
    target: &EditTarget<'_>,
    base: &Flat,
    edits: &FieldEdits,
) -> Vec<FieldOutcome> {
    let Some(current) = target.current() else { return Vec::new() };
    let is_policy = current.event.policy().is_some();

    let mut outcomes = Vec::new();
    for (path, leaf) in edits {
        let is_side_effect = is_policy && is_derived(path, edits);
        if event::is_kept(path) || is_side_effect {
            continue;
        }

        let stored = target.fields().get(path).map(Leaf::to_json);
        let incoming = leaf.as_ref().map(Leaf::to_json);
        let seen = base.get(path).map(Leaf::to_json);
        match three_way::merge(stored.as_ref(), incoming.as_ref(), |value| value == seen.as_ref()) {
            Outcome::Same => {}
            Outcome::Applied => outcomes.push(OutcomeKind::Applied.of(path, None)),
            // The editor changed the field, so its value is not stale.
            Outcome::Stale | Outcome::Conflict => {
                outcomes.push(OutcomeKind::Conflict.of(path, Some(REPLACED)));
            }
        }
    }
    outcomes
}

/// Merges each edited value with a pending change that its editor did not see. `base` is the version that the editor saw.
///
/// If a field merges without a clash, this also sets it to the pending value in `base`, so that `outcomes` does not report
/// the pending change as replaced. If the two clash, the editor's passage wins.
pub(super) fn merge_with_pending(
    level: Level,
    working_copy: &Flat,
    base: &mut Flat,
    edits: &mut FieldEdits,
) {
    let seen = base.clone();
    for (path, leaf) in edits.iter_mut() {
        let Some(shape) = Shape::of(path) else { continue };
        let Some(own) = leaf.as_ref() else { continue };
        let [old, pending] = [&seen, working_copy].map(|fields| carry::value_at(fields, path));
        if old == pending {
            continue;
        }

        // The two variants differ where the sides clash. The first has the editor's passage there.
        let variants = merge_at(level, shape, &old, &[&own.to_json(), &pending]);
        let Some([merged, other]) = variants.as_deref() else { continue };
        // Only an amendment stores a null, with which it clears a term.
        let removes_field = merged.is_null() && !path.starts_with(event::AMENDMENTS);
        *leaf = if removes_field { None } else { Leaf::of(merged) };

        if merged == other {
            base.remove(path);
            base.extend(working_copy.get(path).map(|leaf| (path.clone(), leaf.clone())));
        }
    }
    edits.retain(|path, leaf| leaf.is_none() || working_copy.get(path) != leaf.as_ref());
}

/// Like [`merge_with_pending`], for the policy's text in a synced calendar's `copy`. `known` has the working copy's fields
/// as of that copy. If `level` is `None`, nothing is merged, and the edited text replaces the whole pending one.
///
/// A calendar cannot be told a field's outcome. If the edit replaces a pending change, this therefore returns the mark that
/// lists it as a conflict. Otherwise the result is empty.
pub(super) fn merge_copy(
    copy: &Object,
    working_copy: &Object,
    known: &Flat,
    level: Option<Level>,
    edits: &mut FieldEdits,
) -> FieldEdits {
    let is_text =
        |path: &&String| amendments::locate(path).is_some_and(|(_, name)| name == text::FIELD);
    let Some(path) = edits.keys().find(is_text).cloned() else { return FieldEdits::new() };

    // If the copy showed the pending text, its editor has missed nothing.
    let shown = own_text(text::FIELD, copy, copy, working_copy);
    let pending = carry::value_at(known, &path);
    if has_same_words(&shown, pending.as_str().unwrap_or_default()) {
        return FieldEdits::new();
    }

    let mut base = Flat::new();
    if !shown.is_empty() {
        base.insert(path.clone(), Leaf::Text(shown));
    }
    let mut text_edit = FieldEdits::from_iter(edits.remove_entry(&path));
    if let Some(level) = level {
        merge_with_pending(level, known, &mut base, &mut text_edit);
    }

    // A merge without a clash has put the pending text into `base`.
    let pending = known.get(&path);
    let is_unmerged = base.get(&path) != pending;
    let changes_pending = text_edit.get(&path).is_some_and(|leaf| leaf.as_ref() != pending);
    edits.extend(text_edit);
    if is_unmerged && changes_pending {
        FieldEdits::from([(overwrite::mark(&path), None)])
    } else {
        FieldEdits::new()
    }
}

/// Whether Fasti writes a policy's field only because of the other edits.
pub(super) fn is_derived(path: &str, edits: &FieldEdits) -> bool {
    match path {
        FIRST_DAY | LAST_DAY => false,
        text::COPY_PATH => edits.contains_key(text::FIELD),
        _ => {
            time_fields::is_of_series(path)
                || marks::is_bookkeeping(path)
                || !amendments::is_substantive(path)
        }
    }
}

/// Turns edits of the version that the editor saw into edits of the working copy. `edits` turn `before`, which the editor
/// was given, into `after`.
///
/// This removes the additions from the edited texts, keeps the schedule consistent, and directs each edit of a term to the
/// amendment that supplies it today, if any.
pub(super) fn rebase(
    state: State<'_>,
    target: &EditTarget<'_>,
    before: &Object,
    after: &Object,
    mut edits: FieldEdits,
) -> Result<FieldEdits, CommandError> {
    let Some(working_copy) = target.current().map(|copy| copy.event.object()) else {
        return Ok(edits);
    };

    for name in TEXTS {
        if edits.remove(name).is_some() {
            let [old, new] =
                [before, after].map(|event| own_text(name, event, before, working_copy));
            if old != new {
                edits.insert(name.into(), Some(Leaf::Text(new)));
            }
        }
    }

    remove_notes_from_html_copies(before, after, working_copy, &mut edits)?;

    // Dragging the approved version must not inherit the length of a pending change.
    if SCHEDULE.iter().any(|name| edits.contains_key(*name)) {
        let differs = |name: &&str| before.get(*name) != working_copy.get(*name);
        let names = SCHEDULE.into_iter().filter(differs).collect();
        edits.extend(event::replace_members(&names, working_copy, after)?);
        if let Some((start, days)) = combine_days(before, after, working_copy) {
            edits.insert("start".into(), Some(Leaf::Text(start.to_string())));
            edits.insert("duration".into(), Some(Leaf::Text(format!("P{days}D"))));
        }
    }
    Ok(target.correct(state, edits))
}

/// Keeps notes out of the edits of an ordinary event's *HTML copies*, the HTML versions that apps store beside the plain
/// description.
fn remove_notes_from_html_copies(
    before: &Object,
    after: &Object,
    working_copy: &Object,
    edits: &mut FieldEdits,
) -> Result<(), CommandError> {
    let paths = Vec::from_iter(edits.keys().filter(|path| formatted::may_hold_twin(path)).cloned());
    if paths.is_empty() || working_copy.contains_key(Policy::FIELD) {
        return Ok(());
    }

    let old = event::flatten(&readable::without_notes(before, before, working_copy))?;
    let new = event::flatten(&readable::without_notes(after, before, working_copy))?;
    for path in paths {
        let leaf = new.get(&path);
        if leaf == old.get(&path) {
            edits.remove(&path);
        } else {
            edits.insert(path, leaf.cloned());
        }
    }
    Ok(())
}

/// Returns `saved` with the title or description of `shown`, wherever the user edited only Fasti's additions to that text.
/// `None` if neither text has such an edit.
pub(super) fn with_additions(
    shown: &Object,
    saved: &Object,
    working_copy: &Object,
) -> Option<Object> {
    let mut restored = saved.clone();
    for name in TEXTS {
        let [old, new] = [shown, saved].map(|event| own_text(name, event, shown, working_copy));
        if old == new && !has_same_words(text(shown, name), text(saved, name)) {
            restored.insert(name.into(), shown.get(name)?.clone());
        }
    }
    (restored != *saved).then_some(restored)
}

/// A title or description without the additions that `shown` had.
fn own_text(name: &str, event: &Object, shown: &Object, working_copy: &Object) -> String {
    let [edited, shown] = [event, shown].map(|event| text(event, name));
    match name {
        "title" => readable::without_label(edited, shown).to_owned(),
        _ => readable::without_additions(edited, shown, working_copy),
    }
}

fn has_same_words(one: &str, other: &str) -> bool {
    one.split_whitespace().eq(other.split_whitespace())
}

fn text<'a>(event: &'a Object, name: &str) -> &'a str {
    event.get(name).and_then(Value::as_str).unwrap_or_default()
}

/// An all-day policy's start and length in days. The day that the editor left alone keeps its pending value.
///
/// The adopted policy runs from March 1 to 31, and a pending change ends it on April 15. An editor who sees the adopted
/// days, and changes only the first to March 5, gets March 5 to April 15.
fn combine_days(before: &Object, after: &Object, working_copy: &Object) -> Option<(DateTime, i32)> {
    let shown = all_day_span(before)?;
    let edited = all_day_span(after)?;
    let pending = all_day_span(working_copy)?;
    let has_end = Policy::of(working_copy)?.end().is_some();

    // A policy without a last day shows as one day, and moving that day says nothing about its end.
    let is_open_ended = Policy::of(before).is_some_and(|policy| policy.end().is_none())
        && edited.end.duration_since(edited.start) == shown.end.duration_since(shown.start);
    let left_end_alone = edited.end == shown.end || is_open_ended;

    let start = if edited.start == shown.start { pending.start } else { edited.start };
    let end = if has_end && left_end_alone { pending.end } else { edited.end };
    let days = start.date().until(end.date()).ok()?.get_days();
    (days > 0).then_some((start, days))
}

/// `None` for an event that has a time of day, or recurs.
fn all_day_span(event: &Object) -> Option<Range<DateTime>> {
    let schedule = Schedule::of(event);
    let (start, end) = schedule.local_span()?;
    (schedule.is_all_day() && !schedule.has_rules()).then_some(start..end)
}
