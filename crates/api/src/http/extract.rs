//! Parameters of paths and queries.

use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;

use crate::http::operation::{Input, Operation};
use crate::http::problem::Problem;

/// The one parameter of a path.
pub(crate) struct Id<T = String>(pub(crate) T);

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for Id<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        match Path::from_request_parts(parts, state).await {
            Ok(Path(id)) => Ok(Self(id)),
            Err(error) => Err(Problem::malformed(format!("invalid path: {error}"))),
        }
    }
}

impl<T> Input for Id<T> {
    fn describe(operation: &mut Operation<'_>) {
        operation.errors.insert(400);
    }
}

/// The query's parameters.
pub(crate) struct Query<T>(pub(crate) T);

impl<S: Sync, T: DeserializeOwned> FromRequestParts<S> for Query<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        match axum::extract::Query::try_from_uri(&parts.uri) {
            Ok(query) => Ok(Self(query.0)),
            Err(error) => Err(Problem::malformed(error.to_string())),
        }
    }
}

impl<T: JsonSchema> Input for Query<T> {
    fn describe(operation: &mut Operation<'_>) {
        operation.query = Some(T::json_schema(&mut operation.schemas.requests));
        operation.errors.insert(400);
    }
}

/// Percent-encodes the reserved characters (RFC 3986) of a text, such as a UID, for use as a path segment or query
/// value.
pub fn path_segment(text: &str) -> String {
    const ENCODED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, ENCODED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uids_become_one_segment_of_a_path() {
        assert_eq!(path_segment("policy-A.1/ü"), "policy-A.1%2F%C3%BC");
    }
}
