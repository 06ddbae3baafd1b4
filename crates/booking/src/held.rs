//! Allocates a resource's capacity to claims, one operation at a time, and keeps the waiting list.
//!
//! A claim occupies its slot together with the resource's *buffers* before and after. The fold calls this module in the order
//! that the resource's owner decided, so every node gets the same allocation.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_base::mutation::{Mutation, is};
use fasti_replication::bodies::resource::Terms;
use fasti_replication::log::graph::Index;
use serde::{Deserialize, Serialize};

use super::claim::{ClaimState, Claimed, Key, Span, Why};
use super::rows::{Kind, Rows};
use super::times::Times;

/// The maximum number of held or waiting claims per office and resource, including past ones: nine a day for 30 years.
/// It keeps one member from taking a resource's time, and every node's disk space, without bound.
pub const OPEN_MAX: u32 = 100_000;
/// The maximum number of waiting claims that overlap a new one. Each is retried whenever an overlapping time is freed.
pub(crate) const WAITING_MAX: usize = 64;

/// The totals of a resource's claims. The claims themselves are in [`Rows`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ClaimTotals {
    pub(super) resource: Index,
    pub(super) terms: Terms,
    pub(super) holding: Times,
    waiting: Times,
    /// Claims that hold or wait, by author.
    open: BTreeMap<OfficeId, u32>,
    /// The number of claims that the fold has reached.
    count: u32,
}

impl ClaimTotals {
    pub(super) fn new(resource: Index, terms: Terms) -> Self {
        Self {
            resource,
            terms,
            holding: Times::new(Kind::Held, resource),
            waiting: Times::new(Kind::Waiting, resource),
            open: BTreeMap::new(),
            count: 0,
        }
    }

    /// Allocates a new claim. It is held if there is capacity, and otherwise waits, within the limits.
    pub(super) fn claim(&mut self, rows: &mut Rows, key: Key, author: OfficeId, span: Span) {
        if self.claimed(rows, key).is_some() {
            return;
        }
        let taken = self.with_buffers(span);
        let state = if self.open.get(&author).is_some_and(|open| *open >= OPEN_MAX) {
            ClaimState::Out(Why::TooMany)
        } else if self.is_free(rows, taken, self.terms.capacity) {
            ClaimState::Held
        } else if self.waiting.overlapping(rows, taken, WAITING_MAX).len() < WAITING_MAX {
            self.note_waiting(rows, key);
            ClaimState::Waits
        } else {
            ClaimState::Out(Why::Crowded)
        };
        self.enter(rows, key, taken, state);
    }

    pub(super) fn claimed(&self, rows: &Rows, key: Key) -> Option<Claimed> {
        rows.booking(self.resource, key.book).claimed(key)
    }

    /// The claims of an index that overlap a span, in the order of the fold.
    pub(super) fn in_order(&self, rows: &Rows, times: &Times, span: Span) -> Vec<(Key, Claimed)> {
        let keys = times.overlapping(rows, span, usize::MAX).into_iter().map(|(key, _)| key);
        let mut claims: Vec<_> =
            keys.filter_map(|key| Some((key, self.claimed(rows, key)?))).collect();
        claims.sort_unstable_by_key(|(_, claimed)| claimed.nth);
        claims
    }

    /// Records a claim's first state, and its position in the order of the fold.
    fn enter(&mut self, rows: &mut Rows, key: Key, taken: Span, state: ClaimState) {
        let claimed =
            Claimed { nth: self.count, span: taken, capacity: self.terms.capacity, state };
        self.count += 1;
        self.set(rows, key, claimed);
    }

    /// Extends a span by the buffers before and after it.
    fn with_buffers(&self, span: Span) -> Span {
        let Terms { before, after, .. } = self.terms;
        Span { start: span.start - i64::from(before), end: span.end + i64::from(after) }
    }

    /// Whether fewer than `capacity` claims are held at every moment of a span.
    fn is_free(&self, rows: &Rows, span: Span, capacity: u32) -> bool {
        if capacity == 1 {
            return self.holding.overlapping(rows, span, 1).is_empty();
        }
        Self::has_room(self.holding.overlapping(rows, span, usize::MAX).into_iter(), span, capacity)
    }

    /// Whether a new claim would be held if some others were released.
    pub(super) fn fits(&self, rows: &Rows, span: Span, is_released: impl Fn(Key) -> bool) -> bool {
        let span = self.with_buffers(span);
        let holders = self.holding.overlapping(rows, span, usize::MAX).into_iter();
        Self::has_room(holders.filter(|(key, _)| !is_released(*key)), span, self.terms.capacity)
    }

    /// Whether a held claim would not fit within the present capacity, after the holders that keep their time before it.
    pub(super) fn exceeds_capacity(&self, rows: &Rows, key: Key) -> bool {
        let capacity = self.terms.capacity;
        let Some(own) = self.claimed(rows, key).filter(|own| own.capacity > capacity) else {
            return false;
        };

        let holders = self.in_order(rows, &self.holding, own.span).into_iter();
        let ahead = holders.filter(|(key, other)| {
            let is_ahead = other.nth < own.nth || other.capacity <= capacity;
            is_ahead && !rows.booking(self.resource, key.book).is_given_up(*key)
        });
        !Self::has_room(ahead.map(|(key, other)| (key, other.span)), own.span, capacity)
    }

    /// Sweeps over the starts (+1) and ends (-1) of the taken spans, and checks that their count stays below `capacity`.
    fn has_room(taken: impl Iterator<Item = (Key, Span)>, span: Span, capacity: u32) -> bool {
        let mut edges: Vec<(i64, i32)> =
            taken.flat_map(|(_, held)| [(held.start.max(span.start), 1), (held.end, -1)]).collect();
        // At the same moment, ends sort before starts.
        edges.sort_unstable();
        let mut in_use = 0;
        edges.into_iter().all(|(_, change)| {
            in_use += change;
            in_use < capacity as i32
        })
    }

    /// The maximal spans inside `within` in which a booking fits, allowing for its buffers.
    pub(super) fn free(&self, rows: &Rows, within: Span) -> Vec<Span> {
        let Terms { capacity, before, after } = self.terms;
        let all = self.with_buffers(within);
        let taken = self.holding.overlapping(rows, all, usize::MAX).into_iter();
        // A sweep over the starts (+1) and ends (-1) of the held claims finds the gaps with spare capacity.
        let mut edges: Vec<(i64, i64)> =
            taken.flat_map(|(_, held)| [(held.start.max(all.start), 1), (held.end, -1)]).collect();
        // This last edge closes a gap that is still open at the end.
        edges.push((all.end, i64::from(capacity)));
        edges.sort_unstable();

        let mut free = Vec::new();
        let mut in_use = 0;
        let mut free_since = Some(all.start);
        for (at, change) in edges {
            in_use += change;
            let is_full = in_use >= i64::from(capacity);
            match free_since {
                Some(start) if is_full => {
                    let span =
                        Span { start: start + i64::from(before), end: at - i64::from(after) };
                    if span.start < span.end {
                        free.push(span);
                    }
                    free_since = None;
                }
                None if !is_full => free_since = Some(at),
                _ => {}
            }
        }
        free
    }

    /// Releases a claim, even before its turn. Returns the time that it held.
    pub(super) fn release(&mut self, rows: &mut Rows, key: Key, span: Span) -> Option<Span> {
        let Some(claimed) = self.claimed(rows, key) else {
            self.enter(rows, key, self.with_buffers(span), ClaimState::Released);
            return None;
        };
        self.set(rows, key, Claimed { state: ClaimState::Released, ..claimed });
        (claimed.state == ClaimState::Held).then_some(claimed.span)
    }

    /// Retries the claims that wait for a freed time, oldest first. They never displace a holder.
    pub(super) fn offer(&mut self, rows: &mut Rows, freed: Span) {
        for (key, waiting) in self.in_order(rows, &self.waiting, freed) {
            if is(Mutation::PushOut) {
                self.push_out(rows, waiting.span);
            }
            if self.is_free(rows, waiting.span, waiting.capacity) {
                self.set(rows, key, Claimed { state: ClaimState::Held, ..waiting });
            } else {
                self.note_waiting(rows, key);
            }
        }
    }

    /// Records the claim's event, so that the end of the step can check whether it waits for its own earlier claim.
    fn note_waiting(&self, rows: &mut Rows, key: Key) {
        let uid = rows.booking(self.resource, key.book).uid.clone();
        rows.still_waiting.insert((self.resource, uid));
    }

    /// Injects the fault [`Mutation::PushOut`].
    fn push_out(&mut self, rows: &mut Rows, span: Span) {
        for (key, held) in self.in_order(rows, &self.holding, span) {
            self.set(rows, key, Claimed { state: ClaimState::Waits, ..held });
        }
    }

    /// Changes a claim's state, and updates the time indexes and its author's count.
    fn set(&mut self, rows: &mut Rows, key: Key, claimed: Claimed) {
        let booked = rows.edit(self.resource, key.book);
        let author = booked.author;
        let before = booked.claim_mut(key).and_then(|claim| claim.claimed.replace(claimed));

        if let Some(before) = before
            && let Some(times) = self.index_for(before.state)
        {
            times.remove(rows, key, before.span);
            let open = self.open.entry(author).or_default();
            *open = open.saturating_sub(1);
        }
        if let Some(times) = self.index_for(claimed.state) {
            times.add(rows, key, claimed.span);
            *self.open.entry(author).or_default() += 1;
        }
    }

    fn index_for(&mut self, state: ClaimState) -> Option<&mut Times> {
        match state {
            ClaimState::Held => Some(&mut self.holding),
            ClaimState::Waits => Some(&mut self.waiting),
            ClaimState::Out(_) | ClaimState::Released => None,
        }
    }
}
