//! Events as resources: GET, PUT, DELETE, COPY and MOVE (RFC 4791, section 5.3.2; RFC 4918, section 9).
//!
//! The core decides each write, including its CalDAV preconditions.

use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use fasti_base::error::{CollectionError, CommandError, Condition, Written};
use fasti_calendar::Zone;
use fasti_calendar::ical::components_of;
use fasti_events::collection::{CalendarObject, ObjectError, Place, is_name};
use fasti_model::command::{DeleteObject, MoveObject, PutObject, SchedulingContext, WriteOptions};
use fasti_query::{Item, Reader};

use super::event::Event;
use super::multistatus::{PREFERENCE_APPLIED, error, forbidden_change};
use super::path::DavPath;
use super::properties::{content_type, http_date};
use super::reports::zone_named_by_calendar;
use super::request::{Context, Refusal, prefers};
use super::view::{Resource, View};
use super::xml::Xml;
use crate::http::conditions;
use crate::http::response::WarningHeader;
use crate::listing;

const SCHEDULE_TAG: HeaderName = HeaderName::from_static("schedule-tag");

pub(crate) async fn get(
    context: &Context,
    target: &DavPath,
    headers: &HeaderMap,
) -> Result<Response, Refusal> {
    match target {
        DavPath::Object(..) | DavPath::Message(..) => {
            let target = target.clone();
            let headers = headers.clone();
            context.read(move |view| get_event(view, &target, &headers)).await
        }
        DavPath::Calendar(_) if !context.has(target).await? => Err(Refusal::not_found()),
        DavPath::Calendar(id) => {
            let calendars = vec![id.clone()];
            let read = |reader: Reader<'_>, uid: &str| reader.item_of(uid);
            let file =
                listing::file(&context.handle, calendars, context.only_mine, Vec::new(), read)
                    .await?;
            Ok(([(header::CONTENT_TYPE, "text/calendar; charset=utf-8")], file).into_response())
        }
        _ => {
            let text = "This is a CalDAV address. Enter it in a calendar app, with your user name and app password.\n";
            Ok(text.into_response())
        }
    }
}

fn get_event(view: &View<'_>, target: &DavPath, headers: &HeaderMap) -> Result<Response, Refusal> {
    let resource = view.find(target)?;
    let event = resource.as_ref().and_then(Resource::event).ok_or_else(Refusal::not_found)?;

    if conditions::is_fresh(headers, &event.etag)? {
        return Ok((StatusCode::NOT_MODIFIED, conditions::etag(&event.etag)?).into_response());
    }
    event_response(StatusCode::OK, event)
}

/// A response with the event's iCalendar text, tags and modification time.
fn event_response(status: StatusCode, event: &Event) -> Result<Response, Refusal> {
    let etag = conditions::etag(&event.etag)?;
    let content_type = [(header::CONTENT_TYPE, content_type(event.kind()))];
    let mut response = (status, etag, content_type, event.text().to_owned()).into_response();

    response.headers_mut().extend(tag_header(event));
    let updated = event.member("updated").and_then(|text| text.parse().ok());
    if let Some(value) = updated.and_then(|at| HeaderValue::try_from(http_date(at)).ok()) {
        response.headers_mut().insert(header::LAST_MODIFIED, value);
    }
    Ok(response)
}

/// The condition of a write. It ignores the part of an ETag that covers the responses of rooms and other resources, because
/// no app can overwrite those.
fn condition(headers: &HeaderMap) -> Result<Condition, Refusal> {
    Ok(match conditions::of_write(headers)? {
        Condition::Matches(etags) => Condition::Matches(
            etags.iter().map(|etag| Item::etag_of_event(etag).to_owned()).collect(),
        ),
        other => other,
    })
}

fn tag_header(event: &Event) -> Option<(HeaderName, HeaderValue)> {
    Some((SCHEDULE_TAG, event.schedule_tag()?.try_into().ok()?))
}

fn expected_tag(headers: &HeaderMap) -> Option<String> {
    let tag = headers.get("if-schedule-tag-match")?;
    Some(String::from_utf8_lossy(tag.as_bytes()).into_owned())
}

pub(crate) fn too_large(detail: &str) -> Refusal {
    Refusal::forbidden("c:max-resource-size", detail)
}

fn invalid_object(problem: &ObjectError) -> Refusal {
    let precondition = match problem {
        ObjectError::NotACalendar | ObjectError::Invalid(_) => "c:valid-calendar-data",
        ObjectError::UnsupportedComponent => "c:supported-calendar-component",
        ObjectError::HasMethod | ObjectError::MixedComponents | ObjectError::NotOneUid => {
            "c:valid-calendar-object-resource"
        }
    };
    Refusal::forbidden(precondition, &problem.to_string())
}

/// Maps the core's refusal of a write to its WebDAV form.
fn refused(refusal: CommandError) -> Refusal {
    let detail = refusal.to_string();
    let mut content = Xml::fragment();
    let discard =
        |precondition, detail: &str| Refusal::Dav(Box::new(forbidden_change(precondition, detail)));

    let (status, precondition) = match refusal {
        CommandError::UnknownEvent(_) => return Refusal::not_found(),
        CommandError::TooLarge { .. } => return too_large(&detail),
        CommandError::Invalid { path, problem } => {
            return discard("c:valid-calendar-data", &format!("{path}: {problem}"));
        }
        CommandError::Collection(CollectionError::UnknownCalendar(_)) => {
            (StatusCode::CONFLICT, "c:calendar-collection-location-ok")
        }
        CommandError::Collection(CollectionError::UnsupportedComponent(_)) => {
            (StatusCode::FORBIDDEN, "c:supported-calendar-component")
        }
        CommandError::Collection(CollectionError::UidConflict { calendar, name }) => {
            content.leaf("d:href", &DavPath::Object(calendar, name).href());
            (StatusCode::FORBIDDEN, "c:no-uid-conflict")
        }
        CommandError::Collection(CollectionError::SameAddress) => {
            (StatusCode::FORBIDDEN, "d:cannot-modify-source")
        }
        CommandError::Collection(CollectionError::OrganizerOnly(_)) => {
            return discard("c:allowed-attendee-scheduling-object-change", &detail);
        }
        other => return other.into(),
    };
    Refusal::Dav(Box::new(error(status, precondition, &content.text, &detail)))
}

/// Replaces the user's principal URL, which some apps write as the organizer, with the user's address. `None` if the body
/// has no principal URL.
fn without_own_principal(view: &View<'_>, body: &[u8]) -> Option<String> {
    let unfolded = String::from_utf8_lossy(body).replace("\r\n ", "");
    if !unfolded.contains("/dav/principals/") {
        return None;
    }

    let name = &view.context.person;
    let mut calendar = components_of(body).pop()?;
    let uri = format!("mailto:{}", view.addresses(name).first()?);
    for line in calendar.components.iter_mut().flat_map(|component| &mut component.lines) {
        let is_participant = line.name == "ORGANIZER" || line.name == "ATTENDEE";
        if is_participant
            && DavPath::of(line.value.trim()) == Some(DavPath::Principal(name.clone()))
        {
            line.text = format!("{}{uri}", line.text.strip_suffix(line.value.as_str())?);
        }
    }
    Some(calendar.text())
}

pub(crate) async fn put(
    context: &Context,
    target: &DavPath,
    headers: &HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    let place = upload_place(target)?;
    check_media_type(headers)?;
    let condition = condition(headers)?;

    // Parsing runs on a reader's thread, so that a large body does not delay other writes.
    let calendar = place.calendar.clone();
    let (object, zone) = context.read(move |view| parse_upload(view, &calendar, &body)).await?;
    let has_organizer = object.has_organizer();

    let request = PutObject {
        place: place.clone(),
        object,
        condition,
        schedule_tag: expected_tag(headers),
        scheduling: scheduling_context(context, zone.as_ref()),
    };
    let Written { created, pending, warnings, .. } =
        context.handle.write(request, WriteOptions::default()).await.map_err(refused)?.answer;

    if prefers(headers, "return=representation")
        && let Some(response) = representation(context, place.clone(), created).await?
    {
        return Ok(response);
    }

    // There is no strong ETag, which would promise that the lines are stored in the order sent (RFC 4791, section 5.3.4).
    let status = if created { StatusCode::CREATED } else { StatusCode::NO_CONTENT };
    let mut response = (WarningHeader::of(&warnings), status).into_response();
    if pending {
        // The change awaits approval. Without this, Outlook looks up the approved version's ETag, and takes its own copy for
        // that version.
        response.headers_mut().insert(header::ETAG, HeaderValue::from_static("W/\"pending\""));
    }
    if has_organizer {
        let read_tag = move |view: &View<'_>| {
            let item = view.reader.item(&place.calendar, &place.name)?;
            Ok(item.and_then(|item| tag_header(&item.into())))
        };
        response.headers_mut().extend(context.read(read_tag).await?);
    }
    Ok(response)
}

fn upload_place(target: &DavPath) -> Result<Place, Refusal> {
    let DavPath::Object(calendar, name) = target else { return Err(Refusal::not_allowed()) };
    if !is_name(name) {
        let detail = "an event's name in its URL must be at most 259 bytes long";
        return Err(Refusal::forbidden("c:calendar-collection-location-ok", detail));
    }
    Ok(Place { calendar: calendar.clone(), name: name.clone() })
}

fn check_media_type(headers: &HeaderMap) -> Result<(), Refusal> {
    match crate::http::body::media_type(headers).as_str() {
        "" | "text/calendar" | "text/plain" | "application/octet-stream" => Ok(()),
        // This is curl's default for any body.
        "application/x-www-form-urlencoded" => Ok(()),
        _ => Err(Refusal::forbidden("c:supported-calendar-data", "send text/calendar")),
    }
}

/// Parses an uploaded event. If it has attendees, also returns its calendar's time zone, provided that is an IANA zone.
fn parse_upload(
    view: &View<'_>,
    calendar: &str,
    body: &[u8],
) -> Result<(Box<CalendarObject>, Option<Zone>), Refusal> {
    let parse =
        |body: &[u8]| CalendarObject::parse(body).map_err(|problem| invalid_object(&problem));
    let mut object = parse(body)?;
    if object.has_organizer()
        && let Some(text) = without_own_principal(view, body)
    {
        object = parse(text.as_bytes())?;
    }

    let zone = if object.has_attendees() {
        zone_named_by_calendar(view, calendar)?.and_then(|zone| Zone::iana(zone.name()))
    } else {
        None
    };
    Ok((Box::new(object), zone))
}

fn scheduling_context(context: &Context, calendar_zone: Option<&Zone>) -> SchedulingContext {
    // The node's token has no user name.
    let user = match context.handle.viewer.name() {
        "" => context.person.as_str(),
        name => name,
    };
    SchedulingContext {
        user: user.to_owned(),
        // The core has the accounts.
        users: [].into(),
        zone: calendar_zone.map(|zone| zone.name().to_owned()),
    }
}

/// The response to a PUT with `Prefer: return=representation`: the event as stored. `None` if it cannot be found.
async fn representation(
    context: &Context,
    place: Place,
    is_new: bool,
) -> Result<Option<Response>, Refusal> {
    let status = if is_new { StatusCode::CREATED } else { StatusCode::OK };
    context
        .read(move |view| {
            let Some(item) = view.reader.item(&place.calendar, &place.name)? else {
                return Ok(None);
            };
            let mut response = event_response(status, &item.into())?;
            let applied = HeaderValue::from_static("return=representation");
            response.headers_mut().insert(PREFERENCE_APPLIED, applied);
            Ok(Some(response))
        })
        .await
}

pub(crate) async fn delete(
    context: &Context,
    calendar: &str,
    name: &str,
    headers: &HeaderMap,
) -> Result<Response, Refusal> {
    let place = Place { calendar: calendar.to_owned(), name: name.to_owned() };
    let request =
        DeleteObject { place, condition: condition(headers)?, schedule_tag: expected_tag(headers) };
    context.handle.ask(request).await.map_err(refused)?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Copies or moves an event to the name and calendar in the `Destination` header (RFC 4918, sections 9.8 and 9.9).
pub(crate) async fn relocate(
    context: &Context,
    from: &DavPath,
    headers: &HeaderMap,
    is_copy: bool,
) -> Result<Response, Refusal> {
    let DavPath::Object(calendar, name) = from.clone() else { return Err(Refusal::not_allowed()) };
    let destination = headers.get("destination").and_then(|value| value.to_str().ok());
    let to = match destination.and_then(DavPath::of) {
        Some(DavPath::Object(calendar, name)) if is_name(&name) => Place { calendar, name },
        _ => {
            return Err(Refusal::malformed(
                "Destination must be an event URL in a calendar on this node",
            ));
        }
    };

    let request = MoveObject {
        from: Place { calendar, name },
        to,
        is_copy,
        overwrite: headers.get("overwrite").is_none_or(|value| value != "F"),
        condition: condition(headers)?,
        schedule_tag: expected_tag(headers),
    };
    let is_new = context.handle.ask(request).await.map_err(refused)?.created;
    Ok(if is_new { StatusCode::CREATED } else { StatusCode::NO_CONTENT }.into_response())
}
