//! Opening: making a ledger of what is on the disk. Events stay there, and the edits that made them; of the entries those
//! are read that say who belongs to the network, what was approved and what is booked.

use super::Ledger;
use crate::disk::Table;
use crate::log::graph::Index;
use crate::log::row::Verdict;
use crate::membership::roster::Context;
use crate::state::rows::{EVENT_COUNT, LAST_NUMBER};

impl Ledger {
    /// Reads what is stored.
    ///
    /// # Errors
    /// What doesn't fit together.
    pub(crate) fn load(&mut self) -> Result<(), String> {
        self.graph.load(self.limits.room)?;
        let mut statements = Vec::new();
        let length = self.graph.len();
        self.pages.each(Table::Statements, &[], |key, _| {
            let at = key.try_into().map_or(length, Index::from_be_bytes);
            statements.extend(Some(at).filter(|at| *at < length));
            true
        });
        let is_deferred = |at: &Index| self.graph.node(*at).verdict == Verdict::Deferred;
        let (deferred, others): (Vec<_>, Vec<_>) = statements.into_iter().partition(is_deferred);
        self.graph.deferred.extend(deferred);
        self.changes.last =
            self.pages.read_as(Table::Meta, LAST_NUMBER.as_bytes()).unwrap_or_default();
        self.events.count =
            self.pages.read_as(Table::Meta, EVENT_COUNT.as_bytes()).unwrap_or_default();
        self.load_erasures();
        self.load_statements(others);
        self.pages.each(Table::Unverified, &[], |_, _| {
            self.unverified += 1;
            true
        });
        self.pages.each(Table::Conflicts, &[], |key, _| {
            let key = String::from_utf8_lossy(key);
            self.conflicts
                .fields
                .extend(key.split_once('\0').map(|(uid, path)| (uid.into(), path.into())));
            true
        });
        self.refolds = true;
        self.judge_deferred();
        Ok(())
    }

    fn load_statements(&mut self, indices: Vec<Index>) {
        let (mut others, mut of_roster) = (Vec::new(), Vec::new());
        for at in indices {
            let Some(statement) = self.statement(at) else {
                if let Some(about) = self.graph.said(at).map(|it| it.about) {
                    self.miss_body(at, &about);
                }
                continue;
            };
            self.membership.roster.name_all(statement.admits());
            if self.is_void(at) {
                continue;
            }
            match statement.is_of_roster() {
                true => of_roster.push((at, statement)),
                false => others.push((at, statement)),
            }
        }
        let Self { graph, network, verifier, membership, .. } = self;
        let context = Context { graph, network, verifier: &**verifier };
        membership.load(&context, of_roster, |at| graph.node(at).verdict == Verdict::Accepted);
        for (at, statement) in others {
            self.take(at, 0, statement);
        }
        // All of it was told before.
        self.bookings.unfollowed.clear();
        self.bookings.take_changed(&self.graph);
    }
}
