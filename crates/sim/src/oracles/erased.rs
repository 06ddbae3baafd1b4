//! Erased content that an office reports as destroyed is no longer on its disk (invariant 10).
//!
//! An erasure covers each entry about its events, except those that descend from the erasure itself.

use fasti_model::command::{ErasureState, ErasureView};
use fasti_replication::statement::Statement;

use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;

impl Oracles {
    pub(crate) fn check_destroyed(
        &self,
        world: &mut World,
        at: usize,
        erasures: &[ErasureView],
    ) -> Result<(), Broken> {
        let disk = &world.offices[at].disk;
        let mut destroyed = 0;
        for erasure in erasures.iter().filter(|erasure| erasure.state == ErasureState::Done) {
            let Some(erasing) = disk.rows.iter().find(|row| row.hash == erasure.by.entry) else {
                continue;
            };
            let Some(Statement::Erase(erase)) = &*erasing.statement else { continue };
            for (index, row) in disk.rows.iter().enumerate() {
                let is_erased = row.is_of_event()
                    && erase.events.contains(&row.entry.link.about)
                    && !world.entry_index.ancestors(row.number).has(erasing.number);
                if !is_erased {
                    continue;
                }
                destroyed += 1;
                if disk.has_body(index) {
                    let detail = format!(
                        "office {at} says that {:?} is done, and still has what entry {:?} says",
                        erasure.by.entry, row.hash
                    );
                    return Err(Broken::new(Invariant::ErasedIsGone, detail));
                }
            }
        }
        world.stats.destroyed = world.stats.destroyed.max(destroyed);
        Ok(())
    }
}
