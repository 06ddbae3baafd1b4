//! The server's routes without a socket.

use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;

use automerge::sync::Message;
use axum::Router;
use axum::extract::Request;
use axum::response::Response;
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use tokio::sync::watch;

use crate::guard::auth::Peer;
use crate::network_document::NetworkDocument;
use crate::routes::router;
use crate::state::ServerState;
use crate::v1::automerge::peer::SyncPeer;
use crate::v1::automerge::{find_url, messages};
use crate::{Guard, Handle, SignOn, document};

/// Answers requests as [`serve`](crate::serve) does, on the caller's runtime. It starts no background task.
pub struct InMemoryServer {
    app: ServerState,
    router: Router,
    _stop: watch::Sender<bool>,
}

impl InMemoryServer {
    /// The operator's token.
    pub const TOKEN: &'static str = "test-token";

    /// Creates the server. `zone` is the office's time zone. The handle's core must answer requests meanwhile.
    ///
    /// # Errors
    /// If the stored users or feeds cannot be read, or the core refuses the accounts.
    pub async fn start(handle: Handle, zone: &str) -> io::Result<Self> {
        let guard = Guard {
            token: Arc::from(Self::TOKEN),
            tls: None,
            names: Vec::new(),
            behind_proxy: false,
            sign_on: SignOn::default(),
            zone: zone.into(),
        };
        let (stop, stopping) = watch::channel(false);
        let app = ServerState::new(handle, &guard, stopping)?;
        app.people.announce().await.map_err(|error| io::Error::other(error.to_string()))?;
        Ok(Self { router: router(app.clone()), app, _stop: stop })
    }

    /// Answers a request from this machine.
    pub async fn respond(&self, mut request: Request) -> Response {
        request.extensions_mut().insert(Peer(Ipv4Addr::LOCALHOST.into()));
        let Ok(response) = TowerToHyperService::new(self.router.clone()).call(request).await;
        response
    }

    /// Connects a client of the network's document to the path of a secret URL.
    ///
    /// # Errors
    /// If the URL is unknown, or the document is unavailable.
    pub async fn follow(&self, path: &str) -> io::Result<NetworkConnection> {
        let secret = path.split_once("token=").unwrap_or_default().1;
        find_url(&self.app, secret).ok().flatten().ok_or(io::ErrorKind::NotFound)?;
        let document = self.app.node.network_document().map_err(io::Error::other)?.clone();
        let peer = SyncPeer::join(&self.app).await.map_err(closed)?;
        Ok(NetworkConnection { document, peer })
    }

    /// The text that the index of duties keeps, after the cleanup that the real server runs every few seconds.
    ///
    /// # Errors
    /// If the node cannot read its database.
    pub async fn cached_duties(&self) -> io::Result<String> {
        self.app.duties.drop_outdated(&self.app.node).await.map_err(io::Error::other)?;
        Ok(self.app.duties.cached_text().await)
    }
}

/// A connection to the network's document, without a WebSocket.
pub struct NetworkConnection {
    document: NetworkDocument,
    peer: SyncPeer,
}

impl NetworkConnection {
    /// The node's peer ID.
    pub fn peer_id(&self) -> String {
        self.peer.own_id()
    }

    /// Whether the node would warn that the client has changed its synced copy.
    pub fn has_own_change(&self) -> bool {
        self.peer.has_own_change
    }

    /// Takes the client's sync message, if it has one, and returns the node's next one.
    ///
    /// # Errors
    /// If the node would close the WebSocket.
    pub async fn exchange(&mut self, message: Option<&[u8]>) -> io::Result<Option<Vec<u8>>> {
        // A real node updates its document in the background. A simulated one does so only for a request.
        self.document.id().await.map_err(io::Error::other)?;
        self.peer.exchange(decode(message)?).await.map_err(closed)
    }
}

fn decode(bytes: Option<&[u8]>) -> io::Result<Option<Message>> {
    let message =
        bytes.map(|bytes| messages::sync_message(bytes).ok_or(io::ErrorKind::InvalidData));
    Ok(message.transpose()?)
}

fn closed(error: document::SyncError) -> io::Error {
    io::Error::other(format!("{error:?}"))
}
