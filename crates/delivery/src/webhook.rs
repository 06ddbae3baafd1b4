//! Posts a CloudEvent or plain JSON to a webhook, with a Standard Webhooks signature. A 2xx status confirms the
//! delivery, unless the body reports an error or an older version. Status 410 pauses the subscription, and all other
//! failures are retried.
//!
//! A feed's URL looks like a webhook's. If the target's kind is unchecked, a *probe* precedes each delivery until one is confirmed:
//! a GET that shows whether the URL serves iCalendar. If it does, no events are posted to it.

mod client;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use fasti_core::outbox::{Attempt, Format, Secret, Subscription, Target};
use fasti_outbound::envelope;
use fasti_outbound::error::DeliveryError;
use fasti_outbound::http::{self, Answer, Http};
use fasti_outbound::oauth::RefreshTokens;
use fasti_outbound::outcome::Confirmation;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::{TargetError, Timeout, parse_options};
use fasti_proxy::Proxy;
use fasti_webhook::Secret as Key;
use http_body_util::Full;
use hyper::header::{
    ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderName, HeaderValue, LOCATION, USER_AGENT,
};
use hyper::{HeaderMap, Request, StatusCode, Uri};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use url::Url;

use self::client::{Authentication, Client};

/// The limit on a response, which normally has one line.
const ANSWER_BYTES_MAX: usize = 64 * 1024;
const HEADERS_MAX: usize = 16;
/// For the whole probe, including redirects.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
const PROBE_REDIRECTS_MAX: usize = 5;
/// Enough for the first line of a calendar.
const PROBE_BYTES: usize = 64;

/// A webhook subscription's options.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    timeout_s: Timeout,
    /// Authorities to trust instead of the system's: certificates in PEM.
    ca: Option<String>,
    /// Extra headers. They may hold secrets.
    headers: BTreeMap<String, String>,
    /// Whether a 2xx response confirms a delivery even if its body reports an error, as it did up to release 0.7.0.
    accept_errors: bool,
    #[serde(flatten)]
    authentication: Authentication,
}

pub(crate) struct Webhook {
    uri: Uri,
    options: Options,
    format: Format,
    headers: HeaderMap,
    client: Client,
    /// Whether the URL has yet to show that it is not a feed.
    is_unchecked: AtomicBool,
}

impl Webhook {
    pub(crate) fn new(
        target: &Target,
        reach: Reach,
        proxy: &Proxy,
        refresh_tokens: &RefreshTokens,
    ) -> Result<Self, TargetError> {
        let options: Options = parse_options(target)?;
        let timeout = options.timeout_s.checked()?;
        let (uri, login) = http::parse(&target.url)?;

        let mut headers = parse_headers(&options.headers)?;
        if let Some(login) = login {
            headers.insert(AUTHORIZATION, login);
        }
        headers.insert(
            CONTENT_TYPE,
            HeaderValue::from_static(envelope::content_type(target.format())),
        );
        headers.insert(USER_AGENT, HeaderValue::from_static(http::AGENT));

        options.authentication.check(&uri, &headers)?;
        let tls = options.authentication.tls(options.ca.as_deref())?;
        let http = Http::with_tls(reach, proxy, tls, timeout);
        let client = Client::new(http, &options.authentication, refresh_tokens)?;
        Ok(Self {
            uri,
            options,
            format: target.format(),
            headers,
            client,
            is_unchecked: target.is_unchecked().into(),
        })
    }

    pub(crate) fn shown(&self) -> Value {
        let names: Vec<&String> = self.options.headers.keys().collect();
        let mut shown =
            json!({ "timeout_s": self.options.timeout_s, "ca": self.options.ca, "headers": names });
        if self.options.accept_errors {
            shown["accept_errors"] = json!(true);
        }
        self.options.authentication.show(&mut shown);
        shown
    }

    pub(crate) async fn deliver(&self, attempt: &Attempt) -> Result<Confirmation, DeliveryError> {
        let Attempt { subscription, delivery, .. } = attempt;
        let body = envelope::body(self.format, delivery);
        if self.is_unchecked.load(Ordering::Relaxed) && self.serves_calendar().await == Some(true) {
            let problem = "this URL serves an iCalendar feed, so no events are sent to it. \
                           Edit the subscription with --kind feed or --kind webhook";
            return Err(TargetError::new("kind", problem).into());
        }

        let answer = self.post(subscription, &envelope::id(delivery), body).await?;
        let confirmed = self.judge(&answer, delivery.version)?;
        self.is_unchecked.store(false, Ordering::Relaxed);
        Ok(confirmed)
    }

    /// Posts a test message, which is about no event.
    pub(crate) async fn test(&self, subscription: &Subscription) -> Result<String, DeliveryError> {
        let id = format!("test-{}-{}", subscription.id, jiff::Timestamp::now().as_second());
        let mut body = envelope::test_event(&id);
        if self.format == Format::Plain {
            body = json!({ "type": body["type"], "payload": body["data"], "id": id });
        }
        let answer = self.post(subscription, &id, body.to_string()).await?;
        self.judge(&answer, 0).map(|_| answer.summary().to_string())
    }

    /// The result of a response to this version. An error in its body fails the attempt.
    fn judge(&self, answer: &Answer, version: u64) -> Result<Confirmation, DeliveryError> {
        let mut confirmed = confirmation(answer)?;
        let applied = confirmed.applied.as_ref().and_then(|applied| applied.parse::<u64>().ok());
        match applied {
            // For example, the receiver calls a repeated delivery an error.
            Some(applied) if applied >= version => confirmed.reports_error = false,
            // The core retries it, and lists the receiver as behind.
            Some(_) => {}
            None if confirmed.reports_error && !self.options.accept_errors => {
                return Err(answer.error());
            }
            None => {}
        }
        Ok(confirmed)
    }

    /// Whether a GET returns iCalendar, possibly after redirects. `None` if the server is down or denies access.
    pub(crate) async fn serves_calendar(&self) -> Option<bool> {
        let response = tokio::time::timeout(PROBE_TIMEOUT, self.get_following_redirects());
        let Ok(Some(answer)) = response.await else { return None };
        if matches!(answer.status.as_u16(), 401 | 403 | 429 | 502..=504) {
            return None;
        }

        let is_labeled = answer.headers.get(CONTENT_TYPE).is_some_and(|value| {
            value.as_bytes().to_ascii_lowercase().starts_with(b"text/calendar")
        });
        let text = String::from_utf8_lossy(&answer.body).to_ascii_uppercase();
        let text = text.trim_start_matches('\u{feff}').trim_start();
        let is_calendar = is_labeled || text.starts_with("BEGIN:VCALENDAR");
        Some(answer.status.is_success() && is_calendar)
    }

    /// The first response that is not a redirect. The client checks the address of every request.
    async fn get_following_redirects(&self) -> Option<Answer> {
        let mut uri = self.uri.clone();
        let mut headers = self.headers.clone();
        headers.remove(CONTENT_TYPE);
        for _ in 0..=PROBE_REDIRECTS_MAX {
            headers.insert(ACCEPT, HeaderValue::from_static("text/calendar, */*"));
            headers.insert(USER_AGENT, HeaderValue::from_static(http::AGENT));
            let mut request = Request::new(Full::default());
            *request.uri_mut() = uri.clone();
            *request.headers_mut() = headers.clone();
            let answer = self.client.send(request, PROBE_BYTES).await.ok()?;
            if !answer.status.is_redirection() {
                return Some(answer);
            }

            let from = Url::parse(&uri.to_string()).ok()?;
            let to = from.join(answer.headers.get(LOCATION)?.to_str().ok()?).ok()?;
            if to.origin() != from.origin() {
                // The client would present its certificate or token to the other server too.
                if self.options.authentication.is_set() {
                    return None;
                }
                // Any configured header may be a credential.
                headers.clear();
            }
            if !matches!(to.scheme(), "http" | "https") {
                return None;
            }
            uri = to.as_str().parse().ok()?;
        }
        None
    }

    async fn post(
        &self,
        subscription: &Subscription,
        id: &str,
        body: String,
    ) -> Result<Answer, DeliveryError> {
        let now = jiff::Timestamp::now().as_second();
        let sign = |secret: &Secret| Key::new(secret.0.clone()).sign(id, now, body.as_bytes());
        // While a secret is being rotated, the old and the new one both sign.
        let signatures: Vec<String> =
            subscription.secrets(now.saturating_mul(1000)).iter().map(sign).collect();
        let mut request = Request::post(self.uri.clone())
            .header("webhook-id", id)
            .header("webhook-timestamp", now)
            .header("webhook-signature", signatures.join(" "))
            .body(Full::new(Bytes::from(body)))
            .map_err(DeliveryError::request)?;
        request.headers_mut().extend(self.headers.clone());
        self.client.send(request, ANSWER_BYTES_MAX).await
    }
}

fn confirmation(answer: &Answer) -> Result<Confirmation, DeliveryError> {
    match answer.status {
        status if status.is_success() => {
            let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
            let reports_error =
                body["status"].as_str().is_some_and(|word| word.eq_ignore_ascii_case("error"));
            Ok(Confirmation {
                applied: applied(&body),
                http_status: Some(status.as_u16()),
                reports_error,
                is_document: is_document(&answer.body),
                ..Confirmation::default()
            })
        }
        StatusCode::GONE => Err(DeliveryError::Gone(answer.summary())),
        status if status.is_redirection() => {
            let location = answer.headers.get(LOCATION).and_then(|value| value.to_str().ok());
            Err(DeliveryError::Redirect {
                status,
                location: location.unwrap_or("elsewhere").to_owned(),
            })
        }
        _ => Err(answer.error()),
    }
}

/// Whether a body is a web page or a feed, which suggests that no receiver saw the delivery.
fn is_document(body: &[u8]) -> bool {
    let body = body.trim_ascii_start();
    ["<!doctype html", "<html", "begin:vcalendar"].iter().any(|start| {
        body.get(..start.len()).is_some_and(|found| found.eq_ignore_ascii_case(start.as_bytes()))
    })
}

/// The version that a receiver says it applied: `{"status": "ok", "applied": "…"}`.
fn applied(body: &Value) -> Option<String> {
    match body.get("applied")? {
        Value::String(version) => Some(version.clone()),
        Value::Number(version) => Some(version.to_string()),
        _ => None,
    }
}

fn parse_headers(headers: &BTreeMap<String, String>) -> Result<HeaderMap, TargetError> {
    let invalid = |problem: String| TargetError::new("headers", problem);
    if headers.len() > HEADERS_MAX {
        return Err(invalid(format!("expected at most {HEADERS_MAX} headers")));
    }
    let mut map = HeaderMap::new();
    for (name, value) in headers {
        let header: HeaderName =
            name.parse().map_err(|_| invalid(format!("{name:?} is not a valid header name")))?;
        let ours = ["content-type", "content-length", "host", "transfer-encoding", "connection"];
        if ours.contains(&header.as_str()) || header.as_str().starts_with("webhook-") {
            return Err(invalid(format!("{name:?} is set by Fasti")));
        }
        let value = HeaderValue::from_str(value);
        map.insert(
            header,
            value.map_err(|_| {
                invalid(format!("the value of {name:?} is not a valid header value"))
            })?,
        );
    }
    Ok(map)
}
