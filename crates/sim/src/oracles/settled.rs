//! Compares `settled` and "confirmed" with what the other offices and their systems really have.
//!
//! An office may call an event settled only once it knows that every office has its last edit. The event's reach lists the
//! offices that have that edit, and their external systems that have confirmed it. `life` calls these checks for each delivery
//! attempt and each reach that the office with the index `at` reports (invariants 3 and 4).

use fasti_base::ids::EntryHash;
use fasti_model::command::{ReachView, SystemStatus};
use fasti_model::systems::{Attempt, DeliveryState};
use fasti_replication::statement::Statement;

use crate::oracles::{Broken, Invariant};
use crate::scenario::Scenario;
use crate::world::World;
use crate::world::disk::StoredEntry;

/// The checks need ordinary events, and a fixed set of honest offices that keep their disks.
pub(crate) fn applies(scenario: &Scenario) -> bool {
    let Scenario { clients, systems, faults, .. } = scenario;
    clients.titles_only
        && systems.from_start
        && faults.joins + faults.liars == 0
        && !faults.removes()
        && !faults.forks()
}

/// A settled event's last edit is on every disk, and the delivering office has every edit that is concurrent with it.
pub(crate) fn check_delivery(world: &World, at: usize, attempt: &Attempt) -> Result<(), Broken> {
    if !applies(&world.scenario) || attempt.delivery.state != DeliveryState::Settled {
        return Ok(());
    }
    let uid = &attempt.delivery.uid;
    let disk = &world.offices[at].disk;
    let is_edit = |row: &StoredEntry| matches!(&*row.statement, Some(Statement::Edit(edit)) if edit.uid == *uid);
    let Some(last) = disk.rows.iter().rfind(|row| is_edit(row)) else { return Ok(()) };
    let is_unknown_rival = |row: &StoredEntry| {
        is_edit(row)
            && !disk.holds(row.number)
            && !world.entry_index.ancestors(row.number).has(last.number)
    };
    for (other, office) in world.offices.iter().enumerate() {
        if !office.disk.holds(last.number)
            || office.disk.rows.iter().any(|row| is_unknown_rival(row))
        {
            let detail = format!(
                "office {at} settles {uid}, but office {other} lacks it or has a concurrent edit"
            );
            return Err(Broken::new(Invariant::SettledIsKept, detail));
        }
    }
    Ok(())
}

/// An office that is shown to hold an edit has it, and a system that is shown as confirmed has accepted it.
pub(crate) fn check_reach(world: &World, at: usize, reach: &ReachView) -> Result<(), Broken> {
    if !applies(&world.scenario) {
        return Ok(());
    }
    let Some(entry) = world.entry_index.number_of(&reach.entry) else { return Ok(()) };
    let covers = |head: &EntryHash| {
        world
            .entry_index
            .number_of(head)
            .is_some_and(|head| world.entry_index.ancestors(head).has(entry))
    };
    for shown in &reach.offices {
        let disk = &world.offices[world.index_by_key[&shown.office]].disk;
        let systems = disk.outbox.subscriptions.keys().filter_map(|id| world.systems.all.get(id));
        let accepted = systems.filter_map(|system| system.newest_confirmed(&reach.uid));
        let accepted = accepted.filter(|attempt| attempt.heads.iter().any(covers)).count();
        let confirmed =
            shown.systems.iter().filter(|system| system.status == SystemStatus::Confirmed);
        let wrongly_holds = shown.holds && !disk.holds(entry);
        if wrongly_holds || confirmed.count() > accepted {
            let detail = format!("office {at} wrongly shows {} as {shown:?}", reach.uid);
            return Err(Broken::new(Invariant::AnsweredIsKept, detail));
        }
    }
    Ok(())
}
