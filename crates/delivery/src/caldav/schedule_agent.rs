//! Keeps a CalDAV server from inviting the attendees that Fasti mails (RFC 6638, section 7.1).
//!
//! The parameter exists only on the server. In the event, it would mean that a user's app invites them, and stop Fasti's mail.

use std::collections::BTreeSet;

use fasti_calendar::ical::{self, Component};
use fasti_core::address;
use fasti_core::scheduling::{attendees, is_left_to_server};

/// The second parameter tells Fasti's `SCHEDULE-AGENT` from an app's.
const PARAMETERS: [&str; 2] = [";SCHEDULE-AGENT=CLIENT", ";X-FASTI-MAIL=TRUE"];

/// Takes over the attendees that the server has not invited. It would send the others a cancellation (section 3.2.1.2).
pub(super) fn claim(text: &str, invited: &BTreeSet<String>) -> String {
    let mut calendars = ical::components_of(text.as_bytes());
    for line in calendars.iter_mut().flat_map(|all| &mut all.components).flat_map(attendees) {
        if line.param("SCHEDULE-AGENT").is_none()
            && !invited.contains(&address::in_uri(&line.value))
        {
            let end = line.text.find([';', ':']).unwrap_or_default();
            line.text.insert_str(end, &PARAMETERS.concat());
        }
    }
    calendars.iter().map(Component::text).collect()
}

/// Reverses [`claim`]. Also returns the addresses that the server invites.
pub(super) fn split(text: String) -> (String, BTreeSet<String>) {
    let mut calendars = ical::components_of(text.as_bytes());
    let (mut invited, mut is_claimed) = (BTreeSet::new(), false);
    for line in calendars.iter_mut().flat_map(|all| &mut all.components).flat_map(attendees) {
        invited.extend(is_left_to_server(line).then(|| address::in_uri(&line.value)));
        if line.text.contains(PARAMETERS[1]) {
            line.text = line.text.replacen(PARAMETERS[0], "", 1).replacen(PARAMETERS[1], "", 1);
            is_claimed = true;
        }
    }
    (if is_claimed { calendars.iter().map(Component::text).collect() } else { text }, invited)
}
