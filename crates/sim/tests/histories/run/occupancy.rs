//! Steps that compete for a room of their own. The oracle looks at every office after each.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::json;

use super::Run;
use crate::histories::icalendar::Calendar;
use crate::histories::oracles::occupancy::{self, Consent, Room, RoomRequest, Shown};
use crate::histories::step::{OccupancyStep, Office, SUITE, Step};
use crate::histories::world::{Response, items, text};

impl Run {
    pub(super) fn compete_for_suite(&mut self, history: &[Step]) {
        let mut owner = None;
        // The ordinary events that have booked the room.
        let mut booked = BTreeSet::new();
        // The calendars after the last step, if all offices were connected then.
        let mut connected: Option<[Shown; 3]> = None;
        for (index, step) in history.iter().enumerate() {
            self.answer = step.answer();
            let Step::Occupy(step) = step.act() else { continue };
            if let OccupancyStep::AddSuite { owner: office, .. } = step {
                owner = Some(*office);
            }
            let Some(owner) = owner else { continue };

            let response = self.occupy(step, owner);
            if let Some(response) = &response {
                let notes = format!("{} {}", text(&response.json["detail"]), response.warnings());
                self.responses[index] = Some((response.status, notes));
            }
            self.settle();
            // Bookings follow a series three seconds after its last edit.
            self.settle();
            let offices = self.check_occupancy(owner);

            let success = response.filter(Response::is_success);
            if let Some(before) = &connected
                && self.world.network.is_connected()
            {
                self.check_request(step, success.as_ref(), &booked, [before, &offices]);
            }
            if success.is_some() {
                note_booking(step, &mut booked);
            }
            connected = self.world.network.is_connected().then_some(offices);
        }
    }

    /// Checks the labels that a step has added. `response` is `None` unless the step is a successful write.
    fn check_request(
        &mut self,
        step: &OccupancyStep,
        response: Option<&Response>,
        booked: &BTreeSet<String>,
        [before, after]: [&[Shown; 3]; 2],
    ) {
        let mut confirmed = response.into_iter().flat_map(|response| &response.confirmed);
        let is_confirmed = confirmed.any(|code| code == "room_taken");
        let mut request = RoomRequest {
            moves: None,
            frees_time: false,
            consent: if is_confirmed { Consent::Confirmed } else { Consent::Missing },
            is_public: false,
            is_earlier_booking: &|object| booked.contains(object.uid()),
        };
        let with_meetings = |object: &Calendar| {
            let is_meeting = object.description().contains("Required by policy");
            let was_shown = before.iter().any(|shown| shown.has(object.uid()));
            let is_earlier_meeting = is_meeting && was_shown;
            booked.contains(object.uid()) || is_earlier_meeting
        };

        match step {
            // A lower capacity has a check of its own.
            OccupancyStep::SetCapacity(_) => return,
            _ if response.is_none() => {}
            OccupancyStep::Create { event, .. } => {
                request.is_public = event["privacy"].is_null();
                request.is_earlier_booking = &with_meetings;
            }
            OccupancyStep::Request { line, body, .. } if !body["start"].is_null() => {
                request.moves = line.strip_prefix("PATCH /v1/events/");
                request.frees_time = true;
                request.is_earlier_booking = &with_meetings;
            }
            OccupancyStep::Request { body, .. } if body["type"] == "policy_start" => {
                request.is_earlier_booking = &with_meetings;
            }
            OccupancyStep::Request { line, .. } if line.starts_with("DELETE ") => {
                request.frees_time = true;
            }
            OccupancyStep::Request { line, body, .. }
                if line.ends_with("/approve") || body["type"] == "policy_update" =>
            {
                request.frees_time = true;
                request.consent = Consent::Needless;
            }
            // An office that books the room for a policy's meeting is a later request, although the meeting is older.
            _ => {}
        }
        occupancy::check_request(&request, before, after, &mut self.findings);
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
                return Some(
                    self.expect_warning(owner, |run| {
                        run.world.send(owner.operator(), &line, &body)
                    }),
                );
            }
            OccupancyStep::Create { by, uid, event, books } => {
                let (line, body) = if *books {
                    let body = json!({ "resource": SUITE, "uid": uid, "event": event });
                    ("POST /v1/bookings".into(), body)
                } else {
                    (format!("PUT /v1/events/{uid}"), event.clone())
                };
                let send = |run: &mut Self, line: &str| run.world.send(*by, line, &body);
                return Some(self.send_and_answer(*by, &line, send));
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

    /// Sends a write, which needs a warning if it overfills the room in its owner's calendars.
    fn expect_warning(
        &mut self,
        owner: Office,
        write: impl FnOnce(&mut Self) -> Response,
    ) -> Response {
        let before = Shown::read(&mut self.world, owner);
        let response = write(self);

        let room = self.suite(owner, owner);
        let after = Shown::read(&mut self.world, owner);
        after.check_warning(&before, room, &response, &mut self.findings);
        response
    }

    /// Returns each office's calendars.
    fn check_occupancy(&mut self, owner: Office) -> [Shown; 3] {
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
        offices
    }

    /// The room with the capacity that an office knows of.
    fn suite(&mut self, office: Office, owner: Office) -> Room {
        let list = self.world.get(office.operator(), "/v1/resources");
        let listed = items(&list["resources"]).iter().find(|room| room["name"] == SUITE).unwrap();
        let capacity = listed["terms"]["capacity"].as_u64().unwrap() as usize;
        Room { name: SUITE, owner, capacity }
    }
}

/// Updates the UIDs of the events that have booked the room, after a successful step.
fn note_booking(step: &OccupancyStep, booked: &mut BTreeSet<String>) {
    match step {
        OccupancyStep::Create { uid, books: true, .. } => {
            booked.insert(uid.clone());
        }
        OccupancyStep::Request { line, .. } => {
            booked.retain(|uid| *line != format!("DELETE /v1/bookings/{uid}?resource={SUITE}"));
        }
        _ => {}
    }
}
