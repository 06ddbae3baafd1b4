//! A write's reason reads back in the history, and changes none of its effects.

use serde_json::Value;

use super::{Fault, Findings, Rule};
use crate::histories::step::{Actor, policy_uid};
use crate::histories::world::{Response, World, items};

pub(crate) const LOST: Fault = Fault(Rule::WritesReadBack, "a reason");
const HAS_EFFECT: Fault = Fault(Rule::EffectsAreTrue, "a reason has an effect");

/// The state before a write with a reason.
pub(crate) struct Reasoned<'a> {
    by: Actor,
    reason: &'a str,
    history_path: String,
    history: Value,
    /// The effects of the same write without that reason.
    effects: Value,
}

impl<'a> Reasoned<'a> {
    pub(crate) fn read(
        world: &mut World,
        by: Actor,
        policy: &str,
        (line, body): (&str, &Value),
        reason: &'a str,
    ) -> Self {
        let history_path = format!("/v1/events/{}/history", policy_uid(policy));
        let dry_run = format!("{line}?dry_run=true&confirm=true");
        let effects = world.send(by, &dry_run, body).json["effects"].take();
        Self { by, reason, history: world.find(by, &history_path), history_path, effects }
    }

    pub(crate) fn check(&self, world: &mut World, response: &Response, findings: &mut Findings) {
        if !response.is_success() {
            return;
        }
        findings.compare(HAS_EFFECT, "The effects", &self.effects, &response.json["effects"]);
        let history = world.find(self.by, &self.history_path);
        let is_old = |edit: &&Value| {
            items(&self.history["edits"]).iter().any(|old| old["entry"] == edit["entry"])
        };
        let new = Vec::from_iter(items(&history["edits"]).iter().filter(|edit| !is_old(edit)));
        if !new.is_empty() && new.iter().all(|edit| edit["reason"] != self.reason) {
            findings.add(LOST, format!("{:?} is in none of {new:?}", self.reason));
        }
    }
}
