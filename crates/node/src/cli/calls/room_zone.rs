//! Resources with the time zones of their offices.

use fasti_core::command::ResourceView;
use serde::Deserialize;

use crate::args::Zone;
use crate::cli::client::{Client, read};

#[derive(Deserialize)]
pub(super) struct Resource {
    #[serde(flatten)]
    pub(super) view: ResourceView,
    /// Absent if its office has announced none.
    pub(super) time_zone: Option<String>,
}

/// The time zone of the resource with this name or ID.
pub(super) fn find(client: &Client, name: &str) -> anyhow::Result<Option<Zone>> {
    let all: Vec<Resource> = read(&client.get("/v1/resources")?["resources"])?;
    let found = all
        .into_iter()
        .find(|Resource { view, .. }| view.description.name == name || view.id.to_string() == name);
    Ok(found.and_then(|resource| resource.time_zone?.parse().ok()))
}
