//! Resources, such as rooms, with the time zones of the offices that own them.
//!
//! `fasti resource` lists them. `fasti booking` needs the zone, because an all-day booking covers the day where the room is.

use anyhow::Context as _;
use fasti_model::command::OwnerView;
use fasti_replication::bodies::resource::Terms;
use serde::Deserialize;

use crate::args::Zone;
use crate::cli::client::Client;
use crate::cli::print::clean;

/// `GET /v1/resources`
#[derive(Deserialize)]
pub(super) struct Resources<T = Resource> {
    pub(super) resources: Vec<T>,
}

#[derive(Deserialize)]
pub(super) struct Resource {
    pub(super) id: String,
    pub(super) name: String,
    pub(super) kind: String,
    pub(super) terms: Terms,
    /// The address under which calendar apps invite it.
    pub(super) address: String,
    pub(super) owner: OwnerView,
    #[serde(default)]
    pub(super) retired: bool,
    /// Whether this office owns it.
    pub(super) local: bool,
    /// Absent if its office has announced none.
    pub(super) time_zone: Option<String>,
}

pub(super) fn all(client: &Client) -> anyhow::Result<Vec<Resource>> {
    let Resources { resources } = client.fetch("/v1/resources")?;
    Ok(resources)
}

/// The time zone in which the resource with this name or ID has its days.
pub(super) fn require(client: &Client, name: &str) -> anyhow::Result<Zone> {
    let resources = all(client)?;
    let is_named = |resource: &&Resource| resource.name == name || resource.id == name;
    // The node refuses an unknown name, whatever the zone.
    let Some(resource) = resources.iter().find(is_named) else { return Ok(Zone::or_here(None)) };

    let zone = resource.time_zone.as_ref().and_then(|zone| zone.parse().ok());
    zone.with_context(|| {
        format!(
            "{}'s office has no time zone, so its day has no definite hours; \
             add --time-zone, or set that office's with `fasti run --time-zone`",
            clean(&resource.name)
        )
    })
}
