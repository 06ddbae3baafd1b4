//! The web UI's session cookie.

use std::time::Instant;

use axum::http::{HeaderMap, header};

use crate::access::sessions::{SessionId, Whose};
use crate::state::ServerState;

/// The session of a request's cookie.
pub(crate) fn session(app: &ServerState, headers: &HeaderMap) -> Option<(SessionId, Whose)> {
    let (secure_name, _) = cookie_name(app, true);
    let (plain_name, _) = cookie_name(app, false);
    // A server with TLS accepts only the secure cookie, because an attacker on the network can set any other.
    let accepts_plain = !app.https;
    let is_ours = |name: &str| {
        if name == plain_name { accepts_plain } else { name == secure_name }
    };

    let lines = headers.get_all(header::COOKIE).iter().filter_map(|line| line.to_str().ok());
    let cookies =
        lines.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='));
    cookies
        .filter(|(name, _)| is_ours(name))
        .find_map(|(_, secret)| app.sessions.find(secret, Instant::now()))
}

/// The cookie's name, and its `Secure` attribute if the client uses TLS.
///
/// Cookies ignore ports, so the name includes the office's ID to separate nodes on one machine. The prefix `__Host-` makes
/// browsers require `Secure`, and limits the cookie to this host.
pub(crate) fn cookie_name(app: &ServerState, is_https: bool) -> (String, &'static str) {
    let office = app.node.services().network.office().to_string();
    let office = office.get(..16).unwrap_or(&office);
    match is_https {
        true => (format!("__Host-fasti-{office}"), "; Secure"),
        false => (format!("fasti-{office}"), ""),
    }
}
