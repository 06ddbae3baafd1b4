//! Injects faults: crashes, restored backups, partitions, garbage frames, clock jumps, and members that sign two histories.
//!
//! Each kind is a recurring event, whose handler first schedules its next occurrence.
//!
//! Once `injects_faults` is false, the handlers do nothing. `at`, `from` and `to` are indexes in `World::offices`. The order
//! of the random draws defines what a seed does, so reordering them changes every run.

use fasti_base::ids::EntryHash;
use fasti_events::event::Leaf;
use fasti_replication::gossip::message::{Line, Message, Part};
use fasti_replication::log::entry::Signer;
use fasti_replication::log::row::Row;
use fasti_replication::statement::Statement;

use crate::life::Life;
use crate::oracles::Broken;
use crate::world::disk::StoredEntry;
use crate::world::links::Partition;
use crate::world::{Happening, MILLISECOND, SECOND, World};

impl Life {
    /// Schedules the first event of each kind of fault and workload in the scenario.
    pub(crate) fn plan_faults(&mut self) {
        let scenario = self.world.scenario.clone();
        let faults = &scenario.faults;
        if scenario.clients.edit_every_ms > 0 {
            self.world.after(scenario.clients.from_second * SECOND, Happening::Edit);
        }
        let clients = &scenario.clients;
        let mean_intervals = [
            (clients.book_every_ms * MILLISECOND, Happening::Book),
            (clients.decide_every_ms * MILLISECOND, Happening::Decide),
            (clients.sign_off_every_ms * MILLISECOND, Happening::SignOff),
            (clients.erase_every_seconds * SECOND, Happening::Erase),
            (scenario.systems.operate_every_ms * MILLISECOND, Happening::Operate),
            (faults.crash_every_seconds * SECOND, Happening::Crash),
            (faults.partition_every_seconds * SECOND, Happening::Partition { planned: false }),
            (faults.garbage_every_ms * MILLISECOND, Happening::Garbage),
            (faults.equivocate_every_seconds * SECOND, Happening::Equivocate),
            (faults.remove_every_seconds * SECOND, Happening::Remove),
            (faults.edit_member_every_ms * MILLISECOND, Happening::EditMember),
            (faults.rotate_every_seconds * SECOND, Happening::Rotate),
            (faults.replace_every_seconds * SECOND, Happening::ReplaceKey),
            (faults.lie_every_ms * MILLISECOND, Happening::Lie),
            (scenario.clock.jump_every_seconds * SECOND, Happening::ClockJump),
            (2 * SECOND, Happening::Compare),
        ];
        for (mean, happening) in mean_intervals {
            self.world.schedule_random(mean, happening);
        }

        for _ in 0..faults.joins {
            let moment = self.world.rng.below(scenario.seconds * SECOND * 3 / 4);
            self.world.after(moment, Happening::Invite);
        }
        if faults.divide_seconds > 0 {
            self.world
                .after(faults.divide_at_second * SECOND, Happening::Partition { planned: true });
        }
    }

    /// Ends all faults, corrects the clocks that have jumped, and restarts every crashed office.
    pub(crate) fn stop_faults(&mut self) -> Result<(), Broken> {
        self.world.injects_faults = false;
        self.world.partitions.clear();
        let skew_max = self.world.scenario.clock.skew_seconds * 1000;
        for office in &mut self.world.offices {
            if office.clock_off.unsigned_abs() > skew_max {
                office.clock_off = 0;
            }
        }
        for at in 0..self.world.offices.len() {
            if self.world.offices[at].started {
                self.open(at)?;
            }
        }
        Ok(())
    }

    pub(crate) fn crash_random_office(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        self.world.schedule_random(
            self.world.scenario.faults.crash_every_seconds * SECOND,
            Happening::Crash,
        );

        // Half of the crashes hit an office in the middle of a commit, if there is one.
        let busy: Vec<usize> = (0..self.world.offices.len())
            .filter(|at| self.world.offices[*at].commit.is_some())
            .collect();
        let prefer_busy = self.world.rng.chance(0.5);
        let victim = match self.world.rng.pick(&busy) {
            Some(busy) if prefer_busy => Some(*busy),
            _ => self.world.some_running_office(),
        };
        let Some(at) = victim else { return Ok(()) };
        self.crash(at)?;

        let restore = self.world.scenario.faults.restore;
        if restore > 0.0 {
            if self.world.rng.chance(restore) {
                self.restore(at);
            }
            // Each crash also takes a backup of a random office, for a later restore.
            let other = self.world.some_office();
            self.world.offices[other].backup = self.world.offices[other].disk.clone();
        }

        let [low, high] = self.world.scenario.faults.down_ms;
        let down = self.world.rng.within([low * MILLISECOND, high * MILLISECOND]);
        self.world.after(down, Happening::Restart { at });
        Ok(())
    }

    /// Replaces an office's disk with its older copy, if it has one. That is a backup that the program made, or a raw copy
    /// that the node can or cannot recognize as one.
    ///
    /// An admission that only the newer disk had would be lost, so no scenario has both restores and joins.
    fn restore(&mut self, at: usize) {
        let mut backup = self.world.offices[at].backup.clone();
        if backup.rows.is_empty() {
            return;
        }
        match self.world.rng.below(3) {
            0 => backup = backup.backed_up(),
            1 => backup.forget_own_log(),
            // The change feed reuses its numbers for other changes, so its follower must start again.
            _ => drop(self.oracles.followers.remove(&at)),
        }
        let lost_changes = self.world.offices[at].disk.outbox.changed_since(&backup.outbox);
        self.oracles.outdated_subscriptions.extend(lost_changes);
        self.oracles.forget_claims(&self.world, at, &backup);
        self.oracles.forget_deliveries(&mut self.world, at, &backup);
        if backup.rows.len() < self.world.offices[at].disk.rows.len() {
            self.oracles.promises.breaks_word(self.world.offices[at].id);
        }
        self.world.note(at, "restored", &[], || format!("{} entries", backup.rows.len()));
        self.world.offices[at].disk = backup;
    }

    /// A member signs a second entry for one position in its log, and sends it to one peer.
    pub(crate) fn equivocate(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        self.world.schedule_random(
            self.world.scenario.faults.equivocate_every_seconds * SECOND,
            Happening::Equivocate,
        );
        let at = self.world.some_office();
        // In a scenario with malicious members, only they do this.
        if self.world.scenario.faults.liars > 0 && self.world.is_honest(at) {
            return Ok(());
        }

        let office = &self.world.offices[at];
        let own = office.disk.rows.iter().rev();
        let own = own.filter(|row| row.entry.log.author == office.id && row.entry.seq > 1);
        let latest: Vec<_> = own.take(5).cloned().collect();
        let Some(row) = self.world.rng.pick(&latest) else { return Ok(()) };
        let signer = &self.world.offices[at].signer;
        let row = rival_of(row, signer);

        // Prefer a peer that lacks the original, so that it gets the rival first.
        let lacks = |to: &usize| {
            let rows = &self.world.offices[*to].disk.rows;
            !rows
                .iter()
                .any(|held| held.entry.log == row.entry.log && held.entry.seq == row.entry.seq)
        };
        let up = |to: &usize| self.world.offices[*to].core.is_some();
        let (lacking, others): (Vec<usize>, Vec<usize>) =
            (0..self.world.offices.len()).filter(up).partition(lacks);
        let to = self.world.rng.pick(if lacking.is_empty() { &others } else { &lacking }).copied();
        let Some(to) = to else { return Ok(()) };
        let Some(from) = self.world.rng.pick(&self.world.linked_with(to)).copied() else {
            return Ok(());
        };

        let frame = Message::Push(fasti_replication::log::bundle([row])).encode();
        self.oracles.promises.breaks_word(self.world.offices[at].id);
        self.world.note(at, "equivocates", &frame, || format!("to {to}, over {from}"));
        self.deliver(from, to, frame)
    }

    /// Starts a partition: the scenario's `planned` one, which halves the network, or a random one.
    pub(crate) fn start_partition(&mut self, planned: bool) {
        if !self.world.injects_faults {
            return;
        }
        let faults = self.world.scenario.faults.clone();
        let offices = self.world.offices.len();
        let (partition, lasts) = if planned {
            let one_side = (0..offices / 2).collect();
            (Partition { one_side, one_way: false }, faults.divide_seconds * SECOND)
        } else {
            let every = faults.partition_every_seconds * SECOND;
            self.world.schedule_random(every, Happening::Partition { planned: false });
            let draws = 1 + self.world.rng.below(offices as u64 - 1);
            let one_side = (0..draws).map(|_| self.world.some_office()).collect();
            let [low, high] = faults.partition_ms;
            let lasts = self.world.rng.within([low * MILLISECOND, high * MILLISECOND]);
            let one_way = self.world.rng.chance(faults.one_way);
            (Partition { one_side, one_way }, lasts)
        };

        let Partition { one_side, one_way } = &partition;
        let text = || format!("{one_side:?} on one side, one-way: {one_way}, for {lasts} us");
        self.world.note(0, "divided", text().as_bytes(), text);
        let number = self.world.partitions.last_key_value().map_or(0, |(last, _)| last + 1);
        self.world.partitions.insert(number, partition);
        self.world.after(lasts, Happening::Heal { partition: number });
        self.world.schedule_timeouts();
    }

    /// Makes a random office's wall clock jump.
    pub(crate) fn jump_clock(&mut self) {
        if !self.world.injects_faults {
            return;
        }
        self.world.schedule_random(
            self.world.scenario.clock.jump_every_seconds * SECOND,
            Happening::ClockJump,
        );
        let at = self.world.some_office();
        let old_offset = self.world.offices[at].clock_off;
        // A clock that has jumped before is corrected.
        let has_jumped = old_offset.unsigned_abs() > self.world.scenario.clock.skew_seconds * 1000;
        let range = if has_jumped { 0 } else { self.world.scenario.clock.jump_seconds * 1000 };
        let new_offset = self.world.rng.below(2 * range + 1) as i64 - range as i64;
        self.world.offices[at].clock_off = new_offset;

        let by = new_offset - old_offset;
        self.world.note(at, "clock", &by.to_le_bytes(), || format!("jumps by {by} ms"));
    }

    /// Delivers a frame that no honest node would send.
    pub(crate) fn send_garbage(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        self.world.schedule_random(
            self.world.scenario.faults.garbage_every_ms * MILLISECOND,
            Happening::Garbage,
        );

        let up: Vec<(usize, usize)> = self
            .world
            .links
            .iter()
            .filter(|(_, link)| link.up == [true; 2])
            .map(|(ends, _)| *ends)
            .collect();
        let Some((mut from, mut to)) = self.world.rng.pick(&up).copied() else { return Ok(()) };
        if self.world.rng.chance(0.5) {
            (from, to) = (to, from);
        }
        let frame = self.world.garbage_frame(from);
        self.world.note(to, "garbage", &frame, || format!("from {from}"));
        self.deliver(from, to, frame)
    }
}

/// Another signed entry for the same position in a log, with a later time and perhaps another title.
fn rival_of(original: &StoredEntry, signer: &Signer) -> Row {
    let mut entry = original.entry.clone();
    entry.link.time += 1;
    if let Some(Statement::Edit(mut edit)) = (*original.statement).clone() {
        for (path, leaf) in &mut edit.fields {
            if let Some(Leaf::Text(text)) = leaf
                && path == "title"
            {
                text.push_str(", or not");
            }
        }
        if let Ok(body) = &mut entry.link.body {
            body.statement = Statement::Edit(edit).encode().1;
        }
    }
    let hash = entry.hash();
    Row { hash, signature: Some(signer.sign(&hash.0)), entry, ..Row::clone(original) }
}

impl World {
    /// Random bytes, or a message with extreme values. Either is then usually damaged.
    pub(crate) fn garbage_frame(&mut self, from: usize) -> Vec<u8> {
        let rows = &self.offices[from].disk.rows;
        let bundle = fasti_replication::log::bundle(
            self.rng.pick(rows).filter(|row| row.signature.is_some()).map(|row| Row::clone(row)),
        );
        let log = self.rng.pick(rows).map(|row| row.entry.log);

        let rng = &mut self.rng;
        let undamaged = match (rng.below(5), log) {
            (0, _) => Message::Push(bundle).encode(),
            (1, _) => Message::Chunk { fetch: rng.below(5) as u32, last: true, bundle }.encode(),
            (2, Some(log)) => {
                let lines = (0..1 + rng.below(3))
                    .map(|_| Line {
                        log,
                        seq: u64::MAX - rng.below(2),
                        hash: EntryHash(rng.bytes()),
                    })
                    .collect();
                Message::Frontier {
                    boot: rng.below(3),
                    ask: rng.chance(0.5),
                    entries: rng.below(99),
                    part: Part { at: rng.below(2) as u32, last: rng.chance(0.9) },
                    lines,
                }
                .encode()
            }
            (3, Some(log)) => {
                let from = vec![(log, rng.within([u64::MAX - 2, u64::MAX])), (log, 0)];
                let fetch = rng.below(5) as u32;
                let entries = rng.below(99);
                Message::Want { fetch, entries, part: Part::WHOLE, from }.encode()
            }
            _ => {
                let length = rng.below(300) as usize;
                (0..length).map(|_| rng.roll() as u8).collect()
            }
        };
        self.damage(undamaged)
    }

    /// Leaves a frame as it is, cuts it off, or flips a few bits.
    fn damage(&mut self, mut frame: Vec<u8>) -> Vec<u8> {
        let length = frame.len() as u64;
        match self.rng.below(4) {
            0 => {}
            1 => frame.truncate(self.rng.below(length + 1) as usize),
            _ => {
                for _ in 0..1 + self.rng.below(3) {
                    let place = self.rng.below(length) as usize;
                    if let Some(byte) = frame.get_mut(place) {
                        *byte ^= 1 << self.rng.below(8);
                    }
                }
            }
        }
        frame
    }
}
