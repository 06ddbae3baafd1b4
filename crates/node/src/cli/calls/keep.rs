//! `fasti retention`: retention periods and legal holds.
//!
//! A legal hold lasts until it is *released*. Setting a period or releasing a hold can erase events at once, so both need a
//! confirmation.

use anyhow::bail;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{KeptView, RetentionPreview};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::args::{KeepArgs, Term};
use crate::cli::ask;
use crate::cli::calls::member::counted;
use crate::cli::calls::plan::{self, describe};
use crate::cli::client::{Client, read};
use crate::cli::print::{
    Cell, DRY_RUN, YELLOW, cell, clean, pretty, styled, table, time, warnings,
};
use crate::cli::response::Whole;

const PATH: &str = "/v1/retention";

/// The part of `GET /v1/status` with the periods and holds.
#[derive(Deserialize)]
struct Status {
    kept: Whole<Vec<KeptView>>,
}

pub(crate) fn call(client: &Client, args: &KeepArgs, as_json: bool) -> anyhow::Result<String> {
    if args.calendar.is_none() && args.event.is_none() {
        if args.release_hold.is_some() || args.csv {
            bail!("specify a calendar or --event UID");
        }
        return list(client, as_json);
    }
    let body = request_body(args)?;
    if args.csv {
        return plan::csv(client, PATH, &body);
    }
    change(client, args, &body, as_json)
}

fn request_body(args: &KeepArgs) -> anyhow::Result<Value> {
    let mut body = json!({});
    if let Some(calendar) = &args.calendar {
        body["calendar"] = json!(calendar);
    }
    if let Some(event) = &args.event {
        body["event"] = json!(event);
    }
    if let Some(Term(months)) = &args.term {
        body["months"] = json!(months);
    }
    // A null hold releases all holds.
    if args.hold.is_some() || args.release {
        body["hold"] = json!(args.hold);
    }
    if let Some(reason) = &args.release_hold {
        body["release"] = json!(reason);
    }

    let has_only_subject = body.as_object().is_some_and(|fields| fields.len() == 1);
    if has_only_subject {
        bail!("specify a period such as 7y or forever, or use --hold REASON or --release");
    }
    Ok(body)
}

/// Previews the change, asks if it may erase events, and applies it.
fn change(client: &Client, args: &KeepArgs, body: &Value, as_json: bool) -> anyhow::Result<String> {
    let sets_hold = args.hold.is_some();
    let releases = args.release || args.release_hold.is_some();
    let sets_finite_period = matches!(args.term, Some(Term(Some(_))));
    let starts_expiry = sets_finite_period && !sets_hold;
    let may_erase = releases || starts_expiry;

    // Counting takes a while in a large calendar, and protection must not wait for it.
    let applies_first = sets_hold && !args.dry_run;
    if applies_first {
        client.put(PATH, body)?;
    }

    let mut dry_run_body = body.clone();
    dry_run_body["dry_run"] = json!(true);
    let mut response = client.scan("PUT", PATH, &dry_run_body)?;
    warnings(&response);
    let preview: RetentionPreview = read(&response)?;
    let events =
        if args.dry_run { plan::complete(client, PATH, body, &mut response)? } else { Vec::new() };

    let mut text = String::new();
    if sets_hold || releases {
        let kind = if args.event.is_some() { "event" } else { "calendar" };
        text += &coverage(kind, &preview, releases);
    }
    // The erasure plan lists the events of other holds, which would seem to confirm this one.
    let previews_without_hold = args.dry_run && !sets_hold;
    if previews_without_hold || may_erase {
        text += &describe(&preview.plan, &events, "To erase now");
        if preview.plan.erased.count > 0 || !preview.plan.kept.is_empty() {
            text += "This plan covers all calendars, each under its own period.\n";
        }
    }
    if args.dry_run {
        return Ok(if as_json { pretty(&response) } else { text + DRY_RUN });
    }

    if may_erase && !client.is_confirmed() {
        // The question shows the text, so the result does not repeat it.
        let text = std::mem::take(&mut text);
        ask::confirm(&format!(
            "{text}Every office also erases its own expired private events. This cannot be undone.\nContinue?"
        ))?;
    }
    if !applies_first {
        client.put(PATH, body)?;
    }

    if as_json {
        let Status { kept } = client.fetch("/v1/status")?;
        return Ok(pretty(&json!({
            "kept": kept,
            "matched": preview.matched,
            "held": preview.held,
            "released": preview.released,
            "warnings": preview.warnings.texts(),
            "warning_codes": preview.warnings.codes(),
        })));
    }
    Ok(text + &list(client, false)?)
}

/// The calendars or events that a hold or a release applies to.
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
    let status: Status = client.fetch("/v1/status")?;
    if as_json {
        return Ok(pretty(&json!({ "kept": status.kept })));
    }
    if status.kept.fields.is_empty() {
        return Ok("all calendars are kept forever\n".into());
    }
    Ok(kept(&status.kept.fields))
}

/// The table of retention periods and holds, with the events that expire soon.
pub(crate) fn kept(all: &[KeptView]) -> String {
    table(["APPLIES TO", "RETENTION", "EXPIRING"], all.iter().map(row).collect())
}

fn row(rule: &KeptView) -> [Cell; 3] {
    let subject = match (&rule.calendar, &rule.event) {
        (Some(id), _) => format!("calendar {id}"),
        (_, Some(uid)) => format!("event {uid}"),
        _ => String::new(),
    };
    let period = match rule.months {
        Some(months) => Term(Some(months)).to_string(),
        None => "forever".into(),
    };
    let expiring = if !rule.holds.is_empty() {
        styled(format!("none (legal hold: {})", clean(&rule.holds.join("; "))), YELLOW)
    } else if let Some(next) = rule.next {
        let events = counted(rule.going, "event", "events");
        cell(format!("{events} within a month, starting {}", time(next)))
    } else {
        cell("none within a month")
    };
    [cell(subject), cell(period), expiring]
}
