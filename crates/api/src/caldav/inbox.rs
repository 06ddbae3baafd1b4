//! A user's scheduling inbox (RFC 6638, section 2.2): unanswered invitations, cancellations of those that were
//! taken back, and the replies to the user's own. Its messages are derived from the events that have not ended, and only
//! their deletions are stored.

use fasti_base::disk::DiskError;
use fasti_calendar::ical::{Component, Line, components_of};
use fasti_events::address;
use fasti_events::scheduling::{COMMENT, STATUS, attendees, is_left_to_server, organizer};
use fasti_events::status::Status;
use fasti_query::Reader;
use jiff::Timestamp;
use sha2::{Digest as _, Sha256};

use super::event::Event;

/// The lines of an event that a reply or a cancellation repeats (RFC 5546, section 3.2.3).
const REPEATED: [&str; 9] = [
    "UID",
    "RECURRENCE-ID",
    "DTSTAMP",
    "SEQUENCE",
    "DTSTART",
    "DTEND",
    "DURATION",
    "SUMMARY",
    "ORGANIZER",
];
/// The lines that go into a message's ID. If one changes, as when a meeting moves, a deleted message returns as a new one.
const IDENTIFYING: [&str; 6] = ["UID", "RECURRENCE-ID", "DTSTART", "DTEND", "DURATION", "RRULE"];

/// An iTIP message (RFC 5546).
pub(crate) struct Message {
    /// A hash of the message's essential content. See [`message_id`].
    pub(crate) id: String,
    /// The event that it is about, with the message's name, entity tag and text.
    pub(crate) event: Event,
}

/// All messages to the addresses in `to`, including those that their user has deleted.
pub(crate) fn all(reader: Reader<'_>, to: &[String]) -> Result<Vec<Message>, DiskError> {
    let mut all = Vec::new();
    for uid in reader.near_involving(&(Timestamp::now()..Timestamp::MAX), to)? {
        all.extend(messages_about(reader, to, &uid, None)?);
    }
    Ok(all)
}

/// Finds a message by its name, which is `ID-UID.ics` with the event's UID in hex.
pub(crate) fn named(
    reader: Reader<'_>,
    to: &[String],
    name: &str,
) -> Result<Option<Message>, DiskError> {
    let Some((id, uid)) = name.strip_suffix(".ics").and_then(|stem| stem.split_once('-')) else {
        return Ok(None);
    };
    let uid = hex::decode(uid).unwrap_or_default();
    Ok(messages_about(reader, to, &String::from_utf8_lossy(&uid), Some(id))?.pop())
}

/// The messages about one event, or only the one with `only_id`.
fn messages_about(
    reader: Reader<'_>,
    to: &[String],
    uid: &str,
    only_id: Option<&str>,
) -> Result<Vec<Message>, DiskError> {
    let Some(event) = reader.item_of(uid)?.map(Event::from) else { return Ok(Vec::new()) };
    let last_second = event.series().and_then(|series| series.last_second());
    let has_ended = last_second.is_some_and(|second| second < Timestamp::now().as_second());
    if has_ended || Status::of(&event.object) == Status::Canceled {
        return Ok(Vec::new());
    }
    let Some(calendar) = components_of(event.text().as_bytes()).pop() else {
        return Ok(Vec::new());
    };

    let message = |id: String, text: String| {
        let name = format!("{id}-{}.ics", hex::encode(uid));
        Message { id, event: event.as_message(name, hash(&text), text) }
    };

    // A guest without mail has no other way to learn of their removal: the meeting stays in the shared calendar.
    if let Some(guest) = reader.removed_address(uid, to)? {
        let id = hash(&format!("CANCEL\n{uid}\n{guest}"));
        let is_wanted = only_id.is_none_or(|only_id| only_id == id);
        let text = if is_wanted { cancellation(&calendar, &guest) } else { None };
        return Ok(text.map(|text| message(id, text)).into_iter().collect());
    }

    let mut messages = Vec::new();
    let mut has_invitation = false;
    for component in &calendar.components {
        let Some(organizer) = organizer(component) else { continue };
        for line in component.lines_of("ATTENDEE").filter(|line| is_left_to_server(line)) {
            let attendee = address::in_uri(&line.value);
            let answer = line
                .param("PARTSTAT")
                .filter(|status| !status.eq_ignore_ascii_case("NEEDS-ACTION"));
            match (to.contains(&organizer), to.contains(&attendee), answer) {
                // Another attendee has replied to the user's invitation.
                (true, false, Some(_)) => {}
                // The user has not replied yet. One invitation carries the whole event, with all its overrides.
                (false, true, None) if !has_invitation => has_invitation = true,
                _ => continue,
            }

            let id = message_id(component, &attendee, answer, line.param(COMMENT));
            if only_id.is_some_and(|only_id| only_id != id) {
                continue;
            }
            let text = match answer {
                Some(_) => reply(&calendar, component, line),
                None => request(calendar.clone()),
            };
            messages.push(message(id, text));
        }
    }
    Ok(messages)
}

fn message_id(
    component: &Component,
    attendee: &str,
    answer: Option<&str>,
    comment: Option<&str>,
) -> String {
    let lines = IDENTIFYING.iter().filter_map(|name| component.line(name));
    let mut parts: Vec<&str> = lines.map(|line| &*line.value).collect();
    parts.push(attendee);
    parts.extend(answer);
    parts.extend(comment);
    hash(&parts.join("\n"))
}

/// An invitation: the whole event, without the attendees' delivery status.
fn request(mut calendar: Component) -> String {
    calendar.put("METHOD", "REQUEST");
    calendar.components.iter_mut().flat_map(attendees).for_each(|line| line.set(STATUS, ""));
    calendar.text()
}

/// One attendee's reply to one component of an event.
fn reply(calendar: &Component, to: &Component, attendee: &Line) -> String {
    let mut answer = Component::new(&to.name);
    answer.lines =
        REPEATED.iter().filter_map(|name| to.line(name)).chain([attendee]).cloned().collect();
    attendees(&mut answer).for_each(|line| line.set(STATUS, ""));
    if let Some(comment) = attendee.param(COMMENT) {
        let escaped = comment.replace('\\', "\\\\").replace(',', "\\,").replace(';', "\\;");
        answer.put("COMMENT", &escaped);
    }

    wrapped(calendar, "REPLY", answer)
}

/// Takes back one guest's invitation. It has no `STATUS`, because the meeting still takes place (RFC 5546, section 3.2.5).
/// `None` if the guest sees no organizer, as of a private meeting.
fn cancellation(calendar: &Component, guest: &str) -> Option<String> {
    let meeting = calendar.components.iter().find(|component| organizer(component).is_some())?;
    let mut notice = Component::new(&meeting.name);
    notice.lines = REPEATED.iter().filter_map(|name| meeting.line(name)).cloned().collect();
    if notice.line("SEQUENCE").is_none() {
        notice.put("SEQUENCE", "0");
    }
    notice.put("ATTENDEE", &format!("mailto:{guest}"));
    Some(wrapped(calendar, "CANCEL", notice))
}

/// A message with one component, and the properties and zones of the event's calendar.
fn wrapped(calendar: &Component, method: &str, content: Component) -> String {
    let mut message = Component::new("VCALENDAR");
    message.lines.clone_from(&calendar.lines);
    message.put("METHOD", method);
    let zones = calendar.components.iter().filter(|component| component.name == "VTIMEZONE");
    message.components = zones.cloned().chain([content]).collect();
    message.text()
}

fn hash(text: &str) -> String {
    hex::encode(&Sha256::digest(text)[..8])
}
