//! The HTTP/1.1 client for webhooks and calendars. It supports TLS, limits the size and duration of responses, follows
//! no redirects and stores no cookies.

use std::error::Error as _;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use data_encoding::BASE64;
use fasti_proxy::{Failure, Proxy, Server};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, ETAG, HeaderValue, PROXY_AUTHORIZATION, RETRY_AFTER};
use hyper::{HeaderMap, Request, Response, StatusCode, Uri};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::{Connect, HttpConnector};
use hyper_util::client::legacy::{self, Client};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use tokio::time::{Instant, timeout_at};

use crate::error::{Cause, DeliveryError, ResponseSummary};
use crate::reach::Reach;
use crate::target::TargetError;
use crate::{proxy, tls};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Shorter than most servers' idle timeout, so that no request uses a connection that is about to close.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// Connections that are kept for the next deliveries.
const IDLE_MAX: usize = 32;

/// How much of a response's body an error quotes.
const SHOWN_CHARS_MAX: usize = 120;
/// The `User-Agent` header.
pub const AGENT: &str = concat!("fasti/", env!("CARGO_PKG_VERSION"));

/// An HTTP client for one delivery target, or for the node's other outbound requests. It follows no redirects.
pub struct Http {
    reach: Reach,
    timeout: Duration,
    direct: Client<HttpsConnector<HttpConnector<Reach>>, Full<Bytes>>,
    proxied: Option<Box<Proxied>>,
}

struct Proxied {
    connector: proxy::Connector,
    client: Client<HttpsConnector<proxy::Connector>, Full<Bytes>>,
}

/// A response, with its body read up to a limit.
pub struct Answer {
    /// The response's status.
    pub status: StatusCode,
    /// The response's headers.
    pub headers: HeaderMap,
    /// The body, which may be truncated.
    pub body: Bytes,
}

impl Answer {
    /// The `ETag` header, if it is text.
    pub fn etag(&self) -> Option<String> {
        Some(self.headers.get(ETAG)?.to_str().ok()?.to_owned())
    }

    /// The status and the headers, for libraries that parse a response.
    pub fn parts(&self) -> hyper::http::response::Parts {
        let mut parts = Response::new(()).into_parts().0;
        parts.status = self.status;
        parts.headers = self.headers.clone();
        parts
    }

    /// The status, and the start of the body on one line.
    pub fn summary(&self) -> ResponseSummary {
        let text = String::from_utf8_lossy(&self.body);
        let detail = text
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
            .chars()
            .filter(|c| !c.is_control())
            .take(SHOWN_CHARS_MAX)
            .collect();
        ResponseSummary { status: self.status, detail }
    }

    /// This response as an error.
    pub fn error(&self) -> DeliveryError {
        DeliveryError::Status { response: self.summary(), retry_after: self.retry_after() }
    }

    /// This response as an error, with an explanation instead of its body.
    pub fn error_with(&self, detail: impl Into<String>) -> DeliveryError {
        let response = ResponseSummary { status: self.status, detail: detail.into() };
        DeliveryError::Status { response, retry_after: self.retry_after() }
    }

    /// The delay that an overloaded server requests, in seconds or as a date (RFC 9110, 10.2.3).
    fn retry_after(&self) -> Option<Duration> {
        if !matches!(self.status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE) {
            return None;
        }
        let text = self.headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
        let seconds = match text.parse::<u64>() {
            Ok(seconds) => seconds,
            Err(_) => {
                let at = httpdate::parse_http_date(text).ok()?;
                at.duration_since(SystemTime::now()).unwrap_or_default().as_secs()
            }
        };
        Some(Duration::from_secs(seconds))
    }
}

impl Http {
    /// Creates a client that trusts the PEM certificates in `ca`, or the operating system's if `ca` is `None`.
    ///
    /// `reach` applies to targets, not to the proxy's own address. `timeout` covers each request and its response.
    ///
    /// # Errors
    /// If `ca` contains an invalid certificate, or none.
    pub fn with_proxy(
        reach: Reach,
        proxy: &Proxy,
        ca: Option<&str>,
        timeout: Duration,
    ) -> Result<Self, TargetError> {
        Ok(Self::with_tls(reach, proxy, tls::config(ca)?, timeout))
    }

    /// Internal: like [`Http::with_proxy`], with a complete TLS configuration.
    pub fn with_tls(
        reach: Reach,
        proxy: &Proxy,
        tls: rustls::ClientConfig,
        timeout: Duration,
    ) -> Self {
        let https =
            |tls| HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http().enable_http1();
        let proxied = proxy::Connector::new(reach, proxy, timeout).map(|connector| {
            let client = client(https(tls.clone()).wrap_connector(connector.clone()));
            Box::new(Proxied { connector, client })
        });
        let mut tcp = HttpConnector::new_with_resolver(reach);
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
        Self { reach, timeout, direct: client(https(tls).wrap_connector(tcp)), proxied }
    }

    /// Sends a request and reads at most `body_max` bytes of the response body. A body that is longer, is interrupted
    /// or exceeds the timeout is truncated without an error.
    ///
    /// # Errors
    /// If there is no response. A response with a 4xx or 5xx status is returned as `Ok`.
    pub async fn request(
        &self,
        request: Request<Vec<u8>>,
        body_max: usize,
    ) -> Result<Response<Vec<u8>>, DeliveryError> {
        let request = request.map(|body| Full::new(Bytes::from(body)));
        let Answer { status, headers, body } = self.send(request, body_max).await?;
        let mut response = Response::new(body.to_vec());
        *response.status_mut() = status;
        *response.headers_mut() = headers;
        Ok(response)
    }

    /// Internal: sends a request, and reads at most `body_max` bytes of the response. A longer or late body is truncated.
    ///
    /// # Errors
    /// If there is no response.
    pub async fn send(
        &self,
        request: Request<Full<Bytes>>,
        body_max: usize,
    ) -> Result<Answer, DeliveryError> {
        #[cfg(feature = "testing")]
        if let Some(response) = crate::testing::respond(&request) {
            if response.extensions().get::<crate::testing::NoResponse>().is_some() {
                tokio::time::sleep(self.timeout).await;
                return Err(DeliveryError::Timeout(self.timeout));
            }
            let (parts, body) = response.into_parts();
            return Ok(Answer { status: parts.status, headers: parts.headers, body: body.into() });
        }

        // An IP literal bypasses the resolver, which checks all other hosts.
        let host = request.uri().host().unwrap_or_default().trim_matches(['[', ']']);
        if let Some(problem) = host.parse().ok().and_then(|ip| self.reach.refuses(ip)) {
            return Err(problem.into());
        }

        let is_forwarded =
            self.proxied.as_ref().is_some_and(|proxied| proxied.has_credentials(request.uri()));
        let until = Instant::now() + self.timeout;
        let response = timeout_at(until, self.route(request)).await;
        let response = response.map_err(|_| DeliveryError::Timeout(self.timeout))?;
        let (parts, body) = response?.into_parts();

        // The status counts even if the body fails: a receiver that confirmed has the delivery.
        let mut read = Vec::new();
        let _ = timeout_at(until, read_up_to(body_max, body, &mut read)).await;
        // A proxy's error page can repeat the request's headers, and errors quote the body.
        if is_forwarded && !parts.status.is_success() && is_html(&parts.headers) {
            read.clear();
        }
        Ok(Answer { status: parts.status, headers: parts.headers, body: read.into() })
    }

    /// Sends a request through the proxy, unless there is none for its host.
    async fn route(
        &self,
        request: Request<Full<Bytes>>,
    ) -> Result<Response<Incoming>, DeliveryError> {
        if let Some(proxied) = &self.proxied
            && let Some(server) = proxied.connector.server_for(request.uri())
        {
            return proxied.send(server, request).await;
        }
        self.direct.request(request).await.map_err(no_response)
    }
}

impl Proxied {
    /// Whether requests for this URL carry the proxy's credentials.
    fn has_credentials(&self, uri: &Uri) -> bool {
        let server = self.connector.server_for(uri);
        self.connector.forwards(uri)
            && server.is_some_and(|server| server.authorization().is_some())
    }

    async fn send(
        &self,
        server: &Server,
        mut request: Request<Full<Bytes>>,
    ) -> Result<Response<Incoming>, DeliveryError> {
        // In a tunnel, the target would receive the credentials.
        let forwards = self.connector.forwards(request.uri());
        if forwards
            && let Some(credentials) = server.authorization()
            && let Ok(mut value) = HeaderValue::from_str(credentials)
        {
            value.set_sensitive(true);
            request.headers_mut().insert(PROXY_AUTHORIZATION, value);
        }
        let response = self.client.request(request).await.map_err(no_response)?;
        if forwards && response.status() == StatusCode::PROXY_AUTHENTICATION_REQUIRED {
            return Err(DeliveryError::transport(server.error(Failure::Authentication)));
        }
        Ok(response)
    }
}

fn no_response(error: legacy::Error) -> DeliveryError {
    let cause = Cause::of(error.source().unwrap_or(&error));
    match error.is_connect() || is_tls_alert(&error) {
        true => DeliveryError::Transport(cause),
        false => DeliveryError::Interrupted(cause),
    }
}

/// In TLS 1.3, a server refuses a client's certificate only after the client has finished its handshake and sent the request.
fn is_tls_alert(error: &legacy::Error) -> bool {
    let causes = std::iter::successors(error.source(), |&cause| cause.source());
    let mut wrapped = causes.filter_map(|cause| cause.downcast_ref::<std::io::Error>()?.get_ref());
    wrapped.any(|cause| matches!(cause.downcast_ref(), Some(rustls::Error::AlertReceived(_))))
}

fn client<C: Connect + Clone>(connector: C) -> Client<C, Full<Bytes>> {
    Client::builder(TokioExecutor::new())
        .timer(TokioTimer::new())
        .pool_timer(TokioTimer::new())
        .pool_idle_timeout(IDLE_TIMEOUT)
        .pool_max_idle_per_host(IDLE_MAX)
        .build(connector)
}

fn is_html(headers: &HeaderMap) -> bool {
    headers.get(CONTENT_TYPE).is_some_and(|value| value.as_bytes().starts_with(b"text/html"))
}

async fn read_up_to(max: usize, mut body: Incoming, read: &mut Vec<u8>) {
    while read.len() < max
        && let Some(Ok(frame)) = body.frame().await
    {
        let Ok(data) = frame.into_data() else { continue };
        read.extend(&data[..data.len().min(max - read.len())]);
    }
}

/// Parses an HTTP URL. Its user and password, if any, become the value of an `Authorization` header.
pub fn parse(url: &str) -> Result<(Uri, Option<HeaderValue>), TargetError> {
    let (url, login) = split_login(url);
    let uri: Uri =
        url.parse().map_err(|error| TargetError::url(format!("invalid URL: {error}")))?;
    if uri.host().is_none_or(str::is_empty) {
        return Err(TargetError::url(
            "the host is missing; expected a URL such as https://crm.example.org/fasti",
        ));
    }
    let basic = |login: String| {
        let basic = format!("Basic {}", BASE64.encode(login.as_bytes()));
        HeaderValue::from_str(&basic).map_err(|error| TargetError::url(error.to_string()))
    };
    Ok((uri, login.map(basic).transpose()?))
}

/// Percent-encodes a text for a path, a query or a form.
pub fn escaped(text: &str) -> String {
    const RESERVED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Encodes a query or a form.
pub fn query(pairs: &[(&str, &str)]) -> String {
    let pairs = pairs.iter().map(|(name, value)| format!("{name}={}", escaped(value)));
    pairs.collect::<Vec<_>>().join("&")
}

/// The URL without its login, and the decoded `user:password`.
fn split_login(url: &str) -> (String, Option<String>) {
    let Some((scheme, rest)) = url.split_once("://") else { return (url.to_owned(), None) };
    let end = rest.find(['/', '?', '#']).unwrap_or(rest.len());
    match rest[..end].rsplit_once('@') {
        Some((login, host)) => {
            let login = percent_decode_str(login).decode_utf8_lossy().into_owned();
            (format!("{scheme}://{host}{}", &rest[end..]), Some(login))
        }
        None => (url.to_owned(), None),
    }
}
