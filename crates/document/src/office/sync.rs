//! An editing client's connection: holds its changes until they are checked, and follows what its copy has.
//!
//! Automerge builds the messages, but never receives one, because it would apply the changes unchecked. The connection
//! is reliable and the node learns all of a client's changes, so it knows what the client lacks without a Bloom filter.
//!
//! A change is buffered until all of its dependencies are there. It is then checked, and admitted to the user's
//! document. After a refused change, the client's connection becomes read-only, and a notice in the document's
//! `edits.stopped` gives the reason.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use automerge::ChangeHash;
use automerge::sync::{
    BloomFilter, Capability, ChunkList, Have, Message, MessageVersion, State, SyncDoc as _,
};
use serde_json::json;

use super::actors::Author;
use super::admission::check;
use super::editor::{Editor, RESUMED, STOPPED, Source};
use super::history::History;
use super::operation_cache::Operations;
use crate::error::{Error, MESSAGE_BYTES_MAX, Refusal};
use crate::wire::{Scanned, scan};

/// One step ends with the change that brings it to this many decoded operations, so that other clients get their turn.
const STEP_OPERATIONS: usize = 200_000;
/// The limit on the hashes that one message requests.
const NEED_MAX: usize = 1024;
const PEER_BYTES_MAX: usize = 100;

/// The state of one editing client.
pub struct Connection {
    /// The client's name for itself.
    peer: String,
    /// Its changes that the document has not taken yet, in their order of arrival.
    held: Vec<Scanned>,
    /// A reference to [`Editor::backlog`] while some held changes are ready. It delays the document's replacement.
    backlog: Option<Arc<()>>,
    /// Why the client is stopped.
    refusal: Option<Refusal>,
    /// The changes that its last message showed it to have. It has their ancestors too.
    their_heads: Vec<ChangeHash>,
    /// The heads up to which it has been sent every change. Empty if it must be sent everything that it lacks.
    sent: Vec<ChangeHash>,
    /// `None` until the node's first message.
    announced: Option<Announcement>,
    /// Whether it can load a whole saved document from a message.
    takes_documents: bool,
    is_preparing: bool,
}

/// The content of the last message to a client, without its changes.
#[derive(PartialEq)]
struct Announcement {
    heads: Vec<ChangeHash>,
    /// The changes that the node requested.
    need: Vec<ChangeHash>,
}

/// A held change, during the search for the ready ones.
struct Candidate {
    change: Scanned,
    /// The number of its first dependencies that are known to be there.
    deps_found: usize,
}

impl Connection {
    /// `peer` is the client's name for itself.
    pub fn new(peer: &str) -> Self {
        Self {
            peer: peer[..peer.floor_char_boundary(PEER_BYTES_MAX)].to_owned(),
            held: Vec::new(),
            backlog: None,
            refusal: None,
            their_heads: Vec::new(),
            sent: Vec::new(),
            announced: None,
            takes_documents: false,
            is_preparing: false,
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

    /// Whether the last exchange has updated only some of the document's policies, and so sent nothing.
    pub fn is_preparing(&self) -> bool {
        self.is_preparing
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

    /// Whether it has sent more changes than can wait. End the connection.
    pub fn is_overloaded(&self) -> bool {
        self.held.iter().map(|change| change.bytes.len()).sum::<usize>() > MESSAGE_BYTES_MAX
    }

    /// One step of the protocol: takes the client's message, if any, and returns the next one for it. Call it again
    /// after each change of a document, and while it [is preparing](Self::is_preparing).
    ///
    /// # Errors
    /// As for [`Editor::answer`]. End the connection.
    pub fn exchange(
        &mut self,
        editor: &mut Editor,
        source: &Source<'_>,
        message: Option<Message>,
    ) -> Result<Option<Message>, Error> {
        self.is_preparing = false;
        // A new text document gets some policies first: a client takes empty heads for a peer that lacks the document.
        if editor.history.links.is_empty() {
            editor.catch_up(source)?;
        }

        let mut unreadable = None;
        if let Some(mut message) = message {
            let changes = std::mem::replace(&mut message.changes, ChunkList::empty());
            self.note(editor, message)?;
            if self.refusal.is_none() {
                unreadable = changes.iter().find_map(|bytes| self.hold(bytes).err());
            }
        }

        // Another client of the user may have removed the notice.
        let unannounced = if editor.stopped.is_none() { self.refusal.clone() } else { None };
        let refused_now = self.admit(editor, source)?.err();
        if let Some(refusal) = refused_now.or(unreadable).or(unannounced) {
            self.stop(editor, refusal)?;
        }
        if editor.needs_reload {
            return Ok(None);
        }

        // An update could hide the edits that the client is about to send.
        if self.need(&editor.history).is_empty() && !editor.catch_up(source)? {
            self.is_preparing = true;
            return Ok(None);
        }
        Ok(self.respond(&editor.history, source))
    }

    /// Checks the held changes that are ready, and adds them to the document. Returns how many are ready and still wait:
    /// for an answer to earlier ones, for the next step, or for the document's replacement. Or returns the first refusal.
    /// The changes before it are added, unless it is [`Refusal::Inapplicable`].
    ///
    /// # Errors
    /// If Automerge fails on the node's own changes.
    pub fn admit(
        &mut self,
        editor: &mut Editor,
        source: &Source<'_>,
    ) -> Result<Result<usize, Refusal>, Error> {
        let known = self.known_to_client().chain(self.held.iter().map(|change| &change.hash));
        editor.add_downloaded(source, &Vec::from_iter(known.copied()))?;

        let mut ready = self.take_ready(&editor.history).into_iter();
        let applied = catch_unwind(AssertUnwindSafe(|| {
            let refusal = add_checked(editor, &mut ready).err();
            editor.history.apply().map(|()| refusal)
        }));
        let refusal = match applied {
            Ok(Ok(refusal)) => refusal,
            // Automerge has returned an error, or panicked.
            Ok(Err(_)) | Err(_) => {
                editor.needs_reload = true;
                Some(Refusal::Inapplicable)
            }
        };

        let waiting = ready.len();
        self.backlog = (waiting > 0).then(|| Arc::clone(&editor.backlog));
        self.held.extend(ready);
        Ok(refusal.map_or(Ok(waiting), Err))
    }

    /// Makes it read-only, and tells its client why. The same client's next connection is read-only too.
    ///
    /// # Errors
    /// [`Error::Automerge`].
    pub fn stop(&mut self, editor: &mut Editor, refusal: Refusal) -> Result<(), Error> {
        let value = json!({ "peer": self.peer, "reason": refusal.to_string() });
        let message = format!("{}{refusal}", self.stop_prefix());

        let discarded = std::mem::take(&mut self.held);
        self.their_heads.extend(discarded.into_iter().flat_map(|change| change.deps));
        self.refusal = Some(refusal);
        self.backlog = None;

        // A broken document is loaded again, and gets the notice with the next exchange.
        if editor.needs_reload { Ok(()) } else { editor.set_stopped(message, Some(&value)) }
    }

    /// The start of the message of the change that stops this client.
    fn stop_prefix(&self) -> String {
        format!("{STOPPED}{:?} ", self.peer)
    }

    /// Notes what a message says about its sender's copy.
    fn note(&mut self, editor: &mut Editor, message: Message) -> Result<(), Error> {
        // Only a client that sends flags can load a whole document from a message.
        self.takes_documents |= message.flags.is_some();
        // A client with an empty copy, or one that requests changes, lacks some that it was sent.
        if message.heads.is_empty() || !message.need.is_empty() {
            self.sent.clear();
        }

        // A client that starts with an empty copy removes the notice. One that the notice names stays stopped.
        let is_first_exchange = self.announced.is_none();
        if is_first_exchange && let Some(notice) = &editor.stopped {
            if message.heads.is_empty() {
                editor.set_stopped(RESUMED.into(), None)?;
            } else {
                let reason = notice.strip_prefix(&self.stop_prefix());
                self.refusal = reason.map(|reason| Refusal::Earlier(reason.into()));
            }
        }

        self.their_heads = message.heads;
        self.their_heads.extend(message.have.into_iter().flat_map(|have| have.last_sync));
        Ok(())
    }

    /// The next message for the client. `None` if it would say nothing new.
    fn respond(&mut self, history: &History, source: &Source<'_>) -> Option<Message> {
        let heads = history.document.get_heads();
        let need = self.need(history);

        // Until a client's unknown changes arrive, the node cannot tell which of its own the client has.
        let knows_their_copy = !self.sent.is_empty() || need.is_empty();
        let has_changes_to_send = knows_their_copy && self.sent != heads;
        let announcement = Announcement { heads: heads.clone(), need: need.clone() };
        let previous = self.announced.replace(announcement);
        if previous == self.announced && !has_changes_to_send {
            return None;
        }

        // Describe the client's copy to Automerge, which then selects the changes that it lacks.
        let common = Vec::from_iter(
            self.known_to_client().chain(&self.sent).copied().filter(|hash| history.has(hash)),
        );
        let takes_document = self.takes_documents && common.is_empty();
        // Saving each new copy of the shared document again would take time, and fragment the heap between the copies.
        let saved =
            if takes_document && knows_their_copy { source.shared.saved_at(&heads) } else { None };
        let mut message = history.document.generate_sync_message(&mut State {
            shared_heads: heads.clone(),
            their_heads: Some(common.clone()),
            their_have: (knows_their_copy && saved.is_none())
                .then(|| vec![Have { last_sync: common, ..Have::default() }]),
            their_need: Some(Vec::new()),
            their_capabilities: takes_document.then(|| vec![Capability::MessageV2]),
            ..State::new()
        })?;
        if let Some(saved) = saved {
            message.changes = saved.to_vec().into();
            message.version = MessageVersion::V2;
        }

        if knows_their_copy {
            self.sent = heads;
        } else {
            message.have = vec![summary(history, source)];
        }
        // Without a summary of the node's changes, a client sends none of its own.
        if self.refusal.is_some() {
            message.have.clear();
        }
        // Flags would let the client send a compressed document instead of its changes.
        Some(Message { need, flags: None, ..message })
    }

    /// The changes that the client's messages show it to have.
    fn known_to_client(&self) -> impl Iterator<Item = &ChangeHash> {
        self.their_heads.iter().chain(self.held.iter().flat_map(|change| &change.deps))
    }

    /// The changes to request: those that the client has and the history lacks, without the held ones.
    fn need(&self, history: &History) -> Vec<ChangeHash> {
        if self.refusal.is_some() {
            return Vec::new();
        }
        let held = HashSet::<&ChangeHash>::from_iter(self.held.iter().map(|change| &change.hash));
        let missing =
            self.known_to_client().filter(|hash| !history.has(hash) && !held.contains(hash));
        BTreeSet::from_iter(missing.copied()).into_iter().take(NEED_MAX).collect()
    }

    /// Removes the held changes whose dependencies are all there, and returns each after its dependencies.
    fn take_ready(&mut self, history: &History) -> Vec<Scanned> {
        let mut ready = Vec::new();
        let mut taken = HashSet::new();
        // For each missing dependency, the changes that wait for it.
        let mut blocked = HashMap::<ChangeHash, Vec<Candidate>>::new();

        // A stack, with the first arrival on top.
        let held = self.held.drain(..).rev();
        let mut stack = Vec::from_iter(held.map(|change| Candidate { change, deps_found: 0 }));
        while let Some(Candidate { change, deps_found }) = stack.pop() {
            let is_there = |hash: &ChangeHash| history.has(hash) || taken.contains(hash);
            if is_there(&change.hash) {
                continue;
            }

            let first_missing =
                (deps_found..change.deps.len()).find(|at| !is_there(&change.deps[*at]));
            match first_missing {
                Some(at) => {
                    let waiting = blocked.entry(change.deps[at]).or_default();
                    waiting.push(Candidate { change, deps_found: at });
                }
                None => {
                    taken.insert(change.hash);
                    stack.extend(blocked.remove(&change.hash).unwrap_or_default());
                    ready.push(change);
                }
            }
        }

        self.held.extend(blocked.into_values().flatten().map(|candidate| candidate.change));
        ready
    }
}

/// Checks ready changes and adds them to the history, until one is refused, the step is over, or the document takes no more.
fn add_checked(
    editor: &mut Editor,
    ready: &mut impl Iterator<Item = Scanned>,
) -> Result<(), Refusal> {
    editor.operations.decoded = 0;
    while editor.operations.decoded < STEP_OPERATIONS && editor.has_room() {
        let Some(scanned) = ready.next() else { break };
        match check(&editor.history, &mut editor.operations, &scanned) {
            Ok(change) => editor.history.add(change, Author::Client),
            Err(refusal) => {
                // The cache may have objects of the refused change.
                editor.operations = Operations::default();
                return Err(refusal);
            }
        }
    }
    Ok(())
}

/// A Bloom filter of the changes that a client need not send: the history's, and those that it may have from a download of
/// the shared document.
fn summary(history: &History, source: &Source<'_>) -> Have {
    let shared = if source.takes_downloads { &source.shared.history.links[..] } else { &[] };
    let hashes = Vec::from_iter(history.links.iter().chain(shared).map(|link| link.hash));
    Have { last_sync: Vec::new(), bloom: BloomFilter::from_hashes(hashes.iter()) }
}
