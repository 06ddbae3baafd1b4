//! The metric of overdue policies. Counting reads every policy, so it runs in the background and scrapes share the result.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fasti_base::error::CommandError;
use fasti_model::command::{
    AsOf, PolicyRange, PolicySettings, ReadScope, ReportDetail, StatusView,
};
use fasti_policy::DutyState;
use fasti_reports::planned;
use tokio::sync::Mutex;

use crate::{Client, Metric};

/// The pause after a count, as a multiple of its duration. Counting thus takes at most 1% of a thread.
const PAUSE_FACTOR: u32 = 100;
/// Keeps one slow count from freezing the metric.
const PAUSE_MAX: Duration = Duration::from_secs(15 * 60);
/// How long a scrape waits for a count that it started.
const WAIT: Duration = Duration::from_millis(500);

/// The number of overdue policies at each office.
#[derive(Default)]
pub(crate) struct OverdueCounts {
    /// By office name. Empty until the first count ends.
    counts: Arc<Mutex<BTreeMap<String, u32>>>,
    /// Locked during a count.
    last: Arc<Mutex<Option<LastCount>>>,
}

struct LastCount {
    inputs: Inputs,
    pause_ends: Instant,
}

/// The facts that determine the result of a count.
#[derive(PartialEq)]
struct Inputs {
    /// A summary of the log's entries.
    frontier: String,
    /// The network's day.
    today: String,
}

impl OverdueCounts {
    pub(crate) async fn metrics(&self, client: &Client, status: &StatusView) -> Vec<Metric> {
        self.refresh(client, status).await;
        let help = "Policies for which an office's sign-off is overdue.";
        let metric = |(office, count): (&String, &u32)| Metric {
            labels: vec![("office", office.clone())],
            ..Metric::gauge("fasti_policies_overdue", help, f64::from(*count))
        };
        self.counts.lock().await.iter().map(metric).collect()
    }

    /// Starts a count, unless one is running, its result would be the same, or the pause after the last has not ended.
    async fn refresh(&self, client: &Client, status: &StatusView) {
        let Ok(mut last) = Arc::clone(&self.last).try_lock_owned() else { return };
        let Ok(settings) = client.ask(PolicySettings {}).await else { return };
        let inputs = Inputs { frontier: status.frontier.to_string(), today: settings.today };
        let started = Instant::now();
        if last.as_ref().is_some_and(|last| last.inputs == inputs || started < last.pause_ends) {
            return;
        }

        let zeros = status.members.iter().map(|member| (member.name.clone(), 0)).collect();
        let client = client.clone();
        let shared = Arc::clone(&self.counts);
        let task = tokio::spawn(async move {
            match count(&client, zeros).await {
                Ok(counts) => {
                    *shared.lock().await = counts;
                    let pause = (started.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
                    *last = Some(LastCount { inputs, pause_ends: Instant::now() + pause });
                }
                Err(error) => tracing::warn!(%error, "cannot count overdue policies"),
            }
        });
        // The task continues after a timeout.
        let _ = tokio::time::timeout(WAIT, task).await;
    }
}

/// Adds each office's overdue policies to `counts`, from the batches of the overview.
async fn count(
    client: &Client,
    mut counts: BTreeMap<String, u32>,
) -> Result<BTreeMap<String, u32>, CommandError> {
    let mut next = Some(String::new());
    while let Some(after) = next {
        let range = PolicyRange { after, limit: usize::MAX, ..PolicyRange::default() };
        let reading = client.read_planned(ReadScope::Range(range), |plan, disk| {
            planned::dated_report(plan, disk, AsOf::Now, None, ReportDetail::Overview)
        });
        let batch = reading.await?;

        for office in batch.compliance.into_iter().flatten().flat_map(|policy| policy.offices) {
            if office.duties.iter().any(|duty| duty.state == DutyState::Overdue) {
                *counts.entry(office.name).or_default() += 1;
            }
        }
        next = batch.report.next;
    }
    Ok(counts)
}
