//! Erases events at all offices, and reports the progress.
//!
//! An erasure hides events at once. Their data is destroyed after every writing office has acknowledged it, and leaves the
//! database file with the next compaction.

use std::collections::BTreeSet;

use axum::{Extension, Json};
use fasti_base::ids::EntryHash;
use fasti_base::warning::{Warning, WarningKind, WarningListsIfAny};
use fasti_model::command::{
    DescribeErasures, Erase, ErasurePlan, ErasureView, HistoryErasureWarnings, Outcome,
    PersonErasureView, PersonErasures, PlanErasure, StatusWithoutConflicts, Subscriptions,
    WriteOptions,
};
use fasti_model::lists::ListErasures;
use fasti_model::systems::{Target, TargetKind};
use fasti_policy::Effects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::guard::audit::{self, Did};
use crate::http::json::JsonBody;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging, time_key};
use crate::http::problem::Problem;
use crate::http::response::{Accepted, responses};
use crate::state::AppState;
use crate::v1::effects::Mode;
use crate::v1::idempotency::KeyHeader;

/// Erasures per request to the core. Writes run between requests.
const DESCRIBED_AT_ONCE: usize = 16;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EraseEventsBody {
    /// The UIDs of 1 to 256 events.
    #[schemars(with = "Vec<String>", length(min = 1))]
    pub(super) events: BTreeSet<String>,
    /// Erase only the history and the approvals, and keep the current state.
    #[serde(default)]
    pub(super) keep_present: bool,
    /// Return the plan and change nothing.
    #[serde(default)]
    dry_run: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ErasureList {
    /// Erasures of events, oldest first.
    erasures: Vec<Listed<ErasureView>>,
    /// Erasures of people. All of them are on the first page; `/v1/erasures/people` pages them.
    people: Vec<Listed<PersonErasureView>>,
    #[serde(flatten)]
    next: Next,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PersonErasureList {
    people: Vec<Listed<PersonErasureView>>,
    #[serde(flatten)]
    next: Next,
}

/// An erasure and its progress.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Listed{T}")]
struct Listed<T> {
    #[serde(flatten)]
    erasure: T,
    /// The number of shared events that remain, and lost only their history.
    history_only: u64,
    /// Whether this node has deleted the data, but not yet rewritten its database file without it.
    awaits_compaction: bool,
}

/// An erasure or its plan.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "{T}WithWarnings")]
pub(crate) struct WithWarnings<T> {
    #[serde(flatten)]
    result: T,
    #[serde(flatten)]
    effects: Effects,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
}

impl<T> WithWarnings<T> {
    fn new<A>(result: T, outcome: &mut Outcome<A>, mut warnings: Vec<Warning>) -> Json<Self> {
        warnings.append(&mut outcome.warnings);
        Json(Self { result, effects: std::mem::take(&mut outcome.effects), warnings })
    }
}

responses! {
    pub(crate) enum EraseResponse {
        Plan(Json<WithWarnings<ErasurePlan>>),
        Started(Accepted<Json<WithWarnings<ErasureView>>>),
    }
}

pub(crate) const LIST: Doc = Doc::new("listErasures", "List erasures and their progress");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<ErasureList>, Problem> {
    let page = app.handle.page(ListErasures::new(paging.range()?)).await?;
    let people = if paging.is_first() { app.handle.ask(PersonErasures).await? } else { Vec::new() };
    let erasures = with_details(&app, page.items, |erasure| erasure.by.entry).await?;
    let people = with_details(&app, people, |request| request.by.entry).await?;
    Ok(Json(ErasureList { erasures, people, next: Next::after_key(page.next) }))
}

pub(crate) const PEOPLE: Doc = Doc::new("listPersonErasures", "List erasures of people");

pub(crate) async fn people(
    app: AppState,
    paging: Paging,
) -> Result<Json<PersonErasureList>, Problem> {
    let all = app.handle.ask(PersonErasures).await?;
    let (people, next) = paging.page(all, |item| time_key(item.by.time, item.by.entry))?;
    let people = with_details(&app, people, |request| request.by.entry).await?;
    Ok(Json(PersonErasureList { people, next }))
}

pub(crate) const ADD: Doc = Doc::new("eraseEvents", "Erase events at every office")
    .details(
        "Requires an admin's node. Each office hides the events when it receives the erasure, and external systems get \
         cancellations. The data is destroyed once every writing office has acknowledged it. Later edits are not affected. \
         Erasing a history needs a confirmation if it takes a policy out of force, or discards a pending change or a conflict.",
    )
    .outcomes(&[(200, "A dry run's summary. `POST /v1/erasures/plan` lists every event."), (202, "The events are hidden at this node.")]).errors(&[404, 409]);

pub(crate) async fn add(
    app: AppState,
    header: KeyHeader,
    JsonBody(body): JsonBody<EraseEventsBody>,
) -> (Extension<Did>, Result<EraseResponse, Problem>) {
    let EraseEventsBody { events: uids, keep_present: keep, dry_run } = body;
    let scope = if keep { "the history of events" } else { "events" };
    let listed = audit::uids(&Vec::from_iter(uids.iter().cloned()));
    // Failed attempts are audited too.
    let failed = |action: &str, problem: Problem| {
        (audit::attempted(&format!("{action} {scope} {listed}"), problem.detail()), Err(problem))
    };

    let warnings = if keep { subscription_warnings(&app).await } else { Ok(Vec::new()) };
    let warnings = match warnings {
        Ok(warnings) => warnings,
        Err(problem) => return failed("erase", problem),
    };

    let request = Erase { uids, keep };
    if dry_run {
        return match preview(&app, request, warnings).await {
            Ok(response) => (audit::did(format!("previewed an erasure of {listed}")), Ok(response)),
            Err(problem) => failed("preview the erasure of", problem),
        };
    }

    let done = format!("erased {scope}: {}", json!(request.uids));
    match start(&app, &header, request, warnings).await {
        Ok(response) => (audit::did(done), Ok(response)),
        Err(problem) => failed("erase", problem),
    }
}

/// The plan of a confirmed erasure. Its warnings have the effects that need the confirmation.
async fn preview(
    app: &AppState,
    request: Erase,
    mut warnings: Vec<Warning>,
) -> Result<EraseResponse, Problem> {
    let plan = app.handle.ask(PlanErasure { uids: request.uids.clone() }).await?;
    if request.keep {
        let losses = app.handle.ask(HistoryErasureWarnings { uids: request.uids.clone() }).await?;
        warnings.splice(..0, losses);
    }

    let mut outcome = Mode { dry_run: true }.write(app, request, WriteOptions::confirmed()).await?;
    Ok(EraseResponse::Plan(WithWarnings::new(plan, &mut outcome, warnings)))
}

async fn start(
    app: &AppState,
    header: &KeyHeader,
    request: Erase,
    warnings: Vec<Warning>,
) -> Result<EraseResponse, Problem> {
    let key = header.key(&json!([request.uids, request.keep]));
    let options = WriteOptions { key, ..WriteOptions::default() };
    let mut outcome = Mode { dry_run: false }.write(app, request, options).await?;
    let erasure = outcome.answer.clone();
    Ok(EraseResponse::Started(Accepted(WithWarnings::new(erasure, &mut outcome, warnings))))
}

/// Names the subscriptions of all offices that keep their state for an event that outlives its erasure.
pub(super) async fn subscription_warnings(app: &AppState) -> Result<Vec<Warning>, Problem> {
    let mut feeds = Vec::new();
    let mut mail = Vec::new();
    for own in app.handle.ask(Subscriptions).await? {
        let target = Target { url: own.url, options: own.options };
        match target.kind() {
            Some(TargetKind::Feed) => feeds.push(format!("{:?}", own.name)),
            Some(TargetKind::Mail) => mail.push(format!("{:?}", own.name)),
            _ => {}
        }
    }

    let status = app.handle.ask(StatusWithoutConflicts).await?;
    for system in status.systems.iter().filter(|system| system.office != status.office) {
        let name = format!("{:?} at {}", system.name, system.office_name);
        // Other offices report only the scheme, so their HTTP feeds look like webhooks, and are not named.
        match TargetKind::from_scheme(&format!("{}:", system.kind)) {
            Some(TargetKind::Feed) => feeds.push(name),
            Some(TargetKind::Mail) => mail.push(name),
            _ => {}
        }
    }

    let feed_keeps = "a feed subscription keeps the text that it imported";
    let mail_keeps =
        "a mail subscription keeps the addresses of the organizer and the invited guests";
    let mut warnings = Vec::new();
    warnings.extend(kept_data_warning(feed_keeps, feeds));
    warnings.extend(kept_data_warning(mail_keeps, mail));
    Ok(warnings)
}

fn kept_data_warning(kept: &str, mut names: Vec<String>) -> Option<Warning> {
    const NAMED_MAX: usize = 20;
    if names.is_empty() {
        return None;
    }

    let more = if names.len() > NAMED_MAX { " and more" } else { "" };
    names.truncate(NAMED_MAX);
    Some(Warning::new(
        WarningKind::Coverage,
        format!(
            "{kept} until the whole event is erased or the subscription is removed: {}{more}",
            names.join(", ")
        ),
    ))
}

/// Adds each erasure's progress at this node. `entry` returns the log entry that started an erasure.
async fn with_details<T>(
    app: &AppState,
    erasures: Vec<T>,
    entry: fn(&T) -> EntryHash,
) -> Result<Vec<Listed<T>>, Problem> {
    let entries: Vec<EntryHash> = erasures.iter().map(entry).collect();
    let mut details = Vec::new();
    for batch in entries.chunks(DESCRIBED_AT_ONCE) {
        details.extend(app.handle.ask(DescribeErasures { entries: batch.to_vec() }).await?);
    }

    let node = app.node.clone();
    let compacted = app.node.aside(move || node.services().health.compacted()).await?;
    let listed = erasures.into_iter().zip(details).map(|(erasure, details)| Listed {
        erasure,
        history_only: details.history_only,
        awaits_compaction: compacted.is_some_and(|compacted| compacted < details.destroyed),
    });
    Ok(listed.collect())
}
