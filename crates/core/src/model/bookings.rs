//! What people ask about resources and bookings, and what they are answered.

use fasti_base::error::Object;
use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
pub use fasti_booking::BookingState;
pub(crate) use fasti_booking::Key;
use fasti_replication::bodies::resource::{Description, ResourceKind, Slot};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::Act;

requests! {
    /// Add a room or another resource.
    AddResource(NewResource) for Office;
    /// Change a resource; for its owner. Admins can give it to another office.
    EditResource {
        /// Its name or id.
        resource: String,
        /// What is to be different.
        edit: ResourceEdit,
    } for Office;
    /// All that can be booked.
    Resources {} for Anyone, query = true;
    /// Book times of a resource for an event.
    Book(BookRequest) for Office;
    /// Cancel an event and its bookings, or release one resource; for the booking office and the resource's owner.
    CancelBooking {
        /// The event.
        uid: String,
        /// The resource, by name or id, if it is about one.
        resource: Option<String>,
    } for Office;
    /// Bookings, by resource and time.
    Bookings(BookingsQuery) for Anyone, query = true;
    /// Warnings about the rooms that a policy needs while they are taken.
    RoomClashes {
        /// The UID of the policy's event.
        uid: String,
    } for Anyone, query = true;
    /// When a resource is free.
    Free {
        /// Its name or id.
        resource: String,
        /// From this moment on (seconds since 1970).
        from: i64,
        /// Until this moment.
        to: i64,
    } for Anyone, query = true;
}

/// A resource that is to be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewResource {
    /// What it is.
    pub description: Description,
    /// Whose it is; none: this office's.
    pub owner: Option<OfficeId>,
}

/// What is to be different about a resource; the rest stays.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResourceEdit {
    /// Its name.
    pub name: Option<String>,
    /// What it is.
    pub kind: Option<ResourceKind>,
    /// How many bookings it takes at a time; of later ones.
    pub capacity: Option<u32>,
    /// Seconds before each later booking.
    pub before: Option<u32>,
    /// Seconds after it.
    pub after: Option<u32>,
    /// Whose it is from now on. Its present owner hands it on; an admin takes it over, and what the owner has booked or
    /// granted since the admin heard of it last doesn't count.
    pub owner: Option<OfficeId>,
}

/// What is to be booked. What the event has booked of the resource, and isn't in `slots`, is given up.
#[derive(Clone, Debug, PartialEq)]
pub struct BookRequest {
    /// The resource's name or id.
    pub resource: String,
    /// The event.
    pub uid: String,
    /// The event, to be put first; none: it is there.
    pub event: Option<Object>,
    /// When. None: whenever the event takes place, and from then on the booking follows it.
    pub slots: Vec<Slot>,
    /// The IANA time zone in which an event without one is booked; UTC if there is none.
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
    /// How many at most.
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
    /// What it is.
    #[serde(flatten)]
    pub description: Description,
    /// The address that calendar apps invite, such as `room-1@fasti.invalid`.
    pub address: String,
    /// The office that grants its bookings.
    pub owner: OwnerView,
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

/// What a resource answers to an event that invites it. It follows from the bookings, and nobody writes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rsvp {
    /// By which it is invited.
    pub address: String,
    /// The recurrence id of an override; empty for the whole event.
    pub occurrence: String,
    /// Its name and kind; none if the address is no resource's.
    pub resource: Option<(String, ResourceKind)>,
    /// Whether it comes.
    pub attendance: Attendance,
    /// Why not, in a few words.
    pub reason: String,
    /// Where what is displaced fitted next when this was answered, on the event's clock.
    pub next_free: Option<String>,
}

/// Whether an event has a resource that it invites.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Attendance {
    /// Its bookings are settled.
    Accepted,
    /// That is not known yet.
    Waiting,
    /// Some occurrences have it, and others don't.
    Partly,
    /// It doesn't.
    Declined,
}
