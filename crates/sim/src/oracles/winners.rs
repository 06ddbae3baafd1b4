//! The newer edit wins (invariant 12). The expectation comes from the stored entries and the simulator's own ancestry.

use fasti_core::command::{EventView, StatusView};
use fasti_core::level::Level;
use fasti_core::statement::Statement;
use serde_json::{Value, json};

use crate::oracles::{Broken, Invariant};
use crate::world::World;
use crate::world::disk::StoredEntry;

/// Fields that clients edit, and that no other merge rule combines.
const FIELDS: [&str; 5] =
    ["title", "status", "priority", "locations/1/name", "fasti:policy/payload/note/level"];
const DAYS: [&str; 2] = ["fasti:policy/start", "fasti:policy/end"];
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
    let rows = || world.offices[at].disk.rows.iter().take(status.entries as usize);
    let knows = |new: &StoredEntry, old: &StoredEntry| {
        world.entry_index.ancestors(new.number).has(old.number)
    };
    let activations = Vec::from_iter(rows().filter_map(|row| match &*row.statement {
        Some(Statement::Activate(new)) => Some((row, new.level)),
        _ => None,
    }));
    let level = |row: &StoredEntry| {
        let known = activations.iter().filter(|(old, _)| knows(row, old));
        known.map(|(_, level)| *level).max().unwrap_or_default()
    };
    for EventView { uid, event, .. } in events {
        let live = |path: &str| {
            let mut writes: Vec<Write<'_>> = Vec::new();
            for row in rows() {
                if let Some(Statement::Edit(edit)) = &*row.statement
                    && edit.uid == *uid
                    && let Some((_, leaf)) = edit.fields.iter().find(|(other, _)| other == path)
                {
                    let known = writes.iter().filter(|old| knows(row, old.row));
                    let author_time = author_time(row, level(row), &unreplaced(known, &knows));
                    let value = leaf.as_ref().map(|leaf| leaf.to_json());
                    writes.push(Write { row, level: level(row), author_time, value });
                }
            }
            ranked(&unreplaced(writes.iter(), &knows))
        };
        let event = json!(event);
        let shown = |path: &str| event.pointer(&format!("/{path}")).cloned().unwrap_or_default();
        let broken = |path: &str| {
            let detail = format!("office {at} shows {event}, but {path} has {:?}", live(path));
            Err(Broken::new(Invariant::NewerEditWins, detail))
        };
        for path in FIELDS {
            let values = live(path);
            let times = || values.iter().map(|(time, _)| *time);
            let oldest = times().min().flatten();
            let newest = times().max().flatten();
            if !values.is_empty() && !values.contains(&(newest, shown(path))) {
                return broken(path);
            }
            let levels = oldest.iter().chain(&newest).count();
            world.stats.winners_checked[levels] += u64::from(values.len() > 1);
        }
        if let [Value::String(first), Value::String(last)] = DAYS.map(shown)
            && last < first
            && DAYS.into_iter().flat_map(live).any(|(time, _)| time.is_some())
        {
            return broken(DAYS[1]);
        }
    }
    Ok(())
}

/// From level 4, a value's time is never earlier than that of a value that it replaces.
fn author_time(row: &StoredEntry, level: Level, replaced: &[&Write<'_>]) -> i64 {
    let own = row.entry.link.time;
    let times = replaced.iter().map(|old| old.author_time);
    times.filter(|time| level >= Level(4) && *time <= own + LEAD_MAX).fold(own, i64::max)
}

/// The values that none of the other writes replaces. Ancestors come first in `writes`.
fn unreplaced<'a, 'b>(
    writes: impl DoubleEndedIterator<Item = &'a Write<'b>>,
    knows: &impl Fn(&StoredEntry, &StoredEntry) -> bool,
) -> Vec<&'a Write<'b>> {
    let mut latest: Vec<&Write<'_>> = Vec::new();
    for write in writes.rev() {
        if !latest.iter().any(|new| knows(new.row, write.row)) {
            latest.push(write);
        }
    }
    latest.retain(|write| write.value.is_some());
    latest
}

/// Each value with the time by which it ranks: its author's if all are of level 4, and none below level 3.
fn ranked(live: &[&Write<'_>]) -> Vec<(Option<i64>, Value)> {
    let is_by_author = live.iter().all(|write| write.level >= Level(4));
    let rank = |write: &&Write<'_>| {
        let time = if is_by_author { write.author_time } else { write.row.entry.link.time };
        ((write.level >= Level(3)).then_some(time), json!(write.value))
    };
    live.iter().map(rank).collect()
}
