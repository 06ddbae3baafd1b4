//! Steps that compete for a room of their own. The oracle looks at every office after each.

use std::sync::Arc;

use serde_json::json;

use super::Run;
use crate::histories::oracles::occupancy::{self, Room, Shown};
use crate::histories::step::{OccupancyStep, Office, SUITE, Step};
use crate::histories::world::{Response, items, text};

impl Run {
    pub(super) fn compete_for_suite(&mut self, history: &[Step]) {
        let mut owner = None;
        for (index, step) in history.iter().enumerate() {
            self.answer = step.answer();
            let Step::Occupy(step) = step.act() else { continue };
            if let OccupancyStep::AddSuite { owner: office, .. } = step {
                owner = Some(*office);
            }
            let Some(owner) = owner else { continue };

            if let Some(response) = self.occupy(step, owner) {
                let notes = format!("{} {}", text(&response.json["detail"]), response.warnings());
                self.responses[index] = Some((response.status, notes));
            }
            self.settle();
            // Bookings follow a series three seconds after its last edit.
            self.settle();
            self.check_occupancy(owner);
        }
    }

    fn occupy(&mut self, step: &OccupancyStep, owner: Office) -> Option<Response> {
        match step {
            OccupancyStep::AddSuite { capacity, .. } => {
                let body = json!({ "name": SUITE, "capacity": capacity });
                return Some(self.world.send(owner.operator(), "POST /v1/resources", &body));
            }
            OccupancyStep::SetCapacity(capacity) => {
                let line = format!("PATCH /v1/resources/{SUITE}");
                let body = json!({ "capacity": capacity });
                return Some(self.expect_warning(owner, owner, |run| {
                    run.world.send(owner.operator(), &line, &body)
                }));
            }
            OccupancyStep::Create { by, uid, event, books } => {
                let (line, body) = if *books {
                    let body = json!({ "resource": SUITE, "uid": uid, "event": event });
                    ("POST /v1/bookings".into(), body)
                } else {
                    (format!("PUT /v1/events/{uid}"), event.clone())
                };
                return Some(
                    self.expect_warning(by.0, owner, |run| run.world.send(*by, &line, &body)),
                );
            }
            OccupancyStep::Request { by, line, body } => {
                let send = |run: &mut Self, line: &str| run.world.send(*by, line, body);
                return Some(self.send_and_answer(*by, line, send));
            }
            OccupancyStep::Isolate(office) => {
                Office::ALL.into_iter().for_each(|peer| self.world.network.cut(*office, peer));
            }
            OccupancyStep::Reconnect => self.world.reconnect(),
            OccupancyStep::Restart(office) => {
                let storage = Arc::clone(&self.world.network.nodes[office].storage);
                self.world.restart(*office, storage);
            }
            OccupancyStep::Wait { days } => self.world.skip_days(*days),
        }
        None
    }

    /// Sends a write, which needs a warning if it overfills the room in its office's calendars.
    fn expect_warning(
        &mut self,
        office: Office,
        owner: Office,
        write: impl FnOnce(&mut Self) -> Response,
    ) -> Response {
        let before = Shown::read(&mut self.world, office);
        let response = write(self);

        let room = self.suite(office, owner);
        let after = Shown::read(&mut self.world, office);
        after.check_warning(&before, room, &response, &mut self.findings);
        response
    }

    fn check_occupancy(&mut self, owner: Office) {
        let offices = Office::ALL.map(|office| Shown::read(&mut self.world, office));
        for (office, shown) in Office::ALL.into_iter().zip(&offices) {
            let room = self.suite(office, owner);
            shown.check_capacity(room, &mut self.findings);
        }

        if self.world.network.is_connected() {
            let room = self.suite(owner, owner);
            occupancy::check_labels(&offices, room, &mut self.findings);
            for shown in &offices {
                occupancy::check_busy_times(&mut self.world, shown, &mut self.findings);
            }
        }
    }

    /// The room with the capacity that an office knows of.
    fn suite(&mut self, office: Office, owner: Office) -> Room {
        let list = self.world.get(office.operator(), "/v1/resources");
        let listed = items(&list["resources"]).iter().find(|room| room["name"] == SUITE).unwrap();
        let capacity = listed["terms"]["capacity"].as_u64().unwrap() as usize;
        Room { name: SUITE, owner, capacity }
    }
}
