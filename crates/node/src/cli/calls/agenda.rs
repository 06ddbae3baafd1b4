//! `fasti agenda`: the occurrences of a few days, one on a line, with notes such as `tentative` or a policy's stage.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use anstyle::Style;
use fasti_model::command::{ConflictKind, StageView, Version};
use jiff::civil::{Date, DateTime, Time};
use jiff::{Timestamp, ToSpan as _};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use unicode_width::UnicodeWidthStr as _;

use super::occurrences::{self, Collision, Occurrences};
use super::office_zone;
use super::policy_lines::each_line;
use super::{calendar, conflicts};
use crate::args::AgendaArgs;
use crate::cli::client::Client;
use crate::cli::print::{BOLD, DIM, GREEN, PLAIN, RED, YELLOW, clean, pretty};
use crate::cli::response::EventFields;

/// The width of a line if the output is no terminal.
const DEFAULT_WIDTH: usize = 100;
/// The columns before a title: the indent, the times, and a gap.
const TITLE_COLUMN: usize = 17;
/// If notes would leave a title fewer columns than this, they go on a line of their own.
const TITLE_WIDTH_MIN: usize = 12;
/// Without `--to`, the agenda covers this many days after the first.
const FURTHER_DAYS: i64 = 6;

/// One date of an event.
#[derive(Deserialize)]
struct Occurrence {
    uid: String,
    /// A local time in the agenda's zone, like `end`.
    start: String,
    end: String,
    #[serde(default)]
    unknown_zone: bool,
    #[serde(default)]
    event: Value,
    #[serde(default)]
    collisions: Vec<Collision>,
    approval: Option<IgnoredAny>,
}

impl Occurrence {
    /// An ordinary event counts as a policy once it is proposed or approved.
    fn may_be_policy(&self) -> bool {
        self.approval.is_some() || fasti_policy::candidate_id(&self.uid).is_some()
    }
}

pub(crate) fn agenda(client: &Client, args: &AgendaArgs, json: bool) -> anyhow::Result<String> {
    let zone = office_zone::choose(client, args.time_zone.as_ref());
    let today = zone.rules().to_datetime(Timestamp::now()).date();
    let from = args.from.as_ref().map_or_else(|| today.into(), |from| from.in_zone(&zone.rules()));
    let first_day = from.day();
    let to = match &args.to {
        Some(to) => to.in_zone(&zone.rules()),
        None => first_day.checked_add(FURTHER_DAYS.days())?.into(),
    };
    let shows_today = (first_day..=to.day()).contains(&today);
    let from = from.as_str();
    let to = to.as_str();

    let client = if json { client } else { &client.without_texts() };
    let calendar = calendar::id_of(client, args.calendar.as_deref())?;
    let Occurrences::<Occurrence> { items, more } = occurrences::fetch(
        client,
        from,
        to,
        zone.as_str(),
        Version::Effective,
        calendar.as_deref(),
    )?;
    if json {
        let facts = json!({ "zone": zone.as_str(), "from": from, "to": to, "occurrences": items, "more": more });
        return Ok(pretty(&facts));
    }

    let has_policy = items.iter().any(|item| item.fields.may_be_policy());
    let facts = NoteFacts::fetch(client, has_policy)?;
    let width =
        terminal_size::terminal_size().map_or(DEFAULT_WIDTH, |(width, _)| usize::from(width.0));
    let mut out = days(items.iter().map(|item| &item.fields), first_day, &facts, width);
    if out.is_empty() {
        let _ = writeln!(out, "no events from {from} to {to}");
    }
    if more {
        let _ = writeln!(out, "more events follow; request fewer days");
    }
    out += &office_zone::line(&zone);
    // A policy that begins today here may still be upcoming.
    if shows_today && items.iter().any(|item| facts.stages.contains_key(&item.fields.uid)) {
        out += &office_zone::policy_days(client, &zone);
    }
    Ok(out)
}

/// The facts for notes that are not in the events themselves, by UID.
struct NoteFacts {
    conflicts: BTreeSet<String>,
    stages: BTreeMap<String, StageView>,
}

impl NoteFacts {
    fn fetch(client: &Client, has_policy: bool) -> anyhow::Result<Self> {
        let mut stages = BTreeMap::new();
        if has_policy {
            each_line(client, "", |dated| {
                stages.insert(dated.policy.uid.clone(), dated.stage_view());
            })?;
        }

        let mut conflicts = conflicts::all(client)?;
        // The stage already says that a policy has a change pending.
        conflicts.retain(|conflict| !conflict.kind.is(ConflictKind::Approval));
        let conflicts = conflicts.into_iter().map(|conflict| conflict.uid);
        Ok(Self { conflicts: conflicts.collect(), stages })
    }
}

/// Lists each occurrence under the day on which it starts, or under the first day if it started earlier.
fn days<'a>(
    occurrences: impl Iterator<Item = &'a Occurrence>,
    first_day: Date,
    facts: &NoteFacts,
    width: usize,
) -> String {
    let mut by_day: BTreeMap<Date, Vec<&Occurrence>> = BTreeMap::new();
    for occurrence in occurrences {
        let start = occurrence.start.parse().map_or(first_day, |start: DateTime| start.date());
        by_day.entry(start.max(first_day)).or_default().push(occurrence);
    }

    let mut out = String::new();
    for (day, mut of_day) in by_day {
        // All-day events come first. The node has sorted the others.
        of_day.sort_by_key(|occurrence| !EventFields::of(&occurrence.event).is_all_day);
        let _ = writeln!(out, "{BOLD}{}{BOLD:#}", day.strftime("%A, %B %-d, %Y"));
        for occurrence in of_day {
            out.push_str(&line(occurrence, day, facts, width));
        }
        out.push('\n');
    }
    out
}

/// The times, the title, the place if it fits, and the notes. A long title is shortened to `width`.
fn line(occurrence: &Occurrence, day: Date, facts: &NoteFacts, width: usize) -> String {
    let event = EventFields::of(&occurrence.event);
    let notes = notes(occurrence, &event, facts);
    let notes_width: usize = notes.iter().map(|(note, _)| note.width() + 2).sum();

    let beside_notes = width.saturating_sub(TITLE_COLUMN + notes_width);
    let has_notes_below = beside_notes < TITLE_WIDTH_MIN && notes_width > 0;
    let title_width =
        if has_notes_below { width.saturating_sub(TITLE_COLUMN) } else { beside_notes };
    let title = shortened(&clean(event.title.unwrap_or_default()), title_width);
    let mut out = format!("  {:<13}  {title}", times(occurrence, event.is_all_day, day));

    let place = clean(event.place.unwrap_or_default());
    let used = TITLE_COLUMN + title.width() + notes_width;
    if !place.is_empty() && used + place.width() + 2 <= width {
        let _ = write!(out, "  {DIM}{place}{DIM:#}");
    }

    if has_notes_below {
        let _ = write!(out, "\n               ");
    }
    for (note, style) in notes {
        let _ = write!(out, "  {style}{note}{style:#}");
    }
    out.push('\n');
    out
}

fn notes(
    occurrence: &Occurrence,
    event: &EventFields<'_>,
    facts: &NoteFacts,
) -> Vec<(String, Style)> {
    let stage = facts.stages.get(&occurrence.uid);
    let mut notes = Vec::new();
    match event.status {
        // The status only reflects the stage: a revoked policy is a canceled event.
        _ if stage.is_some_and(|view| !view.stage.is_adopted()) => {}
        Some("cancelled") => notes.push(("cancelled".into(), RED)),
        Some("tentative") => notes.push(("tentative".into(), YELLOW)),
        _ => {}
    }
    if event.is_task {
        let progress = if event.progress == Some("completed") { "done" } else { "to do" };
        notes.push((progress.into(), PLAIN));
    }
    if let Some(view) = stage {
        let is_settled = view.stage.is_adopted() && !view.pending && !view.disputed;
        notes.push((view.to_string(), if is_settled { GREEN } else { YELLOW }));
    }
    if occurrence.unknown_zone {
        let zone = clean(event.time_zone.unwrap_or_default());
        notes.push((format!("local time in unknown zone {zone}"), RED));
    }
    if facts.conflicts.contains(&occurrence.uid) {
        notes.push(("conflict".into(), RED));
    }
    notes.extend(occurrence.collisions.iter().map(|found| (collision_note(found), YELLOW)));
    notes
}

fn collision_note(collision: &Collision) -> String {
    let name = clean(&collision.name);
    match collision.kind.as_str() {
        "room" => format!("{name} is taken"),
        "meeting" => format!("overlaps meeting of {name}"),
        _ => format!("collides with {name}"),
    }
}

/// Such as `09:00 - 10:00`. A start or an end on another day is `...`.
fn times(occurrence: &Occurrence, is_all_day: bool, day: Date) -> String {
    let Ok(start) = occurrence.start.parse::<DateTime>() else { return String::new() };
    let Ok(end) = occurrence.end.parse::<DateTime>() else { return String::new() };
    if is_all_day {
        // It ends at the midnight after its last day.
        let last_day = end.checked_sub(1.second()).map_or(day, |at| at.date());
        return match last_day > day {
            true => format!("until {}", last_day.strftime("%b %-d")),
            false => "all day".into(),
        };
    }

    let midnight = day.to_datetime(Time::midnight());
    let from = if start < midnight { "...".into() } else { start.strftime("%H:%M").to_string() };
    if start == end {
        from
    } else if end.date() == day {
        format!("{from} - {}", end.strftime("%H:%M"))
    } else {
        format!("{from} - ...")
    }
}

fn shortened(text: &str, width: usize) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let starts = text.char_indices().take(width).map(|(end, _)| &text[..end]);
    let start = starts.take_while(|start| start.width() + "...".len() <= width).last();
    format!("{}...", start.unwrap_or_default())
}
