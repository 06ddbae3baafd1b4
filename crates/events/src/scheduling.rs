//! The iCalendar lines and the tag that CalDAV scheduling uses (RFC 6638).

use fasti_base::error::Object;
use fasti_calendar::ical::{self, Component, Line};
use serde_json::json;

pub use super::edit_note::{EditNote, remove_edit_notes, set_edit_note};
use super::meeting::Meeting;
pub use super::origin::{INVITE, ORGANIZER_CONNECTED, UNMAILED, UNVERIFIED, unverified_sources};
use super::participant::Response;
use super::personal::Aspect;
pub use super::personal::{LocalFields, keep_personal};
pub use super::privacy::is_redacted;
pub use super::room_label::remove_room_labels;
use super::{address, event};

/// The parameter in which Google Calendar and Evolution give the reason for a response.
pub const COMMENT: &str = "X-RESPONSE-COMMENT";
/// The parameter for the delivery status of an invitation (section 7.3).
pub const STATUS: &str = "SCHEDULE-STATUS";
/// The parameters of a resource's `ATTENDEE` line that Fasti derives from its bookings.
pub const RESOURCE_PARAMS: [&str; 6] = ["CN", "CUTYPE", "PARTSTAT", STATUS, COMMENT, "RSVP"];

/// Lines that apps rewrite whenever they save.
const STAMPS: [&str; 3] = ["#DTSTAMP", "#LAST-MODIFIED", "#CREATED"];
/// Fields that change with a response.
const RESPONSE_FIELDS: [&str; 4] = ["participationStatus", "expectReply", "sequence", "updated"];

/// A component's `ATTENDEE` lines.
pub fn attendees(component: &mut Component) -> impl Iterator<Item = &mut Line> {
    component.lines.iter_mut().filter(|line| line.name == "ATTENDEE")
}

/// The address of a component's organizer.
pub fn organizer(component: &Component) -> Option<String> {
    component.line("ORGANIZER").map(|line| address::in_uri(&line.value))
}

/// Whether the app leaves inviting this attendee to the server (section 7.1).
pub fn is_left_to_server(attendee: &Line) -> bool {
    attendee.param("SCHEDULE-AGENT").is_none_or(|agent| agent.eq_ignore_ascii_case("SERVER"))
}

/// Whether an attendee of a series has yet to respond to one of its changed occurrences.
pub fn awaits_occurrence_response(event: &Object, address: &str) -> bool {
    Meeting::of(event).undeclined(address).any(|(_, one)| one.response() == Response::NeedsAction)
}

/// The quoted schedule tag of an event that has an organizer. It changes with everything except
/// responses and personal data (section 3.2.10).
pub fn schedule_tag(event: &Object) -> Option<String> {
    if !event.contains_key("replyTo") {
        return None;
    }

    let mut shared = event.clone();
    remove_room_labels(&mut shared);
    for aspect in Aspect::COMMON {
        aspect.take(&mut shared);
    }

    let mut fields = event::flatten(&shared).ok()?;
    fields.retain(|path, leaf| affects_schedule_tag(path, leaf));
    Some(format!("\"{}\"", event::etag(&event::unflatten(&fields))))
}

fn affects_schedule_tag(path: &str, leaf: &event::Leaf) -> bool {
    if path.starts_with(ical::KEPT) {
        // Preserved iCalendar lines are a pair: as received, and as Fasti generates them. Only those count that no
        // other field represents, so that Fasti generates none.
        let lines = leaf.to_json();
        let is_only_preserved = lines[0] != json!([]) && lines[1] == json!([]);
        return is_only_preserved && !STAMPS.iter().any(|stamp| path.ends_with(stamp));
    }
    let changes_with_response = RESPONSE_FIELDS.iter().any(|field| path.ends_with(field));
    // An override without content held only personal data.
    !changes_with_response && leaf.to_json() != json!({})
}
