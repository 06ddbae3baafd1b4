//! Prints the results as one table, worst first.

use std::cmp::Reverse;
use std::time::Duration;

use super::SCALE;
use super::task::{Step, Task};
use super::usage::Cost;

/// Noise and caches explain a growth of up to this many times the job's.
const TOLERATED_GROWTH: f64 = 2.0;
/// The columns before this one are aligned left.
const FIRST_NUMBER_COLUMN: usize = 2;

const LEGEND: &str = "\
Usual, Large  CPU milliseconds of all nodes and clients for one run, with the background work that it causes
Growth, Job   Large divided by Usual, and the growth of the job itself. A ! marks more than twice the job's.
Node, Client  Peak megabytes at the large size
Plain, Other  The plain baseline and the other release, at the large size";

pub(super) type Sample = anyhow::Result<Cost>;

/// A task through one interface.
pub(super) struct Row<'a> {
    pub(super) task: &'a Task,
    /// Its position in the task's `via`.
    pub(super) index: usize,
    /// At the usual size, then at the large one.
    pub(super) this: Vec<Sample>,
    pub(super) beside: Vec<Sample>,
    /// At the large size.
    pub(super) baseline: Option<Sample>,
}

/// Worse ones are greater.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Cpu(Duration),
    /// The percentage of its job's growth.
    Outgrows(u64),
    Failed,
}

impl<'a> Row<'a> {
    pub(super) fn new(task: &'a Task, index: usize) -> Self {
        Self { task, index, this: Vec::new(), beside: Vec::new(), baseline: None }
    }

    pub(super) fn way(&self) -> &'a Step {
        &self.task.via[self.index]
    }

    pub(super) fn has_failed(&self) -> bool {
        self.this.iter().chain(&self.baseline).any(Result::is_err)
    }

    fn job_growth(&self) -> usize {
        if self.task.grows { SCALE } else { 1 }
    }

    fn rank(&self) -> Rank {
        let [Ok(usual), Ok(large)] = &self.this[..] else { return Rank::Failed };
        let excess = large.cpu.div_duration_f64(usual.cpu) / self.job_growth() as f64;
        if excess > TOLERATED_GROWTH {
            Rank::Outgrows((excess * 100.0) as u64)
        } else {
            Rank::Cpu(large.cpu)
        }
    }

    /// Each cell's heading and text.
    fn cells(&self) -> Vec<(&'static str, String)> {
        let mark = if matches!(self.rank(), Rank::Outgrows(_)) { "! " } else { "" };
        let mut cells = vec![
            ("Task", self.task.name.clone()),
            ("Interface", self.way().interface().to_owned()),
            ("Usual", cpu(self.this.first())),
            ("Large", cpu(self.this.last())),
            ("Growth", format!("{mark}{}", growth(&self.this))),
            ("Job", self.job_growth().to_string()),
            ("Node", megabytes(self.this.last(), |cost| cost.node_memory)),
            ("Client", megabytes(self.this.last(), |cost| cost.client_memory)),
            ("Plain", cpu(self.baseline.as_ref())),
            ("Its client", megabytes(self.baseline.as_ref(), |cost| cost.client_memory)),
        ];
        if !self.beside.is_empty() {
            cells.extend([
                ("Other", cpu(self.beside.last())),
                ("Its growth", growth(&self.beside)),
                ("Its node", megabytes(self.beside.last(), |cost| cost.node_memory)),
                ("Its client", megabytes(self.beside.last(), |cost| cost.client_memory)),
            ]);
        }
        cells
    }
}

/// Failures come first, then the tasks that grow faster than their job, then the others by their CPU time.
pub(super) fn print(mut rows: Vec<Row<'_>>) {
    rows.sort_by_key(|row| Reverse(row.rank()));
    let Some(first) = rows.first() else { return };

    let headings: Vec<String> =
        first.cells().into_iter().map(|(heading, _)| heading.to_owned()).collect();
    let mut lines = vec![headings];
    for row in &rows {
        lines.push(row.cells().into_iter().map(|(_, text)| text).collect());
    }
    print_aligned(&lines);
    println!("\n{LEGEND}");

    for row in &rows {
        let label = format!("{} ({})", row.task.name, row.way().interface());
        let sides = [
            ("", &row.this[..]),
            (", baseline", row.baseline.as_slice()),
            (", other release", &row.beside[..]),
        ];
        for (side, samples) in sides {
            if let Some(error) = samples.iter().find_map(|sample| sample.as_ref().err()) {
                println!("\n{label}{side}: {error:#}");
            }
        }
    }
}

pub(super) fn milliseconds(time: Duration) -> String {
    let milliseconds = time.as_secs_f64() * 1e3;
    let decimals = usize::from(milliseconds < 10.0);
    format!("{milliseconds:.decimals$}")
}

fn print_aligned(lines: &[Vec<String>]) {
    let width_of = |column: usize| lines.iter().map(|line| line[column].len()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..lines[0].len()).map(width_of).collect();

    for line in lines {
        let padded = line.iter().zip(&widths).enumerate().map(|(column, (text, &width))| {
            if column < FIRST_NUMBER_COLUMN {
                format!("{text:<width$}")
            } else {
                format!("{text:>width$}")
            }
        });
        println!("{}", padded.collect::<Vec<_>>().join("  ").trim_end());
    }
}

fn cpu(sample: Option<&Sample>) -> String {
    match sample {
        Some(Ok(cost)) => milliseconds(cost.cpu),
        Some(Err(_)) => "failed".to_owned(),
        None => String::new(),
    }
}

fn growth(samples: &[Sample]) -> String {
    let [Ok(usual), Ok(large)] = samples else { return String::new() };
    format!("{:.1}", large.cpu.div_duration_f64(usual.cpu))
}

fn megabytes(sample: Option<&Sample>, bytes: fn(&Cost) -> u64) -> String {
    match sample {
        Some(Ok(cost)) if bytes(cost) > 0 => (bytes(cost) / 1_000_000).to_string(),
        _ => String::new(),
    }
}
