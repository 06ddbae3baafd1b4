//! Resources' responses in an event's ATTENDEE lines (RFC 6638, section 3.2.9). They are added to downloads, and the
//! core removes them from uploads, so they never become an edit.

use fasti_calendar::Object;
use fasti_calendar::ical::{self, Line};
use fasti_events::address;
use fasti_events::scheduling::{RESOURCE_PARAMS, attendees};
use fasti_model::command::{Attendance, Rsvp};
use fasti_replication::bodies::resource::ResourceKind;

/// Writes an event in iCalendar, with the responses of its invited resources.
pub(crate) fn written(event: &Object, rsvps: &[Rsvp]) -> String {
    let text = ical::write(std::slice::from_ref(event));
    if rsvps.is_empty() {
        return text;
    }
    let Some(mut calendar) = ical::components_of(text.as_bytes()).pop() else { return text };

    let recurrence_ids = ical::recurrence_ids(event, &calendar);
    for (component, recurrence_id) in calendar.components.iter_mut().zip(recurrence_ids) {
        for line in attendees(component) {
            let address = address::in_uri(&line.value);
            let response_to = |occurrence: &str| {
                rsvps.iter().find(|rsvp| rsvp.address == address && rsvp.occurrence == occurrence)
            };
            // A response to one occurrence takes precedence over the response to the whole event.
            let to_occurrence = recurrence_id.as_deref().and_then(response_to);
            if let Some(rsvp) = to_occurrence.or_else(|| response_to("")) {
                set_response(line, rsvp);
            }
        }
    }
    calendar.text()
}

/// A resource's `CUTYPE` (RFC 5545, section 3.2.3).
pub(crate) fn user_type(kind: ResourceKind) -> &'static str {
    match kind {
        ResourceKind::Room => "ROOM",
        ResourceKind::Person | ResourceKind::Vehicle => "RESOURCE",
    }
}

fn set_response(line: &mut Line, rsvp: &Rsvp) {
    // The schedule status is 1.0 for pending, 2.0 for processed, and 3.7 for an unknown address.
    let (participation, schedule_status) = match rsvp.attendance {
        Attendance::Accepted => ("ACCEPTED", "2.0"),
        Attendance::Waiting => ("NEEDS-ACTION", "1.0"),
        Attendance::Partly => ("TENTATIVE", "2.0"),
        Attendance::Declined => ("DECLINED", if rsvp.resource.is_some() { "2.0" } else { "3.7" }),
    };
    let comment = match &rsvp.next_free {
        Some(at) => format!("{}, next available {at}", rsvp.reason),
        None => rsvp.reason.clone(),
    };
    let (name, kind) = match &rsvp.resource {
        Some((name, kind)) => (name, user_type(*kind)),
        None => (&rsvp.address, ""),
    };
    // Few apps show a comment, and all show a name.
    let name = if comment.is_empty() { name.clone() } else { format!("{name} ({comment})") };

    // In the order CN, CUTYPE, PARTSTAT, SCHEDULE-STATUS, X-RESPONSE-COMMENT and RSVP.
    let values = [&*name, kind, participation, schedule_status, &*comment, ""];
    for (param, value) in RESOURCE_PARAMS.into_iter().zip(values) {
        line.set(param, value);
    }
}
