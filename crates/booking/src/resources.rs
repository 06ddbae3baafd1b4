//! The summaries of all resources, and the indexes over them that stay in memory.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{OfficeId, ResourceId};
use fasti_replication::log::graph::Index;

use crate::rows::{Kind, Rows};
use crate::summary::Summary;

#[derive(Clone, Default)]
pub(crate) struct Resources {
    pub(crate) summaries: BTreeMap<ResourceId, Summary>,
    /// Resources by the entries that define them.
    pub(crate) by_entry: BTreeMap<Index, ResourceId>,
    /// The entries by which each key defined a resource.
    pub(crate) defined: BTreeMap<OfficeId, Vec<Index>>,
    /// Resources with requests that wait for the owner.
    pub(crate) requested: BTreeSet<ResourceId>,
    /// Resources whose fold must be repeated.
    pub(crate) stale: BTreeSet<ResourceId>,
}

impl Resources {
    /// A read error is recorded in `rows`.
    pub(crate) fn read(rows: &Rows) -> Self {
        let mut resources = Self::default();
        for summary in rows.values(&Kind::Summary.key(&[])) {
            resources.add(summary);
        }
        resources
    }

    pub(crate) fn add(&mut self, summary: Summary) {
        let id = summary.id;
        self.by_entry.insert(summary.defined, id);
        self.defined.entry(summary.definer).or_default().push(summary.defined);
        self.summaries.insert(id, summary);
        self.note_state(id);
    }

    /// Notes whether a resource has requests or needs another fold.
    pub(crate) fn note_state(&mut self, id: ResourceId) {
        let Some(summary) = self.summaries.get(&id) else { return };
        if summary.is_stale {
            self.stale.insert(id);
        }
        match summary.counts && summary.requests > 0 {
            true => self.requested.insert(id),
            false => self.requested.remove(&id),
        };
    }
}
