//! Requests and responses on their way between other crates and the core. Both types are opaque, so that the enums inside
//! them can grow.

use fasti_base::error::CommandError;

use super::{Command, Reply};

/// Any request to the core, from `Request::into_call`.
#[derive(Clone, Debug)]
pub struct Call(pub(crate) Command);

/// The result of a [`Call`]. Read it with `Request::from_response`.
#[derive(Clone, Debug)]
pub struct Response(pub(crate) Reply);

impl Call {
    /// Whether it is known to change nothing, neither in the log nor in the node's own data.
    pub fn is_query(&self) -> bool {
        self.0.is_query()
    }

    /// Whether it writes to the log.
    pub fn writes(&self) -> bool {
        self.0.writes()
    }
}

impl Response {
    /// The response to a call that failed.
    pub fn error(error: CommandError) -> Self {
        Self(Err(error))
    }
}

/// The error for a response to another type of request.
pub(super) fn unexpected_response() -> CommandError {
    CommandError::Unavailable("internal error: unexpected response".into())
}
