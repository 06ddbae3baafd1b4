//! The preconditions, results and errors that most commands share.

use std::convert::Infallible;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::disk::DiskError;
use crate::ids::EntryHash;
use crate::level::{Feature, Level};
use crate::person::PersonRole;
use crate::warning::{Warning, WarningListsIfAny};

/// An event in JSCalendar (RFC 8984): a JSON object.
pub type Object = Map<String, Value>;

/// Why bytes are not the postcard encoding of a value.
pub type MalformedBytes = postcard::DeserializerError<postcard::UnexpectedEnd, Infallible>;

/// A precondition on an event's present state (RFC 9110, `If-Match` and `If-None-Match`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Condition {
    /// No precondition.
    #[default]
    Always,
    /// Only if the event exists.
    Exists,
    /// Only if the event doesn't exist.
    Absent,
    /// Only if the event's `etag` is one of these.
    Matches(Vec<String>),
}

impl Condition {
    /// Whether it holds for an event with this ETag, or for an absent one.
    pub fn holds(&self, etag: Option<&String>) -> bool {
        match self {
            Self::Always => true,
            Self::Exists => etag.is_some(),
            Self::Absent => etag.is_none(),
            Self::Matches(etags) => etag.is_some_and(|etag| etags.contains(etag)),
        }
    }
}

/// The result of a write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Written {
    /// The event's UID.
    pub uid: String,
    /// The entry that holds the change, or the event's latest entry if nothing changed.
    pub entry: EntryHash,
    /// The event's new entity tag, without quotes.
    pub etag: String,
    /// Whether it is new.
    #[serde(skip)]
    pub created: bool,
    /// Remarks about the write, which did what it says.
    #[serde(flatten, with = "WarningListsIfAny")]
    pub warnings: Vec<Warning>,
    /// Whether the event is approved and now differs from that version. Calendars show the change once it is approved.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pending: bool,
    /// Whether the write took effect beside other changes to its policy, which still await approval.
    #[serde(skip)]
    pub leaves_pending: bool,
    /// Whether this is the result of an earlier request with the same idempotency key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replayed: bool,
}

impl Written {
    /// A result without warnings that is neither pending nor replayed.
    pub fn new(uid: &str, entry: EntryHash, etag: String, created: bool) -> Self {
        Self {
            uid: uid.into(),
            entry,
            etag,
            created,
            warnings: Vec::new(),
            pending: false,
            leaves_pending: false,
            replayed: false,
        }
    }
}

/// The reason that a command failed. Messages state the problem. Each interface adds the remedy in its own terms: paths
/// in the API, and commands on the command line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// No such event.
    #[error("event {0:?} not found")]
    UnknownEvent(String),
    /// No such policy.
    #[error("policy {0:?} not found")]
    UnknownPolicy(String),
    /// No such conflict.
    #[error("open conflict {0:?} not found")]
    UnknownConflict(String),
    /// The precondition failed.
    #[error("precondition failed for this event: {}", precondition(now))]
    Precondition {
        /// The current ETag, or `None` if the event does not exist.
        now: Option<String>,
    },
    /// The input is invalid, such as an event that is not valid JSCalendar.
    #[error("{path:?}: {problem}")]
    Invalid {
        /// The invalid value's location, as a JSON Pointer without the leading slash.
        path: String,
        /// A description of the problem and of the expected value.
        problem: String,
    },
    /// The event does not fit into one entry.
    #[error("the event takes {size} bytes to store, and the limit is {max}")]
    TooLarge {
        /// The encoded size in bytes.
        size: usize,
        /// The limit in bytes.
        max: usize,
    },
    /// No resource has this name or ID.
    #[error("resource {0:?} not found")]
    UnknownResource(String),
    /// Several resources have this name.
    #[error("several resources are named {0:?}")]
    AmbiguousResource(String),
    /// No such external system.
    #[error("subscription {0:?} not found at this office")]
    UnknownSystem(String),
    /// The event has no pending delivery to this system.
    #[error("no pending delivery of event {uid:?} to {system:?}")]
    NotOwed {
        /// The system.
        system: String,
        /// The event.
        uid: String,
    },
    /// No such member.
    #[error("member {0:?} not found")]
    UnknownMember(String),
    /// The caller lacks the permission.
    #[error("only {who} can {what}")]
    Only {
        /// The group that has the permission.
        who: Who,
        /// The action, such as "invite".
        what: String,
    },
    /// The action is forbidden for every caller, always or in the current state.
    #[error("{0}")]
    NotAllowed(String),
    /// The ticket is invalid.
    #[error("the ticket is not valid: {0}")]
    Ticket(&'static str),
    /// The node is not a member of its network yet: it has not received the entry that admits it.
    #[error(
        "this node has not yet received its admission; it is connecting to {0} or another member"
    )]
    NotYetMember(String),
    /// This machine's clock is too far from its peers' clocks to timestamp new entries.
    #[error(
        "writes are blocked because this machine's clock is {} the median of {offices} connected offices",
        apart(*ahead)
    )]
    Clock {
        /// The clock's offset in milliseconds. Negative if it is behind.
        ahead: i64,
        /// The number of connected offices that it was compared with.
        offices: u64,
    },
    /// A disk write failed. Whether it was stored is unknown until the disk is read again.
    #[error("the write was not confirmed because of a disk error: {0}")]
    Storage(String),
    /// The node is shutting down or overloaded, or cannot read its database.
    #[error("the node is not available: {0}")]
    Unavailable(String),
    /// The node was restored and may still lack the entries that the request depends on.
    #[error(
        "this node was restored from a backup and cannot accept this request until it catches up with another office"
    )]
    CatchingUp,
    /// The idempotency key belongs to another request.
    #[error("this Idempotency-Key was already used for a different request")]
    IdempotencyKeyReused,
    /// The request is a retry, and its result is a secret or no longer exists.
    #[error(
        "a request with this Idempotency-Key was already processed, and its result cannot be returned again"
    )]
    AlreadyProcessed,
    /// The request needs a feature level that the network has not activated.
    #[error(
        "the feature {:?} requires feature level {}, but the network is at level {active}; an admin can run `fasti member activate-level`",
        feature.name,
        feature.level
    )]
    FeatureInactive {
        /// The refused feature.
        feature: Feature,
        /// The network's level.
        active: Level,
    },
    /// The network is below [`Level::FLOOR`], so it takes no edits. The same request can succeed after the activation.
    #[error(
        "the network is read-only, because it is at feature level {active}; run `fasti member activate-level {}` at {}. If no admin office works, restore one from its backup, or stay on Fasti 0.8",
        Level::FLOOR,
        admin_offices(admins)
    )]
    BelowFloor {
        /// The network's level.
        active: Level,
        /// The names of the admin offices.
        admins: Vec<String>,
    },
    /// An activation would leave members behind.
    #[error(
        "these offices have not advertised support for feature level {level}: {}. After activation they will see no later changes, including removals of members, until they upgrade",
        offices.join(", ")
    )]
    OfficesOutdated {
        /// The requested level.
        level: Level,
        /// The members' names.
        offices: Vec<String>,
    },
    /// The request is valid, but it ends or rewrites something that it does not name. It applies if its author confirms
    /// these effects.
    #[error("nothing was changed, because the request needs a confirmation: {}", sentences(.0))]
    NeedsConfirmation(Vec<Warning>),
    /// A precondition of a calendar collection failed.
    #[error(transparent)]
    Collection(#[from] CollectionError),
}

/// The CalDAV preconditions that depend on a calendar's contents (RFC 4791, section 5.3.2.1).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CollectionError {
    /// The calendar does not exist.
    #[error("there is no calendar {0:?}: create it first, with MKCALENDAR")]
    UnknownCalendar(String),
    /// The calendar does not accept this iCalendar component.
    #[error("this calendar does not accept {0} components")]
    UnsupportedComponent(&'static str),
    /// The UID is in use under another name, or the name is in use for another UID.
    #[error("a UID can have only one URL in a calendar, and a URL only one UID")]
    UidConflict {
        /// The calendar of the existing event.
        calendar: String,
        /// The existing event's name in it.
        name: String,
    },
    /// The source and the destination are the same.
    #[error("the destination must differ from the source")]
    SameAddress,
    /// A user who does not organize a meeting tried to change it in a calendar app (RFC 6638, section 3.2.4.4).
    #[error(
        "only this meeting's organizer can {0} in a calendar app; editors can change it for everyone in the web UI"
    )]
    OrganizerOnly(&'static str),
}

/// The group that is permitted an action, for [`CommandError::Only`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
    /// Offices that are admins.
    Admins,
    /// Offices that are approvers.
    ApprovingOffices,
    /// Users who have this role at their office, or a higher one.
    People(PersonRole),
    /// Other users.
    Others,
}

impl fmt::Display for Who {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::Admins => "admins",
            Self::ApprovingOffices => "approvers",
            Self::People(PersonRole::Reader) => "users at this office",
            Self::People(PersonRole::Staff) => "staff and editors",
            Self::People(PersonRole::Editor) => "editors",
            Self::People(PersonRole::Approver) => "approvers",
            Self::People(PersonRole::Operator) => "operators",
            Self::Others => "other users",
        })
    }
}

/// Builds a [`CommandError::Invalid`].
pub fn invalid(path: &str, problem: impl Into<String>) -> CommandError {
    CommandError::Invalid { path: path.into(), problem: problem.into() }
}

/// Builds a [`CommandError::Only`].
pub fn only(who: Who, what: &str) -> CommandError {
    CommandError::Only { who, what: what.into() }
}

fn admin_offices(names: &[String]) -> String {
    if names.is_empty() { "an admin office".into() } else { names.join(" or ") }
}

fn sentences(effects: &[Warning]) -> String {
    let texts: Vec<&str> = effects.iter().map(|effect| effect.text.as_str()).collect();
    texts.join("; ")
}

fn precondition(now: &Option<String>) -> String {
    match now {
        Some(etag) => format!("its ETag is now {etag:?}"),
        None => "it does not exist".into(),
    }
}

/// Describes a peer's clock that is `ahead` of this node's by that many milliseconds.
pub fn clock_difference(office: &str, ahead: i64) -> String {
    format!("the clock of {office} is {} this machine's clock", apart(ahead))
}

/// Describes a clock offset in words, such as "3 hours ahead of".
pub fn apart(millis: i64) -> String {
    let minutes = millis.unsigned_abs() / 60_000;
    let (count, unit) = match minutes {
        0..120 => (minutes, "minutes"),
        120..2880 => (minutes / 60, "hours"),
        _ => (minutes / 1440, "days"),
    };
    format!("{count} {unit} {}", if millis < 0 { "behind" } else { "ahead of" })
}

impl From<DiskError> for CommandError {
    fn from(error: DiskError) -> Self {
        let why = std::error::Error::source(&error).map(ToString::to_string);
        Self::Unavailable(why.unwrap_or_else(|| error.to_string()))
    }
}
