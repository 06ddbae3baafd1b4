//! Keeps dropped occurrences dropped when their series moves.
//!
//! An exclusion names its occurrence by start time, so it would stop matching after a move.

use std::collections::BTreeSet;

use fasti_calendar::Rule;
use jiff::ToSpan as _;
use jiff::civil::DateTime;

use super::event::{self, FieldEdits, Flat, Leaf};
use super::overrides;
use super::time_fields::{self, EXCLUDED, RULES, START};

/// The limit on exclusions times rules that one move looks up.
const LOOKUPS_MAX: usize = 1024;

/// A series before and after its start changed.
pub(crate) struct Move {
    before: Series,
    after: Series,
    /// How many exclusions may be looked up.
    pub(crate) capacity: usize,
}

impl Move {
    /// `None` unless both states recur and their starts differ.
    pub(crate) fn between(before: &Flat, after: &Flat) -> Option<Self> {
        if before.get(START) == after.get(START) {
            return None;
        }
        let (before, after) = (Series::of(before)?, Series::of(after)?);
        let capacity = LOOKUPS_MAX / before.rules.len().max(after.rules.len());
        Some(Self { before, after, capacity })
    }

    /// The new recurrence ID of an occurrence that moved with the series.
    pub(crate) fn new_id(&self, id: &str) -> Option<String> {
        let old: DateTime = id.parse().ok()?;
        let occurs = |series: &Series, at: DateTime| !series.ids(at, at).is_empty();
        if !occurs(&self.before, old) || occurs(&self.after, old) {
            return None;
        }
        let (old_start, new_start) = (self.before.start, self.after.start);
        let same_day = old.date().to_datetime(new_start.time());
        let shifted = old.checked_add(new_start.duration_since(old_start)).ok()?;
        // A move past another occurrence is a later or earlier beginning of the series.
        let is_successor = |new: &DateTime| {
            occurs(&self.after, *new)
                && self.before.ids(old.min(*new), old.max(*new)) == BTreeSet::from([old])
        };
        [same_day, shifted].into_iter().find(is_successor).map(|new| new.to_string())
    }
}

/// The further edits that move the exclusions which an edit of the start left behind.
pub(crate) fn follow_move(before: &Flat, after: &Flat) -> FieldEdits {
    let (mut removals, mut additions) = (FieldEdits::new(), FieldEdits::new());
    let Some(series) = Move::between(before, after) else { return removals };
    let kept = after.iter().filter(|(path, leaf)| {
        overrides::field_of(path) == Some(EXCLUDED)
            && **leaf == Leaf::Bool(true)
            && before.get(*path) == Some(leaf)
    });
    for (path, leaf) in kept.take(series.capacity) {
        if let Some(id) = overrides::recurrence_id(path).and_then(|id| series.new_id(id)) {
            removals.insert(path.clone(), None);
            additions.insert(time_fields::path(&id, EXCLUDED), Some(leaf.clone()));
        }
    }
    removals.extend(event::carried_over(after, &additions));
    removals
}

/// The regular occurrences of an event.
struct Series {
    start: DateTime,
    /// Not empty.
    rules: Vec<Rule>,
}

impl Series {
    fn of(fields: &Flat) -> Option<Self> {
        let (start, rules) =
            (fields.get(START)?.as_str()?.parse().ok()?, fields.get(RULES)?.to_json());
        let rules = rules.as_array()?.iter().filter_map(|rule| Rule::from_json(rule, "").ok());
        Some(Self { start, rules: rules.collect() }).filter(|series| !series.rules.is_empty())
    }

    /// Up to two recurrence IDs of each rule in an inclusive range.
    fn ids(&self, from: DateTime, to: DateTime) -> BTreeSet<DateTime> {
        let end = to.saturating_add(1.nanosecond());
        self.rules
            .iter()
            .flat_map(|rule| rule.occurrences_between(self.start, from, end).take(2))
            .collect()
    }
}
