//! Queries offices for the state that the oracles check.
//!
//! These functions only send the requests, and `Life::replied` passes the responses to the oracles. `at` is an office's
//! index. `ask` queues a request, and `work` lets the office handle all queued ones in one step.

use fasti_booking::BookingState;
use fasti_model::command::{BookingsQuery, Command, EventsQuery, Policies, Reach, Status, Version};

use crate::life::Life;
use crate::life::requests::Purpose;
use crate::oracles::delivered::Calendar;
use crate::oracles::views::{View, ViewSection, all_bookings, questions};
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
            let purpose = match part {
                ViewSection::Bookings => {
                    Purpose::AllBookings { known: self.world.offices[at].disk.held.clone() }
                }
                part => Purpose::View(part),
            };
            self.ask(at, purpose, command);
        }
        self.work(at)?;
        Ok(true)
    }

    /// Checks the state of a few random offices, and schedules the next such check.
    pub(crate) fn compare_some(&mut self) -> Result<(), Broken> {
        for _ in 0..3 {
            let at = self.world.some_office();
            self.ask_view(at)?;
            self.oracles.check_readers(&mut self.world, at)?;
        }
        if self.world.injects_faults && settled::applies(&self.world.scenario) {
            let uid = format!("event-{}", self.world.rng.below(self.world.scenario.clients.events));
            for at in 0..self.world.offices.len() {
                self.request(at, Purpose::Reach, Command::Reach(Reach { policy: uid.clone() }))?;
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
                self.ask(at, Purpose::Acknowledged, Command::Status(Status));
                self.work(at)?;
            }
        }
        Ok(())
    }

    /// Queries an office's events, policies and bookings, to compare them with its external systems' copies.
    pub(crate) fn ask_calendar(&mut self, at: usize) -> Result<(), Broken> {
        self.oracles.calendars.insert(at, Calendar::default());
        let query =
            EventsQuery { limit: 1000, version: Version::Working, ..EventsQuery::default() };
        self.ask(at, Purpose::Calendar(ViewSection::Events), Command::Events(query));
        self.ask(
            at,
            Purpose::Calendar(ViewSection::Policies),
            Command::Policies(Policies { after: String::new(), proposed: false, approved: false }),
        );
        // One page of all bookings may omit the displaced and tentative ones, which decide a delivery's state.
        for state in [Some(BookingState::Displaced), Some(BookingState::Tentative), None] {
            let query = BookingsQuery { state, ..all_bookings(None) };
            self.ask(at, Purpose::Calendar(ViewSection::Bookings), Command::Bookings(query));
        }
        self.work(at)
    }
}
