//! PROPFIND, PROPPATCH, and creating and deleting calendars (RFC 4918, sections 9.1 to 9.3 and 9.6; RFC 4791, section
//! 5.3.1; RFC 5689).
//!
//! A calendar's properties are stored as members of its JSCalendar Group. A *dead property* is one that the server does
//! not interpret, but only stores and returns.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::person::PersonRole;
use fasti_calendar::Kind;
use fasti_events::collection::{COMPONENTS, DEFAULT_CALENDAR, is_name};
use fasti_model::command::{
    Call, CheckCalendarHold, Command, Discard, EditCalendar, Reply, Task, WriteOptions,
};
use fasti_policy::POLICIES;
use fasti_query::{ItemHead, Reader};
use serde_json::{Value, json};

use super::multistatus::{Found, Multistatus, PREFERENCE_APPLIED};
use super::path::DavPath;
use super::properties::{DEAD, ORDER, TIME_ZONE, TRANSPARENCY, dead_key};
use super::reports::zone_in;
use super::request::{Context, Refusal, names_of, prefers};
use super::view::{Resource, View};
use super::xml::{APPLE, CALDAV, CALENDARSERVER, DAV, Element, Name};
use crate::client::Rest;
use crate::guard::auth::Caller;
use crate::listing::Listing;
use crate::state::AppState;

/// The longest value of a property, in bytes.
const VALUE_BYTES_MAX: usize = 16 * 1024;
/// The number of events that are read at a time while a calendar is deleted.
const PAGE: usize = 500;
/// The most dead properties of one calendar.
const DEAD_MAX: usize = 64;

pub(crate) async fn propfind(
    context: &Context,
    target: DavPath,
    headers: &HeaderMap,
    body: Option<Element>,
) -> Result<Response, Refusal> {
    let with_members = includes_members(headers)?;
    // A client may ask for a collection's members without the collection itself (RFC 8144, section 2.2).
    let without_root = with_members && prefers(headers, "depth-noroot");
    let selection = Selection::read(body.as_ref())?;

    // Each step answers for one resource: first the target, then its members, or its events if it is a calendar.
    let mut root = Some(target);
    let mut members = Vec::new().into_iter();
    let mut events = Listing::new([], String::new());
    let mut response = context
        .stream(move |view, answer| {
            let found = if let Some(target) = root.take() {
                if with_members {
                    members = view.members(&target)?.into_iter();
                    if let DavPath::Calendar(id) = &target {
                        events = Listing::new([id.clone()], String::new());
                    }
                }
                if without_root {
                    return Ok(Rest::More);
                }
                view.find(&target)?
            } else if let Some(target) = members.next() {
                view.find(&target)?
            } else if let Some((calendar, head)) = events.next(view.reader)? {
                view.listed(calendar, head, selection.prop.as_deref())?
            } else {
                return Ok(Rest::Nothing);
            };

            // The resource may have been deleted since it was listed.
            if let Some(resource) = found {
                selection.write(view, answer, &resource);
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

/// Whether the `Depth` header asks for the target's members too.
fn includes_members(headers: &HeaderMap) -> Result<bool, Refusal> {
    let depth = headers.get("depth").map(|value| value.as_bytes().to_ascii_lowercase());
    match depth.as_deref() {
        None | Some(b"0") => Ok(false),
        Some(b"1") => Ok(true),
        Some(b"infinity") => {
            let detail = "Depth: infinity is not supported; use Depth: 1";
            Err(Refusal::forbidden("d:propfind-finite-depth", detail))
        }
        Some(_) => Err(Refusal::malformed("Depth must be 0, 1 or infinity")),
    }
}

/// The properties that a PROPFIND asks for. The default is `allprop`.
#[derive(Default)]
struct Selection {
    /// `propname`: the names of all properties, without values.
    names_only: bool,
    /// `prop`: only these properties.
    prop: Option<Vec<Name>>,
    /// `include`: properties in addition to those of `allprop`.
    include: Vec<Name>,
}

impl Selection {
    fn read(body: Option<&Element>) -> Result<Self, Refusal> {
        let Some(body) = body else { return Ok(Self::default()) };
        if !body.is(DAV, "propfind") {
            return Err(Refusal::malformed("PROPFIND requires a propfind element"));
        }

        let names_in =
            |part| body.child(DAV, part).map(|list| names_of(list.elements())).transpose();
        Ok(Self {
            names_only: body.child(DAV, "propname").is_some(),
            prop: names_in("prop")?,
            include: names_in("include")?.unwrap_or_default(),
        })
    }

    fn write(&self, view: &View<'_>, answer: &mut Multistatus, resource: &Resource) {
        if self.names_only {
            let names = without_values(view.names(resource, false));
            answer.properties(&resource.target, &names, &[]);
        } else if let Some(names) = &self.prop {
            view.write_properties(answer, resource, names);
        } else {
            let mut names = view.names(resource, true);
            names.extend(self.include.iter().cloned());
            view.write_properties(answer, resource, &names);
        }
    }
}

fn without_values(names: Vec<Name>) -> Vec<Found> {
    names.into_iter().map(|name| (name, String::new())).collect()
}

/// A request's changes to a calendar's properties. If one is refused, none is applied.
#[derive(Default)]
struct Changes {
    /// New values of the Group's members. Null removes a member.
    patch: Object,
    /// New values of dead properties, by [`dead_key`].
    dead: BTreeMap<String, Value>,
    accepted: Vec<Name>,
    refused: Vec<(StatusCode, Name)>,
}

impl Changes {
    /// Adds the change of one property. `element` has its new value, and `None` removes it.
    fn add(&mut self, name: &Name, element: Option<&Element>) {
        match self.try_add(name, element) {
            Ok(()) => self.accepted.push(name.clone()),
            Err(status) => self.refused.push((status, name.clone())),
        }
    }

    fn try_add(&mut self, name: &Name, element: Option<&Element>) -> Result<(), StatusCode> {
        let text = element.map(Element::text);
        if element.is_some_and(|element| element.inner().len() > VALUE_BYTES_MAX) {
            return Err(StatusCode::INSUFFICIENT_STORAGE);
        }

        let mut set = |member: &str, value: Value| {
            self.patch.insert(member.to_owned(), value);
        };
        match (name.space.as_str(), name.local.as_str()) {
            (DAV, "displayname") => set("title", json!(text)),
            (CALDAV, "calendar-description") => set("description", json!(text)),
            (APPLE, "calendar-color") => set("color", json!(text.as_deref().map(str::trim))),
            (APPLE, "calendar-order") => {
                let order: Option<i64> = match text {
                    None => None,
                    Some(text) => Some(text.trim().parse().map_err(|_| StatusCode::CONFLICT)?),
                };
                set(ORDER, json!(order));
            }
            (CALDAV, "calendar-timezone") => {
                // An unreadable time zone would silently become UTC.
                if text.as_ref().is_some_and(|text| zone_in(text).is_none()) {
                    return Err(StatusCode::FORBIDDEN);
                }
                set(TIME_ZONE, json!(text));
            }
            (CALDAV, "schedule-calendar-transp") => {
                let is_transparent =
                    element.is_some_and(|element| element.child(CALDAV, "transparent").is_some());
                set(TRANSPARENCY, json!(is_transparent.then_some("transparent")));
            }
            (CALDAV, "supported-calendar-component-set") => {
                let kinds = element.map(known_components).unwrap_or_default();
                if element.is_some() && kinds.is_empty() {
                    return Err(StatusCode::FORBIDDEN);
                }
                // A calendar without the member accepts every kind.
                let allows_all = kinds.len() == Kind::ALL.len();
                set(COMPONENTS, if allows_all { Value::Null } else { json!(kinds) });
            }
            // These properties are computed, and cannot be set.
            (DAV | CALDAV, _) | (CALENDARSERVER, "getctag") => return Err(StatusCode::FORBIDDEN),
            _ => {
                let value = element.map(Element::inner);
                self.dead.insert(dead_key(name), json!(value));
            }
        }
        Ok(())
    }

    /// The patch of the calendar's Group.
    fn into_patch(mut self) -> Object {
        if !self.dead.is_empty() {
            self.patch.insert(DEAD.into(), json!(self.dead));
        }
        self.patch
    }

    /// The response when the changes are not applied. The accepted ones fail because of the refused ones.
    fn into_failure(self, target: &DavPath) -> Response {
        let mut statuses = Vec::new();
        for (status, name) in self.refused {
            statuses.push((status, without_values(vec![name])));
        }
        statuses.push((StatusCode::FAILED_DEPENDENCY, without_values(self.accepted)));
        multistatus(target, &statuses)
    }
}

/// The components in a `supported-calendar-component-set` that Fasti supports, such as `VEVENT`.
fn known_components(set: &Element) -> Vec<&'static str> {
    let names: Vec<&str> =
        set.children(CALDAV, "comp").filter_map(|comp| comp.attribute("name")).collect();
    Kind::ALL.into_iter().map(Kind::component).filter(|kind| names.contains(kind)).collect()
}

fn multistatus(target: &DavPath, statuses: &[(StatusCode, Vec<Found>)]) -> Response {
    let mut answer = Multistatus::new(false);
    answer.statuses(target, statuses);
    answer.finish()
}

pub(crate) async fn proppatch(
    context: &Context,
    target: &DavPath,
    body: Option<Element>,
) -> Result<Response, Refusal> {
    let Some(body) = body.filter(|body| body.is(DAV, "propertyupdate")) else {
        return Err(Refusal::malformed("PROPPATCH requires a propertyupdate element"));
    };
    let mut changes = read_property_update(&body, target);

    if let DavPath::Calendar(id) = target {
        let stored = count_dead_properties(context, id.clone()).await?;
        if stored + changes.dead.len() > DEAD_MAX {
            for name in std::mem::take(&mut changes.accepted) {
                changes.refused.push((StatusCode::INSUFFICIENT_STORAGE, name));
            }
        }
    }
    if !changes.refused.is_empty() {
        return Ok(changes.into_failure(target));
    }

    let accepted = without_values(std::mem::take(&mut changes.accepted));
    if let DavPath::Calendar(id) = target
        && !accepted.is_empty()
    {
        save_properties(context, id, changes).await?;
    }
    Ok(multistatus(target, &[(StatusCode::OK, accepted)]))
}

/// Reads the `set` and `remove` instructions of a PROPPATCH. Only calendars have writable properties.
fn read_property_update(body: &Element, target: &DavPath) -> Changes {
    let mut changes = Changes::default();
    for instruction in body.elements() {
        let is_set = instruction.is(DAV, "set");
        if !is_set && !instruction.is(DAV, "remove") {
            continue;
        }
        let Some(prop) = instruction.child(DAV, "prop") else { continue };

        for element in prop.elements() {
            let is_fixed_at_creation = element.is(CALDAV, "supported-calendar-component-set");
            if matches!(target, DavPath::Calendar(_)) && !is_fixed_at_creation {
                changes.add(&element.name, is_set.then_some(element));
            } else {
                changes.refused.push((StatusCode::FORBIDDEN, element.name.clone()));
            }
        }
    }
    changes
}

async fn count_dead_properties(context: &Context, calendar: String) -> Result<usize, Refusal> {
    let group = context.read(move |view| Ok(view.reader.calendar(&calendar)?)).await?;
    let dead = group.as_ref().and_then(|group| group.get(DEAD)).and_then(Value::as_object);
    Ok(dead.map_or(0, |properties| properties.len()))
}

/// Handles MKCALENDAR, and MKCOL with a calendar's resource type.
pub(crate) async fn make_calendar(
    context: &Context,
    target: &DavPath,
    body: Option<Element>,
    is_mkcol: bool,
) -> Result<Response, Refusal> {
    let id = check_new_url(context, target, is_mkcol).await?;

    let (space, root) = if is_mkcol { (DAV, "mkcol") } else { (CALDAV, "mkcalendar") };
    if body.as_ref().is_some_and(|body| !body.is(space, root)) {
        let detail = "invalid request body for creating a calendar";
        let response = (StatusCode::UNSUPPORTED_MEDIA_TYPE, detail).into_response();
        return Err(Refusal::Dav(Box::new(response)));
    }

    let sets = body.iter().flat_map(|body| body.children(DAV, "set"));
    let properties: Vec<&Element> =
        sets.filter_map(|set| set.child(DAV, "prop")).flat_map(Element::elements).collect();
    let resource_type = properties.iter().find(|property| property.is(DAV, "resourcetype"));
    let is_calendar = resource_type.is_some_and(|kind| kind.child(CALDAV, "calendar").is_some());
    if is_mkcol && !is_calendar {
        let detail =
            "only calendars can be created; send MKCALENDAR, or a resourcetype with calendar";
        return Err(Refusal::forbidden("d:valid-resourcetype", detail));
    }

    let mut changes = Changes::default();
    for element in properties.into_iter().filter(|property| !property.is(DAV, "resourcetype")) {
        changes.add(&element.name, Some(element));
    }
    if !changes.refused.is_empty() || changes.dead.len() > DEAD_MAX {
        return Ok(changes.into_failure(target));
    }

    save_properties(context, id, changes).await?;
    Ok(StatusCode::CREATED.into_response())
}

/// Accepts a title that another calendar has. An app cannot answer a question, and may call each new calendar "Untitled".
async fn save_properties(context: &Context, id: &str, changes: Changes) -> Result<(), Refusal> {
    let edit = EditCalendar { calendar: id.to_owned(), patch: Some(changes.into_patch()) };
    context.handle.call(Call::new(edit).confirmed()).await?;
    Ok(())
}

/// Checks that a calendar can be created at `target`, and returns its ID.
async fn check_new_url<'a>(
    context: &Context,
    target: &'a DavPath,
    is_mkcol: bool,
) -> Result<&'a str, Refusal> {
    const LOCATION_OK: &str = "c:calendar-collection-location-ok";

    let DavPath::Calendar(id) = target else {
        let detail = "calendars must be created under /dav/calendars/";
        // A missing parent collection is a conflict (RFC 4918, section 9.3).
        if let DavPath::Object(parent, _) = target
            && !context.has(&DavPath::Calendar(parent.clone())).await?
        {
            return Err(Refusal::precondition(StatusCode::CONFLICT, LOCATION_OK, detail));
        }
        return Err(Refusal::forbidden(LOCATION_OK, detail));
    };

    if !is_name(id) {
        let detail = "a calendar's name in its URL must be at most 259 bytes long";
        return Err(Refusal::forbidden(LOCATION_OK, detail));
    }
    if context.has(target).await? {
        let status = if is_mkcol { StatusCode::METHOD_NOT_ALLOWED } else { StatusCode::FORBIDDEN };
        let detail = "a calendar already exists at this URL";
        return Err(Refusal::precondition(status, "d:resource-must-be-null", detail));
    }
    Ok(id)
}

/// Deletes a calendar. Its events would disappear at every office, so a nonempty one is only hidden from a user, unless they
/// created it and all its events. The node's token also removes the events, except for published policies.
pub(crate) async fn remove_calendar(
    app: &AppState,
    context: &Context,
    caller: &Caller,
    id: &str,
) -> Result<Response, Refusal> {
    let refuse = |detail: &str| Err(Refusal::forbidden("d:need-privileges", detail));

    let mut events = events_after(context, id, String::new()).await?;
    let has_policies = id == POLICIES && !events.is_empty();
    let is_permanent = id == DEFAULT_CALENDAR || has_policies;

    let calendar = id.to_owned();
    let is_own = context.read(move |view| Ok(view.reader.owns_calendar(&calendar)?)).await?;
    let is_shared = !events.is_empty() && !is_own;
    let user_may_delete = !is_permanent && !is_shared && context.role >= PersonRole::Editor;
    // The operator role is not enough, because operators use calendar apps too. No app has the node's token.
    let has_node_token = caller.name.is_empty();
    if !user_may_delete && !has_node_token {
        set_hidden(app, caller, id, true).await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }

    if is_permanent {
        return refuse("this calendar cannot be deleted");
    }
    // The core refuses too, but only after the events are gone.
    match app.handle.ask(CheckCalendarHold { calendar: id.to_owned() }).await {
        Err(CommandError::NotAllowed(_)) => return refuse("this calendar is under a legal hold"),
        result => result?,
    }
    check_deletion(context, id).await?;

    while let Some(last_name) = events.last().map(|event| event.name.clone()) {
        for ItemHead { uid, .. } in events {
            match context.handle.ask(Discard { uid, condition: Condition::Always }).await {
                Ok(_) | Err(CommandError::UnknownEvent(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        events = events_after(context, id, last_name).await?;
    }
    context.handle.ask(EditCalendar { calendar: id.to_owned(), patch: None }).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Tries all the writes that delete a calendar, so that a refusal of one leaves every event in place.
async fn check_deletion(context: &Context, id: &str) -> Result<(), Refusal> {
    let mut events = events_after(context, id, String::new()).await?;
    while let Some(last_name) = events.last().map(|event| event.name.clone()) {
        let discard = |ItemHead { uid, .. }| Discard { uid, condition: Condition::Always };
        let discards = events.into_iter().map(discard).map(Command::from).collect();
        for result in predict(context, discards).await? {
            match result {
                Ok(_) | Err(CommandError::UnknownEvent(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        events = events_after(context, id, last_name).await?;
    }

    let deletion = EditCalendar { calendar: id.to_owned(), patch: None };
    for result in predict(context, vec![deletion.into()]).await? {
        result?;
    }
    Ok(())
}

/// The replies that these commands would get.
async fn predict(context: &Context, commands: Vec<Command>) -> Result<Vec<Reply>, CommandError> {
    let tasks = commands.into_iter().map(|command| Task::new(command, WriteOptions::default()));
    let call = Call::dry_run(tasks.collect());
    context.handle.call(call).await?.into_predictions()
}

/// The page of a calendar's events whose names follow `after`, as the office sees them rather than the caller.
async fn events_after(
    context: &Context,
    calendar: &str,
    after: String,
) -> Result<Vec<ItemHead>, Refusal> {
    let calendar = calendar.to_owned();
    context
        .read(move |view| {
            Ok(Reader::office(view.reader.disk()).items(&calendar, &after, PAGE)?.items)
        })
        .await
}

/// Hides a calendar from the caller's apps, or shows it again.
pub(crate) async fn set_hidden(
    app: &AppState,
    caller: &Caller,
    id: &str,
    is_hidden: bool,
) -> Result<(), Refusal> {
    let name = caller.name.clone();
    let id = id.to_owned();
    Ok(app.people.change(move |people| people.hide(&name, &id, is_hidden)).await?)
}
