//! Finds the policies that each external system lacks, and gets only through a replay.
//!
//! With default settings, no system can lack any. Otherwise it takes a scan of all policies, and the web UI asks every second. So
//! a large network's result is reused for a while.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::command::{CheckReadiness, MayNeedReplay, MissingSystem};
use schemars::JsonSchema;
use serde::Serialize;
use tokio::sync::Mutex;

use crate::client::Client;
use crate::doctor::condition::Gap;

/// The number of policies in one engine command. Writes run in between.
const BATCH: usize = 64;
/// With more policies than this, a result is reused.
const ALWAYS_SCANNED_MAX: usize = 256;
/// A result is reused for this many times the duration of its scan.
const REST_FACTOR: u32 = 10;
/// The maximum number of policies that are named for one system.
const NAMED_MAX: usize = 10;

/// A policy that a system lacks.
#[derive(Clone, Serialize, JsonSchema)]
pub(crate) struct MissingPolicy {
    /// The policy ID.
    policy: String,
    /// The event to replay: the policy, its meeting or a deadline.
    uid: String,
}

/// The policies that one system lacks.
#[derive(Clone, Default)]
pub(crate) struct Lack {
    pub(crate) gap: Gap,
    pub(crate) count: u64,
    pub(crate) examples: Vec<MissingPolicy>,
}

/// By each system's office and name.
pub(crate) type Lacks = BTreeMap<(OfficeId, String), Lack>;

/// The last scan's result.
#[derive(Default)]
pub(crate) struct MissingPolicies(Mutex<Option<Scan>>);

struct Scan {
    lacks: Arc<Lacks>,
    expires: Instant,
}

impl MissingPolicies {
    /// The result is the same for every user, because no system is sent a draft.
    pub(crate) async fn read(&self, client: &Client) -> Result<Arc<Lacks>, CommandError> {
        if !client.ask(MayNeedReplay {}).await? {
            return Ok(Arc::default());
        }

        // Concurrent requests wait for one scan.
        let mut last = self.0.lock().await;
        if let Some(scan) = last.as_ref().filter(|scan| Instant::now() < scan.expires) {
            return Ok(Arc::clone(&scan.lacks));
        }

        let started = Instant::now();
        let ids = client.read(|reader| Ok::<_, CommandError>(reader.policy_ids()?)).await?;
        let ids: Vec<String> = ids.into_iter().collect();
        let lacks = Arc::new(find_lacks(client, &ids).await?);

        let expires = Instant::now() + started.elapsed() * REST_FACTOR;
        let is_large = ids.len() > ALWAYS_SCANNED_MAX;
        *last = is_large.then(|| Scan { lacks: Arc::clone(&lacks), expires });
        Ok(lacks)
    }
}

async fn find_lacks(client: &Client, ids: &[String]) -> Result<Lacks, CommandError> {
    let mut lacks = Lacks::new();
    for batch in ids.chunks(BATCH) {
        let uids = batch.iter().map(|id| fasti_policy::uid(id)).collect();
        let states = client.ask(CheckReadiness { uids }).await?;

        for (id, readiness) in batch.iter().zip(states) {
            for missing in &readiness.missing {
                // A system needs no ended policy, unless it has a copy that may lack the end.
                let has_copy = missing.outdated.is_some();
                if readiness.has_ended && !has_copy {
                    continue;
                }
                lacks.entry((missing.office, missing.system.clone())).or_default().add(id, missing);
            }
        }
    }
    Ok(lacks)
}

impl Lack {
    fn add(&mut self, id: &str, missing: &MissingSystem) {
        self.gap = self.gap.max(if missing.certain { Gap::Certain } else { Gap::Possible });
        self.count += 1;
        if self.examples.len() < NAMED_MAX {
            let uid = missing.outdated.clone().unwrap_or_else(|| fasti_policy::uid(id));
            self.examples.push(MissingPolicy { policy: id.to_owned(), uid });
        }
    }
}
