//! [`Current`] is an event's present state, read once and then compared with each subscription or sent to it.
//!
//! This file reads the event, and has the facts that are the same for all external systems. The answers that depend on a
//! system take its [`Interest`], and are in the submodules:
//!
//! - `access`: whether the system may have the event.
//! - `content`: the version that it gets.
//! - `standing`: whether that version still applies.
//! - `changes`: the type, office and time of that version's changes, for filters.
//!
//! A system can get a policy's working copy, its effective version or its last approved one. A policy's meeting or deadline has
//! no entries and only one version, which follows the effective policy.

mod access;
mod changes;
mod content;
mod standing;

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

use fasti_base::ids::{OfficeId, OfficeIdentity, ResourceId};
use fasti_events::parsed::Event;
use fasti_model::decisions::StatementKind;
use fasti_model::systems::DeliveryState;
use fasti_model::{PolicyStage, PolicyView};
use fasti_policy::amendments;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::calendars::people::EventPeople;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::present::{Access, Outlet, Presented, VersionKind, Versions, present, tombstone};
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{conflicts, effective, history, meetings};

use crate::finality;
use crate::interest::Interest;
use crate::transitions::{Transition, is_canceled, kind_of};

/// An event's current state, for any subscription.
pub(crate) struct Current<'a> {
    pub(crate) state: State<'a>,
    pub(crate) uid: String,
    /// The UID whose entries it comes from: for a policy's meeting or deadline, the policy's.
    pub(crate) source: String,
    /// The working copy, with today's terms.
    pub(crate) working_copy: Event,
    pub(crate) derived: Derived,
    tombstone: OnceCell<Event>,
    /// `None` unless the event is private, and the office has not shared all such events.
    restricted: Option<Restricted>,
    /// `Cancelled` for a canceled event, and otherwise its `finality`.
    pub(crate) delivery_state: DeliveryState,
    /// Whether the event is tentative, settled or displaced, even if it is canceled.
    pub(crate) finality: DeliveryState,
    /// Whether it is tentative, and one of its bookings is undecided.
    pub(crate) awaits_booking: bool,
    /// The resources that it has booked, even if it released them since.
    rooms: Vec<ResourceId>,
    /// The event has no accepted edit: it was erased, or its author was removed.
    is_gone: bool,
    /// This node's office.
    own_office: OfficeIdentity,
    /// The office that edited it last.
    last_editor: OfficeId,
    /// The time of that edit, by that office's clock.
    last_edit_time: i64,
    /// The policy's versions and approvers' decisions. A part has its policy's record. `None` for an ordinary event
    /// without approvals.
    pub(crate) record: Option<PolicyRecord<'a>>,
    /// Whether the policy's meeting lacks its room.
    lacks_room: OnceCell<bool>,
    /// Whether subscribers may have received an approval, even one that is void now.
    was_approved: bool,
    /// Whether the subscription's system must drop the event, and gets none of its content.
    pub(crate) is_recalled: bool,
}

/// The parts that are computed on first use, from the event's entries and the day alone. A later step may reuse a policy's.
#[derive(Debug, Default)]
pub(crate) struct Derived {
    /// The version that calendars show. `None` inside if the event is not in this office's calendars.
    effective: OnceCell<Option<Event>>,
    /// The effective version with today's terms, without labels and notes.
    effective_terms: OnceCell<Event>,
    /// The last approved content, or else a tombstone.
    approved: OnceCell<Event>,
    /// Whether the last edit changed nothing but the publication type.
    only_sets_type: OnceCell<bool>,
    transitions: Transitions,
    /// The results of `revision::content`, by version and by whether the policy has ended.
    pub(crate) content_digests: RefCell<BTreeMap<(VersionKind, bool), [u8; 32]>>,
}

/// A user's private event.
struct Restricted {
    people: EventPeople,
    /// What other users see of it. `None` if it is secret.
    stand_in: Option<Event>,
}

/// The history of each version.
#[derive(Debug, Default)]
struct Transitions {
    working: OnceCell<Vec<Transition>>,
    effective: OnceCell<Vec<Transition>>,
    approved: OnceCell<Vec<Transition>>,
}

impl<'a> Current<'a> {
    /// Reads an event. `finality` is its state unless it is canceled.
    pub(crate) fn of(state: State<'a>, uid: &str, finality: DeliveryState) -> Self {
        Self::reusing(state, uid, finality, |_| None, Derived::default())
    }

    /// Like [`Self::of`], for an event whose working copy is already loaded. It must not be a policy's part.
    pub(crate) fn of_copy(state: State<'a>, copy: WorkingCopy, finality: DeliveryState) -> Self {
        let uid = copy.uid.clone();
        let record = PolicyRecord::of_policy(state, &copy);
        Self::new(state, &uid, uid.clone(), Some(copy), record, finality)
    }

    /// Like [`Self::of`], with the results of an earlier read. `cached_record` looks up a policy's record by its UID.
    pub(crate) fn reusing(
        state: State<'a>,
        uid: &str,
        finality: DeliveryState,
        cached_record: impl FnOnce(&str) -> Option<PolicyRecord<'a>>,
        derived: Derived,
    ) -> Self {
        let source = effective::source(state.calendars, uid);
        let (copy, record) = match cached_record(&source) {
            Some(record) if source == uid => (Some(record.working().clone()), Some(record)),
            Some(record) => (state.event(uid), Some(record)),
            None => read_copy_and_record(state, uid, &source),
        };
        Self { derived, ..Self::new(state, uid, source, copy, record, finality) }
    }

    fn new(
        state: State<'a>,
        uid: &str,
        source: String,
        copy: Option<WorkingCopy>,
        record: Option<PolicyRecord<'a>>,
        finality: DeliveryState,
    ) -> Self {
        let State { log, calendars } = state;
        // A confidential event has no entries. An erased one can keep its private details for a while.
        let is_private = copy.is_some() && calendars.private().contains(uid);

        let restricted = restricted(state, uid, copy.as_ref());
        let mut event = presented(uid, copy.map(WorkingCopy::into_versions), Outlet::Subscriber);
        if !amendments::all(event.object()).is_empty() {
            event = Event::new(amendments::on(event.object(), calendars.today()));
        }

        let was_approved = calendars.approvals().policy(&source).is_some_and(|policy| {
            policy
                .all
                .values()
                .any(|statement| matches!(statement.kind, StatementKind::Approved(_)))
        });
        let last = calendars.documents().latest(log.graph(), &source).pop();
        let last_editor = last.map_or(log.office(), |at| log.graph().author(at));
        let last_edit_time = last.map_or(0, |at| log.graph().node(at).time);

        // A pending cancellation is not final: calendars still need to hear when the event settles.
        let is_over = is_canceled(&event)
            && record.as_ref().is_none_or(|record| record.entries().adopted.is_empty());
        let delivery_state = if is_over { DeliveryState::Cancelled } else { finality };
        let awaits_booking =
            delivery_state == DeliveryState::Tentative && finality::awaits_booking(state, uid);

        Self {
            state,
            uid: uid.to_owned(),
            source,
            derived: Derived::default(),
            tombstone: OnceCell::new(),
            restricted,
            rooms: calendars.bookings().of_event(uid).collect(),
            working_copy: event,
            delivery_state,
            finality,
            awaits_booking,
            is_gone: last.is_none() && !is_private,
            own_office: log.origin(),
            last_editor,
            last_edit_time,
            record,
            lacks_room: OnceCell::new(),
            is_recalled: false,
            was_approved,
        }
    }

    /// Whether the last publication repeats the approved version's content. It needs no approval, so its type and
    /// office apply to the approved version too.
    pub(crate) fn repeats_approved_version(&self) -> bool {
        self.is_approved_as_is() && self.is_retyped()
    }

    /// The last approval, withdrawal or supersession.
    pub(crate) fn last_decision(&self) -> Option<Index> {
        let mut statements = self.record.as_ref()?.statements.accepted.iter();
        let last = statements.rfind(|(_, statement)| {
            matches!(
                statement.kind,
                StatementKind::Approved(_) | StatementKind::Revoked | StatementKind::Superseded(_)
            )
        });
        last.map(|(at, _)| *at)
    }

    /// Whether the working copy equals the approved version.
    pub(crate) fn is_approved_as_is(&self) -> bool {
        let approved = self.record.as_ref().filter(|record| record.lifecycle.was_approved());
        let Some(entries) = approved.map(PolicyRecord::entries) else { return false };
        !entries.adopted.is_empty() && entries.adopted == entries.working
    }

    /// Whether the last publication changed no field but the type, as a `policy_end` that repeats the known last day.
    pub(crate) fn is_retyped(&self) -> bool {
        let only_sets_type = || {
            let last =
                self.state.calendars.documents().latest(self.state.log.graph(), &self.uid).pop();
            last.is_some_and(|at| history::only_sets_type(self.state.log, at))
        };
        self.rooms.is_empty() && *self.derived.only_sets_type.get_or_init(only_sets_type)
    }

    /// Whether it is a policy, or another event with approvals.
    pub(crate) fn has_versions(&self) -> bool {
        self.state.calendars.needs_receipts(&self.uid)
    }

    /// The record of the event itself. `None` for a part, which only borrows its policy's.
    pub(crate) fn own_record(&self) -> Option<&PolicyRecord<'a>> {
        if self.is_current_part() { None } else { self.record.as_ref() }
    }

    /// Whether it is a part that its policy still has.
    fn is_current_part(&self) -> bool {
        self.source != self.uid
    }

    /// Whether a system gets this event with all pending edits. It never does for a part, which follows the effective version.
    fn delivers_working_copy(&self, interest: Interest<'_>) -> bool {
        interest.gets_working_copy() && !self.is_current_part()
    }

    /// The approval status, if the policy has one.
    pub(crate) fn review(&self) -> Option<&PolicyView> {
        self.record.as_ref()?.reviewed()
    }

    /// Whether an approval is in effect.
    pub(crate) fn has_approval(&self) -> bool {
        let Some(record) = &self.record else { return false };
        if self.is_current_part() {
            // The meetings before a revocation did take place.
            record.lifecycle.was_approved()
        } else {
            record.stage() == PolicyStage::Approved
        }
    }

    /// Whether the working copy or the approved version is a policy.
    pub(crate) fn is_policy(&self) -> bool {
        kind_of(&self.working_copy).or_else(|| kind_of(self.approved())).is_some()
    }

    /// Whether a booking is displaced, approvers disagree, or edits clash. A change that only awaits approval does not count,
    /// because a delivery reports it as `approval.changed`.
    pub(crate) fn has_conflict(&self) -> bool {
        self.finality == DeliveryState::Displaced
            || self.review().is_some_and(|view| view.disputed)
            || conflicts::has_conflicting_edits(self.state, &self.uid)
    }
}

/// An event's working copy, and the record of its `source`.
fn read_copy_and_record<'a>(
    state: State<'a>,
    uid: &str,
    source: &str,
) -> (Option<WorkingCopy>, Option<PolicyRecord<'a>>) {
    let copy = state.event(uid);
    let parent = if source == uid { None } else { state.event(source) };
    let policy = parent.as_ref().or(copy.as_ref());
    let record = policy.and_then(|policy| PolicyRecord::of_policy(state, policy));
    (copy, record)
}

/// `None` unless the event is private, and the office has not shared all such events.
fn restricted(state: State<'_>, uid: &str, copy: Option<&WorkingCopy>) -> Option<Restricted> {
    let people = meetings::people_if_private(state, uid)?;
    let access = if people.is_secret == Some(true) { Access::None } else { Access::Busy };

    let versions = copy.map(|copy| copy.clone().into_versions().with_access(access));
    let busy = versions.and_then(|versions| present(versions, Outlet::Subscriber));
    Some(Restricted { people, stand_in: busy.map(|busy| Event::new(busy.into_object())) })
}

/// The version that an outlet sees, or else a tombstone.
fn presented(uid: &str, versions: Option<Versions>, outlet: Outlet) -> Event {
    let presented = versions.and_then(|versions| present(versions, outlet));
    Event::new(presented.map_or_else(|| tombstone(uid), Presented::into_object))
}
