//! The task that keeps the directory of documents in line with the log: it fetches, deletes and verifies.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_api::{Client, DocumentInventory, Holdings, MissingDocuments};
use fasti_core::policy::documents::{DOCUMENT_BYTES_MAX, DocumentHash};
use fasti_net::{self as net, Key};
use tokio::sync::{Notify, mpsc};
use tokio::time::{sleep, timeout};

use super::message::{CHUNK_BYTES_MAX, Message, Range, TIMEOUT};

/// The longest wait between passes. It applies if only the directory has changed.
const IDLE_INTERVAL: Duration = Duration::from_secs(2);
/// The shortest wait, so that a burst of writes costs one pass.
const PAUSE: Duration = Duration::from_millis(100);
/// A pass starts no transfer after this time, so that new documents and erasures do not wait for a backlog.
const PASS_TIME: Duration = Duration::from_secs(2);
/// How often peers are asked again without any news, and one stored document is verified.
const ROUND: Duration = Duration::from_secs(60);
/// Chunks grow while they arrive faster than this, and shrink otherwise. That limits the time for which one occupies a link.
const CHUNK_TIME: Duration = Duration::from_millis(100);
const CHUNK_BYTES_MIN: u32 = 16 << 10;

pub(super) type Reply = (Key, Range, Option<Vec<u8>>);

pub(super) struct Fetcher {
    pub(super) inventory: Arc<DocumentInventory>,
    pub(super) client: Client,
    pub(super) net: net::Handle,
    pub(super) replies: mpsc::Receiver<Reply>,
}

/// The attempts since the last news from a peer.
#[derive(Default)]
struct Attempts {
    /// No peer had these.
    unavailable: BTreeSet<DocumentHash>,
    /// These peers did not answer, or sent wrong bytes.
    failed: BTreeSet<Key>,
    reported: Option<MissingDocuments>,
}

enum Outcome {
    Stored,
    Absent,
    PeerFailed,
}

impl Fetcher {
    pub(super) async fn run(mut self, news: Arc<Notify>) {
        let (mut attempts, mut round, mut last_error) = (Attempts::default(), Instant::now(), None);
        while let Ok(mut changes) = self.client.follow() {
            let is_new_round = round.elapsed() >= ROUND;
            if is_new_round {
                (attempts, round) = (Attempts::default(), Instant::now());
            }
            let result = self.pass(&mut attempts, is_new_round).await;
            let error = result.as_ref().err().map(ToString::to_string);
            if error.is_some() && error != last_error {
                tracing::warn!(error, "cannot update the policies' documents; retrying");
            }
            last_error = error;
            if !result.unwrap_or(false) {
                tokio::select! {
                    biased;
                    () = news.notified() => attempts = Attempts::default(),
                    _ = timeout(IDLE_INTERVAL, changes.recv()) => {}
                }
            }
            // A follower makes the engine keep its changes in memory.
            drop(changes);
            sleep(PAUSE).await;
        }
    }

    /// Returns whether it tried to fetch anything.
    async fn pass(&mut self, attempts: &mut Attempts, verifies: bool) -> io::Result<bool> {
        let storage = Arc::clone(&self.client.services().storage);
        let holdings = self.blocking(move |inventory| inventory.update(&*storage)).await?;
        let summary = holdings.summary();
        if holdings.is_used && attempts.reported.as_ref() != Some(&summary) {
            let frame = Message::Missing(attempts.reported.insert(summary).clone()).encode();
            self.net.linked().into_iter().for_each(|peer| self.net.push(peer, frame.clone()));
        }
        if holdings.missing.is_empty() {
            self.inventory.set_store_error(None);
        }
        if verifies {
            self.verify_one(&holdings).await?;
        }
        let (started, mut has_tried) = (Instant::now(), false);
        for hash in &holdings.missing {
            if started.elapsed() < PASS_TIME && attempts.unavailable.insert(*hash) {
                has_tried = true;
                self.fetch_from_any(*hash, attempts).await?;
            }
        }
        Ok(has_tried)
    }

    /// The clock picks the document, so a restart does not start over.
    async fn verify_one(&self, holdings: &Holdings) -> io::Result<()> {
        let round = jiff::Timestamp::now().as_second().unsigned_abs() / ROUND.as_secs();
        let Some(position) = round.checked_rem(holdings.stored.len() as u64) else { return Ok(()) };
        let hash = holdings.stored[position as usize];
        self.blocking(move |inventory| inventory.files().open(hash).map(drop)).await
    }

    async fn fetch_from_any(
        &mut self,
        hash: DocumentHash,
        attempts: &mut Attempts,
    ) -> io::Result<()> {
        let mut peers = self.net.linked();
        peers.retain(|peer| !attempts.failed.contains(peer));
        // Spreads a backlog over the peers.
        peers.sort_by_key(|peer| peer.0[0] ^ hash.0[0]);
        for peer in peers {
            let outcome = self.fetch(peer, hash).await;
            match outcome.inspect_err(|error| self.inventory.set_store_error(Some(error)))? {
                Outcome::Stored => {
                    self.inventory.set_store_error(None);
                    attempts.unavailable.remove(&hash);
                    break;
                }
                Outcome::Absent => {}
                Outcome::PeerFailed => drop(attempts.failed.insert(peer)),
            }
        }
        Ok(())
    }

    async fn fetch(&mut self, peer: Key, hash: DocumentHash) -> io::Result<Outcome> {
        let (mut range, mut incoming) = (
            Range { hash, offset: 0, length: CHUNK_BYTES_MIN },
            None::<fasti_api::IncomingDocument>,
        );
        while u64::from(range.offset) <= DOCUMENT_BYTES_MAX {
            let started = Instant::now();
            let Some((_, _, bytes)) = self.request(peer, range).await else {
                return Ok(Outcome::PeerFailed);
            };
            let Some(bytes) = bytes else { return Ok(Outcome::Absent) };
            let is_last = bytes.len() != range.length as usize;
            range.offset += range.length;
            let length =
                if started.elapsed() < CHUNK_TIME { range.length * 2 } else { range.length / 2 };
            range.length = length.clamp(CHUNK_BYTES_MIN, CHUNK_BYTES_MAX);
            let writing = self.blocking(move |inventory| {
                let mut file = incoming.map_or_else(|| inventory.files().begin(), Ok)?;
                file.write(&bytes).map(|()| file)
            });
            let file = writing.await?;
            if !is_last {
                incoming = Some(file);
            } else if file.hash() == hash {
                self.blocking(move |inventory| inventory.files().store(file)).await?;
                return Ok(Outcome::Stored);
            } else {
                break;
            }
        }
        tracing::warn!(%peer, %hash, "discarded a peer's document, which does not have its hash");
        Ok(Outcome::PeerFailed)
    }

    /// `None` if the link ends or the peer does not answer.
    async fn request(&mut self, peer: Key, range: Range) -> Option<Reply> {
        while self.replies.try_recv().is_ok() {}
        Message::Request(range).send(&self.net, peer).await.then_some(())?;
        let started = Instant::now();
        while started.elapsed() < TIMEOUT && self.net.linked().contains(&peer) {
            if let Ok(reply) = timeout(PAUSE, self.replies.recv()).await {
                let (sender, answered, _) = reply.as_ref()?;
                if (*sender, *answered) == (peer, range) {
                    return reply;
                }
            }
        }
        None
    }

    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&DocumentInventory) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let inventory = Arc::clone(&self.inventory);
        tokio::task::spawn_blocking(move || work(&inventory)).await?
    }
}
