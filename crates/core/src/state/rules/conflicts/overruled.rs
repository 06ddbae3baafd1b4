//! Finds the values of a policy that lost to another user's edit, so that their authors can be told.
//!
//! The log does not record that. So this file compares the policy just before an edit with the policy just after it. An edit
//! *overrules* a value in three ways:
//!
//! 1. It ends a conflict between concurrent values. Ana writes $50 while Bo writes $60, and Cy keeps $60. Ana loses.
//! 2. It ends a conflict between an amendment and an earlier *period*: the original terms, or an earlier amendment. Ana
//!    corrects the original text, while Bo's amendment from July repeats the old wording. That amendment is [`outdated`]. If Cy
//!    keeps it as written, Ana loses.
//! 3. It replaces a *pending* value, which awaited approval. Ana proposes $50, and Bo changes that to $60. Ana loses.
//!
//! A [`Side`] is a pair of an edit and the value that it wrote, which is `None` for a removal. A [`Scope`] selects the log entries
//! that count. `candidates` selects the edits that are worth this comparison.
//!
//! A conflict is [`nested`] if one side is a plain value and another an object, such as `5000` and `{"amount": 100}`. [`marks`] are
//! fields that Fasti adds to edits, and that are no content. Each edit of an amendment writes its mark `EDITED`, and each removal
//! its mark `REMOVED`. A conflict between the two is listed at the path of `REMOVED`.

mod candidates;
pub(crate) mod continued;

use std::collections::BTreeSet;

use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::merge;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY};
use fasti_policy::amendments::{self, path_in};
use fasti_policy::carry::value_at as value_in_force;
use fasti_policy::selection::{covers, key_of};
use fasti_policy::{marks, text};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;
use jiff::civil::Date;
use serde_json::Value;

pub(crate) use self::candidates::{Candidate, Purpose, candidates};
use super::sides::{self, Side};
use super::{nested, outdated};
use crate::state::calendars::documents::{edit_of, keeps_conflict};
use crate::state::rules::adoption::Scope;
use crate::state::rules::history;
use crate::state::rules::record::pending::Change;
use crate::state::rules::record::{PolicyRecord, endings};

/// A value that lost.
pub(crate) struct Loser {
    /// The edit that wrote it.
    pub(crate) edit: Index,
    pub(crate) path: String,
    pub(crate) value: Value,
    /// The value that took its place.
    pub(crate) kept: Value,
}

/// The other users' values that an edit overruled.
pub(crate) fn by(scope: Scope<'_>, uid: &str, candidate: &Candidate) -> Vec<Loser> {
    let edit = candidate.edit;
    let with_edit = |at| scope.precedes(at, edit);
    let without_edit = |at| at != edit && scope.precedes(at, edit);
    let after = Scope { includes: &with_edit, ..scope };
    let comparison = Comparison {
        uid,
        edit,
        before: Scope { includes: &without_edit, ..scope },
        after,
        result: after.fields(uid, |_| true).unwrap_or_default(),
    };

    let mut losers = Vec::new();
    if candidate.may_end_conflict {
        losers.extend(comparison.between_values());
        losers.extend(comparison.between_periods());
    }

    // A choice among offered values, or an earlier period's change that Fasti repeats in an amendment, writes no value of its own.
    let writes_values = matches!(comparison.cause(edit), Cause::Authored | Cause::Restored);
    if candidate.may_need_notice && writes_values {
        let mut replaced =
            read_unrevoked(comparison.before, uid, |record| comparison.of_pending_values(record));
        replaced.retain(|value| !losers.iter().any(|side| covers(&side.path, &value.path)));
        losers.extend(replaced);
    }

    // List each value once, and only if another user wrote it.
    let mut listed = BTreeSet::new();
    losers.retain(|loser| {
        comparison.cause(loser.edit) == Cause::Authored
            && !is_same_user(scope, loser.edit, edit)
            && listed.insert((loser.edit, loser.path.clone()))
    });
    losers
}

/// Whether one user at one office wrote both entries.
pub(crate) fn is_same_user(Scope { log, .. }: Scope<'_>, one: Index, other: Index) -> bool {
    log.origin_of(one) == log.origin_of(other) && log.person_of(one) == log.person_of(other)
}

/// A policy as the author of an edit found it and left it.
struct Comparison<'a> {
    uid: &'a str,
    edit: Index,
    /// The edit's ancestors.
    before: Scope<'a>,
    /// The edit and its ancestors.
    after: Scope<'a>,
    /// The visible fields after the edit.
    result: Flat,
}

impl Comparison<'_> {
    /// The losers of the conflicts within one field, the dates or one amendment.
    fn between_values(&self) -> Vec<Loser> {
        // The paths whose conflict the edit ended.
        let mut ended = &self.contested(self.before) - &self.contested(self.after);
        let mut losers = Vec::new();

        // A conflict between a plain value and an object spans several paths, but is one conflict between whole values.
        for found in nested::find(self.before, self.uid) {
            ended.retain(|path| !covers(&found.path, path));
            let stays_open =
                nested::find(self.after, self.uid).iter().any(|open| open.path == found.path);
            if !stays_open {
                losers.extend(self.losers_among(&found.path, found.sides(self.before, self.uid)));
            }
        }

        // Users know a policy's schedule as its first and last day.
        if ended.iter().any(|path| time_fields::is_of_series(path)) {
            ended.extend([FIRST_DAY, LAST_DAY].map(str::to_owned));
        }

        for path in ended.iter().filter(|path| is_users_value(path)) {
            match marks::removal(path) {
                Some(day) => losers.extend(self.of_removal(day)),
                None if self.keeps_overwritten(path) => {}
                None => losers.extend(self.losers_among(path, self.sides(path))),
            }
        }
        losers
    }

    /// The editors of an amendment that is now removed, or the removers of one that stays.
    fn of_removal(&self, day: Date) -> Vec<Loser> {
        let amendment_path = path_in(day, "");
        let mut remaining_fields = marks::under(&self.result, &amendment_path);
        let stays = remaining_fields.next().is_some();
        let losing_mark = if stays { marks::REMOVED } else { marks::EDITED };
        let lost_outcome = if stays { "removed" } else { "kept" };
        let outcome = if stays { "kept" } else { "removed" };

        let mut writes = self.latest_writes(&path_in(day, losing_mark));
        writes.retain(|(_, leaf)| leaf.is_some());
        let loser = |(edit, _): Side| Loser {
            edit,
            path: path_in(day, marks::REMOVED),
            value: lost_outcome.into(),
            kept: outcome.into(),
        };
        writes.into_iter().map(loser).collect()
    }

    /// The losers of the conflicts between an amendment and an earlier period.
    fn between_periods(&self) -> Vec<Loser> {
        let written = self.fields_of(self.edit);
        let mut ended = outdated::all(self.before, self.uid);
        ended.retain(|found| written.contains_key(&found.path()));
        if !ended.is_empty() {
            let still_open = outdated::paths(self.after, self.uid);
            ended.retain(|found| !still_open.contains(&found.path()));
        }

        let mut losers = Vec::new();
        for found in ended {
            // An amendment that no longer sets the field inherits the preceding period's value.
            let kept = value_in_force(&self.result, &found.path());
            let loser = |edit, value| Loser { edit, path: found.path(), value, kept: kept.clone() };

            if !found.is_won_by_amendment(&kept) {
                let author = self.last_author(found.writer, &found.path());
                losers.push(loser(author, found.value.clone()));
            }

            // The `rival` is the earlier period's edit. A clash with a rejected change has none, and names the `writer` twice.
            let has_earlier_author = found.rival != found.writer;
            if has_earlier_author && found.with_earlier_passages() != kept {
                losers.push(loser(found.rival, found.with_earlier_passages()));
            }
        }
        losers
    }

    /// The pending values that the edit replaced entirely, without a conflict. A value does not lose if the edit keeps a
    /// part of its change. `record` is the policy before the edit.
    fn of_pending_values(&self, record: &PolicyRecord<'_>) -> Vec<Loser> {
        let Some(adopted) = record.protected() else { return Vec::new() };
        let adopted = event::flatten(adopted).unwrap_or_default();

        let mut losers = Vec::new();
        for path in self.fields_of(self.edit).into_keys() {
            if !is_users_value(&path) || marks::is_mark(&path) || self.keeps_overwritten(&path) {
                continue;
            }
            let Some(change) = pending_change(record, &path) else { continue };

            let mut pending = self.latest_writes(&path);
            pending.retain(|(at, _)| change.edits.contains(at));
            let mut replaced = self.losers_among(&path, pending);

            let base = value_in_force(&adopted, &path);
            replaced.retain(|loser| loser.value != base && !self.keeps_some_change(loser, &base));
            losers.extend(replaced);
        }
        losers
    }

    /// Whether the kept text or list has one of the sentences or items that the loser added to `base`, or lacks one that it
    /// only removed.
    fn keeps_some_change(&self, loser: &Loser, base: &Value) -> bool {
        let level = self.before.log.levels().active();
        let parts = |value| BTreeSet::from_iter(merge::parts(level, &loser.path, value));
        let adopted = parts(base);
        let proposed = parts(&loser.value);
        let kept = parts(&loser.kept);

        let only_removes = proposed.is_subset(&adopted);
        if only_removes {
            return adopted.difference(&proposed).any(|removed| !kept.contains(removed));
        }
        proposed.difference(&adopted).any(|added| kept.contains(added))
    }

    /// The sides whose authors did not get their value.
    fn losers_among(&self, path: &str, sides: Vec<Side>) -> Vec<Loser> {
        let kept = nested::whole_value(&self.result, path);
        let values = Vec::from_iter(
            sides.iter().map(|(_, leaf)| leaf.as_ref().map_or(Value::Null, Leaf::to_json)),
        );
        // Each clash has one passage for each side, in the order of the sides.
        let clashes = merge::passages(path, &Vec::from_iter(&values));

        let mut winners = Vec::new();
        let mut losers = Vec::new();
        for (position, value) in values.into_iter().enumerate() {
            let (edit, _) = sides[position];
            // A text also wins if the result has its wording wherever the sides clashed.
            let wins_all_clashes = !clashes.is_empty()
                && clashes.iter().all(|clash| has_passage(&kept, &clash.values[position]));
            if value == kept || wins_all_clashes {
                winners.push(edit);
            } else {
                losers.push(Loser { edit, path: path.to_owned(), value, kept: kept.clone() });
            }
        }

        // A user with several sides has not lost if one of them won.
        losers.retain(|loser| !winners.iter().any(|at| is_same_user(self.before, *at, loser.edit)));
        losers
    }

    /// A field's values before the edit, including the nulls and removals that no merge uses.
    fn sides(&self, path: &str) -> Vec<Side> {
        let parents = self.before.log.graph().node(self.edit).parents.to_vec();
        let mut sides = sides::under(self.before, self.uid, path, &parents);
        let mut empty = self.latest_writes(path);
        empty.retain(|(_, leaf)| leaf.as_ref().is_none_or(|leaf| *leaf == amendments::null()));
        sides.extend(empty);
        sides
    }

    /// The writes of a field that no other ancestor of the edit replaced.
    fn latest_writes(&self, path: &str) -> Vec<Side> {
        let Scope { log, calendars, includes, .. } = self.before;
        let edits = calendars.documents().edits(log.graph(), self.uid).only(includes);
        let mut sides = Vec::new();
        for write in edits.latest(|other| other == path).into_values().flatten() {
            sides.extend(write.writers.iter().map(|at| (*at, write.leaf.clone())));
        }
        sides
    }

    /// The last edit up to `writer` in which a user wrote a field. Fasti may since have rewritten it to undo a rejected change.
    fn last_author(&self, writer: Index, path: &str) -> Index {
        let is_authored = |at: &Index| {
            self.before.precedes(*at, writer)
                && self.cause(*at) == Cause::Authored
                && self.fields_of(*at).contains_key(path)
        };
        self.before.edits(self.uid).into_iter().rfind(is_authored).unwrap_or(writer)
    }

    /// Whether the values that the edit replaced in a field stay listed as a conflict.
    fn keeps_overwritten(&self, path: &str) -> bool {
        candidates::keeps_conflict_in(path, &self.fields_of(self.edit).into_keys().collect())
    }

    /// The paths that have a conflict within a scope.
    fn contested(&self, scope: Scope<'_>) -> BTreeSet<String> {
        history::contested_at(scope.log, scope.calendars, self.uid, scope.includes)
    }

    fn fields_of(&self, at: Index) -> FieldEdits {
        edit_of(self.before.log.graph(), at).into_iter().flat_map(|edit| edit.fields).collect()
    }

    fn cause(&self, at: Index) -> Cause {
        let Scope { log, calendars, .. } = self.before;
        calendars.documents().rules(log.graph()).authorship(at).cause
    }
}

/// Reads a policy as if it were not revoked.
///
/// A revoked policy lists no pending changes. Their values stay in the working copy, though, and the next approval adopts them.
fn read_unrevoked<T>(scope: Scope<'_>, uid: &str, read: impl FnOnce(&PolicyRecord<'_>) -> T) -> T {
    let record = PolicyRecord::at(scope, uid, scope.calendars.today());
    let revocations = record.revocations();
    if revocations.is_empty() {
        read(&record)
    } else {
        endings::without(&record, &revocations, read)
    }
}

/// The pending change to the part that has a stored path, such as the dates or one field of an amendment.
fn pending_change<'r>(record: &'r PolicyRecord<'_>, path: &str) -> Option<&'r Change> {
    let key = key_of(path)?;
    record.pending().changes.iter().find(|change| change.key == key)
}

/// Whether a user chose the value at a stored path. Fasti derives the others, such as the event's start from the first day.
fn is_users_value(path: &str) -> bool {
    if time_fields::is_of_series(path) {
        return [FIRST_DAY, LAST_DAY].contains(&path);
    }
    let is_derived = path == text::COPY_PATH || marks::is_bookkeeping(path) || keeps_conflict(path);
    !is_derived && key_of(path).is_some()
}

fn has_passage(text: &Value, passage: &Value) -> bool {
    match (text, passage) {
        (Value::String(text), Value::String(passage)) => {
            !passage.is_empty() && text.contains(passage)
        }
        _ => false,
    }
}
