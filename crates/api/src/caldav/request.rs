//! A calendar app's request, its caller, and the errors that refuse it.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use fasti_base::disk::DiskError;
use fasti_base::error::CommandError;
use fasti_base::person::PersonRole;
use fasti_calendar::Zone;
use fasti_model::command::ResourceView;

use super::data::DataRequest;
use super::multistatus;
use super::xml::{DAV, Element, Name};
use crate::Client;
use crate::access::people::People;
use crate::guard::auth::Caller;
use crate::http::problem::Problem;
use crate::state::AppState;

/// The most properties in a request, because each is computed for each event. No app asks for more than about 50.
const NAMES_MAX: usize = 1000;

/// An error response.
pub(crate) enum Refusal {
    /// An error in the form that the rest of the API uses.
    Problem(Problem),
    /// A finished response, usually WebDAV's XML error.
    Dav(Box<Response>),
}

impl Refusal {
    /// An XML error that names a failed precondition, such as `c:valid-filter`.
    pub(crate) fn precondition(status: StatusCode, name: &str, detail: &str) -> Self {
        Self::Dav(Box::new(multistatus::error(status, name, "", detail)))
    }

    /// A failed precondition with the status 403.
    pub(crate) fn forbidden(precondition: &str, detail: &str) -> Self {
        Self::precondition(StatusCode::FORBIDDEN, precondition, detail)
    }

    pub(crate) fn malformed(detail: &str) -> Self {
        Self::Problem(Problem::malformed(detail))
    }

    pub(crate) fn not_found() -> Self {
        let detail = "resource not found";
        Self::Problem(Problem::new(StatusCode::NOT_FOUND, "unknown-path", detail))
    }

    pub(crate) fn not_allowed() -> Self {
        let detail = "this method is not allowed on this resource";
        Self::Problem(Problem::new(StatusCode::METHOD_NOT_ALLOWED, "method-not-allowed", detail))
    }
}

impl From<Problem> for Refusal {
    fn from(problem: Problem) -> Self {
        Self::Problem(problem)
    }
}

impl From<CommandError> for Refusal {
    fn from(error: CommandError) -> Self {
        match error {
            CommandError::Only { .. } | CommandError::NotAllowed(_) => {
                let detail = error.to_string();
                let mut response =
                    multistatus::error(StatusCode::FORBIDDEN, "d:need-privileges", "", &detail);
                // The audit log records it like any other refusal.
                let (problem, _) = Problem::from(error).into_response().into_parts();
                *response.extensions_mut() = problem.extensions;
                Self::Dav(Box::new(response))
            }
            // After a 409, an app such as DAVx5 drops its user's edit. After a 503, it sends the edit again later.
            CommandError::BelowFloor { .. } => {
                let detail = error.to_string();
                Self::Problem(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", detail))
            }
            error => Self::Problem(error.into()),
        }
    }
}

impl From<DiskError> for Refusal {
    fn from(error: DiskError) -> Self {
        Self::Problem(error.into())
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        match self {
            Self::Problem(problem) => problem.into_response(),
            Self::Dav(answer) => *answer,
        }
    }
}

/// The caller and the options of a request under `/dav/`. Its methods for reading the database are in `view`.
#[derive(Clone)]
pub(crate) struct Context {
    /// Sends commands to the core as the caller.
    pub(crate) handle: Client,
    /// The name of the caller's principal.
    pub(crate) person: String,
    pub(crate) role: PersonRole,
    /// The IDs of the calendars that the caller has hidden.
    pub(crate) hidden: Arc<BTreeSet<String>>,
    /// The IDs of the inbox messages that the caller has deleted.
    pub(crate) dismissed: Arc<BTreeSet<String>>,
    /// The bookable resources. Loaded only if the request may concern them.
    pub(crate) resources: Arc<[ResourceView]>,
    /// The names of this node's users.
    pub(crate) people: Arc<[String]>,
    pub(crate) accounts: Arc<People>,
    /// The sorted addresses of other offices' users. Loaded only if the request may concern them.
    pub(crate) remote_users: Arc<[String]>,
    /// Whether the user syncs only their own events and the office's policies.
    pub(crate) only_mine: bool,
    /// Whether the response omits missing properties (RFC 8144).
    pub(crate) is_minimal: bool,
    /// The form in which a report requests `calendar-data`.
    pub(crate) data_request: Option<DataRequest>,
    /// The time zone for events that have none.
    pub(crate) zone: Zone,
}

impl Context {
    pub(crate) fn new(app: &AppState, caller: &Caller, headers: &HeaderMap) -> Self {
        let is_brief =
            headers.get("brief").is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"t"));
        Self {
            handle: app.handle.clone(),
            person: if caller.name.is_empty() {
                super::OPERATOR.to_owned()
            } else {
                app.people.name_of(&caller.name)
            },
            role: caller.role,
            hidden: Arc::new(app.people.hidden(&caller.name)),
            dismissed: Arc::new(app.people.dismissed(&caller.name)),
            resources: Arc::default(),
            people: app.people.names(),
            accounts: Arc::clone(&app.people),
            remote_users: Arc::default(),
            only_mine: app.people.syncs_only_mine(&caller.name),
            is_minimal: prefers(headers, "return=minimal") || is_brief,
            data_request: None,
            zone: app.zone.clone(),
        }
    }

    /// The properties that a report asks for.
    pub(crate) fn names_in(&self, body: &Element) -> Result<Vec<Name>, Refusal> {
        match body.child(DAV, "prop") {
            Some(prop) => names_of(prop.elements()),
            None if body.child(DAV, "allprop").is_some() => {
                Ok(["getetag", "getcontenttype", "resourcetype"]
                    .map(|local| Name::new(DAV, local))
                    .into())
            }
            // The client only lists the resources.
            None => Ok(vec![Name::new(DAV, "getetag")]),
        }
    }
}

/// The names of these elements, in order and without duplicates.
pub(crate) fn names_of<'a>(
    elements: impl Iterator<Item = &'a Element>,
) -> Result<Vec<Name>, Refusal> {
    let mut seen = BTreeSet::new();
    let names: Vec<Name> =
        elements.map(|element| &element.name).filter(|name| seen.insert(*name)).cloned().collect();
    if names.len() > NAMES_MAX {
        let detail = format!("request at most {NAMES_MAX} properties at a time");
        return Err(Refusal::malformed(&detail));
    }
    Ok(names)
}

/// Whether a `Prefer` header lists this preference (RFC 7240).
pub(crate) fn prefers(headers: &HeaderMap, preference: &str) -> bool {
    let lines = headers.get_all("prefer").iter().filter_map(|value| value.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|item| item.trim().eq_ignore_ascii_case(preference))
}
