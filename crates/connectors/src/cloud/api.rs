//! JSON requests to one calendar in Microsoft 365 or Google, within the service's concurrency and rate limits.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use fasti_calendar::Object;
use fasti_outbound::error::{CalendarError, DeliveryError};
use fasti_outbound::http::{self, Answer};
use fasti_outbound::reach::Reach;
use fasti_outbound::target::TargetError;
use hyper::{Method, Request, StatusCode};
use serde_json::Value;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::throttle::Throttle;
use crate::remote::{ANSWER_BYTES_MAX, Client, Options};

/// Microsoft allows no more concurrent requests for one mailbox.
const CONCURRENCY_MAX: usize = 4;
const PAGE_SIZE_MAX: usize = 500;
const PAGE_SIZE_MIN: usize = 20;

pub(crate) struct Api {
    client: Client,
    /// Scheme and host, with a slash at the end.
    origin: String,
    /// The calendar's path, after that.
    calendar: String,
    /// The default `Prefer` header.
    prefer: Option<&'static str>,
    /// The query of a change to an existing event that its guests should hear of.
    pub(super) write_query: &'static [(&'static str, &'static str)],
    page_size: AtomicUsize,
    permits: Semaphore,
    throttle: Mutex<Throttle>,
}

impl Api {
    pub(super) fn new(
        origin: &str,
        calendar: String,
        prefer: Option<&'static str>,
        options: &Options,
        reach: Reach,
    ) -> Result<Self, TargetError> {
        if options.oauth.is_none() {
            return Err(TargetError::new(
                "oauth",
                "it requires OAuth credentials (see docs/calendar-sync.md)",
            ));
        }
        let origin = format!("{}/", options.api.as_deref().unwrap_or(origin).trim_end_matches('/'));
        http::parse(&origin).map_err(|error| TargetError::new("api", error.problem))?;
        let client = Client::new(options, None, reach)?;
        Ok(Self {
            client,
            origin,
            calendar,
            prefer,
            write_query: &[],
            page_size: AtomicUsize::new(PAGE_SIZE_MAX),
            permits: Semaphore::new(CONCURRENCY_MAX),
            throttle: Mutex::default(),
        })
    }

    /// The URL of a path below the calendar.
    pub(super) fn url(&self, path: &str, query: &[(&str, &str)]) -> String {
        let watermark = if query.is_empty() { "" } else { "?" };
        format!("{}{}{path}{watermark}{}", self.origin, self.calendar, http::query(query))
    }

    /// `None` if the resource does not exist, or no longer does.
    pub(super) async fn get(&self, url: String) -> Result<Option<Value>, DeliveryError> {
        self.get_as(url, self.prefer).await
    }

    pub(super) fn page_size(&self) -> usize {
        self.page_size.load(Ordering::Relaxed)
    }

    /// Like [`Self::get`], for a page of a list. If it is too slow or too large, later lists get smaller pages.
    pub(super) async fn get_page(&self, url: String) -> Result<Option<Value>, DeliveryError> {
        let size = self.page_size();
        let prefer = self.prefer.map(|prefer| format!("{prefer}, odata.maxpagesize={size}"));
        self.get_as(url, prefer.as_deref()).await.inspect_err(|error| {
            let is_too_much = match error {
                DeliveryError::Status { response, .. } => {
                    response.status == StatusCode::GATEWAY_TIMEOUT
                }
                other => matches!(
                    other,
                    DeliveryError::Timeout(_)
                        | DeliveryError::Calendar(CalendarError::IncompleteJson)
                ),
            };
            if is_too_much {
                self.page_size.store((size / 5).max(PAGE_SIZE_MIN), Ordering::Relaxed);
            }
        })
    }

    /// Like [`Self::get`], with another `Prefer` header. An expired delta link gives `None` too.
    pub(super) async fn get_as(
        &self,
        url: String,
        prefer: Option<&str>,
    ) -> Result<Option<Value>, DeliveryError> {
        let answer = self.send(Method::GET, url, None, prefer, String::new()).await?;
        match answer.status {
            StatusCode::NOT_FOUND | StatusCode::GONE => Ok(None),
            _ if has_lost_sync_state(&answer) => Ok(None),
            _ => read(&answer).map(Some),
        }
    }

    pub(super) async fn patch(
        &self,
        id: &str,
        etag: &str,
        body: Object,
    ) -> Result<Value, DeliveryError> {
        self.write(Method::PATCH, self.url(&path_of(id), self.write_query), Some(etag), body).await
    }

    /// Like [`Self::patch`], but requests no mail to guests. Google sends none by default, and Graph offers no choice.
    pub(super) async fn patch_quietly(
        &self,
        id: &str,
        etag: &str,
        body: Object,
    ) -> Result<Value, DeliveryError> {
        self.write(Method::PATCH, self.url(&path_of(id), &[]), Some(etag), body).await
    }

    /// Sends a body, and returns the stored item.
    pub(super) async fn write(
        &self,
        method: Method,
        url: String,
        etag: Option<&str>,
        body: Object,
    ) -> Result<Value, DeliveryError> {
        let body = Value::Object(body).to_string();
        let answer = self.send(method, url, etag, self.prefer, body).await?;
        let item = read(&answer)?;
        if item["id"].is_string() { Ok(item) } else { Err(CalendarError::NotStored.into()) }
    }

    pub(super) async fn delete(&self, id: &str, etag: Option<&str>) -> Result<(), DeliveryError> {
        let url = self.url(&path_of(id), self.write_query);
        let answer = self.send(Method::DELETE, url, etag, self.prefer, String::new()).await?;
        match answer.status {
            StatusCode::NO_CONTENT | StatusCode::NOT_FOUND | StatusCode::GONE => Ok(()),
            // Both services confirm with 204. The retry finds out whether the event is gone.
            status if status.is_success() => Err(CalendarError::NotStored.into()),
            _ => read(&answer).map(drop),
        }
    }

    async fn send(
        &self,
        method: Method,
        url: String,
        etag: Option<&str>,
        prefer: Option<&str>,
        body: String,
    ) -> Result<Answer, DeliveryError> {
        // URLs also come from responses, and the access token must not go to another host.
        if !url.starts_with(&self.origin) {
            return Err(CalendarError::ForeignLink { origin: self.origin.clone() }.into());
        }

        let mut request = Request::builder().method(method).uri(url);
        let kind = (!body.is_empty()).then_some("application/json");
        for (name, value) in [("content-type", kind), ("if-match", etag), ("prefer", prefer)] {
            if let Some(value) = value {
                request = request.header(name, value);
            }
        }

        let _permit = self.permits.acquire().await;
        self.throttle().check(Instant::now())?;
        let request = request.body(body).map_err(DeliveryError::request)?;
        let answer = self.client.send(request, ANSWER_BYTES_MAX).await?;
        self.throttle().note(&answer, Instant::now())?;
        Ok(answer)
    }

    fn throttle(&self) -> MutexGuard<'_, Throttle> {
        self.throttle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An event's path below its calendar.
pub(super) fn path_of(id: &str) -> String {
    format!("/events/{}", http::escaped(id))
}

pub(super) fn no_calendar() -> DeliveryError {
    CalendarError::NotShared.into()
}

/// A JSON string, or else the empty one.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// A JSON array, or else the empty one.
pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Graph can report an expired delta link with any status from 400 up, and a code such as `syncStateNotFound`
/// (learn.microsoft.com/graph/delta-query-overview, "Token duration").
fn has_lost_sync_state(answer: &Answer) -> bool {
    if !answer.status.is_client_error() {
        return false;
    }
    let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    let code = text(&body["error"]["code"]).to_lowercase();
    code.contains("syncstate") || code == "resyncrequired"
}

/// A successful response's JSON object, or else the service's error.
fn read(answer: &Answer) -> Result<Value, DeliveryError> {
    let body = serde_json::from_slice(&answer.body).ok().filter(Value::is_object);
    if answer.status.is_success() {
        return Ok(body.ok_or(CalendarError::IncompleteJson)?);
    }
    if matches!(answer.status, StatusCode::PRECONDITION_FAILED | StatusCode::CONFLICT) {
        return Err(DeliveryError::Conflict(answer.status));
    }

    let body = body.unwrap_or_default();
    if body["error"]["code"] == "ErrorDuplicateTransactionId" {
        return Err(DeliveryError::Conflict(StatusCode::CONFLICT));
    }
    Err(match body["error"]["message"].as_str() {
        Some(text) => answer.error_with(format!("{text:.300}")),
        None => answer.error(),
    })
}
