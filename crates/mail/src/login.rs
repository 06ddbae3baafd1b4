//! Logs in to SMTP and IMAP servers, with a password or an OAuth access token.
//!
//! Google and Microsoft take tokens through XOAUTH2. Other servers may offer only OAUTHBEARER (RFC 7628).

use std::fmt::Debug;
use std::sync::Arc;

use async_imap::{Authenticator, Client, Session};
use data_encoding::BASE64;
use fasti_outbound::address::Address;
use fasti_outbound::error::{Cause, DeliveryError, MailError};
use fasti_outbound::oauth::Tokens;
use hyper::header::HeaderValue;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS, Mechanism};
use lettre::transport::smtp::client::AsyncSmtpConnection;
use tokio::io::{AsyncRead, AsyncWrite};

/// One asks for the token, and another may describe an error.
const CHALLENGES_MAX: usize = 2;

/// An account on one server.
pub(super) struct Login {
    user: String,
    password: String,
    /// Used in place of the password.
    tokens: Option<Arc<Tokens>>,
    server: (String, u16),
}

/// The client's side of one SASL exchange.
struct Exchange {
    mechanism: &'static str,
    /// `None` once it is sent.
    response: Option<Vec<u8>>,
    /// The reply to a challenge, which can only describe an error.
    acknowledgment: &'static [u8],
}

impl Login {
    /// `None` if the URL names no user. A user without a password logs in with `tokens`.
    pub(super) fn of(address: &Address, tokens: Option<&Arc<Tokens>>) -> Option<Self> {
        let (user, password) = address.login.clone()?;
        let tokens = if password.is_empty() { tokens.cloned() } else { None };
        Some(Self { user, password, tokens, server: address.hosts.first()?.clone() })
    }

    pub(super) fn uses_oauth(&self) -> bool {
        self.tokens.is_some()
    }

    pub(super) async fn smtp(&self, server: &mut AsyncSmtpConnection) -> Result<(), DeliveryError> {
        let Some(tokens) = &self.tokens else {
            let credentials = Credentials::new(self.user.clone(), self.password.clone());
            let result = server.auth(DEFAULT_MECHANISMS, &credentials).await;
            return result.map(drop).map_err(DeliveryError::transport);
        };

        let token = tokens.header().await?;
        let mut exchange = match server.server_info().supports_auth_mechanism(Mechanism::Xoauth2) {
            true => self.xoauth2(&token),
            false => self.oauthbearer(&token),
        };
        // A token may be too long for the command itself (RFC 4954, section 4).
        let mut result = server.command(format!("AUTH {}\r\n", exchange.mechanism)).await;
        for _ in 0..CHALLENGES_MAX {
            // 334 is a challenge, and 235 is success.
            if result.as_ref().is_ok_and(|reply| reply.has_code(334)) {
                result = server.command(format!("{}\r\n", BASE64.encode(&exchange.next()))).await;
            }
        }
        match result {
            Ok(reply) if reply.has_code(235) => Ok(()),
            Ok(reply) => {
                Err(DeliveryError::response(format!("unexpected reply {} to AUTH", reply.code())))
            }
            Err(error) if error.is_permanent() => {
                tokens.discard(&token).await;
                Err(self.refusal("SMTP", Cause::of(&error)))
            }
            Err(error) => Err(DeliveryError::transport(error)),
        }
    }

    pub(super) async fn imap<S>(&self, client: Client<S>) -> Result<Session<S>, DeliveryError>
    where
        S: AsyncRead + AsyncWrite + Unpin + Debug + Send,
    {
        use async_imap::error::Error::{Bad, No};

        let Some(tokens) = &self.tokens else {
            let result = client.login(&self.user, &self.password).await;
            return result.map_err(|(error, _)| DeliveryError::transport(error));
        };

        let token = tokens.header().await?;
        let mut exchange = self.xoauth2(&token);
        let result = match client.authenticate(exchange.mechanism, &mut exchange).await {
            // The server refused the mechanism, because it never asked for the token.
            Err((No(_) | Bad(_), client)) if exchange.response.is_some() => {
                exchange = self.oauthbearer(&token);
                client.authenticate(exchange.mechanism, &mut exchange).await
            }
            result => result,
        };
        match result.map_err(|(error, _)| error) {
            Ok(session) => Ok(session),
            Err(error @ (No(_) | Bad(_))) => {
                tokens.discard(&token).await;
                Err(self.refusal("IMAP", Cause::of(&error)))
            }
            Err(error) => Err(DeliveryError::transport(error)),
        }
    }

    fn xoauth2(&self, token: &HeaderValue) -> Exchange {
        let response =
            [format!("user={}\x01auth=", self.user).as_bytes(), token.as_bytes(), b"\x01\x01"]
                .concat();
        Exchange { mechanism: "XOAUTH2", response: Some(response), acknowledgment: b"" }
    }

    fn oauthbearer(&self, token: &HeaderValue) -> Exchange {
        // RFC 5801, section 4.
        let user = self.user.replace('=', "=3D").replace(',', "=2C");
        let (host, port) = &self.server;
        let head = format!("n,a={user},\x01host={host}\x01port={port}\x01auth=");
        let response = [head.as_bytes(), token.as_bytes(), b"\x01\x01"].concat();
        Exchange { mechanism: "OAUTHBEARER", response: Some(response), acknowledgment: b"\x01" }
    }

    fn refusal(&self, protocol: &'static str, cause: Cause) -> DeliveryError {
        MailError::OAuthLogin { protocol, user: self.user.clone(), cause }.into()
    }
}

impl Exchange {
    fn next(&mut self) -> Vec<u8> {
        self.response.take().unwrap_or_else(|| self.acknowledgment.to_vec())
    }
}

impl Authenticator for &mut Exchange {
    type Response = Vec<u8>;

    fn process(&mut self, _challenge: &[u8]) -> Vec<u8> {
        self.next()
    }
}
