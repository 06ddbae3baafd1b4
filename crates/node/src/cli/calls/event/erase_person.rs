//! `fasti event erase --person`: removes a person from all events and their history, and destroys their private appointments.
//! Other offices are asked to do the same for their own private events.

use anyhow::bail;
use fasti_model::command::{ErasureAction, KeepReason, PersonErasureView, UserErasurePlan};
use serde::Deserialize;
use serde_json::json;

use super::erase::Options;
use crate::cli::ask;
use crate::cli::calls::plan::{self, describe, section};
use crate::cli::client::{Client, read};
use crate::cli::print::{self, DRY_RUN, clean, effects, pretty};

const PATH: &str = "/v1/erasures/people";

#[derive(Deserialize)]
struct Outcome {
    /// The names and addresses that were searched for.
    names: Vec<String>,
    /// The user that the argument was taken to mean.
    matched: Option<String>,
    warnings: Vec<String>,
    plan: UserErasurePlan,
    other_records: u64,
    other_offices: Vec<String>,
    request: Option<PersonErasureView>,
}

pub(super) fn call(
    client: &Client,
    person: &str,
    void_approvals: &[String],
    options: Options,
) -> anyhow::Result<String> {
    let body = |dry_run: bool| json!({ "person": person, "void_approvals": void_approvals, "dry_run": dry_run });
    let send = |dry_run: bool| client.scan("POST", PATH, &body(dry_run));
    if options.csv {
        return plan::csv(client, PATH, &body(true));
    }

    if options.dry_run || !client.is_confirmed() {
        let mut response = send(true)?;
        let mut outcome: Outcome = read(&response)?;
        if options.dry_run {
            outcome.plan.events = plan::complete(client, PATH, &body(true), &mut response)?;
        }
        let text = summary(&outcome, "to erase") + &effects(&response)?;
        if options.dry_run {
            return Ok(if options.json { pretty(&response) } else { text + DRY_RUN });
        }
        ask::confirm(&format!("{text}This cannot be undone. Erase this person?"))?;
    }

    let response = send(false)?;
    let outcome: Outcome = read(&response)?;
    let text = if options.json {
        pretty(&response)
    } else {
        summary(&outcome, "erased") + &effects(&response)?
    };
    if !outcome.plan.plan.kept.is_empty() {
        print::out(&text)?;
        bail!("the erasure is incomplete: some events still name the person");
    }
    Ok(text)
}

fn summary(outcome: &Outcome, verb: &str) -> String {
    let mut text = String::new();
    if let Some(user) = &outcome.matched {
        text += &format!("Matched: {}\n", clean(user));
    }
    text += &format!("Searched for: {}\n", clean(&outcome.names.join(", ")));

    let UserErasurePlan { plan, destroyed, edited, events, .. } = &outcome.plan;
    // Private appointments get a section of their own, and the rest of the plan follows.
    let mut rest = plan.clone();
    let mut other_events = events.clone();
    if destroyed.count > 0 {
        let events = events.iter().filter(|event| event.action == ErasureAction::Erase);
        text.push_str(&section(
            &format!("Private appointments {verb} entirely"),
            destroyed,
            events,
        ));
        other_events.retain(|event| event.action != ErasureAction::Erase);
        rest.erased = edited.clone();
    }
    text.push_str(&describe(&rest, &other_events, &format!("Person and history {verb}")));

    // A calendar or a resource that names the person is no event, so it needs another remedy.
    let in_text = plan.kept.get(&KeepReason::Text).into_iter().flat_map(|kept| &kept.examples);
    for (prefix, note) in [
        (
            "fasti:calendar/",
            "edit fasti:calendar/ID in a calendar app, or with PATCH /v1/calendars/ID",
        ),
        ("fasti:resource/", "rename fasti:resource/ID with fasti resource edit"),
    ] {
        if in_text.clone().any(|(uid, _)| uid.starts_with(prefix)) {
            text.push_str(&format!("Note: {note}\n"));
        }
    }

    text.extend(outcome.warnings.iter().map(|warning| format!("Note: {}\n", clean(warning))));
    if outcome.other_records > 0 {
        text.push_str(&format!(
            "Other records that remain, such as bookings: {}\n",
            outcome.other_records
        ));
    }
    let offices = clean(&outcome.other_offices.join(", "));
    text.push_str(&match &outcome.request {
        _ if offices.is_empty() => String::new(),
        Some(_) => {
            format!("Pending offices: {offices}. Run `fasti event erase` to see their results.\n")
        }
        None => format!("Offices that will also search their private events: {offices}\n"),
    });
    text + "Copies can remain in backups, audit logs, user accounts, sent mail and calendar sync state.\n"
}
