//! Legal holds: the events that they cover, and the edits that they forbid.
//!
//! An admin's *hold* on an event or a calendar blocks erasure and expiry. A private event has a shared placeholder in the log,
//! and its details in an [`Overlay`] that stays at its own office.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::CommandError;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::place::{CALENDAR, CALENDAR_UIDS, DEFAULT_CALENDAR, is_calendar, is_name};
use fasti_events::privacy::Privacy;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::history::surviving_edit;
use super::privacy;
use super::record::PolicyRecord;
use super::{history, hold_aliases};
use crate::state::CalendarState;
use crate::state::calendars::private::Overlay;
use crate::state::retention::{Hold, Kept, Rules};

/// The periods and holds in force.
pub(crate) fn rules(log: &Replica, calendars: &CalendarState) -> Rules {
    hold_aliases::apply(log, calendars, calendars.retention().stored_rules(log.graph()))
}

/// Refuses to destroy private details while a restored node may lack a hold.
pub(crate) fn check_caught_up(is_catching_up: bool) -> Result<(), CommandError> {
    if is_catching_up {
        return Err(CommandError::Unavailable(
            "it was restored and may lack a legal hold, so private details cannot be overwritten or deleted until it has caught up".into(),
        ));
    }
    Ok(())
}

/// The holds on an event. A calendar's hold covers every event that has been in it since the hold began.
pub(crate) fn on_event<'a>(
    log: &Replica,
    calendars: &CalendarState,
    rules: &'a Rules,
    uid: &str,
) -> Vec<&'a Hold> {
    let mut found: Vec<&Hold> = rules.holds.get(&Kept::Event(uid.into())).into_iter().collect();
    if rules.calendar_holds().next().is_none() {
        return found;
    }

    let current = current_calendars(log, calendars, uid);
    let placements = placements(log, calendars, uid);
    for (calendar, hold) in rules.calendar_holds() {
        let mut arrivals = placements.iter().filter(|(_, id)| id.as_ref() == Some(calendar));
        if current.contains(calendar)
            || arrivals.any(|(at, _)| !left_before_hold(log, &placements, *at, hold))
        {
            found.push(hold);
        }
    }
    found
}

/// The calendars of an event's adopted version, of its public working copy, and of its private details.
fn current_calendars(log: &Replica, calendars: &CalendarState, uid: &str) -> Vec<String> {
    let overlay = calendars.private().get(uid);
    let private = overlay.map(|overlay| overlay.apply(surviving_fields(log, calendars, uid)));
    let record = PolicyRecord::now(log, calendars, uid);
    let approved = record.protected().and_then(|event| event::flatten(event).ok());
    let public = Some(calendars.shared_fields(log.graph(), uid))
        .filter(|fields| !fields.is_empty() && !is_private(fields));
    approved.iter().chain(&public).chain(&private).map(calendar_of).collect()
}

/// Whether a later edit replaced the placement `placed`, and all of a hold's entries came after that edit.
fn left_before_hold(
    log: &Replica,
    placements: &BTreeMap<Index, Option<String>>,
    placed: Index,
    hold: &Hold,
) -> bool {
    let graph = log.graph();
    placements.keys().any(|later| {
        *later != placed
            && graph.is_ancestor(placed, &[*later])
            && hold.entries.iter().all(|at| graph.is_ancestor(*later, &[*at]))
    })
}

/// Refuses to delete or erase the properties of a held calendar.
pub(crate) fn check_calendar(rules: &Rules, id: &str) -> Result<(), CommandError> {
    match rules.holds.get(&Kept::Calendar(id.into())) {
        Some(Hold { reason, .. }) => Err(CommandError::NotAllowed(format!(
            "calendar {id:?} is under a legal hold ({reason})"
        ))),
        None => Ok(()),
    }
}

/// Refuses to erase an event that a hold covers or may cover.
pub(crate) fn check_erasure(
    log: &Replica,
    calendars: &CalendarState,
    rules: &Rules,
    uid: &str,
) -> Result<(), CommandError> {
    if let Some(id) = uid.strip_prefix(CALENDAR_UIDS) {
        check_calendar(rules, id)?;
    }
    if let Some(Hold { reason, .. }) = on_event(log, calendars, rules, uid).first() {
        return Err(CommandError::NotAllowed(format!(
            "event {uid:?} must be kept: {reason}; an admin must release the legal hold before erasing it"
        )));
    }
    match rules.calendar_holds().next() {
        Some((calendar, _)) if !privacy::other_owners(log, calendars, uid).is_empty() => {
            Err(CommandError::NotAllowed(format!(
                "event {uid:?} is private to another office and may be in calendar {calendar:?}, which is under a legal hold"
            )))
        }
        _ => Ok(()),
    }
}

/// Private details have no history, so a hold allows only edits that add to them.
pub(crate) fn check_private_edit(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    overlay: &Overlay,
    after: &Flat,
    deletes: bool,
    is_catching_up: bool,
) -> Result<(), CommandError> {
    if is_calendar(uid) {
        return Ok(());
    }

    let overwrites = overlay.fields().iter().any(|(path, leaf)| {
        leaf.is_some() && after.get(path) != leaf.as_ref() && !is_bookkeeping(path)
    });
    let moves = || calendar_of(after) != calendar_of(&calendars.local_fields(log.graph(), uid));
    if !deletes && !overwrites && !moves() {
        return Ok(());
    }

    match on_event(log, calendars, &rules(log, calendars), uid).first() {
        None => check_caught_up(is_catching_up),
        Some(Hold { reason, .. }) => Err(CommandError::NotAllowed(format!(
            "event {uid:?} is under a legal hold ({reason}): its private details cannot be overwritten, deleted or moved to another calendar"
        ))),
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

/// The shared fields, including edits that are erased but not yet destroyed.
pub(crate) fn surviving_fields(log: &Replica, calendars: &CalendarState, uid: &str) -> Flat {
    merge(log, calendars, uid, |at| history::survives(log, at)).unwrap_or_default()
}

/// The edits that put an event into a calendar, which is `None` if the event was private.
fn placements(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
) -> BTreeMap<Index, Option<String>> {
    let mut edits = BTreeSet::new();
    for at in history::entries(calendars, uid) {
        let Some(edit) = surviving_edit(log, at) else { continue };
        let mut paths = edit.fields.iter().map(|(path, _)| path.as_str());
        if edits.is_empty() || paths.any(|path| ["@type", CALENDAR, Privacy::FIELD].contains(&path))
        {
            edits.insert(at);
        }
    }

    let calendar_after = |at: Index| {
        let is_known = |old| edits.contains(&old) && log.graph().is_ancestor(old, &[at]);
        let fields = merge(log, calendars, uid, is_known)?;
        let shows_calendar = fields.contains_key(CALENDAR) || !is_private(&fields);
        shows_calendar.then(|| calendar_of(&fields))
    };
    edits.iter().map(|at| (*at, calendar_after(*at))).collect()
}

fn merge(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    includes: impl Fn(Index) -> bool,
) -> Option<Flat> {
    let values = calendars.documents().fields_of(log.graph(), uid, includes)?;
    Some(values.into_iter().map(|(path, value)| (path, value.leaf)).collect())
}

fn is_private(fields: &Flat) -> bool {
    Privacy::is_restricted(fields.get(Privacy::FIELD))
}

fn calendar_of(fields: &Flat) -> String {
    let id = fields.get(CALENDAR).and_then(Leaf::as_str).filter(|id| is_name(id));
    id.unwrap_or(DEFAULT_CALENDAR).to_owned()
}
