//! A platform that publishes its whole record of a policy every night, whether or not it has changed.

use fasti_sim::Rng;
use serde_json::{Value, json};

use super::{Activity, Generator};
use crate::histories::step::{Actor, Fields, Format, Office, POLICIES, Step, User, Version};

/// What other users and time do between two nights, with weights.
const ACTIVITIES: [(u64, Activity); 11] = [
    (6, Generator::correct_one_value),
    (2, Generator::correct),
    (2, Generator::amend),
    (2, Generator::end),
    (3, Generator::decide),
    (1, Generator::write_back),
    (1, Generator::edit_policy_event),
    (1, Generator::undo),
    (2, Generator::wait),
    (2, Generator::disconnect),
    (1, Generator::restore_node),
];

/// The fields of a record. It has null for no last day.
const COLUMNS: [&str; 4] = ["title", "start_date", "end_date", "limit"];

struct Platform {
    by: Actor,
    policy: &'static str,
    kind: &'static str,
    record: Fields,
    /// The records that it had before.
    earlier: Vec<Fields>,
}

impl Platform {
    fn publication(&self) -> Step {
        let Self { by, policy, kind, .. } = *self;
        Step::Publish { by, policy, kind, fields: self.record.clone() }
    }
}

impl Generator {
    pub(super) fn resend_history(mut self, length: usize) -> Vec<Step> {
        let office = self.office();
        self.policies.push(POLICIES[0]);
        let mut platform = self.platform(office, "policy_start");
        self.steps.extend([
            Step::AddPlatform(office),
            Step::FourEyes(false),
            Step::Webhook(office, Version::Effective, Format::Plain),
            platform.publication(),
        ]);
        platform.kind = self.pick(&["policy_start", "policy_start", "policy_update"]);

        let weighted = |(weight, activity): (u64, Activity)| (0..weight).map(move |_| activity);
        let enabled: Vec<Activity> = ACTIVITIES.into_iter().flat_map(weighted).collect();
        while self.steps.len() < length {
            self.pick(&enabled)(&mut self);
            if self.rng.chance(0.6) {
                let night = self.night(&mut platform);
                self.steps.push(night);
            }
        }
        self.steps
    }

    /// It has random numbers of its own, so the other steps of a seed do not depend on it. `first` is the position of the first
    /// step after the setup.
    pub(super) fn maybe_add_platform(&mut self, seed: u64, first: usize) {
        let shared = std::mem::replace(&mut self.rng, Rng::new(seed.rotate_left(11)));
        if self.rng.chance(0.4) {
            self.add_platform(first);
        }
        self.rng = shared;
    }

    fn add_platform(&mut self, first: usize) {
        let office = self.office();
        let mut platform = self.platform(office, "policy_start");

        for step in self.steps.split_off(first) {
            let is_night = matches!(step, Step::Wait { .. }) || self.rng.chance(0.1);
            self.steps.push(step);
            if is_night {
                let night = self.night(&mut platform);
                self.steps.push(night);
            }
        }
        // Every backup of its node then has the account.
        self.steps.insert(0, Step::AddPlatform(office));
    }

    fn platform(&mut self, office: Office, kind: &'static str) -> Platform {
        let record = COLUMNS.into_iter().map(|name| (name.to_owned(), self.cell(name))).collect();
        let by = Actor(office, User::Platform);
        Platform { by, policy: self.policy(), kind, record, earlier: Vec::new() }
    }

    /// On most nights the record is unchanged. Otherwise it has one new value, or its last change was taken back.
    fn night(&mut self, platform: &mut Platform) -> Step {
        match self.rng.below(10) {
            0..3 => {
                platform.earlier.push(platform.record.clone());
                let name = self.pick(&COLUMNS);
                platform.record.insert(name.into(), self.cell(name));
            }
            3 if !platform.earlier.is_empty() => platform.record = platform.earlier.pop().unwrap(),
            _ => {}
        }
        platform.publication()
    }

    fn correct_one_value(&mut self) {
        let name = self.pick(&["start_date", "start_date", "end_date", "limit", "title"]);
        let fields = Fields::from_iter([(name.to_owned(), self.cell(name))]);
        self.publish(POLICIES[0], "policy_update", fields);
    }

    fn cell(&mut self, name: &str) -> Value {
        match name {
            "end_date" if self.rng.chance(0.5) => Value::Null,
            // No first day is as late.
            "end_date" => json!(self.day(3, 8).to_string()),
            _ => self.value(name),
        }
    }
}
