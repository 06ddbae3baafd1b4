//! Completes the card of a conflict between values: for each choice, its author and its result.
//!
//! A choice is `shown` if calendars have its result for now. The choices for an [`Outdated`] amendment are words, such as
//! [`AS_WRITTEN`] and [`EARLIER`], instead of values.

use fasti_events::event::{self, AMENDMENTS, Flat};
use fasti_events::time_fields::{EXCLUDED_RULES, OF_OCCURRENCE, RULES};
use fasti_model::{CardChoice, ConflictCard, ConflictKind, ConflictValue, ConflictView};
use fasti_policy::amendments::{self, ORIGINAL, locate, path_in};
use fasti_policy::fields::Term;
use fasti_policy::{carry, display, marks, text};
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::outdated::{self, AS_WRITTEN, EARLIER, Outdated};
use fasti_state::rules::conflicts::{labels, rejected, sides};
use jiff::civil::Date;
use serde_json::Value;

use super::{author, of_times};
use crate::views::conflicts::of_schedules::rule_summary;

/// The limits on a list of edited fields.
const FIELDS_MAX: usize = 8;
const VALUE_CHARS_MAX: usize = 200;

/// Completes the card of a conflict about one field.
pub(super) fn field(scope: Scope<'_>, view: &ConflictView, card: &mut ConflictCard) {
    let ConflictView { uid, path, values, .. } = view;
    let outdated = outdated::listed(scope, uid, path);

    for choice in &mut card.choices {
        let side = side_of(values, &choice.keep, outdated.as_ref());
        choice.by = author(side);
        choice.from = match &outdated {
            Some(found) if choice.keep == EARLIER => earlier_day(scope, uid, found),
            _ => card.amendment.clone(),
        };

        // The "field" can be the mark that removes an amendment, which has no value to show.
        if let Some(day) = marks::removal(path) {
            amendment(uid, &merged(scope, uid), day, choice);
            continue;
        }

        let value = match &outdated {
            Some(found) => found.result(choice.keep.as_str().unwrap_or_default()),
            None => inherited(scope, view, &choice.keep).unwrap_or_else(|| choice.keep.clone()),
        };
        choice.shown = side.is_some() && side == values.first();
        choice.text = describe(path, &value);
        of_times::field(|| stored(scope, uid), path, &value, choice);
        choice.value = Some(value);
    }

    card.blocks_approval = outdated.is_some();
    note_rejection(scope, uid, path, card);
}

/// The value in a conflict that a choice keeps. `None` for a choice that combines both.
fn side_of<'a>(
    values: &'a [ConflictValue],
    keep: &Value,
    outdated: Option<&Outdated>,
) -> Option<&'a ConflictValue> {
    if outdated.is_none() {
        return values.iter().find(|side| side.value == *keep);
    }
    // An outdated amendment's own value comes first, and the earlier period's second.
    match keep.as_str() {
        Some(AS_WRITTEN) => values.first(),
        Some(EARLIER) => values.get(1),
        _ => None,
    }
}

/// If one side is the edit by which a rejection restored the field, says so. The other side may still have the rejected change.
fn note_rejection(scope: Scope<'_>, uid: &str, path: &str, card: &mut ConflictCard) {
    let Some(found) = rejected::find(scope, uid).into_iter().find(|found| found.path == path)
    else {
        return;
    };
    card.blocks_approval = true;
    card.problem = found.problem(uid);

    let revert = scope.state.log.graph().node(found.revert).hash;
    for choice in &mut card.choices {
        choice.rejection = choice.by.as_ref().is_some_and(|by| by.entry == revert);
    }
}

/// A guest, an event or an occurrence that one office removed and another edited. The removal shows.
pub(super) fn removed_or_edited(scope: Scope<'_>, view: &ConflictView, choices: &mut [CardChoice]) {
    let [removed, edited] = choices else { return };
    let [removal, .., edit] = &view.values[..] else { return };
    removed.by = author(Some(removal));
    removed.shown = true;
    edited.by = author(Some(edit));

    // Show what the edit changed: the time in a form that clients convert, and the other fields as text.
    if view.kind == ConflictKind::Cancelled
        && let Some(changes) = edit.value.as_object()
    {
        let fields = scope.state.calendars.shared_fields(scope.state.log.graph(), &view.uid);
        let others = changes.iter().filter(|(path, _)| !OF_OCCURRENCE.contains(&path.as_str()));
        let others = listed(&view.uid, others.map(|(path, value)| (path, value.clone())));
        edited.text += &others;
        edited.time = of_times::reinstated(&fields, &view.path, changes);
        if let Some(time) = &mut edited.time {
            time.note += &others;
        }
    }
}

/// Keeping or removing an amendment. If it has a text, the value is the text from its day on.
fn amendment(uid: &str, fields: &Flat, day: Date, choice: &mut CardChoice) {
    choice.shown = choice.keep == "keep";
    if choice.shown {
        let paths = amended_paths(fields, day);
        choice.text += &listed(uid, paths.iter().map(|path| (path, fields[path].to_json())));
    }

    let texts = carry::periods(fields, text::FIELD);
    choice.value = texts
        .get(&day)
        .map(|own| if choice.shown { own.to_json() } else { carry::preceding(&texts, day) });
}

/// An amendment's fields, apart from its text.
fn amended_paths(fields: &Flat, day: Date) -> Vec<String> {
    let prefix = path_in(day, "");
    let text_path = path_in(day, text::FIELD);
    let paths = marks::under(fields, &prefix).filter(|path| is_content(path));
    paths.filter(|path| **path != text_path).cloned().collect()
}

/// The fields that the card for keeping or removing an amendment lists with their whole values.
pub(super) fn listed_whole(scope: Scope<'_>, uid: &str, day: Date) -> Vec<String> {
    let fields = merged(scope, uid);
    let mut paths = amended_paths(&fields, day);
    paths.truncate(FIELDS_MAX);
    paths.retain(|path| !is_too_long(&describe(path, &fields[path].to_json())));
    paths
}

/// The preceding period's value, if the choice takes the field out of its amendment.
fn inherited(scope: Scope<'_>, view: &ConflictView, keep: &Value) -> Option<Value> {
    if !keep.is_null() || !view.path.starts_with(AMENDMENTS) {
        return None;
    }
    let (day, name) = locate(&view.path)?;
    let has_removal =
        sides::of(scope, &view.uid, &view.path).iter().any(|(_, leaf)| leaf.is_none());
    has_removal.then(|| carry::preceding(&carry::periods(&merged(scope, &view.uid), name), day))
}

/// The day from which the concurrent change to an earlier period applies. `None` for the original terms.
fn earlier_day(scope: Scope<'_>, uid: &str, found: &Outdated) -> Option<String> {
    if found.is_stored() {
        return None;
    }
    let path = found.path();
    let (_, name) = locate(&path)?;
    let fields = merged(scope, uid);
    let day = carry::periods(&fields, name).into_keys().rfind(|day| *day < found.day)?;
    (day != ORIGINAL).then(|| day.to_string())
}

/// The stored event's fields, which need no merge.
fn stored(scope: Scope<'_>, uid: &str) -> Flat {
    let copy = scope.state.event(uid);
    copy.and_then(|copy| event::flatten(copy.event.object()).ok()).unwrap_or_default()
}

/// The event's fields, merged from all its edits, without the marks that only describe edits.
fn merged(scope: Scope<'_>, uid: &str) -> Flat {
    marks::visible(scope.state.calendars.shared_fields(scope.state.log.graph(), uid))
}

/// Fields with their values, in parentheses. Empty without any.
fn listed<'a>(uid: &str, fields: impl Iterator<Item = (&'a String, Value)>) -> String {
    let mut all = fields.filter(|(path, _)| is_content(path)).map(|(path, value)| {
        let text = describe(path, &value);
        let rest = if is_too_long(&text) { "…" } else { "" };
        format!("{}: {text:.VALUE_CHARS_MAX$}{rest}", labels::of_field(uid, path))
    });
    let mut first = Vec::from_iter(all.by_ref().take(FIELDS_MAX));
    if all.next().is_some() {
        first.push("…".to_owned());
    }
    if first.is_empty() { String::new() } else { format!(" ({})", first.join("; ")) }
}

fn is_content(path: &str) -> bool {
    amendments::is_substantive(path) && !marks::is_mark(path) && !marks::is_bookkeeping(path)
}

fn is_too_long(text: &str) -> bool {
    text.chars().nth(VALUE_CHARS_MAX).is_some()
}

/// The value at a stored path, in English.
pub(crate) fn describe(path: &str, value: &Value) -> String {
    let join = |items: &[Value], describe: fn(&Value) -> String| {
        Vec::from_iter(items.iter().map(describe)).join("; ")
    };
    match (Term::at(path), value) {
        (Some(term), _) => display::describe(term.name, term.in_payload(value)),
        (_, Value::Array(rules)) if [RULES, EXCLUDED_RULES].contains(&path) => {
            join(rules, rule_summary)
        }
        (_, Value::Array(items)) if !items.is_empty() => {
            join(items, |item| display::describe("", item))
        }
        (_, Value::Object(members)) if !members.is_empty() => {
            let lines = members
                .iter()
                .map(|(name, member)| format!("{name}: {}", display::describe("", member)));
            Vec::from_iter(lines).join("; ")
        }
        _ => display::describe("", value),
    }
}
