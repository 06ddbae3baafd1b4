//! The shared document with all branches, and their stored form.
//!
//! ```text
//! chunk = a change of the shared document
//!       | "B" user name length (LEB128) user name, a change of that user's branch
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use automerge::sync::{ChunkList, Message, State, SyncDoc as _};
use automerge::transaction::{CommitOptions, Transaction};
use automerge::{Automerge, AutomergeError, Change, ChangeHash, PatchLog, ReadDoc as _};
use serde_json::Value;

use crate::actors::{branch_actor, node_actor};
use crate::answers;
use crate::branch::{Branch, History};
use crate::edits::Batch;
use crate::error::{Error, MESSAGE_BYTES_MAX, Refusal};
use crate::json::Size;
use crate::operations::Operations;
use crate::outcomes::{Answer, WriteResult};
use crate::repair::repair;
use crate::shared::Shared;
use crate::views::Views;

/// The shared document may have this much history, plus half the size of its current values. So may the branches together.
const HISTORY_BYTES: usize = 2 << 20;
/// A full document takes this much more, so that it can finish the changes that have arrived. A message of plain strings
/// becomes five times as much history.
const OVERRUN_BYTES: usize = 6 * MESSAGE_BYTES_MAX;
/// Stored changes are loaded in batches of about this size. Loading all at once would double the memory.
const LOAD_BYTES: usize = 64 << 10;
/// No Automerge chunk starts with this byte.
const BRANCH_TAG: u8 = b'B';

/// One document, from its creation until it is replaced.
pub struct Document {
    pub(crate) shared: Shared,
    pub(crate) branches: BTreeMap<String, Branch>,
    /// Each connection whose changes wait for their turn holds a reference.
    pub(crate) backlog: Arc<()>,
    views: Views,
    unstored: Vec<Vec<u8>>,
}

/// Rebuilds a [`Document`] from its chunks.
#[derive(Default)]
pub struct Loader {
    document: Automerge,
    batch: Vec<u8>,
    branches: Vec<Vec<u8>>,
}

impl Document {
    /// An empty document, which needs an [`update`](Self::update). `seed` must be random.
    pub fn new(seed: [u8; 12]) -> Self {
        Self::of(Shared::new(Automerge::new(), Size::default(), node_actor(&seed)))
    }

    fn of(shared: Shared) -> Self {
        Self {
            shared,
            branches: BTreeMap::new(),
            backlog: Arc::default(),
            views: Views::default(),
            unstored: Vec::new(),
        }
    }

    /// The shared document.
    pub fn shared(&self) -> &Automerge {
        &self.shared.document
    }

    /// The shared document in Automerge's binary format.
    pub fn save(&mut self) -> Arc<[u8]> {
        self.shared.save()
    }

    /// The shared document with a user's answered changes, in Automerge's binary format.
    ///
    /// # Errors
    /// [`Error::View`].
    pub fn save_for(&mut self, user: &str) -> Result<Arc<[u8]>, Error> {
        self.repair(user)?;
        let (saved, history) = (self.save(), self.history(user));
        let answered = history.ancestors(&history.answered_heads(0)).branch;
        let links =
            history.branch.changes.iter().zip(answered).filter(|(_, is_answered)| *is_answered);
        let own = Vec::from_iter(links.map(|(link, _)| link.change.raw_bytes())).concat();
        Ok(if own.is_empty() { saved } else { [&saved[..], &own].concat().into() })
    }

    /// The IDs of the policies in the shared document.
    pub fn policy_ids(&self) -> Vec<String> {
        self.shared.policy_ids()
    }

    /// The size of the shared document. Store it with the chunks.
    pub fn size(&self) -> Size {
        self.shared.size
    }

    /// Whether it has too much history. Replace it once no changes are [waiting](Self::waiting) or [held](Self::has_backlog).
    pub fn is_full(&self) -> bool {
        self.excess_bytes() > 0 || self.branches.values().any(Branch::is_full)
    }

    /// Whether it is so far beyond [full](Self::is_full) that it takes no changes from clients.
    pub fn is_closed(&self) -> bool {
        self.excess_bytes() > OVERRUN_BYTES || self.branches.values().any(Branch::is_overrun)
    }

    /// Whether a connection holds changes that the document will still take.
    pub fn has_backlog(&self) -> bool {
        Arc::strong_count(&self.backlog) > 1 && !self.is_closed()
    }

    fn excess_bytes(&self) -> usize {
        let branches: usize = self.branches.values().map(|branch| branch.bytes).sum();
        self.size().history.max(branches).saturating_sub(HISTORY_BYTES + self.size().current() / 2)
    }

    /// Whether any user has a branch.
    pub fn has_branches(&self) -> bool {
        self.branches.values().any(|branch| !branch.changes.is_empty())
    }

    /// The name of a user's branch, given all of their names from the first on. That is the first, which is permanent,
    /// unless release 0.5 has stored a branch under a later one.
    pub fn branch_name<'a>(&self, names: &'a [String]) -> &'a str {
        let is_used = |name: &&String| {
            self.branches.get(*name).is_some_and(|branch| !branch.changes.is_empty())
        };
        names.iter().rfind(is_used).or(names.first()).map_or("", String::as_str)
    }

    /// The users with unanswered changes, and how many changes each has made in all.
    pub fn waiting(&self) -> impl Iterator<Item = (&str, usize)> {
        let waiting = self.branches.iter().filter(|(_, branch)| !branch.unanswered().is_empty());
        waiting.map(|(user, branch)| (user.as_str(), branch.edits.len()))
    }

    /// Whether [`Self::take_unstored`] has any chunks.
    pub fn has_unstored(&self) -> bool {
        !self.unstored.is_empty()
    }

    /// The chunks since the last call, to be appended to the stored ones.
    pub fn take_unstored(&mut self) -> Vec<Vec<u8>> {
        std::mem::take(&mut self.unstored)
    }

    /// Writes the day and these policies to the shared document. `None` removes a policy.
    ///
    /// # Errors
    /// [`Error::Automerge`].
    pub fn update(
        &mut self,
        today: &str,
        time_zone: &str,
        policies: &[(String, Option<Value>)],
    ) -> Result<(), Error> {
        self.unstored.extend(self.shared.update([today, time_zone], policies)?);
        Ok(())
    }

    /// A user's next changes to answer. Until [`Self::answer`], the branch takes no changes, so each call and each restart
    /// gives the same batch.
    ///
    /// # Errors
    /// [`Error::View`].
    pub fn unanswered(&mut self, user: &str) -> Result<Option<Batch>, Error> {
        let Some(branch) =
            self.branches.get_mut(user).filter(|branch| !branch.unanswered().is_empty())
        else {
            return Ok(None);
        };
        branch.is_sealed = true;
        let history = History { shared: &self.shared, branch };
        self.views.with(user, history, |view| Ok(Batch::read(view, history)))
    }

    /// Answers a batch, given a result for each of its edits. Does nothing if it is answered already.
    ///
    /// First [`update`](Self::update) the policies that the edits have changed.
    ///
    /// # Errors
    /// [`Error::View`] or [`Error::Automerge`].
    pub fn answer(
        &mut self,
        user: &str,
        mut batch: Batch,
        results: Vec<WriteResult>,
    ) -> Result<(), Error> {
        let next =
            |branch: &Branch| Some(branch.changes[*branch.unanswered().first()?].change.hash());
        if self.branches.get(user).and_then(next) != batch.hashes.first().copied() {
            return Ok(());
        }
        answers::record(&mut batch, results);
        let branch =
            self.reply(user, &batch.hashes, None, |tx, branch| answers::write(tx, &batch, branch))?;
        branch.is_sealed = false;
        branch.typing = batch.typing;
        branch.touch(batch.touched);
        self.repair(user)?;
        let counter = self.history(user).branch.max_op;
        self.unstored.extend(self.shared.skip_counters(counter)?);
        Ok(())
    }

    /// The answers that a user's branch still has for these changes.
    ///
    /// # Errors
    /// [`Error::View`].
    pub fn answers(&mut self, user: &str, changes: &[ChangeHash]) -> Result<Vec<Answer>, Error> {
        let Some(branch) = self.branches.get(user) else { return Ok(Vec::new()) };
        let history = History { shared: &self.shared, branch };
        self.views.with(user, history, |view| {
            Ok(changes.iter().filter_map(|hash| answers::find(view, hash)).collect())
        })
    }

    /// Takes a read-only client's message, and ignores its changes. The [shared document](Self::shared) generates the responses.
    ///
    /// # Errors
    /// If the message is invalid.
    pub fn receive_from_reader(
        &mut self,
        state: &mut State,
        mut message: Message,
    ) -> Result<(), Error> {
        message.changes = ChunkList::empty();
        // Automerge would send a change once for each time that it is named.
        message.need.sort_unstable();
        message.need.dedup();
        Ok(self.shared.document.receive_sync_message(state, message)?)
    }

    /// The encoded changes that a copy with these heads lacks.
    ///
    /// # Errors
    /// [`Error::View`].
    pub fn changes_after(
        &mut self,
        user: &str,
        heads: &[ChangeHash],
    ) -> Result<Vec<Vec<u8>>, Error> {
        self.offer_updates(user)?;
        Ok(self.missing(user, heads, false))
    }

    /// Lets a user's clients have the latest shared changes. If the user has unanswered changes, the answer does that:
    /// the shared document may already have their values, which would hide or double the client's.
    pub(crate) fn offer_updates(&mut self, user: &str) -> Result<(), Error> {
        match self.history(user).branch.unanswered() {
            [] => self.repair(user),
            _ => Ok(()),
        }
    }

    /// Notes that a user's client has these changes.
    pub(crate) fn note_known(&mut self, user: &str, hashes: &[ChangeHash]) {
        let (length, ..) = self.history(user).locate(hashes);
        let branch = self.branches.entry(user.to_owned()).or_default();
        branch.downloaded = branch.downloaded.max(length);
    }

    /// Makes a user's copy equal to the shared document, apart from `edits` and unanswered changes.
    fn repair(&mut self, user: &str) -> Result<(), Error> {
        let (shared, branch) = (&self.shared, self.branches.entry(user.to_owned()).or_default());
        let (paths, history) = (branch.paths_to_repair(shared), History { shared, branch });
        if !paths.is_empty() {
            let changes = self.views.with(user, history, |view| {
                let changes = repair(view, history, branch_actor(user), &paths)?;
                view.apply_changes(changes.clone())?;
                Ok(changes)
            })?;
            for change in changes {
                self.unstored.push(branch_chunk(user, &change));
                branch.push(shared, change);
            }
        }
        branch.finish_repair(shared);
        Ok(())
    }

    /// With `takes_documents`, a copy that has nothing gets the saved shared document instead of its changes.
    pub(crate) fn missing(
        &mut self,
        user: &str,
        heads: &[ChangeHash],
        takes_documents: bool,
    ) -> Vec<Vec<u8>> {
        let history = self.history(user);
        let (known, offered) = (history.ancestors(heads), history.offered());
        let own =
            Vec::from_iter(history.branch_after(&known).map(|change| change.raw_bytes().to_vec()));
        let mut changes = match known.shared {
            0 if takes_documents && offered == self.shared.len() => {
                vec![self.shared.save().to_vec()]
            }
            length if length < offered => self.shared.changes_from(length),
            _ => Vec::new(),
        };
        changes.truncate(offered.saturating_sub(known.shared));
        changes.extend(own);
        changes
    }

    /// The shared document with a user's branch.
    pub(crate) fn history(&mut self, user: &str) -> History<'_> {
        History { shared: &self.shared, branch: self.branches.entry(user.to_owned()).or_default() }
    }

    /// Stores a branch's changes from `first` on if Automerge can apply them, and otherwise removes them.
    pub(crate) fn keep_applicable(&mut self, user: &str, first: usize) -> Result<(), Refusal> {
        let Some(branch) =
            self.branches.get_mut(user).filter(|branch| branch.changes.len() > first)
        else {
            return Ok(());
        };
        if self.views.with(user, History { shared: &self.shared, branch }, |_| Ok(())).is_err() {
            for link in std::mem::take(branch).changes.into_iter().take(first) {
                branch.push(&self.shared, link.change);
            }
            find_touched(&self.shared, branch);
            return Err(Refusal::Inapplicable);
        }
        self.unstored
            .extend(branch.changes[first..].iter().map(|link| branch_chunk(user, &link.change)));
        Ok(())
    }

    /// Adds a change of the node to a branch. It descends from the offered changes, the earlier replies and `answered`,
    /// but from no other change of a client.
    pub(crate) fn reply(
        &mut self,
        user: &str,
        answered: &[ChangeHash],
        message: Option<String>,
        write: impl FnOnce(&mut Transaction<'_>, &Branch) -> Result<(), AutomergeError>,
    ) -> Result<&mut Branch, Error> {
        let (shared, branch) = (&self.shared, self.branches.entry(user.to_owned()).or_default());
        let mut heads = BTreeSet::from_iter(answered.iter().copied());
        let links = branch.unanswered().iter().take(answered.len()).map(|at| &branch.changes[*at]);
        links.flat_map(|link| link.change.deps()).for_each(|dep| _ = heads.remove(dep));
        let history = History { shared, branch };
        heads.extend(history.answered_heads(history.offered()));
        let change = self.views.with(user, history, |view| {
            view.set_actor(branch_actor(user));
            let mut tx = view.transaction_at(PatchLog::inactive(), &Vec::from_iter(heads))?;
            write(&mut tx, branch)?;
            let options =
                message.into_iter().fold(CommitOptions::default(), CommitOptions::with_message);
            Ok(tx.commit_with(options).0.and_then(|hash| view.get_change_by_hash(&hash)))
        })?;
        if let Some(change) = change {
            self.unstored.push(branch_chunk(user, &change));
            branch.push(shared, change);
        }
        Ok(branch)
    }
}

impl Loader {
    /// Takes the next chunk.
    pub fn push(&mut self, chunk: &[u8]) {
        if let [BRANCH_TAG, rest @ ..] = chunk {
            return self.branches.push(rest.to_vec());
        }
        self.batch.extend_from_slice(chunk);
        if self.batch.len() >= LOAD_BYTES {
            // Automerge skips some invalid changes without an error, so `finish` counts them.
            let _ = self.document.load_incremental(&std::mem::take(&mut self.batch));
        }
    }

    /// `chunks` is the number that was stored, and `seed` must be random.
    ///
    /// # Errors
    /// [`Error::Damaged`] or [`Error::Automerge`].
    pub fn finish(mut self, chunks: usize, size: Size, seed: [u8; 12]) -> Result<Document, Error> {
        self.document.load_incremental(&self.batch)?;
        let mut document = Document::of(Shared::new(self.document, size, node_actor(&seed)));
        if document.shared.len() == 0 || document.shared.len() + self.branches.len() != chunks {
            return Err(Error::Damaged);
        }
        for chunk in self.branches {
            let (user, change) = parse_branch_chunk(&chunk).ok_or(Error::Damaged)?;
            let (shared, branch) =
                (&document.shared, document.branches.entry(user.to_owned()).or_default());
            if !change.deps().iter().all(|dep| History { shared, branch }.has(dep)) {
                return Err(Error::Damaged);
            }
            branch.push(shared, change);
            branch.is_sealed = !branch.unanswered().is_empty();
        }
        document.branches.values_mut().for_each(|branch| find_touched(&document.shared, branch));
        Ok(document)
    }
}

/// Restores the paths that a rebuilt branch's answered changes have touched.
fn find_touched(shared: &Shared, branch: &mut Branch) {
    let mut operations = Operations::default();
    for number in 0..branch.answered {
        let paths = operations.touched(History { shared, branch }, branch.edits[number]);
        branch.touch(paths);
        operations.trim();
    }
}

fn branch_chunk(user: &str, change: &Change) -> Vec<u8> {
    let mut chunk = vec![BRANCH_TAG];
    // Writing to a vector cannot fail.
    let _ = leb128::write::unsigned(&mut chunk, user.len() as u64);
    [&chunk, user.as_bytes(), change.raw_bytes()].concat()
}

fn parse_branch_chunk(mut chunk: &[u8]) -> Option<(&str, Change)> {
    let length = usize::try_from(leb128::read::unsigned(&mut chunk).ok()?).ok()?;
    let (user, change) = chunk.split_at_checked(length)?;
    Some((str::from_utf8(user).ok()?, Change::try_from(change).ok()?))
}
