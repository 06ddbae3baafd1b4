//! Sends a CloudEvent to a Kafka topic. The key is the event's UID, so its versions stay in order in one partition. A
//! delivery is confirmed once all in-sync replicas have it (`acks=all`).
//!
//! The producer is idempotent, so its own retries write a record once. A new attempt can write a duplicate, which
//! consumers detect by the ID and version in the headers.
//!
//! The client is krafka, because unlike librdkafka it can use the proxy that checks addresses (`tunnel`). Its API is
//! unstable, so its version is pinned and only this file uses it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use fasti_model::systems::{Attempt, Target};
use fasti_outbound::address::Address;
use fasti_outbound::envelope::CONTENT_TYPE;
use fasti_outbound::error::{BrokerError, Cause, DeliveryError};
use fasti_outbound::outcome::Pending;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::example::KAFKA as EXAMPLE;
use fasti_outbound::target::{TargetError, Timeout, parse_options};
use fasti_outbound::tls;
use krafka::auth::{AuthConfig, TlsConfig};
use krafka::error::ErrorCode;
use krafka::producer::{Acks, Producer};
use krafka::{CloseOptions, Kafka as Client, KrafkaError, ProxyConfig, Record};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Broker;
use super::link::{CachedConnection, Message, within};
use super::tunnel::Tunnel;

/// Kafka's limit on a topic's name.
const TOPIC_BYTES_MAX: usize = 249;
/// A producer that is unused between two checks is closed.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// A busy producer is replaced after this many checks.
const IDLE_CHECKS_MAX: usize = 60;

/// A Kafka subscription's options.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    /// How the user and password are sent to the brokers.
    sasl: Sasl,
    timeout_s: Timeout,
    /// Authorities to trust instead of the system's: certificates in PEM.
    ca: Option<String>,
}

#[derive(Clone, Copy, Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Sasl {
    Plain,
    #[serde(rename = "scram-sha-256")]
    ScramSha256,
    #[serde(rename = "scram-sha-512")]
    #[default]
    ScramSha512,
}

pub(crate) struct Kafka {
    servers: String,
    topic: String,
    auth: AuthConfig,
    sasl: Option<Sasl>,
    ca: Option<String>,
    timeout: Duration,
    reach: Reach,
    link: Arc<CachedConnection<Cluster>>,
}

/// An open connection to the brokers.
struct Cluster {
    producer: Arc<Producer>,
    /// Whether it was used since the last idle check.
    is_used: AtomicBool,
    /// Checks each address, because brokers refer the client to others, which may be anywhere.
    tunnel: Tunnel,
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let producer = Arc::clone(&self.producer);
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(async move { close(&producer).await });
        }
    }
}

impl Broker for Kafka {
    fn shown(&self) -> Value {
        json!({ "sasl": self.sasl, "timeout_s": self.timeout.as_secs(), "ca": self.ca })
    }

    fn deliver<'a>(&'a self, attempt: &'a Attempt) -> Pending<'a, ()> {
        Box::pin(self.produce(attempt))
    }

    /// Checks that the topic exists.
    fn test(&self) -> Pending<'_, String> {
        Box::pin(within(self.timeout, async {
            let cluster = self.cluster().await?;
            match cluster.producer.partitions_for(&self.topic).await {
                Ok(partitions) if partitions.is_empty() => Err(self.no_topic()),
                Ok(partitions) => {
                    Ok(format!("topic {} has {} partitions", self.topic, partitions.len()))
                }
                Err(error) => Err(self.classify(&error, &cluster.tunnel)),
            }
        }))
    }
}

impl Kafka {
    pub(crate) fn new(target: &Target, reach: Reach) -> Result<Self, TargetError> {
        let options: Options = parse_options(target)?;
        let Address { login, hosts, path: topic } = Address::parse(&target.url, 9092, EXAMPLE)?;
        let is_name = |c: char| c.is_ascii_alphanumeric() || ".-_".contains(c);
        if !(1..=TOPIC_BYTES_MAX).contains(&topic.len()) || !topic.chars().all(is_name) {
            let problem = format!("expected the name of a topic after the host, as in {EXAMPLE}");
            return Err(TargetError::url(problem));
        }

        // Reports an invalid certificate now, and not at the first delivery.
        tls::config(options.ca.as_deref())?;
        let secured = (target.scheme() == "kafka+tls").then(|| match &options.ca {
            Some(pem) => TlsConfig::new().with_ca_cert_pem(pem.as_bytes()),
            None => TlsConfig::new().with_native_roots(),
        });
        let sasl = login.is_some().then_some(options.sasl);
        let auth = login.map(|(user, password)| match options.sasl {
            Sasl::Plain => AuthConfig::sasl_plain(user, password),
            Sasl::ScramSha256 => AuthConfig::sasl_scram_sha256(user, password),
            Sasl::ScramSha512 => AuthConfig::sasl_scram_sha512(user, password),
        });
        let auth = match (auth, secured) {
            (Some(auth), Some(secured)) => auth.with_tls(secured),
            (Some(auth), None) => auth,
            (None, Some(secured)) => AuthConfig::ssl(secured),
            (None, None) => AuthConfig::plaintext(),
        };

        let servers = hosts.iter().map(|(host, port)| match host.contains(':') {
            true => format!("[{host}]:{port}"),
            false => format!("{host}:{port}"),
        });
        let servers = servers.collect::<Vec<_>>().join(",");
        let timeout = options.timeout_s.checked()?;
        Ok(Self {
            servers,
            topic,
            auth,
            sasl,
            ca: options.ca,
            timeout,
            reach,
            link: Arc::default(),
        })
    }

    async fn produce(&self, attempt: &Attempt) -> Result<(), DeliveryError> {
        let delivery = &attempt.delivery;
        let message = Message::new(delivery);
        let bytes = message.body.len();
        let record = Record::new(self.topic.clone(), message.body)
            .key(delivery.uid.clone())
            .header("content-type", CONTENT_TYPE)
            .header("fasti-id", message.id)
            .header("fasti-version", delivery.version.to_string());

        let cluster = within(self.timeout, self.cluster()).await?;
        // The client's own deadlines add up to less, but it can lose a request whose connection closes.
        let deadline = 2 * self.timeout;
        let Ok(result) = tokio::time::timeout(deadline, cluster.producer.send(record)).await else {
            // An open producer could still write the record, after a newer state.
            close(&cluster.producer).await;
            return Err(DeliveryError::Timeout(deadline));
        };

        match result {
            Ok(_) => Ok(()),
            Err(KrafkaError::Broker { code: ErrorCode::MessageTooLarge, .. }) => {
                Err(BrokerError::MessageTooLarge {
                    bytes,
                    setting: "the topic's max.message.bytes",
                }
                .into())
            }
            Err(KrafkaError::Broker { code: ErrorCode::RecordListTooLarge, .. }) => {
                Err(BrokerError::MessageTooLarge { bytes, setting: "the topic's segment.bytes" }
                    .into())
            }
            Err(error) => {
                // Errors that the client does not call fatal can also leave it unusable, or with a former leader.
                self.link.forget(&cluster).await;
                Err(self.classify(&error, &cluster.tunnel))
            }
        }
    }

    /// The open connection, or a new one with a task that retires it.
    async fn cluster(&self) -> Result<Arc<Cluster>, DeliveryError> {
        let is_new = AtomicBool::new(false);
        let connect = async || {
            is_new.store(true, Ordering::Relaxed);
            self.connect().await
        };
        let cluster = self.link.get(|cluster| !cluster.producer.is_closed(), connect).await?;
        cluster.is_used.store(true, Ordering::Relaxed);
        if is_new.into_inner() {
            tokio::spawn(retire(Arc::downgrade(&self.link), Arc::downgrade(&cluster)));
        }
        Ok(cluster)
    }

    async fn connect(&self) -> Result<Cluster, DeliveryError> {
        tls::choose_cryptography();
        let tunnel = Tunnel::open(self.reach).await.map_err(DeliveryError::transport)?;
        let key = &*tunnel.key;
        let producer = async {
            Client::builder(&*self.servers)
                .client_id("fasti")
                .security(self.auth.clone())
                .proxy(ProxyConfig::with_credentials(&*tunnel.address, key, key))
                .connect_timeout(self.timeout / 3)
                .request_timeout(self.timeout / 2)
                // A mistyped name must give an error.
                .allow_auto_create_topics(false)
                .connect()
                .await?
                .producer()
                .acks(Acks::All)
                .idempotent(true)
                .linger(Duration::ZERO)
                // The time to look for the topic before reporting that it is missing.
                .max_block(self.timeout / 2)
                .delivery_timeout(self.timeout)
                .build()
                .await
        };
        let producer = producer.await.map_err(|error| self.classify(&error, &tunnel))?;
        Ok(Cluster { producer: Arc::new(producer), is_used: AtomicBool::new(true), tunnel })
    }

    fn classify(&self, error: &KrafkaError, tunnel: &Tunnel) -> DeliveryError {
        match error {
            KrafkaError::UnknownTopic { .. }
            | KrafkaError::Broker { code: ErrorCode::UnknownTopicOrPartition, .. } => {
                self.no_topic()
            }
            KrafkaError::Auth { .. } => BrokerError::KafkaLogin(Cause::of(error)).into(),
            KrafkaError::Broker { code: ErrorCode::TopicAuthorizationFailed, .. } => {
                BrokerError::TopicDenied(self.topic.clone()).into()
            }
            _ => tunnel.problem().unwrap_or_else(|| DeliveryError::Transport(Cause::of(error))),
        }
    }

    fn no_topic(&self) -> DeliveryError {
        BrokerError::NoTopic(self.topic.clone()).into()
    }
}

/// Drops a connection once it is idle or old. After an outage, krafka's producer polls its timer without a pause.
async fn retire(link: Weak<CachedConnection<Cluster>>, cluster: Weak<Cluster>) {
    for _ in 0..IDLE_CHECKS_MAX {
        tokio::time::sleep(IDLE_CHECK_INTERVAL).await;
        let was_used =
            cluster.upgrade().is_some_and(|cluster| cluster.is_used.swap(false, Ordering::Relaxed));
        if !was_used {
            break;
        }
    }
    if let Some((link, cluster)) = link.upgrade().zip(cluster.upgrade()) {
        link.forget(&cluster).await;
    }
}

/// Fails the records that are still queued.
async fn close(producer: &Producer) {
    drop(producer.close_with(CloseOptions::new().timeout(Duration::ZERO)).await);
}
