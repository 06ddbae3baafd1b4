//! What entries say about resources (rooms, people, vehicles) and their bookings: how it lies in bodies, and
//! whether it is well-formed. Leaves to `booking` what follows from it.

use fasti_base::field;
use fasti_base::ids::{EntryHash, OfficeId, ResourceId, is_name};
use serde::{Deserialize, Serialize};

/// Most bookings side by side: seats of the largest hall.
pub const CAPACITY_MAX: u32 = 1000;
/// Longest time before or after a booking: a week, in seconds.
pub const BUFFER_MAX: u32 = 7 * 86_400;
/// Most intervals, and most releases, that an entry carries: three years of every day.
pub const CLAIMS_MAX: usize = 1000;
/// Longest interval: a leap year and a day, in seconds.
pub const SPAN_MAX: i64 = 367 * 86_400;
/// Most requests that an entry grants.
pub const GRANTS_MAX: usize = 256;
/// Longest recurrence id in bytes: a local date-time with its zone fits.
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

/// A new resource; the entry's hash is its name for nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Define {
    /// What it is.
    pub description: Description,
    /// Whose it is: this office's word counts.
    pub owner: OfficeId,
}

/// The owner's statement that a resource is another than it was.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Describe {
    /// The resource's ID.
    pub resource: ResourceId,
    /// What it is from now on.
    pub description: Description,
}

/// A time that an event takes of a resource.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Slot {
    /// Its first second (since 1970, UTC).
    pub start: i64,
    /// The second after its last.
    pub end: i64,
    /// The recurrence id of the occurrence; empty if the event doesn't recur.
    pub occurrence: String,
}

/// Names a claim: the place of its slot in an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClaimId {
    /// The entry of the [`Book`].
    pub entry: EntryHash,
    /// Which of its claims.
    pub slot: u32,
}

/// Claims time of a resource for an event, or gives it up; a move does both, and gives up first. Of the owner it
/// counts where it stands, of anybody else it is a request, and counts once the owner grants it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Book {
    /// The resource's ID.
    pub resource: ResourceId,
    /// For which event.
    pub uid: String,
    /// What is given up; strictly ascending.
    pub releases: Vec<ClaimId>,
    /// What is claimed; strictly ascending.
    pub claims: Vec<Slot>,
}

/// The owner's word that others' bookings count from here on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// Of which resource.
    pub resource: ResourceId,
    /// The entries of the [`Book`]s, in the order in which they count.
    pub requests: Vec<EntryHash>,
}

/// Gives a resource to another office. Its present owner hands it on so; an admin who isn't that takes it over.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assign {
    /// The resource's ID.
    pub resource: ResourceId,
    /// Whose it is from now on.
    pub owner: OfficeId,
    /// The entry that made the present owner: the [`Define`], or the last `Assign`.
    pub after: EntryHash,
}

/// What an entry may say of resources.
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
}

impl Reservation {
    /// Which resource must be known where this is said.
    pub fn resource(&self) -> Option<ResourceId> {
        match self {
            Self::Define(_) => None,
            Self::Describe(it) => Some(it.resource),
            Self::Book(it) => Some(it.resource),
            Self::Grant(it) => Some(it.resource),
            Self::Assign(it) => Some(it.resource),
        }
    }

    /// Whether it is within the limits and in its one order.
    pub fn is_sound(&self) -> bool {
        match self {
            Self::Define(it) => it.description.is_sound(),
            Self::Describe(it) => it.description.is_sound(),
            Self::Book(Book { uid, claims, releases, .. }) => {
                field::is_uid(uid)
                    && !(claims.is_empty() && releases.is_empty())
                    && claims.len() <= CLAIMS_MAX
                    && releases.len() <= CLAIMS_MAX
                    && claims.is_sorted_by(|a, b| a < b)
                    && releases.is_sorted_by(|a, b| a < b)
                    && claims.iter().all(Slot::is_sound)
            }
            Self::Grant(it) => (1..=GRANTS_MAX).contains(&it.requests.len()),
            Self::Assign(_) => true,
        }
    }
}

impl Slot {
    /// Whether it is a time that can be booked.
    pub fn is_sound(&self) -> bool {
        TIMES.contains(&self.start)
            && TIMES.contains(&self.end)
            && self.start < self.end
            && self.end - self.start <= SPAN_MAX
            && self.occurrence.len() <= OCCURRENCE_BYTES_MAX
            && !self.occurrence.chars().any(char::is_control)
    }
}
