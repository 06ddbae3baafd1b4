//! Resources, such as rooms, with the time zones of the offices that own them.
//!
//! `fasti resource` lists them. `fasti booking` needs the zone, because an all-day booking covers the day where the room is.

use fasti_model::command::OwnerView;
use fasti_replication::bodies::resource::Terms;
use serde::Deserialize;

use crate::args::Zone;
use crate::cli::client::Client;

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
    /// Whether this office owns it.
    pub(super) local: bool,
    /// Absent if its office has announced none.
    pub(super) time_zone: Option<String>,
}

pub(super) fn all(client: &Client) -> anyhow::Result<Vec<Resource>> {
    let Resources { resources } = client.fetch("/v1/resources")?;
    Ok(resources)
}

/// The time zone of the resource with this name or ID.
pub(super) fn find(client: &Client, name: &str) -> anyhow::Result<Option<Zone>> {
    let mut resources = all(client)?.into_iter();
    let found = resources.find(|resource| resource.name == name || resource.id == name);
    Ok(found.and_then(|resource| resource.time_zone?.parse().ok()))
}
