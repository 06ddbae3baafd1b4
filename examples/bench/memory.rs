//! Memory with large documents, and with concurrent imports and batches under a cap.

use std::io;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow, ensure};
use fasti_tests::{Cluster, Fasti, Node};
use serde_json::{Value, json};

use crate::network::{memory, round};

const READERS: usize = 20;
const WRITERS: usize = 16;
const BODY_BYTES: usize = 8 << 20;
const CAP_BYTES: u64 = 1_000_000_000;
/// Long enough for a restarted node to load its Automerge document.
const SETTLE: Duration = Duration::from_secs(8);

pub(crate) fn measure(fasti: &Fasti, policies: usize) -> anyhow::Result<Value> {
    Ok(json!({
        "documents_of_2_mb": documents(fasti, policies, false)?,
        "inline_documents_of_600_kb": documents(fasti, policies.div_ceil(10), true)?,
    }))
}

/// Each request has the largest size.
pub(crate) fn overload(fasti: &Fasti) -> anyhow::Result<Value> {
    let event = |number: usize| {
        format!("BEGIN:VEVENT\nUID:{number}\nDTSTART:20300101T090000Z\nSUMMARY:Meeting {number}\n")
    };
    let calendar = |events: String| format!("BEGIN:VCALENDAR\n{events}END:VCALENDAR\n");
    let events = calendar(filled(|number| event(number) + "END:VEVENT\n"));
    let attendees = calendar(
        event(0) + &filled(|number| format!("ATTENDEE:mailto:{number}@a.test\n")) + "END:VEVENT\n",
    );
    let item = json!({ "start": "2030-01-01T09:00:00", "description": "x".repeat(780) });
    let batch = json!(vec![item; 10_000]).to_string();
    Ok(json!({
        "imports": capped(fasti, "/v1/import/events", "text/calendar", &events)?,
        "attendees": capped(fasti, "/v1/import/events?dry_run=true", "text/calendar", &attendees)?,
        "batches": capped(fasti, "/v1/events", "application/json", &batch)?,
    }))
}

/// Every policy is proposed and approved.
fn documents(fasti: &Fasti, policies: usize, is_inline: bool) -> anyhow::Result<Value> {
    let mut cluster = Cluster::found(fasti, "Core")?;
    let node = &mut cluster.nodes[0];
    let api = node.api();
    api.send("PUT", "/v1/four-eyes", &json!({ "on": false }))?;
    let mut random = vec![0; if is_inline { 600_000 } else { 1_500_000 }];
    getrandom::fill(&mut random)?;
    let text = data_encoding::BASE64.encode(&random);
    for number in 0..policies {
        let content = format!("{number:08}{text}");
        let mut payload = json!({ "policy_id": number.to_string(), "start_date": "2024-01-01" });
        if !is_inline {
            let headers = [("content-type", "application/octet-stream")];
            payload["fasti:documents"] =
                json!([api.ask("POST", "/v1/documents?name=rules.pdf", &headers, &content)?.body]);
        }
        api.send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))?;
        if is_inline {
            let link = json!({ "@type": "Link", "href": format!("data:application/pdf;base64,{content}") });
            api.send(
                "PATCH",
                &format!("/v1/events/policy-{number}"),
                &json!({ "links": { "rules": link } }),
            )?;
        }
        for act in ["propose", "approve"] {
            api.send("POST", &format!("/v1/policies/{number}/{act}"), &json!({}))?;
        }
    }
    node.stop()?;
    node.start()?;
    std::thread::sleep(SETTLE);
    let idle = memory(node)?.0;
    let bytes = concurrently(READERS, || read_report(node))?;
    Ok(json!({
        "policies": policies,
        "idle_mb": megabytes(idle),
        "peak_with_20_readers_mb": megabytes(memory(node)?.1),
        "report_mb": megabytes(bytes[0]),
    }))
}

fn read_report(node: &Node) -> anyhow::Result<u64> {
    let (url, token) = node.api().address();
    let agent: ureq::Agent = ureq::Agent::config_builder().proxy(None).build().into();
    let response = agent
        .get(format!("{url}/v1/report"))
        .header("authorization", format!("Bearer {token}"))
        .call()?;
    Ok(io::copy(&mut response.into_body().into_reader(), &mut io::sink())?)
}

fn capped(fasti: &Fasti, path: &str, media_type: &str, body: &str) -> anyhow::Result<Value> {
    // Otherwise the allocator reserves a gigabyte before the cap applies.
    let cluster =
        Cluster::found(&fasti.clone().with_env("MIMALLOC_ARENA_RESERVE", "32MiB"), "Core")?;
    let (node, began) = (&cluster.nodes[0], Instant::now());
    let options =
        [format!("--pid={}", node.pid().context("not running")?), format!("--data={CAP_BYTES}")];
    ensure!(
        std::process::Command::new("prlimit").args(options).status()?.success(),
        "prlimit failed"
    );
    let statuses = concurrently(WRITERS, || {
        Ok(node.api().ask("POST", path, &[("content-type", media_type)], body)?.status)
    })?;
    ensure!(statuses.iter().all(|status| [200, 201, 503].contains(status)), "{statuses:?}");
    node.api().publish("A", "2030-01-01", "Still running")?;
    Ok(json!({
        "told_to_retry": statuses.iter().filter(|status| **status == 503).count(),
        "peak_mb": megabytes(memory(node)?.1),
        "seconds": round(began.elapsed().as_secs_f64()),
    }))
}

/// Numbered parts, up to just below the largest body.
fn filled(part: impl Fn(usize) -> String) -> String {
    let mut size = 0;
    let parts = (0..).map(part).take_while(|part| {
        size += part.len();
        size < BODY_BYTES - 1000
    });
    parts.collect()
}

fn concurrently<T: Send>(
    count: usize,
    work: impl Fn() -> anyhow::Result<T> + Sync,
) -> anyhow::Result<Vec<T>> {
    std::thread::scope(|scope| {
        let threads = Vec::from_iter((0..count).map(|_| scope.spawn(&work)));
        threads
            .into_iter()
            .map(|thread| thread.join().map_err(|_| anyhow!("a client panicked"))?)
            .collect()
    })
}

fn megabytes(bytes: u64) -> f64 {
    round(bytes as f64 / 1e6)
}
