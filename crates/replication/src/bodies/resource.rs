//! Statements about resources (rooms, people and vehicles) and their bookings, with format checks. `fasti-booking`
//! computes their effects.

use fasti_base::field;
use fasti_base::ids::{EntryHash, OfficeId, ResourceId, is_name};
use fasti_base::level::{Feature, Level};
use serde::{Deserialize, Serialize};

/// The feature that [`Retire`] needs.
pub const RETIREMENT: Feature = Feature { name: "retiring resources", level: Level(6) };

/// The maximum number of simultaneous bookings: the seats of the largest hall.
pub const CAPACITY_MAX: u32 = 1000;
/// The longest buffer before or after a booking: a week, in seconds.
pub const BUFFER_MAX: u32 = 7 * 86_400;
/// The maximum number of claims, and of releases, in one entry: about three years of daily bookings.
pub const CLAIMS_MAX: usize = 1000;
/// The longest slot: a leap year and a day, in seconds.
pub const SPAN_MAX: i64 = 367 * 86_400;
/// The maximum number of requests that one entry grants.
pub const GRANTS_MAX: usize = 256;
/// The longest recurrence ID, in bytes. A local date-time with its zone fits.
pub const OCCURRENCE_BYTES_MAX: usize = 64;
/// 1970 to 9999, in seconds.
const TIMES: std::ops::RangeInclusive<i64> = 0..=253_402_300_799;

/// The kind of a resource.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum ResourceKind {
    /// A place.
    Room,
    /// A person's time.
    Person,
    /// A vehicle.
    Vehicle,
}

/// The limits on a resource's bookings.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema,
)]
pub struct Terms {
    /// The maximum number of simultaneous bookings.
    pub capacity: u32,
    /// The buffer before each booking, in seconds.
    pub before: u32,
    /// The buffer after each booking, in seconds.
    pub after: u32,
}

/// The editable properties of a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Description {
    /// The resource's name.
    pub name: String,
    /// The resource's kind.
    pub kind: ResourceKind,
    /// The booking limits. Changes apply only to later bookings.
    pub terms: Terms,
}

impl Description {
    /// Whether it is within the limits.
    pub fn is_sound(&self) -> bool {
        let Terms { capacity, before, after } = self.terms;
        is_name(&self.name)
            && (1..=CAPACITY_MAX).contains(&capacity)
            && before <= BUFFER_MAX
            && after <= BUFFER_MAX
    }
}

/// Creates a resource. The entry's hash is the resource's ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Define {
    /// The initial properties.
    pub description: Description,
    /// The office that decides on its bookings.
    pub owner: OfficeId,
}

/// The owner's change to a resource's properties.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Describe {
    /// The resource's ID.
    pub resource: ResourceId,
    /// The new properties.
    pub description: Description,
}

/// An interval during which an event occupies a resource.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Slot {
    /// The inclusive start, in Unix seconds.
    pub start: i64,
    /// The exclusive end, in Unix seconds.
    pub end: i64,
    /// The occurrence's recurrence ID. Empty if the event does not recur.
    pub occurrence: String,
}

/// Identifies a claim by its slot's position in an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClaimId {
    /// The entry of the [`Book`].
    pub entry: EntryHash,
    /// The index in [`Book::claims`].
    pub slot: u32,
}

/// Claims or releases a resource's time for an event. A move does both, and releases first. The owner's `Book` takes
/// effect at its own entry. Another office's is a request, which takes effect when the owner grants it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Book {
    /// The resource's ID.
    pub resource: ResourceId,
    /// The event's UID.
    pub uid: String,
    /// The claims to release; strictly ascending.
    pub releases: Vec<ClaimId>,
    /// The slots to claim; strictly ascending.
    pub claims: Vec<Slot>,
}

/// The owner's statement that other offices' booking requests take effect at this entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// The resource's ID.
    pub resource: ResourceId,
    /// The entries of the [`Book`]s, in the order in which they take effect.
    pub requests: Vec<EntryHash>,
}

/// Transfers a resource to another office: a handover by its current owner, or a takeover by another admin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assign {
    /// The resource's ID.
    pub resource: ResourceId,
    /// The new owner.
    pub owner: OfficeId,
    /// The entry that set the current owner: the [`Define`], or the last `Assign`.
    pub after: EntryHash,
}

/// The owner's statement that a resource grants no more time, or that it does again. Its bookings stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retire {
    /// The resource's ID.
    pub resource: ResourceId,
    /// False to put it back into use.
    pub is_retired: bool,
}

/// A statement about a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reservation {
    /// Kind 6.
    Define(Define),
    /// Kind 7.
    Describe(Describe),
    /// Kind 8.
    Book(Book),
    /// Kind 9.
    Grant(Grant),
    /// Kind 10.
    Assign(Assign),
    /// Kind 32.
    Retire(Retire),
}

impl Reservation {
    /// The resource whose [`Define`] must be an ancestor of this statement's entry.
    pub fn resource(&self) -> Option<ResourceId> {
        match self {
            Self::Define(_) => None,
            Self::Describe(body) => Some(body.resource),
            Self::Book(body) => Some(body.resource),
            Self::Grant(body) => Some(body.resource),
            Self::Assign(body) => Some(body.resource),
            Self::Retire(body) => Some(body.resource),
        }
    }

    /// Whether it is canonical and within the limits.
    pub fn is_sound(&self) -> bool {
        match self {
            Self::Define(body) => body.description.is_sound(),
            Self::Describe(body) => body.description.is_sound(),
            Self::Book(Book { uid, claims, releases, .. }) => {
                field::is_uid(uid)
                    && !(claims.is_empty() && releases.is_empty())
                    && claims.len() <= CLAIMS_MAX
                    && releases.len() <= CLAIMS_MAX
                    && claims.is_sorted_by(|a, b| a < b)
                    && releases.is_sorted_by(|a, b| a < b)
                    && claims.iter().all(Slot::is_sound)
            }
            Self::Grant(body) => (1..=GRANTS_MAX).contains(&body.requests.len()),
            Self::Assign(_) | Self::Retire(_) => true,
        }
    }
}

impl Slot {
    /// Whether it is a valid interval within the limits.
    pub fn is_sound(&self) -> bool {
        TIMES.contains(&self.start)
            && TIMES.contains(&self.end)
            && self.start < self.end
            && self.end - self.start <= SPAN_MAX
            && self.occurrence.len() <= OCCURRENCE_BYTES_MAX
            && !self.occurrence.chars().any(char::is_control)
    }
}
