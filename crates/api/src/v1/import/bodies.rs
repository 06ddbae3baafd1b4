//! The request bodies of imports.

use axum::body::Bytes;
use axum::extract::{FromRequest, Request};
use axum::http::header;
use fasti_import::Item;
use serde_json::Value;

use crate::http::body;
use crate::http::json::JSON;
use crate::http::operation::{Input, Operation};
use crate::http::problem::Problem;

/// The content decides the format. None of these types can be sent by a form on another site.
const FILE_TYPES: [&str; 7] = [
    "application/octet-stream",
    "text/calendar",
    "text/csv",
    "text/tab-separated-values",
    "application/zip",
    "application/vnd.ms-excel",
    "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
];

/// An uploaded file.
pub(crate) struct File {
    pub(super) bytes: Bytes,
    pub(super) charset: Option<String>,
}

impl<S: Sync> FromRequest<S> for File {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        body::require_media_type(request.headers(), &FILE_TYPES)?;
        let content_type =
            request.headers().get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let charset = content_type.and_then(fasti_calendar::encoding::charset).map(str::to_owned);
        Ok(Self { bytes: body::read(request.into_body(), body::BATCH_BYTES_MAX).await?, charset })
    }
}

impl Input for File {
    fn describe(operation: &mut Operation<'_>) {
        let body = operation.body::<String>(&[]);
        let binary = schemars::json_schema!({"type": "string", "format": "binary"});
        body.content.push((FILE_TYPES[0], Some(binary)));
        body.content.extend(FILE_TYPES[1..].iter().map(|name| (*name, None)));
        body.description =
            "The file, of at most 8 MiB. An archive or workbook may unpack to 32 MiB.";
        operation.errors.insert(422);
    }
}

/// A JSON array of items.
pub(crate) struct Items(pub(super) Vec<Item>);

impl<S: Sync> FromRequest<S> for Items {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        body::require_media_type(request.headers(), &[JSON])?;
        let mut batch = body::read_one_or_many(request.into_body()).await?;

        // The conversion would rebuild each object in the contents, so those move around it.
        let take_content =
            |item: &mut Value| item.get_mut("content")?.as_object_mut().map(std::mem::take);
        let contents: Vec<_> =
            batch.as_array_mut().into_iter().flatten().map(take_content).collect();
        let mut items: Vec<Item> = body::typed(batch)?;
        for (item, content) in items.iter_mut().zip(contents) {
            if let Some(content) = content {
                item.content = content;
            }
        }
        Ok(Self(items))
    }
}

impl Input for Items {
    fn describe(operation: &mut Operation<'_>) {
        operation.body::<Vec<Item>>(&[JSON]).description = "At most 8 MiB and 10,000 items.";
        operation.errors.insert(422);
    }
}
