//! One user's document: the policies, the changes of that user's clients, and the node's answers.
//!
//! The node writes the clients' changes to its log, a [`Batch`] at a time. It then *answers* them with a change of its own, which
//! reports their outcomes and corrects the values. The correct values come from the [`Shared`] document, which has the adopted
//! policies. A policy that may differ from the shared one is marked as stale.
//!
//! In a *text document*, strings are collaborative text, and users type into them directly. Such a document also keeps
//! the user's half-typed values, and those that await approval: its [`OwnValues`].
//!
//! The value that Automerge shows for a field can be a mix of concurrent edits, so `intent` finds the one that the user meant. A
//! `past` is a set of changes with all of their ancestors, which a change of the node will follow.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use automerge::transaction::CommitOptions;
use automerge::{Automerge, AutomergeError, Change, ChangeHash, ROOT, ReadDoc as _};
use serde_json::Value;

use super::actors::{Author, editor_actor};
use super::edits::{Batch, BatchReader, unanswered_max};
use super::history::History;
use super::intent::{Cache, Intent};
use super::operation_cache::Operations;
use super::outcomes::Answer;
use super::own_values::{OwnValues, PENDING_TAG};
use super::pending::WorkingCopy;
use super::shared::{Shared, policy_ids};
use super::update::{Strings, Update};
use super::versions::Unwritten;
use super::{answers, assignments, texts};
use crate::ancestors::Ancestors;
use crate::error::{Error, MESSAGE_BYTES_MAX};
use crate::json;
use crate::paths::{EDITS, POLICIES, Path, TERMS, TIME_ZONE, TODAY};

/// A document is *full* once it has this much history, plus half the size of its current values.
const HISTORY_BYTES: usize = 32 << 20;
/// A full document takes this much more, so that it can finish the changes that have arrived. A message of plain strings
/// becomes five times as much history.
const OVERRUN_BYTES: usize = 6 * MESSAGE_BYTES_MAX;
/// Automerge's memory grows with the product of actors and changes.
const ACTORS_MAX: usize = 1024;
/// The number of stale policies that one step writes. Other users' documents get their turn between the steps.
const POLICIES_AT_ONCE: usize = 32;

/// The message of a node's change that sets `edits.stopped` starts with this.
pub(crate) const STOPPED: &str = "stopped: ";
/// The message of the change that removes it.
pub(crate) const RESUMED: &str = "resumed";

/// The facts from which an editor's document is updated.
pub struct Source<'a> {
    pub(crate) shared: &'a Shared,
    /// Whether the document has the shared one's ID, so that a client can start from a download.
    pub(crate) takes_downloads: bool,
    pub(crate) working_copy: &'a dyn Fn(&str) -> Result<Option<WorkingCopy>, Error>,
    pub(crate) now: Instant,
}

/// A user's document, while it is loaded.
pub struct Editor {
    pub(crate) history: History,
    pub(crate) operations: Operations,
    /// The message of the change that set `edits.stopped`, while that is set.
    pub(crate) stopped: Option<String>,
    /// Each connection whose changes wait for their turn holds a reference.
    pub(crate) backlog: Arc<()>,
    /// Whether Automerge has failed on a client's change, so that the document must be loaded again.
    pub(crate) needs_reload: bool,
    /// The IDs of the stale policies. `None` if the document is up to date. An empty set means that only the root's other keys,
    /// such as `today`, may differ.
    pub(crate) stale: Option<BTreeSet<String>>,
    strings: Strings,
    /// Whether some unanswered changes may be in the log. Until they are answered, it takes no more: a new change
    /// could join a write and change its idempotency key.
    is_sealed: bool,
    /// The values that the user meant, where Automerge showed a mix of concurrent edits.
    meant: Cache,
    /// The fields whose last edit was refused or dated.
    unwritten: Unwritten,
    own_values: OwnValues,
}

impl Editor {
    /// The next changes to answer. Until [`Self::answer`], it takes no changes, so that each call and each restart
    /// gives the same writes.
    pub fn unanswered(&mut self) -> Option<Batch> {
        let reader =
            BatchReader::new(&self.history, &self.own_values, &mut self.meant, self.strings);
        let mut batch = reader.read(&mut self.operations)?;
        batch.unwritten = self.unwritten.clone();
        self.is_sealed = true;
        Some(batch)
    }

    /// Answers a batch whose edits all have their results. Does nothing if it is answered already.
    /// The shared document must reflect those writes.
    ///
    /// # Errors
    /// If Automerge fails, or a working copy cannot be read.
    pub fn answer(&mut self, source: &Source<'_>, mut batch: Batch) -> Result<(), Error> {
        let first_unanswered = self.history.unanswered.values().next().map(Change::hash);
        if first_unanswered != batch.hashes.first().copied() {
            return Ok(());
        }

        self.unwritten = std::mem::take(&mut batch.unwritten);
        if self.strings == Strings::Text {
            for recorded in &batch.recorded {
                self.own_values.note(&recorded.edit, &recorded.outcomes, source.now);
            }
        }

        let ids = self.touched_policies(source.shared, &batch);

        // The answer descends from the batch and from earlier answers, but not from clients' later changes.
        let batch_positions = self.history.positions(&batch.hashes);
        let past = self.history.answered.union(&self.history.ancestors(&batch_positions));
        let policies = self.wanted(source, &past, ids)?;

        // Correct the values that clients have assigned in a way that cannot hide their next assignments.
        let wanted = batch.touched.iter().map(|path| (path, value_at_path(&policies, path)));
        let past = assignments::settle(
            &mut self.history,
            &mut self.operations,
            self.strings,
            &past,
            wanted,
        )?;

        // Write the remaining differences, and the outcomes.
        let strings = self.strings;
        let expired = answers::expired(&batch, &self.history);
        self.history.write(&past, CommitOptions::default(), |tx, size| {
            let mut update = Update::new(tx, size, strings);
            let map = write_root(&mut update, source.shared)?;
            for (id, policy) in &policies {
                update.set(&map, id, policy.as_ref())?;
            }
            answers::write(&mut update, strings, &batch, &expired)
        })?;

        self.is_sealed = false;
        self.write_stale(source)
    }

    /// The answers that it still has for these changes.
    pub fn answers(&self, changes: &[ChangeHash]) -> Vec<Answer> {
        changes.iter().filter_map(|hash| answers::find(&self.history.document, hash)).collect()
    }

    /// Its content, with the shared document's latest values. If changes are unanswered, their answer brings those:
    /// the shared document may already have their results, which would hide or double the client's.
    ///
    /// # Errors
    /// As for [`Self::answer`].
    pub fn current(&mut self, source: &Source<'_>) -> Result<&Automerge, Error> {
        while !self.catch_up(source)? {}
        Ok(&self.history.document)
    }

    /// Whether it has so much history that it takes no changes from clients.
    pub fn is_closed(&self) -> bool {
        self.excess_bytes() > OVERRUN_BYTES || self.history.actor_count() >= 2 * ACTORS_MAX
    }

    /// Whether a connection holds changes that it will still take.
    pub fn has_backlog(&self) -> bool {
        Arc::strong_count(&self.backlog) > 1 && !self.is_closed()
    }

    /// An empty document.
    pub(crate) fn new(strings: Strings) -> Self {
        Self {
            history: History::default(),
            operations: Operations::default(),
            stopped: None,
            backlog: Arc::default(),
            needs_reload: false,
            stale: None,
            strings,
            is_sealed: false,
            meant: Cache::default(),
            unwritten: Unwritten::default(),
            own_values: OwnValues::default(),
        }
    }

    /// A copy of the shared document, whose first chunk has all of it.
    pub(crate) fn fork(shared: &mut Shared) -> Self {
        let mut history = shared.history.clone();
        history.unstored = vec![shared.save().to_vec()];
        Self { history, ..Self::new(Strings::Scalar) }
    }

    /// Takes the next stored chunk. The first one can be a whole saved document. Each later one is a change, or belongs to the
    /// user's own values.
    pub(crate) fn load(&mut self, chunk: &[u8]) -> Result<(), Error> {
        if self.history.links.is_empty() {
            // A directly loaded document grows to several times its size when it is edited, so this applies its changes.
            let mut changes = Automerge::load(chunk)?.get_changes(&[]).into_iter();
            return changes.try_for_each(|change| self.history.load(change, Author::Node));
        }

        if let [PENDING_TAG, json @ ..] = chunk {
            return self.own_values.load(json);
        }

        let change = Change::try_from(chunk).map_err(|_| Error::Damaged)?;
        let author = Author::of(change.actor_id());
        if let Some(message) = change.message()
            && author == Author::Node
        {
            self.stopped = message.starts_with(STOPPED).then(|| message.to_owned());
        }
        self.history.load(change, author)
    }

    /// Prepares a new or loaded document for use.
    pub(crate) fn start(&mut self, id: &str, user: &str) -> Result<(), Error> {
        self.is_sealed = !self.history.unanswered.is_empty();
        self.history.document.set_actor(editor_actor(id, user));
        self.history.apply()
    }

    /// Notes that the root's keys and these policies may differ from the shared document's.
    pub(crate) fn mark_stale(&mut self, ids: impl Iterator<Item = String>) {
        self.stale.get_or_insert_default().extend(ids);
    }

    pub(crate) fn mark_all_stale(&mut self, shared: &Shared) {
        let ids = [shared.document(), &self.history.document].into_iter().flat_map(policy_ids);
        self.stale.get_or_insert_default().extend(ids);
    }

    /// One step of [`Self::current`]. Returns whether it was the last.
    pub(crate) fn catch_up(&mut self, source: &Source<'_>) -> Result<bool, Error> {
        if !self.history.unanswered.is_empty() {
            return Ok(true);
        }
        self.end_pauses(source.now);
        self.write_stale(source)?;
        Ok(self.stale.is_none())
    }

    /// Ends the pauses that are over, and returns whether there were any.
    pub(crate) fn end_pauses(&mut self, now: Instant) -> bool {
        let policies = self.own_values.resume(now);
        for id in &policies {
            self.stale.get_or_insert_default().insert(id.clone());
        }
        !policies.is_empty()
    }

    /// Adds the shared document's changes that a client got by downloading it. `known` are changes that the client has.
    pub(crate) fn add_downloaded(
        &mut self,
        source: &Source<'_>,
        known: &[ChangeHash],
    ) -> Result<(), Error> {
        if !source.takes_downloads {
            return Ok(());
        }
        let shared = &source.shared.history;
        let Some(last) = shared.positions(known).into_iter().max() else { return Ok(()) };
        if self.history.has(&shared.links[last].hash) {
            return Ok(());
        }

        // The shared document's changes form a chain, of which this document has a prefix.
        let first = shared.links.partition_point(|link| self.history.has(&link.hash));
        for at in first..=last {
            self.history.add(shared.change(at).ok_or(Error::Damaged)?, Author::Node);
        }
        self.history.apply()?;
        self.mark_all_stale(source.shared);
        Ok(())
    }

    /// Sets or removes `edits.stopped`, and answers nothing.
    pub(crate) fn set_stopped(
        &mut self,
        message: String,
        value: Option<&Value>,
    ) -> Result<(), Error> {
        self.stopped = value.map(|_| message.clone());
        let past = self.history.answered.clone();
        let options = CommitOptions::default().with_message(message);
        self.history.write(&past, options, |tx, size| {
            let mut update = Update::new(tx, size, self.strings);
            let edits = update.root_map(EDITS)?;
            update.set(&edits, "stopped", value)
        })
    }

    /// Whether it takes another change from a client.
    pub(crate) fn has_room(&self) -> bool {
        let is_below_limit = self.history.unanswered.len() < unanswered_max(self.strings);
        !self.is_sealed && is_below_limit && !self.is_closed()
    }

    /// Whether it has so much history that it should be replaced.
    pub(crate) fn is_full(&self) -> bool {
        self.excess_bytes() > 0 || self.history.actor_count() >= ACTORS_MAX
    }

    /// The approximate memory for it, with its caches. Automerge keeps 4 bytes for each actor in every 16th change.
    pub(crate) fn memory(&self) -> usize {
        let clocks = self.history.links.len() * self.history.actor_count() / 4;
        self.history.size.memory() + clocks + self.operations.memory() + self.meant.bytes
    }

    pub(crate) fn take_unstored(&mut self) -> Vec<Vec<u8>> {
        let pending = self.own_values.take_unstored();
        self.history.size.add_history(pending.iter().map(Vec::len).sum());
        self.history.unstored.drain(..).chain(pending).collect()
    }

    /// The IDs of the policies that a batch's answer must write. If the batch replaced the whole map of policies, this marks
    /// all of them as stale.
    fn touched_policies(&mut self, shared: &Shared, batch: &Batch) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        for path in &batch.touched {
            if let [root, id, ..] = &path[..]
                && &**root == POLICIES
            {
                ids.insert(id.to_string());
            }
        }

        let replaces_all_policies = batch.touched.contains(&Path::from([POLICIES.into()]));
        if replaces_all_policies {
            self.mark_all_stale(shared);
            // Later updates read the user's own values from this answer.
            ids.extend(self.own_values.policies().cloned());
        }
        ids
    }

    /// The amount of history beyond the point at which the document is full.
    fn excess_bytes(&self) -> usize {
        let size = self.history.size;
        size.history.saturating_sub(HISTORY_BYTES + size.current() / 2)
    }

    /// Writes the root's keys, and up to [`POLICIES_AT_ONCE`] stale policies.
    fn write_stale(&mut self, source: &Source<'_>) -> Result<(), Error> {
        let Some(stale) = &self.stale else { return Ok(()) };
        let ids = stale.iter().take(POLICIES_AT_ONCE).cloned().collect();
        let mut policies = self.wanted(source, &self.history.answered.clone(), ids)?;
        self.stale.take_if(|stale| stale.is_empty());

        // Each round makes one change of bounded size.
        loop {
            let past = self.history.answered.clone();
            self.history.write(&past, CommitOptions::default(), |tx, size| {
                let mut update = Update::new(tx, size, self.strings);
                let map = write_root(&mut update, source.shared)?;
                while update.has_room()
                    && let Some((id, policy)) = policies.pop_first()
                {
                    update.set(&map, &id, policy.as_ref())?;
                }
                Ok(())
            })?;
            if policies.is_empty() {
                return Ok(());
            }
        }
    }

    /// The values that some policies should have after `past`, with `None` for an absent one. They are then no longer stale.
    fn wanted(
        &mut self,
        source: &Source<'_>,
        past: &Ancestors,
        ids: BTreeSet<String>,
    ) -> Result<BTreeMap<String, Option<Value>>, Error> {
        let heads = self.history.heads(past);
        self.meant.start_batch();

        let mut policies = BTreeMap::new();
        for id in ids {
            let adopted = source.shared.read(&[POLICIES, &id]);
            let policy = match self.strings {
                Strings::Scalar => adopted,
                Strings::Text => self.for_text_document(source, past, &heads, &id, adopted)?,
            };

            if let Some(stale) = &mut self.stale {
                stale.remove(&id);
            }
            policies.insert(id, policy);
        }
        Ok(policies)
    }

    /// An adopted policy as a text document shows it: ready for a text editor, and with the user's own values. `heads` are those of `past`.
    fn for_text_document(
        &mut self,
        source: &Source<'_>,
        past: &Ancestors,
        heads: &[usize],
        id: &str,
        mut adopted: Option<Value>,
    ) -> Result<Option<Value>, Error> {
        let history = &self.history;
        let strings = self.strings;

        let mut working =
            if self.own_values.has_pending(id) { (source.working_copy)(id)? } else { None };
        if let Some(adopted) = &mut adopted {
            texts::prepare_policy(adopted);
        }
        if let Some(working) = &mut working {
            texts::prepare_terms(&mut working.terms);
        }

        // A user can delete only a new policy that was refused. For any other, their values from before the deletion count.
        let exists = adopted.is_some() || working.is_some();
        let user_heads = LazyCell::new(|| {
            if exists && lacks_terms(history, heads, id) {
                heads_before_deletion(history, past, id)
            } else {
                heads.to_vec()
            }
        });
        let read_meant = |name: &str| {
            let mut intent = Intent { history, cache: &mut self.meant, strings, policy: id, name };
            Arc::unwrap_or_clone(intent.at(&user_heads, None).value)
        };

        let mut policy = self.own_values.apply(id, adopted, working, &self.unwritten, read_meant);
        if let Some(policy) = &mut policy {
            keep_empty_texts(history, heads, id, policy);
            texts::restore_description(policy);
        }
        Ok(policy)
    }
}

/// The value at a path such as `policies/P-1/terms/title`.
fn value_at_path<'a>(
    policies: &'a BTreeMap<String, Option<Value>>,
    path: &Path,
) -> Option<&'a Value> {
    let id = path.get(1)?;
    let policy = policies.get(&**id)?.as_ref()?;
    path[2..].iter().try_fold(policy, |map, key| map.get(&**key))
}

/// Makes the root's other keys equal to the shared document's, and returns the map of policies.
fn write_root(
    update: &mut Update<'_, '_>,
    shared: &Shared,
) -> Result<automerge::ObjId, AutomergeError> {
    let keys =
        BTreeSet::from_iter(update.tx.keys(ROOT).chain([TODAY, TIME_ZONE].map(String::from)));
    for key in keys.iter().filter(|key| ![POLICIES, EDITS].contains(&key.as_str())) {
        update.set(&ROOT, key, shared.read(&[key]).as_ref())?;
    }
    update.root_map(POLICIES)
}

/// The heads of `past` without clients' last changes that lack a policy's terms. A refused deletion clears no field.
fn heads_before_deletion(history: &History, past: &Ancestors, id: &str) -> Vec<usize> {
    let is_deleted = |at: &usize| {
        history.links[*at].author == Author::Client && lacks_terms(history, &[*at], id)
    };
    let mut past = past.clone();
    while let Some(at) = history.heads(&past).into_iter().find(is_deleted) {
        past = past.without(&Ancestors::from_ranges(std::iter::once(at..at + 1)));
    }
    history.heads(&past)
}

fn lacks_terms(history: &History, heads: &[usize], id: &str) -> bool {
    json::map_at(&history.document, &[POLICIES, id, TERMS], Some(&history.hashes(heads))).is_none()
}

/// Adds the user's empty strings to a policy. An empty string publishes no field, but an app needs it for `updateText`.
fn keep_empty_texts(history: &History, heads: &[usize], id: &str, policy: &mut Value) {
    let document = &history.document;
    let heads = history.hashes(heads);
    let Some(terms) = json::map_at(document, &[POLICIES, id, TERMS], Some(&heads)) else { return };

    for name in document.keys_at(&terms, &heads).filter(|name| !name.starts_with("fasti:")) {
        if policy[TERMS].get(&name).is_none()
            && let Some(Ok(empty)) = json::member(document, &terms, &name, &heads)
            && empty == ""
        {
            policy[TERMS][name] = empty;
        }
    }
}
