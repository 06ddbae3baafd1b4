//! Delays writes by users and named tokens until a restored node knows which of them were revoked after its backup.
//!
//! For example, Monday's backup still has a token that was revoked on Tuesday. The node learns that from its peers' logs, and a
//! background task then removes the token. A node that reaches no peer cannot find that out, and lets its office work.

use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::http::Method;
use fasti_base::error::CommandError;
use fasti_model::command::CheckAccess;
use tokio::time::{Instant, sleep};

use crate::state::{AppState, ServerState};

/// The time after the start in which a reachable peer is expected to connect.
const CONNECT_TIME: Duration = Duration::from_secs(5);
/// A request fails after this time, before its client gives up.
const WAIT_MAX: Duration = Duration::from_secs(8);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Whether the node may still be catching up. Read this before checking a credential, which can be revoked right after.
pub(crate) fn may_have_revoked_access(server: &ServerState) -> bool {
    server.is_catching_up.load(Ordering::Acquire)
}

pub(super) fn is_write(method: &Method) -> bool {
    !method.is_safe() && !["PROPFIND", "REPORT"].contains(&method.as_str())
}

/// Waits until the node has caught up, or is known to be alone. The caller must then check its credential again.
pub(crate) async fn wait(server: &ServerState) -> Result<(), CommandError> {
    let node = AppState::of_node(server.clone()).handle;
    let deadline = Instant::now() + WAIT_MAX;

    while Instant::now() < deadline {
        let status = node.ask(CheckAccess).await?;
        let is_alone = !status.has_peer && server.started.elapsed() >= CONNECT_TIME;
        let knows_all_it_can = !status.is_catching_up || is_alone;
        // `revoked` lists the revoked credentials that the background task has yet to remove.
        if knows_all_it_can && status.revoked.is_empty() {
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(CommandError::Unavailable(
        "this node was restored, and is still checking for revoked credentials; retry later".into(),
    ))
}
