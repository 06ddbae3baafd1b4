//! The header `Prefer` (RFC 7240), with which a client asks for another form of a response.

use axum::http::HeaderMap;

/// Asks for effective versions whose labels and notes are not part of their text.
pub(crate) const OMIT_LABELS: &str = "omit-labels";

/// Whether a request lists this preference.
pub(crate) fn has(headers: &HeaderMap, preference: &str) -> bool {
    let lists = headers.get_all("prefer").iter().filter_map(|value| value.to_str().ok());
    lists.flat_map(|list| list.split(',')).any(|item| item.trim() == preference)
}
