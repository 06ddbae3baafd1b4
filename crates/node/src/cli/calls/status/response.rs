//! The response of `GET /v1/status`.

use fasti_api::Backups;
use fasti_model::command::StatusView;
use serde::Deserialize;
use serde_json::{Value, json};

use super::automerge::AutomergeStatus;
use crate::cli::calls::documents::DocumentStatus;
use crate::cli::calls::system::health::Systems;
use crate::cli::client::read;

pub(super) struct Status {
    /// The facts that the node's core knows. Its `systems` are empty: see the next field.
    pub(super) node: StatusView,
    pub(super) systems: Systems,
    pub(super) services: Services,
}

/// The members that the API adds to the core's.
#[derive(Deserialize)]
pub(super) struct Services {
    /// Why the other offices refuse this node.
    pub(super) not_admitted: Option<String>,
    /// Why the readiness probe fails.
    pub(super) not_ready: Option<String>,
    /// Whether the node was restored, and has yet to sync with another office.
    pub(super) catching_up: bool,
    /// The backups that the node takes on a schedule.
    pub(super) backups: Option<Backups>,
    /// Absent if the disk cannot be read.
    #[serde(default)]
    pub(super) documents: DocumentStatus,
    /// The network's Automerge document, unless it is disabled.
    pub(super) automerge: Option<AutomergeStatus>,
}

impl Status {
    pub(super) fn read(response: &Value) -> anyhow::Result<Self> {
        // `StatusView` would refuse a system whose state only a later release knows.
        let mut summary = response.clone();
        if let Some(systems) = summary.get_mut("systems") {
            *systems = json!([]);
        }
        Ok(Self { node: read(&summary)?, systems: read(response)?, services: read(response)? })
    }
}
