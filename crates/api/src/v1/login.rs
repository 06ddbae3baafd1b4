//! Logging in and out, for the web page. What a session is worth, and how long, `sessions` says.

use std::sync::Arc;
use std::time::Instant;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use fasti_core::command::PersonRole;
use serde::Deserialize;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use crate::access::attempts::Source;
use crate::access::people::{Hash, Proof};
use crate::access::sessions::{LINK_TTL, Whose};
use crate::guard::auth::{By, Caller};
use crate::guard::cookie::cookie_name;
use crate::guard::{audit, auth, browser};
use crate::http::body;
use crate::http::problem::Problem;
use crate::state::AppState;

#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields)]
enum Shown {
    Password { name: String, password: Zeroizing<String> },
    Token { token: Zeroizing<String> },
    Code { code: Zeroizing<String> },
}

/// Who is asking, if that can be told, and what they may do. Nobody is an answer too: a page asks this first.
pub(crate) async fn who(State(app): State<AppState>, request: Request) -> Response {
    let (parts, source) = head(&app, request);
    private(match auth::identify(&app, &parts.method, &parts.headers, source).await {
        Ok(known) => match told(&app, &known.caller, known.by).await {
            Ok(told) => {
                let mut response =
                    (Extension(Arc::clone(&known.caller)), Json(told)).into_response();
                known.tell(&mut response);
                response
            }
            Err(problem) => problem.into_response(),
        },
        Err(problem) if problem.is_unauthorized() => {
            let mut answer = json!({ "role": null });
            if app.sign_on.provider.is_some() {
                answer["sign_on"] = json!(true);
            }
            Json(answer).into_response()
        }
        Err(problem) => problem.into_response(),
    })
}

/// Begins a session.
pub(crate) async fn begin(State(app): State<AppState>, request: Request) -> Response {
    private(match begun(&app, request).await {
        Ok(response) => response,
        Err(problem) => problem.into_response(),
    })
}

async fn begun(app: &AppState, request: Request) -> Result<Response, Problem> {
    let source = auth::source(app, &request);
    let (parts, body) = request.into_parts();
    let shown = read(&parts.headers, body).await?;
    let (caller, by, whose) = match shown {
        Shown::Password { name, password } => {
            let password = Hash::of(&password);
            let person = auth::check_password(app, &name, &password, source)?;
            let proof = Proof::Password(password);
            (person.into(), By::Password, Whose::Person { name, proof })
        }
        Shown::Token { token } => {
            auth::check_token(app, token.trim(), source)?;
            (auth::operator(), By::Token, Whose::Operator)
        }
        Shown::Code { code } => {
            if !app.sessions.follow(&code, Instant::now()) {
                return Err(auth::wrong(app, source, || {
                    let detail =
                        "this link was used already, or is too old: make another with fasti login";
                    Problem::new(StatusCode::UNAUTHORIZED, "link-not-valid", detail)
                }));
            }
            (auth::operator(), By::Token, Whose::Operator)
        }
    };
    let cookie = begin_session(app, &parts.headers, whose, caller.role)?;
    let answer = Json(told(app, &caller, by).await?);
    let done = audit::did("logged in to the page");
    Ok((StatusCode::CREATED, [(header::SET_COOKIE, cookie)], done, Extension(caller), answer)
        .into_response())
}

/// Begins a session, and gives its cookie.
pub(crate) fn begin_session(
    app: &AppState,
    headers: &HeaderMap,
    whose: Whose,
    role: PersonRole,
) -> Result<HeaderValue, Problem> {
    let begun = app.sessions.begin(whose, role, Instant::now());
    let (secret, lasts) = begun.map_err(|_| Problem::unexpected())?;
    let (name, secure) = cookie_name(app, browser::is_https(app, headers));
    let cookie = Zeroizing::new(format!(
        "{name}={}; Path=/; Max-Age={}; HttpOnly; SameSite=Strict{secure}",
        *secret,
        lasts.as_secs()
    ));
    let mut cookie = HeaderValue::try_from(&*cookie).map_err(|_| Problem::unexpected())?;
    cookie.set_sensitive(true);
    Ok(cookie)
}

/// A request without its body, and where it comes from.
fn head(app: &AppState, request: Request) -> (Parts, Source) {
    let source = auth::source(app, &request);
    (request.into_parts().0, source)
}

async fn read(headers: &HeaderMap, body: Body) -> Result<Shown, Problem> {
    body::require_media_type(headers, &["application/json"])?;
    let bytes = body::read(body, body::EVENT_BYTES_MAX).await?;
    serde_json::from_slice(&bytes).map_err(|_| {
        let detail = "expected {\"name\", \"password\"} of a person, {\"token\"} of node.json, or {\"code\"} of a link";
        Problem::malformed(detail)
    })
}

/// Ends the session that the request came with, if any.
pub(crate) async fn end(State(app): State<AppState>, request: Request) -> Response {
    let (parts, source) = head(&app, request);
    let known = auth::identify(&app, &parts.method, &parts.headers, source).await;
    if let Some(id) = known.ok().and_then(|it| it.session) {
        app.sessions.end(id);
    }
    let mut response = StatusCode::NO_CONTENT.into_response();
    for is_https in [false, true] {
        let (name, secure) = cookie_name(&app, is_https);
        let cookie = format!("{name}=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict{secure}");
        if let Ok(cookie) = HeaderValue::try_from(cookie) {
            response.headers_mut().append(header::SET_COOKIE, cookie);
        }
    }
    private(response)
}

/// A link into the page, for whoever has the node's token and no name: who has one would lose it that way.
pub(crate) async fn link(
    State(app): State<AppState>,
    Extension(caller): Extension<Caller>,
) -> Result<Response, Problem> {
    if !caller.name.is_empty() {
        let detail =
            "links are for whoever has the node's token: log in with your own name and password";
        return Err(Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail));
    }
    let code = app.sessions.link(Instant::now()).map_err(|_| Problem::unexpected())?;
    let answer = json!({ "path": format!("/#/login/{}", *code), "ttl_s": LINK_TTL.as_secs() });
    Ok((StatusCode::CREATED, Json(answer)).into_response())
}

async fn told(app: &AppState, caller: &Caller, by: By) -> Result<Value, Problem> {
    let writes = app.handle.read(|it| Ok::<_, Problem>(it.may_write()?)).await?;
    Ok(json!({
        "role": caller.role,
        "name": Some(&caller.name).filter(|it| !it.is_empty()),
        "office": app.handle.services().network.office().to_string(),
        "writes": writes,
        "by": by,
    }))
}

fn private(mut response: Response) -> Response {
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}
