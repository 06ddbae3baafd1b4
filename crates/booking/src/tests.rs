//! Examples of the rules under "Allocation" in `docs/protocol.md`, in a log that only the owner writes.

use std::sync::Arc;

use fasti_base::disk::{Memory, Pages};
use fasti_base::ids::{EntryHash, Incarnation, LogId, OfficeId, ResourceId};
use fasti_replication::bodies::resource::{
    Book, ClaimId, Define, Description, Reservation, ResourceKind, Slot, Terms,
};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Header;

use super::{Bookings, ClaimState, Flag, People, ResourceBookings, Span, Why};

const OWNER: OfficeId = OfficeId([1; 32]);
/// The hash of the first entry.
const ROOM: ResourceId = ResourceId([1; 32]);
const SINGLE: Terms = Terms { capacity: 1, before: 0, after: 0 };

#[test]
fn buffers_count_on_both_claims() {
    let mut room = Room::new(Terms { capacity: 1, before: 10, after: 5 });
    room.book(100, 200, &[]);
    let free = room.register().free(Span { start: 0, end: 300 });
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

#[derive(Default)]
struct Room {
    graph: Graph,
    bookings: Bookings,
    last: Option<Index>,
}

impl Room {
    fn new(terms: Terms) -> Self {
        let mut room = Self::default();
        let description = Description { name: "Room".into(), kind: ResourceKind::Room, terms };
        room.write(&Reservation::Define(Define { description, owner: OWNER }));
        room
    }

    fn write(&mut self, statement: &Reservation) -> EntryHash {
        let seq = u8::try_from(self.graph.len() + 1).unwrap();
        let log = LogId { author: OWNER, incarnation: Incarnation(1) };
        let header = Header::bare(EntryHash([seq; 32]), log, seq.into());
        let at = self.graph.append(&header, self.last.into_iter().collect());
        self.last = Some(at);
        self.bookings.take(&self.graph, at, statement, &AcceptAll);
        header.hash
    }

    fn book(&mut self, start: i64, end: i64, releases: &[ClaimId]) -> ClaimId {
        let claims = vec![Slot { start, end, occurrence: String::new() }];
        let book = Book { resource: ROOM, uid: "event".into(), releases: releases.into(), claims };
        ClaimId { entry: self.write(&Reservation::Book(book)), slot: 0 }
    }

    fn register(&self) -> ResourceBookings<'_> {
        self.bookings.register(&ROOM).unwrap()
    }

    fn state(&self, claim: ClaimId) -> ClaimState {
        let register = self.register();
        let book = register.book_in(&self.graph, &claim.entry).unwrap();
        register.state(register.keys(book).next().unwrap()).unwrap()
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
