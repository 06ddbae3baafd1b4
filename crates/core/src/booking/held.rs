//! Who holds and who waits: what operations on a resource come to, one after the other.

use std::collections::{BTreeMap, BTreeSet};

use super::times::{Key, Span, Times};
use crate::booking::resource::Terms;
use crate::ids::OfficeId;
use crate::mutation::{Mutation, is};

/// Most claims of one office that hold or wait on one resource, those of the past among them: 30 years of nine a day. So
/// that a member can't take a resource's time, and every node's memory, for ever.
pub(crate) const OPEN_MAX: u32 = 100_000;
/// Most claims that wait for overlapping times. Each is tried again whenever something frees its place.
pub(crate) const WAITING_MAX: usize = 64;

/// What became of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// It has its time.
    Held,
    /// Others were there first; it is tried again when they go.
    Waits,
    /// It is displaced for good.
    Out(Why),
    /// It was given up.
    Released,
}

/// Why a claim is displaced for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Why {
    /// Its author has too many.
    TooMany,
    /// Too many wait for its time.
    Crowded,
}

/// Who claims, numbered here: cheaper to keep and to count by than an office's id.
type Author = u32;

/// A claim that came up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Claimed {
    /// How many came up before.
    pub(crate) nth: u32,
    author: Author,
    /// The time that it takes, with what it needs before and after.
    pub(crate) span: Span,
    capacity: u32,
    pub(crate) state: State,
}

/// Claims by their keys, which are places in lists.
#[derive(Clone, Debug, Default)]
pub(crate) struct Claims(Vec<Vec<Option<Claimed>>>);

impl Claims {
    pub(crate) fn get(&self, key: &Key) -> Option<&Claimed> {
        self.0.get(key.book as usize)?.get(key.slot as usize)?.as_ref()
    }

    fn insert(&mut self, key: Key, claimed: Claimed) -> Option<Claimed> {
        let (book, slot) = (key.book as usize, key.slot as usize);
        if self.0.len() <= book {
            self.0.resize_with(book + 1, Vec::new);
        }
        let slots = &mut self.0[book];
        if slots.len() <= slot {
            // Most bookings have one claim, and a vector would start with room for four.
            slots.reserve_exact(usize::from(slots.is_empty()));
            slots.resize(slot + 1, None);
        }
        slots[slot].replace(claimed)
    }
}

impl std::ops::Index<&Key> for Claims {
    type Output = Claimed;

    fn index(&self, key: &Key) -> &Claimed {
        match self.get(key) {
            Some(claimed) => claimed,
            None => unreachable!("a claim that came up"),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Held {
    pub(crate) terms: Terms,
    pub(crate) claims: Claims,
    pub(crate) holding: Times,
    waiting: Times,
    /// The claims that wait or are displaced permanently.
    pub(crate) displaced: BTreeSet<Key>,
    authors: BTreeMap<OfficeId, Author>,
    /// Claims that hold or wait, by author.
    open: Vec<u32>,
    /// How many claims came up.
    count: u32,
    /// Claims of which something else has become.
    pub(super) changed: Vec<Key>,
}

impl Held {
    pub(crate) fn new(terms: Terms) -> Self {
        Self {
            terms,
            claims: Claims::default(),
            holding: Times::default(),
            waiting: Times::default(),
            displaced: BTreeSet::new(),
            authors: BTreeMap::new(),
            open: Vec::new(),
            count: 0,
            changed: Vec::new(),
        }
    }

    /// A time is claimed. It is held if there is room beside those that are; else it waits.
    pub(crate) fn claim(&mut self, key: Key, author: OfficeId, span: Span) {
        if self.claims.get(&key).is_some() {
            return;
        }
        let (author, taken) = (self.author(author), self.taken(span));
        let state = if self.open[author as usize] >= OPEN_MAX {
            State::Out(Why::TooMany)
        } else if self.is_free(taken, self.terms.capacity) {
            State::Held
        } else if self.waiting.overlapping(taken).take(WAITING_MAX).count() < WAITING_MAX {
            State::Waits
        } else {
            State::Out(Why::Crowded)
        };
        self.enter(key, author, taken, state);
    }

    fn author(&mut self, office: OfficeId) -> Author {
        let next = self.open.len() as Author;
        let author = *self.authors.entry(office).or_insert(next);
        if author == next {
            self.open.push(0);
        }
        author
    }

    fn enter(&mut self, key: Key, author: Author, taken: Span, state: State) {
        let (nth, capacity) = (self.count, self.terms.capacity);
        self.count += 1;
        self.set(key, Claimed { nth, author, span: taken, capacity, state });
    }

    /// With what is needed before and after.
    pub(crate) fn taken(&self, span: Span) -> Span {
        let Terms { before, after, .. } = self.terms;
        Span { start: span.start - i64::from(before), end: span.end + i64::from(after) }
    }

    /// Whether no moment of it is taken so many times.
    pub(crate) fn is_free(&self, span: Span, capacity: u32) -> bool {
        let mut taken = self.holding.overlapping(span);
        if capacity == 1 {
            return taken.next().is_none();
        }
        let mut edges: Vec<(i64, i32)> =
            taken.flat_map(|(_, it)| [(it.start.max(span.start), 1), (it.end, -1)]).collect();
        // Ends come before beginnings at the same moment.
        edges.sort_unstable();
        let mut now = 0;
        edges.into_iter().all(|(_, change)| {
            now += change;
            now < capacity as i32
        })
    }

    /// The times within these in which a booking may lie, with what it needs before and after: the longest ones.
    pub(crate) fn free(&self, within: Span) -> Vec<Span> {
        let Terms { capacity, before, after } = self.terms;
        let all = self.taken(within);
        let taken = self.holding.overlapping(all);
        let mut edges: Vec<(i64, i64)> =
            taken.flat_map(|(_, it)| [(it.start.max(all.start), 1), (it.end, -1)]).collect();
        edges.push((all.end, i64::from(capacity)));
        edges.sort_unstable();
        let (mut free, mut now, mut since) = (Vec::new(), 0, Some(all.start));
        for (at, change) in edges {
            now += change;
            let is_full = now >= i64::from(capacity);
            match since {
                Some(start) if is_full => {
                    let span =
                        Span { start: start + i64::from(before), end: at - i64::from(after) };
                    if span.start < span.end {
                        free.push(span);
                    }
                    since = None;
                }
                None if !is_full => since = Some(at),
                _ => {}
            }
        }
        free
    }

    /// A claim is given up; one that has not come up yet never will. Those that wait for its time are tried in the order in
    /// which they came up, and never push anyone out.
    pub(crate) fn release(&mut self, key: Key, author: OfficeId, span: Span) {
        let Some(claimed) = self.claims.get(&key).copied() else {
            let (author, taken) = (self.author(author), self.taken(span));
            return self.enter(key, author, taken, State::Released);
        };
        if claimed.state == State::Released {
            return;
        }
        self.set(key, Claimed { state: State::Released, ..claimed });
        if claimed.state != State::Held {
            return;
        }
        let mut waiting: Vec<(u32, Key)> = self
            .waiting
            .overlapping(claimed.span)
            .map(|it| (self.claims[&it.0].nth, it.0))
            .collect();
        waiting.sort_unstable();
        for (_, key) in waiting {
            let it = self.claims[&key];
            if is(Mutation::PushOut) {
                self.push_out(it.span);
            }
            if self.is_free(it.span, it.capacity) {
                self.set(key, Claimed { state: State::Held, ..it });
            }
        }
    }

    /// The mistake of [`Mutation::PushOut`].
    fn push_out(&mut self, span: Span) {
        let out: Vec<Key> = self.holding.overlapping(span).map(|it| it.0).collect();
        for key in out {
            let it = self.claims[&key];
            self.set(key, Claimed { state: State::Waits, ..it });
        }
    }

    fn set(&mut self, key: Key, claimed: Claimed) {
        self.changed.push(key);
        match claimed.state {
            State::Waits | State::Out(_) => self.displaced.insert(key),
            State::Held | State::Released => self.displaced.remove(&key),
        };
        let before = self.claims.insert(key, claimed);
        for (it, adds) in [(before, false), (Some(claimed), true)] {
            let Some(it) = it else { continue };
            let times = match it.state {
                State::Held => &mut self.holding,
                State::Waits => &mut self.waiting,
                State::Out(_) | State::Released => continue,
            };
            let open = &mut self.open[it.author as usize];
            if adds {
                times.add(key, it.span);
                *open += 1;
            } else {
                times.remove(key, it.span);
                *open = open.saturating_sub(1);
            }
        }
    }
}
