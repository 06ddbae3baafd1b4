//! Finds the values that an edit replaced while they awaited approval.

use fasti_events::event;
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
    let level = comparison.before.state.log.levels().active();

    let mut losers = Vec::new();
    for path in comparison.fields_of(comparison.edit).into_keys() {
        if !is_users_value(&path) || marks::is_mark(&path) || comparison.keeps_overwritten(&path) {
            continue;
        }
        let Some(change) = pending_change(record, &path) else { continue };

        let mut pending = comparison.latest_writes(&path);
        pending.retain(|(at, _)| change.edits.contains(at));
        let base = value_in_force(&adopted, &path);
        for mut loser in comparison.losers_among(&path, pending) {
            loser.bases.push(base.clone());
            if loser.value == base || loser.survives_in(level, &loser.kept) {
                continue;
            }

            // Bo's text also has Ana's pending sentence. An edit that removes only her sentence keeps his own change.
            let found = value_found_by(comparison, &loser);
            if found != loser.value {
                loser.bases.push(found);
            }
            if !loser.survives_in(level, &loser.kept) {
                losers.push(loser);
            }
        }
    }
    losers
}

/// The value that a field had just before the loser's edit.
fn value_found_by(comparison: &Comparison<'_>, loser: &Loser) -> Value {
    let scope = comparison.before;
    let is_earlier = |at| at != loser.edit && scope.precedes(at, loser.edit);
    let fields = scope.fields(comparison.uid, is_earlier).unwrap_or_default();
    value_in_force(&fields, &loser.path)
}
