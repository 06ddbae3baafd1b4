//! Compresses large responses for clients that accept gzip.

use axum::http::{Extensions, HeaderMap, StatusCode, Version, header};
use tower_http::CompressionLevel;
use tower_http::compression::predicate::SizeAbove;
use tower_http::compression::{CompressionLayer, Predicate};

/// Responses that hold a secret are smaller, so their compressed size cannot reveal it.
const BYTES_MIN: u64 = 8 * 1024;

/// Event streams must not be buffered, and backups and bundles are compressed already.
const MEDIA_TYPES: [&str; 5] =
    ["application/json", "application/xml", "text/calendar", "text/csv", "text/xml"];

pub(crate) fn layer() -> CompressionLayer<impl Predicate + Send + Sync> {
    let when = SizeAbove::new(BYTES_MIN).and(is_compressible);
    CompressionLayer::new().quality(CompressionLevel::Fastest).compress_when(when)
}

/// A strong ETag identifies exact bytes, and clients send it back in `If-Match`.
fn is_compressible(_: StatusCode, _: Version, headers: &HeaderMap, _: &Extensions) -> bool {
    let content_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let has_strong_etag =
        headers.get(header::ETAG).is_some_and(|etag| !etag.as_bytes().starts_with(b"W/"));
    !has_strong_etag
        && content_type.is_some_and(|text| MEDIA_TYPES.iter().any(|name| text.starts_with(name)))
}
