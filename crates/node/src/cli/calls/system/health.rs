//! The state of an external system and of its queue of deliveries, for `fasti subscription` and `fasti status`.
//!
//! A delivery counts as pending until it is confirmed or dead.

use fasti_base::ids::OfficeId;
use fasti_replication::notice::systems::SystemState;
use jiff::Timestamp;
use serde::Deserialize;

use crate::cli::print::{Cell, GREEN, PLAIN, RED, YELLOW, ago, styled, word};
use crate::cli::response::Open;

/// The external systems of all offices, in `GET /v1/status`.
#[derive(Deserialize)]
pub(crate) struct Systems {
    pub(crate) systems: Vec<System>,
}

/// An external system, as its office last reported it.
#[derive(Deserialize)]
pub(crate) struct System {
    office: OfficeId,
    pub(crate) office_name: String,
    pub(crate) name: String,
    pub(crate) kind: String,
    pub(crate) state: Open<SystemState>,
    pub(crate) pending: u64,
    pub(crate) dead: u64,
    pub(crate) unconfirmed_since: Option<i64>,
}

impl Systems {
    /// Describes the queue of an office's system, if it has dead deliveries.
    pub(crate) fn dead_counts(&self, office: OfficeId, name: &str) -> Option<String> {
        let is_it = |system: &&System| system.office == office && system.name == name;
        let System { dead, pending, .. } = self.systems.iter().find(is_it)?;
        (*dead > 0).then(|| format!("system has {dead} dead, {pending} pending"))
    }
}

pub(crate) fn state(state: &Open<SystemState>) -> Cell {
    let style = match state.known() {
        Some(SystemState::Active) => GREEN,
        Some(SystemState::Failing | SystemState::Gone) => RED,
        Some(SystemState::Paused) | None => YELLOW,
    };
    styled(word(state), style)
}

/// A number of dead deliveries.
pub(crate) fn dead(count: u64) -> Cell {
    styled(count.to_string(), if count > 0 { RED } else { PLAIN })
}

/// How long ago a time was. Empty without a time.
pub(crate) fn since(milliseconds: Option<i64>) -> String {
    milliseconds.map(|time| ago(time, Timestamp::now())).unwrap_or_default()
}
