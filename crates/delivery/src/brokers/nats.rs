//! NATS JetStream: a CloudEvent to a subject. It is confirmed once a stream has stored it. The stream drops what it has
//! under the same id already, within its window for duplicates.

use std::error::Error as _;
use std::sync::Arc;
use std::time::Duration;

use async_nats::jetstream::context::{
    ContextBuilder, GetStreamByNameErrorKind, PublishError, PublishErrorKind,
};
use async_nats::jetstream::message::PublishMessage;
use async_nats::jetstream::{self, Context, ErrorCode};
use async_nats::{ConnectErrorKind, ConnectOptions, Event, ServerAddr};
use fasti_core::outbox::{Attempt, Target};
use percent_encoding::{CONTROLS, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::watch;

use super::Broker;
use super::link::{Link, Message, within};
use super::template::Template;
use crate::address::Address;
use crate::envelope::CONTENT_TYPE;
use crate::error::{BrokerError, Cause, DeliveryError};
use crate::reach::Reach;
use crate::remote::Asked;
use crate::target::example::NATS as EXAMPLE;
use crate::target::{Timeout, parse_options};
use crate::{TargetError, tls};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// So often it is asked whether the server is there; after two that it didn't answer it is not.
const PING_INTERVAL: Duration = Duration::from_secs(10);

/// How it is published, as the subscription says it.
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
    link: Link<Server>,
}

struct Server {
    streams: Context,
    /// Whether the connection broke, since when it is not used any more.
    broke: watch::Receiver<bool>,
}

impl Broker for Nats {
    fn shown(&self) -> Value {
        json!({
            "subject": self.subject.text(),
            "timeout_s": self.timeout.as_secs(),
            "ca": self.ca,
        })
    }

    fn deliver<'a>(&'a self, attempt: &'a Attempt) -> Asked<'a, ()> {
        Box::pin(within(self.timeout, self.publish(attempt)))
    }

    /// Whether a stream takes the subject.
    fn test(&self) -> Asked<'_, String> {
        Box::pin(within(self.timeout, async {
            let subject = self.subject.sample();
            let server = self.server().await?;
            match server.streams.stream_by_subject(&*subject).await {
                Ok(stream) => Ok(format!("stream {stream} accepts {subject}")),
                Err(error) if error.kind() == GetStreamByNameErrorKind::NotFound => {
                    Err(BrokerError::NoStream { subject }.into())
                }
                Err(error) => Err(DeliveryError::transport(error)),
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
        let (ca, link) = (options.ca, Link::default());
        Ok(Self { address, subject, is_tls, ca, tls, timeout, reach, link })
    }

    async fn publish(&self, attempt: &Attempt) -> Result<(), DeliveryError> {
        let delivery = &attempt.delivery;
        let message = Message::new(delivery);
        let bytes = message.body.len();
        let subject = self.subject.fill(delivery);
        let uid = utf8_percent_encode(&delivery.uid, CONTROLS).to_string();
        let publish = PublishMessage::build()
            .message_id(&message.id)
            .header("content-type", CONTENT_TYPE)
            .header("fasti-uid", &*uid)
            .header("fasti-version", &*delivery.version.to_string())
            .payload(message.body.into());
        let server = self.server().await?;
        let mut broke = server.broke.clone();
        let acknowledged =
            async { server.streams.send_publish(subject.clone(), publish).await?.await };
        let result = tokio::select! {
            result = acknowledged => result,
            // Nobody will answer. It may have arrived: it is sent again under the same id.
            _ = broke.wait_for(|it| *it) => return Err(BrokerError::Disconnected.into()),
        };
        let Err(error) = result else { return Ok(()) };
        if error.kind() == PublishErrorKind::MaxPayloadExceeded {
            // The client learns of a raised limit when it connects.
            self.link.forget(&server).await;
        }
        Err(classify(error, subject, bytes))
    }

    async fn server(&self) -> Result<Arc<Server>, DeliveryError> {
        self.link.get(|it| !*it.broke.borrow(), async || self.connect().await).await
    }

    async fn connect(&self) -> Result<Server, DeliveryError> {
        tls::choose_cryptography();
        let servers = self.servers().await?;
        let (is_broken, broke) = watch::channel(false);
        let mut options = ConnectOptions::new()
            .name("fasti")
            .connection_timeout(CONNECT_TIMEOUT)
            .ping_interval(PING_INTERVAL)
            // A server could send us to any address.
            .ignore_discovered_servers()
            // Once broken it is given up: we check addresses and connect by ourselves.
            .max_reconnects(1)
            .event_callback(move |event| {
                if matches!(event, Event::Disconnected | Event::Closed) {
                    is_broken.send_replace(true);
                }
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
        let client = options.connect(servers).await.map_err(|error| match error.kind() {
            ConnectErrorKind::AuthorizationViolation | ConnectErrorKind::Authentication => {
                BrokerError::NatsLogin.into()
            }
            _ => DeliveryError::Unreachable { address: self.hosts(), cause: Cause::of(&error) },
        })?;
        let streams = ContextBuilder::new().timeout(self.timeout).build(client);
        Ok(Server { streams, broke })
    }

    /// Addresses that were checked are the ones that are dialled. Only with TLS the client needs the name; whoever
    /// answers then has to prove that it is his before anything is told him.
    async fn servers(&self) -> Result<Vec<ServerAddr>, DeliveryError> {
        let mut servers = Vec::new();
        for (host, port) in &self.address.hosts {
            let found = self.reach.resolve(host, *port).await;
            let found = found.map_err(|error| DeliveryError::connect(host, error))?;
            let urls = match self.is_tls {
                true if host.contains(':') => vec![format!("tls://[{host}]:{port}")],
                true => vec![format!("tls://{host}:{port}")],
                false => found.iter().map(|it| format!("nats://{it}")).collect(),
            };
            for url in urls {
                servers.push(url.parse::<ServerAddr>().map_err(DeliveryError::request)?);
            }
        }
        Ok(servers)
    }

    fn hosts(&self) -> String {
        let hosts: Vec<String> =
            self.address.hosts.iter().map(|(host, port)| format!("{host}:{port}")).collect();
        hosts.join(", ")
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
