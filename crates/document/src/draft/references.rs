//! Checks a draft's operations against its base and its own changes, which the network's document lacks.
//!
//! An operation may refer only to its change's ancestors, so this module looks up each reference among those for
//! [`check_content`].

use std::collections::HashMap;
use std::num::NonZeroU64;
use std::sync::Arc;

use automerge::{ExpandedChange, ScalarValue};

use super::base::Base;
use super::lineage::Lineage;
use crate::check::{Past, check_content};
use crate::error::Refusal;
use crate::operations::{ElementId, Found, Key, Object, ObjectId, Op, OpId, OpType};

/// `decoded` has the draft's own changes.
pub(super) fn check(
    lineage: &Lineage,
    decoded: &[Arc<ExpandedChange>],
    base: &Base,
) -> Result<(), Refusal> {
    let mut past = DraftPast { lineage, base, checked: &[], objects: HashMap::new() };
    for (position, own) in lineage.own.iter().enumerate() {
        past.checked = &decoded[..position];
        check_content(&mut past, &own.change)?;
    }
    Ok(())
}

/// The ancestors of the draft's first unchecked change.
struct DraftPast<'a> {
    lineage: &'a Lineage,
    base: &'a Base,
    /// The draft's changes before that one.
    checked: &'a [Arc<ExpandedChange>],
    objects: HashMap<OpId, Arc<Object>>,
}

impl DraftPast<'_> {
    /// `changes` has the positions of the changes of the operation's actor.
    fn in_draft(&self, changes: &[usize], id: &OpId) -> Option<Found> {
        let own = &self.lineage.own;
        let at = *changes.get(changes.partition_point(|at| own[*at].change.max_op() < id.0))?;
        if !own[self.checked.len()].ancestors.contains(at) {
            return None;
        }
        Found::in_change(self.checked.get(at)?, id)
    }

    /// An operation with the place and type of a value at the base, which is all that the check reads. The real one would
    /// have to be collected from the whole document.
    fn in_base(&self, id: &OpId) -> Option<Found> {
        let known = self.base.known(id)?;
        let op = Op {
            action: known.kind.map_or(OpType::Put(ScalarValue::Null), OpType::Make),
            obj: known.place.object.clone(),
            key: match &known.place.key {
                Some(key) => Key::Map(key.as_ref().into()),
                None => Key::Seq(ElementId::Head),
            },
            pred: Vec::new().into(),
            insert: known.place.key.is_none(),
        };

        let change = ExpandedChange {
            operations: vec![op],
            actor_id: id.actor().clone(),
            start_op: NonZeroU64::new(id.counter())?,
            hash: None,
            seq: 0,
            time: 0,
            message: None,
            deps: Vec::new(),
            extra_bytes: Vec::new(),
            author: None,
        };
        Found::in_change(&Arc::new(change), id)
    }
}

impl Past for DraftPast<'_> {
    fn operation(&mut self, id: &OpId) -> Option<Found> {
        match self.lineage.actors.get(&id.1) {
            Some(changes) => self.in_draft(changes, id),
            None => self.in_base(id),
        }
    }

    fn object(&mut self, current: &Arc<ExpandedChange>, id: &ObjectId) -> Option<Arc<Object>> {
        let ObjectId::Id(id) = id else { return Some(Arc::new(Object::root())) };
        if let Some(object) = self.objects.get(id) {
            return Some(Arc::clone(object));
        }

        let found = Found::in_change(current, id).or_else(|| self.operation(id))?;
        let parent = self.object(current, &found.op().obj)?;
        let object = Arc::new(parent.child(found.op())?);
        self.objects.insert(id.clone(), Arc::clone(&object));
        Some(object)
    }
}
