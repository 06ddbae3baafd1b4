//! Checks on a bundle of remote entries. A bundle is stored whole or not at all.
//!
//! The signature of a run's last entry covers the whole run. `remote` runs the checks, and then stores the entries in the
//! order from [`causal_order`].

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::{EntryHash, NetworkId, OfficeId};

use crate::log::entry::{BODY_BYTES_MAX, Capacity, Entry, Link, Run, Signature, first_prev};
use crate::log::graph::Graph;
use crate::membership::roster::{Context, Roster};
use crate::statement::{ACTIVATE, ERASE, Statement, Unreadable, is_erasable};

/// Why no entry of a bundle was stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refused {
    /// The bundle is malformed or has an invalid signature. The sender is at fault.
    Bad(&'static str),
    /// No stored entry names this author as a member.
    UnknownAuthor(OfficeId),
    /// At least these ancestors are missing.
    Missing(Vec<EntryHash>),
}

/// The resources that the new entries of a run use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunCost {
    pub(crate) author: OfficeId,
    /// The approximate size on disk.
    pub bytes: u64,
    /// The number of logs and forks that the run starts.
    pub(crate) histories: u64,
}

/// How far a bundle's signatures and authors can be trusted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trust {
    /// It comes from a peer, and needs every check.
    Unverified,
    /// The caller has checked the signatures. Any author is allowed, and any body may be absent.
    Verified,
}

/// The part of a run that is not stored yet.
pub(super) struct NewRun {
    author: OfficeId,
    entries: Vec<(EntryHash, Entry)>,
    signature: Signature,
}

impl NewRun {
    /// `None` if the whole run is stored.
    pub(super) fn of(
        context: &Context<'_>,
        run: &Run,
        trust: Trust,
    ) -> Result<Option<Self>, Refused> {
        let hashes = run.hashes();
        let stored = hashes.iter().take_while(|hash| context.graph.index(hash).is_some()).count();
        let Some(last) = hashes[stored..].last() else { return Ok(None) };
        if trust == Trust::Unverified
            && !context.verifier.verify(&run.log.author, &last.0, &run.signature)
        {
            return Err(Refused::Bad("invalid signature"));
        }
        let entries = run.clone().into_entries(hashes).skip(stored).collect();
        Ok(Some(Self { author: run.log.author, entries, signature: run.signature }))
    }

    pub(super) fn cost(&self) -> RunCost {
        let bytes = self.entries.iter().map(|(_, entry)| entry.link.size() as u64).sum();
        RunCost { author: self.author, bytes, histories: 0 }
    }

    /// The entries in order. Only the last one has a signature.
    pub(super) fn into_entries(
        self,
    ) -> impl Iterator<Item = (EntryHash, Entry, Option<Signature>)> {
        let count = self.entries.len();
        let signature = self.signature;
        let numbered = (1..).zip(self.entries);
        numbered.map(move |(nth, (hash, entry))| (hash, entry, (nth == count).then_some(signature)))
    }
}

/// Whether to store the entries first and merge them later, in many small commits: see [`super::Update::Validated`]. That saves
/// work if events are edited repeatedly, and keeps a large backlog from blocking the node.
pub(super) fn is_bulk(runs: &[NewRun]) -> bool {
    const FEW: usize = 32;
    const BACKLOG: usize = 256;
    let count = entries(runs).count();
    if count > BACKLOG {
        return true;
    }
    let repeats_subject = || {
        let subjects = BTreeSet::from_iter(entries(runs).map(|(_, entry)| entry.link.about));
        subjects.len() < count
    };
    count > FEW && repeats_subject()
}

pub(super) fn has_erasure(runs: &[NewRun]) -> bool {
    entries(runs).any(|(_, entry)| entry.link.kind == ERASE)
}

/// The checks that need no stored entry.
pub(super) fn check_run(network: NetworkId, run: &Run, trust: Trust) -> Result<(), Refused> {
    run.check_shape().map_err(Refused::Bad)?;
    // Every member's entry descends from the founding entry.
    let is_root = run.first == 1 && run.links.first().is_some_and(|link| link.parents.is_empty());
    if is_root && run.hashes().first() != Some(&EntryHash(network.0)) {
        return Err(Refused::Bad("an entry has no parents"));
    }
    let lacks_body = |link: &Link| link.body.is_err() && !is_erasable(link.kind);
    if trust == Trust::Unverified && run.links.iter().any(lacks_body) {
        return Err(Refused::Bad("a non-erasable entry has no body"));
    }
    Ok(())
}

/// Fasti 0.1 refuses a bundle with a large entry, so no node may store and relay one before an
/// activation. The bundle's ancestors must be stored.
pub(super) fn check_sizes(runs: &[NewRun], capacity: Capacity) -> Result<(), Refused> {
    let links = || entries(runs).map(|(_, entry)| &entry.link);
    let is_large =
        |link: &Link| link.body.as_ref().is_ok_and(|body| body.statement.len() > BODY_BYTES_MAX);
    let is_activated = capacity != Capacity::BASE;
    let allows_large = is_activated || links().any(|link| link.kind == ACTIVATE);
    if !allows_large && links().any(is_large) {
        return Err(Refused::Bad("an entry's body is too large"));
    }
    Ok(())
}

/// Each run must continue its log from a stored entry or from another run.
pub(super) fn check_chains(context: &Context<'_>, runs: &[NewRun]) -> Result<(), Refused> {
    let graph = context.graph;
    let network = *context.network;
    let mut positions = BTreeMap::new();
    for (hash, entry) in entries(runs) {
        if positions.insert(*hash, (entry.log, entry.seq)).is_some() {
            return Err(Refused::Bad("duplicate entry"));
        }
    }

    for (hash, entry) in runs.iter().filter_map(|run| run.entries.first()) {
        if entry.seq == 1 {
            let is_founding = hash.0 == network.0;
            if entry.prev != first_prev((!is_founding).then_some(network)) {
                return Err(Refused::Bad("a log belongs to another network"));
            }
            continue;
        }
        let stored = graph.index(&entry.prev).map(|at| {
            let node = graph.node(at);
            (graph.log_of(&node), node.seq)
        });
        match stored.or_else(|| positions.get(&entry.prev).copied()) {
            None => return Err(Refused::Missing(vec![entry.prev])),
            Some(previous) if previous == (entry.log, entry.seq - 1) => {}
            Some(_) => return Err(Refused::Bad("an entry has no predecessor in its log")),
        }
    }
    Ok(())
}

/// A stored or new entry must name each author as a member. An entry from a later release might
/// admit any office, so its presence disables the check.
pub(super) fn check_authors(
    context: &Context<'_>,
    roster: &Roster,
    runs: &[NewRun],
) -> Result<(), Refused> {
    let unknown = || runs.iter().map(|run| run.author).filter(|office| !roster.is_named(office));
    if !context.graph.deferred.is_empty() || unknown().next().is_none() {
        return Ok(());
    }
    let mut named = BTreeSet::new();
    for (hash, entry) in entries(runs) {
        match Statement::of(&entry.link) {
            Ok(statement) => named.extend(statement.admits()),
            Err(Unreadable::Unknown) => return Ok(()),
            Err(Unreadable::Malformed | Unreadable::Erased) => {}
        }
        if hash.0 == context.network.0 {
            named.insert(entry.log.author);
        }
    }
    match unknown().find(|office| !named.contains(office)) {
        Some(stranger) => Err(Refused::UnknownAuthor(stranger)),
        None => Ok(()),
    }
}

/// A topological order, as the index of the run that supplies each next entry.
///
/// A blocked run resumes at the parent that blocked it, so the time is linear for any input.
pub(super) fn causal_order(graph: &Graph, runs: &[NewRun]) -> Result<Vec<usize>, Refused> {
    let new: BTreeSet<EntryHash> = entries(runs).map(|(hash, _)| *hash).collect();
    let missing: BTreeSet<EntryHash> = entries(runs)
        .flat_map(|(_, entry)| entry.link.parents.iter().copied())
        .filter(|hash| !new.contains(hash) && graph.index(hash).is_none())
        .collect();
    if !missing.is_empty() {
        return Err(Refused::Missing(missing.into_iter().collect()));
    }

    let mut ordered = BTreeSet::new();
    let mut cursors = vec![Cursor::default(); runs.len()];
    // The runs that wait for an entry, by its hash.
    let mut blocked: BTreeMap<EntryHash, Vec<usize>> = BTreeMap::new();
    let mut ready: Vec<usize> = (0..runs.len()).rev().collect();
    let mut order = Vec::with_capacity(new.len());
    while let Some(run) = ready.pop() {
        let cursor = &mut cursors[run];
        while let Some((hash, entry)) = runs[run].entries.get(cursor.entry) {
            let is_unordered =
                |parent: &EntryHash| new.contains(parent) && !ordered.contains(parent);
            if let Some(parent) = cursor.next_parent(entry, is_unordered) {
                blocked.entry(parent).or_default().push(run);
                break;
            }
            ordered.insert(*hash);
            order.push(run);
            *cursor = Cursor { entry: cursor.entry + 1, checked_parents: 0 };
            ready.extend(blocked.remove(hash).unwrap_or_default());
        }
    }
    if order.len() < new.len() {
        return Err(Refused::Bad("entries form a cycle"));
    }
    Ok(order)
}

/// The progress of [`causal_order`] in one run.
#[derive(Clone, Default)]
struct Cursor {
    entry: usize,
    checked_parents: usize,
}

impl Cursor {
    /// Advances past the entry's next parent that passes a test, and returns it.
    fn next_parent(
        &mut self,
        entry: &Entry,
        test: impl Fn(&EntryHash) -> bool,
    ) -> Option<EntryHash> {
        let parents = std::iter::once(&entry.prev).chain(&entry.link.parents);
        for parent in parents.skip(self.checked_parents) {
            self.checked_parents += 1;
            if test(parent) {
                return Some(*parent);
            }
        }
        None
    }
}

fn entries(runs: &[NewRun]) -> impl Iterator<Item = &(EntryHash, Entry)> {
    runs.iter().flat_map(|run| &run.entries)
}
