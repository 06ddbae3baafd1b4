//! Requests from calendar apps.

use std::sync::Arc;

use fasti_base::error::{Condition, Object};
use fasti_events::calendar_object::CalendarObject;
use fasti_events::place::Place;

requests! {
    /// Save an event from a calendar app.
    Save(Save) for Office;
    /// Write a calendar object resource, as a CalDAV PUT does.
    PutObject {
        /// Its calendar and name.
        place: Place,
        /// The request's body.
        object: Box<CalendarObject>,
        /// The precondition, with the ETag of the event itself: see `fasti_query::reader::Item::etag_of_event`.
        condition: Condition,
        /// The value of `If-Schedule-Tag-Match`.
        schedule_tag: Option<String>,
        /// Used only if the event has attendees.
        scheduling: SchedulingContext,
    } for Office;
    /// Cancel a calendar object resource and remove it from its calendar, as a CalDAV DELETE does.
    DeleteObject {
        /// Its calendar and name.
        place: Place,
        /// The precondition.
        condition: Condition,
        /// The value of `If-Schedule-Tag-Match`.
        schedule_tag: Option<String>,
    } for Office;
    /// Move or copy a calendar object resource, as a CalDAV MOVE or COPY does.
    MoveObject {
        /// The source.
        from: Place,
        /// The destination.
        to: Place,
        /// Whether the source stays.
        is_copy: bool,
        /// Whether to replace an event at the destination.
        overwrite: bool,
        /// The precondition on the source.
        condition: Condition,
        /// The value of `If-Schedule-Tag-Match`.
        schedule_tag: Option<String>,
    } for Office;
}

/// Saves an event that a calendar app uploaded.
#[derive(Clone, Debug, PartialEq)]
pub struct Save {
    /// The event's UID.
    pub uid: String,
    /// The result of [`fasti_calendar::ical::read`], with the UID that the app uses.
    pub event: Object,
    /// The destination calendar and resource name.
    pub place: Place,
    /// The precondition. An event that was removed from its calendar counts as absent.
    pub condition: Condition,
}

/// What scheduling needs to know about the users of this office.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchedulingContext {
    /// The name of the user who uploads the event.
    pub user: String,
    /// The names of all users.
    pub users: Arc<[String]>,
    /// The IANA time zone that the event's calendar names. A floating event books in it if the resource's office has none.
    pub zone: Option<String>,
}
