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
use super::load::{Load, Usage};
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
    ///
    /// `exchanged` has the times that its entry gives up for it. A retired resource grants no others.
    pub(super) fn claim(
        &mut self,
        rows: &mut Rows,
        key: Key,
        author: OfficeId,
        span: Span,
        exchanged: &[Span],
    ) {
        if self.claimed(rows, key).is_some() {
            return;
        }
        let taken = span.with_buffers(self.terms);
        let is_new_time = !exchanged.iter().any(|old| old.contains(taken));
        let state = if self.open.get(&author).is_some_and(|open| *open >= OPEN_MAX) {
            ClaimState::Out(Why::TooMany)
        } else if is_new_time && rows.is_retired(self.resource) {
            ClaimState::Out(Why::Retired)
        } else if self.is_free(rows, key, taken, self.terms.capacity) {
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

    /// Whether a claim fits beside the held ones. `reach` is its time with buffers.
    fn is_free(&self, rows: &Rows, key: Key, reach: Span, capacity: u32) -> bool {
        // Most claims need no look at the holders' events.
        let limit = if capacity == 1 { 1 } else { usize::MAX };
        let holders = self.holding.overlapping(rows, reach, limit);
        if Load::of_separate(holders.into_iter().map(|(_, held)| held)).peak(reach) < capacity {
            return true;
        }
        if !rows.booking(self.resource, key.book).shares_buffers() {
            return false;
        }

        let mut claims = self.holding.overlapping(rows, reach, usize::MAX);
        claims.push((key, reach));
        self.load(rows, &claims).peak(reach) <= capacity
    }

    /// The load of some claims, each with its buffered time.
    fn load(&self, rows: &Rows, claims: &[(Key, Span)]) -> Load {
        let bookings: Vec<_> =
            claims.iter().map(|(key, _)| rows.booking(self.resource, key.book)).collect();
        Load::of(claims.iter().zip(&bookings).map(|((key, reach), booked)| Usage {
            uid: &booked.uid,
            span: booked.span(*key),
            reach: *reach,
        }))
    }

    /// Whether a new claim would be held if some others were released in exchange.
    pub(super) fn fits(&self, rows: &Rows, span: Span, is_released: impl Fn(Key) -> bool) -> bool {
        let reach = span.with_buffers(self.terms);
        let holders = self.holding.overlapping(rows, reach, usize::MAX).into_iter();
        let (released, kept): (Vec<_>, Vec<_>) = holders.partition(|(key, _)| is_released(*key));

        let is_new_time = !released.iter().any(|(_, old)| old.contains(reach));
        if is_new_time && rows.is_retired(self.resource) {
            return false;
        }
        Load::of_separate(kept.into_iter().map(|(_, held)| held)).peak(reach) < self.terms.capacity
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
        let mut claims: Vec<(Key, Span)> = ahead.map(|(key, other)| (key, other.span)).collect();
        claims.push((key, own.span));
        self.load(rows, &claims).peak(own.span) > capacity
    }

    /// Retires the resource, or puts it back into use. The waiting claims then get the times that were freed in between.
    pub(super) fn set_retired(&mut self, rows: &mut Rows, is_retired: bool) {
        rows.mark(&Kind::Retired.of(self.resource), is_retired);
        self.offer(rows, Span { start: i64::MIN, end: i64::MAX });
    }

    /// Releases a claim, even before its turn. Returns the time that it held.
    pub(super) fn release(&mut self, rows: &mut Rows, key: Key, span: Span) -> Option<Span> {
        let Some(claimed) = self.claimed(rows, key) else {
            self.enter(rows, key, span.with_buffers(self.terms), ClaimState::Released);
            return None;
        };
        self.set(rows, key, Claimed { state: ClaimState::Released, ..claimed });
        (claimed.state == ClaimState::Held).then_some(claimed.span)
    }

    /// Retries the claims that wait for a freed time, oldest first. They never displace a holder.
    pub(super) fn offer(&mut self, rows: &mut Rows, freed: Span) {
        if rows.is_retired(self.resource) {
            return;
        }
        for (key, waiting) in self.in_order(rows, &self.waiting, freed) {
            if is(Mutation::PushOut) {
                self.push_out(rows, waiting.span);
            }
            if self.is_free(rows, key, waiting.span, waiting.capacity) {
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
