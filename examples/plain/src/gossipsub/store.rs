//! The minimum of Fasti's job: a thread that makes messages durable before they are sent or reported, and batches receipts.

use std::fs::File;
use std::hash::{BuildHasher as _, RandomState};
use std::io::{Seek as _, Write as _};
use std::path::Path;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use super::node::{RECEIVED, Task, policy_id, spawn_essential};

/// The first 1 MiB is allocated in advance, block by block, like Fasti's journal. Syncing a file that grows takes longer.
const ALLOCATED_BLOCKS: usize = 256;
const BLOCK_BYTES: usize = 4096;
/// As many inputs as share a commit in Fasti.
const GROUP_MAX: usize = 2048;

// As in crates/core/src/receipt_queue.rs. Fasti names each policy by a hash, for which a padded ID stands here.
const RECEIPT_DELAY_MS: u64 = 500;
const JITTER_PER_NODE_MS: u64 = 100;
const JITTER_MAX_MS: u64 = 4_000;
const RECEIPT_ENTRIES_MAX: usize = 1024;
const HASH_BYTES: usize = 32;

pub type Handle = Sender<Record>;

pub enum Record {
    /// This node's publications.
    Request(Vec<Vec<u8>>),
    /// Another node's publication.
    Publication(Vec<u8>),
    /// Another node's receipt. It causes no sync of its own, which is less work than Fasti does.
    Receipt(Vec<u8>),
}

struct Store {
    file: File,
    tasks: UnboundedSender<Task>,
    nodes: usize,
    /// The content of the next receipts.
    hashes: Vec<u8>,
    receipt_due: Option<Instant>,
}

pub fn start(path: &Path, nodes: usize, tasks: UnboundedSender<Task>) -> anyhow::Result<Handle> {
    let mut file = File::create(path)?;
    for _ in 0..ALLOCATED_BLOCKS {
        file.write_all(&[0; BLOCK_BYTES])?;
    }
    file.sync_all()?;
    file.rewind()?;
    let (handle, records) = mpsc::channel();
    let store = Store { file, tasks, nodes, hashes: Vec::new(), receipt_due: None };
    spawn_essential(move || store.run(&records));
    Ok(handle)
}

impl Store {
    fn run(mut self, records: &Receiver<Record>) -> anyhow::Result<()> {
        loop {
            let until_due =
                self.receipt_due.map(|due| due.saturating_duration_since(Instant::now()));
            match records.recv_timeout(until_due.unwrap_or(Duration::MAX)) {
                Ok(first) => self.commit(std::iter::once(first).chain(records.try_iter()))?,
                Err(RecvTimeoutError::Timeout) => {}
                Err(error) => return Err(error.into()),
            }
            if self.receipt_due.take_if(|due| *due <= Instant::now()).is_some() {
                self.send_receipts()?;
            }
        }
    }

    /// Stores the waiting records with one write and at most one sync.
    fn commit(&mut self, records: impl Iterator<Item = Record>) -> anyhow::Result<()> {
        let (mut bytes, mut own, mut reports) = (Vec::new(), Vec::new(), String::new());
        for record in records.take(GROUP_MAX) {
            match record {
                Record::Request(publications) => {
                    bytes.extend(publications.concat());
                    own.extend(publications);
                }
                Record::Publication(publication) => {
                    let id = policy_id(&publication)?;
                    self.queue_receipt(&id);
                    reports += &format!("{RECEIVED}{id}\n");
                    bytes.extend(publication);
                }
                Record::Receipt(receipt) => bytes.extend(receipt),
            }
        }
        self.file.write_all(&bytes)?;
        if own.is_empty() && reports.is_empty() {
            return Ok(());
        }
        self.file.sync_data()?;
        print!("{reports}");
        if !own.is_empty() {
            self.tasks.send(Task::Publications(own))?;
        }
        Ok(())
    }

    fn queue_receipt(&mut self, id: &str) {
        self.hashes.extend(format!("{id:HASH_BYTES$}").bytes());
        self.receipt_due.get_or_insert_with(|| {
            let jitter = (JITTER_PER_NODE_MS * self.nodes as u64).min(JITTER_MAX_MS);
            let random = RandomState::new().hash_one(id);
            Instant::now() + Duration::from_millis(RECEIPT_DELAY_MS + random % jitter)
        });
    }

    /// Gossipsub signs them.
    fn send_receipts(&mut self) -> anyhow::Result<()> {
        self.file.write_all(&self.hashes)?;
        self.file.sync_data()?;
        for receipt in std::mem::take(&mut self.hashes).chunks(RECEIPT_ENTRIES_MAX * HASH_BYTES) {
            self.tasks.send(Task::Receipt(receipt.into()))?;
        }
        Ok(())
    }
}
