//! The office's time zone, which can differ from that of the command line's user.

use serde::Deserialize;

use crate::args::Zone;
use crate::cli::client::Client;
use crate::cli::print::warning;

/// `GET /v1/status`
#[derive(Deserialize)]
struct Status {
    /// `None` if the machine's zone has no IANA name.
    time_zone: Option<String>,
}

/// `None` if the node does not say, or the token may not ask.
pub(super) fn find(client: &Client) -> Option<Zone> {
    client.fetch::<Status>("/v1/status").ok()?.time_zone?.parse().ok()
}

/// Warns if the office's clocks differ from this machine's, in whose zone a command has written a time. `option` names a zone.
pub(super) fn warn_if_different(client: &Client, option: &str) {
    let here = Zone::or_here(None);
    if let Some(office) = find(client).filter(|office| !office.agrees_with(&here)) {
        warning(&format!(
            "the time was read in this machine's zone, {}; for the office's, use {option}{}",
            here.as_str(),
            office.as_str()
        ));
    }
}
