//! Links the two series that an app saves for "this and following", in either order.
//!
//! Most apps do not link them. Without the link, a concurrent edit would silently miss the continuation.
//!
//! The app *shortens* the first series and *creates* its continuation. Each save is remembered for some minutes as a [`Half`],
//! until the other one arrives. The continuation then also takes over the first series' bookings.
//!
//! A CalDAV app's saves are uploads, and end in [`link_halves`]. A synced calendar's are *imports*, and run in [`with_import`]. A
//! synced copy cannot shorten another office's series on its own, so that edit is dropped and remembered:
//!
//! - As [`Half::Undone`], it is applied after all if a continuation arrives.
//! - As [`Half::Refused`], it never is. A continuation then *doubles* the later occurrences, and gets a note that says so.

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::ResourceId;
use fasti_calendar::ical::formatted;
use fasti_events::meeting::Meeting;
use fasti_events::parsed::Event;
use fasti_events::time_fields::RULES;
use fasti_events::{event, timing};
use fasti_model::ImportEdit;
use fasti_state::calendars::recent::Half;
use fasti_state::rules::policies;
use serde_json::{Value, json};

use crate::handlers::events;
use crate::handlers::rooms::claims;
use crate::handlers::rooms::continuations::continues;
use crate::interpret::{Change, EditTarget, booked_room};
use crate::transaction::Transaction;

/// How many recently imported series are tried as the other half. One poll can bring several splits.
const CANDIDATES_MAX: usize = 100;

const DOUBLE: &str = "[Fasti] This series was meant to replace the rest of an earlier one, which only its own calendar can end. \
    Both now take place, and this one has booked no room. End the original, or delete this series.";

/// Call after an upload. `before` is the event that it replaced.
pub(crate) fn link_halves(tx: &mut Transaction<'_>, uid: &str, before: Option<&Object>) {
    let Some(half) = half_of(tx, uid, before) else { return };

    // The app copies the responses into the continuation, where they count only if the first series had them.
    if half == Half::Shortened
        && let Some(old) = before
    {
        let responses = Meeting::of(old).responses();
        if !responses.is_empty() {
            tx.note_upload(uid, Half::Answered(responses));
        }
    }

    if let Some(other) = tx.recent_upload(&counterpart(&half)) {
        let (first, next) = in_order(uid, &half, &other);
        // The uploads stand, even if the actor may not link them.
        if is_continuation(tx, first, next) && link(tx, first, next).is_ok() {
            return;
        }
    }
    tx.note_upload(uid, half);
}

/// Runs an import, and passes on the bookings if it completes a split.
///
/// The series are not linked, because that edit would be written back to the organizer's calendar.
pub fn with_import<T>(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    import: impl FnOnce(&mut Transaction<'_>) -> Result<T, CommandError>,
) -> Result<T, CommandError> {
    let is_series = edit.event.as_ref().is_some_and(|copy| copy.contains_key(RULES));
    if !is_series || edit.owner.invitee().is_some() {
        return import(tx);
    }

    let uid = edit.uid.as_str();
    let before = tx.event(uid).ok().map(|copy| copy.event);
    let imported = import(tx)?;

    if let Some(half) = half_of(tx, uid, before.as_ref().map(Event::object)) {
        for other in tx.recent_uploads(&counterpart(&half), CANDIDATES_MAX) {
            let (first, next) = in_order(uid, &half, &other);
            if let Err(error) = pass_bookings(tx, first, next) {
                tx.alarm(format!("event {next:?} did not get the bookings of {first:?}: {error}"));
            }
        }
        tx.note_upload(uid, half);
    }

    if let Err(error) = end_continued(tx, uid) {
        tx.alarm(format!("the split of series {uid:?} is incomplete: {error}"));
    }
    Ok(imported)
}

/// Remembers that a copy tried to end a series that it may not end on its own. `half` is `Half::Undone` or `Half::Refused`.
pub(crate) fn note_shortening(
    tx: &mut Transaction<'_>,
    edit: &ImportEdit,
    half: fn(Value) -> Half,
) {
    if let Some((before, _)) = &edit.before
        && let Some(after) = &edit.event
        && let Some(rules) = after.get(RULES)
        && timing::is_shortened(before, after)
    {
        tx.note_upload(&edit.uid, half(rules.clone()));
    }
}

/// If the imported event completes the split of such a series, ends the series after all or marks the continuation.
fn end_continued(tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    let recent = tx.recent_halves(CANDIDATES_MAX);
    for (first, half) in &recent {
        let (Half::Undone(rules) | Half::Refused(rules)) = half else { continue };
        let Some(whole) = series(tx, first).map(Event::into_object) else { continue };
        // The series as the copy wanted it.
        let mut ended = whole.clone();
        ended.insert(RULES.into(), rules.clone());
        let ended = Event::new(ended);

        // The imported event must be one of the two halves.
        let continuation = recent.iter().find(|(next, half)| {
            let involves_import = first == uid || next == uid;
            *half == Half::Created
                && involves_import
                && series(tx, next).is_some_and(|new| continues(&ended, &new))
        });
        let Some((next, _)) = continuation else { continue };
        if !timing::is_shortened(&whole, ended.object()) {
            continue;
        }

        if matches!(half, Half::Refused(_)) {
            mark_double(tx, first, next)?;
        } else {
            let patch = Object::from_iter([(RULES.to_owned(), rules.clone())]);
            events::write(tx, first, Change::Patch(patch), &Condition::Always)?;
            tx.set_note(first, None);
            pass_bookings(tx, first, next)?;
        }
    }
    Ok(())
}

/// Tells every office that a continuation doubles its series, and frees its rooms.
fn mark_double(tx: &mut Transaction<'_>, first: &str, next: &str) -> Result<(), CommandError> {
    if tx.recent_uploads(&Half::Doubled, CANDIDATES_MAX).iter().any(|uid| uid == next) {
        return Ok(());
    }
    tx.note_upload(next, Half::Doubled);
    remove_booked_room(tx, first, next)?;

    let event = tx.event(next)?.event.into_object();
    let own = event.get("description").and_then(Value::as_str).unwrap_or_default();
    if !own.contains(DOUBLE) {
        let mut noted = event.clone();
        formatted::add_note(&mut noted, DOUBLE);
        let edits = event::replace(&event::flatten(&event)?, &event::flatten(&noted)?);
        events::write(tx, next, Change::Fields(edits), &Condition::Always)?;
    }

    tx.refresh_bookings();
    let booked = Vec::from_iter(tx.calendars().bookings().of_event(next));
    claims::release(tx, next, &booked)
}

/// Gives the first series' resources to the next one, if that continues it.
fn pass_bookings(tx: &mut Transaction<'_>, first: &str, next: &str) -> Result<(), CommandError> {
    let mut resources = claims::followed(tx, first);
    if resources.is_empty() || !is_continuation(tx, first, next) {
        return Ok(());
    }

    // Many people can write to one calendar, so a similar rule alone does not identify the continuation.
    if tx.event(first)?.event.title() != tx.event(next)?.event.title() {
        resources.retain(|resource| claim_same_time(tx, resource, first, next));
    }
    if !resources.is_empty() {
        remove_booked_room(tx, first, next)?;
    }
    claims::continue_series(tx, first, next, &resources)
}

/// Whether two events have overlapping claims on a resource.
fn claim_same_time(tx: &Transaction<'_>, resource: &ResourceId, first: &str, next: &str) -> bool {
    let Some(register) = tx.calendars().bookings().register(resource) else { return false };
    let held: Vec<_> = register.live(first, |_| true).map(|key| register.span(key)).collect();
    register
        .live(next, |_| true)
        .any(|key| held.iter().any(|span| span.overlaps(register.span(key))))
}

/// The app copied the room that the first series showed into the new one, where it would outlast the booking.
fn remove_booked_room(
    tx: &mut Transaction<'_>,
    first: &str,
    next: &str,
) -> Result<(), CommandError> {
    let saved = tx.event(next)?.event.into_object();
    let mut own = saved.clone();
    let source = booked_room::InputKind::App(tx.time());
    booked_room::remove(tx.state(), first, &mut own, source);
    if own != saved {
        let edits = event::replace(&event::flatten(&saved)?, &event::flatten(&own)?);
        events::write(tx, next, Change::Fields(edits), &Condition::Always)?;
    }
    Ok(())
}

/// The half of a split that a write may be: `Created` or `Shortened`.
fn half_of(tx: &Transaction<'_>, uid: &str, before: Option<&Object>) -> Option<Half> {
    let event = series(tx, uid)?;
    let Some(old) = before else { return Some(Half::Created) };

    let end = |event: &Object| timing::last_second(event).unwrap_or(i64::MAX);
    let is_shortened =
        old.get(RULES) != event.object().get(RULES) && end(event.object()) < end(old);
    is_shortened.then_some(Half::Shortened)
}

/// The half that completes a split.
fn counterpart(half: &Half) -> Half {
    if *half == Half::Created { Half::Shortened } else { Half::Created }
}

/// The UIDs of the first series and its continuation, given that `uid` is this half.
fn in_order<'a>(uid: &'a str, half: &Half, other: &'a str) -> (&'a str, &'a str) {
    if *half == Half::Created { (other, uid) } else { (uid, other) }
}

/// A series whose edits take effect at once.
fn series(tx: &Transaction<'_>, uid: &str) -> Option<Event> {
    let calendars = tx.calendars();
    let event = tx.event(uid).ok()?.event;
    let may_need_approval = event.policy().is_some() || policies::has_approvals(calendars, uid);
    (event.schedule().has_rules() && !event.is_canceled() && !may_need_approval).then_some(event)
}

/// Whether a new series continues another one in its calendar, and is not yet linked to it.
fn is_continuation(tx: &Transaction<'_>, first: &str, next: &str) -> bool {
    let Some((old, new)) = series(tx, first).zip(series(tx, next)) else { return false };
    let is_linked =
        old.object().get("relatedTo").is_some_and(|related| related.get(next).is_some());
    !is_linked && old.calendar() == new.calendar() && continues(&old, &new)
}

/// Passes on the bookings, and makes each series name the other in `relatedTo`.
fn link(tx: &mut Transaction<'_>, first: &str, next: &str) -> Result<(), CommandError> {
    let mut resources = claims::followed(tx, first);
    resources.retain(|resource| claims::check_caught_up(tx, resource).is_ok());
    remove_booked_room(tx, first, next)?;
    claims::continue_series(tx, first, next, &resources)?;
    tx.note_removed_guests(next, &tx.event(first)?.event, &tx.event(next)?.event);

    // Private details have no concurrent edits.
    if [first, next].iter().any(|uid| tx.calendars().private().contains(uid)) {
        return Ok(());
    }
    for (uid, other, relation) in [(next, first, "first"), (first, next, "next")] {
        let target = EditTarget::load(tx.state(), uid);
        let related =
            json!({ "@type": "Relation", "relation": BTreeMap::from([(relation, true)]) });
        let patch = Object::from_iter([("relatedTo".into(), json!({ other: related }))]);
        let mut edits = event::merge_patch(target.fields(), &patch)?;
        if uid == first {
            // The edit that links a split also states where the series ends.
            edits.insert(RULES.into(), target.fields().get(RULES).cloned());
        }
        events::write(tx, uid, Change::Fields(edits), &Condition::Always)?;
    }
    Ok(())
}
