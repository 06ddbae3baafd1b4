//! An outage across an amendment's first day, with changing subscriptions and an auditor who reads the reports.

use fasti_sim::Rng;
use jiff::ToSpan as _;
use serde_json::json;

use super::Generator;
use crate::histories::step::{AuditStep, Step};

const READ_REPORTS: Step = Step::Audit(AuditStep::ReadReports);

impl Generator {
    /// It has random numbers of its own, so the other steps of a seed do not depend on it.
    pub(super) fn maybe_audit(&mut self, seed: u64) {
        let shared = std::mem::replace(&mut self.rng, Rng::new(seed.rotate_left(17)));
        if self.rng.chance(0.5) {
            self.audit();
        }
        self.rng = shared;
    }

    fn audit(&mut self) {
        let policy = self.policy();
        self.steps.push(Step::Check);
        self.amend_from_tomorrow(policy);
        self.disturb_systems();
        self.end_day();

        match self.rng.below(4) {
            0 => {
                let by = self.approver();
                self.steps.push(Step::Decide { by, policy, action: "revoke", body: json!({}) });
            }
            1 => self.succeed(),
            2 => self.amend_from_tomorrow(policy),
            _ => {}
        }
        self.end_day();

        self.steps.push(Step::Audit(AuditStep::RemoveTrials));
        self.disturb_systems();
        self.steps.extend([READ_REPORTS, Step::Check, READ_REPORTS]);
    }

    fn amend_from_tomorrow(&mut self, policy: &'static str) {
        let mut fields = self.fields(&["title", "limit"]);
        fields.insert("fasti:from".into(), json!((self.today + 1.day()).to_string()));
        let author = self.editor();
        self.steps.push(Step::Publish { by: author, policy, kind: "policy_update", fields });

        if self.rng.chance(0.7) {
            let by = self.approver();
            self.steps.push(Step::Decide { by, policy, action: "approve", body: json!({}) });
        }
    }

    fn disturb_systems(&mut self) {
        if self.rng.chance(0.6) {
            let trial =
                AuditStep::AddTrial { office: self.office(), is_failing: self.rng.chance(0.5) };
            self.steps.push(Step::Audit(trial));
        }
        if self.rng.chance(0.6) {
            let office = self.office();
            self.steps.push(Step::Outage(office));
        }
    }

    fn end_day(&mut self) {
        self.today += 1.day();
        self.steps.extend([READ_REPORTS, Step::Wait { days: 1 }]);
    }
}
