//! The *parts* of a split series: the events that "this and following" has made of it.
//!
//! Each part links to the `next` one, and each later part to the `first` (RFC 8984, section 4.1.3). Any editor can write a link, so
//! a part counts only if both links agree.

use fasti_events::event;
use fasti_events::time_fields::RELATIONS;

use crate::State;

/// The most parts that are followed.
pub const PARTS_MAX: usize = 256;

/// The UIDs of the parts of an event's series, in order. They include the event, and parts that are canceled.
pub fn of(state: State<'_>, uid: &str) -> Vec<String> {
    let origin = origin_of(state, uid);
    let all = chain(state, &origin, &origin);
    if all.iter().any(|part| part == uid) {
        return all;
    }
    // An earlier part was erased.
    chain(state, uid, &origin)
}

/// The parts from one on.
fn chain(state: State<'_>, from: &str, origin: &str) -> Vec<String> {
    let mut parts = vec![from.to_owned()];
    while parts.len() < PARTS_MAX
        && let Some(next) = parts.last().and_then(|last| linked(state, last, "next"))
        && !parts.contains(&next)
        && origin_of(state, &next) == origin
    {
        parts.push(next);
    }
    parts
}

/// The UID of the very first part. After a calendar app's split, `first` names only the preceding one.
fn origin_of(state: State<'_>, uid: &str) -> String {
    let mut origin = uid.to_owned();
    for _ in 0..PARTS_MAX {
        let Some(earlier) = linked(state, &origin, "first") else { break };
        origin = earlier;
    }
    origin
}

/// Reads the merged fields, because a step's events are not all stored yet when their links are needed.
fn linked(state: State<'_>, uid: &str, relation: &str) -> Option<String> {
    let fields = state.calendars.visible_fields(state.log.graph(), uid);
    // A link's path is `relatedTo/UID/relation/next`.
    let ending = format!("/relation/{relation}");
    let path = fields.keys().find(|path| path.starts_with(RELATIONS) && path.ends_with(&ending))?;
    event::keys(path).nth(1)
}
