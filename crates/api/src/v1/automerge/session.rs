//! One client's WebSocket connection, in the protocol of automerge-repo.
//!
//! 1. The client sends `join`. The node answers with `peer`, or with `error`.
//! 2. The client sends `request` or `sync` for a document. Both sides then send `sync` whenever the other lacks changes.
//! 3. The node closes the connection with a reason, which is an [`End`].
//!
//! A connection serves one document, whose URL starts the node's peer ID, and ends when that is replaced. [`SyncPeer`] computes the
//! content of the sync messages.

use std::convert::Infallible;
use std::time::Duration;

use async_tungstenite::WebSocketStream;
use async_tungstenite::tokio::TokioAdapter;
use async_tungstenite::tungstenite::protocol::frame::Frame;
use async_tungstenite::tungstenite::protocol::frame::coding::{CloseCode, Data, OpCode};
use async_tungstenite::tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};
use async_tungstenite::tungstenite::{Bytes, Error, Message};
use futures::StreamExt as _;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use super::messages::{Incoming, Metadata, Outgoing, VERSION};
use super::peer::SyncPeer;
use crate::access::feeds::Feed;
use crate::document::SyncError;
use crate::state::ServerState;

/// Messages are sent in frames of this size, because a socket keeps a buffer as large as its largest frame.
const FRAME_BYTES_MAX: usize = 16 << 10;
/// The least time between two messages from a client. Faster ones wait in the socket.
const MESSAGE_INTERVAL: Duration = Duration::from_millis(20);
/// Proxies commonly close a connection after a minute of silence.
const PING_INTERVAL: Duration = Duration::from_secs(20);
/// How long a client may take to join, to answer a ping or to accept a message.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(120);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// The node's peer ID in a failed handshake, where it has no document.
const UNJOINED_ID: &str = "fasti";

/// Why a connection ends: the code and the reason of its close frame.
struct End(CloseCode, &'static str);

const CLOSED: End = End(CloseCode::Normal, "");
const TIMED_OUT: End = End(CloseCode::Policy, "the client did not respond in time");
const MALFORMED: End =
    End(CloseCode::Protocol, "expected a message of the automerge-repo protocol, version 1");
const TOO_LARGE: End = End(CloseCode::Size, "the message is too large");
const REPLACED: End = End(CloseCode::Restart, "the document was replaced; connect again");
const UNSERVED: End =
    End(CloseCode::Again, "the document is unavailable; GET /v1/automerge/network has the reason");
const OUT_OF_MEMORY: End =
    End(CloseCode::Again, "the node lacks the memory to send this document; use another office");

impl From<SyncError> for End {
    fn from(error: SyncError) -> Self {
        match error {
            SyncError::Replaced => REPLACED,
            SyncError::Unserved => UNSERVED,
            SyncError::OutOfMemory => OUT_OF_MEMORY,
            SyncError::Malformed => MALFORMED,
        }
    }
}

/// Runs a connection until it fails, or `ended` completes with a reason. `updates` signals each change of the document.
pub(super) async fn serve(
    connection: Upgraded,
    url: &Feed,
    updates: watch::Receiver<()>,
    app: &ServerState,
    ended: impl Future<Output = &'static str>,
) {
    // A client can offer the changes that it has from another office.
    let limit = fasti_document::MESSAGE_BYTES_MAX;
    let config = WebSocketConfig::default()
        .read_buffer_size(4096)
        .max_message_size(Some(limit))
        .max_frame_size(Some(limit));
    let io = TokioAdapter::new(TokioIo::new(connection));
    let stream = WebSocketStream::from_raw_socket(io, Role::Server, Some(config)).await;
    let mut socket = Socket { stream, next_read: Instant::now() };

    let End(code, reason) = tokio::select! {
        biased;
        reason = ended => End(CloseCode::Away, reason),
        Err(end) = follow(&mut socket, url, updates, app) => end,
    };
    tracing::debug!(reason, "an Automerge connection ended");

    let close = async {
        let _ = socket.stream.close(Some(CloseFrame { code, reason: reason.into() })).await;
        // Closing with unread data would reset the connection, and lose the reason.
        while socket.receive().await.is_ok() {}
    };
    let _ = timeout(CLOSE_TIMEOUT, close).await;
}

/// Completes the handshake, and then syncs until the connection ends.
async fn follow(
    socket: &mut Socket,
    url: &Feed,
    mut updates: watch::Receiver<()>,
    app: &ServerState,
) -> Result<Infallible, End> {
    let (mut peer, client) = read_join(socket, app).await?;
    let id = peer.id.clone();
    let own_id = peer.own_id();
    let (sender_id, target_id) = (own_id.as_str(), client.as_str());
    let peer_metadata = Metadata { is_ephemeral: true, erasures: hex::encode(peer.erasures) };
    socket
        .send(Outgoing::Peer {
            sender_id,
            target_id,
            selected_protocol_version: VERSION,
            peer_metadata,
        })
        .await?;

    let mut next_ping = Instant::now() + PING_INTERVAL;
    socket.next_read = Instant::now();
    loop {
        // `None` is a step without a message, in which the node can send its own changes.
        let incoming = tokio::select! {
            incoming = socket.receive() => Some(incoming?),
            _ = updates.changed() => None,
            () = sleep_until(next_ping) => {
                socket.ping().await?;
                next_ping = Instant::now() + PING_INTERVAL;
                None
            }
        };

        let message = match incoming {
            None => None,
            Some(incoming)
                if incoming.document_id == id && matches!(&*incoming.kind, "request" | "sync") =>
            {
                Some(incoming.sync_message().ok_or(MALFORMED)?)
            }
            // A client can ask for any document, and offer any that it has.
            Some(Incoming { kind, document_id, .. }) if kind == "request" => {
                socket
                    .send(Outgoing::DocUnavailable {
                        sender_id,
                        target_id,
                        document_id: &document_id,
                    })
                    .await?;
                continue;
            }
            // Clients also offer other documents, and send messages for other clients.
            _ => continue,
        };

        let response = peer.exchange(message).await?;
        if peer.has_own_change {
            app.ignored_edits.note(&app.feeds, url);
        }
        if let Some(data) = response {
            socket
                .send(Outgoing::Sync { sender_id, target_id, document_id: &id, data: data.into() })
                .await?;
        }
    }
}

/// Waits for the client's first message. Returns its sync and its peer ID, or tells it why it is refused.
async fn read_join(socket: &mut Socket, app: &ServerState) -> Result<(SyncPeer, String), End> {
    let join = timeout(CLIENT_TIMEOUT, socket.receive()).await.unwrap_or(Err(TIMED_OUT));
    let client = join.as_ref().map(|join| join.sender_id.clone()).unwrap_or_default();
    let accepted = match join {
        Ok(join) => accept(join, app).await,
        Err(end) => Err(end),
    };

    if let Err(End(_, reason)) = &accepted {
        // The stock client ignores the reason of a close frame.
        let error = Outgoing::Error { sender_id: UNJOINED_ID, target_id: &client, message: reason };
        let _ = socket.send(error).await;
    }
    Ok((accepted?, client))
}

/// Checks a client's first message, and opens the document.
async fn accept(join: Incoming, app: &ServerState) -> Result<SyncPeer, End> {
    let versions = join.supported_protocol_versions;
    let is_supported = versions.is_none_or(|all| all.iter().any(|version| version == VERSION));
    if join.kind != "join" || !is_supported {
        return Err(MALFORMED);
    }

    Ok(SyncPeer::join(app).await?)
}

/// A WebSocket that carries CBOR messages, with timeouts and a limit on the client's rate.
struct Socket {
    stream: WebSocketStream<TokioAdapter<TokioIo<Upgraded>>>,
    /// The earliest time to read again, shortly after the client's last message. It also shows how long the client has been silent.
    next_read: Instant,
}

impl Socket {
    /// The next message of the protocol. Pings and pongs are skipped. Cancel safe.
    async fn receive(&mut self) -> Result<Incoming, End> {
        loop {
            sleep_until(self.next_read).await;
            let message = self.stream.next().await;
            self.next_read = Instant::now() + MESSAGE_INTERVAL;
            return match message {
                Some(Ok(Message::Binary(bytes))) => {
                    cbor4ii::serde::from_slice(&bytes).map_err(|_| MALFORMED)
                }
                Some(Ok(Message::Text(_))) => Err(MALFORMED),
                Some(Ok(_)) => continue,
                Some(Err(Error::Capacity(_))) => Err(TOO_LARGE),
                Some(Err(_)) | None => Err(CLOSED),
            };
        }
    }

    async fn send(&mut self, message: Outgoing<'_>) -> Result<(), End> {
        let bytes = cbor4ii::serde::to_vec(Vec::new(), &message).map_err(|_| UNSERVED)?;
        drop(message);

        let mut rest = Bytes::from(bytes);
        let mut kind = Data::Binary;
        let frames = async {
            while !rest.is_empty() {
                let part = rest.split_to(rest.len().min(FRAME_BYTES_MAX));
                let frame = Frame::message(part, OpCode::Data(kind), rest.is_empty());
                self.write(Message::Frame(frame)).await?;
                kind = Data::Continue;
            }
            Ok(())
        };
        timeout(CLIENT_TIMEOUT, frames).await.unwrap_or(Err(TIMED_OUT))
    }

    async fn ping(&mut self) -> Result<(), End> {
        if self.next_read.elapsed() > CLIENT_TIMEOUT {
            return Err(TIMED_OUT);
        }
        self.write(Message::Ping(Bytes::new())).await
    }

    async fn write(&mut self, message: Message) -> Result<(), End> {
        timeout(CLIENT_TIMEOUT, self.stream.send(message))
            .await
            .map_err(|_| TIMED_OUT)?
            .map_err(|_| CLOSED)
    }
}
