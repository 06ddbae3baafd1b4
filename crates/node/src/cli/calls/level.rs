//! Feature levels: `fasti member activate-level`, and the upgrade state in `fasti status`.
//!
//! A level is a set of features that a network may use. Each node *supports* the levels of its release, and an admin's node
//! makes one *active* for all, permanently.

use fasti_base::error::CommandError;
use fasti_base::level::{Level, LevelView, OfficeLevel};
use serde::Deserialize;
use serde_json::json;

use crate::args::ActivateLevelArgs;
use crate::cli::ask;
use crate::cli::client::Client;
use crate::cli::print::{Cell, RED, YELLOW, cell, clean, pretty, styled};
use crate::cli::response::Whole;

/// The part of `GET /v1/status` about levels.
#[derive(Deserialize)]
struct Status {
    level: Whole<LevelView>,
}

pub(crate) fn activate(
    client: &Client,
    args: &ActivateLevelArgs,
    json: bool,
) -> anyhow::Result<String> {
    let view = client.fetch::<Status>("/v1/status")?.level.fields;
    let level = args.level.map_or(view.supported, Level);
    let outdated = view.waiting_for.into_iter().filter(|office| office.supported < level);
    let offices: Vec<String> = outdated.map(|office| office.name).collect();
    let force = args.force && level > view.active && !offices.is_empty();
    if force {
        let warning = CommandError::OfficesOutdated { level, offices }.to_string();
        // With --json, standard error is reserved for one JSON document.
        if !json {
            anstream::eprintln!("warning: {}", clean(&warning));
        }
        if !client.is_confirmed() {
            let context = if json { format!("{warning}. ") } else { String::new() };
            ask::confirm(&format!("{context}Activate level {level} permanently?"))?;
        }
    }

    client.put("/v1/level", &json!({ "level": level, "force": force }))?;
    Ok(if json {
        pretty(&client.fetch::<Status>("/v1/status")?.level.json)
    } else {
        format!("feature level {level} is active\n")
    })
}

/// The rows of `fasti status`.
pub(crate) fn facts(view: &LevelView) -> Vec<(&'static str, Cell)> {
    let LevelView { active, supported, waiting_for } = view;
    let mut facts = vec![("level", cell(active.to_string()))];
    if *active < Level::FLOOR {
        let text = format!("until an admin runs `fasti member activate-level {}`", Level::FLOOR);
        facts.push(("read-only", styled(text, RED)));
    }
    if active < supported {
        let text = if waiting_for.is_empty() {
            format!("level {supported} is ready, and is waiting for an admin office")
        } else {
            format!("level {supported} is waiting for {}", names(waiting_for.iter()))
        };
        facts.push(("upgrade", styled(text, YELLOW)));
    }
    let outdated = names(waiting_for.iter().filter(|office| office.supported < *active));
    if !outdated.is_empty() {
        let text = format!("{outdated} cannot see new changes until upgraded");
        facts.push(("outdated", styled(text, RED)));
    }
    facts
}

fn names<'a>(offices: impl Iterator<Item = &'a OfficeLevel>) -> String {
    let name = |office: &OfficeLevel| {
        format!("{} ({})", office.name, office.version.as_deref().unwrap_or("version unknown"))
    };
    offices.map(name).collect::<Vec<_>>().join(", ")
}
