//! `fasti login`: creates a link that signs in to the web UI without a password.

use std::io::Write as _;
use std::path::Path;

use serde::Deserialize;
use serde_json::json;

use super::office_zone;
use crate::cli::client::{Client, read};
use crate::cli::print::fact;

pub(crate) fn login(client: &Client, json: bool) -> anyhow::Result<String> {
    Ok(fact("link", &link(client)?, json))
}

/// Prints the web UI's address, a link and the office's time zone, for the user who started `fasti run`.
pub(crate) fn greet(dir: &Path) -> anyhow::Result<()> {
    let client = Client::open(dir)?;
    let link = link(&client)?;
    let minutes = LINK_TTL_MINUTES;
    let page = client.address();
    writeln!(
        anstream::stdout(),
        "Web UI: {page}/\nLog in: {link}\n        (valid once, for {minutes} minutes; run fasti login for a new link)"
    )?;
    let zone = office_zone::find(&client);
    let zone = zone.as_ref().map_or("none; set one with --time-zone", |zone| zone.as_str());
    writeln!(anstream::stdout(), "Time zone: {zone}")?;
    Ok(())
}

const LINK_TTL_MINUTES: u64 = fasti_api::LINK_TTL.as_secs() / 60;

#[derive(Deserialize)]
struct SignInLink {
    path: String,
}

fn link(client: &Client) -> anyhow::Result<String> {
    let SignInLink { path } = read(&client.post("/v1/session/link", &json!({}))?)?;
    Ok(format!("{}{path}", client.address()))
}
