//! The kinds of changes, and the fields that each one writes.
//!
//! [`resolve`] turns a [`Change`] into edits of fields. Only the fields that differ are written, so that concurrent edits to
//! other fields survive.

mod choice;
mod revert;
mod save;

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::Incarnation;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::place::{Place, REMOVED};
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_model::{ImportEdit, Observation};
use fasti_policy::effects::Named;
use fasti_policy::write_back::WriteBack;
use fasti_policy::{FieldOutcome, PolicyEvent};
use fasti_replication::statement::annotation::{Cause, FieldNotes};
use fasti_state::State;
use fasti_state::calendars::working_copy::WorkingCopy;
use jiff::civil::Date;
use serde_json::{Value, json};

use self::save::Saved;
use super::attendee::{self, Reply};
use super::privacy::deleted_calendar;
use super::target::{EditTarget, Resolved, check_condition};
use super::{import, publication, write_back};

/// A change to an event, in the form that its input provides.
pub enum Change<'a> {
    /// A publication about a policy.
    Publish(&'a PolicyEvent),
    /// A publisher token's publication, while the working copy differs from the adopted version.
    Adopt {
        /// The request.
        publication: &'a PolicyEvent,
        /// The version that the publisher's systems have.
        adopted: &'a Object,
    },
    /// A spreadsheet's row about a policy.
    PolicyRow {
        /// The row's cells, as a publication.
        publication: &'a PolicyEvent,
        /// The policy without its amendments, if the row has the original terms. Otherwise the row corrects today's.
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
    /// Marks the whole event as canceled.
    Cancel,
    /// A calendar app's copy, which replaces only the fields that iCalendar showed differently.
    Upload {
        /// The content that the app sent.
        event: Object,
        /// The calendar and resource name that it sent it to.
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
        /// The item, with its earlier version.
        edit: &'a ImportEdit,
        /// The facts that the connector found about the item and its calendar.
        observed: &'a Observation,
        /// An unused log, for an edit that is concurrent with edits that the system had not received.
        branch_log: Incarnation,
    },
    /// Writes one value over all concurrent values of a field, even if it is the winner already.
    Choose {
        /// The stored path of the conflicting field.
        path: &'a str,
        /// The one that wins.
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
    /// Makes later pending amendments follow a change that was withdrawn, or that applied at once.
    Carry(FieldEdits, FieldNotes),
    /// A merge patch for a calendar's properties, or `None` to delete the calendar.
    Calendar(Option<Object>),
    /// Divides the event again after its calendar's privacy changed.
    Reclassify,
}

impl Change<'_> {
    /// The days and values of a policy that the change sets explicitly, and whether its author has seen the old ones, as an
    /// ETag shows. Effects beyond those can get a warning.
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

    /// Whether its author started from a copy, which has only one value for each field and so shows no conflicts.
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
    /// The notes on the values that are the results of a merge.
    pub(super) merges: FieldNotes,
    /// The new values of pending amendments, which the edit itself must not write.
    pub(super) carried_proposal: FieldEdits,
}

/// Turns a change into edits of its target's fields, and checks its precondition.
pub(super) fn resolve(
    state: State<'_>,
    target: &EditTarget<'_>,
    change: Change<'_>,
    condition: &Condition,
) -> Result<(Resolved, Remarks), CommandError> {
    let fields = target.fields();

    // If the request has the effective version's ETag, its precondition is met, and the working copy only has to exist.
    let seen_effective = effective_with_etag(state, target, condition);
    let on_working_copy = if seen_effective.is_some() { &Condition::Exists } else { condition };

    let mut remarks = Remarks::default();
    let edits = match change {
        // Only these two can have another result than edits of the current version.
        Change::Import { edit, observed, branch_log } => {
            let resolved = import::compare(state, target, edit, observed, branch_log)?;
            return Ok((resolved, remarks));
        }
        Change::Reclassify => return Ok((Resolved::Reclassify, remarks)),

        Change::Publish(publication) => {
            check_condition(on_working_copy, target.current())?;
            publication::edits(state, target, publication)?
        }
        Change::Adopt { publication, adopted } => {
            check_condition(on_working_copy, target.current())?;
            publication::publisher_edits(state, target, publication, adopted)?
        }
        Change::WriteBack(changes) => {
            check_condition(on_working_copy, target.current())?;
            let (edits, merges) = write_back::edits(state, target, changes)?;
            remarks.merges = merges;
            edits
        }
        Change::PolicyRow { publication, periods, cleared, .. } => {
            let mut edits = match periods {
                Some(original) => {
                    publication::original_edits(state, target, publication, original)?
                }
                None => publication::edits(state, target, publication)?,
            };
            let paths =
                fields.keys().filter(|path| cleared.iter().any(|field| is_within(path, field)));
            edits.extend(paths.map(|path| (path.clone(), None)));
            edits
        }

        Change::Replace(event) | Change::ReplaceFromFile(event) => {
            let saved = save::replace(state, target, event, seen_effective, on_working_copy)?;
            remarks.keep_outcomes(saved)
        }
        Change::Patch(patch) => {
            let saved = save::patch(state, target, patch, seen_effective, on_working_copy)?;
            remarks.keep_outcomes(saved)
        }
        Change::Upload { event, place, .. } => {
            let saved = save::upload(state, target, &event, &place, condition)?;
            remarks.keep_outcomes(saved)
        }

        Change::Respond(reply) => attendee::respond(target, &reply)?,
        Change::Cancel => {
            let kind = target.existing(on_working_copy)?.event.kind();
            event::merge_patch(fields, &Status::cancellation(kind))?
        }
        Change::Remove => remove(state, target, condition)?,
        Change::Choose { path, value } => choice::edits(state, target, path, value)?,
        Change::Revert(content) | Change::Reinstate(content) => {
            revert::edits(state, target.uid(), fields, &content)?
        }
        Change::Fields(edits) | Change::Undo(edits) => edits,
        Change::Carry(edits, merges) => {
            remarks.merges = merges;
            edits
        }
        Change::Calendar(Some(patch)) => edit_calendar(fields, patch)?,
        Change::Calendar(None) => delete_calendar(fields),
    };
    Ok((Resolved::Current(edits), remarks))
}

impl Remarks {
    /// Records a save's outcomes, and returns its edits.
    fn keep_outcomes(&mut self, saved: Saved) -> FieldEdits {
        self.outcomes = saved.outcomes;
        saved.edits
    }
}

/// The effective version, if the precondition has its ETag and not the working copy's. A program shows in this way that it
/// read that version.
fn effective_with_etag(
    state: State<'_>,
    target: &EditTarget<'_>,
    condition: &Condition,
) -> Option<WorkingCopy> {
    let Condition::Matches(etags) = condition else { return None };
    if check_condition(condition, target.current()).is_ok() {
        return None;
    }
    target.effective(state).filter(|effective| etags.contains(&effective.etag))
}

/// The edits that cancel an event and remove it from its calendar.
fn remove(
    state: State<'_>,
    target: &EditTarget<'_>,
    condition: &Condition,
) -> Result<FieldEdits, CommandError> {
    let effective = target.effective(state);
    let Some(listed) = target.listed(effective.as_ref()) else {
        return Err(CommandError::UnknownEvent(target.uid().to_owned()));
    };
    check_condition(condition, Some(listed))?;

    let mut patch = Status::cancellation(listed.event.kind());
    patch.insert(REMOVED.into(), json!(true));
    event::merge_patch(target.fields(), &patch)
}

/// The edits of a merge patch for a calendar's properties. They also restore a deleted calendar.
fn edit_calendar(fields: &Flat, mut patch: Object) -> Result<FieldEdits, CommandError> {
    patch.insert("@type".into(), json!("Group"));
    patch.insert(REMOVED.into(), Value::Null);
    event::merge_patch(fields, &patch)
}

/// Removes all of a calendar's properties except its privacy. A recreated calendar thus starts without properties, but its old
/// events stay private.
fn delete_calendar(fields: &Flat) -> FieldEdits {
    let mut deleted = deleted_calendar();
    if let Some(privacy) = fields.get(Privacy::FIELD) {
        deleted.insert(Privacy::FIELD.into(), privacy.clone());
    }
    event::replace(fields, &deleted)
}

/// Whether a path is that of a field, or of one of its members.
fn is_within(path: &str, field: &str) -> bool {
    path.strip_prefix(field).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
