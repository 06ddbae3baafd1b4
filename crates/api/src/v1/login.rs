//! Signs users in and out of the web UI. `access::sessions` defines a session's permissions and lifetime.
//!
//! A login exchanges one of three credentials for a session cookie: a user's password, the node's token, or the single-use code in a
//! link from `fasti login`. The last two log in as the operator, who has no user name.
//!
//! [`Whose`] is a session's owner, and [`By`] the way in which a caller was authenticated. For the audit log, [`Did`] is a request's
//! action, and [`Claimed`] the user whom a login names, even if it fails.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Instant;

use axum::body::Body;
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::{Extension, Json};
use fasti_base::ids::OfficeId;
use fasti_base::person::PersonRole;
use fasti_model::Right;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::access::attempts::ClientNetwork;
use crate::access::sessions::{LINK_TTL, Whose};
use crate::guard::audit::{self, Claimed, Did};
use crate::guard::auth::{self, By, Caller, Known};
use crate::guard::cookie::cookie_name;
use crate::guard::{browser, restored};
use crate::http::body;
use crate::http::json::{JSON, JsonBody};
use crate::http::operation::{Doc, Input, Operation};
use crate::http::problem::Problem;
use crate::http::response::{Created, Directive, NoContent, Rendered, SetCookie};
use crate::state::{AppState, ServerState};

const NO_STORE: Directive = [(header::CACHE_CONTROL, "no-store")];

/// Extracts the address that failed logins are counted against.
pub(crate) struct ClientAddress(pub(crate) ClientNetwork);

impl FromRequestParts<ServerState> for ClientAddress {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, app: &ServerState) -> Result<Self, Infallible> {
        Ok(Self(auth::source(app, &Request::from_parts(parts.clone(), Body::empty()))))
    }
}

impl Input for ClientAddress {}

/// Checks the credentials of a request whose route requires none.
pub(crate) struct Identified(Result<Known, Problem>);

impl FromRequestParts<ServerState> for Identified {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, app: &ServerState) -> Result<Self, Infallible> {
        let ClientAddress(source) = ClientAddress::from_request_parts(parts, app).await?;
        Ok(Self(auth::identify(app, &parts.method, &parts.headers, source).await))
    }
}

impl Input for Identified {
    fn describe(operation: &mut Operation<'_>) {
        operation.reads_credentials = true;
    }
}

/// A user's name and password, the node's token, or the code from a `fasti login` link.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged, deny_unknown_fields)]
pub(crate) enum Credentials {
    Password {
        name: String,
        #[schemars(with = "String")]
        password: Zeroizing<String>,
    },
    Token {
        #[schemars(with = "String")]
        token: Zeroizing<String>,
    },
    Code {
        #[schemars(with = "String")]
        code: Zeroizing<String>,
    },
}

impl<S: Sync> FromRequest<S> for Credentials {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        body::require_media_type(request.headers(), &[JSON])?;
        let bytes = body::read(request.into_body(), body::EVENT_BYTES_MAX).await?;
        serde_json::from_slice(&bytes).map_err(|_| {
            let detail = "expected a user's {\"name\", \"password\"}, the {\"token\"} from node.json, or the {\"code\"} from a \
             login link";
            Problem::malformed(detail)
        })
    }
}

impl Input for Credentials {
    fn describe(operation: &mut Operation<'_>) {
        JsonBody::<Self>::describe(operation);
    }
}

/// The caller's identity. An anonymous caller gets only `role`, `office_name` and `sign_on`.
#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct Session {
    /// Null for an anonymous caller.
    role: Option<PersonRole>,
    /// The user's name. Null for the node's token.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    name: Option<Option<String>>,
    /// This node's office.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "OfficeId")]
    office: Option<OfficeId>,
    /// The name of this node's office. Empty until it has joined a network.
    office_name: String,
    /// Whether the office may write. An auditor's node is read-only for every user.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    writes: Option<bool>,
    /// The kinds of actions that the caller may take at this office.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<SessionAction>")]
    may: Option<Vec<SessionAction>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "LoginMethod")]
    by: Option<LoginMethod>,
    /// Whether an anonymous caller can use single sign-on at `/sign-on`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    sign_on: bool,
}

/// A kind of action that needs a role.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum SessionAction {
    /// Book rooms, and change the caller's own events.
    Book,
    /// Change policies, calendars, rooms and other users' events.
    Edit,
    /// Manage this node's users, tokens, subscriptions and settings.
    Operate,
}

impl SessionAction {
    /// An auditor's office writes nothing, but its operator still manages its node.
    fn allowed(role: PersonRole, office_writes: bool) -> Vec<Self> {
        let actions = [
            (Self::Book, office_writes && role >= PersonRole::Staff),
            (Self::Edit, office_writes && role >= Right::Office.of_people()),
            (Self::Operate, role >= Right::Admin.of_people()),
        ];
        actions
            .into_iter()
            .filter_map(|(action, is_allowed)| is_allowed.then_some(action))
            .collect()
    }
}

/// How the caller was authenticated.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum LoginMethod {
    /// The node's token or a named token.
    Token,
    /// An app password or a chosen password.
    Password,
    /// An identity provider.
    SignOn,
    /// A trusted reverse proxy.
    Proxy,
}

pub(crate) const WHO: Doc = Doc::new("session", "Identify the caller")
    .details("Also succeeds without credentials.")
    .errors(&[429]);

pub(crate) async fn who(
    app: AppState,
    Identified(known): Identified,
) -> (Directive, Result<Rendered<(Option<Extension<Caller>>, Json<Session>)>, Problem>) {
    let response = match known {
        Ok(known) => session(&app, &known.caller, known.by).await.map(|session| {
            let caller = Some(Extension(Arc::clone(&known.caller)));
            let mut response = Rendered::new((caller, Json(session)));
            // The first request through a trusted proxy counts as a login in the audit log.
            known.tell(response.response_mut());
            response
        }),
        Err(problem) if problem.is_unauthorized() => {
            let sign_on = app.sign_on.provider.is_some();
            let name = app.handle.read(|reader| Ok::<_, Problem>(reader.display_name()?)).await;
            name.map(|office_name| {
                Rendered::new((None, Json(Session { office_name, sign_on, ..Session::default() })))
            })
        }
        Err(problem) => Err(problem),
    };
    (NO_STORE, response)
}

type LoggedIn = (SetCookie, Extension<Did>, Extension<Caller>, Created<Json<Session>>);

pub(crate) const BEGIN: Doc = Doc::new("logIn", "Log in to the web UI")
    .details("The session cookie is valid only for this node's web UI.")
    .errors(&[401, 429]);

pub(crate) async fn begin(
    app: AppState,
    ClientAddress(source): ClientAddress,
    headers: HeaderMap,
    credentials: Result<Credentials, Problem>,
) -> (Directive, Option<Extension<Claimed>>, Result<LoggedIn, Problem>) {
    let claimed = match &credentials {
        Ok(Credentials::Password { name, .. }) => auth::claimed_user(&app, name).map(Extension),
        _ => None,
    };
    let result = match credentials {
        Ok(credentials) => log_in(&app, source, &headers, credentials).await,
        Err(problem) => Err(problem),
    };
    (NO_STORE, claimed, result)
}

async fn log_in(
    app: &AppState,
    source: ClientNetwork,
    headers: &HeaderMap,
    credentials: Credentials,
) -> Result<LoggedIn, Problem> {
    let (caller, by, whose) = match credentials {
        Credentials::Password { name, password } => {
            restored::check(app).await?;
            let name = app.people.author_signing_in(&name).unwrap_or_default();
            let (person, proof) = auth::check_sign_in(app, &name, password, source).await?;
            (person.into(), By::of_session(&proof), Whose::Person { name, proof })
        }
        Credentials::Token { token } => {
            auth::check_token(app, token.trim(), source)?;
            (auth::operator(), By::Token, Whose::Operator)
        }
        Credentials::Code { code } => {
            if !app.sessions.follow(&code, Instant::now()) {
                return Err(auth::wrong(app, source, || {
                    let detail = "this link has expired or was already used; create another with fasti login";
                    Problem::new(StatusCode::UNAUTHORIZED, "link-not-valid", detail)
                }));
            }
            (auth::operator(), By::Token, Whose::Operator)
        }
    };

    let cookie = begin_session(app, headers, whose, caller.role)?;
    let session = Json(session(app, &caller, by).await?);
    let done = audit::did("logged in to the web UI");
    Ok((SetCookie(cookie), done, Extension(caller), Created(session)))
}

/// Starts a session, and returns its `Set-Cookie` value.
pub(crate) fn begin_session(
    app: &AppState,
    headers: &HeaderMap,
    whose: Whose,
    role: PersonRole,
) -> Result<HeaderValue, Problem> {
    if let Whose::Person { name, proof } = &whose {
        app.people.note_use(name, proof);
    }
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

pub(crate) const END: Doc =
    Doc::new("logOut", "Log out").details("Ends the cookie's session, if there is one.");

pub(crate) async fn end(
    app: AppState,
    Identified(known): Identified,
) -> (Directive, Option<SetCookie>, Option<SetCookie>, NoContent) {
    if let Some(id) = known.ok().and_then(|known| known.session) {
        app.sessions.end(id);
    }

    // The cookie has one name with TLS and another without. Both are cleared.
    (NO_STORE, cleared_cookie(&app, false), cleared_cookie(&app, true), NoContent)
}

fn cleared_cookie(app: &AppState, is_https: bool) -> Option<SetCookie> {
    let (name, secure) = cookie_name(app, is_https);
    let cookie = format!("{name}=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict{secure}");
    HeaderValue::try_from(cookie).ok().map(SetCookie)
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct LoginLink {
    /// Append this to the node's URL.
    path: String,
    /// The number of seconds until the link expires.
    ttl_s: u64,
}

pub(crate) const LINK: Doc = Doc::new("link", "Create a single-use login link for the operator")
    .details("The link that `fasti login` prints. It requires the node's token, because its session has no user name.");

pub(crate) async fn link(
    app: AppState,
    Extension(caller): Extension<Caller>,
) -> Result<Created<Json<LoginLink>>, Problem> {
    if !caller.name.is_empty() {
        let detail =
            "login links require the node's token; log in with your user name and password";
        return Err(Problem::new(StatusCode::FORBIDDEN, "not-allowed", detail));
    }
    let code = app.sessions.link(Instant::now()).map_err(|_| Problem::unexpected())?;
    Ok(Created(Json(LoginLink { path: format!("/#/login/{}", *code), ttl_s: LINK_TTL.as_secs() })))
}

/// The identity of an authenticated caller.
async fn session(app: &AppState, caller: &Caller, by: By) -> Result<Session, Problem> {
    let (writes, office_name) = app
        .handle
        .read(|reader| Ok::<_, Problem>((reader.may_write()?, reader.display_name()?)))
        .await?;
    // The node's token has an empty name, which becomes null.
    let name = Some(app.people.name_of(&caller.name)).filter(|name| !name.is_empty());
    Ok(Session {
        role: Some(caller.role),
        name: Some(name),
        office: Some(app.handle.services().network.office()),
        office_name,
        writes: Some(writes),
        may: Some(SessionAction::allowed(caller.role, writes)),
        by: Some(match by {
            By::Token => LoginMethod::Token,
            By::Password | By::ChosenPassword => LoginMethod::Password,
            By::SignOn => LoginMethod::SignOn,
            By::Proxy => LoginMethod::Proxy,
        }),
        sign_on: false,
    })
}
