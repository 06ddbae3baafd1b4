//! `fasti retention`

use anyhow::bail;
use fasti_core::command::{KeptView, NodeSummary, RetentionPreview};
use serde_json::json;

use crate::args::{KeepArgs, Term};
use crate::cli::ask;
use crate::cli::calls::member::counted;
use crate::cli::calls::plan::{self, describe};
use crate::cli::client::{Client, read};
use crate::cli::print::{
    Cell, DRY_RUN, YELLOW, cell, clean, pretty, styled, table, time, warnings,
};

const PATH: &str = "/v1/retention";

pub(crate) fn call(client: &Client, args: KeepArgs, as_json: bool) -> anyhow::Result<String> {
    let KeepArgs { calendar, term, event, hold, release_hold, release, dry_run, csv, yes } = args;
    if calendar.is_none() && event.is_none() {
        if release_hold.is_some() || csv {
            bail!("specify a calendar or --event UID");
        }
        return list(client, as_json);
    }
    let kind = if event.is_some() { "event" } else { "calendar" };
    let mut asked = json!({});
    for (name, value) in [("calendar", calendar), ("event", event)] {
        if let Some(value) = value {
            asked[name] = json!(value);
        }
    }
    if let Some(Term(months)) = term {
        asked["months"] = json!(months);
    }
    if hold.is_some() || release {
        asked["hold"] = json!(&hold);
    }
    if let Some(reason) = &release_hold {
        asked["release"] = json!(reason);
    }
    let release = release || release_hold.is_some();
    if asked.as_object().is_some_and(|it| it.len() == 1) {
        bail!("specify a period such as 7y or forever, or use --hold REASON or --release");
    }
    if csv {
        return plan::csv(client, PATH, &asked);
    }
    let may_erase = release || matches!(term, Some(Term(Some(_)))) && hold.is_none();
    let apply = || client.ask("PUT", PATH, None, Some(&asked));
    // Counting takes a while in a large calendar, and protection must not wait for it.
    let applies_first = hold.is_some() && !dry_run;
    if applies_first {
        apply()?;
    }
    let mut preview = asked.clone();
    preview["dry_run"] = json!(true);
    let mut answer = client.scan("PUT", PATH, &preview)?;
    warnings(&answer);
    let plan: RetentionPreview = read(&answer)?;
    let events =
        if dry_run { plan::complete(client, PATH, &asked, &mut answer)? } else { Vec::new() };
    let mut text =
        if hold.is_some() || release { coverage(kind, &plan, release) } else { String::new() };
    // The erasure plan lists the events of other holds, which would seem to confirm this one.
    if dry_run && hold.is_none() || may_erase {
        text += &describe(&plan.plan, &events, "To erase now");
        if plan.plan.erased.count > 0 || !plan.plan.kept.is_empty() {
            text += "This plan covers all calendars, each under its own period.\n";
        }
    }
    if dry_run {
        return Ok(if as_json { pretty(&answer) } else { text + DRY_RUN });
    }
    if may_erase && !yes {
        let text = std::mem::take(&mut text);
        ask::confirm(&format!(
            "{text}Every office also erases its own expired private events. This cannot be undone.\nContinue?"
        ))?;
    }
    if !applies_first {
        apply()?;
    }
    if as_json {
        let kept = &client.get("/v1/status")?["kept"];
        return Ok(pretty(
            &json!({ "kept": kept, "matched": plan.matched, "held": plan.held, "released": plan.released, "warnings": plan.warnings }),
        ));
    }
    Ok(text + &list(client, false)?)
}

/// Says what the name of a hold matched.
fn coverage(kind: &str, plan: &RetentionPreview, is_release: bool) -> String {
    let matched: Vec<String> = plan.matched.iter().map(|id| format!("{kind} {id}")).collect();
    let matched = if matched.is_empty() { "nothing".into() } else { clean(&matched.join(", ")) };
    let heading = if is_release { "To release" } else { "Covered by the hold" };
    let holds = match &plan.released[..] {
        [] => String::new(),
        [one] => format!("Hold to release: {one:?}\n"),
        all => format!("Holds to release: {all:?} (--release-hold REASON releases only one)\n"),
    };
    format!("Matched: {matched}\n{heading}: {}\n{holds}", counted(plan.held, "event", "events"))
}

fn list(client: &Client, as_json: bool) -> anyhow::Result<String> {
    let status: NodeSummary = read(&client.get("/v1/status")?)?;
    if as_json {
        return Ok(pretty(&json!({ "kept": status.kept })));
    }
    if status.kept.is_empty() {
        return Ok("all calendars are kept forever\n".into());
    }
    Ok(kept(&status.kept))
}

/// A table of what will go, and what stays.
pub(crate) fn kept(all: &[KeptView]) -> String {
    let row = |it: &KeptView| -> [Cell; 3] {
        let what = match (&it.calendar, &it.event) {
            (Some(id), _) => format!("calendar {id}"),
            (_, Some(uid)) => format!("event {uid}"),
            _ => String::new(),
        };
        let goes = match (it.next, it.holds.is_empty()) {
            (_, false) => {
                styled(format!("none (legal hold: {})", clean(&it.holds.join("; "))), YELLOW)
            }
            (Some(next), true) => {
                let events = counted(it.going, "event", "events");
                cell(format!("{events} within a month, starting {}", time(next)))
            }
            (None, true) => cell("none within a month"),
        };
        let term = it.months.map_or_else(|| "forever".into(), |it| Term(Some(it)).to_string());
        [cell(what), cell(term), goes]
    };
    table(["APPLIES TO", "RETENTION", "EXPIRING"], all.iter().map(row).collect())
}
