//! Keeps a read-only source, such as a feed or a mailbox, from bringing back text that was erased in Fasti.
//!
//! Other systems receive the redacted event, which becomes their new common version. Fasti cannot write to a read-only
//! source, so that source still has everything that was erased. For example, an admin erases a name from a description, and
//! the feed later fixes a typo in it. Importing that change would bring the name back, so it is ignored.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_base::ids::EntryHash;
use fasti_base::names::Names;
use fasti_base::person::SYSTEM_PREFIX;
use fasti_events::event::{self, Flat};
use fasti_events::overrides::OVERRIDES;
use fasti_events::people::Search;
use fasti_events::place::says_when;
use fasti_events::responses::is_response;
use fasti_model::ImportEdit;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::rules::history;
use serde_json::Value;

use crate::transaction::Transaction;

/// Removes the source's changes to text and participants that may have been erased in Fasti. If an erasure removed the
/// edits that the source knew, this also bases the edit on the remaining history.
pub fn keep_redactions(
    tx: &mut Transaction<'_>,
    edit: &mut ImportEdit,
    is_feed: bool,
) -> Result<(), CommandError> {
    let state = tx.state();
    if edit.before.is_none() {
        edit.before = assumed_version(state, edit)?;
    }
    let uid = &edit.uid;
    let Some((before, known_heads)) = &mut edit.before else { return Ok(()) };

    let was_erased = history::was_erased(state, uid);
    // Private details have no history that shows an erasure, and a feed can make them public afterward.
    let is_private = edit.owner.invitee().is_none() && state.calendars.private().contains(uid);
    let keeps_text = was_erased || is_private;
    let needs_check = keeps_text || is_feed;
    if !needs_check || state.event(uid).is_none() {
        return Ok(());
    }
    if let Some(first) = history::restart_after(state, uid, known_heads) {
        *known_heads = vec![first];
    }

    // `old` and `new` are the source's versions, and `stored` is Fasti's.
    let Some(after) = &mut edit.event else { return Ok(()) };
    let old = event::flatten(before)?;
    let mut new = event::flatten(after)?;
    let stored = state.calendars.local_fields(state.log.graph(), uid);

    let removed_guests = &guests(&old) - &guests(&stored);
    let has_lost_content = was_erased || !removed_guests.is_empty();
    let may_be_erased = |path: &String| {
        // The original iCalendar lines repeat all participants and text.
        let may_repeat_it = has_lost_content && event::is_kept(path);
        let is_of_removed_guest =
            guest_field(path).is_some_and(|field| removed_guests.contains(&field.guest_id));
        let was_edited_here = old.get(path).is_some_and(|leaf| stored.get(path) != Some(leaf));
        let is_edited_text = keeps_text && was_edited_here && may_have_text(path);
        may_repeat_it || is_of_removed_guest || is_edited_text
    };

    // Put the old values back in place of such changes. `withheld` is sorted, because it comes from a sorted map.
    let withheld =
        new.extract_if(.., |path, leaf| old.get(path) != Some(leaf) && may_be_erased(path));
    let mut withheld = Vec::from_iter(withheld.map(|(path, _)| path));
    if withheld.is_empty() {
        return Ok(());
    }
    new.extend(old.into_iter().filter(|(path, _)| withheld.binary_search(path).is_ok()));
    *after = event::unflatten(&new);

    withheld.retain(|path| !event::is_kept(path));
    if let Some(path) = withheld.first() {
        let member = path.split('/').next().unwrap_or_default();
        tx.alarm(format!(
            "event {uid:?}: ignored its source's change to {member:?}, which may have erased text"
        ));
    }
    Ok(())
}

/// Removes the people who were erased from an event, in an item whose last version the subscription does not know.
///
/// A new or restored subscription finds the item as it was before the erasure. Only the hashes in the request tell the erased
/// person from a new guest. A text that names them gets the value that it has in Fasti.
pub fn drop_erased_people(state: State<'_>, edit: &mut ImportEdit) -> Result<(), CommandError> {
    let uid = &edit.uid;
    let Some(item) = &mut edit.event else { return Ok(()) };
    let json = |fields: &Flat| Value::Object(event::unflatten(fields));

    for (request, hashed) in state.calendars.retention().person_requests() {
        if !may_have_changed(state, request, uid) {
            continue;
        }
        let names = Names::from_hashes(hashed);
        let original = event::flatten(item)?;
        let search = Search::new(&names, &json(&original));
        let stored = state.calendars.local_fields(state.log.graph(), uid);
        // The erasure kept the event, or a user has invited the person again.
        if search.remove(&stored)? != stored {
            continue;
        }

        let names_person = |fields: &Flat, path: &String| {
            search.mentions(&Value::Object(event::unflatten(fields.get_key_value(path))))
        };
        let mut fields = search.remove(&original)?;
        let returns = |path: &&String| names_person(&fields, path) && !names_person(&stored, path);
        let returning: Vec<String> = fields.keys().filter(returns).cloned().collect();
        for path in returning {
            fields.remove(&path);
            fields.extend(stored.get(&path).map(|leaf| (path, leaf.clone())));
        }
        if fields != original {
            *item = event::unflatten(&fields);
        }
    }
    Ok(())
}

/// Whether a request to erase a person may have changed a stored event.
fn may_have_changed(state: State<'_>, request: Index, uid: &str) -> bool {
    let requested_at = state.log.graph().node(request).time;
    let details = state.calendars.private().get(uid);
    let had_details = details.is_some_and(|details| details.created() <= requested_at);
    let is_affected = had_details || history::was_erased(state, uid);
    is_affected && state.log.is_accepted(request) && state.event(uid).is_some()
}

/// The source's last version of an event whose history was erased, for a new or restored subscription that has no record of it.
///
/// Any text that Fasti lacks may have been erased. So this is the item itself with Fasti's times, and only new times are imported.
fn assumed_version(
    state: State<'_>,
    edit: &ImportEdit,
) -> Result<Option<(Object, Vec<EntryHash>)>, CommandError> {
    let uid = &edit.uid;
    let Some(item) = &edit.event else { return Ok(None) };
    let is_rewritten = history::was_erased(state, uid) && state.event(uid).is_some();
    // Only the response is imported from an invitation.
    if !is_rewritten || edit.owner.invitee().is_some() {
        return Ok(None);
    }

    let graph = state.log.graph();
    let stored = state.calendars.local_fields(graph, uid);
    let mut version = event::flatten(item)?;
    version.retain(|path, _| !is_series_time(path));
    version.extend(stored.into_iter().filter(|(path, _)| is_series_time(path)));

    // The source knows its own imports, and otherwise only the version from before the erasure.
    let is_import =
        |at: &Index| state.log.person_of(*at).is_some_and(|name| name.starts_with(SYSTEM_PREFIX));
    let last_import = history::edits(state, uid).into_iter().rfind(is_import);
    let known_edit = last_import.or_else(|| history::first_edit(state, uid));
    let known_heads = known_edit.map(|at| graph.node(at).hash).into_iter().collect();
    Ok(Some((event::unflatten(&version), known_heads)))
}

/// False for the series' times, its revision and responses, which no erasure removes.
fn may_have_text(path: &str) -> bool {
    !is_series_time(path) && !matches!(path, "updated" | "sequence") && !is_response(path)
}

fn is_series_time(path: &str) -> bool {
    says_when(path) && !path.starts_with(OVERRIDES)
}

/// The IDs of the participants that the series or any occurrence names.
fn guests(fields: &Flat) -> BTreeSet<String> {
    let all = fields.keys().filter_map(|path| guest_field(path));
    let identifying =
        all.filter(|field| ["name", "email", "sendTo"].contains(&field.name.as_str()));
    identifying.map(|field| field.guest_id).collect()
}

/// The part of a participant that a path leads to.
struct GuestField {
    guest_id: String,
    /// Empty for the whole participant.
    name: String,
}

fn guest_field(path: &str) -> Option<GuestField> {
    // An override has a participant's path in one escaped key.
    let path = path.replace("~1", "/");
    let mut keys = path.split('/').skip_while(|key| *key != "participants").skip(1);
    let guest_id = keys.next()?.into();
    let name = keys.next().unwrap_or_default().into();
    Some(GuestField { guest_id, name })
}
