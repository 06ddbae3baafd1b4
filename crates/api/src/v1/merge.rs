//! Merges values for a form, so that a client needs no merge rules of its own.

use axum::Json;
use axum::extract::{FromRequest, Request};
use fasti_model::command::MergedValues;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::http::body;
use crate::http::json::JSON;
use crate::http::operation::{Doc, Input, Operation};
use crate::http::problem::Problem;
use crate::http::response::Rendered;
use crate::state::AppState;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct MergeBody {
    /// The field's name in a policy's payload, such as `description` or `fasti:documents`.
    field: String,
    /// The value from which the sides started, as the policy's event stores it. Null if the field was absent.
    base: Value,
    /// Two to eight edited values, newest first.
    sides: Vec<Value>,
}

impl<S: Sync> FromRequest<S> for MergeBody {
    type Rejection = Problem;

    /// Several versions of a long text exceed the limit of other JSON bodies.
    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (parts, body) = request.into_parts();
        body::typed(body::read_object(&parts.headers, body, &[JSON]).await?.into())
    }
}

impl Input for MergeBody {
    fn describe(operation: &mut Operation<'_>) {
        operation.large_body::<Self>(&[JSON]);
        operation.errors.insert(422);
    }
}

pub(crate) const MERGE: Doc = Doc::new("mergeValues", "Merge values of a policy's field")
    .details("Writes nothing. The values merge as concurrent edits do.");

pub(crate) async fn merge(
    app: AppState,
    MergeBody { field, base, sides }: MergeBody,
) -> Result<Rendered<Json<MergedValues>>, Problem> {
    app.handle
        .read(move |reader| {
            Ok(Rendered::new(Json(MergedValues::new(reader.level()?, &field, &base, &sides)?)))
        })
        .await
}
