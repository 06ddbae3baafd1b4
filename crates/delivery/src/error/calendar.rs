//! Errors of synced calendars, followed feeds and their events.

use std::time::Duration;

use fasti_core::CommandError;
use hyper::StatusCode;
use jiff::civil::DateTime;

use super::DeliveryError;

/// A CalDAV, Microsoft or Google calendar cannot be found, read or written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CalendarError {
    #[error("404 Not Found: there is no calendar at {0}")]
    NotFound(String),
    #[error("{0} is not a calendar")]
    NotACalendar(String),
    #[error("calendar not found, or not shared with this account")]
    NotShared,
    #[error(
        "this account has read-only access to the calendar; share it with \"Make changes to events\""
    )]
    ReadOnly,
    #[error("this account has no calendar; create one first")]
    NoCalendars,
    #[error("this account has several calendars; choose one of {0:?} with --option name=NAME")]
    Ambiguous(Vec<String>),
    #[error("{path} has no {property} property: use the calendar's full URL")]
    MissingProperty { path: String, property: String },
    #[error("{status} at {path}: use the calendar's full URL")]
    Discovery { status: StatusCode, path: String },
    #[error("too many redirects: use the calendar's full URL")]
    TooManyRedirects,
    #[error("the calendars are at {0}: use that host in the URL if you trust it")]
    OtherHost(String),
    #[error("the response links to a server other than {origin}")]
    ForeignLink { origin: String },
    #[error("the calendar has more than {max} events")]
    TooManyEvents { max: usize },
    #[error("the server's listing does not end")]
    EndlessList,
    #[error("the server's list repeats its pages")]
    RepeatedPage,
    #[error("only a synced calendar has a preview")]
    NoPreview,
    #[error("the response is not a complete calendar with an ETag")]
    IncompleteResource,
    #[error("the response is not a complete JSON object")]
    IncompleteJson,
    #[error("the event is missing after it was written")]
    MissingAfterWrite,
    #[error("the remote series has no occurrence at {0}")]
    MissingOccurrence(DateTime),
    #[error(
        "a deleted occurrence of a meeting with guests cannot be restored in this calendar; create a separate event"
    )]
    DeletedOccurrence,
    #[error(
        "this event keeps coming back changed or duplicated, so Fasti has stopped writing it for an hour; check for another program that syncs this calendar"
    )]
    Loop,
    #[error(
        "an earlier write failed but may still take effect, so Fasti checks the calendar for two minutes"
    )]
    UnconfirmedWrite,
    #[error(
        "the response reported success, but the change was not stored; check the server and any proxy"
    )]
    NotStored,
}

/// A followed iCalendar feed cannot be imported.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FeedError {
    #[error("{status}: the feed has moved to {location}; subscribe with that URL")]
    Moved { status: StatusCode, location: String },
    #[error("the feed is larger than {max} bytes")]
    TooLarge { max: usize },
    #[error("{0}; set the option encoding, such as encoding=windows-1251")]
    Encoding(fasti_calendar::encoding::EncodingError),
    #[error("the response is not a complete calendar")]
    Truncated,
    #[error("the calendar has more than {max} events")]
    TooManyEvents { max: usize },
    #[error(
        "{gone} of {total} events disappeared from the feed at once and were kept; if that was intended, remove the subscription and cancel them"
    )]
    MassDeletion { gone: usize, total: usize },
}

/// An event cannot be converted to or from a remote calendar's format.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EventError {
    #[error("the event has {bytes} bytes, and the limit is {max}")]
    TooLarge { bytes: usize, max: usize },
    /// The iCalendar or JSCalendar data is invalid.
    #[error("{0}")]
    Invalid(super::Cause),
    #[error("expected one event or task with its occurrences, found {0}")]
    Count(usize),
    #[error("it has no time")]
    NoTime,
    #[error("it has no start or no end")]
    NoStartOrEnd,
    #[error("one of its occurrences has no recurrence ID")]
    NoOccurrenceId,
    #[error("its recurrence pattern is not supported")]
    UnknownPattern,
    #[error("its recurrence rule is not supported: {0:.60}")]
    UnknownRecurrenceLine(String),
    #[error("this calendar does not support exception rules; split it into two series")]
    ExceptionRule,
    #[error("Outlook does not support its recurrence rule; split it into simpler series")]
    NoOutlookPattern,
    #[error(
        "Outlook would show other dates, because the series starts on a day that its rule does not include; start it on its first regular day"
    )]
    StartOffRule,
    #[error(
        "it repeats in the unknown time zone {0:?}: choose a standard zone in the remote calendar, or set the zone option to one with the same rules"
    )]
    UnknownZone(String),
    #[error(
        "the online meeting's joining instructions were not recognized and could be lost: edit its description in Outlook"
    )]
    UnknownMeetingBody,
}

impl EventError {
    pub(crate) fn invalid(error: impl std::fmt::Display) -> Self {
        Self::Invalid(super::Cause(error.to_string()))
    }
}

/// A remote change was not imported.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ImportError {
    #[error("the node is not ready")]
    NotReady,
    #[error("{0}")]
    Rejected(Box<CommandError>),
    #[error("a delivery is in progress; try again")]
    DeliveryInProgress,
    #[error("{href} has the same UID, {uid:?}")]
    DuplicateUid { href: String, uid: String },
    #[error("{uid}: {error}")]
    Event { uid: String, error: Box<DeliveryError> },
    #[error("{uid} is still held: {error}")]
    StillHeld { uid: String, error: Box<DeliveryError> },
}

/// A calendar server misbehaved during `fasti system check`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CheckError {
    #[error("it was not stored")]
    NotStored,
    #[error("wrote {wrote:?}, read {read:?}")]
    Altered { wrote: Vec<String>, read: Vec<String> },
    #[error("its ETag differs from the one that the write returned")]
    EtagMismatch,
    #[error("the write was accepted, so concurrent edits in the remote calendar may be lost")]
    StaleWriteAccepted,
    #[error("the change was not listed within {} s", .0.as_secs())]
    NotListed(Duration),
    #[error("{error}; delete {title:?} from the remote calendar manually")]
    NotDeleted { title: String, error: Box<DeliveryError> },
}
