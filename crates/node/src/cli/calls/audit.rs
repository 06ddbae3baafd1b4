//! `fasti audit`: who did what at this office's node, read from its folder, whether it runs or not.

use std::path::Path;

use fasti_api::Record;
use fasti_core::command::Person;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};

use crate::args::AuditArgs;
use crate::cli::print::{RED, cell, clean, styled, table, time, word};
use crate::folder::{self, audit};

pub(crate) fn audit(dir: &Path, args: &AuditArgs, json: bool) -> anyhow::Result<String> {
    folder::require_node(dir)?;
    let zone = TimeZone::system();
    let from = match &args.from {
        Some(from) => from.start(&zone)?,
        None => Timestamp::now().checked_sub((7 * 24).hours())?,
    };
    let to = args.to.as_ref().map_or(Ok(Timestamp::MAX), |it| it.end(&zone))?;
    let mut found = Vec::new();
    for record in audit::read(dir)? {
        let (record, at) = match record.and_then(|it| Ok((it.time.parse::<Timestamp>()?, it))) {
            Ok((at, record)) => (record, at),
            Err(error) => {
                anstream::eprintln!("{}", clean(&format!("{error:#}")));
                continue;
            }
        };
        let is_theirs = args.person.as_ref().is_none_or(|it| record.person.as_ref() == Some(it));
        if (from..to).contains(&at) && is_theirs {
            found.push((at, record));
        }
    }
    if json {
        let lines = found.iter().map(|(_, it)| Ok(serde_json::to_string(it)? + "\n"));
        return lines.collect();
    }
    if found.is_empty() {
        return Ok("no records in that period; use --from to look further back\n".into());
    }
    let rows = found.iter().map(|(at, it)| {
        let outcome = match &it.refused {
            Some(why) => styled(format!("refused: {why}"), RED),
            None if it.status < 400 => cell("done"),
            None => cell(format!("failed: {}", it.status)),
        };
        let what = if it.did.is_empty() { &it.request } else { &it.did };
        [cell(time(at.as_millisecond())), cell(who(it)), cell(&it.from), cell(what), outcome]
    });
    Ok(table(["TIME", "USER", "SOURCE", "ACTION", "OUTCOME"], rows.collect()))
}

fn who(record: &Record) -> String {
    match (&record.person, record.role) {
        (Some(name), Some(role)) if Person::token_name(name).is_none() => {
            format!("{name} ({})", word(role))
        }
        (Some(name), _) => name.clone(),
        (None, Some(_)) => "the node's token".into(),
        (None, None) if record.request == audit::INTERNAL => "the node".into(),
        (None, None) => "unauthenticated".into(),
    }
}
