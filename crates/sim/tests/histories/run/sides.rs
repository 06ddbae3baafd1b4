//! The step in which an approver settles a conflict by approving one side.

use serde_json::{Value, json};

use super::Run;
use crate::histories::oracles::{conflicts, effects, read_back};
use crate::histories::step::Actor;
use crate::histories::views::Snapshot;
use crate::histories::world::{items, text};

impl Run {
    pub(super) fn approve_side(&mut self, by: Actor, choice: usize) {
        let awaited = self
            .open_conflicts(by)
            .into_iter()
            .find(|open| open["card"]["awaits_approval"] == true);
        let Some(conflict) = awaited else { return };
        let card = &conflict["card"];
        let Some(chosen) = items(&card["choices"]).iter().cycle().nth(choice) else { return };

        let before = Snapshot::take(&mut self.world, by.0);
        let pending = self.pending_names(by, &conflict);
        let line = format!("POST /v1/conflicts/{}/approve", text(&conflict["id"]));
        let body = json!({ "keep": chosen["keep"], "etag": card["etag"], "with_others": true });
        let response = self.write(by, &line, &body);
        let after = Snapshot::take(&mut self.world, by.0);
        effects::check(&mut self.world, &response.json, [&before, &after], &mut self.findings);
        self.check_surprises(by.0, &response, [&before, &after]);

        let fault = read_back::fault("an approved side");
        let has_ended = self.open_conflicts(by).iter().all(|open| open["id"] != conflict["id"]);
        self.findings.compare(fault, &response.text(), response.is_success(), has_ended);
        if !response.is_success() {
            return;
        }
        self.findings.compare(fault, "The card allowed it", &json!(true), &card["may_approve"]);
        conflicts::check_choice(
            &mut self.world,
            by,
            &conflict,
            &chosen["keep"],
            &mut self.findings,
        );
        self.rejected.release(&conflict["values"].to_string());

        let still_pending = self.pending_names(by, &conflict);
        if let Some(name) = still_pending.iter().find(|name| is_about(&conflict, name)) {
            self.findings.add(fault, format!("{name} is still pending after {chosen}"));
        }
        // Removing an amendment also takes its passages out of later ones.
        if items(&response.json["others"]).is_empty() && chosen["keep"] != "remove" {
            let mut decided = pending.iter().filter(|name| !still_pending.contains(name));
            if let Some(name) = decided.find(|name| !is_about(&conflict, name)) {
                self.findings.add(fault, format!("{name} was approved unseen with {chosen}"));
            }
        }
    }

    fn open_conflicts(&mut self, by: Actor) -> Vec<Value> {
        items(&self.world.get(by, "/v1/conflicts")["conflicts"]).to_vec()
    }

    fn pending_names(&mut self, by: Actor, conflict: &Value) -> Vec<String> {
        let policy = self.world.find(by, &format!("/v1/policies/{}", text(&conflict["uid"])));
        items(&policy["pending_changes"])
            .iter()
            .map(|change| text(&change["name"]).to_owned())
            .collect()
    }
}

/// Whether a pending change is the one that a conflict's card describes.
fn is_about(conflict: &Value, change: &str) -> bool {
    let card = &conflict["card"];
    if card["choices"][0]["days"].is_object() {
        return ["start_date", "end_date", "fasti:dates"].contains(&change);
    }
    let name = match (card["amendment"].as_str(), card["field"].as_str()) {
        _ if conflict["kind"] == "cancelled" => "fasti:status".to_owned(),
        (Some(day), None) => return change.starts_with(day),
        (Some(day), Some(field)) => format!("{day}/{field}"),
        (None, Some(field)) => field.to_owned(),
        (None, None) => format!("fasti:event/{}", text(&conflict["path"])),
    };
    name == change || name.starts_with(&format!("{change}/"))
}
