//! Extractors for JSON request bodies.

use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};

use crate::http::body;
use crate::http::operation::{Input, Operation};
use crate::http::problem::Problem;

pub(crate) const JSON: &str = "application/json";

/// The media types of a JSON Merge Patch (RFC 7396).
pub(crate) const MERGE_PATCH: &[&str] = &["application/merge-patch+json", JSON];

/// A JSON body. One that does not match `T` gets 400.
pub(crate) struct JsonBody<T>(pub(crate) T);

impl<S: Sync, T: DeserializeOwned> FromRequest<S> for JsonBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        body::asked(&parts.headers, body).await.map(Self)
    }
}

impl<T: JsonSchema> Input for JsonBody<T> {
    fn describe(operation: &mut Operation<'_>) {
        operation.body::<T>(&[JSON]);
    }
}

/// A JSON object. One that does not match `T` gets 422.
pub(crate) struct JsonObject<T>(pub(crate) T);

impl<S: Sync, T: DeserializeOwned> FromRequest<S> for JsonObject<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        body::parsed(&parts.headers, body).await.map(Self)
    }
}

impl<T: JsonSchema> Input for JsonObject<T> {
    fn describe(operation: &mut Operation<'_>) {
        operation.body::<T>(&[JSON]);
        operation.errors.insert(422);
    }
}

/// A JSON object that may be omitted. One that does not match `T` gets 422.
pub(crate) struct OptionalBody<T>(pub(crate) T);

/// The content of an [`OptionalBody`].
pub(crate) trait Expected: DeserializeOwned {
    /// The error for a body that does not match.
    const DETAIL: &'static str;
}

impl<S: Sync, T: Expected> FromRequest<S> for OptionalBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        let object = body::read_optional_object(&parts.headers, body).await?.unwrap_or_default();
        let invalid = |_| Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", T::DETAIL);
        body::typed(object.into()).map(Self).map_err(invalid)
    }
}

impl<T: JsonSchema> Input for OptionalBody<T> {
    fn describe(operation: &mut Operation<'_>) {
        operation.body::<T>(&[JSON]).is_required = false;
        operation.errors.insert(422);
    }
}

/// Reads null as `Some(None)`. With `#[serde(default)]`, an absent field is `None`.
pub(crate) fn nullable<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Option<Option<T>>, D::Error> {
    Option::deserialize(deserializer).map(Some)
}
