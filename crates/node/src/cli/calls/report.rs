//! `fasti report`: fetches a report from the node in the chosen format.

use std::io::{self, IsTerminal as _, Write as _};

use anyhow::{Context as _, bail};
use clap::ValueEnum as _;
use fasti_api::path_segment;
use fasti_model::command::RecordView;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::args::{AsOf, ReportArgs, ReportFormat};
use crate::cli::calls::office;
use crate::cli::calls::room_zone::Resources;
use crate::cli::client::{Client, parameters, read};
use crate::cli::lines::composed;
use crate::cli::print::{BOLD, clean, pretty, signer, time, warning, warnings};

const DOCUMENTS_NOTE: &str = "Attached documents were not searched.";
const EDITS_NOTE: &str = "Edits of policies are listed whether or not they were adopted.";

pub(crate) fn report(client: &Client, args: &ReportArgs, json: bool) -> anyhow::Result<String> {
    if let Some(person) = &args.person {
        // Earlier releases accept every format, so this is not an error.
        if !matches!(args.format, ReportFormat::Text | ReportFormat::Json) {
            warning("--format is ignored: a report on a person is text, or JSON with --json");
        }
        return about(client, person, args, json || args.format == ReportFormat::Json);
    }
    let format =
        if json && args.format == ReportFormat::Text { ReportFormat::Json } else { args.format };
    let format = format.to_possible_value().context("unknown report format")?;
    match format.get_name() {
        "json" => Ok(pretty(&client.get(&path("json", args))?)),
        binary @ ("bundle" | "receipts") => proof(client, binary, args),
        text => client.text(&path(text, args)),
    }
}

/// The data that this office holds about a person.
#[derive(Deserialize)]
struct PersonRecords {
    records: Vec<RecordView>,
    more: bool,
    /// The user that the name was taken to mean.
    matched: Option<String>,
    /// The offices whose private events were not searched.
    other_offices: Vec<String>,
}

#[derive(Deserialize)]
struct Resource {
    id: String,
    name: String,
    kind: String,
}

/// Fetches the records about a person, and says on standard error which user the name matched.
fn search(client: &Client, person: &str, args: &ReportArgs) -> anyhow::Result<PersonRecords> {
    let mut path = format!("/v1/records?person={}", path_segment(person));
    for (name, day) in [("from", args.from), ("to", args.to)] {
        path.extend(day.map(|day| format!("&{name}={day}")));
    }
    let response = client.search(&path)?;
    let found: PersonRecords = read(&response)?;

    if let Some(user) = &found.matched {
        anstream::eprintln!("Matched: {}", clean(user));
    }
    warnings(&response);
    Ok(found)
}

/// `fasti report --person`
fn about(
    client: &Client,
    person: &str,
    args: &ReportArgs,
    as_json: bool,
) -> anyhow::Result<String> {
    let PersonRecords { records, more, other_offices, .. } = search(client, person, args)?;
    if as_json {
        warning(DOCUMENTS_NOTE);
        return Ok(pretty(
            &json!({ "records": records, "more": more, "other_offices": other_offices }),
        ));
    }

    let mut note = format!("{DOCUMENTS_NOTE}\n");
    let unsearched = clean(&other_offices.join(", "));
    if !unsearched.is_empty() {
        note += &format!(
            "Private events at other offices were not searched. Run this report at: {unsearched}\n"
        );
    }
    if records.is_empty() {
        return Ok(format!("this office has no records about {}\n{note}", clean(person)));
    }

    let offices = office::all(client)?;
    let Resources { resources } = client.fetch("/v1/resources")?;
    let mut out = String::new();
    for mut record in records {
        // `said` is the record's content, as JSON.
        format_booking(&mut record.said, &resources);
        let office = offices.iter().find(|office| office.has_key(&record.office));
        let office = office.map_or_else(|| record.office.to_string(), |office| office.name.clone());
        let by = signer(&office, Some(record.person.as_str()).filter(|name| !name.is_empty()));
        out.push_str(&format!("{BOLD}{}  {}{BOLD:#}\n", time(record.time), clean(&by)));
        out.push_str(&composed(&pretty(&record.said)));
        out.push('\n');
    }
    if more {
        out.push_str("more results follow; request fewer days with --from and --to\n");
    }
    Ok(format!("{out}{EDITS_NOTE}\n{note}"))
}

/// Shows a booking's times in UTC, and its resource by name. A bookable person keeps the ID, because other people are redacted.
fn format_booking(record: &mut Value, resources: &[Resource]) {
    let Some(Value::Array(spans)) = record.get_mut("booked") else { return };
    for value in
        spans.iter_mut().filter_map(Value::as_object_mut).flat_map(|span| span.values_mut())
    {
        if let Some(seconds) = value.as_i64() {
            *value = json!(time(seconds.saturating_mul(1000)));
        }
    }

    let id = record.get("resource").and_then(Value::as_str);
    let mut named = resources.iter().filter(|resource| resource.kind != "person");
    if let Some(resource) = named.find(|resource| Some(resource.id.as_str()) == id) {
        record["resource"] = json!(resource.name);
    }
}

/// Streams a report that can be verified offline to standard output.
fn proof(client: &Client, format: &str, args: &ReportArgs) -> anyhow::Result<String> {
    let mut out = io::stdout().lock();
    if out.is_terminal() {
        bail!(
            "this format is binary; redirect it to a file: fasti report --format {format} > report.fasti"
        );
    }
    let Some(mut stream) = client.stream(&path(format, args))? else {
        // The node is not running. This request fails with the error that says how to start it.
        return client.text("/v1/status");
    };
    io::copy(&mut stream, &mut out).context(
        "the export was interrupted, and the partial bundle is not valid; see the node's log",
    )?;
    out.flush()?;
    Ok(String::new())
}

fn path(format: &str, args: &ReportArgs) -> String {
    let as_of = args.as_of.as_ref().map(AsOf::as_str);
    let [on, from, to] = [args.on, args.from, args.to].map(|day| day.map(|day| day.to_string()));
    let scope = parameters(&[
        ("policy", args.policy.as_deref()),
        ("as_of", as_of),
        ("schedule", args.schedule.then_some("true")),
        ("bom", args.bom.then_some("true")),
        ("on", on.as_deref()),
        ("from", from.as_deref()),
        ("to", to.as_deref()),
    ]);
    format!("/v1/report?format={format}{scope}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_booking_shows_dates_and_names_a_room_but_no_person() {
        let resources = json!([
            { "id": "a1", "name": "Room 1", "kind": "room" },
            { "id": "b2", "name": "Kim Lee", "kind": "person" },
        ]);
        let resources: Vec<Resource> = read(&resources).unwrap();
        for (id, shown) in [("a1", "Room 1"), ("b2", "b2")] {
            let mut record = json!({ "resource": id, "booked": [{ "start": 1_711_929_600, "end": 1_711_933_200 }] });
            format_booking(&mut record, &resources);
            let booked =
                json!([{ "start": "2024-04-01 00:00:00Z", "end": "2024-04-01 01:00:00Z" }]);
            assert_eq!(record, json!({ "resource": shown, "booked": booked }));
        }
    }
}
