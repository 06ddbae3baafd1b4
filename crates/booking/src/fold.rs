//! Computes a resource's state as a pure function of its entries, regardless of their order of arrival.
//!
//! The statements of the resource's owner are *operations*. Another office's booking takes effect when an operation
//! grants it. Each statement is first *noted*, for the effects that do not depend on order, and the operations are then
//! *applied*.
//!
//! Operations are totally ordered by depth in the graph, then by hash. This preserves the order of an owner's log. It
//! makes a difference only if an office signed two histories, or two offices owned the resource concurrently.

use fasti_base::ids::EntryHash;
use fasti_base::mutation::{Mutation, is};
use fasti_replication::bodies::resource::{CLAIMS_MAX, Description};
use fasti_replication::log::graph::{Graph, Index};
use serde::{Deserialize, Serialize};

use super::flag::Flag;
use super::held::ClaimTotals;
use super::rows::{Kind, Rows};
use super::statement::{Action, ResourceStatement};
use super::tenures::{Right, Tenure, Tenures};

/// The maximum number of claims that one grant applies.
pub(crate) const GRANTED_CLAIMS_MAX: usize = 4 * CLAIMS_MAX;

/// A position in the order of operations. An entry's ancestors have lower positions.
type FoldPosition = (u32, EntryHash);

/// The part of the result that does not grow with bookings. The rest is in [`Rows`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Fold {
    pub(super) description: Description,
    pub(super) tenures: Tenures,
    pub(super) held: ClaimTotals,
    /// The last operation.
    last: FoldPosition,
}

impl Fold {
    pub(super) fn new(description: Description, first: Tenure) -> Self {
        Self {
            held: ClaimTotals::new(first.since, description.terms),
            description,
            tenures: Tenures::new(first),
            last: (0, EntryHash([0; 32])),
        }
    }

    /// Folds all statements, starting from the definition. Parents must be listed before their children.
    pub(super) fn take_all(
        &mut self,
        graph: &Graph,
        rows: &mut Rows,
        statements: &[ResourceStatement],
    ) {
        // Ownership comes first, because it decides which statements are operations.
        for statement in statements {
            if let Action::Assign { owner, after, is_admin, .. } = statement.action {
                let to = Tenure { owner, since: statement.at, hash: graph.node(statement.at).hash };
                self.tenures.assign(graph, to, after, &statement.author, is_admin);
            }
        }

        let mut operations: Vec<(FoldPosition, &ResourceStatement)> = Vec::new();
        for statement in statements {
            let is_operation = self.note(graph, rows, statement);
            if is_operation {
                operations.push((place(graph, statement), statement));
            }
        }

        operations.sort_unstable_by_key(|(place, _)| *place);
        for (place, operation) in operations {
            self.apply(rows, operation);
            self.last = place;
        }
    }

    /// Folds one more statement. Returns false if the fold must be repeated, because the statement precedes an applied
    /// operation or may change the owner.
    pub(super) fn take(
        &mut self,
        graph: &Graph,
        rows: &mut Rows,
        statement: &ResourceStatement,
    ) -> bool {
        if matches!(statement.action, Action::Assign { .. }) {
            return false;
        }
        let is_operation = self.note(graph, rows, statement);
        if !is_operation {
            return true;
        }
        let place = place(graph, statement);
        // `Mutation`s are faults that tests inject, to show that their checks detect them.
        let is_last = place > self.last || is(Mutation::AsTheyCome);
        if is_last {
            self.apply(rows, statement);
            self.last = place;
        }
        is_last
    }

    /// Records the effects that do not depend on order. Returns whether the statement is an operation.
    fn note(&self, graph: &Graph, rows: &mut Rows, statement: &ResourceStatement) -> bool {
        let resource = self.held.resource;
        let mut right = self.tenures.right(graph, statement.at, &statement.author);
        match &statement.action {
            Action::Book(book) => {
                let booked = rows.edit(resource, *book);
                booked.awaits_grant |= right != Right::Owner;
                booked.by_former_owner |= right == Right::Lapsed;
                for key in booked.released().collect::<Vec<_>>() {
                    let other = rows.edit(resource, key.book);
                    let may_release = right == Right::Owner || other.author == statement.author;
                    if may_release && let Some(claim) = other.claim_mut(key) {
                        claim.is_given_up = true;
                    }
                }
            }
            Action::Grant(requests) => {
                if is(Mutation::AnyoneGrants) {
                    right = Right::Owner;
                }
                for book in granted(rows, resource, requests) {
                    match right {
                        Right::Owner => rows.edit(resource, book).awaits_grant = false,
                        Right::Lapsed => rows.edit(resource, book).by_former_owner = true,
                        Right::None => {}
                    }
                }
            }
            Action::Describe(description) => {
                let name = description.name.as_bytes();
                rows.put(&Kind::Name.key(&[&resource.to_be_bytes(), name]), &());
            }
            Action::Extend(book) => {
                let booked = rows.edit(resource, *book);
                booked.awaits_grant = right == Right::Lapsed;
                booked.by_former_owner = right == Right::Lapsed;
                // Only an owner can claim for another office.
                if right == Right::None {
                    booked.claims.iter_mut().for_each(|claim| claim.is_given_up = true);
                    booked.is_applied = true;
                }
            }
            Action::Retire(_) => {}
            Action::Assign { .. } => return false,
        }
        right == Right::Owner
    }

    /// Applies an operation to the result of the earlier ones.
    fn apply(&mut self, rows: &mut Rows, statement: &ResourceStatement) {
        match &statement.action {
            Action::Describe(description) => {
                self.held.terms = description.terms;
                self.description = (**description).clone();
            }
            Action::Retire(is_retired) => self.held.set_retired(rows, *is_retired),
            Action::Book(book) | Action::Extend(book) => self.apply_booking(rows, *book, true),
            Action::Grant(requests) => {
                for book in granted(rows, self.held.resource, requests) {
                    self.apply_booking(rows, book, false);
                }
            }
            Action::Assign { .. } => {}
        }
    }

    /// Applies a booking, at most once: first its releases, then its claims.
    fn apply_booking(&mut self, rows: &mut Rows, book: Index, is_by_owner: bool) {
        let resource = self.held.resource;
        if std::mem::replace(&mut rows.edit(resource, book).is_applied, true) {
            return;
        }
        let booked = rows.booking(resource, book);

        // The waiting list gets each released time at once. In an exchange, this booking's own claims go first.
        let is_exchange = booked.has(Flag::Exchange);
        let mut freed = Vec::new();
        for key in booked.released() {
            // Holding on to the other booking would make each edit copy it.
            let (author, span) = {
                let other = rows.booking(resource, key.book);
                (other.author, other.span(key))
            };
            if is_by_owner || author == booked.author {
                freed.extend(self.held.release(rows, key, span));
            }
            if !is_exchange && let Some(span) = freed.pop() {
                self.held.offer(rows, span);
            }
        }

        for key in booked.keys() {
            self.held.claim(rows, key, booked.author, booked.span(key), &freed);
        }
        for span in freed {
            self.held.offer(rows, span);
        }
    }
}

/// The requests that a grant applies. Their claims are limited, so that a small entry cannot cost every node much time.
fn granted(rows: &Rows, resource: Index, requests: &[Index]) -> Vec<Index> {
    let mut claims = 0;
    let mut granted = Vec::new();
    for &book in requests {
        let booked = rows.booking(resource, book);
        if booked.counts && claims + booked.claims.len() <= GRANTED_CLAIMS_MAX {
            claims += booked.claims.len();
            granted.push(book);
        }
    }
    granted
}

fn place(graph: &Graph, statement: &ResourceStatement) -> FoldPosition {
    let node = graph.node(statement.at);
    (node.depth, node.hash)
}
