//! Random policy changes enter three real nodes through every input, with partitions. Every output at
//! every office must then match an independent model of the effective version.
//!
//! A failure prints its seed and steps. `FASTI_POLICY_SEED=N` runs the short tests with another seed. A replay
//! can diverge after a partition, because the winner of concurrent edits depends on the nodes' random keys.
#![allow(clippy::unwrap_used)]

mod content;
mod dated;
mod events;
mod generator;
mod inputs;
mod merge;
mod model;
mod network;
mod outputs;
mod report;
mod step;
mod table;

use anyhow::{Context as _, bail};

use self::generator::{Generator, Uncovered};
use self::model::Model;
use self::network::Network;
use self::step::{Action, EVERY_OFFICE, Input};
use self::table::Row;

/// A run continues until it has reached every row and used every input, or fails after this many rounds.
const ROUNDS_MAX: usize = 30;
const CONNECTED_STEPS: usize = 16;
const PARTITIONED_STEPS: usize = 12;

#[test]
fn every_output_shows_the_effective_version() {
    run(seed(), 2);
}

fn seed() -> u64 {
    std::env::var("FASTI_POLICY_SEED").map_or(1, |seed| seed.parse().unwrap())
}

/// Several tests, so that each stays within the test runner's time limit.
mod many_seeds {
    macro_rules! seeds {
        ($($name:ident: $seeds:expr,)*) => {$(
            #[test]
            fn $name() {
                $seeds.for_each(|seed| super::run(seed, 5));
            }
        )*};
    }

    seeds! {
        from_10: 10..12,
        from_12: 12..14,
        from_14: 14..16,
        from_16: 16..18,
        from_18: 18..20,
        from_20: 20..22,
    }
}

fn run(seed: u64, rounds_min: usize) {
    let mut run = Run {
        network: Network::start().unwrap(),
        generator: Generator::new(seed),
        log: Vec::new(),
        uncovered: Uncovered { rows: Row::ALL.into(), inputs: Input::ALL.into() },
    };
    match run.rounds(rounds_min) {
        Ok(rounds) => {
            println!("seed {seed}: {rounds} rounds, {} steps", run.log.len() - 2 * rounds);
        }
        Err(error) => panic!("{}\n\nseed {seed} failed: {error:#}", run.log.join("\n")),
    }
}

struct Run {
    network: Network,
    generator: Generator,
    log: Vec<String>,
    uncovered: Uncovered,
}

impl Run {
    fn rounds(&mut self, rounds_min: usize) -> anyhow::Result<usize> {
        let mut model = Model::default();
        for round in 1..=ROUNDS_MAX {
            for _ in 0..CONNECTED_STEPS {
                self.step(&mut model, &EVERY_OFFICE)?;
            }
            self.compare_everywhere(&model)?;
            model = self.partition(&model)?;
            self.compare_everywhere(&model)?;
            self.network.wait_until_quiet()?;
            outputs::compare(&self.network, &model, &EVERY_OFFICE).context("after going quiet")?;

            let Uncovered { rows, inputs } = &self.uncovered;

            if round >= rounds_min && rows.is_empty() && inputs.is_empty() {
                network::eventually(|| report::compare_receipts(&self.network))?;
                return Ok(round);
            }
        }
        bail!("{:?}", self.uncovered)
    }

    /// Splits the network, changes both sides, heals it, and returns the merged model.
    fn partition(&mut self, base: &Model) -> anyhow::Result<Model> {
        let sides = self.generator.partition(base);
        self.log.push(format!("partition {sides:?}"));
        self.network.divide(&sides)?;
        let mut models = [base.fork(), base.fork()];
        for step in 0..PARTITIONED_STEPS {
            self.step(&mut models[step % 2], sides[step % 2])?;
        }
        for (model, side) in models.iter().zip(sides) {
            outputs::wait_for_match(&self.network, model, side)?;
        }
        self.log.push("heal".into());
        self.generator.heal();
        self.network.divide(&[&EVERY_OFFICE])?;
        merge::merge(base, &models, &self.network)
    }

    fn step(&mut self, model: &mut Model, side: &[usize]) -> anyhow::Result<()> {
        let step = self.generator.step(model, side, &self.uncovered);
        self.log.push(step.to_string());
        if let Action::Edit(input, _) = step.action {
            self.uncovered.inputs.remove(&input);
        }
        let before = model.clone();
        model.apply(&step);
        inputs::perform(&self.network, &before, &step)?;
        network::eventually(|| report::compare_working_copy(&self.network, model, &step))?;
        // The model orders the steps of one side, so each must have seen the previous one.
        self.network.wait_until_equal(side)
    }

    fn compare_everywhere(&mut self, model: &Model) -> anyhow::Result<()> {
        outputs::wait_for_match(&self.network, model, &EVERY_OFFICE)?;
        for policy in model.policies.values() {
            self.uncovered.rows.remove(&table::row(policy));
        }
        Ok(())
    }
}
