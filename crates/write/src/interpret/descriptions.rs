//! Completes an edit that rewords only one form of a description, so that all apps show the same text.
//!
//! Some apps store the same text as HTML beside the plain description, and Fasti preserves that HTML copy. If an edit changes the
//! words of only the HTML copy, the plain text gets them too. If it changes only the plain text, the HTML copy is dropped.

use fasti_base::error::CommandError;
use fasti_calendar::ical::formatted;
use fasti_events::event::{self, Flat};
use fasti_events::policy_terms::Policy;

use super::target::Resolved;

/// `fields` is the event before the edit.
pub(super) fn keep_in_step(fields: &Flat, resolved: &mut Resolved) -> Result<(), CommandError> {
    let saw_current_version = matches!(resolved, Resolved::Current(_));
    let (Resolved::Current(edits) | Resolved::Concurrent { edits, .. }) = resolved else {
        return Ok(());
    };
    // Apps never get a policy's preserved lines.
    let is_policy = fields.contains_key(Policy::KIND_PATH);
    if is_policy || !fields.keys().any(|path| formatted::may_hold_twin(path)) {
        return Ok(());
    }

    let before = event::unflatten(fields);
    let requested = event::unflatten(&event::edited(fields.clone(), edits));
    let mut completed = requested.clone();
    // An HTML copy from an earlier version has other words even if its author only made one of them bold.
    if saw_current_version {
        formatted::replace_outdated_texts(&before, &mut completed);
    }
    formatted::drop_outdated_twins(&before, &mut completed);

    if completed != requested {
        edits.extend(event::replace(&event::flatten(&requested)?, &event::flatten(&completed)?));
    }
    Ok(())
}
