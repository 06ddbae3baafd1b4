//! Ensures that no conflict ends unnoticed: an edit either leaves it open, or gets a warning.
//!
//! An ordinary edit of a field replaces all values of its conflict, even if its author knew of only one. Two kinds of marks
//! prevent that:
//!
//! - An overwrite mark keeps the values that the edit replaces. See [`copies`].
//! - An undecided mark keeps a text's conflict while the edit changes another passage. The entry also stores the rival: the text
//!   that is not shown, with the same change applied.
//!
//! An outdated amendment is a conflict too.
//!
//! The transaction calls [`OpenConflicts::keep`] before it writes an edit, which adds the marks. Afterward it calls
//! [`OpenConflicts::into_warnings`], which reports the conflicts that ended nevertheless.

mod copies;
mod resolution;

use fasti_base::warning::{Warning, WarningKind};
use fasti_events::document::author;
use fasti_events::event::FieldEdits;
use fasti_events::{overwrite, undecided};
use fasti_model::Conflict;
use fasti_policy::{marks, text};
use fasti_replication::bodies::approval::REASON_BYTES_MAX;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::{Cause, FieldNotes};
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::lasting::{Lasting, TextEdit};
use fasti_state::rules::conflicts::{self, labels, outdated, rejected};

pub(crate) use self::resolution::Resolution;
use crate::interpret::EditImpact;

/// The room that an entry needs beside its values: for a reason, the UID, marks and times.
const RESERVED_BYTES: usize = REASON_BYTES_MAX + 4096;

/// A conflict that an edit ended, in whole or in part, without a user's choice.
pub(crate) struct EndedConflict {
    pub(crate) uid: String,
    pub(crate) warning: Warning,
}

/// The circumstances of an edit that is about to be written.
#[derive(Clone, Copy)]
pub(crate) struct NewEdit<'a> {
    pub(crate) scope: Scope<'a>,
    pub(crate) uid: &'a str,
    /// The edit's parents, if it is based on an earlier version. `None` if it follows the current one.
    pub(crate) parents: Option<&'a [Index]>,
    /// The conflict that the edit is meant to resolve.
    pub(crate) resolved: Option<&'a Conflict>,
    /// Whether its author edited a copy that shows no conflicts, such as the event in a calendar app.
    pub(crate) is_from_copy: bool,
}

/// An event's conflicts before an edit.
#[derive(Default)]
pub(crate) struct OpenConflicts {
    /// The conflicts that get a warning if they are gone after the edit. One that has a warning of its own is taken out.
    watched: Vec<Conflict>,
    /// The warnings that are certain before the edit is written.
    warnings: Vec<Warning>,
    /// The overwrite marks that were added only to leave a conflict open.
    pub(crate) added_marks: Vec<String>,
}

/// A conflict in a text that stays open, because the edit does not replace all of the clashing passages.
struct LastingText {
    path: String,
    conflict: Lasting,
}

impl OpenConflicts {
    /// Adds the marks and rivals by which an edit leaves conflicts open.
    pub(crate) fn keep(new: NewEdit<'_>, edits: &mut FieldEdits, effect: &mut EditImpact) -> Self {
        // A new event has no conflicts. An edit that takes a rejected change out of later amendments keeps them itself.
        if effect.before.is_none() || effect.cause == Cause::Carried {
            return Self::default();
        }

        let mut watched = conflicts::within(new.scope.state, new.uid);
        watched.retain(|conflict| Some(conflict) != new.resolved);
        let mut open = Self { watched, ..Self::default() };

        // A revert or an undo gets no marks, only warnings.
        if effect.cause != Cause::Restored {
            open.keep_removals(new, edits);
            for lasting in lasting_texts(new, edits) {
                open.keep_text(new, lasting, edits, &mut effect.merges);
            }
            if new.is_from_copy {
                open.keep_unseen(new, edits, effect);
            }
        }
        open.warn_of_outdated(new, edits);
        open
    }

    /// Returns the warnings about the conflicts that the edit ended. Call it after the edit is written.
    ///
    /// The warnings quote no values, because a retry gets them even after an erasure.
    pub(crate) fn into_warnings(mut self, scope: Scope<'_>, uid: &str) -> Vec<Warning> {
        if self.watched.is_empty() {
            return self.warnings;
        }

        let remaining = conflicts::unsettled(scope.state, uid);
        for ended in self.watched.iter().filter(|conflict| !remaining.contains(conflict)) {
            self.warnings.push(Warning::new(
                WarningKind::Conflict,
                format!(
                    "this ends the open conflict in {:?}; its other choices are no longer offered",
                    labels::of(ended)
                ),
            ));
        }
        self.warnings
    }

    /// Keeps a conflict open between an edit of an amendment and its removal.
    ///
    /// Editing the amendment again normally clears the record of its removal, and so decides that it stays. That part of the
    /// edit is dropped if an approver rejected the amendment, or if the editor could not see the removal.
    fn keep_removals(&self, new: NewEdit<'_>, edits: &mut FieldEdits) {
        for conflict in &self.watched {
            let Conflict::Field { uid, path } = conflict else { continue };
            let undoes_removal = marks::removal(path).is_some() && edits.get(path) == Some(&None);
            if !undoes_removal {
                continue;
            }

            let is_rejected =
                rejected::find(new.scope, uid).iter().any(|found| found.path == *path);
            if is_rejected || new.is_from_copy {
                edits.remove(path);
            }
        }
    }

    /// Adds a text's undecided mark to the edits, and its rival to the notes. Does nothing if the entry cannot hold the rival.
    fn keep_text(
        &mut self,
        new: NewEdit<'_>,
        lasting: LastingText,
        edits: &mut FieldEdits,
        notes: &mut FieldNotes,
    ) {
        let NewEdit { scope, uid, .. } = new;
        let path = lasting.path.as_str();
        let Lasting { origins, rival, is_narrowed } = lasting.conflict;

        if rival.is_some() {
            let encoded = postcard::to_vec(&(&*edits, &*notes, &rival));
            let size = encoded.map_or(0, |bytes| bytes.len());
            let fits = size + RESERVED_BYTES <= scope.state.log.capacity().bytes;
            let has_other_rival = notes.get(path).is_some_and(|note| note.rival.is_some());
            if has_other_rival || !fits {
                return;
            }
            notes.entry(path.to_owned()).or_default().rival = rival;
        }

        // The mark names the edits that first wrote the clashing values.
        let graph = scope.state.log.graph();
        let origins = Vec::from_iter(origins.iter().map(|at| author(&graph.node(*at).hash)));
        edits.insert(undecided::mark(path, &origins), None);

        if is_narrowed {
            self.warnings.push(Warning::new(
                WarningKind::Conflict,
                format!(
                    "this settles part of the open conflict in {:?}; other passages still clash",
                    labels::of_field(uid, path)
                ),
            ));
        }
    }

    /// Adds overwrite marks for the conflicts that the author could not see. See [`copies`].
    fn keep_unseen(&mut self, new: NewEdit<'_>, edits: &mut FieldEdits, effect: &mut EditImpact) {
        for conflict in std::mem::take(&mut self.watched) {
            copies::drop_repeats(new, edits, effect, &conflict);
            let paths = copies::fields_to_mark(new, edits, effect, &conflict);
            if paths.is_empty() {
                self.watched.push(conflict);
                continue;
            }

            for mark in paths.iter().map(|path| overwrite::mark(path)) {
                edits.insert(mark.clone(), None);
                self.added_marks.push(mark);
            }

            if matches!(conflict, Conflict::Split { .. }) {
                // The marks keep the values, but not the choice of giving them to the later part of the split series.
                self.watched.push(conflict);
            } else {
                effect.warnings.push(Warning::new(
                    WarningKind::Conflict,
                    format!(
                        "the conflict in {:?} stays open, with this value as another choice",
                        labels::of(&conflict)
                    ),
                ));
            }
        }
    }

    /// Warns of each outdated amendment that the edit rewrites without adding the earlier period's change.
    ///
    /// This includes the amendments that are not listed as conflicts yet, because they wait for an earlier one.
    fn warn_of_outdated(&mut self, new: NewEdit<'_>, edits: &FieldEdits) {
        for amendment in outdated::with_waiting(new.scope, new.uid) {
            let path = amendment.path();
            if outdated::is_listed(new.scope.state.calendars, new.uid, &path) {
                // Its other value is in its own entry, not in an earlier period, so the general warning applies.
                if amendment.is_stored() {
                    continue;
                }
                self.watched.retain(|conflict| !is_in_field(conflict, &path));
            }
            self.warnings.extend(amendment.warning(edits));
        }
    }
}

/// Finds the text conflicts that outlast these edits. A field can have two: between its values, and with an earlier period.
fn lasting_texts(new: NewEdit<'_>, edits: &FieldEdits) -> Vec<LastingText> {
    let NewEdit { scope, uid, .. } = new;
    let outdated_amendments = outdated::with_waiting(scope, uid);

    let mut lasting = Vec::new();
    for (path, leaf) in edits {
        // A policy stores its text twice, and one mark is enough for both.
        let duplicates_text = path == text::COPY_PATH && edits.contains_key(text::FIELD);
        if duplicates_text {
            continue;
        }
        let Some(mut edit) = TextEdit::new(scope, uid, path, leaf.as_ref()) else { continue };
        edit.is_from_copy = new.is_from_copy;

        // An overwrite mark already keeps every value.
        let is_resolved = new.resolved.is_some_and(|conflict| is_in_field(conflict, path));
        if !is_resolved
            && !edits.contains_key(&overwrite::mark(path))
            && let Some(conflict) = edit.between_values(new.parents)
        {
            lasting.push(LastingText { path: path.clone(), conflict });
        }

        // A conflict between periods is listed only after one between values is resolved.
        let resolves_periods = is_resolved && outdated::is_listed(scope.state.calendars, uid, path);
        if !resolves_periods
            && let Some(amendment) = outdated_amendments.iter().find(|found| found.path() == *path)
            && let Some(conflict) = edit.between_periods(amendment)
        {
            lasting.push(LastingText { path: path.clone(), conflict });
        }
    }
    lasting
}

fn is_in_field(conflict: &Conflict, field: &str) -> bool {
    matches!(conflict, Conflict::Field { path, .. } if path == field)
}
