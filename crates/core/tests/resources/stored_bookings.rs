//! Bookings are stored in rows: what a node reads of them, and how it rebuilds them.
#![allow(missing_docs, clippy::unwrap_used)]

use std::iter::zip;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use fasti_base::disk::{Disk as _, DiskError, Each, Memory, Table, Write};
use fasti_base::ids::OfficeId;
use fasti_base::time::{Instant, Now};
use fasti_booking::BookingState;
use fasti_core::{Config, Core, Effect, Input};
use fasti_model::command::{
    BookRequest, BookingView, BookingsQuery, Call, CancelBooking, ConflictsQuery, EditResource,
    Free, NewResource, Request, ResourceEdit, Resources, Status,
};
use fasti_replication::bodies::resource::{Description, ResourceKind, Slot, Terms};
use fasti_replication::log::entry::RULES;
use fasti_replication::statement::Remove;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::common::{Disk, World};

const HOUR: i64 = 3600;
const DAY: i64 = 24 * HOUR;
/// 2023-11-20T00:00:00Z, five days after the world's clock starts.
const START: i64 = 1_700_438_400;
const MARKER: &str = "graph indexed";

fn add_room(world: &mut World, at: OfficeId) {
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    world.ask(at, NewResource { description, owner: None }).unwrap();
    world.settle();
}

fn local(hour: i64) -> String {
    Timestamp::from_second(START + hour * HOUR).unwrap().strftime("%Y-%m-%dT%H:%M:%S").to_string()
}

fn request(uid: &str, hour: i64) -> BookRequest {
    let event = json!({ "start": local(hour), "duration": "PT1H", "timeZone": "Etc/UTC" });
    let event = event.as_object().cloned();
    BookRequest { resource: "Hall".into(), uid: uid.into(), event, slots: Vec::new(), zone: None }
}

fn book(world: &mut World, at: OfficeId, uid: &str, hour: i64) -> BookingState {
    world.ask(at, request(uid, hour)).unwrap()[0].state
}

/// Books an hour although it is taken.
fn wait_for_room(world: &mut World, at: OfficeId, uid: &str, hour: i64) {
    world.confirm(at, request(uid, hour)).unwrap();
}

fn book_weekly(world: &mut World, at: OfficeId, uid: &str, hour: i64) {
    let mut request = request(uid, hour);
    let rules = json!([{ "frequency": "weekly" }]);
    request.event.as_mut().unwrap().insert("recurrenceRules".into(), rules);
    world.ask(at, request).unwrap();
}

fn bookings(world: &mut World, at: OfficeId, query: BookingsQuery) -> Vec<BookingView> {
    world.ask(at, BookingsQuery { limit: 1000, ..query }).unwrap().0
}

fn settled(world: &mut World, at: OfficeId, uid: &str) -> Vec<String> {
    let (uid, state) = (Some(uid.into()), Some(BookingState::Settled));
    let found = bookings(world, at, BookingsQuery { uid, state, ..BookingsQuery::default() });
    found.into_iter().map(|booking| booking.start).collect()
}

fn free(from: i64, to: i64) -> Free {
    Free { resource: "Hall".into(), from: START + from * HOUR, to: START + to * HOUR }
}

/// Counts the rows that are read, and can fail to read those of bookings.
#[derive(Default)]
struct Counting {
    disk: Disk,
    log_rows: AtomicUsize,
    other_rows: AtomicUsize,
    is_failing: AtomicBool,
}

impl Counting {
    fn count(&self, table: Table) {
        use Table::{Bodies, Chains, Entries, Hashes, Young};
        let is_log = matches!(table, Entries | Bodies | Young | Chains | Hashes);
        if is_log { &self.log_rows } else { &self.other_rows }.fetch_add(1, Relaxed);
    }

    /// The rows of the log and of other tables that were read since the last call.
    fn take(&self) -> [usize; 2] {
        [&self.log_rows, &self.other_rows].map(|rows| rows.swap(0, Relaxed))
    }

    fn check(&self, table: Table) -> Result<(), DiskError> {
        let fails = self.is_failing.load(Relaxed) && table == Table::Statements;
        if fails { Err(DiskError::damaged(table)) } else { Ok(()) }
    }
}

impl fasti_base::disk::Disk for Counting {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        self.check(table)?;
        self.count(table);
        self.disk.0.get(table, key)
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        self.check(table)?;
        self.disk.0.range(table, from, &mut |key, row| {
            self.count(table);
            each(key, row)
        })
    }
}

/// One office on a counting copy of its disk.
struct Metered {
    core: Core,
    disk: Arc<Counting>,
    now: Now,
}

impl Metered {
    /// Opens the node and runs the work that a start makes due.
    fn open(world: &World, id: OfficeId) -> Self {
        let office = &world.offices[&id];
        let disk = Arc::new(Counting { disk: office.disk.clone(), ..Counting::default() });
        let mut config = Config::new(world.network, office.signer.clone(), [9; 32]);
        config.room = 0;
        let now = Now { monotonic: Instant(0), wall: world.wall() };
        let mut node = Self { core: Core::open(config, disk.clone(), now).unwrap(), disk, now };
        for _ in 0..10 {
            node.input(Input::Tick).unwrap();
            node.now.monotonic = node.now.monotonic.after(1_000_000);
        }
        node
    }

    fn input(&mut self, input: Input) -> Result<Vec<Effect>, DiskError> {
        self.core.handle(self.now, input);
        self.core.step(self.now).persist(|writes| {
            self.disk.disk.0.commit(writes);
            Ok(())
        })
    }

    /// The rows that a successful request reads.
    fn cost(&mut self, request: impl Request) -> [usize; 2] {
        self.cost_of(Call::new(request))
    }

    fn cost_of(&mut self, call: Call) -> [usize; 2] {
        let effects = self.input(Input::Call(1, call)).unwrap();
        assert!(effects.iter().any(|effect| matches!(effect, Effect::Reply(1, Ok(_)))));
        self.disk.take()
    }
}

/// The rows read at startup and by ordinary requests, after this many bookings by two offices.
fn costs(count: i64) -> Vec<(&'static str, [usize; 2])> {
    let (mut world, ids) = World::of(2);
    add_room(&mut world, ids[0]);
    for hour in 0..count {
        book(&mut world, ids[usize::from(hour % 2 == 0)], &format!("meeting {hour}"), hour);
        world.deliver();
    }
    world.settle();
    assert_eq!(settled(&mut world, ids[1], "meeting 0").len(), 1);
    let mut node = Metered::open(&world, ids[0]);
    let (from, to) = (Some(START + 10 * HOUR), Some(START + 20 * HOUR));
    vec![
        ("startup", node.disk.take()),
        ("booking", node.cost(request("new", count))),
        ("displaced booking", node.cost_of(Call::new(request("late", count)).confirmed())),
        ("status", node.cost(Status)),
        ("conflicts", node.cost(ConflictsQuery::default())),
        ("range", node.cost(BookingsQuery { from, to, limit: 100, ..BookingsQuery::default() })),
        ("free times", node.cost(free(10, 20))),
        ("cancellation", node.cost(CancelBooking { uid: "new".into(), resource: None })),
    ]
}

#[test]
fn startup_and_ordinary_requests_read_as_many_rows_with_ten_times_the_bookings() {
    for ((action, [log, other]), (_, [later_log, later_other])) in zip(costs(30), costs(300)) {
        assert_eq!(later_other, other, "{action}");
        // Reads of the log vary with an entry's place in its block.
        assert!(later_log <= log + 10, "{action} read {log} rows of the log, then {later_log}");
    }
}

#[test]
fn a_failed_read_of_bookings_fails_the_step() {
    let (mut world, id) = World::new();
    add_room(&mut world, id);
    book(&mut world, id, "first", 9);
    let cancel = CancelBooking { uid: "first".into(), resource: None };
    for call in [Call::new(request("second", 9)), Call::new(cancel), Call::new(free(0, 24))] {
        let mut node = Metered::open(&world, id);
        node.disk.is_failing.store(true, Relaxed);
        assert!(node.input(Input::Call(1, call)).is_err());
    }
}

type Rows = Vec<(Vec<u8>, Vec<u8>)>;

/// The rows in `Table::Statements` that Fasti 0.1 neither reads nor writes.
fn new_rows(disk: &Memory) -> Rows {
    let mut rows = Vec::new();
    let mut each = |key: &[u8], row: &[u8]| {
        rows.extend((key.len() != 4).then(|| (key.to_vec(), row.to_vec())));
        true
    };
    disk.range(Table::Statements, &[], &mut each).unwrap();
    rows
}

/// The disk as it would be if Fasti 0.1 had written everything since `earlier`.
fn continued_by_0_1(earlier: &Disk, now: &Disk) -> Disk {
    let (disk, table) = (now.clone(), Table::Statements);
    let removed = new_rows(&now.0).into_iter().map(|(key, _)| Write { table, key, value: None });
    let kept = new_rows(&earlier.0).into_iter();
    let kept = kept.map(|(key, row)| Write { table, key, value: Some(row) });
    let value = earlier.0.get(Table::Meta, MARKER.as_bytes()).unwrap();
    let marker = Write { table: Table::Meta, key: MARKER.into(), value };
    disk.0.commit(&removed.chain(kept).chain([marker]).collect::<Vec<_>>());
    disk
}

fn answers(world: &mut World, at: OfficeId) -> Value {
    json!({
        "bookings": bookings(world, at, BookingsQuery::default()),
        "resources": world.ask(at, Resources).unwrap(),
        "free": world.ask(at, free(0, 200)).unwrap().1,
        "conflicts": world.conflicts(at),
    })
}

/// Grants, a series, a cancellation, a move, a handover and a removal. Also returns an office's disk from halfway.
fn busy_network() -> (World, OfficeId, Disk) {
    let (mut world, ids) = World::of(4);
    let [denver, boston, austin, miami] = ids[..] else { unreachable!() };
    add_room(&mut world, denver);
    book(&mut world, denver, "holder", 9);
    wait_for_room(&mut world, boston, "first in line", 9);
    world.settle();
    wait_for_room(&mut world, austin, "second in line", 9);
    book_weekly(&mut world, boston, "weekly", 12);
    book(&mut world, denver, "moved", 14);
    world.settle();
    let halfway = world.offices[&austin].disk.clone();

    world.ask(denver, CancelBooking { uid: "holder".into(), resource: None }).unwrap();
    world.patch(denver, "moved", json!({ "start": local(16) }));
    let edit = ResourceEdit { owner: Some(boston), after: Some(600), ..ResourceEdit::default() };
    world.ask(denver, EditResource { resource: "Hall".into(), edit }).unwrap();
    world.settle();
    for other in [boston, austin, miami] {
        world.cut(denver, other);
    }
    book(&mut world, miami, "cut off", 20);
    world.settle();
    assert_eq!(settled(&mut world, austin, "cut off").len(), 1);
    world.ask(denver, Remove { office: miami }).unwrap();
    book(&mut world, denver, "in its place", 20);
    for other in [boston, austin] {
        world.cut(miami, other);
        world.link(denver, other);
    }
    world.settle();
    for (uid, count) in [("first in line", 1), ("second in line", 0), ("in its place", 1)] {
        assert_eq!(settled(&mut world, austin, uid).len(), count, "{uid}");
    }
    (world, austin, halfway)
}

#[test]
fn a_restarted_or_restored_node_gives_the_same_answers() {
    let (mut world, id, _) = busy_network();
    let expected = answers(&mut world, id);
    world.restart(id);
    assert_eq!(answers(&mut world, id), expected);
    world.restore(id, world.offices[&id].disk.restored());
    assert_eq!(answers(&mut world, id), expected);
}

#[test]
fn rows_are_rebuilt_after_fasti_0_1_wrote_to_the_log() {
    let (mut world, id, halfway) = busy_network();
    let (expected, current) = (answers(&mut world, id), world.offices[&id].disk.clone());
    for earlier in [Disk::default(), halfway] {
        let disk = continued_by_0_1(&earlier, &current);
        assert_ne!(new_rows(&disk.0), new_rows(&current.0));
        for disk in [disk.restored(), disk] {
            world.restore(id, disk);
            assert_eq!(answers(&mut world, id), expected);
            assert_eq!(new_rows(&world.offices[&id].disk.0), new_rows(&current.0));
            world.restart(id);
            assert_eq!(answers(&mut world, id), expected);
        }
    }
}

#[test]
fn fasti_0_1_still_finds_every_booking_among_the_statements() {
    let (mut world, id) = World::new();
    add_room(&mut world, id);
    book(&mut world, id, "meeting", 9);
    let last = u32::try_from(world.status(id).entries).unwrap() - 1;
    let listed = world.offices[&id].disk.0.get(Table::Statements, &last.to_be_bytes());
    assert!(listed.unwrap().is_some());
}

#[test]
fn deferred_bookings_are_stored_once_after_an_upgrade() {
    let (mut world, ids) = World::of(2);
    add_room(&mut world, ids[0]);
    world.rules = RULES + 1;
    world.restart(ids[0]);
    book(&mut world, ids[0], "first", 9);
    wait_for_room(&mut world, ids[0], "second", 9);
    world.settle();
    assert_eq!(bookings(&mut world, ids[1], BookingsQuery::default()), []);
    for _ in 0..2 {
        world.restart(ids[1]);
        world.settle();
        let found = bookings(&mut world, ids[1], BookingsQuery::default());
        assert_eq!(found.len(), 2);
        assert_eq!(settled(&mut world, ids[1], "first").len(), 1);
        assert_eq!(world.conflicts(ids[1]).len(), 1);
    }
}

#[test]
fn a_restarted_node_extends_its_series_and_follows_a_move_that_it_had_missed() {
    let (mut world, ids) = World::of(2);
    let (owner, booker) = (ids[0], ids[1]);
    add_room(&mut world, owner);
    book(&mut world, booker, "single", 9);
    book_weekly(&mut world, booker, "weekly", 12);
    world.settle();
    let weeks = settled(&mut world, booker, "weekly").len();
    world.sleep(14 * DAY as u64);
    world.settle();
    assert_eq!(settled(&mut world, booker, "weekly").len(), weeks + 2);

    world.patch(owner, "single", json!({ "start": local(10) }));
    world.deliver();
    assert_eq!(settled(&mut world, booker, "single"), [local(9) + "Z"]);
    world.pass(7 * DAY * 1000);
    world.restart(booker);
    world.settle();
    assert_eq!(settled(&mut world, booker, "single"), [local(10) + "Z"]);
    assert_eq!(settled(&mut world, booker, "weekly").len(), weeks + 3);
}

#[test]
fn a_displaced_booking_stops_being_a_conflict_30_days_after_its_time() {
    let (mut world, id) = World::new();
    add_room(&mut world, id);
    book(&mut world, id, "first", 9);
    wait_for_room(&mut world, id, "second", 9);
    world.pass((START + 30 * DAY + 9 * HOUR) * 1000 - world.wall());
    assert_eq!((world.conflicts(id).len(), world.status(id).conflicts), (1, 1));
    world.pass(2 * HOUR * 1000);
    assert_eq!((world.conflicts(id).len(), world.status(id).conflicts), (0, 0));
    let query = BookingsQuery { state: Some(BookingState::Displaced), ..BookingsQuery::default() };
    assert_eq!(bookings(&mut world, id, query)[0].uid, "second");
    // A user who books a past time still learns that it was taken.
    book(&mut world, id, "third", 9);
    assert_eq!(world.conflicts(id)[0].uid, "third");
}

#[test]
fn pages_list_overlapping_bookings_of_any_length_once_and_in_order() {
    let (mut world, id) = World::new();
    add_room(&mut world, id);
    let hours = [(0, 50), (1, 2), (1, 2), (1, 9), (3, 4), (40, 41)];
    for (number, (from, to)) in hours.into_iter().enumerate() {
        let (start, end) = (START + from * HOUR, START + to * HOUR);
        let slots = vec![Slot { start, end, occurrence: String::new() }];
        world.ask(id, BookRequest { slots, ..request(&number.to_string(), 0) }).unwrap();
    }
    let (mut listed, mut after) = (Vec::new(), None);
    for _ in 0..=hours.len() {
        let query = BookingsQuery { after: after.clone(), limit: 1, ..BookingsQuery::default() };
        for booking in world.ask(id, query).unwrap().0 {
            after = Some(booking.cursor());
            listed.push((booking.start, booking.end));
        }
    }
    assert_eq!(listed, hours.map(|(from, to)| (local(from) + "Z", local(to) + "Z")));
}
