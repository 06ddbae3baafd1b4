//! Errors of synced calendars, followed feeds and their events.

use std::time::Duration;

use fasti_base::error::CommandError;
use hyper::StatusCode;
use jiff::civil::DateTime;

use super::DeliveryError;

/// A CalDAV, Microsoft or Google calendar cannot be found, read or written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CalendarError {
    /// The CalDAV server has no calendar at this path.
    #[error("404 Not Found: there is no calendar at {0}")]
    NotFound(String),
    #[error("{0} is not a calendar")]
    NotACalendar(String),
    /// The Microsoft or Google calendar does not exist, or is not shared with the account.
    #[error("calendar not found, or not shared with this account")]
    NotShared,
    /// The account lacks write access to the Google calendar.
    #[error(
        "this account has read-only access to the calendar; share it with \"Make changes to events\""
    )]
    ReadOnly,
    /// CalDAV discovery found no calendar in the account.
    #[error("this account has no calendar; create one first")]
    NoCalendars,
    /// CalDAV discovery cannot select exactly one calendar. Contains the names of the account's calendars.
    #[error(
        "this account has several calendars; give one of {0:?} as the calendar's name (the option `name`)"
    )]
    Ambiguous(Vec<String>),
    /// A response lacks a property that CalDAV discovery needs.
    #[error("{path} has no {property} property: use the calendar's full URL")]
    MissingProperty { path: String, property: String },
    /// A CalDAV discovery request got an unexpected status.
    #[error("{status} at {path}: use the calendar's full URL")]
    Discovery { status: StatusCode, path: String },
    #[error("too many redirects: use the calendar's full URL")]
    TooManyRedirects,
    /// CalDAV discovery led to this URL on another host, which Fasti does not follow.
    #[error("the calendars are at {0}: use that host in the URL if you trust it")]
    OtherHost(String),
    /// A response links to a server other than `origin`. Following the link would disclose the access token.
    #[error("the response links to a server other than {origin}")]
    ForeignLink { origin: String },
    #[error("the calendar has more than {max} events")]
    TooManyEvents { max: usize },
    /// A response within the size limit would take too much memory to parse.
    #[error("the response has too many XML elements or JSON values")]
    TooManyValues,
    /// A paginated listing exceeded the limit on its pages or items.
    #[error("the server's listing does not end")]
    EndlessList,
    /// A paginated listing returned the same page twice.
    #[error("the server's list repeats its pages")]
    RepeatedPage,
    /// A sync preview was requested for a target that is not a synced calendar.
    #[error("only a synced calendar has a preview")]
    NoPreview,
    /// A CalDAV response is not a complete iCalendar object with an ETag.
    #[error("the response is not a complete calendar with an ETag")]
    IncompleteResource,
    #[error("the response is not a complete JSON object")]
    IncompleteJson,
    #[error("the event is missing after it was written")]
    MissingAfterWrite,
    /// The remote series has no occurrence with this recurrence ID.
    #[error("the remote series has no occurrence at {0}")]
    MissingOccurrence(DateTime),
    /// A deleted occurrence cannot be restored, because that would recreate a series with guests or an online meeting.
    #[error(
        "a deleted occurrence of a meeting with guests cannot be restored in this calendar; create a separate event"
    )]
    DeletedOccurrence,
    /// The event keeps coming back changed or duplicated, so Fasti has stopped writing it for an hour.
    #[error(
        "this event keeps coming back changed or duplicated, so Fasti has stopped writing it for an hour; check for another program that syncs this calendar"
    )]
    Loop,
    /// An earlier write failed but may still take effect, so the delivery cannot be confirmed yet.
    #[error(
        "an earlier write failed but may still take effect, so Fasti checks the calendar for two minutes"
    )]
    UnconfirmedWrite,
    /// The server reported success, but the change does not appear to be stored.
    #[error(
        "the response reported success, but the change was not stored; check the server and any proxy"
    )]
    NotStored,
}

/// A followed iCalendar feed cannot be imported.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FeedError {
    /// The server responded with a redirect that was not followed.
    #[error("{status}: the feed has moved to {location}; subscribe with that URL")]
    Moved { status: StatusCode, location: String },
    /// The feed reaches the size limit of `max` bytes.
    #[error("the feed is larger than {max} bytes")]
    TooLarge { max: usize },
    #[error("the feed has more than {max} lines and parameters")]
    TooManyLines { max: u64 },
    /// The feed's events, each with a copy of its time zone, exceed the limit of `max` bytes.
    #[error("the feed's events and their time zones need more than {max} bytes of memory")]
    EventsTooLarge { max: usize },
    /// The feed's character encoding cannot be decoded.
    #[error("{0}; set the option encoding, such as encoding=windows-1251")]
    Encoding(fasti_calendar::encoding::EncodingError),
    /// The response does not end with `END:VCALENDAR`.
    #[error("the response is not a complete calendar")]
    Truncated,
    #[error("the calendar has more than {max} events")]
    TooManyEvents { max: usize },
    /// Most of the upcoming events disappeared from the feed at once, so Fasti kept them.
    #[error(
        "{gone} of {total} events disappeared from the feed at once and were kept; if that was intended, remove the subscription and add it again"
    )]
    MassDeletion { gone: usize, total: usize },
}

/// An event cannot be converted to or from a remote calendar's format.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EventError {
    #[error("the event has {bytes} bytes, and the limit is {max}")]
    TooLarge { bytes: usize, max: usize },
    #[error("the event has more than {max} lines and parameters")]
    TooManyLines { max: u64 },
    /// The iCalendar or JSCalendar data is invalid.
    #[error("{0}")]
    Invalid(super::Cause),
    /// The resource contains this many events or tasks, instead of exactly one.
    #[error("expected one event or task with its occurrences, found {0}")]
    Count(usize),
    /// The event has no time at which a calendar could show it.
    #[error("it has no time")]
    NoTime,
    #[error("it has no start or no end")]
    NoStartOrEnd,
    #[error("one of its occurrences has no recurrence ID")]
    NoOccurrenceId,
    /// Fasti does not support the Outlook series' recurrence pattern.
    #[error("its recurrence pattern is not supported")]
    UnknownPattern,
    /// Fasti does not support this line of a Google event's `recurrence`.
    #[error("its recurrence rule is not supported: {0:.60}")]
    UnknownRecurrenceLine(String),
    /// The series has an exclusion rule or overrides a range of occurrences, which cannot be written to Microsoft or
    /// Google.
    #[error("this calendar does not support exception rules; split it into two series")]
    ExceptionRule,
    /// No Outlook pattern expresses the event's recurrence.
    #[error("Outlook does not support its recurrence rule; split it into simpler series")]
    NoOutlookPattern,
    /// The series starts on a day that its rule does not include, so Outlook would show other dates.
    #[error(
        "Outlook would show other dates, because the series starts on a day that its rule does not include; start it on its first regular day"
    )]
    StartOffRule,
    /// The event is in this time zone, which this release lacks.
    #[error(
        "this release does not know the time zone {0:?}; upgrade this node, or give the event another zone"
    )]
    MissingZone(String),
    /// The series repeats in this time zone, and no Windows zone has the same clock changes.
    #[error(
        "Outlook has no time zone with the clock changes of {0} since this series began; choose another zone, or start a new series"
    )]
    NoOutlookZone(String),
    /// The remote series repeats in this time zone, whose rules Fasti does not know.
    #[error(
        "it repeats in the unknown time zone {0:?}: choose a standard zone in the remote calendar, or set the zone option to one with the same rules"
    )]
    UnknownZone(String),
    /// An online meeting's joining instructions were not recognized, so writing its description could lose them.
    #[error(
        "the online meeting's joining instructions were not recognized and could be lost: edit its description in Outlook"
    )]
    UnknownMeetingBody,
}

impl EventError {
    /// Internal: wraps a parser's error.
    pub fn invalid(error: impl std::fmt::Display) -> Self {
        Self::Invalid(super::Cause(error.to_string()))
    }
}

/// A remote change was not imported, or the core did not store a connector's state.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ImportError {
    /// The core did not reply to the request.
    #[error("the node is not ready")]
    NotReady,
    /// The core rejected the request.
    #[error("{0}")]
    Rejected(Box<CommandError>),
    /// The import must wait for a delivery of the same event.
    #[error("a delivery is in progress; try again")]
    DeliveryInProgress,
    /// Another item in the remote calendar, at `href`, has the same UID.
    #[error("{href} has the same UID, {uid:?}")]
    DuplicateUid { href: String, uid: String },
    /// One event of a feed cannot be imported.
    #[error("{uid}: {error}")]
    Event { uid: String, error: Box<DeliveryError> },
    /// A held change could not be accepted or rejected. See
    /// `Deliverer::resolve_held`.
    #[error("{uid} is still held: {error}")]
    StillHeld { uid: String, error: Box<DeliveryError> },
}

/// A calendar server misbehaved during `fasti system check`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CheckError {
    /// The test event was not stored.
    #[error("it was not stored")]
    NotStored,
    /// The test event's occurrences differed when it was read back.
    #[error("wrote {wrote:?}, read {read:?}")]
    Altered { wrote: Vec<String>, read: Vec<String> },
    /// The test event's ETag differs from the one that the server returned earlier.
    #[error("its ETag differs from the one that the write returned")]
    EtagMismatch,
    /// The server accepted a write with an outdated ETag, so concurrent edits may be lost.
    #[error("the write was accepted, so concurrent edits in the remote calendar may be lost")]
    StaleWriteAccepted,
    /// The server did not list a change within this time.
    #[error("the change was not listed within {} s", .0.as_secs())]
    NotListed(Duration),
    /// The test event could not be deleted, and must be removed manually.
    #[error("{error}; delete {title:?} from the remote calendar manually")]
    NotDeleted { title: String, error: Box<DeliveryError> },
}
