//! Finds the value that a write-back started from. A delivery's base has only a digest.
//!
//! The base is the delivery that the external system had. A three-way merge needs the base's value, so this file searches the
//! history for one that passes a test of its digest. For example, Fasti delivered "Pay 5. Ask HR.", a user changed 5 to 7, and
//! the system returns "Pay 5. Ask IT." Only the delivered text shows that the system changed the second sentence, and not the
//! first.

use std::cell::OnceCell;

use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_events::event::{Flat, Leaf};
use fasti_policy::amendments::locate;
use fasti_policy::fields::REVIEW;
use fasti_policy::write_back::History;
use fasti_policy::{PolicyEvent, carry};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;
use serde_json::Value;

use crate::handlers::adoption::publisher;
use crate::interpret::stored_form;
use crate::transaction::Transaction;

/// The limit on the latest edits that are searched.
const EDITS_MAX: usize = 1024;
/// The limit on the merged values that are computed again. Each costs a merge of the history.
const MERGES_MAX: usize = 8;

/// The history of the policy that a write-back edits.
pub(super) struct Earlier<'a, 't> {
    tx: &'a Transaction<'t>,
    request: &'a PolicyEvent,
    /// The values of the base, if the request states them.
    stated: &'a Flat,
    /// Caches [`History::version_to_restore`].
    version_to_restore: OnceCell<Option<Object>>,
}

impl<'a, 't> Earlier<'a, 't> {
    pub(super) fn new(tx: &'a Transaction<'t>, request: &'a PolicyEvent, stated: &'a Flat) -> Self {
        Self { tx, request, stated, version_to_restore: OnceCell::new() }
    }

    /// The policy's version to restore, if the request takes effect at once. The merge must then not put a pending passage in force.
    fn load_version_to_restore(&self) -> Option<Object> {
        let Self { tx, request, .. } = *self;
        let asks_for_review = request.data.get(REVIEW.name).is_some_and(|review| !review.is_null());
        if asks_for_review {
            return None;
        }

        let record = tx.policy(&request.uid());
        let applies_at_once = record.applies_edits_at_once() || publisher::adopts(tx, request);
        if applies_at_once { record.version_to_restore().cloned() } else { None }
    }

    /// Searches the merges of concurrent values, which no entry has. This node delivered such a merge after the later of the two edits
    /// had arrived. `writers` are the edits of the field, newest first.
    fn find_in_merges(
        &self,
        writers: &[Index],
        name: &str,
        test: &dyn Fn(&Value) -> bool,
    ) -> Option<Value> {
        let log = self.tx.log();
        let uid = self.request.uid();
        let concurrent = writers.windows(2).filter(|pair| log.is_concurrent(pair[0], &[pair[1]]));
        concurrent.take(MERGES_MAX).find_map(|pair| {
            let later = pair[0];
            let fields = history::fields_at(self.tx.state(), &uid, |at| at <= later)?;
            let values = fields.into_iter().filter(|(path, _)| is_path_of(path, name));
            values.map(|(_, leaf)| leaf.to_json()).find(test)
        })
    }
}

impl History for Earlier<'_, '_> {
    fn level(&self) -> Level {
        self.tx.log().levels().active()
    }

    fn version_to_restore(&self) -> Option<&Object> {
        self.version_to_restore.get_or_init(|| self.load_version_to_restore()).as_ref()
    }

    fn stored_form(&self, name: &str, leaf: &Leaf) -> Option<Value> {
        let path = carry::path_of(name);
        stored_form(self.tx.state(), &path, leaf.clone())
    }

    fn find(&self, name: &str, test: &dyn Fn(&Value) -> bool) -> Option<Value> {
        if let Some(stated) = self.stated.get(name).filter(|leaf| test(&leaf.to_json())) {
            return self.stored_form(name, stated);
        }

        let state = self.tx.state();
        let uid = self.request.uid();
        let mut writers: Vec<Index> = Vec::new();
        for at in history::edits(state, &uid).into_iter().rev().take(EDITS_MAX) {
            let mut fields =
                edit_of(state.log.graph(), at).map(|edit| edit.fields).unwrap_or_default();
            fields.retain(|(path, _)| is_path_of(path, name));
            if fields.is_empty() {
                continue;
            }
            writers.push(at);

            let mut values = fields.into_iter().filter_map(|(_, leaf)| Some(leaf?.to_json()));
            if let Some(value) = values.find(test) {
                return Some(value);
            }

            // If the edit stored a merge, its annotation has the value that was sent. The sending system's record still has that one.
            let notes = Annotation::read(state.log.graph(), at).fields.into_iter();
            let mut sent =
                notes.filter(|(path, _)| is_path_of(path, name)).filter_map(|(_, note)| note.own);
            if let Some(own) = sent.find(|own| test(&own.to_json())) {
                return self.stored_form(name, &own);
            }
        }

        self.find_in_merges(&writers, name, test)
    }
}

/// Whether a stored path is that of the field `name`, in the original terms or in any amendment.
fn is_path_of(path: &str, name: &str) -> bool {
    locate(path).is_some_and(|(_, field)| field == name)
}
