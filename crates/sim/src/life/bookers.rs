//! Simulated users who book and manage resources, and who decide on policies. They use few rooms and few hours, so that
//! their bookings collide. `oracles::promises` checks the results.
//!
//! The main loop calls [`Life::book`] and [`Life::decide`] at random intervals. Each picks an action by a draw, whose ranges
//! are its odds. `at` is the index of the office that gets the request.

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use fasti_calendar::ical;
use fasti_events::collection::Place;
use fasti_model::command::{
    Answer, ApprovalView, Approve, BookRequest, CancelBooking, Command, EditResource, NewResource,
    PolicyView, Propose, Reject, Reply, ResourceEdit, ResourceView, RetractProposal, Revoke, Save,
};
use fasti_replication::bodies::resource::{Description, ResourceKind, Slot, Terms};
use serde_json::json;

use crate::life::Life;
use crate::life::requests::Purpose;
use crate::oracles::promises::CompleteList;
use crate::oracles::views::all_bookings;
use crate::oracles::{Broken, Invariant};
use crate::world::{Happening, MILLISECOND};

/// The first day that is booked: in April 2024.
const FIRST_DAY: i64 = 1_712_000_000 / 86_400;
/// The number of days that are booked. The first office to book differs from day to day.
const DAYS: u64 = 3;

/// The users' knowledge of resources.
#[derive(Default)]
pub(crate) struct Bookers {
    /// The number of requests to add a resource.
    resources: u64,
    /// The resources in use, from the oldest, each with its owner when it was last seen.
    pub(super) known: Vec<(ResourceId, OfficeId)>,
    /// The addresses by which calendar apps invite them.
    addresses: BTreeMap<ResourceId, String>,
}

impl Life {
    /// At a random office, books a resource, cancels a booking, or changes a resource or its owner.
    pub(crate) fn book(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        self.world.schedule_random(
            self.world.scenario.clients.book_every_ms * MILLISECOND,
            Happening::Book,
        );
        let at = self.world.some_office();
        let wanted = self.world.scenario.clients.resources;
        let resource = self.world.rng.pick(&self.bookers.known).copied();
        let Some((resource, owner)) = resource else { return self.add_resource(at) };
        if (self.bookers.known.len() as u64) < wanted {
            return self.add_resource(at);
        }

        match self.world.rng.below(100) {
            0..3 => self.add_resource(at),
            3..45 => self.book_times(at, resource),
            45..60 => self.invite_resource(at, resource),
            60..75 => {
                let uid = self.booked_event();
                self.request(
                    at,
                    Purpose::CancelBooking,
                    Command::CancelBooking(CancelBooking { uid, resource: None }),
                )?;
                self.query_bookings(at, resource)
            }
            75..78 => {
                let terms = ResourceEdit {
                    capacity: Some(1 + self.world.rng.below(2) as u32),
                    after: Some(self.world.rng.below(2) as u32 * 900),
                    ..ResourceEdit::default()
                };
                self.edit_resource(at, resource, terms)
            }
            // The owner gives the resource away.
            78..83 => {
                let in_use = self.in_use();
                let is_owner =
                    |at: &usize| self.oracles.promises.is_key_of(owner, self.world.offices[*at].id);
                let at = in_use.into_iter().find(is_owner);
                self.transfer(at, resource)
            }
            // An admin reassigns it, whatever the owner does meanwhile.
            83..90 => {
                let admin = self.world.some_admin();
                self.transfer(admin, resource)
            }
            _ => self.query_bookings(at, resource),
        }
    }

    /// The offices that have started and still have their key.
    fn in_use(&self) -> Vec<usize> {
        let in_use = |at: &usize| self.world.offices[*at].is_in_use();
        (0..self.world.offices.len()).filter(in_use).collect()
    }

    fn add_resource(&mut self, at: usize) -> Result<(), Broken> {
        self.bookers.resources += 1;
        let in_use = self.in_use();
        let number = self.bookers.resources;
        let owner = self.world.rng.pick(&in_use).map(|at| self.world.offices[*at].id);
        let fits_two = self.world.rng.chance(0.3);
        let has_buffer = self.world.rng.chance(0.3);
        let description = Description {
            name: format!("Room {number}"),
            kind: ResourceKind::Room,
            terms: Terms {
                capacity: 1 + u32::from(fits_two),
                before: 0,
                after: u32::from(has_buffer) * 900,
            },
        };
        let new = NewResource { description, owner };
        self.request(at, Purpose::Resource, Command::AddResource(new))
    }

    /// The UID of an event to book for. Most are used only for bookings, but other users edit and cancel some.
    fn booked_event(&mut self) -> String {
        match self.world.rng.chance(0.8) {
            true => format!("booking-{}", self.world.rng.below(12)),
            false => format!("event-{}", self.world.rng.below(self.world.scenario.clients.events)),
        }
    }

    /// Books one or two slots of 30 to 120 minutes. They start on the hour, from 9:00 on.
    fn book_times(&mut self, at: usize, resource: ResourceId) -> Result<(), Broken> {
        let uid = self.booked_event();
        let count = 1 + self.world.rng.below(2);
        let mut slots: Vec<Slot> = (0..count)
            .map(|occurrence| {
                let day = FIRST_DAY + self.world.rng.below(DAYS) as i64;
                let hour = self.world.rng.below(self.world.scenario.clients.hours) as i64;
                let start = day * 86_400 + 9 * 3_600 + hour * 3_600;
                let end = start + 1_800 * (1 + self.world.rng.below(4) as i64);
                let occurrence = if occurrence == 0 { String::new() } else { "second".into() };
                Slot { start, end, occurrence }
            })
            .collect();
        slots.sort();

        let event = uid.starts_with("booking").then(|| {
            let event = json!({
                "@type": "Event", "title": uid, "start": "2024-04-01T09:00:00",
                "status": "confirmed",
            });
            event.as_object().cloned().unwrap_or_default()
        });
        let purpose = Purpose::Book { resource, slots: slots.clone() };
        let request = BookRequest { resource: resource.to_string(), uid, event, slots, zone: None };
        self.request(at, purpose, Command::Book(request))?;
        self.query_bookings(at, resource)
    }

    /// Saves an event as a calendar app does, with this resource as its only attendee, or with none.
    fn invite_resource(&mut self, at: usize, resource: ResourceId) -> Result<(), Broken> {
        let rng = &mut self.world.rng;
        // Some of these UIDs are also booked and canceled directly.
        let uid = format!("booking-{}", 8 + rng.below(12));
        let day = 1 + rng.below(DAYS);
        let hour = (9 + rng.below(self.world.scenario.clients.hours)) % 24;
        let minutes = 30 * (1 + rng.below(4));
        let address = match self.bookers.addresses.get(&resource) {
            Some(address) if rng.chance(0.85) => Some(address),
            _ => None,
        };
        let attendee =
            address.map(|address| format!("ATTENDEE:mailto:{address}\n")).unwrap_or_default();
        let text = format!(
            "BEGIN:VEVENT\nUID:{uid}\nDTSTART:202404{day:02}T{hour:02}0000Z\nDURATION:PT{minutes}M\n{attendee}END:VEVENT\n"
        );
        let event = ical::read(text.as_bytes()).events.remove(0).1;
        let place = Place { calendar: "default".into(), name: Place::name_of(&uid) };
        let save = Save { uid, event, place, condition: Condition::Always };
        self.request(at, Purpose::Invitation, Command::Save(save))?;
        self.query_bookings(at, resource)
    }

    /// Queries a resource's bookings at this office and at a random one.
    fn query_bookings(&mut self, at: usize, resource: ResourceId) -> Result<(), Broken> {
        let other = self.world.some_office();
        for at in [at, other] {
            let known = self.world.offices[at].disk.held.clone();
            let purpose = Purpose::Bookings { resource, known };
            self.ask(at, purpose, Command::Bookings(all_bookings(Some(resource))));
            self.work(at)?;
        }
        Ok(())
    }

    fn edit_resource(
        &mut self,
        at: usize,
        resource: ResourceId,
        edit: ResourceEdit,
    ) -> Result<(), Broken> {
        let command = Command::EditResource(EditResource { resource: resource.to_string(), edit });
        self.request(at, Purpose::Resource, command)
    }

    /// Gives a resource to a random office. `at` is its owner or an admin.
    fn transfer(&mut self, at: Option<usize>, resource: ResourceId) -> Result<(), Broken> {
        let to = self.world.rng.pick(&self.in_use()).map(|to| self.world.offices[*to].id);
        let Some(at) = at else { return Ok(()) };
        self.edit_resource(at, resource, ResourceEdit { owner: to, ..ResourceEdit::default() })
    }

    /// At a random office, proposes, approves, rejects or revokes a policy, or retracts its proposal.
    pub(crate) fn decide(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        self.world.schedule_random(
            self.world.scenario.clients.decide_every_ms * MILLISECOND,
            Happening::Decide,
        );
        let at = self.world.some_office();
        let events = self.world.scenario.clients.events;
        let policy = format!("P-{}", self.world.rng.below(events));
        let condition = Condition::Always;

        let command = match self.world.rng.below(10) {
            0..4 => Command::Propose(Propose { policy, condition }),
            4..8 => {
                let other = format!("P-{}", self.world.rng.below(events));
                let supersedes = match self.world.rng.chance(0.2) && other != policy {
                    true => vec![other],
                    false => Vec::new(),
                };
                Command::Approve(Approve { policy, supersedes, condition })
            }
            8 => Command::Reject(Reject { policy, reason: "Not yet".into(), condition }),
            _ if self.world.rng.chance(0.5) => RetractProposal { policy }.into(),
            _ => Revoke { policy }.into(),
        };
        self.request(at, Purpose::Decision, command)
    }

    /// Handles a response about a resource, a booking or a decision.
    pub(crate) fn handle_booking_reply(
        &mut self,
        at: usize,
        purpose: Purpose,
        reply: Reply,
    ) -> Result<(), Broken> {
        match (purpose, reply) {
            (Purpose::Resource, Ok(Answer::Resource(view))) => self.note_resource(at, &view),
            (Purpose::Book { resource, slots }, Ok(Answer::Booked(views))) => {
                self.world.stats.booked += 1;
                self.oracles.claim_in_response(
                    &self.world,
                    at,
                    views.iter().map(|view| (view.entry, view.office)),
                )?;
                self.oracles.bookings_shown(&mut self.world, at, None, &views)?;
                self.oracles.check_booked(&self.world, at, resource, &slots, &views)
            }
            (Purpose::Invitation, Ok(Answer::Written(written))) => {
                let entry = (written.entry, self.world.offices[at].id);
                self.oracles.claim_in_response(&self.world, at, std::iter::once(entry))
            }
            (Purpose::CancelBooking, Ok(Answer::Booked(views))) => {
                self.oracles.bookings_shown(&mut self.world, at, None, &views)?;
                self.oracles.check_cancelled(&self.world, at, &views)
            }
            (Purpose::Bookings { resource, known }, Ok(Answer::Bookings((bookings, more)))) => {
                let complete =
                    (!more).then_some(CompleteList { known: &known, only: Some(resource) });
                self.oracles.bookings_shown(&mut self.world, at, complete, &bookings)
            }
            (Purpose::Decision, Ok(Answer::Policy(view))) => {
                self.world.stats.decided += 1;
                let entries = signatures(&view);
                self.oracles.claim_in_response(&self.world, at, entries.into_iter())
            }
            (purpose, Err(error)) => self.check_refusal(at, &purpose, &error),
            (purpose, Ok(answer)) => {
                let detail = format!("office {at} answered {purpose:?} by {answer:?}");
                Err(Broken::new(Invariant::AnsweredIsKept, detail))
            }
        }
    }

    /// Remembers a resource and its owner. The oldest resources fall out of use, so that bookings keep colliding.
    fn note_resource(&mut self, at: usize, view: &ResourceView) -> Result<(), Broken> {
        self.bookers.addresses.insert(view.id, view.address.clone());
        let known = &mut self.bookers.known;
        match known.iter_mut().find(|(id, _)| *id == view.id) {
            Some((_, owner)) => *owner = view.owner.office,
            None => known.push((view.id, view.owner.office)),
        }
        let too_many = known.len().saturating_sub(self.world.scenario.clients.resources as usize);
        known.drain(..too_many);
        self.oracles.claim(&self.world, at, &[EntryHash(view.id.0)], "answered for")
    }

    /// Tolerates the errors of users who lack a permission, or whose resource is gone.
    fn check_refusal(
        &self,
        at: usize,
        purpose: &Purpose,
        error: &CommandError,
    ) -> Result<(), Broken> {
        match (purpose, error) {
            (Purpose::Resource, CommandError::Invalid { .. })
            | (
                Purpose::Resource
                | Purpose::Invitation
                | Purpose::CancelBooking
                | Purpose::Decision,
                CommandError::Only { .. } | CommandError::NotAllowed(_),
            ) => Ok(()),
            _ => self.oracles.refused(&self.world, at, error),
        }
    }
}

/// The entries that approve or propose a policy, with their authors.
fn signatures(view: &PolicyView) -> Vec<(EntryHash, OfficeId)> {
    let all = view.approved.iter().chain(&view.proposed);
    let all = all.flat_map(|ApprovalView { by, .. }| by);
    all.map(|by| (by.entry, by.office)).collect()
}
