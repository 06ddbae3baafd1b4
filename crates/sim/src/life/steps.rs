//! Drives the offices' cores as production does. A step's effects, such as frames and responses, are carried out only once
//! its writes are durable. Inputs that arrive while the disk is busy share the next step (group commit). A crash loses
//! everything that is not durable.
//!
//! ```text
//! input ──► inbox ──► work: the core steps ──► (the disk's delay) ──► durable: commit, then release the effects
//! ```
//!
//! `at` is an office's index. Its `life` counts its starts and crashes, so a timer with an older one is ignored. A
//! [`Mutation`] is a deliberate bug that tests the oracles, and ordinary runs have none.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

use fasti_base::disk::{DiskError, Write};
use fasti_base::ids::OfficeId;
use fasti_base::time::Instant;
use fasti_core::{Config, Core, Effect, Input};
use fasti_model::Appended;
use fasti_model::systems::{Attempt, Outcome, Tried};
use fasti_query::present;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::{self, Wanted};

use crate::life::Life;
use crate::mutation::{Mutation, shuffle};
use crate::oracles::labels::LocatedEvents;
use crate::oracles::{Broken, Invariant, settled};
use crate::world::links::Lane;
use crate::world::office::Commit;
use crate::world::{Happening, MILLISECOND};

impl Life {
    /// Starts an office from its disk.
    pub(crate) fn open(&mut self, at: usize) -> Result<(), Broken> {
        if self.world.offices[at].core.is_some() || self.world.offices[at].retired {
            return Ok(());
        }
        let now = self.world.clocks(at);
        let seed = self.world.rng.bytes();
        let office = &self.world.offices[at];
        let mut config = Config::new(self.world.network, office.signer.clone(), seed);
        config.floor = self.world.scenario.level;
        // Every other office caches nothing in memory.
        if !at.is_multiple_of(2) {
            config.room = 0;
        }
        config.verifier = self.world.memo.clone();
        config.bootstrap = office.bootstrap.iter().map(|member| (*member, Vec::new())).collect();
        office.disk.forget_by(self.world.mutation);

        let store = office.disk.store.clone();
        let opened = catch_unwind(AssertUnwindSafe(|| Core::open(config, store, now)));
        let core = match opened {
            Ok(Ok(core)) => core,
            Ok(Err(error)) => {
                let detail = format!("office {at} can't be opened from its disk: {error}");
                return Err(Broken::new(Invariant::AnsweredIsKept, detail));
            }
            Err(panic) => return Err(Broken::panic(at, &*panic)),
        };
        self.world.note(at, "starts", &[], || format!("with {} entries", core.entries()));

        let office = &mut self.world.offices[at];
        office.core = Some(core);
        office.life += 1;
        office.started = true;
        office.due = None;
        self.oracles.check_restart(&self.world, at)?;
        let id = self.world.offices[at].id;
        self.input(at, Input::Listening(vec![format!("/memory/{id:?}")]))
    }

    /// Discards everything that is not durable. A commit in progress is either stored whole, or lost.
    pub(crate) fn crash(&mut self, at: usize) -> Result<(), Broken> {
        let office = &mut self.world.offices[at];
        office.core = None;
        office.life += 1;
        office.process += 1;
        office.inbox.clear();
        office.wanted.clear();
        office.admits.clear();
        office.tickets.clear();

        let unfinished = office.commit.take();
        if self.world.mutation == Mutation::LyingDisk {
            office.disk = std::mem::take(&mut office.disk_before);
            self.oracles.followers.remove(&at);
        } else if let Some(commit) = unfinished
            && self.world.rng.chance(0.5)
        {
            self.commit(at, &commit)?;
        }

        self.world.stats.crashes += 1;
        self.oracles.receipts.crashed(&self.world, at);
        self.world.note(at, "crashes", &[], String::new);
        self.world.drop_links(at);
        self.requests.forget(at);
        self.oracles.views.remove(&at);
        Ok(())
    }

    /// Gives an office an input, at once or when its disk is free.
    pub(crate) fn input(&mut self, at: usize, input: Input) -> Result<(), Broken> {
        if self.world.offices[at].core.is_none() {
            return Ok(());
        }
        self.world.offices[at].inbox.push(input);
        self.work(at)
    }

    /// Wakes a core at its deadline.
    pub(crate) fn due(&mut self, at: usize, life: u32) -> Result<(), Broken> {
        if self.world.offices[at].life != life {
            return Ok(());
        }
        self.world.offices[at].due = None;
        self.input(at, Input::Tick)
    }

    /// Takes a step, unless the disk is busy.
    pub(crate) fn work(&mut self, at: usize) -> Result<(), Broken> {
        if self.world.offices[at].commit.is_some() {
            return Ok(());
        }

        let now = self.world.clocks(at);
        let office = &mut self.world.offices[at];
        let mut inputs = std::mem::take(&mut office.inbox);
        let Some(core) = &mut office.core else { return Ok(()) };
        if self.world.mutation == Mutation::HashOrder {
            inputs = shuffle(inputs);
        }
        let panics_on_garbage = self.world.mutation == Mutation::PanicOnGarbage;
        self.world.stats.steps += 1;
        let count = inputs.len();
        let stepped = catch_unwind(AssertUnwindSafe(|| {
            for input in inputs {
                if panics_on_garbage && let Input::Received(_, frame) = &input {
                    assert!(Message::decode(frame).is_ok(), "this frame can't be");
                }
                core.handle(now, input);
            }
            (core.step(now), core.next_due(), core.load())
        }));
        let (step, (due, _), load) = stepped.map_err(|panic| Broken::panic(at, &*panic))?;

        // This only collects the writes. They reach the disk in `durable`.
        let mut writes = Vec::new();
        let effects = step.persist(|step| {
            writes = step.to_vec();
            Ok::<_, DiskError>(())
        });
        let effects = effects.map_err(|error| {
            let detail = format!("office {at} can't read its disk: {:?}", error.0);
            Broken::new(Invariant::AnsweredIsKept, detail)
        })?;
        self.oracles.check_load(&self.world, at, count, &effects, load)?;
        self.plan_due(at, due);

        if writes.is_empty() {
            return self.release(at, effects);
        }
        self.begin_commit(at, writes, effects)
    }

    /// Keeps the disk busy for a random time, and holds back the effects until then.
    fn begin_commit(
        &mut self,
        at: usize,
        writes: Vec<Write>,
        effects: Vec<Effect>,
    ) -> Result<(), Broken> {
        let mut appended = Vec::new();
        for effect in &effects {
            if let Effect::Appended(changes) = effect {
                appended.extend(changes.iter().cloned());
            }
        }
        self.note_written(at, &appended);

        let disk = &self.world.scenario.disk;
        let range = if self.world.offices[at].slow { disk.slow_us } else { disk.commit_us };
        let takes = self.world.rng.within(range);
        let life = self.world.offices[at].life;
        self.world.after(takes, Happening::Durable { at, life });

        let early = self.world.mutation == Mutation::AckBeforeDurable;
        let (now, later) = if early { (effects, Vec::new()) } else { (Vec::new(), effects) };
        self.world.offices[at].commit = Some(Commit { writes, effects: later, appended });
        self.release(at, now)
    }

    /// Plans the core's next deadline, unless an earlier one is planned.
    fn plan_due(&mut self, at: usize, due: Instant) {
        // At least a millisecond from now, so that time advances even if a core's deadline is in the past.
        let due = due.0.max(self.world.now + MILLISECOND);
        let office = &mut self.world.offices[at];
        if office.due.is_none_or(|planned| planned > due || planned <= self.world.now) {
            office.due = Some(due);
            let life = office.life;
            self.world.after(due - self.world.now, Happening::Due { at, life });
        }
    }

    /// Completes a commit, carries out its effects, and starts the next step if inputs are waiting.
    pub(crate) fn durable(&mut self, at: usize, life: u32) -> Result<(), Broken> {
        if self.world.offices[at].life != life {
            return Ok(());
        }
        let Some(commit) = self.world.offices[at].commit.take() else { return Ok(()) };
        let office = &mut self.world.offices[at];
        if self.world.mutation == Mutation::LyingDisk {
            office.disk_before = office.disk.clone();
        }
        self.commit(at, &commit)?;
        let Commit { writes, effects, appended } = commit;
        self.world.stats.commits += 1;
        self.world.note(at, "durable", &(writes.len() as u64).to_le_bytes(), || {
            format!("{} writes", writes.len())
        });
        self.note_durable(at, &appended);
        self.release(at, effects)?;
        if self.world.offices[at].inbox.is_empty() { Ok(()) } else { self.work(at) }
    }

    /// Stores a step's writes, and passes the transaction to the oracles.
    fn commit(&mut self, at: usize, commit: &Commit) -> Result<(), Broken> {
        let disk = &mut self.world.offices[at].disk;
        let before = disk.outbox.clone();
        let located = LocatedEvents::read(disk, &commit.appended);
        disk.commit(&mut self.world.entry_index, &commit.writes, self.world.mutation)
            .map_err(|detail| Broken::new(Invariant::AnsweredIsKept, detail))?;
        let relabeled = located.relabeled(disk);
        self.oracles.receipts.committed(&self.world, at, &commit.appended);
        self.oracles.check_transaction(
            &mut self.world,
            at,
            before,
            &commit.writes,
            &commit.appended,
            &relabeled,
        )
    }

    /// Carries out effects.
    fn release(&mut self, at: usize, effects: Vec<Effect>) -> Result<(), Broken> {
        // A peer's latest fetch replaces its earlier ones.
        let latest_fetch: BTreeMap<OfficeId, u32> = effects
            .iter()
            .filter_map(|effect| match effect {
                Effect::Serve { to, fetch, .. } => Some((*to, *fetch)),
                _ => None,
            })
            .collect();
        for effect in effects {
            match effect {
                Effect::Reply(request, reply) => self.replied(at, request, reply)?,
                Effect::Push { to, frame } => {
                    self.oracles.check_claims(&self.world, at, &frame)?;
                    let frame = self.world.frame(frame);
                    for peer in to {
                        if let Some(peer) = self.world.index_by_key.get(&peer).copied()
                            && !self.world.drops_own_frame(at)
                        {
                            self.world.send(at, peer, Lane::Push, &frame);
                        }
                    }
                }
                Effect::Sync { to, frames } => {
                    if let Some(peer) = self.world.index_by_key.get(&to).copied() {
                        for frame in frames {
                            let frame = self.world.frame(frame);
                            self.world.send(at, peer, Lane::Sync, &frame);
                        }
                    }
                }
                Effect::Serve { to, fetch, wanted } if latest_fetch.get(&to) == Some(&fetch) => {
                    self.serve(at, &to, fetch, wanted)?;
                }
                Effect::Serve { .. } => {}
                Effect::Present { to, from } => {
                    let Some(peer) = self.world.index_by_key.get(&to).copied() else { continue };
                    let store = self.world.offices[at].disk.store.clone();
                    let _ = present(&*store, from, |message| {
                        let frame = self.world.frame(message.encode());
                        self.world.send(at, peer, Lane::Sync, &frame);
                        true
                    });
                }
                Effect::Admit { members, tickets } => {
                    self.world.offices[at].tickets = tickets;
                    self.world.admit(at, members);
                }
                Effect::Neighbours(neighbours) => {
                    self.world.want(at, neighbours.into_keys().collect());
                }
                Effect::Appended(appended) => {
                    self.oracles.check_stream(&self.world, at, &appended)?;
                }
                Effect::Subscriptions(_) => {}
                Effect::Deliver(attempts) => self.attempt_all(at, attempts)?,
                Effect::Audit(_) => {}
                Effect::Alarm(text) => self.oracles.alarmed(&mut self.world, at, text)?,
            }
        }
        Ok(())
    }

    /// Answers a peer's fetch with chunks of the stored log, as production does.
    fn serve(
        &mut self,
        at: usize,
        to: &OfficeId,
        fetch: u32,
        mut wanted: Wanted,
    ) -> Result<(), Broken> {
        let Some(peer) = self.world.index_by_key.get(to).copied() else { return Ok(()) };
        let disk = &self.world.offices[at].disk;
        if self.world.mutation == Mutation::SkipRange {
            wanted.skip_one();
        }
        let mut messages = Vec::new();
        log::serve(&*disk.store, &wanted, |bundle, last| {
            messages.push(Message::Chunk { fetch, last, bundle });
            true
        })
        .map_err(|error| {
            let detail = format!("office {at} can't serve what it offered: {:?}", error.0);
            Broken::new(Invariant::AnsweredIsKept, detail)
        })?;
        if !self.world.is_honest(at) {
            self.world.withhold(at, peer, fetch, &mut messages);
        }
        for message in messages {
            let frame = self.world.frame(message.encode());
            self.world.send(at, peer, Lane::Sync, &frame);
        }
        Ok(())
    }

    /// Remembers when an office's own entries were written, for the measurements.
    fn note_written(&mut self, at: usize, appended: &[Appended]) {
        let Some(meter) = &mut self.world.meter else { return };
        for change in appended.iter().filter(|change| change.author == self.world.offices[at].id) {
            meter.written(change.hash, self.world.now);
        }
    }

    /// Records when other offices' entries became durable here.
    fn note_durable(&mut self, at: usize, appended: &[Appended]) {
        let Some(meter) = &mut self.world.meter else { return };
        for change in appended.iter().filter(|change| change.author != self.world.offices[at].id) {
            meter.applied(change.hash, self.world.now);
        }
    }

    /// Checks and starts an office's delivery attempts.
    fn attempt_all(&mut self, at: usize, attempts: Vec<Attempt>) -> Result<(), Broken> {
        for attempt in attempts {
            let attempt = Rc::new(attempt);
            self.oracles.check_attempt(&self.world, at, &attempt)?;
            settled::check_delivery(&self.world, at, &attempt)?;
            self.world.stats.deliveries += 1;
            self.world.attempt(at, attempt);
        }
        Ok(())
    }

    /// Passes an attempt's outcome to its office, unless that has crashed since.
    pub(crate) fn receive_outcome(
        &mut self,
        at: usize,
        process: u32,
        tried: Tried,
    ) -> Result<(), Broken> {
        if self.world.offices[at].process != process || self.world.offices[at].core.is_none() {
            return Ok(());
        }
        self.world.stats.confirmed += u64::from(matches!(tried.outcome, Outcome::Confirmed { .. }));
        self.oracles.deliveries.note_outcome(&tried);
        self.input(at, Input::Tried(tried))
    }
}
