//! Keeps a conflict open when an edit comes from an author who could not see the conflict.
//!
//! - The event shows one side of a conflict, and the others are *hidden*. An ordinary edit of a field replaces all of them, and so
//!   ends the conflict.
//! - A copy has only one value for each field, whether it is a calendar app's event, an external system's record, a file, or the
//!   version behind an ETag. Its editor never learns of a conflict.
//! - An overwrite mark in an edit keeps the values that it replaces in one field as sides.
//!
//! For example, Denver titles an event "A" while Boston titles it "B", and calendars show "B". A user renames it to "C" in an
//! app. That user has not decided against "A", so the edit gets a mark on `title`, and the conflict stays open.
//!
//! The caller takes two steps for each open conflict of the event:
//!
//! 1. [`drop_repeats`] removes the writes that would end the conflict although they change nothing.
//! 2. [`fields_to_mark`] finds the remaining writes that would discard a side. The caller marks those fields.
//!
//! A mark covers one field, so a conflict that spans several continues as one conflict in each marked field. If Erie's 10:00
//! Denver time lost to Waco's 11:00 Chicago time, moving the event leaves a conflict in its start.
//!
//! [`NewEdit`] has the edit's circumstances. Its `parents` are set if it is based on an earlier version, as with an old ETag, and it
//! then replaces only the writes that this version had. `edits` has its new value for each path, or `None` for a removal. Its
//! [`EditImpact`] has the event before it. A field's *open writes* are those that no edit has replaced without a mark.

use std::collections::BTreeSet;

use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::status::Status;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY, OF_SERIES};
use fasti_events::{overrides, overwrite, responses, undecided};
use fasti_model::Conflict;
use fasti_policy::selection::covers;
use fasti_policy::{candidate_id, marks};
use fasti_state::rules::conflicts::{nested, outdated, sides, splits};
use fasti_state::rules::history;

use super::NewEdit;
use crate::interpret::EditImpact;

/// The end of the path that holds a participant's response.
const RESPONSE: &str = "/participationStatus";

/// Removes the edits that write a [disputed field](DisputedFields) with the value that it already has.
///
/// For example, Denver cancels a meeting while Boston edits it. An import of the organizer's copy writes all of its fields,
/// including the cancellation, and that write would decide the conflict for Denver.
pub(super) fn drop_repeats(
    new: NewEdit<'_>,
    edits: &mut FieldEdits,
    effect: &EditImpact,
    conflict: &Conflict,
) {
    let disputed = DisputedFields::of(new, conflict);
    if !edits.keys().any(|path| disputed.contains(path)) {
        return;
    }

    let shown = fields_shown_to_author(new, effect);
    // A copy can have the current value, although its edit is taken to be based on an earlier version.
    let current = current_fields(effect);

    edits.retain(|path, value| {
        let Some(value) = value.as_ref() else { return true };
        let is_repeat = shown.get(path) == Some(value) || current.get(path) == Some(value);
        !(is_repeat && disputed.contains(path))
    });
}

/// Returns the paths of the edits that need an overwrite mark, because they would discard a side of the conflict.
pub(super) fn fields_to_mark(
    new: NewEdit<'_>,
    edits: &FieldEdits,
    effect: &EditImpact,
    conflict: &Conflict,
) -> Vec<String> {
    let edit = CopyEdit { new, edits, shown: fields_shown_to_author(new, effect) };
    let mut paths = edit.fields_that_lose_a_side(conflict);
    paths.retain(|path| !is_already_kept_open(edits, path));

    // An event that becomes private must lose its public details, and a mark would keep them readable as a side.
    if effect.has_private_details {
        paths.retain(|path| {
            is_public_in_private_event(path) && edits.get(path).is_some_and(Option::is_some)
        });
    }
    paths
}

/// An edit that was made in a copy.
struct CopyEdit<'a> {
    new: NewEdit<'a>,
    edits: &'a FieldEdits,
    /// The fields that its author saw.
    shown: Flat,
}

/// Which of a field's replaced writes count as a side of the conflict.
#[derive(Clone, Copy)]
enum AtRisk {
    /// A value or a removal that the author did not see. Replacing the shown value is the author's own decision.
    HiddenWrite,
    /// Any value, even the shown one. This applies to [`DisputedFields`].
    AnyValue,
}

/// The fields whose shown values are themselves one side of a conflict, so that any write to them decides it.
///
/// These conflicts are between edits of different fields, such as a cancellation and a new title.
enum DisputedFields<'a> {
    /// The status of an event that was canceled and edited concurrently.
    Status,
    /// All fields of the occurrence with this recurrence ID, which was canceled and edited concurrently.
    Occurrence(&'a str),
    /// The fields of a series that were edited while another office split it. The series' later part lacks those edits.
    MissedBySplit(BTreeSet<String>),
    /// The conflict is of another kind.
    None,
}

impl CopyEdit<'_> {
    /// The edited fields in which a side of the conflict would be lost.
    fn fields_that_lose_a_side(&self, conflict: &Conflict) -> Vec<String> {
        match conflict {
            Conflict::Field { path, .. } => self.losses_in_field(path),
            // The empty recurrence ID stands for the event itself.
            Conflict::Time { id, .. } if id.is_empty() => self.losses_in_schedule(),
            // Concurrent edits merged to a time for one occurrence that no office wrote.
            Conflict::Time { id, .. } => self.losses(AtRisk::HiddenWrite, |path| {
                is_in_occurrence(path, id) && time_fields::is_exception(path)
            }),
            // An occurrence has changes, but its series no longer includes it.
            Conflict::Orphan { id, .. } => {
                self.losses(AtRisk::HiddenWrite, |path| is_in_occurrence(path, id))
            }
            // A participant was removed and edited concurrently.
            Conflict::Guest { path: guest, .. } => {
                self.losses(AtRisk::HiddenWrite, |path| covers(guest, path))
            }
            // The event, or one occurrence, was canceled and edited concurrently.
            Conflict::Canceled { .. } | Conflict::Dropped { .. } => {
                let disputed = DisputedFields::of(self.new, conflict);
                self.losses(AtRisk::AnyValue, |path| disputed.contains(path))
            }
            // A series was edited while another office split it in two.
            Conflict::Split { .. } => {
                let disputed = DisputedFields::of(self.new, conflict);
                let mut paths = self.losses(AtRisk::AnyValue, |path| disputed.contains(path));
                paths.extend(self.losses(AtRisk::HiddenWrite, |path| {
                    is_in_series_conflict(path) && !disputed.contains(path)
                }));
                paths
            }
            // The other conflicts are about approvals, bookings and logs, not about an event's fields.
            _ => Vec::new(),
        }
    }

    /// The losses for a conflict between the values of the field at `path`.
    fn losses_in_field(&self, path: &str) -> Vec<String> {
        let NewEdit { scope, uid, .. } = self.new;

        if nested::is_listed(scope.state.calendars, uid, path) {
            let mut edited = self.edits.keys().filter(|edited| covers(path, edited));
            // A location or the like was removed and changed. One mark keeps the whole conflict.
            if nested::is_entry(path) {
                let is_changed = edited.any(|edited| !responses::is_response(edited));
                let needs_mark = is_changed && self.differs_from_hidden_entry(path);
                return if needs_mark { vec![path.to_owned()] } else { Vec::new() };
            }
            // A plain value conflicts with an object, as in `budget` and `budget/amount`. Each path of either holds a side.
            return edited.cloned().collect();
        }
        // A policy's amendment conflicts with its earlier terms. Those have another path, which a mark here cannot keep.
        if outdated::is_listed(scope.state.calendars, uid, path) {
            return Vec::new();
        }
        // This is a policy's bookkeeping, such as the record that an amendment was removed.
        if marks::is_mark(path) {
            return Vec::new();
        }

        if self.discards_hidden_side(path) { vec![path.to_owned()] } else { Vec::new() }
    }

    /// Whether a version of the entry at `path` is neither the shown one nor the result of the edit.
    fn differs_from_hidden_entry(&self, path: &str) -> bool {
        let NewEdit { scope, uid, .. } = self.new;
        let result = nested::whole_value(&event::edited(self.shown.clone(), self.edits), path);
        let mut hidden = sides::of(scope, uid, path).into_iter().skip(1);
        hidden.any(|(_, value)| value.map(|value| value.to_json()).unwrap_or_default() != result)
    }

    /// The losses for a conflict in the time of the whole event.
    fn losses_in_schedule(&self) -> Vec<String> {
        let has_policy_uid = candidate_id(self.new.uid).is_some();
        if has_policy_uid {
            // The rest of a policy's schedule follows from its days.
            self.losses(AtRisk::HiddenWrite, |path| [FIRST_DAY, LAST_DAY].contains(&path))
        } else {
            self.losses(AtRisk::HiddenWrite, is_in_series_conflict)
        }
    }

    /// Whether the edit writes this field, and replaces a side that is neither the shown value nor the new one.
    fn discards_hidden_side(&self, path: &str) -> bool {
        let NewEdit { scope, uid, parents, .. } = self.new;
        let Some(new_value) = self.edits.get(path) else { return false };

        let replaced = match parents {
            Some(parents) => sides::under(scope, uid, path, parents),
            None => sides::of(scope, uid, path),
        };
        let shown = match parents {
            // The first side is the newest, which that earlier version showed.
            Some(_) => replaced.first().and_then(|(_, value)| value.as_ref()),
            None => self.shown.get(path),
        };
        replaced.iter().any(|(_, value)| value.as_ref() != shown && value != new_value)
    }

    /// The fields, among those that `is_in_conflict` selects, in which the edit replaces a write at risk with another value.
    fn losses(&self, at_risk: AtRisk, is_in_conflict: impl Fn(&str) -> bool) -> Vec<String> {
        let NewEdit { scope, uid, parents, .. } = self.new;
        let graph = scope.state.log.graph();

        // An edit replaces only the writes of its ancestors.
        let mut ancestors = scope.state.calendars.documents().edits(graph, uid);
        if let Some(parents) = parents {
            ancestors = ancestors.only(move |at| graph.is_ancestor(at, parents));
        }

        let mut paths = Vec::new();
        for (path, replaced) in ancestors.open_writes() {
            let Some(new_value) = self.edits.get(&path) else { continue };
            if !is_in_conflict(&path) {
                continue;
            }

            let shown = self.shown.get(&path);
            let loses_side = replaced
                .iter()
                .any(|(_, old)| old != new_value && at_risk.includes(old.as_ref(), shown));
            if loses_side && is_chosen_by_users(&path) {
                paths.push(path);
            }
        }
        paths
    }
}

impl AtRisk {
    /// `written` is `None` for a write that removed the field, and `shown` if the author saw no value.
    fn includes(self, written: Option<&Leaf>, shown: Option<&Leaf>) -> bool {
        match self {
            Self::HiddenWrite => written != shown,
            Self::AnyValue => written.is_some(),
        }
    }
}

impl<'a> DisputedFields<'a> {
    fn of(new: NewEdit<'_>, conflict: &'a Conflict) -> Self {
        match conflict {
            Conflict::Canceled { .. } => Self::Status,
            Conflict::Dropped { id, .. } => Self::Occurrence(id),
            Conflict::Split { uid } => {
                Self::MissedBySplit(splits::missed_paths(new.scope.state, uid))
            }
            _ => Self::None,
        }
    }

    fn contains(&self, path: &str) -> bool {
        match self {
            Self::Status => Status::FIELDS.contains(&path),
            Self::Occurrence(id) => is_in_occurrence(path, id),
            Self::MissedBySplit(paths) => paths.contains(path),
            Self::None => false,
        }
    }
}

/// The version that the edit is based on: the current one, or the one at its parents.
fn fields_shown_to_author(new: NewEdit<'_>, effect: &EditImpact) -> Flat {
    let NewEdit { scope, uid, parents, .. } = new;
    let Some(parents) = parents else { return current_fields(effect) };

    let is_ancestor = |at| scope.state.log.graph().is_ancestor(at, parents);
    history::fields_at(scope.state, uid, is_ancestor).unwrap_or_default()
}

/// The event as it is stored before the edit.
fn current_fields(effect: &EditImpact) -> Flat {
    let Some(event) = &effect.before else { return Flat::new() };
    event::flatten(event.object()).unwrap_or_default()
}

/// Whether the edit already keeps this field's conflict: with an overwrite mark, or with the mark that names the two
/// clashing edits of a text.
fn is_already_kept_open(edits: &FieldEdits, path: &str) -> bool {
    edits.contains_key(&overwrite::mark(path))
        || undecided::origins::<2>(path, edits.keys()).is_some()
}

fn is_in_occurrence(path: &str, recurrence_id: &str) -> bool {
    overrides::recurrence_id(path) == Some(recurrence_id)
}

/// Whether a conflict about a whole series covers this field. It covers all occurrences, because the conflicts within those
/// wait until the series' conflict is resolved.
fn is_in_series_conflict(path: &str) -> bool {
    OF_SERIES.contains(&path) || overrides::recurrence_id(path).is_some()
}

/// False for preserved iCalendar lines, and for the bookkeeping around a response.
fn is_chosen_by_users(path: &str) -> bool {
    if responses::is_response(path) { path.ends_with(RESPONSE) } else { !event::is_kept(path) }
}

/// Whether all offices see this field even if the event is private: its times and its status.
fn is_public_in_private_event(path: &str) -> bool {
    OF_SERIES.contains(&path) || time_fields::is_exception(path) || Status::FIELDS.contains(&path)
}
