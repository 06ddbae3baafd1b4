//! `fasti undo`: reverts the edits that one user or system made at this office in a period.

use fasti_model::command::UndoOutcome;
use serde::Deserialize;
use serde_json::json;

use super::office_zone;
use crate::args::UndoArgs;
use crate::cli::client::{Client, read};
use crate::cli::print::{Cell, RED, cell, effects, pretty, signer, styled, table, warnings};

#[derive(Deserialize)]
struct Undone {
    events: Vec<UndoOutcome>,
    /// If there was nothing to undo here: the other offices at which the person edited.
    #[serde(default)]
    other_offices: Vec<String>,
}

pub(crate) fn undo(client: &Client, args: &UndoArgs, json: bool) -> anyhow::Result<String> {
    let zone = office_zone::choose(client, None);
    let footer =
        if args.since.has_offset() { String::new() } else { office_zone::period_line(&zone) };
    let zone = zone.rules();
    let until = args.until.as_ref().map(|until| until.end(&zone)).transpose()?;
    let body = json!({
        "person": args.person.clone().unwrap_or_default(),
        "since": args.since.start(&zone)?.to_string(),
        "until": until.map(|until| until.to_string()),
        "preview": args.preview,
    });
    let response = client.post("/v1/undo", &args.reason.added_to(body))?;
    if json {
        return Ok(pretty(&response));
    }

    warnings(&response);
    let Undone { events, other_offices } = read(&response)?;
    if events.is_empty() {
        let is_elsewhere = args.person.is_some() && !other_offices.is_empty();
        anyhow::ensure!(
            !is_elsewhere,
            "nothing was undone, because the edits were made at another office"
        );
        return Ok(format!("nothing to undo at this office\n{footer}"));
    }
    let mut rows = Vec::new();
    for outcome in &events {
        let event = &outcome.event;
        let results = results(outcome, args.preview).into_iter();
        rows.extend(results.map(|result| [cell(&event.uid), cell(&event.title), result]));
    }
    Ok(table(["EVENT", "TITLE", "RESULT"], rows) + &effects(&response)? + &footer)
}

/// The changes to one event that were undone, and then those that were not.
fn results(UndoOutcome { event, effect }: &UndoOutcome, is_preview: bool) -> Vec<Cell> {
    let would = if is_preview { "would be " } else { "" };
    let mut results = Vec::new();
    // Undoing an event's creation cancels it.
    if event.made {
        results.push(cell(format!("{would}canceled")));
    } else if !event.fields.is_empty() {
        results.push(cell(format!("{would}reverted: {}", event.fields.join(", "))));
    }
    if let Some(effect) = effect {
        results.push(cell(format!("{would}undone: {effect}")));
    } else if event.withdrawn {
        results.push(cell(format!("{would}undone: a proposal or decision")));
    }

    if let Some(problem) = &event.problem {
        results.push(styled(format!("not reverted: {problem}"), RED));
    }
    for kept in &event.kept {
        let by = signer(&kept.by.name, kept.by.person.as_deref());
        results.push(cell(format!("kept: {}, which {by} changed later", kept.field)));
    }
    results
}
