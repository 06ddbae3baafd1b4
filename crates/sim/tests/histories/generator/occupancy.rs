//! Events and policies' meetings that compete for one room and the same people, up to two years ahead.

use fasti_sim::Rng;
use jiff::ToSpan as _;
use jiff::civil::{Date, Weekday};
use serde_json::{Value, json};

use super::Generator;
use super::calendars::attendee;
use crate::histories::step::{Actor, OccupancyStep, Office, SUITE, Step, User, ZONE};

/// The steps that end a history with every input.
const ENDING_STEPS: usize = 6;
/// A series is booked for 57 weeks.
const WEEKS_AHEAD: [i32; 7] = [1, 1, 2, 2, 30, 60, 100];
const POLICY_IDS: [&str; 3] = ["R", "S", "T"];

/// What the steps so far have asked for.
#[derive(Default)]
struct Plans {
    /// Each with its author.
    events: Vec<(Actor, String)>,
    policies: Vec<&'static str>,
}

impl Generator {
    pub(super) fn occupancy_history(mut self, length: usize) -> Vec<Step> {
        self.steps.push(Step::FourEyes(false));
        self.compete_for_suite(length * 2 / 3);
        self.steps
    }

    /// Draws from its own stream, so that the other steps of a seed stay the same.
    pub(super) fn maybe_compete_for_suite(&mut self, seed: u64) {
        let main_stream = std::mem::replace(&mut self.rng, Rng::new(seed ^ 0x5017e));
        if self.rng.chance(0.3) {
            self.compete_for_suite(ENDING_STEPS);
        }
        self.rng = main_stream;
    }

    fn compete_for_suite(&mut self, length: usize) {
        let owner = self.office();
        let capacity = self.pick(&[1, 1, 2]);
        self.occupy(OccupancyStep::AddSuite { owner, capacity });

        let mut plans = Plans::default();
        let end = self.steps.len() + length;
        while self.steps.len() < end {
            match self.rng.below(20) {
                0..8 => self.plan_event(&mut plans),
                8..11 => self.change_plan(&plans),
                11..16 => self.change_meetings(&mut plans),
                16 => {
                    let capacity = self.pick(&[1, 1, 2]);
                    self.occupy(OccupancyStep::SetCapacity(capacity));
                }
                _ => self.disturb(),
            }
        }
        self.occupy(OccupancyStep::Reconnect);
    }

    fn plan_event(&mut self, plans: &mut Plans) {
        let by = Actor(self.office(), User::Bob);
        let uid = format!("plan{}", plans.events.len());
        let is_series = self.rng.chance(0.35);
        let day = if is_series { self.thursday(&[1, 2]) } else { self.thursday(&WEEKS_AHEAD) };

        let mut event = if self.rng.chance(0.2) {
            json!({ "start": format!("{day}T00:00:00"), "duration": "P1D", "showWithoutTime": true })
        } else {
            json!({ "start": self.start_on(day), "duration": "PT1H", "timeZone": ZONE })
        };
        event["title"] = json!(uid);
        if is_series {
            let rules =
                [json!({ "frequency": "weekly" }), json!({ "frequency": "weekly", "count": 70 })];
            event["recurrenceRules"] = json!([self.pick(&rules)]);
        }

        match self.rng.below(10) {
            0 => event["privacy"] = json!("private"),
            1 => event["freeBusyStatus"] = json!("free"),
            2..5 if event["timeZone"] == ZONE => {
                let guest = self.office().reader_address();
                event["participants"] = json!({ "1": attendee(&guest) });
            }
            _ => {}
        }

        let books = self.rng.chance(0.6);
        if !books || self.rng.chance(0.2) {
            event["locations"] = json!({ "1": { "@type": "Location", "name": SUITE } });
        }
        plans.events.push((by, uid.clone()));
        self.occupy(OccupancyStep::Create { by, uid, event, books });
    }

    fn change_plan(&mut self, plans: &Plans) {
        let Some((mut by, uid)) = self.rng.pick(&plans.events).cloned() else { return };
        let (line, body) = match self.rng.below(5) {
            0 => (format!("DELETE /v1/events/{uid}"), Value::Null),
            1 => (format!("DELETE /v1/bookings/{uid}?resource={SUITE}"), Value::Null),
            2 => (format!("PATCH /v1/events/{uid}"), json!({ "title": self.text("Title") })),
            _ => {
                // Any office may move a meeting.
                if self.rng.chance(0.5) {
                    by.0 = self.office();
                }
                let day = self.thursday(&[1, 2]);
                let start = self.start_on(day);
                let time = json!({ "start": start, "duration": "PT1H", "timeZone": ZONE, "showWithoutTime": null });
                (format!("PATCH /v1/events/{uid}"), time)
            }
        };
        self.occupy(OccupancyStep::Request { by, line, body });
    }

    /// Starts a policy, or gives one an audience, a stay or an office's own room.
    fn change_meetings(&mut self, plans: &mut Plans) {
        let Some(policy) = self.rng.pick(&plans.policies).copied() else {
            return self.require_meeting(plans);
        };
        let from = self.thursday(&WEEKS_AHEAD).to_string();
        let change = match self.rng.below(6) {
            0 | 1 => return self.require_meeting(plans),
            2 => {
                let by = Actor(self.office(), User::Bob);
                let body = json!({ "resource": SUITE, "uid": policy });
                let line = "POST /v1/bookings".into();
                return self.occupy(OccupancyStep::Request { by, line, body });
            }
            3 => json!({ "fasti:from": from, "fasti:offices": self.audience() }),
            _ => json!({ "fasti:from": from, "fasti:suspended": [self.office().to_string()] }),
        };
        self.publish_in_the_end(policy, "policy_update", change);
        self.approve_in_the_end(policy, json!({}));
    }

    /// The policy may stay a proposal, or replace an earlier one.
    fn require_meeting(&mut self, plans: &mut Plans) {
        let Some(&policy) = POLICY_IDS.get(plans.policies.len()) else { return };
        let time = self.pick(&["09:00", "13:00"]);
        let mut meeting = json!({ "time": time, "timeZone": ZONE, "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=TH" });
        if self.rng.chance(0.6) {
            meeting["room"] = json!(SUITE);
        }

        let start = self.thursday(&[1, 1, 2, 60]).to_string();
        let mut terms =
            json!({ "start_date": start, "fasti:meeting": meeting, "fasti:review": "proposal" });
        if self.rng.chance(0.6) {
            terms["fasti:offices"] = self.audience();
        }
        self.publish_in_the_end(policy, "policy_start", terms);

        match (self.rng.below(5), plans.policies.last()) {
            (0, _) => {}
            (1 | 2, Some(last)) => self.approve_in_the_end(policy, json!({ "supersedes": [last] })),
            _ => self.approve_in_the_end(policy, json!({})),
        }
        plans.policies.push(policy);
    }

    fn disturb(&mut self) {
        let step = match self.rng.below(6) {
            0 | 1 => OccupancyStep::Isolate(self.office()),
            2 => OccupancyStep::Reconnect,
            3 => OccupancyStep::Restart(self.office()),
            _ => {
                let days = self.pick(&[7, 28]);
                self.today += days.days();
                OccupancyStep::Wait { days }
            }
        };
        self.occupy(step);
    }

    fn publish_in_the_end(&mut self, policy: &str, kind: &str, mut payload: Value) {
        payload["policy_id"] = json!(policy);
        let by = Actor(Office::Core, User::Bob);
        let body = json!({ "type": kind, "payload": payload });
        self.occupy(OccupancyStep::Request { by, line: "POST /v1/publish".into(), body });
    }

    fn approve_in_the_end(&mut self, policy: &str, body: Value) {
        let by = Actor(Office::Core, User::Ann);
        let line = format!("POST /v1/policies/{policy}/approve");
        self.occupy(OccupancyStep::Request { by, line, body });
    }

    fn audience(&mut self) -> Value {
        let without = self.office();
        let offices = Office::ALL.into_iter().filter(|office| *office != without);
        offices.map(|office| office.to_string()).collect()
    }

    fn thursday(&mut self, weeks_ahead: &[i32]) -> Date {
        self.today.nth_weekday(self.pick(weeks_ahead), Weekday::Thursday).unwrap()
    }

    fn start_on(&mut self, day: Date) -> String {
        format!("{day}T{}:00", self.pick(&["09:00", "09:00", "09:30", "13:00"]))
    }

    fn occupy(&mut self, step: OccupancyStep) {
        self.steps.push(Step::Occupy(step));
    }
}
