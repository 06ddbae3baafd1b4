//! Builds a consistent disk from the rows that survived damage, which are called *salvaged*.
//!
//! No derived row is trusted. [`Repair::rebuild`] has these steps:
//!
//! 1. Replay the readable log entries. They pass the same checks as a peer's, which derives the calendar again.
//! 2. Copy the *local rows*, which only this node has: accounts, subscriptions and the details of private events.
//! 3. Open the result once more, to combine those details with the events.
//! 4. Decide whether the node may write at once, or must first fetch the lost entries from its peers.
//!
//! The result starts like a restored backup.

mod replay;
mod saved;

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::{Disk, DiskError, Table, Write, decoded, key_text, read, scan};
use fasti_base::ids::OfficeId;
use fasti_base::person::Tag;
use fasti_base::time::Now;
use fasti_policy::parts;
use fasti_replication::notice::SignedNotice;
use fasti_state::backup;
use fasti_state::calendars::private::{Overlay, UNPROJECTED};
use fasti_state::calendars::rows::Stored;
use fasti_state::calendars::{imports, people};

use crate::{Config, Core, Input, OpenError};

/// The prefixes of the rows in [`Table::Meta`] that the log cannot rebuild. Such a row must not contain an entry's index.
const LOCAL_ROWS: &[&[u8]] = &[
    b"access/",
    b"account/",
    b"audit/",
    b"base/",
    b"earlier key ",
    b"expired/",
    b"exported/",
    b"home/",
    b"import/",
    b"people/",
    b"person-erased/",
    b"personal/",
    b"receipts/acks/",
    b"refresh-token/",
    b"seen-addresses/",
    b"sent/",
    b"unended/",
    b"version",
];

/// Kept only if the log is whole. Otherwise a retry could be told that its lost write exists.
const IDEMPOTENCY_ROWS: &[u8] = b"idempotency/";

/// The limits for one commit of copied rows.
const BATCH_ROWS: usize = 2000;
const BATCH_BYTES: usize = 8 << 20;
/// The size of the entries that are replayed in one step. Edits stay in memory until the step ends, and take far more of it
/// than their entries.
const REPLAY_BYTES: u64 = BATCH_BYTES as u64 / 16;

/// The disks of a repair.
pub struct Repair<'a> {
    /// The rows that survived.
    pub salvaged: &'a dyn Disk,
    /// Whether rows of [`Table::Meta`] may be missing from them.
    pub lacks_values: bool,
    /// An empty disk.
    pub target: Arc<dyn Disk>,
    /// Writes to the target.
    pub commit: &'a dyn Fn(&[Write]) -> Result<(), DiskError>,
}

/// The result of [`Repair::rebuild`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Rebuilt {
    /// The number of log entries that were kept.
    pub entries: u64,
    /// The number of entries that are known to be unreadable, or to descend from an unreadable one.
    pub missing_entries: u64,
    /// The other offices that the node knew of.
    pub peers: BTreeSet<OfficeId>,
    /// The UIDs of the private events whose owner was lost. Only their author, invitees and the node's token see them.
    pub ownerless: Vec<String>,
}

/// An event that the rebuilt disk lacks, or has in another version.
#[derive(Debug)]
#[non_exhaustive]
pub struct AffectedEvent<'a> {
    /// Its UID.
    pub uid: &'a str,
    /// Its last readable version, in JSCalendar.
    pub text: &'a str,
    /// Whether its private details are lost. No peer has those.
    pub lost_private_details: bool,
}

impl Repair<'_> {
    /// Fills the target.
    ///
    /// # Errors
    /// If the target cannot be written or read.
    pub fn rebuild(&self, config: impl Fn() -> Config, now: Now) -> Result<Rebuilt, OpenError> {
        (self.commit)(&[backup::require_rebuild()])?;
        let mut core = Core::open(config(), Arc::clone(&self.target), now)?;
        let known_length = self.replay_log(&mut core, now)?;
        let entries = core.entries();
        let missing_entries = known_length.saturating_sub(entries);
        drop(core);

        self.copy_local_rows(missing_entries == 0)?;
        let ownerless = self.restrict_ownerless()?;
        let mut core = Core::open(config(), Arc::clone(&self.target), now)?;
        self.commit_until_idle(&mut core, now)?;

        // The node need not fetch the log before it writes if it has no peer to ask, or has lost no entry. The marker for
        // a catch-up then replaces the one for a rebuild.
        let peers = self.known_peers(&core, config())?;
        let is_log_whole = missing_entries == 0 && core.log.roster().members().len() > 1;
        if peers.is_empty() || is_log_whole {
            (self.commit)(&[backup::require_catch_up()])?;
        }
        Ok(Rebuilt { entries, missing_entries, peers, ownerless })
    }

    /// Compares the events after [`Self::rebuild`] with those that the node last showed, until `visit` returns false.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn each_affected(
        &self,
        mut visit: impl FnMut(AffectedEvent<'_>) -> bool,
    ) -> Result<(), DiskError> {
        scan(self.salvaged, Table::Views, &[], &[], |key, row| {
            let uid = key_text(key);
            let old: Stored = decoded(Table::Views, row)?;
            let new: Option<Stored> = read(&*self.target, Table::Views, key)?;
            // An overlay has the details of a private event, which are not in the log.
            let overlay: Option<Overlay> = read(&*self.target, Table::Own, key)?;

            // A policy's meetings and deadlines follow from the policy, and a secret event is whole in its overlay.
            let is_derived = parts::is_part(&uid);
            let is_unchanged = new.is_some_and(|new| new.etag == old.etag);
            let is_whole_in_overlay = overlay.as_ref().is_some_and(Overlay::is_secret);
            if is_derived || is_unchanged || is_whole_in_overlay {
                return Ok(true);
            }

            let was_private =
                people::read_people(self.salvaged, Tag::of(&uid))?.is_secret.is_some();
            Ok(visit(AffectedEvent {
                uid: &uid,
                text: Stored::text_in(row).unwrap_or_default(),
                lost_private_details: was_private && overlay.is_none(),
            }))
        })
    }

    /// Passes the salvaged entries to the new core. Returns a lower bound on the length of the damaged log.
    fn replay_log(&self, core: &mut Core, now: Now) -> Result<u64, DiskError> {
        let mut uncommitted_bytes = 0;
        let known_length = replay::each_bundle(self.salvaged, |bundle| {
            // A refused bundle descends from a lost entry.
            let costs = core.log.accept(&mut core.calendars, bundle).unwrap_or_default();
            uncommitted_bytes += costs.iter().map(|cost| cost.bytes).sum::<u64>();
            if uncommitted_bytes > REPLAY_BYTES {
                uncommitted_bytes = 0;
                self.commit_until_idle(core, now)?;
            }
            Ok(())
        })?;
        self.commit_until_idle(core, now)?;
        Ok(known_length)
    }

    /// The other offices that the ticket, the rebuilt log or a salvaged notice names, unless they were removed.
    fn known_peers(&self, core: &Core, config: Config) -> Result<BTreeSet<OfficeId>, DiskError> {
        let roster = core.log.roster();
        let mut peers: BTreeSet<OfficeId> = config.bootstrap.into_keys().collect();
        peers.extend(roster.members().keys());
        self.salvaged.range(Table::Notices, &[], &mut |_, row| {
            peers.extend(SignedNotice::decode(row).ok().map(|notice| notice.office));
            true
        })?;
        peers.retain(|office| *office != core.office() && !roster.removed().contains_key(office));
        Ok(peers)
    }

    /// Commits steps until every event is merged, and stored as readers see it.
    fn commit_until_idle(&self, core: &mut Core, now: Now) -> Result<(), DiskError> {
        loop {
            core.handle(now, Input::Tick);
            let mut writes = core.step(now).writes?;
            // This core has no addresses or peers to announce.
            writes.retain(|write| write.table != Table::Notices);
            (self.commit)(&writes)?;
            if !core.calendars.merge_queue().is_pending() && !core.has_unprojected() {
                return Ok(());
            }
        }
    }

    fn copy_local_rows(&self, is_log_whole: bool) -> Result<(), DiskError> {
        let idempotency_rows = is_log_whole.then_some(IDEMPOTENCY_ROWS);
        let meta_prefixes = LOCAL_ROWS.iter().copied().chain(idempotency_rows);
        let meta_ranges = meta_prefixes.map(|prefix| (Table::Meta, prefix));
        let whole_tables =
            [Table::Own, Table::Subscriptions, Table::Notices].map(|table| (table, &b""[..]));

        let mut batch = Vec::new();
        let mut bytes = 0;
        for (table, prefix) in meta_ranges.chain(whole_tables) {
            scan(self.salvaged, table, prefix, &[], |rest, row| {
                let key = [prefix, rest].concat();
                let value = match prefix {
                    // The rebuilt disk numbers its changes differently.
                    b"personal/" => Some(people::without_change_number(row)?),
                    _ => backup::row(table, &key, row)?,
                };
                batch.push(Write { table, key, value });
                bytes += row.len();
                if batch.len() >= BATCH_ROWS || bytes >= BATCH_BYTES {
                    bytes = 0;
                    (self.commit)(&std::mem::take(&mut batch))?;
                }
                Ok(true)
            })?;
        }

        // A lost row must not reveal private events.
        let is_per_user = self.lacks_values || people::is_private_per_user(self.salvaged)?;
        batch.push(people::visibility_row(is_per_user));
        // This makes the next start combine the copied private details with their events.
        batch.push(Write { table: Table::Meta, key: UNPROJECTED.into(), value: Some(Vec::new()) });
        // The salvaged index may be incomplete, or absent in an older store.
        batch.push(Write { table: Table::Meta, key: imports::INDEXED.into(), value: None });
        (self.commit)(&batch)
    }

    /// Hides the private events whose owner was lost from other users. Returns their UIDs.
    fn restrict_ownerless(&self) -> Result<Vec<String>, DiskError> {
        let mut uids = Vec::new();
        let mut writes = Vec::new();
        scan(self.salvaged, Table::Own, &[], &[], |key, _| {
            let uid = key_text(key);
            if self.lacks_values
                && people::read_people(self.salvaged, Tag::of(&uid))?.is_secret.is_none()
            {
                writes.push(people::with_unknown_owner(&*self.target, &uid)?);
                uids.push(uid);
            }
            Ok(true)
        })?;
        (self.commit)(&writes)?;
        Ok(uids)
    }
}
