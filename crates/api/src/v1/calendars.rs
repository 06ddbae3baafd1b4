//! The network's calendars and their events. Apps and the web UI share each calendar's name and color.

use std::collections::BTreeSet;

use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use axum::{Extension, Json};
use fasti_base::error::Object;
use fasti_events::collection::is_name;
use fasti_events::privacy;
use fasti_model::command::{EditCalendar, SeenFields};
use fasti_query::Reader;
use fasti_state::rules::names::{CalendarNames, calendar_title};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::guard::auth::Caller;
use crate::http::extract::Id;
use crate::http::json::{JSON, JsonBody, MERGE_PATCH, nullable};
use crate::http::operation::{Doc, Input, Operation};
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::http::response::WarningHeader;
use crate::http::{body, conditions};
use crate::listing::text;
use crate::state::AppState;

/// A calendar's shared properties.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Calendar {
    /// The value of `fasti:calendar` in its events.
    id: String,
    /// The display name. It defaults to the ID.
    title: String,
    color: Option<String>,
    description: Option<String>,
    #[schemars(with = "Privacy")]
    privacy: String,
    /// Whether the caller has hidden it from their calendar apps.
    hidden: bool,
}

/// How much other offices see of a calendar's events.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Privacy {
    /// Everything.
    Public,
    /// Only their times.
    Private,
    /// Nothing.
    Secret,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct CalendarList {
    /// Sorted by ID. Events without a calendar are in `default`.
    calendars: Vec<Calendar>,
    #[serde(flatten)]
    next: Next,
}

pub(crate) const LIST: Doc = Doc::new("listCalendars", "List calendars");

pub(crate) async fn list(
    app: AppState,
    Extension(caller): Extension<Caller>,
    paging: Paging,
) -> Result<Json<CalendarList>, Problem> {
    let calendars = app.handle.read(|reader| Ok::<_, Problem>(reader.calendars()?)).await?;
    let hidden = app.people.hidden(&caller.name);
    let calendars = calendars.iter().map(|(id, about)| shown(id, about, &hidden)).collect();
    let (calendars, next) = paging.page(calendars, |calendar| calendar.id.clone())?;
    Ok(Json(CalendarList { calendars, next }))
}

/// The calendars that the caller can name.
pub(super) async fn names(app: &AppState) -> Result<CalendarNames, Problem> {
    app.handle.read(|reader| Ok(CalendarNames::new(reader.calendars()?))).await
}

fn shown(id: &str, about: &Object, hidden: &BTreeSet<String>) -> Calendar {
    Calendar {
        id: id.to_owned(),
        title: calendar_title(id, about).to_owned(),
        color: text(about, "color").map(str::to_owned),
        description: text(about, "description").map(str::to_owned),
        privacy: privacy::Privacy::of(about).as_str().to_owned(),
        hidden: hidden.contains(id),
    }
}

/// A JSON Merge Patch (RFC 7396) for a calendar. Null removes a property.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CalendarPatch {
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    title: Option<Option<String>>,
    /// A CSS color, such as `#1a73e8`.
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    color: Option<Option<String>>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    description: Option<Option<String>>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    privacy: Option<Option<Privacy>>,
    /// A precondition on these properties. A calendar that does not exist has its ID as its title.
    #[serde(default, skip_serializing)]
    seen: SeenFields,
}

impl<S: Sync> FromRequest<S> for CalendarPatch {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        let patch = body::read_object(&parts.headers, body, MERGE_PATCH).await?;
        // Serde's errors do not name the member, so check each one separately.
        for (name, value) in &patch {
            Self::deserialize(json!({ name: value }))
                .map_err(|error| Problem::unprocessable(format!("{name}: {error}")))?;
        }
        body::typed(patch.into())
    }
}

impl Input for CalendarPatch {
    fn describe(operation: &mut Operation<'_>) {
        // With a second schema, openapi-python-client emits a module that lacks an import.
        operation.large_body::<Self>(&[JSON]).content.push((MERGE_PATCH[0], None));
        operation.errors.extend([412, 422]);
    }
}

pub(crate) const EDIT: Doc = Doc::new("editCalendar", "Create or edit a calendar").details(
    "Changes apply at every office, except that a user's `color` for an existing calendar is their own. A private or secret calendar stays at this office, and a calendar that other offices \
     already know cannot become one. The path may have an existing calendar's title, unless the request sets `title` or `privacy`.",
);

pub(crate) async fn edit(
    app: AppState,
    Extension(caller): Extension<Caller>,
    Id(name): Id,
    patch: CalendarPatch,
) -> Result<(Option<WarningHeader>, Json<Calendar>), Problem> {
    if !is_name(&name) {
        return Err(Problem::unprocessable(
            "a calendar ID must be 1 to 259 bytes without control characters",
        ));
    }

    // The path has an existing calendar's ID or title, or else the ID of a new one.
    let names = names(&app).await?;
    let found =
        names.destination(&name).map_err(|error| Problem::unprocessable(error.to_string()))?;
    let id = found.unwrap_or(&name).to_owned();
    // These members also create a calendar, so the caller may not mean the one with that title.
    let may_mean_new = patch.title.is_some() || patch.privacy.is_some();
    if id != name && may_mean_new {
        return Err(Problem::unprocessable(format!(
            "{name:?} is the calendar {id:?}; use that ID to change its title or privacy, or another ID to add a calendar"
        )));
    }

    let edit = EditCalendar { calendar: id.clone(), patch: Some(body::object(json!(patch))?) };
    app.handle.write(edit, patch.seen.into()).await.map_err(conditions::of_seen)?;

    let hidden = app.people.hidden(&caller.name);
    let read = move |reader: Reader<'_>| {
        let about = reader.calendar(&id)?.ok_or_else(Problem::unexpected)?;
        Ok::<_, Problem>(shown(&id, &about, &hidden))
    };
    Ok((warning(&names, &name), Json(app.handle.read(read).await?)))
}

fn warning(names: &CalendarNames, name: &str) -> Option<WarningHeader> {
    WarningHeader::of(names.namesake_warning(name).as_slice())
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct HideCalendarBody {
    hidden: bool,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct CalendarVisibility {
    id: String,
    hidden: bool,
}

pub(crate) const HIDE: Doc = Doc::new("hideCalendar", "Hide or show a calendar in your own apps")
    .details("Deleting a nonempty calendar in a calendar app has the same effect.")
    .errors(&[404]);

pub(crate) async fn hide(
    app: AppState,
    Extension(caller): Extension<Caller>,
    Id(name): Id,
    JsonBody(HideCalendarBody { hidden }): JsonBody<HideCalendarBody>,
) -> Result<(Option<WarningHeader>, Json<CalendarVisibility>), Problem> {
    if caller.name.is_empty() {
        let detail =
            "only a user can hide a calendar; authenticate with a user name and app password";
        return Err(Problem::new(StatusCode::FORBIDDEN, "people-only", detail));
    }

    let names = names(&app).await?;
    let id = names
        .find(&name)
        .map_err(|error| {
            Problem::new(StatusCode::NOT_FOUND, "unknown-calendar", error.to_string())
        })?
        .to_owned();

    let answer = CalendarVisibility { id: id.clone(), hidden };
    app.people.change(move |people| people.hide(&caller.name, &id, hidden)).await?;
    Ok((warning(&names, &name), Json(answer)))
}
