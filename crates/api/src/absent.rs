//! Answers the requests for the add-ons in a build that lacks them, so that a client can tell them from unknown paths.

use axum::Router;
use axum::http::StatusCode;
use axum::routing::any;

use crate::http::problem::Problem;
use crate::state::ServerState;

/// Each add-on's name in the error, and its paths.
const ADD_ONS: [(&str, &[&str]); 4] = [
    ("file imports", &["/v1/import/{*path}"]),
    ("xlsx export", &["/v1/export/policies"]),
    ("free/busy lookup", &["/v1/people/busy"]),
    (
        "CalDAV server",
        &[
            "/dav",
            "/dav/",
            "/dav/{*path}",
            "/principals",
            "/principals/",
            "/.well-known/caldav",
            "/.well-known/caldav/",
        ],
    ),
];

/// They need no credentials, because they reveal only the build.
pub(crate) fn routes() -> Router<ServerState> {
    let mut router = Router::new();
    for (name, paths) in ADD_ONS {
        for path in paths {
            router = router.route(path, any(move || async move { not_built(name) }));
        }
    }
    router
}

fn not_built(name: &str) -> Problem {
    let detail = format!(
        "this build of fasti has no {name}; install a package, or build it with the default features"
    );
    Problem::new(StatusCode::NOT_IMPLEMENTED, "not-built", detail)
}
