//! The routes of the CalDAV server, with their middleware.

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::Response;
use axum::routing::{MethodRouter, any, get};

use crate::guard::auth;
use crate::http::dry_run;
use crate::state::ServerState;
use crate::{caldav, page};

/// Includes `/`, which calendar apps share with the web UI.
pub(super) fn routes(app: &ServerState) -> Router<ServerState> {
    // On `/`, a browser's GET loads the web UI, and other methods are a calendar app's discovery.
    let discovery_at_root = any(caldav::elsewhere)
        .layer(from_fn_with_state(app.clone(), require_for_apps))
        .layer(from_fn(caldav::introduce))
        .with_state(app.clone());

    caldav_routes(app, &["/dav", "/dav/", "/dav/{*path}"], || any(caldav::serve))
        // iOS sends discovery requests here, regardless of the configured URL.
        .merge(caldav_routes(app, &["/principals", "/principals/"], || any(caldav::elsewhere)))
        // Apps that know only the host name start here (RFC 6764, section 5), before they log in.
        .route("/.well-known/caldav", any(caldav::well_known))
        .route("/.well-known/caldav/", any(caldav::well_known))
        .route("/", get(page::index).fallback_service(discovery_at_root))
}

/// Serves calendar apps at these paths.
fn caldav_routes(
    app: &ServerState,
    paths: &[&str],
    handler: fn() -> MethodRouter<ServerState>,
) -> Router<ServerState> {
    let mut router = Router::new();
    for path in paths {
        router = router.route(path, handler());
    }
    router
        .route_layer(from_fn_with_state(dry_run::Rule::undescribed(), dry_run::guard))
        .route_layer(from_fn_with_state(app.clone(), require_for_apps))
        .route_layer(from_fn(caldav::introduce))
}

/// Middleware that admits a calendar app whose user has the role that the request's method requires.
async fn require_for_apps(
    State(app): State<ServerState>,
    request: Request,
    next: Next,
) -> Response {
    let role = caldav::role_for(request.method());
    caldav::as_webdav_error(role, auth::pass(&app, role, &[], request, next).await)
}
