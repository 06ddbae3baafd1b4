//! Runs a scenario with one seed, or many. A run injects faults for the scenario's `seconds`. It then stops them, waits
//! for the offices to converge, and makes the final checks.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use fasti_model::command::{Command, Reach};

use crate::life::Life;
use crate::life::requests::Purpose;
use crate::measure::{Figures, Meter};
use crate::mutation::Mutation;
use crate::oracles::deliveries::broken;
use crate::oracles::{Broken, Invariant};
use crate::scenario::Scenario;
use crate::world::{SECOND, Stats, World};

/// How to run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// The deliberate bug to inject.
    pub mutation: Mutation,
    /// Whether to print every event.
    pub print: bool,
    /// Whether to measure the propagation of changes.
    pub measure: bool,
}

/// A run's violation of an invariant.
#[derive(Clone, Debug, thiserror::Error)]
#[error("seed {seed}: after {:.3} s {invariant} is broken: {detail}", *at_us as f64 / 1e6)]
pub struct Failure {
    /// The run's seed.
    pub seed: u64,
    /// The violated invariant.
    pub invariant: Invariant,
    /// When, in simulated microseconds.
    pub at_us: u64,
    /// A description of the violation.
    pub detail: String,
}

impl Failure {
    /// The command that shows the failing run again.
    pub fn replay(&self, scenario: &std::path::Path, mutation: Mutation) -> String {
        let features = mutation.features();
        let mutation = match clap::ValueEnum::to_possible_value(&mutation) {
            Some(name) if mutation != Mutation::None => format!(" --mutation {}", name.get_name()),
            _ => String::new(),
        };
        let seed = self.seed;
        let scenario = scenario.display();
        format!(
            "cargo run -p fasti-sim{features} -- replay --seed {seed} --scenario {scenario}{mutation}"
        )
    }
}

/// How a run ended.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// Whether all invariants held.
    pub result: Result<(), Failure>,
    /// The SHA-256 of all events.
    pub trace: [u8; 32],
    /// The run's counters.
    pub stats: Stats,
    /// The measurements, with [`Options::measure`].
    pub figures: Option<Figures>,
}

/// Runs a scenario under a seed.
pub fn run(scenario: &Scenario, seed: u64, options: Options) -> Outcome {
    #[cfg(feature = "mutations")]
    fasti_base::mutation::make(options.mutation.in_core());
    let mut world = World::new(scenario, seed, options.mutation);
    world.trace.print = options.print;
    world.meter = options.measure.then(Meter::default);
    let mut life = Life::new(world);
    let result = life.live().map_err(|Broken { invariant, detail }| Failure {
        seed,
        invariant,
        at_us: life.world.now,
        detail,
    });
    let Life { world, oracles, .. } = &mut life;
    let entries = world.offices.first().map_or(0, |office| office.disk.rows.len());
    world.stats.entries = entries as u64;
    let [settled, excused, displaced] = oracles.promises.counts();
    world.stats.stale = world.systems.stale;
    world.stats.settled = settled;
    world.stats.excused = excused;
    world.stats.displaced = displaced;
    Outcome {
        result,
        trace: world.trace.hash(),
        stats: world.stats.clone(),
        figures: world.meter.take().map(Meter::figures),
    }
}

impl Life {
    /// All phases of a run, in order.
    fn live(&mut self) -> Result<(), Broken> {
        self.set_up()?;
        self.plan_faults();
        let end = self.world.scenario.seconds * SECOND;
        self.run_until(end)?;
        self.stop_faults()?;
        self.heal(end)?;
        self.oracles.check_everywhere(&self.world)?;
        self.oracles.check_members(&mut self.world)?;
        self.check_views()?;
        self.ask_erasures()?;
        self.deliver_all()?;
        self.check_reports()?;
        self.check_quiet()
    }

    /// Waits until all offices agree and know it. `since` is when the faults ended.
    fn heal(&mut self, since: u64) -> Result<(), Broken> {
        let deadline = since + self.world.scenario.heal_seconds * SECOND;
        loop {
            self.world.keep_connected(World::admit_each_other);
            let now = self.world.now;
            self.run_until(now + SECOND)?;
            let Some(problem) = self.convergence_problem(since)? else { return Ok(()) };
            if self.world.now >= deadline {
                let seconds = self.world.scenario.heal_seconds;
                let detail = format!("{seconds} s after the faults: {problem}");
                return Err(Broken::new(Invariant::AllAgreeInTheEnd, detail));
            }
        }
    }

    /// Why the offices have not converged yet. `None` if they have.
    fn convergence_problem(&mut self, since: u64) -> Result<Option<String>, Broken> {
        if let Some(problem) = self.oracles.disagreement(&mut self.world) {
            return Ok(Some(problem));
        }
        if self.world.stats.healed_us == 0 {
            self.world.stats.healed_us = self.world.now - since;
        }

        self.ask_acknowledged()?;
        self.run_until(self.world.now + 4 * SECOND)?;
        // Entries that only a liar had may have spread in the meantime.
        Ok(self.oracles.unacknowledged().or_else(|| self.oracles.disagreement(&mut self.world)))
    }

    /// Checks that all offices show the same state. A large network is sampled.
    fn check_views(&mut self) -> Result<(), Broken> {
        let offices = self.world.offices.len();
        let stride = offices.div_ceil(64);
        let in_use = |at: &usize| self.world.offices[*at].is_in_use();
        let mut to_ask: BTreeSet<usize> = (0..offices).step_by(stride).filter(in_use).collect();
        let deadline = self.world.now + 30 * SECOND;
        while !(to_ask.is_empty() && self.oracles.views.is_empty()) && self.world.now < deadline {
            for at in to_ask.clone() {
                if self.ask_view(at)? {
                    to_ask.remove(&at);
                    self.oracles.check_readers(&mut self.world, at)?;
                }
            }
            let now = self.world.now;
            self.run_until(now + SECOND / 10)?;
        }
        match to_ask.iter().chain(self.oracles.views.keys()).next() {
            None => Ok(()),
            Some(at) => {
                let detail = format!("office {at} doesn't answer");
                Err(Broken::new(Invariant::NothingStopsANode, detail))
            }
        }
    }

    /// Checks that only heartbeats remain once all agree: an office greets one neighbor every ten seconds.
    fn check_quiet(&mut self) -> Result<(), Broken> {
        const QUIET_SECONDS: u64 = 30;
        // Entries that liars or garbage frames falsely offered are requested again, at growing intervals. Also, each
        // office has other notices of a liar, and entries that only the liar had may spread late.
        let faults = &self.world.scenario.faults;
        let frames_per_heartbeat = match (faults.liars, faults.garbage_every_ms > 0) {
            (0, false) => 1,
            (0, true) => 3,
            _ => 8,
        };
        let allowed =
            self.world.offices.len() as u64 * frames_per_heartbeat * (2 + QUIET_SECONDS / 9);
        let mut count_frames = || {
            let before = self.world.honest_frames;
            self.run_until(self.world.now + QUIET_SECONDS * SECOND)?;
            Ok(self.world.honest_frames - before)
        };
        let mut frames = count_frames()?;
        if frames > allowed {
            // A greeting can recover a lost notice, which then spreads once.
            frames = count_frames()?;
        }
        if frames > allowed {
            let detail = format!(
                "in {QUIET_SECONDS} s after all agreed {frames} frames were sent, expected at most {allowed}"
            );
            return Err(Broken::new(Invariant::NothingStopsANode, detail));
        }
        Ok(())
    }

    /// Waits until every delivery is made. That can take the longest pause between two attempts, unless operators hurry
    /// it by resuming the subscriptions.
    fn deliver_all(&mut self) -> Result<(), Broken> {
        let systems = &self.world.scenario.systems;
        if systems.operate_every_ms == 0 && !systems.from_start {
            return Ok(());
        }
        let hurry = self.world.rng.chance(0.9);
        let (round_seconds, patience) = if hurry { (3, 120) } else { (120, 4000) };
        let deadline = self.world.now + patience * SECOND;
        loop {
            for at in self.oracles.deliverers(&self.world) {
                self.clear_deliveries(at, hurry)?;
                self.ask_calendar(at)?;
            }
            let now = self.world.now;
            self.run_until(now + round_seconds * SECOND)?;
            match self.oracles.undelivered(&self.world) {
                None => break,
                Some(problem) if self.world.now >= deadline => {
                    return broken(format!("{patience} s after all agreed: {problem}"));
                }
                Some(_) => {}
            }
        }
        // Newcomers have no system, and removed offices no longer report theirs.
        let Scenario { systems, faults, .. } = &self.world.scenario;
        if systems.from_start && !systems.plain && faults.joins == 0 && !faults.removes() {
            self.await_confirmation_notices()
        } else {
            Ok(())
        }
    }

    /// Waits until every office knows that all systems have confirmed all events. A large network is sampled.
    fn await_confirmation_notices(&mut self) -> Result<(), Broken> {
        // Above 30 offices, only an edit's author is told at once. The others wait for the next round, and rounds are 15
        // seconds per office apart (`docs/members.md`).
        let offices = self.world.offices.len() as u64;
        let patience = if offices > 30 { 15 * offices + 60 } else { 600 } * SECOND;
        let began = self.world.now;
        let stride = self.world.offices.len().div_ceil(64);
        loop {
            self.oracles.unaware.clear();
            for at in (0..self.world.offices.len()).step_by(stride) {
                let events =
                    self.oracles.calendars.get(&at).and_then(|calendar| calendar.events.clone());
                for event in events.into_iter().flatten() {
                    let policy = event.uid;
                    self.ask(at, Purpose::Reach, Command::Reach(Reach { policy }));
                }
                self.work(at)?;
            }
            let now = self.world.now;
            self.run_until(now + 5 * SECOND)?;
            match self.oracles.unaware.first() {
                None => break,
                Some((at, uid)) if self.world.now > began + patience => {
                    return broken(format!("office {at} was not told that all confirmed {uid}"));
                }
                Some(_) => {}
            }
        }
        self.world.stats.told_us = self.world.now - began;
        // Some offices may still have to forward the news.
        let now = self.world.now;
        self.run_until(now + 60 * SECOND)
    }
}

/// Many runs.
#[derive(Debug)]
pub struct Sweep {
    /// The scenarios with their files, each run under each seed.
    pub scenarios: Vec<(PathBuf, Scenario)>,
    /// The first seed.
    pub from: u64,
    /// How many seeds.
    pub seeds: u64,
    /// How many runs at a time.
    pub jobs: usize,
}

/// Runs every scenario with every seed, until `stop` returns true or a run fails. Calls `done` after each run.
pub fn sweep(
    sweep: &Sweep,
    options: Options,
    stop: impl Fn() -> bool + Sync,
    done: impl Fn(&std::path::Path, u64, &Outcome) + Sync,
) -> Vec<(PathBuf, Failure)> {
    let scenarios = sweep.scenarios.len() as u64;
    let total = sweep.seeds.saturating_mul(scenarios);
    let next = AtomicU64::new(0);
    let failed = AtomicBool::new(false);
    let work = || {
        let mut failures = Vec::new();
        while !stop() && !failed.load(Ordering::Relaxed) {
            let at = next.fetch_add(1, Ordering::Relaxed);
            if at >= total {
                break;
            }
            let (path, scenario) = &sweep.scenarios[(at % scenarios) as usize];
            let seed = sweep.from + at / scenarios;
            let outcome = run(scenario, seed, options);
            done(path, seed, &outcome);
            if let Err(failure) = outcome.result {
                failed.store(true, Ordering::Relaxed);
                failures.push((path.clone(), failure));
            }
        }
        failures
    };
    std::thread::scope(|scope| {
        let threads: Vec<_> = (0..sweep.jobs.max(1)).map(|_| scope.spawn(work)).collect();
        threads.into_iter().flat_map(|thread| thread.join().unwrap_or_default()).collect()
    })
}
