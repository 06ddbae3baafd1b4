//! Imports events and policies from files: iCalendar, CSV, xlsx and zip.
//!
//! `fasti-import` reads a file into *items*, one for each event or row. This module sends them to the core in batches, and
//! adds up the results in a report. A client can also read a file itself, send its [`items`], and then call [`finish`].
//!
//! A *source* is a named list that is imported repeatedly. The node remembers its rows and its *mapping*, which says how to
//! read its columns. A remembered row that a later file lacks is *missing*, and can be canceled.

mod bodies;
mod legacy;
mod queries;
mod source;

use std::collections::BTreeMap;

use axum::Json;
use axum::http::StatusCode;
use fasti_calendar::merge::Incoming;
use fasti_core::CommandError;
use fasti_core::command::{Outcome, Predictions, ReasonOutcome, SourceItem, SourceOutcome};
use fasti_core::import::{ItemContext, ItemImport, ItemImported};
use fasti_core::policy::Standing;
use fasti_import::{Item, Mapping, Message, Options, Report, Subject, Summary};
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::{mpsc, oneshot};

use self::bodies::{File, Items};
use self::queries::{FileQuery, ItemsQuery};
pub(crate) use self::source::{SOURCE, source};
use crate::http::body::DOORKEEPER;
use crate::http::extract::Query;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::{Problem, ProblemDocument};
use crate::http::response::{MultiStatus, responses};
use crate::state::AppState;
use crate::v1::effects::{DRY_RUN_MAX, Mode};

/// The items that the core is given at a time. Other requests wait behind them.
const BATCH: usize = 200;

/// After items of this size in JSON, reading a file waits until they are written.
const UNWRITTEN_BYTES_MAX: usize = 1 << 20;

/// The members of a mapping that decide how a spreadsheet is read. Imports set the others.
const CHOICES: [&str; 7] =
    ["columns", "sheets", "date_order", "time_zone", "header_row", "id_prefix", "statuses"];

const OUTCOMES: &[(u16, &str)] = &[
    (200, "Every item was tried. Check `problems` and `warnings`."),
    (207, "The import stopped partway. Repeating it is safe."),
];

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ImportFinish {
    /// The choices for the source to remember.
    mapping: Option<Mapping>,
    /// The keys of the source's rows that the file no longer has. An exported row is the JSON `[policy ID, day or null]`.
    #[serde(default)]
    missing: Vec<String>,
}

#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct ImportResult {
    #[serde(flatten)]
    report: Report,
    /// Present if the node failed partway.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ImportStop")]
    stopped: Option<ImportStop>,
    /// The rows of a dry run that would change a policy. They decide the effects of removing a missing row.
    #[serde(skip)]
    predicted: Vec<ItemImport>,
    /// Whether the query's reason was recorded: the highest outcome of all items.
    #[serde(skip)]
    reason: Option<ReasonOutcome>,
}

impl ImportResult {
    /// Sends requests with the query's reason.
    async fn send(
        &mut self,
        app: &AppState,
        query: &ItemsQuery,
        requests: Vec<ItemImport>,
    ) -> Result<Vec<Result<Outcome<ItemImported>, CommandError>>, Problem> {
        let reason = query.reason()?;
        let requests = requests.into_iter().map(|request| reason.attach(request)).collect();
        let answers = Mode { dry_run: query.dry_run }.write_all(app, requests).await;

        for answer in answers.iter().flatten() {
            self.reason = self.reason.max(answer.reason);
        }
        Ok(answers)
    }

    /// One warning for all items. Only a whole file shows that the reason changed nothing.
    fn warn_of_reason(&mut self, is_whole_file: bool) {
        let outcome =
            self.reason.filter(|found| is_whole_file || *found != ReasonOutcome::Unchanged);
        if let Some(text) = outcome.and_then(ReasonOutcome::warning) {
            self.report.warnings.push(Message { is_error: false, ..file_message(text) });
        }
    }
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ImportStop {
    /// The line or row of the first item that failed.
    line: usize,
    problem: ProblemDocument,
}

responses! {
    pub(crate) enum ImportResponse {
        Complete(Json<ImportResult>),
        Stopped(MultiStatus<Json<ImportResult>>),
    }
}

pub(crate) const EVENTS: Doc = Doc::new("importEvents", "Import events from a file")
    .details("Reads iCalendar, a zip archive of it, or CSV or xlsx with Outlook's or Google's columns. Existing events are merged, and no invitations are sent.")
    .outcomes(OUTCOMES);

pub(crate) async fn events(
    app: AppState,
    Query(query): Query<FileQuery>,
    file: File,
) -> Result<ImportResponse, Problem> {
    import_file(&app, file, Subject::Events, query).await
}

pub(crate) const POLICIES: Doc = Doc::new("importPolicies", "Import policies from a spreadsheet")
    .details("Reads CSV or xlsx with the columns `policy_id`, `title`, `start_date` and `end_date`. Other columns become payload fields.")
    .outcomes(OUTCOMES);

pub(crate) async fn policies(
    app: AppState,
    Query(query): Query<FileQuery>,
    file: File,
) -> Result<ImportResponse, Problem> {
    import_file(&app, file, Subject::Policies, query).await
}

pub(crate) const ITEMS: Doc = Doc::new("importItems", "Import items that the client read from a file")
    .details("Merges items as the file routes do. The command line uses it to import large files in batches. A dry run needs all items about one UID in the same request.")
    .outcomes(OUTCOMES);

pub(crate) async fn items(
    app: AppState,
    Query(mut query): Query<ItemsQuery>,
    Items(items): Items,
) -> Result<ImportResponse, Problem> {
    query.owner = source::resolve_owner(&app, &query.context()).await?;
    let warning = source::resolve_calendar(&app, &mut query.calendar).await?;
    let warning = warning.or(source::omitted_calendar(&app, query.context()).await?);

    let mut result = ImportResult::default();
    let mut groups = group(items, &query).into_iter();
    while groups.len() > 0 && result.stopped.is_none() {
        write(&app, groups.by_ref().take(BATCH).collect(), &query, &mut result).await?;
    }

    result.warn_of_reason(false);
    result.report.finish(Vec::from_iter(warning));
    Ok(respond(result))
}

pub(crate) const FINISH: Doc = Doc::new("finishImport", "Finish an import of items")
    .details("Saves the source's mapping, and lists or cancels its missing rows. The file routes do this themselves.")
    .outcomes(OUTCOMES)
    .errors(&[422]);

pub(crate) async fn finish(
    app: AppState,
    Query(mut query): Query<ItemsQuery>,
    JsonBody(body): JsonBody<ImportFinish>,
) -> Result<ImportResponse, Problem> {
    if query.source.as_ref().is_none_or(String::is_empty) {
        return Err(Problem::malformed("the parameter source is required"));
    }
    query.owner = source::resolve_owner(&app, &query.context()).await?;
    source::resolve_calendar(&app, &mut query.calendar).await?;

    let mut result = ImportResult::default();
    let is_stored = |name: &str, value: &Value| match name {
        "name" => value.as_str() == query.source.as_deref(),
        _ => !["sample", "other_sources"].contains(&name),
    };
    if let Some(mapping) = &body.mapping {
        result.report.warnings.extend(ignored(mapping, is_stored));
    }

    finish_source(&app, body, &query, &mut result).await?;
    result.warn_of_reason(false);
    Ok(respond(result))
}

/// Saves a source's mapping, and lists or cancels its missing rows.
async fn finish_source(
    app: &AppState,
    body: ImportFinish,
    query: &ItemsQuery,
    result: &mut ImportResult,
) -> Result<(), Problem> {
    let mut items = Vec::from_iter(body.mapping.map(|mapping| mapping_item(mapping, query)));
    for key in body.missing {
        items.push(SourceItem::Missing { key, cancel: query.cancel_missing });
    }

    let place = file_message(String::new());
    for batch in items.chunks(BATCH) {
        // A dry run forgets its writes after each batch, so the file's changes are repeated first, and their answers skipped.
        let mut requests = result.predicted.clone();
        requests.extend(batch.iter().map(|item| ItemImport {
            item: Box::new(item.clone()),
            dry_run: false,
            predictions: Predictions::default(),
            context: Box::new(query.context()),
        }));
        let answers = result.send(app, query, requests).await?;

        let mut report = Report::default();
        for answer in answers.into_iter().skip(result.predicted.len()) {
            match answer.map_err(Problem::from) {
                Ok(imported) if imported.answer.outcome == SourceOutcome::Unchanged => {}
                Ok(imported) => count(&mut report, &place, imported),
                Err(problem) if problem.status().is_client_error() => {
                    let reason = format!("cannot cancel a missing item: {}", problem.detail());
                    report.problems.push(file_message(reason));
                }
                Err(problem) => {
                    result.stopped = Some(ImportStop { line: 0, problem: problem.into_document() });
                }
            }
        }

        result.report.add(report);
        if result.stopped.is_some() {
            break;
        }
    }
    Ok(())
}

/// The item that stores a source's mapping, without the samples that each import adds.
fn mapping_item(mapping: Mapping, query: &ItemsQuery) -> SourceItem {
    let stored = Mapping {
        name: query.source.clone(),
        calendar: query.calendar.clone().or(mapping.calendar),
        sample: Vec::new(),
        other_sources: Vec::new(),
        ..mapping
    };
    SourceItem::Mapping(serde_json::json!(stored).to_string())
}

/// A warning about the members of a request's mapping that have no effect.
fn ignored(mapping: &Mapping, is_read: impl Fn(&str, &Value) -> bool) -> Option<Message> {
    let Value::Object(mut members) = serde_json::json!(mapping) else { return None };
    members.retain(|name, value| *value != serde_json::json!({}) && !is_read(name, value));
    let names = Vec::from_iter(members.keys().map(|name| format!("\"mapping/{name}\"")));
    let reason = format!("{}: ignored, because this import does not read it", names.join(", "));
    (!names.is_empty()).then(|| Message { is_error: false, ..file_message(reason) })
}

/// An error about the whole file, rather than one item.
fn file_message(reason: String) -> Message {
    Message { source: None, line: 0, item: None, reason, is_error: true }
}

/// In a dry run, the items about one UID form a group. Otherwise each item is its own.
fn group(items: Vec<Item>, query: &ItemsQuery) -> Vec<Vec<Item>> {
    if !query.dry_run {
        return items.into_iter().map(|item| vec![item]).collect();
    }
    let mut groups: BTreeMap<String, Vec<Item>> = BTreeMap::new();
    for item in items {
        groups.entry(item.key(query.subject).to_owned()).or_default().push(item);
    }
    groups.into_values().collect()
}

/// Writes items while the file is being read, so that only a few batches are in memory.
async fn import_file(
    app: &AppState,
    file: File,
    subject: Subject,
    query: FileQuery,
) -> Result<ImportResponse, Problem> {
    let is_preview = query.preview;
    let (mut options, mut query) = query.split(subject)?;
    let warning = source::resolve_calendar(app, &mut query.calendar).await?;
    query.owner = source::resolve_owner(app, &query.context()).await?;
    let warning = warning.or(source::omitted_calendar(app, query.context()).await?);
    let query = &query;
    let has_source = query.source.as_ref().is_some_and(|name| !name.is_empty());
    if query.cancel_missing && !has_source {
        return Err(Problem::malformed("cancel_missing requires the parameter source"));
    }

    load_source(app, query, &mut options).await?;
    options.default_zone = app.zone.name().to_owned();
    options.encoding = options.encoding.or(file.charset);
    let requested_mapping = options.mapping.clone();

    let (sender, receiver) = mpsc::channel(BATCH);
    let dry_run = query.dry_run;
    let reservation = DOORKEEPER.try_with(Clone::clone);
    let reading = app.handle.aside(move || {
        // Parsing goes on if the client disconnects, so it holds the request's memory reservation.
        let _reservation = reservation;
        (read_file(&file.bytes, &options, dry_run, &sender), options.earlier_rows)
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
            let report =
                Report { problems: vec![file_message(problem)], sheets, ..Report::default() };
            return Ok(respond(ImportResult { report, ..ImportResult::default() }));
        }
        Err(error) => return Err(unreadable_file(&error)),
    };

    let mut result = result?;
    result.report.skipped += summary.skipped;
    let is_read = |name: &str, _: &Value| CHOICES.contains(&name) && !summary.sheets.is_empty();
    result.report.warnings.extend(ignored(&requested_mapping, is_read));

    if has_source && result.stopped.is_none() {
        let missing = summary.missing(&earlier_rows, &result.report);
        let finish = ImportFinish { mapping: Some(summary.mapping), missing };
        finish_source(app, finish, query, &mut result).await?;
    }

    result.report.sheets = summary.sheets;
    result.report.continues = summary.continues;
    result.report.warnings.extend(warning);
    result.warn_of_reason(true);
    result.report.finish(summary.messages);
    Ok(respond(result))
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

/// A group of items on its way from the file's reader to the writer, which drops the sender once the items are written.
type QueuedGroup = (Vec<Item>, oneshot::Sender<()>);

/// Parses a file and queues its items. It blocks while the writer is behind.
fn read_file(
    bytes: &[u8],
    options: &Options,
    dry_run: bool,
    queue: &mpsc::Sender<QueuedGroup>,
) -> Result<Summary, fasti_import::Error> {
    let mut unwritten_bytes = 0;
    let send = |group: Vec<Item>| {
        unwritten_bytes += serde_json::to_vec(&group).map_or(0, |json| json.len());
        let (until_written, written) = oneshot::channel();
        let is_open = queue.blocking_send((group, until_written)).is_ok();

        if unwritten_bytes > UNWRITTEN_BYTES_MAX {
            let _ = written.blocking_recv();
            unwritten_bytes = 0;
        }
        is_open
    };
    fasti_import::read_file(bytes, options, dry_run, send)
}

/// Writes queued items until the file ends or the import stops. Returning closes the queue, which stops the reader.
async fn write_received(
    app: &AppState,
    mut queue: mpsc::Receiver<QueuedGroup>,
    query: &ItemsQuery,
) -> Result<ImportResult, Problem> {
    let mut result = ImportResult::default();
    let mut batch = Vec::new();
    while result.stopped.is_none() && queue.recv_many(&mut batch, BATCH).await > 0 {
        let (groups, _until_written): (Vec<_>, Vec<_>) = batch.drain(..).unzip();
        write(app, groups, query, &mut result).await?;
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
        _ => Problem::unprocessable(detail),
    }
}

fn respond(result: ImportResult) -> ImportResponse {
    match result.stopped {
        None => ImportResponse::Complete(Json(result)),
        Some(_) => ImportResponse::Stopped(MultiStatus(Json(result))),
    }
}

/// Writes groups of items in batches. Fails only if the node fails before anything was imported.
async fn write(
    app: &AppState,
    groups: Vec<Vec<Item>>,
    query: &ItemsQuery,
    result: &mut ImportResult,
) -> Result<(), Problem> {
    let mut groups = groups.into_iter();
    let mut items = Vec::new();
    while result.stopped.is_none()
        && let Some(group) = groups.next()
    {
        // A dry run forgets its writes after each batch, so a group stays together.
        items.extend(group);
        if items.len() >= BATCH || groups.len() == 0 {
            write_batch(app, std::mem::take(&mut items), query, result).await?;
        }
    }
    Ok(())
}

async fn write_batch(
    app: &AppState,
    items: Vec<Item>,
    query: &ItemsQuery,
    result: &mut ImportResult,
) -> Result<(), Problem> {
    // Several items can be about one policy. Only the last one counts toward the standings.
    let is_last = Vec::from_iter(items.iter().map(|item| !item.is_followed));
    let items = legacy::find_former_uids(app, items).await?.into_iter();
    let (places, requests): (Vec<Message>, Vec<ItemImport>) =
        items.map(|item| request(item, query)).unzip();

    let needs_predictions =
        query.dry_run && query.cancel_missing && query.subject == Subject::Policies;
    let copies = if needs_predictions { requests.clone() } else { Vec::new() };
    let answers = result.send(app, query, requests).await?;
    for (request, answer) in copies.into_iter().zip(&answers) {
        if answer.as_ref().is_ok_and(|outcome| outcome.answer.outcome != SourceOutcome::Unchanged) {
            result.predicted.push(request);
        }
    }
    // They must fit in one dry run with a batch of missing rows.
    result.predicted.truncate(DRY_RUN_MAX - BATCH);

    let mut report = Report::default();
    let mut first_failure = None;
    for ((place, answer), is_last) in places.into_iter().zip(answers).zip(is_last) {
        report.found += 1;
        match answer.map_err(Problem::from) {
            Ok(imported) => {
                let [_, standing_after] = imported.answer.standings;
                if is_last && let Some(standing) = serde_json::json!(standing_after).as_str() {
                    *report.standings.entry(standing.into()).or_default() += 1;
                }
                report.pending += usize::from(imported.answer.is_pending);
                count(&mut report, &place, imported);
            }
            Err(problem) if concerns_one_item(&problem) => {
                report.problems.push(Message { reason: problem.detail().to_owned(), ..place });
            }
            Err(problem) => {
                first_failure.get_or_insert((place.line, problem));
            }
        }
    }
    result.report.add(report);

    let Some((line, problem)) = first_failure else { return Ok(()) };
    if result.report.created + result.report.updated == 0 {
        return Err(problem);
    }
    result.stopped = Some(ImportStop { line, problem: problem.into_document() });
    Ok(())
}

/// Whether the import goes on after this error, because the item is at fault rather than the node.
fn concerns_one_item(problem: &Problem) -> bool {
    matches!(problem.status().as_u16(), 400 | 403 | 404 | 409 | 412 | 413 | 422)
}

/// The core's request, and a message without a reason that locates the item.
fn request(item: Item, query: &ItemsQuery) -> (Message, ItemImport) {
    let traits = item.traits().unwrap_or_default();
    let Item {
        content,
        line,
        source,
        method,
        modified,
        former_uid,
        former_id,
        empty,
        unlinked,
        former_fields,
        update_only,
        exported,
        status,
        list,
        first_source,
        namesakes,
        is_followed: _,
    } = item;

    let sheet = source.clone().unwrap_or_default();
    let context = Box::new(ItemContext {
        former_id,
        sheet,
        empty,
        unlinked,
        former_fields,
        traits,
        exported,
        update_only,
        status,
        list: list.unwrap_or(0),
        first_source,
        namesakes,
        ..query.context()
    });

    let name = content.get(if query.subject == Subject::Policies { "policy_id" } else { "title" });
    let name = name.and_then(Value::as_str).map(|name| name.chars().take(80).collect());
    let item = match query.subject {
        Subject::Policies => SourceItem::Policy(content),
        Subject::Events => {
            let modified = modified.and_then(|second| Timestamp::from_second(second).ok());
            let method = method.map(|method| method.to_ascii_uppercase());
            let incoming = Incoming { event: content, method, modified };
            SourceItem::Event {
                incoming,
                former_uid,
                calendar: query.calendar.clone(),
                overwrite: query.overwrite,
            }
        }
    };

    let place = Message { source, line, item: name, reason: String::new(), is_error: false };
    let predictions = Predictions::default();
    (place, ItemImport { item: Box::new(item), dry_run: false, predictions, context })
}

/// Adds one item's outcome to a report. `place` locates the item in the file.
fn count(report: &mut Report, place: &Message, outcome: Outcome<ItemImported>) {
    let Outcome { answer: imported, effects, warnings, .. } = outcome;
    report.effects.append(effects);
    let item = match &imported.outcome {
        SourceOutcome::Missing { label, .. } => Some(label.chars().take(200).collect()),
        _ => place.item.clone(),
    };
    let message = |reason: String| Message { reason, item: item.clone(), ..place.clone() };

    if let [Some(before), after] = imported.standings {
        let was_in_force = before == Standing::InForce;
        let is_in_force = after == Some(Standing::InForce);
        report.into_force += usize::from(!was_in_force && is_in_force);
        report.out_of_force += usize::from(was_in_force && !is_in_force);
    }
    report.former_keys.extend(imported.former_key);
    report.kept += usize::from(imported.kept_edits);
    report.warnings.extend(imported.warnings.into_iter().chain(warnings).map(message));

    match imported.outcome {
        SourceOutcome::Created => report.created += 1,
        SourceOutcome::Unchanged => report.updated += 1,
        SourceOutcome::Skipped => report.skipped += 1,
        SourceOutcome::Missing { is_canceled, is_pending, .. } => {
            report.pending_cancellations += usize::from(is_pending);
            report.canceled += usize::from(is_canceled);
            report.missing.push(message("no longer in the file".into()));
        }
        SourceOutcome::Changed(fields) => {
            report.updated += 1;
            report.changed += 1;
            report.changes.push(message(format!("changes {}", fields.join(", "))));
        }
    }
}
