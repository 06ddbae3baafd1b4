//! `fasti calendar list`, and the `--calendar` option of other commands, which takes a calendar's ID or title.

use fasti_base::error::Object;
use fasti_state::rules::names::CalendarNames;
use serde::Deserialize;
use serde_json::json;

use crate::cli::client::Client;
use crate::cli::print::{cell, plain, pretty, table, warning};

pub(crate) fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let names = names(client)?;
    let rows = names.iter().map(|(id, title, privacy)| [id, title, privacy.as_str()]);
    if json {
        let rows = rows
            .map(|[id, title, privacy]| json!({ "id": id, "title": title, "privacy": privacy }));
        return Ok(pretty(&json!({ "calendars": Vec::from_iter(rows) })));
    }
    Ok(table(["ID", "TITLE", "PRIVACY"], rows.map(|row| row.map(cell)).collect()))
}

/// The ID for a `--calendar` argument. Warns unless it names exactly one calendar, and takes an unknown name as an ID.
pub(crate) fn id_of(client: &Client, name: Option<&str>) -> anyhow::Result<Option<String>> {
    let Some(name) = name else { return Ok(None) };
    let names = names(client)?;
    if let Some(namesake) = names.namesake_warning(name) {
        warning(&namesake.text);
    }

    let found = names.find(name).inspect_err(|error| warning(&error.to_string()));
    Ok(Some(found.unwrap_or(name).to_owned()))
}

#[derive(Deserialize)]
struct Calendars {
    calendars: Vec<Object>,
}

fn names(client: &Client) -> anyhow::Result<CalendarNames> {
    let Calendars { calendars } = client.fetch("/v1/calendars")?;
    let by_id = calendars.into_iter().filter_map(|about| Some((plain(about.get("id")?), about)));
    Ok(CalendarNames::new(by_id.collect()))
}
