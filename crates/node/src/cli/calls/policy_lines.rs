//! Reads all policies for the commands that show at most a line of each.

use fasti_model::command::DatedPolicy;

use crate::cli::client::Client;

/// The number of policies in one request.
const PAGE: usize = 500;

/// Visits each policy without its texts. `query` has the list's other parameters, and may be empty.
pub(super) fn each_line(
    client: &Client,
    query: &str,
    mut visit: impl FnMut(DatedPolicy),
) -> anyhow::Result<()> {
    client.without_texts().each(
        &format!("/v1/policies?limit={PAGE}&{query}"),
        "policies",
        |dated| {
            visit(dated);
            Ok(())
        },
    )
}
