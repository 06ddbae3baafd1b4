//! Reads all policies, one page at a time.

use fasti_model::command::DatedPolicy;
use fasti_model::read_plan::PLANNED_POLICIES_MAX;
use serde_json::Value;

use crate::cli::client::Client;
use crate::cli::print::JsonList;

/// Visits each policy without its texts. `query` has the list's other parameters, and may be empty.
pub(super) fn each_line(
    client: &Client,
    query: &str,
    mut visit: impl FnMut(DatedPolicy),
) -> anyhow::Result<()> {
    client.without_texts().each(&path(query), "policies", |dated| {
        visit(dated);
        Ok(())
    })
}

/// Prints the whole policies.
pub(super) fn print_json(client: &Client, query: &str) -> anyhow::Result<()> {
    let mut list = JsonList::new("policies");
    client.each(&path(query), "policies", |policy: Value| Ok(list.add(&format!("{policy:#}"))?))?;
    Ok(list.end()?)
}

/// A page is one of the node's batches.
fn path(query: &str) -> String {
    format!("/v1/policies?limit={PLANNED_POLICIES_MAX}&{query}")
}
