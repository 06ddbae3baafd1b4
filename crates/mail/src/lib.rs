//! Sends events as calendar invitations by mail (iMIP, RFC 6047), and reads the replies.
//!
//! `audience` finds the recipients, `plan` the messages that are due, and `invitation` writes
//! them. `replies` polls a mailbox, and `rsvp` applies the replies in it. `proposal` passes on
//! what only the organizer can answer. This file runs a delivery's steps, and `smtp` submits each message.
//!
//! An event's `SentMail` records who has had which version, so that only changes are mailed. This crate also mails user
//! notices to this office's own people, about a decision or a duty that awaits them.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod audience;
mod content;
mod invitation;
mod login;
mod maildir;
mod options;
mod outlook;
mod plan;
mod proposal;
mod receipt;
mod replies;
mod rsvp;
mod smtp;
#[cfg(feature = "testing")]
mod testing;
mod unmailed;
mod unsent_notices;

use std::sync::Arc;
use std::time::Duration;

use fasti_base::disk::Disk;
use fasti_model::systems::{Agreed, Attempt, Delivery, SubscriptionId, Target, mailed};
use fasti_outbound::address::Address;
use fasti_outbound::error::DeliveryError;
use fasti_outbound::http::Http;
use fasti_outbound::import::ImportProblem;
use fasti_outbound::oauth::{RefreshTokens, Service, Tokens};
use fasti_outbound::outcome::Confirmation;
use fasti_outbound::reach::Reach;
use fasti_outbound::report::Report;
use fasti_outbound::target::example::MAIL as EXAMPLE;
use fasti_outbound::target::{TargetError, parse_options};
use fasti_outbox::Mailing;
use fasti_proxy::Proxy;
use jiff::Timestamp;
use lettre::message::Mailbox;
use lettre::transport::smtp::client::TlsParameters;
use serde_json::{Value, json};
use tokio::sync::{Semaphore, mpsc};

use self::audience::Addressees;
use self::invitation::Invitation;
use self::login::Login;
use self::options::{Options, mailboxes};
use self::plan::{MailPlan, Method};
use self::receipt::SentMail;
pub use self::replies::Replies;
#[cfg(feature = "fuzzing")]
pub use self::rsvp::apply_mail_reply;
use self::smtp::{Refused, Submission, check_deferred, rejected, tls_parameters};
use self::unmailed::Unmailed;
use self::unsent_notices::UnsentNotices;

/// The ports for submission (RFC 8314).
const PORT: u16 = 587;
const TLS_PORT: u16 = 465;
/// Every server must accept this many recipients for one message (RFC 5321, 4.5.3.1.8).
const RECIPIENTS_MAX: usize = 100;
/// One subscription's mail server and settings.
pub struct Mail {
    host: String,
    port: u16,
    /// Whether TLS starts with the first byte. Otherwise it is requested with STARTTLS.
    is_tls: bool,
    login: Option<Login>,
    from: Mailbox,
    /// The recipients of every event. If empty, each event goes to its own attendees.
    to: Vec<Mailbox>,
    /// The recipients of notices about pending decisions.
    notices: Vec<Mailbox>,
    /// The mailbox that is polled for replies.
    source: Option<replies::ReplySource>,
    options: Options,
    tls: TlsParameters,
    reach: Reach,
    timeout: Duration,
    disk: Arc<dyn Disk>,
    /// Why replies cannot be read.
    import_problem: ImportProblem,
    /// Warnings about guests who get no updates.
    unmailed: Unmailed,
    unsent_notices: UnsentNotices,
    connections: Semaphore,
}

impl Mail {
    /// Validates the target, without contacting it.
    pub fn new(
        target: &Target,
        reach: Reach,
        proxy: &Proxy,
        disk: Arc<dyn Disk>,
        refresh_tokens: &RefreshTokens,
    ) -> Result<Self, TargetError> {
        let options: Options = parse_options(target)?;
        let timeout = options.timeout_s.checked()?;
        options.check_ranges()?;

        let is_tls = target.scheme() == "smtps";
        let port = if is_tls { TLS_PORT } else { PORT };
        let address = Address::parse(&target.url, port, EXAMPLE)?;
        let (host, port) = address.host()?;
        if !address.path.is_empty() {
            return Err(TargetError::url(format!(
                "expected nothing after the host, as in {EXAMPLE}"
            )));
        }

        let from = options.sender(&address)?;
        let to = mailboxes(options.to.as_deref(), "to")?;
        let notices = mailboxes(options.notices.as_deref(), "notices")?;

        let tokens = options.oauth.as_ref().map(|credentials| {
            let http = Arc::new(Http::with_proxy(reach, proxy, options.ca.as_deref(), timeout)?);
            Tokens::new(credentials, Service::Mail, http, refresh_tokens).map(Arc::new)
        });
        let tokens = tokens.transpose()?;
        let login = Login::of(&address, tokens.as_ref());
        let source = options.replies.as_deref();
        let source =
            source.map(|url| replies::ReplySource::new(url, reach, tokens.as_ref())).transpose()?;
        let mut logins = login.iter().chain(source.as_ref().and_then(replies::ReplySource::login));
        if tokens.is_some() && !logins.any(Login::uses_oauth) {
            let problem = "expected a URL with a user and no password, such as smtp://calendar%40example.org@smtp.office365.com";
            return Err(TargetError::new("oauth", problem));
        }

        Ok(Self {
            tls: tls_parameters(&host, options.ca.as_deref())?,
            login,
            host,
            port,
            is_tls,
            from,
            to,
            notices,
            source,
            connections: Semaphore::new(options.connections),
            options,
            reach,
            timeout,
            disk,
            import_problem: ImportProblem::default(),
            unmailed: Unmailed::default(),
            unsent_notices: UnsentNotices::default(),
        })
    }

    /// The options, without passwords.
    pub fn shown(&self) -> Value {
        let mut shown = json!(self.options);
        shown["from"] = json!(self.from.to_string());
        shown["replies"] = json!(self.source.as_ref().map(replies::ReplySource::shown));
        shown
    }

    /// Why replies cannot be read, notices fail, or guests get no updates.
    pub fn problem(&self) -> Option<String> {
        self.import_problem
            .get()
            .or_else(|| self.unsent_notices.warning())
            .or_else(|| self.unmailed.warning())
    }

    /// Whether this subscription sends notices about pending decisions.
    pub fn notifies_of_decisions(&self) -> bool {
        !self.notices.is_empty()
    }

    /// Whether this subscription mails users their duties.
    pub fn notifies_users(&self) -> bool {
        self.options.duties
    }

    /// Whether its notices are a daily digest.
    pub fn notifies_daily(&self) -> bool {
        self.options.daily
    }

    /// Sends a notice to an address, or else to the recipients in `notices`.
    pub async fn notify(
        &self,
        address: Option<&str>,
        subject: &str,
        text: String,
    ) -> Result<(), DeliveryError> {
        let result = async {
            let to = match address {
                Some(address) => vec![address.parse::<Mailbox>().map_err(DeliveryError::request)?],
                None => self.notices.clone(),
            };
            self.send_notice(to, None, subject, text).await
        };
        let result = result.await;
        self.unsent_notices.note(address.unwrap_or("the `notices` recipients"), &result);
        result
    }

    async fn send_notice(
        &self,
        to: Vec<Mailbox>,
        reply_to: Option<Mailbox>,
        subject: &str,
        text: String,
    ) -> Result<(), DeliveryError> {
        let message = invitation::notice(&self.from, &to, reply_to, subject, text)?;
        let mut sent = Submission::default();
        self.send(&message, to, &mut sent).await?;
        if sent.accepted.is_empty() {
            check_deferred(sent.deferred)?;
            return Err(rejected(sent.rejected));
        }
        // A retry would repeat the notice for everyone else.
        if let Err(problem) = check_deferred(sent.deferred) {
            tracing::warn!(%problem, "some recipients did not get a notice");
        }
        Ok(())
    }

    /// Sends the messages that are due for an event.
    pub async fn deliver(
        &self,
        attempt: &Attempt,
        reports: &mpsc::UnboundedSender<Report>,
    ) -> Result<Confirmation, DeliveryError> {
        let uid = &attempt.delivery.uid;
        let (mut receipt, _) = self.receipt(attempt.subscription.id, uid)?;
        // An interrupted attempt has saved a receipt of its own.
        let mailing = Mailing::read(&*self.disk, attempt.subscription.id, uid)?;
        let incomplete = mailing.receipt.as_deref().map(SentMail::decode);
        // An older release may have completed the delivery since.
        if let Some(mut later) = incomplete.filter(|later| later.stamp >= receipt.stamp) {
            later.replies = receipt.replies;
            receipt = later;
        }
        self.unmailed.note(attempt, &receipt);

        let mut is_skipped = true;
        if let Some(plan) = self.plan(&attempt.delivery, &receipt) {
            is_skipped =
                !self.send_plan(plan, attempt, mailing.replay, &mut receipt, reports).await?;
        }
        Ok(Confirmation { receipt: receipt.encode(), is_skipped, ..Confirmation::default() })
    }

    /// Sends a plan's messages, and returns whether any guest has had mail about the event's current state.
    /// `replay` is the version from which an operator has asked for the event to be sent again.
    async fn send_plan(
        &self,
        mut plan: MailPlan<'_>,
        attempt: &Attempt,
        replay: Option<u64>,
        receipt: &mut SentMail,
        reports: &mpsc::UnboundedSender<Report>,
    ) -> Result<bool, DeliveryError> {
        plan.receipts_since = fasti_outbox::receipts_since(&*self.disk, attempt.subscription.id)?;
        plan.subscribed_at = Some(attempt.subscription.created);
        if let Some(version) = replay
            && version <= attempt.delivery.version
        {
            plan.replay(receipt, version);
        }

        // The node may stop at any point after the server has a message.
        if let Some(uncertain) = plan.uncertain_receipt(receipt, self.names_organizer()) {
            uncertain.save(attempt, reports).await?;
        }
        if let Err(error) = self.send_due(attempt, &plan, receipt).await {
            receipt.save(attempt, reports).await?;
            return Err(error);
        }
        plan.complete(receipt);

        Ok(if plan.is_canceled() {
            receipt.canceled_at.is_some()
        } else {
            receipt.has_recipients()
        })
    }

    /// The calendar part of a delivery's first message, if it has one. Earlier messages are ignored.
    pub fn preview(&self, delivery: &Delivery) -> Option<String> {
        let plan = self.plan(delivery, &SentMail::default())?;
        let (message, receipt) = plan.preview(self.names_organizer())?;
        Some(
            Invitation { plan: &plan, message: &message, receipt: &receipt, from: &self.from }
                .calendar(),
        )
    }

    fn plan<'a>(&self, delivery: &'a Delivery, receipt: &SentMail) -> Option<MailPlan<'a>> {
        let audience = match self.to.is_empty() {
            true => Addressees::attendees(&delivery.event, &self.from),
            false => Addressees::list(&delivery.event, &self.from, &self.to),
        };
        let mut plan = MailPlan::new(delivery, audience, receipt, now())?;

        let former = delivery.event.get(mailed::FORMER).and_then(Value::as_object);
        let former = former.filter(|event| self.to.is_empty() && !plan::is_over(event, plan.now));
        plan.former_audience = former.map(|event| Addressees::attendees(event, &self.from));
        Some(plan)
    }

    /// Apps reply to the organizer, so the sender must take that role if its mailbox is polled.
    fn names_organizer(&self) -> bool {
        self.source.is_none()
    }

    /// Sends the messages that are due. After an error, the receipt covers those that were sent.
    async fn send_due(
        &self,
        attempt: &Attempt,
        plan: &MailPlan<'_>,
        receipt: &mut SentMail,
    ) -> Result<(), DeliveryError> {
        // `next` has the new `SEQUENCE`. It replaces `receipt` once a message with it may have gone out, or all is done.
        let mut next = receipt.clone();
        let mut has_invited = false;
        let mut refused = Refused::new();
        let mut deferred = Refused::new();
        for mut message in plan.messages(&mut next, self.names_organizer()) {
            let text =
                Invitation { plan, message: &message, receipt: &next, from: &self.from }.write()?;
            // Each recipient gets the messages in order.
            message.to.retain(|to| !deferred.contains_key(&to.email.to_string()));
            let mut sent = Submission::default();
            let result = self.send(&text, message.to.clone(), &mut sent).await;

            // Record the outcome, also after an error.
            message.to.retain(|to| {
                let address = to.email.to_string();
                sent.accepted.contains(&address) || sent.rejected.contains_key(&address)
            });
            message.record(&mut next, |address| sent.rejected.contains_key(address));
            message.record_uncertain(&mut next, &sent.uncertain);
            if !sent.accepted.is_empty() || !sent.uncertain.is_empty() {
                has_invited |= message.method == Method::Request;
                receipt.clone_from(&next);
            }
            result?;

            deferred.extend(sent.deferred);
            // A mailbox that no longer exists needs no cancellation.
            if message.method == Method::Request {
                refused.extend(sent.rejected);
            }
        }

        let system = &attempt.subscription.name;
        let event = &attempt.delivery.uid;
        if !refused.is_empty() {
            // One wrong address must not fail the delivery for the other guests.
            if !next.has_recipients() && deferred.is_empty() {
                return Err(rejected(refused));
            }
            let problem = rejected(refused).to_string();
            tracing::warn!(system, event, problem, "some recipients were not invited");
        }
        if has_invited && !outlook::supports_rules(&attempt.delivery.event) {
            tracing::warn!(
                system,
                event,
                "Outlook cannot import this invitation's recurrence rule"
            );
        }
        check_deferred(deferred)?;
        *receipt = next;
        Ok(())
    }

    /// The event's receipt at its last confirmed delivery, and the stored record that it comes from.
    fn receipt(
        &self,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<(SentMail, Option<Agreed>), DeliveryError> {
        let agreed = fasti_outbox::agreed(&*self.disk, id, uid)?;
        let receipt = agreed.as_ref().map(|agreed| SentMail::decode(&agreed.receipt));
        Ok((receipt.unwrap_or_default(), agreed))
    }
}

/// The time that decides whether an event is over.
fn now() -> Timestamp {
    #[cfg(feature = "testing")]
    if let Some(now) = fasti_outbound::testing::now() {
        return now;
    }
    Timestamp::now()
}
