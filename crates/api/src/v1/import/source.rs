//! Reads what the node remembers of an import's source: its rows and its mapping. Samples of other sources' rows let an
//! import recognize a renamed file.

use std::cmp::Reverse;
use std::sync::Arc;

use axum::Json;
use axum::http::StatusCode;
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::reader::{Finding, Remedy};
use fasti_import::{Mapping, Message, OtherSource, Subject};
use fasti_model::command::{ImportSource, ItemContext, ItemImport, Predictions, SourceItem};
use fasti_query::Reader;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::extract::Query;
use crate::http::operation::Doc;
use crate::http::paging::{LIMIT_MAX, Paging};
use crate::http::problem::Problem;
use crate::state::AppState;

/// The latest sources that a file is compared with.
const SOURCES_MAX: usize = 500;
/// The private rows that it is compared with: those of its own source, and then those of the latest others.
const PRIVATE_ROWS_MAX: usize = 20_000;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SourceQuery {
    /// The kind of the items.
    subject: Subject,
    /// The list's name.
    source: String,
    /// The calendar that it is imported into.
    calendar: Option<String>,
    /// The user whom it is imported for.
    owner: Option<String>,
    /// The maximum number of rows.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The previous page's `next`.
    after: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ImportSourcePage {
    /// The remembered choices. The first page adds samples of this source and of the others.
    pub(super) mapping: Mapping,
    /// Each row's UID or policy ID, and its sheet, as the first 20 hex digits of their SHA-256. A third text identifies an event without a UID.
    #[schemars(with = "Vec<Vec<String>>")]
    pub(super) rows: Vec<[String; 3]>,
    /// The start of the next page.
    pub(super) next: Option<String>,
}

pub(crate) const SOURCE: Doc =
    Doc::new("getImportSource", "Get the rows and mapping of earlier imports")
        .details("For clients that read files themselves. An unknown source has no rows.")
        .errors(&[422]);

pub(crate) async fn source(
    app: AppState,
    Query(query): Query<SourceQuery>,
) -> Result<Json<ImportSourcePage>, Problem> {
    let SourceQuery { subject, source: name, mut calendar, owner, limit, after } = query;
    resolve_calendar(&app, &mut calendar).await?;
    let limit = Paging::new(limit, None).limit(LIMIT_MAX)?;

    let source = ImportSource { name, calendar, has_policies: subject == Subject::Policies };
    let mut context = ItemContext { source, owner, ..ItemContext::default() };
    context.owner = resolve_owner(&app, &context).await?;
    Ok(Json(page(&app, context, after.unwrap_or_default(), limit).await?))
}

/// A source's mapping, and the page of its rows that starts at `from`.
pub(super) async fn page(
    app: &AppState,
    context: ItemContext,
    from: String,
    limit: Option<usize>,
) -> Result<ImportSourcePage, Problem> {
    let is_first = from.is_empty();
    let has_name = !context.source.name.is_empty();
    let page = stored_page(app, context.clone(), from, limit).await?;
    let mut mapping: Mapping =
        page.mapping.and_then(|json| serde_json::from_str(&json).ok()).unwrap_or_default();
    mapping.other_sources.clear();

    let user = user(app, &context);
    let calendar = context.source.calendar.clone();
    let read = move |reader: Reader<'_>| match is_first {
        true => reader
            .import_samples(&context.source, &user)
            .map_err(fasti_base::error::CommandError::from),
        false => Ok(Vec::new()),
    };
    for sample in app.handle.read(read).await? {
        match sample.mapping {
            Some(json) => {
                let mut other = OtherSource::new(&json, sample.rows, calendar.as_deref());
                other.private_rows = sample.private_rows;
                mapping.other_sources.push(other);
            }
            // The sample without a mapping is this source's own.
            None => {
                mapping.sample = sample.rows;
                mapping.private_rows = sample.private_rows;
            }
        }
    }
    mapping.other_sources.sort_by_cached_key(|other| Reverse(other.to_mapping().sequence));
    mapping.other_sources.truncate(SOURCES_MAX);
    limit_private_rows(&mut mapping);

    // Imports without a name have no missing rows, so they only need to tell apart the events without a UID.
    let mut rows = page.rows;
    if !has_name {
        rows.retain(|[.., traits]| !traits.is_empty());
    }
    Ok(ImportSourcePage { mapping, rows, next: page.next })
}

fn limit_private_rows(mapping: &mut Mapping) {
    let of_others = mapping.other_sources.iter_mut().map(|other| &mut other.private_rows);
    let mut remaining = PRIVATE_ROWS_MAX;
    for rows in std::iter::once(&mut mapping.private_rows).chain(of_others) {
        rows.truncate(remaining);
        remaining -= rows.len();
    }
}

/// A warning if an import names no calendar, although an earlier one with this source name did.
pub(super) async fn omitted_calendar(
    app: &AppState,
    context: ItemContext,
) -> Result<Option<Message>, Problem> {
    let page = stored_page(app, context, String::new(), Some(1)).await?;
    let warning = if page.is_continued {
        Finding::warning(
            0,
            "earlier imports of this source named a calendar; new events go there only if you name it again",
        )
    } else if page.is_ambiguous {
        let options = "add --calendar to continue one of them, and to find its missing rows";
        Finding::warning(0, "several calendars have a source with this name")
            .advising(Remedy::Calendar, options)
    } else {
        return Ok(None);
    };
    Ok(Some(Message { code: Some(WarningKind::Name), ..Message::new(None, warning) }))
}

async fn stored_page(
    app: &AppState,
    context: ItemContext,
    from: String,
    limit: Option<usize>,
) -> Result<fasti_model::command::ImportSourcePage, Problem> {
    let user = user(app, &context);
    let read = move |reader: Reader<'_>| {
        reader
            .import_source(&context.source, &user, &from, limit)
            .map_err(fasti_base::error::CommandError::from)
    };
    let page = app.handle.read(read).await?;
    Ok(page)
}

/// The user whose sources are read: the import's owner, or else the caller.
fn user(app: &AppState, context: &ItemContext) -> String {
    context.owner.clone().unwrap_or_else(|| app.handle.viewer.name().to_owned())
}

/// Replaces a calendar's name with its ID. Returns a warning if the user should check the result.
pub(super) async fn resolve_calendar(
    app: &AppState,
    calendar: &mut Option<String>,
) -> Result<Option<Message>, Problem> {
    let Some(name) = calendar else { return Ok(None) };
    let names = crate::v1::calendars::names(app).await?;
    let found = names.destination(name).map_err(|error| {
        Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", error.to_string())
    })?;

    let warning = match found {
        Some(id) => {
            let typed = std::mem::replace(name, id.into());
            names.namesake_warning(&typed)
        }
        // With only the two built-in calendars, a new name is no misspelling.
        None if names.iter().count() <= 2 => None,
        None => names.find(name).err().map(|error| {
            Warning::new(WarningKind::Name, format!("the import adds a calendar: {error}"))
        }),
    };
    Ok(warning.map(Message::warning))
}

/// The owner's author name. Refuses an owner who does not exist, or whom the caller may not name.
pub(super) async fn resolve_owner(
    app: &AppState,
    context: &ItemContext,
) -> Result<Option<String>, Problem> {
    let has_user = context.owner.is_some() || !app.has_node_token();
    if context.is_for_whole_office && has_user {
        return Err(Problem::malformed("whole_office requires the node's token, and no owner"));
    }
    let Some(owner) = &context.owner else { return Ok(None) };

    // The core decides about permissions, so a dry run of an empty mapping tests them.
    let probe = ItemImport {
        item: Arc::new(SourceItem::Mapping(String::new())),
        dry_run: true,
        predictions: Predictions::default(),
        context: Box::new(context.clone()),
    };
    app.handle.ask(probe).await?;

    if let Ok(user) = app.people.current(owner) {
        return Ok(Some(user.account.author().to_owned()));
    }
    let detail = format!("there is no user {owner:?} at this office");
    Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", detail))
}
