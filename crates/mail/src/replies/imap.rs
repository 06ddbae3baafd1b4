//! One poll of an IMAP folder for replies to invitations.
//!
//! It lists the unread and the recent messages, and passes each new one to [`Replies::examine`]. A message that was handled as
//! a reply is marked as read. In this file, a *UID* is IMAP's number for a message, and not an event's ID.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_imap::{Client, Session};
use fasti_outbound::address::Address;
use fasti_outbound::error::{DeliveryError, MailError};
use fasti_outbound::{dial, tls};
use futures::TryStreamExt as _;
use jiff::Timestamp;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::{MESSAGE_BYTES_MAX, Outcome, READ_MESSAGES_AGE_MAX, Replies};
use crate::login::Login;

impl Replies {
    /// Connects and polls. Only a server on this machine may lack TLS.
    pub(super) async fn poll_account(
        &mut self,
        address: &Address,
        is_tls: bool,
        login: &Login,
    ) -> Result<(), DeliveryError> {
        let mail = Arc::clone(&self.mail);
        let (host, port) = &address.hosts[0];
        let server = format!("{host}:{port}");
        let addresses = mail
            .reach
            .resolve(host, *port)
            .await
            .map_err(|error| DeliveryError::connect(&server, error))?;
        let is_loopback = addresses.iter().all(|address| address.ip().to_canonical().is_loopback());
        let stream = dial::first(addresses, dial::TCP_DELAY, TcpStream::connect)
            .await
            .map_err(|error| DeliveryError::connect(&server, error))?;

        if !is_tls {
            return match is_loopback {
                true => self.poll_imap(stream, address, login).await,
                false => Err(MailError::ImapWithoutTls(server).into()),
            };
        }
        let config = tls::config(mail.options.ca.as_deref())?;
        let name = ServerName::try_from(host.clone())
            .map_err(|error| DeliveryError::connect(&server, error))?;
        let stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await;
        let stream = stream.map_err(|error| DeliveryError::connect(&server, error))?;
        self.poll_imap(stream, address, login).await
    }

    async fn poll_imap<S>(
        &mut self,
        stream: S,
        address: &Address,
        login: &Login,
    ) -> Result<(), DeliveryError>
    where
        S: AsyncRead + AsyncWrite + Unpin + std::fmt::Debug + Send,
    {
        let mut client = Client::new(stream);
        let greeting = client.read_response().await.map_err(DeliveryError::transport)?;
        greeting.ok_or(MailError::NoGreeting)?;
        let mut session = login.imap(client).await?;

        let folder = if address.path.is_empty() { "INBOX" } else { &address.path };
        let selected = session.select(folder).await.map_err(DeliveryError::transport)?;
        let validity = selected.uid_validity.unwrap_or(0);

        let messages = list(&mut session).await.map_err(DeliveryError::transport)?;
        // A message's UID is unique only together with its folder's `UIDVALIDITY`.
        let name = |uid: &u32| format!("{validity} {uid}");
        let names: BTreeSet<String> = messages.keys().map(name).collect();
        self.examined.retain(|name| names.contains(name));

        for (uid, is_read) in messages {
            if self.examined.contains(&name(&uid)) {
                continue;
            }
            let outcome = match fetch(&mut session, uid).await.map_err(DeliveryError::transport)? {
                Some(message) => self.examine(&message, is_read).await?,
                None => Outcome::Other,
            };
            match outcome {
                Outcome::Later => continue,
                Outcome::Done if !is_read => {
                    mark_read(&mut session, uid).await.map_err(DeliveryError::transport)?;
                }
                Outcome::Done | Outcome::Other => {}
            }
            self.examined.insert(name(&uid));
        }
        drop(session.logout().await);
        Ok(())
    }
}

/// The UIDs of the unread and the recent messages, each with whether it is read.
async fn list<S>(session: &mut Session<S>) -> Result<BTreeMap<u32, bool>, async_imap::error::Error>
where
    S: AsyncRead + AsyncWrite + Unpin + std::fmt::Debug + Send,
{
    let since = Timestamp::now().checked_sub(READ_MESSAGES_AGE_MAX);
    let since = since.unwrap_or(Timestamp::UNIX_EPOCH).strftime("%d-%b-%Y");
    let queries = [("UNSEEN".to_owned(), false), (format!("SEEN SINCE {since}"), true)];

    let mut messages = BTreeMap::new();
    for (query, is_read) in queries {
        let uids = session.uid_search(query).await?;
        messages.extend(uids.into_iter().map(|uid| (uid, is_read)));
    }
    Ok(messages)
}

async fn mark_read<S>(session: &mut Session<S>, uid: u32) -> Result<(), async_imap::error::Error>
where
    S: AsyncRead + AsyncWrite + Unpin + std::fmt::Debug + Send,
{
    let responses = session.uid_store(uid.to_string(), "+FLAGS.SILENT (\\Seen)").await?;
    responses.try_collect::<Vec<_>>().await.map(drop)
}

/// Fetches a message without marking it as read. `None` if it is too large for a reply.
async fn fetch<S>(
    session: &mut Session<S>,
    uid: u32,
) -> Result<Option<Vec<u8>>, async_imap::error::Error>
where
    S: AsyncRead + AsyncWrite + Unpin + std::fmt::Debug + Send,
{
    let found = session.uid_fetch(uid.to_string(), "RFC822.SIZE").await?;
    let found: Vec<_> = found.try_collect().await?;
    let mut sizes = found.iter().filter_map(|message| message.size);
    if sizes.any(|size| u64::from(size) > MESSAGE_BYTES_MAX) {
        return Ok(None);
    }

    let found = session.uid_fetch(uid.to_string(), "BODY.PEEK[]").await?;
    let found: Vec<_> = found.try_collect().await?;
    Ok(found.iter().find_map(|message| message.body()).map(<[u8]>::to_vec))
}
