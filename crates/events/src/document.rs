//! An event as an Automerge document: one scalar for each of its fields (see `event`), at the root.
//!
//! Log entries carry field edits, and every node derives the Automerge change itself ([`Document::edit`]). Automerge
//! trusts its input: a crafted change with a valid hash can make it panic or corrupt what it saves. So no peer's bytes
//! reach it.
//!
//! An edit's entry states its operation numbers, and its actor is half of the entry's hash. The edit replaces the
//! values that its ancestors wrote, so a field's live values follow from the entries alone. Compaction can drop
//! replaced values at any time, because the others keep their operation IDs.
//!
//! This module does not decide which of several live values users see. `fasti-state` ranks them by their entries' times,
//! and uses Automerge's order only for ties and for edits below feature level 3.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use automerge::legacy::{Key, ObjectId, Op, OpId, OpType};
use automerge::{
    ActorId, Automerge, AutomergeError, Change, ChangeHash, ExpandedChange, LoadOptions,
    ObjId as ExId, ROOT, ReadDoc, SaveOptions, ScalarValue, Value, VerificationMode,
};
use fasti_base::ids::EntryHash;
use fasti_base::mutation::{Mutation, is};

use crate::event::Leaf;

/// Identifies the entry that wrote a value: the first half of its hash.
pub type Author = [u8; 16];

/// The number of edits after which a document is compacted, because every remembered edit slows the next one. If
/// compaction leaves more changes than this, their count is the limit.
const EDITS_MAX: u32 = 32;

/// An edit counts once more for each so many bytes of its values. Otherwise every save of a long text would also write up
/// to [`EDITS_MAX`] earlier versions of it.
const BYTES_PER_EDIT: usize = 4096;

/// The Automerge actor of an entry's operations.
pub fn author(hash: &EntryHash) -> Author {
    let mut half = [0; 16];
    half.copy_from_slice(&hash.0[..16]);
    half
}

/// A live value: no descendant edit has set or removed its field.
#[derive(Clone, Debug, PartialEq)]
pub struct Written {
    /// The value.
    pub leaf: Leaf,
    /// The operation's number, which with its author is the value's ID.
    pub counter: u64,
    /// The entry that wrote it.
    pub by: Author,
}

/// An edit of an event, as its log entry records it.
pub struct Edit<'a> {
    /// The entry that contains it.
    pub by: Author,
    /// The highest number of its operations.
    pub counter: u32,
    /// Field paths with their new values. `None` removes the field.
    pub fields: &'a [(String, Option<Leaf>)],
}

/// Why a document is no longer usable.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Broken {
    /// Automerge rejected a change or a saved document.
    #[error(transparent)]
    Refused(Arc<AutomergeError>),
    /// Automerge panicked.
    #[error("{0}")]
    Panicked(String),
}

/// Turns a panic in Automerge into an error. Even well-formed input can trigger a bug in it.
pub(super) fn caught<T>(work: impl FnOnce() -> Result<T, AutomergeError>) -> Result<T, Broken> {
    catch_unwind(AssertUnwindSafe(work))
        .map_err(|payload| {
            let text = payload.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| payload.downcast_ref().copied()).unwrap_or("a panic");
            Broken::Panicked(text.to_owned())
        })?
        .map_err(|error| Broken::Refused(Arc::new(error)))
}

/// The live values of one event's fields. A field has several values after concurrent edits.
#[derive(Clone)]
pub struct Document {
    content: Content,
    /// The number of edits until the next compaction.
    edits_until_compaction: u32,
}

#[derive(Clone)]
enum Content {
    /// No edit has been applied.
    New,
    /// The values of the only edit. Automerge is needed only for a second edit, which most events never get.
    FirstEdit(BTreeMap<String, Written>),
    /// Each field's live values during a batch of edits: see [`Document::loosen`].
    Batch(BTreeMap<String, Vec<Written>>),
    /// An Automerge document, from the second edit on.
    Merged(Box<Automerge>),
}

impl Document {
    /// A document without edits.
    #[expect(clippy::new_without_default, reason = "no caller needs `Default`")]
    pub fn new() -> Self {
        Self { content: Content::New, edits_until_compaction: EDITS_MAX }
    }

    /// Restores a document from the results of [`Document::save`] and [`Document::left`].
    pub fn load(bytes: &[u8], left: u32) -> Result<Self, Broken> {
        // Storage has its own checksums.
        let options = LoadOptions::new().verification_mode(VerificationMode::DontCheck);
        let doc = caught(|| Automerge::load_with_options(bytes, options))?;
        Ok(Self { content: Content::Merged(Box::new(doc)), edits_until_compaction: left })
    }

    /// The number of edits until the next compaction.
    pub fn left(&self) -> u32 {
        self.edits_until_compaction
    }

    /// Encodes the Automerge document. `None` before a second edit or a batch has built one, and during a batch.
    ///
    /// The bytes are not compressed: they are small, and compression would take longer than all the other work.
    pub fn save(&self) -> Option<Vec<u8>> {
        let Content::Merged(doc) = &self.content else { return None };
        Some(doc.save_with_options(SaveOptions { deflate: false, ..SaveOptions::default() }))
    }

    /// A field's live values, in ascending order of ID.
    pub fn values(&self, path: &str) -> Vec<Written> {
        let doc = match &self.content {
            Content::New => return Vec::new(),
            Content::FirstEdit(fields) => return fields.get(path).cloned().into_iter().collect(),
            Content::Batch(fields) => return fields.get(path).cloned().unwrap_or_default(),
            Content::Merged(doc) => doc,
        };
        let values = doc.get_all(ROOT, path).unwrap_or_default().into_iter();
        let mut values: Vec<_> = values.filter_map(|(value, id)| written(&value, &id)).collect();
        values.sort_by_key(|value| (value.counter, value.by));
        values
    }

    /// The paths of fields that have several values.
    pub fn contested(&self) -> BTreeSet<String> {
        let Content::Merged(doc) = &self.content else { return BTreeSet::new() };
        let items = doc.map_range(ROOT, ..).filter(|item| item.conflict);
        items.map(|item| item.key.into_owned()).collect()
    }

    /// The values with the highest IDs by path, and the result of [`Document::contested`].
    pub fn fields(&self) -> (BTreeMap<String, Written>, BTreeSet<String>) {
        let mut contested = BTreeSet::new();
        let fields = match &self.content {
            Content::New => BTreeMap::new(),
            Content::FirstEdit(fields) => fields.clone(),
            Content::Batch(fields) => fields
                .iter()
                .filter_map(|(path, values)| Some((path.clone(), values.last()?.clone())))
                .collect(),
            Content::Merged(doc) => {
                let fields = doc.map_range(ROOT, ..).filter_map(|item| {
                    let path = item.key.to_string();
                    let id = item.id();
                    if item.conflict {
                        contested.insert(path.clone());
                    }
                    Some((path, written(&item.value.into_value(), &id)?))
                });
                fields.collect()
            }
        };
        (fields, contested)
    }

    /// The paths of all fields.
    pub fn paths(&self) -> Vec<String> {
        match &self.content {
            Content::New => Vec::new(),
            Content::FirstEdit(fields) => fields.keys().cloned().collect(),
            Content::Batch(fields) => fields.keys().cloned().collect(),
            Content::Merged(doc) => doc.keys(ROOT).collect(),
        }
    }

    /// Begins a batch of edits that bypasses Automerge. The result depends only on each field's live values and their
    /// IDs, so [`Document::tighten`] can pass those to Automerge once, at the end.
    pub fn loosen(&mut self) {
        let fields = self.paths().into_iter().map(|path| {
            let values = self.values(&path);
            (path, values)
        });
        self.content = Content::Batch(fields.collect());
    }

    /// Ends a batch that [`Document::loosen`] began, and rebuilds the Automerge document.
    pub fn tighten(&mut self) -> Result<(), Broken> {
        if let Content::Batch(_) = self.content { self.compact() } else { Ok(()) }
    }

    /// Applies an edit. In each of its fields, it replaces the values that its ancestors wrote.
    ///
    /// `is_ancestor` tells whether an entry is such an ancestor. The ancestors must have been applied first.
    pub fn edit(
        &mut self,
        edit: &Edit<'_>,
        is_ancestor: impl Fn(&Author) -> bool,
    ) -> Result<(), Broken> {
        if let Content::New = self.content {
            self.content = Content::FirstEdit(written_by(edit));
            return Ok(());
        }

        if let Content::Batch(fields) = &mut self.content {
            apply_in_batch(fields, edit, is_ancestor);
            return Ok(());
        }

        let operations = self.operations(edit, is_ancestor);
        if let Content::FirstEdit(_) = self.content {
            self.compact()?;
        }
        let Content::Merged(doc) = &mut self.content else { unreachable!("compacted above") };
        if operations.is_empty() {
            return Ok(());
        }

        let first = u64::from(edit.counter) + 1 - operations.len() as u64;
        let change = change(&edit.by, 1, first, None, operations);
        self.edits_until_compaction = self.edits_until_compaction.saturating_sub(weight(edit));
        caught(|| {
            // A mutation is a deliberate fault, which only tests enable.
            let fails = is(Mutation::PanicOnDescription)
                && edit.fields.iter().any(|(path, _)| path == "description");
            assert!(!fails, "a fault in descriptions");
            doc.apply_changes([change])
        })?;
        if self.edits_until_compaction == 0 { self.compact() } else { Ok(()) }
    }

    /// The Automerge operations of an edit.
    fn operations(&self, edit: &Edit<'_>, is_ancestor: impl Fn(&Author) -> bool) -> Vec<Op> {
        let mut removals = Vec::new();
        let mut puts = Vec::new();
        for (path, leaf) in edit.fields {
            let seen = self.values(path).into_iter().filter(|value| is_ancestor(&value.by));
            let replaced: Vec<OpId> =
                seen.map(|value| OpId::new(value.counter, &ActorId::from(&value.by[..]))).collect();
            match leaf {
                Some(leaf) => puts.push(operation(path, OpType::Put(scalar(leaf)), replaced)),
                None if replaced.is_empty() => {}
                None => removals.push(operation(path, OpType::Delete, replaced)),
            }
        }

        // Removals come first. They leave no value to refer to, so only the values' operation numbers matter.
        removals.into_iter().chain(puts).collect()
    }

    /// Rebuilds the document from the live values, which drops the replaced ones.
    fn compact(&mut self) -> Result<(), Broken> {
        let mut puts = BTreeMap::new();
        for path in self.paths() {
            let values = self.values(&path);
            let forgotten =
                if is(Mutation::ForgetBeside) { values.len().saturating_sub(1) } else { 0 };
            for value in values.into_iter().skip(forgotten) {
                let put = operation(&path, OpType::Put(scalar(&value.leaf)), Vec::new());
                puts.insert((value.by, value.counter), put);
            }
        }

        let changes = group_into_changes(puts);
        let left = EDITS_MAX.max(changes.len() as u32);
        let mut doc = Automerge::new();
        caught(|| doc.apply_changes(changes))?;
        *self = Self { content: Content::Merged(Box::new(doc)), edits_until_compaction: left };
        Ok(())
    }
}

/// Applies an edit to each field's live values, with the result that Automerge would give.
fn apply_in_batch(
    fields: &mut BTreeMap<String, Vec<Written>>,
    edit: &Edit<'_>,
    is_ancestor: impl Fn(&Author) -> bool,
) {
    let mut written = written_by(edit);
    for (path, _) in edit.fields {
        let values = fields.entry(path.clone()).or_default();
        values.retain(|value| !is_ancestor(&value.by));
        values.extend(written.remove(path));
        values.sort_by_key(|value| (value.counter, value.by));
        if values.is_empty() {
            fields.remove(path);
        }
    }
}

/// Builds changes in which each operation keeps its ID. A change's numbers have no gaps, so an author's operations 1, 2
/// and 5 need two changes, of which the second depends on the first.
fn group_into_changes(by_id: BTreeMap<(Author, u64), Op>) -> Vec<Change> {
    let mut changes: Vec<Change> = Vec::new();
    let mut remaining = by_id.into_iter().peekable();
    while let Some(((by, first), operation)) = remaining.next() {
        let mut operations = vec![operation];
        while let Some((_, next)) =
            remaining.next_if(|(id, _)| *id == (by, first + operations.len() as u64))
        {
            operations.push(next);
        }

        let previous = changes.last().filter(|last| last.actor_id().to_bytes() == by);
        let seq = previous.map_or(0, Change::seq) + 1;
        changes.push(change(&by, seq, first, previous.map(Change::hash), operations));
    }
    changes
}

/// The values that an edit writes, by path. Their operation numbers are consecutive and end at the edit's `counter`.
pub fn written_by(edit: &Edit<'_>) -> BTreeMap<String, Written> {
    let set = edit.fields.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?)));
    let first = u64::from(edit.counter) + 1 - set.clone().count() as u64;
    let values = set.zip(first..).map(|((path, leaf), counter)| {
        (path.clone(), Written { leaf: leaf.clone(), counter, by: edit.by })
    });
    values.collect()
}

/// How far an edit advances the next compaction.
fn weight(edit: &Edit<'_>) -> u32 {
    let sizes = edit.fields.iter().map(|(_, leaf)| match leaf {
        Some(Leaf::Text(text)) => text.len(),
        Some(Leaf::Json(bytes)) => bytes.len(),
        _ => 0,
    });
    1 + (sizes.sum::<usize>() / BYTES_PER_EDIT) as u32
}

/// An Automerge change of one actor. `seq` numbers that actor's changes, `first` is the number of the first operation, and
/// `before` is the actor's previous change.
fn change(
    by: &Author,
    seq: u64,
    first: u64,
    before: Option<ChangeHash>,
    operations: Vec<Op>,
) -> Change {
    ExpandedChange {
        operations,
        actor_id: ActorId::from(&by[..]),
        hash: None,
        seq,
        start_op: NonZeroU64::new(first).unwrap_or(NonZeroU64::MIN),
        time: 0,
        message: None,
        deps: before.into_iter().collect(),
        extra_bytes: Vec::new(),
        author: None,
    }
    .into()
}

fn operation(path: &str, action: OpType, replaced: Vec<OpId>) -> Op {
    let key = Key::Map(path.into());
    Op { action, obj: ObjectId::Root, key, pred: replaced.into(), insert: false }
}

fn written(value: &Value<'_>, id: &ExId) -> Option<Written> {
    let ExId::Id(counter, actor, _) = id else { return None };
    let by = actor.to_bytes().try_into().ok()?;
    Some(Written { leaf: leaf_of(value)?, counter: *counter, by })
}

fn scalar(leaf: &Leaf) -> ScalarValue {
    match leaf {
        Leaf::Bool(value) => ScalarValue::Boolean(*value),
        Leaf::Int(value) => ScalarValue::Int(*value),
        Leaf::Float(value) => ScalarValue::F64(*value),
        Leaf::Text(value) => ScalarValue::Str(value.as_str().into()),
        Leaf::Json(bytes) => ScalarValue::Bytes(bytes.clone()),
    }
}

fn leaf_of(value: &Value<'_>) -> Option<Leaf> {
    let Value::Scalar(scalar) = value else { return None };
    match scalar.as_ref() {
        ScalarValue::Boolean(value) => Some(Leaf::Bool(*value)),
        ScalarValue::Int(value) => Some(Leaf::Int(*value)),
        ScalarValue::F64(value) => Some(Leaf::Float(*value)),
        ScalarValue::Str(value) => Some(Leaf::Text(value.to_string())),
        ScalarValue::Bytes(bytes) => Some(Leaf::Json(bytes.clone())),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(value: &str) -> Option<Leaf> {
        Some(Leaf::Text(value.into()))
    }

    fn edit(by: u8, counter: u32, fields: &[(String, Option<Leaf>)]) -> Edit<'_> {
        Edit { by: [by; 16], counter, fields }
    }

    /// The document after a round trip through storage. One with a single edit is not saved, but derived from that
    /// edit.
    fn stored(document: &Document) -> Document {
        match document.save() {
            Some(bytes) => Document::load(&bytes, document.left()).unwrap(),
            None => document.clone(),
        }
    }

    fn shown(document: &Document, path: &str) -> String {
        let values = document.values(path).into_iter();
        let values = values.map(|value| format!("{}@{}", value.leaf.to_json(), value.by[0]));
        values.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn concurrent_edits_leave_both_values_in_any_order() {
        let made = [("a".into(), text("a")), ("b".into(), text("b"))];
        let one = [("a".into(), text("one")), ("b".into(), None)];
        let other = [("a".into(), text("other"))];
        let edits = [edit(1, 2, &made), edit(2, 4, &one), edit(3, 3, &other), edit(4, 9, &other)];
        for order in [[0, 1, 2], [0, 2, 1]] {
            let mut document = Document::new();
            for at in order {
                document.edit(&edits[at], |by| by[0] == 1).unwrap();
                document = stored(&document);
            }
            assert_eq!(shown(&document, "a"), "\"other\"@3 \"one\"@2");
            assert_eq!(shown(&document, "b"), "");
            // An edit that descends from only one of the values leaves the other.
            document.edit(&edits[3], |by| by[0] == 2).unwrap();
            assert_eq!(shown(&document, "a"), "\"other\"@3 \"other\"@4");
        }
    }

    /// Once the counter reaches its maximum, later edits reuse that number.
    #[test]
    fn edits_still_apply_at_the_maximum_counter() {
        let mut document = Document::new();
        for by in 0..100 {
            let fields = [("a".into(), text(&by.to_string())), ("b".into(), text("b"))];
            document.edit(&edit(by, u32::MAX, &fields), |old| old[0] % 7 != 3).unwrap();
            document = stored(&document);
        }
        let values = document.values("a").into_iter().map(|value| value.by[0]);
        let others = (0..99).filter(|by| by % 7 == 3).chain([99]);
        assert_eq!(values.collect::<Vec<_>>(), others.collect::<Vec<_>>());
        assert_eq!(document.fields().0["a"].by[0], 99);
    }

    #[test]
    fn compaction_drops_replaced_values_and_keeps_the_ids_of_live_ones() {
        let made: Vec<_> = (0..9).map(|at| (format!("f{at}"), text("made"))).collect();
        let mut document = Document::new();
        document.edit(&edit(1, 9, &made), |_| true).unwrap();
        document.edit(&edit(2, 10, &[("f4".into(), text("beside"))]), |_| false).unwrap();
        let before = document.fields().0;
        for at in 0..100 {
            let fields = [("f7".into(), text("again"))];
            document.edit(&edit(3 + at, 11 + u32::from(at), &fields), |_| true).unwrap();
        }
        assert!(document.save().unwrap().len() < 1000, "{:?}", document.save());
        let document = stored(&document);
        assert_eq!(shown(&document, "f4"), "\"made\"@1 \"beside\"@2");
        let mut after = document.fields().0;
        after.insert("f7".into(), before["f7"].clone());
        assert_eq!(after, before);
    }
}
