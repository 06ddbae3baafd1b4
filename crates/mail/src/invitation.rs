//! Writes a planned message in MIME, with its iCalendar part (RFC 6047).
//!
//! A message is about the whole series, or about one occurrence by its recurrence ID (its `scope`). The event's
//! [`SentMail`] supplies the `SEQUENCE`, `DTSTAMP` and `ORGANIZER`, which must be consistent with earlier messages.

use std::sync::Arc;

use data_encoding::BASE64;
use fasti_calendar::ical::{self, Component, Line};
use fasti_calendar::{ADDED, Object, Series, Zone};
use fasti_events::schedule::Schedule;
use fasti_events::status::Status;
use fasti_model::command::PolicyStage;
use fasti_model::systems::DeliveryState;
use fasti_outbound::envelope;
use fasti_outbound::error::DeliveryError;
use jiff::Timestamp;
use jiff::civil::DateTime;
use lettre::Message;
use lettre::message::header::{ContentType, HeaderName, HeaderValue};
use lettre::message::{Mailbox, MessageBuilder, MultiPart, SinglePart};
use serde_json::{Value, json};

use super::audience::{Guest, OVERRIDES, SERIES, key, one_line};
use super::content::{hash, patch_mut};
use super::outlook;
use super::plan::{self, MailPlan, Method};
use super::receipt::SentMail;

/// How many occurrences the text lists if Outlook cannot import the rule.
const DATES_LISTED: usize = 24;

/// The text in one encoded word, whose line may have 76 characters (RFC 2047, section 2).
const WORD_BYTES_MAX: usize = 39;

/// An invitation or a cancellation.
pub(super) struct Invitation<'a> {
    pub(super) plan: &'a MailPlan<'a>,
    pub(super) message: &'a plan::Message,
    pub(super) receipt: &'a SentMail,
    pub(super) from: &'a Mailbox,
}

impl Invitation<'_> {
    pub(super) fn write(&self) -> Result<Vec<u8>, DeliveryError> {
        let plan::Message { method, scope, to, .. } = self.message;
        let delivery = self.plan.delivery;
        let event = self.described_event();
        let title = event.get("title").and_then(Value::as_str).unwrap_or("(no title)");
        let subject = match method {
            Method::Request => title.to_owned(),
            Method::Cancel => format!("{}: {title}", self.ending()),
        };

        let method = method.as_str();
        let domain = self.from.email.domain();
        let id = |text: &str| format!("<{text}@{domain}>");
        // One delivery can take several messages, and servers discard repeated IDs.
        let addresses: Vec<&str> = to.iter().map(|mailbox| mailbox.email.as_ref()).collect();
        let part = hash(json!([scope, addresses]).to_string().as_bytes());
        let organizer = self.plan.audience.organizer.as_ref().and_then(Guest::mailbox);
        let message = addressed(self.from, to, organizer, &subject)
            .message_id(Some(id(&format!("{}.{method}.{}", envelope::id(delivery), &part[..8]))))
            .references(id(&hash(delivery.uid.as_bytes())));

        let kind = format!("text/calendar; charset=utf-8; method={method}");
        let kind = ContentType::parse(&kind).map_err(DeliveryError::request)?;
        let calendar = SinglePart::builder().header(kind).body(self.calendar());
        let text = SinglePart::plain(self.text(&event));
        let parts = MultiPart::alternative().singlepart(text).singlepart(calendar);
        Ok(message.multipart(parts).map_err(DeliveryError::request)?.formatted())
    }

    /// Names the act behind a cancellation.
    fn ending(&self) -> &'static str {
        match self.stage() {
            Some(PolicyStage::Revoked) => "Revoked",
            Some(PolicyStage::Rejected) => "Rejected",
            _ => "Canceled",
        }
    }

    /// `None` unless the event is a policy with a proposal or a decision.
    fn stage(&self) -> Option<PolicyStage> {
        let approval = self.plan.delivery.approval.as_ref()?;
        serde_json::from_value(approval["stage"].clone()).ok()
    }

    /// The iCalendar part.
    pub(super) fn calendar(&self) -> String {
        let event = self.exported_event();
        let calendars = ical::components_of(ical::write(std::slice::from_ref(&event)).as_bytes());

        let mut text = String::new();
        for mut calendar in calendars {
            calendar.put("METHOD", self.message.method.as_str());
            let ids = ical::recurrence_ids(&event, &calendar);
            let components = std::mem::take(&mut calendar.components);
            for (mut component, id) in components.into_iter().zip(ids) {
                if component.name != "VTIMEZONE" {
                    // A message about one occurrence omits the series.
                    if id.is_none() && self.scope() != SERIES {
                        continue;
                    }
                    self.add_people(&mut component, id.as_deref().unwrap_or(SERIES));
                }
                calendar.components.push(component);
            }
            calendar.write(&mut text);
        }
        text
    }

    /// An erased event has no times by which to name an occurrence.
    fn scope(&self) -> &str {
        if self.plan.delivery.event.contains_key("start") { &self.message.scope } else { SERIES }
    }

    /// The event that the subject and the text describe.
    fn described_event(&self) -> Object {
        let redacted = self.message.is_redacted.then(|| self.plan.content.redacted());
        let content = redacted.as_ref().unwrap_or(&self.plan.content);
        match self.scope() {
            SERIES => content.series(&self.message.excluded),
            id => content.occurrence(id),
        }
    }

    /// The series, with an override for each occurrence that the message describes.
    fn exported_event(&self) -> Object {
        let plan::Message { method, excluded, is_redacted, .. } = self.message;
        let redacted = is_redacted.then(|| self.plan.content.redacted());
        let content = redacted.as_ref().unwrap_or(&self.plan.content);

        // `occurrences` are the recurrence IDs that need a component of their own, to carry their own guests.
        let (mut event, occurrences) = match (self.scope(), method) {
            (SERIES, Method::Request) => {
                let scopes = self.plan.audience.guests.keys().map(String::as_str);
                let is_shown =
                    |id: &&str| *id != SERIES && !excluded.iter().any(|other| other == id);
                (content.series(excluded), scopes.filter(is_shown).collect())
            }
            (SERIES, Method::Cancel) => {
                let mut series = content.series(&[]);
                series.remove(OVERRIDES);
                (series, Vec::new())
            }
            (id, _) => (content.with_only(id), vec![id]),
        };

        let sequence = json!(self.receipt.sequence);
        for id in occurrences {
            // An empty patch adds a date. It needs a flag to keep that meaning once it has a `sequence`.
            let is_added = event.get(OVERRIDES).and_then(|all| all.get(id)) == Some(&json!({}));
            let patch = patch_mut(&mut event, id);
            if is_added {
                patch[ADDED] = json!(true);
            }
            // Only an override that changes something gets a component, which its guests need.
            patch["sequence"] = sequence.clone();
            if let (Method::Cancel, Some(patch)) = (method, patch.as_object_mut()) {
                patch.retain(|name, _| name != "status" && name != "progress");
            }
        }

        event.insert("sequence".into(), sequence);
        let stamp = Timestamp::from_second(self.receipt.stamp).unwrap_or(self.plan.now);
        event.insert("updated".into(), json!(stamp.to_string()));
        if *method == Method::Cancel {
            Status::cancel(&mut event);
        }
        event
    }

    /// Adds the `ORGANIZER` and `ATTENDEE` lines for one scope.
    fn add_people(&self, component: &mut Component, scope: &str) {
        // The JSON form of the overrides would contradict the guests that are added here.
        component.lines.retain(|line| line.param("JSPTR") != Some(OVERRIDES));
        component.lines.push(self.organizer());
        match self.message.method {
            Method::Request => {
                let organizer = self.plan.audience.organizer.as_ref();
                let organizer = organizer.map(|guest| key(&guest.address));
                for (key, guest) in self.plan.audience.at(scope) {
                    let is_organizer = Some(key) == organizer.as_ref();
                    if !is_organizer || guest.has_role("attendee") {
                        component.lines.push(attendee(guest, is_organizer));
                    }
                }
            }
            // A cancellation names only the attendees that it affects (RFC 5546, section 3.2.5).
            Method::Cancel => {
                component.lines.extend(self.message.to.iter().map(|mailbox| {
                    Line::new("ATTENDEE", &[], &format!("mailto:{}", mailbox.email))
                }));
            }
        }
    }

    /// Apps send replies to this address.
    fn organizer(&self) -> Line {
        let sender = format!("mailto:{}", self.from.email);
        let organizer = self.plan.audience.organizer.as_ref();
        match &self.receipt.organizer {
            // Replies go to the real organizer, on whose behalf the sender writes.
            Some(address) => {
                let name = organizer.and_then(Guest::name).unwrap_or_default();
                let params = [("CN", name.as_str()), ("SENT-BY", sender.as_str())];
                Line::new("ORGANIZER", &params, &format!("mailto:{address}"))
            }
            // Replies go to the sender, which appears under the organizer's name.
            None => {
                let name =
                    organizer.map(|guest| guest.name().unwrap_or_else(|| one_line(&guest.address)));
                let name = name.or_else(|| self.from.name.clone()).unwrap_or_default();
                Line::new("ORGANIZER", &[("CN", &name)], &sender)
            }
        }
    }

    /// The body for mail programs without a calendar.
    fn text(&self, event: &Object) -> String {
        let member = |name: &str| event.get(name).and_then(Value::as_str).map(str::trim);
        let lists_dates = self.message.method == Method::Request && !outlook::supports_rules(event);
        let parts_of = |name: &str| {
            let parts = event.get(name).and_then(Value::as_object);
            parts.into_iter().flat_map(Object::values)
        };

        let mut lines = Vec::new();
        lines.extend(member("title").map(one_line));
        lines.extend(describe_times(event, self.plan.now, lists_dates));
        lines
            .extend(parts_of("locations").filter_map(|place| place["name"].as_str().map(one_line)));
        lines.extend(
            parts_of("virtualLocations").filter_map(|link| link["uri"].as_str().map(one_line)),
        );
        if self.plan.delivery.state == DeliveryState::Displaced {
            lines.push("Its room is no longer available.".to_owned());
        }
        lines.extend(member("description").map(|text| format!("\n{text}")));

        lines.retain(|line| !line.is_empty());
        lines.join("\n") + "\n"
    }
}

/// Writes a plain-text message, without a calendar part.
pub(super) fn notice(
    from: &Mailbox,
    to: &[Mailbox],
    reply_to: Option<Mailbox>,
    subject: &str,
    text: String,
) -> Result<Vec<u8>, DeliveryError> {
    let message = addressed(from, to, reply_to, subject).singlepart(SinglePart::plain(text));
    Ok(message.map_err(DeliveryError::request)?.formatted())
}

fn addressed(
    from: &Mailbox,
    to: &[Mailbox],
    reply_to: Option<Mailbox>,
    subject: &str,
) -> MessageBuilder {
    // This header prevents out-of-office replies (RFC 3834).
    let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
    let message = Message::builder()
        .from(from.clone())
        .raw_header(subject_header(one_line(subject)))
        .raw_header(HeaderValue::new(automatic, "auto-generated".into()));
    let message = reply_to.into_iter().fold(message, MessageBuilder::reply_to);
    to.iter().fold(message, |message, to| message.to(to.clone()))
}

/// Mail programs decode any text that looks like an encoded word, so `Travel=?utf-8?q?_is_canceled?=` would read
/// "Travel is canceled". Such a subject is itself encoded (RFC 2047, section 7). The library does that only for display names.
fn subject_header(subject: String) -> HeaderValue {
    let name = HeaderName::new_from_ascii_str("Subject");
    if !subject.contains("=?") {
        return HeaderValue::new(name, subject);
    }

    let mut words = Vec::new();
    let mut rest = subject.as_str();
    while !rest.is_empty() {
        let (word, later) = rest.split_at(rest.floor_char_boundary(WORD_BYTES_MAX));
        words.push(format!("=?utf-8?b?{}?=", BASE64.encode(word.as_bytes())));
        rest = later;
    }
    HeaderValue::dangerous_new_pre_encoded(name, subject, words.join("\r\n "))
}

fn attendee(guest: &Guest, is_organizer: bool) -> Line {
    let kind = match guest.fields["kind"].as_str() {
        Some("individual") => "INDIVIDUAL",
        Some("group") => "GROUP",
        Some("resource") => "RESOURCE",
        Some("location") => "ROOM",
        _ => "",
    };
    let roles =
        [("chair", "CHAIR"), ("optional", "OPT-PARTICIPANT"), ("informational", "NON-PARTICIPANT")];
    let role = roles.iter().find(|(role, _)| guest.has_role(role)).map_or("", |(_, name)| name);
    let status = guest.fields["participationStatus"].as_str().unwrap_or("needs-action");
    let status = status.to_ascii_uppercase();
    let name = guest.name().unwrap_or_default();
    let rsvp = if is_organizer { "" } else { "TRUE" };
    let params =
        [("CUTYPE", kind), ("ROLE", role), ("PARTSTAT", &status), ("RSVP", rsvp), ("CN", &name)];
    let scheme = if guest.address.contains(':') { "" } else { "mailto:" };
    Line::new("ATTENDEE", &params, &format!("{scheme}{}", guest.address))
}

/// The next occurrence in the event's time zone or, with `lists_dates`, the next several.
pub(super) fn describe_times(event: &Object, now: Timestamp, lists_dates: bool) -> Option<String> {
    let series = Series::new(Arc::new(event.clone())).ok()?;
    let count = if lists_dates { DATES_LISTED } else { 1 };
    let next = series.occurrences(now..Timestamp::MAX, &Zone::utc(), count).occurrences;
    let schedule = Schedule::of(event);
    let dates = next.iter().map(|occurrence| span(occurrence.start, occurrence.end, &schedule));
    let dates = dates.collect::<Vec<_>>().join("\n");

    if dates.is_empty() {
        None
    } else if lists_dates {
        Some(format!("Outlook cannot import this recurrence pattern. The next dates are:\n{dates}"))
    } else if series.is_recurring() {
        Some(format!("{dates} (recurring; see the calendar for all dates)"))
    } else {
        Some(dates)
    }
}

fn span(start: DateTime, end: DateTime, schedule: &Schedule) -> String {
    let day = |at: DateTime| at.strftime("%A, %B %-d, %Y").to_string();
    let hour = |at: DateTime| at.strftime("%H:%M").to_string();
    let is_all_day = schedule.is_all_day();
    // An all-day event ends when the next day begins.
    let last = if is_all_day { end.yesterday().unwrap_or(end) } else { end };
    let text = match (is_all_day, start.date() >= last.date()) {
        (true, true) => day(start),
        (true, false) => format!("{} – {}", day(start), day(last)),
        (false, true) => format!("{}, {}–{}", day(start), hour(start), hour(last)),
        (false, false) => {
            format!("{}, {} – {}, {}", day(start), hour(start), day(last), hour(last))
        }
    };
    match schedule.time_zone() {
        Some(zone) if !is_all_day => format!("{text} ({zone})"),
        _ => text,
    }
}
