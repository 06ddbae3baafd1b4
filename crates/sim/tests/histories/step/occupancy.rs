//! Steps around a room of their own, which can have any capacity and is used up to two years ahead.

use std::fmt;

use serde_json::Value;

use super::{Actor, Office};

pub(crate) const SUITE: &str = "Suite";

/// Takes place after the last check, whose oracles know only the first months and a room for one event.
#[derive(Clone, Debug)]
pub(crate) enum OccupancyStep {
    AddSuite {
        owner: Office,
        capacity: u32,
    },
    SetCapacity(u32),
    /// Saves a new event. With `books`, the same request books the room.
    Create {
        by: Actor,
        uid: String,
        event: Value,
        books: bool,
    },
    /// Any other write. `line` is the method and the path.
    Request {
        by: Actor,
        line: String,
        body: Value,
    },
    Isolate(Office),
    Reconnect,
    Restart(Office),
    Wait {
        days: i32,
    },
}

impl fmt::Display for OccupancyStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "In the end, ")?;
        match self {
            Self::AddSuite { owner, capacity } => {
                write!(f, "{owner} adds the room {SUITE} for {capacity} events")
            }
            Self::SetCapacity(capacity) => write!(f, "{SUITE} gets the capacity {capacity}"),
            Self::Create { by, uid, event, books: true } => {
                write!(f, "{by} books {SUITE} for {uid}: {event}")
            }
            Self::Create { by, uid, event, .. } => write!(f, "{by} saves {uid}: {event}"),
            Self::Request { by, line, body } => write!(f, "{by} sends {line}: {body}"),
            Self::Isolate(office) => write!(f, "{office} goes offline"),
            Self::Reconnect => write!(f, "all links recover"),
            Self::Restart(office) => write!(f, "{office} restarts"),
            Self::Wait { days } => write!(f, "{days} days pass"),
        }
    }
}
