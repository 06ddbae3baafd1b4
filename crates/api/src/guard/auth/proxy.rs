//! Authenticates a user whom a sign-on proxy names.
//!
//! The proxy stands in front of the node and logs users in. It adds their name in `Remote-User`, their groups in
//! `Remote-Groups`, and a secret that it shares with the node. The groups decide the user's role, as with any single sign-on.

use axum::http::{HeaderMap, HeaderValue, Method, header};
use subtle::ConstantTimeEq as _;

use super::{By, Known, foreign, refused, wrong};
use crate::access::attempts::ClientNetwork;
use crate::access::identity::{Identity, PROXY_SUBJECT};
use crate::access::people::Proof;
use crate::guard::browser;
use crate::http::problem::Problem;
use crate::state::ServerState;

/// The header with the sign-on proxy's secret. It keeps other senders from naming a user in `Remote-User`.
pub(super) const SECRET_HEADER: &str = "fasti-proxy";

/// The user whom the sign-on proxy names. `None` if it names no user, as for calendar apps, which send their own credentials.
pub(super) async fn authenticate(
    app: &ServerState,
    method: &Method,
    headers: &HeaderMap,
    source: ClientNetwork,
) -> Result<Option<Known>, Problem> {
    let (Some(secret), Some(shown)) = (&app.sign_on.proxy, headers.get(SECRET_HEADER)) else {
        return Ok(None);
    };
    if !bool::from(shown.as_bytes().ct_eq(secret.as_bytes())) {
        let detail = "the Fasti-Proxy header does not match the secret in the --sign-on-proxy file";
        return Err(wrong(app, source, || refused(detail)));
    }

    let name = proxy_header(headers, "remote-user")?;
    let groups = proxy_header(headers, "remote-groups")?;
    if name.is_empty() {
        return Ok(None);
    }

    // The proxy recognizes a browser regardless of which site's page sends the request, so the origin must be checked.
    // Programs send neither of these headers. But an old browser also omits them when another site posts a form.
    let is_program = !headers.contains_key(header::ORIGIN)
        && !headers.contains_key("sec-fetch-site")
        && *method != Method::POST;
    if !is_program && !browser::is_from_own_page(app, method, headers) {
        return Err(foreign());
    }

    let groups = groups.split([',', ';']).map(|group| group.trim().to_owned()).collect();
    let identity =
        Identity { subject: format!("{PROXY_SUBJECT}{name}"), name, groups, groups_unknown: false };
    let proof = Proof::Subject(identity.subject.clone());
    let (person, is_proxy_login) =
        app.sign_on.admit(&app.node, &app.people, &app.tokens, identity).await?;
    Ok(Some(Known { is_proxy_login, ..Known::new(person.into(), By::Proxy, Some(proof)) }))
}

/// The value of a header that the proxy sets, or an empty string. Two values are an error, because one is the client's own.
fn proxy_header(headers: &HeaderMap, name: &str) -> Result<String, Problem> {
    let mut lines = headers.get_all(name).iter();
    let line = lines.next().map_or(&b""[..], HeaderValue::as_bytes);
    match (std::str::from_utf8(line), lines.next()) {
        (Ok(line), None) => Ok(line.trim().to_owned()),
        _ => Err(Problem::malformed(format!(
            "{name}: expected one line of UTF-8; the proxy must replace any value that the client sends"
        ))),
    }
}
