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

use crate::access::feeds::{AUTOMERGE, Feed};
use crate::guard::auth::{self, Peer};
use crate::network_document::NetworkDocument;
use crate::office_document::{editors, peer};
use crate::routes::router;
use crate::state::ServerState;
use crate::v1::automerge::messages;
use crate::v1::automerge::network_peer::NetworkPeer;
use crate::v1::feeds;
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
            staff_groups: [].into(),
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

    /// Connects an Automerge client to the path of a secret URL.
    ///
    /// # Errors
    /// If the URL is unknown, or the document is unavailable.
    pub async fn connect(&self, path: &str) -> io::Result<AutomergeConnection> {
        let feed = self.find_feed(path)?;
        let source = auth::source(&self.app, &Request::default());
        let peer =
            peer::Peer::join(peer::Access { app: self.app.clone(), feed, source }, "test").await;
        Ok(AutomergeConnection(peer.map_err(closed)?))
    }

    /// Connects a client of the network's document to the path of a secret URL.
    ///
    /// # Errors
    /// If the URL is unknown, or the document is unavailable.
    pub async fn follow(&self, path: &str) -> io::Result<NetworkConnection> {
        self.find_feed(path)?;
        let document = self.app.node.network_document().map_err(io::Error::other)?.clone();
        let peer = NetworkPeer::join(&self.app).await.map_err(closed)?;
        Ok(NetworkConnection { document, peer })
    }

    /// Answers all changes that Automerge clients have sent, as a background task of the real server does.
    ///
    /// # Errors
    /// If the node cannot write.
    pub async fn answer_edits(&self) -> io::Result<()> {
        let due = &self.app.node.document().map_err(io::Error::other)?.due;
        let next = || due.borrow().keys().next().cloned();
        while let Some(user) = next() {
            editors::answer(&self.app, &user).await.map_err(io::Error::other)?;
        }
        Ok(())
    }

    /// The text that the index of duties keeps, after the cleanup that the real server runs every few seconds.
    ///
    /// # Errors
    /// If the node cannot read its database.
    pub async fn cached_duties(&self) -> io::Result<String> {
        self.app.duties.drop_outdated(&self.app.node).await.map_err(io::Error::other)?;
        Ok(self.app.duties.cached_text().await)
    }

    fn find_feed(&self, path: &str) -> io::Result<Feed> {
        let secret = path.split_once("token=").unwrap_or_default().1;
        Ok(feeds::find(&self.app, AUTOMERGE, secret).ok_or(io::ErrorKind::NotFound)?)
    }
}

/// An Automerge client's connection, without a WebSocket. It sees the changes that preceded it, and its own answers.
pub struct AutomergeConnection(peer::Peer);

impl AutomergeConnection {
    /// The document's `automerge:` URL.
    pub fn url(&self) -> String {
        document::url(&self.0.id)
    }

    /// Takes the client's sync message, if it has one, and returns the node's next one.
    ///
    /// # Errors
    /// If the node would close the WebSocket.
    pub async fn exchange(&mut self, message: Option<&[u8]>) -> io::Result<Option<Vec<u8>>> {
        self.0.exchange(decode(message)?).await.map_err(closed)
    }
}

/// A connection to the network's document, without a WebSocket.
pub struct NetworkConnection {
    document: NetworkDocument,
    peer: NetworkPeer,
}

impl NetworkConnection {
    /// The node's peer ID.
    pub fn peer_id(&self) -> String {
        self.peer.own_id()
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
