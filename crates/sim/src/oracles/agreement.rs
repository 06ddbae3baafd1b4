//! After the faults, all members have the same entries, and each knows that the others do (invariant 2).
//!
//! The run repeats these checks until they find no problem, or time is up. An office *acknowledges* its entries to the
//! others, whose status then shows it as up to date. `at` is an office's index.

use fasti_base::ids::{Digest, OfficeId};
use fasti_model::command::StatusView;

use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;
use crate::world::apart::components;

impl Oracles {
    /// Describes an honest office that is down or busy, or two in one group that have different entries.
    pub(crate) fn disagreement(&self, world: &mut World) -> Option<String> {
        for group in world.groups() {
            // The index, frontier and number of entries of the office with which the others are compared.
            let mut first: Option<(usize, Digest, u64)> = None;
            for at in group {
                let office = &mut world.offices[at];
                let has_pending_merges = office.disk.has_pending_merges();
                let Some(core) = &mut office.core else {
                    return Some(format!("office {at} is down"));
                };
                if has_pending_merges {
                    return Some(format!("office {at} has yet to merge the queued events"));
                }
                let digest = core.frontier();
                let entries = core.entries();
                if office.disk.rows.len() as u64 != entries {
                    return Some(format!("office {at} has yet to store what it heard"));
                }
                let (other, expected, other_entries) = *first.get_or_insert((at, digest, entries));
                if digest != expected {
                    return Some(format!(
                        "office {at} holds {entries} entries and office {other} {other_entries}, at other frontiers"
                    ));
                }
            }
        }
        None
    }

    /// Records whether an office lacks the acknowledgment of any honest member that it can reach.
    pub(crate) fn note_acknowledged(
        &mut self,
        world: &World,
        at: usize,
        status: &StatusView,
    ) -> Result<(), Broken> {
        // If every link is possible, any two offices that admit each other are in touch.
        let group = match world.apart.is_empty() {
            true => (0..world.offices.len()).collect(),
            false => {
                world.groups().into_iter().find(|group| group.contains(&at)).unwrap_or_default()
            }
        };
        let in_touch = |office: &OfficeId| {
            let Some(peer) = world.index_by_key.get(office).copied() else { return true };
            if !world.is_honest(peer) || world.offices[peer].retired {
                return false;
            }
            let is_reachable = group.contains(&peer) && world.admit_each_other(at, peer);
            peer == at || is_reachable
        };
        let behind =
            status.members.iter().find(|member| !member.acknowledged && in_touch(&member.office));
        let behind = behind.map(|member| {
            let peer = world.index_by_key.get(&member.office);
            format!(
                "doesn't know that office {peer:?} holds all, but lacks {} entries",
                member.behind
            )
        });
        self.acknowledged.insert(at, behind);
        self.check_believed(world, at, status)
    }

    /// Checks that an office never believes an honest one to have entries that it lacks, whatever liars send.
    pub(crate) fn check_believed(
        &self,
        world: &World,
        at: usize,
        status: &StatusView,
    ) -> Result<(), Broken> {
        // A restored backup can lack entries that its office had truthfully acknowledged.
        if !world.is_honest(at) || world.scenario.faults.restore > 0.0 {
            return Ok(());
        }
        // Entries that came later in the same step are not part of the response.
        let rows = world.offices[at].disk.rows.iter().take(status.entries as usize);
        let seen = rows.map(|row| row.number);
        for member in status.members.iter().filter(|member| member.acknowledged) {
            let Some(peer) = world.index_by_key.get(&member.office).copied() else { continue };
            if peer == at || !world.is_honest(peer) || world.offices[peer].retired {
                continue;
            }
            if seen.clone().any(|entry| !world.offices[peer].disk.holds(entry)) {
                let detail = format!("office {at} believes that {peer} holds all, and it doesn't");
                return Err(Broken::new(Invariant::AnsweredIsKept, detail));
            }
        }
        Ok(())
    }

    /// Describes an office that still lacks an acknowledgment.
    pub(crate) fn unacknowledged(&self) -> Option<String> {
        let known = self.acknowledged.iter();
        known.filter_map(|(at, problem)| Some(format!("office {at} {}", problem.as_ref()?))).next()
    }
}

impl World {
    /// The groups of honest offices that can reach each other, directly or through others. Each group must converge.
    pub(crate) fn groups(&self) -> Vec<Vec<usize>> {
        let honest = (0..self.offices.len())
            .filter(|at| self.is_honest(*at) && self.offices[*at].is_in_use());
        components(honest.collect(), |a, b| self.admit_each_other(a, b) && !self.is_apart(a, b))
    }
}
