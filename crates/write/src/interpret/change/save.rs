//! Turns a *save* into edits: a whole event or a merge patch from the API or a file, or a calendar app's upload.
//!
//! An editor may have seen the working copy, or the effective version, which lacks the pending changes and has Fasti's labels. If
//! it was the effective version, only their differences from it are written, so that the save does not undo a pending change.

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_calendar::ical;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::place::{KNOWN_AS, Place, content};
use fasti_events::time_fields::LAST_DAY;
use fasti_policy::{FieldOutcome, marks, text};
use fasti_state::State;
use fasti_state::calendars::working_copy::{WorkingCopy, remove_derived};
use fasti_state::rules::names::check_uid;
use fasti_state::rules::record::PolicyRecord;
use serde_json::{Value, json};

use crate::interpret::target::{EditTarget, check_condition};
use crate::interpret::{review, seen, terms};

/// A save's edits of the working copy.
pub(super) struct Saved {
    pub(super) edits: FieldEdits,
    /// For each edited field, whether it replaced a pending change.
    pub(super) outcomes: Vec<FieldOutcome>,
}

/// The version that a save's editor saw.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Base {
    WorkingCopy,
    Effective,
}

/// Saves a whole event. `effective` is the effective version, if the request has its ETag.
pub(super) fn replace(
    state: State<'_>,
    target: &EditTarget<'_>,
    event: Object,
    effective: Option<WorkingCopy>,
    condition: &Condition,
) -> Result<Saved, CommandError> {
    let effective = effective.or_else(|| effective_with_description(state, target, &event));
    let edits = target.replace_with(event, condition)?;

    let Some(effective) = effective else {
        return complete(state, target, edits, Base::WorkingCopy);
    };
    let saved_fields = |_: &Flat| Ok(event::edited(target.fields().clone(), &edits));
    let edits = rebase_from_effective(state, target, &effective, saved_fields)?;
    complete(state, target, edits, Base::Effective)
}

/// Saves a merge patch. `effective` is the effective version, if the request has its ETag.
pub(super) fn patch(
    state: State<'_>,
    target: &EditTarget<'_>,
    mut patch: Object,
    effective: Option<WorkingCopy>,
    condition: &Condition,
) -> Result<Saved, CommandError> {
    text::complete_removal(target.existing(condition)?.event.object(), &mut patch);
    if patch.get("uid").is_some_and(|other| other != target.uid()) {
        return Err(invalid("uid", "an event's uid cannot change; create a new event instead"));
    }
    remove_derived(&mut patch);

    let Some(effective) = effective else {
        let edits = event::merge_patch(target.fields(), &patch)?;
        return complete(state, target, edits, Base::WorkingCopy);
    };
    let edits = rebase_from_effective(state, target, &effective, |before| {
        Ok(event::edited(before.clone(), &event::merge_patch(before, &patch)?))
    })?;
    complete(state, target, edits, Base::Effective)
}

/// Saves a calendar app's upload: the fields that it changed, and the event's *address*, which is its calendar and resource
/// name (`place`) and the UID by which the app knows it.
pub(super) fn upload(
    state: State<'_>,
    target: &EditTarget<'_>,
    event: &Object,
    place: &Place,
    condition: &Condition,
) -> Result<Saved, CommandError> {
    let uid = target.uid();
    let effective = target.effective(state);
    let base = if effective.is_some() { Base::Effective } else { Base::WorkingCopy };
    // The version that apps have. `None` if the event is new, or was removed from its calendar.
    let listed = target.listed(effective.as_ref());

    check_uid(uid)?;
    place.check()?;
    let client_uid = event.get("uid").and_then(Value::as_str);
    client_uid.map(check_uid).transpose()?;
    check_condition(condition, listed)?;

    let content_edits = match listed {
        Some(listed) => changed_content(state, target, listed, event, base)?,
        None => whole_content(target, event)?,
    };
    let mut edits = event::carried_over(target.fields(), &content_edits);

    let address = address_patch(uid, listed, place, client_uid);
    edits.extend(address_edits(target, listed, &address, base)?);
    complete(state, target, edits, base)
}

/// Validates a save's terms, merges its edits with pending changes, and gives each field an outcome.
fn complete(
    state: State<'_>,
    target: &EditTarget<'_>,
    edits: FieldEdits,
    base: Base,
) -> Result<Saved, CommandError> {
    let fields = target.fields();
    let mut requested = terms::resolve(state, fields, edits)?;
    let adopted = match base {
        Base::Effective => merge_with_pending(state, target, &mut requested)?,
        Base::WorkingCopy => None,
    };

    // Completing a policy's edits can derive a last day from its pending days.
    let editor_chose_end = base == Base::Effective || requested.contains_key(LAST_DAY);
    let mut edits = target.complete(requested)?;
    if !editor_chose_end && edits.contains_key(LAST_DAY) {
        review::hold_back_if_days_pending(state, target.uid(), &mut edits);
    }

    let outcomes = seen::outcomes(target, adopted.as_ref().unwrap_or(fields), &edits);
    Ok(Saved { edits, outcomes })
}

/// Merges edits of the effective version with the pending changes, if the edits will be pending too.
///
/// Returns the fields against which the outcomes are judged: the adopted ones, with the pending values that merged. `None` if
/// the event has no separate adopted version.
fn merge_with_pending(
    state: State<'_>,
    target: &EditTarget<'_>,
    edits: &mut FieldEdits,
) -> Result<Option<Flat>, CommandError> {
    let record = PolicyRecord::now(state, target.uid());
    let Some(adopted) = record.version_to_restore() else { return Ok(None) };
    let mut adopted = event::flatten(adopted)?;

    let awaits_approval = edits.contains_key(marks::REVIEW_PATH) || !record.applies_edits_at_once();
    if awaits_approval {
        seen::merge_with_pending(state.log.levels().active(), target.fields(), &mut adopted, edits);
    }
    Ok(Some(adopted))
}

/// The effective version, if `event` has its description and not the working copy's. A file exported from a calendar app has
/// no ETag, but has the effective version's notes.
fn effective_with_description(
    state: State<'_>,
    target: &EditTarget<'_>,
    event: &Object,
) -> Option<WorkingCopy> {
    let text = event.get("description")?;
    let has_text = |version: &WorkingCopy| version.event.object().get("description") == Some(text);
    if target.current().is_some_and(has_text) {
        return None;
    }
    target.effective(state).filter(has_text)
}

/// Returns the edits of the working copy for a save of the effective version. `save` turns that version's fields into the saved
/// ones.
fn rebase_from_effective(
    state: State<'_>,
    target: &EditTarget<'_>,
    effective: &WorkingCopy,
    save: impl FnOnce(&Flat) -> Result<Flat, CommandError>,
) -> Result<FieldEdits, CommandError> {
    let mut before = effective.event.object().clone();
    remove_derived(&mut before);
    let old = event::flatten(&before)?;
    let new = save(&old)?;

    let edits =
        seen::rebase(state, target, &before, &event::unflatten(&new), event::replace(&old, &new))?;
    Ok(event::carried_over(target.fields(), &edits))
}

/// The edits for the members in which an upload differs from `listed`, as iCalendar showed that version to the app.
fn changed_content(
    state: State<'_>,
    target: &EditTarget<'_>,
    listed: &WorkingCopy,
    upload: &Object,
    base: Base,
) -> Result<FieldEdits, CommandError> {
    let before = ical::as_read(&content(listed.event.object()));
    let edits = event::replace_members(&ical::changed(&before, upload), &before, upload)?;
    match base {
        Base::Effective => seen::rebase(state, target, &before, upload, edits),
        Base::WorkingCopy => Ok(edits),
    }
}

/// The edits that replace all fields with an upload's. An event that was removed from its calendar starts over.
fn whole_content(target: &EditTarget<'_>, upload: &Object) -> Result<FieldEdits, CommandError> {
    let mut event = content(upload);
    remove_derived(&mut event);
    event.entry("@type").or_insert(json!("Event"));
    Ok(event::replace(target.fields(), &event::flatten(&event)?))
}

/// The merge patch that gives an event the address of an upload.
fn address_patch(
    uid: &str,
    listed: Option<&WorkingCopy>,
    place: &Place,
    client_uid: Option<&str>,
) -> Object {
    // A stored place can spell out its defaults, and removing them would be an edit.
    let stored = listed.and_then(|listed| Place::of(uid, listed.event.object()));
    let mut patch = if stored.as_ref() == Some(place) { Object::new() } else { place.members(uid) };

    let other_uid = client_uid.filter(|client_uid| *client_uid != uid);
    patch.insert(KNOWN_AS.into(), json!(other_uid));
    patch
}

/// The edits for the parts of an address that differ from `listed`. An unchanged address thus does not undo a pending move or
/// deletion.
fn address_edits(
    target: &EditTarget<'_>,
    listed: Option<&WorkingCopy>,
    address: &Object,
    base: Base,
) -> Result<FieldEdits, CommandError> {
    let listed_fields = match (listed, base) {
        (None, _) => &Flat::new(),
        (Some(effective), Base::Effective) => &event::flatten(effective.event.object())?,
        (Some(_), Base::WorkingCopy) => target.fields(),
    };
    let edits = event::merge_patch(listed_fields, address)?;

    Ok(match base {
        Base::Effective => event::carried_over(target.fields(), &edits),
        Base::WorkingCopy => edits,
    })
}
