//! A node's documents. It creates, loads, unloads and replaces the editors' documents, within a bound on their memory.
//!
//! Read-only clients all follow one shared document. Each editing user has two documents of their own: a *text* document, whose
//! strings are collaborative text, and a *scalar* one, whose strings are plain values. An [`Owner`] names one of them, and an
//! [`Editor`] is its loaded form. It also holds the clients' changes and the node's answers with their outcomes. Documents are
//! stored as chunks of bytes, which the [`Catalog`] lists.
//!
//! A client can sync only if its copy has the document's ID. The rules for IDs are:
//!
//! - A text document has an ID of its own.
//! - A scalar document starts as a copy of the shared one, with the same ID. While the two IDs are equal, a client can start
//!   from a *download*: a saved copy of the shared document.
//! - A document with too much history is *full*, and is *replaced*: the next one has a new ID, and clients start again from it.
//!   Replacing the shared document leaves the editors' documents and their IDs as they are.
//! - An owner never gets an ID twice. So removing a document that has the shared one's ID also replaces the shared one.
//!
//! Editors' documents follow the shared one lazily. [`Library::update`] marks the changed policies as stale in each, and the
//! editor rewrites them when it is next used. A field that its user has just edited is paused (see `own_values`), so that the
//! node does not put an old title back while they retype it. Its policy is stale once the pause ends.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use automerge::Change;
use serde_json::Value;

use super::actors::Author;
use super::catalog::{Catalog, Chunk, Entry, Host, Owner};
use super::editor::{Editor, Source};
use super::history::History;
use super::shared::Shared;
use super::update::Strings;
use crate::error::Error;

/// The default limit on the memory for all loaded documents of editors.
const MEMORY_MAX: usize = 1 << 30;
/// A document is unloaded when no client has used it for this long. Connections use theirs more often.
const IDLE_TIME: Duration = Duration::from_secs(60);
/// A document that must be replaced is kept this long for its edits to be answered.
const TIME_TO_ANSWER: Duration = Duration::from_secs(60);
/// Once they are answered, it is kept this long for the answers to be sent.
const TIME_TO_SEND: Duration = Duration::from_secs(1);

/// The shared document, and one for each [`Owner`].
pub struct Library {
    /// The document for read-only clients.
    pub shared: Shared,
    /// The limit on the memory for the editors' documents. One of them can always be loaded.
    pub memory_max: usize,
    /// The catalog to store, without its list of editors. [`Self::take_unstored`] fills that in from `editors`.
    catalog: Catalog,
    /// All editors' documents, loaded or not.
    editors: BTreeMap<Owner, Entry>,
    /// Those that are in memory. Any of them can be dropped, and loaded again from the stored and unstored chunks.
    loaded: BTreeMap<Owner, Loaded>,
    /// The editors' chunks that the caller has not taken yet.
    unstored: Vec<Chunk>,
}

struct Loaded {
    editor: Editor,
    /// When [`Library::with`] last ran on it.
    used: Instant,
    /// When it was loaded, or a client's change was last taken or answered.
    edited: Instant,
    /// When its unanswered changes began to arrive.
    waiting_since: Option<Instant>,
    /// Whether its user has moved to a download of a newer shared document.
    is_abandoned: bool,
}

/// The counts of a document's client changes. They change when one is taken or answered.
#[derive(Clone, Copy, PartialEq)]
struct Progress {
    taken: usize,
    unanswered: usize,
}

impl Library {
    /// An empty library, which needs an [`update`](Self::update).
    ///
    /// # Errors
    /// [`Error::Host`].
    pub fn new(host: &mut dyn Host) -> Result<Self, Error> {
        let shared = Entry { id: host.new_id()?, number: 1, ..Entry::default() };
        Self::of(Catalog { shared, last_number: 1, ..Catalog::default() }, History::default(), host)
    }

    /// Loads the shared document. The others are loaded when they are used.
    ///
    /// # Errors
    /// [`Error::Damaged`], [`Error::Automerge`] or [`Error::Host`].
    pub fn load(catalog: Catalog, host: &mut dyn Host) -> Result<Self, Error> {
        let mut history = History::default();
        catalog.shared.read(host, &[], |chunk| {
            history.load(Change::try_from(chunk).map_err(|_| Error::Damaged)?, Author::Node)
        })?;
        history.apply()?;
        history.size = catalog.shared.size;
        Self::of(catalog, history, host)
    }

    /// The shared document's ID.
    pub fn shared_id(&self) -> &str {
        &self.catalog.shared.id
    }

    /// The ID of an owner's document, if there is one yet.
    pub fn id(&self, owner: &Owner) -> Option<&str> {
        self.editors.get(owner).map(|entry| entry.id.as_str())
    }

    /// The ID that an owner's clients get. A text document keeps it from now on. A scalar one starts as a copy of the
    /// shared document, with that ID.
    ///
    /// # Errors
    /// [`Error::Host`].
    pub fn assign_id(&mut self, owner: &Owner, host: &mut dyn Host) -> Result<String, Error> {
        if owner.strings == Strings::Text && !self.editors.contains_key(owner) {
            let entry = self.new_entry(host.new_id()?);
            self.editors.insert(owner.clone(), entry);
        }
        Ok(self.id(owner).unwrap_or(self.shared_id()).to_owned())
    }

    /// The name of a user's documents, given all of their names from the first on. That is the first, which is
    /// permanent, unless release 0.5 has stored their edits under a later one.
    pub fn user(&self, names: &[String], strings: Strings) -> Owner {
        let owner = |user: &String| Owner { user: user.clone(), strings };
        let stored = names.iter().map(owner).rfind(|owner| self.editors.contains_key(owner));
        stored.unwrap_or_else(|| owner(&names.first().cloned().unwrap_or_default()))
    }

    /// Whether any client's change has been stored.
    pub fn has_edits(&self) -> bool {
        self.catalog.has_edits
    }

    /// Writes the day and these policies to the shared document. `None` removes a policy. An editor's document gets
    /// them when it is next used.
    ///
    /// # Errors
    /// [`Error::Automerge`]. Discard the library.
    pub fn update(
        &mut self,
        today: &str,
        time_zone: &str,
        policies: Vec<(String, Option<Value>)>,
    ) -> Result<(), Error> {
        for loaded in self.loaded.values_mut() {
            loaded.editor.mark_stale(policies.iter().map(|(id, _)| id.clone()));
        }
        self.shared.update([today, time_zone], policies.into_iter())
    }

    /// Runs `work` on an owner's document, which is created or loaded if necessary. If `work` fails or panics, its
    /// changes are discarded.
    ///
    /// # Errors
    /// - [`Error::Replaced`] if the document has another ID than `id`.
    /// - [`Error::Damaged`] if its stored chunks cannot be loaded. The document is removed, and the next one has a new ID.
    /// - [`Error::Panic`] if `work` panics. The stored document stays.
    /// - [`Error::Memory`], [`Error::Automerge`], [`Error::Host`], or the error of `work`.
    pub fn with<T>(
        &mut self,
        (owner, id): (&Owner, &str),
        host: &mut dyn Host,
        work: impl FnOnce(&mut Editor, &Source<'_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if self.assign_id(owner, host)? != id {
            return Err(Error::Replaced);
        }
        let mut loaded = match self.loaded.remove(owner) {
            Some(loaded) => loaded,
            None => self.open(owner, host)?,
        };

        // After an error, `loaded` is dropped, and the next use reads the stored document again.
        let editor = &mut loaded.editor;
        let now = host.now();
        let source = Source {
            shared: &self.shared,
            takes_downloads: id == self.catalog.shared.id,
            working_copy: &|policy| host.working_copy(policy),
            now,
        };
        let before = Progress::of(&editor.history);
        let result = match catch_unwind(AssertUnwindSafe(|| work(editor, &source))) {
            Ok(result) => result?,
            Err(_) => return Err(Error::Panic),
        };

        // If Automerge has failed on a client's change, `work` still succeeds with a refusal, but `loaded` is dropped too.
        if !editor.needs_reload {
            self.put_back(owner, loaded, before, now);
        }
        Ok(result)
    }

    /// Notes that a client of a loaded document has a copy of the document `id` instead. If that is a download of a newer
    /// shared document, the owner gets a new copy of it.
    pub fn note_other_copy(&mut self, owner: &Owner, id: &str) {
        let is_download = owner.strings == Strings::Scalar
            && id == self.shared_id()
            && self.id(owner) != Some(id);
        if let Some(loaded) = self.loaded.get_mut(owner) {
            loaded.is_abandoned |= is_download;
        }
    }

    /// When each owner's unanswered changes should be written. `None` means at once.
    pub fn due(&self) -> BTreeMap<Owner, Option<Instant>> {
        let time = |owner: &Owner| {
            let loaded = self.loaded.get(owner)?;
            let delay = owner.answer_delay();
            let latest = loaded.waiting_since? + delay.after_first_change;
            Some(latest.min(loaded.edited + delay.after_last_change))
        };
        let waiting = self.editors.iter().filter(|(_, entry)| entry.is_waiting);
        waiting.map(|(owner, _)| (owner.clone(), time(owner))).collect()
    }

    /// Replaces full documents, unloads idle ones and ends pauses, in which a field that is being typed is left alone.
    /// Returns whether a pause has ended, so that clients need an update, and the owners whose documents it has replaced.
    ///
    /// # Errors
    /// [`Error::Automerge`] or [`Error::Host`]. Discard the library.
    pub fn maintain(&mut self, host: &mut dyn Host) -> Result<(bool, Vec<Owner>), Error> {
        let now = host.now();
        let expired = self.loaded.extract_if(.., |_, loaded| loaded.has_expired(now));
        let replaced = Vec::from_iter(expired.map(|(owner, _)| owner));
        replaced.iter().try_for_each(|owner| self.remove(owner, host))?;
        if self.shared.is_full() {
            self.replace_shared(host)?;
        }

        self.loaded.retain(|_, loaded| now < loaded.used + IDLE_TIME);
        let mut has_pause_ended = false;
        for loaded in self.loaded.values_mut() {
            has_pause_ended |= loaded.editor.end_pauses(now);
        }
        Ok((has_pause_ended, replaced))
    }

    /// The approximate memory for the editors' loaded documents.
    pub fn memory(&self) -> usize {
        self.loaded.values().map(|loaded| loaded.editor.memory()).sum()
    }

    /// Whether it has changed since [`Self::take_unstored`] returned this catalog.
    pub fn differs_from(&self, stored: &Catalog) -> bool {
        let has_chunks = !self.unstored.is_empty() || !self.shared.history.unstored.is_empty();
        has_chunks
            || !self.catalog.obsolete.is_empty()
            || self.catalog.last_number != stored.last_number
    }

    /// The catalog, and the chunks to append since the last call.
    pub fn take_unstored(&mut self) -> (Catalog, Vec<Chunk>) {
        let changes = std::mem::take(&mut self.shared.history.unstored);
        self.unstored.extend(self.catalog.shared.append(changes, self.shared.size()));
        let editors = Vec::from_iter(self.editors.clone());
        let obsolete = std::mem::take(&mut self.catalog.obsolete);
        (Catalog { editors, obsolete, ..self.catalog.clone() }, std::mem::take(&mut self.unstored))
    }

    fn of(mut catalog: Catalog, history: History, host: &mut dyn Host) -> Result<Self, Error> {
        Ok(Self {
            shared: Shared::new(history, host.new_id()?.as_bytes()),
            memory_max: MEMORY_MAX,
            editors: catalog.editors.drain(..).collect(),
            catalog,
            loaded: BTreeMap::new(),
            unstored: Vec::new(),
        })
    }

    /// Keeps the changes to a document that [`Self::with`] took out of `loaded`.
    fn put_back(&mut self, owner: &Owner, mut loaded: Loaded, before: Progress, now: Instant) {
        let Some(entry) = self.editors.get_mut(owner) else { return };
        let editor = &mut loaded.editor;

        // Queue the new chunks for storage.
        editor.operations.trim();
        entry.is_waiting = !editor.history.unanswered.is_empty();
        self.unstored.extend(entry.append(editor.take_unstored(), editor.history.size));
        self.catalog.has_edits |= !editor.history.edits.is_empty();

        // Update the times that decide when it is answered, unloaded and replaced.
        if Progress::of(&editor.history) != before {
            loaded.edited = now;
        }
        loaded.waiting_since = entry.is_waiting.then(|| loaded.waiting_since.unwrap_or(now));
        loaded.used = now;

        // A document that has outgrown the limit is refused when it is next used.
        if self.has_memory(loaded.editor.memory()) {
            self.loaded.insert(owner.clone(), loaded);
        }
    }

    /// Whether another document of this size fits. The first one always does.
    fn has_memory(&self, bytes: usize) -> bool {
        self.loaded.is_empty() || self.memory() + bytes <= self.memory_max
    }

    /// Loads an owner's document, or creates it as a copy of the shared one. Removes a damaged document.
    fn open(&mut self, owner: &Owner, host: &mut dyn Host) -> Result<Loaded, Error> {
        let stored = self.editors.get(owner).cloned();
        let stored_size = stored.as_ref().map_or(0, |entry| entry.size.memory());
        let size = stored_size.max(self.shared.size().memory());
        // The headroom is for the loaded documents to grow. Acknowledged changes are always written.
        let headroom = self.memory_max / 4;
        let is_waiting = stored.as_ref().is_some_and(|entry| entry.is_waiting);
        if !self.has_memory(size + headroom) && !is_waiting {
            return Err(Error::Memory);
        }

        let editor = match stored {
            Some(entry) => match self.read(owner, &entry, host) {
                Err(Error::Host(error)) => return Err(Error::Host(error)),
                Err(_) => {
                    self.remove(owner, host)?;
                    return Err(Error::Damaged);
                }
                Ok(editor) => editor,
            },
            None => self.fork_shared(owner)?,
        };

        let now = host.now();
        Ok(Loaded { editor, used: now, edited: now, waiting_since: None, is_abandoned: false })
    }

    /// Creates an owner's document as a copy of the shared one, with the same ID.
    fn fork_shared(&mut self, owner: &Owner) -> Result<Editor, Error> {
        let mut entry = self.new_entry(self.shared_id().to_owned());
        let mut editor = Editor::fork(&mut self.shared);
        editor.start(&entry.id, &owner.user)?;

        self.unstored.extend(entry.append(editor.take_unstored(), editor.history.size));
        self.editors.insert(owner.clone(), entry);
        Ok(editor)
    }

    /// Loads a document from its chunks. It has missed the updates since it was unloaded, so all its policies are stale.
    fn read(&self, owner: &Owner, entry: &Entry, host: &mut dyn Host) -> Result<Editor, Error> {
        let read = AssertUnwindSafe(|| {
            let mut editor = Editor::new(owner.strings);
            entry.read(host, &self.unstored, |chunk| editor.load(chunk))?;
            editor.start(&entry.id, &owner.user)?;
            editor.history.size = entry.size;
            editor.mark_all_stale(&self.shared);
            Ok(editor)
        });
        catch_unwind(read).unwrap_or(Err(Error::Panic))
    }

    fn remove(&mut self, owner: &Owner, host: &mut dyn Host) -> Result<(), Error> {
        // The owner's next document must have another ID, or old copies would send their changes again.
        if self.id(owner) == Some(self.shared_id()) {
            self.replace_shared(host)?;
        }
        self.catalog.obsolete.extend(self.editors.remove(owner).map(|entry| entry.number));
        Ok(())
    }

    fn replace_shared(&mut self, host: &mut dyn Host) -> Result<(), Error> {
        let entry = self.new_entry(host.new_id()?);
        self.shared = self.shared.renewed(entry.id.as_bytes())?;
        let old = std::mem::replace(&mut self.catalog.shared, entry);
        self.catalog.obsolete.push(old.number);
        Ok(())
    }

    fn new_entry(&mut self, id: String) -> Entry {
        self.catalog.last_number += 1;
        Entry { id, number: self.catalog.last_number, ..Entry::default() }
    }
}

impl Progress {
    fn of(history: &History) -> Self {
        Self { taken: history.edits.len(), unanswered: history.unanswered.len() }
    }
}

impl Loaded {
    /// Whether it must be replaced, and its clients have had time to get their answers.
    fn has_expired(&self, now: Instant) -> bool {
        let is_answered = self.waiting_since.is_none() && !self.editor.has_backlog();
        let delay = if is_answered { TIME_TO_SEND } else { TIME_TO_ANSWER };
        let must_be_replaced = self.is_abandoned || self.editor.is_full();
        must_be_replaced && now > self.edited + delay
    }
}
