//! Performs the steps of an audit.

use serde_json::{Value, json};

use super::{RECEIPT_SECONDS, Run};
use crate::histories::step::{AuditStep, Office};
use crate::histories::systems::Trial;

impl Run {
    pub(super) fn perform_audit_step(&mut self, step: AuditStep) {
        match step {
            AuditStep::ReadReports => {
                self.settle();
                self.world.wait(RECEIPT_SECONDS);
                self.settle();
                self.audits.check(&mut self.world, &mut self.findings);
            }
            AuditStep::AddTrial { office, is_failing } => self.add_trial(office, is_failing),
            AuditStep::RemoveTrials => self.remove_trials(),
        }
    }

    pub(super) fn remove_trials(&mut self) {
        let count = self.world.systems.borrow().trials.len();
        for number in 0..count {
            let mut systems = self.world.systems.borrow_mut();
            let trial = &mut systems.trials[number];
            let was_subscribed = std::mem::take(&mut trial.is_subscribed);
            let operator = trial.office.operator();
            drop(systems);

            if was_subscribed {
                let line = format!("DELETE /v1/subscriptions/trial-{number}");
                self.world.expect(operator, &line, &Value::Null);
            }
        }
    }

    fn add_trial(&mut self, office: Office, is_failing: bool) {
        let number = self.world.systems.borrow().trials.len();
        let trial = Trial { office, is_failing, is_subscribed: true, records: Default::default() };
        self.world.systems.borrow_mut().trials.push(trial);

        let settings = json!({
            "name": format!("trial-{number}"), "callback_url": format!("http://trial-{number}.invalid/"),
            "kind": "webhook", "format": "plain", "start": "beginning", "options": { "effective": true },
        });
        self.world.expect(office.operator(), "POST /v1/subscriptions", &settings);
    }
}
