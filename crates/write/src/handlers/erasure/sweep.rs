//! The background work of retention and erasure. The node calls [`Sweep::run`] when it is due, and each call does one batch.
//!
//! | Job | Purpose |
//! |---|---|
//! | Scan | Once a day, and after a rule changes, finds and erases the events whose retention period has passed |
//! | Copy holds | Copies a legal hold that is stored under a title or a policy ID to the IDs that it matches |
//! | Reinstate | Writes a held event again that an office erased without knowing of the hold |
//! | Erase a person | Answers an admin's request to erase a person from this office's private events |
//!
//! Any admin may have placed a hold that has not arrived yet. So nothing is written until the node has been caught up with every
//! admin for [`QUIET_TIME`]. Until then, a scan only counts events. Any writing office may have moved a shared event, so its expiry
//! waits for all of them, as the destruction of its entries would.
//!
//! A private event keeps its details outside the log, at the offices that made it private. A secret one is not in the log at all.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::time::{Instant, SECOND};
use fasti_model::KeptView;
use fasti_replication::bodies::retention::Kept;
use fasti_replication::bodies::retention::cleanup::Cleanup;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use fasti_state::retention::Rule;
use fasti_state::rules::expiry::{Expiry, assess, has_requested};
use fasti_state::rules::{holds, privacy};
use fasti_state::{CalendarState, State};

use super::erase::{append_erasure, subjects};
use super::erase_person::PrivateScan;
use super::hold_edits;
use super::rewrite::Rewrite;
use crate::transaction::Transaction;

const SCAN_INTERVAL: u64 = 86_400 * SECOND;
const BATCH: usize = 64;
/// How long the node must have been caught up. A new link needs time to announce its entries.
const QUIET_TIME: u64 = 2 * SECOND;
/// How long work may be blocked before operators are warned.
const WARN_AFTER: u64 = 600 * SECOND;

/// The offices with which the node is caught up. Each includes the earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Contact {
    /// It may lack a legal hold.
    Partial,
    /// Every admin, so it has all holds.
    Admins,
    /// Every writing office, so it has all moves.
    Writers,
}

/// The background work of retention: it scans for expired events in batches.
#[derive(Default)]
pub struct Sweep {
    /// When the next batch is due. The default instant is in the past, and so means at once.
    wake: Option<Instant>,
    /// `None` while no calendar has a retention period.
    next_scan: Option<Instant>,
    /// The scan in progress.
    scan: Option<Scan>,
    /// The result of the last complete scan, by calendar.
    upcoming: BTreeMap<String, Upcoming>,
    /// The least contact for which a scan skipped expired events.
    postponed: Option<Contact>,
    has_holds_to_copy: bool,
    /// Since when the node has had each contact without a break.
    contact_since: BTreeMap<Contact, Instant>,
    /// When to warn operators, if work is blocked because the node is not ready.
    warn_at: Option<Instant>,
    /// The erasure of a person that is in progress.
    person: Option<PrivateScan>,
}

/// One pass over all events, in the order of their UIDs.
#[derive(Default)]
struct Scan {
    /// The last UID that was examined.
    after: String,
    upcoming: BTreeMap<String, Upcoming>,
}

/// A calendar's events that are overdue or expire within a month.
#[derive(Clone, Copy)]
struct Upcoming {
    count: u64,
    /// When the first one expires, in Unix seconds. For an overdue event, it is the time of the scan.
    first: i64,
}

/// This office's share of the expired events in a batch.
#[derive(Default)]
struct Expired {
    /// Secret events, which this office destroys on its own.
    secret: BTreeSet<String>,
    /// Private events whose erasure this office asks an admin for.
    to_request: BTreeSet<String>,
    /// Events that this office erases for the whole network.
    to_erase: BTreeSet<String>,
}

impl Sweep {
    /// When the next batch is due. `None` if there is no work.
    pub fn next_due(&self, calendars: &CalendarState) -> Option<Instant> {
        // A changed rule or a requested scan is handled at once.
        if calendars.retention().has_triggers() { Some(Instant::default()) } else { self.wake }
    }

    /// Does one batch. `clock` is the Unix time in milliseconds that other offices confirm.
    pub fn run(
        &mut self,
        tx: &mut Transaction<'_>,
        instant: Instant,
        clock: i64,
        contact: Contact,
    ) {
        let contact = self.steady(contact, instant);
        let is_ready = contact >= Contact::Admins;

        self.begin_scan_if_due(tx, instant, contact);

        // A node that is behind could repeat a hold that another admin has released.
        if is_ready && std::mem::take(&mut self.has_holds_to_copy) {
            copy_holds(tx);
        }

        self.scan_batch(tx, clock.div_euclid(1000), contact);
        if is_ready {
            reinstate(tx);
            self.person = self.person.take().and_then(|scan| scan.advance(tx));
        }
        if self.person.is_none() {
            self.person = PrivateScan::open(tx).next();
        }

        self.schedule(tx, instant, contact);
    }

    /// Records the present contact, and returns the one that has lasted for [`QUIET_TIME`].
    fn steady(&mut self, present: Contact, instant: Instant) -> Contact {
        for contact in [Contact::Admins, Contact::Writers] {
            self.contact_since.entry(contact).or_insert(instant);
        }
        self.contact_since.retain(|contact, _| *contact <= present);

        let steady =
            self.contact_since.iter().rfind(|(_, since)| since.after(QUIET_TIME) <= instant);
        steady.map_or(Contact::Partial, |(contact, _)| *contact)
    }

    /// Sets the time of the next batch, and warns if work has long been blocked.
    fn schedule(&mut self, tx: &mut Transaction<'_>, instant: Instant, contact: Contact) {
        let has_other_jobs = self.has_holds_to_copy
            || self.person.is_some()
            || tx.calendars().cleanup().has_events_to_reinstate();
        let needed = if has_other_jobs { Some(Contact::Admins) } else { self.postponed };
        let has_work = needed.is_some();
        let can_work = needed.is_some_and(|needed| needed <= contact);
        self.wake = if self.scan.is_some() || can_work {
            Some(Instant::default())
        } else if has_work {
            Some(instant.after(QUIET_TIME))
        } else {
            // An idle sweep does not see whether the node stays caught up, so the quiet time starts over.
            self.contact_since.clear();
            self.next_scan
        };

        let is_blocked = has_work && !can_work;
        if !is_blocked {
            self.warn_at = None;
            return;
        }
        let warn_at = *self.warn_at.get_or_insert(instant.after(WARN_AFTER));
        if warn_at <= instant {
            self.warn_at = Some(instant.after(SCAN_INTERVAL));
            tx.alarm(pause_alarm(tx.log(), contact).to_owned());
        }
    }

    /// The periods and holds, with the events that are overdue or expire within a month.
    pub fn kept(&self, state: State<'_>) -> Vec<KeptView> {
        let view = |subject: &Kept| {
            let Rule { months, holds } = state.calendars.retention().rule(state.log, subject);
            let (calendar, event) = match subject {
                Kept::Calendar(id) => (Some(id.clone()), None),
                Kept::Event(uid) => (None, Some(uid.clone())),
            };
            let upcoming = calendar.as_ref().and_then(|id| {
                self.upcoming.get(id).or_else(|| self.scan.as_ref()?.upcoming.get(id))
            });
            let going = upcoming.map_or(0, |upcoming| upcoming.count);
            let next = upcoming.map(|upcoming| upcoming.first.saturating_mul(1000));
            KeptView { calendar, event, months, holds, going, next }
        };
        let all = state.calendars.retention().all().map(view);
        all.filter(|view| view.months.is_some() || !view.holds.is_empty()).collect()
    }

    fn begin_scan_if_due(&mut self, tx: &mut Transaction<'_>, instant: Instant, contact: Contact) {
        let triggers = tx.take_sweep_triggers();
        if triggers.rules_changed {
            self.scan = None;
        }
        let can_resume = self.postponed.is_some_and(|needed| needed <= contact);
        if triggers.rules_changed || triggers.is_requested || can_resume {
            self.next_scan = Some(instant);
        }

        if self.scan.is_none() && self.next_scan.is_some_and(|due| due <= instant) {
            self.begin_scan(tx, instant);
        }
    }

    fn begin_scan(&mut self, tx: &Transaction<'_>, now: Instant) {
        let rules = tx.calendars().retention().stored_rules(tx.log());
        self.postponed = None;
        self.has_holds_to_copy = !hold_edits::uncopied(tx).is_empty();
        if rules.months.is_empty() {
            self.next_scan = None;
            self.upcoming.clear();
        } else {
            self.next_scan = Some(now.after(SCAN_INTERVAL));
            self.scan = Some(Scan::default());
        }
    }

    /// Examines the next events of the scan. `clock` is in Unix seconds.
    fn scan_batch(&mut self, tx: &mut Transaction<'_>, clock: i64, contact: Contact) {
        let Some(mut scan) = self.scan.take() else { return };
        let mut uids = tx.calendars().projection().events_after(&scan.after, BATCH);
        // A hold can come to match a calendar during the scan.
        let rules = holds::rules(tx.state());

        let mut expired = Expired::default();
        for uid in &uids {
            match assess(tx.state(), &rules, uid, clock) {
                Expiry::At { second, calendar } => {
                    let none_yet = Upcoming { count: 0, first: second };
                    let upcoming = scan.upcoming.entry(calendar).or_insert(none_yet);
                    upcoming.count += 1;
                    upcoming.first = upcoming.first.min(second).max(clock);
                    if second <= clock {
                        expired.add(tx, uid, clock);
                    }
                }
                // The owners of a private event have asked for its erasure.
                Expiry::Requested if is_first_admin(tx.log()) => {
                    expired.to_erase.insert(uid.clone());
                }
                Expiry::Requested | Expiry::Distant | Expiry::Kept(_) => {}
            }
        }

        let skipped = expired.postpone(contact);
        self.postponed = self.postponed.into_iter().chain(skipped).min();
        if let Err(error) = expired.carry_out(tx) {
            tx.alarm(format!("expired events could not be erased: {error}"));
        }

        let may_have_more = uids.len() == BATCH;
        match uids.pop_last() {
            Some(after) if may_have_more => self.scan = Some(Scan { after, ..scan }),
            _ => self.upcoming = scan.upcoming,
        }
    }
}

impl Expired {
    /// Decides this office's part in erasing an expired event. An *owner* is an office that has private details of it. Each
    /// owner requests the erasure, unless it is an admin and all the others already have.
    fn add(&mut self, tx: &Transaction<'_>, uid: &str, clock: i64) {
        let is_secret = tx.calendars().private().is_secret(uid);
        if is_secret {
            self.secret.insert(uid.to_owned());
        }

        let log = tx.log();
        let mut other_owners = privacy::owners(tx.state(), uid);
        let is_owner = other_owners.remove(&log.origin());
        let was_requested_by = |office| has_requested(tx.state(), uid, office, clock);

        let may_erase = if is_secret {
            false
        } else if is_owner {
            log.has_role(Role::Admin) && other_owners.into_iter().all(was_requested_by)
        } else {
            is_first_admin(log)
        };
        if may_erase {
            self.to_erase.insert(uid.to_owned());
        } else if is_owner && log.may_write() && !was_requested_by(log.origin()) {
            self.to_request.insert(uid.to_owned());
        }
    }

    /// Drops the work that needs more contact, and returns the least that any of it needs.
    fn postpone(&mut self, contact: Contact) -> Option<Contact> {
        let mut awaited = None;
        for (uids, needed) in [
            (&mut self.to_erase, Contact::Writers),
            (&mut self.to_request, Contact::Admins),
            (&mut self.secret, Contact::Admins),
        ] {
            if contact < needed && !uids.is_empty() {
                uids.clear();
                awaited = Some(needed);
            }
        }
        awaited
    }

    fn carry_out(self, tx: &mut Transaction<'_>) -> Result<(), CommandError> {
        let Self { secret, to_request, to_erase } = self;
        if !secret.is_empty() {
            for uid in &secret {
                tx.expire_private(uid);
            }
            tx.audit("destroyed expired confidential events", &secret);
        }
        if !to_request.is_empty() {
            tx.append(Cleanup::Expire(subjects(tx, &to_request)))?;
            tx.audit("requested the erasure of expired private events", &to_request);
        }
        if !to_erase.is_empty() {
            let entry = append_erasure(&mut tx.acting_as(Actor::retention()), &to_erase)?;
            tx.audit(&format!("erased expired events in entry {entry:?}"), &to_erase);
            let events = match to_erase.len() {
                1 => "an event has".to_owned(),
                count => format!("{count} events have"),
            };
            tx.alarm(format!(
                "{events} passed the retention period, and will be erased at every office"
            ));
        }
        Ok(())
    }
}

fn pause_alarm(log: &Replica, contact: Contact) -> &'static str {
    if log.levels().is_below_floor() {
        "retention and person erasure are paused until an admin runs `fasti member activate-level`"
    } else if contact == Contact::Partial {
        "retention and person erasure are paused until this node has caught up with every admin office"
    } else {
        "the expiry of shared events is paused until every writing office is reachable or removed"
    }
}

fn copy_holds(tx: &mut Transaction<'_>) {
    let aliases = hold_edits::uncopied(tx);
    if let Err(error) = hold_edits::copy_holds(&mut tx.acting_as(Actor::retention()), aliases) {
        tx.alarm(format!("a legal hold could not be copied to its ID: {error}"));
    }
}

/// Writes held events again that an office erased without knowing of the hold.
fn reinstate(tx: &mut Transaction<'_>) {
    let mut reinstated = BTreeSet::new();
    for _ in 0..BATCH {
        let Some(uid) = tx.next_to_reinstate() else { break };
        let is_owner = tx.log().may_write() && tx.calendars().private().contains(&uid);
        let is_responsible = is_first_admin(tx.log()) || is_owner;
        // An event that has fields in the log was already written again.
        if !is_responsible || !tx.calendars().shared_fields(tx.log().graph(), &uid).is_empty() {
            continue;
        }

        let rewrite = Rewrite::after_erasure(tx.state(), &uid);
        rewrite.warnings.iter().for_each(|warning| tx.alarm(warning.text.clone()));
        match rewrite.write(tx, &uid) {
            Ok(()) => {
                reinstated.insert(uid);
            }
            Err(error) => {
                tx.alarm(format!("held event {uid:?} could not be reinstated: {error}"));
            }
        }
    }
    tx.audit("reinstated erased events that are under a legal hold", &reinstated);
}

/// Whether this is the admin with the lowest key, which does the work that only one office should do.
fn is_first_admin(log: &Replica) -> bool {
    let mut members = log.roster().members().iter();
    members
        .find(|(_, member)| member.roles.contains(&Role::Admin))
        .is_some_and(|(office, _)| log.is_own_key(office))
}
