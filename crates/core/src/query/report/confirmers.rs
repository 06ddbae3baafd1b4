//! Finds the offices that had signed any confirmation by some time. The log has no other trace of an office's systems.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use jiff::civil::Date;

use super::Cut;
use super::offices::Offices;
use crate::model::AsOf;
use crate::model::read_plan::ReadPlan;
use crate::state::rules::adoption::Scope;

/// Which offices' systems have confirmed a version of any policy.
#[derive(Default)]
pub struct Confirmers {
    /// All keys of the offices that had done so by the end of the report's last day.
    pub by_last_day: BTreeSet<OfficeId>,
    /// The names of the offices that never have, by the key under which a report lists them.
    pub never: BTreeMap<OfficeId, String>,
}

impl Confirmers {
    /// The names in [`Self::never`], sorted.
    pub fn names_of_never(&self) -> Vec<String> {
        let mut names: Vec<String> = self.never.values().cloned().collect();
        names.sort();
        names
    }
}

impl ReadPlan {
    /// The offices with and without confirmations, as known at a point in history. This reads the whole index of receipts.
    ///
    /// Internal: outside the compatibility promise.
    ///
    /// # Errors
    /// If the disk cannot be read, or `as_of` names an unknown entry.
    pub fn confirmers(
        &self,
        disk: &Arc<dyn Disk>,
        as_of: &AsOf,
        last_day: Date,
    ) -> Result<Confirmers, CommandError> {
        self.open(disk)?.finish(|log, calendars| {
            let graph = log.graph();
            let cut = Cut::new(log, as_of, self.time)?;
            let includes = |at| cut.has(graph, at);
            let scope = Scope { includes: &includes, ..Scope::now(log, calendars) };

            let mut ever = BTreeSet::new();
            let mut by_last_day = BTreeSet::new();
            for receipt in calendars.receipts().confirming() {
                let author = graph.author(receipt);
                if by_last_day.contains(&author) || !includes(receipt) {
                    continue;
                }
                ever.insert(author);
                if scope.day_of(receipt) <= last_day {
                    by_last_day.insert(author);
                    by_last_day.extend(log.roster().office_keys(&author));
                }
            }

            let mut never = BTreeMap::new();
            for office in Offices::new(log, calendars, &cut, last_day).all() {
                if !office.keys().iter().any(|key| ever.contains(key)) {
                    never.insert(office.newest_key, log.name_of(&office.newest_key));
                }
            }
            Ok(Confirmers { by_last_day, never })
        })
    }
}
