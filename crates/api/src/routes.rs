//! Which request leads where, and what it takes of whoever asks: one table, so that no request can be answered that names
//! nothing.

use axum::Router;
use axum::extract::{Request, State};
use axum::http::{StatusCode, Uri};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::Response;
use axum::routing::{MethodRouter, any, get};
use fasti_core::command::PersonRole;

use crate::guard::{audit_log, auth, browser};
use crate::http::problem::Problem;
use crate::state::AppState;
use crate::v1::{
    backup, bookings, calendars, changes, conflicts, erasures, events, faults, feeds, idempotency,
    level, login, members, passwords, person_erasures, policies, probes, publish, records, report,
    retention, sign_on, split, stream, subscriptions, undo, users,
};
use crate::{caldav, openapi, page};

/// A request that is answered.
pub(crate) struct Route {
    /// In capitals.
    pub(crate) method: String,
    pub(crate) path: &'static str,
    /// What people need for it, at least; none where strangers may ask.
    pub(crate) role: Option<PersonRole>,
    to: MethodRouter<AppState>,
}

/// Of what no role is asked.
const ANYONE: Option<PersonRole> = None;
const READER: Option<PersonRole> = Some(PersonRole::Reader);
const EDITOR: Option<PersonRole> = Some(PersonRole::Editor);
const APPROVER: Option<PersonRole> = Some(PersonRole::Approver);
const OPERATOR: Option<PersonRole> = Some(PersonRole::Operator);

macro_rules! routes {
    ($($role:ident $method:ident $path:literal $to:path;)*) => {
        vec![$(Route {
            method: stringify!($method).to_uppercase(),
            path: $path,
            role: $role,
            to: axum::routing::$method($to),
        }),*]
    };
}

/// The API.
pub(crate) fn routes() -> Vec<Route> {
    routes! {
        ANYONE   get    "/healthz"                         probes::healthy;
        ANYONE   get    "/readyz"                          probes::ready;
        READER   get    "/metrics"                         probes::metrics;
        READER   get    "/v1/openapi.json"                 openapi::document;

        // Who has yet to log in asks who they are, and logs in; who reads a feed has its address.
        ANYONE   get    "/v1/session"                      login::who;
        ANYONE   post   "/v1/session"                      login::begin;
        ANYONE   delete "/v1/session"                      login::end;
        ANYONE   get    "/sign-on"                         sign_on::leave;
        ANYONE   get    "/sign-on/done"                    sign_on::arrive;
        ANYONE   get    "/feeds/{file}"                    feeds::read;

        EDITOR   post   "/v1/publish"                      publish::publish;
        READER   get    "/v1/events"                       events::list;
        EDITOR   post   "/v1/events"                       events::create;
        READER   get    "/v1/events/{uid}"                 events::read;
        EDITOR   put    "/v1/events/{uid}"                 events::put;
        EDITOR   patch  "/v1/events/{uid}"                 events::patch;
        EDITOR   delete "/v1/events/{uid}"                 events::cancel;
        READER   get    "/v1/events/{uid}/history"         events::history;
        EDITOR   post   "/v1/events/{uid}/restore"         events::restore;
        EDITOR   post   "/v1/events/{uid}/split"           split::split;
        EDITOR   post   "/v1/undo"                         undo::undo;
        READER   get    "/v1/search"                       events::search;
        READER   get    "/v1/stream"                       stream::stream;
        READER   get    "/v1/changes"                      changes::list;
        READER   get    "/v1/calendars"                    calendars::list;
        EDITOR   patch  "/v1/calendars/{id}"               calendars::edit;
        READER   put    "/v1/calendars/{id}/hidden"        calendars::hide;
        READER   get    "/v1/conflicts"                    conflicts::list;
        EDITOR   post   "/v1/conflicts/{id}/resolve"       conflicts::resolve;

        READER   get    "/v1/policies"                     policies::list;
        READER   get    "/v1/policies/{id}"                policies::read;
        EDITOR   post   "/v1/policies/{id}/propose"        policies::propose;
        APPROVER post   "/v1/policies/{id}/approve"        policies::approve;
        EDITOR   post   "/v1/policies/{id}/withdraw"       policies::withdraw;
        OPERATOR put    "/v1/four-eyes"                    policies::four_eyes;
        READER   get    "/v1/report"                       report::report;

        READER   get    "/v1/resources"                    bookings::resources;
        EDITOR   post   "/v1/resources"                    bookings::add;
        EDITOR   patch  "/v1/resources/{id}"               bookings::edit;
        READER   get    "/v1/resources/{id}/free"          bookings::free;
        READER   get    "/v1/bookings"                     bookings::list;
        EDITOR   post   "/v1/bookings"                     bookings::book;
        EDITOR   delete "/v1/bookings/{uid}"               bookings::cancel;

        READER   get    "/v1/passwords"                    passwords::list;
        READER   post   "/v1/passwords"                    passwords::add;
        READER   delete "/v1/passwords/{id}"               passwords::remove;

        // Who has a say, here and in the network, and where this node sends what it knows.
        READER   get    "/v1/status"                       members::status;
        READER   get    "/v1/members"                      members::list;
        READER   get    "/v1/members/former"               members::former;
        OPERATOR delete "/v1/members/{office}"             members::remove;
        OPERATOR post   "/v1/invite"                       members::invite;
        OPERATOR post   "/v1/successor"                    members::succeed;
        OPERATOR put    "/v1/level"                        level::activate;
        OPERATOR get    "/v1/users"                        users::list;
        OPERATOR post   "/v1/users"                        users::add;
        OPERATOR patch  "/v1/users/{name}"                 users::edit;
        OPERATOR delete "/v1/users/{name}"                 users::remove;
        OPERATOR post   "/v1/session/link"                 login::link;
        OPERATOR get    "/v1/feeds"                        feeds::list;
        OPERATOR post   "/v1/feeds"                        feeds::add;
        OPERATOR delete "/v1/feeds/{id}"                   feeds::remove;
        READER   get    "/v1/subscriptions"                subscriptions::list;
        OPERATOR post   "/v1/subscriptions"                subscriptions::add;
        READER   get    "/v1/subscriptions/{name}"         subscriptions::read;
        OPERATOR patch  "/v1/subscriptions/{name}"         subscriptions::edit;
        OPERATOR delete "/v1/subscriptions/{name}"         subscriptions::remove;
        OPERATOR post   "/v1/subscriptions/{name}/rotate"  subscriptions::rotate;
        OPERATOR post   "/v1/subscriptions/{name}/test"    subscriptions::test;
        OPERATOR post   "/v1/subscriptions/{name}/check"   subscriptions::check;
        OPERATOR post   "/v1/subscriptions/{name}/replay"  subscriptions::replay;
        OPERATOR post   "/v1/subscriptions/{name}/resolve" subscriptions::resolve;
        READER   get    "/v1/deliveries"                   subscriptions::deliveries;
        READER   get    "/v1/deliveries/{system}/{uid}"    subscriptions::delivery_of;

        READER   get    "/v1/erasures"                     erasures::list;
        OPERATOR post   "/v1/erasures"                     erasures::add;
        OPERATOR post   "/v1/erasures/people"              person_erasures::add;
        OPERATOR put    "/v1/retention"                    retention::edit;
        OPERATOR get    "/v1/records"                      records::read;
        OPERATOR get    "/v1/backup"                       backup::stream;
        OPERATOR post   "/v1/restore/skip-catch-up"        backup::skip_catch_up;
        OPERATOR put    "/v1/faults"                       faults::set;
    }
}

/// Where calendars are.
const APPS: [&str; 3] = ["/dav", "/dav/", "/dav/{*path}"];

/// Lets those through whose role goes with the method of a calendar app.
async fn require_for_apps(State(app): State<AppState>, request: Request, next: Next) -> Response {
    auth::pass(&app, caldav::role_for(request.method(), request.uri().path()), request, next).await
}

pub(crate) fn router(app: AppState) -> Router {
    let apps = from_fn_with_state(app.clone(), require_for_apps);
    let of_apps = |to: fn() -> MethodRouter<AppState>, paths: &[&str]| {
        let add = |router: Router<AppState>, path: &&str| router.route(path, to());
        let router = paths.iter().fold(Router::new(), add);
        router.route_layer(apps.clone()).route_layer(from_fn(caldav::introduce))
    };
    let api =
        routes().into_iter().fold(Router::new(), |router, Route { method, path, role, mut to }| {
            if method == "POST" && idempotency::SECRET_ROUTES.contains(&path) {
                to = to.route_layer(from_fn_with_state(app.clone(), idempotency::at_most_once));
            }
            let guard = |role| from_fn_with_state((app.clone(), role), auth::require);
            router.route(path, role.map_or(to.clone(), |role| to.route_layer(guard(role))))
        });
    api.merge(of_apps(|| any(caldav::serve), &APPS))
        // What iOS asks there, whatever it was told.
        .merge(of_apps(|| any(caldav::elsewhere), &["/principals", "/principals/"]))
        // Where apps that know nothing but the host begin (RFC 6764, section 5). They don't log in for this.
        .route("/.well-known/caldav", any(caldav::well_known))
        .route("/.well-known/caldav/", any(caldav::well_known))
        // The web page holds nothing of the calendar: it asks the API.
        .route("/assets/{name}", get(page::asset))
        .route(
            "/",
            get(page::index).fallback_service(
                any(caldav::elsewhere)
                    .layer(apps)
                    .layer(from_fn(caldav::introduce))
                    .with_state(app.clone()),
            ),
        )
        .fallback(async |uri: Uri| {
            let detail = format!("there is nothing at {}; see /v1/openapi.json", uri.path());
            Problem::new(StatusCode::NOT_FOUND, "unknown-path", detail)
        })
        .method_not_allowed_fallback(async || {
            let detail = "this path has other methods; the Allow header names them";
            Problem::new(StatusCode::METHOD_NOT_ALLOWED, "method-not-allowed", detail)
        })
        .layer(from_fn_with_state(app.clone(), browser::guard))
        .layer(from_fn_with_state(app.clone(), audit_log::write))
        .with_state(app)
}

#[cfg(test)]
mod tests {
    use data_encoding::BASE64;
    use serde_json::{Value, json};

    use super::*;
    use crate::testing::TestNode;

    const ROLES: [PersonRole; 4] =
        [PersonRole::Reader, PersonRole::Editor, PersonRole::Approver, PersonRole::Operator];

    struct Asking {
        node: TestNode,
        agent: ureq::Agent,
    }

    fn json_of(answer: &mut ureq::http::Response<ureq::Body>) -> Value {
        let text = answer.body_mut().read_to_string().unwrap();
        serde_json::from_str(&text).unwrap_or_default()
    }

    impl Asking {
        /// The status, and the problem if there is one. Most requests are about nothing that is there: what matters is whether
        /// they get so far.
        fn ask(&self, method: &str, path: &str, authorization: &str, body: &str) -> (u16, String) {
            let request = ureq::http::Request::builder()
                .method(method)
                .uri(format!("http://{}{}", self.node.address, path.replace(['{', '}', '*'], "")))
                .header("authorization", authorization)
                .header("content-type", "application/json")
                .body(body.to_owned())
                .unwrap();
            let mut answer = self.agent.run(request).unwrap();
            let status = answer.status().as_u16();
            let is_problem = status >= 400 && method != "HEAD";
            let problem: Value = match is_problem {
                true => json_of(&mut answer),
                false => Value::Null,
            };
            (status, problem["type"].as_str().unwrap_or_default().to_owned())
        }
    }

    /// What operators may besides, as the documentation has it.
    fn table_of_operators() -> String {
        let api: Value = serde_json::from_str(include_str!("openapi.json")).unwrap();
        let routes = routes().into_iter().filter(|it| it.role == Some(PersonRole::Operator));
        let row = |it: Route| {
            let summary = &api["paths"][it.path][it.method.to_lowercase()]["summary"];
            format!("| `{} {}` | {} |\n", it.method, it.path, summary.as_str().unwrap_or_default())
        };
        routes.map(row).collect()
    }

    /// What the others may, as the documentation has it.
    fn table_of_people() -> String {
        let row = |(role, may): (PersonRole, &str)| {
            let routes = routes().into_iter().filter(|it| it.role == Some(role));
            let routes: Vec<String> =
                routes.map(|it| format!("`{} {}`", it.method, it.path)).collect();
            let methods: Vec<&str> =
                caldav::METHODS.iter().filter(|it| it.1 == role).map(|it| it.0).collect();
            let name = json!(role);
            let name = name.as_str().unwrap();
            format!("| {name} | {may} | {} | {} |\n", routes.join(", "), methods.join(", "))
        };
        let may = [
            "see everything",
            "edit events, book, and ask for the approval of policies",
            "approve policies",
        ];
        ROLES.into_iter().zip(may).map(row).collect()
    }

    #[test]
    fn the_documentation_says_what_each_role_may() {
        let documented = include_str!("../../../docs/security.md");
        for table in [table_of_people(), table_of_operators()] {
            assert!(documented.contains(&table), "docs/security.md should say:\n{table}");
        }
    }

    /// All of the table in every role, and as a stranger. What takes an approver or an operator, and what is refused, leaves one
    /// record each.
    #[test]
    fn who_lacks_the_role_that_the_table_names_is_refused_and_nobody_else() {
        let agent = ureq::config::Config::builder()
            .http_status_as_error(false)
            .allow_non_standard_methods(true)
            .build();
        let asking = Asking { node: TestNode::start(), agent: agent.into() };
        let token = format!("Bearer {}", TestNode::TOKEN);
        let people = ROLES.map(|role| {
            let name = json!(role).as_str().unwrap().to_owned();
            let body = json!({ "name": name, "role": role }).to_string();
            let request =
                ureq::http::Request::post(format!("http://{}/v1/users", asking.node.address))
                    .header("authorization", &token)
                    .header("content-type", "application/json")
                    .body(body)
                    .unwrap();
            let answer = json_of(&mut asking.agent.run(request).unwrap());
            let password = answer["password"].as_str().unwrap();
            (role, format!("Basic {}", BASE64.encode(format!("{name}:{password}").as_bytes())))
        });
        let of_apps = caldav::METHODS.into_iter().flat_map(|(method, role)| {
            ["/dav/", "/dav/calendars/default/a.ics", "/principals/"]
                .map(|path| (method.to_owned(), path, Some(role)))
        });
        asking.node.audited();
        let api = routes().into_iter().map(|it| (it.method, it.path, it.role));
        for (method, path, needed) in api.chain(of_apps) {
            let (stranger, _) = asking.ask(&method, path, "", "");
            assert_eq!(
                stranger == 401,
                needed.is_some(),
                "a stranger: {method} {path}: {stranger}"
            );
            for (role, authorization) in &people {
                let (status, problem) = asking.ask(&method, path, authorization, "");
                let is_refused = ["editor", "approver", "operator"]
                    .iter()
                    .any(|it| problem.ends_with(&format!(":{it}-only")));
                let lacks = needed.is_some_and(|needed| *role < needed);
                assert_eq!(is_refused, lacks, "{role:?}: {method} {path}: {status} {problem}");
                let records = asking.node.audited();
                // Links are for who has no name, and app passwords are made by who signed on.
                let is_turned_away =
                    lacks || path == "/v1/session/link" || path.starts_with("/v1/passwords");
                let is_of_note = is_turned_away || needed >= APPROVER;
                assert_eq!(records.len(), usize::from(is_of_note), "{method} {path}: {records:?}");
                for record in records {
                    assert_eq!(record.refused.is_some(), is_turned_away, "{record:?}");
                    assert_eq!((record.role, record.status), (Some(*role), status), "{record:?}");
                }
            }
        }
    }
}
