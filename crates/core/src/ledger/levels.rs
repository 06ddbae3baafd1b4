//! The feature gate: the level of an entry's ancestry decides which kinds of statements it may contain.
//!
//! An entry that fails the gate is deferred, as it is on older nodes. Rejecting it would make it an ancestor of this
//! node's next entry, so any member could hide all later work from offices that have not upgraded.

use super::{Ledger, Place};
use crate::error::CommandError;
use crate::ids::OfficeId;
use crate::level::{Activate, Feature, Level};
use crate::log::entry::About;
use crate::log::graph::Index;
use crate::membership::removal::decide;
use crate::statement::{ACTIVATE, Role};

impl Ledger {
    /// The network's level. It never decreases.
    pub(crate) fn level(&self) -> Level {
        self.activations.values().copied().max().unwrap_or_default()
    }

    pub(crate) fn supported_level(&self) -> Level {
        self.limits.level
    }

    /// The highest level activated by these entries or their ancestors.
    pub(crate) fn level_at(&self, entries: &[Index]) -> Level {
        let known = self.activations.iter().filter(|(at, _)| self.graph.is_ancestor(**at, entries));
        known.map(|(_, level)| *level).max().unwrap_or_default()
    }

    /// Refuses a feature by name unless an entry with these parents may use it.
    pub(crate) fn require(&self, feature: Feature, parents: &[Index]) -> Result<(), CommandError> {
        let active = self.level_at(parents);
        if active < feature.level {
            return Err(CommandError::FeatureInactive { feature, active });
        }
        Ok(())
    }

    /// Applies [`Ledger::require`] to this node's next entry.
    pub(crate) fn require_now(&self, feature: Feature) -> Result<(), CommandError> {
        self.require(feature, &self.graph.tips().collect::<Vec<_>>())
    }

    /// Applies [`Ledger::require`] to the feature that a statement kind belongs to, if any.
    pub(super) fn require_kind(&self, kind: u16, parents: &[Index]) -> Result<(), CommandError> {
        let gated = self.limits.gated_kinds.iter().find(|(gated, _)| *gated == kind);
        gated.map_or(Ok(()), |(_, feature)| self.require(*feature, parents))
    }

    /// Requests the body of a deferred activation that arrived without one. All later work depends on it.
    pub(super) fn fetch_activation_body(&mut self, at: Index, place: Place) {
        if place.kind == ACTIVATE && self.supported_level() > Level::BASE {
            self.miss_body(at, &place.about);
        }
    }

    /// Whether an activation is well-formed, supported, and written by an admin.
    ///
    /// The roster is computed from the entry's ancestors only. A concurrent removal of the admin must not lower the
    /// level, because other offices may already have used its features.
    pub(super) fn is_valid_activation(
        &self,
        Activate { level }: Activate,
        author: OfficeId,
        place: Place,
        parents: &[Index],
    ) -> bool {
        let is_supported = Level::BASE < level && level <= self.supported_level();
        if !is_supported || place.about != About::NOTHING || place.counter != 0 {
            return false;
        }
        let statements = self.membership.statements().iter();
        let ancestors: Vec<_> =
            statements.filter(|(at, _)| self.graph.is_ancestor(*at, parents)).cloned().collect();
        let roster = decide(&self.context(), &ancestors);
        roster.member(&author).is_some_and(|member| member.roles.contains(&Role::Admin))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::approvals::FourEyes;
    use crate::disk::{Memory, Pages};
    use crate::ledger::Limits;
    use crate::log::entry::{Ed25519, Signer};
    use crate::log::row::Verdict;
    use crate::statement::{GATED_KINDS, Statement, Unreadable};

    /// Gates an existing kind, so that the tests do not depend on the features of a release.
    const GATED: &[(u16, Feature)] = &[(17, Feature { name: "four eyes", level: Level(2) })];
    const STATEMENT: Statement = Statement::FourEyes(FourEyes { on: false });
    const ACTIVATION: Statement = Statement::Activate(Activate { level: Level(2) });

    fn founder(seed: u8, gated_kinds: &'static [(u16, Feature)]) -> Ledger {
        let (signer, disk) = (Signer::from_seed(&[1; 32]), Arc::new(Memory::default()));
        let (network, writes) = crate::found(&signer, "Core", [7; 16], 0).unwrap();
        disk.commit(&writes);
        let (pages, limits) = (Pages::new(disk), Limits { gated_kinds, ..Limits::default() });
        let mut ledger = Ledger::new(network, signer, Arc::new(Ed25519), pages, [seed; 32], limits);
        ledger.load().unwrap();
        ledger
    }

    #[test]
    fn a_gated_kind_is_refused_by_name_until_activation() {
        let mut ledger = founder(1, GATED);
        assert_eq!(
            ledger.write(&STATEMENT, 1).unwrap_err().to_string(),
            "the feature \"four eyes\" requires feature level 2, but the network is at level 1"
        );
        assert_eq!(ledger.graph.len(), 1);
        ledger.write(&ACTIVATION, 2).unwrap();
        ledger.write(&STATEMENT, 3).unwrap();
        assert!(ledger.counts(2));
    }

    #[test]
    fn a_received_gated_kind_needs_an_activation_among_its_ancestors() {
        for (statements, expected) in
            [(vec![STATEMENT], Verdict::Deferred), (vec![ACTIVATION, STATEMENT], Verdict::Accepted)]
        {
            let mut sender = founder(1, &[]);
            for statement in &statements {
                sender.write(statement, 1).unwrap();
            }
            let mut receiver = founder(2, GATED);
            receiver.write(&ACTIVATION, 1).unwrap();
            assert!(receiver.accept(&sender.finish().fresh).is_ok());
            assert_eq!(receiver.graph.node(receiver.graph.len() - 1).verdict, expected);
        }
    }

    #[test]
    fn every_kind_added_after_activation_is_gated() {
        for kind in ACTIVATE + 1..=u16::MAX {
            let is_known = Statement::decode(kind, &[]) != Err(Unreadable::Unknown);
            let is_gated = GATED_KINDS.iter().any(|(gated, _)| *gated == kind);
            assert_eq!(is_gated, is_known, "kind {kind}");
        }
    }
}
