//! Completes the card of a pending change or a dispute: the form in which a user compares its choices.
//!
//! A choice is `approve` for the working copy, `restore` for the adopted version, `withdraw`, or an approved version's digest.
//! The card only names each one's author, because the policy itself has the terms of each version.

use fasti_model::decisions::StatementKind;
use fasti_model::{Conflict, ConflictCard, ConflictValue, ConflictView, SignatureView};
use fasti_replication::log::graph::Index;
use fasti_state::rules::adoption::{Scope, last_approval};
use fasti_state::rules::conflicts::labels;
use fasti_state::rules::history::signature;
use fasti_state::rules::record::PolicyRecord;

use super::author;

pub(super) fn describe(scope: Scope<'_>, view: &ConflictView, card: &mut ConflictCard) {
    card.label = labels::of(&Conflict::Policy { uid: view.uid.clone() });
    let statements = scope.statements(&view.uid);
    let adopted = last_approval(scope.state.log, &statements);

    for choice in &mut card.choices {
        let keep = choice.keep.as_str().unwrap_or_default();
        let is_source = |side: &&ConflictValue| {
            let statement = scope
                .state
                .log
                .graph()
                .index(&side.entry)
                .and_then(|at| statements.accepted.get(&at));
            match statement.map(|statement| &statement.kind) {
                // The entry is an edit.
                None => keep == "approve",
                Some(StatementKind::Approved(content)) => {
                    keep == "restore" || content.version() == keep
                }
                Some(StatementKind::Revoked) => keep == "withdraw",
                Some(_) => false,
            }
        };

        choice.shown =
            keep == "restore" || adopted.is_some_and(|(_, content)| content.version() == keep);
        choice.by = match (keep, adopted) {
            ("restore", None) => publisher(scope, &view.uid),
            _ => author(view.values.iter().find(is_source)),
        };
    }
}

/// The author of the last edit that took effect without an approval.
fn publisher(scope: Scope<'_>, uid: &str) -> Option<SignatureView> {
    let state = scope.state;
    let order = |at: &Index| {
        let node = state.log.graph().node(*at);
        (node.time, node.depth, node.hash)
    };
    let edits = PolicyRecord::now(state, uid).published_edits();
    edits.into_iter().max_by_key(order).map(|at| signature(state.log, at))
}
