//! Rival proposals from two offices and their settlement, which random steps rarely produce.

use fasti_sim::Rng;
use serde_json::json;

use super::Generator;
use crate::histories::step::{Actor, Office, Step, User};

impl Generator {
    /// It has random numbers of its own, so the other steps of a seed do not depend on it.
    pub(super) fn maybe_settle_rivals(&mut self, seed: u64) {
        let shared = std::mem::replace(&mut self.rng, Rng::new(!seed));
        if self.rng.chance(0.4) {
            self.settle_rivals();
        }
        self.rng = shared;
    }

    fn settle_rivals(&mut self) {
        let policy = self.policy();
        let field = self.pick(&["title", "limit", "start_date", "end_date"]);
        self.steps.extend([Step::Reconnect, Step::Isolate(Office::Boston)]);
        for office in [Office::Boston, Office::Core] {
            let mut fields = self.fields(&[field]);
            fields.insert("fasti:review".into(), json!("proposal"));
            let by = Actor(office, User::Bob);
            self.steps.push(Step::Publish { by, policy, kind: "policy_update", fields });
        }
        self.steps.push(Step::Reconnect);

        let by = self.approver();
        if self.rng.chance(0.3) {
            self.steps.push(Step::Decide { by, policy, action: "approve", body: json!({}) });
        }
        let choice = self.rng.below(3) as usize;
        match self.rng.below(5) {
            0 => {}
            1 => self.steps.push(Step::Resolve { by, choice }),
            _ => self.steps.push(Step::ApproveSide { by, choice }),
        }
    }
}
