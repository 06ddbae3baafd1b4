//! Background work that no request asks for: grants, rebooking, retention, and destroying erased data.

use fasti_base::actor::Actor;
use fasti_base::time::{Instant, Now, SECOND};
use fasti_replication::gossip::Gossip;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::following::Following;
use super::write_gate::WriteGate;
use crate::model::KeptView;
use crate::state::CalendarState;
use crate::state::derive::destroy::finish_erasure;
use crate::state::rules::bookings;
use crate::write::handlers::erasure::sweep::Sweep;
use crate::write::handlers::external::last_copy;
use crate::write::handlers::rooms::claims;
use crate::write::transaction::{Notes, Transaction};

/// How often all series are checked against the booking horizon.
const FOLLOW_ALL_INTERVAL: u64 = 86_400 * SECOND;
/// Events that are rebooked per input.
const FOLLOW_BATCH: usize = 32;

/// How far this clock may run ahead of the peers' before retention uses theirs, in milliseconds.
/// Peers send a notice at least this often.
const CLOCK_LEAD_MAX: i64 = 86_400_000;

#[derive(Default)]
pub(super) struct Upkeep {
    /// The length of the log when no request last awaited a grant.
    granted: Index,
    following: Following,
    /// When all series were last checked against the booking horizon. `None` before the first check.
    followed_all: Option<Instant>,
    /// Erases the events whose retention period has ended.
    sweep: Sweep,
    /// Whether settled erasures may be left for the next step.
    is_destroying: bool,
}

impl Upkeep {
    /// Runs one batch of each task that is due. Bookings must be refreshed.
    pub(super) fn run(
        &mut self,
        log: &mut Replica,
        calendars: &mut CalendarState,
        notes: &mut Notes,
        gossip: &Gossip,
        gate: &mut WriteGate,
        now: Now,
    ) {
        let mut may_write =
            |log: &mut Replica| !gossip.clock_stops_writes() && gate.try_open(log, gossip, now);

        if !self.has_requests(log, calendars) {
            self.granted = log.graph().len();
        } else if may_write(log) {
            claims::grant_requests(&mut transaction(log, calendars, notes, now));
            self.granted = log.graph().len();
        }

        self.queue_rebooking(log, calendars, now);
        if self.following.next_due().is_some_and(|due| due <= now.monotonic) && may_write(log) {
            self.rebook(&mut transaction(log, calendars, notes, now), now.monotonic);
        }

        let is_sweep_due = self.sweep.next_due(calendars).is_some_and(|due| due <= now.monotonic);
        if is_sweep_due && !calendars.merge_queue().is_pending() {
            // A clock that runs ahead must not erase what others keep.
            let peers = gossip.latest.clock_of_others(&log.office());
            let clock =
                peers.map_or(now.wall, |peers| now.wall.min(peers.saturating_add(CLOCK_LEAD_MAX)));
            let has_previews = calendars.projection().unverified() > 0;
            let is_caught_up =
                gossip.is_current_with_admins(log, has_previews, now.wall) && may_write(log);
            self.sweep.run(
                &mut transaction(log, calendars, notes, now),
                now.monotonic,
                clock,
                is_caught_up,
            );
        }
    }

    /// Finishes one erasure that every writing office knows of. An office that returns can settle
    /// hundreds at once. `has_news` says whether entries or acknowledgments have arrived.
    pub(super) fn destroy_erased(
        &mut self,
        log: &mut Replica,
        calendars: &mut CalendarState,
        gossip: &Gossip,
        now: Now,
        has_news: bool,
    ) {
        if !has_news && !self.is_destroying {
            return;
        }
        self.is_destroying = !log.erasures().open().is_empty();
        if !self.is_destroying || calendars.merge_queue().is_pending() {
            return;
        }

        let open = log.erasures().open().iter().copied();
        let unblocked = open.filter(|at| calendars.cleanup().held_events(*at) == 0).collect();
        let settled = gossip.settled_erasures(log, unblocked, now.wall);
        self.is_destroying = settled.len() > 1;
        if let Some(erasure) = settled.first() {
            finish_erasure(log, calendars, *erasure);
        }
    }

    /// Whether other offices wait for grants from this one.
    pub(super) fn has_requests(&self, log: &Replica, calendars: &CalendarState) -> bool {
        self.granted != log.graph().len() && claims::has_requests(log, calendars)
    }

    pub(super) fn retention_status(
        &self,
        log: &Replica,
        calendars: &CalendarState,
    ) -> Vec<KeptView> {
        self.sweep.kept(log, calendars)
    }

    /// `is_active` is false while the node catches up.
    pub(super) fn next_due(
        &self,
        calendars: &CalendarState,
        is_active: bool,
        may_write: bool,
    ) -> Option<(Instant, &'static str)> {
        let has_unfollowed = is_active && calendars.bookings().has_unfollowed();
        let deadlines = [
            (self.followed_all.map(|last| last.after(FOLLOW_ALL_INTERVAL)), "follow events"),
            (if may_write { self.following.next_due() } else { None }, "follow events"),
            (has_unfollowed.then(Instant::default), "follow events"),
            (self.is_destroying.then(Instant::default), "destroy erased events"),
            (if is_active { self.sweep.next_due(calendars) } else { None }, "erase expired events"),
        ];
        deadlines.into_iter().filter_map(|(due, reason)| Some((due?, reason))).min()
    }

    fn queue_rebooking(&mut self, log: &Replica, calendars: &mut CalendarState, now: Now) {
        let Now { monotonic: now, wall } = now;
        let mut uids = calendars.bookings_mut().take_unfollowed();
        if self.followed_all.is_none_or(|last| last.after(FOLLOW_ALL_INTERVAL) <= now) {
            self.followed_all = Some(now);
            uids.extend(bookings::to_rebook(calendars, wall.div_euclid(1000)));
        }

        for uid in uids {
            self.following.note(now, uid);
        }
        if !log.may_write() {
            self.following.clear();
        }
    }

    fn rebook(&mut self, tx: &mut Transaction<'_>, now: Instant) {
        for uid in std::iter::from_fn(|| self.following.next(now)).take(FOLLOW_BATCH) {
            let reinstated = last_copy::reinstate(tx, &uid);
            if let Err(error) = claims::follow(tx, &uid).and(reinstated) {
                tx.alarm(format!("cannot update the bookings of event {uid:?}: {error}"));
            }
        }
    }
}

fn transaction<'a>(
    log: &'a mut Replica,
    calendars: &'a mut CalendarState,
    notes: &'a mut Notes,
    now: Now,
) -> Transaction<'a> {
    Transaction::new(log, calendars, notes, Actor::NODE, now.wall, false)
}
