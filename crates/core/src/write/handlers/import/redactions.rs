//! Edits from a source that is only read, of an event that may have been redacted.
//!
//! Other systems get the redacted event as a new common version. This source still has everything that was erased.

use serde_json::Value;

use crate::base::error::CommandError;
use crate::events::event;
use crate::events::overrides::OVERRIDES;
use crate::events::place::says_when;
use crate::events::responses::is_response;
use crate::model::ImportEdit;
use crate::policy::marks::under;
use crate::state::rules::history;
use crate::write::transaction::Transaction;

/// Bases an edit on the event's remaining history, without its changes to the text and participants that were edited in Fasti.
pub(crate) fn keep_redactions(
    tx: &mut Transaction<'_>,
    edit: &mut ImportEdit,
    is_feed: bool,
) -> Result<(), CommandError> {
    let (log, calendars, uid) = (tx.log(), tx.calendars(), &edit.uid);
    let Some((before, seen)) = &mut edit.before else { return Ok(()) };
    // Private details have no history that shows an erasure, and a feed can make them public afterward.
    let keeps_text = history::was_erased(log, calendars, uid)
        || edit.owner.invitee().is_none() && calendars.private().contains(uid);
    if !(keeps_text || is_feed) || calendars.event(log, uid).is_none() {
        return Ok(());
    }
    if let Some(first) = history::restart_after(log, calendars, uid, seen) {
        *seen = vec![first];
    }
    let Some(after) = &mut edit.event else { return Ok(()) };
    let (old, mut new) = (event::flatten(before)?, event::flatten(after)?);
    let stored = calendars.local_fields(log.graph(), uid);
    let guests = before.get("participants").and_then(Value::as_object).into_iter().flatten();
    let mut removed = Vec::from_iter(guests.map(|(id, _)| format!("participants/{id}/")));
    removed.retain(|guest| under(&stored, guest).next().is_none());
    let may_be_erased = |path: &String| {
        // An override has a participant's path in one escaped key.
        let unescaped = format!("{path}/").replace("~1", "/");
        let is_time = path == "updated"
            || path == "sequence"
            || says_when(path) && !path.starts_with(OVERRIDES);
        removed.iter().any(|guest| event::is_kept(path) || unescaped.contains(guest))
            || keeps_text
                && !is_time
                && !is_response(path)
                && old.get(path).is_some_and(|leaf| stored.get(path) != Some(leaf))
    };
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
