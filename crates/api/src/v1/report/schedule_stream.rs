//! Streams the report's schedule of adopted policies as text or CSV, with one batch of policies in memory at a time.
//!
//! For each batch, [`next_piece`] reads the rows, adds the present state of systems and rooms, and lays them out. The core caches
//! a row as text, so rows pass through it as JSON.

use std::mem;

use axum::body::Body;
use fasti_calendar::encoding::one_line;
use fasti_core::command::{AsOf, Compliance, PolicyReport, ReportView};
use fasti_core::internal::{Rendering, ScheduleBatch};
use fasti_core::{CommandError, EntryHash};
use jiff::civil::Date;

use super::assembly;
use super::schedule::{self, CSV_HEADER, HEADINGS, Row, Selection};
use super::wording::{Section, clean};
use crate::client::Client;
use crate::text_cache;

/// A longer cell shifts the rest of its own row, and does not widen the others.
const COLUMN_CHARS_MAX: usize = 50;
/// The size of the cells that wait to be aligned together, which is about 5,000 rows. Later rows can widen a column.
const ALIGNED_BYTES_MAX: usize = 512 << 10;

/// The schedule that a user asked for.
pub(super) struct Request {
    pub(super) policy: Option<String>,
    pub(super) as_of: AsOf,
    /// The day whose titles and sign-offs it has. The default is the report's own.
    pub(super) on: Option<Date>,
    pub(super) selection: Selection,
}

/// The table follows the prefix.
pub(super) async fn csv(
    client: &Client,
    request: Request,
    prefix: &str,
) -> Result<Body, CommandError> {
    let ready = format!("{prefix}{CSV_HEADER}");
    let stream = Stream { request, position: None, layout: Layout::Csv, ready };
    client.stream(stream, next_piece).await
}

pub(super) async fn text(client: &Client, request: Request) -> Result<Body, CommandError> {
    let layout = Layout::Text(Columns::default());
    let stream = Stream { request, position: None, layout, ready: String::new() };
    client.stream(stream, next_piece).await
}

struct Stream {
    request: Request,
    /// `None` before the first batch.
    position: Option<Position>,
    layout: Layout,
    /// The text that has yet to be sent.
    ready: String,
}

struct Position {
    /// The first batch's entries, which every later one describes too.
    heads: Vec<EntryHash>,
    /// The last UID so far.
    after: String,
}

struct Batch {
    /// Without its policies.
    report: ReportView,
    rows: Vec<Row>,
}

enum Layout {
    Csv,
    Text(Columns),
}

/// Reads batches until there is text to send. Returns the stream too, unless it has ended.
async fn next_piece(
    client: Client,
    mut stream: Stream,
) -> Result<(String, Option<Stream>), CommandError> {
    loop {
        let batch = stream.read_batch(&client).await?;
        let uids = Vec::from_iter(batch.rows.iter().map(|row| row.uid.clone()));
        stream.request.selection.live.read_policies(&client, &uids).await?;

        let is_last = batch.report.next.is_none();
        stream = client.aside(move || stream.with_batch(batch)).await?;

        if is_last {
            return Ok((stream.ready, None));
        }
        if !stream.ready.is_empty() {
            let piece = mem::take(&mut stream.ready);
            return Ok((piece, Some(stream)));
        }
    }
}

impl Stream {
    async fn read_batch(&self, client: &Client) -> Result<Batch, CommandError> {
        let after = self.position.as_ref().map(|position| position.after.clone());
        let heads = self.position.as_ref().map(|position| position.heads.clone());
        let as_of = self.request.as_of.clone();
        let on = self.request.on;
        let days = self.request.selection.days.clone();

        // Only the current schedule is cached. The others read earlier versions, as a report does.
        let is_current = as_of == AsOf::Now && on.is_none();
        let pool = if is_current { &client.long_reads } else { &client.report_reads };

        let scope = assembly::scope(self.request.policy.clone(), None, after);
        let reading = client.read_planned_in(pool, scope, move |plan, disk| {
            let render = |policy: &PolicyReport, compliance: &Compliance| {
                let row = Row::of(Section { policy, compliance: Some(compliance) }, days.as_ref());
                row.and_then(|row| serde_json::to_string(&row).ok()).unwrap_or_default()
            };
            let rendering = Rendering { render, new_cache: text_cache::for_schedule };
            Batch::parse(plan.schedule(disk, as_of, heads.as_deref(), on, rendering)?)
        });
        reading.await
    }

    fn with_batch(mut self, Batch { report, rows }: Batch) -> Self {
        let selection = &self.request.selection;
        match &mut self.layout {
            Layout::Csv => {
                self.ready.extend(rows.iter().map(|row| schedule::csv_row(row, selection)));
            }
            Layout::Text(columns) => {
                if self.position.is_none() {
                    self.ready.push_str(&schedule::introduction(&report, selection));
                }
                for row in rows {
                    columns.add_row(&row.cells(&selection.live), &mut self.ready);
                }
                if report.next.is_none() {
                    columns.finish(&mut self.ready);
                }
            }
        }

        self.position = report.next.map(|after| Position { heads: report.heads, after });
        self
    }
}

impl Batch {
    fn parse(ScheduleBatch { report, rows }: ScheduleBatch) -> Result<Self, CommandError> {
        let rows: Result<_, _> = rows.iter().map(|row| serde_json::from_str(row)).collect();
        let unreadable =
            |error| CommandError::Unavailable(format!("it cannot read a row: {error}"));
        Ok(Self { report, rows: rows.map_err(unreadable)? })
    }
}

/// Aligns the cells of a text table.
#[derive(Default)]
struct Columns {
    widths: [usize; HEADINGS.len()],
    waiting: Vec<Vec<String>>,
    waiting_bytes: usize,
    has_rows: bool,
}

impl Columns {
    fn add_row(&mut self, cells: &[String], out: &mut String) {
        if !self.has_rows {
            self.has_rows = true;
            self.add_line(&HEADINGS.map(str::to_uppercase));
        }

        self.add_line(cells);
        if self.waiting_bytes >= ALIGNED_BYTES_MAX {
            self.flush(out);
        }
    }

    fn finish(&mut self, out: &mut String) {
        if self.has_rows {
            self.flush(out);
        } else {
            out.push_str("No approved or published policy applies.\n");
        }
    }

    fn add_line(&mut self, cells: &[String]) {
        let line = Vec::from_iter(cells.iter().map(|cell| one_line(cell)));
        for (width, cell) in self.widths.iter_mut().zip(&line) {
            *width = cell.chars().count().clamp(*width, COLUMN_CHARS_MAX);
            self.waiting_bytes += cell.len();
        }
        self.waiting.push(line);
    }

    fn flush(&mut self, out: &mut String) {
        for line in mem::take(&mut self.waiting) {
            let cells = line.iter().zip(self.widths).map(|(cell, width)| format!("{cell:width$}"));
            out.push_str(&clean(Vec::from_iter(cells).join("  ").trim_end()));
            out.push('\n');
        }
        self.waiting_bytes = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_table_is_written_in_parts_that_keep_its_columns() {
        let title = "x".repeat(1000);
        let mut columns = Columns::default();
        let mut out = String::new();
        for number in (0..=1000).rev() {
            columns.add_row(&[format!("POLICY-{number}"), title.clone()], &mut out);
        }
        assert!((500..1000).contains(&out.lines().count()));

        columns.finish(&mut out);
        assert_eq!(out.lines().count(), 1002);
        assert!(out.lines().skip(1).all(|line| line.find('x') == Some("POLICY-1000  ".len())));
    }
}
