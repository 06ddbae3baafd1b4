//! Keeps the record of whom each event concerns up to date.
//!
//! The record has the event's author, its owner and its invitees, each as a hashed [`Tag`]. It decides which of this office's users
//! see a private event.

use std::collections::BTreeSet;

use fasti_base::actor::is_user_name;
use fasti_base::person::{SYSTEM_PREFIX, Tag};
use fasti_events::address;
use fasti_events::meeting::Meeting;
use fasti_events::parsed::Event;
use fasti_events::place::{CALENDAR_UIDS, is_calendar};
use fasti_events::privacy::Privacy;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use crate::rules::{history, series_parts};
use crate::{CalendarState, State};

/// The events of an older store that one step adds rows for.
const BACKFILL_BATCH: usize = 500;
/// The limit on the former invitees of one event.
const FORMER_MAX: usize = 2000;

/// Updates an event's record. With `finds_author`, this reads the event's first entry, which is slow for an old event.
pub(super) fn update(
    log: &Replica,
    calendars: &mut CalendarState,
    uid: &str,
    event: &Event,
    finds_author: bool,
) {
    let meeting = Meeting::of(event.object());
    let invited: BTreeSet<Tag> =
        meeting.attendees().chain(meeting.organizer()).map(Tag::of).collect();
    // `None` for a public event.
    let is_secret = calendars.private().get(uid).map(|overlay| overlay.is_secret());
    let is_public = is_secret.is_none();

    let state = State::new(log, calendars);
    // After an erasure, the first entry is the admin's.
    let updates_author = finds_author
        && is_secret != Some(true)
        && event.policy().is_none()
        && !history::was_erased(state, uid);
    let creator = if updates_author { creator(state, uid) } else { None };
    let new_author = creator.as_ref().and_then(|creator| creator.user(log));
    // An import records its system too, but a restored node gets its later imports from its peers.
    let source = creator.and_then(|creator| creator.local_system(log));

    // A private calendar concerns the invitees of all its events.
    let calendar = format!("{CALENDAR_UIDS}{}", event.calendar());
    if !is_public && !invited.is_empty() && calendars.private().contains(&calendar) {
        calendars.people_mut().update(&calendar, |people| people.invited.extend(&invited));
    }

    calendars.people_mut().update(uid, |people| {
        if updates_author {
            people.author = new_author;
            people.sources.extend(source);
        }

        let becomes_secret = people.is_secret == Some(false) && is_secret == Some(true);
        people.was_public |= becomes_secret;
        people.is_secret = is_secret;
        if is_public {
            people.owner = None;
            people.was_public = false;
        }

        if !is_calendar(uid) {
            let room = FORMER_MAX.saturating_sub(people.former.len());
            people.former.extend(people.invited.difference(&invited).take(room));
            people.invited = invited;
        }
    });
}

/// Gives a new part of a split series the reminders that this office's users have in the earlier parts. The office that split it
/// does not have them.
pub(super) fn inherit_personal(log: &Replica, calendars: &mut CalendarState, uid: &str) {
    let parts = series_parts::of(State::new(log, calendars), uid);
    let position = parts.iter().position(|part| part == uid).unwrap_or_default();
    for earlier in parts[..position].iter().rev() {
        calendars.people_mut().copy_personal(earlier, uid);
    }
}

/// Removes what users keep of an event that is gone, unless a hold or a removal can still bring it back.
pub(super) fn purge_if_final(log: &Replica, calendars: &mut CalendarState, uid: &str) {
    let erasures = history::erasures(State::new(log, calendars), uid);
    if erasures.iter().all(|at| !log.erasures().open().contains(at)) {
        calendars.people_mut().purge(uid);
        purge_import_rows(log, calendars, uid);
    }
}

/// Removes the records of a destroyed event's imports. Unless it has only expired, its rows must not bring it back.
pub(super) fn purge_import_rows(log: &Replica, calendars: &mut CalendarState, uid: &str) {
    if history::is_erased_by_user(State::new(log, calendars), uid) {
        calendars.imports_mut().mark_erased(uid);
    }
    calendars.imports_mut().purge(uid);
}

/// Adds the rows for some of the events that release 0.1 stored.
pub(super) fn backfill(log: &Replica, calendars: &mut CalendarState) {
    let Some(after) = calendars.people().backfill() else { return };
    let mut uids = Vec::new();
    calendars.projection().each_uid(after, |uid| {
        if uid != after {
            uids.push(uid);
        }
        uids.len() < BACKFILL_BATCH
    });

    for uid in &uids {
        let Some(copy) = calendars.projection().working_copy(uid) else { continue };
        update(log, calendars, uid, &copy.event, true);
        calendars.projection_mut().complete_index(uid);
        if calendars.private().contains(uid) {
            backfill_owner(log, calendars, uid);
        }
    }

    let is_done = uids.len() < BACKFILL_BATCH;
    let resume_after = if is_done { None } else { uids.pop() };
    calendars.people_mut().set_backfill(resume_after);
}

/// The owner of an older private event is the local user who last wrote its privacy.
fn backfill_owner(log: &Replica, calendars: &mut CalendarState, uid: &str) {
    let privacy_edit =
        history::last_writer(State::new(log, calendars), uid, |path| path == Privacy::FIELD);
    let local_edit = privacy_edit.filter(|at| log.origin_of(*at) == log.origin());
    let user = local_edit.and_then(|at| log.person_of(at)).filter(|name| is_user_name(name));
    let owner = user.as_deref().map(Tag::of);

    calendars.people_mut().update(uid, |people| {
        people.owner = people.owner.or(owner);
        // Until the operator switches to visibility per user, all users see it.
        people.was_public |= privacy_edit.is_some();
    });
}

/// The user or system that an event's first edit names. `None` if the node itself wrote that edit.
fn creator(state: State<'_>, uid: &str) -> Option<Creator> {
    let graph = state.log.graph();
    let first_edit = graph.index_by_prefix(&state.calendars.documents().created(graph, uid)?)?;
    Some(Creator { first_edit, name: state.log.person_of(first_edit)? })
}

struct Creator {
    first_edit: Index,
    name: String,
}

impl Creator {
    /// Its address, if it is a user.
    fn user(&self, log: &Replica) -> Option<Tag> {
        if !is_user_name(&self.name) {
            return None;
        }
        let office = log.address_name_of(&log.graph().author(self.first_edit));
        Some(Tag::of(&address::of_person(&self.name, &office)))
    }

    /// Its name, if it is a system that this office imports from.
    fn local_system(&self, log: &Replica) -> Option<Tag> {
        let is_local = log.origin_of(self.first_edit) == log.origin();
        let is_system = self.name.starts_with(SYSTEM_PREFIX);
        if !is_local || !is_system {
            return None;
        }
        Some(Tag::of(&self.name))
    }
}
