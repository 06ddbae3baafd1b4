//! Examples of the rules under "Allocation" in `docs/protocol.md`, in one sequence of entries.

use std::sync::Arc;

use fasti_base::disk::{Memory, Pages};
use fasti_base::ids::{EntryHash, Incarnation, LogId, OfficeId, ResourceId};
use fasti_base::level::Level;
use fasti_replication::bodies::resource::{
    Book, ClaimId, Define, Description, Reservation, ResourceKind, Retire, Slot, Terms,
};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Header;

use super::{
    Bookings, ClaimState, Flag, Key, Load, People, ResourceBookings, Span, Why, extension,
};

const OWNER: OfficeId = OfficeId([1; 32]);
const BRANCH: OfficeId = OfficeId([2; 32]);
/// The hash of the first entry.
const ROOM: ResourceId = ResourceId([1; 32]);
const SINGLE: Terms = Terms { capacity: 1, before: 0, after: 0 };

#[test]
fn buffers_count_on_both_claims() {
    let mut room = Room::new(Terms { capacity: 1, before: 10, after: 5 });
    room.book(100, 200, &[]);
    let within = Span { start: 0, end: 300 };
    let held = room.register().holding(within).into_iter().map(|(_, reach)| reach);
    let free = Load::of_separate(held).free(within, room.register().description().terms);
    assert_eq!(free, [Span { start: 0, end: 85 }, Span { start: 215, end: 300 }]);
    let claims = [room.book(214, 300, &[]), room.book(215, 300, &[])];
    assert_eq!(claims.map(|claim| room.state(claim)), [ClaimState::Waits, ClaimState::Held]);
}

#[test]
fn capacity_applies_to_each_moment() {
    let mut room = Room::new(Terms { capacity: 2, ..SINGLE });
    let claims =
        [(0, 10), (10, 20), (0, 20), (5, 6)].map(|(start, end)| room.book(start, end, &[]));
    let states = claims.map(|claim| room.state(claim));
    assert_eq!(states, [ClaimState::Held, ClaimState::Held, ClaimState::Held, ClaimState::Waits]);
}

#[test]
fn at_most_64_claims_wait_and_the_oldest_goes_first() {
    let mut room = Room::new(SINGLE);
    let claims: Vec<_> = (0..66).map(|_| room.book(0, 10, &[])).collect();
    room.book(50, 60, &[claims[0]]);
    let states = [0, 1, 2, 64, 65].map(|index| room.state(claims[index]));
    let crowded = ClaimState::Out(Why::Crowded);
    assert_eq!(
        states,
        [ClaimState::Released, ClaimState::Held, ClaimState::Waits, ClaimState::Waits, crowded]
    );
}

#[test]
fn a_move_precedes_the_waiting_list_only_in_an_exchange() {
    for (flags, expected) in [
        (vec![], [ClaimState::Waits, ClaimState::Held]),
        (vec![Flag::Exchange.id()], [ClaimState::Held, ClaimState::Waits]),
    ] {
        let mut room = Room::new(SINGLE);
        let (first, waiting) = (room.book(0, 10, &[]), room.book(0, 10, &[]));
        let moved = room.book(5, 15, &[flags, vec![first]].concat());
        assert_eq!([moved, waiting].map(|claim| room.state(claim)), expected);
    }
}

#[test]
fn the_waiting_list_survives_a_restart() {
    let mut room = Room::new(SINGLE);
    let (first, waiting) = (room.book(0, 10, &[]), room.book(0, 10, &[]));
    let disk = Memory::default();
    disk.commit(&room.bookings.pages_mut().take().unwrap());
    room.bookings = Bookings::open(Pages::new(Arc::new(disk)));
    assert_eq!(room.state(waiting), ClaimState::Waits);
    room.book(50, 60, &[first]);
    assert_eq!(room.state(waiting), ClaimState::Held);
}

#[test]
fn buffers_separate_the_occurrences_of_one_event_only_below_level_6() {
    use ClaimState::{Held, Waits};
    for (level, expected) in [(5, [Held, Waits, Held]), (6, [Held, Held, Held])] {
        let mut room = Room::new(Terms { capacity: 1, before: 10, after: 10 });
        room.level = Level(level);
        let days = room.book_for(OWNER, "exams", &[(100, 200), (200, 300), (300, 400)], &[]);
        assert_eq!([0, 1, 2].map(|slot| room.state(ClaimId { slot, ..days })), expected);
    }
}

#[test]
fn a_series_takes_one_place_unless_its_occurrences_overlap() {
    let mut room = Room::new(Terms { capacity: 2, before: 10, after: 10 });
    room.book_for(OWNER, "exams", &[(100, 200), (200, 300)], &[]);
    let party = room.book(150, 250, &[]);
    let resit = room.book_for(OWNER, "exams", &[(160, 170)], &[]);
    assert_eq!(
        [party, resit].map(|claim| room.state(claim)),
        [ClaimState::Held, ClaimState::Waits]
    );
}

#[test]
fn a_retired_resource_keeps_its_claims_and_grants_no_more() {
    let mut room = Room::new(SINGLE);
    let [kept, canceled, waiting] =
        [(0, 10), (20, 30), (20, 30)].map(|(start, end)| room.book(start, end, &[]));
    room.write(OWNER, &Reservation::Retire(Retire { resource: ROOM, is_retired: true }));
    assert_eq!(room.state(kept), ClaimState::Held);

    let shortened = room.book(0, 5, &[Flag::Exchange.id(), kept]);
    let moved = room.book(40, 50, &[canceled]);
    let states = [shortened, moved, waiting].map(|claim| room.state(claim));
    assert_eq!(states, [ClaimState::Held, ClaimState::Out(Why::Retired), ClaimState::Waits]);

    room.write(OWNER, &Reservation::Retire(Retire { resource: ROOM, is_retired: false }));
    assert_eq!(room.state(waiting), ClaimState::Held);
}

#[test]
fn only_the_owner_retires_a_resource() {
    let mut room = Room::new(SINGLE);
    room.write(BRANCH, &Reservation::Retire(Retire { resource: ROOM, is_retired: true }));
    assert!(!room.register().is_retired());
}

#[test]
fn an_extension_belongs_to_the_office_that_booked() {
    for (level, author) in [(5, OWNER), (6, BRANCH)] {
        let mut room = Room::new(SINGLE);
        room.level = Level(level);
        let series = room.book_for(BRANCH, "weekly", &[(0, 10)], &[]);
        let ahead = room.book_for(OWNER, "weekly", &[(900, 910)], &[extension(series.entry)]);
        let gala = room.book(900, 910, &[]);

        // The result is the same when the fold is repeated.
        for _ in 0..2 {
            assert_eq!(room.register().author(room.key(ahead)), author);
            assert_eq!(
                [ahead, gala].map(|claim| room.state(claim)),
                [ClaimState::Held, ClaimState::Waits]
            );
            room.bookings.fold_anew(&room.graph, ROOM, &AcceptAll);
            room.bookings.refresh(&room.graph);
        }
    }
}

#[test]
fn only_the_owner_extends_a_booking() {
    let mut room = Room::new(SINGLE);
    let series = room.book_for(OWNER, "weekly", &[(0, 10)], &[]);
    let forged = room.book_for(BRANCH, "weekly", &[(900, 910)], &[extension(series.entry)]);
    assert!(room.register().is_given_up(room.key(forged)));
    assert_eq!(room.bookings.next_grant(&OWNER), None);
}

#[derive(Default)]
struct Room {
    level: Level,
    graph: Graph,
    bookings: Bookings,
    last: Option<Index>,
}

impl Room {
    fn new(terms: Terms) -> Self {
        let mut room = Self { level: Level::NEWEST, ..Self::default() };
        let description = Description { name: "Room".into(), kind: ResourceKind::Room, terms };
        room.write(OWNER, &Reservation::Define(Define { description, owner: OWNER }));
        room
    }

    fn write(&mut self, author: OfficeId, statement: &Reservation) -> EntryHash {
        let number = u8::try_from(self.graph.len() + 1).unwrap();
        let own: Vec<Index> =
            (0..self.graph.len()).filter(|at| self.graph.author(*at) == author).collect();
        let log = LogId { author, incarnation: Incarnation(1) };
        let header = Header::bare(EntryHash([number; 32]), log, own.len() as u64 + 1);

        // The first parent is the author's previous entry.
        let mut parents: Vec<Index> = own.last().copied().into_iter().chain(self.last).collect();
        parents.dedup();
        let at = self.graph.append(&header, parents.into());
        self.last = Some(at);
        self.bookings.take(&self.graph, at, self.level, statement, &AcceptAll);
        header.hash
    }

    /// Books one time at the owner, for a new event.
    fn book(&mut self, start: i64, end: i64, releases: &[ClaimId]) -> ClaimId {
        let uid = format!("event{}", self.graph.len());
        self.book_for(OWNER, &uid, &[(start, end)], releases)
    }

    /// Returns the first claim.
    fn book_for(
        &mut self,
        author: OfficeId,
        uid: &str,
        times: &[(i64, i64)],
        releases: &[ClaimId],
    ) -> ClaimId {
        let slot = |&(start, end): &(i64, i64)| Slot { start, end, occurrence: start.to_string() };
        let claims = times.iter().map(slot).collect();
        let book = Book { resource: ROOM, uid: uid.into(), releases: releases.into(), claims };
        ClaimId { entry: self.write(author, &Reservation::Book(book)), slot: 0 }
    }

    fn register(&self) -> ResourceBookings<'_> {
        self.bookings.register(&ROOM).unwrap()
    }

    fn key(&self, claim: ClaimId) -> Key {
        let book = self.register().book_in(&self.graph, &claim.entry).unwrap();
        Key { book, slot: claim.slot }
    }

    fn state(&self, claim: ClaimId) -> ClaimState {
        self.register().state(self.key(claim)).unwrap()
    }
}

struct AcceptAll;

impl People for AcceptAll {
    fn counts(&self, _: Index) -> bool {
        true
    }

    fn origin(&self, key: OfficeId, _: Index) -> OfficeId {
        key
    }

    fn is_admin(&self, _: Index) -> bool {
        false
    }
}
