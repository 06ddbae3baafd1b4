//! Startup, memory and the cost of lists as a realistic calendar grows tenfold.
//!
//! The first week is the same at both sizes, so queries for it return the same response.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use fasti_tests::{Api, Cluster, Fasti, Node};
use jiff::ToSpan as _;
use jiff::civil::date;
use serde_json::{Map, Value, json};

use crate::large::memory;
use crate::network::{percentiles, round};

const ROOMS: u32 = 50;
/// The smaller size. Each booking is a meeting with six attendees.
const BOOKINGS: u32 = 5_000;
/// All are approved, and two in five have a pending change.
const POLICIES: u32 = 500;
/// Concurrent writers, which share commits.
const WRITERS: u32 = 16;
const BROWSERS: usize = 20;

const ROUTES: [&str; 12] = [
    "/v1/status",
    "/metrics",
    "/v1/conflicts",
    "/v1/resources",
    "/v1/calendars",
    "/v1/bookings?from=2030-01-01T00:00:00Z&to=2030-01-04T00:00:00Z",
    "/v1/events?from=2030-01-01&to=2030-01-03&limit=1000",
    "/v1/events?from=2030-01-01&to=2030-01-03&expand=true",
    "/v1/search?words=budget",
    "/v1/policies?limit=100",
    "/v1/policies",
    "/v1/report?policy=P0",
];

pub(crate) fn measure(fasti: &Fasti) -> anyhow::Result<Value> {
    let mut cluster = Cluster::found(fasti, "Core")?;
    let node = &mut cluster.nodes[0];
    node.call(&["policy", "four-eyes", "off"])?;
    for room in 0..ROOMS {
        node.api().send("POST", "/v1/resources", &json!({ "name": format!("Room {room}") }))?;
    }
    let mut sizes = Vec::new();
    for (from, to) in [(0, 1), (1, 10)] {
        in_parallel(from * BOOKINGS..to * BOOKINGS, |number| book(node.api(), number))?;
        in_parallel(from * POLICIES..to * POLICIES, |number| approve(node.api(), number))?;
        node.stop()?;
        let began = Instant::now();
        node.start()?;
        node.api().get("/v1/status")?;
        sizes.push(json!({
            "bookings": to * BOOKINGS,
            "policies": to * POLICIES,
            "startup_seconds": round(began.elapsed().as_secs_f64()),
            "rss_bytes": memory(node)?.0,
            "routes": routes(node.api())?,
            "browsers": browsers(node)?,
        }));
    }
    Ok(sizes.into())
}

fn in_parallel(
    numbers: Range<u32>,
    write: impl Fn(u32) -> anyhow::Result<()> + Sync,
) -> anyhow::Result<()> {
    thread::scope(|scope| {
        let spawn = |offset: u32| {
            let (share, write) = (numbers.start + offset..numbers.end, &write);
            scope.spawn(move || share.step_by(WRITERS as usize).try_for_each(write))
        };
        let writers: Vec<_> = (0..WRITERS).map(spawn).collect();
        writers.into_iter().try_for_each(join)
    })
}

fn join<T>(thread: thread::ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Four meetings per room and day. One in fifty also starts an endless weekly series without a room.
fn book(api: &Api, number: u32) -> anyhow::Result<()> {
    let (room, slot) = (number % ROOMS, number / ROOMS);
    let day = date(2030, 1, 1).checked_add(i64::from(slot / 4).days())?;
    let attendee = |seat: u32| {
        let email = format!("user{}@example.org", (number + seat * 31) % 200);
        (
            seat.to_string(),
            json!({ "@type": "Participant", "email": email, "roles": { "attendee": true } }),
        )
    };
    let mut event = json!({
        "title": format!("Meeting {number}"), "start": format!("{day}T{:02}:00:00", 9 + slot % 4 * 2),
        "duration": "PT1H", "timeZone": "Etc/UTC", "participants": (0..6).map(attendee).collect::<Map<_, _>>(),
    });
    api.send(
        "POST",
        "/v1/bookings",
        &json!({ "resource": format!("Room {room}"), "event": event }),
    )?;
    if room == 0 {
        event["recurrenceRules"] = json!([{ "@type": "RecurrenceRule", "frequency": "weekly" }]);
        api.send("POST", "/v1/events", &event)?;
    }
    Ok(())
}

fn approve(api: &Api, number: u32) -> anyhow::Result<()> {
    let id = format!("P{number}");
    let publish = |title: &str| {
        let payload = json!({ "policy_id": id, "start_date": "2031-04-01", "end_date": "2031-04-30", "title": title });
        api.send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
    };
    publish("Youth sports budget")?;
    api.send("POST", &format!("/v1/policies/{id}/approve"), &json!({}))?;
    if number % 5 < 2 {
        publish("Youth sports budget, revised")?;
    }
    Ok(())
}

fn routes(api: &Api) -> anyhow::Result<Value> {
    let mut figures = Map::new();
    for path in ROUTES {
        let (mut times, mut bytes) = (Vec::new(), 0);
        for _ in 0..9 {
            let began = Instant::now();
            bytes = api.bytes(path)?.len();
            times.push(began.elapsed());
        }
        figures
            .insert(path.into(), json!({ "ms": percentiles(&mut times)["p50"], "bytes": bytes }));
    }
    Ok(figures.into())
}

/// Write latency on an idle node, and while browsers load all approved policies at once.
fn browsers(node: &Node) -> anyhow::Result<Value> {
    let api = node.api();
    let write = || {
        let (began, event) = (Instant::now(), json!({ "start": "2040-01-01T09:00:00" }));
        api.send("POST", "/v1/events", &event).map(|_| began.elapsed())
    };
    let mut idle = (0..200).map(|_| write()).collect::<anyhow::Result<Vec<Duration>>>()?;
    let is_done = AtomicBool::new(false);
    let mut busy = thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let mut times = vec![write()?];
            while !is_done.load(Ordering::Relaxed) {
                times.push(write()?);
            }
            anyhow::Ok(times)
        });
        let load = || api.bytes("/v1/policies?approved=true").map(drop);
        let readers: Vec<_> = (0..BROWSERS).map(|_| scope.spawn(load)).collect();
        let loaded = readers.into_iter().try_for_each(join);
        is_done.store(true, Ordering::Relaxed);
        loaded.and(join(writer))
    })?;
    Ok(json!({
        "idle_write_ms": percentiles(&mut idle),
        "write_ms": percentiles(&mut busy),
        "peak_rss_bytes": memory(node)?.1,
    }))
}
