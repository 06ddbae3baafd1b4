//! The controls in the demo's Network view. They run inside each node, because the demo's own process may have ended. A node
//! finds the others in the directories beside its own, and uses their HTTP APIs.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use fasti_api::services::{Demo, ServiceError};
use fasti_runtime::NodeFile;
use jiff::ToSpan as _;
use jiff::civil::Date;
use serde::Deserialize;
use serde_json::{Value, json};

use super::AS_FASTI;
use super::acts::{PATH, POLICY, UID, text};
use super::systems::{FOLDER, NAME};
use crate::cluster::Api;

/// The titles and texts of the policies that visitors publish, in turn.
const SAMPLES: [(&str, &str); 4] = [
    ("Field Lighting", "Field lights go off 30 minutes after the last booked game."),
    ("Heat Safety", "Outdoor practice stops when the heat index reaches 100°F."),
    ("Referee Training", "Referees complete a rules course before each season."),
    (
        "Concussion Protocol",
        "A player with a suspected concussion needs a doctor's note to return.",
    ),
];

/// Each office's *system* is a directory that its node delivers to. It is broken by renaming it to this.
const MOVED_FOLDER: &str = "scheduling.broken";

/// The controls for the node in `dir`, or `None` unless the demo started it.
pub(crate) fn for_node(dir: &Path) -> Option<Arc<dyn Demo>> {
    std::env::var_os(AS_FASTI)?;
    Some(Arc::new(Controls { dir: dir.to_owned() }))
}

struct Controls {
    dir: PathBuf,
}

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
enum Action {
    /// Publishes a new policy at this node.
    Publish,
    /// Cuts all links of one office, and restores all others.
    Disconnect { office: String },
    /// Edits the demo's policy at a disconnected office and at another one.
    Edit,
    /// Restores all links.
    Reconnect,
    /// Gives the demo's policy another first day at one office.
    Move { office: String, date: String },
    /// Takes an office's system away, and publishes a policy that it then misses.
    Break { office: String },
    /// Restores all systems.
    Repair,
}

/// A running node of the demo.
struct Office {
    id: String,
    name: String,
    is_disconnected: bool,
    dir: PathBuf,
    api: Api,
}

impl Demo for Controls {
    fn state(&self) -> Result<Value, ServiceError> {
        let offices = self.offices()?;
        let copies = sides(&offices).into_iter().flatten().map(Office::policy);
        let broken = offices.iter().find(|office| office.is_broken()).map(|office| &office.name);
        let systems = offices.iter().filter(|office| office.dir.join(FOLDER).exists());
        let systems = Vec::from_iter(
            systems.map(|office| json!({ "office": office.id, "name": office.name })),
        );
        Ok(
            json!({ "sides": copies.collect::<anyhow::Result<Vec<_>>>()?, "broken": broken, "systems": systems }),
        )
    }

    fn act(&self, action: Value) -> Result<Value, ServiceError> {
        let offices = self.offices()?;
        let policy = match serde_json::from_value(action)? {
            Action::Publish => Some(publish(&offices)?),
            Action::Disconnect { office } => isolate(&offices, Some(&office)).map(|()| None)?,
            Action::Edit => edit(&offices).map(|()| Some(UID.to_owned()))?,
            Action::Reconnect => isolate(&offices, None).map(|()| None)?,
            Action::Move { office, date } => {
                find(&offices, &office)?.update(json!({ "start_date": date }))?;
                Some(UID.to_owned())
            }
            Action::Break { office } => {
                find(&offices, &office)?.break_system()?;
                Some(publish(&offices)?)
            }
            Action::Repair => {
                offices.iter().filter(|office| office.is_broken()).try_for_each(Office::repair)?;
                None
            }
        };
        Ok(json!({ "uid": policy }))
    }
}

impl Controls {
    /// The nodes that respond: this one, and then the others by name.
    fn offices(&self) -> anyhow::Result<Vec<Office>> {
        let root = self.dir.parent().context("the demo's directory is missing")?;
        let mut dirs: Vec<_> = root.read_dir()?.flatten().map(|entry| entry.path()).collect();
        dirs.sort_by_key(|dir| (*dir != self.dir, dir.clone()));
        Ok(dirs.iter().filter_map(|dir| Office::open(dir).ok()).collect())
    }
}

impl Office {
    fn open(dir: &Path) -> anyhow::Result<Self> {
        let api = Api::new(&NodeFile::read(dir)?)?;
        let status = api.get("/v1/status")?;
        let is_disconnected = status["peers"] == json!([]);
        let (id, name) = (text(&status, "office"), text(&status, "name"));
        Ok(Self { id, name, is_disconnected, dir: dir.to_owned(), api })
    }

    fn is_broken(&self) -> bool {
        self.dir.join(MOVED_FOLDER).exists()
    }

    /// A failed test marks the system as failing at once. Failed deliveries take longer.
    fn break_system(&self) -> anyhow::Result<()> {
        std::fs::rename(self.dir.join(FOLDER), self.dir.join(MOVED_FOLDER))
            .context("that office has no working system")?;
        self.api.ask("POST", &format!("/v1/subscriptions/{NAME}/test"), &[], "").map(drop)
    }

    /// Resuming the subscription ends its wait for the next retry.
    fn repair(&self) -> anyhow::Result<()> {
        std::fs::rename(self.dir.join(MOVED_FOLDER), self.dir.join(FOLDER))?;
        for paused in [true, false] {
            self.api.send(
                "PATCH",
                &format!("/v1/subscriptions/{NAME}"),
                &json!({ "paused": paused }),
            )?;
        }
        Ok(())
    }

    fn update(&self, mut payload: Value) -> anyhow::Result<()> {
        payload["policy_id"] = json!(POLICY);
        let body = json!({ "type": "policy_update", "payload": payload });
        // Another office may have changed a value since this button last set it, so it would look like a resend.
        self.api.send("POST", "/v1/publish?confirm=true", &body).map(drop)
    }

    /// The fields that [`edit`] changes, as this office has them.
    fn policy(&self) -> anyhow::Result<Value> {
        let event = self.api.get(PATH)?;
        Ok(json!({
            "office": self.id, "name": self.name, "disconnected": self.is_disconnected,
            "date": text(&event, "start").get(..10), "title": event["title"], "description": event["description"],
            "budget": event["fasti:policy"]["payload"]["budget"],
        }))
    }
}

/// A connected office, and a disconnected one if there is any. Otherwise the second is another connected office.
fn sides(offices: &[Office]) -> Option<[&Office; 2]> {
    let far = offices.iter().find(|office| office.is_disconnected).or(offices.last())?;
    Some([offices.iter().find(|office| office.id != far.id)?, far])
}

fn find<'a>(offices: &'a [Office], id: &str) -> anyhow::Result<&'a Office> {
    offices.iter().find(|office| office.id == id).context("that office is not running")
}

/// Returns the new policy's UID.
fn publish(offices: &[Office]) -> anyhow::Result<String> {
    let api = &offices.first().context("no node is running")?.api;
    let count = api.get("/v1/policies")?["policies"].as_array().map_or(0, Vec::len);
    // Both sides of a partition can reach the same number. They then publish the same policy, which merges.
    let id = format!("SAFE-{}", 100 + count);
    let (title, description) = SAMPLES[count % SAMPLES.len()];
    let today = text(&api.get("/v1/policy-settings")?, "today");

    let payload =
        json!({ "policy_id": id, "title": title, "description": description, "start_date": today });
    let body = json!({ "type": "policy_start", "payload": payload });
    let written = api.send("POST", "/v1/publish", &body)?;
    Ok(text(&written, "uid"))
}

/// Cuts the links between the office with this ID and all others. `None` restores all links.
fn isolate(offices: &[Office], isolated: Option<&str>) -> anyhow::Result<()> {
    let is_isolated = |office: &Office| isolated == Some(office.id.as_str());
    ensure!(isolated.is_none() || offices.iter().any(is_isolated), "that office is not running");
    for office in offices {
        let others = offices.iter().filter(|other| is_isolated(other) != is_isolated(office));
        let cut: Vec<_> = others.map(|other| &other.id).collect();
        office.api.send("PUT", "/v1/faults", &json!({ "cut": cut }))?;
    }
    Ok(())
}

/// Each side moves the date, where the newer one wins, and changes a sentence of its own, which merges.
fn edit(offices: &[Office]) -> anyhow::Result<()> {
    let sides = sides(offices).filter(|[_, far]| far.is_disconnected);
    let [near, far] = sides.context("disconnect an office first")?;
    // The days by which each office moves the date, and the two phrases that it swaps, so that the action can be repeated.
    let edits = [(near, 7, ["Clubs and schools", "Only clubs"]), (far, 14, ["travel", "coaching"])];
    for (office, days, [one, other]) in edits {
        let policy = office.policy()?;
        let date = text(&policy, "date").parse::<Date>()?.checked_add(days.days())?;
        let old = text(&policy, "description");
        let new = if old.contains(one) { old.replace(one, other) } else { old.replace(other, one) };
        office.update(json!({ "start_date": date.to_string(), "description": new }))?;
    }
    Ok(())
}
