//! Imports events and policies from files: iCalendar, CSV, xlsx and zip.
//!
//! `fasti-import` reads a file's events or rows into items. This module sends them to the core in batches, and adds up the
//! results in a report. A client can also read a file itself, send its [`items`], and then call [`finish`].
//!
//! If the import names a source, the node remembers its rows and its mapping. A remembered row that is missing from a later
//! file can be canceled.
//!
//! This file has the routes. `file` reads an upload, `write` sends its items to the core, `source` reads what the node
//! remembers, and `confirmation` refuses an import for the effects that it does not name.

mod bodies;
mod confirmation;
mod file;
mod preview;
mod queries;
mod source;
mod write;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use fasti_base::error::CommandError;
use fasti_base::warning::{Warning, WarningKind};
use fasti_import::{Item, Mapping, Message, Report, Subject};
use fasti_model::command::{
    ItemImport, ItemImported, Outcome, Predictions, ReasonOutcome, SourceItem, SourceOutcome,
    WriteOptions,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::bodies::{File, Items};
use self::file::import_file;
use self::preview::Bases;
use self::queries::{FileQuery, ItemsQuery};
pub(crate) use self::source::{SOURCE, source};
use self::write::{count, note_unconfirmed, write};
use crate::http::conditions::Precondition;
use crate::http::extract::Query;
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::problem::{Problem, ProblemDocument};
use crate::http::response::{MultiStatus, responses};
use crate::state::AppState;
use crate::v1::effects::{Mode, Write};

/// The items that the core is given at a time. Other requests wait behind them.
const BATCH: usize = 200;

const OUTCOMES: &[(u16, &str)] = &[
    (200, "Every item was tried. Check `problems` and `warnings`."),
    (207, "The import stopped partway. Repeating it is safe."),
];

#[derive(Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ImportFinish {
    /// The choices for the source to remember.
    mapping: Option<Mapping>,
    /// The keys of the source's rows that the file no longer has. An exported row is the JSON `[policy ID, day or null]`.
    #[serde(default)]
    missing: Vec<String>,
    /// The number of items that the file has. Canceling many in comparison needs a confirmation.
    #[serde(default)]
    found: usize,
}

#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct ImportResult {
    #[serde(flatten)]
    report: Report,
    /// Present if the node failed partway.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ImportStop")]
    stopped: Option<ImportStop>,
    /// For a preview. With it in `If-Match`, the import gets 412 if its result would differ, or an event that it changes was edited since.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    etag: Option<String>,
    #[serde(skip)]
    bases: Bases,
    /// The rows of a dry run that would change a policy. They decide the effects of removing a missing row.
    #[serde(skip)]
    predicted: Vec<ItemImport>,
    /// Whether the query's reason was recorded: the highest outcome of all items.
    #[serde(skip)]
    reason: Option<ReasonOutcome>,
}

/// The core's response to one item.
struct ItemResult {
    /// In a dry run, the result that the item has once it is confirmed.
    outcome: Result<Outcome<ItemImported>, CommandError>,
    /// The effects for which it needs a confirmation.
    unconfirmed: Vec<Warning>,
}

impl ImportResult {
    /// Sends requests with the query's reason.
    async fn send(
        &mut self,
        app: &AppState,
        query: &ItemsQuery,
        requests: Vec<ItemImport>,
    ) -> Result<Vec<ItemResult>, Problem> {
        let mode = Mode { dry_run: query.dry_run };
        let reason = query.reason()?;
        let writes = |requests: Vec<ItemImport>, confirm| {
            let options = WriteOptions { confirm, ..reason.clone().into() };
            requests
                .into_iter()
                .map(|request| Write { request, options: options.clone() })
                .collect()
        };

        let copies = if query.dry_run { requests.clone() } else { Vec::new() };
        let mut outcomes = mode.write_all(app, writes(requests, false)).await;
        let unconfirmed: Vec<Vec<Warning>> = outcomes.iter().map(effects_to_confirm).collect();
        if query.dry_run && unconfirmed.iter().any(|effects| !effects.is_empty()) {
            outcomes = mode.write_all(app, writes(copies, true)).await;
        }

        for outcome in outcomes.iter().flatten() {
            self.reason = self.reason.max(outcome.reason);
        }
        let results = outcomes.into_iter().zip(unconfirmed);
        Ok(results.map(|(outcome, unconfirmed)| ItemResult { outcome, unconfirmed }).collect())
    }

    /// Adds one warning for all items if the query's reason was not recorded.
    fn warn_of_reason(&mut self) {
        if let Some(warning) = self.reason.and_then(ReasonOutcome::warning) {
            self.report.warnings.push(Message::warning(warning));
        }
    }

    /// The same for a request with part of a file. Only a whole file shows that the reason changed nothing.
    fn warn_of_reason_in_part(&mut self) {
        if self.reason != Some(ReasonOutcome::Unchanged) {
            self.warn_of_reason();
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
    Precondition(condition): Precondition,
    file: File,
) -> Result<ImportResponse, Problem> {
    import_file(&app, file, Subject::Events, query, &condition).await
}

pub(crate) const POLICIES: Doc = Doc::new("importPolicies", "Import policies from a spreadsheet")
    .details("Reads CSV or xlsx with the columns `policy_id`, `title`, `start_date` and `end_date`. Other columns become payload fields.")
    .outcomes(OUTCOMES);

pub(crate) async fn policies(
    app: AppState,
    Query(query): Query<FileQuery>,
    Precondition(condition): Precondition,
    file: File,
) -> Result<ImportResponse, Problem> {
    import_file(&app, file, Subject::Policies, query, &condition).await
}

pub(crate) const ITEMS: Doc = Doc::new("importItems", "Import items that the client read from a file")
    .details("Merges items as the file routes do. The command line uses it to import large files in batches. A dry run needs all items about one UID in the same request. An item that needs a confirmation is refused by itself, and listed in `unconfirmed`.")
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

    result.warn_of_reason_in_part();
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
    // Mirrors `mapping_item`, which replaces the name and drops the samples.
    let is_stored = |name: &str, value: &Value| match name {
        "name" => value.as_str() == query.source.as_deref(),
        _ => !["sample", "private_rows", "other_sources"].contains(&name),
    };
    if let Some(mapping) = &body.mapping {
        result.report.warnings.extend(ignored(mapping, is_stored));
    }

    if query.cancel_missing && !query.dry_run && !app.handle.is_confirmed {
        let mut trial = ImportResult::default();
        finish_source(&app, body.clone(), &query.as_dry_run(), &mut trial).await?;
        confirmation::require(&trial.report)?;
    }
    finish_source(&app, body, &query, &mut result).await?;
    result.warn_of_reason_in_part();
    Ok(respond(result))
}

fn effects_to_confirm(outcome: &Result<Outcome<ItemImported>, CommandError>) -> Vec<Warning> {
    match outcome {
        Err(CommandError::NeedsConfirmation(effects)) => effects.clone(),
        _ => Vec::new(),
    }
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
            item: Arc::new(item.clone()),
            dry_run: false,
            predictions: Predictions::default(),
            context: Box::new(query.context()),
        }));
        let answers = result.send(app, query, requests).await?;

        let mut report = Report::default();
        for ItemResult { outcome, unconfirmed } in answers.into_iter().skip(result.predicted.len())
        {
            note_unconfirmed(&mut report, &place, unconfirmed);
            match outcome.map_err(Problem::from) {
                Ok(imported) if imported.answer.outcome == SourceOutcome::Unchanged => {}
                Ok(imported) => {
                    result.bases.add(&imported.answer);
                    count(&mut report, &place, imported);
                }
                Err(problem) if !problem.is_temporary() => {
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

    // It comes first, because a refusal lists only some of the effects.
    if query.dry_run
        && !app.handle.is_confirmed
        && let Some(effect) = confirmation::of_cancellations(&result.report, body.found)
    {
        result.report.unconfirmed.insert(0, effect);
    }
    Ok(())
}

/// The item that stores a source's mapping, without the samples that each import adds.
fn mapping_item(mapping: Mapping, query: &ItemsQuery) -> SourceItem {
    let stored = Mapping {
        name: query.source.clone(),
        calendar: query.calendar.clone().or(mapping.calendar),
        sample: Vec::new(),
        private_rows: Vec::new(),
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
    (!names.is_empty()).then(|| Message::warning(Warning::new(WarningKind::Ignored, reason)))
}

/// An error about the whole file, rather than one item.
fn file_message(reason: String) -> Message {
    Message {
        source: None,
        line: 0,
        item: None,
        reason,
        code: None,
        path: None,
        advice: None,
        is_error: true,
    }
}

/// In a dry run, the items about one UID form a group, which is sent in one batch so that each sees the result of the one
/// before. Otherwise each item is its own group.
fn group(items: Vec<Item>, query: &ItemsQuery) -> Vec<Vec<Item>> {
    if !query.dry_run {
        return items.into_iter().map(|item| vec![item]).collect();
    }
    let mut groups: BTreeMap<String, Vec<Item>> = BTreeMap::new();
    for item in items {
        groups.entry(item.group_key(query.subject)).or_default().push(item);
    }
    groups.into_values().collect()
}

fn respond(result: ImportResult) -> ImportResponse {
    match result.stopped {
        None => ImportResponse::Complete(Json(result)),
        Some(_) => ImportResponse::Stopped(MultiStatus(Json(result))),
    }
}
