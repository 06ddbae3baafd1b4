//! Protects against cross-site request forgery and DNS rebinding, and sets security headers.
//!
//! A browser repeats saved credentials in requests from any page, so a write must come from the node's own origin or
//! from a client that is not a browser. There are no CORS headers, so other origins cannot read responses.
//!
//! The one exception is [`SUBMIT_PATH`]. Its only credential is the secret in its URL, which no browser adds by itself.

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::net::{IpAddr, Ipv6Addr};

use crate::http::problem::Problem;
use crate::state::ServerState;

/// The route for drafts of the network's Automerge document, which any origin may use.
pub(crate) const SUBMIT_PATH: &str = "/automerge/submit";

/// The content security policy of every response: only the node's own scripts, styles and connections, nothing inline, and
/// no embedding in a frame.
const POLICY: &str = "default-src 'self'; base-uri 'none'; object-src 'none'; form-action 'self'; frame-ancestors 'none'";

/// Whether a web page's script sent the request, rather than a user who follows a link or a program that is not a browser.
fn is_page(app: &ServerState, request: &Request) -> bool {
    let headers = request.headers();
    let is_script = headers.get("sec-fetch-mode").is_some_and(|mode| mode != "navigate")
        || headers.contains_key("x-requested-with");
    // Thunderbird is built on a browser, and sends the same headers as the web UI. But the web UI never uses CalDAV.
    let is_calendar_app =
        is_for_apps(request.method(), request.uri().path()) && !is_foreign(app, headers);
    is_script && !is_calendar_app
}

/// Whether only calendar apps send such a request: one under `/dav` or `/principals`, or a discovery request to `/`.
fn is_for_apps(method: &Method, path: &str) -> bool {
    let is_under = |root: &str| {
        path.strip_prefix(root).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let is_discovery = path == "/" && !matches!(*method, Method::GET | Method::HEAD);
    is_under("/dav") || is_under("/principals") || is_discovery
}

/// Whether the client uses TLS, either with this server or with a proxy in front of it.
pub(crate) fn is_https(app: &ServerState, headers: &HeaderMap) -> bool {
    let text_of = |name: HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    let has_https_origin =
        text_of(header::ORIGIN).is_some_and(|origin| origin.starts_with("https://"));
    // Following a link sends no origin.
    let is_forwarded_https = app.behind_proxy
        && text_of(FORWARDED_PROTO).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https"));

    app.https || has_https_origin || is_forwarded_https
}

/// Whether a request with a cookie comes from the node's own page.
///
/// This is stricter than [`guard`], which admits requests that name no origin, as programs do. A write with a cookie must
/// name its origin, and all browsers send `Origin` with writes. A read may also come from the address bar (`none`), but not
/// from another origin of the same site, such as another port of this machine.
pub(crate) fn is_from_own_page(app: &ServerState, method: &Method, headers: &HeaderMap) -> bool {
    let site = headers.get("sec-fetch-site").map(HeaderValue::as_bytes);
    let origin = headers.get(header::ORIGIN).map(|origin| is_own_origin(app, origin, headers));
    if method.is_safe() {
        return matches!(site, None | Some(b"same-origin" | b"none")) && origin != Some(false);
    }
    match (site, origin) {
        (_, Some(false)) | (None, None) => false,
        (None, Some(true)) => true,
        (Some(site), _) => site == b"same-origin",
    }
}

const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

/// Keeps pages of other origins from loading a response as an image or script, which would reveal that it exists.
const CROSS_ORIGIN_RESOURCE_POLICY: HeaderName =
    HeaderName::from_static("cross-origin-resource-policy");

/// Middleware that refuses requests from other origins' pages, and adds the security headers to every response.
pub(crate) async fn guard(
    State(app): State<ServerState>,
    request: Request,
    next: Next,
) -> Response {
    let refusal = match request.uri().path() {
        SUBMIT_PATH => misdirected(&app, request.headers()),
        _ => misdirected(&app, request.headers())
            .or_else(|| forged(&app, request.method(), request.headers())),
    };
    let is_page = is_page(&app, &request);
    let mut response = match refusal {
        Some(problem) => problem.into_response(),
        None => next.run(request).await,
    };

    if is_page && response.status() == StatusCode::UNAUTHORIZED {
        // A Basic challenge would make the browser show its own login dialog over the web UI's.
        let bearer = HeaderValue::from_static("Bearer realm=\"fasti\"");
        response.headers_mut().insert(header::WWW_AUTHENTICATE, bearer);
    }

    let mut set = |name, value| {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    };
    set(header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    set(header::REFERRER_POLICY, "no-referrer");
    set(CROSS_ORIGIN_RESOURCE_POLICY, "same-origin");
    set(header::CONTENT_SECURITY_POLICY, POLICY);
    response
}

/// Hides a browser's credentials from [`SUBMIT_PATH`], and lets any origin read each of its responses.
pub(crate) async fn open_to_any_origin(mut request: Request, next: Next) -> Response {
    if request.uri().path() != SUBMIT_PATH {
        return next.run(request).await;
    }
    request.headers_mut().remove(header::AUTHORIZATION);
    request.headers_mut().remove(header::COOKIE);
    let is_preflight = request.method() == Method::OPTIONS;

    let mut response = next.run(request).await;
    let mut set =
        |name, value| response.headers_mut().insert(name, HeaderValue::from_static(value));
    set(header::ACCESS_CONTROL_ALLOW_ORIGIN, "*");
    set(header::ACCESS_CONTROL_EXPOSE_HEADERS, "Retry-After");
    set(CROSS_ORIGIN_RESOURCE_POLICY, "cross-origin");
    set(header::CACHE_CONTROL, "no-store");
    if is_preflight {
        set(header::ACCESS_CONTROL_ALLOW_METHODS, "POST");
        // The wildcard does not cover `Authorization`.
        set(header::ACCESS_CONTROL_ALLOW_HEADERS, "*, Authorization");
    }
    response
}

/// Refuses an unknown name in `Host`. In DNS rebinding, an attacker points their own site's name at this node.
///
/// An IP address cannot be rebound, and with TLS a browser accepts only the certificate's names. Clients other than browsers
/// may omit `Host`.
fn misdirected(app: &ServerState, headers: &HeaderMap) -> Option<Problem> {
    if app.https {
        return None;
    }
    let host = headers.get(header::HOST)?;

    let is_ours = host.to_str().is_ok_and(|authority| {
        let host = without_port(authority);
        host.eq_ignore_ascii_case("localhost")
            || is_address(host)
            || is_configured_name(app, authority)
            || is_configured_name(app, host)
    });
    (!is_ours).then(|| {
        let detail = "unknown name in the Host header; use the node's IP address, or allow the name with fasti run --http-name \
         NAME";
        Problem::new(StatusCode::MISDIRECTED_REQUEST, "unknown-host", detail)
    })
}

/// Refuses a write from another origin's page (cross-site request forgery).
fn forged(app: &ServerState, method: &Method, headers: &HeaderMap) -> Option<Problem> {
    (!method.is_safe() && is_foreign(app, headers)).then(|| {
        let detail = "cross-origin writes are not allowed; if this is the node's web UI behind a proxy, allow its name with \
         fasti run --http-name NAME";
        Problem::new(StatusCode::FORBIDDEN, "foreign-origin", detail)
    })
}

/// Whether another origin's page sent the request. Browsers say so in `Sec-Fetch-Site`, and older ones only in `Origin`.
/// Another port of this machine is the same site, but not the same origin.
fn is_foreign(app: &ServerState, headers: &HeaderMap) -> bool {
    let site = headers.get("sec-fetch-site").map(HeaderValue::as_bytes);
    let is_foreign_site = !matches!(site, None | Some(b"same-origin" | b"none"));
    is_foreign_site
        || headers.get(header::ORIGIN).is_some_and(|origin| !is_own_origin(app, origin, headers))
}

fn is_own_origin(app: &ServerState, origin: &HeaderValue, headers: &HeaderMap) -> bool {
    let Some((scheme, authority)) = origin.to_str().ok().and_then(|text| text.split_once("://"))
    else {
        return false;
    };
    let is_possible_scheme = match scheme {
        // Even if this server has no TLS, a proxy in front of it may.
        "https" => true,
        "http" => !app.https,
        _ => false,
    };

    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let matches_host = host.is_some_and(|host| host.eq_ignore_ascii_case(authority));
    let is_own_name = matches_host || is_configured_name(app, authority);
    is_possible_scheme && is_own_name
}

/// Whether the operator allowed this name with `--http-name`.
fn is_configured_name(app: &ServerState, name: &str) -> bool {
    app.names.iter().any(|allowed| allowed.eq_ignore_ascii_case(name))
}

fn without_port(authority: &str) -> &str {
    match authority.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => host,
        _ => authority,
    }
}

fn is_address(host: &str) -> bool {
    let bracketed = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    match bracketed {
        Some(host) => host.parse::<Ipv6Addr>().is_ok(),
        None => host.parse::<IpAddr>().is_ok_and(|address| address.is_ipv4()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_told_from_names() {
        for (authority, expected) in [
            ("127.0.0.1:8377", true),
            ("127.0.0.1", true),
            ("[::1]:8377", true),
            ("[::1]", true),
            ("::1", false),
            ("127.0.0.1.example.org:8377", false),
            ("example.org", false),
            ("[example.org]", false),
            ("", false),
        ] {
            assert_eq!(is_address(without_port(authority)), expected, "{authority}");
        }
    }
}
