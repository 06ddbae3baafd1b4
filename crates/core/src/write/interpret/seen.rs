//! Turns an edit of the effective version into an edit of the working copy.
//!
//! Only what the editor changed is written. Saving an approved policy unchanged therefore never
//! reverts a pending change, and labels and notes never become content.

use jiff::civil::DateTime;
use serde_json::Value;

use super::target::Target;
use crate::base::error::{CommandError, Object};
use crate::events::event::{self, FieldEdits, Leaf};
use crate::events::policy_terms::Policy;
use crate::events::schedule::Schedule;
use crate::policy::readable;

/// Members that mean something only in combination.
const SCHEDULE: [&str; 5] = ["start", "duration", "timeZone", "showWithoutTime", "recurrenceRules"];

/// `edits` turn `before`, which the editor was given, into `after`.
pub(super) fn rebase(
    target: &Target<'_>,
    before: &Object,
    after: &Object,
    mut edits: FieldEdits,
) -> Result<FieldEdits, CommandError> {
    let Some(working_copy) = target.current().map(|copy| copy.event.object()) else {
        return Ok(edits);
    };
    let text = |event: &'_ Object, name: &str| {
        event.get(name).and_then(Value::as_str).unwrap_or_default().to_owned()
    };
    if edits.contains_key("title") {
        let (shown, edited) = (text(before, "title"), text(after, "title"));
        match readable::without_label(&edited, &shown) {
            title if title == readable::without_label(&shown, &shown) => edits.remove("title"),
            title => edits.insert("title".into(), Some(Leaf::Text(title.to_owned()))),
        };
    }
    if edits.contains_key("description") {
        let shown = text(before, "description");
        let [old, new] = [&shown, &text(after, "description")]
            .map(|text| readable::without_additions(text, &shown, working_copy));
        if old == new {
            edits.remove("description");
        } else {
            edits.insert("description".into(), Some(Leaf::Text(new)));
        }
    }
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
    Ok(target.correct(edits))
}

/// An all-day policy's start and length in days. The day that the editor left alone keeps its pending value.
fn combine_days(before: &Object, after: &Object, working_copy: &Object) -> Option<(DateTime, i32)> {
    let span = |event: &Object| {
        let schedule = Schedule::of(event);
        schedule.local_span().filter(|_| schedule.is_all_day() && !schedule.has_rules())
    };
    let (shown, edited, pending) = (span(before)?, span(after)?, span(working_copy)?);
    let has_end = Policy::of(working_copy)?.end().is_some();
    let start = if edited.0 == shown.0 { pending.0 } else { edited.0 };
    // A policy without a last day shows as one day, and moving that day says nothing about its end.
    let is_open_ended = Policy::of(before).is_some_and(|policy| policy.end().is_none())
        && edited.1.duration_since(edited.0) == shown.1.duration_since(shown.0);
    let keeps_end = has_end && (edited.1 == shown.1 || is_open_ended);
    let end = if keeps_end { pending.1 } else { edited.1 };
    let days = start.date().until(end.date()).ok()?.get_days();
    (days > 0).then_some((start, days))
}
