//! The WebSocket opening handshake (RFC 6455, section 4.2).

use async_tungstenite::tungstenite::handshake::server::create_response;
use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{Request, StatusCode};
use axum::response::{IntoResponse, Response};
use hyper::upgrade::OnUpgrade;

use crate::http::operation::{Input, Operation, Output, Success};
use crate::http::problem::Problem;

/// A valid request for a WebSocket.
pub(crate) struct Upgrade {
    pub(super) response: Switching,
    /// Completes after the response is sent.
    pub(super) connection: OnUpgrade,
}

pub(crate) struct Switching(Response<()>);

impl<S: Sync> FromRequestParts<S> for Upgrade {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let response =
            create_response(&Request::from_parts(parts.clone(), ())).map_err(|error| {
                Problem::malformed(format!("expected a WebSocket handshake: {error}"))
            })?;
        let connection = parts
            .extensions
            .remove()
            .ok_or_else(|| Problem::malformed("this connection cannot be upgraded"))?;
        Ok(Self { response: Switching(response), connection })
    }
}

impl Input for Upgrade {}

impl IntoResponse for Switching {
    fn into_response(self) -> Response {
        self.0.map(|()| Body::empty())
    }
}

impl Output for Switching {
    fn describe(_: &mut Operation<'_>) -> Vec<Success> {
        vec![Success::empty(StatusCode::SWITCHING_PROTOCOLS)]
    }
}
