//! Queries offices for the state that the oracles check.

use fasti_core::Command;
use fasti_core::command::{BookingState, BookingsQuery, EventsQuery, Policies, Reach, Status};

use crate::life::Life;
use crate::life::requests::Asked;
use crate::oracles::delivered::Calendar;
use crate::oracles::views::{Part, View, all_bookings, questions};
use crate::oracles::{Broken, settled};
use crate::world::{Happening, SECOND};

impl Life {
    /// Queries an office's whole visible state, if it is idle. Returns whether it was.
    pub(crate) fn ask_view(&mut self, at: usize) -> Result<bool, Broken> {
        if !self.world.offices[at].is_idle() {
            return Ok(false);
        }
        self.oracles.views.insert(at, View::default());
        for (part, command) in questions() {
            let asked = match part {
                Part::Bookings => {
                    Asked::AllBookings { known: self.world.offices[at].disk.held.clone() }
                }
                part => Asked::View(part),
            };
            self.ask(at, asked, command);
        }
        self.work(at)?;
        Ok(true)
    }

    /// Checks the state of a few random offices, and schedules the next such check.
    pub(crate) fn compare_some(&mut self) -> Result<(), Broken> {
        for _ in 0..3 {
            let at = self.world.rng.below(self.world.offices.len() as u64) as usize;
            self.ask_view(at)?;
            self.oracles.check_readers(&mut self.world, at)?;
        }
        if self.world.injects_faults && settled::applies(&self.world.scenario) {
            let uid = format!("event-{}", self.world.rng.below(self.world.scenario.clients.events));
            for at in 0..self.world.offices.len() {
                self.request(at, Asked::Reach, Command::Reach(Reach { policy: uid.clone() }))?;
            }
        }
        self.world.schedule_random(2 * SECOND, Happening::Compare);
        Ok(())
    }

    /// Asks offices whether all others have acknowledged their entries. A large network is sampled.
    pub(crate) fn ask_acknowledged(&mut self) -> Result<(), Broken> {
        self.oracles.acknowledged.clear();
        let stride = self.world.offices.len().div_ceil(64);
        for at in (0..self.world.offices.len()).step_by(stride) {
            if self.world.is_honest(at) && self.world.offices[at].is_in_use() {
                self.oracles.acknowledged.insert(at, Some("has not said what it knows".into()));
                self.ask(at, Asked::Acknowledged, Command::Status(Status));
                self.work(at)?;
            }
        }
        Ok(())
    }

    pub(crate) fn ask_calendar(&mut self, at: usize) -> Result<(), Broken> {
        self.oracles.calendars.insert(at, Calendar::default());
        let query = EventsQuery { limit: 1000, ..EventsQuery::default() };
        self.ask(at, Asked::Calendar(Part::Events), Command::Events(query));
        self.ask(
            at,
            Asked::Calendar(Part::Policies),
            Command::Policies(Policies { after: String::new(), proposed: false, approved: false }),
        );
        // One page of all bookings may omit the displaced and tentative ones, which decide a delivery's state.
        for state in [Some(BookingState::Displaced), Some(BookingState::Tentative), None] {
            let query = BookingsQuery { state, ..all_bookings(None) };
            self.ask(at, Asked::Calendar(Part::Bookings), Command::Bookings(query));
        }
        self.work(at)
    }
}
