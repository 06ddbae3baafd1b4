//! The network's members, as derived from the log.
//!
//! Membership statements found the network, and invite, admit, remove, promote or demote offices. Applying them in order
//! gives the roster. A removal or demotion can invalidate entries that are already stored, so it makes the node *decide*
//! the whole roster again: see `removal`.
//!
//! For example, London removes Boston while Boston admits a new key for itself. A node that gets Boston's entry first lists
//! the new key as a member, and drops it again when the removal arrives.

pub mod join;
pub(crate) mod removal;
mod roles;
pub mod roster;
pub mod ticket;

use std::collections::BTreeSet;

use fasti_base::ids::OfficeId;

use crate::log::graph::Index;
use crate::membership::removal::{Statements, decide, proposal};
use crate::membership::roster::{Context, Roster};
use crate::statement::Statement;

/// The roster and all membership statements, from which it is recomputed when a removal arrives.
#[derive(Clone, Default)]
pub struct Membership {
    pub(crate) roster: Roster,
    /// All membership statements, accepted or not.
    statements: Vec<(Index, Statement)>,
    /// Whether members or tickets changed since the last [`Self::take_changed`].
    changed: bool,
}

impl Membership {
    /// The membership that these statements produce on their own, whatever their stored verdicts.
    pub(crate) fn decided(context: &Context<'_>, statements: Vec<(Index, Statement)>) -> Self {
        Self { roster: decide(context, &statements), statements, changed: true }
    }

    /// Adds a membership statement. If removals had to be decided again, returns the offices whose entries need
    /// revalidation.
    pub(crate) fn add(
        &mut self,
        context: &Context<'_>,
        at: Index,
        statement: Statement,
        is_accepted: bool,
    ) -> Option<BTreeSet<OfficeId>> {
        // A replacement also revokes the keys of concurrent rotations.
        let may_be_revoked =
            matches!(statement, Statement::Succeed(_)) && !self.roster.replacements().is_empty();
        // A removal that was refused to keep the last admin can take effect once there is another one.
        let must_decide =
            needs_decision(&statement) || may_be_revoked || self.roster.has_kept_last_admin;
        self.statements.push((at, statement));
        if must_decide {
            return Some(self.decide_again(context, at));
        }

        if is_accepted && let Some((_, statement)) = self.statements.last() {
            apply(&mut self.roster, context, at, statement);
            self.changed = true;
        }
        None
    }

    /// Recomputes the roster, because the effective removals may have changed. Returns the offices whose entries may get
    /// other verdicts. `newest` is the entry that just arrived.
    fn decide_again(&mut self, context: &Context<'_>, newest: Index) -> BTreeSet<OfficeId> {
        let roster = decide(context, &self.statements);
        let before = std::mem::replace(&mut self.roster, roster);
        // A key that any stored entry would admit may still send entries, whatever the decision.
        self.roster.note_named(before.named());
        self.changed = true;

        let offices = before.offices().chain(self.roster.offices());
        offices
            .filter(|office| !self.roster.gives_same_verdicts(&before, office, newest))
            .copied()
            .collect()
    }

    /// Builds the roster from all stored statements. Without a removal or an amendment, no verdict can have changed, so
    /// the statements that `is_accepted` selects are applied without another validation.
    pub(crate) fn load(
        &mut self,
        context: &Context<'_>,
        statements: Vec<(Index, Statement)>,
        is_accepted: impl Fn(Index) -> bool,
    ) {
        let named: Vec<OfficeId> = self.roster.named().collect();
        if statements.iter().any(|(_, statement)| needs_decision(statement)) {
            self.roster = decide(context, &statements);
        } else {
            self.roster = Roster::default();
            for (at, statement) in statements.iter().filter(|(at, _)| is_accepted(*at)) {
                apply(&mut self.roster, context, *at, statement);
            }
        }
        self.roster.note_named(named);
        self.statements = statements;
        self.changed = true;
    }

    /// All membership statements, accepted or not, in order of arrival.
    pub fn statements(&self) -> &Statements {
        &self.statements
    }

    pub(crate) fn mark_changed(&mut self) {
        self.changed = true;
    }

    /// Whether members or tickets changed since the last call.
    pub(crate) fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.changed)
    }
}

/// Applies an accepted entry's statement to a roster.
fn apply(roster: &mut Roster, context: &Context<'_>, at: Index, statement: &Statement) {
    let node = context.graph.node(at);
    roster.apply(context.graph, &proposal(context, &node, statement), at);
}

/// Whether a statement can change which removals and demotions are effective.
fn needs_decision(statement: &Statement) -> bool {
    matches!(statement, Statement::Remove(_) | Statement::Amend(_) | Statement::Replace(_))
}
