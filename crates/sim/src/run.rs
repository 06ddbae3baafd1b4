//! Runs: one from scenario and seed to outcome, or many.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use fasti_core::Command;
use fasti_core::command::Reach;

use crate::life::Life;
use crate::life::requests::Asked;
use crate::measure::{Figures, Meter};
use crate::mutation::Mutation;
use crate::oracles::deliveries::broken;
use crate::oracles::{Broken, Invariant};
use crate::scenario::Scenario;
use crate::world::{SECOND, Stats, World};

/// How to run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// With which bug.
    pub mutation: Mutation,
    /// Print all that happens.
    pub print: bool,
    /// Measure how changes get around.
    pub measure: bool,
}

/// That an invariant was broken.
#[derive(Clone, Debug, thiserror::Error)]
#[error("seed {seed}: after {:.3} s {invariant} is broken: {detail}", *at_us as f64 / 1e6)]
pub struct Failure {
    /// Which seed.
    pub seed: u64,
    /// Which invariant.
    pub invariant: Invariant,
    /// When, in simulated microseconds.
    pub at_us: u64,
    /// How.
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
        let (seed, scenario) = (self.seed, scenario.display());
        format!(
            "cargo run -p fasti-sim{features} -- replay --seed {seed} --scenario {scenario}{mutation}"
        )
    }
}

/// How a run ended.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// Whether all held.
    pub result: Result<(), Failure>,
    /// SHA-256 over all that happened.
    pub trace: [u8; 32],
    /// What it amounted to.
    pub stats: Stats,
    /// If asked for.
    pub figures: Option<Figures>,
}

/// Runs a scenario under a seed.
pub fn run(scenario: &Scenario, seed: u64, options: Options) -> Outcome {
    #[cfg(feature = "mutations")]
    fasti_core::mutation::make(options.mutation.in_core());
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
    fn live(&mut self) -> Result<(), Broken> {
        self.set_up()?;
        self.plan_faults();
        let end = self.world.scenario.seconds * SECOND;
        self.run_until(end)?;
        self.relent()?;
        self.heal(end)?;
        self.oracles.check_everywhere(&self.world)?;
        self.oracles.check_members(&mut self.world)?;
        self.check_views()?;
        self.ask_erasures()?;
        self.deliver_all()?;
        self.check_reports()?;
        self.check_quiet()
    }

    /// Waits until all agree and know it, within the bound.
    fn heal(&mut self, since: u64) -> Result<(), Broken> {
        let deadline = since + self.world.scenario.heal_seconds * SECOND;
        loop {
            self.world.keep_connected(World::admit_each_other);
            let now = self.world.now;
            self.run_until(now + SECOND)?;
            let problem = match self.oracles.disagreement(&mut self.world) {
                Some(problem) => problem,
                None => {
                    if self.world.stats.healed_us == 0 {
                        self.world.stats.healed_us = self.world.now - since;
                    }
                    self.ask_acknowledged()?;
                    let now = self.world.now;
                    self.run_until(now + 4 * SECOND)?;
                    // What only a liar had may have come out meanwhile.
                    match self
                        .oracles
                        .unacknowledged()
                        .or_else(|| self.oracles.disagreement(&mut self.world))
                    {
                        Some(problem) => problem,
                        None => return Ok(()),
                    }
                }
            };
            if self.world.now >= deadline {
                let seconds = self.world.scenario.heal_seconds;
                let detail = format!("{seconds} s after the faults: {problem}");
                return Err(Broken::new(Invariant::AllAgreeInTheEnd, detail));
            }
        }
    }

    /// Every office shows what the others show. In large networks some speak for all.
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

    /// When all agree, only heartbeats are left: an office greets one neighbour every ten seconds.
    fn check_quiet(&mut self) -> Result<(), Broken> {
        const QUIET_SECONDS: u64 = 30;
        // What liars, or garbage, falsely offered is asked for again, ever more rarely; and each has heard other notices
        // of a liar, and what only that had may come out late.
        let faults = &self.world.scenario.faults;
        let each = match (faults.liars, faults.garbage_every_ms > 0) {
            (0, false) => 1,
            (0, true) => 3,
            _ => 8,
        };
        let allowed = self.world.offices.len() as u64 * each * (2 + QUIET_SECONDS / 9);
        let mut frames_in_a_while = || {
            let (before, now) = (self.world.honest_frames, self.world.now);
            self.run_until(now + QUIET_SECONDS * SECOND)?;
            Ok(self.world.honest_frames - before)
        };
        let mut frames = frames_in_a_while()?;
        if frames > allowed {
            // A greeting may bring out a notice that was lost before: it goes around, and then it is quiet.
            frames = frames_in_a_while()?;
        }
        if frames > allowed {
            let detail = format!(
                "in {QUIET_SECONDS} s after all agreed {frames} frames were sent, expected at most {allowed}"
            );
            return Err(Broken::new(Invariant::NothingStopsANode, detail));
        }
        Ok(())
    }

    /// Waits until all is delivered, within the longest pause between two attempts; or sooner, if operators hurry it.
    fn deliver_all(&mut self) -> Result<(), Broken> {
        let systems = &self.world.scenario.systems;
        if systems.operate_every_ms == 0 && !systems.from_start {
            return Ok(());
        }
        let hurry = self.world.rng.chance(0.9);
        let (round, patience) = if hurry { (3, 120) } else { (120, 4000) };
        let deadline = self.world.now + patience * SECOND;
        loop {
            for at in self.oracles.deliverers(&self.world) {
                self.tend(at, hurry)?;
                self.ask_calendar(at)?;
            }
            let now = self.world.now;
            self.run_until(now + round * SECOND)?;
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
            self.tell_all()
        } else {
            Ok(())
        }
    }

    /// Waits until every office knows that the systems of all have confirmed all. In large networks some speak for all.
    fn tell_all(&mut self) -> Result<(), Broken> {
        // Above 30 offices, only an edit's author is told at once. The others wait for the next round, and rounds are 15
        // seconds per office apart (`docs/members.md`).
        let offices = self.world.offices.len() as u64;
        let patience = if offices > 30 { 15 * offices + 60 } else { 600 } * SECOND;
        let began = self.world.now;
        let stride = self.world.offices.len().div_ceil(64);
        loop {
            self.oracles.unaware.clear();
            for at in (0..self.world.offices.len()).step_by(stride) {
                let events = self.oracles.calendars.get(&at).and_then(|it| it.events.clone());
                for event in events.into_iter().flatten() {
                    let policy = event.uid.clone();
                    self.ask(at, Asked::Reach, Command::Reach(Reach { policy }));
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
        // Others may not have told it on.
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

/// Runs every scenario under every seed, until `stop` says enough or a run fails; tells `done` of each.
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
