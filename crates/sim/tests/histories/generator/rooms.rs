//! Series that invite the room, book it or only name it, and their duplicates and splits. Also bookings of whole days.

use fasti_sim::Rng;
use serde_json::json;

use super::Generator;
use super::calendars::attendee;
use crate::histories::step::{
    Actor, BookingRoute, DayBooking, Edit, Item, ROOM, ROOM_ADDRESS, Step, User,
};

impl Generator {
    /// These steps end a history, so that its earlier ones are the same as without them.
    pub(super) fn copy_events_in_rooms(&mut self) {
        for uid in ["course", "clinic"] {
            if self.rng.chance(0.4) {
                self.start_series(uid);
                let (new, hour) = (format!("{uid}-2"), self.pick(&[9, 11, 13]));
                let edit = match self.rng.chance(0.5) {
                    true => Edit::Split(self.pick(&[1, 2]), hour, new),
                    false => Edit::Duplicate(hour, new),
                };
                let place = self.place();
                self.steps.push(Step::EditCalendar { place, item: Item::Event(uid), edit });
            }
        }
    }

    /// Draws from its own stream, so that the other steps of a seed stay the same.
    pub(super) fn book_whole_days(&mut self, seed: u64) {
        let main_stream = std::mem::replace(&mut self.rng, Rng::new(seed ^ 0xda75));
        for route in BookingRoute::ALL {
            if self.rng.chance(0.25) {
                let booking = DayBooking {
                    owner: self.office(),
                    booker: self.office(),
                    route,
                    day: self.slot().date(),
                };
                self.steps.push(Step::BookDay(booking));
            }
        }
        self.rng = main_stream;
    }

    fn start_series(&mut self, uid: &'static str) {
        let (start, mut by) = (self.slot(), self.editor());
        let (mut event, mut booking) = (self.gathering(start), None);
        event["recurrenceRules"] = json!([{ "frequency": "weekly", "count": 4 }]);
        match self.rng.below(3) {
            0 => event["participants"] = json!({ "1": attendee(ROOM_ADDRESS) }),
            1 => booking = Some(Step::Book { by: Actor(self.office(), User::Bob), uid }),
            _ => {
                event["locations"] = json!({ "1": { "@type": "Location", "name": ROOM } });
                by.0 = self.room_owner;
            }
        }
        self.steps.push(Step::CreateEvent { by, uid, event });
        self.steps.extend(booking);
    }
}
