//! Decides whether an external system may have an event. An [`Interest`] describes that system.
//!
//! | The event is | Example | The system gets |
//! |---|---|---|
//! | *withheld* | A draft, or a policy for other offices | A tombstone: a cancellation without content |
//! | *masked* | A private event | A stand-in with only the busy time, or a tombstone if the event is secret |
//! | neither | A published policy | The version that its subscription asks for |
//!
//! An event for which a system gets a tombstone is *absent* there.

use fasti_base::ids::OfficeIdentity;
use fasti_events::parsed::Event;
use fasti_policy::parts;
use fasti_state::present::tombstone;
use fasti_state::rules::meetings;
use fasti_state::rules::record::PolicyRecord;

use super::Current;
use crate::interest::Interest;

impl Current<'_> {
    /// The version that a system gets, or a tombstone if it must not have the event.
    pub(crate) fn event_for(&self, interest: Interest<'_>) -> &Event {
        self.visible_to(interest)
            .unwrap_or_else(|| self.tombstone.get_or_init(|| Event::new(tombstone(&self.uid))))
    }

    /// Whether the event is for other offices, or is a part that its policy no longer has. Only
    /// systems that received it earlier need to know.
    pub(crate) fn is_absent(&self, interest: Interest<'_>) -> bool {
        self.visible_to(interest).is_none()
    }

    /// Applies a system's access to its audience's version. `None` if it must not have the event.
    pub(super) fn visible_to(&self, interest: Interest<'_>) -> Option<&Event> {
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

        self.content_of(interest.outlet().version())
    }

    /// Whether a system must get nothing of the event, not even a stand-in.
    fn is_withheld(&self, interest: Interest<'_>) -> bool {
        self.is_recalled
            || parts::is_sign_off(&self.uid)
            || self.is_unadopted(interest)
            || self.is_for_other_offices(interest)
            || self.is_kept_from_token(interest)
    }

    /// Whether the policy is a draft, or a first proposal that the subscription omits, even a rejected one.
    pub(crate) fn is_unadopted(&self, interest: Interest<'_>) -> bool {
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
        if interest.subscription.is_none() || self.is_current_part() {
            return false;
        }
        let Some(timeline) = self.timeline(interest) else { return false };

        // If an amendment drops Denver from July on, its systems lose the policy then, but its calendars keep the earlier days.
        if interest.is_calendar {
            !timeline.ever_covers(&self.own_office)
        } else {
            !timeline.covers_nearest(&self.own_office, self.state.calendars.today())
        }
    }

    /// Whether the event is private and an API token manages the subscription. It then gets nothing, whatever its options
    /// and the office's settings.
    pub(super) fn is_kept_from_token(&self, interest: Interest<'_>) -> bool {
        // Approved content comes from the log, so it has no private details.
        interest.has_token
            && !interest.filter.approved
            && self.state.calendars.private().contains(&self.uid)
    }

    /// Whether the subscription may not read a private event.
    pub(crate) fn is_masked(&self, interest: Interest<'_>) -> bool {
        let Some(restricted) = &self.restricted else { return false };
        let Some(subscription) = interest.subscription else { return false };
        !interest.filter.approved && !meetings::shares_with(&restricted.people, subscription)
    }

    /// Whether the audiences of both the working copy and the effective version leave out an office.
    pub(crate) fn skips(&self, origin: &OfficeIdentity) -> bool {
        self.record.as_ref().is_some_and(|record| {
            let timelines = [record.working_timeline(), record.shown_timeline()];
            !timelines.iter().any(|timeline| timeline.covers_nearest(origin, record.today))
        })
    }
}
