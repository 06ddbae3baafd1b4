//! The links between offices, as far as this node knows them.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_model::command::{Links, OfficeLinks};
use schemars::JsonSchema;
use serde::Serialize;

use crate::http::problem::Problem;
use crate::state::AppState;

/// The links that this node knows of.
#[derive(Serialize, JsonSchema)]
pub(super) struct Topology {
    /// The links of this office, and then those that its peers report. Links between two other offices are unknown.
    links: Vec<OfficeLinks>,
    /// The last dial error of each office that has not connected since, by public key.
    #[schemars(with = "BTreeMap<String, String>")]
    dial_errors: BTreeMap<OfficeId, String>,
}

pub(super) async fn read(app: &AppState) -> Result<Topology, Problem> {
    let links = app.handle.ask(Links).await?;
    Ok(Topology { links, dial_errors: app.handle.services().health.dial_errors() })
}
