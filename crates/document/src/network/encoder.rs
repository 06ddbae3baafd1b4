//! Writes one change in Automerge's format, and numbers its operations.

use std::num::NonZeroU64;

use automerge::{ActorId, Change, ChangeHash, ExpandedChange, ObjType, ScalarValue};
use serde_json::Value;

use super::operation::{AutomergeActor, OpId};
use crate::json;
use crate::operations::{self, ElementId, Key, ObjectId, Op, OpType};

/// A string with this many bytes is *long*. Shorter ones, such as dates, are texts, which JavaScript shows as plain strings.
/// They are replaced, and never spliced.
pub(super) const LONG_TEXT_BYTES: usize = 256;

/// This many bytes of whole strings take about as much of a client's memory as one operation.
const WHOLE_BYTES_PER_OPERATION: u64 = 32;

pub(super) struct Encoder {
    /// The ID of the change's first operation.
    first: OpId,
    operations: Vec<Op>,
    /// The bytes of the strings that it has written whole.
    whole_bytes: u64,
}

/// The strings to write *whole*, as scalars. The others become texts, with one operation for each character.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Whole {
    Long,
    All,
}

/// Where an operation puts its value.
#[derive(Clone, Copy)]
pub(super) enum Destination<'a> {
    /// A key of the document's root.
    Root(&'a str),
    Member {
        map: OpId,
        key: &'a str,
        replaces: &'a [OpId],
    },
    /// A new element of a list or text, after another one or at the start.
    Element {
        sequence: OpId,
        after: Option<OpId>,
    },
}

/// A change's metadata.
pub(super) struct Header {
    /// The change's number among its actor's, from 1.
    pub(super) sequence: u64,
    pub(super) dependencies: Vec<[u8; 32]>,
    /// Unix time in seconds.
    pub(super) time: i64,
    pub(super) message: String,
}

impl Encoder {
    pub(super) fn new(actor: AutomergeActor, first_counter: u64) -> Self {
        let first = OpId { counter: first_counter, actor };
        Self { first, operations: Vec::new(), whole_bytes: 0 }
    }

    /// The change's share of [`Release::size`](super::Release::size).
    pub(super) fn size(&self) -> u64 {
        self.operations.len() as u64 + self.whole_bytes / WHOLE_BYTES_PER_OPERATION
    }

    pub(super) fn operation_count(&self) -> usize {
        self.operations.len()
    }

    /// The ID that the next operation gets.
    pub(super) fn next_id(&self) -> OpId {
        self.first.plus(self.operations.len() as u64)
    }

    /// Creates an empty object.
    pub(super) fn make(&mut self, target: Destination<'_>, kind: ObjType) -> OpId {
        self.push(target, OpType::Make(kind))
    }

    /// Writes a new value. An object's members follow in the order of their keys.
    pub(super) fn put(&mut self, target: Destination<'_>, value: &Value, whole: Whole) -> OpId {
        match value {
            Value::String(characters) if whole.includes(characters) => {
                self.whole_bytes += characters.len() as u64;
                self.push(target, OpType::Put(json::scalar(value)))
            }
            Value::String(characters) => {
                let text = self.make(target, ObjType::Text);
                self.insert(text, None, characters);
                text
            }
            Value::Array(items) => {
                let list = self.make(target, ObjType::List);
                let mut after = None;
                for item in items {
                    after =
                        Some(self.put(Destination::Element { sequence: list, after }, item, whole));
                }
                list
            }
            Value::Object(members) => {
                let map = self.make(target, ObjType::Map);
                let mut members = Vec::from_iter(members);
                members.sort_by_key(|(key, _)| *key);
                for (key, member) in members {
                    self.put(Destination::Member { map, key, replaces: &[] }, member, whole);
                }
                map
            }
            scalar => self.push(target, OpType::Put(json::scalar(scalar))),
        }
    }

    pub(super) fn remove(&mut self, map: OpId, key: &str, replaces: &[OpId]) {
        self.push(Destination::Member { map, key, replaces }, OpType::Delete);
    }

    /// Writes one operation for each Unicode scalar value.
    pub(super) fn insert(&mut self, text: OpId, mut after: Option<OpId>, characters: &str) {
        for character in characters.chars() {
            let action = OpType::Put(ScalarValue::from(character));
            after = Some(self.push(Destination::Element { sequence: text, after }, action));
        }
    }

    pub(super) fn delete(&mut self, text: OpId, character: OpId) {
        self.operations.push(Op {
            action: OpType::Delete,
            obj: ObjectId::Id(automerge_id(text)),
            key: Key::Seq(ElementId::Id(automerge_id(character))),
            pred: vec![automerge_id(character)].into(),
            insert: false,
        });
    }

    pub(super) fn finish(self, header: Header) -> Change {
        let mut deps = Vec::from_iter(header.dependencies.into_iter().map(ChangeHash));
        deps.sort_unstable();

        Change::from(ExpandedChange {
            operations: self.operations,
            actor_id: ActorId::from(self.first.actor),
            hash: None,
            seq: header.sequence,
            start_op: NonZeroU64::new(self.first.counter).unwrap_or(NonZeroU64::MIN),
            time: header.time,
            message: Some(header.message),
            deps,
            extra_bytes: Vec::new(),
            author: None,
        })
    }

    fn push(&mut self, target: Destination<'_>, action: OpType) -> OpId {
        let id = self.next_id();
        self.operations.push(match target {
            Destination::Root(key) => Op {
                action,
                obj: ObjectId::Root,
                key: Key::Map(key.into()),
                pred: Vec::new().into(),
                insert: false,
            },
            Destination::Member { map, key, replaces } => Op {
                action,
                obj: ObjectId::Id(automerge_id(map)),
                key: Key::Map(key.into()),
                pred: replaces.iter().copied().map(automerge_id).collect(),
                insert: false,
            },
            Destination::Element { sequence, after } => Op {
                action,
                obj: ObjectId::Id(automerge_id(sequence)),
                key: Key::Seq(after.map(automerge_id).map_or(ElementId::Head, ElementId::Id)),
                pred: Vec::new().into(),
                insert: true,
            },
        });
        id
    }
}

impl Whole {
    fn includes(self, string: &str) -> bool {
        match self {
            Self::Long => string.len() >= LONG_TEXT_BYTES,
            Self::All => true,
        }
    }
}

fn automerge_id(id: OpId) -> operations::OpId {
    operations::OpId(id.counter, ActorId::from(id.actor))
}
