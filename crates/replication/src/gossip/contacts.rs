//! When this node last heard from each office, and which keys two running nodes share. Only the times survive a restart.
//!
//! If a copied data directory runs beside the original, that shows in two ways:
//!
//! - A node draws a random *boot number* at each start. The two nodes displace each other's links, so their peers see two boot
//!   numbers alternate.
//! - A node receives a notice that its own key signed since it started, and that it did not write.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::OfficeId;
use fasti_base::time::{Instant, Now, SECOND};

use super::Gossip;
use super::clocks::APART as CLOCK_TOLERANCE_MS;
use crate::replica::Replica;

const ROW: &[u8] = b"contacts";

/// The minimum interval between an idle node's disk writes.
const SAVE_INTERVAL: u64 = 60 * SECOND;

/// A contact after a longer silence is stored at once. Otherwise an office that returns after three months, shortly before this
/// node stops, would stay last seen three months ago.
const SILENCE_MS: u64 = 10 * 60_000;

/// Duplicate nodes displace each other at every redial, which is at most 30 seconds apart.
const DUPLICATE_LIFETIME_MS: u64 = 3 * 60_000;

/// The last contact with each office, and evidence of duplicate nodes.
#[derive(Default)]
pub struct Contacts {
    /// Unix milliseconds.
    times: BTreeMap<OfficeId, i64>,
    needs_save: bool,
    next_save: Instant,
    boots: BTreeMap<OfficeId, Boots>,
    /// When a second node last showed for a key.
    duplicates: BTreeMap<OfficeId, i64>,
}

/// The boot numbers of a peer's last two starts.
#[derive(Default)]
struct Boots {
    last: Option<u64>,
    before: Option<u64>,
}

impl Contacts {
    /// Reads the stored contact times.
    pub fn load(pages: &Pages) -> Self {
        Self { times: pages.read_as(Table::Meta, ROW).unwrap_or_default(), ..Self::default() }
    }

    /// Stores the contact times if a save is due.
    pub fn save(&mut self, pages: &mut Pages, now: Instant) {
        if std::mem::take(&mut self.needs_save) {
            pages.put_as(Table::Meta, ROW, &self.times);
            self.next_save = now.after(SAVE_INTERVAL);
        }
    }

    /// The last direct or indirect contact, in Unix milliseconds.
    pub fn last(&self, office: &OfficeId) -> Option<i64> {
        self.times.get(office).copied()
    }

    /// Whether two nodes were seen running with this key in the last three minutes.
    pub fn is_duplicate(&self, office: &OfficeId, wall: i64) -> bool {
        self.duplicates.get(office).is_some_and(|time| time.abs_diff(wall) < DUPLICATE_LIFETIME_MS)
    }

    /// Records that an office was running at `time`. The clamps keep a wrong clock from hiding later outages.
    pub(super) fn note(&mut self, office: OfficeId, time: i64, now: Now) {
        let previous = self.last(&office);
        let latest = time.max(previous.unwrap_or(time)).min(now.wall);
        self.times.insert(office, latest);

        let ends_silence = previous.is_none_or(|previous| previous.abs_diff(latest) > SILENCE_MS);
        self.needs_save |= ends_silence || self.next_save <= now.monotonic;
    }

    /// Makes a save due, because no later message may come to store the last contact over a lost link.
    pub(super) fn note_lost_link(&mut self) {
        self.needs_save = true;
    }

    /// A boot number never returns after a restart, so one that does belongs to a second node.
    pub(super) fn note_boot(&mut self, peer: OfficeId, boot: u64, wall: i64) {
        let Boots { last, before } = self.boots.entry(peer).or_default();
        if *last != Some(boot) {
            if *before == Some(boot) {
                self.duplicates.insert(peer, wall);
            }
            *before = last.replace(boot);
        }
    }

    /// Records a notice that was new to this node. Its counter is the time at which it was signed, and a peer may relay it days later.
    pub(super) fn note_notice(
        &mut self,
        replica: &Replica,
        office: OfficeId,
        counter: u64,
        now: Now,
    ) {
        let signed = i64::try_from(counter).unwrap_or(i64::MAX);
        if office != replica.office() {
            self.note(office, signed, now);
            return;
        }

        // After a restore, peers return this node's own notices, but only those from before this start.
        let is_since_start = signed > replica.writer().opened;
        let is_plausible = signed < now.wall.saturating_add(CLOCK_TOLERANCE_MS);
        if is_since_start && is_plausible {
            self.duplicates.insert(office, now.wall);
        }
    }

    pub(super) fn forget(&mut self, office: &OfficeId) {
        self.times.remove(office);
        self.boots.remove(office);
        self.duplicates.remove(office);
    }
}

impl Gossip {
    /// In a mesh, a peer's message also counts for the offices that the peer reaches, because it forwards their changes.
    /// A peer reports missing links only for the members that it knows, so it must also hold the office's admission.
    pub(super) fn note_contacts_through(&mut self, replica: &Replica, peer: &OfficeId, now: Now) {
        if !self.overlay.mesh {
            return;
        }
        let Some(state) = self.peers.get(peer) else { return };

        let graph = replica.graph();
        let known = OnceCell::new();
        let has_admission = |office: &OfficeId| {
            let known = known.get_or_init(|| self.known_to(graph, peer));
            let member = replica.roster().member(office);
            member.is_some_and(|member| member.admissions().all(|at| graph.is_in(at, known)))
        };
        let reached = self.overlay.neighbours.iter().filter(|office| {
            state.path_to(office).is_some()
                && !self.peers.contains_key(office)
                && has_admission(office)
        });
        for office in Vec::from_iter(reached.copied()) {
            self.contacts.note(office, now.wall, now);
        }
    }
}
