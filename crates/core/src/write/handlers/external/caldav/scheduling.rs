//! Prepares an uploaded event with attendees for storage, and sets each invitation's delivery status (RFC 6638, section 3).
//!
//! A meeting is one event without copies, so invitees already have it. `interpret` decides what each user may change.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::account::Account;
use fasti_base::error::Object;
use fasti_calendar::ical::{self, Line};
use fasti_events::address;
use fasti_events::calendar_object::CalendarObject;
use fasti_events::meeting::Meeting;
use fasti_events::parsed::Event;
use fasti_events::participant::{Participant, Response};
use fasti_events::privacy::Privacy;
use fasti_events::schedule::ZONE;
use fasti_events::scheduling::{RESOURCE_PARAMS, STATUS, attendees, is_left_to_server, organizer};
use serde_json::json;

use crate::model::command::SchedulingContext;
use crate::state::CalendarState;
use crate::state::rules::room_zones;

/// The values of `SCHEDULE-STATUS` (section 3.2.9).
const PENDING: &str = "1.0";
const SENT: &str = "1.1";
const DELIVERED: &str = "1.2";
const UNKNOWN_USER: &str = "3.7";
const NO_AUTHORITY: &str = "3.8";
const NO_TRANSPORT: &str = "5.2";
const NOT_ALLOWED: &str = "5.3";

pub(super) struct Upload<'a> {
    pub(super) context: &'a SchedulingContext,
    /// This office's name.
    pub(super) office: &'a str,
    /// The uploading user.
    pub(super) account: &'a Account,
    pub(super) calendars: &'a CalendarState,
    /// The properties of the target calendar.
    pub(super) calendar: &'a Object,
    /// The event that the upload replaces, as the app received it.
    pub(super) existing: Option<&'a Object>,
    pub(super) existing_uid: Option<&'a str>,
    pub(super) mails_invitations: bool,
}

impl Upload<'_> {
    /// The event to store: with delivery statuses, and with a resource's stored parameters instead of the derived ones.
    pub(super) fn event(&self, object: CalendarObject) -> Object {
        let (mut calendar, uploaded) = object.into_parts();
        let user = address::user(self.account, self.office);
        let users: BTreeSet<String> =
            self.context.users.iter().map(|name| self.address_of(name)).collect();
        let is_public = Privacy::of(&uploaded).max(Privacy::of(self.calendar)) == Privacy::Public;
        let resources = self.stored_resources();
        let responses = self.existing.map(|event| Meeting::of(event).responses());
        let has_responded = |address: &str| {
            let mut all = responses.iter().flatten();
            all.any(|((_, own), response)| own == address && *response != Response::NeedsAction)
        };
        let (mut invites_resources, mut is_changed, mut is_respelled) = (false, false, false);
        let mut set = |line: &mut Line, name: &str, value: &str| {
            is_changed |= line.param(name).unwrap_or_default() != value;
            line.set(name, value);
        };
        for component in &mut calendar.components {
            let is_organizer =
                organizer(component).is_some_and(|address| user.has_address(&address));
            // The organizer's address is unknown, and the user is not invited. Such a meeting counts as an outsider's, but
            // the user may have meant to organize it, so the status of its outside attendees shows that they were not
            // invited.
            let is_unassigned = self.mails_invitations
                && !is_organizer
                && self.existing.is_none_or(|event| Meeting::of(event).organizer().is_none())
                && organizer(component).is_some_and(|address| self.is_outsider(&address))
                && !attendees(component)
                    .any(|line| user.has_address(&address::in_uri(&line.value)));
            for line in attendees(component) {
                let address = address::in_uri(&line.value);
                if address::is_of_resource(&address) {
                    invites_resources = true;
                    for name in RESOURCE_PARAMS {
                        let value = resources.get(&address).and_then(|line| line.param(name));
                        set(line, name, value.unwrap_or_default());
                    }
                    is_respelled |=
                        resources.get(&address).is_some_and(|stored| respell(line, stored));
                    continue;
                }
                // A response replaces the line, and the invitation needs no status after that.
                if has_responded(&address) && line.param(STATUS).is_none()
                    || !is_left_to_server(line)
                {
                    continue;
                }
                if is_organizer && !user.has_address(&address) {
                    set(line, STATUS, self.delivery_status(&address, &users, is_public));
                } else if is_unassigned && self.is_outsider(&address) {
                    set(line, STATUS, NO_AUTHORITY);
                }
            }
        }
        let changed = (is_changed || is_respelled)
            .then(|| ical::read_parsed(&[calendar]).events.pop())
            .flatten();
        let mut event = changed.map_or(uploaded, |(_, event)| event);
        if invites_resources && self.needs_calendars_zone(&event) {
            event.entry(ZONE).or_insert(json!(self.context.zone));
        }
        event
    }

    /// Whether the calendar's time zone must stand in for that of the room's office, which has announced none.
    fn needs_calendars_zone(&self, event: &Object) -> bool {
        let before = self.existing.cloned().map(Event::new);
        let after = Event::new(event.clone());
        let has_zone =
            before.as_ref().is_some_and(|event| event.schedule().booking_zone().is_some());
        if has_zone || !room_zones::is_needed(&after) {
            return false;
        }

        let uid = self.existing_uid.unwrap_or_default();
        let room = room_zones::first_room(self.calendars, uid, &after);
        let is_unknown =
            room.is_some_and(|room| room_zones::of_room(self.calendars, room).is_none());
        is_unknown && !room_zones::keeps_utc(self.calendars, uid, before.as_ref(), &after)
    }

    /// The `ATTENDEE` lines of the resources that the event already invites, by address.
    fn stored_resources(&self) -> BTreeMap<String, Line> {
        let invites =
            |event: &&Object| Participant::all(event).iter().any(Participant::is_resource);
        let text =
            self.existing.filter(invites).map(|event| ical::write(std::slice::from_ref(event)));
        let calendars = ical::components_of(text.unwrap_or_default().as_bytes());
        // The series comes first, and its lines count.
        let components = calendars.iter().flat_map(|calendar| &calendar.components).rev();
        let lines = components.flat_map(|component| component.lines_of("ATTENDEE"));
        lines.map(|line| (address::in_uri(&line.value), line.clone())).collect()
    }

    fn address_of(&self, user: &str) -> String {
        address::of_person(user, self.office)
    }

    fn is_outsider(&self, address: &str) -> bool {
        !address::is_of_network(address) && !self.calendars.directory().knows(address)
    }

    /// Returns the `SCHEDULE-STATUS` for an attendee's address. `users` has the addresses of this office's users.
    fn delivery_status(
        &self,
        attendee: &str,
        users: &BTreeSet<String>,
        is_public: bool,
    ) -> &'static str {
        let is_at_this_office =
            || attendee.rsplit('@').next() == self.address_of("_").rsplit('@').next();
        if users.contains(attendee) || self.calendars.directory().is_local(attendee) {
            DELIVERED
        } else if !address::is_of_network(attendee)
            && !self.calendars.directory().is_remote(attendee)
        {
            if self.mails_invitations { PENDING } else { NO_TRANSPORT }
        } else if is_at_this_office() {
            UNKNOWN_USER
        } else if is_public {
            SENT
        } else {
            NOT_ALLOWED
        }
    }
}

/// Gives a resource's unedited line its stored spelling, because deriving parameters reorders them. Returns whether it changed.
fn respell(line: &mut Line, stored: &Line) -> bool {
    let underived = |mut line: Line| {
        for name in RESOURCE_PARAMS {
            line.set(name, "");
        }
        line.text
    };
    let is_reordered =
        line.text != stored.text && underived(line.clone()) == underived(stored.clone());
    if is_reordered {
        line.clone_from(stored);
    }
    is_reordered
}
