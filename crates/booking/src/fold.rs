//! Computes a resource's state as a pure function of its entries, regardless of their order of arrival.
//!
//! Operations (the owner's entries) are totally ordered by depth in the graph, then by hash. This preserves the order
//! of an owner's log. It makes a difference only if an office signed two histories, or two offices owned the resource
//! concurrently.

use fasti_base::ids::EntryHash;
use fasti_base::mutation::{Mutation, is};
use fasti_replication::bodies::resource::{CLAIMS_MAX, Description};
use fasti_replication::log::graph::{Graph, Index};
use serde::{Deserialize, Serialize};

use super::flag::Flag;
use super::held::Held;
use super::rows::{Kind, Rows};
use super::said::{Said, What};
use super::tenures::{Right, Tenure, Tenures};

/// The maximum number of claims that one grant applies.
pub(crate) const GRANTED_CLAIMS_MAX: usize = 4 * CLAIMS_MAX;

/// A position in the order of operations. An entry's ancestors have lower positions.
type Place = (u32, EntryHash);

/// The part of the result that does not grow with bookings. The rest is in [`Rows`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Fold {
    pub(super) description: Description,
    pub(super) tenures: Tenures,
    pub(super) held: Held,
    /// The last operation.
    last: Place,
}

impl Fold {
    pub(super) fn new(description: Description, first: Tenure) -> Self {
        Self {
            held: Held::new(first.since, description.terms),
            description,
            tenures: Tenures::new(first),
            last: (0, EntryHash([0; 32])),
        }
    }

    /// Folds all statements, starting from the definition. `said` must list parents before children.
    pub(super) fn take_all(&mut self, graph: &Graph, rows: &mut Rows, said: &[Said]) {
        for it in said {
            if let What::Assign { owner, after, is_admin, .. } = it.what {
                let to = Tenure { owner, since: it.at, hash: graph.node(it.at).hash };
                self.tenures.assign(graph, to, after, &it.author, is_admin);
            }
        }
        let operations = said.iter().filter(|it| self.note(graph, rows, it));
        let mut operations: Vec<(Place, &Said)> =
            operations.map(|it| (place(graph, it), it)).collect();
        operations.sort_unstable_by_key(|it| it.0);
        for (place, it) in operations {
            self.apply(rows, it);
            self.last = place;
        }
    }

    /// Folds one more statement. Returns false if the fold must be repeated, because the statement precedes an applied
    /// operation or may change the owner.
    pub(super) fn take(&mut self, graph: &Graph, rows: &mut Rows, said: &Said) -> bool {
        if matches!(said.what, What::Assign { .. }) {
            return false;
        }
        if !self.note(graph, rows, said) {
            return true;
        }
        let place = place(graph, said);
        let is_last = place > self.last || is(Mutation::AsTheyCome);
        if is_last {
            self.apply(rows, said);
            self.last = place;
        }
        is_last
    }

    /// Records the effects that do not depend on order. Returns whether the statement is an operation.
    fn note(&self, graph: &Graph, rows: &mut Rows, said: &Said) -> bool {
        let resource = self.held.resource;
        let mut right = self.tenures.right(graph, said.at, &said.author);
        match &said.what {
            What::Book(book) => {
                let booked = rows.edit(resource, *book);
                booked.is_asked |= right != Right::Owner;
                booked.by_former_owner |= right == Right::Lapsed;
                for key in booked.released().collect::<Vec<_>>() {
                    let other = rows.edit(resource, key.book);
                    if (right == Right::Owner || other.author == said.author)
                        && let Some(claim) = other.claim_mut(key)
                    {
                        claim.is_given_up = true;
                    }
                }
            }
            What::Grant(requests) => {
                if is(Mutation::AnyoneGrants) {
                    right = Right::Owner;
                }
                for book in granted(rows, resource, requests) {
                    match right {
                        Right::Owner => rows.edit(resource, book).is_asked = false,
                        Right::Lapsed => rows.edit(resource, book).by_former_owner = true,
                        Right::None => {}
                    }
                }
            }
            What::Describe(description) => {
                let name = description.name.as_bytes();
                rows.put(&Kind::Name.key(&[&resource.to_be_bytes(), name]), &());
            }
            What::Assign { .. } => return false,
        }
        right == Right::Owner
    }

    /// Applies an operation to the result of the earlier ones.
    fn apply(&mut self, rows: &mut Rows, said: &Said) {
        match &said.what {
            What::Describe(description) => {
                self.held.terms = description.terms;
                self.description = (**description).clone();
            }
            What::Book(book) => self.count(rows, *book, true),
            What::Grant(requests) => {
                for book in granted(rows, self.held.resource, requests) {
                    self.count(rows, book, false);
                }
            }
            What::Assign { .. } => {}
        }
    }

    /// Applies a booking, at most once: first its releases, then its claims.
    fn count(&mut self, rows: &mut Rows, book: Index, is_owners: bool) {
        let resource = self.held.resource;
        if std::mem::replace(&mut rows.edit(resource, book).is_applied, true) {
            return;
        }
        let booked = rows.booking(resource, book);
        let (is_exchange, mut freed) = (booked.has(Flag::Exchange), Vec::new());
        for key in booked.released() {
            // Holding on to the other booking would make each edit copy it.
            let (author, span) = {
                let other = rows.booking(resource, key.book);
                (other.author, other.span(key))
            };
            if is_owners || author == booked.author {
                freed.extend(self.held.release(rows, key, span));
            }
            if !is_exchange && let Some(span) = freed.pop() {
                self.held.offer(rows, span);
            }
        }
        for key in booked.keys() {
            self.held.claim(rows, key, booked.author, booked.span(key));
        }
        for span in freed {
            self.held.offer(rows, span);
        }
    }
}

/// The requests that a grant applies. Their claims are limited, so that a small entry cannot cost every node much time.
fn granted(rows: &Rows, resource: Index, requests: &[Index]) -> Vec<Index> {
    let mut claims = 0;
    let fits = |book: &Index| {
        let booked = rows.booking(resource, *book);
        let fits = booked.counts && claims + booked.claims.len() <= GRANTED_CLAIMS_MAX;
        claims += if fits { booked.claims.len() } else { 0 };
        fits
    };
    requests.iter().copied().filter(fits).collect()
}

fn place(graph: &Graph, said: &Said) -> Place {
    let node = graph.node(said.at);
    (node.depth, node.hash)
}
