//! Finds the losers of the conflicts between an amendment and an earlier period that an edit ended.
//!
//! Such an amendment is [`outdated`]. Either of two users can lose: its author, or the author of the earlier period's change.

use fasti_policy::carry::value_at as value_in_force;
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;

use super::Loser;
use super::comparison::Comparison;
use crate::rules::conflicts::outdated;

pub(super) fn losers(comparison: &Comparison<'_>) -> Vec<Loser> {
    let written = comparison.fields_of(comparison.edit);
    let mut ended = outdated::all(comparison.before, comparison.uid);
    ended.retain(|found| written.contains_key(&found.path()));
    if !ended.is_empty() {
        let still_open = outdated::paths(comparison.after, comparison.uid);
        ended.retain(|found| !still_open.contains(&found.path()));
    }

    let mut losers = Vec::new();
    for found in ended {
        // An amendment that no longer sets the field inherits the preceding period's value.
        let kept = value_in_force(&comparison.result, &found.path());
        let loser = |edit, value| Loser {
            edit,
            path: found.path(),
            value,
            kept: kept.clone(),
            bases: Vec::new(),
        };

        if !found.is_won_by_amendment(&kept) {
            let author = last_author(comparison, found.writer, &found.path());
            losers.push(loser(author, found.value.clone()));
        }

        // The `rival` is the earlier period's edit. A clash with a rejected change has none, and names the `writer` twice.
        let has_earlier_author = found.rival != found.writer;
        if has_earlier_author && found.with_earlier_passages() != kept {
            losers.push(loser(found.rival, found.with_earlier_passages()));
        }
    }
    losers
}

/// The last edit up to `writer` in which a user wrote a field. Fasti may since have rewritten it to undo a rejected change.
fn last_author(comparison: &Comparison<'_>, writer: Index, path: &str) -> Index {
    let is_authored = |at: &Index| {
        comparison.before.precedes(*at, writer)
            && comparison.cause(*at) == Cause::Authored
            && comparison.fields_of(*at).contains_key(path)
    };
    comparison.before.edits(comparison.uid).into_iter().rfind(is_authored).unwrap_or(writer)
}
