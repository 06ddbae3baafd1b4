//! Resources, such as rooms and vehicles, and their bookings.
//!
//! A resource is *owned* by one office, which alone grants its bookings, so that a partition cannot double-book it. A *booking*
//! reserves it for an event. These routes parse requests and page the answers; the rules are in the core.

use axum::Json;
use fasti_base::error::Object;
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_base::warning::{Warning, WarningListsIfAny};
use fasti_booking::BookingState;
use fasti_model::command::{
    Availability, AvailabilityView, BookRequest, BookingView, BookingsQuery, CancelBooking,
    EditResource, EventText, Free, FreeView, NewResource, Outcome, OwnKeys, ResourceEdit,
    ResourceView, ResourceZones, WriteOptions,
};
use fasti_model::lists::{ListBookings, Page};
use fasti_replication::bodies::resource::{
    BUFFER_MAX, CAPACITY_MAX, Description, ResourceKind, Terms,
};
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::extract::{Id, Query};
use crate::http::json::JsonObject;
use crate::http::operation::Doc;
use crate::http::paging::{LIMIT_MAX, Next, Paging};
use crate::http::problem::{Problem, invalid};
use crate::http::response::{Created, Rendered};
use crate::resources::Listed;
use crate::state::AppState;
use crate::v1::effects::Mode;
use crate::v1::events::random_uid;
use crate::v1::idempotency::Idempotent;

/// The most bookings in a page.
const BOOKINGS: usize = 1000;

const RESOURCE: &str = "The resource's name or ID.";

/// A new resource. By default it is a room with capacity 1 and no buffers, owned by this office.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddResourceBody {
    /// 1 to 200 bytes without control characters.
    #[schemars(length(min = 1, max = 200))]
    name: String,
    kind: Option<ResourceKind>,
    /// The maximum number of simultaneous bookings.
    #[schemars(range(min = 1, max = CAPACITY_MAX))]
    capacity: Option<u32>,
    /// The buffer before each booking, in seconds.
    #[schemars(range(max = BUFFER_MAX))]
    before_s: Option<u32>,
    /// The buffer after each booking, in seconds.
    #[schemars(range(max = BUFFER_MAX))]
    after_s: Option<u32>,
    /// The office that grants its bookings.
    #[schemars(with = "Option<OfficeId>")]
    owner: Option<String>,
}

/// Changes to a resource. Absent fields keep their values.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EditResourceBody {
    /// 1 to 200 bytes without control characters.
    #[schemars(length(min = 1, max = 200))]
    name: Option<String>,
    kind: Option<ResourceKind>,
    /// The maximum number of simultaneous bookings.
    #[schemars(range(min = 1, max = CAPACITY_MAX))]
    capacity: Option<u32>,
    /// The buffer before each booking, in seconds.
    #[schemars(range(max = BUFFER_MAX))]
    before_s: Option<u32>,
    /// The buffer after each booking, in seconds.
    #[schemars(range(max = BUFFER_MAX))]
    after_s: Option<u32>,
    /// The office that grants its bookings.
    #[schemars(with = "Option<OfficeId>")]
    owner: Option<String>,
    /// Whether it is out of use. It then keeps its bookings, and grants no more.
    retired: Option<bool>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Span {
    #[schemars(extend("format" = "date-time"))]
    from: String,
    #[schemars(extend("format" = "date-time"))]
    to: String,
    /// The maximum number of free times. The default is all of them.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListQuery {
    /// Only bookings of this resource, by name or ID.
    resource: Option<String>,
    /// Only bookings of this event.
    uid: Option<String>,
    /// Only bookings that end after this time.
    #[schemars(extend("format" = "date-time"))]
    from: Option<String>,
    /// Only bookings that start before this time.
    #[schemars(extend("format" = "date-time"))]
    to: Option<String>,
    /// Only bookings in this state.
    state: Option<BookingState>,
    /// Omit the rooms in which only other offices hold a policy's meeting, as this office's calendars do.
    #[serde(default)]
    here: bool,
    /// The maximum number of bookings.
    #[schemars(range(min = 1, max = BOOKINGS), extend("default" = BOOKINGS))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct BookBody {
    /// The resource's name or ID.
    resource: String,
    /// The event's UID. Without `event`, the event must exist. For a policy's meeting, the policy's ID or UID.
    uid: Option<String>,
    /// An event to write before booking.
    #[schemars(with = "Option<EventText>")]
    event: Option<Object>,
    /// The time zone for an all-day or floating event. The default is that of the event's first booking, or else the
    /// resource's `time_zone`. Without any, a new booking is refused.
    zone: Option<String>,
}

/// Parses the ID of the office that is to own a resource.
fn owner(text: Option<String>) -> Result<Option<OfficeId>, Problem> {
    let Some(text) = text else { return Ok(None) };
    let mut id = [0; 32];
    hex::decode_to_slice(text, &mut id)
        .map_err(|_| invalid("owner", "expected 64 hex digits; see /v1/members"))?;
    Ok(Some(OfficeId(id)))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ResourcesQuery {
    /// With `to`: include each resource's free times in this range.
    #[schemars(extend("format" = "date-time"))]
    from: Option<String>,
    /// The end of that range.
    #[schemars(extend("format" = "date-time"))]
    to: Option<String>,
    /// The maximum number of resources. The default is all of them.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    limit: Option<usize>,
    /// The value of `next` from the previous page.
    after: Option<String>,
}

/// A room, person or vehicle that can be booked.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Resource {
    #[serde(flatten)]
    resource: ResourceView,
    /// Whether this office owns it.
    local: bool,
    /// The IANA time zone of its office, in which all-day and floating events book it. Absent if the office has announced none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    time_zone: Option<String>,
    /// Its free times, if a range was requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<FreeView>")]
    free: Option<Vec<FreeView>>,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ResourceList {
    /// This office's first, and then by owner and name.
    resources: Vec<Resource>,
    #[serde(flatten)]
    next: Next,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct FreeTimes {
    resource: ResourceId,
    free: Vec<FreeView>,
    #[serde(flatten)]
    next: Next,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct BookingPage {
    /// Sorted by resource and time.
    bookings: Vec<BookingView>,
    /// Whether the limit cut off further bookings.
    more: bool,
    /// With `more`: the value of `after` for the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    next: Option<String>,
}

/// An event's bookings after a change.
#[derive(Serialize, JsonSchema)]
pub(crate) struct BookingList {
    bookings: Vec<BookingView>,
    #[serde(flatten, with = "WarningListsIfAny")]
    warnings: Vec<Warning>,
    /// Whether nothing was changed. Then the IDs of new bookings mean nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    dry_run: bool,
}

pub(crate) const RESOURCES: Doc =
    Doc::new("listResources", "List rooms, people and vehicles").errors(&[422]);

pub(crate) async fn resources(
    app: AppState,
    Query(query): Query<ResourcesQuery>,
) -> Result<Json<ResourceList>, Problem> {
    let paging = Paging::new(query.limit, query.after.clone());
    let range = match query {
        ResourcesQuery { from: None, to: None, .. } => None,
        ResourcesQuery { from: Some(from), to: Some(to), .. } => {
            Some((moment("from", &from)?, moment("to", &to)?))
        }
        _ => return Err(Problem::malformed("from and to must be used together")),
    };

    let mut zones = app.handle.ask(ResourceZones {}).await?;
    let mut resources = Vec::new();
    let (page, next) = paging.page(crate::resources::all(&app.handle).await?, Listed::key)?;

    for Listed { view: resource, is_local } in page {
        let free = match range {
            None => None,
            Some((from, to)) => {
                let resource = resource.id.to_string();
                let (_, free) = app.handle.ask(Free { resource, from, to }).await?;
                Some(free)
            }
        };
        let time_zone = zones.remove(&resource.id);
        resources.push(Resource {
            resource,
            local: is_local,
            time_zone,
            free,
            warnings: Vec::new(),
        });
    }
    Ok(Json(ResourceList { resources, next }))
}

pub(crate) const ADD: Doc = Doc::new("addResource", "Add a resource").errors(&[404]);

pub(crate) async fn add(
    app: AppState,
    Idempotent(key, wanted): Idempotent<AddResourceBody>,
) -> Result<Created<Json<Resource>>, Problem> {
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
    let resource = app.handle.ask_once(new, key).await?;
    Ok(Created(Json(described(&app, resource).await?)))
}

pub(crate) const EDIT: Doc = Doc::new("editResource", "Edit, retire or transfer a resource")
    .details(
        "Only the owner can edit a resource. Capacity and buffers apply to later bookings. Earlier ones that exceed a lower \
         capacity are labeled. Changing the owner takes an operator at the current owner or at an admin office.",
    )
    .path(RESOURCE).errors(&[404, 409]);

pub(crate) async fn edit(
    app: AppState,
    Id(resource): Id,
    JsonObject(wanted): JsonObject<EditResourceBody>,
) -> Result<Json<Resource>, Problem> {
    let edit = ResourceEdit {
        name: wanted.name,
        kind: wanted.kind,
        capacity: wanted.capacity,
        before: wanted.before_s,
        after: wanted.after_s,
        retired: wanted.retired,
        owner: owner(wanted.owner)?,
    };
    let request = EditResource { resource, edit };
    let Outcome { answer: resource, warnings, .. } =
        app.handle.write(request, WriteOptions::default()).await?;
    Ok(Json(Resource { warnings, ..described(&app, resource).await? }))
}

async fn described(app: &AppState, resource: ResourceView) -> Result<Resource, Problem> {
    let local = app.handle.ask(OwnKeys).await?.contains(&resource.owner.office);
    let time_zone = app.handle.ask(ResourceZones {}).await?.remove(&resource.id);
    Ok(Resource { resource, local, time_zone, free: None, warnings: Vec::new() })
}

/// Parses the parameter `name` as a timestamp, and returns Unix seconds.
fn moment(name: &str, text: &str) -> Result<i64, Problem> {
    let at: Timestamp = text.parse().map_err(|_| {
        Problem::malformed(format!("{name} must be a timestamp such as 2024-04-01T09:00:00Z"))
    })?;
    Ok(at.as_second())
}

pub(crate) const FREE: Doc =
    Doc::new("freeTimes", "List a resource's free times").path(RESOURCE).errors(&[404, 409, 422]);

pub(crate) async fn free(
    app: AppState,
    Id(resource): Id,
    Query(Span { from, to, limit, after }): Query<Span>,
) -> Result<Json<FreeTimes>, Problem> {
    let from = moment("from", &from)?;
    let to = moment("to", &to)?;
    let (resource, free) = app.handle.ask(Free { resource, from, to }).await?;
    let (free, next) = Paging::new(limit, after).page(free, |free| free.start.clone())?;
    Ok(Json(FreeTimes { resource, free, next }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AvailabilityBody {
    /// The event. Only its times and its recurrence matter.
    #[schemars(with = "EventText")]
    event: Object,
    /// Its UID, if it exists. Its own use of a resource is then no obstacle.
    uid: Option<String>,
    /// Only this resource, by name or ID. The default is all.
    resource: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct AvailabilityList {
    /// This office's first, and then by owner and name.
    resources: Vec<AvailabilityView>,
}

pub(crate) const AVAILABILITY: Doc = Doc::new(
    "checkAvailability",
    "Find the occurrences of an event for which resources are taken",
)
.details("Writes nothing. Like a booking, it checks up to 4,000 upcoming occurrences in 20 years.")
.errors(&[404, 409, 422]);

pub(crate) async fn availability(
    app: AppState,
    JsonObject(AvailabilityBody { event, uid, resource }): JsonObject<AvailabilityBody>,
) -> Result<Json<AvailabilityList>, Problem> {
    let wanted = match resource {
        Some(resource) => vec![resource],
        None => {
            let all = crate::resources::all(&app.handle).await?;
            all.iter().map(|listed| listed.view.id.to_string()).collect()
        }
    };

    // Writes can run between two resources.
    let mut resources = Vec::new();
    for resource in wanted {
        let query = Availability { resource, uid: uid.clone(), event: event.clone() };
        resources.push(app.handle.ask(query).await?);
    }
    Ok(Json(AvailabilityList { resources }))
}

pub(crate) const LIST: Doc = Doc::new("listBookings", "List bookings").errors(&[404, 409, 422]);

pub(crate) async fn list(
    app: AppState,
    Query(params): Query<ListQuery>,
) -> Result<Rendered<Json<BookingPage>>, Problem> {
    let limit = params.limit.unwrap_or(BOOKINGS);
    if !(1..=BOOKINGS).contains(&limit) {
        return Err(Problem::malformed(format!("limit must be from 1 to {BOOKINGS}")));
    }

    let query = BookingsQuery {
        resource: params.resource,
        uid: params.uid,
        from: params.from.map(|text| moment("from", &text)).transpose()?,
        to: params.to.map(|text| moment("to", &text)).transpose()?,
        state: params.state,
        here: params.here,
        limit,
        after: params.after,
    };

    let Page { items: bookings, next } = match query.uid {
        Some(_) => app.handle.short_page(ListBookings::new(query)).await?,
        None => app.handle.page(ListBookings::new(query)).await?,
    };
    let more = next.is_some();
    Ok(app.handle.aside(move || Rendered::new(Json(BookingPage { bookings, more, next }))).await?)
}

pub(crate) const BOOK: Doc = Doc::new("book", "Book a resource for an event")
    .details(
        "Books the event's times. For a series, it books up to 1,000 occurrences in the next 400 days. The event's other \
         bookings of this resource are released. With a policy's ID as `uid`, it books this office's own room for the policy's \
         meeting, without changing the policy. If the resource is taken, the request needs a confirmation, and then waits for \
         those times.",
    )
    .errors(&[404, 409]);

pub(crate) async fn book(
    app: AppState,
    mode: Mode,
    Idempotent(key, BookBody { resource, uid, event, zone }): Idempotent<BookBody>,
) -> Result<Created<Json<BookingList>>, Problem> {
    let uid_in_event = event.as_ref().and_then(|event| event.get("uid")?.as_str());
    let uid = match uid.or_else(|| uid_in_event.map(str::to_owned)) {
        Some(uid) => uid,
        None if event.is_some() => random_uid()?,
        None => return Err(invalid("event", "missing: the event to book for, or its uid")),
    };

    let request = BookRequest { resource, uid, event, slots: Vec::new(), zone };
    let options = WriteOptions { key, ..WriteOptions::default() };
    let Outcome { answer: bookings, warnings, .. } = mode.write(&app, request, options).await?;
    Ok(Created(Json(BookingList { bookings, warnings, dry_run: mode.dry_run })))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CancelQuery {
    /// Release only this resource, by name or ID, and keep the event.
    resource: Option<String>,
}

pub(crate) const CANCEL: Doc = Doc::new(
    "cancelBooking",
    "Release an event's bookings and cancel it",
)
.details(
    "For a policy or its meeting, it releases only this office's own rooms, and cancels nothing. Another \
     office's event is not canceled either: it loses the bookings that this office made, and this office's resources.",
)
.errors(&[404, 409]);

pub(crate) async fn cancel(
    app: AppState,
    Id(uid): Id,
    Query(CancelQuery { resource }): Query<CancelQuery>,
) -> Result<Json<BookingList>, Problem> {
    let request = CancelBooking { uid, resource };
    let Outcome { answer: bookings, warnings, .. } =
        app.handle.write(request, WriteOptions::default()).await?;
    Ok(Json(BookingList { bookings, warnings, dry_run: false }))
}
