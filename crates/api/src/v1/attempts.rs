//! Lists the recent delivery attempts of a subscription.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use fasti_model::systems::attempt::AttemptRecord;
use fasti_query::Reader;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::extract::{Id, Query};
use crate::http::operation::Doc;
use crate::http::paging::{LIMIT_MAX, Next, Paging};
use crate::http::problem::Problem;
use crate::listing::text;
use crate::state::AppState;
use crate::v1::subscriptions::{NAME, find};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AttemptQuery {
    /// Only attempts to deliver this event.
    uid: Option<String>,
    /// Only failed and flagged attempts.
    #[serde(default)]
    errors: bool,
    /// The maximum number of items. The default is all of them.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

/// One attempt to deliver an event.
#[derive(Serialize, JsonSchema)]
pub(crate) struct DeliveryAttempt {
    /// The event's UID. Null if the event no longer exists or is hidden from the caller.
    uid: Option<String>,
    /// The event's current title, or its UID if it has none. Null if `uid` is.
    title: Option<String>,
    #[serde(flatten)]
    record: AttemptRecord,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct AttemptList {
    /// Newest first.
    attempts: Vec<DeliveryAttempt>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc =
    Doc::new("listAttempts", "List a subscription's recent delivery attempts")
        .details("The node keeps the last 100 attempts of each status until it restarts.")
        .path(NAME)
        .errors(&[404]);

pub(crate) async fn list(
    app: AppState,
    Id(system): Id,
    Query(AttemptQuery { uid, errors, limit, after }): Query<AttemptQuery>,
) -> Result<Json<AttemptList>, Problem> {
    let subscription = find(&app, system).await?.id;
    let mut records = app.handle.services().targets.attempts(subscription);
    if errors {
        records.retain(|record| record.error.is_some());
    }

    let paging = Paging::new(limit, after);
    app.handle.read(move |reader| visible_page(&reader, records, uid, &paging).map(Json)).await
}

/// One page of the attempts that the caller may see, optionally only those for one event.
fn visible_page(
    reader: &Reader<'_>,
    mut records: Vec<AttemptRecord>,
    only_uid: Option<String>,
    paging: &Paging,
) -> Result<AttemptList, Problem> {
    if let Some(uid) = only_uid {
        let is_visible = visible_title(reader, &uid)?.is_some();
        records.retain(|record| is_visible && record.uid == uid);
    }
    let mut listed = Vec::new();
    for record in records {
        if !reader.hides(&record.uid)? {
            listed.push(record);
        }
    }

    // Inverting the bits reverses the order.
    let newest_first = |record: &AttemptRecord| format!("{:016x}", !record.sequence);
    let (page, next) = paging.page(listed, newest_first)?;

    let uids: BTreeSet<&String> = page.iter().map(|record| &record.uid).collect();
    let mut titles = BTreeMap::new();
    for uid in uids {
        if let Some(title) = visible_title(reader, uid)? {
            titles.insert(uid.clone(), title);
        }
    }

    let attempts = page.into_iter().map(|record| {
        let title = titles.get(&record.uid).cloned();
        DeliveryAttempt { uid: title.is_some().then(|| record.uid.clone()), title, record }
    });
    Ok(AttemptList { attempts: attempts.collect(), next })
}

/// A missing event counts as hidden, because it may have been confidential.
fn visible_title(reader: &Reader<'_>, uid: &str) -> Result<Option<String>, Problem> {
    Ok(reader.event(uid)?.map(|view| text(&view.event, "title").unwrap_or(uid).to_owned()))
}
