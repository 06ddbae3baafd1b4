//! Interprets clients' changes as writes.
//!
//! Consecutive changes of one actor within a few seconds are a *run*. The view before a run has the base values, and the
//! view after it has the new ones. A run becomes one write for each policy that it touches.

use std::collections::{BTreeMap, BTreeSet};

use automerge::{Automerge, Change, ChangeHash, ReadDoc as _};
use serde_json::{Map, Value};

use crate::answers::{Answer, EditOutcome, OutcomeKind};
use crate::branch::History;
use crate::json::{self, NotJson};
use crate::operations::{EDITS, Operations, Path, Position, TERMS};
use crate::shared::{POLICIES, TODAY};

/// The longest time between a run's first and last change. The write gets the last one's time.
const RUN_SECONDS_MAX: u64 = 5;
/// The limit on a batch's changes. The document keeps at least as many answers.
pub(crate) const BATCH_CHANGES_MAX: usize = 1000;
/// A batch ends with the change that brings it to this many operations or bytes of values.
const BATCH_OPERATIONS: usize = 200_000;
const BATCH_BYTES: usize = 4 << 20;

pub(crate) const FROM: &str = "fasti:from";
/// They apply to each edit while they are in the terms.
pub(crate) const DIRECTIVES: [&str; 2] = [FROM, "fasti:review"];

const READ_ONLY: &str = "only a policy's terms can be edited";
const NO_TERMS: &str = "a policy must have terms, and cannot be deleted; cancel it through the API";

/// One write to one policy.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Edit {
    /// Identifies the write across restarts.
    pub key: String,
    /// The policy ID.
    pub policy: String,
    /// The touched fields as their author saw them, or all fields of a new policy.
    pub base: Map<String, Value>,
    /// The same fields afterward, and the directives in the terms.
    pub terms: Map<String, Value>,
    /// The node's values that the author had, and the author's pending ones, by path.
    pub seen: Vec<(String, Value)>,
    /// The timeline that the author had, if the edit has a field of Fasti's.
    pub timeline: Value,
    /// The day of the author's copy.
    pub today: Option<String>,
    /// Whether the node's document lacked the policy, as far as the author had it.
    pub is_new: bool,
    /// The author's time, as Unix time in seconds.
    pub time: Option<i64>,
}

/// The first unanswered changes of one user.
#[derive(Default)]
pub struct Batch {
    pub(crate) edits: Vec<Edit>,
    /// The changes behind each edit.
    pub(crate) authors: Vec<Authors>,
    /// The answers so far, in the order of the changes.
    pub(crate) answers: Vec<Answer>,
    pub(crate) hashes: Vec<ChangeHash>,
    pub(crate) touched: BTreeSet<Path>,
}

/// The changes that touched one policy's terms in a run, as positions in the batch.
#[derive(Default)]
pub(crate) struct Authors {
    by_field: BTreeMap<String, Vec<usize>>,
    /// The change that replaced the terms or the policy.
    of_all: Option<usize>,
    pub(crate) last: usize,
}

impl Batch {
    /// The writes, in order.
    pub fn edits(&self) -> &[Edit] {
        &self.edits
    }

    /// `None` if every change is answered.
    pub(crate) fn read(view: &Automerge, history: History<'_>) -> Option<Self> {
        let (mut batch, mut operations, mut bytes) = (Self::default(), Operations::default(), 0);
        let mut run: Option<Run<'_>> = None;
        for (number, at) in (history.branch.answered + 1..).zip(history.branch.unanswered()) {
            let (link, paths) =
                (&history.branch.changes[*at], touched(history, &mut operations, *at));
            if let Some(ended) = run.take_if(|run| !run.continues_with(&link.change, &paths)) {
                bytes += ended.interpret(view, history, &mut batch);
            }
            if bytes >= BATCH_BYTES {
                break;
            }
            let run = run.get_or_insert_with(|| Run {
                first: &link.change,
                last: &link.change,
                shared: link.shared,
                paths: BTreeMap::new(),
            });
            run.last = &link.change;
            for path in paths {
                run.paths.entry(path.clone()).or_default().push(batch.hashes.len());
                batch.touched.insert(path);
            }
            batch.hashes.push(link.change.hash());
            batch.answers.push(Answer {
                change: link.change.hash().to_string(),
                number,
                ..Answer::default()
            });
            if batch.hashes.len() == BATCH_CHANGES_MAX || operations.decoded >= BATCH_OPERATIONS {
                break;
            }
        }
        run.map(|run| run.interpret(view, history, &mut batch));
        (!batch.hashes.is_empty()).then_some(batch)
    }

    /// Adds an outcome to each of these changes. Only the last one has the value that was written.
    pub(crate) fn report(&mut self, changes: &[usize], outcome: EditOutcome) {
        let Some((last, earlier)) = changes.split_last() else { return };
        let (value, folded_into) = (None, Some(self.hashes[*last].to_string()));
        let folded = EditOutcome { value, folded_into, ..outcome.clone() };
        earlier.iter().for_each(|at| self.answers[*at].outcomes.push(folded.clone()));
        self.answers[*last].outcomes.push(outcome);
    }
}

impl Authors {
    /// The changes that set a field. The write's last change answers for a field that none of them touched.
    pub(crate) fn of(&self, name: &str) -> Vec<usize> {
        let own = self.by_field.get(name).cloned().or(self.of_all.map(|at| vec![at]));
        own.unwrap_or_else(|| vec![self.last])
    }
}

fn touched(history: History<'_>, operations: &mut Operations, at: usize) -> BTreeSet<Path> {
    let Some(change) = operations.change(history, Position::Branch(at)) else {
        return BTreeSet::new();
    };
    let paths = change
        .operations
        .iter()
        .filter_map(|op| Some(operations.object(history, &change, &op.obj)?.path_of(&op.key)));
    // Collecting would first keep a path for each operation.
    paths.fold(BTreeSet::new(), |mut all, path| {
        all.insert(path);
        all
    })
}

struct Run<'a> {
    first: &'a Change,
    last: &'a Change,
    /// The length of the shared chain that its author had.
    shared: usize,
    /// The positions in the batch of the changes that touch each path.
    paths: BTreeMap<Path, Vec<usize>>,
}

impl Run<'_> {
    /// A new directive must not reach back to earlier changes.
    fn continues_with(&self, change: &Change, paths: &BTreeSet<Path>) -> bool {
        let is_plain_field =
            |path: &Path| path.get(3).is_some_and(|name| !DIRECTIVES.contains(&&**name));
        change.actor_id() == self.last.actor_id()
            && change.deps() == [self.last.hash()]
            && change.timestamp().abs_diff(self.first.timestamp()) <= RUN_SECONDS_MAX
            && paths.iter().all(is_plain_field)
    }

    /// Adds the run's writes and refusals to the batch. Returns the size of their values.
    fn interpret(&self, view: &Automerge, history: History<'_>, batch: &mut Batch) -> usize {
        let versions = Versions {
            view,
            before: self.first.deps(),
            after: &[self.last.hash()],
            node: &history.shared.heads_at(self.shared),
        };
        let (mut policies, mut bytes) = (BTreeMap::<&str, Authors>::new(), 0);
        for (path, changes) in &self.paths {
            let keys = Vec::from_iter(path.iter().map(|key| &**key));
            match keys[..] {
                // A client may tidy its answers. Answering that would never end.
                [EDITS, ..] => {}
                [POLICIES, id] | [POLICIES, id, TERMS, ..] => {
                    let authors = policies.entry(id).or_default();
                    authors.last = changes.iter().copied().fold(authors.last, usize::max);
                    match keys.get(3) {
                        Some(name) => {
                            drop(authors.by_field.insert((*name).to_owned(), changes.clone()))
                        }
                        None => authors.of_all = changes.first().copied(),
                    }
                }
                _ => {
                    let value = (keys != [POLICIES])
                        .then(|| json::read(view, &keys, versions.after)?.ok())
                        .flatten();
                    bytes += value.as_ref().map_or(0, json::size);
                    batch.report(
                        changes,
                        refusal(keys.get(1).copied(), &keys.join("/"), value, READ_ONLY),
                    );
                }
            }
        }
        let mut pending = None;
        for (id, authors) in policies {
            if json::map_at(view, &[POLICIES, id, TERMS], Some(versions.after)).is_none() {
                batch.report(
                    &[authors.last],
                    refusal(Some(id), &format!("{POLICIES}/{id}"), None, NO_TERMS),
                );
                continue;
            }
            let (mut edit, unsupported) = versions.edit(id, &authors);
            let values = edit.base.values().chain(edit.terms.values());
            bytes += values.chain([&edit.timeline]).map(json::size).sum::<usize>();
            if let Some(name) = unsupported {
                let reason = format!(
                    "{name}: expected a JSON value, and not a date, counter, byte array or infinite number"
                );
                let fields = BTreeSet::from_iter(edit.changed_fields().chain([name.as_str()]));
                for field in fields {
                    batch.report(
                        &authors.of(field),
                        refusal(Some(id), field, edit.terms.get(field).cloned(), &reason),
                    );
                }
                continue;
            }
            if edit.is_new || versions.has_pending(id) {
                let pending = pending.get_or_insert_with(|| versions.pending_values());
                edit.seen.extend(pending.get(id).cloned().unwrap_or_default());
            }
            bytes += edit.seen.iter().map(|(_, value)| json::size(value)).sum::<usize>();
            edit.key = format!("{} {id}", self.last.hash());
            // Zero is the default of Automerge's Rust library.
            edit.time = Some(self.last.timestamp()).filter(|time| *time > 0);
            batch.edits.push(edit);
            batch.authors.push(authors);
        }
        bytes
    }
}

impl Edit {
    /// The names of the fields whose values differ, without the directives unless nothing else differs.
    pub(crate) fn changed_fields(&self) -> impl Iterator<Item = &str> {
        let names =
            BTreeSet::from_iter(self.base.keys().chain(self.terms.keys()).map(String::as_str));
        let changed =
            names.into_iter().filter(|name| self.base.get(*name) != self.terms.get(*name));
        let (directives, fields): (Vec<_>, Vec<_>) =
            changed.partition(|name| DIRECTIVES.contains(name));
        if fields.is_empty() { directives } else { fields }.into_iter()
    }
}

/// The heads of the view before and after a run, and those of the node's document that its author had.
struct Versions<'a> {
    view: &'a Automerge,
    before: &'a [ChangeHash],
    after: &'a [ChangeHash],
    node: &'a [ChangeHash],
}

impl Versions<'_> {
    /// Also returns a field whose new value is not JSON.
    fn edit(&self, id: &str, authors: &Authors) -> (Edit, Option<String>) {
        let Self { view, before, after, node } = *self;
        let terms = |heads| json::map_at(view, &[POLICIES, id, TERMS], Some(heads));
        let (old, new, adopted) = (terms(before), terms(after), terms(node));
        let mut edit = Edit { policy: id.to_owned(), is_new: adopted.is_none(), ..Edit::default() };
        let mut names = BTreeSet::from_iter(
            authors.by_field.keys().cloned().chain(DIRECTIVES.map(String::from)),
        );
        if edit.is_new || authors.of_all.is_some() {
            names.extend(old.iter().flat_map(|map| view.keys_at(map, before)));
            names.extend(new.iter().flat_map(|map| view.keys_at(map, after)));
        }
        let mut unsupported = None;
        for name in names {
            let read = |map: &Option<_>, heads| json::member(view, map.as_ref()?, &name, heads);
            if !DIRECTIVES.contains(&name.as_str()) {
                edit.base.extend(
                    read(&old, before).and_then(Result::ok).map(|value| (name.clone(), value)),
                );
                edit.seen.push((
                    json::escape(&name),
                    read(&adopted, node).and_then(Result::ok).unwrap_or_default(),
                ));
            }
            match read(&new, after) {
                Some(Ok(value)) => drop(edit.terms.insert(name, value)),
                Some(Err(NotJson)) => unsupported = Some(name),
                None => {}
            }
        }
        let read =
            |path: &[&str]| json::read(view, path, node).and_then(Result::ok).unwrap_or_default();
        if edit.terms.keys().any(|name| name.starts_with("fasti:")) {
            edit.timeline = read(&[POLICIES, id, "timeline"]);
        }
        edit.today = read(&[TODAY]).as_str().map(String::from);
        (edit, unsupported)
    }

    fn has_pending(&self, id: &str) -> bool {
        let names = json::read(self.view, &[POLICIES, id, "pending"], self.node);
        matches!(names, Some(Ok(Value::Array(names))) if !names.is_empty())
    }

    /// The last value that the author saw reported as pending, by policy and path.
    fn pending_values(&self) -> BTreeMap<String, BTreeMap<String, Value>> {
        let Some(Ok(Value::Object(all))) = json::read(self.view, &[EDITS], self.before) else {
            return BTreeMap::new();
        };
        let mut answers = Vec::from_iter(
            all.into_values().filter_map(|entry| serde_json::from_value::<Answer>(entry).ok()),
        );
        answers.sort_by_key(|answer| answer.number);
        let mut values = BTreeMap::<String, BTreeMap<_, _>>::new();
        for outcome in answers.into_iter().flat_map(|answer| answer.outcomes) {
            if let Some(policy) =
                outcome.policy.filter(|_| outcome.pending && outcome.folded_into.is_none())
            {
                values
                    .entry(policy)
                    .or_default()
                    .insert(outcome.field, outcome.value.unwrap_or_default());
            }
        }
        values
    }
}

pub(crate) fn refusal(
    policy: Option<&str>,
    field: &str,
    value: Option<Value>,
    reason: &str,
) -> EditOutcome {
    EditOutcome {
        policy: policy.map(String::from),
        field: field.to_owned(),
        outcome: OutcomeKind::NotApplied,
        value,
        reason: Some(reason.to_owned()),
        from: None,
        pending: false,
        folded_into: None,
    }
}
