//! The options of a mail subscription, with their defaults and limits.

use fasti_outbound::address::Address;
use fasti_outbound::oauth::Credentials;
use fasti_outbound::target::{TargetError, Timeout};
use lettre::message::{Mailbox, Mailboxes};
use serde::{Deserialize, Serialize};

use super::RECIPIENTS_MAX;

const LOOK_EVERY_S_MAX: u64 = 3600;
/// Exchange Online accepts no more concurrent submissions than this.
const CONNECTIONS: usize = 3;
/// The core starts no more concurrent attempts than this.
const CONNECTIONS_MAX: usize = 32;

/// A mail subscription's options.
#[derive(Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Options {
    pub(super) timeout_s: Timeout,
    /// Authorities to trust instead of the system's: certificates in PEM.
    pub(super) ca: Option<String>,
    /// The sender of invitations, which also gets the replies.
    pub(super) from: Option<String>,
    /// The recipients of every event. Without it, each event goes to its own attendees.
    pub(super) to: Option<String>,
    /// The URL of the mailbox with the replies: an IMAP account or a Maildir.
    pub(super) replies: Option<String>,
    /// The time between polls for replies.
    pub(super) look_every_s: u64,
    /// The recipients of notices about decisions that await this office.
    pub(super) notices: Option<String>,
    /// Whether each user with a mail address gets notices about their own duties.
    pub(super) duties: bool,
    /// Whether notices go out once a day, and not at once.
    pub(super) daily: bool,
    /// The limit on concurrent connections to the server.
    pub(super) connections: usize,
    /// For the accounts whose URL has no password.
    pub(super) oauth: Option<Credentials>,
}

impl Options {
    pub(super) fn check_ranges(&self) -> Result<(), TargetError> {
        if !(1..=LOOK_EVERY_S_MAX).contains(&self.look_every_s) {
            let problem = format!("expected 1 to {LOOK_EVERY_S_MAX} seconds");
            return Err(TargetError::new("look_every_s", problem));
        }
        if !(1..=CONNECTIONS_MAX).contains(&self.connections) {
            let problem = format!("expected 1 to {CONNECTIONS_MAX}, found {}", self.connections);
            return Err(TargetError::new("connections", problem));
        }
        Ok(())
    }

    /// The `from` option, or else the URL's user if that is a mail address.
    pub(super) fn sender(&self, address: &Address) -> Result<Mailbox, TargetError> {
        let user = address.login.as_ref().map(|(user, _)| user).filter(|user| user.contains('@'));
        let Some(from) = self.from.as_ref().or(user) else {
            let problem = "expected the sender of invitations, such as \"Denver <calendar@denver.example.org>\"";
            return Err(TargetError::new("from", problem));
        };
        from.parse()
            .map_err(|_| TargetError::new("from", format!("{from:?} is not an email address")))
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            timeout_s: Timeout::default(),
            ca: None,
            from: None,
            to: None,
            replies: None,
            look_every_s: 60,
            notices: None,
            duties: false,
            daily: false,
            connections: CONNECTIONS,
            oauth: None,
        }
    }
}

/// Parses an option with comma-separated addresses.
pub(super) fn mailboxes(all: Option<&str>, field: &str) -> Result<Vec<Mailbox>, TargetError> {
    let Some(all) = all else { return Ok(Vec::new()) };
    let found: Vec<Mailbox> = match all.parse::<Mailboxes>() {
        Ok(found) => found.into_iter().collect(),
        Err(_) => {
            let problem = format!("expected comma-separated email addresses, found {all:?}");
            return Err(TargetError::new(field, problem));
        }
    };
    if found.len() > RECIPIENTS_MAX {
        let problem = format!("expected at most {RECIPIENTS_MAX} addresses; use a mailing list");
        return Err(TargetError::new(field, problem));
    }
    Ok(found)
}
