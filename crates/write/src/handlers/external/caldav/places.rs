//! Finds the event or calendar that a CalDAV request names, and the UID under which a new event is stored.
//!
//! A request names an event by a calendar and a resource name, as in a URL. The UID in the app's iCalendar data is also the
//! event's UID in Fasti, unless an event in another calendar already has that UID.

use fasti_base::actor::Actor;
use fasti_base::error::{CollectionError, Object};
use fasti_events::place::{CALENDAR_UIDS, DEFAULT_CALENDAR, Place, REMOVED, uid_beside};
use fasti_model::EventView;
use fasti_policy::POLICIES;
use fasti_state::present::{Outlet, present};
use fasti_state::rules::{effective, meetings, policies};
use serde_json::Value;

use crate::transaction::Transaction;

/// The event at a place, as the actor's calendar apps get it.
pub(super) fn find(tx: &Transaction<'_>, place: &Place) -> Option<EventView> {
    find_for(tx, place, tx.actor())
}

/// The event at a place, even if the actor does not see it.
pub(super) fn occupant(tx: &Transaction<'_>, place: &Place) -> Option<EventView> {
    find_for(tx, place, &Actor::NODE)
}

/// A calendar's properties. A calendar also exists without any, if it is built in or has events.
pub(super) fn calendar(tx: &Transaction<'_>, id: &str) -> Result<Object, CollectionError> {
    if let Ok(stored) = tx.event(&format!("{CALENDAR_UIDS}{id}")) {
        let properties = stored.event.into_object();
        if properties.get(REMOVED) != Some(&Value::Bool(true)) {
            return Ok(properties);
        }
    }

    let is_built_in = [DEFAULT_CALENDAR, POLICIES].contains(&id);
    if is_built_in || !tx.calendars().projection().events_in(id, 1).is_empty() {
        return Ok(Object::new());
    }
    Err(CollectionError::UnknownCalendar(id.to_owned()))
}

pub(super) fn client_uid(event: &Object) -> &str {
    event.get("uid").and_then(Value::as_str).unwrap_or_default()
}

/// Returns the UID under which a new event is stored: the client UID, or one derived from it if an event in another
/// calendar has it.
pub(super) fn unused_uid(tx: &Transaction<'_>, client_uid: &str, calendar: &str) -> String {
    let mut uid = client_uid.to_owned();
    while has_place(tx, &uid) && !policies::hides_draft(tx.state(), tx.actor(), &uid) {
        uid = uid_beside(&uid, calendar);
    }
    uid
}

/// Whether an event's latest edit, or the version that calendars show, is in a calendar.
fn has_place(tx: &Transaction<'_>, uid: &str) -> bool {
    let working_copy = tx.event(uid).ok().map(|stored| stored.event);
    let shown = effective::scheduled(tx.state(), uid);
    working_copy.into_iter().chain(shown).any(|event| Place::of(uid, event.object()).is_some())
}

fn find_for(tx: &Transaction<'_>, place: &Place, actor: &Actor) -> Option<EventView> {
    let uid = tx.calendars().projection().uid_at(place)?;
    let working_copy = tx.event(&uid).ok()?;

    // The version that calendars show can differ from the latest edit, and must have a place too.
    let effective = effective::of(tx.state(), &working_copy).event;
    let shown = effective.as_ref().unwrap_or(&working_copy);
    Place::of(&working_copy.uid, shown.event.object())?;

    let user = meetings::user_input(tx.state(), actor, &working_copy.uid);
    let versions = effective::versions(tx.state(), working_copy).with_user(user);
    Some(present(versions, Outlet::CalendarApp)?.into_view())
}
