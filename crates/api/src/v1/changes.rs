//! Lists changes without their content. `stream` follows them live.

use axum::Json;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_model::Appended;
use fasti_query::Reader;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::extract::Query;
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::state::AppState;

/// The most changes in a response.
const CHANGES_MAX: usize = 200;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListQuery {
    /// Only changes with a higher number.
    #[serde(default)]
    after: u64,
    /// The maximum number of changes, starting at `after`. Without it, only the last 200 changes can be returned.
    #[schemars(range(min = 1, max = CHANGES_MAX))]
    limit: Option<usize>,
}

/// A log entry and the events that it changed.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Change {
    /// The sequence number at this node.
    number: u64,
    entry: EntryHash,
    office: OfficeId,
    /// The time by the office's clock (Unix milliseconds).
    time: i64,
    /// The UIDs of the changed events.
    uids: Vec<String>,
    /// The user, if the office recorded one.
    #[serde(skip_serializing_if = "String::is_empty")]
    person: String,
}

impl From<Appended> for Change {
    fn from(Appended { number, hash, author, time, person, uids }: Appended) -> Self {
        Self { number, entry: hash, office: author, time, uids, person }
    }
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ChangeList {
    /// Oldest first.
    changes: Vec<Change>,
    /// The number of this node's latest change.
    last: u64,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listChanges", "List recent changes")
    .details("Shows who changed which events, without their content. To receive every change, use `/v1/stream`.");

pub(crate) async fn list(
    app: AppState,
    Query(query): Query<ListQuery>,
) -> Result<Json<ChangeList>, Problem> {
    let last = app.handle.services().storage.last_change();
    // Each node numbers its own changes. A higher number came from another node, and is ignored.
    let after = if query.after <= last { query.after } else { 0 };
    let limit = Paging::new(query.limit, None).limit(CHANGES_MAX)?;

    let read = move |reader: Reader<'_>| {
        let first =
            if limit.is_some() { 0 } else { reader.number_before(last, CHANGES_MAX as u64)? };
        Ok::<_, Problem>(reader.changes(after.max(first), limit.unwrap_or(CHANGES_MAX))?)
    };
    let page = app.handle.read(read).await?;
    let changes = page.items.into_iter().map(Change::from).collect();
    Ok(Json(ChangeList { changes, last, next: Next::at(page.next) }))
}
