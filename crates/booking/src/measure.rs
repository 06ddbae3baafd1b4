//! Benchmarks of bookings, which print timings and assert nothing. Run them with `cargo test --release -p fasti-booking
//! --lib measure -- --ignored --nocapture`.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]

use std::time::Instant;

use fasti_base::ids::{EntryHash, Incarnation, LogId, OfficeId, ResourceId};
use fasti_base::level::Level;
use fasti_replication::bodies::resource::{
    Book, ClaimId, Define, Description, Reservation, ResourceKind, Slot, Terms,
};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Header;

use super::{Bookings, People};

const HOUR: i64 = 3600;
const OWNER: OfficeId = OfficeId([1; 32]);

/// Every entry is accepted, no key is replaced, and no office is an admin.
struct Strangers;

impl People for Strangers {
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

/// A node with a single log: that of the resource's owner.
#[derive(Default)]
struct Node {
    graph: Graph,
    bookings: Bookings,
    last: Option<Index>,
}

impl Node {
    fn new() -> (Self, ResourceId) {
        let mut node = Self::default();
        let terms = Terms { capacity: 1, before: 0, after: 0 };
        let description = Description { name: "Van".into(), kind: ResourceKind::Vehicle, terms };
        let id = node.write(&Reservation::Define(Define { description, owner: OWNER }));
        (node, ResourceId(id.0))
    }

    fn write(&mut self, said: &Reservation) -> EntryHash {
        let seq = u64::from(self.graph.len()) + 1;
        let mut hash = EntryHash([0; 32]);
        hash.0[..8].copy_from_slice(&seq.to_be_bytes());
        let log = LogId { author: OWNER, incarnation: Incarnation(1) };
        let header = Header::bare(hash, log, seq);
        let at = self.graph.append(&header, self.last.into_iter().collect());
        self.last = Some(at);
        self.bookings.take(&self.graph, at, Level::NEWEST, said, &Strangers);
        hash
    }
}

fn booked(resource: ResourceId, hour: i64, releases: Vec<ClaimId>) -> Reservation {
    let start = 1_900_000_800 + hour * HOUR;
    let claims = vec![Slot { start, end: start + HOUR, occurrence: String::new() }];
    Reservation::Book(Book { resource, uid: format!("e{hour}"), releases, claims })
}

#[test]
#[ignore = "measures"]
fn what_a_booking_costs_and_to_find_all_anew() {
    for count in [10_000, 100_000] {
        let (mut node, resource) = Node::new();
        let before = Instant::now();
        for hour in 0..count {
            node.write(&booked(resource, hour, vec![]));
        }
        let one = before.elapsed() / count as u32;
        let before = Instant::now();
        node.bookings.fold_anew(&node.graph, resource, &Strangers);
        node.bookings.refresh(&node.graph);
        println!("{count} bookings of one room: {one:?} each; all anew {:?}", before.elapsed());
    }
}

/// Overfills the waiting list for one hour. Each release then retries the waiting claims.
#[test]
#[ignore = "measures"]
fn what_a_crowd_costs() {
    let (mut node, resource) = Node::new();
    let before = Instant::now();
    let books: Vec<EntryHash> =
        (0..10_000).map(|_| node.write(&booked(resource, 1, vec![]))).collect();
    let all = before.elapsed();
    let before = Instant::now();
    for entry in books {
        node.write(&booked(resource, 2, vec![ClaimId { entry, slot: 0 }]));
    }
    println!("10,000 for one hour: {all:?}; each of them moved: {:?}", before.elapsed());
}
