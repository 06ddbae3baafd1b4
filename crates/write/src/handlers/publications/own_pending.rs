//! The pending values that a system wrote itself. Its record lacks them once it gets the adopted version again.
//!
//! For example, a payroll system writes back a limit of $60, which awaits approval. It is then sent the adopted $50, and writes
//! back $70. That replaces a value that is not in its base, but one that it wrote itself, so it counts as seen.

use fasti_base::ids::EntryHash;
use fasti_events::event::{self, Flat, Leaf};
use fasti_policy::{paths, selection};
use fasti_replication::log::graph::{Graph, Index};
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::record::PolicyRecord;
use serde_json::Value;

use crate::transaction::Transaction;

pub(super) struct OwnPending(Vec<PendingField>);

/// A field whose working copy differs from its adopted version.
struct PendingField {
    /// The path in the stored event, which differs from that in a payload.
    path: String,
    /// `None` if the field is removed.
    leaf: Option<Leaf>,
}

impl OwnPending {
    /// The fields whose unreviewed edits are all the system's, and that `selects` accepts by their payload path and pending value.
    /// `is_own` tells whether an entry is a write-back of the system.
    pub(super) fn find(
        tx: &Transaction<'_>,
        uid: &str,
        is_own: &dyn Fn(&EntryHash) -> bool,
        selects: &dyn Fn(&str, Option<&Value>) -> bool,
    ) -> Self {
        let record = tx.policy(uid);
        let adopted = match record.version_to_restore() {
            Some(adopted) if record.view().changed => event::flatten(adopted).unwrap_or_default(),
            _ => return Self(Vec::new()),
        };
        let working = working_copy(tx, uid);
        let graph = tx.log().graph();

        let mut own = Vec::new();
        for (path, leaf) in event::replace(&adopted, &working) {
            let edits = pending_edits(graph, &record, &path);
            let is_only_writer = !edits.is_empty()
                && edits.iter().all(|at| tx.is_author_of(*at) && is_own(&graph.node(*at).hash));
            if is_only_writer
                && let Some(name) = paths::of_stored(&path)
                && selects(&name, working.get(&path).map(Leaf::to_json).as_ref())
            {
                own.push(PendingField { path, leaf });
            }
        }
        Self(own)
    }

    /// The payload paths and values, for [`fasti_policy::write_back::Base::seen`]. An amendment's field is also listed by its name
    /// alone, because a record can change it that way.
    pub(super) fn values(&self) -> Vec<(String, Value)> {
        let mut all = Vec::new();
        for PendingField { path, leaf } in &self.0 {
            let Some(path) = paths::of_stored(path) else { continue };
            let value = leaf.as_ref().map_or(Value::Null, Leaf::to_json);
            let (amendment_day, name) = paths::split(&path);
            if amendment_day.is_some() {
                all.push((name.to_owned(), value.clone()));
            }
            all.push((path, value));
        }
        all
    }

    /// Whether one of the fields has changed since [`Self::find`].
    pub(super) fn is_changed(&self, tx: &Transaction<'_>, uid: &str) -> bool {
        if self.0.is_empty() {
            return false;
        }
        let working = working_copy(tx, uid);
        self.0.iter().any(|field| working.get(&field.path) != field.leaf.as_ref())
    }
}

/// The unreviewed edits that wrote a field.
fn pending_edits(graph: &Graph, record: &PolicyRecord<'_>, path: &str) -> Vec<Index> {
    let Some(key) = selection::key_of(path) else { return Vec::new() };
    let Some(change) = record.pending().changes.iter().find(|change| change.key == key) else {
        return Vec::new();
    };
    let wrote_field = |at: &Index| {
        edit_of(graph, *at).is_some_and(|edit| edit.fields.iter().any(|(other, _)| other == path))
    };
    change.edits.iter().copied().filter(wrote_field).collect()
}

fn working_copy(tx: &Transaction<'_>, uid: &str) -> Flat {
    tx.working_copy(uid).and_then(|event| event::flatten(event.object()).ok()).unwrap_or_default()
}
