//! Applies an edit from an external system, as far as that system may change the event.
//!
//! An [`ImportEdit`] has the system's copy of an event twice: `before` is the last version that both sides shared, and `event` is
//! the new one. Not every difference is a user's edit. For example, Denver and Boston sync the same calendar. When Boston writes
//! a new title there, Denver sees a changed copy, but must not record that title as another edit.
//!
//! The caller runs [`Sender::prepare`], [`Sender::apply`] and [`Sender::leave_notes`] in that order, in one transaction. The
//! rules for each field are in the `import` handler.
//!
//! Edit notes are needed because a calendar's user sees no response.

use std::sync::Arc;

use fasti_base::error::CommandError;
use fasti_base::ids::Incarnation;
use fasti_model::command::{ImportEdit, Observation};
use fasti_model::systems::{Subscription, TargetKind};
use fasti_state::rules::meetings;
use fasti_write::handlers::ended_conflicts;
use fasti_write::handlers::external::import::{self, Imported, Role};
use fasti_write::handlers::meetings::app_splits;
use fasti_write::transaction::Transaction;

use crate::dispatch::Dispatcher;

/// The system from which an edit comes.
pub(super) struct Sender<'a> {
    subscription: &'a Subscription,
    /// The facts about the copy that only the system's connector knows.
    observed: &'a Observation,
    /// Whose calendar it is in this event: an organizer's or a team's, a room's, or an invitee's. Or else it is a feed or a mailbox.
    role: Role,
    /// Whether it has only the event's stand-in, and so must not change the event.
    pub(super) has_stand_in: bool,
    pub(super) is_feed: bool,
}

/// The facts about an edit that must be found before it is applied.
pub(super) struct Findings {
    /// Whether the copy's only change is a delivery from another office, which syncs the same calendar.
    is_other_offices_write: bool,
    /// The reason to undo a user's edit of a field that the system stores only in part.
    undo_reason: Option<&'static str>,
    /// Whether the system needs the event again, whatever the import changes.
    pub(super) must_redeliver: bool,
    /// Whether this office wrote the copy and has lost its record of that, as after a restore.
    pub(super) is_forgotten: bool,
    /// Whether the organizer's copy replaces a version that came from invitees' copies.
    overrules_invitees: bool,
}

impl<'a> Sender<'a> {
    /// `default_role` applies unless the calendar is a room's or an invitee's.
    pub(super) fn new(
        node: &Dispatcher<'_>,
        subscription: &'a Subscription,
        observed: &'a Observation,
        edit: &ImportEdit,
        default_role: Role,
    ) -> Self {
        // A feed gets no deliveries, so it has the original of an imported event, even under a new name.
        let is_feed = subscription.target.kind() == Some(TargetKind::Feed);
        let has_original = is_feed && !node.calendars.people().of(&edit.uid).sources.is_empty();
        let has_stand_in =
            !has_original && meetings::is_edit_of_stand_in(node.state(), subscription, edit);
        let role = match (edit.owner.invitee(), subscription.filter.room) {
            (Some(_), _) => Role::Invitee,
            (None, Some(_)) => Role::Room,
            (None, None) => default_role,
        };
        Self { subscription, observed, role, has_stand_in, is_feed }
    }

    /// The organizer's synced calendar, if the copy is a room's invitation. That books on behalf of the organizer.
    pub(super) fn organizer_for_room(
        &self,
        node: &Dispatcher<'_>,
        uid: &str,
    ) -> Option<Arc<Subscription>> {
        match (self.subscription.filter.room, self.role) {
            (Some(_), Role::Invitee) => node.outbox.source_calendar(node.calendars, uid),
            _ => None,
        }
    }

    /// Removes the differences that must not count as edits, and examines the rest.
    pub(super) fn prepare(
        &self,
        tx: &mut Transaction<'_>,
        edit: &mut ImportEdit,
    ) -> Result<Findings, CommandError> {
        let observed = self.observed;
        let target = &self.subscription.target;

        let is_recovered = self.is_feed && import::recover_feed_version(tx, edit);
        if is_recovered || edit.before.is_none() {
            import::drop_erased_people(tx.state(), edit)?;
        }
        // Fasti cannot erase text in a system that it only reads, so that system must not bring it back.
        if target.is_import_only() {
            let is_feed = !target.is_calendar();
            import::keep_redactions(tx, edit, is_feed)?;
        }

        // Values that another office wrote into this calendar reach this one through the log.
        let is_other_offices_write = import::skip_members_write(tx, edit, observed);
        // A system that stores only part of a field must not replace the whole value with that part.
        let undo_reason =
            if self.has_stand_in { None } else { import::keep_whole(tx, edit, observed) };

        // Another office's write may be of an edit that was just undone. An invitee's edit of the organizer's fields is
        // undone by a delivery too.
        let may_be_late = is_other_offices_write && !observed.unwritten_since.is_empty();
        let must_redeliver = observed.needs_delivery
            || may_be_late
            || import::is_edited_invitation(tx, edit, observed);

        Ok(Findings {
            is_other_offices_write,
            undo_reason,
            must_redeliver,
            is_forgotten: import::is_forgotten_copy(tx, observed),
            overrules_invitees: import::overrules_invitees(tx, edit, observed),
        })
    }

    /// Writes the changes that this system may make. `branch_log` names an unused log, in case the edit is concurrent with
    /// one that this office made.
    pub(super) fn apply(
        &self,
        tx: &mut Transaction<'_>,
        edit: &ImportEdit,
        findings: &Findings,
        branch_log: Incarnation,
    ) -> Result<Imported, CommandError> {
        // The copy is unchanged: the system has only applied one of Fasti's own writes, perhaps of an event that is gone.
        if findings.must_redeliver
            && let Some((before, heads)) = &edit.before
            && edit.event.as_ref() == Some(before)
        {
            return Ok(Imported::from(heads.clone()));
        }

        if let Some(skipped) = import::skip_destroyed(tx, edit) {
            return Ok(skipped);
        }

        let room = self.subscription.filter.room;
        // The change is dropped, but removing the stand-in from a room's calendar still releases the room.
        if self.has_stand_in {
            return import::ignore(tx, edit, room, self.role);
        }

        // An app saves "this and following" as two series. If this is the second, it takes over the first one's bookings.
        let cx = import::Context { observed: self.observed, role: self.role, branch_log };
        app_splits::with_import(tx, edit, |tx| match room {
            Some(room) => import::import_from_room(tx, edit, cx, room),
            None => import::import(tx, edit, cx),
        })
    }

    /// Tells the editor, on the copy, that a part of the edit is undone or that it has ended a conflict.
    pub(super) fn leave_notes(&self, tx: &mut Transaction<'_>, uid: &str, findings: &Findings) {
        if let Some(reason) = findings.undo_reason {
            import::restore(tx, uid, reason, self.role);
        }
        // Overruling is no user's edit, and a note on the organizer's copy reaches all guests.
        if self.role == Role::Calendar && !findings.overrules_invitees {
            ended_conflicts::leave_note(tx, uid);
        }
    }

    /// Whether a user edited a room's calendar directly, as opposed to inviting the room.
    pub(super) fn is_edit_in_rooms_calendar(&self, edit: &ImportEdit, findings: &Findings) -> bool {
        self.subscription.filter.room.is_some()
            && edit.owner.invitee().is_none()
            && !findings.is_other_offices_write
    }
}
