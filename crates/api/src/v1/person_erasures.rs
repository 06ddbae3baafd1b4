//! Erases a person at every office.

use std::collections::BTreeSet;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use fasti_core::CommandError;
use fasti_core::command::{
    ErasePerson, Erasures, PERSON_EVENTS_AT_ONCE, RequestPersonErasure, Status,
};
use fasti_core::reader::PersonMatches;
use fasti_core::retention::cleanup::PERSON_ERASURE;
use serde::Deserialize;
use serde_json::json;

use crate::guard::audit;
use crate::http::body;
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::v1::records::{check_person, other_offices};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    person: String,
    #[serde(default)]
    void_approvals: BTreeSet<String>,
    #[serde(default)]
    dry_run: bool,
}

pub(crate) async fn add(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let Request { person, void_approvals, dry_run } = body::asked(&headers, body).await?;
    check_person(&person)?;
    let search = app.handle.read(move |reader| Ok::<_, Problem>(reader.find_person(&person)?));
    let PersonMatches { names, uids, other_records } = search.await?;
    let batch = |uids: &[String]| ErasePerson {
        names: names.clone(),
        uids: uids.iter().cloned().collect(),
        void_approvals: void_approvals.clone(),
        dry_run,
    };
    // The empty batch checks the names and the office's role, even if nothing matches.
    let mut plan = app.handle.ask(batch(&[])).await?;
    let earlier: BTreeSet<_> =
        app.handle.ask(Erasures).await?.iter().map(|erasure| erasure.by.entry).collect();
    let uids: Vec<String> = uids.into_iter().collect();
    for uids in uids.chunks(PERSON_EVENTS_AT_ONCE) {
        plan.merge(app.handle.ask(batch(uids)).await?);
    }
    let (offices, active) =
        (other_offices(&app).await?, app.handle.ask(Status).await?.level.active);
    let mut answer = json!({ "names": names, "plan": plan, "other_records": other_records, "other_offices": offices });
    let mut action = format!("erased a person from {} events", plan.erased.count);
    if active < PERSON_ERASURE.level {
        let refusal = CommandError::FeatureInactive { feature: PERSON_ERASURE, active };
        answer["not_requested"] = json!(refusal.to_string());
    } else if !dry_run {
        let request = app.handle.ask(RequestPersonErasure { names }).await?;
        action.push_str(&format!(" and sent request {:?} to all offices", request.by.entry));
        answer["request"] = json!(request);
    }
    if dry_run {
        return Ok((audit::did("previewed the erasure of a person"), Json(answer)).into_response());
    }
    let mut erasures = app.handle.ask(Erasures).await?.into_iter();
    if let Some(erasure) = erasures.rfind(|erasure| !earlier.contains(&erasure.by.entry)) {
        answer["erasure"] = json!(erasure);
    }
    Ok((StatusCode::ACCEPTED, audit::did(action), Json(answer)).into_response())
}
