//! Adds the naive user, and the faults of her listener, to a finished history.

use fasti_sim::Rng;

use super::{DAYS_MAX, Generator};
use crate::histories::step::{Condition, FIRST_DAY, Format, NaiveStep, Office, Step, Symptom};

/// The node's timeout is 15 seconds. These fall before, between and after its first two repeats.
const STALL_SECONDS: [i64; 4] = [20, 45, 200, 540];

impl Generator {
    /// It has random numbers of its own, so the other steps of a seed do not depend on it.
    pub(super) fn maybe_add_naive_user(&mut self, seed: u64) {
        let shared = std::mem::replace(&mut self.rng, Rng::new(seed.rotate_left(29)));
        if self.rng.chance(0.6) {
            self.add_naive_user();
        }
        self.rng = shared;
    }

    fn add_naive_user(&mut self) {
        let office = self.office();
        let format = self.pick(&[Format::Plain, Format::CloudEvents]);
        let subscribed = self.insert_from(0, NaiveStep::Subscribe(office, format));

        for _ in 0..self.rng.below(4) {
            let fault = self.listener_fault();
            let position = self.insert_from(subscribed + 1, fault);
            if matches!(fault, NaiveStep::Become(_)) && self.rng.chance(0.7) {
                self.insert_from(position + 1, NaiveStep::Become(Condition::Working));
            }
        }

        // Random steps rarely change a policy at the right moment, and later changes repair the row.
        match self.rng.below(6) {
            0 | 1 => self.overtake_a_request(office),
            2 => self.fail_for_a_week(),
            3 => self.steps.push(Step::Naive(NaiveStep::RejectMany(20))),
            _ => {}
        }
    }

    fn listener_fault(&mut self) -> NaiveStep {
        match self.rng.below(7) {
            0 | 1 => self.outage(),
            2..5 => self.stall(),
            5 => NaiveStep::Replace,
            _ => NaiveStep::Reject(self.policy()),
        }
    }

    fn outage(&mut self) -> NaiveStep {
        NaiveStep::Become(self.pick(&[Condition::Down, Condition::BehindSignIn]))
    }

    fn stall(&mut self) -> NaiveStep {
        let seconds = self.pick(&STALL_SECONDS);
        let symptom = self.pick(&[Symptom::Silence, Symptom::GatewayTimeout]);
        NaiveStep::Stall { seconds, symptom }
    }

    fn overtake_a_request(&mut self, office: Office) {
        let policy = self.policy();
        let stall = self.stall();
        self.steps.extend([Step::Naive(NaiveStep::Become(Condition::Working)), Step::Naive(stall)]);
        for _ in 0..2 {
            self.adopt_a_change(policy);
            if self.rng.chance(0.3) {
                self.steps.push(Step::Restart(office));
            }
        }
    }

    fn fail_for_a_week(&mut self) {
        let outage = self.outage();
        self.steps.push(Step::Naive(outage));
        let policy = self.policy();
        self.adopt_a_change(policy);
        if (self.today - FIRST_DAY).get_days() <= DAYS_MAX {
            self.steps.push(Step::Wait { days: 7 });
        }
    }

    fn adopt_a_change(&mut self, policy: &'static str) {
        let author = self.editor();
        let fields = self.fields(&["limit"]);
        self.steps.push(Step::Publish { by: author, policy, kind: "policy_update", fields });
        let by = self.approver();
        let body = serde_json::json!({});
        self.steps.push(Step::Decide { by, policy, action: "approve", body });
    }

    /// Inserts a step at `first` or later, and returns its position.
    fn insert_from(&mut self, first: usize, step: NaiveStep) -> usize {
        let position = self.rng.within([first as u64, self.steps.len() as u64]) as usize;
        self.steps.insert(position, Step::Naive(step));
        position
    }
}
