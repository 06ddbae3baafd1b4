//! Parses replies to invitations (RFC 5546, section 3.2.3) and applies them to an event.
//!
//! A reply changes only the participation status of its sender. It can answer for the whole series, and for single
//! occurrences by their recurrence IDs. The event's [`SentMail`] records who was invited to which times, and which
//! replies were applied. For an invitation from before the subscription was added or restored, [`Unrecorded`] takes its place.

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_calendar::ical::{self, Component, Line};
use fasti_calendar::{Object, Series, Zone};
use fasti_events::privacy::Privacy;
use fasti_events::timing::is_same_time;
use jiff::SignedDuration;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use mail_parser::{HeaderName, Message, MessageParser, MessagePart, PartKind};
use serde_json::{Value, json};

use super::audience::{
    OVERRIDES, PARTICIPANTS, SERIES, guests_at, is_excluded, key, without_mailto,
};
use super::content::{Content, object_at, patch_mut};
use super::receipt::SentMail;

/// The limit on the responses that one message gives.
const RESPONSES_MAX: usize = 1000;
/// The limit on the occurrences that are searched for a recurrence ID, within a day of it.
const NEARBY_MAX: usize = 5000;
const STATUSES: [&str; 5] = ["needs-action", "accepted", "declined", "tentative", "delegated"];
const STATUS: &str = "participationStatus";

/// A message from an attendee.
pub(super) struct Reply {
    pub(super) uid: String,
    pub(super) method: ReplyMethod,
    /// The lowercase address in the `From` header.
    pub(super) sender: String,
    /// Whether a mail server found that the sender's domain did not send the message.
    pub(super) is_forged: bool,
    /// The message's own text.
    pub(super) text: String,
    pub(super) calendar: Component,
}

/// The iTIP methods that attendees send (RFC 5546, section 1.4).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ReplyMethod {
    Reply,
    Counter,
    Refresh,
}

/// What a subscription knows about a reply, besides its content.
pub(super) struct Context<'a> {
    /// The subscription has a `to` option, whose addresses may be mailing lists.
    pub(super) is_list: bool,
    /// The message is marked as read, by a person or by an earlier run.
    pub(super) is_read: bool,
    /// `None` if the receipt records all of the event's invitations.
    pub(super) unrecorded: Option<Unrecorded<'a>>,
}

/// The past of an event that is older than its subscription's receipts.
#[derive(Clone, Copy)]
pub(super) struct Unrecorded<'a> {
    /// The versions that invitations may have had. Empty if they are unknown.
    pub(super) versions: &'a [Object],
    /// Replies up to this Unix time may have been applied without a record.
    pub(super) until: i64,
}

/// One attendee's response to a series or an occurrence.
struct Response<'a> {
    /// The component that has the response.
    part: &'a Component,
    address: String,
    name: Option<String>,
    status: String,
    scope: String,
    sequence: i64,
    /// `DTSTAMP`, in Unix seconds.
    stamp: i64,
}

impl Reply {
    /// `None` unless the mail has a calendar part with a [`ReplyMethod`] and a UID.
    pub(super) fn parse(message: &[u8]) -> Option<Self> {
        let message = MessageParser::default().parse(message)?;
        // An attached message has another sender, so a reply in it does not count.
        let own_parts = message.root().parts();
        let mut calendars =
            own_parts.filter_map(calendar_text).flat_map(|text| ical::components_of(&text));
        let (method, calendar) =
            calendars.find_map(|calendar| Some((method_of(&calendar)?, calendar)))?;

        let uid = unescape(calendar.components.iter().find_map(|part| value(part, "UID"))?);
        let sender = message.from().and_then(|from| from.first()?.address());
        let text = message.body_text(0).unwrap_or_default().into_owned();
        let sender = key(sender.unwrap_or_default());
        Some(Self { uid, method, text, sender, is_forged: fails_dmarc(&message), calendar })
    }

    /// Applies the responses that count, and records them in the receipt. Returns false if the
    /// message is only from people who were not invited.
    pub(super) fn apply(
        &self,
        event: &mut Object,
        receipt: &mut SentMail,
        context: &Context<'_>,
    ) -> bool {
        let schedules = Content::of(event).schedules();
        let mut is_from_guest = false;
        for response in self.responses(event) {
            let key = key(&response.address);
            let invitation = [response.scope.as_str(), SERIES]
                .into_iter()
                .find_map(|scope| receipt.invitation(scope, &key));
            let is_member = || context.is_list && self.is_from_list_member(&key, event, receipt);
            let sent = match invitation {
                Some(invitation) => invitation.sequence,
                None if is_member() => receipt.sequence,
                None => continue,
            };
            is_from_guest = true;

            let is_current = match context.unrecorded {
                Some(Unrecorded { versions, .. })
                    if !response.answers_recorded_mail(receipt, sent) =>
                {
                    response.can_only_mean(event, versions, &self.calendar)
                }
                _ => !response.is_for_other_times(receipt, &schedules, sent),
            };
            if !is_current {
                tracing::debug!(event = self.uid, "ignoring a reply to an earlier schedule");
                continue;
            }
            if !response.is_new(receipt, context.is_read)
                || response.may_be_overruled(event, context)
            {
                continue;
            }
            let is_applied = response.write(event, context.is_list);
            if !is_applied {
                continue;
            }

            if self.has_comment() {
                tracing::warn!(event = self.uid, "the comment on a response is not stored");
            }
            if !context.is_list && response.status != "needs-action" {
                receipt.answered.insert((response.scope.clone(), key.clone()));
            }
            receipt.replies.entry(key).or_default().insert(response.scope, response.stamp);
        }
        is_from_guest
    }

    /// The lowercase address and the status of each attendee that the message names, regardless of its sender.
    pub(super) fn claims(&self) -> BTreeMap<String, String> {
        let lines = self.calendar.components.iter().flat_map(|part| part.lines_of("ATTENDEE"));
        lines.filter_map(|line| Some((key(&line.value), status_of(line)?))).collect()
    }

    fn has_comment(&self) -> bool {
        self.calendar.components.iter().any(|part| {
            value(part, "COMMENT").is_some_and(|text| !unescape(text).trim().is_empty())
                || part.lines_of("ATTENDEE").any(|line| line.param("X-RESPONSE-COMMENT").is_some())
        })
    }

    /// A list's members are unknown, so anyone in its domain may respond for their own address.
    pub(super) fn is_from_list_member(
        &self,
        key: &str,
        event: &Object,
        receipt: &SentMail,
    ) -> bool {
        let domain = |address: &str| address.rsplit_once('@').map(|(_, domain)| domain.to_owned());
        let mut lists = receipt.invited.get(SERIES).into_iter().flat_map(BTreeMap::keys);
        key == self.sender
            && Privacy::of(event) == Privacy::Public
            && lists.any(|list| domain(list) == domain(key))
    }

    fn responses(&self, event: &Object) -> Vec<Response<'_>> {
        let ids = ical::recurrence_ids(event, &self.calendar);
        let parts = self.calendar.components.iter().zip(ids);
        let is_same_event =
            |part: &Component| value(part, "UID").is_some_and(|uid| unescape(uid) == self.uid);

        let mut responses = Vec::new();
        for (part, id) in parts.filter(|(part, _)| is_same_event(part)) {
            // An unreadable recurrence ID must not count as the series.
            if id.is_none() && part.line("RECURRENCE-ID").is_some() {
                continue;
            }
            let scope = id.unwrap_or_default();
            let sequence = value(part, "SEQUENCE").and_then(|text| text.parse().ok()).unwrap_or(0);
            let stamp = value(part, "DTSTAMP").and_then(unix_time).unwrap_or(0);

            // Any guest can name another, and some apps repeat the other attendees with outdated statuses.
            let lines = part.lines_of("ATTENDEE").filter(|line| key(&line.value) == self.sender);
            responses.extend(lines.filter_map(|line| {
                Some(Response {
                    part,
                    address: without_mailto(&line.value).to_owned(),
                    name: line.param("CN").map(str::to_owned),
                    status: status_of(line)?,
                    scope: scope.clone(),
                    sequence,
                    stamp,
                })
            }));
        }
        responses.truncate(RESPONSES_MAX);
        responses
    }
}

impl Response<'_> {
    /// Whether the receipt shows which times the attendee answered: they answered their last invitation, or it records a move.
    fn answers_recorded_mail(&self, receipt: &SentMail, sent: i64) -> bool {
        if receipt.is_unused() {
            return false;
        }

        let answers_last_invitation = self.sequence >= sent;
        let has_moved = receipt.schedules.get(SERIES).is_some_and(|mailed| mailed.since > 0);
        answers_last_invitation || has_moved
    }

    /// Whether every version that the attendee can have answered has the times of `event`.
    ///
    /// Most apps repeat the invitation's times in a reply. One without them can answer any of the `versions`, so it counts only if
    /// the meeting has never moved.
    fn can_only_mean(&self, event: &Object, versions: &[Object], calendar: &Component) -> bool {
        let answered = self.part.line("DTSTART").and_then(|_| as_event(calendar, self.part));
        if answered.is_none() && versions.is_empty() {
            return false;
        }
        let fits = |version: &Object| {
            answered.as_ref().is_none_or(|answered| self.has_time_of(answered, version))
        };
        let times = |version: &Object| {
            let schedules = Content::of(version).schedules();
            [SERIES, self.scope.as_str()].map(|scope| schedules.get(scope).cloned())
        };

        let current = times(event);
        let mut candidates = versions.iter().filter(|version| fits(version));
        fits(event) && candidates.all(|version| times(version) == current)
    }

    /// Whether `answered`, which is the response's component, has the time that a version has in the response's scope.
    fn has_time_of(&self, answered: &Object, version: &Object) -> bool {
        let mut invited = match self.scope.as_str() {
            SERIES => version.clone(),
            id if has_occurrence(version, id) => Content::of(version).occurrence(id),
            _ => return false,
        };
        if !answered.contains_key("duration") {
            invited.remove("duration");
        }
        is_same_time(&invited, answered, None)
    }

    /// Whether a read reply may have been applied before the receipts began. The guest's status can be newer, as after a call.
    fn may_be_overruled(&self, event: &Object, context: &Context<'_>) -> bool {
        let is_earlier = context.unrecorded.is_some_and(|past| self.stamp <= past.until);
        let has_status = || {
            let guest = guests_at(event, &self.scope).remove(&key(&self.address));
            guest.is_some_and(|guest| {
                guest.fields[STATUS].as_str().is_some_and(|status| status != "needs-action")
            })
        };
        context.is_read && is_earlier && has_status()
    }

    /// Whether the attendee answered other times than the event's current `schedules`. `sent` is the `SEQUENCE` of their last
    /// invitation.
    ///
    /// For example, Ann accepts 9:00, and her reply arrives after the meeting has moved to 10:00. It must not count as accepting
    /// 10:00. A `schedules` entry is a digest of one scope's times.
    fn is_for_other_times(
        &self,
        receipt: &SentMail,
        schedules: &BTreeMap<String, String>,
        sent: i64,
    ) -> bool {
        // A receipt of Fasti 0.1 does not say which message changed the times.
        if receipt.schedules.is_empty() {
            return self.sequence < sent;
        }

        [SERIES, self.scope.as_str()].into_iter().any(|scope| {
            let current = schedules.get(scope).map_or("", String::as_str);
            match receipt.schedules.get(scope) {
                Some(mailed) => {
                    let has_moved_since_mail = mailed.digest != current;
                    let answers_older_mail = self.sequence < mailed.since.min(sent);
                    has_moved_since_mail || answers_older_mail
                }
                // The occurrence has gained times of its own, which no mail has announced yet.
                None => !current.is_empty(),
            }
        })
    }

    /// Replies can arrive out of order, and read messages are examined again after a restart.
    fn is_new(&self, receipt: &SentMail, is_read: bool) -> bool {
        let last = receipt.replies.get(&key(&self.address)).and_then(|all| all.get(&self.scope));
        if !is_read {
            // Two replies within one second have the same stamp, and the later message counts.
            return last.is_none_or(|last| self.stamp >= *last);
        }

        // A read message with the last stamp was applied before. Fasti 0.1 may also have applied it without a record.
        let may_be_unrecorded = self.stamp < receipt.unrecorded_until;
        !may_be_unrecorded && last.is_none_or(|last| self.stamp > *last)
    }

    /// Returns false if the event has no such occurrence, or no such guest and `may_add` is not set.
    fn write(&self, event: &mut Object, may_add: bool) -> bool {
        if self.scope != SERIES && !has_occurrence(event, &self.scope) {
            return false;
        }
        match guests_at(event, &self.scope).get(&key(&self.address)) {
            Some(guest) => self.set(event, &[&guest.id, STATUS], json!(self.status)),
            None if may_add => {
                let uri = format!("mailto:{}", self.address);
                let mut participant = json!({
                    "@type": "Participant",
                    "sendTo": { "imip": uri },
                    "roles": { "attendee": true },
                    // The list already gets every update.
                    "scheduleAgent": "none",
                    STATUS: self.status,
                });
                if let Some(name) = &self.name {
                    participant["name"] = json!(name);
                }
                self.set(event, &[&ical::participant_id(&uri)], participant);
            }
            None => return false,
        }
        true
    }

    /// Sets a value under `participants`, in the series or in the occurrence's patch.
    fn set(&self, event: &mut Object, path: &[&str], value: Value) {
        if self.scope == SERIES {
            set_at(event.entry(PARTICIPANTS).or_insert(Value::Null), path, value);
            return;
        }

        // The paths of a patch must not overlap, and each needs its parent in the series. If the patch already sets
        // `participants/ann`, her status goes inside that value. Otherwise it gets `participants/ann/participationStatus`.
        let has_participants = event.contains_key(PARTICIPANTS);
        let patch = patch_mut(event, &self.scope);
        let existing =
            (0..path.len()).find(|length| patch.get(pointer(&path[..*length])).is_some());
        let length = existing.unwrap_or(if has_participants { path.len() } else { 0 });
        let (outer, inner) = path.split_at(length);
        set_at(&mut patch[pointer(outer)], inner, value);
    }
}

/// Parses a mail message and applies it to an event. Returns `None` if it is not an iMIP reply.
#[cfg(feature = "fuzzing")]
pub fn apply_mail_reply(
    event: &Object,
    message: &[u8],
    invited: &std::collections::BTreeSet<String>,
) -> Option<Object> {
    let mut receipt = SentMail::default();
    let invited = invited.iter().map(|address| (key(address), Default::default()));
    receipt.invited.insert(SERIES.into(), invited.collect());
    let mut event = event.clone();
    let context = Context { is_list: false, is_read: false, unrecorded: None };
    let reply = Reply::parse(message).filter(|reply| reply.method == ReplyMethod::Reply)?;
    reply.apply(&mut event, &mut receipt, &context);
    Some(event)
}

/// Reads one component as an event of its own, with the calendar's time zones.
pub(super) fn as_event(calendar: &Component, part: &Component) -> Option<Object> {
    let mut single = part.clone();
    single.lines.retain(|line| line.name != "RECURRENCE-ID");
    let mut calendar = calendar.clone();
    calendar.components.retain(|other| other.name == "VTIMEZONE");
    calendar.components.push(single);
    let (_, event) = ical::read_parsed(&[calendar]).events.pop()?;
    Some(event)
}

/// Whether an `Authentication-Results` header has `dmarc=fail` (RFC 8601, section 2.2). A sender can add such headers but cannot
/// remove the receiving server's, so any failure counts.
fn fails_dmarc(message: &Message<'_>) -> bool {
    message.headers().all(HeaderName::AuthenticationResults).any(|header| {
        let mut results = String::from_utf8_lossy(header.raw_value()).to_ascii_lowercase();
        results.retain(|c| !c.is_ascii_whitespace());
        results.split(';').any(|result| result.starts_with("dmarc=fail"))
    })
}

/// The content of a MIME part, if it is iCalendar.
fn calendar_text(part: MessagePart<'_>) -> Option<Vec<u8>> {
    let kind = part.content_type()?;
    let kind = format!("{}/{}", kind.ctype(), kind.subtype()?).to_ascii_lowercase();
    if !matches!(kind.as_str(), "text/calendar" | "application/ics") {
        return None;
    }
    match part.kind() {
        PartKind::Text => Some(part.text()?.into_owned().into_bytes()),
        PartKind::Binary | PartKind::InlineBinary => {
            Some(fasti_calendar::encoding::decode(&part.decoded(), None).ok()?.bytes.into_owned())
        }
        _ => None,
    }
}

/// `None` unless an `ATTENDEE` line has a known `PARTSTAT`.
fn status_of(attendee: &Line) -> Option<String> {
    let status = attendee.param("PARTSTAT")?.to_ascii_lowercase();
    STATUSES.contains(&status.as_str()).then_some(status)
}

fn method_of(calendar: &Component) -> Option<ReplyMethod> {
    match value(calendar, "METHOD")?.to_ascii_uppercase().as_str() {
        "REPLY" => Some(ReplyMethod::Reply),
        "COUNTER" => Some(ReplyMethod::Counter),
        "REFRESH" => Some(ReplyMethod::Refresh),
        _ => None,
    }
}

/// The key in a patch for a path under `participants`, escaped as a JSON Pointer.
fn pointer(path: &[&str]) -> String {
    let escaped = path.iter().map(|key| key.replace('~', "~0").replace('/', "~1"));
    [PARTICIPANTS.to_owned()].into_iter().chain(escaped).collect::<Vec<_>>().join("/")
}

/// Sets a nested value, and creates the objects above it.
fn set_at(root: &mut Value, path: &[&str], value: Value) {
    let target = path.iter().fold(root, |parent, key| &mut object_at(parent)[*key]);
    *target = value;
}

/// Whether the event has an occurrence with this recurrence ID. An override for any other ID would add one.
fn has_occurrence(event: &Object, id: &str) -> bool {
    if let Some(patch) = event.get(OVERRIDES).and_then(|all| all.get(id)?.as_object()) {
        return !is_excluded(patch);
    }
    let search = || {
        let local = id.parse::<DateTime>().ok()?;
        let day = SignedDuration::from_hours(24);
        let time = TimeZone::UTC.to_timestamp(local).ok()?;
        let range = time.checked_sub(day).ok()?..time.checked_add(day).ok()?;
        let series = Series::new(Arc::new(event.clone())).ok().filter(Series::is_recurring)?;
        let nearby = series.occurrences(range, &Zone::utc(), NEARBY_MAX).occurrences;
        Some(nearby.iter().any(|occurrence| occurrence.recurrence_id == local))
    };
    search().unwrap_or(false)
}

fn value<'a>(component: &'a Component, name: &str) -> Option<&'a str> {
    component.line(name).map(|line| line.value.trim())
}

fn unix_time(text: &str) -> Option<i64> {
    let time = DateTime::strptime("%Y%m%dT%H%M%S", text.trim_end_matches(['Z', 'z'])).ok()?;
    Some(TimeZone::UTC.to_timestamp(time).ok()?.as_second())
}

/// A UID is a TEXT value without line breaks (RFC 5545, section 3.3.11).
pub(super) fn unescape(text: &str) -> String {
    let parts = text.split("\\\\").map(|part| part.replace("\\,", ",").replace("\\;", ";"));
    parts.collect::<Vec<_>>().join("\\")
}
