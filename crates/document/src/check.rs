//! Checks that a change refers only to what its ancestors contain. Automerge assumes that, and otherwise panics or
//! corrupts its document.
//!
//! An Automerge change is a list of operations. Each has an ID, made of a counter and its actor. By such IDs, it names
//! the object that it edits (`obj`), the list element (`key`), and the values that it replaces (`pred`).

use std::sync::Arc;

use automerge::{Change, ExpandedChange, ObjType, ScalarValue};

use crate::error::Refusal::{self, Invalid, Malformed, TooManyOperations, Unsupported};
use crate::error::{ROWS_MAX, require};
use crate::operations::{ElementId, Found, Key, Object, ObjectId, Op, OpId, OpType};
use crate::wire::Scanned;

/// Reading a value is recursive.
const DEPTH_MAX: usize = 24;
/// The limits on a change's keys in paths, because each gets an outcome that repeats its path.
const FIELDS_MAX: usize = 16_384;
const FIELD_BYTES_MAX: usize = 512;
/// Automerge stores the differences between times, which must not overflow.
const TIME_MAX: u64 = 1 << 45;

/// The changes that a change descends from.
pub(crate) trait Past {
    /// One of their operations.
    fn operation(&mut self, id: &OpId) -> Option<Found>;

    /// The object with this ID. It is known to be an operation of theirs, or an earlier one of `current`.
    fn object(&mut self, current: &Arc<ExpandedChange>, id: &ObjectId) -> Option<Arc<Object>>;
}

/// Parses a change, and checks the parts of its header that depend on no other change.
pub(crate) fn parse(scanned: &Scanned) -> Result<Change, Refusal> {
    let change = Change::try_from(&scanned.bytes[..])
        .map_err(|_| Malformed("its operations are unreadable"))?;

    require(
        change.deps().is_sorted_by(|a, b| a < b),
        Malformed("its dependencies are not sorted"),
    )?;
    require(change.timestamp().unsigned_abs() < TIME_MAX, Invalid("its time is out of range"))?;
    // An actor's first change can name an author there.
    require(change.seq() == 1 || change.extra_bytes().is_empty(), Malformed("it has extra bytes"))?;
    Ok(change)
}

/// Checks a change's operations.
pub(crate) fn check_content(past: &mut impl Past, change: &Change) -> Result<(), Refusal> {
    let decoded = Arc::new(change.decode());
    let mut scope = Referable { past, change: &decoded, counter: 0, fields: 0 };
    for (counter, op) in (change.start_op().get()..).zip(&decoded.operations) {
        scope.counter = counter;
        scope.check(op)?;
    }

    // Automerge keeps only the operations, and must arrive at the same hash when it encodes them again.
    let again = Change::from(Arc::unwrap_or_clone(decoded));
    require(again.raw_bytes() == change.raw_bytes(), Malformed("its encoding is not canonical"))
}

/// Checks a change's first operation counter. `ancestors_max` is the highest counter of its ancestors, and `known_max` that of
/// any change.
pub(crate) fn check_counter(
    change: &Change,
    ancestors_max: u64,
    known_max: u64,
) -> Result<(), Refusal> {
    let first = ancestors_max + 1;
    // A change at earlier heads is numbered after all of its author's. An empty one that skips counters does not load.
    let last = if change.is_empty() { first } else { known_max + ROWS_MAX };
    require(
        (first..=last).contains(&change.start_op().get()),
        Invalid("its operation counter is out of range"),
    )
}

/// What one operation may refer to.
struct Referable<'a, P> {
    past: &'a mut P,
    change: &'a Arc<ExpandedChange>,
    /// The operation's own counter.
    counter: u64,
    /// The number of operations so far that end a path.
    fields: usize,
}

impl<P: Past> Referable<'_, P> {
    fn check(&mut self, op: &Op) -> Result<(), Refusal> {
        let object = self.object_of(op).ok_or(Invalid("it edits an unknown object"))?;
        require(object.depth < DEPTH_MAX, Invalid("its values are nested too deeply"))?;

        if let Some(name) = object.field(&op.key) {
            self.fields += 1;
            require(self.fields <= FIELDS_MAX && name.len() <= FIELD_BYTES_MAX, TooManyOperations)?;
        }

        check_action(op, object.kind)?;
        require(self.has_valid_key(op, object.kind), Invalid("it edits an unknown element"))?;

        let is_distinct = op.pred.iter().is_sorted_by(|a, b| a < b);
        let replaces_known_values =
            op.pred.iter().all(|id| self.earlier(id).is_some_and(|old| replaces(op, id, old.op())));
        require(is_distinct && replaces_known_values, Invalid("it replaces an unknown value"))
    }

    /// The object that an operation edits, if that is the root or an earlier operation has made it.
    fn object_of(&mut self, op: &Op) -> Option<Arc<Object>> {
        if let ObjectId::Id(id) = &op.obj
            && self.earlier(id).is_none()
        {
            return None;
        }
        self.past.object(self.change, &op.obj)
    }

    /// Whether an operation names a place that this kind of object has.
    fn has_valid_key(&mut self, op: &Op, object: ObjType) -> bool {
        let is_map = object == ObjType::Map;
        match &op.key {
            Key::Map(_) => is_map && !op.insert,
            Key::Seq(_) if is_map => false,
            // The start of a list or text has no value to replace.
            Key::Seq(ElementId::Head) => op.insert,
            Key::Seq(ElementId::Id(id)) => self
                .earlier(id)
                .is_some_and(|element| element.op().insert && element.op().obj == op.obj),
        }
    }

    /// An operation of an ancestor, or an earlier one of this change.
    fn earlier(&mut self, id: &OpId) -> Option<Found> {
        if let Some(own) = Found::in_change(self.change, id) {
            return (id.0 < self.counter).then_some(own);
        }
        self.past.operation(id)
    }
}

/// Refuses an action that has no JSON form in this kind of object.
fn check_action(op: &Op, object: ObjType) -> Result<(), Refusal> {
    match (&op.action, object) {
        (OpType::Delete, _) => require(!op.pred.is_empty(), Invalid("it deletes nothing")),
        (OpType::MarkBegin(_) | OpType::MarkEnd(_), _) => Err(Unsupported("rich-text marks")),
        (OpType::Increment(_), _) => Err(Unsupported("counters")),
        (OpType::Put(ScalarValue::Str(text)), ObjType::Text) if op.insert && !text.is_empty() => {
            Ok(())
        }
        (_, ObjType::Text) => Err(Unsupported("blocks and other values within a text")),
        (OpType::Make(ObjType::Table) | OpType::Put(ScalarValue::Unknown { .. }), _) => {
            Err(Unsupported("tables and values of unknown types"))
        }
        (OpType::Make(_) | OpType::Put(_), _) => Ok(()),
    }
}

/// Whether `old`, which has this ID, wrote a value in the place that `op` changes.
fn replaces(op: &Op, id: &OpId, old: &Op) -> bool {
    let is_same_place = if old.insert {
        matches!(&op.key, Key::Seq(ElementId::Id(element)) if element == id)
    } else {
        old.key == op.key
    };
    !op.insert
        && old.obj == op.obj
        && is_same_place
        && matches!(old.action, OpType::Make(_) | OpType::Put(_))
}
