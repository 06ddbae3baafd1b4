//! Performs the steps of the naive user.

use serde_json::json;

use super::Run;
use crate::histories::listener::{Listener, NAIVE};
use crate::histories::oracles::naive;
use crate::histories::step::{Format, NaiveStep, Office, Step, policy_uid};

/// Two and a half hours as pairs of a count and seconds. That covers an hourly retry, and then an hour of repeats. The first
/// jumps are short, so that a stalled request can commit between two repeats.
const RECOVERY_JUMPS: [(usize, u64); 3] = [(4, 15), (4, 120), (14, 600)];

impl Run {
    pub(super) fn perform_naive_step(&mut self, step: NaiveStep) {
        let has_subscribed = self.world.naive_office().is_some();
        match step {
            NaiveStep::Subscribe(office, format) if !has_subscribed => {
                self.world.systems.borrow_mut().listener = Some(Listener::new(office, format));
                self.subscribe_listener();
            }
            NaiveStep::Subscribe(..) | NaiveStep::RejectMany(_) => {}
            _ if !has_subscribed => {}
            NaiveStep::Become(condition) => self.world.listener().condition = condition,
            NaiveStep::Stall { seconds, symptom } => self.world.listener().stall(seconds, symptom),
            NaiveStep::Replace => self.replace_listener(),
            NaiveStep::Reject(id) => drop(self.world.listener().rejected.insert(policy_uid(id))),
        }
    }

    pub(super) fn check_listener(&mut self) {
        self.adopted_values.check(&mut self.world, &mut self.findings);
        naive::check_now(&mut self.world, &mut self.findings);
    }

    /// Ends the listener's faults, lets time pass, and compares its table. No operator helps.
    pub(super) fn let_listener_recover(&mut self) {
        if self.world.naive_office().is_none() {
            return;
        }
        self.world.listener().repair();
        if self.world.listener().is_disturbed() {
            for (count, seconds) in RECOVERY_JUMPS {
                for _ in 0..count {
                    self.world.skip(seconds);
                    self.world.wait(1);
                }
            }
            self.settle();
        }

        self.adopted_values.check(&mut self.world, &mut self.findings);
        naive::check_end(&mut self.world, &mut self.findings);
        self.world.listener().has_failed = false;
    }

    /// A restored backup can predate her subscription or her URL. She then starts again with an empty table.
    pub(super) fn resubscribe_after_restore(&mut self, restored: Office) {
        if self.world.naive_office() != Some(restored) {
            return;
        }
        let path = format!("/v1/subscriptions/{NAIVE}");
        let subscription = self.world.find(restored.operator(), &path);
        if subscription.is_null() {
            self.world.listener().replace();
            self.subscribe_listener();
        } else if !subscription.to_string().contains(&self.world.listener().host()) {
            self.replace_listener();
        }
    }

    /// Performs the history's [`NaiveStep::RejectMany`], if any. A new table then has to get past the rejected policies too.
    pub(super) fn reject_many(&mut self, history: &[Step]) {
        let count = history.iter().find_map(|step| match step {
            Step::Naive(NaiveStep::RejectMany(count)) => Some(*count),
            _ => None,
        });
        let Some(count) = count else { return };
        if self.world.naive_office().is_none() {
            return;
        }

        for number in 0..count {
            let id = format!("Rejected-{number}");
            self.world.listener().rejected.insert(policy_uid(&id));
            self.publish_for_listener(&id);
        }
        // The rejections pile up.
        for _ in 0..12 {
            self.world.wait(1);
            self.world.skip(30);
        }
        self.publish_for_listener("Welcome");
        self.settle();
        self.check_listener();

        self.replace_listener();
        self.let_listener_recover();
    }

    fn publish_for_listener(&mut self, id: &str) {
        let admin = Office::Core.operator();
        if self.world.get(admin, "/v1/policy-settings")["require_approval"] == true {
            let settings = json!({ "require_approval": false });
            self.world.expect(admin, "PATCH /v1/policy-settings", &settings);
        }
        let payload = json!({ "policy_id": id, "start_date": self.world.today().to_string() });
        let body = json!({ "type": "policy_start", "payload": payload });
        self.world.expect(admin, "POST /v1/publish", &body);
    }

    fn subscribe_listener(&mut self) {
        let listener = self.world.listener();
        let by = listener.office.operator();
        let mut settings = json!({ "name": NAIVE, "callback_url": listener.url() });
        if listener.format == Format::Plain {
            settings["format"] = json!("plain");
        }
        drop(listener);
        self.world.expect(by, "POST /v1/subscriptions", &settings);
    }

    fn replace_listener(&mut self) {
        let mut listener = self.world.listener();
        listener.replace();
        let by = listener.office.operator();
        let settings = json!({ "callback_url": listener.url() });
        drop(listener);
        self.world.expect(by, &format!("PATCH /v1/subscriptions/{NAIVE}"), &settings);
    }
}
