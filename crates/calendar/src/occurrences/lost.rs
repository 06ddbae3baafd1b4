//! Finds overrides whose occurrences no longer exist.
//!
//! In RFC 8984 (4.3.5), an override whose recurrence ID matches no rule adds an occurrence. If one office moves a
//! series while another edits one occurrence, that occurrence would therefore take place twice. To detect this, Fasti
//! marks the overrides of deliberately added occurrences. An unmarked override that has changes and matches no rule is
//! *lost*, and a user must resolve it.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::civil::DateTime;
use jiff::{SignedDuration, ToSpan as _};
use serde_json::Value;

use super::Series;
use crate::object::{ADDED, KEPT, Object, without};
use crate::recurrence::local_date_time;

/// The widening distances, in hours, within which a replacement for a lost occurrence is sought.
const NEAR: [i64; 4] = [1, 24, 7 * 24, 31 * 24];
/// The most occurrences that are examined at each distance.
const NEAR_MAX: usize = 10_000;

/// The most lookups of a date in a rule, which take about 0.1 s in all. Further overrides count as added occurrences.
const LOOKED_UP_MAX: usize = 4096;

/// The keys of *lost* overrides, which change an occurrence that the rules no longer produce and lack the [`ADDED`]
/// mark.
///
/// RFC 8984 treats such an override as an added occurrence. If one office moves a series while another edits one
/// occurrence, that occurrence would therefore take place twice. The search checks at most 4,096 overrides, and fewer
/// if the event has several rules.
pub fn lost(event: &Object) -> Vec<String> {
    without_rule(event, unmarked_changes(event))
}

/// The keys of the overrides with which an edit adds occurrences that have their own changes. The caller must mark them
/// with [`ADDED`], or they will count as lost.
pub fn added(before: &Object, after: &Object) -> Vec<String> {
    let mut added = without_rule(after, unmarked_changes(after));
    if !added.is_empty() {
        // An override that matched a rule before the edit is lost, not added.
        let already_lost: BTreeSet<String> = lost(before).into_iter().collect();
        let had_rule: BTreeSet<&String> =
            unmarked_changes(before).filter(|id| !already_lost.contains(*id)).collect();
        added.retain(|id| !had_rule.contains(id));
    }
    added
}

/// The recurrence ID nearest to `id` that the rules produce and no override excludes. `None` if there is none within 31
/// days. It ignores `excludedRecurrenceRules`.
pub fn nearest(event: &Object, id: &str) -> Option<DateTime> {
    let id = local_date_time(id)?;
    let rules = rules(event)?;
    let excluded = |candidate: &DateTime| {
        let patch = event.get("recurrenceOverrides").and_then(|all| all.get(candidate.to_string()));
        patch.is_some_and(|patch| patch.get("excluded") == Some(&Value::Bool(true)))
    };
    NEAR.into_iter().map(SignedDuration::from_hours).find_map(|by| {
        let near = rules.regular(id.saturating_sub(by), id.saturating_add(by)).take(NEAR_MAX);
        near.filter(|candidate| !excluded(candidate))
            .min_by_key(|candidate| candidate.duration_since(id).abs())
    })
}

/// The keys of the overrides that change their occurrence and lack the [`ADDED`] mark.
fn unmarked_changes(event: &Object) -> impl Iterator<Item = &String> {
    let overrides = event.get("recurrenceOverrides").and_then(Value::as_object);
    overrides.into_iter().flatten().filter_map(|(id, patch)| {
        let patch = patch.as_object()?;
        let is_excluded = patch.get("excluded") == Some(&Value::Bool(true));
        let is_change = !patch.is_empty() && !is_excluded;
        (is_change && !patch.contains_key(ADDED)).then_some(id)
    })
}

/// The IDs that no rule produces.
fn without_rule<'a>(event: &Object, ids: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut ids = ids.peekable();
    if ids.peek().is_none() {
        return Vec::new();
    }
    let Some(rules) = rules(event) else { return Vec::new() };
    let is_without = |id: &&String| {
        local_date_time(id).is_some_and(|id| {
            let mut matches = rules.regular(id, id.saturating_add(1.nanosecond()));
            matches.next().is_none() && !matches.gave_up()
        })
    };
    let most = LOOKED_UP_MAX / rules.rules.len().max(1);
    ids.take(most).filter(is_without).cloned().collect()
}

/// The series that an event's rules produce, without overrides and exclusions.
fn rules(event: &Object) -> Option<Series> {
    let event = without(event, &["recurrenceOverrides", "excludedRecurrenceRules", KEPT]);
    Series::new(Arc::new(event)).ok()
}
