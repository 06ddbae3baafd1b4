//! What people answer to invitations: each answer is a message to the address that they came from, with a REPLY (RFC 5546,
//! 3.2.3). It says of who wrote it whether they come, and nothing else. Messages are marked as read once that is in the
//! calendar, and left alone if they are no answers: somebody may read there as well.

use std::collections::BTreeSet;
use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_imap::{Client, Session};
use fasti_calendar::{Object, Zone, ical};
use fasti_core::Reader;
use fasti_core::command::ImportEdit;
use fasti_core::domain::{Participant, Policy, Schedule};
use fasti_core::outbox::{Subscription, Target};
use futures::TryStreamExt as _;
use jiff::civil::DateTime;
use mail_parser::{MessageParser, MimeHeaders as _, PartType};
use rustls::pki_types::ServerName;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio_rustls::TlsConnector;

use super::Mail;
use crate::address::Address;
use crate::error::{Cause, DeliveryError, MailError};
use crate::import::{Refusal, import};
use crate::reach::Reach;
use crate::{Report, TargetError, tls};

const EXAMPLE: &str = "imaps://name:password@mail.example.org or maildir:///var/mail/calendar";
const PORT: u16 = 143;
const TLS_PORT: u16 = 993;
/// Nobody answers with more.
const MESSAGE_BYTES_MAX: u64 = 1024 * 1024;

/// Where answers are.
pub(super) enum Source {
    Account { url: String, address: Address, is_tls: bool },
    Folder(PathBuf),
}

impl Source {
    pub(super) fn new(url: &str, reach: Reach) -> Result<Self, TargetError> {
        let wrong = |problem: String| TargetError::new("replies", problem);
        let expected = || wrong(format!("expected {EXAMPLE}"));
        match url.split_once("://") {
            Some((scheme @ ("imap" | "imaps"), _)) => {
                let is_tls = scheme == "imaps";
                let port = if is_tls { TLS_PORT } else { PORT };
                let address = Address::parse(url, port, EXAMPLE);
                let address = address.map_err(|it| wrong(it.problem))?;
                match (address.login.is_some(), &address.hosts[..]) {
                    (true, [_]) => Ok(Self::Account { url: url.to_owned(), address, is_tls }),
                    _ => Err(expected()),
                }
            }
            Some(("maildir", path)) if path.starts_with('/') => match reach {
                Reach::Any => Ok(Self::Folder(path.into())),
                Reach::Public => {
                    Err(wrong("this node reads no folders (--public-targets-only)".into()))
                }
            },
            _ => Err(expected()),
        }
    }

    /// Without the password.
    pub(super) fn shown(&self) -> String {
        match self {
            Self::Account { url, .. } => {
                Target { url: url.clone(), options: String::new() }.shown()
            }
            Self::Folder(path) => format!("maildir://{}", path.display()),
        }
    }
}

/// What became of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// It was an answer, and needn't be looked at again.
    Done,
    /// The event is on its way to people.
    Later,
    /// It is none.
    Other,
}

/// Reads the answers to one office's invitations, until it is dropped.
pub(crate) struct Replies {
    mail: Arc<Mail>,
    subscription: Arc<Subscription>,
    reports: mpsc::UnboundedSender<Report>,
    /// Messages that are no answers, by their names.
    others: BTreeSet<String>,
}

impl Replies {
    pub(crate) fn new(
        mail: Arc<Mail>,
        subscription: Arc<Subscription>,
        reports: mpsc::UnboundedSender<Report>,
    ) -> Self {
        Self { mail, subscription, reports, others: BTreeSet::new() }
    }

    pub(crate) async fn run(mut self) {
        let mail = Arc::clone(&self.mail);
        let Some(source) = &mail.source else { return };
        loop {
            let problem = match source {
                Source::Account { address, is_tls, .. } => {
                    mail.within(self.look_in_account(address, *is_tls)).await.err()
                }
                Source::Folder(path) => self.look_in_folder(path).await.err(),
            };
            mail.obstacle.set(&self.subscription.name, problem.map(|error| error.to_string()));
            tokio::time::sleep(Duration::from_secs(mail.options.look_every_s)).await;
        }
    }

    // ---- Maildir ----

    /// New messages stand in `new`; those that were read in `cur`, with an S after their names.
    async fn look_in_folder(&mut self, path: &Path) -> Result<(), DeliveryError> {
        let new = path.join("new");
        let failed = |path: &Path| {
            let path = path.to_owned();
            move |error: std::io::Error| MailError::Maildir { path, cause: Cause::of(&error) }
        };
        let files = fs::read_dir(&new).map_err(failed(&new))?;
        let mut files: Vec<PathBuf> = files.flatten().map(|it| it.path()).collect();
        files.sort();
        for file in files {
            let Some(name) = file.file_name().and_then(|it| it.to_str()) else { continue };
            if self.others.contains(name) {
                continue;
            }
            let mut message = Vec::new();
            let open = fs::File::open(&file).map_err(failed(&file))?;
            open.take(MESSAGE_BYTES_MAX).read_to_end(&mut message).map_err(failed(&file))?;
            match self.take(&message).await? {
                Fate::Done => {
                    let read = path.join("cur").join(format!("{name}:2,S"));
                    fs::rename(&file, &read).map_err(failed(&read))?;
                }
                Fate::Other => drop(self.others.insert(name.to_owned())),
                Fate::Later => {}
            }
        }
        Ok(())
    }

    // ---- IMAP ----

    async fn look_in_account(
        &mut self,
        address: &Address,
        is_tls: bool,
    ) -> Result<(), DeliveryError> {
        let mail = Arc::clone(&self.mail);
        let (host, port) = &address.hosts[0];
        let server = format!("{host}:{port}");
        let addresses = mail
            .reach
            .resolve(host, *port)
            .await
            .map_err(|error| DeliveryError::connect(&server, error))?;
        let is_here = addresses.iter().all(|it| it.ip().to_canonical().is_loopback());
        let stream = TcpStream::connect(&addresses[..])
            .await
            .map_err(|error| DeliveryError::connect(&server, error))?;
        if !is_tls {
            return match is_here {
                true => self.look_in(stream, address).await,
                false => Err(MailError::ImapWithoutTls(server).into()),
            };
        }
        let config = tls::config(mail.options.ca.as_deref())?;
        let name = ServerName::try_from(host.clone())
            .map_err(|error| DeliveryError::connect(&server, error))?;
        let stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await;
        self.look_in(stream.map_err(|error| DeliveryError::connect(&server, error))?, address).await
    }

    async fn look_in<S>(&mut self, stream: S, address: &Address) -> Result<(), DeliveryError>
    where
        S: AsyncRead + AsyncWrite + Unpin + std::fmt::Debug + Send,
    {
        let (user, password) = address.login.clone().unwrap_or_default();
        let mut client = Client::new(stream);
        client
            .read_response()
            .await
            .map_err(DeliveryError::transport)?
            .ok_or(MailError::NoGreeting)?;
        let mut session = client
            .login(user, password)
            .await
            .map_err(|(error, _)| DeliveryError::transport(error))?;
        let folder = if address.path.is_empty() { "INBOX" } else { &address.path };
        let validity = session
            .select(folder)
            .await
            .map_err(DeliveryError::transport)?
            .uid_validity
            .unwrap_or(0);
        let mut unread: Vec<u32> = session
            .uid_search("UNSEEN")
            .await
            .map_err(DeliveryError::transport)?
            .into_iter()
            .collect();
        unread.sort_unstable();
        for uid in unread {
            let name = format!("{validity} {uid}");
            if self.others.contains(&name) {
                continue;
            }
            let fate = match fetch(&mut session, uid).await.map_err(DeliveryError::transport)? {
                Some(message) => self.take(&message).await?,
                None => Fate::Other,
            };
            match fate {
                Fate::Done => {
                    let marked = session.uid_store(uid.to_string(), "+FLAGS.SILENT (\\Seen)").await;
                    marked
                        .map_err(DeliveryError::transport)?
                        .try_collect::<Vec<_>>()
                        .await
                        .map_err(DeliveryError::transport)?;
                }
                Fate::Other => drop(self.others.insert(name)),
                Fate::Later => {}
            }
        }
        drop(session.logout().await);
        Ok(())
    }

    // ---- Answers ----

    /// Takes over what a message says, if it is an answer.
    async fn take(&self, message: &[u8]) -> Result<Fate, DeliveryError> {
        let Some(reply) = reply_in(message) else { return Ok(Fate::Other) };
        let uid = reply.get("uid").and_then(Value::as_str).unwrap_or_default();
        let subscription = self.subscription.id;
        let (receipt, agreed) = self.mail.receipt(subscription, uid)?;
        let event = Reader(&*self.mail.disk).event(uid)?;
        let (Some(agreed), Some(before)) = (agreed, event.map(|it| it.event)) else {
            return Ok(Fate::Done);
        };
        let event = with_reply(&before, &reply, &receipt.to);
        // What is approved changes by no answer.
        if event == before || Policy::of(&before).is_some() {
            return Ok(Fate::Done);
        }
        let said = ImportEdit {
            subscription,
            uid: uid.to_owned(),
            event: Some(event),
            before: Some((before, agreed.heads)),
            calendar: None,
            receipt: agreed.receipt,
            owner: Default::default(),
        };
        match import(&self.reports, said).await {
            Ok(true) => Ok(Fate::Done),
            Ok(false) => Ok(Fate::Later),
            Err(Refusal::Permanent(error)) => {
                let (system, reason) = (&self.subscription.name, error.to_string());
                tracing::warn!(system, event = uid, reason, "an answer can't be taken over");
                Ok(Fate::Done)
            }
            Err(Refusal::Temporary(reason)) => Err(reason),
        }
    }
}

/// A message that isn't too long for an answer.
async fn fetch<S>(
    session: &mut Session<S>,
    uid: u32,
) -> Result<Option<Vec<u8>>, async_imap::error::Error>
where
    S: AsyncRead + AsyncWrite + Unpin + std::fmt::Debug + Send,
{
    let found = session.uid_fetch(uid.to_string(), "RFC822.SIZE").await?;
    let found: Vec<_> = found.try_collect().await?;
    if found.iter().any(|it| it.size.is_some_and(|it| u64::from(it) > MESSAGE_BYTES_MAX)) {
        return Ok(None);
    }
    let found = session.uid_fetch(uid.to_string(), "BODY.PEEK[]").await?;
    let found: Vec<_> = found.try_collect().await?;
    Ok(found.iter().find_map(|it| it.body()).map(<[u8]>::to_vec))
}

/// The event of which a message says who comes.
fn reply_in(message: &[u8]) -> Option<Object> {
    let message = MessageParser::default().parse(message)?;
    let texts = message.parts.iter().filter_map(|part| {
        let kind = part.content_type()?;
        let is_calendar = matches!(
            (kind.ctype(), kind.subtype()?),
            ("text" | "TEXT", "calendar" | "CALENDAR") | ("application", "ics")
        );
        match &part.body {
            PartType::Text(text) if is_calendar => Some(text.as_bytes()),
            PartType::Binary(bytes) | PartType::InlineBinary(bytes) if is_calendar => {
                Some(&**bytes)
            }
            _ => None,
        }
    });
    let is_reply = |text: &&[u8]| {
        let text = String::from_utf8_lossy(text);
        text.lines().any(|line| line.trim_end().eq_ignore_ascii_case("METHOD:REPLY"))
    };
    let found = texts.filter(is_reply).find_map(|text| ical::read(text).events.pop());
    found.map(|it| it.1)
}

/// The event with the participation statuses that a reply gives for invited addresses.
fn with_reply(before: &Object, reply: &Object, invited: &BTreeSet<String>) -> Object {
    let mut event = before.clone();
    for attendee in Participant::all(reply) {
        // Only who was asked has something to say, and only of himself.
        if let Some(address) = attendee.email().filter(|address| is_among(address, invited)) {
            note(&mut event, reply, &attendee, address);
        }
    }
    event
}

/// Parses a mail message and applies it to an event. Returns `None` if it is not an iMIP reply.
#[cfg(feature = "fuzzing")]
pub fn apply_mail_reply(
    event: &Object,
    message: &[u8],
    invited: &BTreeSet<String>,
) -> Option<Object> {
    Some(with_reply(event, &reply_in(message)?, invited))
}

fn is_among(address: &str, all: &BTreeSet<String>) -> bool {
    all.iter().any(|it| it.eq_ignore_ascii_case(address))
}

/// Writes into an event what somebody answered: of all of it, or of one occurrence.
fn note(event: &mut Object, reply: &Object, attendee: &Participant, address: &str) {
    // Copied as written, because `Response` does not keep unknown values.
    let status =
        reply.get("participants").and_then(|all| all[attendee.id()].get("participationStatus"));
    let Some(status) = status else { return };
    let known = Participant::all(event)
        .into_iter()
        .find(|known| known.email().is_some_and(|email| email.eq_ignore_ascii_case(address)));
    let id = known.as_ref().unwrap_or(attendee).id();
    let occurrence = reply.get("recurrenceId").and_then(Value::as_str);
    if known.is_none() {
        let mut new = json!({
            "@type": "Participant",
            "name": attendee.name(),
            "sendTo": { "imip": format!("mailto:{address}") },
            "roles": { "attendee": true },
        });
        if let Some(new) = new.as_object_mut() {
            new.retain(|_, value| !value.is_null());
        }
        set(event, &["participants", id], new);
    }
    match occurrence {
        None => set(event, &["participants", id, "participationStatus"], status.clone()),
        Some(occurrence) => {
            let occurrence = on_clock_of(event, reply, occurrence);
            let path = format!("participants/{id}/participationStatus");
            set(event, &["recurrenceOverrides", &occurrence, &path], status.clone());
        }
    }
}

fn set(object: &mut Object, path: &[&str], value: Value) {
    match path {
        [] => {}
        [name] => drop(object.insert((*name).to_owned(), value)),
        [name, rest @ ..] => {
            let inner = object.entry((*name).to_owned()).or_insert_with(|| json!({}));
            if let Some(inner) = inner.as_object_mut() {
                set(inner, rest, value);
            }
        }
    }
}

/// Which occurrence is meant: people answer by the clock of their own time zone.
fn on_clock_of(event: &Object, reply: &Object, occurrence: &str) -> String {
    let zone = |it: &Object| Zone::iana(Schedule::of(it).time_zone()?);
    let moved = || {
        let at: DateTime = occurrence.parse().ok()?;
        let local = zone(event)?.to_local(zone(reply)?.to_timestamp(at)?);
        Some(local.strftime("%Y-%m-%dT%H:%M:%S").to_string())
    };
    moved().unwrap_or_else(|| occurrence.to_owned())
}
