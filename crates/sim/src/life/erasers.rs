//! Admins who erase events, while others edit them.
//!
//! The main loop calls [`Life::erase`] at random intervals, and the run ends with [`Life::ask_erasures`]. `oracles::erased`
//! then checks that the content is gone from the disks.

use std::collections::BTreeSet;

use fasti_model::command::{Command, Erase, Erasures};

use crate::life::Life;
use crate::life::requests::Purpose;
use crate::oracles::Broken;
use crate::world::{Happening, SECOND};

impl Life {
    /// An admin erases a random event, or only its history.
    pub(crate) fn erase(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        let clients = &self.world.scenario.clients;
        let interval = clients.erase_every_seconds * SECOND;
        let events = clients.events;
        self.world.schedule_random(interval, Happening::Erase);

        // The initial admins are the first offices.
        let at = self.world.rng.below(self.world.scenario.admins as u64) as usize;
        let number = self.world.rng.below(events);
        let is_policy = self.world.rng.chance(0.3);
        let uid = if is_policy { format!("policy-P-{number}") } else { format!("event-{number}") };
        let keep = self.world.rng.chance(0.4);
        self.request(
            at,
            Purpose::Erase,
            Command::Erase(Erase { uids: BTreeSet::from([uid]), keep }),
        )
    }

    /// Asks all offices which erasures are done.
    pub(crate) fn ask_erasures(&mut self) -> Result<(), Broken> {
        if self.world.scenario.clients.erase_every_seconds == 0 {
            return Ok(());
        }
        for at in 0..self.world.offices.len() {
            self.ask(at, Purpose::Erasures, Command::Erasures(Erasures));
            self.work(at)?;
        }
        let now = self.world.now;
        self.run_until(now + 5 * SECOND)
    }
}
