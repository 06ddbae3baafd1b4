//! Generated histories: random things that people, programs and time do to three offices, checked by what users can see.
//!
//! | Variable | Effect |
//! |---|---|
//! | `FASTI_SEEDS=120..130` | Runs these seeds instead |
//! | `FASTI_SHOW=text` | Shrinks and reports only the faults whose name has this text |
//! | `FASTI_WHOLE=1` | Reports a history without shrinking it, which is slow for a long one |
#![allow(clippy::unwrap_used)]

mod apps;
mod audiences;
mod caches;
mod calendar_server;
mod cancellations;
mod client;
mod conflicts;
mod falsified;
mod generator;
mod holders;
mod icalendar;
mod listener;
mod long_text;
mod mutations;
mod naive;
mod network;
mod network_document;
mod node;
mod notices;
mod oracles;
mod passages;
mod pending;
#[allow(dead_code, unreachable_pub)]
#[path = "../../core/tests/common/prose/mod.rs"]
mod prose;
mod recordings;
mod regressions;
mod repeats;
mod revocations;
mod run;
mod sample;
mod send_back;
mod shrink;
mod stages;
mod step;
mod stored;
mod systems;
mod transcript;
mod views;
mod world;
mod writers;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::ops::Range;
use std::sync::Mutex;

use self::generator::{
    APP_SEEDS, CURRENT_SEEDS, DRAFT_SEEDS, NAIVE_SEEDS, OCCUPANCY_SEEDS, RESEND_SEEDS,
    REVISION_SEEDS, SEND_BACK_SEEDS,
};
use self::oracles::{Fault, Finding};
use self::run::run;
use self::step::{FIRST_DAY, Step};

const STEPS: usize = 24;
/// From this seed on, histories are ten times as long.
const LONG_SEEDS: u64 = 1_000_000_000_000_000;
/// Shrinking repeats a history many times, so further faults get only their evidence.
const SHRUNK_MAX: usize = 3;

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn every_rule_holds() {
    let sweep = Sweep::run(REVISION_SEEDS..REVISION_SEEDS + 24, 1);
    sweep.assert_no_faults();
    if setting("FASTI_SEEDS").is_none() {
        // A request that the product always refuses would leave its oracle idle.
        let idle = Vec::from_iter(sweep.requested.difference(&sweep.accepted));
        assert!(idle.is_empty(), "no request of these kinds succeeded: {idle:?}");
    }
}

/// The fast suite's share of the seeds above.
#[test]
fn the_rules_hold_with_revisions_and_races() {
    Sweep::run(REVISION_SEEDS..REVISION_SEEDS + 2, 1).assert_no_faults();
}

#[test]
fn the_rules_hold_with_documents_rooms_invitations_and_crashes() {
    Sweep::run(CURRENT_SEEDS..CURRENT_SEEDS + 3, 1).assert_no_faults();
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn the_rules_hold_with_many_seeds() {
    Sweep::run(CURRENT_SEEDS + 3..CURRENT_SEEDS + 12, 1).assert_no_faults();
}

#[test]
fn the_rules_hold_when_approvers_correct_each_other() {
    Sweep::run(SEND_BACK_SEEDS.start..SEND_BACK_SEEDS.start + 2, 1).assert_no_faults();
}

#[test]
fn a_naive_system_follows_the_schedule() {
    Sweep::run(NAIVE_SEEDS.start..NAIVE_SEEDS.start + 3, 1).assert_no_faults();
}

#[test]
fn the_rules_hold_with_nightly_resends() {
    Sweep::run(RESEND_SEEDS.start..RESEND_SEEDS.start + 4, 1).assert_no_faults();
}

#[test]
fn the_rules_hold_with_drafts() {
    let sweep = Sweep::run(DRAFT_SEEDS..DRAFT_SEEDS + 4, 1);
    sweep.assert_no_faults();
    if setting("FASTI_SEEDS").is_none() {
        let outcomes = Vec::from_iter(sweep.edit_outcomes.keys());
        let timings = ["Newer", "Older", "Untimed"];
        let answers = ["already_written", "applied", "conflict", "not_applied", "pending"];
        assert_eq!(outcomes, [&timings[..], &answers[..]].concat());
    }
}

#[test]
fn calendars_show_which_rooms_and_people_are_occupied() {
    let first = OCCUPANCY_SEEDS.start;
    Sweep::run(first..first + 4, 1).assert_no_faults();
}

#[test]
#[ignore = "needs Node.js and @automerge/automerge-repo"]
fn open_apps_show_the_truth() {
    Sweep::run(APP_SEEDS + 2..APP_SEEDS + 6, 1).assert_no_faults();
}

/// Each of these found a fault that fewer than one history in a hundred shows.
#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn the_seeds_of_rare_faults_pass() {
    let plain = [1200, 1487, 1774, 1885, 2640];
    for seed in plain
        .into_iter()
        .chain([10_158, 10_318, 20_021, 20_169, 20_695, 21_170, 22_866, 23_601, 24_149])
    {
        Sweep::run(seed..seed + 1, 1).assert_no_faults();
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_seed_always_gives_the_same_result() {
    let [first, second] = [(); 2].map(|()| run(&history(CURRENT_SEEDS), None));
    assert_eq!(first.responses, second.responses);
    assert_eq!(first.findings, second.findings);
}

#[test]
#[ignore = "needs an optimized build; run .ci/full histories"]
fn sweep_thousands_of_seeds() {
    Sweep::run(new_seeds(CURRENT_SEEDS, 3000), 2).assert_no_faults();
}

#[test]
#[ignore = "needs an optimized build; run .ci/full histories"]
fn sweep_ten_times_as_long() {
    Sweep::run(new_seeds(LONG_SEEDS, 10), 2).assert_no_faults();
}

#[test]
#[ignore = "needs Node.js and an optimized build; run .ci/full histories"]
fn sweep_with_open_apps() {
    Sweep::run(APP_SEEDS..APP_SEEDS + 300, 2).assert_no_faults();
}

/// The results of many histories.
#[derive(Default)]
struct Sweep {
    /// Each fault's seeds and findings.
    found: BTreeMap<Fault, BTreeMap<u64, Finding>>,
    /// The kinds of step that sent a request, and those whose request succeeded.
    requested: BTreeSet<String>,
    accepted: BTreeSet<String>,
    /// How often drafts got each outcome, and clashed with each timing.
    edit_outcomes: BTreeMap<String, usize>,
}

impl Sweep {
    fn run(seeds: Range<u64>, threads: usize) -> Self {
        let range = |text: String| {
            let (first, end) =
                text.split_once("..").expect("FASTI_SEEDS must be a range, such as 120..130");
            first.parse().unwrap()..end.parse().unwrap()
        };
        let seeds = setting("FASTI_SEEDS").map_or(seeds, range);
        println!("Seeds {seeds:?}");
        let sweep = Mutex::new(Self::default());
        let seeds = Mutex::new(seeds);
        let next = || seeds.lock().unwrap().next();
        let work = || {
            while let Some(seed) = next() {
                let history = history(seed);
                let outcome = run(&history, None);
                sweep.lock().unwrap().add(seed, &history, outcome);
            }
        };
        std::thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
        sweep.into_inner().unwrap()
    }

    fn add(&mut self, seed: u64, history: &[Step], outcome: run::Outcome) {
        for (step, response) in history.iter().zip(outcome.responses) {
            let Some((status, notes)) = response else { continue };
            let outcomes = notes.split_once(run::ANSWERED).unwrap_or_default().1;
            for kind in outcomes.split([' ', ',']).filter(|kind| !kind.is_empty()) {
                *self.edit_outcomes.entry(kind.into()).or_default() += 1;
            }
            self.requested.insert(step.kind());
            self.accepted.extend((status < 300).then(|| step.kind()));
        }
        for finding in outcome.findings.found {
            self.found.entry(finding.fault).or_default().insert(seed, finding);
        }
    }

    fn assert_no_faults(&self) {
        let (shown, mut failures) = (setting("FASTI_SHOW"), 0);
        println!("Outcomes of drafts: {:?}", self.edit_outcomes);
        for (fault, findings) in &self.found {
            println!("{fault} (seeds {:?})", findings.keys());
            if shown.as_ref().is_some_and(|text| !fault.to_string().contains(text)) {
                continue;
            }
            if let Some((seed, finding)) = findings.iter().min_by_key(|(_, finding)| finding.steps)
            {
                failures += 1;
                let mut history = history(*seed);
                history.truncate(finding.steps);
                let text = if failures <= SHRUNK_MAX {
                    describe(history, finding)
                } else {
                    finding.evidence.clone()
                };
                let again = format!(
                    "FASTI_SEEDS={seed}..{} .ci/test --test histories every_rule",
                    seed + 1
                );
                println!("  Seed {seed}:\n{text}\n  Repeat it with: {again}\n");
            }
        }
        assert_eq!(failures, 0, "the histories above break a rule");
    }
}

/// A range after `first` that no run in another second has used.
fn new_seeds(first: u64, count: u64) -> Range<u64> {
    let start = first + jiff::Timestamp::now().as_second().unsigned_abs() * count;
    start..start + count
}

fn history(seed: u64) -> Vec<Step> {
    generator::history(seed, if seed < LONG_SEEDS { STEPS } else { 10 * STEPS })
}

/// Shrinks a history, and lists its steps with their responses.
fn describe(history: Vec<Step>, finding: &Finding) -> String {
    let fault = finding.fault;
    let fails = |shorter: &[Step]| run(shorter, Some(fault)).findings.get(fault).is_some();
    let history = match setting("FASTI_WHOLE") {
        Some(_) => history,
        None => shrink::shrink(history, fails),
    };
    let (outcome, mut text) = (run(&history, Some(fault)), format!("  Today is {FIRST_DAY}.\n"));
    for (number, (step, response)) in history.iter().zip(&outcome.responses).enumerate() {
        writeln!(text, "  {}. {step}", number + 1).unwrap();
        if let Some((status, notes)) = response {
            writeln!(text, "       -> {status} {notes}").unwrap();
        }
    }
    let evidence = &outcome.findings.get(fault).unwrap_or(finding).evidence;
    format!("{}  {evidence}\n", long_text::abbreviate(&text))
}

fn setting(name: &str) -> Option<String> {
    std::env::var(name).ok()
}
