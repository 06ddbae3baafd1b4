//! Startup, memory and the cost of lists as a realistic calendar grows tenfold.
//!
//! The first week is the same at both sizes, so queries for it return the same response.

use std::net::TcpListener;
use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use fasti_tests::{Api, Cluster, Fasti, wait_for};
use jiff::ToSpan as _;
use jiff::civil::date;
use serde_json::{Map, Value, json};

use crate::browsers::{self, APPROVED_POLICIES, join};
use crate::large::memory;
use crate::network::{count, percentiles, round, wait_for_count};
use crate::pages;

pub(crate) const ROOMS: u32 = 50;
/// The smaller size. Each booking is a meeting with six attendees.
const BOOKINGS: u32 = 5_000;
/// All are approved, and two in five have a pending change.
const POLICIES: u32 = 500;
/// Concurrent writers, which share commits.
const WRITERS: u32 = 48;

/// Of each kind: concurrent titles, and two offices that book the same time.
const CONFLICTS: u32 = 200;
const ERASURES: u32 = 20;
/// Users, feeds and webhooks.
const LOCAL_ITEMS: u32 = 5;

/// Every list and status route, except `/v1/passwords`, which needs single sign-on.
const ROUTES: [&str; 41] = [
    "/healthz",
    "/readyz",
    "/metrics",
    "/v1/status",
    "/v1/status?policy=P0",
    "/v1/members",
    "/v1/members/former",
    "/v1/users",
    "/v1/feeds",
    "/v1/subscriptions",
    "/v1/deliveries",
    "/v1/deliveries?office=Branch",
    "/v1/erasures",
    "/v1/changes",
    "/v1/conflicts",
    "/v1/conflicts?to_decide=true&limit=20",
    "/v1/resources",
    "/v1/resources?from=2030-01-01T00:00:00Z&to=2030-01-04T00:00:00Z",
    "/v1/resources/Room%200/free?from=2030-01-01T00:00:00Z&to=2030-01-04T00:00:00Z",
    "/v1/calendars",
    "/v1/bookings?from=2030-01-01T00:00:00Z&to=2030-01-04T00:00:00Z",
    "/v1/bookings?state=displaced&limit=100",
    "/v1/events?limit=100",
    "/v1/events?from=2030-01-01&to=2030-01-03&limit=1000",
    "/v1/events?from=2030-01-01&to=2030-01-03&expand=true",
    "/v1/events/policy-P0/history",
    "/v1/search?words=budget",
    "/v1/search?words=budget&version=effective",
    "/v1/search?words=nowhere",
    "/v1/people",
    "/v1/report/overview?limit=100",
    // An attendee whose address is not also the name of the browsers' removed users.
    "/v1/records?person=user100@example.org&limit=100",
    "/v1/records?person=nobody@example.org",
    "/v1/policies/P0",
    "/v1/policies?limit=100",
    "/v1/policies?proposed=true",
    "/v1/policies",
    "/v1/report?policy=P0",
    "/v1/report?limit=100",
    "/v1/report",
    "/v1/report?format=csv",
];

/// A route is not requested again after this much time in total.
const ROUTE_TIME: Duration = Duration::from_secs(3);

pub(crate) fn measure(fasti: &Fasti) -> anyhow::Result<Value> {
    let mut cluster =
        Cluster::of(&fasti.clone().with_env("FASTI_FAULTS", "1"), &["Core", "Branch"])?;
    let node = &cluster.nodes[0];
    node.call(&["policy", "four-eyes", "off"])?;
    for room in 0..ROOMS {
        node.api().send("POST", "/v1/resources", &json!({ "name": format!("Room {room}") }))?;
    }
    let mut sizes = Vec::new();
    for (from, to) in [(0, 1), (1, 10)] {
        if from > 0 {
            cluster.nodes[1].start()?;
        }
        grow(&cluster, from, to)?;
        // The second office would compete for the processors.
        cluster.nodes[1].stop()?;
        let node = &mut cluster.nodes[0];
        // The import and the erasures make a compaction due. Its effect is measured separately.
        browsers::wait_until_compacted(node)?;
        node.stop()?;
        let began = Instant::now();
        node.start()?;
        let status = node.api().get("/v1/status")?;
        let (startup_seconds, rss_bytes) = (round(began.elapsed().as_secs_f64()), memory(node)?.0);
        let pages = pages::measure(node)?;
        node.start()?;
        // Peak memory never falls, so the order matters.
        sizes.push(json!({
            "bookings": to * BOOKINGS,
            "policies": to * POLICIES,
            "conflicts": status["conflicts"],
            "startup_seconds": startup_seconds,
            "rss_bytes": rss_bytes,
            "pages": pages,
            "browsers": browsers::measure(node, APPROVED_POLICIES)?,
            "browsers_on_conflicts": browsers::measure(node, "/v1/conflicts?to_decide=true")?,
            "browsers_on_report": browsers::measure(node, "/v1/report")?,
            "routes": with_webhooks(node.api(), to * LOCAL_ITEMS, |api| time_routes(api, &ROUTES))?,
        }));
    }
    restart_with_compaction_due(&mut cluster)?;
    sizes[1]["browsers_during_compaction"] =
        browsers::during_compaction(&cluster.nodes[0], APPROVED_POLICIES)?;
    Ok(sizes.into())
}

/// Completes an erasure, which needs the second office, then restarts the first alone.
fn restart_with_compaction_due(cluster: &mut Cluster) -> anyhow::Result<()> {
    cluster.nodes[1].start()?;
    // The second office missed the timed writes, which can take it several minutes to merge.
    wait_for_count(cluster.nodes[1].api(), "events", count(cluster.nodes[0].api(), "events")?)?;
    cluster.wait_until_equal()?;
    let api = cluster.nodes[0].api();
    erase_new_event(api, "erased-last")?;
    wait_for("the erasure", || {
        let list = api.get("/v1/erasures")?;
        Ok(list["erasures"]
            .as_array()
            .is_some_and(|all| all.iter().all(|it| it["state"] == "done")))
    })?;
    cluster.nodes[0].stop()?;
    cluster.nodes[1].stop()?;
    cluster.nodes[0].start()
}

fn erase_new_event(api: &Api, uid: &str) -> anyhow::Result<()> {
    api.send("POST", "/v1/events", &json!({ "uid": uid, "start": "2040-01-01T09:00:00" }))?;
    api.send("POST", "/v1/erasures", &json!({ "events": [uid] })).map(drop)
}

/// Startup and memory after one year and ten years of bookings.
pub(crate) fn startup(fasti: &Fasti) -> anyhow::Result<Value> {
    let mut cluster = Cluster::found(fasti, "Core")?;
    let node = &mut cluster.nodes[0];
    for room in 0..ROOMS {
        node.api().send("POST", "/v1/resources", &json!({ "name": format!("Room {room}") }))?;
    }
    let mut sizes = Vec::new();
    for numbers in [0..50_000, 50_000..500_000] {
        let bookings = numbers.end;
        in_parallel(numbers, |number| book(node.api(), number))?;
        node.stop()?;
        let began = Instant::now();
        node.start()?;
        node.api().get("/v1/status")?;
        let seconds = round(began.elapsed().as_secs_f64());
        node.api().get("/v1/bookings?from=2030-01-01T00:00:00Z&to=2030-01-04T00:00:00Z")?;
        sizes.push(json!({ "bookings": bookings, "startup_seconds": seconds, "peak_rss_bytes": memory(node)?.1 }));
    }
    Ok(sizes.into())
}

/// Status and 20 browsers with 5,000 approved policies, of which 2,000 have a pending change, and nothing else.
pub(crate) fn policies(fasti: &Fasti) -> anyhow::Result<Value> {
    let mut cluster = Cluster::found(fasti, "Core")?;
    let node = &mut cluster.nodes[0];
    node.call(&["policy", "four-eyes", "off"])?;
    in_parallel(0..10 * POLICIES, |number| approve(node.api(), number))?;
    node.stop()?;
    node.start()?;
    let pages = pages::measure(node)?;
    node.start()?;
    Ok(json!({
        "pages": pages,
        "browsers": browsers::measure(node, APPROVED_POLICIES)?,
        "browsers_on_conflicts": browsers::measure(node, "/v1/conflicts?to_decide=true")?,
        "routes": time_routes(node.api(), &["/readyz", "/metrics", "/v1/status"])?,
    }))
}

/// Adds data until there is `to` times the smaller size.
fn grow(cluster: &Cluster, from: u32, to: u32) -> anyhow::Result<()> {
    let api = cluster.nodes[0].api();
    in_parallel(from * BOOKINGS..to * BOOKINGS, |number| book(api, number))?;
    in_parallel(from * POLICIES..to * POLICIES, |number| approve(api, number))?;
    let last = format!("/v1/report?policy=P{}", to * POLICIES - 1);
    wait_for("the second office's receipts", || {
        let report = api.get(&last)?;
        let versions = report["policies"][0]["versions"].as_array();
        Ok(versions.and_then(|all| all.last()).is_some_and(|last| last["totals"]["received"] == 2))
    })?;
    for number in from * LOCAL_ITEMS..to * LOCAL_ITEMS {
        api.send("POST", "/v1/users", &json!({ "name": format!("user{number}") }))?;
        api.send("POST", "/v1/feeds", &json!({ "calendar": "default" }))?;
    }
    for number in from * ERASURES..to * ERASURES {
        erase_new_event(api, &format!("erased-{number}"))?;
    }
    add_conflicts(cluster, from * CONFLICTS..to * CONFLICTS)
}

/// During a partition, both offices rename the same events and book the same evenings.
fn add_conflicts(cluster: &Cluster, numbers: Range<u32>) -> anyhow::Result<()> {
    in_parallel(numbers.clone(), |number| {
        let event = json!({ "uid": format!("contested-{number}"), "title": "Draft", "start": "2040-01-01T09:00:00" });
        cluster.nodes[0].api().send("POST", "/v1/events", &event).map(drop)
    })?;
    cluster.wait_until_equal()?;
    cluster.divide(&[&[0], &[1]])?;
    for (node, title) in cluster.nodes.iter().zip(["Kickoff", "Review"]) {
        in_parallel(numbers.clone(), |number| {
            node.api().send(
                "PATCH",
                &format!("/v1/events/contested-{number}"),
                &json!({ "title": title }),
            )?;
            let day = date(2030, 2, 1).checked_add(i64::from(number / ROOMS).days())?;
            let event = json!({ "title": title, "start": format!("{day}T20:00:00"), "duration": "PT1H", "timeZone": "Etc/UTC" });
            let booking = json!({ "resource": format!("Room {}", number % ROOMS), "event": event });
            node.api().send("POST", "/v1/bookings", &booking).map(drop)
        })?;
    }
    cluster.divide(&[&[0, 1]])?;
    cluster.wait_until_linked()?;
    cluster.wait_until_equal().map(drop)
}

/// The webhooks exist only while nothing is written, so they add no deliveries to other measurements.
fn with_webhooks(
    api: &Api,
    count: u32,
    measure: fn(&Api) -> anyhow::Result<Value>,
) -> anyhow::Result<Value> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let url = format!("http://{}/hook", listener.local_addr()?);
    for number in 0..count {
        let webhook =
            json!({ "name": format!("hook-{number}"), "callback_url": url, "kind": "webhook" });
        api.send("POST", "/v1/subscriptions", &webhook)?;
    }
    let figures = measure(api)?;
    for number in 0..count {
        api.ask("DELETE", &format!("/v1/subscriptions/hook-{number}"), &[], "")?;
    }
    Ok(figures)
}

pub(crate) fn in_parallel(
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

/// Four meetings per room and day. One in fifty also starts an endless weekly series without a room.
pub(crate) fn book(api: &Api, number: u32) -> anyhow::Result<()> {
    let (room, slot) = (number % ROOMS, number / ROOMS);
    let day = date(2030, 1, 1).checked_add(i64::from(slot / 4).days())?;
    let attendee = |seat: u32| {
        let email = format!("user{}@example.org", (number + seat * 31) % 200);
        (
            seat.to_string(),
            json!({ "@type": "Participant", "email": email, "sendTo": { "imip": format!("mailto:{email}") }, "roles": { "attendee": true } }),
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

pub(crate) fn approve(api: &Api, number: u32) -> anyhow::Result<()> {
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

fn time_routes(api: &Api, paths: &[&str]) -> anyhow::Result<Value> {
    let mut figures = Map::new();
    for &path in paths {
        let (mut times, mut bytes) = (Vec::new(), 0);
        // The first request builds any index that the route uses, so its time does not count toward the limit.
        while times.len() < 101 && times.iter().skip(1).sum::<Duration>() < ROUTE_TIME {
            let began = Instant::now();
            let body = api.bytes(path)?;
            times.push(began.elapsed());
            bytes = body.len();
            let start = String::from_utf8_lossy(&body[..bytes.min(500)]);
            anyhow::ensure!(!start.contains("urn:fasti:problem"), "{path}: {start}");
        }
        let first_ms = round(times[0].as_secs_f64() * 1000.0);
        let ms = percentiles(&mut times[1..])["p50"].clone();
        figures.insert(path.into(), json!({ "ms": ms, "first_ms": first_ms, "bytes": bytes }));
    }
    Ok(figures.into())
}
