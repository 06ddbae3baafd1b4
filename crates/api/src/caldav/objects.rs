//! Events as resources: GET, PUT, DELETE, COPY and MOVE (RFC 4791, section 5.3.2; RFC 4918, section 9).
//!
//! The core decides each write, including its CalDAV preconditions.

use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use fasti_calendar::Zone;
use fasti_calendar::ical::components_of;
use fasti_core::CommandError;
use fasti_core::collection::{CalendarObject, ObjectError, Place, is_name};
use fasti_core::command::{
    CollectionError, Condition, DeleteObject, MoveObject, PutObject, SchedulingContext,
    WithEffects, Written,
};
use fasti_core::query::Reader;
use fasti_core::reader::Item;

use super::event::Event;
use super::multistatus::{PREFERENCE_APPLIED, error, forbidden_change};
use super::path::Target;
use super::properties::{content_type, http_date};
use super::reports::zone_of_calendar;
use super::request::{Asked, Refusal, prefers};
use super::view::{Resource, View};
use super::xml::Xml;
use crate::http::conditions;
use crate::http::response::{Warning, header_text};
use crate::listing;

const SCHEDULE_TAG: HeaderName = HeaderName::from_static("schedule-tag");

pub(crate) async fn get(
    asked: &Asked,
    target: &Target,
    headers: &HeaderMap,
) -> Result<Response, Refusal> {
    match target {
        Target::Object(..) | Target::Message(..) => {
            let (target, headers) = (target.clone(), headers.clone());
            let look =
                move |view: &View<'_>| match view.find(&target)?.as_ref().and_then(Resource::event)
                {
                    Some(event) if conditions::is_fresh(&headers, &event.etag)? => {
                        Ok((StatusCode::NOT_MODIFIED, conditions::etag(&event.etag)?)
                            .into_response())
                    }
                    Some(event) => shown(StatusCode::OK, event),
                    None => Err(Refusal::not_found()),
                };
            asked.read(look).await
        }
        Target::Calendar(_) if !asked.has(target).await? => Err(Refusal::not_found()),
        Target::Calendar(id) => {
            let (client, calendars) = (&asked.handle, vec![id.clone()]);
            let read = |reader: Reader<'_>, uid: &str| reader.item_of(uid);
            let file = listing::file(client, calendars, asked.only_mine, Vec::new(), read).await?;
            Ok(([(header::CONTENT_TYPE, "text/calendar; charset=utf-8")], file).into_response())
        }
        _ => {
            let text = "This is a CalDAV address. Enter it in a calendar app, with your user name and app password.\n";
            Ok(text.into_response())
        }
    }
}

/// An event as it is.
fn shown(status: StatusCode, event: &Event) -> Result<Response, Refusal> {
    let etag = conditions::etag(&event.etag)?;
    let content_type = [(header::CONTENT_TYPE, content_type(event.kind()))];
    let mut response = (status, etag, content_type, event.text().to_owned()).into_response();
    response.headers_mut().extend(tag_header(event));
    let updated = event.member("updated").and_then(|it| it.parse().ok());
    if let Some(value) = updated.and_then(|at| HeaderValue::try_from(http_date(at)).ok()) {
        response.headers_mut().insert(header::LAST_MODIFIED, value);
    }
    Ok(response)
}

/// The condition of a write. That a resource has answered meanwhile is no reason to refuse it: no app can overwrite that.
fn condition(headers: &HeaderMap) -> Result<Condition, Refusal> {
    Ok(match conditions::of_write(headers)? {
        Condition::Matches(etags) => {
            Condition::Matches(etags.iter().map(|it| Item::etag_of_event(it).to_owned()).collect())
        }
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

/// A 403 response that names the failed precondition.
fn forbidden(precondition: &str, detail: &str) -> Refusal {
    Refusal::Answer(Box::new(error(StatusCode::FORBIDDEN, precondition, "", detail)))
}

pub(crate) fn too_large(detail: &str) -> Refusal {
    forbidden("c:max-resource-size", detail)
}

fn invalid_object(problem: &ObjectError) -> Refusal {
    let precondition = match problem {
        ObjectError::NotACalendar | ObjectError::Invalid(_) => "c:valid-calendar-data",
        ObjectError::UnsupportedComponent => "c:supported-calendar-component",
        ObjectError::HasMethod | ObjectError::MixedComponents | ObjectError::NotOneUid => {
            "c:valid-calendar-object-resource"
        }
    };
    forbidden(precondition, &problem.to_string())
}

/// Maps the core's refusal of a write to its WebDAV form.
fn refused(refusal: CommandError) -> Refusal {
    let (detail, mut content) = (refusal.to_string(), Xml::fragment());
    let discard = |precondition, detail: &str| {
        Refusal::Answer(Box::new(forbidden_change(precondition, detail)))
    };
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
            content.leaf("d:href", &Target::Object(calendar, name).href());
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
    Refusal::Answer(Box::new(error(status, precondition, &content.text, &detail)))
}

/// Replaces the user's principal URL, which some apps write as the organizer, with the user's address.
fn without_own_principal(view: &View<'_>, body: &[u8]) -> Option<String> {
    if !String::from_utf8_lossy(body).replace("\r\n ", "").contains("/dav/principals/") {
        return None;
    }
    let (name, mut calendar) = (&view.asked.person, components_of(body).pop()?);
    let uri = format!("mailto:{}", view.addresses(name).first()?);
    for line in calendar.components.iter_mut().flat_map(|component| &mut component.lines) {
        if (line.name == "ORGANIZER" || line.name == "ATTENDEE")
            && Target::of(line.value.trim()) == Some(Target::Principal(name.clone()))
        {
            line.text = format!("{}{uri}", line.text.strip_suffix(line.value.as_str())?);
        }
    }
    Some(calendar.text())
}

pub(crate) async fn put(
    asked: &Asked,
    target: &Target,
    headers: &HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    let place = match target {
        Target::Object(calendar, name) if is_name(name) => {
            Place { calendar: calendar.clone(), name: name.clone() }
        }
        Target::Object(..) => {
            let detail = "an event's name in its URL must be at most 259 bytes long";
            return Err(forbidden("c:calendar-collection-location-ok", detail));
        }
        _ => return Err(Refusal::not_allowed()),
    };
    let is_calendar = match crate::http::body::media_type(headers).as_str() {
        "" | "text/calendar" | "text/plain" | "application/octet-stream" => true,
        // What curl says, whatever it sends.
        "application/x-www-form-urlencoded" => true,
        _ => false,
    };
    if !is_calendar {
        return Err(forbidden("c:supported-calendar-data", "send text/calendar"));
    }
    let (condition, calendar) = (condition(headers)?, place.calendar.clone());
    // Parsing runs on a reader's thread, so that a large body does not delay other writes.
    let parse = move |view: &View<'_>| {
        let parse =
            |body: &[u8]| CalendarObject::parse(body).map_err(|problem| invalid_object(&problem));
        let mut object = parse(&body)?;
        if object.has_organizer()
            && let Some(text) = without_own_principal(view, &body)
        {
            object = parse(text.as_bytes())?;
        }
        let zone = object.has_attendees().then(|| zone_of_calendar(view, &calendar)).transpose()?;
        Ok((Box::new(object), zone.and_then(|zone| Zone::iana(zone.name()))))
    };
    let (object, zone) = asked.read(parse).await?;
    let has_organizer = object.has_organizer();
    let scheduling = SchedulingContext {
        user: Some(asked.handle.viewer.name())
            .filter(|name| !name.is_empty())
            .unwrap_or(&asked.person)
            .to_owned(),
        // The core has the accounts.
        users: [].into(),
        zone: zone.as_ref().unwrap_or(&asked.zone).name().to_owned(),
    };
    let schedule_tag = expected_tag(headers);
    let request = PutObject { place: place.clone(), object, condition, schedule_tag, scheduling };
    let Written { created: is_new, pending, warnings, .. } =
        asked.handle.ask(WithEffects(request)).await.map_err(refused)?.answer;
    let status = if is_new { StatusCode::CREATED } else { StatusCode::NO_CONTENT };
    if prefers(headers, "return=representation") {
        let status = if is_new { StatusCode::CREATED } else { StatusCode::OK };
        let place = place.clone();
        let look = move |view: &View<'_>| {
            let item = view.reader.item(&place.calendar, &place.name)?;
            item.map(|it| shown(status, &it.into())).transpose()
        };
        if let Some(mut response) = asked.read(look).await? {
            let applied = HeaderValue::from_static("return=representation");
            response.headers_mut().insert(PREFERENCE_APPLIED, applied);
            return Ok(response);
        }
    }
    // No ETag: lines may come out in another order than they came in, and a strong one would say that they don't
    // (RFC 4791, section 5.3.4).
    let mut response = (header_text(&warnings).map(Warning), status).into_response();
    if pending {
        // Otherwise Outlook looks up the approved version's ETag, and takes its own copy for that version.
        response.headers_mut().insert(header::ETAG, HeaderValue::from_static("W/\"pending\""));
    }
    if has_organizer {
        let look = move |view: &View<'_>| {
            let item = view.reader.item(&place.calendar, &place.name)?;
            Ok(item.and_then(|it| tag_header(&it.into())))
        };
        response.headers_mut().extend(asked.read(look).await?);
    }
    Ok(response)
}

pub(crate) async fn delete(
    asked: &Asked,
    calendar: &str,
    name: &str,
    headers: &HeaderMap,
) -> Result<Response, Refusal> {
    let place = Place { calendar: calendar.to_owned(), name: name.to_owned() };
    let request =
        DeleteObject { place, condition: condition(headers)?, schedule_tag: expected_tag(headers) };
    asked.handle.ask(request).await.map_err(refused)?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// To another name, or into another calendar; as a copy, or away from where it was (RFC 4918, sections 9.8 and 9.9).
pub(crate) async fn relocate(
    asked: &Asked,
    from: &Target,
    headers: &HeaderMap,
    is_copy: bool,
) -> Result<Response, Refusal> {
    let Target::Object(calendar, name) = from.clone() else { return Err(Refusal::not_allowed()) };
    let to = headers.get("destination").and_then(|it| it.to_str().ok()).and_then(Target::of);
    let to = match to {
        Some(Target::Object(calendar, name)) if is_name(&name) => Place { calendar, name },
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
    let is_new = asked.handle.ask(request).await.map_err(refused)?.created;
    Ok(if is_new { StatusCode::CREATED } else { StatusCode::NO_CONTENT }.into_response())
}
