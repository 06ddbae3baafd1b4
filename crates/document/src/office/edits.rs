//! Interprets the Automerge changes of a user's clients as writes to policies.
//!
//! The node answers each change by telling the client, under the document's key `edits`, what became of each field. A
//! [`Batch`] is a group of changes that are answered together, and an [`Edit`] is one write to one policy. Many changes can be
//! combined into one edit, such as all keystrokes of a sentence.
//!
//! [`BatchReader`] builds a batch. This module keeps track of which changes are behind each edit, so that its result reaches their
//! answers. It names a change by its index in the batch.

mod reader;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use automerge::ChangeHash;

pub(crate) use self::reader::{BatchReader, unanswered_max};
use super::outcomes::{Answer, EditOutcome, OutcomeKind};
use super::versions::{Edit, Unwritten};
use crate::paths::{DAYS, DIRECTIVES, Path};

/// In [`FieldChanges::split_by_time`], fields that were last changed this close together share a write, and the latest time.
const SAME_TIME_SECONDS: u64 = 5;

/// The first unanswered changes of one user.
#[derive(Default)]
pub struct Batch {
    /// The edits that await their results, in the order in which to write them.
    pub(crate) queued: VecDeque<QueuedEdit>,
    /// The edits that have their results.
    pub(crate) recorded: Vec<RecordedEdit>,
    /// Each change's answer so far, by index.
    pub(crate) answers: Vec<Answer>,
    /// Each change's hash, by index.
    pub(crate) hashes: Vec<ChangeHash>,
    /// The paths in the document that any of the changes touched.
    pub(crate) touched: BTreeSet<Path>,
    /// The indexes of the changes that touch only `edits`, as when an app deletes an answer that it has read.
    pub(crate) tidying: BTreeSet<usize>,
    /// A copy of the document's, which each result updates. It replaces the original when the batch is answered.
    pub(crate) unwritten: Unwritten,
}

pub(crate) struct QueuedEdit {
    pub(crate) edit: Edit,
    pub(crate) changes: FieldChanges,
}

pub(crate) struct RecordedEdit {
    pub(crate) edit: Edit,
    /// By the name of a top-level field.
    pub(crate) outcomes: BTreeMap<String, OutcomeKind>,
}

/// The indexes of the changes that are folded into one edit.
#[derive(Default)]
pub(crate) struct FieldChanges {
    /// Those that touched each field, ascending.
    by_field: BTreeMap<String, Vec<usize>>,
    /// The change that replaced the policy, or all of its fields at once.
    replacement: Option<usize>,
    pub(crate) last: usize,
}

impl Batch {
    /// Gives a field's outcomes to the last of the changes that touched it. Each earlier one gets only the least
    /// successful kind of outcome, and a reference to the last change.
    pub(crate) fn report(&mut self, changes: &[usize], field: &str, outcomes: Vec<EditOutcome>) {
        let Some((last, earlier)) = changes.split_last() else { return };
        let Some(worst) = outcomes.iter().max_by_key(|part| part.outcome) else { return };

        let folded = EditOutcome {
            folded_into: Some(self.hashes[*last].to_string()),
            ..EditOutcome::new(worst.policy.as_deref(), field, worst.outcome)
        };

        for at in earlier {
            self.answers[*at].outcomes.push(folded.clone());
        }
        self.answers[*last].outcomes.extend(outcomes);
    }

    fn refuse(&mut self, changes: &[usize], outcome: EditOutcome) {
        self.report(changes, &outcome.field.clone(), vec![outcome]);
    }
}

impl FieldChanges {
    /// The changes that set a field. The edit's last change answers for a field that none of them touched.
    pub(crate) fn of(&self, name: &str) -> Vec<usize> {
        match self.by_field.get(name) {
            Some(changes) => changes.clone(),
            None => vec![self.replacement.unwrap_or(self.last)],
        }
    }

    /// The fields in groups, such that no change touched two groups. The groups are in the order of their last changes.
    ///
    /// If one change sets `a` and `b`, a second one `b` and `c`, and a third one `d`, the groups are `{a, b, c}` and `{d}`.
    fn groups(&self) -> Vec<BTreeSet<String>> {
        struct Group {
            changes: BTreeSet<usize>,
            names: BTreeSet<String>,
        }

        let mut groups = Vec::<Group>::new();
        for (name, changes) in &self.by_field {
            // A directive, such as `fasti:from`, says how to write the other fields, so it applies to every group.
            if DIRECTIVES.contains(&name.as_str()) {
                continue;
            }

            let mut joined = Group {
                changes: changes.iter().copied().collect(),
                names: BTreeSet::from([name.clone()]),
            };
            let shares_a_change =
                |group: &mut Group| changes.iter().any(|at| group.changes.contains(at));
            for mut other in groups.extract_if(.., shares_a_change) {
                // Move the smaller set into the larger one.
                if other.names.len() > joined.names.len() {
                    std::mem::swap(&mut other.names, &mut joined.names);
                }
                joined.changes.extend(other.changes);
                joined.names.extend(other.names);
            }
            groups.push(joined);
        }

        groups.sort_by_key(|group| group.changes.last().copied());
        groups.into_iter().map(|group| group.names).collect()
    }

    /// Divides the fields by the time of their last change, earliest first. `times` has that of each change in the batch.
    ///
    /// A write has one time, which decides its clashes. A title from 9:00 must lose to a colleague's from 9:30, even if its
    /// author went on to write a note at 10:00.
    fn split_by_time(self, times: &[i64]) -> Vec<Self> {
        let mut groups = self.groups();
        groups.sort_by_cached_key(|names| self.last_change_of(names));

        let mut writes = Vec::<Self>::new();
        // The time of the first group in the last of `writes`.
        let mut first_time = None::<i64>;
        for names in groups {
            let last = self.last_change_of(&names);
            let starts_write =
                first_time.is_none_or(|time| time.abs_diff(times[last]) > SAME_TIME_SECONDS);
            if starts_write {
                first_time = Some(times[last]);
                writes.push(Self::default());
            }

            if let Some(write) = writes.last_mut() {
                write.by_field.extend(names.iter().map(|name| (name.clone(), self.of(name))));
                write.last = last;
            }
        }
        if writes.len() > 1 { writes } else { vec![self] }
    }

    /// The last change to any of these fields. A policy's first and last day count as one field, so that they share a write:
    /// either one may be valid only with the other.
    fn last_change_of(&self, names: &BTreeSet<String>) -> usize {
        let has_day = DAYS.iter().any(|day| names.contains(*day));
        let days = DAYS.into_iter().filter(|day| has_day && self.by_field.contains_key(*day));

        let names = names.iter().map(String::as_str).chain(days);
        names.flat_map(|name| self.of(name)).max().unwrap_or(self.last)
    }
}
