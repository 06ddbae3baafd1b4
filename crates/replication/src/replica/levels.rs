//! The feature gate: the level of an entry's ancestry decides which kinds of statements it may contain.
//!
//! An entry that fails the gate is deferred, as it is on older nodes. Rejecting it would make it an ancestor of this
//! node's next entry, so any member could hide all later work from offices that have not upgraded.
//!
//! An admin raises the feature level with an entry, an activation. A deferred entry is stored and relayed, but has no
//! effect, and this node's entries do not descend from it.

use std::collections::BTreeMap;

use fasti_base::error::CommandError;
use fasti_base::level::{Feature, Level};

use super::Limits;
use crate::log::entry::Capacity;
use crate::log::graph::{Graph, Index};
use crate::statement::may_be_large;

/// The valid activations, and the levels and kinds that this release supports.
#[derive(Clone)]
pub struct Levels {
    activations: BTreeMap<Index, Level>,
    supported: Level,
    floor: Level,
    gated_kinds: &'static [(u16, Feature)],
}

impl Levels {
    pub(super) fn new(&Limits { level, floor, gated_kinds, .. }: &Limits) -> Self {
        Self { activations: BTreeMap::new(), supported: level, floor, gated_kinds }
    }

    /// The network's level. It never decreases.
    pub fn active(&self) -> Level {
        self.activations.values().copied().max().unwrap_or_default()
    }

    /// Whether the network's level is too low for edits.
    ///
    /// Above the floor, an entry on a branch can still have a lower level, because its parents may precede the activation.
    pub fn is_below_floor(&self) -> bool {
        self.active() < self.floor
    }

    /// The entries of the valid activations.
    pub fn activations(&self) -> impl Iterator<Item = Index> {
        self.activations.keys().copied()
    }

    /// The highest level that this node supports.
    pub fn supported(&self) -> Level {
        self.supported
    }

    /// The highest level activated by these entries or their ancestors.
    pub fn at(&self, graph: &Graph, entries: &[Index]) -> Level {
        let known = self.activations.iter().filter(|(at, _)| graph.is_ancestor(**at, entries));
        known.map(|(_, level)| *level).max().unwrap_or_default()
    }

    /// The limits on an entry of this kind with these parents.
    pub(super) fn capacity(&self, graph: &Graph, kind: u16, parents: &[Index]) -> Capacity {
        if may_be_large(kind) { Capacity::at(self.at(graph, parents)) } else { Capacity::BASE }
    }

    /// Refuses a feature by name unless this node's next entry may use it.
    pub fn require(&self, graph: &Graph, feature: Feature) -> Result<(), CommandError> {
        self.require_at(graph, feature, &graph.tips().collect::<Vec<_>>())
    }

    /// Refuses a statement kind unless an entry with these parents may contain it.
    pub(super) fn require_kind(
        &self,
        graph: &Graph,
        kind: u16,
        parents: &[Index],
    ) -> Result<(), CommandError> {
        let gated = self.gated_kinds.iter().find(|(gated, _)| *gated == kind);
        gated.map_or(Ok(()), |(_, feature)| self.require_at(graph, *feature, parents))
    }

    pub(super) fn insert(&mut self, at: Index, level: Level) {
        self.activations.insert(at, level);
    }

    fn require_at(
        &self,
        graph: &Graph,
        feature: Feature,
        parents: &[Index],
    ) -> Result<(), CommandError> {
        let active = self.at(graph, parents);
        if active < feature.level {
            return Err(CommandError::FeatureInactive { feature, active });
        }
        Ok(())
    }
}
