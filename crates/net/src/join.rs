//! Client and server of the join protocol. A ticket holder sends one request, and an office that knows the ticket
//! sends one response. The core defines their content.
//!
//! Each message is a little-endian `u32` length, followed by that many bytes. An office refuses a request by closing
//! the stream without a response.

#![expect(
    unreachable_code,
    reason = "the `NetworkBehaviour` derive forwards events that cannot exist"
)]

use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::num::NonZeroU8;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{AsyncReadExt, AsyncWriteExt, FutureExt, StreamExt};
use libp2p::multiaddr::Protocol;
use libp2p::swarm::dial_opts::{DialOpts, PeerCondition};
use libp2p::swarm::{self, ConnectionId, DialError, NetworkBehaviour, Swarm, SwarmEvent};
use libp2p::{Multiaddr, PeerId, Stream, StreamProtocol, ping};
use tokio::sync::oneshot;

use crate::config::Config;
use crate::event::Event;
use crate::identity::{self, BadKey};
use crate::key::Key;
use crate::shared::Shared;
use crate::{resolve, transport};

pub(crate) const PROTOCOL: &str = "/fasti/join/2";

/// The timeout for all attempts together. A user is waiting, and after half a minute should see what failed.
const TIME_MAX: Duration = Duration::from_secs(30);

/// The largest response, in bytes. The roster of a thousand offices is much smaller.
const ANSWER_MAX: usize = 16 << 20;

const OTHER_KEY: &str = "the node there has another key; a key change invalidates unused tickets, so ask for a new ticket";

/// Why a join request, [`identify`] or [`contact`](crate::contact()) failed.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The ticket's secret is not a valid key.
    #[error("the ticket's key is damaged; copy the whole ticket again")]
    Ticket(#[from] BadKey),
    /// The list of addresses is empty.
    #[error("the ticket has no address; ask a running office for a new one")]
    NoAddress,
    /// The local transport could not be set up.
    #[error("cannot set up encryption")]
    Transport(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// Every address failed. Each is listed with its reason.
    #[error("no office responded:{}", Reasons(.0))]
    Failed(Vec<(Multiaddr, String)>),
}

struct Reasons<'a>(&'a [(Multiaddr, String)]);

impl fmt::Display for Reasons<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|(address, reason)| write!(f, "\n  {address}: {reason}"))
    }
}

/// Sends a request to join a network, and returns the response.
///
/// Dials all addresses concurrently, authenticating with the ticket's key. Each address must end in `/p2p/<office>`.
/// The request goes to the first office that connects, and to the next only if that one gives no response. The call
/// times out 30 s after host names are resolved.
///
/// # Errors
/// See [`JoinError`].
pub async fn join(
    ticket_secret: [u8; 32],
    addresses: &[Multiaddr],
    request: Vec<u8>,
) -> Result<Vec<u8>, JoinError> {
    let mut attempt = start_attempt(ticket_secret, addresses, Purpose::Join).await?;
    let answer = tokio::time::timeout(TIME_MAX, attempt.run(&request)).await;
    if let Ok(Some(answer)) = answer {
        return Ok(answer);
    }
    let late = attempt.dialling.into_iter().map(|(_, address)| address);
    let late = late.chain(attempt.reached.into_iter().map(|(_, address)| address));
    attempt.failed.extend(late.map(|address| (address, "timed out".to_owned())));
    Err(JoinError::Failed(attempt.failed))
}

/// Dials an address, authenticating with the secret key `secret`, and returns the key of the office that answers. If
/// the address ends in `/p2p/<office>`, only that office is accepted.
///
/// # Errors
/// [`JoinError::Failed`] if no office completes a handshake at the address.
pub async fn identify(secret: [u8; 32], address: &Multiaddr) -> Result<Key, JoinError> {
    let mut attempt =
        start_attempt(secret, std::slice::from_ref(address), Purpose::Identify).await?;
    // The transport's handshake timeout ends every dial.
    while attempt.reached.is_empty() && !attempt.dialling.is_empty() {
        let event = attempt.swarm.select_next_some().await;
        attempt.handle_event(event);
    }
    let office = attempt.reached.front().and_then(|(peer, _)| identity::key_of(peer));
    office.ok_or(JoinError::Failed(attempt.failed))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Join,
    /// Learn which office answers, so an address need not name one.
    Identify,
}

/// Dials all addresses.
async fn start_attempt(
    ticket_secret: [u8; 32],
    addresses: &[Multiaddr],
    purpose: Purpose,
) -> Result<JoinSwarm, JoinError> {
    let keys = identity::keypair(ticket_secret)?;
    let settings = Config::new(ticket_secret);
    let transport = transport::build(&keys, settings.silence(), settings.limits.streams)
        .map_err(|error| JoinError::Transport(error.into()))?;
    let streams = libp2p_stream::Behaviour::new();
    let control = streams.new_control();
    let ping = ping::Config::new().with_interval(settings.ping_interval);
    let behaviour = Joining { streams, ping: ping::Behaviour::new(ping) };
    let mut attempt = JoinSwarm {
        control,
        swarm: Swarm::new(
            transport,
            behaviour,
            keys.public().to_peer_id(),
            swarm::Config::with_tokio_executor(),
        ),
        purpose,
        dialling: Vec::new(),
        reached: VecDeque::new(),
        failed: Vec::new(),
    };
    let resolved = futures::future::join_all(addresses.iter().map(resolve::resolve)).await;
    for (address, resolved) in addresses.iter().zip(resolved) {
        if resolved.is_empty() {
            attempt.failed.push((address.clone(), resolve::NOT_FOUND.to_owned()));
        }
        for address in resolved {
            attempt.dial(&address);
        }
    }
    if attempt.dialling.is_empty() && attempt.failed.is_empty() {
        return Err(JoinError::NoAddress);
    }
    Ok(attempt)
}

#[derive(NetworkBehaviour)]
struct Joining {
    streams: libp2p_stream::Behaviour,
    /// Without pings, the connection would be silent while the office decides, and would time out.
    ping: ping::Behaviour,
}

/// The client's temporary swarm, with the progress of each address: being dialed, reached or failed.
struct JoinSwarm {
    control: libp2p_stream::Control,
    swarm: Swarm<Joining>,
    purpose: Purpose,
    dialling: Vec<(ConnectionId, Multiaddr)>,
    /// The offices that are connected and have not refused. The request goes to the first.
    reached: VecDeque<(PeerId, Multiaddr)>,
    failed: Vec<(Multiaddr, String)>,
}

impl JoinSwarm {
    fn dial(&mut self, address: &Multiaddr) {
        let dial = match address.iter().last() {
            Some(Protocol::P2p(peer)) => DialOpts::peer_id(peer)
                .condition(PeerCondition::Always)
                .override_dial_concurrency_factor(NonZeroU8::MIN)
                .addresses(vec![address.clone()])
                .build(),
            _ if self.purpose == Purpose::Identify => {
                DialOpts::unknown_peer_id().address(address.clone()).build()
            }
            _ => {
                return self.failed.push((address.clone(), "has no peer ID (/p2p/...)".to_owned()));
            }
        };
        let id = dial.connection_id();
        match self.swarm.dial(dial) {
            Ok(()) => self.dialling.push((id, address.clone())),
            Err(error) => self.failed.push((address.clone(), dial_error_text(&error))),
        }
    }

    /// Asks the reached offices one at a time, and returns the first response. `None` once every address has failed.
    async fn run(&mut self, request: &[u8]) -> Option<Vec<u8>> {
        let mut asking: Option<BoxFuture<'_, Result<Vec<u8>, String>>> = None;
        loop {
            if asking.is_none() {
                match self.reached.front() {
                    Some((peer, _)) => {
                        asking = Some(ask(self.control.clone(), *peer, request).boxed());
                    }
                    None if self.dialling.is_empty() => return None,
                    None => {}
                }
            }
            let answer = async {
                match &mut asking {
                    Some(asking) => asking.await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                answer = answer => {
                    asking = None;
                    match answer {
                        Ok(answer) => return Some(answer),
                        Err(reason) => self.failed.extend(
                            self.reached.pop_front().map(|(_, address)| (address, reason)),
                        ),
                    }
                }
                event = self.swarm.select_next_some() => self.handle_event(event),
            }
        }
    }

    fn handle_event(&mut self, event: SwarmEvent<JoiningEvent>) {
        match event {
            SwarmEvent::ConnectionEstablished { connection_id, peer_id, .. } => {
                if let Some(address) = self.finish_dial(connection_id) {
                    self.reached.push_back((peer_id, address));
                }
            }
            SwarmEvent::OutgoingConnectionError { connection_id, error, .. } => {
                if let Some(address) = self.finish_dial(connection_id) {
                    let reason = match error {
                        DialError::WrongPeerId { .. } if self.purpose == Purpose::Join => {
                            OTHER_KEY.into()
                        }
                        error => dial_error_text(&error),
                    };
                    self.failed.push((address, reason));
                }
            }
            _ => {}
        }
    }

    fn finish_dial(&mut self, id: ConnectionId) -> Option<Multiaddr> {
        let at = self.dialling.iter().position(|(pending, _)| *pending == id)?;
        Some(self.dialling.swap_remove(at).1)
    }
}

/// Sends the request to one office. The error is a message for the user.
async fn ask(
    mut control: libp2p_stream::Control,
    peer: PeerId,
    request: &[u8],
) -> Result<Vec<u8>, String> {
    let refused = |error: io::Error| match error.kind() {
        io::ErrorKind::InvalidData => error.to_string(),
        _ => format!("refused: the ticket is unknown, already used or expired ({error})"),
    };
    let opened = control.open_stream(peer, StreamProtocol::new(PROTOCOL)).await;
    let mut stream = opened.map_err(|error| refused(io::Error::other(error)))?;
    write(&mut stream, request).await.map_err(refused)?;
    read(&mut stream, ANSWER_MAX).await.map_err(refused)
}

/// The root cause for each address, such as "connection refused".
fn dial_error_text(error: &DialError) -> String {
    let DialError::Transport(errors) = error else {
        return error.to_string();
    };
    errors.iter().map(|(_, error)| deepest(error)).collect::<Vec<_>>().join("; ")
}

/// The text of an error's root cause.
pub(crate) fn deepest(mut error: &(dyn std::error::Error + 'static)) -> String {
    while let Some(source) = error.source() {
        error = source;
    }
    match error.to_string() {
        // libp2p gives no more than this when another protocol answers.
        text if text == io::ErrorKind::InvalidData.to_string() => {
            "the server there does not speak Fasti's peer protocol".into()
        }
        text => text,
    }
}

/// The office's side: reads the request, hands it to the consumer, writes the answer.
pub(crate) async fn answer(mut stream: Stream, ticket: Key, shared: Arc<Shared>) {
    let exchange = async {
        let request = read(&mut stream, shared.limits.join_bytes_max).await?;
        let (reply, answer) = oneshot::channel();
        let event = Event::Join { ticket, request, reply };
        shared.events.send(event).await.map_err(io::Error::other)?;
        // A dropped reply is a refusal; so is the end of the stream.
        if let Ok(answer) = answer.await {
            write(&mut stream, &answer).await?;
        }
        stream.close().await
    };
    match tokio::time::timeout(shared.limits.join_time_max, exchange).await {
        Ok(Ok(())) => tracing::debug!(%ticket, "answered a join request"),
        Ok(Err(error)) => tracing::debug!(%ticket, %error, "a join request was interrupted"),
        Err(_) => tracing::debug!(%ticket, "a join request timed out"),
    }
}

async fn write(stream: &mut Stream, bytes: &[u8]) -> io::Result<()> {
    let len = u32::try_from(bytes.len()).map_err(io::Error::other)?;
    stream.write_all(&len.to_le_bytes()).await?;
    stream.write_all(bytes).await?;
    stream.flush().await
}

async fn read(stream: &mut Stream, max: usize) -> io::Result<Vec<u8>> {
    let mut len = [0; 4];
    stream.read_exact(&mut len).await?;
    let len = u32::from_le_bytes(len) as usize;
    if len > max {
        let what = format!("{len} bytes announced, at most {max} allowed");
        return Err(io::Error::new(io::ErrorKind::InvalidData, what));
    }
    // Grows with what arrives, not with what was announced.
    let mut bytes = Vec::new();
    stream.take(len as u64).read_to_end(&mut bytes).await?;
    if bytes.len() < len {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(bytes)
}
