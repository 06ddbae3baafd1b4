//! Describes what an approval would sign although nobody asked for it, or the approver may not have seen it.
//!
//! The approver must confirm these effects.

use fasti_base::error::Object;
use fasti_base::warning::{Warning, WarningKind};
use fasti_model::ChangedTerm;
use fasti_query::views::terms;
use fasti_state::rules::record::{PolicyRecord, approval};

/// The limit on the terms in a confirmation.
const LISTED_MAX: usize = 50;
/// The limit on each of their values.
const VALUE_CHARS_MAX: usize = 2000;

/// The terms that approving `version` would newly sign. Before the first approval, those are all of them.
pub(super) fn changes(record: &PolicyRecord<'_>, version: &Object) -> Vec<Warning> {
    let id = &record.view().policy;
    let lifecycle = &record.lifecycle;
    let approved = if lifecycle.was_approved() { lifecycle.separate_content() } else { None };
    let changes = match approved {
        Some(approved) => terms::changes(record.scope, approved, version),
        None => terms::all(record.scope, version),
    };
    if changes.is_empty() && !record.view().changed {
        return Vec::new();
    }

    let mut lines = vec![format!(
        "this approves several separate changes to {id:?}, and you may not have seen them all; an approval with the ETag that you reviewed needs no confirmation"
    )];
    lines.extend(changes.iter().take(LISTED_MAX).map(|term| line(term, approved.is_some())));
    if changes.len() > LISTED_MAX {
        let omitted = changes.len() - LISTED_MAX;
        lines.push(format!("it signs {omitted} more terms, which `fasti policy show` lists"));
    }
    lines.into_iter().map(|line| Warning::new(WarningKind::UnseenChanges, line)).collect()
}

/// `None` unless the pending change's author has retracted the request for it.
pub(super) fn retraction(record: &PolicyRecord<'_>) -> Option<Warning> {
    let by = approval::retraction(record)?;
    let id = &record.view().policy;
    let user = by.person.unwrap_or(by.name);
    let text = format!("this approves a change to {id:?} whose request {user} had retracted");
    Some(Warning::new(WarningKind::RetractedRequest, text))
}

/// Such as `it signs budget: 999 (approved: 100)`.
fn line(term: &ChangedTerm, was_approved: bool) -> String {
    let signed = format!("it signs {}: {}", term.label, shortened(&term.after));
    if was_approved { format!("{signed} (approved: {})", shortened(&term.before)) } else { signed }
}

fn shortened(value: &str) -> String {
    match value.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}… (`fasti policy show` has the rest)", &value[..end]),
        None => value.to_owned(),
    }
}
