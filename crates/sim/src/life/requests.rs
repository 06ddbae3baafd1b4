//! Requests to offices: what was asked, until it is answered.

use std::collections::BTreeMap;

use fasti_core::outbox::{Start, SubscriptionId};
use fasti_core::resource::Slot;
use fasti_core::{Answer, Command, Input, Reply, RequestId, ResourceId};

use crate::entries::Entries;
use crate::life::Life;
use crate::oracles::Broken;
use crate::oracles::published::Publishing;
use crate::oracles::views::Part;

/// What an operator asked for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Subscribe {
        start: Start,
    },
    /// Something that changes nothing of what is owed.
    Edit,
    Unsubscribe,
    /// To stop waiting for peers after a restore.
    SkipCatchUp,
    /// This event.
    Event(SubscriptionId, String),
    /// What was given up.
    Dead,
    /// What was changed since then.
    Since(SubscriptionId, i64),
    /// What is not confirmed.
    List,
    /// Somebody wrote something at the system.
    Read,
}

/// What was asked, to know what the answer is good for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Asked {
    /// A write, at this moment.
    Write { at: u64, publishing: Option<Publishing> },
    /// The event that was written by the request before.
    ReadBack { written: RequestId },
    /// The conflicts, to decide one.
    Conflicts,
    /// A ticket for this newcomer.
    Invite { newcomer: usize },
    /// To be let in.
    Admit { newcomer: usize },
    /// A resource to be there, or different.
    Resource,
    /// These times of a resource.
    Book { resource: ResourceId, slots: Vec<Slot> },
    /// An event that invites a resource, or does so no more.
    Invitation,
    /// That nothing is booked any more.
    CancelBooking,
    /// The bookings of a resource, when the office held these entries.
    Bookings { resource: ResourceId, known: Entries },
    /// A policy to be proposed, approved or withdrawn.
    Decision,
    /// A policy to be signed off.
    SignOff,
    /// A report on all policies.
    Report,
    /// All bookings, for an oracle, when the office held these entries.
    AllBookings { known: Entries },
    /// For an oracle.
    View(Part),
    /// Whether it knows that all hold all.
    Acknowledged,
    /// How far an event has come, as far as it knows.
    Reach,
    /// Part of the calendar, for what systems must have.
    Calendar(Part),
    /// Something about external systems.
    Operation(Operation),
    /// An event to be erased.
    Erase,
    /// What was erased.
    Erasures,
    /// Somebody's membership to end.
    Remove,
    /// To activate a feature level.
    Activate,
    /// To change an office's role or name.
    EditMember,
    /// To be succeeded by a new key.
    Succeed { old: usize, new: usize },
    /// To replace another office's key.
    ReplaceKey { old: usize, new: usize },
}

/// Requests that are not answered yet.
#[derive(Default)]
pub(crate) struct Requests {
    latest: RequestId,
    /// At which office, and what was asked.
    asked: BTreeMap<RequestId, (usize, Asked)>,
}

impl Requests {
    /// What the request was that is answered now.
    pub(crate) fn take(&mut self, request: RequestId) -> Option<Asked> {
        self.asked.remove(&request).map(|it| it.1)
    }

    /// Requests at a crashed office are never answered.
    pub(crate) fn forget(&mut self, at: usize) {
        self.asked.retain(|_, (office, _)| *office != at);
    }
}

impl Life {
    /// Puts a request to an office, which takes it with its next step; what became of it comes to [`Life::replied`].
    pub(crate) fn ask(&mut self, at: usize, asked: Asked, command: Command) -> Option<RequestId> {
        let office = &mut self.world.offices[at];
        office.core.as_ref()?;
        let Requests { latest, asked: all } = &mut self.requests;
        *latest += 1;
        all.insert(*latest, (at, asked));
        office.inbox.push(Input::Command(*latest, command));
        Some(*latest)
    }

    /// The same at once, and for the trace.
    pub(crate) fn request(
        &mut self,
        at: usize,
        asked: Asked,
        command: Command,
    ) -> Result<(), Broken> {
        let text = || format!("{command:?}");
        self.world.note(at, "asked", text().as_bytes(), text);
        self.ask(at, asked, command);
        self.work(at)
    }
}

/// An answer, for the trace.
pub(crate) fn brief(reply: &Reply) -> String {
    match reply {
        Ok(Answer::Status(status)) => format!("{:?}", status.frontier),
        Ok(Answer::Events((events, _))) => format!("{} events", events.len()),
        Ok(Answer::Bookings((bookings, _)) | Answer::Booked(bookings)) => {
            let states: Vec<_> = bookings.iter().map(|it| (&it.id, it.state)).collect();
            format!("{states:?}")
        }
        Ok(Answer::Policies(all)) => format!("{} policies", all.len()),
        Ok(Answer::Report(_)) => "a report".into(),
        other => format!("{other:?}"),
    }
}
