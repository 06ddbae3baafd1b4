//! Errors as RFC 9457 problem details, with a remedy in `hint`.

use axum::Json;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use fasti_base::disk::DiskError;
use fasti_base::error::{CommandError, Who};
use fasti_base::person::PersonRole;
use fasti_base::warning::Warning;
use schemars::JsonSchema;
use serde::Serialize;

use crate::http::operation::{Operation, Output, Success};

/// The default `Retry-After` of a 503 response, in seconds.
const RETRY_AFTER_S: u64 = 1;

const FEATURE_INACTIVE: &str = "feature-inactive";

/// A response extension with the name of a 401, 403 or 429 problem, for the audit log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Refused(pub(crate) &'static str);

/// An error response, and its remedy.
#[derive(Clone, Debug)]
pub(crate) struct Problem {
    status: StatusCode,
    /// The last part of `type`: a stable name for programs.
    name: &'static str,
    detail: String,
    /// The remedy in terms of this API, if `detail` lacks one.
    hint: Option<&'static str>,
    more: Option<Extra>,
    /// Seconds.
    retry_after: Option<u64>,
}

/// A member beyond RFC 9457's own.
#[derive(Clone, Debug)]
enum Extra {
    Path(String),
    ETag(String),
    Effects(Vec<Warning>),
}

/// A problem document (RFC 9457).
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Problem")]
pub(crate) struct ProblemDocument {
    /// A stable identifier, such as `urn:fasti:problem:unknown-event`.
    r#type: String,
    title: String,
    /// The HTTP status.
    status: u16,
    /// The problem.
    detail: String,
    /// The remedy, if `detail` does not include it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    hint: Option<&'static str>,
    /// For `invalid`: the field, as a JSON Pointer without the leading slash.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    path: Option<String>,
    /// For `precondition-failed`: the event's current entity tag.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    etag: Option<String>,
    /// For `needs-confirmation`: the effects that the request does not name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    /// The kind of each of them, in the same order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warning_codes: Vec<&'static str>,
}

impl Problem {
    pub(crate) fn new(status: StatusCode, name: &'static str, detail: impl Into<String>) -> Self {
        let retry_after = (status == StatusCode::SERVICE_UNAVAILABLE).then_some(RETRY_AFTER_S);
        Self { status, name, detail: detail.into(), hint: None, more: None, retry_after }
    }

    pub(crate) fn status(&self) -> StatusCode {
        self.status
    }

    /// Whether the cause lies with the node or its network, so that the same request can succeed later.
    pub(crate) fn is_temporary(&self) -> bool {
        self.status.is_server_error() || self.name == FEATURE_INACTIVE
    }

    /// The message for users.
    pub(crate) fn detail(&self) -> &str {
        &self.detail
    }

    /// The invalid field, if the problem is about one.
    #[cfg(feature = "add-ons")]
    pub(crate) fn path(&self) -> Option<&str> {
        match &self.more {
            Some(Extra::Path(path)) => Some(path),
            _ => None,
        }
    }

    pub(crate) fn with_detail(self, detail: String) -> Self {
        Self { detail, ..self }
    }

    pub(crate) fn retry_after(self, seconds: u64) -> Self {
        Self { retry_after: Some(seconds), ..self }
    }

    /// The request cannot be parsed.
    pub(crate) fn malformed(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "malformed", detail)
    }

    /// The request is readable but not acceptable. Use [`invalid`] to name a field.
    pub(crate) fn unprocessable(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", detail)
    }

    pub(crate) fn unavailable(reason: impl ToString) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", reason.to_string())
    }

    /// An internal error, such as a response of the wrong type from the core.
    pub(crate) fn unexpected() -> Self {
        let detail = "internal error: unexpected response from the node; please report this";
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", detail)
    }

    /// Whether authentication failed.
    pub(crate) fn is_unauthorized(&self) -> bool {
        self.status == StatusCode::UNAUTHORIZED
    }

    /// The response's body, or an item in the response to a batch.
    pub(crate) fn into_document(self) -> ProblemDocument {
        let mut document = ProblemDocument {
            r#type: format!("urn:fasti:problem:{}", self.name),
            title: title(self.name),
            status: self.status.as_u16(),
            detail: self.detail,
            hint: self.hint,
            path: None,
            etag: None,
            warnings: Vec::new(),
            warning_codes: Vec::new(),
        };
        match self.more {
            Some(Extra::Path(path)) => document.path = Some(path),
            Some(Extra::ETag(etag)) => document.etag = Some(etag),
            Some(Extra::Effects(effects)) => {
                document.warning_codes = effects.iter().map(|effect| effect.kind.code()).collect();
                document.warnings = effects.into_iter().map(|effect| effect.text).collect();
            }
            None => {}
        }
        document
    }
}

/// A field of the request has an unacceptable value.
pub(crate) fn invalid(path: &str, problem: impl Into<String>) -> Problem {
    CommandError::Invalid { path: path.into(), problem: problem.into() }.into()
}

impl Output for Problem {
    /// Any request that reaches the engine or the disk can fail in these ways.
    fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
        operation.errors.extend([403, 503, 507]);
        Vec::new()
    }
}

/// Turns `unknown-event` into `Unknown event`.
fn title(name: &str) -> String {
    let mut text = name.replace('-', " ");
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let mut headers = HeaderMap::new();
        let mut add = |name, value| headers.append(name, HeaderValue::from_static(value));
        add(header::CONTENT_TYPE, "application/problem+json");
        if self.status == StatusCode::UNAUTHORIZED {
            add(header::WWW_AUTHENTICATE, "Bearer realm=\"fasti\"");
            add(header::WWW_AUTHENTICATE, "Basic realm=\"fasti\", charset=\"UTF-8\"");
        }
        if let Some(seconds) = self.retry_after {
            headers.insert(header::RETRY_AFTER, seconds.into());
        }

        let is_refusal = matches!(
            self.status,
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN | StatusCode::TOO_MANY_REQUESTS
        );
        let name = self.name;
        let mut response = (self.status, headers, Json(self.into_document())).into_response();
        if is_refusal {
            response.extensions_mut().insert(Refused(name));
        }
        response
    }
}

impl From<CommandError> for Problem {
    fn from(error: CommandError) -> Self {
        let (status, name) = match &error {
            CommandError::UnknownEvent(_) => (StatusCode::NOT_FOUND, "unknown-event"),
            CommandError::UnknownPolicy(_) => (StatusCode::NOT_FOUND, "unknown-policy"),
            CommandError::UnknownConflict(_) => (StatusCode::NOT_FOUND, "unknown-conflict"),
            CommandError::UnknownResource(_) => (StatusCode::NOT_FOUND, "unknown-resource"),
            CommandError::AmbiguousResource(_) => (StatusCode::CONFLICT, "ambiguous-resource"),
            CommandError::UnknownSystem(_) => (StatusCode::NOT_FOUND, "unknown-system"),
            CommandError::NotOwed { .. } => (StatusCode::NOT_FOUND, "not-owed"),
            CommandError::UnknownMember(_) => (StatusCode::NOT_FOUND, "unknown-member"),
            CommandError::Precondition { .. } => {
                (StatusCode::PRECONDITION_FAILED, "precondition-failed")
            }
            CommandError::Invalid { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "invalid"),
            CommandError::TooLarge { .. } => (StatusCode::PAYLOAD_TOO_LARGE, "too-large"),
            CommandError::Only { who, .. } => (StatusCode::FORBIDDEN, name_of(*who)),
            CommandError::NotAllowed(_) => (StatusCode::FORBIDDEN, "not-allowed"),
            CommandError::FeatureInactive { .. } | CommandError::BelowFloor { .. } => {
                (StatusCode::CONFLICT, FEATURE_INACTIVE)
            }
            CommandError::OfficesOutdated { .. } => (StatusCode::CONFLICT, "offices-outdated"),
            CommandError::NeedsConfirmation(_) => (StatusCode::CONFLICT, "needs-confirmation"),
            CommandError::Ticket(_) => (StatusCode::FORBIDDEN, "ticket-not-valid"),
            CommandError::Storage(_) => (StatusCode::INSUFFICIENT_STORAGE, "storage"),
            CommandError::NotYetMember(_) => (StatusCode::SERVICE_UNAVAILABLE, "not-yet-member"),
            CommandError::Clock { .. } => (StatusCode::SERVICE_UNAVAILABLE, "clock"),
            CommandError::CatchingUp | CommandError::Unavailable(_) => {
                (StatusCode::SERVICE_UNAVAILABLE, "unavailable")
            }
            CommandError::IdempotencyKeyReused => {
                (StatusCode::UNPROCESSABLE_ENTITY, "idempotency-key-reused")
            }
            // Only CalDAV requests can fail this way, and they respond in XML.
            CommandError::Collection(_) => (StatusCode::FORBIDDEN, "not-allowed"),
            CommandError::AlreadyProcessed => (StatusCode::CONFLICT, "already-processed"),
        };

        let problem = Self { hint: hint(&error), ..Self::new(status, name, error.to_string()) };
        match error {
            CommandError::Precondition { now: Some(etag) } => {
                Self { more: Some(Extra::ETag(etag)), ..problem }
            }
            CommandError::Invalid { path, .. } => Self { more: Some(Extra::Path(path)), ..problem },
            CommandError::NeedsConfirmation(effects) => {
                Self { more: Some(Extra::Effects(effects)), ..problem }
            }
            _ => problem,
        }
    }
}

fn name_of(who: Who) -> &'static str {
    match who {
        Who::Admins => "admin-only",
        Who::ApprovingOffices | Who::People(PersonRole::Approver) => "approver-only",
        Who::People(PersonRole::Operator) => "operator-only",
        Who::People(_) => "editor-only",
        Who::Others => "four-eyes",
    }
}

fn hint(error: &CommandError) -> Option<&'static str> {
    Some(match error {
        CommandError::UnknownEvent(_) => "GET /v1/events lists them",
        CommandError::UnknownPolicy(_) => "GET /v1/policies lists them",
        CommandError::UnknownConflict(_) => "GET /v1/conflicts lists them",
        CommandError::UnknownResource(_) => "GET /v1/resources lists them",
        CommandError::AmbiguousResource(_) => "use its ID; see GET /v1/resources",
        CommandError::CatchingUp => {
            "retry later; if no office is reachable, an operator can run `fasti restore --skip-catch-up`"
        }
        CommandError::UnknownSystem(_) => {
            "GET /v1/subscriptions lists its own, and GET /v1/status those of all offices"
        }
        CommandError::NotOwed { .. } => {
            "GET /v1/deliveries lists pending deliveries; POST /v1/subscriptions/{name}/replay sends an event again"
        }
        CommandError::UnknownMember(_) => "GET /v1/members lists them",
        CommandError::Precondition { now: Some(_) } => "fetch it again, then retry the edit",
        CommandError::Precondition { now: None } => "leave out If-Match to create it",
        CommandError::TooLarge { .. } => "shorten it, or split it into several",
        CommandError::OfficesOutdated { .. } => "upgrade them first, or set force to true",
        CommandError::Only { who: Who::Admins | Who::ApprovingOffices, .. } => {
            "GET /v1/members lists the offices and their roles"
        }
        CommandError::Only { who: Who::People(_), .. } => {
            "an operator can change your role with PATCH /v1/users/{name}"
        }
        CommandError::Only { who: Who::Others, .. } => {
            "ask another approver at this or another office; GET /v1/members lists the approving offices"
        }
        CommandError::NeedsConfirmation(_) => {
            "to accept these effects, repeat the request with ?confirm=true"
        }
        CommandError::Ticket(_) => "ask an admin for a new one",
        CommandError::NotYetMember(_) => "try again in a moment",
        CommandError::Clock { .. } => {
            "correct the clock, preferably with NTP; no restart is needed"
        }
        CommandError::Storage(_) => {
            "if the disk is full, free some space, and otherwise run `fasti doctor`; check before retrying: the write may have been stored"
        }
        CommandError::IdempotencyKeyReused => {
            "use a new key for each request, and the same key only to retry it"
        }
        CommandError::AlreadyProcessed => {
            "secrets are shown only once; remove what the first request created, then use a new key"
        }
        CommandError::Collection(_)
        | CommandError::Invalid { .. }
        | CommandError::FeatureInactive { .. }
        | CommandError::BelowFloor { .. }
        | CommandError::NotAllowed(_)
        | CommandError::Unavailable(_) => return None,
    })
}

impl From<DiskError> for Problem {
    fn from(error: DiskError) -> Self {
        CommandError::from(error).into()
    }
}
