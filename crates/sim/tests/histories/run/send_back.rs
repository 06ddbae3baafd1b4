//! The step in which both approvers write one change, and get it adopted.

use serde_json::json;

use super::Run;
use crate::histories::oracles::dead_ends::{self, ALONE, NO_WAY_OUT, UNWARNED};
use crate::histories::step::{Actor, Fields};
use crate::histories::world::text;

impl Run {
    pub(super) fn send_back(
        &mut self,
        [author, corrector]: [Actor; 2],
        policy: &str,
        [title, corrected]: &[String; 2],
    ) {
        self.reconnect();
        let path = format!("/v1/policies/{policy}");
        if self.propose_title(author, policy, title).is_none() {
            return;
        }
        let Some(notes) = self.propose_title(corrector, policy, corrected) else { return };
        let view = self.world.find(corrector, &path);
        if view["disputed"] == true || view["content"]["title"] != *corrected {
            return;
        }

        // The author wrote only an earlier period's title if an amendment has one of its own.
        if !dead_ends::is_barred(&mut self.world, author, policy) {
            return;
        }
        if !notes.contains("no approver can approve") {
            self.findings.add(UNWARNED, format!("{corrector} was told only {notes}"));
        }
        dead_ends::check(&mut self.world, &mut self.findings);

        self.decide(corrector, policy, "reject", &json!({ "reason": "Please check my title" }));
        self.settle();
        // As after any step: the next decision ends the other authors' notices of this one.
        self.requests.check_results(&mut self.world, &mut self.findings);
        if self.propose_title(author, policy, corrected).is_none() {
            return;
        }

        let shown = self.world.find(author, &path);
        if !shown["take_over"].is_null() {
            if !dead_ends::is_barred(&mut self.world, corrector, policy) {
                self.findings.add(ALONE, format!("{corrector} needs no take-over of {shown}"));
            }
            self.etag = Some(text(&shown["etag"]).to_owned());
            let response = self.write(author, &format!("POST {path}/propose"), &json!({}));
            self.settle();
            if response.is_question() {
                return;
            }
        }

        if !dead_ends::is_barred(&mut self.world, author, policy) {
            self.findings.add(ALONE, format!("{author} may approve {shown}"));
        }
        if dead_ends::is_barred(&mut self.world, corrector, policy) {
            self.findings.add(NO_WAY_OUT, format!("{corrector} still cannot approve {shown}"));
        }
        self.decide(corrector, policy, "approve", &json!({}));
    }

    /// Returns the response's warnings, or `None` if it was refused.
    fn propose_title(&mut self, by: Actor, policy: &str, title: &str) -> Option<String> {
        let mut fields = Fields::from_iter([
            ("title".into(), json!(title)),
            ("fasti:review".into(), json!("proposal")),
        ]);
        let is_new = self.world.find(by, &format!("/v1/policies/{policy}")).is_null();
        if is_new {
            fields.insert("start_date".into(), json!(self.world.today().to_string()));
        }

        self.publish(by, policy, if is_new { "policy_start" } else { "policy_update" }, &fields);
        self.settle();
        let (status, notes) = self.responses.last()?.clone()?;
        (status < 300).then_some(notes)
    }
}
