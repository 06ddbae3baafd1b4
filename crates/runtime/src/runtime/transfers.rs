//! Replicates policies' documents, outside the core and the log.
//!
//! An office asks its peers for each document that it lacks. Chunks travel on the sync lane, and a window limits the
//! queue that they build in front of log entries.
//!
//! A policy refers to an attached document by the file's hash. The *sync lane* is a link's queue for bulk data. The engine passes
//! each transfer frame to [`Transfers`], which routes requests to `serve`, and replies to `fetch`.
//!
//! The same frames carry the `heads` of the network's Automerge document, which offices only compare.

mod download;
mod fetch;
mod heads;
mod message;
mod serve;
mod window;

use std::sync::Arc;

use fasti_api::{Client, DocumentInventory, NetworkDocument};
use fasti_base::ids::OfficeId;
use fasti_net::Key;
use tokio::sync::{mpsc, watch};

use self::download::PeerEvent;
use self::fetch::Fetcher;
pub(super) use self::message::is_transfer;
use self::message::{Message, REQUESTS_MAX};
use self::serve::Server;

/// The replies to open requests, and room for other events.
const EVENTS_MAX: usize = 2 * REQUESTS_MAX as usize;

/// Routes peers' frames to the tasks that fetch and serve documents.
pub(crate) struct Transfers {
    inventory: Arc<DocumentInventory>,
    server: Server,
    /// Chunks and new links, for the download in progress.
    events: mpsc::Sender<(Key, PeerEvent)>,
    /// Tells the fetcher that a peer may now have a document that none had before.
    news: watch::Sender<()>,
    /// `None` if it is disabled.
    network_document: Option<NetworkDocument>,
}

impl Transfers {
    /// Starts the tasks on the current runtime.
    pub(super) fn start(
        inventory: Arc<DocumentInventory>,
        client: &Client,
        net: &fasti_net::Handle,
    ) -> Self {
        let (events, received) = mpsc::channel(EVENTS_MAX);
        let (news, watched) = watch::channel(());
        let storage = Arc::clone(&client.services().storage);
        let server = Server::new(Arc::clone(&inventory), storage, net.clone());
        let fetcher =
            Fetcher::new(Arc::clone(&inventory), client.clone(), net.clone(), received, watched);
        tokio::spawn(fetcher.run());

        let network_document = client.network_document().ok().cloned();
        if let Some(document) = network_document.clone() {
            tokio::spawn(heads::report(document, client.clone(), net.clone()));
        }
        Self { inventory, server, events, news, network_document }
    }

    /// Never blocks. A frame that is dropped is requested again after a timeout.
    pub(super) fn receive(&mut self, peer: Key, frame: &[u8]) {
        match Message::decode(frame) {
            Some(Message::Request(range)) => self.server.enqueue(peer, range),
            Some(Message::Chunk(range, bytes)) => {
                let _ = self.events.try_send((peer, PeerEvent::Chunk { range, bytes }));
            }
            Some(Message::Missing(missing)) => {
                if self.inventory.set_missing_at(OfficeId(peer.0), &missing) {
                    self.news.send_replace(());
                }
            }
            Some(Message::Heads(report)) => {
                if let Some(document) = &self.network_document {
                    document.note_peer_heads(OfficeId(peer.0), report);
                }
            }
            None => tracing::debug!(%peer, "ignored an unreadable document frame"),
        }
    }

    /// A new link may lead to a missing document.
    pub(super) fn note_link(&self, peer: Key) {
        let _ = self.events.try_send((peer, PeerEvent::Linked));
        self.news.send_replace(());
    }
}
