//! Finds the offices that had signed any confirmation by some time. The log has no other trace of an office's systems.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::AsOf;
use fasti_model::read_plan::ReadPlan;
use fasti_state::rules::adoption::Scope;
use jiff::civil::Date;

use crate::Cut;
use crate::offices::{Office, Offices};
use crate::opened::open;

/// Which offices' systems have confirmed a version of any policy.
#[derive(Default)]
pub struct Confirmers {
    /// All keys of the offices that had done so by the end of the report's last day.
    pub by_last_day: BTreeSet<OfficeId>,
    /// The offices that never have, by the key under which a report lists them.
    pub never: BTreeSet<OfficeId>,
    /// Their sorted names, without the offices that joined after the report's last day.
    pub names_of_never: Vec<String>,
}

/// The offices with and without confirmations, as known at a point in history. This reads the whole index of receipts.
///
/// # Errors
/// If the disk cannot be read, or `as_of` names an unknown entry.
pub fn confirmers(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    as_of: &AsOf,
    last_day: Date,
) -> Result<Confirmers, CommandError> {
    open(plan, disk)?.finish(|state| {
        let log = state.log;
        let graph = log.graph();
        let cut = Cut::new(log, as_of, plan.time)?;
        let includes = |at| cut.has(graph, at);
        let scope = Scope { includes: &includes, ..Scope::now(state) };

        let mut ever = BTreeSet::new();
        let mut by_last_day = BTreeSet::new();
        for receipt in state.calendars.receipts().confirming() {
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

        let offices = Offices::new(state, &cut, last_day);
        let had_joined = |office: &Office| office.joined(scope) <= last_day;
        // The days of an imported policy can precede every admission. Its row then has all offices.
        let precedes_network = !offices.all().iter().any(had_joined);

        let mut confirmers = Confirmers { by_last_day, ..Confirmers::default() };
        for office in offices.all() {
            if office.keys().iter().any(|key| ever.contains(key)) {
                continue;
            }
            confirmers.never.insert(office.newest_key);
            if precedes_network || had_joined(office) {
                confirmers.names_of_never.push(log.name_of(&office.newest_key));
            }
        }
        Ok(confirmers)
    })
}
