//! The rows of `fasti status` about the network's Automerge document.

use std::time::Duration;

use serde::Deserialize;
use serde_json::Value;

use super::Fact;
use crate::cli::client::{Client, read};
use crate::cli::print::{YELLOW, cell, styled};

/// The state in which the heads do not reflect the newest entries yet.
const UPDATING: &str = "updating";
const RETRIES_MAX: u32 = 10;
const RETRY_PAUSE: Duration = Duration::from_millis(100);

#[derive(Deserialize)]
pub(super) struct AutomergeStatus {
    state: String,
    document: Option<String>,
    heads: Vec<String>,
    reason: Option<String>,
}

#[derive(Deserialize)]
struct Response {
    automerge: Option<AutomergeStatus>,
}

/// Gets the node's status. Users compare its heads with another office's, so this waits briefly for the newest ones.
pub(super) fn current_status(client: &Client) -> anyhow::Result<Value> {
    let mut response = client.get("/v1/status")?;
    for _ in 0..RETRIES_MAX {
        let Response { automerge } = read(&response)?;
        if automerge.is_none_or(|document| document.state != UPDATING) {
            break;
        }
        std::thread::sleep(RETRY_PAUSE);
        response = client.get("/v1/status")?;
    }
    Ok(response)
}

impl AutomergeStatus {
    pub(super) fn facts(&self) -> Vec<Fact> {
        let mut facts = Vec::new();
        if !self.heads.is_empty() {
            let note = if self.state == UPDATING { " (updating)" } else { "" };
            facts.push(("heads", cell(self.heads.join(" ") + note)));
        }
        if let Some(url) = &self.document {
            facts.push(("document", cell(url.clone())));
        }
        if let Some(reason) = &self.reason {
            let state = self.state.replace('_', " ");
            facts.push(("automerge", styled(format!("{state}: {reason}"), YELLOW)));
        }
        facts
    }
}
