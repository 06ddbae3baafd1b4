//! The node's side of Automerge's sync protocol, for editors.
//!
//! Automerge's own implementation would need a view in memory for each connected user, and would apply their changes
//! unchecked. This one works on hashes alone. The connection is reliable and the node learns all of a client's changes,
//! so it knows exactly what the client lacks, and reads no Bloom filter.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use automerge::sync::{BloomFilter, ChunkList, Have, Message, MessageVersion};
use automerge::{Change, ChangeHash};
use serde_json::json;

use crate::answers::set_stopped;
use crate::branch::{History, RESUMED, STOPPED};
use crate::check::check;
use crate::document::Document;
use crate::error::{Error, MESSAGE_BYTES_MAX, Refusal};
use crate::operations::Operations;
use crate::wire::{Scanned, scan};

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
    /// Delays the document's replacement while some of them are ready.
    backlog: Option<Arc<()>>,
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
            backlog: None,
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

    /// Takes encoded changes for [`Self::admit`], and returns their hashes.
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

    /// One step of the protocol: takes the client's message, if any, and returns the next one for it. Call it again
    /// after each change of the document.
    ///
    /// # Errors
    /// [`Error::Backlog`] or [`Error::View`]. End the connection.
    pub fn exchange(
        &mut self,
        document: &mut Document,
        message: Option<Message>,
    ) -> Result<Option<Message>, Error> {
        let mut unreadable = None;
        if let Some(mut message) = message {
            let changes = std::mem::replace(&mut message.changes, ChunkList::empty());
            self.note(document, message)?;
            if self.refusal.is_none() {
                unreadable = changes.iter().find_map(|bytes| self.hold(bytes).err());
            }
        }
        // Another client of the user may have removed the notice.
        let unannounced =
            self.refusal.clone().filter(|_| document.history(&self.user).branch.stopped.is_none());
        if let Some(refusal) = self.admit(document).err().or(unreadable).or(unannounced) {
            self.stop(document, refusal)?;
        }
        if self.held.iter().map(|change| change.bytes.len()).sum::<usize>() > MESSAGE_BYTES_MAX {
            return Err(Error::Backlog);
        }
        document.note_known(&self.user, &Vec::from_iter(self.named().copied()));
        // An update could hide the edits that the client is about to send.
        if self.need(document.history(&self.user)).is_empty() {
            document.offer_updates(&self.user)?;
        }
        Ok(self.respond(document))
    }

    /// Checks the held changes that are ready, and adds them to the branch. Returns how many are ready and still wait:
    /// for an answer to earlier ones, for the next step, or for the document's replacement.
    ///
    /// # Errors
    /// The first refusal. The changes before it are added, unless it is [`Refusal::Inapplicable`].
    pub fn admit(&mut self, document: &mut Document) -> Result<usize, Refusal> {
        if self.held.is_empty() {
            return Ok(0);
        }
        let history = document.history(&self.user);
        let (first, mut ready) =
            (history.branch.changes.len(), self.take_ready(history).into_iter());
        let (mut operations, mut refusal) = (Operations::default(), None);
        while refusal.is_none() && operations.decoded < STEP_OPERATIONS && !document.is_closed() {
            let (shared, branch) = (&document.shared, document.branches.get_mut(&self.user));
            let Some(branch) = branch.filter(|branch| branch.has_room()) else { break };
            let Some(scanned) = ready.next() else { break };
            let checked =
                AssertUnwindSafe(|| check(History { shared, branch }, &mut operations, &scanned));
            match catch_unwind(checked).unwrap_or(Err(Refusal::Inapplicable)) {
                Ok(change) => branch.push(shared, change),
                Err(reason) => refusal = Some(reason),
            }
        }
        let waiting = ready.len();
        self.backlog = (waiting > 0).then(|| Arc::clone(&document.backlog));
        self.held.extend(ready);
        document.keep_applicable(&self.user, first)?;
        refusal.map_or(Ok(waiting), Err)
    }

    /// Makes it read-only, and tells its client why. The same client's next connection is read-only too.
    ///
    /// # Errors
    /// [`Error::View`].
    pub fn stop(&mut self, document: &mut Document, refusal: Refusal) -> Result<(), Error> {
        let value = json!({ "peer": self.peer, "reason": refusal.to_string() });
        let message = Some(format!("{}{refusal}", self.stop_prefix()));
        self.their_heads
            .extend(std::mem::take(&mut self.held).into_iter().flat_map(|change| change.deps));
        (self.refusal, self.backlog) = (Some(refusal), None);
        document.reply(&self.user, &[], message, |tx, _| set_stopped(tx, Some(&value))).map(drop)
    }

    /// The start of the message of the change that stops this client.
    fn stop_prefix(&self) -> String {
        format!("{STOPPED}{:?} ", self.peer)
    }

    /// Notes what a message says about its sender's copy.
    fn note(&mut self, document: &mut Document, message: Message) -> Result<(), Error> {
        // Only a client that sends flags can load a whole document from a message.
        self.takes_documents |= message.flags.is_some();
        if message.heads.is_empty() || !message.need.is_empty() {
            self.sent.clear();
        }
        match document
            .history(&self.user)
            .branch
            .stopped
            .clone()
            .filter(|_| self.announced.is_none())
        {
            Some(_) if message.heads.is_empty() => {
                document
                    .reply(&self.user, &[], Some(RESUMED.into()), |tx, _| set_stopped(tx, None))?;
            }
            Some(notice) => {
                self.refusal = notice
                    .strip_prefix(&self.stop_prefix())
                    .map(|reason| Refusal::Earlier(reason.into()));
            }
            None => {}
        }
        self.their_heads = message.heads;
        self.their_heads.extend(message.have.into_iter().flat_map(|have| have.last_sync));
        Ok(())
    }

    fn respond(&mut self, document: &mut Document) -> Option<Message> {
        let history = document.history(&self.user);
        let (heads, need) = (history.heads(), self.need(history));
        let known = self.named().chain(&self.sent).copied().filter(|hash| history.has(hash));
        let common = Vec::from_iter(BTreeSet::from_iter(known));
        // Until a client's unknown changes arrive, nothing says which of the node's it has.
        let (have, changes) = if self.sent.is_empty() && !need.is_empty() {
            let known = history.ancestors(&common);
            let rest = history
                .shared
                .hashes_from(known.shared)
                .chain(history.branch_after(&known).map(Change::hash));
            (
                Have {
                    bloom: BloomFilter::from_hashes(Vec::from_iter(rest).iter()),
                    last_sync: common,
                },
                Vec::new(),
            )
        } else {
            self.sent.clone_from(&heads);
            let changes = document.missing(&self.user, &common, self.takes_documents);
            (Have { last_sync: heads.clone(), bloom: BloomFilter::default() }, changes)
        };
        let announced = Some((heads.clone(), need.clone()));
        if std::mem::replace(&mut self.announced, announced) == self.announced && changes.is_empty()
        {
            return None;
        }
        // Without a summary of the node's changes, a client sends none of its own.
        let have = Vec::from_iter(self.refusal.is_none().then_some(have));
        let version = if self.takes_documents { MessageVersion::V2 } else { MessageVersion::V1 };
        // Flags would let the client send a compressed document instead of its changes.
        Some(Message { heads, need, have, changes: changes.into(), flags: None, version })
    }

    /// The changes that its messages show it to have.
    fn named(&self) -> impl Iterator<Item = &ChangeHash> {
        self.their_heads.iter().chain(self.held.iter().flat_map(|change| &change.deps))
    }

    /// The changes that it has and the history lacks, without the held ones.
    fn need(&self, history: History<'_>) -> Vec<ChangeHash> {
        let held = HashSet::<&ChangeHash>::from_iter(self.held.iter().map(|change| &change.hash));
        let missing = self
            .named()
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
