//! Steps of a staff user, and those in which one user ends another's work.

use serde_json::{Value, json};

use super::Run;
use crate::histories::oracles::{read_back, roles};
use crate::histories::step::{Actor, Fields, Item, Office, Step, User};
use crate::histories::views::Snapshot;
use crate::histories::world::{items, text};

impl Run {
    pub(super) fn act_as_staff(&mut self, office: Office, step: &Step) {
        if !self.world.has_user(Actor(office, User::Sam)) {
            return;
        }
        let before = roles::protected(&mut self.world, office);
        self.perform(step);
        let after = roles::protected(&mut self.world, office);
        self.findings.compare_sets(
            roles::fault("a staff write"),
            "Others' events",
            &before,
            &after,
        );
        let is_own = match step {
            Step::CreateEvent { uid, .. } | Step::EditCalendar { item: Item::Event(uid), .. } => {
                *uid == office.huddle()
            }
            Step::EditEvent { uid, .. } | Step::CancelEvent { uid, .. } => uid == office.huddle(),
            _ => false,
        };
        if is_own && let Some(Some((403, problem))) = self.responses.last() {
            self.findings.add(roles::fault("staff cannot change their own event"), problem.clone());
        }
    }

    /// The author submits a title, the other user retracts or discards it, and the author undoes that.
    pub(super) fn end_work(
        &mut self,
        [author, by]: [Actor; 2],
        policy: &str,
        title: &str,
        discards: bool,
    ) {
        let path = format!("/v1/policies/{policy}");
        let is_new = self.world.find(author, &path).is_null();
        let mut fields = Fields::from_iter([("title".into(), json!(title))]);
        let review = if is_new && discards { "draft" } else { "proposal" };
        fields.insert("fasti:review".into(), json!(review));
        fields.extend(is_new.then(|| ("start_date".into(), json!(self.world.today().to_string()))));
        self.publish(
            author,
            policy,
            if is_new { "policy_start" } else { "policy_update" },
            &fields,
        );
        self.settle();
        let work = |policy: &Value| {
            let content = &policy["content"];
            let is_open = content["status"] != "cancelled" && content.to_string().contains(title);
            (is_open, !items(&policy["proposed"]).is_empty())
        };
        let before = self.world.find(by, &path);
        if !work(&before).0
            || !self.world.network.is_connected()
            || !self.end(by, &before, discards)
        {
            return;
        }
        self.settle();

        let duties = self.world.get(author, "/v1/duties");
        let is_told = |duty: &Value| duty["subject"] == policy && duty["ended"].is_string();
        if !items(&duties["duties"]).iter().any(is_told) {
            let evidence = format!("{author} has only {duties}");
            return self.findings.add(roles::fault("ended work gives no duty"), evidence);
        }
        self.rejected.release_all();
        let in_force = Snapshot::take(&mut self.world, author.0);
        let response = self.write(author, &format!("POST {path}/reinstate"), &json!({}));
        if response.is_question() {
            return;
        }
        let fault = read_back::fault("reinstated work");
        self.findings.compare(fault, &response.text(), work(&before), work(&response.json));
        if discards && before["changed"] == true {
            let after = Snapshot::take(&mut self.world, author.0);
            read_back::nothing_in_force(&in_force, &after, &mut self.findings);
        }
    }

    /// Returns whether the work has ended.
    fn end(&mut self, by: Actor, policy: &Value, discards: bool) -> bool {
        let id = text(&policy["policy"]);
        let (line, body) = if !discards {
            (format!("POST /v1/policies/{id}/retract"), json!({}))
        } else if policy["terms"]["standing"] == "draft" {
            (format!("DELETE /v1/events/{}", text(&policy["uid"])), Value::Null)
        } else {
            let conflicts = self.world.get(by, "/v1/conflicts");
            let is_change = |conflict: &&Value| {
                conflict["uid"] == policy["uid"] && conflict["kind"] == "approval"
            };
            let Some(change) = items(&conflicts["conflicts"]).iter().find(is_change) else {
                return false;
            };
            (
                format!("POST /v1/conflicts/{}/resolve", text(&change["id"])),
                json!({ "keep": "restore" }),
            )
        };
        self.write(by, &line, &body).is_success()
    }
}
