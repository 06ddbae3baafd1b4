//! Removes Fasti's own writes from the changes in a synced item. The log brings the edits behind them.
//!
//! Several offices can sync the same calendar, so one office's write looks like a change to the others. A seal on the
//! item identifies the values that Fasti wrote, which tells them apart from a user's edit.

use fasti_base::error::Object;
use fasti_events::overrides::OVERRIDES;
use fasti_events::privacy::is_shared;
use fasti_model::{ImportEdit, Observation};
use serde_json::Value;

use super::home::{other_writer, writer};
use crate::transaction::Transaction;

/// Copies the sealed values into the item's earlier version, so that they do not count as an edit. Returns true if the item
/// has no other changes.
pub fn skip_members_write(
    tx: &Transaction<'_>,
    edit: &mut ImportEdit,
    observed: &Observation,
) -> bool {
    let Some((before, _)) = &mut edit.before else { return false };
    let Some(item) = &edit.event else { return false };

    // Another member wrote the whole item, and no user has changed it since.
    if observed.is_sealed && other_writer(tx, observed.last_writer.as_deref()).is_some() {
        before.clone_from(item);
        return true;
    }

    // Otherwise only some values are still as an office wrote them. That must be this office or a current member.
    let office = observed.sealed_by.as_deref();
    let is_own = writer(tx, office).is_some_and(|key| tx.log().is_own_key(&key));
    if !is_own && other_writer(tx, office).is_none() {
        return false;
    }

    // If two offices have an event's private details, only the calendar carries their changes.
    let private = tx.calendars().private();
    let is_replicated = |path: &str| {
        if !private.contains(&edit.uid) {
            return true;
        }
        is_shared(path) && !private.is_secret(&edit.uid)
    };
    for path in observed.sealed.iter().filter(|path| is_own || is_replicated(path)) {
        match path.split_once('/') {
            Some((OVERRIDES, id)) => set_occurrence(before, id, item),
            _ => set(before, path, item.get(path)),
        }
    }
    before == item
}

fn set_occurrence(event: &mut Object, id: &str, source: &Object) {
    if let Value::Object(all) = event.entry(OVERRIDES).or_insert(Object::new().into()) {
        set(all, id, source.get(OVERRIDES).and_then(|all| all.get(id)));
        if all.is_empty() {
            event.shift_remove(OVERRIDES);
        }
    }
}

fn set(object: &mut Object, name: &str, value: Option<&Value>) {
    match value {
        Some(value) => object.insert(name.to_owned(), value.clone()),
        None => object.shift_remove(name),
    };
}
