//! Write latency and memory while signed-in users open the web UI, and while their pages follow publications.
//!
//! The requests are those of the Today view for an operator, who makes the most. The pages ignore the writes that are timed.

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::Context as _;
use data_encoding::BASE64;
use fasti_tests::{Api, Node};
use serde_json::{Value, json};
use ureq::{Agent, BodyReader};

use crate::browsers::{APPROVED_POLICIES, BROWSERS, join, write, writes_during};
use crate::large::memory;
use crate::network::percentiles;

/// Browsers open six connections to a host, and the event stream takes one.
const CONNECTIONS: usize = 5;
/// Between timed writes. Every write goes to all event streams, so continuous writes would measure only those.
const PAUSE: Duration = Duration::from_millis(5);
const IDLE_TIME: Duration = Duration::from_secs(15);
const PUBLICATIONS: usize = 5;

const CONFLICTS: [&str; 2] = ["/v1/conflicts?to_decide=true", "/v1/conflicts?to_decide=false"];
const ON_OPENING: [&str; 4] = ["/v1/session", "/v1/me", APPROVED_POLICIES, "/v1/changes"];
/// Today is the first day of the data.
const ON_EVERY_CHANGE: [&str; 7] = [
    "/v1/calendars",
    "/v1/resources",
    "/v1/status",
    "/v1/policies?proposed=true",
    "/v1/events?expand=true&version=effective&mine=true&from=2030-01-01&to=2030-04-03&zone=UTC&limit=5000",
    "/v1/events?expand=true&version=effective&mine=true&from=2030-01-01T00:00:00&to=2030-01-03T00:00:00&zone=UTC&limit=10000",
    "/v1/bookings?from=2030-01-01T00:00:00Z&to=2030-01-03T00:00:00Z",
];

/// Stops the node at the end, which closes the event streams. Policies `P0` to `P4` must exist.
pub(crate) fn measure(node: &mut Node) -> anyhow::Result<Value> {
    let api = node.api().clone();
    // After a restart without peers, the first write waits for them.
    write(&api)?;
    let names: Vec<String> = (0..BROWSERS).map(|user| format!("user{user}@example.org")).collect();
    let pages = names.iter().map(|name| Page::sign_in(&api, name));
    let pages = pages.collect::<anyhow::Result<Vec<Page>>>()?;
    let mut idle = writes_during(&api, PAUSE, || {
        thread::sleep(IDLE_TIME);
        Ok(())
    })?;
    let idle_rss = memory(node)?.1;
    let mut opening = writes_during(&api, PAUSE, || in_all(&pages, Page::open))?;
    let opening_rss = memory(node)?.1;
    let mut following = writes_during(&api, PAUSE, || {
        (0..PUBLICATIONS).try_for_each(|number| {
            api.publish(&format!("P{number}"), "2031-04-02", "Youth sports budget, postponed")?;
            in_all(&pages, |page| page.follow(&format!("/v1/policies/policy-P{number}")))
        })
    })?;
    let figures = json!({
        "idle": { "write_ms": percentiles(&mut idle), "writes": idle.len(), "peak_rss_bytes": idle_rss },
        "opening": { "write_ms": percentiles(&mut opening), "writes": opening.len(), "peak_rss_bytes": opening_rss },
        "publications": { "write_ms": percentiles(&mut following), "writes": following.len(), "peak_rss_bytes": memory(node)?.1 },
    });
    for name in names {
        api.ask("DELETE", &format!("/v1/users/{name}"), &[], "")?;
    }
    node.stop()?;
    Ok(figures)
}

/// Real browsers run on other machines, and take no processor from the node. New threads inherit the priority.
fn lower_thread_priority() -> io::Result<()> {
    // On other systems this call would affect the whole process.
    if cfg!(target_os = "linux") {
        rustix::process::setpriority_process(None, 19)?;
    }
    Ok(())
}

fn in_all(pages: &[Page], act: impl Fn(&Page) -> anyhow::Result<()> + Sync) -> anyhow::Result<()> {
    thread::scope(|scope| {
        let act = |page| {
            lower_thread_priority()?;
            act(page)
        };
        let threads: Vec<_> = pages.iter().map(|page| scope.spawn(move || act(page))).collect();
        threads.into_iter().try_for_each(join)
    })
}

/// One user's browser. It discards responses without decompressing them.
struct Page {
    agent: Agent,
    base: String,
    authorization: String,
}

impl Page {
    fn sign_in(api: &Api, name: &str) -> anyhow::Result<Self> {
        let user = api.send("POST", "/v1/users", &json!({ "name": name, "role": "operator" }))?;
        let password = user["password"].as_str().context("a new user has no password")?;
        let config = Agent::config_builder().proxy(None).max_idle_connections_per_host(CONNECTIONS);
        Ok(Self {
            agent: config.build().new_agent(),
            base: api.address().0.to_owned(),
            authorization: format!(
                "Basic {}",
                BASE64.encode(format!("{name}:{password}").as_bytes())
            ),
        })
    }

    /// A page reads the conflicts again once its stream is connected.
    fn open(&self) -> anyhow::Result<()> {
        let mut stream = self.get("/v1/stream?entries_only=true")?;
        thread::spawn(move || io::copy(&mut stream, &mut io::sink()));
        self.load(&[&ON_OPENING[..], &CONFLICTS, &ON_EVERY_CHANGE, &CONFLICTS].concat())
    }

    fn follow(&self, policy: &str) -> anyhow::Result<()> {
        self.load(&[&[policy][..], &CONFLICTS, &ON_EVERY_CHANGE].concat())
    }

    fn load(&self, paths: &[&str]) -> anyhow::Result<()> {
        let next = AtomicUsize::new(0);
        let work = || {
            while let Some(path) = paths.get(next.fetch_add(1, Ordering::Relaxed)) {
                io::copy(&mut self.get(path)?, &mut io::sink())?;
            }
            Ok(())
        };
        thread::scope(|scope| {
            let connections: Vec<_> = (0..CONNECTIONS).map(|_| scope.spawn(work)).collect();
            connections.into_iter().try_for_each(join)
        })
    }

    fn get(&self, path: &str) -> anyhow::Result<BodyReader<'static>> {
        let request = (self.agent.get(format!("{}{path}", self.base)))
            .header("authorization", &self.authorization)
            .header("accept-encoding", "gzip")
            .header("prefer", "omit-attachments");
        Ok(request.call().with_context(|| format!("GET {path}"))?.into_body().into_reader())
    }
}
