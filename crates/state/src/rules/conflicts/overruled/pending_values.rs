//! Finds the values that an edit replaced while they awaited approval.

use std::collections::BTreeSet;

use fasti_events::{event, merge};
use fasti_policy::carry::value_at as value_in_force;
use fasti_policy::marks;
use serde_json::Value;

use super::comparison::Comparison;
use super::{Loser, is_users_value, pending_change, read_unrevoked};
use crate::rules::record::PolicyRecord;

pub(super) fn losers(comparison: &Comparison<'_>) -> Vec<Loser> {
    read_unrevoked(comparison.before, comparison.uid, |record| replaced_values(comparison, record))
}

/// The pending values that the edit replaced entirely, without a conflict. A value does not lose if the edit keeps a
/// part of its change. `record` is the policy before the edit.
fn replaced_values(comparison: &Comparison<'_>, record: &PolicyRecord<'_>) -> Vec<Loser> {
    let Some(adopted) = record.version_to_restore() else { return Vec::new() };
    let adopted = event::flatten(adopted).unwrap_or_default();

    let mut losers = Vec::new();
    for path in comparison.fields_of(comparison.edit).into_keys() {
        if !is_users_value(&path) || marks::is_mark(&path) || comparison.keeps_overwritten(&path) {
            continue;
        }
        let Some(change) = pending_change(record, &path) else { continue };

        let mut pending = comparison.latest_writes(&path);
        pending.retain(|(at, _)| change.edits.contains(at));
        let mut replaced = comparison.losers_among(&path, pending);

        let base = value_in_force(&adopted, &path);
        replaced
            .retain(|loser| loser.value != base && !keeps_some_change(comparison, loser, &base));
        losers.extend(replaced);
    }
    losers
}

/// Whether the kept text or list has one of the sentences or items that the loser added to `base`, or lacks one that it
/// only removed.
fn keeps_some_change(comparison: &Comparison<'_>, loser: &Loser, base: &Value) -> bool {
    let level = comparison.before.state.log.levels().active();
    let parts = |value| BTreeSet::from_iter(merge::parts(level, &loser.path, value));
    let adopted = parts(base);
    let proposed = parts(&loser.value);
    let kept = parts(&loser.kept);

    let only_removes = proposed.is_subset(&adopted);
    if only_removes {
        return adopted.difference(&proposed).any(|removed| !kept.contains(removed));
    }
    proposed.difference(&adopted).any(|added| kept.contains(added))
}
