//! The kinds of changes, and the fields that each one writes.
//!
//! Only the fields that differ are written, so that concurrent edits to other fields survive.

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::ids::Incarnation;
use fasti_calendar::ical;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::overrides;
use fasti_events::participant::PARTICIPANTS;
use fasti_events::place::{KNOWN_AS, Place, REMOVED, content};
use fasti_events::policy_terms::{Policy, PolicyKind};
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_events::time_fields::{self, EXCLUDED, FIRST_DAY, LAST_DAY};
use fasti_policy::effects::Named;
use fasti_policy::write_back::WriteBack;
use fasti_policy::{FieldOutcome, PolicyEvent, marks, text};
use fasti_replication::replica::Replica;
use fasti_replication::statement::annotation::{ANNOTATIONS, Cause, FieldNotes};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::attendee::{self, Reply};
use super::privacy::deleted_calendar;
use super::target::{Resolved, Target, check_condition, check_uid};
use super::{import, publication, seen, terms, write_back};
use crate::model::{ImportEdit, Observation};
use crate::state::CalendarState;
use crate::state::calendars::working_copy::{WorkingCopy, remove_derived};
use crate::state::rules::conflicts::nested;
use crate::state::rules::record::PolicyRecord;

/// A change to an event, in the form that its input provides.
pub(crate) enum Change<'a> {
    /// A publication about a policy.
    Publish(&'a PolicyEvent),
    /// A publisher token's publication, while the working copy differs from the adopted version.
    Adopt {
        publication: &'a PolicyEvent,
        adopted: &'a Object,
    },
    /// A spreadsheet's row about a policy.
    PolicyRow {
        publication: &'a PolicyEvent,
        /// The policy with only the amendments that the row may correct. The default is those begun by today.
        periods: Option<Object>,
        /// The paths of the fields that an amendment no longer sets.
        cleared: Vec<String>,
        /// Whether an earlier import or an export shows which cells the user changed.
        has_base: bool,
    },
    /// The fields that a system changed in a delivered policy.
    WriteBack(&'a WriteBack),
    /// Creates or replaces the whole event.
    Replace(Object),
    /// Like [`Self::Replace`], but it never turns invitation mail on.
    ReplaceFromFile(Object),
    /// A JSON Merge Patch (RFC 7396).
    Patch(Object),
    Cancel,
    /// A calendar app's copy, which replaces only the fields that iCalendar showed differently.
    Upload {
        event: Object,
        place: Place,
        /// The app sent a schedule tag, so it may lack the latest responses (RFC 6638, section 3.2.10).
        merges_responses: bool,
    },
    /// One attendee's response.
    Respond(Reply),
    /// Cancels the event and removes it from its calendar.
    Remove,
    /// An external system's copy. `branch_log` is an unused log, in case the edit is concurrent.
    Import {
        edit: &'a ImportEdit,
        observed: &'a Observation,
        branch_log: Incarnation,
    },
    /// Writes one value over all concurrent values of a field, even if it is the winner already.
    Choose {
        path: &'a str,
        value: Value,
    },
    /// Restores earlier content, and keeps the preserved iCalendar lines.
    Revert(Object),
    /// Like [`Self::Revert`], for a pending change that returns.
    Reinstate(Object),
    /// Edits that the core computed from the event's history.
    Fields(FieldEdits),
    /// Like [`Self::Fields`], for edits that restore earlier values.
    Undo(FieldEdits),
    /// Takes the passages of a rejected or removed change out of later amendments.
    Carry(FieldEdits, FieldNotes),
    /// A merge patch for a calendar's properties, or `None` to delete the calendar.
    Calendar(Option<Object>),
    /// Divides the event again after its calendar's privacy changed.
    Reclassify,
}

impl Change<'_> {
    /// What the change says about a policy's days and values. An ETag shows that its author has seen them.
    pub(crate) fn named(&self, condition: &Condition, today: Date) -> Named {
        let has_etag = matches!(condition, Condition::Matches(_));
        match self {
            Self::Publish(publication) | Self::Adopt { publication, .. } => {
                Named::by_publication(publication, today, has_etag)
            }
            Self::PolicyRow { publication, has_base, .. } => {
                Named::by_publication(publication, today, *has_base)
            }
            Self::WriteBack(changes) => Named::by_publication(&changes.publication, today, true),
            Self::Replace(event) | Self::ReplaceFromFile(event) | Self::Patch(event) => {
                Named::by_event(event, has_etag)
            }
            Self::Choose { .. }
            | Self::Revert(_)
            | Self::Reinstate(_)
            | Self::Fields(_)
            | Self::Undo(_)
            | Self::Carry(..) => Named::ALL,
            // A synced calendar's copy is compared with the version that it was sent.
            Self::Import { .. } => Named::by_event(&Object::new(), true),
            _ => Named::by_event(&Object::new(), has_etag),
        }
    }

    /// Whether its author started from a copy, which has only one value for each field.
    pub(super) fn is_from_copy(&self, condition: &Condition) -> bool {
        match self {
            // An event has the same ETag with and without a conflict. Without one, the author sets a value whatever it was.
            Self::Publish(_) | Self::Adopt { .. } | Self::Patch(_) | Self::Respond(_) => {
                matches!(condition, Condition::Matches(_))
            }
            Self::PolicyRow { .. }
            | Self::WriteBack(_)
            | Self::Replace(_)
            | Self::ReplaceFromFile(_)
            | Self::Cancel
            | Self::Upload { .. }
            | Self::Remove
            | Self::Import { .. }
            | Self::Fields(_)
            | Self::Calendar(_) => true,
            Self::Choose { .. }
            | Self::Revert(_)
            | Self::Reinstate(_)
            | Self::Undo(_)
            | Self::Carry(..)
            | Self::Reclassify => false,
        }
    }

    pub(super) fn cause(&self) -> Cause {
        match self {
            Self::Revert(_) | Self::Undo(_) => Cause::Restored,
            Self::Carry(..) => Cause::Carried,
            _ => Cause::Authored,
        }
    }
}

/// What resolving a change finds out about its fields.
#[derive(Default)]
pub(super) struct Remarks {
    /// Only a save of an existing event has outcomes.
    pub(super) outcomes: Vec<FieldOutcome>,
    pub(super) merges: FieldNotes,
}

/// Turns a change into edits of its target's fields, and checks its precondition.
pub(super) fn resolve(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    change: Change<'_>,
    condition: &Condition,
) -> Result<(Resolved, Remarks), CommandError> {
    let uid = target.uid();
    let fields = target.fields();

    // A program that read the effective version says so with that version's ETag.
    let seen = match condition {
        Condition::Matches(etags) if check_condition(condition, target.current()).is_err() => {
            target.effective(log, calendars).filter(|copy| etags.contains(&copy.etag))
        }
        _ => None,
    };
    let on_working_copy = if seen.is_some() { &Condition::Exists } else { condition };

    let edits = match change {
        Change::Import { edit, observed, branch_log } => {
            let resolved = import::compare(log, calendars, target, edit, observed, branch_log)?;
            return Ok((resolved, Remarks::default()));
        }
        Change::Respond(reply) => attendee::respond(target, &reply),
        Change::Reclassify => return Ok((Resolved::Reclassify, Remarks::default())),
        Change::Publish(publication) => {
            check_condition(on_working_copy, target.current())?;
            publication::edits(log, calendars, target, publication, None)
        }
        Change::Adopt { publication, adopted } => {
            check_condition(on_working_copy, target.current())?;
            publication::publisher_edits(log, calendars, target, publication, adopted)
        }
        Change::WriteBack(changes) => {
            check_condition(on_working_copy, target.current())?;
            let (edits, merges) = write_back::edits(log, calendars, target, changes)?;
            return Ok((Resolved::Current(edits), Remarks { merges, ..Remarks::default() }));
        }
        Change::PolicyRow { publication, periods, cleared, .. } => {
            let mut edits =
                publication::edits(log, calendars, target, publication, periods.as_ref())?;
            let paths =
                fields.keys().filter(|path| cleared.iter().any(|field| is_within(path, field)));
            edits.extend(paths.map(|path| (path.clone(), None)));
            Ok(edits)
        }
        Change::Replace(event) | Change::ReplaceFromFile(event) => {
            let seen = seen.or_else(|| echoed_version(log, calendars, target, &event));
            let mut edits = target.replace_with(event, on_working_copy)?;
            if let Some(seen) = &seen {
                edits = from_seen(target, seen, |_| Ok(event::edited(fields.clone(), &edits)))?;
            }
            return save(log, calendars, target, edits, seen.is_some());
        }
        Change::Patch(patch) => {
            let edits = patch_edits(target, seen.as_ref(), patch, on_working_copy)?;
            return save(log, calendars, target, edits, seen.is_some());
        }
        Change::Cancel => {
            let kind = target.existing(on_working_copy)?.event.kind();
            event::merge_patch(fields, &Status::cancellation(kind))
        }
        Change::Upload { event, place, .. } => {
            let effective = target.effective(log, calendars);
            let edits = upload(target, effective.as_ref(), &event, &place, condition)?;
            return save(log, calendars, target, edits, effective.is_some());
        }
        Change::Remove => remove(log, calendars, target, condition),
        Change::Choose { path, value } if nested::is_listed(calendars, uid, path) => {
            terms::choose_whole(log, calendars, uid, path, &patch_for(path, value))
        }
        Change::Choose { path, value } if path.starts_with(event::AMENDMENTS) => {
            terms::choose(log, calendars, target, path, &patch_for(path, value.clone()), &value)
        }
        Change::Choose { path, value } => choose(log, calendars, target, path, value),
        Change::Revert(content) | Change::Reinstate(content) => {
            revert(log, calendars, uid, fields, &content)
        }
        Change::Fields(edits) | Change::Undo(edits) => Ok(edits),
        Change::Carry(edits, merges) => {
            return Ok((Resolved::Current(edits), Remarks { merges, ..Remarks::default() }));
        }
        Change::Calendar(Some(mut patch)) => {
            patch.insert("@type".into(), json!("Group"));
            patch.insert(REMOVED.into(), Value::Null);
            event::merge_patch(fields, &patch)
        }
        Change::Calendar(None) => {
            // A recreated calendar starts without properties, but its old events stay private.
            let mut deleted = deleted_calendar();
            deleted.extend(
                fields.get(Privacy::FIELD).map(|leaf| (Privacy::FIELD.into(), leaf.clone())),
            );
            Ok(event::replace(fields, &deleted))
        }
    };
    Ok((Resolved::Current(edits?), Remarks::default()))
}

/// Completes the edits of a saved event, and gives each field an outcome. `saw_effective` says that its author edited the
/// effective version, which lacks the pending changes.
fn save(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    edits: FieldEdits,
    saw_effective: bool,
) -> Result<(Resolved, Remarks), CommandError> {
    let uid = target.uid();
    let fields = target.fields();
    let mut requested = terms::resolve(log, calendars, fields, edits)?;

    let mut base = None;
    if saw_effective {
        let record = PolicyRecord::now(log, calendars, uid);
        base = record.protected().map(event::flatten).transpose()?;
        let level = log.levels().active();
        if let Some(base) = &mut base
            && level >= ANNOTATIONS.level
        {
            let awaits_approval =
                requested.contains_key(marks::REVIEW_PATH) || !record.applies_edits_at_once();
            if awaits_approval {
                seen::merge_with_pending(level, fields, base, &mut requested);
            }
        }
    }

    let names_end = saw_effective || requested.contains_key(LAST_DAY);
    let mut edits = target.complete(requested)?;
    if !names_end && edits.contains_key(LAST_DAY) {
        terms::keep_days_pending(log, calendars, uid, &mut edits);
    }

    let outcomes = seen::outcomes(target, base.as_ref().unwrap_or(fields), &edits);
    Ok((Resolved::Current(edits), Remarks { outcomes, ..Remarks::default() }))
}

/// The effective version, if an event has its description and not the working copy's. A file exported from a calendar app
/// has no ETag, but has the effective version's notes.
fn echoed_version(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    event: &Object,
) -> Option<WorkingCopy> {
    let text = event.get("description")?;
    let has_text = |copy: &WorkingCopy| copy.event.object().get("description") == Some(text);
    if target.current().is_some_and(has_text) {
        return None;
    }
    target.effective(log, calendars).filter(has_text)
}

/// The edits of a merge patch. `seen` is the effective version, if the patch is meant for that.
fn patch_edits(
    target: &Target<'_>,
    seen: Option<&WorkingCopy>,
    mut patch: Object,
    condition: &Condition,
) -> Result<FieldEdits, CommandError> {
    text::complete_removal(target.existing(condition)?.event.object(), &mut patch);
    if patch.get("uid").is_some_and(|other| other != target.uid()) {
        return Err(invalid("uid", "an event's uid cannot change; create a new event instead"));
    }
    remove_derived(&mut patch);

    match seen {
        Some(seen) => from_seen(target, seen, |before| {
            Ok(event::edited(before.clone(), &event::merge_patch(before, &patch)?))
        }),
        None => event::merge_patch(target.fields(), &patch),
    }
}

fn remove(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    condition: &Condition,
) -> Result<FieldEdits, CommandError> {
    let effective = target.effective(log, calendars);
    let Some(listed) = target.listed(effective.as_ref()) else {
        return Err(CommandError::UnknownEvent(target.uid().to_owned()));
    };
    check_condition(condition, Some(listed))?;

    let mut patch = Status::cancellation(listed.event.kind());
    patch.insert(REMOVED.into(), json!(true));
    event::merge_patch(target.fields(), &patch)
}

/// The edits that settle a conflict outside the amendments.
fn choose(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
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
        edits = target.complete(edits)?;
    }
    // Even the value that already shows must be written, to replace the concurrent ones.
    edits.entry(path.to_owned()).or_insert_with(|| fields.get(path).cloned());
    terms::keep_choice_pending(log, calendars, target.uid(), path, &mut edits);

    // A choice for a policy's text, or for its copy, settles both.
    let text_paths = [text::FIELD, text::COPY_PATH];
    if text_paths.contains(&path)
        && has_text_copy(fields)
        && let Some(chosen @ (None | Some(Leaf::Text(_)))) = edits.get(path).cloned()
    {
        edits.extend(text_paths.map(|path| (path.to_owned(), chosen.clone())));
        text::fit(fields, &mut edits, log.capacity().bytes);
    }
    Ok(edits)
}

/// A conflict in a guest's field outlasts an edit from a copy that removes the guest.
fn check_guest_exists(fields: &Flat, path: &str) -> Result<(), CommandError> {
    let segments = Vec::from_iter(path.split('/'));
    let [PARTICIPANTS, id, _, ..] = segments[..] else { return Ok(()) };
    if marks::under(fields, &format!("{PARTICIPANTS}/{id}/")).next().is_some() {
        return Ok(());
    }
    Err(invalid("keep", "this guest was removed; keep the empty value, or invite them again first"))
}

/// Likewise for an occurrence that was dropped, or that moved with its series.
fn check_occurrence_exists(fields: &Flat, path: &str) -> Result<(), CommandError> {
    let Some(id) = overrides::recurrence_id(path) else { return Ok(()) };
    let Some(name) = overrides::field_of(path) else { return Ok(()) };

    let is_excluded = fields.get(&time_fields::path(id, EXCLUDED)) == Some(&Leaf::Bool(true));
    let has_override = marks::under(fields, &overrides::prefix(id)).next().is_some();
    let has_place = match name {
        fasti_calendar::ADDED => true,
        _ if is_excluded => name == EXCLUDED,
        _ if has_override => true,
        _ => overrides::not_in_rules(&event::unflatten(fields), [id].into_iter()).is_empty(),
    };
    if has_place {
        return Ok(());
    }
    let problem = format!("the series has no occurrence at {id} now; keep the empty value");
    Err(invalid("keep", problem))
}

fn has_text_copy(fields: &Flat) -> bool {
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

fn revert(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    fields: &Flat,
    content: &Object,
) -> Result<FieldEdits, CommandError> {
    let mut wanted = event::flatten(content)?;
    let preserved = fields.iter().filter(|(path, _)| event::is_kept(path));
    wanted.extend(preserved.map(|(path, leaf)| (path.clone(), leaf.clone())));
    let mut edits = event::replace(fields, &wanted);

    // Restoring a published policy is no second start.
    if PolicyRecord::now(log, calendars, uid).lifecycle.was_only_published()
        && edits.contains_key(Policy::KIND_PATH)
    {
        let update = Leaf::Text(PolicyKind::Update.as_str().into());
        edits.insert(Policy::KIND_PATH.into(), Some(update));
    }
    Ok(edits)
}

/// Whether a path is that of a field, or of one of its members.
fn is_within(path: &str, field: &str) -> bool {
    path.strip_prefix(field).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The edits to the working copy, given how a change turns the effective version's fields into others.
fn from_seen(
    target: &Target<'_>,
    seen: &WorkingCopy,
    change: impl FnOnce(&Flat) -> Result<Flat, CommandError>,
) -> Result<FieldEdits, CommandError> {
    let mut before = seen.event.object().clone();
    remove_derived(&mut before);
    let old = event::flatten(&before)?;
    let new = change(&old)?;
    let edits = seen::rebase(target, &before, &event::unflatten(&new), event::replace(&old, &new))?;
    Ok(event::carried_over(target.fields(), &edits))
}

/// The edits of a calendar app's save: the fields that it changed, and the event's address.
fn upload(
    target: &Target<'_>,
    effective: Option<&WorkingCopy>,
    event: &Object,
    place: &Place,
    condition: &Condition,
) -> Result<FieldEdits, CommandError> {
    let uid = target.uid();
    check_uid(uid)?;
    place.check()?;
    let client_uid = event.get("uid").and_then(Value::as_str);
    client_uid.map(check_uid).transpose()?;
    let listed = target.listed(effective);
    check_condition(condition, listed)?;

    let wanted = match listed {
        Some(copy) => {
            let before = ical::as_read(&content(copy.event.object()));
            let edits = event::replace_members(&ical::changed(&before, event), &before, event)?;
            if effective.is_some() { seen::rebase(target, &before, event, edits)? } else { edits }
        }
        // An event that was removed from its calendar starts over.
        None => {
            let mut event = content(event);
            remove_derived(&mut event);
            event.entry("@type").or_insert(json!("Event"));
            event::replace(target.fields(), &event::flatten(&event)?)
        }
    };

    // A stored place can spell out its defaults, and removing them would be an edit.
    let stored = listed.and_then(|copy| Place::of(uid, copy.event.object()));
    let mut address =
        if stored.as_ref() == Some(place) { Object::new() } else { place.members(uid) };
    address.insert(KNOWN_AS.into(), json!(client_uid.filter(|client_uid| *client_uid != uid)));

    let mut edits = event::carried_over(target.fields(), &wanted);
    let base = match (listed, effective) {
        (None, _) => &Flat::new(),
        // An unchanged address must not undo a pending move or deletion.
        (Some(_), Some(copy)) => &event::flatten(copy.event.object())?,
        (Some(_), None) => target.fields(),
    };
    let moves = event::merge_patch(base, &address)?;
    edits.extend(match effective {
        Some(_) => event::carried_over(target.fields(), &moves),
        None => moves,
    });
    Ok(edits)
}

/// The merge patch that sets one path.
fn patch_for(path: &str, value: Value) -> Object {
    let mut keys = event::keys(path).rev();
    let innermost = Object::from_iter(keys.next().map(|key| (key, value)));
    keys.fold(innermost, |inner, key| Object::from_iter([(key, Value::Object(inner))]))
}
