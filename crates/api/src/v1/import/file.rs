//! Imports an uploaded file: a blocking thread parses it into items, while a *writer* sends those to the core.
//!
//! The two are joined by a bounded queue, so the items of a large file are never all in memory. If the import names a source, the
//! parsing thread also gets that source's remembered rows and mapping. Afterward the mapping is saved, and the remembered rows
//! that the file lacks are reported as missing.

use axum::body::Bytes;
use axum::http::StatusCode;
use fasti_base::error::Condition;
use fasti_import::{Item, Message, Options, Report, Subject, Summary};
use fasti_model::command::{PolicySettings, Resources};
use serde_json::Value;
use tokio::sync::mpsc;

use super::bodies::File;
use super::queries::{FileQuery, ItemsQuery};
use super::write::write;
use super::{
    BATCH, ImportFinish, ImportResponse, ImportResult, confirmation, finish_source, ignored,
    respond, source,
};
use crate::http::body::DOORKEEPER;
use crate::http::problem::{Problem, invalid};
use crate::state::AppState;

/// A batch ends after items of this size in JSON.
const BATCH_BYTES_MAX: usize = 512 << 10;

/// The members of a mapping that decide how a spreadsheet is read. Imports set the others.
const CHOICES: [&str; 7] =
    ["columns", "sheets", "date_order", "time_zone", "header_row", "id_prefix", "statuses"];

/// A file, and how to read it.
#[derive(Clone)]
struct Upload {
    bytes: Bytes,
    options: Options,
    is_preview: bool,
}

/// Imports a file, unless its preview is outdated, or it needs a confirmation which the request lacks.
pub(super) async fn import_file(
    app: &AppState,
    file: File,
    subject: Subject,
    query: FileQuery,
    condition: &Condition,
) -> Result<ImportResponse, Problem> {
    let is_preview = query.preview;
    let (mut options, mut query) = query.split(subject)?;
    let warning = source::resolve_calendar(app, &mut query.calendar).await?;
    query.owner = source::resolve_owner(app, &query.context()).await?;
    let warning = warning.or(source::omitted_calendar(app, query.context()).await?);

    if query.cancel_missing && options.source.is_none() {
        return Err(Problem::malformed("cancel_missing requires the parameter source"));
    }

    load_source(app, &query, &mut options).await?;
    options.default_zone = app.zone.name().to_owned();
    options.network_zone = app.handle.ask(PolicySettings).await?.time_zone;
    options.encoding = options.encoding.or(file.charset);
    let upload = Upload { bytes: file.bytes, options, is_preview };

    if *condition != Condition::Always {
        try_first(app, upload.clone(), &query, condition).await?;
    } else if !query.dry_run && !app.handle.is_confirmed {
        let has_resources = !app.handle.ask(Resources).await?.is_empty();
        if let Some(options) = upload.options.for_screening(has_resources) {
            let trial = Upload { bytes: upload.bytes.clone(), options, is_preview };
            try_first(app, trial, &query, condition).await?;
        }
    }

    let mut result = import(app, upload, &query).await?;
    if query.dry_run && !is_preview {
        confirmation::require(&result.report)?;
    }
    result.etag = is_preview.then(|| result.bases.etag(&result.report));
    result.report.finish(Vec::from_iter(warning));
    Ok(respond(result))
}

/// Repeats the preview, and refuses the import as a whole for its result.
async fn try_first(
    app: &AppState,
    upload: Upload,
    query: &ItemsQuery,
    condition: &Condition,
) -> Result<(), Problem> {
    let mut unconfirmed = app.clone();
    unconfirmed.handle.is_confirmed = false;
    let trial = import(&unconfirmed, upload, &query.as_dry_run()).await?;

    if !condition.holds(Some(&trial.bases.etag(&trial.report))) {
        let detail = "precondition failed: the import's events have changed since its preview";
        return Err(Problem::new(StatusCode::PRECONDITION_FAILED, "precondition-failed", detail));
    }
    if app.handle.is_confirmed {
        return Ok(());
    }
    confirmation::require(&trial.report)
}

/// Writes items while the file is being read, so that only a few batches are in memory.
async fn import(
    app: &AppState,
    Upload { bytes, options, is_preview }: Upload,
    query: &ItemsQuery,
) -> Result<ImportResult, Problem> {
    let has_source = options.source.is_some();
    let requested_mapping = options.mapping.clone();

    let (sender, receiver) = mpsc::channel(1);
    let dry_run = query.dry_run;
    let reservation = DOORKEEPER.try_with(Clone::clone);
    let reading = app.handle.aside(move || {
        // Parsing goes on if the client disconnects, so it holds the request's memory reservation.
        let _reservation = reservation;
        (read_file(&bytes, &options, dry_run, &sender), options.earlier_rows)
    });
    let (read, result) = tokio::join!(reading, write_received(app, receiver, query));
    let (summary, earlier_rows) = read?;

    let mut summary = match summary {
        Ok(summary) => summary,
        // A preview returns the sheets, so that the user can choose their columns.
        Err(
            fasti_import::Error::Columns { problem, sheets }
            | fasti_import::Error::Unsure { problem, sheets },
        ) if is_preview => {
            let problem = Message { line: 0, ..Message::new(None, *problem) };
            let report = Report { problems: vec![problem], sheets, ..Report::default() };
            return Ok(ImportResult { report, ..ImportResult::default() });
        }
        Err(error) => return Err(unreadable_file(&error)),
    };

    let mut result = result?;
    result.report.skipped += summary.skipped;
    let is_read = |name: &str, _: &Value| CHOICES.contains(&name) && !summary.sheets.is_empty();
    result.report.warnings.extend(ignored(&requested_mapping, is_read));

    if has_source && result.stopped.is_none() {
        let missing = summary.missing(&earlier_rows, &result.report);
        let finish =
            ImportFinish { mapping: Some(summary.mapping), missing, found: result.report.found };
        finish_source(app, finish, query, &mut result).await?;
    }

    result.report.sheets = summary.sheets;
    result.report.continues = summary.continues;
    result.warn_of_reason();
    result.report.finish(summary.messages);
    Ok(result)
}

/// Adds the source's remembered mapping and rows to the options.
async fn load_source(
    app: &AppState,
    query: &ItemsQuery,
    options: &mut Options,
) -> Result<(), Problem> {
    let first = source::page(app, query.context(), String::new(), None).await?;
    options.remembered = first.mapping;
    options.earlier_rows = first.rows;

    let mut next = first.next;
    while let Some(from) = next {
        let page = source::page(app, query.context(), from, None).await?;
        options.earlier_rows.extend(page.rows);
        next = page.next;
    }
    Ok(())
}

/// Groups of items on their way from the file's reader to the writer.
type Batch = Vec<Vec<Item>>;

/// Parses a file and queues its items. It blocks while the writer is behind.
///
/// A dry run's items see only those of their batch. The file alone decides the batches, so two previews of it agree.
fn read_file(
    bytes: &[u8],
    options: &Options,
    dry_run: bool,
    queue: &mpsc::Sender<Batch>,
) -> Result<Summary, fasti_import::Error> {
    let mut batch = Batch::new();
    let mut batch_bytes = 0;
    let add = |group: Vec<Item>| {
        batch_bytes += serde_json::to_vec(&group).map_or(0, |json| json.len());
        batch.push(group);
        if batch.len() < BATCH && batch_bytes < BATCH_BYTES_MAX {
            return true;
        }
        batch_bytes = 0;
        queue.blocking_send(std::mem::take(&mut batch)).is_ok()
    };
    let summary = fasti_import::read_file(bytes, options, dry_run, add);

    // This fails only if the writer has stopped, which reports its own error.
    let _ = queue.blocking_send(batch);
    summary
}

/// Writes queued items until the file ends or the import stops. Returning closes the queue, which stops the reader.
async fn write_received(
    app: &AppState,
    mut queue: mpsc::Receiver<Batch>,
    query: &ItemsQuery,
) -> Result<ImportResult, Problem> {
    let mut result = ImportResult::default();
    while result.stopped.is_none()
        && let Some(batch) = queue.recv().await
    {
        write(app, batch, query, &mut result).await?;
    }
    Ok(result)
}

/// Explains a file's error in terms of this API's parameters.
fn unreadable_file(error: &fasti_import::Error) -> Problem {
    let detail = error.explain(|option| match option {
        "column" => r#"the parameter mapping={"columns":{"NAME":"FIELD"}}"#.into(),
        "header_row" => "header_row in that mapping".into(),
        _ => format!("the parameter {option}"),
    });
    match error {
        fasti_import::Error::TooLarge { .. } => {
            Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", detail)
        }
        fasti_import::Error::DateOrder { .. } | fasti_import::Error::DateOrderChanged(_) => {
            invalid("date_order", "").with_detail(detail)
        }
        fasti_import::Error::Encoding(_) => invalid("encoding", "").with_detail(detail),
        _ => Problem::unprocessable(detail),
    }
}
