//! Sends requests to offices, and remembers the purpose of each until its response arrives.
//!
//! Every simulated user and oracle goes through here. `at` is the index of an office in `World::offices`. The `Debug` form
//! of a [`Purpose`] is part of the trace, so renaming a variant changes every run's hash.

use std::collections::BTreeMap;

use fasti_base::ids::ResourceId;
use fasti_core::{Input, RequestId};
use fasti_model::command::{Answer, Call, Command, Reply};
use fasti_model::systems::{Start, SubscriptionId};
use fasti_replication::bodies::resource::Slot;

use crate::entries::Entries;
use crate::life::Life;
use crate::oracles::Broken;
use crate::oracles::published::Publishing;
use crate::oracles::views::ViewSection;

/// An operator's request about a subscription.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Subscribe {
        start: Start,
    },
    /// An edit of a subscription that changes no outstanding delivery.
    Edit,
    Unsubscribe,
    /// To stop waiting for peers after a restore.
    SkipCatchUp,
    /// A replay of this event.
    Event(SubscriptionId, String),
    /// A replay of the dead deliveries.
    Dead,
    /// A replay of all changes since this time.
    Since(SubscriptionId, i64),
    /// A list of the unconfirmed deliveries.
    List,
    /// An import of an edit that a user made in the system.
    Read,
}

/// The purpose of a request, which decides how its response is handled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A write that was requested at this time.
    Write { at: u64, publishing: Option<Publishing> },
    /// The event that was written by the request before.
    ReadBack { written: RequestId },
    /// The conflicts, to decide one.
    Conflicts,
    /// A ticket for this newcomer.
    Invite { newcomer: usize },
    /// A newcomer's admission.
    Admit { newcomer: usize },
    /// To add or edit a resource.
    Resource,
    /// To book these slots of a resource.
    Book { resource: ResourceId, slots: Vec<Slot> },
    /// To save an event that invites a resource, or no longer does.
    Invitation,
    /// To cancel an event's bookings.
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
    View(ViewSection),
    /// The status, to see whether all offices have acknowledged its entries.
    Acknowledged,
    /// The offices and systems that have an event.
    Reach,
    /// A part of the calendar, to compare with the systems' copies.
    Calendar(ViewSection),
    /// An operator's request about a subscription.
    Operation(Operation),
    /// An event to be erased.
    Erase,
    /// The list of erasures.
    Erasures,
    /// To remove a member.
    Remove,
    /// To activate a feature level.
    Activate,
    /// To change an office's role or name.
    EditMember,
    /// To rotate its own key.
    Succeed { old: usize, new: usize },
    /// To replace another office's key.
    ReplaceKey { old: usize, new: usize },
}

impl Purpose {
    /// Whether the user means every effect. These users revert, approve, rename and take over at random, to provoke conflicts.
    /// Any other request that needs a confirmation is a failure.
    fn confirms(&self) -> bool {
        matches!(
            self,
            Self::Write { .. } | Self::Decision | Self::Resource | Self::EditMember | Self::Erase
        )
    }
}

/// Requests that are not answered yet.
#[derive(Default)]
pub(crate) struct Requests {
    latest: RequestId,
    /// Each request's office and purpose.
    pending: BTreeMap<RequestId, (usize, Purpose)>,
}

impl Requests {
    /// Removes an answered request, and returns its purpose.
    pub(crate) fn take(&mut self, request: RequestId) -> Option<Purpose> {
        self.pending.remove(&request).map(|(_, purpose)| purpose)
    }

    /// Requests at a crashed office are never answered.
    pub(crate) fn forget(&mut self, at: usize) {
        self.pending.retain(|_, (office, _)| *office != at);
    }
}

impl Life {
    /// Queues a request for an office's next step. [`Life::replied`] gets the response. `None` if the office is down.
    pub(crate) fn ask(
        &mut self,
        at: usize,
        purpose: Purpose,
        command: Command,
    ) -> Option<RequestId> {
        let office = &mut self.world.offices[at];
        office.core.as_ref()?;
        let Requests { latest, pending } = &mut self.requests;
        *latest += 1;

        let call = Call::new(command);
        let call = if purpose.confirms() { call.confirmed() } else { call };
        pending.insert(*latest, (at, purpose));
        office.inbox.push(Input::Call(*latest, call));
        Some(*latest)
    }

    /// Like [`Self::ask`], but also traces the request and starts that step.
    pub(crate) fn request(
        &mut self,
        at: usize,
        purpose: Purpose,
        command: Command,
    ) -> Result<(), Broken> {
        let text = || format!("{command:?}");
        self.world.note(at, "asked", text().as_bytes(), text);
        self.ask(at, purpose, command);
        self.work(at)
    }
}

/// A short form of a response, for the trace.
pub(crate) fn brief(reply: &Reply) -> String {
    match reply {
        Ok(Answer::Status(status)) => format!("{:?}", status.frontier),
        Ok(Answer::Events((events, _))) => format!("{} events", events.len()),
        Ok(Answer::Bookings((bookings, _)) | Answer::Booked(bookings)) => {
            let states: Vec<_> =
                bookings.iter().map(|booking| (&booking.id, booking.state)).collect();
            format!("{states:?}")
        }
        Ok(Answer::Policies(all)) => format!("{} policies", all.len()),
        Ok(Answer::Report(_)) => "a report".into(),
        other => format!("{other:?}"),
    }
}
