//! The differences between two versions of a policy's terms, such as a pending change, as lines of text.

use fasti_model::command::{ChangedTerm, DatedPolicy};

/// One line for each term that a pending change alters.
pub(super) fn pending_changes(dated: &DatedPolicy) -> Vec<String> {
    let verb = if dated.policy.approved.is_empty() { "adopted" } else { "approved" };
    change_lines(&dated.changed_terms, verb)
}

/// Lines such as `LABEL: approved OLD, now NEW`. `verb` says what happened to the older version.
pub(super) fn change_lines(changes: &[ChangedTerm], verb: &str) -> Vec<String> {
    let line = |ChangedTerm { label, before, after, .. }: &ChangedTerm| {
        format!("{label}: {verb} {before}, now {after}")
    };
    changes.iter().map(line).collect()
}
