//! Receives one document from one peer, from where any earlier attempt ended.
//!
//! The download requests consecutive byte ranges, and can have several unanswered requests at once. A [`Window`]
//! decides how many bytes that may be. A reply that is shorter than its range ends the document.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_api::{DocumentInventory, IncomingDocument};
use fasti_net::Key;
use fasti_policy::documents::{DOCUMENT_BYTES_MAX, DocumentHash};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::message::{Message, REQUESTS_MAX, Range, TIMEOUT};
use super::window::Window;

/// How often a download that receives nothing checks its link.
const LINK_CHECK_INTERVAL: Duration = Duration::from_millis(100);

pub(super) enum PeerEvent {
    /// The reply to a request.
    Chunk {
        range: Range,
        /// `None` if the peer lacks the document.
        bytes: Option<Vec<u8>>,
    },
    /// The peer has a new link. Requests on the previous one get no reply.
    Linked,
}

pub(super) enum Outcome {
    Stored,
    /// The peer lacks the document.
    Absent,
    /// The peer did not answer, or sent wrong bytes.
    PeerFailed,
    /// The download was paused, or its link was replaced.
    Interrupted,
    /// The content was wrong, but earlier attempts had supplied part of it.
    Discarded,
}

pub(super) struct Download {
    inventory: Arc<DocumentInventory>,
    net: fasti_net::Handle,
    peer: Key,
    hash: DocumentHash,
    /// The size that a policy states. Only a short chunk ends the document.
    size: u64,
    /// The partial file. `None` until this attempt has received some content.
    file: Option<IncomingDocument>,
    /// Whether an earlier attempt supplied the first bytes.
    is_resumed: bool,
    is_pausing: bool,
    /// The offset of the next request.
    offset: u32,
    /// The unanswered requests, and when each was sent. The peer answers in this order.
    open: VecDeque<(Range, Instant)>,
    window: Window,
    last_reply: Instant,
}

impl Download {
    pub(super) async fn new(
        inventory: &Arc<DocumentInventory>,
        net: &fasti_net::Handle,
        peer: Key,
        (size, hash): (u64, DocumentHash),
    ) -> io::Result<Self> {
        let received = blocking(inventory, move |inventory| Ok(inventory.files().received(hash)));
        let offset = u32::try_from(received.await?).unwrap_or(u32::MAX);
        Ok(Self {
            inventory: Arc::clone(inventory),
            net: net.clone(),
            peer,
            hash,
            size,
            file: None,
            is_resumed: offset > 0,
            is_pausing: false,
            offset,
            open: VecDeque::new(),
            window: Window::default(),
            last_reply: Instant::now(),
        })
    }

    pub(super) fn has_begun(&self) -> bool {
        self.file.is_some()
    }

    /// Ends the download once the open requests are answered, so that no bytes are sent twice.
    pub(super) fn pause(&mut self) {
        self.is_pausing = true;
    }

    /// Fills the window, and waits briefly for one reply. `None` if the download continues.
    pub(super) async fn step(
        &mut self,
        events: &mut mpsc::Receiver<(Key, PeerEvent)>,
    ) -> io::Result<Option<Outcome>> {
        let now = Instant::now();
        while let Some(range) = self.next_request(now) {
            self.open.push_back((range, Instant::now()));
            if !Message::Request(range).send(&self.net, self.peer).await {
                return Ok(Some(Outcome::PeerFailed));
            }
        }
        let Some(&(expected, requested)) = self.open.front() else {
            // Nothing is open and nothing more may be requested: after a pause, or beyond the largest possible document.
            return match self.is_pausing {
                true => Ok(Some(Outcome::Interrupted)),
                false => self.finish().await.map(Some),
            };
        };

        let pause = self.window.pause_until(now).map_or(LINK_CHECK_INTERVAL, |end| end - now);
        let event = timeout(pause.min(LINK_CHECK_INTERVAL), events.recv()).await.ok().flatten();
        match event.filter(|(peer, _)| *peer == self.peer).map(|(_, event)| event) {
            Some(PeerEvent::Linked) => Ok(Some(Outcome::Interrupted)),
            Some(PeerEvent::Chunk { range, bytes }) if range == expected => {
                let Some(bytes) = bytes else { return Ok(Some(Outcome::Absent)) };
                self.open.pop_front();
                self.last_reply = Instant::now();
                self.window.record(requested, self.last_reply, range.length);

                let is_last = bytes.len() != range.length as usize;
                self.write(bytes).await?;
                if is_last { self.finish().await.map(Some) } else { Ok(None) }
            }
            // No reply yet, or one that belongs to another peer or an earlier attempt.
            _ => {
                let is_alive =
                    self.last_reply.elapsed() < TIMEOUT && self.net.linked().contains(&self.peer);
                Ok((!is_alive).then_some(Outcome::PeerFailed))
            }
        }
    }

    /// The next range to request, if one may be sent now.
    fn next_request(&mut self, now: Instant) -> Option<Range> {
        let Self { hash, offset, .. } = *self;
        // The stated size may be wrong, so a request beyond it is allowed once all others are answered.
        let end = if self.open.is_empty() { u64::MAX } else { self.size };
        let is_past_end = u64::from(offset) > end.min(DOCUMENT_BYTES_MAX);
        let is_at_limit = self.open.len() >= usize::from(REQUESTS_MAX);
        let is_paced = !self.open.is_empty() && self.window.pause_until(now).is_some();
        if self.is_pausing || is_past_end || is_at_limit || is_paced {
            return None;
        }
        if self.open.is_empty() && !self.window.is_measured() {
            // An empty range measures the round trip. At offset 0, the peer would verify its file first.
            return Some(Range { hash, offset: 1, length: 0 });
        }
        let open_bytes = self.open.iter().map(|(range, _)| range.length).sum();
        let length = self.window.next_length(open_bytes)?;
        self.window.record_request(now, length);
        self.offset += length;
        Some(Range { hash, offset, length })
    }

    async fn write(&mut self, bytes: Vec<u8>) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let file = self.file.take();
        let hash = self.hash;
        let writing = blocking(&self.inventory, move |inventory| {
            let mut file = file.map_or_else(|| inventory.files().resume(hash), Ok)?;
            inventory.note_chunk();
            file.write(&bytes).map(|()| file)
        });
        self.file = Some(writing.await?);
        Ok(())
    }

    /// Stores the file if its content has the expected hash, and otherwise deletes it.
    async fn finish(&mut self) -> io::Result<Outcome> {
        let Self { peer, hash, is_resumed, .. } = *self;
        let file = self.file.take();
        let finishing = blocking(&self.inventory, move |inventory| {
            let file = file.map_or_else(|| inventory.files().resume(hash), Ok)?;
            if file.hash() == hash {
                return inventory.files().store(file).map(|()| Outcome::Stored);
            }
            tracing::warn!(%peer, %hash, is_resumed, "discarded a received document, which does not have its hash");
            file.discard()?;
            Ok(if is_resumed { Outcome::Discarded } else { Outcome::PeerFailed })
        });
        finishing.await
    }
}

/// Runs file I/O off the runtime's thread.
pub(super) async fn blocking<T: Send + 'static>(
    inventory: &Arc<DocumentInventory>,
    work: impl FnOnce(&DocumentInventory) -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let inventory = Arc::clone(inventory);
    tokio::task::spawn_blocking(move || work(&inventory)).await?
}
