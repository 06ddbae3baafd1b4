//! The table of routes and their required permissions. A route cannot be added without stating them.
//!
//! Both the server's [`router`] and the OpenAPI description are built from the table. CalDAV, the web UI's files and the
//! demo's controls are not in the description, so the router adds them separately.

#[cfg(feature = "add-ons")]
mod calendar_apps;

use std::sync::LazyLock;

use axum::Router;
use axum::http::{StatusCode, Uri, header};
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get};
use fasti_base::error::Object;
use fasti_base::person::PersonRole;

use crate::access::scopes;
use crate::guard::{audit_log, auth, browser, private_access, restored};
use crate::http::json::JSON;
use crate::http::operation::{Doc, Input as _, Operation, Output, Success, describer};
use crate::http::problem::Problem;
use crate::http::{attachments, confirmation, dry_run};
use crate::openapi::Endpoint;
use crate::state::ServerState;
use crate::v1::automerge::{self, urls as automerge_urls};
use crate::v1::{
    attempts, backup, bookings, calendars, change_password, changes, compare, conflicts,
    credentials, deliveries, doctor, documents, drafts, duties, erasures, events, faults, feeds,
    hand_over, idempotency, level, login, me, members, merge, offices, passwords, peer_addresses,
    people, person_erasures, plans, policies, policy_edits, policy_spans, privacy, private_events,
    probes, publish, records, report, retention, rsvp, series, sign_off, sign_on, split, stream,
    subscriptions, systems, tickets, timeline, tokens, undo, users,
};
#[cfg(feature = "add-ons")]
use crate::{caldav, v1::export, v1::import};
use crate::{demo, openapi, page};

/// The OpenAPI 3.1 description that every node serves at `/v1/openapi.json`.
///
/// ```
/// let description: serde_json::Value = serde_json::from_str(fasti_api::openapi_description()).unwrap();
/// assert_eq!(description["paths"]["/v1/publish"]["post"]["operationId"], "publish");
/// ```
pub fn openapi_description() -> &'static str {
    static TEXT: LazyLock<String> =
        LazyLock::new(|| format!("{:#}\n", openapi::document(endpoints())));
    &TEXT
}

/// For a route that needs no credentials, or checks them itself.
const ANYONE: Option<PersonRole> = None;
const READER: Option<PersonRole> = Some(PersonRole::Reader);
const STAFF: Option<PersonRole> = Some(PersonRole::Staff);
const EDITOR: Option<PersonRole> = Some(PersonRole::Editor);
const APPROVER: Option<PersonRole> = Some(PersonRole::Approver);
const OPERATOR: Option<PersonRole> = Some(PersonRole::Operator);

/// Each row has the lowest sufficient role, the method, the path, and the module with the handler and its [`Doc`].
///
/// It defines two lists in the same order. They are separate so that the unit tests need no code for the handlers.
macro_rules! routes {
    ($($(#[$condition:meta])? $role:ident $method:ident $path:literal $module:ident::{$handler:ident, $doc:ident};)*) => {
        fn declared_endpoints() -> Vec<Endpoint> {
            vec![$($(#[$condition])? Endpoint {
                method: stringify!($method).to_uppercase(),
                path: $path,
                role: $role,
                doc: $module::$doc,
                describers: vec![describer(&$module::$handler)],
            }),*]
        }

        fn handlers() -> Vec<MethodRouter<ServerState>> {
            vec![$($(#[$condition])? axum::routing::$method($module::$handler)),*]
        }
    };
}

routes! {
    ANYONE   get    "/healthz"                         probes::{healthy, HEALTHY};
    ANYONE   get    "/readyz"                          probes::{ready, READY};
    READER   get    "/metrics"                         probes::{metrics, METRICS};
    READER   get    "/v1/openapi.json"                 self::{description, DESCRIPTION};

    // Logging in needs no role, and a feed's secret URL is its credential.
    ANYONE   get    "/v1/session"                      login::{who, WHO};
    ANYONE   post   "/v1/session"                      login::{begin, BEGIN};
    ANYONE   delete "/v1/session"                      login::{end, END};
    ANYONE   get    "/sign-on"                         sign_on::{leave, LEAVE};
    ANYONE   get    "/sign-on/done"                    sign_on::{arrive, ARRIVE};
    ANYONE   get    "/feeds/{file}"                    feeds::{read, READ};

    EDITOR   post   "/v1/publish"                      publish::{publish, PUBLISH};
    ANYONE   options "/v1/publish"                     publish::{handshake, HANDSHAKE};
    #[cfg(feature = "add-ons")]
    EDITOR   post   "/v1/import/events"                import::{events, EVENTS};
    #[cfg(feature = "add-ons")]
    EDITOR   post   "/v1/import/policies"              import::{policies, POLICIES};
    #[cfg(feature = "add-ons")]
    EDITOR   post   "/v1/import/items"                 import::{items, ITEMS};
    #[cfg(feature = "add-ons")]
    EDITOR   get    "/v1/import/source"                import::{source, SOURCE};
    #[cfg(feature = "add-ons")]
    EDITOR   post   "/v1/import/finish"                import::{finish, FINISH};
    #[cfg(feature = "add-ons")]
    READER   get    "/v1/export/policies"              export::{policies, POLICIES};
    READER   get    "/v1/events"                       events::{list, LIST};
    STAFF    post   "/v1/events"                       events::{create, CREATE};
    READER   get    "/v1/events/{uid}"                 events::{read, READ};
    STAFF    put    "/v1/events/{uid}"                 events::{put, PUT};
    STAFF    patch  "/v1/events/{uid}"                 events::{patch, PATCH};
    STAFF    delete "/v1/events/{uid}"                 events::{cancel, CANCEL};
    READER   get    "/v1/events/{uid}/history"         events::{history, HISTORY};
    STAFF    post   "/v1/events/{uid}/restore"         events::{restore, RESTORE};
    STAFF    post   "/v1/events/{uid}/split"           split::{split, SPLIT};
    STAFF    post   "/v1/events/{uid}/edit"            series::{edit, EDIT};
    STAFF    post   "/v1/edits/{id}/undo"              series::{undo, UNDO};
    READER   post   "/v1/events/{uid}/rsvp"            rsvp::{respond, RESPOND};
    STAFF    post   "/v1/undo"                         undo::{undo, UNDO};
    READER   get    "/v1/search"                       events::{search, SEARCH};
    READER   get    "/v1/stream"                       stream::{stream, STREAM};
    READER   get    "/v1/changes"                      changes::{list, LIST};
    READER   get    "/v1/calendars"                    calendars::{list, LIST};
    EDITOR   patch  "/v1/calendars/{id}"               calendars::{edit, EDIT};
    READER   put    "/v1/calendars/{id}/hidden"        calendars::{hide, HIDE};
    READER   get    "/v1/conflicts"                    conflicts::{list, LIST};
    STAFF    post   "/v1/conflicts/{id}/resolve"       conflicts::{resolve, RESOLVE};
    APPROVER post   "/v1/conflicts/{id}/approve"       conflicts::{approve, APPROVE};
    READER   post   "/v1/merge"                        merge::{merge, MERGE};
    READER   get    "/v1/duties"                       duties::{list, LIST};
    EDITOR   delete "/v1/duties/{id}"                  duties::{dismiss, DISMISS};

    READER   get    "/v1/policies"                     policies::{list, LIST};
    READER   get    "/v1/policies/{id}"                policies::{read, READ};
    READER   get    "/v1/policies/{id}/terms"          timeline::{terms, TERMS};
    READER   get    "/v1/policies/{id}/versions/{number}" timeline::{version, VERSION};
    READER   get    "/v1/policies/{id}/review"         timeline::{review, REVIEW};
    READER   get    "/v1/policies/{id}/compare"        compare::{compare, COMPARE};
    EDITOR   post   "/v1/policies/{id}/save"           policy_edits::{save, SAVE};
    EDITOR   post   "/v1/policies/{id}/discard"        policy_edits::{discard, DISCARD};
    EDITOR   post   "/v1/policies/{id}/propose"        policies::{propose, PROPOSE};
    APPROVER post   "/v1/policies/{id}/approve"        policies::{approve, APPROVE};
    APPROVER post   "/v1/policies/{id}/reject"         policies::{reject, REJECT};
    EDITOR   post   "/v1/policies/{id}/retract"        policies::{retract, RETRACT};
    EDITOR   post   "/v1/policies/{id}/reinstate"      policies::{reinstate, REINSTATE};
    APPROVER post   "/v1/policies/{id}/revoke"         policies::{revoke, REVOKE};
    EDITOR   post   "/v1/policies/{id}/sign-off"       sign_off::{sign_off, SIGN_OFF};
    EDITOR   post   "/v1/policies/{id}/sign-off/retract" sign_off::{retract, RETRACT};
    READER   get    "/v1/policies/{id}/documents"      documents::{list, LIST};
    EDITOR   post   "/v1/documents"                    documents::{upload, UPLOAD};
    READER   get    "/v1/documents/{sha256}"           documents::{download, DOWNLOAD};
    READER   get    "/v1/policy-spans"                 policy_spans::{list, LIST};
    READER   get    "/v1/policy-settings"              timeline::{settings, SETTINGS};
    OPERATOR patch  "/v1/policy-settings"              timeline::{edit_settings, EDIT_SETTINGS};
    OPERATOR put    "/v1/four-eyes"                    policies::{four_eyes, FOUR_EYES};
    READER   get    "/v1/report"                       report::{report, REPORT};
    READER   get    "/v1/report/overview"              report::{overview, OVERVIEW};

    READER   get    "/v1/automerge/network"            automerge::{read, READ};
    READER   post   "/v1/automerge/urls"               automerge_urls::{add_url, ADD_URL};
    READER   delete "/v1/automerge/urls/{id}"          automerge_urls::{remove_url, REMOVE_URL};
    ANYONE   get    "/automerge"                       automerge::{connect, CONNECT};
    ANYONE   post   "/automerge/submit"                drafts::{submit, SUBMIT};
    ANYONE   options "/automerge/submit"               drafts::{preflight, PREFLIGHT};

    READER   get    "/v1/resources"                    bookings::{resources, RESOURCES};
    EDITOR   post   "/v1/resources"                    bookings::{add, ADD};
    EDITOR   patch  "/v1/resources/{id}"               bookings::{edit, EDIT};
    READER   get    "/v1/resources/{id}/free"          bookings::{free, FREE};
    READER   post   "/v1/availability"                 bookings::{availability, AVAILABILITY};
    READER   get    "/v1/bookings"                     bookings::{list, LIST};
    STAFF    post   "/v1/bookings"                     bookings::{book, BOOK};
    STAFF    delete "/v1/bookings/{uid}"               bookings::{cancel, CANCEL};

    READER   get    "/v1/people"                       people::{list, LIST};
    #[cfg(feature = "add-ons")]
    READER   get    "/v1/people/busy"                  caldav::{free_busy, FREE_BUSY};
    READER   get    "/v1/me"                           me::{read, READ};
    READER   patch  "/v1/me"                           me::{edit, EDIT};
    READER   put    "/v1/me/password"                  change_password::{change, CHANGE};
    READER   post   "/v1/me/feed"                      me::{add_feed, ADD_FEED};
    READER   delete "/v1/me/feed"                      me::{remove_feed, REMOVE_FEED};
    READER   get    "/v1/passwords"                    passwords::{list, LIST};
    READER   post   "/v1/passwords"                    passwords::{add, ADD};
    READER   delete "/v1/passwords/{id}"               passwords::{remove, REMOVE};

    // Membership, users, credentials and subscriptions.
    READER   get    "/v1/status"                       members::{status, STATUS};
    READER   get    "/v1/members"                      members::{list, LIST};
    READER   get    "/v1/members/former"               members::{former, FORMER};
    OPERATOR get    "/v1/members/{office}/addresses"   peer_addresses::{read, READ};
    OPERATOR put    "/v1/members/{office}/addresses"   peer_addresses::{set, SET};
    OPERATOR patch  "/v1/members/{office}"             members::{edit, EDIT};
    OPERATOR delete "/v1/members/{office}"             members::{remove, REMOVE};
    OPERATOR get    "/v1/members/{office}/removal"     offices::{preview_removal, PREVIEW_REMOVAL};
    OPERATOR post   "/v1/members/{office}/key"         offices::{replace_key, REPLACE_KEY};
    READER   get    "/v1/offices"                      offices::{list, LIST};
    OPERATOR post   "/v1/invite"                       members::{invite, INVITE};
    OPERATOR post   "/v1/successor"                    members::{succeed, SUCCEED};
    OPERATOR get    "/v1/doctor"                       doctor::{diagnose, DIAGNOSE};
    OPERATOR put    "/v1/level"                        level::{activate, ACTIVATE};
    OPERATOR put    "/v1/privacy"                      privacy::{set, SET};
    OPERATOR get    "/v1/users"                        users::{list, LIST};
    OPERATOR post   "/v1/users"                        users::{add, ADD};
    OPERATOR patch  "/v1/users/{name}"                 users::{edit, EDIT};
    OPERATOR delete "/v1/users/{name}"                 users::{remove, REMOVE};
    OPERATOR post   "/v1/users/{name}/password"        users::{reset_password, RESET_PASSWORD};
    OPERATOR post   "/v1/users/{name}/hand-over"       hand_over::{hand_over, HAND_OVER};
    OPERATOR get    "/v1/users/{name}/private-events"  private_events::{list, LIST};
    OPERATOR get    "/v1/users/{name}/credentials"     credentials::{list, LIST};
    OPERATOR delete "/v1/credentials/{id}"             credentials::{revoke, REVOKE};
    OPERATOR get    "/v1/tickets"                      tickets::{list, LIST};
    OPERATOR delete "/v1/tickets/{id}"                 tickets::{revoke, REVOKE};
    OPERATOR get    "/v1/tokens"                       tokens::{list, LIST};
    OPERATOR post   "/v1/tokens"                       tokens::{add, ADD};
    OPERATOR delete "/v1/tokens/{name}"                tokens::{remove, REMOVE};
    OPERATOR post   "/v1/session/link"                 login::{link, LINK};
    OPERATOR get    "/v1/feeds"                        feeds::{list, LIST};
    OPERATOR post   "/v1/feeds"                        feeds::{add, ADD};
    OPERATOR delete "/v1/feeds/{id}"                   feeds::{remove, REMOVE};
    READER   get    "/v1/subscriptions"                subscriptions::{list, LIST};
    OPERATOR post   "/v1/subscriptions"                subscriptions::{add, ADD};
    OPERATOR post   "/v1/sync-preview"                 subscriptions::{preview, PREVIEW};
    READER   get    "/v1/subscriptions/{name}"         subscriptions::{read, READ};
    OPERATOR patch  "/v1/subscriptions/{name}"         subscriptions::{edit, EDIT};
    OPERATOR delete "/v1/subscriptions/{name}"         subscriptions::{remove, REMOVE};
    OPERATOR post   "/v1/subscriptions/{name}/rotate"  subscriptions::{rotate, ROTATE};
    OPERATOR post   "/v1/subscriptions/{name}/test"    subscriptions::{test, TEST};
    OPERATOR post   "/v1/subscriptions/{name}/check"   subscriptions::{check, CHECK};
    OPERATOR post   "/v1/subscriptions/{name}/replay"  subscriptions::{replay, REPLAY};
    OPERATOR post   "/v1/subscriptions/{name}/resolve" subscriptions::{resolve, RESOLVE};
    READER   get    "/v1/subscriptions/{name}/attempts" attempts::{list, LIST};
    READER   get    "/v1/systems"                      systems::{list, LIST};
    READER   get    "/v1/deliveries"                   deliveries::{deliveries, DELIVERIES};
    READER   get    "/v1/deliveries/{system}/{uid}"    deliveries::{delivery_of, DELIVERY_OF};

    READER   get    "/v1/erasures"                     erasures::{list, LIST};
    OPERATOR post   "/v1/erasures"                     erasures::{add, ADD};
    READER   get    "/v1/erasures/people"              erasures::{people, PEOPLE};
    OPERATOR post   "/v1/erasures/people"              person_erasures::{add, ADD};
    OPERATOR put    "/v1/retention"                    retention::{edit, EDIT};
    OPERATOR post   "/v1/retention/plan"               plans::{retention, RETENTION};
    OPERATOR post   "/v1/erasures/plan"                plans::{erasure, ERASURE};
    OPERATOR post   "/v1/erasures/people/plan"         plans::{person, PERSON};
    OPERATOR get    "/v1/records"                      records::{read, READ};
    OPERATOR get    "/v1/backup"                       backup::{stream, STREAM};
    OPERATOR post   "/v1/restore/skip-catch-up"        backup::{skip_catch_up, SKIP_CATCH_UP};
    OPERATOR put    "/v1/faults"                       faults::{set, SET};
}

/// The table's endpoints, with the descriptions of their middleware.
fn endpoints() -> impl Iterator<Item = Endpoint> {
    declared_endpoints().into_iter().map(|mut endpoint| {
        if returns_secret(&endpoint) {
            endpoint.describers.push(idempotency::KeyHeader::describe);
        }
        if is_write(&endpoint) {
            endpoint.describers.push(dry_run::describe);
            endpoint.describers.push(confirmation::describe);
        }
        endpoint
    })
}

fn is_write(endpoint: &Endpoint) -> bool {
    !["GET", "OPTIONS"].contains(&endpoint.method.as_str())
}

fn returns_secret(endpoint: &Endpoint) -> bool {
    endpoint.method == "POST" && idempotency::SECRET_ROUTES.contains(&endpoint.path)
}

const DESCRIPTION: Doc = Doc::new("readDescription", "Get this OpenAPI description");

async fn description() -> Description {
    Description
}

struct Description;

impl IntoResponse for Description {
    fn into_response(self) -> Response {
        ([(header::CONTENT_TYPE, JSON)], openapi_description()).into_response()
    }
}

impl Output for Description {
    fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
        axum::Json::<Object>::describe(operation)
    }
}

/// Empty on an ordinary node. The controls use the token of every node of the demo, so they are for operators.
fn demo_routes(app: &ServerState) -> Router<ServerState> {
    let Some(controls) = app.node.services().demo.clone() else { return Router::new() };
    let scopes: &[scopes::TokenScope] = &[];
    Router::new()
        .route("/demo", demo::controls(controls))
        .route_layer(from_fn_with_state(dry_run::Rule::undescribed(), dry_run::guard))
        .route_layer(from_fn_with_state((app.clone(), PersonRole::Operator, scopes), auth::require))
}

/// All routes, with their middleware. Here and below, a later layer wraps the earlier ones, and so sees a request first.
pub(crate) fn router(app: ServerState) -> Router {
    #[cfg(feature = "add-ons")]
    let add_on_routes = calendar_apps::routes(&app);
    #[cfg(not(feature = "add-ons"))]
    let add_on_routes = crate::absent::routes().route("/", get(page::index));

    api_routes(&app)
        .merge(demo_routes(&app))
        .merge(add_on_routes)
        .route("/v1/automerge", get(automerge::removed_download))
        // The web UI's files need no credentials, because it gets all calendar data from the API.
        .route("/assets/{name}", get(page::asset))
        .fallback(unknown_path)
        .method_not_allowed_fallback(method_not_allowed)
        .layer(from_fn(attachments::omit_on_request))
        .layer(from_fn_with_state(app.clone(), restored::guard))
        .layer(from_fn_with_state(app.clone(), browser::guard))
        .layer(from_fn_with_state(app.clone(), audit_log::write))
        .layer(from_fn(browser::open_to_any_origin))
        .layer(from_fn(crate::http::compression::in_chunks))
        .layer(crate::http::compression::layer())
        .with_state(app)
}

/// The routes in the table.
fn api_routes(app: &ServerState) -> Router<ServerState> {
    let mut router = Router::new();
    for (endpoint, handler) in endpoints().zip(handlers()) {
        let path = endpoint.path;
        router = router.route(path, with_middleware(app, endpoint, handler));
    }
    router
}

/// Wraps a handler in the middleware that its row calls for. Authentication is added last, so it runs first.
fn with_middleware(
    app: &ServerState,
    endpoint: Endpoint,
    mut handler: MethodRouter<ServerState>,
) -> MethodRouter<ServerState> {
    if returns_secret(&endpoint) {
        handler = handler.route_layer(from_fn_with_state(app.clone(), idempotency::at_most_once));
    }

    let path = endpoint.path;
    let names_one_event = path.starts_with("/v1/events/{uid}") || path == "/v1/bookings/{uid}";
    if names_one_event {
        handler = handler.route_layer(from_fn_with_state(app.clone(), private_access::of_event));
    }

    if is_write(&endpoint) {
        let rule = dry_run::Rule::new(endpoint.describers);
        handler = handler.route_layer(from_fn_with_state(rule, dry_run::guard));
        handler = handler.route_layer(from_fn(confirmation::read));
    }

    let Some(role) = endpoint.role else { return handler };
    let scopes = scopes::of_route(&endpoint.method, path);
    handler.route_layer(from_fn_with_state((app.clone(), role, scopes), auth::require))
}

async fn unknown_path(uri: Uri) -> Problem {
    let detail = format!("no route for {}; see /v1/openapi.json", uri.path());
    Problem::new(StatusCode::NOT_FOUND, "unknown-path", detail)
}

async fn method_not_allowed() -> Problem {
    let detail = "method not allowed; see the Allow header";
    Problem::new(StatusCode::METHOD_NOT_ALLOWED, "method-not-allowed", detail)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const ROLES: [PersonRole; 5] = [
        PersonRole::Reader,
        PersonRole::Staff,
        PersonRole::Editor,
        PersonRole::Approver,
        PersonRole::Operator,
    ];

    #[test]
    fn every_route_is_described_once_with_its_role() {
        let description: Value = serde_json::from_str(openapi_description()).unwrap();
        let mut ids = std::collections::BTreeSet::new();
        for Endpoint { method, path, role, .. } in endpoints() {
            let operation = &description["paths"][path][method.to_lowercase()];
            assert!(ids.insert(operation["operationId"].as_str().unwrap()), "{method} {path}");
            assert_eq!(operation["security"][1]["password"][0], json!(role), "{method} {path}");
            assert_eq!(operation["security"][2]["session"][0], json!(role), "{method} {path}");
        }
    }

    /// The rows of the manual's table of user roles.
    fn table_of_roles() -> String {
        let row = |(role, may): (PersonRole, &str)| {
            let methods: Vec<&str> =
                caldav::METHODS.iter().filter(|it| it.1 == role).map(|it| it.0).collect();
            let name = json!(role);
            let name = name.as_str().unwrap();
            format!("| {name} | {may} | {} |\n", methods.join(", "))
        };
        let may = [
            "see events, respond to invitations, and keep their own reminders",
            "book, and manage their own events and meetings",
            "edit any event, publish policies, and ask for their approval",
            "approve policies",
            "manage users, subscriptions and membership",
        ];
        ROLES.into_iter().zip(may).map(row).collect()
    }

    #[test]
    fn the_documentation_says_what_each_role_may() {
        let documented = include_str!("../../../docs/security.md");
        let table = table_of_roles();
        assert!(documented.contains(&table), "docs/security.md should say:\n{table}");
    }
}
