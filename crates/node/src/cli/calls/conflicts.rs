//! `fasti conflicts`

use std::fmt::Write as _;

use fasti_api::path_segment;
use fasti_core::command::{
    ChoiceView, ConflictKind, ConflictValue, ConflictView, DatedPolicy, NodeSummary,
};
use serde_json::{Value, json};

use crate::args::ConflictsCall;
use crate::cli::client::{Client, read, write_path};
use crate::cli::print::{
    BOLD, Cell, DRY_RUN, PLAIN, cell, clean, effects, plain, pretty, signer, styled, table, time,
    warnings,
};

pub(crate) fn call(client: &Client, call: ConflictsCall, json: bool) -> anyhow::Result<String> {
    let ConflictsCall::Resolve { id, keep, dry_run, reason } = call;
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
    for conflict in &conflicts {
        let about = match &*conflict.uid {
            "" => String::new(),
            uid => format!("  (event {})", clean(uid)),
        };
        let _ = writeln!(out, "{BOLD}{}{BOLD:#}{about}", clean(&conflict.title));
        let _ = writeln!(out, "{}", clean(&super::policy::conflict_problem(conflict)));
        out.push_str(&pending_change(client, conflict).unwrap_or_else(|| values(conflict)));
        let _ =
            writeln!(out, "resolve: fasti conflicts resolve {} --keep VALUE", clean(&conflict.id));
        let is_shown =
            |choice: &ChoiceView| conflict.values.iter().any(|side| side.value == choice.keep);
        if conflict.kind != ConflictKind::Field || !conflict.choices.iter().all(is_shown) {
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
