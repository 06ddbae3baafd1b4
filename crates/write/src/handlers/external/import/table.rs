//! The table that decides what a change in a synced calendar does.
//!
//! An item in such a calendar is either the event's original or a copy that Fasti wrote. For example, deleting a copy of another
//! office's event must not cancel that event everywhere, so the copy is restored. The first row that matches decides.

/// Where an event belongs, as seen from the item that changed. [`super::home`] finds it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Home {
    /// This item, or a program that created the event in Fasti at this calendar's office.
    Here,
    /// A user created it in Fasti at this calendar's office.
    User,
    /// A user or a program created it in Fasti at another office.
    OtherOffice,
    /// It was imported from another synced calendar, so this item is a copy.
    OtherCalendar,
    /// This item or one in another of this office's calendars. Its history does not tell.
    Uncertain,
    /// Another organizer's meeting, or another office's private event.
    Organizer,
    /// A user's private event, of which the calendar has only the stand-in.
    Private,
    /// A policy that was never approved.
    Policy,
    /// A policy that has been approved.
    ApprovedPolicy,
    /// The meeting that a policy's terms set.
    PolicyMeeting,
    /// A policy's deadline, or the marker of an amendment or a stay.
    PolicyDate,
}

/// What the calendar is to the event.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The calendar of an office, a team or the organizer.
    Calendar,
    /// A room's own calendar.
    Room,
    /// An attendee's or a room's invitation.
    Invitee,
    /// A feed or a mailbox, which cannot keep or hold anything.
    Source,
}

/// The kinds of changes to an item.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A reminder or a color.
    Personal,
    Response,
    Time,
    /// Any field without a kind of its own.
    Details,
    /// Marks a public event private.
    Concealment,
    /// Deletes occurrences, or ends a series earlier.
    Cancellation,
    /// Deletes the item, or marks it canceled.
    Deletion,
}

/// What happens to a change.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ImportAction {
    /// It becomes this office's edit, which awaits approval if the network requires that.
    Apply,
    /// It becomes a pending change.
    Propose,
    /// It stays in that calendar, and is neither imported nor undone.
    KeepLocal,
    /// It is dropped, and the copy is written again with a note that gives this reason.
    Restore(&'static str),
    /// It waits for an operator's decision.
    Hold,
}

impl ImportAction {
    pub(super) fn is_written(self) -> bool {
        matches!(self, Self::Apply | Self::Propose)
    }
}

pub(super) fn verdict(home: Home, role: Role, kind: Kind) -> ImportAction {
    use Home::*;
    use ImportAction::*;
    use Kind::*;
    match (home, role, kind) {
        (_, Role::Calendar | Role::Room, Personal) => KeepLocal,
        (Private, ..) => {
            Restore("only its owner can change a private event, in Fasti or in their own calendar")
        }

        // `meeting_edits` restores the times that the terms cannot hold.
        (PolicyMeeting, Role::Calendar, Time) => Apply,
        (PolicyMeeting, ..) => Restore("a policy sets this meeting; edit the policy to change it"),
        (PolicyDate, ..) => Restore("a policy sets this date; edit the policy to change it"),

        // `interpret` reduces an invitee's edit to their response.
        (_, Role::Invitee, _) => Apply,

        (Policy, Role::Calendar, Deletion) => Hold,
        (ApprovedPolicy, ..) => Propose,

        (Organizer, _, Response) => Apply,
        (Organizer, ..) => {
            Restore("only the event's organizer can change it, in their own calendar")
        }
        (User | OtherOffice | OtherCalendar, _, Concealment) => {
            Restore("this is a copy; mark the original private instead")
        }
        (OtherCalendar | Uncertain, _, Cancellation | Deletion) => {
            Restore("this is a copy; delete or end the original instead")
        }
        (OtherOffice, _, Cancellation | Deletion) => {
            Restore("another office created this event; cancel it in Fasti instead")
        }
        (Here | User | OtherOffice | OtherCalendar | Uncertain | Policy, ..) => Apply,
    }
}
