//! Divides an edit between the log and this office's private details.
//!
//! | Privacy | In the log | In the local [`Overlay`] |
//! |---|---|---|
//! | Public | Everything | Nothing |
//! | Private | A redacted event, which shows as "Busy" | The differences from that |
//! | Secret | Nothing, or a canceled placeholder if it was shared before | Everything |
//!
//! The overlay never leaves this node.

use fasti_base::error::{CommandError, invalid};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::overrides;
use fasti_events::place::{CALENDAR_UIDS, DEFAULT_CALENDAR, REMOVED, is_calendar};
use fasti_events::privacy::{Privacy, is_shared, redact};
use fasti_events::status::Status;
use fasti_policy::{self as policy, POLICIES};
use fasti_state::State;
use fasti_state::calendars::private::Overlay;
use fasti_state::rules::conflicts::private_details::is_decided_here;
use fasti_state::rules::privacy::{changes_privacy, effective, has_private_part};
use fasti_state::rules::{holds, policies};

use super::Request;
use super::target::EditTarget;

/// A change to an event's private details.
pub(crate) enum PrivateUpdate {
    Set(Overlay),
    Remove,
}

/// Returns the edits for the log, and the update to the private details. The update is `None` if the event has no private
/// part before or after the edits.
pub(super) fn divide(
    request: Request<'_>,
    target: &EditTarget<'_>,
    mut edits: FieldEdits,
) -> Result<(FieldEdits, Option<PrivateUpdate>), CommandError> {
    let Request { state, time, is_catching_up, .. } = request;
    let uid = target.uid();
    let graph = state.log.graph();
    if !has_private_part(state, uid, target.fields(), &edits) {
        if is_calendar(uid) {
            edits.remove(Privacy::FIELD);
        }
        return Ok((edits, None));
    }

    // Includes orphaned overrides, which would otherwise be deleted.
    let after = event::edited(state.calendars.local_fields(graph, uid), &edits);
    let shared = state.calendars.shared_fields(graph, uid);
    let overlay = state.calendars.private().get(uid);
    let privacy = effective(state, uid, &after);

    // A *foreign* event is one that another office made private. Its fields stay shared, but this office's additions do not,
    // and its privacy never blocks an edit.
    let is_foreign = overlay.is_none() && !shared.is_empty() && !changes_privacy(&edits);
    if !is_foreign && privacy != Privacy::Public {
        check_may_be_private(state, uid, &after, privacy, shared.is_empty())?;
    }

    let new_shared = match privacy {
        Privacy::Public => after.clone(),
        _ if is_foreign => {
            let always_shared = edits.iter().filter(|(path, _)| is_shared(path));
            let always_shared = always_shared.map(|(path, leaf)| (path.clone(), leaf.clone()));
            event::edited(shared.clone(), &always_shared.collect())
        }
        Privacy::Private => redact(&after),
        // Another office's event with the same UID is unrelated.
        Privacy::Secret
            if shared.is_empty() || overlay.as_ref().is_some_and(Overlay::is_secret) =>
        {
            shared.clone()
        }
        Privacy::Secret => placeholder(uid, &shared),
    };

    let is_secret = privacy == Privacy::Secret && !is_foreign;
    let is_deleted = is_secret && after.get(REMOVED) == Some(&Leaf::Bool(true));
    if let Some(overlay) = &overlay {
        let edit = holds::PrivateEdit { uid, overlay, after: &after, deletes: is_deleted };
        holds::check_private_edit(state, edit, is_catching_up)?;
    }

    let is_all_shared = is_foreign && new_shared == after;
    let is_deleted_event = is_deleted && !is_calendar(uid);
    let has_no_details = privacy == Privacy::Public || is_all_shared || is_deleted_event;
    let update = if has_no_details {
        PrivateUpdate::Remove
    } else {
        let base = if is_secret { &Flat::new() } else { &new_shared };
        let mut fields = event::replace(base, &after);
        // The overlay always has its own privacy setting, so that another office's edit cannot make the event public.
        fields.insert(Privacy::FIELD.into(), after.get(Privacy::FIELD).cloned());
        let created = overlay.map_or(time, |overlay| overlay.created());
        PrivateUpdate::Set(Overlay::new(is_secret, fields, created, time)?)
    };

    let mut shared_edits = event::replace(&shared, &new_shared);
    for path in replaced_hidden_paths(state, uid, &edits, privacy) {
        let value = new_shared.get(&path).cloned();
        shared_edits.insert(path, value);
    }
    // Resolving a conflict writes a value even if it is the winner already.
    edits.retain(|path, leaf| leaf.is_some() && new_shared.get(path) == leaf.as_ref());
    shared_edits.extend(edits);
    Ok((shared_edits, Some(update)))
}

/// The fields in which the edits replace values that the log has, but that a merge hides. `privacy` is the event's new one.
fn replaced_hidden_paths(
    state: State<'_>,
    uid: &str,
    edits: &FieldEdits,
    privacy: Privacy,
) -> Vec<String> {
    let graph = state.log.graph();
    let documents = state.calendars.documents();
    let details = documents.hidden_details(graph, uid).map(|hidden| hidden.values);
    let mut paths: Vec<String> = details.unwrap_or_default().into_keys().collect();

    match privacy {
        Privacy::Secret => return Vec::new(),
        // The event is published as its owner has it.
        Privacy::Public => {}
        Privacy::Private => {
            paths.retain(|path| edits.contains_key(path) && is_decided_here(state, uid));
        }
    }

    // Choosing a clear removes the value that it hides.
    let removed = edits.iter().filter(|(_, leaf)| leaf.is_none()).map(|(path, _)| path);
    let is_live =
        |path: &&String| is_shared(path) && !documents.values(graph, uid, path).is_empty();
    paths.extend(removed.filter(is_live).cloned());
    paths
}

/// Gives a public series the privacy of its private or secret occurrences, and returns a warning if it did. Fails if the
/// edit marks an occurrence of another office's public series, or makes one of any shared series secret.
///
/// JSCalendar has one privacy setting per series (RFC 8984, section 4.3.5), but calendar apps let users mark one
/// occurrence. Ignoring the setting would publish the text that it protects.
pub(super) fn protect_occurrences(
    state: State<'_>,
    target: &EditTarget<'_>,
    edits: &mut FieldEdits,
) -> Result<Option<Warning>, CommandError> {
    if !edits.keys().any(|path| path == Privacy::FIELD || overrides::recurrence_id(path).is_some())
    {
        return Ok(None);
    }
    let after = event::edited(target.fields().clone(), edits);
    let wanted = Privacy::of_occurrences(&after);
    if wanted == Privacy::Public {
        return Ok(None);
    }

    let before = effective(state, target.uid(), target.fields());
    let settings =
        edits.iter().filter_map(|(path, leaf)| Some(Privacy::of_mark(path, leaf.as_ref()?)));
    let written_setting = settings.max().unwrap_or(Privacy::Public);

    let creator = target.current().and_then(|copy| copy.creator);
    let is_ours =
        creator.is_none_or(|office| state.log.roster().keys(&state.log.origin()).contains(&office));
    if !is_ours && before == Privacy::Public {
        if written_setting == Privacy::Public {
            return Ok(None);
        }
        return Err(invalid(
            Privacy::FIELD,
            "a private occurrence would hide this series from the office that created it; add a separate private event instead",
        ));
    }

    // A secret series leaves everyone else's calendar, and apps show no warning.
    let own = Privacy::of_fields(&after);
    let hides_series = match own {
        Privacy::Public => wanted == Privacy::Secret,
        Privacy::Private => false,
        // Reading iCalendar has already given the series the setting of its occurrence.
        Privacy::Secret => written_setting == Privacy::Secret,
    };
    let is_shared_series = before != Privacy::Secret
        && !state.calendars.shared_fields(state.log.graph(), target.uid()).is_empty();
    if hides_series && is_shared_series {
        return Err(invalid(
            Privacy::FIELD,
            "a confidential occurrence would remove this whole series from everyone else's calendar; add a separate confidential event instead",
        ));
    }

    if own != Privacy::Public {
        return Ok(None);
    }
    edits.insert(Privacy::FIELD.into(), Some(wanted.leaf()));
    let was_visible = before == Privacy::Public && target.current().is_some();
    let kind = if was_visible { WarningKind::SeriesHidden } else { WarningKind::StaysPrivate };
    let text =
        format!("the whole series is {}, because one of its occurrences is", wanted.as_str());
    Ok(Some(Warning::new(kind, text)))
}

/// The fields of a deleted calendar.
pub(super) fn deleted_calendar() -> Flat {
    Flat::from([("@type".into(), Leaf::Text("Group".into())), (REMOVED.into(), Leaf::Bool(true))])
}

/// Refuses a private policy, a private calendar that is already shared, and making an event with bookings secret. `is_new` is true
/// if the log has no fields of the event or calendar.
fn check_may_be_private(
    state: State<'_>,
    uid: &str,
    fields: &Flat,
    privacy: Privacy,
    is_new: bool,
) -> Result<(), CommandError> {
    let is_shared_calendar = |calendar: &str| {
        if [DEFAULT_CALENDAR, POLICIES].contains(&calendar) {
            return true;
        }
        if state.calendars.private().contains(uid) {
            return false;
        }
        !is_new || !state.calendars.projection().events_in(calendar, 1).is_empty()
    };

    let problem = if policy::is_policy(uid, fields) || policies::id_of(state, uid).is_some() {
        "a policy cannot be private"
    } else if uid.strip_prefix(CALENDAR_UIDS).is_some_and(is_shared_calendar) {
        "this calendar is already shared with all offices; create a new private calendar and move your events there"
    } else if privacy == Privacy::Secret
        && !state.calendars.private().is_secret(uid)
        && state.calendars.bookings().of_event(uid).next().is_some()
    {
        "its bookings are visible to other offices; make it private instead, which hides everything else"
    } else {
        return Ok(());
    };
    Err(invalid(Privacy::FIELD, problem))
}

/// Returns the fields that stay in the log when a shared event or calendar becomes secret. Other offices see it as deleted.
fn placeholder(uid: &str, shared: &Flat) -> Flat {
    if is_calendar(uid) {
        return deleted_calendar();
    }
    let mut fields = redact(shared);
    let kind = fasti_calendar::Kind::of(&event::unflatten(&fields));
    fields.insert(Status::field(kind).into(), Leaf::Text(Status::CANCELED.into()));
    fields.insert(REMOVED.into(), Leaf::Bool(true));
    fields
}
