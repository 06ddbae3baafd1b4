//! Accepts bundles of other nodes' entries, which gossip delivers.
//!
//! All checks that can refuse a bundle come before its first entry is stored. They cover signatures and ancestry only: an entry
//! that its author was not allowed to write is still stored, with a verdict that rejects it. The caller charges each run's
//! [`RunCost`] to the sender's rate limit.

use fasti_base::ids::EntryHash;

use super::Replica;
use super::bundle::{self, NewRun, Refused, RunCost, Trust};
use super::state_machine::StateMachine;
use crate::log::entry::{Bundle, Run, check_bundle};

impl Replica {
    /// Stores a bundle whole or not at all. Returns the cost of each run with new entries.
    pub fn accept(
        &mut self,
        state: &mut dyn StateMachine,
        bundle: &Bundle,
    ) -> Result<Vec<RunCost>, Refused> {
        self.accept_runs(state, bundle, Trust::Unverified)
    }

    /// Like [`Self::accept`], for runs from any author whose signatures are already verified.
    pub fn accept_verified(
        &mut self,
        state: &mut dyn StateMachine,
        bundle: &Bundle,
    ) -> Result<(), Refused> {
        self.accept_runs(state, bundle, Trust::Verified).map(drop)
    }

    /// The sequence number up to which a run is already stored.
    pub(crate) fn stored_prefix(&self, run: &Run) -> u64 {
        let before = run.first.saturating_sub(1);
        if run.first > self.graph.length(&run.log) {
            return before;
        }
        let is_stored = |hash: &&EntryHash| self.graph.index(hash).is_some();
        before + run.hashes().iter().take_while(is_stored).count() as u64
    }

    fn accept_runs(
        &mut self,
        state: &mut dyn StateMachine,
        bundle: &Bundle,
        trust: Trust,
    ) -> Result<Vec<RunCost>, Refused> {
        check_bundle(bundle).map_err(Refused::Bad)?;
        self.writer.seal(&mut self.graph);

        let mut runs = Vec::new();
        for run in bundle {
            bundle::check_run(self.network, run, trust)?;
            self.fill_missing_bodies(state, run);
            runs.extend(NewRun::of(&self.context(), run, trust)?);
        }
        if runs.is_empty() {
            return Ok(Vec::new());
        }

        if trust == Trust::Unverified {
            bundle::check_authors(&self.context(), self.roster(), &runs)?;
        }
        bundle::check_chains(&self.context(), &runs)?;
        let order = bundle::causal_order(&self.graph, &runs)?;
        bundle::check_sizes(&runs, self.capacity())?;
        Ok(self.insert_runs(state, runs, order))
    }

    /// Stores checked runs, and returns their costs. `order` has the index of the run that supplies each next entry.
    fn insert_runs(
        &mut self,
        state: &mut dyn StateMachine,
        runs: Vec<NewRun>,
        order: Vec<usize>,
    ) -> Vec<RunCost> {
        let bulk = bundle::is_bulk(&runs);
        let has_erasure = bundle::has_erasure(&runs);
        let mut costs: Vec<RunCost> = runs.iter().map(NewRun::cost).collect();
        let mut remaining: Vec<_> = runs.into_iter().map(NewRun::into_entries).collect();
        for run in order {
            let Some((hash, entry, signature)) = remaining[run].next() else { continue };
            let is_first_sign_of_duplicate = self.writer.note_if_written_elsewhere(&entry);
            if is_first_sign_of_duplicate {
                self.alarms.push(format!(
                    "entry {hash} of this office was written elsewhere since this node started: another node uses its key, from \
                     a copied data directory or a restored backup; permanently stop one of the two (or correct this machine's \
                     clock, if it is slow)"
                ));
            }

            // An erased subject is merged again from its first entry, so an edit that comes with the erasure waits for that.
            let awaits_rebuild = has_erasure && !state.erasures_of(&entry.link.about).is_empty();
            let before = self.graph.histories();
            self.insert(state, hash, entry, signature, bulk || awaits_rebuild);
            costs[run].histories += (self.graph.histories() - before) as u64;
        }
        costs
    }
}
