//! Steps that book a room for a whole day, from any office and through any route.

use serde_json::json;

use super::Run;
use crate::histories::calendar_server::COLLECTION;
use crate::histories::oracles::rooms;
use crate::histories::step::{BookingRoute, DayBooking, Place, Step};

impl Run {
    pub(super) fn book_whole_days(&mut self, history: &[Step]) {
        for (index, step) in history.iter().enumerate() {
            if let Step::BookDay(booking) = step {
                self.book_day(&format!("studio{index}"), *booking);
            }
        }
    }

    /// `name` is both the room's name and the event's UID.
    fn book_day(&mut self, name: &str, booking: DayBooking) {
        let DayBooking { owner, booker, route, day } = booking;
        self.world.expect(owner.operator(), "POST /v1/resources", &json!({ "name": name }));
        self.settle();

        let by = booker.operator();
        let address = format!("mailto:{name}@fasti.invalid");
        let put = format!("PUT /v1/events/{name}");
        let mut event = json!({ "title": name, "start": format!("{day}T00:00:00"), "duration": "P1D", "showWithoutTime": true });
        let file = format!(
            "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:{name}\r\nSUMMARY:{name}\r\nDTSTART;VALUE=DATE:{}\r\n\
             DURATION:P1D\r\nATTENDEE;CUTYPE=ROOM:{address}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n",
            day.strftime("%Y%m%d")
        );
        match route {
            BookingRoute::NewEvent => {
                self.world.expect(
                    by,
                    "POST /v1/bookings",
                    &json!({ "resource": name, "uid": name, "event": event }),
                );
            }
            BookingRoute::ExistingEvent => {
                self.world.expect(by, &put, &event);
                self.world.expect(
                    by,
                    "POST /v1/bookings",
                    &json!({ "resource": name, "uid": name }),
                );
            }
            BookingRoute::Api => {
                event["participants"] = json!({ "1": { "sendTo": { "imip": address }, "roles": { "attendee": true } } });
                self.world.expect(by, &put, &event);
            }
            BookingRoute::App => {
                let line = format!("PUT /dav/calendars/default/{name}.ics");
                self.world.request(by, &line, &[("content-type", "text/calendar")], file);
            }
            BookingRoute::SyncedCalendar => {
                let connection = self.world.systems.borrow().connections.get(&booker).copied();
                let Some(connection) = connection else { return };
                self.store(
                    Place::Synced(connection.host),
                    &format!("{COLLECTION}{name}.ics"),
                    Some(file),
                );
            }
            BookingRoute::File => {
                self.world.request(
                    by,
                    "POST /v1/import/events",
                    &[("content-type", "text/calendar")],
                    file,
                );
            }
        }
        self.settle();
        rooms::check_day(&mut self.world, name, owner.zone(), day, &mut self.findings);
    }
}
