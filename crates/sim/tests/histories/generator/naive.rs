//! The naive user and the faults of her listener, in a history of their own or added to a finished one.

use fasti_sim::Rng;

use super::{Activity, DAYS_MAX, Generator};
use crate::histories::step::{Condition, FIRST_DAY, Format, NaiveStep, Office, Step, Symptom};

/// The node's timeout is 15 seconds. These fall before, between and after its first two repeats.
const STALL_SECONDS: [i64; 4] = [20, 45, 200, 540];

/// Everything that changes the adopted schedule or disturbs its delivery, with weights.
const ACTIVITIES: [(u64, Activity); 13] = [
    (2, Generator::start_policy),
    (3, Generator::correct),
    (3, Generator::amend),
    (2, Generator::stay),
    (2, Generator::end),
    (4, Generator::decide),
    (2, Generator::succeed),
    (1, Generator::undo),
    (1, Generator::erase),
    (3, Generator::wait),
    (3, Generator::disconnect),
    (2, Generator::restore_node),
    (6, Generator::disturb_listener),
];

impl Generator {
    pub(super) fn naive_history(mut self, length: usize) -> Vec<Step> {
        self.steps.push(Step::FourEyes(false));
        self.steps.extend(self.rng.chance(0.3).then_some(Step::RequireApproval(true)));

        let mut enabled: Vec<Activity> = vec![Self::correct];
        for (weight, activity) in ACTIVITIES {
            if self.rng.chance(0.7) {
                enabled.extend((0..weight).map(|_| activity));
            }
        }
        self.start_policy();
        while self.steps.len() < length {
            self.pick(&enabled)(&mut self);
        }

        let office = self.office();
        let subscribe = self.subscribe(office);
        let position = self.rng.below(length as u64 / 2) as usize;
        self.steps.insert(position, Step::Naive(subscribe));
        self.add_crashes();
        self.steps
    }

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
        let subscribe = self.subscribe(office);
        let subscribed = self.insert_from(0, subscribe);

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

    fn subscribe(&mut self, office: Office) -> NaiveStep {
        NaiveStep::Subscribe(office, self.pick(&[Format::Plain, Format::CloudEvents]))
    }

    fn disturb_listener(&mut self) {
        let is_repaired = self.rng.chance(0.2);
        let step =
            if is_repaired { NaiveStep::Become(Condition::Working) } else { self.listener_fault() };
        self.steps.push(Step::Naive(step));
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
