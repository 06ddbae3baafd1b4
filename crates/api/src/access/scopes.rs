//! The routes that each scope of a named token opens. A route that is not listed here is closed to all of them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The purpose of a named token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum TokenScope {
    /// Reads events, policies, reports and status.
    Read,
    /// Reads only `/metrics`.
    Metrics,
    /// Reads, publishes, signs off, and manages its own webhook and broker subscriptions.
    Integration,
    /// An integration whose publications are adopted without a second user.
    Publisher,
}

const READS: &[&str] = &[
    "/v1/automerge/network",
    "/v1/bookings",
    "/v1/calendars",
    "/v1/changes",
    "/v1/conflicts",
    "/v1/deliveries",
    "/v1/deliveries/{system}/{uid}",
    "/v1/documents/{sha256}",
    "/v1/erasures",
    "/v1/erasures/people",
    "/v1/events",
    "/v1/events/{uid}",
    "/v1/events/{uid}/history",
    "/v1/export/policies",
    "/v1/members",
    "/v1/members/former",
    "/v1/offices",
    "/v1/openapi.json",
    "/v1/policies",
    "/v1/policies/{id}",
    "/v1/policies/{id}/compare",
    "/v1/policies/{id}/documents",
    "/v1/policies/{id}/review",
    "/v1/policies/{id}/terms",
    "/v1/policies/{id}/versions/{number}",
    "/v1/policy-settings",
    "/v1/report",
    "/v1/report/overview",
    "/v1/resources",
    "/v1/resources/{id}/free",
    "/v1/search",
    "/v1/status",
    "/v1/stream",
    "/v1/subscriptions",
    "/v1/subscriptions/{name}",
    "/v1/subscriptions/{name}/attempts",
];

/// The handlers for subscriptions also check that the token manages the subscription.
const WRITES: &[(&str, &str)] = &[
    ("POST", "/v1/documents"),
    ("POST", "/v1/publish"),
    ("POST", "/v1/policies/{id}/propose"),
    ("POST", "/v1/policies/{id}/reinstate"),
    ("POST", "/v1/policies/{id}/retract"),
    ("POST", "/v1/policies/{id}/sign-off"),
    ("POST", "/v1/policies/{id}/sign-off/retract"),
    ("POST", "/v1/subscriptions"),
    ("POST", "/v1/subscriptions/{name}/check"),
    ("POST", "/v1/subscriptions/{name}/replay"),
    ("POST", "/v1/subscriptions/{name}/rotate"),
    ("POST", "/v1/subscriptions/{name}/test"),
    ("PATCH", "/v1/subscriptions/{name}"),
    ("DELETE", "/v1/subscriptions/{name}"),
];

/// Whether a path lists policies. A named token reads these as a reader, so that a program that copies a list gets no drafts.
pub(crate) fn lists_policies(path: &str) -> bool {
    ["/v1/policies", "/v1/report/overview", "/v1/export/policies"].contains(&path)
}

/// The scopes that open a row of the route table.
pub(crate) fn of_route(method: &str, path: &str) -> &'static [TokenScope] {
    match (method, path) {
        ("GET", "/metrics") => &[TokenScope::Metrics],
        ("GET", _) if READS.contains(&path) => {
            &[TokenScope::Read, TokenScope::Integration, TokenScope::Publisher]
        }
        route if WRITES.contains(&route) => &[TokenScope::Integration, TokenScope::Publisher],
        _ => &[],
    }
}
