//! Answers requests for chunks. Each peer has its own task, so a slow one delays no other.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::sync::Arc;

use fasti_api::DocumentInventory;
use fasti_api::services::Storage;
use fasti_net::{self as net, Key};
use fasti_query::{DocumentReference, Reader};
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use super::message::{CHUNK_BYTES_MAX, Message, REQUESTS_MAX, Range};

/// A peer's open requests, and as many from before a timeout or a lost link.
const QUEUE_MAX: usize = 2 * REQUESTS_MAX as usize;

pub(super) struct Server {
    source: ServedFiles,
    runtime: Handle,
    queues: BTreeMap<Key, mpsc::Sender<Range>>,
}

#[derive(Clone)]
struct ServedFiles {
    inventory: Arc<DocumentInventory>,
    storage: Arc<dyn Storage>,
    net: net::Handle,
}

impl Server {
    pub(super) fn new(
        inventory: Arc<DocumentInventory>,
        storage: Arc<dyn Storage>,
        net: net::Handle,
    ) -> Self {
        Self {
            source: ServedFiles { inventory, storage, net },
            runtime: Handle::current(),
            queues: BTreeMap::new(),
        }
    }

    pub(super) fn enqueue(&mut self, peer: Key, range: Range) {
        let queue = self.queues.entry(peer).or_insert_with(|| {
            let (queue, requests) = mpsc::channel(QUEUE_MAX);
            self.runtime.spawn(self.source.clone().serve(peer, requests));
            queue
        });
        let _ = queue.try_send(range);
    }
}

impl ServedFiles {
    async fn serve(self, peer: Key, mut requests: mpsc::Receiver<Range>) {
        while let Some(range) = requests.recv().await {
            let source = self.clone();
            let Ok(read) = tokio::task::spawn_blocking(move || source.read(range)).await else {
                continue;
            };
            let bytes = read.unwrap_or_else(|error| {
                tracing::warn!(%error, hash = %range.hash, "cannot read a document for a peer");
                None
            });
            Message::Chunk(range, bytes).send(&self.net, peer).await;
        }
    }

    /// Unpublished, private and erased documents never leave the office.
    fn read(&self, Range { hash, offset, length }: Range) -> io::Result<Option<Vec<u8>>> {
        let disk = self.storage.snapshot()?;
        let files = self.inventory.files();
        let references =
            Reader::office(&*disk).document_references(Some(hash)).map_err(io::Error::other)?;
        if !references.iter().any(DocumentReference::is_shared) {
            return Ok(None);
        }

        // `open` verifies the whole file, so only the first chunk does that.
        let file = if offset == 0 { files.open(hash)? } else { File::open(files.path(hash)).ok() };
        let Some(mut file) = file else { return Ok(None) };
        let mut bytes = Vec::new();
        file.seek(SeekFrom::Start(offset.into()))?;
        file.take(length.min(CHUNK_BYTES_MAX).into()).read_to_end(&mut bytes)?;
        Ok(Some(bytes))
    }
}
