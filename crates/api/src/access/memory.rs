//! The node's memory budget for processing request bodies. A request reserves its share after its body has arrived, so a
//! slow sender holds none of it.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::http::problem::Problem;

/// The budget of imports and batches, in MiB. A request that may need more runs alone.
const LARGE_MIB: u32 = 256;
/// Smaller requests have their own budget, so that they never wait for an import.
const SMALL_MIB: u32 = 96;
/// The largest share of that budget.
const SMALL_SHARE_MIB: u32 = 16;
/// Below the usual timeouts of clients and proxies.
const WAIT_MAX: Duration = Duration::from_secs(45);
const RETRY_AFTER_S: u64 = 5;

pub(crate) struct MemoryBudget {
    small: Arc<Semaphore>,
    large: Arc<Semaphore>,
}

impl Default for MemoryBudget {
    fn default() -> Self {
        let pool = |mebibytes: u32| Arc::new(Semaphore::new(mebibytes as usize));
        Self { small: pool(SMALL_MIB), large: pool(LARGE_MIB) }
    }
}

impl MemoryBudget {
    /// Waits for a share, in order of arrival. Less than 1 MiB is free, because the number of connections bounds it.
    pub(crate) async fn reserve(
        &self,
        bytes: usize,
    ) -> Result<Option<OwnedSemaphorePermit>, Problem> {
        let share = u32::try_from(bytes >> 20).map_or(LARGE_MIB, |share| share.min(LARGE_MIB));
        let pool = match share {
            0 => return Ok(None),
            1..=SMALL_SHARE_MIB => &self.small,
            _ => &self.large,
        };
        let waiting = tokio::time::timeout(WAIT_MAX, Arc::clone(pool).acquire_many_owned(share));
        waiting.await.map(Result::ok).map_err(|_| {
            let detail =
                "the node is busy with other large requests, and changed nothing; try again";
            Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", detail)
                .retry_after(RETRY_AFTER_S)
        })
    }
}
