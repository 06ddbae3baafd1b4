//! The long lists and reports of one or two binaries, in alternating requests.

use std::time::Instant;

use fasti_tests::{Cluster, Fasti};
use serde_json::{Value, json};

use crate::growth::{ROOMS, approve, book, in_parallel};
use crate::network::spread;

const POLICIES: u32 = 2_000;
const BOOKINGS: u32 = 3_000;
const RUNS: usize = 15;

const ROUTES: [&str; 6] = [
    "/v1/policies?limit=100",
    "/v1/policies",
    "/v1/report/overview?limit=100",
    "/v1/report",
    "/v1/report?format=csv",
    "/v1/events?from=2030-01-01&to=2030-01-16&expand=true",
];

pub(crate) fn measure(fasti: &Fasti, beside: Option<&Fasti>) -> anyhow::Result<Value> {
    let clusters: Vec<Cluster> =
        [fasti].into_iter().chain(beside).map(populate).collect::<anyhow::Result<_>>()?;
    let mut figures = json!({});
    for route in ROUTES {
        let mut times = vec![Vec::new(); clusters.len()];
        for _ in 0..RUNS {
            for ((cluster, times), side) in clusters.iter().zip(&mut times).zip(["this", "beside"])
            {
                let began = Instant::now();
                let body = cluster.nodes[0].api().bytes(route)?;
                times.push(began.elapsed().as_secs_f64() * 1e3);
                let start = String::from_utf8_lossy(&body[..body.len().min(500)]);
                anyhow::ensure!(!start.contains("urn:fasti:problem"), "{route}: {start}");
                figures[route][side]["bytes"] = json!(body.len());
            }
        }
        if let [this, beside] = &times[..] {
            let ratios = this.iter().zip(beside).map(|(this, beside)| this / beside);
            figures[route]["ratio"] = spread(ratios.collect());
        }
        for (times, side) in times.into_iter().zip(["this", "beside"]) {
            figures[route][side]["ms"] = spread(times);
        }
    }
    Ok(figures)
}

fn populate(fasti: &Fasti) -> anyhow::Result<Cluster> {
    let mut cluster = Cluster::found(fasti, "Core")?;
    let node = &mut cluster.nodes[0];
    node.call(&["policy", "four-eyes", "off"])?;
    for room in 0..ROOMS {
        node.api().send("POST", "/v1/resources", &json!({ "name": format!("Room {room}") }))?;
    }
    in_parallel(0..POLICIES, |number| approve(node.api(), number))?;
    in_parallel(0..BOOKINGS, |number| book(node.api(), number))?;
    node.stop()?;
    node.start()?;
    Ok(cluster)
}
