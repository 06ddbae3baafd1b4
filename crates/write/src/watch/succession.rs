//! Finds the predecessors and successors about which a command's effects on one policy need a warning.
//!
//! [`fasti_policy::effects::succession`] has the rules.

use std::collections::BTreeSet;

use fasti_base::warning::Warning;
use fasti_policy as policy;
use fasti_policy::effects::succession::OwnRoom;
use fasti_policy::effects::{Facts, differs, succession};
use fasti_state::State;
use fasti_state::rules::meeting_rooms::{base_uid, chosen};
use fasti_state::snapshot::Snapshot;

use super::snapshot;

/// A policy before and after a command.
pub(super) struct Act<'a> {
    pub(super) state: State<'a>,
    pub(super) uid: &'a str,
    pub(super) before: &'a Snapshot,
    pub(super) after: &'a Snapshot,
    /// Whether the command approved this policy.
    pub(super) is_approval: bool,
    /// Whether the command is about one of its successors.
    pub(super) is_predecessor: bool,
}

impl Act<'_> {
    pub(super) fn warnings(&self) -> Vec<Warning> {
        let before = &self.before.adopted;
        let after = &self.after.adopted;

        let mut warnings = self.on_cancellation(before, after);
        if warnings.is_empty()
            && let Some(pending) = &self.after.pending
        {
            let was_pending = self.before.pending.as_ref().unwrap_or(before);
            let possible = self.on_cancellation(was_pending, pending);
            warnings.extend(possible.iter().map(|warning| warning.prefixed("if approved, ")));
        }

        warnings.extend(self.on_return());
        if self.is_predecessor {
            warnings.extend(succession::on_ended_proposal(before, after));
            warnings.extend(self.on_takeover());
        }
        let is_superseded = !after.timeline.successors.is_empty();
        if self.is_approval && is_superseded && !differs(&before.content, &after.content) {
            warnings.extend(succession::on_unchanged_approval(after, self.state.calendars.today()));
        }
        warnings
    }

    /// Names the predecessors that do not return if the policy is canceled or revoked.
    fn on_cancellation(&self, before: &Facts, after: &Facts) -> Vec<Warning> {
        let today = self.state.calendars.today();
        if before.timeline.is_canceled(today) || !after.timeline.is_canceled(today) {
            return Vec::new();
        }

        let predecessors = self.state.calendars.approvals().predecessors(self.uid);
        let warning =
            |uid: &String| succession::on_cancellation(before, after, &self.adopted(uid)?, today);
        predecessors.filter_map(warning).collect()
    }

    /// Names the former successors that stay in force beside the policy.
    fn on_return(&self) -> Vec<Warning> {
        let before = &self.before.adopted;
        let after = &self.after.adopted;
        let is_kept = |id: &String| after.timeline.successors.iter().any(|later| later.id == *id);

        let former = before.timeline.successors.iter().map(|later| &later.id);
        let warning =
            |id: &String| succession::on_return(before, after, &self.adopted(&policy::uid(id))?);
        former.filter(|id| !is_kept(id)).filter_map(warning).collect()
    }

    /// Names the deadlines and the rooms that end where a successor takes over.
    fn on_takeover(&self) -> Vec<Warning> {
        let before = &self.before.adopted;
        let after = &self.after.adopted;
        let today = self.state.calendars.today();
        let uids = after.timeline.successors.iter().map(|later| policy::uid(&later.id));
        let successors: Vec<Facts> = uids.filter_map(|uid| self.adopted(&uid)).collect();

        let mut warnings = succession::on_lost_deadlines(before, after, &successors, today);
        for successor in &successors {
            warnings.extend(succession::on_dropped_room(before, after, successor, today));
            for room in self.rooms_not_chosen_for(&policy::uid(&successor.id)) {
                warnings
                    .extend(succession::on_released_room(before, after, successor, &room, today));
            }
        }
        warnings
    }

    /// The rooms that offices have chosen for this policy's meeting, and not for a successor's.
    fn rooms_not_chosen_for(&self, successor: &str) -> Vec<OwnRoom> {
        let roster = self.state.log.roster();
        let offices: BTreeSet<_> =
            roster.members().keys().map(|key| roster.identity(key)).collect();

        let mut rooms = Vec::new();
        for office in offices {
            let key = office.first_key();
            let kept = chosen(self.state, &base_uid(successor), &key);
            let own = chosen(self.state, &base_uid(self.uid), &key);
            for id in own.into_iter().filter(|id| !kept.contains(id)) {
                let Some(room) = self.state.calendars.bookings().register(&id) else { continue };
                let name = room.description().name.clone();
                rooms.push(OwnRoom {
                    id,
                    name,
                    office,
                    office_name: self.state.log.current_name(&key),
                });
            }
        }
        rooms
    }

    /// Another policy after the command.
    fn adopted(&self, uid: &str) -> Option<Facts> {
        Some(snapshot(self.state, uid, None)?.adopted)
    }
}
