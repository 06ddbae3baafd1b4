//! Passes a guest's proposal (`COUNTER`) or request for the current version (`REFRESH`) to the meeting's organizer, and
//! reports a reply from an address that was not invited.
//!
//! Invitations name the polled mailbox as their organizer, so the real one would never see these messages.

use fasti_calendar::{Object, ical};
use fasti_outbound::error::DeliveryError;
use jiff::Timestamp;
use jiff::civil::Date;
use lettre::message::Mailbox;

use super::Mail;
use super::audience::Addressees;
use super::invitation::describe_times;
use super::receipt::SentMail;
use super::rsvp::{Reply, ReplyMethod, as_event, unescape};

/// The limit on the guest's own words that are quoted.
const QUOTE_CHARS_MAX: usize = 4000;
/// The limit on the proposed times that are listed.
const TIMES_MAX: usize = 10;

/// Whether the sender was invited, personally or through a mailing list in the `to` option.
pub(super) fn is_from_guest(
    mail: &Mail,
    reply: &Reply,
    event: &Object,
    receipt: &SentMail,
) -> bool {
    if receipt.invited.values().any(|guests| guests.contains_key(&reply.sender)) {
        return true;
    }
    !mail.to.is_empty() && reply.is_from_list_member(&reply.sender, event, receipt)
}

/// Mails the organizer. If the organizer has no mail address, it tells the guest that instead.
pub(super) async fn pass_on(
    mail: &Mail,
    reply: &Reply,
    event: &Object,
) -> Result<(), DeliveryError> {
    let guest: Mailbox = reply.sender.parse().map_err(DeliveryError::request)?;
    let Some(organizer) = organizer(mail, event) else {
        let text = "This calendar cannot pass on your request, because the event has no organizer with an email address. \
                    The event is unchanged. Please contact the people responsible for it.\n";
        return mail.send_notice(vec![guest], None, "Request not delivered", text.into()).await;
    };

    let title = title(event);
    let (subject, request) = match reply.method {
        ReplyMethod::Counter => ("Change proposed", "proposes a change to"),
        _ => ("Invitation requested", "asks for the current invitation to"),
    };
    let mut text = format!("{guest} {request} \"{title}\". The meeting is unchanged.\n");
    for time in proposed_times(reply) {
        text += &format!("\nProposed time: {time}\n");
    }

    let comments = reply.calendar.components.iter().flat_map(|part| part.lines_of("COMMENT"));
    let comments = comments.map(|line| unescape(&line.value).replace("\\n", "\n"));
    let words = comments.chain([reply.text.clone()]).collect::<Vec<_>>().join("\n");
    for line in words.trim().chars().take(QUOTE_CHARS_MAX).collect::<String>().lines() {
        text += &format!("\n> {line}");
    }
    mail.send_notice(vec![organizer], Some(guest), &format!("{subject}: {title}"), text).await
}

/// Reports a reply whose sender was not invited, such as one from a guest's alias. Returns false if there is no one to tell.
///
/// Such a reply cannot be applied. Every guest knows the UID, and anyone can write `SENT-BY` (RFC 6047, section 3). The notice
/// goes to the organizer, or else to the guest whom the reply names. It has none of the sender's own text.
pub(super) async fn report_unverified(
    mail: &Mail,
    reply: &Reply,
    event: &Object,
    receipt: &SentMail,
) -> Result<bool, DeliveryError> {
    let Ok(sender) = reply.sender.parse::<Mailbox>() else { return Ok(false) };
    let claims = reply.claims();
    let invited = |key: &str| receipt.invited.values().find_map(|guests| guests.get(key));
    let for_guest = claims.iter().find(|(key, _)| invited(key.as_str()).is_some());
    let claim = claims.get_key_value(&reply.sender).or(for_guest);
    let Some((attendee, status)) = claim else { return Ok(false) };

    // An address in the `to` option may be a mailing list, which a stranger must not be able to reach.
    let is_list = !mail.to.is_empty();
    let guest = if is_list { None } else { invited(attendee.as_str()) };
    let guest = guest.and_then(|guest| guest.address.parse::<Mailbox>().ok());
    let Some(recipient) = organizer(mail, event).or(guest) else { return Ok(false) };

    let title = title(event);
    let text = format!(
        "{sender} answered the invitation to \"{title}\" for {attendee}: {status}.\n\n\
         The response was not recorded, because it did not come from the guest's invited address. \
         The guest can answer from that address, or the organizer can enter the response.\n"
    );
    let subject = format!("Response not recorded: {title}");
    mail.send_notice(vec![recipient], None, &subject, text).await?;
    Ok(true)
}

/// `None` unless the organizer has a mail address other than the polled one.
fn organizer(mail: &Mail, event: &Object) -> Option<Mailbox> {
    let organizer = Addressees::attendees(event, &mail.from).organizer?;
    organizer.mailbox().filter(|organizer| organizer.email != mail.from.email)
}

fn title(event: &Object) -> &str {
    event.get("title").and_then(|title| title.as_str()).unwrap_or("(no title)")
}

/// The time of each component, with the day that it replaces if it is one occurrence.
fn proposed_times(reply: &Reply) -> Vec<String> {
    let parts = reply.calendar.components.iter().filter(|part| part.name != "VTIMEZONE");
    parts.take(TIMES_MAX).filter_map(|part| proposed_time(&reply.calendar, part)).collect()
}

fn proposed_time(calendar: &ical::Component, part: &ical::Component) -> Option<String> {
    let event = as_event(calendar, part)?;
    let time = describe_times(&event, Timestamp::now(), false)?;
    let replaced: Option<Date> =
        part.line("RECURRENCE-ID").and_then(|line| line.value.get(..8)?.parse().ok());
    Some(match replaced {
        Some(day) => format!("{time}, instead of the meeting on {day}"),
        None => time,
    })
}
