//! The node's side of Automerge's sync protocol, for editors.
//!
//! Automerge's own implementation would need a view in memory for each connected user, and would apply their changes
//! unchecked. This one works on hashes alone. The connection is reliable and the node learns all of a client's changes,
//! so it knows exactly what the client lacks, and reads no Bloom filter.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

use automerge::ChangeHash;
use automerge::sync::{BloomFilter, ChunkList, Have, Message, MessageVersion, State, SyncDoc as _};
use serde_json::json;

use crate::answers::set_stopped;
use crate::branch::{Branch, History, RESUMED, STOPPED};
use crate::check::check;
use crate::document::{Document, branch_chunk};
use crate::edits::BATCH_CHANGES_MAX;
use crate::error::{Error, Refusal};
use crate::operations::Operations;
use crate::wire::{Scanned, scan};

/// The limit on an editor's message, and on a connection's changes that wait for their turn.
pub const MESSAGE_BYTES_MAX: usize = 4 << 20;
/// One step ends with the change that brings it to this many decoded operations, so that other clients get their turn.
const STEP_OPERATIONS: usize = 200_000;
/// The limit on the hashes that one message requests.
const NEED_MAX: usize = 1024;
const PEER_BYTES_MAX: usize = 100;

/// The state of one editing client.
pub struct Connection {
    user: String,
    peer: String,
    /// Its changes that the branch has not taken yet, in their order of arrival.
    held: Vec<Scanned>,
    refusal: Option<Refusal>,
    their_heads: Vec<ChangeHash>,
    /// The heads up to which it has been sent every change.
    sent: Vec<ChangeHash>,
    /// The heads and the requests of the last message to it.
    announced: Option<(Vec<ChangeHash>, Vec<ChangeHash>)>,
    takes_documents: bool,
}

impl Connection {
    /// `peer` is the client's name for itself.
    pub fn new(user: &str, peer: &str) -> Self {
        Self {
            user: user.to_owned(),
            peer: peer[..peer.floor_char_boundary(PEER_BYTES_MAX)].to_owned(),
            held: Vec::new(),
            refusal: None,
            their_heads: Vec::new(),
            sent: Vec::new(),
            announced: None,
            takes_documents: false,
        }
    }

    /// Why the connection has become read-only.
    pub fn refusal(&self) -> Option<&Refusal> {
        self.refusal.as_ref()
    }

    /// Whether changes wait for their dependencies or their turn.
    pub fn holds_changes(&self) -> bool {
        !self.held.is_empty()
    }

    /// Takes encoded changes for [`Document::admit`], and returns their hashes.
    ///
    /// # Errors
    /// If the bytes are not changes. The earlier ones are held.
    pub fn hold(&mut self, mut bytes: &[u8]) -> Result<Vec<ChangeHash>, Refusal> {
        let first = self.held.len();
        while !bytes.is_empty() {
            self.held.push(scan(&mut bytes)?);
        }
        Ok(self.held[first..].iter().map(|change| change.hash).collect())
    }

    /// The changes that it has and the history lacks, without the held ones.
    fn need(&self, history: History<'_>) -> Vec<ChangeHash> {
        let held = HashSet::<&ChangeHash>::from_iter(self.held.iter().map(|change| &change.hash));
        let named = self.their_heads.iter().chain(self.held.iter().flat_map(|change| &change.deps));
        let missing = named
            .filter(|hash| self.refusal.is_none() && !history.has(hash) && !held.contains(hash));
        BTreeSet::from_iter(missing.copied()).into_iter().take(NEED_MAX).collect()
    }

    /// Removes the held changes whose dependencies are all there, and returns each after its dependencies.
    fn take_ready(&mut self, history: History<'_>) -> Vec<Scanned> {
        let (mut ready, mut taken) = (Vec::new(), HashSet::new());
        // Each change that waits, with its first missing dependency's index, by that dependency.
        let mut blocked = HashMap::<ChangeHash, Vec<(Scanned, usize)>>::new();
        let mut next = Vec::from_iter(self.held.drain(..).rev().map(|change| (change, 0)));
        while let Some((change, first)) = next.pop() {
            let is_there = |hash: &ChangeHash| history.has(hash) || taken.contains(hash);
            if is_there(&change.hash) {
                continue;
            }
            match (first..change.deps.len()).find(|at| !is_there(&change.deps[*at])) {
                Some(at) => blocked.entry(change.deps[at]).or_default().push((change, at)),
                None => {
                    taken.insert(change.hash);
                    next.extend(blocked.remove(&change.hash).unwrap_or_default());
                    ready.push(change);
                }
            }
        }
        self.held.extend(blocked.into_values().flatten().map(|(change, _)| change));
        ready
    }
}

impl Document {
    /// One step of the protocol: takes the client's message, if any, and returns the next one for it. Call it again
    /// after each change of the document.
    ///
    /// # Errors
    /// [`Error::Backlog`] or [`Error::View`]. End the connection.
    pub fn exchange(
        &mut self,
        connection: &mut Connection,
        message: Option<Message>,
    ) -> Result<Option<Message>, Error> {
        let mut unreadable = None;
        if let Some(message) = message {
            if connection.refusal.is_none() {
                unreadable = message.changes.iter().find_map(|bytes| connection.hold(bytes).err());
            }
            self.note(connection, message)?;
        }
        if let Some(refusal) = self.admit(connection).err().or(unreadable) {
            self.stop(connection, refusal)?;
        }
        if connection.held.iter().map(|change| change.bytes.len()).sum::<usize>()
            > MESSAGE_BYTES_MAX
        {
            return Err(Error::Backlog);
        }
        Ok(self.respond(connection))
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

    /// Checks the held changes that are ready, and adds them to the branch. Returns how many are ready and still wait:
    /// for an answer to earlier ones, for the next step, or for the document's replacement.
    ///
    /// # Errors
    /// The first refusal. The changes before it are added.
    pub fn admit(&mut self, connection: &mut Connection) -> Result<usize, Refusal> {
        if connection.held.is_empty() {
            return Ok(0);
        }
        let user = connection.user.clone();
        let branch = self.branches.entry(user.clone()).or_default();
        let (first, mut operations) = (branch.changes.len(), Operations::default());
        let mut ready = connection.take_ready(History { shared: &self.shared, branch }).into_iter();
        let mut refusal = None;
        while refusal.is_none() && operations.decoded < STEP_OPERATIONS && !self.is_full() {
            let has_room = |branch: &&mut Branch| {
                !branch.is_sealed && branch.unanswered().len() < BATCH_CHANGES_MAX
            };
            let Some(branch) = self.branches.get_mut(&user).filter(has_room) else { break };
            let Some(scanned) = ready.next() else { break };
            let checked = AssertUnwindSafe(|| {
                check(History { shared: &self.shared, branch }, &mut operations, &scanned)
            });
            match catch_unwind(checked).unwrap_or(Err(Refusal::Inapplicable)) {
                Ok(change) => branch.push(&self.shared, change),
                Err(reason) => refusal = Some(reason),
            }
        }
        let waiting = ready.len();
        connection.held.extend(ready);
        self.keep_applicable(&user, first)?;
        refusal.map_or(Ok(waiting), Err)
    }

    /// The encoded changes that a copy with these heads lacks.
    pub fn changes_after(&mut self, user: &str, heads: &[ChangeHash]) -> Vec<Vec<u8>> {
        self.missing(user, heads, false)
    }

    /// Stores a branch's changes from `first` on if Automerge can apply them, and otherwise removes them.
    fn keep_applicable(&mut self, user: &str, first: usize) -> Result<(), Refusal> {
        let Some(branch) =
            self.branches.get_mut(user).filter(|branch| branch.changes.len() > first)
        else {
            return Ok(());
        };
        if self.views.with(user, History { shared: &self.shared, branch }, |_| Ok(())).is_err() {
            for link in std::mem::take(branch).changes.into_iter().take(first) {
                branch.push(&self.shared, link.change);
            }
            return Err(Refusal::Inapplicable);
        }
        self.unstored
            .extend(branch.changes[first..].iter().map(|link| branch_chunk(user, &link.change)));
        Ok(())
    }

    /// Notes what a message says about its sender's copy.
    fn note(&mut self, connection: &mut Connection, message: Message) -> Result<(), Error> {
        // Only a client that sends flags can load a whole document from a message.
        connection.takes_documents |= message.flags.is_some();
        if message.heads.is_empty() || !message.need.is_empty() {
            connection.sent.clear();
        }
        let is_stopped =
            self.branches.get(&connection.user).is_some_and(|branch| branch.stopped.is_some());
        if message.heads.is_empty() && is_stopped {
            self.reply(&connection.user, &[], Some(RESUMED.into()), |tx, _| set_stopped(tx, None))?;
        }
        connection.their_heads = message.heads;
        connection.their_heads.extend(message.have.into_iter().flat_map(|have| have.last_sync));
        Ok(())
    }

    /// Makes a connection read-only, and tells its client why.
    fn stop(&mut self, connection: &mut Connection, refusal: Refusal) -> Result<(), Error> {
        let value = json!({ "peer": connection.peer, "reason": refusal.to_string() });
        let held = std::mem::take(&mut connection.held);
        connection.their_heads.extend(held.into_iter().flat_map(|change| change.deps));
        connection.refusal = Some(refusal);
        let message = Some(format!("{STOPPED}{value}"));
        self.reply(&connection.user, &[], message, |tx, _| set_stopped(tx, Some(&value))).map(drop)
    }

    fn respond(&mut self, connection: &mut Connection) -> Option<Message> {
        let branch = self.branches.entry(connection.user.clone()).or_default();
        let history = History { shared: &self.shared, branch };
        let (heads, need) = (history.heads(), connection.need(history));
        let theirs = connection
            .their_heads
            .iter()
            .chain(connection.held.iter().flat_map(|change| &change.deps));
        let common = Vec::from_iter(BTreeSet::from_iter(
            theirs.chain(&connection.sent).copied().filter(|hash| history.has(hash)),
        ));
        // Until a client's unknown changes arrive, nothing says which of the node's it has.
        let (have, changes) = if connection.sent.is_empty() && !need.is_empty() {
            let known = history.ancestors(&common);
            let rest = history
                .shared
                .hashes_from(known.shared)
                .chain(history.branch_after(&known).map(automerge::Change::hash));
            (
                Have {
                    bloom: BloomFilter::from_hashes(Vec::from_iter(rest).iter()),
                    last_sync: common,
                },
                Vec::new(),
            )
        } else {
            connection.sent.clone_from(&heads);
            let changes = self.missing(&connection.user, &common, connection.takes_documents);
            (Have { last_sync: heads.clone(), bloom: BloomFilter::default() }, changes)
        };
        let announced = Some((heads.clone(), need.clone()));
        if std::mem::replace(&mut connection.announced, announced) == connection.announced
            && changes.is_empty()
        {
            return None;
        }
        let version =
            if connection.takes_documents { MessageVersion::V2 } else { MessageVersion::V1 };
        // Flags would let the client send a compressed document instead of its changes.
        Some(Message {
            heads,
            need,
            have: vec![have],
            changes: changes.into(),
            flags: None,
            version,
        })
    }

    /// With `takes_documents`, a copy that has nothing gets the saved shared document instead of its changes.
    fn missing(&mut self, user: &str, heads: &[ChangeHash], takes_documents: bool) -> Vec<Vec<u8>> {
        let history = History {
            shared: &self.shared,
            branch: self.branches.entry(user.to_owned()).or_default(),
        };
        let known = history.ancestors(heads);
        let own =
            Vec::from_iter(history.branch_after(&known).map(|change| change.raw_bytes().to_vec()));
        let mut changes = match takes_documents && known.shared == 0 {
            true => vec![self.shared.save().to_vec()],
            false => self.shared.changes_from(known.shared),
        };
        changes.extend(own);
        changes
    }
}
