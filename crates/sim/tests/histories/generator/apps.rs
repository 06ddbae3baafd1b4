//! Histories in which apps stay open while offices set, clear and decide on the same fields apart.

use jiff::civil::Date;
use serde_json::{Value, json};

use super::{Activity, Generator};
use crate::histories::passages::TEXT;
use crate::histories::step::{Actor, Fields, Office, Step, User, Writer};

const ACTIVITIES: &[(u64, Activity)] = &[
    (10, Generator::clash),
    (3, Generator::disconnect),
    (3, Generator::decide),
    (2, Generator::correct),
    (2, Generator::amend),
    (2, Generator::resolve),
    (2, Generator::restore_node),
    (1, Generator::restart),
    (1, Generator::end),
    (1, Generator::erase),
    (1, Generator::start_policy),
];

/// `budget` takes values of every type.
const CONTESTED: [&str; 7] =
    ["title", "limit", "budget", "budget", "end_date", "fasti:meeting", TEXT];

impl Generator {
    /// A history without other systems.
    pub(super) fn app_history(mut self, length: usize) -> Vec<Step> {
        self.steps.extend([Step::FourEyes(false), Step::OpenApps]);
        let enabled =
            ACTIVITIES.iter().flat_map(|&(weight, activity)| (0..weight).map(move |_| activity));
        let enabled: Vec<_> = enabled.collect();

        self.start_policy();
        // Cutting and restoring links takes about half of the steps.
        while self.steps.len() < 2 * length {
            self.pick(&enabled)(&mut self);
        }
        self.change_an_office();
        self.steps
    }

    /// Two or three offices write one field while they are cut off from each other.
    fn clash(&mut self) {
        let policy = self.policy();
        let field = self.pick(&CONTESTED);
        let is_amendment = field != "end_date" && self.rng.chance(0.2);
        let from = is_amendment.then(|| self.amendment_day());

        let mut offices = Office::ALL;
        offices.rotate_left(self.rng.below(3) as usize);
        let offices = &offices[..self.pick(&[2, 2, 3])];
        self.steps.extend(offices[1..].iter().copied().map(Step::Isolate));

        for office in offices {
            // More writes give a side the higher operation IDs, whichever value Fasti then shows.
            for _ in 0..self.pick(&[1, 1, 2, 3]) {
                self.write_contested(Actor(*office, User::Bob), policy, field, from);
            }
            self.maybe_decide_at(*office, policy);
        }
        if self.rng.chance(0.8) {
            self.steps.push(Step::Reconnect);
        }
    }

    fn write_contested(
        &mut self,
        by: Actor,
        policy: &'static str,
        field: &'static str,
        from: Option<Date>,
    ) {
        if field == TEXT && self.rng.chance(0.7) {
            return self.push_revision(Writer::Publication(by), (policy, TEXT), from);
        }

        let is_cleared = field != "title" && self.rng.chance(0.3);
        let value = match field {
            _ if is_cleared => Value::Null,
            "budget" => self.budget(),
            _ => self.value(field),
        };
        let mut fields = Fields::from_iter([(field.to_owned(), value)]);
        if let Some(day) = from {
            fields.insert("fasti:from".into(), json!(day.to_string()));
        }
        self.steps.push(Step::Publish { by, policy, kind: "policy_update", fields });
    }

    /// Few values, so that offices often agree.
    fn budget(&mut self) -> Value {
        let amount = self.pick(&[100, 200, 300]);
        let values = [
            json!(amount),
            json!(format!("{amount} dollars")),
            json!({ "meals": amount }),
            json!({ "meals": 100, "travel": { "rail": amount } }),
            json!([amount, "dollars"]),
        ];
        self.pick(&values)
    }

    fn maybe_decide_at(&mut self, office: Office, policy: &'static str) {
        if office == Office::Boston || self.rng.chance(0.5) {
            return;
        }
        let (action, body) = match self.rng.below(6) {
            0 => ("revoke", json!({})),
            1 | 2 => ("reject", json!({ "reason": "No funds" })),
            _ => ("approve", json!({})),
        };
        self.steps.push(Step::Decide { by: Actor(office, User::Ann), policy, action, body });
    }

    fn restart(&mut self) {
        let office = self.office();
        self.steps.push(Step::Restart(office));
    }
}
