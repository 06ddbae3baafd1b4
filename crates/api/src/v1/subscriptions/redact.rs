//! Hides webhook and feed URLs from users below operator. The URL is often the only credential.

use fasti_base::person::PersonRole;
use fasti_model::systems::TargetKind;
use fasti_query::Viewer;

/// Whether the caller may see only the origin of this URL.
pub(crate) fn applies_to(viewer: &Viewer, url: &str) -> bool {
    TargetKind::from_scheme(url).is_some_and(|kind| kind.capabilities().has_secret_url)
        && viewer.role() < PersonRole::Operator
}

/// The scheme, host and port.
pub(crate) fn url(url: &str) -> String {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    format!("{scheme}://{}/…", authority.rsplit('@').next().unwrap_or_default())
}

/// Keeps only the HTTP status: error pages and redirects can quote the URL in any encoding.
pub(crate) fn problem(text: &str) -> String {
    let status = text.get(..3).and_then(|code| code.parse::<axum::http::StatusCode>().ok());
    let status = status.map(|status| status.to_string()).filter(|status| text.starts_with(status));
    format!("{} (operators can see the details)", status.as_deref().unwrap_or("error"))
}
