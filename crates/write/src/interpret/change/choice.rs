//! Turns a user's choice in the conflict of one field into edits.
//!
//! Any write of the field replaces all sides of its conflict, so the edits write the chosen value even if the event already shows
//! it. Null chooses the side that removed the field.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::overrides;
use fasti_events::participant::PARTICIPANTS;
use fasti_events::policy_terms::Policy;
use fasti_events::time_fields::{self, EXCLUDED, FIRST_DAY, LAST_DAY};
use fasti_policy::{amendments, marks, parse_day, selection, text};
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::{nested, outdated, sides};
use fasti_state::rules::history;
use fasti_state::rules::record::PolicyRecord;
use jiff::civil::Date;
use serde_json::Value;

use crate::interpret::target::EditTarget;
use crate::interpret::{review, terms};

/// Returns the edits that resolve the conflict at `path` with `value`.
pub(super) fn edits(
    state: State<'_>,
    target: &EditTarget<'_>,
    path: &str,
    value: Value,
) -> Result<FieldEdits, CommandError> {
    if nested::is_listed(state.calendars, target.uid(), path) {
        return between_whole_values(state, target.uid(), path, value);
    }
    if !path.starts_with(event::AMENDMENTS) {
        return in_field(state, target, path, value);
    }
    match marks::removal(path) {
        Some(day) => between_amendment_and_removal(target.fields(), path, day, &value),
        None => in_amendment(state, target, path, value),
    }
}

/// Resolves a conflict between whole values, such as `5000` and `{"amount": 100}`. They are stored under different paths, so the
/// edits remove all of those and then write the chosen value.
fn between_whole_values(
    state: State<'_>,
    uid: &str,
    path: &str,
    value: Value,
) -> Result<FieldEdits, CommandError> {
    let scope = Scope::now(state);
    let conflict = nested::listed(scope, uid, path);
    let members = conflict.into_iter().flat_map(|conflict| conflict.members);
    let mut edits: FieldEdits = members.chain([path.to_owned()]).map(|path| (path, None)).collect();

    // An override or an amendment would store the null itself.
    if value.is_null() && sides::of(scope, uid, path).iter().any(|(_, leaf)| leaf.is_none()) {
        return Ok(edits);
    }

    let mut chosen = event::flatten(&patch_for(path, value))?;
    chosen.retain(|other, _| selection::covers(path, other));
    let empty = Flat::new();
    edits.extend(terms::resolve(state, &empty, event::replace(&empty, &chosen))?);
    Ok(edits)
}

/// Resolves a conflict between an edit of the amendment from `day` and its removal. The field at `path` records the removal.
fn between_amendment_and_removal(
    fields: &Flat,
    path: &str,
    day: Date,
    choice: &Value,
) -> Result<FieldEdits, CommandError> {
    match choice.as_str() {
        Some("keep") => Ok([(path.to_owned(), None)].into()),
        Some("remove") => {
            let prefix = amendments::path_in(day, "");
            Ok(marks::under(fields, &prefix).map(|path| (path.clone(), None)).collect())
        }
        _ => Err(invalid("keep", "expected \"keep\" or \"remove\"")),
    }
}

/// Resolves a conflict in a field of an *amendment*, which sets a policy's terms from a given day.
fn in_amendment(
    state: State<'_>,
    target: &EditTarget<'_>,
    path: &str,
    value: Value,
) -> Result<FieldEdits, CommandError> {
    let uid = target.uid();
    let fields = target.fields();
    let scope = Scope::now(state);
    let is_null = value.is_null();

    let chosen = event::replace(&Flat::new(), &event::flatten(&patch_for(path, value))?);
    let mut edits = terms::resolve(state, fields, event::carried_over(fields, &chosen))?;
    edits.entry(path.to_owned()).or_insert_with(|| fields.get(path).cloned());

    // Null would otherwise clear the term, although the offered side only took it out of the amendment.
    if is_null && sides::of(scope, uid, path).iter().any(|(_, leaf)| leaf.is_none()) {
        edits.insert(path.to_owned(), None);
    }

    review::hold_back_choice_if_needed(state, uid, path, &mut edits);
    // The amendment can also conflict with a change to earlier terms, and the choice must not publish a proposal there either.
    let publishes_proposal = outdated::open(scope, uid)
        .iter()
        .any(|conflict| conflict.path() == path && conflict.awaits_approval(scope, uid));
    if publishes_proposal {
        review::propose(&mut edits);
    }
    Ok(edits)
}

/// Resolves a conflict in any other field.
fn in_field(
    state: State<'_>,
    target: &EditTarget<'_>,
    path: &str,
    value: Value,
) -> Result<FieldEdits, CommandError> {
    let fields = target.fields();
    if !value.is_null() {
        check_guest_exists(fields, path)?;
        check_occurrence_exists(fields, path)?;
    }

    let mut edits = event::merge_patch(fields, &patch_for(path, value))?;
    if [FIRST_DAY, LAST_DAY].contains(&path) {
        restore_crossed_day(state, target, path, &mut edits);
        edits = target.complete(edits)?;
    }
    edits.entry(path.to_owned()).or_insert_with(|| fields.get(path).cloned());
    review::hold_back_choice_if_needed(state, target.uid(), path, &mut edits);

    // A policy stores its text twice, and a choice for either field resolves both.
    let text_paths = [text::FIELD, text::COPY_PATH];
    if text_paths.contains(&path)
        && stores_text_twice(fields)
        && let Some(chosen @ (None | Some(Leaf::Text(_)))) = edits.get(path).cloned()
    {
        edits.extend(text_paths.map(|path| (path.to_owned(), chosen.clone())));
        text::fit(fields, &mut edits, state.log.capacity().bytes);
    }
    Ok(edits)
}

/// If an offered day crosses the policy's other day, adds the other day that its author had.
///
/// Denver ends a policy in June, and a draft that lacks this moves its start to September. Choosing June also restores the start.
fn restore_crossed_day(
    state: State<'_>,
    target: &EditTarget<'_>,
    path: &str,
    edits: &mut FieldEdits,
) {
    let after = event::edited(target.fields().clone(), edits);
    let day = |path: &str| parse_day(after.get(path)?.as_str()?);
    let is_crossed = day(FIRST_DAY).zip(day(LAST_DAY)).is_some_and(|(first, last)| last < first);
    if !is_crossed {
        return;
    }

    let record = PolicyRecord::now(state, target.uid());
    let mut offered = sides::of(record.scope, target.uid(), path).into_iter();
    let Some((chosen, _)) = offered.find(|(_, leaf)| leaf.as_ref() == after.get(path)) else {
        return;
    };

    // Choosing a published day must not publish a proposal that preceded it.
    let is_proposal = record.lifecycle.holds_back(chosen);
    let is_of_side = |at: Index| {
        let counts = is_proposal || !record.lifecycle.holds_back(at);
        counts && state.log.graph().is_ancestor(at, &[chosen])
    };
    let Some(side) = history::fields_at(state, target.uid(), is_of_side) else { return };
    let other = if path == FIRST_DAY { LAST_DAY } else { FIRST_DAY };
    edits.insert(other.to_owned(), side.get(other).cloned());
}

/// Refuses a value for a guest who was removed. The conflict in a guest's field stays open if an editor who could not see it
/// removes the guest.
fn check_guest_exists(fields: &Flat, path: &str) -> Result<(), CommandError> {
    let segments = Vec::from_iter(path.split('/'));
    let [PARTICIPANTS, id, _, ..] = segments[..] else { return Ok(()) };
    if marks::under(fields, &format!("{PARTICIPANTS}/{id}/")).next().is_some() {
        return Ok(());
    }
    Err(invalid("keep", "this guest was removed; keep the empty value, or invite them again first"))
}

/// Refuses a value for an occurrence that was dropped, or that moved with its series. Its conflict can stay open likewise.
fn check_occurrence_exists(fields: &Flat, path: &str) -> Result<(), CommandError> {
    let Some(id) = overrides::recurrence_id(path) else { return Ok(()) };
    let Some(name) = overrides::field_of(path) else { return Ok(()) };

    let is_excluded = fields.get(&time_fields::path(id, EXCLUDED)) == Some(&Leaf::Bool(true));
    let has_override = marks::under(fields, &overrides::prefix(id)).next().is_some();
    let can_hold_value = match name {
        fasti_calendar::ADDED => true,
        _ if is_excluded => name == EXCLUDED,
        _ if has_override => true,
        _ => overrides::not_in_rules(&event::unflatten(fields), [id].into_iter()).is_empty(),
    };
    if can_hold_value {
        return Ok(());
    }
    let problem = format!("the series has no occurrence at {id} now; keep the empty value");
    Err(invalid("keep", problem))
}

/// Whether a policy's payload has, or had, a plain copy of its text.
fn stores_text_twice(fields: &Flat) -> bool {
    match fields.get(text::COPY_PATH) {
        Some(copy) => matches!(copy, Leaf::Text(_)),
        // The adopted version can have a copy of the text that a pending change removed.
        None => {
            fields.contains_key(Policy::KIND_PATH)
                && !fields.contains_key(text::FIELD)
                && !fields.keys().any(|other| other.starts_with(text::COPY_PATH))
        }
    }
}

/// The merge patch that sets one path.
fn patch_for(path: &str, value: Value) -> Object {
    let mut keys = event::keys(path).rev();
    let innermost = Object::from_iter(keys.next().map(|key| (key, value)));
    keys.fold(innermost, |inner, key| Object::from_iter([(key, Value::Object(inner))]))
}
