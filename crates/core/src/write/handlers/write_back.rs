//! Applies a publication that returns a delivery's base.

use super::events;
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
        if !held.matches(delivered) {
            // A retry: the system may have lost the response to its edit.
            return Ok((written, Some(held.clone())));
        }
        return Ok((Written { pending: false, warnings: Vec::new(), ..written }, None));
    };
    let mut written = events::publish_as(tx, &changes.publication, Change::WriteBack(&changes))?;
    let graph = tx.log().graph();
    let new = (first_new..graph.len()).filter_map(|at| edit_of(graph, at));
    if new.flat_map(|edit| edit.fields).any(|(path, _)| overwrite::is_mark(&path)) {
        written.warnings.push(OVERWROTE.into());
    }
    Ok((written, Some(changes.after)))
}
