//! An event as a message: an invitation, or that it is off.

use std::sync::Arc;

use fasti_calendar::{Object, Series, Zone, ical};
use fasti_core::domain::{Participant, Schedule, Status};
use fasti_core::outbox::{Delivery, DeliveryState};
use jiff::Timestamp;
use jiff::civil::DateTime;
use lettre::Message;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Mailbox, MessageBuilder, MultiPart, SinglePart};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::envelope;
use crate::error::DeliveryError;

/// Sequence numbers are the seconds since then, so that they rise also after all that this node knew was lost.
const SEQUENCES_BEGIN: i64 = 1_767_225_600;

/// What programs are asked to do with an event (RFC 5546).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Method {
    Request,
    Cancel,
}

impl Method {
    fn as_str(self) -> &'static str {
        match self {
            Self::Request => "REQUEST",
            Self::Cancel => "CANCEL",
        }
    }
}

/// One message about an event.
pub(super) struct Invitation<'a> {
    pub(super) method: Method,
    pub(super) from: &'a Mailbox,
    pub(super) to: &'a [Mailbox],
    pub(super) sequence: i64,
    pub(super) now: Timestamp,
}

impl Invitation<'_> {
    pub(super) fn write(&self, delivery: &Delivery) -> Result<Vec<u8>, DeliveryError> {
        let title = delivery.event.get("title").and_then(Value::as_str).unwrap_or("(no title)");
        let subject = match self.method {
            Method::Request => title.to_owned(),
            Method::Cancel => format!("Cancelled: {title}"),
        };
        let domain = self.from.email.domain();
        let id = |text: &str| format!("<{text}@{domain}>");
        let thread = hex(&delivery.uid);
        let message = addressed(self.from, self.to, &subject)
            .message_id(Some(id(&format!("{}.{}", envelope::id(delivery), self.method.as_str()))))
            .references(id(&thread));
        let method = self.method.as_str();
        let kind = format!("text/calendar; charset=utf-8; method={method}");
        let kind = ContentType::parse(&kind).map_err(DeliveryError::request)?;
        let calendar = SinglePart::builder().header(kind).body(self.calendar(delivery));
        let text = SinglePart::plain(text(delivery, self.now));
        let parts = MultiPart::alternative().singlepart(text).singlepart(calendar);
        Ok(message.multipart(parts).map_err(DeliveryError::request)?.formatted())
    }

    /// The event for calendar programs, with who is asked.
    pub(super) fn calendar(&self, delivery: &Delivery) -> String {
        let mut event = content(delivery, self.to);
        let address = format!("mailto:{}", self.from.email);
        event.insert("replyTo".into(), json!({ "imip": address }));
        let organizer = json!({
            "@type": "Participant",
            "name": self.from.name,
            "sendTo": { "imip": address },
            "roles": { "owner": true },
        });
        if let Some(all) = event.get_mut("participants").and_then(Value::as_object_mut) {
            all.insert(ical::participant_id(&address), organizer);
        }
        event.insert("sequence".into(), json!(self.sequence));
        event.insert("updated".into(), json!(self.now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()));
        if self.method == Method::Cancel {
            Status::cancel(&mut event);
        }
        let text = ical::write(&[event]);
        let method = format!("\r\nMETHOD:{}\r\n", self.method.as_str());
        text.replacen("\r\n", &method, 1)
    }
}

/// A message to people that is no invitation.
pub(super) fn notice(
    from: &Mailbox,
    to: &[Mailbox],
    subject: &str,
    text: String,
) -> Result<Vec<u8>, DeliveryError> {
    let message = addressed(from, to, subject).singlepart(SinglePart::plain(text));
    Ok(message.map_err(DeliveryError::request)?.formatted())
}

fn addressed(from: &Mailbox, to: &[Mailbox], subject: &str) -> MessageBuilder {
    // Nobody's absence is to be answered to a program (RFC 3834).
    let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
    let message = Message::builder()
        .from(from.clone())
        .subject(one_line(subject))
        .raw_header(HeaderValue::new(automatic, "auto-generated".into()));
    to.iter().fold(message, |message, to| message.to(to.clone()))
}

/// What an event says to those who are invited: nothing of others, and nothing that is only this calendar's.
fn content(delivery: &Delivery, to: &[Mailbox]) -> Object {
    let mut event = envelope::for_calendars(delivery);
    event.retain(|name, _| {
        !name.starts_with("fasti:") && !["alerts", "useDefaultAlerts", "replyTo"].contains(&&**name)
    });
    let known = Participant::all(&event);
    let stored = event.remove("participants").unwrap_or_default();
    let mut participants = Object::new();
    for to in to {
        let known = known.iter().find(|known| known.email() == Some(to.email.as_ref()));
        let said = |name: &str| stored[known?.id()].get(name).cloned();
        let address = format!("mailto:{}", to.email);
        let mut participant = json!({
            "@type": "Participant",
            "name": to.name,
            "kind": said("kind"),
            "sendTo": { "imip": address },
            "roles": { "attendee": true },
            "expectReply": true,
            "participationStatus": said("participationStatus").unwrap_or_else(|| json!("needs-action")),
        });
        if let Some(participant) = participant.as_object_mut() {
            participant.retain(|_, it| !it.is_null());
        }
        participants.insert(ical::participant_id(&address), participant);
    }
    event.insert("participants".into(), Value::Object(participants));
    // Of single occurrences too.
    let overrides = event.get_mut("recurrenceOverrides").and_then(Value::as_object_mut);
    for patch in overrides.into_iter().flat_map(|it| it.values_mut()) {
        if let Some(patch) = patch.as_object_mut() {
            patch
                .retain(|path, _| !path.starts_with("participants") && !path.starts_with("alerts"));
        }
    }
    event
}

/// Tells whether people have to hear of an event again. What they answered is no news to them.
pub(super) fn digest(delivery: &Delivery, to: &[Mailbox]) -> String {
    if to.is_empty() {
        return String::new();
    }
    let mut event = content(delivery, to);
    event.retain(|name, _| !["created", "updated", "sequence", "prodId"].contains(&&**name));
    let participants = event.get_mut("participants").and_then(Value::as_object_mut);
    for it in participants.into_iter().flat_map(|it| it.values_mut()) {
        if let Some(it) = it.as_object_mut() {
            it.retain(|name, _| name == "sendTo");
        }
    }
    let is_displaced = delivery.state == DeliveryState::Displaced;
    hex(&json!([event, is_displaced]).to_string())
}

/// The number of a message after one with this number.
pub(super) fn sequence(before: i64, now: Timestamp) -> i64 {
    (before + 1).max(now.as_second() - SEQUENCES_BEGIN)
}

/// Those who take part in an event and have an address, but for us.
pub(super) fn participants(event: &Object, from: &Mailbox) -> Vec<Mailbox> {
    let mailboxes = Participant::all(event).into_iter().filter_map(|participant| {
        let name = participant.name().map(one_line).filter(|name| !name.is_empty());
        Some(Mailbox::new(name, participant.email()?.parse().ok()?))
    });
    let has_mail =
        |it: &Mailbox| !fasti_core::address::is_of_network(&it.email.to_string().to_lowercase());
    let mut found: Vec<Mailbox> =
        mailboxes.filter(|it| it.email != from.email && has_mail(it)).collect();
    found.sort_by(|a, b| a.email.cmp(&b.email));
    found.dedup_by(|a, b| a.email == b.email);
    found
}

/// Whether nothing of an event is still to come, nor under way.
pub(super) fn is_over(event: &Object, now: Timestamp) -> bool {
    let series = Series::new(Arc::new(event.clone()));
    series.is_ok_and(|it| it.last_second().is_some_and(|last| last < now.as_second()))
}

/// What people read whose mail program knows no calendars.
fn text(delivery: &Delivery, now: Timestamp) -> String {
    let event = &delivery.event;
    let member = |name: &str| event.get(name).and_then(Value::as_str).map(str::trim);
    let places = event.get("locations").and_then(Value::as_object);
    let places = places.into_iter().flat_map(|it| it.values());
    let places = places.filter_map(|it| it.get("name")?.as_str().map(str::to_owned));
    let lost = (delivery.state == DeliveryState::Displaced).then(|| {
        "Its room was given to somebody else: another one is being looked for.".to_owned()
    });
    let parts = [member("title").map(str::to_owned), when(event, now)]
        .into_iter()
        .chain(places.map(Some))
        .chain([lost, member("description").map(|it| format!("\n{it}"))]);
    parts.flatten().filter(|it| !it.is_empty()).collect::<Vec<_>>().join("\n") + "\n"
}

/// When it takes place next, by its own clock.
fn when(event: &Object, now: Timestamp) -> Option<String> {
    let series = Series::new(Arc::new(event.clone())).ok()?;
    let next = series.occurrences(now..Timestamp::MAX, &Zone::utc(), 1).occurrences.pop()?;
    let day = |at: DateTime| at.strftime("%A, %-d %B %Y").to_string();
    let hour = |at: DateTime| at.strftime("%H:%M").to_string();
    let schedule = Schedule::of(event);
    let is_of_days = schedule.is_all_day();
    // The end of a day is the beginning of the next.
    let last = if is_of_days { next.end.yesterday().unwrap_or(next.end) } else { next.end };
    let is_one_day = next.start.date() >= last.date();
    let mut text = match (is_of_days, is_one_day) {
        (true, true) => day(next.start),
        (true, false) => format!("{} – {}", day(next.start), day(last)),
        (false, true) => format!("{}, {}–{}", day(next.start), hour(next.start), hour(last)),
        (false, false) => {
            format!("{}, {} – {}, {}", day(next.start), hour(next.start), day(last), hour(last))
        }
    };
    if let (false, Some(zone)) = (is_of_days, schedule.time_zone()) {
        text.push_str(&format!(" ({zone})"));
    }
    if series.is_recurring() {
        text.push_str(", and again: see the calendar");
    }
    Some(text)
}

/// Nothing that would end a header.
fn one_line(text: &str) -> String {
    text.split(char::is_control).collect::<Vec<_>>().join(" ")
}

fn hex(text: &str) -> String {
    data_encoding::HEXLOWER.encode(&Sha256::digest(text)[..16])
}
