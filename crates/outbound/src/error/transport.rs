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
    /// RabbitMQ has no queue with this name.
    #[error("there is no queue {0}: declare it, or subscribe with another routing_key")]
    NoQueue(String),
    /// No RabbitMQ queue is bound to the exchange for this routing key.
    #[error("no queue received it; bind one to the exchange {exchange} for the routing key {key}")]
    Unroutable { exchange: String, key: String },
    /// RabbitMQ rejected the message, for example because a queue is full.
    #[error("the broker rejected it; a queue may be full or have lost its leader")]
    Nack,
    /// The RabbitMQ channel does not have publisher confirms enabled.
    #[error("the broker did not confirm it")]
    NoConfirms,
    /// RabbitMQ blocks publishers because it is low on memory or disk space.
    #[error("the broker blocks publishers because it is low on memory or disk space; see its log")]
    Blocked,
    /// AMQP error 403: the password is wrong, or the user lacks a permission.
    #[error("{reply}: check the password of {user}, and that user's permissions")]
    AmqpAccessRefused { reply: String, user: String },
    /// AMQP error 404: the exchange or queue does not exist.
    #[error("{reply}: declare it, or subscribe with another name")]
    AmqpNotFound { reply: String },
    /// AMQP error 530: usually, the virtual host does not exist or the user may not access it.
    #[error("{reply}: check the vhost (the last part of the URL) and the permissions of {user}")]
    AmqpNotAllowed { reply: String, user: String },
    /// Any other AMQP error.
    #[error("{reply}")]
    Amqp { code: u16, reply: String },
    /// No NATS JetStream stream accepts the subject.
    #[error(
        "no stream accepts {subject}; add one (nats stream add --subjects …), or enable JetStream"
    )]
    NoStream { subject: String },
    /// No longer returned: see [`Self::MessageTooLarge`].
    #[error("the event is larger than the server's max_payload")]
    PayloadTooLarge,
    /// The message exceeds a size limit. `setting` names the broker setting to raise.
    #[error(
        "the message has {bytes} bytes, which exceeds the broker's size limit: raise {setting}, or shorten the event's fields or documents"
    )]
    MessageTooLarge { bytes: usize, setting: &'static str },
    /// The NATS connection closed before the stream confirmed the message, which may still have arrived.
    #[error("the connection broke before the stream confirmed it")]
    Disconnected,
    /// The NATS server rejected the credentials.
    #[error("the server rejected the user name or password")]
    NatsLogin,
    /// The NATS server reported this error, such as a permissions violation.
    #[error("the server refused it: {0}")]
    NatsRefused(String),
    /// Kafka has no topic with this name.
    #[error("there is no topic {0}: create it (kafka-topics.sh --create --topic {0} …)")]
    NoTopic(String),
    /// The user may not write to this Kafka topic.
    #[error("the user is not authorized to write to the topic {0}: grant write access")]
    TopicDenied(String),
    /// Authentication with the Kafka brokers failed.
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
    /// This SMTP server does not offer STARTTLS. TLS is required except on localhost.
    #[error("{0} does not offer TLS (STARTTLS), which is required except on localhost")]
    SmtpWithoutTls(String),
    /// The URL of this IMAP server does not use `imaps://`. TLS is required except on localhost.
    #[error("{0}: IMAP requires TLS except on localhost; use imaps://")]
    ImapWithoutTls(String),
    /// The SMTP or IMAP server refused the OAuth login.
    #[error(
        "the {protocol} server refused the OAuth login of {user}; check that the application may use this mailbox: {cause}"
    )]
    OAuthLogin { protocol: &'static str, user: String, cause: Cause },
    /// The IMAP server closed the connection without a greeting.
    #[error("the IMAP server sent no greeting")]
    NoGreeting,
    /// The server rejected an address temporarily.
    #[error("{address}: {cause}")]
    RecipientDeferred { address: String, cause: Cause },
    /// Addresses that the server rejected permanently, with its reasons.
    #[error("{}", .0.iter().map(|(address, cause)| format!("{address}: {cause}")).collect::<Vec<_>>().join("; "))]
    RecipientsRejected(Vec<(String, Cause)>),
    /// A file operation failed in the Maildir that receives replies.
    #[error("{}: {cause}", path.display())]
    Maildir { path: PathBuf, cause: Cause },
}

/// A folder of iCalendar files cannot be written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FolderError {
    /// The directory does not exist.
    #[error("directory {} not found; create or mount it", .0.display())]
    Missing(PathBuf),
    #[error("{} is not a directory", .0.display())]
    NotADirectory(PathBuf),
    /// Another program or office wrote this file, so Fasti does not change it.
    #[error(
        "{} was written by another program or office; give each office its own directory, or remove the file",
        .0.display()
    )]
    ForeignFile(PathBuf),
    #[error("{}: {cause}{}", path.display(), advice(*kind))]
    Io { path: PathBuf, kind: io::ErrorKind, cause: Cause },
}

impl FolderError {
    /// Internal: converts the errors of operations on this path.
    pub fn io(path: &Path) -> impl Fn(io::Error) -> Self {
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
