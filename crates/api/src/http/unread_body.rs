//! Discards request bodies that no handler reads.
//!
//! Otherwise hyper closes the connection, and a client that is still sending gets a broken pipe instead of the response.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::http::{Request, header};
use hyper::body::{Frame, Incoming, SizeHint};

use crate::http::body::{BATCH_BYTES_MAX, throw_away};

/// The client may be unauthenticated, so it gets no more time than for a request's head.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Makes a request's body discard itself in the background if it is dropped unread.
pub(crate) fn discard_on_drop(request: Request<Incoming>) -> Request<Body> {
    // Reading would send "100 Continue", which asks for a body that the client has held back.
    let is_held_back = request.headers().contains_key(header::EXPECT);
    request.map(|body| {
        if is_held_back || body.is_end_stream() {
            Body::new(body)
        } else {
            Body::new(DiscardOnDrop { body: Body::new(body), was_read: false })
        }
    })
}

struct DiscardOnDrop {
    body: Body,
    /// A handler that starts reading applies its own limits.
    was_read: bool,
}

impl HttpBody for DiscardOnDrop {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        self.was_read = true;
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for DiscardOnDrop {
    fn drop(&mut self) {
        if !self.was_read
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(discard(std::mem::take(&mut self.body)));
        }
    }
}

async fn discard(body: Body) {
    let mut parts = body.into_data_stream();
    let _ = tokio::time::timeout(TIMEOUT, throw_away(&mut parts, BATCH_BYTES_MAX)).await;
}
