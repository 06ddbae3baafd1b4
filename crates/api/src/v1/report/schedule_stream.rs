//! Streams the report's schedule of adopted policies as text or CSV, with one batch of policies in memory at a time.
//!
//! For each batch, [`next_piece`] reads the rows and adds the present state of systems and rooms. Batches come in the order of
//! UIDs, where 2.10 precedes 2.9, so the finished lines wait to be sorted. The core caches a row as text, so rows pass through it
//! as JSON. A verified bundle takes the same steps, without a present state.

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
/// No cell has it, because each is on one line.
const SEPARATOR: &str = "\n";
/// The size of the lines that wait to be sorted and aligned together, which is about 50,000 rows. A longer schedule has several
/// such parts.
const PART_BYTES_MAX: usize = 8 << 20;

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
    /// The lines of the current part.
    waiting: Vec<Line>,
    waiting_bytes: usize,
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

/// A row in its layout.
struct Line {
    sort_key: String,
    /// A line of CSV, or else cells with [`SEPARATOR`] between them.
    text: String,
}

enum Layout {
    Csv(FirstRow),
    Text(Columns),
}

/// The first row of CSV also has the notes about the whole schedule.
enum FirstRow {
    Unknown,
    /// The first of the waiting rows, with those notes.
    Waiting(Line),
    Written,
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
        Self::new(request, Layout::Text(Columns::default()), String::new())
    }

    pub(super) fn csv(request: Request, has_bom: bool) -> Self {
        let mut header = CSV_HEADER.to_owned();
        if has_bom {
            header.insert(0, BYTE_ORDER_MARK);
        }
        Self::new(request, Layout::Csv(FirstRow::Unknown), header)
    }

    fn new(request: Request, layout: Layout, ready: String) -> Self {
        Self { request, position: None, layout, waiting: Vec::new(), waiting_bytes: 0, ready }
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
        if self.position.is_none() && matches!(self.layout, Layout::Text(_)) {
            self.ready.push_str(&schedule::introduction(&report, selection));
        }

        for row in &rows {
            let line = self.layout.line(row, &report, selection);
            self.waiting_bytes += line.sort_key.len() + line.text.len();
            self.waiting.push(line);
        }
        if report.next.is_none() || self.waiting_bytes >= PART_BYTES_MAX {
            self.waiting_bytes = 0;
            self.layout.write(mem::take(&mut self.waiting), &mut self.ready);
        }

        self.position = report.next.map(|after| Position { heads: report.heads, after });
        self
    }
}

impl Layout {
    fn line(&mut self, row: &Row, report: &ReportView, selection: &Selection) -> Line {
        let sort_key = fasti_policy::sort_key(&row.uid);
        let Self::Csv(first_row) = self else {
            let cells: Vec<_> =
                row.cells(&selection.live).iter().map(|cell| one_line(cell)).collect();
            return Line { sort_key, text: cells.join(SEPARATOR) };
        };

        let csv_line = |is_first_row| Line {
            sort_key: sort_key.clone(),
            text: schedule::csv_row(row, report, selection, is_first_row),
        };
        let is_first_so_far = match first_row {
            FirstRow::Unknown => true,
            FirstRow::Waiting(first) => sort_key < first.sort_key,
            FirstRow::Written => false,
        };
        if is_first_so_far {
            *first_row = FirstRow::Waiting(csv_line(true));
        }
        csv_line(false)
    }

    /// Sorts and writes the lines of one part.
    fn write(&mut self, mut lines: Vec<Line>, out: &mut String) {
        lines.sort_by(|one, other| one.sort_key.cmp(&other.sort_key));
        match self {
            Self::Csv(first_row) => {
                if let FirstRow::Waiting(first) = mem::replace(first_row, FirstRow::Written) {
                    lines[0] = first;
                }
                out.extend(lines.into_iter().map(|line| line.text));
            }
            Self::Text(columns) => columns.write(&lines, out),
        }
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
    has_rows: bool,
}

impl Columns {
    /// Writes one part of the table. A later part can widen a column.
    fn write(&mut self, lines: &[Line], out: &mut String) {
        let is_first_part = !mem::replace(&mut self.has_rows, true);
        if is_first_part && lines.is_empty() {
            return out.push_str("No approved or published policy applies.\n");
        }
        let headings = is_first_part.then(|| HEADINGS.join(SEPARATOR).to_uppercase());
        let texts = headings.iter().chain(lines.iter().map(|line| &line.text));

        for text in texts.clone() {
            for (width, cell) in self.widths.iter_mut().zip(text.split(SEPARATOR)) {
                *width = cell.chars().count().clamp(*width, COLUMN_CHARS_MAX);
            }
        }
        for text in texts {
            let cells = text.split(SEPARATOR).zip(self.widths);
            let cells: Vec<_> = cells.map(|(cell, width)| format!("{cell:width$}")).collect();
            out.push_str(&clean(cells.join("  ").trim_end()));
            out.push('\n');
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_a_long_table_keep_its_columns() {
        let mut columns = Columns::default();
        let mut out = String::new();
        for id in ["POLICY-1000", "POLICY-1"] {
            let text = [id, "x"].join(SEPARATOR);
            columns.write(&[Line { sort_key: String::new(), text }], &mut out);
        }
        assert_eq!(out.lines().count(), 3);
        assert!(out.lines().skip(1).all(|line| line.find('x') == Some("POLICY-1000  ".len())));
    }
}
