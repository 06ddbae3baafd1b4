//! Builds a [`Core`] from its disk.
//!
//! Each component loads its own rows. All random streams derive from the configured seed, so a simulated run can be repeated.

use std::sync::Arc;

use fasti_base::disk::{Disk, Pages, Table};
use fasti_base::time::{Now, Rng};
use fasti_model::PrivateVisibility;
use fasti_outbox::Outbox;
use fasti_outbox::recent::RecentPolicies;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::contacts::Contacts;
use fasti_replication::notice::SignedNotice;
use fasti_replication::replica::{Limits, Replica};
use fasti_state::CalendarState;
use fasti_state::calendars::rows::NUMBERING;
use fasti_write::transaction::Notes;

use crate::ack_keeper::AckKeeper;
use crate::activation::Activation;
use crate::announcer::Announcer;
use crate::audit_queue::AuditQueue;
use crate::directory::DirectorySync;
use crate::intake::Intake;
use crate::loops::Loops;
use crate::office_zones::OfficeZones;
use crate::receipt_queue::ReceiptQueue;
use crate::recovery::Recovery;
use crate::revocations::RevocationLog;
use crate::topology::Topology;
use crate::upkeep::Upkeep;
use crate::write_gate::WriteGate;
use crate::{Config, Core, OpenError, idempotency};

impl Core {
    /// Opens a node from its disk. The first step says which peers to admit and to connect to.
    ///
    /// # Errors
    /// [`OpenError`]
    pub fn open(config: Config, disk: Arc<dyn Disk>, now: Now) -> Result<Self, OpenError> {
        let Config {
            network,
            signer,
            name,
            seed,
            version,
            bootstrap,
            token_expiries,
            verifier,
            room,
            rules,
            level,
            floor,
            automatic_from,
        } = config;
        let mut rng = Rng(fold_seed(&seed));
        // Separate streams, so that deliveries and receipts do not change the rest of a simulated run.
        let outbox_seed = !rng.0;
        let receipt_seed = outbox_seed.rotate_left(16);
        let numbering_seed = rng.0.rotate_left(32);

        let limits = Limits { rules, cached_entries: room, level, floor, ..Limits::default() };
        let mut log = Replica::new(network, signer, verifier, Arc::clone(&disk), seed, limits);
        let mut calendars = CalendarState::open(network, &disk);
        load_calendars(&mut log, &mut calendars, now)?;

        let mut pages = Pages::new(Arc::clone(&disk));
        ensure_numbering(&mut pages, &mut calendars, numbering_seed, now);
        log.set_rebuilding(Recovery::is_rebuilding(&pages));

        let zones = OfficeZones::new(&version);
        let mut gossip = Gossip::new(log.office(), rng.next(), version, now);
        load_gossip(&mut gossip, &log, &pages);

        let mut outbox = Outbox::open(&disk, log.graph().len(), outbox_seed, now)?;
        outbox.set_token_expiries(token_expiries);

        let mut core = Self {
            outbox,
            recent: RecentPolicies::default(),
            loops: Loops::default(),
            recovery: Recovery::open(&pages),
            revocations: RevocationLog::open(&pages),
            receipts: ReceiptQueue::open(&pages, receipt_seed, now.monotonic),
            audit: AuditQueue::open(&pages),
            directory: DirectorySync::default(),
            zones,
            ack_keeper: AckKeeper::open(log.graph(), &pages),
            log,
            calendars,
            gossip,
            pages,
            gate: WriteGate::default(),
            upkeep: Upkeep::default(),
            activation: Activation::new(automatic_from),
            topology: Topology::new(bootstrap),
            announcer: Announcer::new(now.monotonic),
            parked: Vec::new(),
            responses: Vec::new(),
            notes: Notes::default(),
            intake: Intake::default(),
            has_urgent_input: true,
            last_news_version: None,
            configured_name: name,
            key_expiry_due: now.monotonic.after(idempotency::EXPIRE_EVERY),
            rng,
        };
        core.zones.update(&core.log, &core.gossip, core.calendars.directory_mut());
        core.read_revocations(now);

        // To a component, a failed read looks like a missing row. Its write buffer remembers the error.
        let failure = core.all_pages().find_map(Pages::failed);
        match failure {
            Some(error) => Err(error.into()),
            None => Ok(core),
        }
    }
}

/// Loads the log, and the calendar state that follows from it.
fn load_calendars(
    log: &mut Replica,
    calendars: &mut CalendarState,
    now: Now,
) -> Result<(), OpenError> {
    log.load(calendars, now.wall).map_err(OpenError::Damaged)?;
    calendars.set_time(log.graph(), now.wall);
    calendars.projection_mut().begin_following_creators(log.graph().len());
    calendars.projection_mut().complete_spellings();

    // A joining node is new, like a founder's, so it starts with private events limited to their users. A node under repair
    // can also lack entries, but it has salvaged private events, and keeps its setting.
    let is_joining = log.graph().len() == 0 && !calendars.private().has_unprojected();
    if is_joining {
        calendars.people_mut().set_visibility(PrivateVisibility::User);
    }
    Ok(())
}

/// Gives the disk a *numbering* unless it has one. That is the random ID of its sequence of change numbers, from which
/// clients' sync tokens are made. Backups omit it, so a restore invalidates those tokens.
fn ensure_numbering(pages: &mut Pages, calendars: &mut CalendarState, seed: u64, now: Now) {
    if pages.read(Table::Meta, NUMBERING.as_bytes()).is_some() {
        return;
    }
    pages.put_as(Table::Meta, NUMBERING.as_bytes(), &Rng(seed).next());

    // Clients may know numbers that this disk has lost. Only a joining node has never numbered a change.
    let has_used_numbers = calendars.changes().last() > 0 || Recovery::is_rebuilding(pages);
    if has_used_numbers {
        calendars.changes_mut().skip_used_numbers(now.wall);
    }
}

/// Loads the record of contacts with peers, and the latest notices of the offices that were not removed.
fn load_gossip(gossip: &mut Gossip, log: &Replica, pages: &Pages) {
    gossip.contacts = Contacts::load(pages);
    for notice in pages.collect(Table::Notices, &[], |_, row| SignedNotice::decode(row).ok()) {
        if !log.roster().removed().contains_key(&notice.office) {
            gossip.latest.reload(notice);
        }
    }
}

/// Reduces a seed to 64 bits.
fn fold_seed(seed: &[u8; 32]) -> u64 {
    let (words, _) = seed.as_chunks();
    words.iter().fold(0, |sum, word| sum ^ u64::from_le_bytes(*word))
}
