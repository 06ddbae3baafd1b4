//! Of concurrent values of a field, the newest is shown, and no policy ends before it starts (invariant 12). `frontiers`
//! calls this for each complete view. The expectation comes from the stored entries and the simulator's own ancestry.
//!
//! For example, Denver sets a title at 10:00, and Boston sets another at 10:01 without having seen Denver's. Both are live,
//! and every office must show Boston's.
//!
//! Which time counts depends on the feature level that was active when the value was written:
//!
//! | Level | A live value ranks by |
//! |---|---|
//! | below 3 | no time: it loses to any value with a time, and among such values any may show |
//! | 3 | its entry's time |
//! | from 4 | its [`author_time`] if all live values are of such a level, and otherwise its entry's time |
//!
//! From level 6, a removal ranks like a value.

use std::rc::Rc;

use fasti_base::level::Level;
use fasti_model::command::{EventView, StatusView};
use fasti_replication::statement::Statement;
use serde_json::{Value, json};

use crate::oracles::{Broken, Invariant};
use crate::world::World;
use crate::world::disk::{EntryIndex, StoredEntry};

/// Fields that clients edit, and that no other merge rule combines.
const FIELDS: [&str; 6] =
    ["title", "status", "priority", "locations/1/name", "fasti:calendar", POLICY_TERM];
const POLICY_TERM: &str = "fasti:policy/payload/note/level";
const FIRST_DAY: &str = "fasti:policy/start";
const LAST_DAY: &str = "fasti:policy/end";
/// How far a replaced value's time can be ahead of the writer's clock and still count, in milliseconds.
const LEAD_MAX: i64 = 5 * 60 * 1000;

/// An edit of one field.
struct Write<'a> {
    row: &'a StoredEntry,
    level: Level,
    author_time: i64,
    /// `None` for a removal.
    value: Option<Value>,
}

/// The newest write of a field, which removes it.
struct Removal {
    /// The lowest level among it and the concurrent values.
    level: Level,
    /// Whether another write has the same time.
    is_tied: bool,
}

/// A live value, after the time by which it ranks, if it has one.
type RankedValue = (Option<i64>, Value);

/// Checks the `events` that the office with the index `at` showed along with this status.
pub(super) fn check(
    world: &mut World,
    at: usize,
    status: &StatusView,
    events: &[EventView],
) -> Result<(), Broken> {
    // The disk's verdicts may be newer than the view.
    if status.rejected > 0 || status.level.active == Level::BASE {
        return Ok(());
    }
    let rows = &world.offices[at].disk.rows;
    let rows = &rows[..rows.len().min(status.entries as usize)];
    let history = History::new(rows, &world.entry_index);

    for EventView { uid, event, .. } in events {
        let event = json!(event);
        let shown = |path: &str| event.pointer(&format!("/{path}")).cloned().unwrap_or_default();
        let live = |path: &str| history.live_values(uid, path);
        let broken = |path: &str| {
            let detail = format!("office {at} shows {event}, but {path} has {:?}", live(path));
            Err(Broken::new(Invariant::NewerEditWins, detail))
        };

        for path in FIELDS {
            let values = live(path);
            let newest = values.iter().filter_map(|(time, _)| *time).max();
            let shows_newest = values.contains(&(newest, shown(path)));
            let is_absent = shown(path).is_null();
            let is_right = match history.newest_removal(uid, path) {
                _ if values.is_empty() => true,
                // A cancellation beats any edit.
                Some(_) if shown(path) == "cancelled" => shows_newest,
                Some(Removal { level, is_tied: false }) if level >= Level(6) => is_absent,
                // Below level 6, only a policy's term gives way to a removal.
                Some(Removal { level, .. }) if level >= Level(6) || path == POLICY_TERM => {
                    is_absent || shows_newest
                }
                _ => shows_newest,
            };
            if !is_right {
                return broken(path);
            }
            if values.len() > 1 {
                world.stats.winners_checked[counter_for(&values)] += 1;
            }
        }

        // Days that were all written below level 3 may cross.
        if let [Value::String(first), Value::String(last)] = [FIRST_DAY, LAST_DAY].map(shown)
            && last < first
            && [FIRST_DAY, LAST_DAY].into_iter().flat_map(live).any(|(time, _)| time.is_some())
        {
            return broken(LAST_DAY);
        }
    }
    Ok(())
}

/// The index in `Stats::winners_checked`: 0 if no value has a time, 1 if some have, and 2 if all have.
fn counter_for(values: &[RankedValue]) -> usize {
    match values.iter().filter(|(time, _)| time.is_some()).count() {
        0 => 0,
        timed if timed < values.len() => 1,
        _ => 2,
    }
}

/// The entries behind an office's view. Ancestors come first.
struct History<'a> {
    rows: &'a [Rc<StoredEntry>],
    entry_index: &'a EntryIndex,
    /// The entries that activate a feature level.
    activations: Vec<(&'a StoredEntry, Level)>,
}

impl<'a> History<'a> {
    fn new(rows: &'a [Rc<StoredEntry>], entry_index: &'a EntryIndex) -> Self {
        let activations = rows.iter().filter_map(|row| match &*row.statement {
            Some(Statement::Activate(activation)) => Some((&**row, activation.level)),
            _ => None,
        });
        Self { rows, entry_index, activations: activations.collect() }
    }

    fn descends_from(&self, new: &StoredEntry, old: &StoredEntry) -> bool {
        self.entry_index.ancestors(new.number).has(old.number)
    }

    /// The highest level whose activation an entry's author had seen.
    fn level(&self, row: &StoredEntry) -> Level {
        let seen = self.activations.iter().filter(|(old, _)| self.descends_from(row, old));
        seen.map(|(_, level)| *level).max().unwrap_or_default()
    }

    fn live_values(&self, uid: &str, path: &str) -> Vec<RankedValue> {
        ranked(&self.live_writes(self.writes(uid, path).iter()))
    }

    /// `None` unless one of a field's concurrent writes removes it, and no other is newer.
    fn newest_removal(&self, uid: &str, path: &str) -> Option<Removal> {
        let writes = self.writes(uid, path);
        let latest = self.latest_writes(writes.iter());
        let time = latest.iter().map(|write| write.author_time).max()?;
        let newest = || latest.iter().filter(|write| write.author_time == time);

        let removal = newest().find(|write| write.value.is_none())?;
        let values = latest.iter().filter(|write| write.value.is_some());
        Some(Removal {
            level: values.map(|write| write.level).fold(removal.level, Level::min),
            is_tied: newest().count() > 1,
        })
    }

    /// All writes of a field. Ancestors come first.
    fn writes(&self, uid: &str, path: &str) -> Vec<Write<'a>> {
        let mut writes: Vec<Write<'_>> = Vec::new();
        for row in self.rows {
            if let Some(Statement::Edit(edit)) = &*row.statement
                && edit.uid == uid
                && let Some((_, leaf)) = edit.fields.iter().find(|(other, _)| other == path)
            {
                let level = self.level(row);
                let seen = writes.iter().filter(|old| self.descends_from(row, old.row));
                let author_time = author_time(row, level, &self.live_writes(seen));
                let value = leaf.as_ref().map(|leaf| leaf.to_json());
                writes.push(Write { row, level, author_time, value });
            }
        }
        writes
    }

    /// The [latest writes](Self::latest_writes) that set a value.
    fn live_writes<'b, 'c>(
        &self,
        writes: impl DoubleEndedIterator<Item = &'b Write<'c>>,
    ) -> Vec<&'b Write<'c>> {
        let mut latest = self.latest_writes(writes);
        latest.retain(|write| write.value.is_some());
        latest
    }

    /// The writes that none of the others replaces. Ancestors come first in `writes`.
    fn latest_writes<'b, 'c>(
        &self,
        writes: impl DoubleEndedIterator<Item = &'b Write<'c>>,
    ) -> Vec<&'b Write<'c>> {
        let mut latest: Vec<&Write<'_>> = Vec::new();
        for write in writes.rev() {
            if !latest.iter().any(|new| self.descends_from(new.row, write.row)) {
                latest.push(write);
            }
        }
        latest
    }
}

/// From level 4, a value's time is never earlier than that of a value that it replaces.
fn author_time(row: &StoredEntry, level: Level, replaced: &[&Write<'_>]) -> i64 {
    let own = row.entry.link.time;
    let times = replaced.iter().map(|old| old.author_time);
    times.filter(|time| level >= Level(4) && *time <= own + LEAD_MAX).fold(own, i64::max)
}

/// Each value with the time by which it ranks: its author's if all are of level 4, and none below level 3.
fn ranked(live: &[&Write<'_>]) -> Vec<RankedValue> {
    let is_by_author = live.iter().all(|write| write.level >= Level(4));
    let rank = |write: &&Write<'_>| {
        let time = if is_by_author { write.author_time } else { write.row.entry.link.time };
        ((write.level >= Level(3)).then_some(time), json!(write.value))
    };
    live.iter().map(rank).collect()
}
