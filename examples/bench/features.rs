//! Times each feature through the interfaces that users call, at a usual size and at ten times that. It needs Linux.
//!
//! `features/tasks.toml` lists the tasks, and explains how to add one.

mod inputs;
mod site;
mod table;
mod task;
mod usage;

use std::path::{Path, PathBuf};

use anyhow::ensure;
use fasti_tests::Fasti;

use inputs::Inputs;
use site::{Release, Site};
use table::{Row, Sample};
use task::{Step, Task};

/// The large size is this many times the usual one.
const SCALE: usize = 10;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Options of features")]
pub(crate) struct Options {
    /// The usual number of policies; all other inputs are in proportion to it
    #[arg(long, value_name = "N", default_value = "200", value_parser = clap::value_parser!(u16).range(5..=300))]
    size: u16,
    /// Only the tasks that have this text in their name or interface; repeat for several
    #[arg(long, value_name = "TEXT")]
    only: Vec<String>,
    /// The seed of the inputs [default: a new one]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// The table of tasks [default: features/tasks.toml]
    #[arg(long, value_name = "FILE")]
    tasks: Option<PathBuf>,
    /// The `examples` directory with the Python and JavaScript clients for --beside [default: this checkout's]
    #[arg(long, value_name = "DIR", requires = "beside")]
    beside_clients: Option<PathBuf>,
}

impl Options {
    fn selects(&self, task: &Task, way: &Step) -> bool {
        let label = format!("{} {}", task.name, way.interface()).to_lowercase();
        self.only.is_empty() || self.only.iter().any(|text| label.contains(&text.to_lowercase()))
    }
}

/// Prints the table. Fails afterward if a baseline, or a task of `fasti`, has failed.
pub(crate) fn run(options: &Options, fasti: &Fasti, beside: Option<&Fasti>) -> anyhow::Result<()> {
    let default_tasks = examples().join("bench/features/tasks.toml");
    let tasks = task::load(options.tasks.as_deref().unwrap_or(&default_tasks))?;
    let mut rows = plan(&tasks, options);
    ensure!(!rows.is_empty(), "no task matches --only");

    let seed = options.seed.unwrap_or_else(|| u64::from(fastrand::u32(..)));
    let usual = usize::from(options.size);
    let large = usual * SCALE;
    println!("Seed {seed}. The usual size has {usual} policies, and the large one {large}.\n");

    for size in [usual, large] {
        let inputs = Inputs::generate(seed, size)?;

        eprintln!("{size} policies:");
        let mut site = Site::found(Release { fasti, clients: examples() }, &inputs)?;
        for row in &mut rows {
            row.this.push(sample(&mut site, row));
            if size == large {
                row.baseline = baseline(&mut site, row.task);
            }
        }
        drop(site);

        if let Some(fasti) = beside {
            eprintln!("{size} policies, with the other release:");
            let clients = options.beside_clients.as_deref().unwrap_or(examples());
            let mut site = Site::found(Release { fasti, clients }, &inputs)?;
            for row in &mut rows {
                row.beside.push(sample(&mut site, row));
            }
        }
    }

    let failures = rows.iter().filter(|row| row.has_failed()).count();
    rows.retain(|row| options.selects(row.task, row.way()) || row.has_failed());
    table::print(rows);
    ensure!(failures == 0, "{failures} tasks failed");
    Ok(())
}

fn examples() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The selected rows, and those before them that set up the data.
fn plan<'a>(tasks: &'a [Task], options: &Options) -> Vec<Row<'a>> {
    let rows_of = |task: &'a Task| (0..task.via.len()).map(move |index| Row::new(task, index));
    let is_selected = |row: &Row<'_>| options.selects(row.task, row.way());

    let mut rows: Vec<Row<'a>> = tasks.iter().flat_map(rows_of).collect();
    rows.truncate(rows.iter().rposition(is_selected).map_or(0, |last| last + 1));
    rows.retain(|row| row.task.setup || is_selected(row));
    rows
}

fn sample(site: &mut Site<'_>, row: &Row<'_>) -> Sample {
    let sample = site.time(row.task, row.index);
    let outcome = match &sample {
        Ok(cost) => table::milliseconds(cost.cpu) + " ms",
        Err(error) => format!("FAILED: {error:#}"),
    };
    eprintln!("  {} ({}): {outcome}", row.task.name, row.way().interface());
    sample
}

fn baseline(site: &mut Site<'_>, task: &Task) -> Option<Sample> {
    task.baseline.as_ref().map(|step| site.time_baseline(step))
}
