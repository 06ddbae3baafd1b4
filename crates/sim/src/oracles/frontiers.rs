//! Offices with equal frontiers show the same state, byte for byte (invariant 1).
//!
//! An office's whole visible state is collected from several responses into a `View`. Each complete view also goes to the
//! other oracles that need one.
//!
//! `witness` gives the same entries to a fresh node in another order. `at` is an office's index.

use fasti_model::command::{Answer, StatusView};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::oracles::views::{ViewSection, difference};
use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;

impl Oracles {
    /// Adds a response to an office's view. After the last one, checks the view and compares it with others at its frontier.
    pub(crate) fn viewed(
        &mut self,
        world: &mut World,
        at: usize,
        part: ViewSection,
        answer: Answer,
    ) -> Result<(), Broken> {
        let Some(view) = self.views.get_mut(&at) else { return Ok(()) };
        view.take(part, answer);
        if part != ViewSection::StatusAfter {
            return Ok(());
        }
        let Some(mut view) = self.views.remove(&at) else { return Ok(()) };
        let Some((status, after)) = view.status.take().zip(view.after.take()) else {
            return Ok(());
        };
        // A write came between the responses, so they do not describe one state.
        if !world.is_honest(at) || after.frontier != status.frontier {
            return Ok(());
        }
        // Some of the state was copied from another office and is not verified yet, or some entries lack their content.
        if status.unverified + after.unverified + status.missing + after.missing > 0 {
            return Ok(());
        }

        let text = view.text(&status);
        self.check_standing(world, at, status.entries, &text)?;
        // An approval keeps showing its content even if the edit behind it is voided, so that check omits the policies.
        let text = text + &json!(view.policies).to_string();
        let hash: [u8; 32] = Sha256::digest(&text).into();
        world.note(at, "shows", &hash, || {
            format!("{} entries, {:?}", status.entries, status.frontier)
        });
        self.check_admins(at, &status.members)?;
        self.check_roles(world, at, &status)?;
        self.check_believed(world, at, &status)?;
        self.check_view(world, at, &view)?;
        super::winners::check(world, at, &status, &view.events)?;

        // A large network keeps only the hashes, and skips the remaining checks.
        let small = world.offices.len() <= 64;
        let keep = if small { text.clone() } else { String::new() };
        let (other, seen, before) = self.shown.entry(status.frontier).or_insert((at, hash, keep));
        if *seen != hash {
            let detail = format!(
                "offices {other} and {at} are both at frontier {:?} and differ: {}",
                status.frontier,
                difference(before, &text)
            );
            return Err(Broken::new(Invariant::EqualFrontiersShowTheSame, detail));
        }
        if !small {
            return Ok(());
        }

        check_no_bad_entries(world, at, &status)?;
        // A witness costs as much as a joining office, so during the faults only one view in 40 gets one.
        if !world.injects_faults || world.rng.below(40) == 0 {
            self.check_witness(world, at, status.entries, &text)?;
        }
        Ok(())
    }
}

/// Checks that no entry is deferred, and that there are forks and rejected entries only in scenarios that cause them.
fn check_no_bad_entries(world: &World, at: usize, status: &StatusView) -> Result<(), Broken> {
    let faults = &world.scenario.faults;
    let erases = world.scenario.clients.erase_every_seconds > 0;
    let may_reject = faults.removes() || faults.liars > 0 || erases;
    let has_unexpected_rejection = status.rejected > 0 && !may_reject;
    let has_unexpected_fork = status.forks > 0 && !faults.forks();
    if status.deferred > 0 || has_unexpected_rejection || has_unexpected_fork {
        let detail = format!(
            "office {at} has {} deferred and {} rejected entries and {} forks",
            status.deferred, status.rejected, status.forks
        );
        return Err(Broken::new(Invariant::HonestRunsAreQuiet, detail));
    }
    Ok(())
}
