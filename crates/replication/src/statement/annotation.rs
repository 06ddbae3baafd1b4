//! The facts about an edit or a decision that are not part of the event: its author's time, its reason, and how Fasti
//! derived its values. From feature level 4, they can follow the statement in an entry's body.
//!
//! For example, a sync imports a description that a user changed at 9:00, and merges it with a newer one. The edit holds the
//! merged text. Its annotation holds the time 9:00 and, in the field's [`FieldNote`], the user's own text.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_base::field::{self, Leaf};
use fasti_base::level::{Feature, Level};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Statement;
use super::kinds::{APPROVE, EDIT, PROPOSE, RETRACT, WITHDRAW};
use crate::bodies::approval::REASON_BYTES_MAX;
use crate::log::graph::{Graph, Index};

/// The feature of annotations. Its level also merges values by their parts.
pub const ANNOTATIONS: Feature = Feature { name: "authors' times and reasons", level: Level(4) };

/// The metadata that can follow a statement. The default is never encoded.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Annotation {
    /// Why the author made the change or the decision. Empty without a reason.
    pub reason: String,
    /// When the author made the edit, as a Unix time in microseconds. The default is the entry's time.
    pub time: Option<i64>,
    /// Why the edit was written.
    pub cause: Cause,
    /// By the paths of the edit's fields.
    pub fields: FieldNotes,
}

/// Why an edit was written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// A user or a system chose its values.
    #[default]
    Authored,
    /// It writes earlier values again: a revert, an undo, or the rewrite after an erasure.
    Restored,
    /// It takes the passages of a rejected or removed change out of later amendments.
    Carried,
    /// It keeps a value that a conflict offered, so its user wrote none of it.
    Chosen,
}

impl Cause {
    /// The feature level that an annotation with this cause needs.
    pub fn level(self) -> Level {
        if self == Self::Chosen { Level(5) } else { ANNOTATIONS.level }
    }
}

/// An edit's notes, by field path.
pub type FieldNotes = BTreeMap<String, FieldNote>;

/// The facts about one field of an edit.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FieldNote {
    /// The author's time of a value that it replaces or merges, if that is later than the edit's.
    pub time: Option<i64>,
    /// The writer's own value, if the edit has the result of a merge.
    pub own: Option<Leaf>,
    /// The other result of that merge, if passages clashed.
    pub rival: Option<Leaf>,
}

impl Annotation {
    /// A stored entry's annotation. The default if it has none, or if its body is erased.
    pub fn read(graph: &Graph, at: Index) -> Self {
        Self::try_read(graph, at).unwrap_or_default()
    }

    /// Like [`Self::read`], but `None` without a readable body of a kind that can have one.
    pub fn try_read(graph: &Graph, at: Index) -> Option<Self> {
        let kind = graph.node(at).kind;
        if !may_follow(kind) {
            return None;
        }
        let body = graph.body(at)?;
        let (_, annotation) = Statement::decode_annotated(kind, &body.statement).ok()?;
        Some(annotation.unwrap_or_default())
    }

    /// The content that only the annotation has, for searches: the reason, and the values that a merge did not write.
    pub fn content(&self) -> Object {
        let values = |of: fn(&FieldNote) -> &Option<Leaf>| {
            let leaves =
                self.fields.iter().filter_map(|(path, note)| Some((path, of(note).as_ref()?)));
            Some(field::unflatten(leaves)).filter(|values| !values.is_empty()).map(Value::Object)
        };
        let members = [
            ("reason", (!self.reason.is_empty()).then(|| self.reason.as_str().into())),
            ("own", values(|note| &note.own)),
            ("rival", values(|note| &note.rival)),
        ];
        members.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }

    /// The bytes that follow the statement.
    pub(crate) fn encode(&self) -> Vec<u8> {
        if *self == Self::default() {
            return Vec::new();
        }
        postcard::to_vec(self).unwrap_or_default()
    }

    /// `None` if the bytes are not a well-formed annotation of this statement.
    pub(super) fn decode(statement: &Statement, bytes: &[u8]) -> Option<Self> {
        let annotation: Self = postcard::from_bytes_exact(bytes).ok()?;
        let Self { reason, time, cause, fields } = &annotation;
        let fits_statement = match statement {
            Statement::Edit(edit) => fields.iter().all(|(path, note)| {
                let is_edited = edit.fields.binary_search_by(|(other, _)| other.cmp(path)).is_ok();
                is_edited && note.own.iter().chain(&note.rival).all(Leaf::is_sound)
            }),
            // A proposal or a decision can have only a reason.
            _ => time.is_none() && *cause == Cause::Authored && fields.is_empty(),
        };
        if !fits_statement || reason.len() > REASON_BYTES_MAX {
            return None;
        }

        // This also refuses an encoded default, which is written as no bytes.
        let is_canonical = annotation.encode() == bytes;
        is_canonical.then_some(annotation)
    }
}

/// Whether statements of a kind can have an annotation: edits, proposals and decisions. A rejection has its own reason.
pub(crate) fn may_follow(kind: u16) -> bool {
    matches!(kind, EDIT | PROPOSE | APPROVE | WITHDRAW | RETRACT)
}
