//! Applies a publication that returns a delivery's base.

use super::{events, publisher};
use crate::base::error::{CommandError, Condition, Written};
use crate::events::event::FieldEdits;
use crate::events::overwrite;
use crate::policy::PolicyEvent;
use crate::policy::write_back::{Base, Salt};
use crate::state::calendars::documents::edit_of;
use crate::write::interpret::Change;
use crate::write::transaction::Transaction;

const OVERWROTE: &str = "this write-back replaced a change that was made after its base; the other value is listed as a conflict";

/// `held` began as `delivered`. Also returns the system's new record, unless the request is an echo.
pub(crate) fn write_back(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
    salt: Salt,
    [delivered, held]: [&Base; 2],
) -> Result<(Written, Option<Base>), CommandError> {
    let (uid, first_new) = (request.uid(), tx.log().graph().len());
    let current = tx.event(&uid)?;
    let Some(changes) = held.compare(salt, delivered, request, current.event.object())? else {
        let nothing = Change::Fields(FieldEdits::new());
        let written = events::write(tx, &uid, nothing, &Condition::Always)?;
        // The system may have lost the response to its edit.
        let retried = (!held.matches(delivered)).then(|| held.clone());
        if written.pending
            && retried.is_some()
            && let Ok(Some(edit)) =
                delivered.compare(salt, delivered, request, current.event.object())
            && !publisher::is_adopted(tx, &uid, Change::WriteBack(&edit))
        {
            return Ok((written, retried));
        }
        return Ok((Written { pending: false, warnings: Vec::new(), ..written }, retried));
    };
    let mut written = events::publish_as(tx, &changes.publication, Change::WriteBack(&changes))?;
    let graph = tx.log().graph();
    let new = (first_new..graph.len()).filter_map(|at| edit_of(graph, at));
    if new.flat_map(|edit| edit.fields).any(|(path, _)| overwrite::is_mark(&path)) {
        written.warnings.push(OVERWROTE.into());
    }
    Ok((written, Some(changes.after)))
}
