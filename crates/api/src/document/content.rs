//! One document, from its creation until it is replaced: its position in the change feed, its storage, and the times at
//! which its editors are due an answer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use fasti_core::CommandError;
use fasti_core::command::PolicyCalendarPlan;
use fasti_document::{Batch, Document, Error, Loader, Size, WriteResult};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::{DocumentStore, unavailable};

/// Bounds the memory for current values, because the whole document is in memory.
const CONTENT_BYTES_MAX: usize = 256 << 20;
/// An unchanged document's position is stored after this many changes, which a restart reads again.
const UNSTORED_CHANGES_MAX: u64 = 10_000;
/// A user's changes are answered after this much quiet, so that keystrokes become one write.
const QUIET: Duration = Duration::from_millis(200);
/// The longest that further changes delay an answer.
const ANSWER_DELAY_MAX: Duration = Duration::from_secs(2);
/// A full document is kept this long for its edits to be answered, and then this long for the answers to be sent.
const FINISH_TIMES: [Duration; 2] = [Duration::from_secs(60), Duration::from_secs(1)];

/// The facts that are stored with the document.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Checkpoint {
    pub(crate) id: String,
    /// Identifies the change feed. A restored database has a new one.
    pub(crate) numbering: u64,
    /// The number of erasures that preceded the document or do not concern it.
    pub(crate) erasures: u64,
    /// The number of requests to erase a person that preceded its branches.
    #[serde(default)]
    pub(crate) person_erasures: u64,
    /// The number of the last change that it reflects.
    pub(crate) position: u64,
    /// The day, time zone and release for which all policies were last read.
    pub(crate) read_for: String,
    size: Size,
    /// The number of stored chunks.
    changes: usize,
}

pub(crate) struct Content {
    pub(crate) checkpoint: Checkpoint,
    pub(crate) document: Document,
    /// The policies that the document may name, in its history too. `None` until the first update.
    pub(crate) policy_ids: Option<BTreeSet<String>>,
    /// Whether an error has left the document half changed.
    pub(crate) is_broken: bool,
    waiting: BTreeMap<String, Waiting>,
    /// When a client's change was last taken or answered.
    last_edit: Option<Instant>,
    /// The stored checkpoint's position, and its numbers of erasures.
    stored: (u64, [u64; 2]),
}

/// A user with unanswered changes.
struct Waiting {
    /// The number of the user's changes.
    changes: usize,
    since: Instant,
    due: Instant,
}

impl Content {
    pub(crate) fn new(numbering: u64, plan: &PolicyCalendarPlan) -> Result<Self, CommandError> {
        let PolicyCalendarPlan { erasures, person_erasures, .. } = *plan;
        let checkpoint = Checkpoint {
            id: new_id()?,
            numbering,
            erasures,
            person_erasures,
            ..Checkpoint::default()
        };
        Ok(Self::of(checkpoint, Document::new(random()?)))
    }

    pub(crate) fn load(store: &mut dyn DocumentStore) -> Result<Option<Self>, CommandError> {
        let mut loader = Loader::default();
        let Some(checkpoint) = store.load(&mut |chunk| loader.push(chunk)).map_err(unavailable)?
        else {
            return Ok(None);
        };
        let checkpoint: Checkpoint = serde_json::from_slice(&checkpoint).map_err(unavailable)?;
        let document =
            loader.finish(checkpoint.changes, checkpoint.size, random()?).map_err(unavailable)?;
        let mut content = Self::of(checkpoint, document);
        content.schedule_answers();
        Ok(Some(content))
    }

    fn of(checkpoint: Checkpoint, document: Document) -> Self {
        Self {
            stored: (checkpoint.position, [checkpoint.erasures, checkpoint.person_erasures]),
            checkpoint,
            document,
            policy_ids: None,
            is_broken: false,
            waiting: BTreeMap::new(),
            last_edit: None,
        }
    }

    /// Whether it has too much history, and its editors have had time to get their answers.
    pub(crate) fn has_expired(&self) -> bool {
        let is_answered = self.waiting.is_empty() && !self.document.has_backlog();
        let grace = FINISH_TIMES[usize::from(is_answered)];
        self.document.is_full() && self.last_edit.is_none_or(|time| time.elapsed() > grace)
    }

    /// Writes a plan's day and its policies as one change. Discard the document after an error.
    pub(crate) fn apply(
        &mut self,
        plan: &PolicyCalendarPlan,
        policies: &[(String, Option<Value>)],
    ) -> Result<(), CommandError> {
        self.document.update(&plan.today, &plan.time_zone, policies).map_err(unavailable)?;
        if self.document.size().current() > CONTENT_BYTES_MAX {
            return Err(unavailable(format!(
                "the policies exceed its limit of {} MiB",
                CONTENT_BYTES_MAX >> 20
            )));
        }
        Ok(())
    }

    /// Adds the answers to a user's branch. The document must reflect the batch's writes.
    pub(crate) fn answer(
        &mut self,
        user: &str,
        batch: Batch,
        results: Vec<WriteResult>,
    ) -> Result<(), Error> {
        self.is_broken = true;
        let answered = self.document.answer(user, batch, results);
        self.is_broken = matches!(answered, Err(Error::Automerge(_)));
        answered?;
        self.last_edit = Some(Instant::now());
        Ok(())
    }

    /// Returns the time at which each user with unanswered changes is due.
    pub(crate) fn schedule_answers(&mut self) -> BTreeMap<String, Instant> {
        let (now, mut earlier) = (Instant::now(), std::mem::take(&mut self.waiting));
        for (user, changes) in self.document.waiting() {
            let mut waiting =
                earlier.remove(user).unwrap_or(Waiting { changes: 0, since: now, due: now });
            if std::mem::replace(&mut waiting.changes, changes) != changes {
                waiting.due = (now + QUIET).min(waiting.since + ANSWER_DELAY_MAX);
                self.last_edit = Some(now);
            }
            self.waiting.insert(user.to_owned(), waiting);
        }
        self.waiting.iter().map(|(user, waiting)| (user.clone(), waiting.due)).collect()
    }

    /// Makes all changes durable, if there is a store. Discard the document after an error.
    pub(crate) fn store(
        &mut self,
        store: Option<&mut dyn DocumentStore>,
    ) -> Result<(), CommandError> {
        let Checkpoint { position, changes: first, erasures, person_erasures, .. } =
            self.checkpoint;
        let (chunks, erasures) = (self.document.take_unstored(), [erasures, person_erasures]);
        if chunks.is_empty()
            && position < self.stored.0 + UNSTORED_CHANGES_MAX
            && erasures == self.stored.1
        {
            return Ok(());
        }
        self.checkpoint.changes += chunks.len();
        self.checkpoint.size = self.document.size();
        if let Some(store) = store {
            let checkpoint = serde_json::to_vec(&self.checkpoint).map_err(unavailable)?;
            store.write(&checkpoint, first, &chunks).map_err(unavailable)?;
        }
        self.stored = (position, erasures);
        Ok(())
    }

    /// Changes with every stored change, in the shared document or in a branch.
    pub(crate) fn version(&self) -> (String, usize) {
        (self.checkpoint.id.clone(), self.checkpoint.changes)
    }
}

/// A version 4 UUID in Base58Check, as automerge-repo expects.
fn new_id() -> Result<String, CommandError> {
    let mut uuid: [u8; 16] = random()?;
    uuid[6] = (uuid[6] & 0x0f) | 0x40;
    uuid[8] = (uuid[8] & 0x3f) | 0x80;
    let checksum = Sha256::digest(Sha256::digest(uuid));
    Ok(bs58::encode([&uuid[..], &checksum[..4]].concat()).into_string())
}

fn random<const N: usize>() -> Result<[u8; N], CommandError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(unavailable)?;
    Ok(bytes)
}
