//! Three real nodes, each connected to its own synced calendar, mailbox and webhooks.

use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use fasti_tests::mocks::{CalendarServer, SmtpSink, WebhookSink};
use fasti_tests::{Cluster, Dav, Node, fasti_with_faults};
use serde_json::{Value, json};

use super::content::Content;
use super::step::{APPROVERS, EVERY_OFFICE, OFFICES, PolicyId};

const WAIT_MAX: Duration = Duration::from_secs(60);
/// A sync loop writes once per poll. The first of these polls may have started before the observation.
const QUIET_POLLS: u64 = 2;

pub(super) struct Network {
    pub(super) cluster: Cluster,
    pub(super) offices: Vec<Office>,
}

pub(super) struct Office {
    pub(super) caldav: Dav,
    pub(super) feed_path: String,
    pub(super) synced: CalendarServer,
    pub(super) mailbox: SmtpSink,
    pub(super) working_webhook: WebhookSink,
    pub(super) approved_webhook: WebhookSink,
    pub(super) effective_webhook: WebhookSink,
}

/// Retries a check until it passes. On timeout, returns its last error.
pub(super) fn eventually(mut check: impl FnMut() -> anyhow::Result<()>) -> anyhow::Result<()> {
    let (start, mut pause) = (Instant::now(), Duration::from_millis(5));
    loop {
        match check() {
            Err(_) if start.elapsed() < WAIT_MAX => std::thread::sleep(pause),
            result => return result,
        }
        pause = (pause * 2).min(Duration::from_millis(200));
    }
}

impl Network {
    pub(super) fn start() -> anyhow::Result<Self> {
        let mut cluster = Cluster::found(&fasti_with_faults(), OFFICES[0])?;
        for (office, name) in OFFICES.iter().enumerate().skip(1) {
            let role = if APPROVERS.contains(&office) { "approver" } else { "office" };
            let invite = ["member", "invite", "--office", name, "--role", role];
            let (ticket, dir) = (cluster.nodes[0].call(&invite)?, cluster.folder_of(name));
            let mut node = Node::new(cluster.fasti(), name, &dir);
            node.call(&["join", &ticket])?;
            node.start()?;
            cluster.nodes.push(node);
        }
        // Any approver may then approve any edit.
        cluster.nodes[0].call(&["policy", "four-eyes", "off"])?;
        // Feeds need the calendar, which otherwise appears with the first policy.
        cluster.nodes[0].api().send(
            "PATCH",
            "/v1/calendars/policies",
            &json!({"title": "Policies"}),
        )?;
        cluster.wait_until_linked()?;
        cluster.wait_until_equal()?;
        let offices = cluster.nodes.iter().map(Office::connect).collect::<Result<_, _>>()?;
        Ok(Self { cluster, offices })
    }

    pub(super) fn node(&self, office: usize) -> &Node {
        &self.cluster.nodes[office]
    }

    pub(super) fn working_copy(&self, office: usize, id: PolicyId) -> anyhow::Result<Content> {
        Content::parse(&self.node(office).api().event(&id.uid())?.context("no working copy")?)
    }

    /// Returns once each office is linked to exactly its own side and has that side's entries.
    pub(super) fn divide(&self, sides: &[&[usize]]) -> anyhow::Result<()> {
        self.cluster.divide(sides)?;
        for side in sides {
            for &office in *side {
                eventually(|| {
                    let peers = self.status(office)?["peers"].as_array().map_or(0, Vec::len);
                    ensure!(peers + 1 == side.len(), "{} has {peers} peers", OFFICES[office]);
                    Ok(())
                })?;
            }
            self.wait_until_equal(side)?;
        }
        Ok(())
    }

    pub(super) fn wait_until_equal(&self, side: &[usize]) -> anyhow::Result<()> {
        eventually(|| {
            let mut frontiers = Vec::new();
            for &office in side {
                let mut status = self.status(office)?;
                ensure!(status["merging"].as_u64().unwrap_or(0) == 0, "a merge does not finish");
                frontiers.push(status["frontier"].take());
            }
            ensure!(frontiers.iter().all(|frontier| *frontier == frontiers[0]), "frontiers differ");
            Ok(())
        })
    }

    pub(super) fn check_delivered(&self, office: usize) -> anyhow::Result<()> {
        let deliveries = self.status(office)?["deliveries"].take();
        let is_done = deliveries == json!({"pending": 0, "dead": 0});
        ensure!(is_done, "{} has deliveries {deliveries}", OFFICES[office]);
        Ok(())
    }

    /// Waits for a period in which every node polls its synced calendar but writes nothing there and sends no mail.
    pub(super) fn wait_until_quiet(&self) -> anyhow::Result<()> {
        let sent = || -> Vec<_> {
            let counts = |office: &Office| (office.synced.traffic().writes, office.mailbox.count());
            self.offices.iter().map(counts).collect()
        };
        eventually(|| {
            EVERY_OFFICE.into_iter().try_for_each(|office| self.check_delivered(office))?;
            let before = sent();
            let polls: Vec<_> =
                self.offices.iter().map(|office| office.synced.traffic().polls).collect();
            for (office, polls) in self.offices.iter().zip(polls) {
                eventually(|| {
                    ensure!(
                        office.synced.traffic().polls >= polls + QUIET_POLLS,
                        "polling stopped"
                    );
                    Ok(())
                })?;
            }
            let after = sent();
            ensure!(
                before == after,
                "calendar writes and mails keep growing: {before:?}, {after:?}"
            );
            Ok(())
        })
    }

    fn status(&self, office: usize) -> anyhow::Result<Value> {
        self.node(office).api().get("/v1/status")
    }
}

impl Office {
    fn connect(node: &Node) -> anyhow::Result<Self> {
        let feed = node.api().send("POST", "/v1/feeds", &json!({"calendar": "policies"}))?;
        let office = Self {
            caldav: Dav::of(node, "bob")?.at("/dav/calendars/policies/"),
            feed_path: feed["path"].as_str().context("no feed path")?.to_owned(),
            synced: CalendarServer::start()?,
            mailbox: SmtpSink::start()?,
            working_webhook: WebhookSink::start()?,
            approved_webhook: WebhookSink::start()?,
            effective_webhook: WebhookSink::start()?,
        };
        let subscriptions = [
            ("Synced", office.synced.url(), "--option look_every_s=1"),
            ("Mail", office.mailbox.url(), "--option from=a@example.org --option to=b@example.org"),
            ("Working", office.working_webhook.url(), "--kind webhook"),
            ("Approved", office.approved_webhook.url(), "--kind webhook --approved"),
            ("Effective", office.effective_webhook.url(), "--kind webhook --option effective=true"),
        ];
        for (name, url, options) in subscriptions {
            let mut args = vec!["system", "add", name, &url];
            args.extend(options.split(' '));
            node.call(&args)?;
        }
        Ok(office)
    }
}
