//! All about one resource: what was said of it, and what people ask about it. Leaves to `fold` what comes of it.

use std::collections::{BTreeMap, BTreeSet};

use super::People;
use super::fold::{Fold, GRANTED_CLAIMS_MAX};
use super::held::{Held, State};
use super::said::{Booked, Said, What};
use super::tenures::Tenure;
use super::times::{Key, Span, Times};
use crate::booking::resource::{Book, ClaimId, Define, Description, GRANTS_MAX, Slot};
use crate::ids::{EntryHash, OfficeId, ResourceId};
use crate::log::graph::{Graph, Index};

/// How far ahead free times are looked for: a quarter of a year.
const AHEAD: i64 = 92 * 86_400;

/// A resource with all that was said of it.
#[derive(Clone, Debug)]
pub(crate) struct ResourceBookings {
    pub(crate) id: ResourceId,
    pub(crate) defined: Index,
    /// The entry that defines it counts.
    pub(crate) counts: bool,
    /// Under which key its first owner was known.
    key: OfficeId,
    first: (Description, Tenure),
    said: Vec<Said>,
    books: Vec<Booked>,
    by_hash: BTreeMap<EntryHash, u32>,
    by_uid: BTreeMap<String, Vec<u32>>,
    /// The slots of all claims, whatever their state.
    by_time: Times,
    fold: Fold,
    /// Events of whose bookings something else has become.
    pub(super) changed: BTreeSet<String>,
}

impl ResourceBookings {
    pub(super) fn new(id: ResourceId, at: Index, define: &Define, people: &dyn People) -> Self {
        let key = define.owner;
        let owner = people.origin(key, at);
        let first =
            (define.description.clone(), Tenure { owner, since: at, hash: EntryHash(id.0) });
        Self {
            id,
            defined: at,
            counts: true,
            key,
            fold: Fold::new(first.0.clone(), first.1),
            first,
            said: Vec::new(),
            books: Vec::new(),
            by_hash: BTreeMap::new(),
            by_uid: BTreeMap::new(),
            by_time: Times::default(),
            changed: BTreeSet::new(),
        }
    }

    /// The event that a booking is for.
    pub(crate) fn event_of(&self, booking: &EntryHash) -> Option<&str> {
        let book = *self.by_hash.get(booking)?;
        Some(&self.books[book as usize].uid)
    }

    /// Notes a booking, and gives its number.
    pub(crate) fn note(&mut self, graph: &Graph, at: Index, author: OfficeId, book: &Book) -> u32 {
        let node = graph.node(at);
        let key = |id: &ClaimId| {
            let book = *self.by_hash.get(&id.entry)?;
            let other = &self.books[book as usize];
            let good = (id.slot as usize) < other.slots.len()
                && graph.is_ancestor(other.at, &node.parents);
            good.then_some(Key { book, slot: id.slot })
        };
        let releases = book.releases.iter().filter_map(key).collect();
        let (hash, uid, slots) =
            (graph.node(at).hash, book.uid.clone(), book.claims.clone().into());
        let number = self.books.len() as u32;
        self.books.push(Booked { hash, at, author, uid, slots, releases, counts: true });
        self.by_hash.insert(hash, number);
        for key in self.keys(number) {
            self.by_time.add(key, self.span(key));
        }
        self.by_uid.entry(book.uid.clone()).or_default().push(number);
        number
    }

    /// The requests that a grant names, of those under it.
    pub(crate) fn named(&self, graph: &Graph, at: Index, requests: &[EntryHash]) -> Box<[u32]> {
        let mut named: Vec<u32> = Vec::new();
        for book in requests.iter().filter_map(|hash| self.by_hash.get(hash)) {
            let at_its = self.books[*book as usize].at;
            if !named.contains(book) && graph.is_ancestor(at_its, &graph.node(at).parents) {
                named.push(*book);
            }
        }
        named.into()
    }

    /// Takes what an entry says; if `folds`, with what comes of it. Says whether that has to be found anew.
    pub(crate) fn take(
        &mut self,
        graph: &Graph,
        at: Index,
        author: OfficeId,
        what: What,
        folds: bool,
    ) -> bool {
        let said = Said { at, author, what, counts: true };
        let is_stale = !folds || !self.fold.take(graph, &self.books, &said);
        let keys = std::mem::take(&mut self.fold.held.changed).into_iter().map(|key| key.book);
        let of_requests = match &said.what {
            What::Grant(requests) => &requests[..],
            _ => &[],
        };
        let released = match &said.what {
            What::Book(book) => &self.books[*book as usize].releases[..],
            _ => &[],
        };
        let released = released.iter().map(|key| key.book);
        for book in keys.chain(released).chain(of_requests.iter().copied()) {
            self.changed.insert(self.books[book as usize].uid.clone());
        }
        self.said.push(said);
        is_stale
    }

    /// Finds anew which entries count, and whose they are. What comes of them has to be found anew.
    pub(super) fn judge(&mut self, graph: &Graph, people: &dyn People) {
        let counted = std::mem::replace(&mut self.counts, people.counts(self.defined));
        if counted != self.counts {
            self.changed.extend(self.books.iter().map(|book| book.uid.clone()));
        }
        self.first.1.owner = people.origin(self.key, self.defined);
        for Said { at, author, what, counts } in &mut self.said {
            *counts = people.counts(*at);
            *author = people.origin(graph.author(*at), *at);
            if let What::Assign { key, owner, is_admin, .. } = what {
                (*owner, *is_admin) = (people.origin(*key, *at), people.is_admin(*at));
            }
        }
        for book in &mut self.books {
            book.counts = people.counts(book.at);
            book.author = people.origin(graph.author(book.at), book.at);
        }
    }

    /// Whether somebody said something of it under one of these keys, or it was given to one.
    pub(super) fn involves(&self, graph: &Graph, keys: &BTreeSet<OfficeId>) -> bool {
        let names = |said: &Said| {
            let given = matches!(&said.what, What::Assign { key, .. } if keys.contains(key));
            given || keys.contains(&graph.author(said.at))
        };
        keys.contains(&self.key)
            || keys.contains(&graph.author(self.defined))
            || self.said.iter().any(names)
    }

    /// Finds anew what comes of all that was said.
    pub(crate) fn fold_anew(&mut self, graph: &Graph) {
        let new = Fold::new(self.first.0.clone(), self.first.1);
        let before = std::mem::replace(&mut self.fold, new);
        self.fold.take_all(graph, &self.books, self.said.iter().filter(|it| it.counts));
        self.fold.held.changed.clear();
        for (number, book) in (0..).zip(&self.books) {
            if book.keys(number).any(|key| before.standing(key) != self.fold.standing(key)) {
                self.changed.insert(book.uid.clone());
            }
        }
    }

    // ---- Questions ----

    /// What it is now.
    pub(crate) fn description(&self) -> &Description {
        &self.fold.description
    }

    /// All that it was ever called, the present name first.
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        let later = self.said.iter().filter_map(|it| match &it.what {
            What::Describe(description) if it.counts => Some(&description.name),
            _ => None,
        });
        [&self.description().name, &self.first.0.name].into_iter().chain(later)
    }

    /// Where a displaced claim fits next, unless it waits for the owner's word and no more.
    pub(crate) fn next_free(&self, key: Key) -> impl Iterator<Item = Span> {
        let span = self.span(key);
        let length = span.end - span.start;
        let ahead = Span { start: span.start, end: span.end + AHEAD };
        let free = self.state(key).map(|_| self.held().free(ahead)).unwrap_or_default();
        let fits = free.into_iter().filter(move |it| it.end - it.start >= length);
        fits.map(move |it| Span { start: it.start, end: it.start + length })
    }

    /// Whose it is.
    pub(crate) fn owner(&self) -> OfficeId {
        self.fold.tenures.owner()
    }

    /// The entry that made the present owner.
    pub(crate) fn owned_since(&self) -> EntryHash {
        self.fold.tenures.present().hash
    }

    /// Whether there are requests that the owner has not granted.
    pub(crate) fn is_asked(&self) -> bool {
        !self.fold.asked.is_empty()
    }

    /// The requests that the owner may grant next.
    pub(crate) fn next_grant(&self) -> Vec<EntryHash> {
        let mut claims = 0;
        let fits = |book: &&Booked| {
            claims += book.slots.len();
            claims <= GRANTED_CLAIMS_MAX
        };
        let asked = self.fold.asked.iter().map(|it| self.book(*it));
        asked.take(GRANTS_MAX).take_while(fits).map(|it| it.hash).collect()
    }

    pub(crate) fn held(&self) -> &Held {
        &self.fold.held
    }

    pub(crate) fn slot(&self, key: Key) -> &Slot {
        &self.books[key.book as usize].slots[key.slot as usize]
    }

    pub(crate) fn span(&self, key: Key) -> Span {
        self.book(key.book).span(key)
    }

    pub(crate) fn book(&self, number: u32) -> &Booked {
        &self.books[number as usize]
    }

    /// The bookings of all events, or of one.
    pub(crate) fn books(&self, uid: Option<&str>) -> impl Iterator<Item = u32> {
        let of_event = uid.map(|uid| self.by_uid.get(uid).into_iter().flatten().copied());
        let all = uid.is_none().then_some(0..self.books.len() as u32);
        let books = of_event.into_iter().flatten().chain(all.into_iter().flatten());
        books.filter(|it| self.book(*it).counts)
    }

    /// The claims whose slots overlap a span, in no particular order.
    pub(crate) fn overlapping(&self, span: Span) -> impl Iterator<Item = Key> {
        self.by_time.overlapping(span).map(|(key, _)| key).filter(|key| self.book(key.book).counts)
    }

    /// The number of the booking in an entry.
    pub(crate) fn book_in(&self, entry: &EntryHash) -> Option<u32> {
        self.by_hash.get(entry).copied()
    }

    /// The claims of a booking.
    pub(crate) fn keys(&self, book: u32) -> impl Iterator<Item = Key> + use<> {
        self.book(book).keys(book)
    }

    /// The claims of an event that nobody has given up, by these offices.
    pub(crate) fn live(
        &self,
        uid: &str,
        is_wanted: impl Fn(&OfficeId) -> bool,
    ) -> impl Iterator<Item = Key> {
        let books = self.books(Some(uid)).filter(move |it| is_wanted(&self.book(*it).author));
        books.flat_map(|book| self.keys(book)).filter(|key| !self.is_given_up(*key))
    }

    /// The recurrence ids that those are for.
    pub(crate) fn occurrences(
        &self,
        uid: &str,
        is_wanted: impl Fn(&OfficeId) -> bool,
    ) -> BTreeSet<&String> {
        self.live(uid, is_wanted).map(|key| &self.slot(key).occurrence).collect()
    }

    /// How a claim is named on every node.
    pub(crate) fn id(&self, key: Key) -> ClaimId {
        ClaimId { entry: self.book(key.book).hash, slot: key.slot }
    }

    /// What became of a claim that counts.
    pub(crate) fn state(&self, key: Key) -> Option<State> {
        self.held().claims.get(&key).map(|it| it.state)
    }

    /// Whether a claim was given up, or is about to be.
    pub(crate) fn is_given_up(&self, key: Key) -> bool {
        self.fold.given_up.contains(&key) || self.state(key) == Some(State::Released)
    }

    /// Whether a booking was final, as far as its office knew, until it was heard that the resource was another's; and the
    /// new owner has not granted it.
    pub(crate) fn is_lapsed(&self, book: u32) -> bool {
        self.fold.lapsed.contains(&book) && self.fold.asked.contains(&book)
    }

    /// The claims that are displaced, and that nobody gave up.
    pub(crate) fn displaced(&self) -> impl Iterator<Item = Key> {
        let lapsed = self.fold.lapsed.intersection(&self.fold.asked);
        let lapsed =
            lapsed.flat_map(|book| self.keys(*book)).filter(|it| self.state(*it).is_none());
        self.held().displaced.iter().copied().chain(lapsed).filter(|key| !self.is_given_up(*key))
    }

    /// Whether somebody gave up an occurrence of an event without booking another time for it.
    pub(crate) fn was_given_up(&self, uid: &str, author: &OfficeId, occurrence: &str) -> bool {
        let gives_up = |key: Key| {
            let mut books = self.books(Some(uid)).map(|book| self.book(book));
            books.any(|book| book.slots.is_empty() && book.releases.contains(&key))
        };
        let claimed = self.books(Some(uid)).filter(|book| self.book(*book).author == *author);
        let mut keys = claimed.flat_map(|book| self.keys(book));
        keys.any(|key| self.slot(key).occurrence == occurrence && gives_up(key))
    }
}
