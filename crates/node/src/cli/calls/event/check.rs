//! `fasti event check`: lists and repairs stored events whose time zone or recurrence rule has no effect.
//!
//! For example, an imported event may name a zone that the importer did not know. `fasti_calendar` diagnoses and repairs one event.
//! This module fetches the events, and writes the repaired ones back.

use std::fmt::Write as _;

use anyhow::bail;
use fasti_base::error::Object;
use fasti_calendar::{Diagnostic, Zone, diagnose, repair};
use fasti_events::participant::Participant;
use fasti_events::scheduling::INVITE;
use fasti_events::status::Status;
use fasti_model::command::Version;
use serde::Serialize;
use serde_json::{Value, json};

use crate::args::CheckArgs;
use crate::cli::client::{Client, Refused};
use crate::cli::print::{self, BOLD, GREEN, clean};
use crate::cli::response::ListedEvent;

/// An event with diagnostics.
#[derive(Serialize)]
struct Checked {
    uid: String,
    title: String,
    problems: Vec<String>,
    /// Whether `--repair` settles all its problems with the given options.
    repairable: bool,
    repaired: bool,
    /// Its time zone after the repair.
    time_zone: Option<String>,
    #[serde(skip)]
    needs_zone: bool,
}

pub(super) fn check(client: &Client, args: &CheckArgs, json: bool) -> anyhow::Result<String> {
    let mut named = Vec::new();
    for uid in &args.uids {
        named.push(client.ask("GET", &super::path(uid), None, None)?);
    }

    let mut found = Vec::new();
    let mut visit = |event: Value, etag: String| -> anyhow::Result<()> {
        let event = event.as_object().filter(|event| Status::of(event) != Status::Canceled);
        if let Some(event) = event {
            found.extend(check_one(client, event, &etag, args)?);
        }
        Ok(())
    };
    if named.is_empty() {
        let visit = |listed: ListedEvent| visit(listed.event, listed.etag);
        super::each(client, None, None, Version::Working, visit)?;
    } else {
        named.into_iter().try_for_each(|(event, etag)| visit(event, etag))?;
    }

    let text = if json { print::pretty(&json!({ "events": found })) } else { describe(&found) };
    let left = found.iter().filter(|event| !event.repaired).count();
    if left == 0 {
        return Ok(text);
    }
    print::out(&text)?;
    bail!("{left} of the events {} attention", if left == 1 { "needs" } else { "need" })
}

/// Diagnoses an event, and stores its repair with `--repair`. `None` if it has no problem.
fn check_one(
    client: &Client,
    event: &Object,
    etag: &str,
    args: &CheckArgs,
) -> anyhow::Result<Option<Checked>> {
    let diagnostics = diagnose(event);
    if diagnostics.is_empty() {
        return Ok(None);
    }
    let zone = args.time_zone.as_ref().and_then(|zone| Zone::iana(zone.as_str()));
    let fixed = repair(event, zone.as_ref());
    let remaining = fixed.as_ref().map_or_else(|| diagnostics.clone(), diagnose);
    let text =
        |event: &Object, name: &str| event.get(name).and_then(Value::as_str).map(str::to_owned);
    let mut checked = Checked {
        uid: text(event, "uid").unwrap_or_default(),
        title: text(event, "title").unwrap_or_default(),
        problems: diagnostics.iter().map(Diagnostic::to_string).collect(),
        repairable: remaining.is_empty(),
        repaired: false,
        time_zone: fixed.as_ref().and_then(|fixed| text(fixed, "timeZone")),
        needs_zone: remaining.iter().any(|found| matches!(found, Diagnostic::UnknownZone(_))),
    };

    if args.repair
        && let Some(fixed) = fixed
    {
        match store(client, &checked.uid, etag, fixed) {
            Ok(()) => checked.repaired = checked.repairable,
            Err(error) if Refused::status_of(&error).is_some_and(|status| status < 500) => {
                checked.problems.push(format!("the repair was refused: {error}"));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(Some(checked))
}

/// A repair moves nothing for the attendees, so it sends no mail and keeps their responses.
fn store(client: &Client, uid: &str, etag: &str, mut event: Object) -> anyhow::Result<()> {
    let is_meeting = !Participant::all(&event).is_empty();
    if is_meeting {
        event.insert(INVITE.into(), json!(false));
    }
    let path = super::path(uid);
    let event = Value::Object(event);
    let (_, etag) = client.ask("PUT", &path, Some(etag), Some(&event))?;
    // The node took the new zone for a new time, and reset the responses.
    if is_meeting {
        client.ask("PUT", &path, Some(&etag), Some(&event))?;
    }
    Ok(())
}

fn describe(found: &[Checked]) -> String {
    if found.is_empty() {
        return "all time zones and recurrence rules are in effect\n".into();
    }
    let mut text = String::new();
    for event in found {
        let uid = clean(&event.uid);
        let title = clean(&event.title);
        let _ = writeln!(text, "{BOLD}{title}{BOLD:#} ({uid})");
        let zone = event
            .time_zone
            .as_ref()
            .map(|zone| format!(", in {}", clean(zone)))
            .unwrap_or_default();
        if event.repaired {
            let _ = writeln!(text, "  {GREEN}repaired{GREEN:#}{zone}");
            continue;
        }
        text.extend(event.problems.iter().map(|problem| format!("  {}\n", clean(problem))));
        let _ = match (event.repairable, event.needs_zone) {
            (true, _) => writeln!(text, "  --repair can fix this{zone}"),
            (false, true) => {
                writeln!(text, "  fix: fasti event check --repair --time-zone ZONE {uid}")
            }
            (false, false) => {
                writeln!(text, "  fix: correct it in a calendar app or with fasti event edit")
            }
        };
    }
    text
}
