//! The part of a resource that stays in memory, and the updates to its rows.
//!
//! Each entry's statement about the resource is stored. The fold applies the accepted ones in the owner's order, to decide which
//! bookings get their time. If a statement arrives out of order, or an entry's acceptance changes, the fold is out of date and
//! must be repeated. An office is identified by its first key, before any rotation.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use fasti_base::level::Level;
use fasti_replication::bodies::resource::{Book, ClaimId, Define, Description, Reservation};
use fasti_replication::log::graph::{Graph, Index};
use serde::{Deserialize, Serialize};

use super::People;
use super::claim::Key;
use super::flag::{EARLIER_BOOKING_LEVEL, EXTENDED, Flag, level_mark};
use super::fold::Fold;
use super::rows::{Kind, Rows};
use super::statement::{Action, Booked, Claim, ResourceStatement};
use super::tenures::Tenure;
use super::times::Times;

/// A resource without its bookings.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Summary {
    pub(super) id: ResourceId,
    /// The entry that defined the resource. Its index names the resource in the keys of rows.
    pub(super) defined: Index,
    /// The key that signed the definition.
    pub(super) definer: OfficeId,
    /// Whether the definition is accepted.
    pub(super) counts: bool,
    /// The key under which the definition names the first owner.
    first_key: OfficeId,
    /// The description and the owner according to the definition, from which a repeated fold starts.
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

/// An entry's statement about an existing resource.
#[derive(Clone, Copy)]
pub(super) struct NewStatement<'a> {
    pub(super) at: Index,
    pub(super) level: Level,
    pub(super) body: &'a Reservation,
}

impl Summary {
    pub(super) fn new(graph: &Graph, at: Index, define: &Define, people: &dyn People) -> Self {
        let hash = graph.node(at).hash;
        let definer = graph.author(at);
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
        graph: &Graph,
        people: &dyn People,
        rows: &mut Rows,
        NewStatement { at, level, body }: NewStatement<'_>,
        changed: &mut BTreeSet<String>,
    ) {
        let signer = graph.author(at);
        let counts = people.counts(at);
        let author = people.origin(signer, at);
        self.keys.insert(signer);

        // The bookings that this entry releases or grants.
        let mut named = BTreeSet::new();
        let action = match body {
            Reservation::Define(_) => return,
            Reservation::Describe(describe) => {
                Action::Describe(Box::new(describe.description.clone()))
            }
            Reservation::Book(book) => {
                let row = self.new_booking(graph, rows, at, level, book);
                let booked = Booked { author: booker(graph, people, &row), counts, ..row };
                let action =
                    if booked.is_extension() { Action::Extend(at) } else { Action::Book(at) };
                named.extend(booked.releases.iter().map(|key| key.book));
                booked.keys().for_each(|key| self.by_time.add(rows, key, booked.span(key)));
                rows.insert(self.defined, booked);
                action
            }
            Reservation::Retire(retire) => Action::Retire(retire.is_retired),
            Reservation::Grant(grant) => {
                let mut requests = Vec::new();
                for hash in &grant.requests {
                    if let Some(request) = self.ancestor(graph, rows, at, hash)
                        && named.insert(request.at)
                    {
                        requests.push(request.at);
                    }
                }
                Action::Grant(requests.into())
            }
            Reservation::Assign(assign) => {
                let key = assign.owner;
                self.keys.insert(key);
                Action::Assign {
                    key,
                    owner: people.origin(key, at),
                    after: assign.after,
                    is_admin: people.is_admin(at),
                }
            }
        };

        let statement = ResourceStatement { at, author, action, counts };
        // A booking has a row of its own kind.
        if !matches!(statement.action, Action::Book(_)) {
            rows.put(&Kind::Other.at(self.defined, at), &statement);
        }
        if counts && !self.is_stale {
            let is_in_order = self.fold.take(graph, rows, &statement);
            self.is_stale = !is_in_order;
        }
        changed.extend(named.into_iter().map(|book| rows.booking(self.defined, book).uid.clone()));
        self.flush(rows, changed);
    }

    /// Updates the verdict and the author of the entry `only`, or else of all. The fold becomes stale.
    ///
    /// Both depend on membership: removing an office can reject its entries, and change which office a key belongs to.
    pub(super) fn reevaluate(
        &mut self,
        graph: &Graph,
        people: &dyn People,
        rows: &mut Rows,
        only: Option<Index>,
        changed: &mut BTreeSet<String>,
    ) {
        let resource = self.defined;
        let was_accepted = std::mem::replace(&mut self.counts, people.counts(resource));
        if was_accepted != self.counts {
            let bookings = rows.values::<Booked>(&Kind::Booking.of(resource));
            changed.extend(bookings.into_iter().map(|booked| booked.uid));
        }
        let (_, first_tenure) = &mut self.first;
        first_tenure.owner = people.origin(self.first_key, resource);

        let prefix =
            |kind: Kind| only.map_or_else(|| kind.of(resource), |at| kind.at(resource, at));
        for stored in rows.values::<ResourceStatement>(&prefix(Kind::Other)) {
            let at = stored.at;
            let mut statement = stored.clone();
            statement.counts = people.counts(at);
            statement.author = people.origin(graph.author(at), at);
            if let Action::Assign { key, owner, is_admin, .. } = &mut statement.action {
                *owner = people.origin(*key, at);
                *is_admin = people.is_admin(at);
            }
            if statement != stored {
                rows.put(&Kind::Other.at(resource, at), &statement);
            }
        }

        for stored in rows.values::<Booked>(&prefix(Kind::Booking)) {
            let counts = people.counts(stored.at);
            let author = booker(graph, people, &stored);
            if counts != stored.counts || author != stored.author {
                let new = Booked { counts, author, ..stored.clone() };
                rows.replace(resource, stored, new);
            }
        }
        self.is_stale = true;
        self.flush(rows, changed);
    }

    /// Repeats the fold in memory, from all of the resource's rows, and stores the differences.
    pub(super) fn refold(
        &mut self,
        graph: &Graph,
        rows: &mut Rows,
        changed: &mut BTreeSet<String>,
    ) {
        let resource = self.defined;
        let mut scratch = Rows::in_memory();
        let mut statements: Vec<ResourceStatement> = rows.values(&Kind::Other.of(resource));
        for stored in rows.values::<Booked>(&Kind::Booking.of(resource)) {
            if !stored.is_extension() {
                statements.push(stored.statement());
            }
            let unfolded = stored.unfolded();
            scratch.replace(resource, stored, unfolded);
        }
        statements.retain(|statement| statement.counts);
        statements.sort_by_key(|statement| statement.at);

        let (description, tenure) = &self.first;
        self.fold = Fold::new(description.clone(), *tenure);
        self.fold.take_all(graph, &mut scratch, &statements);

        for kind in [Kind::Held, Kind::Waiting, Kind::Name, Kind::Retired] {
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

    /// The row for a `Book` entry.
    fn new_booking(
        &self,
        graph: &Graph,
        rows: &Rows,
        at: Index,
        level: Level,
        book: &Book,
    ) -> Booked {
        let has_level = level >= EARLIER_BOOKING_LEVEL;
        let mut releases = Vec::from_iter(has_level.then(|| level_mark(at)));
        match self.extended_by(graph, rows, at, book) {
            Some(extended) if has_level => releases.push(Key { book: extended, slot: EXTENDED }),
            _ => releases.extend(self.flags_and_releases(graph, rows, at, book)),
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

    /// The booking that a `Book` names as the one that it extends, unless that is an extension itself.
    fn extended_by(&self, graph: &Graph, rows: &Rows, at: Index, book: &Book) -> Option<Index> {
        let [ClaimId { entry, slot: EXTENDED }] = &book.releases[..] else { return None };
        let extended = self.ancestor(graph, rows, at, entry)?;
        (!extended.is_extension()).then_some(extended.at)
    }

    /// It drops releases of claims that do not exist among the entry's ancestors.
    fn flags_and_releases(&self, graph: &Graph, rows: &Rows, at: Index, book: &Book) -> Vec<Key> {
        let flags = Flag::ALL.into_iter().filter(|flag| book.releases.contains(&flag.id()));
        let mut releases: Vec<Key> = flags.map(|flag| flag.key(at)).collect();
        // Consecutive releases from one booking share a lookup.
        for claims in book.releases.chunk_by(|a, b| a.entry == b.entry) {
            let Some(earlier) = self.ancestor(graph, rows, at, &claims[0].entry) else {
                continue;
            };
            let existing =
                claims.iter().filter(|claim| (claim.slot as usize) < earlier.claims.len());
            releases.extend(existing.map(|claim| Key { book: earlier.at, slot: claim.slot }));
        }
        releases
    }

    /// This resource's booking in the entry `hash`, if that is an ancestor of the entry `of`.
    fn ancestor(
        &self,
        graph: &Graph,
        rows: &Rows,
        of: Index,
        hash: &EntryHash,
    ) -> Option<Arc<Booked>> {
        let booked = rows.find(self.defined, graph.index(hash)?)?;
        let is_ancestor = graph.is_ancestor(booked.at, &graph.node(of).parents);
        is_ancestor.then_some(booked)
    }
}

/// The first key of the office whose claims a booking makes.
fn booker(graph: &Graph, people: &dyn People, booked: &Booked) -> OfficeId {
    let at = booked.extended().unwrap_or(booked.at);
    people.origin(graph.author(at), at)
}
