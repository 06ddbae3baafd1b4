//! Sorts the changes in a synced item by kind, and removes those that the table does not let through.
//!
//! `ImportEdit::event` is the item's new version (`after`), or `None` if it was deleted. `ImportEdit::before` is the last version
//! that both sides shared, or `None` if the item is new to Fasti. A change is removed by making the two versions agree. The
//! *table* is [`verdict`], which decides by the event's [`Home`] and the calendar's [`Role`].

use fasti_base::error::{CommandError, Object};
use fasti_calendar::ical;
use fasti_events::parsed::Event;
use fasti_events::personal::use_defaults;
use fasti_events::place::says_when;
use fasti_events::privacy::Privacy;
use fasti_events::responses::is_response;
use fasti_events::status::Status;
use fasti_events::{event, overrides, time_fields, timing};
use fasti_model::{CopyOwner, ImportEdit};
use fasti_policy::readable;
use fasti_state::rules::effective;
use serde_json::Value;

use super::home;
use super::table::{Home, ImportAction, Kind, Role, verdict};
use crate::interpret::is_only_rewritten;
use crate::transaction::Transaction;

/// The part of an edit that counts.
pub(super) struct Permitted {
    /// `None` if nothing is written.
    pub(super) edit: Option<ImportEdit>,
    /// The reason for dropping a change that users can see. `None` if no such change was dropped.
    pub(super) dropped: Option<&'static str>,
}

/// Gives the item's old and new version the event's default reminders and color. A change to those in the calendar then
/// does not count as an edit, and stays in that calendar.
pub(super) fn keep_local(tx: &Transaction<'_>, edit: &mut ImportEdit) {
    let current = tx.event(&edit.uid).ok().map(|copy| copy.event);
    let is_official = current.as_ref().is_some_and(|event| event.policy().is_some());
    let defaults = current.map(Event::into_object).unwrap_or_default();
    let Some(after) = &mut edit.event else { return };
    let Some((before, _)) = &mut edit.before else {
        use_defaults(after, &defaults);
        return;
    };

    // An app that saves a new reminder may also rewrite other fields in its own form. That is not an edit either.
    let has_personal_change = use_defaults(&mut after.clone(), before);
    use_defaults(before, &defaults);
    use_defaults(after, &defaults);
    if has_personal_change && is_only_rewritten(before, after, has_personal_change, is_official) {
        after.clone_from(before);
    }
}

/// Replaces the label that Fasti put before the title of a policy's copy with the label of the item's last version. A
/// different label is from an earlier state, or from another office that shares the calendar, so it must not count as an
/// edit.
pub(super) fn keep_label(edit: &mut ImportEdit) {
    let Some(after) = &mut edit.event else { return };
    let Some(Value::String(title)) = after.get_mut("title") else { return };
    let unlabeled = readable::without_label(title, title);
    if unlabeled == title.as_str() {
        return;
    }

    let old_title = edit.before.as_ref().and_then(|(before, _)| before.get("title")?.as_str());
    let old_label = old_title.and_then(|old| old.strip_suffix(readable::without_label(old, old)));
    *title = format!("{}{unlabeled}", old_label.unwrap_or_default());
}

/// Reduces an edit to the changes that a calendar with this role may make.
pub(super) fn permitted(
    tx: &Transaction<'_>,
    edit: &ImportEdit,
    home: Home,
    role: Role,
) -> Result<Permitted, CommandError> {
    let refusal = |kind| match verdict(home, role, kind) {
        ImportAction::Restore(reason) => Some(reason),
        _ => None,
    };
    let keeps_details = refusal(Kind::Details).is_none();

    // Applying the rest of the edit would publish text that was meant to be private.
    if keeps_details
        && let Some(reason) = refusal(Kind::Concealment)
        && conceals(tx, edit)
    {
        return Ok(Permitted { edit: None, dropped: Some(reason) });
    }

    // In the table, a calendar that may delete occurrences may make the remaining kinds of changes too.
    let Some(reason) = refusal(Kind::Cancellation) else {
        return Ok(Permitted { edit: Some(edit.clone()), dropped: None });
    };

    // Build the version to import in place of the item. A canceled item counts as deleted.
    let after = edit.event.as_ref().filter(|after| !Status::has_cancellation(after));
    let kept = match (&edit.before, after) {
        (Some((before, _)), Some(after)) if keeps_details => without_removals(before, after)?,
        (Some((before, _)), Some(after)) if verdict(home, role, Kind::Response).is_written() => {
            filtered(before, after, |path, is_set| is_set && is_response(path))?
        }
        // The item was deleted, or none of its changes is permitted.
        (Some((before, _)), _) => {
            let mut kept = before.clone();
            // The organizer cancels their invitations, and the event itself stays.
            if edit.owner == CopyOwner::Organizer && keeps_details {
                kept.retain(|name, _| name != "participants" && name != "replyTo");
            }
            kept
        }
        // A newly found item is compared with the event itself.
        (None, Some(after)) if keeps_details => {
            without_removals(&ical::as_read(tx.event(&edit.uid)?.event.object()), after)?
        }
        (None, _) => return Ok(Permitted { edit: None, dropped: None }),
    };

    let dropped = (edit.before.is_some() && is_lost(tx, &kept, edit)).then_some(reason);
    Ok(Permitted { edit: Some(ImportEdit { event: Some(kept), ..edit.clone() }), dropped })
}

/// Whether a user's edit makes the item show something other than this office's calendars do.
pub(super) fn is_visible(tx: &Transaction<'_>, edit: &ImportEdit) -> bool {
    edit.before.as_ref().is_some_and(|(before, _)| is_lost(tx, before, edit))
}

/// Whether importing `kept` in place of the item loses a visible change: one that neither `kept` nor the event has. Other
/// differences may be the server's own, and restoring the item for those would repeat forever.
fn is_lost(tx: &Transaction<'_>, kept: &Object, edit: &ImportEdit) -> bool {
    let current = effective::scheduled(tx.state(), &edit.uid).map(Event::into_object);
    let is_canceled = current.as_ref().is_none_or(Status::has_cancellation);
    let Some(after) = &edit.event else { return !is_canceled };

    let is_shown = |name: &str| match name {
        "title" | "locations" => true,
        "description" => description_without_spaces(kept) != description_without_spaces(after),
        _ => name != "status" && says_when(name),
    };
    let is_new = |name: &str| current.as_ref().is_none_or(|own| own.get(name) != after.get(name));
    let has_new_detail =
        ical::changed(kept, after).into_iter().any(|name| is_shown(name) && is_new(name));

    let is_item_canceled = Status::has_cancellation(after);
    let has_new_status =
        is_item_canceled != Status::has_cancellation(kept) && is_item_canceled != is_canceled;
    has_new_detail || has_new_status
}

fn description_without_spaces(event: &Object) -> String {
    let text = event.get("description").and_then(Value::as_str).unwrap_or_default();
    text.split_whitespace().collect()
}

/// Whether the item is private, in whole or in part, while its event is public and began elsewhere.
fn conceals(tx: &Transaction<'_>, edit: &ImportEdit) -> bool {
    let fields = edit.event.as_ref().and_then(|copy| event::flatten(copy).ok()).unwrap_or_default();
    let item_privacy = Privacy::of_fields(&fields).max(Privacy::of_occurrences(&fields));
    item_privacy != Privacy::Public
        && !tx.calendars().private().contains(&edit.uid)
        && tx.event(&edit.uid).is_ok_and(|copy| copy.event.privacy() == Privacy::Public)
        && !home::began_here(tx, &edit.uid)
}

/// Returns `after` without the changes that delete occurrences of `before` or end its series earlier.
fn without_removals(before: &Object, after: &Object) -> Result<Object, CommandError> {
    let dropped = &overrides::dropped(after) - &overrides::dropped(before);
    let keeps_schedule = timing::is_shortened(before, after) || loses_added_dates(before, after);
    if dropped.is_empty() && !keeps_schedule {
        return Ok(after.clone());
    }

    // The preserved iCalendar lines (`is_kept`) could repeat the removal, so they stay as they were too.
    filtered(before, after, |path, _| match overrides::recurrence_id(path) {
        Some(id) => !keeps_schedule && !dropped.contains(&id.to_owned()),
        None if keeps_schedule && time_fields::is_of_series(path) => false,
        None => !event::is_kept(path),
    })
}

/// The earlier version with some of the changes. `counts` gets each changed path, and whether it has a value now.
fn filtered(
    before: &Object,
    after: &Object,
    counts: impl Fn(&str, bool) -> bool,
) -> Result<Object, CommandError> {
    let old = event::flatten(before)?;
    let mut edits = event::replace(&old, &event::flatten(after)?);
    edits.retain(|path, leaf| counts(path, leaf.is_some()));
    Ok(if edits.is_empty() {
        before.clone()
    } else {
        event::unflatten(&event::edited(old, &edits))
    })
}

/// Whether an occurrence that was added by date (`RDATE`) is gone, while the rules are unchanged.
fn loses_added_dates(before: &Object, after: &Object) -> bool {
    let added = |event: &Object| {
        let live = overrides::all(event).filter(|(_, patch)| !overrides::is_excluded(patch));
        overrides::not_in_rules(event, live.map(|(id, _)| id.as_str())).len()
    };
    added(after) < added(before) && timing::has_same_occurrences(before, after)
}
