//! Replicates policies' documents, outside the core and the log.
//!
//! An office asks its peers for each document that it lacks. One chunk is in flight at a time, on the sync lane, so a
//! transfer never builds a queue in front of log entries.

mod fetch;
mod message;
mod serve;

use std::sync::Arc;

use fasti_api::{Client, DocumentInventory};
use fasti_core::OfficeId;
use fasti_net::{self as net, Key};
use tokio::sync::{Notify, mpsc};

use self::fetch::{Fetcher, Reply};
use self::message::Message;
pub(super) use self::message::is_transfer;
use self::serve::Server;

/// More replies than this were not requested.
const REPLIES_MAX: usize = 16;

/// Routes peers' frames to the tasks that fetch and serve documents.
pub(crate) struct Transfers {
    inventory: Arc<DocumentInventory>,
    server: Server,
    replies: mpsc::Sender<Reply>,
    news: Arc<Notify>,
}

impl Transfers {
    /// Starts the tasks on the current runtime.
    pub(super) fn start(
        inventory: Arc<DocumentInventory>,
        client: &Client,
        net: &net::Handle,
    ) -> Self {
        let (replies, received) = mpsc::channel(REPLIES_MAX);
        let news = Arc::new(Notify::new());
        let storage = Arc::clone(&client.services().storage);
        let server = Server::new(Arc::clone(&inventory), storage, net.clone());
        let fetcher = Fetcher {
            inventory: Arc::clone(&inventory),
            client: client.clone(),
            net: net.clone(),
            replies: received,
        };
        tokio::spawn(fetcher.run(Arc::clone(&news)));
        Self { inventory, server, replies, news }
    }

    /// Never blocks. A frame that is dropped is requested again after a timeout.
    pub(super) fn receive(&mut self, peer: Key, frame: &[u8]) {
        match Message::decode(frame) {
            Some(Message::Request(range)) => self.server.enqueue(peer, range),
            Some(Message::Chunk(range, bytes)) => drop(self.replies.try_send((peer, range, bytes))),
            Some(Message::Missing(missing)) => {
                if self.inventory.set_missing_at(OfficeId(peer.0), &missing) {
                    self.news.notify_one();
                }
            }
            None => tracing::debug!(%peer, "ignored an unreadable document frame"),
        }
    }

    /// A new link may lead to a missing document.
    pub(super) fn note_link(&self) {
        self.news.notify_one();
    }
}
