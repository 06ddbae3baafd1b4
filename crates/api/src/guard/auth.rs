//! Authenticates the caller by a token, an app password, a proxy's headers or a session cookie, and checks their role
//! or scopes. `routes` declares the requirements of each route.
//!
//! There are two kinds of token. The *node's token* is in the data directory, and makes its holder an operator without a
//! name. A *named token* belongs to a program, and has a scope instead of a role.
//!
//! A request goes through [`pass`]: [`identify`] yields a [`Known`] caller, the route's role or scopes are checked, and the
//! handler runs. The response then carries the caller in an extension, for the audit log.

mod admitted;
mod proxy;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Instant;

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64;
use fasti_base::error::{CommandError, Who};
use fasti_base::person::{Person, PersonRole};
use serde::Serialize;
use subtle::ConstantTimeEq;
use zeroize::Zeroizing;

use self::admitted::Admitted;
use crate::access::attempts::ClientNetwork;
use crate::access::people::{CredentialError, Hash, Proof};
use crate::access::places::ConnectionPermit;
use crate::access::scopes::{TokenScope, lists_policies};
use crate::access::sessions::{SessionId, Whose};
use crate::access::tokens::Token;
use crate::guard::audit::{self, Claimed, RequiredRole};
use crate::guard::{browser, cookie};
use crate::http::body;
use crate::http::problem::Problem;
use crate::state::ServerState;

/// The other end of a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peer(pub(crate) IpAddr);

/// The authenticated caller. An empty name stands for the node's token.
pub(crate) type Caller = Arc<Person>;

/// How a caller was authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum By {
    Token,
    Password,
    ChosenPassword,
    SignOn,
    Proxy,
}

impl By {
    /// How the user of a session with this proof signed in.
    pub(crate) fn of_session(proof: &Proof) -> Self {
        match proof {
            Proof::Password(_) => Self::Password,
            Proof::Chosen { .. } => Self::ChosenPassword,
            Proof::Subject(_) => Self::SignOn,
        }
    }
}

/// The result of a successful authentication.
pub(crate) struct Known {
    pub(crate) caller: Caller,
    pub(crate) by: By,
    /// A user's credential, which is checked again if a body takes time to arrive. `None` for a token.
    proof: Option<Proof>,
    /// Present for a named token.
    token: Option<Token>,
    /// Present for a session of the web UI.
    pub(crate) session: Option<SessionId>,
    /// Whether the proxy named this user for the first time in a while, which counts as a login.
    is_proxy_login: bool,
}

impl Known {
    fn new(caller: Caller, by: By, proof: Option<Proof>) -> Self {
        Self { caller, by, proof, token: None, session: None, is_proxy_login: false }
    }

    /// A named token needs one of the scopes. Any other caller needs the role.
    fn may(&self, role: PersonRole, scopes: &[TokenScope]) -> bool {
        match &self.token {
            Some(token) => scopes.contains(&token.scope),
            None => self.caller.role >= role,
        }
    }

    /// Marks a login through the proxy for the audit log, unless the response already describes another action.
    pub(crate) fn tell(&self, response: &mut Response) {
        if self.is_proxy_login && response.extensions().get::<audit::Did>().is_none() {
            response.extensions_mut().insert(audit::did("logged in through the proxy").0);
        }
    }
}

/// The caller for the node's token.
pub(crate) fn operator() -> Caller {
    Arc::new(Person { name: String::new(), role: PersonRole::Operator })
}

/// Middleware that admits callers with at least this role, and named tokens with one of these scopes.
pub(crate) async fn require(
    State((app, role, scopes)): State<(ServerState, PersonRole, &'static [TokenScope])>,
    request: Request,
    next: Next,
) -> Response {
    pass(&app, role, scopes, request, next).await
}

/// Like [`require`], for routes whose required role depends on the request.
pub(crate) async fn pass(
    app: &ServerState,
    role: PersonRole,
    scopes: &[TokenScope],
    mut request: Request,
    next: Next,
) -> Response {
    let source = source(app, &request);
    let known = identify(app, request.method(), request.headers(), source).await;

    // No handler needs the credentials, and removing them keeps them out of every log.
    request.headers_mut().remove(header::AUTHORIZATION);
    request.headers_mut().remove(header::COOKIE);
    request.headers_mut().remove(proxy::SECRET_HEADER);

    // At the connection limit, unauthenticated connections are evicted first.
    if known.is_ok()
        && let Some(place) = request.extensions().get::<Arc<ConnectionPermit>>()
    {
        place.know();
    }

    let mut response = match &known {
        Ok(known) if known.may(role, scopes) => run_admitted(app, known, role, request, next).await,
        Ok(Known { token: Some(token), .. }) => {
            let scope = serde_json::json!(token.scope);
            let detail = format!(
                "a token with the scope {scope} cannot do this; see fasti token add --help"
            );
            Problem::new(StatusCode::FORBIDDEN, "out-of-scope", detail).into_response()
        }
        Ok(_) => {
            Problem::from(CommandError::Only { who: Who::People(role), what: "do this".into() })
                .into_response()
        }
        Err(problem) => problem.clone().into_response(),
    };

    if let Ok(known) = known {
        response.extensions_mut().insert(known.caller);
    }
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// Runs the handler, with the caller's identity in the request's extensions.
async fn run_admitted(
    app: &ServerState,
    known: &Known,
    role: PersonRole,
    mut request: Request,
    next: Next,
) -> Response {
    let caller = if known.token.is_some() && lists_policies(request.uri().path()) {
        Arc::new(Person { name: known.caller.name.clone(), role: PersonRole::Reader })
    } else {
        Arc::clone(&known.caller)
    };
    request.extensions_mut().insert(caller);
    request.extensions_mut().insert(known.session);
    request.extensions_mut().insert(known.by);
    request.extensions_mut().insert(known.token.clone());

    let admitted = Arc::new(Admitted::new(app, known, role));
    let mut response = body::DOORKEEPER.scope(admitted, next.run(request)).await;

    response.extensions_mut().insert(RequiredRole(role));
    known.tell(&mut response);
    response
}

/// Runs a request of a secret URL's user within the limits on the bodies and memory of authenticated requests.
pub(crate) async fn within_limits<T>(
    app: &ServerState,
    caller: &Caller,
    work: impl Future<Output = T>,
) -> T {
    let admitted = Arc::new(Admitted::without_credentials(app, caller));
    body::DOORKEEPER.scope(admitted, work).await
}

/// Identifies the caller, and notes the use of their credential.
pub(crate) async fn identify(
    app: &ServerState,
    method: &Method,
    headers: &HeaderMap,
    source: ClientNetwork,
) -> Result<Known, Problem> {
    let known = authenticate(app, method, headers, source).await?;

    if let Some(token) = &known.token {
        app.tokens.note_use(token);
    }
    if let Some(proof) = &known.proof {
        app.people.note_use(&known.caller.name, proof);
    }
    Ok(known)
}

/// Tries the proxy's headers, then `Authorization`, and only without that the session cookie.
async fn authenticate(
    app: &ServerState,
    method: &Method,
    headers: &HeaderMap,
    source: ClientNetwork,
) -> Result<Known, Problem> {
    if let Some(known) = proxy::authenticate(app, method, headers, source).await? {
        return Ok(known);
    }
    let Some((scheme, secret)) = credentials(headers) else {
        return by_cookie(app, method, headers);
    };

    if scheme.eq_ignore_ascii_case("bearer") {
        return by_token(app, secret, source);
    }
    if scheme.eq_ignore_ascii_case("basic")
        && let Some((name, password)) = name_and_password(secret)
    {
        let hash = Hash::of(&password);
        let author = app.people.author_signing_in(&name).unwrap_or_default();
        let person = check_password(app, &author, &hash, source)?;
        return Ok(Known::new(person.into(), By::Password, Some(Proof::Password(hash))));
    }
    Err(refused("it contains neither a token nor a user name and password"))
}

/// Accepts a named token, or else the node's token.
fn by_token(app: &ServerState, secret: &str, source: ClientNetwork) -> Result<Known, Problem> {
    let Some((person, token)) = app.tokens.find(secret) else {
        check_token(app, secret, source)?;
        return Ok(Known::new(operator(), By::Token, None));
    };

    if token.is_expired() {
        let detail = "this token has expired; an operator can replace it with fasti token add";
        return Err(Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", detail));
    }
    Ok(Known { token: Some(token), ..Known::new(person.into(), By::Token, None) })
}

/// The error for a browser's credentials in a request from another site's page.
fn foreign() -> Problem {
    let detail = "a session is valid only in this node's web UI; programs must send the token or an app password";
    Problem::new(StatusCode::FORBIDDEN, "foreign-origin", detail)
}

/// Authenticates a session of the web UI. Browsers send cookies with requests from any page, so a cookie counts only in a
/// request from the node's own.
fn by_cookie(app: &ServerState, method: &Method, headers: &HeaderMap) -> Result<Known, Problem> {
    let Some((id, whose)) = cookie::session(app, headers) else {
        return Err(refused("no token or password was sent"));
    };
    if !browser::is_from_own_page(app, method, headers) {
        return Err(foreign());
    }

    let (caller, by, proof) = match whose {
        Whose::Operator => (operator(), By::Token, None),
        Whose::Person { name, proof } => match app.people.find(&name, &proof) {
            Ok(person) => (person.into(), By::of_session(&proof), Some(proof)),
            Err(_) => {
                app.sessions.end(id);
                return Err(refused("the credentials of this session were revoked"));
            }
        },
    };
    Ok(Known { session: Some(id), ..Known::new(caller, by, proof) })
}

/// Checks the node's token.
pub(crate) fn check_token(
    app: &ServerState,
    token: &str,
    source: ClientNetwork,
) -> Result<(), Problem> {
    if is_node_token(app, token) {
        return Ok(());
    }
    Err(wrong(app, source, || refused("invalid token")))
}

/// Whether a request has the node's token, or a session that was begun with it. It counts no failed attempt.
pub(super) fn has_node_token(app: &ServerState, headers: &HeaderMap) -> bool {
    match credentials(headers) {
        Some((scheme, secret)) => {
            scheme.eq_ignore_ascii_case("bearer") && is_node_token(app, secret)
        }
        None => matches!(cookie::session(app, headers), Some((_, Whose::Operator))),
    }
}

fn is_node_token(app: &ServerState, token: &str) -> bool {
    token.as_bytes().ct_eq(app.token.as_bytes()).into()
}

/// Checks a password for the web UI: the user's chosen one, or an app password if there is none.
pub(crate) async fn check_sign_in(
    app: &ServerState,
    name: &str,
    password: Zeroizing<String>,
    source: ClientNetwork,
) -> Result<(Person, Proof), Problem> {
    let Some(chosen) = app.people.chosen_password(name) else {
        let hash = Hash::of(&password);
        return Ok((check_password(app, name, &hash, source)?, Proof::Password(hash)));
    };
    let is_right = app.hasher.verify(&chosen, password).await?;
    let proof = Proof::Chosen { salt: chosen.salt };
    match app.people.find(name, &proof) {
        Ok(person) if is_right => Ok((person, proof)),
        _ => Err(wrong(app, source, || refused("invalid user name or password"))),
    }
}

fn check_password(
    app: &ServerState,
    name: &str,
    password: &Hash,
    source: ClientNetwork,
) -> Result<Person, Problem> {
    app.people.find(name, &Proof::Password(password.clone())).map_err(|why| match why {
        CredentialError::Wrong => {
            wrong(app, source, || refused("invalid user name or password"))
        }
        CredentialError::Lapsed => {
            let detail = "this app password has expired because its user has not signed in recently; sign in to the web UI to \
             reactivate it";
            Problem::new(StatusCode::UNAUTHORIZED, "lapsed", detail)
        }
    })
}

/// Counts a failed attempt. Returns `problem`, or a 429 error if the address is being rate-limited.
pub(crate) fn wrong(
    app: &ServerState,
    source: ClientNetwork,
    problem: impl FnOnce() -> Problem,
) -> Problem {
    let Some(wait) = app.attempts.wrong(source, Instant::now()) else { return problem() };
    let seconds = wait.as_secs_f64().ceil() as u64;
    let detail = format!(
        "invalid token or password, and too many failed attempts from this address; try again in {seconds} s (valid credentials \
         are accepted immediately)"
    );
    Problem::new(StatusCode::TOO_MANY_REQUESTS, "too-many-attempts", detail).retry_after(seconds)
}

/// The user, or the current or revoked token, that an `Authorization` header names.
pub(crate) fn claimed_account(app: &ServerState, authorization: &HeaderValue) -> Option<Claimed> {
    let (scheme, secret) = authorization.to_str().ok()?.split_once(' ')?;
    if scheme.eq_ignore_ascii_case("bearer") {
        return app.tokens.author_of(secret.trim()).map(Claimed);
    }
    let (name, _password) = name_and_password(secret.trim())?;
    claimed_user(app, &name)
}

/// An unknown name is not recorded, because it may be a password in the wrong field.
pub(crate) fn claimed_user(app: &ServerState, name: &str) -> Option<Claimed> {
    app.people.author_signing_in(name).map(Claimed)
}

/// The scheme in the `Authorization` header, and the text after it.
fn credentials(headers: &HeaderMap) -> Option<(&str, &str)> {
    let (scheme, secret) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    Some((scheme, secret.trim()))
}

/// Decodes Basic credentials (RFC 7617) as UTF-8.
fn name_and_password(encoded: &str) -> Option<(String, Zeroizing<String>)> {
    let bytes = Zeroizing::new(BASE64.decode(encoded.as_bytes()).ok()?);
    let (name, password) = std::str::from_utf8(&bytes).ok()?.split_once(':')?;
    Some((name.to_owned(), Zeroizing::new(password.to_owned())))
}

/// The client's address: the other end of the connection, or the address that a configured proxy forwards.
pub(crate) fn source(app: &ServerState, request: &Request) -> ClientNetwork {
    let peer = request.extensions().get().map_or(IpAddr::from([0; 4]), |Peer(address)| *address);
    let forwarded = if app.behind_proxy { forwarded_for(peer, request.headers()) } else { None };
    ClientNetwork::from(forwarded.unwrap_or(peer))
}

/// Whether a peer can be the reverse proxy. That link is unencrypted, so it does not cross the internet.
fn may_be_proxy(peer: IpAddr) -> bool {
    match peer.to_canonical() {
        IpAddr::V4(ip) => {
            // VPNs and Kubernetes clusters use the shared address space, 100.64.0.0/10.
            let is_shared = matches!(ip.octets(), [100, 64..128, ..]);
            ip.is_loopback() || ip.is_private() || ip.is_link_local() || is_shared
        }
        IpAddr::V6(ip) => ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

/// The last address in `X-Forwarded-For`, which the proxy added. A client can forge the earlier ones.
fn forwarded_for(peer: IpAddr, headers: &HeaderMap) -> Option<IpAddr> {
    if !may_be_proxy(peer) {
        return None;
    }

    let last_line = headers.get_all("x-forwarded-for").iter().next_back()?.to_str().ok()?;
    let last_address = last_line.rsplit(',').next()?.trim();
    // Some proxies add the client's port.
    let with_port = last_address.parse::<SocketAddr>().map(|socket| socket.ip());
    with_port.or_else(|_| last_address.parse()).ok()
}

/// A 401 error that explains how to authenticate.
fn refused(why: &str) -> Problem {
    let detail = format!(
        "{why}: send the header \"Authorization: Bearer TOKEN\" (the token is in node.json in the data directory), or use Basic \
         authentication with a user name and an app password (fasti user add NAME)"
    );
    Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The ranges are from RFC 1918, RFC 4193 and RFC 6598.
    #[test]
    fn only_a_peer_on_a_private_network_names_another_client() {
        let mut headers = HeaderMap::new();
        headers.insert("x-forwarded-for", HeaderValue::from_static("203.0.113.9"));
        let is_trusted = |peer: &str| forwarded_for(peer.parse().unwrap(), &headers).is_some();

        for peer in ["127.0.0.1", "::1", "172.17.0.1", "::ffff:10.0.0.2", "100.64.0.1", "fd00::1"] {
            assert!(is_trusted(peer), "{peer}");
        }
        for peer in ["198.51.100.7", "::ffff:198.51.100.7", "2001:db8::1"] {
            assert!(!is_trusted(peer), "{peer}");
        }
    }
}
