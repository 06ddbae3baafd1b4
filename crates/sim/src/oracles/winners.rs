//! The newer edit wins (invariant 12). The expectation comes from the stored entries and the simulator's own ancestry.

use fasti_core::command::{EventView, StatusView};
use fasti_core::level::Level;
use fasti_core::statement::Statement;
use serde_json::{Value, json};

use crate::oracles::{Broken, Invariant};
use crate::world::World;
use crate::world::disk::Kept;

/// Fields that clients edit, and that no other merge rule combines.
const FIELDS: [&str; 5] =
    ["title", "status", "priority", "locations/1/name", "fasti:policy/payload/note/level"];
const DAYS: [&str; 2] = ["fasti:policy/start", "fasti:policy/end"];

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
    let knows = |new: &Kept, old: &Kept| world.shelf.under(new.number).has(old.number);
    let activations: Vec<_> = rows()
        .filter(|row| matches!(&*row.said, Some(Statement::Activate(new)) if new.level >= Level(3)))
        .collect();
    let time =
        |row: &Kept| activations.iter().any(|old| knows(row, old)).then_some(row.entry.link.time);
    for EventView { uid, event, .. } in events {
        let live = |path: &str| {
            let mut live: Vec<(&Kept, Value)> = Vec::new();
            for row in rows() {
                if let Some(Statement::Edit(edit)) = &*row.said
                    && edit.uid == *uid
                    && let Some((_, leaf)) = edit.fields.iter().find(|(other, _)| other == path)
                {
                    live.retain(|(old, _)| !knows(row, old));
                    live.extend(leaf.as_ref().map(|leaf| (&**row, leaf.to_json())));
                }
            }
            Vec::from_iter(live.into_iter().map(|(row, value)| (time(row), value)))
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
            let (oldest, newest) = (times().min().flatten(), times().max().flatten());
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
