//! `fasti conflicts`

mod approve;
mod card;
mod versions;

use std::fmt::Write as _;

use anyhow::{Context as _, bail};
use fasti_api::path_segment;
use fasti_calendar::Zone;
use fasti_core::command::{ConflictCard, ConflictKind, ConflictValue, ConflictView, NodeSummary};
use jiff::Timestamp;
use jiff::civil::Date;
use serde_json::{Value, json};

use self::card::SIDE_DIGITS;
use crate::args::{self, ConflictsCall};
use crate::cli::client::{Client, read, write_path};
use crate::cli::print::{
    BOLD, DRY_RUN, cell, clean, effects, plain, pretty, signer, table, warnings,
};

pub(crate) fn call(client: &Client, call: ConflictsCall, json: bool) -> anyhow::Result<String> {
    match call {
        ConflictsCall::Approve(args) => approve::call(client, &args, json),
        ConflictsCall::Resolve { id, keep, side, dry_run, reason } => {
            let keep = chosen_value(client, &id, keep, side.as_deref())?;
            resolve(client, &id, &reason.added_to(json!({ "keep": keep })), dry_run, json)
        }
    }
}

fn resolve(
    client: &Client,
    id: &str,
    body: &Value,
    dry_run: bool,
    json: bool,
) -> anyhow::Result<String> {
    let path = format!("/v1/conflicts/{}/resolve", path_segment(id));
    let written = client.post(&write_path(&path, dry_run), body)?;
    if json {
        return Ok(pretty(&written));
    }
    warnings(&written);
    Ok(match dry_run {
        true => effects(&written)? + DRY_RUN,
        false => format!("resolved in entry {}\n{}", plain(&written["entry"]), effects(&written)?),
    })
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
    let all: Vec<Value> = client.all("/v1/conflicts?", "conflicts")?;
    all.iter().find(|conflict| conflict["id"] == id).map(card_of).transpose()
}

/// The only choice that starts on a bare day. `None` if `keep` is no day, or means itself.
fn choice_on_day(client: &Client, id: &str, keep: &Value) -> anyhow::Result<Option<Value>> {
    let day = keep.as_str().and_then(|text| Date::strptime("%F", text).ok());
    let Some(day) = day else { return Ok(None) };
    let Some(ConflictCard { mut choices, .. }) = find_card(client, id)? else { return Ok(None) };
    if choices.iter().any(|choice| choice.name.as_deref() == keep.as_str()) {
        return Ok(None);
    }

    let zone = reader_zone();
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
    if !offers_its_values(&conflict) {
        let choices = find_card(client, id)?.into_iter().flat_map(|card| card.choices);
        let choices = Vec::from_iter(
            choices.map(|choice| choice.name.unwrap_or_else(|| plain(&choice.keep))),
        );
        bail!(
            "--side does not apply to this conflict; use --keep with one of: {}",
            clean(&choices.join(", "))
        );
    }
    let sides = Vec::from_iter(conflict.values.iter().map(side_id));
    let found = conflict.values.into_iter().find(|value| side_id(value) == side);
    let found = found
        .with_context(|| format!("unknown side {side:?}; expected one of: {}", sides.join(", ")))?;
    Ok(found.value)
}

/// A position would name another value if a newer one arrived after the user read the list.
fn side_id(value: &ConflictValue) -> String {
    value.entry.to_string().chars().take(SIDE_DIGITS).collect()
}

/// Whether the conflict is resolved by keeping one of its values, and not by a word such as `both`.
fn offers_its_values(conflict: &ConflictView) -> bool {
    let is_value = |keep: &Value| conflict.values.iter().any(|side| side.value == *keep);
    conflict.kind == ConflictKind::Field
        && conflict.choices.iter().all(|choice| is_value(&choice.keep))
}

/// All of them, whoever decides.
pub(crate) fn all(client: &Client) -> anyhow::Result<Vec<ConflictView>> {
    client.all("/v1/conflicts?", "conflicts")
}

pub(crate) fn list(client: &Client, others: bool, json: bool) -> anyhow::Result<String> {
    let answer = client.get(&format!("/v1/conflicts?to_decide={}", !others))?;
    if json {
        return Ok(pretty(&answer));
    }
    let conflicts: Vec<Value> = read(&answer["conflicts"])?;
    let status: NodeSummary = read(&client.get("/v1/status")?)?;
    let of_others = status.conflicts.saturating_sub(status.to_decide);
    let more = match (others, of_others) {
        (true, _) | (_, 0) => String::new(),
        (_, 1) => "1 is for others to resolve: fasti conflicts --others\n".to_owned(),
        (_, count) => format!("{count} are for others to resolve: fasti conflicts --others\n"),
    };
    if conflicts.is_empty() {
        return Ok(format!("no conflicts to resolve\n{more}"));
    }
    let mut out = String::new();
    for conflict in &conflicts {
        out += &describe(client, conflict)?;
        out.push('\n');
    }
    if answer["next"].is_string() {
        out.push_str("More conflicts will be listed after you resolve some of these.\n");
    } else {
        out.pop();
    }
    Ok(out + &more)
}

/// A policy's conflicts, as the list shows them.
pub(super) fn of_policy(client: &Client, uid: &str) -> anyhow::Result<String> {
    // An older node has no filter.
    let own = client.all(&format!("/v1/conflicts?uid={}", path_segment(uid)), "conflicts");
    let mut all: Vec<Value> = own.or_else(|_| client.all("/v1/conflicts?", "conflicts"))?;
    all.retain(|conflict| conflict["uid"] == uid);
    all.iter().map(|conflict| Ok(format!("\n{}", describe(client, conflict)?))).collect()
}

/// `listed` is a conflict as the node sent it.
fn describe(client: &Client, listed: &Value) -> anyhow::Result<String> {
    let conflict: ConflictView = read(listed)?;
    let card = card_of(listed)?;
    let zone = reader_zone();

    let mut out = format!("{BOLD}{}: {}{BOLD:#}", clean(&conflict.title), clean(&card.label));
    if !conflict.uid.is_empty() {
        let _ = write!(out, "  (event {})", clean(&conflict.uid));
    }
    let blocks = if card.blocks_approval { "; this blocks its approval" } else { "" };
    let _ = writeln!(out, "\n{}{blocks}", clean(&card.problem));
    out += &background(&conflict, &zone);
    out += &author_times(&conflict, listed, &zone);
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
    let terms = versions::terms(client, &conflict);
    Ok(out + &card::choices(&card, &terms, offers_its_values(&conflict), &zone))
}

/// An older node sends no card, so its choices have only their effects.
fn card_of(listed: &Value) -> anyhow::Result<ConflictCard> {
    if let Some(card) = listed.get("card") {
        return read(card);
    }
    let conflict: ConflictView = read(listed)?;
    let choices = Vec::from_iter(conflict.choices.iter().map(|choice| {
        let by = conflict.values.iter().find(|side| side.value == choice.keep);
        json!({ "keep": choice.keep, "may": choice.may, "text": choice.does, "by": by, "shown": false, "makes_author": false })
    }));
    read(
        &json!({ "label": conflict.kind, "problem": conflict.explanation(), "blocks_approval": false, "choices": choices }),
    )
}

fn reader_zone() -> Zone {
    Zone::iana(args::Zone::or_here(None).as_str()).unwrap_or_else(Zone::utc)
}

/// A line for each value whose author stated a time, by which it ranks. `json` is the conflict as the node sent it.
fn author_times(conflict: &ConflictView, json: &Value, zone: &Zone) -> String {
    let line = |(at, side): (usize, &ConflictValue)| {
        let changed = moment(json["values"][at]["changed"].as_i64()?, zone);
        let author = clean(&signer(&side.name, side.person.as_deref()));
        Some(format!(
            "the value that {author} wrote at {} was changed at {changed}\n",
            moment(side.time, zone)
        ))
    };
    conflict.values.iter().enumerate().filter_map(line).collect()
}

/// The competing bookings, decisions or histories. The choices of other conflicts already show their sides.
fn background(conflict: &ConflictView, zone: &Zone) -> String {
    let heading = match conflict.kind {
        ConflictKind::Booking => "BOOKING",
        ConflictKind::Dispute | ConflictKind::Fork => "WRITTEN",
        _ => return String::new(),
    };
    let row = |side: &ConflictValue| {
        let booking = booking(&side.value, zone).filter(|_| conflict.kind == ConflictKind::Booking);
        let author = signer(&side.name, side.person.as_deref());
        // Programs keep the released word.
        let act = if side.what == "withdrawn" { "revoked" } else { &side.what };
        [booking.unwrap_or_else(|| moment(side.time, zone)), author, act.to_owned()].map(cell)
    };
    table([heading, "BY", ""], conflict.values.iter().map(row).collect())
}

fn booking(value: &Value, zone: &Zone) -> Option<String> {
    let local = |name: &str| Some(zone.to_local(value[name].as_str()?.parse().ok()?));
    Some(format!(
        "{}, {} ({})",
        plain(&value["title"]),
        card::span(local("start")?, local("end")),
        zone.name()
    ))
}

/// A Unix time in milliseconds, in the reader's zone.
fn moment(milliseconds: i64, zone: &Zone) -> String {
    let local = zone.to_local(Timestamp::from_millisecond(milliseconds).unwrap_or_default());
    format!("{} ({})", local.strftime("%F %T"), zone.name())
}
