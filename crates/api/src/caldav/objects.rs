//! Events as resources: GET, PUT, DELETE, COPY and MOVE (RFC 4791, section 5.3.2; RFC 4918, section 9).

use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use fasti_calendar::{Kind, ical};
use fasti_core::collection::{Place, is_name, uid_beside};
use fasti_core::command::{Condition, Discard, Object, Save};
use fasti_core::reader::Item;
use fasti_core::{CommandError, DiskError, Reader};

use super::event::Event;
use super::multistatus::{PREFERENCE_APPLIED, error};
use super::path::Target;
use super::properties::{COMPONENTS, content_type, http_date};
use super::request::{Asked, Refusal, prefers};
use super::schedule::{self, Saving};
use super::view::{Resource, View};
use super::xml::Xml;
use crate::http::conditions;
use crate::listing;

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
            let file = listing::file(&asked.handle, id.clone(), Vec::new(), |reader, uid| {
                reader.item_of(uid)
            })
            .await?;
            Ok(([(header::CONTENT_TYPE, "text/calendar; charset=utf-8")], file).into_response())
        }
        _ => {
            let text = "This is a CalDAV address: give it to a calendar app, with your name and app password.\n";
            Ok(text.into_response())
        }
    }
}

/// An event as it is.
fn shown(status: StatusCode, event: &Event) -> Result<Response, Refusal> {
    let etag = conditions::etag(&event.etag)?;
    let content_type = [(header::CONTENT_TYPE, content_type(event.kind()))];
    let mut response = (status, etag, content_type, event.text().to_owned()).into_response();
    response.headers_mut().extend(schedule::tag_header(event));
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

fn refuse<T>(status: StatusCode, name: &str, detail: &str) -> Result<T, Refusal> {
    Err(Refusal::Answer(Box::new(error(status, name, "", detail))))
}

pub(crate) fn too_large() -> Refusal {
    let detail = "the event is too large: leave attachments out, or link to them";
    let answer = error(StatusCode::FORBIDDEN, "c:max-resource-size", "", detail);
    Refusal::Answer(Box::new(answer))
}

/// The one event of a body.
fn read(body: &[u8]) -> Result<Object, Refusal> {
    let invalid = |detail: &str| refuse(StatusCode::FORBIDDEN, "c:valid-calendar-data", detail);
    let mut contents = ical::read(body);
    let components = ical::components_of(body);
    let [calendar] = components.as_slice() else {
        return invalid("expected one VCALENDAR, in iCalendar");
    };
    if calendar.name != "VCALENDAR" {
        return invalid("expected one VCALENDAR, in iCalendar");
    }
    let mut kept = calendar.components.iter().filter(|it| it.name != "VTIMEZONE");
    if kept.any(|it| Kind::of_component(&it.name).is_none()) {
        let detail = "only events, tasks and journals (VEVENT, VTODO, VJOURNAL) are kept here";
        return refuse(StatusCode::FORBIDDEN, "c:supported-calendar-component", detail);
    }
    if calendar.line("METHOD").is_some() {
        let detail = "an event in a calendar has no METHOD: that is for messages";
        return refuse(StatusCode::FORBIDDEN, "c:valid-calendar-object-resource", detail);
    }
    let mut kept = calendar.components.iter().filter(|it| it.name != "VTIMEZONE");
    if let Some(first) = kept.next()
        && kept.any(|it| it.name != first.name)
    {
        let detail = "an event and a task are two things: each has an address of its own";
        return refuse(StatusCode::FORBIDDEN, "c:valid-calendar-object-resource", detail);
    }
    let mut kept = calendar.components.iter().filter(|it| it.name != "VTIMEZONE");
    let is_whole = contents.events.len() == 1
        && kept.all(|it| it.line("UID").is_some_and(|line| !line.value.trim().is_empty()));
    if let Some(problem) = contents.problems.first() {
        return invalid(&problem.to_string());
    }
    match contents.events.pop() {
        Some((_, event)) if is_whole => Ok(event),
        _ => {
            let detail = "expected one event or task, with its UID, and with what changes some of its occurrences";
            refuse(StatusCode::FORBIDDEN, "c:valid-calendar-object-resource", detail)
        }
    }
}

/// Refuses an event where there is no calendar, or one that was made for other things.
fn check_kept(reader: Reader<'_>, calendar: &str, event: &Object) -> Result<(), Refusal> {
    let Some(about) = reader.calendar(calendar)? else {
        return refuse(
            StatusCode::CONFLICT,
            "c:calendar-collection-location-ok",
            "there is no such calendar: make it first, with MKCALENDAR",
        );
    };
    let kind = Kind::of(event).component();
    let kinds = about.get(COMPONENTS).and_then(serde_json::Value::as_array);
    if kinds.is_some_and(|kinds| !kinds.iter().any(|it| it == kind)) {
        let detail = format!("this calendar was made for other things than {kind}");
        return refuse(StatusCode::FORBIDDEN, "c:supported-calendar-component", &detail);
    }
    Ok(())
}

/// A uid for what apps know by this one: another, as long as an event in another calendar has it.
fn unused(reader: Reader<'_>, uid: &str, calendar: &str) -> Result<String, DiskError> {
    let mut unused = uid.to_owned();
    while reader.item_of(&unused)?.is_some() {
        unused = uid_beside(&unused, calendar);
    }
    Ok(unused)
}

fn uid_conflict(other: Place) -> Refusal {
    let mut xml = Xml::fragment();
    xml.leaf("d:href", &Target::Object(other.calendar, other.name).href());
    let detail = "a UID has one address in a calendar, and an address one UID";
    let answer = error(StatusCode::FORBIDDEN, "c:no-uid-conflict", &xml.text, detail);
    Refusal::Answer(Box::new(answer))
}

/// What a PUT finds where it goes.
struct Found {
    /// Of the event that is written.
    uid: String,
    condition: Condition,
    is_new: bool,
}

/// Whether an event may be put there, if this holds.
fn find(
    reader: Reader<'_>,
    place: &Place,
    here: Option<Event>,
    event: &Object,
    condition: Condition,
) -> Result<Found, Refusal> {
    check_kept(reader, &place.calendar, event)?;
    let uid = listing::text(event, "uid").unwrap_or_default();
    let other = reader.item_known_as(&place.calendar, uid)?.map(|it| it.place);
    let other = other.filter(|it| it != place);
    if let Some(other) =
        other.or(here.as_ref().filter(|it| it.known_as() != uid).map(|it| it.place.clone()))
    {
        return Err(uid_conflict(other));
    }
    let holds = match (&condition, &here) {
        (Condition::Always, _) | (Condition::Exists, Some(_)) | (Condition::Absent, None) => true,
        (Condition::Matches(etags), Some(event)) => etags.contains(&event.own_etag()),
        (Condition::Exists | Condition::Matches(_), None) | (Condition::Absent, Some(_)) => false,
    };
    if !holds {
        return Err(CommandError::Precondition { now: here.map(|it| it.etag) }.into());
    }
    let is_new = here.is_none();
    let uid = match here {
        Some(event) => event.uid,
        None => unused(reader, uid, &place.calendar)?,
    };
    Ok(Found { uid, condition, is_new })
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
            return refuse(
                StatusCode::FORBIDDEN,
                "c:calendar-collection-location-ok",
                "an event's name in its address is at most 259 bytes long",
            );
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
        let detail = "send text/calendar";
        return refuse(StatusCode::FORBIDDEN, "c:supported-calendar-data", detail);
    }
    let (mut condition, to, told) = (condition(headers)?, place.clone(), headers.clone());
    // Most events invite nobody, and are spared all that follows from it.
    let has = |name: &[u8]| body.windows(name.len()).any(|it| it.eq_ignore_ascii_case(name));
    let (has_attendees, has_organizer) = (has(b"\nATTENDEE"), has(b"\nORGANIZER"));
    let is_mailing = has_attendees && has_organizer && schedule::is_mailing(asked).await?;
    let look = move |view: &View<'_>| {
        let mut event = read(&body)?;
        let here = view.reader.item(&to.calendar, &to.name)?.map(Event::from);
        let keeps_answers = schedule::check_tag(&told, here.as_ref())?;
        if keeps_answers && matches!(condition, Condition::Always) {
            condition = Condition::Matches(here.iter().map(Event::own_etag).collect());
        }
        if has_attendees {
            let (calendar, here) = (&to.calendar, here.as_ref());
            event =
                Saving { view, calendar, here, keeps_answers, is_mailing }.event(event, &body)?;
        }
        let found = find(view.reader, &to, here, &event, condition)?;
        Ok((event, found))
    };
    let (event, found) = asked.read(look).await?;
    let save = Save { uid: found.uid, event, place: place.clone(), condition: found.condition };
    match asked.handle.ask(save).await {
        Ok(_) => {}
        Err(CommandError::TooLarge { .. }) => return Err(too_large()),
        Err(CommandError::Invalid { path, problem }) => {
            let detail = format!("{path}: {problem}");
            return refuse(StatusCode::FORBIDDEN, "c:valid-calendar-data", &detail);
        }
        Err(error) => return Err(error.into()),
    }
    let status = if found.is_new { StatusCode::CREATED } else { StatusCode::NO_CONTENT };
    if prefers(headers, "return=representation") {
        let status = if found.is_new { StatusCode::CREATED } else { StatusCode::OK };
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
    let mut response = status.into_response();
    if has_organizer {
        let look = move |view: &View<'_>| {
            let item = view.reader.item(&place.calendar, &place.name)?;
            Ok(item.and_then(|it| schedule::tag_header(&it.into())))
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
    let (calendar, name) = (calendar.to_owned(), name.to_owned());
    let found = asked.read(move |view| Ok(view.reader.item(&calendar, &name)?)).await?;
    let event = Event::from(found.ok_or_else(Refusal::not_found)?);
    schedule::check_tag(headers, Some(&event))?;
    let uid = event.uid;
    let condition = condition(headers)?;
    match asked.handle.ask(Discard { uid, condition }).await {
        Ok(_) => Ok(StatusCode::NO_CONTENT.into_response()),
        Err(CommandError::UnknownEvent(_)) => Err(Refusal::not_found()),
        Err(error) => Err(error.into()),
    }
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
                "Destination is the address of an event, in a calendar here",
            ));
        }
    };
    let from = Place { calendar, name };
    let condition = condition(headers)?;
    let overwrites = headers.get("overwrite").is_none_or(|it| it != "F");
    let headers = headers.clone();
    // All that may fail comes before what is there is discarded.
    let look = move |view: &View<'_>| {
        let here = view.reader.item(&from.calendar, &from.name)?.map(Event::from);
        schedule::check_tag(&headers, here.as_ref())?;
        let relocation = Relocation { from, to, is_copy, overwrites };
        relocation.check(view.reader, &condition)
    };
    let (save, before) = asked.read(look).await?;
    let is_new = before.is_none();
    if let Some(uid) = before.filter(|it| *it != save.uid) {
        asked.handle.ask(Discard { uid, condition: Condition::Always }).await?;
    }
    asked.handle.ask(save).await?;
    let status = if is_new { StatusCode::CREATED } else { StatusCode::NO_CONTENT };
    Ok(status.into_response())
}

struct Relocation {
    from: Place,
    to: Place,
    is_copy: bool,
    overwrites: bool,
}

impl Relocation {
    /// What is to be written, and the uid of what is there before.
    fn check(
        self,
        reader: Reader<'_>,
        of_source: &Condition,
    ) -> Result<(Save, Option<String>), Refusal> {
        let Self { from, to, is_copy, overwrites } = self;
        let event = reader.item(&from.calendar, &from.name)?.ok_or_else(Refusal::not_found)?;
        let event = Event::from(event);
        if from == to {
            let detail = "it is there already: Destination is another address";
            return refuse(StatusCode::FORBIDDEN, "d:cannot-modify-source", detail);
        }
        let holds = match of_source {
            Condition::Always | Condition::Exists => true,
            Condition::Matches(etags) => etags.contains(&event.own_etag()),
            Condition::Absent => false,
        };
        if !holds {
            return Err(CommandError::Precondition { now: Some(event.etag) }.into());
        }
        let said = read(ical::write(std::slice::from_ref(&*event.object)).as_bytes())?;
        check_kept(reader, &to.calendar, &said)?;
        let before = reader.item(&to.calendar, &to.name)?.map(Event::from);
        let same = reader.item_known_as(&to.calendar, event.known_as())?;
        let is_conflict = |it: &Item| it.place != to && (is_copy || it.uid != event.uid);
        if let Some(other) = same.filter(is_conflict) {
            return Err(uid_conflict(other.place));
        }
        if before.is_some() && !overwrites {
            return Err(CommandError::Precondition { now: None }.into());
        }
        let uid = match &before {
            _ if !is_copy => event.uid.clone(),
            Some(before) if before.known_as() == event.known_as() => before.uid.clone(),
            _ => unused(reader, event.known_as(), &to.calendar)?,
        };
        let condition = match is_copy {
            true => Condition::Always,
            false => Condition::Matches(vec![event.own_etag()]),
        };
        Ok((Save { uid, event: said, place: to, condition }, before.map(|it| it.uid)))
    }
}
