//! Errors of operations on external systems, and their retry policy.
//!
//! Each message includes its causes, because it is stored and shown to operators as one line.
#![expect(missing_docs, reason = "each variant's message documents it")]

mod calendar;
mod transport;

use std::error::Error;
use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

use fasti_base::disk::DiskError;
use hyper::{StatusCode, Uri};

pub use self::calendar::{CalendarError, CheckError, EventError, FeedError, ImportError};
pub use self::transport::{BrokerError, FolderError, MailError};
use crate::target::TargetError;

/// An operation on an external system failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DeliveryError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Address(#[from] AddressError),
    /// Resolving a host name or setting up a connection failed.
    #[error("{address}: {cause}")]
    Connect { address: String, cause: Cause },
    /// A broker's host name resolved, but connecting to it failed.
    #[error("cannot reach {address}: {cause}")]
    Unreachable { address: String, cause: Cause },
    /// This host name resolves to no IP address.
    #[error("the host name {0} has no IP address")]
    NoAddress(String),
    /// The system did not respond within this time.
    #[error("no response within {} s", .0.as_secs())]
    Timeout(Duration),
    /// The request cannot be built.
    #[error("{0}")]
    Request(Cause),
    /// The connection or the protocol failed.
    #[error("{0}")]
    Transport(Cause),
    /// An HTTP connection ended without a response, after the request may have been sent.
    #[error("{0}")]
    Interrupted(Cause),
    /// The response cannot be parsed.
    #[error("{0}")]
    Response(Cause),
    /// An HTTP error, with the delay from its `Retry-After` header.
    #[error("{response}")]
    Status { response: ResponseSummary, retry_after: Option<Duration> },
    /// A webhook responded with status 410, which pauses its subscription.
    #[error("{0}")]
    Gone(ResponseSummary),
    /// A webhook responded with this 2xx status, but with a whole web page or a calendar.
    #[error(
        "{0}, but with a web page or a calendar instead of a receiver's answer; check the URL, and any sign-in in front of it"
    )]
    Document(StatusCode),
    /// A webhook responded with a redirect, which deliveries do not follow.
    #[error(
        "{status}: the redirect to {location} is not followed; subscribe with that URL if it is correct"
    )]
    Redirect { status: StatusCode, location: String },
    /// A conditional write failed because the event changed in the remote calendar. A retry can succeed once that
    /// change has been imported.
    #[error(
        "{0}: the event changed in the remote calendar; Fasti imports that change and then retries"
    )]
    Conflict(StatusCode),
    #[error(transparent)]
    OAuth(#[from] OAuthError),
    #[error(transparent)]
    Broker(#[from] BrokerError),
    #[error(transparent)]
    Mail(#[from] MailError),
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error(transparent)]
    Calendar(#[from] CalendarError),
    #[error(transparent)]
    Feed(#[from] FeedError),
    #[error(transparent)]
    Event(#[from] EventError),
    #[error(transparent)]
    Import(#[from] ImportError),
    #[error(transparent)]
    Check(#[from] CheckError),
    /// The node's own database cannot be read.
    #[error("{0}")]
    Disk(Cause),
    /// The connector panicked. The panic message may quote private text, so only the panic hook logs it.
    #[error("internal error: the delivery panicked; see the node's log and report this bug")]
    Panicked,
}

/// Whether and when to try a failed operation again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// After the usual exponential backoff.
    Backoff,
    /// After the delay that the system asked for, which applies to all its deliveries. The core caps it at one hour.
    After(Duration),
    /// Never: the system accepts no more deliveries, so the core pauses its subscription.
    Never,
}

impl DeliveryError {
    /// Whether and when to retry.
    ///
    /// ```
    /// use std::time::Duration;
    ///
    /// use fasti_outbound::error::{DeliveryError, Retry};
    ///
    /// assert_eq!(DeliveryError::Timeout(Duration::from_secs(15)).retry(), Retry::Backoff);
    /// ```
    pub fn retry(&self) -> Retry {
        match self {
            Self::Gone(_) => Retry::Never,
            Self::Status { retry_after, .. } => retry_after.map_or(Retry::Backoff, Retry::After),
            // These usually pass by themselves.
            Self::Connect { .. }
            | Self::Unreachable { .. }
            | Self::NoAddress(_)
            | Self::Timeout(_)
            | Self::Transport(_)
            | Self::Interrupted(_)
            | Self::Response(_)
            | Self::Conflict(_)
            | Self::Import(_)
            | Self::Disk(_) => Retry::Backoff,
            // These may need an operator's fix or an edit. `Never` would stop the whole subscription, and a retry
            // delivers as soon as the cause is gone.
            Self::Target(_)
            | Self::Address(_)
            | Self::Request(_)
            | Self::Document(_)
            | Self::Redirect { .. }
            | Self::OAuth(_)
            | Self::Broker(_)
            | Self::Mail(_)
            | Self::Folder(_)
            | Self::Calendar(_)
            | Self::Feed(_)
            | Self::Event(_)
            | Self::Check(_)
            | Self::Panicked => Retry::Backoff,
        }
    }

    /// Whether a webhook's receiver may still be working on the request. A gateway's 502 or 504 says only that it stopped waiting.
    pub(crate) fn leaves_request_open(&self) -> bool {
        match self {
            Self::Timeout(_) | Self::Interrupted(_) => true,
            Self::Status { response, .. } => {
                matches!(response.status, StatusCode::BAD_GATEWAY | StatusCode::GATEWAY_TIMEOUT)
            }
            _ => false,
        }
    }

    /// Whether a webhook's receiver may have failed only on this message's content. These are the ways in which web frameworks
    /// report a missing field or a handler's exception. Python's `http.server` closes the connection.
    pub fn may_concern_message(&self) -> bool {
        match self {
            Self::Interrupted(_) => true,
            Self::Status { response, .. } => {
                matches!(response.status.as_u16(), 200..=299 | 422 | 500)
            }
            _ => false,
        }
    }

    /// Internal: the request cannot be built.
    pub fn request(error: impl Error + 'static) -> Self {
        Self::Request(Cause::of(&error))
    }

    /// Internal: the connection or the protocol failed.
    pub fn transport(error: impl Error + 'static) -> Self {
        Self::Transport(Cause::of(&error))
    }

    /// Internal: the response cannot be parsed.
    pub fn response(error: impl fmt::Display) -> Self {
        Self::Response(Cause(error.to_string()))
    }

    /// Internal: connecting to this address failed.
    pub fn connect(address: &str, error: impl Error + 'static) -> Self {
        Self::Connect { address: address.to_owned(), cause: Cause::of(&error) }
    }
}

impl From<DiskError> for DeliveryError {
    fn from(error: DiskError) -> Self {
        Self::Disk(Cause::of(&error))
    }
}

/// The node does not connect to this address. See [`Reach`](crate::reach::Reach).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AddressError {
    /// A link-local, unspecified, multicast, broadcast or cloud metadata address, which is always refused.
    #[error("{0} is not an allowed delivery address")]
    Reserved(IpAddr),
    /// A private or loopback address, which [`Reach::Public`](crate::reach::Reach::Public) refuses.
    #[error(
        "{0} is a private address, and this node delivers only to public addresses (its setting public-targets-only)"
    )]
    Private(IpAddr),
    /// The node cannot resolve the host name, so it cannot check the address that the proxy would connect to.
    #[error(
        "this node cannot resolve the host name, so it cannot check the address that the proxy would connect to; \
         give the node DNS, or restrict targets at the proxy and turn on the node's setting proxy-checks-targets"
    )]
    Unchecked,
}

/// The node has no valid access token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum OAuthError {
    /// Getting a token from the token endpoint failed.
    #[error("cannot get an OAuth token from {endpoint}: {error}")]
    Endpoint { endpoint: Box<Uri>, error: Box<DeliveryError> },
    /// The token endpoint's response has no usable `access_token`.
    #[error("the response has no access_token")]
    MissingToken,
    /// The JWT assertion for the token request cannot be signed.
    #[error("cannot sign with private_key")]
    Signing,
    /// The system responded with status 401 even to a new access token.
    #[error("the server rejected a new OAuth token; check its scope: {0}")]
    Rejected(ResponseSummary),
    /// The refresh token has expired or was revoked.
    #[error(
        "the refresh token has expired or was revoked; edit the subscription and give it new OAuth credentials ({0})"
    )]
    RefreshToken(ResponseSummary),
}

/// An HTTP response's status, with an explanation or the start of its body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResponseSummary {
    pub status: StatusCode,
    /// The explanation or the start of the body. May be empty.
    pub detail: String,
}

impl fmt::Display for ResponseSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.detail.as_str() {
            "" => write!(f, "{}", self.status),
            detail => write!(f, "{}: {detail}", self.status),
        }
    }
}

/// The message of a library's error. It keeps client libraries out of this crate's interface, and errors cloneable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause(String);

impl Cause {
    /// Internal: joins the messages of an error and its sources.
    pub fn of(error: &(dyn Error + 'static)) -> Self {
        let mut messages = vec![error.to_string()];
        for source in std::iter::successors(error.source(), |&error| error.source()) {
            let message = source.to_string();
            // Many errors already quote their source.
            if !messages.last().is_some_and(|last| last.contains(&message)) {
                messages.push(message);
            }
        }
        Self(messages.join(": "))
    }

    /// Internal: appends what the operator can do.
    pub fn with_advice(&self, advice: &str) -> Self {
        Self(format!("{}; {advice}", self.0))
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
