//! Divides response bodies into chunks. They are compressed on the thread that also serves writes, so it yields after each.

use std::io;

use axum::body::{Body, Bytes};
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};

pub(crate) const CHUNK_BYTES: usize = 16 * 1024;

/// A body of these pieces.
pub(crate) fn yielding<P: Into<Bytes>>(
    pieces: impl Stream<Item = io::Result<P>> + Send + 'static,
) -> Body {
    let chunks = pieces.map_ok(|piece| {
        let bytes: Bytes = piece.into();
        let starts = (0..bytes.len()).step_by(CHUNK_BYTES);
        let chunk = move |start: usize| bytes.slice(start..bytes.len().min(start + CHUNK_BYTES));
        stream::iter(starts.map(chunk).map(io::Result::Ok))
    });
    Body::from_stream(chunks.try_flatten().then(async |chunk| {
        tokio::task::yield_now().await;
        chunk
    }))
}
