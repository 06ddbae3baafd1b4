//! What people ask about resources and bookings, and what they are answered.

use serde::{Deserialize, Serialize};

use crate::booking::resource::{Description, ResourceKind, Slot};
use crate::error::Object;
use crate::ids::{EntryHash, OfficeId, ResourceId};
use crate::model::Act;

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
}

/// What a booking is, as far as this node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum BookingState {
    /// It asks for its time, and waits for the owner of the resource.
    Tentative,
    /// It holds its time.
    Settled,
    /// Others hold its time, or it was granted by an office that didn't own the resource any more.
    Displaced,
    /// It was given up.
    Cancelled,
}

/// A resource as it stands here.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceView {
    /// Its name for programs.
    pub id: ResourceId,
    /// What it is.
    #[serde(flatten)]
    pub description: Description,
    /// By what calendar apps invite it.
    pub address: String,
    /// Whose it is.
    pub owner: OwnerView,
    /// What the person who asks may do with it; none if no person does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub may: Option<Vec<Act>>,
}

/// The office that owns a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnerView {
    /// Its key.
    pub office: OfficeId,
    /// Its name.
    pub name: String,
    /// Whether it is a member. If not, requests wait until an admin takes the resource over.
    pub member: bool,
}

/// A booking of one time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BookingView {
    /// Names it on every node.
    pub id: String,
    /// The resource.
    pub resource: ResourceId,
    /// Its name.
    pub resource_name: String,
    /// The event.
    pub uid: String,
    /// Its title.
    pub title: String,
    /// The recurrence id of the occurrence; empty if the event doesn't recur.
    pub occurrence: String,
    /// From when on (UTC).
    pub start: String,
    /// Until when.
    pub end: String,
    /// Who booked.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// In which entry.
    pub entry: EntryHash,
    /// What it is.
    pub state: BookingState,
    /// Whose word it waits for, if it isn't granted: the owner's.
    pub waits_for: Option<OwnerView>,
    /// Of a displaced one: who holds its time.
    pub displaced_by: Vec<WinnerView>,
    /// Of a displaced one: why, in a sentence.
    pub reason: String,
    /// Of a displaced one: where it would fit next.
    pub next_free: Vec<FreeView>,
    /// What the person who asks may do with it; none if no person does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub may: Option<Vec<Act>>,
}

/// Who holds a time that others want.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WinnerView {
    /// The event.
    pub uid: String,
    /// Who booked.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// In which entry.
    pub entry: EntryHash,
    /// From when on (UTC), with what it needs before.
    pub start: String,
    /// Until when, with what it needs after.
    pub end: String,
}

/// A time that is free.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FreeView {
    /// From when on (UTC).
    pub start: String,
    /// Until when.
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
