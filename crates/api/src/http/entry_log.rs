//! The API's part of the log lines that follow an entry from its request to its deliveries.

use axum::extract::Request;
use fasti_base::error::Written;
use tracing::Span;

/// The `tracing` target of the spans and events that trace a log entry from its request to its deliveries. All have the
/// level DEBUG.
pub const ENTRY_LOG: &str = "fasti::entry";

/// The span of a request. It omits the query, which can have a secret.
pub(crate) fn request_span(request: &Request) -> Span {
    tracing::debug_span!(target: ENTRY_LOG, "request", method = %request.method(), path = request.uri().path())
}

/// Logs the entry that a response names. A dry run and a confidential event have none.
pub(crate) fn answered(Written { entry, replayed, pending, .. }: &Written) {
    if entry.0 != [0; 32] {
        let _span = tracing::debug_span!(target: ENTRY_LOG, "entry", id = %entry).entered();
        tracing::debug!(target: ENTRY_LOG, pending, replayed, "answered");
    }
}
