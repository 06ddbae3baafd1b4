//! `fasti event export`: writes events as iCalendar or as an Automerge document.

use std::io::{IsTerminal as _, Write as _};

use anyhow::{Context as _, bail};
use fasti_calendar::ical;
use fasti_core::command::Object;
use serde_json::{Value, json};

use super::automerge;
use crate::args::{ExportArgs, ExportFormat};
use crate::cli::calls::{calendar, conflicts};
use crate::cli::client::Client;
use crate::cli::print;

pub(crate) fn export(client: &Client, args: &ExportArgs, json: bool) -> anyhow::Result<String> {
    let is_wanted = calendar::selector(client, args.calendar.as_deref())?;
    let path = format!("/v1/events?limit={}&export=true", super::PAGE);
    let all = client.all::<Value>(&path, "events")?.into_iter();
    let events: Vec<Object> = all
        .filter_map(|mut view| match view["event"].take() {
            Value::Object(event) if is_wanted(event.get("fasti:calendar")) => Some(event),
            _ => None,
        })
        .collect();
    let bytes = match args.format {
        ExportFormat::Ics => ical::write(&events).into_bytes(),
        ExportFormat::Automerge => automerge::document(&events, &conflicts::all(client)?)?,
    };
    let Some(file) = &args.output else {
        if std::io::stdout().is_terminal() {
            if args.format == ExportFormat::Automerge {
                bail!("an Automerge document is binary; choose a file with --output FILE");
            }
            return Ok(print::clean_lines(&String::from_utf8_lossy(&bytes)));
        }
        std::io::stdout().write_all(&bytes)?;
        return Ok(String::new());
    };
    std::fs::write(file, &bytes).with_context(|| format!("cannot write {}", file.display()))?;
    let (count, file) = (events.len(), file.display().to_string());
    Ok(match json {
        true => print::pretty(&json!({ "exported": count, "file": file })),
        false => format!("{count} event{} exported to {file}\n", if count == 1 { "" } else { "s" }),
    })
}
