//! `fasti event export`: writes events as iCalendar or as an Automerge document.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, IsTerminal as _, Write as _};
use std::path::Path;

use anyhow::Context as _;
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

use super::automerge;
use super::spool::{Pieces, Spool};
use crate::args::{ExportArgs, ExportFormat};
use crate::cli::calls::member::counted;
use crate::cli::calls::{calendar, conflicts};
use crate::cli::client::{Client, parameters};
use crate::cli::response::ListedEvent;
use crate::cli::{file_format, lines, print, streams};

pub(crate) fn export(client: &Client, args: &ExportArgs, json: bool) -> anyhow::Result<String> {
    if let Some(file) = &args.output {
        let (extension, advice) = match args.format {
            ExportFormat::Ics => ("ics", ". The only other format is --format automerge"),
            ExportFormat::Automerge => ("automerge", ". The only other format is --format ics"),
        };
        file_format::check(file, extension, advice)?;
    }
    let Selected { events, private, omitted, reviewed } = select(client, args)?;
    let count = events.count;

    let pieces: Pieces = match args.format {
        ExportFormat::Ics => events.into_icalendar()?,
        ExportFormat::Automerge => {
            let mut conflicts = conflicts::all(client)?;
            if !args.working_copies {
                // A conflict's values are those of the working copy.
                conflicts.retain(|conflict| !reviewed.contains(&conflict.uid));
            }
            let document = automerge::document(&events.into_objects()?, &conflicts)?;
            Box::new(std::iter::once(Ok(document)))
        }
    };

    let Some(file) = args.output.as_ref().filter(|file| !streams::is_standard(file)) else {
        // Scripts may take any text on standard error for a problem.
        if omitted > 0 && std::io::stderr().is_terminal() {
            eprint!("{}", omission(omitted));
        }
        let is_shown = args.format == ExportFormat::Ics && std::io::stdout().is_terminal();
        for piece in pieces {
            if is_shown {
                print::out(&lines::composed(&String::from_utf8_lossy(&piece?)))?;
            } else {
                streams::write_binary("an Automerge document", piece?.as_slice())?;
            }
        }
        return Ok(String::new());
    };
    save(file, pieces).with_context(|| format!("cannot write {}", file.display()))?;
    let file = file.display().to_string();
    if json {
        let facts = json!({ "exported": count, "private": private, "omitted_private": omitted, "file": file });
        return Ok(print::pretty(&facts));
    }
    let exported = counted(count, "event", "events");
    Ok(format!("{exported} exported to {file}\n{}", omission(omitted)))
}

fn save(path: &Path, pieces: Pieces) -> io::Result<()> {
    let mut file = File::create(path)?;
    for piece in pieces {
        file.write_all(&piece?)?;
    }
    Ok(())
}

/// The line about the private events that an export leaves out. Empty if there are none.
fn omission(count: u64) -> String {
    if count == 0 {
        return String::new();
    }
    let events = counted(count, "private event", "private events");
    format!("{events} left out; to export them too, add --include-private\n")
}

/// The events for an export.
#[derive(Default)]
struct Selected {
    events: Spool,
    /// The number of private and confidential ones.
    private: u64,
    /// The number of private and confidential events that are left out.
    omitted: u64,
    /// The UIDs of those that await a decision or have had one.
    reviewed: BTreeSet<String>,
}

#[derive(Deserialize)]
struct Page {
    events: Vec<ListedEvent<Box<RawValue>>>,
    /// The UIDs of the private and confidential ones.
    #[serde(default)]
    private: BTreeSet<String>,
    /// The number of those that it leaves out, by calendar.
    #[serde(default)]
    omitted_private: BTreeMap<String, u64>,
    next: Option<String>,
}

fn select(client: &Client, args: &ExportArgs) -> anyhow::Result<Selected> {
    let calendar = calendar::id_of(client, args.calendar.as_deref())?;
    let version = print::word(super::version(args.working_copies));
    let mut selected = Selected::default();
    let mut next = Some(String::new());
    while let Some(after) = next {
        let query = parameters(&[
            ("omit_private", Some(if args.include_private { "false" } else { "true" })),
            ("version", Some(version.as_str())),
            ("calendar", calendar.as_deref()),
            ("after", Some(after.as_str()).filter(|uid| !uid.is_empty())),
        ]);
        let page: Page =
            client.fetch(&format!("/v1/events?limit={}&export=true{query}", super::PAGE))?;

        selected.omitted += page.omitted_private.values().sum::<u64>();
        for listed in page.events {
            let is_reviewed = listed.is_reviewed();
            let is_object = listed.event.get().starts_with('{');
            if !is_object {
                continue;
            }
            selected.private += u64::from(page.private.contains(&listed.uid));
            if is_reviewed {
                selected.reviewed.insert(listed.uid);
            }
            selected.events.push(&listed.event).context("cannot write a temporary file")?;
        }
        next = page.next;
    }
    Ok(selected)
}
