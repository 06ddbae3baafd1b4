//! NATS JetStream: a CloudEvent to a subject. It is confirmed once a stream has stored it. Within its duplicate window, a
//! stream drops a message whose ID it has seen on any subject.
//!
//! The server reports a denied publish or a fatal error as an event of the connection, and not as a response. [`note_event`]
//! passes these to [`Server::response`], so that a request fails at once instead of timing out.

use std::error::Error as _;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_nats::RequestErrorKind::{NoResponders, TimedOut};
use async_nats::header::NATS_EXPECTED_STREAM;
use async_nats::jetstream::context::{ContextBuilder, PublishError, PublishErrorKind};
use async_nats::jetstream::message::PublishMessage;
use async_nats::jetstream::{self, Context, ErrorCode};
use async_nats::{ConnectErrorKind, ConnectOptions, Event, HeaderMap, ServerAddr, ServerError};
use fasti_model::systems::{Attempt, Target};
use fasti_outbound::address::Address;
use fasti_outbound::digest::hashed;
use fasti_outbound::envelope::{self, CONTENT_TYPE};
use fasti_outbound::error::{BrokerError, Cause, DeliveryError};
use fasti_outbound::outcome::Pending;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::example::NATS as EXAMPLE;
use fasti_outbound::target::{TargetError, Timeout, parse_options};
use fasti_outbound::tls;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use percent_encoding::{CONTROLS, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::{broadcast, watch};

use super::Broker;
use super::link::{CachedConnection, Message, within};
use super::template::Template;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The connection counts as broken after two unanswered pings.
const PING_INTERVAL: Duration = Duration::from_secs(10);
/// The limit on unread permission errors. An attempt that misses its own times out.
const DENIALS_MAX: usize = 256;
/// A test message expects this stream. No stream's name can contain a dot, so it is never stored.
const NO_STREAM: &str = "fasti.test";

/// A NATS subscription's options.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    timeout_s: Timeout,
    /// Authorities to trust instead of the system's: certificates in PEM.
    ca: Option<String>,
}

pub(crate) struct Nats {
    address: Address,
    subject: Template,
    is_tls: bool,
    ca: Option<String>,
    tls: rustls::ClientConfig,
    timeout: Duration,
    reach: Reach,
    link: CachedConnection<Server>,
}

/// An open connection.
struct Server {
    streams: Context,
    /// Why the connection is no longer usable.
    failure: watch::Receiver<Option<BrokerError>>,
    /// The server's errors for subjects that the user may not publish to.
    denials: broadcast::Sender<String>,
}

impl Broker for Nats {
    fn shown(&self) -> Value {
        json!({
            "subject": self.subject.text(),
            "timeout_s": self.timeout.as_secs(),
            "ca": self.ca,
        })
    }

    fn deliver<'a>(&'a self, attempt: &'a Attempt) -> Pending<'a, ()> {
        Box::pin(within(self.timeout, self.publish(attempt)))
    }

    /// Checks that the user may publish to the subject, and that a stream takes it.
    fn test(&self) -> Pending<'_, String> {
        Box::pin(within(self.timeout, async {
            let subject = self.subject.sample();
            let server = self.server().await?;
            let client = server.streams.client();
            let mut headers = HeaderMap::new();
            headers.insert(NATS_EXPECTED_STREAM, NO_STREAM);
            // Plain subscribers of the subject receive it.
            let id = format!("test-{}", jiff::Timestamp::now().as_millisecond());
            let body = envelope::test_event(&id).to_string();
            let request = client.request_with_headers(subject.clone(), headers, body.into());

            let reply: Value = match server.response(&subject, request).await? {
                Ok(reply) => serde_json::from_slice(&reply.payload).unwrap_or_default(),
                // With such a subscriber and no stream, the request times out.
                Err(error) if matches!(error.kind(), NoResponders | TimedOut) => Value::Null,
                Err(error) => return Err(DeliveryError::transport(error)),
            };
            match reply["stream"].as_str() {
                Some(stream) => Ok(format!("stream {stream} accepts {subject}")),
                None => Err(BrokerError::NoStream { subject }.into()),
            }
        }))
    }
}

impl Nats {
    pub(crate) fn new(target: &Target, reach: Reach) -> Result<Self, TargetError> {
        let options: Options = parse_options(target)?;
        let address = Address::parse(&target.url, 4222, EXAMPLE)?;
        let subject = Template::new("callback_url", &address.path)?;
        if subject.text().contains(['*', '>']) || subject.text().split('.').any(str::is_empty) {
            let problem = format!("expected a subject after the host, as in {EXAMPLE}");
            return Err(TargetError::url(problem));
        }
        let is_tls = target.scheme() == "tls";
        let tls = tls::config(options.ca.as_deref())?;
        let timeout = options.timeout_s.checked()?;
        Ok(Self {
            address,
            subject,
            is_tls,
            ca: options.ca,
            tls,
            timeout,
            reach,
            link: CachedConnection::default(),
        })
    }

    async fn publish(&self, attempt: &Attempt) -> Result<(), DeliveryError> {
        let delivery = &attempt.delivery;
        let message = Message::new(delivery);
        let bytes = message.body.len();
        let subject = self.subject.fill(delivery);
        let uid = utf8_percent_encode(&delivery.uid, CONTROLS).to_string();
        // Other subscriptions send this change too, and a replay can send it to a new subject.
        let route = hashed(&format!("{} {subject}", attempt.subscription.id));
        let publish = PublishMessage::build()
            .message_id(format!("{}-{}", message.id, &route[..16]))
            .header("content-type", CONTENT_TYPE)
            .header("fasti-uid", &*uid)
            .header("fasti-version", &*delivery.version.to_string())
            .payload(message.body.into());

        let server = self.server().await?;
        let acknowledged =
            async { server.streams.send_publish(subject.clone(), publish).await?.await };
        let Err(error) = server.response(&subject, acknowledged).await? else { return Ok(()) };
        if error.kind() == PublishErrorKind::MaxPayloadExceeded {
            // The client learns of a raised limit when it connects.
            self.link.forget(&server).await;
        }
        Err(classify(error, subject, bytes))
    }

    async fn server(&self) -> Result<Arc<Server>, DeliveryError> {
        self.link
            .get(|server| server.failure.borrow().is_none(), async || self.connect().await)
            .await
    }

    /// Tries all hosts at once, so that one that is down does not use up the timeout.
    async fn connect(&self) -> Result<Server, DeliveryError> {
        tls::choose_cryptography();
        let hosts = self.address.hosts.iter();
        let mut attempts: FuturesUnordered<_> =
            hosts.map(|(host, port)| self.connect_to(host, *port)).collect();
        let mut problem = BrokerError::Disconnected.into();
        while let Some(result) = attempts.next().await {
            match result {
                Ok(server) => return Ok(server),
                // A rejected login explains more than a host that is down.
                Err(_) if problem == BrokerError::NatsLogin.into() => {}
                Err(error) => problem = error,
            }
        }
        Err(problem)
    }

    async fn connect_to(&self, host: &str, port: u16) -> Result<Server, DeliveryError> {
        let found = self.reach.resolve(host, port).await;
        let found = found.map_err(|error| DeliveryError::connect(host, error))?;
        self.dial(host, port, &found).await
    }

    /// Connects to any of the addresses that were found for a host.
    async fn dial(
        &self,
        host: &str,
        port: u16,
        found: &[SocketAddr],
    ) -> Result<Server, DeliveryError> {
        let addresses = self.addresses(host, port, found)?;
        // The client tries a host's addresses in turn, so each gets a share of the timeout.
        let share = self.timeout / u32::try_from(found.len().max(1)).unwrap_or(u32::MAX);
        let (failed, failure) = watch::channel(None);
        let denials = broadcast::Sender::new(DENIALS_MAX);
        let denied = denials.clone();

        let mut options = ConnectOptions::new()
            .name("fasti")
            .connection_timeout(CONNECT_TIMEOUT.min(share))
            .ping_interval(PING_INTERVAL)
            // A server could send us to any address.
            .ignore_discovered_servers()
            // The first connection counts each address against this limit. A broken connection is never used again.
            .max_reconnects(addresses.len())
            .event_callback(move |event| {
                note_event(event, &failed, &denied);
                async {}
            })
            .require_tls(self.is_tls);
        if self.is_tls {
            options = options.tls_client_config(self.tls.clone());
        }
        if let Some((user, password)) = self.address.login.clone() {
            options = match password.is_empty() {
                true => options.token(user),
                false => options.user_and_password(user, password),
            };
        }

        let client = options.connect(addresses).await.map_err(|error| match error.kind() {
            ConnectErrorKind::AuthorizationViolation | ConnectErrorKind::Authentication => {
                BrokerError::NatsLogin.into()
            }
            _ => DeliveryError::Unreachable {
                address: format!("{host}:{port}"),
                cause: Cause::of(&error),
            },
        })?;
        let streams = ContextBuilder::new().timeout(self.timeout).build(client);
        Ok(Server { streams, failure, denials })
    }

    /// The URLs to dial: the addresses that were checked, so that no second lookup can lead elsewhere. Only TLS needs the name.
    /// The server must then prove that name before anything is sent.
    fn addresses(
        &self,
        host: &str,
        port: u16,
        found: &[SocketAddr],
    ) -> Result<Vec<ServerAddr>, DeliveryError> {
        let urls = match self.is_tls {
            true if host.contains(':') => vec![format!("tls://[{host}]:{port}")],
            true => vec![format!("tls://{host}:{port}")],
            false => found.iter().map(|address| format!("nats://{address}")).collect(),
        };
        urls.iter().map(|url| url.parse().map_err(DeliveryError::request)).collect()
    }
}

impl Server {
    /// Runs a request to a subject. The server reports errors apart from requests, which would wait for their timeout.
    async fn response<T>(
        &self,
        subject: &str,
        request: impl Future<Output = T>,
    ) -> Result<T, BrokerError> {
        let mut failure = self.failure.clone();
        let mut denials = self.denials.subscribe();
        let denial = async {
            loop {
                if let Ok(reason) = denials.recv().await
                    && reason.ends_with(&format!(" \"{subject}\""))
                {
                    return reason;
                }
            }
        };
        tokio::select! {
            response = request => Ok(response),
            reason = denial => Err(BrokerError::NatsRefused(reason)),
            // The message may have arrived. Its retry has the same ID.
            failure = failure.wait_for(Option::is_some) => {
                Err(failure.ok().and_then(|error| error.clone()).unwrap_or(BrokerError::Disconnected))
            }
        }
    }
}

/// Passes the server's errors and a lost connection to the requests that wait in [`Server::response`].
fn note_event(
    event: Event,
    failed: &watch::Sender<Option<BrokerError>>,
    denied: &broadcast::Sender<String>,
) {
    match event {
        Event::ServerError(ServerError::Other(reason))
            if reason.starts_with("Permissions Violation for Publish") =>
        {
            drop(denied.send(reason));
        }
        Event::ServerError(ServerError::Other(reason)) => {
            failed.send_replace(Some(BrokerError::NatsRefused(reason)));
        }
        Event::Disconnected | Event::Closed if failed.borrow().is_none() => {
            failed.send_replace(Some(BrokerError::Disconnected));
        }
        _ => {}
    }
}

fn classify(error: PublishError, subject: String, bytes: usize) -> DeliveryError {
    let too_large = |setting| BrokerError::MessageTooLarge { bytes, setting }.into();
    let refusal = error.source().and_then(|source| source.downcast_ref::<jetstream::Error>());
    if refusal
        .is_some_and(|refusal| refusal.error_code() == ErrorCode::STREAM_MESSAGE_EXCEEDS_MAXIMUM)
    {
        return too_large("the stream's max_msg_size");
    }
    match error.kind() {
        PublishErrorKind::StreamNotFound => BrokerError::NoStream { subject }.into(),
        PublishErrorKind::MaxPayloadExceeded => too_large("the server's max_payload"),
        _ => DeliveryError::transport(error),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    /// Performs the NATS handshake. The client shuffles addresses, so whichever listener it tries first stays silent.
    async fn serve(listener: TcpListener, accepted: Arc<AtomicUsize>) -> std::io::Result<()> {
        let (reader, mut writer) = listener.accept().await?.0.into_split();
        if accepted.fetch_add(1, Ordering::Relaxed) == 0 {
            return std::future::pending().await;
        }
        writer.write_all(b"INFO {\"version\":\"2.10.0\",\"max_payload\":1048576}\r\n").await?;
        let mut lines = BufReader::new(reader).lines();
        while let Some(line) = lines.next_line().await? {
            if line == "PING" {
                writer.write_all(b"PONG\r\n").await?;
            }
        }
        Ok(())
    }

    /// Makes one attempt to connect to a host with two addresses, and returns how many were tried.
    async fn attempt() -> Result<usize, DeliveryError> {
        let (accepted, mut found) = (Arc::<AtomicUsize>::default(), Vec::new());
        for _ in 0..2 {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            found.push(listener.local_addr().unwrap());
            tokio::spawn(serve(listener, Arc::clone(&accepted)));
        }
        // Shorter than `CONNECT_TIMEOUT`, so that one address could use all of it.
        let options = json!({ "timeout_s": 4 }).to_string().into();
        let target = Target { url: format!("nats://{}/fasti", found[0]), options };
        let nats = Nats::new(&target, Reach::Any).unwrap();
        within(nats.timeout, nats.dial("127.0.0.1", found[0].port(), &found)).await?;
        Ok(accepted.load(Ordering::Relaxed))
    }

    #[tokio::test]
    async fn a_silent_address_does_not_hide_a_working_one() {
        // A stalled machine can miss a deadline. A retry hides no fault, because its first address is silent too.
        let mut tried = attempt().await;
        if tried.is_err() {
            tried = attempt().await;
        }
        assert_eq!(tried, Ok(2));
    }
}
