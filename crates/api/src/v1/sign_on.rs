//! Single sign-on: redirects a browser to the identity provider, and redeems the code that it brings back. The state of
//! a sign-on is in a cookie, so unauthenticated clients can neither fill the node's memory nor cancel another user's
//! sign-on.
//!
//! This is OpenID Connect's authorization code flow. The browser *leaves* for the provider ([`leave`]) with a [`Departure`], the
//! secrets of this attempt, in its cookie, and *arrives* back ([`arrive`]) with a code. If the user's groups decide their role,
//! the node asks for the scope `groups`, and tries once more without it if the provider refuses.

use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::access::people::Proof;
use crate::access::sessions::Whose;
use crate::access::sign_on::{Departure, Provider};
use crate::guard::audit::{self, Did};
use crate::guard::auth::Caller;
use crate::guard::browser;
use crate::guard::cookie::cookie_name;
use crate::http::extract::Query;
use crate::http::operation::{Doc, Operation, Output, Success};
use crate::http::problem::Problem;
use crate::http::response::{Location, SeeOther, SetCookie};
use crate::state::AppState;
use crate::v1::login::begin_session;

/// The path of the redirect URI, which must be registered at the provider.
const REDIRECT_PATH: &str = "/sign-on/done";

/// How long a user may take to sign in at the provider, in seconds.
const SIGN_IN_TIMEOUT_S: u32 = 600;

/// The provider's authorization response (RFC 6749, section 4.1.2).
#[derive(Deserialize, JsonSchema)]
pub(crate) struct Callback {
    code: Option<String>,
    state: Option<String>,
    error: Option<String>,
    error_description: Option<String>,
}

pub(crate) const LEAVE: Doc = Doc::new("signOn", "Start single sign-on")
    .details("Redirects a browser to the identity provider, if the node has one (`fasti run --sign-on`).").errors(&[400, 404, 502]);

pub(crate) async fn leave(
    app: AppState,
    headers: HeaderMap,
) -> Result<(Location, SetCookie, SeeOther<()>), ErrorPage> {
    let asks_for_groups = !app.sign_on.roles.is_empty();
    Ok(depart(&app, &headers, asks_for_groups).await?)
}

/// Redirects to the provider, and stores the sign-on's secrets in a cookie, which [`attempt`] reads.
async fn depart(
    app: &AppState,
    headers: &HeaderMap,
    asks_for_groups: bool,
) -> Result<(Location, SetCookie, SeeOther<()>), Problem> {
    let provider = provider(app)?;
    let back = redirect_uri(app, headers)?;
    let leaving =
        if asks_for_groups { provider.leave(back) } else { provider.leave_without_groups(back) };
    let (to, Departure { state, nonce, verifier }) = leaving.await.map_err(provider_failed)?;

    let value = format!("{state}.{nonce}.{verifier}.{asks_for_groups}");
    let to = HeaderValue::try_from(to).map_err(|_| Problem::unexpected())?;
    Ok((Location(to), SetCookie(cookie(app, headers, &value, SIGN_IN_TIMEOUT_S)?), SeeOther(())))
}

type SignedOn = (Extension<Did>, Extension<Caller>, SeeOther<(Location, SetCookie, SetCookie, ())>);

pub(crate) const ARRIVE: Doc = Doc::new("signedOn", "Finish single sign-on")
    .details("The identity provider redirects browsers here. Starts a session and redirects to the web UI.")
    .outcomes(&[
        (400, "The sign-in expired, or was started in another browser."),
        (409, "The user name belongs to another account."),
    ])
    .errors(&[403, 404, 409, 422, 502, 507]);

pub(crate) async fn arrive(
    app: AppState,
    headers: HeaderMap,
    query: Result<Query<Callback>, Problem>,
) -> Result<SignedOn, ErrorPage> {
    // Keycloak lists every scope of the realm, but refuses those that this client lacks. A mapper may still send the groups.
    if let Ok(Query(callback)) = &query
        && callback.error.as_deref() == Some("invalid_scope")
        && let Some(PendingSignOn { departure, asked_for_groups }) = attempt(&app, &headers)
        && asked_for_groups
        && callback.state == Some(departure.state)
    {
        let without_groups = depart(&app, &headers, false).await?;
        return Err(ErrorPage::Retry(Box::new(without_groups.into_response())));
    }
    Ok(complete(&app, &headers, query).await?)
}

/// Redeems the provider's code, admits the user and starts their session.
async fn complete(
    app: &AppState,
    headers: &HeaderMap,
    query: Result<Query<Callback>, Problem>,
) -> Result<SignedOn, Problem> {
    let provider = provider(app)?;
    let Query(callback) = query?;
    if let Some(error) = callback.error {
        let why = callback.error_description.unwrap_or(error);
        let detail = format!("the identity provider returned an error: {why}");
        return Err(Problem::new(StatusCode::FORBIDDEN, "not-signed-on", detail));
    }

    let lost = || {
        let detail = "this sign-in has expired, was already completed, or was started in another browser; try again";
        Problem::new(StatusCode::BAD_REQUEST, "sign-on-lost", detail)
    };
    let PendingSignOn { departure, asked_for_groups } = attempt(app, headers).ok_or_else(lost)?;
    let (Some(code), Some(state)) = (callback.code, callback.state) else { return Err(lost()) };
    if state != departure.state {
        return Err(lost());
    }

    let identity =
        provider.identify_for(&app.sign_on, redirect_uri(app, headers)?, code, departure);
    let identity = identity.await.map_err(provider_failed)?;
    // Groups that could not be requested are no evidence that the user left them, so the account stays.
    let has_no_groups = identity.groups.is_empty() && !identity.groups_unknown;
    if has_no_groups && !asked_for_groups && !app.sign_on.roles.is_empty() {
        let detail = "the identity provider refused the scope `groups`; ask the node's operator to assign it to this client, or to add a group mapper. Groups received: none";
        return Err(Problem::new(StatusCode::FORBIDDEN, "no-group", detail));
    }

    let proof = Proof::Subject(identity.subject.clone());
    let (person, _) = app.sign_on.admit(&app.node, &app.people, &app.tokens, identity).await?;
    let whose = Whose::Person { name: person.name.clone(), proof };
    let session = begin_session(app, headers, whose, person.role)?;

    let home = HeaderValue::from_static("/");
    let cleared = cookie(app, headers, "", 0)?;
    let redirect = SeeOther((Location(home), SetCookie(session), SetCookie(cleared), ()));
    Ok((audit::did("signed in to the web UI with SSO"), Extension(Arc::new(person)), redirect))
}

fn provider(app: &AppState) -> Result<&dyn Provider, Problem> {
    let not_configured = || {
        let detail =
            "SSO is not configured on this node; log in with a user name and an app password";
        Problem::new(StatusCode::NOT_FOUND, "no-provider", detail)
    };
    app.sign_on.provider.as_deref().ok_or_else(not_configured)
}

fn provider_failed(why: String) -> Problem {
    tracing::warn!(why, "SSO is unavailable");
    let detail = format!("the identity provider could not verify your identity: {why}");
    Problem::new(StatusCode::BAD_GATEWAY, "provider-failed", detail)
}

/// The URL to which the provider sends the browser back, with the host name that the browser used.
fn redirect_uri(app: &AppState, headers: &HeaderMap) -> Result<String, Problem> {
    let host = headers.get(header::HOST).and_then(|value| value.to_str().ok());
    let host = host.ok_or_else(|| Problem::malformed("the Host header is missing"))?;
    let scheme = if browser::is_https(app, headers) { "https" } else { "http" };
    Ok(format!("{scheme}://{host}{REDIRECT_PATH}"))
}

/// The cookie of a sign-on in progress, for `lasts` seconds. Unlike a session's, it is `SameSite=Lax`, because the browser must
/// send it when the provider's site redirects back.
fn cookie(
    app: &AppState,
    headers: &HeaderMap,
    value: &str,
    lasts: u32,
) -> Result<HeaderValue, Problem> {
    let (name, secure) = attempt_cookie_name(app, headers);
    let text = format!("{name}={value}; Path=/; Max-Age={lasts}; HttpOnly; SameSite=Lax{secure}");
    let mut cookie = HeaderValue::try_from(text).map_err(|_| Problem::unexpected())?;
    cookie.set_sensitive(true);
    Ok(cookie)
}

/// The cookie's name, and its `Secure` attribute if it needs one.
fn attempt_cookie_name(app: &AppState, headers: &HeaderMap) -> (String, &'static str) {
    let (name, secure) = cookie_name(app, browser::is_https(app, headers));
    (format!("{name}-away"), secure)
}

/// A sign-on in progress, as its cookie stores it: `STATE.NONCE.VERIFIER.true`.
struct PendingSignOn {
    departure: Departure,
    asked_for_groups: bool,
}

/// The sign-on that this browser started.
fn attempt(app: &AppState, headers: &HeaderMap) -> Option<PendingSignOn> {
    let (ours, _) = attempt_cookie_name(app, headers);
    let lines = headers.get_all(header::COOKIE).iter().filter_map(|line| line.to_str().ok());
    let mut pairs =
        lines.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='));
    let (_, value) = pairs.find(|(name, _)| *name == ours)?;

    let mut parts = value.split('.').map(str::to_owned);
    let departure =
        Departure { state: parts.next()?, nonce: parts.next()?, verifier: parts.next()? };
    let asked_for_groups = parts.next().is_some_and(|flag| flag == "true");
    (!departure.state.is_empty()).then_some(PendingSignOn { departure, asked_for_groups })
}

/// A sign-in that has failed.
pub(crate) enum ErrorPage {
    /// Shown as a web page.
    Problem(Problem),
    /// A redirect to the provider, for a second attempt.
    Retry(Box<Response>),
}

impl From<Problem> for ErrorPage {
    fn from(problem: Problem) -> Self {
        Self::Problem(problem)
    }
}

impl Output for ErrorPage {
    fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
        operation.has_html_errors = true;
        Vec::new()
    }
}

impl IntoResponse for ErrorPage {
    fn into_response(self) -> Response {
        match self {
            Self::Problem(problem) => error_page(problem),
            Self::Retry(redirect) => *redirect,
        }
    }
}

/// A problem's response, with a web page as its body.
fn error_page(problem: Problem) -> Response {
    let mut message = problem.detail().to_owned();
    if let Some(first) = message.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    let page = maud::html! {
        (maud::DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { "Not signed in – Fasti" }
                link rel="icon" href="/assets/icon.svg";
                link rel="stylesheet" href="/assets/page.css";
            }
            body {
                main class="alone" {
                    h1 { "You are not signed in" }
                    p class="problem" role="alert" { (message) }
                    p { a href="/" { "Back" } }
                }
            }
        }
    };

    let mut response = problem.into_response();
    response.headers_mut().remove(header::CONTENT_LENGTH);
    let html = HeaderValue::from_static("text/html; charset=utf-8");
    response.headers_mut().insert(header::CONTENT_TYPE, html);
    *response.body_mut() = Body::from(page.into_string());
    response
}
