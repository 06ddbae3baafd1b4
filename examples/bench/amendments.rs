//! The overview of policies with amendments, beside the same policies without them.

use std::time::Instant;

use anyhow::{Context as _, ensure};
use fasti_tests::{Api, Cluster, Fasti};
use jiff::ToSpan as _;
use serde_json::{Value, json};

use crate::network::round;

const AMENDMENTS: i32 = 10;
const BATCH: usize = 200;
const RUNS: usize = 7;

pub(crate) fn measure(fasti: &Fasti, policies: usize) -> anyhow::Result<Value> {
    let clusters = [populate(fasti, policies, 0)?, populate(fasti, policies, AMENDMENTS)?];
    let mut times = [Vec::new(), Vec::new()];
    // Alternating runs share any other load on the machine.
    for _ in 0..RUNS {
        for (cluster, times) in clusters.iter().zip(&mut times) {
            times.push(overview_ms(cluster.nodes[0].api(), policies)?);
        }
    }
    let figures = |[plain, amended]: [f64; 2]| {
        let ratio = round(amended / plain);
        json!({ "plain_ms": round(plain), "amended_ms": round(amended), "ratio": ratio })
    };
    let first = times.each_ref().map(|times| times[0]);
    let median = times.map(|mut times| *times.select_nth_unstable_by(RUNS / 2, f64::total_cmp).1);
    Ok(json!({ "policies": policies, "first": figures(first), "median": figures(median) }))
}

/// Each amendment is a separate publication. Half of them have taken effect.
fn populate(fasti: &Fasti, policies: usize, amendments: i32) -> anyhow::Result<Cluster> {
    let cluster = Cluster::found(fasti, "Core")?;
    let api = cluster.nodes[0].api();
    let start = jiff::tz::TimeZone::UTC.to_datetime(jiff::Timestamp::now()).date()
        - (AMENDMENTS / 2).years()
        - 1.month();
    for number in 0..=amendments {
        let day = (start + number.years()).to_string();
        let (kind, fields) = match number {
            0 => ("policy_start", json!({ "start_date": day, "fasti:implement_by": day })),
            _ => ("policy_update", json!({ "fasti:from": day })),
        };
        let event = |policy: usize| {
            let (id, mut data) = (format!("{policy}-{number}"), fields.clone());
            (data["policy_id"], data["limit"]) = (json!(format!("P{policy}")), json!(number));
            json!({ "specversion": "1.0", "source": "bench", "id": id, "type": kind, "data": data })
        };
        for batch in (0..policies).map(event).collect::<Vec<_>>().chunks(BATCH) {
            api.publish_batch(batch)?;
        }
    }
    let terms = api.get("/v1/policies/P0/terms")?;
    ensure!(terms["payload"]["limit"] == amendments / 2, "{terms}");
    Ok(cluster)
}

/// Reads every page, as the web UI does.
fn overview_ms(api: &Api, policies: usize) -> anyhow::Result<f64> {
    let (began, mut rows, mut query) = (Instant::now(), 0, Some(String::new()));
    while let Some(current) = query {
        let page = api.get(&format!("/v1/report/overview?{current}"))?;
        rows += page["policies"].as_array().context("no policies")?.len();
        query = page["next"].as_str().map(|next| format!("after={next}"));
    }
    ensure!(rows == policies, "the overview has {rows} of {policies} policies");
    Ok(began.elapsed().as_secs_f64() * 1e3)
}
