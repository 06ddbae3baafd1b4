//! Streams the report's schedule of adopted policies as text or CSV, with one batch of policies in memory at a time.
//!
//! For each batch, [`next_piece`] reads the rows, adds the present state of systems and rooms, and lays them out. The core caches
//! a row as text, so rows pass through it as JSON. A verified bundle takes the same steps, without a present state.

use std::mem;
use std::sync::Arc;

use axum::body::Body;
use fasti_base::disk::Disk;
use fasti_base::error::CommandError;
use fasti_base::ids::EntryHash;
use fasti_calendar::encoding::one_line;
use fasti_model::command::{AsOf, Compliance, PolicyReport, ReadPlan, ReadScope, ReportView};
use fasti_reports::cached::{self, Rendering, ScheduleBatch};
use fasti_reports::proof::VerifiedLog;

use super::assembly;
use super::csv::BYTE_ORDER_MARK;
use super::schedule::{self, CSV_HEADER, DatedDays, HEADINGS, Row, Selection};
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
    pub(super) selection: Selection,
}

/// A schedule that is being written.
pub(super) struct Stream {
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

/// The inputs for reading one batch, which another thread may do.
struct BatchQuery {
    as_of: AsOf,
    heads: Option<Vec<EntryHash>>,
    days: Option<DatedDays>,
}

enum Layout {
    Csv { has_rows: bool },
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
    pub(super) fn text(request: Request) -> Self {
        let layout = Layout::Text(Columns::default());
        Self { request, position: None, layout, ready: String::new() }
    }

    pub(super) fn csv(request: Request, has_bom: bool) -> Self {
        let mut ready = CSV_HEADER.to_owned();
        if has_bom {
            ready.insert(0, BYTE_ORDER_MARK);
        }
        Self { request, position: None, layout: Layout::Csv { has_rows: false }, ready }
    }

    /// Streams the schedule from a node.
    pub(super) async fn into_body(self, client: &Client) -> Result<Body, CommandError> {
        client.stream(self, next_piece).await
    }

    /// Reads the whole schedule from a verified bundle.
    pub(super) fn read_bundle(mut self, log: &VerifiedLog) -> Result<String, CommandError> {
        loop {
            let batch = self.next_query().read(&log.plan(self.next_scope()), &log.disk())?;
            self = self.with_batch(batch);
            if self.position.is_none() {
                return Ok(self.ready);
            }
        }
    }

    async fn read_batch(&self, client: &Client) -> Result<Batch, CommandError> {
        let query = self.next_query();

        // Only the current schedule is cached. The others read earlier versions, as a report does.
        let is_current = query.as_of == AsOf::Now && query.days.is_none();
        let pool = if is_current { &client.long_reads } else { &client.report_reads };
        client
            .read_planned_in(pool, self.next_scope(), move |plan, disk| query.read(plan, disk))
            .await
    }

    fn next_scope(&self) -> ReadScope {
        let after = self.position.as_ref().map(|position| position.after.clone());
        assembly::scope(self.request.policy.clone(), None, after)
    }

    fn next_query(&self) -> BatchQuery {
        BatchQuery {
            as_of: self.request.as_of.clone(),
            heads: self.position.as_ref().map(|position| position.heads.clone()),
            days: self.request.selection.days.clone(),
        }
    }

    fn with_batch(mut self, Batch { mut report, rows }: Batch) -> Self {
        let selection = &self.request.selection;
        selection.notes.name_in(&mut report);
        match &mut self.layout {
            Layout::Csv { has_rows } => {
                for row in &rows {
                    let is_first_row = !mem::replace(has_rows, true);
                    self.ready.push_str(&schedule::csv_row(row, &report, selection, is_first_row));
                }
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

impl BatchQuery {
    fn read(self, plan: &ReadPlan, disk: &Arc<dyn Disk>) -> Result<Batch, CommandError> {
        let Self { as_of, heads, days } = self;
        let range = days.as_ref().map(|days| &days.range);
        let render = |policy: &PolicyReport, compliance: &Compliance| {
            let row = Row::of(Section { policy, compliance: Some(compliance) }, range);
            row.and_then(|row| serde_json::to_string(&row).ok()).unwrap_or_default()
        };
        let rendering = Rendering { render, new_cache: text_cache::for_schedule };
        let on = days.as_ref().map(DatedDays::nearest);
        Batch::parse(cached::schedule(plan, disk, as_of, heads.as_deref(), on, rendering)?)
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
