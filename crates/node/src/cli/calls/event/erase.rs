//! `fasti event erase`

use fasti_api::path_segment;
use fasti_core::command::{ErasurePlan, ErasureState, ErasureView, PersonErasureView};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;

use crate::cli::ask;
use crate::cli::calls::member::counted;
use crate::cli::calls::plan::{self, describe};
use crate::cli::client::{Client, Refused, read};
use crate::cli::print::{
    DRY_RUN, GREEN, PLAIN, YELLOW, ago, cell, clean, effects, pretty, signer, styled, table,
    warnings,
};

const PATH: &str = "/v1/erasures";
const COMPACTING: &str = "deleted; the text stays on this disk until compaction";

#[derive(Deserialize)]
struct Listed<T> {
    #[serde(flatten)]
    erasure: T,
    #[serde(default)]
    history_only: u64,
    #[serde(default)]
    awaits_compaction: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Options {
    pub(super) yes: bool,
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
        let is_unknown =
            error.downcast_ref::<Refused>().is_some_and(|refused| refused.status == 404);
        let exists = |uid: &str| client.get(&format!("/v1/events/{}", path_segment(uid))).is_ok();
        match uids.iter().find(|id| is_unknown && exists(&format!("policy-{id}")) && !exists(id)) {
            Some(id) => error.context(format!("to erase policy {id}, use its UID, policy-{id}")),
            None => error,
        }
    })
}

fn erase_uids(
    client: &Client,
    uids: &[String],
    past: bool,
    Options { yes, dry_run, csv, json }: Options,
) -> anyhow::Result<String> {
    let body = json!({ "events": uids, "keep_present": past });
    if csv {
        return plan::csv(client, PATH, &body);
    }
    if dry_run || !yes {
        let mut answer =
            client.post(PATH, &json!({ "events": uids, "keep_present": past, "dry_run": true }))?;
        if !json {
            warnings(&answer);
        }
        let plan: ErasurePlan = read(&answer)?;
        let events =
            if dry_run { plan::complete(client, PATH, &body, &mut answer)? } else { Vec::new() };
        let plan = describe(&plan, &events, if past { "History to erase" } else { "To erase" })
            + &effects(&answer)?;
        if dry_run {
            return Ok(if json { pretty(&answer) } else { plan + DRY_RUN });
        }
        let what = match past {
            true => "all its earlier versions and approvals",
            false => "all its data and history",
        };
        let events = counted(uids.len() as u64, "event", "events");
        ask::confirm(&format!(
            "{plan}This destroys {what}, permanently and at every office. Earlier backups still contain it.\nErase {events}?"
        ))?;
    }
    let answer = client.post(PATH, &body)?;
    if json {
        return Ok(pretty(&answer));
    }
    if yes {
        warnings(&answer);
    }
    let ErasureView { waits_for, .. } = read(&answer)?;
    let text = match waits_for.is_empty() {
        true => "erased\n".to_owned(),
        false => format!(
            "erased; the data is destroyed once these offices have received the erasure: {}\n",
            clean(&waits_for.join(", "))
        ),
    };
    Ok(if yes { text + &effects(&answer)? } else { text })
}

pub(super) fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let answer = client.get(PATH)?;
    if json {
        return Ok(pretty(&answer));
    }
    let erasures: Vec<Listed<ErasureView>> = read(&answer["erasures"])?;
    let people = answer
        .get("people")
        .map(read::<Vec<Listed<PersonErasureView>>>)
        .transpose()?
        .unwrap_or_default();
    if erasures.is_empty() && people.is_empty() {
        return Ok("nothing was erased\n".into());
    }
    let now = Timestamp::now();
    let rows = erasures.iter().map(|Listed { erasure: it, history_only, awaits_compaction }| {
        let state = match it.state {
            ErasureState::Done if *awaits_compaction => styled(COMPACTING, YELLOW),
            ErasureState::Done => match (it.events.saturating_sub(*history_only), history_only) {
                (_, 0) => styled("destroyed", GREEN),
                (0, _) => styled("history erased", GREEN),
                (whole, _) => {
                    styled(format!("{whole} destroyed, history of {history_only} erased"), GREEN)
                }
            },
            ErasureState::Void => styled("void: its office was removed", PLAIN),
            ErasureState::Pending if it.held > 0 => styled(
                format!("a legal hold keeps {}", counted(it.held, "event", "events")),
                YELLOW,
            ),
            ErasureState::Pending => {
                styled(format!("waiting for {}", it.waits_for.join(", ")), YELLOW)
            }
        };
        let by = signer(&it.by.name, it.by.person.as_deref());
        [cell(ago(it.by.time, now)), cell(by), cell(it.events.to_string()), state]
    });
    let requests = people.iter().map(|Listed { erasure: request, awaits_compaction, .. }| {
        let pending = request.pending.iter().map(|office| format!("{office} is pending"));
        let remaining = request
            .remaining
            .iter()
            .map(|(office, count)| format!("still named in {count} at {office}"));
        let compacting = awaits_compaction.then(|| COMPACTING.to_owned());
        let open = pending.chain(remaining).chain(compacting).collect::<Vec<_>>().join(", ");
        let state = if open.is_empty() { styled("complete", GREEN) } else { styled(open, YELLOW) };
        let by = signer(&request.by.name, request.by.person.as_deref());
        [
            cell(ago(request.by.time, now)),
            cell(by),
            cell(format!("private (person {:?})", request.by.entry)),
            state,
        ]
    });
    let mut text = table(["ERASED", "BY", "EVENTS", "STATE"], rows.chain(requests).collect());
    // Each request has its own salt, so the node cannot tell which ones concern the same person.
    if people.len() > 1 && people.iter().any(|listed| !listed.erasure.remaining.is_empty()) {
        text.push_str("Offices count again only after a restore. If you repeated an erasure, see its latest row.\n");
    }
    Ok(text)
}
