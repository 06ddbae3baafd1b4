//! Resources and bookings: rooms, people and vehicles, and who has them when.

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use fasti_core::OfficeId;
use fasti_core::command::{
    BookRequest, BookingState, BookingsQuery, CancelBooking, EditResource, Free, FreeView,
    NewResource, Object, Once, ResourceEdit, ResourceView, Resources,
};
use fasti_core::resource::{Description, ResourceKind, Terms};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::http::body;
use crate::http::extract::{Id, query};
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::v1::events::random_uid;
use crate::v1::idempotency;

/// Bookings in an answer.
const BOOKINGS: usize = 1000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Wanted {
    name: String,
    kind: Option<ResourceKind>,
    capacity: Option<u32>,
    before_s: Option<u32>,
    after_s: Option<u32>,
    owner: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Edit {
    name: Option<String>,
    kind: Option<ResourceKind>,
    capacity: Option<u32>,
    before_s: Option<u32>,
    after_s: Option<u32>,
    owner: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Span {
    from: String,
    to: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ListQuery {
    resource: Option<String>,
    uid: Option<String>,
    from: Option<String>,
    to: Option<String>,
    state: Option<BookingState>,
    limit: Option<usize>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Booking {
    resource: String,
    uid: Option<String>,
    event: Option<Object>,
    zone: Option<String>,
}

/// The office that is to own something.
fn owner(text: Option<String>) -> Result<Option<OfficeId>, Problem> {
    let Some(text) = text else { return Ok(None) };
    let mut id = [0; 32];
    hex::decode_to_slice(text, &mut id)
        .map_err(|_| invalid("owner", "expected 64 hex digits; /v1/members has them"))?;
    Ok(Some(OfficeId(id)))
}

fn invalid(path: &str, problem: &str) -> Problem {
    let (path, problem) = (path.into(), problem.into());
    fasti_core::CommandError::Invalid { path, problem }.into()
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ResourcesQuery {
    from: Option<String>,
    to: Option<String>,
}

#[derive(Serialize)]
struct Listed {
    #[serde(flatten)]
    resource: ResourceView,
    /// When it is free in a range, if one was asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    free: Option<Vec<FreeView>>,
}

pub(crate) async fn resources(
    State(app): State<AppState>,
    uri: Uri,
) -> Result<Json<Value>, Problem> {
    let range = match query::<ResourcesQuery>(&uri)? {
        ResourcesQuery { from: None, to: None } => None,
        ResourcesQuery { from: Some(from), to: Some(to) } => {
            Some((moment("from", &from)?, moment("to", &to)?))
        }
        _ => return Err(Problem::malformed("from and to go together")),
    };
    let mut resources = Vec::new();
    for resource in app.handle.ask(Resources).await? {
        let free = match range {
            None => None,
            Some((from, to)) => {
                let resource = resource.id.to_string();
                Some(app.handle.ask(Free { resource, from, to }).await?.1)
            }
        };
        resources.push(Listed { resource, free });
    }
    Ok(Json(json!({ "resources": resources })))
}

pub(crate) async fn add(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<(StatusCode, Json<ResourceView>), Problem> {
    let (key, wanted): (_, Wanted) = idempotency::parsed(&headers, "/v1/resources", body).await?;
    let terms = Terms {
        capacity: wanted.capacity.unwrap_or(1),
        before: wanted.before_s.unwrap_or(0),
        after: wanted.after_s.unwrap_or(0),
    };
    let kind = wanted.kind.unwrap_or(ResourceKind::Room);
    let new = NewResource {
        description: Description { name: wanted.name, kind, terms },
        owner: owner(wanted.owner)?,
    };
    Ok((StatusCode::CREATED, Json(app.handle.ask(Once { key, request: new }).await?)))
}

pub(crate) async fn edit(
    State(app): State<AppState>,
    Id(resource): Id,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<ResourceView>, Problem> {
    let wanted: Edit = body::parsed(&headers, body).await?;
    let edit = ResourceEdit {
        name: wanted.name,
        kind: wanted.kind,
        capacity: wanted.capacity,
        before: wanted.before_s,
        after: wanted.after_s,
        owner: owner(wanted.owner)?,
    };
    Ok(Json(app.handle.ask(EditResource { resource, edit }).await?))
}

/// A moment: seconds since 1970.
fn moment(name: &str, text: &str) -> Result<i64, Problem> {
    let at: Timestamp = text.parse().map_err(|_| {
        Problem::malformed(format!("{name} is a moment such as 2024-04-01T09:00:00Z"))
    })?;
    Ok(at.as_second())
}

pub(crate) async fn free(
    State(app): State<AppState>,
    Id(resource): Id,
    uri: Uri,
) -> Result<Json<Value>, Problem> {
    let Span { from, to } = query(&uri)?;
    let (from, to) = (moment("from", &from)?, moment("to", &to)?);
    let (resource, free) = app.handle.ask(Free { resource, from, to }).await?;
    Ok(Json(json!({ "resource": resource, "free": free })))
}

pub(crate) async fn list(State(app): State<AppState>, uri: Uri) -> Result<Json<Value>, Problem> {
    let asked: ListQuery = query(&uri)?;
    let limit = asked.limit.unwrap_or(BOOKINGS);
    if !(1..=BOOKINGS).contains(&limit) {
        return Err(Problem::malformed(format!("limit is a number from 1 to {BOOKINGS}")));
    }
    let moment = |name: &str, text: Option<String>| text.map(|it| moment(name, &it)).transpose();
    let query = BookingsQuery {
        resource: asked.resource,
        uid: asked.uid,
        from: moment("from", asked.from)?,
        to: moment("to", asked.to)?,
        state: asked.state,
        limit,
    };
    let (bookings, more) = app.handle.ask(query).await?;
    Ok(Json(json!({ "bookings": bookings, "more": more })))
}

/// Books a resource for an event: the times are the event's.
pub(crate) async fn book(
    State(app): State<AppState>,
    headers: HeaderMap,
    body: Body,
) -> Result<(StatusCode, Json<Value>), Problem> {
    let (key, Booking { resource, uid, event, zone }) =
        idempotency::parsed(&headers, "/v1/bookings", body).await?;
    let said = event.as_ref().and_then(|event| event.get("uid")?.as_str());
    let uid = match uid.or_else(|| said.map(str::to_owned)) {
        Some(uid) => uid,
        None if event.is_some() => random_uid()?,
        None => return Err(invalid("event", "missing: the event to book for, or its uid")),
    };
    let request =
        Once { key, request: BookRequest { resource, uid, event, slots: Vec::new(), zone } };
    Ok((StatusCode::CREATED, Json(json!({ "bookings": app.handle.ask(request).await? }))))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CancelQuery {
    resource: Option<String>,
}

/// Gives up all that an event has booked, and cancels it; or one resource alone.
pub(crate) async fn cancel(
    State(app): State<AppState>,
    Id(uid): Id,
    uri: Uri,
) -> Result<Json<Value>, Problem> {
    let CancelQuery { resource } = query(&uri)?;
    Ok(Json(json!({ "bookings": app.handle.ask(CancelBooking { uid, resource }).await? })))
}
