//! Submits a finished message to the subscription's SMTP server, and records the result for each recipient.
//!
//! A *transaction* first sends the *envelope*, with the sender and the recipients. The server accepts each recipient, rejects
//! it permanently (5xx), or defers it (4xx). The message then goes to the accepted ones. If the server does not confirm it,
//! those are *uncertain*: they may or may not get it.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use fasti_outbound::error::{Cause, DeliveryError, MailError};
use fasti_outbound::target::TargetError;
use fasti_outbound::{dial, tls};
use futures::TryFutureExt as _;
use lettre::message::Mailbox;
use lettre::transport::smtp::client::{
    AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters,
};
use lettre::transport::smtp::commands::{Data, Mail as MailFrom, Rcpt, Rset};
use lettre::transport::smtp::extension::ClientId;

use super::Mail;

/// A retry after the message was sent would duplicate it (RFC 5321, section 4.5.3.2.6).
const DATA_TIMEOUT: Duration = Duration::from_secs(600);

/// Addresses, each with the server's reason.
pub(super) type Refused = BTreeMap<String, Cause>;

/// The result of a message, by address. It is also valid after an error.
#[derive(Default)]
pub(super) struct Submission {
    pub(super) accepted: Vec<String>,
    /// The server got the message for these, and did not respond.
    pub(super) uncertain: Vec<String>,
    /// Refused permanently.
    pub(super) rejected: Refused,
    /// Refused for now.
    pub(super) deferred: Refused,
}

impl Mail {
    /// Checks that the server accepts mail from the sender to the `to` recipients. It sends nothing.
    pub async fn test(&self) -> Result<String, DeliveryError> {
        self.within(async {
            let mut server = self.connect().await?;
            let Submission { rejected: refused, deferred, .. } =
                self.send_envelope(&mut server, &self.to).await?;
            check_deferred(deferred)?;
            server.command(Rset).await.map_err(DeliveryError::transport)?;
            drop(server.quit().await);
            match refused.is_empty() {
                true => Ok(format!("{} accepts mail from {}", self.host, self.from.email)),
                false => Err(rejected(refused)),
            }
        })
        .await
    }

    /// Sends one message, in several transactions if the server limits their recipients (RFC 5321, section 4.5.3.1.10).
    pub(super) async fn send(
        &self,
        message: &[u8],
        mut to: Vec<Mailbox>,
        sent: &mut Submission,
    ) -> Result<(), DeliveryError> {
        #[cfg(feature = "testing")]
        if let Some(is_accepted) = crate::testing::submit_mail(&self.host, message, &to) {
            if !is_accepted {
                let host = self.host.clone();
                return Err(MailError::Timeout { host, timeout: self.timeout }.into());
            }
            sent.accepted.extend(to.iter().map(|to| to.email.to_string()));
            return Ok(());
        }

        // The wait for a connection does not count toward the timeout.
        let _connection = self.connections.acquire().await.map_err(DeliveryError::transport)?;
        while !to.is_empty() {
            let (mut server, round) = self.within(self.begin_transaction(&to)).await?;
            // The next transaction has the deferred recipients, unless this one made no progress.
            to.retain(|to| {
                !round.accepted.is_empty() && round.deferred.contains_key(&to.email.to_string())
            });
            sent.rejected.extend(round.rejected);
            sent.deferred = round.deferred;
            sent.uncertain = round.accepted;

            if !sent.uncertain.is_empty() {
                self.send_data(&mut server, message, sent).await?;
            }
            // The server has the message, even if closing the connection fails.
            drop(tokio::time::timeout(self.timeout, server.quit()).await);
        }
        Ok(())
    }

    /// Sends the message itself. Its recipients stay in `sent.uncertain` unless the server gives a definite response.
    async fn send_data(
        &self,
        server: &mut AsyncSmtpConnection,
        message: &[u8],
        sent: &mut Submission,
    ) -> Result<(), DeliveryError> {
        let late = |_| MailError::Timeout { host: self.host.clone(), timeout: DATA_TIMEOUT };
        let response =
            tokio::time::timeout(DATA_TIMEOUT, server.message(message)).await.map_err(late)?;

        // An error with a status is a definite refusal.
        if response.as_ref().is_err_and(|error| error.status().is_some()) {
            sent.uncertain.clear();
        }
        response.map_err(DeliveryError::transport)?;
        sent.accepted.append(&mut sent.uncertain);
        Ok(())
    }

    /// Connects and sends the envelope. If any recipient is accepted, the server then awaits the message.
    async fn begin_transaction(
        &self,
        to: &[Mailbox],
    ) -> Result<(AsyncSmtpConnection, Submission), DeliveryError> {
        let mut server = self.connect().await?;
        let round = self.send_envelope(&mut server, to).await?;
        if !round.accepted.is_empty() {
            server.command(Data).await.map_err(DeliveryError::transport)?;
        }
        Ok((server, round))
    }

    /// Connects and logs in. Only a server on this machine may lack TLS.
    async fn connect(&self) -> Result<AsyncSmtpConnection, DeliveryError> {
        let endpoint = format!("{}:{}", self.host, self.port);
        let addresses = self.reach.resolve(&self.host, self.port).await;
        let addresses = addresses.map_err(|error| DeliveryError::connect(&endpoint, error))?;
        let is_loopback = addresses.iter().all(|address| address.ip().to_canonical().is_loopback());

        let name = ClientId::Domain(self.from.email.domain().to_owned());
        let tls = self.is_tls.then(|| self.tls.clone());
        let delay = dial::spread(self.timeout, addresses.len());
        let server = dial::first(addresses, delay, |address| {
            AsyncSmtpConnection::connect_tokio1(
                address,
                Some(self.timeout),
                &name,
                tls.clone(),
                None::<IpAddr>,
            )
            .map_err(std::io::Error::other)
        });
        let mut server = server.await.map_err(|error| DeliveryError::connect(&endpoint, error))?;

        if server.can_starttls() {
            server.starttls(self.tls.clone(), &name).await.map_err(DeliveryError::transport)?;
        }
        if !server.is_encrypted() && !is_loopback {
            return Err(MailError::SmtpWithoutTls(endpoint).into());
        }
        if let Some(login) = &self.login {
            login.smtp(&mut server).await?;
        }
        Ok(server)
    }

    /// Sends the envelope, and returns the response for each recipient.
    async fn send_envelope(
        &self,
        server: &mut AsyncSmtpConnection,
        to: &[Mailbox],
    ) -> Result<Submission, DeliveryError> {
        let from = MailFrom::new(Some(self.from.email.clone()), Vec::new());
        server.command(from).await.map_err(DeliveryError::transport)?;
        let mut round = Submission::default();
        for to in to {
            let address = to.email.to_string();
            match server.command(Rcpt::new(to.email.clone(), Vec::new())).await {
                Ok(_) => round.accepted.push(address),
                Err(error) if error.is_permanent() => {
                    drop(round.rejected.insert(address, Cause::of(&error)));
                }
                Err(error) if error.is_transient() => {
                    drop(round.deferred.insert(address, Cause::of(&error)));
                }
                Err(error) => return Err(DeliveryError::transport(error)),
            }
        }
        Ok(round)
    }

    /// Applies the subscription's timeout.
    pub(super) async fn within<T>(
        &self,
        work: impl Future<Output = Result<T, DeliveryError>>,
    ) -> Result<T, DeliveryError> {
        let late =
            |_| Err(MailError::Timeout { host: self.host.clone(), timeout: self.timeout }.into());
        tokio::time::timeout(self.timeout, work).await.unwrap_or_else(late)
    }
}

/// Fails with the first deferred recipient, if any.
pub(super) fn check_deferred(mut deferred: Refused) -> Result<(), MailError> {
    deferred
        .pop_first()
        .map_or(Ok(()), |(address, cause)| Err(MailError::RecipientDeferred { address, cause }))
}

pub(super) fn rejected(refused: Refused) -> DeliveryError {
    MailError::RecipientsRejected(refused.into_iter().collect()).into()
}

/// The TLS settings for a server. `ca` replaces the system's certificate authorities.
pub(super) fn tls_parameters(host: &str, ca: Option<&str>) -> Result<TlsParameters, TargetError> {
    let mut trusted = TlsParameters::builder(host.to_owned());
    if let Some(pem) = ca {
        // This gives a clearer error for an invalid certificate.
        tls::config(Some(pem))?;
        let authorities = Certificate::from_pem(pem.as_bytes())
            .map_err(|error| TargetError::new("ca", error.to_string()))?;
        trusted =
            trusted.certificate_store(CertificateStore::None).add_root_certificate(authorities);
    }
    trusted.build().map_err(|error| TargetError::url(error.to_string()))
}
