//! Sends a CloudEvent to a RabbitMQ exchange (AMQP 0-9-1), with publisher confirms. A delivery is confirmed once it is
//! in a queue, and on disk if that is durable. The `mandatory` flag makes the broker return an unroutable message.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fasti_model::systems::{Attempt, Target};
use fasti_outbound::address::Address;
use fasti_outbound::envelope::CONTENT_TYPE;
use fasti_outbound::error::{BrokerError, Cause, DeliveryError};
use fasti_outbound::outcome::Pending;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::example::RABBITMQ as EXAMPLE;
use fasti_outbound::target::{TargetError, Timeout, parse_options};
use fasti_outbound::{dial, tls};
use lapin::options::{
    BasicPublishOptions, ConfirmSelectOptions, ExchangeDeclareOptions, QueueDeclareOptions,
};
use lapin::tcp::{AsyncTcpStream, RustlsConnector};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::uri::{AMQPAuthority, AMQPQueryString, AMQPScheme, AMQPUri, AMQPUserInfo};
use lapin::{
    BasicProperties, Channel, Confirmation as Confirm, Connection, ConnectionProperties, ErrorKind,
    ExchangeKind,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Broker;
use super::link::{CachedConnection, Message, within};
use super::template::Template;

/// The time between heartbeats, in seconds.
const HEARTBEAT_S: u16 = 10;
/// The delivery mode with which a message in a durable queue survives a broker's restart.
const PERSISTENT: u8 = 2;

/// A RabbitMQ subscription's options.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    /// Empty for the default exchange, which takes a queue's name as the routing key.
    exchange: String,
    /// May have the placeholders `{uid}`, `{type}` and `{calendar}`.
    routing_key: Option<String>,
    timeout_s: Timeout,
    /// Authorities to trust instead of the system's: certificates in PEM.
    ca: Option<String>,
}

pub(crate) struct RabbitMq {
    uri: AMQPUri,
    exchange: ShortString,
    routing_key: Template,
    ca: Option<String>,
    tls: RustlsConnector,
    timeout: Duration,
    reach: Reach,
    link: CachedConnection<Server>,
}

struct Server {
    connection: Connection,
    /// The idle channels. Each carries one message at a time, because with a confirmation for several messages the client may
    /// attribute a returned message to the wrong one.
    channels: Mutex<Vec<Channel>>,
}

impl Broker for RabbitMq {
    fn shown(&self) -> Value {
        json!({
            "exchange": self.exchange.as_str(),
            "routing_key": self.routing_key.text(),
            "timeout_s": self.timeout.as_secs(),
            "ca": self.ca,
        })
    }

    fn deliver<'a>(&'a self, attempt: &'a Attempt) -> Pending<'a, ()> {
        Box::pin(async {
            // A broker announces its alarm only after a publish, which it then leaves unanswered.
            within(self.timeout, self.publish(attempt)).await.map_err(|error| match error {
                DeliveryError::Timeout(_) if self.link.is(Server::is_blocked) => {
                    BrokerError::Blocked.into()
                }
                other => other,
            })
        })
    }

    /// Checks that the exchange, or the queue, exists.
    fn test(&self) -> Pending<'_, String> {
        Box::pin(within(self.timeout, async {
            let broker = self.broker().await?;
            let channel = broker.connection.create_channel().await;
            let channel = channel.map_err(|error| self.classify(&error))?;

            // A passive declaration only checks.
            let exchange = self.exchange.as_str();
            let key = self.routing_key.fixed();
            let (declared, success) = match (exchange, key) {
                ("", None) => return Ok("connected; queues cannot be checked in advance".into()),
                ("", Some(queue)) => {
                    let queue = ShortString::try_new(queue).map_err(DeliveryError::request)?;
                    let options = QueueDeclareOptions { passive: true, ..Default::default() };
                    let success = format!("queue {queue} exists");
                    let declared =
                        channel.queue_declare(queue, options, FieldTable::default()).await;
                    (declared.map(drop), success)
                }
                _ => {
                    let options = ExchangeDeclareOptions { passive: true, ..Default::default() };
                    let name = self.exchange.clone();
                    let table = FieldTable::default();
                    // The broker ignores the kind of a passive declaration.
                    let declared =
                        channel.exchange_declare(name, ExchangeKind::Topic, options, table);
                    (declared.await, format!("exchange {exchange} exists"))
                }
            };
            declared.map_err(|error| self.classify(&error))?;
            Ok(success)
        }))
    }
}

impl RabbitMq {
    pub(crate) fn new(target: &Target, reach: Reach) -> Result<Self, TargetError> {
        let options: Options = parse_options(target)?;
        let (scheme, port) = match target.scheme() {
            "amqps" => (AMQPScheme::AMQPS, 5671),
            _ => (AMQPScheme::AMQP, 5672),
        };
        let address = Address::parse(&target.url, port, EXAMPLE)?;
        let (host, port) = address.host()?;
        let (username, password) = address.login.unwrap_or(("guest".into(), "guest".into()));
        let userinfo = AMQPUserInfo { username, password };
        let vhost = match &*address.path {
            "" => "/".to_owned(),
            path => path.to_owned(),
        };
        let query = AMQPQueryString { heartbeat: Some(HEARTBEAT_S), ..Default::default() };
        let authority = AMQPAuthority { userinfo, host, port };
        let uri = AMQPUri { scheme, authority, vhost, query };

        let exchange = ShortString::try_new(options.exchange)
            .map_err(|error| TargetError::new("exchange", error.to_string()))?;
        let routing_key = match (&options.routing_key, exchange.as_str()) {
            (Some(key), _) => Template::new("routing_key", key)?,
            (None, "") => {
                let problem = "expected an exchange, or the name of a queue as the routing_key";
                return Err(TargetError::new("exchange", problem));
            }
            (None, _) => Template::new("routing_key", "{type}")?,
        };
        let tls = RustlsConnector::from(tls::config(options.ca.as_deref())?);
        let timeout = options.timeout_s.checked()?;
        Ok(Self {
            uri,
            exchange,
            routing_key,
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
        let filled = self.routing_key.fill(delivery);
        let key = ShortString::try_new(&*filled)
            .map_err(|_| BrokerError::RoutingKeyTooLong(filled.clone()))?;

        let mut headers = FieldTable::default();
        headers.insert("fasti-uid".into(), AMQPValue::LongString(delivery.uid.as_str().into()));
        let version = i64::try_from(delivery.version).unwrap_or(i64::MAX);
        headers.insert("fasti-version".into(), AMQPValue::LongLongInt(version));
        let properties = BasicProperties::default()
            .with_app_id("fasti".into())
            .with_content_type(CONTENT_TYPE.into())
            .with_delivery_mode(PERSISTENT)
            .with_headers(headers)
            .with_message_id(ShortString::try_new(message.id).map_err(DeliveryError::request)?);

        let broker = self.broker().await?;
        let channel = broker.channel().await.map_err(|error| self.classify(&error))?;
        let options = BasicPublishOptions { mandatory: true, ..Default::default() };
        let confirmed = async {
            let exchange = self.exchange.clone();
            channel.basic_publish(exchange, key, options, &message.body, properties).await?.await
        };
        // The channel is reused only after its confirmation. An error or a timeout drops it.
        let confirmation = confirmed.await.map_err(|error| match self.classify(&error) {
            // The code is the same for every failed precondition.
            DeliveryError::Broker(BrokerError::Amqp { code: 406, reply })
                if reply.contains("message size") =>
            {
                BrokerError::MessageTooLarge {
                    bytes: message.body.len(),
                    setting: "max_message_size in rabbitmq.conf",
                }
                .into()
            }
            other => other,
        })?;
        broker.put_back(channel);

        match confirmation {
            Confirm::Ack(None) => Ok(()),
            // The broker returned the message.
            Confirm::Ack(Some(_)) | Confirm::Nack(Some(_)) => Err(self.unroutable(filled).into()),
            Confirm::Nack(None) => Err(BrokerError::Nack.into()),
            Confirm::NotRequested => Err(BrokerError::NoConfirms.into()),
        }
    }

    fn unroutable(&self, key: String) -> BrokerError {
        match self.exchange.as_str() {
            "" => BrokerError::NoQueue(key),
            exchange => BrokerError::Unroutable { exchange: exchange.to_owned(), key },
        }
    }

    async fn broker(&self) -> Result<Arc<Server>, DeliveryError> {
        let is_connected = |server: &Server| server.connection.status().connected();
        let server = self.link.get(is_connected, async || self.connect().await).await?;
        if server.is_blocked() { Err(BrokerError::Blocked.into()) } else { Ok(server) }
    }

    async fn connect(&self) -> Result<Server, DeliveryError> {
        let runtime = lapin::runtime::default_runtime().map_err(DeliveryError::transport)?;
        let reach = self.reach;
        let tls = self.tls.clone();
        let dial = async move |uri: AMQPUri, runtime: async_rs::TokioRuntime| {
            let AMQPAuthority { host, port, .. } = &uri.authority;
            let stream = dial(reach, &runtime, host, *port).await?;
            Ok(match uri.scheme {
                AMQPScheme::AMQPS => stream.into_rustls(&tls, host).await?,
                AMQPScheme::AMQP => stream,
            })
        };
        let properties = ConnectionProperties::default().with_connection_name("fasti".into());
        let connection = Connection::connector(self.uri.clone(), runtime, dial, properties).await;
        let connection = connection.map_err(|error| self.classify(&error))?;
        Ok(Server { connection, channels: Mutex::default() })
    }

    fn classify(&self, error: &lapin::Error) -> DeliveryError {
        let ErrorKind::ProtocolError(refused) = error.kind() else {
            return DeliveryError::Transport(Cause::of(error));
        };
        let reply = refused.get_message().to_string();
        let user = self.uri.authority.userinfo.username.clone();
        DeliveryError::Broker(match refused.get_id() {
            403 => BrokerError::AmqpAccessRefused { reply, user },
            404 => BrokerError::AmqpNotFound { reply },
            530 => BrokerError::AmqpNotAllowed { reply, user },
            code => BrokerError::Amqp { code, reply },
        })
    }
}

impl Server {
    fn is_blocked(&self) -> bool {
        self.connection.status().blocked()
    }

    async fn channel(&self) -> lapin::Result<Channel> {
        let next_idle = || self.channels.lock().unwrap_or_else(PoisonError::into_inner).pop();
        // The broker closes a channel after an error, such as a missing exchange.
        while let Some(channel) = next_idle() {
            if channel.status().connected() {
                return Ok(channel);
            }
        }
        let channel = self.connection.create_channel().await?;
        channel.confirm_select(ConfirmSelectOptions::default()).await?;
        Ok(channel)
    }

    fn put_back(&self, channel: Channel) {
        self.channels.lock().unwrap_or_else(PoisonError::into_inner).push(channel);
    }
}

/// Connects to the first of a host's addresses that answers.
async fn dial(
    reach: Reach,
    runtime: &async_rs::TokioRuntime,
    host: &str,
    port: u16,
) -> std::io::Result<AsyncTcpStream<<async_rs::Tokio as async_rs::traits::Reactor>::TcpStream>> {
    let connect = |address| AsyncTcpStream::connect(runtime, address);
    let stream = dial::first(reach.resolve(host, port).await?, dial::TCP_DELAY, connect).await;
    stream.map_err(|error| {
        std::io::Error::new(error.kind(), format!("cannot reach {host}:{port}: {error}"))
    })
}
