//! An event's current state, as each external system gets it.
//!
//! A policy has three versions: the *working copy* with all edits, the *effective* one that calendars show, and the last
//! *approved* one. An [`Interest`] describes the system that asks. A system that must not have the event gets a *tombstone*, a
//! cancellation without content. One that may not read a private event gets a *stand-in*, which shows only the busy time.
//!
//! A subscription belongs to an [`Audience`], and [`Audience::version`] chooses its version. [`Current::visible_to`] checks whether
//! the system may have the event at all. [`Current::cached`] then fetches the chosen version, which is built once for all subscriptions.
//!
//! A *part* is a policy's meeting or deadline. It has no entries and only one version, which follows the effective policy.

use std::cell::OnceCell;

use fasti_base::error::Object;
use fasti_base::ids::{OfficeId, OfficeIdentity, ResourceId};
use fasti_base::mutation::{Mutation, is};
use fasti_events::parsed::Event;
use fasti_policy::timeline::Timeline;
use fasti_policy::{self as policy, PolicyKind, amendments, parts};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use jiff::civil::Date;

use super::finality;
use super::interest::Interest;
use super::row::Standing;
use super::transitions::{self, Transition, is_canceled, kind_of};
use crate::model::systems::subscription::Facts;
use crate::model::systems::subscription::Matches as _;
use crate::model::systems::{DeliveryState, Filter};
use crate::model::{PolicyStage, PolicyView};
use crate::state::CalendarState;
use crate::state::approvals::What;
use crate::state::calendars::dated::Notable;
use crate::state::calendars::people::EventPeople;
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::present::{
    Access, Audience, Presented, VersionKind, Versions, present, tombstone,
};
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::{conflicts, effective, history, meetings, room_status};

/// An event's current state, for any subscription.
pub(super) struct Current<'a> {
    pub(super) log: &'a Replica,
    pub(super) calendars: &'a CalendarState,
    pub(super) uid: String,
    /// The UID whose entries it comes from: for a policy's meeting or deadline, the policy's.
    pub(super) source: String,
    /// The working copy, with today's terms.
    pub(super) event: Event,
    /// `None` inside if the event is not in this office's calendars.
    effective: OnceCell<Option<Event>>,
    tombstone: OnceCell<Event>,
    restricted: Option<Restricted>,
    pub(super) state: DeliveryState,
    /// The state that the event would have if it were not canceled.
    pub(super) finality: DeliveryState,
    pub(super) awaits_booking: bool,
    /// The resources that it has booked, even if it released them since.
    rooms: Vec<ResourceId>,
    /// The event has no accepted edit: it was erased, or its author was removed.
    gone: bool,
    /// This node's office.
    own_office: OfficeIdentity,
    /// The office that edited it last.
    office: OfficeId,
    /// The time of that edit, by that office's clock.
    changed: i64,
    /// For a part, its policy's. `None` for an ordinary event without approvals.
    pub(super) record: Option<PolicyRecord<'a>>,
    /// The effective version with today's terms, without labels and notes.
    effective_terms: OnceCell<Event>,
    /// Whether the last edit changed nothing but the publication type.
    is_retyped: OnceCell<bool>,
    /// Whether the policy's meeting lacks its room.
    lacks_room: OnceCell<bool>,
    approved: OnceCell<Event>,
    /// Whether subscribers may have received an approval, even one that is void now.
    was_approved: bool,
    transitions: Transitions,
    /// Whether the subscription's system must drop the event, and gets none of its content.
    pub(super) is_recalled: bool,
}

/// A user's private event.
struct Restricted {
    people: EventPeople,
    /// What other users see of it. `None` if it is secret.
    stand_in: Option<Event>,
}

/// The history of each version.
#[derive(Default)]
struct Transitions {
    working: OnceCell<Vec<Transition>>,
    effective: OnceCell<Vec<Transition>>,
    approved: OnceCell<Vec<Transition>>,
}

impl<'a> Current<'a> {
    /// Reads an event. `finality` is its state unless it is canceled.
    pub(super) fn of(
        log: &'a Replica,
        calendars: &'a CalendarState,
        uid: &str,
        finality: DeliveryState,
    ) -> Self {
        let copy = calendars.event(log, uid);
        // A confidential event has no entries. An erased one can keep its private details for a while.
        let is_private = copy.is_some() && calendars.private().contains(uid);
        let source = effective::source(calendars, uid);
        let parent = (source != uid).then(|| calendars.event(log, &source)).flatten();
        let record = parent
            .as_ref()
            .or(copy.as_ref())
            .and_then(|copy| PolicyRecord::of_policy(log, calendars, copy));

        let restricted = restricted(calendars, uid, copy.as_ref());
        let mut event = presented(uid, copy.map(WorkingCopy::into_versions), Audience::Subscriber);
        if !amendments::all(event.object()).is_empty() {
            event = Event::new(amendments::on(event.object(), calendars.today()));
        }

        let was_approved = calendars.approvals().policy(&source).is_some_and(|policy| {
            policy.all.values().any(|statement| matches!(statement.what, What::Approved(_)))
        });
        let last = calendars.documents().latest(log.graph(), &source).pop();
        let office = last.map_or(log.office(), |at| log.graph().author(at));
        let changed = last.map_or(0, |at| log.graph().node(at).time);

        // A pending cancellation is not final: calendars still need to hear when the event settles.
        let is_over = is_canceled(&event)
            && record.as_ref().is_none_or(|record| record.entries().adopted.is_empty());
        let state = if is_over { DeliveryState::Cancelled } else { finality };
        let awaits_booking =
            state == DeliveryState::Tentative && finality::awaits_booking(calendars, uid);

        Self {
            log,
            calendars,
            uid: uid.to_owned(),
            source,
            effective: OnceCell::new(),
            tombstone: OnceCell::new(),
            restricted,
            rooms: calendars.bookings().of_event(uid).collect(),
            event,
            state,
            finality,
            awaits_booking,
            gone: last.is_none() && !is_private,
            own_office: log.origin(),
            office,
            changed,
            record,
            effective_terms: OnceCell::new(),
            is_retyped: OnceCell::new(),
            lacks_room: OnceCell::new(),
            transitions: Transitions::default(),
            is_recalled: false,
            approved: OnceCell::new(),
            was_approved,
        }
    }

    /// The facts that a subscription's filter is matched against.
    pub(super) fn facts(&self, interest: Interest<'_>) -> Facts<'_> {
        // A stand-in does not name its calendar.
        let is_private = self.restricted.is_some() || self.is_kept_from_token(interest);
        let event = if is_private { &self.event } else { self.event_for(interest) };
        // Nor does a tombstone, which must not count as part of the default calendar.
        let calendar = (*event.object() != tombstone(&self.uid)).then(|| event.calendar());
        Facts {
            kind: self.kind_for(interest),
            calendar: calendar.unwrap_or_default(),
            office: self.office_for(interest.filter),
            roster: self.log.roster(),
            approved: self.was_approved,
            gone: self.gone,
            rooms: &self.rooms,
        }
    }

    /// Whether a filter of any office selects the newest version.
    pub(super) fn matches(&self, filter: &Filter) -> bool {
        filter.matches(&self.facts(Interest::anywhere(filter)))
    }

    /// The office that last edited the version that a filter selects. An approved version has no pending or rejected edit.
    fn office_for(&self, filter: &Filter) -> OfficeId {
        if !filter.approved || filter.offices.is_empty() || self.repeats_approved_version() {
            return self.office;
        }
        let Some(decision) = self.last_decision() else { return self.office };

        let graph = self.log.graph();
        let edits = history::edits(self.log, self.calendars, &self.source);
        let decided = edits.into_iter().rfind(|at| graph.is_ancestor(*at, &[decision]));
        decided.map_or(self.office, |at| graph.author(at))
    }

    /// A publication that changes no field needs no approval, so its type and office apply to the approved version too.
    pub(super) fn repeats_approved_version(&self) -> bool {
        self.is_approved_as_is() && self.is_retyped()
    }

    /// The type of the newest version.
    pub(super) fn kind_for(&self, interest: Interest<'_>) -> &'static str {
        let event =
            if self.repeats_approved_version() { &self.event } else { self.event_for(interest) };
        let is_withdrawn = self.is_ended(interest);
        match kind_of(event) {
            _ if is_withdrawn && self.is_policy() => PolicyKind::Cancel.as_str(),
            Some(kind) => kind.as_str(),
            None if is_withdrawn || is_canceled(event) => "event_cancel",
            None => "event_update",
        }
    }

    /// Whether the filter may match an earlier version of this event and not the newest.
    pub(super) fn tracks_history(&self, filter: &Filter) -> bool {
        let selects_changes = !filter.types.is_empty() || !filter.offices.is_empty();
        selects_changes && self.is_policy()
    }

    /// The transitions that match a filter. The history is read at most once.
    pub(super) fn transitions<'b>(
        &'b self,
        interest: Interest<'b>,
    ) -> impl Iterator<Item = &'b Transition> {
        let Transitions { working, effective, approved } = &self.transitions;
        let edits =
            working.get_or_init(|| transitions::of_edits(self.log, self.calendars, &self.uid));
        let all = match (&self.record, interest.version()) {
            (None, _) | (_, VersionKind::Working) => edits,
            (Some(record), VersionKind::Effective) => {
                effective.get_or_init(|| transitions::of_effective(record, edits))
            }
            (Some(record), VersionKind::Approved) => {
                approved.get_or_init(|| transitions::of_decisions(record, edits))
            }
        };

        let facts = self.facts(interest);
        all.iter().filter(move |found| {
            interest.filter.matches(&Facts {
                kind: found.kind.as_str(),
                office: found.office,
                ..facts
            })
        })
    }

    /// The last approval, withdrawal or supersession.
    pub(super) fn last_decision(&self) -> Option<Index> {
        let mut said = self.record.as_ref()?.statements.said.iter();
        let last = said.rfind(|(_, said)| {
            matches!(said.what, What::Approved(_) | What::Withdrawn | What::Superseded(_))
        });
        last.map(|(at, _)| *at)
    }

    /// The time of the last edit or, for approved content, of a later decision.
    pub(super) fn changed_at(&self, filter: &Filter) -> i64 {
        match self.calendars.approvals().last(&self.source) {
            Some(decision) if filter.approved => {
                self.log.graph().node(decision).time.max(self.changed)
            }
            _ => self.changed,
        }
    }

    /// The author's time of the last change to the version that a system gets, as a Unix time in microseconds.
    pub(super) fn author_time(&self, interest: Interest<'_>) -> Option<i64> {
        if self.is_absent(interest) || self.is_masked(interest) {
            return None;
        }

        let graph = self.log.graph();
        let rules = self.calendars.documents().rules(graph);
        let time_of = |at| match is(Mutation::DeliverEntryTime) {
            true => graph.node(at).time.saturating_mul(1000),
            false => rules.authorship(at).time,
        };

        // Private details have no entries.
        let details = self.calendars.private().get(&self.uid);
        let private_time = details.map(|details| details.updated().saturating_mul(1000));
        self.last_changes(interest).into_iter().map(time_of).chain(private_time).max()
    }

    /// The last edits of the version that a system gets, or the decisions that ended it.
    fn last_changes(&self, interest: Interest<'_>) -> Vec<Index> {
        let graph = self.log.graph();
        let documents = self.calendars.documents();
        let Some(record) = &self.record else { return documents.latest(graph, &self.source) };

        let has_all_edits = self.delivers_working_copy(interest);
        let has_ended = if has_all_edits {
            record.lifecycle.is_withdrawn()
        } else {
            record.lifecycle.shows_revocation()
        };
        if has_ended {
            return Vec::from_iter(&record.statements.decisions | &record.statements.rejections);
        }
        if has_all_edits || record.protected().is_none() {
            return documents.latest(graph, &self.source);
        }

        let adopted_edits = if record.lifecycle.was_approved() {
            let mut edits = history::edits(self.log, self.calendars, &self.source);
            edits.retain(|at| graph.is_ancestor(*at, &record.entries().adopted));
            edits
        } else {
            record.published_edits()
        };
        documents.rules(graph).heads(adopted_edits)
    }

    /// The cursor that selects the event's entries from this time on, by their authors' clocks.
    pub(super) fn cursor_at(&self, time: i64) -> Index {
        let graph = self.log.graph();
        let entries = history::entries(self.calendars, &self.uid);
        entries.into_iter().find(|at| graph.node(*at).time >= time).unwrap_or_else(|| graph.len())
    }

    /// Whether the working copy equals the approved version.
    pub(super) fn is_approved_as_is(&self) -> bool {
        let approved = self.record.as_ref().filter(|record| record.lifecycle.was_approved());
        let Some(entries) = approved.map(PolicyRecord::entries) else { return false };
        !entries.adopted.is_empty() && entries.adopted == entries.working
    }

    /// Whether the last publication changed no field.
    pub(super) fn is_retyped(&self) -> bool {
        *self.is_retyped.get_or_init(|| {
            let last = self.calendars.documents().latest(self.log.graph(), &self.uid).pop();
            self.rooms.is_empty() && last.is_some_and(|at| history::only_sets_type(self.log, at))
        })
    }

    /// Whether it is a policy, or another event with approvals.
    pub(super) fn has_versions(&self) -> bool {
        self.calendars.needs_receipts(&self.uid)
    }

    /// Whether a system must drop the event, although the working copy may not be canceled.
    pub(super) fn is_ended(&self, interest: Interest<'_>) -> bool {
        self.is_absent(interest) || self.standing(interest).is_some_and(Standing::is_ended)
    }

    /// The timeline that a system follows. `None` for the working copy, and for a part, which has its own days.
    fn followed(&self, interest: Interest<'_>) -> Option<&Timeline> {
        let record = self.own_record()?;
        match interest.version() {
            VersionKind::Working => None,
            VersionKind::Effective => Some(record.shown_timeline()),
            VersionKind::Approved => record.lifecycle.was_approved().then(|| record.timeline()),
        }
    }

    /// The policy's last day at this office before a successor starts, in the version that a system gets.
    pub(super) fn cutoff(&self, interest: Interest<'_>) -> Option<Date> {
        self.followed(interest)?.cutoff(&self.own_office, self.calendars.today())
    }

    /// `None` for a part.
    pub(super) fn own_record(&self) -> Option<&PolicyRecord<'a>> {
        if self.has_parent() { None } else { self.record.as_ref() }
    }

    /// Whether it is a part that its policy still has.
    fn has_parent(&self) -> bool {
        self.source != self.uid
    }

    /// Even a subscriber to the working copy gets the parts of the effective version.
    fn delivers_working_copy(&self, interest: Interest<'_>) -> bool {
        interest.gets_working_copy() && !self.has_parent()
    }

    /// The approval status, if the policy has one.
    pub(super) fn review(&self) -> Option<&PolicyView> {
        self.record.as_ref()?.reviewed()
    }

    /// Why the version that a system gets does not simply apply. `None` if it does.
    pub(super) fn standing(&self, interest: Interest<'_>) -> Option<Standing> {
        if interest.gets_working_copy() {
            // The plain format has no `approval` that could tell of a revocation.
            let is_revoked =
                self.own_record().is_some_and(|record| record.lifecycle.is_withdrawn());
            return (is_revoked && interest.is_plain).then_some(Standing::Cancelled);
        }

        let Some(event) = self.visible_to(interest) else { return Some(Standing::NotApplicable) };
        let lacks_approval = interest.version() == VersionKind::Approved && !self.has_approval();
        let is_canceled = is_canceled(event) || lacks_approval;
        let is_proposal =
            self.record.as_ref().is_some_and(|record| record.lifecycle.shows_proposal());

        // A payroll system must drop a superseded policy, but a calendar keeps the days on which it did bind.
        let needs_todays_standing = interest.subscription.is_some() && !interest.is_calendar;
        let timeline =
            if is_canceled || needs_todays_standing { self.followed(interest) } else { None };
        let today = self.calendars.today();

        match timeline.map(|timeline| timeline.nearest_standing(&self.own_office, today)) {
            Some(policy::Standing::Superseded) => Some(Standing::Superseded),
            Some(policy::Standing::Suspended) => Some(Standing::Suspended),
            _ if is_canceled => Some(Standing::Cancelled),
            _ if is_proposal => Some(Standing::Proposed),
            _ => None,
        }
    }

    /// Whether the policy first reaches this office later than its publication: as a former draft or proposal, or by
    /// an amendment.
    pub(super) fn arrives_late(&self, interest: Interest<'_>) -> bool {
        let is_added_later = self
            .timeline(interest)
            .is_some_and(|timeline| !timeline.covers(&self.own_office, timeline.first));
        let waited_for_approval = interest.omits_proposals && self.has_approval();
        is_added_later || waited_for_approval || self.began_as_draft()
    }

    fn began_as_draft(&self) -> bool {
        self.calendars.dated().notable(&self.uid).values().any(|edit| *edit == Notable::Draft)
    }

    /// The timeline of the version that a system gets.
    pub(super) fn timeline(&self, interest: Interest<'_>) -> Option<&Timeline> {
        match interest.version() {
            VersionKind::Working => self.record.as_ref().map(PolicyRecord::working_timeline),
            VersionKind::Effective | VersionKind::Approved => self.followed(interest),
        }
    }

    /// The version that a system gets, or a tombstone if it must not have the event.
    pub(super) fn event_for(&self, interest: Interest<'_>) -> &Event {
        self.visible_to(interest)
            .unwrap_or_else(|| self.tombstone.get_or_init(|| Event::new(tombstone(&self.uid))))
    }

    /// Like [`Self::event_for`], without the labels and notes that calendars get.
    pub(super) fn terms_for(&self, interest: Interest<'_>) -> &Event {
        let event = self.event_for(interest);
        let has_labels = interest.version() == VersionKind::Effective && event.policy().is_some();
        if has_labels { self.effective_terms() } else { event }
    }

    /// The effective version with today's terms, without labels and notes.
    pub(super) fn effective_terms(&self) -> &Event {
        let Some(record) = &self.record else { return &self.event };
        self.effective_terms.get_or_init(|| {
            let content = effective::unlabeled(record);
            Event::new(with_todays_terms(record, &content, record.shown_timeline()))
        })
    }

    /// The effective version. A part or an ordinary event has no separate copy of it.
    fn effective(&self) -> Option<&Event> {
        let has_one_version = parts::is_part(&self.uid) || self.record.is_none();
        if has_one_version { Some(&self.event) } else { self.in_calendars() }
    }

    /// The event as this office's calendars show it. `None` if they do not.
    fn in_calendars(&self) -> Option<&Event> {
        let build = || {
            let versions = match self.own_record() {
                Some(record) => {
                    effective::with_working(effective::of_record(record), record.working().clone())
                }
                None => {
                    let copy = self.calendars.event(self.log, &self.uid)?;
                    effective::versions(self.log, self.calendars, copy)
                }
            };
            Some(Event::new(present(versions, Audience::Agenda)?.into_object()))
        };
        self.effective.get_or_init(build).as_ref()
    }

    /// The last approved content, even if it was revoked, or else a tombstone.
    fn approved(&self) -> &Event {
        if self.has_parent() && self.has_approval() {
            return &self.event;
        }

        self.approved.get_or_init(|| {
            let versions = self.own_record().and_then(|record| {
                let content = record.version(Audience::ApprovedSubscriber)?;
                let today = with_todays_terms(record, content, record.timeline());
                Some(Versions::approved_only(&self.uid, today))
            });
            presented(&self.uid, versions, Audience::ApprovedSubscriber)
        })
    }

    /// Whether an approval is in effect.
    pub(super) fn has_approval(&self) -> bool {
        let Some(record) = &self.record else { return false };
        if self.has_parent() {
            // The meetings before a revocation did take place.
            record.lifecycle.was_approved()
        } else {
            record.stage() == PolicyStage::Approved
        }
    }

    /// Whether the event is for other offices, or is a part that its policy no longer has. Only
    /// systems that received it earlier need to know.
    pub(super) fn is_absent(&self, interest: Interest<'_>) -> bool {
        self.visible_to(interest).is_none()
    }

    /// Whether the audiences of both the working copy and the effective version leave out an office.
    pub(super) fn skips(&self, origin: &OfficeIdentity) -> bool {
        self.record.as_ref().is_some_and(|record| {
            let timelines = [record.working_timeline(), record.shown_timeline()];
            !timelines.iter().any(|timeline| timeline.covers_nearest(origin, record.today))
        })
    }

    /// A token's subscription gets no private event, whatever its options and the office's settings.
    fn is_kept_from_token(&self, interest: Interest<'_>) -> bool {
        // Approved content comes from the log, so it has no private details.
        interest.has_token
            && !interest.filter.approved
            && self.calendars.private().contains(&self.uid)
    }

    /// Whether the subscription may not read a user's private event.
    pub(super) fn is_masked(&self, interest: Interest<'_>) -> bool {
        let Some(restricted) = &self.restricted else { return false };
        let Some(subscription) = interest.subscription else { return false };
        !interest.filter.approved && !meetings::shares_with(&restricted.people, subscription)
    }

    /// Applies a system's access to its audience's version. `None` if it must not have the event.
    fn visible_to(&self, interest: Interest<'_>) -> Option<&Event> {
        if self.is_withheld(interest) {
            return None;
        }
        if self.is_masked(interest) {
            return self.restricted.as_ref()?.stand_in.as_ref();
        }

        // No system gets a meeting that this office's calendars lack.
        if parts::is_part(&self.uid) && self.in_calendars().is_none() {
            return None;
        }

        self.cached(interest.audience().version())
    }

    /// Fetches a version, without knowing which system it is for.
    fn cached(&self, version: VersionKind) -> Option<&Event> {
        match version {
            VersionKind::Working => Some(&self.event),
            VersionKind::Effective => self.effective(),
            VersionKind::Approved => Some(self.approved()),
        }
    }

    fn is_withheld(&self, interest: Interest<'_>) -> bool {
        self.is_recalled
            || parts::is_sign_off(&self.uid)
            || self.is_unadopted(interest)
            || self.is_for_other_offices(interest)
            || self.is_kept_from_token(interest)
    }

    /// Whether the policy is a draft, or a first proposal that the subscription omits, even a rejected one.
    pub(super) fn is_unadopted(&self, interest: Interest<'_>) -> bool {
        let Some(PolicyRecord { lifecycle, .. }) = &self.record else { return false };
        if lifecycle.is_hidden() {
            return true;
        }

        // Only the working copy has the new proposal of a revoked policy.
        let is_new_proposal = lifecycle.awaits_readoption() && self.delivers_working_copy(interest);
        let is_proposal = is_new_proposal || !lifecycle.was_adopted();
        is_proposal && interest.omits_proposals
    }

    /// Whether this office is outside the policy's audience.
    fn is_for_other_offices(&self, interest: Interest<'_>) -> bool {
        if interest.subscription.is_none() || self.has_parent() {
            return false;
        }
        let Some(timeline) = self.timeline(interest) else { return false };

        // If an amendment drops Denver from July on, its systems lose the policy then, but its calendars keep the earlier days.
        if interest.is_calendar {
            !timeline.ever_covers(&self.own_office)
        } else {
            !timeline.covers_nearest(&self.own_office, self.calendars.today())
        }
    }

    /// A room's calendar sees an event as canceled when the event releases the room.
    pub(super) fn state_for(&self, interest: Interest<'_>) -> DeliveryState {
        let room = interest.filter.room.filter(|room| self.rooms.contains(room));
        let has_left = room.is_some_and(|id| !self.calendars.bookings().is_booked(&id, &self.uid));
        if has_left || self.is_ended(interest) || is_canceled(self.event_for(interest)) {
            DeliveryState::Cancelled
        } else {
            self.finality
        }
    }

    /// Whether a policy's delivery says that its meeting lacks its room. Calendars get a label on the meeting instead.
    pub(super) fn reports_missing_room(&self, interest: Interest<'_>) -> bool {
        if self.own_record().is_none() || interest.is_calendar {
            return false;
        }
        let lacks_room = self
            .lacks_room
            .get_or_init(|| room_status::meeting_lacks_room(self.log, self.calendars, &self.uid));
        *lacks_room && !self.is_ended(interest)
    }

    pub(super) fn is_policy(&self) -> bool {
        kind_of(&self.event).or_else(|| kind_of(self.approved())).is_some()
    }

    /// A change that only awaits approval does not count: `approval.changed` reports it.
    pub(super) fn has_conflict(&self) -> bool {
        self.finality == DeliveryState::Displaced
            || self.review().is_some_and(|view| view.disputed)
            || conflicts::has_conflicting_edits(self.log, self.calendars, &self.uid)
    }
}

/// A version with today's terms, ending before a successor starts at this office.
fn with_todays_terms(record: &PolicyRecord<'_>, content: &Object, timeline: &Timeline) -> Object {
    let mut event = amendments::on(content, record.today);
    if let Some(last) = timeline.cutoff(&record.scope.log.origin(), record.today) {
        policy::end_by(&mut event, last);
    }
    event
}

/// `None` unless the event is private to a user.
fn restricted(
    calendars: &CalendarState,
    uid: &str,
    copy: Option<&WorkingCopy>,
) -> Option<Restricted> {
    let people = meetings::restricted(calendars, uid)?;
    let access = if people.is_secret == Some(true) { Access::None } else { Access::Busy };

    let versions = copy.map(|copy| copy.clone().into_versions().with_access(access));
    let busy = versions.and_then(|versions| present(versions, Audience::Subscriber));
    Some(Restricted { people, stand_in: busy.map(|busy| Event::new(busy.into_object())) })
}

/// The version that an audience sees, or else a tombstone.
fn presented(uid: &str, versions: Option<Versions>, audience: Audience) -> Event {
    let presented = versions.and_then(|versions| present(versions, audience));
    Event::new(presented.map_or_else(|| tombstone(uid), Presented::into_object))
}
