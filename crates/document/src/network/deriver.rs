//! Turns the log's entries, in any causal order, into the changes of the network's Automerge document.
//!
//! Every office must derive the same bytes, so a change depends only on its entry's ancestors, which a [`Clock`] describes. An
//! entry *yields* two kinds of change:
//!
//! - An edit change, if it alters a policy's adopted content.
//! - A merge change, if it is the first to *join* (descend from) concurrent revisions of a policy, which `history` lists. This
//!   replaces Automerge's mix of their edits with Fasti's result. An approval also yields one for each policy that it supersedes,
//!   if it alters that policy's adopted content.
//!
//! Denver and Boston edit one policy during a partition, and each entry yields an edit change. A node that has both *holds back*
//! its new changes, because clients would see the mix. The next entry that descends from both yields the merge change, and the node
//! then releases all changes to its clients.
//!
//! For each entry, call [`Deriver::joined_by`] and then [`Deriver::add`]. Store the result of [`Deriver::finish`].

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use automerge::{Change, ObjType};
use serde::{Deserialize, Serialize};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::encoder::{Destination, Encoder, Header};
use super::history::{Added, ChangeRef, EntryRef, History, PolicyChange, RevisionKind, State};
use super::log::{Authorship, Clock, Entry, Log, Place, Position, Subject};
use super::markers::Markers;
use super::operation::{AutomergeActor, OpId};
use super::planner::{ChangeKind, PlannedChange, Planner};
use super::rows::{RowBatch, RowSource, Rows};
use super::wanted;
use crate::error::Error;
use crate::json::PROTOTYPE;
use crate::paths::POLICIES;

/// The limit on the edits that an approval's message credits.
const CREDITS_MAX: usize = 64;

/// The state between two [`Deriver`]s. Store it atomically with their rows.
#[derive(Clone, Serialize, Deserialize)]
pub struct Progress {
    /// The first change, which creates the map of policies.
    genesis: ChangeRef,
    /// The state with all changes, including those that are held back.
    derived: Release,
    /// The value of `derived` when `unjoined` was last empty.
    released: Release,
    /// The number of changes of each office's actor.
    sequences: BTreeMap<AutomergeActor, u64>,
    /// The policies with concurrent revisions from which no single entry descends.
    unjoined: BTreeSet<String>,
    /// The edit change that each entry has yielded.
    edit_changes: Markers<EditMarker>,
    /// The merge changes that each entry has yielded.
    merge_changes: Markers<ChangeRef>,
    /// The policy of each revision that is concurrent with an earlier one. Only those can need a merge.
    concurrent_revisions: Markers<String>,
}

/// A state of the document: its first changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    /// The number of changes. See [`read_change`](super::read_change).
    pub change_count: u32,
    /// The number of operations in them.
    pub operation_count: u64,
    /// A measure of the memory that they take: their operations, and one more for every 32 bytes of whole strings.
    pub size: u64,
    /// The hashes of the changes without a dependent.
    pub heads: BTreeSet<[u8; 32]>,
}

/// The merges that no entry has yielded yet. Any entry that descends from `to_join` yields them all.
#[derive(Clone, Debug, Default)]
pub struct MissingMerges {
    /// The IDs of their policies.
    pub policies: Vec<String>,
    /// The last entries about those policies.
    pub last_entries: Vec<Position>,
    /// Those entries, and the sources of earlier merges.
    pub to_join: Vec<Position>,
}

/// Derives changes from one state of the log. Drop it and its [`Progress`] after an error.
pub struct Deriver<'a> {
    log: &'a dyn Log,
    rows: Rows<'a>,
    progress: Progress,
    /// The policies that it has read, by ID.
    histories: BTreeMap<String, History>,
}

#[derive(Clone, Serialize, Deserialize)]
struct EditMarker {
    place: Place,
    change: ChangeRef,
}

/// The entry that is being added.
struct NewEntry {
    at: Position,
    place: Place,
    clock: Clock,
}

/// A merge change's name and inputs, which do not depend on the entry that yields it.
struct Merge {
    actor: AutomergeActor,
    dependencies: Vec<ChangeRef>,
    /// Sorted by hash.
    entries: Vec<EntryRef>,
}

impl Progress {
    /// An empty document, and the rows to store with it. The first change's message is the document's ID.
    pub fn start(id: &str, rows: &mut dyn RowSource) -> (Self, RowBatch) {
        let mut encoder = Encoder::new(policies_map().actor, policies_map().counter);
        encoder.make(Destination::Root(POLICIES), ObjType::Map);
        let message = json!({ "document": id }).to_string();
        let header = Header { sequence: 1, dependencies: Vec::new(), time: 0, message };

        let mut rows = Rows::new(rows);
        let mut release = Release::default();
        let change = release.add(&mut rows, encoder, header);

        let progress = Self {
            genesis: reference(&change, 0),
            derived: release.clone(),
            released: release,
            sequences: BTreeMap::new(),
            unjoined: BTreeSet::new(),
            edit_changes: Markers::new(b'e'),
            merge_changes: Markers::new(b'm'),
            concurrent_revisions: Markers::new(b'x'),
        };
        (progress, rows.into_unstored())
    }

    /// The latest state in which no merge was missing. Clients get only this one.
    pub fn released(&self) -> &Release {
        &self.released
    }

    /// The state with all changes, including those that are held back.
    pub fn derived(&self) -> &Release {
        &self.derived
    }

    /// The policies that [`Deriver::missing_merges`] reads.
    pub fn unjoined_policies(&self) -> &BTreeSet<String> {
        &self.unjoined
    }
}

impl<'a> Deriver<'a> {
    /// Continues a derivation.
    pub fn new(log: &'a dyn Log, rows: &'a mut dyn RowSource, progress: Progress) -> Self {
        Self { log, rows: Rows::new(rows), progress, histories: BTreeMap::new() }
    }

    /// The state so far.
    pub fn progress(&self) -> &Progress {
        &self.progress
    }

    /// Whether an added entry was about this policy, even a pending one.
    ///
    /// # Errors
    /// If a row cannot be read.
    pub fn has_policy(&mut self, subject: &Subject) -> Result<bool, Error> {
        History::exists(&mut self.rows, subject)
    }

    /// The policies whose concurrent edits an entry may join. [`Self::add`] reads only these, and those that the entry names.
    ///
    /// # Errors
    /// If a row cannot be read.
    pub fn joined_by(&mut self, at: Position, entry: &Entry) -> Result<BTreeSet<String>, Error> {
        let index = &self.progress.concurrent_revisions;
        if entry.parents.len() < 2 || index.is_empty() {
            return Ok(BTreeSet::new());
        }

        // If no parent has seen all revisions, then two concurrent ones are each unknown to some parent.
        let clock = self.log.clock(at);
        let mut known_to_all = clock.clone();
        for parent in &entry.parents {
            lower(&mut known_to_all, &self.log.clock(*parent));
        }
        Ok(index.between(&mut self.rows, &known_to_all, &clock)?.into_iter().collect())
    }

    /// Adds the next entry, whose parents have all been added. `joined` is the result of [`Self::joined_by`].
    ///
    /// # Errors
    /// If a row cannot be read.
    pub fn add(
        &mut self,
        at: Position,
        entry: &Entry,
        joined: &BTreeSet<String>,
    ) -> Result<(), Error> {
        if joined.is_empty() && entry.policy.is_none() {
            return Ok(());
        }
        let source = NewEntry { at, place: entry.place, clock: self.log.clock(at) };

        for policy in joined {
            self.with_history(policy, &source, |deriver, history| {
                let mut parents = entry.parents.iter().map(|parent| deriver.log.clock(*parent));
                if parents.any(|parent| history.sees_as_much(&parent, &source.clock)) {
                    return Ok(());
                }
                deriver.add_merge(policy, history, &source)
            })?;
        }
        for policy in &entry.superseded {
            self.with_history(policy, &source, |deriver, history| {
                deriver.add_supersession(policy, history, &source)
            })?;
        }
        if let Some(policy) = &entry.policy {
            self.with_history(policy, &source, |deriver, history| {
                deriver.add_entry(policy, history, &source)
            })?;
        }

        self.release_if_joined();
        Ok(())
    }

    /// Finds the merges that hold changes back. Without any, all changes are released.
    ///
    /// # Errors
    /// If a row cannot be read.
    pub fn missing_merges(&mut self) -> Result<MissingMerges, Error> {
        let mut missing = MissingMerges::default();
        for policy in self.progress.unjoined.clone() {
            let history = self.take_history(&policy)?;
            let state = history.current_state();
            self.histories.insert(policy.clone(), history);

            let merge = self.merge_of(&policy, &state);
            if self.plan_merge(&policy, &state, &merge).is_none() {
                // Concurrent pending edits, for example, change nothing that clients see.
                self.progress.unjoined.remove(&policy);
                continue;
            }

            missing.last_entries.extend(state.last_entries.iter().map(|entry| entry.at));
            missing.to_join.extend(state.last_changes.iter().map(|change| change.source));
            missing.policies.push(policy);
        }
        missing.to_join.extend(&missing.last_entries);

        self.release_if_joined();
        Ok(missing)
    }

    /// The new state, and the rows to store with it.
    ///
    /// # Errors
    /// If a row cannot be encoded.
    pub fn finish(mut self) -> Result<(Progress, RowBatch), Error> {
        for history in self.histories.into_values() {
            history.store(&mut self.rows)?;
        }
        Ok((self.progress, self.rows.into_unstored()))
    }

    /// Runs `work` on a policy's history as the source entry sees it, and notes whether that entry joins all its revisions.
    fn with_history(
        &mut self,
        policy: &str,
        source: &NewEntry,
        work: impl FnOnce(&mut Self, &mut History) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut history = self.take_history(policy)?;
        history.rewind_to(&mut self.rows, &source.clock)?;

        work(self, &mut history)?;

        if history.is_all_seen_by(&source.clock) {
            self.progress.unjoined.remove(policy);
        }
        self.histories.insert(policy.to_owned(), history);
        Ok(())
    }

    fn take_history(&mut self, policy: &str) -> Result<History, Error> {
        match self.histories.remove(policy) {
            Some(history) => Ok(history),
            None => History::load(&mut self.rows, self.log.subject(policy), policies_map()),
        }
    }

    /// Adds an entry about a policy, with its edit change if it alters the adopted content.
    fn add_entry(
        &mut self,
        policy: &str,
        history: &mut History,
        source: &NewEntry,
    ) -> Result<(), Error> {
        let author = self.log.authorship(source.at);
        let first_credited = author.adopted_edits.len().saturating_sub(CREDITS_MAX);
        let credited = author.adopted_edits[first_credited..].iter();
        let adopted = Vec::from_iter(credited.map(|edit| self.log.authorship(*edit)));

        let entry = EntryRef { at: source.at, hash: author.hash };
        let actor = digest_prefix(&[b"fasti/actor/1\0", &author.chain]);
        let dependencies = self.nearest_changes(&source.clock)?;

        let seen = history.state_at(&source.clock);
        let encoder = encoder_after(actor, &dependencies);
        let planner = Planner::new(&seen.table, ChangeKind::Edit, encoder);
        let change = self.plan(planner, policy, &[entry]).map(|plan| {
            let sequence = self.progress.sequences.entry(actor).or_default();
            *sequence += 1;
            let header = Header {
                sequence: *sequence,
                dependencies: hashes(&dependencies),
                time: author.time.div_euclid(1000),
                message: edit_message(policy, &author, &adopted),
            };
            self.commit(plan, header, source.at)
        });

        let added =
            history.add(RevisionKind::Entry(entry), source.place, &source.clock, seen, change);
        if let Some(change) = added.change {
            let marker = EditMarker { place: source.place, change };
            self.progress.edit_changes.add(&mut self.rows, source.place, marker)?;
        }
        self.note_concurrency(policy, source, &added)
    }

    /// Adds a successor's approval to its predecessor's history. It ends that policy's proposals and decisions, so a policy that was
    /// published and then proposed is published again.
    ///
    /// An entry has only one edit change, which is about its own policy. So the predecessor gets a merge change.
    fn add_supersession(
        &mut self,
        policy: &str,
        history: &mut History,
        source: &NewEntry,
    ) -> Result<(), Error> {
        let entry = EntryRef { at: source.at, hash: self.log.authorship(source.at).hash };
        let seen = history.state_at(&source.clock);
        let added =
            history.add(RevisionKind::Entry(entry), source.place, &source.clock, seen, None);
        self.note_concurrency(policy, source, &added)?;

        self.add_merge(policy, history, source)
    }

    /// Adds the merge of the policy's revisions that an entry sees, unless Automerge's own result is right.
    fn add_merge(
        &mut self,
        policy: &str,
        history: &mut History,
        source: &NewEntry,
    ) -> Result<(), Error> {
        let seen = history.state_at(&source.clock);
        let merge = self.merge_of(policy, &seen);

        let added = match history.repeat_merge(merge.actor, source.place) {
            Some(known) => known,
            None => {
                let Some(plan) = self.plan_merge(policy, &seen, &merge) else { return Ok(()) };
                let change = Some(self.commit(plan, merge.header(policy), source.at));
                let kind = RevisionKind::Merge(merge.actor);
                history.add(kind, source.place, &source.clock, seen, change)
            }
        };

        if let Some(change) = added.change {
            self.progress.merge_changes.add(&mut self.rows, source.place, change)?;
        }
        self.note_concurrency(policy, source, &added)
    }

    fn note_concurrency(
        &mut self,
        policy: &str,
        source: &NewEntry,
        revision: &Added,
    ) -> Result<(), Error> {
        if !revision.is_concurrent {
            return Ok(());
        }
        self.progress.unjoined.insert(policy.to_owned());
        self.progress.concurrent_revisions.add(&mut self.rows, source.place, policy.to_owned())
    }

    /// An edit change's dependencies: the last edit changes among its entry's ancestors, and the merges after those.
    fn nearest_changes(&mut self, clock: &Clock) -> Result<Vec<ChangeRef>, Error> {
        let mut candidates = self.progress.edit_changes.last_in(&mut self.rows, clock)?;
        // The latest come first, so that each candidate's descendants precede it.
        candidates.sort_by_key(|marker| Reverse(marker.change.source));

        let mut nearest = Vec::new();
        // The entries behind `nearest`, and their ancestors.
        let mut covered = Clock::new();
        for EditMarker { place, change } in candidates {
            if !place.is_in(&covered) {
                raise(&mut covered, &self.log.clock(change.source));
                nearest.push(change);
            }
        }
        nearest.extend(self.progress.merge_changes.between(&mut self.rows, &covered, clock)?);

        if nearest.is_empty() {
            nearest.push(self.progress.genesis);
        }
        Ok(nearest)
    }

    fn merge_of(&self, policy: &str, state: &State) -> Merge {
        let mut entries = state.last_entries.clone();
        entries.sort_by_key(|entry| entry.hash);

        let mut dependencies = state.last_changes.clone();
        if dependencies.is_empty() {
            dependencies.push(self.progress.genesis);
        }

        let actor = digest_prefix(&[
            b"fasti/merge/1\0",
            &self.log.subject(policy),
            &entry_hashes(&entries),
            &hashes(&dependencies).concat(),
        ]);
        Merge { actor, dependencies, entries }
    }

    fn plan_merge(&self, policy: &str, state: &State, merge: &Merge) -> Option<PlannedChange> {
        let encoder = encoder_after(merge.actor, &merge.dependencies);
        self.plan(Planner::new(&state.table, ChangeKind::Merge, encoder), policy, &merge.entries)
    }

    /// Plans the content that a policy has after its last entries, which are sorted by hash.
    fn plan(
        &self,
        planner: Planner<'_>,
        policy: &str,
        last_entries: &[EntryRef],
    ) -> Option<PlannedChange> {
        if policy == PROTOTYPE {
            return None;
        }
        let heads = Vec::from_iter(last_entries.iter().map(|entry| entry.at));
        let content = self.log.adopted(policy, &heads).map(wanted::of_policy);

        // Six bytes fit into a JavaScript number.
        let digest = Sha256::digest(entry_hashes(last_entries));
        let version = digest[..6].iter().fold(0, |number, byte| number << 8 | u64::from(*byte));

        planner.policy(policies_map(), policy, content.as_ref(), version)
    }

    fn commit(&mut self, plan: PlannedChange, header: Header, source: Position) -> PolicyChange {
        let change = self.progress.derived.add(&mut self.rows, plan.encoder, header);
        PolicyChange { reference: reference(&change, source), operations: plan.operations }
    }

    fn release_if_joined(&mut self) {
        if self.progress.unjoined.is_empty() {
            self.progress.released = self.progress.derived.clone();
        }
    }
}

impl Release {
    fn add(&mut self, rows: &mut Rows<'_>, encoder: Encoder, header: Header) -> Change {
        self.size += encoder.size();
        let change = encoder.finish(header);

        rows.put_change(self.change_count, &change);
        self.change_count += 1;
        self.operation_count += change.len() as u64;

        for dependency in change.deps() {
            self.heads.remove(&dependency.0);
        }
        self.heads.insert(change.hash().0);
        change
    }
}

impl Merge {
    fn header(&self, policy: &str) -> Header {
        let entries = Vec::from_iter(self.entries.iter().map(|entry| hex::encode(entry.hash)));
        Header {
            sequence: 1,
            dependencies: hashes(&self.dependencies),
            time: self.dependencies.iter().map(|change| change.time).max().unwrap_or_default(),
            message: json!({ "merges": entries, "policy": policy }).to_string(),
        }
    }
}

/// The ID of `doc.policies`.
fn policies_map() -> OpId {
    OpId { counter: 1, actor: digest_prefix(&[b"fasti/actor/1\0"]) }
}

/// Automerge requires a change's counters to exceed those of its dependencies.
fn encoder_after(actor: AutomergeActor, dependencies: &[ChangeRef]) -> Encoder {
    let highest = dependencies.iter().map(|change| change.last_counter).max();
    Encoder::new(actor, highest.unwrap_or_default() + 1)
}

fn reference(change: &Change, source: Position) -> ChangeRef {
    ChangeRef {
        hash: change.hash().0,
        last_counter: change.max_op(),
        time: change.timestamp(),
        source,
    }
}

/// A pending edit yields no change of its own, so the change of its approval credits its author.
fn edit_message(policy: &str, author: &Authorship, adopted: &[Authorship]) -> String {
    let mut message = credit(author);
    if author.is_approval {
        message["approved"] = json!(true);
    }
    if !adopted.is_empty() {
        message["edits"] = adopted.iter().map(credit).collect();
    }
    message["policy"] = json!(policy);
    message.to_string()
}

fn credit(author: &Authorship) -> serde_json::Value {
    let mut credit = json!({ "entry": hex::encode(author.hash), "office": author.office });
    if let Some(person) = &author.person {
        credit["person"] = json!(person);
    }
    if let Some(reason) = &author.reason {
        credit["reason"] = json!(reason);
    }
    credit
}

/// Sorted, and without repetitions.
fn hashes(changes: &[ChangeRef]) -> Vec<[u8; 32]> {
    BTreeSet::from_iter(changes.iter().map(|change| change.hash)).into_iter().collect()
}

fn entry_hashes(entries: &[EntryRef]) -> Vec<u8> {
    entries.iter().flat_map(|entry| entry.hash).collect()
}

fn digest_prefix(parts: &[&[u8]]) -> AutomergeActor {
    let mut actor = AutomergeActor::default();
    actor.copy_from_slice(&Sha256::digest(parts.concat())[..size_of::<AutomergeActor>()]);
    actor
}

/// Makes a clock include another one.
fn raise(clock: &mut Clock, other: &Clock) {
    for (branch, count) in other {
        let own = clock.entry(*branch).or_default();
        *own = (*own).max(*count);
    }
}

/// Limits a clock to the entries that another one includes too.
fn lower(clock: &mut Clock, other: &Clock) {
    for (branch, count) in clock {
        *count = (*count).min(other.get(branch).copied().unwrap_or_default());
    }
}
