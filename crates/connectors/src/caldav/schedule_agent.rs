//! Keeps a CalDAV server from inviting the attendees that Fasti mails (RFC 6638, section 7.1).
//!
//! Otherwise a guest would get two invitations. Before a write, [`claim`] adds `SCHEDULE-AGENT=CLIENT` to their `ATTENDEE` lines,
//! and after a read, [`split`] removes it. The parameter must exist only on the server: in Fasti's event, it would mean that a
//! user's app invites them, and stop Fasti's mail.

use std::collections::BTreeMap;

use fasti_calendar::ical::{self, Component};
use fasti_events::address;
use fasti_events::scheduling::{STATUS, attendees, is_left_to_server};

/// The second parameter tells Fasti's `SCHEDULE-AGENT` from an app's.
const PARAMETERS: [&str; 2] = [";SCHEDULE-AGENT=CLIENT", ";X-FASTI-MAIL=TRUE"];

/// Takes over the attendees that the server has not invited. It would send the others a cancellation (section 3.2.1.2).
/// `invited` comes from [`split`] of the server's current text.
pub(super) fn claim(text: &str, invited: &BTreeMap<String, bool>) -> String {
    let mut calendars = ical::components_of(text.as_bytes());
    for line in calendars.iter_mut().flat_map(|all| &mut all.components).flat_map(attendees) {
        if line.param("SCHEDULE-AGENT").is_none()
            && !invited.contains_key(&address::in_uri(&line.value))
        {
            let end = line.text.find([';', ':']).unwrap_or_default();
            line.text.insert_str(end, &PARAMETERS.concat());
        }
    }
    calendars.iter().map(Component::text).collect()
}

/// Reverses [`claim`]. Also returns the addresses that the server invites, and whether it has.
pub(super) fn split(text: String) -> (String, BTreeMap<String, bool>) {
    // Such a text is refused when its event is read.
    if ical::weight(text.as_bytes()) > ical::EVENT_WEIGHT_MAX {
        return (text, BTreeMap::new());
    }

    let mut calendars = ical::components_of(text.as_bytes());
    let mut invited = BTreeMap::new();
    let mut is_claimed = false;
    for line in calendars.iter_mut().flat_map(|all| &mut all.components).flat_map(attendees) {
        if is_left_to_server(line) {
            // Section 3.2.9: the codes of failures begin with 3 or 5.
            let is_sent = line.param(STATUS).is_some_and(|code| code.starts_with(['1', '2']));
            *invited.entry(address::in_uri(&line.value)).or_default() |= is_sent;
        }
        if line.text.contains(PARAMETERS[1]) {
            line.text = line.text.replacen(PARAMETERS[0], "", 1).replacen(PARAMETERS[1], "", 1);
            is_claimed = true;
        }
    }

    let text = if is_claimed { calendars.iter().map(Component::text).collect() } else { text };
    (text, invited)
}
