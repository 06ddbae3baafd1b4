//! Prepares an uploaded event with attendees for storage, and sets each invitation's delivery status (RFC 6638, section 3).
//!
//! A meeting is one event without copies, so invitees already have it. `interpret` decides what each user may change.
//!
//! The upload is edited as iCalendar, where the series and each changed occurrence is a component with its own `ATTENDEE` lines.
//! An attendee can be an outsider, whose address belongs to no user in the network.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::account::Account;
use fasti_base::error::Object;
use fasti_base::person::User;
use fasti_calendar::ical::{self, Component, Line};
use fasti_events::address;
use fasti_events::calendar_object::CalendarObject;
use fasti_events::meeting::{Meeting, Responses};
use fasti_events::parsed::Event;
use fasti_events::participant::{Participant, Response};
use fasti_events::privacy::Privacy;
use fasti_events::schedule::ZONE;
use fasti_events::scheduling::{
    RESOURCE_PARAMS, STATUS, attendees, is_left_to_server, organizer, schedule_tag,
};
use fasti_model::command::SchedulingContext;
use fasti_state::CalendarState;
use fasti_state::rules::{room_zones, wanted};
use serde_json::json;

use super::as_uploaded;

/// The values of `SCHEDULE-STATUS` (section 3.2.9).
const PENDING: &str = "1.0";
const SENT: &str = "1.1";
const DELIVERED: &str = "1.2";
const UNKNOWN_USER: &str = "3.7";
const NO_AUTHORITY: &str = "3.8";
const NO_TRANSPORT: &str = "5.2";
const NOT_ALLOWED: &str = "5.3";

/// The circumstances of one upload.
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
    /// Whether a subscription of this node invites attendees by mail.
    pub(super) mails_invitations: bool,
}

/// The facts that decide the delivery statuses in all components of an upload.
struct Invitation {
    uploader: User,
    /// The addresses of this office's users.
    local_users: BTreeSet<String>,
    /// Whether both the event and its calendar are public.
    is_public: bool,
    /// The responses in the event that the upload replaces.
    responses: Responses,
    /// Whether the upload changes nothing that concerns the attendees. It then invites no one, and keeps its statuses.
    is_unchanged: bool,
}

/// Who organizes a component.
#[derive(Clone, Copy)]
enum Organizer {
    Uploader,
    /// An unknown address, and the uploader is not invited. Such a meeting counts as an outsider's. But the uploader may have meant
    /// to organize it, so the status of its outside attendees shows that they were not invited.
    Unassigned,
    /// Someone else, or no one.
    Other,
}

impl Upload<'_> {
    /// The event to store: with delivery statuses, and with a resource's stored parameters instead of the derived ones.
    pub(super) fn event(&self, object: CalendarObject) -> Object {
        let (mut calendar, uploaded) = object.into_parts();
        let invitation = Invitation {
            uploader: address::user(self.account, self.office),
            local_users: self.context.users.iter().map(|name| self.address_of(name)).collect(),
            is_public: Privacy::of(&uploaded).max(Privacy::of(self.calendar)) == Privacy::Public,
            responses: self
                .existing
                .map(|event| Meeting::of(event).responses())
                .unwrap_or_default(),
            is_unchanged: self.keeps_schedule_tag(&uploaded),
        };
        let stored_resources = self.stored_resources();

        let mut invites_resources = false;
        let mut is_changed = false;
        for component in &mut calendar.components {
            let organizer = self.organizer_of(component, &invitation.uploader);
            for line in attendees(component) {
                let address = address::in_uri(&line.value);
                if address::is_of_resource(&address) {
                    invites_resources = true;
                    is_changed |= restore_resource_line(line, stored_resources.get(&address));
                } else if let Some(status) = self.status(line, &address, organizer, &invitation) {
                    is_changed |= set_param(line, STATUS, status);
                }
            }
        }

        let mut event = uploaded;
        if is_changed && let Some((_, changed)) = ical::read_parsed(&[calendar]).events.pop() {
            event = changed;
        }
        if invites_resources
            && let Some(zone) = &self.context.zone
            && self.needs_calendars_zone(&event)
        {
            event.entry(ZONE).or_insert(json!(zone));
        }
        event
    }

    fn keeps_schedule_tag(&self, uploaded: &Object) -> bool {
        let received = self.existing.and_then(|event| as_uploaded(event).ok());
        received.is_some_and(|received| schedule_tag(&received) == schedule_tag(uploaded))
    }

    fn organizer_of(&self, component: &mut Component, uploader: &User) -> Organizer {
        let Some(address) = organizer(component) else { return Organizer::Other };
        if uploader.has_address(&address) {
            return Organizer::Uploader;
        }

        let is_unassigned = self.mails_invitations
            && self.existing.is_none_or(|event| Meeting::of(event).organizer().is_none())
            && self.is_outsider(&address)
            && !attendees(component)
                .any(|line| uploader.has_address(&address::in_uri(&line.value)));
        if is_unassigned { Organizer::Unassigned } else { Organizer::Other }
    }

    /// The `SCHEDULE-STATUS` for a person's `ATTENDEE` line. `None` leaves the line as it is.
    fn status(
        &self,
        line: &Line,
        attendee: &str,
        organizer: Organizer,
        invitation: &Invitation,
    ) -> Option<&'static str> {
        // A response replaces the line, and the invitation needs no status after that.
        let is_answered =
            has_responded(&invitation.responses, attendee) && line.param(STATUS).is_none();
        if is_answered || invitation.is_unchanged || !is_left_to_server(line) {
            return None;
        }

        match organizer {
            Organizer::Uploader if !invitation.uploader.has_address(attendee) => {
                Some(self.delivery_status(attendee, invitation))
            }
            Organizer::Unassigned if self.is_outsider(attendee) => Some(NO_AUTHORITY),
            _ => None,
        }
    }

    /// Whether the calendar's time zone must stand in for that of the room's office, which has announced none.
    fn needs_calendars_zone(&self, event: &Object) -> bool {
        let before = self.existing.cloned().map(Event::new);
        let after = Event::new(event.clone());
        let has_zone =
            before.as_ref().is_some_and(|event| event.schedule().booking_zone().is_some());
        if has_zone || !room_zones::has_floating_time(&after) {
            return false;
        }

        let uid = self.existing_uid.unwrap_or_default();
        let room = wanted::first_room(self.calendars, uid, &after);
        let is_unknown =
            room.is_some_and(|room| room_zones::of_room(self.calendars, room).is_none());
        is_unknown
            && !room_zones::keeps_legacy_utc_booking(self.calendars, uid, before.as_ref(), &after)
    }

    /// The `ATTENDEE` lines of the resources that the event already invites, by address.
    fn stored_resources(&self) -> BTreeMap<String, Line> {
        let invites =
            |event: &&Object| Participant::all(event).iter().any(Participant::is_resource);
        let text =
            self.existing.filter(invites).map(|event| ical::write(std::slice::from_ref(event)));
        let calendars = ical::components_of(text.unwrap_or_default().as_bytes());

        // The series comes first in the text. In reverse, its lines replace those of the occurrences.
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

    /// The `SCHEDULE-STATUS` of the uploader's invitation to an address.
    fn delivery_status(&self, attendee: &str, invitation: &Invitation) -> &'static str {
        let directory = self.calendars.directory();
        if invitation.local_users.contains(attendee) || directory.is_local(attendee) {
            return DELIVERED;
        }

        let is_in_network = address::is_of_network(attendee) || directory.is_remote(attendee);
        if !is_in_network {
            return if self.mails_invitations { PENDING } else { NO_TRANSPORT };
        }

        let any_local_address = self.address_of("_");
        let has_local_domain = attendee.rsplit('@').next() == any_local_address.rsplit('@').next();
        if has_local_domain {
            return UNKNOWN_USER;
        }

        // Another office gets the details of public events only.
        if invitation.is_public { SENT } else { NOT_ALLOWED }
    }
}

fn has_responded(responses: &Responses, attendee: &str) -> bool {
    responses
        .iter()
        .any(|((_, address), response)| address == attendee && *response != Response::NeedsAction)
}

/// Apps receive a resource's line with parameters that are derived from its booking. This puts the stored ones back, or removes
/// them if the resource is new. Returns whether the line changed.
fn restore_resource_line(line: &mut Line, stored: Option<&Line>) -> bool {
    let mut is_changed = false;
    for name in RESOURCE_PARAMS {
        let value = stored.and_then(|stored| stored.param(name));
        is_changed |= set_param(line, name, value.unwrap_or_default());
    }
    if let Some(stored) = stored {
        is_changed |= respell(line, stored);
    }
    is_changed
}

/// An empty value removes the parameter. Returns whether its value changed.
fn set_param(line: &mut Line, name: &str, value: &str) -> bool {
    let is_changed = line.param(name).unwrap_or_default() != value;
    line.set(name, value);
    is_changed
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
