//! Polls a mailbox for replies to invitations.
//!
//! People may read the mailbox too, so recent messages count even if they are already read.
//! Replies that were applied or passed on are marked as read, and other messages are left alone.
//!
//! [`Replies::examine`] handles each message, from a Maildir or from [`imap`]. It checks the sender against the event's
//! `SentMail`, which records who was invited, and passes the changed participation status to the core as an edit.
//!
//! A missing receipt does not mean that no invitation was sent. A meeting that is older than the subscription's receipts may have
//! had mail from a replaced subscription, or before a restore. The meeting itself then shows who was invited, and to which times.

mod imap;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use fasti_calendar::Object;
use fasti_events::policy_terms::Policy;
use fasti_model::command::{EarlierInvitation, EarlierMeeting, ImportEdit};
use fasti_model::systems::{Subscription, Target};
use fasti_outbound::address::Address;
use fasti_outbound::error::{DeliveryError, MailError};
use fasti_outbound::file_access::FileAccess;
use fasti_outbound::import::{Refusal, ask, import};
use fasti_outbound::oauth::Tokens;
use fasti_outbound::reach::Reach;
use fasti_outbound::report::Report;
use fasti_outbound::target::TargetError;
use fasti_query::Reader;
use tokio::sync::mpsc;

use super::login::Login;
use super::receipt::SentMail;
use super::rsvp::{Context, Reply, ReplyMethod, Unrecorded};
use super::{Mail, maildir, proposal};

const EXAMPLE: &str = "imaps://name:password@mail.example.org or maildir:///var/mail/calendar";
const PORT: u16 = 143;
const TLS_PORT: u16 = 993;
/// No reply is this large.
const MESSAGE_BYTES_MAX: u64 = 1024 * 1024;
/// How long after their arrival read messages are examined.
const READ_MESSAGES_AGE_MAX: Duration = Duration::from_secs(14 * 86_400);

/// The mailbox with the replies: an IMAP account or a Maildir.
pub(super) enum ReplySource {
    Account { url: String, address: Address, is_tls: bool, login: Login },
    Folder(PathBuf),
}

impl ReplySource {
    pub(super) fn new(
        url: &str,
        reach: Reach,
        tokens: Option<&Arc<Tokens>>,
    ) -> Result<Self, TargetError> {
        let invalid = |problem: String| TargetError::new("replies", problem);
        let expected = || invalid(format!("expected {EXAMPLE}"));
        match url.split_once("://") {
            Some((scheme @ ("imap" | "imaps"), _)) => {
                let is_tls = scheme == "imaps";
                let port = if is_tls { TLS_PORT } else { PORT };
                let address = Address::parse(url, port, EXAMPLE);
                let address = address.map_err(|error| invalid(error.problem))?;
                match (Login::of(&address, tokens), &address.hosts[..]) {
                    (Some(login), [_]) => {
                        Ok(Self::Account { url: url.to_owned(), address, is_tls, login })
                    }
                    _ => Err(expected()),
                }
            }
            Some(("maildir", path)) if path.starts_with('/') => match reach {
                Reach::Any => Ok(Self::Folder(path.into())),
                Reach::Public => Err(invalid(
                    "this node does not read directories (--public-targets-only)".into(),
                )),
            },
            _ => Err(expected()),
        }
    }

    pub(super) fn login(&self) -> Option<&Login> {
        match self {
            Self::Account { login, .. } => Some(login),
            Self::Folder(_) => None,
        }
    }

    /// Without the password.
    pub(super) fn shown(&self) -> String {
        match self {
            Self::Account { url, .. } => Target { url: url.clone(), options: "{}".into() }.shown(),
            Self::Folder(path) => format!("maildir://{}", path.display()),
        }
    }
}

/// The result of examining a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    /// It was a reply, and is marked as read.
    Done,
    /// The next poll examines it again, as when the event's own mail is still being sent.
    Later,
    /// It is not a reply from a guest.
    Other,
}

/// Reads the replies to one subscription's invitations, until it is dropped.
pub struct Replies {
    mail: Arc<Mail>,
    subscription: Arc<Subscription>,
    reports: mpsc::UnboundedSender<Report>,
    /// The names of the messages that need no further look, among those of the last poll.
    examined: BTreeSet<String>,
    files: FileAccess,
}

impl Replies {
    /// Creates the task for a subscription's mailbox. It passes replies to the core through `reports`.
    pub fn new(
        mail: Arc<Mail>,
        subscription: Arc<Subscription>,
        reports: mpsc::UnboundedSender<Report>,
    ) -> Self {
        let files = FileAccess::new(mail.timeout);
        Self { mail, subscription, reports, examined: BTreeSet::new(), files }
    }

    /// Polls the mailbox until the task is aborted.
    pub async fn run(mut self) {
        let mail = Arc::clone(&self.mail);
        let Some(source) = &mail.source else { return };
        loop {
            let problem = match source {
                ReplySource::Account { address, is_tls, login, .. } => {
                    mail.within(self.poll_account(address, *is_tls, login)).await.err()
                }
                ReplySource::Folder(path) => self.poll_folder(path).await.err(),
            };
            mail.import_problem
                .set(&self.subscription.name, problem.map(|error| error.to_string()));
            tokio::time::sleep(Duration::from_secs(mail.options.look_every_s)).await;
        }
    }

    async fn poll_folder(&mut self, path: &Path) -> Result<(), DeliveryError> {
        let root = path.to_owned();
        let messages = self.files.run(move || maildir::list(&root, READ_MESSAGES_AGE_MAX)).await?;
        self.examined.retain(|name| messages.contains_key(name));
        for (name, maildir::Message { file, is_read }) in messages {
            if self.examined.contains(&name) {
                continue;
            }
            let source = file.clone();
            let message = self.files.run(move || maildir::read(&source, MESSAGE_BYTES_MAX)).await?;
            let Some(message) = message else { continue };
            match self.examine(&message, is_read).await? {
                Outcome::Later => continue,
                Outcome::Done if !is_read => {
                    let root = path.to_owned();
                    let name = name.clone();
                    self.files.run(move || maildir::mark_read(&root, &name, &file)).await?;
                }
                Outcome::Done | Outcome::Other => {}
            }
            self.examined.insert(name);
        }
        Ok(())
    }

    /// Applies a message if it is a reply, or passes it on if it is another request from a guest.
    async fn examine(&self, message: &[u8], is_read: bool) -> Result<Outcome, DeliveryError> {
        let Some(reply) = Reply::parse(message) else { return Ok(Outcome::Other) };
        let uid = reply.uid.as_str();
        let subscription = self.subscription.id;
        if reply.is_forged {
            let system = &self.subscription.name;
            tracing::warn!(system, event = uid, "ignored a reply that failed its DMARC check");
            return Ok(Outcome::Other);
        }

        // A delivery that is still being sent or retried has not stored its receipt yet. A message that does not match the
        // receipt may therefore match it later.
        let pending = fasti_outbox::owed(&*self.mail.disk, subscription, uid)?;
        let is_sending = pending.is_some_and(|delivery| delivery.dead.is_none());
        let unmatched = |outcome| if is_sending { Outcome::Later } else { outcome };

        let (stored, agreed) = self.mail.receipt(subscription, uid)?;
        if is_sending && stored.is_unused() {
            return Ok(Outcome::Later);
        }
        let Ok(earlier) = self.earlier_meeting(uid, &stored).await else {
            return Ok(Outcome::Later);
        };
        let sent = self.with_assumed_guests(&stored, earlier.as_deref());
        let heads = match &earlier {
            Some(earlier) if stored.is_unused() => Some(earlier.heads.clone()),
            _ => agreed.map(|agreed| agreed.heads),
        };

        let event = Reader::office(&*self.mail.disk).event(uid)?;
        let is_reply = reply.method == ReplyMethod::Reply;
        // The event is unknown, or has had no mail.
        let (Some(heads), Some(before)) = (heads, event.map(|view| view.event)) else {
            return Ok(unmatched(if is_reply { Outcome::Done } else { Outcome::Other }));
        };

        if !is_reply {
            // A read message was passed on before, or a person has seen it.
            if is_read || !proposal::is_from_guest(&self.mail, &reply, &before, &sent) {
                return Ok(unmatched(Outcome::Other));
            }
            let passed_on = proposal::pass_on(&self.mail, &reply, &before).await;
            return Ok(passed_on.map_or_else(|error| self.unsent(uid, &error), |()| Outcome::Done));
        }
        // A reply never changes a policy.
        if Policy::of(&before).is_some() {
            return Ok(Outcome::Done);
        }

        let mut event = before.clone();
        let mut receipt = sent.clone();
        let until =
            fasti_outbox::receipts_since(&*self.mail.disk, subscription)?.unwrap_or(0) / 1000;
        let unrecorded =
            earlier.as_ref().map(|earlier| Unrecorded { versions: &earlier.versions, until });
        let context = Context { is_list: !self.mail.to.is_empty(), is_read, unrecorded };
        let is_from_guest = reply.apply(&mut event, &mut receipt, &context);
        if !is_from_guest {
            // A read message was reported before, or a person has seen it. A canceled meeting needs no responses.
            if is_sending || is_read || !sent.has_recipients() {
                return Ok(unmatched(Outcome::Other));
            }
            return Ok(self.report_unverified(&reply, &before, &sent).await);
        }
        if event == before && receipt == sent {
            // Without a receipt, a reply that does not count may still be for the current time, so it is left for a person.
            return Ok(unmatched(if stored.is_unused() { Outcome::Other } else { Outcome::Done }));
        }

        let edit = ImportEdit {
            subscription,
            uid: uid.to_owned(),
            event: Some(event),
            before: Some((before, heads)),
            calendar: None,
            receipt: receipt.encode(),
            owner: Default::default(),
        };
        self.submit(uid, edit).await
    }

    /// Asks the core about a meeting that may have invitations besides those in `stored`. Fails while a restored node catches up.
    async fn earlier_meeting(
        &self,
        uid: &str,
        stored: &SentMail,
    ) -> Result<Option<Box<EarlierMeeting>>, Refusal> {
        let query = EarlierInvitation { subscription: self.subscription.id, uid: uid.to_owned() };
        let earlier =
            ask::<EarlierInvitation>(&self.reports, |reply| Report::Replied(query, reply)).await?;
        // A meeting without a history, such as a confidential one, adds nothing to a receipt.
        Ok(earlier.filter(|earlier| stored.is_unused() || !earlier.versions.is_empty()))
    }

    /// Until its first message, a subscription takes the recipients of an earlier meeting as invited to its present version.
    ///
    /// The receipt of a reply keeps that, or the changed status would invite every guest again.
    fn with_assumed_guests(&self, stored: &SentMail, earlier: Option<&EarlierMeeting>) -> SentMail {
        let mut sent = stored.clone();
        if let Some(earlier) = earlier
            && stored.is_unused()
            && let Some(plan) = self.mail.plan(&earlier.delivery, stored)
            && !plan.is_canceled()
        {
            plan.record_guests(&mut sent);
        }
        sent
    }

    /// Reports a reply from an address that was not invited.
    async fn report_unverified(&self, reply: &Reply, event: &Object, sent: &SentMail) -> Outcome {
        let uid = reply.uid.as_str();
        match proposal::report_unverified(&self.mail, reply, event, sent).await {
            Ok(true) => Outcome::Done,
            Ok(false) => {
                let system = &self.subscription.name;
                tracing::warn!(
                    system,
                    event = uid,
                    "ignored a reply that is not from the invited address; it stays unread"
                );
                Outcome::Other
            }
            Err(error) => self.unsent(uid, &error),
        }
    }

    /// The outcome of a message that could not be passed on.
    fn unsent(&self, uid: &str, error: &DeliveryError) -> Outcome {
        let system = &self.subscription.name;
        let reason = error.to_string();
        tracing::warn!(system, event = uid, reason, "cannot pass on a message; it stays unread");
        match error {
            DeliveryError::Mail(MailError::RecipientsRejected(_)) => Outcome::Other,
            _ => Outcome::Later,
        }
    }

    /// Sends the edit that a reply makes to the core.
    async fn submit(&self, uid: &str, edit: ImportEdit) -> Result<Outcome, DeliveryError> {
        let system = &self.subscription.name;
        match import(&self.reports, edit).await {
            Ok(true) => Ok(Outcome::Done),
            // A delivery of the event is in progress.
            Ok(false) => Ok(Outcome::Later),
            Err(Refusal::Permanent(error)) => {
                let reason = error.to_string();
                tracing::warn!(system, event = uid, reason, "cannot apply a mailed reply");
                Ok(Outcome::Done)
            }
            Err(Refusal::Blocked(error)) => {
                let reason = error.to_string();
                tracing::warn!(system, event = uid, reason, "cannot apply a mailed reply yet");
                Ok(Outcome::Later)
            }
            Err(Refusal::Temporary(reason)) => Err(reason),
        }
    }
}
