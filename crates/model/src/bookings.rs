//! Requests about resources and bookings, and their responses.

use fasti_base::error::Object;
use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
pub use fasti_booking::BookingState;
use fasti_replication::bodies::resource::{Description, ResourceKind, Slot};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Act;

requests! {
    /// Add a room or another resource.
    AddResource(NewResource) for Office;
    /// Change a resource; for its owner. Admins can give it to another office.
    EditResource {
        /// Its name or id.
        resource: String,
        /// The changes.
        edit: ResourceEdit,
    } for Office;
    /// List the bookable resources.
    Resources {} for Anyone, query = true;
    /// Book times of a resource for an event.
    Book(BookRequest) for Office;
    /// Cancel an event and its bookings, or release one resource; for the booking office and the resource's owner.
    CancelBooking {
        /// The event.
        uid: String,
        /// The name or ID of a single resource to release.
        resource: Option<String>,
    } for Office;
    /// Bookings, by resource and time.
    Bookings(BookingsQuery) for Anyone, query = true;
    /// Warnings about the rooms that a policy needs while they are taken.
    RoomClashes {
        /// The UID of the policy's event.
        uid: String,
    } for Anyone, query = true;
    /// The IANA time zone of each resource whose office has announced one.
    ResourceZones {} for Anyone, query = true;
    /// Describes the future all-day and floating bookings of a resource that may miss its day. Only for the resource's
    /// owner and the booking office.
    ShiftedBookings {
        /// The resource.
        resource: ResourceId,
    } for Anyone, query = true;
    /// When a resource is free.
    Free {
        /// Its name or id.
        resource: String,
        /// The start of the range (Unix seconds).
        from: i64,
        /// The end of the range.
        to: i64,
    } for Anyone, query = true;
    /// The occurrences of an event for which a resource is taken.
    Availability {
        /// Its name or id.
        resource: String,
        /// The event's UID, if it exists. Its own use of the resource is no obstacle.
        uid: Option<String>,
        /// The event with the wanted times.
        event: Object,
    } for Anyone, query = true;
}

/// Adds a bookable resource, such as a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewResource {
    /// The resource's properties.
    pub description: Description,
    /// The owning office. The default is this office.
    pub owner: Option<OfficeId>,
}

/// Changes to a resource. Fields that are `None` stay unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResourceEdit {
    /// Its name.
    pub name: Option<String>,
    /// Its kind.
    pub kind: Option<ResourceKind>,
    /// The number of simultaneous bookings. It applies only to later bookings.
    pub capacity: Option<u32>,
    /// The buffer time before a booking, in seconds. It applies only to later bookings.
    pub before: Option<u32>,
    /// Likewise, the buffer time after a booking.
    pub after: Option<u32>,
    /// Whether it grants no more bookings. Those that it has stay.
    pub retired: Option<bool>,
    /// The new owner. The current owner can transfer the resource. An admin can also take it over, which voids the
    /// owner's bookings and grants that the admin had not yet received.
    pub owner: Option<OfficeId>,
}

/// Books a resource for an event. The event's existing bookings of that resource are released unless they are in
/// `slots`.
#[derive(Clone, Debug, PartialEq)]
pub struct BookRequest {
    /// The resource's name or id.
    pub resource: String,
    /// The event.
    pub uid: String,
    /// The event to write first. `None` if it already exists.
    pub event: Option<Object>,
    /// The times to book. If empty, the booking uses the event's times and follows later changes to them.
    pub slots: Vec<Slot>,
    /// The IANA time zone for an event without one, by default that of the resource's office. Ignored with `slots`.
    pub zone: Option<String>,
}

/// Which bookings to list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BookingsQuery {
    /// Only of this resource, by name or id.
    pub resource: Option<String>,
    /// Only of this event.
    pub uid: Option<String>,
    /// Only those that end after this moment (seconds since 1970).
    pub from: Option<i64>,
    /// Only those that begin before this moment.
    pub to: Option<i64>,
    /// Only those in this state.
    pub state: Option<BookingState>,
    /// Whether to omit the rooms in which only other offices hold a policy's meeting.
    pub here: bool,
    /// The maximum number of bookings.
    pub limit: usize,
    /// Continue after the booking with this [`BookingView::cursor`].
    pub after: Option<String>,
}

impl BookingView {
    /// The value of [`BookingsQuery::after`] for the next page.
    pub fn cursor(&self) -> String {
        format!("{}.{}", self.entry, self.id)
    }
}

/// A bookable resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ResourceView {
    /// The resource's ID.
    pub id: ResourceId,
    /// Its name, kind and booking terms.
    #[serde(flatten)]
    pub description: Description,
    /// The address that calendar apps invite, such as `room-1@fasti.invalid`.
    pub address: String,
    /// The office that grants its bookings.
    pub owner: OwnerView,
    /// Whether it is out of use. It then keeps its bookings, and grants no more.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retired: bool,
    /// The actions that the caller may take now. Absent if the request has no user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<Act>")]
    pub may: Option<Vec<Act>>,
}

/// The office that owns a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Owner")]
pub struct OwnerView {
    /// The office's public key.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// Whether it is a member. If not, requests wait until an admin takes the resource over.
    pub member: bool,
}

/// A booking of a resource for one occurrence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Booking")]
pub struct BookingView {
    /// The booking's ID, which is the same on every node.
    pub id: String,
    /// The resource's ID.
    pub resource: ResourceId,
    /// The resource's name.
    pub resource_name: String,
    /// The event's UID.
    pub uid: String,
    /// The event's title.
    pub title: String,
    /// The occurrence's recurrence ID. Empty if the event does not recur.
    pub occurrence: String,
    /// The start in UTC.
    #[schemars(extend("format" = "date-time"))]
    pub start: String,
    /// The end in UTC.
    #[schemars(extend("format" = "date-time"))]
    pub end: String,
    /// The office that made the booking.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The entry that made the booking.
    pub entry: EntryHash,
    /// The current state.
    pub state: BookingState,
    /// The resource's owner, until it grants the booking.
    pub waits_for: Option<OwnerView>,
    /// If displaced, the bookings that hold the time.
    pub displaced_by: Vec<WinnerView>,
    /// If displaced, the explanation. Otherwise empty.
    pub reason: String,
    /// If displaced, the next times at which it would fit.
    pub next_free: Vec<FreeView>,
    /// The actions that the caller may take now. Absent if the request has no user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<Act>")]
    pub may: Option<Vec<Act>>,
}

/// A booking that displaces another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DisplacingBooking")]
pub struct WinnerView {
    /// The event's UID.
    pub uid: String,
    /// The office that made the booking.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The entry that made the booking.
    pub entry: EntryHash,
    /// The start in UTC, including the resource's buffer.
    #[schemars(extend("format" = "date-time"))]
    pub start: String,
    /// The end in UTC, including the resource's buffer.
    #[schemars(extend("format" = "date-time"))]
    pub end: String,
}

/// An interval in which a resource can take another booking.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Free")]
pub struct FreeView {
    /// The start in UTC.
    #[schemars(extend("format" = "date-time"))]
    pub start: String,
    /// The end in UTC.
    #[schemars(extend("format" = "date-time"))]
    pub end: String,
}

/// Whether an event can have a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Availability")]
pub struct AvailabilityView {
    /// The resource's ID.
    pub resource: ResourceId,
    /// Whether the event has already booked it for its next occurrence.
    pub booked: bool,
    /// The number of upcoming occurrences for which it is taken.
    pub taken_count: usize,
    /// The first five of those.
    pub taken: Vec<TakenTime>,
    /// The next start in UTC at which the first of those would fit. Null if there is none within three months.
    pub next_free: Option<String>,
}

/// An occurrence for which a resource is taken.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct TakenTime {
    /// The occurrence's start in UTC.
    #[schemars(extend("format" = "date-time"))]
    pub start: String,
    /// The name of the office whose booking ends last. Null if no booking is in the way, but a location or a series that is not
    /// yet booked that far ahead.
    pub by: Option<String>,
    /// The end of that booking in UTC.
    pub until: Option<String>,
}

/// A resource's response to an invitation. It is derived from the bookings, and cannot be edited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rsvp {
    /// The invited address.
    pub address: String,
    /// The recurrence id of an override; empty for the whole event.
    pub occurrence: String,
    /// The resource's name and kind. `None` if no resource has the address.
    pub resource: Option<(String, ResourceKind)>,
    /// Whether the event gets the resource.
    pub attendance: Attendance,
    /// A short explanation if it does not.
    pub reason: String,
    /// For a displaced booking, the next free time when this response was computed, in the event's time zone.
    pub next_free: Option<String>,
}

/// Whether an event has a resource that it invites.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Attendance {
    /// Its bookings are settled.
    Accepted,
    /// The outcome is not yet known.
    Waiting,
    /// Some occurrences have it, and others don't.
    Partly,
    /// The event does not get the resource.
    Declined,
}
