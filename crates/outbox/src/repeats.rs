//! Repeats a webhook's newer state after an *open* attempt: one that ended without the receiver's answer.
//!
//! For example, a nightly job locks an office's database. The request with April 1 times out, and the next one stores May 1. The
//! first request then commits, and a receiver that compares no versions keeps April 1. Only a repeat of May 1 corrects that.
//!
//! - A timeout, a lost connection, a gateway's error and a restart in flight leave an attempt open.
//! - The first repeat decides: until it is confirmed, the newer state stays queued.
//! - A restored node has no record of its open attempts. For an hour, its deliveries count at once, and get the later repeats.
//! - A receiver that answers with `applied` compares versions, so it needs no repeat.
//!
//! ```text
//! Table::Meta   "progress/" subscription (8) "i" uid  ->  InFlight
//! Table::Meta   "progress/" subscription (8) "w" uid  ->  Doubt
//! ```

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Pages, Table, decoded, key_text};
use fasti_base::time::{Instant, Now, SECOND};
use fasti_model::systems::SubscriptionId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::{due_after_restart, progress, wall_time_after};

/// The wait before each repeat.
const WAITS: [u64; 3] = [30 * SECOND, 300 * SECOND, 3600 * SECOND];
/// How long after its end an open attempt may still commit.
const OPEN_FOR: u64 = 3600 * SECOND;

const IN_FLIGHT_TAG: &str = "i";
const DOUBT_TAG: &str = "w";

/// One subscription's events whose copies an open attempt may still overwrite.
#[derive(Clone)]
pub(crate) struct Repeats {
    id: SubscriptionId,
    /// By UID, with the time at which each is due.
    doubts: BTreeMap<String, (Doubt, Instant)>,
    timers: BTreeSet<(Instant, String)>,
    /// Until then, an attempt from before a restore may be open for any event.
    unrecorded_until: Instant,
}

/// Stored by position.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Doubt {
    /// The oldest version with an open attempt that no repeat covers yet.
    open_version: Option<u64>,
    /// The next repeat's index in [`WAITS`]. `None` until the receiver confirms a newer state.
    next_repeat: Option<usize>,
    /// The time of that repeat, or else the time after which no attempt is open (Unix milliseconds).
    due: i64,
}

/// An attempt whose result is not stored yet. Stored by position.
#[derive(Serialize, Deserialize)]
struct InFlight {
    version: u64,
    /// The time after which it is not open, even without a result (Unix milliseconds).
    closes: i64,
}

impl Repeats {
    pub(crate) fn new(id: SubscriptionId) -> Self {
        Self {
            id,
            doubts: BTreeMap::new(),
            timers: BTreeSet::new(),
            unrecorded_until: Instant::default(),
        }
    }

    /// Reads the stored state. The attempts that were in flight when the node stopped become open.
    pub(crate) fn load(&mut self, pages: &mut Pages, now: Now) {
        for (uid, doubt) in self.rows::<Doubt>(pages, DOUBT_TAG) {
            // The clock may have been set back.
            let latest = now.monotonic.after(wait_for(doubt.next_repeat));
            self.schedule(&uid, doubt, due_after_restart(doubt.due, now).min(latest));
        }
        for (uid, InFlight { version, closes }) in self.rows(pages, IN_FLIGHT_TAG) {
            self.ended(pages, &uid);
            if closes > now.wall {
                self.left_open(pages, &uid, version, now);
            }
        }
    }

    /// Records an attempt before it starts, so that a restart finds it.
    pub(crate) fn started(&self, pages: &mut Pages, uid: &str, version: u64, now: Now) {
        let attempt = InFlight { version, closes: wall_time_after(OPEN_FOR, now) };
        pages.put_as(Table::Meta, &self.key(IN_FLIGHT_TAG, uid), &attempt);
    }

    pub(crate) fn ended(&self, pages: &mut Pages, uid: &str) {
        pages.remove(Table::Meta, &self.key(IN_FLIGHT_TAG, uid));
    }

    /// Records that an attempt with this version may still commit.
    pub(crate) fn left_open(&mut self, pages: &mut Pages, uid: &str, version: u64, now: Now) {
        let known = self.doubts.get(uid).copied();
        let earlier_version = known.and_then(|(doubt, _)| doubt.open_version);
        let open_version = earlier_version.or(Some(version));

        match known {
            Some((doubt @ Doubt { next_repeat: Some(_), .. }, due)) => {
                self.store(pages, uid, Doubt { open_version, ..doubt }, due);
            }
            _ => self.wait(pages, uid, open_version, None, now),
        }
    }

    pub(crate) fn note_restore(&mut self, now: Now) {
        self.unrecorded_until = now.monotonic.after(OPEN_FOR);
    }

    /// Schedules the later repeats of a confirmed state, if an attempt from before a restore may still overwrite it.
    pub(crate) fn cover_unrecorded(&mut self, pages: &mut Pages, uid: &str, now: Now) {
        if now.monotonic < self.unrecorded_until && !self.doubts.contains_key(uid) {
            self.wait(pages, uid, None, Some(1), now);
        }
    }

    /// Records a confirmation without `applied`. If it does not count yet, returns the time of the repeat that will.
    pub(crate) fn confirmed(
        &mut self,
        pages: &mut Pages,
        uid: &str,
        version: u64,
        now: Now,
    ) -> Option<Instant> {
        let (doubt, _) = self.doubts.get(uid)?;
        // A late commit of the confirmed version itself does no harm.
        if doubt.open_version.is_some_and(|open| open < version) {
            self.wait(pages, uid, None, Some(0), now);
        }

        let (doubt, due) = self.doubts.get(uid)?;
        (doubt.next_repeat == Some(0)).then_some(*due)
    }

    /// Drops an event's open attempts and repeats.
    pub(crate) fn forget(&mut self, pages: &mut Pages, uid: &str) {
        if let Some((_, due)) = self.doubts.remove(uid) {
            self.timers.remove(&(due, uid.to_owned()));
            pages.remove(Table::Meta, &self.key(DOUBT_TAG, uid));
        }
    }

    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.timers.first().map(|(due, _)| *due)
    }

    /// Advances the doubts that are due. Returns the events to repeat.
    pub(crate) fn take_due(&mut self, pages: &mut Pages, now: Now) -> Vec<String> {
        let expired = self.timers.iter().take_while(|(due, _)| *due <= now.monotonic);
        let uids: Vec<String> = expired.map(|(_, uid)| uid.clone()).collect();

        let mut repeated = Vec::new();
        for uid in uids {
            let (Doubt { open_version, next_repeat, .. }, _) = self.doubts[&uid];
            let Some(repeat) = next_repeat else {
                self.forget(pages, &uid);
                continue;
            };

            let following = Some(repeat + 1).filter(|next| *next < WAITS.len());
            match (open_version, following) {
                (None, None) => self.forget(pages, &uid),
                _ => self.wait(pages, &uid, open_version, following, now),
            }
            repeated.push(uid);
        }
        repeated
    }

    /// Stores a doubt, and starts its wait.
    fn wait(
        &mut self,
        pages: &mut Pages,
        uid: &str,
        open_version: Option<u64>,
        next_repeat: Option<usize>,
        now: Now,
    ) {
        let wait = wait_for(next_repeat);
        let doubt = Doubt { open_version, next_repeat, due: wall_time_after(wait, now) };
        self.store(pages, uid, doubt, now.monotonic.after(wait));
    }

    fn store(&mut self, pages: &mut Pages, uid: &str, doubt: Doubt, due: Instant) {
        pages.put_as(Table::Meta, &self.key(DOUBT_TAG, uid), &doubt);
        self.schedule(uid, doubt, due);
    }

    fn schedule(&mut self, uid: &str, doubt: Doubt, due: Instant) {
        if let Some((_, earlier)) = self.doubts.insert(uid.to_owned(), (doubt, due)) {
            self.timers.remove(&(earlier, uid.to_owned()));
        }
        self.timers.insert((due, uid.to_owned()));
    }

    fn rows<T: DeserializeOwned>(&self, pages: &Pages, tag: &str) -> Vec<(String, T)> {
        pages.collect(Table::Meta, &self.key(tag, ""), |uid, row| {
            Some((key_text(uid), pages.noted(decoded(Table::Meta, row))?))
        })
    }

    fn key(&self, tag: &str, uid: &str) -> Vec<u8> {
        progress::row(self.id, &[tag, uid].concat())
    }
}

/// The wait for a repeat or, without one, for the open attempts to close.
fn wait_for(next_repeat: Option<usize>) -> u64 {
    next_repeat.and_then(|repeat| WAITS.get(repeat).copied()).unwrap_or(OPEN_FOR)
}
