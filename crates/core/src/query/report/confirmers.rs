//! Finds the offices that had signed any confirmation by some time. The log has no other trace of an office's systems.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use jiff::civil::Date;

use super::Cut;
use crate::model::AsOf;
use crate::model::read_plan::ReadPlan;
use crate::state::rules::adoption::Scope;

impl ReadPlan {
    /// All keys of the offices that confirmed a version of any policy by the end of `last_day`, as known at a point in history.
    ///
    /// Internal: outside the compatibility promise.
    ///
    /// # Errors
    /// If the disk cannot be read, or `as_of` names an unknown entry.
    pub fn confirming_offices(
        &self,
        disk: &Arc<dyn Disk>,
        as_of: &AsOf,
        last_day: Date,
    ) -> Result<BTreeSet<OfficeId>, CommandError> {
        self.open(disk)?.finish(|log, calendars| {
            let graph = log.graph();
            let cut = Cut::new(log, as_of, self.time)?;
            let includes = |at| cut.has(graph, at);
            let scope = Scope { includes: &includes, ..Scope::now(log, calendars) };

            let mut keys = BTreeSet::new();
            for receipt in calendars.receipts().confirming() {
                let author = graph.author(receipt);
                if !keys.contains(&author) && includes(receipt) && scope.day_of(receipt) <= last_day
                {
                    keys.insert(author);
                    keys.extend(log.roster().office_keys(&author));
                }
            }
            Ok(keys)
        })
    }
}
