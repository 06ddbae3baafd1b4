//! A model checker for small histories, in which a few offices write a few entries about two resources.
//!
//! A *story* lists each office's entries. A *world* also fixes each entry's ancestors, which can be any causally closed
//! subset of the earlier entries. A node can hold any causally closed subset of a world. `violation` checks the
//! invariants in every such subset, and the mutation tests check that it detects likely bugs.

use std::collections::{BTreeMap, BTreeSet};

use Op::*;
use fasti_base::ids::{EntryHash, Incarnation, LogId, OfficeId, ResourceId};
use fasti_base::level::Level;
use fasti_base::mutation::{Mutation, make};
use fasti_base::time::Rng;
use fasti_replication::bodies::resource::{
    Assign, Book, ClaimId, Define, Describe, Description, Reservation, ResourceKind, Slot, Terms,
};
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Header;

use super::{BookingState, booking_state};
use super::{Bookings, People};

/// A set of entries, with one bit for each position in the world.
type Mask = u32;

/// An entry's content. It refers to other entries by their position in the story.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Op {
    /// Defines one of the two resources, with `A` as its owner.
    Defined,
    /// Claims a range of hours on a resource.
    Claim(usize, i64, i64),
    Cancel(usize),
    /// Releases one claim and makes another.
    Move(usize, i64, i64),
    Capacity(u32),
    Grant(usize),
    /// Assigns the first resource to another owner, after the entry at this position. See `World::with`.
    Give(u8, usize),
}

/// Authors and their entries, in a causally possible order.
type Story = Vec<(u8, Op)>;

const A: u8 = 0;
const B: u8 = 1;
const C: u8 = 2;
const ADMIN: u8 = 3;
const OTHER_ADMIN: u8 = 4;
/// Writes under `A`'s key, in a log of its own: a restored copy.
const COPY: u8 = 5;

#[derive(Clone)]
struct World {
    /// Varies the hashes, which decide between concurrent takeovers.
    salt: u8,
    /// Each entry's author, ancestors and content. The two definitions come first.
    entries: Vec<(u8, Mask, Op)>,
}

fn office(it: u8) -> OfficeId {
    OfficeId([if it == COPY { A } else { it } + 1; 32])
}

fn bits(mask: Mask) -> impl Iterator<Item = usize> {
    (0..32).filter(move |at| mask >> at & 1 == 1)
}

impl World {
    fn new(salt: u8) -> Self {
        Self { salt, entries: vec![(ADMIN, 0, Defined), (ADMIN, 1, Defined)] }
    }

    fn hash(&self, at: usize) -> EntryHash {
        EntryHash([(at as u8 + 1).wrapping_mul(self.salt); 32])
    }

    fn all(&self) -> Mask {
        (1 << self.entries.len()) - 1
    }

    fn own(&self, author: u8) -> Mask {
        let is_own = |at: &usize| self.entries[*at].0 == author;
        (0..self.entries.len()).filter(is_own).fold(0, |mask, at| mask | 1 << at)
    }

    /// All causally closed subsets that include the two definitions.
    fn parts(&self) -> Vec<Mask> {
        let is_closed = |mask: &Mask| bits(*mask).all(|at| self.entries[at].1 & !mask == 0);
        (0..=self.all()).filter(|mask| mask & 3 == 3 && is_closed(mask)).collect()
    }

    /// The entries of a set that are not ancestors of another entry in it.
    fn heads(&self, mask: Mask) -> Mask {
        bits(mask).fold(mask, |heads, at| heads & !self.entries[at].1)
    }

    /// Appends an entry with the ancestors `knew`. A `Give` names the entry that began the latest tenure among them.
    fn with(&self, author: u8, knew: Mask, op: Op) -> Self {
        let op = match op {
            Give(to, _) => {
                let node = self.node(bits(knew), |_| true);
                let since = node.bookings.register(&self.id(0)).map(|it| it.owned_since());
                let after = (0..self.entries.len()).find(|at| Some(self.hash(*at)) == since);
                Give(to, after.unwrap())
            }
            op => op,
        };
        let mut world = self.clone();
        world.entries.push((author, knew, op));
        world
    }

    fn id(&self, resource: usize) -> ResourceId {
        ResourceId(self.hash(resource).0)
    }

    fn said(&self, at: usize) -> Reservation {
        let slots = |start, end| vec![Slot { start, end, occurrence: String::new() }];
        let book = |resource, claims, releases| {
            let resource = self.id(resource);
            Reservation::Book(Book { resource, uid: "e".into(), claims, releases })
        };
        let claim = |at: usize| ClaimId { entry: self.hash(at), slot: 0 };
        let described = |capacity| Description {
            name: "Room".into(),
            kind: ResourceKind::Room,
            terms: Terms { capacity, before: 0, after: 0 },
        };
        let resource = self.id(0);
        match self.entries[at].2 {
            Defined => Reservation::Define(Define { description: described(1), owner: office(A) }),
            Claim(resource, start, end) => book(resource, slots(start, end), vec![]),
            Cancel(of) => book(self.resource(of), vec![], vec![claim(of)]),
            Move(of, start, end) => book(self.resource(of), slots(start, end), vec![claim(of)]),
            Capacity(it) => {
                Reservation::Describe(Describe { resource, description: described(it) })
            }
            Grant(request) => {
                let (resource, requests) =
                    (self.id(self.resource(request)), vec![self.hash(request)]);
                Reservation::Grant(fasti_replication::bodies::resource::Grant {
                    resource,
                    requests,
                })
            }
            Give(to, after) => {
                Reservation::Assign(Assign { resource, owner: office(to), after: self.hash(after) })
            }
        }
    }

    fn resource(&self, claim: usize) -> usize {
        match self.entries[claim].2 {
            Claim(resource, ..) => resource,
            Move(of, ..) | Cancel(of) => self.resource(of),
            _ => 0,
        }
    }

    /// A node that received these entries in this order. Only accepted entries reach its bookings.
    fn node(&self, order: impl Iterator<Item = usize>, counts: impl Fn(usize) -> bool) -> Node {
        let mut node =
            Node { graph: Graph::default(), bookings: Bookings::default(), at: BTreeMap::new() };
        for at in order {
            let (author, knew, _) = self.entries[at];
            let incarnation = Incarnation(u64::from(author));
            let log = LogId { author: office(author), incarnation };
            let own = knew & self.own(author);
            let seq = u64::from(own.count_ones()) + 1;
            let prev = bits(own).last();
            let heads = bits(self.heads(knew)).filter(|it| Some(*it) != prev);
            let parents: Vec<Index> =
                prev.into_iter().chain(heads).map(|it| node.at[&it]).collect();
            let header = Header::bare(self.hash(at), log, seq);
            let index = node.graph.append(&header, parents.into());
            node.at.insert(at, index);
            if counts(at) {
                let people = Counting { graph: &node.graph, entries: None };
                node.bookings.take(&node.graph, index, Level::NEWEST, &self.said(at), &people);
            }
        }
        node.bookings.refresh(&node.graph);
        node
    }

    /// Another order of arrival for a part: always the latest entry whose ancestors have arrived.
    fn late(&self, part: Mask) -> impl Iterator<Item = usize> {
        let mut done: Mask = 0;
        std::iter::from_fn(move || {
            let free = |at: &usize| done >> at & 1 == 0 && self.entries[*at].1 & !done == 0;
            let next = bits(part).collect::<Vec<_>>().into_iter().rev().find(free)?;
            done |= 1 << next;
            Some(next)
        })
    }

    /// Whether this entry is a takeover of the first resource.
    fn takes_over(&self, at: usize) -> bool {
        let (author, _, op) = self.entries[at];
        let owner = |after: usize| match self.entries[after].2 {
            Give(to, _) => to,
            _ => A,
        };
        matches!(op, Give(_, after) if office(owner(after)) != office(author))
    }

    /// Whether the new entries may displace a settled claim: one is a takeover, or is concurrent with an entry of the
    /// same office in `part`.
    fn excuses(&self, part: Mask, new: Mask) -> bool {
        let is_concurrent = |at: usize, other: usize| {
            let [(author, knew, _), (of, known, _)] = [at, other].map(|it| self.entries[it]);
            office(author) == office(of) && knew >> other & 1 == 0 && known >> at & 1 == 0
        };
        bits(new).any(|at| self.takes_over(at) || bits(part).any(|other| is_concurrent(at, other)))
    }
}

/// Accepts the given entries, or all of them.
struct Counting<'a> {
    graph: &'a Graph,
    entries: Option<&'a BTreeSet<Index>>,
}

impl People for Counting<'_> {
    fn counts(&self, at: Index) -> bool {
        self.entries.is_none_or(|entries| entries.contains(&at))
    }

    fn origin(&self, key: OfficeId, _: Index) -> OfficeId {
        key
    }

    fn is_admin(&self, at: Index) -> bool {
        [ADMIN, OTHER_ADMIN].map(office).contains(&self.graph.author(at))
    }
}

struct Node {
    graph: Graph,
    bookings: Bookings,
    /// The index of each entry.
    at: BTreeMap<usize, Index>,
}

/// The state that users see: each entry's claim, the resources' owners, and the list of displaced claims.
#[derive(Debug, PartialEq, Eq)]
struct Shown {
    states: BTreeMap<EntryHash, BookingState>,
    owners: Vec<OfficeId>,
    listed: BTreeSet<EntryHash>,
}

impl Node {
    fn shown(&self) -> Shown {
        let (mut states, mut listed) = (BTreeMap::new(), BTreeSet::new());
        for register in self.bookings.registers() {
            let keys = register.all_books().flat_map(|booked| booked.keys());
            states.extend(keys.map(|key| (register.id(key).entry, booking_state(register, key))));
            listed.extend(register.displaced(i64::MIN).iter().map(|key| register.id(*key).entry));
        }
        Shown { states, listed, owners: self.bookings.registers().map(|it| it.owner()).collect() }
    }

    fn judge(&mut self, world: &World, counts: impl Fn(usize) -> bool) {
        let counting: BTreeSet<Index> =
            self.at.iter().filter(|it| counts(*it.0)).map(|it| *it.1).collect();
        for resource in [0, 1] {
            let people = Counting { graph: &self.graph, entries: Some(&counting) };
            self.bookings.fold_anew(&self.graph, world.id(resource), &people);
        }
        self.bookings.refresh(&self.graph);
    }
}

/// The first invariant that a world violates, if any.
fn violation(world: &World) -> Option<String> {
    let parts = world.parts();
    let nodes: Vec<Node> = parts.iter().map(|part| world.node(bits(*part), |_| true)).collect();
    let shown: Vec<Shown> = nodes.iter().map(Node::shown).collect();
    for (part, here) in parts.iter().zip(&shown) {
        // Nodes with the same entries show the same state.
        if world.node(world.late(*part), |_| true).shown() != *here {
            return Some(format!("the order of arrival decides in {part:b}"));
        }
        // Settled claims never exceed the capacity.
        let capacities = bits(*part).filter_map(|at| match world.entries[at].2 {
            Capacity(it) => Some(it as usize),
            _ => None,
        });
        let capacity = capacities.max().unwrap_or(1);
        for (resource, hour) in (0..2).flat_map(|it| (0..8).map(move |hour| (it, hour))) {
            let takes = |at: &usize| match world.entries[*at].2 {
                Claim(_, start, end) | Move(_, start, end) => {
                    world.resource(*at) == resource
                        && (start..end).contains(&hour)
                        && here.states[&world.hash(*at)] == BookingState::Settled
                }
                _ => false,
            };
            if bits(*part).filter(takes).count() > capacity {
                return Some(format!("too many hold hour {hour} in {part:b}"));
            }
        }
        // The list has exactly the displaced claims.
        let displaced = here.states.iter().filter(|it| *it.1 == BookingState::Displaced);
        if !displaced.map(|it| it.0).eq(&here.listed) {
            return Some(format!("the list is not what is displaced in {part:b}"));
        }
        // Settled and canceled claims are stable, except as `excuses` allows. A settled claim never becomes tentative.
        for (other, there) in parts.iter().zip(&shown).filter(|it| it.0 & part == *part) {
            let excused = world.excuses(*part, other & !part);
            for (claim, state) in &here.states {
                let stays = match (state, there.states[claim]) {
                    (BookingState::Settled, BookingState::Settled | BookingState::Cancelled)
                    | (BookingState::Cancelled, BookingState::Cancelled)
                    | (BookingState::Tentative | BookingState::Displaced, _) => true,
                    (BookingState::Settled, BookingState::Tentative) => false,
                    _ => excused,
                };
                if !stays {
                    return Some(format!(
                        "{claim:?} is {state:?} in {part:b}, and not in {other:b}"
                    ));
                }
            }
        }
    }
    // A rejected entry has no effect, and accepting it again restores the earlier state.
    let (mut node, before) = (world.node(bits(world.all()), |_| true), shown.last()?);
    for last in (0..6).filter_map(|author| bits(world.own(author) & !3).last()) {
        node.judge(world, |at| at != last);
        if node.shown() != world.node(bits(world.all()), |at| at != last).shown() {
            return Some(format!("{last} counts although it doesn't"));
        }
        node.judge(world, |_| true);
        if node.shown() != *before {
            return Some(format!("{last} doesn't count again"));
        }
    }
    None
}

/// Completes a story in every possible way. Each author writes in order, and an entry's ancestors are any part that
/// includes the author's earlier entries.
fn explore(
    world: &World,
    rest: &[(usize, u8, Op)],
    places: &BTreeMap<usize, usize>,
    seen: &mut BTreeSet<Vec<(usize, Mask)>>,
    found: &mut dyn FnMut(&World),
) {
    if rest.is_empty() {
        // The search reaches the same world once for each order in which it can be written.
        let story_of = |at: usize| places.iter().find(|it| *it.1 == at).map_or(99, |it| *it.0);
        let mut key: Vec<(usize, Mask)> = (2..world.entries.len())
            .map(|at| {
                let knew = bits(world.entries[at].1).filter(|it| *it > 1);
                (story_of(at), knew.fold(0, |mask, it| mask | 1 << story_of(it)))
            })
            .collect();
        key.sort_unstable();
        if seen.insert(key) {
            found(world);
        }
        return;
    }
    for (index, (story, author, op)) in rest.iter().enumerate() {
        if rest[..index].iter().any(|it| it.1 == *author) {
            continue;
        }
        let named = match op {
            Cancel(of) | Move(of, ..) | Grant(of) => Some(*of),
            _ => None,
        };
        let needed = match named.map(|it| places.get(&it)) {
            Some(None) => continue,
            Some(Some(place)) => 1 << place,
            None => 0,
        };
        let here = named.map_or(*op, |of| op.at(places[&of]));
        let must = needed | world.own(*author) | 3;
        for knew in world.parts().into_iter().filter(|it| it & must == must) {
            let next = world.with(*author, knew, here);
            let mut places = places.clone();
            places.insert(*story, world.entries.len());
            let mut rest = rest.to_vec();
            rest.remove(index);
            explore(&next, &rest, &places, seen, found);
        }
    }
}

impl Op {
    /// The same operation, referring to the entry at this position.
    fn at(self, of: usize) -> Self {
        match self {
            Cancel(_) => Cancel(of),
            Move(_, start, end) => Move(of, start, end),
            Grant(_) => Grant(of),
            other => other,
        }
    }
}

/// The number of worlds checked, and the first failing world with its violation.
type Found = (u64, Option<(World, String)>);

/// Checks all worlds of a story.
fn tell(story: &Story) -> Found {
    let rest: Vec<(usize, u8, Op)> =
        story.iter().enumerate().map(|(at, (author, op))| (at, *author, *op)).collect();
    let (mut count, mut wrong) = (0, None);
    // Odd salts keep the hashes distinct. One makes them ascend, and the other descend.
    for salt in [1, 255] {
        let mut found = |world: &World| {
            if wrong.is_none() {
                count += 1;
                wrong = violation(world).map(|it| (world.clone(), it));
            }
        };
        explore(&World::new(salt), &rest, &BTreeMap::new(), &mut BTreeSet::new(), &mut found);
    }
    (count, wrong)
}

/// The stories that are checked exhaustively.
fn stories() -> Vec<Story> {
    let asked = vec![(C, Claim(0, 0, 2)), (A, Claim(0, 1, 3)), (A, Grant(0))];
    let and = |mut story: Story, more: &[(u8, Op)]| {
        story.extend(more);
        story
    };
    vec![
        // The owner's claims and another office's, with releases and moves.
        and(asked.clone(), &[(C, Cancel(0)), (A, Grant(3)), (A, Claim(1, 0, 2))]),
        and(asked.clone(), &[(A, Capacity(2)), (A, Move(1, 0, 3))]),
        vec![(A, Claim(0, 0, 2)), (A, Claim(0, 2, 4)), (A, Claim(0, 1, 3)), (A, Cancel(0))],
        // Only the owner's grants count.
        vec![(C, Claim(0, 0, 2)), (C, Grant(0)), (A, Claim(0, 1, 3))],
        // A handover, and a handover back.
        vec![(A, Claim(0, 0, 2)), (A, Give(B, 0)), (B, Claim(0, 1, 3)), (A, Claim(0, 2, 4))],
        vec![(A, Give(B, 0)), (B, Give(A, 0)), (B, Claim(0, 0, 2)), (A, Claim(0, 1, 3))],
        // A takeover from an owner that has booked and granted.
        and(asked.clone(), &[(ADMIN, Give(B, 0)), (B, Claim(0, 0, 3))]),
        and(asked, &[(ADMIN, Give(B, 0)), (B, Grant(0))]),
        // Two takeovers, and a takeover during a handover.
        vec![
            (ADMIN, Give(B, 0)),
            (OTHER_ADMIN, Give(C, 0)),
            (B, Claim(0, 0, 2)),
            (C, Claim(0, 1, 3)),
        ],
        vec![(A, Give(B, 0)), (ADMIN, Give(C, 0)), (B, Claim(0, 0, 2)), (C, Claim(0, 1, 3))],
        // A copy of the owner's disk books the resource, or hands it over.
        vec![(A, Claim(0, 0, 2)), (COPY, Claim(0, 1, 3)), (A, Cancel(0)), (COPY, Claim(0, 0, 1))],
        vec![(A, Give(B, 0)), (COPY, Give(C, 0)), (B, Claim(0, 0, 2)), (C, Claim(0, 1, 3))],
    ]
}

/// A random world, with more operations than an exhaustive search can cover.
fn by_chance(rng: &mut Rng) -> World {
    let mut world = World::new(rng.below(128) as u8 * 2 + 1);
    let steps = 4 + rng.below(5);
    while (world.entries.len() as u64) < 2 + steps {
        let author = rng.below(6) as u8;
        let must = world.own(author) | 3;
        let parts: Vec<Mask> = world.parts().into_iter().filter(|it| it & must == must).collect();
        let knew = parts[rng.below(parts.len() as u64) as usize];
        let booked = |at: &usize| matches!(world.entries[*at].2, Claim(..) | Move(..) | Cancel(_));
        let claims: Vec<usize> = bits(knew).filter(booked).collect();
        let one = claims.get(rng.below(claims.len() as u64 + 1) as usize).copied();
        let start = rng.below(4) as i64;
        let end = start + 1 + rng.below(3) as i64;
        let op = match (rng.below(12), one) {
            (0, _) => Claim(1, start, end),
            (1, Some(one)) => Move(one, start, end),
            (2 | 3, Some(one)) => Cancel(one),
            (4..=6, Some(one)) => Grant(one),
            (7 | 8, _) => Give([A, B, C][rng.below(3) as usize], 0),
            (9, _) if rng.below(4) == 0 => Capacity(1 + rng.below(2) as u32),
            _ => Claim(0, start, end),
        };
        world = world.with(author, knew, op);
    }
    world
}

fn draw(seeds: std::ops::Range<u64>) -> Found {
    for seed in seeds.clone() {
        let world = by_chance(&mut Rng(seed));
        if let Some(it) = violation(&world) {
            return (seed, Some((world, format!("{it}: seed {seed}"))));
        }
    }
    (seeds.end, None)
}

/// The seeds of the random worlds. Set `WORLDS=200000` for a longer run.
fn draws(otherwise: u64) -> std::ops::Range<u64> {
    let wanted = std::env::var("WORLDS").ok().and_then(|it| it.parse().ok());
    0..wanted.unwrap_or(otherwise)
}

fn assert_sound(worlds: u64, wrong: Option<(World, String)>) {
    if let Some((world, how)) = wrong {
        panic!("{how}, after {worlds} worlds: salt {}, {:?}", world.salt, world.entries);
    }
}

#[test]
fn what_is_settled_stays_so_in_every_small_world() {
    let mut total = 0;
    for story in stories() {
        let (worlds, wrong) = tell(&story);
        assert_sound(worlds, wrong);
        total += worlds;
    }
    println!("{total} worlds");
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn what_is_settled_stays_so_in_worlds_by_chance() {
    let (worlds, wrong) = draw(draws(3000));
    assert_sound(worlds, wrong);
}

/// Asserts that a story or a random world detects a fault, and that the same world passes without the fault.
fn shows(mutation: Mutation) {
    make(Some(mutation));
    let told = stories().into_iter().map(|story| tell(&story));
    let found = told.chain(std::iter::once_with(|| draw(draws(3000)))).find_map(|it| it.1);
    make(None);
    let (world, how) = found.unwrap_or_else(|| panic!("{mutation:?} shows nowhere"));
    println!("{mutation:?}: {how}, salt {}, {:?}", world.salt, world.entries);
    assert_sound(1, violation(&world).map(|it| (world, it)));
}

#[test]
fn counting_what_an_owner_wrote_after_its_time_shows() {
    shows(Mutation::NoTenure);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn letting_the_first_takeover_that_comes_stand_shows() {
    shows(Mutation::FirstComes);
}

#[test]
fn letting_anyone_grant_shows() {
    shows(Mutation::AnyoneGrants);
}

#[test]
fn letting_those_who_wait_push_out_who_holds_shows() {
    shows(Mutation::PushOut);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn taking_operations_as_they_come_shows() {
    shows(Mutation::AsTheyCome);
}

/// The protocol fixes this order, so that other implementations choose the same owner.
#[test]
fn a_takeover_comes_before_a_hand_over_and_of_two_the_lower_hash_stands() {
    for salt in [1, 255] {
        let world = World::new(salt).with(A, 3, Give(A, 0));
        let world = world.with(ADMIN, 3, Give(B, 0)).with(OTHER_ADMIN, 3, Give(C, 0));
        let owner = |part: Mask| world.node(bits(part), |_| true).shown().owners;
        let is_first = world.id(0) < world.id(1);
        let of_first = |part: Mask| owner(part)[usize::from(!is_first)];
        assert_eq!(of_first(0b00111), office(A));
        assert_eq!(of_first(0b01111), office(B));
        assert_eq!(of_first(0b10111), office(C));
        let lower = if world.hash(3) < world.hash(4) { B } else { C };
        assert_eq!(of_first(0b11111), office(lower));
    }
}
