//! `fasti conflicts`: lists and resolves conflicts, such as two titles that two offices wrote.
//!
//! A user resolves one by a choice, which `--keep` names by its value, and `--side` by the entry that wrote it. The node prepares
//! each conflict for display as a card.

mod approve;
mod card;
mod listed;
mod versions;

use std::fmt::Write as _;

use anyhow::{Context as _, bail};
use fasti_api::path_segment;
use fasti_calendar::Zone;
use fasti_model::command::{ConflictCard, ConflictKind, Decision};
use jiff::Timestamp;
use jiff::civil::Date;
use serde::Deserialize;
use serde_json::{Value, json};

use self::card::SIDE_DIGITS;
pub(crate) use self::listed::{Conflict, Side};
use crate::args::ConflictsCall;
use crate::cli::client::{Client, read, write_path};
use crate::cli::print::{
    BOLD, DRY_RUN, cell, clean, effects, plain, pretty, signer, table, warnings,
};
use crate::cli::response::Open;

pub(crate) fn call(client: &Client, call: ConflictsCall, json: bool) -> anyhow::Result<String> {
    match call {
        ConflictsCall::Approve(args) => approve::call(client, &args, json),
        ConflictsCall::Resolve { id, keep, side, dry_run, reason } => {
            let keep = chosen_value(client, &id, keep, side.as_deref())?;
            resolve(client, &id, &reason.added_to(json!({ "keep": keep })), dry_run, json)
        }
    }
}

#[derive(Deserialize)]
struct Resolution {
    entry: String,
}

fn resolve(
    client: &Client,
    id: &str,
    body: &Value,
    dry_run: bool,
    json: bool,
) -> anyhow::Result<String> {
    let path = format!("/v1/conflicts/{}/resolve", path_segment(id));
    let response = client.post(&write_path(&path, dry_run), body)?;
    if json {
        return Ok(pretty(&response));
    }

    warnings(&response);
    if dry_run {
        return Ok(effects(&response)? + DRY_RUN);
    }
    let Resolution { entry } = read(&response)?;
    Ok(format!("resolved in entry {entry}\n{}", effects(&response)?))
}

/// The `keep` value that the options `--keep` and `--side` name.
fn chosen_value(
    client: &Client,
    id: &str,
    keep: Value,
    side: Option<&str>,
) -> anyhow::Result<Value> {
    match side {
        Some(side) => value_of_side(client, id, side),
        None => Ok(choice_on_day(client, id, &keep)?.unwrap_or(keep)),
    }
}

/// The card of an open conflict.
fn find_card(client: &Client, id: &str) -> anyhow::Result<Option<ConflictCard>> {
    all(client)?.iter().find(|conflict| conflict.id == id).map(Conflict::card).transpose()
}

/// The only choice that starts on a bare day. `None` if `keep` is no day, or means itself.
fn choice_on_day(client: &Client, id: &str, keep: &Value) -> anyhow::Result<Option<Value>> {
    let day = keep.as_str().and_then(|text| Date::strptime("%F", text).ok());
    let Some(day) = day else { return Ok(None) };
    let Some(ConflictCard { mut choices, .. }) = find_card(client, id)? else { return Ok(None) };
    if choices.iter().any(|choice| choice.name.as_deref() == keep.as_str()) {
        return Ok(None);
    }

    let zone = reader_zone(client);
    // A field that holds a day accepts any day.
    choices.retain(|choice| choice.value.is_none() || choice.time.is_some());
    choices.retain(|choice| card::first_day(choice, &zone) == Some(day));
    if choices.len() > 1 {
        let arguments = Vec::from_iter(choices.iter().map(|choice| card::argument(choice, false)));
        bail!("several choices start on {day}; use one of: {}", clean(&arguments.join(", ")));
    }
    Ok(choices.pop().map(|choice| choice.keep))
}

fn value_of_side(client: &Client, id: &str, side: &str) -> anyhow::Result<Value> {
    let conflict = all(client)?.into_iter().find(|conflict| conflict.id == id);
    let conflict = conflict
        .with_context(|| format!("no open conflict has the ID {id:?}; see fasti conflicts"))?;
    if !conflict.offers_its_values() {
        let choices = conflict.card()?.choices.into_iter();
        let names = choices.map(|choice| choice.name.unwrap_or_else(|| plain(&choice.keep)));
        bail!(
            "--side does not apply to this conflict; use --keep with one of: {}",
            clean(&Vec::from_iter(names).join(", "))
        );
    }

    let ids = Vec::from_iter(conflict.sides.iter().map(side_id));
    let found = conflict.sides.into_iter().find(|candidate| side_id(candidate) == side);
    let found = found
        .with_context(|| format!("unknown side {side:?}; expected one of: {}", ids.join(", ")))?;
    Ok(found.value)
}

/// The start of its entry's hash. A position would name another value if a newer one arrived after the user read the list.
fn side_id(side: &Side) -> String {
    side.by.entry.to_string().chars().take(SIDE_DIGITS).collect()
}

/// All open conflicts, including those that other offices must resolve.
pub(crate) fn all(client: &Client) -> anyhow::Result<Vec<Conflict>> {
    client.all("/v1/conflicts?", "conflicts")
}

/// The open conflicts about one event.
pub(super) fn about(client: &Client, uid: &str) -> anyhow::Result<Vec<Conflict>> {
    client.all(&format!("/v1/conflicts?uid={}", path_segment(uid)), "conflicts")
}

#[derive(Deserialize)]
struct Page {
    conflicts: Vec<Conflict>,
    next: Option<String>,
}

/// The numbers of conflicts in `GET /v1/status`.
#[derive(Deserialize)]
struct Counts {
    conflicts: u64,
    /// Those that this office can resolve.
    to_decide: u64,
}

/// Lists the first page. `others` adds the conflicts that this office cannot resolve.
pub(crate) fn list(client: &Client, others: bool, json: bool) -> anyhow::Result<String> {
    let response = client.get(&format!("/v1/conflicts?to_decide={}", !others))?;
    if json {
        return Ok(pretty(&response));
    }
    let Page { conflicts, next } = read(&response)?;

    let counts: Counts = client.fetch("/v1/status")?;
    let unlisted = if others { 0 } else { counts.conflicts.saturating_sub(counts.to_decide) };
    let footer = match unlisted {
        0 => String::new(),
        1 => "1 is for others to resolve: fasti conflicts --others\n".to_owned(),
        count => format!("{count} are for others to resolve: fasti conflicts --others\n"),
    };
    if conflicts.is_empty() {
        return Ok(format!("no conflicts to resolve\n{footer}"));
    }

    let zone = reader_zone(client);
    let mut paragraphs = Vec::new();
    for conflict in &conflicts {
        paragraphs.push(describe(client, conflict, &zone)?);
    }
    if next.is_some() {
        paragraphs.push("More conflicts will be listed after you resolve some of these.\n".into());
    }
    Ok(paragraphs.join("\n") + &footer)
}

/// A policy's conflicts, as the list shows them.
pub(super) fn of_policy(client: &Client, uid: &str) -> anyhow::Result<String> {
    let conflicts = about(client, uid)?;
    if conflicts.is_empty() {
        return Ok(String::new());
    }

    let zone = reader_zone(client);
    conflicts
        .iter()
        .map(|conflict| Ok(format!("\n{}", describe(client, conflict, &zone)?)))
        .collect()
}

/// The problem, the commands that resolve it, and the choices.
fn describe(client: &Client, conflict: &Conflict, zone: &Zone) -> anyhow::Result<String> {
    let card = conflict.card()?;

    let mut out = format!("{BOLD}{}: {}{BOLD:#}", clean(&conflict.title), clean(&card.label));
    if !conflict.uid.is_empty() {
        let _ = write!(out, "  (event {})", clean(&conflict.uid));
    }
    let blocks = if card.blocks_approval { "; this blocks its approval" } else { "" };
    let _ = writeln!(out, "\n{}{blocks}", clean(&card.problem));
    out += &background(conflict, zone);
    out += &author_times(conflict, zone);
    for other in &card.conflicts {
        let _ = writeln!(
            out,
            "it has only one side of conflict {} ({})",
            clean(&other.id),
            clean(&other.label)
        );
    }

    if card.may_approve
        && let Some(etag) = &card.etag
    {
        let _ = writeln!(
            out,
            "approve: fasti conflicts approve {} --if-match {}, or only",
            clean(&conflict.id),
            clean(etag)
        );
    }
    let _ = writeln!(out, "resolve: fasti conflicts resolve {}, with one of", clean(&conflict.id));
    let terms = versions::terms(client, conflict);
    Ok(out + &card::choices(&card, &terms, conflict.offers_its_values(), zone))
}

fn reader_zone(client: &Client) -> Zone {
    Zone::iana(super::office_zone::choose(client, None).as_str()).unwrap_or_else(Zone::utc)
}

/// A line for each value whose author stated a time, by which it ranks.
fn author_times(conflict: &Conflict, zone: &Zone) -> String {
    let mut out = String::new();
    for side in &conflict.sides {
        let Some(changed) = side.changed else { continue };
        let author = clean(&signer(&side.by.name, side.by.person.as_deref()));
        let written = moment(side.by.time, zone);
        let changed = moment(changed, zone);
        let _ =
            writeln!(out, "the value that {author} wrote at {written} was changed at {changed}");
    }
    out
}

/// The competing bookings, decisions or histories. The choices of other conflicts already show their sides.
fn background(conflict: &Conflict, zone: &Zone) -> String {
    let heading = match conflict.kind.known() {
        Some(ConflictKind::Booking) => "BOOKING",
        Some(ConflictKind::Dispute | ConflictKind::Fork) => "WRITTEN",
        _ => return String::new(),
    };
    let is_booking = conflict.kind.is(ConflictKind::Booking);
    let rows = conflict.sides.iter().map(|side| {
        let booking = if is_booking { booking(&side.value, zone) } else { None };
        let subject = booking.unwrap_or_else(|| moment(side.by.time, zone));
        let author = signer(&side.by.name, side.by.person.as_deref());
        // Programs keep the released word.
        let is_revocation = matches!(side.decision, Some(Open::Known(Decision::Withdrawn)));
        let act = if is_revocation { "revoked" } else { &side.what };
        [cell(subject), cell(author), cell(act)]
    });
    table([heading, "BY", ""], rows.collect())
}

/// The value of a side of a booking conflict.
#[derive(Deserialize)]
struct Booking {
    title: String,
    start: String,
    end: Option<String>,
}

fn booking(value: &Value, zone: &Zone) -> Option<String> {
    let Booking { title, start, end } = read(value).ok()?;
    let local = |time: String| Some(zone.to_local(time.parse().ok()?));
    let span = card::span(local(start)?, end.and_then(local));
    Some(format!("{title}, {span} ({})", zone.name()))
}

/// A Unix time in milliseconds, in the reader's zone.
fn moment(milliseconds: i64, zone: &Zone) -> String {
    let local = zone.to_local(Timestamp::from_millisecond(milliseconds).unwrap_or_default());
    format!("{} ({})", local.strftime("%F %T"), zone.name())
}
