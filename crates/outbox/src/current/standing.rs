//! Decides whether an event still applies at this office, as one external system sees it.
//!
//! An [`Interest`] describes that system, including its version of a policy: the working copy, the effective one that calendars
//! show, or the approved one. A version's [`Timeline`] has its days, audience, amendments and successors. The result can differ
//! between systems. For example, an unapproved cancellation ends the working copy, but not the approved version.

use fasti_model::systems::DeliveryState;
use fasti_policy as policy;
use fasti_policy::timeline::Timeline;
use fasti_state::calendars::dated::Notable;
use fasti_state::present::VersionKind;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::room_status;
use jiff::civil::Date;

use super::Current;
use crate::interest::Interest;
use crate::row::NotBinding;
use crate::transitions::is_canceled;

impl Current<'_> {
    /// The state in a system's delivery. A room's calendar sees an event as canceled when the event releases the room.
    pub(crate) fn state_for(&self, interest: Interest<'_>) -> DeliveryState {
        let room = interest.filter.room.filter(|room| self.rooms.contains(room));
        let has_left =
            room.is_some_and(|id| !self.state.calendars.bookings().is_booked(&id, &self.uid));
        if has_left || self.is_ended(interest) || is_canceled(self.event_for(interest)) {
            DeliveryState::Cancelled
        } else {
            self.finality
        }
    }

    /// Whether a system must drop the event, although the working copy may not be canceled.
    pub(crate) fn is_ended(&self, interest: Interest<'_>) -> bool {
        self.is_absent(interest) || self.standing(interest).is_some_and(NotBinding::is_ended)
    }

    /// Why the version that a system gets does not bind this office. `None` if nothing speaks against it.
    pub(crate) fn standing(&self, interest: Interest<'_>) -> Option<NotBinding> {
        if interest.gets_working_copy() {
            // The plain format has no `approval` that could tell of a revocation.
            let is_revoked =
                self.own_record().is_some_and(|record| record.lifecycle.is_withdrawn());
            return (is_revoked && interest.is_plain).then_some(NotBinding::Cancelled);
        }

        let Some(event) = self.visible_to(interest) else { return Some(NotBinding::NotApplicable) };
        let lacks_approval = interest.version() == VersionKind::Approved && !self.has_approval();
        let is_canceled = is_canceled(event) || lacks_approval;
        let is_proposal =
            self.record.as_ref().is_some_and(|record| record.lifecycle.shows_proposal());

        // A payroll system must drop a superseded policy, but a calendar keeps the days on which it did bind.
        let needs_todays_standing = interest.subscription.is_some() && !interest.is_calendar;
        let timeline = if is_canceled || needs_todays_standing {
            self.followed_timeline(interest)
        } else {
            None
        };
        let today = self.state.calendars.today();

        match timeline.map(|timeline| timeline.nearest_standing(&self.own_office, today)) {
            Some(policy::Standing::Superseded) => Some(NotBinding::Superseded),
            Some(policy::Standing::Suspended) => Some(NotBinding::Suspended),
            _ if is_canceled => Some(NotBinding::Cancelled),
            _ if is_proposal => Some(NotBinding::Proposed),
            _ => None,
        }
    }

    /// For the working copy: the adopted stay or successor that applies here today. It changes none of the copy's fields.
    pub(crate) fn overruling(&self, interest: Interest<'_>) -> Option<NotBinding> {
        if !interest.gets_working_copy() || self.is_ended(interest) {
            return None;
        }
        let timeline = self.own_record()?.shown_timeline();
        match timeline.nearest_standing(&self.own_office, self.state.calendars.today()) {
            policy::Standing::Superseded => Some(NotBinding::Superseded),
            policy::Standing::Suspended => Some(NotBinding::Suspended),
            _ => None,
        }
    }

    /// The timeline of the version that a system gets.
    pub(crate) fn timeline(&self, interest: Interest<'_>) -> Option<&Timeline> {
        match interest.version() {
            VersionKind::Working => self.record.as_ref().map(PolicyRecord::working_timeline),
            VersionKind::Effective | VersionKind::Approved => self.followed_timeline(interest),
        }
    }

    /// The timeline that a system follows. `None` for the working copy, and for a part, which has its own days.
    fn followed_timeline(&self, interest: Interest<'_>) -> Option<&Timeline> {
        let record = self.own_record()?;
        match interest.version() {
            VersionKind::Working => None,
            VersionKind::Effective => Some(record.shown_timeline()),
            VersionKind::Approved => record.lifecycle.was_approved().then(|| record.timeline()),
        }
    }

    /// The policy's last day at this office before a successor starts, in the version that a system gets.
    pub(crate) fn cutoff(&self, interest: Interest<'_>) -> Option<Date> {
        self.followed_timeline(interest)?.cutoff(&self.own_office, self.state.calendars.today())
    }

    /// Whether the policy first reaches this office later than its publication: as a former draft or proposal, or by
    /// an amendment.
    pub(crate) fn arrives_late(&self, interest: Interest<'_>) -> bool {
        let is_added_later = self
            .timeline(interest)
            .is_some_and(|timeline| !timeline.covers(&self.own_office, timeline.first));
        let waited_for_approval = interest.omits_proposals && self.has_approval();
        is_added_later || waited_for_approval || self.began_as_draft()
    }

    fn began_as_draft(&self) -> bool {
        self.state.calendars.dated().notable(&self.uid).values().any(|edit| *edit == Notable::Draft)
    }

    /// Whether a policy's delivery says that its meeting lacks its room. Calendars get a label on the meeting instead.
    pub(crate) fn reports_missing_room(&self, interest: Interest<'_>) -> bool {
        if self.own_record().is_none() || interest.is_calendar {
            return false;
        }
        let lacks_room =
            self.lacks_room.get_or_init(|| room_status::meeting_lacks_room(self.state, &self.uid));
        *lacks_room && !self.is_ended(interest)
    }
}
