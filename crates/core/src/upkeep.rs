//! Background work that no request asks for. Each input runs at most one batch of each task, so that requests never wait long.
//!
//! - *Granting* answers other offices' requests to book the resources, such as rooms, that this office owns.
//! - *Rebooking* makes an event's bookings follow it when it moves. A series is booked only up to a *horizon*, so it is also
//!   rebooked as time passes.
//! - The retention sweep erases the events whose retention period has ended.
//! - *Destroying* deletes the data of an erasure once that erasure can no longer become void.

use fasti_base::actor::Actor;
use fasti_base::time::{Instant, Now, SECOND};
use fasti_model::KeptView;
use fasti_replication::gossip::Gossip;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::derive::destroy::finish_erasure;
use fasti_state::rules::bookings;
use fasti_state::{CalendarState, State};
use fasti_write::handlers::erasure::sweep::{Contact, Sweep};
use fasti_write::handlers::external::last_copy;
use fasti_write::handlers::rooms::claims;
use fasti_write::transaction::{Notes, Transaction};

use crate::following::Following;
use crate::write_gate::WriteGate;

/// How often all series are checked against the booking horizon.
const HORIZON_CHECK_INTERVAL: u64 = 86_400 * SECOND;
/// Events that are rebooked per input.
const REBOOK_BATCH: usize = 32;

/// How far this clock may run ahead of the peers' before retention uses theirs, in milliseconds.
/// Peers send a notice at least this often.
const CLOCK_LEAD_MAX: i64 = 86_400_000;

#[derive(Default)]
pub(crate) struct Upkeep {
    /// The length of the log when it last had no booking request to grant. Only a new entry can bring one.
    grants_checked_up_to: Index,
    /// The events that await rebooking.
    following: Following,
    /// When all series were last checked against the booking horizon. `None` before the first check.
    horizon_checked: Option<Instant>,
    /// Erases the events whose retention period has ended.
    sweep: Sweep,
    /// Whether settled erasures may be left for the next step.
    is_destroying: bool,
}

impl Upkeep {
    /// Runs one batch of each task that is due. The caller must have refreshed the bookings.
    pub(crate) fn run(
        &mut self,
        log: &mut Replica,
        calendars: &mut CalendarState,
        notes: &mut Notes,
        gossip: &Gossip,
        gate: &mut WriteGate,
        now: Now,
    ) {
        // Opening the gate can start a new log, so each task asks only when it is due.
        let mut try_write =
            |log: &mut Replica| may_write(log, gossip) && gate.try_open(log, gossip, now);

        if !self.has_booking_requests(State::new(log, calendars)) {
            self.grants_checked_up_to = log.graph().len();
        } else if try_write(log) {
            claims::grant_requests(&mut transaction(log, calendars, notes, now));
            self.grants_checked_up_to = log.graph().len();
        }

        self.queue_rebooking(log, calendars, now);
        let is_rebooking_due = self.following.next_due().is_some_and(|due| due <= now.monotonic);
        if is_rebooking_due && try_write(log) {
            self.rebook(&mut transaction(log, calendars, notes, now), now.monotonic);
        }

        let is_sweep_due = self.sweep.next_due(calendars).is_some_and(|due| due <= now.monotonic);
        if is_sweep_due && !calendars.merge_queue().is_pending() {
            let clock = retention_clock(log, gossip, now.wall);
            // Otherwise the node may lack a legal hold that an admin has set.
            let has_previews = calendars.projection().unverified() > 0;
            let may_erase =
                gossip.is_current_with_admins(log, has_previews, now.wall) && try_write(log);
            let rules: Vec<Index> = calendars.retention().entries().collect();
            let contact = match (may_erase, gossip.reaches_all_writers(log, &rules, now.wall)) {
                (false, _) => Contact::Partial,
                (true, false) => Contact::Admins,
                (true, true) => Contact::Writers,
            };
            let tx = &mut transaction(log, calendars, notes, now);
            self.sweep.run(tx, now.monotonic, clock, contact);
        }
    }

    /// Destroys the data of one settled erasure. An office that returns can settle hundreds at once, and the others wait for
    /// the next steps. `has_news` says whether entries or acknowledgments have arrived, which can settle an erasure.
    pub(crate) fn destroy_erased(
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

        // A legal hold on any of its events blocks an erasure.
        let open = log.erasures().open().iter().copied();
        let unblocked = open.filter(|at| calendars.cleanup().held_events(*at) == 0).collect();
        let settled = gossip.settled_erasures(log, unblocked, now.wall);
        self.is_destroying = settled.len() > 1;
        if let Some(erasure) = settled.first() {
            finish_erasure(log, calendars, *erasure);
        }
    }

    /// Whether other offices wait for grants from this one.
    pub(crate) fn has_booking_requests(&self, state: State<'_>) -> bool {
        let has_new_entries = self.grants_checked_up_to != state.log.graph().len();
        // An activation is a new entry too, so the requests are found then.
        has_new_entries && !state.log.levels().is_below_floor() && claims::has_requests(state)
    }

    pub(crate) fn retention_status(&self, state: State<'_>) -> Vec<KeptView> {
        self.sweep.kept(state)
    }

    /// `is_active` is false while the node catches up after a restore. `may_write` is false while the write gate is closed or
    /// [`may_write`] is false.
    pub(crate) fn next_due(
        &self,
        calendars: &CalendarState,
        is_active: bool,
        may_write: bool,
    ) -> Option<(Instant, &'static str)> {
        let horizon_check = self.horizon_checked.map(|last| last.after(HORIZON_CHECK_INTERVAL));
        let rebooking = if may_write { self.following.next_due() } else { None };
        let has_unqueued_edits = is_active && calendars.bookings().has_unfollowed();
        let sweep = if is_active { self.sweep.next_due(calendars) } else { None };

        let at_once = Instant::default();
        let deadlines = [
            (horizon_check, "follow events"),
            (rebooking, "follow events"),
            (has_unqueued_edits.then_some(at_once), "follow events"),
            (self.is_destroying.then_some(at_once), "destroy erased events"),
            (sweep, "erase expired events"),
        ];
        deadlines.into_iter().filter_map(|(due, reason)| Some((due?, reason))).min()
    }

    /// Queues the edited events, and once a day the series that the horizon has moved over.
    fn queue_rebooking(&mut self, log: &Replica, calendars: &mut CalendarState, now: Now) {
        let Now { monotonic: now, wall } = now;
        let mut uids = calendars.bookings_mut().take_unfollowed();
        if self.horizon_checked.is_none_or(|last| last.after(HORIZON_CHECK_INTERVAL) <= now) {
            self.horizon_checked = Some(now);
            uids.extend(bookings::to_rebook(calendars, wall.div_euclid(1000)));
        }

        for uid in uids {
            self.following.note(now, uid);
        }
        if !log.may_write() {
            self.following.clear();
        }
    }

    /// Rebooks one batch of the events that are due.
    fn rebook(&mut self, tx: &mut Transaction<'_>, now: Instant) {
        for uid in std::iter::from_fn(|| self.following.next(now)).take(REBOOK_BATCH) {
            let reinstated = last_copy::reinstate(tx, &uid);
            if let Err(error) = claims::follow(tx, &uid).and(reinstated) {
                tx.alarm(format!("cannot update the bookings of event {uid:?}: {error}"));
            }
        }
    }
}

/// Whether the clock and the feature level allow background writes. Until then, the work stays queued.
pub(crate) fn may_write(log: &Replica, gossip: &Gossip) -> bool {
    !gossip.clock_stops_writes() && !log.levels().is_below_floor()
}

/// The time that retention uses: this node's, but at most [`CLOCK_LEAD_MAX`] after its peers'. A clock that runs ahead must
/// not erase events that other offices keep.
///
/// In a large network, it is no later than any office's last report. If Waco last reported on Monday, it may since have moved
/// an event that expires on Tuesday.
fn retention_clock(log: &Replica, gossip: &Gossip, wall: i64) -> i64 {
    let time = gossip.current_until(log, wall);
    match gossip.latest.clock_of_others(&log.office()) {
        Some(peers_time) => time.min(peers_time.saturating_add(CLOCK_LEAD_MAX)),
        None => time,
    }
}

fn transaction<'a>(
    log: &'a mut Replica,
    calendars: &'a mut CalendarState,
    notes: &'a mut Notes,
    now: Now,
) -> Transaction<'a> {
    // Upkeep never runs during a catch-up.
    let is_catching_up = false;
    Transaction::new(log, calendars, notes, Actor::NODE, now.wall, is_catching_up)
}
