//! Builds the versions of an event that external systems get. Each is built at most once, and shared by all subscriptions.
//!
//! A policy has three: the working copy, the effective version and the last approved one. Each has *today's terms*, which include
//! the amendments that have begun. A policy's meeting or deadline has only one version.

use fasti_base::error::Object;
use fasti_events::parsed::Event;
use fasti_policy::timeline::Timeline;
use fasti_policy::{self as policy, amendments, parts};
use fasti_state::present::{Outlet, VersionKind, Versions, present};
use fasti_state::rules::effective;
use fasti_state::rules::record::PolicyRecord;

use super::{Current, presented};
use crate::interest::Interest;

impl Current<'_> {
    /// Fetches a version, without knowing which system it is for.
    pub(super) fn content_of(&self, version: VersionKind) -> Option<&Event> {
        match version {
            VersionKind::Working => Some(&self.working_copy),
            VersionKind::Effective => self.effective(),
            VersionKind::Approved => Some(self.approved()),
        }
    }

    /// Like [`Self::event_for`], without the labels and notes that calendars get.
    pub(crate) fn terms_for(&self, interest: Interest<'_>) -> &Event {
        let event = self.event_for(interest);
        let has_labels = interest.version() == VersionKind::Effective && event.policy().is_some();
        if has_labels { self.effective_terms() } else { event }
    }

    /// The effective version with today's terms, without labels and notes.
    pub(crate) fn effective_terms(&self) -> &Event {
        let Some(record) = &self.record else { return &self.working_copy };
        self.derived.effective_terms.get_or_init(|| {
            let content = effective::unlabeled(record);
            Event::new(with_todays_terms(record, &content, record.shown_timeline()))
        })
    }

    /// The effective version. A part or an ordinary event has no separate copy of it.
    fn effective(&self) -> Option<&Event> {
        let has_one_version = parts::is_part(&self.uid) || self.record.is_none();
        if has_one_version { Some(&self.working_copy) } else { self.in_calendars() }
    }

    /// The event as this office's calendars show it. `None` if they do not.
    pub(super) fn in_calendars(&self) -> Option<&Event> {
        let build = || {
            let versions = match self.own_record() {
                Some(record) => {
                    effective::with_working(effective::of_record(record), record.working().clone())
                }
                None => {
                    let copy = self.state.event(&self.uid)?;
                    effective::versions(self.state, copy)
                }
            };
            Some(Event::new(present(versions, Outlet::Agenda)?.into_object()))
        };
        self.derived.effective.get_or_init(build).as_ref()
    }

    /// The last approved content, even if it was revoked, or else a tombstone.
    pub(super) fn approved(&self) -> &Event {
        if self.is_current_part() && self.has_approval() {
            return &self.working_copy;
        }

        self.derived.approved.get_or_init(|| {
            let versions = self.own_record().and_then(|record| {
                let content = record.version(Outlet::ApprovedSubscriber)?;
                let today = with_todays_terms(record, content, record.timeline());
                Some(Versions::approved_only(&self.uid, today))
            });
            presented(&self.uid, versions, Outlet::ApprovedSubscriber)
        })
    }
}

/// A version with today's terms, ending before a successor starts at this office.
fn with_todays_terms(record: &PolicyRecord<'_>, content: &Object, timeline: &Timeline) -> Object {
    let mut event = amendments::on(content, record.today);
    if let Some(last) = timeline.cutoff(&record.scope.state.log.origin(), record.today) {
        policy::end_by(&mut event, last);
    }
    event
}
