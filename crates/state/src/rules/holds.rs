//! Legal holds: the events that they cover, and the edits that they forbid.
//!
//! An admin's hold on an event or a calendar blocks erasure and expiry. [`Kept`] names its target, and [`Rules`] has all holds and
//! retention periods.
//!
//! An ordinary event may still be edited, because the log keeps its history. A private event has only a placeholder in the log. Its
//! details are in an [`Overlay`], which stays at its own office and has no history, so a hold also forbids overwriting them.

mod placements;

use fasti_base::error::CommandError;
use fasti_events::event::{self, Flat};
use fasti_events::place::CALENDAR_UIDS;
use fasti_events::privacy::Privacy;
use fasti_replication::bodies::retention::Kept;

pub use self::placements::surviving_fields;
use self::placements::{Placements, calendar_of, current_calendars};
use super::privacy;
use super::stored::hold_aliases;
use crate::State;
use crate::calendars::private::Overlay;
use crate::retention::{Hold, Rules};

/// The periods and holds in force.
pub fn rules(state: State<'_>) -> Rules {
    hold_aliases::apply(state, state.calendars.retention().stored_rules(state.log))
}

/// Refuses to destroy private details while a restored node may lack a hold.
pub fn check_caught_up(is_catching_up: bool) -> Result<(), CommandError> {
    if is_catching_up {
        return Err(CommandError::Unavailable(
            "it was restored and may lack a legal hold, so private details cannot be overwritten or deleted until it has caught up".into(),
        ));
    }
    Ok(())
}

/// The holds on an event. A calendar's hold covers every event that has been in it since the hold began.
pub fn on_event<'a>(state: State<'_>, rules: &'a Rules, uid: &str) -> Vec<&'a Hold> {
    let mut found: Vec<&Hold> = rules.holds.get(&Kept::Event(uid.into())).into_iter().collect();
    if rules.calendar_holds().next().is_none() {
        return found;
    }

    let current = current_calendars(state, uid);
    let placements = Placements::of(state, uid);
    for (calendar, hold) in rules.calendar_holds() {
        if current.contains(calendar) || placements.was_in_during(state.log, calendar, hold) {
            found.push(hold);
        }
    }
    found
}

/// Refuses to delete or erase the properties of a held calendar.
pub fn check_calendar(rules: &Rules, id: &str) -> Result<(), CommandError> {
    match rules.holds.get(&Kept::Calendar(id.into())) {
        Some(Hold { reason, .. }) => Err(CommandError::NotAllowed(format!(
            "calendar {id:?} is under a legal hold ({reason})"
        ))),
        None => Ok(()),
    }
}

/// Refuses to erase an event that a hold covers or may cover.
pub fn check_erasure(state: State<'_>, rules: &Rules, uid: &str) -> Result<(), CommandError> {
    if let Some(id) = uid.strip_prefix(CALENDAR_UIDS) {
        check_calendar(rules, id)?;
    }
    if let Some(Hold { reason, .. }) = on_event(state, rules, uid).first() {
        return Err(CommandError::NotAllowed(format!(
            "event {uid:?} must be kept: {reason}; an admin must release the legal hold before erasing it"
        )));
    }

    // This office cannot see which calendar another office's private event is in, so any calendar's hold may cover it.
    match rules.calendar_holds().next() {
        Some((calendar, _)) if !privacy::other_owners(state, uid).is_empty() => {
            Err(CommandError::NotAllowed(format!(
                "event {uid:?} is private to another office and may be in calendar {calendar:?}, which is under a legal hold"
            )))
        }
        _ => Ok(()),
    }
}

/// An edit of an event that has private details at this office.
#[derive(Clone, Copy)]
pub struct PrivateEdit<'a> {
    /// The edited event.
    pub uid: &'a str,
    /// The private details before the edit.
    pub overlay: &'a Overlay,
    /// All the event's fields after the edit.
    pub after: &'a Flat,
    /// Whether the edit deletes a secret event.
    pub deletes: bool,
}

/// Refuses an edit that would destroy a held event's private details. Edits that only add to them are allowed.
pub fn check_private_edit(
    state: State<'_>,
    edit: PrivateEdit<'_>,
    is_catching_up: bool,
) -> Result<(), CommandError> {
    let PrivateEdit { uid, overlay, after, deletes } = edit;
    if let Some(id) = uid.strip_prefix(CALENDAR_UIDS) {
        let title = overlay.fields().get("title").and_then(Option::as_ref);
        let is_renamed = after.get("title") != title;
        return if is_renamed { check_renaming(state, id) } else { Ok(()) };
    }

    let overwrites = overlay.fields().iter().any(|(path, leaf)| {
        leaf.is_some() && after.get(path) != leaf.as_ref() && !is_bookkeeping(path)
    });
    let moves =
        || calendar_of(after) != calendar_of(&state.calendars.local_fields(state.log.graph(), uid));
    if !deletes && !overwrites && !moves() {
        return Ok(());
    }

    match on_event(state, &rules(state), uid).first() {
        None => check_caught_up(is_catching_up),
        Some(Hold { reason, .. }) => Err(CommandError::NotAllowed(format!(
            "event {uid:?} is under a legal hold ({reason}): its private details cannot be overwritten, deleted or moved to another calendar"
        ))),
    }
}

/// Refuses to rename a private calendar that is held by its title. Other offices do not know its ID, so the hold would end.
fn check_renaming(state: State<'_>, id: &str) -> Result<(), CommandError> {
    let stored = state.calendars.retention().stored_rules(state.log);
    let calendar = Kept::Calendar(id.into());
    let mut aliases = hold_aliases::find(state, &stored).into_iter();
    match aliases.find(|alias| alias.id == calendar && !alias.is_copied) {
        Some(alias) => Err(CommandError::NotAllowed(format!(
            "calendar {id:?} is under a legal hold ({}) by its title, so it cannot be renamed",
            alias.hold.reason
        ))),
        None => Ok(()),
    }
}

/// Whether a field has no user's content: the privacy setting, a revision counter, or a preserved iCalendar line of that kind.
fn is_bookkeeping(path: &str) -> bool {
    const LINES: [&str; 4] = ["/whole", "#DTSTAMP", "#LAST-MODIFIED", "#SEQUENCE"];
    if [Privacy::FIELD, "sequence"].contains(&path) {
        return true;
    }
    event::is_kept(path) && LINES.iter().any(|end| path.ends_with(end))
}
