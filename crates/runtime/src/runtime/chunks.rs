//! Serves the log entries that a peer lacks: reads them from disk and sends them in chunks, with backpressure. Each
//! peer has at most one fetch, and a new one replaces it.
//!
//! Each fetch is a request that the peer has numbered. The engine calls [`ChunkServer`] for the core's effects, and must never wait,
//! so each method only starts a task. Besides fetches, it sends the other bulk traffic: comparison frames and previews.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use fasti_base::disk::{Disk, DiskError};
use fasti_base::ids::OfficeId;
use fasti_net::Key;
use fasti_query::present;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::Bundle;
use fasti_replication::log::{self, Wanted};
use tokio::runtime::Handle;

pub(crate) struct ChunkServer {
    /// Reads the latest commit each time. Entries never move, and a slow peer must not hold an old snapshot open.
    disk: Arc<dyn Disk>,
    net: fasti_net::Handle,
    runtime: Handle,
    queues: BTreeMap<OfficeId, Arc<PeerQueue>>,
}

/// One peer's fetches. However often it asks, at most one is being served and one waits.
#[derive(Default)]
struct PeerQueue {
    state: Mutex<QueueState>,
    /// Whether [`ChunkServer::send_frames`] is still sending to this peer.
    sending: AtomicBool,
}

#[derive(Default)]
struct QueueState {
    next: Option<ChunkRequest>,
    /// A task serves the queue, and looks at the next request before it ends.
    is_served: bool,
}

/// What a peer asks for.
struct ChunkRequest {
    /// The peer's number for this fetch, which each chunk repeats.
    number: u32,
    wanted: Wanted,
}

/// One fetch.
struct Fetch {
    to: OfficeId,
    request: ChunkRequest,
    queue: Arc<PeerQueue>,
    net: fasti_net::Handle,
    runtime: Handle,
}

impl ChunkServer {
    pub(crate) fn new(disk: Arc<dyn Disk>, net: fasti_net::Handle, runtime: Handle) -> Self {
        Self { disk, net, runtime, queues: BTreeMap::new() }
    }

    /// Sends frames as fast as the peer takes them. Drops them if others are under way to it, because the next comparison of the
    /// two logs repeats them.
    pub(crate) fn send_frames(&mut self, to: OfficeId, frames: Vec<Vec<u8>>) {
        let queue = Arc::clone(self.queues.entry(to).or_default());
        if queue.sending.swap(true, Ordering::AcqRel) {
            return;
        }
        let net = self.net.clone();
        self.runtime.spawn(async move {
            for frame in frames {
                if net.sync(Key(to.0), Bytes::from(frame)).await.is_err() {
                    break;
                }
            }
            queue.sending.store(false, Ordering::Release);
        });
    }

    /// Sends a joining node a preview of the calendar, which it shows until it has the log.
    /// It has the events from the time `from` on, in Unix seconds.
    pub(crate) fn send_preview(&self, to: OfficeId, from: i64) {
        let net = self.net.clone();
        let runtime = self.runtime.clone();
        let disk = Arc::clone(&self.disk);
        self.runtime.spawn_blocking(move || {
            let send = |message: Message| {
                runtime.block_on(net.sync(Key(to.0), Bytes::from(message.encode()))).is_ok()
            };
            if let Err(error) = present(&*disk, from, send) {
                // The peer then waits for the log.
                tracing::warn!(peer = %to, %error, "cannot send a preview to a joining node");
            }
        });
    }

    /// Queues a fetch in place of any waiting one, and starts a task for the peer unless one is running.
    pub(crate) fn serve(&mut self, to: OfficeId, number: u32, wanted: Wanted) {
        let queue = Arc::clone(self.queues.entry(to).or_default());
        {
            let mut state = queue.state();
            state.next = Some(ChunkRequest { number, wanted });
            if state.is_served {
                return;
            }
            state.is_served = true;
        }
        let net = self.net.clone();
        let runtime = self.runtime.clone();
        let disk = Arc::clone(&self.disk);
        self.runtime.spawn_blocking(move || {
            let _end = EndOnPanic(Arc::clone(&queue));
            while let Some(request) = queue.next() {
                let fetch = Fetch {
                    to,
                    request,
                    queue: Arc::clone(&queue),
                    net: net.clone(),
                    runtime: runtime.clone(),
                };
                if let Err(error) = fetch.run(&*disk) {
                    // The peer notices that nothing comes and asks again, here or elsewhere.
                    tracing::warn!(peer = %to, %error, "a fetch could not be served");
                }
            }
        });
    }
}

/// Lets another task serve the queue where one panicked.
struct EndOnPanic(Arc<PeerQueue>);

impl Drop for EndOnPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.state().is_served = false;
        }
    }
}

impl PeerQueue {
    fn state(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The next request; if there is none, the queue is served no more.
    fn next(&self) -> Option<ChunkRequest> {
        let mut state = self.state();
        state.is_served = state.next.is_some();
        state.next.take()
    }
}

impl Fetch {
    fn run(&self, disk: &dyn Disk) -> Result<(), DiskError> {
        log::serve(disk, &self.request.wanted, |bundle, last| self.send(bundle, last))?;
        tracing::debug!(peer = %self.to, "served a fetch");
        Ok(())
    }

    /// Sends a chunk, waiting for queue space. Returns false if a newer request replaced this one, or the link is gone.
    fn send(&self, bundle: Bundle, last: bool) -> bool {
        let frame = Message::Chunk { fetch: self.request.number, last, bundle }.encode();
        let is_replaced = self.queue.state().next.is_some();
        !is_replaced
            && self.runtime.block_on(self.net.sync(Key(self.to.0), Bytes::from(frame))).is_ok()
    }
}
