//! Keeps a new or restored subscription from importing an event that was erased or has expired.
//!
//! Such a subscription has no record of its items, so each seems new. For example, an admin erases a feed's event, and the node
//! is later restored. The feed still has the event, and only the log shows that its UID was erased.

use fasti_events::parsed::Event;
use fasti_model::ImportEdit;
use fasti_state::rules::history;

use super::context::Imported;
use crate::handlers::external::expired::is_expired_event;
use crate::transaction::Transaction;

/// Skips a newly found item of a destroyed event. Returns `None` for any other item.
///
/// The item counts as a version from before the erasure, so its later changes are skipped too.
pub fn skip_destroyed(tx: &Transaction<'_>, edit: &ImportEdit) -> Option<Imported> {
    let state = tx.state();
    let uid = &edit.uid;
    if edit.before.is_some() || !history::is_destroyed(state, uid) {
        return None;
    }

    let item = Event::new(edit.event.clone()?);
    let is_later_event = history::has_expired(state, uid) && !is_expired_event(tx, uid, &item);
    if is_later_event {
        return None;
    }

    let erased_edit = history::first_edit(state, uid).map(|at| state.log.graph().node(at).hash);
    Some(Imported::from(erased_edit.into_iter().collect::<Vec<_>>()))
}
