//! Keeps changed and dropped occurrences with their series when it moves.
//!
//! An override names its occurrence by start time, so it would stop matching after a move.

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
        let (before, after) = (Series::of(before)?, Series::of(after)?);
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

    /// The old and new recurrence IDs of those of these fields' overrides that move.
    fn new_ids<'a>(&self, paths: impl Iterator<Item = &'a String>) -> Vec<(&'a str, String)> {
        let id = |path: &'a String| {
            let line = || path.strip_prefix(ical::KEPT)?.strip_prefix('/')?.strip_suffix('#');
            overrides::recurrence_id(path).or_else(line)
        };
        let ids = BTreeSet::from_iter(paths.filter_map(id)).into_iter().take(self.capacity);
        ids.filter_map(|old| Some((old, self.new_id(old)?))).collect()
    }

    /// The edits that move the overrides which these fields still have at the old times.
    pub(crate) fn follow(&self, fields: &Flat) -> FieldEdits {
        let (mut removals, mut additions) = (FieldEdits::new(), FieldEdits::new());
        let has = |id: &str, name: &str| fields.contains_key(&time_fields::path(id, name));
        // Responses alone answer the old time, and need not follow.
        for (old, new) in self.new_ids(fields.keys().filter(|path| !is_response(path))) {
            let own_time = (time_fields::path(&new, START), Leaf::Text(old.to_owned()));
            let moved: Vec<(&String, (String, Leaf))> = prefixes(old)
                .iter()
                .zip(prefixes(&new))
                .flat_map(|(from, to)| {
                    let own = fields.range(from.clone()..);
                    own.map_while(move |(path, leaf)| {
                        Some((path, (to.clone() + path.strip_prefix(from)?, leaf.clone())))
                    })
                })
                .collect();
            let collides = moved.iter().any(|(_, (path, leaf))| {
                !event::is_kept(path) && fields.get(path).is_some_and(|other| other != leaf)
            });
            if collides || has(old, ADDED) || has(&new, EXCLUDED) && !has(old, EXCLUDED) {
                continue;
            }
            for (path, field) in moved {
                removals.insert(path.clone(), None);
                // A start that only repeats the recurrence ID is no time of its own.
                additions.extend((field != own_time).then_some((field.0, Some(field.1))));
            }
        }
        removals.extend(event::carried_over(fields, &additions));
        removals
    }

    /// Edits of the series before the move, as edits of the same occurrences after it.
    pub fn rebase(&self, edits: &FieldEdits) -> FieldEdits {
        let ids = self.new_ids(edits.keys());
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
