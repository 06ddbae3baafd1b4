//! No conflict ends unnoticed: an edit either leaves it open, or gets a warning.

mod copies;

use fasti_events::document::author;
use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_events::{overwrite, undecided};
use fasti_policy::{marks, text};
use fasti_replication::bodies::approval::REASON_BYTES_MAX;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::{Cause, FieldNotes};

use crate::state::rules::adoption::Scope;
use crate::state::rules::conflicts::lasting::{Lasting, TextEdit};
use crate::state::rules::conflicts::subject::Subject;
use crate::state::rules::conflicts::{self, Conflict, labels, outdated, rejected};
use crate::state::rules::record::PolicyRecord;
use crate::write::interpret::Effect;

/// The room that an entry needs beside its values: for a reason, the UID, marks and times.
const RESERVED_BYTES: usize = REASON_BYTES_MAX + 4096;

/// The conflict that a command resolves.
pub(crate) struct Resolution {
    pub(crate) conflict: Conflict,
    /// Whether its user [only chooses](conflicts::choosing), and becomes no author.
    pub(crate) is_choice: bool,
    /// The conflict's subject, if the command keeps one of the offered values.
    pub(crate) offered: Option<Subject>,
}

/// A conflict that an edit ended, in whole or in part, without a user's choice.
pub(crate) struct EndedConflict {
    pub(crate) uid: String,
    pub(crate) warning: String,
}

/// The circumstances of an edit that is about to be written.
#[derive(Clone, Copy)]
pub(super) struct NewEdit<'a> {
    pub(super) scope: Scope<'a>,
    pub(super) uid: &'a str,
    /// Present if the edit is on a branch.
    pub(super) parents: Option<&'a [Index]>,
    pub(super) resolved: Option<&'a Conflict>,
    /// Whether its author edited a copy that shows no conflicts.
    pub(super) is_from_copy: bool,
    /// Whether its author's app saves each keystroke.
    pub(super) is_keystroke: bool,
}

/// An event's conflicts before an edit.
#[derive(Default)]
pub(super) struct OpenConflicts {
    /// Those whose end needs a warning.
    watched: Vec<Conflict>,
    warnings: Vec<String>,
    /// The overwrite marks that were added only to leave a conflict open.
    pub(super) added_marks: Vec<String>,
}

impl Resolution {
    /// Records in an edit that it is a choice. Choosing a proposed value does not publish it.
    pub(super) fn annotate(&self, scope: Scope<'_>, edits: &mut FieldEdits, effect: &mut Effect) {
        if effect.cause != Cause::Authored {
            return;
        }
        if self.is_choice {
            effect.cause = Cause::Chosen;
        }
        if self.keeps_proposed_value(scope, effect) {
            edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
        }
    }

    fn keeps_proposed_value(&self, scope: Scope<'_>, effect: &Effect) -> bool {
        let (Conflict::Field { uid, .. } | Conflict::Time { uid, .. }) = &self.conflict else {
            return false;
        };
        let Some(subject) = &self.offered else { return false };
        let record = PolicyRecord::now(scope.log, scope.calendars, uid);
        let Some(published) = record.protected() else { return false };
        if !subject.has_proposed_side(&record) {
            return false;
        }

        let published = event::flatten(published).unwrap_or_default();
        let chosen = event::flatten(effect.after.object()).unwrap_or_default();
        event::replace(&published, &chosen).keys().any(|path| subject.has_path(path))
    }
}

impl OpenConflicts {
    /// Adds the marks and rivals by which an edit leaves conflicts open.
    pub(super) fn keep(new: NewEdit<'_>, edits: &mut FieldEdits, effect: &mut Effect) -> Self {
        // A carried edit keeps conflicts in its own way.
        if effect.before.is_none() || effect.cause == Cause::Carried {
            return Self::default();
        }

        let mut watched = conflicts::within(new.scope.log, new.scope.calendars, new.uid);
        watched.retain(|conflict| Some(conflict) != new.resolved);
        let mut open = Self { watched, ..Self::default() };

        if effect.cause != Cause::Restored {
            open.keep_removals(new, edits);
            for (path, lasting) in lasting_texts(new, edits) {
                open.keep_text(new, &path, lasting, edits, &mut effect.merges);
            }
            if new.is_from_copy {
                open.keep_unseen(new, edits, effect);
            }
        }
        open.warn_of_outdated(new, edits);
        open
    }

    /// Call it after the edit is written. The warnings quote no values, because a retry gets them even after an erasure.
    pub(super) fn into_warnings(mut self, scope: Scope<'_>, uid: &str) -> Vec<String> {
        if self.watched.is_empty() {
            return self.warnings;
        }

        let remaining = conflicts::unsettled(scope.log, scope.calendars, uid);
        for ended in self.watched.iter().filter(|conflict| !remaining.contains(conflict)) {
            self.warnings.push(format!(
                "this ends the open conflict in {:?}; its other choices are no longer offered",
                labels::of(ended)
            ));
        }
        self.warnings
    }

    /// Editing an amendment decides that it stays, unless it was rejected or the editor could not see its removal.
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

    /// Does nothing if the entry has no room for the other value.
    fn keep_text(
        &mut self,
        NewEdit { scope, uid, .. }: NewEdit<'_>,
        path: &str,
        Lasting { origins, rival, is_narrowed }: Lasting,
        edits: &mut FieldEdits,
        notes: &mut FieldNotes,
    ) {
        if rival.is_some() {
            let size =
                postcard::to_stdvec(&(&*edits, &*notes, &rival)).map_or(0, |bytes| bytes.len());
            let is_taken = notes.get(path).is_some_and(|note| note.rival.is_some());
            if is_taken || size + RESERVED_BYTES > scope.log.capacity().bytes {
                return;
            }
            notes.entry(path.to_owned()).or_default().rival = rival;
        }

        let origins =
            Vec::from_iter(origins.iter().map(|at| author(&scope.log.graph().node(*at).hash)));
        edits.insert(undecided::mark(path, &origins), None);

        if is_narrowed {
            self.warnings.push(format!(
                "this settles part of the open conflict in {:?}; other passages still clash",
                labels::of_field(uid, path)
            ));
        }
    }

    /// See [`copies`].
    fn keep_unseen(&mut self, new: NewEdit<'_>, edits: &mut FieldEdits, effect: &mut Effect) {
        for conflict in std::mem::take(&mut self.watched) {
            copies::drop_repeats(new, edits, effect, &conflict);
            let paths = copies::unseen_fields(new, edits, effect, &conflict);
            if paths.is_empty() {
                self.watched.push(conflict);
                continue;
            }

            for mark in paths.iter().map(|path| overwrite::mark(path)) {
                edits.insert(mark.clone(), None);
                self.added_marks.push(mark);
            }
            if matches!(conflict, Conflict::Split { .. }) {
                // The marks keep the values, but not the choice of giving them to the continuation.
                self.watched.push(conflict);
            } else {
                effect.warnings.push(format!(
                    "the conflict in {:?} stays open, with this value as another choice",
                    labels::of(&conflict)
                ));
            }
        }
    }

    /// These conflicts include unlisted ones, and warn only if the amendment still lacks the earlier change.
    fn warn_of_outdated(&mut self, new: NewEdit<'_>, edits: &FieldEdits) {
        for found in outdated::with_waiting(new.scope, new.uid) {
            let path = found.path();
            if outdated::is_listed(new.scope.calendars, new.uid, &path) {
                if found.is_stored() {
                    continue;
                }
                self.watched.retain(|conflict| !is_in_field(conflict, &path));
            }
            self.warnings.extend(found.warning(edits));
        }
    }
}

/// The text conflicts that outlast these edits, with their paths.
fn lasting_texts(new: NewEdit<'_>, edits: &FieldEdits) -> Vec<(String, Lasting)> {
    let NewEdit { scope, uid, .. } = new;
    let amendments = outdated::with_waiting(scope, uid);

    let mut all = Vec::new();
    for (path, leaf) in edits {
        let repeats_text = path == text::COPY_PATH && edits.contains_key(text::FIELD);
        if repeats_text {
            continue;
        }
        let Some(mut edit) = TextEdit::new(scope, uid, path, leaf.as_ref()) else { continue };
        edit.is_from_copy = new.is_from_copy;
        edit.is_keystroke = new.is_keystroke;

        // An overwrite mark already keeps every value.
        let is_resolved = new.resolved.is_some_and(|conflict| is_in_field(conflict, path));
        if !is_resolved && !edits.contains_key(&overwrite::mark(path)) {
            all.extend(edit.between_values(new.parents).map(|lasting| (path.clone(), lasting)));
        }

        // A conflict between periods is listed only after one between values is resolved.
        let resolves_periods = is_resolved && outdated::is_listed(scope.calendars, uid, path);
        if !resolves_periods
            && let Some(found) = amendments.iter().find(|found| found.path() == *path)
        {
            all.extend(edit.between_periods(found).map(|lasting| (path.clone(), lasting)));
        }
    }
    all
}

fn is_in_field(conflict: &Conflict, field: &str) -> bool {
    matches!(conflict, Conflict::Field { path, .. } if path == field)
}
