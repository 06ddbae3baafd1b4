//! `fasti conflicts approve`: resolves a conflict in a policy, and approves the chosen side in the same step.
//!
//! Other pending terms may have to be approved with it. A dry run finds them, so that the user can confirm them first.

use std::fmt::Write as _;

use anyhow::Context as _;
use fasti_api::path_segment;
use fasti_model::command::ApprovedSide;
use serde_json::json;

use super::{chosen_value, find_card};
use crate::args::ApproveSideArgs;
use crate::cli::ask::confirm_effects;
use crate::cli::client::{Client, read, write_path};
use crate::cli::print::{DRY_RUN, clean, effects, pretty, warnings};

pub(super) fn call(client: &Client, args: &ApproveSideArgs, json: bool) -> anyhow::Result<String> {
    let id = &args.id;
    let card = find_card(client, id)?
        .with_context(|| format!("no open conflict has the ID {id:?}; see fasti conflicts"))?;
    let keep =
        chosen_value(client, id, args.keep.clone().unwrap_or_default(), args.side.as_deref())?;
    let etag = args.if_match.clone().or(card.etag);

    let path = format!("/v1/conflicts/{}/approve", path_segment(id));
    let mut body = args.reason.added_to(json!({ "keep": keep, "etag": etag, "with_others": true }));
    // The approval itself asks for a confirmation, so the preview before it must not be refused.
    let previewer = if args.dry_run { client.clone() } else { client.confirmed() };
    let mut response = previewer.post(&write_path(&path, true), &body)?;
    let side: ApprovedSide = read(&response)?;

    if !args.dry_run {
        let has_others = !side.others.is_empty();
        if has_others && !client.is_confirmed() {
            confirm_effects(&others(&side), "Approve all of this?")?;
        }
        body["with_others"] = json!(has_others);
        response = client.post(&path, &body)?;
    }
    if json {
        return Ok(pretty(&response));
    }

    warnings(&response);
    let effects = effects(&response)?;
    Ok(match (args.dry_run, side.approved) {
        (true, _) => others(&side) + &effects + DRY_RUN,
        (false, true) => format!("approved; the conflict is resolved\n{effects}"),
        (false, false) => {
            format!("this side was already adopted; the conflict is resolved\n{effects}")
        }
    })
}

/// The terms that are approved with the side. Empty without any.
fn others(side: &ApprovedSide) -> String {
    let mut out = match (side.others.is_empty(), side.whole) {
        (true, _) => return String::new(),
        (false, true) => {
            "The policy has no adopted version, so this approves all of it:\n".to_owned()
        }
        (false, false) => "This side can be approved only together with:\n".to_owned(),
    };
    for term in &side.others {
        let before =
            if side.whole { String::new() } else { format!("{} -> ", clean(&term.before)) };
        let _ = writeln!(out, "  {}: {before}{}", clean(&term.label), clean(&term.after));
    }
    out
}
