//! Interprets clients' changes as writes.
//!
//! Consecutive changes of one actor with one message are a *run*, however long it took to make them. The document before a run
//! has the base values, and the one after it has the new ones. A run becomes one write for each policy that it touches.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use automerge::{Change, ChangeHash};
use serde_json::{Map, Value};

use crate::history::History;
use crate::intent::{Cache, Intent};
use crate::operations::Operations;
use crate::outcomes::{ANSWERS_KEPT, Answer, EditOutcome, OutcomeKind};
use crate::overlay::Overlay;
use crate::paths::{DAYS, DIRECTIVES, EDITS, POLICIES, Path, TERMS};
use crate::update::Strings;
use crate::versions::{Edit, PendingValues, Unwritten, Versions};
use crate::{json, texts};

/// The fields of a scalar document that were last changed this close together share a write, and the latest time.
const SAME_TIME_SECONDS: u64 = 5;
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

/// The first unanswered changes of one user.
#[derive(Default)]
pub struct Batch {
    /// The edits that await their results, each with the changes behind it.
    pub(crate) edits: VecDeque<(Edit, Authors)>,
    /// Those that have them, each with its outcome in each field.
    pub(crate) written: Vec<(Edit, BTreeMap<String, OutcomeKind>)>,
    /// The answers so far, in the order of the changes.
    pub(crate) answers: Vec<Answer>,
    pub(crate) hashes: Vec<ChangeHash>,
    pub(crate) touched: BTreeSet<Path>,
    /// The positions of the changes that touch only `edits`.
    pub(crate) tidying: BTreeSet<usize>,
    pub(crate) unwritten: Unwritten,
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
    /// Gives a field's outcomes to the last of the changes that touched it. Each earlier one gets the least successful.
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

impl Authors {
    /// The fields in groups, such that no change touched two groups. The groups are in the order of their last changes.
    fn groups(&self) -> Vec<BTreeSet<String>> {
        struct Group {
            changes: BTreeSet<usize>,
            names: BTreeSet<String>,
        }

        let mut groups = Vec::<Group>::new();
        for (name, changes) in &self.by_field {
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
    fn by_time(self, times: &[i64]) -> Vec<Self> {
        let last_of = |names: &BTreeSet<String>| {
            let has_day = DAYS.iter().any(|day| names.contains(*day));
            let days = DAYS.into_iter().filter(|day| has_day && self.by_field.contains_key(*day));
            let names = names.iter().map(String::as_str).chain(days);
            names.flat_map(|name| self.of(name)).max().unwrap_or(self.last)
        };
        let mut groups = self.groups();
        groups.sort_by_cached_key(last_of);

        let mut writes = Vec::<Self>::new();
        let mut first_time = None::<i64>;
        for names in groups {
            let last = last_of(&names);
            if first_time.is_none_or(|time| time.abs_diff(times[last]) > SAME_TIME_SECONDS) {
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

    /// The changes that set a field. The write's last change answers for a field that none of them touched.
    pub(crate) fn of(&self, name: &str) -> Vec<usize> {
        let own = self.by_field.get(name).cloned().or(self.of_all.map(|at| vec![at]));
        own.unwrap_or_else(|| vec![self.last])
    }
}

fn message(change: &Change) -> &str {
    change.message().unwrap_or_default()
}

/// Consecutive changes of one actor, which are written together.
struct Run<'a> {
    first: &'a Change,
    last: &'a Change,
    /// The positions of the first and the last change in the history.
    positions: [usize; 2],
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
            && message(change) == &*self.message
            && paths.iter().all(is_plain_field)
    }
}

/// Reads the runs of one batch.
pub(crate) struct Reader<'a> {
    history: &'a History,
    overlay: &'a Overlay,
    meant: &'a mut Cache,
    strings: Strings,
    /// By the node's latest changes that their author had.
    pending: BTreeMap<Vec<ChangeHash>, PendingValues>,
    /// The time of each change in the batch.
    times: Vec<i64>,
    /// The size of the values that it has read.
    bytes: usize,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(
        history: &'a History,
        overlay: &'a Overlay,
        meant: &'a mut Cache,
        strings: Strings,
    ) -> Self {
        meant.start_batch();
        Self {
            history,
            overlay,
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
        let mut run = None::<Run<'_>>;
        let mut path_count = 0;
        let mut operation_count = 0;
        let answered = history.edits.len() - history.unanswered.len();
        for (number, (at, change)) in (answered + 1..).zip(&history.unanswered) {
            operations.trim();
            let paths = operations.touched(history, *at);
            if let Some(ended) = run.take_if(|run| !run.continues_with(change, &paths)) {
                self.interpret(&ended, &mut batch);
            }
            if self.bytes >= BATCH_BYTES || self.meant.has_read_enough() {
                break;
            }
            let run = run.get_or_insert_with(|| Run {
                first: change,
                last: change,
                positions: [*at; 2],
                message: message(change).into(),
                paths: BTreeMap::new(),
            });
            run.last = change;
            run.positions[1] = *at;
            path_count += paths.len();
            operation_count += change.len();

            if !paths.is_empty() && paths.iter().all(|path| &*path[0] == EDITS) {
                batch.tidying.insert(batch.hashes.len());
            }
            for path in paths {
                run.paths.entry(path.clone()).or_default().push(batch.hashes.len());
                batch.touched.insert(path);
            }
            batch.hashes.push(change.hash());
            self.times.push(change.timestamp());
            batch.answers.push(Answer {
                change: change.hash().to_string(),
                number,
                ..Answer::default()
            });
            if operation_count >= BATCH_OPERATIONS || path_count >= BATCH_PATHS {
                break;
            }
        }
        if let Some(run) = &run {
            self.interpret(run, &mut batch);
        }
        (!batch.hashes.is_empty()).then_some(batch)
    }

    /// Adds a run's writes and refusals to the batch.
    fn interpret(&mut self, run: &Run<'_>, batch: &mut Batch) {
        let history = self.history;
        let document = &history.document;
        let versions = Versions {
            document,
            before: run.first.deps(),
            after: &[run.last.hash()],
            node: &history.hashes(&history.node_heads(&history.links[run.positions[0]].ancestors)),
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
                            authors.by_field.insert((*name).to_owned(), changes.clone());
                        }
                        None => authors.of_all = changes.first().copied(),
                    }
                }
                // Everything else is read-only.
                _ => {
                    let value = if keys == [POLICIES] {
                        None
                    } else {
                        json::read(document, &keys, versions.after).and_then(Result::ok)
                    };
                    self.bytes += value.as_ref().map_or(0, json::size);
                    let policy = keys.get(1).copied();
                    let refusal = EditOutcome::refused(policy, &keys.join("/"), value, READ_ONLY);
                    batch.refuse(changes, refusal);
                }
            }
        }
        for (id, authors) in policies {
            self.interpret_policy(run, &versions, (id, authors), batch);
        }
    }

    /// Adds a run's write to one policy, or refuses the run if it deleted the policy's terms.
    fn interpret_policy(
        &mut self,
        run: &Run<'_>,
        versions: &Versions<'_>,
        (id, authors): (&str, Authors),
        batch: &mut Batch,
    ) {
        if json::map_at(versions.document, &[POLICIES, id, TERMS], Some(versions.after)).is_none() {
            let path = format!("{POLICIES}/{id}");
            return batch
                .refuse(&[authors.last], EditOutcome::refused(Some(id), &path, None, NO_TERMS));
        }

        let has_clashes_by_time = self.strings == Strings::Scalar && !versions.is_new(id);
        let writes = if has_clashes_by_time && authors.of_all.is_none() {
            authors.by_time(&self.times)
        } else {
            vec![authors]
        };

        let count = writes.len();
        for (number, authors) in (1..).zip(writes) {
            let mut edit = self.edit(run, versions, id, &authors);
            if number < count {
                edit.key = format!("{number} {}", edit.key);
            }
            batch.edits.push_back((edit, authors));
        }
    }

    /// The write of the fields that `authors` touched.
    fn edit(
        &mut self,
        run: &Run<'_>,
        versions: &Versions<'_>,
        id: &str,
        authors: &Authors,
    ) -> Edit {
        let mut names = Vec::from_iter(authors.by_field.keys().cloned());
        if self.strings == Strings::Text && names.iter().any(|name| DAYS.contains(&name.as_str())) {
            names.extend(DAYS.map(String::from));
        }
        let mut edit = versions.edit(id, names.iter(), authors.of_all.is_some());
        self.find_intent(run, &mut edit);
        if self.needs_answers(&edit, &versions.pending_fields(id)) {
            let pending = self.pending.entry(versions.node.to_vec()).or_insert_with(|| {
                let (values, bytes) = versions.pending_values();
                self.bytes += bytes;
                values
            });
            edit.seen.extend(pending.get(id).cloned().unwrap_or_default());
        }
        if self.strings == Strings::Text {
            add_stored_forms(&mut edit.seen);
        }
        self.bytes += edit.size();
        if !edit.is_new && authors.of_all.is_none() {
            edit.groups = authors.groups();
        }
        edit.key = format!("{} {id}", run.last.hash());
        edit.message = Arc::clone(&run.message);
        // Zero is the default of Automerge's Rust library.
        edit.time = Some(self.times[authors.last]).filter(|time| *time > 0);
        edit
    }

    /// Whether an edit may replace a pending value that its author knows only from an answer. Reading those is slow.
    fn needs_answers(&self, edit: &Edit, pending: &[Value]) -> bool {
        let is_hidden = |name: &str| {
            pending.contains(&Value::from(name)) && !self.overlay.shows_pending(&edit.policy, name)
        };
        match self.strings {
            Strings::Scalar => edit.is_new || !pending.is_empty(),
            Strings::Text => edit.is_dated() || edit.changed_fields().any(is_hidden),
        }
    }

    /// Replaces the values on the author's screen with the ones that they meant.
    fn find_intent(&mut self, run: &Run<'_>, edit: &mut Edit) {
        let history = self.history;
        let strings = self.strings;
        let [first, last] = run.positions;
        let mut names = BTreeSet::from_iter(edit.base.keys().chain(edit.terms.keys()).cloned());
        names.retain(|name| !DIRECTIVES.contains(&name.as_str()) && !edit.not_json.contains(name));
        for name in &names {
            let mut intent =
                Intent { history, cache: self.meant, strings, policy: &edit.policy, name };
            let before = intent.at(&history.links[first].parents, Some(history.links[first].actor));
            let after = intent.at(&[last], None);
            replace(&mut edit.terms, name, &after.value);
            // A guess keeps the screen as its base. The policy differs from that in the same place, so it is a conflict.
            if after.guess.is_none_or(|change| change < first) {
                replace(&mut edit.base, name, &before.value);
                edit.seen.push((json::escape(name), Value::clone(&before.origin)));
            }
        }
    }
}

/// The user of a text document has also seen the values that it shows in another form.
fn add_stored_forms(seen: &mut Vec<(String, Value)>) {
    for (path, value) in seen.clone() {
        seen.extend(texts::stored_forms(&value).into_iter().map(|form| (path.clone(), form)));
    }
}

fn replace(fields: &mut Map<String, Value>, name: &str, value: &Value) {
    if fields.get(name).unwrap_or(&Value::Null) != value {
        fields.insert(name.to_owned(), value.clone());
    }
}
