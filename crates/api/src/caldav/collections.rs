//! Collections and properties (RFC 4918, sections 9.1 to 9.3 and 9.6; RFC 4791, section 5.3.1; RFC 5689).

use std::collections::BTreeMap;

use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use fasti_calendar::Kind;
use fasti_core::CommandError;
use fasti_core::UserRole;
use fasti_core::collection::COMPONENTS;
use fasti_core::collection::{DEFAULT_CALENDAR, is_name};
use fasti_core::command::{CheckCalendarHold, Condition, Discard, EditCalendar, Object};
use fasti_core::policy::POLICIES;
use fasti_core::query::Reader;
use serde_json::{Value, json};

use super::multistatus::{Found, Multistatus, PREFERENCE_APPLIED, error};
use super::path::Target;
use super::properties::{DEAD, ORDER, TIME_ZONE, TRANSPARENCY, dead_key};
use super::reports::zone_in;
use super::request::{Asked, Refusal, names_of, prefers};
use super::xml::{APPLE, CALDAV, CALENDARSERVER, DAV, Element, Name};
use crate::client::Rest;
use crate::guard::auth::Caller;
use crate::listing::Listing;
use crate::state::AppState;

/// Longest value of a property in bytes.
const VALUE_BYTES_MAX: usize = 16 * 1024;
/// Events that are discarded before the next ones are looked for.
const PAGE: usize = 500;
/// Most properties that mean nothing here.
const DEAD_MAX: usize = 64;

pub(crate) async fn propfind(
    asked: &Asked,
    target: Target,
    headers: &HeaderMap,
    body: Option<Element>,
) -> Result<Response, Refusal> {
    let depth = headers.get("depth").map(|it| it.as_bytes().to_ascii_lowercase());
    let with_members = match depth.as_deref() {
        None | Some(b"0") => false,
        Some(b"1") => true,
        Some(b"infinity") => {
            let detail = "Depth: infinity is not supported; use Depth: 1";
            let answer = error(StatusCode::FORBIDDEN, "d:propfind-finite-depth", "", detail);
            return Err(Refusal::Answer(Box::new(answer)));
        }
        Some(_) => return Err(Refusal::malformed("Depth must be 0, 1 or infinity")),
    };
    // Who knows a calendar well asks for what is in it alone (RFC 8144, section 2.2).
    let without_root = with_members && prefers(headers, "depth-noroot");
    if body.as_ref().is_some_and(|it| !it.is(DAV, "propfind")) {
        return Err(Refusal::malformed("PROPFIND requires a propfind element"));
    }
    let names_in = |part| {
        let part = body.as_ref().and_then(|it| it.child(DAV, part));
        part.map(|it| names_of(it.elements())).transpose()
    };
    let (prop, include) = (names_in("prop")?, names_in("include")?.unwrap_or_default());
    let is_of_names = body.as_ref().is_some_and(|it| it.child(DAV, "propname").is_some());
    let (mut own, mut members) = (Some(target), Vec::new().into_iter());
    let mut events = Listing::new([], String::new());
    let mut response = asked
        .tell(move |view, answer| {
            let found = if let Some(target) = own.take() {
                if with_members {
                    members = view.members(&target)?.into_iter();
                }
                if let (true, Target::Calendar(id)) = (with_members, &target) {
                    events = Listing::new([id.clone()], String::new());
                }
                if without_root {
                    return Ok(Rest::More);
                }
                view.find(&target)?
            } else if let Some(target) = members.next() {
                view.find(&target)?
            } else if let Some((calendar, head)) = events.next(view.reader)? {
                view.listed(calendar, head, prop.as_deref())?
            } else {
                return Ok(Rest::Nothing);
            };
            // It may have been taken away meanwhile.
            let Some(found) = found else { return Ok(Rest::More) };
            if is_of_names {
                let names = view.names(&found, false).into_iter();
                let names: Vec<Found> = names.map(|name| (name, String::new())).collect();
                answer.properties(&found.target, &names, &[]);
            } else if let Some(names) = &prop {
                view.tell(answer, &found, names);
            } else {
                let mut names = view.names(&found, true);
                names.extend(include.iter().cloned());
                view.tell(answer, &found, &names);
            }
            Ok(Rest::More)
        })
        .await?;
    if without_root {
        let applied = HeaderValue::from_static("depth-noroot");
        response.headers_mut().append(PREFERENCE_APPLIED, applied);
    }
    Ok(response)
}

/// What a request wants to be different of a calendar.
#[derive(Default)]
struct Changes {
    patch: Object,
    dead: BTreeMap<String, Value>,
    done: Vec<Name>,
    refused: Vec<(StatusCode, Name)>,
}

impl Changes {
    /// Of one property: its new value, or none if it is to go.
    fn take(&mut self, name: &Name, element: Option<&Element>) {
        match self.try_take(name, element) {
            Ok(()) => self.done.push(name.clone()),
            Err(status) => self.refused.push((status, name.clone())),
        }
    }

    fn try_take(&mut self, name: &Name, element: Option<&Element>) -> Result<(), StatusCode> {
        let text = element.map(Element::text);
        if element.is_some_and(|it| it.inner().len() > VALUE_BYTES_MAX) {
            return Err(StatusCode::INSUFFICIENT_STORAGE);
        }
        let mut set = |member: &str, value: Value| {
            self.patch.insert(member.to_owned(), value);
        };
        match (name.space.as_str(), name.local.as_str()) {
            (DAV, "displayname") => set("title", json!(text)),
            (CALDAV, "calendar-description") => set("description", json!(text)),
            (APPLE, "calendar-color") => set("color", json!(text.map(|it| it.trim().to_owned()))),
            (APPLE, "calendar-order") => {
                let order: Option<i64> = match text {
                    None => None,
                    Some(text) => Some(text.trim().parse().map_err(|_| StatusCode::CONFLICT)?),
                };
                set(ORDER, json!(order));
            }
            (CALDAV, "calendar-timezone") => {
                // One that can't be understood would silently be UTC.
                if text.as_ref().is_some_and(|text| zone_in(text).is_none()) {
                    return Err(StatusCode::FORBIDDEN);
                }
                set(TIME_ZONE, json!(text));
            }
            (CALDAV, "schedule-calendar-transp") => {
                let is_transparent =
                    element.is_some_and(|it| it.child(CALDAV, "transparent").is_some());
                set(TRANSPARENCY, json!(is_transparent.then_some("transparent")));
            }
            (CALDAV, "supported-calendar-component-set") => {
                let comps = element.into_iter().flat_map(Element::elements);
                let comps = comps.filter(|it| it.is(CALDAV, "comp"));
                let names: Vec<&str> = comps.filter_map(|it| it.attribute("name")).collect();
                let kept: Vec<&str> = Kind::ALL
                    .into_iter()
                    .map(Kind::component)
                    .filter(|kind| names.contains(kind))
                    .collect();
                if element.is_some() && kept.is_empty() {
                    return Err(StatusCode::FORBIDDEN);
                }
                set(COMPONENTS, json!((kept.len() < Kind::ALL.len()).then_some(kept)));
            }
            // What follows from other things can't be said.
            (DAV | CALDAV, _) | (CALENDARSERVER, "getctag") => return Err(StatusCode::FORBIDDEN),
            _ => {
                let value = element.map(Element::inner);
                self.dead.insert(dead_key(name), json!(value));
            }
        }
        Ok(())
    }

    /// The patch of the calendar's Group.
    fn patch(mut self) -> Object {
        if !self.dead.is_empty() {
            self.patch.insert(DEAD.into(), json!(self.dead));
        }
        self.patch
    }
}

pub(crate) async fn proppatch(
    asked: &Asked,
    target: &Target,
    body: Option<Element>,
) -> Result<Response, Refusal> {
    let Some(body) = body.filter(|it| it.is(DAV, "propertyupdate")) else {
        return Err(Refusal::malformed("PROPPATCH requires a propertyupdate element"));
    };
    let mut changes = Changes::default();
    for part in body.elements() {
        let is_set = part.is(DAV, "set");
        if !is_set && !part.is(DAV, "remove") {
            continue;
        }
        for element in part.child(DAV, "prop").into_iter().flat_map(Element::elements) {
            let is_made_once = element.is(CALDAV, "supported-calendar-component-set");
            match target {
                Target::Calendar(_) if !is_made_once => {
                    changes.take(&element.name, is_set.then_some(element));
                }
                _ => changes.refused.push((StatusCode::FORBIDDEN, element.name.clone())),
            }
        }
    }
    if let Target::Calendar(id) = target {
        let id = id.clone();
        let about = asked.read(move |view| Ok(view.reader.calendar(&id)?)).await?;
        let dead = about.as_ref().and_then(|it| it.get(DEAD)).and_then(Value::as_object);
        let known = dead.map_or(0, |it| it.len());
        if known + changes.dead.len() > DEAD_MAX {
            let dead = std::mem::take(&mut changes.done);
            changes
                .refused
                .extend(dead.into_iter().map(|it| (StatusCode::INSUFFICIENT_STORAGE, it)));
        }
    }
    let mut statuses: Vec<(StatusCode, Vec<Found>)> = Vec::new();
    let plain = |names: &[Name]| names.iter().map(|it| (it.clone(), String::new())).collect();
    if changes.refused.is_empty() {
        statuses.push((StatusCode::OK, plain(&changes.done)));
        if let Target::Calendar(id) = target
            && !changes.done.is_empty()
        {
            let edit = EditCalendar { calendar: id.clone(), patch: Some(changes.patch()) };
            asked.handle.ask(edit).await?;
        }
    } else {
        // All or nothing.
        for (status, name) in &changes.refused {
            statuses.push((*status, plain(std::slice::from_ref(name))));
        }
        statuses.push((StatusCode::FAILED_DEPENDENCY, plain(&changes.done)));
    }
    let mut answer = Multistatus::new(false);
    answer.statuses(target, &statuses);
    Ok(answer.finish())
}

pub(crate) async fn make_calendar(
    asked: &Asked,
    target: &Target,
    body: Option<Element>,
    is_mkcol: bool,
) -> Result<Response, Refusal> {
    let refuse = |status, name, detail: &str| {
        Err(Refusal::Answer(Box::new(error(status, name, "", detail))))
    };
    let Target::Calendar(id) = target else {
        let detail = "calendars must be created under /dav/calendars/";
        // RFC 4918, section 9.3: there is nothing that it could be in.
        if let Target::Object(id, _) = target
            && !asked.has(&Target::Calendar(id.clone())).await?
        {
            return refuse(StatusCode::CONFLICT, "c:calendar-collection-location-ok", detail);
        }
        return refuse(StatusCode::FORBIDDEN, "c:calendar-collection-location-ok", detail);
    };
    if !is_name(id) {
        let detail = "a calendar's name in its URL must be at most 259 bytes long";
        return refuse(StatusCode::FORBIDDEN, "c:calendar-collection-location-ok", detail);
    }
    if asked.has(target).await? {
        let detail = "a calendar already exists at this URL";
        return match is_mkcol {
            true => refuse(StatusCode::METHOD_NOT_ALLOWED, "d:resource-must-be-null", detail),
            false => refuse(StatusCode::FORBIDDEN, "d:resource-must-be-null", detail),
        };
    }
    let expected = if is_mkcol { (DAV, "mkcol") } else { (CALDAV, "mkcalendar") };
    if body.as_ref().is_some_and(|it| !it.is(expected.0, expected.1)) {
        let detail = "invalid request body for creating a calendar";
        return Err(Refusal::Answer(Box::new(
            (StatusCode::UNSUPPORTED_MEDIA_TYPE, detail).into_response(),
        )));
    }
    let sets = body.iter().flat_map(Element::elements).filter(|it| it.is(DAV, "set"));
    let props: Vec<&Element> =
        sets.filter_map(|it| it.child(DAV, "prop")).flat_map(Element::elements).collect();
    let kind = props.iter().find(|it| it.is(DAV, "resourcetype"));
    if is_mkcol && kind.is_none_or(|it| it.child(CALDAV, "calendar").is_none()) {
        let detail =
            "only calendars can be created; send MKCALENDAR, or a resourcetype with calendar";
        return refuse(StatusCode::FORBIDDEN, "d:valid-resourcetype", detail);
    }
    let mut changes = Changes::default();
    for element in props.into_iter().filter(|it| !it.is(DAV, "resourcetype")) {
        changes.take(&element.name, Some(element));
    }
    if !changes.refused.is_empty() || changes.dead.len() > DEAD_MAX {
        let mut statuses: Vec<(StatusCode, Vec<Found>)> = Vec::new();
        for (status, name) in changes.refused {
            statuses.push((status, vec![(name, String::new())]));
        }
        let rest = changes.done.into_iter().map(|it| (it, String::new())).collect();
        statuses.push((StatusCode::FAILED_DEPENDENCY, rest));
        let mut answer = Multistatus::new(false);
        answer.statuses(target, &statuses);
        return Ok(answer.finish());
    }
    let edit = EditCalendar { calendar: id.clone(), patch: Some(changes.patch()) };
    asked.handle.ask(edit).await?;
    Ok(StatusCode::CREATED.into_response())
}

/// Deletes a calendar. Its events would disappear at every office, so a nonempty one is only hidden from a user, unless they
/// created it and all its events. The node's token also removes the events, except for published policies.
pub(crate) async fn remove_calendar(
    app: &AppState,
    asked: &Asked,
    caller: &Caller,
    id: &str,
) -> Result<Response, Refusal> {
    let refuse = |detail: &str| {
        let answer = error(StatusCode::FORBIDDEN, "d:need-privileges", "", detail);
        Err(Refusal::Answer(Box::new(answer)))
    };
    let page = async |after: String| {
        let id = id.to_owned();
        asked
            .read(move |view| {
                Ok(Reader::office(view.reader.disk()).items(&id, &after, PAGE)?.items)
            })
            .await
    };
    let mut events = page(String::new()).await?;
    let stays = id == DEFAULT_CALENDAR || id == POLICIES && !events.is_empty();
    // Operators have phones too: it takes the token, which no app has.
    let calendar = id.to_owned();
    let is_own = asked.read(move |view| Ok(view.reader.owns_calendar(&calendar)?)).await?;
    let is_shared = stays || !events.is_empty() && !is_own;
    if (is_shared || asked.role < UserRole::Editor) && !caller.name.is_empty() {
        hide(app, caller, id, true).await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    if stays {
        return refuse("this calendar cannot be deleted");
    }
    // The core refuses too, but only after the events are gone.
    match app.handle.ask(CheckCalendarHold { calendar: id.to_owned() }).await {
        Err(CommandError::NotAllowed(_)) => return refuse("this calendar is under a legal hold"),
        result => result?,
    }
    while let Some(last) = events.last().map(|it| it.name.clone()) {
        for uid in events.into_iter().map(|it| it.uid) {
            match asked.handle.ask(Discard { uid, condition: Condition::Always }).await {
                Ok(_) | Err(CommandError::UnknownEvent(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        events = page(last).await?;
    }
    asked.handle.ask(EditCalendar { calendar: id.to_owned(), patch: None }).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Somebody wants to see a calendar no more, or again.
pub(crate) async fn hide(
    app: &AppState,
    caller: &Caller,
    id: &str,
    hides: bool,
) -> Result<(), Refusal> {
    let (name, id) = (caller.name.clone(), id.to_owned());
    Ok(app.people.change(move |people| people.hide(&name, &id, hides)).await?)
}
