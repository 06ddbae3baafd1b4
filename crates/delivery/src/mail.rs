//! Mailboxes, of people and of rooms: an event is an invitation that every calendar program understands (iTIP in iMIP, RFC
//! 5546 and 6047). Each state is one message, and what nobody would see a difference in is none. What people answer is
//! read by [`replies`], and becomes an edit of this office.

mod invitation;
mod replies;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use fasti_calendar::Kind;
use fasti_core::Disk;
use fasti_core::outbox::{self, Attempt, Delivery, DeliveryState, SubscriptionId, Target};
use jiff::Timestamp;
use lettre::message::{Mailbox, Mailboxes};
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{
    AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters,
};
use lettre::transport::smtp::commands::{Data, Mail as MailFrom, Rcpt, Rset};
use lettre::transport::smtp::extension::ClientId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use self::invitation::{Invitation, Method};
pub(crate) use self::replies::Replies;
#[cfg(feature = "fuzzing")]
pub use self::replies::apply_mail_reply;
use crate::address::Address;
use crate::error::{Cause, DeliveryError, MailError};
use crate::import::Obstacle;
use crate::outcome::Confirmation;
use crate::reach::Reach;
use crate::target::{TIMEOUT_S, TargetError, timeout};
use crate::tls;

pub(crate) const EXAMPLE: &str = "smtps://name:password@mail.example.org";

/// The ports for submission (RFC 8314).
const PORT: u16 = 587;
const TLS_PORT: u16 = 465;
/// As many as servers take at once (RFC 5321, 4.5.3.1.8).
const RECIPIENTS_MAX: usize = 100;
const LOOK_EVERY_S_MAX: u64 = 3600;

/// Who is written to, as the subscription says it.
#[derive(Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    /// How long to wait for an answer.
    timeout_s: u64,
    /// Authorities to trust instead of the system's: certificates in PEM.
    ca: Option<String>,
    /// Whom invitations come from, and answers go to.
    from: Option<String>,
    /// Who is invited to every event; without it, those who take part in each.
    to: Option<String>,
    /// Where answers are: an account (IMAP) or a folder (maildir).
    replies: Option<String>,
    /// How often to look for them.
    look_every_s: u64,
    /// Who is told what waits for a decision at this office.
    notices: Option<String>,
    /// Whether they are told once a day, and not at once.
    daily: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            timeout_s: TIMEOUT_S,
            ca: None,
            from: None,
            to: None,
            replies: None,
            look_every_s: 60,
            notices: None,
            daily: false,
        }
    }
}

pub(crate) struct Mail {
    host: String,
    port: u16,
    /// From the first byte on; else it is asked for (STARTTLS).
    is_tls: bool,
    login: Option<Credentials>,
    from: Mailbox,
    to: Vec<Mailbox>,
    notices: Vec<Mailbox>,
    source: Option<replies::Source>,
    options: Options,
    tls: TlsParameters,
    reach: Reach,
    timeout: Duration,
    disk: Arc<dyn Disk>,
    /// Why answers can't be read.
    obstacle: Obstacle,
}

/// What is kept of an event that people were told of.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Receipt {
    /// SEQUENCE of the last message.
    sequence: i64,
    /// Who has been invited, and not uninvited.
    to: BTreeSet<String>,
    /// Of what they were told.
    digest: String,
}

/// Addresses, and what the server says of each.
type Refused = BTreeMap<String, Cause>;

impl Mail {
    pub(crate) fn new(
        target: &Target,
        reach: Reach,
        disk: Arc<dyn Disk>,
    ) -> Result<Self, TargetError> {
        let options: Options = serde_json::from_str(&target.options)
            .map_err(|error| TargetError::new("options", error.to_string()))?;
        let timeout = timeout(options.timeout_s)?;
        if !(1..=LOOK_EVERY_S_MAX).contains(&options.look_every_s) {
            let problem = format!("expected 1 to {LOOK_EVERY_S_MAX} seconds");
            return Err(TargetError::new("look_every_s", problem));
        }
        let is_tls = target.scheme() == "smtps";
        let port = if is_tls { TLS_PORT } else { PORT };
        let address = Address::parse(&target.url, port, EXAMPLE)?;
        let (host, port) = address.host()?;
        if !address.path.is_empty() {
            return Err(TargetError::url(format!("expected nothing after the host, as {EXAMPLE}")));
        }
        let user = address.login.as_ref().map(|it| it.0.clone()).filter(|it| it.contains('@'));
        let from = options.from.clone().or(user).ok_or_else(|| {
            let problem =
                "expected whom invitations come from, as \"Denver <calendar@denver.example.org>\"";
            TargetError::new("from", problem)
        })?;
        let from = from
            .parse()
            .map_err(|_| TargetError::new("from", format!("{from:?} is no mail address")))?;
        let to = mailboxes(options.to.as_deref(), "to")?;
        let notices = mailboxes(options.notices.as_deref(), "notices")?;
        let source = options.replies.as_deref();
        let source = source.map(|it| replies::Source::new(it, reach)).transpose()?;
        Ok(Self {
            tls: trusted(&host, options.ca.as_deref())?,
            login: address.login.map(|(user, password)| Credentials::new(user, password)),
            host,
            port,
            is_tls,
            from,
            to,
            notices,
            source,
            options,
            reach,
            timeout,
            disk,
            obstacle: Obstacle::default(),
        })
    }

    pub(crate) fn shown(&self) -> Value {
        let Options { timeout_s, ca, from: _, to, replies: _, look_every_s, notices, daily } =
            &self.options;
        let replies = self.source.as_ref().map(replies::Source::shown);
        json!({
            "timeout_s": timeout_s,
            "ca": ca,
            "from": self.from.to_string(),
            "to": to,
            "replies": replies,
            "look_every_s": look_every_s,
            "notices": notices,
            "daily": daily,
        })
    }

    /// Why answers can't be read.
    pub(crate) fn problem(&self) -> Option<String> {
        self.obstacle.get()
    }

    /// Whether the server takes mail from us for all who are always invited. Nothing is sent.
    pub(crate) async fn test(&self) -> Result<String, DeliveryError> {
        self.within(async {
            let mut server = self.connect().await?;
            let refused = self.address(&mut server, &self.to).await?;
            server.command(Rset).await.map_err(DeliveryError::transport)?;
            drop(server.quit().await);
            match refused.is_empty() {
                true => Ok(format!("{} takes mail from {}", self.host, self.from.email)),
                false => Err(rejected(refused)),
            }
        })
        .await
    }

    /// Whether people are told here what waits for a decision.
    pub(crate) fn tells_of_decisions(&self) -> bool {
        !self.notices.is_empty()
    }

    pub(crate) fn tells_daily(&self) -> bool {
        self.options.daily
    }

    /// Tells those people something that is about no event alone.
    pub(crate) async fn notify(&self, subject: &str, text: String) -> Result<(), DeliveryError> {
        let message = invitation::notice(&self.from, &self.notices, subject, text)?;
        let refused = self.send(message, &self.notices).await?;
        match refused.len() == self.notices.len() {
            true => Err(rejected(refused)),
            false => Ok(()),
        }
    }

    pub(crate) async fn deliver(&self, attempt: &Attempt) -> Result<Confirmation, DeliveryError> {
        let receipt = self.tell(attempt).await?;
        if receipt == Receipt::default() {
            return Ok(Confirmation::default());
        }
        Ok(Confirmation {
            applied: None,
            receipt: serde_json::to_vec(&receipt).unwrap_or_default(),
        })
    }

    /// The calendar part of a delivery's message. It ignores earlier messages, which decide who gets a cancellation.
    pub(crate) fn preview(&self, delivery: &Delivery) -> String {
        let is_canceled = delivery.state == DeliveryState::Cancelled;
        let method = if is_canceled { Method::Cancel } else { Method::Request };
        let (to, now) = (self.recipients(delivery), Timestamp::now());
        let sequence = invitation::sequence(Receipt::default().sequence, now);
        Invitation { method, from: &self.from, to: &to, sequence, now }.calendar(delivery)
    }

    /// The configured recipients, or else the event's participants.
    fn recipients(&self, delivery: &Delivery) -> Vec<Mailbox> {
        match self.to.is_empty() {
            true => invitation::participants(&delivery.event, &self.from),
            false => self.to.clone(),
        }
    }

    async fn tell(&self, attempt: &Attempt) -> Result<Receipt, DeliveryError> {
        let delivery = &attempt.delivery;
        let receipt = self.receipt(attempt.subscription.id, &delivery.uid)?.0;
        let is_cancelled = delivery.state == DeliveryState::Cancelled;
        // It comes again once that is known: nobody shall be invited to a room that is another's.
        if delivery.awaits_booking || Kind::of(&delivery.event) == Kind::Journal {
            return Ok(receipt);
        }
        let now = Timestamp::now();
        let sequence = invitation::sequence(receipt.sequence, now);
        let invite = |method, to| Invitation { method, from: &self.from, to, sequence, now };
        let to = if is_cancelled { Vec::new() } else { self.recipients(delivery) };
        let is_in = |all: &[Mailbox], it: &String| all.iter().any(|to| to.email.to_string() == *it);
        let gone = receipt.to.iter().filter(|it| !is_in(&to, it));
        let gone: Vec<Mailbox> = gone.filter_map(|it| it.parse().ok()).collect();
        let digest = invitation::digest(delivery, &to);
        let is_new = !to.is_empty() && digest != receipt.digest;
        // Nobody needs to hear of what is over.
        if gone.is_empty() && !is_new || invitation::is_over(&delivery.event, now) {
            return Ok(receipt);
        }
        if !gone.is_empty() {
            // Whoever has no mailbox any more needs no message.
            self.send(invite(Method::Cancel, &gone).write(delivery)?, &gone).await?;
        }
        let mut refused = BTreeMap::new();
        if is_new {
            refused = self.send(invite(Method::Request, &to).write(delivery)?, &to).await?;
        }

        if is_new && refused.len() == to.len() {
            return Err(rejected(refused));
        }
        if !refused.is_empty() {
            let problem = rejected(refused.clone()).to_string();
            let (system, event) = (&attempt.subscription.name, &delivery.uid);
            tracing::warn!(system, event, problem, "not everybody is invited");
        }
        let to = to.iter().map(|it| it.email.to_string());
        let to = to.filter(|it| !refused.contains_key(it)).collect();
        Ok(Receipt { sequence, to, digest })
    }

    /// What people were told of an event, and what had changed it by then.
    fn receipt(
        &self,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<(Receipt, Option<outbox::Agreed>), DeliveryError> {
        let agreed = outbox::agreed(&*self.disk, id, uid)?;
        let receipt = agreed.as_ref().and_then(|it| serde_json::from_slice(&it.receipt).ok());
        Ok((receipt.unwrap_or_default(), agreed))
    }

    /// Sends one message to all of them; gives whom the server refuses for good, and why.
    async fn send(&self, message: Vec<u8>, to: &[Mailbox]) -> Result<Refused, DeliveryError> {
        self.within(async {
            let mut server = self.connect().await?;
            let refused = self.address(&mut server, to).await?;
            if refused.len() == to.len() {
                return Ok(refused);
            }
            server.command(Data).await.map_err(DeliveryError::transport)?;
            server.message(&message).await.map_err(DeliveryError::transport)?;
            // It has it, whatever becomes of the connection.
            drop(server.quit().await);
            Ok(refused)
        })
        .await
    }

    async fn connect(&self) -> Result<AsyncSmtpConnection, DeliveryError> {
        let there = format!("{}:{}", self.host, self.port);
        let addresses = self.reach.resolve(&self.host, self.port).await;
        let addresses = addresses.map_err(|error| DeliveryError::connect(&there, error))?;
        let is_here = addresses.iter().all(|it| it.ip().to_canonical().is_loopback());
        let name = ClientId::Domain(self.from.email.domain().to_owned());
        let tls = self.is_tls.then(|| self.tls.clone());
        let server = AsyncSmtpConnection::connect_tokio1(
            &addresses[..],
            Some(self.timeout),
            &name,
            tls,
            None::<IpAddr>,
        );
        let mut server = server.await.map_err(|error| DeliveryError::connect(&there, error))?;
        if server.can_starttls() {
            server.starttls(self.tls.clone(), &name).await.map_err(DeliveryError::transport)?;
        }
        if !server.is_encrypted() && !is_here {
            return Err(MailError::SmtpWithoutTls(there).into());
        }
        if let Some(login) = &self.login {
            server.auth(DEFAULT_MECHANISMS, login).await.map_err(DeliveryError::transport)?;
        }
        Ok(server)
    }

    /// Says from whom and to whom; gives whom the server refuses for good, and why.
    async fn address(
        &self,
        server: &mut AsyncSmtpConnection,
        to: &[Mailbox],
    ) -> Result<Refused, DeliveryError> {
        let from = MailFrom::new(Some(self.from.email.clone()), Vec::new());
        server.command(from).await.map_err(DeliveryError::transport)?;
        let mut refused = BTreeMap::new();
        for to in to {
            match server.command(Rcpt::new(to.email.clone(), Vec::new())).await {
                Ok(_) => {}
                Err(error) if error.is_permanent() => {
                    refused.insert(to.email.to_string(), Cause::of(&error));
                }
                Err(error) => {
                    let (address, cause) = (to.email.to_string(), Cause::of(&error));
                    return Err(MailError::RecipientDeferred { address, cause }.into());
                }
            }
        }
        Ok(refused)
    }

    async fn within<T>(
        &self,
        work: impl Future<Output = Result<T, DeliveryError>>,
    ) -> Result<T, DeliveryError> {
        let late =
            |_| Err(MailError::Timeout { host: self.host.clone(), timeout: self.timeout }.into());
        tokio::time::timeout(self.timeout, work).await.unwrap_or_else(late)
    }
}

/// Addresses with commas between them.
fn mailboxes(all: Option<&str>, field: &str) -> Result<Vec<Mailbox>, TargetError> {
    let Some(all) = all else { return Ok(Vec::new()) };
    let found: Vec<Mailbox> = match all.parse::<Mailboxes>() {
        Ok(found) => found.into_iter().collect(),
        Err(_) => {
            let problem = format!("expected mail addresses with commas between them, not {all:?}");
            return Err(TargetError::new(field, problem));
        }
    };
    if found.len() > RECIPIENTS_MAX {
        let problem = format!("expected {RECIPIENTS_MAX} addresses at most: write to a list");
        return Err(TargetError::new(field, problem));
    }
    Ok(found)
}

fn rejected(refused: Refused) -> DeliveryError {
    MailError::RecipientsRejected(refused.into_iter().collect()).into()
}

/// Whose certificates are good for a server.
fn trusted(host: &str, ca: Option<&str>) -> Result<TlsParameters, TargetError> {
    let mut trusted = TlsParameters::builder(host.to_owned());
    if let Some(pem) = ca {
        // Says what is wrong with it.
        tls::config(Some(pem))?;
        let authorities = Certificate::from_pem(pem.as_bytes())
            .map_err(|error| TargetError::new("ca", error.to_string()))?;
        trusted =
            trusted.certificate_store(CertificateStore::None).add_root_certificate(authorities);
    }
    trusted.build().map_err(|error| TargetError::url(error.to_string()))
}
