//! The state machine: takes inputs, gives steps. Routes each input to whom it concerns (`ledger` for
//! what is held, `gossip` for what goes around, `calendar` and `views` for what people ask) and gathers
//! what they leave behind.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::backup::CATCHING_UP;
use crate::command::{
    Answer, CancelBooking, Command, Erase, Event, History, IdempotencyKey, Reach, Reply,
    Request as _,
};
use crate::disk::{Disk, DiskError, Pages, Table};
use crate::edit::follow::Following;
use crate::edit::sweep::Sweep;
use crate::edit::{erase_person, levels, plan};
use crate::error::{CommandError, Condition, apart};
use crate::gossip::catch_up::CatchUp;
use crate::gossip::message::Message;
use crate::gossip::overlay::Overlay;
use crate::gossip::{Gossip, Load};
use crate::idempotency::{self, Created, Lookup};
use crate::ids::{Digest, Incarnation, LogId, NetworkId, OfficeId, TicketId};
use crate::ledger::projection::{MAY_WRITE, NUMBERING, OFFICE_NAME};
use crate::ledger::{Ledger, Limits};
use crate::level::Level;
use crate::log::entry::{Ed25519, PERSON_BYTES_MAX, RULES, Signer, Verifier, is_person};
use crate::log::graph::Index;
use crate::log::writer::INCARNATION;
use crate::model::{BookingsQuery, ClockView, ImportEdit};
use crate::notice::{SignedNotice, Topic};
use crate::outbox::{self, Outbox};
use crate::person::{Person, PersonRole, SYSTEM_PREFIX};
use crate::reader::Reader;
use crate::statement::Role;
use crate::step::{Effect, RequestId, Step};
use crate::systems::Tried;
use crate::time::{Instant, Now, Rng, SECOND};
use crate::{report, views};

/// Who a node is. Everything random that it will ever need comes from `seed`.
#[derive(Clone)]
pub struct Config {
    /// The network that it belongs to.
    pub network: NetworkId,
    /// The office's key.
    pub signer: Signer,
    /// Fresh random bytes at each start.
    pub seed: [u8; 32],
    /// The program's version, told to other members.
    pub version: String,
    /// Members to start with, from the ticket, and where they can be reached: until the roster has come.
    pub bootstrap: BTreeMap<OfficeId, Vec<String>>,
    /// How signatures are checked: [`Ed25519`].
    pub verifier: Arc<dyn Verifier>,
    /// How many entries may be at hand in memory, besides those that say who belongs to the network and what is approved and
    /// booked: some 200 bytes each. With fewer, more is read from the disk.
    pub room: usize,
    /// The newest merge rules that it understands: [`RULES`], but for whoever tries what an earlier version does.
    pub rules: u8,
    /// The highest feature level that it supports: [`Level::NEWEST`], except in tests of older releases.
    pub level: Level,
}

impl Config {
    /// For this office in this network, with the real verifier and no bootstrap.
    pub fn new(network: NetworkId, signer: Signer, seed: [u8; 32]) -> Self {
        Self {
            network,
            signer,
            seed,
            version: env!("CARGO_PKG_VERSION").into(),
            bootstrap: BTreeMap::new(),
            verifier: Arc::new(Ed25519),
            room: Limits::default().room,
            rules: RULES,
            level: Level::NEWEST,
        }
    }
}

/// What can happen to a node.
#[derive(Clone, Debug)]
pub enum Input {
    /// Somebody asks; the answer is an [`Effect::Reply`] with the same number.
    Command(RequestId, Command),
    /// A link is up.
    Connected(OfficeId),
    /// A link is gone.
    Disconnected(OfficeId),
    /// A frame came over a link.
    Received(OfficeId, Vec<u8>),
    /// Pushed frames for this peer were dropped.
    Congested(OfficeId),
    /// Where we can be reached now; all of it.
    Listening(Vec<String>),
    /// What came of an attempt to deliver.
    Tried(Tried),
    /// A deadline may have passed; see [`Core::next_due`].
    Tick,
}

/// How long a node that was started waits with its first write for somebody who knows its log. A linked peer
/// answers within a round trip; to whoever is cut off it is a second, once.
const OWN_LOG_PATIENCE: u64 = SECOND;

/// How soon others are told again of how external systems fare.
const SYSTEMS_PAUSE: u64 = SECOND;

/// How often a node looks whether what it has booked reaches as far ahead as it should, and how many events it looks at
/// before it does anything else.
const FOLLOW_EVERY: u64 = 86_400 * SECOND;
const FOLLOW_AT_ONCE: usize = 32;

/// How far others' clocks may be behind ours, in milliseconds, before we trust them more: a day, as they say something at least
/// that often.
const CLOCKS_DIFFER: i64 = 86_400_000;

/// Erasures destroyed per step. An office that returns can settle hundreds at once.
const DESTROY_AT_ONCE: usize = 1;

/// One node's state. See the crate's documentation for how to drive it.
pub struct Core {
    ledger: Ledger,
    gossip: Gossip,
    outbox: Outbox,
    catch_up: CatchUp,
    /// Catching up has just ended, so the suspended work is due.
    resumed: bool,
    /// The version of the latest notices when it was last looked what others hold.
    notices_seen: u64,
    /// When others may be told of external systems again, if there is something to tell.
    systems_due: Instant,
    systems_news: bool,
    /// When to delete expired idempotency keys.
    keys_expire: Instant,
    bootstrap: BTreeMap<OfficeId, Vec<String>>,
    replies: Vec<(RequestId, Reply)>,
    /// What waits to be answered: writes, until it is known which log to write them to.
    parked: Vec<(RequestId, Command)>,
    /// Nobody can hold more of our log than we do: we may go on with it.
    settled: bool,
    /// How many entries were held when nobody waited for our word.
    granted: Index,
    /// Looking for what has been kept long enough.
    walk: Sweep,
    /// Whether settled erasures are left for the next step.
    destroying: bool,
    /// Events whose bookings are to follow them.
    following: Following,
    /// When all our bookings were last looked at.
    followed: Option<Instant>,
    /// The moment of the first input.
    started: Option<Instant>,
    /// What operators were told of a clock that is off: whether nothing is written.
    clock_said: Option<bool>,
    /// Whether this office may write, as readers were told last.
    may_write_said: Option<bool>,
    admitted: Option<(BTreeSet<OfficeId>, BTreeSet<TicketId>)>,
    neighbours: Option<BTreeMap<OfficeId, Vec<String>>>,
    presences: u64,
    /// Whom it looks for besides its neighbours.
    substitutes: BTreeSet<OfficeId>,
    /// Members that have no place in the network.
    surplus: BTreeSet<OfficeId>,
    rng: Rng,
}

/// Why a node can't be opened from what is stored.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The disk.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The rows don't fit together.
    #[error(
        "the log on this disk is damaged: {0}; restore a backup, or move the folder away and join again"
    )]
    Damaged(String),
}

impl Core {
    /// Opens a node from its disk. The first step says whom to admit and to connect.
    ///
    /// # Errors
    /// [`OpenError`]
    pub fn open(config: Config, disk: Arc<dyn Disk>, now: Now) -> Result<Self, OpenError> {
        let Config { network, signer, seed, version, bootstrap, verifier, room, rules, level } =
            config;
        let mut rng = Rng(seed
            .chunks_exact(8)
            .fold(0, |sum, part| sum ^ u64::from_le_bytes(part.try_into().unwrap_or_default())));
        // Of its own, so that what happens to deliveries doesn't change how a run with the same seed goes on.
        let outbox_seed = !rng.0;
        let outbox = outbox::Stored::read(&*disk)?;
        let pages = Pages::new(disk);
        let limits = Limits { rules, room, level, ..Limits::default() };
        let mut ledger = Ledger::new(network, signer, verifier, pages, seed, limits);
        ledger.writer.opened = now.wall;
        ledger.load().map_err(OpenError::Damaged)?;
        ledger.catching_up = ledger.pages.read(Table::Meta, CATCHING_UP).is_some();
        let incarnation = ledger.pages.read_as(Table::Meta, INCARNATION.as_bytes());
        ledger.writer.own =
            incarnation.map(|incarnation| LogId { author: ledger.office(), incarnation });
        if ledger.pages.read(Table::Meta, NUMBERING.as_bytes()).is_none() {
            let numbering = Rng(rng.0.rotate_left(32)).next();
            ledger.pages.put_as(Table::Meta, NUMBERING.as_bytes(), &numbering);
        }
        let mut gossip = Gossip::new(ledger.office(), rng.next(), version, now);
        ledger.pages.each(Table::Notices, &[], |_, row| {
            if let Ok(notice) = SignedNotice::decode(row)
                && !ledger.roster().removed().contains_key(&notice.office)
            {
                gossip.latest.reload(notice);
            }
            true
        });
        if let Some(error) = ledger.pages.failed() {
            return Err(error.into());
        }
        Ok(Self {
            outbox: Outbox::new(outbox, ledger.graph.len(), outbox_seed, now),
            ledger,
            // As they may say more than was looked at before.
            notices_seen: u64::MAX,
            systems_due: now.monotonic,
            systems_news: true,
            catch_up: CatchUp::default(),
            resumed: false,
            keys_expire: now.monotonic.after(idempotency::EXPIRE_EVERY),
            gossip,
            bootstrap,
            replies: Vec::new(),
            parked: Vec::new(),
            settled: false,
            granted: 0,
            walk: Sweep::default(),
            destroying: false,
            following: Following::default(),
            followed: None,
            started: None,
            clock_said: None,
            may_write_said: None,
            admitted: None,
            neighbours: None,
            presences: u64::MAX,
            substitutes: BTreeSet::new(),
            surplus: BTreeSet::new(),
            rng,
        })
    }

    /// Takes an input. What follows from it is in the next step; several inputs may share one.
    pub fn handle(&mut self, now: Now, input: Input) {
        self.started.get_or_insert(now.monotonic);
        let Self { ledger, gossip, .. } = self;
        gossip.turn(ledger, now);
        match input {
            Input::Command(request, command) if command.writes() => {
                self.parked.push((request, command));
            }
            Input::Command(request, command) => {
                let reply = self.answer(now, command);
                self.replies.push((request, reply));
            }
            Input::Connected(peer) => gossip.connected(ledger, now, peer),
            Input::Disconnected(peer) => gossip.disconnected(ledger, now, peer),
            Input::Received(peer, frame) => match Message::decode(&frame) {
                Ok(message) => gossip.received(ledger, now, peer, message),
                Err(error) => {
                    let what =
                        format!("a frame from {} was ignored: {error}", ledger.called(&peer));
                    gossip.complain(ledger, peer, &what);
                }
            },
            Input::Congested(peer) => gossip.congested(ledger, peer),
            Input::Listening(addresses) => gossip.listening(ledger, now, addresses),
            Input::Tried(tried) => self.outbox.tried(&mut ledger.pages, now, tried),
            Input::Tick => {}
        }
        self.gossip.tick(&mut self.ledger, now);
        if !self.parked.is_empty() && self.may_write(now) {
            for (request, command) in std::mem::take(&mut self.parked) {
                let reply = self.answer(now, command);
                self.replies.push((request, reply));
            }
        }
        self.ledger.refold_some();
        self.ledger.drop_unverified();
        if self.ledger.catching_up {
            self.ledger.bookings.refresh(&self.ledger.graph);
            return;
        }
        self.resumed = false;
        self.grant(now);
        self.follow(now);
        self.let_go(now);
    }

    /// Runs one batch of retention and erasure work, if any is due.
    fn let_go(&mut self, now: Now) {
        let is_due = self.walk.next_due(&self.ledger).is_some_and(|due| due <= now.monotonic);
        if !is_due || self.ledger.owes_refolds() {
            return;
        }
        // A clock that runs ahead must not erase what others keep.
        let others = self.gossip.latest.clock_of_others(&self.ledger.office());
        let clock = others.map_or(now.wall, |it| now.wall.min(it.saturating_add(CLOCKS_DIFFER)));
        let is_caught_up = self.gossip.is_current_with_admins(&self.ledger, now.wall)
            && self.may_write_by_itself(now);
        self.walk.run(&mut self.ledger, now, clock, is_caught_up);
    }

    /// Makes our bookings follow events that others moved, and go on as time does.
    fn follow(&mut self, now: Now) {
        if self.followed.is_none_or(|last| last.after(FOLLOW_EVERY) <= now.monotonic) {
            self.followed = Some(now.monotonic);
            self.ledger.follow_all();
        }
        for uid in std::mem::take(&mut self.ledger.bookings.unfollowed) {
            self.following.note(now.monotonic, uid);
        }
        if !self.ledger.may_write() {
            self.following.clear();
        }
        let is_due = self.following.next_due().is_some_and(|due| due <= now.monotonic);
        if !is_due || !self.may_write_by_itself(now) {
            return;
        }
        let time = now.wall;
        for _ in 0..FOLLOW_AT_ONCE {
            let Some(uid) = self.following.next(now.monotonic) else { return };
            if let Err(error) = self.ledger.follow(time, &uid) {
                let alarm = format!("the bookings of event {uid:?} don't follow it: {error}");
                self.ledger.alarms.push(alarm);
            }
        }
    }

    fn end_catch_up(&mut self) {
        if std::mem::take(&mut self.ledger.catching_up) {
            self.ledger.pages.remove(Table::Meta, CATCHING_UP);
            erase_person::repeat_completed(&mut self.ledger);
            self.resumed = true;
        }
    }

    /// Grants what others asked for.
    fn grant(&mut self, now: Now) {
        self.ledger.bookings.refresh(&self.ledger.graph);
        if !self.owes_grants() {
            self.granted = self.ledger.graph.len();
        } else if self.may_write_by_itself(now) {
            self.ledger.grant_requests(now.wall);
            self.granted = self.ledger.graph.len();
        }
    }

    fn owes_grants(&self) -> bool {
        self.granted != self.ledger.graph.len() && self.ledger.owes_grants()
    }

    /// Whether it may write what nobody asks for just now.
    fn may_write_by_itself(&mut self, now: Now) -> bool {
        !self.is_stopped() && self.may_write(now)
    }

    /// Whether nothing is written because of the clock.
    fn is_stopped(&self) -> bool {
        self.gossip.clocks.view().is_some_and(|it| it.stops)
    }

    /// Tells operators of a clock that is wrong, once.
    fn check_clock(&mut self) {
        let view = self.gossip.clocks.view().filter(|it| it.off);
        let stops = view.map(|it| it.stops);
        if std::mem::replace(&mut self.clock_said, stops) == stops {
            return;
        }
        let Some(ClockView { ahead, offices, stops, .. }) = view else { return };
        self.ledger.alarms.push(match stops {
            true => format!("{}: set it, best with NTP", CommandError::Clock { ahead, offices }),
            false => format!(
                "this machine's clock is {} that of an office that it is linked with: one of the two is wrong",
                apart(ahead)
            ),
        });
    }

    /// Whether it is known which log to write to. A disk may be a copy, or have been restored from a backup:
    /// then others hold entries of our log that it lacks, and to go on with it would make a fork. So a
    /// node that was started asks first. Who can't ask anybody begins a new incarnation.
    fn may_write(&mut self, now: Now) -> bool {
        let alone = self.ledger.roster().members().len() <= 1;
        let heard = self.gossip.heard_of_ourselves(&self.ledger);
        if self.settled || self.ledger.writer.own.is_none() || alone || heard {
            self.settled = true;
        } else if self.patience_ends() <= now.monotonic {
            self.ledger.writer.own = None;
            self.settled = true;
        }
        self.settled
    }

    /// What has come together since the last step.
    pub fn step(&mut self, now: Now) -> Step {
        let finished = self.ledger.finish();
        self.gossip.publish(finished.fresh);
        if self.ledger.catching_up
            && self.catch_up.advance(&self.gossip, &self.ledger, now.monotonic)
        {
            self.end_catch_up();
        }
        let mut effects: Vec<Effect> = Vec::new();
        if !finished.appended.is_empty() {
            self.gossip.note_progress(&self.ledger, now);
        }
        effects.extend(self.gossip.take_effects());
        effects
            .extend(self.replies.drain(..).map(|(request, reply)| Effect::Reply(request, reply)));
        let latest = self.gossip.latest.version();
        let heard = std::mem::replace(&mut self.notices_seen, latest) != latest;
        if heard {
            self.outbox.acknowledged(now);
        }
        if heard || self.destroying || !finished.appended.is_empty() {
            self.destroy_erased(now);
        }
        let Self { outbox, ledger, gossip, .. } = self;
        let attempts = outbox.advance(ledger, gossip, now, &finished.appended);
        outbox.save(&mut ledger.pages);
        // This effect starts imports and mailed notices.
        if !ledger.catching_up {
            effects.extend(outbox.take_subscriptions().map(Effect::Subscriptions));
        }
        if !attempts.is_empty() {
            effects.push(Effect::Deliver(attempts));
        }
        self.say_systems(now);
        if !finished.appended.is_empty() {
            effects.push(Effect::Appended(finished.appended));
        }
        self.connections(now, &mut effects);
        self.check_clock();
        if self.keys_expire <= now.monotonic && !self.is_stopped() {
            self.keys_expire = idempotency::expire(&mut self.ledger.pages, now);
        }
        effects.extend(std::mem::take(&mut self.ledger.alarms).into_iter().map(Effect::Alarm));
        effects.extend(self.ledger.audits.drain(..).map(Effect::Audit));
        let may_write = self.ledger.may_write();
        if self.may_write_said.replace(may_write) != Some(may_write) {
            self.ledger.pages.put_as(Table::Meta, MAY_WRITE.as_bytes(), &may_write);
        }
        let pages = &mut self.ledger.pages;
        for notice in self.gossip.take_unsaved(now, pages.len() > 0) {
            let key = [&notice.office.0[..], &[notice.topic as u8]].concat();
            pages.put(Table::Notices, &key, notice.encode());
        }
        Step { writes: self.ledger.take_writes(), effects }
    }

    /// Destroys what was erased, where every office that writes has heard of that.
    fn destroy_erased(&mut self, now: Now) {
        let Self { ledger, gossip, .. } = self;
        self.destroying = !ledger.erasures.open.is_empty();
        if ledger.erasures.open.is_empty() || ledger.owes_refolds() {
            return;
        }
        let settled = gossip.settled_erasures(ledger, now.wall);
        self.destroying = settled.len() > DESTROY_AT_ONCE;
        let settled: BTreeSet<Index> = settled.into_iter().take(DESTROY_AT_ONCE).collect();
        if !settled.is_empty() {
            ledger.destroy(&settled);
        }
    }

    /// Tells others how the external systems fare, not too often: each time costs a sync and a signature.
    fn say_systems(&mut self, now: Now) {
        self.systems_news |= self.outbox.take_news() | std::mem::take(&mut self.gossip.heard_own);
        if self.systems_news && self.systems_due <= now.monotonic {
            self.systems_news = false;
            self.systems_due = now.monotonic.after(SYSTEMS_PAUSE);
            let systems = self.outbox.systems(&self.ledger);
            self.gossip.say_systems(&self.ledger, now, &systems);
        }
    }

    /// When to give [`Input::Tick`] at the latest, and for what.
    pub fn next_due(&self) -> (Instant, &'static str) {
        let mut due = self.gossip.next_due();
        if !self.parked.is_empty() || !self.settled && self.owes_grants() {
            due = due.min((self.patience_ends(), "nobody knows of our log"));
        }
        if self.resumed {
            due = due.min((Instant::default(), "resume after catching up"));
        }
        if !self.ledger.catching_up {
            due = due.min(self.outbox.next_due().unwrap_or(due));
        } else if let Some(at) = self.catch_up.next_due() {
            due = due.min((at, "stop waiting for more peers"));
        }
        if self.systems_news {
            due = due.min((self.systems_due, "tell of external systems"));
        }
        if let Some(followed) = self.followed {
            due = due.min((followed.after(FOLLOW_EVERY), "follow events"));
        }
        if let Some(at) = self.following.next_due().filter(|_| self.settled && !self.is_stopped()) {
            due = due.min((at, "follow events"));
        }
        if self.ledger.owes_refolds() {
            due = due.min((Instant::default(), "merge events anew"));
        }
        if self.destroying {
            due = due.min((Instant::default(), "destroy erased events"));
        }
        if let Some(at) = self.walk.next_due(&self.ledger).filter(|_| !self.ledger.catching_up) {
            due = due.min((at, "let go what was kept long enough"));
        }
        due
    }

    fn patience_ends(&self) -> Instant {
        self.started.unwrap_or_default().after(OWN_LOG_PATIENCE)
    }

    /// This office.
    pub fn office(&self) -> OfficeId {
        self.ledger.office()
    }

    /// An office as people know it: its name, and the first digits of its key.
    pub fn called(&self, office: &OfficeId) -> String {
        self.ledger.called(office)
    }

    /// How this office came to be no member any more, if it holds what ended that.
    pub fn removal(&self) -> Option<String> {
        let removed = self.ledger.roster().removed().get(&self.office())?;
        Some(views::was_removed(&self.ledger, removed))
    }

    /// How many entries it holds.
    pub fn entries(&self) -> u64 {
        u64::from(self.ledger.graph.len())
    }

    /// The digest of its frontier.
    pub fn frontier(&mut self) -> Digest {
        self.ledger.graph.digest()
    }

    /// How many writes wait for the next step: what bounds a step is for the caller to say.
    pub fn unstored(&self) -> usize {
        self.ledger.unstored()
    }

    /// What it keeps for its peers' sake: liars can't make it more than the limits say.
    pub fn load(&self) -> Load {
        self.gossip.load()
    }

    /// Says whom to admit and to connect, if that changed.
    fn connections(&mut self, now: Now, effects: &mut Vec<Effect>) {
        let presences = self.gossip.latest.presences();
        let changed = self.ledger.membership.take_changed();
        if !changed && self.presences == presences && self.substitutes == self.gossip.substitutes {
            return;
        }
        self.presences = presences;
        self.substitutes.clone_from(&self.gossip.substitutes);
        let own = self.ledger.office();
        let removed = self.ledger.roster().removed();
        self.gossip.forget(removed.keys());
        // Who has not received its admission yet goes on asking those whom the ticket named, unless they were removed
        // and its admission with them.
        let is_newcomer = self.ledger.is_newcomer();
        let sponsors: BTreeSet<OfficeId> = match is_newcomer {
            true => self.bootstrap.keys().filter(|it| !removed.contains_key(it)).copied().collect(),
            false => BTreeSet::new(),
        };
        if changed {
            let mut members = self.ledger.roster().places();
            self.gossip.overlay = Overlay::new(members.iter(), &own);
            let mut tickets = self.ledger.roster().open_tickets(now.wall);
            if is_newcomer {
                members.extend(&sponsors);
            } else if !members.contains(&own) {
                // Removed: there is nobody to talk to any more.
                members.clear();
                tickets.clear();
            }
            members.remove(&own);
            if self.admitted.as_ref() != Some(&(members.clone(), tickets.clone())) {
                self.admitted = Some((members.clone(), tickets.clone()));
                effects.push(Effect::Admit { members, tickets });
            }
            self.note_surplus();
            self.note_name();
        }
        let mut wanted = self.gossip.overlay.neighbours.clone();
        wanted.extend(sponsors);
        wanted.extend(&self.substitutes);
        let neighbours: BTreeMap<OfficeId, Vec<String>> =
            wanted.into_iter().map(|office| (office, self.addresses_of(&office))).collect();
        if self.neighbours.as_ref() != Some(&neighbours) {
            self.neighbours = Some(neighbours.clone());
            effects.push(Effect::Neighbours(neighbours));
        }
    }

    /// Tells readers what this office is called: its people's addresses have that in them.
    fn note_name(&mut self) {
        let (name, key) = (self.ledger.name_of(&self.office()), OFFICE_NAME.as_bytes());
        if self.ledger.pages.read_as::<String>(Table::Meta, key).unwrap_or_default() != name {
            self.ledger.pages.put_as(Table::Meta, key, &name);
        }
    }

    /// Tells operators of members that have no place in the network.
    fn note_surplus(&mut self) {
        let places = self.ledger.roster().places();
        let all = self.ledger.roster().members().keys().filter(|it| !places.contains(it));
        let surplus: BTreeSet<OfficeId> = all.copied().collect();
        for office in surplus.difference(&self.surplus) {
            let name = self.ledger.called(office);
            self.ledger.alarms.push(format!(
                "{name} is one of several new keys of one office, and is not connected with: copies of \
                 its folder rotated the key, or it is in other hands; an admin should remove what is too many"
            ));
        }
        self.surplus = surplus;
    }

    /// Where a member says it can be reached, and where the ticket said.
    fn addresses_of(&self, office: &OfficeId) -> Vec<String> {
        let said =
            self.gossip.latest.about(office, Topic::Presence).and_then(SignedNotice::presence);
        let mut addresses = said.map(|presence| presence.addresses).unwrap_or_default();
        for address in self.bootstrap.get(office).into_iter().flatten() {
            if !addresses.contains(address) {
                addresses.push(address.clone());
            }
        }
        addresses
    }

    fn answer(&mut self, now: Now, command: Command) -> Reply {
        if command.writes()
            && let Some(removal) = self.removal()
        {
            return Err(CommandError::NotAllowed(removal));
        }
        let Self { ledger, gossip, .. } = self;
        if command.writes() {
            let own = ledger.office();
            let Some(member) = ledger.roster().member(&own) else {
                let sponsor = self.bootstrap.keys().next().map(OfficeId::to_string);
                return Err(CommandError::NotYetMember(
                    sponsor.unwrap_or_else(|| "its sponsor".into()),
                ));
            };
            if member.roles == [Role::Auditor] {
                return Err(CommandError::NotAllowed(
                    "this office is an auditor: it reads, and writes nothing".into(),
                ));
            }
            if let Some(ClockView { ahead, offices, .. }) =
                gossip.clocks.view().filter(|it| it.stops)
            {
                return Err(CommandError::Clock { ahead, offices });
            }
        }
        let time = now.wall;
        match command {
            Command::By { person, command } => {
                if !is_person(&person.name) {
                    let problem = format!(
                        "a person's name is at most {PERSON_BYTES_MAX} bytes without control characters"
                    );
                    return Err(CommandError::Invalid { path: "person".into(), problem });
                }
                ledger.person = Some(person);
                if let Err(refusal) = ledger.check_role(command.right().of_people(), "do this") {
                    ledger.person = None;
                    return Err(refusal);
                }
                let answer = self.answer(now, *command);
                self.ledger.person = None;
                answer
            }
            Command::Once { key, command } => self.answer_once(now, &key, *command),
            Command::ClaimKey(claim) => {
                idempotency::claim(&mut ledger.pages, time, &claim.key).map(Answer::Claimed)
            }
            Command::ReleaseKey(release) => {
                idempotency::release(&mut ledger.pages, &release.key);
                Ok(Answer::Claimed(false))
            }
            Command::Publish(it) => it.reply(|it| ledger.publish(time, &it)),
            Command::Put(it) => it.reply(|it| ledger.put(time, &it.uid, it.event, &it.condition)),
            Command::Patch(it) => {
                it.reply(|it| ledger.patch(time, &it.uid, it.patch, &it.condition))
            }
            Command::Cancel(it) => it.reply(|it| ledger.cancel(time, &it.uid, &it.condition)),
            Command::Split(split) => split.reply(|split| ledger.split(time, split)),
            Command::Save(it) => it.reply(|it| ledger.save(time, it)),
            Command::Discard(it) => it.reply(|it| ledger.discard(time, &it.uid, &it.condition)),
            Command::EditCalendar(it) => {
                it.reply(|it| ledger.edit_calendar(time, &it.calendar, it.patch))
            }
            Command::Resolve(it) => it.reply(|it| ledger.resolve(time, &it.conflict, &it.keep)),
            Command::ImportEdit(it) => it.reply(|it| self.import_as_system(now, it)),
            Command::Event(it) => {
                it.reply(|Event { uid }| ledger.event(&uid).ok_or(CommandError::UnknownEvent(uid)))
            }
            // What was written since the last step is not to be read yet, but for the event itself.
            Command::Events(it) => it.reply(|it| Ok(Reader(&*ledger.pages.disk()).events(&it)?)),
            Command::Agenda(it) => it.reply(|it| Reader(&*ledger.pages.disk()).agenda(&it)),
            Command::History(it) => it.reply(|History { uid, limit }| {
                views::history(ledger, &uid, limit).ok_or(CommandError::UnknownEvent(uid))
            }),
            Command::Restore(it) => it.reply(|it| ledger.restore_as_of(time, &it)),
            Command::Undo(it) => it.reply(|it| ledger.undo(time, &it)),
            Command::Erase(it) => it.reply(|Erase { uids, keep }| {
                let at = ledger.erase(time, &uids, keep)?;
                Ok(ledger.erasure(gossip, at, time))
            }),
            Command::PlanErasure(request) => {
                request.reply(|request| plan::erasure(ledger, &request))
            }
            Command::PlanRetention(request) => {
                request.reply(|request| plan::retention(ledger, request, time))
            }
            Command::ErasePerson(request) => {
                request.reply(|request| erase_person::erase(ledger, time, &request))
            }
            Command::RequestPersonErasure(request) => {
                request.reply(|request| erase_person::request(ledger, time, &request.names))
            }
            Command::PersonErasures(request) => request.reply(|_| Ok(erase_person::list(ledger))),
            Command::Erasures(it) => it.reply(|_| Ok(ledger.erasures(gossip, time))),
            Command::Conflicts(it) => it.reply(|it| {
                ledger.bookings.refresh(&ledger.graph);
                Ok(ledger.conflicts(&it))
            }),
            Command::Propose(it) => it.reply(|it| ledger.propose(time, &it.policy, &it.condition)),
            Command::Approve(it) => {
                it.reply(|it| ledger.approve(time, &it.policy, &it.supersedes, &it.condition))
            }
            Command::Withdraw(it) => it.reply(|it| ledger.withdraw(time, &it.policy)),
            Command::Policy(it) => it.reply(|it| ledger.policy(&it.policy)),
            Command::Policies(it) => it.reply(|it| Ok(ledger.policies(&it))),
            Command::Report(it) => {
                it.reply(|it| report::report(ledger, &gossip.latest, it, now.wall))
            }
            Command::Evidence(it) => {
                it.reply(|it| report::evidence(ledger, &gossip.latest, it, now.wall))
            }
            Command::AddResource(it) => it.reply(|it| {
                let id = ledger.add_resource(time, it)?;
                views::bookings::resource(ledger, &id)
            }),
            Command::EditResource(it) => it.reply(|it| {
                let id = ledger.edit_resource(time, &it.resource, it.edit)?;
                views::bookings::resource(ledger, &id)
            }),
            Command::Resources(it) => it.reply(|_| {
                ledger.bookings.refresh(&ledger.graph);
                Ok(views::bookings::resources(ledger))
            }),
            Command::Book(it) => it.reply(|it| {
                let resource = ledger.resource(&it.resource)?;
                let uid = ledger.book(time, it)?;
                Ok(views::bookings::of_event(ledger, &uid, resource))
            }),
            Command::CancelBooking(it) => it.reply(|CancelBooking { uid, resource }| {
                ledger.cancel_booking(time, &uid, resource.as_deref())?;
                let limit = views::bookings::BOOKINGS_MAX;
                let query = BookingsQuery { uid: Some(uid), limit, ..BookingsQuery::default() };
                Ok(views::bookings::bookings(ledger, None, &query).0)
            }),
            Command::Bookings(it) => it.reply(|it| {
                let only = it.resource.as_ref().map(|it| ledger.resource(it)).transpose()?;
                ledger.bookings.refresh(&ledger.graph);
                Ok(views::bookings::bookings(ledger, only, &it))
            }),
            Command::Free(it) => it.reply(|it| {
                let (resource, free) = ledger.free(&it.resource, it.from, it.to)?;
                Ok((resource, free.iter().map(views::bookings::free_view).collect()))
            }),
            Command::Invite(it) => it.reply(|it| ledger.invite(time, it)),
            Command::Admit(it) => it.reply(|it| ledger.admit(time, it)),
            Command::Remove(it) => it.reply(|it| ledger.remove(time, it.office)),
            Command::Succeed(it) => it.reply(|it| ledger.succeed(time, it)),
            Command::Keep(it) => it.reply(|it| ledger.keep(time, it)),
            Command::FourEyes(it) => it.reply(|it| ledger.set_four_eyes(time, it)),
            Command::ActivateLevel(request) => {
                request.reply(|request| levels::activate(ledger, gossip, time, request))
            }
            Command::Members(it) => it.reply(|_| Ok(views::members(ledger, gossip, now.wall))),
            Command::FormerMembers(it) => it.reply(|_| Ok(views::former_members(ledger))),
            Command::Status(it) => it.reply(|_| {
                ledger.bookings.refresh(&ledger.graph);
                let kept = self.walk.kept(ledger);
                Ok(views::status(ledger, gossip, now.wall, self.outbox.count(), kept))
            }),
            Command::SkipCatchUp(request) => request.reply(|_| {
                self.end_catch_up();
                Ok(())
            }),
            Command::Subscribe(it) => it.reply(|it| self.outbox.subscribe(now, it)),
            Command::EditSubscription(it) => {
                it.reply(|it| self.outbox.edit(now, &it.system, it.edit))
            }
            Command::Unsubscribe(it) => it.reply(|it| self.outbox.unsubscribe(&it.system)),
            Command::Subscriptions(it) => it.reply(|_| Ok(self.outbox.subscriptions())),
            Command::Target(it) => it.reply(|it| self.outbox.subscription(&it.system)),
            Command::Reach(it) => it.reply(|Reach { policy }| {
                let event = ledger.policy_event(&policy, &Condition::Always)?;
                let reach = outbox::reach::reach(ledger, gossip, &event.uid);
                reach.ok_or(CommandError::UnknownPolicy(policy))
            }),
            Command::Replay(it) => it.reply(|it| self.outbox.replay(ledger, gossip, now, it)),
            Command::Deliveries(it) => it.reply(|it| self.outbox.deliveries(&it)),
            Command::Delivery(it) => {
                it.reply(|it| self.outbox.as_tried(ledger, &it.system, &it.uid))
            }
            Command::Unconfirmed(it) => {
                it.reply(|it| outbox::reach::unconfirmed(ledger, gossip, &it.office))
            }
        }
    }

    fn answer_once(&mut self, now: Now, key: &IdempotencyKey, command: Command) -> Reply {
        let Lookup { created, reused } = idempotency::look_up(&self.ledger.pages, key)?;
        let mut answer = match created {
            Some(created) => {
                created.reply(&mut self.ledger, &self.gossip, &self.outbox, now.wall)?
            }
            None => {
                let answer = self.answer(now, command)?;
                idempotency::record(&mut self.ledger.pages, now.wall, key, Created::of(&answer));
                answer
            }
        };
        if reused && let Answer::Written(written) = &mut answer {
            written.warnings.push(idempotency::REUSED_ID.into());
        }
        Ok(answer)
    }

    /// Imports an edit with the subscription's name as its author.
    fn import_as_system(&mut self, now: Now, edit: ImportEdit) -> Result<bool, CommandError> {
        let subscription = self.outbox.subscription(&edit.subscription.to_string())?;
        if self.ledger.catching_up {
            return Ok(false);
        }
        let mut name = format!("{SYSTEM_PREFIX}{}", subscription.name);
        name.truncate(name.floor_char_boundary(PERSON_BYTES_MAX));
        let caller = self.ledger.person.replace(Person { name, role: PersonRole::Editor });
        let imported = self.import(now, edit);
        self.ledger.person = caller;
        imported
    }

    /// Writes what an external system says, unless that doesn't know yet what it is told.
    fn import(&mut self, now: Now, said: ImportEdit) -> Result<bool, CommandError> {
        if !self.outbox.may_take_over(said.subscription, &said.uid)? {
            return Ok(false);
        }
        let (aside, room) = (Incarnation(self.rng.next()), self.outbox.room(said.subscription));
        let was_here = !self.ledger.latest_of(&said.uid).is_empty();
        let heads = match room {
            Some(room) => self.ledger.take_over_in_room(now.wall, aside, &said, room)?,
            None => self.ledger.take_over(now.wall, aside, &said)?,
        };
        // It may have another thing now than what holds, though nothing has changed here.
        let is_behind =
            said.before.is_none() || room.is_some() || heads != self.ledger.latest_of(&said.uid);
        if was_here && is_behind {
            self.outbox.tell_again(&mut self.ledger, &self.gossip, now, &said)?;
        }
        outbox::origin::record(&mut self.ledger.pages, said.subscription, &said.uid, false);
        self.outbox.imported(said, heads);
        Ok(true)
    }
}
