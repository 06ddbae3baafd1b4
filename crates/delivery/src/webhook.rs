//! Posts a CloudEvent or plain JSON to a webhook, with a Standard Webhooks signature. A 2xx status confirms the
//! delivery, unless the body reports an error or an older version, or is a web page or a calendar. Status 410 pauses the
//! subscription, and all other failures are retried.

mod client;
mod document;

use std::collections::BTreeMap;

use bytes::Bytes;
use fasti_model::systems::{Attempt, Format, Secret, Subscription, Target};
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
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderName, HeaderValue, LOCATION, USER_AGENT};
use hyper::{HeaderMap, Request, StatusCode, Uri};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use self::client::{Authentication, Client};
use self::document::is_document;

/// The limit on a response, which normally has one line.
const ANSWER_BYTES_MAX: usize = 64 * 1024;
const HEADERS_MAX: usize = 16;

/// A webhook subscription's options.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    timeout_s: Timeout,
    /// Authorities to trust instead of the system's: certificates in PEM.
    ca: Option<String>,
    /// Extra headers. They may hold secrets.
    headers: BTreeMap<String, String>,
    /// Whether a 2xx response confirms a delivery even if its body reports an error, or is a web page or a calendar.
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
            HeaderValue::from_static(envelope::content_type(target.options.format())),
        );
        headers.insert(USER_AGENT, HeaderValue::from_static(http::AGENT));

        options.authentication.check(&uri, &headers)?;
        let tls = options.authentication.tls(options.ca.as_deref())?;
        let http = Http::with_tls(reach, proxy, tls, timeout);
        let client = Client::new(http, &options.authentication, refresh_tokens)?;
        Ok(Self { uri, options, format: target.options.format(), headers, client })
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
        let answer = self.post(subscription, &envelope::id(delivery), body).await?;
        self.judge(&answer, delivery.version)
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

    /// The result of a response to this version. A body that contradicts a 2xx status fails the attempt.
    fn judge(&self, answer: &Answer, version: u64) -> Result<Confirmation, DeliveryError> {
        let mut confirmed = confirmation(answer)?;
        let applied = confirmed.applied.as_ref().and_then(|applied| applied.parse::<u64>().ok());
        match applied {
            // For example, the receiver calls a repeated delivery an error.
            Some(applied) if applied >= version => confirmed.reports_error = false,
            // The core retries it, and lists the receiver as behind.
            Some(_) => {}
            None if self.options.accept_errors => {}
            None if confirmed.reports_error => return Err(answer.error()),
            None if confirmed.is_document => return Err(DeliveryError::Document(answer.status)),
            None => {}
        }
        Ok(confirmed)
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
                is_document: is_document(answer),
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
