//! Reads a user's unanswered Automerge changes, and builds the [`Batch`] of writes for them.
//!
//! 1. Divide the changes into groups (`ChangeGroup`) of consecutive changes of one client with one message, however long it took to
//!    make them.
//! 2. For each policy that a group touches, read its terms before and after the group. That is an [`Edit`].
//! 3. Where Automerge showed a mix of concurrent edits, replace those values with the ones that the user meant.
//! 4. Add the other values that the user has *seen*. Overwriting one of those is no conflict.
//!
//! Users either type directly into a document's texts, or save whole values: see [`Strings`]. In this file, `position` locates a
//! change in the [`History`], and `index` in the batch. Directives, such as `fasti:from`, are among the terms.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use automerge::{Change, ChangeHash};
use serde_json::{Map, Value};

use super::{Batch, FieldChanges, QueuedEdit};
use crate::json;
use crate::office::history::History;
use crate::office::intent::{Cache, Intent};
use crate::office::operation_cache::Operations;
use crate::office::outcomes::{ANSWERS_KEPT, Answer, EditOutcome};
use crate::office::own_values::OwnValues;
use crate::office::texts;
use crate::office::update::Strings;
use crate::office::versions::{Edit, PendingValues, Versions};
use crate::paths::{DAYS, DIRECTIVES, EDITS, POLICIES, Path, TERMS};

/// A batch ends with the change that brings it to this many operations, touched paths or bytes of values.
const BATCH_OPERATIONS: usize = 200_000;
const BATCH_PATHS: usize = 16_384;
const BATCH_BYTES: usize = 4 << 20;

const READ_ONLY: &str = "only a policy's terms can be edited";
const NO_TERMS: &str = "a policy must have terms, and cannot be deleted; cancel it through the API";

/// The limit on unanswered changes. A text document takes a whole batch of keystrokes, so that hours offline become one write.
pub(crate) fn unanswered_max(strings: Strings) -> usize {
    match strings {
        Strings::Scalar => ANSWERS_KEPT,
        Strings::Text => BATCH_PATHS,
    }
}

/// Reads the groups of one batch.
pub(crate) struct BatchReader<'a> {
    history: &'a History,
    own_values: &'a OwnValues,
    meant: &'a mut Cache,
    strings: Strings,
    /// Caches [`Versions::pending_values`], by the node's latest changes that the group's author had.
    pending: BTreeMap<Vec<ChangeHash>, PendingValues>,
    /// The time of each change, by index.
    times: Vec<i64>,
    /// The size of the values that it has read.
    bytes: usize,
}

/// Consecutive changes of one actor, which are written together.
struct ChangeGroup<'a> {
    first: &'a Change,
    first_position: usize,
    last: &'a Change,
    last_position: usize,
    message: Arc<str>,
    /// The indexes of the changes that touch each path.
    paths: BTreeMap<Path, Vec<usize>>,
}

impl<'a> BatchReader<'a> {
    pub(crate) fn new(
        history: &'a History,
        own_values: &'a OwnValues,
        meant: &'a mut Cache,
        strings: Strings,
    ) -> Self {
        meant.start_batch();
        Self {
            history,
            own_values,
            meant,
            strings,
            pending: BTreeMap::new(),
            times: Vec::new(),
            bytes: 0,
        }
    }

    /// `None` if every change is answered.
    pub(crate) fn read(mut self, operations: &mut Operations) -> Option<Batch> {
        let history = self.history;
        let mut batch = Batch::default();
        let mut group = None::<ChangeGroup<'_>>;
        let mut path_count = 0;
        let mut operation_count = 0;

        let answered_count = history.edits.len() - history.unanswered.len();
        for (number, (&position, change)) in (answered_count + 1..).zip(&history.unanswered) {
            operations.trim();
            let paths = operations.touched(history, position);
            if let Some(ended) = group.take_if(|group| !group.continues_with(change, &paths)) {
                self.interpret(&ended, &mut batch);
            }
            if self.bytes >= BATCH_BYTES || self.meant.has_read_enough() {
                break;
            }

            path_count += paths.len();
            operation_count += change.len();

            let group = group.get_or_insert_with(|| ChangeGroup::starting_with(change, position));
            group.last = change;
            group.last_position = position;
            for path in &paths {
                group.paths.entry(path.clone()).or_default().push(batch.hashes.len());
            }
            self.add_change(change, number, paths, &mut batch);

            if operation_count >= BATCH_OPERATIONS || path_count >= BATCH_PATHS {
                break;
            }
        }

        if let Some(group) = &group {
            self.interpret(group, &mut batch);
        }
        (!batch.hashes.is_empty()).then_some(batch)
    }

    /// Gives a change the batch's next index, and an empty answer. `number` counts all of the user's changes, from 1.
    fn add_change(
        &mut self,
        change: &Change,
        number: usize,
        paths: BTreeSet<Path>,
        batch: &mut Batch,
    ) {
        let touches_only_answers = !paths.is_empty() && paths.iter().all(|path| &*path[0] == EDITS);
        if touches_only_answers {
            batch.tidying.insert(batch.hashes.len());
        }

        batch.touched.extend(paths);
        batch.hashes.push(change.hash());
        batch.answers.push(Answer {
            change: change.hash().to_string(),
            number,
            ..Answer::default()
        });
        self.times.push(change.timestamp());
    }

    /// Adds a group's writes and refusals to the batch.
    fn interpret(&mut self, group: &ChangeGroup<'_>, batch: &mut Batch) {
        let history = self.history;
        let node_heads = history.node_heads(&history.links[group.first_position].ancestors);
        let versions = Versions {
            document: &history.document,
            before: group.first.deps(),
            after: &[group.last.hash()],
            node: &history.hashes(&node_heads),
        };

        let mut policies = BTreeMap::<&str, FieldChanges>::new();
        for (path, indexes) in &group.paths {
            let keys = Vec::from_iter(path.iter().map(|key| &**key));
            match keys[..] {
                // A client may delete answers. That is no write.
                [EDITS, ..] => {}
                [POLICIES, id] | [POLICIES, id, TERMS, ..] => {
                    let changes = policies.entry(id).or_default();
                    changes.last = indexes.iter().copied().fold(changes.last, usize::max);
                    if let [POLICIES, _, TERMS, name, ..] = keys[..] {
                        changes.by_field.insert(name.to_owned(), indexes.clone());
                    } else {
                        changes.replacement = indexes.first().copied();
                    }
                }
                _ => batch.refuse(indexes, self.read_only_outcome(&versions, &keys)),
            }
        }

        for (id, changes) in policies {
            self.interpret_policy(group, &versions, id, changes, batch);
        }
    }

    /// The refusal of a change outside the terms. It repeats the user's value, unless that is the whole map of policies.
    fn read_only_outcome(&mut self, versions: &Versions<'_>, keys: &[&str]) -> EditOutcome {
        let value = match keys {
            [POLICIES] => None,
            _ => json::read(versions.document, keys, versions.after).and_then(Result::ok),
        };
        self.bytes += value.as_ref().map_or(0, json::size);

        let policy = keys.get(1).copied();
        EditOutcome::refused(policy, &keys.join("/"), value, READ_ONLY)
    }

    /// Adds a group's writes to one policy, or a refusal if the group deleted the policy's terms.
    fn interpret_policy(
        &mut self,
        group: &ChangeGroup<'_>,
        versions: &Versions<'_>,
        id: &str,
        changes: FieldChanges,
        batch: &mut Batch,
    ) {
        let terms = json::map_at(versions.document, &[POLICIES, id, TERMS], Some(versions.after));
        if terms.is_none() {
            let path = format!("{POLICIES}/{id}");
            batch.refuse(&[changes.last], EditOutcome::refused(Some(id), &path, None, NO_TERMS));
            return;
        }

        let time_decides_clashes = self.strings == Strings::Scalar && !versions.is_new(id);
        let writes = if time_decides_clashes && changes.replacement.is_none() {
            changes.split_by_time(&self.times)
        } else {
            vec![changes]
        };

        let count = writes.len();
        for (number, changes) in (1..).zip(writes) {
            let mut edit = self.edit(group, versions, id, &changes);
            // Each write needs its own idempotency key. The last one keeps the group's.
            if number < count {
                edit.key = format!("{number} {}", edit.key);
            }
            batch.queued.push_back(QueuedEdit { edit, changes });
        }
    }

    /// The write of the fields that `changes` touched.
    fn edit(
        &mut self,
        group: &ChangeGroup<'_>,
        versions: &Versions<'_>,
        id: &str,
        changes: &FieldChanges,
    ) -> Edit {
        let mut names = Vec::from_iter(changes.by_field.keys().cloned());
        // A text document keeps a refused first or last day, which an edit of the other day can make valid.
        if self.strings == Strings::Text && names.iter().any(|name| DAYS.contains(&name.as_str())) {
            names.extend(DAYS.map(String::from));
        }

        let mut edit = versions.edit(id, names.iter(), changes.replacement.is_some());
        self.find_intent(group, &mut edit);
        if self.needs_answers(&edit, &versions.pending_fields(id)) {
            self.add_pending_values(versions, &mut edit);
        }
        if self.strings == Strings::Text {
            add_stored_forms(&mut edit.seen);
        }
        self.bytes += edit.size();

        if !edit.is_new && changes.replacement.is_none() {
            edit.groups = changes.groups();
        }
        edit.key = format!("{} {id}", group.last.hash());
        edit.message = Arc::clone(&group.message);
        // Zero is the default of Automerge's Rust library, and so means no time.
        let time = self.times[changes.last];
        edit.time = (time > 0).then_some(time);
        edit
    }

    /// Counts as seen the values that earlier answers have reported to the user as awaiting approval.
    fn add_pending_values(&mut self, versions: &Versions<'_>, edit: &mut Edit) {
        let pending = self.pending.entry(versions.node.to_vec()).or_insert_with(|| {
            let (values, bytes) = versions.pending_values();
            self.bytes += bytes;
            values
        });
        edit.seen.extend(pending.get(&edit.policy).cloned().unwrap_or_default());
    }

    /// Whether an edit may replace a pending value that its author knows only from an answer. Reading those is slow.
    /// `pending` has the names of the policy's fields that await approval.
    fn needs_answers(&self, edit: &Edit, pending: &[Value]) -> bool {
        let is_hidden = |name: &str| {
            pending.contains(&Value::from(name))
                && !self.own_values.shows_pending(&edit.policy, name)
        };
        match self.strings {
            Strings::Scalar => edit.is_new || !pending.is_empty(),
            Strings::Text => edit.is_dated() || edit.changed_fields().any(is_hidden),
        }
    }

    /// Replaces the values on the author's screen with the ones that they meant.
    fn find_intent(&mut self, group: &ChangeGroup<'_>, edit: &mut Edit) {
        let history = self.history;
        let strings = self.strings;
        let first = &history.links[group.first_position];
        let mut names = BTreeSet::from_iter(edit.base.keys().chain(edit.terms.keys()).cloned());
        names.retain(|name| !DIRECTIVES.contains(&name.as_str()) && !edit.not_json.contains(name));

        for name in &names {
            let mut intent =
                Intent { history, cache: self.meant, strings, policy: &edit.policy, name };
            let before = intent.at(&first.parents, Some(first.actor));
            let after = intent.at(&[group.last_position], None);
            replace(&mut edit.terms, name, &after.value);

            // A guess keeps the screen as its base. The policy differs from that in the same place, so it is a conflict.
            let is_guess = after.guess.is_some_and(|position| position >= group.first_position);
            if !is_guess {
                replace(&mut edit.base, name, &before.value);
                edit.seen.push((json::escape(name), Value::clone(&before.origin)));
            }
        }
    }
}

impl<'a> ChangeGroup<'a> {
    fn starting_with(change: &'a Change, position: usize) -> Self {
        Self {
            first: change,
            first_position: position,
            last: change,
            last_position: position,
            message: message(change).into(),
            paths: BTreeMap::new(),
        }
    }

    /// Whether a change that touches these paths joins the group. A new directive or message must not reach back to earlier
    /// changes, so it starts another group.
    fn continues_with(&self, change: &Change, paths: &BTreeSet<Path>) -> bool {
        // A field's path is `policies/ID/terms/NAME`.
        let is_plain_field =
            |path: &Path| path.get(3).is_some_and(|name| !DIRECTIVES.contains(&&**name));
        change.actor_id() == self.last.actor_id()
            && change.deps() == [self.last.hash()]
            && message(change) == &*self.message
            && paths.iter().all(is_plain_field)
    }
}

fn message(change: &Change) -> &str {
    change.message().unwrap_or_default()
}

/// The user of a text document has also seen the values that it shows in another form, such as with other line ends.
fn add_stored_forms(seen: &mut Vec<(String, Value)>) {
    for (path, value) in seen.clone() {
        seen.extend(texts::stored_forms(&value).into_iter().map(|form| (path.clone(), form)));
    }
}

/// Sets a field, but adds no null for one that is absent.
fn replace(fields: &mut Map<String, Value>, name: &str, value: &Value) {
    if fields.get(name).unwrap_or(&Value::Null) != value {
        fields.insert(name.to_owned(), value.clone());
    }
}
