//! `fasti conflicts`

use std::fmt::Write as _;

use anyhow::{Context as _, bail};
use fasti_api::path_segment;
use fasti_core::command::{
    ChoiceView, ConflictKind, ConflictValue, ConflictView, DatedPolicy, NodeSummary, Passage,
};
use serde_json::{Value, json};

use crate::args::ConflictsCall;
use crate::cli::client::{Client, read, write_path};
use crate::cli::print::{
    BOLD, Cell, DIM, DRY_RUN, PLAIN, cell, clean, clean_lines, effects, plain, pretty, signer,
    styled, table, time, warnings,
};

/// The length up to which a text is listed in a table, and is short enough to type again.
const SHORT_TEXT_CHARS_MAX: usize = 60;
/// The hex digits of an entry's hash that name a side.
const SIDE_DIGITS: usize = 8;

pub(crate) fn call(client: &Client, call: ConflictsCall, json: bool) -> anyhow::Result<String> {
    let ConflictsCall::Resolve { id, keep, side, dry_run, reason } = call;
    let keep = side.map_or(Ok(keep), |side| value_of_side(client, &id, &side))?;
    let path = format!("/v1/conflicts/{}/resolve", path_segment(&id));
    let written =
        client.post(&write_path(&path, dry_run), &reason.added_to(json!({ "keep": keep })))?;
    if json {
        return Ok(pretty(&written));
    }
    warnings(&written);
    Ok(match dry_run {
        true => effects(&written)? + DRY_RUN,
        false => format!("resolved in entry {}\n{}", plain(&written["entry"]), effects(&written)?),
    })
}

fn value_of_side(client: &Client, id: &str, side: &str) -> anyhow::Result<Value> {
    let conflict = all(client)?.into_iter().find(|conflict| conflict.id == id);
    let conflict = conflict
        .with_context(|| format!("no open conflict has the ID {id:?}; see fasti conflicts"))?;
    if !offers_its_values(&conflict) {
        let choices = Vec::from_iter(conflict.choices.iter().map(|choice| plain(&choice.keep)));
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
    let conflicts: Vec<ConflictView> = read(&answer["conflicts"])?;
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
    for (at, conflict) in conflicts.iter().enumerate() {
        let about = match &*conflict.uid {
            "" => String::new(),
            uid => format!("  (event {})", clean(uid)),
        };
        let _ = writeln!(out, "{BOLD}{}{BOLD:#}{about}", clean(&conflict.title));
        let _ = writeln!(out, "{}", clean(&super::policy::conflict_problem(conflict)));
        let comparison = comparison(conflict);
        let by_side = comparison.is_some() && offers_its_values(conflict);
        let option = if by_side { "--side SIDE" } else { "--keep VALUE" };
        let details = comparison.or_else(|| pending_change(client, conflict));
        out.push_str(&details.unwrap_or_else(|| values(conflict)));
        out.push_str(&author_times(conflict, &answer["conflicts"][at]));
        let _ = writeln!(out, "resolve: fasti conflicts resolve {} {option}", clean(&conflict.id));
        if !offers_its_values(conflict) {
            let choice = |it: &ChoiceView| [cell(format!("  {}", plain(&it.keep))), cell(&it.does)];
            let rows = conflict.choices.iter().map(choice);
            out.push_str(&table(["  VALUE", "EFFECT"], rows.collect()));
        }
        out.push('\n');
    }
    if answer["next"].is_string() {
        out.push_str("More conflicts will be listed after you resolve some of these.\n");
    } else {
        out.pop();
    }
    Ok(out + &more)
}

/// Describes a pending change as `fasti policy show` does. Returns `None` for other conflicts, and if the
/// policy can no longer be read or has been decided.
fn pending_change(client: &Client, conflict: &ConflictView) -> Option<String> {
    if conflict.kind != ConflictKind::Approval {
        return None;
    }
    let answer = client.get(&format!("/v1/policies/{}", path_segment(&conflict.uid))).ok()?;
    let dated: DatedPolicy = read(&answer).ok()?;
    let changes = super::policy::pending_changes(&dated);
    // Another policy's ID can equal this event's UID.
    if dated.policy.uid != conflict.uid || changes.is_empty() {
        return None;
    }
    let changes = table(["CHANGE"], changes.iter().map(|change| [cell(change)]).collect());
    let versions = conflict.values.iter().map(|value| {
        let [_, office, written, version] = row(false, value);
        [version, office, written]
    });
    Some(changes + &table(["VERSION", "OFFICE", "WRITTEN"], versions.collect()))
}

/// The sides of a conflict in a list or a long text, and their differing passages or else their whole values.
fn comparison(conflict: &ConflictView) -> Option<String> {
    let passages = conflict.passages();
    let is_long = |side: &ConflictValue| match &side.value {
        Value::String(text) => text.chars().count() > SHORT_TEXT_CHARS_MAX,
        other => other.is_array(),
    };
    if conflict.kind != ConflictKind::Field
        || passages.is_empty() && !conflict.values.iter().any(is_long)
    {
        return None;
    }
    let sides = conflict.values.iter().map(|value| {
        let [_, office, written, label] = row(false, value);
        [cell(side_id(value)), office, written, label]
    });
    let mut out = table(["SIDE", "OFFICE", "WRITTEN", ""], sides.collect()) + "\n";
    if passages.is_empty() {
        out += &by_author(conflict, conflict.values.iter().map(|side| &side.value));
        out.push('\n');
    }
    let context = |text: &str| match text {
        "" => String::new(),
        _ => format!("  {DIM}{}{DIM:#}\n", clean(text)),
    };
    for Passage { before, after, values, .. } in &passages {
        let _ =
            writeln!(out, "{}{}{}", context(before), by_author(conflict, values), context(after));
    }
    Some(out)
}

/// Each side's content beside its author. Further lines are indented, so that a text cannot pose as another side's.
fn by_author<'a>(conflict: &ConflictView, contents: impl IntoIterator<Item = &'a Value>) -> String {
    let author = |side: &ConflictValue| {
        format!("{} {}:", side_id(side), clean(&signer(&side.name, side.person.as_deref())))
    };
    let authors = Vec::from_iter(conflict.values.iter().map(author));
    let width = authors.iter().map(|author| author.chars().count()).max().unwrap_or_default();
    let mut out = String::new();
    for (author, content) in authors.iter().zip(contents) {
        let text = match content {
            Value::Null => String::new(),
            Value::Array(items) => Vec::from_iter(items.iter().map(Value::to_string)).join("\n"),
            other => plain(other),
        };
        let text = if text.trim().is_empty() {
            format!("{DIM}(nothing){DIM:#}")
        } else {
            clean_lines(&text)
        };
        for (number, line) in text.lines().enumerate() {
            let label = if number == 0 { author.as_str() } else { "" };
            let _ =
                writeln!(out, "{}", format!("    {BOLD}{label:width$}{BOLD:#} {line}").trim_end());
        }
    }
    out
}

/// A line for each value whose author stated a time, by which it ranks. `json` is the conflict as the node sent it.
fn author_times(conflict: &ConflictView, json: &Value) -> String {
    let line = |(at, side): (usize, &ConflictValue)| {
        let changed = time(json["values"][at]["changed"].as_i64()?);
        let author = clean(&signer(&side.name, side.person.as_deref()));
        Some(format!(
            "the value that {author} wrote at {} was changed at {changed}\n",
            time(side.time)
        ))
    };
    conflict.values.iter().enumerate().filter_map(line).collect()
}

fn values(conflict: &ConflictView) -> String {
    let values = conflict.values.iter().enumerate();
    let rows = values.map(|(place, value)| row(place == 0, value)).collect();
    table(["VALUE", "OFFICE", "WRITTEN", ""], rows)
}

fn row(shows: bool, value: &ConflictValue) -> [Cell; 4] {
    let style = if shows { BOLD } else { PLAIN };
    [
        styled(shown(&value.value), style),
        cell(signer(&value.name, value.person.as_deref())),
        cell(time(value.time)),
        cell(&value.what),
    ]
}

/// As JSON, which --keep takes: so "3" and 3 look different. Of several fields each by its name.
fn shown(value: &Value) -> String {
    let Value::Object(fields) = value else { return value.to_string() };
    // A title says more.
    let fields = fields.iter().filter(|(path, _)| *path != "uid" || !fields.contains_key("title"));
    let fields: Vec<_> = fields.map(|(path, value)| format!("{path}: {value}")).collect();
    fields.join(", ")
}
