//! Responses whose status, headers and media type follow from their Rust type.
//!
//! A handler that returns `(Location, Created(Json(body)))` responds with 201, that header and a JSON body. Each type here also
//! implements [`Output`] or [`ResponsePart`], so the OpenAPI description gets the same facts from the handler's signature.

use std::convert::Infallible;
use std::marker::PhantomData;

use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
pub(crate) use axum::response::NoContent;
use axum::response::{IntoResponse, IntoResponseParts, Response, ResponseParts};
use axum::{Extension, Json};
use fasti_base::warning::{Warning, WarningList as _};
use schemars::{JsonSchema, json_schema};

use crate::http::operation::{Header, Operation, Output, Success};

/// Declares an enum with a variant for each response that a handler can return.
macro_rules! responses {
    ($(#[$meta:meta])* $visibility:vis enum $name:ident { $($variant:ident($type:ty),)+ }) => {
        $(#[$meta])*
        #[allow(clippy::large_enum_variant, reason = "converted to a response at once")]
        $visibility enum $name {
            $($variant($type),)+
        }

        impl axum::response::IntoResponse for $name {
            fn into_response(self) -> axum::response::Response {
                match self {
                    $(Self::$variant(response) => axum::response::IntoResponse::into_response(response),)+
                }
            }
        }

        impl $crate::http::operation::Output for $name {
            fn describe(
                operation: &mut $crate::http::operation::Operation<'_>,
            ) -> Vec<$crate::http::operation::Success> {
                let variants = [$(<$type as $crate::http::operation::Output>::describe(operation)),+];
                variants.into_iter().flatten().collect()
            }
        }
    };
}
pub(crate) use responses;

impl<T: JsonSchema> Output for Json<T> {
    fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
        vec![Success::ok("application/json", operation.schemas.responses.subschema_for::<T>())]
    }
}

impl Output for NoContent {
    fn describe(_: &mut Operation<'_>) -> Vec<Success> {
        vec![Success::empty(StatusCode::NO_CONTENT)]
    }
}

impl Output for () {
    fn describe(_: &mut Operation<'_>) -> Vec<Success> {
        vec![Success::empty(StatusCode::OK)]
    }
}

/// Declares a wrapper that gives a response another status, as in `Created(Json(body))`.
macro_rules! statuses {
    ($($name:ident = $status:ident;)+) => {$(
        pub(crate) struct $name<R>(pub(crate) R);

        impl<R: IntoResponse> IntoResponse for $name<R> {
            fn into_response(self) -> Response {
                (StatusCode::$status, self.0).into_response()
            }
        }

        impl<R: Output> Output for $name<R> {
            fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
                let successes = R::describe(operation).into_iter();
                successes.map(|success| Success { status: StatusCode::$status, ..success }).collect()
            }
        }
    )+};
}

statuses! {
    Created = CREATED;
    Accepted = ACCEPTED;
    MultiStatus = MULTI_STATUS;
    SeeOther = SEE_OTHER;
    NotModified = NOT_MODIFIED;
}

/// Declares a body with a fixed content type.
macro_rules! media_types {
    ($($name:ident = $content_type:literal;)+) => {$(
        pub(crate) struct $name(pub(crate) Body);

        impl IntoResponse for $name {
            fn into_response(self) -> Response {
                ([(header::CONTENT_TYPE, $content_type)], self.0).into_response()
            }
        }

        impl Output for $name {
            fn describe(_: &mut Operation<'_>) -> Vec<Success> {
                vec![unstructured($content_type)]
            }
        }
    )+};
}

media_types! {
    PlainText = "text/plain; charset=utf-8";
    Prometheus = "text/plain; version=0.0.4; charset=utf-8";
    Csv = "text/csv; charset=utf-8; header=present";
    Html = "text/html; charset=utf-8";
    ICalendar = "text/calendar; charset=utf-8";
    Binary = "application/octet-stream";
}

/// Describes a body that is not JSON.
pub(crate) fn unstructured(content_type: &'static str) -> Success {
    let media_type = content_type.split(';').next().unwrap_or_default();
    let mut schema = json_schema!({ "type": "string" });
    if !media_type.starts_with("text/") {
        schema.insert("format".into(), "binary".into());
    }
    Success::ok(media_type, schema)
}

/// An `R` that is already serialized, so that large responses can be built off the async runtime.
pub(crate) struct Rendered<R>(Response, PhantomData<fn() -> R>);

impl<R: IntoResponse> Rendered<R> {
    pub(crate) fn new(response: R) -> Self {
        Self(response.into_response(), PhantomData)
    }

    pub(crate) fn response_mut(&mut self) -> &mut Response {
        &mut self.0
    }
}

impl<T> Rendered<Json<T>> {
    /// The caller ensures that the body is the JSON of a `T`.
    pub(crate) fn streamed(body: Body) -> Self {
        Self(([(header::CONTENT_TYPE, "application/json")], body).into_response(), PhantomData)
    }
}

impl<R> IntoResponse for Rendered<R> {
    fn into_response(self) -> Response {
        self.0
    }
}

impl<R: Output> Output for Rendered<R> {
    fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
        R::describe(operation)
    }
}

/// A header or an extension, which precedes the body in a response tuple.
pub(crate) trait ResponsePart {
    const HEADERS: &'static [Header] = &[];
}

impl<T> ResponsePart for Extension<T> {}

impl<P: ResponsePart> ResponsePart for Option<P> {
    const HEADERS: &'static [Header] = P::HEADERS;
}

/// Declares a response header. Values are appended, so a header may occur several times.
macro_rules! headers {
    ($($type:ident = $name:literal, $description:literal;)+) => {$(
        pub(crate) struct $type(pub(crate) HeaderValue);

        impl IntoResponseParts for $type {
            type Error = Infallible;

            fn into_response_parts(self, mut parts: ResponseParts) -> Result<ResponseParts, Infallible> {
                parts.headers_mut().append($name, self.0);
                Ok(parts)
            }
        }

        impl ResponsePart for $type {
            const HEADERS: &'static [Header] = &[Header { name: $name, description: $description }];
        }
    )+};
}

headers! {
    ETag = "ETag", "The entity tag, in double quotes.";
    Location = "Location", "The URL of the new resource, or the redirect target.";
    Pending = "Fasti-Pending", "`true` if the event is approved, so that the change awaits approval.";
    EffectList = "Fasti-Effects", "The effects on a policy, in ASCII and separated by semicolons. A dry run has the whole list.";
    DroppedDeliveries = "Fasti-Dropped-Deliveries", "The number of pending and dead deliveries that are no longer sent.";
    DocumentUrl = "Fasti-Document", "The document's `automerge:` URL.";
    Disposition = "Content-Disposition", "Makes browsers save the file under its name.";
    Length = "Content-Length", "The size in bytes.";
    SetCookie = "Set-Cookie", "Sets or clears a cookie of the web UI.";
}

/// The warnings of a response that has no member for them.
pub(crate) struct WarningHeader {
    texts: HeaderValue,
    codes: HeaderValue,
}

impl WarningHeader {
    /// The headers for these warnings, unless there are none.
    pub(crate) fn of(warnings: &[Warning]) -> Option<Self> {
        let mut codes = warnings.codes();
        codes.sort_unstable();
        codes.dedup();
        Some(Self { texts: header_text(&warnings.texts())?, codes: codes.join(", ").parse().ok()? })
    }
}

impl IntoResponseParts for WarningHeader {
    type Error = Infallible;

    fn into_response_parts(self, mut parts: ResponseParts) -> Result<ResponseParts, Infallible> {
        for (header, value) in Self::HEADERS.iter().zip([self.texts, self.codes]) {
            parts.headers_mut().append(header.name, value);
        }
        Ok(parts)
    }
}

impl ResponsePart for WarningHeader {
    const HEADERS: &'static [Header] = &[
        Header {
            name: "Fasti-Warning",
            description: "The warnings of a response that has no member for them, in ASCII.",
        },
        Header {
            name: "Fasti-Warning-Codes",
            description: "The code of each kind among those warnings, separated by commas.",
        },
    ];
}

/// Joins lines into a header's value, unless there are none. Proxies accept only short ASCII headers.
pub(crate) fn header_text(lines: &[String]) -> Option<HeaderValue> {
    const BYTES_MAX: usize = 1000;
    let text = lines.join("; ");
    if text.is_empty() {
        return None;
    }

    let ascii = text.chars().map(|c| if matches!(c, ' '..='~') { c } else { '?' });
    HeaderValue::try_from(String::from_iter(ascii.take(BYTES_MAX))).ok()
}

/// Headers that instruct browsers and caches, and are not described.
pub(crate) type Directive = [(HeaderName, &'static str); 1];

impl ResponsePart for Directive {}

/// Describes a tuple of parts and a body, such as `(ETag, Json<T>)`.
macro_rules! tuples {
    ($($part:ident)+) => {
        impl<$($part: ResponsePart,)+ R: Output> Output for ($($part,)+ R) {
            fn describe(operation: &mut Operation<'_>) -> Vec<Success> {
                let mut successes = R::describe(operation);
                for success in &mut successes {
                    $(success.headers.extend($part::HEADERS);)+
                }
                successes
            }
        }
    };
}

tuples!(A);
tuples!(A B);
tuples!(A B C);
tuples!(A B C D);
