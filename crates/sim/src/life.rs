//! The simulation's main loop. It passes each scheduled event (a [`Happening`]), and each response of an office, to the
//! module that handles it, and reports the offices' behavior to the oracles, which check the invariants.
//!
//! An office is identified by its index in `World::offices`, usually named `at`.
//!
//! [`Life`] owns the whole simulation, and each submodule adds the methods for one kind of actor. An actor sends a request
//! with a [`Purpose`], and `replied` gets that purpose back with the response. Any method returns [`Broken`] as soon as an
//! oracle finds a violation, which ends the run.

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

use fasti_core::RequestId;
use fasti_model::command::{Answer, Reply};

use crate::life::bookers::Bookers;
use crate::life::clients::Clients;
use crate::life::requests::{Purpose, Requests, brief};
use crate::oracles::promises::CompleteList;
use crate::oracles::views::ViewSection;
use crate::oracles::{Broken, Invariant, Oracles, settled};
use crate::world::{Happening, World};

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
            Happening::FrameArrives { from, to, epoch, frame } => {
                self.arrive(from, to, epoch, &frame)
            }
            Happening::Established { at, peer, epoch } => self.established(at, peer, epoch),
            Happening::Timeout { at, peer, epoch } => self.silence(at, peer, epoch),
            Happening::PeerGone { at, peer, epoch } => self.gone(at, peer, epoch),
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
            Happening::AttemptArrives(flight) => {
                let was_emptied = self.oracles.deliveries.was_restored(flight.subscription());
                self.world.attempt_arrives(*flight, was_emptied);
                Ok(())
            }
            Happening::OutcomeArrives { at, process, tried } => {
                self.receive_outcome(at, process, *tried)
            }
            Happening::Crash => self.crash_random_office(),
            Happening::Partition { planned } => {
                self.start_partition(planned);
                Ok(())
            }
            Happening::Heal { partition } => {
                self.world.partitions.remove(&partition);
                Ok(())
            }
            Happening::Garbage => self.send_garbage(),
            Happening::ClockJump => {
                self.jump_clock();
                Ok(())
            }
            Happening::Invite => self.invite(),
            Happening::RequestAdmission { newcomer } => self.request_admission(newcomer),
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
            Happening::UseRotatedKey { old, new } => self.use_rotated_key(old, new),
            Happening::Compare => self.compare_some(),
        }
    }

    /// Handles an office's response, according to the request that it answers.
    fn replied(&mut self, at: usize, request: RequestId, reply: Reply) -> Result<(), Broken> {
        let Some(purpose) = self.requests.take(request) else { return Ok(()) };
        let text = || format!("{purpose:?}: {}", brief(&reply));
        self.world.note(at, "answered", text().as_bytes(), text);

        match (purpose, reply) {
            (Purpose::Write { at: when, publishing }, Ok(Answer::Written(written))) => {
                if let Some(sent) = publishing {
                    self.oracles.publications.acknowledged(&self.world, at, sent, &written);
                }
                self.wrote(at, when, &written)?;
                self.clients.etags.insert(request, written.etag);
            }
            (Purpose::ReadBack { written }, reply) => self.read_back(at, written, reply)?,
            (Purpose::Conflicts, Ok(Answer::Conflicts(conflicts))) => {
                // A displaced booking is resolved by another booking, and not by a decision.
                let fields = conflicts
                    .into_iter()
                    .filter(|conflict| !conflict.path.starts_with("bookings/"));
                self.clients.conflicts = fields.collect();
            }
            (Purpose::Erase, Ok(Answer::Erased(view))) => {
                self.world.stats.erased += 1;
                let entry = (view.by.entry, view.by.office);
                self.oracles.claim_in_response(&self.world, at, std::iter::once(entry))?;
            }
            (Purpose::Erase, Err(_)) => {}
            (Purpose::Erasures, Ok(Answer::Erasures(all))) => {
                self.oracles.check_destroyed(&mut self.world, at, &all)?;
            }
            (
                purpose @ (Purpose::Invite { .. }
                | Purpose::Admit { .. }
                | Purpose::Remove
                | Purpose::Activate
                | Purpose::EditMember
                | Purpose::Succeed { .. }
                | Purpose::ReplaceKey { .. }),
                reply,
            ) => self.handle_membership_reply(at, purpose, reply)?,
            (Purpose::View(part), Ok(answer)) => {
                self.oracles.viewed(&mut self.world, at, part, answer)?;
            }
            (Purpose::AllBookings { known }, Ok(Answer::Bookings((bookings, more)))) => {
                let complete = (!more).then_some(CompleteList { known: &known, only: None });
                self.oracles.bookings_shown(&mut self.world, at, complete, &bookings)?;
                let answer = Answer::Bookings((bookings, more));
                self.oracles.viewed(&mut self.world, at, ViewSection::Bookings, answer)?;
            }
            (
                purpose @ (Purpose::Resource
                | Purpose::Book { .. }
                | Purpose::Invitation
                | Purpose::CancelBooking
                | Purpose::Bookings { .. }
                | Purpose::Decision),
                reply,
            ) => self.handle_booking_reply(at, purpose, reply)?,
            (Purpose::SignOff | Purpose::Report, reply) => {
                self.handle_compliance_reply(at, reply)?;
            }
            (Purpose::Reach, Ok(Answer::Reach(reach))) => {
                settled::check_reach(&self.world, at, &reach)?;
                self.oracles.note_reach(&self.world, at, reach);
            }
            (Purpose::Operation(operation), reply) => {
                self.handle_operator_reply(at, operation, reply)?;
            }
            (Purpose::Calendar(part), Ok(answer)) => self.oracles.note_calendar(at, part, answer),
            (Purpose::Acknowledged, Ok(Answer::Status(status))) => {
                self.oracles.note_acknowledged(&self.world, at, &status)?;
            }
            (_, Err(error)) => self.oracles.refused(&self.world, at, &error)?,
            (purpose, Ok(answer)) => {
                let detail = format!("office {at} answered {purpose:?} by {answer:?}");
                return Err(Broken::new(Invariant::AnsweredIsKept, detail));
            }
        }
        Ok(())
    }
}
