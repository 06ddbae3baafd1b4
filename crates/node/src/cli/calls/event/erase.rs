//! `fasti event erase`: destroys events, or only their history, at every office. Without arguments, it lists earlier erasures.
//!
//! An erasure remains pending until every office has received it. Its text can then stay on a disk until the next compaction.

use fasti_api::path_segment;
use fasti_model::command::{ErasurePlan, ErasureState, ErasureView, PersonErasureView};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;

use crate::cli::ask;
use crate::cli::calls::member::counted;
use crate::cli::calls::plan::{self, describe};
use crate::cli::client::{Client, Refused, read};
use crate::cli::print::{
    Cell, DRY_RUN, GREEN, PLAIN, YELLOW, ago, cell, clean, effects, pretty, signer, styled, table,
    warnings,
};

const PATH: &str = "/v1/erasures";
const COMPACTING: &str = "deleted; the text stays on this disk until compaction";

#[derive(Deserialize)]
struct Erasures {
    erasures: Vec<Listed<ErasureView>>,
    /// The requests to erase a person.
    people: Vec<Listed<PersonErasureView>>,
}

#[derive(Deserialize)]
struct Listed<T> {
    #[serde(flatten)]
    erasure: T,
    /// The number of its events that lost only their history.
    history_only: u64,
    awaits_compaction: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Options {
    pub(super) dry_run: bool,
    pub(super) csv: bool,
    pub(super) json: bool,
}

/// Erasure is permanent, so a policy's ID is only answered with its UID, and never accepted in its place.
pub(super) fn erase(
    client: &Client,
    uids: &[String],
    past: bool,
    options: Options,
) -> anyhow::Result<String> {
    erase_uids(client, uids, past, options).map_err(|error| {
        if Refused::status_of(&error) != Some(404) {
            return error;
        }
        let exists = |uid: &str| client.get(&format!("/v1/events/{}", path_segment(uid))).is_ok();
        match uids.iter().find(|id| exists(&format!("policy-{id}")) && !exists(id)) {
            Some(id) => error.context(format!("to erase policy {id}, use its UID, policy-{id}")),
            None => error,
        }
    })
}

/// Previews the erasure, asks for confirmation, and erases. With `past`, the events keep their current version.
fn erase_uids(
    client: &Client,
    uids: &[String],
    past: bool,
    Options { dry_run, csv, json }: Options,
) -> anyhow::Result<String> {
    let body = json!({ "events": uids, "keep_present": past });
    if csv {
        return plan::csv(client, PATH, &body);
    }

    let yes = client.is_confirmed();
    if dry_run || !yes {
        let mut response =
            client.post(PATH, &json!({ "events": uids, "keep_present": past, "dry_run": true }))?;
        if !json {
            warnings(&response);
        }
        let plan: ErasurePlan = read(&response)?;
        let events =
            if dry_run { plan::complete(client, PATH, &body, &mut response)? } else { Vec::new() };
        let plan = describe(&plan, &events, if past { "History to erase" } else { "To erase" })
            + &effects(&response)?;
        if dry_run {
            return Ok(if json { pretty(&response) } else { plan + DRY_RUN });
        }

        confirm(&plan, uids.len(), past)?;
    }

    // The question, or --yes, has confirmed the effects.
    let response = client.confirmed().post(PATH, &body)?;
    if json {
        return Ok(pretty(&response));
    }
    // Without --yes, the question has shown the warnings and the effects.
    if yes {
        warnings(&response);
    }
    let ErasureView { waits_for, .. } = read(&response)?;
    let text = match waits_for.is_empty() {
        true => "erased\n".to_owned(),
        false => format!(
            "erased; the data is destroyed once these offices have received the erasure: {}\n",
            clean(&waits_for.join(", "))
        ),
    };
    Ok(if yes { text + &effects(&response)? } else { text })
}

/// Shows the plan, and asks whether to erase these events, or with `past` only their history.
fn confirm(plan: &str, count: usize, past: bool) -> anyhow::Result<()> {
    let scope = match past {
        true => "all its earlier versions and approvals",
        false => "all its data and history",
    };
    let events = counted(count as u64, "event", "events");
    ask::confirm(&format!(
        "{plan}This destroys {scope}, permanently and at every office. Earlier backups still contain it.\nErase {events}?"
    ))
}

pub(super) fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let response = client.get(PATH)?;
    if json {
        return Ok(pretty(&response));
    }
    let Erasures { erasures, people } = read(&response)?;
    if erasures.is_empty() && people.is_empty() {
        return Ok("nothing was erased\n".into());
    }

    let now = Timestamp::now();
    let mut rows = Vec::from_iter(erasures.iter().map(|listed| erasure_row(listed, now)));
    rows.extend(people.iter().map(|listed| person_row(listed, now)));
    let mut text = table(["ERASED", "BY", "EVENTS", "STATE"], rows);
    // Each request has its own salt, so the node cannot tell which ones concern the same person.
    if people.len() > 1 && people.iter().any(|listed| !listed.erasure.remaining.is_empty()) {
        text.push_str("Offices count again only after a restore. If you repeated an erasure, see its latest row.\n");
    }
    Ok(text)
}

fn erasure_row(listed: &Listed<ErasureView>, now: Timestamp) -> [Cell; 4] {
    let Listed { erasure, history_only, awaits_compaction } = listed;
    let destroyed = erasure.events.saturating_sub(*history_only);
    let state = match erasure.state {
        ErasureState::Done if *awaits_compaction => styled(COMPACTING, YELLOW),
        ErasureState::Done if *history_only == 0 => styled("destroyed", GREEN),
        ErasureState::Done if destroyed == 0 => styled("history erased", GREEN),
        ErasureState::Done => {
            styled(format!("{destroyed} destroyed, history of {history_only} erased"), GREEN)
        }
        ErasureState::Void => styled("void: its office was removed", PLAIN),
        ErasureState::Pending if erasure.held > 0 => styled(
            format!("a legal hold keeps {}", counted(erasure.held, "event", "events")),
            YELLOW,
        ),
        ErasureState::Pending => {
            styled(format!("waiting for {}", erasure.waits_for.join(", ")), YELLOW)
        }
    };
    let by = signer(&erasure.by.name, erasure.by.person.as_deref());
    [cell(ago(erasure.by.time, now)), cell(by), cell(erasure.events.to_string()), state]
}

fn person_row(listed: &Listed<PersonErasureView>, now: Timestamp) -> [Cell; 4] {
    let request = &listed.erasure;
    let mut open =
        Vec::from_iter(request.pending.iter().map(|office| format!("{office} is pending")));
    for (office, count) in &request.remaining {
        open.push(format!("still named in {count} at {office}"));
    }
    if listed.awaits_compaction {
        open.push(COMPACTING.into());
    }

    let state = match open.is_empty() {
        true => styled("complete", GREEN),
        false => styled(open.join(", "), YELLOW),
    };
    [
        cell(ago(request.by.time, now)),
        cell(signer(&request.by.name, request.by.person.as_deref())),
        cell(format!("private (person {:?})", request.by.entry)),
        state,
    ]
}
