//! The responses to queries. They are functions of the log, the calendar state and the connected peers, so nodes with the same
//! entries give the same responses.
//!
//! This file shows a single event. Each module has the responses about one other subject.

pub mod adopted;
pub mod bookings;
pub mod cards;
mod choices;
pub mod conflicts;
pub mod erasures;
mod event_history;
pub mod levels;
mod network;
pub mod offices;
pub mod overruled;
pub mod policies;
pub mod reasons;
pub mod room_zones;
pub mod systems;
pub mod terms;

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::person::User;
use fasti_events::parsed::Event;
use fasti_model::EventView;
use fasti_state::State;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::present::{Outlet, Presented, UserInput, present};
use fasti_state::rules::{effective, meeting_rooms, meetings};

use self::event_history::decision;
pub use self::event_history::{author_times, history, withdrawal};
pub use self::network::{
    former_members, links, members, own_removal, status, unused_tickets, was_removed,
};

/// The maximum number of items on one page.
pub(crate) const PAGE_MAX: usize = 1000;

/// The number of conflicts or erasures that one step describes. Each takes up to about 0.5 ms.
const ITEMS_PER_STEP: usize = 2;

/// An event as an actor sees it, including the writes of this step.
pub fn event(state: State<'_>, actor: &Actor, uid: &str) -> Result<EventView, CommandError> {
    let view = state.event(uid).and_then(|copy| of_working_copy(state, actor, copy));
    view.ok_or_else(|| CommandError::UnknownEvent(uid.to_owned()))
}

/// Like [`event`], for one that is already loaded. `None` if the actor must not learn of it.
pub fn of_working_copy(state: State<'_>, actor: &Actor, copy: WorkingCopy) -> Option<EventView> {
    let user = meetings::user_input(state, actor, &copy.uid);
    present(effective::versions(state, copy).with_user(user), Outlet::Office)
        .map(Presented::into_view)
}

/// An event's title, or an empty string. The node's token gets that of a user's private event as her colleagues do.
pub fn title(state: State<'_>, actor: &Actor, uid: &str) -> String {
    let user = as_colleague(state, actor, uid).or_else(|| meetings::user_input(state, actor, uid));

    // Unlike `event`, this needs no approval state, which reads a policy's history.
    let presented = state
        .event(uid)
        .or_else(|| first_series(state, uid))
        .and_then(|copy| present(copy.into_versions().with_user(user), Outlet::Office));
    presented
        .map(|found| Event::new(found.into_view().event).title().to_owned())
        .unwrap_or_default()
}

/// How the node's token sees a user's private event, unless it reads that one [`event`]. `None` for other actors and events.
fn as_colleague(state: State<'_>, actor: &Actor, uid: &str) -> Option<UserInput> {
    if !meetings::is_node_token(actor) {
        return None;
    }
    let access = meetings::people_if_restricted(state, uid)?.access(&User::public());
    Some(UserInput::anonymous(access))
}

/// A room's owner books the meetings of other offices under their base UID, which need not be that of one of its own series.
fn first_series(state: State<'_>, base: &str) -> Option<WorkingCopy> {
    if !fasti_policy::parts::is_meeting(base) {
        return None;
    }
    state.event(meeting_rooms::series(state.calendars, base).first()?)
}
