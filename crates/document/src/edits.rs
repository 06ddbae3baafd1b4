//! Interprets clients' changes as writes.
//!
//! Consecutive changes of one actor within a few seconds are a *run*. The view before a run has the base values, and the
//! view after it has the new ones. A run becomes one write for each policy that it touches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use automerge::{Automerge, Change, ChangeHash};

use crate::branch::{History, Link};
use crate::json;
use crate::operations::Operations;
use crate::outcomes::{Answer, EditOutcome};
use crate::paths::{DIRECTIVES, EDITS, POLICIES, Path, TERMS};
use crate::typing::Typing;
use crate::versions::{Edit, PendingValues, Versions};

/// The longest time between a run's first and last change. The write gets the last one's time.
const RUN_SECONDS_MAX: u64 = 5;
/// A batch ends with the change that brings it to this many operations, touched paths or bytes of values.
const BATCH_OPERATIONS: usize = 200_000;
const BATCH_PATHS: usize = 16_384;
const BATCH_BYTES: usize = 4 << 20;

const READ_ONLY: &str = "only a policy's terms can be edited";
const NO_TERMS: &str = "a policy must have terms, and cannot be deleted; cancel it through the API";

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
    /// The positions of the changes that touch only `edits`.
    pub(crate) tidying: BTreeSet<usize>,
    /// The branch's state after these changes.
    pub(crate) typing: Typing,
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
        let mut batch = Self { typing: history.branch.typing.clone(), ..Self::default() };
        let mut operations = Operations::default();
        let (mut reader, mut touches) =
            (Reader { view, history, pending: BTreeMap::new(), bytes: 0 }, 0);
        let mut run: Option<Run<'_>> = None;
        for (number, at) in (history.branch.answered + 1..).zip(history.branch.unanswered()) {
            let (link, paths) = (&history.branch.changes[*at], operations.touched(history, *at));
            if let Some(ended) = run.take_if(|run| !run.continues_with(&link.change, &paths)) {
                reader.interpret(&ended, &mut batch);
            }
            if reader.bytes >= BATCH_BYTES {
                break;
            }
            let run = run.get_or_insert_with(|| Run {
                first: link,
                last: &link.change,
                message: message(&link.change).into(),
                paths: BTreeMap::new(),
            });
            run.last = &link.change;
            touches += paths.len();
            if !paths.is_empty() && paths.iter().all(|path| &*path[0] == EDITS) {
                batch.tidying.insert(batch.hashes.len());
            }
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
            if operations.decoded >= BATCH_OPERATIONS || touches >= BATCH_PATHS {
                break;
            }
        }
        run.iter().for_each(|run| reader.interpret(run, &mut batch));
        (!batch.hashes.is_empty()).then_some(batch)
    }

    /// Gives a field's outcomes to the last of the changes that touched it. Each earlier one gets the least successful.
    pub(crate) fn report(&mut self, changes: &[usize], field: &str, outcomes: Vec<EditOutcome>) {
        let Some(((last, earlier), worst)) =
            changes.split_last().zip(outcomes.iter().max_by_key(|stated| stated.outcome))
        else {
            return;
        };
        let folded = EditOutcome::new(worst.policy.as_deref(), field, worst.outcome);
        let folded = EditOutcome { folded_into: Some(self.hashes[*last].to_string()), ..folded };
        earlier.iter().for_each(|at| self.answers[*at].outcomes.push(folded.clone()));
        self.answers[*last].outcomes.extend(outcomes);
    }

    fn refuse(&mut self, changes: &[usize], outcome: EditOutcome) {
        self.report(changes, &outcome.field.clone(), vec![outcome]);
    }
}

impl Authors {
    /// The fields in groups, such that no change touched two groups. The groups are in the order of their last changes.
    fn groups(&self) -> Vec<BTreeSet<String>> {
        let mut groups = Vec::<(BTreeSet<usize>, BTreeSet<String>)>::new();
        for (name, changes) in
            self.by_field.iter().filter(|(name, _)| !DIRECTIVES.contains(&name.as_str()))
        {
            let mut group =
                (BTreeSet::from_iter(changes.iter().copied()), BTreeSet::from([name.clone()]));
            for (others, mut names) in
                groups.extract_if(.., |(others, _)| changes.iter().any(|at| others.contains(at)))
            {
                if names.len() > group.1.len() {
                    std::mem::swap(&mut names, &mut group.1);
                }
                group.0.extend(others);
                group.1.extend(names);
            }
            groups.push(group);
        }
        groups.sort_by_key(|(changes, _)| changes.last().copied());
        groups.into_iter().map(|(_, names)| names).collect()
    }

    /// The changes that set a field. The write's last change answers for a field that none of them touched.
    pub(crate) fn of(&self, name: &str) -> Vec<usize> {
        let own = self.by_field.get(name).cloned().or(self.of_all.map(|at| vec![at]));
        own.unwrap_or_else(|| vec![self.last])
    }
}

fn message(change: &Change) -> &str {
    change.message().unwrap_or_default()
}

struct Run<'a> {
    first: &'a Link,
    last: &'a Change,
    message: Arc<str>,
    /// The positions in the batch of the changes that touch each path.
    paths: BTreeMap<Path, Vec<usize>>,
}

impl Run<'_> {
    /// A new directive or message must not reach back to earlier changes.
    fn continues_with(&self, change: &Change, paths: &BTreeSet<Path>) -> bool {
        let is_plain_field =
            |path: &Path| path.get(3).is_some_and(|name| !DIRECTIVES.contains(&&**name));
        change.actor_id() == self.last.actor_id()
            && change.deps() == [self.last.hash()]
            && change.timestamp().abs_diff(self.first.change.timestamp()) <= RUN_SECONDS_MAX
            && message(change) == &*self.message
            && paths.iter().all(is_plain_field)
    }
}

/// Reads the runs of one batch.
struct Reader<'a> {
    view: &'a Automerge,
    history: History<'a>,
    /// By the number of the node's replies that their author had.
    pending: BTreeMap<usize, PendingValues>,
    /// The size of the values that it has read.
    bytes: usize,
}

impl Reader<'_> {
    /// Adds a run's writes and refusals to the batch.
    fn interpret(&mut self, run: &Run<'_>, batch: &mut Batch) {
        let (view, history, before) = (self.view, self.history, run.first.change.deps());
        let versions = Versions {
            view,
            before,
            after: &[run.last.hash()],
            node: &history.shared.heads_at(run.first.shared),
        };
        let mut policies = BTreeMap::<&str, Authors>::new();
        for (path, changes) in &run.paths {
            let keys = Vec::from_iter(path.iter().map(|key| &**key));
            match keys[..] {
                [EDITS, ..] => {}
                [POLICIES, id] | [POLICIES, id, TERMS, ..] => {
                    let authors = policies.entry(id).or_default();
                    authors.last = changes.iter().copied().fold(authors.last, usize::max);
                    match keys.get(3) {
                        Some(name) => {
                            drop(authors.by_field.insert((*name).to_owned(), changes.clone()));
                        }
                        None => authors.of_all = changes.first().copied(),
                    }
                }
                _ => {
                    let value = (keys != [POLICIES])
                        .then(|| json::read(view, &keys, versions.after)?.ok())
                        .flatten();
                    self.bytes += value.as_ref().map_or(0, json::size);
                    batch.refuse(
                        changes,
                        EditOutcome::refused(
                            keys.get(1).copied(),
                            &keys.join("/"),
                            value,
                            READ_ONLY,
                        ),
                    );
                }
            }
        }
        for (id, authors) in policies {
            self.interpret_policy(run, &versions, (id, authors), batch);
        }
    }

    fn interpret_policy(
        &mut self,
        run: &Run<'_>,
        versions: &Versions<'_>,
        (id, authors): (&str, Authors),
        batch: &mut Batch,
    ) {
        if json::map_at(self.view, &[POLICIES, id, TERMS], Some(versions.after)).is_none() {
            let path = format!("{POLICIES}/{id}");
            return batch
                .refuse(&[authors.last], EditOutcome::refused(Some(id), &path, None, NO_TERMS));
        }
        let mut edit = versions.edit(id, authors.by_field.keys(), authors.of_all.is_some());
        self.follow_typing(run, versions, &authors, &mut edit, batch);
        if edit.is_new || versions.has_pending(id) {
            let pending = self.pending.entry(run.first.replies).or_insert_with(|| {
                let (values, bytes) = versions.pending_values();
                self.bytes += bytes;
                values
            });
            edit.seen.extend(pending.get(id).cloned().unwrap_or_default());
        }
        self.bytes += edit.size();
        if !edit.is_new && authors.of_all.is_none() {
            edit.groups = authors.groups();
        }
        edit.key = format!("{} {id}", run.last.hash());
        edit.message = Arc::clone(&run.message);
        // Zero is the default of Automerge's Rust library.
        edit.time = Some(run.last.timestamp()).filter(|time| *time > 0);
        batch.edits.push(edit);
        batch.authors.push(authors);
    }

    fn follow_typing(
        &self,
        run: &Run<'_>,
        versions: &Versions<'_>,
        authors: &Authors,
        edit: &mut Edit,
        batch: &mut Batch,
    ) {
        if authors.of_all.is_some() {
            return batch.typing.forget(&edit.policy);
        }
        let is_awaited = |earlier: &ChangeHash| self.history.is_awaited(run.first, earlier);
        for (name, changes) in
            authors.by_field.iter().filter(|(name, _)| !DIRECTIVES.contains(&name.as_str()))
        {
            let changes =
                changes.iter().filter_map(|at| self.history.branch.change(&batch.hashes[*at]));
            batch.typing.follow(versions, edit, name, &Vec::from_iter(changes), is_awaited);
        }
    }
}
