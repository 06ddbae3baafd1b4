//! `fasti undo`

use fasti_core::command::UndoOutcome;
use jiff::tz::TimeZone;
use serde_json::json;

use crate::args::UndoArgs;
use crate::cli::client::{Client, read};
use crate::cli::print::{RED, cell, effects, pretty, signer, styled, table, warnings};

pub(crate) fn undo(client: &Client, args: &UndoArgs, json: bool) -> anyhow::Result<String> {
    let zone = TimeZone::system();
    let until = args.until.as_ref().map(|it| it.end(&zone)).transpose()?;
    let asked = json!({
        "person": args.person.clone().unwrap_or_default(),
        "since": args.since.start(&zone)?.to_string(),
        "until": until.map(|it| it.to_string()),
        "preview": args.preview,
    });
    let answer = client.post("/v1/undo", &args.reason.added_to(asked))?;
    if json {
        return Ok(pretty(&answer));
    }
    warnings(&answer);
    let events: Vec<UndoOutcome> = read(&answer["events"])?;
    if events.is_empty() {
        let is_elsewhere = args.person.is_some() && answer["other_offices"].is_array();
        anyhow::ensure!(
            !is_elsewhere,
            "nothing was undone, because the edits were made at another office"
        );
        return Ok("nothing to undo at this office\n".into());
    }
    let rows = events.iter().flat_map(|UndoOutcome { event, effect }| {
        let mut done: Vec<String> = Vec::new();
        if event.made {
            done.push("canceled".into());
        } else if !event.fields.is_empty() {
            done.push(format!("reverted: {}", event.fields.join(", ")));
        }
        if event.withdrawn || effect.is_some() {
            let effect = effect.as_ref().map(|effect| format!("undone: {effect}"));
            done.push(effect.unwrap_or_else(|| "undone: a proposal or decision".into()));
        }
        let would = if args.preview { "would be " } else { "" };
        let mut undone: Vec<_> = done.iter().map(|it| cell(format!("{would}{it}"))).collect();
        undone.extend(
            event.problem.iter().map(|problem| styled(format!("not reverted: {problem}"), RED)),
        );
        let kept = event.kept.iter().map(|it| {
            let by = signer(&it.by.name, it.by.person.as_deref());
            cell(format!("kept: {}, which {by} changed later", it.field))
        });
        undone.into_iter().chain(kept).map(|what| [cell(&event.uid), cell(&event.title), what])
    });
    Ok(table(["EVENT", "TITLE", "RESULT"], rows.collect()) + &effects(&answer)?)
}
