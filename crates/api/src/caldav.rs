//! The CalDAV server (RFC 4791) for calendar apps. Each calendar is a collection, and users are principals with one
//! shared calendar home.
//!
//! This module parses a request. A read uses snapshots ([`View`]) and streams a long response, and a write is a command
//! to the core. There are no locks, because apps use ETags, and no ACLs for single calendars, because roles decide
//! access. Scheduling (RFC 6638) is in `rsvp`, `inbox` and `outbox`.
//!
//! Three types appear throughout. A [`DavPath`] is a parsed path under `/dav/`. A [`Context`] holds the caller and the
//! request's options. A [`Refusal`] is an error response.

mod busy;
mod collections;
mod data;
mod event;
mod filter;
mod free_busy;
mod if_header;
mod inbox;
mod multistatus;
mod objects;
mod outbox;
mod path;
mod principals;
mod properties;
mod reports;
mod request;
mod rsvp;
mod sync;
mod token;
mod view;
mod xml;

use axum::body::{Body, Bytes};
use axum::extract::{Extension, Request};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use fasti_base::disk::DiskError;
use fasti_base::error::{CommandError, Who};
use fasti_base::person::PersonRole;
use fasti_calendar::ical::{self, EVENT_WEIGHT_MAX};
use fasti_model::command::RemoteUsers;

use self::data::DataRequest;
pub(crate) use self::free_busy::{FREE_BUSY, free_busy};
use self::path::DavPath;
use self::request::{Context, Refusal};
use self::view::View;
use self::xml::{CALDAV, DAV, Element, Name};
use crate::guard::audit::RequiredRole;
use crate::guard::auth::Caller;
use crate::http::body;
use crate::http::body::BATCH_BYTES_MAX;
use crate::state::AppState;

/// The value of the `DAV` header, which lists the supported features (RFC 4918, section 10.1).
const CAPABILITIES: HeaderValue = HeaderValue::from_static(
    "1, 3, access-control, calendar-access, calendar-auto-schedule, extended-mkcol",
);

/// The allowed methods, each with the role that it requires.
pub(crate) const METHODS: [(&str, PersonRole); 13] = [
    ("OPTIONS", PersonRole::Reader),
    ("GET", PersonRole::Reader),
    ("HEAD", PersonRole::Reader),
    ("PUT", PersonRole::Reader),
    ("DELETE", PersonRole::Reader),
    ("COPY", PersonRole::Staff),
    ("MOVE", PersonRole::Staff),
    ("PROPFIND", PersonRole::Reader),
    ("PROPPATCH", PersonRole::Reader),
    ("REPORT", PersonRole::Reader),
    ("POST", PersonRole::Reader),
    ("MKCALENDAR", PersonRole::Editor),
    ("MKCOL", PersonRole::Editor),
];

/// The principal's name for a caller with the node's token.
const OPERATOR: &str = "operator";

/// The role that a method requires. Readers respond and keep personal data; the core refuses their other writes.
pub(crate) fn role_for(method: &Method) -> PersonRole {
    let listed = METHODS.iter().find(|(name, _)| *name == method.as_str());
    listed.map_or(PersonRole::Reader, |(_, role)| *role)
}

/// Gives the refusal for a missing role the form that apps understand (RFC 3744, section 7.1.1).
pub(crate) fn as_webdav_error(role: PersonRole, response: Response) -> Response {
    let passed_role_check = response.extensions().get::<RequiredRole>().is_some();
    if passed_role_check || response.status() != StatusCode::FORBIDDEN || role == PersonRole::Reader
    {
        return response;
    }

    let refusal = CommandError::Only { who: Who::People(role), what: "do this".into() };
    let (mut parts, _) = response.into_parts();
    let (error, body) = Refusal::from(refusal).into_response().into_parts();
    parts.headers.extend(error.headers);
    Response::from_parts(parts, body)
}

/// Middleware that adds the `DAV` header to every response, and `Allow` where it applies. This includes 401 responses,
/// because some apps ask for the capabilities before they log in.
pub(crate) async fn introduce(request: Request, next: Next) -> Response {
    let is_options = *request.method() == Method::OPTIONS;
    let mut response = next.run(request).await;

    response.headers_mut().insert(HeaderName::from_static("dav"), CAPABILITIES);
    if is_options || response.status() == StatusCode::METHOD_NOT_ALLOWED {
        let methods = METHODS.map(|(name, _)| name).join(", ");
        if let Ok(methods) = HeaderValue::try_from(methods) {
            response.headers_mut().append(header::ALLOW, methods);
        }
    }
    response
}

/// `/.well-known/caldav` (RFC 6764, section 5).
pub(crate) async fn well_known() -> Response {
    let location = [(header::LOCATION, "/dav/")];
    (StatusCode::MOVED_PERMANENTLY, location).into_response()
}

/// Answers the discovery requests that iOS sends to `/` and `/principals/`, regardless of the configured URL.
pub(crate) async fn elsewhere(
    app: AppState,
    caller: Extension<Caller>,
    request: Request,
) -> Response {
    let is_probe = request.method().as_str() == "PROPFIND" || *request.method() == Method::OPTIONS;
    match is_probe {
        true => serve_at(app, &caller.0, Some(DavPath::Root), request).await,
        false => Refusal::not_allowed().into_response(),
    }
}

/// Handles every request under `/dav/`.
pub(crate) async fn serve(
    app: AppState,
    Extension(caller): Extension<Caller>,
    request: Request,
) -> Response {
    let target = DavPath::of(request.uri().path());
    serve_at(app, &caller, target, request).await
}

async fn serve_at(
    app: AppState,
    caller: &Caller,
    target: Option<DavPath>,
    request: Request,
) -> Response {
    let answered = match target {
        Some(target) => answer(&app, caller, target, request).await,
        None => Err(Refusal::not_found()),
    };
    answered.unwrap_or_else(IntoResponse::into_response)
}

async fn answer(
    app: &AppState,
    caller: &Caller,
    target: DavPath,
    request: Request,
) -> Result<Response, Refusal> {
    let (parts, body) = request.into_parts();
    let method = parts.method.as_str();
    let headers = &parts.headers;
    if method == "OPTIONS" {
        return Ok(().into_response());
    }
    let mut context = Context::new(app, caller, headers);

    // Read the body before any refusal. A connection with an unread body is closed, which loses the client's next request.
    let bytes = match method {
        "PUT" | "POST" => read_event(body).await?,
        _ => body::read(body, BATCH_BYTES_MAX).await?,
    };

    check_hidden(app, &context, caller, &target, method).await?;
    check_mailbox_owner(&context, &target, method)?;
    if needs_principals(&context, &target, method) {
        load_principals(&mut context).await?;
    }
    check_if_header(&context, &target, headers).await?;

    match method {
        "GET" | "HEAD" => objects::get(&context, &target, headers).await,
        "PUT" => objects::put(&context, &target, headers, bytes).await,
        "POST" if matches!(target, DavPath::Outbox(_)) => outbox::post(&context, &bytes).await,
        "COPY" | "MOVE" => objects::relocate(&context, &target, headers, method == "COPY").await,
        "DELETE" => delete(app, &context, caller, &target, headers).await,
        "MKCALENDAR" | "MKCOL" => {
            let body = parse_xml(&bytes)?;
            collections::make_calendar(&context, &target, body, method == "MKCOL").await
        }
        "PROPFIND" | "PROPPATCH" | "REPORT" => {
            let body = parse_xml(&bytes)?;
            if !context.has(&target).await? {
                return Err(Refusal::not_found());
            }
            match method {
                "PROPFIND" => collections::propfind(&context, target, headers, body).await,
                "PROPPATCH" => collections::proppatch(&context, &target, body).await,
                _ => report(&mut context, target, body).await,
            }
        }
        _ => Err(Refusal::not_allowed()),
    }
}

fn parse_xml(bytes: &[u8]) -> Result<Option<Element>, Refusal> {
    xml::parse(bytes).map_err(|detail| Refusal::malformed(&detail))
}

/// Treats a calendar as missing if the caller has hidden it, which is what deleting a shared calendar in an app does.
///
/// A request to create that calendar makes it reappear, and then fails as it does for any calendar that exists.
async fn check_hidden(
    app: &AppState,
    context: &Context,
    caller: &Caller,
    target: &DavPath,
    method: &str,
) -> Result<(), Refusal> {
    let (DavPath::Calendar(id) | DavPath::Object(id, _)) = target else { return Ok(()) };
    if !context.hidden.contains(id) {
        return Ok(());
    }

    match (method, target) {
        ("MKCALENDAR" | "MKCOL", DavPath::Calendar(_)) => {
            collections::set_hidden(app, caller, id, false).await
        }
        _ => Err(Refusal::not_found()),
    }
}

/// Refuses every method but PROPFIND on another user's outbox or inbox messages.
fn check_mailbox_owner(context: &Context, target: &DavPath, method: &str) -> Result<(), Refusal> {
    let (DavPath::Message(name, _) | DavPath::Outbox(name)) = target else { return Ok(()) };
    if *name == context.person || method == "PROPFIND" {
        return Ok(());
    }
    Err(CommandError::NotAllowed(format!("this belongs to {name}; use your own address")).into())
}

/// Whether the request may concern a bookable resource or another office's user.
fn needs_principals(context: &Context, target: &DavPath, method: &str) -> bool {
    let names_other_principals = match target {
        DavPath::Principal(name) => *name != context.person,
        DavPath::Principals | DavPath::Bookable(_) => true,
        _ => false,
    };
    method == "POST" || names_other_principals
}

/// Adds the principals that only the core knows.
async fn load_principals(context: &mut Context) -> Result<(), CommandError> {
    let resources = crate::resources::all(&context.handle).await?;
    context.resources = resources.into_iter().map(|listed| listed.view).collect();
    context.remote_users = context.handle.ask(RemoteUsers).await?.into();
    Ok(())
}

async fn delete(
    app: &AppState,
    context: &Context,
    caller: &Caller,
    target: &DavPath,
    headers: &HeaderMap,
) -> Result<Response, Refusal> {
    match target {
        DavPath::Object(calendar, name) => objects::delete(context, calendar, name, headers).await,
        DavPath::Message(_, name) => dismiss(app, context, name.clone()).await,
        DavPath::Calendar(id) if context.has(target).await? => {
            collections::remove_calendar(app, context, caller, id).await
        }
        DavPath::Calendar(_) => Err(Refusal::not_found()),
        _ => Err(Refusal::not_allowed()),
    }
}

/// Deletes a message from the caller's inbox.
async fn dismiss(app: &AppState, context: &Context, name: String) -> Result<Response, Refusal> {
    let (id, all_ids) = context
        .read(move |view| {
            let person = &view.context.person;
            let message = view.message(person, &name)?.ok_or_else(Refusal::not_found)?;
            let all = inbox::all(view.reader, &view.addresses(person))?;
            Ok((message.id, all.into_iter().map(|message| message.id).collect()))
        })
        .await?;

    let person = app.handle.viewer.name().to_owned();
    app.people.change(move |people| people.dismiss(&person, id, &all_ids)).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Refuses a request whose `If` header is false or malformed.
async fn check_if_header(
    context: &Context,
    target: &DavPath,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    let Some(header) = headers.get("if").cloned() else { return Ok(()) };
    let target = target.clone();
    context.read(move |view| evaluate_if_header(view, &target, &header)).await
}

fn evaluate_if_header(
    view: &View<'_>,
    target: &DavPath,
    header: &HeaderValue,
) -> Result<(), Refusal> {
    let current_etag = etag_of(view, target)?;

    // The parser's callback cannot fail, so a read error is saved and returned afterward.
    let mut read_result = Ok(());
    let etag_at = |url: Option<&str>| {
        let Some(url) = url else { return current_etag.clone() };
        etag_of(view, &DavPath::of(url)?).unwrap_or_else(|error| {
            read_result = Err(error);
            None
        })
    };
    let holds = header.to_str().ok().and_then(|text| if_header::holds(text, etag_at));
    read_result?;

    match holds {
        Some(true) => Ok(()),
        Some(false) => Err(CommandError::Precondition { now: current_etag }.into()),
        None => Err(Refusal::malformed("invalid If header; see RFC 4918, section 10.4")),
    }
}

fn etag_of(view: &View<'_>, target: &DavPath) -> Result<Option<String>, DiskError> {
    let Some(resource) = view.find(target)? else { return Ok(None) };
    Ok(resource.etag().map(str::to_owned))
}

/// Handles REPORT. The body's root element names the report.
async fn report(
    context: &mut Context,
    target: DavPath,
    body: Option<Element>,
) -> Result<Response, Refusal> {
    let body = body.ok_or_else(|| Refusal::malformed("REPORT requires a request body"))?;
    load_report_options(context, &target, &body).await?;

    let has_events = matches!(target, DavPath::Calendar(_) | DavPath::Object(..) | DavPath::Home);
    let has_data = has_events || matches!(target, DavPath::Inbox(_));
    let Name { space, local } = body.name.clone();
    match (space.as_str(), local.as_str()) {
        (CALDAV, "calendar-query") if has_data => reports::query(context, target, body).await,
        (CALDAV, "calendar-multiget") if has_data => reports::multiget(context, target, body).await,
        (CALDAV, "free-busy-query") if has_events => busy::query(context, target, body).await,
        (DAV, "sync-collection") => match target {
            DavPath::Calendar(id) => sync::answer(context, id, &body).await,
            _ => Err(unsupported()),
        },
        (DAV, "expand-property") => principals::expand_property(context, target, body).await,
        (DAV, "principal-match") => principals::match_own(context, target, body).await,
        (DAV, "principal-property-search") => principals::search(context, body).await,
        (DAV, "principal-search-property-set") => Ok(principals::search_properties()),
        _ => Err(unsupported()),
    }
}

/// Adds a report's time zone, its form of `calendar-data` and the principals that it searches to the context.
async fn load_report_options(
    context: &mut Context,
    target: &DavPath,
    body: &Element,
) -> Result<(), Refusal> {
    let timezone = body.child(CALDAV, "timezone").map(Element::text);
    if timezone.is_some_and(|text| reports::zone_in(&text).is_none()) {
        let max = reports::ZONE_BYTES_MAX;
        let detail =
            format!("timezone must contain a VCALENDAR with one VTIMEZONE, in at most {max} bytes");
        return Err(Refusal::forbidden("c:valid-calendar-data", &detail));
    }
    context.zone = reports::zone_of(context, body, target).await?;

    let data = body.child(DAV, "prop").and_then(|prop| prop.child(CALDAV, "calendar-data"));
    context.data_request = data.map(DataRequest::read).transpose()?;

    if body.is(DAV, "principal-property-search") && context.resources.is_empty() {
        load_principals(context).await?;
    }
    Ok(())
}

fn unsupported() -> Refusal {
    let detail = "this report is not supported here; see supported-report-set";
    Refusal::forbidden("d:supported-report", detail)
}

/// Reads an iCalendar object. Oversized attachments do not count toward the limit, because they are not stored.
async fn read_event(body: Body) -> Result<Bytes, Refusal> {
    let too_large = || {
        let max = fasti_events::event::ICALENDAR_BYTES_MAX;
        objects::too_large(&format!("the event has more than {max} bytes in iCalendar"))
    };
    let bytes =
        body::read(body, BATCH_BYTES_MAX).await.map_err(|problem| match problem.status() {
            StatusCode::PAYLOAD_TOO_LARGE => too_large(),
            _ => Refusal::Problem(problem),
        })?;
    let text = fasti_events::attachments::shorten_icalendar(&bytes);
    if text.len() > fasti_events::event::ICALENDAR_BYTES_MAX {
        return Err(too_large());
    }
    if ical::weight(&text) > EVENT_WEIGHT_MAX {
        let detail = format!("the event has more than {EVENT_WEIGHT_MAX} lines and parameters");
        return Err(objects::too_large(&detail));
    }
    Ok(Bytes::from(text.into_owned()))
}
