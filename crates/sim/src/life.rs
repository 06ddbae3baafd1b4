//! The simulation's main loop. It passes each scheduled event (a [`Happening`]), and each response of an office, to the
//! module that handles it, and reports the offices' behavior to the oracles, which check the invariants.
//!
//! An office is identified by its index in `World::offices`, usually named `at`.

pub(crate) mod bookers;
pub(crate) mod clients;
mod compliance;
pub(crate) mod connections;
mod erasers;
pub(crate) mod faults;
pub(crate) mod forge;
pub(crate) mod liars;
pub(crate) mod members;
pub(crate) mod operators;
pub(crate) mod questions;
pub(crate) mod requests;
mod roles;
pub(crate) mod setup;
pub(crate) mod steps;

use fasti_core::{Answer, Reply, RequestId};

use crate::life::bookers::Bookers;
use crate::life::clients::Clients;
use crate::life::requests::{Asked, Requests, brief};
use crate::oracles::views::Part;
use crate::oracles::{Broken, Invariant, Oracles, settled};
use crate::world::{Happening, MILLISECOND, SECOND, World};

/// A running simulation: the world, the simulated users, and the oracles.
pub(crate) struct Life {
    pub(crate) world: World,
    pub(crate) oracles: Oracles,
    requests: Requests,
    clients: Clients,
    bookers: Bookers,
    /// The number of removals that were requested.
    removals: u64,
}

impl Life {
    pub(crate) fn new(world: World) -> Self {
        Self {
            world,
            oracles: Oracles::default(),
            requests: Requests::default(),
            clients: Clients::default(),
            bookers: Bookers::default(),
            removals: 0,
        }
    }

    /// Runs all events up to and including this time.
    pub(crate) fn run_until(&mut self, end: u64) -> Result<(), Broken> {
        while let Some(happening) = self.world.next(end) {
            self.happen(happening)?;
        }
        Ok(())
    }

    fn happen(&mut self, happening: Happening) -> Result<(), Broken> {
        match happening {
            Happening::Arrive { from, to, epoch, frame } => self.arrive(from, to, epoch, &frame),
            Happening::Established { at, peer, epoch } => self.established(at, peer, epoch),
            Happening::Silence { at, peer, epoch } => self.silence(at, peer, epoch),
            Happening::Gone { at, peer, epoch } => self.gone(at, peer, epoch),
            Happening::Dial { from, to } => self.dial(from, to),
            Happening::Durable { at, life } => self.durable(at, life),
            Happening::Due { at, life } => self.due(at, life),
            Happening::Restart { at } => self.open(at),
            Happening::Edit => self.edit(),
            Happening::Book => self.book(),
            Happening::Decide => self.decide(),
            Happening::SignOff => self.sign_off(),
            Happening::Erase => self.erase(),
            Happening::Operate => self.operate(),
            Happening::Arrives(flight) => {
                let was_emptied = self.oracles.deliveries.was_restored(flight.subscription());
                self.world.arrives(*flight, was_emptied);
                Ok(())
            }
            Happening::Heard { at, process, tried } => self.receive_outcome(at, process, *tried),
            Happening::Crash => self.crash_random_office(),
            Happening::Divide { planned } => {
                self.divide(planned);
                Ok(())
            }
            Happening::Heal { partition } => {
                self.world.partitions.remove(&partition);
                Ok(())
            }
            Happening::Garbage => self.garbage(),
            Happening::Jump => {
                self.jump();
                Ok(())
            }
            Happening::Invite => self.invite(),
            Happening::Knock { newcomer } => self.knock(newcomer),
            Happening::Equivocate => self.equivocate(),
            Happening::Lie => self.lie(),
            Happening::Drip { from, to, fetch } => {
                self.world.drip(from, to, fetch);
                Ok(())
            }
            Happening::Remove => self.remove_random_office(),
            Happening::EditMember => self.edit_member(),
            Happening::Rotate => self.rotate(),
            Happening::ReplaceKey => self.replace_key(),
            Happening::UseReplacement { old, new } => self.use_replacement(old, new),
            Happening::TakeOver { old, new } => self.take_over(old, new),
            Happening::Compare => self.compare_some(),
        }
    }

    /// Handles an office's response, according to the request that it answers.
    fn replied(&mut self, at: usize, request: RequestId, reply: Reply) -> Result<(), Broken> {
        let Some(asked) = self.requests.take(request) else { return Ok(()) };
        let text = || format!("{asked:?}: {}", brief(&reply));
        self.world.note(at, "answered", text().as_bytes(), text);
        match (asked, reply) {
            (Asked::Write { at: when, publishing }, Ok(Answer::Written(written))) => {
                if let Some(sent) = publishing {
                    self.oracles.publications.acknowledged(&self.world, at, sent, &written);
                }
                self.wrote(at, when, &written)?;
                self.clients.etags.insert(request, written.etag);
            }
            (Asked::ReadBack { written }, reply) => self.read_back(at, written, reply)?,
            (Asked::Conflicts, Ok(Answer::Conflicts(conflicts))) => {
                // A displaced booking is resolved by another booking, and not by a decision.
                let fields = conflicts
                    .into_iter()
                    .filter(|conflict| !conflict.path.starts_with("bookings/"));
                self.clients.conflicts = fields.collect();
            }
            (Asked::Invite { newcomer }, Ok(_)) => {
                let delay = self.world.scenario.faults.join_after_ms * MILLISECOND;
                self.world.after(delay, Happening::Knock { newcomer });
            }
            (Asked::Invite { .. }, Err(_)) => self.world.after(SECOND, Happening::Invite),
            (Asked::Erase, Ok(Answer::Erased(view))) => {
                self.world.stats.erased += 1;
                let entry = (view.by.entry, view.by.office);
                self.oracles.answered_for(&self.world, at, std::iter::once(entry))?;
            }
            (Asked::Erase, Err(_)) => {}
            (Asked::Erasures, Ok(Answer::Erasures(all))) => {
                self.oracles.check_destroyed(&mut self.world, at, &all)?;
            }
            (Asked::Activate, Ok(_)) => self.world.stats.activations += 1,
            (Asked::EditMember, Ok(_)) => self.world.stats.member_edits += 1,
            (Asked::Remove, Ok(_)) => self.world.stats.removals += 1,
            // The request was based on a list of members that may be outdated.
            (
                Asked::Remove | Asked::Activate | Asked::EditMember | Asked::ReplaceKey { .. },
                Err(_),
            ) => {}
            (Asked::ReplaceKey { old, new }, Ok(_)) => {
                // Until then the old key keeps writing, as a thief would.
                let delay = self.world.rng.below(3 * SECOND);
                self.world.after(delay, Happening::UseReplacement { old, new });
            }
            (Asked::Succeed { old, new }, Ok(_)) => {
                self.world.after(0, Happening::TakeOver { old, new });
            }
            (Asked::Succeed { .. }, Err(error)) => self.oracles.refused(&self.world, at, &error)?,
            (Asked::Admit { newcomer }, Ok(_)) => self.let_in(newcomer, at)?,
            (Asked::Admit { .. }, Err(_)) => {}
            (Asked::View(part), Ok(answer)) => {
                self.oracles.viewed(&mut self.world, at, part, answer)?;
            }
            (Asked::AllBookings { known }, Ok(Answer::Bookings((bookings, more)))) => {
                self.oracles.bookings_shown(
                    &mut self.world,
                    at,
                    (!more).then_some((&known, None)),
                    &bookings,
                )?;
                self.oracles.viewed(
                    &mut self.world,
                    at,
                    Part::Bookings,
                    Answer::Bookings((bookings, more)),
                )?;
            }
            (
                asked @ (Asked::Resource
                | Asked::Book { .. }
                | Asked::Invitation
                | Asked::CancelBooking
                | Asked::Bookings { .. }
                | Asked::Decision),
                reply,
            ) => self.handle_booking_reply(at, asked, reply)?,
            (Asked::SignOff | Asked::Report, reply) => self.handle_compliance_reply(at, reply)?,
            (Asked::Reach, Ok(Answer::Reach(reach))) => {
                settled::check_reach(&self.world, at, &reach)?;
                self.oracles.note_reach(&self.world, at, reach);
            }
            (Asked::Operation(operation), reply) => {
                self.handle_operator_reply(at, operation, reply)?;
            }
            (Asked::Calendar(part), Ok(answer)) => self.oracles.note_calendar(at, part, answer),
            (Asked::Acknowledged, Ok(Answer::Status(status))) => {
                self.oracles.note_acknowledged(&self.world, at, &status)?;
            }
            (_, Err(error)) => self.oracles.refused(&self.world, at, &error)?,
            (asked, Ok(answer)) => {
                let detail = format!("office {at} answered {asked:?} by {answer:?}");
                return Err(Broken::new(Invariant::AnsweredIsKept, detail));
            }
        }
        Ok(())
    }
}
