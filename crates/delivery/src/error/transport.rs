//! Errors of message brokers, mail servers and folders.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::Cause;

/// RabbitMQ, NATS or Kafka did not accept a message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BrokerError {
    #[error("the routing key {0} is longer than AMQP allows: leave {{uid}} out of it")]
    RoutingKeyTooLong(String),
    #[error("there is no queue {0}: declare it, or subscribe with another routing_key")]
    NoQueue(String),
    #[error("no queue received it; bind one to the exchange {exchange} for the routing key {key}")]
    Unroutable { exchange: String, key: String },
    #[error("the broker rejected it; a queue may be full or have lost its leader")]
    Nack,
    #[error("the broker did not confirm it")]
    NoConfirms,
    #[error("the broker blocks publishers because it is low on memory or disk space; see its log")]
    Blocked,
    #[error("{reply}: check the password of {user}, and that user's permissions")]
    AmqpAccessRefused { reply: String, user: String },
    #[error("{reply}: declare it, or subscribe with another name")]
    AmqpNotFound { reply: String },
    #[error("{reply}: check the vhost (the last part of the URL) and the permissions of {user}")]
    AmqpNotAllowed { reply: String, user: String },
    #[error("{reply}")]
    Amqp { code: u16, reply: String },
    #[error(
        "no stream accepts {subject}; add one (nats stream add --subjects …), or enable JetStream"
    )]
    NoStream { subject: String },
    /// No longer returned: see [`Self::MessageTooLarge`].
    #[error("the event is larger than the server's max_payload")]
    PayloadTooLarge,
    #[error(
        "the message has {bytes} bytes, which exceeds the broker's size limit: raise {setting}, or shorten the event's fields or documents"
    )]
    MessageTooLarge { bytes: usize, setting: &'static str },
    #[error("the connection broke before the stream confirmed it")]
    Disconnected,
    #[error("the server rejected the user name or password")]
    NatsLogin,
    #[error("the server refused it: {0}")]
    NatsRefused(String),
    #[error("there is no topic {0}: create it (kafka-topics.sh --create --topic {0} …)")]
    NoTopic(String),
    #[error("the user is not authorized to write to the topic {0}: grant write access")]
    TopicDenied(String),
    #[error(
        "the brokers refused the login; check the user name, password and sasl option (plain, scram-sha-256 or scram-sha-512): {0}"
    )]
    KafkaLogin(Cause),
}

/// Mail cannot be sent, or replies cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MailError {
    #[error("{host} did not respond within {} s", timeout.as_secs())]
    Timeout { host: String, timeout: Duration },
    #[error("{0} does not offer TLS (STARTTLS), which is required except on localhost")]
    SmtpWithoutTls(String),
    #[error("{0}: IMAP requires TLS except on localhost; use imaps://")]
    ImapWithoutTls(String),
    #[error(
        "the {protocol} server refused the OAuth login of {user}; check that the application may use this mailbox: {cause}"
    )]
    OAuthLogin { protocol: &'static str, user: String, cause: Cause },
    #[error("the IMAP server sent no greeting")]
    NoGreeting,
    #[error("{address}: {cause}")]
    RecipientDeferred { address: String, cause: Cause },
    /// Addresses that the server rejected permanently, with its reasons.
    #[error("{}", .0.iter().map(|(address, cause)| format!("{address}: {cause}")).collect::<Vec<_>>().join("; "))]
    RecipientsRejected(Vec<(String, Cause)>),
    #[error("{}: {cause}", path.display())]
    Maildir { path: PathBuf, cause: Cause },
}

/// A folder of iCalendar files cannot be written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FolderError {
    #[error("directory {} not found; create or mount it", .0.display())]
    Missing(PathBuf),
    #[error("{} is not a directory", .0.display())]
    NotADirectory(PathBuf),
    #[error(
        "{} was written by another program or office; give each office its own directory, or remove the file",
        .0.display()
    )]
    ForeignFile(PathBuf),
    #[error("{}: {cause}{}", path.display(), advice(*kind))]
    Io { path: PathBuf, kind: io::ErrorKind, cause: Cause },
}

impl FolderError {
    pub(crate) fn io(path: &Path) -> impl Fn(io::Error) -> Self {
        |error| Self::Io { path: path.to_owned(), kind: error.kind(), cause: Cause::of(&error) }
    }
}

fn advice(kind: io::ErrorKind) -> &'static str {
    match kind {
        io::ErrorKind::PermissionDenied => "; give the node's user write access to the directory",
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => "; free some disk space",
        _ => "",
    }
}
