//! Opens a snapshot of the disk for a [`ReadPlan`].
//!
//! Statements about membership, settings and approvals make up the state that a node keeps in memory. A starting node reapplies
//! all of them, and a reader only those that its plan lists.
//!
//! The snapshot is taken after the plan, so it can have newer statements. If it has none, the plan is current, and the reader
//! borrows the *engine state*: the approvals and histories that the node had already decoded when it made the plan.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_model::read_cache::Caches;
use fasti_model::read_plan::{Opaque, ReadPlan, ReadScope};
use fasti_query::views;
use fasti_replication::log::graph::{Clock, Index};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use fasti_state::rules::history;
use fasti_state::rules::permissions::check_public;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::{CalendarState, State};

use crate::Cut;
use crate::head_start::HeadStart;

/// The state that a plan needs, as of one snapshot.
///
/// A failed disk read looks like missing data. Do not return anything that was read from here without [`Self::check_reads`] or
/// [`Self::finish`].
pub(crate) struct Opened {
    pub(crate) log: Replica,
    pub(crate) calendars: CalendarState,
    is_plan_current: bool,
}

/// How to replay a snapshot's statements.
#[derive(Clone, Copy)]
pub(crate) enum ReplayedStatements<'a> {
    /// All but the erasures, which only a report lists.
    WithoutErasures,
    WithErasures,
    /// Only those up to this clock, including erasures. They get the verdicts that they had before any later removal.
    Rewound(&'a Clock),
}

pub(crate) fn open(plan: &ReadPlan, disk: &Arc<dyn Disk>) -> Result<Opened, CommandError> {
    open_with(plan, disk, ReplayedStatements::WithoutErasures)
}

/// Like [`open`], for a read through the caches. `None` unless the plan is current.
pub(crate) fn open_current(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
) -> Result<Option<Opened>, CommandError> {
    let opened = open(plan, disk)?;
    Ok(opened.is_plan_current.then_some(opened))
}

pub(crate) fn open_with(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    replay: ReplayedStatements<'_>,
) -> Result<Opened, CommandError> {
    Ok(replay_statements(plan, open_log(plan, disk)?, disk, replay))
}

/// Opens a snapshot, and reads the record of the policy in scope. Refuses a private event.
pub(crate) fn with_policy<T>(
    plan: &ReadPlan,
    disk: &Arc<dyn Disk>,
    read: impl FnOnce(&PolicyRecord<'_>) -> T,
) -> Result<T, CommandError> {
    let ReadScope::One(id) = &plan.scope else {
        return Err(CommandError::UnknownPolicy(String::new()));
    };
    open(plan, disk)?.finish(|state| {
        let record = views::policies::find(state, &plan.actor, id)?;
        check_public(state, &record.uid)?;
        Ok(read(&record))
    })
}

fn open_log(plan: &ReadPlan, disk: &Arc<dyn Disk>) -> Result<Replica, CommandError> {
    let ReadPlan { network, office, limits, hashes, .. } = plan;
    let opened = Replica::open_snapshot(*network, *office, *limits, Arc::clone(disk), hashes);
    opened
        .map_err(|problem| CommandError::Unavailable(format!("the log cannot be read: {problem}")))
}

fn replay_statements(
    plan: &ReadPlan,
    mut log: Replica,
    disk: &Arc<dyn Disk>,
    replay: ReplayedStatements<'_>,
) -> Opened {
    let mut calendars = CalendarState::open_without_conflicts(plan.network, disk);
    let newer = log.replayed_from(plan.hashes.length());
    let is_plan_current = newer.is_empty();
    if is_plan_current && let Some(Caches { slots, .. }) = &plan.caches {
        // Every read replays the same few statements, and reading one would decompress its whole block.
        log.borrow_bodies(slots.statements.get_or_init(|| log.small_bodies(&plan.statements)));
    }

    let mut statements = plan.statements.clone();
    if replay.has_erasures() {
        statements.extend(&plan.erasures);
    }
    statements.extend(newer.into_iter().filter(|at| replay.needs(&log, *at)));

    match replay {
        ReplayedStatements::Rewound(inside) => {
            add_folded_statements(plan, &mut statements);
            log.apply_as_of(&mut calendars, inside, &statements);
        }
        _ if is_plan_current => {
            log.apply_stored(&mut calendars, &statements);
            lend_engine_state(plan, &mut log, &mut calendars);
        }
        _ => {
            add_folded_statements(plan, &mut statements);
            log.apply_stored(&mut calendars, &statements);
        }
    }

    calendars.set_time(log.graph(), plan.time);
    Opened { log, calendars, is_plan_current }
}

/// Adds the statements that the engine state would have stood for.
fn add_folded_statements(plan: &ReadPlan, statements: &mut BTreeSet<Index>) {
    statements.extend(plan.folded.values().flat_map(|policy| policy.all.keys()));
}

fn lend_engine_state(plan: &ReadPlan, log: &mut Replica, calendars: &mut CalendarState) {
    for (uid, policy) in &plan.folded {
        calendars.approvals_mut().replace(uid, policy);
    }
    if let Some(head_start) = plan.head_start.as_ref().and_then(Opaque::get::<HeadStart>) {
        head_start.apply(log, calendars);
    }
}

impl Opened {
    pub(crate) fn state(&self) -> State<'_> {
        State::new(&self.log, &self.calendars)
    }

    /// Runs the last read, and returns its result unless any disk read has failed.
    pub(crate) fn finish<T>(
        mut self,
        read: impl FnOnce(State<'_>) -> Result<T, CommandError>,
    ) -> Result<T, CommandError> {
        let result = read(self.state());
        self.check_reads()?;
        result
    }

    /// Fails if a disk read has failed. Taking the write buffers reports that, although a reader stores none of them.
    pub(crate) fn check_reads(&mut self) -> Result<(), CommandError> {
        self.log.take_writes()?;
        self.calendars.take_writes()?;
        Ok(())
    }

    /// After [`ReplayedStatements::Rewound`], validates these events' entries again, because their stored verdicts reflect later removals.
    pub(crate) fn refresh_verdicts(&mut self, cut: &Cut, uids: &[String]) {
        for at in uids.iter().flat_map(|uid| history::entries(&self.calendars, uid)) {
            if cut.has(self.log.graph(), at) {
                self.log.refresh_verdict(&self.calendars, at);
            }
        }
    }
}

impl ReplayedStatements<'_> {
    fn has_erasures(self) -> bool {
        !matches!(self, Self::WithoutErasures)
    }

    /// Whether to replay an entry that is newer than the plan.
    fn needs(self, log: &Replica, at: Index) -> bool {
        match log.statement(at) {
            Some(
                Statement::Approval(_)
                | Statement::Activate(_)
                | Statement::FourEyes(_)
                | Statement::Setting(_),
            ) => true,
            Some(Statement::Erase(_)) => self.has_erasures(),
            Some(other) => other.is_of_roster(),
            None => false,
        }
    }
}
