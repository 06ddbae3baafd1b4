//! Keeps changed and dropped occurrences with their series when it moves.
//!
//! An override is stored under its recurrence ID, so it would stop matching after a move. For example, if a weekly meeting moves
//! from 9:00 to 10:00, the override for `2026-03-02T09:00:00` must become the one for `2026-03-02T10:00:00`.
//!
//! [`Move`] maps old recurrence IDs to new ones, and renames the fields of an event or an edit accordingly. An occurrence has
//! fields under two prefixes: its override's, and that of its preserved lines.

use std::collections::BTreeSet;

use fasti_calendar::{ADDED, Rule, ical};
use jiff::ToSpan as _;
use jiff::civil::DateTime;

use super::event::{self, FieldEdits, Flat, Leaf};
use super::overrides;
use super::responses::is_response;
use super::time_fields::{self, EXCLUDED, RULES, START};

/// The limit on overrides times rules that one move looks up.
const LOOKUPS_MAX: usize = 1024;

/// A series before and after its start changed.
pub struct Move {
    before: Series,
    after: Series,
    /// How many overrides may be looked up.
    pub capacity: usize,
}

impl Move {
    /// `None` unless both states recur and their starts differ.
    pub fn between(before: &Flat, after: &Flat) -> Option<Self> {
        if before.get(START) == after.get(START) {
            return None;
        }
        let before = Series::of(before)?;
        let after = Series::of(after)?;
        let capacity = LOOKUPS_MAX / before.rules.len().max(after.rules.len());
        Some(Self { before, after, capacity })
    }

    /// The new recurrence ID of an occurrence that moved with the series.
    pub fn new_id(&self, id: &str) -> Option<String> {
        let old: DateTime = id.parse().ok()?;
        let occurs = |series: &Series, at: DateTime| !series.ids(at, at).is_empty();
        if !occurs(&self.before, old) || occurs(&self.after, old) {
            return None;
        }

        // It either stays on its day at the series' new time, or shifts as far as the series' start did.
        let same_day = old.date().to_datetime(self.after.start.time());
        let shifted = old.checked_add(self.after.start.duration_since(self.before.start)).ok()?;
        // A move past another occurrence is a later or earlier beginning of the series. If a weekly series now starts on
        // March 9 and not on March 2, the override for March 2 must not become that for March 9.
        let is_successor = |new: &DateTime| {
            occurs(&self.after, *new)
                && self.before.ids(old.min(*new), old.max(*new)) == BTreeSet::from([old])
        };
        [same_day, shifted].into_iter().find(is_successor).map(|new| new.to_string())
    }

    /// The old and new recurrence IDs of those of these fields' overrides that move.
    fn new_ids<'a>(&self, paths: impl Iterator<Item = &'a String>) -> Vec<(&'a str, String)> {
        let ids = BTreeSet::from_iter(paths.filter_map(|path| occurrence_of(path)));
        let ids = ids.into_iter().take(self.capacity);
        ids.filter_map(|old| Some((old, self.new_id(old)?))).collect()
    }

    /// The edits that move the overrides which these fields still have at the old times.
    pub(crate) fn follow(&self, fields: &Flat) -> FieldEdits {
        let mut removals = FieldEdits::new();
        let mut additions = FieldEdits::new();
        // Responses alone answer the old time, and need not follow.
        for (old_id, new_id) in self.new_ids(fields.keys().filter(|path| !is_response(path))) {
            let moved = moved_fields(fields, old_id, &new_id);
            if !can_move(fields, &moved, old_id, &new_id) {
                continue;
            }

            let start_path = time_fields::path(&new_id, START);
            for MovedField { from, to, value } in moved {
                removals.insert(from.clone(), None);
                // A start that only repeats the recurrence ID is no time of its own.
                let repeats_id =
                    to == start_path && matches!(value, Leaf::Text(start) if start == old_id);
                if !repeats_id {
                    additions.insert(to, Some(value.clone()));
                }
            }
        }
        removals.extend(event::carried_over(fields, &additions));
        removals
    }

    /// Edits of the series before the move, as edits of the same occurrences after it.
    pub fn rebase(&self, edits: &FieldEdits) -> FieldEdits {
        let ids = self.new_ids(edits.keys());
        // Each old prefix of a path, with the one that replaces it.
        let pairs = ids.iter().flat_map(|(old, new)| prefixes(old).into_iter().zip(prefixes(new)));
        let pairs: Vec<(String, String)> = pairs.collect();
        let renamed = |path: &String| {
            pairs.iter().find_map(|(from, to)| Some(to.clone() + path.strip_prefix(from)?))
        };
        let edits = edits
            .iter()
            .map(|(path, leaf)| (renamed(path).unwrap_or_else(|| path.clone()), leaf.clone()));
        edits.collect()
    }
}

/// A field of an occurrence, with its paths before and after a move.
struct MovedField<'a> {
    from: &'a String,
    to: String,
    value: &'a Leaf,
}

fn moved_fields<'a>(fields: &'a Flat, old_id: &str, new_id: &str) -> Vec<MovedField<'a>> {
    let mut moved = Vec::new();
    for (old_prefix, new_prefix) in prefixes(old_id).into_iter().zip(prefixes(new_id)) {
        for (path, value) in fields.range(old_prefix.clone()..) {
            let Some(rest) = path.strip_prefix(&old_prefix) else { break };
            moved.push(MovedField { from: path, to: new_prefix.clone() + rest, value });
        }
    }
    moved
}

/// False if the override adds its own occurrence, or if it would contradict an override at the new recurrence ID.
fn can_move(fields: &Flat, moved: &[MovedField<'_>], old_id: &str, new_id: &str) -> bool {
    let has = |id: &str, name: &str| fields.contains_key(&time_fields::path(id, name));
    let collides = moved.iter().any(|field| {
        let existing = fields.get(&field.to);
        !event::is_kept(&field.to) && existing.is_some_and(|other| other != field.value)
    });
    let would_be_excluded = has(new_id, EXCLUDED) && !has(old_id, EXCLUDED);
    !collides && !has(old_id, ADDED) && !would_be_excluded
}

/// The recurrence ID in the path of an override's field, or of an occurrence's preserved iCalendar component.
fn occurrence_of(path: &str) -> Option<&str> {
    let of_component = || path.strip_prefix(ical::KEPT)?.strip_prefix('/')?.strip_suffix('#');
    overrides::recurrence_id(path).or_else(of_component)
}

/// The prefixes of an occurrence's fields, and of its preserved iCalendar lines.
fn prefixes(id: &str) -> [String; 2] {
    [overrides::prefix(id), format!("{}/{id}", ical::KEPT)]
}

/// The regular occurrences of an event.
struct Series {
    start: DateTime,
    /// Not empty.
    rules: Vec<Rule>,
}

impl Series {
    fn of(fields: &Flat) -> Option<Self> {
        let start = fields.get(START)?.as_str()?.parse().ok()?;
        let rules = fields.get(RULES)?.to_json();
        let rules = rules.as_array()?.iter().filter_map(|rule| Rule::from_json(rule, "").ok());
        let rules = Vec::from_iter(rules);
        if rules.is_empty() { None } else { Some(Self { start, rules }) }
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
