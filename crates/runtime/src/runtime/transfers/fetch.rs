//! The task that keeps the directory of documents in line with the log: it fetches, smallest first, deletes and verifies.
//!
//! A policy refers to an attached document by the file's hash. The task plans by comparing the directory with the log,
//! and queues the missing documents. One that no peer had is tried again after a new link, or a change in a peer's
//! inventory.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_api::{Client, DocumentInventory, Holdings, MissingDocuments};
use fasti_net::Key;
use fasti_policy::documents::DocumentHash;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};

use super::download::{Download, Outcome, PeerEvent, blocking};
use super::message::Message;

/// The longest wait between plans. It applies if only the directory has changed.
const IDLE_INTERVAL: Duration = Duration::from_secs(2);
/// The shortest wait, so that a burst of writes costs one plan.
const PAUSE: Duration = Duration::from_millis(100);
/// How often the queue is planned again during transfers, so that smaller documents and erasures do not wait for a backlog.
const PLAN_INTERVAL: Duration = Duration::from_millis(500);
/// The time that other documents get before peers are asked again for those that no peer had.
const RETRY_PAUSE: Duration = Duration::from_secs(2);
/// How often peers are asked again without any news, and one stored document is verified.
const ROUND: Duration = Duration::from_secs(60);

pub(super) struct Fetcher {
    inventory: Arc<DocumentInventory>,
    client: Client,
    net: fasti_net::Handle,
    events: mpsc::Receiver<(Key, PeerEvent)>,
    /// Changes when a peer may have a missing document.
    news: watch::Receiver<()>,
    attempts: Attempts,
    /// The sizes and hashes of the documents to fetch, smallest first.
    queue: VecDeque<(u64, DocumentHash)>,
    last_plan: Instant,
    /// When the current [`ROUND`] began.
    round_start: Instant,
}

/// The attempts since the last news from a peer.
#[derive(Default)]
struct Attempts {
    /// No peer had these.
    unavailable: BTreeSet<DocumentHash>,
    /// When the last of them was added.
    last_failure: Option<Instant>,
    /// These peers did not answer, or sent wrong bytes.
    failed: BTreeSet<Key>,
    /// The missing documents that peers were last told about.
    reported: Option<MissingDocuments>,
}

impl Fetcher {
    pub(super) fn new(
        inventory: Arc<DocumentInventory>,
        client: Client,
        net: fasti_net::Handle,
        events: mpsc::Receiver<(Key, PeerEvent)>,
        news: watch::Receiver<()>,
    ) -> Self {
        let now = Instant::now();
        Self {
            inventory,
            client,
            net,
            events,
            news,
            attempts: Attempts::default(),
            queue: VecDeque::new(),
            last_plan: now,
            round_start: now,
        }
    }

    /// Runs until the node stops. It subscribes to the log's changes before each plan, so that none is missed.
    pub(super) async fn run(mut self) {
        let mut last_error = None;
        while let Ok(mut changes) = self.client.follow() {
            let planned = self.plan().await;
            let result = if planned.is_ok() && !self.queue.is_empty() {
                // A follower makes the engine keep its changes in memory.
                drop(changes);
                self.fetch_queue().await
            } else {
                tokio::select! {
                    biased;
                    _ = self.news.changed() => self.attempts = Attempts::default(),
                    _ = timeout(IDLE_INTERVAL, changes.recv()) => {}
                }
                drop(changes);
                planned
            };
            let error = result.err().map(|error| error.to_string());
            if error.is_some() && error != last_error {
                tracing::warn!(error, "cannot update the policies' documents; retrying");
            }
            last_error = error;
            sleep(PAUSE).await;
        }
    }

    /// Fetches the queued documents in order. An interrupted download is repeated, or yields to the queue's new first one.
    async fn fetch_queue(&mut self) -> io::Result<()> {
        while let Some(&wanted) = self.queue.front() {
            let outcome = self.fetch_from_any(wanted).await;
            match outcome {
                Ok(Outcome::Interrupted) => continue,
                Ok(Outcome::Stored) => self.inventory.set_store_error(None),
                _ => {
                    let (_, hash) = wanted;
                    self.attempts.unavailable.insert(hash);
                    self.attempts.last_failure = Some(Instant::now());
                }
            }
            outcome.inspect_err(|error| self.inventory.set_store_error(Some(error)))?;
            self.queue.retain(|other| *other != wanted);
            if self.last_plan.elapsed() >= PLAN_INTERVAL {
                self.plan().await?;
            }
        }
        Ok(())
    }

    /// Compares the directory with the log, reports the result to peers, and fills the queue.
    async fn plan(&mut self) -> io::Result<()> {
        let storage = Arc::clone(&self.client.services().storage);
        let holdings =
            blocking(&self.inventory, move |inventory| inventory.update(&*storage)).await?;
        if self.round_start.elapsed() >= ROUND {
            self.round_start = Instant::now();
            self.news.mark_changed();
            self.verify_one(&holdings).await?;
        }

        // During the pause, news stays unread, so that it counts afterward.
        let may_retry = self.attempts.last_failure.is_none_or(|time| time.elapsed() >= RETRY_PAUSE);
        if may_retry && self.news.borrow_and_update().has_changed() {
            self.attempts = Attempts::default();
        }

        self.report_missing(&holdings);
        if holdings.missing.is_empty() {
            self.inventory.set_store_error(None);
        }

        let unavailable = &self.attempts.unavailable;
        let wanted = holdings.wanted.iter().filter(|(_, hash)| !unavailable.contains(hash));
        self.queue = wanted.copied().collect();
        self.last_plan = Instant::now();
        Ok(())
    }

    /// Tells the linked peers which documents this office lacks, unless they know already or no policy ever had one.
    fn report_missing(&mut self, holdings: &Holdings) {
        let reported = &mut self.attempts.reported;
        let summary = holdings.summary();
        if holdings.is_used && reported.as_ref() != Some(&summary) {
            let frame = Message::Missing(reported.insert(summary).clone()).encode();
            self.net.linked().into_iter().for_each(|peer| self.net.push(peer, frame.clone()));
        }
    }

    /// Checks one stored document against its hash, by opening it. The clock picks the document, so a restart does not start over.
    async fn verify_one(&self, holdings: &Holdings) -> io::Result<()> {
        let round = jiff::Timestamp::now().as_second().unsigned_abs() / ROUND.as_secs();
        let Some(position) = round.checked_rem(holdings.stored.len() as u64) else { return Ok(()) };
        let hash = holdings.stored[position as usize];
        blocking(&self.inventory, move |inventory| inventory.files().open(hash).map(drop)).await
    }

    async fn fetch_from_any(&mut self, wanted: (u64, DocumentHash)) -> io::Result<Outcome> {
        let (_, hash) = wanted;
        let mut peers = self.net.linked();
        peers.retain(|peer| !self.attempts.failed.contains(peer));
        // Spreads a backlog over the peers.
        peers.sort_by_key(|peer| peer.0[0] ^ hash.0[0]);
        for peer in peers {
            let mut outcome = self.fetch(peer, wanted).await?;
            if matches!(outcome, Outcome::Discarded) {
                // Only a download from the start shows whether this peer is at fault.
                outcome = self.fetch(peer, wanted).await?;
            }
            match outcome {
                Outcome::Stored | Outcome::Interrupted => return Ok(outcome),
                Outcome::Absent | Outcome::Discarded => {}
                Outcome::PeerFailed => drop(self.attempts.failed.insert(peer)),
            }
        }
        Ok(Outcome::Absent)
    }

    async fn fetch(&mut self, peer: Key, wanted: (u64, DocumentHash)) -> io::Result<Outcome> {
        // Discard the replies and link changes that concern earlier downloads.
        while self.events.try_recv().is_ok() {}
        let mut download = Download::new(&self.inventory, &self.net, peer, wanted).await?;
        loop {
            if let Some(outcome) = download.step(&mut self.events).await? {
                return Ok(outcome);
            }
            // A plan consumes news, which may concern a peer that has just been asked.
            if download.has_begun() && self.last_plan.elapsed() >= PLAN_INTERVAL {
                self.plan().await?;
                if self.queue.front() != Some(&wanted) {
                    download.pause();
                }
            }
        }
    }
}
