//! Describes an event's changes for subscriptions' filters: their type, the office that made them, and their time.
//!
//! An [`Interest`] describes the external system that asks, including the version of a policy that it gets. The result depends
//! on that version. For example, Denver edits a policy that Boston wrote and had approved. Until that edit is approved too,
//! the last change is Denver's in the working copy, and Boston's in the approved version.
//!
//! A [`Transition`] is a start, update, end or cancellation in a policy's history.

use fasti_base::ids::OfficeId;
use fasti_base::mutation::{Mutation, is};
use fasti_model::systems::subscription::{Facts, Matches as _};
use fasti_policy::PolicyKind;
use fasti_replication::log::graph::Index;
use fasti_replication::notice::systems::Filter;
use fasti_state::present::{VersionKind, tombstone};
use fasti_state::rules::history;

use super::{Current, Transitions};
use crate::interest::Interest;
use crate::transitions::{self, Transition, is_canceled, kind_of};

impl Current<'_> {
    /// The facts that a subscription's filter is matched against.
    pub(crate) fn facts(&self, interest: Interest<'_>) -> Facts<'_> {
        // The stand-in for a private event does not name its calendar, so that comes from the working copy.
        let is_private = self.restricted.is_some() || self.is_kept_from_token(interest);
        let event = if is_private { &self.working_copy } else { self.event_for(interest) };
        // A tombstone has no calendar, and must not count as part of the default one.
        let is_tombstone = *event.object() == tombstone(&self.uid);
        let calendar = if is_tombstone { "" } else { event.calendar() };

        Facts {
            kind: self.kind_for(interest),
            calendar,
            office: self.office_for(interest.filter),
            roster: self.state.log.roster(),
            approved: self.was_approved,
            gone: self.is_gone,
            rooms: &self.rooms,
        }
    }

    /// Whether a filter, which may be another office's, selects the newest version.
    pub(crate) fn matches(&self, filter: &Filter) -> bool {
        filter.matches(&self.facts(Interest::anywhere(filter)))
    }

    /// The office that last edited the version that a filter selects. An approved version has no pending or rejected edit.
    fn office_for(&self, filter: &Filter) -> OfficeId {
        if !filter.approved || filter.offices.is_empty() || self.repeats_approved_version() {
            return self.last_editor;
        }
        let Some(decision) = self.last_decision() else { return self.last_editor };

        let graph = self.state.log.graph();
        let edits = history::edits(self.state, &self.source);
        let decided = edits.into_iter().rfind(|at| graph.is_ancestor(*at, &[decision]));
        decided.map_or(self.last_editor, |at| graph.author(at))
    }

    /// The type of the newest change, such as `policy_update`.
    pub(crate) fn kind_for(&self, interest: Interest<'_>) -> &'static str {
        let event = if self.repeats_approved_version() {
            &self.working_copy
        } else {
            self.event_for(interest)
        };
        let is_withdrawn = self.is_ended(interest);
        match kind_of(event) {
            _ if is_withdrawn && self.is_policy() => PolicyKind::Cancel.as_str(),
            Some(kind) => kind.as_str(),
            None if is_withdrawn || is_canceled(event) => "event_cancel",
            None => "event_update",
        }
    }

    /// Whether the filter may match an earlier change of this event and not the newest. For example, a filter for
    /// `policy_start` must select a policy that was started and then updated.
    pub(crate) fn tracks_history(&self, filter: &Filter) -> bool {
        let selects_changes = !filter.types.is_empty() || !filter.offices.is_empty();
        selects_changes && self.is_policy()
    }

    /// The transitions that match a filter. The history is read at most once.
    pub(crate) fn transitions<'b>(
        &'b self,
        interest: Interest<'b>,
    ) -> impl Iterator<Item = &'b Transition> {
        let Transitions { working, effective, approved } = &self.derived.transitions;
        let edits = working.get_or_init(|| transitions::of_edits(self.state, &self.uid));
        let all = match (&self.record, interest.version()) {
            (None, _) | (_, VersionKind::Working) => edits,
            (Some(record), VersionKind::Effective) => {
                effective.get_or_init(|| transitions::of_effective(record, &self.uid, edits))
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

    /// The event's first entry from this time on, by its author's clock, or else the end of the log.
    pub(crate) fn cursor_at(&self, time: i64) -> Index {
        let graph = self.state.log.graph();
        let entries = history::entries(self.state.calendars, &self.uid);
        entries.into_iter().find(|at| graph.node(*at).time >= time).unwrap_or_else(|| graph.len())
    }

    /// The time of the last edit or, for approved content, of a later decision.
    pub(crate) fn changed_at(&self, filter: &Filter) -> i64 {
        match self.state.calendars.approvals().last(&self.source) {
            Some(decision) if filter.approved => {
                self.state.log.graph().node(decision).time.max(self.last_edit_time)
            }
            _ => self.last_edit_time,
        }
    }

    /// Whether a new day may have changed a policy, because an amendment or a successor began.
    pub(crate) fn may_have_changed_without_entry(&self) -> bool {
        let Some(record) = &self.record else { return false };
        let timeline = record.shown_timeline();
        timeline.amended_on(self.state.calendars.today()).is_some()
            || !timeline.successors.is_empty()
    }

    /// The time of the last approval, withdrawal or supersession.
    pub(crate) fn decided_at(&self) -> Option<i64> {
        Some(self.state.log.graph().node(self.last_decision()?).time)
    }

    /// The time of the last change or decision, by its author's clock.
    pub(crate) fn changed_or_decided_at(&self, filter: &Filter) -> i64 {
        let changed = self.changed_at(filter);
        self.decided_at().map_or(changed, |decided| decided.max(changed))
    }

    /// The author's time of the last change to the version that a system gets, as a Unix time in microseconds.
    pub(crate) fn author_time(&self, interest: Interest<'_>) -> Option<i64> {
        if self.is_absent(interest) || self.is_masked(interest) {
            return None;
        }

        let graph = self.state.log.graph();
        let rules = self.state.calendars.documents().rules(graph);
        let time_of = |at| match is(Mutation::DeliverEntryTime) {
            true => graph.node(at).time.saturating_mul(1000),
            false => rules.authorship(at).time,
        };

        // Private details have no entries.
        let details = self.state.calendars.private().get(&self.uid);
        let private_time = details.map(|details| details.updated().saturating_mul(1000));
        self.last_changes(interest).into_iter().map(time_of).chain(private_time).max()
    }

    /// The last edits of the version that a system gets, or the decisions that ended it.
    fn last_changes(&self, interest: Interest<'_>) -> Vec<Index> {
        let graph = self.state.log.graph();
        let documents = self.state.calendars.documents();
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
        if has_all_edits || record.version_to_restore().is_none() {
            return documents.latest(graph, &self.source);
        }

        let adopted_edits = if record.lifecycle.was_approved() {
            let mut edits = history::edits(self.state, &self.source);
            edits.retain(|at| graph.is_ancestor(*at, &record.entries().adopted));
            edits
        } else {
            record.published_edits()
        };
        documents.rules(graph).heads(adopted_edits)
    }
}
