//! The part of a resource that stays in memory, and the updates to its rows. `fold` computes their results.

use std::collections::BTreeSet;

use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use fasti_replication::bodies::resource::{Book, ClaimId, Define, Description, Reservation};
use fasti_replication::log::graph::{Graph, Index};
use serde::{Deserialize, Serialize};

use super::People;
use super::claim::Key;
use super::flag::Flag;
use super::fold::Fold;
use super::rows::{Kind, Rows};
use super::said::{Booked, Claim, Said, What};
use super::tenures::Tenure;
use super::times::Times;

/// A resource without its bookings.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Summary {
    pub(super) id: ResourceId,
    pub(super) defined: Index,
    /// The key that signed the definition.
    pub(super) definer: OfficeId,
    /// Whether the definition is accepted.
    pub(super) counts: bool,
    /// The key under which the definition names the first owner.
    first_key: OfficeId,
    pub(super) first: (Description, Tenure),
    /// The keys that wrote about the resource or were given it.
    pub(super) keys: BTreeSet<OfficeId>,
    /// The slots of all claims, whatever their state.
    pub(super) by_time: Times,
    pub(super) fold: Fold,
    /// The number of requests without a grant.
    pub(super) requests: u64,
    /// Whether the fold must be repeated from the start.
    pub(super) is_stale: bool,
}

impl Summary {
    pub(super) fn new(graph: &Graph, at: Index, define: &Define, people: &dyn People) -> Self {
        let (hash, definer) = (graph.node(at).hash, graph.author(at));
        let tenure = Tenure { owner: people.origin(define.owner, at), since: at, hash };
        Self {
            id: ResourceId(hash.0),
            defined: at,
            definer,
            counts: people.counts(at),
            first_key: define.owner,
            first: (define.description.clone(), tenure),
            keys: BTreeSet::from([definer, define.owner]),
            by_time: Times::new(Kind::Time, at),
            fold: Fold::new(define.description.clone(), tenure),
            requests: 0,
            is_stale: false,
        }
    }

    /// Stores a statement, and folds it if that needs no reordering. Adds the affected events to `changed`.
    pub(super) fn take(
        &mut self,
        (graph, people): (&Graph, &dyn People),
        rows: &mut Rows,
        (at, statement): (Index, &Reservation),
        changed: &mut BTreeSet<String>,
    ) {
        let (signer, counts) = (graph.author(at), people.counts(at));
        let author = people.origin(signer, at);
        self.keys.insert(signer);
        let mut named = BTreeSet::new();
        let what = match statement {
            Reservation::Define(_) => return,
            Reservation::Describe(describe) => {
                What::Describe(Box::new(describe.description.clone()))
            }
            Reservation::Book(book) => {
                let booked = Booked { author, counts, ..self.new_booking(graph, rows, at, book) };
                named.extend(booked.releases.iter().map(|key| key.book));
                booked.keys().for_each(|key| self.by_time.add(rows, key, booked.span(key)));
                rows.insert(self.defined, booked);
                What::Book(at)
            }
            Reservation::Grant(grant) => {
                let requests = grant.requests.iter();
                let known = requests.filter_map(|hash| self.ancestor(graph, rows, at, hash));
                What::Grant(
                    known.map(|(book, _)| book).filter(|book| named.insert(*book)).collect(),
                )
            }
            Reservation::Assign(assign) => {
                let (key, after) = (assign.owner, assign.after);
                self.keys.insert(key);
                let (owner, is_admin) = (people.origin(key, at), people.is_admin(at));
                What::Assign { key, owner, after, is_admin }
            }
        };
        let said = Said { at, author, what, counts };
        if !matches!(said.what, What::Book(_)) {
            rows.put(&Kind::Other.at(self.defined, at), &said);
        }
        if counts && !self.is_stale {
            self.is_stale = !self.fold.take(graph, rows, &said);
        }
        changed.extend(named.into_iter().map(|book| rows.booking(self.defined, book).uid.clone()));
        self.flush(rows, changed);
    }

    /// Updates the verdict and the author of one entry, or of all. The fold becomes stale.
    pub(super) fn judge(
        &mut self,
        (graph, people): (&Graph, &dyn People),
        rows: &mut Rows,
        only: Option<Index>,
        changed: &mut BTreeSet<String>,
    ) {
        let resource = self.defined;
        let counted = std::mem::replace(&mut self.counts, people.counts(resource));
        if counted != self.counts {
            let bookings = rows.values::<Booked>(&Kind::Booking.of(resource));
            changed.extend(bookings.into_iter().map(|booked| booked.uid));
        }
        self.first.1.owner = people.origin(self.first_key, resource);
        let prefix =
            |kind: Kind| only.map_or_else(|| kind.of(resource), |at| kind.at(resource, at));
        let judged = |at| (people.counts(at), people.origin(graph.author(at), at));
        for stored in rows.values::<Said>(&prefix(Kind::Other)) {
            let (mut said, at) = (stored.clone(), stored.at);
            (said.counts, said.author) = judged(at);
            if let What::Assign { key, owner, is_admin, .. } = &mut said.what {
                (*owner, *is_admin) = (people.origin(*key, at), people.is_admin(at));
            }
            if said != stored {
                rows.put(&Kind::Other.at(resource, at), &said);
            }
        }
        for stored in rows.values::<Booked>(&prefix(Kind::Booking)) {
            let (counts, author) = judged(stored.at);
            if (counts, author) != (stored.counts, stored.author) {
                let new = Booked { counts, author, ..stored.clone() };
                rows.replace(resource, stored, new);
            }
        }
        self.is_stale = true;
        self.flush(rows, changed);
    }

    /// Repeats the fold in memory, from all of the resource's rows, and stores the differences.
    pub(super) fn fold_anew(
        &mut self,
        graph: &Graph,
        rows: &mut Rows,
        changed: &mut BTreeSet<String>,
    ) {
        let (resource, mut scratch) = (self.defined, Rows::in_memory());
        let mut statements: Vec<Said> = rows.values(&Kind::Other.of(resource));
        for stored in rows.values::<Booked>(&Kind::Booking.of(resource)) {
            statements.push(stored.statement());
            let unfolded = stored.unfolded();
            scratch.replace(resource, stored, unfolded);
        }
        statements.retain(|said| said.counts);
        statements.sort_by_key(|said| said.at);
        self.fold = Fold::new(self.first.0.clone(), self.first.1);
        self.fold.take_all(graph, &mut scratch, &statements);
        for kind in [Kind::Held, Kind::Waiting, Kind::Name] {
            rows.copy_from(&scratch, &kind.of(resource));
        }
        rows.adopt(scratch);
        self.is_stale = false;
        self.flush(rows, changed);
    }

    /// Stores the edited bookings and this summary.
    pub(super) fn flush(&mut self, rows: &mut Rows, changed: &mut BTreeSet<String>) {
        self.requests = self.requests.saturating_add_signed(rows.flush(changed));
        rows.put(&Kind::Summary.of(self.defined), self);
    }

    fn new_booking(&self, graph: &Graph, rows: &Rows, at: Index, book: &Book) -> Booked {
        let flags = Flag::ALL.into_iter().filter(|flag| book.releases.contains(&flag.id()));
        let mut releases: Vec<Key> = flags.map(|flag| flag.key(at)).collect();
        for claims in book.releases.chunk_by(|a, b| a.entry == b.entry) {
            let Some((book, slots)) = self.ancestor(graph, rows, at, &claims[0].entry) else {
                continue;
            };
            let key = |claim: &ClaimId| Key { book, slot: claim.slot };
            releases.extend(claims.iter().map(key).filter(|key| (key.slot as usize) < slots));
        }
        let node = graph.node(at);
        Booked {
            hash: node.hash,
            time: node.time,
            uid: book.uid.clone(),
            claims: book.claims.iter().cloned().map(Claim::new).collect(),
            releases: releases.into(),
            ..Booked::empty(at)
        }
    }

    /// The index and the number of slots of one of this resource's bookings, if it is an ancestor of an entry.
    fn ancestor(
        &self,
        graph: &Graph,
        rows: &Rows,
        of: Index,
        hash: &EntryHash,
    ) -> Option<(Index, usize)> {
        let booked = rows.find(self.defined, graph.index(hash)?)?;
        let is_ancestor = graph.is_ancestor(booked.at, &graph.node(of).parents);
        is_ancestor.then_some((booked.at, booked.claims.len()))
    }
}
